#!/usr/bin/env python3
"""The recorded error of a task names its uncaught exception, in each language that is installed."""
import pathlib
import shutil
import subprocess

import worker_support
from admin_support import AdminCase


class RecordedError(AdminCase):
    def setUp(self):
        super().setUp()
        self.declare()

    def source_file(self, program, name, source):
        if not shutil.which(program):
            self.skipTest(f"{program} is not installed")
        path = pathlib.Path(self.folder.name, name)
        path.write_text(source + "\n")
        return path

    def error_of(self, *command):
        self.publish("")
        self.work("--once", "--retry", "none", self.queue, *command, expect=1)
        return self.take(self.failed)[1].headers["task-error"].split(": ", 1)[1]

    def error_in(self, program, source, *options):
        return self.error_of(*options, program, self.source_file(program, "job", source))

    def test_node(self):
        for source, error in (('throw new Error("full")', "Error: full"), ('throw "full"', "full"),
                              (r'throw new Error("host:80\n\n\nmore")', "Error: host:80"),
                              ('console.error(Error("old")); throw Error("full", {cause: Error("x")})', "Error: full"),
                              ('Promise.reject(new RangeError("full"))', "RangeError: full"),
                              ('JSON.parse("")', "SyntaxError: Unexpected end of JSON input"),
                              ("f(", "SyntaxError: Unexpected end of input"),
                              ('require("./missing")', "Error: Cannot find module './missing'"),
                              ("0;" * 3000 + 'throw new Error("full")', "Error: full")):
            self.assertEqual(self.error_in("node", source), error)

    def test_a_long_lived_handler(self):
        source = 'process.stdin.on("data", () => { throw new Error("full") })'
        self.assertEqual(self.error_in("node", source, "--stay-open"), "Error: full")

    def test_php(self):
        self.assertIn("Exception: full", self.error_in("php", '<?php throw new Exception("full");'))

    def test_ruby(self):
        self.assertIn("full (RuntimeError)", self.error_in("ruby", 'def f; raise "full"; end; f'))

    def test_go(self):
        path = self.source_file("go", "job.go", 'package main\nfunc main() { panic("full") }')
        subprocess.run(["go", "build", path], cwd=path.parent, check=True)
        self.assertEqual(self.error_of(path.with_suffix("")), "panic: full")

    def test_it_is_what_a_terminal_shows(self):
        self.assertEqual(self.error_in("sh", r"printf '1%%\r2%%\r\033[31mfull\033[0m\n' >&2; exit 1"), "full")

    def test_passwords_are_masked(self):
        replies = self.channel.queue_declare("", exclusive=True).method.queue
        report = 'echo "cannot reach $AMQP_URL" >&2'
        for command in (["--shell", report + "; exit 1"],
                        ["--stay-open", "--shell", f'read -r t _; {report}; echo "task-done $t 1 no $AMQP_URL"; cat']):
            self.publish("", reply_to=replies)
            self.work("--once", "--retry", "none", "--reply", "--pass-url", self.queue, *command, expect=1)
            headers = self.take(self.failed)[1].headers | self.take(replies)[1].headers
            for name in ("task-error", "task-history", "task-stderr", "taskwire-error", "reply-stderr"):
                self.assertIn("//guest:***@", headers[name])

    def test_so_is_one_that_only_the_command_knows(self):
        error = self.error_in("sh", "s=://; echo no postgres${s}ann:p@ss@db/x or http${s}db:80/@ann >&2; exit 1")
        self.assertEqual(error, "no postgres://ann:***@db/x or http://db:80/@ann")

    def test_otherwise_it_is_the_last_line(self):
        self.assertEqual(self.error_in("python3", 'raise OSError("full")'), "OSError: full")
        self.assertEqual(self.error_in("perl", r'die "full\n"'), "full")
        for last in ("Node.js v20.1.0", "Node.js v20.1.0 is too old", "gave up"):
            self.assertEqual(self.error_in("sh", f"exec >&2; echo panic: first; echo {last}; exit 1"), last)


if __name__ == "__main__":
    worker_support.main()
