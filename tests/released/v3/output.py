"""What the tools of main 96ad1a8 print for programs, beyond v2: JSON, variables, metrics, routes and
exit statuses. Fields and names may be added. peers.py has the JSON of results and of workers.
"""
import http.client
import json
import os
import socket

from support import PATIENCE_S, TASKWIRE, WITHIN, Case, main, objects

TASK = {"body": "text", "id": "m-1", "type": "mail", "timestamp": 1798242014}


class Producer(Case):
    def preview(self, *options, stdin, expect=0):
        return self.taskwire("producer", "--dry-run", *options, stdin=stdin, expect=expect)

    def test_a_confirmed_file_and_a_binary_id(self):
        self.given()
        self.write("a.txt", "text")
        self.assert_has({"task": 1, "file": "a.txt", "size": 4},
                        json.loads(self.taskwire("producer", "--print", "json", self.queue, "-f", "a.txt")))
        line = '{"body":"x","id":"\\ufffd\\u0001","delivery":{"id_base64":"gAE="}}\n'
        self.assert_has({"task": 1, "line": 1, "id": "\ufffd\x01", "id_base64": "gAE=", "size": 1},
                        json.loads(self.taskwire("producer", "--print", "json", "--jsonl", self.queue, stdin=line)))

    def test_a_dry_run(self):
        self.assertEqual("a\nb\n", self.preview(stdin="a\n\nb"))
        self.assertEqual("a\n\0b\0", self.preview("-0", stdin="a\n\0b"))
        found = json.loads(self.preview("--jsonl", "--print", "json", "-H", "colour=red", stdin=json.dumps(TASK)))
        self.assert_has(TASK, found)
        self.assert_has({"colour": "red"}, found["headers"])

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
                (["--records"], '{"id": 1}\n{\n  "id": 2\n}\n', '{"id":1}\n{"id":2}\n')):
            with self.subTest(options=options):
                self.assertEqual(bodies, self.preview(*options, stdin=text))


class Worker(Case):
    def variables(self, *options):
        out = self.taskwire("worker", "--once", *options, self.queue, "env")
        return dict(line.split("=", 1) for line in out.splitlines() if "=" in line)

    def test_fields(self):
        body = '{"first name":"Ann","size":1.50,"to":{"host":"h"}}'
        self.given(body, body, "{}")
        self.assert_has({"TASK_FIELD_FIRST_NAME": "Ann", "TASK_FIELD_SIZE": "1.50", "TASK_FIELD_TO": '{"host":"h"}'},
                        self.variables("--fields"))
        out, err = self.finish(self.start("worker", "--fields", "--max-tasks", "2", "--log-format", "json", self.queue,
                                          "echo", "{.first name}", "{.size}", "at-{.to.host}"), 1)
        self.assertEqual("Ann 1.50 at-h\n", out)
        self.assertEqual([("m-3", "unfit")], [(each["task"], each["error"].split()[0]) for each in objects(err)
                                              if each["event"] == "kept"])

    def test_metadata_and_headers_whose_names_collide(self):
        self.given("a", "b", headers={"a-b": "first", "a_b": "second"})
        found = self.variables()
        self.assert_has({"TASK_H_A_B": "first", "TASK_H_0x612d62": "first", "TASK_H_0x615f62": "second"}, found)
        self.assert_has({"id": "m-1", "attempt": 1, "queue": self.queue}, json.loads(found["TASK_METADATA"]))
        out = self.taskwire("worker", "--once", "--batch", "2", self.queue, "--shell", 'cat "$TASK_METADATA_FILE"')
        self.assert_has({"id": "m-2", "attempt": 1, "queue": self.queue}, json.loads(out))

    def test_a_list_of_queues_and_a_systemd_instance(self):
        self.given("a", "b")
        other = self.declare(self.queue + ",other", {"x-queue-type": "classic"})
        self.addCleanup(self.channel.queue_delete, other + ".failed")
        for options in (["--queue", f"{self.queue}\\,other:2,{self.queue}"],
                        ["--instance", self.queue.replace("-", "\\x2d")]):
            self.assertEqual(self.queue + "\n",
                             self.taskwire("worker", "--once", *options, "--shell", 'echo "$TASK_QUEUE"'))

    def test_no_event_has_another_name(self):
        """It takes an outage to occur; tests/tools provokes that."""
        with open(TASKWIRE, "rb") as file:
            self.assertTrue(b"result_not_sent\0" in file.read())

    def request(self, method, path):
        """Returns the status and the body."""
        link = http.client.HTTPConnection("worker")
        link.sock = self.enterContext(socket.socket(socket.AF_UNIX))
        link.sock.settimeout(PATIENCE_S)
        link.sock.connect(os.path.join(self.folder, "health"))
        link.request(method, path)
        with link.getresponse() as response:
            return response.status, response.read().decode()

    def test_routes_and_metrics(self):
        self.given("a", timestamp=1600000000)
        address = os.path.join(self.folder, "health")
        self.start("worker", "--health", address, self.queue, "touch", "served")
        self.until(lambda: self.has_file("served"), "the task")
        label = f'queue="{self.queue}"'
        samples = {"# TYPE taskwire_task_wait_seconds histogram", f"taskwire_task_wait_seconds_count{{{label}}} 1",
                   f'taskwire_task_wait_seconds_bucket{{{label},le="+Inf"}} 1'}
        self.until(lambda: samples <= set(self.request("GET", "/metrics")[1].splitlines()), samples)
        self.assertIn(f"taskwire_task_wait_seconds_sum{{{label}}} ", self.request("GET", "/metrics")[1])
        for path in ("/", "/ready", "/live"):
            self.until(lambda: self.request("OPTIONS", path) == (200, "ok\n"), "OPTIONS " + path)
        self.until(lambda: self.tool(TASKWIRE, "check", *WITHIN, address)[:2] == (0, "ok\n"), "check ADDRESS")


class Operating(Case):
    def test_status_prints_a_line_for_each_queue(self):
        self.given("a", "b")
        first, second = objects(self.taskwire("status", "--json", self.queue, self.queue + "-none", expect=78))
        self.assert_has({"queue": self.queue, "state": "available", "ready": 2, "running": 0, "prefetched": 0,
                         "waiting": 0, "failed": 0, "paused": False, "consumers": 0, "other_consumers": 0,
                         "silent_workers": 0, "workers": []}, first)
        self.assert_has({"queue": self.queue + "-none", "state": "missing", "ready": None, "workers": []}, second)

    def test_a_count_that_status_cannot_know_is_null(self):
        self.given()
        self.channel.basic_consume(self.queue, lambda *_: None)
        self.assert_has({"running": None, "prefetched": None, "consumers": 1, "other_consumers": 1},
                        json.loads(self.taskwire("status", "--json", self.queue)))

    def test_peek_as_json(self):
        self.given("text", "other", message_id="m-1", type="mail", timestamp=1798242014, headers={"raw": b"\xff"})
        found = json.loads(self.taskwire("peek", "--json", "-n", "1", self.queue))
        self.assert_has(TASK, found)
        self.assert_has({"raw": "\ufffd"}, found["headers"])
        self.assert_has({"exchange": "", "routing_key": self.queue, "redelivered": False}, found["delivery"])
        self.assertIsInstance(found["delivery"]["headers_base64"], str)
        self.until(lambda: self.count(self.queue) == 2, "both tasks")

    def test_move_and_purge(self):
        self.given("a", "b", "c")
        target = self.declare(self.queue + "-target", {"x-queue-type": "classic"})
        self.taskwire("move", "-n", "1", self.queue, target)
        properties, body = self.take(target)
        self.assertEqual(("m-1", b"a"), (properties.message_id, body))
        self.leave(self.declare(self.queue + ".failed", {"x-queue-type": "classic"}), "failed", {})
        self.taskwire("purge", self.queue, expect=64)
        self.taskwire("purge", "-y", self.queue)
        self.assertEqual((0, 1), (self.count(self.queue), self.count(self.queue + ".failed")))
        self.taskwire("purge", "-y", "--all", self.queue)
        self.assertEqual(0, self.count(self.queue + ".failed"))

    def test_a_target_that_refuses_is_75(self):
        self.given("a")
        full = self.declare(self.queue + "-full", {"x-max-length": 0, "x-overflow": "reject-publish"})
        self.taskwire("move", self.queue, full, expect=75)

    def test_top_exits_after_its_updates(self):
        self.given()
        self.assertEqual(1, self.taskwire("top", "-n", "1", self.queue).count(self.queue))

    def test_a_missing_queue_is_78(self):
        for arguments in (["top", "-n", "1"], ["peek"], ["move", self.queue + "-other"], ["purge", "-y"], ["pause"],
                          ["resume"]):
            with self.subTest(arguments[0]):
                self.taskwire(*arguments, self.queue, expect=78)

    def test_topology_of_several_queues(self):
        found = json.loads(self.taskwire("topology", "a", "b", "--print", "json"))
        self.assertLessEqual({"a", "a.failed", "b", "b.failed"}, {each["name"] for each in found["queues"]})


if __name__ == "__main__":
    main()
