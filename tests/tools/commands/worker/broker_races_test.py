#!/usr/bin/env python3
"""taskwire worker with a scripted broker, at moments that a real one hits only by chance."""
import collections
import signal
import struct
import threading
import time

import worker_support
from scripted_broker import (ACK, CANCEL, CHANNEL_CLOSE, CHANNEL_OPEN, CLOSE, CONSUME, DECLARE, DECLARE_OK,
                             NACK, PUBLISH, SAID, SELECT, Server, closing, delivery, method, short)
from worker_support import PATIENCE_S, Gate, ProcessCase


def overdue(channel):
    """How RabbitMQ ends a channel whose consumer takes too long."""
    return closing(CHANNEL_CLOSE, channel, 406,
                   b"PRECONDITION_FAILED - delivery acknowledgement on channel %d timed out. "
                   b"Timeout value used: 1000 ms." % channel)


def first_then(first, method):
    """Answers the first request like this, and each later one as usual."""
    answers = iter([first])
    return lambda channel: next(answers, SAID[method])(channel)


class Script(ProcessCase):
    def command(self, *arguments, **options):
        """The scripts take each consumer for one of tasks."""
        return super().command("--no-roll-call", *arguments, **options)

    def serve(self, said, version=None, product=None):
        self.server = Server(said, version=version, product=product)
        self.addCleanup(self.server.stop)
        self.broker = self.server.url

    @staticmethod
    def gives_a_task(channel):
        return [SAID[CONSUME](channel), delivery(channel, 1, b"task")]

    def test_a_connection_lost_at_the_first_question_is_waited_for(self):
        def leaves(_channel):
            raise ConnectionResetError

        self.serve({DECLARE: first_then(leaves, DECLARE), CONSUME: self.gives_a_task})
        out, err = self.work("--once", "q", "cat")
        self.assertEqual(out, b"task")
        self.assertIn("trying again", err)
        self.assertIn("reconnected after", err)

    def test_a_broker_that_goes_silent_at_the_first_question_is_waited_for(self):
        self.serve({DECLARE: first_then(lambda _channel: [], DECLARE), CONSUME: self.gives_a_task})
        out, err = self.work("--heartbeat", "1s", "--once", "q", "cat")
        self.assertEqual(out, b"task")
        self.assertIn("reconnected after", err)

    def test_a_broker_that_shuts_down_between_two_questions_is_waited_for(self):
        for last in (CHANNEL_OPEN, DECLARE, CHANNEL_CLOSE):
            def shuts_down(channel, last=last):
                return SAID[last](channel) + closing(CLOSE, 0, 320, b"CONNECTION_FORCED - shutdown")

            with self.subTest(last=last):
                self.serve({last: first_then(shuts_down, last), CONSUME: self.gives_a_task})
                self.assertEqual(self.work("--once", "q", "cat")[0], b"task")

    def test_a_queue_that_another_makes_at_the_same_time_is_used(self):
        missing, different = (404, b"no queue 'q'"), (406, b"inequivalent arg 'x' for queue 'q'")
        answers = iter([missing, different, different])  # look up the queue; create its failed queue; create it
        self.serve({DECLARE: lambda channel: closing(CHANNEL_CLOSE, channel, *next(answers)),
                    CONSUME: self.gives_a_task})
        out, _ = self.work("--once", "q", "cat")
        self.assertEqual(out, b"task")

    def test_a_failed_queue_has_no_delivery_limit_where_that_can_be_said(self):
        for version, is_said in ((b"3.13.7", False), (b"4.0.5", True)):
            with self.subTest(version=version):
                self.serve({DECLARE: first_then(
                    lambda channel: closing(CHANNEL_CLOSE, channel, 404, b"no queue 'q'"), DECLARE),
                            CONSUME: self.gives_a_task}, version)
                self.work("--once", "q", "cat")
                declared = [each for each in self.server.heard if b"\x08q.failed" in each]
                self.assertEqual(b"x-delivery-limit" in declared[0], is_said)

    def test_it_warns_that_lavinmq_can_lose_retries(self):
        for product, count in ((b"LavinMQ", 1), (b"RabbitMQ", 0)):
            with self.subTest(product=product):
                self.serve({CONSUME: self.gives_a_task}, b"2.9.1", product)
                self.assertEqual(self.work("--once", "q", "cat")[1].count("the broker is LavinMQ"), count)

    def test_a_channel_that_has_nacked_is_replaced_although_another_confirm_was_due(self):
        """RabbitMQ 3.10 nacks for good on a channel that has met a queue without a leader."""
        channels = []  # for each publish, how many channels had been put into confirm mode

        def settles(channel):
            channels.append(sum(each.startswith(struct.pack(">HH", *SELECT)) for each in self.server.heard))
            if len(channels) == 2:
                time.sleep(5)  # a younger channel is kept
                yield method(channel, NACK, struct.pack(">QB", 1, 0))
            if len(channels) >= 2:
                yield method(channel, ACK, struct.pack(">QB", channels.count(channels[-1]), 0))

        self.serve({CONSUME: self.gives_a_task, PUBLISH: settles})
        self.work("-j", "2", "--max-tasks", "2", "--then", "next", "q", "cat")
        self.assertEqual([each - channels[0] for each in channels], [0, 0, 1])

    def test_a_channel_that_dies_while_the_worker_drains_takes_its_task_along(self):
        consumers, stopped = [], threading.Event()

        def consumed(channel):
            consumers.append(channel)
            yield from self.gives_a_task(channel)
            stopped.wait(PATIENCE_S)
            yield overdue(channel)

        self.serve({CONSUME: consumed})
        gate = Gate(self.folder.name)
        process = self.start("q", "--shell", gate.shell(), bufsize=0)
        gate.await_begun()
        process.send_signal(signal.SIGTERM)
        self.hear(process, "waiting for 1 task")
        stopped.set()
        _, err = self.finish(process, expect=75)
        self.assertIn("0 ok, 0 failed, 1 returned", err)
        self.assertEqual(len(consumers), 1)

    def test_a_cancel_that_shall_end_it(self):
        self.serve({CONSUME: lambda channel: [SAID[CONSUME](channel),
                                              method(channel, CANCEL, short(b"c") + b"\1")],
                    CANCEL: lambda _channel: b""})  # the worker's own wants no answer
        _, err = self.work("--on-cancel", "stop", "q", "cat", expect=69)
        self.assertIn("the broker has cancelled the consumer of queue 'q'", err)
        self.assertIn("the queue may have been deleted", err)

    def test_a_queue_that_it_may_not_ask_for_is_used(self):
        """RabbitMQ 4.2.6 and 4.3.0 want configure rights for the question."""
        self.serve({DECLARE: lambda channel: closing(CHANNEL_CLOSE, channel, 403, b"no"),
                    CONSUME: self.gives_a_task})
        out, _ = self.work("--once", "q", "cat")
        self.assertEqual(out, b"task")

    def test_told_to_end_while_it_consumes_again(self):
        begun, asked, told, cancelled = (threading.Event() for _ in range(4))

        def gives_no_time(channel):
            yield from self.gives_a_task(channel)
            begun.wait(PATIENCE_S)
            yield overdue(channel)

        def hesitates(channel):
            asked.set()
            told.wait(PATIENCE_S)
            yield SAID[CONSUME](channel)

        def cancels(channel):
            cancelled.set()
            return SAID[CANCEL](channel)

        answers = iter([gives_no_time, hesitates])
        self.serve({CONSUME: lambda channel: next(answers)(channel), CANCEL: cancels})
        gate = Gate(self.folder.name)
        process = self.start("--kill-after", "1h", "q", "--shell", f"trap '' TERM; {gate.shell()}")
        gate.await_begun()
        begun.set()
        self.assertTrue(asked.wait(PATIENCE_S))
        process.send_signal(signal.SIGTERM)
        next(line for line in process.stderr if b"waiting for 1 task" in line)
        told.set()
        self.assertTrue(cancelled.wait(PATIENCE_S))
        gate.let_go()
        self.finish(process, expect=75)

    def test_no_consumer_is_cancelled_while_a_task_may_come_to_it(self):
        """A quorum queue would count the delivery as a lost run, which may be the task's last."""
        consumers, questions, at_cancel = [], collections.Counter(), {}
        publish_to_q = struct.pack(">HHH", *PUBLISH, 0) + short(b"") + short(b"q")

        def task(channel, body):
            return delivery(channel, 1, body, body, headers=short(b"task-crashes") + b"I\0\0\0\2")

        def consumes(channel):
            consumers.append(channel)
            yield SAID[CONSUME](channel)
            if len(consumers) == 1:
                yield task(channel, b"one")

        def counts(channel):
            questions[channel] += 1
            if questions[channel] == 2 and channel in consumers[1:2]:
                yield task(channel, b"two")
            yield method(channel, DECLARE_OK, short(b"q") + b"\0\0\0\0" + b"\0\0\0\3")

        def cancels(channel):
            copies = [each for each in self.server.heard if each.startswith(publish_to_q)]
            at_cancel[channel] = (questions[channel], len(copies))
            return SAID[CANCEL](channel)

        self.serve({CONSUME: consumes, DECLARE: counts, CANCEL: cancels})
        process = self.start("-j", "3", "q", "cat")
        self.assertEqual(process.stdout.read(3), b"one")
        process.send_signal(signal.SIGTERM)
        self.finish(process, expect=0)
        self.assertEqual([at_cancel[each] for each in consumers[1:3]], [(2, 0)] * 2)
        self.assertTrue(any(each.startswith(publish_to_q) for each in self.server.heard))


if __name__ == "__main__":
    worker_support.main()
