#!/usr/bin/env python3
"""The operating commands beside live workers, in seeded runs.

The tasks record their attempts in a ledger file, and the tests check that file.

$TASKWIRE_TEST_SEED is the first seed, and $TASKWIRE_TEST_RUNS the number of seeds. Each run has its
own queues, so several of these programs can share a broker.
"""
import collections
import fcntl
import json
import os
import pathlib
import random
import re
import subprocess
import time
import unittest

import worker_support
from admin_support import WITHIN, AdminCase
from harness.process import spawn

IS_LONG = os.environ.get("TASKWIRE_TEST_LONG") == "1"
FIRST_SEED = int(os.environ.get("TASKWIRE_TEST_SEED") or (time.time() if IS_LONG else 1))
RUN_COUNT = int(os.environ.get("TASKWIRE_TEST_RUNS") or (20 if IS_LONG else 2))
RETRY = ("--retry", "100ms")

# A task's name says how it ends. A batch that would fail does nothing, and its tasks then run alone.
ATTEMPT = """attempt() {
    sleep 0.03; echo "$1" >>ledger
    case $1 in
    *doomed*) return 65 ;;
    *flaky*) [ -e "$1" ] || { : >"$1"; return 1; } ;;
    esac
}
"""
PLAIN = ATTEMPT + 'task=$(cat); attempt "$task"'
BATCH = ATTEMPT + """set -- $(cat)
case $#:$* in 1:*) attempt "$1" ;; *flaky* | *doomed*) exit 1 ;; *) for task; do attempt "$task"; done ;; esac"""
HANDLER = ATTEMPT + 'while read -r ticket task; do attempt "$task"; echo "task-done $ticket $?"; done'
STAGE = ATTEMPT + 'task=$(cat); attempt "$TASK_QUEUE-$task" && echo "$task"'


class SeededCase(AdminCase):
    def __init__(self, name, seed=FIRST_SEED):
        super().__init__(name)
        self.seed = seed
        self.chance = random.Random(seed)
        self.type = ("--queue-type", ("classic", "quorum")[seed % 2])

    def __str__(self):
        return f"{super().__str__()} with seed {self.seed}"

    def setUp(self):
        super().setUp()
        self.ledger = pathlib.Path(self.folder.name, "ledger")
        self.ledger.touch()

    def queue_with_cleanup(self, suffix):
        name = self.queue + suffix
        for part in ("", ".failed", ".retry.100", ".retry.1000", ".retry.3000"):
            self.addCleanup(self.channel.queue_delete, name + part)
        return name

    def start_worker(self, *arguments):
        return self.start(*RETRY, "--jitter", "0", *arguments, cwd=self.folder.name)

    def operate(self, *arguments, expect=0):
        out, err = self.taskwire(*arguments, expect=expect)
        for line in err.splitlines():
            if "warning" in line:
                self.assertIn("waiting for a retry", line, arguments)
        return out

    def assert_attempts(self, tasks):
        found = collections.Counter(self.ledger.read_text().split())
        expected = collections.Counter({each: 1 + ("flaky" in each) for each in tasks})
        self.assertEqual((found - expected, expected - found), ({}, {}), "surplus and missing attempts")


class Company(SeededCase):
    def add_worker(self):
        kinds = [("-j", "2", self.queue, "--shell", PLAIN),
                 ("-j", "2", "--queue", f"{self.queue},{self.other}", "--shell", PLAIN),
                 ("--batch", "3", "--batch-wait", "50ms", self.queue, "--shell", BATCH),
                 ("--stay-open", "--prefetch", "4", self.queue, "--shell", HANDLER)]
        self.workers.append(self.start_worker("-v", *kinds[self.kinds.pop()]))

    def replace_a_worker(self):
        leaving = self.workers.pop(self.chance.randrange(len(self.workers)))
        self.hear(leaving, "working on")
        leaving.terminate()
        self.stopped_workers.append(leaving)
        self.add_worker()

    def feed(self):
        endings = self.chance.choices(["good", "flaky", "doomed"], [20, 3, 1], k=20)
        tasks = [f"{ending}-{number}" for number, ending in enumerate(endings, len(self.tasks))]
        self.tasks += tasks
        self.produce(*self.type, *tasks)

    def check_status(self):
        found = json.loads(self.operate("status", "--json", *WITHIN, self.queue))
        self.assertEqual((found["other_consumers"], found["silent_workers"], found["paused"]), (0, 0, self.is_paused))

    def peek(self):
        lines = self.operate("peek", "--json", "-n", str(self.chance.randint(1, 10)), self.queue).splitlines()
        self.assertLessEqual({json.loads(each)["body"] for each in lines}, set(self.tasks))

    def toggle_pause(self):
        self.is_paused = not self.is_paused
        self.operate("pause" if self.is_paused else "resume", *WITHIN, self.queue)

    def list_failed(self):
        lines = self.operate("failed", self.queue, "ls", "--json", "--body").splitlines()
        return sorted(json.loads(each)["body"] for each in lines)

    def move(self):
        self.operate("move", *self.route)
        self.route.reverse()

    def test_each_attempt_runs_once_and_no_command_sees_a_problem(self):
        self.route = [self.queue_with_cleanup(""), self.queue_with_cleanup("-aside")]
        self.other = self.queue_with_cleanup("-other")
        for each in (self.route[1], self.other):
            self.channel.queue_declare(each, durable=True)
        self.tasks, self.workers, self.stopped_workers, self.is_paused = [], [], [], False
        self.kinds = self.chance.sample(range(4), 4)
        steps = 2 * [self.feed, self.replace_a_worker, self.check_status, self.peek, self.toggle_pause, self.move]
        steps += [self.peek, self.list_failed]
        self.chance.shuffle(steps)
        for step in (self.feed, self.add_worker, self.add_worker, *steps):
            step()
            time.sleep(self.chance.uniform(0, 0.03))
        doomed = sorted(each for each in self.tasks if "doomed" in each)
        self.operate("wait", *WITHIN, *RETRY, self.queue, expect=int(bool(doomed)))
        self.assert_attempts(self.tasks)
        self.assertEqual(self.list_failed(), doomed)
        for each in self.workers:
            self.hear(each, "working on")
            each.terminate()
        for each in self.stopped_workers + self.workers:
            err = each.communicate(timeout=worker_support.PATIENCE_S)[1]
            self.assertIn(each.returncode, (0, 75), err)  # 75: the worker has requeued tasks


class Cancelling(SeededCase):
    """A third of the runs first kill a `cancel`, which may duplicate tasks."""

    # The ledger has a line for each start, with the tasks of the batch.
    RUN = """run() {
        echo "$*" >>ledger
        case $* in *slow*) pause=0.4 ;; *) pause=0.05 ;; esac
        flock --shared ledger true; sleep $pause
        case $#:$* in 1:*flaky*) [ -e "$1" ] || { : >"$1"; return 1; } ;; *flaky*) return 1 ;; esac
    }
    """

    def add_worker(self, kind):
        plain = ("--shell", self.RUN + "run $(cat)")
        handler = ("--shell", self.RUN + 'while read -r ticket task; do run "$task"; echo "task-done $ticket $?"; done')
        kinds = [("-j", "2", self.queue, *plain),
                 ("--rate", "20/s", self.queue, *plain),
                 ("-j", "2", "--queue", f"{self.queue},{self.other}", *plain),
                 ("--batch", "3", "--batch-wait", "50ms", self.queue, *plain),
                 ("--stay-open", "--prefetch", "4", self.queue, *handler)]
        self.workers.append(self.start("-v", "--retry", "3s", *kinds[kind], cwd=self.folder.name))

    def runs(self):
        return [line.split() for line in self.ledger.read_text().splitlines()]

    def start_cancel(self, selection):
        return spawn(self, self.program("cancel", "-v", "-y", *WITHIN, self.queue, *selection),
                     stderr=subprocess.PIPE, text=True)

    def feed(self):
        endings = self.chance.choices(["good", "flaky", "slow"], [10, 2, 2], k=50)
        tasks = [f"{self.chance.choice(['keep', 'keep', 'drop'])}-{each}-{number}"
                 for number, each in enumerate(endings)]
        tasks[:2] = "drop-flaky-0", "keep-flaky-1"
        lines = [{"id": each, "body": each} for each in tasks]
        for each in self.chance.sample(lines[2:], 12):
            each["delay"] = f"{self.chance.randrange(500, 3000)}ms"
        self.taskwire("producer", "--jsonl", "--create", self.queue, input="\n".join(map(json.dumps, lines)))
        return tasks

    def kill_a_cancel(self, selection):
        """Kills `cancel` after a random number of log lines, which does not depend on the machine's speed."""
        process = self.start_cancel(selection)
        for _ in range(self.chance.randrange(12)):
            process.stderr.readline()
        time.sleep(self.chance.uniform(0, 0.02))
        process.kill()
        process.communicate()

    def test_cancelled_tasks_stay_cancelled_and_the_others_run_once(self):
        self.queue_with_cleanup("")
        self.other = self.queue_with_cleanup("-other")
        self.produce(*self.type)
        # A queue that the producer is just creating can nack a worker's copy.
        for each in (1000, 3000):
            self.channel.queue_declare(self.rung(each), durable=True, arguments=self.rung_arguments(each))
        self.workers, kills = [], self.seed % 3 == 0
        kinds = self.chance.sample(range(5), 3)
        self.add_worker(kinds[0])
        self.add_worker(kinds[1])
        for each in self.workers:
            self.hear(each, "working on")
        tasks = self.feed()
        selected = {each for each in tasks if "drop" in each}
        selection = self.chance.choice([sorted(selected), ["--match", "^drop"]])
        worker_support.until(lambda: pathlib.Path(self.folder.name, tasks[0]).exists(), "a failed attempt")
        time.sleep(self.chance.uniform(0, 0.4))
        lock = self.enterContext(self.ledger.open())
        fcntl.flock(lock, fcntl.LOCK_EX)  # or the workers would empty the queue before the pass starts
        if kills:
            self.kill_a_cancel(selection)
        command = self.start_cancel(selection)
        self.add_worker(kinds[2])
        err = ""
        for line in command.stderr:
            err += line
            if f" in {self.queue}" in line:
                lock.close()
        command.communicate()
        run_count = len(self.runs())
        lock.close()
        reported = re.findall(r"cancelled (\S+): ", err)
        print(self.seed, err.splitlines()[-1], flush=True)
        if "--match" in selection:
            self.assertEqual(command.returncode, 0, err)
        else:
            self.assertEqual(command.returncode, int(set(reported) != selected), err)
        self.assertNotIn("did not take part", err)
        self.operate("wait", *WITHIN, "--retry", "3s", self.queue, expect=int(self.count(self.queue + ".failed") > 0))
        failed = [json.loads(each) for each in self.operate("failed", self.queue, "ls", "--json").splitlines()]
        self.assertLessEqual({each["error"] for each in failed}, {"cancelled"})
        cancelled = [each["id"] for each in failed]
        self.assertTrue(set(reported) <= set(cancelled) <= selected, (err, cancelled))
        if not kills:
            self.assertCountEqual(reported, cancelled, err)
        self.assertEqual({each for run in self.runs()[run_count:] for each in run} & set(reported), set(), err)
        for each in set(tasks) - set(cancelled):
            self.check_runs(each, set(cancelled), kills)
        self.hear(self.workers[2], "working on")
        for each in self.workers:
            each.terminate()
            self.assertNotRegex(str(self.finish(each, 0)[1]), "not answering|cannot")

    def check_runs(self, task, cancelled, may_be_duplicated):
        """Checks how often a task ran, without counting batches that failed or were terminated."""
        runs = [run for run in self.runs() if task in run]
        count = sum(len(run) == 1 or not any("flaky" in each or each in cancelled for each in run) for run in runs)
        if may_be_duplicated:
            self.assertGreaterEqual(len(runs), 1 + ("flaky" in task), task)
        else:
            self.assertEqual(count, 1 + ("flaky" in task), (task, runs))


class Pipeline(SeededCase):
    """With so few tasks, the queues look empty most of the time."""

    def test_wait_returns_only_after_the_last_stage(self):
        stages = [self.queue_with_cleanup(suffix) for suffix in ("", "-2", "-3")]
        tasks = ["flaky-now", self.chance.choice(["good-later", "flaky-later"])]
        for each in stages:
            self.channel.queue_declare(each, durable=True, arguments={"x-queue-type": self.type[1]})
        idle = self.queue_with_cleanup("-idle")
        self.channel.queue_declare(idle, durable=True)
        for stage, then_option in zip(stages, (["--then", stages[1]], ["--then", stages[2]], [])):
            self.start_worker("--queue", self.chance.choice([stage, f"{stage},{idle}"]), *then_option, "--shell", STAGE)
        self.produce(tasks[0])
        self.produce("--delay", f"{self.chance.randrange(500, 2500)}ms", tasks[1])
        self.operate("wait", *WITHIN, *self.chance.sample(stages, 3))
        print(f"wait returned {time.time() - self.ledger.stat().st_mtime:.2f} s after the end", flush=True)
        self.assert_attempts([f"{stage}-{task}" for stage in stages for task in tasks])


def load_tests(loader, _tests, _pattern):
    return unittest.TestSuite(case(name, seed) for case in (Company, Cancelling, Pipeline)
                              for name in loader.getTestCaseNames(case)
                              for seed in range(FIRST_SEED, FIRST_SEED + RUN_COUNT))


if __name__ == "__main__":
    worker_support.main()
