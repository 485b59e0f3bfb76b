#!/usr/bin/env python3
"""`taskwire schedule` on a real broker."""
import datetime
import json
import os
import pathlib
import re
import signal
import socket
import struct
import subprocess
import threading
import time

import pika

import worker_support
from admin_support import AdminCase
from fake_time import with_faketime
from harness.paths import SOURCE, TASKWIRE
from harness.process import spawn
from method_proxy import MethodProxy
from scripted_broker import CONSUME
from worker_support import PATIENCE_S, until

UNIT = SOURCE / "tools/packaging/taskwire-schedule.service"


class Schedule(AdminCase):
    def setUp(self):
        super().setUp()
        self.state = self.queue + ".schedule"
        self.file = pathlib.Path(self.folder.name, "schedule")
        self.health = os.path.join(self.folder.name, "health")
        self.addCleanup(self.channel.queue_delete, self.state)

    def launch(self, command, **options):
        return spawn(self, command, stderr=subprocess.PIPE, **options)

    def schedule(self, *options):
        return self.launch(self.program("schedule", *options, "@every 1s", self.queue, "tick"))

    def stop(self, scheduler):
        """Accepts exit status 75 if a slow broker has not confirmed the last run."""
        scheduler.terminate()
        err = scheduler.communicate(timeout=PATIENCE_S)[1].decode()
        self.assertEqual(scheduler.returncode, 75 if "may be repeated" in err else 0, err)

    def publish_a_run(self):
        scheduler = self.schedule("--create")
        self.hear(scheduler, "published")
        self.stop(scheduler)

    def schedule_file(self, text, *options, **more):
        self.file.write_text(text)
        return self.launch(self.program("schedule", "--file", self.file, *options), **more)

    def more_queues(self, count):
        names = [f"{self.queue}-{number}" for number in range(count)]
        for each in names:
            self.channel.queue_declare(each, durable=True)
            self.addCleanup(self.channel.queue_delete, each)
            self.addCleanup(self.channel.queue_delete, each + ".schedule")
        return names

    def entry_status(self, *options, expect):
        out, _ = self.taskwire("schedule", "--status", "--json", "--file", self.file, *options, expect=expect)
        return [json.loads(line) for line in out.splitlines()]

    def ask(self, path):
        with socket.socket(socket.AF_UNIX) as peer:
            peer.connect(self.health)
            peer.sendall(f"GET {path} HTTP/1.0\r\n\r\n".encode())
            with peer.makefile() as answer:
                return answer.read()

    def test_the_command_gets_the_time_also_on_a_retry(self):
        self.rungs_ms = (1000,)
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
        # The scheduler stores its state after each turn, so the state exists once a later run is published.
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

    def test_a_scheduler_that_overtakes_the_creator_of_the_state_does_not_warn(self):
        proxy = MethodProxy(self.broker)
        self.addCleanup(proxy.stop)
        is_overtaken = threading.Event()
        self.addCleanup(is_overtaken.set)
        proxy.refuses = lambda method_id, _: method_id == CONSUME and is_overtaken.wait()
        self.launch([TASKWIRE, "schedule", "--url", proxy.url, "--create", "@every 1s", self.queue, "tick"])
        until(lambda: self.exists(self.state), "the state queue")
        self.assertIn("is new", self.hear(self.schedule(), "start from now"))

    def test_topology_lists_the_state_if_it_exists_or_is_asked_for(self):
        self.assertRegex(self.taskwire("topology", "--schedule", self.queue)[0], r"\.schedule +missing")
        self.assertNotIn(self.state, self.taskwire("topology", self.queue)[0])
        self.publish_a_run()
        self.assertRegex(self.taskwire("topology", self.queue)[0], r"\.schedule +as planned")

    def test_a_wrong_clock_is_no_outage_and_publishes_no_future_run(self):
        self.publish_a_run()
        for offset, word in (("+1h", "ahead of"), ("-1h", "behind"), ("-365d", "behind")):
            scheduler = self.launch(
                self.program("schedule", "--catch-up", "all", "--log-format", "json", "@every 1s", self.queue, "tick"),
                env=with_faketime(self.folder.name, FAKETIME=offset))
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
        check = re.search("^ExecReload=(.*)", UNIT.read_text(), re.M)[1].replace("/etc/taskwire", self.folder.name)
        shell = {"shell": True, "capture_output": True, "env": {"PATH": os.path.dirname(self.program("")[0])}}
        self.assertEqual(subprocess.run(check, **shell).returncode, 0)
        self.file.unlink()  # as if a drop-in named another file
        self.assertEqual(subprocess.run(check, **shell).returncode, 0)
        self.file.write_text(f"\n0 24 * * * {self.queue}")
        self.assertEqual(subprocess.run(check, **shell).returncode, 64)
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

    def test_status_follows_an_entry_and_changes_nothing(self):
        self.declare()
        text = f"tick: @every 1s {self.queue}\n@yearly {self.queue}"
        self.file.write_text(text)
        self.assertEqual([each["state"] for each in self.entry_status(expect=1)], ["unscheduled"] * 2)
        self.assertFalse(self.exists(self.state))
        scheduler = self.schedule_file(text)
        self.hear(scheduler, "published")
        self.assertRegex(self.taskwire("schedule", "--status", "--name", "tick", "@every 1s", self.queue, "x")[0],
                         rf"\ntick +@every 1s +{self.queue} +\S+Z +\S+Z +ok\n")
        self.stop(scheduler)
        last = [self.take()[1].headers["scheduled-at"] for _ in range(self.count())][-1]
        until(lambda: time.time() > datetime.datetime.fromisoformat(last).timestamp() + 2, "a missed run")
        for _ in range(2):
            found = self.entry_status("--grace", "0", expect=1)
            self.assertEqual([(each["name"], each["last_run"], each["state"]) for each in found],
                             [("tick", last, "overdue"), (None, None, "ok")])
        self.assertEqual(self.count(), 0)

    def test_the_metrics_show_the_last_run_and_a_failed_reload(self):
        text = f"tick: @every 1s {self.queue}"
        started_at = time.time()
        scheduler = self.schedule_file(text, "--create", "--health", self.health)
        self.hear(scheduler, "published")
        for content, answer, failed in (("@never", "old entries", 1), (text, "reloaded", 0)):
            self.file.write_text(content)
            scheduler.send_signal(signal.SIGHUP)
            self.hear(scheduler, answer)
            metrics = self.ask("/metrics")
            self.assertIn(f"\ntaskwire_schedule_reload_failed {failed}\n", metrics)
            last = re.search(rf'last_run_timestamp_seconds{{queue="{self.queue}",entry="tick"}} (\d+)', metrics)[1]
            self.assertTrue(started_at < int(last) <= time.time())

    def test_a_quartz_entry_is_skipped_and_fails_readiness(self):
        text = f"@every 1s {self.queue}\n0 3 ? * 2-6 {self.queue}"
        scheduler = self.schedule_file(text, "--create", "--health", self.health)
        self.assertIn("write '0 3 ? * mon-fri'", self.hear(scheduler, "schedule:2: "))
        until(lambda: "an entry is skipped" in self.ask("/ready"), "the end of the start")
        self.assertIn(" 503 ", self.ask("/ready"))
        self.hear(scheduler, "published")
        self.taskwire("schedule", "--next", "1", "--file", self.file, expect=64)
        self.file.write_text(text.replace("2-6", "mon-fri"))
        scheduler.send_signal(signal.SIGHUP)
        self.hear(scheduler, "reloaded")
        self.assertIn(" 200 ", self.ask("/ready"))

    def test_removing_the_last_entry_of_a_queue_is_recorded(self):
        scheduler = self.schedule_file(f"@every 1s {self.queue}", "--create")
        self.hear(scheduler, "published")
        self.file.write_text("")
        scheduler.send_signal(signal.SIGHUP)
        status = self.program("schedule", "--status", "@every 1s", self.queue)
        until(lambda: b"unscheduled" in subprocess.run(status, capture_output=True).stdout, "the removal")

    def test_a_stale_run_expires(self):
        self.hear(self.schedule("--create", "--ttl", "10ms"), "published")
        until(lambda: self.count(self.failed), "an expired run")
        self.assertEqual(self.take(self.failed)[1].headers["x-death"][0]["original-expiration"], "10")

    def test_a_ttl_for_all_tools_is_reported(self):
        def first_line(*options, **variables):
            command = self.program("schedule", "--create", *options, "@every 1s", self.queue)
            scheduler = self.launch(command, env={**os.environ, **variables})
            line = scheduler.stderr.readline().decode()
            self.end(scheduler)
            return line

        self.assertIn("expire after 1m in the queue, because $TASKWIRE_TTL", first_line(TASKWIRE_TTL="1m"))
        self.assertNotIn("TTL", first_line("--ttl", "1h", TASKWIRE_TTL="1m"))
        self.file.write_text("ttl = 1m\n[schedule]\n")
        self.assertIn(f"because {self.file}:1 sets a TTL", first_line("--config", self.file))
        self.file.write_text("[schedule]\nttl = 1m\n")
        self.assertNotIn("TTL", first_line("--config", self.file))

    def test_missing_and_held_queues_do_not_stop_the_others(self):
        self.declare()
        held = self.more_queues(2)
        text = "".join(f"@every 1s {each}\n" for each in (self.queue + "-missing", *held, self.queue))
        scheduler = self.schedule_file(text)
        self.hear(scheduler, "does not exist")
        until(lambda: all(map(self.count, held)), "runs")
        with pika.BlockingConnection(pika.URLParameters(self.broker)) as holder:
            for each in held:
                next(holder.channel().consume(each + ".schedule"))
            before = self.count()
            until(lambda: self.count() > before + 3, "further runs", patience_s=25)

    def test_four_channels_and_one_connection_serve_many_queues(self):
        queues = self.more_queues(6)
        self.broker = self.add_user('<<"max-channels">> => 4, <<"max-connections">> => 1', ".*")
        self.schedule_file("".join(f"@every 1s {each}\n" for each in queues), "-q")
        until(lambda: min(map(self.count, queues)) >= 2, "runs in each queue")

    def test_too_few_channels_end_the_start(self):
        self.declare()
        self.broker += "?channel_max=1"
        self.assertIn("channel_max", self.finish(self.schedule(), 69)[1])
        self.broker = self.add_user('<<"max-channels">> => 0', ".*").partition("?")[0]
        self.assertIn("max-channels", self.finish(self.schedule(), 69)[1])

    def test_schedulers_can_create_the_state_together(self):
        queues = self.more_queues(6)
        self.file.write_text("".join(f"@every 1s {each}\n" for each in queues))
        schedulers = [self.launch(self.program("schedule", "--file", self.file)) for _ in range(3)]
        until(lambda: all(map(self.count, queues)), "runs")
        for each in schedulers:
            each.terminate()
            self.assertNotIn(b"connection lost", each.communicate(timeout=PATIENCE_S)[1])

    def test_runs_continue_under_an_at_least_once_policy(self):
        self.set_policy(self.state, {"dead-letter-strategy": "at-least-once", "overflow": "reject-publish"})
        self.publish_a_run()
        with pika.BlockingConnection(pika.URLParameters(self.broker)) as connection:
            channel = connection.channel()
            for _ in range(40):  # RabbitMQ 3.10 returns only 32 dead letters
                channel.basic_publish("", self.state, b"", pika.BasicProperties(type="taskwire.schedule.marker"))
            markers = (method for method, _, body in channel.consume(self.state) if not body)
            for _ in range(40):
                channel.basic_reject(next(markers).delivery_tag, requeue=False)
        self.publish_a_run()

    def test_a_clock_that_steps_back_skips_nothing(self):
        offset, new_offset = self.file.with_name("offset"), self.file.with_name("new")
        offset.write_text("+0")
        env = with_faketime(self.folder.name, FAKETIME_TIMESTAMP_FILE=str(offset), FAKETIME_NO_CACHE="1")
        scheduler = self.schedule_file(f"@every 1s {self.queue}", "--create", "--catch-up", "none", env=env)
        self.hear(scheduler, "published")
        new_offset.write_text("-30")
        new_offset.replace(offset)
        self.hear(scheduler, "behind the broker's")
        for _ in range(2):
            self.assertIn("published", self.hear(scheduler, "@every 1s"))

    def test_a_reload_reads_the_rules_of_the_zone_again(self):
        def install_zone(hours):
            """Writes a TZif file (RFC 8536) for a zone with a fixed offset."""
            new = self.file.with_name("new")
            new.write_bytes(struct.pack(">20s6IiBB4s", b"TZif", 0, 0, 0, 0, 1, 4, hours * 3600, 0, 0, b"TST"))
            new.replace(self.file.with_name("City"))

        install_zone(1)
        scheduler = self.schedule_file(f"0 12 * * * {self.queue}", "--create", "--tz", "City",
                                       env={**os.environ, "TZDIR": self.folder.name})
        self.assertIn("T11:00:00Z", self.hear(scheduler, "the next run"))
        install_zone(2)
        scheduler.send_signal(signal.SIGHUP)
        self.assertIn("T10:00:00Z", self.hear(scheduler, "the next run"))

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

    def test_a_quartz_expression_is_not_misread_in_silence(self):
        self.file.write_text("0 3 ? * 6L q")
        for entries in (["--file", self.file], ["0 3 ? * 2-6"]):
            self.assertIn("Quartz", self.taskwire("schedule", "--next", "1", *entries, expect=64)[1])
        self.assertEqual("", self.taskwire("schedule", "--next", "1", "0 3 ? * mon#1")[1])
        self.assertIn("no offset", self.taskwire("schedule", "--next", "1", "0 3 L-1 * ?", expect=64)[1])

    def test_next_merges_the_entries_of_a_file(self):
        self.file.write_text("@daily a\nCRON_TZ=America/St_Johns\n@daily b body")
        out, _ = self.taskwire("schedule", "--next", "2", "--tz", "Asia/Tokyo", "--from", "2027-01-01",
                               "--file", self.file)
        self.assertEqual(out, "2027-01-01T03:30:00Z  2027-01-01T00:00:00-03:30 Fri  b  body\n"
                              "2027-01-01T15:00:00Z  2027-01-02T00:00:00+09:00 Sat  a\n")


if __name__ == "__main__":
    worker_support.main()
