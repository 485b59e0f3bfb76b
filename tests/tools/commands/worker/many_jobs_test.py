"""Every --jobs works with the 256 channels that RabbitMQ allows by default from 4.4.1 on."""
import worker_support
from admin_support import WITHIN, AdminCase


class ManyJobs(AdminCase):
    def test_all_slots_run_and_the_worker_answers_the_roll_call(self):
        self.broker += "?channel_max=256"
        self.produce("--queue-type", "classic")
        for jobs in (256, 1000):
            gate = self.gate()
            self.taskwire("producer", self.queue, input="task\n" * (jobs + 10))
            worker = self.start("--jobs", str(jobs), "--exit-when-empty", self.queue, "--shell",
                                f"echo >{gate.begun}; head -c 1 {gate.release}")
            gate.await_begun(jobs)
            status = self.status(*WITHIN)
            self.assertEqual((status["running"], status["prefetched"], status["ready"]), (jobs, 0, 10))
            gate.let_go(jobs + 10)
            self.assertNotIn("warning", self.finish(worker, 0)[1])


if __name__ == "__main__":
    worker_support.main()
