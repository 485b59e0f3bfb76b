"""taskwire peek loses no task, counts as no crash, and rewrites no message of another application."""
import json

import worker_support
from admin_support import AdminCase


class Peek(AdminCase):
    rungs_ms = (3_600_000,)

    def peek(self, *options):
        lines = self.taskwire("peek", "--json", *options, self.queue)[0].splitlines()
        return "".join(json.loads(each)["body"] for each in lines)

    def test_a_hundred_looks_under_a_delivery_limit_of_one_lose_nothing(self):
        self.rabbitmqctl("set_policy", self.queue, f"^{self.queue}$", '{"delivery-limit": 1}')
        self.addCleanup(self.rabbitmqctl, "clear_policy", self.queue)
        self.produce(*"abcde")
        for _ in range(100):
            self.assertEqual(self.peek(), "abcde")
        self.assertEqual(self.work("--exit-when-empty", "--max-crashes", "1", self.queue, "cat")[0], b"a\nb\nc\nd\ne\n")

    def test_on_a_busy_queue_it_touches_only_the_tasks_that_it_shows(self):
        self.produce("held", *"abcd")
        consumer = self.connection.channel()
        consumer.basic_qos(prefetch_count=1)
        consumer.basic_consume(self.queue, lambda *_: None)
        self.until_count(4)
        self.assertEqual(self.peek("-n", "2"), "ab")
        self.until_count(4)
        found = [(body, delivery.redelivered or "task-seen-by" in properties.headers)
                 for delivery, properties, body in (self.take() for _ in range(4))]
        shown, others = [(b"a", True), (b"b", True)], [(b"c", False), (b"d", False)]
        self.assertEqual(found, shown + others if self.version >= (4, 3) else others + shown)

    def test_looks_do_not_add_up_to_the_limit_of_crashes(self):
        self.produce("--queue-type", "classic")
        self.publish(b"a", headers={"task-crashes": 2})
        self.until_count(1)
        self.assertEqual(self.peek(), "a")
        self.assertEqual(self.work("--exit-when-empty", self.queue, "cat")[0], b"a")

    def test_it_costs_no_crash_on_a_classic_queue(self):
        self.produce("--queue-type", "classic", *"ab")
        self.assertEqual(self.peek(), "ab")
        self.assertEqual(self.work("--exit-when-empty", "--max-crashes", "1", self.queue, "cat")[0], b"a\nb\n")

    def test_messages_of_another_application_are_not_rewritten(self):
        self.channel.confirm_delivery()
        self.channel.queue_declare(self.failed, durable=True)
        for kind in ("classic", "quorum"):
            self.channel.queue_delete(self.queue)
            self.channel.queue_declare(self.queue, durable=True, arguments={"x-queue-type": kind})
            self.channel.queue_bind(self.queue, "amq.topic", self.queue + ".*")
            for body in "ab":
                self.channel.basic_publish("amq.topic", f"{self.queue}.{body}", body)
            if kind == "quorum" and self.version < (4, 3):
                self.assertIn("--copy", self.taskwire("peek", self.queue, expect=78)[1])
            else:
                self.assertEqual([self.peek("-n", "1") for _ in range(3)], ["a"] * 3)
            self.assertEqual(self.take()[0].routing_key, self.queue + ".a")
            self.assertEqual(self.peek("--copy"), "b")
            self.assertEqual(self.take()[0].routing_key, self.queue)

    def test_a_delayed_task_is_never_copied(self):
        self.produce("--delay", "1h", "later")
        waiting = self.rung(3_600_000)
        self.assertIn("wait again", self.taskwire("peek", "--copy", waiting, expect=78)[1])
        for _ in range(2):
            self.taskwire("peek", waiting, expect=0 if self.version >= (4, 3) else 78)
        self.assertNotIn("task-seen-by", self.take(waiting)[1].headers)

    def test_a_body_stays_text(self):
        self.given(b"\x1b[2J\ntwo", message_id="m")
        out, err = self.taskwire("peek", self.queue)
        self.assertRegex(out, r"^ID .*\nm .*two\n$")
        self.assertNotIn("\x1b", out)
        self.assertIn("1 of 1", err)


if __name__ == "__main__":
    worker_support.main()
