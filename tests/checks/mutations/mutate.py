#!/usr/bin/env python3
"""Breaks the project on purpose, one rule at a time, and reports which breach no test notices.

Usage: mutate.py ROOT FOLDER [--check | --sample N [--seed TEXT]] [NAME...]

The list is mutations.toml beside this file. Each mutation is applied to a copy of ROOT in FOLDER,
the tests that should notice are built there without optimisation and run; then the text is put
back. One that survives is a test that is missing.

  --check     only look that every text to be replaced stands in its file exactly once
  --sample N  N of them, from each NAME in turn; none changes a header, which rebuilds everything
  --seed TEXT selects the sample; by default the date does
  NAME        only those; a path means all of that file or folder, such as tools/common/

Exits 1 on a survivor, 2 when a mutation cannot be judged.
"""
import argparse
import datetime
import filecmp
import itertools
import pathlib
import random
import resource
import shutil
import subprocess
import sys
import time
import tomllib

sys.path.append(str(pathlib.Path(__file__).resolve().parents[2] / "support"))
from registry import FixtureError, Registry, Test  # noqa: E402

# What the build needs; without the generator.
COPIED = ("CMakeLists.txt", "proto", "lib", "tools", "tests", "fuzz")
# A test under a mutation may loop for ever; it must not block the machine. The limit is CPU time,
# because on a busy machine a test must not seem to hang.
TEST_CPU_S = 180
TEST_MEMORY_MAX = 4 << 30
TEST_TIMEOUT_S = 900


class CannotJudge(Exception):
    """The mutation cannot be judged: the list, the build or the tests are at fault."""


def read_list(path):
    with open(path, "rb") as file:
        mutations = tomllib.load(file)["mutation"]
    names = [each["name"] for each in mutations]
    for name in names:
        if names.count(name) > 1:
            raise CannotJudge(f"two mutations are called {name}")
    return mutations


def mutated(root, mutation):
    """The file's text with the mutation applied."""
    text = (root / mutation["file"]).read_text()
    for old, new in mutation["edits"]:
        if text.count(old) != 1:
            raise CannotJudge(f"{mutation['name']}: stands {text.count(old)} times in "
                              f"{mutation['file']}, not once:\n{old}")
        text = text.replace(old, new)
    return text


def synchronise(source, target):
    """Makes `target` equal; files that are equal already keep their time, so they are not
    rebuilt."""
    if source.is_file():
        if not target.exists() or not filecmp.cmp(source, target, shallow=False):
            target.parent.mkdir(parents=True, exist_ok=True)
            shutil.copyfile(source, target)
            shutil.copymode(source, target)
        return
    target.mkdir(parents=True, exist_ok=True)
    wanted = {each.name for each in source.iterdir() if each.name != "__pycache__"}
    for each in target.iterdir():
        if each.name not in wanted:
            shutil.rmtree(each) if each.is_dir() else each.unlink()
    for name in sorted(wanted):
        synchronise(source / name, target / name)


def quietly(command):
    done = subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                          check=False)
    return done.returncode == 0, done.stdout


class Scratch:
    """A copy of the project with a build of its own. Only what the tests run is built there."""

    def __init__(self, root, folder):
        self.tree = folder / "tree"
        self.build = folder / "build"
        for each in COPIED:
            synchronise(root / each, self.tree / each)
        good, output = quietly(
            ["cmake", "-S", self.tree, "-B", self.build, "-G", "Ninja",
             "-DCMAKE_BUILD_TYPE=Debug", "-DCMAKE_CXX_FLAGS_DEBUG=-O0",
             "-DTASKWIRE_BUILD_TESTS=ON", "-DTASKWIRE_UNITY_TESTS=ON", "-DTASKWIRE_BUILD_TOOLS=ON",
             "-DTASKWIRE_BUILD_EXAMPLES=OFF", "-DTASKWIRE_WERROR=OFF",
             "-DCMAKE_EXE_LINKER_FLAGS=-fuse-ld=mold"])
        if not good:
            raise CannotJudge(output)
        self.registry = Registry(self.build)

    def ctest(self, test):
        """The first word of a test names a ctest, or a program below the build's tests folder."""
        name = test.split()[0]
        if name in self.registry.tests:
            return self.registry.tests[name]
        program = Test(self.build, {"name": name, "command": [str(self.build / "tests" / name)]})
        program.programs.append(f"tests/{name}")
        return program

    def together(self, tests):
        """The same tests in fewer runs: each run of a ctest may start a broker."""
        runs = {}
        for test in tests:
            name, _, case = test.partition(" ")
            run_of = name if name in self.registry.tests else test
            runs[run_of] = f"{runs.get(run_of, name)} {case}"
        return runs.values()

    def make(self, tests):
        """Builds the programs that they run."""
        targets = {program for test in tests for program in self.ctest(test).programs}
        result = quietly(["cmake", "--build", self.build, "--target", *sorted(targets)])
        self.registry = Registry(self.build)  # now with their commands
        return result

    def notices(self, test):
        """The test that failed, and if it did not end; empty when it passed."""
        def bound():
            resource.setrlimit(resource.RLIMIT_AS, (TEST_MEMORY_MAX, TEST_MEMORY_MAX))
            resource.setrlimit(resource.RLIMIT_CPU, (TEST_CPU_S, TEST_CPU_S + 1))
            resource.setrlimit(resource.RLIMIT_CORE, (0, 0))
        ctest = self.ctest(test)
        try:
            done = subprocess.run([*ctest.command, *test.split()[1:]], cwd=ctest.folder, env=ctest.environment,
                                  stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL,
                                  timeout=TEST_TIMEOUT_S, check=False, preexec_fn=bound)
        except subprocess.TimeoutExpired:
            return f"{test} did not end"
        return "" if done.returncode == 0 else test

    def judge(self, mutation):
        """The first test that noticed the mutation; empty when none did."""
        path = self.tree / mutation["file"]
        original = path.read_text()
        path.write_text(mutated(self.tree, mutation))
        try:
            good, output = self.make(mutation["tests"])
            if not good:
                raise CannotJudge(f"{mutation['name']} does not compile:\n{output}")
            for test in mutation["tests"]:
                if why := self.notices(test):
                    return why
            return ""
        finally:
            path.write_text(original)


def chosen(mutations, arguments):
    groups = [[each for each in mutations if name == each["name"] or "/" in name and each["file"].startswith(name)]
              for name in arguments.names]
    for name, group in zip(arguments.names, groups):
        if not group:
            raise CannotJudge(f"no mutation is called {name}")
    groups = groups or [mutations]
    wanted = sample(groups, arguments.sample, arguments.seed) if arguments.sample else sum(groups, [])
    return [each for each in mutations if each in wanted]


def sample(groups: list[list[dict[str, str]]], count: int, seed: str) -> list[dict[str, str]]:
    generator = random.Random(seed)
    candidates = [[each for each in group if each["file"].endswith(".cpp")] for group in groups]
    rounds = itertools.zip_longest(*(generator.sample(group, len(group)) for group in candidates))
    return [each for mutations in rounds for each in mutations if each][:count]


def run(arguments):
    mutations = read_list(pathlib.Path(__file__).with_name("mutations.toml"))
    stale = []
    for each in mutations:
        try:
            mutated(arguments.root, each)
        except CannotJudge as why:
            stale.append(str(why))
    if stale:
        raise CannotJudge("\n".join(stale))
    if arguments.check:
        print(f"{len(mutations)} mutations, each text found once")
        return 0
    mutations = chosen(mutations, arguments)
    scratch = Scratch(arguments.root, arguments.folder)
    tests = sorted({test for each in mutations for test in each["tests"]})
    good, output = scratch.make(tests)
    if not good:
        raise CannotJudge(output)
    with scratch.registry.fixtures(map(scratch.ctest, tests)):
        return judge_all(scratch, mutations, tests)


def judge_all(scratch, mutations, tests):
    for test in scratch.together(tests):
        if why := scratch.notices(test):
            raise CannotJudge(f"without any mutation: {why}")
    survivors = []
    for each in mutations:
        begin = time.monotonic()
        noticed = scratch.judge(each)
        verdict = f"killed by {noticed}" if noticed else "SURVIVED: nothing notices that it breaks"
        print(f"{each['name']:<38} {time.monotonic() - begin:5.1f} s  {verdict}", flush=True)
        if not noticed:
            print(f"    {each['breaks']}\n    {each['file']}", flush=True)
            survivors.append(each["name"])
    print(f"{len(mutations)} mutations, {len(mutations) - len(survivors)} killed, "
          f"{len(survivors)} survived")
    return 1 if survivors else 0


def main():
    parser = argparse.ArgumentParser(usage=__doc__)
    parser.add_argument("root", type=lambda text: pathlib.Path(text).resolve())
    parser.add_argument("folder", type=lambda text: pathlib.Path(text).resolve())
    parser.add_argument("--check", action="store_true")
    parser.add_argument("--sample", type=int, default=0)
    parser.add_argument("--seed", default=str(datetime.date.today()))
    parser.add_argument("names", nargs="*")
    try:
        return run(parser.parse_intermixed_args())
    except (CannotJudge, FixtureError) as what:
        print(what, file=sys.stderr)
        return 2


if __name__ == "__main__":
    sys.exit(main())
