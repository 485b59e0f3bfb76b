"""Tasks as the tools of main 5aebf63 left them in queues and files. Its queues have more arguments
than those of v1, and hold the same messages in every state; delayed tasks have two more headers.
"""
import datetime
import json
import os
import sys
import time
import unittest

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
from v1 import tasks as v1  # noqa: E402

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


class Tasks(v1.Tasks):
    def declare_work_queue(self, kind="quorum"):
        failed = self.queue + ".failed"
        self.declare(self.queue, {
            "x-queue-type": kind, "x-dead-letter-exchange": "", "x-dead-letter-routing-key": failed,
            **(v1.SAFE if kind == "quorum" else {"x-overflow": "reject-publish"})})
        is_4 = not self.connection._impl.server_properties["version"].startswith("3.")
        self.declare(failed, {
            "x-queue-type": "quorum", **({"x-delivery-limit": -1} if is_4 else {}),
            "x-dead-letter-exchange": "", "x-dead-letter-routing-key": failed + ".dropped", **v1.SAFE})

    def test_delayed_by_a_producer_whose_clock_is_ahead(self):
        self.declare_work_queue()
        rung = self.declare_waiting(self.queue + ".retry.1000", 1000)
        self.leave(rung, "delayed", {"task-not-before": v1.LATER, "x-death-due-in": 500})
        self.assertEqual("delayed", self.work()[0])

    def test_delayed_and_due_by_the_brokers_clock(self):
        self.declare_work_queue()
        now = int(time.time())
        rung = f"{self.queue}.retry.{HOUR_MS}"
        self.leave(self.queue, "delayed", {
            "task-not-before": v1.LATER, "x-death-due-in": HOUR_MS, "x-death-due-at": (now - 60) * 1000,
            "x-death": [{"count": 1, "reason": "expired", "queue": rung, "exchange": "",
                         "routing-keys": [rung], "time": datetime.datetime.fromtimestamp(now, v1.UTC)}]})
        self.assertEqual("delayed", self.work()[0])

    def test_waits_with_a_high_priority(self):
        self.declare_work_queue()
        rung = self.declare_waiting(self.queue + ".retry.1000", 1000)
        self.leave(rung, "urgent", {"task-not-before": 1600000000000, "x-death-due-in": 0}, priority=9)
        body, found = self.work()
        self.assertEqual(("urgent", "9"), (body, found["TASK_PRIORITY"]))

    def test_in_a_file_of_json_lines(self):
        self.declare_work_queue()
        status, _, errors = self.tool(v1.PRODUCER, "--jsonl", self.queue, input=PRINTED)
        self.assertEqual(0, status, errors)
        status, said, errors = self.tool(v1.WORKER, "--jsonl", "--max-tasks", "2", self.queue)
        self.assertEqual(0, status, errors)
        first, second = map(json.loads, said.splitlines())
        self.assertEqual(("j", "i", "t", 1798242014, {"n": 1}),
                         tuple(first[each] for each in ("body", "id", "type", "timestamp", "headers")))
        self.assertEqual(("/w==", "k", {"a": [1, True]}),
                         (second["body_base64"], second["id"], second["headers"]["o"]))
        self.assertIn("attempt 1: exit status 3: why", second["headers"]["task-history"])
        self.assertNotIn("task-attempt", second["headers"])


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1], verbosity=1)
