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
COMMAND_TIMEOUT_S = 3600

Word = str | pathlib.Path


@dataclasses.dataclass(frozen=True)
class Row:
    """matrix.toml describes the fields."""

    name: str
    compiler: str
    cmake: Sequence[str] = ()
    optimised: bool = False
    examples: bool = False
    runs: bool = True
    emulator: str = ""
    skipped: str = ""
    debian: Sequence[str] = ()
    suite: str = ""
    architecture: str = ""
    conda_tools: Sequence[str] = ()
    conda_libraries: Sequence[str] = ()
    conda_platform: str = ""

    @property
    def folder(self) -> pathlib.Path:
        return SOURCE / "build/matrix" / self.name


class Toolchain:
    def __init__(self, row: Row, log: IO[str]) -> None:
        self.row = row
        self.log = log
        self.tools = row.folder / "tools"
        self.libraries = row.folder / "libraries"
        self.headers = row.folder / "headers"
        self.root = row.folder / "root"
        self.environment = dict(
            os.environ, PATH=f"{self.tools}/bin:{os.environ['PATH']}", CMAKE_GENERATOR="Ninja",
            CXX=self.expand(row.compiler), LC_ALL="C.UTF-8", DEBIAN_FRONTEND="noninteractive")

    def expand(self, text: str) -> str:
        return text.format(source=SOURCE, tools=self.tools)

    def run_on_host(self, *command: Word) -> None:
        print("+", shlex.join(map(str, command)), file=self.log, flush=True)
        subprocess.run(command, env=self.environment, stdin=subprocess.DEVNULL, stdout=self.log,
                       stderr=self.log, check=True, timeout=COMMAND_TIMEOUT_S)

    def run(self, *command: Word) -> None:
        if self.row.suite:
            command = ("unshare", "-m", SOURCE / "tests/package/platforms/in_root.sh", self.root, *command)
        self.run_on_host(*command)

    def cmake_options(self, *prefixes: pathlib.Path) -> list[str]:
        # Debian's packages unpack into usr, and conda's for Windows into Library.
        prefixes += (self.libraries, self.libraries / "usr", self.libraries / "Library", self.headers)
        return ["--no-warn-unused-cli", *map(self.expand, self.row.cmake),
                "-DCMAKE_PREFIX_PATH=" + ";".join(map(str, prefixes)),
                "-DCMAKE_CROSSCOMPILING_EMULATOR=" + ";".join(self.row.emulator.split())]

    def install(self) -> None:
        """Downloads only what is missing."""
        row = self.row
        if row.suite:
            self.run_on_host(SUPPORT / "rabbitmq_root.sh", row.suite, self.root, "--bare")
            self.run("apt-get", "install", "-y", "--no-install-recommends", *row.debian)
        elif row.debian:
            self.run(SUPPORT / "packages.sh", "--", *row.debian)
        if row.architecture and not (self.libraries / "usr").exists():
            self.run(SUPPORT / "foreign_libraries.sh", row.architecture, self.libraries, "libssl-dev")
        self.install_from_conda(self.tools, row.conda_tools)
        self.install_from_conda(self.libraries, row.conda_libraries, row.conda_platform)
        self.link_debian_headers()

    def install_from_conda(self, prefix: pathlib.Path, packages: Sequence[str],
                           platform: str = "") -> None:
        stamp, request = prefix / "made", " ".join(packages)
        if not packages or (stamp.exists() and stamp.read_text() == request):
            return
        shutil.rmtree(prefix, ignore_errors=True)  # micromamba refuses what a failed run has left
        self.environment["CONDA_OVERRIDE_OSX"] = "13.0"  # it cannot be detected from Linux
        self.run("micromamba", "create", "--yes", "--prefix", prefix,
                 "--override-channels", "--channel", "conda-forge",
                 *(["--platform", platform] if platform else []), *packages)
        stamp.write_text(request)

    def link_debian_headers(self) -> None:
        """Asio and doctest suit every target, but the rest of /usr/include does not."""
        # doctest has its own folder, or standalone Asio would hide Boost's in the tests.
        for path in ("include/asio", "include/asio.hpp", "test-include/doctest"):
            link = self.headers / path
            link.parent.mkdir(parents=True, exist_ok=True)
            if not link.is_symlink():
                link.symlink_to(f"/usr/include/{link.name}")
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
        script.write_text(f'#!/bin/sh\nexec {self.row.emulator} {shlex.quote(str(program))} "$@"\n')
        script.chmod(0o755)
        return script
