"""taskwire purge: which tasks it deletes, and what it reports about the others."""
import os
import pty

import worker_support
from admin_support import AdminCase
from terminal import needs_terminal


class Purge(AdminCase):
    rungs_ms = (3_600_000,)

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
        self.assert_no_task_survives()

    def test_an_ordinary_queue_may_be_classic(self):
        self.given(b"a", b"b")
        self.assert_no_task_survives("--shared-jobs", "1")

    def test_options_choose_what_is_deleted(self):
        self.produce("fails")
        self.work("--once", "--retry", "none", self.queue, "false", expect=1)
        self.produce("--delay", "1h", "later")
        self.produce("a", "b")
        self.assertIn("needs --yes", self.taskwire("purge", self.queue, expect=64)[1])
        self.assertIn("deleted 2 ready tasks", self.taskwire("purge", "-y", self.queue)[1])
        self.until_status(ready=0, waiting=1, failed=1)
        self.assertIn("0 ready, 1 waiting and 1 failed", self.taskwire("purge", "-y", "--all", self.queue)[1])
        self.until_status(ready=0, waiting=None, failed=0)

    def test_it_deletes_only_what_was_named(self):
        self.produce("a", "b")
        self.produce("--delay", "1h", "later")
        self.taskwire("producer", self.failed, "broken")
        self.assertIn("still has 2 ready tasks", self.taskwire("purge", "-y", "--failed", self.queue)[1])
        self.until_status(ready=2, waiting=1, failed=0)
        self.taskwire("purge", "-y", "--waiting", self.queue)
        self.until_status(ready=2, waiting=None)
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

    def test_a_quiet_purge_reports_the_ready_tasks_that_it_leaves(self):
        self.produce("a")
        self.assertIn("1 ready task", self.taskwire("purge", "-qy", "--failed", self.queue)[1])

    def test_a_failed_queue_that_may_be_shared_must_be_named(self):
        shared = self.queue + "-shared"
        self.addCleanup(self.channel.queue_delete, shared)
        self.produce("fails")
        self.work("--once", "--retry", "none", "--failed-queue", shared, self.queue, "false", expect=1)
        settings = os.environ | {"TASKWIRE_FAILED_QUEUE": shared}
        self.assertIn("rm all", self.taskwire("purge", "-y", "--all", self.queue, env=settings, expect=64)[1])
        self.assertIn("deleted 1 failed", self.taskwire("purge", "-y", "--failed", "--failed-queue", shared,
                                                        self.queue, env=settings)[1])
        self.taskwire("purge", "-y", "--all", self.queue, env=os.environ | {"TASKWIRE_FAILED_QUEUE": "drop"})

    def test_purge_warns_of_a_failed_queue_that_it_does_not_purge(self):
        self.produce()
        self.assertIn("without --failed", self.taskwire("purge", "-y", "--failed-queue", "other", self.queue)[1])


if __name__ == "__main__":
    worker_support.main()
