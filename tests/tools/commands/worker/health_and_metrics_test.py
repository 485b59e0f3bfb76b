#!/usr/bin/env python3
"""What taskwire worker tells probes, Prometheus and systemd. It prints how soon each fault is seen."""
import email.utils
import http.client
import os
import signal
import socket
import subprocess
import time
import unittest
import urllib.parse

import pika

import worker_support
from harness.broker import own_cluster
from harness.long_form import LONG
from harness.paths import BROKER_SH, TASKWIRE
from partition import Partition
from worker_support import Gate, OwnBrokerCase, PATIENCE_S, WorkerCase, until

HEARTBEAT_S = 2


class HealthCase(WorkerCase):
    inside = ()

    def setUp(self):
        super().setUp()
        self.socket = os.path.join(self.folder.name, "health")
        self.gate = Gate(self.folder.name)
        self.addCleanup(self.gate.close)

    def command(self, *arguments, url=None):
        return [*self.inside, *super().command(*arguments, url=url)]

    def check(self, path="/ready"):
        done = subprocess.run([TASKWIRE, "check", f"unix:{self.socket}:{path}"],
                              stdout=subprocess.PIPE, text=True)
        return done.returncode, done.stdout

    def until_ready(self):
        until(lambda: self.check() == (0, "ok\n"), "a worker that is ready")

    def watched(self, *options):
        worker = self.start("--health", self.socket, "--heartbeat", str(HEARTBEAT_S), *options, self.queue,
                            "--shell", self.gate.shell())
        self.until_ready()
        return worker

    def notices(self, fault, words):
        begun = time.monotonic()
        until(lambda: self.check()[0] == 1, fault, patience_s=2 * HEARTBEAT_S + 5)
        print(f"{fault}: {time.monotonic() - begun:.1f} s", flush=True)
        until(lambda: words in self.check()[1], words)


class Probes(HealthCase):
    def test_a_deleted_queue(self):
        self.given(b"runs on")
        worker = self.watched()
        self.gate.await_begun()
        self.channel.queue_delete(self.queue)
        self.notices("a deleted queue", "shutting down")
        self.assertEqual(self.check("/live")[0], 0)
        self.gate.let_go()
        self.finish(worker, 78)
        self.assertFalse(os.path.exists(self.socket))

    def test_a_handler_that_cannot_start(self):
        self.given(b"task")
        broken = os.path.join(self.folder.name, "broken")
        worker = self.start("--health", self.socket, "--stay-open", self.queue, "--shell",
                            f'[ ! -e {broken} ] && while read -r t _; do echo "task-done $t 0"; echo ran >&2; done')
        self.hear(worker, "ran")
        self.until_ready()
        os.mkdir(broken)
        worker.send_signal(signal.SIGUSR2)
        self.notices("a broken handler", "the handler cannot start")
        os.rmdir(broken)
        self.until_ready()

    def test_a_suspended_worker_keeps_its_socket_and_a_dead_one_does_not(self):
        worker = self.watched()
        worker.send_signal(signal.SIGSTOP)
        self.notices("a suspended worker", "")
        self.assertIn("cannot listen on", self.work("--health", self.socket, self.queue, expect=78)[1])
        self.end(worker)
        self.watched()

    def test_a_partition(self):
        partition = Partition(self, urllib.parse.urlparse(self.broker).port)
        self.inside = partition.inside
        self.watched()
        partition.begin()
        self.notices("a partition", "no connection")
        self.assertEqual(self.check("/live")[0], 1)
        partition.end()
        self.until_ready()
        self.assertRegex(self.check("/metrics")[1], r"taskwire_reconnects_total [1-9]")

    def test_tasks_that_an_idle_slot_does_not_get(self):
        self.channel.queue_declare(self.queue, durable=True, arguments={"x-single-active-consumer": True})
        self.channel.basic_qos(prefetch_count=1)
        stuck = self.channel.basic_consume(self.queue, lambda *_: None)
        self.watched("--stall-after", "1s")
        self.publish(b"1", b"2")
        self.notices("a slot that gets no task", "delivers none to an idle slot")
        self.channel.basic_cancel(stuck)
        self.until_ready()

    def test_slots_whose_failed_tasks_no_queue_takes(self):
        self.channel.queue_declare(self.failed, durable=True,
                                   arguments={"x-max-length": 1, "x-overflow": "reject-publish"})
        self.declare()
        self.channel.basic_publish("", self.failed, b"old")
        self.start("--health", self.socket, "--retry", "none", self.queue, "false")
        self.until_ready()
        self.publish(b"bad")
        self.notices("slots that are stuck", "all slots are stuck")
        self.assertIn("\ntaskwire_ready 0\n", self.check("/metrics")[1])
        self.channel.queue_purge(self.failed)
        self.until_ready()

    def test_a_binding_is_restored_after_a_reconnect(self):
        exchange = self.queue + "-events"
        self.channel.exchange_declare(exchange, "fanout", durable=True)
        self.addCleanup(self.channel.exchange_delete, exchange)
        partition = Partition(self, urllib.parse.urlparse(self.broker).port)
        self.inside = partition.inside
        worker = self.watched("--bind", exchange + ":")
        self.channel.exchange_delete(exchange)  # as a restart does to a transient one
        partition.begin()
        self.hear(worker, "connection lost")
        partition.end()
        problem = f"cannot restore --bind: exchange '{exchange}' does not exist"
        until(lambda: self.check() == (1, problem + "\n"), "the reason")
        self.hear(worker, problem + "; trying again")
        self.channel.exchange_declare(exchange, "fanout", durable=True)
        self.until_ready()
        self.hear(worker, "--bind is restored")
        self.channel.basic_publish(exchange, "", b"event")
        self.gate.await_begun()

    def test_a_long_task_is_no_fault(self):
        self.given(b"long", b"waits", message_id="id")
        worker = self.watched("--ack-deadline", "1s", "--stall-after", "1s")

        def age():
            text = self.check("/metrics")[1]
            self.assertIn("\ntaskwire_ready 1\n", text)
            return float(text.split("\ntaskwire_oldest_running_seconds ")[1].split()[0])

        until(lambda: age() > 6, "an old task")
        worker.terminate()
        self.gate.let_go(2)
        self.finish(worker, 0)


class Http(HealthCase):
    rungs_ms = (3_600_000,)

    def get(self, path, method="GET"):
        connection = http.client.HTTPConnection("127.0.0.1", self.port, timeout=PATIENCE_S)
        self.addCleanup(connection.close)
        connection.request(method, path)
        response = connection.getresponse()
        return response.status, response.read().decode()

    def test_metrics_pass_promtool_and_idle_clients_keep_nobody_out(self):
        self.port = int(subprocess.check_output([BROKER_SH, "free-port"]))
        self.given(b"0", b"0", b"1", b"65", b"hold", b"0")
        self.start("--health", str(self.port), "--retry", "1h", self.queue, "--shell",
                   f"status=$(cat); [ $status = hold ] || exit $status; {self.gate.shell()}")
        self.gate.await_begun()
        for _ in range(80):
            self.addCleanup(socket.create_connection(("127.0.0.1", self.port)).close)
        of = f'{{queue="{self.queue}"'
        until(lambda: f"taskwire_tasks_ready{of}}} 1\n" in self.get("/metrics")[1], "the count")
        text = self.get("/metrics")[1]
        for line in (f'tasks_total{of},outcome="done"}} 2', f'tasks_total{of},outcome="retried"}} 1',
                     f'tasks_total{of},outcome="failed"}} 1', f'task_duration_seconds_bucket{of},le="300"}} 4',
                     "running 1"):
            self.assertIn(f"\ntaskwire_{line}\n", text)
        subprocess.run(["promtool", "check", "metrics"], input=text, text=True, check=True)
        self.assertEqual(self.get("/live?verbose", "HEAD"), (200, ""))
        self.assertEqual((self.get("/")[0], self.get("/live", "DELETE")[0]), (404, 405))
        subprocess.run([TASKWIRE, "check", f"http://localhost:{self.port}"], check=True)
        with open("/proc/net/tcp", encoding="ascii") as sockets:
            self.assertIn(f" 0100007F:{self.port:04X} 00000000:0000 0A", sockets.read())

    def ask(self, request):
        """Sends these bytes to the unix socket; returns the response."""
        with socket.socket(socket.AF_UNIX) as to:
            to.settimeout(PATIENCE_S)
            to.connect(self.socket)
            to.sendall(request)
            response = http.client.HTTPResponse(to)
            self.addCleanup(response.close)
            response.begin()
            return response

    def test_requests_of_proxies_and_load_balancers(self):
        self.given(b"task")
        worker = self.watched()
        haproxy = b"OPTIONS / HTTP/1.0\r\n\r\n"
        for request in (haproxy, b"GET http://worker/ready HTTP/1.1\r\nHost: worker\r\n\r\n",
                        b"\r\nGET /ready HTTP/1.1\r\nHost: worker\r\n\r\n"):
            response = self.ask(request)
            self.assertEqual((response.status, response.read()), (200, b"ok\n"), request)
        date = email.utils.parsedate_to_datetime(response.headers["Date"])
        self.assertEqual(response.headers["Date"], email.utils.format_datetime(date, usegmt=True))
        self.assertAlmostEqual(date.timestamp(), time.time(), delta=PATIENCE_S)
        self.gate.await_begun()
        worker.terminate()
        until(lambda: self.ask(haproxy).status == 503, "a draining worker")
        self.assertEqual(self.ask(b"OPTIONS /live HTTP/1.0\r\n\r\n").status, 200)


class Check(HealthCase):
    def ask(self, *arguments):
        done = subprocess.run([TASKWIRE, "check", *arguments], capture_output=True, text=True, timeout=PATIENCE_S)
        return done.returncode, done.stdout + done.stderr

    def test_it_takes_each_address_of_health(self):
        port = subprocess.check_output([BROKER_SH, "free-port"], text=True).strip()
        for address, live in ((port, f"localhost:{port}/live"), (self.socket, self.socket + ":/live")):
            self.assertRegex(self.ask(address)[1], "^no worker answers at ")
            self.start("--health", address, self.queue, "true")
            until(lambda: self.ask(address) == (0, "ok\n"), "a worker that is ready")
            self.assertEqual(self.ask("--within", "1m", live), (0, "ok\n"))
        self.assertEqual(self.ask(f"127.0.0.1:{port}"), (0, "ok\n"))

    def test_a_trailing_slash_is_part_of_the_path(self):
        self.watched()
        self.assertEqual(self.check("/nonsense/"), (1, "not found; use /live, /ready or /metrics\n"))
        self.assertEqual(self.check("/"), (0, "ok\n"))


class ServiceManager(HealthCase):
    def test_it_hears_of_each_phase(self):
        for name in (self.socket, "@" + self.queue):
            manager = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
            self.addCleanup(manager.close)
            manager.bind(name.replace("@", "\0"))
            manager.settimeout(PATIENCE_S)

            def hear(what):
                while what not in (report := manager.recv(4096).decode()):
                    self.assertNotRegex(report, "READY|STOPPING|EXTEND")
                return report

            worker = self.start(self.queue, "--shell", self.gate.shell(),
                                env={**os.environ, "NOTIFY_SOCKET": name, "WATCHDOG_USEC": "200000"})
            hear("READY=1\n")
            self.assertEqual(self.channel.queue_declare(self.queue, passive=True).method.consumer_count, 1)
            self.publish(b"task")
            self.assertIn("WATCHDOG=1\n", hear("1/1 busy"))
            worker.terminate()
            hear("STOPPING=1\n")
            self.assertIn("WATCHDOG=1\n", hear("EXTEND_TIMEOUT_USEC=30000000\n"))
            self.gate.let_go()
            self.finish(worker, 0)


class BrokerFaults(OwnBrokerCase, HealthCase):
    def test_a_suspended_broker(self):
        self.watched()
        self.addCleanup(self.node.wake)
        self.node.suspend()
        self.notices("a suspended broker", "no connection")
        self.node.wake()
        self.until_ready()

    def test_a_memory_alarm(self):
        self.given(b"bad", b"bad", b"good")
        self.addCleanup(self.node.alarm, False)
        self.node.alarm(True)
        worker = self.start("-j", "2", "--health", self.socket, self.queue, "--shell",
                            f'[ "$(cat)" = bad ] || exit 0; {self.gate.shell()}; exit 65')
        self.gate.await_begun(2)
        until(lambda: "taskwire_tasks_ready{" in self.check("/metrics")[1], "the count")
        self.gate.let_go()  # the broker blocks the connection of this task's copy
        self.hear(worker, "paused publishers")
        with pika.BlockingConnection(pika.URLParameters(self.broker)) as unblocked:
            unblocked.channel().queue_purge(self.queue)
        until(lambda: f'taskwire_tasks_ready{{queue="{self.queue}"}} 0\n' in self.check("/metrics")[1], "a new count")
        self.assertEqual(self.check(), (0, "ok\n"))
        self.gate.let_go()
        self.notices("slots that wait for an alarm", "all slots are stuck: the broker has a memory or disk alarm")
        self.node.alarm(False)
        self.until_ready()

    @unittest.skipUnless(LONG, "it needs a cluster")
    def test_the_node_of_the_queue_is_down(self):
        _, home = self.enterClassContext(own_cluster(2, peer=self.node))
        with pika.BlockingConnection(pika.URLParameters(home.url)) as there:
            there.channel().queue_declare(self.queue, durable=True)
        self.watched()
        home.do("kill")
        self.notices("a queue whose node is down", f"queue '{self.queue}'")
        home.do("resume")
        self.until_ready()


if __name__ == "__main__":
    worker_support.main()
