#!/usr/bin/env python3
"""The systemd unit: its command line against a broker, its settings, and its generator."""
import os
import pathlib
import re
import socket
import subprocess
import tempfile

import worker_support
from harness.paths import TASKWIRE, TOOLS
from harness.process import spawn
from worker_support import Gate, PATIENCE_S, ProcessCase, WorkerCase

UNIT = (TOOLS / "packaging/taskwire-worker@.service").read_text()


def setting(name):
    """Returns the words of all lines in the unit file that set `name`."""
    return " ".join(re.findall(rf"^{name}=(.*)", UNIT, re.M)).split()


class CommandLine(WorkerCase):
    def start_unit(self, config, instance=None, url=None, override=(), **variables):
        """Runs ExecStart= as systemd would, with the test's folder for all of its folders."""
        instance = instance or self.queue
        folder = pathlib.Path(self.folder.name)
        (folder / "credentials").mkdir(exist_ok=True)
        for each in (folder / "url", folder / "credentials/url"):
            each.write_text(url or self.broker)
        variables["CREDENTIALS_DIRECTORY"] = str(folder / "credentials")
        (folder / f"{instance}.conf").write_text(config)

        def expand(word):
            word = word.replace("${CREDENTIALS_DIRECTORY}", variables["CREDENTIALS_DIRECTORY"])
            return re.sub(r"/etc/taskwire|%S", str(folder), word).replace("%i", instance)

        variables.update(expand(each).split("=", 1) for each in (*setting("Environment"), *override))
        return spawn(self, [TASKWIRE, *map(expand, setting("ExecStart")[1:])],
                     env={"PATH": os.environ["PATH"], **variables}, stdin=subprocess.DEVNULL,
                     stdout=subprocess.PIPE, stderr=subprocess.PIPE)

    def test_only_the_journal_gets_priorities(self):
        def log_of(*arguments, is_journal=True):
            with tempfile.TemporaryFile() as log:
                status = os.fstat(log.fileno())
                stream = f"{status.st_dev}:{status.st_ino + (not is_journal)}"
                self.start(*arguments, stdout=log, stderr=log, env={**os.environ, "JOURNAL_STREAM": stream}).wait()
                log.seek(0)
                return log.read().decode()
        self.assertRegex(log_of("--no-such-option"), r"^<3>taskwire worker: .*\n<3>  .*\n$")
        self.assertNotIn("<3>", log_of("--no-such-option", is_journal=False))
        for form, start in (("text", "taskwire worker: "), ("json", "{")):
            self.given(b"")
            log = log_of("--log-format", form, "--once", "--retry", "none", "--prefetch", "1", self.queue,
                         "--shell", "printf unfinished; false")
            self.assertRegex(log, f"(?m)^<4>{start}.*has no effect")
            self.assertRegex(log, f"(?m)^<[34]>{start}.*moved to")
            self.assertRegex(log, "(?m)^[^<\n]*0 ok")

    def test_without_a_command_no_task_is_taken(self):
        self.given(b"1", b"2")
        _, err = self.finish(self.start_unit("exit-when-empty\n[workers]\nshell = true\n"), 64)
        self.assertIn(f"add `shell = LINE` to {self.folder.name}/{self.queue}.conf", err)
        self.assertIn("64", setting("RestartPreventExitStatus"))
        self.assertEqual(self.count(), 2)

    def test_with_the_documented_override_a_changed_url_reaches_the_worker(self):
        manual = (TOOLS / "docs/production.md").read_text()
        self.given()
        worker = self.start_unit("shell = true\nverbose\n", override=re.findall(r"(?m)^Environment=(.*)", manual))
        self.hear(worker, "working on")
        pathlib.Path(self.folder.name, "url").write_text(self.broker.replace(":guest@", ":other@"))
        self.hear(worker, "the new credentials")

    def test_the_drain_timeout_of_the_file_counts(self):
        gate = Gate(self.folder.name)
        self.addCleanup(gate.close)
        self.given(b"long")
        worker = self.start_unit(f"shell = '{gate.shell()}'\ndrain-timeout = 100ms\n")
        gate.await_begun()
        worker.terminate()
        self.assertEqual(worker.wait(PATIENCE_S / 2), 75)  # the default would take longer
        self.until_count(1)

    def test_an_escaped_instance_is_its_queue_and_has_a_home(self):
        instance = self.queue + r"\x20eu\x2fde"
        self.queue += " eu/de"
        self.failed = self.queue + ".failed"
        self.given(b"")
        worker = self.start_unit("shell = printenv TASK_QUEUE HOME\nexit-when-empty\n", instance)
        self.assertEqual(self.finish(worker, 0)[0].decode().splitlines(),
                         [self.queue, f"{self.folder.name}/taskwire/{instance}"])
        self.assertEqual(setting("StateDirectory"), ["taskwire/%i"])

    def test_the_queues_of_the_file_replace_the_instance(self):
        other = self.queue + ".b"
        self.given(b"")
        self.channel.queue_declare(other, durable=True)
        for each in (other, other + ".failed"):
            self.addCleanup(self.channel.queue_delete, each)
        self.channel.basic_publish("", other, b"")
        worker = self.start_unit(f"queue = {self.queue}:2\nqueue = {other}\nshell = printenv TASK_QUEUE\n"
                                 "exit-when-empty\n", self.queue + "-all")
        self.assertCountEqual(self.finish(worker, 0)[0].decode().split(), [self.queue, other])
        self.assertFalse(self.exists(self.queue + "-all"))

    def test_the_start_does_not_wait_for_a_broker_that_is_down(self):
        down = self.enterContext(socket.socket())
        down.bind(("127.0.0.1", 0))  # without listen(), connections are refused
        manager = self.enterContext(socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM))
        manager.bind("\0" + self.queue)
        manager.settimeout(PATIENCE_S)
        worker = self.start_unit("shell = true\n", url=f"amqp://127.0.0.1:{down.getsockname()[1]}/",
                                 NOTIFY_SOCKET="@" + self.queue, WATCHDOG_USEC="200000")
        self.hear(worker, "trying again")
        reports = (manager.recv(4096).decode() for _ in range(50))
        self.assertRegex(next((each for each in reports if "READY=1\n" in each), ""), "STATUS=.*no connection")
        self.assertNotRegex(manager.recv(4096).decode(), "READY|STOPPING")


class Settings(ProcessCase):
    """Only the text of these settings is checked; systemd.service(5) and systemd.exec(5) describe their effect."""

    def test_a_command_that_runs_out_of_memory_does_not_stop_the_unit(self):
        self.assertEqual(setting("OOMPolicy"), ["continue"])

    def test_a_local_broker_is_stopped_after_the_worker(self):
        self.assertIn("rabbitmq-server.service", setting("After"))

    def test_all_specifiers_exist_in_systemd_247(self):
        self.assertLessEqual(set(re.findall("%(.)", UNIT)), set("abBCEfgGhHiIjJlLmnNopPsStTuUvVwW%"))

    def test_the_documented_override_allows_setuid_programs(self):
        self.assertIn("\nDynamicUser=no\n", (TOOLS / "docs/production.md").read_text())
        # Most of these imply NoNewPrivileges= for a user other than root.
        self.assertNotRegex(UNIT, "(?m)^(NoNew|Capability|Lock|MemoryDeny|Private|Protect|Restrict|SystemCall)")


class Generator(ProcessCase):
    def users(self, *instances, replaced=()):
        """The User= that each instance gets."""
        etc, out = (pathlib.Path(self.folder.name, each) for each in ("etc", "out"))
        for each in (*(f"taskwire/{name}.conf" for name in instances), *(f"systemd/system/{x}" for x in replaced)):
            (etc / each).parent.mkdir(parents=True, exist_ok=True)
            (etc / each).touch()
        subprocess.run([TOOLS / "packaging/taskwire-generator", out], env={"TASKWIRE_GENERATOR_ETC": etc}, check=True)
        return {re.fullmatch(r"taskwire-worker@(.*)\.service\.d", each.parent.name)[1]:
                re.fullmatch(r"\[Service]\nUser=(.*)\n", each.read_text())[1] for each in out.glob("*/00-*.conf")}

    def test_each_instance_gets_its_own_valid_user(self):
        instances = ("mails", "mail-out", "mail.out", "mail:out", r"mail\x20out", "x" * 22, "x" * 23, "x" * 24)
        users = self.users(*instances)
        self.assertEqual(len({users[each] for each in instances}), len(instances))
        self.assertEqual(users["mail-out"], "taskwire-mail-out")
        for each in users.values():
            self.assertRegex(each, r"^[a-z][\w-]{0,30}$")

    def test_without_configuration_there_is_no_output(self):
        self.assertEqual(self.users(), {})

    def test_a_copy_of_an_instance_keeps_its_user(self):
        self.assertEqual(self.users("a", "b", replaced=["taskwire-worker@a.service"]), {"b": "taskwire-b"})

    def test_a_copy_of_the_template_keeps_its_user(self):
        self.assertEqual(self.users("a", replaced=["taskwire-worker@.service"]), {})


if __name__ == "__main__":
    worker_support.main()
