#!/usr/bin/env python3
"""The blocking calls beside rabbitmq-c, by threads and messages in flight, in interleaved runs."""

import argparse
import itertools
import os
import statistics

import measuring

# The program of each client, and whether each thread has a connection of its own.
PEER = "rabbitmq-c"
CLIENTS = {PEER: ("rabbitmqc", True), "a client each": ("blocking", True),
           "one client": ("blocking", False)}


class Sink(measuring.Sink):
    """A sink that must have seen an equal share of the messages on each connection."""

    def finish(self, task):
        connections = task.channels if task.mode.endswith("-threads") else 1
        for _ in range(connections):
            super().finish(measuring.Task(task.mode, task.count // connections))
        return {}


def compare(bench, options, mode, threads, in_flight):
    """A cell for each of our clients: medians of the rounds' ratios, above 1 where we are better."""
    count = max(options.count * min(in_flight, 4) // threads, 8 * in_flight) * threads
    runs = {name: [] for name, (_, apart) in CLIENTS.items() if apart or threads > 1}
    for turn in range(options.rounds):
        for name in list(runs)[::-1 if turn % 2 else 1]:
            program, apart = CLIENTS[name]
            task = measuring.Task(mode + "-threads" * apart, count, window=in_flight * threads,
                                  channels=threads)
            runs[name].append(measuring.measure(
                bench, [f"{bench.folder}/taskwire-bench-{program}"], task, Sink(bench, task)))
    peer = runs.pop(PEER)

    def ratio(above, below, key):
        return statistics.median(a[key] / b[key] for a, b in zip(above, below))
    return {name: f"{ratio(ours, peer, 'messages_per_s'):.2f} · "
                  f"{ratio(peer, ours, 'cpu_us_per_message'):.2f}" for name, ours in runs.items()}


def numbers(text):
    return [int(each) for each in text.split(",")]


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("folder", help="of the benchmark's programs")
    parser.add_argument("--threads", type=numbers, default=[1, 2, 4, 16])
    parser.add_argument("--in-flight", type=numbers, default=[1, 2, 4, 16, 256], help="per thread")
    parser.add_argument("--rounds", type=int, default=7)
    parser.add_argument("--count", type=int, default=3000, help="messages, with one in flight")
    options = parser.parse_args()
    cores = sorted(os.sched_getaffinity(0))
    bench = measuring.Bench(options.folder, str(cores[0]), str(cores[-1]))
    rows = []
    for mode, threads in itertools.product(("publish", "consume"), options.threads):
        cells = [compare(bench, options, mode, threads, each) for each in options.in_flight]
        rows += [[mode, str(threads), name, *(each[name] for each in cells)] for name in cells[0]]
    print(measuring.markdown(["workload", "threads", "taskwire", *map(str, options.in_flight)], rows))


if __name__ == "__main__":
    main()
