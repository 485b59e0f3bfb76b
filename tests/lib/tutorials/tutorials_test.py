"""RabbitMQ's tutorials on the broker of $AMQP_URL: each program with pika at the other end, and their page.

pika declares the queues and exchanges as the official tutorials do, so the broker refuses a program that differs.
"""
import os
import re
import select
import shlex
import signal
import subprocess
import textwrap
import unittest

import pika

from harness.paths import EXAMPLE_PROGRAMS, LIB
from harness.process import spawn

PROGRAMS = EXAMPLE_PROGRAMS
PAGE = (LIB / "docs/tutorials.md").read_text()
PATIENCE_S = 60
QUORUM = {"x-queue-type": "quorum"}
QUEUES = ("hello", "task_queue", "rpc_queue")
EXCHANGES = {"logs": "fanout", "direct_logs": "direct", "topic_logs": "topic"}
CONFIRMED = (0, "confirmed\n")
RETURNED = (1, "returned: NO_ROUTE\n")


class Case(unittest.TestCase):
    def setUp(self):
        connection = self.enterContext(pika.BlockingConnection(pika.URLParameters(os.environ["AMQP_URL"])))
        self.addCleanup(self.delete_topology, connection)
        self.channel = connection.channel()
        self.channel.confirm_delivery()

    def delete_topology(self, connection):
        channel = connection.channel()
        for queue in QUEUES:
            channel.queue_delete(queue)
        for exchange in EXCHANGES:
            channel.exchange_delete(exchange)

    def start(self, name, *arguments):
        """Unbuffered, so that select sees all output that is still unread."""
        return spawn(self, [PROGRAMS / name, *arguments], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, bufsize=0)

    def finish(self, process):
        """Returns the exit status and the rest of the output."""
        output = process.communicate(timeout=PATIENCE_S)[0].decode()
        return process.returncode, output

    def execute(self, *command):
        return self.finish(self.start(*command))

    def read(self, process, count):
        self.assertTrue(select.select([process.stdout], [], [], PATIENCE_S)[0], f"{process.args} prints nothing")
        return process.stdout.read(count)

    def expect(self, process, *lines):
        for line in lines:
            output = b""
            while not output.endswith(b"\n") and (byte := self.read(process, 1)):
                output += byte
            self.assertEqual(output.decode(), line + "\n")

    def interrupt(self, process):
        process.send_signal(signal.SIGINT)
        self.assertEqual(self.finish(process), (0, ""))


class WithPika(Case):
    def declare(self, queue):
        self.channel.queue_declare(queue, durable=True, arguments=QUORUM)

    def temporary_queue(self, arguments=None):
        return self.channel.queue_declare("", exclusive=True, arguments=arguments).method.queue

    def subscribe(self, exchange, binding_key):
        self.channel.exchange_declare(exchange, EXCHANGES[exchange])
        queue = self.temporary_queue()
        self.channel.queue_bind(queue, exchange, binding_key)
        return queue

    def take(self, queue, count=1):
        """Returns the routing key, properties and body of the next messages."""
        messages = []
        for method, properties, body in self.channel.consume(queue, auto_ack=True, inactivity_timeout=PATIENCE_S):
            self.assertIsNotNone(method, f"{queue} has only {len(messages)} of {count} messages")
            messages.append((method.routing_key, properties, body.decode()))
            if len(messages) == count:
                self.channel.cancel()
                return messages

    def check_producer(self, queue, command, expected_body):
        self.assertEqual(self.execute(*command), CONFIRMED)
        self.declare(queue)
        [(_, properties, body)] = self.take(queue)
        self.assertEqual((properties.delivery_mode, body), (2, expected_body))

    def check_consumer(self, queue, name, *greeting):
        """The first message is acknowledged. The consumer is killed during the second, which must come back."""
        self.declare(queue)
        long_body = "x" * 2_000_000  # more than a pipe holds, so printing it blocks
        for body in ("from pika", long_body):
            self.channel.basic_publish("", queue, body)
        consumer = self.start(name)
        self.expect(consumer, *greeting, "from pika")
        self.assertEqual(self.read(consumer, 1), b"x")
        consumer.kill()
        self.assertEqual(len(self.take(queue)[0][2]), len(long_body))

    def check_subscriber(self, exchange, command, routing_keys, lines):
        self.channel.exchange_declare(exchange, EXCHANGES[exchange])
        subscribers = [self.start(*command) for _ in range(2)]
        for subscriber in subscribers:
            self.expect(subscriber, "waiting for messages")
        for number, routing_key in enumerate(routing_keys):
            self.channel.basic_publish(exchange, routing_key, str(number))
        for subscriber in subscribers:
            self.expect(subscriber, *lines)
            self.interrupt(subscriber)

    def check_emitter(self, exchange, name, binding_key, matching_key, other_key):
        queue = self.subscribe(exchange, binding_key)
        self.assertEqual(self.execute(name, other_key, "unwanted"), RETURNED)
        self.assertEqual(self.execute(name, matching_key, "wanted"), CONFIRMED)
        [(routing_key, _, body)] = self.take(queue)
        self.assertEqual((routing_key, body), (matching_key, "wanted"))

    def test_1_send(self):
        self.check_producer("hello", ["send"], "Hello World!")

    def test_1_receive(self):
        self.check_consumer("hello", "receive", "waiting for messages")

    def test_2_new_task(self):
        self.check_producer("task_queue", ["blocking_new_task", "a task"], "a task")

    def test_2_worker(self):
        self.check_consumer("task_queue", "blocking_worker")

    def test_3_emit_log(self):
        self.assertEqual(self.execute("emit_log", "dropped"), CONFIRMED)
        queues = [self.subscribe("logs", binding_key) for binding_key in ("", "ignored")]
        self.assertEqual(self.execute("emit_log", "to all"), CONFIRMED)
        self.assertEqual([self.take(queue)[0][2] for queue in queues], ["to all", "to all"])

    def test_3_receive_logs(self):
        self.check_subscriber("logs", ["receive_logs"], ["", "ignored"], ["0", "1"])

    def test_4_emit_log_direct(self):
        self.check_emitter("direct_logs", "emit_log_direct", "error", "error", "info")

    def test_4_receive_logs_direct(self):
        self.check_subscriber("direct_logs", ["receive_logs_direct", "warning", "error"],
                              ["error", "info", "warning"], ["error: 0", "warning: 2"])

    def test_5_emit_log_topic(self):
        self.check_emitter("topic_logs", "emit_log_topic", "*.error", "disk.error", "disk.sda.error")

    def test_5_receive_logs_topic(self):
        self.check_subscriber("topic_logs", ["receive_logs_topic", "disk.#", "*.error"],
                              ["disk.error", "mail.info", "disk", "mail.error"],
                              ["disk.error: 0", "disk: 2", "mail.error: 3"])

    def test_6_rpc_client(self):
        self.assertEqual(self.execute("rpc_client", "7"),
                         (1, "rpc_client: NO_ROUTE (312): no queue takes 'rpc_queue'\n"))
        self.declare("rpc_queue")
        client = self.start("rpc_client", "7")
        [(_, request, body)] = self.take("rpc_queue")
        self.assertEqual(body, "7")
        self.channel.basic_publish("", request.reply_to, "13",
                                   pika.BasicProperties(correlation_id=request.correlation_id))
        self.assertEqual(self.finish(client), (0, "13\n"))

    def test_6_rpc_server(self):
        self.declare("rpc_queue")
        replies = self.temporary_queue()
        answers = dict.fromkeys(("", "-1", "93", "7up"), "expected a number from 0 to 92")
        answers |= {"0": "0", "1": "1", "30": "832040", "92": "7540113804746346429"}
        for request in answers:
            self.channel.basic_publish("", "rpc_queue", request,
                                       pika.BasicProperties(reply_to=replies, correlation_id=f"id {request}"))
        server = self.start("rpc_server")
        self.assertEqual([(reply.correlation_id, body) for _, reply, body in self.take(replies, len(answers))],
                         [(f"id {request}", answer) for request, answer in answers.items()])
        self.expect(server, "waiting for requests")
        self.interrupt(server)

    def test_7_publisher_confirms_counts_what_the_queue_accepts(self):
        queue = self.temporary_queue({"x-max-length": 1250, "x-overflow": "reject-publish"})
        status, output = self.execute("publisher_confirms", queue)
        self.assertEqual((status, re.findall(r"(\d+) of 1000 confirmed", output)), (1, ["1000", "250", "0"]))
        self.assertEqual([int(body) for _, _, body in self.take(queue, 1250)], [*range(1, 1001), *range(1, 251)])

    def test_missing_arguments_print_the_usage(self):
        for name in ("emit_log", "emit_log_direct", "emit_log_topic", "receive_logs_direct", "receive_logs_topic",
                     "rpc_client"):
            status, output = self.execute(name)
            self.assertEqual(status, 1)
            self.assertRegex(output, f"^{name}: usage: {name} [A-Z]")


class Page(Case):
    def test_each_block_of_code_is_in_the_program_linked_before_it(self):
        pieces = re.split(r"^```cpp\n(.*?)^```", PAGE, flags=re.S | re.M)
        self.assertGreater(len(pieces), 20)
        path = None
        for text, code in zip(pieces[::2], pieces[1::2]):
            path = [path, *re.findall(r"\]\(\.\./(examples/\S+\.cpp)\)", text)][-1]
            source = "\n" + (LIB / path).read_text()
            self.assertTrue(any("\n" + textwrap.indent(code, indent) in source for indent in ("", "    ")),
                            f"{path} does not contain:\n{code}")

    def test_each_program_is_linked(self):
        self.assertEqual(set(re.findall(r"\]\(\.\./examples/tutorials/(\S+)\)", PAGE)),
                         {path.name for path in (LIB / "examples/tutorials").iterdir()})

    def test_each_session_prints_what_it_shows(self):
        sections = re.split(r"^## \d\. ", PAGE, flags=re.M)[1:]
        self.assertEqual(len(sections), 7)
        for section in sections:
            with self.subTest(section.partition("\n")[0]):
                self.play("".join(re.findall(r"^```console\n(.*?)^```", section, re.S | re.M)))

    def play(self, sessions):
        """A command that ends with ^C runs on from its first line of output until all others have finished."""
        steps = re.findall(r"^\$ \./(.*)\n((?:[^$].*\n)+)", sessions, re.M)
        self.assertTrue(steps)
        running = []
        for command, shown in steps:
            process = self.start(*shlex.split(command))
            if shown.endswith("^C\n"):
                first_line, *later_lines, _ = shown.splitlines()
                self.expect(process, first_line)
                running.append((process, later_lines))
            else:
                self.assertEqual(*(re.sub(r"\d+ ms", "N ms", text) for text in (self.finish(process)[1], shown)))
        for process, lines in running:
            self.expect(process, *lines)
            self.interrupt(process)


if __name__ == "__main__":
    unittest.main()
