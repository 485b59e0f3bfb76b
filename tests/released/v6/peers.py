"""What the tools of main 5bfd1a2d exchange beyond v5: replies in a quorum queue, the roll call on its standby
queue, and the copies of a concurrent command. pika plays the old tool, on either side.
"""
import contextlib
import json
import os
import socket
import socketserver
import sys
import threading
import time
import urllib.parse
import uuid

import pika

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "v3"))
from support import WITHIN, Case, main, v1  # noqa: E402
from v3 import peers as v3  # noqa: E402

BROKER = urllib.parse.urlsplit(v1.URL)
REPLY_QUEUE = {"x-queue-type": "quorum", "x-expires": 86_400_000, "x-overflow": "reject-publish",
               "x-consumer-disconnected-timeout": 1000}


class QuorumReplies(Case):
    wait = v3.RepliesOfAnOldWorker.wait
    reply = v3.RepliesOfAnOldWorker.reply

    def test_to_an_old_producer(self):
        replies = self.declare(f"{self.queue}.reply.{uuid.uuid4()}", REPLY_QUEUE)
        self.given("a", correlation_id="1", reply_to=replies)
        self.taskwire("worker", "--reply", "--once", self.queue, "cat")
        properties, body = self.take(replies)
        self.assertEqual(("1", b"a"), (properties.correlation_id, body))

    def test_of_an_old_worker(self):
        producer, [task] = self.wait("--reply-queue-type", "quorum", "a", count=1)
        self.assertTrue(task.reply_to.startswith(self.queue + ".reply."), "permissions name this prefix")
        self.declare(task.reply_to, REPLY_QUEUE)  # refused if the queue has other arguments
        self.reply(task, "b", {"reply-status": 0, "reply-attempt": 1})
        self.assertEqual("b", self.finish(producer)[0])


class Relay(socketserver.BaseRequestHandler):
    """Connects a tool to the broker, and passes each of the broker's frames through `server.rewrite`."""

    def handle(self):
        with socket.create_connection((BROKER.hostname, BROKER.port)) as broker, broker.makefile("rb") as frames:
            for each in (broker, self.request):
                each.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            threading.Thread(target=self.send_requests, args=(broker,), daemon=True).start()
            with contextlib.suppress(OSError):
                while head := frames.read(7):
                    self.request.sendall(self.server.rewrite(head + frames.read(int.from_bytes(head[3:]) + 1)))

    def send_requests(self, broker):
        with contextlib.suppress(OSError):
            try:
                while data := self.request.recv(65536):
                    broker.sendall(data)
            finally:
                broker.shutdown(socket.SHUT_WR)


class Relayed(v3.RollCall):
    """The tools reach the broker through a relay with the subclass's `rewrite`."""

    def setUp(self):
        super().setUp()
        self.relay = self.enterContext(socketserver.ThreadingTCPServer(("127.0.0.1", 0), Relay))
        self.relay.daemon_threads, self.relay.rewrite = True, self.rewrite
        threading.Thread(target=self.relay.serve_forever, args=(0.02,), daemon=True).start()
        self.addCleanup(self.relay.shutdown)

    def start(self, *arguments):
        address = f"{BROKER.username}:{BROKER.password}@127.0.0.1:{self.relay.server_address[1]}"
        return super().start(*arguments, env={"AMQP_URL": BROKER._replace(netloc=address).geturl()})


class StandbyRollCall(Relayed):
    """Needs no cluster: pika locks QUEUE.roll-call, and the relay reports the lock as a node that is down."""
    join = v3.AnswersToAnOldStatus.join
    ask_until = v3.AnswersToAnOldStatus.ask_until
    answer = v3.AnswersOfAnOldWorker.answer

    def setUp(self):
        super().setUp()
        self.given()
        self.usual, self.roll_call = self.roll_call, self.queue + ".reply.standby-roll-call"
        self.addCleanup(self.channel.queue_delete, self.roll_call)
        self.channel.queue_declare(self.usual, exclusive=True)

    def rewrite(self, frame):
        if b"RESOURCE_LOCKED" not in frame:
            return frame
        _, close = pika.frame.decode_frame(frame)
        close.method.reply_code = 404
        close.method.reply_text = (f"NOT_FOUND - home node 'rabbit@lost' of durable queue '{self.usual}' "
                                   "in vhost '/' is down or inaccessible")
        return close.marshal()

    def test_a_worker_answers_there_until_the_node_is_back(self):
        worker = self.join(self.queue, "true")
        self.ask_until("{}", pid=worker.pid)
        self.channel.queue_delete(self.usual)
        self.roll_call = self.usual
        self.until(lambda: self.declare_roll_call().consumer_count == 1, "the worker to return")
        self.ask_until("{}", pid=worker.pid)

    def test_status_and_pause_reach_an_old_worker_there(self):
        self.is_paused, self.worker = False, self.connection.channel()
        self.declare_roll_call()
        self.channel.basic_consume(self.roll_call, self.answer, auto_ack=True)
        self.worker.basic_consume(self.queue, lambda *_: None)
        [worker] = json.loads(self.taskwire("status", "--json", *WITHIN, self.queue))["workers"]
        self.assertEqual(v3.ANSWER["id"], worker["id"])
        self.taskwire("pause", *WITHIN, self.queue)
        self.assertTrue(self.is_paused)


class ConcurrentCommand(Relayed):
    def rewrite(self, frame):
        """Makes a task look as if an old command had copied it just now, after the start of today's."""
        if b"@1600000000000" in frame:
            time.sleep(0.002)
        return frame.replace(b"@1600000000000", b"@%d" % (time.time() * 1000))

    def test_a_selection_is_75_unless_it_has_found_all_its_ids(self):
        self.declare_work_queue("classic")
        target = self.declare(self.queue + "-target", {"x-queue-type": "classic"})
        for command in (["peek", self.queue], ["cancel", self.queue], ["move", "--unchecked", self.queue, target]):
            for task, status in (("none", 75), (v1.ID, 0)):
                with self.subTest(command[0], task=task):
                    self.channel.queue_purge(self.queue)
                    self.leave(self.queue, "copy", {"task-seen-by": "d5a23a3e3e87@1600000000000"})
                    self.taskwire(*command, "--id", task, expect=status)


if __name__ == "__main__":
    main()
