#!/usr/bin/env python3
"""Runs clang-tidy on the .cpp files that the newest commits touched. Exits 1 on any finding.

Usage: recent_test.py ROOT BUILD

BUILD is any folder: it gets the command that compiles each file. Exits 77 when there is no file to
check, or a tool is missing.
"""
import json
import pathlib
import resource
import shutil
import subprocess
import sys

TIDY = "clang-tidy-19"
# A file that includes Asio takes almost a minute, and all together take hours: after so much
# processor time the test begins no further file.
CPU_S = 30
FILES_MAX = 5
SKIPPED = 77


def touched(root):
    """The .cpp files of the history, those of the newest commit first."""
    # The first commit of a shallow clone seems to add every file; showRoot leaves it out.
    log = subprocess.run(
        ["git", "-C", root, "-c", "log.showRoot=false", "log", "--format=", "--name-only",
         "--relative", "--", "*.cpp"], capture_output=True, text=True, check=False)
    return dict.fromkeys(log.stdout.splitlines())


def configure(root, build):
    """Returns the files that a build compiles one by one: the tests may compile theirs together."""
    subprocess.run(
        ["cmake", "-S", root, "-B", build, "-G", "Ninja", "-DTASKWIRE_BUILD_TESTS=ON",
         "-DTASKWIRE_BUILD_CODEGEN=ON"], stdout=subprocess.DEVNULL, check=True)
    return {each["file"] for each in json.loads((build / "compile_commands.json").read_text())}


def main():
    root, build = (pathlib.Path(each).resolve() for each in sys.argv[1:])
    for program in (TIDY, "git"):
        if not shutil.which(program):
            print(f"skipped: no {program} here")
            return SKIPPED
    built = configure(root, build)
    files = [each for each in touched(root) if str(root / each) in built][:FILES_MAX]
    if not files:
        print("skipped: no history here that names a file of this build")
        return SKIPPED
    found = 0
    for each in files:
        if resource.getrusage(resource.RUSAGE_CHILDREN).ru_utime > CPU_S:
            break
        print(each, flush=True)
        found |= subprocess.run([TIDY, "--quiet", "-p", build, each], cwd=root,
                                check=False).returncode
    return 1 if found else 0


if __name__ == "__main__":
    sys.exit(main())
