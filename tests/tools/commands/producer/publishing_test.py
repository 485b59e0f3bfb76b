#!/usr/bin/env python3
"""taskwire producer on a real broker: its messages, output and exit status.

python3-pika reads the published messages back.
"""
import os
import pty
import select
import signal
import subprocess
import tempfile
import time
import unittest
import uuid

import pika

import signals
from harness.broker import shared_broker
from harness.paths import BROKER_SH, PRODUCER, TASKWIRE
from terminal import needs_terminal, shown_on
from unread import unread
from worker_support import until

URL = shared_broker.url


MORE_THAN_PIPES_HOLD = b"".join(b"%0999d\n" % i for i in range(400))


class Done:
    def __init__(self, process, stdout, stderr):
        self.code = process.returncode
        self.stdout = stdout.decode()
        self.stderr = stderr.decode()
        self.last = self.stderr.rstrip("\n").split("\n")[-1]


def producer(*arguments, stdin=b"", url=URL):
    environment = {k: v for k, v in os.environ.items() if not k.startswith("TASKWIRE_")}
    environment["AMQP_URL"] = url
    process = subprocess.Popen([*PRODUCER, *arguments], stdin=subprocess.PIPE, env=environment,
                               stdout=subprocess.PIPE, stderr=subprocess.PIPE)
    return Done(process, *process.communicate(stdin, timeout=120))


def in_shell(script, *arguments, url=URL):
    """Runs it with the program as $0 and the arguments as $1, $2, …"""
    return subprocess.run(["bash", "-c", script, TASKWIRE, *arguments], capture_output=True, text=True,
                          env={**os.environ, "AMQP_URL": url}, timeout=60)


def free_port():
    return subprocess.check_output([BROKER_SH, "free-port"], text=True).strip()


def lines_of(count):
    return b"".join(b"%d\n" % i for i in range(1, count + 1))


class ProducerTest(unittest.TestCase):
    def setUp(self):
        self.connection = pika.BlockingConnection(pika.URLParameters(URL))
        self.channel = self.connection.channel()
        self.queue = "producer-" + uuid.uuid4().hex

    def tearDown(self):
        for suffix in ("", ".failed", ".cc", ".bcc", ".retry.1000", ".retry.10000", ".retry.60000"):
            self.channel.queue_delete(self.queue + suffix)
        self.channel.exchange_delete(self.queue)
        self.connection.close()

    def declare(self, **options):
        self.channel.queue_declare(self.queue, **{"durable": True, **options})

    def count(self):
        return self.channel.queue_declare(self.queue, passive=True).method.message_count

    def take_all(self):
        taken = []
        while True:
            method, properties, body = self.channel.basic_get(self.queue, auto_ack=True)
            if method is None:
                return taken
            taken.append((properties, body))

    def bodies(self):
        return [body for _, body in self.take_all()]

    def take_from(self, queue):
        method, properties, _ = self.channel.basic_get(queue, auto_ack=True)
        self.assertIsNotNone(method, f"{queue} is empty")
        return properties

    def test_a_delayed_task_waits_in_the_longest_rung_that_fits(self):
        before = time.time() * 1000
        done = producer("--create", "--delay", "90s", self.queue, "task")
        self.assertEqual(done.code, 0, done.stderr)
        self.assertEqual(self.count(), 0)
        headers = self.take_from(f"{self.queue}.retry.60000").headers
        after = time.time() * 1000
        self.assertTrue(before + 90_000 <= headers["task-not-before"] <= after + 90_001)
        # Rungs that are longer than the delay are of no use.
        with self.assertRaises(pika.exceptions.ChannelClosedByBroker):
            self.channel.queue_declare(f"{self.queue}.retry.600000", passive=True)
        self.channel = self.connection.channel()

    def test_a_task_comes_back_from_its_rung(self):
        self.assertEqual(producer("--create", "--delay", "1s", self.queue, "task").code, 0)
        until(lambda: self.count() == 1, "the task")
        properties, body = self.take_all()[0]
        self.assertEqual(body, b"task")
        self.assertLessEqual(properties.headers["task-not-before"], time.time() * 1000 + 1)

    def test_a_queue_with_a_short_name_has_rungs_too(self):
        self.queue = uuid.uuid4().hex[:3]
        self.assertEqual(producer("--create", "--delay", "90s", self.queue, "task").code, 0)
        self.take_from(f"{self.queue}.retry.60000")

    def test_a_task_whose_time_is_near_or_over_goes_to_its_queue(self):
        self.declare()
        self.assertEqual(producer("--delay", "900ms", self.queue, "soon").code, 0)
        self.assertEqual(producer("--at", "2020-01-01T00:00Z", self.queue, "over").code, 0)
        (soon, _), (over, _) = self.take_all()
        self.assertGreater(soon.headers["task-not-before"], 1.7e12)
        self.assertEqual(over.headers["task-not-before"], 1577836800000)

    def test_a_rung_with_other_arguments_is_refused(self):
        self.declare()
        self.channel.queue_declare(f"{self.queue}.retry.1000", durable=True)
        done = producer("--delay", "5s", self.queue, "task")
        self.assertEqual(done.code, 78, done.stderr)
        self.assertIn(f"queue '{self.queue}.retry.1000' exists with different arguments", done.stderr)

    def test_a_hundred_thousand_lines(self):
        done = producer("--create", self.queue, stdin=lines_of(100000))
        self.assertEqual(done.code, 0, done.stderr)
        self.assertIn(f"created quorum queue '{self.queue}'", done.stderr)
        self.assertRegex(done.last, r"^100000 confirmed, 0 returned, 0 nacked, 0 unknown in ")
        self.assertEqual(self.count(), 100000)
        self.assertEqual(done.stdout, "")

    def test_framings(self):
        self.declare()
        every_byte = bytes(range(256))
        self.assertEqual(producer("-0", self.queue, stdin=b"a\nb\0\nc\r\n\0last").code, 0)
        self.assertEqual(producer("-w", self.queue, stdin=every_byte + b"\n").code, 0)
        self.assertEqual(producer("-d", "--", self.queue, stdin=b"x-y--z").code, 0)
        self.assertEqual(producer("--keep-empty", self.queue, stdin=b"\r\n\n1").code, 0)
        self.assertEqual(producer(self.queue, "[1,2]", "", "--", "-x").code, 0)
        self.assertEqual(producer("-d", r"\n", self.queue, stdin=b"a\r\nb").code, 0)
        self.assertEqual(producer(self.queue, "-", stdin=b"\xef\xbb\xbfc\r\n \t\nd").code, 0)
        self.assertEqual(self.bodies(), [b"a\nb", b"\nc\r\n", b"last", every_byte + b"\n", b"x-y",
                                         b"z", b"", b"", b"1", b"[1,2]", b"", b"-x", b"a\r", b"b",
                                         b"c", b" \t", b"d"])

    def test_utf_16_and_cr_line_ends_are_refused_whole(self):
        self.declare()
        for text, remedy in (("a\nb\n".encode("utf-16"), "iconv -f UTF-16 -t UTF-8 < FILE | taskwire producer "),
                             ("a\nb\n".encode("utf-16-le"), "if it is UTF-16, convert it with iconv"),
                             (b"./a\0./b\0", "if it comes from -print0, give -0"),
                             (b"a\rb\r", r"tr '\r' '\n'")):
            with self.subTest(remedy), tempfile.TemporaryDirectory() as folder:
                with open(folder + "/left", "w+b", buffering=0) as left:
                    left.write(text)
                done = producer(self.queue, "--rejects", left.name, stdin=text)
                self.assertEqual(done.code, 64, done.stderr)
                self.assertIn(remedy, done.stderr)
                self.assertEqual(os.path.getsize(left.name), len(text))
                self.assertEqual(self.count(), 0)
                self.assertEqual(producer("-w", self.queue, stdin=text).code, 0)
                self.assertEqual(self.bodies(), [text])

    def test_lines_that_are_refused_whole_are_saved(self):
        self.declare()
        for text in (b"one\0x\ntwo\nthree\n", b"one\0x\ntwo\nthree"):
            with self.subTest(text), tempfile.TemporaryDirectory() as folder:
                done = producer(self.queue, "--rejects", folder + "/left", stdin=text)
                self.assertEqual((done.code, self.count()), (64, 0), done.stderr)
                with open(folder + "/left", "rb") as left:
                    self.assertEqual(left.read(), b"one\0x\ntwo\nthree\n")

    def test_the_first_line_with_cr_gets_a_warning(self):
        self.declare()
        lines = [b"one", b"two\rthree", b"four\rfive"]
        done = producer(self.queue, stdin=b"\n".join(lines))
        self.assertIn("line 2 contains a carriage return", done.stderr)
        self.assertNotIn("line 3", done.stderr)
        self.assertNotIn("contains", producer("-d", r"\n", self.queue, stdin=b"\n".join(lines)).stderr)
        self.assertEqual(self.bodies(), 2 * lines)

    def test_a_line_with_nul_is_refused_and_saved(self):
        self.declare()
        with tempfile.TemporaryDirectory() as folder:
            done = producer(self.queue, "--rejects", folder + "/left", stdin=b"one\ntwo\0three\nfour\n")
            self.assertEqual(done.code, 65, done.stderr)
            self.assertIn("line 2: the input contains a NUL byte", done.stderr)
            with open(folder + "/left", "rb") as left:
                self.assertEqual(producer("-d", r"\n", self.queue, stdin=left.read()).code, 0)
        self.assertEqual(self.bodies(), [b"one", b"four", b"two\0three"])

    def test_a_closed_stdin_or_stdout_is_told(self):
        self.declare()
        for script, closed in (('"$0" producer "$1" <&-', "stdin"), ('"$0" producer --print id "$1" x >&-', "stdout")):
            with self.subTest(script):
                done = in_shell(script, self.queue)
                self.assertEqual(done.returncode, 64, done.stderr)
                self.assertIn(closed + " is closed", done.stderr)
        self.assertEqual(in_shell('"$0" producer "$1" x <&- >&-', self.queue).returncode, 0)
        self.assertEqual(self.bodies(), [b"x"])

    def test_files(self):
        self.declare()
        done = producer(self.queue, "-f", __file__, BROKER_SH)
        self.assertEqual(done.code, 0, done.stderr)
        taken = self.take_all()
        with open(__file__, "rb") as first, open(BROKER_SH, "rb") as second:
            self.assertEqual([body for _, body in taken], [first.read(), second.read()])
        self.assertEqual([properties.headers["filename"] for properties, _ in taken],
                         [__file__, BROKER_SH])
        done = producer(self.queue, "-f", __file__, "/no/such/file")
        self.assertEqual(done.code, 66)
        self.assertIn("cannot read /no/such/file", done.stderr)
        self.assertEqual(self.count(), 0)

    def test_ids_in_input_order(self):
        self.declare()
        done = producer("--print", "id", self.queue, stdin=lines_of(5000))
        taken = self.take_all()
        self.assertEqual([body for _, body in taken], lines_of(5000).split())
        self.assertEqual(done.stdout.split("\n"),
                         [properties.message_id for properties, _ in taken] + [""])
        again = [producer("--id", "sha256", "--print", "id", self.queue, "x").stdout for _ in "12"]
        self.assertEqual(again[0], "2d711642b726b04401627ca9fbac32f5c8530fb1903cc4db02258717921a4881\n")
        self.assertEqual(again[0], again[1])
        self.assertEqual(producer("--id", "line", "--print", "id", self.queue, stdin=b"\na\n\nb").stdout,
                         "2\n4\n")

    def test_a_reader_who_goes_does_not_stop_us(self):
        self.declare()
        done = subprocess.run(["bash", "-c", 'seq 20000 | "$0" producer -u "$1" --print id "$2" | head -n 1; '
                               'exit ${PIPESTATUS[1]}', TASKWIRE, URL, self.queue],
                              capture_output=True, timeout=60)
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertIn(b"20000 confirmed", done.stderr)
        self.assertEqual(done.stdout.count(b"\n"), 1)

    def test_a_missing_queue_leaves_stdin_alone(self):
        done = subprocess.run(["sh", "-c", '"$0" producer -u "$1" "$2"; echo $?; cat', TASKWIRE, URL, self.queue],
                              input=b"precious\n", capture_output=True, timeout=60)
        self.assertEqual(done.stdout, b"78\nprecious\n")
        self.assertEqual(done.stderr.decode(),
                         f"taskwire producer: queue '{self.queue}' does not exist\n"
                         "  start a worker first, or create it: taskwire producer --create "
                         f"{self.queue} </dev/null  # add your --url\n")

    def test_the_advised_command_works_whatever_the_name(self):
        for name in (f"-{self.queue}", f"it's \"${self.queue}\""):
            self.addCleanup(self.forget, name, name + ".failed")
            refused = producer("--", name, "task")
            self.assertEqual((refused.code, f"queue '{name}' does not exist" in refused.stderr),
                             (78, True), refused.stderr)
            command = refused.last.partition("create it: ")[2]
            tools = os.path.dirname(TASKWIRE) + ":" + os.environ["PATH"]
            subprocess.run(["sh", "-c", command], check=True, timeout=60,
                           env={**os.environ, "PATH": tools, "AMQP_URL": URL})
            self.assertEqual(producer("--", name, "task").code, 0)

    def forget(self, *queues):
        with pika.BlockingConnection(pika.URLParameters(URL)) as connection:
            for queue in queues:
                connection.channel().queue_delete(queue)

    def test_bodies_leave_stdin_alone(self):
        self.declare()
        done = subprocess.run(["sh", "-c", '"$0" producer -q -u "$1" "$2" body; cat', TASKWIRE, URL, self.queue],
                              input=b"precious\n", capture_output=True, timeout=60)
        self.assertEqual((done.stdout, done.stderr), (b"precious\n", b""))

    def test_exchanges(self):
        done = producer("-e", "amq.direct", "-r", self.queue, "a", "b")
        self.assertEqual(done.code, 1)
        self.assertIn(f"task 2: exchange 'amq.direct' routes key '{self.queue}' to no queue", done.stderr)
        self.assertRegex(done.last, r"^0 confirmed, 2 returned, 0 nacked, 0 unknown in ")
        self.declare()
        self.channel.queue_bind(self.queue, "amq.direct", "key")
        self.assertEqual(producer("-e", "amq.direct", "-r", "key", "a").code, 0)
        self.assertEqual(producer("-e", "", "-r", self.queue, "b").code, 0)
        self.assertEqual(self.bodies(), [b"a", b"b"])
        done = producer("-e", "no-such-exchange", "a")
        self.assertEqual(done.code, 78)
        self.assertIn("exchange 'no-such-exchange' does not exist", done.stderr)

    def test_copies(self):
        self.declare()
        copies = [f"{self.queue}.{name}" for name in ("cc", "bcc")]
        for name in copies:
            self.channel.queue_declare(name, durable=True)
        done = producer("--cc", copies[0], "--bcc", copies[1], self.queue, "x")
        self.assertEqual(done.code, 0, done.stderr)
        for name in (self.queue, *copies):
            _, properties, body = self.channel.basic_get(name, auto_ack=True)
            self.assertEqual((body, properties.headers["CC"]), (b"x", copies[:1]))
            self.assertNotIn("BCC", properties.headers)
        done = producer("--cc", "no-such-queue", self.queue, "x")
        self.assertEqual(done.code, 78)
        self.assertIn("queue 'no-such-queue' does not exist", done.stderr)
        self.assertEqual(self.count(), 0)

    def test_a_403_that_is_about_no_permission(self):
        self.channel.exchange_declare(self.queue, internal=True)
        for arguments, text in ((["-e", self.queue, "x"], f"publish to internal exchange '{self.queue}'"),
                                (["--create", "amq.mine", "x"], "contains reserved prefix 'amq.*'")):
            with self.subTest(text):
                done = producer(*arguments)
                self.assertEqual(done.code, 78, done.stderr)
                self.assertIn(text, done.stderr)
                self.assertNotIn("rabbitmqctl", done.stderr)

    def test_who_is_refused_learns_why(self):
        address = URL.split("@")[1].rstrip("/")
        done = producer(self.queue, "x", url=f"amqp://guest:hunter2@{address}/")
        self.assertEqual(done.code, 77)
        self.assertIn(f"login refused for user 'guest' at {address}\n", done.stderr)
        self.assertNotIn("hunter2", done.stderr)
        done = producer(self.queue, "x", url=f"amqp://guest:guest@{address}/nov")
        self.assertEqual(done.code, 77)
        self.assertIn("no vhost 'nov'\n  the default vhost is written %2f", done.stderr)
        port = free_port()
        done = producer(self.queue, "x", url=f"amqp://127.0.0.1:{port}/")
        self.assertEqual(done.code, 69)
        self.assertEqual(done.stderr, f"taskwire producer: no broker at 127.0.0.1:{port}\n"
                                      "  is RabbitMQ running? set --url or $AMQP_URL\n")

    def test_a_queue_with_other_arguments_is_used_as_it_is(self):
        version = self.connection._impl.server_properties["version"]  # pika has no public name
        has_transient_queues = [int(part) for part in version.split(".")[:2]] < [4, 3]
        self.declare(durable=not has_transient_queues, arguments={"x-max-length": 1000})
        done = producer("--create", self.queue, "a")
        self.assertEqual(done.code, 0, done.stderr)
        self.assertNotIn("created", done.stderr)
        self.assertEqual(self.bodies(), [b"a"])

    def test_a_full_queue_nacks(self):
        self.declare(arguments={"x-max-length": 2, "x-overflow": "reject-publish"})
        path = f"/tmp/{self.queue}"
        done = producer("--window", "1", "--rejects", path, self.queue, stdin=b"a\nb\nc\nd\n")
        self.addCleanup(os.remove, path)
        self.assertEqual(done.code, 1)
        self.assertRegex(done.last, r"^2 confirmed, 0 returned, 2 nacked, 0 unknown in ")
        self.assertIn("task 3 (line 3): the broker nacked it; the queue may be full, or its node "
                      "may be down", done.stderr)
        with open(path, "rb") as rejects:
            self.assertEqual(rejects.read(), b"c\nd\n")
        done = producer("--rejects", path, "--stop-on-error", "-W", "1", self.queue, "e", "f", "g")
        self.assertEqual(done.code, 75)
        self.assertIn("stopped; 2 tasks not sent", done.stderr)
        with open(path, "rb") as rejects:
            self.assertEqual(rejects.read(), b"e\nf\ng\n")

    def test_an_empty_classic_queue_nacks_a_task_above_its_limit_in_bytes(self):
        self.declare(arguments={"x-queue-type": "classic", "x-max-length-bytes": 10, "x-overflow": "reject-publish"})
        for has_consumer in (False, True):
            with self.subTest(has_consumer=has_consumer):
                if has_consumer:
                    self.channel.queue_purge(self.queue)
                    self.channel.basic_consume(self.queue, lambda *_: None)
                done = producer("-W", "1", "--reconnect", "2s", self.queue, "x" * 11, "y" * 11, "small")
                self.assertEqual(done.code, 1, done.stderr)
                self.assertRegex(done.last, r"^1 confirmed, 0 returned, 2 nacked, 0 unknown in ")
                self.assertNotIn("did not answer", done.stderr)

    def test_tasks_too_large_for_us(self):
        self.declare()
        done = producer("--max-size", "3", self.queue, stdin=b"abc\nabcd\nab\n")
        self.assertEqual(done.code, 1)
        self.assertIn("task 2 (line 2): it is larger than --max-size", done.stderr)
        self.assertRegex(done.last, r"^2 confirmed, 0 returned, 0 nacked, 0 unknown, 1 refused here in ")
        self.assertEqual(self.bodies(), [b"abc", b"ab"])

    def test_rejects_hold_what_was_too_large(self):
        self.declare()
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        path = os.path.join(folder.name, "rejects")
        large = b"x" * 3_000_000 + b"\r\n"
        arguments = ["--max-size", "5", "--rejects", path, self.queue]
        done = producer(*arguments, stdin=b"a\n123456\nb\n" + large + b"c\n" + b"1234567")
        self.assertEqual(done.code, 1, done.stderr)
        self.assertEqual(self.bodies(), [b"a", b"b", b"c"])
        with open(path, "rb") as rejects:
            self.assertTrue(rejects.read() == b"123456\n" + large + b"1234567")
        self.assertEqual(producer(*arguments, "ok", "123456").code, 1)
        with open(path, "rb") as rejects:
            self.assertEqual(rejects.read(), b"123456\n")

    def test_rejects_hold_each_record_byte_for_byte(self):
        self.declare(arguments={"x-max-length": 1, "x-overflow": "reject-publish"})
        path = f"/tmp/{self.queue}"
        done = producer("-W", "1", "--rejects", path, self.queue, stdin=b"taken\nb\r\n\nc\r\r\nd\r")
        self.addCleanup(os.remove, path)
        self.assertRegex(done.last, r"^1 confirmed, 0 returned, 3 nacked, ")
        with open(path, "rb") as rejects:
            self.assertEqual(rejects.read(), b"b\r\nc\r\r\nd\r")

    def test_a_pipe_s_tasks_are_not_lost_when_we_stop(self):
        self.declare(arguments={"x-max-length": 1, "x-overflow": "reject-publish"})
        path = f"/tmp/{self.queue}"
        self.addCleanup(os.remove, path)
        arguments = ["-W", "1", "--stop-on-error", "--rejects", path, self.queue]
        done = producer(*arguments, stdin=b"taken\nb\n\nc\nd\n")
        self.assertEqual(done.code, 75, done.stderr)
        self.assertIn(f"lines up to line 5 are saved in {path}; any later ones are missing", done.stderr)
        self.assertRegex(done.last, r"^1 confirmed, 0 returned, 1 nacked, 0 unknown, 2 not sent in ")
        with open(path, "rb") as rejects:
            self.assertEqual(rejects.read(), b"b\nc\nd\n")
        done = producer(*arguments, "-f", BROKER_SH, __file__, BROKER_SH)
        self.assertEqual(done.code, 75, done.stderr)
        self.assertIn(f"stopped; 2 tasks not sent, and saved in {path}\n", done.stderr)
        with open(path, encoding="utf-8") as rejects:
            self.assertEqual(rejects.read().splitlines(), [BROKER_SH, __file__, BROKER_SH])

    def test_rejects_hold_no_half_of_a_task(self):
        self.declare()
        path = f"/tmp/{self.queue}"
        process = subprocess.Popen([*PRODUCER, "-u", URL, "--max-size", "5", "--rejects", path, self.queue],
                                   stdin=subprocess.PIPE, stderr=subprocess.PIPE)
        self.addCleanup(process.kill)
        self.addCleanup(lambda: os.path.exists(path) and os.remove(path))
        process.stdin.write(b"123456\n" + b"x" * 200_000)
        process.stdin.flush()
        until(lambda: os.path.exists(path) and os.path.getsize(path) > 100_000, "a part of the second")
        process.send_signal(signal.SIGTERM)
        process.wait(timeout=60)  # before its input ends, which would end the task
        done = Done(process, b"", process.communicate()[1])
        self.assertEqual(done.code, 75)
        self.assertIn("up to line 1 are saved", done.stderr)
        with open(path, "rb") as rejects:
            self.assertEqual(rejects.read(), b"123456\n")

    def file_with(self, content):
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        path = os.path.join(folder.name, "tasks")
        with open(path, "wb") as file:
            file.write(content)
        return path

    def content_of(self, path):
        self.assertEqual(len(os.listdir(os.path.dirname(path))), 1)
        with open(path, "rb") as file:
            return file.read()

    def start_csv(self):
        """Returns a producer whose stdin stays open, and its new file of rejects."""
        self.declare()
        path = self.file_with(b"")
        os.remove(path)
        process = self.enterContext(subprocess.Popen([*PRODUCER, "-qu", URL, "--csv", "--rejects", path, self.queue],
                                                     stdin=subprocess.PIPE, bufsize=0))
        self.addCleanup(process.kill)
        until(lambda: os.path.exists(path), "the file of rejects")
        return process, path

    def test_csv_rows_are_published_when_the_input_pauses(self):
        process, path = self.start_csv()
        process.stdin.write(b"a,b\n\n1,2\n\n3,")
        until(lambda: self.count() == 1, "the complete row")
        process.communicate(b"4\n", 60)
        self.assertEqual(self.bodies(), [b'{"a":"1","b":"2"}', b'{"a":"3","b":"4"}'])
        self.assertEqual((process.returncode, self.content_of(path)), (0, b""))

    def test_rejects_hold_an_incomplete_csv_sample(self):
        process, path = self.start_csv()
        for piece, saved in ((b"Guests\n\na,", b"Guests\n\n"), (b"b\n1,", b"Guests\n\na,b\n")):
            process.stdin.write(piece)
            until(lambda: self.content_of(path) == saved, "the complete lines")

    def test_rejects_hold_what_was_read_of_csv_that_stops_the_producer(self):
        self.declare()
        for text, left in ((b"a,a\n1,2", b"a,a\n1,2\n"), (b"a,b\n1,2\n3\nb,a\n4,5\n", b"a,b\n3\nb,a\n4,5\n")):
            for old in (b"", text):
                path = self.file_with(old)
                done = producer("--csv", "--rejects", path, self.queue, stdin=text)
                self.assertEqual((done.code, self.content_of(path)), (65, left))
            done = producer("--csv", "--rejects", "/dev/stdout", self.queue, stdin=text)
            self.assertEqual(done.stdout.encode(), left)

    def test_advice_at_a_second_csv_header_spares_the_rejects(self):
        self.declare()
        path = self.file_with(b"")
        done = producer("--csv", "--rejects", path, self.queue, stdin=b"a,b\n1,2\nbad\nb,a\n3,4\n")
        self.assertIn("with another --rejects file and --header-line 4", done.stderr)
        done = producer("--csv", "--rejects", path, self.queue, stdin=self.content_of(path))
        self.assertIn("move this header and the lines below it", done.stderr)
        self.assertNotIn("--header-line", done.stderr)
        self.assertEqual(self.content_of(path), b"a,b\nbad\nb,a\n3,4\n")

    def test_the_last_saved_csv_line_is_named_and_needs_no_line_end(self):
        self.declare()
        for start, saved, last in ((b"a,a\n", b"a,a\n", 42), (b"a,b\n1,2\nb,a\n", b"a,b\nb,a\n", 44)):
            path, rows = self.file_with(b""), b"1,x\r\n" * 40 + b"last,6"
            done = producer("-q", "--csv", "--rejects", path, self.queue, stdin=start + rows)
            self.assertEqual((done.code, self.content_of(path)), (65, saved + rows + b"\n"))
            self.assertIn(f"up to line {last} are saved", done.stderr)

    def test_a_csv_header_can_follow_megabytes_of_skipped_lines(self):
        self.declare()
        path, start = self.file_with(b""), MORE_THAN_PIPES_HOLD * 6 + b"a,b\n"
        done = producer("--csv", "--header-line", "2401", "--rejects", path, self.queue, stdin=start + b"1,2\n3\n")
        self.assertEqual((done.code, self.bodies()), (65, [b'{"a":"1","b":"2"}']))
        self.assertTrue(self.content_of(path) == start + b"3\n")

    def test_rejects_can_be_fed_again_through_a_pipe_into_the_same_file(self):
        self.declare()
        path = self.file_with(MORE_THAN_PIPES_HOLD)
        done = in_shell('cat "$2" | "$0" producer --rejects "$2" "$1"', self.queue, path)
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertEqual((self.count(), self.content_of(path)), (400, b""))

    def test_who_stops_while_he_reads_his_own_rejects_leaves_the_rest(self):
        self.declare(arguments={"x-max-length": 2, "x-overflow": "reject-publish"})
        path = self.file_with(MORE_THAN_PIPES_HOLD)
        script = 'cat "$2" | "$0" producer -W 1 --stop-on-error --rejects "$2" "$1"'
        for _ in "twice":
            done = in_shell(script, self.queue, path)
            self.assertEqual(done.returncode, 75, done.stderr)
            self.assertTrue(self.content_of(path) == MORE_THAN_PIPES_HOLD[2 * 1000:])

    def test_earlier_rejects_survive_a_run_that_has_none_of_its_own(self):
        path = self.file_with(b"old\n")
        done = producer("--rejects", path, self.queue, stdin=b"new\n", url=f"amqp://127.0.0.1:{free_port()}/")
        self.assertEqual((done.code, self.content_of(path)), (69, b"old\n"))
        self.assertEqual(producer("--rejects", path, self.queue, stdin=b"new\n").code, 78)
        self.assertEqual(self.content_of(path), b"old\n")

    def test_rejects_on_a_full_disk_are_whole_tasks_and_the_loss_is_told(self):
        self.declare(arguments={"x-max-length": 1, "x-overflow": "reject-publish"})
        path = self.file_with(b"")
        # A limit of 1 KiB for each file is a disk that is full.
        done = in_shell('trap "" XFSZ; ulimit -f 1; "$0" producer -W 1 --rejects "$2" "$1" taken "${@:3}"',
                        self.queue, path, *["x" * 300] * 5)
        self.assertEqual(done.returncode, 1, done.stderr)
        self.assertEqual(self.content_of(path), (b"x" * 300 + b"\n") * 3)
        self.assertIn("2 tasks that were not confirmed are not in " + path, done.stderr)

    def test_rejects_go_to_whatever_takes_them(self):
        self.declare(arguments={"x-max-length": 1, "x-overflow": "reject-publish"})
        self.assertEqual(producer(self.queue, "taken").code, 0)
        path = self.file_with(b"before\n")
        for script in ('printf "a\\n" | "$0" producer --rejects /dev/stderr "$1" 2>>"$2"',
                       'printf "a\\n" | "$0" producer --rejects >(cat >>"$2") "$1" 2>&1 | cat',
                       'mkfifo "$2.p"; cat "$2.p" >>"$2" & printf "a\\n" | "$0" producer --rejects "$2.p" "$1"; '
                       'wait; rm "$2.p"'):
            with self.subTest(script):
                in_shell(script, self.queue, path)
                until(lambda: b"\na\n" in self.content_of(path), "the task")
                self.assertTrue(self.content_of(path).startswith(b"before\n"))
                with open(path, "wb") as file:
                    file.write(b"before\n")

    def test_a_signal_ends_a_run_whose_output_nobody_reads(self):
        self.declare(arguments={"x-max-length": 2000, "x-overflow": "reject-publish"})
        rejects, write_end = os.pipe()
        self.addCleanup(os.close, rejects)
        process = subprocess.Popen([*PRODUCER, "-u", URL, "--print", "id", "--rejects", f"/dev/fd/{write_end}",
                                    self.queue], stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                                   stderr=subprocess.PIPE, pass_fds=[write_end])
        self.addCleanup(process.kill)
        self.addCleanup(process.stdout.close)
        self.addCleanup(process.stderr.close)
        os.close(write_end)
        process.stdin.write(b"%099d\n" % 0 * 4000)
        process.stdin.close()
        until(lambda: unread(rejects) > 50_000, "rejects")  # more of them are on their way
        process.send_signal(signal.SIGTERM)
        process.wait(timeout=20)
        said = process.stderr.read().decode()
        self.assertIn("cannot write to stdout: it is not being read", said)
        self.assertIn("cannot write to the --rejects file: it is not being read", said)

    def test_rejects_never_overwrite_the_input(self):
        self.declare()
        path = self.file_with(b"precious\n")
        same = os.path.join(os.path.dirname(path), ".", "tasks")
        for arguments, stdin in (["-f", path], subprocess.PIPE), ([], open(path, "rb")):
            with self.subTest(arguments):
                done = subprocess.run([*PRODUCER, "-u", URL, "--rejects", same, self.queue, *arguments],
                                      stdin=stdin, capture_output=True, timeout=60)
                self.assertEqual(done.returncode, 64, done.stderr)
                self.assertIn(b"is also the input", done.stderr)
                with open(path, encoding="ascii") as file:
                    self.assertEqual(file.read(), "precious\n")

    def test_an_interrupt_waits_for_confirms(self):
        self.declare()
        endless = subprocess.Popen(["yes", "task"], stdout=subprocess.PIPE)
        process = subprocess.Popen([*PRODUCER, "-u", URL, "--print", "id", self.queue],
                                   stdin=endless.stdout, stdout=subprocess.PIPE, stderr=subprocess.PIPE)
        self.addCleanup(process.kill)
        endless.stdout.close()
        os.read(process.stdout.fileno(), 1)
        process.send_signal(signal.SIGINT)
        done = Done(process, *process.communicate(timeout=60))
        endless.wait()
        self.assertEqual(done.code, 75, done.stderr)
        self.assertRegex(done.last, r" confirmed, 0 returned, 0 nacked, 0 unknown in ")
        confirmed = int(done.last.split()[0])
        self.assertEqual(self.count(), confirmed)
        self.assertEqual(done.stdout.count("\n"), confirmed)
        self.assertIn(f"stopped after line {confirmed};", done.stderr)

    def test_hangup_ignored_stays_ignored(self):
        self.declare()
        process = subprocess.Popen([*PRODUCER, "-u", URL, "--print", "id", self.queue],
                                   stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE,
                                   preexec_fn=lambda: signal.signal(signal.SIGHUP, signal.SIG_IGN))
        self.addCleanup(process.kill)
        for body in (b"first", b"second"):  # a signal takes effect before the second one ends
            process.stdin.write(body + b"\n")
            process.stdin.flush()
            process.stdout.readline()
            process.send_signal(signal.SIGHUP)
        done = Done(process, *process.communicate(b"third\n", timeout=60))
        self.assertEqual(done.code, 0, done.stderr)
        self.assertEqual(self.bodies(), [b"first", b"second", b"third"])

    @needs_terminal
    def test_a_bar_on_a_terminal_only(self):
        self.declare()
        path = f"/tmp/{self.queue}"
        with open(path, "wb") as file:
            file.write(lines_of(30000))
        self.addCleanup(os.remove, path)
        main_end, terminal = pty.openpty()
        with open(path, "rb") as file:
            process = subprocess.Popen([*PRODUCER, "-u", URL, self.queue], stdin=file, stderr=terminal,
                                       env={**os.environ, "TERM": "xterm"})
        os.close(terminal)
        shown = shown_on(main_end)
        self.assertEqual(process.wait(timeout=60), 0)
        self.assertRegex(shown.decode(), r"/30 000 \d+% ")
        self.assertRegex(shown.decode(), r"\r\x1b\[K30000 confirmed, [^\r]*\r\n$")
        with open(path, "rb") as file:
            quiet = producer(self.queue, stdin=file.read())
        self.assertNotIn("\x1b", quiet.stderr)

    @needs_terminal
    def test_somebody_at_a_terminal_gets_help(self):
        main_end, terminal = pty.openpty()
        done = subprocess.run([*PRODUCER, "-u", URL, self.queue], stdin=terminal, capture_output=True, timeout=60)
        os.close(terminal)
        os.close(main_end)
        self.assertEqual(done.returncode, 64)
        self.assertIn(b"give a BODY, or pipe tasks to stdin", done.stderr)
        self.assertEqual(producer().code, 64)

    @needs_terminal
    def test_create_on_a_terminal_only_creates_the_queue(self):
        main_end, terminal = pty.openpty()
        self.addCleanup(os.close, main_end)
        self.addCleanup(os.close, terminal)

        def on_terminal(*arguments, **environment):
            return subprocess.run([*PRODUCER, "-u", URL, self.queue, *arguments], stdin=terminal, timeout=60,
                                  capture_output=True, env={**os.environ, **environment}).returncode
        self.assertEqual(on_terminal(TASKWIRE_CREATE="1"), 64)
        self.assertEqual(on_terminal("--create", "-"), 64)
        with tempfile.NamedTemporaryFile(buffering=0) as left:
            left.write(b"task\n")
            self.assertEqual(on_terminal("--create", "--rejects", left.name), 0)
            self.assertEqual(os.path.getsize(left.name), 5)
        self.assertEqual(self.count(), 0)

    def test_our_parents_pipe_stays_blocking(self):
        self.declare()
        read_end, write_end = os.pipe()
        os.write(write_end, b"a\n")
        os.close(write_end)
        subprocess.run([*PRODUCER, "-q", "-u", URL, self.queue], stdin=read_end, check=True, timeout=60)
        self.assertTrue(os.get_blocking(read_end))
        os.close(read_end)


if __name__ == "__main__":
    signals.heed()
    unittest.main(verbosity=2)
