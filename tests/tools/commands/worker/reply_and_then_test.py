"""producer --wait, and worker --reply, --then and --fields."""
import json
import os
import signal
import sys

import pika

import worker_support
from result_support import UPPER, ResultCase
from worker_support import until


class Wait(ResultCase):
    def test_results_come_as_they_arrive_or_in_order(self):
        for options, expected in (([], b"fast\nslow\n"), (["--keep-order"], b"slow\nfast\n")):
            gate = self.gate()
            worker = self.start("--reply", "-vj2", "--max-tasks", "2", self.queue, "--shell",
                                f'b=$(cat); if [ $b = slow ]; then {gate.shell()}; fi; echo $b')
            producer, replies = self.start_producer(*options, "slow", "fast")
            gate.await_begun()
            self.until_status(running=1, ready=0)
            gate.let_go()
            out, err = self.finish(producer, 0)
            self.assertEqual((out, self.finish(worker, 0)[0]), (expected, b""))
            self.assertIn("2 done, 0 failed, 0 missing", err)
            self.assertFalse(self.exists(replies))

    def test_only_final_outcomes_count_and_failures_are_named(self):
        self.rungs_ms = (50,)
        self.start("--reply", "--retry", "50ms", self.queue, "--shell",
                   'b=$(cat); echo $b$TASK_ATTEMPT; echo why >&2; [ $b$TASK_ATTEMPT = good2 ]')
        out, err = self.wait("-k", "--print", "json", "--id", "line", input="good\n\nbad\n", expect=1)
        good, bad = map(json.loads, out.splitlines())
        self.assertEqual(good, {"task": 1, "line": 1, "id": "1", "ok": True, "status": 0, "attempt": 2,
                                "output": "good2\n", "stderr": "why\n"})
        self.assertEqual((bad["ok"], bad["status"], bad["output"], bad["error"]),
                         (False, 1, "bad2\n", "exit status 1: why"))
        self.assertIn("task 2 (line 3) failed: exit status 1: why", err)
        self.assertEqual(self.bodies(self.failed), ["bad"])

    def test_the_first_reply_wins_and_equal_bodies_stay_separate(self):
        producer, replies = self.start_producer("--id", "sha256", "same", "same")
        self.channel.queue_declare(replies, durable=True, arguments={
            "x-queue-type": "classic", "x-expires": 86400000, "x-overflow": "reject-publish"})
        self.until_count(2)
        first, second = (self.take()[1].correlation_id for _ in range(2))
        for key, body in (("stranger", b"!"), (first, b"a\0"), (first, b"again"), (second, b"\xff")):
            self.channel.basic_publish("", replies, body, pika.BasicProperties(correlation_id=key))
        self.assertEqual(self.finish(producer, 0)[0], b"a\0\xff")

    def test_missing_rows_are_saved_with_their_header(self):
        table = 'Guests\r\n\r\nname;n\r\nAnn;1\r\n"B\no";2\r\nCy;3\r\n'
        (self.home / "table").write_bytes(table.encode())
        left = self.home / "left"
        self.start("--reply", "--once", "--fields", self.queue, "echo", "{.name}")
        with open(self.home / "table") as rows:
            producer, _ = self.start_producer("--csv", "--rejects", left, stdin=rows)
        self.assertEqual(producer.stdout.readline(), b"Ann\n")
        producer.send_signal(signal.SIGTERM)
        self.assertIn("2 results are missing, starting with task 2 (line 5)", self.finish(producer, 75)[1])
        self.assertEqual(left.read_bytes().decode(), table.replace("Ann;1\r\n", ""))
        self.start("--reply", "--fields", self.queue, "echo", "{.n}")
        self.assertEqual(self.wait("--csv", "-k", "--rejects", left, input=left.read_text())[0], "2\n3\n")
        self.assertEqual(left.read_text(), "")

    def test_a_timeout_saves_the_missing_records(self):
        out, _ = self.wait("--records", "--wait-timeout", "500ms", "--rejects", "/dev/stdout",
                           input='[{"a": 1}, [2, 3], "b"]', expect=75)
        self.assertEqual(out, '{"a":1}\n[[2,3]]\n"b"\n')
        self.assertEqual(self.bodies(), ['{"a":1}', "[2,3]", "b"])

    def test_large_rows_and_records_are_saved_for_the_same_options(self):
        self.start("--reply", "--fields", self.queue, "sh", "-c", 'printf %s "$TASK_FIELD_A" | wc -c')
        large, left = "x" * 100_000, self.home / "left"
        for options, text in ((["--csv"], f"a,b\n1,\n{large},\n22,\n"),
                              (["--records-at", ".in"], json.dumps({"in": [{"a": 1}, {"a": large}, {"a": 22}]}))):
            out, _ = self.wait(*options, "-k", "--max-size", "99", "--rejects", left, input=text, expect=1)
            self.assertEqual(out, "1\n2\n")
            self.assertEqual(self.wait(*options, input=left.read_text())[0], "100000\n")

    def test_a_worker_without_reply_is_suspected(self):
        worker = self.start(self.queue, "true")
        self.hear(self.start_producer("a")[0], f"{worker.pid} lacks --reply")
        self.hear(worker, "this worker lacks --reply")


class Reply(ResultCase):
    def test_an_rpc_client_gets_its_reply(self):
        replies = []
        self.channel.basic_consume("amq.rabbitmq.reply-to", lambda *reply: replies.append(reply[2:]), auto_ack=True)
        self.publish(b"a", reply_to="amq.rabbitmq.reply-to", correlation_id="c", message_id="m")
        self.publish(b"printed")
        out, _ = self.work("--reply", "--exit-when-empty", self.queue, "tr", "a-z", "A-Z")
        until(lambda: self.connection.process_data_events() or replies, "the reply")
        (properties, body), = replies
        self.assertEqual((out, body, properties.correlation_id, properties.delivery_mode), (b"PRINTED", b"A", "c", 2))
        self.assertLessEqual({"reply-status": 0, "reply-attempt": 1, "reply-task-id": "m"}.items(),
                             properties.headers.items())

    def test_replying_is_opt_in(self):
        replies = self.other_queue("replies")
        self.publish(b"a", reply_to=replies)
        self.assertEqual(self.work("--once", self.queue, "cat")[0], b"a")
        self.assertEqual(self.count(replies), 0)

    def test_a_task_is_done_if_nobody_waits(self):
        for name in ("gone", "gone", "amq.rabbitmq.reply-to.gone"):
            self.publish(b"a", reply_to=name)
        self.assertIn("3 ok", self.work("--reply", "--exit-when-empty", self.queue, "cat")[1])

    def test_too_much_output_fails_only_its_task(self):
        for command in (["--shell", 'b=$(cat); [ $b = large ] && exec yes; echo $b | tr a-z A-Z'],
                        ["--stay-open", sys.executable, "-c", UPPER]):
            worker = self.start("--reply", "--max-output", "99", "--max-tasks", "3", self.queue, *command)
            out, err = self.wait("-k", "a", "large", "b", expect=1)
            self.assertEqual(out, "A\nB\n")
            self.assertIn("task 2 failed: unfit as a result: stdout is larger than --max-output (99 bytes)", err)
            self.finish(worker, 1)
            self.assertEqual(self.bodies(self.failed), ["large"])


class Then(ResultCase):
    def chain(self, target, *arguments, expect=0):
        return self.work("--then", target, "--exit-when-empty", "--retry", "none", self.queue, *arguments,
                         expect=expect)

    def test_lines_become_tasks_with_derived_ids(self):
        target = self.queue + "-next"
        for each in (target, target + ".failed"):
            self.addCleanup(self.channel.queue_delete, each)
        trace = f"00-{'1' * 32}-{'2' * 16}-01"
        self.publish(b"600", message_id="p", reply_to="r", headers={"traceparent": trace, "own": 1})
        self.assertEqual(self.chain(target, "seq", "{}")[0], b"")
        tasks = [self.take(target)[1:] for _ in range(600)]
        self.assertEqual([(each.message_id, body) for each, body in tasks],
                         [(f"p.{number}", b"%d" % number) for number in range(1, 601)])
        first = tasks[0][0]
        self.assertEqual((first.delivery_mode, first.reply_to, first.headers["traceparent"]), (2, None, trace))
        self.assertNotIn("own", first.headers)
        self.publish(b"1", headers={"traceparent": trace.replace("00", "ff")})
        self.chain(target, "seq", "{}")
        self.assertNotIn("traceparent", self.take(target)[1].headers)

    def test_each_format(self):
        target = self.other_queue("next")
        for name, printed, expected in (("lines", b"a\r\n\nb", ["a", "b"]), ("null", b"a\nb\0c\0", ["a\nb", "c"]),
                                        ("whole", b"a\nb\n", ["a\nb\n"]), ("whole", b"", []),
                                        ("jsonl", b'{"body":"a\\n"}\n \n{"body":{"b":1}}', ["a\n", '{"b":1}'])):
            self.publish(printed)
            self.chain(target, "--then-format", name, "cat")
            self.assertEqual(self.bodies(target), expected)
        self.publish(b'{"body":"a","id":"own","headers":{"k":"v"},"delay":"1h"}')
        self.chain(target, "--then-format", "jsonl", "cat")
        properties = self.take(target)[1]
        self.assertEqual((properties.message_id, properties.headers["k"]), ("own", "v"))
        self.assertGreater(properties.headers["task-not-before"], (properties.timestamp + 3599) * 1000)

    def test_an_option_after_the_command_is_passed_on_with_a_warning(self):
        for option in ("--then", "--then=next", "--reply"):
            self.publish(b"task")
            out, err = self.work("--once", self.queue, "echo", option)
            self.assertEqual(out.decode(), option + "\n")
            self.assertIn(f"{option.split('=')[0]} is passed to the command", err)

    def test_a_failed_attempt_publishes_nothing(self):
        target = self.other_queue("next")
        self.publish(b"a\n")
        self.chain(target, "--shell", "cat; false", expect=1)
        self.take(self.failed)
        self.publish(b'{"body":1}\n{"path":2}\n')
        self.chain(target, "--then-format", "jsonl", "cat", expect=1)
        self.assertIn("unfit as a result: line 2 of stdout", self.error_of_failed())
        self.assertEqual(self.count(target), 0)


class Fields(ResultCase):
    def test_values_stay_data(self):
        marker = self.home / "marker"
        values = ["a 'b' \"c\"", "two\nlines", f"$(touch {marker}) `touch {marker}`; *", "-rf", "{.v}{}", ""]
        for command in (["printf", r"%s\0", "{.v}"], ["--shell", r'printf "%s\0" "$TASK_FIELD_V"']):
            self.publish(*(json.dumps({"v": each}) for each in values))
            out, _ = self.work("--fields", "--exit-when-empty", self.queue, *command)
            self.assertEqual(out.decode().split("\0")[:-1], values)
        self.assertFalse(marker.exists())

    def test_an_unfit_body_fails_for_good(self):
        for body, error in ((b'{"w":1}', "field 'v' is missing"), (b"text", "no field 'v'"),
                            (b'{"v":"\\u0000"}', "field 'v' contains NUL")):
            self.publish(body)
            self.work("--fields", "--once", self.queue, "echo", "{.v}", expect=1)
            self.assertIn(error, self.error_of_failed())

    def test_without_the_option_nothing_changes(self):
        env = {**os.environ, "TASK_FIELD_X": "outer"}
        command = ["sh", "-c", 'echo "$0" "${TASK_FIELD_X-unset}"', "{.v}"]
        self.publish(b'{"v":1}', b'{"v":1}')
        out, err = self.work("--once", self.queue, *command, env=env)
        self.assertEqual(out, b"{.v} outer\n")
        self.assertIn("which need --fields", err)
        self.assertEqual(self.work("--once", "--fields", self.queue, *command, env=env)[0], b"1 unset\n")

    def test_quiet_does_not_hide_that_a_task_can_inject_code(self):
        self.publish(b"a")
        self.assertIn("inject code", self.work("-q", "--once", self.queue, "sh", "-c", "echo {}")[1])

    def test_what_makes_no_sense_is_refused(self):
        for arguments, text in ((["--fields", "--shell", "echo {.a b}"], '"$TASK_FIELD_A_B"'),
                                (["--fields", "env", "bash", "-ec", "echo {.a}"], "could inject code"),
                                (["--fields", "--stay-open", "cat"], "--stay-open"), (["--reply"], "needs a COMMAND"),
                                (["--then", "q", "--batch", "2", "cat"], "--batch"),
                                (["--fields", "echo", "{.first", "name}"], "closing brace"),
                                (["--then-format", "null", "cat"], "needs --then")):
            self.assertIn(text, self.work(self.queue, *arguments, expect=64)[1])


if __name__ == "__main__":
    worker_support.main()
