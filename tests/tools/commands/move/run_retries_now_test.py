"""taskwire move --retries runs retries early. A worker refuses to consume from a retry queue."""
import time

import worker_support
from selection_support import SelectionCase
from worker_support import until


class Retries(SelectionCase):
    rungs_ms = (1_000, 10_000, 60_000, 600_000, 3_600_000, 86_400_000)

    def first_expiration_s(self):
        delivery, properties, _ = self.channel.basic_get(self.rung(600_000))
        self.channel.basic_nack(delivery.delivery_tag)
        until(lambda: self.count(self.rung(600_000)) == delivery.message_count + 1, "the requeue")
        return int(properties.expiration) / 1000

    def test_retries_run_now_and_the_others_stay_on_time(self):
        self.produce(*"abc")
        start = time.time()
        self.work("--max-tasks", "2", "--retry", "10m", self.queue, "false")
        failed_by = time.time()
        self.work("--once", "--retry", "1h", self.queue, "false", expect=75)
        self.produce("--delay", "90m", "later")
        delay_s = self.first_expiration_s()
        until(lambda: time.time() > failed_by + 3, "a part of the delay to pass")
        self.assertIn("1 moved", self.taskwire("move", "--retries", "--match", "b", self.queue)[1])
        _, moved, body = self.take()
        self.assertEqual((body, moved.expiration, moved.headers["task-attempt"]), (b"b", None, 1))
        waited_s = delay_s - self.first_expiration_s()
        self.assertTrue(1.9 <= waited_s <= time.time() - start, waited_s)
        self.taskwire("move", "--retries", self.queue)
        self.assertEqual(self.bodies(), ["c", "a"])
        self.assertEqual(self.bodies(self.rung(3_600_000)), ["later"])

    def test_a_worker_refuses_our_retry_queue_but_not_a_namesake(self):
        self.produce("--delay", "2h", "later")
        for command in ([], ["true"]):
            self.assertIn("move --retries", self.work(self.rung(3_600_000), *command, expect=78)[1])
        self.assertEqual(self.count(self.rung(3_600_000)), 1)
        self.channel.queue_declare(self.rung(86_400_000), durable=True)
        self.channel.basic_publish("", self.rung(86_400_000), b"own")
        self.assertEqual(self.work("--once", self.rung(86_400_000))[0], b"own\n")


if __name__ == "__main__":
    worker_support.main()
