"""Format 3, of commit 96ad1a8 (0.2.1): calls and replies, chained tasks, copies, retry queues for high priorities, the
pause marker, and files of binary values, rows and records.
"""
import datetime
import json
import uuid

import worker_support
from admin_support import WITHIN
from fields_support import objects
from format1_test import FAILURE, ID, SAFE, WHEN
from format2_test import Format2Case
from worker_support import until

TRACE = {"traceparent": "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01", "tracestate": "vendor=1"}
REPLY_QUEUE = {"x-queue-type": "classic", "x-expires": 86_400_000}
# A line of `worker --jsonl` or `peek --json` whose values JSON cannot hold, and one of `producer --dry-run`.
PRINTED = (
    '{"body":"x","id":"\\ufffd\\u0001","correlation_id":"\\ufffd","headers":{"at":1797950736,"raw":"\\ufffd"},'
    '"delivery":{"exchange":"","routing_key":"q","redelivered":false,"id_base64":"gAE=",'
    '"correlation_id_base64":"/w==","headers_base64":"AmF0VAAAAABrKo0QA3Jhd3gAAAAB/w=="}}\n'
    '{"body":"y","id":"i","type":"t","timestamp":1798242014,"headers":{"a":"b"}}\n')
# A file of rejects, that file after a correction, and its task.
REJECTS = {
    "--csv": ('path;size\n"a;b.jpg"\n', 'path;size\n"a;b.jpg";2\n', b'{"path":"a;b.jpg","size":"2"}'),
    "--records": ('{"id": 2.50,}\n', '{"id": 2.50}\n', b'{"id":2.50}'),
}


class Format3Case(Format2Case):
    def declare_reply_queue(self, arguments):
        return self.declare_queue(f"{self.queue}.reply.{uuid.uuid4()}", arguments)

    def start_caller(self, count, *arguments):
        """Returns a producer that waits for results, and the properties of its tasks. The test holds the tasks, as a
        worker would."""
        self.declare_work_queue("classic")
        tasks = []
        self.channel.basic_consume(self.queue, lambda _channel, _method, properties, _body: tasks.append(properties))
        producer = self.launch("producer", "--wait", self.queue, *arguments)
        until(lambda: len(tasks) == count, "the tasks", lambda: self.connection.process_data_events(0.02))
        self.addCleanup(self.channel.queue_delete, tasks[0].reply_to)
        return producer, tasks

    def leave_reply(self, task, body, headers):
        self.store(task.reply_to, body, delivery_mode=2, correlation_id=task.correlation_id,
                   headers={"taskwire-sequence": 1, "reply-task-id": task.message_id, **headers})


class Tasks(Format3Case):
    def setUp(self):
        super().setUp()
        self.declare_work_queue()

    def test_waits_for_its_second_attempt_and_then_replies(self):
        replies = self.declare_reply_queue(REPLY_QUEUE)
        self.leave(self.declare_waiting(self.queue + ".retry.1000", 1000), "retried", FAILURE | self.origin,
                   expiration="100", reply_to=replies, correlation_id="7")
        self.taskwire("worker", "--reply", "--once", self.queue, "cat")
        properties, body = self.next_message(replies)
        self.assertEqual((b"retried", "7"), (body, properties.correlation_id))
        self.assert_has({"reply-task-id": ID, "reply-attempt": 2}, properties.headers)

    def test_waits_in_a_retry_queue_for_high_priorities(self):
        waiting = self.declare_waiting(self.queue + ".retry.high.1000", 1000)
        self.leave(waiting, "urgent", FAILURE | self.origin, expiration="100", priority=9)
        body, found = self.run_left_task()
        self.assertEqual(("urgent", "2", "9"), (body, found["TASK_ATTEMPT"], found["TASK_PRIORITY"]))
        plan = json.loads(self.taskwire("topology", self.queue, "--priorities", "--retry", "1s", "--print", "json")[0])
        self.assertEqual({"x-queue-type": "quorum", "x-message-ttl": 1000, "x-dead-letter-exchange": "",
                          "x-dead-letter-routing-key": self.queue, **SAFE},
                         {each["name"]: each["arguments"] for each in plan["queues"]}[waiting])

    def test_chained_with_a_trace_context(self):
        self.store(self.queue, "a.png", message_id="m-7.3", delivery_mode=2, timestamp=1797950736,
                   headers={"taskwire-sequence": 3, **TRACE, "task-not-before": 1600000000000})
        body, found = self.run_task()
        self.assertEqual(["a.png", "m-7.3", *TRACE.values()],
                         [body, found["TASK_ID"], found["TRACEPARENT"], found["TRACESTATE"]])

    def test_copied_by_peek(self):
        self.leave_counted(self.queue, "seen", {
            "colour": "red", "task-exchange": "events", "task-routing-key": "user.created", "task-redelivered": True,
            "task-seen-by": "2f6f3c1d8e776ba207812efc"})
        self.assert_has({"body": "seen"}, *self.json_of("peek", "--json", self.queue))
        self.assert_has({"TASK_ATTEMPT": "1", "TASK_REDELIVERED": "1", "TASK_EXCHANGE": "events",
                         "TASK_ROUTING_KEY": "user.created", "TASK_H_COLOUR": "red"}, self.run_left_task()[1])

    def test_failed_in_a_handler_and_copied_by_failed(self):
        error = "protocol error: the child closed its stdout"
        failure = {name: value for name, value in FAILURE.items() if name != "task-exit"}
        self.leave_counted(self.failed, "failed", {
            **failure, "task-error": error, "task-history": f"2026-12-22T14:45:36Z vm attempt 1: {error}\n",
            **self.origin, "task-seen-by": "2f6f3c1d8e77"})
        self.assert_has({"id": ID, "attempts": 1, "error": error}, *self.json_of("failed", self.queue, "ls", "--json"))
        self.taskwire("failed", self.queue, "retry", ID)
        body, found = self.run_left_task()
        self.assertEqual(("failed", "1"), (body, found["TASK_ATTEMPT"]))

    def test_a_reply_is_a_new_task(self):
        self.store(self.queue, "output", correlation_id="1", delivery_mode=2, headers={
            "taskwire-sequence": 1, "reply-task-id": "m-1", "taskwire-error": "exit status 3: why",
            "reply-status": 3, "reply-attempt": 6, "reply-stderr": "why\n"})
        body, found = self.run_task()
        self.assertEqual(("output", "1", "m-1", "3"), (
            body, found["TASK_ATTEMPT"], found["TASK_H_REPLY_TASK_ID"], found["TASK_H_REPLY_STATUS"]))


class Replies(Format3Case):
    def test_a_success_a_failure_and_a_crash(self):
        producer, tasks = self.start_caller(3, "--print", "json", "--keep-order", "a", "b", "c")
        self.leave_reply(tasks[2], "", {"taskwire-error": "crash: 3 workers died", "reply-attempt": 1})
        self.leave_reply(tasks[1], "part", {"taskwire-error": "exit status 65: why", "reply-status": 65,
                                            "reply-attempt": 2, "reply-stderr": "why\n"})
        self.leave_reply(tasks[0], b"\xff", {"reply-status": 0, "reply-attempt": 1})
        done, failed, crashed = objects(self.finish(producer, 1)[0])
        self.assert_has({"id": tasks[0].message_id, "ok": True, "status": 0, "attempt": 1, "output_base64": "/w=="},
                        done)
        self.assert_has({"id": tasks[1].message_id, "ok": False, "status": 65, "attempt": 2, "output": "part",
                         "stderr": "why\n", "error": "exit status 65: why"}, failed)
        self.assert_has({"ok": False, "status": None, "error": "crash: 3 workers died"}, crashed)


class PauseMarker(Format3Case):
    def test_it_holds_a_worker_until_the_resume(self):
        marker = self.queue + ".paused"
        self.channel.exchange_declare(marker, "fanout", durable=True, internal=True)
        self.addCleanup(self.channel.exchange_delete, marker)
        self.declare_work_queue("classic")
        self.leave(self.queue, "task", {})
        worker = self.launch("worker", "--once", self.queue, "cat")
        self.until_worker(paused=True, running=0, done=0)
        self.taskwire("pause", *WITHIN, self.queue)  # declares the marker again
        self.assert_has({"paused": True, "ready": 1}, self.status(*WITHIN))
        self.taskwire("resume", *WITHIN, self.queue)
        self.assertEqual((b"task", False), (self.finish(worker, 0)[0], self.has_exchange(marker)))


class Files(Format3Case):
    def setUp(self):
        super().setUp()
        self.declare_work_queue("classic")

    def test_json_lines(self):
        self.taskwire("producer", "--jsonl", self.queue, input=PRINTED)
        properties, body = self.next_message(self.queue)
        self.assertEqual((b"x", b"\x80\x01", b"\xff", b"\xff", WHEN), (
            body, properties.message_id, properties.correlation_id, properties.headers["raw"],
            properties.headers["at"].replace(tzinfo=datetime.UTC)))
        properties, body = self.next_message(self.queue)
        self.assertEqual((b"y", "i", "t", 1798242014, "b"), (
            body, properties.message_id, properties.type, properties.timestamp, properties.headers["a"]))

    def test_rejected_rows_and_records(self):
        for option, (left, corrected, body) in REJECTS.items():
            with self.subTest(option):
                self.taskwire("producer", option, self.queue, input=left, expect=65)
                self.taskwire("producer", option, self.queue, input=corrected)
                self.assertEqual([body.decode()], self.bodies())


if __name__ == "__main__":
    worker_support.main()
