"""Drives the fault proxy of tests/chaos."""
import queue
import subprocess
import threading
import time

from harness.paths import FAULT_PROXY
from harness.waiting import RECOVERY_S


class Proxy:
    """taskwire-fault-proxy, its commands and its events."""

    def __init__(self):
        self.process = subprocess.Popen([FAULT_PROXY], stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                                        text=True, bufsize=1)
        self.answers = queue.Queue()
        self.events = []  # (when, port, what), in their order
        self.reader = threading.Thread(target=self._read, daemon=True)
        self.reader.start()

    def _read(self):
        for line in self.process.stdout:
            kind, *rest = line.split()
            if kind == "event":
                self.events.append((time.monotonic(), int(rest[0]), rest[1]))
            else:
                self.answers.put(line)

    def ask(self, *words):
        self.process.stdin.write(" ".join(map(str, words)) + "\n")
        answer = self.answers.get(timeout=RECOVERY_S).split()
        if answer[0] != "ok":
            raise AssertionError(" ".join(answer))
        return [int(each) for each in answer[1:]]

    def listen(self, target_port):
        return self.ask("listen", target_port)[0]

    def first(self, port, what, since):
        """The time of the first such event since then, or None."""
        return next((when for when, where, which in self.events
                     if where == port and which == what and when >= since), None)

    def close(self):
        self.process.stdin.close()
        self.process.wait(timeout=RECOVERY_S)
        self.reader.join()
        self.process.stdout.close()
