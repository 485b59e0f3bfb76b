#!/usr/bin/env python3
"""A rolling upgrade under load: the newest workers replace the previous release's while the broker restarts.

Tasks are published in rounds, and each replacement or restart happens in the middle of one. By the handlers' ledger,
no task may be lost or start early. The newest workers may repeat only tasks of a round with a restart, and their
memory, descriptors and channels must be flat. Only they run in the second half of the rounds.
"""
import argparse
import collections
import contextlib
import functools
import json
import os
import statistics
import sys
import tempfile
import time

sys.path.append(os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "support"))
from chaos_support import PATIENCE_S, meanwhile, until  # noqa: E402
from harness.broker import Broker, own_broker  # noqa: E402
from harness.process import Process, Tail, figures  # noqa: E402

QUEUE = "upgrade"
WORKER_COUNT = 2
PREVIOUS, NEWEST = 1, 2  # generations of the program
ROUND_SIZE_MAX = 20_000
ROUND_PATIENCE_S = 300  # a retry that is due during a restart can be hidden for three minutes
GROWTH_MAX = {"rss_kb": 4096, "fds": 2, "channels": 4}  # summed over workers, with room for second connections
# By its number modulo PERIOD, a task fails once, is delayed, or has its result awaited.
PERIOD, FLAKY, DELAYED, AWAITED = 20, {0, 1}, {2, 3}, {1, 3, 4}

HANDLER = """
import json, sys, time
ledger = open(sys.argv[1], "ab", buffering=0)
for line in sys.stdin:
    task = json.loads(line)
    number, is_flaky, due_at = json.loads(task["body"])
    status = 75 if is_flaky and "task-attempt" not in task.get("headers", ()) else 0
    ledger.write(f"{number} {status} {sys.argv[2]} {int(time.time() < due_at)}\\n".encode())
    print(f"{number}\\ntask-done {task['ticket']} {status}", flush=True)
"""


class RunLedger:
    """Keeps three bytes for each task, so that it can hold millions."""

    def __init__(self, path):
        self.path, self.tail = path, Tail(path)
        # By exit status and task: the generation of the worker that last ran that attempt, or 0.
        self.run_by = {0: bytearray(), 75: bytearray()}
        self.may_repeat = bytearray()
        self.runs, self.repeats = collections.Counter(), collections.Counter()

    def add_task(self, may_repeat):
        for each in self.run_by.values():
            each.append(0)
        self.may_repeat.append(may_repeat)
        return len(self.may_repeat) - 1

    def is_complete(self):
        """Checks the new lines of the ledger, and returns whether every task has succeeded."""
        for line in self.tail.lines():
            number, status, generation, is_early = map(int, line.split())
            assert not is_early, f"task {number} has started early"
            self.runs[generation] += 1
            if earlier := self.run_by[status][number]:
                self.repeats[earlier] += 1  # the earlier worker did not settle the task
                assert earlier == PREVIOUS or self.may_repeat[number], f"task {number} ran twice without a restart"
            self.run_by[status][number] = generation
        return 0 not in self.run_by[0]


class Upgrade:
    def __init__(self, previous, newest, broker, folder, cleanup):
        self.programs = {PREVIOUS: previous, NEWEST: newest}
        self.broker, self.folder, self.cleanup = broker, folder, cleanup
        self.ledger = RunLedger(os.path.join(folder, "ledger"))
        self.generation = PREVIOUS  # the generation that producers use
        self.finish(self.start(PREVIOUS, "producer", "--create", QUEUE))
        self.workers = [self.start_worker(PREVIOUS) for _ in range(WORKER_COUNT)]

    def start(self, generation, subcommand, *arguments, with_input=False):
        command = [self.programs[generation], subcommand, "--url", self.broker.url, *arguments]
        return self.cleanup.enter_context(contextlib.closing(Process(self.folder, subcommand, command, with_input)))

    def finish(self, process, allowed=(0,)):
        """Waits for the process to exit, and returns the lines of its stdout."""
        process.popen.wait(ROUND_PATIENCE_S)
        process.check_end(allowed)
        with contextlib.closing(process):
            return process.tail.lines()

    def start_worker(self, generation):
        return self.start(generation, "worker", "-q", "--stay-open", "--jsonl", "--reply", "--prefetch", "64",
                          "--retry", "1s", QUEUE, "--", sys.executable, "-c", HANDLER, self.ledger.path,
                          str(generation))

    def replace(self, index):
        self.workers[index].popen.terminate()
        self.finish(self.workers[index], (0, 75))  # 75: the worker has requeued tasks
        self.workers[index] = self.start_worker(NEWEST)
        self.generation = NEWEST

    def restart(self):
        self.broker.do("restart")

    def steps(self):
        """The broker restarts once while both generations work."""
        for index in range(WORKER_COUNT):
            yield functools.update_wrapper(functools.partial(self.replace, index), self.replace)
            if index == 0:
                yield self.restart

    def run_round(self, size, step):
        plain, waiting = (self.start(self.generation, "producer", "--jsonl", "--reconnect", "5m", *options, QUEUE,
                                     with_input=True)
                          for options in ([], ["--wait", "--keep-order"]))
        for each in (plain, waiting):
            os.set_blocking(each.popen.stdin.fileno(), True)
        awaited = []

        def publish(count, pause_s=0):
            for _ in range(count):
                number = self.ledger.add_task(may_repeat=step == self.restart)
                kind = number % PERIOD
                is_delayed = kind in DELAYED
                due_at = time.time() + 0.999 if is_delayed else 0  # start times have whole milliseconds
                task = {"body": [number, kind in FLAKY, due_at], "delay": "1s" if is_delayed else None}
                (waiting if kind in AWAITED else plain).popen.stdin.write(f"{json.dumps(task)}\n".encode())
                if kind in AWAITED:
                    awaited.append(str(number))
            for each in (plain, waiting):
                each.popen.stdin.flush()
            time.sleep(pause_s)

        publish(size // 2)
        if step:
            run_count = self.ledger.runs.total()
            until(lambda: self.ledger.is_complete() or self.ledger.runs.total() > run_count, "the round's first task")
            meanwhile(lambda: publish(1, pause_s=0.05), step)
        publish(size - size // 2)
        for each in (plain, waiting):
            each.popen.stdin.close()
        self.finish(plain)
        until(self.ledger.is_complete, "the tasks of a round", self.check_workers, patience_s=ROUND_PATIENCE_S)
        assert self.finish(waiting) == awaited, "the results differ from the tasks"

    def check_workers(self):
        for each in self.workers:
            assert each.popen.poll() is None, f"a worker has exited: {each.said()[-2000:]}"
        time.sleep(0.05)

    def resources(self):
        total = collections.Counter(channels=int(self.broker.call("length(rabbit_channel:list_local()).")))
        for each in self.workers:
            total.update(figures(each.popen.pid))
        return total

    def run(self, task_count):
        steps = list(self.steps())
        half = max(len(steps) + 1, task_count // ROUND_SIZE_MAX // 2)
        size = -(-task_count // (2 * half))
        plan = {(index + 1) * (half - 1) // len(steps): step for index, step in enumerate(steps)}
        plan[half + half // 2] = self.restart
        samples = []
        for number in range(2 * half):
            self.run_round(size, plan.get(number))
            print(f"round {number + 1} of {2 * half}: {len(self.ledger.may_repeat)} tasks", flush=True)
            if number >= half:
                samples.append(self.resources())
        self.finish(self.start(self.generation, "wait", "--timeout", f"{PATIENCE_S}s", QUEUE))  # 0: no task has failed
        assert self.ledger.is_complete()
        for generation, program in self.programs.items():
            print(f"{program}: {self.ledger.runs[generation]} runs, {self.ledger.repeats[generation]} repeated")
            assert self.ledger.runs[generation] > 0
        check_flat(samples)


def check_flat(samples):
    third = len(samples) // 3
    for name, growth_max in GROWTH_MAX.items():
        first, last = (statistics.median(each[name] for each in part) for part in (samples[:third], samples[-third:]))
        print(f"{name}: {first:.0f} at first, {last:.0f} at last")
        assert last - first <= growth_max, f"{name} has grown"


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("broker_sh")
    parser.add_argument("previous", help="the taskwire program of the previous release")
    parser.add_argument("newest")
    parser.add_argument("--tasks", type=int, default=10_000, metavar="N", help="at least so many (default: 10000)")
    options = parser.parse_args()
    if options.tasks < 1000:
        parser.error("--tasks must be at least 1000")
    Broker.script = options.broker_sh
    with tempfile.TemporaryDirectory() as folder, own_broker() as broker, contextlib.ExitStack() as cleanup:
        with broker.described_on_failure():
            Upgrade(options.previous, options.newest, broker, folder, cleanup).run(options.tasks)


if __name__ == "__main__":
    main()
