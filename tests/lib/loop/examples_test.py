#!/usr/bin/python3
"""The loop examples on a broker of their own, with pika at the other end."""
import concurrent.futures
import contextlib
import os
import select
import subprocess
import textwrap
import time
import unittest

import pika

from harness.broker import own_broker
from harness.paths import LIB, LOOP_PROGRAMS
from harness.process import spawn
from harness.waiting import until

PROGRAMS = LOOP_PROGRAMS
PATIENCE_S = 180
HEARTBEAT_S = 3
# Far more than a pipe holds, so a relay's loop stalls whenever the test stops reading.
BODIES = [f"{number:04}".ljust(1000, "x") for number in range(1000)]
PREFETCH_COUNT = 64  # of a relay
# Erlang: the numbers of unacknowledged deliveries and of unconfirmed publishes, over all channels.
UNSETTLED_COUNTS = """[lists:sum([Count || [{_, Count}] <- rabbit_channel:info_all([Item])])
    || Item <- [messages_unacknowledged, messages_unconfirmed]]"""


@contextlib.contextmanager
def channel_at(url):
    with pika.BlockingConnection(pika.URLParameters(url)) as connection:
        channel = connection.channel()
        channel.confirm_delivery()
        yield channel


class Relay:
    """A running example with a full inbox, in a virtual host of its own."""

    def __init__(self, test, name):
        test.broker("ctl", "add_vhost", name)
        test.broker("ctl", "set_permissions", "-p", name, "guest", ".*", ".*", ".*")
        self.name, self.url = name, test.node.url + name
        self.send(BODIES)
        self.process = spawn(
            test, [PROGRAMS / name], env={**os.environ, "AMQP_URL": f"{self.url}?heartbeat={HEARTBEAT_S}"},
            stdout=subprocess.PIPE, stderr=subprocess.PIPE, bufsize=0)

    def send(self, bodies):
        with channel_at(self.url) as channel:
            channel.queue_declare("inbox", durable=True)
            for body in bodies:
                channel.basic_publish("", "inbox", body, pika.BasicProperties(delivery_mode=2))

    def read(self, size):
        while size > 0:
            assert select.select([self.process.stdout], [], [], PATIENCE_S)[0], self.name
            output = self.process.stdout.read(size)
            assert output, self.process.stderr.read()
            size -= len(output)

    def is_stalled(self):
        """True if the pipe of its stdout is full."""
        with open(f"/proc/{self.process.pid}/fd/1", "wb") as pipe:
            return not select.select([], [pipe], [], 0)[1]

    def has_logged(self):
        return bool(select.select([self.process.stderr], [], [], 0)[0])

    def missing_bodies(self):
        missing = set(BODIES)
        with channel_at(self.url) as channel:
            for _, _, body in channel.consume("outbox", auto_ack=True, inactivity_timeout=PATIENCE_S):
                missing.discard(body and body.decode())
                if body is None or not missing:
                    return missing


class Examples(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.node = cls.enterClassContext(own_broker())
        cls.broker = cls.node.do

    def test_the_page_shows_the_examples_as_they_are(self):
        sources = [path.read_text() for path in (LIB / "examples").glob("loop_*")]
        blocks = (LIB / "docs" / "event-loops.md").read_text().split("```cpp\n")[1:]
        self.assertGreaterEqual(len(blocks), 3)
        for block in (text.split("```")[0] for text in blocks):
            forms = (block, textwrap.indent(block, "    "))
            self.assertTrue(any(form in source for form in forms for source in sources), block)

    def test_the_first_example_gets_its_own_message(self):
        output = subprocess.check_output([PROGRAMS / "loop_hello"], text=True, timeout=PATIENCE_S,
                                         env={**os.environ, "AMQP_URL": self.node.url})
        self.assertCountEqual(output.split(), ["confirmed", "hello"])

    def test_the_daemon_starts_before_its_broker_and_loses_nothing(self):
        def await_text(stream, text):
            output = b""
            while text not in output:
                self.assertTrue(select.select([stream], [], [], PATIENCE_S)[0], text)
                output += (piece := stream.read(4096))
                self.assertTrue(piece, output)

        self.broker("stop")
        daemon = spawn(self, [PROGRAMS / "loop_daemon"], env={**os.environ, "AMQP_URL": self.node.url},
                       stdout=subprocess.PIPE, stderr=subprocess.PIPE, bufsize=0)
        await_text(daemon.stderr, b"cannot connect")
        for command in ("resume", "restart"):
            self.broker(command)
            for queue in ("orders", "refunds"):
                with channel_at(self.node.url) as channel:
                    channel.queue_declare(queue, durable=True)
                    channel.basic_publish("", queue, command)
                await_text(daemon.stdout, f"{queue}: {command}".encode())
        daemon.terminate()
        log = daemon.communicate(timeout=PATIENCE_S)[1].decode()
        self.assertEqual(daemon.returncode, 0, log)

        numbers = {"north": set(), "south": set()}
        with channel_at(self.node.url) as channel:
            while body := channel.basic_get("events", auto_ack=True)[2]:
                source, number = body.decode().split()
                numbers[source].add(int(number))
            for queue in ("orders", "refunds"):
                self.assertIsNone(channel.basic_get(queue)[0])
        for found in numbers.values():
            self.assertEqual(found, set(range(max(found) + 1)))

    def test_a_stalled_loop_and_a_restart_lose_nothing(self):
        relays = [Relay(self, f"loop_{name}") for name in ("poll", "libuv", "qt")]
        for relay in relays:
            relay.read(1)
        time.sleep(3 * HEARTBEAT_S + 2)  # the stall
        for relay in relays:
            relay.read(300_000)
            self.assertFalse(relay.has_logged(), f"{relay.name} has lost its connection")

        # At a shutdown, RabbitMQ resets each socket right after it has written connection.close. If the kernel is still
        # sending earlier frames, that frame is never sent. So wait until the broker has nothing left to send.
        def is_quiet():
            return (all(map(Relay.is_stalled, relays))
                    and self.node.call(f"[{PREFETCH_COUNT * len(relays)}, 0] == {UNSETTLED_COUNTS}.") == "true")

        until(is_quiet, "the relays to stall again", patience_s=PATIENCE_S)
        self.broker("restart")
        readers = self.enterContext(concurrent.futures.ThreadPoolExecutor())
        endings = [readers.submit(relay.process.communicate, timeout=PATIENCE_S) for relay in relays]
        for relay, ending in zip(relays, endings):
            with self.subTest(relay.name):
                self.assertEqual(len(relay.missing_bodies()), 0)
                relay.send(["quit"])
                log = ending.result()[1].decode()
                self.assertEqual(relay.process.returncode, 0, log)
                self.assertIn("CONNECTION_FORCED", log)
                with channel_at(relay.url) as channel:
                    self.assertEqual(channel.basic_get("inbox"), (None, None, None))


if __name__ == "__main__":
    unittest.main()
