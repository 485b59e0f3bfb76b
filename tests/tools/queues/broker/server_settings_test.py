#!/usr/bin/env python3
"""What the tools do under settings of the whole broker, and what its monitoring sees of them."""
import re
import subprocess

import worker_support
from admin_support import AdminCase
from worker_support import OwnBrokerCase


class Hosting(AdminCase, OwnBrokerCase):
    def rabbitmqctl(self, *arguments):
        return self.node.do("ctl", "-q", *arguments)

    def unroutable_counts(self):
        counters = self.rabbitmqctl("eval", "rabbit_global_counters:overview().")
        counts = re.findall(r"messages_unroutable_\w+ =>\s*(\d+)", counters)
        self.assertTrue(counts, counters)
        return counts

    def test_a_worker_status_and_top_publish_nothing_unroutable(self):
        self.produce("task")
        before = self.unroutable_counts()
        top = subprocess.Popen(self.program("top", self.queue), stdout=subprocess.PIPE)
        self.addCleanup(self.end, top)
        for _ in range(3):
            top.stdout.readline()
        self.end(top)
        self.assertEqual(self.start(self.queue, "cat").stdout.read(4), b"task")
        worker_support.until(lambda: self.status("--within", "30s")["workers"], "an answer")
        self.assertEqual(self.unroutable_counts(), before)

    def test_hidden_tasks_that_fill_the_failed_queue_are_explained(self):
        self.set_policy(f"^{self.failed}$", {"message-ttl": 1, "max-length": 1})
        self.produce(*"abcdefgh")
        warning = self.hear(self.start("--retry", "none", self.queue, "false"), "message-ttl and are hidden")
        self.assertIn(f"taskwire producer --create {self.failed}.dropped", warning)

    def test_without_classic_queues_the_roll_call_is_tried_once(self):
        if self.version < (4, 2):
            self.skipTest("this RabbitMQ cannot refuse classic queues")
        setting = "application:set_env(rabbit, classic_queues_enabled, %s)."
        self.rabbitmqctl("eval", setting % "false")
        self.addCleanup(self.rabbitmqctl, "eval", setting % "true")
        self.produce(*"abc")
        out, err = self.work("--exit-when-empty", self.queue, "--shell", "cat; sleep 0.5")
        self.assertEqual((sorted(out.decode().split()), err.count("connection lost")), (list("abc"), 1), err)
        self.assertIn("--no-roll-call", err)


if __name__ == "__main__":
    worker_support.main()
