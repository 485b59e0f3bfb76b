"""The handler of ../handlers.py. As a program it serves taskwire worker --stay-open."""
import itertools
import os
import sys
import time

time.sleep(float(os.environ.get("BENCH_IMPORT_S", 0)))
STEP = 50
MARKS = os.open(os.environ["BENCH_MARKS"], os.O_WRONLY | os.O_APPEND | os.O_CREAT)
NUMBERS = itertools.count()


def work(_body):
    if next(NUMBERS) % STEP == 0:
        os.write(MARKS, b"%f\n" % time.monotonic())


if __name__ == "__main__":
    for line in sys.stdin:
        ticket, body = line.split(" ", 1)
        work(body)
        print("task-done", ticket, 0, flush=True)
