#!/usr/bin/python3
"""A Python handler under taskwire worker --stay-open, under Celery and in a pika loop, in interleaved rounds.

Each contender has two handler processes and a prefetch of 64 in all, and empties a full queue of persistent
messages on a private RabbitMQ. The handler only notes the time of its first task and of every 50th.
"""

import argparse
import os
import pathlib
import random
import signal
import statistics
import subprocess
import sys
import tempfile
import time

import measuring
import rabbitmq

PEERS = pathlib.Path(__file__).resolve().parent / "peers"
STEP = 50  # as in peers/handler.py
BODY = "x" * 64
SLOW_IMPORT = {"BENCH_IMPORT_S": "1"}


def cpu_s_of(pid):
    """Returns the CPU time of the process's main thread, without its children."""
    return int(pathlib.Path(f"/proc/{pid}/schedstat").read_text().split()[0]) / 1e9


class Contest:
    def __init__(self, taskwire, broker, scratch, queue_type):
        self.taskwire, self.broker, self.scratch, self.queue_type = taskwire, broker, scratch, queue_type
        self.marks = scratch / "marks"
        self.env = {**os.environ, "AMQP_URL": broker.url + "/%2f", "BENCH_MARKS": str(self.marks),
                    "PYTHONPATH": str(PEERS), "PYTHONDONTWRITEBYTECODE": "1",
                    "C_FORCE_ROOT": "1"}

    def fill(self, count, for_celery=False):
        measuring.run(["amqp-delete-queue", "-u", self.broker.url, "-q", measuring.QUEUE])
        producer = [self.taskwire, "producer", "-q", "--create", "--queue-type", self.queue_type, measuring.QUEUE]
        subprocess.run(producer, input="" if for_celery else f"{BODY}\n" * count, env=self.env, text=True, check=True)
        if for_celery:
            subprocess.run([sys.executable, PEERS / "handler_celery.py", str(count), BODY], env=self.env, check=True)

    def race(self, count, commands, variables=None, handler_count=2):
        """Returns the tasks per second from the first task on, and the first command's CPU time per task."""
        self.marks.write_text("")
        processes = [subprocess.Popen(each, env={**self.env, **(variables or {})}, stdout=subprocess.DEVNULL,
                                      stderr=subprocess.DEVNULL, start_new_session=True) for each in commands]
        try:
            deadline = time.monotonic() + measuring.DEADLINE_S
            while len(times := self.marks.read_text().split()) < count // STEP - 1:
                if time.monotonic() > deadline or any(each.poll() is not None for each in processes):
                    raise measuring.Failed(f"it has not finished: {commands[0]}")
                time.sleep(0.05)
            cpu_s = cpu_s_of(processes[0].pid)
        finally:
            for each in processes:
                os.killpg(each.pid, signal.SIGKILL)
                each.wait()
        times = sorted(map(float, times))
        return (len(times) - handler_count) * STEP / (times[-1] - times[0]), cpu_s / count

    def worker(self, *options):
        return [self.taskwire, "worker", "-q", "-j", "2", *options, measuring.QUEUE, sys.executable,
                PEERS / "handler.py"]

    def stay_open(self, count, *options, variables=None):
        self.fill(count)
        return self.race(count, [self.worker("--stay-open", *options)], variables)

    def pika(self, count):
        self.fill(count)
        return self.race(count, [[sys.executable, PEERS / "handler_pika.py"]] * 2)

    def celery(self, count):
        self.fill(count, for_celery=True)
        return self.race(count, [[sys.executable, "-m", "celery", "-A", "handler_celery", "worker", "-c", "2",
                                  "--without-gossip", "--without-mingle", "--without-heartbeat"]])

    def system_calls(self, count):
        """Returns the number of system calls per task in the worker's main thread."""
        self.fill(count)
        summary = self.scratch / "strace"
        subprocess.run(["strace", "-c", "-o", summary,
                        *self.worker("--stay-open", "--prefetch", "64", "--max-tasks", str(count))],
                       env=self.env, check=True)
        return int(summary.read_text().splitlines()[-1].split()[3]) / count  # the total of the column `calls`


def compare(runs, round_count):
    order = random.Random(1)
    rounds = [{name: runs[name]() for name in order.sample(list(runs), len(runs))} for _ in range(round_count)]
    first = next(iter(runs))

    def cells(name):
        ratios = [each[first][0] / each[name][0] for each in rounds]
        cpu_us = statistics.median(each[name][1] for each in rounds) * 1e6
        return [f"{statistics.median(each[name][0] for each in rounds):,.0f}",
                f"{statistics.median(ratios):.2f} ({min(ratios):.2f}–{max(ratios):.2f})",
                f"{cpu_us:.1f}" if name.startswith("taskwire") else ""]
    print(measuring.markdown(["", "tasks per second", "the first row is so many times as fast (range)",
                              "worker CPU, µs per task"], [[name, *cells(name)] for name in runs]), flush=True)


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("taskwire", help="the program")
    parser.add_argument("queue_types", nargs="+", choices=["classic", "quorum"])
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--count", type=int, default=30_000, help="tasks in a run; slow contenders get a sixth")
    options = parser.parse_args()
    many, few = options.count, options.count // 6
    cores = ",".join(map(str, sorted(os.sched_getaffinity(0))))
    with tempfile.TemporaryDirectory() as scratch, rabbitmq.Broker(measuring.Bench(scratch, sink_core=cores)) as broker:
        for queue_type in options.queue_types:
            contest = Contest(options.taskwire, broker, pathlib.Path(scratch), queue_type)
            print(f"{queue_type} queue")
            compare({"taskwire, --prefetch 64": lambda: contest.stay_open(many, "--prefetch", "64"),
                     "pika loop": lambda: contest.pika(many),
                     **({"Celery": lambda: contest.celery(few)} if queue_type == "classic" else {}),
                     "taskwire, default prefetch": lambda: contest.stay_open(few),
                     "taskwire, one-second import": lambda: contest.stay_open(many, "--prefetch", "64",
                                                                              variables=SLOW_IMPORT)},
                    options.rounds)
            print(f"system calls of the worker per task, under strace: {contest.system_calls(few):.1f}\n")


if __name__ == "__main__":
    main()
