#!/usr/bin/env python3
"""Commands that would succeed without doing their work: the worker's safe defaults, and its refusals."""
import gzip
import os
import pathlib
import re
import shlex
import sys

import worker_support
from admin_support import AdminCase
from harness.paths import TOOLS


class PitfallCase(AdminCase):
    def setUp(self):
        super().setUp()
        self.home = pathlib.Path(self.folder.name)
        self.environment = {name: value for name, value in os.environ.items() if name != "TASKWIRE_TO_STDOUT"}

    def worker(self, line, expect=0, **variables):
        """Runs a worker in the test's folder. `line` is what follows the queue."""
        return self.taskwire("worker", self.queue, *shlex.split(line), expect=expect, cwd=self.home,
                             env=self.environment | variables)

    def output(self, line, body="body", expect=0, **variables):
        self.given(body)
        return self.worker(f"--once --retry none {line}", expect, **variables)[0]

    def refusal(self, line):
        return self.worker(f"-q --max-time 0 {line}", expect=64)[1].splitlines()[0]

    def correction(self, line):
        return re.split(r" write(?: this[^:]*)?: ", self.refusal(line), maxsplit=1)[1]

    def assert_accepted(self, *lines):
        """Such a worker gets as far as its missing queue or command."""
        for line in lines:
            with self.subTest(line):
                _, err = self.taskwire("worker", "--must-exist", self.queue + "-missing", *shlex.split(line),
                                       expect=78, env=self.environment)
                self.assertRegex(err, "^[^\n]*(does not exist|cannot execute)")


class MissingCommand(PitfallCase):
    def test_only_to_stdout_prints_and_acknowledges(self):
        self.given("a")
        for line in ("", "--", "--jsonl", "--to-stdout=false"):
            self.assertIn("--to-stdout", self.refusal(line))
        self.assertEqual(self.count(), 1)
        self.assertEqual(self.worker("--once --to-stdout")[0], "a\n")

    def test_a_command_overrides_the_setting_but_conflicts_with_the_option(self):
        (self.home / "worker.conf").write_text("to-stdout = true\n")
        self.assertEqual(self.output("--config worker.conf"), "body\n")
        self.assertEqual(self.output("--config worker.conf echo ran"), "ran\n")
        self.assertEqual(self.output("--shell 'echo ran'", TASKWIRE_TO_STDOUT="1"), "ran\n")
        for line in ("--to-stdout cat", "--to-stdout --shell cat"):
            self.assertIn("--to-stdout", self.refusal(line))


class ShellLines(PitfallCase):
    def test_the_first_failure_fails_the_task(self):
        for line in ("false | cat", "false; true", "false &>log", "name=$(false; echo a)"):
            with self.subTest(line):
                self.assertEqual(self.output("--shell " + shlex.quote(line + "; echo went on"), expect=1), "")
        self.assertEqual(self.output("--shell 'set +e +o pipefail; false; false | echo went on'"), "went on\n")

    def test_a_line_gets_the_settings_of_bash_but_not_bashrc(self):
        (self.home / ".bashrc").write_text("echo bashrc\n")
        (self.home / "start").write_text("name=set; false\n")
        variables = {"BASH_ENV": "./start", "HOME": str(self.home), "SSH_CLIENT": "a", "SHLVL": "0",
                     "BASH_FUNC_greet%%": "() { echo hello $1; }"}
        self.assertEqual(self.output("--shell 'greet $name'", **variables), "hello set\n")

    def test_an_error_in_arithmetic_stops_all_lines(self):
        self.assertEqual(self.output("--shell 'size=$((1 / 0))\necho went on'", expect=1), "")

    def test_a_single_line_keeps_the_signal_of_its_command(self):
        self.output("""--shell 'sh -c "kill $$" sh {}\n'""", expect=1)
        self.assertRegex(self.take(self.failed)[1].headers["task-error"], "^signal 15")

    def test_a_long_lived_line_gets_its_slot(self):
        line = 'while read -r ticket _; do echo slot {slot}; echo "task-done $ticket 0"; done'
        self.assertEqual(self.output("--stay-open --shell " + shlex.quote(line)), "slot 1\n")

    def test_a_long_lived_line_survives_a_failure(self):
        line = 'while read -r ticket _; do false; false | true; echo "task-done $ticket $?"; done'
        self.output("--stay-open --shell " + shlex.quote(line))

    def test_the_setting_takes_the_rest_of_its_line(self):
        config = self.home / "worker.conf"
        for value, out in (("echo 'a # b'; echo c # d", "a # b\nc\n"), ("'echo a ; echo b' # c", "a\nb\n"),
                           ('"echo" a', "a\n"), ('"pwd"; echo b', f"{self.home}\nb\n")):
            config.write_text(f"shell = {value}\n")
            self.assertEqual(self.output("--config worker.conf"), out)

    def test_a_semicolon_that_may_start_a_comment_is_refused(self):
        config = self.home / "worker.conf"
        for value in ("mkdir -p out ; echo ran", "'true' ; echo ran"):
            config.write_text(f"shell = {value}\n")
            config.write_text(self.correction("--config worker.conf"))
            self.assertEqual(self.output("--config worker.conf"), "ran\n")
        config.write_text("""shell = cd "/x"\t;./job 'a'\n""")
        self.assertIn("remove the space", self.refusal("--config worker.conf"))


class Stdin(PitfallCase):
    def test_a_body_in_an_argument_is_not_also_on_stdin(self):
        for placeholder in ("{}", "{file}"):
            command = f"sh -c cat sh {placeholder}"
            self.assertEqual(self.output(command, expect=1), "")
            self.assertEqual(self.output("--stdin " + command), "body")
            self.assertEqual(self.output("--no-stdin " + command), "")
        self.assertEqual(self.output("--shell ': {/}; cat'", expect=1), "")
        self.assertIn("add --stdin", self.refusal("--shell 'while read -r row; do job {}; done'"))
        self.output(f"{sys.executable} -c 'import sys; sys.stdin.read()' {{}}", expect=1)

    def test_a_read_loop_gets_the_line_of_another_client(self):
        loop = "while IFS= read -r line; do echo got $line; done"
        for command in ("--shell", "sh -c"):
            self.assertEqual(self.output(f"{command} '{loop}'"), "got body\n")
        for line in (f"set -euo pipefail; cd / || exit;{loop}", f"cat |{loop}", f"({loop}) | cat",
                     loop.replace("IFS=", 'IFS=";"'), "read -r line; echo got $line"):
            self.assertEqual(self.output(f"--shell '{line}'"), "got body\n")
        self.assertEqual(self.output(f"--shell '{loop} </dev/null; wc -c'"), "4\n")
        self.assertEqual(self.output(f"--no-final-newline --shell '{loop}'"), "")
        self.assertEqual(self.output(f"--shell 'wc -c | {loop}'"), "got 4\n")
        self.assertEqual(self.output("--shell 'while read -d , a; do :; done; printf %s \"$a\" | wc -c'"), "4\n")

    def test_a_batch_that_is_read_in_part_runs_task_by_task(self):
        for line, expected in (("read -r a; echo $a", "a\na\nb\n"), ("cat", "a\nb\n"), ("echo none", "none\n")):
            self.given("a", "b")
            self.assertEqual(self.worker(f"--batch 2 --batch-wait 1m --max-tasks 2 --shell '{line}'")[0], expected)

    def test_a_file_on_the_stdin_of_the_worker_is_refused(self):
        path = self.home / "input"
        for text, offset, expect in (("a\n", 0, 64), ("a\nb\n", 2, 0), ("", 0, 0)):
            path.write_text(text)
            self.given("a")
            with path.open("rb", buffering=0) as file:
                file.seek(offset)
                _, err = self.taskwire("worker", "--once", self.queue, "true", input=None, stdin=file, expect=expect)
            self.assertEqual("</dev/null" in err, expect == 64)
        path.write_text("once = true\n")
        with path.open("rb") as file:
            self.taskwire("worker", "--config", "/dev/stdin", self.queue, "true", input=None, stdin=file)

    def test_other_placeholders_leave_it_there(self):
        self.assertEqual(self.output("--fields sh -c cat sh {.a} {id} {slot}", '{"a":1}'), '{"a":1}')
        self.assertEqual(self.output("-I % sh -c cat sh {}"), "body")

    def test_the_option_overrides_the_opposite_setting(self):
        self.assertEqual(self.output("--stdin sh -c cat sh {}", TASKWIRE_NO_STDIN="1"), "body")
        self.assertEqual(self.output("--no-stdin cat", TASKWIRE_STDIN="1"), "")
        self.assertIn("cannot be combined", self.refusal("--stdin --no-stdin cat"))

    def test_no_stdin_is_refused_where_the_command_would_get_no_task(self):
        for option in ("--stay-open", "--batch=2"):
            self.assertIn(option.split("=")[0], self.refusal(f"--no-stdin {option} cat"))
        self.assertEqual(self.output("--no-stdin --batch=2 cat {file}"), "body\n")

    def test_ffmpeg_is_refused_if_it_would_read_the_body_as_keys(self):
        for each in ("--fields ffmpeg -i {.path} out", "nice /opt/ffmpeg -i {id}.wav out",
                     "--fields sh -c 'ffmpeg -i $1 out' sh {.path}",
                     "--fields --shell 'ffmpeg -i $TASK_FIELD_PATH out'"):
            self.assertIn("keystrokes", self.refusal(each), each)
        self.assert_accepted("ffmpeg -i {} out", "ffmpeg -i {file} out", "ffmpeg -i - {id}", "ffmpeg -i pipe:0 out",
                             "--fields ffmpeg -nostdin -i {.path} out", "--fields --no-stdin ffmpeg -i {.path} out",
                             "--fields grep ffmpeg {.path}", "--shell 'ffmpeg -i $(cat) out'",
                             "--fields --shell 'ffmpeg -i $TASK_FIELD_PATH out </dev/null'")


class Placeholders(PitfallCase):
    BODY = "a  b; touch 'ran' $(touch ran)"

    def test_a_body_in_the_line_of_sh_is_refused_in_favour_of_shell(self):
        for line in ("sh -c 'echo {}'", """env bash -eo pipefail -c 'echo "<{/}>"'""", "--fields sh -c 'echo {.a}'"):
            self.assertIn("worker: give the line to --shell", self.refusal(line))
        self.assertEqual(self.output("--shell 'echo {} {attempt} {slot}; cat {file}'", self.BODY),
                         f"{self.BODY} 1 1\n{self.BODY}")
        self.assertEqual(self.output("--fields --shell 'echo {.a.b c}'", '{"a": {"b c": "c;  d"}}'), "c;  d\n")
        self.assertFalse((self.home / "ran").exists())

    def test_a_body_that_would_go_astray_is_refused(self):
        self.assertIn("write sh -c LINE sh {}", self.refusal("sh -c 'echo $1' {}"))
        self.assertIn("-I @@", self.refusal("parallel mv {} {.}"))
        self.assertIn("-I @@", self.refusal("find {} -exec wc -l {} +"))
        for line in ("cp /dev/stdin out.{}", "curl --data-binary @- site/{}", "curl site/{} -F 'file=<-'",
                     "curl -sT - site/{}", "curl --upload-file . site/{}"):
            self.assertIn("add --stdin", self.refusal(line))
        self.assert_accepted("sh -c 'echo $0' {}", "-I @@ find @@ -exec wc -l {} +", "find {} -delete",
                             "--stdin cp /dev/stdin out.{}", "jj log -r @- {}", "curl -T {} -o - site")

    def test_a_value_does_not_run_in_arithmetic(self):
        line = "--fields --shell 'echo $((TASK_FIELD_N * 2))'"
        self.assertEqual(self.output(line, '{"n": 3}'), "6\n")
        self.output(line, '{"n": "a[$(touch ran)]"}', expect=1)
        self.assertFalse((self.home / "ran").exists())

    def test_task_text_must_not_become_code(self):
        for each in ("-I % bash -lc 'echo %'", "sh -c 'a;{}'", "flock lock -c 'gzip {}'", "-I {} sh -c 'echo {}'",
                     "--fields psql -c 'select {.id}'", "sh wrapper bash -c 'a;{}'"):
            self.assertIn("could inject code", self.refusal(each), each)
        self.assert_accepted("gzip -c {}", "gzip -c in/{}.txt", "--fields gzip -c '{.file name}'", "sh -c {}",
                             "sh script -c a{}", "sh -c 'cat {file} >{id}'", "-I '' sh -c 'find -exec rm {} +'")

    def test_nor_must_it_become_the_code_of_another_program(self):
        for each in ("ssh host gzip {}", "--fields sudo ssh -p 22 {.host} -t 'gzip {.path}'", "perl -lane 'print {}'",
                     "perl -Mstrict -e 'my $a = {};'", "/usr/bin/ruby -e 'puts({})'", "awk -F , '/{}/' log",
                     "node -p 'f({})'", "php -r 'f({});'", "python3 -uc 'f({})'",
                     "stdbuf -oL python3.11 -c 'f({.})'", "node --eval 'f({})'", "perl -le'print {}'"):
            self.assertIn("could inject code", self.refusal(each), each)
        self.assert_accepted("ssh -i key {} uptime", "ssh host 'cat >{id}'", "-I {} ssh host gzip {}", "perl -e {}",
                             "perl -ne print in/{}", "perl job.pl -e a{}", "awk -v name={} 1 in/{}", "awk -f job in/{}",
                             "timeout 5 rsync -e ssh -a {} host:{}", "grep ssh in/{}")

    def test_one_that_would_not_be_replaced_is_refused(self):
        self.assertIn("in double quotes", self.refusal("""--shell "gzip '{}'" """))
        self.assertIn("--stay-open", self.refusal("--stay-open --shell 'job {id}'"))
        self.assertIn("--batch", self.refusal("--batch 2 --shell 'job {/}'"))
        self.assertIn("GNU parallel's {#}", self.refusal("mv {} {#}.bak"))
        for each in ("echo 'to {.name}'", "--shell 'echo $TASK_FIELD_NAME'", "sh -c 'echo $TASK_FIELD_NAME'"):
            self.assertIn("add --fields", self.refusal(each), each)

    def test_other_braces_are_text(self):
        self.assert_accepted("--shell 'echo ${id} ${file} ${#} {{.}} {{.Name}} {{id}} {a} ${TASK_FIELD_A:-}'",
                             "--shell 'find . -exec rm {} +'", "--shell 'ls | xargs -I{} echo {}'",
                             "--shell 'xargs -i echo {}'", "--shell 'ls | parallel mv {} {.}'",
                             """--shell "jq -c '{id}' | jq '.a // {}'" """,
                             "-I '' --shell 'jq {id}; echo {} {.}'", "-I {.} touch {.}", "docker ps --format {{.ID}}")
        self.assertEqual(self.output("-I {} echo {} jsonpath={.status} {.}"), "body jsonpath={.status} {.}\n")
        self.assertEqual(self.output("sh -c 'id=$1; echo ${id}' sh {}"), "body\n")

    def test_a_body_that_would_be_an_option_fails_for_good(self):
        (self.home / "--help").touch()
        self.given("--help")
        self.worker("--once gzip {}", expect=1)
        self.assertRegex(self.take(self.failed)[1].headers["task-error"], "^unfit .* -- before the first operand")
        self.output("gzip -- {}", "--help")
        self.assertTrue((self.home / "--help.gz").exists())


class Statuses(PitfallCase):
    rungs_ms = (3_600_000,)

    def test_99_is_a_failure(self):
        self.output("--shell 'exit 99'", expect=1)
        self.assertEqual(self.take(self.failed)[1].headers["task-exit"], 99)

    def test_once_reports_a_task_that_waits_for_a_retry(self):
        self.given("a")
        self.worker("--once --retry 1h false", expect=75)
        self.until_count(1, self.rung(3_600_000))


class Pitfalls(PitfallCase):
    def test_an_option_of_the_worker_after_the_command_is_refused(self):
        for line, corrected in (("./job --then next a", "--then next ./job a"), ("cat --reply", "--reply cat"),
                                ("./job a --once --on-lost kill -- b", "--once --on-lost kill ./job a -- b"),
                                ("./job --exit-when-idle=1s", "--exit-when-idle=1s ./job")):
            self.assertEqual(shlex.split(self.correction(line)), corrected.split())
        self.assert_accepted("-- true --exit-when-empty", "true -- --exit-when-empty", "true --timeout 1s",
                             "--once true --once", "--shell true --exit-when-empty", "env taskwire worker --stay-open")

    def test_a_handler_without_stay_open_fails_its_task(self):
        (self.home / "handler").write_text('while read -r ticket n; do echo "got $n"; echo "task-done $ticket 0"; done')
        self.output("sh handler", "7\n", expect=1)
        self.assertRegex(self.take(self.failed)[1].headers["task-error"], "^protocol .* --stay-open")
        self.assertEqual(self.output("cat", "task-done 7 0\n"), "task-done 7 0\n")
        for text in ("task-done 7", "task-done 7 today", "a task-done 7 0"):
            self.output("echo " + text)

    def test_an_option_that_has_no_effect_gets_a_warning(self):
        for each, count in (("true", 1), ("--batch 2 true", 1), ("--stay-open true", 0), ("--to-stdout", 0)):
            _, err = self.worker("--must-exist --prefetch 5 " + each, expect=78)
            self.assertEqual(err.count("--prefetch has no effect"), count, each)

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
