"""A proxy between one process and the broker. It delays the traffic, and counts what the process costs the broker."""
import asyncio
import collections
import contextlib
import struct
import time

CONNECTION_OPEN, CONNECTION_CLOSE = (10, 40), (10, 50)
CHANNEL_OPEN, CHANNEL_CLOSE = (20, 10), (20, 40)
CONSUME, CANCEL, RETURN = (60, 20), (60, 30), (60, 50)
PROTOCOL_HEADER_SIZE = 8
FRAME_HEADER = struct.Struct(">BHI")
METHOD_FRAME = 1
CHANNEL_LIMIT_TEXT = "number of channels opened"


def first_text(arguments):
    """The reply text of a close, or the queue of a consume. Both follow a 16-bit field."""
    return arguments[3:3 + arguments[2]].decode(errors="replace")


class Proxy:
    def __init__(self, broker_port, round_trip_s):
        self.broker_port, self.round_trip_s = broker_port, round_trip_s
        self.server = None
        self.relays = []
        self.connections = set()
        self.connections_max = self.channels_max = self.channels_opened = self.unroutable = 0
        self.round_trips = 0  # the longest chain of answers and requests; those made side by side count once
        self.errors = []  # why the broker closed a channel
        self.lost_connections = []  # why the broker closed a connection
        self.channel_limit_times = []  # when it did so for a user's channel limit
        self.cancelled = asyncio.Event()
        # While this event is clear, the proxy holds back a basic.consume and all the frames that follow it.
        self.may_consume = asyncio.Event()
        self.may_consume.set()

    async def listen(self):
        """Returns the port."""
        self.server = await asyncio.start_server(self.relay, "127.0.0.1", 0)
        return self.server.sockets[0].getsockname()[1]

    async def close(self):
        """Returns when the broker has closed its end of each connection."""
        self.server.close()
        await asyncio.gather(*self.relays)

    def has_consumer(self, queues):
        return any(queue in queues for each in self.connections for queue in each.consumed_queues.values())

    async def end_of_consumers(self, queues):
        while self.has_consumer(queues):
            self.cancelled.clear()
            await self.cancelled.wait()

    async def relay(self, from_client, to_client):
        self.relays.append(asyncio.current_task())
        from_broker, to_broker = await asyncio.open_connection("127.0.0.1", self.broker_port)
        connection = Connection(self)
        await asyncio.gather(self.forward(from_client, to_broker, connection.on_request, PROTOCOL_HEADER_SIZE),
                             self.forward(from_broker, to_client, connection.on_answer, 0))
        self.connections.discard(connection)
        to_broker.close()
        to_client.close()

    async def forward(self, reader, writer, on_method, first_frame):
        """Calls `on_method` as a method enters the proxy, and the function that it returns as the method leaves."""
        in_flight = collections.deque()
        parser = MethodParser(first_frame)

        def deliver():
            data, callbacks = in_flight.popleft()
            for callback in callbacks:
                callback()
            if not writer.is_closing():
                writer.write(data)

        with contextlib.suppress(OSError):
            while data := await reader.read(1 << 18):
                methods = list(parser.feed(data))
                if any(method == CONSUME for _, method, _ in methods):
                    await self.may_consume.wait()
                in_flight.append((data, [on_method(*each) for each in methods]))
                if self.round_trip_s:
                    asyncio.get_running_loop().call_later(self.round_trip_s / 2, deliver)
                else:
                    deliver()
        while in_flight:
            await asyncio.sleep(self.round_trip_s / 2)
        with contextlib.suppress(OSError):
            writer.write_eof()


class Connection:
    """Adds the methods of one connection to its proxy's counts."""

    def __init__(self, proxy):
        self.proxy = proxy
        self.channels = set()
        self.consumed_queues = {}  # by channel, until the process cancels that consumer
        self.round_trip_of = {0: proxy.round_trips + 1}  # by channel: the round trip of its last request at the broker

    def on_request(self, channel, method, arguments):
        proxy = self.proxy
        if method == CONNECTION_OPEN:
            proxy.connections.add(self)
            proxy.connections_max = max(proxy.connections_max, len(proxy.connections))
        elif method == CONNECTION_CLOSE:
            proxy.connections.discard(self)
        elif method == CHANNEL_OPEN:
            self.channels.add(channel)
            proxy.channels_opened += 1
            proxy.channels_max = max(proxy.channels_max, sum(len(each.channels) for each in proxy.connections))
        elif method == CHANNEL_CLOSE:
            self.channels.discard(channel)
        elif method == CONSUME:
            self.consumed_queues[channel] = first_text(arguments)
        elif method == CANCEL:
            self.consumed_queues.pop(channel, None)
            proxy.cancelled.set()
        round_trip = proxy.round_trips + 1
        return lambda: self.round_trip_of.update({channel: round_trip})

    def on_answer(self, channel, method, arguments):
        proxy = self.proxy
        if method == CONNECTION_CLOSE:
            proxy.connections.discard(self)
            proxy.lost_connections.append(first_text(arguments))
            if CHANNEL_LIMIT_TEXT in first_text(arguments):
                proxy.channel_limit_times.append(time.monotonic())
        elif method == CHANNEL_CLOSE:
            self.channels.discard(channel)
            proxy.errors.append(first_text(arguments))
        elif method == RETURN:
            proxy.unroutable += 1
        round_trip = self.round_trip_of[channel]

        def on_arrival():
            proxy.round_trips = max(proxy.round_trips, round_trip)
        return on_arrival


class MethodParser:
    def __init__(self, first_frame):
        self.buffer = bytearray()
        self.next_frame = first_frame

    def feed(self, data):
        """Yields the channel, class and method ids, and arguments of each method that `data` completes."""
        self.buffer += data
        while (payload := self.next_frame + FRAME_HEADER.size) <= len(self.buffer):
            kind, channel, size = FRAME_HEADER.unpack_from(self.buffer, self.next_frame)
            if payload + size >= len(self.buffer):
                break
            if kind == METHOD_FRAME:
                yield channel, struct.unpack_from(">HH", self.buffer, payload), self.buffer[payload + 4:payload + size]
            del self.buffer[:payload + size + 1]
            self.next_frame = 0
