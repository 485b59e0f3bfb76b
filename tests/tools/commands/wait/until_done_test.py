"""taskwire wait and --exit-when-empty end only when no task is left, and say why they still wait."""
import os
import pty
import signal
import subprocess
import time

import pika

import worker_support
from admin_support import WITHIN, AdminCase
from harness.process import spawn
from method_proxy import MethodProxy
from terminal import needs_terminal, shown_on
from worker_support import until


class Wait(AdminCase):
    rungs_ms = (1_800_000,)

    def start_waiting(self, **options):
        return spawn(self, self.program("wait", self.queue), **({"stderr": subprocess.PIPE} | options))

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
        report, = self.status(*WITHIN)["workers"]
        worker.kill()
        foreign.close()
        self.assertRaises(subprocess.TimeoutExpired, waiting.wait, 3)
        self.channel.queue_delete(self.queue + ".lease.markers")
        self.assertRaises(subprocess.TimeoutExpired, waiting.wait, 2)
        self.channel.queue_delete(*report["lease_queues"])
        self.finish(waiting, 0)

    def test_it_finds_the_retry_of_a_worker_that_has_left_and_so_does_purge(self):
        self.produce("task")
        self.work("--once", "--retry", "30m", self.queue, "false", expect=75)
        self.taskwire("wait", "--timeout", "3s", self.queue, expect=75)
        self.assertIn("1 waiting", self.taskwire("purge", "--waiting", "-y", self.queue)[1])

    def test_a_retry_with_a_delay_that_is_not_round_is_found_and_runs_on_time(self):
        self.rungs_ms = (1000,)
        self.produce("task")
        start = time.monotonic()
        self.work("--once", "--retry", "4700ms", "--jitter", "0", self.queue, "false", expect=75)
        self.taskwire("wait", "--timeout", "2s", self.queue, expect=75)
        self.assertEqual(self.work("--exit-when-empty", self.queue, "printenv", "TASK_ATTEMPT")[0], b"2\n")
        self.assertGreater(time.monotonic() - start, 4.7)
        self.assertFalse(self.exists(self.rung(4700)))

    def test_retry_finds_a_queue_of_such_a_delay_that_an_earlier_release_has_filled(self):
        self.rungs_ms = (4_620_000,)
        self.produce()
        self.channel.queue_declare(self.rung(4_620_000), durable=True, arguments=self.rung_arguments(4_620_000))
        self.taskwire("producer", self.rung(4_620_000), "task")
        self.taskwire("wait", "--retry", "77m", "--timeout", "3s", self.queue, expect=75)
        self.assertIn("1 waiting", self.taskwire("purge", "--waiting", "--retry", "77m", "-y", self.queue)[1])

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


class ExitWhenEmpty(AdminCase):
    rungs_ms = (300_000,)

    def test_a_missing_queue_is_created_only_on_request(self):
        self.assertRegex(self.work("--exit-when-empty", self.queue, "true", expect=78)[1],
                         f"(?s)'{self.queue}' does not exist.*--create")
        self.assertFalse(self.exists(self.queue) or self.exists(self.failed))
        for option in ("--create", "--bind=amq.topic:" + self.queue):
            self.assertIn("created queue", self.work("--exit-when-empty", option, self.queue, "true")[1])
            self.channel.queue_delete(self.queue)

    def test_it_finds_the_retry_of_a_worker_with_another_round_delay(self):
        self.produce("task")
        self.work("--once", "--retry", "5m", self.queue, "false", expect=75)
        self.assertIsNone(self.status()["waiting"])
        self.assertEqual(self.status("--retry", "5m")["waiting"], 1)
        worker = self.start("--exit-when-empty", self.queue, "cat")
        self.hear(worker, f"retries in '{self.rung(300_000)}'")
        self.taskwire("move", "--retries", self.queue)
        self.assertEqual(self.finish(worker, 0)[0], b"task\n")


class Outages(AdminCase):
    rungs_ms = (600_000,)

    def setUp(self):
        super().setUp()
        self.produce()
        self.channel.confirm_delivery()

    def on_server(self, call):
        """Evaluates Erlang in which `S` is the queue's only Raft server."""
        return self.rabbitmqctl("eval", f"S = {{'%2F_{self.queue}', node()}}, {call}.")

    def given_retry(self):
        self.channel.queue_declare(self.rung(600_000), durable=True, arguments=self.rung_arguments(600_000))
        self.channel.basic_publish("", self.rung(600_000), b"task", pika.BasicProperties(headers={"task-attempt": 2}))

    def end_its_wait(self):
        method = self.channel.basic_get(self.rung(600_000))[0]
        self.channel.basic_reject(method.delivery_tag, requeue=False)

    def hide_retry_from(self, process):
        self.on_server("ok = ra:stop_server(quorum_queues, S)")
        try:
            self.end_its_wait()
            self.hear(process, f"'{self.queue}' has no responsive leader")
        finally:
            self.on_server("ok = ra:restart_server(quorum_queues, S)")

    def start_behind_proxy(self, *command):
        self.proxy = MethodProxy(self.broker)
        self.addCleanup(self.proxy.stop)
        return spawn(self, self.command("--exit-when-empty", self.queue, *command, url=self.proxy.url),
                     stdout=subprocess.PIPE, stderr=subprocess.PIPE)

    def test_wait_allows_for_a_retry_that_came_due_without_a_leader(self):
        self.given_retry()
        waiting = spawn(self, self.program("wait", self.queue), stderr=subprocess.PIPE)
        self.hear(waiting, "no worker is taking tasks")
        self.hide_retry_from(waiting)
        self.hear(waiting, "tasks came due, but did not return")

    def test_a_worker_allows_for_a_retry_that_came_due_without_a_leader(self):
        self.given_retry()
        worker = self.start("--exit-when-empty", self.queue, "cat")
        self.hear(worker, "waiting for the delayed tasks and retries")
        self.hide_retry_from(worker)
        self.hear(worker, "waiting up to four minutes")

    def test_a_worker_waits_after_a_lost_connection_only_until_the_retry_is_back(self):
        self.given_retry()
        worker = self.start_behind_proxy("cat")
        self.hear(worker, "waiting for the delayed tasks and retries")
        worker.send_signal(signal.SIGSTOP)
        self.proxy.reset_connections()
        held = self.channel.basic_get(self.rung(600_000))[0]  # now it is in no count
        worker.send_signal(signal.SIGCONT)
        self.hear(worker, "waiting up to four minutes")
        self.channel.basic_reject(held.delivery_tag, requeue=False)
        self.assertEqual(self.finish(worker, 0)[0], b"task")

    def test_an_outage_without_retries_does_not_hold_up_a_worker(self):
        gate = self.gate()
        self.produce("task")
        worker = self.start_behind_proxy("--shell", gate.shell())
        gate.await_begun()
        self.proxy.reset_connections()
        self.hear(worker, "reconnected")
        gate.let_go()
        self.assertNotIn("waiting up to", self.finish(worker, 0)[1])

    def test_a_worker_does_not_believe_a_leader_without_a_majority(self):
        gate = self.gate()
        self.produce("task")
        worker = self.start("--exit-when-empty", self.queue, "--shell", gate.shell())
        gate.await_begun()
        self.on_server("{ok, _, _} = ra:add_member(S, {absent, node()}, 2000)")
        gate.let_go()
        self.hear(worker, f"cannot know whether '{self.queue}' is empty")


if __name__ == "__main__":
    worker_support.main()
