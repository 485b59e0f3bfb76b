"""What people do with taskwire every day, as the manual in tools/docs describes it.

A job gets a Trial and the names of its queues. It leaves those queues empty.
"""
import asyncio
import dataclasses
import datetime
import inspect
import json
import re
import signal
import time
import typing

from trial import TASK_SH

JOBS = []
HANDLER = (TASK_SH, "handler")
IDLE_S = 3  # long enough for a worker to treat its queues as idle


@dataclasses.dataclass
class Job:
    steps: typing.Callable
    is_ordered: bool = False  # the tasks of each queue start in the order of their publishing
    is_backlog: bool = False  # one slot takes one ready task after another, so its pace has a budget
    topology_options: tuple = ()
    messages: tuple = ()  # patterns of the warnings that the manual announces for it

    def __post_init__(self):
        self.name = self.steps.__name__
        self.queues = list(inspect.signature(self.steps).parameters)[1:]


def job(**options):
    return lambda steps: JOBS.append(Job(steps, **options))


def plain(count):
    return ["plain"] * count


def results_of(names):
    return [f"result-{each}" for each in names]


async def fix_and_retry(trial, queue, broken):
    trial.expect("failed ls", len(await trial.run("failed", queue, "ls", "--json")), len(broken))
    (trial.folder / "fixed").touch()
    for name in broken:
        trial.tasks[name].attempts.append(1)
    await trial.run("failed", queue, "retry", "all")


# tutorial.md and task-life.md

@job()
async def tutorial(trial, tasks):
    await trial.publish(tasks, "plain")
    await trial.join(await trial.worker(tasks, "--once"))
    long, *_ = await trial.publish(tasks, "held", *plain(3))
    workers = [await trial.worker(tasks, "--exit-when-empty") for _ in range(2)]
    await trial.settle()
    trial.release(long)
    await trial.join(*workers)
    _, broken = await trial.publish(tasks, "flaky", "broken")
    await trial.drain(tasks, status=1)
    await fix_and_retry(trial, tasks, [broken])
    await trial.join(await trial.worker(tasks, "--once"))


@job()
async def killed_worker(trial, tasks):
    victim = await trial.worker(tasks)
    interrupted, *_ = await trial.publish(tasks, "held", *plain(3))
    survivor = await trial.worker(tasks)
    await trial.settle()
    trial.tasks[interrupted].attempts.append(1)
    trial.tasks[interrupted].may_be_redelivered = True
    victim.kill()
    await trial.join(victim)
    await trial.settle()
    await trial.finish(survivor)


@job()
async def rolling_restart(trial, mails, thumbs):
    old_workers = [await trial.worker([mails, thumbs], "-j", 2) for _ in range(2)]
    await trial.burst([mails, thumbs], *["held"] * 4, *plain(5))
    new_workers = []
    for old in old_workers:
        await trial.settle()
        old.send_signal(signal.SIGTERM)
        await trial.until(lambda: old.is_stopping, "a worker to drain")
        trial.release(*(each.task for each in trial.running if each.worker is old))
        await trial.join(old)
        new_workers.append(await trial.worker([mails, thumbs], "-j", 2))
    await trial.finish(*new_workers)


@job()
async def delay(trial, reminders):
    worker = await trial.worker(reminders)
    due = time.monotonic() + 2
    await trial.publish(reminders, *plain(3), options=("--delay", "2s"))
    await trial.finish(worker)
    trial.expect("early tasks", [each.task for each in trial.attempts if each.time < due], [])


@job(messages=("lease",))
async def long_task(trial, videos):
    worker = await trial.worker(videos, "-j", 2, "--ack-deadline", "3s")
    await trial.publish(videos, "held")
    await trial.settle()
    await asyncio.sleep(3)
    await trial.publish(videos, *plain(3))
    await trial.settle()
    await trial.finish(worker)


# scheduling.md

@job(is_ordered=True, is_backlog=True)
async def backlog(trial, tasks):
    await trial.publish(tasks, *plain(60))
    await trial.finish(await trial.worker(tasks))


@job(is_ordered=True, is_backlog=True)
async def backlog_of_queues(trial, mails, thumbs):
    for queue in (mails, thumbs):
        await trial.publish(queue, *plain(30))
    await trial.finish(await trial.worker([mails, thumbs], "-j", 1))


@job()
async def many_slots(trial, urgent, bulk):
    workers = [await trial.worker([urgent, bulk], "--strict", "-j", 8) for _ in range(2)]
    for _ in range(8):
        async with trial.between_fetches(*workers):
            await trial.burst([urgent, bulk], "held", "plain")
        await trial.settle()
    await trial.finish(*workers)


@job(is_ordered=True)
async def bursts_one_worker(trial, mails, thumbs, reports):
    worker = await trial.worker([mails, thumbs, reports], "-j", 1)
    for _ in range(2):
        await asyncio.sleep(IDLE_S)
        await trial.burst([mails, thumbs, reports], *plain(4))
        await trial.settle()
    await trial.stop(worker)


@job()
async def bursts_two_workers(trial, mails, thumbs):
    workers = [await trial.worker([mails, thumbs], "-j", 1) for _ in range(2)]
    for _ in range(2):
        await asyncio.sleep(IDLE_S)
        await trial.burst([mails, thumbs], "held", *plain(3))
        await trial.settle()
        while trial.running:  # the oldest task keeps its worker until the other worker has done the rest
            trial.release(trial.running[-1].task)
            await trial.settle()
    await trial.finish(*workers)


@job(is_ordered=True)
async def rate(trial, lookups):
    await trial.publish(lookups, *plain(16))
    started = time.monotonic()
    await trial.drain(lookups, "--rate", "10/s")
    trial.expect("early tasks", [each.task for index, each in enumerate(trial.attempts)
                                 if each.time < started + index / 10], [])


@job(is_ordered=True)
async def batch_backlog(trial, rows):
    await trial.publish(rows, *plain(300))
    await trial.drain(rows, "--batch", 100, "--batch-wait", "10m")
    trial.expect("batch sizes", {each.batch_size for each in trial.attempts}, {100})


async def share_a_full_batch(trial, queues, *options):
    workers = [await trial.worker(queues, "--batch", 10, "--batch-wait", "10m", *options) for _ in range(2)]
    await asyncio.sleep(IDLE_S)
    await trial.publish(queues[0], *plain(10))
    await trial.finish(*workers)


@job()
async def full_batch(trial, rows):
    await share_a_full_batch(trial, [rows])


@job()
async def polled_batch(trial, rows):
    await share_a_full_batch(trial, [rows], "--poll")


@job()
async def full_batch_of_queues(trial, rows, events):
    await share_a_full_batch(trial, [rows, events])


@job(topology_options=("--shared-jobs", "3"))
async def shared_jobs(trial, backups):
    workers = [await trial.worker(backups, "-j", 2, "--shared-jobs", 3) for _ in range(2)]
    await trial.publish(backups, *["held"] * 4, *plain(4))
    await trial.settle()
    await asyncio.sleep(1)  # time for a fourth task to start
    await trial.finish(*workers)


@job(topology_options=("--shared-rate", "5/s"))
async def shared_rate(trial, lookups):
    workers = [await trial.worker(lookups, "-j", 2, "--shared-rate", "5/s") for _ in range(2)]
    started = time.monotonic()
    await trial.publish(lookups, *plain(16))
    await trial.finish(*workers)
    trial.expect("early tasks", [each.task for index, each in enumerate(trial.attempts)
                                 if each.time < started + index // 5], [])


# handlers.md, results.md and records.md

@job(is_ordered=True)
async def handler_results(trial, numbers):
    worker = await trial.worker(numbers, "--stay-open", "--reply", "--prefetch", 500, "--max-tasks", 500,
                                command=HANDLER)
    names = trial.new_tasks(numbers, *plain(500))
    trial.expect("results", await trial.run("producer", "--wait", "--keep-order", numbers, lines=names),
                 results_of(names))
    await trial.join(worker)


@job()
async def large_results(trial, files):
    worker = await trial.worker(files, "--reply", "-j", 2, command=["head", "-c", "400000"])
    bodies = [letter * 400_000 for letter in "abc"]
    trial.expect("results", await trial.run("producer", "--wait", "--keep-order", files, lines=bodies),
                 ["".join(bodies)])
    await trial.stop(worker)


@job()
async def pipeline(trial, folders, pages):
    workers = [await trial.worker(folders, "-j", 2, "--then", pages), await trial.worker(pages, "-j", 2)]
    names = trial.new_tasks(folders, *["flaky", *plain(3)] * 3)
    for name in results_of(names):
        trial.expect_task(pages, name)
    await trial.run("producer", folders, lines=names)
    await trial.finish(*workers)


@job()
async def spreadsheet(trial, labels):
    worker = await trial.worker(labels, "--fields", "--reply", "-j", 4, command=(TASK_SH, "name", "{.Name}"))
    names = trial.new_tasks(labels, "flaky", *plain(9))
    rows = ["Name;Address\r", *(f'{each};"1 High St\nLeeds"\r' for each in names)]
    trial.expect("results", await trial.run("producer", "--csv", "--wait", "--keep-order", labels, lines=rows),
                 results_of(names))
    await trial.stop(worker)


# cron.md

@job(is_ordered=True, topology_options=("--schedule",))
async def schedule(trial, reports):
    worker = await trial.worker(reports, command=("sh", "-c", 'exec "$0" name "$TASK_SCHEDULED_AT"', TASK_SH))
    schedulers = []
    for _ in range(2):
        schedulers.append(await trial.start_service("schedule", "--catch-up", "all", "@every 1s", reports))
        await trial.further_starts(2)
    await trial.stop(schedulers[0])
    await trial.further_starts(2)
    await trial.stop(schedulers[1])
    runs = [run for each in schedulers for run in re.findall(r"published the run of (\S+)", each.stderr())]
    first = datetime.datetime.fromisoformat(min(runs))
    for index in range(len(runs)):
        trial.expect_task(reports, f"{first + datetime.timedelta(seconds=index):%FT%TZ}")
    await trial.finish(worker)


# operating.md

@job()
async def incident(trial, mails, later):
    worker = await trial.worker(mails)
    broken = await trial.publish(mails, "broken", "broken")
    await trial.settle()
    await trial.run("pause", mails)
    names = await trial.publish(mails, *plain(8))
    trial.expect("peek", [json.loads(each)["body"] for each in await trial.run("peek", "--json", mails)], names)
    await trial.publish(later)
    await trial.run("move", "-n", 3, mails, later)
    await trial.run("purge", "-y", mails)
    for name in names[:3]:
        trial.tasks[name].queue, trial.tasks[name].may_be_redelivered = later, True
    for name in names[3:]:
        trial.tasks[name].attempts = []
    await fix_and_retry(trial, mails, broken)
    trial.expect("attempts before the resume", len(trial.attempts), len(broken))
    await trial.run("resume", mails)
    await trial.finish(worker)
    await trial.drain(later)


@job()
async def status(trial, mails):
    await trial.publish(mails, *["held"] * 4, *plain(3))
    workers = [await trial.worker(mails, "-j", 2) for _ in range(2)]
    await trial.settle()
    found = json.loads((await trial.run("status", "--json", mails))[0])
    trial.expect("ready, running and workers", (found["ready"], found["running"], len(found["workers"])), (3, 4, 2))
    await trial.finish(*workers)


@job()
async def wait_and_delete(trial, resize):
    worker = await trial.worker(resize)
    await trial.publish(resize, *plain(3), "flaky")
    await trial.run("wait", resize)
    trial.expect("tasks left after wait", trial.startable_tasks(), [])
    await trial.stop(worker)
    await trial.run("topology", resize)
    if not trial.site.topology:  # the printed permissions do not allow it
        await trial.run("delete", "-y", resize)
        trial.expect("queues after delete", await asyncio.to_thread(trial.admin.counts, [resize]), {})
