#!/usr/bin/env python3
"""What becomes of tasks that fail: taskwire worker tries them again, and loses none."""
import os
import signal
import time

import pika

import worker_support
from harness.broker import shared_broker
from harness.long_form import LONG
from worker_support import Gate, WorkerCase, until

FAIL_TWICE = 'echo $TASK_ID $TASK_ATTEMPT; [ $TASK_ATTEMPT = 3 ]'


def ctl(*arguments):
    return shared_broker.do("ctl", "-q", *arguments)


class RetryCase(WorkerCase):
    rungs_ms = (100, 200, 250, 1_000, 3_600_000)

    def held(self, queue):
        """All messages: also those on their way to another queue, which are not ready."""
        lines = ctl("list_queues", "name", "messages").splitlines()
        return dict(line.rsplit("\t", 1) for line in lines if "\t" in line).get(queue)


class Ladder(RetryCase):
    def test_each_attempt_is_numbered_and_knows_the_one_before(self):
        self.given(b"task", message_id="m-1")
        out, err = self.work(
            "--exit-when-empty", "--retry", "100ms,200ms", self.queue, "--shell",
            'echo "$TASK_ATTEMPT/$TASK_MAX_ATTEMPTS $TASK_LAST_ATTEMPT $TASK_REDELIVERED '
            '$TASK_PREV_ERROR"; [ $TASK_ATTEMPT = 3 ] || { echo no paper >&2; exit 7; }')
        self.assertEqual(out.decode().splitlines(), [
            "1/3 0 0 ", "2/3 0 0 exit status 7: no paper", "3/3 1 0 exit status 7: no paper"])
        self.assertRegex(err, "task m-1 failed: exit status 7: no paper; attempt 2 in (9[0-9]|100)ms")
        self.assertIn("1 ok, 2 retried, 0 failed", err)

    def test_whoever_fails_to_the_end_is_kept_with_all_the_reasons(self):
        self.given(*[b"%d" % n for n in range(5)])
        _, err = self.work("--exit-when-empty", "-j", "2", "--retry", "100ms,200ms", self.queue,
                           "--shell", "echo no $TASK_ATTEMPT >&2; exit 7", expect=1)
        self.assertIn(f"0 ok, 10 retried, 5 failed ({self.failed})", err)
        bodies = set()
        for _ in range(5):
            _, properties, body = self.take(self.failed)
            bodies.add(body)
            headers = properties.headers
            self.assertEqual((headers["task-attempt"], headers["task-exit"]), (3, 7))
            self.assertEqual((headers["task-error"], headers["task-stderr"]),
                             ("exit status 7: no 3", "no 3\n"))
            self.assertEqual([line.split(" ", 2)[2] for line in
                              headers["task-history"].splitlines()],
                             [f"attempt {n}: exit status 7: no {n}" for n in (1, 2, 3)])
            self.assertFalse([name for name in headers if name.startswith("x-death")])
        self.assertEqual(len(bodies), 5)

    def test_the_last_delay_may_repeat(self):
        self.given(b"")
        out, _ = self.work("--exit-when-empty", "--retry", "100ms*", "--max-attempts", "5",
                           self.queue, "--shell", "echo $TASK_ATTEMPT; false", expect=1)
        self.assertEqual(out.split(), [b"1", b"2", b"3", b"4", b"5"])

    def test_some_exit_statuses_are_final(self):
        self.given(b"")
        self.work("--once", self.queue, "--shell", "exit 65", expect=1)
        self.until_count(1, self.failed)

    def test_a_batch_waits_for_the_tasks_of_others_too(self):
        self.given(b"task")
        self.work("--once", "--retry", "300ms", self.queue, "false", expect=75)
        out, _ = self.work("--exit-when-empty", "--retry", "300ms", self.queue, "cat")
        self.assertEqual(out, b"task")

    def test_failed_tasks_may_be_dropped(self):
        self.given(b"")
        _, err = self.work("--once", "--retry", "none", "--failed-queue", "drop", self.queue,
                           "false", expect=1)
        self.assertIn("failed: exit status 1; dropped", err)
        self.assertNotIn(self.failed, err)
        self.assertEqual(self.count(), 0)

    def test_a_failed_task_may_stop_the_worker(self):
        self.given(b"1", b"2")
        _, err = self.work("--retry", "none", "--failed-queue", "stop", self.queue, "false",
                           expect=75)
        self.assertRegex(err, "stopping: task .* failed: exit status 1")
        self.until_count(2)


class Traps(RetryCase):
    """Recipes for retries with RabbitMQ lose or duplicate tasks in these ways."""

    def fail_twice(self, *arguments):
        out, _ = self.work("--exit-when-empty", "--retry", "100ms,200ms", *arguments, self.queue,
                           "--shell", FAIL_TWICE)
        return out.decode().splitlines()

    def test_a_history_of_dead_letters_ends_no_retry(self):
        """With it, the broker takes the second expiry in a queue for a cycle, and drops the task."""
        self.given(b"", message_id="m", headers={"x-death": [
            {"queue": self.rung(each), "reason": "expired", "count": 1, "exchange": "",
             "routing-keys": [self.rung(each)]} for each in (100, 200)]})
        self.assertEqual(self.fail_twice(), ["m 1", "m 2", "m 3"])

    def test_copies_for_others_are_not_sent_again(self):
        other = self.channel.queue_declare("", exclusive=True).method.queue
        self.given(b"", message_id="m", headers={"CC": [other]})
        self.assertEqual(self.fail_twice(), ["m 1", "m 2", "m 3"])
        self.assertEqual(self.count(other), 1)

    def test_another_user_s_task(self):
        ctl("eval", """
            catch rabbit_auth_backend_internal:add_user(<<"app">>, <<"secret">>, <<"test">>),
            rabbit_auth_backend_internal:set_permissions(<<"app">>, <<"/">>, <<".*">>, <<".*">>,
                <<".*">>, <<"test">>).""")
        self.declare()
        url = self.broker.replace("guest:guest", "app:secret")
        connection = pika.BlockingConnection(pika.URLParameters(url))
        connection.channel().basic_publish("", self.queue, b"", pika.BasicProperties(
            user_id="app", message_id="m"))
        connection.close()
        self.until_count(1)
        self.assertEqual(self.fail_twice(), ["m 1", "m 2", "m 3"])

    def test_a_rung_that_somebody_has_declared_otherwise(self):
        self.given(b"", message_id="m")
        self.channel.queue_declare(self.rung(100), durable=True)
        process = self.start("--exit-when-empty", "--retry", "100ms", self.queue, "--shell",
                             "[ $TASK_ATTEMPT = 2 ]")
        line = process.stderr.readline().decode()
        self.assertIn(f"cannot move a task to {self.rung(100)} yet: queue "
                      f"'{self.rung(100)}' exists with different arguments", line)
        self.assertIn("delete it, or choose another time with --retry", line)
        self.assertEqual(self.count(self.rung(100)), 0)
        self.channel.queue_delete(self.rung(100))
        _, err = self.finish(process, expect=0)
        self.assertIn("1 ok, 1 retried, 0 failed", err)

    def test_a_rung_that_is_deleted_is_declared_again(self):
        gate = Gate(self.folder.name)
        self.given(b"1")
        process = self.start("--exit-when-empty", "--retry", "100ms", self.queue, "--shell",
                             f"{gate.shell()}; [ $TASK_ATTEMPT = 2 ]")
        gate.await_begun()
        gate.let_go()
        gate.await_begun()  # the second attempt
        self.channel.queue_delete(self.rung(100))
        self.publish(b"2")
        gate.let_go(3)
        gate.await_begun(2)
        _, err = self.finish(process, expect=0)
        self.assertIn("2 ok, 2 retried, 0 failed", err)

    def test_rungs_that_only_an_administrator_may_declare(self):
        ctl("eval", """
            catch rabbit_auth_backend_internal:add_user(<<"plain">>, <<"secret">>, <<"test">>),
            rabbit_auth_backend_internal:set_permissions(<<"plain">>, <<"/">>, <<"^$">>, <<".*">>,
                <<".*">>, <<"test">>).""")
        self.given(b"", message_id="m")
        self.broker = self.broker.replace("guest:guest", "plain:secret")
        _, err = self.work("--exit-when-idle", "1s", "--retry", "100ms,200ms", self.queue, "false",
                           expect=77)
        self.assertIn("user 'plain' has no configure permission", err)
        for each in (100, 200):
            self.channel.queue_declare(self.rung(each), durable=True,
                                       arguments=self.rung_arguments(each))
        out, _ = self.work("--exit-when-idle", "1s", "--retry", "100ms,200ms", self.queue,
                           "--shell", FAIL_TWICE)
        self.assertEqual(out.decode().splitlines(), ["m 1", "m 2", "m 3"])

    def retried_into(self, arguments):
        """A task in a rung whose queue then has these arguments."""
        self.channel.confirm_delivery()
        self.channel.queue_declare(self.queue, durable=True, arguments=arguments)
        self.publish(b"task", message_id="m")
        self.work("--once", "--retry", "250ms", self.queue, "false", expect=75)

    def await_return(self):
        """The broker tries again after three minutes."""
        until(lambda: self.held(self.rung(250)) == "1" and self.count(self.rung(250)) == 0,
              "an expired task that is still there")
        if LONG:
            signal.alarm(600)
            self.channel.queue_purge(self.queue)
            until(lambda: self.count() == 1, "the task", patience_s=300)
            self.assertEqual(self.take()[2], b"task")

    def test_a_full_queue_gets_it_later(self):
        self.retried_into({"x-queue-type": "quorum", "x-max-length": 1,
                           "x-overflow": "reject-publish"})
        try:
            while True:  # quorum queues take some more than that
                self.publish(b"other")
        except pika.exceptions.NackError:
            pass
        self.await_return()

    def test_a_run_does_not_end_while_the_broker_holds_a_task_that_it_counts_nowhere(self):
        """The queue is full when the first task is due; then the second leaves it."""
        self.channel.confirm_delivery()
        self.channel.queue_declare(self.queue, durable=True, arguments={
            "x-queue-type": "classic", "x-max-length": 1, "x-overflow": "reject-publish"})
        gate = Gate(self.folder.name)
        self.publish(b"fails")
        process = self.start("--exit-when-empty", "--retry", "1s", self.queue, "--shell",
                             f'[ "$(cat)" = fails ] && exit 1; {gate.shell()}')
        self.hear(process, "attempt 2 in")
        self.publish(b"runs")
        gate.await_begun()
        self.publish(b"fills")
        until(lambda: self.count(self.rung(1000)) == 0, "the end of its time")
        gate.let_go(2)
        self.assertIn("waiting: a task that failed is due for a retry", self.hear(process, "waiting"))

    def test_a_missing_queue_gets_it_later(self):
        self.retried_into({"x-queue-type": "quorum"})
        self.channel.queue_delete(self.queue)
        until(lambda: self.held(self.rung(250)) == "1" and self.count(self.rung(250)) == 0,
              "an expired task that is still there")
        self.channel.queue_declare(self.queue, durable=True, arguments={"x-queue-type": "quorum"})
        self.await_return()


class Crashes(RetryCase):
    def bombed(self, queue_type, jobs):
        """50 tasks, of which one kills its workers. Returns how often it began, and what was done.

        A quorum queue would give the task of a dead worker to its free channels, too, and count it once for
        each. So there the task waits until others hold all other slots, except in its third run, which is alone."""
        self.channel.queue_declare(self.queue, durable=True, arguments={"x-queue-type": queue_type})
        self.channel.confirm_delivery()
        self.publish(*[b"%d" % n for n in range(7)], b"bomb", *[b"%d" % n for n in range(7, 49)])
        begun, armed, done = (os.path.join(self.folder.name, f"{what}-{queue_type}-{jobs}")
                              for what in ("begun", "armed", "done"))
        gate = Gate(self.folder.name)
        self.addCleanup(gate.close)
        other_slots = jobs - 1 if queue_type == "quorum" else 0
        command = f"""
            body=$(cat)
            if [ $body = bomb ]; then
                echo >>{begun}
                if [ $(wc -l <{begun}) -lt 3 ]; then
                    touch {armed}; head -c {other_slots} {gate.begun}; rm {armed}
                fi
                kill -9 $PPID; sleep 60
            fi
            if [ -e {armed} ]; then {gate.shell()}; fi
            echo $body >>{done}"""
        for _ in range(9):
            process = self.start("-j", str(jobs), "--exit-when-empty", self.queue, "--shell",
                                 command)
            _, err = process.communicate(timeout=worker_support.PATIENCE_S)
            if process.returncode != -signal.SIGKILL:
                break
        self.assertEqual(process.returncode, 1, err)
        with open(begun, encoding="ascii") as file, open(done, encoding="ascii") as rest:
            return len(file.readlines()), set(rest.read().split())

    def test_a_task_that_kills_its_workers_fails_and_no_other(self):
        for queue_type in ("classic", "quorum"):
            for jobs in (1, 4):
                with self.subTest(queue_type=queue_type, jobs=jobs):
                    begun, done = self.bombed(queue_type, jobs)
                    self.assertEqual(begun, 3)
                    self.assertEqual(done, {str(n) for n in range(49)})
                    self.assertEqual((self.count(), self.count(self.failed)), (0, 1))
                    _, properties, body = self.take(self.failed)
                    self.assertEqual(body, b"bomb")
                    self.assertEqual(properties.headers["task-error"],
                                     "crash: 3 runs ended without a result")
                    self.drop_queues()
                    self.setUp()

    def test_free_slots_can_cost_a_task_in_a_quorum_queue_a_run_but_not_its_last(self):
        self.channel.queue_declare(self.queue, durable=True, arguments={"x-queue-type": "quorum"})
        self.channel.confirm_delivery()
        self.publish(b"bomb")
        statuses = []
        while len(statuses) < 9 and 1 not in statuses:
            process = self.start("-j", "4", "--exit-when-empty", self.queue, "--shell", "kill -9 $PPID; sleep 60")
            process.communicate(timeout=worker_support.PATIENCE_S)
            statuses.append(process.returncode)
        self.assertIn(statuses, [[-signal.SIGKILL] * runs + [1] for runs in (2, 3)])
        self.assertEqual((self.count(), self.count(self.failed)), (0, 1))


class BrokenDeploy(RetryCase):
    def test_a_command_that_always_fails_does_not_use_up_the_tasks(self):
        count = 10_000 if LONG else 300
        self.given(*[b""] * count)
        begun, mended = (os.path.join(self.folder.name, each) for each in ("begun", "mended"))

        def begun_count():
            return os.path.getsize(begun) if os.path.exists(begun) else 0

        signal.alarm(1200)
        process = self.start("-j", "4", "--retry", "100ms*", "--exit-when-empty", self.queue,
                             "--shell", f"printf x >>{begun}; [ -e {mended} ]")
        while b"20 failures in a row: the circuit breaker is open; trying one task" not in process.stderr.readline():
            pass
        self.assertEqual(begun_count(), 20)
        for probe in range(1, 4):  # after 1, 2 and 4 s
            self.assertIn(b"failed", process.stderr.readline())
            self.assertEqual(begun_count(), 20 + probe)
        open(mended, "w", encoding="ascii").close()
        _, err = process.communicate(timeout=1000)
        self.assertEqual(process.returncode, 0, err)
        self.assertIn(b"a task has succeeded: the circuit breaker is closed; taking tasks again", err)
        self.assertIn(f"{count} ok, 23 retried, 0 failed".encode(), err)
        self.assertEqual(begun_count(), count + 23)

    def test_ordinary_failures_do_not_slow_it_down(self):
        for options, command, status in (
                (("--retry", "none"), "false", 1),
                (("--retry", "1s"), "[ $TASK_ATTEMPT = 2 ] || exit 75", 0)):
            with self.subTest(options=options):
                self.given(*[b""] * 30)
                err = self.finish(self.start("--exit-when-empty", *options, self.queue, "--shell",
                                             command), expect=status)[1]
                self.assertNotIn("failures in a row", err)

    def test_an_explicit_breaker_and_one_that_guards_dropped_tasks_count_every_failure(self):
        for options, limit, command in (
                (("--breaker", "3", "--retry", "none"), 3, "false"),
                (("--breaker", "3", "--retry", "1h"), 3, "exit 75"),
                (("--breaker", "3", "--retry", "none", "--failed-queue", "drop"), 3, "false"),
                (("--retry", "none", "--failed-queue", "drop"), 20, "false")):
            with self.subTest(options=options):
                self.given(*[b""] * 50)
                process = self.start("--exit-when-idle", "20s", *options, self.queue, "--shell", command)
                self.hear(process, f"{limit} failures in a row")
                process.send_signal(signal.SIGINT)
                self.finish(process, expect=130)
                self.assertGreaterEqual(self.channel.queue_purge(self.queue).method.message_count, 45 - limit)

    def test_old_tasks_that_fail_again_hold_up_no_new_one(self):
        self.given(*[b"bad"] * 20)
        self.publish(*[b"bad"] * 20, headers={"task-attempt": 1})
        self.publish(b"good")
        begun = time.monotonic()
        process = self.start("--retry", "1h*", self.queue, "grep", "good")
        self.hear(process, "20 failures in a row")
        self.hear(process, "a task has succeeded")
        self.assertLess(time.monotonic() - begun, 20)

    def test_an_open_breaker_holds_up_no_stop(self):
        self.given(*[b""] * 9)
        process = self.start("--breaker", "1", "--retry", "1h", self.queue, "false")
        for _ in range(5):
            self.hear(process, "failed")
        process.send_signal(signal.SIGTERM)  # in the longest pause, of 10 s
        self.assertEqual(process.wait(timeout=9), 1)

    def test_a_worker_that_ends_while_all_fails_says_so(self):
        self.given(b"1", b"2", b"3")
        process = self.start("--breaker", "2", "--retry", "1h", self.queue, "false")
        while b"2 failures in a row" not in process.stderr.readline():
            pass
        process.send_signal(signal.SIGTERM)
        _, err = self.finish(process, expect=1)
        self.assertIn("exiting while every task is failing", err)
        self.until_count(1)


if __name__ == "__main__":
    worker_support.main()
