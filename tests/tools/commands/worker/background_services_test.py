#!/usr/bin/env python3
"""The worker's background services: the roll call, the pause check, and the checks of its queues.

They put little load on the broker, a failed or hanging one delays no task, and they work with few permissions."""
import subprocess
import time

import pika

import worker_support
from admin_support import AdminCase
from harness.paths import PRODUCER
from method_proxy import MethodProxy
from scripted_broker import CONSUME, DECLARE, DECLARE_EXCHANGE, GET
from worker_support import PATIENCE_S, until

FAILS_ONCE = '[ "$TASK_ATTEMPT" = 2 ] && cat'


class ServicesCase(AdminCase):
    rungs_ms = (100, 1000)

    def start_behind_proxy(self, *arguments):
        self.proxy = MethodProxy(self.broker)
        self.addCleanup(self.proxy.stop)
        direct, self.broker = self.broker, self.proxy.url
        worker = self.start("-v", *arguments)
        self.broker = direct
        self.hear(worker, "working on")
        return worker

    def pause(self, queue=None):
        self.addCleanup(self.channel.exchange_delete, (queue or self.queue) + ".paused")
        self.taskwire("pause", queue or self.queue)

    def consumers(self):
        return self.channel.queue_declare(self.queue, passive=True).method.consumer_count

    def start_as_user(self, limits, configure, *arguments):
        usual, self.broker = self.broker, self.add_user(limits, configure)
        worker = self.start(*arguments)
        self.broker = usual
        return worker


class Cost(ServicesCase):
    def test_the_second_connection_is_open_only_while_it_is_used(self):
        self.produce()
        worker = self.start_behind_proxy("--health", self.folder.name + "/health", "--retry", "100ms", self.queue,
                                         "--shell", FAILS_ONCE)
        until(lambda: len(self.proxy.connections) == 1, "one connection")
        self.until_status(workers=1)
        self.produce("task")
        self.assertEqual(worker.stdout.read(4), b"task")
        until(lambda: len(self.proxy.connections) == 1, "one connection again")

    def test_a_plain_worker_causes_one_error_in_the_log_of_the_broker(self):
        self.produce("task")
        self.assertEqual(self.start_behind_proxy(self.queue, "cat").stdout.read(4), b"task")
        self.assertEqual(set(self.proxy.refusals), {f"NOT_FOUND - no exchange '{self.queue}.paused' in vhost '/'"})

    def test_a_worker_without_a_roll_call_can_check_for_a_pause_only_once(self):
        self.produce("5", "0")  # the first task outlasts the default --pause-check interval
        worker = self.start_behind_proxy("--must-exist", "--pause-check", "never", "--max-tasks", "2", self.queue,
                                         "sleep", "{}")
        self.finish(worker, 0)
        self.assertEqual(sum(".paused" in each for each in self.proxy.refusals), 1)


class BrokenServices(ServicesCase):
    """The services of one queue fail, and then hang, while the tasks of another are retried and reply."""

    def run_tasks(self):
        begin = time.monotonic()
        out, _ = self.taskwire("producer", "--wait", "--keep-order", self.queue, *"abcdefgh")
        self.assertEqual("".join(out.split()), "abcdefgh")
        return time.monotonic() - begin

    def check(self, method_id, suffix, provoke, *options):
        self.produce()
        for hangs in (False, True):
            with self.subTest(hangs=hangs):
                other = f"{self.queue}-{hangs}"
                for each in ("", ".failed", ".retry.100"):
                    self.addCleanup(self.channel.queue_delete, other + each)
                worker = self.start_behind_proxy("--reply", "--retry", "100ms", "--queue", f"{self.queue}:2,{other}",
                                                 *options, "--shell", FAILS_ONCE)
                usual_s = self.run_tasks()
                self.proxy.disturb(method_id, other + suffix, hangs)
                provoke(other)
                self.assertTrue(self.proxy.was_hit.wait(PATIENCE_S))
                disturbed_s = self.run_tasks()
                self.assertFalse(self.proxy.has_timed_out.is_set(), "the tasks have waited for the request")
                print(f"{self.id()}, hangs={hangs}: {disturbed_s:.2f} s instead of {usual_s:.2f} s")
                self.end(worker)

    def test_the_roll_call(self):
        def delete_its_queue(other):
            until(lambda: self.exists(other + ".roll-call"), "the queue of the roll call")
            self.channel.queue_delete(other + ".roll-call")

        self.check(DECLARE, ".roll-call", delete_its_queue)
        self.check(CONSUME, ".roll-call", delete_its_queue)

    def test_the_pause_watch(self):
        self.check(DECLARE_EXCHANGE, ".paused", self.pause)

    def test_the_retry_monitor(self):
        self.check(GET, ".retry.100", lambda other: self.taskwire("producer", other, "task"))

    def test_the_sampler_and_the_supervisor(self):
        self.check(DECLARE, "", self.channel.queue_delete, "--health", self.folder.name + "/health")

    def test_the_check_for_empty_queues(self):
        gate = self.gate()
        for hangs in (False, True):
            self.produce("first")
            worker = self.start_behind_proxy("--exit-when-empty", "--reply", "--retry", "100ms", self.queue, "--shell",
                                             f'if [ "$TASK_REPLY_TO" ]; then {FAILS_ONCE}; else {gate.shell()}; fi')
            self.proxy.disturb(DECLARE, ".retry.60000", hangs)
            gate.let_go()
            self.assertTrue(self.proxy.was_hit.wait(PATIENCE_S))
            self.run_tasks()
            self.assertFalse(self.proxy.has_timed_out.is_set(), "the tasks have waited for the request")
            self.end(worker)


class Pause(ServicesCase):
    def test_no_task_starts_while_the_marker_cannot_be_read(self):
        self.produce()
        worker = self.start_behind_proxy(self.queue, "cat")
        self.until_status(workers=1)
        self.proxy.disturb(DECLARE_EXCHANGE, ".paused", hangs=False)
        self.pause()
        self.hear(worker, "so its tasks wait")
        self.produce("task")
        self.until_status(prefetched=1, running=0)
        self.taskwire("resume", self.queue)
        self.proxy.fault = None
        self.assertEqual(worker.stdout.read(4), b"task")

    def test_one_connection_is_enough_to_pause_to_retry_and_to_find_the_end(self):
        self.produce("task")
        self.pause()
        worker = self.start_as_user('<<"max-connections">> => 1', ".*", "--exit-when-empty", "--retry", "100ms",
                                    self.queue, "--shell", FAILS_ONCE)
        self.hear(worker, "is paused")
        self.until_count(1)
        until(lambda: self.exists(self.queue + ".roll-call"), "the queue of the roll call")
        self.taskwire("resume", self.queue)
        self.assertEqual(self.finish(worker, 0)[0], b"task\n")

    def test_an_operator_with_one_connection_reaches_the_workers(self):
        self.produce()
        worker = self.start(self.queue, "cat")
        self.until_status(workers=1)
        self.broker = self.add_user('<<"max-connections">> => 1', ".*")
        self.pause()
        self.hear(worker, "is paused")

    def test_a_producer_outwaits_a_brief_limit_on_connections(self):
        self.produce()
        url = self.add_user('<<"max-connections">> => 1', ".*")
        other = pika.BlockingConnection(pika.URLParameters(url))
        proxy = MethodProxy(url)
        self.addCleanup(proxy.stop)
        with subprocess.Popen([*PRODUCER, "-q", "--url", proxy.url, self.queue, "task"]) as producer:
            until(lambda: proxy.request_count > 3, "the refusal of a login")
            other.close()
        self.assertEqual((producer.returncode, self.count()), (0, 1))

    def test_a_worker_without_a_spare_channel_still_pauses(self):
        self.produce(*"x" * 1000)
        worker = self.start_as_user('<<"max-channels">> => 2', ".*", "-j", "2", self.queue, "--shell", "cat; sleep 0.2")
        self.assertEqual(worker.stdout.read(1), b"x")
        self.pause()
        self.hear(worker, "is paused; to resume")
        left = self.count()
        self.taskwire("resume", self.queue)
        until(lambda: self.count() < left - 4, "further tasks")

    def test_tasks_get_all_channels_of_a_connection(self):
        gate = self.gate()
        self.produce(*"abc")
        self.broker += "?channel_max=3"
        self.start("-j", "3", self.queue, "--shell", gate.shell())
        gate.await_begun(3)


class SpecialQueues(ServicesCase):
    def test_a_pause_keeps_a_consumer_only_where_it_is_needed_whatever_the_name(self):
        base = self.queue
        letter = "é" if self.version == (3, 13) else "я"  # see the next test
        for name in ("x" * 40, "x" * 190, letter * 24, letter * 95):
            for expiry, count in (({}, 0), ({"x-expires": 600_000}, 1)):
                with self.subTest(name=name, expiry=expiry):
                    self.queue = f"{base}{count}{name}"
                    self.addCleanup(self.channel.queue_delete, self.queue)
                    self.channel.queue_declare(self.queue, durable=True, arguments=expiry)
                    self.pause()
                    worker = self.start("-v", self.queue, "cat")
                    self.hear(worker, "is paused")
                    until(lambda: self.consumers() == count, f"{count} consumers")
                    self.publish(b"task")
                    self.until_count(1 - count)
                    self.taskwire("resume", self.queue)
                    self.assertEqual(worker.stdout.read(4), b"task")
                    worker.terminate()
                    self.assertNotIn("connection lost", self.finish(worker, 0)[1])

    def test_a_name_that_the_broker_cannot_report_is_explained(self):
        if self.version != (3, 13):
            self.skipTest("only RabbitMQ 3.13 has this fault")
        self.assertIn("names outside Latin-1", self.hear(self.start(self.queue + "я", "cat"), "INTERNAL_ERROR"))

    def test_without_the_configure_permission_a_pause_deletes_no_queue(self):
        self.channel.queue_declare(self.queue, durable=True, auto_delete=True)
        worker = self.start_as_user("", "roll-call|paused", self.queue, "cat")
        until(lambda: self.consumers() == 1, "the consumer")
        self.pause()
        self.hear(worker, "the worker keeps a consumer")
        self.publish(b"task")
        self.until_status(prefetched=1)

    def test_without_the_configure_permission_a_worker_that_fetches_warns_and_consumes_in_a_pause(self):
        self.produce()
        self.pause()
        worker = self.start_as_user("", "^$", "--queue", f"{self.queue},{self.failed}", "--", "cat")
        self.hear(worker, "single active consumer")
        until(lambda: self.consumers() == 1, "the consumer")


class Endings(ServicesCase):
    def test_a_retry_that_another_worker_has_run_is_not_awaited(self):
        gate = self.gate()
        self.produce("fails", "slow")
        first = self.start("--exit-when-empty", "--retry", "1s", self.queue, "--shell",
                           f'[ "$(cat)" = slow ] && {{ {gate.shell()}; }}')
        gate.await_begun()
        self.assertEqual(self.work("--once", self.queue, "cat")[0], b"fails\n")
        gate.let_go()
        self.assertNotIn("full or unavailable", self.finish(first, 0)[1])

    def test_a_retry_that_another_client_has_fetched_from_a_backlog_is_not_awaited(self):
        gate = self.gate()
        self.produce("fails", "slow", "backlog")
        worker = self.start("--exit-when-empty", "--retry", "1s", self.queue, "--shell",
                            f'[ "$(cat)" = slow ] && {{ {gate.shell()}; }}')
        gate.await_begun()
        self.until_count(2)
        self.assertEqual(self.bodies(self.queue), ["backlog", "fails"])
        gate.let_go()
        self.assertNotIn("full or unavailable", self.finish(worker, 0)[1])

    def test_prefetched_tasks_that_never_started_do_not_fail_as_crashes(self):
        gate = self.gate()
        self.produce(*"abcdef")
        options = ("--stay-open", "--prefetch", "10", "--max-crashes", "1", self.queue)
        worker = self.start(*options, "--shell", f"read -r line; {gate.shell()}")
        gate.await_begun()
        self.until_status(ready=0, prefetched=5)
        self.end(worker)
        self.until_count(6)
        out, _ = self.work("--exit-when-empty", *options, "--shell",
                           'while read -r ticket body; do echo "$body"; echo "task-done $ticket 0"; done', expect=1)
        self.assertEqual((b"".join(out.split()), self.bodies(self.failed)), (b"bcdef", ["a"]))

    def test_a_prefetched_task_that_kills_its_worker_at_once_still_fails(self):
        self.produce("--queue-type", "classic", *"abcdefgh")
        handler = 'while read -r ticket body; do [ "$body" = e ] && kill -9 $PPID; echo "task-done $ticket 0"; done'
        for _ in range(10):
            until(lambda: self.consumers() == 0, "the return of the tasks")
            worker = self.start("--exit-when-empty", "--stay-open", "--prefetch", "16", self.queue, "--shell", handler)
            worker.communicate(timeout=PATIENCE_S)
            if worker.returncode >= 0:
                break
        self.assertEqual((self.count(), self.bodies(self.failed)), (0, ["e"]))


if __name__ == "__main__":
    worker_support.main()
