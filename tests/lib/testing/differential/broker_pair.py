"""Sends each method to the test broker and to RabbitMQ, and compares all that they send back."""
import contextlib
import pprint

from harness.waiting import until
from peer import fields_of
from pika import spec

ROUND_TRIP = spec.Exchange.Declare(exchange="amq.direct", type="direct", passive=True)
WITHOUT_REPLY = (spec.Basic.Ack, spec.Basic.Nack, spec.Basic.Reject)
# RabbitMQ's queues can still be at work after the reply to these.
WITH_LATE_EFFECTS = (*WITHOUT_REPLY, spec.Basic.Publish, spec.Basic.Consume, spec.Basic.Cancel, spec.Channel.Close)


def require_equal(double, rabbitmq):
    assert double == rabbitmq, f"the test broker:\n{pprint.pformat(double)}\nRabbitMQ:\n{pprint.pformat(rabbitmq)}"


class BrokerPair:
    def __init__(self, double, rabbitmq, barrier_queue):
        self.double, self.rabbitmq, self.barrier_queue = double, rabbitmq, barrier_queue
        self.queue_types = {}  # of the queues that exist
        self.log = []

    def comparable(self, event):
        """Removes the allowed differences. lib/docs/testing.md lists each of them."""
        if event["method"] == "Channel.Close":
            del event["reply_text"]
        if event["method"] == "Queue.DeclareOk" and self.queue_types[event["queue"]] == "quorum":
            del event["consumer_count"]
        for death in event.get("headers", {}).get("x-death", []):
            del death["time"]
        return event

    def execute(self, channel, method, *content):
        """Returns the resulting events by channel, after both brokers have come to rest."""
        self.log.append(f"{channel} {method.NAME} {fields_of(method)} {content or ''}")
        for peer in (self.rabbitmq, self.double):
            peer.send(channel, method, *content)
            if isinstance(method, WITHOUT_REPLY):
                peer.send(channel, ROUND_TRIP)
        self.double.probe(ROUND_TRIP)
        with contextlib.suppress(TimeoutError):  # the comparison shows what is missing
            for number, events in self.double.events.items():
                self.rabbitmq.await_events(number, len(events))

        if isinstance(method, spec.Queue.Declare):
            self.queue_types.setdefault(method.queue, method.arguments["x-queue-type"])
        if isinstance(method, WITH_LATE_EFFECTS):
            self.await_queues()
        events = self.take_events(self.double)
        require_equal(events, self.take_events(self.rabbitmq))
        if isinstance(method, (*WITH_LATE_EFFECTS, spec.Queue.Declare, spec.Queue.Delete)):
            self.compare_queues()
        return events

    def take_events(self, peer):
        """Sorts them by method, because a delivery can overtake a reply. Deliveries keep their order."""
        return {channel: sorted(map(self.comparable, events), key=lambda event: event["method"])
                for channel, events in peer.take_events().items()}

    def queue_states(self, peer):
        return {name: self.comparable(peer.probe(spec.Queue.Declare(queue=name, passive=True)))
                for name in self.queue_types}

    def await_queues(self):
        """Quorum queues share one log, so a confirm from one shows that earlier commands of all are written."""
        if "quorum" in self.queue_types.values():
            self.queue_states(self.rabbitmq)
            self.rabbitmq.probe(spec.Basic.Publish(routing_key=self.barrier_queue), spec.BasicProperties(), b".")

    def compare_queues(self):
        states = self.queue_states(self.double)
        try:
            until(lambda: self.queue_states(self.rabbitmq) == states, "equal queues")
        except AssertionError:
            require_equal(states, self.queue_states(self.rabbitmq))
        for name, state in states.items():
            if state["method"] == "Channel.Close":
                del self.queue_types[name]
