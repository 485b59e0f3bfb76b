"""The option and the units of rates that main 5bfd1a2d added to those of v5, by the checks of v1."""
import os
import sys
import unittest

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
from v1 import options as v1  # noqa: E402
from v3 import options as v3  # noqa: E402

UNITS = ("sec", "second", "min", "minute", "hr", "hour", "day")
v1.TOOLS = {
    "producer --wait": ([*v3.PRODUCER, "--wait"], ["q", "body"], {"reply-queue-type": ("quorum", "x")}),
    "worker": (v3.WORKER, ["q", "true"], {"rate": ("30/min", "30/x"), "shared-rate": ("100/hour", "100/x")}),
}
v1.SHORT = {
    "producer --wait": [["--reply-queue-type", "classic"]],
    "worker": [["--rate", f"10/{unit}", "--shared-rate", f"10/2{unit}s"] for unit in UNITS],
}


class Options(v1.Options):
    def test_a_wrong_use_is_64(self):
        self.assertEqual(v1.USAGE, v1.run(v3.PRODUCER, ["--reply-queue-type", "quorum"], ["q", "body"])[0])

    def test_the_setting_is_ignored_without_wait(self):
        self.check_taken(v3.PRODUCER, [], ["q", "body"], TASKWIRE_REPLY_QUEUE_TYPE="quorum")


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1], verbosity=1)
