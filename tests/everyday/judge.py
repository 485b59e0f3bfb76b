"""The rules for every job. They come from the manual, and use only what can be seen from outside the program."""
import collections
import re

import budgets

TASK_FAILURE = r"^task \S+ failed: exit status (1|65)\b"  # of the tasks that task.sh fails on purpose


def judge(trial):
    """Returns a (check, text) for each broken rule."""
    excuse_channel_limit(trial)
    findings = [*trial.findings, *check_attempts(trial), *check_starts(trial), *check_order(trial)]
    findings += [("left", f"{count} tasks in {queue}") for queue, count in trial.left.items() if count]
    for process in trial.processes:
        if process not in trial.refused:
            findings += [(f"{process.subcommand}.{check}", text) for check, text in check_process(trial, process)]
    return list(dict.fromkeys(findings))


def excuse_channel_limit(trial):
    """A worker learns a user's channel limit only when RabbitMQ closes the connection that exceeds it. Each such close
    can requeue the tasks of the worker's slots, and those that had started run again."""
    close_times = sorted(time for process in trial.processes if process.subcommand == "worker" and process.proxy
                         for time in process.proxy.channel_limit_times * process.task_capacity())
    for attempt in trial.attempts:
        task = trial.tasks.get(attempt.task)
        is_unexpected = task and attempt.is_redelivered and not task.may_be_redelivered
        if is_unexpected and close_times and close_times[0] < attempt.time:
            close_times.pop(0)
            task.may_be_redelivered = True
            task.allow_repeat(attempt.number)


def check_attempts(trial):
    """Each attempt ran once, unless its task may be repeated."""
    started = collections.Counter((each.task, each.number) for each in trial.attempts)
    expected = collections.Counter((name, number) for name, task in trial.tasks.items() for number in task.attempts)
    for (name, number), surplus in (started - expected).items():
        if not expected[name, number] or surplus > trial.tasks[name].repeats_max[number]:
            yield "extra", f"attempt {number} of {name} ran {started[name, number]} times, not {expected[name, number]}"
    if trial.is_complete:
        for name, number in expected - started:
            yield "missing", f"attempt {number} of {name} did not run"


def check_starts(trial):
    redelivery_count = 0
    for attempt in trial.attempts:
        task = trial.tasks.get(attempt.task)
        if task and attempt.is_redelivered and not task.may_be_redelivered:
            redelivery_count += 1
            yield "redelivered", f"{attempt.task} was redelivered without a crash (number {redelivery_count})"
        if not attempt.worker.has_room(attempt.busy_workers):
            yield "overlap", f"{attempt.task} started beside {len(attempt.busy_workers)} other tasks"


def check_order(trial):
    if not trial.job.is_ordered:
        return
    started = dict.fromkeys(each.task for each in trial.attempts if each.task in trial.tasks)
    for queue in trial.queues:
        found = [name for name in started if trial.tasks[name].queue == queue]
        published = [name for name, task in trial.tasks.items() if task.queue == queue and name in started]
        for early, overtaken in zip(found, published):
            if early != overtaken:
                yield "order", f"{early} started before {overtaken}"
                break


def check_process(trial, process):
    if process.status != process.expected_status:
        yield "status", f"exit status {process.status}, expected {process.expected_status}"
    announced = (TASK_FAILURE, *trial.job.messages, *trial.site.messages)
    lost_connections = process.proxy.lost_connections if process.proxy else ()
    for check, texts in (("warning", process.warnings()), ("disconnected", lost_connections)):
        yield from ((check, text) for text in texts if not any(re.search(each, text) for each in announced))
    for measure, used, budget in budgets.costs(process):
        if used > budget:
            yield measure, f"{used - budget} over the budget of {budget}"
