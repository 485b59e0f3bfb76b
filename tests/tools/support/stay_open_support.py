"""What the tests of worker --stay-open share."""
from worker_support import WorkerCase

DONE = 'echo "task-done $ticket 0"'


def loop(script):
    return ["--shell", f"while read -r ticket body; do {script}; done"]


class StayOpenCase(WorkerCase):
    rungs_ms = (1000,)

    def serve(self, *arguments, **options):
        out, err = self.work("--stay-open", "-I", "", "--exit-when-empty", self.queue, *arguments, **options)
        return out.decode(), err

    def launch(self, *arguments):
        return self.start("--stay-open", self.queue, *arguments)

    def failure(self):
        return self.take(self.failed)[1].headers

    def assert_untouched(self, count):
        self.until_count(count)
        for _ in range(count):
            method, properties, _ = self.take()
            self.assertFalse(method.redelivered)
            self.assertFalse({"task-attempt", "task-crashes", "task-redelivered", "x-delivery-count"}
                             & {name for name, value in (properties.headers or {}).items() if value})
