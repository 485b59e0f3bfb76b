#!/usr/bin/python3
"""The default options beside ack_delay = 0 ms, over handler times, round trips and prefetches, on a private RabbitMQ.

A cell has the median of the rounds' ratios of the rates, and their quartiles. No cell should be below 1.
TASKWIRE_BROKER_ROOT selects the RabbitMQ, as for tests/support/broker.sh.
"""

import argparse
import contextlib
import dataclasses
import itertools
import random

import distance
import figures
import measuring
import rabbitmq

RUN_TIME_S = 0.15
# Only to estimate how many messages fill that time.
BROKER_RATE, BROKER_LATENCY_S = 40_000, 0.0005


def task_for(client: str, handler_ms: float, round_trip_ms: float, prefetch: int) -> measuring.Task:
    message_time_s = max(1 / BROKER_RATE, handler_ms / 1000, (BROKER_LATENCY_S + round_trip_ms / 1000) / prefetch)
    return measuring.Task(figures.MODES.get((client, "consume"), "consume"), max(int(RUN_TIME_S / message_time_s), 8),
                          window=prefetch, handler_us=int(handler_ms * 1000))


def measure_cell(target: figures.QueueTarget, task: measuring.Task, round_trip_ms: float,
                 options: argparse.Namespace) -> str:
    runs = {"default": (options.build, task),
            "0 ms": (options.baseline or options.build, dataclasses.replace(task, ack_delay_ms=0))}
    with distance.distant_port(int(target.broker.port), round_trip_ms) as port:
        def run(build: str, variant: measuring.Task) -> figures.Result:
            target.prepare_queue(variant)
            return dict(measuring.measure(target.broker.bench, figures.program(build, figures.PROGRAMS[options.client]),
                                          variant, contextlib.nullcontext(rabbitmq.End(port))))

        order = random.Random(1)
        rounds = [{name: run(*runs[name]) for name in order.sample(list(runs), len(runs))}
                  for _ in range(options.rounds)]
    return figures.ratio_cell(rounds, "messages_per_s", "default", "0 ms")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("build", help="an optimised build folder, such as build/tests-optimised")
    parser.add_argument("--baseline", metavar="BUILD", help="take the programs of this build for ack_delay = 0 ms")
    parser.add_argument("--client", choices=[*figures.APIS, figures.POOL], default="Asio")
    parser.add_argument("--queues", nargs="+", choices=["quorum", "classic"], default=["quorum", "classic"])
    parser.add_argument("--handlers", nargs="+", type=float, default=[0, 0.1, 1, 20], metavar="MS")
    parser.add_argument("--round-trips", nargs="+", type=float, default=[0, 2, 20], metavar="MS")
    parser.add_argument("--prefetches", nargs="+", type=int, default=[4, 16, 256], metavar="COUNT")
    parser.add_argument("--rounds", type=int, default=7, help="at least 2")
    options = parser.parse_args()
    rows = []
    for queue_type in options.queues:
        with figures.open_queue_target(options.build, queue_type) as target:
            for handler_ms, round_trip_ms in itertools.product(options.handlers, options.round_trips):
                tasks = [task_for(options.client, handler_ms, round_trip_ms, each) for each in options.prefetches]
                rows.append([queue_type, f"{handler_ms:g} ms", f"{round_trip_ms:g} ms",
                             *(measure_cell(target, task, round_trip_ms, options) for task in tasks)])
    print(measuring.markdown(["queue", "handler", "round trip", *(f"prefetch {each}" for each in options.prefetches)],
                             rows))


if __name__ == "__main__":
    main()
