"""worker --fields passes the fields of a JSON body to the command."""
import json
import os

import worker_support
from result_support import ResultCase


class Fields(ResultCase):
    def test_values_stay_data(self):
        marker = self.home / "marker"
        values = ["a 'b' \"c\"", "two\nlines", f"$(touch {marker}) `touch {marker}`; *", "-rf", "{.v}{}", ""]
        for command in (["printf", "--", r"%s\0", "{.v}"], ["--shell", r'printf "%s\0" "$TASK_FIELD_V"']):
            self.publish(*(json.dumps({"v": each}) for each in values))
            out, _ = self.work("--fields", "--exit-when-empty", self.queue, *command)
            self.assertEqual(out.decode().split("\0")[:-1], values)
        self.assertFalse(marker.exists())

    def test_an_unfit_body_fails_for_good(self):
        for body, error in ((b'{"w":1}', "field 'v' is missing"), (b"text", "no field 'v'"),
                            (b'{"v":"\\u0000"}', "field 'v' contains NUL")):
            self.publish(body)
            self.work("--fields", "--once", self.queue, "echo", "{.v}", expect=1)
            self.assertIn(error, self.error_of_failed())

    def test_without_the_option_nothing_changes(self):
        env = {**os.environ, "TASK_FIELD_X": "outer"}
        command = ["sh", "-c", 'echo "$0" "${TASK_FIELD_X-unset}"', "{.v}"]
        self.publish(b'{"v":1}', b'{"v":1}')
        self.assertEqual(self.work("--once", "-I{}", self.queue, *command, env=env)[0], b"{.v} outer\n")
        self.assertEqual(self.work("--once", "--fields", self.queue, *command, env=env)[0], b"1 unset\n")

    def test_what_makes_no_sense_is_refused(self):
        for arguments, text in ((["--fields", "--shell", "echo '{.a b}'"], "double quotes"),
                                (["--fields", "env", "bash", "-ec", "echo {.a}"], "could inject code"),
                                (["--fields", "--stay-open", "cat"], "--stay-open"), (["--reply"], "needs a COMMAND"),
                                (["--then", "q", "--batch", "2", "cat"], "--batch"),
                                (["--fields", "echo", "{.first", "name}"], "closing brace"),
                                (["--then-format", "null", "cat"], "needs --then")):
            self.assertIn(text, self.work(self.queue, *arguments, expect=64)[1])


if __name__ == "__main__":
    worker_support.main()
