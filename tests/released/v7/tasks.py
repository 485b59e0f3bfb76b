"""Tasks as main 1ac890dd left them in queues, in the state that v6 lacks: with their caller's timeout;
and what a command gets with --no-stdin.
"""
import json
import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "v3"))
from support import Case, main  # noqa: E402

CALL_TIMEOUT = {"taskwire-call-timeout": 3_600_000}


class Tasks(Case):
    def setUp(self):
        super().setUp()
        self.declare_work_queue("classic")

    def test_a_call_timeout_is_hidden_from_the_command(self):
        self.leave(self.queue, "call", CALL_TIMEOUT)
        body, variables = self.work()
        self.assertEqual("call", body)
        self.assertNotIn("3600000", variables.values())

    def test_a_call_timeout_is_kept_in_copies(self):
        self.leave(self.queue, "call", CALL_TIMEOUT)
        self.taskwire("worker", "--once", "--retry", "none", self.queue, "false", expect=1)
        self.until(lambda: self.count(self.queue + ".failed") == 1, "the failed task")
        self.taskwire("failed", self.queue, "retry", "all")
        self.assert_has(CALL_TIMEOUT, self.take(self.queue)[0].headers)

    def test_a_call_timeout_does_not_reach_a_chained_task(self):
        target = self.declare(self.queue + "-next", {"x-queue-type": "classic"})
        self.leave(self.queue, "call", CALL_TIMEOUT)
        self.taskwire("worker", "--once", "--then", target, self.queue, "cat")
        self.assertNotIn("taskwire-call-timeout", self.take(target)[0].headers)

    def test_a_call_timeout_in_json_lines_is_dropped(self):
        line = json.dumps({"body": "call", "headers": CALL_TIMEOUT | {"colour": "red"}})
        self.taskwire("producer", "--jsonl", self.queue, stdin=line + "\n")
        headers = self.take(self.queue)[0].headers
        self.assertEqual(("red", None), (headers["colour"], headers.get("taskwire-call-timeout")))

    def test_without_stdin_the_body_is_only_in_the_arguments(self):
        self.leave(self.queue, "body", {})
        self.assertEqual("[body]\n", self.taskwire(
            "worker", "--once", "--no-stdin", self.queue, "sh", "-c", 'cat; echo "[$0]"', "{}"))


if __name__ == "__main__":
    main()
