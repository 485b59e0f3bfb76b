#!/usr/bin/env python3
"""The small example programs against a real broker, with pika and real proxies at the other end."""
import functools
import os
import pathlib
import socket
import subprocess
import tempfile
import unittest

import pika

from harness.broker import shared_broker
from harness.paths import BROKER_SH, LIB, SMALL_EXAMPLES
from harness.waiting import until

PROGRAM, EXAMPLES = SMALL_EXAMPLES, LIB / "examples"
PATIENCE_S = 240


def broker(*command):
    return subprocess.check_output([BROKER_SH, *command], text=True, timeout=PATIENCE_S).strip()


URL = shared_broker.url
wait_until = functools.partial(until, awaited="the condition", patience_s=PATIENCE_S)


def listens(family, address):
    with socket.socket(family) as probe:
        return probe.connect_ex(address) == 0


class Case(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))

    def output(self, name, *arguments, url=URL, status=0):
        ended = subprocess.run([PROGRAM, name, url, *arguments], capture_output=True, text=True,
                               timeout=PATIENCE_S)
        self.assertEqual(ended.returncode, status, ended)
        return ended.stdout

    def start(self, *command):
        process = self.enterContext(subprocess.Popen(
            ["timeout", "--foreground", str(PATIENCE_S), *command], cwd=self.folder, text=True,
            stdout=subprocess.PIPE))
        self.addCleanup(process.terminate)
        return process


class Programs(Case):
    def fill(self, queue, bodies, **arguments):
        channel = self.enterContext(pika.BlockingConnection(pika.URLParameters(URL))).channel()
        channel.confirm_delivery()
        channel.queue_declare(queue, durable=True, arguments=arguments)
        self.addCleanup(channel.queue_delete, queue)
        for body in bodies:
            channel.basic_publish("", queue, body)
        return channel

    def test_they_are_small(self):
        for name in "back_pressure callbacks dead_letters futures rpc service stream topics".split():
            self.assertLessEqual((EXAMPLES / f"{name}.cpp").read_text().count("\n"), 40, name)

    def test_back_pressure(self):
        self.assertEqual(self.output("back_pressure"), "110000 of 110000 confirmed\n")

    def test_callbacks(self):
        self.assertEqual(self.output("callbacks", "counted", status=1),
                         "NOT_FOUND - no queue 'counted' in vhost '/'\n")
        self.fill("counted", "abc")
        self.assertEqual(self.output("callbacks", "counted"), "3 messages\n")

    def test_dead_letters(self):
        history = self.output("dead_letters")
        self.assertIn("reason: rejected\n", history)
        self.assertIn("queue: amq.gen-", history)

    def test_futures(self):
        self.assertEqual(self.output("futures"), "25 confirmed\n" * 4)

    def test_rpc(self):
        self.assertRegex(self.output("rpc"), "^144\nthe call failed on the server: stoi")

    def test_service(self):
        orders = [str(number) for number in range(20)]
        channel = self.fill("orders", orders)
        service = self.start(PROGRAM, "service", URL)
        lines = [service.stdout.readline() for _ in range(4)]
        service.terminate()
        lines += service.stdout.readlines()
        self.assertEqual(service.wait(), 0)
        begun, done = ([line.split()[1] for line in lines if line.startswith(word)]
                       for word in ("begun", "done"))
        self.assertCountEqual(begun, done)
        left = iter(lambda: channel.basic_get("orders", auto_ack=True)[2], None)
        self.assertCountEqual(done + [body.decode() for body in left], orders)

    def test_stream(self):
        channel = self.fill("events", "ab", **{"x-queue-type": "stream"})
        first = self.start(PROGRAM, "stream", URL)
        self.assertEqual(first.stdout.read(4), "a\nb\n")
        offset = self.folder / "events.offset"
        wait_until(lambda: offset.exists() and offset.read_text() == "2")
        first.terminate()
        first.wait()
        channel.basic_publish("", "events", "c")
        self.assertEqual(self.start(PROGRAM, "stream", URL).stdout.readline(), "c\n")

    @unittest.skipUnless(os.environ.get("TASKWIRE_TEST_LONG") == "1", "it boots a broker twice")
    def test_stream_through_a_restart_of_the_broker(self):
        def publish(body):
            with pika.BlockingConnection(pika.URLParameters(url)) as connection:
                channel = connection.channel()
                channel.confirm_delivery()
                channel.queue_declare("events", durable=True, arguments={"x-queue-type": "stream"})
                channel.basic_publish("", "events", body)

        def has_leader():  # RabbitMQ 3.10 takes connections before its streams are back
            with pika.BlockingConnection(pika.URLParameters(url)) as connection:
                try:
                    return connection.channel().queue_declare("events", passive=True)
                except pika.exceptions.ChannelClosedByBroker as closed:
                    self.assertIn("down or inaccessible", closed.reply_text)
                    return False

        node = self.folder / "node"
        self.addCleanup(broker, "stop", node)
        subprocess.run([BROKER_SH, "start", node], check=True, timeout=PATIENCE_S)
        url = broker("url", node)
        publish("a")
        follower = self.start(PROGRAM, "stream", url)
        self.assertEqual(follower.stdout.readline(), "a\n")
        subprocess.run([BROKER_SH, "restart", node], check=True, timeout=PATIENCE_S)
        wait_until(has_leader)
        publish("b")
        self.assertEqual(follower.stdout.readline(), "b\n")

    def test_topics(self):
        self.assertEqual(self.output("topics"), "net.error: news\ndisk.sda.info: news\n")


class Dialling(Case):
    def setUp(self):
        super().setUp()
        closed = self.enterContext(socket.socket())  # it has a port, and does not listen
        closed.bind(("127.0.0.1", 0))
        self.nowhere = f"amqp://127.0.0.1:{closed.getsockname()[1]}"
        self.port = broker("free-port")

    def check_proxy(self, name):
        wait_until(lambda: listens(socket.AF_INET, ("127.0.0.1", int(self.port))))
        self.assertEqual(self.output(name, "127.0.0.1", self.port), "logged in\n")
        self.assertIn("the proxy refuses",
                      self.output(name, "127.0.0.1", self.port, url=self.nowhere, status=1))

    def test_unix(self):
        path = str(self.folder / "socket")
        self.assertIn("No such file", self.output("dial_unix", path, status=1))
        self.start("socat", f"UNIX-LISTEN:{path},fork", f"TCP:127.0.0.1:{pika.URLParameters(URL).port}")
        wait_until(lambda: listens(socket.AF_UNIX, path))
        self.assertEqual(self.output("dial_unix", path, url=self.nowhere), "logged in\n")

    def test_socks5(self):
        self.start("microsocks", "-i", "127.0.0.1", "-p", self.port)
        self.check_proxy("dial_socks5")

    def test_http(self):
        (self.folder / "conf").write_text(f"Listen 127.0.0.1\nPort {self.port}\nTimeout 60\n")
        self.start("tinyproxy", "-d", "-c", "conf")
        self.check_proxy("dial_http")


if __name__ == "__main__":
    unittest.main()
