#!/usr/bin/env python3
"""Runs random operations on the test broker and on RabbitMQ 4.3, and fails at the first difference.

TASKWIRE_TEST_SEED=N repeats one seed.
"""
import contextlib
import os
import socket
import subprocess
import sys
import unittest

from broker_pair import BrokerPair
from harness import paths
from harness.broker import shared_broker
from harness.long_form import LONG
from operations import Operations
from peer import Peer
from pika import spec

SKIPPED = 77
STDIO_BROKER = paths.BUILD / "tests/lib/testing/stdio_broker"
PREFIX = f"differential.{os.getpid()}"
BARRIER_QUEUE = f"{PREFIX}.barrier"


@contextlib.contextmanager
def connect_to_double():
    near_end, far_end = socket.socketpair()
    with subprocess.Popen([STDIO_BROKER], stdin=far_end, stdout=far_end), near_end:
        far_end.close()
        yield Peer(near_end)


@contextlib.contextmanager
def connect_to_rabbitmq():
    with socket.create_connection((shared_broker.address, shared_broker.port)) as stream:
        stream.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        peer = Peer(stream)
        yield peer
        peer.call(0, spec.Connection.Close(200, "", 0, 0))


class Differential(unittest.TestCase):
    def setUp(self):
        self.admin = self.enterContext(connect_to_rabbitmq())
        arguments = {"x-queue-type": "quorum", "x-max-length": 1}
        self.admin.probe(spec.Queue.Declare(queue=BARRIER_QUEUE, durable=True, arguments=arguments))
        self.addCleanup(self.admin.probe, spec.Queue.Delete(queue=BARRIER_QUEUE))

    def run_seed(self, seed):
        with connect_to_double() as double, connect_to_rabbitmq() as rabbitmq:
            brokers = BrokerPair(double, rabbitmq, BARRIER_QUEUE)
            operations = Operations(brokers, seed, f"{PREFIX}.{seed}")
            try:
                operations.run()
            except Exception:
                print(*brokers.log, f"repeat with TASKWIRE_TEST_SEED={seed}", sep="\n", flush=True)
                raise
            finally:
                for name in operations.queues:
                    self.admin.probe(spec.Queue.Delete(queue=name))
                for name in operations.exchanges:
                    self.admin.probe(spec.Exchange.Delete(exchange=name))

    def test_both_brokers_send_the_same(self):
        chosen_seed = os.environ.get("TASKWIRE_TEST_SEED")
        seeds = [int(chosen_seed)] if chosen_seed else range(1000 if LONG else 20)
        for seed in seeds:
            self.run_seed(seed)
        print(f"{len(seeds)} seeds without a difference")


if __name__ == "__main__":
    if shared_broker.version()[:2] != (4, 3):
        print("skipped: the test broker follows RabbitMQ 4.3")
        sys.exit(SKIPPED)
    unittest.main()
