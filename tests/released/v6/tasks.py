"""Tasks as main 5bfd1a2d left them in queues, in the state that v5 lacks: copied, with the time of the copy;
today's copies, as the tools of that release read them; and the metrics of tasks that a worker finds at its start.
"""
import os
import sys
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "v3"))
from support import Case, main, objects, v1  # noqa: E402
from v3 import output as v3  # noqa: E402

SEEN = {"task-seen-by": "d5a23a3e3e87@1600000000000"}


class Tasks(Case):
    request = v3.Worker.request

    def setUp(self):
        super().setUp()
        self.declare_work_queue("classic")

    def leave_failure(self, queue):
        """A quorum queue can count a task later than it confirms it."""
        self.leave(queue, "copy", v1.FAILURE | SEEN | {"task-queue": self.queue, "task-routing-key": self.queue})
        self.until(lambda: self.count(queue) == 1, f"the task in {queue}")

    def test_copied_within_its_work_queue(self):
        self.leave(self.queue, "copy", SEEN)
        self.assertEqual("copy", self.work()[0])

    def test_copied_within_the_failed_queue(self):
        self.leave_failure(self.queue + ".failed")
        self.taskwire("failed", self.queue, "retry", "all")
        self.assertNotIn("@", self.take(self.queue)[0].headers["task-seen-by"], "it has changed its queue")

    def test_a_further_copy_keeps_the_old_marker_and_has_its_own_time(self):
        self.leave(self.queue, "copy", SEEN)
        start_ms = int(time.time() * 1000)
        [task] = objects(self.taskwire("peek", "--json", "--match", "copy", self.queue))
        self.assertEqual(v1.ID, task["id"])
        markers, time_ms = self.take(self.queue)[0].headers["task-seen-by"].split("@")
        self.assertRegex(markers, "^([0-9a-f]{12})+d5a23a3e3e87$")
        self.assertTrue(start_ms <= int(time_ms) <= time.time() * 1000, time_ms)

    def test_the_metrics_count_tasks_from_before_the_start(self):
        self.leave_failure(self.queue + ".failed")
        self.leave_failure(self.declare_waiting(self.queue + ".retry.3600000", 3_600_000))
        self.publish("a", message_id="m-1")
        self.start("worker", "--health", os.path.join(self.folder, "health"), self.queue, "touch", "served")
        self.until(lambda: self.has_file("served"), "a task")
        samples = {f'taskwire_tasks_{state}{{queue="{self.queue}"}} 1' for state in ("waiting", "failed")}
        self.until(lambda: samples <= set(self.request("GET", "/metrics")[1].splitlines()), samples)


if __name__ == "__main__":
    main()
