#!/usr/bin/python3
"""The blocking examples on the broker of $AMQP_URL, with pika at the other end."""
import os
import pathlib
import select
import signal
import subprocess
import tempfile
import textwrap
import unittest
import uuid

import pika

from harness.paths import EXAMPLE_PROGRAMS, LIB
from harness.waiting import until

PROGRAMS = EXAMPLE_PROGRAMS
PATIENCE_S = 120


def run(name, *words, lines=()):
    done = subprocess.run([PROGRAMS / f"blocking_{name}", *words], input="\n".join(lines),
                          capture_output=True, text=True, timeout=PATIENCE_S, check=False)
    return done.returncode, done.stdout, done.stderr


class Examples(unittest.TestCase):
    def setUp(self):
        connection = pika.BlockingConnection(pika.URLParameters(os.environ["AMQP_URL"]))
        self.channel = self.enterContext(connection).channel()

    def queue(self, name=None, arguments=None):
        name = name or f"blocking-{uuid.uuid4()}"
        self.channel.queue_declare(name, durable=True, arguments=arguments)
        self.addCleanup(self.channel.queue_delete, name)
        return name

    def take(self, queue, count):
        messages = self.channel.consume(queue, auto_ack=True, inactivity_timeout=PATIENCE_S)
        return [next(messages)[2].decode() for _ in range(count)]

    def test_they_are_short_and_the_page_shows_the_worker(self):
        for name, lines in (("new_task", 20), ("worker", 20), ("importer", 40)):
            source = (LIB / "examples" / f"blocking_{name}.cpp").read_text()
            self.assertLessEqual(source.count("\n"), lines)
            if name == "worker":
                self.assertIn(source, (LIB / "docs" / "blocking.md").read_text())

    def test_ctrl_c_ends_the_worker_after_the_task_in_hand(self):
        self.queue("task_queue", {"x-queue-type": "quorum"})
        task = "x" * 100_000  # more than a pipe holds: the worker is at it until we read
        self.assertEqual(run("new_task", task), (0, "confirmed\n", ""))
        worker = self.enterContext(subprocess.Popen([PROGRAMS / "blocking_worker"], text=True,
                                                    stdout=subprocess.PIPE))
        self.addCleanup(worker.kill)
        self.assertTrue(select.select([worker.stdout], [], [], PATIENCE_S)[0])
        worker.send_signal(signal.SIGINT)
        self.assertEqual(len(worker.communicate(timeout=PATIENCE_S)[0]), len(task) + 1)
        self.assertEqual(worker.returncode, 0)
        run("new_task")
        self.assertEqual(self.take("task_queue", 1), ["hello"])

    def test_the_page_shows_the_handler_of_the_retrying_worker(self):
        block = (LIB / "docs" / "blocking.md").read_text().split("## Retries")[1].split("```")[1]
        self.assertIn(textwrap.indent(block.removeprefix("cpp\n"), "    "),
                      (LIB / "examples" / "blocking_retries.cpp").read_text())

    def test_the_retrying_worker_outlasts_an_outage_of_its_database(self):
        queue, orders = self.queue("order_log", {"x-queue-type": "quorum"}), [str(each) for each in range(100)]
        for order in orders:
            self.channel.basic_publish("", queue, order)
        database = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory())) / "down/orders"
        worker = self.enterContext(subprocess.Popen([PROGRAMS / "blocking_retries", database], bufsize=0,
                                                    stderr=subprocess.PIPE))
        self.addCleanup(worker.kill)
        for _ in range(3):
            self.assertTrue(select.select([worker.stderr], [], [], PATIENCE_S)[0])
            self.assertIn(b"'order_log': a handler has failed: cannot write", worker.stderr.readline())
        database.parent.mkdir()
        until(lambda: database.exists() and len(database.read_text().split()) >= len(orders), "all orders")
        worker.terminate()
        self.assertEqual(worker.wait(PATIENCE_S), 0)
        self.assertCountEqual(database.read_text().split(), orders)
        self.assertIsNone(self.channel.basic_get(queue)[0])

    def test_forward_keeps_the_properties_and_counts_the_hop(self):
        self.assertIn((LIB / "examples" / "forward.cpp").read_text(), (LIB / "docs" / "messages.md").read_text())
        self.channel.basic_publish("", self.queue("inbox"), "text",
                                   pika.BasicProperties(message_id="id", headers={"hops": 1, "own": "x"}))
        self.queue("outbox")
        self.assertEqual(subprocess.check_output([PROGRAMS / "forward"], timeout=PATIENCE_S), b"confirmed\n")
        _, properties, body = self.channel.basic_get("outbox", auto_ack=True)
        self.assertEqual((properties.message_id, properties.type, properties.headers, body),
                         ("id", "hop-2", {"hops": 2, "own": "x", "taskwire-sequence": 1}, b"text"))

    def test_the_importer_keeps_the_order(self):
        queue, lines = self.queue(), [str(each) for each in range(3000)]
        self.assertEqual(run("importer", queue, lines=lines), (0, "3000 of 3000 confirmed\n", ""))
        self.assertEqual(self.take(queue, len(lines)), lines)

    def test_the_importer_names_what_a_full_queue_refuses(self):
        queue = self.queue(arguments={"x-max-length": 2, "x-overflow": "reject-publish"})
        self.assertEqual(run("importer", queue, lines="abcd"),
                         (1, "2 of 4 confirmed\n", "line 3: nacked\nline 4: nacked\n"))


if __name__ == "__main__":
    unittest.main()
