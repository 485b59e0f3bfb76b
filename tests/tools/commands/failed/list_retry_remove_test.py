#!/usr/bin/env python3
"""taskwire failed: it shows failed tasks, runs them again and deletes them, and loses none."""
import contextlib
import datetime
import json
import os
import pty
import re
import select
import signal
import subprocess
import time

import pika

import worker_support
from harness.long_form import LONG
from harness.paths import PRODUCER, TASKWIRE
from harness.process import spawn
from method_proxy import MethodProxy
from scripted_broker import NACK, PUBLISH
from terminal import needs_terminal, shown_on
from worker_support import PATIENCE_S, OwnBrokerCase, WorkerCase, until


class FailedCase(WorkerCase):
    def failed_command(self, *arguments):
        return [TASKWIRE, "failed", self.queue, "--url", self.broker, *arguments]

    def run_failed(self, *arguments, expect=0, timeout=PATIENCE_S):
        done = subprocess.run(self.failed_command(*arguments), stdin=subprocess.DEVNULL,
                              capture_output=True, timeout=timeout, check=False)
        err = done.stderr.decode()
        self.assertEqual(done.returncode, expect, err)
        return done.stdout, err

    def listed(self, *arguments, expect=0):
        out, _ = self.run_failed("ls", "--json", *arguments, expect=expect)
        return [json.loads(line) for line in out.splitlines()]

    def declare_failed(self, **arguments):
        """As somebody else would: with the broker's limits."""
        self.declare()
        self.channel.queue_declare(self.failed, durable=True,
                                   arguments={"x-queue-type": "quorum", **arguments})

    def create_ours(self):
        subprocess.run([*PRODUCER, "-q", "--url", self.broker, "--create", self.queue], stdin=subprocess.DEVNULL,
                       timeout=PATIENCE_S, check=True)
        self.channel.confirm_delivery()

    def publish_failed(self, count, body=b"", **headers):
        for number in range(count):
            self.channel.basic_publish("", self.failed, body, pika.BasicProperties(
                message_id=f"{number:08}-task", delivery_mode=2, headers=headers))

    def fill_failed(self, count, size):
        """Quicker than one confirmed message at a time. It does not keep all lines: the memory of
        this process would count as that of the next one which it starts."""
        with subprocess.Popen([*PRODUCER, "-q", "--url", self.broker, self.failed],
                              stdin=subprocess.PIPE, text=True) as process:
            for number in range(count):
                process.stdin.write(f"{number:0{size}}\n")
        self.assertEqual(process.returncode, 0)
        self.until_count(count, self.failed)

    def suspended_while_reading(self, count, *arguments):
        """Starts a run on a queue of `count` tasks, and suspends it once it has taken some."""
        process = spawn(self, self.failed_command(*arguments), stdin=subprocess.DEVNULL,
                        stdout=subprocess.DEVNULL, stderr=subprocess.PIPE)
        deadline = time.monotonic() + PATIENCE_S
        while self.count(self.failed) == count:  # no pause, or the run might end meanwhile
            self.assertLess(time.monotonic(), deadline, "it does not read")
        process.send_signal(signal.SIGSTOP)
        return process


class Looking(FailedCase):
    def test_a_list_and_a_task_for_people_and_for_programs(self):
        self.given(b"\x00body\n", message_id="first-1", headers={"colour": "blue"})
        self.publish(b"two", message_id="second-2")
        self.work("--exit-when-empty", "--retry", "none", self.queue, "--shell",
                  "echo no paper >&2; exit ${#TASK_ID}", expect=1)
        out, err = self.run_failed("ls")
        headings, first, second = out.decode().splitlines()
        self.assertEqual(headings.split(), ["ID", "FAILED", "TRIES", "EXIT", "SIZE", "BODY", "ERROR"])
        self.assertRegex(first, r"^first-1 +\d{4}-\d\d-\d\d \d\d:\d\d:\d\d +1 +7  6 bytes  "
                                r"\?body  exit status 7: no paper$")
        self.assertRegex(second, "^second-2 ")
        self.assertIn(f"2 of 2 tasks in {self.failed}", err)
        task = self.listed()[1]
        age = datetime.datetime.now(datetime.timezone.utc) - \
            datetime.datetime.fromisoformat(task.pop("failed_at").replace("Z", "+00:00"))
        self.assertLess(abs(age.total_seconds()), PATIENCE_S)
        self.assertEqual(task, {"id": "second-2", "attempts": 1, "exit": 8, "body_size": 3,
                                "error": "exit status 8: no paper"})
        shown = self.run_failed("show", "firs")[0].decode()
        self.assertIn("\n  colour: blue\n", shown)
        self.assertIn("\n  task-stderr:\n    no paper\n", shown)
        details = json.loads(self.run_failed("show", "first-1", "--json")[0])
        self.assertEqual(details["headers"]["colour"], "blue")
        self.assertEqual(self.run_failed("show", "first-1", "--body"), (b"\x00body\n", ""))
        self.assertEqual(self.count(self.failed), 2)

    def test_conditions_choose(self):
        self.declare_failed()
        now = int(time.time())
        for name, error, status, age_s in (("a", "exit status 3: no paper", 3, 10),
                                           ("b", "exit status 3: no ink", 3, 7200),
                                           ("c", "timeout after 5s", 143, 7200)):
            self.channel.basic_publish("", self.failed, b"", pika.BasicProperties(
                message_id=name, headers={
                    "task-error": error, "task-exit": status,
                    "task-failed-at": datetime.datetime.fromtimestamp(now - age_s)}))
        for arguments, ids in ((["--exit", "3"], "ab"), (["--older", "1h"], "bc"),
                               (["--error", "no (paper|ink)$", "--older", "1h"], "b"),
                               (["--exit", "4"], ""),
                               (["--exit", "143", "--limit", "1"], "c"),
                               (["--exit", "3", "--limit", "1"], "a"),
                               (["--limit", "1"], "a")):
            self.assertEqual("".join(task["id"] for task in self.listed(*arguments)), ids)

    def test_a_task_is_found_by_the_tag_of_its_output(self):
        self.given(b"first", message_id="01a29e37-5d3d-7ff7-828d-068b382e49bf")
        self.publish(b"second", message_id="report for a/b")
        out, _ = self.work("--exit-when-empty", "--retry", "none", "--output", "tag", self.queue,
                           "--shell", "echo; false", expect=1)
        tags = [line.split()[0] for line in out.decode().splitlines()]
        self.assertEqual([self.run_failed("show", tag, "--body")[0] for tag in tags],
                         [b"first", b"second"])
        self.assertEqual(self.run_failed("retry", *tags)[1], "2 retried\n")

    def test_it_reports_the_tasks_of_other_queues_that_it_skips(self):
        self.declare_failed()
        self.publish_failed(2, **{"task-queue": "other"})
        hint = ("taskwire failed: skipped 2 tasks of queue 'other'; see: taskwire failed "
                f"--failed-queue={self.failed} other  # add your --url\n")
        self.assertEqual(self.run_failed("ls"), (b"", f"{hint}0 of 2 tasks in {self.failed}\n"))
        replay = hint.replace("see", "to retry those").replace("  #", " retry all  #")
        self.assertEqual(self.run_failed("retry", "all")[1], f"{replay}0 retried\n")
        self.assertIn(hint, self.run_failed("show", "00000001", expect=1)[1])
        self.assertEqual(self.count(self.failed), 2)

    def test_it_counts_the_tasks_that_wait_for_a_retry_when_it_finds_none(self):
        self.declare_failed()
        for time_ms in (600_000, 420_000):
            self.channel.queue_declare(self.rung(time_ms), durable=True,
                                       arguments=self.rung_arguments(time_ms))
            self.addCleanup(self.channel.queue_delete, self.rung(time_ms))
            self.channel.basic_publish("", self.rung(time_ms), b"")
        self.assertIn(f"1 task of '{self.queue}' is still waiting for a retry", self.run_failed()[1])
        self.assertIn(f"2 tasks of '{self.queue}' are still waiting",
                      self.run_failed("show", "some-id", "--retry", "7m", expect=1)[1])
        self.publish_failed(1)
        self.assertNotIn("waiting", self.run_failed()[1])

    def test_it_counts_the_waiting_tasks_of_high_priority(self):
        if not (4, 0) <= self.version < (4, 3):
            self.skipTest("only RabbitMQ 4.0 to 4.2 needs retry queues for high priorities")
        self.declare_failed()
        queue = self.high_rung(600_000)
        self.channel.queue_declare(queue, durable=True, arguments=self.rung_arguments(600_000))
        self.addCleanup(self.channel.queue_delete, queue)
        self.channel.basic_publish("", queue, b"", pika.BasicProperties(priority=9))
        self.assertIn(f"1 task of '{self.queue}' is still waiting for a retry", self.run_failed()[1])

    def test_a_task_that_is_fed_in_again_keeps_its_timestamp(self):
        self.declare_failed()
        self.channel.basic_publish("", self.failed, b"", pika.BasicProperties(timestamp=1_700_000_000))
        subprocess.run([*PRODUCER, "-q", "--url", self.broker, "--jsonl", self.queue],
                       input=self.run_failed("ls", "--json", "--body")[0], timeout=PATIENCE_S, check=True)
        self.assertEqual(self.take()[1].timestamp, 1_700_000_000)

    def test_it_never_costs_a_task(self):
        """From RabbitMQ 4.0 on this is every quorum queue's limit, unless it has another."""
        count = 100 if LONG else 24
        self.declare_failed(**{"x-delivery-limit": 20})
        self.publish_failed(50, b"body", **{"task-error": "why"})
        for _ in range(count):
            self.assertEqual({(task["id"], task["error"]) for task in self.listed()},
                             {(f"{number:08}-task", "why") for number in range(50)})
        self.assertEqual(self.run_failed("show", "00000001", "--body")[0], b"body")
        if self.version >= (4, 3):  # it forgives a return, but not a channel that ends
            headers = [self.take(self.failed)[1].headers for _ in range(50)]
            self.assertEqual({each.get("x-delivery-count", 0) for each in headers}, {0})

    def test_it_holds_no_more_than_hosted_brokers_allow(self):
        """What is missing from the queue while it reads is what it holds."""
        count = 3000
        self.declare_failed()
        self.fill_failed(count, 16)
        process = subprocess.Popen(self.failed_command("ls", "--json", "--limit", "0"),
                                   stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                                   stderr=subprocess.DEVNULL)
        least = count
        while not select.select([process.stdout], [], [], 0)[0]:  # it prints when all are back
            least = min(least, self.count(self.failed))
        out, _ = process.communicate(timeout=PATIENCE_S)
        self.assertTrue(count - 1000 <= least < count, least)
        self.assertEqual(len({json.loads(line)["id"] for line in out.splitlines()}), count)
        self.until_count(count, self.failed)

    def test_a_full_queue_that_drops_the_oldest_keeps_them(self):
        """A failed queue without `x-overflow`, under a policy with a length limit."""
        self.declare_failed(**{"x-max-length": 3})
        self.publish_failed(3)
        for _ in range(3):
            _, err = self.run_failed("ls")
            self.assertIn("3 of 3 tasks", err)
        self.until_count(3, self.failed)

    def test_a_task_that_the_broker_gave_up(self):
        self.declare()
        self.channel.queue_declare(self.failed, durable=True)
        self.channel.queue_delete(self.queue)
        self.channel.queue_declare(self.queue, durable=True, arguments={
            "x-dead-letter-exchange": "", "x-dead-letter-routing-key": self.failed,
            "x-message-ttl": 0})
        self.publish(b"old")
        self.until_count(1, self.failed)
        task = self.listed()[0]
        self.assertEqual(task["error"], f"the broker gave it up in '{self.queue}': expired")
        self.assertRegex(task["id"], "^[0-9a-f]{64}$")
        self.assertIsNotNone(task["failed_at"])
        self.assertEqual(self.listed(), [task])
        self.assertIn("x-death", self.take(self.failed)[1].headers)

    def test_what_another_reader_holds_is_told(self):
        self.declare_failed()
        self.publish_failed(3)
        other = self.connection.channel()
        other.basic_qos(prefetch_count=2)
        held = []
        other.basic_consume(self.failed, lambda *delivery: held.append(delivery))
        while len(held) < 2:
            self.connection.process_data_events(time_limit=1)
        out, err = self.run_failed("ls", expect=75)
        self.assertEqual(len(out.splitlines()), 2)
        self.assertIn("another reader is holding", err)
        other.close()

    def test_queues_that_do_not_exist(self):
        _, err = self.run_failed("ls", expect=78)
        self.assertIn(f"queue '{self.queue}' does not exist", err)
        self.declare()
        self.assertIn(f"no tasks in {self.failed}", self.run_failed("ls")[1])
        self.run_failed("show", "some-id", expect=1)
        self.run_failed("ls", "--failed-queue", "no-such-queue", expect=78)

    def test_the_name_that_messages_show_is_understood(self):
        self.declare_failed()
        self.publish_failed(2)
        other = f"{self.failed}.failed"
        command = [TASKWIRE, "failed", self.failed, "--url", self.broker]
        done = subprocess.run(command, capture_output=True, text=True, check=True)
        self.assertIn(f"2 of 2 tasks in {self.failed}\n", done.stderr)
        subprocess.run([*command, "retry", "all"], capture_output=True, check=True)
        self.until_count(2, self.queue)
        self.channel.queue_declare(other, durable=True)
        self.addCleanup(self.channel.queue_delete, other)
        done = subprocess.run(command, capture_output=True, text=True, check=True)
        self.assertIn(f"no tasks in {other}\n", done.stderr)

    def test_two_readers_at_once_in_little_memory(self):
        count = 100_000 if LONG else 5_000
        self.declare_failed()
        self.fill_failed(count, 1024)
        readers = [subprocess.Popen(
            self.failed_command("ls", "--json", "--limit", "0"), stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE, stderr=subprocess.PIPE) for _ in range(2)]
        seen = set()
        for reader in readers:
            for line in reader.stdout:
                seen.add(json.loads(line)["id"])
            err = reader.stderr.read().decode()
            _, status, usage = os.wait4(reader.pid, 0)
            reader.returncode = os.waitstatus_to_exitcode(status)
            reader.stdout.close()
            reader.stderr.close()
            self.assertIn(reader.returncode, (0, 75), err)
            if not os.environ.get("TASKWIRE_SANITIZE"):  # sanitizers need memory, too
                self.assertLessEqual(usage.ru_maxrss, 64 * 1024, err)
        self.assertEqual(len(seen), count)
        self.until_count(count, self.failed)


class EachTaskOnce(FailedCase):
    """With more tasks than a run holds at a time."""

    def fill(self, *groups):
        """A group is a number of tasks and their priority. Returns the ids of each group."""
        ids = [[f"{index}-{number:05}-task" for number in range(count)]
               for index, (count, _) in enumerate(groups)]
        lines = [json.dumps({"body": "", "id": each, "priority": priority})
                 for names, (_, priority) in zip(ids, groups) for each in names]
        subprocess.run([*PRODUCER, "-q", "--url", self.broker, "--jsonl", self.failed],
                       input="\n".join(lines), text=True, timeout=PATIENCE_S, check=True)
        return ids

    def declare_with_priorities(self):
        """Quorum queues have priorities from RabbitMQ 4.0 on."""
        if self.version >= (4, 0):
            self.declare_failed()
        else:
            self.declare()
            self.channel.queue_declare(self.failed, durable=True, arguments={"x-max-priority": 9})

    def listed_ids(self, *arguments):
        return [task["id"] for task in self.listed("--limit", "0", *arguments)]

    def check_two_lists(self, *groups):
        self.declare_with_priorities()
        ids = self.fill(*groups)
        for _ in range(2):
            # A stable sort by group: the order within each priority has to stay.
            self.assertEqual(sorted(self.listed_ids(), key=lambda each: each[0]), sum(ids, []))
        self.until_count(sum(map(len, ids)), self.failed)

    def test_with_a_few_of_high_priority(self):
        self.check_two_lists((1000, None), (200, 9))

    def test_with_more_of_high_priority_than_it_holds(self):
        self.check_two_lists((1, 1), (1000, 9))

    def test_what_fails_again_with_a_high_priority_is_retried_once(self):
        self.declare_with_priorities()
        self.fill((2000, None), (50, 9))
        self.channel.queue_delete(self.queue)  # this one fails all tasks at once
        self.channel.queue_declare(self.queue, durable=True, arguments={
            "x-dead-letter-exchange": "", "x-dead-letter-routing-key": self.failed, "x-message-ttl": 0})
        self.assertEqual(self.run_failed("retry", "all", "--unchecked")[1], "2050 retried\n")
        self.until_count(2050, self.failed)
        self.assertEqual(len(self.listed_ids("--error", "expired")), 2050)

    def list_and_meanwhile(self, count, interfere):
        """Suspends `ls` once it reads. Returns its exit status and the ids."""
        process = spawn(self, self.failed_command("ls", "-q", "--json", "--limit", "0"),
                        stdin=subprocess.DEVNULL, stdout=subprocess.PIPE)
        until(lambda: self.count(self.failed) < count or select.select([process.stdout], [], [], 0)[0],
              "it to read")
        process.send_signal(signal.SIGSTOP)
        interfere()
        process.send_signal(signal.SIGCONT)
        out, _ = process.communicate(timeout=PATIENCE_S)
        return process.returncode, [json.loads(line)["id"] for line in out.splitlines()]

    def test_a_new_task_of_high_priority_displaces_none(self):
        self.declare_with_priorities()
        ids, = self.fill((2000, None))
        later = datetime.datetime.fromtimestamp(time.time() + PATIENCE_S, datetime.timezone.utc)
        new = pika.BasicProperties(message_id="new", priority=9, headers={"task-failed-at": later})
        status, listed = self.list_and_meanwhile(
            2000, lambda: self.channel.basic_publish("", self.failed, b"", new))
        self.assertEqual((status, [each for each in listed if each != "new"]), (0, ids))

    def test_its_copies_do_not_pass_for_tasks_that_somebody_has_taken(self):
        self.declare_failed()
        ids, = self.fill((2000, None))
        status, listed = self.list_and_meanwhile(2000, lambda: self.take(self.failed))
        self.assertEqual(len(listed), len(set(listed)))
        self.assertEqual(status, 0 if listed == ids else 75)
        self.until_count(1999, self.failed)

    def test_reading_a_part_keeps_the_order(self):
        self.declare_failed()
        ids, = self.fill((1200, None))
        self.assertEqual([task["id"] for task in self.listed("--limit", "5")], ids[:5])
        self.run_failed("show", ids[7])
        self.run_failed("show", ids[9][:8])
        self.assertEqual(self.listed_ids(), ids)

    def declare_classic_failed(self):
        self.channel.queue_delete(self.failed)
        self.declare()
        self.channel.queue_declare(self.failed, durable=True,
                                   arguments={"x-queue-type": "classic", "x-max-priority": 9})

    def count_reads(self, limit, ids):
        """Lists the first tasks, and returns how many the command has requeued and how many it has copied."""
        proxy, methods, url = MethodProxy(self.broker), [], self.broker
        self.addCleanup(proxy.stop)
        proxy.refuses = lambda method_id, frame: methods.append((method_id, self.failed.encode() in frame))
        self.broker = proxy.url
        self.assertEqual([task["id"] for task in self.listed("--limit", str(limit))], ids[:limit])
        self.broker = url
        return methods.count((NACK, False)), methods.count((PUBLISH, True))

    def test_a_limit_reads_only_the_head_of_a_classic_queue(self):
        self.declare_classic_failed()
        ids, = self.fill((1200, None))
        for limit in (10, 10, 300, 3):
            self.assertEqual(self.count_reads(limit, ids), (limit, 0))
        self.assertEqual(self.listed_ids(), ids)

    def test_a_limit_copies_all_where_requeues_count(self):
        if self.version >= (4, 3):
            self.skipTest("requeues are free from RabbitMQ 4.3 on")
        self.declare_failed(**{"x-delivery-limit": 0})
        ids, = self.fill((30, None))
        self.assertEqual([self.count_reads(10, ids) for _ in range(2)], [(0, 30)] * 2)
        self.assertEqual(self.listed_ids(), ids)

    def test_a_limit_hides_no_task_of_a_queue_with_delayed_retries(self):
        if self.version < (4, 3):
            self.skipTest("delayed retries need RabbitMQ 4.3")
        self.declare_failed(**{"x-delayed-retry-type": "all", "x-delayed-retry-min": 600_000})
        ids, = self.fill((1200, None))
        self.assertEqual(self.count_reads(3, ids), (0, 1200))
        self.assertEqual(self.listed_ids(), ids)

    def test_a_limit_looks_past_the_tasks_of_other_queues(self):
        self.declare_failed()
        self.publish_failed(3, **{"task-queue": "another"})
        ids, = self.fill((1000, None))
        for _ in range(2):
            self.assertEqual([task["id"] for task in self.listed("--limit", "5")], ids[:5])

    @needs_terminal
    def test_a_limit_cuts_no_id_that_an_unread_task_could_share(self):
        self.declare_classic_failed()
        ids = ["x" * 70 + end for end in "12"]
        for each in ids:
            self.channel.basic_publish("", self.failed, b"", pika.BasicProperties(message_id=each))
        main_end, other_end = pty.openpty()
        process = spawn(self, self.failed_command("ls", "--limit", "1"), stdout=other_end, stderr=subprocess.PIPE)
        os.close(other_end)
        self.assertIn(ids[0].encode(), shown_on(main_end))
        self.assertIn(b"1 of 2 tasks", process.communicate(timeout=PATIENCE_S)[1])

    def test_it_needs_few_channels(self):
        self.declare_failed()
        self.fill_failed(6000, 16)  # eight pages, each read on a channel of its own
        self.broker += "?channel_max=5"
        self.assertEqual(self.run_failed("rm", "all", "--yes")[1], "6000 deleted\n")

    def test_a_delayed_retry_policy_hides_no_task(self):
        if self.version < (4, 3):
            self.skipTest("RabbitMQ has delayed retries from 4.3 on")
        self.declare_failed(**{"x-delayed-retry-type": "all", "x-delayed-retry-min": 600_000})
        self.publish_failed(3)
        self.assertEqual(len(self.listed()), 3)
        self.assertEqual(self.run_failed("retry", "all")[1], "3 retried\n")
        self.publish_failed(1, **{"x-death": [{"queue": "q", "reason": "rejected"}]})  # is requeued
        self.assertIn("delayed-retry-type hides them", self.run_failed("ls")[1])


class Retrying(FailedCase):
    def test_a_task_is_new_again_and_knows_its_past(self):
        self.given(b"task", message_id="m-1")
        self.publish(b"other", message_id="m-2")
        self.addCleanup(self.channel.queue_delete, self.queue + ".retry.100")
        self.work("--exit-when-empty", "--retry", "100ms", self.queue, "false", expect=1)
        _, err = self.run_failed("retry", "m-1", "m-3", expect=1)
        self.assertIn("1 retried, 1 not found", err)
        self.assertEqual((self.count(), self.count(self.failed)), (1, 1))
        out, _ = self.work("--once", self.queue, "--shell",
                           'cat; echo " $TASK_ID $TASK_ATTEMPT $TASK_REDELIVERED"; '
                           'echo "$TASK_H_TASK_HISTORY" | grep -c attempt')
        self.assertEqual(out, b"task m-1 1 0\n2\n")

    def test_all_of_them(self):
        self.declare_failed()
        self.publish_failed(50, **{"task-exit": 1})
        self.channel.basic_publish("", self.failed, b"", pika.BasicProperties(message_id="stays"))
        self.assertIn("50 retried", self.run_failed("retry", "all", "--exit", "1")[1])
        self.assertEqual([task["id"] for task in self.listed()], ["stays"])
        self.assertEqual(self.count(), 50)

    def test_what_fails_again_meanwhile_is_for_the_next_run(self):
        self.create_ours()
        self.publish_failed(200)
        self.start("--retry", "none", "--breaker", "1000", self.queue, "false",
                   stderr=subprocess.DEVNULL)
        self.assertEqual(self.run_failed("retry", "all")[1], "200 retried\n")
        self.until_count(200, self.failed)

    def test_a_task_whose_headers_fill_a_frame(self):
        self.declare_failed()
        ids = ["first", "large", "last"]
        for name in ids:
            self.channel.basic_publish("", self.failed, b"", pika.BasicProperties(
                message_id=name, delivery_mode=2, headers={"h": "x" * (130_995 if name == "large" else 1)}))
        self.assertEqual(self.run_failed("ls")[1], f"3 of 3 tasks in {self.failed}\n")
        self.assertEqual(self.run_failed("retry", "all")[1], "3 retried\n")
        self.assertEqual([self.take()[1].message_id for _ in ids], ids)

    def test_a_missing_queue_keeps_them(self):
        self.declare_failed()
        self.publish_failed(3)
        self.channel.queue_delete(self.queue)
        _, err = self.run_failed("retry", "all", expect=78)
        self.assertIn(f"queue '{self.queue}' does not exist", err)
        self.until_count(3, self.failed)

    def test_a_full_queue_keeps_them(self):
        self.declare_failed()
        self.publish_failed(3)
        self.channel.queue_delete(self.queue)
        self.channel.queue_declare(self.queue, durable=True,
                                   arguments={"x-max-length": 1, "x-overflow": "reject-publish"})
        self.run_failed("retry", "all", expect=75)
        self.until_count(2, self.failed)
        self.assertEqual(self.count(), 1)

    def test_it_stops_at_a_length_limit_that_drops_tasks(self):
        self.declare_failed()
        self.publish_failed(30)
        self.channel.queue_delete(self.queue)
        self.channel.queue_declare(self.queue, durable=True, arguments={"x-max-length": 7})
        self.assertRegex(self.run_failed("retry", "all", expect=75)[1], "(?s)limit of 7.*7 retried")
        self.assertEqual([task["id"][:8] for task in self.listed()], [f"{number:08}" for number in range(7, 30)])

    def test_it_stops_where_consumers_could_hide_a_length_limit(self):
        self.declare_failed()
        self.publish_failed(30)
        consumer = self.connection.channel()
        consumer.basic_qos(prefetch_count=1)
        consumer.basic_consume(self.queue, lambda *_: None)
        self.assertRegex(self.run_failed("retry", "all", expect=75)[1], "(?s)--api-url.*--unchecked.*2 retried")
        self.assertEqual(self.run_failed("retry", "all", "--unchecked")[1], "28 retried\n")

    def test_only_a_task_whose_caller_has_got_the_failure_loses_its_reply_to(self):
        replies = self.channel.queue_declare("", exclusive=True).method.queue
        self.given(b"task", reply_to=replies)
        for options in ([], ["--reply"]):
            self.work("--once", "--retry", "none", *options, self.queue, "false", expect=1)
            self.run_failed("retry", "all")
        self.assertEqual(self.work("--once", "--reply", self.queue, "cat")[0], b"task")
        self.assertEqual(self.count(replies), 1)

    def test_a_beginning_must_fit_one_id(self):
        self.declare_failed()
        self.publish_failed(12)
        _, err = self.run_failed("retry", "0000001", "000", expect=1)
        self.assertIn("several tasks have ids that start or end with 0000001", err)
        self.assertIn("no task in", err)  # three characters are too few
        self.assertEqual(self.count(self.failed), 12)
        self.run_failed("retry", "00000011", "00000010-task")
        self.assertEqual((self.count(), self.count(self.failed)), (2, 10))

    def test_killed_half_way_it_loses_none(self):
        count = 20_000 if LONG else 2_000
        self.declare_failed()
        self.fill_failed(count, 16)
        for part in (3, 2):
            process = subprocess.Popen(self.failed_command("retry", "all"),
                                       stdin=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
            before = self.count()
            until(lambda: self.count() >= before + (count - before) // part or
                  process.poll() is not None, "some tasks to be retried")
            process.kill()
            process.wait()

        def is_all_back():  # the broker notices the kill a moment later; some tasks may be in both
            failed = self.channel.queue_declare(self.failed, passive=True).method
            return failed.consumer_count == 0 and failed.message_count + self.count() >= count

        until(is_all_back, "the tasks to be back")
        self.run_failed("retry", "all", timeout=10 * PATIENCE_S)
        self.assertEqual(self.count(self.failed), 0)
        out, _ = self.work("--exit-when-empty", self.queue)
        self.assertEqual({int(line) for line in out.split()}, set(range(count)))

    def test_an_interrupted_run_gives_no_false_answer(self):
        self.declare_failed()
        self.fill_failed(3000, 16)
        for arguments, summary in ((["show", "no-such-id"], r"stay in '.*'"),
                                   (["ls", "--error", "x"], r"0 listed, \d+ not checked"),
                                   (["retry", "all"], r"\d+ retried, \d+ not checked")):
            self.until_count(3000, self.failed)
            process = self.suspended_while_reading(3000, *arguments)
            process.send_signal(signal.SIGINT)
            process.send_signal(signal.SIGCONT)
            _, err = self.finish(process, 130)
            self.assertRegex(err, rf"(?s)^taskwire failed: interrupted; .*{summary}\n$")
        retried, _, left, *_ = err.splitlines()[-1].split()
        self.until_count(int(left), self.failed)
        self.assertEqual((self.count(), int(retried) + int(left)), (int(retried), 3000))

    def test_a_signal_gives_all_back(self):
        self.declare_failed()
        self.fill_failed(3000, 16)
        process = subprocess.Popen(self.failed_command("ls", "--error", "x"),
                                   stdin=subprocess.DEVNULL, stderr=subprocess.PIPE)
        until(lambda: self.count(self.failed) < 3000, "it to read")
        process.send_signal(signal.SIGINT)
        _, err = process.communicate(timeout=PATIENCE_S)
        self.assertIn(process.returncode, (0, 130), err)
        self.until_count(3000, self.failed)


class DeadLetters(FailedCase):
    """Another program's queues, which dead-letter into a quorum queue with the broker's limits."""

    def setUp(self):
        super().setUp()
        self.other = self.queue + "-other"
        self.failed = self.queue + ".dlq"
        self.channel.confirm_delivery()
        self.channel.queue_declare(self.failed, durable=True, arguments={"x-queue-type": "quorum"})
        self.addCleanup(self.channel.queue_delete, self.other)
        for each in (self.queue, self.other):
            self.channel.queue_declare(each, durable=True, arguments={
                "x-queue-type": "quorum", "x-dead-letter-exchange": "", "x-dead-letter-routing-key": self.failed})
            self.channel.queue_bind(each, "amq.topic", each + ".*")

    def failed_command(self, *arguments):
        return super().failed_command("--failed-queue", self.failed, *arguments)

    def taskwire(self, *arguments):
        return subprocess.run([TASKWIRE, *arguments, "--url", self.broker], capture_output=True, text=True,
                              timeout=PATIENCE_S, check=True)

    def readers(self):
        if self.version < (4, 3):
            self.skipTest("a dead letter keeps its delivery count from RabbitMQ 4.3 on")
        return (("failed", self.queue, "--failed-queue", self.failed), ("peek", self.failed),
                ("move", "--match", "nothing", self.failed, self.other))

    def limit_deliveries(self, limit):
        self.channel.queue_delete(self.failed)
        self.channel.queue_declare(self.failed, durable=True,
                                   arguments={"x-queue-type": "quorum", "x-delivery-limit": limit})

    def dead_letter(self, queue, requeues=(False,), **properties):
        count = self.count(self.failed)
        self.channel.basic_publish("amq.topic", queue + ".refund", queue, pika.BasicProperties(**properties))
        for requeue in requeues:
            self.until_count(1, queue)
            self.channel.basic_reject(self.channel.basic_get(queue)[0].delivery_tag, requeue)
        self.until_count(count + 1, self.failed)

    def origin_for_a_worker(self):
        return self.work("--once", self.queue, "--shell", "echo $TASK_EXCHANGE $TASK_ROUTING_KEY")[0].decode().split()

    def test_a_list_keeps_the_origin(self):
        self.dead_letter(self.queue)
        self.dead_letter(self.queue)
        reports = [self.run_failed("ls")[1].count("replaced with copies") for _ in range(2)]
        headers = self.take(self.failed)[1].headers
        if self.version >= (4, 3):
            self.assertEqual((reports, headers["x-death"][0]["routing-keys"]), ([0, 0], [self.queue + ".refund"]))
        else:
            self.assertEqual((reports, "x-death" in headers),
                             ([0, 0], True) if self.version >= (4, 0) else ([1, 0], False))
            names = ("task-exchange", "task-routing-key", "task-source-queues", "task-queue")
            self.assertEqual([headers.get(each) for each in names],
                             ["amq.topic", self.queue + ".refund", [self.queue], None])

    def test_reading_keeps_a_message_whose_count_exceeds_the_delivery_limit(self):
        readers = self.readers()
        self.limit_deliveries(1)
        for command in readers:
            for requeues, reason in (([True] * 21, "delivery_limit"), ([True, False], "rejected")):
                self.dead_letter(self.queue, requeues)
                self.taskwire(*command)
                headers = self.take(self.failed)[1].headers
                self.assertEqual((headers["task-routing-key"], headers["x-death"][0]["reason"]),
                                 (self.queue + ".refund", reason))
                self.assertEqual(self.count(self.failed), 0)

    def test_reading_keeps_twins_at_a_delivery_limit_of_zero(self):
        readers = self.readers()
        self.limit_deliveries(0)
        for command in (*readers, ("peek", "-n", "2", self.failed)):
            for _ in range(3):
                self.dead_letter(self.queue)
            self.assertIn("published again", self.taskwire(*command).stderr)
            self.assertEqual(self.channel.queue_purge(self.failed).method.message_count, 3)

    def test_reading_leaves_ordinary_dead_letters_untouched_and_in_order(self):
        readers = self.readers()
        self.channel.basic_publish("", self.failed, b"", pika.BasicProperties(message_id="a"))
        for name in "bcd":
            self.dead_letter(self.queue, message_id=name)
        for command in readers:
            self.taskwire(*command)
        self.assertEqual([task["id"] for task in self.listed()], list("abcd"))
        self.taskwire("peek", "-n", "2", self.failed)
        self.until_count(4, self.failed)
        found = [self.take(self.failed)[1] for _ in range(4)]
        self.assertEqual([(each.message_id, "task-seen-by" in each.headers) for each in found],
                         [(name, False) for name in "abcd"])

    def test_a_limit_loses_and_moves_no_dead_letter(self):
        self.readers()
        self.limit_deliveries(0)
        self.channel.basic_publish("", self.failed, b"", pika.BasicProperties(message_id="a"))
        self.dead_letter(self.queue, [True, False], message_id="b")
        self.dead_letter(self.queue, message_id="c")
        unconfirmed = self.connection.channel()
        for _ in range(1000):
            unconfirmed.basic_publish("", self.failed, b"")
        self.until_count(1003, self.failed)
        for limit in (1, 1, 2, 3):
            self.assertEqual([task["id"] for task in self.listed("--limit", str(limit))], list("abc")[:limit])

    def test_each_search_of_many_ordinary_dead_letters_finds_each_once(self):
        self.readers()
        unconfirmed = self.connection.channel()
        ids = [str(number) for number in range(1200)]
        for each in ids:
            unconfirmed.basic_publish("", self.queue, b"task", pika.BasicProperties(message_id=each))
        for _, (method, _, _) in zip(ids, unconfirmed.consume(self.queue)):
            unconfirmed.basic_reject(method.delivery_tag, requeue=False)
        for _ in range(3):
            self.until_count(len(ids), self.failed)
            done = self.taskwire("peek", "--json", "-n", "2000", "--match", "task", self.failed)
            self.assertCountEqual([json.loads(line)["id"] for line in done.stdout.splitlines()], ids)
            self.assertEqual(done.stderr.count("\n"), 1, done.stderr)
            self.assertNotIn("moved", done.stderr)

    def test_a_worker_counts_no_crash_for_the_failures_in_the_source_queue(self):
        self.addCleanup(self.channel.queue_delete, self.failed + ".failed")
        for requeues in ([False], [True, False], [True] * 5 + [False]):
            self.dead_letter(self.queue, requeues)
        out, _ = self.work("--max-tasks", "3", "--max-crashes", "1", self.failed, "--shell", 'echo "$TASK_METADATA"')
        self.assertEqual([('"x-death"' in line, "task-crashes" in line) for line in out.decode().splitlines()],
                         [(True, False)] * 3)

    def test_a_task_that_has_expired_is_replayed_with_its_routing_key(self):
        for command in (("failed", self.queue, "--failed-queue", self.failed, "retry", "all"),
                        ("move", self.failed, self.queue)):
            self.dead_letter(self.queue, requeues=(), expiration="1")
            self.taskwire(*command)
            self.assertEqual(self.origin_for_a_worker(), ["amq.topic", self.queue + ".refund"])

    def test_a_task_that_another_program_has_delayed_stays_as_it_is(self):
        for command in (("peek", "--copy", self.failed), ("move", self.failed, self.other)):
            self.dead_letter(self.queue, requeues=(), expiration="1")
            self.taskwire(*command)
            holder = command[-1]
            headers = self.take(holder)[1].headers
            self.assertEqual((headers.get("task-routing-key", self.failed), headers.get("task-error")),
                             (self.failed, None))

    def test_all_leaves_the_messages_of_other_queues(self):
        self.dead_letter(self.other)
        for action, summary, remedy in (("rm", "1 deleted", "purge"), ("retry", "1 retried", "move")):
            self.dead_letter(self.queue)
            self.assertEqual(len(self.listed()), 2)
            err = self.run_failed(action, "all", *["--yes"] * (action == "rm"))[1]
            self.assertRegex(err, f"(?s)skipped 1 task of queue '{self.other}'.*taskwire {remedy} .*{summary}")
        self.assertEqual([self.take(each)[2].decode() for each in (self.queue, self.failed)], [self.queue, self.other])

    def test_retry_all_leaves_another_queue_and_names_the_command_for_it(self):
        self.dead_letter(self.other)
        err = self.run_failed("retry", "all")[1]
        self.assertIn("0 retried", err)
        self.assertEqual(self.taskwire(*re.search("those: taskwire (.*)  #", err)[1].split()).stderr, "1 retried\n")
        self.assertEqual(self.take(self.other)[1].headers["task-routing-key"], self.other + ".refund")

    def test_rm_all_leaves_another_queue_even_if_no_message_is_its_own(self):
        self.dead_letter(self.other)
        self.assertRegex(self.run_failed("rm", "all", "--yes")[1],
                         f"(?s)skipped 1 task of queue '{self.other}'.*taskwire purge .*0 deleted")
        self.until_count(1, self.failed)
        err = self.taskwire("failed", self.failed, "--failed-queue", self.failed, "rm", "all", "--yes").stderr
        self.assertEqual(err, "1 deleted\n")


class Deleting(FailedCase):
    def test_one_by_its_id(self):
        self.declare_failed()
        self.publish_failed(3)
        self.assertIn("1 deleted", self.run_failed("rm", "00000001-task")[1])
        self.assertEqual([task["id"][:8] for task in self.listed()], ["00000000", "00000002"])

    def test_all_only_with_yes(self):
        self.declare_failed()
        self.publish_failed(3)
        self.run_failed("rm", "all", expect=64)
        self.until_count(3, self.failed)
        self.assertIn("3 deleted", self.run_failed("rm", "all", "--yes")[1])
        self.assertEqual(self.count(self.failed), 0)

    @needs_terminal
    def test_a_terminal_is_asked(self):
        self.declare_failed()
        self.publish_failed(3)
        for answer, left in ((b"n\n", 3), (b"y\n", 0)):
            main_end, other_end = pty.openpty()
            process = subprocess.Popen(self.failed_command("rm", "all"), stdin=other_end,
                                       stderr=subprocess.PIPE)
            os.close(other_end)
            asked = b""
            while not asked.endswith(b"[y/N] "):
                asked += os.read(process.stderr.fileno(), 1)
            self.assertIn(b"delete all 3 tasks", asked)
            os.write(main_end, answer)
            process.communicate(timeout=PATIENCE_S)
            os.close(main_end)
            self.until_count(left, self.failed)


class BrokerUnderStrain(OwnBrokerCase, FailedCase):
    """A memory alarm blocks publishers. And RabbitMQ forgets acknowledgements that wait for its disk
    when their channel closes."""

    @contextlib.contextmanager
    def alarm(self):
        resource = "{resource_limit, memory, node()}"
        wait = "rabbit_alarm:get_alarms()"  # is answered after the change
        self.node.call(f"rabbit_alarm:set_alarm({{{resource}, []}}), {wait}.")
        try:
            yield
        finally:
            self.node.call(f"rabbit_alarm:clear_alarm({resource}), {wait}.")

    def test_an_alarm_is_reported_and_adds_no_task(self):
        self.create_ours()
        self.publish_failed(200)
        with self.alarm():
            for arguments, status in ((["ls"], 0), (["retry", "all"], 75), (["retry", "all", "--unchecked"], 75),
                                      (["rm", "00000007-task"], 0)):
                self.assertIn("has a memory or disk alarm", self.run_failed(*arguments, expect=status)[1])
        self.assertEqual(len(self.listed("--limit", "0")), 199)
        self.assertEqual((self.count(), self.count(self.failed)), (0, 199))

    def test_in_an_alarm_only_a_queue_that_may_drop_tasks_needs_unchecked(self):
        self.declare_failed()
        self.publish_failed(2)
        self.publish(b"classic")
        with self.alarm():
            self.assertEqual(len(self.listed("--failed-queue", self.queue)), 1)
            for arguments in (["ls"], ["rm", "00000001-task"]):
                self.assertRegex(self.run_failed(*arguments, expect=75)[1], "(?s)no task was read.*--unchecked")
            self.assertEqual(self.run_failed("rm", "00000001-task", "--unchecked")[1].splitlines()[-1], "1 deleted")
        self.until_count(1, self.failed)

    def test_a_worker_runs_a_dead_letter_that_it_cannot_copy(self):
        if self.version < (4, 3):
            self.skipTest("a dead letter keeps its delivery count from RabbitMQ 4.3 on")
        self.channel.queue_declare(self.failed, durable=True,
                                   arguments={"x-queue-type": "quorum", "x-delivery-limit": 1})
        self.channel.queue_declare(self.queue, durable=True, arguments={
            "x-queue-type": "quorum", "x-delivery-limit": 1, "x-dead-letter-exchange": "",
            "x-dead-letter-routing-key": self.failed})
        self.publish(b"task")
        for _ in range(2):
            self.until_count(1)
            self.channel.basic_reject(self.channel.basic_get(self.queue)[0].delivery_tag)
        self.until_count(1, self.failed)
        with self.alarm():
            self.assertEqual(self.work("--once", self.failed, "cat")[0], b"task")

    def test_the_check_for_an_alarm_gets_no_answer_that_could_overtake_the_report(self):
        returned = ("lists:sum([maps:get(messages_unroutable_returned_total, Each, 0) "
                    "|| Each <- maps:values(rabbit_global_counters:overview())])")
        self.declare_failed()
        self.publish_failed(1)
        with self.alarm():
            self.node.call(f"persistent_term:put(returned, {returned}).")
            self.run_failed("retry", "all", expect=75)
            self.node.call(f"0 = {returned} - persistent_term:get(returned).")

    def test_an_alarm_during_a_run_is_reported_and_a_signal_ends_the_wait(self):
        self.declare_failed()
        self.fill_failed(3000, 16)
        process = self.suspended_while_reading(3000, "ls")
        with self.alarm():
            process.send_signal(signal.SIGCONT)
            self.hear(process, "some tasks may be duplicated")
            process.send_signal(signal.SIGINT)
            process.communicate(timeout=10)  # less than the confirm timeout
        self.assertEqual(process.returncode, 130)
        until(lambda: self.count(self.failed) >= 3000, "the tasks to be back")

    def slow_down(self):
        """Until the test's end the quorum queues write five times a second."""
        self.node.call("register(slow, spawn(fun Slow() -> sys:suspend(ra_log_wal), timer:sleep(200), "
                       "sys:resume(ra_log_wal), receive stop -> ok after 1 -> Slow() end end)).")
        self.addCleanup(self.node.call, "Slow = whereis(slow), unregister(slow), Slow ! stop.")

    def test_what_a_worker_hands_back_is_there_once(self):
        self.channel.queue_declare(self.queue, durable=True, arguments={"x-queue-type": "quorum"})
        self.channel.confirm_delivery()
        self.publish(bytes(100_000), *[b"task"] * 499)  # the first fills the pipe
        worker = self.start("-vv", "--prefetch", "500", "--drain-timeout", "1ms", self.queue)
        self.hear(worker, "run 500 ")
        self.slow_down()
        settle = "{rabbit_fifo_client, settle, 3}"  # whether one is forgotten depends on timing
        self.node.call(f"1 = erlang:trace_pattern({settle}, true, [call_count]).")
        worker.send_signal(signal.SIGTERM)
        self.hear(worker, "0 written")
        self.assertEqual(worker.wait(timeout=PATIENCE_S), 75)
        self.publish(b"", b"")  # two writes later the queue knows of the worker's end
        self.assertEqual(self.count(), 502)
        self.node.call(f"{{_, N}} = erlang:trace_info({settle}, call_count), {{N, true}} = {{N, N < 32}}.")

    def test_what_was_retried_has_left_the_failed_queue(self):
        self.declare_failed()
        self.publish_failed(200, **{"task-exit": 1})
        self.publish_failed(1)
        self.publish_failed(200, **{"task-exit": 2})
        self.slow_down()
        for options, retried, left in ((("--exit", "2"), 200, 201), ((), 203, 0)):
            self.assertEqual(self.run_failed("retry", "all", *options)[1], f"{retried} retried\n")
            self.publish_failed(2)  # two writes later the queue knows of the reader's end
            self.assertEqual(self.count(self.failed), left + 2)


if __name__ == "__main__":
    worker_support.main()
