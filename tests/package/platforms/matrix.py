#!/usr/bin/python3
"""Builds and tests the libraries with the compilers and platforms of matrix.toml.

Each row installs its toolchain, builds without a warning, installs the libraries, builds a user's
project, and runs the tests. Its files and log are in build/matrix/ROW; delete that folder to get
newer tools. Exits with status 1 if a row failed, and with 77 if a toolchain is not available.
"""
import argparse
import contextlib
import os
import random
import re
import subprocess
import sys
import tempfile
import time
import tomllib
from collections.abc import Iterator

from toolchain import SOURCE, SUPPORT, Row, Toolchain

BROKER_SH = SUPPORT / "broker.sh"
EXAMPLES = ("new_task", "worker", "overview", "blocking_new_task", "blocking_worker",
            "blocking_importer", "blocking_retries", "forward")
WARNING = re.compile(r"^.*(?:\bwarning: |: note: |CMake \w* ?Warning).*$", re.MULTILINE)


class BuildWarning(Exception):
    """-Werror does not cover CMake, the linker, or the compiler's notes."""


def build(toolchain: Toolchain) -> None:
    row, folder = toolchain.row, toolchain.row.folder
    log_offset = (folder / "log").stat().st_size
    toolchain.run("cmake", "-S", SOURCE, "--preset", "library-tests", "-B", folder / "build",
                  *toolchain.cmake_options(), "-DTASKWIRE_WERROR=ON", "-DCMAKE_CXX_FLAGS_DEBUG=-O0",
                  f"-DCMAKE_BUILD_TYPE={'Release' if row.optimised else 'Debug'}")
    toolchain.run("cmake", "--build", folder / "build", "--target", "tests-fast", "--", "-k0")
    toolchain.run("cmake", "--install", folder / "build", "--prefix", folder / "prefix")
    toolchain.run("cmake", "-S", SOURCE / "tests/package/platforms/project", "-B", folder / "project",
                  *toolchain.cmake_options(folder / "prefix"),
                  "-DEXAMPLES=" + ";".join(EXAMPLES if row.examples else ()))
    toolchain.run("cmake", "--build", folder / "project", "--", "-k0")
    if warning := WARNING.search((folder / "log").read_bytes()[log_offset:].decode(errors="replace")):
        raise BuildWarning(warning[0])


def run_tests(toolchain: Toolchain) -> None:
    row, folder = toolchain.row, toolchain.row.folder
    # Emulated tests are up to 20 times slower, and miss their deadlines if they also share a core.
    parallelism = "-j1" if row.emulator else "-j10"
    ctest = ("ctest", "--output-on-failure", "--no-tests=error", parallelism, "--test-dir")
    toolchain.run(*ctest, folder / "build", "-L", "fast", "-E", f"^({row.skipped})$")
    toolchain.run(*ctest, folder / "project")
    toolchain.run(toolchain.launcher(folder / "build/tests/lib/blocking/blocking_test"),
                  "--test-suite=broker")


def run_examples(toolchain: Toolchain) -> None:
    programs = toolchain.row.folder / "project"
    for name in EXAMPLES:
        toolchain.launcher(programs / name)
    launchers = toolchain.launcher(programs / "small_examples").parent
    toolchain.environment.update(PYTHONPATH=str(SUPPORT), TASKWIRE_EXAMPLES_DIR=str(launchers))
    for name in ("blocking/examples", "broker/examples", "broker/small_examples"):
        toolchain.run(sys.executable, SOURCE / f"tests/lib/{name}_test.py")


def check(row: Row) -> str:
    """Returns the row's result."""
    row.folder.mkdir(parents=True, exist_ok=True)
    log_path = row.folder / "log"
    with log_path.open("w") as log:
        toolchain = Toolchain(row, log)
        try:
            toolchain.install()
        except (OSError, subprocess.SubprocessError) as error:
            print(f"no toolchain for {row.name}: {error} (log: {log_path})")
            return "unavailable"
        try:
            build(toolchain)
            with toolchain.running_emulator():
                run_tests(toolchain)
                if row.examples:
                    run_examples(toolchain)
        except (BuildWarning, subprocess.SubprocessError) as error:
            print(*log_path.read_text(errors="replace").splitlines()[-60:], sep="\n")
            print(f"{row.name}: {error} (log: {log_path})")
            return "FAILED"
    return "passed"


@contextlib.contextmanager
def private_broker() -> Iterator[None]:
    with tempfile.TemporaryDirectory() as folder:
        try:
            subprocess.run([BROKER_SH, "start", folder], check=True)
            url = subprocess.check_output([BROKER_SH, "url", folder], text=True).strip()
            os.environ.update(TASKWIRE_BROKER_DIR=folder, AMQP_URL=url)
            yield
        finally:
            subprocess.run([BROKER_SH, "stop", folder], check=True)


def selected_rows() -> list[Row]:
    table = tomllib.loads((SOURCE / "tests/package/platforms/matrix.toml").read_text())
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("rows", nargs="*", metavar="ROW", help=(
        f"{', '.join(table)}; by default all, or one if TASKWIRE_TEST_ROTATION is set"))
    names = parser.parse_args().rows
    for name in set(names) - set(table):
        parser.error(f"unknown row '{name}'; choose from {', '.join(table)}")
    if not names and (rotation := os.environ.get("TASKWIRE_TEST_ROTATION")):
        names = [random.Random(rotation).choice(list(table))]
    return [Row(name, **table[name]) for name in names or table]


def main() -> int:
    rows = selected_rows()
    os.environ.pop("TASKWIRE_TEST_LONG", None)  # the rows' tests keep their short form
    subprocess.run([SUPPORT / "packages.sh", "build", "broker", "matrix"], check=True)
    results = []
    with private_broker():
        for row in rows:
            start = time.monotonic()
            results.append(check(row))
            print(f"{row.name:16} {results[-1]:12} {time.monotonic() - start:5.0f} s", flush=True)
    return 1 if "FAILED" in results else 77 if "unavailable" in results else 0


if __name__ == "__main__":
    sys.exit(main())
