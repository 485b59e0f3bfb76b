#!/usr/bin/env python3
"""Finding single tasks with peek, move, failed and status, and running retries early.

Usage: task_selection_test.py PRODUCER WORKER BROKER_SH BROKER_DIR
"""
import itertools
import json
import os
import subprocess
import time

import worker_support
from admin_support import AdminCase
from method_proxy import MethodProxy
from scripted_broker import PUBLISH
from worker_support import until


def numbers(count):
    return [str(each) for each in range(count)]


class SelectionCase(AdminCase):
    def peek(self, *options, **more):
        out = self.taskwire("peek", "--json", *options, self.queue, **more)[0]
        return [json.loads(each)["body"] for each in out.splitlines()]

    def run_all(self):
        return self.work("--exit-when-empty", "--max-crashes", "1", self.queue)[0].decode().split()


class PeekOrder(SelectionCase):
    def test_an_idle_queue_keeps_its_order(self):
        for kind, count in (("quorum", 4), ("quorum", 250), ("classic", 1200)):
            self.channel.queue_delete(self.queue)
            self.produce("--queue-type", kind, *numbers(count))
            for shown in (1, 3, 2):
                self.assertEqual(self.peek("-n", str(shown)), numbers(shown))
            self.assertEqual(self.run_all(), numbers(count))

    def test_a_task_that_has_crashed_keeps_its_place(self):
        self.produce("a")
        self.channel.confirm_delivery()
        self.publish(b"b", headers={"task-crashes": 1})
        self.produce("c", "d")
        self.assertEqual(self.peek("-n", "3"), list("abc"))
        self.assertIn("all were copied", self.taskwire("peek", self.queue)[1])
        self.assertEqual(self.bodies(), list("abcd"))

    def test_a_paused_queue_keeps_its_order_while_a_task_runs(self):
        gate = self.gate()
        self.produce("running", *numbers(6))
        self.start(self.queue, "--shell", gate.shell())
        gate.await_begun()
        self.until_status(workers=1)
        self.taskwire("pause", self.queue)
        self.assertEqual([self.peek("-n", "2") for _ in range(3)], [numbers(2)] * 3)
        self.taskwire("resume", self.queue)
        self.assertIn("2 moved to the end of the queue, because it is not idle",
                      self.taskwire("peek", "--copy", "-n", "2", self.queue)[1])

    def test_a_long_queue_is_not_copied(self):
        self.produce("--queue-type", "classic")
        self.publish(*numbers(10_001))
        self.until_count(10_001)
        self.assertRegex(self.taskwire("peek", self.queue)[1], "10 moved to the end .* more than 10.000")

    def test_tasks_with_a_ttl_or_large_bodies_are_not_all_copied(self):
        self.channel.confirm_delivery()
        for body, properties, reason in ((b"b", {"expiration": "600000"}, "their TTL"), (bytes(1 << 20), {}, "64 MiB")):
            self.produce("--queue-type", "classic", "a")
            self.publish(body, **properties)
            self.produce(*numbers(130))
            self.assertRegex(self.taskwire("peek", "-n", "2", self.queue)[1], f"2 moved .* --quick, .*{reason}")
            self.assertEqual(self.bodies()[:131], numbers(130) + ["a"])

    def test_the_ttl_of_a_queue_counts_too(self):
        self.produce()
        self.channel.queue_delete(self.queue)
        self.channel.queue_declare(self.queue, durable=True, arguments={"x-message-ttl": 600_000})
        self.produce(*"abc")
        self.assertIn("their TTL", self.taskwire("peek", "--copy", "-n", "1", self.queue)[1])
        self.assertEqual(self.bodies(), list("bca"))

    def test_an_interrupted_pass_shows_its_tasks(self):
        self.produce("--queue-type", "classic", *numbers(9_000))
        peek = subprocess.Popen(self.program("peek", "--json", "-n", "1", self.queue), stdout=subprocess.PIPE)
        self.addCleanup(self.end, peek)
        until(lambda: self.count() < 8_990, "the pass")
        peek.terminate()
        self.assertEqual(json.loads(peek.communicate(timeout=worker_support.PATIENCE_S)[0])["body"], "0")
        self.until_count(9_000)

    def test_a_lost_connection_is_reported_with_its_duplicates(self):
        self.produce("--queue-type", "classic", *numbers(300))
        proxy = MethodProxy(self.broker)
        self.addCleanup(proxy.stop)
        publishes = itertools.count()
        proxy.refuses = lambda method_id, _frame: method_id == PUBLISH and next(publishes) == 50
        self.broker = proxy.url
        self.assertIn("may be there twice", self.taskwire("peek", "-n", "1", self.queue, expect=75)[1])
        self.assertEqual(set(self.bodies()), set(numbers(300)))

    def test_a_quick_peek_touches_only_what_it_shows(self):
        self.produce("--queue-type", "classic", *"abc")
        self.assertEqual(self.peek("--quick", "-n", "1"), ["a"])
        self.assertEqual(self.bodies(), list("bca"))

    def test_a_queue_with_another_failed_queue_is_ours(self):
        self.addCleanup(self.channel.queue_delete, self.queue + "-dead")
        self.work("--exit-when-empty", "--no-roll-call", "--failed-queue", self.queue + "-dead", self.queue, "true")
        self.taskwire("producer", self.queue, "a")
        self.assertEqual(self.peek(), ["a"])


class Selection(SelectionCase):
    def setUp(self):
        super().setUp()
        self.target = self.queue + "-target"
        for each in (self.target, self.target + ".failed"):
            self.addCleanup(self.channel.queue_delete, each)

    def move(self, *options, **more):
        return self.taskwire("move", "--create", *options, self.queue, self.target, **more)[1]

    def test_every_command_selects_the_same_tasks(self):
        self.produce()
        self.channel.confirm_delivery()
        for options, expected in ((["--id", "m1", "--id", "m4"], "14"), (["--id-file", "-"], "25"),
                                  (["-H", "odd=1"], "135"), (["--reply-to", "r0"], "03"),
                                  (["--match", "^3$", "-H", "odd=1"], "3")):
            for n in range(6):
                self.publish(str(n), message_id=f"m{n}", reply_to=f"r{n % 3}", headers={"odd": n % 2})
            ids = {"input": "m2 \r\n\nm5\n"}
            listed = self.taskwire("failed", self.queue, "--failed-queue", self.queue, "--json", *options, **ids)[0]
            self.assertEqual([json.loads(each)["id"][1] for each in listed.splitlines()], list(expected))
            self.assertEqual(self.peek(*options, **ids), list(expected))
            self.move(*options, **ids)
            self.assertEqual(self.bodies(self.target), list(expected))
            self.assertEqual(self.bodies(), [each for each in numbers(6) if each not in expected])

    def beside(self, intruder, *command, expect):
        """Calls `intruder` after `command` has counted the tasks and before it reads one. Returns the stderr."""
        proxy = MethodProxy(self.broker)
        self.addCleanup(proxy.stop)
        intruders = [intruder]

        def intrude(method_id, frame):
            if self.starts_a_pass(method_id, frame) and intruders:
                intruders.pop()()
            return False

        proxy.refuses = intrude
        arguments = [proxy.url if each == self.broker else each for each in self.program(*command)]
        done = subprocess.run(arguments, capture_output=True, text=True, timeout=worker_support.PATIENCE_S)
        self.assertEqual((done.returncode, intruders), (expect, []), done.stderr)
        return done.stderr

    def test_a_search_reports_another_pass_but_not_an_earlier_one_or_a_worker(self):
        def search():
            self.peek("--match", "nothing")

        def work():
            self.work("--max-tasks", "2", self.queue, "true")

        self.produce("--queue-type", "classic", *numbers(30))
        self.channel.confirm_delivery()
        for command in (["peek", self.queue], ["move", "--create", self.queue, self.target],
                        ["cancel", "-y", self.queue]):
            self.assertIn("another command", self.beside(search, *command, "--match", "x", expect=75))
            self.assertNotIn("another command", self.beside(work, *command, "--match", "x", expect=0))
            self.publish(b"wanted", message_id="wanted")
            self.beside(search, *command, "--id", "wanted", expect=0)

    def test_the_limit_counts_selected_tasks_and_the_others_keep_their_order(self):
        self.produce(*numbers(300))
        self.move("--match", "7$", "-n", "2")
        self.assertEqual(self.bodies(self.target), ["7", "17"])
        self.assertEqual(self.run_all(), [each for each in numbers(300) if each not in ("7", "17")])

    def test_a_selection_without_a_match_says_so_and_takes_nothing(self):
        self.produce()
        self.publish(b"a", message_id="12345")
        self.until_count(1)
        for command in (["peek", self.queue], ["move", "--create", self.queue, self.target],
                        ["failed", self.queue, "--failed-queue", self.queue, "rm", "all", "-y"]):
            for options in (["--match", "b"], ["--id-file", os.devnull]):
                self.assertIn("matches the selection", self.taskwire(*command, *options)[1])
            self.assertIn("has the id '1234'", self.taskwire(*command, "--id-file", "-", input="1234", expect=1)[1])
        self.assertEqual(self.bodies(), ["a"])

    def test_other_messages_of_a_foreign_queue_are_not_rewritten(self):
        self.given(*"abc")
        self.move("--match", "b")
        self.until_count(2)
        self.assertEqual([(body, properties.headers) for _, properties, body in (self.take(), self.take())],
                         [(b"a", None), (b"c", None)])

    def test_settings_of_producers_neither_select_nor_create(self):
        self.produce("a")
        settings = os.environ | {"TASKWIRE_CREATE": "true", "TASKWIRE_HEADER": "a=b"}
        self.assertEqual(self.peek(env=settings), ["a"])
        self.taskwire("move", self.queue, self.target, env=settings, expect=78)

    def test_a_quiet_purge_reports_the_ready_tasks_that_it_leaves(self):
        self.produce("a")
        self.assertIn("1 ready task", self.taskwire("purge", "-qy", "--failed", self.queue)[1])

    def test_purge_warns_of_a_failed_queue_that_it_does_not_purge(self):
        self.produce()
        self.assertIn("without --failed", self.taskwire("purge", "-y", "--failed-queue", "other", self.queue)[1])


class Failed(SelectionCase):
    def setUp(self):
        super().setUp()
        self.produce(*numbers(12))
        self.work("--stay-open", "--max-tasks", "12", self.queue, "--shell",
                  'while read -r ticket n; do echo "task-done $ticket 65 [Errno $n] (at /$n)"; done', expect=1)

    def act(self, *arguments, **more):
        return self.taskwire("failed", self.queue, *arguments, **more)

    def test_only_a_typed_limit_limits_retry_and_rm(self):
        self.act("rm", "all", "--limit", "3", "-y")
        self.act("retry", "all", "--limit", "2")
        self.assertEqual(self.bodies(), ["3", "4"])
        self.act("retry", "all", env=os.environ | {"TASKWIRE_LIMIT": "1"})
        self.assertEqual(self.bodies(), numbers(12)[5:])

    def test_printed_ids_and_errors_select_their_tasks(self):
        for options in (["--error", "[Errno 7] (at /7)"], ["--limit", "1"]):
            listed = self.act("ls", *options)[0].splitlines()[1].split()[0]
            self.act("retry", listed)
            self.assertEqual(len(self.peek("--id", listed)), 1)
        self.assertEqual(self.bodies(), ["7", "0"])
        self.assertEqual(self.act("ls", "--error", "sh: a || b failed")[0], "")
        summary = self.act()[0].splitlines()[1].split(maxsplit=1)[1]
        self.assertIn("10 retried", self.act("retry", "all", "--error", summary)[1])

    def test_an_error_pattern_is_a_regular_expression(self):
        self.assertIn("--exit 1 does not", self.act("ls", "--error", "exit status 1")[1])
        self.assertIn("2 retried", self.act("retry", "all", "--error", "Errno 3. | 7. ")[1])

    def test_only_a_typed_option_without_effect_gets_a_warning(self):
        self.assertIn("--body has no effect", self.act("ls", "--body")[1])
        self.assertNotIn("no effect", self.act("ls", env=os.environ | {"TASKWIRE_BODY": "true"})[1])
        self.assertIn("--json has no effect", self.act("retry", "all", "--json")[1])


class Retries(SelectionCase):
    rungs_ms = (1_000, 10_000, 60_000, 600_000, 3_600_000, 86_400_000)

    def first_expiration_s(self):
        delivery, properties, _ = self.channel.basic_get(self.rung(600_000))
        self.channel.basic_nack(delivery.delivery_tag)
        until(lambda: self.count(self.rung(600_000)) == delivery.message_count + 1, "the requeue")
        return int(properties.expiration) / 1000

    def test_retries_run_now_and_the_others_stay_on_time(self):
        self.produce(*"abc")
        start = time.time()
        self.work("--max-tasks", "2", "--retry", "10m", self.queue, "false")
        failed_by = time.time()
        self.work("--once", "--retry", "1h", self.queue, "false")
        self.produce("--delay", "90m", "later")
        delay_s = self.first_expiration_s()
        until(lambda: time.time() > failed_by + 3, "a part of the delay to pass")
        self.assertIn("1 moved", self.taskwire("move", "--retries", "--match", "b", self.queue)[1])
        _, moved, body = self.take()
        self.assertEqual((body, moved.expiration, moved.headers["task-attempt"]), (b"b", None, 1))
        waited_s = delay_s - self.first_expiration_s()
        self.assertTrue(1.9 <= waited_s <= time.time() - start, waited_s)
        self.taskwire("move", "--retries", self.queue)
        self.assertEqual(self.bodies(), ["c", "a"])
        self.assertEqual(self.bodies(self.rung(3_600_000)), ["later"])

    def test_a_worker_refuses_our_retry_queue_but_not_a_namesake(self):
        self.produce("--delay", "2h", "later")
        for command in ([], ["true"]):
            self.assertIn("move --retries", self.work(self.rung(3_600_000), *command, expect=78)[1])
        self.assertEqual(self.count(self.rung(3_600_000)), 1)
        self.channel.queue_declare(self.rung(86_400_000), durable=True)
        self.channel.basic_publish("", self.rung(86_400_000), b"own")
        self.assertEqual(self.work("--once", self.rung(86_400_000))[0], b"own\n")


class Stderr(SelectionCase):
    def test_a_worker_shares_the_last_line_only_with_the_option(self):
        for options, expected in (([], None), (["--stay-open"], None), (["--share-stderr"], "50%"),
                                  (["--share-stderr", "--stay-open"], "50%")):
            gate = self.gate()
            self.produce("task")
            worker = self.start("--once", *options, self.queue, "--shell",
                                rf"read -r t _; printf 'a\n10%%\r50%%\n' >&2; {gate.shell()}; echo task-done $t 0")
            self.hear(worker, "50%")
            self.until_status(workers=1)
            self.assertEqual(self.status()["workers"][0]["oldest_tasks"][0].get("stderr"), expected)
            gate.let_go()
            self.finish(worker, 0)


if __name__ == "__main__":
    worker_support.main()
