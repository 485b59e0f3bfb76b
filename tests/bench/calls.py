#!/usr/bin/env python3
"""The median time of an rpc_client's call, beside the floor's, on a private RabbitMQ.

    calls.py FOLDER [CLIENT_CORE BROKER_CORE]

FOLDER holds the built programs.
"""

import statistics
import sys

import measuring
import rabbitmq

ROUNDS = 15
MESSAGES = 1_000
RUNS = ("floor:roundtrip", "floor:call-bare", "client:call-bare", "floor:call", "client:call")


def p50_us(bench, broker, program, mode):
    task = measuring.Task(mode, MESSAGES)
    command = [f"{bench.folder}/taskwire-bench-{program}"]
    return measuring.measure(bench, command, task, broker.end_of(task))["p50_us"]


def main():
    bench = measuring.Bench(*sys.argv[1:])
    with rabbitmq.Broker(bench) as broker:
        rounds = [{run: p50_us(bench, broker, *run.split(":")) for run in RUNS}
                  for _ in range(ROUNDS)]
    print(f"{'':18}{'p50, µs':>9}{'× the same frames':>20}{'× two messages':>17}")
    for run in RUNS:
        time = statistics.median(each[run] for each in rounds)
        same = statistics.median(each[run] / each[run.replace("client", "floor")] for each in rounds)
        two = statistics.median(each[run] / (2 * each["floor:roundtrip"]) for each in rounds)
        print(f"{run:18}{time:9.0f}{same:20.2f}{two:17.2f}")


if __name__ == "__main__":
    main()
