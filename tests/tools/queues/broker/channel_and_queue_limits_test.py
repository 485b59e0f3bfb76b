#!/usr/bin/env python3
"""taskwire worker where a broker allows few queues, channels and connections, and with streams."""
import json
import signal
import subprocess
import time
import uuid

import pika

import worker_support
from harness.broker import shared_broker
from harness.paths import BROKER_DIR, BROKER_SH, PRODUCER, TASKWIRE
from renumbering_proxy import with_all_channels_counted
from worker_support import Gate, ProcessCase, WorkerCase, until

# What a worker with two --jobs needs at most, as tools/docs/reference.md says. The queues are those of a
# work queue with one --retry, and of one without. No two tests share a user with a limit on channels,
# because RabbitMQ 3.10 sometimes goes on counting a channel after its connection has closed.
SETUP = """
Name = <<"%s">>, Full = <<Name/binary, "-full">>, Roomy = <<Name/binary, "-roomy">>, All = <<".*">>,
[begin
    rabbit_vhost:add(V, Name),
    rabbit_vhost_limit:set(V, [{<<"max-queues">>, Max}], Name)
 end || {V, Max} <- [{Name, 5}, {Full, 0}, {Roomy, 100}]],
[begin
    User = <<Name/binary, Suffix/binary>>,
    rabbit_auth_backend_internal:add_user(User, <<"pw">>, Name),
    [rabbit_auth_backend_internal:set_permissions(User, V, All, All, All, Name)
     || V <- [Name, Full, Roomy]],
    rabbit_auth_backend_internal:set_user_limits(User, Limits, Name)
 end || {Suffix, Limits} <- [{<<"">>, #{}},
                             {<<"-lowered">>, #{}},
                             {<<"-draining">>, #{}},
                             {<<"-fallen">>, #{}},
                             {<<"-crowded">>, #{}},
                             {<<"-lone">>, #{}},
                             {<<"-enough">>, #{<<"max-connections">> => 2, <<"max-channels">> => 3}},
                             {<<"-exact">>, #{<<"max-channels">> => 4}},
                             {<<"-spared">>, #{<<"max-channels">> => 4}},
                             {<<"-shared">>, #{<<"max-channels">> => 12}},
                             {<<"-freed">>, #{<<"max-channels">> => 12}},
                             {<<"-succeeding">>, #{<<"max-channels">> => 2}},
                             {<<"-retrying">>, #{<<"max-channels">> => 2}},
                             {<<"-few">>, #{<<"max-channels">> => 2}}]].
"""


class Limits(ProcessCase):
    @classmethod
    def setUpClass(cls):
        cls.name = "limits-" + uuid.uuid4().hex[:8]
        subprocess.run([BROKER_SH, "ctl", BROKER_DIR, "eval", SETUP % cls.name], check=True,
                       stdout=subprocess.DEVNULL, timeout=300)

    def setUp(self):
        super().setUp()
        self.broker = shared_broker.url
        self.host = with_all_channels_counted(self, self.broker).partition("@")[2]

    def url_of(self, user="", vhost=""):
        return f"amqp://{self.name}{user}:pw@{self.host}{self.name}{vhost}"

    def produce(self, *arguments, vhost="", expect=0):
        done = subprocess.run([*PRODUCER, "--url", self.url_of(vhost=vhost), "--create",
                               *arguments], capture_output=True, text=True, timeout=60)
        self.assertEqual(done.returncode, expect, done.stderr)
        return done.stderr

    def limit_channels(self, user, count):
        subprocess.run([BROKER_SH, "ctl", BROKER_DIR, "set_user_limits", self.name + user,
                        json.dumps({"max-channels": count})], check=True, stdout=subprocess.DEVNULL, timeout=300)

    def status(self, queue):
        return subprocess.check_output([TASKWIRE, "status",
                                        "--json", "--url", self.url_of(vhost="-roomy"), queue], text=True, timeout=60)

    def test_a_worker_needs_no_more_than_the_manual_says(self):
        """The worker retries both tasks, first republishes the one that was redelivered, and checks the retry queue
        before it exits."""
        self.produce("--queue-type", "classic", "jobs", "1", "2")
        connection = pika.BlockingConnection(pika.URLParameters(self.url_of()))
        connection.channel().basic_get("jobs")
        connection.close()  # it comes back as redelivered
        _, err = self.work("-j", "2", "--retry", "1s", "--exit-when-empty", "jobs", "--shell",
                           "[ $TASK_ATTEMPT = 2 ]", url=self.url_of("-enough"))
        self.assertIn("2 ok, 2 retried, 0 failed", err)
        self.assertNotIn("no more than", err)
        self.assertNotIn("limit", err)

    def test_a_channel_for_each_job_is_enough_while_none_fails(self):
        self.produce("few", "1", "2")
        _, err = self.work("-j", "2", "--exit-when-empty", "few", "true", url=self.url_of("-succeeding"))
        self.assertIn("2 ok", err)

    def test_the_last_channel_goes_to_the_retries(self):
        self.produce("--queue-type", "classic", "jobs", "1", "2")
        _, err = self.work("-j", "2", "--no-roll-call", "--retry", "1s", "--exit-when-empty", "jobs", "--shell",
                           "[ $TASK_ATTEMPT = 2 ]", url=self.url_of("-retrying"))
        self.assertIn("two of its slots share one", err)
        self.assertIn("2 ok, 2 retried, 0 failed", err)

    def fail_on_every_channel(self, queue, *options, limit=2):
        """Returns a worker whose two tasks have failed while they hold all channels that it may open. The test sets the
        limit late, but a worker that starts under the limit can reach the same state, because the broker counts
        channels with a delay."""
        self.broker = self.url_of("-" + queue, "-roomy")
        gate = Gate(self.folder.name)
        self.addCleanup(gate.close)
        self.produce(queue, "1", "2", vhost="-roomy")
        worker = self.start("-j", "2", "--retry", "1s", *options, queue, "--shell",
                            f"echo $TASK_ATTEMPT; [ $TASK_ATTEMPT = 2 ] || {{ {gate.shell()}; false; }}")
        gate.await_begun(2)
        self.limit_channels("-" + queue, limit)
        gate.let_go(2)
        return worker

    def test_failed_tasks_that_hold_every_channel_are_retried(self):
        out, err = self.finish(self.fail_on_every_channel("lowered", "--exit-when-empty"), 0)
        self.assertEqual(sorted(out.split()), [b"1", b"1", b"2", b"2"], err)

    def test_failed_tasks_that_hold_every_channel_do_not_block_a_drain(self):
        out, err = self.finish(self.fail_on_every_channel("draining", "--max-tasks", "2"), 75)
        self.assertEqual(out.split(), [b"1", b"1"], err)
        self.assertIn("1 retried", err)

    def test_a_limit_that_falls_below_the_jobs_ends_it_although_tasks_have_failed(self):
        out, err = self.finish(self.fail_on_every_channel("fallen", limit=1), 78)
        self.assertEqual(out.split(), [b"1", b"1"], err)
        self.assertRegex(err, "use fewer --jobs.*\n.*waiting for [12] task")
        with pika.BlockingConnection(pika.URLParameters(self.url_of(vhost="-roomy"))) as other:
            channel = other.channel()
            until(lambda: channel.queue_declare("fallen", passive=True).method.message_count == 2, "both tasks")

    def test_failed_tasks_wait_with_a_warning_while_others_hold_the_remaining_channels(self):
        with pika.BlockingConnection(pika.URLParameters(self.url_of("-crowded", "-roomy"))) as other:
            other.channel()
            other.channel()
            worker = self.fail_on_every_channel("crowded", "--no-roll-call", "--exit-when-empty", limit=4)
            warning = self.hear(worker, "cannot move a task")
        self.assertIn("no more than 4 channels; to raise the limit: rabbitmqctl set_user_limits", warning)
        out, err = self.finish(worker, 0)
        self.assertEqual(sorted(out.split()), [b"1", b"1", b"2", b"2"], err)

    def test_a_channel_for_each_job_keeps_all_slots_busy(self):
        self.broker = self.url_of("-exact", "-roomy")
        gate = Gate(self.folder.name)
        self.addCleanup(gate.close)
        self.produce("exact", *"1234", vhost="-roomy")
        self.start("-j", "4", "exact", "--shell", gate.shell())
        gate.await_begun(4)

    def test_the_spared_consumer_takes_no_task_after_the_reconnect(self):
        self.broker = self.url_of("-spared", "-roomy")
        worker = self.start("-j", "4", "--max-tasks", "8", "spared", "--shell", "echo $TASK_REDELIVERED")
        self.hear(worker, "two of its slots share one")
        # Suspend the worker, so that the tasks are in the queue before it has reconnected.
        worker.send_signal(signal.SIGSTOP)
        self.produce("spared", *"12345678", vhost="-roomy")
        worker.send_signal(signal.SIGCONT)
        out, _ = self.finish(worker, 0)
        self.assertEqual(out.split(), [b"0"] * 8)

    def test_pause_checks_without_a_channel_back_off(self):
        """Each failed check costs the broker a connection. Without a backoff, four take less than two seconds.

        The limit is set after the worker has started, because during the start a check and the consumer would race for
        the only channel."""
        self.broker = self.url_of("-lone", "-roomy")
        with pika.BlockingConnection(pika.URLParameters(self.url_of(vhost="-roomy"))) as other:
            # Such a queue needs its consumer, which therefore cannot lend its channel to a check.
            other.channel().queue_declare("lone", durable=True, arguments={"x-expires": 600_000})
        worker = self.start("-v", "--pause-check", "1ms", "lone", "true")
        until(lambda: f'"pid":{worker.pid}' in self.status("lone"), "its answer")
        until(lambda: '"consumers":1' in self.status("lone"), "its consumer")
        self.limit_channels("-lone", 1)
        # The worker gets no channel to answer this roll call, so it stops answering roll calls. From then on, a
        # delivery triggers a pause check.
        self.status("lone")
        self.hear(worker, "not answering roll calls")
        self.produce("lone", "1", vhost="-roomy")
        self.hear(worker, "so its tasks wait")
        began = time.monotonic()
        for _ in range(4):
            self.hear(worker, "cannot check whether 'lone' is paused")
        self.assertGreater(time.monotonic() - began, 2)

    def test_status_sees_it_again_when_other_connections_free_their_channels(self):
        self.broker = self.url_of("-freed", "-roomy")
        with pika.BlockingConnection(pika.URLParameters(self.broker)) as other:
            for _ in range(10):
                other.channel()
            worker = self.start("-j", "2", "shared", "true")
            self.hear(worker, "status does not see it")
        self.hear(worker, "channels are free again")
        until(lambda: f'"pid":{worker.pid}' in self.status("shared"), "its answer")

    def test_consumers_leave_the_last_shared_channel_for_retries(self):
        url = self.url_of("-shared", "-roomy")
        self.produce("last", *"1234", vhost="-roomy")
        with pika.BlockingConnection(pika.URLParameters(url)) as other:
            for _ in range(8):
                other.channel()
            _, err = self.work("-j", "4", "--retry", "1s", "--exit-when-empty", "last", "--shell",
                               "[ $TASK_ATTEMPT = 2 ]", url=url)
        self.assertIn("4 ok, 4 retried, 0 failed", err)

    def test_too_few_channels_for_the_jobs_end_it(self):
        _, err = self.work("-j", "4", "few", "true", url=self.url_of("-few"), expect=78)
        self.assertIn("no more than 2 channels, and this worker needs 5", err)

    def test_the_queue_of_the_roll_call_makes_room_for_a_retry_queue(self):
        subprocess.run([BROKER_SH, "ctl", BROKER_DIR, "eval", SETUP % (self.name + "-own")], check=True,
                       stdout=subprocess.DEVNULL, timeout=300)
        self.name += "-own"
        self.produce("other", "1")
        self.produce("jobs", "1")
        _, err = self.work("--retry", "1s", "--exit-when-empty", "jobs", "--shell", "[ $TASK_ATTEMPT = 2 ]",
                           url=self.url_of())
        self.assertIn("deleted 'jobs.roll-call' to make room", err)
        self.assertIn("1 ok, 1 retried, 0 failed", err)

    def test_a_limit_of_queues_is_named(self):
        limit = "vhost '%s-full' may have no more than 0" % self.name
        self.assertIn(limit, self.produce("jobs", "1", vhost="-full", expect=78))
        _, err = self.work("jobs", "true", url=self.url_of(vhost="-full"), expect=78)
        self.assertIn(limit, err)
        self.assertIn("rabbitmqctl set_vhost_limits", err)


class Streams(WorkerCase):
    def test_a_stream_is_refused_whatever_its_arguments_and_though_nothing_new_comes(self):
        """The broker names the first argument that differs: here that is not the type."""
        self.channel.queue_declare(self.queue, durable=True, arguments={
            "x-queue-type": "stream", "x-max-length-bytes": 1_000_000_000})
        self.channel.confirm_delivery()
        self.publish(b"old")
        _, err = self.work(self.queue, "cat", expect=78)
        self.assertIn(f"'{self.queue}' is a stream", err)


if __name__ == "__main__":
    worker_support.main()
