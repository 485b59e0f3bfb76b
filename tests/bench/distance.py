"""A relay that puts a broker at a distance. Unlike an asyncio timer, select keeps a delay to microseconds."""

import collections
import contextlib
import multiprocessing
import select
import socket
import time
from collections.abc import Iterator

READ_SIZE = 1 << 18


def relay(client: socket.socket, broker: socket.socket, delay_s: float) -> None:
    """Forwards all bytes of one connection after `delay_s`, until either side closes it."""
    peers = {client: broker, broker: client}
    for each in peers:
        each.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    in_flight: collections.deque[tuple[float, socket.socket, bytes]] = collections.deque()
    while True:
        timeout_s = max(in_flight[0][0] - time.monotonic(), 0) if in_flight else None
        for source in select.select(list(peers), [], [], timeout_s)[0]:
            if not (data := source.recv(READ_SIZE)):
                return
            in_flight.append((time.monotonic() + delay_s, peers[source], data))
        while in_flight and in_flight[0][0] <= time.monotonic():
            _, target, data = in_flight.popleft()
            target.sendall(data)


def serve(listener: socket.socket, broker_port: int, delay_s: float) -> None:
    while True:
        with listener.accept()[0] as client, socket.create_connection(("127.0.0.1", broker_port)) as broker, \
                contextlib.suppress(ConnectionError):
            relay(client, broker, delay_s)


@contextlib.contextmanager
def distant_port(broker_port: int, round_trip_ms: float) -> Iterator[int]:
    """Yields a port that serves one connection at a time. Without a distance, that is the broker's own."""
    if not round_trip_ms:
        yield broker_port
        return
    with socket.create_server(("127.0.0.1", 0)) as listener:
        process = multiprocessing.Process(target=serve, args=(listener, broker_port, round_trip_ms / 2000))
        process.start()
        try:
            yield listener.getsockname()[1]
        finally:
            process.terminate()
            process.join()
