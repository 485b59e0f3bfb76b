#!/usr/bin/env python3
"""`taskwire schedule` on a real broker. Usage: worker_cron_test.py PRODUCER WORKER BROKER_SH BROKER_DIR"""
import datetime
import json
import os
import pathlib
import re
import signal
import socket
import subprocess
import time

import pika

import worker_support
from admin_support import AdminCase
from worker_support import PATIENCE_S, until

UNIT = pathlib.Path(__file__).parents[2] / "tools/packaging/taskwire-schedule.service"


class Schedule(AdminCase):
    def setUp(self):
        super().setUp()
        self.state = self.queue + ".schedule"
        self.file = pathlib.Path(self.folder.name, "schedule")
        self.health = os.path.join(self.folder.name, "health")
        self.addCleanup(self.channel.queue_delete, self.state)

    def launch(self, command, **options):
        process = subprocess.Popen(command, stderr=subprocess.PIPE, **options)
        self.addCleanup(self.end, process)
        return process

    def schedule(self, *options):
        return self.launch(self.program("schedule", *options, "@every 1s", self.queue, "tick"))

    def stop(self, scheduler):
        """A slow broker may leave the last run unconfirmed."""
        scheduler.terminate()
        err = scheduler.communicate(timeout=PATIENCE_S)[1].decode()
        self.assertEqual(scheduler.returncode, 75 if "may be repeated" in err else 0, err)

    def publish_a_run(self):
        scheduler = self.schedule("--create")
        self.hear(scheduler, "published")
        self.stop(scheduler)

    def ask(self, path):
        with socket.socket(socket.AF_UNIX) as peer:
            peer.connect(self.health)
            peer.sendall(f"GET {path} HTTP/1.0\r\n\r\n".encode())
            with peer.makefile() as answer:
                return answer.read()

    def test_the_command_gets_the_time_also_on_a_retry(self):
        self.rungs_ms = (10,)
        scheduler = self.schedule("--create", "--log-format", "json")
        run = json.loads(self.hear(scheduler, '"published"'))
        self.stop(scheduler)
        worker = self.start("--retry", "10ms", self.queue, "--shell",
                            'test "$TASK_ATTEMPT" = 2 && echo "$(cat) $TASK_ID $TASK_SCHEDULED_AT"')
        self.assertEqual(worker.stdout.readline().decode(), f"tick {run['task']} {run['scheduled_at']}\n")

    def test_a_restart_publishes_the_last_missed_run_and_reports_the_others(self):
        self.publish_a_run()
        time.sleep(2)  # the outage
        scheduler = self.schedule("--log-format", "json")
        skipped = json.loads(self.hear(scheduler, '"skipped"'))
        run = json.loads(self.hear(scheduler, '"published"'))
        last, first = map(datetime.datetime.fromisoformat, (skipped["last"], run["scheduled_at"]))
        self.assertEqual((first - last).total_seconds(), 1)

    def test_a_missing_queue_fails_readiness_and_gets_its_runs_later(self):
        self.declare()
        scheduler = self.schedule("--health", self.health)
        self.hear(scheduler, "published")
        self.channel.queue_delete(self.queue)
        self.hear(scheduler, "does not exist")
        self.assertIn(" 503 ", self.ask("/ready"))
        self.assertIn(" 200 ", self.ask("/live"))
        missing_at = time.strftime("%FT%TZ", time.gmtime())
        self.channel.queue_declare(self.queue, durable=True)
        self.hear(scheduler, "has resumed")
        self.assertIn("taskwire_schedule_ready 1\n", self.ask("/metrics"))
        task = self.take()[1]
        self.assertLessEqual(task.headers["scheduled-at"], missing_at)
        self.assertEqual(task.delivery_mode, 2)

    def test_a_run_that_a_full_queue_refuses_is_not_recorded(self):
        self.channel.queue_declare(self.queue, durable=True,
                                   arguments={"x-max-length": 1, "x-overflow": "reject-publish"})
        times = []
        for _ in range(2):
            scheduler = self.schedule("--catch-up", "all")
            self.hear(scheduler, "may be full")
            self.stop(scheduler)
            times.append(datetime.datetime.fromisoformat(self.take()[1].headers["scheduled-at"]))
        self.assertEqual((times[1] - times[0]).total_seconds(), 1)

    def test_a_deleted_state_is_reported_and_runs_continue(self):
        scheduler = self.schedule("--create", "--catch-up", "all")
        self.hear(scheduler, "created queue")
        self.hear(scheduler, "published")
        # A later run belongs to a later turn, so by then a history has been stored.
        self.hear(scheduler, time.strftime("%FT%TZ", time.gmtime(time.time() + 1)))
        self.channel.queue_delete(self.state)
        self.hear(scheduler, "was deleted or has expired")
        self.hear(scheduler, "published")

    def test_a_start_without_the_state_is_reported_with_a_remedy(self):
        self.declare()
        definitions = self.taskwire("topology", self.queue, "--schedule", "--print", "json")[0]
        # An empty queue is all that a message-ttl policy leaves.
        self.channel.queue_declare(self.state, durable=True,
                                   arguments=json.loads(definitions)["queues"][-1]["arguments"])
        self.assertIn("set_policy", self.hear(self.schedule("-q"), "holds no state"))

    def test_topology_lists_the_state_if_it_exists_or_is_asked_for(self):
        self.assertRegex(self.taskwire("topology", "--schedule", self.queue)[0], r"\.schedule +missing")
        self.assertNotIn(self.state, self.taskwire("topology", self.queue)[0])
        self.publish_a_run()
        self.assertRegex(self.taskwire("topology", self.queue)[0], r"\.schedule +as planned")

    def test_a_wrong_clock_is_no_outage_and_publishes_no_future_run(self):
        self.publish_a_run()
        # faketime would stay as the parent, and take the signals.
        library = subprocess.check_output(["faketime", "now", "printenv", "LD_PRELOAD"], text=True).strip()
        for offset, word in (("+1h", "ahead of"), ("-1h", "behind")):
            scheduler = self.launch(
                self.program("schedule", "--catch-up", "all", "--log-format", "json", "@every 1s", self.queue, "tick"),
                env={**os.environ, "LD_PRELOAD": library, "FAKETIME": offset, "FAKETIME_DONT_FAKE_MONOTONIC": "1",
                     "ASAN_OPTIONS": "verify_asan_link_order=0"})
            self.hear(scheduler, word + " the broker's")
            run = json.loads(self.hear(scheduler, "@every 1s"))
            self.assertEqual(run["event"], "published")
            age = time.time() - datetime.datetime.fromisoformat(run["scheduled_at"]).timestamp()
            self.assertTrue(-1 <= age < 600, age)
            self.stop(scheduler)

    def test_the_pause_between_connection_attempts_stays_short(self):
        server = self.enterContext(socket.create_server(("127.0.0.1", 0)))
        self.broker = f"amqp://127.0.0.1:{server.getsockname()[1]}"
        self.schedule()
        for _ in range(9):
            server.accept()[0].close()
            server.settimeout(10)

    def test_the_unit_reloads_and_survives_a_broken_file(self):
        self.declare()
        self.file.write_text(f"\ufeff# comment\r\n@EVERY\t1S\t{self.queue}\told\r\n")
        self.file.with_name("url").write_text(self.broker)
        line = re.search("^ExecStart=taskwire (.*)", UNIT.read_text(), re.M)[1]
        words = re.sub(r"\$\{CREDENTIALS_DIRECTORY}|/etc/taskwire", self.folder.name, line).split()
        manager = self.enterContext(socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM))
        manager.bind(self.health)
        scheduler = self.launch([self.program("")[0], *words], env={**os.environ, "NOTIFY_SOCKET": self.health})
        until(lambda: b"READY=1" in manager.recv(1000), "the end of the start")
        self.file.write_text(f"\n0 24 * * * {self.queue}")
        scheduler.send_signal(signal.SIGHUP)
        self.hear(scheduler, "schedule:2: hour")
        self.hear(scheduler, "(line 2): published")
        self.file.write_text(f"@every 1s {self.queue} new")
        scheduler.send_signal(signal.SIGHUP)
        self.hear(scheduler, "(line 1): published")
        self.stop(scheduler)
        self.assertRegex("".join(self.bodies()), "^(old)+(new)+$")

    def test_a_stop_needs_neither_the_turn_nor_the_broker(self):
        self.publish_a_run()
        with pika.BlockingConnection(pika.URLParameters(self.broker)) as holder:
            held = holder.channel().consume(self.state)
            next(held)
            waiting = self.schedule()
            self.hear(waiting, "scheduling")
            until(lambda: next(held)[1].type == "taskwire.schedule.marker", "a scheduler that waits")
            waiting.terminate()
            self.assertNotIn("published", self.finish(waiting, 0)[1])
        closed = self.enterContext(socket.socket())
        closed.bind(("127.0.0.1", 0))
        self.broker = f"amqp://127.0.0.1:{closed.getsockname()[1]}"
        unconnected = self.schedule()
        self.hear(unconnected, "trying again")
        self.stop(unconnected)
        self.finish(self.schedule("--reconnect", "no"), 69)

    def test_a_mistyped_queue_creates_nothing(self):
        self.assertIn("--create", self.finish(self.schedule(), 78)[1])
        self.assertFalse(self.exists(self.queue) or self.exists(self.state))

    def test_another_queue_with_the_name_of_the_state_is_left_alone(self):
        self.declare()
        self.channel.queue_declare(self.state, durable=True)
        self.channel.basic_publish("", self.state, b"task")
        self.assertIn(self.state, self.finish(self.schedule(), 78)[1])
        self.taskwire("delete", "--yes", self.queue)
        self.assertEqual(self.bodies(self.state), ["task"])

    def test_delete_removes_the_state(self):
        for already_gone in ([], [self.queue, self.failed]):
            self.publish_a_run()
            for each in already_gone:
                self.channel.queue_delete(each)
            self.assertIn("schedulers", self.taskwire("delete", "--yes", self.queue, expect=75)[1])
            self.taskwire("delete", "--yes", "--schedules", self.queue)
            self.assertFalse(self.exists(self.state))

    def test_next_merges_the_entries_of_a_file(self):
        self.file.write_text("@daily a\nCRON_TZ=America/St_Johns\n@daily b body")
        out, _ = self.taskwire("schedule", "--next", "2", "--tz", "Asia/Tokyo", "--from", "2027-01-01",
                               "--file", self.file)
        self.assertEqual(out, "2027-01-01T03:30:00Z  2027-01-01T00:00:00-03:30 Fri  b  body\n"
                              "2027-01-01T15:00:00Z  2027-01-02T00:00:00+09:00 Sat  a\n")


if __name__ == "__main__":
    worker_support.main()
