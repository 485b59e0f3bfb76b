#!/usr/bin/env python3
"""Both tools against hostile servers: their output, exit status and memory."""
import itertools
import os
import re
import struct
import subprocess
import tempfile
import threading
import time
import unittest

from harness.paths import PRODUCER, WORKER
from scripted_broker import (ACK, BLOCKED, CHANNEL_CLOSE, CLOSE, CONSUME, DECLARE, DECLARE_OK, DELIVER,
                             OPEN, PUBLISH, RETURN, SAID, START_OK, Server, closing, content,
                             delivery, frame, method, short)

PATIENCE_S = 100
HANDSHAKE_TIMEOUT_S = 10
MEMORY_MAX_KIB = 96 * 1024

# Escape sequences in ASCII, in UTF-8 and in Latin-1: a title, a cleared screen, colour.
RUDE = b"\x1b]0;owned\x07\x1b[2J\r\n\xc2\x9b31m\x9b31m\x00\x7f end"
NOT_FOR_TERMINALS = re.compile("[\x00-\x09\x0b-\x1f\x7f\x80-\x9f]")


class Ending:
    """The result of a tool with that server."""

    def __init__(self, command, server):
        began = time.monotonic()
        environment = {**os.environ, "TASKWIRE_RECONNECT": "no", "TERM": "xterm"}
        with tempfile.TemporaryFile() as output, tempfile.TemporaryFile() as errors:
            process = subprocess.Popen([*command[:2], "-u", server.url, *command[2:]], stdout=output,
                                       stderr=errors, stdin=subprocess.DEVNULL, env=environment)
            guard = threading.Timer(PATIENCE_S, process.kill)
            guard.start()
            _, status, usage = os.wait4(process.pid, 0)
            guard.cancel()
            process.returncode = os.waitstatus_to_exitcode(status)
            self.status = process.returncode
            self.seconds = time.monotonic() - began
            self.memory_kib = usage.ru_maxrss
            for file in (output, errors):
                file.seek(0)
            self.output = output.read()
            self.raw_errors = errors.read()
        server.stop()

    @property
    def errors(self):
        return self.raw_errors.decode()  # it is UTF-8, or the test fails


PRODUCE = [*PRODUCER, "q", "a task"]
WORK = [*WORKER, "q", "--", "true"]


def server_with_counts(counts, said=None):
    """`counts()` gives the ready messages and the consumers of `q`. Every other queue is unused."""
    def declared(channel):
        is_work_queue = server.heard[-1][6:8] == short(b"q")
        return method(channel, DECLARE_OK, short(b"q") + (struct.pack(">II", *counts()) if is_work_queue else bytes(8)))

    server = Server({DECLARE: declared, **(said or {})})
    return server


class HostileCase(unittest.TestCase):
    def judge(self, ending, status):
        self.assertEqual(ending.status, status, ending.errors)
        self.assertNotRegex(ending.errors, NOT_FOR_TERMINALS)
        self.assertNotIn("s3cret", ending.errors)
        self.assertLess(ending.memory_kib, MEMORY_MAX_KIB)
        self.assertTrue(ending.errors.endswith("\n"))
        return ending


class Hostile(HostileCase):
    def test_what_is_no_broker_is_told_at_once(self):
        for first in (b"HTTP/1.1 400 Bad Request\r\n\r\n" + RUDE, b"\x15\x03\x01\x00\x02\x02\x46",
                      b"AMQP\x00\x01\x00\x00", RUDE, bytes(100_000), b"\x01\x00\x00\xff\xff\xff\xff",
                      b"\x01\x00\x00\x00\x00\x00\x00\x00"):
            for command in (PRODUCE, WORK):
                with self.subTest(first=first[:20], tool=command[1]):
                    ending = self.judge(Ending(command, Server(first=first, then_silent=True)), 69)
                    tls_alert = first.startswith(b"\x15")
                    self.assertIn("speaks TLS only" if tls_alert else "does not speak AMQP 0-9-1",
                                  ending.errors)
                    self.assertLess(ending.seconds, HANDSHAKE_TIMEOUT_S)

    def test_a_server_that_says_nothing_costs_the_handshakes_time(self):
        endings = []
        threads = [threading.Thread(target=lambda command=command: endings.append(
            Ending(command, Server(first=b"", then_silent=True)))) for command in (PRODUCE, WORK)]
        for each in threads:
            each.start()
        for each in threads:
            each.join()
        for each in endings:
            self.judge(each, 69)
            self.assertIn("accepted the connection but does not answer", each.errors)
            self.assertLess(each.seconds, 2 * HANDSHAKE_TIMEOUT_S)
        self.assertEqual(len(endings), 2)

    def test_a_password_is_in_no_process_list(self):
        for command, option in itertools.product((PRODUCE, WORK), ("-u URL", "-uURL", "--url=URL")):
            with self.subTest(tool=command[1], option=option):
                server = Server(first=b"", then_silent=True)
                options = option.replace("URL", server.url).split()
                process = subprocess.Popen([*command[:2], *options, *command[2:]])
                self.addCleanup(process.wait)
                self.addCleanup(process.kill)
                self.assertTrue(server.greeted.wait(PATIENCE_S))
                with open(f"/proc/{process.pid}/cmdline", encoding="ascii") as arguments:
                    shown = arguments.read()
                self.assertIn("amqp://", shown)
                self.assertNotIn("s3cret", shown)

    def test_a_refusal_may_not_drive_the_terminal(self):
        refusals = {
            START_OK: ((403, 77), (530, 77), (320, 69), (0, 69), (65535, 69)),
            OPEN: ((530, 77), (402, 69)),
        }
        for which, codes in refusals.items():
            for code, status in codes:
                for command in (PRODUCE, WORK):
                    with self.subTest(which=which, code=code, tool=command[1]):
                        said = {which: lambda channel, code=code: closing(CLOSE, 0, code, RUDE)}
                        self.judge(Ending(command, Server(said)), status)

    def test_a_closed_channel_may_not_either(self):
        for code, status in ((403, 77), (405, 78), (406, 78), (541, 69)):
            # A 403 does not keep the producer from publishing.
            for command in [WORK] if code == 403 else [PRODUCE, WORK]:
                with self.subTest(code=code, tool=command[1]):
                    text = b"inequivalent arg for queue '" + RUDE + b"' in vhost '/'"
                    refused = lambda channel, code=code: closing(CHANNEL_CLOSE, channel, code, text)
                    # The worker consumes all the same where it may not ask for the queue.
                    said = {DECLARE: refused, CONSUME: refused}
                    self.judge(Ending(command, Server(said)), status)

    def test_who_may_not_look_at_a_queue_may_publish(self):
        """RabbitMQ 4.3 refuses a passive declare without the right to configure."""
        said = {DECLARE: lambda channel: closing(CHANNEL_CLOSE, channel, 403, b"ACCESS_REFUSED - configure"),
                PUBLISH: lambda channel: method(channel, ACK, struct.pack(">QB", 1, 0))}
        self.assertIn("1 confirmed", self.judge(Ending(PRODUCE, Server(said)), 0).errors)

    def test_a_returned_task_may_not_either(self):
        returned = struct.pack(">H", 312) + short(RUDE) + short(b"") + short(RUDE)
        numbers = itertools.count(1)  # it gets a second try

        def returns(channel):
            number = struct.pack(">Q", next(numbers))
            return [method(0, BLOCKED, short(RUDE)), method(0, (10, 61)),
                    # The number is the first header, as the producer wrote it.
                    method(channel, RETURN, returned) + content(
                        channel, b"a task", 0x2000, struct.pack(">I", 27) + b"\x11taskwire-sequencel" + number),
                    method(channel, ACK, number + b"\0")]

        ending = self.judge(Ending(PRODUCE, Server({PUBLISH: returns})), 1)
        self.assertIn("1 returned", ending.errors)

    def test_a_refused_task_gets_a_second_try(self):
        """RabbitMQ 4 answers for a queue whose node is down only when that is back. The second is on
        another channel, where the numbers begin anew: 3.10.8 may refuse all on the first one."""
        channels = []

        def settles(channel):
            channels.append(channel)
            how = (60, 120) if len(set(channels)) == 1 else ACK  # the first is basic.nack
            return method(channel, how, struct.pack(">QB", channels.count(channel), 0))

        self.assertIn("1 confirmed", self.judge(Ending(PRODUCE, Server({PUBLISH: settles})), 0).errors)

    def test_nacks_of_a_queue_that_may_lack_its_leader_are_not_believed(self):
        channels = []

        def settles(channel):
            channels.append(channel)
            return method(channel, (60, 120) if len(channels) < 4 else ACK, struct.pack(">QB", 1, 0))

        quorum = b"invalid arg 'x-stream-offset' for queue 'q' in vhost '/' of queue type rabbit_quorum_queue"
        said = {PUBLISH: settles, DECLARE: lambda channel: method(channel, DECLARE_OK, short(b"q") + bytes(8)),
                CONSUME: lambda channel: closing(CHANNEL_CLOSE, channel, 406, quorum)}
        ending = Ending([*PRODUCE, "--reconnect", "1m"], Server(said, version=b"4.3.5"))
        self.assertIn("1 confirmed", self.judge(ending, 0).errors)

    def test_a_task_may_not_either(self):
        said = {CONSUME: lambda channel: [SAID[CONSUME](channel), delivery(channel, 1, RUDE, RUDE)],
                ACK: lambda channel: closing(CLOSE, 0, 320, RUDE)}
        for command in (["--", "true"], ["--", "sh", "-c", "cat >&2; exit 77"]):
            with self.subTest(command=command):
                ending = Ending([*WORKER, "-v", "--once", "q", *command], Server(said))
                # A command's own stderr passes unchanged; our messages must be clean.
                ours = b"\n".join(line for line in ending.raw_errors.split(b"\n")
                                  if line.startswith(b"taskwire worker"))
                self.assertNotRegex(ours.decode(), NOT_FOR_TERMINALS)
                self.assertIn(b"task ", ours)

    def test_a_queue_without_consumers_is_not_known_to_be_empty(self):
        """RabbitMQ reports this for a quorum queue whose leader is busy, though the worker
        consumes."""
        consumers = []  # at each question about the queue

        def counts():
            consumers.append(len(consumers) > 8)
            return 0, consumers[-1]

        server = server_with_counts(counts)
        self.judge(Ending([*WORKER, "--exit-when-empty", "q", "--", "true"], server), 0)
        self.assertEqual(consumers[-2:], [True, True])

    def test_an_idle_worker_has_one_consumer(self):
        """Another one would take tasks that are on their way, and a quorum queue counts them when
        they are given back."""
        consumers, questions = [], itertools.count(1)

        def consume(channel):
            consumers.append(channel)
            return SAID[CONSUME](channel)

        def counts():
            return 1 if next(questions) < 6 else 0, 1

        server = server_with_counts(counts, {CONSUME: consume})
        self.judge(Ending([*WORKER, "--no-roll-call", "--exit-when-empty", "q", "--", "true"], server), 0)
        self.assertEqual(len(consumers), 1)

    def test_bombs_for_the_worker(self):
        begun = lambda channel: method(channel, DELIVER, short(b"c") + bytes(9) + short(b"") + short(b"q"))
        bombs = {
            "a body of 2^62 bytes": lambda channel: begun(channel) + frame(
                2, channel, struct.pack(">HHQH", 60, 0, 1 << 62, 0)),
            "a frame of 4 GiB": lambda channel: struct.pack(">BHI", 3, channel, 0xffffffff),
            "a method nobody knows": lambda channel: method(channel, (60, 999)),
        }
        for name, bomb in bombs.items():
            with self.subTest(name=name):
                said = {CONSUME: lambda channel, bomb=bomb: [SAID[CONSUME](channel), bomb(channel)]}
                self.assertLess(self.judge(Ending(WORK, Server(said)), 69).seconds, 10)

    def test_headers_that_nest_without_end_cost_their_task_alone(self):
        deep = b"\x01k" + b"".join(b"A" + struct.pack(">I", 5 * left) for left in range(26_000, -1, -1))
        said = {CONSUME: lambda channel: [SAID[CONSUME](channel), method(
            channel, DELIVER, short(b"c") + struct.pack(">QB", 1, 0) + short(b"") + short(b"q")) + frame(
                2, channel, struct.pack(">HHQH", 60, 0, 0, 0x2000) + struct.pack(">I", len(deep)) + deep)]}
        ending = self.judge(Ending([*WORKER, "--once", "q", "--", "true"], Server(said)), 1)
        self.assertIn("nested too deeply; moved to q.failed", ending.errors)


class Flood(HostileCase):
    """This needs an optimised worker. A slower one reaches the limit of waiting deliveries first."""

    def test_deliveries_that_never_stop_cost_no_more_than_their_limit(self):
        def flood(channel):
            yield SAID[CONSUME](channel)
            for tag in range(1, 1_000_001, 1_000):
                yield b"".join(delivery(channel, each, b"x" * 100) for each in range(tag, tag + 1_000))
        command = [*WORKER, "--no-roll-call", "q", "--", "sleep", "60"]
        ending = self.judge(Ending(command, Server({CONSUME: flood})), 69)
        self.assertIn("the peer delivers but does not read acknowledgements", ending.errors)


if __name__ == "__main__":
    unittest.main(verbosity=2)
