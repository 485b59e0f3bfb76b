#!/usr/bin/env python3
"""Faults around taskwire worker: slow readers, signals to its commands, a machine short of
resources, a stream in place of a queue."""
import os
import resource
import shutil
import signal
import subprocess
import time
import unittest

import worker_support
from harness.paths import BROKER_DIR, BROKER_SH, PRODUCER, TASKWIRE, WORKER
from worker_support import Gate, WorkerCase


class StalledReader(WorkerCase):
    def test_stderr_that_nobody_reads_costs_neither_the_connection_nor_a_run(self):
        runs = os.path.join(self.folder.name, "runs")
        reader, writer = os.pipe()
        self.addCleanup(os.close, reader)
        self.given(b"task")
        process = self.start("--heartbeat", "1s", self.queue, "--shell",
                             f"echo run >>{runs}; head -c 200000 <(yes x) >&2", stderr=writer)
        os.close(writer)
        # More than two heartbeats: the broker would close the connection of a worker stuck in
        # write().
        with self.assertRaises(subprocess.TimeoutExpired):
            process.wait(timeout=4)
        process.send_signal(signal.SIGTERM)
        self.finish(process, expect=0)
        with open(runs, encoding="ascii") as file:
            self.assertEqual(file.read(), "run\n")
        self.assertEqual(self.count(), 0)


class OthersSignals(WorkerCase):
    def begin(self, *arguments):
        """A worker whose task runs; returns it and the command's process id."""
        self.gate = Gate(self.folder.name)
        pid_file = os.path.join(self.folder.name, "pid")
        self.given(b"task")
        process = self.start(*arguments, self.queue, "--shell",
                             f"echo $$ >{pid_file}; {self.gate.shell()}")
        self.gate.await_begun()
        with open(pid_file, encoding="ascii") as file:
            return process, int(file.read())

    def handed_back(self, process):
        _, err = self.finish(process, expect=75)
        self.assertIn("0 ok, 0 failed, 1 returned", err)
        self.until_count(1)
        self.channel.queue_purge(self.queue)

    def test_a_stop_of_the_whole_service_fails_no_task(self):
        for number in (signal.SIGTERM, signal.SIGHUP):
            with self.subTest(number):
                process, command = self.begin()
                os.kill(command, number)
                process.send_signal(number)
                self.handed_back(process)
                process, command = self.begin()
                process.send_signal(number)
                self.assertIn(b"waiting for 1 task (", process.stderr.readline())
                os.kill(command, number)
                self.handed_back(process)

    def test_a_signal_for_the_command_alone_fails_its_task(self):
        process, command = self.begin("--once", "--retry", "none")
        os.kill(command, signal.SIGTERM)
        _, err = self.finish(process, expect=1)
        self.assertIn("failed: signal 15 (Terminated)", err)


class EndNotReached(WorkerCase):
    def interrupted(self, number, *arguments, expect):
        gate = Gate(self.folder.name)
        self.given(b"1", b"2", b"3")
        process = self.start(*arguments, self.queue, "--shell", gate.shell())
        gate.await_begun()
        process.send_signal(number)
        process.stderr.readline()
        gate.let_go()
        _, err = self.finish(process, expect=expect)
        self.assertIn("1 ok, 0 failed, 0 returned", err)
        self.channel.queue_purge(self.queue)

    def test_work_is_left(self):
        self.interrupted(signal.SIGTERM, "--exit-when-empty", expect=75)
        self.interrupted(signal.SIGHUP, "--max-tasks", "2", expect=75)
        self.interrupted(signal.SIGINT, "--exit-when-empty", expect=130)
        self.interrupted(signal.SIGTERM, "--once", expect=0)  # that task was the one

    def test_no_broker_was_reached(self):
        port = subprocess.check_output([BROKER_SH, "free-port"], text=True).strip()
        for number, arguments, expect in [(signal.SIGTERM, ["--once"], 75),
                                          (signal.SIGTERM, [], 0), (signal.SIGINT, [], 130),
                                          (signal.SIGTERM, ["--max-time", "1h"], 0)]:
            with self.subTest(number=number, arguments=arguments):
                process = self.start("-u", f"amqp://127.0.0.1:{port}/", *arguments, self.queue)
                self.assertIn(b"trying again", process.stderr.readline())
                process.send_signal(number)
                self.finish(process, expect=expect)
        process = self.start("-u", f"amqp://127.0.0.1:{port}/", "--max-time", "1s", self.queue)
        self.finish(process, expect=75)

    def command(self, *arguments, url=None):
        return [*WORKER, *([] if "-u" in arguments else ["-u", self.broker]),
                *arguments]


@unittest.skipIf(os.environ.get("TASKWIRE_SANITIZE"), "sanitizers need these resources, too")
class ShortOfSomething(WorkerCase):
    def test_a_task_that_never_began_holds_up_no_stop(self):
        self.declare()
        process = self.start("-v", self.queue, "cat")
        self.assertIn(b"working on", process.stderr.readline())
        used = max(int(each) for each in os.listdir(f"/proc/{process.pid}/fd"))
        resource.prlimit(process.pid, resource.RLIMIT_NOFILE, (used + 1, used + 1))
        self.publish(b"task")
        self.assertIn(b"attempt 1", process.stderr.readline())
        self.assertIn(b"Too many open files; trying again", process.stderr.readline())
        process.send_signal(signal.SIGTERM)
        _, err = self.finish(process, expect=75)
        self.assertNotIn("waiting for", err)
        self.assertIn("0 ok, 0 failed, 1 returned", err)
        self.until_count(1)

    def test_without_memory_it_ends_and_the_task_is_delivered_again(self):
        gate = Gate(self.folder.name)
        self.given(b"small", b"x" * (15 << 20))  # RabbitMQ 4 takes at most 16 MiB
        process = self.start(self.queue, "--shell", gate.shell())
        gate.await_begun()
        with open(f"/proc/{process.pid}/statm", encoding="ascii") as file:
            size = int(file.read().split()[0]) * resource.getpagesize() + (8 << 20)
        resource.prlimit(process.pid, resource.RLIMIT_AS, (size, size))
        gate.let_go()
        _, err = self.finish(process, expect=75)
        self.assertIn("taskwire worker: out of memory", err)
        self.until_count(1)


    def limited(self, what, limit, *command):
        """Runs a tool under a resource limit; returns its exit status and stderr."""
        def give_up_rights():
            if os.getuid() == 0:  # no limit of processes applies to root
                os.setgid(65534)
                os.setuid(65534)
            resource.setrlimit(what, (limit, limit))
        done = subprocess.run([*command[:2], "-u", self.broker, *command[2:]], capture_output=True,
                              stdin=subprocess.DEVNULL, preexec_fn=give_up_rights,
                              cwd=self.folder.name, timeout=worker_support.PATIENCE_S)
        return done.returncode, done.stderr.decode()

    def everybodys(self, program):
        """A copy that every user can execute."""
        os.chmod(self.folder.name, 0o755)
        return shutil.copy(program, self.folder.name)

    def test_without_a_thread_they_say_so(self):
        self.given(b"task")
        for tool, *arguments in ((*WORKER, "--once", self.queue),
                                 (*PRODUCER, self.queue, "task")):
            with self.subTest(arguments[0]):
                code, err = self.limited(resource.RLIMIT_NPROC, 1, self.everybodys(tool),
                                         *arguments)
                self.assertEqual(code, 75, err)
                self.assertIn("Resource temporarily unavailable", err)

    def test_without_descriptors_they_say_so(self):
        self.declare()
        tool = self.everybodys(TASKWIRE)
        codes = set()
        for limit in range(5, 16):
            code, err = self.limited(resource.RLIMIT_NOFILE, limit, tool, "producer", self.queue, "task")
            codes.add(code)
            if code != 0:
                self.assertEqual(code, 75, err)
                self.assertRegex(err, "[Tt]oo many open files")
        self.assertEqual(codes, {0, 75})


class ReadOnly(WorkerCase):
    """A user who may not publish: failed tasks cannot be kept."""

    @staticmethod
    def allow(write):
        subprocess.run([BROKER_SH, "ctl", BROKER_DIR, "-q", "eval", f"""
            catch rabbit_auth_backend_internal:add_user(<<"reader">>, <<"secret">>, <<"test">>),
            rabbit_auth_backend_internal:set_permissions(<<"reader">>, <<"/">>, <<".*">>,
                <<"{write}">>, <<".*">>, <<"test">>)."""],
                       check=True, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)

    def test_it_ends_and_the_task_stays(self):
        self.allow(".*")
        self.broker = self.broker.replace("guest:guest", "reader:secret")
        gate = Gate(self.folder.name)
        self.given(b"task")
        process = self.start(self.queue, "--shell", f"{gate.shell()}; exit 1")
        gate.await_begun()
        self.allow("^$")
        gate.let_go()
        _, err = self.finish(process, expect=77)
        self.assertIn("user 'reader' has no write permission for exchange", err)
        self.assertIn("0 ok, 0 failed, 1 returned", err)
        self.until_count(1)
        out, _ = self.work("--once", self.queue, "cat")  # which needs no copy
        self.assertEqual(out, b"task")

    def given_in_quorum_queue(self, **arguments):
        self.allow("^$")
        self.broker = self.broker.replace("guest:guest", "reader:secret")
        self.channel.queue_declare(self.queue, durable=True, arguments={"x-queue-type": "quorum", **arguments})
        self.channel.confirm_delivery()
        self.publish(b"task")

    def test_it_takes_no_task_that_requeues_would_drop(self):
        if self.version >= (4, 3):
            self.skipTest("a requeue costs no attempt")
        self.given_in_quorum_queue()
        self.assertIn("no write permission", self.work("--once", self.queue, "true", expect=77)[1])
        self.assertFalse(self.take()[0].redelivered)
        self.publish(b"dropped", b"done")
        self.work("--once", "--retry", "none", "--failed-queue", "drop", self.queue, "false", expect=1)
        self.allow(".*")
        self.assertEqual(self.work("--once", self.queue, "cat")[0], b"done")

    def test_it_reads_a_quorum_queue_that_dead_letters(self):
        self.given_in_quorum_queue(**{"x-dead-letter-exchange": "amq.fanout"})
        self.assertEqual(self.work("--once", self.queue, "cat")[0], b"task")

    def test_it_ends_with_a_delayed_task_too(self):
        self.allow("^$")
        self.broker = self.broker.replace("guest:guest", "reader:secret")
        self.given(b"task", headers={"task-not-before": int((time.time() + 3600) * 1000)})
        _, err = self.work(self.queue, "cat", expect=77)
        self.assertIn("user 'reader' has no write permission", err)
        self.until_count(1)


class NoWorkQueue(WorkerCase):
    def test_a_stream_is_refused(self):
        self.channel.queue_declare(self.queue, durable=True, arguments={"x-queue-type": "stream"})
        self.channel.confirm_delivery()
        self.publish(b"1", b"2")
        for command in ([], ["cat"]):
            out, err = self.work("--exit-when-empty", "--exit-when-idle", "20s", self.queue, *command,
                                 expect=78)
            self.assertIn(f"'{self.queue}' is a stream", err)
            self.assertEqual(out, b"")


if __name__ == "__main__":
    worker_support.main()
