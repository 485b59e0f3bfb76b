"""Jobs that run side by side while a cluster loses a node, and the repeats and exit statuses that the loss allows."""
import asyncio
import contextlib
import math
import re
import time

from judge import TASK_FAILURE
from trial import STEP_MAX_S, Aborted, Trial

HANG_S = 240  # for all steps while the node is down; it must be back before replies give up, after five minutes
UNAVAILABLE = 69  # an exit status
TRANSIT_S = 2  # for an acknowledgement to reach the queue, or a delivery to become a start


class Outage:
    def __init__(self, cluster, fault, down_s):
        self.cluster, self.fault, self.down_s = cluster, fault, down_s
        # An orderly stop of the node lasts from start_time to down_time.
        self.start_time = self.down_time = self.end_time = math.inf
        self.is_down, self.is_over = asyncio.Event(), asyncio.Event()

    def is_under_way(self):
        return self.is_down.is_set() and not self.is_over.is_set()

    async def run(self, trials):
        async with asyncio.TaskGroup() as group:
            for trial in trials:
                group.create_task(trial.execute())
            await self.lose_node(trials)
        for trial in trials:
            if not trial.is_complete:
                await trial.count_what_is_left()

    async def lose_node(self, trials):
        for trial in trials:
            await trial.is_prepared.wait()
        for trial in trials:
            await asyncio.to_thread(trial.check_preparation)
        await asyncio.to_thread(self.cluster.victim.do, "sync")
        self.start_time = time.monotonic()
        await asyncio.to_thread(self.fault.begin, self.cluster)
        self.down_time = time.monotonic()
        self.is_down.set()
        for trial in trials:
            await trial.awaits_node.wait()
        await asyncio.sleep(self.start_time + self.down_s - time.monotonic())
        self.end_time = time.monotonic()
        await asyncio.to_thread(self.fault.end, self.cluster)
        while not await asyncio.to_thread(self.cluster.is_whole):
            if time.monotonic() > self.end_time + HANG_S:
                for trial in trials:
                    trial.findings.append(("hung", "timed out waiting for the node to rejoin"))
                break
            await asyncio.sleep(1)
        self.is_over.set()


class ClusterTrial(Trial):
    environment = {}

    def __init__(self, outage, earlier_program, *arguments):
        super().__init__(*arguments)
        self.outage, self.earlier_program = outage, earlier_program
        self.is_prepared, self.awaits_node = asyncio.Event(), asyncio.Event()
        self.exposed = []  # the processes that are connected to the node when it is lost
        self.exposed_queues = []  # patterns of the queues that must be on that node
        self.cancelled = []  # names of tasks
        self.seconds = {}  # from the fault to an event, by the name of its column

    # The steps of a job.

    async def workers(self, queue, *options, **more):
        """Returns a worker on the node that will be lost, followed by the other workers."""
        return [await self.worker(queue, *options, **more),
                *await self.other_workers(queue, *options, **more)]

    async def other_workers(self, queue, *options, **more):
        """Returns a worker on a node that survives, followed by any worker of the earlier program."""
        workers = [await self.worker(queue, *options, node=1, **more)]
        if self.earlier_program:
            workers.append(await self.worker(queue, *options, program=self.earlier_program, **more))
        return workers

    async def lose_node(self, *exposed_queues):
        """Returns when all jobs have come this far, and the node is down."""
        self.exposed_queues = [*self.queues, *(rf"{each}\.roll-call" for each in self.queues), *exposed_queues]
        self.is_prepared.set()
        await self.outage.is_down.wait()

    async def regain_node(self):
        """Returns when all jobs have come this far, and the cluster is whole again."""
        self.awaits_node.set()
        await self.outage.is_over.wait()

    async def measure_next_start(self, column, workers):
        def starts():
            return [each.time for each in self.attempts if each.worker in workers and each.time > self.outage.down_time]

        await self.until(starts, "the next task to start")
        self.seconds[column] = starts()[0] - self.outage.start_time

    async def cancel(self, queue, name, task_id):
        """Cancels a held task that is running. The task is never released, so only the cancellation ends its command,
        and the command reports no end event."""
        del self.gates[name]
        self.running = [each for each in self.running if each.task != name]
        self.cancelled.append(name)
        await self.run("cancel", queue, task_id)

    async def complete_tasks(self):
        self.release(*self.gates)
        await self.until(lambda: not self.unfinished_tasks(), "all tasks to be done")

    async def wait_and_stop(self, workers):
        """`wait` also covers the repeats that the node brings back."""
        self.release(*self.gates)
        await self.run("wait", *self.queues)
        await self.stop(*workers)

    def time_left(self):
        if self.outage.is_under_way():
            return self.outage.start_time + HANG_S - time.monotonic()
        return STEP_MAX_S

    async def until(self, condition, awaited):
        with contextlib.suppress(TimeoutError):
            async with asyncio.timeout(self.time_left()):
                if await self.wait_for(condition, STEP_MAX_S):
                    return
        self.give_up(awaited)

    def give_up(self, awaited):
        self.findings.append(("hung", f"timed out waiting for {awaited}"))
        raise Aborted

    # Running a job.

    async def execute(self):
        try:
            await super().execute()
        finally:
            self.is_prepared.set()
            self.awaits_node.set()
        self.excuse_deliveries()

    async def url_for(self, process, user, node=0):
        if node == 0 and not self.is_prepared.is_set():
            self.exposed.append(process)
        return self.outage.cluster.urls(user, self.site.name, node)

    def check_preparation(self):
        """Checks that the job's queues and connections are on the node, and that no warning preceded the fault."""
        cluster = self.outage.cluster
        queues = cluster.queues_on_victim(self.site.name)
        self.findings += [("setup", f"no queue {pattern} is on the node") for pattern in self.exposed_queues
                          if not any(re.fullmatch(pattern, each) for each in queues)]
        self.findings += [("setup", f"{each.subcommand} is not connected to the node") for each in self.exposed
                          if each.status is None and not cluster.victim_host.has_client(each.popen.pid)]
        self.findings += [(f"{each.subcommand}.warning", f"before the fault: {text}") for each in self.processes
                          for text in each.warnings() if not re.search(TASK_FAILURE, text)]

    def was_in_flight(self, attempt):
        """Whether the attempt's delivery may have been unsettled on the node when the node was lost."""
        return (attempt.worker in self.exposed and attempt.time < self.outage.down_time + TRANSIT_S
                and attempt.end_time > self.outage.start_time - TRANSIT_S)

    def on_start(self, worker, *details):
        """A command that has lost its permit with the node exceeds a shared limit until it ends; see scheduling.md."""
        super().on_start(worker, *details)
        *others, attempt = self.running
        if attempt.time > self.outage.start_time:
            attempt.busy_workers = [each.worker for each in others if each.worker is worker
                                    or each.worker not in self.exposed or each.time > self.outage.start_time]

    def on_exit(self, process):
        """`status` reports a queue that has no leader yet. The job asks again."""
        if process.subcommand == "status" and process.status == UNAVAILABLE and self.outage.is_under_way():
            process.expected_status = UNAVAILABLE
        super().on_exit(process)

    def excuse_deliveries(self):
        """A task that was in flight may be repeated once, marked as redelivered. A task that starts later may be
        marked without a repeat, because the broker delivers to the node's consumers until it notices their loss."""
        for name, task in self.tasks.items():
            attempts = [each for each in self.attempts if each.task == name]
            flagged = [each for each in attempts if each.is_redelivered]
            task.may_be_redelivered = all(each.time > self.outage.start_time for each in flagged)
            if flagged and any(map(self.was_in_flight, attempts)):
                task.allow_repeat()

    # The figures.

    def unfinished_tasks(self):
        ended = {(each.task, each.number) for each in self.attempts if each.end_time < math.inf}
        return [name for name, task in self.tasks.items()
                if (name, task.attempts[-1]) not in ended and name not in self.cancelled]

    def failed_count(self):
        return sum(count for queue, count in self.left.items() if queue.endswith(".failed"))

    def lost_count(self):
        """The unfinished tasks that no queue holds."""
        return max(0, len(self.unfinished_tasks()) - sum(self.left.values()))

    def repeat_count(self):
        return len(self.attempts) - len({(each.task, each.number) for each in self.attempts})
