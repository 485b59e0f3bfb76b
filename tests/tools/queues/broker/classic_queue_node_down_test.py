#!/usr/bin/env python3
"""The tools on a cluster of three nodes, while the node of their queue is down: a classic queue is
on one node only."""
import os
import signal
import unittest.mock

import pika

import worker_support
from cluster_support import HomeCase
from worker_support import Gate, until


class NodeStopped(HomeCase):
    """In good order, as for an upgrade."""

    def test_running_programs_wait_and_no_task_runs_twice(self):
        gate = Gate(self.folder.name)
        runs = os.path.join(self.folder.name, "runs")
        worker = self.start(self.queue, "--shell",
                            f"body=$(cat); echo $body >>{runs}; [ $body != 1 ] || {{ {gate.shell()}; }}")
        producer = self.produce()
        producer.stdin.write(b"1\n")
        gate.await_begun()
        self.home.do("stop")
        self.says_it_waits(worker)
        gate.let_go()
        producer.stdin.write(b"2\n3\n")
        self.says_it_waits(producer)
        self.home.do("resume")
        _, err = producer.communicate(b"4\n", timeout=worker_support.PATIENCE_S)
        self.assertEqual(producer.returncode, 0, err)
        self.assertIn(b"4 confirmed", err)

        def done():
            with open(runs, encoding="ascii") as file:
                return file.read().split()
        until(lambda: set(done()) == set("1234"), "all tasks")
        worker.send_signal(signal.SIGTERM)
        _, err = self.finish(worker, expect=0)
        self.assertEqual(sorted(done()), list("1234"), err)
        self.assertEqual(self.count(), 0)

    def test_only_the_tasks_of_an_unavailable_reply_queue_wait(self):
        self.wait_through_an_outage_of_the_reply_queue("stop")

    def test_both_tools_begin_meanwhile(self):
        self.home.do("stop")
        self.begin_both_meanwhile()

    def test_a_worker_waits_for_as_long_as_it_may(self):
        process = self.start("--reconnect", "1s", self.queue, "cat", bufsize=0)
        self.await_consumer()
        self.addCleanup(self.home.do, "resume")
        self.home.do("stop")
        self.says_it_waits(process)
        _, err = self.finish(process, expect=69)
        self.assertIn(f"the node of queue '{self.queue}' is down", err)


class NodeDown(HomeCase):
    # A rung tries again every second, not after three minutes.
    erl = "-rabbit dead_letter_worker_publisher_confirm_timeout 1000"

    def says_it_waits(self, process):
        """RabbitMQ 4 is silent instead, until the request times out."""
        if self.version < (4, 0):
            super().says_it_waits(process)

    def test_the_second_attempt_is_due_meanwhile(self):
        """The acknowledgement of the first has gone down with the node."""
        gate = Gate(self.folder.name)
        self.channel.queue_declare(self.rung(5000), durable=True,
                                   arguments=self.rung_arguments(5000))
        self.channel.confirm_delivery()  # the node has it on its disk
        self.publish(b"task", delivery_mode=2, message_id="m-1")
        runs = os.path.join(self.folder.name, "runs")
        process = self.start("--retry", "5s", self.queue, "--shell",
                             f"echo $TASK_ATTEMPT >>{runs}; "
                             f"[ $TASK_ATTEMPT = 2 ] || {{ {gate.shell()}; false; }}")
        gate.await_begun()
        self.home.suspend()
        gate.let_go()
        self.assertIn("attempt 2 in", process.stderr.readline().decode())
        self.home.do("kill")
        self.says_it_waits(process)
        self.until_count(0, self.rung(5000))
        self.home.do("resume")

        def attempts():
            with open(runs, encoding="ascii") as file:
                return file.read().split()
        until(lambda: "2" in attempts(), "the second attempt")
        process.send_signal(signal.SIGTERM)
        _, err = self.finish(process, expect=0)
        self.assertEqual(attempts(), ["1", "2"], err)
        self.assertIn("1 ok, 1 retried, 0 failed", err)

    def test_a_running_worker_waits_for_as_long_as_it_may(self):
        if self.version >= (4, 0):
            self.skipTest("it takes two requests that time out")
        process = self.start("--reconnect", "1s", self.queue, "cat", bufsize=0)
        self.await_consumer()
        self.addCleanup(self.home.do, "resume")
        self.home.do("kill")
        self.says_it_waits(process)
        _, err = self.finish(process, expect=69)
        self.assertIn(f"the node of queue '{self.queue}' is down", err)

    def test_a_worker_that_fails_over_reports_its_silent_queue(self):
        if self.version < (4, 3):
            self.skipTest("the queue may refuse instead")
        with unittest.mock.patch.object(self, "broker", f"{self.home.url},{self.broker}"):
            worker = self.start(self.queue, "cat", bufsize=0)
        self.await_consumer()
        self.home.do("kill")
        try:
            self.hear(worker, f"queue '{self.queue}' does not answer")
        finally:
            self.home.do("resume")
        self.hear(worker, f"queue '{self.queue}' is back")

    def test_a_result_that_met_an_election_reaches_the_new_leader(self):
        if self.version >= (4, 0):
            self.skipTest("a lone node cannot change its metadata")
        first, then, gate = self.queue + "-first", self.queue + "-then", Gate(self.folder.name)
        self.channel.queue_declare(first, durable=True)
        with pika.BlockingConnection(pika.URLParameters(self.home.url)) as there:
            there.channel().queue_declare(then, durable=True, arguments={"x-queue-type": "quorum"})
        self.channel.basic_publish("", first, b"task")
        worker = self.start("-j", "2", "--reply", "--then", then, first, "--shell",
                            f"if grep task; then {gate.shell()}; fi", bufsize=0)
        gate.await_begun()
        self.addCleanup(self.home.do, "resume")
        self.second.do("stop")
        self.home.do("kill")
        try:
            gate.let_go()
            self.hear(worker, "may be full")
        finally:
            self.second.do("resume")

        def has_arrived():  # the replies keep the worker's connection in use
            self.channel.basic_publish("", first, b"", pika.BasicProperties(reply_to=first + "-nobody"))
            return self.count(then) == 1
        until(has_arrived, "the result")

    def refused_while_it_runs(self, *arguments):
        """A producer whose second and third task meet a node that is down."""
        producer = self.produce(*arguments)
        producer.stdin.write(b"1\n")
        self.until_count(1)
        self.home.do("kill")
        producer.stdin.write(b"2\n3\n")
        self.says_it_waits(producer)
        return producer

    def test_a_running_producer_waits_for_as_long_as_it_may(self):
        if self.version >= (4, 0):
            self.skipTest("it takes two requests that time out")
        self.addCleanup(self.home.do, "resume")
        producer = self.refused_while_it_runs("--reconnect", "1s")
        _, err = producer.communicate(timeout=worker_support.PATIENCE_S)
        self.assertEqual(producer.returncode, 75, err)
        self.assertIn(f"the node of queue '{self.queue}' is down; 2 tasks unconfirmed", err.decode())
        self.assertIn(b"1 confirmed, 0 returned, 0 nacked, 2 unknown", err)

    def test_a_running_producer_waits_and_sends_what_was_refused(self):
        producer = self.refused_while_it_runs()
        self.home.do("resume")
        _, err = producer.communicate(b"4\n", timeout=worker_support.PATIENCE_S)
        self.assertEqual(producer.returncode, 0, err)
        self.assertIn(b"4 confirmed", err)
        self.assertEqual({self.take()[2] for _ in range(4)}, {b"1", b"2", b"3", b"4"})

    def test_only_the_tasks_of_an_unavailable_reply_queue_wait(self):
        self.wait_through_an_outage_of_the_reply_queue("kill")

    def test_both_tools_begin_meanwhile(self):
        self.home.do("kill")
        self.begin_both_meanwhile()


if __name__ == "__main__":
    worker_support.main()
