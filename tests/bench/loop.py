#!/usr/bin/env python3
"""A loop_client in a poll loop, beside rabbitmq-c and the Asio client, in interleaved runs."""

import argparse
import os
import statistics

import measuring

PROGRAMS = {"rabbitmq-c": "rabbitmqc", "Asio": "client", "loop_client": "loop"}


def compare(bench: measuring.Bench, task: measuring.Task, rounds: int) -> list[str]:
    """Each client's median time per message, and the median ratio of our rate to rabbitmq-c's."""
    times: dict[str, list[float]] = {name: [] for name in PROGRAMS}
    for turn in range(rounds):
        for name in list(PROGRAMS)[::-1 if turn % 2 else 1]:
            result = measuring.measure(bench, [f"{bench.folder}/taskwire-bench-{PROGRAMS[name]}"],
                                       task, measuring.Sink(bench, task))
            times[name].append(1e6 / result["messages_per_s"])
    ratios = [peer / ours for peer, ours in zip(times["rabbitmq-c"], times["loop_client"])]
    return [f"{statistics.median(values):.2f}" for values in (*times.values(), ratios)]


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("folder", help="of the benchmark's programs")
    parser.add_argument("--rounds", type=int, default=7)
    parser.add_argument("--count", type=int, default=100_000, help="messages, with 64 in flight")
    options = parser.parse_args()
    cores = [str(core) for core in sorted(os.sched_getaffinity(0))]
    tasks = [measuring.Task("publish", options.count, window=64),
             measuring.Task("consume", options.count, window=64),
             measuring.Task("publish", options.count // 20, window=1)]
    rows = []
    for placement, client_cores in (("one", cores[0]), ("any", ",".join(cores))):
        bench = measuring.Bench(options.folder, client_cores, cores[-1])
        rows += [[task.mode, str(task.window), placement, *compare(bench, task, options.rounds)]
                 for task in tasks]
    print(measuring.markdown(["workload", "in flight", "core", *PROGRAMS, "rate ÷ rabbitmq-c's"], rows))


if __name__ == "__main__":
    main()
