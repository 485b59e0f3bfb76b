#!/usr/bin/python3
"""The outbox example through a kill and a long restart of its broker, and a SIGTERM during an outage."""
import contextlib
import os
import sqlite3
import subprocess
import tempfile
import time
import unittest

import pika

from harness.broker import own_broker
from harness.paths import CONTRACT_PROGRAMS
from harness.process import spawn
from harness.waiting import RECOVERY_S, until

ROW_COUNT = 3000
OUTAGE_S = 50  # longer than any default timeout of a call
BAD_ROUTES = [("absent", "orders"), ("amq.rabbitmq.trace", "orders"), ("", "k" * 256)]
BAD_ROWS = {number: BAD_ROUTES[index % 3] for index, number in enumerate(range(150, ROW_COUNT, 300))}


class Outbox(unittest.TestCase):
    def setUp(self):
        self.broker = self.enterContext(own_broker())
        self.path = self.enterContext(tempfile.TemporaryDirectory()) + "/shop.db"
        self.database = self.enterContext(contextlib.closing(sqlite3.connect(self.path, timeout=RECOVERY_S)))
        self.database.execute(
            "CREATE TABLE outbox (id INTEGER PRIMARY KEY AUTOINCREMENT, exchange, routing_key, body, error)")
        with pika.BlockingConnection(pika.URLParameters(self.broker.url)) as connection:
            connection.channel().queue_declare("orders", durable=True, arguments={"x-queue-type": "quorum"})

    def start_relay(self):
        return spawn(self, [CONTRACT_PROGRAMS / "outbox", self.path], stderr=subprocess.PIPE, text=True,
                     env={**os.environ, "AMQP_URL": self.broker.url})

    def insert(self, first, end):
        with self.database:
            self.database.executemany("INSERT INTO outbox VALUES (?, ?, ?, ?, NULL)", [
                (number, *BAD_ROWS.get(number, ("", "orders")), b"\0%d" % number) for number in range(first, end)])

    def rows(self, condition):
        return {number for number, in self.database.execute(f"SELECT id FROM outbox WHERE {condition}")}

    def await_relayed(self):
        until(lambda: not self.rows("error IS NULL"), "an empty outbox", lambda: time.sleep(0.05), RECOVERY_S)

    def delivered(self):
        with pika.BlockingConnection(pika.URLParameters(self.broker.url)) as connection:
            channel = connection.channel()
            messages = iter(lambda: channel.basic_get("orders", auto_ack=True)[2], None)
            return {int(body.removeprefix(b"\0")) for body in messages}

    def test_every_good_row_arrives_and_every_bad_one_is_marked(self):
        relay = self.start_relay()
        self.insert(1, 500)
        self.await_relayed()

        self.broker.do("sync")
        self.broker.suspend()
        self.insert(500, 1500)
        self.broker.do("kill")
        self.broker.resume_after_kill()
        self.await_relayed()

        self.broker.do("stop")
        self.insert(1500, 2500)
        time.sleep(OUTAGE_S)
        self.broker.do("resume")
        self.await_relayed()

        self.broker.do("stop")
        self.insert(2500, ROW_COUNT + 1)
        time.sleep(1)  # for the relay's next look at the table; the test also holds without it
        relay.terminate()
        log = relay.communicate(timeout=RECOVERY_S)[1]
        self.assertEqual(relay.returncode, 0, log)
        self.assertRegex(log, "taskwire: disconnected for 10 s, and still trying: .+\ntaskwire: connected again after")

        self.broker.do("resume")
        self.start_relay()
        self.await_relayed()
        self.assertEqual(self.rows("error IS NOT NULL"), set(BAD_ROWS))
        self.assertEqual(self.delivered(), set(range(1, ROW_COUNT + 1)) - set(BAD_ROWS))

    def test_the_rows_of_a_full_queue_stay_and_hold_up_no_others(self):
        with pika.BlockingConnection(pika.URLParameters(self.broker.url)) as connection:
            connection.channel().queue_declare(
                "full", durable=True, arguments={"x-max-length": 0, "x-overflow": "reject-publish"})
        self.database.executemany("INSERT INTO outbox (routing_key) VALUES (?)", [("full",)] * 600)
        self.insert(601, 602)
        self.start_relay()
        until(lambda: not self.rows("id = 601"), "the last row", lambda: time.sleep(0.05), RECOVERY_S)
        self.assertEqual(len(self.rows("error IS NULL")), 600)


if __name__ == "__main__":
    unittest.main()
