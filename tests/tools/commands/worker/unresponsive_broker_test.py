#!/usr/bin/env python3
"""taskwire worker with a broker that does not answer: its queue has no majority, or it hangs.

It has a cluster of its own, and stops nodes of it.
"""
import signal
import time

import worker_support
from worker_support import Gate, OwnBrokerCase


class Silence(OwnBrokerCase):
    node_count = 2

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.second = cls.peers[0]

    def setUp(self):
        super().setUp()
        self.channel.queue_declare(self.queue, durable=True, arguments={"x-queue-type": "quorum"})
        self.channel.confirm_delivery()
        self.publish(b"task")

    def test_a_worker_may_start_before_its_queue_has_a_majority(self):
        self.second.do("stop")
        process = self.start("--once", self.queue, "cat")
        self.assertIn(b"did not answer in time; trying again\n", process.stderr.readline())
        self.second.do("resume")
        out, err = self.finish(process, expect=0)
        self.assertEqual(out, b"task")
        self.assertNotIn("trying again", err)

    def test_a_broker_that_hangs_holds_up_no_stop(self):
        gate = Gate(self.folder.name)
        process = self.start(self.queue, "--shell", f"{gate.shell()}; exit 1")
        gate.await_begun()
        self.addCleanup(self.node.wake)
        self.node.suspend()
        gate.let_go()
        process.send_signal(signal.SIGTERM)
        told_at = time.monotonic()
        _, err = self.finish(process, expect=75)
        self.assertLess(time.monotonic() - told_at, 30)
        self.assertIn("0 ok, 0 failed, 1 returned", err)


if __name__ == "__main__":
    worker_support.main()
