#!/usr/bin/env python3
"""The library's example submit_tasks publishes the same tasks as the producer, and gets results from a worker."""
import os
import subprocess
import time
import uuid

import worker_support
from admin_support import AdminCase
from harness.paths import EXAMPLE_PROGRAMS
from harness.process import spawn
from worker_support import until

EXAMPLE = EXAMPLE_PROGRAMS / "submit_tasks"


class Library(AdminCase):
    rungs_ms = (1000, 10_000, 60_000, 600_000)

    def launch(self, *command):
        return spawn(self, command, env={**os.environ, "AMQP_URL": self.broker}, stdin=subprocess.DEVNULL,
                     stdout=subprocess.PIPE, stderr=subprocess.PIPE)

    def take_comparable(self, queue):
        """Checks the values that differ from task to task, and returns the others."""
        until(lambda: self.count(queue) > 0, "a task")
        method, properties, body = self.take(queue)
        found = vars(properties)
        self.assertEqual(uuid.UUID(found.pop("message_id")).version, 7)
        sent_s = found.pop("timestamp")
        self.assertAlmostEqual(sent_s, time.time(), delta=120)
        self.assertGreater(properties.headers.pop("taskwire-sequence"), 0)
        if queue == self.queue:
            self.channel.queue_delete(properties.reply_to)
            self.assertRegex(found.pop("reply_to"), rf"^{self.queue}\.reply\.[-0-9a-f]{{36}}$")
            self.assertRegex(found.pop("correlation_id"), r"^\d+$")
        else:
            self.assertAlmostEqual(properties.headers.pop("task-not-before") / 1000, sent_s + 600, delta=60)
        return method.exchange, method.routing_key, found, body

    def test_its_tasks_and_queues_are_those_of_the_producer(self):
        self.assertTrue(self.launch(EXAMPLE, self.queue, "hi").stdout.readline())
        queues = (self.rung(600_000), self.queue)
        from_library = [self.take_comparable(each) for each in queues]
        self.taskwire("topology", self.queue, "--retry", "1s,10s,1m,10m")
        self.produce("--whole", "--delay", "10m", "hi")
        self.launch(*self.program("producer", "--whole", "--wait", "--wait-timeout", "1m", self.queue, "hi"))
        self.assertEqual(from_library, [self.take_comparable(each) for each in queues])

    def test_a_call_gets_the_result_of_the_last_attempt(self):
        self.produce()
        self.start("--reply", "--retry", "1s", self.queue, "--shell",
                   'echo "attempt $TASK_ATTEMPT"; echo why >&2; exit "$(cat)"')
        self.assertRegex(self.finish(self.launch(EXAMPLE, self.queue, "0"), 0)[0], b"^.{36}\nattempt 1\n$")
        out, err = self.finish(self.launch(EXAMPLE, self.queue, "3"), 1)
        self.assertEqual((out[37:], err), (b"attempt 2\n", "3 exit status 3: why\n"))


if __name__ == "__main__":
    worker_support.main()
