"""What the tests of v3 share. Their arguments are PRODUCER WORKER; `taskwire` is beside these."""
import json
import os
import subprocess
import sys
import tempfile
import time
import unittest

import pika

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
from v1 import tasks as v1  # noqa: E402
from v2 import tasks as v2  # noqa: E402

TASKWIRE = os.path.join(os.path.dirname(v1.WORKER), "taskwire")
PATIENCE_S = 120
WITHIN = ("--within", f"{PATIENCE_S}s")  # a roll call ends as soon as all workers have answered
TRACE = {"traceparent": "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01", "tracestate": "vendor=1"}


def objects(lines):
    return [json.loads(each) for each in lines.splitlines()]


class Case(unittest.TestCase):
    """Has a queue name and a folder of its own. The queues of v3 have the arguments of v2."""
    maxDiff = None
    declare = v1.Tasks.declare
    declare_waiting = v1.Tasks.declare_waiting
    declare_work_queue = v2.Tasks.declare_work_queue
    leave = v1.Tasks.leave
    tool = v1.Tasks.tool
    work = v1.Tasks.work
    count = v1.Tasks.count

    def setUp(self):
        v1.Tasks.setUp(self)
        self.folder = self.enterContext(tempfile.TemporaryDirectory())

    def assert_has(self, expected, found):
        """Later releases may add fields. JSON's false is not 0, and null is not a missing field."""
        def typed(fields):
            return {name: (fields[name], isinstance(fields[name], bool)) for name in expected if name in fields}
        self.assertEqual(typed(expected), typed(found))

    def until(self, condition, what):
        """Runs pika's callbacks until the condition is true, and returns its value."""
        deadline = time.monotonic() + PATIENCE_S
        while not (found := condition()):
            self.assertLess(time.monotonic(), deadline, f"timed out waiting for {what}")
            self.connection.process_data_events(time_limit=0.02)
        return found

    def start(self, *arguments, stdin="", env=None):
        files = [self.enterContext(tempfile.TemporaryFile("a+", encoding="utf-8", newline="")) for _ in range(3)]
        files[0].write(stdin)
        files[0].seek(0)
        process = subprocess.Popen([TASKWIRE, *arguments], stdin=files[0], stdout=files[1], stderr=files[2],
                                   env=os.environ | (env or {}), cwd=self.folder)
        process.files = files[1:]
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)
        return process

    def finish(self, process, expect=0):
        """Returns stdout and stderr."""
        self.until(lambda: process.poll() is not None, f"the end of {process.args[1]}")
        for each in process.files:
            each.seek(0)
        out, err = (each.read() for each in process.files)
        self.assertEqual(expect, process.returncode, err)
        return out, err

    def taskwire(self, *arguments, expect=0, **options):
        """Returns stdout."""
        return self.finish(self.start(*arguments, **options), expect)[0]

    def given(self, *bodies, **properties):
        """Tasks with the ids m-1, m-2 and so on. A classic queue is cheaper to create than a quorum queue."""
        self.declare(self.queue, {"x-queue-type": "classic"})
        self.addCleanup(self.channel.queue_delete, self.queue + ".failed")
        for number, body in enumerate(bodies, 1):
            self.publish(body, **{"message_id": f"m-{number}", **properties})

    def publish(self, body, **properties):
        self.channel.basic_publish("", self.queue, body, pika.BasicProperties(**properties), mandatory=True)

    def take(self, queue):
        """Awaits a message, and returns its properties and body."""
        def get():
            method, properties, body = self.channel.basic_get(queue, auto_ack=True)
            return method and (properties, body)
        return self.until(get, f"a message in {queue}")

    def write(self, name, text):
        with open(os.path.join(self.folder, name), "w", encoding="utf-8", newline="") as file:
            file.write(text)

    def read(self, name):
        with open(os.path.join(self.folder, name), encoding="utf-8", newline="") as file:
            return file.read()

    def has_file(self, name):
        return os.path.exists(os.path.join(self.folder, name))


def main():
    unittest.main(argv=[sys.argv[0], *sys.argv[3:]], verbosity=1)
