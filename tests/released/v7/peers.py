"""What the tools of main 1ac890dd exchange beyond v6: the timeout of a call, and the marker of the scheduler
that has created a state queue. pika plays the old tool, on either side.
"""
import itertools
import os
import sys
import uuid

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "v3"))
from support import Case, main  # noqa: E402
from v3 import peers as v3  # noqa: E402
from v4 import schedules as v4  # noqa: E402
from v6 import peers as v6  # noqa: E402


class CallTimeout(Case):
    wait = v3.RepliesOfAnOldWorker.wait
    reply = v3.RepliesOfAnOldWorker.reply

    def test_to_an_old_worker(self):
        producer, [task] = self.wait("--wait-timeout", "1h", "a", count=1)
        self.assert_has({"taskwire-call-timeout": 3_600_000}, task.headers)
        self.reply(task, "b", {"reply-status": 0, "reply-attempt": 1})
        self.assertEqual("b", self.finish(producer)[0])

    def test_a_caller_without_a_timeout_sends_none(self):
        _, [task] = self.wait("a", count=1)
        self.assertNotIn("taskwire-call-timeout", task.headers)

    def test_a_refused_reply_is_discarded_after_the_timeout_of_an_old_caller(self):
        full = self.declare(f"{self.queue}.reply.{uuid.uuid4()}", {
            "x-queue-type": "classic", "x-max-length": 0, "x-overflow": "reject-publish"})
        self.declare_work_queue("classic")
        self.publish("a", correlation_id="1", reply_to=full, headers={"taskwire-call-timeout": 1})
        self.taskwire("worker", "--reply", "--once", self.queue, "cat")
        self.assertEqual((0, 0), (self.count(self.queue), self.count(self.queue + ".failed")))


class CreatorMarker(Case):
    declare_state = v4.Schedules.declare_state
    store = v4.Schedules.store
    start_scheduler = v4.Schedules.start_scheduler
    request = v4.Schedules.request
    is_ready = v4.Schedules.is_ready
    stop = v4.Schedules.stop

    def setUp(self):
        super().setUp()
        self.given()
        self.state = self.queue + ".schedule"

    def test_of_an_old_scheduler_explains_the_missing_history(self):
        self.declare_state()
        self.store(v4.MARKER, "created")
        log = self.stop(self.start_scheduler("@yearly", self.queue, "report"))
        self.assertEqual([], [each for each in log if each["level"] in ("warning", "error")])


class NewStateQueue(v6.Relayed):
    """The only scheduler receives its own markers, so the relay sees what an old one would."""

    def setUp(self):
        self.frames = []
        super().setUp()

    def rewrite(self, frame):
        self.frames.append(frame)
        return frame

    def test_its_creator_sends_the_marker(self):
        self.given()
        self.addCleanup(self.channel.queue_delete, self.queue + ".schedule")
        self.start("schedule", "@yearly", self.queue, "report")

        def marker_header():
            return next((header for header, body in itertools.pairwise(self.frames) if body[7:-1] == b"created"), None)
        self.assertIn(v4.MARKER.encode(), self.until(marker_header, "the marker"))


if __name__ == "__main__":
    main()
