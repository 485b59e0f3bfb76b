#!/usr/bin/env python3
"""No task is lost while taskwire move, the source broker and the target broker are killed at random.

Usage: moves.py [TASKS]
"""
import contextlib
import json
import os
import signal
import subprocess
import sys

from chaos_support import ALL_S, count_of, seeded, until
from harness.broker import own_broker
from harness.paths import TASKWIRE
from harness.process import figures, is_running

MOVER_KILL_COUNT = 6
GROWTH_MAX_KB = 4096


def run(broker, subcommand, *arguments, **options):
    return subprocess.run([TASKWIRE, subcommand, "--url", broker.url, *arguments], check=True, text=True,
                          stdout=subprocess.PIPE, timeout=ALL_S, **options).stdout


def ready_count(broker):
    return json.loads(run(broker, "status", "--json", "tasks"))["ready"]


def move(source, target, goal, victim):
    """Kills the victim once the target has `goal` tasks. Returns the samples of the mover's memory."""
    mover = subprocess.Popen([TASKWIRE, "move", "--url", source.url, "--to-url", target.url, "tasks", "tasks"])
    sizes_kb = []

    def is_due():
        with contextlib.suppress(KeyError):  # it has exited
            sizes_kb.append(figures(mover.pid)["peak_kb"])
        return mover.poll() is not None or (goal is not None and ready_count(target) >= goal)

    try:
        until(is_due, "the move", patience_s=ALL_S)
        if goal is None:
            assert mover.returncode == 0, f"the last move exited with status {mover.returncode}"
        elif victim is not None:
            pid = victim.pid()
            os.kill(pid, signal.SIGKILL)
            until(lambda: not is_running(pid), "the broker's death")
            victim.resume_after_kill()
    finally:
        mover.kill()
        mover.wait()
    return sizes_kb


def main(source, target, count):
    _, chance = seeded()
    run(source, "producer", "--create", "tasks", input="".join(f"{each}\n" for each in range(count)))
    run(target, "producer", "--create", "tasks", input="")
    for each in (source, target):
        each.do("sync")
    victims = [source, target] + [None] * MOVER_KILL_COUNT
    chance.shuffle(victims)
    goals = sorted(chance.sample(range(count // 2), len(victims)))
    for goal, victim in zip(goals, victims):
        move(source, target, goal, victim)
    sizes_kb = move(source, target, None, None)
    assert ready_count(source) == 0
    moved = run(target, "worker", "--exit-when-empty", "--prefetch", "256", "tasks").split()
    lost = set(range(count)) - set(map(int, moved))
    growth_kb = sizes_kb[-1] - sizes_kb[len(sizes_kb) // 3]
    print(f"{count} tasks, {len(lost)} lost, {len(moved) - count} duplicates; "
          f"the last move peaked at {sizes_kb[-1]} KiB, {growth_kb} more than after a third")
    assert not lost, f"lost: {sorted(lost)[:20]}"
    assert os.environ.get("TASKWIRE_SANITIZE") or growth_kb <= GROWTH_MAX_KB


if __name__ == "__main__":
    with own_broker() as source, own_broker() as target:
        main(source, target, count_of(sys.argv[1:], 20_000, 100_000))
