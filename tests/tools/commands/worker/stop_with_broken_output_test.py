#!/usr/bin/env python3
"""Every stop of taskwire worker ends, whatever has happened to its stdout and stderr."""
import concurrent.futures
import contextlib
import ctypes
import fcntl
import itertools
import json
import os
import re
import signal
import subprocess
import tempfile
import threading
import time
import typing

import signals
import worker_support
from unread import unread
from worker_support import Gate, WorkerCase, until

TASKS = {f"task-{number}." for number in range(6)}
CONCURRENT_CELLS = 64  # most cells only wait
CONCURRENT_STARTS = 4  # so that each worker has started long before its --max-time
MAX_TIME_S = 5
STALL_S = 4  # longer than a stopped worker waits for its reader
# Shorter than the watchdog's 60 s, so a worker that exits in time has done so without the watchdog.
EXIT_TIME_S = 30
PAGE = os.sysconf("SC_PAGE_SIZE")  # the capacity of the smallest pipe


class Cell(typing.NamedTuple):
    mode: str
    jobs: int
    output: str
    stream: str  # the stream that has the fault; "both" is like 2>&1
    fault: str
    ending: str

    @property
    def stdout_fault(self):
        """The fault that the worker meets when it writes a task's output, or None."""
        return self.fault if self.stream != "stderr" and self.output != "discard" else None

    def is_meaningless(self):
        if self.mode != "no command":
            return False
        if (self.jobs, self.output) != (1, "raw"):
            return True  # --jobs and --output apply to commands only
        # The worker exits at its start or at its first task, before a signal could be sent.
        return self.ending == "TERM" and self.stdout_fault in ("closed", "full", "gone")

    def documented_status(self):
        if self.stdout_fault == "closed" and self.mode == "no command":
            return 64
        if self.stdout_fault == "stalled" and self.ending != "empty":
            return 75
        return {"full": 75, "gone": 141}.get(self.stdout_fault, 0)

    def body(self, task):
        return task + "x" * PAGE if self.mode == "no command" else task


def all_cells():
    """--output auto is left out: it is raw unless stdout is a terminal."""
    cells = itertools.starmap(Cell, itertools.product(
        ("command", "batch", "stay-open", "no command"), (1, 4), ("raw", "tag", "group", "discard"),
        ("stdout", "stderr", "both"), ("closed", "full", "gone", "stalled"), ("TERM", "max-time", "empty")))
    return [cell for cell in cells if not cell.is_meaningless()]


def tasks_in(data):
    return set(re.findall(r"task-\d+\.", data.decode()))


class Run:
    """The worker of one cell. Its commands wait at a gate until the stop has begun."""
    starts = threading.Semaphore(CONCURRENT_STARTS)

    def __init__(self, cell, command, cleanup):
        self.cell, self.command, self.cleanup = cell, command, cleanup
        self.folder = cleanup.enter_context(tempfile.TemporaryDirectory())
        self.gate = cleanup.enter_context(contextlib.closing(Gate(self.folder)))
        self.out, self.err, self.ran = (
            cleanup.enter_context(open(os.path.join(self.folder, name), "w+b")) for name in ("out", "err", "ran"))
        self.reader = None

    def arguments(self, queue):
        cell = self.cell
        result = ["-j", str(cell.jobs), "--output", cell.output]
        result += {"TERM": [], "max-time": ["--max-time", f"{MAX_TIME_S}s"],
                   "empty": ["--exit-when-empty"]}[cell.ending]
        result += {"batch": ["--batch", "3"], "stay-open": ["--stay-open", "--prefetch", "4"]}.get(cell.mode, [])
        result.append(queue)
        if cell.mode == "no command":
            return result
        # The hard case: a command is still running when stdout fails, and answers TERM with status 0.
        lingers = cell.stdout_fault in ("full", "gone") and cell.output != "group"
        work = f"""{self.gate.shell()}
            echo "$tasks"; echo "$tasks" >&2; {"sleep 100 & wait" if lingers else ""}
            echo "$tasks" >>{self.ran.name}"""
        script = (f'while read -r ticket tasks; do {work}; echo "task-done $ticket 0"; done' if cell.mode == "stay-open"
                  else f"tasks=$(cat); {work}")
        return result + ["--shell", f"trap 'exit 0' TERM; {script}"]

    def open_faulty_stream(self):
        if self.cell.fault in ("closed", "full"):
            return open("/dev/full", "wb")
        reader, writer = os.pipe()
        if self.cell.fault == "gone":
            os.close(reader)
        else:
            self.reader = self.cleanup.enter_context(open(reader, "rb"))
            fcntl.fcntl(writer, fcntl.F_SETPIPE_SZ, PAGE)
            if not (self.cell.mode == "no command" and self.cell.stdout_fault):  # otherwise one body fills the pipe
                os.write(writer, b"\n" * PAGE)
        return open(writer, "wb")

    def start(self, queue):
        cell = self.cell
        command = self.command + self.arguments(queue)
        if cell.fault == "closed":
            closing = {"stdout": ">&-", "stderr": "2>&-", "both": ">&- 2>&-"}[cell.stream]
            command = ["sh", "-c", f'exec "$@" {closing}', "sh", *command]
        with self.open_faulty_stream() as faulty:
            process = subprocess.Popen(command, stdin=subprocess.DEVNULL,
                                       stdout=self.out if cell.stream == "stderr" else faulty,
                                       stderr=self.err if cell.stream == "stdout" else faulty)
        self.cleanup.callback(process.wait)
        self.cleanup.callback(process.kill)
        if cell.mode != "no command":
            self.gate.await_begun()
        elif cell.ending == "TERM":
            until(lambda: unread(self.reader) if cell.stdout_fault else os.path.getsize(self.out.name), "a body")
        return process

    def finish(self, queue):
        """Returns the exit status and the tasks that are done."""
        cell = self.cell
        with self.starts:
            process = self.start(queue)
        if cell.ending == "TERM":
            process.send_signal(signal.SIGTERM)
        elif cell.ending == "max-time" and cell.mode != "no command":
            time.sleep(MAX_TIME_S)  # without stderr, the worker cannot report that the time is up
        self.gate.let_go(len(TASKS))
        printed = []
        reading = threading.Thread(target=lambda: printed.append(self.reader.read()), daemon=True)
        if cell.stdout_fault == "stalled" and cell.ending == "empty":
            # Nobody has stopped this worker, so it waits for its reader like any program in a pipeline.
            with contextlib.suppress(subprocess.TimeoutExpired):
                raise AssertionError(f"exit status {process.wait(STALL_S)} before stdout was read")
            reading.start()
        try:
            status = process.wait(EXIT_TIME_S)
        except subprocess.TimeoutExpired:
            process.kill()
            raise AssertionError("the worker hangs") from None
        if reading.ident:
            reading.join()
        elif cell.stdout_fault == "stalled":
            printed.append(self.reader.read())
        if cell.output == "discard" or (cell.stdout_fault == "closed" and cell.mode != "no command"):
            return status, tasks_in(self.ran.read())
        self.out.seek(0)
        output = b"".join(printed) + self.out.read()
        return status, {task for task in TASKS if f"{cell.body(task)}\n".encode() in output}


class Matrix(WorkerCase):
    def run_cell(self, cell, queue):
        with contextlib.ExitStack() as cleanup:
            command = self.command("--retry", "none", "--failed-queue", self.failed)
            return Run(cell, command, cleanup).finish(queue)

    def check_cell(self, cell, queue, status, done):
        self.assertEqual(status, cell.documented_status())
        if cell.ending == "empty" and status == 0:
            self.assertEqual(done, TASKS)
        missing = TASKS - done

        def has_found_all():
            while missing and (body := self.channel.basic_get(queue, auto_ack=True)[2]):
                missing.difference_update(tasks_in(body))
            return not missing

        until(has_found_all, "the unfinished tasks to be in their queue", patience_s=10)

    def test_every_stop_ends_and_loses_no_task(self):
        signal.alarm(0)  # each cell has its own deadlines
        self.channel.queue_declare(self.failed, durable=True)
        runs = {}
        with concurrent.futures.ThreadPoolExecutor(CONCURRENT_CELLS) as pool:
            for number, cell in enumerate(all_cells()):
                queue = f"{self.queue}-{number}"
                self.channel.queue_declare(queue, durable=True)
                for task in sorted(TASKS):
                    self.channel.basic_publish("", queue, cell.body(task))
                self.until_count(len(TASKS), queue)
                runs[pool.submit(self.run_cell, cell, queue)] = cell, queue
            for run in concurrent.futures.as_completed(runs):
                cell, queue = runs[run]
                with self.subTest(cell):
                    self.check_cell(cell, queue, *run.result())
                self.channel.queue_delete(queue)
        self.assertEqual(self.count(self.failed), 0)
        print(f"{len(runs)} cells")


class Watchdog(WorkerCase):
    def freeze_event_loop(self, process):
        """Suspends the main thread alone, as a debugger does."""
        ptrace_seize, ptrace_interrupt = 0x4206, 0x4207
        libc = ctypes.CDLL(None, use_errno=True)
        for request in (ptrace_seize, ptrace_interrupt):
            if libc.ptrace(request, process.pid, None, None) != 0:
                self.skipTest("ptrace: " + os.strerror(ctypes.get_errno()))
        self.assertTrue(os.WIFSTOPPED(os.waitpid(process.pid, 0)[1]))

    def test_it_ends_a_worker_whose_event_loop_is_stuck(self):
        self.given(b"task")
        process = self.start("--log-format", "json", self.queue, "--shell", "sleep 1000 & echo $!; wait")
        grandchild = int(process.stdout.readline())
        self.freeze_event_loop(process)
        for _ in range(6):  # three signals must arrive, and the frozen worker confirms none
            signals.send_another(process, signal.SIGTERM)
        _, err = self.finish(process, expect=75)
        self.assertIn("this is a bug", json.loads(err.splitlines()[-1])["remedy"])
        self.until_count(1)

        def is_dead():
            try:
                with open(f"/proc/{grandchild}/stat", encoding="ascii") as file:
                    return file.read().split()[2] == "Z"
            except (FileNotFoundError, ProcessLookupError):
                return True

        until(is_dead, "the end of the command")


if __name__ == "__main__":
    worker_support.main()
