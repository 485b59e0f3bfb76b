"""Tasks as the tools of main 96ad1a8 left them in queues and files, in the states that v2 lacks; and
today's tasks, as a worker of that release reads them.
"""
import json
import time
import uuid

from support import TRACE, Case, main, v1

HOUR_MS = 3_600_000
# A line of `worker --jsonl` or `peek --json` whose values JSON cannot hold, and one of `producer --dry-run`.
PRINTED = (
    '{"body":"x","id":"\\ufffd\\u0001","correlation_id":"\\ufffd","headers":{"at":1797950736,"raw":"\\ufffd"},'
    '"delivery":{"exchange":"","routing_key":"q","redelivered":false,"id_base64":"gAE=",'
    '"correlation_id_base64":"/w==","headers_base64":"AmF0VAAAAABrKo0QA3Jhd3gAAAAB/w=="}}\n'
    '{"body":"y","id":"i","type":"t","timestamp":1798242014,"headers":{"a":"b"}}\n')
# Input, the file of rejects that it left, that file after a correction, and its tasks.
REJECTS = {
    "--csv": ('path;size\nsea.jpg;1\n"a;b.jpg"\n', 'path;size\n"a;b.jpg"\n', 'path;size\n"a;b.jpg";2\n',
              b'{"path":"a;b.jpg","size":"2"}'),
    "--records": ('[{"id": 1},\n{"id": 2.50,}]\n', '{"id": 2.50,}\n', '{"id": 2.50}\n', b'{"id":2.50}'),
}


class OldTasks(Case):
    def test_waits_for_its_second_attempt_and_then_replies(self):
        self.declare_work_queue()
        replies = self.declare(f"{self.queue}.reply.{uuid.uuid4()}",
                               {"x-queue-type": "classic", "x-expires": 86_400_000})
        self.leave(self.declare_waiting(self.queue + ".retry.1000", 1000), "retried", {
            **v1.FAILURE, "task-queue": self.queue, "task-routing-key": self.queue},
            expiration="100", reply_to=replies, correlation_id="7")
        self.taskwire("worker", "--reply", "--once", self.queue, "cat")
        properties, body = self.take(replies)
        self.assertEqual((b"retried", "7"), (body, properties.correlation_id))
        self.assert_has({"reply-task-id": v1.ID, "reply-attempt": 2}, properties.headers)

    def test_waits_in_a_retry_queue_for_high_priorities(self):
        self.declare_work_queue()
        self.leave(self.declare_waiting(self.queue + ".retry.high.1000", 1000), "urgent", {
            **v1.FAILURE, "task-queue": self.queue, "task-routing-key": self.queue}, expiration="100", priority=9)
        body, found = self.work()
        self.assertEqual(("urgent", "2", "9"), (body, found["TASK_ATTEMPT"], found["TASK_PRIORITY"]))
        planned = json.loads(self.taskwire("topology", self.queue, "--priorities", "--retry", "1s", "--print", "json"))
        self.assertEqual({"x-queue-type": "quorum", "x-message-ttl": 1000, "x-dead-letter-exchange": "",
                          "x-dead-letter-routing-key": self.queue, **v1.SAFE},
                         {each["name"]: each["arguments"] for each in planned["queues"]}[
                             self.queue + ".retry.high.1000"])

    def test_chained_with_a_trace_context(self):
        self.given("a.png", message_id="m-7.3", delivery_mode=2, timestamp=1797950736,
                   headers={"taskwire-sequence": 3, **TRACE, "task-not-before": 1600000000000})
        out = self.taskwire("worker", "--once", self.queue, "--shell",
                            'echo "$(cat) $TASK_ID $TRACEPARENT $TRACESTATE"')
        self.assertEqual(["a.png", "m-7.3", *TRACE.values()], out.split())

    def test_copied_by_peek(self):
        self.given()
        self.leave(self.queue, "seen", {
            "colour": "red", "task-exchange": "events", "task-routing-key": "user.created", "task-redelivered": True,
            "task-seen-by": "2f6f3c1d8e776ba207812efc"})
        self.assertEqual("seen", json.loads(self.taskwire("peek", "--json", self.queue))["body"])
        self.assert_has({"TASK_ATTEMPT": "1", "TASK_REDELIVERED": "1", "TASK_EXCHANGE": "events",
                         "TASK_ROUTING_KEY": "user.created", "TASK_H_COLOUR": "red"}, self.work()[1])

    def test_failed_in_a_handler_and_copied_by_failed(self):
        self.declare_work_queue()
        error = "protocol error: the child closed its stdout"
        failure = {name: value for name, value in v1.FAILURE.items() if name != "task-exit"}
        self.leave(self.queue + ".failed", "failed", {
            **failure, "task-error": error, "task-history": f"2026-12-22T14:45:36Z vm attempt 1: {error}\n",
            "task-queue": self.queue, "task-routing-key": self.queue, "task-seen-by": "2f6f3c1d8e77"})
        self.assert_has({"id": v1.ID, "attempts": 1, "error": error},
                        json.loads(self.taskwire("failed", self.queue, "ls", "--json")))
        self.taskwire("failed", self.queue, "retry", v1.ID)
        body, found = self.work()
        self.assertEqual(("failed", "1"), (body, found["TASK_ATTEMPT"]))

    def test_a_reply_is_a_new_task(self):
        self.given("output", message_id=None, correlation_id="1", delivery_mode=2, headers={
            "taskwire-sequence": 1, "reply-task-id": "m-1", "taskwire-error": "exit status 3: why",
            "reply-status": 3, "reply-attempt": 6, "reply-stderr": "why\n"})
        out = self.taskwire("worker", "--once", self.queue, "--shell",
                            'echo "$(cat) $TASK_ATTEMPT $TASK_H_REPLY_TASK_ID $TASK_H_REPLY_STATUS"')
        self.assertEqual("output 1 m-1 3\n", out)

    def test_in_a_file_of_json_lines(self):
        self.given()
        self.taskwire("producer", "--jsonl", self.queue, stdin=PRINTED)
        properties, body = self.take(self.queue)
        self.assertEqual((b"x", b"\x80\x01", b"\xff", b"\xff", v1.WHEN), (
            body, properties.message_id, properties.correlation_id, properties.headers["raw"],
            properties.headers["at"].replace(tzinfo=v1.UTC)))
        properties, body = self.take(self.queue)
        self.assertEqual((b"y", "i", "t", 1798242014, "b"), (
            body, properties.message_id, properties.type, properties.timestamp, properties.headers["a"]))

    def test_in_a_file_of_rejected_rows_or_records(self):
        self.given()
        for option, (original, left, corrected, body) in REJECTS.items():
            with self.subTest(option):
                self.taskwire("producer", option, "--rejects", "left" + option, self.queue, stdin=original, expect=65)
                self.assertEqual(left, self.read("left" + option))
                self.channel.queue_purge(self.queue)
                self.taskwire("producer", option, self.queue, stdin=corrected)
                self.assertEqual(body, self.take(self.queue)[1])


class TodaysTasks(Case):
    def expect_queues(self, *suffixes):
        for each in suffixes:
            self.addCleanup(self.channel.queue_delete, self.queue + each)

    def test_a_retry_is_in_queues_that_an_old_worker_can_declare(self):
        self.expect_queues("", ".failed", f".retry.{HOUR_MS}")
        self.taskwire("producer", "--create", "--reply-to", "r", "--correlation-id", "c", self.queue, "task",
                      env={name.upper(): value for name, value in TRACE.items()})
        self.taskwire("worker", "--once", "--retry", "1h", self.queue, "--shell", "echo why >&2; exit 3")
        self.declare_work_queue()
        waiting = self.declare_waiting(f"{self.queue}.retry.{HOUR_MS}", HOUR_MS)
        self.until(lambda: self.count(waiting) == 1, "the retry")
        self.assertEqual(1, json.loads(self.taskwire("status", "--json", self.queue))["waiting"])
        properties, body = self.take(waiting)
        self.assertEqual((b"task", "r", "c"), (body, properties.reply_to, properties.correlation_id))
        self.assert_has({**TRACE, "task-attempt": 1, "task-error": "exit status 3: why", "task-exit": 3,
                         "task-exchange": "", "task-routing-key": self.queue, "task-queue": self.queue},
                        properties.headers)
        for name, value in v1.FAILURE.items():
            self.assertIsInstance(properties.headers[name], type(value), name)

    def chain(self, output, *options, parent="m-7"):
        """Returns the name of the next queue."""
        following = self.declare(self.queue + "-next", {"x-queue-type": "classic"})
        self.given(output, message_id=parent, type="parent", headers={**TRACE, "colour": "red"})
        self.assertEqual("", self.taskwire("worker", "--once", "--then", following, *options, self.queue, "cat"))
        return following

    def ids_and_bodies(self, queue):
        return [(properties.message_id, body) for properties, body in
                (self.take(queue) for _ in range(self.count(queue)))]

    def test_a_chained_task_has_the_same_id_whichever_worker_runs_its_parent(self):
        self.assertEqual([("m-7.1", b"a"), ("m-7.2", b"b")], self.ids_and_bodies(self.chain("a\n\nb\n")))
        self.assertEqual([("m-7.1", b"a\n"), ("m-7.2", b"b")],
                         self.ids_and_bodies(self.chain("a\n\0b\0", "--then-format", "null")))
        self.assertEqual([("0ec9eb33e74510bcdd1f2ea55206e82f21649c5c2becbf2b433eb475b34c01bd.1", b"a\nb\n")],
                         self.ids_and_bodies(self.chain("a\nb\n", "--then-format", "whole", parent="x" * 129)))

    def test_a_chained_task_inherits_the_trace_context_and_can_be_delayed(self):
        following = self.chain('{"body":"a"}\n{"body":"b","id":"own","delay":"1h"}\n', "--then-format", "jsonl")
        properties, body = self.take(following)
        self.assertEqual((b"a", "m-7.1", 2, None), (body, properties.message_id, properties.delivery_mode,
                                                    properties.type))
        self.assert_has(TRACE, properties.headers)
        self.assertNotIn("colour", properties.headers)
        properties, _ = self.take(following)
        self.assertEqual("own", properties.message_id)
        self.assertAlmostEqual(time.time() * 1000 + HOUR_MS, properties.headers["task-not-before"], delta=HOUR_MS / 2)


if __name__ == "__main__":
    main()
