"""What the tests of producer --wait, worker --reply and worker --then share."""
import pathlib
import re
import subprocess

from admin_support import AdminCase
from harness.process import spawn

UPPER = """import sys
for line in sys.stdin:
    ticket, body = line.split()
    print("x" * 100 if body == "large" else body.upper())
    print("task-done", ticket, 0, flush=True)
"""


class ResultCase(AdminCase):
    def setUp(self):
        super().setUp()
        self.declare()
        self.home = pathlib.Path(self.folder.name)

    def other_queue(self, suffix, **arguments):
        name = f"{self.queue}-{suffix}"
        self.channel.queue_declare(name, durable=True, arguments=arguments)
        self.addCleanup(self.channel.queue_delete, name)
        return name

    def start_producer(self, *arguments, **options):
        """Returns the process and the name of its reply queue."""
        options = {"stdin": subprocess.DEVNULL, "stdout": subprocess.PIPE, "stderr": subprocess.PIPE, **options}
        process = spawn(self, self.program("producer", "-v", "--wait", self.queue, *arguments), bufsize=0, **options)
        return process, re.search("'(.*)'", self.hear(process, "replies go to"))[1]

    def wait(self, *arguments, **options):
        return self.taskwire("producer", "--wait", self.queue, *arguments, **options)

    def error_of_failed(self):
        return self.take(self.failed)[1].headers["task-error"]
