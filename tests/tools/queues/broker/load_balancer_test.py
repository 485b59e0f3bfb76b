#!/usr/bin/env python3
"""The tools behind a load balancer that drains a node, fails over, or leads to a node without a majority."""
import socket
import subprocess
import threading

import worker_support
from frame_proxy import FrameProxy, frames_of
from harness.process import spawn
from method_proxy import MethodProxy
from result_support import ResultCase
from scripted_broker import PUBLISH, START_OK
from worker_support import until

GET = (60, 70)


class Balancer(FrameProxy):
    def __init__(self, url):
        self.hangs_up = lambda number: False  # on that connection, before the broker's greeting
        self.is_cut_off = lambda number: False  # that connection's messages vanish
        self.numbers = {}
        self.has_failed_over = set()
        self.test_has_ended = threading.Event()
        super().__init__(url)

    def serve(self, client):
        self.numbers[client] = number = len(self.numbers)
        if self.hangs_up(number):
            client.close()
        else:
            super().serve(client)

    def pass_requests(self, client, broker):
        for _, method_id, frame in frames_of(client):
            is_message = method_id == PUBLISH or frame[0] in (2, 3)
            if not (is_message and self.is_cut_off(self.numbers[client])):
                broker.sendall(frame)
        if client in self.has_failed_over:
            self.test_has_ended.wait()

    def pass_answers(self, broker, client):
        for _, _, frame in frames_of(broker):
            if client not in self.has_failed_over:
                client.sendall(frame)

    def fail_over(self):
        """Ends the connections of its clients, and leaves those to the broker open."""
        for client in self.connections - self.has_failed_over:
            self.has_failed_over.add(client)
            client.shutdown(socket.SHUT_RDWR)

    def stop(self):
        self.test_has_ended.set()
        super().stop()


class BalancerCase(ResultCase):
    def use_proxy(self, proxy_class):
        proxy = proxy_class(self.broker)
        self.addCleanup(proxy.stop)
        self.direct, self.broker = self.broker, proxy.url
        return proxy

    def drop_limit_queues(self):
        for suffix in (".shared-jobs", ".shared-jobs.waiting"):
            self.addCleanup(self.channel.queue_delete, self.queue + suffix)


class Maintenance(BalancerCase):
    def test_short_commands_survive_a_hang_up(self):
        balancer = self.use_proxy(Balancer)
        balancer.hangs_up = lambda number: number % 2 == 0
        self.taskwire("producer", self.queue, "task")
        self.assertEqual(self.status()["ready"], 1)
        self.taskwire("purge", "--yes", self.queue)

    def test_the_retries_end(self):
        balancer = self.use_proxy(Balancer)
        balancer.hangs_up = lambda number: True
        self.taskwire("producer", self.queue, "task", expect=69)
        self.assertIn(len(balancer.numbers), range(2, 9))

    def test_there_is_no_retry_with_reconnect_no(self):
        balancer = self.use_proxy(Balancer)
        balancer.hangs_up = lambda number: True
        self.taskwire("producer", "--reconnect", "no", self.queue, "task", expect=69)
        self.assertEqual(len(balancer.numbers), 1)

    def test_a_refused_login_is_not_repeated(self):
        balancer = self.use_proxy(Balancer)
        self.broker = self.broker.replace(":guest@", ":wrong@")
        self.taskwire("producer", self.queue, "task", expect=77)
        self.assertEqual(len(balancer.numbers), 1)

    def test_a_hang_up_does_not_make_a_worker_share_its_connection(self):
        self.drop_limit_queues()
        self.publish("task")
        balancer = self.use_proxy(Balancer)
        balancer.hangs_up = lambda number: number % 2 == 1
        _, said = self.work("--shared-jobs", "1", "--reconnect", "no", "--once", self.queue, "true")
        self.assertNotIn("first", said)

    def test_permits_leave_the_main_connection_after_a_longer_outage(self):
        self.drop_limit_queues()
        proxy, is_back = self.use_proxy(MethodProxy), threading.Event()
        proxy.refuses = lambda method_id, frame: method_id == START_OK and b"(permits)" in frame
        self.hear(self.start("--shared-jobs", "1", self.queue, "true"), "so the worker uses its first")
        proxy.refuses = lambda method_id, frame: method_id == START_OK and b"(permits)" in frame and is_back.set()

        def give_work():
            self.publish("task")
            is_back.wait(2)  # an idle worker releases its permit

        until(is_back.is_set, "a connection for the permits", give_work)


class Failover(BalancerCase):
    def test_the_new_connection_gets_the_new_results(self):
        self.start("--reply", self.queue, "cat")
        balancer = self.use_proxy(Balancer)
        for queue_type in ("classic", "quorum"):
            with self.subTest(queue_type):
                producer, reply_queue = self.start_producer("--reply-queue-type", queue_type, stdin=subprocess.PIPE)
                for consumer_count in (2, 3):
                    balancer.fail_over()
                    self.hear(producer, "replies go to")
                    until(lambda count=consumer_count: count == self.channel.queue_declare(
                        reply_queue, passive=True).method.consumer_count, "the old and the new consumers")
                    for _ in range(4):
                        producer.stdin.write(b"task\n")
                        self.assertEqual(producer.stdout.readline(), b"task\n")
                self.finish(producer, 0)


class SilentNode(BalancerCase):
    """A message vanishes in the proxy. tests/chaos/partitions.py has real partitions."""

    def test_the_producer_stays_with_one_url_or_with_reconnect_no(self):
        balancer = self.use_proxy(Balancer)
        balancer.is_cut_off = lambda number: True
        self.taskwire("producer", "--confirm-timeout", "1s", self.queue, "task", expect=75)
        self.broker += "," + self.direct
        self.taskwire("producer", "--confirm-timeout", "1s", "--reconnect", "no", self.queue, "task", expect=75)
        self.assertEqual((len(balancer.numbers), self.count()), (2, 0))

    def test_the_producer_stays_with_its_classic_reply_queue(self):
        balancer = self.use_proxy(Balancer)
        balancer.is_cut_off = lambda number: True
        self.broker += "," + self.direct
        self.taskwire("producer", "--wait", "--confirm-timeout", "2s", self.queue, "task", expect=75)
        self.assertEqual(self.count(), 0)

    def test_the_producer_moves_on_together_with_its_replies(self):
        self.start("--reply", self.queue, "cat")
        balancer = self.use_proxy(Balancer)
        balancer.is_cut_off = lambda number: True
        self.broker += "," + self.direct
        producer, _ = self.start_producer("--confirm-timeout", "30s", "--reply-queue-type", "quorum",
                                          stdin=subprocess.PIPE)
        producer.stdin.write(b"task\n")
        self.hear(producer, "confirms nothing")
        self.assertEqual(producer.stdout.readline(), b"task\n")
        until(lambda: not balancer.connections, "the end of both connections")
        self.finish(producer, 0)

    def test_wait_needs_the_leader_even_if_the_queue_has_consumers(self):
        self.start(self.queue, "true")
        self.until_status(workers=1)
        # Without the failed queue, the work queue is the only one whose leader `wait` has to check.
        self.channel.queue_delete(self.failed)
        proxy = self.use_proxy(MethodProxy)
        proxy.disturb(GET, chr(len(self.queue)) + self.queue, hangs=True)
        waiting = spawn(self, self.program("wait", self.queue), stderr=subprocess.PIPE)
        self.hear(waiting, "has no responsive leader")
        proxy.fault = None
        self.finish(waiting, 0)

    def test_wait_counts_the_consumers_if_the_proof_is_refused(self):
        self.channel.queue_delete(self.queue)
        self.channel.queue_declare(self.queue, durable=True,
                                   arguments={"x-queue-type": "quorum", "x-single-active-consumer": True})
        self.start(self.queue, "true")
        self.until_status(workers=1)
        self.taskwire("wait", self.queue)

    def test_permits_are_verified_on_a_channel_of_their_own(self):
        self.drop_limit_queues()
        self.publish("task")
        gate, proxy, permits = self.gate(), self.use_proxy(MethodProxy), self.queue + ".shared-jobs"
        worker = self.start("--shared-jobs", "1", "--on-lost", "kill", "--once", self.queue, "--shell", gate.shell())
        gate.await_begun()
        proxy.disturb(GET, permits, hangs=True)
        until(proxy.has_timed_out.is_set, "a check that times out")
        proxy.fault = None
        self.assertEqual(self.channel.queue_declare(permits, passive=True).method.consumer_count, 1)
        gate.let_go()
        self.assertNotIn("--shared-jobs", self.finish(worker, 0)[1])


if __name__ == "__main__":
    worker_support.main()
