#!/usr/bin/env python3
"""Selecting tasks with --id, --match and similar options works alike in peek, move, failed and cancel."""
import json
import os
import subprocess

import worker_support
from method_proxy import MethodProxy
from selection_support import SelectionCase, numbers


class Selection(SelectionCase):
    def setUp(self):
        super().setUp()
        self.target = self.queue + "-target"
        for each in (self.target, self.target + ".failed"):
            self.addCleanup(self.channel.queue_delete, each)

    def move(self, *options, **more):
        return self.taskwire("move", "--create", *options, self.queue, self.target, **more)[1]

    def test_every_command_selects_the_same_tasks(self):
        self.produce()
        self.channel.confirm_delivery()
        for options, expected in ((["--id", "m1", "--id", "m4"], "14"), (["--id-file", "-"], "25"),
                                  (["-H", "odd=1"], "135"), (["--reply-to", "r0"], "03"),
                                  (["--match", "^3$", "-H", "odd=1"], "3")):
            for n in range(6):
                self.publish(str(n), message_id=f"m{n}", reply_to=f"r{n % 3}", headers={"odd": n % 2})
            ids = {"input": "m2 \r\n\nm5\n"}
            listed = self.taskwire("failed", self.queue, "--failed-queue", self.queue, "--json", *options, **ids)[0]
            self.assertEqual([json.loads(each)["id"][1] for each in listed.splitlines()], list(expected))
            self.assertEqual(self.peek(*options, **ids), list(expected))
            self.move(*options, **ids)
            self.assertEqual(self.bodies(self.target), list(expected))
            self.assertEqual(self.bodies(), [each for each in numbers(6) if each not in expected])

    def beside(self, intruder, *command, expect):
        """Calls `intruder` after `command` has counted the tasks and before it reads one. Returns the stderr."""
        proxy = MethodProxy(self.broker)
        self.addCleanup(proxy.stop)
        intruders = [intruder]

        def intrude(method_id, frame):
            if self.starts_a_pass(method_id, frame) and intruders:
                intruders.pop()()
            return False

        proxy.refuses = intrude
        arguments = [proxy.url if each == self.broker else each for each in self.program(*command)]
        done = subprocess.run(arguments, capture_output=True, text=True, timeout=worker_support.PATIENCE_S)
        self.assertEqual((done.returncode, intruders), (expect, []), done.stderr)
        return done.stderr

    def test_a_search_reports_another_pass_but_not_an_earlier_one_or_a_worker(self):
        def search():
            self.peek("--match", "nothing")

        def work():
            self.work("--max-tasks", "2", self.queue, "true")

        self.produce("--queue-type", "classic", *numbers(30))
        self.channel.confirm_delivery()
        for command in (["peek", self.queue], ["move", "--create", self.queue, self.target],
                        ["cancel", "-y", self.queue]):
            self.assertIn("another command", self.beside(search, *command, "--match", "x", expect=75))
            self.assertNotIn("another command", self.beside(work, *command, "--match", "x", expect=0))
            self.publish(b"wanted", message_id="wanted")
            self.beside(search, *command, "--id", "wanted", expect=0)

    def test_the_limit_counts_selected_tasks_and_the_others_keep_their_order(self):
        self.produce(*numbers(300))
        self.move("--match", "7$", "-n", "2")
        self.assertEqual(self.bodies(self.target), ["7", "17"])
        self.assertEqual(self.run_all(), [each for each in numbers(300) if each not in ("7", "17")])

    def test_a_selection_without_a_match_says_so_and_takes_nothing(self):
        self.produce()
        self.publish(b"a", message_id="12345")
        self.until_count(1)
        for command in (["peek", self.queue], ["move", "--create", self.queue, self.target],
                        ["failed", self.queue, "--failed-queue", self.queue, "rm", "all", "-y"]):
            for options in (["--match", "b"], ["--id-file", os.devnull]):
                self.assertIn("matches the selection", self.taskwire(*command, *options)[1])
            self.assertIn("has the id '1234'", self.taskwire(*command, "--id-file", "-", input="1234", expect=1)[1])
        self.assertEqual(self.bodies(), ["a"])

    def test_other_messages_of_a_foreign_queue_are_not_rewritten(self):
        self.given(*"abc")
        self.move("--match", "b")
        self.until_count(2)
        self.assertEqual([(body, properties.headers) for _, properties, body in (self.take(), self.take())],
                         [(b"a", None), (b"c", None)])

    def test_settings_of_producers_neither_select_nor_create(self):
        self.produce("a")
        settings = os.environ | {"TASKWIRE_CREATE": "true", "TASKWIRE_HEADER": "a=b"}
        self.assertEqual(self.peek(env=settings), ["a"])
        self.taskwire("move", self.queue, self.target, env=settings, expect=78)


if __name__ == "__main__":
    worker_support.main()
