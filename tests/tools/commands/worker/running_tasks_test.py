#!/usr/bin/env python3
"""taskwire worker on a real broker: it runs every task once, and keeps failed ones."""
import json
import os
import shutil
import signal
import subprocess

import pika

import worker_support
from admin_support import WITHIN
from harness.paths import PRODUCER, TASKWIRE
from worker_support import Gate, WorkerCase, until, until_childless


class Bodies(WorkerCase):
    def test_every_line_arrives_once(self):
        count = 10_000 if os.environ.get("TASKWIRE_SANITIZE") else 100_000  # such builds are much slower
        lines = "".join(f"{n}\n" for n in range(count))
        subprocess.run([*PRODUCER, "-q", "--url", self.broker, "--create",
                        self.queue], input=lines, text=True, check=True, timeout=60)
        out, err = self.finish_backlog(self.start("--exit-when-empty", "-j", "2", self.queue), 0)
        # Not assertEqual, which would take hours for the differences of such lists.
        self.assertTrue(sorted(map(int, out.split())) == list(range(count)))
        self.assertEqual(self.count(), 0)
        self.assertIn(f"{count} written in ", err)

    def test_bodies_are_binary_and_end_with_nul(self):
        self.given(b"a\nb", b"", b"\xff\x00")
        out, _ = self.work("--exit-when-empty", "-0", self.queue)
        self.assertEqual(out, b"a\nb\0\0\xff\x00\0")

    def test_an_unread_pipe_costs_neither_the_connection_nor_a_body(self):
        self.given(*[b"x" * 1000] * 300)
        process = self.start("--heartbeat", "1s", "--exit-when-empty", self.queue)
        # More than two heartbeats: the broker would close the connection of a worker stuck in
        # write().
        with self.assertRaises(subprocess.TimeoutExpired):
            process.wait(timeout=4)
        out, _ = self.finish(process, expect=0)
        self.assertEqual(len(out), 300 * 1001)

    def test_a_reader_that_goes_away_ends_it_and_the_rest_stays(self):
        self.given(*[b"%06d" % n * 1000 for n in range(200)])
        process = self.start("--exit-when-empty", self.queue)
        process.stdout.read(1)
        process.stdout.close()
        self.assertEqual(process.wait(timeout=worker_support.PATIENCE_S), 128 + signal.SIGPIPE)
        with process.stderr:
            self.assertEqual(process.stderr.read().decode().count("\n"), 1)  # the summary
        until(lambda: self.count() > 150, "more than 150 messages that came back")

    def test_max_tasks_takes_no_more(self):
        self.given(b"1", b"2", b"3", b"4", b"5")
        out, _ = self.work("--max-tasks", "3", self.queue)
        self.assertEqual(out, b"1\n2\n3\n")
        self.until_count(2)


class Heartbeats(WorkerCase):
    def test_a_child_that_keeps_the_core_busy_costs_no_connection(self):
        """The broker closes after 6 s without a heartbeat; TASKWIRE_TEST_LONG=1 makes it 90 s."""
        busy_s = 90 if os.environ.get("TASKWIRE_TEST_LONG") == "1" else 8
        core = min(os.sched_getaffinity(0))
        self.given(b"busy")
        process = self.start(
            "-v", "--heartbeat", "2s", "--once", self.queue, "sh", "-c",
            f"echo begun; end=$(($(date +%s) + {busy_s})); while [ $(date +%s) -lt $end ]; do "
            "i=0; while [ $i -lt 100000 ]; do i=$((i + 1)); done; done; echo $TASK_REDELIVERED",
            preexec_fn=lambda: os.sched_setaffinity(0, {core}))
        out, err = process.communicate(timeout=busy_s + worker_support.PATIENCE_S)
        self.assertEqual(process.returncode, 0, err)
        self.assertEqual(out, b"begun\n0\n")
        self.assertNotIn(b"lost", err)
        self.assertEqual(self.count(), 0)


class Commands(WorkerCase):
    def test_a_body_reaches_stdin_unchanged(self):
        body = bytes(range(256)) * 300 + b"\0"
        self.given(body)
        out, _ = self.work("--once", self.queue, "cat")
        self.assertEqual(out, body)

    def test_the_child_is_told_of_its_task(self):
        self.given(b"body", message_id="m-1", type="resize",
                   headers={"taskwire-sequence": 5, "colour": "blue", "n": 7})
        out, _ = self.work(
            "--once", self.queue, "sh", "-c",
            'echo "$TASK_ID $TASK_ATTEMPT $TASK_REDELIVERED $TASK_QUEUE $TASK_TYPE $TASK_SLOT '
            '$TASK_H_COLOUR" "$@"; cat <&3', "sh", "{}", "{id}", "{attempt}", "-j")
        line, metadata = out.decode().split("\n", 1)
        self.assertEqual(line, f"m-1 1 0 {self.queue} resize 1 blue body m-1 1 -j")
        told = json.loads(metadata)
        self.assertEqual(told["headers"], {"colour": "blue", "n": 7})
        self.assertEqual(told["body_size"], 4)

    def test_the_broker_s_url_is_not_the_child_s(self):
        self.given(b"")
        env = {**os.environ, "AMQP_URL": "amqp://u:secret@h", "TASKWIRE_URL": "amqp://u:secret@h"}
        out, _ = self.work("--once", self.queue, "env", env=env)
        self.assertNotIn(b"secret", out)

    def test_the_broker_s_url_is_passed_on_if_that_is_wanted(self):
        self.given(b"task")
        self.work("--once", "--pass-url", self.queue, *PRODUCER, "-q", self.queue,
                  "{}, again")
        self.assertEqual(self.take()[2], b"task, again")

    def test_a_task_is_not_done_before_its_output_is_taken(self):
        self.given(b"task")
        process = self.start("-v", self.queue, "--shell", "head -c 200000 /dev/zero; echo end >&2")
        while b"end\n" not in process.stderr.readline():
            pass
        until_childless(process)
        # The roll call is a round trip, so the worker has handled the command's end when it answers.
        status = subprocess.run([TASKWIRE, "status", "--json", *WITHIN, "--url", self.broker, self.queue],
                                capture_output=True, check=True, timeout=worker_support.PATIENCE_S)
        self.assertEqual(json.loads(status.stdout)["running"], 1)
        process.send_signal(signal.SIGKILL)
        self.until_count(1)

    def test_an_id_names_a_file_where_the_user_wants_it(self):
        self.declare()
        for message_id in ("../outside/evil", "-rf", ".", "", ""):
            self.publish(b"", message_id=message_id)
        folder = os.path.join(self.folder.name, "inside")
        os.mkdir(folder)
        self.work("--exit-when-empty", self.queue, "sh", "-c", 'cat >"$1"; cd "$2"; cat >$TASK_ID.gz',
                  "sh", folder + "/{id}", folder)
        names = set(os.listdir(folder))
        known = {"%2E.%2Foutside%2Fevil", "%2Drf", "%2E"}
        self.assertLess(known | {name + ".gz" for name in known}, names)
        self.assertEqual(len(names), 10)

    def test_without_stdin_stdout_and_stderr(self):
        self.given(b"1", b"2")
        closed = ["sh", "-c", 'exec "$@" <&- >&- 2>&-', "sh"]
        for arguments, expect in ((["--once", self.queue, "cat"], 0), (["--once", self.queue], 64)):
            done = subprocess.run([*closed, *self.command(*arguments)], check=False,
                                  timeout=worker_support.PATIENCE_S)
            self.assertEqual(done.returncode, expect)
        self.assertEqual(self.count(), 1)

    def test_a_line_of_shell(self):
        self.given(b"abc")
        out, _ = self.work("--once", self.queue, "--shell", "tr a-c A-C; echo $TASK_QUEUE")
        self.assertEqual(out.decode(), f"ABC{self.queue}\n")

    def test_a_busy_slot_gets_nothing_more(self):
        gate = Gate(self.folder.name)
        self.given(b"slow", *[b"quick"] * 9)
        process = self.start("--exit-when-empty", "-j", "2", self.queue, "--shell",
                             f'[ $(cat) = quick ] || {{ {gate.shell()}; }}; echo $TASK_SLOT')
        gate.await_begun()
        quick = [process.stdout.readline() for _ in range(9)]
        self.assertEqual(len(set(quick)), 1)
        gate.let_go()
        out, _ = self.finish(process, expect=0)
        self.assertEqual({b"1\n", b"2\n"}, {out, quick[0]})

    def test_two_tasks_may_be_alike(self):
        gate = Gate(self.folder.name)
        self.given(b"twin", b"twin", message_id="m-1", timestamp=1)
        for _ in range(2):
            self.channel.basic_get(self.queue)
        self.channel.basic_recover(requeue=True)  # so that they come redelivered
        process = self.start("--exit-when-empty", "-j", "2", self.queue, "--shell", gate.shell())
        gate.await_begun(2)
        gate.let_go(2)
        _, err = self.finish(process, expect=0)
        self.assertIn("2 ok, 0 failed, 0 returned", err)

    def test_a_killed_worker_takes_its_child_along_and_the_task_runs_elsewhere(self):
        gate = Gate(self.folder.name)
        self.given(b"task")
        pid_file = os.path.join(self.folder.name, "pid")
        process = self.start(self.queue, "--shell", f"echo $$ >{pid_file}; {gate.shell()}")
        gate.await_begun()
        with open(pid_file, encoding="ascii") as file:
            pid = int(file.read())
        process.send_signal(signal.SIGKILL)
        until(lambda: not os.path.exists(f"/proc/{pid}") or
              open(f"/proc/{pid}/stat", encoding="ascii").read().split()[2] == "Z", "its end")
        out, _ = self.work("--once", self.queue, "--shell", 'echo "$TASK_REDELIVERED $(cat)"')
        self.assertEqual(out, b"1 task\n")

    def test_a_queue_of_other_arguments_is_used_as_it_is(self):
        self.channel.queue_declare(self.queue, durable=self.version >= (4, 3),  # 4.3 has no transient ones
                                   arguments={"x-max-length": 5, "x-queue-type": "classic"})
        self.publish(b"task")
        out, err = self.work("--exit-when-empty", self.queue, "cat")
        self.assertEqual(out, b"task")
        self.assertNotIn("created", err)

    def test_a_missing_queue_is_created_and_keeps_what_it_is_given(self):
        _, err = self.work("--create", "--exit-when-empty", self.queue, "cat")
        self.assertIn(f"created queue '{self.queue}', and '{self.failed}'", err)
        self.publish(b"task")
        self.until_count(1)
        # Both drop nothing, and dead-letter at least once: otherwise the broker refuses these
        # declarations.
        safe = {"x-queue-type": "quorum", "x-dead-letter-exchange": "",
                "x-overflow": "reject-publish", "x-dead-letter-strategy": "at-least-once"}
        self.channel.queue_declare(self.queue, durable=True, arguments={
            **safe, "x-dead-letter-routing-key": self.failed})
        unlimited = {} if self.version < (4, 0) else {"x-delivery-limit": -1}
        self.channel.queue_declare(self.failed, durable=True, arguments={
            **safe, **unlimited, "x-dead-letter-routing-key": self.failed + ".dropped"})


class Failures(WorkerCase):
    def test_a_failed_task_is_kept_with_the_reason(self):
        self.given(b"bad", message_id="m-7", expiration="600000", content_type="text/plain",
                   headers={"colour": "blue", "CC": ["elsewhere"], "x-death": [{"count": 1}]})
        _, err = self.work("--exit-when-empty", "--retry", "none", self.queue, "--shell",
                           "echo first >&2; echo out of paper >&2; exit 3", expect=1)
        self.assertIn(f"task m-7 failed: exit status 3: out of paper; moved to {self.failed}", err)
        self.assertIn(f"0 ok, 1 failed ({self.failed}), 0 returned", err)
        self.assertEqual(self.count(), 0)
        _, properties, body = self.take(self.failed)
        self.assertEqual(body, b"bad")
        self.assertEqual(properties.message_id, "m-7")
        self.assertEqual(properties.content_type, "text/plain")
        self.assertEqual(properties.delivery_mode, 2)
        self.assertIsNone(properties.expiration)
        headers = properties.headers
        history = headers.pop("task-history")
        for varying in ("taskwire-sequence", "task-host", "task-failed-at", "task-first-failed-at"):
            del headers[varying]
        headers.pop("x-delivery-count", None)  # the broker's own
        self.assertEqual(headers, {
            "colour": "blue", "task-attempt": 1, "task-exit": 3, "task-exchange": "",
            "task-queue": self.queue,
            "task-error": "exit status 3: out of paper", "task-routing-key": self.queue,
            "task-stderr": "first\nout of paper\n"})
        self.assertRegex(history, r"^[0-9-]{10}T[0-9:]{8}Z \S+ attempt 1: exit status 3: out of paper\n$")

    def test_the_attempt_counts_on(self):
        self.given(b"", headers={"task-attempt": 4})
        out, _ = self.work("--once", "--max-attempts", "5", self.queue, "--shell",
                           "echo $TASK_ATTEMPT $TASK_MAX_ATTEMPTS $TASK_LAST_ATTEMPT; exit 1",
                           expect=1)
        self.assertEqual(out, b"5 5 1\n")
        _, properties, _ = self.take(self.failed)
        self.assertEqual(properties.headers["task-attempt"], 5)
        self.assertRegex(properties.message_id, "^[0-9a-f]{8}-[0-9a-f]{4}-7")

    def test_a_task_that_kills_its_workers_fails_alone(self):
        """Its neighbours die with it twice; then it runs alone, once they are back in the queue:
        that takes its time, since they are large."""
        self.channel.queue_declare(self.queue, durable=True, arguments={"x-queue-type": "quorum"})
        filling = b" " * (4 << 20)
        self.publish(b"1" + filling, b"bomb", b"2" + filling, b"3" + filling)
        fuse, others = Gate(self.folder.name), Gate(self.folder.name)
        ends = []
        while not ends or ends[-1] == -signal.SIGKILL:
            self.assertLess(len(ends), 4)
            process = self.start(
                "-j", "4", "--exit-when-empty", self.queue, "--shell", "body=$(head -c 4); "
                "[ $((TASK_H_TASK_CRASHES + TASK_H_X_DELIVERY_COUNT)) = 2 ] || "
                f"if [ $body = bomb ]; then {fuse.shell()}; "
                f"else {others.shell()}; fi; [ $body != bomb ] || kill -KILL $PPID")
            if len(ends) < 2:
                fuse.await_begun()
                others.await_begun(3)
                fuse.let_go()
            _, err = process.communicate(timeout=worker_support.PATIENCE_S)
            ends.append(process.returncode)
        self.assertEqual(ends[-1], 1, err)
        self.assertIn(b"crash: 3 runs ended without a result", err)
        self.assertEqual((self.count(), self.count(self.failed)), (0, 1))
        self.assertEqual(self.take(self.failed)[2], b"bomb")

    def test_a_task_at_the_delivery_limit_is_in_the_failed_queue_once(self):
        """The library's own copy would be a second one, since the queue dead-letters there."""
        self.given(b"task")
        for _ in range(20):
            self.until_count(1)
            self.channel.basic_reject(self.channel.basic_get(self.queue)[0].delivery_tag)
        self.until_count(1)
        self.work("--once", "--retry", "none", self.queue, "false", expect=1)
        self.assertEqual((self.count(), self.count(self.failed)), (0, 1))

    def test_a_count_that_another_queue_made_is_no_crash(self):
        self.given(b"task", headers={"x-delivery-count": 9})
        out, _ = self.work("--once", self.queue, "--shell", "cat; echo $TASK_H_TASK_CRASHES")
        self.assertEqual(out, b"task\n")

    def test_a_task_that_takes_too_long_is_terminated(self):
        self.given(b"")
        self.work("--once", "--retry", "none", "--timeout", "1s", "--kill-after", "300ms",
                  self.queue, "--shell",
                  "trap '' TERM; while :; do sleep 0.05; done", expect=1)
        _, properties, _ = self.take(self.failed)
        self.assertRegex(properties.headers["task-error"], "^timeout after ")
        self.assertEqual(properties.headers["task-exit"], 128 + signal.SIGKILL)

    def test_a_command_that_cannot_be_executed_eats_no_tasks(self):
        script = os.path.join(self.folder.name, "deletes-itself")
        with open(script, "w", encoding="ascii") as file:
            file.write('#!/bin/sh\nrm "$0"\n')
        os.chmod(script, 0o755)
        self.given(b"1", b"2", b"3")
        _, err = self.work(self.queue, script, expect=78)
        self.assertIn(f"'{script}': cannot execute: No such file or directory", err)
        self.until_count(2)

    def test_a_command_that_is_being_replaced_is_awaited(self):
        script = shutil.copy("/bin/cat", self.folder.name)
        self.given(b"1")
        process = self.start("--max-tasks", "2", self.queue, script, bufsize=0)
        self.assertEqual(process.stdout.read(1), b"1")
        os.remove(script)
        self.publish(b"2")
        self.hear(process, "No such file or directory; trying again")
        shutil.copyfile("/bin/cat", script)
        self.hear(process, "Permission denied; trying again")
        os.chmod(script, 0o755)
        out, err = self.finish(process, expect=0)
        self.assertEqual(out, b"2")
        self.assertIn("2 ok, 0 failed, 0 returned", err)

    def test_it_does_not_claim_to_wait_for_commands_that_cannot_be_executed(self):
        script = shutil.copy("/bin/true", self.folder.name)
        self.declare()
        process = self.start("-j", "4", self.queue, script)
        until(lambda: self.channel.queue_declare(self.queue, passive=True).method.consumer_count == 4, "its consumers")
        os.remove(script)
        os.symlink(script, script)  # the worker would wait for a command that is only missing
        process.send_signal(signal.SIGSTOP)  # so that all slots start at once
        self.publish(*[b"task"] * 4)
        self.until_count(0)
        process.send_signal(signal.SIGCONT)
        self.assertNotIn("waiting for", self.finish(process, expect=78)[1])
        self.until_count(4)

    def test_a_mistyped_command_creates_no_queue(self):
        _, err = self.work(self.queue, "no-such-program", expect=78)
        self.assertIn("'no-such-program': cannot execute: No such file or directory", err)
        _, err = self.work("--log-format", "json", self.queue, "no-such-program", expect=78)
        self.assertIn('"level":"error"', err)
        self.assertFalse(self.exists(self.queue) or self.exists(self.failed))

    def test_a_failed_queue_that_refuses_keeps_the_task_where_it_is(self):
        self.given(b"bad")
        self.channel.queue_declare(self.failed, durable=True,
                                   arguments={"x-max-length": 0, "x-overflow": "reject-publish"})
        for options in ([], ["--drain-timeout", "100ms"]):
            with self.subTest(options):
                process = self.start("--retry", "none", *options, self.queue, "false")
                line = process.stderr.readline().decode()
                self.assertIn(f"cannot move a task to {self.failed} yet: nacked", line)
                self.assertEqual(self.count(), 0)
                process.send_signal(signal.SIGTERM)
                self.hear(process, "waiting for 1 task")
                _, err = self.finish(process, expect=75)  # one signal is enough
                self.assertIn("0 ok, 0 failed, 1 returned", err)
                self.until_count(1)

    def test_a_failed_queue_that_is_full_once_more_is_told_once_more(self):
        self.given(b"1", b"2", b"3")
        self.channel.queue_declare(self.failed, durable=True, arguments={
            "x-max-length": 1, "x-overflow": "reject-publish"})
        process = self.start("--retry", "none", self.queue, "false")
        self.hear(process, "cannot move a task to")
        self.take(self.failed)
        self.hear(process, f"moved to {self.failed}")
        signal.alarm(20)
        self.hear(process, "cannot move a task to")
        process.send_signal(signal.SIGTERM)
        self.assertEqual(process.wait(timeout=10), 75)  # a service manager waits no longer

    def test_a_failed_queue_that_is_deleted_is_made_anew(self):
        self.given(b"1")
        process = self.start("--retry", "none", self.queue, "false")
        self.assertIn(f"moved to {self.failed}", process.stderr.readline().decode())
        self.channel.queue_delete(self.failed)
        self.publish(b"2")
        self.assertIn(f"cannot move a task to {self.failed} yet: returned",
                      process.stderr.readline().decode())
        self.assertIn(f"moved to {self.failed}", process.stderr.readline().decode())
        self.assertEqual(self.take(self.failed)[2], b"2")
        process.send_signal(signal.SIGTERM)
        self.finish(process, expect=0)

    def test_a_task_whose_headers_fill_a_frame_is_kept_and_blocks_no_slot(self):
        self.addCleanup(self.channel.queue_delete, self.rung(100))
        empty = pika.BasicProperties(headers={"large": ""}, delivery_mode=2)
        size_max = 131_072 - 8 - 12 - len(b"".join(empty.encode()))  # less the frame's and the header's own
        for room, attempts in ((30, 1), (100, 2), (200, 2)):  # the publisher adds a header of 27 bytes
            with self.subTest(room=room):
                headers = {"large": "x" * (size_max - room)}
                self.given(b"bad", headers=headers, delivery_mode=2)
                self.publish(b"good")
                out, err = self.work("--retry", "100ms", "--max-tasks", str(attempts + 1), self.queue,
                                     "sh", "-c", 'echo "$0"; [ "$0" = good ]', "{}", expect=1)
                self.assertEqual(sorted(out.split()), [b"bad"] * attempts + [b"good"])
                self.assertIn("lacks some of the worker's task-* headers", err)
                self.until_count(1, self.failed)
                _, properties, body = self.take(self.failed)
                self.assertEqual((body, properties.headers["large"]), (b"bad", headers["large"]))

    def test_a_task_whose_headers_exceed_a_frame_stops_the_worker_and_stays(self):
        self.given(b"task", headers={"large": "x" * 10_000})
        _, err = self.work(self.queue, "false", expect=78, url=self.broker + "?frame_max=8192")
        self.assertIn("its headers are larger than an AMQP frame", err)
        self.until_count(1)

    def test_a_copy_with_large_headers_goes_without_stderr(self):
        """A frame has room only for the task's own headers and the reason."""
        self.given(b"task", headers={"large": "x" * 128_000})
        self.work("--once", "--retry", "none", self.queue, "--shell", "head -c 4096 <(yes) >&2; exit 1", expect=1)
        headers = self.take(self.failed)[1].headers
        self.assertEqual(len(headers["large"]), 128_000)
        self.assertEqual(headers["task-error"], "exit status 1: y")
        self.assertNotIn("task-stderr", headers)


if __name__ == "__main__":
    worker_support.main()
