"""Tasks as main 53e62da left them in queues, in the states that v3 lacks; and today's moved tasks, as a
worker of that release reads them.
"""
import os
import sys
import uuid

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "v3"))
from support import Case, main, v1  # noqa: E402

RUN_ID, RUN_TIME = "5d1c0a7be3f2946c-20270328T010000Z", "2027-03-28T01:00:00Z"


class Tasks(Case):
    def test_a_scheduled_run_and_its_retry(self):
        self.given()
        for failure in ({}, v1.FAILURE):
            self.publish("report", message_id=RUN_ID, delivery_mode=2, timestamp=1806195600,
                         headers={"scheduled-at": RUN_TIME, "taskwire-sequence": 1, **failure})
        out = self.taskwire("worker", "--max-tasks", "2", self.queue, "--shell",
                            'echo "$TASK_ATTEMPT $(cat) $TASK_ID $TASK_SCHEDULED_AT"')
        self.assertEqual([f"{attempt} report {RUN_ID} {RUN_TIME}" for attempt in (1, 2)], sorted(out.splitlines()))

    def test_a_call_whose_reply_queue_refuses_when_full(self):
        replies = self.declare(f"{self.queue}.reply.{uuid.uuid4()}", {
            "x-queue-type": "classic", "x-expires": 86_400_000, "x-overflow": "reject-publish"})
        self.given()
        self.leave(self.queue, "called", {}, reply_to=replies, correlation_id="1")
        self.taskwire("worker", "--reply", "--once", self.queue, "cat")
        properties, body = self.take(replies)
        self.assertEqual((b"called", "1"), (body, properties.correlation_id))
        self.assert_has({"reply-task-id": v1.ID, "reply-status": 0}, properties.headers)

    def test_moved_by_the_old_tool(self):
        self.given()
        self.leave(self.queue, "moved", {"task-exchange": "", "task-routing-key": "mails", "task-redelivered": True})
        self.assert_has({"TASK_ATTEMPT": "1", "TASK_REDELIVERED": "1", "TASK_ROUTING_KEY": "mails",
                         "TASK_QUEUE": self.queue}, self.work()[1])

    def test_moved_today(self):
        self.given("moved")
        self.channel.basic_reject(self.channel.basic_get(self.queue)[0].delivery_tag, requeue=True)
        self.until(lambda: self.count(self.queue) == 1, "the requeued task")
        target = self.declare(self.queue + "-target", {"x-queue-type": "classic"})
        self.taskwire("move", "--unchecked", self.queue, target)
        self.assert_has({"task-exchange": "", "task-routing-key": self.queue, "task-redelivered": True},
                        self.take(target)[0].headers)


if __name__ == "__main__":
    main()
