#!/usr/bin/env python3
"""taskwire topology on a real broker: it compares, prints and deletes queues."""
import os
import subprocess

import pika

import worker_support
from harness.paths import BROKER_DIR, BROKER_SH, TASKWIRE
from worker_support import WorkerCase, until

RUNGS = [1_000, 10_000, 60_000, 600_000, 3_600_000, 21_600_000, 86_400_000]


class Topology(WorkerCase):
    rungs_ms = [*RUNGS, 5_000, 7_000]

    def topology(self, *options, expect=0):
        done = subprocess.run([TASKWIRE, "topology", "--url", self.broker, self.queue,
                               *options], capture_output=True, text=True, timeout=60)
        self.assertEqual(done.returncode, expect, done.stderr)
        return done.stdout, done.stderr

    def states(self, *options, expect=0):
        out, _ = self.topology(*options, expect=expect)
        return dict(line.split(maxsplit=1) for line in out.splitlines())

    def test_it_tells_what_is_missing_and_creates_nothing(self):
        states = self.states()
        names = [self.queue, self.failed, *map(self.rung, RUNGS)]
        self.assertEqual(list(states), names)
        for name in names:
            self.assertIn("missing", states[name])
            self.assertFalse(self.exists(name))

    def test_priorities_add_a_rung_for_each_time(self):
        self.assertEqual(list(self.states("--priorities")), [*self.states(), *map(self.high_rung, RUNGS)])

    def test_what_a_worker_has_made_is_as_planned(self):
        self.work("--create", "--exit-when-empty", self.queue, "cat")
        states = self.states()
        self.assertEqual((states[self.queue], states[self.failed]), ("as planned", "as planned"))

    def test_other_arguments_are_told_in_the_brokers_words(self):
        self.channel.queue_declare(self.rung(1_000), durable=True,
                                   arguments=self.rung_arguments(2_000))
        state = self.states(expect=1)[self.rung(1_000)]
        self.assertIn("inequivalent arg 'x-message-ttl'", state)

    def test_an_administrator_creates_the_same_queues(self):
        """The script runs as it is, with this broker's rabbitmqctl."""
        script, _ = self.topology("--print", "ctl", "--retry", "5s")
        ctl = f'rabbitmqctl() {{ "{BROKER_SH}" ctl "{BROKER_DIR}" "$@" </dev/null; }}\n'
        subprocess.run(["sh", "-euc", ctl + script], check=True, timeout=60,
                       env={**os.environ, "TMPDIR": BROKER_DIR}, stdout=subprocess.DEVNULL)
        until(lambda: all(map(self.exists, [self.queue, self.failed, self.rung(5_000)])),
              "the import")
        until(lambda: set(self.states("--retry", "5s").values()) == {"as planned"}, "all queues")

    def test_prune_deletes_only_what_is_unused_and_empty(self):
        self.work("--create", "--exit-when-empty", self.queue, "cat")
        for each in (1_000, 5_000, 7_000):
            self.channel.queue_declare(self.rung(each), durable=True,
                                       arguments=self.rung_arguments(each))
        _, err = self.topology("--prune", "--old", "7s")
        self.assertIn("nothing was deleted", err)
        self.assertIn(self.rung(5_000), err)
        self.assertTrue(self.exists(self.rung(5_000)))
        self.assertIn("no unused", self.topology("--prune", "--retry", "5s", "--old", "1s,5s")[1])
        self.topology("--prune", "--old", "7s", "--yes", "--settle", "10ms")
        self.assertEqual([self.exists(self.rung(each)) for each in (1_000, 5_000, 7_000)],
                         [True, False, False])

    def test_prune_deletes_nothing_while_a_task_may_be_there(self):
        self.channel.queue_declare(self.rung(5_000), durable=True,
                                   arguments=self.rung_arguments(5_000))
        # Its tasks may wait for the missing queue, and then no count shows them.
        _, err = self.topology("--prune", "--yes", "--settle", "10ms", expect=75)
        self.assertIn(f"queue '{self.queue}' does not exist", err)
        self.given(b"task")
        _, err = self.topology("--prune", "--yes", "--settle", "10ms", expect=75)
        self.assertIn("holds tasks", err)
        self.take()
        self.channel.basic_publish("", self.rung(5_000), b"task")
        _, err = self.topology("--prune", "--yes", "--settle", "10ms", expect=75)
        self.assertIn(f"tasks are waiting in '{self.rung(5_000)}'", err)
        self.assertTrue(self.exists(self.rung(5_000)))


class NoLeader(WorkerCase):
    """A quorum queue without a leader reports that it is empty."""
    rungs_ms = [5_000]

    def given_rung(self, arguments):
        self.given()
        self.channel.queue_declare(self.rung(5_000), durable=True, arguments=arguments)
        self.channel.basic_publish("", self.rung(5_000), b"task")  # confirmed

    def leader(self, action):
        """Does something to the rung's leader, whose process has the name L."""
        name = f'rabbit_misc:r(<<"/">>, queue, <<"{self.rung(5_000)}">>)'
        subprocess.run([BROKER_SH, "ctl", BROKER_DIR, "eval",
                        f"{{ok, Q}} = rabbit_amqqueue:lookup({name}), {{L, _}} = amqqueue:get_pid(Q), "
                        f"{action}."], check=True, timeout=300, stdout=subprocess.DEVNULL)

    def test_a_rung_is_not_deleted(self):
        self.given_rung({"x-queue-type": "quorum"})
        self.leader("ra:stop_server(quorum_queues, {L, node()})")
        self.assertEqual(self.count(self.rung(5_000)), 0)
        done = subprocess.run([TASKWIRE, "topology", "--url", self.broker, self.queue,
                               "--prune", "--retry", "1s", "--yes", "--settle", "10ms"],
                              capture_output=True, text=True, timeout=60)
        self.assertEqual(done.returncode, 75, done.stderr)
        self.assertIn(f"queue '{self.rung(5_000)}'", done.stderr)
        self.assertTrue(self.exists(self.rung(5_000)))

    def test_a_batch_does_not_end_before_its_last_task(self):
        """This leader does not answer, as if most of the nodes were down."""
        self.given_rung(self.rung_arguments(5_000))
        self.leader("sys:suspend(L)")
        process = self.start("--retry", "5s", "--exit-when-empty", self.queue, "cat")
        self.assertIn(f"queue '{self.rung(5_000)}'",
                      process.stderr.readline().decode())
        self.leader("sys:resume(L)")
        out, _ = self.finish(process, expect=0)
        self.assertEqual(out, b"task")


if __name__ == "__main__":
    worker_support.main()
