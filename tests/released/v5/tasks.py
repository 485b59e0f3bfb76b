"""Tasks as main eb07a5e left them in queues, in the states that v4 lacks: cancelled, and copied within a
retry queue; and today's tasks in these states, as the tools of that release read them.
"""
import json
import os
import sys
import time
import uuid

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "v3"))
from support import Case, main, v1  # noqa: E402
from v3 import peers  # noqa: E402

HOUR_MS = 3_600_000
SEEN = {"task-seen-by": "d5a23a3e3e87"}
CANCELLED = {
    "task-attempt": 0, "task-error": "cancelled", "task-exchange": "", "task-failed-at": v1.WHEN,
    "task-first-failed-at": v1.WHEN, "task-history": "2026-12-22T14:45:36Z vm attempt 0: cancelled\n",
    "task-host": "vm"}


class Tasks(Case):
    def setUp(self):
        super().setUp()
        self.declare_work_queue("classic")
        self.failed = self.queue + ".failed"
        self.origin = {"task-queue": self.queue, "task-routing-key": self.queue}

    def leave_counted(self, queue, body, headers, **properties):
        """A quorum queue can count a task later than it confirms it."""
        count = self.count(queue)
        self.leave(queue, body, headers, **properties)
        self.until(lambda: self.count(queue) > count, f"the task in {queue}")

    def retry_queue(self):
        return self.declare_waiting(f"{self.queue}.retry.{HOUR_MS}", HOUR_MS)

    def test_cancelled_before_its_first_attempt(self):
        self.leave_counted(self.failed, "cancelled", CANCELLED | self.origin)
        self.assert_has({"id": v1.ID, "attempts": 0, "error": "cancelled"},
                        json.loads(self.taskwire("failed", self.queue, "ls", "--json")))
        self.taskwire("failed", self.queue, "retry", "all", "--error", "^cancelled")
        body, found = self.work()
        self.assertEqual(("cancelled", "1"), (body, found["TASK_ATTEMPT"]))

    def test_cancelled_while_it_was_delayed(self):
        self.addCleanup(self.channel.queue_delete, self.queue + ".retry.86400000")
        self.leave_counted(self.failed, "delayed", CANCELLED | self.origin | {"task-not-before": v1.LATER})
        self.taskwire("failed", self.queue, "retry", "all")
        self.assertEqual([v1.ID, "delayed"], self.taskwire("cancel", "--dry-run", self.queue, v1.ID).split()[:2])

    def test_cancelled_today_with_its_reply(self):
        replies = self.declare(f"{self.queue}.reply.{uuid.uuid4()}", peers.REPLY_QUEUE)
        self.leave(self.queue, "call", {"colour": "red"}, reply_to=replies, correlation_id="1")
        self.taskwire("cancel", self.queue, v1.ID)
        properties, body = self.take(self.failed)
        self.assertEqual((b"call", v1.ID, 2), (body, properties.message_id, properties.delivery_mode))
        self.assert_has({"task-attempt": 0, "task-error": "cancelled", "colour": "red", **self.origin},
                        properties.headers)
        properties, body = self.take(replies)
        self.assertEqual((b"", "1"), (body, properties.correlation_id))
        self.assert_has({"reply-task-id": v1.ID, "taskwire-error": "cancelled", "reply-attempt": 1}, properties.headers)
        self.assertNotIn("reply-status", properties.headers)

    def test_copied_within_their_retry_queue_and_due(self):
        waiting, copied = self.retry_queue(), SEEN | {"x-death-leaves-at": 1600000000000}
        self.leave(waiting, "retry", v1.FAILURE | self.origin | copied, expiration="1")
        self.leave(waiting, "delayed", copied | {"task-not-before": 1600000000000}, expiration="1")
        out = self.taskwire("worker", "--max-tasks", "2", self.queue, "--shell", 'echo "$TASK_ATTEMPT $(cat)"')
        self.assertEqual(["1 delayed", "2 retry"], sorted(out.splitlines()))

    def test_a_further_copy_keeps_the_end_of_the_wait(self):
        waiting, end_ms = self.retry_queue(), int(time.time() * 1000) + HOUR_MS // 2
        headers = {"task-not-before": v1.LATER, "x-death-due-in": 1_800_000, "x-death-leaves-at": end_ms}
        self.leave_counted(waiting, "delayed", SEEN | headers, expiration="3599907")
        self.taskwire("cancel", self.queue, "another", expect=1)
        properties, _ = self.take(waiting)
        self.assert_has(headers, properties.headers)
        self.assertAlmostEqual(HOUR_MS / 2, int(properties.expiration), delta=HOUR_MS / 10)

    def test_a_retry_that_is_moved_keeps_its_attempt(self):
        self.leave_counted(self.retry_queue(), "retry", v1.FAILURE | self.origin, expiration="3488738")
        self.taskwire("move", "--retries", "--unchecked", self.queue)
        properties, _ = self.take(self.queue)
        self.assertIsNone(properties.expiration)
        self.assert_has({"task-attempt": 1, "task-error": "exit status 3: why", **self.origin}, properties.headers)


if __name__ == "__main__":
    main()
