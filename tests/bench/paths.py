#!/usr/bin/python3
"""What results, chains, several queues and batches cost compared with the plain path, on a private RabbitMQ.

rates     tasks per second on quorum queues, in interleaved rounds
requests  requests and channels of a worker with 20 queues, idle and at 2 tasks per second
trips     round trips per task and slot, and channels opened, behind a delay of 40 ms
"""

import argparse
import asyncio
import contextlib
import functools
import itertools
import os
import pathlib
import re
import signal
import statistics
import subprocess
import sys
import tempfile
import time
import urllib.parse

import pika

import measuring
import rabbitmq
from results import interleave

sys.path += [str(pathlib.Path(__file__).resolve().parents[1] / each)
             for each in ("support", "tools/support", "everyday")]
from harness.waiting import until  # noqa: E402
from method_proxy import MethodProxy  # noqa: E402
from proxy import Proxy  # noqa: E402

PEERS = pathlib.Path(__file__).resolve().parent / "peers"
LINE = "x" * 64 + "\n"
HANDLER = ["--stay-open", "-j", "2", "--prefetch", "256", "--", sys.executable, "-Sc", """import sys
for line in sys.stdin:
    ticket, body = line.split(" ", 1)
    print(f"{body}task-done {ticket} 0", flush=True)
"""]
PAIRS = [("--wait", "producer and handlers"), ("--then", "handlers"), ("handlers, three queues", "handlers"),
         ("no command, three queues", "no command"), ("--batch 100 cat", "no command"),
         ("-j 8 /bin/true", "xargs -P2"), ("--wait", "Celery with rpc://")]


def time_until(condition):
    until(condition, "the tasks", lambda: time.sleep(0.01), measuring.DEADLINE_S)
    return time.monotonic()


class Paths:
    """Each measurement has new queues, and returns tasks per second."""
    numbers = itertools.count()

    def __init__(self, taskwire, url, scratch):
        self.taskwire, self.url, self.output = taskwire, url, scratch / "output"
        self.env = {**os.environ, "AMQP_URL": url + "/%2f", "PYTHONPATH": str(PEERS), "PYTHONDONTWRITEBYTECODE": "1",
                    "PYTHONUNBUFFERED": "1", "C_FORCE_ROOT": "1"}
        self.channel = pika.BlockingConnection(pika.URLParameters(url + "?heartbeat=0")).channel()

    def produce(self, queue, count, *options):
        return subprocess.run([self.taskwire, "producer", "-q", *options, queue], input=LINE * count, text=True,
                              env=self.env, stdout=subprocess.PIPE, check=True, timeout=measuring.DEADLINE_S).stdout

    def counts(self, queue):
        return self.channel.queue_declare(queue, passive=True).method

    @contextlib.contextmanager
    def queues(self, queue_count, task_count):
        names = [f"q{next(self.numbers)}" for _ in range(queue_count)]
        for each in names:
            self.produce(each, task_count // queue_count, "--create")
        yield names
        for each in names:
            self.channel.queue_delete(each)
            self.channel.queue_delete(each + ".failed")

    @contextlib.contextmanager
    def running(self, command, **streams):
        with self.output.open("wb") as out, \
                subprocess.Popen(command, env=self.env, stdout=out, start_new_session=True, **streams) as process:
            try:
                yield
            finally:
                os.killpg(process.pid, signal.SIGKILL)

    def worker(self, queues, *arguments):
        return self.running([self.taskwire, "worker", "-q", "--queue", ",".join(queues), *arguments])

    def printed(self):
        return self.output.stat().st_size // len(LINE)

    @staticmethod
    def rate(count, done):
        """Returns tasks per second, timed from the first finished task until `done()` reaches `count`."""
        start, first = time_until(done), done()
        return (count - first) / (time_until(lambda: done() >= count) - start)

    def backlog(self, count, queue_count, *arguments):
        with self.queues(queue_count, count) as names, self.worker(names, *arguments):
            return self.rate(count - count % queue_count, self.printed)

    def chain(self, count):
        with self.queues(1, count) as names, self.queues(1, 0) as (target,), \
                self.worker(names, "--then", target, *HANDLER):
            return self.rate(count, lambda: self.counts(target).message_count)

    def commands(self, count):
        with self.queues(1, count) as names, self.worker(names, "-j", "8", "--", "/bin/true"):
            return self.rate(count, lambda: count - self.counts(names[0]).message_count)

    def end_to_end(self, count, *options):
        with self.queues(1, 0) as names, self.worker(names, "--reply", *HANDLER):
            start = time_until(lambda: self.counts(names[0]).consumer_count)
            result_count = self.produce(names[0], count, *options).count(LINE)
            return count / (time_until(lambda: result_count + self.printed() >= count) - start)

    @staticmethod
    def xargs(count):
        start = time.monotonic()
        subprocess.run(["xargs", "-P2", "-n1", "/bin/true"], input=LINE * count, text=True, check=True)
        return count / (time.monotonic() - start)

    def celery(self, count):
        with self.running([sys.executable, "-m", "celery", "-A", "handler_celery_rpc", "worker", "-c", "2",
                           "--without-gossip", "--without-mingle", "--without-heartbeat"], stderr=subprocess.DEVNULL):
            return float(subprocess.check_output([sys.executable, PEERS / "handler_celery_rpc.py", str(count), LINE],
                                                 env=self.env))

    def runs(self, many):
        run = functools.partial
        return {"producer and handlers": run(self.end_to_end, many // 2),
                "--wait": run(self.end_to_end, many // 2, "--wait"),
                "handlers": run(self.backlog, many, 1, *HANDLER),
                "--then": run(self.chain, many // 2),
                "handlers, three queues": run(self.backlog, many, 3, *HANDLER),
                "no command": run(self.backlog, many, 1),
                "no command, three queues": run(self.backlog, many, 3),
                "--batch 100 cat": run(self.backlog, many, 1, "--batch", "100", "--", "cat"),
                "-j 8 /bin/true": run(self.commands, many // 20),
                "xargs -P2": run(self.xargs, many // 20),
                "Celery with rpc://": run(self.celery, many // 50)}

    def requests(self, window_s=30):
        """Yields a row for each load. An acknowledgement counts as a request."""
        proxy = MethodProxy(self.url)
        with self.queues(20, 0) as names, self.worker(names, "--url", proxy.url, "--", "/bin/true"):
            time.sleep(15)  # the worker's startup is not measured
            for rate in (0, 2):
                before = proxy.request_count
                for tick in range(2 * window_s):
                    if rate:
                        self.channel.basic_publish("", names[tick % len(names)], LINE)
                    time.sleep(0.5)
                yield [self.taskwire, str(rate), f"{(proxy.request_count - before) / window_s:.1f}",
                       str(len(proxy.channels)), str(len(proxy.connections))]
        proxy.stop()

    def trips(self):
        for queue_count, filled_count, slots in ((1, 1, 1), (3, 3, 1), (3, 1, 1), (1, 1, 4), (3, 3, 4), (3, 1, 4)):
            with self.queues(filled_count, 150 * slots) as filled, self.queues(queue_count - filled_count, 0) as empty:
                trips, channels = asyncio.run(asyncio.wait_for(self.count_trips(filled + empty, slots),
                                                               measuring.DEADLINE_S))
            yield [self.taskwire, f"{filled_count} of {queue_count}", str(slots), f"{trips:.2f}", str(channels)]

    async def count_trips(self, queues, slots, skipped=5, counted=80):
        port = urllib.parse.urlsplit(self.url).port
        proxy = Proxy(port, 0.04)
        url = self.url.replace(f":{port}", f":{await proxy.listen()}")
        worker = await asyncio.create_subprocess_exec(self.taskwire, "worker", "-q", "--url", url, "-j", str(slots),
                                                      "--queue", ",".join(queues), "--", "echo", stdout=subprocess.PIPE)
        try:
            samples = []
            for count in (skipped, counted):
                await worker.stdout.readexactly(count * slots)
                samples.append((proxy.round_trips, proxy.channels_opened))
        finally:
            worker.kill()
            await worker.wait()
            await proxy.close()
        return (samples[1][0] - samples[0][0]) / counted, samples[1][1] - samples[0][1]


def compare(programs, pairs, count, round_count):
    names = {name for pair in pairs for name in pair}
    rounds = interleave({(each, name): run for each in programs for name, run in each.runs(count).items()
                         if name in names}, round_count)
    for program in programs:
        rates = {name: [each[program, name] for each in rounds] for name in names}
        print(program.taskwire)
        print(measuring.markdown(["path", "tasks per second", "beside", "tasks per second", "ratio"], [
            [path, f"{statistics.median(rates[path]):,.0f}", plain, f"{statistics.median(rates[plain]):,.0f}",
             measuring.spread([rate / plain_rate for rate, plain_rate in zip(rates[path], rates[plain])])]
            for path, plain in pairs]), flush=True)


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("part", choices=["rates", "requests", "trips"])
    parser.add_argument("programs", nargs="+", metavar="taskwire", help="the program, and other builds to compare")
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--count", type=int, default=30_000, help="tasks in a run; slow paths get fewer")
    parser.add_argument("--only", default="", metavar="REGEX", help="the rows to measure")
    options = parser.parse_args()
    cores = ",".join(map(str, sorted(os.sched_getaffinity(0))))
    with tempfile.TemporaryDirectory() as scratch, rabbitmq.Broker(measuring.Bench(scratch, sink_core=cores)) as broker:
        programs = [Paths(each, broker.url, pathlib.Path(scratch)) for each in options.programs]
        if options.part == "rates":
            compare(programs, [each for each in PAIRS if re.search(options.only, " ".join(each))], options.count,
                    options.rounds)
        elif options.part == "trips":
            print(measuring.markdown(["program", "queues with tasks", "slots", "round trips", "channels opened"],
                                     [row for each in programs for row in each.trips()]))
        else:
            print(measuring.markdown(["program", "tasks per second", "requests per second", "channels", "connections"],
                                     [row for each in programs for row in each.requests()]))


if __name__ == "__main__":
    main()
