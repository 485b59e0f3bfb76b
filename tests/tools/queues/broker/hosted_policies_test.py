#!/usr/bin/env python3
"""Policies that hosts put over queues: no task is lost without a word.

Each key is tried over each queue of a work queue, as a user policy, and over all of them as an
operator policy. Some tasks succeed at their second attempt, others never. Then each is done, or in
one of the queues, or `topology --api-url` reports the policy.
"""
import concurrent.futures
import json
import os
import re
import subprocess
import tempfile
import time
import uuid

import pika

import worker_support
from api_support import ApiCase
from harness.paths import TASKWIRE
from worker_support import PATIENCE_S

NAME = "policies-" + uuid.uuid4().hex[:8]
FULL = {"max-length": 2}
KEYS = {
    "limit0": {"delivery-limit": 0},
    "limit1": {"delivery-limit": 1},
    "length": FULL,
    "bytes": {"max-length-bytes": 150},
    "overflow": {"overflow": "drop-head", **FULL},
    "expires": {"expires": 3000},
    "ttl": {"message-ttl": 300},
    "target": {"dead-letter-exchange": "amq.fanout", "dead-letter-routing-key": "nowhere"},
    "strategy": {"dead-letter-strategy": "at-most-once"},
    "leader": {"queue-leader-locator": "balanced"},
}
OPERATORS_KEYS = ("limit0", "limit1", "length", "bytes", "expires", "ttl")
PLACES = {"work": "$", "retry": r"\.retry", "failed": r"\.failed$", "lease": r"\.lease"}
RUNG_MS = 8000  # only where a queue expires: the broker looks every five seconds
LOSSES = {  # what cannot be prevented, and what the worker says then
    ("expires", "retry"): "by a policy with 'expires'",
    ("expires", "operator"): "by a policy with 'expires'",
    # A worker cannot tell these from a purge or a move.
    ("expires", "failed"): None,
    ("overflow", "failed"): None,
    ("overflow", "retry"): None,
}


def definitions():
    policies, parameters = [], []
    for key, definition in KEYS.items():
        for place, end in PLACES.items():
            queue = f"{NAME}-{key}-{place}"
            policies.append({"vhost": "/", "name": queue, "pattern": f"^{queue}{end}",
                             "apply-to": "queues", "priority": 0, "definition": definition})
    for key in OPERATORS_KEYS:
        queue = f"{NAME}-{key}-operator"
        parameters.append({"vhost": "/", "component": "operator_policy", "name": queue, "value": {
            "pattern": rf"^{queue}($|\.retry|\.failed$)", "apply-to": "queues", "priority": 0,
            "definition": KEYS[key]}})
    return {"policies": policies, "parameters": parameters}


def run_taskwire(*arguments):
    return subprocess.run([TASKWIRE, *arguments], stdin=subprocess.DEVNULL,
                          capture_output=True, text=True, timeout=PATIENCE_S, check=False,
                          env={**os.environ, "AMQP_URL": Policies.url})


class Scenario:
    """A queue under one policy, six tasks and a worker."""

    def __init__(self, key, place):
        self.key, self.place = key, place
        self.queue = f"{NAME}-{key}-{place}"
        self.failed = self.queue + ".failed"
        self.rung_ms = RUNG_MS if key == "expires" else 1000
        self.queues = (self.queue, self.failed, self.failed + ".dropped",
                       f"{self.queue}.retry.{self.rung_ms}")
        self.said = ""

    def run(self):
        self.connection = pika.BlockingConnection(pika.URLParameters(Policies.url))
        try:
            return self.judge()
        finally:
            channel = self.connection.channel()
            for queue in self.queues:
                channel.queue_delete(queue)
            self.connection.close()

    def taskwire(self, *arguments):
        done = run_taskwire(*arguments)
        self.said += done.stderr
        return done

    def publish(self):
        """Returns the tasks that the broker has taken."""
        self.taskwire("worker", "--create", "--exit-when-empty", self.queue)
        channel = self.connection.channel()
        channel.queue_declare(self.failed + ".dropped", durable=True)
        channel.confirm_delivery()
        taken = set()
        for task in ("a1", "a2") if self.place == "lease" else ("a1", "b1", "a2", "b2", "a3", "b3"):
            try:
                channel.basic_publish("", self.queue, task.encode() + bytes(60), pika.BasicProperties(
                    message_id=task, delivery_mode=2), mandatory=True)
                taken.add(task)
            except (pika.exceptions.NackError, pika.exceptions.UnroutableError):
                pass
        return taken

    def held(self):
        """The tasks in all queues; they stay."""
        found = set()
        for queue in self.queues:
            channel = self.connection.channel()
            try:
                while True:
                    method, properties, _ = channel.basic_get(queue, auto_ack=True)
                    if method is None:
                        break
                    found.add(properties.message_id)
                channel.close()
            except pika.exceptions.ChannelClosedByBroker:
                pass  # there is no such queue
        return found

    def command(self, ledger):
        """Tasks whose name begins with `a` succeed at last; those for a lease run for long."""
        done = f'echo "$TASK_ID" >>{ledger}'
        if self.place == "lease":
            return "sleep 2; " + done
        return f'[ "$TASK_ATTEMPT" = 2 ] && case $TASK_ID in a*) {done};; *) false;; esac'

    def judge(self):
        """Returns what is wrong, or ""."""
        tasks = self.publish()
        with tempfile.NamedTemporaryFile() as ledger:
            worker = self.taskwire(
                "worker", "--exit-when-empty", "--max-time", "20s" if self.key == "expires" else "8s",
                "--drain-timeout", "5s", "--retry", f"{self.rung_ms}ms", "--jitter", "0",
                "--breaker", "1000", "--ack-deadline", "1s", "--lease", "5s", "-j", "3",
                self.queue, "--shell", self.command(ledger.name))
            for _ in range(3):
                self.taskwire("failed", self.queue, "ls")
            found = set(ledger.read().decode().split())
        deadline = time.monotonic() + 5
        while found != tasks and time.monotonic() < deadline:
            found |= self.held()
        expected = LOSSES.get((self.key, self.place))
        told = re.search(f".*{expected}.*", self.said) if expected else None
        print(f"{self.key} over {self.place}: {len(tasks)} in, {len(found)} out"
              f"{'; ' + told[0] if told else ''}\n", end="")
        if (self.key, self.place) in LOSSES:
            audit = self.taskwire("topology", "--api-url", Policies.api_url, self.queue)
            if audit.returncode != 1 or not re.search(f"finding: .*policy '{self.queue}'", audit.stdout):
                return f"{self.key} over {self.place}: the audit has no finding:\n{audit.stdout}{audit.stderr}"
            if expected is None or (told and worker.returncode != 0):
                return ""
        if found == tasks:
            return ""
        return (f"{self.key} over {self.place}: {sorted(tasks - found)} are lost; the worker ended "
                f"with {worker.returncode}:\n{self.said}")


class Policies(ApiCase):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.http("POST", "definitions", definitions())

    def test_no_task_is_lost_without_a_word(self):
        needs_lease = self.version < (4, 3)  # later ones wait for long tasks
        scenarios = [Scenario(key, place) for key in KEYS for place in PLACES
                     if place != "lease" or needs_lease]
        scenarios += [Scenario(key, "operator") for key in OPERATORS_KEYS]
        scenarios.sort(key=lambda each: each.key != "expires")  # the slow ones first
        with concurrent.futures.ThreadPoolExecutor(12) as pool:
            faults = [fault for fault in pool.map(Scenario.run, scenarios) if fault]
        self.assertEqual(faults, [], "\n".join(faults))

    def look(self, policy, times):
        queue = f"{NAME}-{policy}-failed"
        run_taskwire("worker", "--create", "--exit-when-empty", queue)
        for name in (queue, queue + ".failed"):
            self.addCleanup(self.channel.queue_delete, name)
        tasks = [f"task-{number}" for number in range(5)]
        self.channel.confirm_delivery()
        for task in tasks:
            self.channel.basic_publish("", queue + ".failed", b"", pika.BasicProperties(
                message_id=task, delivery_mode=2))
        for _ in range(times):
            out = run_taskwire("failed", queue, "ls", "--json").stdout
            self.assertEqual([json.loads(line)["id"] for line in out.splitlines()], tasks)

    def test_a_hundred_looks_cost_no_task(self):
        self.look("limit1", 100)

    def test_no_look_costs_a_task_that_may_never_go_back(self):
        self.look("limit0", 3)


if __name__ == "__main__":
    worker_support.main()
