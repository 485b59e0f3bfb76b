#!/usr/bin/env python3
"""taskwire status: its counts, and what workers report in the roll call."""
import json
import re
import signal
import subprocess
import time

import worker_support
from admin_support import WITHIN, AdminCase
from scripted_broker import DECLARE, GET, short
from worker_support import OwnBrokerCase, until

HOUR_MS = 3_600_000


class Status(AdminCase):
    rungs_ms = (HOUR_MS,)

    def queues_by_rabbitmqctl(self):
        rows = json.loads(self.rabbitmqctl("list_queues", "name", "messages_ready", "messages_unacknowledged",
                                           "consumers", "--formatter", "json"))
        return {each["name"].removeprefix(self.queue): (each["messages_ready"], each["messages_unacknowledged"],
                                                        each["consumers"])
                for each in rows if each["name"].startswith(self.queue)}

    def test_it_agrees_with_a_ledger_and_with_rabbitmqctl(self):
        gate = self.gate()
        self.produce("fails", "fails too")
        self.work("--max-tasks", "2", "--retry", "none", self.queue, "false", expect=1)
        self.produce("--delay", "1h", "delayed", "delayed too")
        self.produce("retried")
        self.work("--once", "--retry", "1h", "--jitter", "0", self.queue, "false", expect=75)
        self.produce("long")
        leasing = self.start("-v", "--ack-deadline", "2s", self.queue, "--shell", gate.shell())
        gate.await_begun()
        lease_count = int(self.version < (4, 3))
        if lease_count:
            self.hear(leasing, "lease queue")
        self.produce("secret", "secret")
        self.start("-j", "2", self.queue, "--shell", gate.shell())
        gate.await_begun(2)
        self.produce(*"abcdefg")
        self.until_status(ready=7, running=3, waiting=3, failed=2, paused=False, workers=2, other_consumers=0)

        self.start("--no-roll-call", self.queue, "--shell", gate.shell())
        gate.await_begun()
        foreign = self.connection.channel()
        foreign.basic_qos(prefetch_count=1)
        foreign.basic_consume(self.queue, lambda *_: None)
        self.until_status(ready=5, running=None, waiting=3, failed=2, workers=2, other_consumers=2)
        found = self.status(*WITHIN)
        self.assertEqual(sorted((each["busy"], each["slots"], each["running"]) for each in found["workers"]),
                         [(1, 1, 1), (2, 2, 2)])
        self.assertNotRegex(json.dumps(found), "secret|guest")
        text = self.taskwire("status", *WITHIN, self.queue)[0]
        self.assertRegex(text, rf"\n{self.queue} +5 +3\+ +3 +2 +2\+ +active\n")
        self.assertIn("2 consumers", text)

        def agrees():  # the broker's statistics lag by some seconds
            queues = self.queues_by_rabbitmqctl()
            return (queues[""], queues[".failed"][0], queues[f".retry.{HOUR_MS}"][0],
                    sum(name.startswith(".lease.") for name in queues.keys() - {".lease.markers"})) == (
                        (5, 5 - lease_count, found["consumers"]), 2, 3, lease_count)
        until(agrees, "the same counts from rabbitmqctl")
        gate.let_go(20)

    def test_the_tasks_that_a_worker_has_fetched_are_no_other_consumers(self):
        gate = self.gate()
        self.produce("a", "b")
        self.start("--batch", "2", self.queue, "--shell", gate.shell())
        gate.await_begun()
        self.until_status(running=2, other_consumers=0)
        gate.let_go()

    def test_a_busy_worker_with_several_queues_is_counted_exactly(self):
        self.taskwire("producer", "--create", self.queue, input="task\n" * 2000)
        self.start("-j", "4", "--queue", f"{self.queue},{self.failed}", "--", "sleep", "0.05")
        self.until_status(workers=1)
        self.assertEqual([self.status("--within", "20s")["other_consumers"] for _ in range(20)], [0] * 20)

    def test_without_a_worker_waiting_is_a_lower_bound(self):
        self.produce("--delay", "1h", "later")
        self.assertRegex(self.taskwire("status", self.queue)[0], r"(?s) 0 +1\+ +0 .*retry delays were not checked")
        self.assertEqual(self.status()["waiting"], 1)
        self.start(self.queue, "true")
        self.until_status(workers=1)
        self.assertNotRegex(self.taskwire("status", "--within", "20s", self.queue)[0], r"\+|not checked")

    def test_looking_creates_nothing_and_changes_no_task(self):
        self.assertIn("does not exist", self.taskwire("status", self.queue, expect=78)[1])
        found = json.loads(self.taskwire("status", "--json", self.queue, expect=78)[0])
        self.assertEqual((found["state"], found["ready"]), ("missing", None))
        self.assertFalse(self.exists(self.queue) or self.exists(self.queue + ".roll-call"))
        self.produce("task")
        self.until_status(ready=1, running=0, waiting=None, failed=0, workers=0)
        self.assertFalse(self.take()[0].redelivered)

    def test_fifty_workers_answer_and_a_suspended_one_is_reported(self):
        self.produce()
        workers = [self.start(self.queue, "true") for _ in range(50)]
        self.until_status(workers=50, running=0)
        workers[0].send_signal(signal.SIGSTOP)
        found = self.status(*WITHIN)
        self.assertEqual((len(found["workers"]), found["silent_workers"], found["running"]), (49, 1, None))

    def test_an_idle_worker_sends_nothing(self):
        def sent_sizes():
            sockets = subprocess.check_output(["ss", "-tinpOH"], text=True).splitlines()
            return sorted(re.search(r"bytes_sent:\d+", each)[0] for each in sockets if f"pid={worker.pid}," in each)

        self.produce()
        worker = self.start("--heartbeat", "0", self.queue, "true")
        self.until_status(workers=1)
        until(lambda: len(sent_sizes()) == 1, "the end of the second connection")
        before = sent_sizes()
        time.sleep(6)  # longer than any of the worker's timers
        self.assertEqual(sent_sizes(), before)

    def test_a_worker_with_must_exist_declares_nothing(self):
        self.produce("task")
        self.start("--must-exist", self.queue, "cat").stdout.read(4)
        self.until_status(workers=0, other_consumers=1)
        self.assertFalse(self.exists(self.queue + ".roll-call"))


class Leader(AdminCase, OwnBrokerCase):
    """A quorum queue reports no tasks and no consumers while its leader is missing or busy."""

    def on_leader(self, action):
        """Evaluates Erlang in which `L` is the name of the leader's process."""
        name = f'rabbit_misc:r(<<"/">>, queue, <<"{self.queue}">>)'
        self.node.call(f"{{ok, Q}} = rabbit_amqqueue:lookup({name}), {{L, _}} = amqqueue:get_pid(Q), {action}.")

    def start_busy_worker(self):
        gate = self.gate()
        self.produce("running", "ready", "ready")
        self.start(self.queue, "--shell", gate.shell())
        gate.await_begun()
        self.until_status(workers=1, running=1, ready=2)

    def check_unavailable_without_leader(self):
        self.on_leader("ok = ra:stop_server(quorum_queues, {L, node()})")
        output, errors = self.taskwire("status", "--json", *WITHIN, self.queue, expect=69)
        found = json.loads(output)
        self.assertEqual((found["state"], found["ready"], len(found["workers"])), ("unavailable", None, 1))
        self.assertIn("has no responsive leader", errors)

    def test_a_busy_worker_does_not_hide_a_missing_leader(self):
        self.start_busy_worker()
        self.check_unavailable_without_leader()

    def test_a_paused_worker_does_not_hide_a_missing_leader(self):
        self.produce()
        self.start(self.queue, "true")
        self.until_status(workers=1)
        self.taskwire("pause", *WITHIN, self.queue)
        self.until_status(workers=1, consumers=0)
        self.produce("ready")
        self.check_unavailable_without_leader()

    def status_without_a_get(self, before_count):
        """Calls `before_count` with the number of each passive declaration of the queue, from 1."""
        requests = []

        def observe(method_id, frame):
            if method_id in (DECLARE, GET) and short(self.queue.encode()) in frame:
                requests.append(method_id)
                before_count(requests.count(DECLARE))

        output, _ = self.through_proxy(observe, "status", "--json", *WITHIN, self.queue)
        self.assertNotIn(GET, requests)
        return json.loads(output)

    def test_a_leader_that_was_busy_is_asked_again(self):
        self.start_busy_worker()
        found = self.status_without_a_get(
            lambda number: self.on_leader("sys:suspend(L)" if number == 1 else "sys:resume(L)"))
        self.assertEqual(found["ready"], 2)

    def test_a_fetched_task_that_ends_after_the_roll_call_causes_no_get(self):
        def end_task(number):
            if number == 1:
                gate.let_go()
                until(lambda: self.channel.queue_declare(self.queue, passive=True).method.consumer_count == 0,
                      "the task to end")

        gate = self.gate()
        self.produce("running")
        self.start("--queue", f"{self.queue},{self.failed}", "--shell", gate.shell())
        gate.await_begun()
        self.until_status(workers=1, running=1, consumers=1)
        found = self.status_without_a_get(end_task)
        self.assertEqual((found["ready"], found["running"]), (0, 0))


class Stderr(AdminCase):
    def test_a_worker_shares_the_last_line_only_with_the_option(self):
        for options, expected in (([], None), (["--stay-open"], None), (["--share-stderr"], "50%"),
                                  (["--share-stderr", "--stay-open"], "50%")):
            gate = self.gate()
            self.produce("task")
            answer = "echo task-done $t 0" if "--stay-open" in options else ""
            worker = self.start("--once", *options, self.queue, "--shell",
                                rf"read -r t _ || :; printf 'a\n10%%\r50%%\n' >&2; {gate.shell()}; {answer}")
            self.hear(worker, "50%")
            self.until_status(workers=1)
            self.assertEqual(self.status(*WITHIN)["workers"][0]["oldest_tasks"][0].get("stderr"), expected)
            gate.let_go()
            self.finish(worker, 0)


if __name__ == "__main__":
    worker_support.main()
