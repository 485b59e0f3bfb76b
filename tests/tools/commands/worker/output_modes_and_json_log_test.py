#!/usr/bin/env python3
"""--output and --log-format of taskwire worker."""
import datetime
import fcntl
import json
import os
import pty
import signal

import worker_support
from harness.process import spawn
from terminal import needs_terminal, shown_on
from unread import unread
from worker_support import Gate, WorkerCase

BOTH = ("--shell", "echo one; printf two; echo bad >&2")


class Modes(WorkerCase):
    def test_in_a_pipe(self):
        for mode, expected in (("auto", (b"one\ntwo", "bad\n")), ("raw", (b"one\ntwo", "bad\n")),
                               ("group", (b"one\ntwo", "bad\n")), ("discard", (b"", "")),
                               ("tag", (b"3456%1B7 | one\n3456%1B7 | two\n", "3456%1B7 | bad\n"))):
            self.given(b"", message_id="mail-123456\x1b7")
            self.assertEqual(self.work("-q", "-j2", "--exit-when-empty", "--output", mode, self.queue, *BOTH), expected)

    @needs_terminal
    def test_on_a_terminal_parallel_tasks_have_tags(self):
        for options, no_color, line in (("-j2", "", b"\x1b[36m       a |\x1b[0m one"), ("-j1", "", b"one"),
                                        ("-j2 --output group", "1", b"       a | one")):
            self.given(b"", message_id="a")
            ours, theirs = pty.openpty()
            worker = self.start("-q", *options.split(), "--exit-when-empty", self.queue, *BOTH, stdout=theirs,
                                env={**os.environ, "TERM": "xterm", "NO_COLOR": no_color})
            os.close(theirs)
            self.assertEqual(shown_on(ours).splitlines()[0], line)
            self.assertEqual(self.finish(worker, 0)[1], "bad\n")

    @needs_terminal
    def test_the_status_line_erases_no_output(self):
        self.given(b"apple")
        ours, theirs = pty.openpty()
        self.start("--exit-when-idle", "500ms", self.queue, "cat", stdout=theirs, stderr=theirs,
                   env={**os.environ, "TERM": "xterm"})
        os.close(theirs)
        self.assertIn(b"apple\r\n", shown_on(ours))

    @needs_terminal
    def test_only_a_foreground_job_draws_the_status_line(self):
        for job, is_drawn in (('"$@"; exit', True), ('"$@" & wait', False)):
            self.given(b"apple")
            ours, theirs = pty.openpty()
            worker = self.command("--exit-when-idle", "1s", self.queue, "true")
            spawn(self, ["setsid", "--ctty", "bash", "-mc", job, "bash", *worker], stdin=theirs, stdout=theirs,
                  stderr=theirs, env={**os.environ, "TERM": "xterm"})
            os.close(theirs)
            shown = shown_on(ours)
            self.assertIn(b"1 ok", shown)
            self.assertEqual(b"\r\x1b[K" in shown, is_drawn, shown)

    def test_a_group_stays_together_up_to_its_limit(self):
        gate = Gate(self.folder.name)
        self.addCleanup(gate.close)
        for limit, is_whole in (("16M", True), ("1K", False)):
            self.given(b"a", b"b")
            worker = self.start("-j2", "--max-tasks", "2", "--output", "group", "--group-max", limit, self.queue,
                                "--shell", f"body=$(cat); head -100000 <(yes $body); {gate.shell()}; echo $body")
            gate.await_begun(2)
            gate.let_go(2)
            letters = self.finish(worker, 0)[0].replace(b"\n", b"")
            self.assertEqual(len(letters), 200_002)
            self.assertEqual(letters.count(b"ab") + letters.count(b"ba") == 1, is_whole)


class JsonLog(WorkerCase):
    rungs_ms = (100,)

    def test_each_line_is_an_object_with_the_documented_fields(self):
        self.given(b"", message_id="t")
        out, err = self.work("--log-format", "json", "-v", "--retry", "100ms", "--jitter", "0", "--exit-when-empty",
                             self.queue, "--shell",
                             r"echo out; [ $TASK_ATTEMPT = 2 ] || { printf '\377\33\nno' >&2; exit 3; }")
        self.assertEqual(out, b"out\nout\n")
        records = [json.loads(line) for line in err.splitlines()]
        for each in records:
            age = datetime.datetime.now(datetime.UTC) - datetime.datetime.fromisoformat(each.pop("time"))
            self.assertLess(abs(age.total_seconds()), 600)
            self.assertEqual(each.pop("duration_ms", -1) >= 0, each["event"] == "over")
        first, second = ({"task": "t", "queue": self.queue, "attempt": each} for each in (1, 2))
        self.assertEqual([each for each in records if each["event"] != "message"], [
            {**first, "level": "debug", "event": "begun", "message": "task t: attempt 1"},
            {**first, "level": "info", "event": "printed", "message": "\ufffd\x1b"},
            {**first, "level": "info", "event": "printed", "message": "no"},
            {**first, "level": "warning", "event": "retried", "exit": 3, "error": "exit status 3: no",
             "retry_in_ms": 100, "message": "task t failed: exit status 3: no; attempt 2 in 100ms"},
            {**first, "level": "info", "event": "over", "exit": 3, "outcome": "retried"},
            {**second, "level": "debug", "event": "begun", "message": "task t: attempt 2"},
            {**second, "level": "info", "event": "over", "exit": 0, "outcome": "done"}])

    def test_a_command_waits_for_the_reader(self):
        self.given(b"", b"")
        reader, writer = os.pipe()
        fcntl.fcntl(writer, fcntl.F_SETPIPE_SZ, 4096)  # full at once, however fast we read
        worker = self.start("--log-format", "json", "-j2", "--exit-when-empty", self.queue, "--shell",
                            "seq 12000 | dd obs=64k status=none >&2", stderr=writer)
        os.close(writer)
        with open(reader, "rb") as log:
            err = log.read()
        self.finish(worker, 0)
        lines = {}
        for each in map(json.loads, err.splitlines()):
            if each["event"] in ("printed", "over"):
                lines.setdefault(each["task"], []).append(each.get("message", each["event"]))
        self.assertTrue(list(lines.values()) == 2 * [[*map(str, range(1, 12001)), "over"]])

    def test_a_stalled_reader_holds_up_no_stop(self):
        self.given(b"")
        worker = self.start("--log-format", "json", self.queue, "--shell", "seq -f %0100g 10000 >&2")
        worker_support.until(lambda: unread(worker.stderr) > 0, "the first line")
        worker.send_signal(signal.SIGTERM)
        self.assertEqual(worker.wait(timeout=25), 0)
        records = [json.loads(line) for line in worker.stderr]
        self.assertIn("lines dropped", records[-1]["message"])
        self.assertEqual(self.count(), 0)

    def test_an_error_has_its_remedy(self):
        record = json.loads(self.work("--log-format", "json", "--must-exist", self.queue, expect=78)[1])
        self.assertEqual((record["level"], record["remedy"]), ("error", "remove --must-exist to have it created"))


if __name__ == "__main__":
    worker_support.main()
