#!/usr/bin/env python3
"""A task that was published as a line reaches a command's stdin as a line; any other body stays exact."""
import json
import pathlib
import subprocess

import worker_support
from admin_support import AdminCase
from harness.process import spawn


class Lines(AdminCase):
    rungs_ms = (100,)

    def setUp(self):
        super().setUp()
        self.declare()

    def stdin_of(self, *options, queue=None):
        return self.work("--once", *options, queue or self.queue, "cat")[0]

    def other_queue(self):
        name = self.queue + "-next"
        self.channel.queue_declare(name, durable=True)
        self.addCleanup(self.channel.queue_delete, name)
        return name

    def test_a_read_loop_gets_every_line(self):
        self.taskwire("producer", "--keep-empty", self.queue, input="a\r\n\nlast")
        out, _ = self.work("--max-tasks", "3", self.queue, "sh", "-c", 'while read -r row; do echo "<$row>"; done')
        self.assertEqual(out, b"<a>\n<>\n<last>\n")

    def test_which_input_is_a_line(self):
        file = pathlib.Path(self.folder.name, "file")
        file.write_text("a")
        for arguments, text, expected in (
                (["a"], "", b"a\n"), (["a\n"], "", b"a\n"), (["--csv"], "k\na\n", b'{"k":"a"}\n'),
                (["--records"], '["a"]', b"a\n"), (["--jsonl"], '{"body":"a"}', b"a"),
                (["--jsonl"], '{"body":"a","headers":{"taskwire-line":true}}', b"a\n"),
                (["-w"], "a", b"a"), (["-w", "a"], "", b"a"), (["-0"], "a\0", b"a"),
                (["-d", r"\n"], "a\n", b"a"), (["-f", file], "", b"a")):
            with self.subTest(arguments):
                self.taskwire("producer", self.queue, *arguments, input=text)
                self.assertEqual(self.stdin_of(), expected)
        self.publish("a")
        self.assertEqual(self.stdin_of(), b"a")

    def test_which_chained_task_is_a_line(self):
        target = self.other_queue()
        for form, output, expected in (("lines", "b", b"b\n"), ("whole", "b", b"b"), ("null", "b", b"b"),
                                       ("jsonl", '{"body":"b"}', b"b")):
            with self.subTest(form):
                self.produce("a")
                self.work("--once", "--then", target, "--then-format", form, self.queue, "printf", output)
                self.assertEqual(self.stdin_of(queue=target), expected)

    def test_a_scheduled_body_is_a_line(self):
        self.addCleanup(self.channel.queue_delete, self.queue + ".schedule")
        spawn(self, self.program("schedule", "@every 1s", self.queue, "tick"), stderr=subprocess.DEVNULL)
        self.assertEqual(self.stdin_of(), b"tick\n")

    def test_only_stdin_changes(self):
        self.produce("a", "b", "c", "d")
        self.assertEqual(self.take()[2], b"a")
        line = 'echo "<$1>$TASK_BODY_SIZE"; cat "$2"; echo .; env'
        out, _ = self.work("--once", self.queue, "sh", "-c", line, "sh", "{}", "{file}")
        self.assertRegex(out, rb"^<b>1\nb\.")
        self.assertNotRegex(out, b"(?i)taskwire.line")
        handler = 'read -r request; echo "$request"; echo "task-done $(echo "$request" | cut -d\\" -f4) 0"; cat'
        out, _ = self.work("--once", "--stay-open", "--jsonl", self.queue, "sh", "-c", handler)
        self.assertEqual((json.loads(out)["body"], json.loads(out).get("headers")), ("c", None))
        self.assertEqual(self.work("--once", "--batch", "2", "-0", self.queue, "cat")[0], b"d\0")

    def test_no_final_newline_keeps_the_bytes(self):
        self.produce("a", "b")
        self.assertEqual(self.stdin_of("--no-final-newline"), b"a")
        out, _ = self.work("--once", "--no-final-newline", self.queue, "/bin/cat", env={"TASKWIRE_FINAL_NEWLINE": "1"})
        self.assertEqual(out, b"b")
        self.assertIn("either", self.work("--final-newline", "--no-final-newline", self.queue, "cat", expect=64)[1])

    def test_copies_moves_and_dumps_keep_the_mark(self):
        target = self.other_queue()
        self.produce("a")
        self.work("--exit-when-empty", "--retry", "100ms", self.queue, "false", expect=1)
        self.taskwire("failed", self.queue, "retry", "all")
        self.taskwire("move", self.queue, target)
        dump, _ = self.taskwire("peek", "--json", target)
        self.taskwire("producer", "--jsonl", self.queue, input=dump)
        self.assertEqual((self.stdin_of(queue=target), self.stdin_of()), (b"a\n", b"a\n"))


if __name__ == "__main__":
    worker_support.main()
