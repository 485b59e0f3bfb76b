"""support/single_test.py runs the chosen cases and no others, and leaves nothing running."""
import os
import pathlib
import shutil
import subprocess
import sys
import tempfile
import time
import unittest
import uuid

from harness import paths
from harness.broker import own_broker
from harness.process import spawn
from harness.waiting import PATIENCE_S, until

CPP_FILE = paths.SOURCE / "tests/lib/uri_test.cpp"
PYTHON_FILE = paths.SOURCE / "tests/tools/main/subcommands_and_help_test.py"


def processes_with(marker):
    """The environment files of the processes that have inherited the marker."""
    return subprocess.run(["grep", "-ls", marker, *pathlib.Path("/proc").glob("[0-9]*/environ")],
                          capture_output=True).stdout.split()


class SingleTest(unittest.TestCase):
    def setUp(self):
        # ctest rewrites the log in a build folder even when it only lists the tests.
        self.build = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        (self.build / "CTestTestfile.cmake").write_text(f'subdirs("{paths.BUILD}/tests")\n')
        shutil.copytree(paths.BUILD / "test_programs", self.build / "test_programs")

    def command(self, *words):
        return [sys.executable, paths.SOURCE / "tests/support/single_test.py", "run", self.build, *words]

    def output(self, *words, status=0):
        done = subprocess.run(self.command(*words), stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                              timeout=PATIENCE_S)
        self.assertEqual(done.returncode, status, done.stdout)
        return done.stdout

    def test_a_cpp_file_runs_all_its_cases(self):
        case_count = CPP_FILE.read_text().count("TEST_CASE(")
        self.assertRegex(self.output(CPP_FILE, ""), rf"test cases: +{case_count} \|")

    def test_a_cpp_case_runs_alone(self):
        for test in (CPP_FILE, "lib.uri"):
            self.assertRegex(self.output(test, "the error names the part*"), r"test cases: +1 \|")

    def test_a_python_case_runs_alone(self):
        self.assertIn("Ran 1 test ", self.output(PYTHON_FILE, "test_the_short*"))

    def test_a_failure_is_reported(self):
        self.assertIn("0 passed, 1 failed", self.output(PYTHON_FILE, "", "--no-such-option", status=1))

    def test_a_typing_error_is_no_success(self):
        for test in (CPP_FILE, PYTHON_FILE):
            self.assertIn("no case that matches 'absent'", self.output(test, "absent", status=64))
        self.assertIn("did you mean lib.uri", self.output("lib.url", "", status=64))

    def test_an_interrupted_test_leaves_no_process(self):
        marker = uuid.uuid4().hex
        runner = spawn(self, self.command("tools.producer-broker_faults", ""), stdout=subprocess.PIPE, text=True,
                       env={**os.environ, "MARKER": marker})
        next(line for line in runner.stdout if line.startswith("test_"))  # its own broker is running
        self.assertGreater(len(processes_with(marker)), 3)
        runner.terminate()
        runner.communicate(timeout=PATIENCE_S)
        self.assertEqual(runner.returncode, 143)
        until(lambda: not processes_with(marker), "the end of the test's processes")


class PrivateBroker(unittest.TestCase):
    def test_a_suspended_node_stops_without_a_timeout(self):
        with own_broker() as node:
            node.suspend()
            start = time.monotonic()
            node.do("stop")
            self.assertLess(time.monotonic() - start, PATIENCE_S)


if __name__ == "__main__":
    unittest.main(verbosity=2)
