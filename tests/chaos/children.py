#!/usr/bin/env python3
"""No task is lost under --stay-open while children, workers and the broker are killed at random.

Usage: children.py [TASKS]

The ledger is a file to which the handler appends each task before it answers. One worker is never
killed, so that its memory can be watched. The test runs on a classic and on a quorum queue.
"""
import os
import pathlib
import signal
import subprocess
import sys
import tempfile
import time

from chaos_support import ALL_S, count_of, seeded, until
from harness.broker import own_broker
from harness.paths import TASKWIRE
from harness.process import figures

HANDLER = """import os, sys
ledger = os.open(sys.argv[1], os.O_WRONLY | os.O_APPEND)
for line in sys.stdin:
    ticket, body = line.split(" ")
    os.write(ledger, body.encode())
    print("task-done", ticket, 0, flush=True)
"""
KILL_COUNT = 40  # spread evenly over the tasks
BROKER_KILLS = (13, 27)  # the numbers of the kills that hit the broker
LINE_SIZE = 8
GROWTH_MAX_KB = 2048


class Chaos:
    def __init__(self, broker, queue_type, ledger, roll):
        self.command = [TASKWIRE, "worker", "-u", broker.url, "--queue-type", queue_type, "--stay-open", "-j", "2",
                        "--prefetch", "64", "--retry", "100ms*", "--max-crashes", "20", queue_type,
                        sys.executable, "-Sc", HANDLER, ledger]
        self.broker, self.roll = broker, roll
        self.workers = [self.start() for _ in range(3)]
        self.kills = {"children": 0, "workers": 0, "broker": 0}

    def __enter__(self):
        return self

    def __exit__(self, *_):
        for each in self.workers:
            each.kill()
            each.wait()

    def start(self):
        return subprocess.Popen(["setpriv", "--pdeathsig", "KILL", *self.command], stdin=subprocess.DEVNULL)

    def kill_broker(self):
        self.broker.do("kill")
        self.broker.resume_after_kill()
        self.kills["broker"] += 1

    def kill_process(self):
        number = self.roll.randrange(len(self.workers))
        worker = self.workers[number]
        assert worker.poll() is None, f"a worker has exited with status {worker.returncode}"
        children = pathlib.Path(f"/proc/{worker.pid}/task/{worker.pid}/children").read_text().split()[1:]
        if number > 0 and self.roll.random() < 0.5:
            worker.kill()
            worker.wait()
            self.workers[number] = self.start()
            self.kills["workers"] += 1
        elif children:  # without the worker's first child, which is its guard process
            try:
                os.kill(int(self.roll.choice(children)), signal.SIGKILL)
                self.kills["children"] += 1
            except ProcessLookupError:
                pass


def run(broker, queue_type, ledger, count, roll):
    """The queue is named after its type."""
    tasks = [f"{number:0{LINE_SIZE - 1}}" for number in range(count)]
    ledger.write_text("")
    subprocess.run([TASKWIRE, "producer", "-u", broker.url, "--create", "--queue-type", queue_type, queue_type],
                   input="\n".join(tasks), text=True, check=True)
    sizes_kb = []
    with Chaos(broker, queue_type, ledger, roll) as chaos, broker.described_on_failure():
        for kill in range(1, KILL_COUNT + 1):
            until(lambda: ledger.stat().st_size >= LINE_SIZE * count * kill / (KILL_COUNT + 1),
                  f"progress before kill {kill}")
            sizes_kb.append(figures(chaos.workers[0].pid)["rss_kb"])
            chaos.kill_broker() if kill in BROKER_KILLS else chaos.kill_process()
        until(lambda: set(ledger.read_text().split()) == set(tasks), "all tasks", lambda: time.sleep(0.2),
              patience_s=ALL_S)
        sizes_kb.append(figures(chaos.workers[0].pid)["rss_kb"])
    settled_kb = sizes_kb[KILL_COUNT // 2]
    print(f"{queue_type}: {count} tasks, none lost, {ledger.stat().st_size // LINE_SIZE - count} ran again; "
          f"killed: {chaos.kills}; "
          f"the worker's memory after 10%, 50% and 100%: {sizes_kb[3]}, {settled_kb} and {sizes_kb[-1]} kB", flush=True)
    assert os.environ.get("TASKWIRE_SANITIZE") or sizes_kb[-1] - settled_kb < GROWTH_MAX_KB, "the worker grows"


def main(*more):
    count, roll = count_of(more, 30_000, 100_000), seeded()[1]
    with tempfile.TemporaryDirectory() as folder, own_broker() as broker:
        for queue_type in ("classic", "quorum"):
            run(broker, queue_type, pathlib.Path(folder, "ledger"), count, roll)


if __name__ == "__main__":
    main(*sys.argv[1:])
