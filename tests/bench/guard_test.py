#!/usr/bin/env python3
"""Checks the cost of a message against bounds.json: counts, never times.

    guard_test.py FOLDER

FOLDER holds the built programs. The bounds are by PROGRAM:WORKLOAD, or PROGRAM:WORKLOAD:N with so
many messages in flight; what has no bound is not counted. The bounds whose names start with
"observer_" are for what an empty observer adds: percent of instructions, and allocations.
Page faults are the most at any of LARGE_BODIES. Instructions and system calls need valgrind and strace, and a
kernel that lets them trace; without them the test skips those counts and says so.
"""

import dataclasses
import json
import pathlib
import sys

import measuring

SKIPPED = 77
# Messages by size. A run may need a few more blocks than another, which must not reach the bound.
LARGE_BODIES = {100_000: 2_000, 200_000: 2_000, 1_000_000: 4_000}


def counts(bench, mode, limits, tools):
    def new_end(task):
        return measuring.Sink(bench, task)

    name, workload, *in_flight = mode.split(":")
    program = [f"{bench.folder}/taskwire-bench-{name}"]
    result = {}
    if "allocations" in limits:
        task = measuring.Task(workload, 20_000)
        result["allocations"] = measuring.measure(bench, program, task, new_end(task)) \
            ["allocations_per_message"]
    if "system_calls" in limits and "system_calls" in tools:
        task = measuring.Task(workload, 8_000, window=int(*in_flight))
        result["system_calls"] = measuring.system_calls(bench, program, task, new_end)
    if "instructions" in limits and "instructions" in tools:
        frozen = dataclasses.replace(bench, preload=f"{bench.folder}/libfrozen_clock.so")
        task = measuring.Task(workload, 24_000, window=int(*in_flight))
        result["instructions"] = measuring.instructions(frozen, program, task, new_end)
    if "page_faults" in limits:
        tasks = [measuring.Task(workload, count, size, int(*in_flight)) for size, count in LARGE_BODIES.items()]
        result["page_faults"] = max(measuring.page_faults(bench, program, task, new_end) for task in tasks)
    return result


def observer_costs(bench, mode, limits, tools):
    """Compares a workload with and without an empty observer."""
    names = [name.removeprefix("observer_") for name in limits if name.startswith("observer_")]
    plain, observed = (counts(bench, each, names, tools) for each in (mode, f"{mode}+observer"))
    result = {}
    if "instructions" in plain:
        print(f"{'':8} {mode}: {plain['instructions']:.0f} instructions, {observed['instructions']:.0f} observed")
        result["observer_instructions"] = 100 * (observed["instructions"] / plain["instructions"] - 1)
    if "allocations" in plain:
        result["observer_allocations"] = observed["allocations"] - plain["allocations"]
    return result


def main():
    bench = measuring.Bench(pathlib.Path(sys.argv[1]).resolve())
    bounds = json.loads((pathlib.Path(__file__).parent / "bounds.json").read_text())
    tools = measuring.counters()
    failed = False
    for mode, limits in bounds.items():
        values = counts(bench, mode, limits, tools) | observer_costs(bench, mode, limits, tools)
        for name, value in values.items():
            over = value > limits[name]
            failed = failed or over
            print(f"{'TOO MANY' if over else 'ok':8} {mode:32} {name:21} "
                  f"{value:10.3f} of {limits[name]} a message")
    if failed:
        return 1
    return 0 if len(tools) == 2 else SKIPPED


if __name__ == "__main__":
    sys.exit(main())
