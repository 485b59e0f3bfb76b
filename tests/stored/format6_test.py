"""Format 6, of commit 5bfd1a2d (0.5.0): copies with the time at which they were made, and quorum reply queues."""
import time

import worker_support
from format1_test import FAILURE, ID
from format4_test import Format4Case

SEEN = {"task-seen-by": "d5a23a3e3e87@1600000000000"}
REPLY_QUEUE = {"x-queue-type": "quorum", "x-expires": 86_400_000, "x-overflow": "reject-publish",
               "x-consumer-disconnected-timeout": 1000}


class Tasks(Format4Case):
    def setUp(self):
        super().setUp()
        self.declare_work_queue("classic")

    def test_copied_within_its_work_queue(self):
        self.leave(self.queue, "copy", SEEN)
        self.assertEqual("copy", self.run_left_task()[0])

    def test_copied_within_the_failed_queue(self):
        self.leave_counted(self.failed, "copy", FAILURE | SEEN | self.origin)
        self.taskwire("failed", self.queue, "retry", "all")
        self.assertNotIn("@", self.next_message(self.queue)[0].headers["task-seen-by"], "it has changed its queue")

    def test_a_further_copy_keeps_the_marker_and_has_its_own_time(self):
        self.leave(self.queue, "copy", SEEN)
        start_ms = int(time.time() * 1000)
        self.assert_has({"id": ID}, *self.json_of("peek", "--json", "--match", "copy", self.queue))
        markers, time_ms = self.next_message(self.queue)[0].headers["task-seen-by"].split("@")
        self.assertRegex(markers, "^([0-9a-f]{12})+d5a23a3e3e87$")
        self.assertTrue(start_ms <= int(time_ms) <= time.time() * 1000, time_ms)

    def test_a_call_with_a_quorum_reply_queue(self):
        replies = self.declare_reply_queue(REPLY_QUEUE)
        self.leave(self.queue, "a", {}, correlation_id="1", reply_to=replies)
        self.taskwire("worker", "--reply", "--once", self.queue, "cat")
        properties, body = self.next_message(replies)
        self.assertEqual(("1", b"a"), (properties.correlation_id, body))


class Replies(Format4Case):
    def test_in_a_quorum_queue(self):
        producer, [task] = self.start_caller(1, "--reply-queue-type", "quorum", "a")
        self.declare_queue(task.reply_to, REPLY_QUEUE)
        self.leave_reply(task, "b", {"reply-status": 0, "reply-attempt": 1})
        self.assertEqual(b"b", self.finish(producer, 0)[0])


if __name__ == "__main__":
    worker_support.main()
