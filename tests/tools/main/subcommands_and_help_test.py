"""The taskwire program: its subcommands, usage errors, and -h and --help."""
import pathlib
import re
import subprocess
import tempfile
import unittest

from harness.paths import TASKWIRE

SUBCOMMANDS = ["producer", "worker", "schedule", "status", "top", "wait", "peek", "move", "cancel", "purge",
               "delete", "pause", "resume", "failed", "topology", "check", "bench"]


def run(*arguments, expect=0):
    """Returns stdout, or stderr after an error."""
    done = subprocess.run([TASKWIRE, *arguments], stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=60)
    assert done.returncode == expect, done
    return done.stderr if expect else done.stdout


class Names(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))

    def test_alone_it_lists_the_subcommands_in_one_line_each(self):
        listing = run().split("Subcommands:\n")[1].split("\n\n")[0]
        self.assertEqual([line.split()[0] for line in listing.splitlines()], SUBCOMMANDS)
        self.assertEqual(run("--help"), run())
        self.assertEqual(run("help", "worker"), run("worker", "--help"))
        self.assertEqual(run("--version"), run("worker", "--version"))

    def test_a_queue_can_have_the_name_of_a_subcommand(self):
        for name in SUBCOMMANDS:
            for line in ([name, "nowhere"], ["-q", name, "nowhere"], [name, "nowhere", "ls"]):
                self.assertIn("'nowhere': cannot execute", run("worker", *line, expect=78))

    def test_messages_begin_with_the_subcommand(self):
        for name in SUBCOMMANDS:
            self.assertRegex(run(name, "--no-such-option", expect=64), f"^taskwire {name}: unknown option")

    def test_an_option_of_another_program_gets_advice_and_no_command_line(self):
        for line, advice in {"worker --retries 3 q x": "--max-attempts", "worker -P 4 q x": "--jobs",
                             "worker -P4 q x": "--jobs", "worker -n 1 q x": "--batch", "worker --group q x": "--output",
                             "worker --arg-file f q x": "taskwire producer", "worker --files q x": "--fields?",
                             "worker -t q x": "put --", "producer q -b text": "as an argument",
                             "producer -p q x": "--transient", "producer --vhost v q x": "--url",
                             "stop q": "top?", "remove q": "move?", "failed list list": "ls?"}.items():
            problem, remedy = run(*line.split(), expect=64).splitlines()
            self.assertIn(advice, problem)
            self.assertRegex(remedy, "^  see '.* --help'$", line)
        (self.folder / "config").write_text("retries = 3\n")
        self.assertIn("--max-attempts", run("worker", "--config", self.folder / "config", "q", expect=64))

    def test_a_queue_is_not_taken_for_the_times_of_a_schedule(self):
        for line in (["--status", "mails"], ["--status", "--name", "nightly", "2nd"], ["mails", "@daily"]):
            self.assertRegex(run("schedule", *line, expect=64), "is not WHEN; .*before QUEUE.*--file")

    def test_a_mistake_is_corrected_in_the_form_that_was_typed(self):
        self.assertEqual(run("wroker", "mails", expect=64),
                         "taskwire: unknown subcommand 'wroker'; did you mean worker?\n  taskwire worker mails\n")
        self.assertIn("\n  taskwire failed mails --json\n", run("failed", "mails", "--jsno", expect=64))
        self.assertEqual(run("failed", expect=64),
                         "taskwire failed: QUEUE is missing\n  see 'taskwire failed --help'\n")
        self.assertIn("\n  taskwire producer mails x\n", run("send", "mails", "x", expect=64))
        self.assertIn("\n  taskwire worker --jobs 4 mails\n", run("worker", "--concurrency", "4", "mails", expect=64))
        self.assertIn("did you mean --wait-timeout?", run("producer", "--wait", "--timeout", "5s", "mails", expect=64))
        self.assertIn("did you mean --records?", run("producer", "--json", "mails", expect=64))
        self.assertIn("give the queue as an argument", run("producer", "--queue", "mails", "x", expect=64))
        self.assertIn("--create takes no value other than true or false", run("producer", "--create=x", expect=64))
        self.assertIn("put --shell before it", run("worker", "mails", "echo hi", expect=78))
        self.assertIn("the subcommand comes first", run("-q", "worker", "mails", expect=64))
        self.assertNotIn("secret", run("amqp://app:secret@host", expect=64))


class Help(unittest.TestCase):
    def test_the_short_help_fits_a_screen(self):
        for name in SUBCOMMANDS:
            with self.subTest(name):
                text = run(name, "-h")
                self.assertLessEqual(len(text.splitlines()), 24)
                self.assertLessEqual(max(map(len, text.splitlines())), 80)
                self.assertEqual(text.count("  # "), 3)
                self.assertLessEqual(len(re.findall(r"^ +(?:-\w, )?--", text, re.M)), 10)

    def test_the_long_help_has_one_layout(self):
        for name in SUBCOMMANDS:
            with self.subTest(name):
                text = run(name, "--help")
                self.assertLessEqual(max(map(len, text.splitlines())), 80)
                self.assertRegex(text, rf"(?s)^taskwire {name}: .*\nUsage: .*\nExamples:\n.*\nExit status:\n  0  ")

    def test_help_that_cannot_be_written_is_an_error(self):
        with open("/dev/full", "wb") as full:
            self.assertEqual(subprocess.run([TASKWIRE, "--help"], stdout=full, timeout=60).returncode, 75)

    def test_the_help_says_whether_a_missing_queue_is_created(self):
        self.assertRegex(run("worker", "--help"), r"(?s)--create .*\(the default\s+without\s+--exit-when-empty\)")
        self.assertRegex(run("producer", "--help"), r"--must-exist .*\(the default\)")


if __name__ == "__main__":
    unittest.main(verbosity=2)
