#!/usr/bin/env python3
"""No stop of a worker costs a task, whether it is asked to end or killed.

Usage: stops.py [--in-order N] [--killed N] [--tasks N]

Workers with four busy slots are stopped, so often by SIGKILL and so often in order, in turn. Their
queue was declared by somebody else, as a quorum queue with the default limits: from RabbitMQ 4.0 on
it drops a task after 20 failed deliveries. At the end a last worker does the tasks. The ledger is
what the commands have written: each task must be done, and none may be among the failed.

A task that is killed three times has failed, so of N tasks at most N / 2 workers may be killed: a
stop in order puts the tasks that were killed behind all others.
"""
import argparse
import json
import os
import signal
import subprocess
import sys
import tempfile
import time
import uuid

import pika

import signals
from harness.broker import shared_broker
from harness.long_form import LONG
from harness.paths import WORKER
from worker_support import PATIENCE_S, Gate, until

SLOTS = 4
LAST_CHANCE = 2  # lost runs: then a task runs alone


class Stops:
    def __init__(self, arguments, folder):
        self.url, self.folder = shared_broker.url, folder
        self.channel = pika.BlockingConnection(pika.URLParameters(self.url)).channel()
        self.queue = "stops-" + uuid.uuid4().hex[:12]
        self.channel.queue_declare(self.queue, durable=True, arguments={"x-queue-type": "quorum"})
        self.channel.confirm_delivery()
        self.tasks = {f"task-{number}" for number in range(arguments.tasks)}
        for each in sorted(self.tasks):
            self.channel.basic_publish("", self.queue, each.encode(),
                                       pika.BasicProperties(message_id=each))

    def start(self, command, *options):
        """It dies with this script."""
        return subprocess.Popen(
            ["setpriv", "--pdeathsig", "KILL", *WORKER, "--url", self.url, "-j", str(SLOTS),
             *options, self.queue, "--shell", command],
            stdin=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True)

    def stop(self, in_order):
        """Stops a worker once its slots are busy."""
        gate = Gate(self.folder)
        lost_runs = os.path.join(self.folder, "lost-runs")
        with open(lost_runs, "w", encoding="ascii") as file:
            process = self.start("echo $((TASK_H_TASK_CRASHES + TASK_H_X_DELIVERY_COUNT)) "
                                 f">>{lost_runs}; {gate.shell()}")
            busy = 0
            while busy < SLOTS:
                gate.await_begun()
                busy += 1
                with open(lost_runs, encoding="ascii") as file:
                    if LAST_CHANCE in map(int, file.read().split()):
                        break
        if in_order:
            process.send_signal(signal.SIGTERM)
            process.stderr.readline()
            signals.send_another(process, signal.SIGTERM)
        else:
            process.send_signal(signal.SIGKILL)
        _, err = process.communicate(timeout=PATIENCE_S)
        gate.close()
        # The broker notices a kill a moment later.
        until(lambda: self.count(self.queue) == len(self.tasks), "the tasks to be back")
        if process.returncode != (128 + signal.SIGTERM if in_order else -signal.SIGKILL):
            raise AssertionError(f"it ended with {process.returncode}: {err}")
        return busy

    def work(self):
        """Does the tasks; returns the ids in the ledger."""
        ledger = os.path.join(self.folder, "done")
        process = self.start(f"echo $TASK_ID >>{ledger}", "--exit-when-empty")
        _, err = process.communicate(timeout=10 * PATIENCE_S)
        if process.returncode != 0:
            raise AssertionError(f"the last worker ended with {process.returncode}: {err}")
        with open(ledger, encoding="ascii") as file:
            return file.read().split()

    def count(self, queue):
        return self.channel.queue_declare(queue, passive=True).method.message_count

    def failed_count(self):
        try:
            return self.count(self.queue + ".failed")
        except pika.exceptions.ChannelClosedByBroker:
            return 0  # there is no such queue


def main():
    parser = argparse.ArgumentParser(usage=__doc__)
    parser.add_argument("--in-order", type=int, default=100 if LONG else 21)
    parser.add_argument("--killed", type=int, default=100 if LONG else 2)
    parser.add_argument("--tasks", type=int, default=200 if LONG else 4)
    arguments = parser.parse_args()
    begun_at = time.monotonic()
    with tempfile.TemporaryDirectory() as folder:
        stops = Stops(arguments, folder)
        stopped = []
        for number in range(max(arguments.killed, arguments.in_order)):
            if number < arguments.killed:
                stopped.append(stops.stop(in_order=False))
            if number < arguments.in_order:
                stopped.append(stops.stop(in_order=True))
        done = stops.work()
        lost, failed = stops.tasks - set(done), stops.failed_count()
    print(json.dumps({"tasks": len(stops.tasks), "stops": len(stopped), "runs_stopped": sum(stopped),
                      "done": len(set(done)), "done_twice": len(done) - len(set(done)),
                      "lost": len(lost), "failed": failed,
                      "seconds": round(time.monotonic() - begun_at, 1)}))
    if lost or failed or set(done) != stops.tasks:
        sys.exit(f"lost: {sorted(lost)[:20]}")


if __name__ == "__main__":
    main()
