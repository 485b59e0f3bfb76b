#!/usr/bin/python3
"""Runs clang-tidy on every C++ file that has changed since the previous release.

The changed sources of each unit of a unity build are linted together, so that they share the time
for their headers. Findings in the headers that they include count too. Files that are older than
the linter are exempt, also after a move. A unit that has passed is skipped until it changes.
"""
import argparse
import concurrent.futures
import dataclasses
import functools
import hashlib
import json
import os
import pathlib
import re
import shlex
import subprocess
import sys
import time
from collections.abc import Iterable

ROOT = pathlib.Path(__file__).resolve().parents[3]
TIDY = "clang-tidy-22"
SCANNER = "clang-scan-deps-22"
LAST_COMMIT_BEFORE_LINTER = "5aebf63"
# These need headers that the linter's build lacks or another standard, or are wrong on purpose.
UNLINTABLE = re.compile(r"\.gen\.|windows_|opentelemetry|/(dangling_views|is_cxx11)\.cpp")

Path = pathlib.Path


@dataclasses.dataclass
class Unit:
    """Files that are compiled together, and the compiler's options for them."""

    options: list[str]
    files: list[Path]


def output_of(*command: str | Path) -> str:
    return subprocess.run(command, stdout=subprocess.PIPE, text=True, check=True).stdout


def git_paths(root: Path, *arguments: str) -> set[Path]:
    names = output_of("git", "-C", root, *arguments, "-z", "--", "*.cpp", "*.hpp").split("\0")
    return {root / name for name in names if name and not UNLINTABLE.search(name)}


def files_since(root: Path, commit: str, changes: str) -> set[Path]:
    """The files with one of git's kinds of changes, and those that are not added yet."""
    return (git_paths(root, "diff", "--name-only", "--find-renames", "-l0", f"--diff-filter={changes}", commit)
            | git_paths(root, "ls-files", "--others", "--exclude-standard"))


def configure(root: Path, build: Path) -> list[Unit]:
    """Returns the units of a build of everything, in the order of their dependencies."""
    output_of("cmake", "-S", root, "-B", build, "-G", "Ninja", "-Wno-unused-cli", "-DCMAKE_BUILD_TYPE=Debug",
              "-DCMAKE_CXX_COMPILER=g++", "-DTASKWIRE_BUILD_TESTS=ON", "-DTASKWIRE_BUILD_CODEGEN=ON",
              "-DTASKWIRE_UNITY_BUILD=ON", "-DTASKWIRE_UNITY_TESTS=ON")
    runtime = Path(output_of("g++", "-print-libgcc-file-name").strip()).parent
    units = []
    for entry in json.loads((build / "compile_commands.json").read_text()):
        words, source = shlex.split(entry["command"]), Path(entry["file"])
        options = [f"--gcc-install-dir={runtime}", "-w", *words[1:words.index("-o")]]
        files = [source]
        if source.parent.name == "Unity":
            files = [Path(name) for name in re.findall(r'^#include "(.*)"', source.read_text(), re.M)]
        units.append(Unit(options, [each for each in files if each.exists()]))
    return without_repeats(units)


def without_repeats(units: list[Unit]) -> list[Unit]:
    """Leaves a source that several targets compile only in the largest of its units."""
    seen: set[Path] = set()
    for unit in sorted(units, key=lambda unit: -len(unit.files)):
        unit.files = [each for each in unit.files if each not in seen]
        seen.update(unit.files)
    return [unit for unit in units if unit.files]


def write_units(units: list[Unit], folder: Path) -> list[Path]:
    """Writes a source for each unit, and a compilation database."""
    folder.mkdir(parents=True, exist_ok=True)
    # The analyzer follows the included sources only in a file of this name.
    sources = [folder / f"UnifiedSource{number}.cpp" for number in range(len(units))]
    for unit, source in zip(units, sources):
        source.write_text("".join(f'#include "{each}"\n' for each in unit.files))
    (folder / "compile_commands.json").write_text(json.dumps([
        {"directory": str(folder), "file": str(source), "arguments": ["clang++-22", *unit.options, "-c", str(source)]}
        for unit, source in zip(units, sources)]))
    return sources


def scan(units: list[Unit], folder: Path) -> list[set[Path]]:
    """Returns all files that each unit reads."""
    sources = write_units(units, folder)
    report = output_of(SCANNER, "--format=experimental-full", f"--compilation-database={folder}/compile_commands.json")
    resolved = functools.cache(lambda name: Path(name).resolve())
    inputs = {command["input-file"]: set(map(resolved, command["file-deps"]))
              for entry in json.loads(report)["translation-units"] for command in entry["commands"]}
    return [inputs[str(source)] - {source} for source in sources]


def select(units: list[Unit], changed: set[Path], root: Path, folder: Path) -> list[Unit]:
    """Reduces the units to the changed files. A header joins the first unit that reads it."""
    remaining = set(changed)
    selected = []
    for unit, inputs in zip(units, scan(units, folder)):
        sources = [each for each in unit.files if each in remaining]
        headers = sorted(each for each in inputs & remaining if each.suffix == ".hpp")
        if sources or headers:
            selected.append(Unit(unit.options, sources + headers))
        remaining.difference_update(sources, headers)
    # What is left belongs to users' projects that the tests build, or nothing includes it yet.
    options = max((unit.options for unit in units), key=lambda options: "-DASIO_STANDALONE" in options)
    include_options = [f"-I{root / name}" for name in ("proto", "lib", "tools", "tests")]
    return selected + [Unit(options + include_options, [each]) for each in sorted(remaining)]


def digest(words: Iterable[str], files: Iterable[Path]) -> str:
    result = hashlib.sha256("\0".join(words).encode())
    for each in sorted(files):
        result.update(bytes(each) + each.read_bytes())
    return result.hexdigest()


def findings_in(output: str, reported: set[Path]) -> str:
    """Drops the findings in other files. --header-filter cannot, because a path has many spellings."""
    kept = []
    for finding in re.split(r"^(?=.*\berror: .*\]$)", output, flags=re.M):
        place = re.match(r"(.+?):\d+:\d+: error: .*,-warnings-as-errors\]$", finding, re.M)
        if not place or Path(place[1]).resolve() in reported:
            kept.append(finding)
    return "".join(kept)


def lint(unit: Unit, source: Path, inputs: set[Path], reported: set[Path], checks: str) -> bool:
    """Prints the findings of one unit, and returns whether there are none."""
    # The .clang-tidy files beside the unit's first file apply.
    config = output_of(TIDY, "--dump-config", f"--checks={checks}", unit.files[0], "--")
    arguments = [f"--config={config}", "--header-filter=.*"]
    words = [output_of(TIDY, "--version"), *arguments, *unit.options, *sorted(map(str, inputs & reported))]
    stamp = source.parent / ("passed-" + digest(words, inputs))
    if stamp.exists():
        return True
    start = time.monotonic()
    done = subprocess.run([TIDY, "--quiet", "-p", source.parent, *arguments, source],
                          capture_output=True, text=True, check=False)
    findings = findings_in(done.stdout, reported)
    if done.returncode not in (0, 1) or (done.returncode == 1 and not done.stdout):
        findings += f"{TIDY} exited with status {done.returncode}:\n{done.stderr}"
    print(f"{findings}{time.monotonic() - start:4.0f} s for {len(unit.files)} files from {unit.files[0]}", flush=True)
    if not findings:
        stamp.touch()
    return not findings


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--analyze", action="store_true", help="add clang-analyzer-*, which takes much longer")
    parser.add_argument("--since", metavar="COMMIT", help="instead of the one in .ci/previous-release")
    parser.add_argument("--exempt", metavar="COMMIT", default=LAST_COMMIT_BEFORE_LINTER,
                        help="the files of this commit are exempt (default: %(default)s)")
    parser.add_argument("--root", type=Path, default=ROOT, help="another source tree")
    parser.add_argument("--jobs", type=int, default=len(os.sched_getaffinity(0)))
    return parser.parse_args()


def main() -> int:
    arguments = parse_arguments()
    root = arguments.root.resolve()
    build = root / "build/lint"
    since = arguments.since or (root / ".ci/previous-release").read_text().strip()
    try:
        reported = files_since(root, arguments.exempt, "A")
        changed = files_since(root, since, "AMR") & reported
    except subprocess.CalledProcessError:
        sys.exit("lint.py needs the history; in a shallow clone, run 'git fetch --unshallow'")
    units = select(configure(root, build), changed, root, build / "all")
    units.sort(key=lambda unit: -sum(each.stat().st_size for each in unit.files))
    inputs, sources = scan(units, build / "changed"), write_units(units, build / "changed")
    checks = "-bugprone-suspicious-include" + ("" if arguments.analyze else ",-clang-analyzer-*")
    with concurrent.futures.ThreadPoolExecutor(arguments.jobs) as pool:
        results = list(pool.map(functools.partial(lint, reported=reported, checks=checks), units, sources, inputs))
    print(f"{len(changed)} files have changed since {since}; {results.count(False)} of {len(units)} units failed")
    return 0 if all(results) else 1


if __name__ == "__main__":
    sys.exit(main())
