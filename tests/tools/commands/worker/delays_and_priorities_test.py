#!/usr/bin/env python3
"""Delayed tasks: taskwire worker begins none too early, and sends early ones on."""
import datetime
import signal
import subprocess
import time

import pika

import worker_support
from fake_time import with_faketime
from harness.paths import PRODUCER
from worker_support import WorkerCase, until

RUNGS_MS = (1_000, 10_000, 60_000, 600_000, 3_600_000, 21_600_000, 86_400_000)
WHEN = "date +%s%3N"  # ms since 1970


def now_ms():
    return time.time() * 1000


class DelayCase(WorkerCase):
    rungs_ms = RUNGS_MS

    def until_in_rung(self, time_ms):
        """Awaits a task in a rung that may not be there yet; returns its properties. To get from a
        quorum queue that is being created may end the connection, but not to ask for its count."""
        def is_there():
            channel = self.connection.channel()
            try:
                answer = channel.queue_declare(self.rung(time_ms), passive=True)
            except pika.exceptions.ChannelClosedByBroker:
                return False
            channel.close()
            return answer.method.message_count > 0

        until(is_there, f"a task in {self.rung(time_ms)}")
        return self.take(self.rung(time_ms))[1]

    def given_early(self, *bodies, delay_ms, **headers):
        """Tasks that are in the queue before their time. Returns that time."""
        not_before = int(now_ms() + delay_ms)
        self.given(*bodies, headers={"task-not-before": not_before, **headers}, message_id="m-1")
        return not_before


class Delays(DelayCase):
    def test_a_task_begins_at_its_time_and_at_most_a_second_later(self):
        self.declare()
        begun = now_ms()
        subprocess.run([*PRODUCER, "-q", "--url", self.broker, "--delay", "2500ms",
                        self.queue, "task"], check=True, timeout=60)
        out, _ = self.work("--once", self.queue, "--shell", f"{WHEN}; echo $TASK_H_TASK_NOT_BEFORE")
        at, due = map(int, out.split())
        self.assertGreaterEqual(due, begun + 2500)
        self.assertGreaterEqual(at, due)
        self.assertLess(at, due + 1000)

    def test_a_clock_that_is_an_hour_off_changes_no_delay(self):
        self.declare()
        for offset in ("+1h", "-1h"):
            env = with_faketime(self.folder.name, FAKETIME=offset)
            for wrong in ("producer", "worker"):
                with self.subTest(offset=offset, wrong=wrong):
                    commands = {"producer": [*PRODUCER, "-q", "--url", self.broker,
                                             "--delay", "2s", self.queue, "task"],
                                "worker": self.command("-q", "--once", self.queue, "true")}
                    begun = time.monotonic()
                    for name, command in commands.items():
                        subprocess.run(command, env=env if name == wrong else None, check=True, timeout=20)
                    self.assertGreaterEqual(time.monotonic() - begun, 2)

    def test_the_time_that_a_task_has_waited_for_a_worker_counts(self):
        """It has left its first rung two hours ago, with one hour to go."""
        then = datetime.datetime.now(datetime.timezone.utc) - datetime.timedelta(hours=2)
        death = {"queue": self.rung(3_600_000), "time": then, "reason": "expired", "count": 1,
                 "exchange": "", "routing-keys": [self.rung(3_600_000)]}
        self.given_early(b"task", delay_ms=-3_600_000,
                         **{"x-death-due-in": 3_600_000, "x-death": [death]})
        self.assertEqual(self.work("--once", self.queue, "cat")[0], b"task")

    def test_an_early_task_goes_to_the_longest_rung_that_fits(self):
        not_before = self.given_early(b"task", delay_ms=75_000, colour="blue")
        worker = self.start(self.queue, "cat")
        properties = self.until_in_rung(60_000)
        worker.send_signal(signal.SIGTERM)
        out, err = self.finish(worker, expect=0)
        self.assertEqual(out, b"")
        self.assertEqual(properties.headers["task-not-before"], not_before)
        self.assertEqual(properties.headers["colour"], "blue")
        self.assertEqual((properties.message_id, properties.delivery_mode), ("m-1", 2))
        self.assertEqual(self.count(), 0, err)

    def test_the_last_second_passes_in_the_worker(self):
        not_before = self.given_early(b"task", delay_ms=700)
        out, _ = self.work("--once", self.queue, "--shell", WHEN)
        self.assertGreaterEqual(int(out), not_before)

    def test_without_a_command_a_body_is_not_written_too_early(self):
        self.given_early(b"late", delay_ms=800)
        self.publish(b"one", b"two")
        out, _ = self.work("--max-tasks", "3", self.queue)
        self.assertEqual(out, b"one\ntwo\nlate\n")
        self.until_count(0)

    def test_a_body_that_is_kept_back_is_not_acknowledged_with_others(self):
        self.given_early(b"late", delay_ms=900)
        self.publish(b"one")
        worker = self.start(self.queue)
        self.assertEqual(worker.stdout.readline(), b"one\n")
        self.publish(b"two")  # written after the first was acknowledged
        self.assertEqual(worker.stdout.readline(), b"two\n")
        worker.kill()
        worker.communicate()
        until(lambda: self.channel.basic_get(self.queue, auto_ack=True)[2] == b"late",
              "the body that was kept back")

    def test_bodies_that_overtake_an_early_one_are_acknowledged_with_it(self):
        self.given_early(b"late", delay_ms=900)
        self.publish(bytes(100_000), b"one", b"two")  # the first fills the pipe
        worker = self.start("-vv", "--max-tasks", "4", self.queue)
        self.hear(worker, "take no more tasks")
        self.finish(worker, expect=0)
        self.assertEqual(self.work("--exit-when-empty", self.queue)[0], b"")

    def test_a_worker_that_ends_gives_an_early_task_back(self):
        self.given_early(b"task", delay_ms=900_000)
        # Nothing may create the rung, so the worker keeps the task.
        worker = self.start("--must-exist", "-v", "--failed-queue", self.queue + ".other",
                            self.queue)
        for line in worker.stderr:
            if b"NO_ROUTE" in line or b"returned" in line:
                break
        worker.send_signal(signal.SIGTERM)
        self.finish(worker, expect=0)
        self.until_count(1)

    def test_an_early_task_has_lost_no_run(self):
        """Workers that die while they keep it do not make it a task that kills workers."""
        self.given_early(b"task", delay_ms=900_000)
        for _ in range(4):
            self.channel.basic_get(self.queue)
            self.channel.close()  # as if its worker had died
            self.channel = self.connection.channel()
        worker = self.start(self.queue, "cat")
        headers = self.until_in_rung(600_000).headers
        worker.send_signal(signal.SIGTERM)
        self.finish(worker, expect=0)
        self.assertNotIn("task-crashes", headers)

    def test_exit_when_empty_waits_for_delayed_tasks(self):
        self.declare()
        subprocess.run([*PRODUCER, "-q", "--url", self.broker, "--delay", "3s",
                        self.queue, "task"], check=True, timeout=60)
        out, _ = self.work("--exit-when-empty", self.queue, "cat")
        self.assertEqual(out, b"task\n")

    def test_a_long_wait_is_told_and_another_end_does_without(self):
        self.declare()
        subprocess.run([*PRODUCER, "-q", "--url", self.broker, "--delay", "30d",
                        self.queue, "task"], check=True, timeout=60)
        _, err = self.work("--exit-when-empty", "--exit-when-idle", "1s", self.queue, "cat")
        self.assertIn(f"waiting for the delayed tasks and retries in '{self.rung(86_400_000)}'", err)
        self.until_count(1, self.rung(86_400_000))


class Priorities(DelayCase):
    """On RabbitMQ 4.0 to 4.2 only the head of a rung expires, and a high priority takes the head."""
    rungs_ms = (*RUNGS_MS, 3_000)

    def produce(self, *arguments, lines=None):
        subprocess.run([*PRODUCER, "-q", "--url", self.broker, self.queue, *arguments],
                       input=lines, check=True, timeout=60)

    def assert_separate(self, time_ms, normal, high):
        """The numbers of tasks that wait; other versions need no second rung."""
        is_needed = (4, 0) <= self.version < (4, 3)
        self.assertEqual(self.exists(self.high_rung(time_ms)), is_needed)
        self.until_count(normal if is_needed else normal + high, self.rung(time_ms))
        if is_needed:
            self.until_count(high, self.high_rung(time_ms))

    def test_a_later_task_with_a_high_priority_holds_up_no_other(self):
        self.declare()
        worker = self.start("--retry", "3s", "--jitter", "0", "--max-tasks", "4", self.queue, "--shell",
                            "echo $(cat) $TASK_PRIORITY; [ $TASK_ATTEMPT = 2 ]")
        self.produce("normal")
        self.hear(worker, "attempt 2 in")
        self.produce("--delay", "1s", "--priority", "9", "urgent")
        self.assertEqual(self.finish(worker, expect=0)[0], b"normal\nurgent 9\nnormal\nurgent 9\n")

    def test_the_producer_separates_them(self):
        self.declare()
        self.produce("--delay", "1h", "--priority", "4", "normal")
        self.produce("--delay", "1h", "--priority", "5", "high")
        self.produce("--delay", "1h", "--jsonl", lines=b'{"body":"normal"}\n{"body":"high","priority":9}\n')
        self.assert_separate(3_600_000, normal=2, high=2)

    def test_the_worker_separates_retries_and_early_tasks(self):
        self.given_early(b"early", delay_ms=5_000_000)
        self.publish(b"early", priority=9, headers={"task-not-before": int(now_ms() + 5_000_000)})
        self.publish(b"fails")
        self.publish(b"fails", priority=9)
        self.work("--retry", "1h", "--max-tasks", "2", self.queue, "false")
        self.assert_separate(3_600_000, normal=2, high=2)

    def test_exit_when_empty_waits_for_a_high_priority_which_is_kept(self):
        self.declare()
        self.produce("--delay", "2s", "--priority", "9", "task")
        out, _ = self.work("--exit-when-empty", "--retry", "1s", self.queue, "--shell",
                           "echo $TASK_PRIORITY; [ $TASK_ATTEMPT = 2 ]")
        self.assertEqual(out, b"9\n9\n")

    def test_without_a_rung_of_their_own_they_wait_in_the_shared_one(self):
        self.given(b"fails", priority=9)
        self.channel.queue_declare(self.failed, durable=True)
        self.channel.queue_declare(self.rung(3_600_000), durable=True, arguments=self.rung_arguments(3_600_000))
        _, err = self.work("--must-exist", "--retry", "1h", "--once", self.queue, "false", expect=75)
        self.until_count(1, self.rung(3_600_000))
        self.assertEqual("topology --priorities" in err, (4, 0) <= self.version < (4, 3), err)


if __name__ == "__main__":
    worker_support.main()
