"""The random operations of one seed.

They avoid what RabbitMQ decides by timing. Nothing expires, each consumer and each basic.get has a
channel of its own, and a queue with a limit dead-letters to a queue that nothing else fills.
"""
import dataclasses
import itertools
import random

from peer import PROBE_CHANNEL
from pika import spec

STEP_COUNT = 60
ROUTING_KEYS = ["", "a", "a", "b", "a.b", "a.b.c"]
BINDING_KEYS = [*ROUTING_KEYS, "#", "*", "a.*", "a.#", "#.b.#"]
HEADERS = {"size": [1, 2, "1", None], "urgent": [True, False], "x-region": ["east", "west"]}
MATCH_MODES = ["all", "any", "all-with-x", "any-with-x", "invalid"]
ODD_QUEUE_ARGUMENTS = [{"x-max-length-bytes": -1}, {"x-single-active-consumer": "yes"}, {"x-consumer-timeout": -1},
                       {"x-consumer-timeout": 3_600_000}, {"x-max-priority": 2}, {"owner": "billing"}]


@dataclasses.dataclass
class Reader:
    """A channel with one consumer or one basic.get."""
    queue: str
    no_ack: bool
    priority: int = 0
    was_outranked: bool = False
    unsettled: list = dataclasses.field(default_factory=list)


class Operations:
    def __init__(self, brokers, seed, prefix):
        self.brokers = brokers
        self.random = random.Random(seed)
        self.exchanges = [f"{prefix}.x{number}" for number in range(3)]
        self.work_queues = [f"{prefix}.q{number}" for number in range(self.random.choice([1, 1, 2]))]
        self.queues = self.work_queues + [f"{name}.dead" for name in self.work_queues]
        self.channel_numbers = itertools.count(PROBE_CHANNEL + 1)
        self.message_numbers = itertools.count()
        self.control_channel = None
        self.readers = {}
        self.single_active_quorum_queues = set()
        self.unbinds = []
        self.declarations = []
        # Routing and consuming each need many steps, so a seed favours one of them.
        self.routing_share = self.random.choice([0.1, 0.1, 0.8])

    def run(self):
        for name in self.exchanges:
            self.declare_exchange(name)
        for name in self.queues:
            self.declare_queue(name)
        for _ in range(4):
            self.bind()
        routing = {self.publish_to_exchange: 20, self.bind: 10, self.unbind: 3, self.declare_exchange: 2,
                   self.declare_again: 2, self.delete_exchange: 1}
        consuming = {self.publish_to_queue: 28, self.settle: 36, self.consume: 14, self.get: 6, self.cancel: 4,
                     self.close: 5, self.declare_queue: 3, self.purge: 1, self.delete_queue: 0.5}
        for _ in range(STEP_COUNT):
            weights = routing if self.chance(self.routing_share) else consuming
            self.random.choices(list(weights), list(weights.values()))[0]()
        self.drain()

    def chance(self, probability):
        return self.random.random() < probability

    def some(self, choices, probability):
        """A table that has each name with that probability, and one of its values."""
        return {name: self.random.choice(values) for name, values in choices.items() if self.chance(probability)}

    def any_queue(self):
        return self.random.choice(self.queues + self.work_queues)

    def execute(self, channel, *command):
        for number, events in self.brokers.execute(channel, *command).items():
            reader = self.readers.get(number)
            if reader and not reader.no_ack:
                reader.unsettled += [event["delivery_tag"] for event in events if "body" in event]
        self.readers = {number: reader for number, reader in self.readers.items()
                        if number in self.brokers.double.open_channels and reader.queue in self.brokers.queue_types}

    def open_channel(self):
        channel = next(self.channel_numbers)
        self.execute(channel, spec.Channel.Open())
        return channel

    def control(self, *command):
        if self.control_channel not in self.brokers.double.open_channels:
            self.control_channel = self.open_channel()
            self.execute(self.control_channel, spec.Confirm.Select())
        self.execute(self.control_channel, *command)

    def declare(self, method):
        self.declarations.append(method)
        self.control(method)

    def declare_again(self):
        self.control(self.random.choice(self.declarations))

    def declare_exchange(self, name=None):
        self.declare(spec.Exchange.Declare(
            exchange=name or self.random.choice(self.exchanges), durable=True,
            type=self.random.choice(["direct", "fanout", "topic", "headers", "headers"]),
            auto_delete=self.chance(0.25), internal=self.chance(0.05),
            arguments=self.some({"alternate-exchange": self.exchanges * 4 + ["", 7]}, 0.4)))

    def delete_exchange(self):
        name = self.random.choice([*self.exchanges, ""])
        self.control(spec.Exchange.Delete(exchange=name, if_unused=self.chance(0.5)))

    def limits(self, is_quorum):
        limits = self.some({"x-max-length": [0, 1, 2, 4], "x-max-length-bytes": [10, 30, 90]}, 0.25)
        if is_quorum:  # lib/docs/testing.md says how reject-publish differs there
            return limits | self.some({"x-delivery-limit": [-1, 0, 1, 2]}, 0.5)
        return limits | self.some({"x-overflow": ["drop-head", "reject-publish", "reject-publish"]}, 0.4)

    def declare_queue(self, name=None):
        name = name or self.any_queue()
        is_quorum = self.chance(0.5)
        limits = self.limits(is_quorum) if name in self.work_queues else {}
        arguments = {"x-queue-type": "quorum" if is_quorum else "classic", **limits}
        arguments |= self.some({"x-single-active-consumer": [True, True, True, False]}, 0.35)
        arguments |= self.some({"x-consumer-timeout": [3_600_000]} if is_quorum else {"x-max-priority": [1, 5]}, 0.3)
        if name in self.work_queues and not limits and self.chance(0.5):
            arguments["x-dead-letter-exchange"] = self.random.choice(self.exchanges)
        elif self.chance(0.9):
            partner = f"{name}.dead" if name in self.work_queues else name.removesuffix(".dead")
            arguments |= {"x-dead-letter-exchange": "", "x-dead-letter-routing-key": partner}
        if self.chance(0.05):
            arguments |= self.random.choice(ODD_QUEUE_ARGUMENTS)
        if is_quorum and arguments.get("x-single-active-consumer"):
            self.single_active_quorum_queues.add(name)
        self.declare(spec.Queue.Declare(queue=name, durable=True, auto_delete=not is_quorum and self.chance(0.1),
                                        arguments=arguments))

    def delete_queue(self):
        name = self.any_queue()
        is_classic = self.brokers.queue_types.get(name) == "classic"
        conditions = self.some({"if_unused": [is_classic], "if_empty": [is_classic]}, 0.4)
        self.control(spec.Queue.Delete(queue=name, **conditions))

    def purge(self):
        self.control(spec.Queue.Purge(queue=self.any_queue()))

    def bind(self):
        source = self.random.choice(self.exchanges)
        if self.chance(0.6):
            methods, fields = spec.Queue, {"exchange": source, "queue": self.random.choice(self.work_queues)}
        else:
            methods, fields = spec.Exchange, {"source": source, "destination": self.random.choice(self.exchanges)}
        fields["routing_key"] = self.random.choice(BINDING_KEYS)
        arguments = self.some(HEADERS, 0.4) | self.some({"x-match": MATCH_MODES}, 0.7)
        self.control(methods.Bind(**fields, arguments=arguments))
        arguments = dict(reversed(arguments.items())) if self.chance(0.8) else {}
        self.unbinds.append(methods.Unbind(**fields, arguments=arguments))

    def unbind(self):
        self.control(self.random.choice(self.unbinds))

    def publish(self, exchange, routing_key):
        properties = spec.BasicProperties(headers=self.some(HEADERS, 0.6) or None,
                                          **self.some({"priority": [0, 1, 4, 9, 40], "delivery_mode": [1, 2]}, 0.3))
        body = f"{next(self.message_numbers)}{'.' * self.random.randrange(10)}".encode()
        self.control(spec.Basic.Publish(exchange=exchange, routing_key=routing_key, mandatory=self.chance(0.5)),
                     properties, body)

    def publish_to_exchange(self):
        self.publish(self.random.choice(self.exchanges), self.random.choice(ROUTING_KEYS))

    def publish_to_queue(self):
        self.publish("", self.random.choice(self.work_queues))

    def consume(self):
        channel, reader = self.open_channel(), Reader(self.any_queue(), no_ack=self.chance(0.05))
        if not reader.no_ack:
            self.execute(channel, spec.Basic.Qos(prefetch_count=self.random.choice([0, 1, 1, 1, 2, 2, 3])))
        self.readers[channel] = reader
        arguments = self.some({"x-priority": [-1, 0, 1, 1, 5, 5]}, 0.4)
        reader.priority = arguments.get("x-priority", 0)
        for other in self.readers.values():
            other.was_outranked |= other.queue == reader.queue and other.priority < reader.priority
        arguments |= self.some({"x-consumer-timeout": [3_600_000, 3_600_000, -1], "x-priority": ["high"]}, 0.04)
        is_exclusive = self.brokers.queue_types.get(reader.queue) == "classic" and self.chance(0.05)
        self.execute(channel, spec.Basic.Consume(queue=reader.queue, consumer_tag="reader", no_ack=reader.no_ack,
                                                 exclusive=is_exclusive, arguments=arguments))

    def get(self):
        channel, reader = self.open_channel(), Reader(self.any_queue(), no_ack=self.chance(0.2))
        self.readers[channel] = reader
        self.execute(channel, spec.Basic.Get(queue=reader.queue, no_ack=reader.no_ack))

    def settle(self):
        channels = [number for number, reader in self.readers.items() if reader.unsettled]
        if not channels:
            return self.random.choice([self.consume, self.get, self.publish_to_queue])()
        channel = self.random.choice(channels)
        reader = self.readers[channel]
        tag, is_multiple, requeues = self.random.choice(reader.unsettled), self.chance(0.3), self.chance(0.5)
        method = self.random.choice([spec.Basic.Ack(tag, is_multiple), spec.Basic.Nack(tag, is_multiple, requeues),
                                     spec.Basic.Reject(tag, True), spec.Basic.Reject(tag, False)])
        first_tag = 0 if getattr(method, "multiple", False) else tag
        reader.unsettled = [other for other in reader.unsettled if not first_tag <= other <= tag]
        self.execute(channel, method)

    def cancel(self):
        if self.readers:
            self.execute(self.random.choice(list(self.readers)), spec.Basic.Cancel("reader"))

    def close(self):
        if not self.readers:
            return
        channel, reader = self.random.choice(list(self.readers.items()))
        # Otherwise RabbitMQ can activate the closed consumer again; see lib/docs/testing.md.
        if reader.was_outranked and reader.unsettled and reader.queue in self.single_active_quorum_queues:
            self.execute(channel, spec.Basic.Cancel("reader"))
        self.execute(channel, spec.Channel.Close(200, "", 0, 0))

    def drain(self):
        """Compares the messages that are left."""
        while self.readers:
            self.close()
        for name in list(self.brokers.queue_types):
            self.execute(self.open_channel(), spec.Basic.Consume(queue=name, consumer_tag="drain", no_ack=True))
