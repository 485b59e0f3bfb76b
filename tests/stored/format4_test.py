"""Format 4, of commit 53e62da (0.3.0): scheduled runs and the history of a schedule, moved tasks, bounded reply
queues, and the queues and records of shared limits. format4_test.cpp has the replies that the library reads.
"""
import pathlib

import worker_support
from format1_test import FAILURE, ID
from format3_test import Format3Case
from stored_support import short_hash
from worker_support import until

RUN_ID, RUN_TIME = "5d1c0a7be3f2946c-20270328T010000Z", "2027-03-28T01:00:00Z"
LIMIT_QUEUE = {"x-queue-type": "quorum", "x-expires": 259_200_000}
HISTORY, MARKER = "taskwire.schedule.history", "taskwire.schedule.marker"
START_OF_2023 = 1672531200
YEARLY = "1 1 2 2 7f 0 1 UTC"
# Each WHEN in Europe/Berlin, and the text that stands for it in the key of its entry.
CANONICAL = {
    "@every 90s": "90",
    "@hourly": "1 ffffff fffffffe 1ffe 7f 0 0 Europe/Berlin",
    "@daily": "1 1 fffffffe 1ffe 7f 0 1 Europe/Berlin",
    "@midnight": "1 1 fffffffe 1ffe 7f 0 1 Europe/Berlin",
    "@weekly": "1 1 fffffffe 1ffe 1 0 1 Europe/Berlin",
    "@monthly": "1 1 2 1ffe 7f 0 1 Europe/Berlin",
    "@annually": "1 1 2 2 7f 0 1 Europe/Berlin",
    "30 2 * * mon-fri": "40000000 4 fffffffe 1ffe 3e 0 1 Europe/Berlin",
    "*/20 4/8 4-12/4 jan,3 7": "10000100001 101010 1110 a 1 1 0 Europe/Berlin",
}


class Format4Case(Format3Case):
    def key(self, canonical, body):
        return short_hash(f"{canonical}\n{self.queue}\n{body}")

    def declare_state(self):
        self.declare_queue(self.state, {
            "x-queue-type": "quorum", "x-single-active-consumer": True, "x-dead-letter-exchange": "",
            "x-dead-letter-routing-key": self.state, **self.no_delivery_limit})

    def leave_state(self, kind, body):
        self.store(self.state, body, type=kind, delivery_mode=2)

    def check_keys(self, canonical_texts, zone):
        """Checks that each entry finds the last run that a history has under its key."""
        bodies = {when: f'{{"n": {number}}} 5% # text' for number, when in enumerate(canonical_texts)}
        self.leave_state(HISTORY, "1\n" + "".join(
            f"{self.key(text, bodies[when])} 1577836799 1640995200\n" for when, text in canonical_texts.items()))
        entries = pathlib.Path(self.folder.name, "entries")
        entries.write_text(f"# a comment\n\nCRON_TZ={zone}\n" + "".join(
            f"{when}  {self.queue}\t{body}\n" for when, body in bodies.items()))
        found = self.json_of("schedule", "--status", "--json", "--file", entries, expect=1)
        self.assertEqual([(when, "overdue", "202") for when in bodies],
                         [(each["when"], each["state"], str(each["last_run"])[:3]) for each in found])

    def leave_start(self, expiration):
        """Leaves the queues of a shared rate with the record of one start. Returns the queue of the records."""
        *_, starts = [self.declare_queue(f"{self.queue}.shared-{ending}", LIMIT_QUEUE)
                      for ending in ("rate", "rate.waiting", "rate.starts")]
        self.store(starts, "", headers={"taskwire-sequence": 1}, delivery_mode=2, expiration=expiration)
        self.until_count(1, starts)
        return starts


class Tasks(Format4Case):
    def setUp(self):
        super().setUp()
        self.declare_work_queue("classic")

    def test_a_scheduled_run_and_its_retry(self):
        for attempt, failure in (("1", {}), ("2", FAILURE)):
            self.store(self.queue, "report", message_id=RUN_ID, delivery_mode=2, timestamp=1806195600,
                       headers={"scheduled-at": RUN_TIME, "taskwire-sequence": 1, **failure})
            body, found = self.run_task()
            self.assertEqual(("report", attempt, RUN_ID, RUN_TIME), (
                body, found["TASK_ATTEMPT"], found["TASK_ID"], found["TASK_SCHEDULED_AT"]))

    def test_a_call_whose_reply_queue_refuses_when_full(self):
        replies = self.declare_reply_queue({
            "x-queue-type": "classic", "x-expires": 86_400_000, "x-overflow": "reject-publish"})
        self.leave(self.queue, "called", {}, reply_to=replies, correlation_id="1")
        self.taskwire("worker", "--reply", "--once", self.queue, "cat")
        properties, body = self.next_message(replies)
        self.assertEqual((b"called", "1"), (body, properties.correlation_id))
        self.assert_has({"reply-task-id": ID, "reply-status": 0}, properties.headers)

    def test_moved(self):
        self.leave(self.queue, "moved", {"task-exchange": "", "task-routing-key": "mails", "task-redelivered": True})
        self.assert_has({"TASK_ATTEMPT": "1", "TASK_REDELIVERED": "1", "TASK_ROUTING_KEY": "mails",
                         "TASK_QUEUE": self.queue}, self.run_left_task()[1])


class SharedLimits(Format4Case):
    def setUp(self):
        super().setUp()
        self.declare_work_queue("classic")
        self.leave(self.queue, "task", {})

    def test_the_queues_of_shared_jobs(self):
        for ending in ("jobs", "jobs.waiting"):
            self.declare_queue(f"{self.queue}.shared-{ending}", LIMIT_QUEUE)
        self.assertEqual("task", self.run_left_task("--shared-jobs", "1")[0])

    def test_the_record_of_the_last_start_holds_a_slow_rate(self):
        starts = self.leave_start("3600020")
        worker = self.launch("worker", "--once", "--shared-rate", "1/h", self.queue, "cat")
        self.until_worker(waiting_for="--shared-rate 1/h", running=0, done=0)
        self.channel.queue_purge(starts)
        self.assertEqual(b"task", self.finish(worker, 0)[0])


class Schedules(Format4Case):
    def setUp(self):
        super().setUp()
        self.declare_work_queue("classic")
        self.declare_state()

    def test_the_highest_revision_is_continued(self):
        key = self.key(YEARLY, "report")
        self.leave_state(HISTORY, f"5\n{key} 1577836799 1577836799\n")
        self.leave_state(MARKER, "")
        self.leave_state(HISTORY, f"7\n0123456789abcdef 1500000000 1600000000\n{key} 1577836799 1640995200\n")
        self.leave_state(MARKER, "01a2b6a1-4c1e-7d0a-9a53-2f6f3c1d8e77")
        self.leave_state(HISTORY, f"6\n{key} 1577836799 1577836800\n")
        self.run_scheduler("--catch-up", "all", "@yearly", self.queue, "report")
        properties, body = self.next_message(self.queue)
        self.assertEqual((b"report", key + "-20230101T000000Z", "2023-01-01T00:00:00Z"),
                         (body, properties.message_id, properties.headers["scheduled-at"]))

        bodies = []
        self.channel.basic_consume(self.state, lambda _channel, _method, _properties, body: bodies.append(body))
        until(lambda: any(b"\n0123456789abcdef 1500000000 1600000000\n" in each and int(each.split()[0]) > 7
                          for each in bodies),
              "a new history that keeps the entry of another scheduler",
              lambda: self.connection.process_data_events(0.02))

    def test_the_keys_of_entries(self):
        self.check_keys(CANONICAL, "Europe/Berlin")


if __name__ == "__main__":
    worker_support.main()
