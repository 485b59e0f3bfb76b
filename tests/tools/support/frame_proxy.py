"""The base of the proxies that inspect or change the frames between a client and a real broker."""
import abc
import contextlib
import socket
import struct
import threading
import urllib.parse


class FrameProxy(abc.ABC):
    """Listens at `self.url`, and serves each connection with one thread per direction."""

    def __init__(self, url):
        broker = urllib.parse.urlsplit(url)
        self.broker = (broker.hostname, broker.port)
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.url = url.replace(f":{broker.port}", f":{self.listener.getsockname()[1]}")
        self.connections = set()
        threading.Thread(target=self.accept, daemon=True).start()

    @abc.abstractmethod
    def pass_requests(self, client, broker):
        """Forwards the client's frames. The connection closes when this returns."""

    def pass_answers(self, broker, client):
        """Forwards the broker's frames. The connection closes when this returns."""
        for _, _, frame in frames_of(broker):
            client.sendall(frame)

    def accept(self):
        with contextlib.suppress(OSError):
            while True:
                client = self.listener.accept()[0]
                self.connections.add(client)
                threading.Thread(target=self.serve, args=(client,), daemon=True).start()

    def serve(self, client):
        with contextlib.suppress(OSError), client, socket.create_connection(self.broker) as broker:
            for each in (client, broker):
                each.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            broker.sendall(client.recv(8, socket.MSG_WAITALL))
            threading.Thread(target=forward, args=(self.pass_answers, broker, client), daemon=True).start()
            forward(self.pass_requests, client, broker)
        self.connections.remove(client)

    def stop(self):
        self.listener.close()


def forward(pass_frames, source, target):
    with contextlib.suppress(OSError):
        pass_frames(source, target)
        target.shutdown(socket.SHUT_RDWR)


def frames_of(peer):
    """Yields the channel, the method id (or None), and the bytes of each frame."""
    with contextlib.suppress(OSError), peer.makefile("rb") as source:
        while len(head := source.read(7)) == 7:
            kind, channel, size = struct.unpack(">BHI", head)
            rest = source.read(size + 1)
            yield channel, struct.unpack(">HH", rest[:4]) if kind == 1 else None, head + rest
