#!/usr/bin/python3
"""taskwire producer --wait on a private RabbitMQ.

parallel  2,000 short commands beside GNU parallel, in interleaved rounds
latency   one task with --wait beside a plain publish
rows      time and memory for many CSV rows, also with the first result delayed under --keep-order
large     memory for results of 1 MB, whose reader is slow
"""

import argparse
import contextlib
import os
import pathlib
import random
import statistics
import subprocess
import tempfile
import time

import measuring
import rabbitmq

COMMAND_COUNT = 2_000
# It echoes each request. With an argument, it holds row 1 until that file has as many bytes as there are other rows.
HANDLER = """import os, sys, time
ledger = os.open(sys.argv[1], os.O_WRONLY | os.O_APPEND)
for line in sys.stdin:
    ticket, body = line.split(" ", 1)
    while body.startswith('{"n":"1",') and os.fstat(ledger).st_size < int(sys.argv[2]):
        time.sleep(0.1)
    os.write(ledger, b".")
    print(f"{body}task-done {ticket} 0", flush=True)
"""


def busy_s():
    """The CPU time of the whole machine, which includes the broker and all commands."""
    ticks = [int(each) for each in pathlib.Path("/proc/stat").read_text().split()[1:8]]
    return (sum(ticks) - ticks[3] - ticks[4]) / os.sysconf("SC_CLK_TCK")


def peak_mb(process):
    return int(pathlib.Path(f"/proc/{process.pid}/status").read_text().split("VmHWM:")[1].split()[0]) / 1000


class Contest:
    def __init__(self, taskwire, broker, scratch):
        self.taskwire, self.scratch = taskwire, scratch
        self.env = {**os.environ, "AMQP_URL": broker.url}

    def timed(self, command, lines=None):
        """Returns the wall time, the machine's CPU time, and stdout."""
        output = self.scratch / "output"
        with open(lines or os.devnull) as source, output.open("wb") as out:
            start, start_busy_s = time.monotonic(), busy_s()
            subprocess.run(command, stdin=source, stdout=out, env=self.env, check=True)
            return time.monotonic() - start, busy_s() - start_busy_s, output.read_bytes()

    def producer(self, *arguments):
        return [self.taskwire, "producer", "-q", *arguments]

    @contextlib.contextmanager
    def worker(self, queue, queue_type, *arguments):
        self.timed(self.producer("--create", "--queue-type", queue_type, queue))
        with subprocess.Popen([self.taskwire, "worker", "-q", "--reply", queue, *arguments], env=self.env,
                              stdout=subprocess.DEVNULL) as process:
            try:
                yield process
            finally:
                process.terminate()

    def parallel(self, round_count):
        lines = self.scratch / "lines"
        lines.write_text("".join(f"{number}\n" for number in range(COMMAND_COUNT)))
        commands = {f"GNU parallel -j {jobs}": ["parallel", "--will-cite", "-kj", jobs, "/bin/echo"] for jobs in "28"}
        with contextlib.ExitStack() as workers:
            for queue_type in ("quorum", "classic"):
                for jobs in "28":
                    queue = queue_type + jobs
                    workers.enter_context(self.worker(queue, queue_type, "-j", jobs, "/bin/echo", "{}"))
                    commands[f"{queue_type} queue, -j {jobs}"] = self.producer("--wait", "-k", queue)
            rounds = interleave({name: lambda each=each: self.timed(each, lines) for name, each in commands.items()},
                                round_count)
        assert all(run[2] == lines.read_bytes() for each in rounds for run in each.values()), "an output differs"
        print(measuring.markdown(["", "wall, s", "CPU, s", "times as fast as parallel with the same -j"], [
            [name, *(measuring.spread([each[name][part] for each in rounds]) for part in (0, 1)),
             measuring.spread([each["GNU parallel -j " + name[-1]][0] / each[name][0] for each in rounds])]
            for name in commands]))

    def latency(self, round_count):
        self.timed(self.producer("--create", "unread"))
        with self.worker("single", "quorum", "cat"):
            rounds = interleave({"publish": lambda: self.timed(self.producer("unread", "a"))[0],
                                 "wait": lambda: self.timed(self.producer("--wait", "single", "a"))[0]},
                                20 * round_count)
        for name in rounds[0]:
            print(f"{name}: {statistics.median(each[name] for each in rounds) * 1000:.1f} ms")

    def rows(self, count):
        table, ledger, peak = (self.scratch / each for each in ("table.csv", "ledger", "peak"))
        table.write_text("n,path\n" + "".join(f"{number},images/{number:060}.png\n" for number in range(1, count + 1)))
        expected = None
        for name, options, held in (("--dry-run", ["--dry-run"], 0), ("--wait -k", ["--wait", "-k"], 0),
                                    ("--wait -k, first row last", ["--wait", "-k"], count - 1000)):
            ledger.write_text("")
            with self.worker("rows", "classic", "--stay-open", "-j", "32", "--prefetch", "256", "python3", "-Sc",
                             HANDLER, ledger, str(held)) as worker:
                wall_s, _, output = self.timed(["time", "-o", peak, "-f", "%M %U %S",
                                                *self.producer("--csv", *options, "rows")], table)
                worker_mb = peak_mb(worker)
            expected = expected or output
            assert output == expected, "the output differs"
            size_kb, user_s, system_s = map(float, peak.read_text().split())
            print(f"{count} rows, {name}: {wall_s:.1f} s; the producer: {user_s + system_s:.1f} s of CPU, "
                  f"{size_kb / 1000:.0f} MB; the worker: {worker_mb:.0f} MB; {len(output) / 1e6:.0f} MB of output",
                  flush=True)

    def large(self, count):
        handler = "while read -r ticket body; do head -c 999999 /dev/zero; echo; echo task-done $ticket 0; done"
        with self.worker("large", "classic", "--stay-open", "-j", "2", "--prefetch", "256", "sh", "-c", handler) \
                as worker, subprocess.Popen(self.producer("--wait", "-k", "large", *"x" * count), env=self.env,
                                            stdout=subprocess.PIPE) as producer:
            for _ in range(count - 1):
                assert len(producer.stdout.read(1_000_000)) == 1_000_000, "a result is missing"
                time.sleep(0.03)
            print(f"{count} results: the producer: {peak_mb(producer):.0f} MB; the worker: {peak_mb(worker):.0f} MB")
            producer.stdout.read()


def interleave(runs, round_count):
    order = random.Random(1)
    return [{name: runs[name]() for name in order.sample(list(runs), len(runs))} for _ in range(round_count)]


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("taskwire", help="the program")
    parser.add_argument("parts", nargs="+", choices=["parallel", "latency", "rows", "large"])
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--rows", type=int, nargs="+", default=[100_000, 1_000_000])
    options = parser.parse_args()
    cores = ",".join(map(str, sorted(os.sched_getaffinity(0))))
    with tempfile.TemporaryDirectory() as scratch, rabbitmq.Broker(measuring.Bench(scratch, sink_core=cores)) as broker:
        contest = Contest(options.taskwire, broker, pathlib.Path(scratch))
        for part in options.parts:
            for argument in {"rows": options.rows, "large": [100, 1_000]}.get(part, [options.rounds]):
                getattr(contest, part)(argument)


if __name__ == "__main__":
    main()
