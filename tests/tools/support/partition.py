"""A network namespace of a test's own, from which a broker is reached until packets are dropped."""
import concurrent.futures
import contextlib
import ctypes
import socket
import subprocess
import threading
import unittest
import uuid


def relay(source, sink):
    with contextlib.suppress(OSError):
        while chunk := source.recv(65536):
            sink.sendall(chunk)
    with contextlib.suppress(OSError):
        sink.shutdown(socket.SHUT_RDWR)
    source.close()


class Partition:
    """Inside it the broker has the same port of 127.0.0.1."""

    def __init__(self, case, port):
        self.name, self.address = "taskwire-" + uuid.uuid4().hex[:8], ("127.0.0.1", port)
        if subprocess.run(f"ip netns add {self.name}", shell=True).returncode != 0:
            raise unittest.SkipTest("no network namespace can be made here")
        case.addCleanup(subprocess.run, ["ip", "netns", "delete", self.name])
        self.inside = ["ip", "netns", "exec", self.name]
        self.run("ip link set lo up")
        with concurrent.futures.ThreadPoolExecutor(1) as visitor:
            self.listener = visitor.submit(self.listen).result()
        case.addCleanup(self.listener.shutdown, socket.SHUT_RDWR)
        threading.Thread(target=self.serve, daemon=True).start()

    def run(self, line):
        subprocess.run(self.inside + line.split(), check=True)

    def listen(self):
        with open("/run/netns/" + self.name, "rb") as namespace:
            assert ctypes.CDLL(None).setns(namespace.fileno(), 0) == 0
        return socket.create_server(self.address)

    def serve(self):
        with contextlib.suppress(OSError), self.listener:
            while True:
                near, far = self.listener.accept()[0], socket.create_connection(self.address)
                for ends in ((near, far), (far, near)):
                    threading.Thread(target=relay, args=ends, daemon=True).start()

    def begin(self):
        self.run("tc qdisc add dev lo root pfifo limit 0")

    def end(self):
        self.run("tc qdisc delete dev lo root")
