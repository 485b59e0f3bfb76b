"""peek --retries lists waiting retries. Looking at tasks changes neither their due times nor their expiry."""
import json
import time

import worker_support
from selection_support import SelectionCase
from worker_support import until

DAY_S = 86_400
LOOKS = (("peek", "--copy"), ("cancel", "--dry-run", "--match", "*"))


class Retries(SelectionCase):
    rungs_ms = (4000, 600_000, 3_600_000)

    def fail_once(self, body, delay):
        self.produce(body)
        self.work("--once", "--retry", delay, "--jitter", "0", self.queue, "--shell", "echo no {} >&2; exit 3",
                  expect=75)

    def test_it_lists_retries_with_their_errors_and_no_other_task(self):
        self.fail_once("late", "77m")
        self.fail_once("soon", "10m")
        self.produce("--delay", "90m", "delayed")
        self.produce("ready")
        for _ in range(2):
            out, err = self.taskwire("peek", "--retries", self.queue)
            self.assertRegex(out, r"^ID +ATTEMPT +DUE IN +BODY +ERROR\n"
                                  r"\S+ +2 +(9|10)m.* soon +exit status 3: no soon\n"
                                  r"\S+ +2 +1h ?1[67]m.* late +exit status 3: no late\n$")
            self.assertIn("2 of 3 tasks", err)
        self.assertEqual(self.peek("--retries", "-n", "1"), ["soon"])
        self.assertEqual(self.peek("--retries", "--match", "late"), ["late"])
        self.taskwire("peek", "--retries", "--id", "none", self.queue, expect=1)
        self.assertEqual(self.bodies(), ["ready"])

    def test_a_listed_retry_still_runs(self):
        self.fail_once("task", "4s")
        self.taskwire("peek", "--retries", self.queue)
        out = self.work("--exit-when-empty", "--max-crashes", "1", self.queue, "printenv", "TASK_ATTEMPT")[0]
        self.assertEqual(out, b"2\n")

    def test_move_runs_a_retry_at_once_even_if_its_delay_is_not_round(self):
        self.fail_once("task", "77m")
        self.taskwire("move", "--retries", self.queue)
        self.assertEqual(self.run_all(), ["task"])

    def test_a_retry_that_no_worker_has_passed_on_is_found_in_the_work_queue(self):
        self.fail_once("task", "77m")
        self.produce("first")
        self.taskwire("move", self.rung(3_600_000), self.queue)  # as at the end of its first hour
        self.produce("last")
        self.assertEqual(self.peek("--retries", "--retry", "77m"), ["task"])
        self.assertIn("1 moved", self.taskwire("move", "--retries", "--retry", "77m", self.queue)[1])
        self.assertEqual(sorted(self.run_all()), ["first", "last", "task"])

    def test_undoing_the_cancel_of_a_retry_runs_it_at_once(self):
        self.fail_once("task", "77m")
        self.taskwire("cancel", "-y", "--match", "task", self.queue)
        self.taskwire("failed", self.queue, "retry", "all", "--error", "^cancelled")
        self.assertEqual(self.run_all(), ["task"])

    def test_a_peek_hides_no_failed_task_under_a_policy_with_delayed_retries(self):
        if self.version < (4, 3):
            self.skipTest("delayed retries need RabbitMQ 4.3")
        self.set_policy(f"^{self.failed}$", {"delayed-retry-type": "all", "delayed-retry-min": 600_000})
        self.produce()
        self.taskwire("producer", self.failed, *"abc")
        self.taskwire("peek", "-n", "2", self.failed)
        self.assertEqual(self.bodies(self.failed), list("abc"))


class TimeToLive(SelectionCase):
    def look(self, command):
        self.taskwire(*command, self.queue)

    def seconds_left(self):
        return int(self.take()[1].expiration) / 1000

    def test_a_copy_has_the_time_that_is_left_since_the_timestamp(self):
        self.produce()
        self.channel.confirm_delivery()
        for command in LOOKS:
            start = time.time()
            self.publish(b"task", expiration="600000", timestamp=int(start) - 400)
            for _ in range(3):
                self.look(command)
            left_s = self.seconds_left()
            self.assertTrue(200 - (time.time() - start) <= left_s <= 201, left_s)

    def test_a_ttl_of_more_than_32_bits_is_kept_too(self):
        self.produce()
        self.channel.confirm_delivery()
        self.publish(b"task", expiration=str(100 * DAY_S * 1000), timestamp=int(time.time()) - 40 * DAY_S)
        self.look(LOOKS[0])
        self.assertEqual(round(self.seconds_left() / DAY_S), 60)

    def test_a_live_task_keeps_its_whole_ttl_if_the_start_is_wrong_or_unknown(self):
        self.produce()
        self.channel.confirm_delivery()
        copied = {"task-exchange": "", "task-routing-key": self.queue}
        for properties in ({"timestamp": 1}, {"timestamp": 2**40}, {},
                           {"timestamp": int(time.time()) - 400, "headers": copied}):
            self.publish(b"task", expiration="600000", **properties)
            self.look(LOOKS[0])
            self.assertEqual(self.seconds_left(), 600, properties)

    def test_a_task_expires_however_often_it_is_looked_at(self):
        self.produce("--ttl", "3s", "task")
        until(lambda: self.count(self.failed) == 1, "the expiry", lambda: self.look(LOOKS[1]))

    def test_a_peek_keeps_the_order_of_tasks_with_a_ttl(self):
        self.produce("--queue-type", "classic", "--ttl", "1h", *"abc")
        self.assertEqual(json.loads(self.taskwire("peek", "--json", "-n", "1", self.queue)[0])["body"], "a")
        self.assertEqual(self.bodies(), list("abc"))


if __name__ == "__main__":
    worker_support.main()
