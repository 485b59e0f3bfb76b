"""The option that main 1ac890dd added to those of v6, by the checks of v1."""
import os
import sys
import unittest

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
from v1 import options as v1  # noqa: E402
from v3 import options as v3  # noqa: E402

v1.TOOLS = {"worker": (v3.WORKER, ["q", "true"], {"no-stdin": None})}
v1.SHORT = {}


class Options(v1.Options):
    def test_a_wrong_use_is_64(self):
        for options in (["--stay-open"], ["--batch", "2"]):
            self.assertEqual(v1.USAGE, v1.run(v3.WORKER, ["--no-stdin", *options], ["q", "true"])[0])

    def test_a_batch_in_files_needs_no_stdin(self):
        self.check_taken(v3.WORKER, ["--no-stdin", "--batch", "2"], ["q", "cat", "{file}"])


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1], verbosity=1)
