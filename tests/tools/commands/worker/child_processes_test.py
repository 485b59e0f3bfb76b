#!/usr/bin/env python3
"""What commands do to taskwire worker: they leave processes behind, stop, want a terminal, become
another user, or cannot be executed. And what it does for them: job control, redrawn output and open files."""
import os
import pty
import re
import resource
import signal
import time
import unittest

import worker_support
from stay_open_support import DONE, loop
from terminal import needs_terminal, shown_on
from worker_support import Gate, WorkerCase, children_of, until


def status_of(pid):
    """The state of a process and its parent's id; None if there is no such process."""
    try:
        with open(f"/proc/{pid}/stat", encoding="ascii") as file:
            state, parent = file.read().rpartition(")")[2].split()[:2]
            return state, int(parent)
    except (FileNotFoundError, ProcessLookupError):
        return None


def has_ended(pid):
    return (status_of(pid) or "Z")[0] == "Z"


class Processes(WorkerCase):
    def test_orphans_are_collected(self):
        gate = Gate(self.folder.name)
        self.given(b"")
        process = self.start(self.queue, "--shell",
                             f"( {gate.shell()} ) >/dev/null 2>&1 & echo $!")
        orphan = int(process.stdout.readline())
        until(lambda: status_of(orphan) == ("S", process.pid), "the orphan's new parent")
        gate.let_go()
        until(lambda: status_of(orphan) is None, "the orphan's end")

    def test_a_killed_worker_leaves_no_process_and_no_file(self):
        self.given(b"")
        environment = {**os.environ, "TMPDIR": self.folder.name}
        process = self.start(self.queue, "sh", "-c",
                             "sleep 60 & echo $!; timeout 60 sleep 60 & echo $!; wait", "sh", "{file}",
                             env=environment)
        pids = [int(process.stdout.readline()) for _ in range(2)]
        self.assertEqual(len(os.listdir(self.folder.name)), 1)
        with open(f"/proc/{children_of(process)[0]}/cmdline", encoding="ascii") as file:
            self.assertNotIn("taskwire\0worker", file.read())  # or `pkill -f` would kill it, too
        process.send_signal(signal.SIGKILL)
        until(lambda: all(map(has_ended, pids)), "the end of what the command has started")
        until(lambda: not os.listdir(self.folder.name), "the end of its file")

    def test_a_process_that_keeps_the_output_is_told_once(self):
        self.given(b"1", b"2")
        _, err = self.work("--exit-when-empty", self.queue, "--shell", "sleep 3 &")
        self.assertEqual(err.count("a command left a background process that keeps"), 1, err)

    def test_a_stopped_command_is_told(self):
        self.given(b"")
        process = self.start("--once", self.queue, "--shell", "kill -STOP $$; echo on")
        line = process.stderr.readline().decode()
        os.kill(int(re.search(r"kill -CONT (\d+)", line)[1]), signal.SIGCONT)
        out, _ = self.finish(process, expect=0)
        self.assertEqual(out, b"on\n")

    @needs_terminal
    def test_a_command_that_asks_on_the_terminal_fails_at_once(self):
        self.given(b"")
        command = self.command("--progress", "none", "--once", "--retry", "none", self.queue, "--shell",
                               "read answer </dev/tty")
        pid, terminal = pty.fork()
        if pid == 0:
            os.execv(command[0], command)
        shown = shown_on(terminal)
        self.assertEqual(os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1]), 1)
        self.assertIn(b"/dev/tty: No such device or address", shown)


class JobControl(WorkerCase):
    def test_ctrl_z_suspends_the_commands_and_their_timeout(self):
        timeout_s = 2
        gate = Gate(self.folder.name)
        self.addCleanup(gate.close)
        script = f"timeout 60 sh -c 'echo $$; {gate.shell()}'"  # in a process group of its own
        self.given(b"1", b"2")
        workers, pids = [], []
        for command in (["--shell", script], ["--stay-open", *loop(f"{script}; {DONE}")]):
            process = self.start("--once", "--retry", "none", "--timeout", f"{timeout_s}s", self.queue, *command,
                                 process_group=0)
            pids += [int(process.stdout.readline()), process.pid]
            process.send_signal(signal.SIGTSTP)
            workers.append(process)
        until(lambda: all(status_of(pid)[0] == "T" for pid in pids), "the suspension")
        time.sleep(timeout_s)  # what is tested is that this time does not count
        for each in workers:
            each.send_signal(signal.SIGCONT)
        until(lambda: all(status_of(pid)[0] != "T" for pid in pids), "the resumption")
        gate.let_go(2)
        for each in workers:
            self.assertNotIn("has stopped its command", self.finish(each, expect=0)[1])

    def test_the_timeout_goes_on_after_fg(self):
        self.given(b"")
        process = self.start("--once", "--retry", "none", "--timeout", "1s", self.queue, "--shell", "echo; sleep 60",
                             process_group=0)
        process.stdout.readline()
        process.send_signal(signal.SIGTSTP)
        self.assertEqual(os.WSTOPSIG(os.waitpid(process.pid, os.WUNTRACED)[1]), signal.SIGTSTP)
        process.send_signal(signal.SIGCONT)
        self.assertIn("timeout after 1s", self.finish(process, expect=1)[1])


@needs_terminal
class RedrawnOutput(WorkerCase):
    def start_on_terminal(self, *arguments):
        ours, its = pty.openpty()
        self.start(*arguments, stdout=its, stderr=its, env={**os.environ, "TERM": "xterm", "NO_COLOR": "1"})
        os.close(its)
        return ours

    def test_one_job_shows_it_at_once(self):
        gate = Gate(self.folder.name)
        self.addCleanup(gate.close)
        for descriptor in (1, 2):
            self.given(b"")
            terminal = self.start_on_terminal("--once", self.queue, "--shell",
                                              f"exec >&{descriptor}; printf '\\rone'; {gate.shell()}; echo ' two'")
            shown = b""
            while b"one" not in shown:
                shown += os.read(terminal, 4096)
            gate.let_go()
            self.assertIn(b"\rone two\r\n", shown + shown_on(terminal))

    def test_the_lines_of_parallel_commands_stay_whole(self):
        gate = Gate(self.folder.name)
        self.addCleanup(gate.close)
        self.given(b"", b"")
        terminal = self.start_on_terminal("-j2", "--max-tasks", "2", "--output", "raw", self.queue, "--shell",
                                          f"printf '\\rone'; {gate.shell()}; echo ' two'")
        gate.await_begun(2)
        gate.let_go(2)
        self.assertEqual(shown_on(terminal).count(b"\rone two\r\n"), 2)


class OpenFiles(WorkerCase):
    def start_limited(self, limits, *arguments):
        return self.start("-j20", self.queue, *arguments,
                          preexec_fn=lambda: resource.setrlimit(resource.RLIMIT_NOFILE, limits))

    def test_the_worker_raises_its_limit_but_not_that_of_its_commands(self):
        gate = Gate(self.folder.name)
        self.addCleanup(gate.close)
        script = f"ulimit -Sn; {gate.shell()}"
        for hard_limit, command in ((112, ["--shell", script]), (132, ["--stay-open", *loop(f"{script}; {DONE}")])):
            self.given(*[b""] * 20)
            process = self.start_limited((40, hard_limit), "--max-tasks", "20", *command)
            gate.await_begun(20)
            gate.let_go(20)
            out, err = self.finish(process, expect=0)
            self.assertEqual(out, b"40\n" * 20)
            self.assertNotIn("open files", err)

    def test_a_low_hard_limit_gets_a_warning(self):
        self.given(b"")
        err = self.finish(self.start_limited((40, 60), "--exit-when-empty", "true"), expect=0)[1]
        self.assertIn("--jobs 20 needs up to 112 open files, but the limit is 60", err)


@unittest.skipIf(os.getuid() != 0, "only root can become another user")
class AnotherUser(WorkerCase):
    def command(self, *arguments, url=None):
        """Without the right to send signals to everybody."""
        return ["setpriv", "--bounding-set=-kill", "--inh-caps=-kill",
                *super().command(*arguments, url=url)]

    def test_a_command_that_cannot_be_terminated_is_told(self):
        self.given(b"")
        _, err = self.work("--once", "--retry", "none", "--timeout", "2s", self.queue, "setpriv",
                           "--reuid=65534", "--clear-groups", "sleep", "3", expect=1)
        self.assertIn("its command is running as another user, and cannot be terminated", err)
        self.assertIn("failed: timeout after 2s;", err)


class Files(WorkerCase):
    def test_a_file_with_the_body_outlasts_stdin_but_not_the_task(self):
        self.given(b"body ")
        process = self.start("--stdin", self.queue, "sh", "-c",
                             'echo other | cat "$1"; echo "$1" | xargs cat; cat "$1" & wait; '
                             'cat >/dev/null; cat "$1"; echo "$1"', "sh", "{file}")
        *bodies, path = process.stdout.readline().decode().split()
        self.assertEqual(bodies, ["body"] * 4)
        until(lambda: not os.path.exists(path), "the end of the file")

    def test_a_missing_interpreter_is_named(self):
        script = os.path.join(self.folder.name, "script")
        with open(script, "w", encoding="ascii") as file:
            file.write("#!/bin/sh\r\ntrue\r\n")
        os.chmod(script, 0o755)
        self.given(b"")
        _, err = self.work(self.queue, script, expect=78)
        self.assertIn(r"cannot execute: its interpreter '/bin/sh\r': No such file", err)


if __name__ == "__main__":
    worker_support.main()
