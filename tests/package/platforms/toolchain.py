"""Installs what a row of matrix.toml needs, and runs commands with it."""
import contextlib
import dataclasses
import os
import pathlib
import shlex
import shutil
import subprocess
from collections.abc import Iterator, Sequence
from typing import IO

SOURCE = pathlib.Path(__file__).resolve().parents[3]
SUPPORT = SOURCE / "tests/support"
CROSS = SOURCE / "build/cross"
COMMAND_TIMEOUT_S = 3600

Word = str | pathlib.Path


@dataclasses.dataclass(frozen=True)
class Row:
    """matrix.toml describes the fields."""

    name: str
    compiler: str = ""
    cross: str = ""
    cmake: Sequence[str] = ()
    optimised: bool = False
    examples: bool = False
    emulator: str = ""
    skipped: str = ""
    debian: Sequence[str] = ()
    architecture: str = ""
    conda_libraries: Sequence[str] = ()
    conda_platform: str = ""

    @property
    def folder(self) -> pathlib.Path:
        return SOURCE / "build/matrix" / self.name


class Toolchain:
    def __init__(self, row: Row, log: IO[str]) -> None:
        self.row = row
        self.log = log
        self.libraries = row.folder / "libraries"
        self.headers = row.folder / "headers"
        self.emulator = self.expand(row.emulator)
        self.environment = dict(
            os.environ, CMAKE_GENERATOR="Ninja", CXX=row.compiler or f"{CROSS}/bin/{row.cross}-g++",
            LC_ALL="C.UTF-8", DEBIAN_FRONTEND="noninteractive")

    def expand(self, text: str) -> str:
        return text.format(source=SOURCE, cross=CROSS / "root")

    def run(self, *command: Word) -> None:
        print("+", shlex.join(map(str, command)), file=self.log, flush=True)
        subprocess.run(command, env=self.environment, stdin=subprocess.DEVNULL, stdout=self.log,
                       stderr=self.log, check=True, timeout=COMMAND_TIMEOUT_S)

    def cmake_options(self, *prefixes: pathlib.Path) -> list[str]:
        # Debian's packages unpack into usr, and conda's for Windows into Library.
        prefixes += (self.libraries, self.libraries / "usr", self.libraries / "Library", self.headers)
        return ["-Wno-unused-cli", *map(self.expand, self.row.cmake),
                "-DCMAKE_PREFIX_PATH=" + ";".join(map(str, prefixes)),
                "-DCMAKE_CROSSCOMPILING_EMULATOR=" + ";".join(self.emulator.split())]

    def install(self) -> None:
        """Downloads only what is missing."""
        row = self.row
        if row.cross:
            self.run(SUPPORT / "cross_compiler.sh", row.cross)
        if row.debian:
            self.run(SUPPORT / "packages.sh", "--", *row.debian)
        if row.architecture and not (self.libraries / "usr").exists():
            self.run(SUPPORT / "foreign_libraries.sh", row.architecture, self.libraries, "libssl-dev")
        self.install_from_conda(self.libraries, row.conda_libraries, row.conda_platform)
        self.copy_debian_headers()

    def install_from_conda(self, prefix: pathlib.Path, packages: Sequence[str],
                           platform: str = "") -> None:
        stamp, request = prefix / "made", " ".join(packages)
        if not packages or (stamp.exists() and stamp.read_text() == request):
            return
        shutil.rmtree(prefix, ignore_errors=True)  # micromamba refuses what a failed run has left
        self.run("micromamba", "create", "--yes", "--prefix", prefix,
                 "--override-channels", "--channel", "conda-forge",
                 *(["--platform", platform] if platform else []), *packages)
        stamp.write_text(request)

    def copy_debian_headers(self) -> None:
        """Asio and doctest suit every target, but the rest of /usr/include does not."""
        # doctest has its own folder, or standalone Asio would hide Boost's in the tests.
        for path in map(pathlib.Path, ("include/asio", "include/asio.hpp", "test-include/doctest")):
            folder, name = self.headers / path.parent, path.name
            folder.mkdir(parents=True, exist_ok=True)
            self.run("cp", "-a", f"/usr/include/{name}", folder)
        (self.headers / "doctestConfig.cmake").write_text(
            "add_library(doctest::doctest INTERFACE IMPORTED)\n"
            f'target_include_directories(doctest::doctest INTERFACE "{self.headers}/test-include")\n')

    @contextlib.contextmanager
    def running_emulator(self) -> Iterator[None]:
        if self.row.emulator != "wine":
            yield
            return
        prefix = self.row.folder / "wine"
        prefix.mkdir(exist_ok=True)
        self.environment.update(
            WINEPREFIX=str(prefix), WINEPATH=f"{self.libraries}/Library/bin", WINEDEBUG="-all",
            WINEDLLOVERRIDES="mscoree,mshtml=",  # or Wine offers to download Mono and Gecko
            TASKWIRE_TEST_WINDOWS_STORE="1")
        for name in ("SSL_CERT_FILE", "SSL_CERT_DIR"):  # they would replace the certificate store
            self.environment.pop(name, None)
        self.run("wineserver", "--persistent")
        try:
            self.run("wineboot")
            yield
        finally:
            self.run("wineserver", "--kill")  # only the server of this WINEPREFIX

    def launcher(self, program: pathlib.Path) -> pathlib.Path:
        """Writes a script that runs the program, by the emulator if there is one."""
        script = self.row.folder / "launchers" / program.name
        script.parent.mkdir(exist_ok=True)
        if self.row.emulator == "wine":
            program = program.with_suffix(".exe")
        script.write_text(f'#!/bin/sh\nexec {self.emulator} {shlex.quote(str(program))} "$@"\n')
        script.chmod(0o755)
        return script
