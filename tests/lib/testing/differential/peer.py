"""A bare AMQP connection that records what a broker sends. It uses only pika's codec."""
import collections

from harness.waiting import PATIENCE_S
from pika import frame, spec

PROBE_CHANNEL = 1


def fields_of(value):
    return {name: field for name, field in vars(value).items() if field is not None}


class Peer:
    def __init__(self, stream):
        self.stream = stream
        self.stream.settimeout(PATIENCE_S)
        self.input = b""
        self.events = collections.defaultdict(list)  # by channel: the fields of each method and its content
        self.incomplete = {}  # by channel: the event that awaits its content
        self.open_channels = set()

        stream.sendall(frame.ProtocolHeader().marshal())
        self.next_event(0)
        properties = {"capabilities": {"consumer_cancel_notify": True}}
        tune = self.call(0, spec.Connection.StartOk(properties, response="\0guest\0guest"))
        self.send(0, spec.Connection.TuneOk(tune["channel_max"], tune["frame_max"], heartbeat=0))
        self.call(0, spec.Connection.Open())

    def send(self, channel, method, properties=None, body=None):
        """A body must fit one frame, and not be empty."""
        frames = [frame.Method(channel, method)]
        if body:
            frames += [frame.Header(channel, len(body), properties), frame.Body(channel, body)]
        self.stream.sendall(b"".join(part.marshal() for part in frames))

    def call(self, channel, *command):
        self.send(channel, *command)
        return self.next_event(channel)

    def probe(self, *command):
        """Makes a request, or publishes with a confirm, on a channel that the operations do not use."""
        if PROBE_CHANNEL not in self.open_channels:
            self.call(PROBE_CHANNEL, spec.Channel.Open())
            self.call(PROBE_CHANNEL, spec.Confirm.Select())
        return self.call(PROBE_CHANNEL, *command)

    def next_event(self, channel):
        self.await_events(channel, 1)
        return self.events[channel].pop(0)

    def await_events(self, channel, count):
        while len(self.events[channel]) < count:
            self.record(self.read_frame())

    def take_events(self):
        events = {channel: entries for channel, entries in self.events.items() if entries}
        self.events.clear()
        return events

    def read_frame(self):
        while True:
            size, result = frame.decode_frame(self.input)
            if result:
                self.input = self.input[size:]
                return result
            received = self.stream.recv(65536)
            assert received, "the broker has hung up"
            self.input += received

    def record(self, part):
        channel = part.channel_number
        if isinstance(part, frame.Header):
            self.incomplete[channel].update(fields_of(part.properties))
        elif isinstance(part, frame.Body):
            self.events[channel].append({**self.incomplete.pop(channel), "body": part.fragment})
        elif isinstance(part, frame.Method):
            self.record_method(channel, part.method)

    def record_method(self, channel, method):
        assert not isinstance(method, spec.Connection.Close), method.reply_text
        event = {"method": method.NAME, **fields_of(method)}
        if spec.has_content(method.INDEX):
            self.incomplete[channel] = event
        else:
            self.events[channel].append(event)
        if isinstance(method, spec.Channel.OpenOk):
            self.open_channels.add(channel)
        if isinstance(method, (spec.Channel.Close, spec.Channel.CloseOk)):
            self.open_channels.remove(channel)
        if isinstance(method, spec.Channel.Close):
            self.send(channel, spec.Channel.CloseOk())
