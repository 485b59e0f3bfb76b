"""Compares a real broker with `broker_facts`, and its errors with the texts that we match.

A case of a fact has that fact's name. If one fails on a new RabbitMQ, change the fact in
lib/taskwire/detail/broker, and the table in tools/docs/exceptions.md. The probes use pika, so they do
not depend on our client. chaos/away_test.py has the texts that need a cluster.
"""
import base64
import contextlib
import datetime
import json
import os
import re
import subprocess
import time
import unittest
import urllib.error
import urllib.request
import uuid
from unittest import mock

import pika

from harness.broker import own_broker, shared_broker
from harness.paths import FACTS_REPORTER
from harness.waiting import PATIENCE_S, until

WITHOUT_PROBE = {
    "has_auto_delete_race": "it is a race, and can corrupt the broker",
    "cancel_stalls_standby": "it can crash the queue for good",
    "drops_refused_dead_letters": "it is LavinMQ's",
}
ABSENCE_S = 1  # for an event that must not come; on a slow machine a probe can miss it, but cannot fail
HOUR_MS = 3_600_000
QUORUM = {"x-queue-type": "quorum"}
CLASSIC = {"x-queue-type": "classic"}
CLOSED = (pika.exceptions.ChannelClosedByBroker, pika.exceptions.ConnectionClosedByBroker)


def report(*arguments):
    lines = subprocess.check_output([FACTS_REPORTER, *map(str, arguments)], text=True, timeout=PATIENCE_S)
    return dict(line.split(" ", 1) for line in lines.splitlines())


def spelled(value):
    """As the reporter prints it."""
    return value if isinstance(value, str) else json.dumps(value)


def binary(text):
    """An Erlang term."""
    return f"<<{json.dumps(text)}>>"


def dead_lettering_to(queue):
    return {"x-dead-letter-exchange": "", "x-dead-letter-routing-key": queue}


class Probe(unittest.TestCase):
    """Each case has a vhost and a user of its own, both called `self.name`."""
    broker = shared_broker

    def setUp(self):
        self.name = f"facts-{uuid.uuid4().hex[:8]}"
        self.term = binary(self.name)
        self.broker.call(f'ok = rabbit_vhost:add({self.term}, <<"probe">>), ok = rabbit_auth_backend_internal:'
                         f'add_user({self.term}, <<"secret">>, <<"probe">>).')
        self.addCleanup(self.broker.call, f'rabbit_auth_backend_internal:delete_user({self.term}, <<"probe">>), '
                                          f'rabbit_vhost:delete({self.term}, <<"probe">>).')
        self.permit()
        self.url = f"amqp://{self.name}:secret@{self.broker.address}:{self.broker.port}/{self.name}"
        self.connection = self.connect()
        self.channel = self.connection.channel()
        self.channel.confirm_delivery()

    def connect(self, url=None):
        connection = pika.BlockingConnection(pika.URLParameters(url or self.url))
        self.addCleanup(lambda: connection.is_open and connection.close())
        return connection

    def permit(self, configure=".*", write=".*", read=".*"):
        patterns = ", ".join(map(binary, (configure, write, read)))
        self.broker.call(f'ok = rabbit_auth_backend_internal:set_permissions({self.term}, {self.term}, {patterns}, '
                         '<<"probe">>).')

    def try_policy(self, queue, definition):
        """False if the broker does not know a key."""
        answer = self.broker.call(
            f'case rabbit_policy:parse_set({self.term}, {binary(queue)}, {binary(f"^{queue}$")}, '
            f'{binary(json.dumps(definition))}, <<"0">>, <<"queues">>, <<"probe">>) of ok -> ok; '
            '{error_string, Text} -> {refused, unicode:characters_to_list(Text)} end.')
        if answer != "ok":
            self.assertIn("not recognised", answer)
        return answer == "ok"

    def declare(self, queue, *tables):
        arguments = {key: value for table in tables for key, value in table.items()}
        self.channel.queue_declare(queue, durable=True, arguments=arguments)

    def publish(self, queue, **properties):
        self.channel.basic_publish("", queue, b"", pika.BasicProperties(**properties), mandatory=True)

    def consume(self, *queues):
        """Returns a list that receives (method, properties). A consumer's tag is its queue's name."""
        deliveries = []
        for queue in queues:
            self.channel.basic_consume(queue, lambda _, *delivery: deliveries.append(delivery[:2]), consumer_tag=queue)
        return deliveries

    def pump(self):
        self.connection.process_data_events(0.02)

    def take(self, deliveries):
        until(lambda: deliveries, "a delivery", self.pump)
        return deliveries.pop(0)

    def happens(self, condition, is_expected):
        deadline = time.monotonic() + (PATIENCE_S if is_expected else ABSENCE_S)
        while not condition():
            if time.monotonic() > deadline:
                return False
            self.pump()
        return True

    @property
    def node_name(self):
        return self.broker.call("node().").strip("'")

    @property
    def fact_name(self):
        return self.id().rpartition(".test_")[2]

    def fact(self):
        """The fact that this case is named after."""
        return json.loads(report("facts", self.url)[self.fact_name])

    def assert_fact(self, observed):
        fact = self.fact()
        if observed != fact:
            version = ".".join(map(str, self.broker.version()))
            self.fail(f"broker_facts::{self.fact_name} is {spelled(fact)}, but RabbitMQ {version} shows "
                      f"{spelled(observed)}")

    def refusal(self, request):
        """Calls `request` with a channel of a new connection, and returns the broker's connection or channel.close."""
        closes = []
        connection = self.connect()
        channel = connection.channel()
        # pika's exceptions lack the method that the broker blames.
        for number, method in ((0, pika.spec.Connection.Close), (channel.channel_number, pika.spec.Channel.Close)):
            connection._impl.callbacks.add(number, method, lambda frame: closes.append(frame.method))
        with contextlib.suppress(*CLOSED, pika.exceptions.ChannelWrongStateError):
            request(channel)
            channel.basic_qos()  # its answer follows the refusal of a publish
        self.assertTrue(closes, "the broker has refused nothing")
        return closes[0]

    def login_refusal(self, url):
        with self.assertRaises(pika.exceptions.ProbableAccessDeniedError) as caught:
            self.connect(url)
        code, text = re.search(r"\((\d+)\) ['\"](.*)['\"]", caught.exception.args[0]).groups()
        return pika.spec.Connection.Close(int(code), text, 10, 40)

    def assert_read(self, close, **expected):
        """Checks what our parsers find in the error."""
        found = report("refusal", close.reply_code, close.class_id, close.method_id, close.reply_text)
        self.assertEqual({key: found.get(key) for key in expected},
                         {key: spelled(value) for key, value in expected.items()}, close.reply_text)


class Facts(Probe):
    def test_each_fact_has_a_probe_or_a_reason(self):
        probes = {name.removeprefix("test_") for name in dir(Facts) + dir(ConfiguredNode)}
        self.assertEqual(set(report("facts", self.url)) - probes, set(WITHOUT_PROBE))

    def survives_requeues(self, limit, requeue, count):
        self.declare("dead", CLASSIC)
        self.declare("work", QUORUM, dead_lettering_to("dead"), {} if limit is None else {"x-delivery-limit": limit})
        self.publish("work")
        deliveries = self.consume("work", "dead")
        method, _ = self.take(deliveries)
        for _ in range(count):
            requeue(method.delivery_tag)
            method, _ = self.take(deliveries)
            if method.consumer_tag == "dead":
                return False
        return True

    def test_has_default_delivery_limit(self):
        self.assert_fact(not self.survives_requeues(None, self.channel.basic_reject, 21))

    def test_dead_letters_keep_count(self):
        """The library also relies on the two counts being equal only until the first return."""
        self.declare("dead", QUORUM)
        self.declare("work", QUORUM, dead_lettering_to("dead"), {"x-delivery-limit": 1})
        self.publish("work")
        deliveries = self.consume("work", "dead")
        for _ in range(2):
            self.channel.basic_reject(self.take(deliveries)[0].delivery_tag)
        method, properties = self.take(deliveries)
        self.assertEqual(method.consumer_tag, "dead")
        self.assert_fact(method.redelivered and properties.headers["x-delivery-count"] == 2)
        if self.fact():
            self.assertEqual(properties.headers["x-acquired-count"], 2)
            self.channel.basic_nack(method.delivery_tag)
            self.assertEqual(self.take(deliveries)[1].headers["x-acquired-count"], 1)

    def test_ignores_published_deaths(self):
        """A broker that interprets the header adds the next death to it."""
        self.declare("dead", CLASSIC)
        self.declare("work", CLASSIC, dead_lettering_to("dead"))
        death = {"count": 1, "exchange": "", "queue": "earlier", "reason": "rejected", "routing-keys": ["key"],
                 "time": datetime.datetime(2020, 1, 1)}
        self.publish("work", headers={"x-death": [death]})
        deliveries = self.consume("work", "dead")
        method, properties = self.take(deliveries)
        self.assertEqual([each["queue"] for each in properties.headers["x-death"]], ["earlier"])
        self.channel.basic_reject(method.delivery_tag, requeue=False)
        self.assert_fact([each["queue"] for each in self.take(deliveries)[1].headers["x-death"]] == ["work"])

    def test_has_free_requeue(self):
        self.assert_fact(self.survives_requeues(1, self.channel.basic_nack, 3))

    def test_can_disable_delivery_limit(self):
        self.assert_fact(self.survives_requeues(-1, self.channel.basic_reject, 25))  # beyond the default limit

    def test_discards_at_negative_limit(self):
        self.assert_fact(not self.survives_requeues(-1, self.channel.basic_reject, 1))

    def test_priorities_delay_expiry(self):
        self.declare("work", QUORUM)
        self.publish("work", priority=9)  # keeps the next one from the head until the third has arrived
        self.publish("work", expiration="1")
        self.publish("work", priority=9)
        time.sleep(0.01)  # the second one's time to live
        self.assertEqual(self.channel.basic_get("work")[1].priority, 9)
        self.publish("work")  # each command makes the queue look for expired messages
        ready_count = self.channel.queue_declare("work", passive=True).method.message_count
        self.assertIn(ready_count, (2, 3))
        self.assert_fact(ready_count == 3)

    def test_default_priority(self):
        """The message without a priority is published last, so it follows the one of its own rank."""
        self.declare("work", QUORUM)
        priorities = [*range(9, -1, -1), None]
        for priority in priorities:
            self.publish("work", priority=priority, message_id=str(priority))
        deliveries = self.consume("work")
        order = [self.take(deliveries)[1].message_id for _ in priorities]
        self.assert_fact(int(order[order.index("None") - 1]))

    def test_has_acquired_limit(self):
        self.assert_fact(self.try_policy("work", {"acquired-limit": 3}))

    def test_honours_delivery_time(self):
        self.declare("work", QUORUM)
        self.publish("work", message_id="later", headers={"x-opt-delivery-time": int(time.time() * 1000) + HOUR_MS})
        self.publish("work", message_id="now")
        deliveries = self.consume("work")
        until(lambda: deliveries, "a message", self.pump)
        self.assert_fact(deliveries[0][1].message_id == "now")

    def test_keeps_dead_node_deliveries(self):
        """A single node shows only that it knows the key."""
        self.assert_fact(self.try_policy("work", {"consumer-disconnected-timeout": 5000}))

    def test_leaks_own_dead_letters(self):
        """Dead-lettering stalls once 32 dead letters are unsettled."""
        count = 40
        self.declare("work", QUORUM, dead_lettering_to("work"),
                     {"x-dead-letter-strategy": "at-least-once", "x-overflow": "reject-publish"})
        for number in range(count):
            self.publish("work", message_id=str(number))
        deliveries = self.consume("work")
        until(lambda: len(deliveries) == count, "the messages", self.pump)
        self.channel.basic_nack(deliveries[-1][0].delivery_tag, multiple=True, requeue=False)

        def have_all_returned():
            return len({properties.message_id for _, properties in deliveries[count:]}) == count

        self.assert_fact(not self.happens(have_all_returned, is_expected=not self.fact()))

    def classic_queue_skips(self, key, value):
        """None if the broker does not know the key."""
        if not self.try_policy(key, {key: value, "max-length": 1, "overflow": "reject-publish"}):
            return None
        self.declare(key, CLASSIC)
        self.publish(key)
        try:
            self.publish(key)
        except pika.exceptions.NackError:
            return False
        return True

    def test_classic_skips_locator_policy(self):
        self.assert_fact(self.classic_queue_skips("queue-leader-locator", "client-local"))

    def test_classic_skips_quorum_tuning_policy(self):
        keys = ("max-in-memory-length", "max-in-memory-bytes", "target-group-size")
        observations = {self.classic_queue_skips(key, 3) for key in keys} - {None}
        self.assertTrue(observations, "the broker knows none of the keys")
        for observed in observations:
            self.assert_fact(observed)

    def test_counts_direct_replies_as_unroutable(self):
        replies = []
        self.channel.basic_consume("amq.rabbitmq.reply-to", lambda *reply: replies.append(reply), auto_ack=True)
        self.declare("work", CLASSIC)
        self.publish("work", reply_to="amq.rabbitmq.reply-to")
        _, request = self.take(self.consume("work"))
        try:
            self.publish(request.reply_to)
            is_returned = False
        except pika.exceptions.UnroutableError:
            is_returned = True
        self.take(replies)
        self.assert_fact(is_returned)

    def test_has_update_secret(self):
        self.assert_fact(json.loads(report("update-secret", self.url, "secret")["is_accepted"]))


class Texts(Probe):
    """A plain assertIn repeats the words of a matcher that is private to the file in its comment."""

    def test_missing_queue(self):
        close = self.refusal(lambda channel: channel.queue_bind("it's gone", "amq.direct"))
        self.assert_read(close, kind="no_queue", name="it's gone", is_away=False)
        self.assertIn("no queue '", close.reply_text)  # topology_replay.cpp

    def test_missing_queue_with_a_long_name(self):
        close = self.refusal(lambda channel: channel.queue_declare("q" * 250, passive=True))
        self.assert_read(close, kind="no_queue", is_away=False)
        self.assertTrue(close.reply_text.endswith("..."), close.reply_text)  # refusal.cpp

    def test_missing_exchange(self):
        self.declare("work", CLASSIC)
        close = self.refusal(lambda channel: channel.queue_bind("work", "gone"))
        self.assert_read(close, kind="no_exchange", name="gone", is_away=False)
        self.assertIn("no exchange '", close.reply_text)  # topology_replay.cpp

    def test_missing_vhost(self):
        self.assert_read(self.login_refusal(f"{self.url}-gone"), kind="no_vhost", may_pass_at_login=False)

    def test_different_queue(self):
        self.declare("work", CLASSIC, {"x-max-length": 5})
        for arguments, argument, value in (
                ({"x-max-length": 6}, "x-max-length", "5"),
                ({}, "x-max-length", "5"),
                ({"x-max-length": 5, "x-expires": HOUR_MS}, "x-expires", "none"),
                ({"x-max-length": 5, **QUORUM}, "x-queue-type", "classic")):
            close = self.refusal(lambda channel: channel.queue_declare(
                "work", durable=True, arguments={**CLASSIC, **arguments}))
            self.assert_read(close, kind="different_queue", argument=argument, value=value)
            self.assertIn("inequivalent arg", close.reply_text)  # work_queue_topology.cpp

    def test_exclusive_consumer(self):
        self.declare("work", CLASSIC)
        self.channel.basic_consume("work", print, exclusive=True)
        close = self.refusal(lambda channel: channel.basic_consume("work", print))
        self.assert_read(close, kind="exclusive_consumer", may_pass_when_restoring=True)

    def test_reserved_name(self):
        close = self.refusal(lambda channel: channel.queue_declare("amq.work", durable=True))
        self.assert_read(close, kind="reserved_name", may_pass_when_restoring=False)

    def test_internal_exchange(self):
        self.channel.exchange_declare("inner", internal=True)
        self.assert_read(self.refusal(lambda channel: channel.basic_publish("inner", "", b"")),
                         kind="internal_exchange")

    def test_immediate_message(self):
        def publish(channel):  # pika has no parameter for the flag
            channel._impl._send_method(pika.spec.Basic.Publish(immediate=True), (pika.BasicProperties(), b"x"))

        close = self.refusal(publish)
        self.assertEqual((close.reply_code, close.class_id, close.method_id), (540, 60, 40))
        self.assertIn("immediate", close.reply_text)  # publish_window.cpp

    def test_missing_permission(self):
        self.declare("work", CLASSIC)
        for permission, resource, request in (
                ("configure", "queue 'new'", lambda channel: channel.queue_declare("new", durable=True)),
                ("configure", "exchange 'new'", lambda channel: channel.exchange_declare("new")),
                ("write", "exchange 'amq.direct'", lambda channel: channel.basic_publish("amq.direct", "", b"")),
                ("write", "queue 'work'", lambda channel: channel.queue_bind("work", "amq.direct")),
                ("read", "exchange 'amq.direct'", lambda channel: channel.queue_bind("work", "amq.direct")),
                ("read", "queue 'work'", lambda channel: channel.basic_get("work"))):
            self.permit(**{permission: "^$"})
            self.assert_read(self.refusal(request), kind="no_permission", permission=permission, owner=self.name,
                             name=f"{resource} in vhost '{self.name}'")

    def test_missing_vhost_permission(self):
        close = self.login_refusal(self.url.rpartition("/")[0] + "/%2F")
        self.assert_read(close, kind="no_vhost_permission", may_pass_at_login=False)

    def limit_vhost(self, key, count):
        self.broker.call(f'ok = rabbit_vhost_limit:parse_set({self.term}, {binary(json.dumps({key: count}))}, '
                         '<<"probe">>).')

    def limit_user(self, key, count):
        self.broker.call(f'ok = rabbit_auth_backend_internal:set_user_limits({self.term}, '
                         f'#{{{binary(key)} => {count}}}, <<"probe">>).')

    def test_queue_limit_of_a_vhost(self):
        self.declare("first", CLASSIC)
        self.limit_vhost("max-queues", 1)
        self.assert_read(self.refusal(lambda channel: channel.queue_declare("second", durable=True)),
                         kind="queue_limit", name="second", owner=self.name, limit=1)

    def test_connection_limit_of_a_vhost(self):
        self.limit_vhost("max-connections", 0)
        self.assert_read(self.login_refusal(self.url), kind="connection_limit", may_pass_at_login=True)

    def test_connection_limit_of_a_user(self):
        self.limit_user("max-connections", 0)
        self.assert_read(self.login_refusal(self.url), kind="connection_limit", may_pass_at_login=True)

    def test_channel_limit_of_a_user(self):
        def open_channels(channel):  # the broker counts a channel a moment after it has opened
            self.limit_user("max-channels", 2)
            until(lambda: not channel.connection.channel(), "a refused channel")

        # These versions print their node in place of the user: rabbit_reader.erl, create_channel/2.
        owner = self.node_name if (3, 12, 13) <= self.broker.version() <= (4, 2, 5) else self.name
        self.assert_read(self.refusal(open_channels), kind="channel_limit", owner=owner, limit=2)

    def test_kind_of_queue(self):
        """The arguments are those of read_queue_kind. Only newer brokers name a classic queue."""
        def consume(queue):
            arguments = {"x-stream-offset": "next", "x-priority": 0}
            self.declare(queue, {"x-queue-type": queue})
            return self.refusal(lambda channel: (channel.basic_qos(prefetch_count=1),
                                                 channel.basic_consume(queue, print, arguments=arguments)))

        self.assert_read(consume("stream"), queue_kind="stream")
        self.assert_read(consume("quorum"), queue_kind="other")
        close = consume("classic")
        self.assert_read(close, queue_kind="classic" if "of queue type" in close.reply_text else "other")
        self.assertEqual(close.reply_code, 406)
        self.assertIn("x-stream-offset", close.reply_text)  # stream_position.hpp


class ConfiguredNode(Probe):
    """The facts and texts that need settings of the whole node."""
    SIZE_MAX = 4096
    CONSUMER_TIMEOUT_MS = 200

    @classmethod
    def setUpClass(cls):
        with mock.patch.dict(os.environ, TASKWIRE_BROKER_API="1"):
            cls.broker = cls.enterClassContext(own_broker(
                conf=f"max_message_size = {cls.SIZE_MAX}",
                erl=f"-rabbit consumer_timeout {cls.CONSUMER_TIMEOUT_MS} -rabbit channel_tick_interval 50 "
                    "-rabbit quorum_tick_interval 50"))

    def limit_node(self, key, count, since):
        if self.broker.version() < since:
            self.skipTest(f"no {key}")
        self.broker.call(f"application:set_env(rabbit, {key}, {count}).")
        self.addCleanup(self.broker.call, f"application:unset_env(rabbit, {key}).")

    def hold_delivery(self, queue, arguments=None, kind=QUORUM):
        """Returns a list that receives the broker's basic.cancel or channel.close."""
        self.declare(queue, kind)
        self.publish(queue)
        endings, deliveries = [], []
        channel = self.connection.channel()
        for method in (pika.spec.Basic.Cancel, pika.spec.Channel.Close):
            channel._impl.callbacks.add(channel.channel_number, method, lambda frame: endings.append(frame.method))
        channel.basic_consume(queue, lambda *delivery: deliveries.append(delivery), arguments=arguments)
        until(lambda: deliveries or endings, "a delivery", self.pump)
        return endings

    def test_honours_consumer_timeout(self):
        endings = self.hold_delivery("extended", {"x-consumer-timeout": HOUR_MS})
        control = self.hold_delivery("control")
        until(lambda: control, "the node's consumer timeout", self.pump)
        self.assert_fact(not self.happens(lambda: endings, is_expected=not self.fact()))

    def test_classic_has_consumer_timeout(self):
        endings = self.hold_delivery("classic", kind=CLASSIC)
        control = self.hold_delivery("control")
        until(lambda: control, "the node's consumer timeout", self.pump)
        self.assert_fact(self.happens(lambda: endings, is_expected=self.fact()))

    def test_policy_overrides_expires(self):
        def is_gone():  # a declaration would renew the queue
            name = f'rabbit_misc:r({self.term}, queue, <<"work">>)'
            return self.broker.call(f"element(1, rabbit_amqqueue:lookup({name})).") == "error"

        self.assertTrue(self.try_policy("work", {"expires": HOUR_MS}))
        self.declare("work", QUORUM, {"x-expires": 200})
        self.assert_fact(not self.happens(is_gone, is_expected=not self.fact()))

    def test_acknowledgement_timeout(self):
        endings = self.hold_delivery("work")
        until(lambda: endings, "the node's consumer timeout", self.pump)
        if isinstance(endings[0], pika.spec.Basic.Cancel):
            self.skipTest("the broker cancels the consumer without a text")
        self.assert_read(endings[0], kind="ack_timeout", limit=self.CONSUMER_TIMEOUT_MS)

    def test_size_limit(self):
        size = self.SIZE_MAX + 1
        close = self.refusal(lambda channel: channel.basic_publish("", "work", bytes(size)))
        self.assert_read(close, kind="size_limit", size=size, limit=self.SIZE_MAX)
        self.assertEqual((close.class_id, close.method_id), (60, 40))
        # publish_window.cpp and publisher_core.cpp
        self.assertRegex(close.reply_text, f"message size {size} .* {self.SIZE_MAX}$")

    def test_consumer_limit(self):
        self.limit_node("consumer_max_per_channel", 1, since=(3, 13, 1))
        self.declare("work", CLASSIC)
        close = self.refusal(lambda channel: [channel.basic_consume("work", print) for _ in range(2)])
        self.assert_read(close, kind="consumer_limit")

    def test_channel_limit_of_a_node(self):
        def open_channels(channel):
            self.limit_node("channel_max_per_node", 2, since=(3, 13, 0))
            until(lambda: not channel.connection.channel(), "a refused channel")

        self.assert_read(self.refusal(open_channels), kind="channel_limit", limit=2, name=self.node_name)

    def test_queue_limit_of_a_cluster(self):
        self.declare("first", CLASSIC)
        self.limit_node("cluster_queue_limit", 1, since=(3, 13, 7))
        self.assert_read(self.refusal(lambda channel: channel.queue_declare("second", durable=True)),
                         kind="queue_limit", name="second", limit=1)

    def test_user_without_management_tag(self):
        login = base64.b64encode(f"{self.name}:secret".encode()).decode()
        request = urllib.request.Request(f"{self.broker.do('api-url').strip()}/api/overview",
                                         headers={"Authorization": f"Basic {login}"})
        with self.assertRaises(urllib.error.HTTPError) as caught:
            urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request, timeout=PATIENCE_S)
        self.assertIn(b"Not management user", caught.exception.read())  # management/api.cpp


if __name__ == "__main__":
    unittest.main(verbosity=2)
