"""Starts, observes and ends the programs under test."""
import contextlib
import os
import subprocess
import tempfile


def spawn(case, command, **options):
    """Returns a Popen that ends with the test case."""
    process = subprocess.Popen(command, **options)
    case.addCleanup(end, process)
    return process


def end(process):
    if process.poll() is None:
        process.kill()
        process.communicate()


def figures(pid):
    """{fds, threads, rss_kb, peak_kb} of a process."""
    with open(f"/proc/{pid}/status", encoding="ascii") as status:
        lines = dict(line.split(":", 1) for line in status)
    return {"fds": len(os.listdir(f"/proc/{pid}/fd")), "threads": int(lines["Threads"]),
            "rss_kb": int(lines["VmRSS"].split()[0]), "peak_kb": int(lines["VmHWM"].split()[0])}


def is_running(pid):
    with contextlib.suppress(FileNotFoundError, ProcessLookupError):
        with open(f"/proc/{pid}/stat", encoding="utf-8", errors="replace") as stat:
            return stat.read().rpartition(")")[2].split()[0] not in "ZX"
    return False


class Tail:
    """The whole lines that were appended to a file since the last look."""

    def __init__(self, path):
        open(path, "a", encoding="ascii").close()
        self.file = open(path, "rb")
        self.rest = b""

    def lines(self):
        *whole, self.rest = (self.rest + self.file.read()).split(b"\n")
        return [line.decode() for line in whole]


class Process:
    """A program under test: its output goes to a file, which survives a SIGKILL."""

    def __init__(self, folder, name, command, with_input=False, environment=None):
        self.out = tempfile.NamedTemporaryFile(dir=folder, prefix=name, suffix=".out", delete=False)
        self.err = tempfile.NamedTemporaryFile(dir=folder, prefix=name, suffix=".err", delete=False)
        self.tail = Tail(self.out.name)
        self.killed = False
        self.popen = subprocess.Popen(
            command, stdin=subprocess.PIPE if with_input else subprocess.DEVNULL, stdout=self.out,
            stderr=self.err, env={**os.environ, **(environment or {})})
        if with_input:
            os.set_blocking(self.popen.stdin.fileno(), False)

    def kill(self):
        self.killed = True
        self.popen.kill()
        self.popen.wait()

    def said(self):
        with open(self.err.name, encoding="utf-8", errors="replace") as err:
            return err.read()

    def check_end(self, allowed):
        status = self.popen.returncode
        if not self.killed and status not in allowed:
            raise AssertionError(f"{self.popen.args}: status {status}: {self.said()[-2000:]}")

    def close(self):
        if self.popen.poll() is None:
            self.kill()
        for each in (self.out, self.err, self.tail.file, self.popen.stdin):
            if each:
                try:
                    each.close()
                except BrokenPipeError:
                    pass
