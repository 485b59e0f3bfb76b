#!/usr/bin/env python3
"""A producer and a consumer of the library survive many losses and hold no more than before.

Usage: reconnections_test.py [COUNT]
"""
import os
import sys
import tempfile
import time

from chaos_support import count_of, until
from harness.broker import own_broker
from harness.fault_proxy import Proxy
from harness.paths import LOAD
from harness.process import Process, figures

COUNT_LONG, COUNT_SHORT, WARM = 1000, 60, 20
RSS_GROWTH_MAX_KB = 2048


def lose(proxy, port, processes, count):
    for _ in range(count):
        since = time.monotonic()
        before = [each.said().count("recovered") for each in processes]
        proxy.ask("reset", port)
        until(lambda: all(each.said().count("recovered") > had
                          for each, had in zip(processes, before)),
              f"a recovery since {since}", lambda: time.sleep(0.005))


def main():
    count = count_of(sys.argv[1:], COUNT_SHORT, COUNT_LONG)
    with tempfile.TemporaryDirectory() as folder, own_broker() as broker:
        proxy, processes = Proxy(), []
        try:
            broker.declare("many", "classic")
            port = proxy.listen(broker.port)
            url = f"amqp://guest:guest@127.0.0.1:{port}/"
            for mode in ("produce", "consume"):
                processes.append(Process(folder, mode, [LOAD, mode, url, "many", "30"],
                                         mode == "produce"))
            until(lambda: proxy.ask("count", port)[0] == 2, "two connections")
            os.write(processes[0].popen.stdin.fileno(), b"first\n")
            until(lambda: os.path.getsize(processes[1].out.name) > 0, "the first task")
            lose(proxy, port, processes, WARM)
            before = [figures(each.popen.pid) for each in processes]
            begun = time.monotonic()
            lose(proxy, port, processes, count)
            after = [figures(each.popen.pid) for each in processes]
            print(f"{count} reconnections of two clients in {time.monotonic() - begun:.1f} s")
            for each, had, has in zip(("produce", "consume"), before, after):
                print(f"{each}: before {had}, after {has}")
                if (had["fds"], had["threads"]) != (has["fds"], has["threads"]):
                    raise AssertionError(f"{each} holds more descriptors or threads")
                if has["rss_kb"] - had["rss_kb"] > RSS_GROWTH_MAX_KB:
                    raise AssertionError(f"{each} grew by {has['rss_kb'] - had['rss_kb']} kB")
            os.write(processes[0].popen.stdin.fileno(), b"last\n")
            until(lambda: b"last 0 last\n" in open(processes[1].out.name, "rb").read(),
                  "a task after them")
        finally:
            for each in processes:
                each.close()
            proxy.close()


if __name__ == "__main__":
    main()
