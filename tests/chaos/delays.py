#!/usr/bin/env python3
"""No delayed task is lost or begins too early, while producers, workers and the broker are killed.

Usage: delays.py [--tasks N] [--kills N] [--longest S] [--queue-type T]

Each producer delays its tasks by a random time, a new one each time that it is started. The ledger is
what the commands have written, with the time when they began. How late tasks begin counts except from a
kill of the broker until those that were due meanwhile have begun.
"""
import argparse
import json
import math
import tempfile
import time

from chaos_support import ALL_S, Fleet, Tools, judged, seeded, until
from harness.broker import own_broker
from harness.long_form import LONG
from harness.paths import WORKER

KILLED = ["producer", "worker", "producer", "broker", "producer", "worker", "producer", "worker"]
LATE_MS_MAX = 1000  # at the 99th percentile
OVERDUE_MS = 300    # a task that is later waits for others, or for the broker


def now_ms():
    return time.time() * 1000


class Delayed(Tools):
    """QUEUE is a classic one: after a kill of the broker a quorum queue counts several deliveries for
    each task that a worker had, and three look like a task that kills its workers."""

    delay_ms = 0  # of the next producer

    def producer(self, url, name):
        command = super().producer(url, name)
        return [*command[:-1], "--delay", f"{self.delay_ms}ms", name]

    def worker(self, url, name, _index, ledger):
        # A task takes a slot's channel for the last second of its delay.
        return [*WORKER, "-q", "--url", url, "--heartbeat", "2s", "-j", "40", name, "--shell",
                "body=$(cat); printf '%s %s %s %s %s\\n' $body $TASK_REDELIVERED $TASK_ID "
                f"$(date +%s%3N) $TASK_H_TASK_NOT_BEFORE >>{ledger}"]


class DelayingFleet(Fleet):
    """Knows for each task a time before which it must not begin, whatever its header says."""

    def __init__(self, *arguments, rng, longest_ms, **options):
        super().__init__(*arguments, **options)
        self.rng, self.longest_ms = rng, longest_ms
        self.delays_ms = [0] * len(self.producers)
        self.not_before = {}

    def start(self, kind, index):
        if kind == "producer":
            self.subject.delay_ms = self.delays_ms[index] = self.rng.randint(0, self.longest_ms)
        return super().start(kind, index)

    def give(self, index, body):
        due = now_ms() + self.delays_ms[index]
        self.not_before[body] = min(due, self.not_before.get(body, math.inf))
        super().give(index, body)


class Delays:
    def __init__(self, folder, broker, arguments, rng):
        self.rng, self.arguments = rng, arguments
        self.broker = broker
        self.broker.declare("delays", arguments.queue_type)
        urls = [self.broker.url]
        self.fleet = DelayingFleet(
            folder, Delayed(), "delays", producer_urls=urls,
            worker_urls=urls, producers=4, workers=3, rate=arguments.rate, rng=rng,
            longest_ms=arguments.longest * 1000)
        self.outages = []  # (from, until)

    def kill(self, what):
        if what != "broker":
            return self.fleet.kill(what, self.rng.randrange(3))
        begun = now_ms()
        self.broker.do("kill")
        self.broker.resume_after_kill()
        for index in range(4):  # they would wait for the broker for up to half a minute
            self.fleet.kill("producer", index)
        for index in range(3):
            self.fleet.kill("worker", index)
        self.outages.append((begun, now_ms()))
        self.fleet.fed_until = time.monotonic()  # what was not fed meanwhile does not come at once
        return None

    def run(self):
        """Feeds the tasks, and kills something each time when a share of them is fed."""
        ledger, kills = self.fleet.ledger, self.arguments.kills
        for number in range(kills):
            share = self.arguments.tasks * (number + 1) // (kills + 1)
            until(lambda: len(ledger.fed) >= share, f"{share} tasks", self.fleet.tick, patience_s=ALL_S)
            self.kill(KILLED[number % len(KILLED)])
        until(lambda: len(ledger.fed) >= self.arguments.tasks, "all tasks", self.fleet.tick, patience_s=ALL_S)
        self.fleet.is_feeding = False
        until(lambda: ledger.confirmed == set(ledger.fed.values()), "the last confirmations",
              self.fleet.tick, patience_s=ALL_S)
        until(lambda: ledger.confirmed <= ledger.done.keys(), "the last tasks", self.fleet.tick,
              patience_s=self.arguments.longest + ALL_S)

    def disturbed(self, tasks):
        """The times from each kill of the broker until no task was overdue any more."""
        result = []
        for start, end in self.outages:
            while any(due < end - OVERDUE_MS and begun > end for begun, due in tasks):
                end += 100
            result.append((start, end))
        return result

    def judge(self):
        runs = [(int(run[2]), int(run[3]), body)
                for body, runs in self.fleet.ledger.done.items() for run in runs]
        early = [each for each in runs
                 if each[0] < each[1] or each[0] < math.floor(self.fleet.not_before[each[2]])]
        if early:
            raise AssertionError(f"{len(early)} began too early: {early[:9]}")
        first = {}
        for begun, due, body in sorted(runs):
            first.setdefault(body, (begun, due))
        disturbed = self.disturbed(first.values())
        late = sorted(begun - due for begun, due in first.values()
                      if not any(start < due < end for start, end in disturbed))
        figures = {"early": 0, "due_in_peace": len(late), "late_ms": {
            "median": late[len(late) // 2], "p99": late[len(late) * 99 // 100], "max": late[-1]}}
        if figures["late_ms"]["p99"] > LATE_MS_MAX or len(late) < len(first) / 4:
            raise AssertionError(f"late: {figures}, disturbed: {disturbed}")
        return {**self.fleet.ledger.verdict(), **figures,
                "delays": self.fleet.started["producer"],
                "seconds_disturbed": round(sum(b - a for a, b in disturbed) / 1000, 1)}

    def close(self):
        self.fleet.close()


def main():
    parser = argparse.ArgumentParser(usage=__doc__)
    parser.add_argument("--queue-type", default="classic", choices=["classic", "quorum"])
    parser.add_argument("--tasks", type=int, default=10_000 if LONG else ALL_S)
    parser.add_argument("--kills", type=int, default=80 if LONG else 4)
    parser.add_argument("--longest", type=int, default=120 if LONG else 12, help="delay, in seconds")
    parser.add_argument("--rate", type=int, default=50 if LONG else 20, help="tasks per second")
    arguments = parser.parse_args()
    seed, rng = seeded()
    begun = time.monotonic()
    with tempfile.TemporaryDirectory() as folder, own_broker() as broker, \
            judged(Delays(folder, broker, arguments, rng)) as delays:
        delays.run()
        print(json.dumps({"seed": seed, "queue": arguments.queue_type, "kills": arguments.kills,
                          **delays.judge(), "minutes": round((time.monotonic() - begun) / 60, 1)}))


if __name__ == "__main__":
    main()
