"""Tasks as the tools of main 3cad431 left them in queues and files: literal queues and messages, in
every state. Today's worker must understand each whole.
"""
import datetime
import json
import os
import subprocess
import sys
import unittest
import uuid

import pika

PRODUCER, WORKER = sys.argv[1:3]
URL = os.environ["AMQP_URL"]

UTC = datetime.timezone.utc
WHEN = datetime.datetime.fromtimestamp(1797950736, UTC)
LATER = 4102444800000  # in 2100, in ms
SAFE = {"x-dead-letter-strategy": "at-least-once", "x-overflow": "reject-publish"}
ID = "01a29e37-072f-70fc-ad71-6ba207812efc"
FAILURE = {
    "task-attempt": 1, "task-error": "exit status 3: why", "task-exchange": "", "task-exit": 3,
    "task-failed-at": WHEN, "task-first-failed-at": WHEN,
    "task-history": "2026-12-22T14:45:36Z vm attempt 1: exit status 3: why\n", "task-host": "vm",
}


class Tasks(unittest.TestCase):
    maxDiff = None

    def setUp(self):
        self.connection = pika.BlockingConnection(pika.URLParameters(URL + "%2f"))
        self.addCleanup(self.connection.close)
        self.channel = self.connection.channel()
        self.channel.confirm_delivery()
        self.queue = "released-" + uuid.uuid4().hex

    def declare(self, name, arguments):
        self.channel.queue_declare(name, durable=True, arguments=arguments)
        self.addCleanup(self.channel.queue_delete, name)
        return name

    def declare_work_queue(self, kind="quorum"):
        target = {"x-dead-letter-exchange": "", "x-dead-letter-routing-key": self.queue + ".failed"}
        self.declare(self.queue, {"x-queue-type": kind, **target,
                                  **(SAFE if kind == "quorum" else {})})
        version = self.connection._impl.server_properties["version"]  # pika has no public name
        limit = {} if version.startswith("3.") else {"x-delivery-limit": -1}
        self.declare(self.queue + ".failed", {"x-queue-type": "quorum", **limit})

    def declare_waiting(self, name, time_ms):
        """A rung or a lease: its messages go to the end of the work queue after that time."""
        return self.declare(name, {
            "x-queue-type": "quorum", "x-message-ttl": time_ms, "x-dead-letter-exchange": "",
            "x-dead-letter-routing-key": self.queue, **SAFE})

    def leave(self, where, body, headers, **properties):
        self.channel.basic_publish("", where, body, pika.BasicProperties(
            headers={**headers, "taskwire-sequence": 1}, delivery_mode=2, message_id=ID,
            timestamp=1797950736, **properties), mandatory=True)

    def tool(self, program, *arguments, **more):
        done = subprocess.run([program, *arguments], capture_output=True, text=True, timeout=120,
                              check=False, **more)
        return done.returncode, done.stdout, done.stderr

    def work(self, *options):
        """What the command of the one task that is there finds in its environment."""
        status, said, errors = self.tool(WORKER, "--max-tasks", "1", "--max-time", "60s", *options,
                                         self.queue, "--shell", "cat; echo; env | grep ^TASK_")
        self.assertEqual(0, status, errors)
        body, *lines = said.splitlines()
        found = dict(line.split("=", 1) for line in lines if "=" in line)
        self.assertEqual(ID, found["TASK_ID"])
        return body, found

    def count(self, name):
        return self.channel.queue_declare(name, passive=True).method.message_count

    def test_ready(self):
        self.declare_work_queue()
        self.leave(self.queue, "ready", {"colour": "red"}, type="mail")
        body, found = self.work()
        self.assertEqual(("ready", "1", "0", "red"), (
            body, found["TASK_ATTEMPT"], found["TASK_REDELIVERED"], found["TASK_H_COLOUR"]))

    def test_waits_for_its_second_attempt(self):
        self.declare_work_queue()
        rung = self.declare_waiting(self.queue + ".retry.1000", 1000)
        self.leave(rung, "retried", {
            **FAILURE, "colour": "red", "task-queue": self.queue, "task-routing-key": self.queue},
            expiration="900")
        body, found = self.work("--retry", "1s")
        self.assertEqual(("retried", "2", "1", "red"), (
            body, found["TASK_ATTEMPT"], found["TASK_LAST_ATTEMPT"], found["TASK_H_COLOUR"]))
        self.assertEqual("exit status 3: why", found["TASK_PREV_ERROR"])

    def test_failed(self):
        self.declare_work_queue()
        self.leave(self.queue + ".failed", "failed", {
            **FAILURE, "task-queue": self.queue, "task-routing-key": self.queue,
            "task-stderr": "why\n"})
        status, said, errors = self.tool(WORKER, "failed", self.queue, "ls", "--json")
        self.assertEqual(0, status, errors)
        row = json.loads(said)
        self.assertEqual((ID, 1, "exit status 3: why", 3), (
            row["id"], row["attempts"], row["error"], row["exit"]))
        said = self.tool(WORKER, "failed", self.queue, "show", ID)[1]
        self.assertIn("2026-12-22T14:45:36Z vm attempt 1: exit status 3: why", said)
        self.assertEqual(0, self.tool(WORKER, "failed", self.queue, "retry", ID)[0])
        body, found = self.work()
        self.assertEqual(("failed", "1"), (body, found["TASK_ATTEMPT"]))

    def test_delayed_and_due(self):
        self.declare_work_queue()
        rung = self.declare_waiting(self.queue + ".retry.1000", 1000)
        self.leave(rung, "delayed", {"task-not-before": 1600000000000})
        self.assertEqual("delayed", self.work()[0])

    def test_delayed_and_not_due(self):
        self.declare_work_queue()
        self.leave(self.queue, "delayed", {"task-not-before": LATER})
        status, said, _ = self.tool(WORKER, "--max-time", "3s", self.queue, "cat")
        self.assertEqual((0, ""), (status, said))
        longest = self.queue + ".retry.86400000"
        self.addCleanup(self.channel.queue_delete, longest)
        self.assertEqual((0, 1), (self.count(self.queue), self.count(longest)))

    def test_their_queues_are_as_planned(self):
        for kind in ("quorum", "classic"):
            self.queue = "released-" + uuid.uuid4().hex
            self.declare_work_queue(kind)
            status, said, errors = self.tool(WORKER, "topology", self.queue, "--queue-type", kind)
            self.assertEqual(0, status, said + errors)

    def test_handed_back(self):
        self.declare_work_queue()
        self.leave(self.queue, "handed", {
            "task-exchange": "", "task-redelivered": True, "task-routing-key": self.queue})
        body, found = self.work()
        self.assertEqual(("handed", "1", "1"), (
            body, found["TASK_ATTEMPT"], found["TASK_REDELIVERED"]))

    def test_has_killed_its_workers(self):
        self.declare_work_queue("classic")
        self.leave(self.queue, "crashing", {
            "task-crashes": 3, "task-exchange": "", "task-redelivered": True,
            "task-routing-key": self.queue})
        status, said, errors = self.tool(WORKER, "--exit-when-empty", self.queue, "cat")
        self.assertEqual((1, ""), (status, said), errors)
        row = json.loads(self.tool(WORKER, "failed", self.queue, "ls", "--json")[1])
        self.assertTrue(row["error"].startswith("crash"), row)

    def test_leased(self):
        self.declare_work_queue()
        lease = self.queue + ".lease.01a29e37-5d3d-7ff7-828d-068b382e49bf"
        self.declare_waiting(lease, 1000)
        self.leave(lease, "long", {
            "task-exchange": "", "task-lease": lease, "task-lease-turn": 1,
            "task-redelivered": True, "task-routing-key": self.queue})
        body, found = self.work()
        self.assertEqual(("long", "1"), (body, found["TASK_ATTEMPT"]))
        other = self.connection.channel()
        with self.assertRaises(pika.exceptions.ChannelClosedByBroker, msg="the lease's queue"):
            other.queue_declare(lease, passive=True)

    def test_in_a_file_of_rejects(self):
        self.declare_work_queue()
        for option, left in (("-l", b"one\n two\r\n\xff\n"), ("-0", b"one\n\0two\0")):
            status, _, errors = self.tool(PRODUCER, option, self.queue, input=left.decode("latin1"),
                                          encoding="latin1")
            self.assertEqual(0, status, errors)
        bodies = [body for _, _, body in iter(lambda: self.channel.basic_get(
            self.queue, auto_ack=True), (None, None, None))]
        self.assertEqual([b"one", b" two", b"\xff", b"one\n", b"two"], bodies)


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1], verbosity=1)
