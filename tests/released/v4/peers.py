"""What the workers of main 53e62da exchange beyond v3: the permits and records of shared limits, and
more fields in the roll call. pika plays the old tool.
"""
import json
import os
import sys

import pika

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "v3"))
from support import WITHIN, main  # noqa: E402
from v3 import output, peers as v3  # noqa: E402

HOUR_MS = 3_600_000
LIMIT_QUEUE = {"x-queue-type": "quorum", "x-expires": 259_200_000}


class SharedLimits(v3.RollCall):
    """A permit is a consumer of the limit's queue. A worker that waits for one consumes from its `.waiting`."""
    join = v3.AnswersToAnOldStatus.join
    ask_until = v3.AnswersToAnOldStatus.ask_until
    request = output.Worker.request

    def declare_limit(self, name):
        """The broker refuses this if a queue exists with other arguments."""
        self.permits, self.line = (self.declare(name + each, LIMIT_QUEUE) for each in ("", ".waiting"))

    def hold_permits(self, count):
        """Returns their consumer tags."""
        self.probes = []
        tags = [self.channel.basic_consume(self.permits, lambda _, __, properties, ___: self.probes.append(
            properties.timestamp), auto_ack=True) for _ in range(count)]
        self.until_consumers(self.permits, count)
        return tags

    def until_consumers(self, queue, count):
        self.until(lambda: self.channel.queue_declare(queue, passive=True).method.consumer_count == count,
                   f"{count} consumers of {queue}")

    def join_and_wait_for(self, limit, *arguments):
        """Starts a worker, and checks that it stands in line instead of running its task."""
        self.given("task")
        worker = self.join("--once", *limit.split(), *arguments)
        self.until_consumers(self.line, 1)
        self.assert_has({"running": 0, "done": 0}, self.ask_until("{}", waiting_for=limit))
        return worker

    def test_old_and_new_workers_count_each_others_jobs(self):
        self.declare_limit(self.queue + ".shared-jobs")
        held = self.hold_permits(2)
        self.join_and_wait_for("--shared-jobs 2", "--health", os.path.join(self.folder, "health"), self.queue,
                               "tail", "-f", "/dev/null")
        samples = {"# TYPE taskwire_shared_limit_reached gauge", "taskwire_shared_limit_reached 1"}
        self.until(lambda: samples <= set(self.request("GET", "/metrics")[1].splitlines()), samples)
        self.channel.basic_cancel(held[0])
        self.assert_has({"failed_queue": self.queue + ".failed", "lease_queues": []},
                        self.ask_until("{}", running=1, waiting_for=None))
        self.until_consumers(self.permits, 2)

        # An old worker counts a permit as live only if it takes its share of these probes.
        self.probes.clear()
        for number in range(8):
            self.channel.basic_publish("", self.permits, "", pika.BasicProperties(
                correlation_id="01a2b6a1-4c1e-7d0a-9a53-2f6f3c1d8e77", timestamp=number))
        self.until(lambda: len(self.probes) >= 4, "the probes")
        self.assertIn(self.probes, ([0, 2, 4, 6], [1, 3, 5, 7]))

    def test_a_named_rate_has_a_permit_for_each_start_in_a_second(self):
        self.declare_limit(self.queue + "-api.shared-rate")
        held = self.hold_permits(3)
        worker = self.join_and_wait_for("--shared-rate 180/m", "--shared-limit", self.queue + "-api", self.queue, "cat")
        self.channel.basic_cancel(held[0])
        self.assertEqual("task", self.finish(worker)[0])

    def test_a_slow_rate_has_a_record_of_the_last_start(self):
        self.declare_limit(self.queue + ".shared-rate")
        starts = self.declare(self.permits + ".starts", LIMIT_QUEUE)
        self.channel.basic_publish("", starts, "", pika.BasicProperties(
            headers={"taskwire-sequence": 1}, delivery_mode=2, expiration="3600020"), mandatory=True)
        self.join_and_wait_for("--shared-rate 1/h", self.queue, "tail", "-f", "/dev/null")
        self.channel.queue_purge(starts)
        properties, _ = self.take(starts)
        self.assertEqual(2, properties.delivery_mode)
        self.assertAlmostEqual(HOUR_MS, int(properties.expiration), delta=HOUR_MS / 10)

    def test_an_old_worker_can_declare_what_a_new_one_has_created(self):
        self.given("task")
        self.taskwire("worker", "--once", "--shared-jobs", "1", "--shared-rate", "1/h", self.queue, "true")
        for ending in ("jobs", "jobs.waiting", "rate", "rate.waiting", "rate.starts"):
            self.channel.queue_declare(f"{self.queue}.shared-{ending}", passive=True)
            self.declare(f"{self.queue}.shared-{ending}", LIMIT_QUEUE)


class AnswersOfAnOldWorker(v3.RollCall):
    def answer_with(self, fields):
        """Joins the roll call as an idle worker that polls its queue."""
        body = json.dumps(v3.ANSWER | {
            "version": "0.3.0", "busy": 0, "consumers": 0, "running": 0, "prefetched": 0, "oldest_tasks": [], **fields})
        self.given()
        self.declare_roll_call()
        worker = self.connection.channel()
        worker.basic_consume(self.roll_call, lambda _, __, question, ___: worker.basic_publish(
            "", question.reply_to, body, pika.BasicProperties(correlation_id=question.correlation_id)), auto_ack=True)

    def test_status_as_json(self):
        fields = {"waiting_for": "--shared-rate 5/s", "failed_queue": self.queue + "-lost",
                  "lease_queues": [self.queue + ".lease.2f6f3c1d8e77"]}
        self.answer_with(fields)
        [worker] = json.loads(self.taskwire("status", "--json", *WITHIN, self.queue))["workers"]
        self.assert_has(fields, worker)

    def test_wait_is_1_if_the_failed_queue_of_a_worker_has_tasks(self):
        failed = self.declare(self.queue + "-lost", {"x-queue-type": "classic"})
        self.leave(failed, "failed", {"task-queue": self.queue})
        self.answer_with({"waiting_for": None, "failed_queue": failed, "lease_queues": []})
        self.taskwire("wait", *WITHIN, self.queue, expect=1)


if __name__ == "__main__":
    main()
