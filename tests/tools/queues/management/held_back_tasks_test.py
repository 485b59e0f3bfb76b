"""With the management API, wait, move and delete count the tasks that a quorum queue holds back."""
import subprocess
import time

import pika

import worker_support
from api_support import ApiCase
from harness.process import spawn

HOUR_MS = 3_600_000


class HeldBack(ApiCase):
    conf = "management_agent.disable_metrics_collector = true"

    def with_api(self, *arguments, **options):
        return self.taskwire(*arguments, "--api-url", self.api_url, **options)

    def hold_back(self, count, time_ms=HOUR_MS, suffix=""):
        """The statistics do not show these tasks yet. RabbitMQ 4.3 holds back only requeued messages."""
        if self.version < (4, 3):
            self.skipTest("quorum queues hold back messages from RabbitMQ 4.3 on")
        queue = self.queue + suffix
        if self.version >= (4, 4):
            self.produce()
            self.channel.confirm_delivery()
            properties = pika.BasicProperties(headers={"x-opt-delivery-time": int(time.time() * 1000) + time_ms})
            for _ in range(count):
                self.channel.basic_publish("", queue, b"task", properties)
            return
        self.http("PUT", f"policies/%2F/{queue}", {"pattern": f"^{queue}$", "definition": {
            "delayed-retry-type": "all", "delayed-retry-min": time_ms, "delayed-retry-max": time_ms}})
        self.produce()
        self.taskwire("producer", queue, *["task"] * count)
        for method, _, _ in [self.channel.basic_get(queue) for _ in range(count)]:
            self.channel.basic_nack(method.delivery_tag)
        self.assertEqual(self.count(queue), 0)

    def test_delete_counts_them(self):
        self.hold_back(5)
        self.assertIn("0 ready, 5 waiting", self.with_api("delete", "-y", self.queue)[1])

    def test_move_and_status_report_them(self):
        self.hold_back(5)
        self.assertIn("holds back 5 tasks", self.with_api("move", "-q", self.queue, self.failed)[1])
        self.assertIn("holds back 5 tasks", self.with_api("status", self.queue)[0])

    def test_wait_outlasts_them(self):
        self.hold_back(1, 15_000)
        worker = self.start("--max-tasks", "1", self.queue)
        waiting = spawn(self, self.program("wait", "--api-url", self.api_url, self.queue), stderr=subprocess.PIPE)
        self.assertIn("holds back 1 task", self.finish(waiting, 0)[1])
        self.assertEqual(worker.poll(), 0)

    def test_failed_tasks_that_are_held_back_count_as_failed_and_are_not_deleted(self):
        self.hold_back(3, suffix=".failed")
        self.assertIn("3 failed tasks", self.with_api("wait", self.queue, expect=1)[1])
        self.assertIn("stays", self.with_api("delete", "-y", self.queue)[1])

    def test_the_timeout_of_wait_ends_the_pause_for_statistics(self):
        self.hold_back(1)
        self.with_api("wait", "--timeout", "2s", self.queue, expect=75)


if __name__ == "__main__":
    worker_support.main()
