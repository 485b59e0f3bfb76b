#!/usr/bin/env python3
"""Each call of a work_queue ends once, with its own result, while its connection is cut and the broker is restarted.
With --rates there are no faults, and it prints calls per second beside those of producer --wait.

Usage: calls.py [--rates]
"""
import contextlib
import fcntl
import statistics
import subprocess
import sys
import time

from chaos_support import ALL_S
from harness.broker import own_broker
from harness.fault_proxy import Proxy
from harness.paths import CALLS, TASKWIRE

COUNT = 10_000
NUMBERS = range(1, COUNT + 1)
HANDLER = """import sys
for line in sys.stdin:
    ticket, number = line.split()
    print(f"{2 * int(number)}task-done {ticket} 0", flush=True)
"""


def disturb(broker, proxy):
    port = proxy.listen(broker.port)
    url = broker.url.replace(str(broker.port), str(port))
    faults = {1000: lambda: proxy.ask("cut", port, "up", 5000),
              2500: lambda: proxy.ask("cut", port, "down", 5000, "rst"),
              4000: lambda: broker.do("restart"),
              6000: lambda: proxy.ask("reset", port),
              7500: lambda: (broker.do("kill"), broker.resume_after_kill())}
    ends = []
    with subprocess.Popen(["timeout", str(3 * ALL_S), CALLS, url, "numbers", str(COUNT)], stdout=subprocess.PIPE,
                          text=True) as caller:
        fcntl.fcntl(caller.stdout, fcntl.F_SETPIPE_SZ, 4096)  # so it cannot finish ahead of the faults
        for line in caller.stdout:
            ends.append(line)
            if len(ends) in faults:
                faults[len(ends)]()
    wrong = set(ends) ^ {f"{each} {2 * each}\n" for each in NUMBERS}
    assert (caller.returncode, len(ends), wrong) == (0, COUNT, set()), (caller.returncode, len(ends), list(wrong)[:9])
    assert ".reply." not in broker.do("ctl", "list_queues", "name"), "the reply queue is left"
    print(f"{COUNT} calls, {len(faults)} faults: each call has ended once, with its own result")


def compare_rates(broker):
    commands = {"work_queue::call": [CALLS, broker.url, "numbers", str(COUNT)],
                "producer --wait": [TASKWIRE, "producer", "-qu", broker.url, "--wait", "numbers"]}
    lines = "".join(f"{each}\n" for each in NUMBERS).encode()
    rates = {name: [] for name in commands}
    for name in 5 * list(commands):
        start = time.monotonic()
        subprocess.run(commands[name], input=lines, stdout=subprocess.DEVNULL, check=True, timeout=ALL_S)
        rates[name].append(round(COUNT / (time.monotonic() - start)))
    for name, each in rates.items():
        print(f"{name}: {statistics.median(each)} per second ({min(each)} to {max(each)})")


def main(*more):
    with own_broker() as broker, contextlib.ExitStack() as stack:
        subprocess.run([TASKWIRE, "producer", "-qu", broker.url, "--create", "numbers"], input=b"", check=True)
        for _ in range(2):
            worker = stack.enter_context(subprocess.Popen([
                TASKWIRE, "worker", "-qu", broker.url, "--reply", "--stay-open", "-j", "4", "--prefetch", "256",
                "--max-crashes", "20", "numbers", sys.executable, "-Sc", HANDLER]))
            stack.callback(worker.kill)
        with broker.described_on_failure():
            if "--rates" in more:
                compare_rates(broker)
            else:
                disturb(broker, stack.enter_context(contextlib.closing(Proxy())))


if __name__ == "__main__":
    main(*sys.argv[1:])
