#!/usr/bin/env python3
"""Commands that would succeed without doing their work: --no-stdin, and the worker's warnings."""
import gzip
import pathlib
import re
import shlex
import subprocess

import worker_support
from admin_support import AdminCase
from harness.paths import TOOLS


class Pitfalls(AdminCase):
    def warnings(self, arguments):
        """The worker warns before it finds that its command or its queue is missing."""
        return self.work("-q", "--must-exist", self.queue, *shlex.split(arguments), expect=78)[1]

    def test_no_stdin_takes_the_body_only_from_stdin(self):
        self.given("body", "body")
        command = (self.queue, "sh", "-c", 'echo "$1,$(cat "$2"),$(cat)"', "sh", "{}", "{file}")
        self.assertEqual(self.work("--once", *command)[0], b"body,body,body\n")
        self.assertEqual(self.work("--once", "--no-stdin", *command)[0], b"body,body,\n")

    def test_no_stdin_is_refused_where_the_command_would_get_no_task(self):
        for option in ("--stay-open", "--batch=2"):
            self.assertIn(option.split("=")[0], self.work("--no-stdin", option, self.queue, "cat", expect=64)[1])
        self.given("a")
        self.assertEqual(self.work("--no-stdin", "--batch=2", "--once", self.queue, "cat", "{file}")[0], b"a\n")

    def test_ffmpeg_gets_a_warning_if_it_would_read_the_body_as_keys(self):
        for each in ("ffmpeg -i {} out", "nice /opt/ffmpeg -i {file} out", "--fields ffmpeg -i {.path} out",
                     "-I % ffmpeg -i % -", "sh -c 'ffmpeg -i $1 out' sh {}",
                     "--fields --shell 'ffmpeg -i $TASK_FIELD_PATH out'"):
            self.assertIn("keystrokes", self.warnings(each), each)
        for each in ("ffmpeg -nostdin -i {} out", "--no-stdin ffmpeg -i {} out", "ffmpeg -i - {id}", "grep ffmpeg {}",
                     "ffmpeg -i pipe:0 -i {file} out", "sh -c 'ffmpeg -i $1 out </dev/null' sh {}",
                     "--shell 'ffmpeg -i $(cat) out'"):
            self.assertNotIn("keystrokes", self.warnings(each), each)

    def test_a_redirection_that_the_shell_lacks_gets_a_warning(self):
        hides_failure = subprocess.run(["/bin/sh", "-c", "false &>/dev/null"]).returncode == 0
        for each in ("job &>log", "job&>>log", "job '\\' \"'\" $# &> log", "# it's\njob &>log"):
            for shell in ("--shell ", "sh -ec "):
                self.assertEqual("'&>'" in self.warnings(shell + shlex.quote(each)), hides_failure, each)
        for each in ("job >log 2>&1", "bash -c 'job &>log'", 'echo "\\"&>"', "echo \\&>log", "job &&>done",
                     "job # &>", "cat <<END\n&>\nEND"):
            self.assertNotIn("'&>'", self.warnings("--shell " + shlex.quote(each)), each)
        self.assertNotIn("'&>'", self.warnings("bash -c 'job &>log'"))

    def test_a_comment_must_not_cut_the_job_off_a_shell_setting(self):
        config = pathlib.Path(self.folder.name, "worker.conf")

        def start(line, *arguments, expect):
            config.write_text(f"shell = {line}\n")
            return self.work("--must-exist", "--config", config, self.queue, *arguments, expect=expect)[1]
        for each in ("cd /x", "export A=1", "set -e; umask 077", ". ./env 2>&1", "A='b c' B=$(cat | tr a b)",
                     "A=`id -u`", "cd /x || exit 1", "cd /x && A=1"):
            quote = '"' if "'" in each else "'"
            self.assertIn(f"shell = {quote}{each} ; ./job{quote}\n", start(each + " ; ./job", expect=64))
        self.assertIn("remove the space", start("""cd "/x" ; ./job 'a'""", expect=64))
        for each in ("./job", "A=1 ./job", "cd /x && ./job", "cd /x; ./job", "cdrecord", "./a=b", "exit 0"):
            self.assertIn("starts a comment", start(each + " ; a comment", expect=78))
        start("cd /x ; ./job", "--shell", "./job", expect=78)
        self.given("a")
        config.write_text("shell = 'cd / ; pwd'\n")
        self.assertEqual(self.work("--config", config, "--once", self.queue)[0], b"/\n")

    def test_an_option_that_has_no_effect_gets_a_warning(self):
        def warnings(arguments):
            return self.work("--must-exist", self.queue, *arguments.split(), expect=78)[1]
        for each in ("true --exit-when-empty --pass-url", "true a --exit-when-idle=1s -- b"):
            self.assertEqual(warnings(each).count("comes after COMMAND"), 1, each)
        for each in ("-- true --exit-when-empty", "true -- --exit-when-empty", "true --timeout 1s --once",
                     "--exit-when-empty true", "--shell true --exit-when-empty", "env taskwire worker --stay-open"):
            self.assertNotIn("comes after COMMAND", warnings(each), each)
        for each, count in (("true", 1), ("--batch 2 true", 1), ("--stay-open true", 0), ("", 0)):
            self.assertEqual(warnings("--prefetch 5 " + each).count("--prefetch has no effect"), count, each)

    def test_an_id_that_is_invented_for_a_redelivery_gets_one_warning(self):
        self.declare()
        for message_id, is_redelivered, command, count in ((None, True, ["true"], 1), (None, False, ["true"], 0),
                                                           ("id", True, ["true"], 0), (None, True, [], 0)):
            self.publish("a", "b", message_id=message_id)
            if is_redelivered:
                with self.connection.channel() as channel:
                    channel.basic_get(self.queue)
                    channel.basic_get(self.queue)
            self.assertEqual(self.work("--max-tasks", "2", self.queue, *command)[1].count("$TASK_ID"), count)

    def test_the_manual_gives_the_file_an_extension(self):
        command = re.search("^taskwire worker archives (.*)", (TOOLS / "docs/commands.md").read_text(), re.MULTILINE)
        self.given(gzip.compress(b"text"), message_id="report")
        self.taskwire("worker", "--once", self.queue, *shlex.split(command[1]), cwd=self.folder.name)
        self.assertEqual({each.name: each.read_text() for each in pathlib.Path(self.folder.name).iterdir()},
                         {"report": "text"})


if __name__ == "__main__":
    worker_support.main()
