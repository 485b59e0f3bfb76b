"""The tests that CMake has registered in a build folder, for scripts that run them with further arguments."""
import contextlib
import json
import os
import pathlib
import subprocess
from collections.abc import Iterable, Iterator
from typing import Any


class FixtureError(Exception):
    """Something that a test needs, such as its broker, could not be set up."""


class Test:
    def __init__(self, build: pathlib.Path, entry: dict[str, Any]) -> None:
        self.name: str = entry["name"]
        self.command: list[str] = entry.get("command", [])  # empty until its program is built
        self.properties = {each["name"]: each["value"] for each in entry.get("properties", [])}
        self.folder = self.properties.get("WORKING_DIRECTORY", build)
        self.programs: list[str] = []  # CMake targets
        self.sources: set[str] = set()  # of the programs that the command itself names
        with contextlib.suppress(FileNotFoundError):  # some fixtures have no such file
            for line in (build / "test_programs" / self.name).read_text().splitlines():
                program, folder, *sources = line.split(";")
                self.programs.append(program)
                if not self.command or program in map(os.path.basename, self.command):
                    self.sources.update(os.path.realpath(os.path.join(folder, each)) for each in sources)

    def values(self, property_name: str) -> list[str]:
        return self.properties.get(property_name, [])

    @property
    def environment(self) -> dict[str, str]:
        return {**os.environ, **dict(each.split("=", 1) for each in self.values("ENVIRONMENT"))}


class Registry:
    def __init__(self, build: pathlib.Path) -> None:
        listing = subprocess.run(["ctest", "--test-dir", build, "--show-only=json-v1"],
                                 capture_output=True, check=True)
        self.tests = {entry["name"]: Test(build, entry) for entry in json.loads(listing.stdout)["tests"]}

    @contextlib.contextmanager
    def fixtures(self, tests: Iterable[Test]) -> Iterator[None]:
        """Sets up what the tests require, as ctest would, and cleans it up afterwards."""
        with contextlib.ExitStack() as cleanups:
            for fixture in dict.fromkeys(self._required_fixtures(tests)):
                for cleanup in self._tests_with("FIXTURES_CLEANUP", fixture):
                    cleanups.callback(run_fixture, cleanup)
                for setup in self._tests_with("FIXTURES_SETUP", fixture):
                    run_fixture(setup)
            yield

    def _required_fixtures(self, tests: Iterable[Test]) -> Iterator[str]:
        """Yields each fixture after those that it requires."""
        for test in tests:
            for fixture in test.values("FIXTURES_REQUIRED"):
                yield from self._required_fixtures(self._tests_with("FIXTURES_SETUP", fixture))
                yield fixture

    def _tests_with(self, property_name: str, fixture: str) -> list[Test]:
        return [test for test in self.tests.values() if fixture in test.values(property_name)]


def run_fixture(test: Test) -> None:
    print(f"  {'fixture':10} {test.name}", flush=True)
    done = subprocess.run(test.command, cwd=test.folder, env=test.environment, text=True,
                          stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
    if done.returncode != 0:
        raise FixtureError(f"{test.name} failed: {done.stdout.strip()}")
