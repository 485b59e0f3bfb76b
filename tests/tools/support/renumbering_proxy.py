"""A proxy for tests that rely on the broker's count of a user's channels.

RabbitMQ 3.10 tracks a channel by its connection and number, and forgets it only after sending close-ok. If the client
reuses the number in between, the new channel never counts towards max-channels. 3.13 and later track it by its process.
"""
import struct

import pika

from frame_proxy import FrameProxy, frames_of
from scripted_broker import CHANNEL_OPEN
from worker_support import version_of


def with_all_channels_counted(test, url):
    """Returns `url`, or that of a proxy if the broker needs one. The proxy stops with the test."""
    with pika.BlockingConnection(pika.URLParameters(url)) as connection:
        if version_of(connection) >= (3, 13):
            return url
    proxy = RenumberingProxy(url)
    test.addCleanup(proxy.stop)
    return proxy.url


class RenumberingProxy(FrameProxy):
    """Gives each channel a number that the broker has not yet seen on its connection."""

    def __init__(self, url):
        self.client_numbers = {}  # by client socket: a list, indexed by the broker's numbers
        super().__init__(url)

    def serve(self, client):
        self.client_numbers[client] = [0]
        super().serve(client)

    def pass_requests(self, client, broker):
        client_numbers, broker_numbers = self.client_numbers[client], {0: 0}
        for channel, method_id, frame in frames_of(client):
            if method_id == CHANNEL_OPEN:
                broker_numbers[channel] = len(client_numbers)
                client_numbers.append(channel)
            broker.sendall(with_channel(frame, broker_numbers[channel]))

    def pass_answers(self, broker, client):
        for channel, _, frame in frames_of(broker):
            client.sendall(with_channel(frame, self.client_numbers[client][channel]))


def with_channel(frame, channel):
    return frame[:1] + struct.pack(">H", channel) + frame[3:]
