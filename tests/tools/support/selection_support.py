"""What the tests that select single tasks share."""
import json

from admin_support import AdminCase


def numbers(count):
    return [str(each) for each in range(count)]


class SelectionCase(AdminCase):
    def peek(self, *options, **more):
        out = self.taskwire("peek", "--json", *options, self.queue, **more)[0]
        return [json.loads(each)["body"] for each in out.splitlines()]

    def run_all(self):
        return self.work("--exit-when-empty", "--max-crashes", "1", self.queue)[0].decode().split()
