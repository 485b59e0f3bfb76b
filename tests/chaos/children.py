#!/usr/bin/env python3
"""No task is lost under --stay-open while children, workers and the broker are killed at random.

Usage: children.py TASKWIRE BROKER_SH [TASKS]

The ledger is a file to which the handler appends each task before it answers. One worker is never
killed, so that its memory can be watched.
"""
import os
import pathlib
import signal
import subprocess
import sys
import tempfile
import time

from chaos_support import ALL_S, Broker, count_of, figures, seeded, until

HANDLER = """import os, sys
ledger = os.open(sys.argv[1], os.O_WRONLY | os.O_APPEND)
for line in sys.stdin:
    ticket, body = line.split(" ")
    os.write(ledger, body.encode())
    print("task-done", ticket, 0, flush=True)
"""
KILL_COUNT = 40  # spread evenly over the tasks
BROKER_KILLS = (13, 27)  # which of them
LINE_SIZE = 8
GROWTH_MAX_KB = 2048


class Chaos:
    def __init__(self, taskwire, broker, ledger, roll):
        self.command = [taskwire, "worker", "-qu", broker.url, "--stay-open", "-j", "2", "--prefetch", "64",
                        "--retry", "100ms*", "--max-crashes", "20", "tasks", sys.executable, "-Sc", HANDLER, ledger]
        self.broker, self.roll = broker, roll
        self.workers = [self.start() for _ in range(3)]
        self.kills = {"children": 0, "workers": 0, "broker": 0}

    def start(self):
        return subprocess.Popen(["setpriv", "--pdeathsig", "KILL", *self.command], stdin=subprocess.DEVNULL)

    def kill_broker(self):
        self.broker.do("kill")
        self.broker.do("resume")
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
        elif children:  # the first is the guard
            try:
                os.kill(int(self.roll.choice(children)), signal.SIGKILL)
                self.kills["children"] += 1
            except ProcessLookupError:
                pass


def main(taskwire, broker_sh, *more):
    count = count_of(more, 30_000, 100_000)
    tasks = [f"{number:0{LINE_SIZE - 1}}" for number in range(count)]
    with tempfile.TemporaryDirectory() as folder:
        ledger = pathlib.Path(folder, "ledger")
        ledger.touch()
        broker = Broker(broker_sh, os.path.join(folder, "broker"))
        chaos = None
        try:
            subprocess.run([taskwire, "producer", "-u", broker.url, "--create", "tasks"], input="\n".join(tasks),
                           text=True, check=True)
            chaos = Chaos(taskwire, broker, ledger, seeded()[1])
            sizes_kb = []
            for kill in range(1, KILL_COUNT + 1):
                until(lambda: ledger.stat().st_size >= LINE_SIZE * count * kill / (KILL_COUNT + 1), "progress")
                sizes_kb.append(figures(chaos.workers[0].pid)["rss_kb"])
                chaos.kill_broker() if kill in BROKER_KILLS else chaos.kill_process()
            until(lambda: set(ledger.read_text().split()) == set(tasks), "all tasks", lambda: time.sleep(0.2), ALL_S)
            sizes_kb.append(figures(chaos.workers[0].pid)["rss_kb"])
        finally:
            for each in chaos.workers if chaos else []:
                each.kill()
                each.wait()
            broker.do("stop")
        settled_kb = sizes_kb[KILL_COUNT // 2]
        print(f"{count} tasks, none lost, {ledger.stat().st_size // LINE_SIZE - count} ran again; "
              f"killed: {chaos.kills}; "
              f"the worker's memory after 10%, 50% and 100%: {sizes_kb[3]}, {settled_kb} and {sizes_kb[-1]} kB")
        assert os.environ.get("TASKWIRE_SANITIZE") or sizes_kb[-1] - settled_kb < GROWTH_MAX_KB, "the worker grows"


if __name__ == "__main__":
    main(*sys.argv[1:])
