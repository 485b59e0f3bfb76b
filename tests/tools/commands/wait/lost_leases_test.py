"""wait and --exit-when-empty outlast the lease of a killed worker, but not that of a task which has finished."""
import subprocess

import worker_support
from admin_support import AdminCase
from harness.process import spawn


class Leases(AdminCase):
    def setUp(self):
        super().setUp()
        self.markers = self.queue + ".lease.markers"
        self.addCleanup(self.channel.queue_delete, self.markers)
        self.produce("--queue-type", "classic")

    def start_lease(self, *options):
        """Returns a worker that holds a lease, and its task's gate. With --poll, it needs one on every version."""
        gate = self.gate()
        self.produce("task")
        worker = self.start("-v", "--poll", "--ack-deadline", "1s", "--max-tasks", "1", *options, self.queue, "--shell",
                            gate.shell())
        self.hear(worker, "has the task now")
        return worker, gate

    def test_both_outlast_the_lease_of_a_killed_worker(self):
        self.start_lease("--lease", "10s")[0].kill()
        waiting = spawn(self, self.program("wait", self.queue), stderr=subprocess.PIPE)
        self.hear(waiting, "may have left a long task in a lease")
        out, err = self.work("--exit-when-empty", self.queue)
        self.assertEqual(out, b"task\n")
        self.assertIn("may have left a long task in a lease", err)
        self.finish(waiting, 0)

    def test_nobody_waits_for_leases_whose_tasks_have_finished(self):
        leases = [self.start_lease() for _ in range(4)]
        for _, gate in leases:
            gate.let_go()
        for worker, _ in leases:
            self.finish(worker, 0)
        self.assertEqual(self.taskwire("wait", self.queue)[1], "")
        self.assertNotIn("lease", self.work("--exit-when-empty", self.queue)[1])

    def test_a_finished_lease_leaves_the_marker_of_a_killed_worker(self):
        self.start_lease()[0].kill()
        worker, gate = self.start_lease()
        gate.let_go()
        self.finish(worker, 0)
        self.taskwire("wait", "--timeout", "3s", self.queue, expect=75)
        self.assertIn("may have left", self.taskwire("purge", "--waiting", "-y", self.queue)[1])

    def test_a_worker_does_not_wait_for_the_long_task_of_another(self):
        gate = self.gate()
        self.produce("task")
        self.hear(self.start("-v", "--poll", "--ack-deadline", "1s", self.queue, "--shell", gate.shell()),
                  "has the task now")
        self.work("--exit-when-empty", self.queue)

    def test_it_does_not_rely_on_a_worker_that_is_shutting_down(self):
        self.start_lease("--lease", "10s")[0].kill()
        leaving, gate = self.start_lease()
        worker = self.start("--exit-when-empty", self.queue)
        self.hear(worker, "is shutting down")
        gate.let_go()
        self.finish(leaving, 0)
        self.assertEqual(self.finish(worker, 0)[0], b"task\n")

    def test_only_a_lease_creates_the_queue_of_markers_and_delete_removes_it(self):
        self.produce("short")
        self.work("--exit-when-empty", self.queue, "true")
        self.assertFalse(self.exists(self.markers))
        worker, gate = self.start_lease()
        gate.let_go()
        self.finish(worker, 0)
        self.taskwire("delete", "-y", self.queue)
        self.assertFalse(self.exists(self.markers))


if __name__ == "__main__":
    worker_support.main()
