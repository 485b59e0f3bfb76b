#!/usr/bin/env python3
"""The JSON fields, metrics, derived ids and exit statuses that the manual documents for programs."""
import hashlib
import json
import pathlib
import re
import socket
import subprocess

import pika

import worker_support
from admin_support import WITHIN
from fields_support import FieldsCase, objects
from harness.paths import TASKWIRE, TOOLS
from worker_support import PATIENCE_S, until

TASK = {"body": "text", "id": "m-1", "type": "mail", "content_type": "text/plain",
        "content_encoding": "utf-8", "correlation_id": "c", "reply_to": "r", "app_id": "a",
        "priority": 3, "timestamp": 1798242014, "headers": {"colour": "red", "sizes": [1, 2.5]}}


class OutputCase(FieldsCase):
    rungs_ms = (3_600_000,)

    def given_task(self):
        """Returns what the producer prints."""
        return self.json_of("producer", "--create", "--jsonl", "--print", "json", self.queue, input=json.dumps(TASK))

    def until_metrics(self, samples, *arguments):
        """Starts a subcommand with --health, and returns it when its metrics have these lines."""
        address = pathlib.Path(self.folder.name, "health")
        process = self.launch(arguments[0], "--health", address, *arguments[1:])
        lines = set()

        def has_samples():
            lines.clear()
            lines.update(subprocess.run([TASKWIRE, "check", f"unix:{address}:/metrics"], capture_output=True,
                                        text=True, timeout=PATIENCE_S).stdout.splitlines())
            return lines >= samples
        try:
            until(has_samples, "the metrics")
        finally:
            self.assertEqual(set(), samples - lines)
        return process


class Producer(OutputCase):
    def test_a_confirmed_line_file_and_binary_id(self):
        self.assert_has({"task": 1, "line": 1, "id": "m-1", "size": 4}, *self.given_task())
        pathlib.Path(self.folder.name, "a.txt").write_text("text")
        self.assert_has({"task": 1, "file": "a.txt", "size": 4},
                        *self.json_of("producer", "--print", "json", self.queue, "-f", "a.txt", cwd=self.folder.name))
        line = '{"body":"x","id":"\\ufffd\\u0001","delivery":{"id_base64":"gAE="}}\n'
        self.assert_has({"id": "\ufffd\x01", "id_base64": "gAE="},
                        *self.json_of("producer", "--print", "json", "--jsonl", self.queue, input=line))

    def test_a_dry_run(self):
        self.assert_has(TASK, *self.json_of("producer", "--dry-run", "--jsonl", "--print", "json",
                                            input=json.dumps(TASK)))

    def test_results(self):
        self.declare()
        self.launch("worker", "--reply", "--retry", "none", self.queue, "--shell",
                    r'[ "$(cat)" = a ] && exec printf "\377"; printf part; echo why >&2; exit 3')
        done, failed = self.json_of("producer", "--wait", "--keep-order", "--print", "json", "--id", "line",
                                    self.queue, input="a\n\nb\n", expect=1)
        self.assert_has({"task": 1, "line": 1, "id": "1", "ok": True, "status": 0, "attempt": 1, "output": "\ufffd",
                         "output_base64": "/w==", "stderr": ""}, done)
        self.assert_has({"task": 2, "line": 3, "id": "3", "ok": False, "status": 3, "attempt": 1, "output": "part",
                         "stderr": "why\n", "error": "exit status 3: why"}, failed)

    def test_the_bodies_of_rows_and_records(self):
        """Byte for byte, because `--id sha256` derives ids from them."""
        for options, text, bodies in (
                (["--csv"], 'path,size\r\n"a,""b"".jpg",007\r\n', '{"path":"a,\\"b\\".jpg","size":"007"}\n'),
                (["--csv", "--no-header", "--separator", "tab"], "a\tb\n", '{"1":"a","2":"b"}\n'),
                (["--csv", "--header-line", "2", "--columns", "x,y"], "title\na;b\n1;2\n", '{"x":"1","y":"2"}\n'),
                (["--csv", "--ragged"], "a,b\n1,2\n3\n4,5,6\n",
                 '{"a":"1","b":"2"}\n{"a":"3","b":""}\n{"a":"4","b":"5","3":"6"}\n'),
                (["--csv", "--encoding", "windows-1252"], "a,b\n\u00e9,1\n", '{"a":"\u00c3\u00a9","b":"1"}\n'),
                (["--records"], '[{"id": 1, "price": 1.50}, "a.png"]', '{"id":1,"price":1.50}\na.png\n'),
                (["--records-at", ".data.items"], '{"data": {"items": ["a.png", {"n": 1.50}]}}', 'a.png\n{"n":1.50}\n'),
                (["--records-at", '.p[0]."a.b"'], '{"p": [{"a.b": [1]}]}\n{"p": [{"a.b": [2]}]}\n', "1\n2\n"),
                (["--csv", "--quoting", "auto"], 'a,b\n"1", "x"\n', '{"a":"1","b":"x"}\n'),
                (["--csv", "--quoting", "on"], 'a,b\n"1", "x"\n', '{"a":"1","b":" \\"x\\""}\n'),
                (["--csv", "--quoting", "off"], 'a,b\n"1","x\n', '{"a":"\\"1\\"","b":"\\"x"}\n')):
            with self.subTest(options=options):
                self.assertEqual(bodies, self.taskwire("producer", "--dry-run", *options, input=text)[0])


class Worker(OutputCase):
    def test_a_task_as_a_line(self):
        for command in (["worker", "--jsonl", "--once"], ["peek", "--json"]):
            self.given_task()
            self.until_count(1)
            [found] = self.json_of(*command, self.queue)
            self.assert_has(TASK, found)
            self.assert_has({"exchange": "", "routing_key": self.queue}, found["delivery"])

    def test_the_event_and_the_listing_of_a_failed_task(self):
        self.given_task()
        _, err = self.taskwire("worker", "--once", "--retry", "none", "--log-format", "json", self.queue, "--shell",
                               "echo why >&2; exit 3", expect=1)
        failure = {"exit": 3, "error": "exit status 3: why"}
        self.assert_has({"task": "m-1", "attempt": 1, "queue": self.queue, **failure},
                        *(each for each in objects(err) if each["event"] == "kept"))
        self.until_count(1, self.failed)
        [row] = self.json_of("failed", self.queue, "ls", "--json", "--body")
        self.assert_has({"id": "m-1", "attempts": 1, **failure, "body_size": 4, "type": "mail",
                         "sent_at": "2026-12-25T23:40:14Z", "body": "text"}, row)
        self.assertRegex(row["failed_at"], r"^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\dZ$")
        self.assertIsInstance(row["headers"]["task-failed-at"], int)

    def test_the_program_has_the_name_of_each_event_in_the_reference(self):
        """Most events take an outage or a lease to occur; other suites provoke those."""
        tables = (TOOLS / "docs/reference.md").read_text(encoding="utf-8").split("\n\n")
        [table] = [each for each in tables if "| `result_not_sent` |" in each]
        events = [name for row in table.splitlines() for name in re.findall(r"`(\w+)`", row.split("|")[1])]
        self.assertGreater(len(events), 20)
        program = pathlib.Path(TASKWIRE).read_bytes()
        self.assertEqual([], [each for each in events if each.encode() + b"\0" not in program])

    def test_the_id_of_a_chained_task_whose_parent_has_a_long_id(self):
        target = self.queue + "-next"
        self.channel.queue_declare(target, durable=True)
        self.addCleanup(self.channel.queue_delete, target)
        self.given("a", message_id="x" * 129)
        self.taskwire("worker", "--once", "--then", target, self.queue, "cat")
        self.assertEqual("0ec9eb33e74510bcdd1f2ea55206e82f21649c5c2becbf2b433eb475b34c01bd.1",
                         self.take(target)[1].message_id)

    def test_metrics(self):
        self.given("1", "1", "65", timestamp=1600000000)
        types = {"counter": "tasks_total reconnects_total", "histogram": "task_duration_seconds task_wait_seconds",
                 "gauge": "tasks_ready tasks_waiting tasks_failed running slots oldest_running_seconds connected ready"}
        outcomes = {"done": 0, "retried": 2, "failed": 1, "handed_back": 0, "redelivered": 0, "deleted": 0}
        label = f'queue="{self.queue}"'
        samples = [f'tasks_total{{{label},outcome="{name}"}} {count}' for name, count in outcomes.items()] + [
            f"tasks_waiting{{{label}}} 2", f"tasks_failed{{{label}}} 1", f"task_duration_seconds_count{{{label}}} 3",
            f'task_wait_seconds_bucket{{{label},le="+Inf"}} 3', "slots 1", "connected 1", "reconnects_total 0"]
        self.until_metrics({f"# TYPE taskwire_{name} {kind}" for kind in types for name in types[kind].split()} |
                           {f"taskwire_{each}" for each in samples},
                           "worker", "--retry", "1h", self.queue, "--shell", "exit $(cat)")

    def test_the_metrics_count_tasks_from_before_the_start(self):
        self.given("1", "65")
        self.taskwire("worker", "--max-tasks", "2", "--retry", "1h", self.queue, "--shell", "exit $(cat)", expect=1)
        self.until_metrics({f'taskwire_tasks_{state}{{queue="{self.queue}"}} 1' for state in ("waiting", "failed")},
                           "worker", self.queue, "true")


class Status(OutputCase):
    def test_a_line_for_each_queue(self):
        self.given("a", "b")
        first, second = self.json_of("status", "--json", self.queue, self.queue + "-none", expect=78)
        self.assert_has({"queue": self.queue, "state": "available", "ready": 2, "running": 0, "prefetched": 0,
                         "waiting": None, "failed": 0, "paused": False, "consumers": 0, "other_consumers": 0,
                         "silent_workers": 0, "workers": []}, first)
        self.assert_has({"queue": self.queue + "-none", "state": "missing", "ready": None, "workers": []}, second)

    def test_an_unknown_count_is_null(self):
        self.declare()
        self.channel.basic_consume(self.queue, lambda *_: None)
        self.assert_has({"running": None, "prefetched": None, "consumers": 1, "other_consumers": 1}, self.status())

    def test_the_fields_of_a_worker(self):
        self.given("0", "0", "0", "65", "65", "3")
        gate = self.gate()
        worker = self.launch("worker", "--jobs", "2", "--retry", "1h,2h", self.queue, "--shell",
                             f'status=$(cat); [ "$status" = hold ] || exit "$status"; {gate.shell()}')
        self.publish("hold", message_id="held", reply_to=self.queue + ".reply.01a2b6a1-4c1e-7d0a-9a53-2f6f3c1d8e77")
        gate.await_begun()
        counts = {"done": 3, "failed": 2, "retried": 1, "running": 1, "busy": 1}
        until(lambda: any(counts.items() <= each.items() for each in self.status(*WITHIN)["workers"]), "the outcomes")
        [found] = self.status(*WITHIN)["workers"]
        self.assert_has({
            "host": socket.gethostname(), "pid": worker.pid, "slots": 2, "prefetched": 0,
            "not_ready": None, "waiting_for": None, "paused": False, "queue_unavailable": False,
            "retry_delays_ms": [3_600_000, 7_200_000], "replies": False, "unanswered": {"01a2b6a1-4c1e-7d0a-9a53": 1},
            "failed_queue": self.failed, "lease_queues": []}, found)
        self.assertGreater(found["consumers"], 0)
        self.assertTrue(found["id"] and found["version"])
        self.assertEqual([("held", int)], [(each["id"], type(each["age_ms"])) for each in found["oldest_tasks"]])
        gate.let_go()


class Schedule(OutputCase):
    def test_events_metrics_and_status(self):
        self.declare()
        state = self.queue + ".schedule"
        self.addCleanup(self.channel.queue_delete, state)
        entry = ("--name", "sales", "@yearly", self.queue, "report")
        creator = self.until_metrics({"taskwire_schedule_ready 1"}, "schedule", *entry)
        creator.terminate()
        self.finish(creator, 0)
        key = hashlib.sha256(f"name\n{self.queue}\nsales".encode()).hexdigest()[:16]
        runs_up_to_2022 = f"100\n{key} 1577836800 1640995200\n{key}.loaded.d9a41973a4b0bb55 1577836800 1577836800\n"
        self.channel.basic_publish("", state, runs_up_to_2022, pika.BasicProperties(type="taskwire.schedule.history"))
        samples = {f"# TYPE taskwire_schedule_{name} counter" for name in ("published_total", "skipped_total")} | {
            f"taskwire_schedule_{name} 1" for name in ("published_total", "entries", "connected", "ready")}
        scheduler = self.until_metrics(samples, "schedule", "--log-format", "json", *entry)
        scheduler.terminate()
        log = {each["event"]: each for each in objects(self.finish(scheduler, 0)[1])}
        last_year = 2022 + log["skipped"]["count"]
        self.assert_has({"level": "warning", "name": "sales", "queue": self.queue, "first": "2023-01-01T00:00:00Z",
                         "last": f"{last_year}-01-01T00:00:00Z"}, log["skipped"])
        last_run = f"{last_year + 1}-01-01T00:00:00Z"
        self.assert_has({"level": "info", "name": "sales", "queue": self.queue, "scheduled_at": last_run,
                         "task": f"{key}-{last_year + 1}0101T000000Z"}, log["published"])
        self.assert_has({"name": "sales", "line": None, "when": "@yearly", "queue": self.queue, "state": "ok",
                         "last_run": last_run, "next_run": f"{last_year + 2}-01-01T00:00:00Z"},
                        *self.json_of("schedule", "--status", "--json", *entry))


class ExitStatuses(OutputCase):
    def test_a_missing_queue_is_78(self):
        for command in (["top", "-n", "1", self.queue], ["purge", "-y", self.queue], ["resume", self.queue],
                        ["cancel", self.queue, "m-1"]):
            with self.subTest(command[0]):
                self.taskwire(*command, expect=78)


if __name__ == "__main__":
    worker_support.main()
