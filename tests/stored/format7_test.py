"""Format 7, of commit 1ac890dd (0.6.0): calls with their caller's timeout, and the marker of a new state queue."""
import json

import worker_support
from format4_test import MARKER, Format4Case

CALL_TIMEOUT = {"taskwire-call-timeout": 3_600_000}


class Tasks(Format4Case):
    def setUp(self):
        super().setUp()
        self.declare_work_queue("classic")

    def test_a_call_timeout_is_hidden_from_the_command(self):
        self.leave(self.queue, "call", CALL_TIMEOUT)
        body, variables = self.run_left_task()
        self.assertEqual("call", body)
        self.assertNotIn("3600000", variables.values())

    def test_a_call_timeout_is_kept_in_copies(self):
        self.leave(self.queue, "call", CALL_TIMEOUT)
        self.taskwire("worker", "--once", "--retry", "none", self.queue, "false", expect=1)
        self.until_count(1, self.failed)
        self.taskwire("failed", self.queue, "retry", "all")
        self.assert_has(CALL_TIMEOUT, self.next_message(self.queue)[0].headers)

    def test_a_call_timeout_does_not_reach_a_chained_task(self):
        target = self.declare_queue(self.queue + "-next", {"x-queue-type": "classic"})
        self.leave(self.queue, "call", CALL_TIMEOUT)
        self.taskwire("worker", "--once", "--then", target, self.queue, "cat")
        self.assertNotIn("taskwire-call-timeout", self.next_message(target)[0].headers)

    def test_a_call_timeout_in_json_lines_is_dropped(self):
        line = json.dumps({"body": "call", "headers": CALL_TIMEOUT | {"colour": "red"}})
        self.taskwire("producer", "--jsonl", self.queue, input=line + "\n")
        headers = self.next_message(self.queue)[0].headers
        self.assertEqual(("red", None), (headers["colour"], headers.get("taskwire-call-timeout")))

    def test_a_refused_reply_is_discarded_after_the_call_timeout(self):
        full = self.declare_reply_queue({"x-queue-type": "classic", "x-max-length": 0, "x-overflow": "reject-publish"})
        self.store(self.queue, "a", correlation_id="1", reply_to=full, headers={"taskwire-call-timeout": 1})
        self.taskwire("worker", "--reply", "--once", self.queue, "cat")
        self.assertEqual((0, 0), (self.count(), self.count(self.failed)))


class Schedules(Format4Case):
    def test_the_marker_of_the_creator_explains_a_missing_history(self):
        self.declare_work_queue("classic")
        self.declare_state()
        self.leave_state(MARKER, "created")
        log = self.run_scheduler("@yearly", self.queue, "report")
        self.assertEqual([], [each for each in log if each["level"] in ("warning", "error")])


if __name__ == "__main__":
    worker_support.main()
