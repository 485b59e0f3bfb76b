"""The options that main 5aebf63 added to those of v1, by the checks of v1."""
import os
import sys
import unittest

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
from v1 import options as v1  # noqa: E402

PRODUCER, WORKER = v1.PRODUCER, v1.WORKER
BIND = {"bind": ("events:key", "")}
v1.TOOLS = {
    "producer": ([PRODUCER], ["q"], {"jsonl": None}),
    "producer --create": ([PRODUCER, "--create"], ["q"], BIND),
    "worker": ([WORKER], ["q", "true"], BIND | {
        "final-newline": None, "rate": ("30/m", "x"), "batch": ("10", "x"), "output": ("group", "x"),
        "group-max": ("1M", "x"), "log-format": ("json", "x"), "health": ("NEW", ""),
        "stall-after": ("1m", "x")}),
    "worker, no command": ([WORKER], ["q"], {"jsonl": None}),
    "worker --rate": ([WORKER, "--rate", "1/5s"], ["q", "true"], {"burst": ("3", "x")}),
    "worker --batch": ([WORKER, "--batch", "5"], ["q", "true"], {
        "batch-wait": ("1s", "x"), "null": None}),
    "worker, no QUEUE": ([WORKER, "--shell", "true"], [], {"queue": ("q:2", "")}),
    "worker --queue": ([WORKER, "--queue", "a", "--queue", "b"], ["--", "true"], {"strict": None}),
    "failed ls --json": ([WORKER, "failed", "q", "--json"], ["ls"], {"body": None}),
    "topology": ([WORKER, "topology"], ["q"], BIND),
}
v1.SHORT = {
    "worker": [["--output", each] for each in ("raw", "tag", "group", "discard", "auto")]
    + [["--log-format", "text"], ["--stall-after", "0"], ["-j", "auto"]],
    "worker --batch": [["-0"]],
}


class Options(v1.Options):
    def test_check_exits_with_1_if_nobody_answers(self):
        for url in ("http://127.0.0.1:1/ready", f"unix:{self.folder}/none:/live"):
            self.assertEqual(1, v1.run([WORKER, "check", url], ["--within", "1s"], [])[0])


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1], verbosity=1)
