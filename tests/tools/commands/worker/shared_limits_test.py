#!/usr/bin/env python3
"""--shared-jobs, --shared-rate, --shared-burst and --shared-limit. tests/chaos/shared_limits.py adds broker faults."""
import json
import os
import shlex
import signal
import socket
import time

import pika

import worker_support
from admin_support import AdminCase
from frame_proxy import FrameProxy, frames_of
from method_proxy import MethodProxy
from renumbering_proxy import with_all_channels_counted
from run_ledger import RunLedger
from scripted_broker import CHANNEL_OPEN, START_OK
from worker_support import until

SUFFIXES = (".shared-jobs", ".shared-jobs.waiting", ".shared-rate", ".shared-rate.waiting", ".shared-rate.starts")


class StallingProxy(FrameProxy):
    """Withholds the first channel.open that a worker sends on a control connection."""
    has_stalled = False

    def pass_requests(self, client, broker):
        is_control = False
        for _, method_id, frame in frames_of(client):
            if method_id == START_OK:
                is_control = b"(copies)" in frame
            if method_id == CHANNEL_OPEN and is_control and not self.has_stalled:
                self.has_stalled = True
            else:
                broker.sendall(frame)


class SharedLimits(AdminCase):
    rungs_ms = (100,)

    def setUp(self):
        super().setUp()
        self.ledger = RunLedger(self.folder.name)
        self.permits = self.queue + ".shared-jobs"
        for suffix in SUFFIXES:
            self.addCleanup(self.channel.queue_delete, self.queue + suffix)

    def tasks(self, count):
        self.produce(*map(str, range(count)))

    def start_gated(self, gate, *options, queue=None):
        return self.start("--shared-jobs", "1", *options, queue or self.queue, "--shell", gate.shell())

    def permit_count(self, suffix=".shared-jobs"):
        name = self.queue + suffix
        return self.exists(name) and self.channel.queue_declare(name, passive=True).method.consumer_count

    def limit_queues(self):
        return [each for each in SUFFIXES if self.exists(self.queue + each)]

    def use_proxy(self, proxy_class=MethodProxy):
        proxy = proxy_class(self.broker)
        self.addCleanup(proxy.stop)
        self.broker = proxy.url
        return proxy

    def test_a_waiting_worker_holds_no_task_and_succeeds_a_killed_one(self):
        gate = self.gate()
        self.tasks(3)
        holder = self.start_gated(gate)
        gate.await_begun()
        self.hear(self.start_gated(gate, "--exit-when-idle", "100ms"), "--shared-jobs 1 of")
        until(lambda: {(each["waiting_for"], each["not_ready"]) for each in self.status()["workers"]} ==
              {(None, None), ("--shared-jobs 1", None)}, "one holder and one waiting worker")
        self.assertEqual(self.count(), 2)
        self.end(holder)
        gate.await_begun()

    def test_a_busy_worker_passes_its_permit_on(self):
        self.tasks(1000)
        for _ in range(2):
            self.start("--shared-jobs", "1", self.queue, *self.ledger.command("sleep 0.1"))
        until(lambda: len({each.worker for each in self.ledger.runs()}) == 2, "a run of each worker")
        self.assertEqual(self.ledger.greatest_overlap(), 1)

    def test_queues_share_a_named_limit_and_an_idle_worker_holds_no_permit(self):
        gate, other = self.gate(), self.queue + "-other"
        for name in (other, other + ".failed"):
            self.addCleanup(self.channel.queue_delete, name)
        self.tasks(1)
        self.taskwire("producer", "--create", other, "task")
        self.start_gated(gate)
        gate.await_begun()
        self.hear(self.start_gated(gate, "--shared-limit", self.queue, queue=other), "is reached")
        gate.let_go(2)
        gate.await_begun()
        until(lambda: self.permit_count() == 0, "all permits to be free")
        self.tasks(1)
        gate.await_begun()

    def test_a_running_task_reclaims_its_permit(self):
        gate = self.gate()
        self.tasks(1)
        holder = self.start_gated(gate)
        gate.await_begun()
        holder.send_signal(signal.SIGSTOP)
        self.channel.queue_delete(self.permits)
        self.channel.queue_declare(self.permits, durable=True)
        holder.send_signal(signal.SIGCONT)
        until(lambda: "cannot check --shared-jobs" in self.taskwire("status", "--json", self.queue)[0], "the reason")
        self.channel.queue_delete(self.permits)
        self.hear(holder, "can be checked again")
        self.assertEqual(self.permit_count(), 1)

    def test_a_permit_is_reclaimed_before_the_main_connection_is_back(self):
        """A broker that shuts down refuses the permits' connection while the main one is still open."""
        self.tasks(1)
        gate, proxy = self.gate(), self.use_proxy()
        proxy.refuses = lambda method_id, frame: method_id == START_OK and b"(permits)" in frame
        worker = self.start_gated(gate, "--on-lost", "keep")  # else the task ends, and frees the permit
        gate.await_begun()
        proxy.refuses = lambda method_id, frame: method_id == START_OK and b"(permits)" not in frame
        proxy.reset_connections()
        self.hear(worker, "--shared-jobs can be checked again")
        until(lambda: self.permit_count() == 1, "the permit")

    def test_a_worker_that_cannot_check_the_limit_reports_it(self):
        gate, waiting_queue = self.gate(), self.permits + ".waiting"
        self.tasks(2)
        self.work("--shared-jobs", "1", "--once", self.queue, "true")
        worker = self.start_gated(gate, "--must-exist")
        gate.await_begun()
        self.channel.queue_delete(waiting_queue)
        self.assertIn(waiting_queue, self.hear(worker, "no task starts"))
        self.tasks(1)
        gate.let_go()
        worker_support.until_childless(worker)
        self.assertEqual(self.count(), 1)
        self.channel.queue_declare(waiting_queue, durable=True, arguments={"x-queue-type": "quorum"})
        gate.await_begun()

    def test_a_foreign_queue_is_left_alone(self):
        self.tasks(1)
        self.channel.queue_declare(self.permits, durable=True)
        self.channel.basic_publish("", self.permits, b"precious")
        _, err = self.work("--shared-jobs", "1", self.queue, "true", expect=78)
        self.assertIn("give another --shared-limit", err)
        self.assertEqual((self.count(), self.count(self.permits)), (1, 1))

    def test_a_shared_rate_counts_the_retries_of_all_workers(self):
        self.tasks(11)
        begin = time.time()
        workers = [self.start("-j", "4", "--shared-rate", "10/s", "--retry", "100ms", "--exit-when-empty", self.queue,
                              *self.ledger.command("[ $TASK_ATTEMPT = 2 ]")) for _ in range(3)]
        for each in workers:
            self.finish(each, expect=0)
        self.assertEqual(len(self.ledger.starts()), 22)
        self.assertGreater(self.ledger.starts()[20] - begin, 2)

    def test_a_shared_rate_outlasts_the_worker(self):
        self.tasks(4)
        for seconds in (1, 3):  # 1 s: the worker waits before it exits; 3 s: the broker keeps a record of the start
            begin = time.time()
            for _ in range(2):
                self.work("--shared-rate", f"1/{seconds}s", "--once", self.queue, *self.ledger.command())
            self.assertGreater(self.ledger.starts()[-1] - begin, seconds)

    def test_a_burst_outlasts_its_workers(self):
        quota = ("-j", "4", "--shared-rate", "60/d", "--shared-burst", "30", self.queue, *self.ledger.command())
        self.tasks(40)
        for _ in range(23):  # each worker requeues the oldest record, which RabbitMQ 4.0 allows only 20 times
            self.work("--once", *quota)
        workers = [self.start(*quota) for _ in range(3)]
        self.until_count(30, self.queue + ".shared-rate.starts")
        for each in workers:
            self.hear(each, "--shared-rate 60/d of")
            each.terminate()
            self.finish(each, expect=0)
        self.assertEqual((len(self.ledger.starts()), self.count()), (30, 10))

    def test_a_burst_is_available_again_after_its_period(self):
        self.tasks(6)
        begin = time.time()
        _, err = self.work("--shared-rate", "7/3s", "--shared-burst", "3", "--max-tasks", "6", self.queue,
                           *self.ledger.command())
        self.assertGreater(self.ledger.starts()[3] - begin, 1.5)
        self.assertIn("uses only 6 of the 7 starts", err)

    def test_a_start_counts_when_the_handler_has_loaded(self):
        handler = 'sleep 2; date +%s.%N; while read -r ticket _; do date +%s.%N; echo "task-done $ticket 0"; done'
        for option in ("--rate", "--shared-rate"):
            self.tasks(3)
            out, _ = self.work("--stay-open", "-j", "3", option, "2/s", "--max-tasks", "3", self.queue,
                               "--shell", handler)
            times = sorted(map(float, out.split()))
            self.assertGreaterEqual(times[-1] - times[0], 1, option)

    def test_four_channels_serve_both_limits(self):
        self.tasks(30)
        url = self.add_user('<<"max-channels">> => 4', ".*")
        _, err = self.work("-j", "8", "--shared-jobs", "8", "--shared-rate", "25/s", "--retry", "100ms", "--max-tasks",
                           "31", self.queue, *self.ledger.command('[ "$(cat) $TASK_ATTEMPT" != "5 1" ]'), url=url)
        self.assertIn("30 ok", err)
        self.assertEqual((len(self.ledger.starts()), self.count()), (31, 0))

    def test_too_few_channels_end_the_worker(self):
        self.tasks(1)
        url = with_all_channels_counted(self, self.add_user('<<"max-channels">> => 2', ".*"))
        _, err = self.work("--shared-jobs", "1", "--shared-rate", "5/s", self.queue, "true", url=url, expect=78)
        self.assertIn("no more than 2 channels", err)
        self.assertEqual(self.count(), 1)

    def test_the_probe_for_dead_permits_needs_no_timestamp(self):
        probes = []
        self.tasks(2)
        self.work("--shared-jobs", "1", "--once", self.queue, "true")
        self.channel.basic_consume(self.permits, lambda *delivery: probes.append(delivery[2]), auto_ack=True)
        self.start("--shared-jobs", "1", self.queue, "true")
        until(lambda: self.channel.connection.process_data_events() or len(probes) >= 4, "the probes")
        self.assertIn([each.message_id for each in probes[:4]], (list("0246"), list("1357")))
        self.assertEqual({each.timestamp for each in probes}, {None})

    def test_a_limit_of_one_ends_the_command_of_a_disconnected_worker(self):
        gate, proxy = self.gate(), self.use_proxy()
        self.tasks(1)
        worker = self.start_gated(gate, "--exit-when-empty")
        gate.await_begun()
        proxy.reset_connections()
        self.hear(worker, "terminating task")
        gate.await_begun()
        gate.let_go()
        self.assertIn("1 ok", self.finish(worker, expect=0)[1])

    def test_a_redelivery_needs_no_permit(self):
        gate, proxy = self.gate(), self.use_proxy()
        self.tasks(1)
        worker = self.start("--shared-rate", "1/h", "--exit-when-empty", self.queue, "--shell", gate.shell())
        gate.await_begun()
        worker.send_signal(signal.SIGSTOP)
        proxy.reset_connections()
        gate.let_go()
        self.until_count(1)
        worker.send_signal(signal.SIGCONT)
        self.assertIn("1 ok", self.finish(worker, expect=0)[1])
        self.assertEqual(self.count(), 0)

    def test_a_worker_without_a_second_connection_holds_both_limits(self):
        self.tasks(2)
        self.broker = self.add_user('<<"max-connections">> => 1', ".*")
        gate, proxy = self.gate(), self.use_proxy()
        worker = self.start_gated(gate, "--shared-rate", "1/h", "--on-lost", "keep", "--once")
        gate.await_begun()
        self.until_count(1, self.queue + ".shared-rate.starts")
        worker.send_signal(signal.SIGSTOP)
        proxy.reset_connections()
        until(lambda: (self.count(), self.permit_count()) == (2, 0), "the broker to notice")
        worker.send_signal(signal.SIGCONT)
        self.hear(worker, "--shared-jobs can be checked again")
        until(lambda: (self.count(), self.permit_count()) == (1, 1), "the task and its permit to be reclaimed")

    def test_three_connections_serve_both_limits_and_a_producer_that_waits(self):
        self.tasks(1)
        self.broker = self.add_user('<<"max-connections">> => 3', ".*")
        worker = self.start("--shared-jobs", "1", "--shared-rate", "5/s", "--reply", self.queue, "echo", "{}")
        self.assertEqual(worker.stdout.readline(), b"0\n")
        self.assertEqual(self.taskwire("producer", "--reconnect", "30s", "--wait", self.queue, "a")[0], "a\n")

    def test_a_lone_worker_reports_its_wait_and_a_lost_record(self):
        starts, address = self.queue + ".shared-rate.starts", os.path.join(self.folder.name, "health")
        self.tasks(2)
        worker = self.start("--shared-rate", "1/h", "--health", address, self.queue, "true")
        self.hear(worker, "--shared-rate 1/h of")
        until(lambda: "waiting for --shared-rate 1/h" in self.taskwire("status", self.queue)[0], "the state")
        with socket.socket(socket.AF_UNIX) as client, client.makefile() as answer:
            client.connect(address)
            client.sendall(b"GET /metrics HTTP/1.0\r\n\r\n")
            self.assertIn("\ntaskwire_shared_limit_reached 1\n", answer.read())
        self.until_count(1, starts)
        self.channel.queue_purge(starts)  # like a message-ttl policy
        self.assertIn(starts, self.hear(worker, "message-ttl"))
        self.until_count(1, starts)

    def test_a_quota_that_is_used_up_is_reported_without_the_purge_that_resets_it(self):
        quota = ("--shared-rate", "2/d", "--shared-burst", "2", self.queue, "true")
        self.tasks(3)
        self.work("--max-tasks", "2", *quota)
        message = self.hear(self.start(*quota), "is reached")
        self.assertIn("up to 1d00h", message)
        self.assertNotIn("purge", message)

    def test_the_permissions_of_a_shared_limit(self):
        limits = ("--shared-jobs", "1", "--shared-rate", "1/h", self.queue)
        self.tasks(3)
        printed = shlex.split(self.taskwire("topology", "--print", "ctl", *limits)[0].splitlines()[-1])[-3:]
        url = self.add_user("", "^$")
        self.assertIn("configure", self.work(*limits, "true", url=url, expect=77)[1])
        self.work("--shared-jobs", "1", "--once", self.queue, "true")
        self.work("--shared-jobs", "1", "--once", self.queue, "true", url=url)
        self.rabbitmqctl("set_permissions", self.queue, ".*", "^$", ".*")
        self.assertIn("cannot record starts", self.work(*limits, "true", url=url, expect=77)[1])
        self.assertEqual(self.count(), 1)
        self.rabbitmqctl("set_permissions", self.queue, *printed)
        self.work("--once", *limits, "true", url=url)
        listed = self.taskwire("topology", *limits)[0]
        for each in SUFFIXES:
            self.assertRegex(listed, each + " +as planned")

    def test_a_roll_call_is_answered_although_the_permission_check_closes_the_connection(self):
        answers, roll_call, reply_to = [], self.queue + ".roll-call", "amq.rabbitmq.reply-to"
        self.tasks(1)
        self.channel.queue_declare(roll_call, durable=True, auto_delete=True,
                                   arguments={"x-queue-type": "classic", "x-expires": 60_000})
        self.channel.basic_consume(reply_to, lambda *delivery: answers.append(delivery[3]), auto_ack=True)
        self.channel.basic_publish("", roll_call, "{}", pika.BasicProperties(reply_to=reply_to))
        self.until_count(1, roll_call)
        proxy = self.use_proxy(StallingProxy)
        worker = self.start("--shared-rate", "1/h", self.queue, "true")
        until(lambda: self.connection.process_data_events() or answers, "the answer")
        self.assertEqual([json.loads(each)["pid"] for each in answers], [worker.pid])
        self.assertTrue(proxy.has_stalled)

    def test_delete_removes_the_limits_that_nobody_uses(self):
        self.tasks(1)
        self.work("--shared-jobs", "1", "--shared-rate", "1/h", "--once", self.queue, "true")
        until(lambda: self.permit_count() + self.permit_count(".shared-rate") == 0, "the permits to be free")
        permit = self.channel.basic_consume(self.permits, print)
        self.assertIn("workers are using", self.taskwire("delete", "-y", self.queue, expect=75)[1])
        self.assertEqual(self.limit_queues(), list(SUFFIXES))
        self.channel.basic_cancel(permit)
        self.taskwire("delete", "-y", self.queue)
        self.assertEqual(self.limit_queues(), [])

    def test_a_deleted_queue_ends_a_worker_that_waits(self):
        self.tasks(2)
        self.assertEqual(self.work("--shared-rate", "1/h", "--once", self.queue)[0], b"0\n")
        worker = self.start("--shared-rate", "1/h", self.queue)
        self.hear(worker, "--shared-rate 1/h of")
        self.channel.queue_delete(self.queue)
        self.assertEqual(self.finish(worker, expect=78)[0], b"")

    def test_a_worker_without_the_options_declares_nothing(self):
        self.tasks(1)
        self.work("--once", self.queue, "true")
        self.assertEqual(self.limit_queues(), [])

    def test_refusals_name_the_remedy(self):
        for line, remedy in {"--shared-limit api q true": "needs --shared-jobs or --shared-rate",
                             "--shared-jobs 1 q": "needs a COMMAND",
                             "--shared-rate 1001/s q": "a --rate instead",
                             "--shared-rate 5 --burst 2 q": "not to --shared-rate",
                             "--shared-burst 2 q": "needs a --shared-rate",
                             "--shared-rate 5/m --shared-burst 6 q": "would exceed the rate",
                             "--shared-rate 5/s --shared-burst 5 q": "remove --shared-burst",
                             "--shared-rate 70/7d --shared-burst 35 q": "more than two days",
                             "--shared-rate 1/2d q": "less than 1/d",
                             "--shared-rate 5 --batch 2 q true": "use --shared-jobs or --rate",
                             "--shared-jobs 1 --stay-open --prefetch 9 q true": "remove --prefetch",
                             "--shared-jobs 1 --queue a,b -- true": "--shared-limit NAME",
                             "--shared-rate 1 --shared-limit amq.x q": "another name",
                             f"--shared-rate 1 --shared-limit {'x' * 240} q": "a shorter one"}.items():
            self.assertIn(remedy, self.work(*line.split(), expect=64)[1])


if __name__ == "__main__":
    worker_support.main()
