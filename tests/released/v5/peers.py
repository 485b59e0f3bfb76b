"""What the tools of main eb07a5e exchange beyond v4: the questions and answers of `cancel`, more
fields in the roll call, and the records of --shared-burst. pika plays the old tool, on either side.
"""
import json
import os
import sys
import uuid

import pika

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "v3"))
from support import WITHIN, main  # noqa: E402
from v3 import peers as v3  # noqa: E402
from v4 import peers as v4  # noqa: E402

HOLD = ("tail", "-f", "/dev/null")
NO_PROGRESS = {"refusal": "", "parts": 0, "leaving": 0, "ending": 0, "found": []}
ANSWER = v3.ANSWER | {
    "version": "0.4.0", "busy": 0, "consumers": 0, "running": 0, "prefetched": 0, "oldest_tasks": [],
    "waiting_for": None, "replies": False, "unanswered": {}, "lease_queues": []}


class NewWorker(v3.RollCall):
    join = v3.AnswersToAnOldStatus.join
    ask_until = v3.AnswersToAnOldStatus.ask_until


class AnswersToAnOldCancel(NewWorker):
    def ask(self, mode, **fields):
        """Returns the answer's object `cancel`."""
        question = {"id": "01a2b6a1-run", "mode": mode, "lifetime_ms": 600_000, "parts": 1, "received": {}, **fields}
        return self.ask_until(json.dumps({"cancel": question}))["cancel"]

    def assert_found(self, expected, progress):
        """`expected` says for each id whether the task is running."""
        self.assertEqual(sorted((task, repr(is_running)) for task, is_running in expected.items()),
                         sorted((each["id"], repr(each["running"])) for each in progress["found"]))

    def test_a_running_task_and_one_that_arrives_later(self):
        self.given("a", "b")
        self.join("--jobs", "3", self.queue, *HOLD)
        worker_id = self.ask_until("{}", running=2)["id"]
        self.assert_has(NO_PROGRESS, self.ask("cancel"))
        progress = self.ask("cancel", part=0, selection={"ids": ["m-1", "later", "last"]})
        self.assert_has({"refusal": "", "parts": 1, "leaving": 0, "ending": 1}, progress)
        self.assert_found({"m-1": True}, progress)
        self.ask_until("{}", running=1, failed=1)
        self.assert_found({"m-1": True}, self.ask("cancel"))  # until a question acknowledges it

        self.publish("c", message_id="later")
        self.ask_until("{}", running=1, failed=2)
        self.assert_found({"later": False}, self.ask("cancel", received={worker_id: 1}))
        self.until(lambda: self.ask("end", received={worker_id: 2})["ending"] == 0, "the end of the tasks")
        self.assert_found({}, self.ask("end", received={worker_id: 2}))
        self.publish("d", message_id="last")
        self.ask_until("{}", running=2, failed=2)
        failed = [self.take(self.queue + ".failed")[0] for _ in range(2)]
        self.assertEqual([("m-1", "cancelled"), ("later", "cancelled")],
                         [(each.message_id, each.headers["task-error"]) for each in failed])

    def test_find_reports_each_kind_of_selection_and_cancels_nothing(self):
        self.given("to ann")
        self.publish("to bob", message_id="m-2", headers={"customer": 7})
        self.publish("to cy", message_id="m-3", reply_to="replies")
        self.join("--jobs", "3", self.queue, *HOLD)
        self.ask_until("{}", running=3)
        for selection, tasks in (({"match": "^to*n$"}, ["m-1"]), ({"headers": {"customer": "7"}}, ["m-2"]),
                                 ({"reply_to": ["replies"]}, ["m-3"]), ({"ids": ["m-1"], "match": "bob"}, [])):
            with self.subTest(selection):
                progress = self.ask("find", id=str(uuid.uuid4()), part=0, selection=selection)
                self.assert_found(dict.fromkeys(tasks, True), progress)
                self.assertEqual(0, progress["ending"])
        self.assert_has({"running": 3, "failed": 0}, self.ask_until("{}"))

    def test_a_selection_applies_when_its_last_part_has_come(self):
        self.given("a", "b")
        self.join("--jobs", "2", self.queue, *HOLD)
        self.ask_until("{}", running=2)
        for _ in range(2):  # a question is safe to repeat
            self.assert_has(NO_PROGRESS | {"parts": 1}, self.ask("cancel", parts=2, part=0, selection={"ids": ["m-1"]}))
        progress = self.ask("cancel", parts=2, part=1, selection={"ids": ["m-2"]})
        self.assert_has({"parts": 2, "ending": 2}, progress)
        self.assert_found({"m-1": True, "m-2": True}, progress)

    def test_a_selection_expires(self):
        self.given()
        self.join(self.queue, *HOLD)
        self.assertEqual(1, self.ask("cancel", lifetime_ms=0, part=0, selection={"ids": ["m-1"]})["parts"])
        self.publish("a", message_id="m-1")
        self.ask_until("{}", running=1, failed=0)

    def test_a_refusal(self):
        self.given("a")
        self.join("--no-cancel", self.queue, *HOLD)
        self.ask_until("{}", running=1)
        self.assertRegex(self.ask("cancel", part=0, selection={"ids": ["m-1"]})["refusal"], ".")
        self.assert_has({"running": 1, "failed": 0}, self.ask_until("{}"))


class AnswersToAnOldStatus(NewWorker):
    def test_a_worker_without_replies_counts_the_calls(self):
        self.given("a", "b", reply_to=self.queue + ".reply.01a2b6a1-4c1e-7d0a-9a53-2f6f3c1d8e77")
        self.join(self.queue, "true")
        self.assert_has({"replies": False, "unanswered": {"01a2b6a1-4c1e-7d0a-9a53": 2}}, self.ask_until("{}", done=2))

    def test_a_worker_with_replies_that_shares_its_stderr(self):
        self.given("a")
        self.join("--reply", "--share-stderr", self.queue, "--shell", "echo 42% >&2; exec tail -f /dev/null")
        self.assert_has({"replies": True, "unanswered": {}}, self.ask_until("{}", running=1))
        self.until(lambda: self.ask_until("{}")["oldest_tasks"][0].get("stderr") == "42%", "the line of stderr")


class SharedBurst(NewWorker):
    def test_old_and_new_workers_count_each_others_records(self):
        """Two starts in any hour."""
        starts = self.queue + ".shared-rate.starts"
        for name in (self.queue + ".shared-rate", self.queue + ".shared-rate.waiting", starts):
            self.declare(name, v4.LIMIT_QUEUE)
        self.channel.basic_publish("", starts, "", pika.BasicProperties(
            headers={"taskwire-sequence": 1}, delivery_mode=2, expiration="3601000"), mandatory=True)
        self.given("a", "b")
        worker = self.join("--shared-rate", "4/2h", "--shared-burst", "2", self.queue, "cat")
        self.ask_until("{}", done=1, waiting_for="--shared-rate 4/2h")
        worker.terminate()
        self.assertEqual("a", self.finish(worker)[0])
        for properties, _ in (self.take(starts), self.take(starts)):
            self.assertEqual(2, properties.delivery_mode)
            self.assertAlmostEqual(v4.HOUR_MS, int(properties.expiration), delta=v4.HOUR_MS / 10)


class OldWorker(v3.RollCall):
    """Is in the roll call, and holds the running task m-1. It answers only by direct reply-to."""

    def setUp(self):
        super().setUp()
        self.given()
        self.fields, self.refusal, self.parts, self.requests, self.found = {}, "", [], [], []
        self.declare_roll_call()
        self.worker = self.connection.channel()
        self.worker.basic_consume(self.roll_call, self.answer, auto_ack=True)

    def answer(self, _channel, _method, properties, question):
        self.assertTrue(properties.reply_to.startswith(v3.DIRECT_REPLY + "."), properties.reply_to)
        answer = ANSWER | {"failed_queue": self.queue + ".failed"} | self.fields
        if request := json.loads(question).get("cancel"):
            answer["cancel"] = self.progress_after(request)
        self.worker.basic_publish("", properties.reply_to, json.dumps(answer), pika.BasicProperties(
            content_type="application/json", correlation_id=properties.correlation_id))

    def progress_after(self, request):
        self.assertIn(request["mode"], ("find", "cancel", "end"))
        self.assertGreater(request["lifetime_ms"], 0)
        self.requests.append(request)
        if self.refusal:
            return NO_PROGRESS | {"refusal": self.refusal}
        if "selection" in request and request["part"] == len(self.parts):
            self.parts.append(request["selection"])
            if len(self.parts) == request["parts"]:
                self.found = [{"id": "m-1", "running": True}]
        return NO_PROGRESS | {"parts": len(self.parts), "found": self.found[request["received"].get(ANSWER["id"], 0):]}

    def cancel(self, *arguments, **options):
        return self.taskwire("cancel", *WITHIN, self.queue, *arguments, **options)

    def assert_one_run(self, mode):
        modes = [each["mode"] for each in self.requests]
        self.assertEqual([mode] * modes.index("end") + ["end"] * modes.count("end"), modes)
        [run_id] = {each["id"] for each in self.requests}
        self.assertIsInstance(run_id, str)
        self.assertEqual({ANSWER["id"]: 1}, self.requests[-1]["received"])

    def test_cancel_sends_no_field_that_it_would_refuse_in_a_selection(self):
        self.cancel("m-1", "-H", "customer=7", "--reply-to", "replies", "--match", "^to*")
        self.assertEqual([{"ids": ["m-1"], "headers": {"customer": "7"}, "reply_to": ["replies"], "match": "^to*"}],
                         self.parts)
        self.assert_one_run("cancel")

    def test_a_dry_run_only_finds(self):
        self.assertEqual("m-1\trunning\tapp-1:48211\n", self.cancel("--dry-run", "m-1"))
        self.assert_one_run("find")

    def test_each_part_of_a_long_selection_has_the_filters(self):
        ids = ["m-1", *(f"{number:0200}" for number in range(500))]
        self.cancel("--id-file", "-", "--match", "a", stdin="\n".join(ids), expect=1)
        self.assertEqual({len(self.parts)}, {each["parts"] for each in self.requests})
        self.assertCountEqual(ids, [each for part in self.parts for each in part["ids"]])
        self.assertEqual({"a"}, {part["match"] for part in self.parts})

    def test_after_a_refusal_an_id_is_1_and_a_filter_is_75(self):
        self.refusal = "it has --no-cancel"
        self.cancel("m-1", expect=1)
        self.cancel("-y", "--match", "*", expect=75)

    def test_status_as_json(self):
        fields = {"replies": False, "unanswered": {"01a2b6a1-4c1e-7d0a-9a53": 2}}
        self.fields = fields | {"running": 1, "oldest_tasks": [{"id": "m-1", "age_ms": 410, "stderr": "42%"}]}
        [worker] = json.loads(self.taskwire("status", "--json", *WITHIN, self.queue))["workers"]
        self.assert_has(fields, worker)
        self.assert_has({"id": "m-1", "stderr": "42%"}, worker["oldest_tasks"][0])

    def test_a_producer_gives_up_on_a_task_that_it_has_run_without_a_reply(self):
        producer = self.start("producer", "--wait", self.queue, "a")
        replies = self.take(self.queue)[0].reply_to
        self.addCleanup(self.channel.queue_delete, replies)
        self.fields = {"unanswered": {replies.rpartition(".")[2][:23]: 1}}
        self.finish(producer, 75)


if __name__ == "__main__":
    main()
