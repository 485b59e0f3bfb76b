"""What the tests on a cluster whose nodes stop share."""
import subprocess

import pika

from harness.paths import PRODUCER
from harness.process import spawn
from worker_support import Gate, OwnBrokerCase, until


class HomeCase(OwnBrokerCase):
    """The queue is hosted on the node `home`, which a test can stop; the programs connect to another node. Their pipes
    are unbuffered, because communicate() would miss output that an earlier readline() had buffered."""
    node_count = 3

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.second, cls.home = cls.peers

    def setUp(self):
        super().setUp()
        there = pika.BlockingConnection(pika.URLParameters(self.home.url))
        there.channel().queue_declare(self.queue, durable=True)
        there.close()

    def says_it_waits(self, process):
        self.assertIn(f"the node of queue '{self.queue}' is down; trying again",
                      process.stderr.readline().decode())

    def await_consumer(self):
        until(lambda: self.channel.queue_declare(self.queue, passive=True).method.consumer_count,
              "a consumer")

    def produce(self, *arguments, url=None, queue=None):
        return spawn(self, [*PRODUCER, "--url", url or self.url, queue or self.queue, *arguments],
                     stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE, bufsize=0)

    def wait_through_an_outage_of_the_reply_queue(self, outage):
        """A reply queue is on the node that its producer has connected to first."""
        queue, gate = self.queue + "-here", Gate(self.folder.name)
        self.channel.queue_declare(queue, durable=True)
        worker = self.start("--reply", "-j", "3", queue, "--shell",
                            f"body=$(cat); case $body in slow*) {gate.shell()};; esac; echo $body", bufsize=0)
        both = f"{self.home.url},{self.url}"
        patient = self.produce("--wait", "slow", url=both, queue=queue)
        impatient = self.produce("--wait", "--reconnect", "1s", "slower", url=both, queue=queue)
        gate.await_begun(2)
        self.home.do(outage)
        try:
            gate.let_go(2)
            self.hear(worker, "its node may be down")
            bodies = [str(number) for number in range(40)]
            other = self.produce("--wait", "-k", "--wait-timeout", "30s", *bodies, queue=queue)
            self.assertEqual(self.finish(other, expect=0)[0].decode().split(), bodies)
            self.assertRegex(self.finish(impatient, expect=75)[1], "the reply queue '.*' is unavailable")
            self.hear(patient, "reconnected")
            self.hear(patient, "trying again")  # for its queue
        finally:
            self.home.do("resume")
        self.assertEqual(self.finish(patient, expect=0)[0], b"slow\n")

    def begin_both_meanwhile(self):
        process = self.start("--once", self.queue, "cat")
        producer = self.produce("task")
        self.says_it_waits(process)
        self.says_it_waits(producer)
        self.home.do("resume")
        self.finish(producer, expect=0)
        out, _ = self.finish(process, expect=0)
        self.assertEqual(out, b"task\n")
