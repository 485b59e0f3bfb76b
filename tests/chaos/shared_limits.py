#!/usr/bin/env python3
"""Workers under shared limits, judged from a ledger that their commands write. It prints the share
of each limit that was used, but asserts only what holds on a loaded machine, too.

Usage: shared_limits.py [PART...]
A part is jobs, faults (the default), rates, burst, waiting or cluster; cluster must come last.
"""
import contextlib
import subprocess
import sys
import tempfile
import time
import uuid

from chaos_support import until
from harness.broker import own_broker, own_cluster
from harness.long_form import LONG
from harness.paths import TASKWIRE
from run_ledger import RunLedger

MEASURED_S = 30


class Group:
    """Workers of one queue, under one limit."""

    def __init__(self, stack, urls, option, limit, run_s, task_count=5000, worker_count=6, options=()):
        self.stack, self.urls, self.limit = stack, urls, limit
        self.name = f"{option} {limit}, tasks of {run_s} s"
        self.ledger = RunLedger(stack.enter_context(tempfile.TemporaryDirectory()))
        queue = uuid.uuid4().hex
        subprocess.run([TASKWIRE, "producer", "-q", "--url", urls[0], "--create", queue], input=b"x\n" * task_count,
                       check=True)
        self.arguments = ["-q", "-j", "4", option, str(limit), *options, queue,
                          *self.ledger.command(f"sleep {run_s}" if run_s else ":")]
        self.workers = {}
        for _ in range(worker_count):
            self.add_worker()
        until(self.ledger.runs, "the first run")

    def add_worker(self):
        worker = subprocess.Popen([TASKWIRE, "worker", "--url", ",".join(self.urls), *self.arguments])
        self.stack.callback(worker.wait)
        self.stack.callback(worker.kill)
        self.workers[worker.pid] = worker

    def replace_busy_worker(self, kills):
        pid = next((each.worker for each in self.ledger.runs()[::-1] if each.worker in self.workers), None)
        worker = self.workers.pop(pid or min(self.workers))
        if kills:
            self.ledger.killed_at[worker.pid] = time.time()
            worker.kill()
        else:
            worker.terminate()
        self.add_worker()

    def await_start_after(self, moment):
        def tick():
            assert all(each.poll() is None for each in self.workers.values()), "a worker has exited"
            time.sleep(0.5)
        until(lambda: self.ledger.starts()[-1] > moment, f"a start under {self.name}", tick, patience_s=180)
        return min(each for each in self.ledger.starts() if each > moment) - moment

    def judge_jobs(self, phase, begin):
        overlap, used = self.ledger.greatest_overlap(), self.ledger.mean_overlap(begin, time.time()) / self.limit
        served = len({each.worker for each in self.ledger.runs() if each.end > begin})
        print(f"{phase}, {self.name}: overlap {overlap}, used {used:.0%}, by {served} workers", flush=True)
        assert overlap <= self.limit


def job_groups(stack, urls):
    """The commands outlast an outage, so their permits must be reclaimed."""
    cases = [(limit, run_s) for limit in (1, 2, 10) for run_s in (0.2, 8)] if LONG else [(1, 8), (2, 0.2)]
    return [Group(stack, urls, "--shared-jobs", *each, options=("--on-lost", "keep")) for each in cases]


def measure_jobs(groups, phase, seconds, kills=False):
    begin = time.time()
    for _ in range(3):
        for each in groups if kills else ():
            each.replace_busy_worker(kills)
        time.sleep(seconds / 3)
    for each in groups:
        each.judge_jobs(phase, begin)


def await_recovery(groups, phase):
    begin = time.time()
    for each in groups:
        print(f"{phase}, {each.name}: next start after {each.await_start_after(begin + 1) + 1:.0f} s", flush=True)
    measure_jobs(groups, phase, MEASURED_S if LONG else 3)


def jobs(stack, node):
    measure_jobs(job_groups(stack, [node.url]), "no fault", MEASURED_S)


def faults(stack, node):
    groups = job_groups(stack, [node.url])
    measure_jobs(groups, "kills", MEASURED_S if LONG else 3, kills=True)
    outlasting = Group(stack, [node.url], "--shared-jobs", 2, 3600)
    begin = time.time()
    node.do("restart")
    await_recovery(groups, "restart")
    outlasting.judge_jobs("restart", begin)


def rates(stack, node):
    for count, window_s, seconds in ((30, 60, 70), (10, 1, MEASURED_S), (200, 1, MEASURED_S)):
        with contextlib.ExitStack() as group_stack:
            expected = count * seconds // window_s
            group = Group(stack.enter_context(group_stack), [node.url], "--shared-rate", f"{count}/{window_s}s", 0,
                          2 * expected)
            begin = time.time()
            while time.time() < begin + seconds:
                time.sleep(5)
                group.replace_busy_worker(kills=False)
            started = sum(begin < each <= begin + seconds for each in group.ledger.starts())
            print(f"{group.name}: at most {group.ledger.most_starts_in(window_s)} in a window, "
                  f"used {started / expected:.0%}", flush=True)
            assert started <= expected + count / window_s + 1


def burst(stack, node):
    group = Group(stack, [node.url], "--shared-rate", "30/m", 0, 200, options=("--shared-burst", "30"))
    deadline = time.time() + 300
    while len(group.ledger.starts()) < 120:
        assert time.time() < deadline, "the quota is not used"
        group.replace_busy_worker(kills=False)
        time.sleep(2)
    starts, most = group.ledger.starts(), group.ledger.most_starts_in(60)
    print(f"{group.name}, burst 30: at most {most} in a window, 30 within {starts[29] - starts[0]:.1f} s, "
          f"{sum(each < starts[0] + 240 for each in starts)} in four minutes", flush=True)
    assert most == 30


def waiting(stack, node):
    """Measures the requests of waiting workers. Requests are synchronous, so each is one socket read in the broker."""
    def read_count():
        return time.time(), sum(map(int, node.do("ctl", "-s", "list_connections", "recv_cnt").split()))

    group = Group(stack, [node.url], "--shared-jobs", 1, 3600, worker_count=1)
    for count in (5, 50):
        while len(group.workers) <= count:
            group.add_worker()
        time.sleep(5)
        begin, before = read_count()
        time.sleep(MEASURED_S)
        end, after = read_count()
        print(f"{count} waiting workers: {(after - before) / (end - begin):.0f} requests/s", flush=True)


def cluster(stack, node):
    """The node that dies has all workers, and the leaders of all queues."""
    others = stack.enter_context(own_cluster(2, peer=node))
    urls = [each.url for each in (node, *others)]
    groups = job_groups(stack, urls)
    outlasting = Group(stack, urls, "--shared-jobs", 1, 3600, options=("--on-lost", "keep"))
    begin = time.time()
    node.do("kill")
    await_recovery(groups, "dead node")
    node.do("resume")
    await_recovery(groups, "node is back")
    outlasting.judge_jobs("cluster", begin)


def main():
    parts = {each.__name__: each for each in (jobs, faults, rates, burst, waiting, cluster)}
    with own_broker() as node:
        for name in sys.argv[1:] or ["faults"]:
            with contextlib.ExitStack() as stack:
                parts[name](stack, node)


if __name__ == "__main__":
    main()
