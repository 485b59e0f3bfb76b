#!/usr/bin/env python3
"""Three schedulers with a run every second, while they and the broker fail.

Usage: schedules.py [faults|calm|cluster [RUNS]]

The ledger is the work queue, which pika reads at the end. It must have every run, and a repeat must have the same id.
`calm` has no faults and allows no repeat. `faults` kills and suspends schedulers, and restarts and kills the broker.
`cluster` has three nodes, and kills the one that leads the state queue.
"""
import collections
import contextlib
import datetime
import json
import signal
import statistics
import sys
import tempfile
import time

import pika

from chaos_support import count_of, seeded, until
from cluster import CONF, ERL
from harness.broker import own_cluster
from harness.paths import TASKWIRE
from harness.process import Process

QUEUE = "ticks"
LEADER = f"""{{ok, Q}} = rabbit_amqqueue:lookup(rabbit_misc:r(<<"/">>, queue, <<"{QUEUE}.schedule">>)),
             element(2, amqqueue:get_pid(Q)) == node()."""


def seconds_of(text):
    return datetime.datetime.fromisoformat(text).timestamp()


class Schedulers:
    def __init__(self, folder, nodes, cleanup):
        self.folder, self.cleanup = folder, cleanup
        self.urls = [each.url for each in nodes]
        self.started = []
        self.faults = collections.Counter()
        self.running = [self.start(index) for index in range(3)]

    def start(self, index):
        urls = ",".join(self.urls[index:] + self.urls[:index])
        process = Process(self.folder, "scheduler", [
            TASKWIRE, "schedule", "--url", urls, "--heartbeat", "3s", "--catch-up", "all", "--create",
            "--log-format", "json", "@every 1s", QUEUE])
        self.cleanup.callback(process.close)
        self.started.append(process)
        return process

    def confirmed(self):
        """When each run was first confirmed, by its scheduled time. A kill can cost a line of the log."""
        records = [json.loads(line) for each in self.started for line in each.said().split("\n")[:-1]]
        return {seconds_of(each["scheduled_at"]): seconds_of(each["time"])
                for each in sorted(records, key=lambda each: each["time"], reverse=True)
                if each["event"] == "published"}

    def await_run(self, not_before):
        until(lambda: max(self.confirmed(), default=0) >= not_before, "a run", lambda: time.sleep(0.5), patience_s=180)
        for each in self.running:
            assert each.popen.poll() is None, "a scheduler has exited"

    def disturb(self, rng):
        """Kills or suspends a scheduler just after a full second, when the schedulers are publishing a run."""
        time.sleep(rng.randint(1, 4) - time.time() % 1 + rng.expovariate(1 / 0.04))
        index = rng.randrange(3)
        victim = self.running[index]
        assert victim.popen.poll() is None, "a scheduler has exited"
        fault = "suspension" if self.faults.total() % 4 == 3 else "kill"
        self.faults[fault] += 1
        if fault == "kill":
            victim.kill()
            self.running[index] = self.start(index)
        else:
            victim.popen.send_signal(signal.SIGSTOP)
            time.sleep(rng.choice([2, 12]))  # shorter or longer than the heartbeat's timeout
            victim.popen.send_signal(signal.SIGCONT)

    def stop(self):
        for each in self.running:
            each.popen.terminate()
            each.popen.wait(timeout=60)


def read_ledger(node):
    """The ids of the tasks, by scheduled time."""
    ledger = collections.defaultdict(list)
    with pika.BlockingConnection(pika.URLParameters(node.url)) as connection:
        channel = connection.channel()
        while task := channel.basic_get(QUEUE, auto_ack=True)[1]:
            ledger[int(seconds_of(task.headers["scheduled-at"]))].append(task.message_id)
    return ledger


def broker_faults(mode, nodes):
    def restart():
        nodes[0].do("restart")

    def kill():
        nodes[0].do("kill")
        nodes[0].resume_after_kill()

    def lose_leader():
        leader = next(each for each in nodes if each.call(LEADER) == "true")
        leader.do("kill")
        nodes.remove(leader)

    return {"calm": [], "faults": [restart, kill], "cluster": [lose_leader]}[mode]


def main(cleanup, mode="faults", *more):
    count, (_, rng) = count_of(more, 30, 1000), seeded()
    folder = cleanup.enter_context(tempfile.TemporaryDirectory())
    nodes = cleanup.enter_context(own_cluster(3 if mode == "cluster" else 1, conf=CONF, erl=ERL))
    schedulers = Schedulers(folder, nodes, cleanup)
    try:
        schedulers.await_run(time.time())
        stages = [*broker_faults(mode, nodes), lambda: None]
        for fault in stages:
            end = time.time() + count / len(stages)
            while time.time() < end:
                if mode == "calm":
                    time.sleep(1)
                else:
                    schedulers.disturb(rng)
            fault()
            schedulers.await_run(time.time())
    except AssertionError:
        print(*(each.said()[-2000:] for each in schedulers.running), sep="\n", file=sys.stderr)
        raise
    schedulers.stop()

    ledger = read_ledger(nodes[0])
    missed = [run for run in range(min(ledger), max(ledger)) if run not in ledger]
    repeated = sum(len(ids) - 1 for ids in ledger.values())
    late = [confirmed_at - run for run, confirmed_at in schedulers.confirmed().items()]
    print(f"{mode} on {nodes[0].version()}, {dict(schedulers.faults)}: {len(ledger)} runs, {len(missed)} missed, "
          f"{repeated} repeated; late by {statistics.median(late):.3f} s (median), {max(late):.3f} s (maximum)")
    assert len(ledger) >= count and not missed, missed
    assert all(len(set(ids)) == 1 for ids in ledger.values()), "a repeat has another id"
    assert mode != "calm" or repeated == 0


if __name__ == "__main__":
    with contextlib.ExitStack() as stack:
        main(stack, *sys.argv[1:])
