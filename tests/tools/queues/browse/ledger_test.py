#!/usr/bin/env python3
"""Random runs of peek, failed, move and cancel lose no message, unless they were asked to remove it.

A seed draws three queues, their limits and messages, waiting retries, and a few commands with their users. At the end,
every message must be in some queue. `wait` must not overlook a retry, and `failed` must not hide what it has listed.
TASKWIRE_TEST_SEED is the first seed, and TASKWIRE_TEST_RUNS their number. Seeds run in batches that share an alarm.

No client can make these combinations safe. The first two are drawn, and the command must report the loss:
- A full target has a length limit with drop-head that the user cannot read, because it comes from a policy or the user
  lacks the configure permission. Only its length shows the limit, once the oldest message is gone.
- A quorum queue is so far above its length limit that it rejects copies, and a requeue exceeds its delivery limit.
- The command is killed or disconnected while it holds a message that is at or above the delivery limit.
- A policy overrides a target's arguments, or consumers hide what it drops for a TTL or a limit in bytes.
- A delivery limit is lowered below the count of a message that is no dead letter.
- At a delivery limit of 0, a message arrives in the milliseconds of the trial requeue, and hides its loss.
"""
import collections
import concurrent.futures
import contextlib
import dataclasses
import itertools
import json
import os
import random
import subprocess
import sys
import threading
import unittest

import pika

from harness.broker import own_broker
from harness.long_form import LONG
from harness.paths import TASKWIRE
from harness.waiting import PATIENCE_S, until

BATCH_SIZE = 50
THREAD_COUNT = 10
LENGTH_LIMIT = 4
RETURN_PATIENCE_S = 10  # for a message that the broker is still moving
DELIVERY_LIMITS = [{}, *({"delivery-limit": each} for each in (0, 1, 5))]
LENGTH_LIMITS = [{}, {"max-length": LENGTH_LIMIT}, {"max-length": LENGTH_LIMIT, "overflow": "reject-publish"}]
DELAYED_RETRIES = {"delayed-retry-type": "all", "delayed-retry-min": 3000, "delayed-retry-max": 3000}  # from 4.3 on
POLICIES = [first | second | third
            for first, second, third in itertools.product(DELIVERY_LIMITS, LENGTH_LIMITS, [{}, DELAYED_RETRIES])]
ODD_DELAYS = {"77m": 3_600_000, "7h": 21_600_000}  # with the retry queue in which the wait starts
USERS = {"reader": ("^$", "^$", ".*"), "operator": ("^$", ".*", ".*")}  # configure, write and read
FAILURE_COUNTS = [0, 0, 0, 1, 1, 1, 2, 3, 6, 21]  # of a message in its source queue; 0: it is no dead letter
BEFORE, ALARM, AFTER = PHASES = range(3)


@dataclasses.dataclass
class Queue:
    is_ours: bool
    kind: str
    arguments: dict  # its limits, without the prefix
    policy: dict
    failure_counts: list  # one for each message
    has_consumer: bool = False  # which takes one message, and keeps it
    name: str = ""

    @classmethod
    def draw(cls, dice, is_ours, kind):
        limits = {"arguments": {}, "policy": {}}
        for choices in (DELIVERY_LIMITS if kind == "quorum" else [{}], [{}, *LENGTH_LIMITS]):
            limits["policy" if is_ours else dice.choice(list(limits))] |= dice.choice(choices)
        if kind == "quorum" and dice.random() < 0.25:
            limits["policy"] |= DELAYED_RETRIES
        counts = dice.sample(FAILURE_COUNTS, dice.randint(1, 3))
        is_limited = any("max-length" in each for each in limits.values())
        size = dice.randint(0, LENGTH_LIMIT if is_limited else 8)
        return cls(is_ours, kind, **limits, failure_counts=dice.choices(counts, k=size))

    @property
    def ids(self):
        return [f"{self.name}#{number}" for number in range(len(self.failure_counts))]

    def overflow(self):
        """None without a length limit."""
        limits = self.arguments | self.policy
        return limits.get("overflow", "reject-publish" if self.is_ours else "drop-head") \
            if "max-length" in limits else None


@dataclasses.dataclass
class Command:
    words: list
    source: Queue
    target: Queue = None
    removes: tuple = ()
    phase: int = BEFORE
    user: str = "guest"
    status: int = None
    stderr: str = ""
    has_hidden_tasks: bool = False

    def must_hide_nothing(self):
        """True for a listing of taskwire's own failed queue, unless copies are impossible."""
        return self.words[0] == "failed" and not self.target and not self.removes and self.source.is_ours and \
            self.user == "guest" and self.phase != ALARM and not self.source.overflow()

    def excused_count(self):
        """How many messages it may have lost in one of the combinations above."""
        target = self.target
        if target and target.overflow() == "drop-head" and ("max-length" in target.policy or self.user != "guest") and \
                self.status == 75 and "up to 1 of its oldest are lost" in self.stderr:
            return 1
        if self.source.kind == "quorum" and self.source.overflow() == "reject-publish" and \
                "counts towards the queue's delivery limit" in self.stderr and "nacked" in self.stderr:
            return sys.maxsize
        return 0


class Scenario:
    def __init__(self, seed, node, version):
        self.seed, self.node, self.version = seed, node, version
        dice = random.Random(seed)
        kinds = ["quorum", "quorum", "classic"]
        is_ours = dice.random() < 0.3
        self.work = Queue.draw(dice, is_ours, dice.choice(kinds))
        self.failed = Queue.draw(dice, is_ours, "quorum" if is_ours else dice.choice(kinds))
        self.other = Queue.draw(dice, False, dice.choice(["quorum", "classic", "classic"]))
        self.other.has_consumer = dice.random() < 0.25
        self.queues = [self.work, self.failed, self.other]
        # The name selects the policies; see set_policies.
        self.work.name = "s{}-w{}-f{}-o{}".format(seed, *(POLICIES.index(each.policy) for each in self.queues))
        self.failed.name = self.work.name + (".failed" if is_ours else dice.choice([".failed", ".dlq"]))
        self.other.name = self.work.name + ".other"
        self.retry_delay = dice.choice(list(ODD_DELAYS))
        self.retry_ids = [f"{self.work.name}#retry{number}" for number in range(is_ours * dice.randint(0, 2))]
        self.wait_status = None
        self.commands = sorted((self.draw_command(dice) for _ in range(dice.randint(2, 4))),
                               key=lambda each: each.phase)
        self.names, self.found = [], set()
        self.connection = self.channel = None

    def draw_command(self, dice):
        source, target = dice.sample(self.queues, 2)
        failed = ["--failed-queue", self.failed.name]

        def some_id(queue):
            return dice.choice(queue.ids or ["none"])

        selection = dice.choice([[], ["-n", str(dice.randint(1, 3))], ["--match", some_id(source)],
                                 ["--match", "none"]])
        copy = dice.choice([[], [], ["--copy"]])
        failed_id = some_id(self.failed)
        on_failed = ["failed", self.work.name, *failed]
        command = dice.choice([
            *[Command(["peek", *selection, *copy, source.name], source)] * 3,
            *[Command(["move", *selection, source.name, target.name], source, target)] * 3,
            Command([*on_failed, "ls"], self.failed),
            Command([*on_failed, *dice.choice([["ls", "--limit", "1"], ["show", failed_id]])], self.failed),
            Command([*on_failed, "retry", "all"], self.failed, self.work),
            Command([*on_failed, "retry", failed_id, some_id(self.failed)], self.failed, self.work),
            Command([*on_failed, "rm", *dice.choice([[failed_id], ["all", "-y", "--match", failed_id]])],
                    self.failed, removes=(failed_id,)),
            *[Command(["cancel", *failed, *copy, *dice.choice([[], [], ["--dry-run"]]), self.work.name,
                       dice.choice([some_id(self.work), *self.retry_ids[:1]])], self.work, self.failed)] * 2,
            *[Command(["peek", "--retries", self.work.name], self.work),
              Command(["move", "--retries", self.work.name], self.work, self.work)] * len(self.retry_ids)])
        return dataclasses.replace(command, phase=dice.choice([BEFORE, BEFORE, ALARM, AFTER]),
                                   user=dice.choices(["guest", "operator", "reader"], [6, 3, 1])[0])

    def declare(self, name, arguments):
        self.channel.queue_declare(name, durable=True, arguments={f"x-{key}": arguments[key] for key in arguments})
        self.names.append(name)

    def no_delivery_limit(self):
        return {"delivery-limit": -1} if self.version >= (4, 0) else {}

    def our_arguments(self, queue):
        arguments = {"dead-letter-exchange": "", "overflow": "reject-publish",
                     "dead-letter-routing-key": self.failed.name + ("" if queue is self.work else ".dropped")}
        if queue.kind == "quorum":
            arguments["dead-letter-strategy"] = "at-least-once"
        return arguments | (self.no_delivery_limit() if queue is self.failed else {})

    def set_up(self):
        self.connection = pika.BlockingConnection(pika.URLParameters(self.node.url + "?heartbeat=0"))
        self.channel = self.connection.channel()
        if self.failed.is_ours:
            self.declare(self.failed.name + ".dropped", {"queue-type": "classic"})
        for queue in self.queues:
            self.declare(queue.name, {"queue-type": queue.kind} |
                         (self.our_arguments(queue) if queue.is_ours else queue.arguments))
        if self.retry_ids:
            self.leave_retries()
        self.publish()
        for queue in self.queues:
            until(lambda: self.count(queue) == len(queue.ids), f"the messages of {queue.name}")
        if self.other.has_consumer:
            self.channel.basic_qos(prefetch_count=1)
            self.channel.basic_consume(self.other.name, lambda *delivery: self.found.add(delivery[3].decode()))

    def count(self, queue):
        return self.channel.queue_declare(queue.name, passive=True).method.message_count

    def taskwire(self, *words, user="guest"):
        url = self.node.url.replace("guest:", user + ":")
        return subprocess.run([TASKWIRE, *words], env=os.environ | {"AMQP_URL": url}, text=True,
                              stdin=subprocess.DEVNULL, capture_output=True, timeout=PATIENCE_S)

    def leave_retries(self):
        for name in self.retry_ids:
            self.channel.basic_publish("", self.work.name, name, pika.BasicProperties(message_id=name, delivery_mode=2))
        self.taskwire("worker", "--retry", self.retry_delay, "--max-tasks", str(len(self.retry_ids)), "--no-roll-call",
                      self.work.name, "false")
        self.names.append(f"{self.work.name}.retry.{ODD_DELAYS[self.retry_delay]}")
        self.wait_status = self.taskwire("wait", "--timeout", "3s", self.work.name).returncode

    def publish(self):
        """Dead letters fail in a queue of this thread, which dead-letters them by their routing key."""
        source = f"source-{threading.get_ident()}"
        self.channel.exchange_declare(source, "fanout", durable=True)
        self.channel.queue_declare(source, durable=True, arguments={
            "x-queue-type": "quorum", "x-dead-letter-exchange": "",
            **{f"x-{key}": value for key, value in self.no_delivery_limit().items()}})
        self.channel.queue_bind(source, source)
        failures_left = collections.Counter()
        for queue in self.queues:
            for name, count in zip(queue.ids, queue.failure_counts):
                failures_left[name] = count
                self.channel.basic_publish(source if count else "", queue.name, name,
                                           pika.BasicProperties(message_id=name, delivery_mode=2))

        def reject(channel, method, properties, _):
            failures_left[properties.message_id] -= 1
            channel.basic_reject(method.delivery_tag, requeue=failures_left[properties.message_id] > 0)

        consumer = self.channel.basic_consume(source, reject)
        until(lambda: not failures_left.total(), "the dead letters", lambda: self.connection.process_data_events(1))
        self.channel.basic_cancel(consumer)

    def run(self, phase):
        for command in self.commands:
            if command.phase == phase:
                count_before = self.count(command.source) if command.must_hide_nothing() else 0
                done = self.taskwire(*command.words, user=command.user)
                command.status, command.stderr = done.returncode, done.stderr
                command.has_hidden_tasks = count_before > 0 and self.count(command.source) < count_before

    def judge(self):
        """Empties and deletes the queues. Returns a verdict, and the lost messages."""
        expected = {name for queue in self.queues for name in queue.ids}.union(self.retry_ids) - \
            {name for command in self.commands for name in command.removes}
        excused_count = sum(command.excused_count() for command in self.commands)

        def has_enough():
            for name in self.names:
                while (body := self.channel.basic_get(name, auto_ack=True)[2]) is not None:
                    self.found.add(body.decode())
            self.connection.process_data_events(0)
            return len(expected - self.found) <= excused_count

        with contextlib.suppress(AssertionError):
            until(has_enough, "the messages", lambda: self.connection.process_data_events(0.5), RETURN_PATIENCE_S)
        for name in self.names:
            self.channel.queue_delete(name)
        self.connection.close()
        lost = sorted(expected - self.found)
        if any(command.status not in (0, 1, 75, 77, 78) for command in self.commands):
            return "unexpected status", lost
        if self.wait_status not in (None, 75) or any(command.has_hidden_tasks for command in self.commands):
            return "hidden", lost
        return "lost" if len(lost) > excused_count else "reported loss" if lost else "kept", lost

    def __str__(self):
        return "\n".join([*map(str, self.queues), *(
            f"{each.user}{' in an alarm' * (each.phase == ALARM)}: {' '.join(each.words)} -> {each.status}\n"
            f"{each.stderr}" for each in self.commands)])


def set_policies(node):
    unknown_keys = DELAYED_RETRIES if node.version() < (4, 3) else ()
    for number, drawn in enumerate(POLICIES):
        if not (policy := {key: value for key, value in drawn.items() if key not in unknown_keys}):
            continue
        pattern = f"-w{number}-f[0-9]+-o[0-9]+$|-f{number}-o[0-9]+[.](failed|dlq)$|-o{number}[.]other$"
        node.call(f'ok = rabbit_policy:parse_set(<<"/">>, <<"p{number}">>, <<"{pattern}">>, '
                  f'<<{json.dumps(json.dumps(policy))}>>, <<"0">>, <<"queues">>, <<"test">>).')


@contextlib.contextmanager
def alarm(node):
    resource = "{resource_limit, memory, node()}"
    wait = "rabbit_alarm:get_alarms()"  # is answered after the change
    node.call(f"rabbit_alarm:set_alarm({{{resource}, []}}), {wait}.")
    try:
        yield
    finally:
        node.call(f"rabbit_alarm:clear_alarm({resource}), {wait}.")


class Ledger(unittest.TestCase):
    def test_no_message_is_gone(self):
        node = self.enterContext(own_broker())
        threads = self.enterContext(concurrent.futures.ThreadPoolExecutor(THREAD_COUNT))
        set_policies(node)
        for user, patterns in USERS.items():
            permissions = ", ".join(f'<<"{each}">>' for each in patterns)
            node.call(f'M = rabbit_auth_backend_internal, U = <<"{user}">>, M:add_user(U, <<"guest">>, U), '
                      f'M:set_permissions(U, <<"/">>, {permissions}, U).')
        first = int(os.environ.get("TASKWIRE_TEST_SEED", 0))
        seeds = range(first, first + int(os.environ.get("TASKWIRE_TEST_RUNS", 1000 if LONG else 48)))
        version = node.version()
        verdicts, statuses = collections.Counter(), collections.Counter()
        for start in range(0, len(seeds), BATCH_SIZE):
            batch = [Scenario(seed, node, version) for seed in seeds[start:start + BATCH_SIZE]]
            list(threads.map(Scenario.set_up, batch))
            for phase in PHASES:
                with alarm(node) if phase == ALARM else contextlib.nullcontext():
                    list(threads.map(Scenario.run, batch, itertools.repeat(phase)))
            for scenario, (verdict, lost) in zip(batch, threads.map(Scenario.judge, batch)):
                verdicts[verdict] += 1
                statuses.update(command.status for command in scenario.commands)
                if verdict != "kept":
                    print(f"seed {scenario.seed}: {verdict}: {lost}\n{scenario}", flush=True)
            print(f"seeds {first} to {batch[-1].seed}: {dict(verdicts)}; exit statuses: {dict(statuses)}", flush=True)
        self.assertLessEqual(set(verdicts), {"kept", "reported loss"})
        if len(seeds) >= 20:
            self.assertGreater(statuses[0], statuses.total() / 4, "refusing everything would lose nothing, too")


if __name__ == "__main__":
    unittest.main(verbosity=2)
