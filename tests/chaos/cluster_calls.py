#!/usr/bin/env python3
"""Calls of a work_queue and of producer --wait on three nodes, while the node of their reply queue is down.

Each call must end once. Calls that start during the outage, and another producer's tasks, must be done within 15 s.
The worker has a backlog of earlier calls at that time. Each of those must be answered, or be in the failed queue.

Usage: cluster_calls.py [--stops N] [--down SECONDS] [--rate PER_SECOND] [--reply-timeout TIME]
"""
import argparse
import collections
import contextlib
import fcntl
import itertools
import subprocess
import sys
import tempfile
import threading
import time

import pika

from chaos_support import meanwhile, until
from cluster import CONF, ERL, QUEUE, Cluster
from harness.broker import own_cluster
from harness.long_form import LONG
from harness.paths import CLUSTER_CALLS, TASKWIRE

LATENCY_MAX_S = 15
BACKLOG = 40  # for each caller; more than the worker can hold
HANDLER = """import fcntl, sys
for line in sys.stdin:
    with open(sys.argv[1]) as gate:
        fcntl.flock(gate, fcntl.LOCK_SH)
    ticket, body = line.split()
    print(f"{body}\\ntask-done {ticket} 0", flush=True)
"""


class Caller:
    """A program that takes numbers on stdin, and prints each when its call has ended."""

    def __init__(self, stack, name, command):
        self.name, self.started, self.ends = name, [], []
        self.process = stack.enter_context(subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                                                            text=True, bufsize=1))
        stack.callback(self.process.kill)
        self.reader = threading.Thread(target=self.read)
        self.reader.start()

    def read(self):
        for line in self.process.stdout:
            number, _, error = line.strip().partition(" ")
            self.ends.append((int(number), error, time.monotonic()))

    def call(self):
        print(len(self.started), file=self.process.stdin)
        self.started.append(time.monotonic())

    def unanswered(self):
        return set(range(len(self.started))) - {number for number, error, _ in self.ends if not error}

    def judge(self, down_at):
        """Returns the longest time that a call has taken since the node was down."""
        status = self.process.wait(timeout=300)
        self.reader.join()
        assert len({number for number, _, _ in self.ends}) == len(self.ends), "a call has ended twice"
        # The producer prints no line for a missing result.
        assert status == (0 if len(self.ends) == len(self.started) else 75), (self.name, status)
        errors = [(number, error) for number, error, _ in self.ends
                  if error and "its reply queue has been down" not in error]
        assert not errors, (len(errors), errors[:3])
        answered = {number: ended_at for number, error, ended_at in self.ends if not error}
        slowest = max(answered.get(number, float("inf")) - started_at
                      for number, started_at in enumerate(self.started) if started_at > down_at)
        print(f"  {self.name}: {len(answered)} of {len(self.started)} answered; new calls took up to {slowest:.1f} s",
              flush=True)
        return slowest


def take_failed(url):
    with pika.BlockingConnection(pika.URLParameters(url)) as connection:
        channel = connection.channel()
        return collections.Counter(map(int, iter(lambda: channel.basic_get(f"{QUEUE}.failed", auto_ack=True)[2], None)))


def survive(arguments, cluster, gate, node, verb):
    others = [each.url for each in cluster.nodes if each is not node]
    urls = ",".join([node.url, *others])
    wait = [TASKWIRE, "producer", "--wait", QUEUE, "-u"]
    with contextlib.ExitStack() as stack:
        callers = [Caller(stack, "work_queue", [CLUSTER_CALLS, urls, QUEUE, str(arguments.down + 20)]),
                   Caller(stack, "producer --wait", [*wait, urls]),
                   Caller(stack, "another node's producer", [*wait, others[0]])]

        def tick(rate=arguments.rate):
            for each in callers:
                each.call()
            time.sleep(1 / rate)

        tick()
        until(lambda: all(each.ends for each in callers), "the first results")
        fcntl.flock(gate, fcntl.LOCK_EX)
        for _ in range(BACKLOG):
            tick()
        meanwhile(lambda: tick(rate=2), node.do, verb)  # slowly, or the backlog would depend on the machine
        fcntl.flock(gate, fcntl.LOCK_UN)
        down_at = time.monotonic()
        for _ in range(arguments.down * arguments.rate):
            tick()
        for each in callers:
            each.process.stdin.close()
        node.do("resume")
        slowest = max(each.judge(down_at + 1) for each in callers)  # a killed node takes a moment to end
    until(cluster.is_whole, "a whole cluster")
    unanswered = collections.Counter(number for each in callers for number in each.unanswered())
    assert unanswered, "no reply queue was on that node"
    lost = unanswered - take_failed(others[0])
    assert not lost, f"neither answered nor in the failed queue: {sorted(lost)}"
    return slowest


def main():
    parser = argparse.ArgumentParser(usage=__doc__)
    parser.add_argument("--stops", type=int, default=3 if LONG else 0, help="before one node is killed")
    parser.add_argument("--down", type=int, default=60 if LONG else 20)
    parser.add_argument("--rate", type=int, default=45 if LONG else 15)
    parser.add_argument("--reply-timeout", default="5s")
    arguments = parser.parse_args()
    with own_cluster(conf=CONF, erl=ERL) as nodes, contextlib.ExitStack() as stack:
        cluster = Cluster(nodes)
        gate = stack.enter_context(tempfile.NamedTemporaryFile())
        worker = stack.enter_context(subprocess.Popen([
            TASKWIRE, "worker", "-u", ",".join(each.url for each in cluster.nodes), "--reply", "--stay-open",
            "-j", "4", "--prefetch", "32", "--reply-timeout", arguments.reply_timeout,
            QUEUE, sys.executable, "-Sc", HANDLER, gate.name]))
        stack.callback(worker.kill)
        slowest = 0
        for verb, node in zip(["stop"] * arguments.stops + ["kill"], itertools.cycle(cluster.nodes)):
            print(verb, flush=True)
            slowest = max(slowest, survive(arguments, cluster, gate, node, verb))
        assert slowest <= LATENCY_MAX_S, f"a new call has taken {slowest:.1f} s"


if __name__ == "__main__":
    main()
