"""worker --reply and --then, which publish the output of a command."""
import sys

import worker_support
from result_support import UPPER, ResultCase
from worker_support import until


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
        self.publish(b"600", message_id="p", reply_to="r", headers={"traceparent": trace, "baggage": "k=v", "own": 1})
        self.assertEqual(self.chain(target, "seq", "{}")[0], b"")
        tasks = [self.take(target)[1:] for _ in range(600)]
        self.assertEqual([(each.message_id, body) for each, body in tasks],
                         [(f"p.{number}", b"%d" % number) for number in range(1, 601)])
        first = tasks[0][0]
        self.assertEqual((first.delivery_mode, first.reply_to, first.headers["traceparent"]), (2, None, trace))
        self.assertEqual(first.headers["baggage"], "k=v")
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

    def test_a_failed_attempt_publishes_nothing(self):
        target = self.other_queue("next")
        self.publish(b"a\n")
        self.chain(target, "--shell", "cat; false", expect=1)
        self.take(self.failed)
        self.publish(b'{"body":1}\n{"path":2}\n')
        self.chain(target, "--then-format", "jsonl", "cat", expect=1)
        self.assertIn("unfit as a result: line 2 of stdout", self.error_of_failed())
        self.assertEqual(self.count(target), 0)


if __name__ == "__main__":
    worker_support.main()
