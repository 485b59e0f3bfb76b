"""What the chaos tests share: the programs under test, and the fleet that restarts them."""
import concurrent.futures
import contextlib
import functools
import hashlib
import os
import random
import sys
import time

from harness import waiting
from harness.long_form import LONG
from harness.paths import LOAD, PRODUCER, WORKER
from harness.process import Process, Tail
from ledger import Ledger, TASK

PATIENCE_S = waiting.RECOVERY_S
ALL_S = 1200 if LONG else 150  # for all tasks to be done
PENDING_MAX = 1000  # fed to a producer and not yet confirmed

until = functools.partial(waiting.until, patience_s=PATIENCE_S)


def meanwhile(tick, call, *arguments):
    """Runs a slow call while the load goes on."""
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        done = pool.submit(call, *arguments)
        until(done.done, call.__name__, tick, patience_s=4 * PATIENCE_S)
        return done.result()


def seeded():
    """The seed of this run, which is printed, and its random generator."""
    seed = int(os.environ.get("TASKWIRE_TEST_SEED") or (time.time_ns() if LONG else 4))
    print(f"seed {seed}", flush=True)
    return seed, random.Random(seed)


def count_of(more, short, long):
    """The count from the command line, or the default of the short or long form."""
    return int(more[0]) if more else long if LONG else short


@contextlib.contextmanager
def judged(chaos):
    """Closes it at the end; after a failure prints the output of its programs."""
    try:
        yield chaos
    except BaseException:
        print(chaos.fleet.words(), file=sys.stderr)
        raise
    finally:
        chaos.close()


class Tools:
    """The programs that users run."""

    @staticmethod
    def id_of(body):
        return hashlib.sha256(body.encode()).hexdigest()

    def producer(self, url, name):
        # The body's hash as id: a task fed again after a kill has the same id.
        return [*PRODUCER, "--url", url, "--heartbeat", "2s", "--id", "sha256", "--print",
                "id", "-W", "500", name]

    def worker(self, url, name, index, ledger):
        # Whoever is first creates a queue that was deleted. On one node RabbitMQ 3.10.8 may leave a
        # quorum queue without a leader after a kill.
        shared = [*WORKER, "--url", url, "--heartbeat", "2s", "--queue-type", "classic"]
        if index == 0 or LONG:  # a body alone does not show a redelivery
            return [*shared, "-j", "2", name, "--shell", "body=$(cat); printf '%s %s %s\\n' "
                    f"\"$body\" \"$TASK_REDELIVERED\" \"$TASK_ID\" >>{ledger}"]
        return [*shared, name]


class AllFeatures(Tools):
    """Its workers have a second queue, a rate and batches, so their channels change all the time."""

    def worker(self, url, name, index, ledger):
        return [*WORKER, "--url", url, "--heartbeat", "2s", "--queue-type", "classic", "-j", "3",
                "--queue", "spare", "--queue", name, *["--strict"] * (index % 2), "--rate", "300/s",
                "--batch", "20", "--batch-wait", "50ms", "--health", f"{ledger}.sock", "--log-format", "json",
                "--shell", "while read -r body && IFS=\\\" read -r _ _ _ id _ <&3; do "
                f"echo \"$body $TASK_REDELIVERED $id\"; done >>{ledger}"]


class Library:
    """The client alone, in a small program."""

    @staticmethod
    def id_of(body):
        return body

    def producer(self, url, name):
        return [LOAD, "produce", url, name, "2"]

    def worker(self, url, name, _index, _ledger):
        return [LOAD, "consume", url, name, "2"]


SUBJECTS = {"tools": Tools, "features": AllFeatures, "library": Library}


class Fleet:
    """Producers and workers that are started again whenever they end, as a supervisor would."""

    # 75: some unknown, or tasks handed back; 69: no broker; 78: no queue. Then: start it again.
    RESTARTED = {0, 1, 69, 75, 78}

    def __init__(self, folder, subject, queue_name, *, producer_urls, worker_urls, producers=2,
                 workers=3, rate=800):
        self.folder, self.subject, self.queue = folder, subject, queue_name
        self.urls = {"producer": producer_urls, "worker": worker_urls}
        self.rate, self.ledger, self.number = rate, Ledger(), 0
        # The output of a worker's commands; it outlives the worker.
        self.command_ledgers = [os.path.join(folder, f"commands{index}.ledger")
                                for index in range(workers)]
        self.command_tails = [Tail(each) for each in self.command_ledgers]
        self.producers = [None] * producers
        self.workers = [None] * workers
        self.pending = [{} for _ in range(producers)]   # {body: True}: fed to this one
        self.backlog = [[] for _ in range(producers)]   # to be fed again
        self.unsent = [b""] * producers
        self.started = {"producer": 0, "worker": 0}
        self.last_end = None
        self.begun_at = {}
        self.fed_until = time.monotonic()
        self.is_feeding = True   # until settle
        self.is_held = False     # for a while

    def start(self, kind, index):
        now = time.monotonic()
        if now - self.begun_at.get((kind, index), 0.0) < 0.2:
            return None  # not at full speed while there is no broker
        self.begun_at[kind, index] = now
        # Each program knows all nodes and begins with a different one.
        first = (index + self.started[kind]) % len(self.urls[kind])
        urls = ",".join([*self.urls[kind][first:], *self.urls[kind][:first]])
        self.started[kind] += 1
        if kind == "producer":
            self.backlog[index] = [*self.pending[index], *self.backlog[index]]
            self.pending[index], self.unsent[index] = {}, b""
            command = self.subject.producer(urls, self.queue)
        else:
            command = self.subject.worker(urls, self.queue, index, self.command_ledgers[index])
        return Process(self.folder, f"{kind}{index}-", command, kind == "producer")

    def tick(self):
        """Feeds tasks, reads the confirmed and done ones, restarts ended programs."""
        self.gather()
        for kind, all_of in (("producer", self.producers), ("worker", self.workers)):
            for index, each in enumerate(all_of):
                if each and each.popen.poll() is not None:
                    self.gather()
                    each.check_end(self.RESTARTED)
                    self.last_end = f"{kind}, status {each.popen.returncode}: {each.said()[-1500:]}"
                    each.close()
                    all_of[index] = None
                if not all_of[index] and (kind == "worker" or self.is_feeding or
                                          self.pending[index] or self.backlog[index]):
                    all_of[index] = self.start(kind, index)
        self.feed()
        time.sleep(0.002)

    def gather(self):
        for index, each in enumerate(self.producers):
            if each:
                ids = each.tail.lines()
                self.ledger.on_confirmed(ids, index)
                for one in ids:
                    self.pending[index].pop(self.ledger.fed[one], None)
        for index, each in enumerate(self.workers):
            if each:
                self.ledger.on_done(each.tail.lines(), index)
        for index, each in enumerate(self.command_tails):
            self.ledger.on_done(each.lines(), index)

    def feed(self):
        now = time.monotonic()
        due = min(int((now - self.fed_until) * self.rate), 200)
        if due > 0:
            self.fed_until = now
        ready = [index for index, each in enumerate(self.producers)
                 if each and each.popen.stdin and not each.popen.stdin.closed]
        for index in ready:
            while self.backlog[index] and len(self.pending[index]) < PENDING_MAX:
                self.give(index, self.backlog[index].pop(0))
        for _ in range(due if self.is_feeding and not self.is_held else 0):
            free = [each for each in ready if len(self.pending[each]) < PENDING_MAX]
            if not free:
                break
            index = free[self.number % len(free)]
            self.number += 1
            body = f"{TASK}{self.number}"
            self.ledger.fed[self.subject.id_of(body)] = body
            self.give(index, body)
        for index in ready:
            self.push(index, self.producers[index])

    def give(self, index, body):
        self.pending[index][body] = True
        self.unsent[index] += body.encode() + b"\n"

    def push(self, index, each):
        try:
            while self.unsent[index]:
                sent = os.write(each.popen.stdin.fileno(), self.unsent[index][:4096])
                self.unsent[index] = self.unsent[index][sent:]
            if not self.is_feeding and not self.backlog[index]:
                each.popen.stdin.close()
        except (BlockingIOError, BrokenPipeError):
            pass  # full: later; broken: it has ended, and will be started again

    def kill(self, kind, index):
        all_of = self.producers if kind == "producer" else self.workers
        if all_of[index]:
            all_of[index].kill()

    def settle(self):
        """Feeds no new tasks; waits until all that were fed are confirmed and done."""
        self.is_feeding = False
        self.await_quiet()

    def await_quiet(self):
        until(lambda: len(self.ledger.confirmed) == len(self.ledger.fed), "the last confirmations",
              self.tick)
        until(lambda: self.ledger.confirmed <= self.ledger.done.keys(), "the last tasks", self.tick)

    def close(self):
        for each in (*self.producers, *self.workers):
            if each:
                each.close()
        for each in self.command_tails:
            each.file.close()

    def words(self):
        return "\n".join(f"--- {each.popen.args[0]} {each.popen.args[1]}\n{each.said()[-1500:]}"
                         for each in (*self.producers, *self.workers) if each)
