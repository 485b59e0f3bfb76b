#!/usr/bin/env python3
"""taskwire worker with tasks that run longer than the broker waits for an acknowledgement.

It has brokers of its own, because they must be impatient. With TASKWIRE_TEST_LONG=1 tasks also run
for 3 and 10 minutes on a broker that waits for one, the least that RabbitMQ advises.
"""
import contextlib
import re
import signal
import time
import unittest

import pika

import signals
import worker_support
from harness.long_form import LONG
from worker_support import Gate, OwnBrokerCase, until, until_childless


class LeaseCase(OwnBrokerCase):
    # Quick, so that they need no waiting: the worker believes that the broker waits for 2 s.
    options = ("-v", "--ack-deadline", "2s", "--lease", "5s")

    def setUp(self):
        super().setUp()
        self.needs_lease = self.version < (4, 3)  # later ones wait for as long as we want

    def hear_lease(self, process):
        """Awaits that only a lease has a task; returns the name of its queue."""
        if not self.needs_lease:
            self.skipTest("this broker waits")
        return re.search("only '(.*)' has", self.hear(process, "has the task now"))[1]

    def begin(self, *arguments, command="echo ran", count=1):
        """A worker whose tasks have begun, and the gate that holds them."""
        gate = Gate(self.folder.name)
        process = self.start(*self.options, *arguments, self.queue, "--shell",
                             f"{command}; {gate.shell()}")
        gate.await_begun(count)
        return process, gate

    def drain(self, process, expect=0):
        process.send_signal(signal.SIGTERM)
        return self.finish(process, expect)

    def until_gone(self, queue):
        until(lambda: not self.exists(queue), f"the end of {queue}")

    def outlast_the_broker(self):
        """Returns when the broker has taken back a delivery that is younger than all others."""
        queue = self.queue + ".witness"
        self.channel.queue_declare(queue, durable=True, arguments={"x-queue-type": "quorum"})
        self.channel.basic_publish("", queue, b"")
        witness = pika.BlockingConnection(pika.URLParameters(self.broker))
        channel = witness.channel()
        cancelled = []  # by RabbitMQ 4.3; older ones close the channel
        channel.add_on_cancel_callback(cancelled.append)
        channel.basic_consume(queue, lambda *_: None)
        while channel.is_open and not cancelled:
            witness.process_data_events(time_limit=1)
        with contextlib.suppress(pika.exceptions.AMQPError):  # pika cannot close a cancelled one
            witness.close()
        self.channel.queue_delete(queue)

    @classmethod
    def tearDownClass(cls):
        """Nothing is left behind."""
        super().tearDownClass()
        listed = cls.node.do("ctl", "list_queues", "--silent", "name").split()
        left = [name for name in listed if ".lease." in name and not name.endswith(".markers")]
        assert not left, left


class Leases(LeaseCase):
    conf = "consumer_timeout = 6000"
    erl = "-rabbit channel_tick_interval 200"

    def test_a_task_that_outlasts_the_broker_runs_once(self):
        for kind in ("classic", "quorum"):
            with self.subTest(kind):
                self.channel.queue_declare(self.queue, durable=True,
                                           arguments={"x-queue-type": kind})
                self.publish(b"task")  # without an id, by which it could be known again
                process, gate = self.begin()
                if self.needs_lease:
                    self.assertIn("back 2.0s after its delivery, so it is held in a lease queue",
                                  self.hear(process, "has run for"))
                self.outlast_the_broker()
                gate.let_go()
                until_childless(process)
                out, err = self.drain(process)
                self.assertEqual(out, b"ran\n")
                self.assertIn("1 ok, 0 failed, 0 returned", err)
                self.assertEqual(self.count(), 0)
                self.channel.queue_delete(self.queue)

    def test_if_its_worker_dies_another_one_runs_it(self):
        self.given(b"task", message_id="m-1", priority=3)
        process, _ = self.begin()
        lease = self.hear_lease(process)
        process.kill()
        out, _ = self.work("--once", self.queue, "--shell",
                           "echo $TASK_ID $TASK_REDELIVERED $TASK_PRIORITY; cat")
        self.assertEqual(out, b"m-1 1 3\ntask")
        self.until_gone(lease)
        self.assertEqual(self.count(), 0)

    def test_each_death_of_a_worker_is_a_lost_run(self):
        self.given(b"task")
        for _ in range(2):
            process, _ = self.begin("--max-crashes", "2")
            self.hear_lease(process)
            process.kill()
        _, err = self.work("--once", "--max-crashes", "2", self.queue, "true", expect=1)
        self.assertIn("crash: 2 runs ended without a result", err)

    def test_who_only_reads_bodies_deletes_the_lease_too(self):
        self.given(b"task")
        process, _ = self.begin()
        lease = self.hear_lease(process)
        process.kill()
        self.assertEqual(self.work("--once", self.queue)[0], b"task\n")
        self.until_gone(lease)

    def test_a_task_cannot_have_another_queue_deleted(self):
        other = self.queue + ".other"
        self.channel.queue_declare(other, durable=True)
        self.addCleanup(self.channel.queue_delete, other)
        self.given(b"task", headers={"task-lease": other})
        self.work("--once", self.queue)
        self.assertTrue(self.exists(other))

    def test_a_lease_that_somebody_deletes_is_replaced(self):
        self.given(b"task")
        process, gate = self.begin()
        lease = self.hear_lease(process)
        self.channel.queue_delete(lease)
        another = re.search("is held in '(.*)'", self.hear(process, "is held in"))[1]
        self.assertNotEqual(another, lease)
        gate.let_go()
        self.until_gone(another)
        out, err = self.drain(process)
        self.assertEqual(out, b"ran\n")
        self.assertIn("1 ok, 0 failed, 0 returned", err)

    def test_a_worker_that_was_suspended_learns_that_another_has_the_task(self):
        self.given(b"task", message_id="m-1")
        process, gate = self.begin()
        lease = self.hear_lease(process)
        process.send_signal(signal.SIGSTOP)
        self.assertEqual(self.work("--once", self.queue, "cat")[0], b"task")
        self.until_gone(lease)
        process.send_signal(signal.SIGCONT)
        self.hear(process, "could not renew its lease in time")
        gate.let_go()
        self.hear(process, "task m-1 is done; it will be acknowledged when it is redelivered")
        self.drain(process)
        self.assertEqual(self.count(), 0)

    def test_it_may_get_the_task_itself(self):
        self.given(b"task", message_id="m-1")
        process, gate = self.begin("-j", "2")
        lease = self.hear_lease(process)
        process.send_signal(signal.SIGSTOP)
        self.until_count(0, lease)
        process.send_signal(signal.SIGCONT)
        self.hear(process, "task m-1: redelivered while it is running")
        gate.let_go()
        self.until_gone(lease)
        until_childless(process)
        out, err = self.drain(process)
        self.assertEqual(out, b"ran\n")
        self.assertIn("1 ok, 0 failed, 0 returned", err)

    def test_tasks_with_the_same_id_have_leases_of_their_own(self):
        self.given(b"task", b"task", message_id="m-1")
        process, gate = self.begin("-j", "2", count=2)
        leases = {self.hear_lease(process), self.hear_lease(process)}
        self.assertEqual(len(leases), 2)
        gate.let_go(2)
        for each in leases:
            self.until_gone(each)
        out, err = self.drain(process)
        self.assertEqual(out, b"ran\nran\n")
        self.assertIn("2 ok, 0 failed, 0 returned", err)

    def test_a_failed_task_leaves_no_lease(self):
        self.given(b"task", message_id="m-1")
        self.channel.queue_declare(self.failed, durable=True)
        gate = Gate(self.folder.name)
        process = self.start(*self.options, self.queue, "--shell", f"{gate.shell()}; exit 65")
        gate.await_begun()
        lease = self.hear_lease(process)
        gate.let_go()
        self.until_count(1, self.failed)
        self.until_gone(lease)
        self.drain(process)
        _, properties, _ = self.take(self.failed)
        self.assertNotIn("task-lease", properties.headers)
        self.assertEqual(self.count(), 0)

    def test_a_task_that_is_handed_back_leaves_no_lease(self):
        self.given(b"task", message_id="m-1")
        process, _ = self.begin()
        lease = self.hear_lease(process)
        process.send_signal(signal.SIGTERM)
        self.hear(process, "waiting for 1 task")
        signals.send_another(process, signal.SIGTERM)
        self.finish(process, 143)
        self.assertFalse(self.exists(lease))
        _, properties, body = self.take()
        self.assertEqual((body, properties.message_id), (b"task", "m-1"))
        self.assertNotIn("task-lease", properties.headers)

    def test_meanwhile_the_slot_takes_no_task_but_others_do(self):
        """Also with a single active consumer, which is then another worker's."""
        self.channel.queue_declare(self.queue, durable=True,
                                   arguments={"x-single-active-consumer": True})
        self.channel.confirm_delivery()
        self.publish(b"long")
        process, gate = self.begin(command="cat; echo")
        self.hear_lease(process)
        self.publish(b"short")
        # Nobody had it before.
        self.assertEqual(self.work("--once", self.queue, "--shell",
                                   "cat; echo $TASK_REDELIVERED")[0], b"short0\n")
        self.publish(b"next")
        gate.let_go()
        gate.await_begun()
        gate.let_go()
        self.until_count(0)
        self.assertEqual(self.drain(process)[0], b"long\nnext\n")

    def test_without_the_right_to_a_queue_a_run_is_lost(self):
        if not self.needs_lease:
            self.skipTest("this broker waits")
        self.given(b"task")
        self.channel.queue_declare(self.failed, durable=True)
        process, _ = self.begin("--must-exist", "--max-crashes", "1")
        self.assertIn("which interrupts this attempt", self.hear(process, "has run for"))
        self.until_count(1, self.failed)
        self.drain(process)


@unittest.skipUnless(LONG, "takes 11 minutes")
class Minutes(LeaseCase):
    conf = "consumer_timeout = 60000"
    options = ("--ack-deadline", "1m", "--lease", "1m")
    sleeper = "s=$(cat); sleep $s; echo $s"

    def setUp(self):
        super().setUp()
        signal.alarm(20 * 60)

    def given_quorum(self, queue, *bodies):
        self.channel.queue_declare(queue, durable=True, arguments={"x-queue-type": "quorum"})
        self.addCleanup(self.channel.queue_delete, queue)
        for body in bodies:
            self.channel.basic_publish("", queue, body)

    def test_tasks_of_minutes(self):
        """One of 3 minutes and one of 10; and a worker that is killed after 2."""
        other = self.queue + ".other"
        self.given_quorum(self.queue, b"180\n", b"600\n")
        self.given_quorum(other, b"150\n")
        patient = self.start(*self.options, "-j", "2", "--max-tasks", "2", self.queue, "--shell",
                             self.sleeper)
        doomed = self.start(*self.options, other, "--shell", self.sleeper)
        self.connection.sleep(120)  # with heartbeats
        doomed.kill()
        killed_at = time.monotonic()
        heir = self.start("--once", other, "--shell", "cat")
        self.assertEqual(heir.communicate(timeout=90)[0], b"150\n")
        print(f"taken over after {time.monotonic() - killed_at:.0f} s", flush=True)
        while patient.poll() is None:
            self.connection.sleep(1)
        out, err = patient.communicate()
        self.assertEqual((patient.returncode, out), (0, b"180\n600\n"), err)
        self.assertIn(b"2 ok, 0 failed, 0 returned", err)
        self.assertEqual([self.count(self.queue), self.count(other)], [0, 0])


if __name__ == "__main__":
    worker_support.main()
