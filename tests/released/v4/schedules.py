"""`taskwire schedule` of main 53e62da: its entries, its state, its runs and its output. That release
refuses a state queue with other arguments, types of message or fields, so none may be added.
"""
import hashlib
import os
import sys

import pika

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "v3"))
from support import Case, main, objects  # noqa: E402
from v3 import output as v3  # noqa: E402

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


class Schedules(Case):
    request = v3.Worker.request

    def setUp(self):
        super().setUp()
        self.state = self.queue + ".schedule"

    def key(self, canonical, body):
        return hashlib.sha256(f"{canonical}\n{self.queue}\n{body}".encode()).hexdigest()[:16]

    def declare_state(self):
        """The broker refuses this if the queue exists with other arguments."""
        is_4 = not self.connection._impl.server_properties["version"].startswith("3.")
        self.declare(self.state, {
            "x-queue-type": "quorum", "x-single-active-consumer": True, "x-dead-letter-exchange": "",
            "x-dead-letter-routing-key": self.state, **({"x-delivery-limit": -1} if is_4 else {})})

    def store(self, kind, body):
        self.channel.basic_publish("", self.state, body, pika.BasicProperties(type=kind, delivery_mode=2),
                                   mandatory=True)

    def start_scheduler(self, *arguments):
        """Returns when it has published the runs that are due, and has stored its history."""
        address = os.path.join(self.folder, "health")
        scheduler = self.start("schedule", "--health", address, "--log-format", "json", *arguments)
        self.until(lambda: scheduler.poll() is not None or self.is_ready(), "the first turn")
        return scheduler

    def is_ready(self):
        try:
            return self.request("GET", "/ready") == (200, "ok\n")
        except (FileNotFoundError, ConnectionError):
            return False

    def stop(self, scheduler):
        """Returns its log."""
        scheduler.terminate()
        return objects(self.finish(scheduler)[1])

    def read_history(self):
        """Takes a turn as an old scheduler. Returns the highest revision, and its (key, after, until)."""
        messages, histories = [], []
        self.channel.basic_consume(self.state, lambda _, __, properties, body: messages.append(
            (properties.type, body.decode())), auto_ack=True)
        self.store(MARKER, "")
        self.until(lambda: messages, "the turn")
        self.store(MARKER, "end")
        self.until(lambda: (MARKER, "end") in messages, "the marker")
        for kind, body in messages:
            if kind != MARKER:
                self.assertEqual(HISTORY, kind)
                self.assertRegex(body, r"\A\d+\n(\S+ \d+ \d+\n)*\Z")
                revision, *lines = body.splitlines()
                histories.append((int(revision), [(key, int(after), int(until))
                                                  for key, after, until in map(str.split, lines)]))
        return max(histories)

    def given_runs_up_to_2022(self):
        """The state of `@yearly QUEUE report`, with an outdated history on either side. Returns its key."""
        self.given()
        self.declare_state()
        key = self.key(YEARLY, "report")
        self.store(HISTORY, f"5\n{key} 1577836799 1577836799\n")
        self.store(MARKER, "")
        self.store(HISTORY, f"7\n0123456789abcdef 1500000000 1600000000\n{key} 1577836799 1640995200\n")
        self.store(MARKER, "01a2b6a1-4c1e-7d0a-9a53-2f6f3c1d8e77")
        self.store(HISTORY, f"6\n{key} 1577836799 1577836800\n")
        return key

    def test_it_continues_an_old_history(self):
        key = self.given_runs_up_to_2022()
        log = self.stop(self.start_scheduler("--catch-up", "all", "@yearly", self.queue, "report"))
        task, time = key + "-20230101T000000Z", "2023-01-01T00:00:00Z"
        self.assert_has({"level": "info", "task": task, "queue": self.queue, "scheduled_at": time},
                        next(each for each in log if each["event"] == "published"))
        properties, body = self.take(self.queue)
        self.assertEqual((b"report", task, 2), (body, properties.message_id, properties.delivery_mode))
        self.assert_has({"scheduled-at": time}, properties.headers)

        revision, ranges = self.read_history()
        self.assertGreater(revision, 7)
        self.assertIn(("0123456789abcdef", 1500000000, 1600000000), ranges, "the entry of another scheduler")
        self.assertIn(key, [each for each, after, until in ranges if after < START_OF_2023 <= until])

    def test_an_old_scheduler_finds_its_entries_in_a_new_history(self):
        self.given()
        bodies = {when: f'{{"n": {number}}} 5% # text' for number, when in enumerate(CANONICAL)}
        self.write("entries", "# a comment\n\nCRON_TZ=Europe/Berlin\n" + "".join(
            f"{when}  {self.queue}\t{body}\n" for when, body in bodies.items()))
        self.start_scheduler("--file", "entries").kill()
        self.declare_state()
        keys = {key for key, _, _ in self.read_history()[1]}
        self.assertEqual([], [when for when, body in bodies.items() if self.key(CANONICAL[when], body) not in keys])

    def test_skipped_runs_routes_and_metrics(self):
        self.given_runs_up_to_2022()
        scheduler = self.start_scheduler("@yearly", self.queue, "report")
        self.assertEqual((200, "ok\n"), self.request("GET", "/live"))
        metrics = self.request("GET", "/metrics")[1].splitlines()
        [skipped] = [each for each in self.stop(scheduler) if each["event"] == "skipped"]
        self.assert_has({"level": "warning", "queue": self.queue, "first": "2023-01-01T00:00:00Z",
                         "last": f"{2022 + skipped['count']}-01-01T00:00:00Z"}, skipped)
        for name, kind, value in (("published_total", "counter", 1), ("skipped_total", "counter", skipped["count"]),
                                  ("entries", "gauge", 1), ("connected", "gauge", 1), ("ready", "gauge", 1)):
            self.assertIn(f"# TYPE taskwire_schedule_{name} {kind}", metrics)
            self.assertIn(f"taskwire_schedule_{name} {value}", metrics)

    def test_the_next_runs_start_with_their_times(self):
        out = self.taskwire("schedule", "--next", "2", "--from", "2027-03-27", "--tz", "Europe/Berlin", "30 2 * * *")
        self.assertEqual([["2027-03-27T01:30:00Z", "2027-03-27T02:30:00+01:00"],
                          ["2027-03-28T01:00:00Z", "2027-03-28T03:00:00+02:00"]],
                         [line.split()[:2] for line in out.splitlines()])


if __name__ == "__main__":
    main()
