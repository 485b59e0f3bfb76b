#!/usr/bin/env python3
"""Compares `taskwire schedule --next` with croniter on seeded expressions.

Usage: croniter_test.py [COUNT]
"""
import collections
import datetime
import os
import random
import subprocess
import sys

from croniter import CroniterBadDateError, croniter

from harness.paths import TASKWIRE

RUN_COUNT = 5
FIELDS = [(0, 59, ""), (0, 23, ""), (1, 31, ""), (1, 12, "jan feb mar apr may jun jul aug sep oct nov dec"),
          (0, 7, "sun mon tue wed thu fri sat")]


def random_field(rng, low, high, names):
    def spell(value):
        return rng.choice([str(value), *names.split()[value - low:][:1]])

    def item():
        first, last = map(spell, sorted(rng.sample(range(low, high + 1), 2)))
        return rng.choice([first, last, f"{first}-{last}", f"{first}-{last}/{rng.randint(1, high // 2)}"])

    return rng.choice(["*", "*", f"*/{rng.randint(1, high)}", item(), item(), f"{item()},{item()}"])


def with_relative_day(rng, fields):
    """croniter cannot combine these with the other day field, or with a plain day of the week."""
    def weekday():
        number = rng.randrange(7)
        return rng.choice([f"L{number}", f"{rng.choice([number, FIELDS[4][2].split()[number]])}#{rng.randint(1, 5)}"])

    day, weekdays = rng.choice([("L", "*"), (f"{rng.randint(1, 28)},L", "*"), ("*", weekday()),
                                ("*", f"{weekday()},{weekday()}")])
    return [*fields[:2], day, fields[3], weekdays]


def our_runs(fields, start):
    done = subprocess.run([TASKWIRE, "schedule", "--next", str(RUN_COUNT), "--from", f"{start.isoformat()}Z",
                           " ".join(fields)], capture_output=True, text=True, timeout=60)
    assert done.returncode == 0 or "would never run" in done.stderr, done.stderr
    return [datetime.datetime.fromisoformat(line.split("Z")[0]) for line in done.stdout.splitlines()]


def their_runs(fields, start, **options):
    runs = croniter(" ".join(fields), start, **options)
    try:
        return [runs.get_next(datetime.datetime) for _ in range(RUN_COUNT)]
    except CroniterBadDateError:
        return []


def compare(ours, fields, start):
    """Names the kind of difference. Each kind must vanish when croniter is asked in another way."""
    if ours == their_runs(fields, start):
        return "equal"
    minute, hour, day, month, weekday = fields

    def merged(days_and_weekdays):
        runs = {run for each_day, each_weekday in days_and_weekdays
                for run in their_runs([minute, hour, str(each_day), month, each_weekday], start, day_or=False)}
        return sorted(runs)[:RUN_COUNT]

    single_days = croniter.expand(f"* * {day} * *")[0][2]
    if day.startswith("*") or weekday.startswith("*"):
        if ours == merged([(day, weekday)]):
            return "a day field like */2 is a wildcard to Vixie cron, so both day fields must match"
        day_by_day = [(each, weekday) for each in single_days]
    else:
        if ours == merged([(day, "*"), ("*", weekday)]):
            return "croniter drops the either-day rule if a day field has all values, or no possible one"
        day_by_day = [("*", weekday), *((each, "*") for each in single_days)]
    assert ours == merged(day_by_day), (fields, start, ours, their_runs(fields, start))
    return "croniter skips the first days of a month when the one before lacks a listed day"


def main(count=10_000 if os.environ.get("TASKWIRE_TEST_LONG") == "1" else 300):
    rng = random.Random(int(os.environ.get("TASKWIRE_TEST_SEED", 1)))
    kinds = collections.Counter()
    for number in range(int(count)):
        fields = [random_field(rng, *each) for each in FIELDS]
        start = datetime.datetime(2024, 1, 1) + datetime.timedelta(seconds=rng.randrange(10 * 365 * 86400))
        kinds[compare(our_runs(fields, start), fields, start)] += 1
        if number % 3 == 0:
            fields = with_relative_day(rng, fields)
            kinds["with L or #: " + compare(our_runs(fields, start), fields, start)] += 1
    for kind, number in kinds.most_common():
        print(f"{number:6} {kind}")


if __name__ == "__main__":
    main(*sys.argv[1:])
