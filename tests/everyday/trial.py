"""One job at one site: the steps that jobs are written in, and the record that the judge reads."""
import asyncio
import collections
import contextlib
import dataclasses
import json
import math
import os
import pathlib
import re
import signal
import time
import traceback

from admin import ALL_PERMISSIONS
from process import Process
from proxy import Proxy

TASK_SH = pathlib.Path(__file__).resolve().with_name("task.sh")
STALL_S = 20  # without any event, while a task is ready and a worker is free
PATIENCE_S = 90  # without any event, in other steps
STEP_MAX_S = 300  # however many events there are
# How long a consumer that only fetches tasks can last. At some sites, a worker keeps its consumer for longer.
FETCH_MAX_S = 15


class Aborted(Exception):
    """The job cannot go on."""


@dataclasses.dataclass
class Task:
    queue: str
    attempts: list  # the expected values of $TASK_ATTEMPT
    may_be_redelivered: bool = False
    repeats_max: collections.Counter = dataclasses.field(default_factory=collections.Counter)  # by attempt

    def allow_repeat(self, first_attempt=1):
        """For a lost node or connection: one more copy of the task can run, from this attempt on."""
        self.repeats_max.update(each for each in self.attempts if each >= first_attempt)


@dataclasses.dataclass
class Attempt:
    task: str
    number: int
    is_redelivered: bool
    batch_size: int
    worker: Process
    time: float
    busy_workers: list  # the worker of each other attempt that was running when this one started
    end_time: float = math.inf


class Trial:
    environment = {"TASKWIRE_WITHIN": "20s"}  # on a busy machine, a worker can need more than a second to answer

    def __init__(self, program, job, site, admin, folder):
        self.program, self.job, self.site, self.admin, self.folder = program, job, site, admin, folder
        self.queues = [f"{job.name}_{each}" for each in job.queues]
        self.permissions, self.user = ALL_PERMISSIONS, "guest"
        self.events = None
        self.changed = asyncio.Event()
        self.cleanup = contextlib.ExitStack()
        self.gates = {}  # by task name: the pipe on which a held task waits
        self.running = []

        self.tasks = {}  # by name, in the order of publishing
        self.attempts = []  # in the order of their starts
        self.processes = []
        self.findings = []  # (check, text), for what shows only while the job runs
        self.left = {}  # the ready tasks of each queue after the job
        self.is_complete = False
        self.has_lasting_consumers = False
        self.refused = []  # the processes that ended the job with one of the site's refusals

    # The steps of a job.

    def new_tasks(self, queue, *kinds):
        """Returns the names of tasks that the judge now expects. task.sh knows `held`, `flaky` and `broken`."""
        return [self.expect_task(queue, f"{kind}-{len(self.tasks) + 1}") for kind in kinds]

    def expect_task(self, queue, name):
        self.tasks[name] = Task(queue, [1, 2] if "flaky" in name else [1])
        if "held" in name:
            self.gates[name] = self.open_pipe(f"{name}.gate")
        return name

    async def publish(self, queue, *kinds, options=()):
        names = self.new_tasks(queue, *kinds)
        await self.run("producer", "--create", *options, queue, lines=names)
        return names

    async def burst(self, queues, *kinds):
        """Publishes these tasks to each of the queues at once."""
        await self.run("producer", "--jsonl", "--exchange", "", lines=[
            json.dumps({"body": self.new_tasks(queue, kind)[0], "routing_key": queue})
            for kind in kinds for queue in queues])

    async def start(self, *arguments, lines=(), status=0, program=None, **route):
        process = Process(self, program or self.program, arguments, status)
        process.task_count = len(lines or ())
        user = self.user
        if self.site.process_limits:
            user = await self.add_user(f"process-{process.number}", self.site.process_limits)
        self.processes.append(process)
        await process.start(await self.url_for(process, user, **route), lines)
        return process

    async def run(self, *arguments, **options):
        """Runs a subcommand to its end, and returns the lines of its stdout."""
        process = await self.start(*arguments, **options)
        await self.join(process)
        return process.stdout().splitlines()

    async def start_service(self, *arguments, **options):
        """Returns the process when it is ready."""
        process = await self.start(*arguments, **options)
        await self.until(lambda: process.is_ready or process.status is not None, f"{process.subcommand} to be ready")
        return process

    async def worker(self, queues, *options, command=(TASK_SH, "stdin"), **more):
        queues = [queues] if isinstance(queues, str) else queues
        queue_options = [word for each in queues for word in ("--queue", each)]
        return await self.start_service("worker", *queue_options, *options, "--", *command, **more)

    async def drain(self, queues, *options, **more):
        await self.join(await self.worker(queues, "--exit-when-empty", *options, **more))

    async def join(self, *processes):
        for process in processes:
            await self.until(lambda: process.status is not None, f"{process.subcommand} to exit")

    async def stop(self, *processes):
        for process in processes:
            process.send_signal(signal.SIGTERM)
        await self.join(*processes)

    async def settle(self):
        """Waits until only held tasks run, and no free slot could take another task."""
        def is_settled():
            return not self.startable_tasks() and all(each.task in self.gates for each in self.running)

        if not await self.wait_for(is_settled, STALL_S):
            self.findings.append(("waited", f"{' '.join(self.startable_tasks()[:5])} waited while a worker was free"))
            raise Aborted

    @contextlib.asynccontextmanager
    async def between_fetches(self, *workers):
        """Waits until no worker has a consumer, and holds new ones back. A task that is published meanwhile cannot
        cross a cancel, which would cause the redelivery that `accepted-limits` lists."""
        proxies = [each.proxy for each in workers]
        try:
            async with asyncio.timeout(0 if self.has_lasting_consumers else FETCH_MAX_S):
                while busy := [each for each in proxies if each.has_consumer(self.queues)]:
                    await busy[0].end_of_consumers(self.queues)
            for proxy in proxies:
                proxy.may_consume.clear()
        except TimeoutError:
            self.has_lasting_consumers = True
        try:
            yield
        finally:
            for proxy in proxies:
                proxy.may_consume.set()

    async def further_starts(self, count):
        total = len(self.attempts) + count
        await self.until(lambda: len(self.attempts) >= total, f"{count} tasks to start")

    def release(self, *names):
        for name in names:
            os.write(self.gates.pop(name), b"\n" * 100)  # also for attempts that should not happen

    async def finish(self, *workers):
        """Releases all tasks, and stops the workers when the tasks are done."""
        self.release(*self.gates)
        await self.settle()
        await self.stop(*workers)

    def expect(self, subject, found, expected):
        if found != expected:
            self.findings.append(("output", f"{subject}: {str(found)[:200]}, expected {str(expected)[:200]}"))

    async def until(self, condition, awaited):
        if not await self.wait_for(condition, PATIENCE_S):
            self.findings.append(("hung", f"timed out waiting for {awaited}"))
            raise Aborted

    # Running a job.

    async def execute(self):
        self.folder.mkdir()
        if self.site.topology:
            queues, self.permissions = await asyncio.to_thread(self.site.topology, self)
            await asyncio.to_thread(self.admin.define, queues=queues)
        if self.site.topology or self.site.user_limits:
            self.user = await self.add_user("user", self.site.user_limits)
        with self.cleanup:
            self.events = self.open_pipe("events")
            asyncio.get_running_loop().add_reader(self.events, self.read_events)
            self.cleanup.callback(asyncio.get_running_loop().remove_reader, self.events)
            try:
                await self.job.steps(self, *self.queues)
                self.is_complete = True
            except Aborted:
                pass
            except (LookupError, TypeError, ValueError):  # unexpected output must not end the other jobs
                self.findings.append(("output", traceback.format_exc()))
            finally:
                await self.end_processes()
        if self.is_complete:
            await self.count_what_is_left()

    async def url_for(self, process, user):
        process.proxy = Proxy(self.admin.broker.port, self.site.round_trip_s)
        return self.admin.url(user, await process.proxy.listen())

    async def add_user(self, suffix, limits):
        name = f"{self.site.name}-{self.job.name}-{suffix}"
        await asyncio.to_thread(self.admin.add_user, name, self.permissions, limits)
        return name

    async def end_processes(self):
        started = [each for each in self.processes if each.watcher]
        for process in started:
            if process.status is None:
                process.kill()
        await asyncio.wait_for(asyncio.gather(*(each.watcher for each in started)), PATIENCE_S)

    async def count_what_is_left(self):
        """An unacknowledged task is ready again only when the broker has removed its consumer."""
        deadline = time.monotonic() + STALL_S
        while True:
            counts = await asyncio.to_thread(self.admin.counts, self.queues)
            if not any(consumers for _, consumers in counts.values()) or time.monotonic() > deadline:
                break
            await asyncio.sleep(0.2)
        self.left = {queue: ready for queue, (ready, _) in counts.items()}

    def open_pipe(self, name):
        os.mkfifo(self.folder / name)
        pipe = os.open(self.folder / name, os.O_RDWR | os.O_NONBLOCK)  # both ends, so that no task blocks in open()
        self.cleanup.callback(os.close, pipe)
        return pipe

    async def wait_for(self, condition, silence_s):
        """Returns False after `silence_s` without an event, or after STEP_MAX_S in all."""
        deadline = time.monotonic() + STEP_MAX_S
        while True:
            if self.refused or any(each.status not in (None, each.expected_status) for each in self.processes):
                raise Aborted
            if condition():
                return True
            self.changed.clear()
            try:
                await asyncio.wait_for(self.changed.wait(), min(silence_s, deadline - time.monotonic()))
            except asyncio.TimeoutError:
                return False

    def startable_tasks(self):
        """The tasks that lack an attempt, and for which a worker has a free slot."""
        busy = [each.worker for each in self.running]
        served = {queue for worker in self.processes if worker.is_serving() and worker.has_room(busy)
                  for queue in worker.queues}
        starts = collections.Counter(each.task for each in self.attempts)
        return [name for name, task in self.tasks.items() if task.queue in served and starts[name] < len(task.attempts)]

    def read_events(self):
        with contextlib.suppress(BlockingIOError):
            for line in os.read(self.events, 1 << 20).decode().splitlines():  # the whole pipe, so no line is cut
                event, worker, task, *details = line.split()
                (self.on_start if event == "start" else self.on_end)(self.processes[int(worker)], task, *details)
        self.changed.set()

    def on_start(self, worker, task, number, redelivered, batch_size):
        attempt = Attempt(task, int(number), redelivered == "1", int(batch_size), worker, time.monotonic(),
                          [each.worker for each in self.running])
        self.attempts.append(attempt)
        self.running.append(attempt)
        worker.task_count += 1
        if worker.proxy:
            worker.round_trips_at_starts.append(worker.proxy.round_trips)

    def on_end(self, worker, task, status):
        worker.failure_count += status != "0"
        for attempt in [each for each in self.running if (each.worker, each.task) == (worker, task)]:
            attempt.end_time = time.monotonic()
            self.running.remove(attempt)

    def on_exit(self, process):
        self.read_events()
        self.running = [each for each in self.running if each.worker is not process]
        if process.status > 0 and any(re.search(pattern, text) for pattern in self.site.refusals
                                      for text in process.warnings()):
            self.refused.append(process)
