#!/usr/bin/env python3
"""taskwire worker keeps its scheduling rules with combined options, unusual queues and broker faults."""
import collections
import json
import os
import signal
import subprocess
import threading
import time

import pika

import worker_support
from harness.paths import TASKWIRE
from method_proxy import MethodProxy
from scheduling_support import ECHO, SupplyCase
from worker_support import OwnBrokerCase, until

SINGLE_ACTIVE = {"x-single-active-consumer": True}
QUORUM = {"x-queue-type": "quorum"}


class SchedulingCase(SupplyCase):
    def setUp(self):
        super().setUp()
        self.ledger = os.path.join(self.folder.name, "ledger")
        open(self.ledger, "w", encoding="ascii").close()
        self.record = f'''awk -v task="$TASK_QUEUE $TASK_REDELIVERED" '{{ print task, $0 }}' >>{self.ledger}'''

    def runs(self, queue=None):
        """The lines that commands have recorded, as (queue, redelivered, body)."""
        with open(self.ledger, encoding="ascii") as file:
            return [tuple(line.split()) for line in file if queue in (None, line.split()[0])]

    def until_runs(self, count, queue=None):
        until(lambda: len(self.runs(queue)) >= count, f"{count} runs")

    def stop(self, worker, expect=0):
        worker.send_signal(signal.SIGTERM)
        return self.finish(worker, expect)[1]


class Room(SchedulingCase):
    def test_a_busy_worker_leaves_an_urgent_task_to_an_idle_one(self):
        self.fill(self.other, ["slow"])
        busy = self.start("-vv", "--strict", *self.both, "--shell", self.gate.shell())
        self.gate.await_begun()
        self.fill(self.queue, ["urgent"])
        self.hear(busy, "run 1 ")
        self.hear(busy, "poll queue 1")
        self.assertEqual((self.count(), self.consumers(self.queue)), (1, 0))
        self.assertEqual(self.lines("--once", self.queue, *ECHO), [[self.queue, "urgent", "0"]])

    def test_a_slot_that_runs_a_partial_batch_takes_no_further_tasks(self):
        self.fill(self.queue, ["slow"])
        self.start("--batch", "50", self.queue, "--shell", self.gate.shell())
        self.gate.await_begun()
        self.fill(self.queue, range(40))
        self.assertEqual(self.count(), 40)

    def test_a_full_batch_starts_at_once_whatever_the_number_of_slots(self):
        self.fill(self.queue, [])
        worker = self.start("-j", "4", "--batch", "10", "--batch-wait", "10m", "--max-tasks", "31", self.queue,
                            "--shell", "echo $TASK_BATCH_SIZE")
        until(lambda: self.consumers(self.queue), "a consumer")
        self.fill(self.queue, range(30))
        self.assertEqual([worker.stdout.readline() for _ in range(3)], [b"10\n"] * 3)

    def test_a_partial_batch_does_not_hold_up_another_queue(self):
        self.fill(self.queue, range(3))
        self.fill(self.other, range(30))
        self.start("--strict", *self.both, "--batch", "10", "--batch-wait", "10m", "--shell", self.record)
        self.until_runs(30, self.other)
        self.assertEqual(self.count(), 3)

    def test_a_partial_batch_runs_before_max_time(self):
        for queues in ((self.queue,), self.both):
            self.fill(self.queue, range(5))
            self.assertEqual(len(self.lines("--batch", "100", "--batch-wait", "10m", "--max-time", "4s", *queues,
                                            "--shell", "cat")), 5)

    def test_a_slow_rate_does_not_hold_up_exit_when_empty(self):
        self.fill(self.queue, ["only"])
        self.work("--rate", "1/h", "--exit-when-empty", "--exit-when-idle", "1h", self.queue, "true")

    def test_workers_that_take_one_task_share_the_queues(self):
        self.fill(self.queue, range(40))
        self.fill(self.other, range(40))
        seen = set()
        for _ in range(40):  # the same queue 40 times has a chance of 2 in 10^12
            seen.add(self.lines("--once", *self.both, *ECHO)[0][0])
            if len(seen) == 2:
                return
        self.fail(f"all tasks came from {seen}")

    def test_switching_between_queues_redelivers_no_task(self):
        workers = [self.start(*self.both, "-j", "2", "--batch", "5", "--batch-wait", "20ms", "--max-crashes", "1",
                              "--shell", self.record) for _ in range(3)]

        def feed(queue):
            with pika.BlockingConnection(pika.URLParameters(self.broker)) as connection:
                channel = connection.channel()
                channel.confirm_delivery()
                for number in range(400):
                    channel.basic_publish("", queue, str(number).encode())
                    connection.sleep(number % 7 / 1000)

        for each in (self.queue, self.other):
            self.fill(each, [])
        feeders = [threading.Thread(target=feed, args=(each,)) for each in (self.queue, self.other)]
        for each in feeders:
            each.start()
        for each in feeders:
            each.join()
        self.until_runs(800)
        for each in workers:
            self.stop(each)
        self.assertEqual(collections.Counter(flag for _, flag, _ in self.runs()), {"0": 800})

    def test_tasks_that_end_while_others_are_being_fetched_cause_no_redelivery(self):
        for each in (self.queue, self.other):
            self.fill(each, range(5000))
        out, _ = self.work("--exit-when-empty", "--jsonl", "--max-crashes", "1", *self.both)
        self.assertEqual((out.count(b"\n"), out.count(b'"redelivered":true')), (10_000, 0))


class Consumers(SchedulingCase):
    def through_proxy(self):
        proxy = MethodProxy(self.broker)
        self.addCleanup(proxy.stop)
        self.broker = proxy.url
        return proxy

    def test_an_idle_worker_takes_one_task_of_a_burst_in_several_queues(self):
        self.fill(self.queue, [])
        self.fill(self.other, [])
        worker = self.start("-vv", "-j1", *self.both, "--shell", self.gate.shell())
        self.hear(worker, "fetch 1 from queue 2")  # by then the worker has been idle for seconds
        self.channel.confirm_delivery()
        for each in (self.queue, self.other):
            self.channel.basic_publish("", each, b"task")
        self.gate.await_begun()
        self.assertEqual(self.count() + self.count(self.other), 1)

    def test_the_tasks_of_a_queue_share_one_channel(self):
        for each in (self.queue, self.other):
            self.fill(each, [])
        proxy = self.through_proxy()
        self.start("-j12", "--no-roll-call", *self.both, "--shell", self.gate.shell())
        for each in (self.queue, self.other) * 6:
            self.channel.basic_publish("", each, b"task")
            self.gate.await_begun()
        until(lambda: len(proxy.channels) <= 4, "the end of the other channels")

    def test_a_worker_that_takes_no_more_tasks_reclaims_its_own_after_a_reconnect(self):
        self.fill(self.queue, ["first", "second", "third"])
        self.fill(self.other, [])
        proxy = self.through_proxy()
        for queues in ((self.queue,), self.both):
            worker = self.start("-v", "--once", *queues, "--shell", f"{self.record}; {self.gate.shell()}")
            self.gate.await_begun()
            proxy.reset_connections()
            self.hear(worker, "redelivered while it is running")
            self.gate.let_go()
            self.finish(worker, 0)
        self.assertEqual(([body for _, _, body in self.runs()], self.count()), (["first", "second"], 1))

    def test_a_reconnect_in_a_drain_casts_no_doubt_on_earlier_acknowledgements(self):
        self.fill(self.queue, ["first", "second"])
        proxy = self.through_proxy()
        worker = self.start("-v", "-j2", "--max-tasks", "2", "--no-roll-call", self.queue, "--shell", self.gate.shell())
        self.gate.await_begun(2)
        self.gate.let_go()
        until(lambda: self.consumers(self.queue) == 1, "the first acknowledgement")
        self.assertRaises(subprocess.TimeoutExpired, worker.wait, 2)
        proxy.reset_connections()
        self.hear(worker, "redelivered while it is running")
        self.gate.let_go()
        self.finish(worker, 0)

    def test_the_weights_divide_a_prefetch(self):
        self.fill(self.queue, range(40))
        self.fill(self.other, range(40))
        self.start("--queue", f"{self.queue}:3,{self.other}", "-j1", "--stay-open", "--prefetch", "32", "--shell",
                   f"read -r request; {self.gate.shell()}")
        self.until_count(16)
        self.until_count(32, self.other)
        self.assertEqual((self.consumers(self.queue), self.consumers(self.other)), (1, 1))

    def test_the_end_of_a_backlog_of_batches_redelivers_no_task(self):
        self.fill(self.queue, range(2_003))
        self.work("--batch", "20", "-j2", "--exit-when-empty", self.queue, "--shell", self.record)
        self.assertCountEqual(self.runs(), [(self.queue, "0", str(each)) for each in range(2_003)])


class SpecialQueues(SchedulingCase):
    def test_an_auto_delete_queue_outlives_a_rate_several_queues_and_the_breaker(self):
        fails_once = f"{self.record}; [ $(wc -l <{self.ledger}) != 1 ]"
        self.fill(self.other, [])
        for options, status in ((("--rate", "5/s", self.queue), 0), (self.both, 0), ((*self.both, "--batch", "20"), 0),
                                (("--breaker", "1", "--retry", "none", self.queue), 1)):
            with self.subTest(options=options):
                open(self.ledger, "w", encoding="ascii").close()
                self.channel.queue_declare(self.queue, durable=True, auto_delete=True)
                count = 4 if "--rate" in options else 60
                self.fill(self.queue, range(count))
                self.work("--exit-when-empty", *options, "--shell", fails_once if status else self.record,
                          expect=status)
                self.assertEqual(len(self.runs()), count)
                self.channel.queue_delete(self.queue)

    def test_a_queue_that_expires_outlives_a_slow_rate_and_a_higher_queue(self):
        for kind in ({}, QUORUM):
            for options in (("--rate", "1/h", self.other), ("--strict", *self.both)):
                with self.subTest(kind=kind, options=options):
                    self.channel.queue_declare(self.other, durable=True, arguments={**kind, "x-expires": 600_000})
                    self.fill(self.queue, ["high"])
                    self.fill(self.other, range(3))
                    worker = self.start(*options, "--shell", f'[ "$(cat)" != high ] || {{ {self.gate.shell()}; }}')
                    if "--strict" in options:
                        self.gate.await_begun()
                    self.until_count(2 if "--strict" in options else 1, self.other)
                    self.assertEqual(self.consumers(self.other), 1)
                    self.end(worker)
                    self.channel.queue_delete(self.other)
                    self.channel.queue_delete(self.queue)

    def test_a_single_active_consumer_stays_single_through_a_stop(self):
        job = f'n=$(cat); echo begin$n >>{self.ledger}; [ $n != 1 ] || {{ {self.gate.shell()}; }}; ' \
              f'echo end$n >>{self.ledger}'
        for kind in ({}, QUORUM):
            for queues in ((self.queue,), (*self.both, "-j", "2")):
                with self.subTest(kind=kind, queues=queues):
                    open(self.ledger, "w", encoding="ascii").close()
                    self.channel.queue_declare(self.queue, durable=True, arguments={**kind, **SINGLE_ACTIVE})
                    self.fill(self.queue, [1, 2, 3])
                    old = self.start(*queues, "--shell", job)
                    self.gate.await_begun()
                    new = self.start("-v", "--max-tasks", "2", self.queue, "--shell", job)
                    self.hear(new, "working on")
                    old.send_signal(signal.SIGTERM)
                    self.hear(old, "waiting for 1 task")
                    self.assertEqual(self.count(), 2)
                    self.gate.let_go()
                    self.finish(old, 0)
                    self.finish(new, 0)
                    self.assertEqual([each[0] for each in self.runs()],
                                     ["begin1", "end1", "begin2", "end2", "begin3", "end3"])
                    self.channel.queue_delete(self.queue)

    def test_a_rate_keeps_the_order_of_a_single_active_consumer_across_workers(self):
        self.channel.queue_declare(self.queue, durable=True, arguments={**QUORUM, **SINGLE_ACTIVE})
        self.fill(self.queue, range(4))
        for count in range(1, 4):
            worker = self.start("--rate", "1/h", self.queue, "--shell", self.record)
            self.until_runs(count)
            until(lambda: self.consumers(self.queue) == 0, "a pause")
            self.stop(worker)
        self.assertEqual([each[1:] for each in self.runs()], [("0", "0"), ("0", "1"), ("0", "2")])

    def test_slots_that_a_single_active_consumer_cannot_use_go_to_another_queue(self):
        self.channel.queue_declare(self.queue, durable=True, arguments={**QUORUM, **SINGLE_ACTIVE})
        self.fill(self.queue, range(9))
        self.fill(self.other, range(9))
        self.start("--queue", self.queue + ":3", "--queue", self.other, "--shell", self.gate.shell())
        self.gate.await_begun(4)
        self.assertLessEqual(self.count(self.other), 6)


class Trouble(SchedulingCase):
    rungs_ms = (3_600_000,)

    def ready(self):
        return subprocess.run([TASKWIRE, "check", self.ledger + ".socket"], capture_output=True,
                              text=True, check=False).stdout

    def test_an_open_breaker_stops_only_its_own_queue(self):
        self.fill(self.queue, range(100))
        worker = self.start("--strict", *self.both, "--breaker", "3", "--retry", "1h", "--health",
                            self.ledger + ".socket", "--shell", f"{self.record}; [ $TASK_QUEUE = {self.other} ]")
        self.hear(worker, f"3 failures in a row: the circuit breaker is open; trying one task from '{self.queue}'")
        self.fill(self.other, range(20))
        self.until_runs(20, self.other)
        self.assertLess(len(self.runs(self.queue)), 20)
        self.assertEqual(self.ready(), f"paused: every task of queue '{self.queue}' fails\n")
        self.stop(worker, 1)

    def test_a_deleted_queue_is_reported_and_resumed_while_the_other_goes_on(self):
        self.fill(self.queue, ["slow"])
        self.fill(self.other, [])
        worker = self.start("--strict", *self.both, "--health", self.ledger + ".socket", "--shell",
                            f"{self.record}; {self.gate.shell()}")
        self.gate.await_begun()
        self.channel.queue_delete(self.other)
        self.hear(worker, f"queue '{self.other}' was deleted")
        self.assertEqual(self.ready(), f"queue '{self.other}' was deleted\n")
        self.gate.let_go(3)
        self.fill(self.queue, ["next"])
        self.until_runs(2, self.queue)
        self.assertFalse(self.exists(self.other))
        self.fill(self.other, ["again"])
        self.hear(worker, f"queue '{self.other}' is back")
        self.until_runs(1, self.other)
        self.stop(worker)

    def test_it_exits_when_all_queues_are_deleted(self):
        self.fill(self.queue, ["first"])
        worker = self.start(*self.both, "--shell", self.record)
        self.until_runs(1)
        for each in (self.queue, self.other):
            self.channel.queue_delete(each)
        self.finish(worker, 78)

    def test_without_a_queue_it_names_the_task_that_it_waits_for(self):
        self.fill(self.queue, ["slow"])
        worker = self.start(*self.both, "--shell", self.gate.shell())
        self.gate.await_begun()
        self.channel.queue_delete(self.queue)
        self.channel.queue_delete(self.other)
        self.hear(worker, "waiting for 1 task")
        self.gate.let_go()
        self.finish(worker, 78)


class BrokerTrouble(OwnBrokerCase, SchedulingCase):
    def control_raft_member(self, verb, queue):
        self.node.call(f"ra:{verb}_server(quorum_queues, {{'%2F_{queue}', node()}}).")

    def url_of_user(self, configure, read):
        self.node.do("ctl", "add_user", self.queue, "pw")
        self.node.do("ctl", "set_permissions", self.queue, configure, ".*", read)
        return f"amqp://{self.queue}:pw@{self.broker.partition('@')[2]}"

    def test_a_queue_without_a_leader_costs_the_other_no_connection(self):
        self.fill(self.queue, ["slow"])
        self.fill(self.other, ["later"])
        worker = self.start("-vv", "--strict", *self.both, "--shell",
                            f'{self.record}; [ $(wc -l <{self.ledger}) != 1 ] || {{ {self.gate.shell()}; }}')
        self.gate.await_begun()
        self.control_raft_member("stop", self.other)
        self.gate.let_go()
        err = self.hear(worker, "trying again")
        self.assertIn(self.other, err)
        # Next, the worker consumes briefly, for the sake of federated queues. A task that arrives while it cancels
        # that consumer is redelivered (see tests/everyday/accepted-limits), so wait for the poll that follows.
        while "poll queue 1" not in err.partition("fetch 1 from queue 1")[2]:
            err += self.hear(worker, "\n")
        self.fill(self.queue, range(20))
        self.until_runs(21, self.queue)
        self.control_raft_member("restart", self.other)
        self.until_runs(1, self.other)
        err += self.stop(worker)
        self.assertNotIn("connection lost", err)
        self.assertNotIn(f"queue '{self.queue}' is back", err)
        self.assertEqual([run for run in self.runs() if run[1] != "0"], [])

    def test_a_fetched_task_outlasts_the_consumer_timeout(self):
        if self.version < (4, 3):
            self.skipTest("a consumer cannot extend its timeout")
        self.node.do("ctl", "set_policy", self.queue, f"^{self.queue}$", '{"consumer-timeout": 1000}')
        self.fill(self.queue, ["long"])
        self.fill(self.other, [])
        self.work(*self.both, "--exit-when-empty", "--shell", f"{self.record}; sleep 4")
        self.assertEqual(self.runs(), [(self.queue, "0", "long")])

    def test_a_federated_queue_is_served(self):
        self.node.call("""File = rabbit_plugins:enabled_plugins_file(),
            ok = rabbit_file:write_term_file(File, [[rabbitmq_federation]]), rabbit_plugins:ensure(File).""")
        upstream = self.queue + "-upstream"
        self.fill(upstream, range(20))
        self.fill(self.queue, [])
        self.node.do("ctl", "set_parameter", "federation-upstream", "old",
                     json.dumps({"uri": self.broker + "%2F", "queue": upstream}))
        self.node.do("ctl", "set_policy", self.queue, f"^{self.queue}$", '{"federation-upstream": "old"}')
        runs = self.lines("--max-tasks", "20", *self.both, *ECHO)
        self.assertCountEqual([int(body) for _, body, _ in runs], range(20))

    def test_a_queue_that_may_not_be_read_fails_the_start(self):
        self.fill(self.queue, ["high"])
        self.fill(self.other, [])
        url = self.url_of_user(".*", f"^{self.queue}$")
        self.assertIn(self.other, self.work("--strict", *self.both, "--shell", self.record, url=url, expect=77)[1])
        self.assertEqual(self.runs(), [])

    def test_a_single_active_consumer_is_found_without_the_configure_permission(self):
        self.channel.queue_declare(self.queue, durable=True, arguments={**QUORUM, **SINGLE_ACTIVE})
        self.fill(self.other, [])
        url = self.url_of_user("^$", ".*")
        for options in (self.both, ("--batch", "20", self.queue)):
            self.fill(self.queue, range(60))
            out, _ = self.work("--exit-when-empty", *options, "--shell", "cat; echo", url=url)
            self.assertEqual([int(each) for each in out.split()], list(range(60)))

    def test_an_alarm_makes_no_task_run_twice(self):
        self.fill(self.other, ["slow"])
        self.declare()
        now_ms = int(time.time() * 1000)
        self.publish(b"early\n", headers={"task-not-before": now_ms + 4000})
        self.addCleanup(self.node.alarm, False)
        self.node.alarm(True)
        worker = self.start("-j", "2", *self.both, "--exit-when-empty", "--shell", self.record)
        self.until_runs(1, self.other)
        until(lambda: time.time() * 1000 > now_ms + 10_000, "the end of every wait for a confirm")
        self.node.alarm(False)
        self.finish(worker, 0)
        self.assertEqual(self.runs(self.queue), [(self.queue, "0", "early")])


if __name__ == "__main__":
    worker_support.main()
