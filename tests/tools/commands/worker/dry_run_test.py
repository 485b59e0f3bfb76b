#!/usr/bin/env python3
"""What users see of a command line: `worker --dry-run`, and the body in the line of a failure."""
import os
import pathlib
import subprocess

import terminal
import worker_support
from admin_support import AdminCase


class DryRun(AdminCase):
    def preview(self, *arguments, expect=0):
        """Returns the lines of stdout, without the blank ones and the tasks' ids."""
        out, _ = self.taskwire("worker", "--dry-run", *arguments, expect=expect, cwd=self.folder.name)
        return [line for line in out.splitlines() if line and not line.startswith("# task ")]

    def test_the_tasks_stay_in_order_and_nothing_runs(self):
        bodies = [f"file {number}" for number in range(12)]
        self.produce(*bodies)
        self.assertEqual(self.preview("--once", self.queue, "touch", "{}"), ["touch 'file 0'", "# stdin: unreadable"])
        for _ in range(4):
            self.assertEqual(len(self.preview(self.queue, "touch", "{}")), 20)
        self.assertEqual(list(pathlib.Path(self.folder.name).iterdir()), [])
        self.assertEqual(self.work("--max-tasks", "12", self.queue, "cat")[0].decode().splitlines(), bodies)

    def test_the_printed_line_does_what_the_worker_does(self):
        self.produce("a b/it's $HOME.txt", "new\nline\x1b\\", "plain")
        line = """printf '<%s>' {} "in {/.}" "$(echo {//})" """
        script = "\n".join(self.preview(self.queue, "--shell", line))
        self.assertNotIn("\x1b", script)
        self.assertEqual(subprocess.run(["bash", "-c", script], capture_output=True, check=True).stdout,
                         self.work("--max-tasks", "3", self.queue, "--shell", line)[0])

    def test_stdin_is_shown_for_each_kind_of_command(self):
        self.produce("a", "b")
        self.assertEqual(self.preview("--once", self.queue, "cat"), ["cat", r'# stdin: "a\n"'])
        self.assertEqual(self.preview("--batch", "5", self.queue, "cat"),
                         ["# a batch of 2 tasks", "cat", r'# stdin: "a\nb\n"'])
        self.assertEqual(self.preview("--once", "--stay-open", self.queue, "cat"), ["cat", r'# stdin: "TICKET a\n"'])

    def test_fields_and_unfit_tasks_are_shown(self):
        self.produce('{"to": "ann"}', "{}")
        lines = self.preview("--fields", "--no-stdin", self.queue, "--shell", "mail $TASK_FIELD_TO", expect=1)
        self.assertEqual(lines[:3], ["mail $TASK_FIELD_TO", '# $TASK_FIELD_TO: "ann"', "# stdin: empty"])
        self.assertRegex(lines[3], "^# would fail: unfit .* missing")

    def test_each_queue_is_shown(self):
        other = self.queue + "-other"
        self.addCleanup(self.taskwire, "delete", "--yes", other)
        self.produce("a")
        self.taskwire("producer", "--create", other, "b")
        self.assertEqual(self.preview("--queue", f"{self.queue},{other}", "--", "echo", "{}")[::2],
                         ["echo a", "echo b"])

    def test_a_missing_queue_is_not_created(self):
        self.preview(self.queue, "cat", expect=78)
        self.assertFalse(self.exists(self.queue))


class FailureLine(AdminCase):
    ARGUMENTS = ("--once", "--retry", "none", "--progress", "none")

    @terminal.needs_terminal
    def test_a_terminal_shows_the_start_of_the_body(self):
        self.produce("secret\x1b" + "x" * 100)
        main_end, other_end = os.openpty()
        worker = self.start(*self.ARGUMENTS, self.queue, "false", stderr=other_end)
        os.close(other_end)
        self.assertRegex(terminal.shown_on(main_end).decode(), r'\("secret\\u\{1b\}x{53}"…\) failed: exit status 1')
        self.finish(worker, 1)

    def test_other_logs_omit_it(self):
        self.produce("secret")
        self.assertNotIn("secret", self.work(*self.ARGUMENTS, self.queue, "false", expect=1)[1])


if __name__ == "__main__":
    worker_support.main()
