#!/usr/bin/env python3
"""Confirmed tasks survive a restarted broker, a killed broker, a killed worker and a slow one.

It has a broker of its own, because it stops and kills it.
"""
import os
import re
import signal
import subprocess
import unittest

from harness.broker import own_broker
from harness.paths import PRODUCER, WORKER


class Survival(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        node = cls.enterClassContext(own_broker())
        cls.url, cls.broker = node.url, node.do

    def produce(self, queue, lines, *options):
        done = subprocess.run([*PRODUCER, "--url", self.url, "--create", *options, queue],
                              input="".join(f"{line}\n" for line in lines), text=True, timeout=60,
                              stderr=subprocess.PIPE)
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertIn(f"{len(lines)} confirmed, 0 returned", done.stderr)

    def work(self, queue):
        done = subprocess.run([*WORKER, "--url", self.url, "--exit-when-empty", "-j", "2", queue],
                              text=True, timeout=60, capture_output=True)
        self.assertEqual(done.returncode, 0, done.stderr)
        return sorted(int(line) for line in done.stdout.split())

    def test_an_orderly_restart_loses_nothing(self):
        self.produce("restarted", range(5000))
        self.broker("restart")
        self.assertEqual(self.work("restarted"), list(range(5000)))

    def test_a_killed_broker_loses_nothing_it_confirmed(self):
        # A classic queue: after a kill RabbitMQ 3.10.8 may leave a quorum queue on a single node
        # without a leader for ever; nothing is lost, but nothing is delivered either.
        self.produce("killed", range(5000), "--queue-type", "classic")
        self.broker("kill")
        self.broker("resume")
        self.assertEqual(self.work("killed"), list(range(5000)))

    def test_a_killed_workers_task_runs_elsewhere_and_says_so(self):
        self.produce("handed-on", ["task"])
        begun, tell = os.pipe()
        first = subprocess.Popen(
            [*WORKER, "--url", self.url, "handed-on", "--", "sh", "-c",
             f"echo begun >/proc/{os.getpid()}/fd/{tell}; sleep 600"],
            stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        try:
            self.assertEqual(os.read(begun, 6), b"begun\n")
        finally:
            first.send_signal(signal.SIGKILL)
            first.wait()
            os.close(begun)
            os.close(tell)
        second = subprocess.run(
            [*WORKER, "--url", self.url, "--once", "handed-on", "--", "sh", "-c",
             'echo "$TASK_REDELIVERED $(cat)"'], text=True, timeout=60, capture_output=True)
        self.assertEqual(second.stdout, "1 task\n", second.stderr)
        self.assertEqual(second.returncode, 0)

    def allow(self, time_ms):
        """How long an acknowledgement may take; the broker checks every 200 ms."""
        self.broker("ctl", "eval", f"application:set_env(rabbit, consumer_timeout, {time_ms}),"
                    " application:set_env(rabbit, channel_tick_interval, 200).")

    def test_a_task_that_runs_too_long_is_not_done_but_begun_anew(self):
        """Up to RabbitMQ 4.2 the broker closes the channel."""
        version = self.broker("ctl", "eval", "rabbit_misc:version().")
        if tuple(int(part) for part in re.findall(r"\d+", version)[:2]) >= (4, 3):
            self.skipTest("the worker has this broker wait for as long as the task runs")
        self.allow(1_000)
        self.addCleanup(self.allow, 1_800_000)
        self.produce("overrun", ["task"])
        done = subprocess.run(
            [*WORKER, "--url", self.url, "--exit-when-empty", "overrun", "--", "sh", "-c",
             '[ "$TASK_REDELIVERED" = 1 ] || sleep 600; cat'], text=True, timeout=60,
            capture_output=True)
        self.assertEqual(done.stdout, "task\n", done.stderr)
        self.assertIn("1 ok, 0 failed, 1 returned", done.stderr)
        self.assertEqual(done.returncode, 0)


if __name__ == "__main__":
    unittest.main(verbosity=2)
