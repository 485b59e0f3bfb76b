"""What the tests of machine-readable output share."""
import json
import subprocess

from admin_support import AdminCase
from harness.process import spawn


def objects(lines):
    return [json.loads(each) for each in lines.splitlines()]


class FieldsCase(AdminCase):
    maxDiff = None

    def json_of(self, *arguments, **options):
        """Runs a subcommand, and returns the object of each line of its stdout."""
        return objects(self.taskwire(*arguments, **options)[0])

    def launch(self, *arguments):
        return spawn(self, self.program(*arguments), stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                     stderr=subprocess.PIPE)

    def assert_has(self, expected, found):
        """`found` may have further fields. JSON's false is not 0, and null is not a missing field."""
        def typed(fields):
            return {name: (fields[name], isinstance(fields[name], bool)) for name in expected if name in fields}
        self.assertEqual(typed(expected), typed(found))
