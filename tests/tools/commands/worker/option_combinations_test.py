#!/usr/bin/env python3
"""taskwire worker with every pair of its scheduling options, judged from a ledger that its commands
write: each task succeeds exactly once, none is redelivered, and no limit is exceeded."""
import collections
import itertools
import os
import subprocess
import time

import worker_support
from harness.paths import PRODUCER
from worker_support import WorkerCase

TASK_COUNT = 48
SHARED = {"jobs": 2, "rate": 40}
OPTIONS = {
    "queues": ("one", "weights", "strict"),
    "queue type": ("quorum", "classic", "single active"),
    "jobs": (1, 3),
    "rate": (None, 60),
    "batch": (None, 4, 20),
    "breaker": (None, 2),
    "failures": (False, True),
    "delays": (False, True),
    "end": ("--exit-when-empty", "--exit-when-idle", "--max-tasks"),
    "workers": (1, 2),
    "shared": (None, "jobs", "rate", "jobs and rate"),
}

# A body is "NUMBER", or "NUMBER bad" if its first attempt fails.
COMMAND = """all=$(cat); run="$PPID $TASK_SLOT $TASK_QUEUE ${TASK_BATCH_SIZE:-1} $TASK_ATTEMPT $TASK_REDELIVERED"
echo "begin $run $(date +%s.%N)" >>"$0"
case $TASK_ATTEMPT$all in 1*bad*) result=failed;; *) result=done;; esac
echo $result $run $(echo "$all" | cut -d' ' -f1) >>"$0"
[ $result = done ]"""
Line = collections.namedtuple("Line", "event worker slot queue size attempt redelivered rest")


def pairs_of(row):
    return set(itertools.combinations(sorted(row.items()), 2))


def shared_limits(row):
    return [each for each in SHARED if each in (row["shared"] or "")]


def covering_rows():
    """A few combinations in which each pair of values occurs, chosen greedily."""
    rows = [dict(zip(OPTIONS, values)) for values in itertools.product(*OPTIONS.values())]
    rows = [(row, pairs_of(row)) for row in rows if not (row["batch"] and "rate" in shared_limits(row))]
    missing = set().union(*(pairs for _, pairs in rows))
    while missing:
        row, pairs = max(rows, key=lambda each: len(each[1] & missing))
        missing -= pairs
        yield row


class Pairs(WorkerCase):
    def single_active_arguments(self, row):
        """A classic queue of RabbitMQ 3.10 crashes if a message arrives while a standby takes over."""
        may_crash = self.version < (3, 11) and row["workers"] > 1 and (row["delays"] or row["failures"])
        return {"x-single-active-consumer": True, **({"x-queue-type": "quorum"} if may_crash else {})}

    def prepare(self, row):
        """Creates and fills the queues; returns their names, and the numbers of the bad tasks."""
        queues = [f"{self.queue}-{each}" for each in ("a", "b")[:1 if row["queues"] == "one" else 2]]
        bad = set(range(5, TASK_COUNT, 12)) if row["failures"] else set()
        for name, suffix in itertools.product(shared_limits(row), ("", ".waiting")):
            self.addCleanup(self.channel.queue_delete, f"{queues[0]}.shared-{name}{suffix}")
        for index, queue in enumerate(queues):
            for suffix in ("", ".failed", ".retry.100", ".retry.1000"):
                self.addCleanup(self.channel.queue_delete, queue + suffix)
            if row["queue type"] == "single active" and index == 0:
                self.channel.queue_declare(queue, durable=True, arguments=self.single_active_arguments(row))
            numbers = range(TASK_COUNT)[index::len(queues)]
            for part, delay in ((numbers[3:], ()), (numbers[:3], ("--delay", "1500ms") * row["delays"])):
                subprocess.run([*PRODUCER, "-q", "--url", self.broker, "--create", "--queue-type",
                                "quorum" if row["queue type"] == "quorum" else "classic", *delay, queue],
                               input="".join(f"{each}{' bad' * (each in bad)}\n" for each in part), text=True,
                               check=True)
        return queues, bad

    @staticmethod
    def arguments_of(row, queues, attempt_count):
        result = ["-j", str(row["jobs"]), "--retry", "100ms"]
        for queue, weight in zip(queues, (":2", ":1") if row["queues"] == "weights" else ("", "")):
            result += ["--queue", queue + weight]
        result += ["--strict"] * (row["queues"] == "strict")
        for name in ("rate", "batch", "breaker"):
            result += [f"--{name}", str(row[name])] * bool(row[name])
        for name in shared_limits(row):
            result += [f"--shared-{name}", str(SHARED[name])]
        result += ["--shared-limit", queues[0]] * bool(row["shared"])
        value = {"--exit-when-idle": ["3s"], "--max-tasks": [str(attempt_count // row["workers"])]}
        return [*result, row["end"], *value.get(row["end"], [])]

    def check(self, row):
        queues, bad = self.prepare(row)
        ledger = os.path.join(self.folder.name, "ledger")
        command = ["--", "sh", "-c", COMMAND, ledger]
        arguments = ["-I", "", *self.arguments_of(row, queues, TASK_COUNT + len(bad)), *command]
        begin = time.time()
        for worker in [self.start(*arguments) for _ in range(row["workers"])]:
            _, err = worker.communicate(timeout=worker_support.PATIENCE_S)
            self.assertIn(worker.returncode, (0, 1) if row["breaker"] and bad else (0,), err)
        if row["end"] == "--exit-when-idle":  # the worker may exit while its circuit breaker is open
            self.work("-I", "", *self.arguments_of({**row, "end": "--exit-when-empty"}, queues, 0), *command)
        with open(ledger, encoding="ascii") as file:
            lines = [Line(*each.split()[:7], each.split()[7:]) for each in file]
        self.check_outcomes(lines, bad)
        self.check_limits(row, lines)
        if "rate" in shared_limits(row):
            starts = sorted(float(each.rest[0]) for each in lines if each.event == "begin")
            self.assertGreater(starts[SHARED["rate"]] - begin, 1)
        self.assertEqual([self.count(each) for each in queues], [0] * len(queues))

    def check_outcomes(self, lines, bad):
        done = sorted((int(body), int(each.attempt)) for each in lines if each.event == "done" for body in each.rest)
        self.assertEqual(done, [(each, 1 + (each in bad)) for each in range(TASK_COUNT)])
        failed = [each for each in lines if each.event == "failed"]
        self.assertEqual(sorted(int(each.rest[0]) for each in failed if each.size == "1"), sorted(bad))
        failed_batch_bodies = {body for each in failed if each.size != "1" for body in each.rest}
        redelivered = {body for each in lines if each.event != "begin" and each.redelivered == "1"
                       for body in each.rest}
        self.assertEqual(redelivered, failed_batch_bodies)

    def check_limits(self, row, lines):
        busy, starts = set(), collections.defaultdict(list)
        for each in lines:
            self.assertLessEqual(int(each.size), row["batch"] or 1)
            self.assertLessEqual(int(each.slot), row["jobs"])
            self.assertEqual((each.worker, each.slot) in busy, each.event != "begin")
            busy ^= {(each.worker, each.slot)}
            if "jobs" in shared_limits(row):
                self.assertLessEqual(len(busy), SHARED["jobs"])
            if each.event == "begin":
                starts[each.worker].append((float(each.rest[0]), int(each.size)))
        for runs in starts.values() if row["rate"] else ():
            # The burst is a tenth of the rate, and the first command may have been slow to start.
            count = sum(size for _, size in runs) - max(size for _, size in runs) - row["rate"] / 10
            self.assertGreater(max(runs)[0] - min(runs)[0] + 0.3, count / row["rate"])


for number, combination in enumerate(covering_rows()):
    def test(self, row=combination):
        self.check(row)
    test.__doc__ = ", ".join(f"{name}: {value}" for name, value in combination.items())
    setattr(Pairs, f"test_{number:02}", test)


if __name__ == "__main__":
    worker_support.main()
