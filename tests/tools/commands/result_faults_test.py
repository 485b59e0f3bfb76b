"""Replies, chained tasks and --wait when queues are full or deleted, and readers slow or gone."""
import os
import resource
import signal
import subprocess
import sys
import unittest.mock
import uuid

import pika

import worker_support
from frame_proxy import FrameProxy, frames_of
from result_support import UPPER, ResultCase
from worker_support import OwnBrokerCase, until

FULL = {"x-max-length": 0, "x-overflow": "reject-publish"}
CALL_TIMEOUT = "taskwire-call-timeout"


class NoConfirmProxy(FrameProxy):
    """Drops the broker's basic.ack frames once `drops_confirms` is set."""
    drops_confirms = False

    def pass_requests(self, client, broker):
        for _, _, frame in frames_of(client):
            broker.sendall(frame)

    def pass_answers(self, broker, client):
        for _, method_id, frame in frames_of(broker):
            if not (self.drops_confirms and method_id == (60, 80)):
                client.sendall(frame)


class Faults(ResultCase):
    def test_a_refused_reply_costs_only_its_task(self):
        replies = self.other_queue("replies")
        self.publish(b"refused", reply_to=self.other_queue("full", **FULL))
        self.publish(b"fine", reply_to=replies)
        self.work("--reply", "--exit-when-empty", self.queue, "cat", expect=1)
        self.assertEqual(self.bodies(replies), ["fine"])
        self.assertEqual(self.error_of_failed(), "unfit as a result: the broker refused the reply; "
                         "it may exceed max_message_size, or its queue may be full or unavailable")

    def test_a_reply_waits_for_a_producer_whose_queue_is_full(self):
        replies = self.other_queue(f"x.reply.{uuid.uuid4()}", **{**FULL, "x-max-length": 1})
        self.publish(b"a", b"b", reply_to=replies)
        worker = self.start("--reply", "--max-tasks", "2", self.queue, "cat")
        self.hear(worker, "the queue may be full")
        self.assertRaises(subprocess.TimeoutExpired, worker.wait, 4)  # any other queue gets 3 s
        self.assertEqual(self.take(replies)[2], b"a")
        self.finish(worker, 0)
        self.assertEqual(self.bodies(replies), ["b"])

    def test_a_producer_that_takes_no_replies_holds_up_others_only_until_the_timeout(self):
        stuck, replies = self.other_queue(f"x.reply.{uuid.uuid4()}", **FULL), self.other_queue("replies")
        self.publish(*[b"stuck"] * 15, reply_to=stuck)  # at 6 s each, these would exceed the test's timeout
        self.publish(b"fine", reply_to=replies)
        self.work("--reply", "--reply-timeout", "1s", "--exit-when-empty", self.queue, "cat", expect=1)
        self.assertEqual((self.bodies(replies), self.count(self.failed)), (["fine"], 15))

    def test_twenty_abandoned_calls_run_and_hold_no_slot(self):
        stuck, replies = self.other_queue(f"x.reply.{uuid.uuid4()}", **FULL), self.other_queue("replies")
        self.publish(*[b"x"] * 20, reply_to=stuck, headers={CALL_TIMEOUT: 500})
        self.publish(b"fine", reply_to=replies, headers={CALL_TIMEOUT: 1})
        _, err = self.work("--reply", "--reply-timeout", "20s", "--exit-when-empty", self.queue, "tee", "-a",
                           self.home / "ran")
        self.assertEqual((self.home / "ran").read_text(), "x" * 20 + "fine")
        self.assertEqual((self.bodies(replies), err.count("discarding")), (["fine"], 1))

    def test_a_long_or_invalid_call_timeout_changes_nothing(self):
        stuck = self.other_queue(f"x.reply.{uuid.uuid4()}", **FULL)
        for timeout in (2**63 - 1, 0, -1, "1"):
            self.publish(b"x", reply_to=stuck, headers={CALL_TIMEOUT: timeout})
        self.work("--reply", "--reply-timeout", "1s", "--exit-when-empty", self.queue, "cat", expect=1)
        self.assertEqual(self.count(self.failed), 4)

    def test_a_call_timeout_stays_with_its_own_task(self):
        self.start_producer("--wait-timeout", "1h", "a")
        self.work("--once", "--retry", "none", self.queue, "false", expect=1)
        self.taskwire("failed", self.queue, "retry", "all")
        headers = self.take(self.queue)[1].headers
        self.assertEqual(headers[CALL_TIMEOUT], 3_600_000)
        self.publish(b"a", headers=headers)
        self.work("--once", "--then", target := self.other_queue("next"), self.queue, "--shell",
                  "env | grep -i call.timeout || :; cat")
        _, chained, body = self.take(target)
        self.assertEqual((body, chained.headers.get(CALL_TIMEOUT)), (b"a", None))
        producer, _ = self.start_producer("--jsonl", stdin=subprocess.PIPE)
        producer.stdin.write(b'{"body":"a","headers":{"%s":1}}\n' % CALL_TIMEOUT.encode())
        self.until_count(1)
        self.assertNotIn(CALL_TIMEOUT, self.take(self.queue)[1].headers)

    def test_a_result_counts_although_its_confirm_has_timed_out(self):
        proxy = NoConfirmProxy(self.broker)
        self.addCleanup(proxy.stop)
        with unittest.mock.patch.object(self, "broker", proxy.url):
            producer, _ = self.start_producer("--confirm-timeout", "2s", "--rejects", self.home / "left",
                                              stdin=subprocess.PIPE)
        proxy.drops_confirms = True
        producer.stdin.write(b"a\nb\n")
        self.hear(producer, "(line 2): not confirmed within")
        self.work("--reply", "--once", self.queue, "cat")
        self.assertEqual(producer.stdout.readline(), b"a\n")
        self.assertIn("1 task had no confirm in time", self.finish(producer, 75)[1])
        self.assertEqual((self.home / "left").read_text(), "b\n")

    def test_a_nack_from_an_exchange_warns_of_duplicates(self):
        for each in (self.queue, self.other_queue("full", **FULL)):
            self.channel.queue_bind(each, "amq.direct", self.queue)
        _, err = self.taskwire("producer", "--exchange", "amq.direct", "--routing-key", self.queue, "a", expect=1)
        self.assertIn("other queues may have the task", err)
        self.until_count(1)

    def test_a_malformed_direct_reply_to_does_not_block_the_slot(self):
        """The first task fails or succeeds, depending on the broker's version."""
        self.publish(b"a", reply_to="amq.rabbitmq.reply-to.Zm9v.YmFy")
        self.publish(b"next")
        self.assertEqual(self.start("--reply", self.queue, "cat", bufsize=0).stdout.read(4), b"next")

    def test_a_full_next_queue_holds_the_task_until_a_stop_returns_it(self):
        self.publish(b"a")
        worker = self.start("--then", self.other_queue("full", **FULL), self.queue, "cat")
        self.hear(worker, "the queue may be full")
        worker.send_signal(signal.SIGTERM)
        self.assertIn("has not confirmed its result", self.finish(worker, 75)[1])
        self.assertEqual(self.bodies(), ["a"])

    def test_a_full_next_queue_keeps_prefetched_tasks_from_running(self):
        self.publish(*[b"a"] * 50)
        gate, runs = self.gate(), os.path.join(self.folder.name, "runs")
        worker = self.start("--stay-open", "--prefetch", "50", "--then", self.other_queue("full", **FULL), self.queue,
                            "--shell", f'while read -r ticket body; do echo >>{runs}; {gate.shell()}; echo "$body"; '
                            'echo "task-done $ticket 0"; done')
        self.until_count(0)
        gate.let_go()
        self.hear(worker, "the queue may be full")
        gate.let_go(49)
        self.assertRaises(subprocess.TimeoutExpired, worker.wait, 1)
        worker.send_signal(signal.SIGTERM)
        self.finish(worker, 75)
        self.assertLessEqual(os.path.getsize(runs), 2)
        self.until_count(50)

    def test_a_deleted_next_queue_is_created_again(self):
        target, gate = self.other_queue("next"), self.gate()
        self.addCleanup(self.channel.queue_delete, target + ".failed")
        self.publish(b"a\nb\n")
        worker = self.start("--then", target, "--once", self.queue, "--shell", f"cat; {gate.shell()}")
        gate.await_begun()
        self.channel.queue_delete(target)
        gate.let_go()
        self.finish(worker, 0)
        self.assertCountEqual(self.bodies(target), ["a", "b"])

    def test_output_that_may_be_incomplete_fails_the_task(self):
        target, gate = self.other_queue("next"), self.gate()
        self.addCleanup(gate.let_go, 2)
        self.publish(b"a", b"b")
        self.work("--then", target, "--once", self.queue, "--shell", f"cat; ({gate.shell()}) &", expect=1)
        self.assertIn("a background process kept stdout open", self.error_of_failed())
        self.work("--then", target, "--once", self.queue, "--shell", f"cat; ({gate.shell()}) >/dev/null &")
        self.assertEqual(self.bodies(target), ["b"])

    def test_what_a_handler_prints_when_it_starts_is_no_result(self):
        target = self.other_queue("next")
        self.publish(b"a", b"b")
        out, _ = self.work("--stay-open", "--then", target, "--max-tasks", "2", self.queue, sys.executable, "-c",
                           f"import time; time.sleep(0.3); print('loaded')\n{UPPER}",
                           env={name: value for name, value in os.environ.items() if name != "PYTHONUNBUFFERED"})
        self.assertEqual((out, self.bodies(target)), (b"loaded\n", ["A", "B"]))

    def test_a_handler_that_loads_for_long_gets_no_request_meanwhile(self):
        target = self.other_queue("next")
        self.publish(b"a")
        handler = ("import fcntl, termios, time; time.sleep(11)\n"
                   f"print('waiting bytes:', sum(fcntl.ioctl(0, termios.FIONREAD, bytes(4))))\n{UPPER}")
        out, _ = self.work("--stay-open", "--then", target, "--once", self.queue, sys.executable, "-c", handler)
        self.assertEqual((out, self.bodies(target)), (b"waiting bytes: 0\n", ["A"]))

    def test_the_timeout_also_limits_a_stalled_reader(self):
        self.start("--reply", self.queue, "head", "-c", "{}", "/dev/zero")
        producer, _ = self.start_producer("--wait-timeout", "2s", "1000000")
        self.hear(producer, "0 done, 0 failed, 1 missing")
        self.finish(producer, 75)

    def test_must_exist_covers_the_next_queue(self):
        self.channel.queue_declare(self.failed, durable=True)
        _, err = self.work("--must-exist", "--then", self.queue + "-next", self.queue, "cat", expect=78)
        self.assertIn("of --then does not exist", err)

    def test_a_deleted_reply_queue_ends_the_wait(self):
        producer, replies = self.start_producer("a")
        self.until_count(1)
        self.channel.queue_delete(replies)
        self.assertIn("was deleted", self.finish(producer, 75)[1])

    def test_a_queue_without_a_worker_is_reported(self):
        self.hear(self.start_producer("a")[0], "no worker is taking tasks")

    def test_results_that_cannot_be_printed_are_missing(self):
        self.start("--reply", self.queue, "cat")
        with open("/dev/full", "wb") as full:
            producer, _ = self.start_producer("--rejects", self.home / "left", "a", stdout=full)
        self.assertIn("cannot write to stdout", self.finish(producer, 75)[1])
        self.assertEqual((self.home / "left").read_text(), "a\n")

    def test_a_slow_reader_holds_up_no_reply_and_takes_no_memory(self):
        producer, replies = self.start_producer(*["1000000"] * 100)
        self.work("--reply", "--max-tasks", "100", self.queue, "head", "-c", "{}", "/dev/zero")
        self.until_count(0, replies)
        with open(f"/proc/{producer.pid}/status") as status:
            peak_kb = next(int(each.split()[1]) for each in status if each.startswith("VmHWM"))
        self.assertEqual(len(self.finish(producer, 0)[0]), 100_000_000)
        self.assertTrue(os.environ.get("TASKWIRE_SANITIZE") or peak_kb < 60_000, peak_kb)

    def test_a_full_temporary_folder_ends_the_wait(self):
        def limit_files():
            resource.setrlimit(resource.RLIMIT_FSIZE, (1000, 1000))
        producer, replies = self.start_producer("-k", "a", "b", preexec_fn=limit_files)
        self.until_count(2)
        self.channel.basic_publish("", replies, b"x" * 5_000_000, pika.BasicProperties(correlation_id="2"))
        out, err = self.finish(producer, 75)
        self.assertEqual(len(out), 5_000_000)
        self.assertIn("set $TMPDIR", err)


class SmallBroker(ResultCase, OwnBrokerCase):
    conf = "max_message_size = 10000"

    def test_a_reply_that_is_too_large_fails_only_its_task(self):
        self.start("--reply", "-j4", self.queue, "head", "-c", "{}", "/dev/zero")
        out, err = self.wait("20000", *["1"] * 50, expect=1)
        self.assertEqual(len(out), 50)
        self.assertIn("task 1 failed: unfit as a result: the broker refused the reply", err)

    def test_a_chained_task_that_is_too_large_duplicates_no_other(self):
        target = self.other_queue("next")
        self.publish(*(b"%d" % each for each in range(30)))
        self.work("--then", target, "-j16", "--max-tasks", "30", self.queue, "--shell",
                  'n=$(cat); case $n in *[05]) printf %20000d 1 ;; *) seq -f $n.%g 20 ;; esac', expect=1)
        self.assertCountEqual(self.bodies(target), [f"{n}.{m}" for n in range(30) if n % 5 for m in range(1, 21)])

    def test_results_survive_a_restart_of_the_broker(self):
        producer, _ = self.start_producer("-k", "a", "b")
        self.until_count(2)
        producer.send_signal(signal.SIGSTOP)
        self.work("--reply", "--once", self.queue, "cat")
        self.node.do("kill")
        self.node.do("resume")
        producer.send_signal(signal.SIGCONT)
        self.start("--reply", self.queue, "cat")
        until(lambda: producer.poll() is not None, "the results")
        self.assertEqual(self.finish(producer, 0)[0], b"a\nb\n")


if __name__ == "__main__":
    worker_support.main()
