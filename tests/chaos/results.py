#!/usr/bin/env python3
"""The output of --wait and of a --then pipeline is that of a local run, while workers and the broker are killed.

Usage: results.py [TASKS]
"""
import pathlib
import subprocess
import sys
import tempfile
import time

from chaos_support import ALL_S, count_of, seeded, until
from harness.broker import own_broker
from harness.paths import TASKWIRE

KILL_COUNT = 20  # spread evenly over the tasks
BROKER_KILLS = (6, 14)  # the numbers of the kills that hit the broker
OPTIONS = ["--queue-type", "classic", "--max-crashes", "20", "-j", "2"]


class Fleet:
    """Workers that are replaced when they are killed."""

    def __init__(self, broker, commands, out=None):
        self.program = ["setpriv", "--pdeathsig", "KILL", TASKWIRE, "worker", "-qu", broker.url, *OPTIONS]
        self.broker, self.commands, self.out = broker, commands, out
        self.workers = [self.start(each) for each in commands]

    def start(self, command):
        return subprocess.Popen([*self.program, *command], stdin=subprocess.DEVNULL, stdout=self.out)

    def harass(self, progress, size, roll):
        """Kills workers and the broker until the file `progress` has nearly `size` bytes."""
        for kill in range(1, KILL_COUNT + 1):
            until(lambda: progress.stat().st_size >= size * kill / (KILL_COUNT + 1), "progress", patience_s=ALL_S)
            if kill in BROKER_KILLS:
                self.broker.do("kill")
                self.broker.do("resume")
                continue
            number = roll.randrange(len(self.workers))
            assert self.workers[number].poll() is None, "a worker has exited"
            self.workers[number].kill()
            self.workers[number].wait()
            self.workers[number] = self.start(self.commands[number])

    def __enter__(self):
        return self

    def __exit__(self, *_):
        for each in self.workers:
            each.kill()
            each.wait()


def handler(queue, work):
    """The arguments of a worker that prefetches from two queues, so its results wait without a slot."""
    return ["--stay-open", "--prefetch", "32", "--queue", f"{queue},empty", "--shell",
            f"while read -r ticket n; do {work}; echo task-done $ticket 0; done"]


def run_locally(command, lines):
    return subprocess.run(["xargs", *command], input=lines, stdout=subprocess.PIPE, check=True).stdout


def wait_in_order(broker, tasks, output, roll):
    """The output stalls behind the task of a killed worker, so a file with a byte for each run shows the progress."""
    expected = run_locally(["factor"], tasks.read_bytes())
    runs = output.with_name("runs")
    runs.touch()
    command = ["--reply", "numbers", "sh", "-c", 'printf . >>"$1"; exec factor "$0"', "{}", runs]
    commands = [command, command, ["--reply", *handler("numbers", f"printf . >>{runs}; factor $n")]]
    with tasks.open() as lines, output.open("wb") as out, Fleet(broker, commands) as fleet, \
            subprocess.Popen([TASKWIRE, "producer", "-u", broker.url, "--create", "--queue-type", "classic", "--wait",
                              "--keep-order", "numbers"], stdin=lines, stdout=out) as producer:
        try:
            fleet.harass(runs, len(expected.splitlines()), roll)
            assert producer.wait(ALL_S) == 0, "the producer has failed"
        finally:
            producer.kill()
    assert output.read_bytes() == expected, "the output differs"
    print(f"--wait: {len(expected)} bytes, equal to those of a local run")


def chain(broker, tasks, output, roll):
    """The first stage prints two tasks for each of its own."""
    first = ["printf", r"%s\n", "{}1", "{}3"]
    expected = run_locally(["factor"], run_locally(["-I{}", *first], tasks.read_bytes()))
    with tasks.open() as lines:
        subprocess.run([TASKWIRE, "producer", "-u", broker.url, "--create", "--queue-type", "classic", "first"],
                       stdin=lines, check=True)
    output.write_bytes(b"")
    commands = [["--then", "second", "first", *first],
                ["--then", "second", *handler("first", "env printf '%s\\n' ${n}1 ${n}3")],
                *[["second", "factor", "{}"]] * 3]
    with output.open("ab") as out, Fleet(broker, commands, out) as fleet:
        fleet.harass(output, len(expected), roll)
        until(lambda: set(output.read_bytes().splitlines()) == set(expected.splitlines()), "the same set of lines",
              lambda: time.sleep(0.5), patience_s=ALL_S)
    count = len(expected.splitlines())
    print(f"--then: the same {count} lines as a local run; {len(output.read_bytes().splitlines()) - count} repeated")


def main(*more):
    count = count_of(more, 3_000, 100_000)
    roll = seeded()[1]
    with tempfile.TemporaryDirectory() as folder, own_broker() as broker:
        tasks, output = pathlib.Path(folder, "tasks"), pathlib.Path(folder, "output")
        tasks.write_text("".join(f"{number}\n" for number in range(1, count + 1)))
        with broker.described_on_failure():
            wait_in_order(broker, tasks, output, roll)
            chain(broker, tasks, output, roll)


if __name__ == "__main__":
    main(*sys.argv[1:])
