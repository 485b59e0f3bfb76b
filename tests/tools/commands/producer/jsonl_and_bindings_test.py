#!/usr/bin/env python3
"""taskwire producer as scripts use it, on a real broker: JSON lines, bindings, a single task."""
import base64
import datetime
import decimal
import json
import pathlib
import select
import socket
import subprocess
import time
import urllib.parse

import worker_support
from harness.paths import PRODUCER, TASKWIRE, WORKER
from scripted_broker import Server
from worker_support import PATIENCE_S, WorkerCase


def lines(*tasks):
    return "".join(json.dumps(each) + "\n" for each in tasks).encode()


class ScriptCase(WorkerCase):
    def tool(self, program, *arguments, stdin=b"", expect=0):
        done = subprocess.run([program, *arguments, "--url", self.broker], input=stdin,
                              capture_output=True, timeout=PATIENCE_S)
        self.assertEqual(done.returncode, expect, done.stderr)
        return done.stdout, done.stderr.decode()

    def produce(self, *arguments, **how):
        return self.tool(*PRODUCER, *arguments, **how)[1]

    def bodies(self):
        return [self.take()[2] for _ in range(self.count())]


class JsonLines(ScriptCase):
    rungs_ms = (1_000, 10_000, 60_000, 600_000)

    def feed(self, stdin, *arguments, expect=0):
        self.declare()
        return self.produce("--jsonl", self.queue, *arguments, stdin=stdin, expect=expect)

    def test_fields_win_over_options_for_their_own_line(self):
        same = {"type": "t", "correlation_id": "c", "reply_to": "r", "priority": 0, "app_id": "a",
                "content_type": "a/b", "content_encoding": "e", "timestamp": 12}
        headers = {"a": "own", "n": [-1, 2 ** 63 - 1], "deep": {"l": [True, None, {"x": "y"}]}}
        binary = bytes(range(256)) * 400
        self.feed(lines({"body": "ö\n\0😀", "id": 7, "ttl": 3600.0, "headers": headers, **same},
                        {"body_base64": base64.encodebytes(binary).decode(), "type": None}),
                  "--type", "all", "--priority", "3", "-H", "a=1", "-H", "b=2", "--id", "line")
        _, first, body = self.take()
        self.assertEqual((body.decode(), first.message_id, first.expiration, first.delivery_mode),
                         ("ö\n\0😀", "7", "3600000", 2))
        self.assertEqual({name: getattr(first, name) for name in same}, same)
        del first.headers["taskwire-sequence"]
        self.assertEqual(first.headers, {**headers, "b": "2"})
        _, second, body = self.take()
        self.assertEqual(body, binary)
        self.assertEqual((second.message_id, second.type, second.priority, second.expiration,
                          second.headers["a"]), ("2", "all", 3, None, "1"))

    def test_bad_lines_are_not_sent_but_kept(self):
        rejects = pathlib.Path(self.folder.name, "left")
        bad = b'{"body":"b","priority":"high"}\r\n'
        err = self.feed(b'\xef\xbb\xbf{"body":"a"}\r\n\r\n \t\r\n' + bad + b'{"body":"c"}',
                        "--rejects", rejects, expect=65)
        self.assertIn('line 4, column 13: "priority": must be a whole number', err)
        self.assertEqual(rejects.read_bytes(), bad)
        self.assertEqual(self.bodies(), [b"a", b"c"])
        self.feed(bad + lines({"body": "d"}), "--rejects", rejects, "--stop-on-error", expect=75)
        self.assertEqual(rejects.read_bytes(), bad + lines({"body": "d"}))
        self.assertEqual(self.count(), 0)

    def test_each_line_has_its_routing_key(self):
        self.declare()
        err = self.produce("--jsonl", "-e", "", "-r", self.queue, expect=1,
                           stdin=lines({"body": "a", "routing_key": self.failed}, {"body": "b"}))
        self.assertIn(f"routes key '{self.failed}' to no queue", err)
        self.assertEqual(self.bodies(), [b"b"])

    def test_each_line_has_its_delay(self):
        due = int(time.time()) + 3000
        self.feed(lines({"body": "now"}, {"body": "soon", "delay": "5m"},
                        {"body": "late", "at": time.strftime("%FT%TZ", time.gmtime(due))}))
        self.assertEqual(self.bodies(), [b"now"])
        self.assertEqual(self.take(self.rung(60_000))[2], b"soon")
        self.assertEqual(self.take(self.rung(600_000))[1].headers["task-not-before"], due * 1000)

    def test_a_rung_with_other_arguments_gets_no_task(self):
        self.channel.queue_declare(self.rung(1000), durable=True)
        rejects = pathlib.Path(self.folder.name, "left")
        rest = lines({"body": "b", "delay": 1}, {"body": "c"})
        self.feed(lines({"body": "a"}) + rest, "--rejects", rejects, expect=78)
        self.assertEqual((self.bodies(), rejects.read_bytes()), ([b"a"], rest))

    def test_failed_tasks_can_be_fed_in_again(self):
        def failed(*arguments):
            return self.tool(TASKWIRE, "failed", self.queue, *arguments)[0]
        binary = bytes(range(256)) * 400
        self.given(binary, message_id="first", headers={"colour": "blue"}, timestamp=12, type="t")
        self.publish(b"text\n", message_id="second")
        self.work("--exit-when-empty", "--retry", "none", self.queue, "false", expect=1)
        self.assertIn("ls --json --body", self.feed(failed("ls", "--json"), expect=65))
        self.feed(failed("ls", "--json", "--body"))
        self.assertCountEqual(self.bodies(), [binary, b"text\n"])
        self.feed(failed("show", "first", "--json"))
        _, task, body = self.take()
        self.assertEqual((body, task.message_id, task.type, task.headers["colour"]),
                         (binary, "first", "t", "blue"))
        self.assertNotIn("task-attempt", task.headers)

    def test_binary_properties_and_header_types_survive_a_round_trip(self):
        def worker(*arguments):
            return self.tool(*WORKER, *arguments)[0]

        def through_the_failed_queue():
            self.work("--exit-when-empty", "--retry", "none", self.queue, "false", expect=1)
            return self.tool(TASKWIRE, "failed", self.queue, "ls", "--json", "--body")[0]
        headers = {"raw": b"\xff\x00", "text": b"bytes", b"\x80name": "value", "price": decimal.Decimal("1.5"),
                   "deep": {"at": [datetime.datetime(2020, 7, 1, 12)]}}
        self.declare()
        for export in (lambda: worker("--jsonl", "--exit-when-empty", self.queue), through_the_failed_queue):
            self.publish(b"x", message_id=b"\x80\x01", correlation_id=b"\x81", headers=headers)
            self.produce("--jsonl", self.queue, stdin=export())
            _, task, _ = self.take()
            self.assertEqual((task.message_id, task.correlation_id), (b"\x80\x01", b"\x81"))
            self.assertEqual({name: task.headers.get(name) for name in headers}, headers)

    def test_a_line_with_huge_headers_is_refused_and_the_next_is_sent(self):
        err = self.feed(lines({"body": "a", "headers": {"h": [0] * 200_000}}, {"body": "b"}), expect=1)
        self.assertIn('line 1, column 15: "headers": must fit into one frame of 131072 bytes', err)
        self.assertEqual(self.bodies(), [b"b"])

    def test_it_reads_only_lines_of_stdin(self):
        for other in (["-0"], ["body"], ["-f", __file__]):
            self.assertIn("--jsonl reads", self.feed(b"", *other, expect=64))


class OtherBrokers(ScriptCase):
    def test_it_warns_that_lavinmq_can_lose_delayed_tasks(self):
        server = Server(version=b"2.9.1", product=b"LavinMQ")
        self.addCleanup(server.stop)
        self.broker = server.url
        self.assertIn("the broker is LavinMQ", self.produce("--delay", "1m", "q", "task"))
        self.assertNotIn("LavinMQ", self.produce("q", "task"))


class Bindings(ScriptCase):
    def test_they_are_added_to_a_new_queue_and_to_an_old_one(self):
        exchange = self.queue + ":all"
        self.channel.exchange_declare(exchange, "fanout", durable=True, auto_delete=True)
        self.produce("--create", self.queue, "--bind", f"amq.topic:{self.queue}.*")
        self.produce("--create", self.queue, "--bind", f"amq.direct:{self.queue}:k",
                     "--bind", self.queue + r"\:all:")
        self.channel.confirm_delivery()
        for to, key in (("amq.topic", ".a"), ("amq.topic", ".a.b"), ("amq.direct", ":k"),
                        (exchange, "any")):
            self.channel.basic_publish(to, self.queue + key, key)
        self.assertEqual(self.bodies(), [b".a", b":k", b"any"])

    def test_mistakes_are_told_before_anything_is_sent(self):
        for arguments, status, cause in (
                (["--create", "--bind", "none:k"], 78, "exchange 'none' does not exist"),
                (["--create", "--bind", "amq.topic"], 64, "not of the form EXCHANGE:KEY"),
                (["--create", "--bind", ":k"], 64, "EXCHANGE must not be empty"),
                (["--bind", "amq.topic:k"], 64, "--bind needs --create")):
            self.assertIn(cause, self.produce(*arguments, self.queue, "task", expect=status))
        self.assertFalse(self.exists(self.queue))

    def test_topology_shows_them(self):
        out, _ = self.tool(TASKWIRE, "topology", self.queue, "--bind", "amq.topic:a.*",
                           "--bind", "none:", expect=1)
        self.assertIn(b"from exchange 'amq.topic' with key 'a.*': bound when", out)
        self.assertIn(b"from exchange 'none' with key '': the exchange is missing", out)


class OneTask(ScriptCase):
    def round_trips(self, *arguments):
        """Relays a producer's connection, and counts how often the broker answers."""
        target = urllib.parse.urlsplit(self.broker)
        with socket.create_server(("127.0.0.1", 0)) as relay:
            url = self.broker.replace(f":{target.port}", f":{relay.getsockname()[1]}")
            process = subprocess.Popen([*PRODUCER, "-q", "--heartbeat", "1h",
                                        "--url", url, *arguments])
            self.addCleanup(self.end, process)
            client, _ = relay.accept()
        turns = ""
        with client, socket.create_connection((target.hostname, target.port)) as broker:
            while True:
                speaker = select.select([client, broker], [], [])[0][0]
                if not (data := speaker.recv(65536)):
                    break
                turns += "c" if speaker is client else "b"
                (broker if speaker is client else client).sendall(data)
        self.finish(process, 0)
        return turns.count("cb")

    def test_it_takes_eight_round_trips(self):
        """Three to log in; channel.open, confirm.select, the look-up, the task, the close."""
        self.declare()
        self.channel.queue_bind(self.queue, "amq.direct", self.queue)
        for way in ([], ["--create"], ["-e", "amq.direct", "-r"]):
            self.assertEqual(self.round_trips(*way, self.queue, "task"), 8)
        self.assertEqual(self.count(), 3)


if __name__ == "__main__":
    worker_support.main()
