"""Format 2, of commit 5aebf63. Its queues have more arguments, and hold the messages of format 1. Delayed tasks
have two more headers, and tasks can be exported as JSON lines.
"""
import datetime
import time

import format1_test as format1
import worker_support
from format1_test import LATER, SAFE, Format1Case

HOUR_MS = 3_600_000
# Lines of `worker --jsonl` and of `failed ls --json --body`, which people keep in files.
PRINTED = (
    '{"body":"j","id":"i","type":"t","timestamp":1798242014,"headers":{"n":1},'
    '"delivery":{"exchange":"","routing_key":"f","redelivered":false}}\n'
    '{"id":"k","failed_at":"2026-12-25T23:40:13Z","attempts":1,"exit":3,"error":"exit status 3: why",'
    '"body_size":1,"type":"t","sent_at":"2026-12-25T23:40:13Z","headers":{"n":1,"o":{"a":[1,true]},'
    '"task-attempt":1,"task-error":"exit status 3: why","task-exchange":"","task-exit":3,'
    '"task-failed-at":1798242013,"task-first-failed-at":1798242013,'
    '"task-history":"2026-12-25T23:40:13Z vm attempt 1: exit status 3: why\\n","task-host":"vm",'
    '"task-queue":"f","task-routing-key":"f","task-stderr":"why\\n"},"body_base64":"/w=="}\n')


class Format2Case(Format1Case):
    def declare_work_queue(self, kind="quorum"):
        self.declare_queue(self.queue, {
            "x-queue-type": kind, "x-dead-letter-exchange": "", "x-dead-letter-routing-key": self.failed,
            **(SAFE if kind == "quorum" else {"x-overflow": "reject-publish"})})
        self.declare_queue(self.failed, {
            "x-queue-type": "quorum", **self.no_delivery_limit,
            "x-dead-letter-exchange": "", "x-dead-letter-routing-key": self.failed + ".dropped", **SAFE})


class Queues(Format2Case, format1.Queues):
    """The checks of format 1, with the arguments above."""


class Tasks(Format2Case, format1.Tasks):
    def test_delayed_by_a_producer_whose_clock_is_ahead(self):
        self.declare_work_queue()
        waiting = self.declare_waiting(self.queue + ".retry.1000", 1000)
        self.leave(waiting, "delayed", {"task-not-before": LATER, "x-death-due-in": 500})
        self.assertEqual("delayed", self.run_left_task()[0])

    def test_delayed_and_due_by_the_brokers_clock(self):
        self.declare_work_queue()
        now = int(time.time())
        waiting = f"{self.queue}.retry.{HOUR_MS}"
        self.leave(self.queue, "delayed", {
            "task-not-before": LATER, "x-death-due-in": HOUR_MS, "x-death-due-at": (now - 60) * 1000,
            "x-death": [{"count": 1, "reason": "expired", "queue": waiting, "exchange": "",
                         "routing-keys": [waiting], "time": datetime.datetime.fromtimestamp(now, datetime.UTC)}]})
        self.assertEqual("delayed", self.run_left_task()[0])

    def test_waits_with_a_high_priority(self):
        self.declare_work_queue()
        waiting = self.declare_waiting(self.queue + ".retry.1000", 1000)
        self.leave(waiting, "urgent", {"task-not-before": 1600000000000, "x-death-due-in": 0}, priority=9)
        body, found = self.run_left_task()
        self.assertEqual(("urgent", "9"), (body, found["TASK_PRIORITY"]))


class Files(Format2Case):
    def test_json_lines(self):
        self.declare_work_queue()
        self.taskwire("producer", "--jsonl", self.queue, input=PRINTED)
        first, second = self.json_of("worker", "--jsonl", "--max-tasks", "2", self.queue)
        self.assert_has({"body": "j", "id": "i", "type": "t", "timestamp": 1798242014, "headers": {"n": 1}}, first)
        self.assertEqual(("/w==", "k", {"a": [1, True]}),
                         (second["body_base64"], second["id"], second["headers"]["o"]))
        self.assertIn("attempt 1: exit status 3: why", second["headers"]["task-history"])
        self.assertNotIn("task-attempt", second["headers"])


if __name__ == "__main__":
    worker_support.main()
