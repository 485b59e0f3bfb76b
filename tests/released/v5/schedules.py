"""What main eb07a5e added to `taskwire schedule`: named entries and their state, relative days, --ttl,
--status and metrics.
"""
import hashlib
import itertools
import json
import os
import signal
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "v3"))
from support import Case, main, objects  # noqa: E402
from v4 import schedules as v4  # noqa: E402

START_OF_2020, START_OF_2022 = 1577836800, 1640995200
# Each WHEN in UTC, and the text that stands for it in the key of its entry.
CANONICAL = {
    "0 8 L * *": "1 100 1 1ffe 7f 0 1 UTC",
    "0 8 * * mon#1": "1 100 fffffffe 1ffe 200 0 1 UTC",
    "0 8 ? * friL": "1 100 fffffffe 1ffe 20000000000000 0 1 UTC",
}


def short_hash(text):
    return hashlib.sha256(text.encode()).hexdigest()[:16]


class Schedules(Case):
    request = v4.Schedules.request
    key = v4.Schedules.key
    declare_state = v4.Schedules.declare_state
    store = v4.Schedules.store
    start_scheduler = v4.Schedules.start_scheduler
    is_ready = v4.Schedules.is_ready
    stop = v4.Schedules.stop
    read_history = v4.Schedules.read_history

    def setUp(self):
        super().setUp()
        self.state = self.queue + ".schedule"
        self.named, self.unnamed = short_hash(f"name\n{self.queue}\nsales"), self.key(v4.YEARLY, "report")
        self.loaded = f"{self.named}.loaded.{short_hash(v4.YEARLY)}"
        self.entry = ["--name", "sales", "@yearly", self.queue, "report"]
        self.revisions = itertools.count(100, 100)  # above those that the tools write meanwhile
        self.given()
        self.declare_state()

    def given_runs_up_to_2022(self, notes=None):
        """The state of the named entry. `notes` has the times of further keys."""
        notes = notes or {self.loaded: START_OF_2020}
        lines = [f"{key} {START_OF_2020} {START_OF_2022}" for key in (
            self.named, self.unnamed, self.unnamed + ".named")]
        lines += [f"{key} {time} {time}" for key, time in notes.items()]
        self.store(v4.HISTORY, f"{next(self.revisions)}\n" + "".join(each + "\n" for each in sorted(lines)))

    def status(self, *arguments, expect):
        return objects(self.taskwire("schedule", "--status", "--json", *arguments, expect=expect))

    def test_a_named_entry_continues_an_old_history_with_another_body(self):
        self.given_runs_up_to_2022()
        log = self.stop(self.start_scheduler("--catch-up", "all", "--ttl", "1h", *self.entry[:-1], "edited"))
        task = self.named + "-20230101T000000Z"
        self.assert_has({"task": task, "name": "sales"}, next(each for each in log if each["event"] == "published"))
        properties, body = self.take(self.queue)
        self.assertEqual((b"edited", task, "3600000"), (body, properties.message_id, properties.expiration))

        edited = self.key(v4.YEARLY, "edited")
        ranges = self.read_history()[1]
        self.assertLessEqual({self.named, edited, edited + ".named"},
                             {key for key, after, until in ranges if after < v4.START_OF_2023 <= until})
        self.assertIn(self.loaded, [key for key, after, until in ranges if after == until])

    def test_the_notes_of_an_old_scheduler(self):
        loaded = {self.loaded: START_OF_2020}
        other_times = {f"{self.named}.loaded.{short_hash('90')}": START_OF_2020}
        for notes, state, next_run in (
                (loaded, "overdue", "2023-01-01T00:00:00Z"),
                (loaded | {self.named + ".since": v4.START_OF_2023 + 1}, "overdue", "2024-01-01T00:00:00Z"),
                (loaded | {self.named + ".removed": START_OF_2022}, "unscheduled", None),
                (other_times, "unscheduled", None),
                (other_times | {self.loaded.replace(".loaded.", ".served."): START_OF_2022}, "overdue", None)):
            with self.subTest(notes):
                self.given_runs_up_to_2022(notes)
                self.assert_has({"name": "sales", "line": None, "when": "@yearly", "queue": self.queue, "state": state,
                                 "last_run": "2022-01-01T00:00:00Z", **({"next_run": next_run} if next_run else {})},
                                *self.status(*self.entry, expect=1))

    def test_a_reload_notes_a_removed_entry(self):
        self.given_runs_up_to_2022()
        self.write("entries", f"sales: @yearly {self.queue} report\n")
        scheduler = self.start_scheduler("--file", "entries")
        self.write("entries", f"@yearly {self.queue} other\n")
        scheduler.send_signal(signal.SIGHUP)
        self.until(lambda: json.loads(self.tool(
            scheduler.args[0], "schedule", "--status", "--json", *self.entry)[1])["state"] == "unscheduled", "the note")
        self.stop(scheduler)
        self.assertLessEqual({self.named + ".removed", self.unnamed + ".removed"},
                             {key for key, _, _ in self.read_history()[1]})

    def test_the_keys_and_the_status_of_relative_days(self):
        self.write("entries", "".join(f"{when} {self.queue} report\n" for when in CANONICAL))
        self.stop(self.start_scheduler("--file", "entries"))
        for line, (when, found) in enumerate(zip(CANONICAL, self.status("--file", "entries", expect=0), strict=True)):
            self.assert_has({"name": None, "line": line + 1, "when": when, "last_run": None, "state": "ok"}, found)
        keys = {key for key, _, _ in self.read_history()[1]}
        self.assertEqual([], [when for when, text in CANONICAL.items() if self.key(text, "report") not in keys])

    def test_the_runs_of_relative_days(self):
        self.assertEqual(["2027-02-28T08:00:00Z", "2027-03-01T08:00:00Z", "2027-02-26T08:00:00Z"], [
            self.taskwire("schedule", "--next", "1", "--from", "2027-02-10", when).split()[0] for when in CANONICAL])

    def test_skipped_runs_and_metrics(self):
        self.given_runs_up_to_2022()
        scheduler = self.start_scheduler("--catch-up", "none", *self.entry)
        last_run = "taskwire_schedule_last_run_timestamp_seconds"
        samples = {f"# TYPE {last_run} gauge", f'{last_run}{{queue="{self.queue}",entry="sales"}} {START_OF_2022}',
                   "# TYPE taskwire_schedule_reload_failed gauge", "taskwire_schedule_reload_failed 0"}
        self.until(lambda: samples <= set(self.request("GET", "/metrics")[1].splitlines()), samples)
        self.assertEqual(["sales"], [each["name"] for each in self.stop(scheduler) if each["event"] == "skipped"])


if __name__ == "__main__":
    main()
