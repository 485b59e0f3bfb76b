#!/usr/bin/env python3
"""The message for a newcomer's mistake has a remedy, and a suggested command works when it is pasted."""
import os
import pathlib
import socket
import subprocess

import worker_support
from admin_support import AdminCase
from harness.paths import TASKWIRE


class FirstMistakes(AdminCase):
    def setUp(self):
        super().setUp()
        closed_port = self.enterContext(socket.socket())
        closed_port.bind(("127.0.0.1", 0))
        self.environment = os.environ | {"AMQP_URL": f"amqp://127.0.0.1:{closed_port.getsockname()[1]}",
                                         "PATH": f"{os.path.dirname(TASKWIRE)}:{os.environ['PATH']}"}

    def shell(self, line, expect=0):
        """Returns stderr. There is no broker at $AMQP_URL."""
        done = subprocess.run(line, shell=True, input="", capture_output=True, text=True, cwd=self.folder.name,
                              env=self.environment, timeout=worker_support.PATIENCE_S)
        self.assertEqual(done.returncode, expect, done.stderr)
        return done.stderr

    def test_a_worker_that_waits_for_its_first_connection_names_rabbitmq_and_the_option(self):
        self.broker = self.environment["AMQP_URL"]
        self.assertIn("--url", self.hear(self.start("--reconnect", "10s", self.queue, "cat"), "worker: is RabbitMQ"))

    def test_a_new_queue_comes_with_advice_for_other_clients(self):
        self.assertIn(f"declare '{self.queue}' passively",
                      self.work("--create", "--exit-when-empty", self.queue, "cat")[1])

    def test_a_suggested_command_reaches_the_same_broker(self):
        for option, content in (("--url-file", self.broker), ("--config", "url = " + self.broker)):
            pathlib.Path(self.folder.name, "my broker").write_text(content)
            err = self.shell(f"taskwire producer {option} 'my broker' {self.queue} task", expect=78)
            self.assertNotIn("add your --url", err)
            self.shell(err.split("create it: ")[1].splitlines()[0])
            self.assertTrue(self.exists(self.queue))
            self.channel.queue_delete(self.queue)
        self.assertIn("add your --url", self.taskwire("producer", self.queue, "task", expect=78)[1])

    def test_failed_on_a_queue_that_may_hold_dead_letters_names_the_option(self):
        self.declare()
        self.assertNotIn("--failed-queue", self.taskwire("failed", self.queue)[1])
        self.publish("order")
        self.assertIn(f"--failed-queue={self.queue} QUEUE", self.taskwire("failed", self.queue)[1])
        self.assertNotIn("--failed-queue", self.taskwire("failed", self.queue, "retry", "all")[1])
        self.channel.queue_declare(self.failed, durable=True)
        self.assertNotIn("--failed-queue", self.taskwire("failed", self.queue)[1])

    def test_a_stream_is_not_taken_for_a_queue_without_a_leader(self):
        self.channel.queue_declare(self.queue, durable=True, arguments={"x-queue-type": "stream"})
        for command in (["cancel", self.queue, "id"], ["status", self.queue]):
            self.assertIn("is a stream", self.taskwire(*command, expect=69)[1])

    def test_a_move_from_a_missing_queue_creates_nothing(self):
        self.assertIn("-typo' does not", self.taskwire("move", "--create", self.queue + "-typo", self.queue,
                                                       expect=78)[1])
        self.assertFalse(self.exists(self.queue) or self.exists(self.failed))

    def test_the_remedies_for_a_script_make_it_run(self):
        pathlib.Path(self.folder.name, "my-job").write_bytes(b"#!/bin/sh\r\ntrue\r\n")
        worker = f"taskwire worker --url {self.broker} --once {self.queue} "
        self.assertIn("write ./my-job", self.shell(worker + "my-job", expect=78))
        for program in ("sed", "chmod"):
            remedy = self.shell(worker + "./my-job", expect=78).rsplit(": ", 1)[1]
            self.assertEqual(remedy.split()[0], program)
            self.shell(remedy)
        self.given("task")
        self.shell(worker + "./my-job")


if __name__ == "__main__":
    worker_support.main()
