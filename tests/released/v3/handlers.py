"""The protocol of `worker --stay-open` in main 96ad1a8, as handlers have come to rely on it."""
import json
import re
import signal

from support import Case, main, objects

TICKET = "[A-Za-z0-9]+"
# Answers with the status and the message that are in the body.
OBEDIENT = 'while read -r ticket answer; do echo "task-done $ticket $answer"; done'


class Handlers(Case):
    def serve(self, count, handler, *options, expect=0):
        """Returns stdout, and the log's events by their name and task."""
        out, err = self.finish(self.start("worker", "--stay-open", "--log-format", "json", "--max-tasks", str(count),
                                          *options, self.queue, "--shell", handler), expect)
        return out, {(each["event"], each.get("task")): each for each in objects(err)}

    def test_one_child_reads_requests_until_the_end_of_stdin(self):
        self.given("one", " two  words ", "")
        self.serve(3, r'''echo started >>seen
            while IFS= read -r line; do echo "$line" >>seen; echo "task-done ${line%% *} 0"; done
            echo ended >>seen''')
        seen = self.read("seen")
        found = re.fullmatch(f"started\n({TICKET}) one\n({TICKET})  two  words \n({TICKET}) \nended\n", seen)
        self.assertTrue(found, seen)
        self.assertEqual(3, len(set(found.groups())))
        self.assertEqual(0, self.count(self.queue))

    def test_all_before_the_answer_is_output(self):
        self.given("a")
        out, log = self.serve(1, r'''read -r ticket body
            printf 'line\ntask-done other 1\nno newline'; echo "task-done $ticket 0"; cat''')
        self.assertEqual("line\ntask-done other 1\nno newline", out.removesuffix("\n"))
        self.assertEqual("done", log["over", "m-1"]["outcome"])

    def test_a_status_means_the_same_as_an_exit_status(self):
        self.given("0", "65 no such user", "3 try again", "75 30s rate limited", "75 90.5s", "75 503")
        for time_ms in (10_000, 60_000, 3_600_000):  # a requested delay passes through the standard retry queues
            self.addCleanup(self.channel.queue_delete, f"{self.queue}.retry.{time_ms}")
        _, log = self.serve(6, OBEDIENT, "--retry", "1h", "--jitter", "0", expect=1)
        self.assert_has({"exit": 0, "outcome": "done"}, log["over", "m-1"])
        self.assert_has({"exit": 65, "error": "exit status 65: no such user"}, log["kept", "m-2"])
        self.assert_has({"exit": 3, "error": "exit status 3: try again"}, log["retried", "m-3"])
        self.assertEqual([3_600_000, 30_000, 90_500, 3_600_000],
                         [log["retried", f"m-{each}"]["retry_in_ms"] for each in (3, 4, 5, 6)])

    def test_a_stop_code_completes_the_task_and_stops_the_worker(self):
        self.given("99", "0")
        _, log = self.serve(2, OBEDIENT)
        self.assertEqual("done", log["over", "m-1"]["outcome"])
        self.assertEqual(b"0", self.take(self.queue)[1])

    def test_the_first_word_of_an_error_is_its_reason(self):
        self.given("two\nlines", "256", "die")
        _, log = self.serve(3, 'while read -r ticket n && [ "$n" != die ]; do echo "task-done $ticket $n"; done',
                            "--retry", "none", expect=1)
        self.assertEqual(["unfit", "protocol", "exit"], [log["kept", f"m-{n}"]["error"].split()[0] for n in (1, 2, 3)])

    def test_a_request_as_json(self):
        self.given("two\nlines", b"\xff", type="mail", headers={"colour": "red", "task-attempt": 1})
        self.serve(2, r'''while IFS= read -r line; do printf '%s\n' "$line" >>seen
            echo "task-done $(printf '%s' "$line" | sed 's/.*"ticket": *"\([^"]*\)".*/\1/') 0"; done''', "--jsonl")
        text, binary = objects(self.read("seen"))
        self.assert_has({"queue": self.queue, "id": "m-1", "type": "mail", "body": "two\nlines"}, text)
        self.assert_has({"colour": "red", "task-attempt": 1}, text["headers"])
        self.assertRegex(text["ticket"], f"^{TICKET}$")
        self.assertEqual("/w==", binary["body_base64"])

    def test_a_request_that_ends_in_nul(self):
        self.given("two\nlines", "as\njson")
        self.write("handler", r'''IFS= read -r -d '' request; printf '%s' "$request" >seen
            [[ $request =~ \"ticket\":\ *\"([^\"]*) || $request =~ ^([^ ]*) ]]
            echo "task-done ${BASH_REMATCH[1]} 0"; cat''')
        self.serve(1, "bash handler", "-0")
        self.assertRegex(self.read("seen"), rf"^{TICKET} two\nlines\Z")
        self.serve(1, "bash handler", "-0", "--jsonl")
        self.assertEqual("as\njson", json.loads(self.read("seen"))["body"])

    def test_the_variables_and_the_placeholder_of_a_child(self):
        self.given("0")
        self.taskwire("worker", "--stay-open", "--once", "--timeout", "2m", self.queue, "sh", "-c",
                      'echo "$1 $TASK_SLOT $TASK_TIMEOUT $TASK_QUEUE" >seen; ' + OBEDIENT, "sh", "{slot}")
        self.assertEqual(f"1 1 120 {self.queue}\n", self.read("seen"))

    def test_a_child_is_replaced_after_its_tasks(self):
        self.given("a", "b", "c")
        out, _ = self.serve(3, 'while read -r ticket _; do echo $$; echo "task-done $ticket 0"; done',
                            "--child-max-tasks", "2")
        first, second, third = out.split()
        self.assertEqual((True, False), (first == second, second == third))

    def test_usr2_replaces_the_children(self):
        self.given("0")
        worker = self.start("worker", "--stay-open", "--max-tasks", "2", self.queue, "--shell",
                            'while read -r ticket _; do : >served; echo $$; echo "task-done $ticket 0"; done; : >ended')
        self.until(lambda: self.has_file("served"), "the first task")
        worker.send_signal(signal.SIGUSR2)
        self.until(lambda: self.has_file("ended"), "the end of the first child")
        self.publish("0")
        self.assertEqual(2, len(set(self.finish(worker)[0].split())))


if __name__ == "__main__":
    main()
