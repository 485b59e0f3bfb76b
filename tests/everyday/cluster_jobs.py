"""What people have running when a cluster loses a node.

A job gets a ClusterTrial and the name of its queue. A process has the URLs of all nodes. Its first is that of the
node that will be lost, unless `node` chooses another.
"""
import asyncio
import datetime
import json
import re
import time

from jobs import HANDLER, Job, plain, results_of
from trial import TASK_SH

NEXT_TASK, NEXT_SHARED_TASK, STATUS = COLUMNS = "next task", "next shared task", "status"


def tasks_on(trial, *workers):
    """Returns the held tasks that these workers run. After the fault, two workers can run the same task."""
    return {each.task for each in trial.running if each.worker in workers and each.task in trial.gates}


async def backlog(trial, tasks):
    """A producer stays connected. The tasks that are running at the fault fail, and must be retried."""
    await trial.publish(tasks, "flaky")
    producer = await trial.start("producer", tasks, lines=None)
    workers = await trial.workers(tasks, "-j", 2)
    await trial.complete_tasks()
    producer.feed(trial.new_tasks(tasks, *["held-flaky"] * 2 * len(workers)))
    await trial.further_starts(2 * len(workers))
    await trial.publish(tasks, *["flaky", *plain(4)] * 8)
    await trial.lose_node()

    unconfirmed = trial.new_tasks(tasks, *plain(5))
    for name in unconfirmed:
        trial.tasks[name].allow_repeat()  # the producer publishes it again
    producer.feed(unconfirmed)
    failing = tasks_on(trial, workers[0])
    for name in failing:
        trial.tasks[name].allow_repeat(first_attempt=2)  # the worker publishes its retry again
    trial.release(*failing)  # the other workers stay busy, so the backlog waits for this one
    await trial.measure_next_start(NEXT_TASK, workers[:1])
    await trial.complete_tasks()
    await trial.regain_node()

    producer.feed(trial.new_tasks(tasks, "flaky", *plain(4)))
    producer.popen.stdin.close()
    await trial.join(producer)
    await trial.wait_and_stop(workers)


async def drain(trial, rows):
    """A lone worker must not exit while the broker holds back the tasks that it had prefetched."""
    await trial.publish(rows, "held", *plain(19))
    worker = await trial.worker(rows, "--stay-open", "--prefetch", 5, "--exit-when-empty", command=HANDLER)
    await trial.until(lambda: trial.running, "the first task")
    await trial.lose_node()

    trial.release(*trial.gates)
    await trial.until(lambda: worker.status is not None or not trial.unfinished_tasks(), "all tasks to be done")
    await trial.regain_node()

    await trial.join(worker)


async def results(trial, numbers):
    """The tasks keep their slots until the reply queue is back."""
    await trial.run("producer", "--create", numbers)
    workers = await trial.workers(numbers, "-j", 2, "--reply")
    names = trial.new_tasks(numbers, *plain(4), *["held"] * 2 * len(workers), "flaky", *plain(20))
    producer = await trial.start("producer", "--wait", "--keep-order", numbers, lines=names)
    await trial.until(lambda: len(tasks_on(trial, *workers)) == 2 * len(workers), "all slots to be busy")
    await trial.lose_node(rf"{numbers}\.reply\..+")

    trial.release(*trial.gates)
    await trial.regain_node()

    await trial.join(producer)
    trial.expect("results", producer.stdout().splitlines(), results_of(names))
    await trial.wait_and_stop(workers)


async def schedule(trial, reports):
    def published_runs():
        return sorted(run for each in schedulers for run in re.findall(r"published the run of (\S+)", each.stderr()))

    async def catch_up():
        now = f"{datetime.datetime.now(datetime.timezone.utc):%FT%TZ}"
        await trial.until(lambda: any(each.task > now for each in trial.attempts), "a run that is due now")

    await trial.run("producer", "--create", reports)
    workers = await trial.workers(reports, command=("sh", "-c", 'exec "$0" name "$TASK_SCHEDULED_AT"', TASK_SH))
    schedulers = []
    for node in (0, 1):
        schedulers.append(await trial.start_service("schedule", "--catch-up", "all", "@every 1s", reports, node=node))
        await trial.further_starts(2)
    await trial.lose_node(rf"{reports}\.schedule")

    last_run = published_runs()[-1]
    await catch_up()
    await trial.regain_node()

    await catch_up()
    await trial.stop(*schedulers)
    first, *_, last = map(datetime.datetime.fromisoformat, published_runs())
    for second in range(int((last - first).total_seconds()) + 1):
        run = first + datetime.timedelta(seconds=second)
        name = trial.expect_task(reports, f"{run:%FT%TZ}")
        if 0 <= (run - datetime.datetime.fromisoformat(last_run)).total_seconds() <= 1:
            trial.tasks[name].allow_repeat()  # a scheduler was publishing it; see cron.md
    await trial.wait_and_stop(workers)


async def shared_jobs(trial, backups):
    """The worker on the lost node has both permits."""
    async def fill_limit():
        await trial.until(lambda: len(tasks_on(trial, *workers)) >= 2, "two tasks to run")
        await asyncio.sleep(1)  # time for a third to start

    options = ("-j", 2, "--shared-jobs", 2)
    await trial.publish(backups, *["held"] * 8, *plain(4))
    workers = [await trial.worker(backups, *options)]
    await fill_limit()
    workers += await trial.other_workers(backups, *options)
    await trial.lose_node(rf"{backups}\.shared-jobs.*")

    trial.release(*tasks_on(trial, *workers))
    await trial.measure_next_start(NEXT_SHARED_TASK, workers)
    await fill_limit()
    await trial.complete_tasks()
    await trial.regain_node()

    await trial.publish(backups, *["held"] * 4)
    await fill_limit()
    await trial.wait_and_stop(workers)


async def await_right_status(trial, queue, workers):
    """Returns the status once it lists exactly these workers."""
    alive = sorted(each.popen.pid for each in workers)
    while trial.time_left() > 0:
        status = await trial.start("status", "--json", queue)
        await trial.join(status)
        if status.status == 0:
            found = json.loads(status.stdout())
            listed = [each["pid"] for each in found["workers"] or ()]
            if found["ready"] is not None and sorted(listed) == alive:
                return found
        await asyncio.sleep(1)
    trial.give_up("status to be right")


async def operator(trial, mails):
    await trial.run("producer", "--create", mails)
    workers = await trial.workers(mails)
    names = trial.new_tasks(mails, *["held"] * len(workers), *plain(3))
    ids = dict(zip(names, await trial.run("producer", "--print", "id", mails, lines=names)))
    await trial.settle()
    unwanted, = tasks_on(trial, workers[1])
    await trial.lose_node()

    wait = await trial.start("wait", mails, status=1)  # for the cancelled task
    status = await await_right_status(trial, mails, workers)
    trial.seconds[STATUS] = time.monotonic() - trial.outage.start_time
    trial.expect("status shows ready tasks", status["ready"] > 0, True)
    await trial.cancel(mails, unwanted, ids[unwanted])
    trial.expect("exit status of wait while a task runs", wait.status, None)
    await trial.complete_tasks()
    # After any other fault, the queue keeps a consumer of the lost node, which does not answer the roll call.
    if trial.outage.fault.is_orderly:
        await trial.join(wait)
    await trial.regain_node()

    await trial.join(wait)
    await await_right_status(trial, mails, workers)
    failed = [json.loads(each) for each in await trial.run("failed", mails, "ls", "--json")]
    trial.expect("failed tasks", [(each["id"], each["error"]) for each in failed], [(ids[unwanted], "cancelled")])
    await trial.run("failed", mails, "rm", ids[unwanted])
    await trial.stop(*workers)


JOBS = [*map(Job, (backlog, drain, results, schedule, shared_jobs)),
        Job(operator, messages=(r"^task \S+ failed: cancelled;", r"holds 1 failed task\b"))]
