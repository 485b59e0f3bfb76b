"""Format 8, of commit 6c2d313e (0.7.0), as recorded on RabbitMQ 4.3: a task in every state, dead letters and their
copies, replies, a history, records and files. Its queues and its pause marker are those of formats 2 to 6.
"""
import datetime
import pathlib

import worker_support
from fields_support import objects
from format2_test import HOUR_MS
from format3_test import TRACE
from format4_test import HISTORY, YEARLY, Format4Case
from stored_support import short_hash

ID = "01a2e3b4-d603-707e-b1f7-dbe7095454e1"
WHEN = datetime.datetime.fromtimestamp(1799116609, datetime.UTC)
ERROR = "exit status 3: why"
FAILURE = {
    "task-error": ERROR, "task-exchange": "", "task-exit": 3, "task-failed-at": WHEN, "task-first-failed-at": WHEN,
    "task-history": "2027-01-05T02:36:49Z vm attempt 1: exit status 3: why\n", "task-host": "vm"}
# A line of `worker --jsonl`, and two of `failed ls --json --body`: a failed task and a dead letter.
PRINTED = (
    '{"body":"export","id":"01a2e3b5-53d5-7c73-a59d-33d72a4afc1d","type":"t","timestamp":1799116641,'
    '"headers":{"n":"1"},"delivery":{"exchange":"","routing_key":"d","redelivered":false}}\n'
    '{"id":"01a2e3b5-4f51-7081-a7b8-cd1e4dd39162","failed_at":"2027-01-05T02:37:20Z","attempts":1,"exit":3,'
    '"error":"exit status 3: why","body_size":6,"timestamp":1799116640,"sent_at":"2027-01-05T02:37:20Z",'
    '"headers":{"colour":"red","task-attempt":1,"task-error":"exit status 3: why","task-exchange":"","task-exit":3,'
    '"task-failed-at":1799116640,"task-first-failed-at":1799116640,'
    '"task-history":"2027-01-05T02:37:20Z vm attempt 1: exit status 3: why\\n","task-host":"vm","task-queue":"c",'
    '"task-routing-key":"c","task-stderr":"why\\n"},"body":"failed","delivery":{"headers_base64":"'
    'BmNvbG91clMAAAADcmVkDHRhc2stYXR0ZW1wdGwAAAAAAAAAAQp0YXNrLWVycm9yUwAAABJleGl0IHN0YXR1cyAzOiB3aHkNdGFzay1leGNoYW5n'
    'ZVMAAAAACXRhc2stZXhpdEkAAAADDnRhc2stZmFpbGVkLWF0VAAAAABrPFdgFHRhc2stZmlyc3QtZmFpbGVkLWF0VAAAAABrPFdgDHRhc2staGlz'
    'dG9yeVMAAAA2MjAyNy0wMS0wNVQwMjozNzoyMFogdm0gYXR0ZW1wdCAxOiBleGl0IHN0YXR1cyAzOiB3aHkKCXRhc2staG9zdFMAAAACdm0KdGFz'
    'ay1xdWV1ZVMAAAABYxB0YXNrLXJvdXRpbmcta2V5UwAAAAFjC3Rhc2stc3RkZXJyUwAAAAR3aHkK"}}\n'
    '{"id":"01a2e3b5-55b3-7569-82bd-74c0fd0d7f1b","failed_at":"2027-01-05T02:37:21Z","attempts":null,"exit":null,'
    '"error":"the broker gave it up in \'e\': rejected","body_size":4,"timestamp":1799116641,'
    '"sent_at":"2027-01-05T02:37:21Z","headers":{"x-acquired-count":1,"x-death":[{"count":1,"reason":"rejected",'
    '"queue":"e","time":1799116641,"exchange":"","routing-keys":["e"]}],"x-delivery-count":1,'
    '"x-first-death-exchange":"","x-first-death-queue":"e","x-first-death-reason":"rejected",'
    '"x-last-death-exchange":"","x-last-death-queue":"e","x-last-death-reason":"rejected"},"body":"dead"}\n')
# The file of rejects for each kind of input, and its tasks.
REJECTS = {
    "-l": ("one\n two\n", ["one", " two"]),
    "-0": ("one\n\0two\0", ["one\n", "two"]),
    "--jsonl": ('{"body":"a","id":"i","headers":{"n":1}}\n', ["a"]),
    "--csv": ('path;size\nsea.jpg;1\n"a;b.jpg";2\n',
              ['{"path":"sea.jpg","size":"1"}', '{"path":"a;b.jpg","size":"2"}']),
    "--records": ('{"id":1}\n{"id":2.50}\n', ['{"id":1}', '{"id":2.50}']),
}


def death(queue, reason, time=WHEN):
    """The headers with which the broker dead-letters a task."""
    return {"x-death": [{"count": 1, "reason": reason, "queue": queue, "time": time, "exchange": "",
                         "routing-keys": [queue]}],
            **{f"x-{end}-death-{name}": value for end in ("first", "last")
               for name, value in (("exchange", ""), ("queue", queue), ("reason", reason))}}


class Format8Case(Format4Case):
    def setUp(self):
        super().setUp()
        self.route = {"task-exchange": "", "task-routing-key": self.queue}

    def leave(self, queue, body, headers, **properties):
        self.store(queue, body, headers={"taskwire-sequence": 1, **headers}, delivery_mode=2,
                   **{"message_id": ID, "timestamp": 1799116609, **properties})

    def assert_runs(self, body, **variables):
        found_body, found = self.run_task()
        self.assertEqual(body, found_body)
        self.assert_has({"TASK_ID": ID, "TASK_TIMESTAMP": "1799116609", "TASK_ATTEMPT": "1", **variables}, found)


class ReadyTasks(Format8Case):
    def setUp(self):
        super().setUp()
        self.declare_work_queue("classic")

    def test_with_properties_and_a_trace_context(self):
        self.leave(self.queue, "ready", {"colour": "red", **TRACE}, content_type="text/plain", priority=3, type="mail")
        self.assert_runs("ready", TASK_H_COLOUR="red", TASK_CONTENT_TYPE="text/plain", TASK_PRIORITY="3",
                         TASK_TYPE="mail", TRACEPARENT=TRACE["traceparent"], TASK_REDELIVERED="0")

    def test_from_a_file(self):
        self.leave(self.queue, "text", {"filename": "a.txt"})
        self.assert_runs("text", TASK_H_FILENAME="a.txt")

    def test_chained(self):
        self.leave(self.queue, "a.png", {}, message_id=ID + ".1")
        self.assert_runs("a.png", TASK_ID=ID + ".1")

    def test_scheduled(self):
        run_id = "1722faa9d7581c39-20270105T023732Z"
        self.leave(self.queue, "tick", {"scheduled-at": "2027-01-05T02:37:32Z"}, message_id=run_id)
        self.assert_runs("tick", TASK_ID=run_id, TASK_SCHEDULED_AT="2027-01-05T02:37:32Z")

    def test_copied_by_peek(self):
        self.leave(self.queue, "seen", {**self.route, "task-seen-by": "ebc977b0a575@1799116641111"})
        self.assert_runs("seen", TASK_REDELIVERED="0")

    def test_handed_back(self):
        self.leave(self.queue, "handed", {**self.route, "task-redelivered": True})
        self.assert_runs("handed", TASK_REDELIVERED="1")

    def test_crashed_once(self):
        self.leave(self.queue, "crashed", {**self.route, "task-crashes": 1, "task-redelivered": True})
        self.assert_runs("crashed", TASK_REDELIVERED="1")

    def test_retried_from_the_failed_queue(self):
        self.leave(self.queue, "failed", {
            "colour": "red", **FAILURE, **self.route, "task-seen-by": "74b8dd498ce69804e16d6071"})
        self.assert_runs("failed", TASK_H_COLOUR="red")

    def test_a_dead_letter_that_was_moved_back(self):
        self.leave(self.queue, "dead", {**self.route, "task-redelivered": True, **death(self.queue, "rejected")})
        self.assert_runs("dead", TASK_REDELIVERED="1", TASK_ROUTING_KEY=self.queue)

    def test_delayed_and_back_from_a_retry_queue(self):
        self.leave(self.queue, "delayed", {
            **self.route, "task-not-before": 1799116713455, "x-death-due-at": 1799116714000, "x-death-due-in": 8000,
            **death(self.queue + ".retry.1000", "expired", datetime.datetime.fromtimestamp(1799116705, datetime.UTC))})
        self.addCleanup(self.channel.queue_delete, self.queue + ".retry.1000")
        self.assert_runs("delayed", TASK_ROUTING_KEY=self.queue)

    def test_a_call(self):
        replies = self.declare_reply_queue({
            "x-queue-type": "classic", "x-expires": 86_400_000, "x-overflow": "reject-publish"})
        self.leave(self.queue, "call", {"taskwire-call-timeout": 3_600_000}, correlation_id="1", reply_to=replies)
        self.taskwire("worker", "--reply", "--once", self.queue, "cat")
        properties, body = self.next_message(replies)
        self.assertEqual((b"call", "1", ID), (body, properties.correlation_id, properties.headers["reply-task-id"]))


class WaitingTasks(Format8Case):
    def setUp(self):
        super().setUp()
        self.declare_work_queue()
        self.waiting = self.declare_waiting(f"{self.queue}.retry.{HOUR_MS}", HOUR_MS)

    def test_delayed(self):
        self.leave_counted(self.waiting, "delayed", {"task-not-before": 1799122009618, "x-death-due-in": 1_800_000})
        self.assert_has({"ready": 0, "waiting": 1}, self.status())
        self.taskwire("move", "--unchecked", self.waiting, self.queue)
        properties, body = self.next_message(self.queue)
        self.assertEqual((b"delayed", 1799122009618), (body, properties.headers["task-not-before"]))

    def test_delayed_beyond_the_longest_retry_queue(self):
        longest = self.declare_waiting(self.queue + ".retry.86400000", 86_400_000)
        self.leave_counted(longest, "at", {"task-not-before": 4102444800000}, message_id="at")
        # A dry run would put the task back, and by its timestamp it is overdue to leave this queue.
        self.assertIn(f"cancelled at: delayed in {longest}\n", self.taskwire("cancel", "-v", self.queue, "at")[1])
        self.assertEqual(b"at", self.next_message(self.queue + ".failed")[1])

    def assert_is_retried(self, headers, **properties):
        self.leave_counted(self.waiting, "retried", {"task-attempt": 1, **FAILURE, **self.origin, **headers},
                           **properties)
        self.assert_has({"ready": 0, "waiting": 1}, self.status())
        self.taskwire("move", "--retries", "--unchecked", self.queue)
        self.assert_runs("retried", TASK_ATTEMPT="2", TASK_PREV_ERROR=ERROR)

    def test_a_retry(self):
        self.assert_is_retried({}, expiration="3273737")

    def test_a_retry_that_was_copied_within_its_queue(self):
        self.assert_is_retried({"task-seen-by": "3d47e933952a@1799116609881", "x-death-leaves-at": 1799120071097},
                               expiration="3461216")

    def test_leased(self):
        lease = self.declare_waiting(self.queue + ".lease.01a2e3b6-bfca-76c6-aebc-df1ad5ba7acd", 1000)
        self.leave(lease, "long", {**self.route, "task-lease": lease, "task-lease-turn": 1, "task-redelivered": True})
        self.assert_runs("long", TASK_REDELIVERED="1")
        self.assertFalse(self.exists(lease))


class FailedTasks(Format8Case):
    def assert_listed_and_retried(self, headers, fields, **variables):
        self.declare_work_queue()
        self.leave_counted(self.failed, "task", headers)
        self.assert_has({"id": ID, "failed_at": "2027-01-05T02:36:49Z", **fields},
                        *self.json_of("failed", self.queue, "ls", "--json"))
        self.taskwire("failed", self.queue, "retry", ID)
        self.assert_runs("task", **variables)

    def test_failed_twice(self):
        history = FAILURE["task-history"] + "2027-01-05T02:36:49Z vm attempt 2: exit status 3: why\n"
        self.assert_listed_and_retried(
            {"colour": "red", "task-attempt": 2, **FAILURE, "task-history": history, **self.origin,
             "task-stderr": "why\n"}, {"attempts": 2, "exit": 3, "error": ERROR}, TASK_H_COLOUR="red")

    def test_cancelled(self):
        self.assert_listed_and_retried(
            {"task-attempt": 0, "task-error": "cancelled", "task-exchange": "", "task-failed-at": WHEN,
             "task-first-failed-at": WHEN, "task-history": "2027-01-05T02:36:49Z vm attempt 0: cancelled\n",
             "task-host": "vm", **self.origin}, {"attempts": 0, "error": "cancelled"})

    def test_a_dead_letter(self):
        self.assert_listed_and_retried(death(self.queue, "rejected"), {"attempts": None, "exit": None},
                                       TASK_ROUTING_KEY=self.queue)

    def test_the_copy_of_a_dead_letter(self):
        error = f"the broker gave it up in '{self.queue}': rejected"
        self.assert_listed_and_retried(
            {"task-error": error, "task-exchange": "amq.topic", "task-failed-at": WHEN,
             "task-routing-key": "user.created", "task-seen-by": "15964b22ffbf@1799116733098",
             "task-source-queues": [self.queue]},
            {"error": error}, TASK_EXCHANGE="amq.topic", TASK_ROUTING_KEY="user.created")


class Replies(Format8Case):
    def test_a_success_and_a_failure(self):
        producer, tasks = self.start_caller(2, "--print", "json", "--keep-order", "ok", "bad")
        self.leave_reply(tasks[0], "ok\n", {"reply-attempt": 1, "reply-status": 0})
        self.leave_reply(tasks[1], "bad\n", {"reply-attempt": 1, "reply-status": 3, "reply-stderr": "why\n",
                                             "taskwire-error": ERROR})
        done, failed = objects(self.finish(producer, 1)[0])
        self.assert_has({"ok": True, "status": 0, "output": "ok\n"}, done)
        self.assert_has({"ok": False, "status": 3, "output": "bad\n", "stderr": "why\n", "error": ERROR}, failed)


class State(Format8Case):
    def setUp(self):
        super().setUp()
        self.declare_work_queue("classic")

    def test_a_history_with_a_named_entry(self):
        tick, report = self.key("2", "tick"), self.key(YEARLY, "report")
        sales = short_hash(f"name\n{self.queue}\nsales")
        self.declare_state()
        self.store(self.state, (
            f"2\n{tick} 1799116650 1799116652\n{sales} 1799116650 1799116650\n"
            f"{sales}.loaded.d9a41973a4b0bb55 1799116650 1799116650\n"
            f"{report} 1799116650 1799116650\n{report}.named 1799116650 1799116650\n"),
            type=HISTORY, delivery_mode=2, headers={"taskwire-sequence": 9})
        entries = pathlib.Path(self.folder.name, "entries")
        entries.write_text(f"@every 2s {self.queue} tick\nsales: @yearly {self.queue} report\n")
        unnamed, named = self.json_of("schedule", "--status", "--json", "--file", entries, expect=1)
        self.assert_has({"state": "overdue", "last_run": "2027-01-05T02:37:32Z"}, unnamed)
        self.assert_has({"last_run": None, "next_run": "2028-01-01T00:00:00Z"}, named)

    def test_the_record_of_a_burst(self):
        self.leave_start("3600996")
        self.publish("a", "b")
        self.launch("worker", "--shared-rate", "4/2h", "--shared-burst", "2", self.queue, "true")
        self.until_worker(done=1, waiting_for="--shared-rate 4/2h")


class Files(Format8Case):
    def setUp(self):
        super().setUp()
        self.declare_work_queue("classic")

    def test_json_lines(self):
        self.taskwire("producer", "--jsonl", self.queue, input=PRINTED)
        exported, failed, dead = self.json_of("worker", "--jsonl", "--max-tasks", "3", self.queue)
        self.assert_has({"body": "export", "id": "01a2e3b5-53d5-7c73-a59d-33d72a4afc1d", "type": "t",
                         "timestamp": 1799116641, "headers": {"n": "1"}}, exported)
        self.assert_has({"body": "failed", "id": "01a2e3b5-4f51-7081-a7b8-cd1e4dd39162"}, failed)
        self.assertEqual(("red", None), (failed["headers"]["colour"], failed["headers"].get("task-attempt")))
        self.assert_has({"body": "dead", "id": "01a2e3b5-55b3-7569-82bd-74c0fd0d7f1b"}, dead)

    def test_rejects(self):
        for option, (left, bodies) in REJECTS.items():
            with self.subTest(option):
                self.taskwire("producer", option, self.queue, input=left)
                self.assertEqual(bodies, self.bodies())


if __name__ == "__main__":
    worker_support.main()
