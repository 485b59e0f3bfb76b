"""What the tests of all formats share. It has no literals: those are in the file of their format."""
import hashlib
import pathlib
import subprocess

import pika

from admin_support import WITHIN
from fields_support import FieldsCase, objects
from harness.paths import TASKWIRE
from worker_support import PATIENCE_S, until


def short_hash(text):
    return hashlib.sha256(text.encode()).hexdigest()[:16]


class StoredCase(FieldsCase):
    def setUp(self):
        super().setUp()
        self.channel.confirm_delivery()
        self.state = self.queue + ".schedule"
        self.origin = {"task-queue": self.queue, "task-routing-key": self.queue}
        self.no_delivery_limit = {"x-delivery-limit": -1} if self.version >= (4, 0) else {}

    # Leaving data in the broker.

    def declare_queue(self, name, arguments):
        """The broker refuses this if the queue exists with other arguments."""
        self.channel.queue_declare(name, durable=True, arguments=arguments)
        self.addCleanup(self.channel.queue_delete, name)
        return name

    def store(self, queue, body, **properties):
        self.channel.basic_publish("", queue, body, pika.BasicProperties(**properties), mandatory=True)

    # Running today's program.

    def run_task(self, *options):
        """Runs a worker for one task. Returns the body, and the variables that the command finds."""
        out, _ = self.taskwire("worker", "--once", *options, self.queue, "--shell", "cat; echo; env | grep ^T")
        body, *lines = out.splitlines()
        return body, dict(line.split("=", 1) for line in lines if "=" in line)

    def until_worker(self, **expected):
        """Waits until the queue's worker reports these values in the roll call."""
        until(lambda: any(expected.items() <= each.items() for each in self.status(*WITHIN)["workers"] or ()),
              f"a worker with {expected}")

    def run_scheduler(self, *arguments):
        """Runs a scheduler until it has published the runs that are due and stored its history. Returns its log."""
        address = pathlib.Path(self.folder.name, "health")
        scheduler = self.launch("schedule", "--health", address, "--log-format", "json", *arguments)
        check = [TASKWIRE, "check", f"unix:{address}:/ready"]
        until(lambda: scheduler.poll() is not None or
              subprocess.run(check, capture_output=True, timeout=PATIENCE_S).returncode == 0, "a ready scheduler")
        scheduler.terminate()
        return objects(self.finish(scheduler, 0)[1])

    # Checking the result.

    def next_message(self, queue):
        """Awaits a message, and returns its properties and body."""
        until(lambda: self.count(queue), f"a message in {queue}")
        return self.take(queue)[1:]

    def has_exchange(self, name):
        try:
            with self.connection.channel() as channel:
                channel.exchange_declare(name, passive=True)
        except pika.exceptions.ChannelClosedByBroker as refusal:
            self.assertEqual(404, refusal.reply_code)
            return False
        return True
