"""One run of the program under test."""
import asyncio
import contextlib
import os
import re
import signal
import socket
import time

# The text log shows a message's level only by its colour. An error can have a remedy on the next line.
WARNING_OR_ERROR = re.compile(r"^\x1b\[(?:33|1;31)m.*?\x1b\[0m (.*(?:\n  .*)?)", re.MULTILINE)


class Process:
    def __init__(self, trial, program, arguments, expected_status):
        self.trial, self.program, self.expected_status = trial, program, expected_status
        self.arguments = [str(each) for each in arguments]
        self.subcommand = arguments[0]
        self.queues = [each for each in trial.queues if each in arguments and each != self.option("--then")]
        self.slots = int(self.option("-j") or len(self.queues))
        self.number = len(trial.processes)
        self.proxy = None  # stays None in a cluster
        self.task_count = 0  # published or started
        self.failure_count = 0
        self.round_trips_at_starts = []
        self.is_ready = self.is_stopping = False  # as it reports to systemd
        self.status = self.popen = self.watcher = self.duration_s = None

    def option(self, name):
        return self.arguments[self.arguments.index(name) + 1] if name in self.arguments else None

    def task_capacity(self):
        return self.slots * int(self.option("--batch") or 1)

    def is_serving(self):
        return self.subcommand == "worker" and self.status is None and not self.is_stopping

    def has_room(self, busy_workers):
        """`busy_workers` has the worker of each running task."""
        shared_jobs = self.option("--shared-jobs")
        return busy_workers.count(self) < self.slots and not (shared_jobs and len(busy_workers) >= int(shared_jobs))

    def path(self, suffix):
        return self.trial.folder / f"{self.number}.{suffix}"

    def stdout(self):
        return self.path("out").read_text()

    def stderr(self):
        return self.path("err").read_text()

    def warnings(self):
        return [each.replace("\n ", "") for each in WARNING_OR_ERROR.findall(self.stderr())]

    async def start(self, url, lines):
        """If `lines` is None, stdin stays open for `feed`."""
        notifications = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
        notifications.bind(str(self.path("notify")))
        environment = {
            "PATH": os.environ["PATH"], "AMQP_URL": url,
            "WORKER_NUMBER": str(self.number), "NOTIFY_SOCKET": str(self.path("notify")), "TASKWIRE_COLOR": "always",
            **self.trial.environment, **self.trial.site.environment}
        self.path("in").write_text("".join(f"{each}\n" for each in lines or ()))
        started = time.monotonic()
        with self.path("in").open() as source, self.path("out").open("w") as out, self.path("err").open("w") as err:
            self.popen = await asyncio.create_subprocess_exec(
                self.program, *self.arguments, stdin=asyncio.subprocess.PIPE if lines is None else source,
                stdout=out, stderr=err, env=environment, cwd=self.trial.folder)
        self.watcher = asyncio.create_task(self.watch(notifications, started))

    def feed(self, lines):
        self.task_count += len(lines)
        self.popen.stdin.write("".join(f"{each}\n" for each in lines).encode())

    async def watch(self, notifications, started):
        loop = asyncio.get_running_loop()
        loop.add_reader(notifications, lambda: self.on_notification(notifications.recv(4096)))
        self.status = await self.popen.wait()
        loop.remove_reader(notifications)
        notifications.close()
        self.duration_s = time.monotonic() - started
        self.trial.on_exit(self)
        if self.proxy:
            await self.proxy.close()

    def on_notification(self, text):
        if b"READY=1" in text or b"STOPPING=1" in text:
            self.is_ready, self.is_stopping = True, b"STOPPING=1" in text
            self.trial.changed.set()

    def send_signal(self, number):
        if self.popen.returncode is None:
            with contextlib.suppress(ProcessLookupError):
                os.kill(self.popen.pid, number)  # Popen's own function can reap the process before asyncio does

    def kill(self):
        self.expected_status = -signal.SIGKILL
        self.send_signal(signal.SIGKILL)
