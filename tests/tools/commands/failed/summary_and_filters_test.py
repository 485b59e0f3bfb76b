"""taskwire failed: its summary by error, and selecting tasks by id, --error and --limit."""
import os

import worker_support
from admin_support import AdminCase
from selection_support import SelectionCase, numbers


class Summary(AdminCase):
    def test_failed_begins_with_a_summary_by_error(self):
        self.produce("1", "2", "3")
        self.work("--max-tasks", "3", "--retry", "none", self.queue, "--shell", 'echo "no user $(cat)" >&2; exit 3',
                  expect=1)
        self.assertRegex(self.taskwire("failed", self.queue)[0], r"^TASKS  ERROR\n +3  exit status 3: no user \*\n")
        self.assertNotIn("TASKS", self.taskwire("failed", self.queue, "ls")[0])


class Failed(SelectionCase):
    def setUp(self):
        super().setUp()
        self.produce(*numbers(12))
        self.work("--stay-open", "--max-tasks", "12", self.queue, "--shell",
                  'while read -r ticket n; do echo "task-done $ticket 65 [Errno $n] (at /$n)"; done', expect=1)

    def act(self, *arguments, **more):
        return self.taskwire("failed", self.queue, *arguments, **more)

    def test_only_a_typed_limit_limits_retry_and_rm(self):
        self.act("rm", "all", "--limit", "3", "-y")
        self.act("retry", "all", "--limit", "2")
        self.assertEqual(self.bodies(), ["3", "4"])
        self.act("retry", "all", env=os.environ | {"TASKWIRE_LIMIT": "1"})
        self.assertEqual(self.bodies(), numbers(12)[5:])

    def test_printed_ids_and_errors_select_their_tasks(self):
        for options in (["--error", "[Errno 7] (at /7)"], ["--limit", "1"]):
            listed = self.act("ls", *options)[0].splitlines()[1].split()[0]
            self.act("retry", listed)
            self.assertEqual(len(self.peek("--id", listed)), 1)
        self.assertEqual(self.bodies(), ["7", "0"])
        self.assertEqual(self.act("ls", "--error", "sh: a || b failed")[0], "")
        summary = self.act()[0].splitlines()[1].split(maxsplit=1)[1]
        self.assertIn("10 retried", self.act("retry", "all", "--error", summary)[1])

    def test_an_error_pattern_is_a_regular_expression(self):
        self.assertIn("--exit 1 does not", self.act("ls", "--error", "exit status 1")[1])
        self.assertIn("2 retried", self.act("retry", "all", "--error", "Errno 3. | 7. ")[1])

    def test_only_a_typed_option_without_effect_gets_a_warning(self):
        self.assertIn("--body has no effect", self.act("ls", "--body")[1])
        self.assertNotIn("no effect", self.act("ls", env=os.environ | {"TASKWIRE_BODY": "true"})[1])
        self.assertIn("--json has no effect", self.act("retry", "all", "--json")[1])


if __name__ == "__main__":
    worker_support.main()
