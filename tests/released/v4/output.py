"""What the tools of main 53e62da print for programs, beyond v3: bodies, ids, variables, JSON and exit
statuses. schedules.py has the output of `schedule`, and peers.py that of shared limits.
"""
import json
import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "v3"))
from support import Case, main, objects  # noqa: E402


class Records(Case):
    def test_the_bodies_of_rows_and_records(self):
        """Byte for byte, because `--id sha256` derives ids from them."""
        for options, text, bodies in (
                (["--records-at", ".data.items"], '{"data": {"items": ["a.png", {"n": 1.50}]}}', 'a.png\n{"n":1.50}\n'),
                (["--records-at", '.p[0]."a.b"'], '{"p": [{"a.b": [1]}]}\n{"p": [{"a.b": [2]}]}\n', "1\n2\n"),
                (["--csv", "--quoting", "auto"], 'a,b\n"1", "x"\n', '{"a":"1","b":"x"}\n'),
                (["--csv", "--quoting", "on"], 'a,b\n"1", "x"\n', '{"a":"1","b":" \\"x\\""}\n'),
                (["--csv", "--quoting", "off"], 'a,b\n"1","x\n', '{"a":"\\"1\\"","b":"\\"x"}\n')):
            with self.subTest(options=options):
                self.assertEqual(bodies, self.taskwire("producer", "--dry-run", *options, stdin=text))

    def test_a_document_without_the_array_is_65(self):
        self.taskwire("producer", "--dry-run", "--records-at", ".items", stdin='{"error": 1}', expect=65)

    def test_the_ids_of_records_in_one_line(self):
        out = self.taskwire("producer", "--dry-run", "--records", "--id", "line", "--print", "json",
                            stdin="[1,2,3,\n4]")
        self.assertEqual(["1", "1-2", "1-3", "2"], [each["id"] for each in objects(out)])

    def test_elements_and_quoted_names_as_fields(self):
        self.given('{"tags":["red","big"],"a.b":{"c":7}}')
        self.assertEqual("red big 7\n", self.taskwire(
            "worker", "--once", "--fields", self.queue, "sh", "-c", 'echo "$TASK_FIELD_TAGS_0" "$@"', "sh",
            "{.tags[1]}", '{."a.b".c}'))


class Operating(Case):
    def test_wait_is_75_after_its_timeout_and_0_when_the_work_is_done(self):
        self.given("a")
        self.taskwire("wait", "--timeout", "100ms", self.queue, expect=75)
        self.take(self.queue)
        self.taskwire("wait", self.queue)

    def test_delete_is_75_while_the_queue_is_in_use(self):
        self.given()
        consumer = self.channel.basic_consume(self.queue, lambda *_: None)
        self.taskwire("delete", "-y", self.queue, expect=75)
        self.channel.basic_cancel(consumer)
        self.taskwire("delete", "-y", self.queue)
        self.taskwire("peek", self.queue, expect=78)

    def test_a_missing_queue_is_78(self):
        for arguments in (["wait"], ["delete", "-y"], ["schedule", "@daily"]):
            with self.subTest(arguments[0]):
                self.taskwire(*arguments, self.queue, expect=78)

    def test_topology_of_schedules_and_shared_limits(self):
        found = json.loads(self.taskwire("topology", "q", "--schedule", "--shared-jobs", "2", "--shared-rate", "1/h",
                                         "--shared-limit", "api", "--print", "json"))
        self.assertLessEqual({"q.schedule", "api.shared-jobs", "api.shared-jobs.waiting", "api.shared-rate",
                              "api.shared-rate.waiting", "api.shared-rate.starts"},
                             {each["name"] for each in found["queues"]})


if __name__ == "__main__":
    main()
