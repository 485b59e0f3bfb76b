#!/usr/bin/env python3
"""A search finds the tasks that were in the queue at its start, although new ones overtake them."""
import datetime
import itertools
import time

import worker_support
from scripted_broker import CONSUME
from selection_support import SelectionCase, numbers

WANTED = [f"wanted{each}" for each in range(5)]
LATER = int(time.time()) + 3600  # a timestamp after the start of any search


class UrgentArrivals(SelectionCase):
    def setUp(self):
        super().setUp()
        self.produce()
        if self.version < (4, 0):  # its quorum queues ignore priorities
            self.channel.queue_delete(self.queue)
            self.channel.queue_declare(self.queue, durable=True, arguments={"x-max-priority": 9})
        self.channel.confirm_delivery()

    def search(self, arrivals, *command, expect=0, **properties):
        """Publishes the next list of `arrivals` whenever the command starts to read a page."""
        pages = iter(arrivals)

        def publish(method_id, frame):
            if method_id == CONSUME and self.queue.encode() in frame and b"x-stream-offset" not in frame:
                self.publish(*next(pages, []), **properties)
                self.count()  # the queue has them when it answers
            return False
        return self.through_proxy(publish, *command, expect=expect)

    def select_behind_urgent_tasks(self, *command, **properties):
        self.publish(*numbers(20), *WANTED)
        return self.search([["urgent"] * 10], *command, "--match", "wanted", priority=9, **properties)

    def test_cancel(self):
        self.select_behind_urgent_tasks("cancel", "-y", self.queue)
        self.assertEqual(self.bodies(self.failed), WANTED)
        self.assertCountEqual(self.bodies(), numbers(20) + ["urgent"] * 10)

    def test_move(self):
        self.select_behind_urgent_tasks("move", self.queue, self.failed)
        self.assertEqual(self.bodies(self.failed), WANTED)

    def test_peek(self):
        self.assertEqual(self.select_behind_urgent_tasks("peek", self.queue)[0].count("wanted"), 5)

    def test_failed(self):
        command = ("failed", self.queue, "--failed-queue", self.queue, "rm", "all", "-y")
        self.assertEqual(self.select_behind_urgent_tasks(*command)[1], "5 deleted\n")

    def test_old_tasks_that_arrive_in_the_middle(self):
        self.publish(*numbers(20), *WANTED)
        self.search([[], ["urgent"] * 40], "move", "--match", "wanted", self.queue, self.failed, priority=9,
                    timestamp=1)
        self.assertEqual(self.bodies(self.failed), WANTED)

    def test_tasks_without_a_priority_that_overtake_low_ones(self):
        self.publish(*numbers(20), *WANTED, priority=1)
        self.search([["new"] * 10], "move", "--match", "wanted", self.queue, self.failed)
        self.assertEqual(self.bodies(self.failed), WANTED)

    def test_a_search_without_a_match_warns_if_it_has_read_arrivals(self):
        for command in (("cancel", "-y", self.queue), ("peek", self.queue), ("move", self.queue, self.failed)):
            for timestamp in (1, LATER):
                self.channel.queue_purge(self.queue)
                self.publish(*numbers(3), timestamp=timestamp)
                status = 75 if command[0] == "cancel" and timestamp == LATER else 0
                err = self.taskwire(*command, "--match", "wanted", expect=status)[1]
                self.assertEqual("lower priority" in err, timestamp == LATER, err)

    def test_cancel_fails_after_it_has_read_arrivals_unless_it_has_all_ids(self):
        for selection, status in ((["--match", "wanted"], 75), (["a", "b"], 75), (["a"], 0)):
            self.channel.queue_purge(self.queue)
            self.publish("wanted", message_id="a", timestamp=1)
            self.publish("new", timestamp=LATER)
            err = self.taskwire("cancel", "-y", self.queue, *selection, expect=status)[1]
            self.assertEqual("lower priority" in err, status == 75, err)
            self.assertEqual(self.bodies(self.failed), ["wanted"])

    def test_arrivals_with_the_priority_of_the_first_tasks(self):
        self.publish(*numbers(20), priority=9, timestamp=1)
        self.publish(*WANTED)
        self.search([["urgent"] * 10], "move", "--match", "wanted", self.queue, self.failed, priority=9,
                    timestamp=LATER)
        self.assertEqual(self.bodies(self.failed), WANTED)

    def remove_behind_new_failures(self, priority):
        headers = {"task-error": "new", "task-failed-at": datetime.datetime.fromtimestamp(LATER, datetime.UTC)}
        err = self.search([["urgent"] * 10], "failed", self.queue, "--failed-queue", self.queue, "rm", "all", "-y",
                          "--match", "wanted", priority=priority, headers=headers)[1]
        self.assertEqual(err, "5 deleted\n")

    def test_new_failures_with_a_low_priority(self):
        self.publish(*WANTED, priority=1)
        self.remove_behind_new_failures(priority=3)

    def test_new_failures_in_a_long_queue_of_their_priority(self):
        self.channel = self.connection.channel()  # without confirms, which would take too long
        self.publish(*numbers(1000), priority=9, timestamp=1)
        self.publish(*WANTED)
        self.until_count(1005)
        self.channel.confirm_delivery()
        self.remove_behind_new_failures(priority=9)

    def test_a_fast_clock_does_not_fail_a_search(self):
        self.publish("first", priority=9, timestamp=1)
        self.publish(*numbers(20), *WANTED, priority=9, timestamp=LATER)
        self.search(itertools.repeat(["new"] * 30), "move", "--match", "wanted", self.queue, self.failed,
                    priority=9, timestamp=LATER)
        self.assertEqual(self.bodies(self.failed), WANTED)

    def test_steady_arrivals(self):
        self.publish(*numbers(20), *WANTED)
        self.search(itertools.repeat(["urgent"] * 3), "move", "--match", "wanted", self.queue, self.failed, priority=9)
        self.assertEqual(self.bodies(self.failed), WANTED)

    def test_a_flood_ends_a_search_and_fails_it_unless_it_has_all_ids(self):
        self.channel = self.connection.channel()  # without confirms, which would take too long
        for message_id, status in (("urgent", 0), ("hidden", 75)):
            self.channel.queue_delete(self.queue)
            self.channel.queue_declare(self.queue, durable=True, arguments={"x-max-priority": 9})
            self.publish("", message_id="hidden")
            self.until_count(1)
            err = self.search([[""] * 10_010], "peek", "--id", message_id, self.queue, priority=9,
                              message_id="urgent", expect=status)[1]
            self.assertEqual("kept arriving" in err, status == 75)

    def test_ordinary_arrivals_are_not_read(self):
        self.publish(*numbers(20), *WANTED)
        self.search(itertools.repeat(["wanted-later"]), "move", "--match", "wanted", self.queue, self.failed)
        self.assertEqual(self.bodies(self.failed), WANTED)
        self.assertEqual([each for each in self.bodies() if each.isdigit()], numbers(20))

    def test_ordinary_arrivals_do_not_fail_a_search_among_priorities(self):
        self.publish(*["urgent"] * 10, priority=9)
        self.publish(*numbers(20), *WANTED)
        self.search(itertools.repeat(["new"] * 3), "move", "--match", "wanted", self.queue, self.failed)
        self.assertEqual(self.bodies(self.failed), WANTED)

    def test_arrivals_with_the_priority_of_all_other_tasks_are_not_read(self):
        self.publish(*numbers(20), *WANTED, priority=9, timestamp=int(time.time()))
        self.search(itertools.repeat(["wanted-later"]), "move", "--match", "wanted", self.queue, self.failed,
                    priority=9)
        self.assertEqual(self.bodies(self.failed), WANTED)

    def test_priorities_alone_keep_the_order(self):
        self.publish(*numbers(20), priority=9)
        self.peek("--match", "7")
        self.assertEqual(self.bodies(), numbers(20))


if __name__ == "__main__":
    worker_support.main()
