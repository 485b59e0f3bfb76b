"""A small broker that answers the tools as a test says: for behaviour that is rare in a real
broker, or wrong."""
import collections
import socket
import struct
import threading

START, START_OK, TUNE, OPEN, OPEN_OK = (10, 10), (10, 11), (10, 30), (10, 40), (10, 41)
CLOSE, CLOSE_OK, BLOCKED = (10, 50), (10, 51), (10, 60)
CHANNEL_OPEN, CHANNEL_OPEN_OK, CHANNEL_CLOSE, CHANNEL_CLOSE_OK = (20, 10), (20, 11), (20, 40), (20, 41)
DECLARE, DECLARE_OK, SELECT, SELECT_OK = (50, 10), (50, 11), (85, 10), (85, 11)
FLOW, FLOW_OK = (20, 20), (20, 21)
QOS, QOS_OK, CONSUME, CONSUME_OK, CANCEL, CANCEL_OK = ((60, each) for each in (10, 11, 20, 21, 30, 31))
PUBLISH, RETURN, DELIVER, ACK, NACK = (60, 40), (60, 50), (60, 60), (60, 80), (60, 120)
DECLARE_EXCHANGE = (40, 10)
GET, GET_EMPTY = (60, 70), (60, 72)


def short(text):
    return bytes([len(text)]) + text


def frame(kind, channel, payload):
    return struct.pack(">BHI", kind, channel, len(payload)) + payload + b"\xce"


def method(channel, which, arguments=b""):
    return frame(1, channel, struct.pack(">HH", *which) + arguments)


def closing(which, channel, code, text):
    return method(channel, which, struct.pack(">H", code) + short(text) + struct.pack(">HH", 0, 0))


def content(channel, body, flags=0, properties=b""):
    return frame(2, channel, struct.pack(">HHQH", 60, 0, len(body), flags) + properties) + \
        (frame(3, channel, body) if body else b"")


def delivery(channel, tag, body, message_id=b"id", headers=b""):
    """`headers`: the fields of their table, in wire form."""
    return method(channel, DELIVER, short(b"c") + struct.pack(">QB", tag, 0) + short(b"") + short(b"q")) + \
        content(channel, body, 0x2080, struct.pack(">I", len(headers)) + headers + short(message_id))


SAID = {
    START_OK: lambda channel: method(0, TUNE, struct.pack(">HIH", 10, 131072, 0)),
    OPEN: lambda channel: method(0, OPEN_OK, b"\0"),
    CHANNEL_OPEN: lambda channel: method(channel, CHANNEL_OPEN_OK, b"\0\0\0\0"),
    # Empty, and somebody consumes from it: so it is no stream.
    DECLARE: lambda channel: method(channel, DECLARE_OK, short(b"q") + b"\0\0\0\0" + b"\0\0\0\1"),
    DECLARE_EXCHANGE: lambda channel: closing(CHANNEL_CLOSE, channel, 404, b"NOT_FOUND - no exchange"),  # no pause
    SELECT: lambda channel: method(channel, SELECT_OK),
    FLOW: lambda channel: method(channel, FLOW_OK, b"\1"),
    QOS: lambda channel: method(channel, QOS_OK),
    CONSUME: lambda channel: method(channel, CONSUME_OK, short(b"c")),
    GET: lambda channel: method(channel, GET_EMPTY, short(b"")),
    CANCEL: lambda channel: method(channel, CANCEL_OK, short(b"c")),
    CHANNEL_CLOSE: lambda channel: method(channel, CHANNEL_CLOSE_OK),
    CLOSE: lambda channel: method(0, CLOSE_OK),
}


class Server(threading.Thread):
    """Answers like a correct broker, except where `said` gives another answer. `heard` are the
    methods that it got, in their wire form."""

    def __init__(self, said=None, first=None, then_silent=False, version=None, product=None):
        super().__init__(daemon=True)
        self.said = {**SAID, **(said or {})}
        self.first = first
        self.then_silent = then_silent
        self.properties = b"" if version is None else \
            short(b"version") + b"S" + struct.pack(">I", len(version)) + version
        if product is not None:
            self.properties += short(b"product") + b"S" + struct.pack(">I", len(product)) + product
        self.heard = []
        self.greeted = threading.Event()
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.url = f"amqp://guest:s3cret@127.0.0.1:{self.listener.getsockname()[1]}/"
        self.start()

    def run(self):
        while True:
            try:
                peer = self.listener.accept()[0]
            except OSError:
                return  # the test is over
            threading.Thread(target=self.serve, args=(peer,), daemon=True).start()

    def serve(self, peer):
        with peer:
            try:
                self.converse(peer)
            except OSError:
                pass  # the tool has closed: its exit status shows whether it should have

    def converse(self, peer):
        source = peer.makefile("rb")
        source.read(8)
        self.greeted.set()
        start = struct.pack(">BBI", 0, 9, len(self.properties)) + self.properties + \
            struct.pack(">I", 5) + b"PLAIN" + struct.pack(">I", 5) + b"en_US"
        if self.first is not None:
            peer.sendall(self.first)
            while self.then_silent and source.read(1):
                pass
            return
        peer.sendall(method(0, START, start))
        published = collections.Counter()  # since a channel confirms
        while head := source.read(7):
            kind, channel, size = struct.unpack(">BHI", head)
            payload = source.read(size + 1)
            if kind != 1:
                continue
            self.heard.append(payload)
            which = struct.unpack(">HH", payload[:4])
            if which == SELECT:
                published[channel] = 0
            if which == PUBLISH:
                published[channel] += 1
            if which == PUBLISH and which not in self.said:
                peer.sendall(method(channel, ACK, struct.pack(">QB", published[channel], 0)))
            elif which in self.said:
                answer = self.said[which](channel)
                for each in [answer] if isinstance(answer, bytes) else answer:
                    peer.sendall(each)

    def stop(self):
        self.listener.close()
