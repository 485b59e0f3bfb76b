#!/usr/bin/python3
"""The three APIs and the worker beside rabbitmq-c, on a private RabbitMQ and on the sink.

Every round runs each client once, in a shuffled order. A cell has the median of the rounds' ratios, and
their quartiles. TASKWIRE_BROKER_ROOT selects the RabbitMQ, as for tests/support/broker.sh.
"""

import argparse
import contextlib
import dataclasses
import os
import pathlib
import random
import re
import statistics
import sys
import tempfile
import urllib.parse
from collections.abc import Iterator

import pika

import handlers
import measuring
import rabbitmq

Result = dict[str, float]
Rounds = list[dict[str, Result]]  # the results of each round, by client

PEER, HALVES_PEER, WHOLE_PEER, WORKER = "rabbitmq-c", "rabbitmq-c, halves", "rabbitmq-c, whole", "worker"
POOL, BATCHES, NO_ACK = "thread pool", "run_batches", "no_ack"
APIS = {"Asio": "client", "blocking": "blocking", "loop_client": "loop"}
PEERS = [PEER, HALVES_PEER, WHOLE_PEER]
PROGRAMS = {**dict.fromkeys(PEERS, "rabbitmqc"), POOL: "client", BATCHES: "client", NO_ACK: "client", **APIS}
MODES = {(HALVES_PEER, "consume"): "consume-halves", (WHOLE_PEER, "consume"): "consume-whole",
         (POOL, "consume"): "consume-pool", (BATCHES, "consume"): "consume-client-batches",
         (NO_ACK, "consume"): "consume-no-ack", ("Asio", "publish"): "publish-client"}
OWN_CLIENTS = [*APIS, BATCHES, POOL, WORKER, NO_ACK]
POOL_THREADS = 4
METRICS = {"messages_per_s": "Messages per second",
           "broker_cpu_us_per_message": "The broker's CPU time per message, in µs",
           "cpu_us_per_message": "The client's CPU time per message, in µs"}
# The messages of a run, by target and messages in flight. On a queue they fill whole batches.
COUNTS = {"quorum": {1: 400, 16: 4_096, 64: 10_240, 256: 15_360},
          "classic": {1: 1_500, 16: 6_144, 256: 12_288},
          "sink": {1: 4_000, 4: 12_000, 256: 60_000}}
COUNT_MIN = 8 * handlers.STEP
# The size and the messages of a run with large bodies.
LARGE_BODIES = {"100 kB": (100_000, 8_000), "200 kB": (200_000, 4_000), "1 MB": (1_000_000, 1_000),
                "16 MB": (16_000_000, 160)}
LARGE_IN_FLIGHT = 8
CORES = [str(core) for core in sorted(os.sched_getaffinity(0))]


def program(build: str, name: str) -> list[str]:
    return [f"{build}/tests/bench/taskwire-bench-{name}"]


def small_task(target: str, mode: str, in_flight: int, scale: float) -> measuring.Task:
    return measuring.Task(mode, max(int(COUNTS[target][in_flight] * scale), COUNT_MIN), window=in_flight)


class SinkTarget:
    """The sink and the client have one core each."""

    def __init__(self, build: str) -> None:
        self.bench = measuring.Bench(f"{build}/tests/bench", CORES[0], CORES[-1])

    def extra_tasks(self, mode: str, scale: float) -> Iterator[tuple[str, measuring.Task]]:
        for label, (size, count) in LARGE_BODIES.items():
            yield label, measuring.Task(mode, max(int(count * scale), LARGE_IN_FLIGHT), size, LARGE_IN_FLIGHT)

    def measure(self, build: str, client: str, task: measuring.Task) -> Result:
        sink = measuring.Sink(self.bench, task)
        return dict(measuring.measure(self.bench, program(build, PROGRAMS[client]), task, sink))


class QueueTarget:
    """A new queue for each run. RabbitMQ and the client share all cores."""

    def __init__(self, build: str, broker: rabbitmq.Broker, queue_type: str) -> None:
        self.build, self.broker, self.queue_type = build, broker, queue_type
        url = urllib.parse.urlsplit(measuring.run([str(rabbitmq.BROKER_SH), "tls-url", broker.folder]).stdout.strip())
        self.tls_port, self.ca_file = url.port, dict(urllib.parse.parse_qsl(url.query))["cacertfile"]

    def extra_tasks(self, mode: str, scale: float) -> Iterator[tuple[str, measuring.Task]]:
        if self.queue_type != "quorum":
            return
        yield "TLS", dataclasses.replace(small_task("quorum", mode, 256, scale), ca_file=self.ca_file)

    def measure(self, build: str, client: str, task: measuring.Task) -> Result:
        self.prepare_queue(task)
        cpu_before_us = self.broker_cpu_us()
        if client == WORKER:
            result = self.run_worker(build, task)
        else:
            port = self.tls_port if task.ca_file else self.broker.port
            result = measuring.measure(self.broker.bench, program(build, PROGRAMS[client]), task,
                                       contextlib.nullcontext(rabbitmq.End(port)))
        return {**result, "broker_cpu_us_per_message": (self.broker_cpu_us() - cpu_before_us) / task.count}

    def prepare_queue(self, task: measuring.Task) -> None:
        with pika.BlockingConnection(pika.URLParameters(self.broker.url)) as connection:
            channel = connection.channel()
            channel.queue_delete(measuring.QUEUE)
            channel.queue_declare(measuring.QUEUE, durable=True, arguments={"x-queue-type": self.queue_type})
        if task.consumes:
            backlog = measuring.Task("publish", task.count, task.body)
            measuring.run(program(self.build, "client") + backlog.words(self.broker.port))

    def run_worker(self, build: str, task: measuring.Task) -> Result:
        taskwire = f"{build}/tools/taskwire"
        contest = handlers.Contest(taskwire, self.broker, pathlib.Path(self.broker.bench.folder), self.queue_type)
        command = [taskwire, "worker", "-q", "--stay-open", "--prefetch", str(task.window), measuring.QUEUE,
                   sys.executable, handlers.PEERS / "handler.py"]
        rate, cpu_s = contest.race(task.count, [command], handler_count=1)
        return {"messages_per_s": rate, "cpu_us_per_message": cpu_s * 1e6}

    def broker_cpu_us(self) -> float:
        pid = pathlib.Path(self.broker.folder, "node.pid").read_text().strip()
        return float(sum(handlers.cpu_s_of(thread) for thread in os.listdir(f"/proc/{pid}/task"))) * 1e6


@contextlib.contextmanager
def open_queue_target(build: str, queue_type: str) -> Iterator[QueueTarget]:
    cores = ",".join(CORES)
    with tempfile.TemporaryDirectory() as scratch:
        certificates = os.environ["TASKWIRE_BROKER_TLS"] = f"{scratch}/certificates"
        measuring.run([str(rabbitmq.BROKER_SH.with_name("certificates.sh")), certificates])
        with rabbitmq.Broker(measuring.Bench(scratch, cores, cores)) as broker:
            yield QueueTarget(build, broker, queue_type)


def open_target(build: str, name: str) -> contextlib.AbstractContextManager[SinkTarget | QueueTarget]:
    return contextlib.nullcontext(SinkTarget(build)) if name == "sink" else open_queue_target(build, name)


def baseline_of(client: str) -> str:
    return f"{client} of the baseline"


def takes_part(client: str, target: SinkTarget | QueueTarget, task: measuring.Task) -> bool:
    consumes_queue = task.consumes and isinstance(target, QueueTarget)
    is_plain_queue = consumes_queue and not task.ca_file
    has_batches = task.consumes and task.window > 1 and task.body == measuring.Task.body
    return bool({HALVES_PEER: has_batches,
                 WHOLE_PEER: has_batches,
                 BATCHES: has_batches and consumes_queue,
                 POOL: consumes_queue and task.window >= POOL_THREADS,
                 WORKER: is_plain_queue,
                 NO_ACK: is_plain_queue and task.window == max(COUNTS["quorum"])}.get(client, True))


def run_rounds(target: SinkTarget | QueueTarget, task: measuring.Task, options: argparse.Namespace) -> Rounds:
    tasks = {client: dataclasses.replace(task, mode=MODES.get((client, task.mode), task.mode))
             for client in (*PEERS, *options.clients) if takes_part(client, target, task)}
    runs = {client: (options.build, client, tasks[client]) for client in tasks}
    if options.baseline:
        runs |= {baseline_of(client): (options.baseline, client, tasks[client])
                 for client in tasks if client in OWN_CLIENTS}
    target.measure(*runs[PEER])  # warms the broker up
    order = random.Random(1)
    return [{name: target.measure(*runs[name]) for name in order.sample(list(runs), len(runs))}
            for _ in range(options.rounds)]


def ratio_cell(rounds: Rounds, metric: str, client: str, reference: str) -> str:
    if client not in rounds[0]:
        return ""
    low, median, high = statistics.quantiles([each[client][metric] / each[reference][metric] for each in rounds])
    return f"{'equal' if low <= 1 <= high else f'{median:.2f}'} ({low:.2f}–{high:.2f})"


def print_tables(results: dict[str, Rounds], options: argparse.Namespace) -> None:
    clients = [HALVES_PEER, WHOLE_PEER, *options.clients]
    for metric, title in METRICS.items():
        rows = [[workload, f"{statistics.median(each[PEER][metric] for each in rounds):,.0f}",
                 *(ratio_cell(rounds, metric, client, PEER) for client in clients)]
                for workload, rounds in results.items() if metric in rounds[0][PEER]]
        print(f"{title}:\n\n{measuring.markdown(['workload', PEER, *clients], rows)}\n")
    rows = [[workload, *(ratio_cell(rounds, metric, BATCHES, HALVES_PEER) for metric in METRICS)]
            for workload, rounds in results.items() if BATCHES in rounds[0]]
    if rows:
        print(f"{BATCHES} as ratios to {HALVES_PEER}:\n\n"
              f"{measuring.markdown(['workload', *METRICS.values()], rows)}\n")
    if options.baseline:
        rows = [[workload, *(ratio_cell(rounds, "messages_per_s", client, baseline_of(client))
                             for client in options.clients)] for workload, rounds in results.items()]
        print(f"Rates as ratios to the baseline:\n\n{measuring.markdown(['workload', *options.clients], rows)}\n")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("build", help="an optimised build folder, such as build/tests-optimised")
    parser.add_argument("--baseline", metavar="BUILD", help="also compare with the programs of this build")
    parser.add_argument("--targets", nargs="+", choices=COUNTS, default=list(COUNTS))
    parser.add_argument("--modes", nargs="+", choices=["consume", "publish"], default=["consume", "publish"])
    parser.add_argument("--clients", nargs="+", choices=OWN_CLIENTS, default=OWN_CLIENTS)
    parser.add_argument("--only", metavar="REGEX", default="", help="only the workloads whose name matches")
    parser.add_argument("--rounds", type=int, default=7, help="at least 2")
    parser.add_argument("--scale", type=float, default=1, help="a factor for the messages of a run")
    options = parser.parse_args()
    results: dict[str, Rounds] = {}
    for name in options.targets:
        with open_target(options.build, name) as target:
            for mode in options.modes:
                tasks = [("", small_task(name, mode, in_flight, options.scale)) for in_flight in COUNTS[name]]
                for label, task in [*tasks, *target.extra_tasks(mode, options.scale)]:
                    workload = ", ".join(filter(None, [name, f"{mode} {task.window}", label]))
                    if re.search(options.only, workload):
                        results[workload] = run_rounds(target, task, options)
    print_tables(results, options)


if __name__ == "__main__":
    main()
