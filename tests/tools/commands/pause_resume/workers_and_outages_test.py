"""taskwire pause and resume: what workers do, also during a memory alarm and after a broker restart."""
import json

import worker_support
from admin_support import WITHIN, AdminCase
from scripted_broker import CLOSE, DECLARE, DECLARE_EXCHANGE, DECLARE_OK, Server, closing, method, short
from worker_support import OwnBrokerCase, until

ECHO = ("echo", "{}")


class Pause(AdminCase):
    def setUp(self):
        super().setUp()
        self.addCleanup(self.channel.exchange_delete, self.queue + ".paused")

    def test_running_tasks_finish_and_no_other_starts(self):
        gate = self.gate()
        self.produce("a", "b", "c")
        worker = self.start(self.queue, "--shell", f"{gate.shell()}; cat")
        gate.await_begun()
        self.assertIn("1 worker confirmed that; 1 still running", self.taskwire("pause", self.queue)[1])
        self.until_status(running=1, other_consumers=0)
        gate.let_go(3)
        self.until_status(ready=2, running=0, paused=True, consumers=0)
        answer = self.status(*WITHIN)["workers"][0]
        self.assertEqual((answer["done"], answer["not_ready"]), (1, f"queue '{self.queue}' is paused"))
        self.taskwire("resume", self.queue)
        self.assertEqual(worker.stdout.read(6), b"a\nb\nc\n")

    def test_a_pause_charges_no_task_of_a_worker_at_full_speed(self):
        self.taskwire("producer", "--create", self.queue, input="task\n" * 20_000)
        worker = self.start("--stay-open", "--prefetch", "64", "--max-crashes", "1", "--exit-when-empty", self.queue,
                            "--shell", 'while read -r ticket _; do echo "task-done $ticket 0"; done')
        self.until_status(workers=1)
        for _ in range(3):
            self.taskwire("pause", self.queue)
            self.until_status(running=0, prefetched=0)
            self.taskwire("resume", self.queue)
        self.assertRegex(self.finish_backlog(worker, 0)[1], "20 ?000 ok, 0 failed")

    def test_only_the_paused_queue_of_a_worker_stops(self):
        other = self.queue + "-other"
        self.addCleanup(self.channel.queue_delete, other)
        self.produce("paused")
        self.taskwire("pause", self.queue)
        self.taskwire("producer", "--create", other, "active")
        worker = self.start("--queue", f"{self.queue},{other}", "--", *ECHO)
        self.assertEqual(worker.stdout.readline(), b"active\n")
        self.until_status(ready=1, workers=1)
        report, = json.loads(self.taskwire("status", "--json", *WITHIN, other)[0])["workers"]
        self.assertIsNone(report["not_ready"])
        self.taskwire("resume", self.queue)
        self.assertEqual(worker.stdout.readline(), b"paused\n")

    def test_it_names_the_consumers_that_may_not_obey(self):
        self.produce()
        self.connection.channel().basic_consume(self.queue, lambda *_: None)
        self.assertIn("1 consumer of", self.taskwire("pause", self.queue)[1])

    def test_a_worker_without_the_roll_call_finds_out_by_itself(self):
        self.produce("task")
        self.taskwire("pause", self.queue)
        worker = self.start("--no-roll-call", self.queue, *ECHO)
        self.hear(worker, "is paused")
        self.until_status(ready=1)
        self.taskwire("resume", self.queue)
        self.assertEqual(worker.stdout.readline(), b"task\n")

    def test_a_missing_queue_is_a_typo(self):
        self.assertIn("does not exist", self.taskwire("pause", self.queue, expect=78)[1])

    def test_a_change_that_the_broker_does_not_answer_has_an_unknown_outcome(self):
        purge, delete_exchange = (50, 30), (40, 20)
        for arguments, request in ((["pause"], DECLARE_EXCHANGE), (["resume"], delete_exchange),
                                   (["purge", "-y"], purge)):
            server = Server({DECLARE: lambda channel: method(channel, DECLARE_OK, short(b"q") + bytes(8)),
                             request: lambda _: closing(CLOSE, 0, 541, b"INTERNAL_ERROR")})
            self.addCleanup(server.stop)
            self.broker = server.url
            self.assertIn("outcome is unknown", self.taskwire(*arguments, "q", expect=75)[1])


class BadDay(AdminCase, OwnBrokerCase):
    def test_during_an_alarm_a_pause_arrives_late_and_nothing_is_read(self):
        self.produce(*["task"] * 1000)
        worker = self.start(self.queue, "sleep", "0.2")
        self.until_status(workers=1)
        self.node.do("ctl", "set_vm_memory_high_watermark", "0.00001")
        self.addCleanup(self.node.do, "ctl", "set_vm_memory_high_watermark", "0.4")
        until(lambda: "did not answer" in self.taskwire("status", self.queue)[0], "the alarm")
        self.assertIn("within a minute", self.taskwire("pause", self.queue)[1])
        self.assertIn("no task was read", self.taskwire("peek", self.queue, expect=75)[1])
        self.assertIn("no task was read", self.taskwire("move", self.queue, self.failed, expect=75)[1])
        self.hear(worker, "is paused")

    def test_a_pause_holds_through_a_restart_and_for_a_later_worker(self):
        self.produce()
        workers = [self.start(self.queue, *ECHO)]
        self.until_status(workers=1)
        self.taskwire("pause", self.queue)
        self.produce("a", "b")
        self.node.do("restart")
        workers.append(self.start(self.queue, *ECHO))
        self.until_status(workers=2, paused=True, ready=2, consumers=0)
        self.assertEqual([(each["paused"], each["done"]) for each in self.status(*WITHIN)["workers"]],
                         [(True, 0)] * 2)
        self.taskwire("resume", self.queue)
        until(lambda: sum(each["done"] for each in self.status()["workers"]) == 2, "both tasks")


if __name__ == "__main__":
    worker_support.main()
