#!/usr/bin/env python3
"""taskwire move keeps the properties of a task, and loses none to a missing, full or limited target."""
import struct

import worker_support
from admin_support import AdminCase
from scripted_broker import ACK, PUBLISH, RETURN, Server, content, method, short


class Move(AdminCase):
    rungs_ms = (3_600_000,)

    def setUp(self):
        super().setUp()
        self.target = self.queue + "-target"
        self.addCleanup(self.channel.queue_delete, self.target)
        self.addCleanup(self.channel.queue_delete, self.target + ".failed")

    def test_all_properties_stay(self):
        properties = {"content_type": "a/b", "content_encoding": "x", "delivery_mode": 1, "priority": 3,
                      "correlation_id": "c", "reply_to": "r", "expiration": "3600000", "message_id": "m",
                      "timestamp": 5, "type": "t", "user_id": "guest", "app_id": "app",
                      "headers": {"task-attempt": 2, "nested": {"list": [1, b"\xff"]}}}
        self.given(b"\0\xff", b"stays", **properties)
        self.channel.queue_declare(self.target, durable=True)
        self.assertIn("1 moved", self.taskwire("move", "-n", "1", self.queue, self.target)[1])
        _, moved, body = self.take(self.target)
        del moved.headers["taskwire-sequence"]
        properties["headers"] |= {"task-exchange": "", "task-routing-key": self.queue}
        self.assertEqual(({name: getattr(moved, name) for name in properties}, body), (properties, b"\0\xff"))
        self.assertFalse(self.take()[0].redelivered)

    def test_it_ends_with_the_tasks_that_were_there_at_its_start(self):
        self.produce(*"abc")
        self.assertIn("3 moved", self.taskwire("move", "--to-url", self.broker, self.queue, self.queue)[1])
        self.assertEqual(self.bodies(), list("abc"))

    def test_a_missing_or_full_target_loses_nothing(self):
        numbers = [str(each) for each in range(300)]
        self.produce(*numbers)
        self.assertIn("does not exist", self.taskwire("move", self.queue, self.target, expect=78)[1])
        self.assertEqual(self.count(), 300)
        self.channel.queue_declare(self.target, durable=True,
                                   arguments={"x-max-length": 100, "x-overflow": "reject-publish"})
        self.assertIn("may be full", self.taskwire("move", self.queue, self.target, expect=75)[1])
        self.until_count(200)
        self.assertEqual(sorted(self.bodies() + self.bodies(self.target), key=int), numbers)

    def consume_one(self):
        consumer = self.connection.channel()
        consumer.basic_qos(prefetch_count=1)
        consumer.basic_consume(self.target, lambda *_: None)

    def test_a_declared_length_limit_costs_no_task(self):
        self.given(*[b"task"] * 30)
        self.channel.queue_declare(self.target, durable=True, arguments={"x-max-length": 7})
        self.assertIn("limit of 7", self.taskwire("move", self.queue, self.target, expect=75)[1])
        self.until_count(23)
        self.consume_one()
        self.assertIn("limit of 7", self.taskwire("move", self.queue, self.target, expect=75)[1])
        self.until_count(22)
        self.assertEqual(self.count(self.target), 7)

    def test_a_target_that_drops_tasks_stops_it(self):
        self.set_policy(f"^{self.target}$", {"max-length": 7})
        self.given(*[b"task"] * 30)
        self.channel.queue_declare(self.target, durable=True)
        for expected in ("no task is lost", "up to 1 of its oldest"):
            self.assertIn(expected, self.taskwire("move", self.queue, self.target, expect=75)[1])
            self.until_count(30)

    def test_it_does_not_outrun_consumers_that_could_hide_a_limit(self):
        self.given(*[b"task"] * 30)
        self.channel.queue_declare(self.target, durable=True)
        self.consume_one()
        self.assertIn("no task is lost", self.taskwire("move", self.queue, self.target, expect=75)[1])
        self.until_count(28)
        self.assertIn("28 moved", self.taskwire("move", "--unchecked", self.queue, self.target)[1])

    def test_a_busy_queue_of_taskwire_gets_all_tasks_only_if_its_arguments_can_be_read(self):
        self.given(*[b"task"] * 30)
        self.taskwire("producer", "--create", self.target)
        self.consume_one()
        self.assertIn("10 moved", self.taskwire("move", "-n", "10", self.queue, self.target)[1])
        self.broker = self.add_user("", "^$")
        self.assertIn("cannot know", self.taskwire("move", self.queue, self.target, expect=75)[1])
        self.assertIn("20 moved", self.taskwire("move", "--unchecked", self.queue, self.target)[1])

    def test_a_replay_without_the_configure_permission_stops_before_a_policy_drops_tasks(self):
        self.given(*[b"task"] * 30)
        self.work("--retry", "none", "--breaker", "0", "--exit-when-empty", self.queue, "false", expect=1)
        self.set_policy(f"^{self.queue}$", {"max-length": 5})
        gate = self.gate()
        self.hear(self.start("-v", self.queue, "--shell", gate.shell()), "working on")
        self.broker = self.add_user("", "^$")
        self.taskwire("failed", self.queue, "retry", "all", expect=75)
        gate.await_begun()
        self.assertEqual(self.count() + self.count(self.failed), 29)

    def test_one_connection_without_the_configure_permission_is_enough(self):
        self.produce(*"abc")
        self.channel.queue_declare(self.target, durable=True)
        self.broker = self.add_user('<<"max-connections">> => 1', "^$")
        self.assertIn("3 moved", self.taskwire("move", self.queue, self.target)[1])
        self.assertEqual(self.bodies(self.target), list("abc"))

    def test_the_origin_and_the_redelivered_mark_survive_a_move_aside_and_back(self):
        self.declare()
        self.channel.queue_bind(self.queue, "amq.topic", self.queue + ".*")
        self.channel.basic_publish("amq.topic", self.queue + ".paid", b"task")
        self.channel.basic_nack(self.channel.basic_get(self.queue)[0].delivery_tag)
        self.until_count(1)
        self.taskwire("move", "--create", self.queue, self.target)
        self.taskwire("move", self.target, self.queue)
        out = self.work("--once", self.queue, "--shell", "echo $TASK_EXCHANGE $TASK_ROUTING_KEY $TASK_REDELIVERED")[0]
        self.assertEqual(out.decode(), f"amq.topic {self.queue}.paid 1\n")

    def test_it_says_how_to_take_delayed_tasks_along(self):
        self.produce("--delay", "90m", "later")
        err = self.taskwire("move", "--create", self.queue, self.target)[1]
        self.assertIn("1 task waiting", err)
        self.taskwire(*err.splitlines()[-1].split()[1:])
        moved = self.take(self.target)[1]
        self.assertEqual((moved.expiration, "task-not-before" in moved.headers, "x-death-due-in" in moved.headers),
                         (None, True, False))

    def test_a_task_that_the_target_returns_stays(self):
        """As if the target were deleted after move has checked it. The broker confirms a returned message, too."""
        def return_and_confirm(channel):
            number = struct.pack(">Q", 1)
            headers = short(b"taskwire-sequence") + b"l" + number
            return [method(channel, RETURN, struct.pack(">H", 312) + short(b"NO_ROUTE") + short(b"") + short(b"q")),
                    content(channel, b"task", 0x2000, struct.pack(">I", len(headers)) + headers),
                    method(channel, ACK, number + b"\0")]

        target = Server({PUBLISH: return_and_confirm})
        self.addCleanup(target.stop)
        self.given(b"task")
        self.assertIn("returned", self.taskwire("move", "--to-url", target.url, self.queue, "q", expect=75)[1])
        self.until_count(1)


if __name__ == "__main__":
    worker_support.main()
