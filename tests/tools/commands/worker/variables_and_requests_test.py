#!/usr/bin/env python3
"""What a worker tells a command or a handler about its task, and how it reads a handler's answer."""
import json

import worker_support
from fields_support import FieldsCase, objects

PROPERTIES = {"type": "mail", "content_type": "text/plain", "content_encoding": "utf-8", "correlation_id": "c",
              "reply_to": "r", "app_id": "a", "priority": 3, "timestamp": 1798242014}
HEADERS = {"colour": "red", "sizes": [1, 2.5]}
# Answers with the status and the message that are in the body.
ECHO_HANDLER = 'while read -r ticket answer; do echo "task-done $ticket $answer"; done'


class Commands(FieldsCase):
    def test_the_metadata_and_the_variables(self):
        task = {"body": "text", "id": "m-1", "headers": HEADERS, **PROPERTIES}
        self.taskwire("producer", "--create", "--jsonl", self.queue, input=json.dumps(task))
        out, _ = self.taskwire("worker", "--once", "--retry", "10ms", "--timeout", "1m", self.queue,
                               "--shell", "cat <&3; env | grep ^TASK_")
        metadata, *lines = out.splitlines()
        found = json.loads(metadata)
        self.assert_has({
            "id": "m-1", "attempt": 1, "max_attempts": 2, "last_attempt": False, "redelivered": False,
            "queue": self.queue, "exchange": "", "routing_key": self.queue, "body_size": 4, "slot": 1,
            "timeout_ms": 60000}, found)
        self.assert_has(HEADERS, found["headers"])
        self.assert_has(PROPERTIES, found["properties"])
        self.assert_has({
            "TASK_ID": "m-1", "TASK_ATTEMPT": "1", "TASK_MAX_ATTEMPTS": "2", "TASK_LAST_ATTEMPT": "0",
            "TASK_REDELIVERED": "0", "TASK_QUEUE": self.queue, "TASK_EXCHANGE": "",
            "TASK_ROUTING_KEY": self.queue, "TASK_TYPE": "mail", "TASK_CONTENT_TYPE": "text/plain",
            "TASK_CORRELATION_ID": "c", "TASK_REPLY_TO": "r", "TASK_PRIORITY": "3",
            "TASK_TIMESTAMP": "1798242014", "TASK_BODY_SIZE": "4", "TASK_SLOT": "1", "TASK_TIMEOUT": "60",
            "TASK_H_COLOUR": "red"}, dict(line.split("=", 1) for line in lines))

    def test_fields_as_variables_and_placeholders(self):
        self.given('{"first name":"Ann","size":1.50,"to":{"host":"h"},"tags":["red","big"],"a.b":{"c":7}}')
        script = 'echo "$TASK_FIELD_FIRST_NAME $TASK_FIELD_SIZE $TASK_FIELD_TO $TASK_FIELD_TAGS_0"; echo "$@"'
        out, _ = self.taskwire("worker", "--once", "--fields", self.queue, "sh", "-c", script, "sh",
                               "{.first name}", "{.size}", "at-{.to.host}", "{.tags[1]}", '{."a.b".c}')
        self.assertEqual(['Ann 1.50 {"host":"h"} red', "Ann 1.50 at-h big 7"], out.splitlines())


class Handlers(FieldsCase):
    rungs_ms = (10_000, 60_000, 3_600_000)

    def serve(self, count, *arguments, expect=0):
        """Returns stdout, and the log's events by their name and task."""
        out, err = self.taskwire("worker", "--stay-open", "--log-format", "json", "--max-tasks", str(count),
                                 self.queue, *arguments, expect=expect)
        return out, {(each["event"], each.get("task")): each for each in objects(err)}

    def test_the_variables_and_the_placeholder_of_a_child(self):
        self.given("0")
        out, _ = self.serve(1, "--timeout", "2m", "sh", "-c",
                            'echo "$1 $TASK_SLOT $TASK_TIMEOUT $TASK_QUEUE"; ' + ECHO_HANDLER, "sh", "{slot}")
        self.assertEqual(f"1 1 120 {self.queue}\n", out)

    def test_a_request_keeps_the_spaces_of_its_body(self):
        self.given(" two  words ")
        out, _ = self.serve(1, "--shell", 'IFS= read -r line; echo "$line"; echo "task-done ${line%% *} 0"; cat')
        self.assertRegex(out, r"\A[A-Za-z0-9]+  two  words \n\Z")

    def test_a_json_request_can_end_in_nul_and_have_a_binary_body(self):
        self.given(b"\xff", type="mail")
        out, _ = self.serve(1, "-0", "--jsonl", "bash", "-c", r"""IFS= read -r -d '' request; echo "$request"
            [[ $request =~ \"ticket\":\ *\"([^\"]*) ]]; echo "task-done ${BASH_REMATCH[1]} 0"; cat""")
        self.assert_has({"body_base64": "/w==", "type": "mail"}, json.loads(out))

    def test_all_before_the_answer_is_output(self):
        self.given("a", message_id="m-1")
        out, log = self.serve(1, "--shell", r"""read -r ticket body
            printf 'line\ntask-done other 1\nno newline'; echo "task-done $ticket 0"; cat""")
        self.assertEqual("line\ntask-done other 1\nno newline", out.removesuffix("\n"))
        self.assertEqual("done", log["over", "m-1"]["outcome"])

    def test_only_a_time_with_a_unit_after_status_75_is_a_delay(self):
        delays_ms = {"3 30s": 3_600_000, "75 30s rate limited": 30_000, "75 90.5s": 90_500, "75 503": 3_600_000}
        for answer in delays_ms:
            self.given(answer, message_id=answer)
        _, log = self.serve(4, "--retry", "1h", "--jitter", "0", "--shell", ECHO_HANDLER)
        self.assertEqual(delays_ms, {answer: log["retried", answer]["retry_in_ms"] for answer in delays_ms})


if __name__ == "__main__":
    worker_support.main()
