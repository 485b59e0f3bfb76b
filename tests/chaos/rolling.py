#!/usr/bin/env python3
"""A rolling restart: three nodes, one after the other, are stopped in good order and come back.

Usage: rolling.py [--tasks N] [--rounds N] [--stop-s S]

One producer and two workers for a classic queue, which is on one node only, and as many for a
quorum queue run from the beginning to the end. Tasks are fed as long as nodes are being restarted.
No program may end by itself, and no task may be refused: each is confirmed and done, by the ledger.
"""
import argparse
import json
import os
import subprocess
import tempfile
import time

from chaos_support import PATIENCE_S, Fleet, Tools, judged, meanwhile, until
from harness.broker import own_cluster
from harness.long_form import LONG
from harness.paths import PRODUCER

TYPES = ("classic", "quorum")


class Patient(Tools):
    """A machine under load may need more than the minute for which a producer waits by default."""

    def producer(self, url, name):
        return [*super().producer(url, name), "--reconnect", "forever"]


class Fleets:
    """The programs of both queues."""

    def __init__(self, folder, tools, urls, rate):
        self.each = []
        for kind in TYPES:
            own_folder = os.path.join(folder, kind)
            os.mkdir(own_folder)
            self.each.append(Fleet(own_folder, tools, kind, producer_urls=urls, worker_urls=urls,
                                   producers=1, workers=2, rate=rate))

    def tick(self):
        for fleet in self.each:
            fleet.tick()

    def await_progress(self, what):
        """Until tasks that are fed from now on are done in each queue."""
        newest = [fleet.number for fleet in self.each]
        until(lambda: all(fleet.ledger.moves["worker"].first_newer(number)
                          for fleet, number in zip(self.each, newest)), what, self.tick)

    def fed(self):
        return min(len(fleet.ledger.fed) for fleet in self.each)

    def verdict(self):
        """Raises if a program has ended, or a task was not confirmed or not done."""
        counts = {}
        for fleet in self.each:
            fleet.settle()
            until(lambda: fleet.producers[0] is None, "the producer's end", self.tick)
            if fleet.started != {"producer": 1, "worker": 2}:
                raise AssertionError(f"a program ended early: {fleet.last_end}")
            counts[fleet.queue] = fleet.ledger.verdict()
        return counts

    def words(self):
        return "\n".join(fleet.words() for fleet in self.each)

    def close(self):
        for fleet in self.each:
            fleet.close()


class Rolling:
    def __init__(self, folder, nodes, arguments):
        self.nodes = nodes
        for kind in TYPES:  # the last node is the home of the classic queue
            subprocess.run([*PRODUCER, "--url", self.nodes[-1].url, "--create", "--queue-type",
                            kind, kind], stdin=subprocess.DEVNULL, check=True)
        urls = [each.url for each in self.nodes]
        self.fleet = Fleets(folder, Patient(), urls, arguments.rate)

    def restart(self, node, stop_s):
        meanwhile(self.fleet.tick, node.do, "stop")
        end = time.monotonic() + stop_s
        until(lambda: time.monotonic() >= end, "the next start", self.fleet.tick)
        meanwhile(self.fleet.tick, node.do, "resume")
        self.fleet.await_progress("tasks done after a restart")

    def close(self):
        self.fleet.close()


def main():
    parser = argparse.ArgumentParser(usage=__doc__)
    parser.add_argument("--rounds", type=int, default=2 if LONG else 1)
    parser.add_argument("--stop-s", type=float, default=30 if LONG else 1)
    parser.add_argument("--tasks", type=int, default=10_000 if LONG else 300, help="of each queue")
    parser.add_argument("--rate", type=int, default=25 if LONG else 20, help="tasks per second")
    arguments = parser.parse_args()
    begun = time.monotonic()
    with tempfile.TemporaryDirectory() as folder, own_cluster() as nodes, \
            judged(Rolling(folder, nodes, arguments)) as test:
        test.fleet.await_progress("the first tasks")
        for number in range(arguments.rounds * len(test.nodes)):
            index = number % len(test.nodes)
            print(f"{time.monotonic() - begun:6.1f} s: node {index}, {test.fleet.fed()} tasks fed",
                  flush=True)
            test.restart(test.nodes[index], arguments.stop_s)
        until(lambda: test.fleet.fed() >= arguments.tasks, "all tasks", test.fleet.tick,
              patience_s=10 * PATIENCE_S)
        counts = test.fleet.verdict()
        print(json.dumps({"restarts": arguments.rounds * len(test.nodes),
                          "seconds": round(time.monotonic() - begun), **counts}))


if __name__ == "__main__":
    main()
