#!/usr/bin/env python3
"""The verdicts of `taskwire topology --api-url` agree with what the broker then does to a task."""
import dataclasses
import json
import re
import subprocess
import urllib.parse
import uuid

import pika

import worker_support
from api_support import ApiCase
from harness.paths import SOURCE
from worker_support import PATIENCE_S, until

MANUAL = SOURCE / "tools/docs/hosted-brokers.md"
ID = str(uuid.uuid4())
SUFFIXES = {"work": "", "retry": ".retry.600000", "lease": ".lease." + ID, "failed": ".failed",
            "reply": ".reply." + ID, "schedule": ".schedule", "starts": ".shared-rate.starts"}
ALL_QUEUES = ("--schedule", "--shared-rate", "1/h")
EXPIRES, TTL, LENGTH = {"expires": 5000}, {"message-ttl": 100}, {"max-length": 1}
DROP_HEAD = {"overflow": "drop-head"}
DELAY = {"delayed-retry-type": "all", "delayed-retry-min": 600_000}
QUORUM, CLASSIC = {"x-queue-type": "quorum"}, {"x-queue-type": "classic"}
VERDICTS = {"kept": None, "rejected": "note", "to failed": "note", "to work": "note",
            "deleted": "finding", "dropped": "finding", "hidden": "finding", "to exchange": "finding"}


@dataclasses.dataclass
class Scenario:
    """A policy on the queue in one role, and what becomes of that queue's first message."""
    role: str
    policy: dict
    outcome: str
    action: str = "wait"  # or "fill", "crash" or "expire"
    operator_policy: dict = None
    arguments: dict = None  # if another program has declared the queue
    verdict: str = None  # if it does not follow from the outcome
    work: str = dataclasses.field(default_factory=lambda: "audit-" + uuid.uuid4().hex[:8])

    @property
    def queue(self):
        return self.work + SUFFIXES[self.role]


def scenarios(version):
    """Scenarios that keep their message come last, so that the broker has had the most time to remove it."""
    yield from (Scenario(role, EXPIRES, "deleted") for role in SUFFIXES)
    yield Scenario("work", TTL, "to failed")
    yield Scenario("work", TTL, "dropped", arguments=CLASSIC)
    yield Scenario("work", {}, "dropped", arguments=QUORUM | {"x-message-ttl": 100})
    yield from (Scenario(role, TTL, "to work") for role in ("retry", "lease"))
    yield Scenario("failed", {"message-ttl": 600_000}, "hidden", operator_policy=TTL)
    yield Scenario("failed", TTL | DROP_HEAD, "dropped")
    yield from (Scenario(role, TTL, "dropped") for role in ("reply", "schedule", "starts"))
    yield Scenario("work", {"max-length-bytes": 5}, "dropped", "fill", arguments=CLASSIC)
    yield Scenario("work", LENGTH | DROP_HEAD, "to failed", "fill")
    yield Scenario("retry", LENGTH | DROP_HEAD, "to work", "fill", verdict="finding")  # because of drop-head
    yield Scenario("failed", DROP_HEAD, "dropped", "fill", operator_policy=LENGTH)
    yield Scenario("failed", LENGTH | {"overflow": "reject-publish-dlx"}, "dropped", "fill")
    yield from (Scenario(role, LENGTH, "rejected", "fill") for role in ("work", "retry", "failed"))
    yield Scenario("reply", LENGTH | DROP_HEAD, "rejected", "fill")
    yield Scenario("starts", LENGTH, "dropped", "fill", verdict="note")  # harmless without a burst
    yield from (Scenario(role, DROP_HEAD, "dropped", "expire") for role in ("retry", "lease"))
    yield Scenario("work", {"delivery-limit": 1}, "dropped", "crash", arguments=QUORUM)
    yield Scenario("work", {"delivery-limit": 1}, "to failed", "crash")
    yield Scenario("failed", {"delivery-limit": 0}, "hidden", "crash")
    yield Scenario("schedule", {"delivery-limit": 0}, "dropped", "crash")
    yield Scenario("failed", {"delivery-limit": 1}, "hidden", "crash", verdict="note")
    if version >= (4, 3):
        yield from (Scenario(role, DELAY, "hidden", "crash") for role in ("work", "failed", "schedule"))
        yield Scenario("work", DELAY, "kept", "crash", operator_policy={"delayed-retry-type": "disabled"})
    yield Scenario("starts", {"dead-letter-exchange": "amq.direct"}, "to exchange", "expire")
    yield Scenario("failed", TTL | {"queue-mode": "lazy"}, "kept")  # quorum queues ignore this policy
    yield Scenario("reply", TTL | {"delivery-limit": 5}, "kept")  # classic queues ignore this policy
    yield Scenario("failed", {"dead-letter-exchange": "amq.direct", "dead-letter-strategy": "at-most-once"}, "kept")


class Audit(ApiCase):
    """Without the metrics collector, the API reports no queue's effective policy."""
    conf = "management_agent.disable_metrics_collector = true"

    def put_policy(self, name, pattern, definition, kind="policies", **more):
        path = f"{kind}/%2F/{urllib.parse.quote(name, safe='')}"
        self.http("PUT", path, {"pattern": pattern, "definition": definition, "apply-to": "queues"} | more)
        self.addCleanup(self.http, "DELETE", path)

    def audit(self, *options, queue=None, expect=0):
        """Returns the audit report, which follows the list of queues."""
        out, _ = self.taskwire("topology", "--api-url", self.api_url, queue or self.queue, *options, expect=expect)
        return out.partition("\n\n")[2]

    def run_fixes(self, report):
        ctl = f'rabbitmqctl() {{ "{self.node.script}" ctl "{self.node.folder}" "$@" </dev/null; }}\n'
        fixes = set(re.findall("^  fix: (.*)", report, re.MULTILINE))
        subprocess.run(["sh", "-euc", ctl + "\n".join(fixes)], check=True, timeout=PATIENCE_S,
                       stdout=subprocess.DEVNULL)

    def predict(self, case):
        """Checks the audit's verdict before taskwire's queues exist, and returns the report."""
        pattern = "^" + re.escape(case.queue).replace(re.escape(ID), ".+") + "$"
        for kind, definition in ("policies", case.policy), ("operator-policies", case.operator_policy):
            if definition:
                self.put_policy(case.work, pattern, definition, kind)
        if case.arguments:
            self.channel.queue_declare(case.queue, durable=True, arguments=case.arguments)
        verdict = case.verdict or VERDICTS[case.outcome]
        report = self.audit(*ALL_QUEUES, queue=case.work, expect=int(verdict == "finding"))
        self.assertEqual(min(re.findall("^(finding|note):", report, re.MULTILINE), default=None), verdict, report)
        return report

    def create(self, work, role):
        printed = json.loads(self.taskwire("topology", work, *ALL_QUEUES, "--print", "json")[0])
        plan = {each["name"].removeprefix(work): each["arguments"] for each in printed["queues"]}
        plan[SUFFIXES["lease"]] = plan[SUFFIXES["retry"]]
        plan[SUFFIXES["reply"]] = CLASSIC | {"x-expires": 86_400_000, "x-overflow": "reject-publish"}
        self.channel.queue_declare(work + SUFFIXES[role], durable=True, arguments=plan[SUFFIXES[role]])

    def provoke(self, case):
        if case.outcome.startswith("to "):
            self.channel.queue_declare(self.target(case), durable=True)
            self.channel.queue_bind(self.target(case), "amq.direct", case.queue)
        if not case.arguments:
            self.create(case.work, case.role)
        properties = pika.BasicProperties(expiration="1" if case.action == "expire" else None)
        self.channel.basic_publish("", case.queue, b"first", properties)
        is_rejected = False
        try:
            for _ in range(3 if case.action == "fill" else 0):
                self.channel.basic_publish("", case.queue, b"later")
        except pika.exceptions.NackError:
            is_rejected = True
        self.assertEqual(is_rejected, case.outcome == "rejected")
        for _ in range(case.policy.get("delivery-limit", 0) + 1 if case.action == "crash" else 0):
            reader = self.connection.channel()
            self.assertEqual(next(reader.consume(case.queue, inactivity_timeout=PATIENCE_S))[2], b"first")
            with self.assertRaises(pika.exceptions.ChannelClosedByBroker):  # unlike close(), this cancels nothing
                reader.queue_declare("missing", passive=True)

    def target(self, case):
        return case.work + SUFFIXES.get(case.outcome.removeprefix("to "), ".site")

    def observe(self, case):
        if case.outcome == "deleted":  # a passive declare would reset a classic queue's expiry
            until(lambda: not self.http("GET", f"queues/%2F?page=1&name={case.queue}")["items"], "the expiry")
        elif case.outcome in ("dropped", "hidden"):
            if case.action == "fill":
                self.assertEqual(self.bodies(case.queue), ["later"])
            self.until_count(0, case.queue)
        else:
            queue = self.target(case) if case.outcome.startswith("to ") else case.queue
            until(lambda: self.count(queue) > 0, f"a message in {queue}")
            self.assertEqual(self.take(queue)[2], b"first")

    def stored_counts(self):
        """Returns the message count of each queue, including messages that queue.declare does not count."""
        listed = self.rabbitmqctl("list_queues", "name", "messages", "--formatter", "json")
        return {each["name"]: each["messages"] for each in json.loads(listed)}

    def test_each_rule_agrees_with_the_broker(self):
        self.channel.confirm_delivery()
        cases, reports = list(scenarios(self.version)), ""
        for case in cases:
            with self.subTest(case):
                reports += self.predict(case)
                self.provoke(case)
        for case in cases:
            with self.subTest(case):
                self.observe(case)
        stored = {case.queue: int(case.outcome == "hidden") for case in cases if case.outcome in ("dropped", "hidden")}
        until(lambda: stored.items() <= self.stored_counts().items(), f"the counts {stored}")
        rules = re.findall(r"^\| `(\S+)` \|.*\| (.*) \| \W*(?:finding|note)\W* \|$", MANUAL.read_text(), re.MULTILINE)
        untested = {key for key, effect in rules if not re.search(re.escape(effect).replace("X", ".+"), reports)}
        untested.remove("dead-letter-strategy")  # see the next test
        first_versions = {"delayed-retry-type": (4, 3), "acquired-limit": (4, 5)}
        self.assertEqual(untested, {key for key, first in first_versions.items() if self.version < first})

    def test_dead_letters_get_stuck_in_the_state_of_a_schedule(self):
        state = self.queue + ".schedule"
        self.put_policy(self.queue, state, {"dead-letter-strategy": "at-least-once", "overflow": "reject-publish"})
        is_affected = self.version == (3, 10)
        self.audit("--schedule", expect=int(is_affected))
        self.create(self.queue, "schedule")
        self.channel.basic_publish("", state, b"marker")
        deliveries = self.channel.consume(state, inactivity_timeout=PATIENCE_S)
        for _ in range(32 if is_affected else 40):
            self.channel.basic_reject(next(deliveries)[0].delivery_tag, requeue=False)
        self.channel.basic_ack(next(deliveries)[0].delivery_tag)
        if is_affected:
            until(lambda: self.stored_counts()[state] == 32, "the stuck dead letters")

    def test_a_hosted_plan_gets_one_finding_whose_fix_works(self):
        self.put_policy("plan", ".*", {"expires": 28 * 86_400_000, "max-length": 10_000}, priority=200)
        options = (*ALL_QUEUES, "--failed-queue", "it's dead", "--shared-limit", "quota")
        report = self.audit(*options, expect=1)
        self.assertEqual(re.findall("^finding: (.*)", report, re.MULTILINE), ["policy 'plan' sets expires to 4w"])
        self.assertIn("# replaces all other user policies", report)
        self.run_fixes(report)
        self.assertRegex(self.audit(*options), "^no policy or limit")

    def test_the_fix_of_an_operator_policy_exempts_only_these_queues(self):
        self.put_policy("site", "^work-|^other", TTL, "operator-policies", priority=-1)
        self.run_fixes(self.audit(expect=1))
        self.audit()
        self.assertIn("finding: operator policy 'site'", self.audit(queue="other", expect=1))
        self.channel.confirm_delivery()
        for name in self.failed, self.queue + "2":
            self.channel.queue_declare(name, durable=True)
            self.channel.basic_publish("", name, b"task")
        self.until_count(0, self.queue + "2")
        self.assertEqual(self.count(self.failed), 1)

    def test_a_policy_that_another_one_masks_is_reported_too(self):
        for queue, days in (self.queue + "a", 2), (self.queue + "b", 4):
            self.put_policy(queue, queue, {"expires": days * 86_400_000})
            self.put_policy(queue, queue, {"expires": 3 * 86_400_000}, "operator-policies")
            self.assertRegex(self.audit(queue=queue, expect=1), "(?s)set_operator_policy.*set_policy")

    def test_existing_queues_need_no_option(self):
        self.put_policy(self.queue, r"\.(77000|schedule|starts)$", {"expires": 600_000})
        self.audit()
        self.channel.queue_declare(self.rung(77_000), durable=True, arguments=self.rung_arguments(77_000))
        for role in "schedule", "starts":
            self.create(self.queue, role)
        self.assertRegex(self.audit(expect=1), r"(?s)\.retry\.\*: .*\.schedule: .*\.starts: ")
        _, err = self.taskwire("topology", "--api-url", self.api_url, self.queue, "--prune")
        self.assertIn(f"'{self.rung(77_000)}' is not in use", err)

    def test_a_queue_limit_leaves_room_for_later_queues(self):
        self.http("PUT", "vhosts/small")
        self.http("PUT", "vhost-limits/small/max-queues", {"value": 2})
        self.broker += "small"
        self.produce("task")
        report = self.audit(expect=1)
        self.assertIn("max-queues is 2; it has 2 queues", report)
        self.taskwire("producer", self.queue, "--delay", "1h", "task", expect=78)
        self.run_fixes(report)
        self.audit()
        self.produce("--delay", "1h", "task")

    def test_the_printed_permissions_suffice(self):
        self.produce("task")
        self.http("PUT", f"users/{self.queue}", {"password": "pw", "tags": "management"})
        permissions = self.taskwire("topology", self.queue, "--print", "ctl")[0].splitlines()[-1]
        self.run_fixes("  fix: " + permissions.removeprefix("# ").replace("guest", self.queue))
        self.broker = self.broker.replace("guest:guest", f"{self.queue}:pw")
        out, err = self.taskwire("topology", self.queue)
        self.assertRegex(out, r"\.failed +exists; comparing it needs")
        self.assertIn("policies were not checked", err)
        self.assertRegex(self.audit(), "^no policy or limit")


if __name__ == "__main__":
    worker_support.main()
