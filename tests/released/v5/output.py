"""What the tools of main eb07a5e print for programs, beyond v4: selected tasks, the list of `cancel`,
events, metrics and exit statuses. schedules.py has the output of `schedule`, and peers.py that of workers
in `status`.
"""
import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "v3"))
from support import WITHIN, Case, main, objects, v1  # noqa: E402
from v3 import output as v3  # noqa: E402


class Selections(Case):
    def setUp(self):
        super().setUp()
        self.declare_work_queue("classic")
        self.publish("to ann*", message_id="m-1")
        self.publish("to bob\n", message_id="m-2", headers={"customer": 7})
        self.publish("cc ann", message_id="m-3", reply_to="replies")

    def ids(self, *arguments, **options):
        return [each["id"] for each in objects(self.taskwire(*arguments, "--json", **options))]

    def test_what_each_option_selects(self):
        for options, ids in ((["--id", "m-3", "--id", "m-1"], ["m-1", "m-3"]), (["--id-file", "-"], ["m-2"]),
                             (["-H", "customer=7"], ["m-2"]), (["--reply-to", "replies"], ["m-3"]),
                             (["--match", "^to*b$"], ["m-2"]), (["--match", "n\\*"], ["m-1"]), (["--match", "."], []),
                             (["--match", "ann", "--reply-to", "replies"], ["m-3"])):
            with self.subTest(options):
                self.assertEqual(ids, self.ids("peek", *options, self.queue, stdin="m-2\n"))

    def test_move_and_failed(self):
        target = self.declare(self.queue + "-target", {"x-queue-type": "classic"})
        self.taskwire("move", "--unchecked", "-H", "customer=7", self.queue, target)
        self.assertEqual("m-2", self.take(target)[0].message_id)
        self.taskwire("cancel", "-y", "--match", "*", self.queue)
        self.assertEqual(["m-3"], self.ids("failed", self.queue, "ls", "--match", "^cc"))

    def test_a_missing_id_is_1(self):
        target = self.declare(self.queue + "-target", {"x-queue-type": "classic"})
        for arguments in (["peek", self.queue], ["cancel", self.queue], ["move", "--unchecked", self.queue, target]):
            with self.subTest(arguments[0]):
                self.taskwire(*arguments, "--id", "none", expect=1)


class Cancel(Case):
    def test_a_dry_run_lists_the_id_state_and_place(self):
        self.declare_work_queue("classic")
        waiting = self.declare_waiting(self.queue + ".retry.3600000", 3_600_000)
        self.publish("a", message_id="m-1")
        self.publish("b", message_id="m-2", headers={"task-not-before": v1.LATER})
        self.leave(waiting, "c", v1.FAILURE)
        self.until(lambda: self.count(waiting) == 1, "the retry")
        self.assertCountEqual(
            [f"m-1\tready\t{self.queue}", f"m-2\tdelayed\t{self.queue}", f"{v1.ID}\tretrying\t{waiting}"],
            self.taskwire("cancel", "--dry-run", "--match", "*", self.queue).splitlines())

    def test_the_event_of_a_cancelled_command(self):
        self.given("a")
        self.addCleanup(self.channel.queue_delete, self.queue + ".roll-call")
        worker = self.start("worker", "--once", "--log-format", "json", self.queue, "tail", "-f", "/dev/null")
        self.until(lambda: objects(self.taskwire("status", "--json", *WITHIN, self.queue))[0]["running"], "the task")
        self.taskwire("cancel", *WITHIN, self.queue, "m-1")
        [kept] = [each for each in objects(self.finish(worker, 1)[1]) if each["event"] == "kept"]
        self.assert_has({"task": "m-1", "queue": self.queue, "error": "cancelled"}, kept)

    def test_a_missing_queue_is_78(self):
        self.taskwire("cancel", self.queue, "m-1", expect=78)


class Worker(Case):
    request = v3.Worker.request

    def test_the_counts_of_waiting_and_failed_tasks(self):
        self.given("1", "1", "65")
        self.addCleanup(self.channel.queue_delete, self.queue + ".retry.3600000")
        self.start("worker", "--health", os.path.join(self.folder, "health"), "--retry", "1h", self.queue, "--shell",
                   "touch served; exit $(cat)")
        self.until(lambda: self.has_file("served"), "a task")
        samples = {"# TYPE taskwire_tasks_waiting gauge", f'taskwire_tasks_waiting{{queue="{self.queue}"}} 2',
                   "# TYPE taskwire_tasks_failed gauge", f'taskwire_tasks_failed{{queue="{self.queue}"}} 1'}
        self.until(lambda: samples <= set(self.request("GET", "/metrics")[1].splitlines()), samples)


if __name__ == "__main__":
    main()
