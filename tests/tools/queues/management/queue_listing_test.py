"""status, top, wait, purge, move, delete and producer --wait with the management API.

The long form lists 1,200 queues, awaits a retry of 77 s, and also runs with the metrics collector.
"""
import json
import os
import pathlib
import shlex
import subprocess
import unittest
import urllib.parse

import pika

import worker_support
from api_support import ApiCase
from harness.broker import shared_broker
from harness.process import spawn
from worker_support import PATIENCE_S

IS_LONG = os.environ.get("TASKWIRE_TEST_LONG") == "1"


class Listing(ApiCase):
    conf = "management_agent.disable_metrics_collector = true"

    def with_api(self, *arguments, **options):
        return self.taskwire(*arguments, "--api-url", self.api_url, **options)

    def start_with_api(self, *arguments):
        return spawn(self, self.program(*arguments, "--api-url", self.api_url), stdout=subprocess.PIPE,
                     stderr=subprocess.PIPE)

    def leave_retry(self, delay):
        self.produce("task")
        self.work("--once", "--retry", delay, "--jitter", "0", self.queue, "false", expect=75)

    def start_lease(self, *options):
        """Returns a worker that holds a lease. With several classic queues, it needs one on every RabbitMQ version."""
        self.produce("--queue-type", "classic", "task")
        other = "other-" + self.queue
        self.channel.queue_declare(other, durable=True)
        worker = self.start("-v", "--ack-deadline", "1s", *options, "--queue", f"{self.queue},{other}", "--shell",
                            self.gate().shell())
        self.hear(worker, "has the task now")
        return worker

    def assert_wait_outlasts_the_task(self, delay_s):
        done = pathlib.Path(self.folder.name, "done")
        self.start(self.queue, "touch", done)
        self.assertEqual(self.start_with_api("wait", self.queue).wait(delay_s + PATIENCE_S), 0)
        self.assertTrue(done.exists())

    def test_wait_outlasts_the_retry_of_a_worker_that_has_left(self):
        delay_s = 77 if IS_LONG else 7
        self.leave_retry(f"{delay_s}s")
        self.assert_wait_outlasts_the_task(delay_s)

    def test_wait_outlasts_the_lease_of_a_dead_worker(self):
        self.start_lease("--lease", "5s").kill()
        self.assert_wait_outlasts_the_task(5)

    def test_a_lease_is_waiting_only_after_its_worker_and_delete_leaves_nothing(self):
        worker = self.start_lease()
        self.assertIn("deleted 0 waiting", self.with_api("purge", "-y", "--waiting", self.queue)[1])
        worker.kill()
        self.leave_retry("77m")
        self.taskwire("pause", self.queue)
        foreign = self.channel.queue_declare(self.queue + ".retry.3", durable=True).method.queue
        self.until_status(consumers=0, silent_workers=0)
        self.assertRegex(self.with_api("status", self.queue)[0], r" 0 +0 +2 +0 +0 +paused\n$")
        self.assertRegex(self.with_api("delete", "-y", self.queue)[1], r"^deleted .* 2 waiting .*\n$")
        names = [each["name"] for each in self.http("GET", "queues") + self.http("GET", "exchanges")]
        self.assertEqual([each for each in names if each.startswith(self.queue)], [foreign])

    def test_move_purge_and_the_producer_see_an_unusual_retry(self):
        self.produce()
        producer = self.start_with_api("producer", "--wait", "--wait-grace", "1ms", self.queue, "task")
        self.work("--once", "--reply", "--retry", "77m", self.queue, "false", expect=75)
        self.hear(producer, "waiting for the retries")
        self.assertIn(self.rung(3_600_000), self.with_api("move", self.queue, self.failed)[1])
        self.assertIn("deleted 1 waiting", self.with_api("purge", "-y", "--waiting", self.queue)[1])
        self.finish(producer, 75)

    def test_move_checks_only_a_target_that_can_drop_tasks(self):
        target = self.channel.queue_declare("target-" + self.queue, durable=True).method.queue
        busy = self.connection.channel()
        busy.basic_qos(prefetch_count=1)
        busy.basic_consume(target, lambda *_: None)
        self.produce(*"abcdef")
        self.with_api("move", "-n", "5", self.queue, target)
        self.http("PUT", f"policies/%2F/{target}", {"pattern": target, "definition": {"max-length": 4}})
        self.with_api("move", self.queue, target, expect=75)

    def limited_target(self, definition):
        """Returns a queue with two tasks, under a policy with this definition. Puts five tasks into the work queue."""
        target = self.channel.queue_declare("target-" + self.queue, durable=True).method.queue
        self.http("PUT", f"policies/%2F/{target}", {"pattern": target, "definition": definition})
        self.taskwire("producer", target, "x", "y")
        self.produce(*"abcde")
        return target

    def test_move_fills_a_target_up_to_its_policy_with_the_printed_permissions(self):
        target = self.limited_target({"max-length": 3})
        printed = self.taskwire("topology", self.queue, target, "--print", "ctl")[0]
        permissions = shlex.split(printed.splitlines()[-1])[-3:]
        self.http("PUT", "users/mover", {"password": "pw", "tags": "management"})
        self.http("PUT", "permissions/%2F/mover", dict(zip(("configure", "write", "read"), permissions)))
        self.broker = self.broker.replace("guest:guest", "mover:pw")
        self.assertIn(f"policy '{target}' sets max-length", self.with_api("move", self.queue, target, expect=75)[1])
        self.assertEqual(self.bodies(target), list("xya"))
        self.until_count(4)

    def test_move_checks_a_target_with_a_limit_in_bytes_after_each_task(self):
        target = self.limited_target({"max-length-bytes": 4})
        self.with_api("move", "-n", "2", self.queue, target)
        self.assertEqual(self.count(target), 4)
        self.assertIn("discards tasks", self.with_api("move", self.queue, target, expect=75)[1])
        self.until_count(3)

    def test_a_replay_fills_its_queue_up_to_the_policy(self):
        target = self.limited_target({"max-length": 3})
        self.with_api("move", self.queue, self.failed)
        err = self.with_api("failed", target, "--failed-queue", self.failed, "retry", "all", expect=75)[1]
        self.assertIn(f"policy '{target}' sets max-length", err)
        self.assertEqual(self.bodies(target), list("xya"))
        self.until_count(4, self.failed)

    def test_move_accepts_a_ttl(self):
        target = self.limited_target({"message-ttl": 86_400_000})
        self.with_api("move", self.queue, target)
        self.assertEqual(self.bodies(target), list("xyabcde"))

    def test_move_does_not_trust_another_cluster_with_the_same_name_and_queues(self):
        self.produce()
        self.broker = shared_broker.url
        with pika.BlockingConnection(pika.URLParameters(self.broker)) as connection:
            self.addCleanup(self.http, "PUT", "cluster-name", self.http("GET", "cluster-name"))
            self.http("PUT", "cluster-name", {"name": connection._impl.server_properties["cluster_name"]})
        self.produce("task")
        self.addCleanup(self.taskwire, "delete", "-y", self.queue)
        self.assertIn("the same broker", self.with_api("move", self.queue, self.failed, expect=78)[1])
        self.until_status(ready=1, failed=0)

    def test_move_checks_the_target_itself_if_it_cannot_identify_the_broker(self):
        target = self.limited_target({"message-ttl": 0})
        self.http("PUT", "users/plain", {"password": "pw", "tags": "management"})
        self.http("PUT", "permissions/%2F/plain", {"configure": "^$", "write": ".*", "read": ".*"})
        self.broker = self.broker.replace("guest:guest", "plain:pw")
        self.assertRegex(self.with_api("move", self.queue, target, expect=75)[1], "(?s)without --api-url.*discards")
        self.until_count(5)

    def test_status_and_wait_probe_no_names(self):
        self.produce()
        self.with_api("status", self.queue)
        self.assertEqual(self.with_api("wait", self.queue)[1], "")
        self.assertNotRegex(self.broker_log(self.node.folder), rf"no \w+ '{self.queue}\.(?!failed)")

    def test_status_and_top_show_each_work_queue_of_the_vhost(self):
        vhost = urllib.parse.quote("büro/1", safe="")
        self.http("PUT", f"vhosts/{vhost}")
        self.broker = urllib.parse.urlsplit(self.broker)._replace(path="/" + vhost).geturl()
        self.assertEqual(self.with_api("status", "--json")[0], "")
        self.produce("--delay", "1h", "later")
        names = [f"größe/{number:04}" for number in range(1200 if IS_LONG else 30)]
        with pika.BlockingConnection(pika.URLParameters(self.broker)) as connection:
            channel = connection.channel()
            channel.queue_declare("", exclusive=True)
            for name in names:
                channel.queue_declare(name, durable=True)
            rows = [json.loads(line) for line in self.with_api("status", "--json")[0].splitlines()]
        self.assertEqual([(each["queue"], each["waiting"]) for each in rows],
                         [(name, 0) for name in names] + [(self.queue, 1)])
        self.assertEqual(len(self.with_api("top", "-n", "2", "-d", "1ms")[0].splitlines()), 2 * len(rows))
        self.assertIn("--api-url", self.taskwire("status", expect=64)[1])

    def test_a_failing_api_is_an_error(self):
        self.produce("task")
        self.broker = self.add_user("", ".*")
        for command in (["status"], ["top"], ["wait"], ["purge", "-y"], ["delete", "-y"], ["move", self.failed]):
            self.assertIn("management", self.with_api(*command, self.queue, expect=77)[1])
        self.assertEqual(self.count(), 1)

    def test_the_api_of_another_broker_is_an_error(self):
        self.broker = shared_broker.url
        self.produce()
        self.addCleanup(self.taskwire, "delete", "-y", self.queue)
        self.assertIn(self.api_url, self.with_api("wait", self.queue, expect=78)[1])


@unittest.skipUnless(IS_LONG, "only in the long form")
class ListingWithMetrics(Listing):
    conf = ""


if __name__ == "__main__":
    worker_support.main()
