#!/usr/bin/env python3
"""The results of `producer --wait` while one node of three is down for more than a minute."""
import unittest
import uuid

import worker_support
from cluster_support import HomeCase
from harness.long_form import LONG
from worker_support import Gate, until


class Reboot(HomeCase):
    def start_task(self, name, worker_options=(), producer_options=()):
        """Returns a worker whose task waits at the gate, its producer, and a reply queue on `home`."""
        queue = f"{self.queue}-{name}"
        self.channel.queue_declare(queue + ".failed", durable=True)
        self.channel.queue_declare(queue, durable=True)
        worker = self.start("--reply", *worker_options, queue, "--shell", f"cat; {self.gate.shell()}", bufsize=0)
        producer = self.produce("--wait", "-v", *producer_options, name, url=f"{self.home.url},{self.url}", queue=queue)
        replies = self.hear(producer, "replies go to").split("'")[1]
        self.gate.await_begun()
        return worker, producer, replies

    def start_task_with_full_reply_queue(self):
        queue, full = self.queue + "-full", f"x.reply.{uuid.uuid4()}"
        self.channel.queue_declare(queue, durable=True)
        self.channel.queue_declare(queue + ".failed", durable=True)
        self.channel.queue_declare(full, durable=True, arguments={"x-max-length": 1, "x-overflow": "reject-publish"})
        self.channel.basic_publish("", full, b"")
        self.finish(self.produce("--reply-to", full, "task", queue=queue), expect=0)
        return self.start("--reply", "--once", queue, "cat")

    def reboot(self, outage):
        self.gate = Gate(self.folder.name)
        self.addCleanup(self.gate.close)
        worker, patient, _ = self.start_task("default")
        _, abandoned, _ = self.start_task("timeout", worker_options=["--reply-timeout", "1s"])
        _, replicated, quorum_queue = self.start_task("quorum", producer_options=["--reply-queue-type", "quorum"])
        blocked = self.start_task_with_full_reply_queue()
        self.home.do(outage)
        try:
            self.gate.let_go(3)
            self.assertEqual(self.finish(replicated, expect=0)[0], b"quorum\n")
            until(lambda: not self.exists(quorum_queue), "its deletion")  # the broker waits 5 s for the node
            self.connection.close()  # the test's connection would miss its heartbeats
            self.hear(worker, "is unavailable; its tasks keep their slots")
            self.assertIn("the broker refused the reply", self.finish(blocked, expect=1)[1])
        finally:
            self.home.do("resume")
        self.assertEqual(self.finish(patient, expect=0)[0], b"default\n")
        _, err = self.finish(abandoned, expect=75)
        self.assertRegex(err, "the failed queue has grown .*the node of the reply queue was down")
        self.assertNotIn("expired", err)

    def test_an_orderly_stop(self):
        self.reboot("stop")

    @unittest.skipUnless(LONG, "only in the long form")
    def test_a_kill(self):
        self.reboot("kill")


if __name__ == "__main__":
    worker_support.main()
