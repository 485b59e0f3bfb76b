#!/usr/bin/env python3
"""A command whose last acknowledgements are lost with its connection reports no success."""
import worker_support
from admin_support import AdminCase
from scripted_broker import ACK


class LostAcks(AdminCase):
    def setUp(self):
        super().setUp()
        self.produce("task1", "task2")

    def lose_acks(self, *arguments):
        return self.through_proxy(lambda method_id, _: method_id == ACK, *arguments, expect=75)[1]

    def test_move(self):
        self.assertIn("may be in both queues", self.lose_acks("move", self.queue, self.failed))
        self.until_count(2)
        self.until_count(2, self.failed)

    def test_cancel(self):
        self.assertIn("may still run", self.lose_acks("cancel", "-y", "--match", "task", self.queue))

    def test_peek(self):
        self.assertIn("may be there twice", self.lose_acks("peek", "--copy", self.queue))

    def test_failed(self):
        self.taskwire("move", self.queue, self.failed)
        for action, doubt in ((["retry", "all"], "may be in both queues"), (["rm", "all", "-y"], "which are left"),
                              (["ls"], "may be there twice")):
            self.until_count(2, self.failed)
            self.assertIn(doubt, self.lose_acks("failed", self.queue, *action))


if __name__ == "__main__":
    worker_support.main()
