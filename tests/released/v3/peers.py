"""What the tools of main 96ad1a8 exchange with each other: replies, the roll call and the pause
marker. pika plays the old tool, on either side. Headers and fields may be added.
"""
import json
import socket
import uuid

import pika

from support import WITHIN, Case, main, objects, v1

REPLY_QUEUE = {"x-queue-type": "classic", "x-expires": 86_400_000}
DIRECT_REPLY = "amq.rabbitmq.reply-to"
ANSWER = {
    "id": "01a2b6a1-4c1e-7d0a-9a53-2f6f3c1d8e77", "host": "app-1", "pid": 48211, "version": "0.2.1", "slots": 4,
    "busy": 3, "not_ready": None, "consumers": 1, "running": 2, "prefetched": 5, "done": 5310, "retried": 24,
    "failed": 7, "paused": False, "queue_unavailable": False,
    "oldest_tasks": [{"id": "m-1", "age_ms": 2100}, {"id": "m-2", "age_ms": 410}], "retry_delays_ms": [7_654_321]}


class Peers(Case):
    def listen_for_direct_replies(self):
        """Returns the list that receives them."""
        replies = []
        self.channel.basic_consume(DIRECT_REPLY, lambda _, __, *reply: replies.append(reply), auto_ack=True)
        return replies


class RepliesToAnOldProducer(Peers):
    def reply_queue(self):
        return self.declare(f"{self.queue}.reply.{uuid.uuid4()}", REPLY_QUEUE)

    def test_success_and_permanent_failure(self):
        replies = self.reply_queue()
        self.given(b"\xff\n", correlation_id="1", reply_to=replies)
        self.publish("fail", message_id="m-2", correlation_id="2", reply_to=replies, headers={"task-attempt": 1})
        self.taskwire("worker", "--reply", "--max-tasks", "2", "--retry", "1h", self.queue, "--shell",
                      'cat; [ "$TASK_ID" = m-1 ] || { echo why >&2; exit 3; }', expect=1)
        found = {each[0].correlation_id: each for each in (self.take(replies), self.take(replies))}
        properties, body = found["1"]
        self.assertEqual((b"\xff\n", 2), (body, properties.delivery_mode))
        self.assert_has({"reply-task-id": "m-1", "reply-status": 0, "reply-attempt": 1}, properties.headers)
        self.assertFalse({"taskwire-error", "reply-stderr"} & properties.headers.keys())
        properties, body = found["2"]
        self.assertEqual(b"fail", body)
        self.assert_has({"reply-task-id": "m-2", "reply-status": 3, "reply-attempt": 2, "reply-stderr": "why\n",
                         "taskwire-error": "exit status 3: why"}, properties.headers)

    def test_a_handler_replies_directly_under_the_id_of_the_task(self):
        replies = self.listen_for_direct_replies()
        self.given("21", reply_to=DIRECT_REPLY)
        self.taskwire("worker", "--reply", "--stay-open", "--once", self.queue, "--shell",
                      'while read -r ticket n; do echo $((2 * n)); echo "task-done $ticket 0"; done')
        properties, body = self.until(lambda: replies, "the reply")[0]
        self.assertEqual(("m-1", b"42\n"), (properties.correlation_id, body))

    def test_a_task_whose_producer_has_gone_is_done(self):
        self.given("a", correlation_id="1", reply_to=f"{self.queue}.reply.{uuid.uuid4()}")
        self.assertEqual("", self.taskwire("worker", "--reply", "--once", self.queue, "cat"))
        self.assertEqual(0, self.count(self.queue))


class RepliesOfAnOldWorker(Peers):
    def wait(self, *options, count, stdin=""):
        """Starts a producer, and returns it with the properties of its tasks. Like a worker, this
        consumes from the queue and holds the tasks."""
        self.given()
        tasks = []
        self.channel.basic_consume(self.queue, lambda _, __, properties, ___: tasks.append(properties))
        producer = self.start("producer", "--wait", self.queue, *options, stdin=stdin)
        self.until(lambda: len(tasks) == count, "the tasks")
        self.addCleanup(self.channel.queue_delete, tasks[0].reply_to)
        return producer, tasks

    def reply(self, task, body, headers):
        self.channel.basic_publish("", task.reply_to, body, pika.BasicProperties(
            headers={"taskwire-sequence": 1, "reply-task-id": task.message_id, **headers}, delivery_mode=2,
            correlation_id=task.correlation_id), mandatory=True)

    def test_results_as_json(self):
        producer, tasks = self.wait("--print", "json", "--keep-order", count=3, stdin="a\n\nb\nc\n")
        self.assertTrue(tasks[0].reply_to.startswith(self.queue + ".reply."), "permissions name this prefix")
        self.reply(tasks[2], "", {"taskwire-error": "crash: 3 workers died", "reply-attempt": 1})
        self.reply(tasks[1], "part", {"taskwire-error": "exit status 65: why", "reply-status": 65,
                                      "reply-attempt": 2, "reply-stderr": "why\n"})
        self.reply(tasks[0], b"\xff", {"reply-status": 0, "reply-attempt": 1})
        done, failed, crashed = objects(self.finish(producer, 1)[0])
        self.assert_has({"task": 1, "line": 1, "id": tasks[0].message_id, "ok": True, "status": 0, "attempt": 1,
                         "output": "\ufffd", "output_base64": "/w==", "stderr": ""}, done)
        self.assertIsNone(done.get("error"))
        self.assert_has({"task": 2, "line": 3, "id": tasks[1].message_id, "ok": False, "status": 65, "attempt": 2,
                         "output": "part", "stderr": "why\n", "error": "exit status 65: why"}, failed)
        self.assert_has({"task": 3, "ok": False, "status": None, "error": "crash: 3 workers died"}, crashed)

    def test_the_first_result_of_each_task_is_printed_unchanged(self):
        producer, tasks = self.wait("a", "b", count=2)
        for task, output in ((tasks[1], "two"), (tasks[1], "again"), (tasks[0], "one\n")):
            self.reply(task, output, {"reply-status": 0, "reply-attempt": 1})
        self.assertIn(self.finish(producer)[0], ("twoone\n", "one\ntwo"))

    def test_a_missing_result_is_75_and_its_task_is_in_the_rejects(self):
        producer, _ = self.wait("--rejects", "left", count=1, stdin="a\n")
        producer.terminate()
        self.finish(producer, 75)
        self.assertEqual("a\n", self.read("left"))


class RollCall(Peers):
    def setUp(self):
        super().setUp()
        self.roll_call, self.marker = self.queue + ".roll-call", self.queue + ".paused"
        self.addCleanup(self.channel.queue_delete, self.roll_call)
        self.addCleanup(self.channel.exchange_delete, self.marker)

    def declare_roll_call(self):
        """The broker refuses this if the queue exists with other arguments."""
        return self.channel.queue_declare(self.roll_call, durable=True, auto_delete=True,
                                          arguments={"x-queue-type": "classic", "x-expires": 60_000}).method

    def declare_marker(self):
        self.channel.exchange_declare(self.marker, "fanout", durable=True, internal=True)

    def has_marker(self):
        try:
            with self.connection.channel() as other:
                other.exchange_declare(self.marker, passive=True)
        except pika.exceptions.ChannelClosedByBroker as refusal:
            self.assertEqual(404, refusal.reply_code)
            return False
        return True

    def consumers(self):
        return self.channel.queue_declare(self.queue, passive=True).method.consumer_count


class AnswersToAnOldStatus(RollCall):
    def join(self, *arguments):
        """Starts a worker, and awaits its consumer on the queue that an old worker has declared."""
        self.answers = self.listen_for_direct_replies()
        self.declare_roll_call()
        worker = self.start("worker", *arguments)
        self.until(lambda: self.declare_roll_call().consumer_count == 1, "the worker to join the roll call")
        return worker

    def ask_until(self, question, **expected):
        def ask():
            number = uuid.uuid4().hex
            self.channel.basic_publish("", self.roll_call, question, pika.BasicProperties(
                reply_to=DIRECT_REPLY, correlation_id=number), mandatory=True)
            properties, body = self.until(lambda: self.answers, "an answer").pop()
            self.assertEqual(number, properties.correlation_id)
            answer = json.loads(body)
            return all(answer[name] == value for name, value in expected.items()) and answer
        return self.until(ask, f"an answer with {expected}")

    def test_the_fields_of_an_answer(self):
        self.given("0", "0", "0", "65", "65", "3")
        self.addCleanup(self.channel.queue_delete, self.queue + ".retry.3600000")
        worker = self.join("--jobs", "2", "--retry", "1h,2h", self.queue, "--shell",
                           'status=$(cat); [ "$status" = hold ] && exec tail -f /dev/null; exit "$status"')
        self.ask_until("{}", done=3, failed=2, retried=1, running=0)
        self.publish("hold", message_id="held")
        answer = self.ask_until('{"paused":false}', running=1, not_ready=None)
        self.assert_has({"host": socket.gethostname(), "pid": worker.pid, "slots": 2, "busy": 1, "prefetched": 0,
                         "paused": False, "queue_unavailable": False, "retry_delays_ms": [3_600_000, 7_200_000]},
                        answer)
        self.assertEqual({name: type(value) for name, value in ANSWER.items()},
                         {name: type(answer[name]) for name in ANSWER})
        self.assertTrue(answer["id"] and answer["version"])
        self.assertEqual([("held", int)], [(each["id"], type(each["age_ms"])) for each in answer["oldest_tasks"]])
        self.ask_until("{}", id=answer["id"], consumers=self.consumers())

    def test_a_pause_and_a_resume_are_announced(self):
        self.given("before ")
        worker = self.join("--max-tasks", "2", self.queue, "cat")
        self.ask_until("{}", paused=False, done=1)
        self.declare_marker()
        self.assertIsInstance(self.ask_until('{"paused":true}', paused=True, consumers=0)["not_ready"], str)
        self.publish("after")
        self.assert_has({"paused": True, "running": 0, "done": 1}, self.ask_until('{"paused":true}'))
        self.resume()
        self.assertEqual("before after", self.finish(worker)[0])

    def test_a_worker_that_starts_later_finds_the_marker(self):
        self.given("task")
        self.declare_marker()
        worker = self.join("--once", self.queue, "cat")
        self.assert_has({"running": 0, "done": 0}, self.ask_until("{}", paused=True))
        self.assertEqual(1, self.count(self.queue))
        self.resume()
        self.assertEqual("task", self.finish(worker)[0])

    def resume(self):
        self.channel.exchange_delete(self.marker)
        self.channel.basic_publish("", self.roll_call, '{"paused":false}', pika.BasicProperties(
            reply_to=DIRECT_REPLY, correlation_id="resume"))


class AnswersOfAnOldWorker(RollCall):
    def setUp(self):
        super().setUp()
        self.given()
        self.is_paused = False
        self.declare_roll_call()
        self.channel.basic_consume(self.roll_call, self.answer, auto_ack=True)
        self.worker = self.connection.channel()
        self.worker.basic_qos(prefetch_count=1)
        self.worker.basic_consume(self.queue, lambda *_: None)

    def answer(self, _channel, _method, properties, question):
        """It answers only by direct reply-to, and checks the marker only if the question disagrees."""
        self.assertTrue(properties.reply_to.startswith(DIRECT_REPLY + "."), properties.reply_to)
        if json.loads(question).get("paused") is (not self.is_paused):
            self.is_paused = self.has_marker()
        self.worker.basic_publish("", properties.reply_to, json.dumps(ANSWER | {"paused": self.is_paused}),
                                  pika.BasicProperties(content_type="application/json",
                                                       correlation_id=properties.correlation_id))

    def status(self):
        return json.loads(self.taskwire("status", "--json", *WITHIN, self.queue))

    def test_status_as_json(self):
        waiting = self.declare_waiting(self.queue + ".retry.7654321", 7_654_321)
        failed = self.declare(self.queue + ".failed", {"x-queue-type": "classic"})
        for queue, count in ((self.queue, 5), (waiting, 1), (failed, 3)):
            for _ in range(count):
                self.leave(queue, "task", v1.FAILURE)
        self.until(lambda: [self.count(each) for each in (self.queue, waiting, failed)] == [4, 1, 3], "the counts")
        found = self.status()
        self.assert_has({"queue": self.queue, "state": "available", "ready": 4, "running": 2, "prefetched": 5,
                         "waiting": 1, "failed": 3, "paused": False, "consumers": 1, "other_consumers": 0,
                         "silent_workers": 0}, found)
        [worker] = found["workers"]
        self.assert_has({name: ANSWER[name] for name in ANSWER.keys() - {"oldest_tasks"}}, worker)
        self.assertEqual([("m-1", 2100), ("m-2", 410)],
                         [(each["id"], each["age_ms"]) for each in worker["oldest_tasks"]])

    def test_pause_and_resume_reach_it(self):
        self.taskwire("pause", *WITHIN, self.queue)
        self.assertTrue(self.is_paused)
        self.declare_marker()  # an old `pause` declares it again
        self.taskwire("resume", *WITHIN, self.queue)
        self.assertEqual((False, False), (self.is_paused, self.has_marker()))

    def test_an_old_pause_is_shown_and_ended(self):
        self.declare_marker()
        self.assertIs(True, self.status()["paused"])
        self.taskwire("resume", *WITHIN, self.queue)
        self.assertFalse(self.has_marker())


if __name__ == "__main__":
    main()
