"""Format 10, of 0.9.0, as recorded on RabbitMQ 4.3: lease markers, the copy of a task with a TTL, retries whose delay
is not round, baggage, and rejects with the rest of an input file. Its other queues are those of format 8.

A message that the library has postponed has the form of a delayed task of format 8. One that it has saved after 15
requeues has the form of format 9.
"""
import datetime

import worker_support
from format2_test import HOUR_MS
from format8_test import ERROR, ID, death
from format9_test import LINE, Format9Case

TRACE = {"baggage": "user=alice,tier=gold", "traceparent": "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01"}
# The file of rejects for each kind of input after an early stop, and its tasks. The file keeps the input's line endings
# and byte order mark, and may lack the last delimiter.
REJECTS = {
    "-l": ("one\r\n two\nthree", ["one", " two", "three"]),
    "-0": ("one\n\0two\0three", ["one\n", "two", "three"]),
    "--jsonl": ('{"body":"a","id":"i"}\n{"body": "b"}', ["a", "b"]),
    "--csv": ('\ufeffpath;size\r\nsea.jpg;1\r\n"a;b.jpg";2',
              ['{"path":"sea.jpg","size":"1"}', '{"path":"a;b.jpg","size":"2"}']),
    "--records": ('{"id":1}\n{"id":2.50}\n', ['{"id":1}', '{"id":2.50}']),
}


def utc(seconds):
    return datetime.datetime.fromtimestamp(seconds, datetime.UTC)


class Format10Case(Format9Case):
    def declare_marker_queue(self):
        return self.declare_queue(self.queue + ".lease.markers", {
            "x-queue-type": "quorum", "x-dead-letter-exchange": "", "x-dead-letter-routing-key": "",
            **self.no_delivery_limit})


class LeaseMarkers(Format10Case):
    """A worker was killed while it had a lease."""

    def setUp(self):
        super().setUp()
        self.declare_work_queue()
        self.markers = self.declare_marker_queue()
        self.leave_counted(self.markers, "", {"taskwire-sequence": 2}, expiration="661000", timestamp=None,
                           message_id="01a2ff0c-7c05-763e-b435-48909f37e19e")

    def assert_waits_for_the_marker(self, *arguments):
        process = self.launch(*arguments, self.queue)
        self.hear(process, "may have left a long task in a lease")
        self.channel.queue_purge(self.markers)
        self.finish(process, 0)

    def test_wait_waits_for_the_marker(self):
        self.assert_waits_for_the_marker("wait")

    def test_exit_when_empty_waits_for_the_marker(self):
        self.assert_waits_for_the_marker("worker", "--exit-when-empty")

    def test_another_worker_adds_its_marker_and_removes_only_that(self):
        gate = self.gate()
        self.publish("long")
        worker = self.start("--poll", "--ack-deadline", "1s", "--max-tasks", "1", self.queue, "--shell", gate.shell())
        self.until_count(2, self.markers)
        gate.let_go()
        self.finish(worker, 0)
        self.assertEqual("01a2ff0c-7c05-763e-b435-48909f37e19e", self.next_message(self.markers)[0].message_id)
        self.assertEqual(0, self.count(self.markers))


class ReadyTasks(Format10Case):
    def setUp(self):
        super().setUp()
        self.declare_work_queue("classic")

    def leave_copy_with_ttl(self):
        self.leave(self.queue, "seen", {
            **self.route, **LINE, "task-seen-by": "8138296cf455@1799575372249", "taskwire-sequence": 2,
            "x-death-leaves-at": 1799578971214}, expiration="3598965", timestamp=1799575370)

    def test_copied_by_peek_with_a_ttl(self):
        self.leave_copy_with_ttl()
        self.assert_runs("seen", TASK_TIMESTAMP="1799575370", TASK_REDELIVERED="0")

    def test_another_peek_does_not_lengthen_the_ttl(self):
        self.leave_copy_with_ttl()
        self.assert_has({"id": ID, "body": "seen"}, *self.json_of("peek", "--json", self.queue))
        self.assertLessEqual(int(self.next_message(self.queue)[0].expiration), 3598965)

    def test_chained_with_baggage(self):
        following = self.declare_queue(self.queue + ".next", {"x-queue-type": "classic"})
        self.leave(self.queue, "a.png", {**TRACE, **LINE}, message_id=ID + ".1", timestamp=1799575344)
        self.taskwire("worker", "--once", "--then", following, self.queue, "cat")
        properties, body = self.next_message(following)
        self.assertEqual(b"a.png", body)
        self.assert_has(TRACE, properties.headers)


class Retries(Format10Case):
    """A retry whose delay is not round waits like a delayed task."""

    def setUp(self):
        super().setUp()
        self.declare_work_queue()

    def leave_retry(self, queue, failed_at, headers, **properties):
        when = utc(failed_at)
        self.leave(queue, "retried", {
            **self.failure(1, ERROR), "task-exit": 3, "task-failed-at": when, "task-first-failed-at": when,
            "task-history": f"{when:%FT%TZ} vm attempt 1: {ERROR}\n", **LINE, **headers},
            timestamp=failed_at, **properties)

    def leave_retry_of_77_minutes(self):
        waiting = self.declare_waiting(f"{self.queue}.retry.{HOUR_MS}", HOUR_MS)
        self.leave_retry(waiting, 1799575340, {"task-not-before": 1799579672023, "x-death-due-in": 731333},
                         expiration="3600000")
        self.until_count(1, waiting)

    def assert_is_retried(self, timestamp):
        self.assert_runs("retried", TASK_TIMESTAMP=timestamp, TASK_ATTEMPT="2", TASK_PREV_ERROR=ERROR)

    def test_listed(self):
        self.leave_retry_of_77_minutes()
        self.assert_has({"ready": 0, "waiting": 1}, self.status())
        self.assertRegex(self.taskwire("peek", "--retries", self.queue)[0], f"{ID} .* retried +{ERROR}")

    def test_moved_without_its_start_time(self):
        self.leave_retry_of_77_minutes()
        self.taskwire("move", "--retries", "--unchecked", self.queue)
        properties, body = self.next_message(self.queue)
        self.assertEqual((b"retried", None, 1), (body, properties.expiration, properties.headers["task-attempt"]))
        self.assertEqual(set(), {"task-not-before", "x-death-due-in"} & properties.headers.keys())

    def test_copied_by_peek(self):
        waiting = self.declare_waiting(f"{self.queue}.retry.{HOUR_MS}", HOUR_MS)
        self.leave_retry(waiting, 1799575372, {
            "task-not-before": 1799579858708, "task-seen-by": "f0a80e681c66@1799575372912", "taskwire-sequence": 2,
            "x-death-due-in": 886004, "x-death-leaves-at": 1799578973000}, expiration="3600088")
        self.until_count(1, waiting)
        self.taskwire("move", "--retries", "--unchecked", self.queue)
        self.assert_is_retried("1799575372")

    def test_back_from_its_first_retry_queue(self):
        waiting = self.declare_waiting(self.queue + ".retry.1000", 1000)
        expired = death(waiting, "expired", utc(1799575342))
        expired["x-death"][0]["original-expiration"] = "1000"
        self.leave_retry(self.queue, 1799575341, {"task-not-before": 1799575342834, "x-death-due-in": 612, **expired})
        self.assert_is_retried("1799575341")

    def test_in_its_second_retry_queue(self):
        waiting = self.declare_waiting(self.queue + ".retry.1000", 1000)
        self.leave_retry(waiting, 1799575375, {
            "task-not-before": 1799575379114, "taskwire-sequence": 2, "x-death-due-at": 1799575379500,
            "x-death-due-in": 1500})
        self.assert_is_retried("1799575375")


class Files(Format10Case):
    def test_rejects_with_the_rest_of_the_input(self):
        self.declare_work_queue("classic")
        for option, (left, bodies) in REJECTS.items():
            with self.subTest(option):
                self.taskwire("producer", option, self.queue, input=left, encoding="utf-8")
                self.assertEqual(bodies, self.bodies())


if __name__ == "__main__":
    worker_support.main()
