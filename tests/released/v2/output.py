"""What the tools of main 5aebf63 print for programs: log events, metrics, routes, JSON, and the
variables of a command. Fields and names may be added.
"""
import json
import os
import subprocess
import sys
import tempfile
import unittest
import uuid

import pika

PRODUCER, WORKER = sys.argv[1:3]

EVENTS = """over begun printed noticed batch_failed not_started ended_with_worker retried kept dropped
    not_kept stop_asked runs_lost known_as_done runs_already delayed taken_back acknowledged_later
    runs_again queue_deleted killed_on_loss killed_unrecognizable overdue leased lease_held lease_sole
    lease_doubtful lease_lost lease_left breaker_opened breaker_closed message""".split()
OUTCOMES = ("done", "retried", "failed", "handed_back", "redelivered", "deleted")
METRICS = {
    "tasks_total": "counter", "task_duration_seconds": "histogram", "tasks_ready": "gauge",
    "running": "gauge", "slots": "gauge", "oldest_running_seconds": "gauge", "connected": "gauge",
    "ready": "gauge", "reconnects_total": "counter"}
TASK = {"body": "text", "id": "m-1", "type": "mail", "content_type": "text/plain",
        "content_encoding": "utf-8", "correlation_id": "c", "reply_to": "r", "app_id": "a",
        "priority": 3, "timestamp": 1798242014, "headers": {"colour": "red", "sizes": [1, 2.5]}}


class Output(unittest.TestCase):
    maxDiff = None

    def setUp(self):
        self.queue = "released-" + uuid.uuid4().hex
        self.addCleanup(self.delete_queues)

    def delete_queues(self):
        with pika.BlockingConnection(pika.URLParameters(os.environ["AMQP_URL"] + "%2f")) as link:
            for suffix in ("", ".failed", ".retry.10"):
                link.channel().queue_delete(self.queue + suffix)

    def tool(self, *command, expect=0, lines=""):
        done = subprocess.run(command, input=lines, capture_output=True, text=True, timeout=120, check=False)
        self.assertEqual(expect, done.returncode, done.stderr)
        return done

    def given(self, *tasks):
        return self.tool(PRODUCER, "--create", "--jsonl", "--print", "json", self.queue,
                         lines="".join(json.dumps(each) + "\n" for each in tasks)).stdout

    def assert_has(self, expected, found):
        self.assertEqual(expected, {name: found.get(name) for name in expected})

    def log(self, *arguments, expect=0):
        """The first object of each event."""
        said = self.tool(WORKER, "-v", "--log-format", "json", self.queue, *arguments, expect=expect).stderr
        return {each["event"]: each for each in map(json.loads, reversed(said.splitlines()))}

    def test_a_confirmed_task(self):
        self.assert_has({"task": 1, "line": 1, "id": "m-1", "size": 4}, json.loads(self.given(TASK)))

    def test_a_task_as_a_line(self):
        self.given(TASK)
        found = json.loads(self.tool(WORKER, "--jsonl", "--once", self.queue).stdout)
        self.assert_has(TASK, found)
        self.assert_has({"exchange": "", "routing_key": self.queue, "redelivered": False}, found["delivery"])

    def test_what_a_command_is_told(self):
        self.given(TASK)
        metadata, *lines = self.tool(WORKER, "--once", "--retry", "10ms", "--timeout", "1m", self.queue,
                                     "--shell", "cat <&3; env | grep ^TASK_").stdout.splitlines()
        found = json.loads(metadata)
        self.assert_has({
            "id": "m-1", "attempt": 1, "max_attempts": 2, "last_attempt": False, "redelivered": False,
            "queue": self.queue, "exchange": "", "routing_key": self.queue, "body_size": 4, "slot": 1,
            "timeout_ms": 60000}, found)
        self.assert_has(TASK["headers"], found["headers"])
        self.assert_has({name: TASK[name] for name in TASK.keys() - {"body", "id", "headers"}},
                        found["properties"])
        self.assert_has({
            "TASK_ID": "m-1", "TASK_ATTEMPT": "1", "TASK_MAX_ATTEMPTS": "2", "TASK_LAST_ATTEMPT": "0",
            "TASK_REDELIVERED": "0", "TASK_QUEUE": self.queue, "TASK_EXCHANGE": "",
            "TASK_ROUTING_KEY": self.queue, "TASK_TYPE": "mail", "TASK_CONTENT_TYPE": "text/plain",
            "TASK_CORRELATION_ID": "c", "TASK_REPLY_TO": "r", "TASK_PRIORITY": "3",
            "TASK_TIMESTAMP": "1798242014", "TASK_BODY_SIZE": "4", "TASK_SLOT": "1", "TASK_TIMEOUT": "60",
            "TASK_H_COLOUR": "red"}, dict(line.split("=", 1) for line in lines))

    def test_the_log_of_a_task_that_fails_and_its_listing(self):
        self.given(TASK)
        log = self.log("--exit-when-empty", "--retry", "10ms", "--jitter", "0", "--shell",
                       "echo why >&2; exit 3", expect=1)
        first = {"task": "m-1", "attempt": 1, "queue": self.queue}
        failure = {"exit": 3, "error": "exit status 3: why"}
        self.assert_has({**first, "level": "debug"}, log["begun"])
        self.assert_has({**first, "level": "info", "message": "why"}, log["printed"])
        self.assert_has({**first, **failure, "level": "warning", "retry_in_ms": 10}, log["retried"])
        self.assert_has({**first, "exit": 3, "outcome": "retried"}, log["over"])
        self.assert_has({**first, **failure, "attempt": 2}, log["kept"])
        self.assertIsInstance(log["over"]["duration_ms"], int)
        self.assertRegex(log["message"]["time"], r"^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{3}Z$")
        row = json.loads(self.tool(WORKER, "failed", self.queue, "ls", "--json", "--body").stdout)
        self.assert_has({"id": "m-1", "attempts": 2, **failure, "body_size": 4, "type": "mail",
                         "sent_at": "2026-12-25T23:40:14Z", "body": "text"}, row)
        self.assertRegex(row["failed_at"], r"^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\dZ$")
        self.assertIsInstance(row["headers"]["task-failed-at"], int)

    def test_no_event_has_another_name(self):
        """Most take an outage or a lease to occur; tests/tools provokes those."""
        with open(WORKER, "rb") as file:
            program = file.read()
        self.assertEqual([], [each for each in EVENTS if each.encode() + b"\0" not in program])

    def test_routes_and_metrics(self):
        self.given(TASK)
        with tempfile.TemporaryDirectory() as folder:
            ask = f'for path in live ready metrics; do {WORKER} check "unix:{folder}/health:/$path"; done'
            said = self.tool(WORKER, "--once", "--health", folder + "/health", self.queue,
                             "--shell", ask).stdout.splitlines()
        self.assertEqual("ok", said[0])
        types = dict(line.removeprefix("# TYPE taskwire_").split() for line in said if line.startswith("# TYPE"))
        self.assert_has(METRICS, types)
        label = f'queue="{self.queue}"'
        samples = [f'tasks_total{{{label},outcome="{each}"}} 0' for each in OUTCOMES] + [
            f'task_duration_seconds_bucket{{{label},le="+Inf"}} 0', f"task_duration_seconds_sum{{{label}}} 0",
            f"task_duration_seconds_count{{{label}}} 0", "running 1", "slots 1", "connected 1",
            "reconnects_total 0"]
        self.assertEqual([], [each for each in samples if "taskwire_" + each not in said])


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1], verbosity=1)
