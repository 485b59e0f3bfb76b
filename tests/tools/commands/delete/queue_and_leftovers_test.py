#!/usr/bin/env python3
"""taskwire delete removes a queue with all that belongs to it, and refuses while the queue is in use."""
import os
import pty
import re
import subprocess

import worker_support
from admin_support import AdminCase
from harness.paths import SOURCE
from terminal import needs_terminal


class Delete(AdminCase):
    def test_nothing_is_left(self):
        self.produce("retried")
        self.work("--once", "--retry", "5m", self.queue, "false", expect=75)
        self.produce("--delay", "1h", "later")
        lease = self.queue + ".lease.of-a-killed-worker"
        self.channel.queue_declare(lease, durable=True)
        self.publish(b"returned", headers={"task-lease": lease})
        self.until_count(1)
        self.taskwire("pause", self.queue)
        self.assertIn("needs --yes", self.taskwire("delete", self.queue, expect=64)[1])
        self.assertIn("1 ready, 2 waiting and 0 failed", self.taskwire("delete", "-y", self.queue)[1])
        self.assertNotIn(self.queue, self.rabbitmqctl("list_queues", "name") + self.rabbitmqctl("list_exchanges"))
        self.taskwire("delete", "-y", self.queue, expect=78)

    def test_it_finds_each_round_delay_of_the_manual(self):
        manual = (SOURCE / "tools/docs/operating.md").read_text(encoding="utf-8")
        delays = [int(count) * unit_ms for unit, unit_ms in (("ms", 1), ("s", 1000), ("m", 60_000), ("h", 3_600_000))
                  for count in re.search(rf"`{unit}`.*\| ([\d, ]+) \|", manual)[1].split(",")]
        self.declare()
        for each in delays:
            self.channel.queue_declare(self.rung(each), durable=True)
        self.taskwire("delete", "-y", self.queue)
        self.assertEqual([each for each in delays if self.exists(self.rung(each))], [])

    def test_one_connection_and_four_channels_are_enough_to_find_all_queues(self):
        self.produce("task")
        self.work("--once", "--retry", "40m", self.queue, "false", expect=75)
        self.broker = self.add_user('<<"max-connections">> => 1, <<"max-channels">> => 4', ".*")
        self.assertEqual(self.status("--retry", "40m")["waiting"], 1)
        self.assertIn("1 waiting", self.taskwire("purge", "--waiting", "-y", self.queue)[1])
        self.taskwire("wait", self.queue)
        self.work("--exit-when-empty", self.queue, "true")
        self.taskwire("delete", "-y", self.queue)
        self.assertFalse(self.exists(self.rung(40 * 60_000)))

    def test_it_deletes_the_leftovers_of_a_queue_but_no_shared_failed_queue(self):
        shared = self.queue + "-shared"
        self.channel.queue_declare(shared, durable=True)
        self.addCleanup(self.channel.queue_delete, shared)
        self.produce()
        self.channel.queue_delete(self.queue)
        self.taskwire("delete", "-y", "--failed-queue", shared, self.queue)
        self.assertEqual((self.exists(self.failed), self.exists(shared)), (False, True))

    def test_the_failed_tasks_of_other_queues_stay(self):
        self.produce("own")
        self.work("--once", "--retry", "none", self.queue, "false", expect=1)
        self.taskwire("producer", self.failed, "of unknown origin")
        self.publish(b"other", headers={"task-queue": "other"})
        self.until_count(1)
        self.taskwire("move", self.queue, self.failed)
        self.assertRegex(self.taskwire("delete", "-y", self.queue)[1], r"(?s)stays.* 1 failed")
        self.until_count(2, self.failed)
        self.assertEqual(self.bodies(self.failed), ["of unknown origin", "other"])

    def test_a_failed_queue_with_only_its_own_tasks_goes(self):
        self.produce("failed", "rejected")
        self.work("--once", "--retry", "none", self.queue, "false", expect=1)
        self.until_count(1)
        self.channel.basic_reject(self.channel.basic_get(self.queue)[0].delivery_tag, requeue=False)
        self.until_status(failed=2, consumers=0)
        self.assertIn("2 failed", self.taskwire("delete", "-y", self.queue)[1])
        self.assertFalse(self.exists(self.failed))

    def test_it_refuses_a_part_of_a_queue_that_exists(self):
        self.produce("--delay", "1h", "later")
        for part in (self.rung(3_600_000), self.failed):
            self.assertIn("belongs to", self.taskwire("delete", "-y", part, expect=78)[1])
        self.channel.queue_delete(self.queue)
        self.taskwire("delete", "-y", self.rung(3_600_000))

    def test_a_long_name_that_is_not_ascii_works_in_all_commands(self):
        self.queue += "ü" * 114
        self.given(b"task")
        self.assertIn("task", self.taskwire("peek", self.queue)[0])
        self.until_count(1)
        self.take()
        self.taskwire("failed", self.queue)
        self.taskwire("wait", self.queue)
        self.taskwire("delete", "-y", self.queue)
        self.taskwire("peek", self.queue, expect=78)

    @needs_terminal
    def test_it_deletes_no_more_tasks_than_it_has_shown(self):
        self.given(b"shown")
        keyboard, stdin = pty.openpty()
        deleting = subprocess.Popen(self.program("delete", self.queue), stdin=stdin, stderr=subprocess.PIPE)
        self.addCleanup(self.end, deleting)
        self.hear(deleting, "TASKS")
        self.publish(b"new")
        os.write(keyboard, b"y\n")
        self.finish(deleting, 75)
        self.assertEqual(self.count(), 2)

    def test_it_refuses_while_a_worker_is_connected_even_without_a_consumer(self):
        self.produce("task")
        self.taskwire("pause", self.queue)
        self.addCleanup(self.channel.exchange_delete, self.queue + ".paused")
        self.start(self.queue, "true")
        self.until_status(workers=1, consumers=0)
        self.assertIn("1 worker", self.taskwire("delete", "-y", self.queue, expect=75)[1])
        self.assertEqual(self.count(), 1)

    def test_it_refuses_beside_the_consumer_of_another_program(self):
        self.produce("held", "ready")
        other = self.connection.channel()
        other.basic_qos(prefetch_count=1)
        other.basic_consume(self.queue, lambda *_: None)
        self.until_status(workers=0, consumers=1, ready=1)
        self.assertIn("1 consumer", self.taskwire("delete", "-y", self.queue, expect=75)[1])
        other.close()
        self.until_count(2)
        self.assertTrue(self.exists(self.failed))

    @needs_terminal
    def test_it_shows_what_would_be_lost_and_asks(self):
        self.produce("a", "b")
        keyboard, stdin = pty.openpty()
        for answer, expect in ((b"\n", 1), (b"y\n", 0)):
            os.write(keyboard, answer)
            err = self.taskwire("delete", self.queue, input=None, stdin=stdin, expect=expect)[1]
            self.assertRegex(err, rf"{self.queue} +2\n{self.failed} +0\n")
            self.assertEqual(self.exists(self.queue), bool(expect))


if __name__ == "__main__":
    worker_support.main()
