"""What the tests of taskwire worker share."""
import os
import pathlib
import select
import signal
import subprocess
import tempfile
import unittest
import uuid

import pika

import signals
from harness.broker import own_cluster, shared_broker
from harness.paths import BROKER_DIR, WORKER
from harness.process import end, spawn
from harness.waiting import PATIENCE_S, until


def main():
    signals.heed()
    unittest.main(verbosity=2)


def children_of(process):
    with open(f"/proc/{process.pid}/task/{process.pid}/children", encoding="ascii") as file:
        return file.read().split()


def until_childless(process):
    """Awaits the end of a worker's commands. Its guard, the first child, stays."""
    until(lambda: len(children_of(process)) == 1, "the end of the command")


class Gate:
    """Named pipes by which tasks report that they have begun, and wait until the test lets them go
    on."""

    def __init__(self, folder):
        self.begun = os.path.join(folder, "begun-" + uuid.uuid4().hex)
        self.release = os.path.join(folder, "release-" + uuid.uuid4().hex)
        os.mkfifo(self.begun)
        os.mkfifo(self.release)
        self._begun = os.open(self.begun, os.O_RDWR)  # both ends, so that no open() blocks
        self._release = os.open(self.release, os.O_RDWR)

    def shell(self):
        return f"echo >{self.begun}; read go <{self.release}"

    def await_begun(self, count=1):
        for _ in range(count):
            if not select.select([self._begun], [], [], PATIENCE_S)[0]:
                raise AssertionError("in vain waited for a task to begin")
            os.read(self._begun, 1)

    def let_go(self, count=1):
        os.write(self._release, b"\n" * count)

    def close(self):
        os.close(self._begun)
        os.close(self._release)


def version_of(connection):
    version = connection._impl.server_properties["version"]  # pika has no public name
    return tuple(int(each) for each in version.split(".")[:2])


def lose_patience(_number, _frame):
    raise AssertionError("in vain waited for a word")


class ProcessCase(unittest.TestCase):
    """Runs workers, and ends them with the test. A subclass sets `broker` to their URL."""
    end = staticmethod(end)

    def setUp(self):
        signal.signal(signal.SIGALRM, lose_patience)
        signal.alarm(3 * PATIENCE_S)  # a worker may never write the line that a test waits for
        self.addCleanup(signal.alarm, 0)
        self.folder = tempfile.TemporaryDirectory()
        self.addCleanup(self.folder.cleanup)

    def command(self, *arguments, url=None):
        return [*WORKER, "--url", url or self.broker, *arguments]

    def work(self, *arguments, expect=0, url=None, env=None):
        """Runs a worker to its end; returns its stdout and stderr."""
        done = subprocess.run(self.command(*arguments, url=url), stdin=subprocess.DEVNULL,
                              capture_output=True, timeout=PATIENCE_S, env=env)
        err = done.stderr.decode()
        self.assertEqual(done.returncode, expect, err)
        return done.stdout, err

    def start(self, *arguments, **options):
        options = {"stdin": subprocess.DEVNULL, "stdout": subprocess.PIPE,
                   "stderr": subprocess.PIPE, **options}
        return spawn(self, self.command(*arguments), **options)

    def hear(self, process, what):
        """Reads the worker's messages up to the one with `what`, and returns that."""
        said = []
        try:
            for line in process.stderr:
                said.append(line.decode())
                if what in said[-1]:
                    return said[-1]
        except AssertionError as timeout:  # from lose_patience
            raise AssertionError(f"timed out waiting for '{what}' after:\n{''.join(said)}") from timeout
        raise AssertionError(f"'{what}' is not in:\n{''.join(said)}")

    def finish(self, process, expect, patience_s=PATIENCE_S):
        """Awaits the end of a worker; returns its stdout and stderr."""
        out, err = process.communicate(timeout=patience_s)
        self.assertEqual(process.returncode, expect, err)
        return out, err.decode() if err is not None else ""


class WorkerCase(ProcessCase):
    """With a queue of its own on a real broker."""
    url = None  # None: the shared broker
    rungs_ms = ()  # the times of the rungs that a test may have created

    def setUp(self):
        super().setUp()
        self.broker = self.url or shared_broker.url
        self.connection = pika.BlockingConnection(pika.URLParameters(self.broker))
        self.channel = self.connection.channel()
        self.version = version_of(self.connection)
        self.queue = "work-" + uuid.uuid4().hex[:12]
        self.failed = self.queue + ".failed"
        self.addCleanup(self.drop_queues)

    def drop_queues(self):
        if self.rungs_ms:
            connection = pika.BlockingConnection(pika.URLParameters(shared_broker.url))
            for each in self.rungs_ms:
                connection.channel().queue_delete(self.rung(each))
                connection.channel().queue_delete(self.high_rung(each))
            connection.close()
        try:
            for name in (self.queue, self.failed):
                self.channel.queue_delete(name)
            self.connection.close()
        except pika.exceptions.AMQPError:
            pass  # a test has killed this broker

    def rung(self, time_ms):
        return f"{self.queue}.retry.{time_ms}"

    def high_rung(self, time_ms):
        return f"{self.queue}.retry.high.{time_ms}"

    def rung_arguments(self, time_ms):
        return {"x-queue-type": "quorum", "x-message-ttl": time_ms, "x-dead-letter-exchange": "",
                "x-dead-letter-routing-key": self.queue,
                "x-dead-letter-strategy": "at-least-once", "x-overflow": "reject-publish"}

    def exists(self, queue):
        channel = self.connection.channel()
        try:
            channel.queue_declare(queue, passive=True)
            channel.close()
            return True
        except pika.exceptions.ChannelClosedByBroker:
            return False

    def broker_log(self, folder=None):
        """All that the broker has logged so far. It writes later, but in order, so this awaits a line of its own."""
        marker, log = uuid.uuid4().hex, pathlib.Path(folder or BROKER_DIR, "node.log")
        self.exists(marker)
        until(lambda: marker in log.read_text(errors="replace"), "the broker's log")
        return log.read_text(errors="replace")

    def declare(self):
        self.channel.queue_declare(self.queue, durable=True)
        self.channel.confirm_delivery()

    def publish(self, *bodies, **properties):
        for body in bodies:
            self.channel.basic_publish("", self.queue, body, pika.BasicProperties(**properties))

    def given(self, *bodies, **properties):
        self.declare()
        self.publish(*bodies, **properties)

    def count(self, queue=None):
        """Ready messages: those that no consumer holds."""
        return self.channel.queue_declare(queue or self.queue, passive=True).method.message_count

    def until_count(self, count, queue=None):
        until(lambda: self.count(queue) == count, f"{count} messages in {queue or self.queue}")

    def finish_backlog(self, process, expect):
        """Like finish(), for a backlog that can take over a minute on a busy machine. The queue must keep shrinking."""
        while backlog := self.count():
            try:
                return self.finish(process, expect, patience_s=PATIENCE_S / 4)
            except subprocess.TimeoutExpired:
                self.assertLess(self.count(), backlog, "the worker has stalled")
        return self.finish(process, expect)

    def take(self, queue=None):
        method, properties, body = self.channel.basic_get(queue or self.queue, auto_ack=True)
        self.assertIsNotNone(method, "the queue is empty")
        return method, properties, body


class OwnBrokerCase(WorkerCase):
    """Each class has a broker of its own, which it may treat as it likes."""
    conf = erl = ""
    node_count = 1

    @classmethod
    def setUpClass(cls):
        cls.node, *cls.peers = cls.enterClassContext(own_cluster(cls.node_count, conf=cls.conf, erl=cls.erl))
        cls.url = cls.node.url
