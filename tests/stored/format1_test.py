"""Format 1, of commit 3cad431: the queues, a task in every state, and files of rejects."""
import datetime

import worker_support
from stored_support import StoredCase
from worker_support import until

WHEN = datetime.datetime.fromtimestamp(1797950736, datetime.UTC)
LATER = 4102444800000  # in 2100, in ms
SAFE = {"x-dead-letter-strategy": "at-least-once", "x-overflow": "reject-publish"}
ID = "01a29e37-072f-70fc-ad71-6ba207812efc"
FAILURE = {
    "task-attempt": 1, "task-error": "exit status 3: why", "task-exchange": "", "task-exit": 3,
    "task-failed-at": WHEN, "task-first-failed-at": WHEN,
    "task-history": "2026-12-22T14:45:36Z vm attempt 1: exit status 3: why\n", "task-host": "vm",
}


class Format1Case(StoredCase):
    def declare_work_queue(self, kind="quorum"):
        target = {"x-dead-letter-exchange": "", "x-dead-letter-routing-key": self.failed}
        self.declare_queue(self.queue, {"x-queue-type": kind, **target, **(SAFE if kind == "quorum" else {})})
        self.declare_queue(self.failed, {"x-queue-type": "quorum", **self.no_delivery_limit})

    def declare_waiting(self, name, time_ms):
        """A retry queue or a lease queue: its messages go to the end of the work queue after that time."""
        return self.declare_queue(name, {
            "x-queue-type": "quorum", "x-message-ttl": time_ms, "x-dead-letter-exchange": "",
            "x-dead-letter-routing-key": self.queue, **SAFE})

    def leave(self, queue, body, headers, **properties):
        self.store(queue, body, headers={"taskwire-sequence": 1, **headers}, delivery_mode=2, message_id=ID,
                   timestamp=1797950736, **properties)

    def leave_counted(self, queue, body, headers, **properties):
        """A quorum queue can count a task later than it confirms it."""
        count = self.count(queue)
        self.leave(queue, body, headers, **properties)
        until(lambda: self.count(queue) > count, f"the task in {queue}")

    def run_left_task(self, *options):
        body, variables = self.run_task(*options)
        self.assertEqual(ID, variables["TASK_ID"])
        return body, variables


class Queues(Format1Case):
    def check_topology(self, kind):
        self.declare_work_queue(kind)
        self.taskwire("topology", self.queue, "--queue-type", kind)

    def test_a_quorum_queue_is_as_planned(self):
        self.check_topology("quorum")

    def test_a_classic_queue_is_as_planned(self):
        self.check_topology("classic")


class Tasks(Format1Case):
    def test_ready(self):
        self.declare_work_queue()
        self.leave(self.queue, "ready", {"colour": "red"}, type="mail")
        body, found = self.run_left_task()
        self.assertEqual(("ready", "1", "0", "red"), (
            body, found["TASK_ATTEMPT"], found["TASK_REDELIVERED"], found["TASK_H_COLOUR"]))

    def test_waits_for_its_second_attempt(self):
        self.declare_work_queue()
        self.leave(self.declare_waiting(self.queue + ".retry.1000", 1000), "retried",
                   {**FAILURE, "colour": "red", **self.origin}, expiration="900")
        body, found = self.run_left_task("--retry", "1s")
        self.assertEqual(("retried", "2", "1", "red"), (
            body, found["TASK_ATTEMPT"], found["TASK_LAST_ATTEMPT"], found["TASK_H_COLOUR"]))
        self.assertEqual("exit status 3: why", found["TASK_PREV_ERROR"])

    def test_failed(self):
        self.declare_work_queue()
        self.leave_counted(self.failed, "failed", {**FAILURE, **self.origin, "task-stderr": "why\n"})
        self.assert_has({"id": ID, "attempts": 1, "error": "exit status 3: why", "exit": 3},
                        *self.json_of("failed", self.queue, "ls", "--json"))
        self.assertIn("2026-12-22T14:45:36Z vm attempt 1: exit status 3: why",
                      self.taskwire("failed", self.queue, "show", ID)[0])
        self.taskwire("failed", self.queue, "retry", ID)
        body, found = self.run_left_task()
        self.assertEqual(("failed", "1"), (body, found["TASK_ATTEMPT"]))

    def test_delayed_and_due(self):
        self.declare_work_queue()
        waiting = self.declare_waiting(self.queue + ".retry.1000", 1000)
        self.leave(waiting, "delayed", {"task-not-before": 1600000000000})
        self.assertEqual("delayed", self.run_left_task()[0])

    def test_delayed_and_not_due(self):
        self.declare_work_queue()
        self.leave(self.queue, "delayed", {"task-not-before": LATER})
        longest = self.queue + ".retry.86400000"
        self.addCleanup(self.channel.queue_delete, longest)
        worker = self.launch("worker", self.queue, "cat")
        until(lambda: self.exists(longest) and self.count(longest) == 1, "the postponed task")
        worker.terminate()
        self.assertEqual((b"", 0), (self.finish(worker, 0)[0], self.count()))

    def test_handed_back(self):
        self.declare_work_queue()
        self.leave(self.queue, "handed", {
            "task-exchange": "", "task-redelivered": True, "task-routing-key": self.queue})
        body, found = self.run_left_task()
        self.assertEqual(("handed", "1", "1"), (body, found["TASK_ATTEMPT"], found["TASK_REDELIVERED"]))

    def test_has_killed_its_workers(self):
        self.declare_work_queue("classic")
        self.leave(self.queue, "crashing", {
            "task-crashes": 3, "task-exchange": "", "task-redelivered": True, "task-routing-key": self.queue})
        self.assertEqual("", self.taskwire("worker", "--exit-when-empty", self.queue, "cat", expect=1)[0])
        [row] = self.json_of("failed", self.queue, "ls", "--json")
        self.assertRegex(row["error"], "^crash")

    def test_leased(self):
        self.declare_work_queue()
        lease = self.declare_waiting(self.queue + ".lease.01a29e37-5d3d-7ff7-828d-068b382e49bf", 1000)
        self.leave(lease, "long", {
            "task-exchange": "", "task-lease": lease, "task-lease-turn": 1,
            "task-redelivered": True, "task-routing-key": self.queue})
        body, found = self.run_left_task()
        self.assertEqual(("long", "1", False), (body, found["TASK_ATTEMPT"], self.exists(lease)))


class Files(Format1Case):
    def test_rejects(self):
        self.declare_work_queue()
        for option, left in (("-l", b"one\n two\r\n\xff\n"), ("-0", b"one\n\0two\0")):
            self.taskwire("producer", option, self.queue, input=left.decode("latin1"), encoding="latin1")
        self.until_count(5)
        self.assertEqual([b"one", b" two", b"\xff", b"one\n", b"two"], [self.take()[2] for _ in range(5)])


if __name__ == "__main__":
    worker_support.main()
