"""taskwire peek keeps the order of a queue where it can, and reports when it cannot."""
import itertools
import json
import subprocess

import worker_support
from method_proxy import MethodProxy
from scripted_broker import PUBLISH
from selection_support import SelectionCase, numbers
from worker_support import until


class PeekOrder(SelectionCase):
    def test_an_idle_queue_keeps_its_order(self):
        for kind, count in (("quorum", 4), ("quorum", 250), ("classic", 1200)):
            self.channel.queue_delete(self.queue)
            self.produce("--queue-type", kind, *numbers(count))
            for shown in (1, 3, 2):
                self.assertEqual(self.peek("-n", str(shown)), numbers(shown))
            self.assertEqual(self.run_all(), numbers(count))

    def fill_foreign_quorum_queue(self, count):
        if self.version < (4, 3):
            self.skipTest("peek requeues in a quorum queue from RabbitMQ 4.3 on")
        self.channel.queue_declare(self.queue, durable=True, arguments={"x-queue-type": "quorum"})
        self.publish(*numbers(count))
        self.until_count(count)

    def test_a_short_peek_after_a_longer_one_keeps_the_order(self):
        self.fill_foreign_quorum_queue(1200)
        for shown in (5, 2, 2, 150, 3, 1):
            self.assertEqual(self.peek("-n", str(shown)), numbers(shown))
        self.assertEqual(self.bodies(), numbers(1200))

    def test_it_reports_more_requeued_tasks_than_it_holds(self):
        self.fill_foreign_quorum_queue(1200)
        self.assertNotIn("order", self.taskwire("peek", "-n", "1000", self.queue)[1])
        self.assertIn("the order may have changed", self.taskwire("peek", self.queue)[1])

    def test_a_quick_peek_leaves_requeued_tasks_alone(self):
        self.fill_foreign_quorum_queue(4)
        self.peek("-n", "3")
        self.peek("--quick", "-n", "1")
        self.assertEqual(self.bodies(), list("1203"))

    def test_a_task_that_has_crashed_keeps_its_place(self):
        self.produce("a")
        self.channel.confirm_delivery()
        self.publish(b"b", headers={"task-crashes": 1})
        self.produce("c", "d")
        self.assertEqual(self.peek("-n", "3"), list("abc"))
        self.assertIn("all were copied", self.taskwire("peek", self.queue)[1])
        self.assertEqual(self.bodies(), list("abcd"))

    def test_a_paused_queue_keeps_its_order_while_a_task_runs(self):
        gate = self.gate()
        self.produce("running", *numbers(6))
        self.start(self.queue, "--shell", gate.shell())
        gate.await_begun()
        self.until_status(workers=1)
        self.taskwire("pause", self.queue)
        self.assertEqual([self.peek("-n", "2") for _ in range(3)], [numbers(2)] * 3)
        self.taskwire("resume", self.queue)
        self.assertIn("2 moved to the end of the queue, because it is not idle",
                      self.taskwire("peek", "--copy", "-n", "2", self.queue)[1])

    def test_a_long_queue_is_not_copied(self):
        self.produce("--queue-type", "classic")
        self.publish(*numbers(10_001))
        self.until_count(10_001)
        self.assertRegex(self.taskwire("peek", self.queue)[1], "10 moved to the end .* more than 10.000")

    def test_tasks_with_a_ttl_or_large_bodies_are_not_all_copied(self):
        self.channel.confirm_delivery()
        for body, properties, reason in ((b"b", {"expiration": "600000"}, "their TTL"), (bytes(1 << 20), {}, "64 MiB")):
            self.produce("--queue-type", "classic", "a")
            self.publish(body, **properties)
            self.produce(*numbers(130))
            self.assertRegex(self.taskwire("peek", "-n", "2", self.queue)[1], f"2 moved .* --quick, .*{reason}")
            self.assertEqual(self.bodies()[:131], numbers(130) + ["a"])

    def test_the_ttl_of_a_queue_counts_too(self):
        self.produce()
        self.channel.queue_delete(self.queue)
        self.channel.queue_declare(self.queue, durable=True, arguments={"x-message-ttl": 600_000})
        self.produce(*"abc")
        self.assertIn("their TTL", self.taskwire("peek", "--copy", "-n", "1", self.queue)[1])
        self.assertEqual(self.bodies(), list("bca"))

    def test_an_interrupted_pass_shows_its_tasks(self):
        self.produce("--queue-type", "classic", *numbers(9_000))
        peek = subprocess.Popen(self.program("peek", "--json", "-n", "1", self.queue), stdout=subprocess.PIPE)
        self.addCleanup(self.end, peek)
        until(lambda: self.count() < 8_990, "the pass")
        peek.terminate()
        self.assertEqual(json.loads(peek.communicate(timeout=worker_support.PATIENCE_S)[0])["body"], "0")
        self.until_count(9_000)

    def test_a_lost_connection_is_reported_with_its_duplicates(self):
        self.produce("--queue-type", "classic", *numbers(300))
        proxy = MethodProxy(self.broker)
        self.addCleanup(proxy.stop)
        publishes = itertools.count()
        proxy.refuses = lambda method_id, _frame: method_id == PUBLISH and next(publishes) == 50
        self.broker = proxy.url
        self.assertIn("may be there twice", self.taskwire("peek", "-n", "1", self.queue, expect=75)[1])
        self.assertEqual(set(self.bodies()), set(numbers(300)))

    def test_a_quick_peek_touches_only_what_it_shows(self):
        self.produce("--queue-type", "classic", *"abc")
        self.assertEqual(self.peek("--quick", "-n", "1"), ["a"])
        self.assertEqual(self.bodies(), list("bca"))

    def test_a_queue_with_another_failed_queue_is_ours(self):
        self.addCleanup(self.channel.queue_delete, self.queue + "-dead")
        self.work("--create", "--exit-when-empty", "--no-roll-call", "--failed-queue", self.queue + "-dead", self.queue,
                  "true")
        self.taskwire("producer", self.queue, "a")
        self.assertEqual(self.peek(), ["a"])


if __name__ == "__main__":
    worker_support.main()
