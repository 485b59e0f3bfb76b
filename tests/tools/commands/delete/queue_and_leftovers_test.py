#!/usr/bin/env python3
"""taskwire pause, resume, peek, purge, wait and delete, and the summary of taskwire failed.

Usage: queue_and_leftovers_test.py PRODUCER WORKER BROKER_SH BROKER_DIR
"""
import json
import os
import pathlib
import pty
import re
import subprocess

import worker_support
from admin_support import AdminCase
from scripted_broker import CLOSE, DECLARE, DECLARE_EXCHANGE, DECLARE_OK, Server, closing, method, short
from terminal import needs_terminal, shown_on
from worker_support import OwnBrokerCase, until

ECHO = ("echo", "{}")


class Pause(AdminCase):
    def setUp(self):
        super().setUp()
        self.addCleanup(self.channel.exchange_delete, self.queue + ".paused")

    def test_running_tasks_finish_and_no_other_starts(self):
        gate = self.gate()
        self.produce("a", "b", "c")
        worker = self.start(self.queue, "--shell", f"{gate.shell()}; cat")
        gate.await_begun()
        self.assertIn("1 worker confirmed that; 1 still running", self.taskwire("pause", self.queue)[1])
        self.until_status(running=1, other_consumers=0)
        gate.let_go(3)
        self.until_status(ready=2, running=0, paused=True, consumers=0)
        answer = self.status()["workers"][0]
        self.assertEqual((answer["done"], answer["not_ready"]), (1, f"queue '{self.queue}' is paused"))
        self.taskwire("resume", self.queue)
        self.assertEqual(worker.stdout.read(3), b"abc")

    def test_a_pause_charges_no_task_of_a_worker_at_full_speed(self):
        self.taskwire("producer", "--create", self.queue, input="task\n" * 20_000)
        worker = self.start("--stay-open", "--prefetch", "64", "--max-crashes", "1", "--exit-when-empty", self.queue,
                            "--shell", 'while read -r ticket _; do echo "task-done $ticket 0"; done')
        self.until_status(workers=1)
        for _ in range(3):
            self.taskwire("pause", self.queue)
            self.until_status(running=0, prefetched=0)
            self.taskwire("resume", self.queue)
        self.assertRegex(self.finish(worker, 0)[1], "20 ?000 ok, 0 failed")

    def test_only_the_paused_queue_of_a_worker_stops(self):
        other = self.queue + "-other"
        self.addCleanup(self.channel.queue_delete, other)
        self.produce("paused")
        self.taskwire("pause", self.queue)
        self.taskwire("producer", "--create", other, "active")
        worker = self.start("--queue", f"{self.queue},{other}", "--", *ECHO)
        self.assertEqual(worker.stdout.readline(), b"active\n")
        self.until_status(ready=1, workers=1)
        self.assertIsNone(json.loads(self.taskwire("status", "--json", other)[0])["workers"][0]["not_ready"])
        self.taskwire("resume", self.queue)
        self.assertEqual(worker.stdout.readline(), b"paused\n")

    def test_it_names_the_consumers_that_may_not_obey(self):
        self.produce()
        self.connection.channel().basic_consume(self.queue, lambda *_: None)
        self.assertIn("1 consumer of", self.taskwire("pause", self.queue)[1])

    def test_a_worker_without_the_roll_call_finds_out_by_itself(self):
        self.produce("task")
        self.taskwire("pause", self.queue)
        worker = self.start("--no-roll-call", self.queue, *ECHO)
        self.hear(worker, "is paused")
        self.until_status(ready=1)
        self.taskwire("resume", self.queue)
        self.assertEqual(worker.stdout.readline(), b"task\n")

    def test_a_missing_queue_is_a_typo(self):
        self.assertIn("does not exist", self.taskwire("pause", self.queue, expect=78)[1])

    def test_a_change_that_the_broker_does_not_answer_has_an_unknown_outcome(self):
        purge, delete_exchange = (50, 30), (40, 20)
        for arguments, request in ((["pause"], DECLARE_EXCHANGE), (["resume"], delete_exchange),
                                   (["purge", "-y"], purge)):
            server = Server({DECLARE: lambda channel: method(channel, DECLARE_OK, short(b"q") + bytes(8)),
                             request: lambda _: closing(CLOSE, 0, 541, b"INTERNAL_ERROR")})
            self.addCleanup(server.stop)
            self.broker = server.url
            self.assertIn("outcome is unknown", self.taskwire(*arguments, "q", expect=75)[1])


class BadDay(AdminCase, OwnBrokerCase):
    def test_during_an_alarm_a_pause_arrives_late_and_nothing_is_read(self):
        self.produce(*["task"] * 1000)
        worker = self.start(self.queue, "sleep", "0.2")
        self.until_status(workers=1)
        self.node.do("ctl", "set_vm_memory_high_watermark", "0.00001")
        self.addCleanup(self.node.do, "ctl", "set_vm_memory_high_watermark", "0.4")
        until(lambda: "did not answer" in self.taskwire("status", self.queue)[0], "the alarm")
        self.assertIn("within a minute", self.taskwire("pause", self.queue)[1])
        self.assertIn("no task was read", self.taskwire("peek", self.queue, expect=75)[1])
        self.assertIn("no task was read", self.taskwire("move", self.queue, self.failed, expect=75)[1])
        self.hear(worker, "is paused")

    def test_a_pause_holds_through_a_restart_and_for_a_later_worker(self):
        self.produce()
        workers = [self.start(self.queue, *ECHO)]
        self.until_status(workers=1)
        self.taskwire("pause", self.queue)
        self.produce("a", "b")
        self.node.do("restart")
        workers.append(self.start(self.queue, *ECHO))
        self.until_status(workers=2, paused=True, ready=2, consumers=0)
        self.assertEqual([(each["paused"], each["done"]) for each in self.status()["workers"]], [(True, 0)] * 2)
        self.taskwire("resume", self.queue)
        until(lambda: sum(each["done"] for each in self.status()["workers"]) == 2, "both tasks")


class Peek(AdminCase):
    rungs_ms = (3_600_000,)

    def peek(self, *options):
        lines = self.taskwire("peek", "--json", *options, self.queue)[0].splitlines()
        return "".join(json.loads(each)["body"] for each in lines)

    def test_a_hundred_looks_under_a_delivery_limit_of_one_lose_nothing(self):
        self.rabbitmqctl("set_policy", self.queue, f"^{self.queue}$", '{"delivery-limit": 1}')
        self.addCleanup(self.rabbitmqctl, "clear_policy", self.queue)
        self.produce(*"abcde")
        for _ in range(100):
            self.assertEqual(self.peek(), "abcde")
        self.assertEqual(self.work("--exit-when-empty", "--max-crashes", "1", self.queue, "cat")[0], b"abcde")

    def test_on_a_busy_queue_it_touches_only_the_tasks_that_it_shows(self):
        self.produce("held", *"abcd")
        consumer = self.connection.channel()
        consumer.basic_qos(prefetch_count=1)
        consumer.basic_consume(self.queue, lambda *_: None)
        self.until_count(4)
        self.assertEqual(self.peek("-n", "2"), "ab")
        self.until_count(4)
        found = [(body, delivery.redelivered or "task-seen-by" in properties.headers)
                 for delivery, properties, body in (self.take() for _ in range(4))]
        shown, others = [(b"a", True), (b"b", True)], [(b"c", False), (b"d", False)]
        self.assertEqual(found, shown + others if self.version >= (4, 3) else others + shown)

    def test_looks_do_not_add_up_to_the_limit_of_crashes(self):
        self.produce("--queue-type", "classic")
        self.publish(b"a", headers={"task-crashes": 2})
        self.until_count(1)
        self.assertEqual(self.peek(), "a")
        self.assertEqual(self.work("--exit-when-empty", self.queue, "cat")[0], b"a")

    def test_it_costs_no_crash_on_a_classic_queue(self):
        self.produce("--queue-type", "classic", *"ab")
        self.assertEqual(self.peek(), "ab")
        self.assertEqual(self.work("--exit-when-empty", "--max-crashes", "1", self.queue, "cat")[0], b"ab")

    def test_messages_of_another_application_are_not_rewritten(self):
        self.channel.confirm_delivery()
        self.channel.queue_declare(self.failed, durable=True)
        for kind in ("classic", "quorum"):
            self.channel.queue_delete(self.queue)
            self.channel.queue_declare(self.queue, durable=True, arguments={"x-queue-type": kind})
            self.channel.queue_bind(self.queue, "amq.topic", self.queue + ".*")
            for body in "ab":
                self.channel.basic_publish("amq.topic", f"{self.queue}.{body}", body)
            if kind == "quorum" and self.version < (4, 3):
                self.assertIn("--copy", self.taskwire("peek", self.queue, expect=78)[1])
            else:
                self.assertEqual([self.peek("-n", "1") for _ in range(3)], ["a"] * 3)
            self.assertEqual(self.take()[0].routing_key, self.queue + ".a")
            self.assertEqual(self.peek("--copy"), "b")
            self.assertEqual(self.take()[0].routing_key, self.queue)

    def test_a_delayed_task_is_never_copied(self):
        self.produce("--delay", "1h", "later")
        waiting = self.rung(3_600_000)
        self.assertIn("wait again", self.taskwire("peek", "--copy", waiting, expect=78)[1])
        for _ in range(2):
            self.taskwire("peek", waiting, expect=0 if self.version >= (4, 3) else 78)
        self.assertNotIn("task-seen-by", self.take(waiting)[1].headers)

    def test_a_body_stays_text(self):
        self.given(b"\x1b[2J\ntwo", message_id="m")
        out, err = self.taskwire("peek", self.queue)
        self.assertRegex(out, r"^ID .*\nm .*two\n$")
        self.assertNotIn("\x1b", out)
        self.assertIn("1 of 1", err)


class Purge(AdminCase):
    def start_paused_worker_without_configure(self, *options):
        self.broker = self.add_user("", f"^{self.queue}.+")
        self.taskwire("pause", self.queue)
        worker = self.start(*options, self.queue, "cat")
        self.until_status(workers=1)
        return worker

    def test_purge_and_move_report_the_tasks_that_workers_hold(self):
        self.produce("held", "a", "b")
        worker = self.start_paused_worker_without_configure()
        self.hear(worker, "add --ordinary-queues")
        self.until_count(2)
        for command in (["move", self.queue, self.failed], ["purge", "-y", self.queue]):
            self.assertIn(f"workers still hold 1 task of '{self.queue}': 0 running, 1 not started",
                          self.taskwire(*command)[1])

    def assert_no_task_survives(self, *options):
        worker = self.start_paused_worker_without_configure("--ordinary-queues", "--max-tasks", "1", *options)
        self.assertEqual(self.taskwire("purge", "-y", self.queue)[1], "deleted 2 ready tasks\n")
        self.publish(b"later")
        self.taskwire("resume", self.queue)
        out, err = self.finish(worker, 0)
        self.assertEqual(out.strip(), b"later")
        self.assertNotIn("properties", err)

    def test_a_paused_worker_holds_no_task_of_an_ordinary_queue(self):
        self.produce("a", "b")
        self.assertIn("--ordinary-queues", self.taskwire("topology", self.queue, "--print", "ctl")[0])
        self.assert_no_task_survives()

    def test_an_ordinary_queue_may_be_classic(self):
        self.given(b"a", b"b")
        self.assert_no_task_survives("--shared-jobs", "1")

    rungs_ms = (3_600_000,)

    def test_options_choose_what_is_deleted(self):
        self.produce("fails")
        self.work("--once", "--retry", "none", self.queue, "false", expect=1)
        self.produce("--delay", "1h", "later")
        self.produce("a", "b")
        self.assertIn("needs --yes", self.taskwire("purge", self.queue, expect=64)[1])
        self.assertIn("deleted 2 ready tasks", self.taskwire("purge", "-y", self.queue)[1])
        self.until_status(ready=0, waiting=1, failed=1)
        self.assertIn("0 ready, 1 waiting and 1 failed", self.taskwire("purge", "-y", "--all", self.queue)[1])
        self.until_status(ready=0, waiting=0, failed=0)

    def test_it_deletes_only_what_was_named(self):
        self.produce("a", "b")
        self.produce("--delay", "1h", "later")
        self.taskwire("producer", self.failed, "broken")
        self.assertIn("still has 2 ready tasks", self.taskwire("purge", "-y", "--failed", self.queue)[1])
        self.until_status(ready=2, waiting=1, failed=0)
        self.taskwire("purge", "-y", "--waiting", self.queue)
        self.until_status(ready=2, waiting=0)
        self.assertIn("2 ready and 0 failed", self.taskwire("purge", "-y", "--ready", "--failed", self.queue)[1])

    @needs_terminal
    def test_it_shows_the_counts_and_asks(self):
        self.produce("a", "b")
        keyboard, stdin = pty.openpty()
        for answer, expect, left in ((b"\n", 1, 2), (b"y\n", 0, 0)):
            os.write(keyboard, answer)
            err = self.taskwire("purge", self.queue, input=None, stdin=stdin, expect=expect)[1]
            self.assertIn("delete the 2 ready tasks", err)
            self.assertEqual(self.count(), left)


class Wait(AdminCase):
    rungs_ms = (1_800_000,)

    def start_waiting(self, **options):
        process = subprocess.Popen(self.program("wait", self.queue), **({"stderr": subprocess.PIPE} | options))
        self.addCleanup(self.end, process)
        return process

    def test_exit_statuses(self):
        self.taskwire("wait", self.queue, expect=78)
        self.produce()
        self.taskwire("wait", self.queue, env=os.environ | {"TASKWIRE_TIMEOUT": "1ms"})  # a worker's setting
        self.produce("task")
        self.assertIn("unknown", self.taskwire("wait", "--timeout", "1s", self.queue, expect=75)[1])
        self.start("--retry", "none", self.queue, "false")
        self.assertIn("1 failed task", self.taskwire("wait", self.queue, expect=1)[1])

    @needs_terminal
    def test_it_finds_a_retry_queue_that_an_unseen_worker_creates_later(self):
        def wait_in(delay_ms):
            self.channel.queue_declare(self.rung(delay_ms), durable=True)
            self.channel.basic_publish("", self.rung(delay_ms), b"task")

        self.rungs_ms = (30_000, 300_000)
        self.produce()
        self.channel.confirm_delivery()
        wait_in(30_000)
        screen, stderr = pty.openpty()
        self.addCleanup(os.close, screen)
        waiting = self.start_waiting(stderr=stderr, env=os.environ | {"TERM": "xterm"})
        os.close(stderr)
        until(lambda: b"1 waiting" in os.read(screen, 4096), "the first retry")
        wait_in(300_000)
        wait_in(300_000)
        self.channel.queue_purge(self.rung(30_000))
        until(lambda: b"2 waiting" in os.read(screen, 4096), "the later retries")
        self.assertIsNone(waiting.poll())

    def test_a_long_task_keeps_it_waiting_beyond_its_lease(self):
        gate = self.gate()
        self.produce("task")
        worker = self.start("-v", "--ack-deadline", "1s", self.queue, "--shell", gate.shell())
        gate.await_begun()
        if self.version < (4, 3):
            self.hear(worker, "has the task now")
        self.taskwire("wait", "--timeout", "2s", self.queue, expect=75)
        gate.let_go()
        self.taskwire("wait", self.queue)

    def test_the_lease_of_a_killed_worker_keeps_it_waiting(self):
        gate = self.gate()
        self.produce("--queue-type", "classic", "task")
        other = self.queue + "-other"  # with several classic queues, a worker needs leases on every version
        self.channel.queue_declare(other, durable=True)
        self.addCleanup(self.channel.queue_delete, other)
        worker = self.start("-v", "--ack-deadline", "1s", "--queue", f"{self.queue},{other}", "--shell", gate.shell())
        self.hear(worker, "has the task now")
        foreign = self.connection.channel()  # the warning about its consumers shows that wait has asked the worker
        for _ in range(3):
            foreign.basic_consume(self.queue, lambda *_: None)
        waiting = self.start_waiting()
        self.hear(waiting, "may hold tasks")
        report, = self.status("--within", "3s")["workers"]
        worker.kill()
        foreign.close()
        self.assertRaises(subprocess.TimeoutExpired, waiting.wait, 3)
        self.channel.queue_delete(*report["lease_queues"])
        self.finish(waiting, 0)

    def test_it_finds_the_retry_of_a_worker_that_has_left_and_so_does_purge(self):
        self.produce("task")
        self.work("--once", "--retry", "30m", self.queue, "false")
        self.taskwire("wait", "--timeout", "3s", self.queue, expect=75)
        self.assertIn("1 waiting", self.taskwire("purge", "--waiting", "-y", self.queue)[1])

    def test_it_checks_the_failed_queue_that_a_worker_uses(self):
        dead = self.queue + "-dead"
        self.addCleanup(self.channel.queue_delete, dead)
        self.produce("task")
        self.start("--retry", "none", "--failed-queue", dead, self.queue, "false")
        self.assertIn(f"'{dead}' holds 1", self.taskwire("wait", self.queue, expect=1)[1])

    def test_three_connections_are_enough_for_it_and_a_worker(self):
        self.produce("task")
        self.broker = self.add_user('<<"max-connections">> => 3', ".*")
        self.hear(self.start("--retry", "none", self.queue, "false"), "moved to")
        self.taskwire("wait", "--timeout", "20s", self.queue, expect=1)

    def test_three_connections_are_enough_for_it_and_two_workers(self):
        self.produce()
        self.broker = self.add_user('<<"max-connections">> => 3', ".*")
        for _ in range(2):
            self.hear(self.start("-v", self.queue, "true"), "working on")
        self.taskwire("wait", self.queue)

    def test_it_says_why_no_task_starts(self):
        self.produce("task")
        self.hear(self.start_waiting(), "no worker is taking tasks")
        self.taskwire("pause", self.queue)
        self.addCleanup(self.channel.exchange_delete, self.queue + ".paused")
        self.hear(self.start_waiting(), "is paused")

    def test_a_consumer_that_does_not_answer_keeps_it_waiting(self):
        self.produce()
        foreign = self.connection.channel()
        foreign.basic_consume(self.queue, lambda *_: None)
        waiting = self.start_waiting()
        self.assertIn("--must-exist", self.hear(waiting, "1 consumer did not answer"))
        self.assertRaises(subprocess.TimeoutExpired, waiting.wait, 1.5)
        foreign.close()
        self.finish(waiting, 0)

    @needs_terminal
    def test_it_shows_progress_on_a_terminal(self):
        self.produce()
        screen, stderr = pty.openpty()
        self.start_waiting(stderr=stderr, env=os.environ | {"TERM": "xterm"})
        os.close(stderr)
        self.assertIn(b"0 ready, 0 running, 0 waiting", shown_on(screen))


class Delete(AdminCase):
    def test_nothing_is_left(self):
        self.produce("retried")
        self.work("--once", "--retry", "5m", self.queue, "false")
        self.produce("--delay", "1h", "later")
        lease = self.queue + ".lease.of-a-killed-worker"
        self.channel.queue_declare(lease, durable=True)
        self.publish(b"returned", headers={"task-lease": lease})
        self.until_count(1)
        self.taskwire("pause", self.queue)
        self.assertIn("needs --yes", self.taskwire("delete", self.queue, expect=64)[1])
        self.assertIn("1 ready, 2 waiting and 0 failed", self.taskwire("delete", "-y", self.queue)[1])
        self.assertNotIn(self.queue, self.rabbitmqctl("list_queues", "name") + self.rabbitmqctl("list_exchanges"))
        self.taskwire("delete", "-y", self.queue, expect=78)

    def test_it_finds_each_round_delay_of_the_manual(self):
        manual = (pathlib.Path(__file__).parents[4] / "tools/docs/operating.md").read_text(encoding="utf-8")
        delays = [int(count) * unit_ms for unit, unit_ms in (("ms", 1), ("s", 1000), ("m", 60_000), ("h", 3_600_000))
                  for count in re.search(rf"`{unit}`.*\| ([\d, ]+) \|", manual)[1].split(",")]
        self.declare()
        for each in delays:
            self.channel.queue_declare(self.rung(each), durable=True)
        self.taskwire("delete", "-y", self.queue)
        self.assertEqual([each for each in delays if self.exists(self.rung(each))], [])

    def test_one_connection_and_four_channels_are_enough_to_find_all_queues(self):
        self.produce("task")
        self.work("--once", "--retry", "40m", self.queue, "false")
        self.broker = self.add_user('<<"max-connections">> => 1, <<"max-channels">> => 4', ".*")
        self.assertEqual(self.status("--retry", "40m")["waiting"], 1)
        self.assertIn("1 waiting", self.taskwire("purge", "--waiting", "-y", self.queue)[1])
        self.taskwire("wait", self.queue)
        self.work("--exit-when-empty", self.queue, "true")
        self.taskwire("delete", "-y", self.queue)
        self.assertFalse(self.exists(self.rung(40 * 60_000)))

    def test_it_deletes_the_leftovers_of_a_queue_but_no_shared_failed_queue(self):
        shared = self.queue + "-shared"
        self.channel.queue_declare(shared, durable=True)
        self.addCleanup(self.channel.queue_delete, shared)
        self.produce()
        self.channel.queue_delete(self.queue)
        self.taskwire("delete", "-y", "--failed-queue", shared, self.queue)
        self.assertEqual((self.exists(self.failed), self.exists(shared)), (False, True))

    def test_the_failed_tasks_of_other_queues_stay(self):
        self.produce("own")
        self.work("--once", "--retry", "none", self.queue, "false", expect=1)
        self.taskwire("producer", self.failed, "of unknown origin")
        self.publish(b"other", headers={"task-queue": "other"})
        self.until_count(1)
        self.taskwire("move", self.queue, self.failed)
        self.assertRegex(self.taskwire("delete", "-y", self.queue)[1], r"(?s)stays.* 1 failed.*\.lease\.\*")
        self.until_count(2, self.failed)
        self.assertEqual(self.bodies(self.failed), ["of unknown origin", "other"])

    def test_a_failed_queue_with_only_its_own_tasks_goes(self):
        self.produce("failed", "rejected")
        self.work("--once", "--retry", "none", self.queue, "false", expect=1)
        self.until_count(1)
        self.channel.basic_reject(self.channel.basic_get(self.queue)[0].delivery_tag, requeue=False)
        self.until_status(failed=2, consumers=0)
        self.assertIn("2 failed", self.taskwire("delete", "-y", self.queue)[1])
        self.assertFalse(self.exists(self.failed))

    def test_it_refuses_a_part_of_a_queue_that_exists(self):
        self.produce("--delay", "1h", "later")
        for part in (self.rung(3_600_000), self.failed):
            self.assertIn("belongs to", self.taskwire("delete", "-y", part, expect=78)[1])
        self.channel.queue_delete(self.queue)
        self.taskwire("delete", "-y", self.rung(3_600_000))

    def test_a_long_name_that_is_not_ascii_works_in_all_commands(self):
        self.queue += "ü" * 114
        self.given(b"task")
        self.assertIn("task", self.taskwire("peek", self.queue)[0])
        self.until_count(1)
        self.take()
        self.taskwire("failed", self.queue)
        self.taskwire("wait", self.queue)
        self.taskwire("delete", "-y", self.queue)
        self.taskwire("peek", self.queue, expect=78)

    @needs_terminal
    def test_it_deletes_no_more_tasks_than_it_has_shown(self):
        self.given(b"shown")
        keyboard, stdin = pty.openpty()
        deleting = subprocess.Popen(self.program("delete", self.queue), stdin=stdin, stderr=subprocess.PIPE)
        self.addCleanup(self.end, deleting)
        self.hear(deleting, "TASKS")
        self.publish(b"new")
        os.write(keyboard, b"y\n")
        self.finish(deleting, 75)
        self.assertEqual(self.count(), 2)

    def test_it_refuses_while_a_worker_is_connected_even_without_a_consumer(self):
        self.produce("task")
        self.taskwire("pause", self.queue)
        self.addCleanup(self.channel.exchange_delete, self.queue + ".paused")
        self.start(self.queue, "true")
        self.until_status(workers=1, consumers=0)
        self.assertIn("1 worker", self.taskwire("delete", "-y", self.queue, expect=75)[1])
        self.assertEqual(self.count(), 1)

    def test_it_refuses_beside_the_consumer_of_another_program(self):
        self.produce("held", "ready")
        other = self.connection.channel()
        other.basic_qos(prefetch_count=1)
        other.basic_consume(self.queue, lambda *_: None)
        self.until_status(workers=0, consumers=1, ready=1)
        self.assertIn("1 consumer", self.taskwire("delete", "-y", self.queue, expect=75)[1])
        other.close()
        self.until_count(2)
        self.assertTrue(self.exists(self.failed))

    @needs_terminal
    def test_it_shows_what_would_be_lost_and_asks(self):
        self.produce("a", "b")
        keyboard, stdin = pty.openpty()
        for answer, expect in ((b"\n", 1), (b"y\n", 0)):
            os.write(keyboard, answer)
            err = self.taskwire("delete", self.queue, input=None, stdin=stdin, expect=expect)[1]
            self.assertRegex(err, rf"{self.queue} +2\n{self.failed} +0\n")
            self.assertEqual(self.exists(self.queue), bool(expect))


class Overview(AdminCase):
    def test_failed_begins_with_a_summary_by_error(self):
        self.produce("1", "2", "3")
        self.work("--max-tasks", "3", "--retry", "none", self.queue, "--shell", 'echo "no user $(cat)" >&2; exit 3',
                  expect=1)
        self.assertRegex(self.taskwire("failed", self.queue)[0], r"^TASKS  ERROR\n +3  exit status 3: no user \*\n")
        self.assertNotIn("TASKS", self.taskwire("failed", self.queue, "ls")[0])

    def test_topology_takes_several_queues(self):
        definitions = json.loads(self.taskwire("topology", "a", "b", "--print", "json")[0])
        self.assertLessEqual({"a", "a.failed", "b", "b.failed"}, {each["name"] for each in definitions["queues"]})


if __name__ == "__main__":
    worker_support.main()
