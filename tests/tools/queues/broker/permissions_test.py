#!/usr/bin/env python3
"""taskwire worker for users with few rights."""
import os
import re
import signal
import subprocess

import worker_support
from harness.paths import BROKER_DIR, BROKER_SH, PRODUCER, TASKWIRE
from worker_support import Gate, WorkerCase, until

USER = "limited"


class RightsCase(WorkerCase):
    def allow(self, configure, write, read):
        """Connects from now on as a user with these rights: patterns of names."""
        rights = ", ".join(f'<<"{each}">>' for each in (configure, write, read))
        subprocess.run([BROKER_SH, "ctl", BROKER_DIR, "-q", "eval", f"""
            catch rabbit_auth_backend_internal:add_user(<<"{USER}">>, <<"secret">>, <<"test">>),
            rabbit_auth_backend_internal:set_permissions(<<"{USER}">>, <<"/">>, {rights},
                <<"test">>).""".replace("\\", "\\\\")], check=True, stdout=subprocess.DEVNULL)
        self.broker = self.broker.replace("guest:guest", f"{USER}:secret")


class Printed(RightsCase):
    """With what `topology --print ctl` prints, and no more."""
    rungs_ms = (1_000, 10_000, 60_000, 600_000, 3_600_000, 21_600_000, 86_400_000)

    def tool(self, program, *arguments):
        done = subprocess.run([program, *arguments], check=True, text=True, timeout=60,
                              stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                              stderr=subprocess.PIPE, env={**os.environ, "AMQP_URL": self.broker})
        return done.stdout

    def obey(self, script):
        """An administrator runs it, with the line that is a comment."""
        ctl = f'rabbitmqctl() {{ "{BROKER_SH}" ctl "{BROKER_DIR}" "$@" </dev/null; }}\n'
        subprocess.run(["sh", "-euc", ctl + re.sub("(?m)^# rabbitmqctl", "rabbitmqctl", script)],
                       check=True, env={**os.environ, "TMPDIR": BROKER_DIR}, stdout=subprocess.DEVNULL)
        until(lambda: self.exists(self.rung(86_400_000)), "the import")

    def test_every_function_works(self):
        signal.alarm(8 * worker_support.PATIENCE_S)  # rabbitmqctl is slow on a busy machine
        self.allow("^$", "^$", "^$")
        self.obey(self.tool(TASKWIRE, "topology", self.queue, "--print", "ctl"))
        self.runs_a_batch()
        self.keeps_failed_tasks()
        self.inspects_and_steers()
        if self.version < (4, 3):  # later ones wait for as long as we want
            self.takes_a_lease()
        self.schedules_a_run()
        self.allow("^$", r"^amq\.default$", r"\.schedule$")  # enough once the state queue exists
        self.schedules_a_run()

    def test_bindings(self):
        signal.alarm(8 * worker_support.PATIENCE_S)
        self.declare()
        bind = [self.queue, "--bind", f"amq.topic:{self.queue}"]
        for write, missing in (("^$", "write permission for queue"),
                               (".*", "read permission for exchange")):
            self.allow("^$", write, "^$")
            with self.assertRaises(subprocess.CalledProcessError) as refusal:
                self.tool(*PRODUCER, "--create", *bind)
            self.assertEqual(refusal.exception.returncode, 77)
            self.assertIn(missing, refusal.exception.stderr)
        self.obey(self.tool(TASKWIRE, "topology", *bind, "--print", "ctl"))
        until(lambda: self.channel.basic_publish("amq.topic", self.queue, b"") or self.count(),
              "the imported binding")
        self.tool(*PRODUCER, "--create", *bind)

    def runs_a_batch(self):
        self.tool(*PRODUCER, self.queue, "now")
        self.tool(*PRODUCER, "--delay", "1s", self.queue, "later")
        out, err = self.work("--exit-when-empty", "--retry", "1s", self.queue, "--shell",
                             "echo $(cat) $TASK_ATTEMPT; [ $TASK_ATTEMPT = 2 ]")
        self.assertEqual(sorted(out.decode().splitlines()),
                         ["later 1", "later 2", "now 1", "now 2"])
        self.assertIn("2 ok, 2 retried, 0 failed", err)

    def keeps_failed_tasks(self):
        self.tool(*PRODUCER, self.queue, "task")
        self.work("--once", "--retry", "none", self.queue, "false", expect=1)
        self.assertIn("exit status 1", self.tool(TASKWIRE, "failed", self.queue))
        self.tool(TASKWIRE, "failed", self.queue, "retry", "all")
        self.work("--once", self.queue, "true")

    def schedules_a_run(self):
        self.addCleanup(self.channel.queue_delete, self.queue + ".schedule")
        scheduler = subprocess.Popen([TASKWIRE, "schedule", "--url", self.broker, "@every 1s", self.queue],
                                     stderr=subprocess.PIPE)
        self.addCleanup(self.end, scheduler)
        self.hear(scheduler, "published")
        scheduler.kill()
        scheduler.communicate()

    def inspects_and_steers(self):
        self.tool(TASKWIRE, "pause", self.queue)
        self.tool(TASKWIRE, "producer", self.queue, "a", "b")
        worker = self.start(self.queue, "true")
        until(lambda: "is paused" in self.tool(TASKWIRE, "status", self.queue), "the worker's answer")
        self.until_count(2)
        self.assertIn("ready 2", self.tool(TASKWIRE, "top", "-n", "1", self.queue))
        self.assertEqual(self.tool(TASKWIRE, "peek", "--json", self.queue).count("\n"), 2)
        self.tool(TASKWIRE, "move", "-n", "1", self.queue, self.failed)
        worker.terminate()
        self.assertIn("0 ok", self.finish(worker, 0)[1])
        self.tool(TASKWIRE, "purge", "--all", "-y", self.queue)
        self.tool(TASKWIRE, "resume", self.queue)

    def test_a_command_names_the_permission_that_it_lacks(self):
        self.given(b"task")
        self.allow("^$", f"^{self.queue}$", "^$")
        for arguments, missing in ((["pause"], "configure"), (["resume"], "configure"), (["peek"], "read"),
                                   (["purge", "-y"], "read"), (["move", self.queue, "--to-url", self.broker], "read")):
            with self.subTest(arguments[0]), self.assertRaises(subprocess.CalledProcessError) as refusal:
                self.tool(TASKWIRE, *arguments, self.queue)
            self.assertEqual(refusal.exception.returncode, 77, refusal.exception.stderr)
            self.assertIn(f"{missing} permission", refusal.exception.stderr)
        self.assertEqual(self.count(), 1)

    def test_a_reader_can_wait_but_not_delete(self):
        self.declare()
        self.allow("^$", "^$", ".*")
        self.tool(TASKWIRE, "wait", self.queue)
        self.publish(b"task")
        with self.assertRaises(subprocess.CalledProcessError) as refusal:
            self.tool(TASKWIRE, "delete", "-y", self.queue)
        self.assertEqual((refusal.exception.returncode, self.count()), (77, 1))

    def takes_a_lease(self):
        gate = Gate(self.folder.name)
        self.tool(*PRODUCER, self.queue, "task")
        process = self.start("-v", "--ack-deadline", "1s", "--lease", "5s", self.queue, "--shell",
                             gate.shell())
        gate.await_begun()
        lease = next(re.search("only '(.*)' has the task now", line.decode())
                     for line in process.stderr if b"has the task now" in line)[1]
        gate.let_go()
        until(lambda: not self.exists(lease), "the end of the lease")
        process.send_signal(signal.SIGTERM)
        _, err = self.finish(process, expect=0)
        self.assertIn("1 ok, 0 failed, 0 returned", err)


class Missing(RightsCase):
    def test_an_end_that_cannot_be_seen_ends_it_with_the_missing_right(self):
        """From RabbitMQ 4.3 on, who has no right on a queue may not ask how long it is."""
        self.given(b"task")
        self.allow("^$", r"^amq\.default$", f"^{self.queue}$")
        is_blind = self.version >= (4, 3)
        out, err = self.work("--exit-when-empty", "--retry", "100ms", self.queue, "cat",
                             expect=77 if is_blind else 0)
        self.assertEqual(out, b"task")
        missing = f"no configure permission for queue '{self.queue}.retry.100'"
        self.assertEqual(missing in err, is_blind, err)

    def test_without_rungs_failed_tasks_are_kept(self):
        self.given(b"1", b"2")
        self.channel.queue_declare(self.failed, durable=True)
        self.allow("^$", ".*", ".*")
        _, err = self.work("--max-tasks", "2", "--retry", "100ms,200ms", self.queue, "false",
                           expect=1)
        self.assertEqual(err.count("cannot be retried"), 1, err)
        self.assertIn(f"has no configure permission for queue '{self.rung(100)}'", err)
        self.assertIn(f"taskwire topology --print ctl {self.queue}", err)
        self.assertEqual(err.count(f"moved to {self.failed}\n"), 2, err)
        self.assertIn("0 ok, 2 failed", err)
        self.assertEqual(self.take(self.failed)[1].headers["task-attempt"], 1)

    def test_who_may_only_read_lists_a_quorum_queue_only_unchecked(self):
        self.given(b"task")
        self.channel.queue_declare(self.failed, durable=True, arguments={"x-queue-type": "quorum"})
        self.channel.basic_publish("", self.failed, b"task")
        self.allow("^$", "^$", ".*")
        for options, status, text in (([], 77, "(?s)no write permission.*no task was read.*--unchecked"),
                                      (["--unchecked"], 0, "1 of 1"), (["--failed-queue", self.queue], 0, "1 of 1")):
            done = subprocess.run([TASKWIRE, "failed", "--url", self.broker, self.queue, "ls", *options],
                                  capture_output=True, text=True, timeout=worker_support.PATIENCE_S)
            self.assertEqual(done.returncode, status, done.stderr)
            self.assertRegex(done.stderr, text)

    def test_who_may_only_read_works_until_a_task_fails(self):
        self.given(b"1", b"2")
        self.allow("^$", "^$", ".*")
        refusal = f"user '{USER}' has no write permission for exchange"
        self.assertEqual(self.work("--once", self.queue, "cat")[0], b"1")
        _, err = self.work(self.queue, "false", expect=77)
        self.assertIn(f"taskwire worker: {refusal}", err)
        self.assertIn("0 ok, 0 failed, 1 returned", err)
        self.until_count(1)


if __name__ == "__main__":
    worker_support.main()
