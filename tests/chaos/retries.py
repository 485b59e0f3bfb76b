#!/usr/bin/env python3
"""No failure of a task loses it, while producers, workers and the broker are killed.

Usage: retries.py [--tasks N] [--failing N] [--kills N] [--queue-type T]

The commands of the first part fail twice, then succeed: each task must be done, at attempts that
were numbered 1, 2 and 3. Those of the second always fail: each task must be in the failed queue, with
its attempts, exit status and stderr. The ledger is what the commands have written.
"""
import argparse
import collections
import json
import os
import tempfile
import time

import pika

from chaos_support import ALL_S, Fleet, Tools, judged, seeded, until
from harness.broker import own_broker
from harness.long_form import LONG
from harness.paths import WORKER
from harness.process import Tail

KILLED = ["producer", "worker", "broker"]
BACKLOG_MAX = 5000  # so that producers still publish when the last of the kills comes


class Failing(Tools):
    """Its commands write down each attempt."""

    def __init__(self, folder, queue_type):
        self.attempts, self.queue_type = os.path.join(folder, "attempts"), queue_type
        self.succeeds_at = 3

    def worker(self, url, name, index, ledger):
        return [*WORKER, "-q", "--url", url, "--heartbeat", "2s", "--queue-type",
                self.queue_type, "-j", "16" if LONG else "2", "--retry", "500ms,1s", "--breaker", "0", name, "--shell",
                f"body=$(cat); echo $body $TASK_ATTEMPT >>{self.attempts}; "
                f"[ $TASK_ATTEMPT = {self.succeeds_at} ] || {{ echo attempt $TASK_ATTEMPT >&2; exit 7; }}; "
                f"printf '%s %s %s\\n' $body $TASK_REDELIVERED $TASK_ID >>{ledger}"]


class Retries:
    def __init__(self, folder, broker, arguments, rng):
        self.rng, self.arguments = rng, arguments
        self.broker = broker
        self.subject = Failing(folder, arguments.queue_type)
        self.broker.declare("retries", arguments.queue_type)
        urls = [self.broker.url]
        self.fleet = Fleet(folder, self.subject, "retries", producer_urls=urls, worker_urls=urls,
                           workers=2, rate=arguments.rate)
        self.attempts = Tail(self.subject.attempts)
        self.seen = collections.defaultdict(collections.Counter)  # {body: {attempt: times}}

    def tick(self):
        fed, done = len(self.fleet.ledger.fed), len(self.fleet.ledger.done)
        self.fleet.is_held = fed >= self.arguments.tasks or fed - done > BACKLOG_MAX
        self.fleet.tick()
        for line in self.attempts.lines():
            body, attempt = line.split()
            self.seen[body][int(attempt)] += 1

    def kill(self, what):
        if what == "broker":
            self.broker.do("kill")
            self.broker.resume_after_kill()
        else:
            self.fleet.kill(what, self.rng.randrange(2))

    def run(self):
        """Feeds the tasks, and kills something each time when a share of them is done."""
        ledger, kills = self.fleet.ledger, self.arguments.kills
        for number in range(kills):
            share = self.arguments.tasks * number // (kills + 1)
            until(lambda: len(ledger.done) > share, f"{share} tasks", self.tick, patience_s=ALL_S)
            self.kill(KILLED[number % len(KILLED)])
        until(lambda: len(ledger.fed) >= self.arguments.tasks, "all tasks", self.tick, patience_s=ALL_S)
        self.fleet.is_feeding = False
        until(lambda: ledger.confirmed == set(ledger.fed.values()), "the last confirmations",
              self.tick, patience_s=ALL_S)

    def judge_done(self):
        """Each was done, and none of its attempts is missing."""
        ledger = self.fleet.ledger
        until(lambda: ledger.confirmed <= ledger.done.keys(), "the last tasks", self.tick, patience_s=ALL_S)
        self.tick()
        wrong = {body: dict(self.seen[body]) for body in ledger.confirmed
                 if self.seen[body].keys() != {1, 2, 3}}
        if wrong:
            raise AssertionError(f"{len(wrong)} tasks with other attempts: {list(wrong.items())[:9]}")
        again = sum(sum(each.values()) - 3 for each in self.seen.values())
        return {**ledger.verdict(), "attempts_begun_again": again}

    def judge_failed(self, count):
        """All that never succeed are in the failed queue, with the reason. Tasks of the first part may
        be there, too: copies of some that are done, which the kills have hit again and again."""
        begun = time.monotonic()
        until(lambda: "retries.failed" in self.broker.do("ctl", "-q", "list_queues", "name"),
              "the failed queue", self.tick, patience_s=ALL_S)
        channel = pika.BlockingConnection(pika.URLParameters(self.broker.url)).channel()
        until(lambda: channel.queue_declare("retries.failed", passive=True).method.message_count > 0,
              "a failed task", self.tick, patience_s=ALL_S)  # before it has one, it may not be able to answer a get
        failed = collections.Counter()

        def look():
            self.tick()
            method, properties, body = channel.basic_get("retries.failed", auto_ack=True)
            if method and body.startswith(b"bad-"):
                headers = properties.headers
                facts = tuple(headers.get(each) for each in ("task-attempt", "task-exit",
                                                             "task-stderr", "task-error"))
                if facts != (3, 7, "attempt 3\n", "exit status 7: attempt 3"):
                    raise AssertionError(f"{body}: {facts}")
                failed[body.decode()] += 1

        until(lambda: len(failed) >= count, f"{count} failed tasks", look, patience_s=ALL_S)
        return {"failed": len(failed), "failed_twice": sum(failed.values()) - len(failed),
                "seconds": round(time.monotonic() - begun, 1)}

    def fail_all(self, count):
        """Starts workers whose commands never succeed; returns the tasks for them."""
        self.subject.succeeds_at = 0
        for index in range(2):
            self.fleet.kill("worker", index)
        channel = pika.BlockingConnection(pika.URLParameters(self.broker.url)).channel()
        channel.confirm_delivery()
        for number in range(count):
            channel.basic_publish("", "retries", b"bad-%d" % number,
                                  pika.BasicProperties(delivery_mode=2, message_id=f"bad-{number}"))

    def close(self):
        self.fleet.close()
        self.attempts.file.close()


def main():
    parser = argparse.ArgumentParser(usage=__doc__)
    parser.add_argument("--queue-type", default="quorum", choices=["classic", "quorum"])
    parser.add_argument("--tasks", type=int, default=100_000 if LONG else 300)
    parser.add_argument("--failing", type=int, default=20_000 if LONG else 60)
    parser.add_argument("--kills", type=int, default=30 if LONG else 3)
    parser.add_argument("--rate", type=int, default=300, help="tasks per second")
    arguments = parser.parse_args()
    seed, rng = seeded()
    begun = time.monotonic()
    with tempfile.TemporaryDirectory() as folder, own_broker() as broker, \
            judged(Retries(folder, broker, arguments, rng)) as retries:
        retries.run()
        report = {"seed": seed, "queue": arguments.queue_type, "kills": arguments.kills,
                  **retries.judge_done(), "minutes": round((time.monotonic() - begun) / 60, 1)}
        print(json.dumps(report), flush=True)
        retries.fail_all(arguments.failing)
        print(json.dumps(retries.judge_failed(arguments.failing)))


if __name__ == "__main__":
    main()
