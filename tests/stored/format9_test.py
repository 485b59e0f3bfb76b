"""Format 9, of 0.8.0, as recorded on RabbitMQ 4.3: the mark for lines, a failure that was replied to, and the messages
that the library moves to a failed queue. Its queues are those of format 8.
"""
import datetime

import worker_support
from format2_test import HOUR_MS, SAFE
from format8_test import Format8Case

WHEN = datetime.datetime.fromtimestamp(1799174784, datetime.UTC)
TIME = "2027-01-05T18:46:24Z"
LINE = {"taskwire-line": True}
# A line of `worker --jsonl`.
PRINTED = (
    '{"body":"z","id":"01a2e72c-8993-7be3-9db0-7be7c1aea66e","timestamp":1799174785,"headers":{"taskwire-line":true},'
    '"delivery":{"exchange":"","routing_key":"r9j","redelivered":false}}\n')


class Format9Case(Format8Case):
    def failure(self, attempt, error):
        return {"task-attempt": attempt, "task-error": error, "task-exchange": "", "task-failed-at": WHEN,
                "task-first-failed-at": WHEN, "task-history": f"{TIME} vm attempt {attempt}: {error}\n",
                "task-host": "vm", **self.origin}

    def stdin_of_task(self, *options):
        return self.taskwire("worker", "--once", *options, self.queue, "cat")[0]


class Lines(Format9Case):
    def setUp(self):
        super().setUp()
        self.declare_work_queue()
        self.failed_once = {**self.failure(1, "exit status 3: why"), "task-exit": 3, **LINE}

    def test_a_line_and_a_row(self):
        for body in ("line", '{"a":"1","b":"2"}'):
            self.leave(self.queue, body, LINE)
            self.assertEqual(body + "\n", self.stdin_of_task())

    def test_a_retry(self):
        waiting = self.declare_waiting(f"{self.queue}.retry.{HOUR_MS}", HOUR_MS)
        self.leave_counted(waiting, "retried", self.failed_once, expiration="3385980")
        self.taskwire("move", "--retries", "--unchecked", self.queue)
        self.assertEqual("retried\n", self.stdin_of_task())

    def test_a_failed_task(self):
        self.leave_counted(self.failed, "failed", {**self.failed_once, "task-stderr": "why\n"})
        self.taskwire("failed", self.queue, "retry", "all")
        self.assertEqual("failed\n", self.stdin_of_task())

    def test_a_call_whose_failure_was_replied_to(self):
        self.leave_counted(self.failed, "call", {**self.failed_once, "task-stderr": "why\n", "task-replied": True},
                           correlation_id="1", reply_to=self.queue + ".reply.01a2e72c-8917-72da-a5b3-2bce66330698")
        self.taskwire("failed", self.queue, "retry", "all")
        self.assertEqual("call\n", self.stdin_of_task("--reply"))

    def test_an_exported_line(self):
        self.taskwire("producer", "--jsonl", self.queue, input=PRINTED)
        self.assertEqual("z\n", self.stdin_of_task())


class MessagesOfTheLibrary(Format9Case):
    """The application has declared the work queue, and the library its failed queue."""

    def assert_listed_and_retried(self, attempt, error):
        self.declare_queue(self.queue, {"x-queue-type": "quorum"})
        self.declare_queue(self.failed, {
            "x-queue-type": "quorum", **self.no_delivery_limit,
            "x-dead-letter-exchange": "", "x-dead-letter-routing-key": self.failed + ".dropped", **SAFE})
        self.leave_counted(self.failed, "task", {"colour": "red", **self.failure(attempt, error)}, message_id="m-1",
                           timestamp=None)
        self.assert_has({"id": "m-1", "failed_at": TIME, "attempts": attempt, "exit": None, "error": error},
                        *self.json_of("failed", self.queue, "ls", "--json"))
        self.taskwire("failed", self.queue, "retry", "m-1")
        body, variables = self.run_task()
        self.assertEqual("task", body)
        self.assert_has({"TASK_ID": "m-1", "TASK_ATTEMPT": "1", "TASK_H_COLOUR": "red"}, variables)

    def test_saved_at_the_delivery_limit(self):
        self.assert_listed_and_retried(20, "limit: requeued 20 times")

    def test_given_up_after_an_exception(self):
        self.assert_listed_and_retried(1, "exception: the order is empty")


if __name__ == "__main__":
    worker_support.main()
