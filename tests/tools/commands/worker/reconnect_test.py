#!/usr/bin/env python3
"""taskwire worker with late acknowledgements, with lost connections, and with a broker that dies.

It has brokers of its own, because it kills one.
"""
import signal
import subprocess
import tempfile

import worker_support
from harness.fault_proxy import Proxy
from harness.paths import TASKWIRE, WORKER
from worker_support import Gate, OwnBrokerCase, until, until_childless


NOBODY = 1  # a port that no program takes by chance


class Patience(OwnBrokerCase):
    # Acknowledgements are due within a second, and the broker checks every 200 ms.
    conf = "consumer_timeout = 1000"
    erl = "-rabbit channel_tick_interval 200"

    def setUp(self):
        super().setUp()
        if self.version >= (4, 3):
            self.skipTest("a classic queue has no consumer timeout")

    def test_an_acknowledgement_that_comes_too_late(self):
        gate = Gate(self.folder.name)
        self.given(b"task", message_id="m-1")
        process = self.start("--exit-when-empty", self.queue, "--shell",
                             f"[ $TASK_REDELIVERED = 1 ] || {{ {gate.shell()}; }}; cat")
        gate.await_begun()
        line = process.stderr.readline().decode()
        self.assertIn("task m-1: a task ran longer than the 1.0s that the broker allows", line)
        out, err = self.finish(process, expect=0)
        self.assertEqual(out, b"task")
        self.assertIn("1 ok, 0 failed, 1 returned", err)

    def test_a_task_that_is_always_too_late_fails(self):
        """A classic queue does not count that."""
        self.given(b"task")
        _, err = self.work("--exit-when-empty", "--max-crashes", "2", self.queue, "sleep", "600",
                           expect=1)
        self.assertIn("failed: crash: 2 runs ended without a result", err)
        self.assertIn("0 ok, 1 failed", err)
        self.assertIn("2 returned", err)

    def test_one_that_comes_too_late_for_a_worker_that_ends(self):
        gate = Gate(self.folder.name)
        self.given(b"task", message_id="m-1")
        process = self.start(self.queue, "--shell", gate.shell())
        gate.await_begun()
        process.send_signal(signal.SIGTERM)
        self.assertIn("waiting for 1 task (m-1)", process.stderr.readline().decode())
        self.until_count(1)
        _, err = self.finish(process, expect=75)
        self.assertIn("task m-1: a task ran longer than the 1.0s that the broker allows", err)
        self.assertEqual(self.count(), 1)

    def test_bodies_whose_reader_is_slow_come_again(self):
        bodies = [letter * 100_000 for letter in (b"a", b"b", b"c")]  # more than a pipe holds
        self.given(*bodies)
        process = self.start("--exit-when-empty", self.queue)
        self.assertIn("longer than the 1.0s that the broker allows",
                      process.stderr.readline().decode())
        out, err = self.finish(process, expect=0)
        self.assertEqual(set(out.split()), set(bodies), err)
        self.assertEqual(self.count(), 0)


class BrokerCrash(OwnBrokerCase):
    def test_a_task_in_hand_has_lost_one_run(self):
        """The queue has given it to one dead consumer after the other, and counts them all."""
        gate = Gate(self.folder.name)
        self.channel.queue_declare(self.queue, durable=True, arguments={"x-queue-type": "quorum"})
        self.publish(b"task")
        process = self.start("-j", "8", self.queue, "--shell", gate.shell())
        gate.await_begun()
        self.node.do("kill")
        process.kill()
        process.communicate()
        self.node.do("resume")
        out, err = self.work("--exit-when-empty", self.queue, "cat")
        self.assertEqual(out, b"task")
        self.assertIn("1 ok, 0 failed", err)


class Outages(OwnBrokerCase):
    """The worker reaches its broker through a proxy, which ends connections and refuses new ones.
    Its messages go to a file, which the tests follow."""

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.proxy = Proxy()
        cls.addClassCleanup(cls.proxy.close)
        cls.port = cls.proxy.listen(cls.node.port)

    def setUp(self):
        super().setUp()
        self.addCleanup(self.come_back)

    def start(self, *arguments, **options):
        self.log = tempfile.NamedTemporaryFile(dir=self.folder.name)
        self.addCleanup(self.log.close)
        self.heard = 0
        url = f"amqp://guest:guest@127.0.0.1:{self.port}/"
        return super().start("-u", url, "-v", *arguments, stderr=self.log, **options)

    def command(self, *arguments, url=None):
        return [*WORKER, *arguments]

    def said(self):
        """The worker's messages since the last outage began."""
        with open(self.log.name, encoding="utf-8") as log:
            return log.read()[self.heard:]

    def until_said(self, what):
        try:
            until(lambda: what in self.said(), f"'{what}'")
        except AssertionError as fault:
            raise AssertionError(f"{fault} in:\n{self.said()}") from None

    def ended(self, process, expect=0):
        """Awaits the end of a worker; returns its stdout."""
        out, _ = process.communicate(timeout=worker_support.PATIENCE_S)
        self.assertEqual(process.returncode, expect, self.said())
        return out

    def drained(self, process, expect=0):
        process.send_signal(signal.SIGTERM)
        return self.ended(process, expect)

    def begun(self, *arguments, command="echo ran", **properties):
        """A worker whose task has begun, and the gate that holds the task."""
        gate = Gate(self.folder.name)
        self.given(b"task", **properties)
        process = self.start(*arguments, self.queue, "--shell", f"{command}; {gate.shell()}")
        gate.await_begun()
        return process, gate

    def go(self):
        self.heard += len(self.said())
        self.proxy.ask("target", self.port, NOBODY)
        self.proxy.ask("reset", self.port)
        self.until_said("trying again")

    def come_back(self):
        self.proxy.ask("target", self.port, self.node.port)

    def until_back(self):
        self.come_back()
        self.until_said("reconnected after")

    def test_a_task_runs_on_and_is_acknowledged_when_it_comes_again(self):
        process, gate = self.begun(message_id="m-1")
        self.go()
        self.until_back()
        self.until_said("task m-1: redelivered while it is running")
        gate.let_go()
        self.until_count(0)
        self.assertEqual(self.drained(process), b"ran\n")
        self.assertIn("1 ok, 0 failed, 0 returned", self.said())
        self.assertEqual(self.count(), 0)

    def test_a_task_that_ends_in_the_outage_does_not_run_again(self):
        process, gate = self.begun(message_id="m-1")
        self.go()
        gate.let_go()
        self.until_said("task m-1 is done; it will be acknowledged when it is redelivered")
        self.until_back()
        self.until_said("task m-1: redelivered, but already done")
        self.assertEqual(self.drained(process), b"ran\n")
        self.assertEqual(self.count(), 0)

    def test_any_slot_may_get_it_again(self):
        gate = Gate(self.folder.name)
        self.declare()
        for number in range(4):
            self.publish(b"%d" % number, message_id=f"m-{number}")
        process = self.start("-j", "4", self.queue, "--shell", f"cat; echo; {gate.shell()}")
        gate.await_begun(4)
        for _ in range(3):
            self.go()
            self.until_back()
        for number in range(4):
            self.until_said(f"task m-{number}: redelivered while it is running")
        gate.let_go(4)
        out = self.drained(process)
        self.assertEqual(sorted(out.split()), [b"0", b"1", b"2", b"3"])
        self.assertEqual(self.count(), 0)

    def test_the_same_id_on_another_body_is_another_task(self):
        process, gate = self.begun(message_id="m-1", command="cat; echo")
        self.go()
        gate.let_go()
        self.until_said("task m-1 is done")
        self.channel.queue_purge(self.queue)
        self.publish(b"tusk", message_id="m-1")
        self.channel.basic_get(self.queue)
        self.channel.basic_recover(requeue=True)  # so that it comes redelivered
        self.until_back()
        gate.await_begun()
        gate.let_go()
        self.assertEqual(self.drained(process), b"task\ntusk\n")

    def test_a_new_task_may_be_like_one_that_is_done(self):
        process, gate = self.begun(message_id="m-1", timestamp=1)
        self.go()
        gate.let_go()
        self.until_said("task m-1 is done")
        self.channel.queue_purge(self.queue)
        self.publish(b"task", message_id="m-1", timestamp=1)  # never delivered before
        self.until_back()
        gate.await_begun()
        gate.let_go()
        self.assertEqual(self.drained(process), b"ran\nran\n")

    def test_an_acknowledgement_that_never_arrives_costs_no_second_run(self):
        process, gate = self.begun(message_id="m-1")
        self.proxy.ask("stall", self.port, "up")
        gate.let_go()
        until_childless(process)
        self.go()
        self.proxy.ask("clear", self.port)
        self.until_back()
        self.until_said("task m-1: redelivered, but already done")
        self.assertEqual(self.drained(process), b"ran\n")
        self.assertEqual(self.count(), 0)

    def test_a_task_like_one_that_was_acknowledged_runs(self):
        process, gate = self.begun(message_id="m-1", timestamp=1, command="cat; echo")
        self.publish(b"next", message_id="m-2")
        gate.let_go()
        gate.await_begun()  # the broker has the first one's ack
        self.go()
        self.until_count(1)
        self.publish(b"task", message_id="m-1", timestamp=1)
        for _ in range(2):
            self.channel.basic_get(self.queue)
        self.channel.basic_recover(requeue=True)  # so that both come redelivered
        self.until_back()
        gate.let_go()
        gate.await_begun()
        gate.let_go()
        self.assertEqual(self.drained(process), b"task\nnext\ntask\n")
        self.assertEqual(self.count(), 0)

    def test_a_task_that_waited_for_a_slot_runs_once(self):
        process, gate = self.begun(message_id="m-1", command="cat; echo")
        self.go()
        self.until_count(1)
        self.channel.queue_purge(self.queue)
        self.publish(b"next")  # the only slot is taken
        self.until_back()
        self.until_count(0)
        self.go()
        self.until_count(1)
        self.until_back()
        gate.let_go()
        gate.await_begun()
        gate.let_go()
        self.assertEqual(self.drained(process), b"task\nnext\n")
        self.assertEqual(self.count(), 0)

    def test_the_status_line_tells_of_it(self):
        process, gate = self.begun("--progress", "bar", message_id="m-1")
        self.go()
        self.until_said("no connection")
        self.until_back()
        gate.let_go()
        self.until_count(0)
        self.drained(process)

    def test_without_an_id_it_is_begun_anew(self):
        for properties in ({}, {"message_id": ""}):
            with self.subTest(properties):
                process, gate = self.begun(**properties)
                self.go()
                self.until_said("has no message id")
                self.until_back()
                gate.await_begun()
                gate.let_go()
                self.assertEqual(self.drained(process), b"ran\nran\n")
                self.assertIn("1 ok, 0 failed, 1 returned", self.said())

    def test_what_must_not_overlap_is_terminated(self):
        process, gate = self.begun("--on-lost", "kill", message_id="m-1")
        self.go()
        self.until_said("terminating task m-1 because of --on-lost kill")
        self.until_back()
        gate.await_begun()
        gate.let_go()
        self.assertEqual(self.drained(process), b"ran\nran\n")

    def test_what_is_being_terminated_is_begun_anew(self):
        process, gate = self.begun("--on-lost", "kill", "--kill-after", "1h", message_id="m-1",
                                   command="trap '' TERM; echo ran")
        self.go()
        self.until_count(1)
        self.until_back()
        self.until_count(0)  # it was redelivered while the first run still lingers
        gate.let_go()
        gate.await_begun()
        gate.let_go()
        self.assertEqual(self.drained(process), b"ran\nran\n")

    def test_told_to_end_in_an_outage(self):
        process, gate = self.begun(message_id="m-1")
        self.go()
        process.send_signal(signal.SIGTERM)
        self.until_said("TERM: shutting down")
        gate.let_go()
        self.assertEqual(self.ended(process, expect=75), b"ran\n")
        self.assertIn("task m-1 is done, but its channel has closed", self.said())
        self.assertIn("unless its queue was deleted", self.said())
        self.until_count(1)

    def test_bodies_come_again_unless_they_were_acknowledged(self):
        self.given(*(b"%d" % each for each in range(1000)))
        process = self.start(self.queue)
        self.until_count(0)
        for _ in range(3):
            self.go()
            self.until_back()
        status = [TASKWIRE, "status", "--url", self.node.url, "--json", self.queue]
        until(lambda: b'"ready":0,"running":0,"prefetched":0' in subprocess.check_output(status), "the last body")
        out = self.drained(process)
        self.assertEqual({int(line) for line in out.split()}, set(range(1000)))
        self.assertEqual(self.count(), 0)

    def test_a_failed_task_is_kept_when_the_outage_is_over(self):
        gate = Gate(self.folder.name)
        self.given(b"task", message_id="m-1")
        self.channel.queue_declare(self.failed, durable=True)
        process = self.start("--retry", "none", self.queue, "--shell", f"{gate.shell()}; exit 3")
        gate.await_begun()
        self.go()
        gate.let_go()
        self.until_said("cannot move a task to")
        self.until_back()
        self.until_count(1, self.failed)
        self.until_said("task m-1 failed")
        self.until_count(0)
        self.drained(process)
        self.assertEqual([self.count(self.queue), self.count(self.failed)], [0, 1])

    def test_the_connection_for_copies_is_opened_again_for_a_task_that_goes_back(self):
        gate = Gate(self.folder.name)
        self.given(b"bad")
        process = self.start("--retry", "none", "--drain-timeout", "1ms", self.queue, "--shell",
                             f"grep -q long || exit 1; {gate.shell()}")
        self.until_said("moved to")
        self.go()
        self.until_back()
        self.publish(b"long")
        gate.await_begun()
        process.send_signal(signal.SIGTERM)
        self.assertEqual(process.wait(timeout=60), 75)
        self.until_count(1)
        self.assertFalse(self.take()[0].redelivered, "a requeue counts as a failed delivery")

    def test_it_may_start_before_its_broker(self):
        self.given(b"task")
        self.proxy.ask("target", self.port, NOBODY)
        process = self.start("--exit-when-empty", self.queue, "cat")
        self.until_said("trying again")
        self.come_back()
        self.assertEqual(self.ended(process), b"task")

    def test_a_second_host_is_tried(self):
        self.given(b"task")
        process = self.start("-u", f"amqp://127.0.0.1:{NOBODY}", "-u", self.node.url,
                             "--exit-when-empty", self.queue, "cat")
        self.assertEqual(self.ended(process), b"task")

    def test_an_outage_that_lasts_too_long(self):
        process, _ = self.begun("--reconnect", "100ms", message_id="m-1")
        self.go()
        self.assertEqual(self.ended(process, expect=69), b"ran\n")
        self.assertIn("terminating 1 task (m-1)", self.said())
        self.assertIn("0 ok, 0 failed, 1 returned", self.said())

    def test_many_that_start_at_once_create_the_queue_together(self):
        workers = [self.start("--exit-when-idle", "300ms", self.queue, "true") for _ in range(6)]
        for each in workers:
            self.ended(each)

    def test_an_outage_that_is_not_to_be_waited_out(self):
        process, _ = self.begun("--reconnect", "no", message_id="m-1")
        self.proxy.ask("reset", self.port)
        self.ended(process, expect=69)
        self.assertIn("terminating 1 task (m-1)", self.said())
        self.assertNotIn("waiting for", self.said())

    def test_z_a_broker_that_dies(self):
        process, gate = self.begun(message_id="m-1", delivery_mode=2)
        self.node.do("kill")
        self.until_said("trying again")
        gate.let_go()
        self.until_said("task m-1 is done")
        self.node.do("resume")
        self.until_said("task m-1: redelivered, but already done")
        self.assertEqual(self.drained(process), b"ran\n")
        self.assertIn("1 ok, 0 failed, 0 returned", self.said())


if __name__ == "__main__":
    worker_support.main()
