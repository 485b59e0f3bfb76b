"""Format 5, of commit eb07a5e (0.4.0): cancelled tasks, copies within a retry queue, the records of --shared-burst,
and the history of named entries and relative days.
"""
import itertools
import time

import worker_support
from format1_test import FAILURE, ID, LATER, WHEN
from format2_test import HOUR_MS
from format4_test import HISTORY, START_OF_2023, YEARLY, Format4Case
from stored_support import short_hash

SEEN = {"task-seen-by": "d5a23a3e3e87"}
CANCELLED = {
    "task-attempt": 0, "task-error": "cancelled", "task-exchange": "", "task-failed-at": WHEN,
    "task-first-failed-at": WHEN, "task-history": "2026-12-22T14:45:36Z vm attempt 0: cancelled\n",
    "task-host": "vm"}
START_OF_2020, START_OF_2022 = 1577836800, 1640995200
# Each WHEN in UTC, and the text that stands for it in the key of its entry.
CANONICAL = {
    "0 8 L * *": "1 100 1 1ffe 7f 0 1 UTC",
    "0 8 * * mon#1": "1 100 fffffffe 1ffe 200 0 1 UTC",
    "0 8 ? * friL": "1 100 fffffffe 1ffe 20000000000000 0 1 UTC",
}


class Tasks(Format4Case):
    def setUp(self):
        super().setUp()
        self.declare_work_queue("classic")

    def retry_queue(self):
        return self.declare_waiting(f"{self.queue}.retry.{HOUR_MS}", HOUR_MS)

    def test_cancelled_before_its_first_attempt(self):
        self.leave_counted(self.failed, "cancelled", CANCELLED | self.origin)
        self.assert_has({"id": ID, "attempts": 0, "error": "cancelled"},
                        *self.json_of("failed", self.queue, "ls", "--json"))
        self.taskwire("failed", self.queue, "retry", "all", "--error", "^cancelled")
        body, found = self.run_left_task()
        self.assertEqual(("cancelled", "1"), (body, found["TASK_ATTEMPT"]))

    def test_cancelled_while_it_was_delayed(self):
        self.addCleanup(self.channel.queue_delete, self.queue + ".retry.86400000")
        self.leave_counted(self.failed, "delayed", CANCELLED | self.origin | {"task-not-before": LATER})
        self.taskwire("failed", self.queue, "retry", ID)
        self.assertEqual([ID, "delayed"], self.taskwire("cancel", "--dry-run", self.queue, ID)[0].split()[:2])

    def test_copied_within_their_retry_queue_and_due(self):
        waiting, copied = self.retry_queue(), SEEN | {"x-death-leaves-at": 1600000000000}
        self.leave(waiting, "retry", FAILURE | self.origin | copied, expiration="1")
        self.leave(waiting, "delayed", copied | {"task-not-before": 1600000000000}, expiration="1")
        out, _ = self.taskwire("worker", "--max-tasks", "2", self.queue, "--shell", 'echo "$TASK_ATTEMPT $(cat)"')
        self.assertEqual(["1 delayed", "2 retry"], sorted(out.splitlines()))

    def test_a_further_copy_keeps_the_end_of_the_wait(self):
        waiting, end_ms = self.retry_queue(), int(time.time() * 1000) + HOUR_MS // 2
        headers = {"task-not-before": LATER, "x-death-due-in": 1_800_000, "x-death-leaves-at": end_ms}
        self.leave_counted(waiting, "delayed", SEEN | headers, expiration="3599907")
        self.taskwire("cancel", self.queue, "another", expect=1)
        properties, _ = self.next_message(waiting)
        self.assert_has(headers, properties.headers)
        self.assertAlmostEqual(HOUR_MS / 2, int(properties.expiration), delta=HOUR_MS / 10)

    def test_a_retry_that_is_moved_keeps_its_attempt(self):
        self.leave_counted(self.retry_queue(), "retry", FAILURE | self.origin, expiration="3488738")
        self.taskwire("move", "--retries", "--unchecked", self.queue)
        properties, _ = self.next_message(self.queue)
        self.assertIsNone(properties.expiration)
        self.assert_has({"task-attempt": 1, "task-error": "exit status 3: why", **self.origin}, properties.headers)


class SharedBurst(Format4Case):
    def test_a_record_counts_as_one_of_two_starts_in_an_hour(self):
        self.declare_work_queue("classic")
        self.leave_start("3601000")
        self.publish("a", "b")
        worker = self.launch("worker", "--shared-rate", "4/2h", "--shared-burst", "2", self.queue, "cat")
        self.until_worker(done=1, waiting_for="--shared-rate 4/2h")
        worker.terminate()
        self.assertEqual(b"a", self.finish(worker, 0)[0])


class Schedules(Format4Case):
    def setUp(self):
        super().setUp()
        self.named, self.unnamed = short_hash(f"name\n{self.queue}\nsales"), self.key(YEARLY, "report")
        self.loaded = f"{self.named}.loaded.{short_hash(YEARLY)}"
        self.entry = ["--name", "sales", "@yearly", self.queue, "report"]
        self.revisions = itertools.count(100, 100)  # above those that the tools write meanwhile
        self.declare_work_queue("classic")
        self.declare_state()

    def given_runs_up_to_2022(self, notes=None):
        """The state of the named entry. `notes` has the times of further keys."""
        notes = notes or {self.loaded: START_OF_2020}
        lines = [f"{key} {START_OF_2020} {START_OF_2022}" for key in (
            self.named, self.unnamed, self.unnamed + ".named")]
        lines += [f"{key} {time} {time}" for key, time in notes.items()]
        self.leave_state(HISTORY, f"{next(self.revisions)}\n" + "".join(each + "\n" for each in sorted(lines)))

    def test_a_named_entry_continues_its_history_with_another_body(self):
        self.given_runs_up_to_2022()
        self.run_scheduler("--catch-up", "all", *self.entry[:-1], "edited")
        properties, body = self.next_message(self.queue)
        self.assertEqual((b"edited", self.named + "-20230101T000000Z"), (body, properties.message_id))

    def test_the_notes_of_a_named_entry(self):
        loaded = {self.loaded: START_OF_2020}
        other_times = {f"{self.named}.loaded.{short_hash('90')}": START_OF_2020}
        for notes, state, next_run in (
                (loaded, "overdue", "2023-01-01T00:00:00Z"),
                (loaded | {self.named + ".since": START_OF_2023 + 1}, "overdue", "2024-01-01T00:00:00Z"),
                (loaded | {self.named + ".removed": START_OF_2022}, "unscheduled", None),
                (other_times, "unscheduled", None),
                (other_times | {self.loaded.replace(".loaded.", ".served."): START_OF_2022}, "overdue", None)):
            with self.subTest(notes):
                self.given_runs_up_to_2022(notes)
                self.assert_has({"name": "sales", "line": None, "when": "@yearly", "queue": self.queue, "state": state,
                                 "last_run": "2022-01-01T00:00:00Z", **({"next_run": next_run} if next_run else {})},
                                *self.json_of("schedule", "--status", "--json", *self.entry, expect=1))

    def test_the_keys_of_relative_days(self):
        self.check_keys(CANONICAL, "UTC")


if __name__ == "__main__":
    worker_support.main()
