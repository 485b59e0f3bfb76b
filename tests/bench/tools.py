#!/usr/bin/env python3
"""What the command-line tools cost, as ratios of interleaved runs on a private RabbitMQ.

  features  stdin to stdout through producer and worker, with every feature and with none
  json      the producer with JSON lines and with plain ones
  start     one task from a script, beside amqp-publish
  release   the worker beside that of --other, without a command and with `true`
"""

import argparse
import functools
import os
import pathlib
import random
import socket
import statistics
import subprocess
import tempfile
import time

import measuring
import rabbitmq

os.environ["TASKWIRE_TO_STDOUT"] = "true"  # not an option, because the release of --other may lack it

BODY = "{:064}"
JSON_BODY = '{{"body":"{:064}"}}'
JSON_TASK = '{{"body":"{0:064}","id":"t{0}","priority":1,"headers":{{"to":"ann","n":{0}}}}}'


def cost(command, source=os.devnull, **variables):
    """The CPU time of a command and its children, and its wall time."""
    with open(source, "rb") as lines:
        began = time.perf_counter()
        process = subprocess.Popen(command, stdin=lines, stdout=subprocess.DEVNULL,
                                   env={**os.environ, **variables} if variables else None)
    _, process.returncode, usage = os.wait4(process.pid, 0)
    if process.returncode != 0:
        raise measuring.Failed(f"it has failed: {command}")
    return usage.ru_utime + usage.ru_stime, time.perf_counter() - began


class Comparisons:
    def __init__(self, options, broker, scratch):
        self.options, self.broker, self.scratch = options, broker, scratch

    def compare(self, count, runs):
        """Prints the medians for a task, and those of each round's ratios to the first run."""
        order = random.Random(1)
        rounds = [{name: runs[name]() for name in order.sample(list(runs), len(runs))}
                  for _ in range(self.options.rounds)]
        first = next(iter(runs))

        def cells(name, kind):
            low, median, high = statistics.quantiles(
                (each[name][kind] / each[first][kind] for each in rounds), method="inclusive")
            return [f"{statistics.median(each[name][kind] for each in rounds) / count * 1e6:,.1f}",
                    f"{median:.2f} ({low:.2f}–{high:.2f})"]
        print(measuring.markdown(["", "CPU, µs", "ratio (quartiles)", "wall, µs", "ratio (quartiles)"],
                                 [[name, *cells(name, 0), *cells(name, 1)] for name in runs]), flush=True)

    def tool(self, name, words, folder=None):
        return [f"{folder or self.options.folder}/taskwire", name, "-q", "-u", self.broker.url,
                *words.split()]

    def produce(self, count, form=BODY, words=""):
        self.broker.empty_queue()
        source = self.scratch / "lines"
        source.write_text("".join(form.format(each) + "\n" for each in range(count)))
        return cost(self.tool("producer", f"--transient {words} q"), source)

    def features(self):
        count = self.options.count
        producer = "--create --bind amq.direct:q"
        worker = (f"--queue q:99 --queue other --rate 10000000/s --health {self.scratch}/health "
                  "--log-format json --output tag")

        def through(form, first, second):
            with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as manager:
                manager.bind("")
                systemd = {"NOTIFY_SOCKET": "@" + manager.getsockname()[1:].decode(),
                           "WATCHDOG_USEC": "2000000"} if first else {}
                both = (self.produce(count, form, first),
                        cost(self.tool("worker", f"--max-tasks {count} {second}"), **systemd))
            return [sum(each) for each in zip(*both)]
        self.compare(count, {
            "none": lambda: through(BODY, "", "q"),
            "all but --jsonl": lambda: through(BODY, producer, worker),
            "all": lambda: through(JSON_BODY, f"--jsonl {producer}", f"--jsonl {worker}")})

    def json(self):
        produce = functools.partial(self.produce, self.options.count)
        self.compare(self.options.count, {"plain": produce,
                                          "body": lambda: produce(JSON_BODY, "--jsonl"),
                                          "five fields": lambda: produce(JSON_TASK, "--jsonl")})

    def start(self):
        cost(self.tool("producer", "--create one x"))
        commands = {"amqp-publish": f"amqp-publish -u {self.broker.url} -p -r one -b x".split(),
                    "static": self.tool("producer", "one x", f"{self.options.folder}/static"),
                    "shared OpenSSL": self.tool("producer", "one x")}
        self.compare(1, {name: functools.partial(cost, each) for name, each in commands.items()})

    def release(self):
        def work(count, words, folder):
            self.produce(count)
            return cost(self.tool("worker", f"--max-tasks {count} {words}", folder))
        for count, words in ((self.options.count, "q"), (self.options.count // 50, "-j 4 q true")):
            self.compare(count, {f"{name}: {words}": functools.partial(work, count, words, folder)
                                 for name, folder in (("other", self.options.other), ("this", None))})


def main():
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("folder", help="of the tools")
    parser.add_argument("what", nargs="+", choices=["features", "json", "start", "release"])
    parser.add_argument("--other", help="the folder of another release's tools")
    parser.add_argument("--rounds", type=int, default=21)
    parser.add_argument("--count", type=int, default=50_000, help="tasks in a run")
    options = parser.parse_args()
    if "release" in options.what and not options.other:
        parser.error("release needs --other")
    cores = sorted(os.sched_getaffinity(0))
    with tempfile.TemporaryDirectory() as scratch, \
            rabbitmq.Broker(measuring.Bench(scratch, sink_core=str(cores[-1]))) as broker:
        os.sched_setaffinity(0, cores[:1])
        for each in options.what:
            getattr(Comparisons(options, broker, pathlib.Path(scratch)), each)()


if __name__ == "__main__":
    main()
