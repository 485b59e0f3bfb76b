"""What the tests of the worker's scheduling share."""
import subprocess

from harness.paths import PRODUCER
from worker_support import Gate, WorkerCase

ECHO = ("--shell", 'body=$(cat); echo "$TASK_QUEUE $body $TASK_REDELIVERED"')


class SupplyCase(WorkerCase):
    """With two quorum queues."""

    def setUp(self):
        super().setUp()
        self.other = self.queue + "-other"
        for name in (self.other, self.other + ".failed"):
            self.addCleanup(self.channel.queue_delete, name)
        self.both = ("--queue", self.queue, "--queue", self.other)
        self.gate = Gate(self.folder.name)
        self.addCleanup(self.gate.close)

    def fill(self, queue, bodies):
        subprocess.run([*PRODUCER, "-q", "--url", self.broker, "--create", queue],
                       input="".join(f"{each}\n" for each in bodies), text=True, check=True)

    def consumers(self, queue):
        return self.channel.queue_declare(queue, passive=True).method.consumer_count

    def lines(self, *arguments, expect=0):
        out, _ = self.work(*arguments, expect=expect)
        return [line.split() for line in out.decode().splitlines()]
