#!/usr/bin/env python3
"""`taskwire cancel`, for tasks that wait in a queue and for tasks that a worker holds."""
import json
import os
import pty
import re
import shlex
import signal
import socket
import subprocess
import time
import uuid

import pika

import worker_support
from admin_support import WITHIN, AdminCase
from harness.process import spawn
from method_proxy import MethodProxy
from scripted_broker import PUBLISH
from worker_support import PATIENCE_S, until


class CancelCase(AdminCase):
    rungs_ms = (1000, 10000, 60000, 3600000)

    def put(self, *names, options=()):
        """Each name is the id and the body of a task."""
        lines = "".join(json.dumps({"id": each, "body": each}) + "\n" for each in names)
        self.taskwire("producer", "--create", "--jsonl", *options, self.queue, input=lines)

    def cancel(self, *arguments, **options):
        return self.taskwire("cancel", *WITHIN, self.queue, *arguments, **options)[1]

    def failures(self):
        lines = self.taskwire("failed", self.queue, "ls", "--json", "--limit", "0")[0].splitlines()
        return sorted((each["id"], each["error"]) for each in map(json.loads, lines))

    def assert_cancelled(self, *names):
        self.assertEqual(self.failures(), [(each, "cancelled") for each in sorted(names)])

    def until_outcomes(self, **expected):
        until(lambda: expected.items() <= self.status(*WITHIN)["workers"][0].items(), f"the outcomes {expected}")

    def start_producer(self, *bodies):
        return spawn(self, self.program("producer", "--create", "--wait", self.queue, *bodies),
                     stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)

    def start_blocked(self, *options):
        """Returns the gate, once the worker's first task waits there."""
        gate = self.gate()
        handler = f'while read -r ticket task; do {gate.shell()}; echo "task-done $ticket 0"; done'
        command = handler if "--stay-open" in options else f"{gate.shell()}; cat"
        self.worker = self.start(*options, self.queue, "--shell", command, stderr=subprocess.DEVNULL)
        gate.await_begun()
        self.until_status(workers=1)
        return gate


class InQueues(CancelCase):
    def test_the_other_tasks_keep_their_order(self):
        names = [f"t{number}" for number in range(1200)]
        self.put(*names, options=("--queue-type", "classic"))
        err = self.cancel("t0", "t700", "t1199", "nothing", expect=1)
        self.assertIn("cancelled 3 tasks: 3 ready", err)
        self.assertIn("has the id 'nothing'", err)
        self.assert_cancelled("t0", "t700", "t1199")
        self.assertEqual(self.bodies(), names[1:700] + names[701:1199])

    def test_the_other_retries_and_delayed_tasks_stay_on_time(self):
        self.put("retry", "bad-retry")
        first_at = time.time()
        self.work("--retry", "10s", "--jitter", "0", "--max-tasks", "2", self.queue, "false")
        self.put("delay", "bad-delay", options=("--delay", "10s"))
        last_at = time.time()
        out = self.taskwire("cancel", "--dry-run", "--match", "bad", self.queue)[0]
        self.assertEqual(out, f"bad-retry\tretrying\t{self.rung(10000)}\nbad-delay\tdelayed\t{self.rung(10000)}\n")
        time.sleep(max(0, last_at + 4 - time.time()))  # if cancel restarted the delays, they would end 4 s late
        self.assertIn("1 delayed, 1 retrying", self.cancel("--match", "bad", "-y"))
        out = self.work("--max-tasks", "2", self.queue, "--shell", 'echo "$TASK_ID $TASK_ATTEMPT $(date +%s.%N)"')[0]
        runs = [line.split() for line in out.splitlines()]
        self.assertEqual([each[:2] for each in runs], [[b"retry", b"2"], [b"delay", b"1"]])
        for each in runs:
            self.assertTrue(first_at + 10 <= float(each[2]) < last_at + 13.9, (first_at, last_at, each))
        self.assert_cancelled("bad-retry", "bad-delay")

    def test_a_retried_task_keeps_its_start_time(self):
        self.put("a", options=("--delay", "90m"))
        self.cancel("a")
        self.taskwire("failed", self.queue, "retry", "a")
        headers = self.take()[1].headers
        self.assertEqual(headers["task-routing-key"], self.queue)
        self.assertAlmostEqual(headers["task-not-before"] / 1000, time.time() + 5400, delta=60)

    def test_a_full_failed_queue_loses_nothing(self):
        self.put("a", "b", "c")
        full = self.queue + "-full"
        self.channel.queue_declare(full, durable=True, arguments={"x-max-length": 0, "x-overflow": "reject-publish"})
        self.addCleanup(self.channel.queue_delete, full)
        self.assertIn("did not accept", self.cancel("b", "--failed-queue", full, expect=75))
        self.assertEqual(self.bodies(), ["a", "b", "c"])

    def test_a_full_queue_is_named_as_the_obstacle(self):
        self.produce("--queue-type", "classic", *map(str, range(300)))
        self.set_policy(f"^{self.queue}$", {"max-length": 100, "overflow": "reject-publish"})
        self.assertRegex(self.cancel("--match", "^299", "-y", expect=75), "is full.*\n.*raise its max-length")
        self.until_count(300)

    def test_it_reports_tasks_that_the_broker_has_taken_back(self):
        address = f"{self.queue}.reply.{uuid.uuid4()}"
        self.put("a", options=("--reply-to", address))
        proxy = MethodProxy(self.broker)
        self.addCleanup(proxy.stop)

        def close_the_reader(method_id, frame):
            if method_id == PUBLISH and address.encode() in frame:  # the last step before the acknowledgement
                broken = proxy.break_consumers(self.queue)
                until(lambda: not broken & proxy.channels, "the end of the channel")
            return False

        proxy.refuses = close_the_reader
        self.broker = proxy.url
        self.assertIn("cancelled tasks may still run", self.cancel("a", expect=75))
        self.until_count(1)

    def test_it_searches_again_if_an_unknown_reader_has_held_tasks(self):
        self.put("a", "b", "c", "d", options=("--queue-type", "classic"))
        proxy = MethodProxy(self.broker)
        self.addCleanup(proxy.stop)
        held = []

        def hold_a_task_during_the_first_search(method_id, frame):
            if self.starts_a_pass(method_id, frame) and held:
                self.channel.basic_nack(held.pop())
                self.until_count(4)
            elif self.starts_a_pass(method_id, frame):
                held.append(self.channel.basic_get(self.queue)[0].delivery_tag)
            return False

        proxy.refuses = hold_a_task_during_the_first_search
        self.broker = proxy.url
        self.assertIn("cancelled 1 task", self.cancel("a"))

    def test_it_reports_tasks_that_were_chained_from_an_id(self):
        self.put("a.1", "a.2.10", "a.x", "a.", "ab.1", "b.1", "b")
        err = self.cancel("-v", "a", "b.1", expect=1)
        self.assertIn("2 tasks that --then", err)
        self.assertEqual(re.findall(r"not cancelled: (\S+) in", err), ["a.1", "a.2.10"])
        self.assert_cancelled("b.1")

    def test_retry_all_skips_the_cancelled_tasks_unless_they_are_selected(self):
        self.put("a", "b", "c")
        self.cancel("a")
        self.work("--exit-when-empty", "--retry", "none", self.queue, "false", expect=1)
        self.assertRegex(self.taskwire("failed", self.queue, "retry", "all")[1],
                         r"skipped 1 task that had been cancelled; --error \^cancelled .*\n2 retried\n$")
        self.work("--exit-when-empty", "--retry", "none", self.queue, "false", expect=1)
        self.assertEqual(self.taskwire("failed", self.queue, "retry", "all", "--error", ".")[1],
                         "3 retried, 1 of which had been cancelled\n")

    def test_it_stops_at_a_failed_queue_that_would_drop_tasks(self):
        self.channel.queue_declare(self.failed, durable=True, arguments={"x-max-length": 1})
        self.given(b"task", b"task")
        self.assertIn("limit of 1", self.taskwire("cancel", "-y", "--match", "task", self.queue, expect=75)[1])
        self.until_count(1)
        self.assertEqual(self.count(self.failed), 1)

    def test_a_queue_of_another_application_stays_foreign(self):
        self.channel.queue_declare(self.queue, durable=True, arguments={"x-queue-type": "classic"})
        self.publish(b"a", message_id="a")
        self.publish(b"b")
        self.until_count(2)
        self.assertIn("--failed-queue", self.cancel("a", expect=78))
        self.addCleanup(self.channel.queue_delete, self.queue + "-removed")
        self.cancel("a", "--failed-queue", self.queue + "-removed")
        self.assertIn("another application", self.taskwire("peek", self.queue)[1])
        self.channel.queue_declare(self.failed, durable=True)
        self.assertIn("cancelled 1 task", self.cancel("--match", "b", "-y"))

    def test_it_warns_of_a_task_that_may_be_running_unseen(self):
        self.put("peeked")
        self.taskwire("peek", self.queue)
        self.assertNotIn("may still be running", self.cancel("peeked"))
        self.put("a")
        with pika.BlockingConnection(pika.URLParameters(self.broker)) as lost:
            lost.channel().basic_get(self.queue)
        self.until_count(1)
        self.assertIn("may still be running", self.cancel("a"))

    def test_a_filter_needs_a_confirmation(self):
        self.put("a")
        self.assertIn("give the ids", self.cancel("-y", expect=64))
        self.assertIn("--match '*'", self.cancel("all", expect=64))
        self.assertIn("is a failed queue", self.taskwire("cancel", self.queue + ".failed", "a", expect=64)[1])
        self.assertIn("needs --yes", self.cancel("--match", "a", expect=64))
        for answer, status in ((b"n\n", 1), (b"y\n", 0)):
            self.assertEqual(self.count(), 1)
            keyboard, terminal = pty.openpty()
            self.addCleanup(os.close, keyboard)
            self.addCleanup(os.close, terminal)
            os.write(keyboard, answer)
            self.cancel("--match", "a", expect=status, input=None, stdin=terminal)
        self.assert_cancelled("a")

    def test_an_interrupted_producer_prints_the_command_for_its_own_tasks(self):
        self.put("other")
        producer = self.start_producer("a", "b")
        self.until_count(3)
        producer.send_signal(signal.SIGINT)
        line = re.search("taskwire (cancel .*)", producer.communicate(timeout=PATIENCE_S)[1])[1]
        self.assertIn("cancelled 2 tasks", self.taskwire(*shlex.split(line), "-y")[1])
        self.assertEqual(self.bodies(), ["other"])


class InWorkers(CancelCase):
    def test_an_unusable_api_cancels_nothing(self):
        self.put("a")
        self.start_blocked()
        with socket.socket() as closed:
            closed.bind(("127.0.0.1", 0))
            self.cancel("a", "--api-url", f"http://127.0.0.1:{closed.getsockname()[1]}", expect=69)
        self.assertIn("1 running", self.cancel("a"))

    def test_each_state_is_reported_and_a_retry_undoes_it(self):
        self.put("a", "b", "c", "d", "e", "f")
        gate = self.start_blocked("--stay-open", "--prefetch", "2", "--failed-queue", "drop")
        self.until_status(prefetched=1)
        out = self.taskwire("cancel", "--dry-run", *WITHIN, self.queue, "a", "b", "f")[0]
        self.assertEqual([line.split()[:2] for line in out.splitlines()],
                         [["a", "running"], ["b", "prefetched"], ["f", "ready"]])
        self.assert_cancelled()
        self.assertIn("3 tasks: 1 prefetched, 1 ready, 1 running", self.cancel("a", "b", "f"))
        self.assert_cancelled("a", "b", "f")
        self.taskwire("failed", self.queue, "retry", "a")
        gate.let_go(4)
        self.until_outcomes(done=4)
        self.assertEqual([self.take(self.queue + ".failed")[1].headers["task-attempt"] for _ in "bf"], [0, 0])

    def test_a_waiting_producer_gets_the_error(self):
        producer = self.start_producer("bad-1", "good", "bad-2")
        gate = self.start_blocked("--reply")
        self.until_count(2)
        self.cancel("--match", "bad", "-y")
        gate.let_go()
        out, err = producer.communicate(timeout=PATIENCE_S)
        self.assertEqual((producer.returncode, out.strip(), err.count("failed: cancelled")), (1, "good", 2), err)

    def test_long_selections_and_answers_take_several_roll_calls(self):
        names = [f"{number:0200}" for number in range(800)]
        self.put(*names)
        self.start_blocked("--stay-open", "--prefetch", "500")
        self.assertIn("cancelled 800 tasks", self.cancel("--id-file", "-", input="\n".join(names)))
        self.assert_cancelled(*names)

    def test_the_last_task_of_a_worker_is_found_by_the_id_that_status_shows(self):
        self.given(b"without an id")
        self.start_blocked("--once")
        name = self.status(*WITHIN)["workers"][0]["oldest_tasks"][0]["id"]
        self.assertIn("1 running", self.cancel(name))
        self.finish(self.worker, 1)
        self.assert_cancelled(name)

    def test_a_worker_can_opt_out(self):
        self.put("a", "b")
        gate = self.start_blocked("--no-cancel", "--once")
        self.assertIn(f":{self.worker.pid} did not take part (it has --no-cancel)", self.cancel("a", "b", expect=1))
        self.assertIn("no reachable task", self.cancel("--match", "a", "-y", expect=75))
        gate.let_go()
        self.finish(self.worker, 0)
        self.assert_cancelled("b")

    def test_a_selection_lasts_for_its_lifetime_and_a_malformed_one_is_ignored(self):
        self.put("a")
        gate = self.start_blocked()
        answers = []
        direct = "amq.rabbitmq.reply-to"
        self.channel.basic_consume(direct, lambda *each: answers.append(json.loads(each[3])), auto_ack=True)

        def ask(selection, lifetime_ms=60000):
            request = {"id": "1", "mode": "cancel", "lifetime_ms": lifetime_ms, "parts": 1, "selection": selection}
            self.channel.basic_publish("", self.queue + ".roll-call", json.dumps({"cancel": request}),
                                       pika.BasicProperties(reply_to=direct))
            until(lambda: self.connection.process_data_events() or answers, "an answer")
            return answers.pop().get("cancel")

        for each in ({}, [], None, {"ids": 1}, {"ids": ["a"], "unknown": 1}):
            self.assertIsNone(ask(each), each)
        gate.let_go(2)
        self.assertEqual(ask({"ids": ["b"]})["found"], [])
        self.put("b")
        self.until_outcomes(done=1, failed=1)
        self.assertEqual(ask({"ids": ["b"]}, lifetime_ms=1)["found"], [{"id": "b", "running": False}])
        self.put("b")
        self.until_outcomes(done=2, failed=1)


if __name__ == "__main__":
    worker_support.main()
