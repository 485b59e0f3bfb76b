"""producer --wait prints the results of its tasks, and saves the input of those without one."""
import json
import signal

import pika

import worker_support
from result_support import ResultCase


class Wait(ResultCase):
    def test_results_come_as_they_arrive_or_in_order(self):
        for options, expected in (([], b"fast\nslow\n"), (["--keep-order"], b"slow\nfast\n")):
            gate = self.gate()
            worker = self.start("--reply", "-vj2", "--max-tasks", "2", self.queue, "--shell",
                                f'b=$(cat); if [ $b = slow ]; then {gate.shell()}; fi; echo $b')
            producer, replies = self.start_producer(*options, "slow", "fast")
            gate.await_begun()
            self.until_status(running=1, ready=0)
            gate.let_go()
            out, err = self.finish(producer, 0)
            self.assertEqual((out, self.finish(worker, 0)[0]), (expected, b""))
            self.assertIn("2 done, 0 failed, 0 missing", err)
            self.assertFalse(self.exists(replies))

    def test_only_final_outcomes_count_and_failures_are_named(self):
        self.rungs_ms = (1000,)
        self.start("--reply", "--retry", "50ms", self.queue, "--shell",
                   'b=$(cat); echo $b$TASK_ATTEMPT; echo why >&2; [ $b$TASK_ATTEMPT = good2 ]')
        out, err = self.wait("-k", "--print", "json", "--id", "line", input="good\n\nbad\n", expect=1)
        good, bad = map(json.loads, out.splitlines())
        self.assertEqual(good, {"task": 1, "line": 1, "id": "1", "ok": True, "status": 0, "attempt": 2,
                                "output": "good2\n", "stderr": "why\n"})
        self.assertEqual((bad["ok"], bad["status"], bad["output"], bad["error"]),
                         (False, 1, "bad2\n", "exit status 1: why"))
        self.assertIn("task 2 (line 3) failed: exit status 1: why", err)
        self.assertEqual(self.bodies(self.failed), ["bad"])

    def test_the_first_reply_wins_and_equal_bodies_stay_separate(self):
        producer, replies = self.start_producer("--id", "sha256", "same", "same")
        self.channel.queue_declare(replies, durable=True, arguments={
            "x-queue-type": "classic", "x-expires": 86400000, "x-overflow": "reject-publish"})
        self.until_count(2)
        first, second = (self.take()[1].correlation_id for _ in range(2))
        for key, body in (("stranger", b"!"), (first, b"a\0"), (first, b"again"), (second, b"\xff")):
            self.channel.basic_publish("", replies, body, pika.BasicProperties(correlation_id=key))
        self.assertEqual(self.finish(producer, 0)[0], b"a\0\xff")

    def test_missing_rows_are_saved_with_their_header(self):
        table = 'Guests\r\n\r\nname;n\r\nAnn;1\r\n"B\no";2\r\nCy;3\r\n'
        (self.home / "table").write_bytes(table.encode())
        left = self.home / "left"
        self.start("--reply", "--once", "--fields", self.queue, "echo", "{.name}")
        with open(self.home / "table") as rows:
            producer, _ = self.start_producer("--csv", "--rejects", left, stdin=rows)
        self.assertEqual(producer.stdout.readline(), b"Ann\n")
        producer.send_signal(signal.SIGTERM)
        self.assertIn("2 results are missing, starting with task 2 (line 5)", self.finish(producer, 75)[1])
        self.assertEqual(left.read_bytes().decode(), table.replace("Ann;1\r\n", ""))
        self.start("--reply", "--fields", self.queue, "echo", "{.n}")
        self.assertEqual(self.wait("--csv", "-k", "--rejects", left, input=left.read_text())[0], "2\n3\n")
        self.assertEqual(left.read_text(), "")

    def test_a_timeout_saves_the_missing_records(self):
        out, _ = self.wait("--records", "--wait-timeout", "500ms", "--rejects", "/dev/stdout",
                           input='[{"a": 1}, [2, 3], "b"]', expect=75)
        self.assertEqual(out, '{"a":1}\n[[2,3]]\n"b"\n')
        self.assertEqual(self.bodies(), ['{"a":1}', "[2,3]", "b"])

    def test_large_rows_and_records_are_saved_for_the_same_options(self):
        self.start("--reply", "--fields", self.queue, "sh", "-c", 'printf %s "$TASK_FIELD_A" | wc -c')
        large, left = "x" * 100_000, self.home / "left"
        for options, text in ((["--csv"], f"a,b\n1,\n{large},\n22,\n"),
                              (["--records-at", ".in"], json.dumps({"in": [{"a": 1}, {"a": large}, {"a": 22}]}))):
            out, _ = self.wait(*options, "-k", "--max-size", "99", "--rejects", left, input=text, expect=1)
            self.assertEqual(out, "1\n2\n")
            self.assertEqual(self.wait(*options, input=left.read_text())[0], "100000\n")

    def test_a_worker_without_reply_is_suspected(self):
        worker = self.start(self.queue, "true")
        self.hear(self.start_producer("a")[0], f"{worker.pid} lacks --reply")
        self.hear(worker, "this worker lacks --reply")


if __name__ == "__main__":
    worker_support.main()
