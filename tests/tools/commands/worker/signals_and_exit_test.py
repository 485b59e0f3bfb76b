#!/usr/bin/env python3
"""How taskwire worker ends: signals, limits, and its messages when the broker refuses."""
import os
import pty
import signal
import termios
import time

import pika

import signals
import worker_support
from method_proxy import MethodProxy
from scripted_broker import CONSUME, DECLARE
from terminal import needs_terminal, shown_on
from worker_support import Gate, WorkerCase


class Signals(WorkerCase):
    def begin(self, *arguments, prefix=""):
        """A worker that has begun the first of two tasks."""
        self.gate = Gate(self.folder.name)
        self.given(b"1", b"2")
        process = self.start(*arguments, self.queue, "--shell", prefix + self.gate.shell())
        self.gate.await_begun()
        return process

    def test_the_first_lets_the_task_finish(self):
        # 130, so that a shell's loop ends, too.
        for number, expect in ((signal.SIGTERM, 0), (signal.SIGINT, 130), (signal.SIGHUP, 0)):
            with self.subTest(number):
                process = self.begin()
                process.send_signal(number)
                line = process.stderr.readline().decode()
                self.assertIn("shutting down; waiting for 1 task (", line)
                self.assertIn(number.name[3:], line)
                self.gate.let_go()
                _, err = self.finish(process, expect=expect)
                self.assertIn("1 ok, 0 failed, 0 returned", err)
                self.until_count(1)
                self.channel.queue_purge(self.queue)

    def test_a_stop_after_a_lost_connection_during_the_start_is_no_error(self):
        self.given(b"task")
        proxy = MethodProxy(self.broker)
        self.addCleanup(proxy.stop)
        self.broker = proxy.url
        for request in (DECLARE, CONSUME):
            with self.subTest(request):
                proxy.refuses = lambda which, _frame: which == request
                process = self.start("--no-roll-call", self.queue, "cat")
                self.hear(process, "trying again")
                process.terminate()
                self.finish(process, expect=0)

    def test_signals_that_arrive_together_count_as_one(self):
        process = self.begin()
        for number in (signal.SIGSTOP, signal.SIGTERM, signal.SIGHUP, signal.SIGCONT):
            process.send_signal(number)
        self.hear(process, "shutting down")
        self.gate.let_go()
        self.assertIn("1 ok, 0 failed, 0 returned", self.finish(process, expect=0)[1])

    def test_the_second_hands_the_task_back(self):
        process = self.begin()
        process.send_signal(signal.SIGINT)
        process.stderr.readline()
        signals.send_another(process, signal.SIGINT)
        _, err = self.finish(process, expect=130)
        self.assertIn("INT: terminating 1 task (", err)
        self.assertIn("0 ok, 0 failed, 1 returned", err)
        self.until_count(2)

    def test_a_task_that_was_handed_back_is_the_same_to_the_next_worker(self):
        """It comes back as a copy: no broker counts that as a failed delivery."""
        self.declare()
        self.channel.queue_bind(self.queue, "amq.topic", "images.#")
        self.channel.basic_publish("amq.topic", "images.png", b"task",
                                   pika.BasicProperties(message_id="m-1", headers={"colour": "blue"}))
        gate = Gate(self.folder.name)
        process = self.start(self.queue, "--shell", gate.shell())
        gate.await_begun()
        for _ in range(2):
            signals.send_another(process, signal.SIGTERM)
            process.stderr.readline()
        self.finish(process, expect=143)
        method, properties, _ = self.take()
        self.assertFalse(method.redelivered)
        self.channel.basic_publish("", self.queue, b"task", properties)
        out, _ = self.work(
            "--once", self.queue, "--shell", "echo $TASK_ID $TASK_ATTEMPT $TASK_REDELIVERED "
            "$TASK_EXCHANGE $TASK_ROUTING_KEY $TASK_H_COLOUR")
        self.assertEqual(out, b"m-1 1 1 amq.topic images.png blue\n")

    def test_a_child_that_ignores_term_is_killed(self):
        process = self.begin("--kill-after", "100ms", prefix="trap '' TERM; ")
        process.send_signal(signal.SIGTERM)
        process.stderr.readline()
        signals.send_another(process, signal.SIGTERM)
        _, err = self.finish(process, expect=143)
        self.assertIn("0 ok, 0 failed, 1 returned", err)
        self.until_count(2)

    def test_the_third_ends_at_once(self):
        process = self.begin()
        for _ in range(2):
            signals.send_another(process, signal.SIGTERM)
            process.stderr.readline()
        self.finish(process, expect=143)
        self.channel.queue_purge(self.queue)
        self.publish(b"1")
        stubborn = self.start("--kill-after", "1h", self.queue, "--shell",
                              f"trap '' TERM; {self.gate.shell()}")
        self.gate.await_begun()
        for _ in range(2):
            signals.send_another(stubborn, signal.SIGTERM)
            stubborn.stderr.readline()
        signals.send_another(stubborn, signal.SIGTERM)
        self.finish(stubborn, expect=143)
        self.until_count(1)

    def test_patience_with_a_drain_can_end(self):
        process = self.begin("--drain-timeout", "100ms")
        process.send_signal(signal.SIGTERM)
        _, err = self.finish(process, expect=75)
        self.assertIn("--drain-timeout has expired: terminating 1 task (", err)
        self.until_count(2)

    def test_a_terminated_command_that_exits_with_0_does_not_wait_for_its_reader(self):
        process = self.begin("--drain-timeout", "100ms", prefix="trap 'exit 0' TERM; head -c 200000 <(yes); ")
        process.send_signal(signal.SIGTERM)
        self.assertEqual(process.wait(timeout=30), 75)
        process.communicate()
        self.until_count(2)

    def test_an_idle_worker_ends_at_once(self):
        self.declare()
        process = self.start("-v", self.queue, "cat")
        self.assertIn(b"working on", process.stderr.readline())
        process.send_signal(signal.SIGTERM)
        self.finish(process, expect=0)

    def test_hangup_ignored_stays_ignored(self):
        self.given(b"task")
        gate = Gate(self.folder.name)
        process = self.start("--once", self.queue, "--shell", gate.shell(),
                             preexec_fn=lambda: signal.signal(signal.SIGHUP, signal.SIG_IGN))
        gate.await_begun()
        process.send_signal(signal.SIGHUP)
        gate.let_go()
        _, err = self.finish(process, expect=0)
        self.assertNotIn("waiting for", err)

    def test_a_command_ignores_no_signal_that_the_worker_does(self):
        self.given(b"task")
        ignored = (signal.SIGUSR1, signal.SIGRTMIN, signal.SIGRTMAX)
        process = self.start("--once", self.queue, "grep", "SigIgn", "/proc/self/status",
                             preexec_fn=lambda: [signal.signal(each, signal.SIG_IGN) for each in ignored])
        mask = int(self.finish(process, expect=0)[0].split()[1], 16)
        self.assertEqual([each for each in (*ignored, signal.SIGPIPE) if mask >> (each - 1) & 1], [])


class Limits(WorkerCase):
    def test_once_is_one_task(self):
        self.given(b"1", b"2")
        out, _ = self.work("--once", "-j", "4", self.queue, "cat")
        self.assertEqual(out, b"1")
        self.until_count(1)

    def test_max_tasks_of_several_slots(self):
        self.given(*[b"x"] * 10)
        out, err = self.work("--max-tasks", "7", "-j", "3", self.queue, "cat")
        self.assertEqual(out, b"x" * 7)
        self.assertIn("7 ok, 0 failed", err)
        self.until_count(3)

    def test_idle_for_long_enough(self):
        self.given(b"1")
        out, err = self.work("-v", "--exit-when-idle", "2s", self.queue, "cat")
        self.assertEqual(out, b"1")
        self.assertIn("no task for 2.0s", err)

    def test_idle_counts_from_the_end_of_a_task(self):
        self.given(b"1")
        out, _ = self.work("--exit-when-idle", "1s", self.queue, "--shell", "sleep 1.5; date +%s.%N")
        self.assertGreaterEqual(time.time() - float(out), 1)

    def test_idle_counts_once_after_a_task_that_comes_later(self):
        self.declare()
        process = self.start("-v", "--exit-when-idle", "5s", self.queue, "date", "+%s.%N")
        self.hear(process, "working on")
        self.publish(b"1")
        out, _ = self.finish(process, expect=0)
        self.assertLess(time.time() - float(out), 9)

    def test_time_that_is_left_holds_up_no_end(self):
        self.given(b"1")
        out, _ = self.work("--once", "--max-time", "1h", self.queue, "cat")
        self.assertEqual(out, b"1")

    def test_time_is_up_but_not_for_what_runs(self):
        gate = Gate(self.folder.name)
        self.given(b"1", b"2")
        process = self.start("-v", "--max-time", "4s", self.queue, "--shell",
                             f"{gate.shell()}; cat")
        gate.await_begun()
        next(line for line in process.stderr if b"--max-time has expired" in line)
        gate.let_go()
        out, _ = self.finish(process, expect=0)
        self.assertEqual(out, b"1")
        self.until_count(1)

    def test_a_max_time_of_zero_starts_and_stops(self):
        self.given(b"1", b"2")
        out, err = self.work("--max-time", "0", self.queue, "cat")
        self.assertIn(f"{len(out)} ok, 0 failed", err)
        self.until_count(2 - len(out))

    def test_a_max_time_that_expires_during_the_start_is_reported(self):
        _, err = self.work("-q", "--max-time", "200ms", self.queue, "cat", expect=75, url="amqp://127.0.0.1:1")
        self.assertIn("--max-time expired before the worker could take tasks from 127.0.0.1:1", err)

    def test_the_command_can_stop_the_worker(self):
        self.given(b"1", b"2")
        out, err = self.work("--stop-codes", "99", self.queue, "--shell", "cat; exit 99")
        self.assertEqual(out, b"1")
        self.assertIn("requested this with exit status 99", err)
        self.until_count(1)

    def test_stop_codes_are_chosen(self):
        self.given(b"1", b"2")
        self.work("--stop-codes", "3,40-42", self.queue, "--shell", "exit 41")
        self.until_count(1)

    def test_empty_waits_for_what_runs(self):
        gate = Gate(self.folder.name)
        self.given(b"1")
        process = self.start("--exit-when-empty", "-j", "2", self.queue, "--shell", gate.shell())
        gate.await_begun()
        self.publish(b"2")
        gate.await_begun()
        gate.let_go(2)
        _, err = self.finish(process, expect=0)
        self.assertIn("2 ok", err)


class Refusals(WorkerCase):
    def refused(self, *arguments, expect, url=None):
        out, err = self.work(*arguments, expect=expect, url=url)
        self.assertEqual(out, b"")
        return err

    def where(self):
        return self.broker.split("@")[1].rstrip("/")

    def test_a_wrong_password(self):
        err = self.refused(self.queue, expect=77, url=f"amqp://guest:secret@{self.where()}")
        self.assertEqual(err, f"taskwire worker: login refused for user 'guest' at {self.where()}\n"
                              "  check the user and the password in the URL; 'guest' works only "
                              "from localhost\n")

    def test_no_broker(self):
        err = self.refused("--reconnect", "no", self.queue, expect=69, url="amqp://127.0.0.1:1")
        self.assertEqual(err, "taskwire worker: no broker at 127.0.0.1:1\n"
                              "  is RabbitMQ running? set --url or $AMQP_URL\n")

    def test_no_such_vhost(self):
        err = self.refused(self.queue, expect=77, url=f"{self.broker}nov")
        self.assertIn("no vhost 'nov'", err)

    def test_no_such_queue(self):
        err = self.refused("--must-exist", self.queue, expect=78)
        self.assertIn(f"queue '{self.queue}' does not exist\n  remove --must-exist", err)

    def test_no_queue_for_failed_tasks(self):
        self.declare()
        err = self.refused("--must-exist", self.queue, "true", expect=78)
        self.assertIn(f"queue '{self.failed}', for tasks that fail, does not exist", err)

    def test_a_queue_that_is_deleted_under_it(self):
        """Nobody else can get the task, so it may finish."""
        for policy in ("retry", "stop"):
            with self.subTest(policy):
                gate = Gate(self.folder.name)
                self.given(b"task", message_id="m-1")
                process = self.start("--on-cancel", policy, self.queue, "--shell", gate.shell())
                gate.await_begun()
                self.channel.queue_delete(self.queue)
                self.assertIn(f"queue '{self.queue}' was deleted",
                              process.stderr.readline().decode())
                self.assertIn(b"restart the worker", process.stderr.readline())
                self.assertIn(b"waiting for 1 task (m-1)", process.stderr.readline())
                gate.let_go()
                _, err = self.finish(process, expect=78)
                self.assertIn("task m-1 has ended; its queue was deleted while it ran", err)
                self.assertIn("1 ok, 0 failed, 0 returned", err)

    def test_a_queue_that_is_deleted_and_created_again_under_it(self):
        gate = Gate(self.folder.name)
        self.addCleanup(gate.close)
        self.given(b"task", message_id="m-1")
        process = self.start(self.queue, "--shell", gate.shell())
        gate.await_begun()
        process.send_signal(signal.SIGSTOP)
        self.channel.queue_delete(self.queue)
        self.given()
        process.send_signal(signal.SIGCONT)
        self.assertRegex(self.hear(process, "task m-1"), "terminating it, .* deleted and created again")
        self.assertIn(b"publish the task again", process.stderr.readline())

    def test_with_must_exist_a_restart_is_no_remedy_for_a_deleted_queue(self):
        gate = Gate(self.folder.name)
        self.addCleanup(gate.close)
        self.given(b"task")
        self.channel.queue_declare(self.failed, durable=True)
        process = self.start("--must-exist", self.queue, "--shell", gate.shell())
        gate.await_begun()
        self.channel.queue_delete(self.queue)
        self.hear(process, "was deleted")
        self.assertEqual(process.stderr.readline(), b"  create it again, and then restart the worker\n")
        gate.let_go()
        self.finish(process, expect=78)

    def test_wrong_usage(self):
        for arguments, what in [((), "QUEUE is missing"), (("--bogus", "q"), "unknown option '--bogus'"),
                                (("-j", "0", "q"), "'0' is not a number from 1 to 1000"),
                                (("q", "--shell", "true", "cat"), "'cat'; --shell already gives the command")]:
            with self.subTest(arguments):
                self.assertIn(what, self.refused(*arguments, expect=64))


class Terminal(WorkerCase):
    def test_a_status_line_where_it_is_asked_for(self):
        gate = Gate(self.folder.name)
        self.given(b"1")
        process = self.start("--once", "--progress", "bar", self.queue, "--shell", gate.shell())
        shown = b""
        while b"1/1 busy" not in shown:
            more = os.read(process.stderr.fileno(), 4096)
            self.assertTrue(more, shown)
            shown += more
        gate.let_go()
        self.finish(process, expect=0)

    @needs_terminal
    def test_a_status_line_and_a_summary(self):
        gate = Gate(self.folder.name)
        self.given(b"1", b"2")
        master, slave = pty.openpty()
        process = self.start("--once", "--color", "never", self.queue, "--shell",
                             f"echo hello >&2; {gate.shell()}", stderr=slave,
                             env={**os.environ, "TERM": "xterm"})
        os.close(slave)
        shown = b""
        while b"1/1 busy" not in shown:
            shown += os.read(master, 4096)
        termios.tcsetwinsize(master, (24, 16))
        while b"\x1b[Kok 0  failed 0\r" not in shown:
            shown += os.read(master, 4096)
        gate.let_go()
        shown += shown_on(master)
        self.finish(process, expect=0)
        self.assertIn(b"hello\r\n", shown)
        self.assertRegex(shown.decode().split("\r")[-2], "1 ok, 0 failed, 0 returned in ")


if __name__ == "__main__":
    worker_support.main()
