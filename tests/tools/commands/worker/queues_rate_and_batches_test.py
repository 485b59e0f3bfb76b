#!/usr/bin/env python3
"""Which tasks taskwire worker takes, and when: several queues, a rate, batches."""
import collections
import datetime
import json
import pathlib
import signal
import subprocess
import time
import unittest

import worker_support
from harness.long_form import LONG
from harness.paths import PRODUCER, WORKER
from scheduling_support import ECHO, SupplyCase
from worker_support import until


class Queues(SupplyCase):
    def test_slots_go_by_weight_and_the_other_tasks_stay_in_their_queues(self):
        self.fill(self.queue, range(10))
        self.fill(self.other, range(10))
        self.start("--queue", self.queue + ":4", "--queue", self.other + ":2", "--shell", self.gate.shell())
        self.gate.await_begun(6)
        self.until_count(6)
        self.until_count(8, self.other)

    def test_shares_follow_the_weights(self):
        count, leeway = (10_000, 0.05) if LONG else (600, 0.4)  # a short run is a few turns
        for jobs in (6, 1) if LONG else (4,):
            self.fill(self.queue, range(count))
            self.fill(self.other, range(count))
            ledger = pathlib.Path(self.folder.name, f"ledger-{jobs}")
            worker = self.start("--queue", self.queue + ":4", "--queue", self.other + ":2", "-j", str(jobs),
                                "--max-tasks", str(count),
                                "--shell", f"echo $TASK_QUEUE >>{ledger}; {self.gate.shell()}")
            # A task ends only when all slots are busy. Otherwise the broker's latency would decide the shares.
            self.gate.await_begun(jobs)
            for _ in range(count - jobs):
                self.gate.let_go()
                self.gate.await_begun()
            self.gate.let_go(jobs)
            self.finish(worker, 0)
            shares = collections.Counter(ledger.read_text().split())
            print(f"-j {jobs}: {shares[self.queue]} : {shares[self.other]}")
            self.assertAlmostEqual(shares[self.other] * 3 / count, 1, delta=leeway)

    def test_an_empty_queue_leaves_its_slots_to_the_other(self):
        self.fill(self.other, range(5))
        self.start("--queue", self.queue + ":2", "--queue", self.other, "--shell", self.gate.shell())
        self.gate.await_begun(3)
        self.until_count(2, self.other)

    def test_strict_empties_the_higher_queue_first(self):
        for command, place in ((ECHO, 1), ((), 0)):
            self.fill(self.queue, range(30))
            self.fill(self.other, range(30, 60))
            done = self.lines("--strict", *self.both, "--exit-when-empty", *command)
            self.assertEqual([int(each[place]) for each in done], list(range(60)))

    @unittest.skipUnless(LONG, "it measures times")
    def test_no_lower_task_begins_once_a_higher_one_has_been_ready_for_200_ms(self):
        self.fill(self.other, range(20_000))
        self.fill(self.queue, [])
        self.channel.confirm_delivery()
        with open(self.folder.name + "/log", "w+", encoding="ascii") as log:
            worker = self.start("--strict", *self.both, "-j4", "-v", "--log-format", "json", "--", "sleep", "0.005",
                                stderr=log)
            ready_at = {}
            for number in range(500):  # alone and in bursts
                self.connection.sleep(0.1 if number % 50 < 10 else 0)
                self.publish(b"", message_id=f"high{number}")
                ready_at[f"high{number}"] = time.time()
            self.until_count(0)
            worker.terminate()
            worker.wait()
            log.seek(0)
            begins = [each for each in map(json.loads, log) if each["event"] == "begun"]
        longest_s = 0
        for each in begins:
            if not ready_at.pop(each["task"], None) and ready_at:
                begun_at = datetime.datetime.fromisoformat(each["time"]).timestamp()
                longest_s = max(longest_s, begun_at - min(ready_at.values()))
        print(f"{len(begins)} tasks; a higher one was ready for {longest_s * 1000:.0f} ms at most")
        self.assertGreater(len(begins), 1000)
        self.assertLess(longest_s, 0.2)

    def test_a_higher_task_stays_in_its_queue_while_no_slot_is_free_and_comes_first(self):
        self.fill(self.other, ["low1", "low2"])
        worker = self.start("--strict", *self.both, "--max-tasks", "3", "--shell",
                            f"echo $(cat):$TASK_REDELIVERED; {self.gate.shell()}")
        self.gate.await_begun()
        self.fill(self.queue, ["high"])
        self.assertEqual(self.count(), 1)
        self.gate.let_go(3)
        self.assertEqual(self.finish(worker, 0)[0].split(), [b"low1:0", b"high:0", b"low2:0"])

    def test_each_queue_has_its_own_rungs_and_failed_queue(self):
        self.addCleanup(self.channel.queue_delete, self.other + ".retry.100")
        self.fill(self.queue, [])
        self.fill(self.other, ["bad"])
        done = self.lines(*self.both, "--retry", "100ms", "--exit-when-empty", "--", "sh", "-c",
                          "echo $TASK_QUEUE $TASK_ATTEMPT; exit 3", expect=1)
        self.assertEqual(done, [[self.other, "1"], [self.other, "2"]])
        self.assertEqual(self.take(self.other + ".failed")[1].headers["task-queue"], self.other)
        self.assertEqual(self.count(self.failed), 0)

    def test_a_deleted_queue_costs_the_other_no_task(self):
        self.given(b"runs")  # classic
        worker = self.start(*self.both, "--shell", self.gate.shell())
        self.gate.await_begun()
        self.channel.queue_delete(self.other)
        self.hear(worker, f"queue '{self.other}' was deleted")
        self.gate.let_go()
        worker.send_signal(signal.SIGTERM)
        self.finish(worker, 78)
        self.assertEqual(self.count(), 0)

    def test_bodies_of_all_queues_are_written_once(self):
        self.fill(self.queue, range(700))
        self.fill(self.other, range(700, 1000))
        self.assertEqual(sorted(int(each[0]) for each in self.lines(*self.both, "--exit-when-empty")),
                         list(range(1000)))
        self.assertEqual((self.count(), self.count(self.other)), (0, 0))


class Sources(SupplyCase):
    def test_a_mistyped_exchange_creates_no_queue(self):
        for tool in ([*WORKER], [*PRODUCER, "--create"]):
            done = subprocess.run([*tool, "--url", self.broker, "--bind", "missing:a", self.queue, "true"],
                                  capture_output=True, text=True, timeout=60)
            self.assertEqual(done.returncode, 78, done.stderr)
            self.assertIn("exchange 'missing' does not exist", done.stderr)
            self.assertFalse(self.exists(self.queue) or self.exists(self.failed))

    def test_bind_adds_to_the_bindings_that_are_there(self):
        self.declare()
        self.channel.queue_bind(self.queue, "amq.direct", self.queue)
        worker = self.start("--bind", f"amq.topic:{self.queue}.*", "--max-tasks", "2", self.queue)
        until(lambda: self.consumers(self.queue), "a consumer")
        self.channel.basic_publish("amq.topic", self.queue + ".a", b"new", mandatory=True)
        self.channel.basic_publish("amq.direct", self.queue, b"old", mandatory=True)
        self.assertEqual(self.finish(worker, 0)[0], b"new\nold\n")
        self.assertIn("'missing'", self.work("--bind", "missing:a", self.queue, expect=78)[1])
        self.assertIn("needs a single queue", self.work("--bind", "amq.topic:a", *self.both, expect=64)[1])

    def test_json_lines_can_be_fed_in_again(self):
        bodies = [b"two\nlines", bytes(range(256)) * 4000, b""]
        self.given(*bodies, message_id="id", type="mail", headers={"to": [1, "a"]})
        out, _ = self.work("--jsonl", "--exit-when-empty", self.queue)
        self.assertEqual(json.loads(out.splitlines()[0])["body"], "two\nlines")
        subprocess.run([*PRODUCER, "-q", "--url", self.broker, "--jsonl", "--create", self.other],
                       input=out, check=True)
        for each in bodies:
            _, has, body = self.take(self.other)
            self.assertEqual((body, has.message_id, has.type, has.headers["to"]), (each, "id", "mail", [1, "a"]))


class Rate(SupplyCase):
    def test_tasks_begin_no_faster(self):
        for rate, count, command in (("20/s", 21, ECHO), ("5/s", 6, ()), ("200/s", 220, ())):
            self.fill(self.queue, range(count))
            begun = time.monotonic()
            done = self.lines("-j", "3", "--rate", rate, "--max-tasks", str(count), self.queue, *command)
            self.assertGreater(time.monotonic() - begun, 0.95)
            self.assertEqual(len(done), count)

    def test_tasks_beyond_the_burst_stay_for_other_workers(self):
        self.fill(self.queue, range(10))
        slow = self.start("-j", "4", "--rate", "1/h", "--burst", "2", "--exit-when-empty", self.queue, *ECHO)
        self.until_count(8)
        until(lambda: self.consumers(self.queue) == 0, "its rest")
        self.assertEqual(self.lines("--max-tasks", "8", self.queue, *ECHO),
                         [[self.queue, str(each), "0"] for each in range(2, 10)])
        self.assertEqual(len(self.finish(slow, 0)[0].splitlines()), 2)

    def test_a_channel_closes_when_the_next_opens(self):
        self.fill(self.queue, range(8))
        self.work("--rate", "5/s", "--max-tasks", "8", self.queue, "true", url=self.broker + "?channel_max=5")

    def test_a_wait_for_the_rate_is_no_idleness(self):
        self.fill(self.queue, range(2))
        self.assertEqual(len(self.lines("--rate", "1/3s", "--exit-when-idle", "2s", "--max-tasks", "2",
                                        self.queue, *ECHO)), 2)


class Batches(SupplyCase):
    rungs_ms = (100,)

    def test_one_bad_task_costs_the_others_nothing(self):
        self.fill(self.queue, range(1000))
        done = self.lines("--batch", "100", "--retry", "100ms,100ms", "--exit-when-empty", self.queue, "awk",
                          '{ all = all " " $0; bad += $0 == 567 } END { print bad, ENVIRON["TASK_ATTEMPT"], '
                          'ENVIRON["TASK_BATCH_SIZE"] all; exit bad }', expect=1)
        good = [each for each in done if each[0] == "0"]
        self.assertEqual(sorted(int(body) for each in good for body in each[3:]),
                         [each for each in range(1000) if each != 567])
        self.assertEqual({each[1] for each in good}, {"1"})
        self.assertEqual([each[1] for each in done if each[3:] == ["567"]], ["1", "2", "3"])
        self.assertTrue(all(int(each[2]) == len(each[3:]) <= 100 for each in done))
        self.assertLess(len(done), 150)
        _, properties, body = self.take(self.failed)
        self.assertEqual((body, properties.headers["task-attempt"]), (b"567", 3))
        self.assertEqual((self.count(), self.count(self.failed)), (0, 0))

    def test_a_body_that_holds_the_terminator_runs_alone(self):
        for option, expected in (((), b"a\nb\n\n|x\ny\n|"), (("-0",), b"a\0x\ny\0b\n\0\0|")):
            self.given(b"a", b"x\ny", b"b\n", b"")
            out, _ = self.work("--batch", "9", "--batch-wait", "1m", "--max-tasks", "4", *option, self.queue,
                               "--shell", "cat; printf '|'")
            self.assertEqual(out, expected)

    def test_a_batch_that_does_not_fill_begins_after_its_wait_and_names_its_tasks(self):
        self.declare()
        for each in "ab":
            self.publish(b"x", message_id=each)
        out, _ = self.work("--batch", "9", "--exit-when-empty", self.queue, "--shell", "cat <&3")
        self.assertEqual([json.loads(line)["id"] for line in out.splitlines()], ["a", "b"])

    def test_a_stop_code_acknowledges_no_task_of_a_batch(self):
        self.fill(self.queue, range(10))
        self.work("--batch", "10", "--batch-wait", "1m", "--stop-codes", "99", self.queue, "--shell",
                  "read -r first; exit 99", expect=75)
        self.assertEqual(sorted(self.lines("--batch", "10", "--exit-when-empty", self.queue, *ECHO)),
                         [[self.queue, str(each), "1"] for each in range(10)])

    def test_a_terminated_batch_goes_back_and_its_tasks_then_run_alone(self):
        self.fill(self.queue, range(50))
        worker = self.start("--batch", "50", "--batch-wait", "1m", "--drain-timeout", "1ms", self.queue,
                            "--shell", "trap 'exit 0' TERM; " + self.gate.shell())
        self.gate.await_begun()
        worker.send_signal(signal.SIGTERM)
        self.finish(worker, 75)
        self.assertEqual(self.lines("--batch", "50", "--exit-when-empty", self.queue, "--shell",
                                    "echo $TASK_BATCH_SIZE $TASK_REDELIVERED"), [["1", "1"]] * 50)

    def test_a_task_that_kills_its_worker_takes_no_other_along(self):
        self.fill(self.queue, range(8))
        done = b""
        for _ in range(6):
            worker = self.start("--batch", "8", "--exit-when-empty", self.queue, "--shell",
                                'all=$(cat); case $all in *3*) kill -9 $PPID; exit 1;; esac; echo "$all"')
            done += worker.communicate()[0]
        self.assertEqual({int(each) for each in done.split()}, set(range(8)) - {3})
        self.assertEqual((self.take(self.failed)[2], self.count(self.failed)), (b"3", 0))


if __name__ == "__main__":
    worker_support.main()
