"""Finds and runs the test of `tests/run.sh TEST [CASE]`.

Usage: single_test.py label|programs|run BUILD TEST CASE [ARGUMENT...]

  label     prints the test's tier or group, or exits with status 64 if BUILD has no such test
  programs  prints the targets that it needs
  run       starts its fixtures, and runs it

TEST is a file, or a name in ctest. CASE may be empty.
"""
import contextlib
import difflib
import os
import pathlib
import re
import signal
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from xml.etree import ElementTree

from harness.paths import BROKER_SH
from registry import FixtureError, Registry, Test

UNITTEST_CASES = str(pathlib.Path(__file__).resolve().with_name("unittest_cases.py"))
REPEATING_LABELS = ("main", "tsan")  # other builds repeat these tests
SKIPPED = 77


class SelectionError(Exception):
    """The command line selects no test."""


def find(registry: Registry, selection: str) -> list[Test]:
    """The tests with this name or file. Of those that are repeated for each RabbitMQ version, the first counts."""
    tests: dict[str, Test] = {}
    for test in registry.tests.values():
        tests.setdefault(test.name.partition("@")[0], test)
    if selection in tests:
        return [tests[selection]]
    if not os.path.isfile(selection):
        similar = " or ".join(difflib.get_close_matches(selection, tests))
        raise SelectionError(f"'{selection}' is neither a file nor the name of a test" +
                             (f"; did you mean {similar}?" if similar else ""))
    path = os.path.realpath(selection)
    found = [test for test in tests.values() if path in test.sources or path in map(os.path.realpath, test.command)]
    if not found:
        raise SelectionError(f"no test runs {selection}; if it is a test, register it in CMakeLists.txt")
    return found


def has_doctest_cases(test: Test) -> bool:
    return any("TEST_CASE" in pathlib.Path(source).read_text() for source in test.sources if os.path.isfile(source))


def doctest_cases(test: Test, *options: str) -> set[tuple[str, str]]:
    """The file and the name of each case that the test would run with these further options."""
    # The program may follow a script that needs a running broker.
    start = next(index for index, word in enumerate(test.command) if os.path.basename(word) in test.programs)
    listing = subprocess.check_output([*test.command[start:], *options, "--list-test-cases", "--reporters=xml"])
    return {(os.path.realpath(case.attrib["filename"]), case.attrib["name"])
            for case in ElementTree.fromstring(listing).iter("TestCase")}


def doctest_filter(*names: str) -> str:
    return ",".join(re.sub(r"[,\\]", "?", name) for name in names)


def doctest_command(test: Test, selection: str, case: str) -> list[str]:
    """The command that runs the selected cases; empty if this test has none of them."""
    cases = doctest_cases(test)
    if case:
        pattern = doctest_filter(case)
        cases &= doctest_cases(test, f"--test-case={pattern}") | doctest_cases(test, f"--test-suite={pattern}")
    options = []
    if os.path.isfile(selection):
        cases = {(path, name) for path, name in cases if path == os.path.realpath(selection)}
        options.append(f"--source-file=*/{os.path.basename(selection)}")
    options.append(f"--test-case={doctest_filter(*(name for _, name in cases))}")
    return [*test.command, *options] if cases else []


def unittest_command(test: Test, case: str) -> list[str]:
    for index, word in enumerate(test.command):
        if word.endswith(".py") and re.search(r"unittest|def test_", pathlib.Path(word).read_text()):
            interpreter = [] if "python3" in test.command[index - 1] else [sys.executable]
            return [*test.command[:index], *interpreter, UNITTEST_CASES, case, *test.command[index:]]
    raise SelectionError(f"{test.name} has no cases; give its own arguments after --")


def command_of(test: Test, selection: str, case: str) -> list[str]:
    if has_doctest_cases(test):
        return doctest_command(test, selection, case)
    return unittest_command(test, case) if case else test.command


@contextlib.contextmanager
def started(test: Test, command: list[str]) -> Iterator[subprocess.Popen[bytes]]:
    """Starts a test. Afterwards it ends what an interrupted test leaves: its processes, and its own brokers."""
    deadline = ["timeout", "--verbose", "--kill-after=10", str(test.properties["TIMEOUT"])]
    with tempfile.TemporaryDirectory() as temporary_folder:
        os.chmod(temporary_folder, 0o1777)  # like /tmp, for tests that change the user
        environment = {**test.environment, "TMPDIR": temporary_folder, "PYTHONUNBUFFERED": "1"}
        with subprocess.Popen([*deadline, *command], cwd=test.folder, env=environment, start_new_session=True,
                              stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT) as process:
            try:
                yield process
            finally:
                if process.poll() is None:
                    print(f"\ntests/run.sh: interrupted; stopping {test.name}", file=sys.stderr)
                with contextlib.suppress(ProcessLookupError):
                    os.killpg(process.pid, signal.SIGKILL)
                for settings in pathlib.Path(temporary_folder).rglob("broker.env"):
                    subprocess.run([BROKER_SH, "stop", settings.parent], check=False)


def execute(test: Test, command: list[str]) -> str:
    """Runs a test and shows its output. Returns passed, failed, skipped, or empty if no case has run."""
    print(f"  {'test':10} {test.name}", flush=True)
    chunks = []
    with started(test, command) as process:
        assert process.stdout
        while chunk := os.read(process.stdout.fileno(), 65536):
            chunks.append(chunk)
            os.write(sys.stdout.fileno(), chunk)
        process.wait()
    output = b"".join(chunks).decode(errors="replace")
    if patterns := test.values("PASS_REGULAR_EXPRESSION"):
        return "passed" if any(re.search(pattern, output, re.DOTALL) for pattern in patterns) else "failed"
    if process.returncode == test.properties.get("SKIP_RETURN_CODE"):
        return "skipped"
    if process.returncode != 0:
        return "failed"
    return "empty" if re.search(r"^Ran 0 tests|test cases: +0 ", output, re.MULTILINE) else "passed"


def run(registry: Registry, selection: str, case: str, arguments: list[str]) -> int:
    commands = {test: command for test in find(registry, selection) if (command := command_of(test, selection, case))}
    with registry.fixtures(commands):
        results = [execute(test, [*command, *arguments]) for test, command in commands.items()]
    if set(results) <= {"empty"}:
        raise SelectionError(f"{selection} has no case that matches '{case or '*'}'; * stands for any text")
    print(", ".join(f"{results.count(result)} {result}" for result in ("passed", "failed", "skipped")))
    return 1 if "failed" in results else 0 if "passed" in results else SKIPPED


def main(action: str, build: str, selection: str, case: str, *arguments: str) -> int:
    for stop_signal in (signal.SIGHUP, signal.SIGINT, signal.SIGTERM):
        signal.signal(stop_signal, lambda number, _: sys.exit(128 + number))
    registry = Registry(pathlib.Path(build))
    try:
        if action == "run":
            return run(registry, selection, case, list(arguments))
        tests = find(registry, selection)
        if action == "label":
            print(next((label for label in tests[0].values("LABELS") if label not in REPEATING_LABELS), "default"))
        else:
            print(*{program for test in tests for program in test.programs})
        return 0
    except (SelectionError, FixtureError) as error:
        print(f"tests/run.sh: {error}", file=sys.stderr)
        return os.EX_USAGE if isinstance(error, SelectionError) else os.EX_UNAVAILABLE


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
