"""taskwire wait returns when no task is ready, running or waiting, and says why it still waits."""
import os
import pty
import subprocess

import worker_support
from admin_support import WITHIN, AdminCase
from harness.process import spawn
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
        self.channel.queue_delete(*report["lease_queues"])
        self.finish(waiting, 0)

    def test_it_finds_the_retry_of_a_worker_that_has_left_and_so_does_purge(self):
        self.produce("task")
        self.work("--once", "--retry", "30m", self.queue, "false", expect=75)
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


if __name__ == "__main__":
    worker_support.main()
