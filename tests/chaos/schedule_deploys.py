#!/usr/bin/env python3
"""Three schedulers through rolling deploys that edit, add, remove and roll back named entries.

Usage: schedule_deploys.py [DEPLOYS]

A deploy restarts or reloads one scheduler after the other. The ledger is the work queue, which pika reads at the end.
No job may run twice for one time, and each must have the runs that the releases before and after a deploy agree on.
"""
import collections
import contextlib
import math
import pathlib
import signal
import sys
import tempfile
import time

import pika

from chaos_support import count_of, seeded, until
from harness.broker import own_broker
from harness.paths import TASKWIRE
from harness.process import Process
from schedules import QUEUE, seconds_of

Entry = collections.namedtuple("Entry", "period version is_named", defaults=(1, 0, True))


def release_of(number):
    """The entries, by job. Each job changes in its own way."""
    return {"steady": Entry(), "edited": Entry(version=number), "retimed": Entry(period=1 + number % 3),
            "renamed": Entry(is_named=number % 2 == 1), f"added-{number // 2 % 3}": Entry()}


class Machine:
    def __init__(self, url, folder, cleanup):
        self.folder, self.cleanup, self.process = tempfile.mkdtemp(dir=folder), cleanup, None
        self.file = pathlib.Path(self.folder, "schedule")
        self.command = [TASKWIRE, "schedule", "--url", url, "--create", "--file", str(self.file)]

    def deploy(self, release, reloads):
        self.file.write_text("".join(
            f"{job + ':' if entry.is_named else ''} @every {entry.period}s {QUEUE} {job} {entry.version}\n"
            for job, entry in release.items()))
        loads = self.load_count() if reloads else 0
        if reloads:
            self.process.popen.send_signal(signal.SIGHUP)
        else:
            self.stop()
            self.process = Process(self.folder, "scheduler", self.command)
            self.cleanup.callback(self.process.close)
        until(lambda: self.load_count() > loads, "the new entries", lambda: time.sleep(0.05), patience_s=60)

    def load_count(self):
        return self.process.said().count("the next run is at")

    def stop(self):
        if self.process:
            self.process.popen.terminate()
            assert self.process.popen.wait(timeout=60) == 0, self.process.said()


def await_run(machines):
    """Returns when a run that is still in the future has been published."""
    now = time.time()
    until(lambda: any(seconds_of(rest[:20]) > now
                      for each in machines for rest in each.process.said().split("the run of ")[1:]),
          "a run", lambda: time.sleep(0.1), patience_s=60)


def shared_runs(old, new, since):
    return {(job, second) for second in range(math.ceil(since), math.ceil(time.time()))
            for job in old.keys() & new.keys() if second % math.lcm(old[job].period, new[job].period) == 0}


def main(cleanup, *more):
    count, (_, rng) = count_of(more, 6, 100), seeded()
    folder = cleanup.enter_context(tempfile.TemporaryDirectory())
    broker = cleanup.enter_context(own_broker())
    machines = [Machine(broker.url, folder, cleanup) for _ in range(3)]
    for each in machines:
        each.deploy(release_of(0), reloads=False)
    await_run(machines)

    number, owed = 0, set()
    for deploy in range(count):
        old, since = release_of(number), time.time()
        number += -1 if deploy % 3 == 2 else 1
        new = release_of(number)
        for each in rng.sample(machines, 3):
            time.sleep(rng.uniform(0.2, 1.5))
            each.deploy(new, reloads=deploy % 2 == 1)
        deployed_at = time.time()
        await_run(machines)
        owed |= shared_runs(old, new, since) | shared_runs(new, new, deployed_at)
    await_run(machines)
    for each in machines:
        each.stop()

    ledger = collections.Counter()
    with pika.BlockingConnection(pika.URLParameters(broker.url)) as connection:
        channel = connection.channel()
        while (task := channel.basic_get(QUEUE, auto_ack=True))[0]:
            ledger[task[2].decode().split()[0], int(seconds_of(task[1].headers["scheduled-at"]))] += 1
    missed, repeated = owed - ledger.keys(), [run for run, copies in ledger.items() if copies > 1]
    print(f"{count} deploys on {broker.version()}: {len(ledger)} runs, {len(missed)} missed, {len(repeated)} repeated")
    assert owed and not missed and not repeated, (missed, repeated)


if __name__ == "__main__":
    with contextlib.ExitStack() as stack:
        main(stack, *sys.argv[1:])
