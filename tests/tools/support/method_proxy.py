"""A proxy in front of a real broker, which makes chosen AMQP requests hang or fail."""
import contextlib
import socket
import struct
import threading

from frame_proxy import FrameProxy, frames_of
from scripted_broker import ACK, CHANNEL_CLOSE, CHANNEL_CLOSE_OK, CHANNEL_OPEN, CONSUME, method


class MethodProxy(FrameProxy):
    def __init__(self, url):
        self.fault = None
        self.refuses = lambda method_id, frame: False  # if true, the proxy drops the connection
        self.was_hit = threading.Event()
        self.has_timed_out = threading.Event()  # the client has given up on a request that hangs
        self.channels = set()
        self.consumers = []  # (client socket, broker socket, channel, basic.consume frame)
        self.request_count = 0
        self.refusals = []  # the texts of the broker's channel errors, which it also logs
        super().__init__(url)

    def disturb(self, method_id, name, hangs):
        """Affects the requests with this `method_id` whose arguments contain `name`."""
        self.fault = (method_id, name.encode(), hangs)

    def reset_connections(self):
        for each in list(self.connections):
            with contextlib.suppress(OSError):
                each.shutdown(socket.SHUT_RDWR)

    def break_consumers(self, name):
        """Makes the broker close the open channels that have consumed from `name`, and returns them."""
        broken = set()
        for client, broker, channel, frame in self.consumers:
            if name.encode() in frame and (client, channel) in self.channels:
                broken.add((client, channel))
                broker.sendall(refused_ack(channel))
        return broken

    def serve(self, client):
        super().serve(client)
        self.channels -= {each for each in list(self.channels) if each[0] is client}

    def pass_requests(self, client, broker):
        hanging = set()
        for channel, method_id, frame in frames_of(client):
            if self.refuses(method_id, frame):
                return
            self.request_count += method_id is not None
            if method_id == CHANNEL_OPEN:
                self.channels.add((client, channel))
            elif method_id in (CHANNEL_CLOSE, CHANNEL_CLOSE_OK):
                self.channels.discard((client, channel))
            elif method_id == CONSUME:
                self.consumers.append((client, broker, channel, frame))
            if method_id == CHANNEL_CLOSE and channel in hanging:
                self.has_timed_out.set()
            fault = self.fault
            if fault and method_id == fault[0] and fault[1] in frame:
                self.was_hit.set()
                if fault[2]:
                    hanging.add(channel)
                    continue
                frame = refused_ack(channel)
            broker.sendall(frame)

    def pass_answers(self, broker, client):
        for _, method_id, frame in frames_of(broker):
            if method_id == CHANNEL_CLOSE:
                self.refusals.append(frame[14:14 + frame[13]].decode(errors="replace"))
            client.sendall(frame)


def refused_ack(channel):
    return method(channel, ACK, struct.pack(">QB", 1 << 40, 0))  # the broker refuses this tag
