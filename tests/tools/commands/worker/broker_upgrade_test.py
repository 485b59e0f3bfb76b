#!/usr/bin/env python3
"""taskwire worker whose next connection leads to a node of another version: a cluster is upgraded
node by node. A scripted broker plays all of them."""
import socket
import struct

import worker_support
from scripted_broker import CONSUME, DELIVER, SAID, Server, content, method, short
from worker_support import Gate, ProcessCase, until


class Cluster(Server):
    """Its nodes hand out one task, again and again until it is acknowledged."""

    def __init__(self, version):
        self.peers = []
        self.given_count = 0
        super().__init__({CONSUME: self.give}, version=version)

    def serve(self, peer):
        self.peers.append(peer)
        super().serve(peer)

    def give(self, channel):
        is_again = self.given_count > 0
        self.given_count += 1
        task = method(channel, DELIVER, short(b"c") + struct.pack(">QB", 1, is_again) +
                      short(b"") + short(b"q")) + \
            content(channel, b"task", 0x0080, short(b"m-1"))
        return [SAID[CONSUME](channel), task]

    def move(self, version):
        """Ends all connections; the next one is to such a node."""
        self.properties = short(b"version") + b"S" + struct.pack(">I", len(version)) + version
        for peer in self.peers:
            try:
                peer.shutdown(socket.SHUT_RDWR)
            except OSError:
                pass  # it has ended by itself

    def has_heard(self, what):
        return any(what in each for each in self.heard)


class Upgrade(ProcessCase):
    def begin(self, version, *options):
        self.cluster = Cluster(version)
        self.addCleanup(self.cluster.stop)
        self.broker = self.cluster.url
        gate = Gate(self.folder.name)
        # The script takes each consumer for one of tasks.
        process = self.start("-v", "--no-roll-call", "--ack-deadline", "1s", *options, "q", "--shell", gate.shell())
        gate.await_begun()
        return process

    def hear(self, process, what):
        self.assertTrue(any(what in line for line in process.stderr), what)

    def test_the_older_node_gets_a_lease(self):
        process = self.begin(b"4.3.0")
        self.cluster.move(b"4.2.0")
        self.hear(process, b"so it is held in a lease queue")
        until(lambda: self.cluster.has_heard(b"q.lease."), "a lease")

    def test_a_classic_queue_gets_a_lease_on_the_older_node(self):
        process = self.begin(b"4.4.0", "--queue-type", "classic")
        self.cluster.move(b"4.2.0")
        self.hear(process, b"so it is held in a lease queue")

    def test_the_newer_node_is_asked_to_wait(self):
        """The consumer begins there with the arguments that it had before."""
        self.begin(b"4.2.0")
        self.assertTrue(self.cluster.has_heard(b"x-consumer-timeout"))


if __name__ == "__main__":
    worker_support.main()
