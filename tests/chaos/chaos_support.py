"""What the chaos tests share: brokers, the fault proxy and processes under test."""
import concurrent.futures
import contextlib
import hashlib
import itertools
import os
import queue
import random
import re
import signal
import subprocess
import sys
import tempfile
import threading
import time

from ledger import Ledger, TASK

LONG = os.environ.get("TASKWIRE_TEST_LONG") == "1"
PATIENCE_S = 90     # for anything to come back
ALL_S = 1200 if LONG else 150  # for all tasks to be done
PENDING_MAX = 1000  # fed to a producer and not yet confirmed
BROKER_TROUBLE = re.compile(r"terminating|exception (error|exit):|alarm set")  # in its log
REPLAY_CRASH = re.compile(r"'-delivery_effects?/\d-")  # in the stack trace of a quorum queue
RESTART_COUNT_MAX = 2  # after one kill
# Erlang: the state of a node that has booted. It is `recovering` while a quorum queue can still crash in its replay.
# A consistent query waits for the replay, but its answer can precede the crash; so a second call follows.
RECOVERY_STATE = """
    AwaitReplay = fun({Name, _} = Server) ->
        Pid = whereis(Name),
        {ok, _, _} = ra:consistent_query(Server, fun(_) -> ok end, 1000),
        {ok, _, _} = ra:members(Server, 1000),
        Pid = whereis(Name)
    end,
    IsRejected = fun({_, Worker, _, _}) ->
        {status, _, _, [_, _, _, _, Status]} = sys:get_status(Worker, 1000),
        [Pending] = [Each || {data, [{"State", #{pendings := Each}}]} <- Status],
        lists:any(fun(#{rejected := By}) -> By /= [] end, maps:values(Pending))
    end,
    try
        [AwaitReplay(amqqueue:get_pid(Q)) || Q <- rabbit_amqqueue:list_by_type(quorum)],
        lists:any(IsRejected, supervisor:which_children(rabbit_fifo_dlx_sup))
    of
        true -> dead_letters_rejected;
        false -> recovered
    catch _:_ ->
        case whereis(rabbit_fifo_dlx_sup) of undefined -> dead_letter_supervisor_gone; _ -> recovering end
    end."""


def until(condition, what, tick=lambda: time.sleep(0.01), patience_s=PATIENCE_S):
    """Waits for a condition that sends no event."""
    deadline = time.monotonic() + patience_s
    while not condition():
        if time.monotonic() > deadline:
            raise AssertionError(f"in vain waited {patience_s} s for {what}")
        tick()


def meanwhile(tick, call, *arguments):
    """Runs a slow call while the load goes on."""
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        done = pool.submit(call, *arguments)
        until(done.done, call.__name__, tick, 4 * PATIENCE_S)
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


def figures(pid):
    """{fds, threads, rss_kb, peak_kb} of a process."""
    with open(f"/proc/{pid}/status", encoding="ascii") as status:
        lines = dict(line.split(":", 1) for line in status)
    return {"fds": len(os.listdir(f"/proc/{pid}/fd")), "threads": int(lines["Threads"]),
            "rss_kb": int(lines["VmRSS"].split()[0]), "peak_kb": int(lines["VmHWM"].split()[0])}


def is_running(pid):
    with contextlib.suppress(FileNotFoundError, ProcessLookupError):
        with open(f"/proc/{pid}/stat", encoding="utf-8", errors="replace") as stat:
            return stat.read().rpartition(")")[2].split()[0] not in "ZX"
    return False


class Broker:
    def __init__(self, script, folder, peer=None, conf="", erl="", host=None):
        """A `host` is a network namespace: it has an `address`, and a `prefix` for the commands that run in it."""
        self.script, self.folder = script, folder
        self.address, self.prefix = (host.address, host.prefix) if host else ("127.0.0.1", [])
        self.log_path = os.path.join(folder, "node.log")
        self.environment = {**os.environ, "TASKWIRE_BROKER_CONF": conf,
                            "TASKWIRE_BROKER_ERL_ARGS": erl, "TASKWIRE_BROKER_ADDRESS": self.address}
        self.do("start", *([peer.folder] if peer else []))
        self.url = self.do("url").strip()
        self.port = int(self.url.rsplit(":", 1)[1].strip("/"))

    def do(self, command, *arguments):
        done = subprocess.run([*self.prefix, self.script, command, self.folder, *arguments], timeout=300,
                              stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True,
                              env=self.environment)
        if done.returncode != 0:
            raise AssertionError(f"broker.sh {command}: {done.stderr}")
        return done.stdout

    @contextlib.contextmanager
    def described_on_failure(self):
        """Prints the broker's crashes and queues, which show whether a stall is the broker's or ours."""
        try:
            yield
        except AssertionError:
            with open(self.log_path, encoding="utf-8", errors="replace") as log:
                sys.stderr.writelines(filter(BROKER_TROUBLE.search, log))
            print(self.do("ctl", "--timeout", "30", "list_queues", "name", "state", "messages_ready",
                          "messages_unacknowledged", "consumers"), file=sys.stderr)
            raise

    def resume_after_kill(self):
        """Boots a single node, and restarts it if a quorum queue's crash has left it stalled; see README.md."""
        log_start = os.path.getsize(self.log_path)
        self.do("resume")
        if self.version() >= (3, 11, 12):
            return
        for restart_count in itertools.count():
            state = self.await_recovery(log_start)
            if state == "recovered":
                return
            assert restart_count < RESTART_COUNT_MAX, f"{state}, even after {restart_count} restarts"
            print(f"a quorum queue has crashed in its replay ({state}); restarting the broker",
                  file=sys.stderr, flush=True)
            log_start = os.path.getsize(self.log_path)
            self.do("restart")

    def await_recovery(self, log_start):
        """Returns a stalled state only if the log shows the known cause after that offset: another could be ours."""
        state = None

        def is_known():
            nonlocal state
            state = self.call(RECOVERY_STATE)
            if state in ("recovering", "recovered"):
                return state == "recovered"
            with open(self.log_path, encoding="utf-8", errors="replace") as log:
                log.seek(log_start)
                return any(map(REPLAY_CRASH.search, log))

        try:
            until(is_known, "the broker's quorum queues", lambda: time.sleep(0.1))
        except AssertionError as error:
            raise AssertionError(f"{error}; last state: {state}") from None
        return state

    def pid(self):
        with open(os.path.join(self.folder, "node.pid"), encoding="ascii") as file:
            return int(file.read())

    def stop_alone(self):
        """An orderly stop of the node without its port mapper, which serves the other nodes, too."""
        pid = self.pid()
        os.kill(pid, signal.SIGTERM)
        until(lambda: not is_running(pid), "a node that ends")

    def suspend(self):
        """Returns when the last of its threads has stopped: until then it may still confirm."""
        os.kill(self.pid(), signal.SIGSTOP)
        tasks = f"/proc/{self.pid()}/task"

        def is_stopped(task):
            with open(f"{tasks}/{task}/stat", encoding="utf-8", errors="replace") as stat:
                return stat.read().rpartition(")")[2].split()[0] == "T"

        until(lambda: all(map(is_stopped, os.listdir(tasks))), "a suspended broker",
              lambda: time.sleep(0.001))

    def wake(self):
        os.kill(self.pid(), signal.SIGCONT)

    def declare(self, name, queue_type):
        self.eval(f"rabbit_amqqueue:declare(rabbit_misc:r(<<\"/\">>, queue, <<\"{name}\">>), true, "
                  f"false, [{{<<\"x-queue-type\">>, longstr, <<\"{queue_type}\">>}}], none, "
                  "<<\"chaos\">>).")

    def eval(self, expression):
        return self.do("ctl", "eval", expression)

    def call(self, expressions):
        """Evaluates them in the node, and returns the last value; rabbitmqctl would take seconds, or a minute."""
        with open(os.path.join(self.folder, "broker.env"), encoding="ascii") as file:
            port = next(line.split("=")[1].strip() for line in file if line.startswith("dist_port="))
        # -R: see sync_node in broker.sh.
        done = subprocess.run(["erl_call", "-R", "-address", f"{self.address}:{port}", "-e"],
                              input=f"{expressions}\n", stdout=subprocess.PIPE,
                              stderr=subprocess.STDOUT, text=True, timeout=300,
                              env={**os.environ, "HOME": self.folder})
        if not done.stdout.startswith("{ok,"):
            raise AssertionError(f"{expressions}: {done.stdout}")
        return done.stdout.strip()[len("{ok,"):-1].strip()

    def version(self):
        """Such as (4, 3, 6)."""
        return tuple(map(int, self.call("rabbit_misc:version().").strip('"').split(".")))

    def alarm(self, is_on):
        """The memory alarm; returns when it began or ended, by time.monotonic."""
        level = "0.0001" if is_on else "0.4"
        at_us = self.eval(f"vm_memory_monitor:set_vm_memory_high_watermark({level}), "
                          "erlang:system_time(microsecond).")
        return time.monotonic() - (time.time() - int(at_us) / 1e6)


class Proxy:
    """taskwire-fault-proxy, its commands and its events."""

    def __init__(self, program):
        self.process = subprocess.Popen([program], stdin=subprocess.PIPE, stdout=subprocess.PIPE,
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
        answer = self.answers.get(timeout=PATIENCE_S).split()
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
        self.process.wait(timeout=PATIENCE_S)
        self.reader.join()
        self.process.stdout.close()


class Tail:
    """The whole lines that were appended to a file since the last look."""

    def __init__(self, path):
        open(path, "a", encoding="ascii").close()
        self.file = open(path, "rb")
        self.rest = b""

    def lines(self):
        *whole, self.rest = (self.rest + self.file.read()).split(b"\n")
        return [line.decode() for line in whole]


class Process:
    """A program under test: its output goes to a file, which survives a SIGKILL."""

    def __init__(self, folder, name, command, with_input=False, environment=None):
        self.out = tempfile.NamedTemporaryFile(dir=folder, prefix=name, suffix=".out", delete=False)
        self.err = tempfile.NamedTemporaryFile(dir=folder, prefix=name, suffix=".err", delete=False)
        self.tail = Tail(self.out.name)
        self.killed = False
        self.popen = subprocess.Popen(
            command, stdin=subprocess.PIPE if with_input else subprocess.DEVNULL, stdout=self.out,
            stderr=self.err, env={**os.environ, **(environment or {})})
        if with_input:
            os.set_blocking(self.popen.stdin.fileno(), False)

    def kill(self):
        self.killed = True
        self.popen.kill()
        self.popen.wait()

    def said(self):
        with open(self.err.name, encoding="utf-8", errors="replace") as err:
            return err.read()

    def check_end(self, allowed):
        status = self.popen.returncode
        if not self.killed and status not in allowed:
            raise AssertionError(f"{self.popen.args}: status {status}: {self.said()[-2000:]}")

    def close(self):
        if self.popen.poll() is None:
            self.kill()
        for each in (self.out, self.err, self.tail.file, self.popen.stdin):
            if each:
                try:
                    each.close()
                except BrokenPipeError:
                    pass


class Tools:
    """The programs that users run."""

    def __init__(self, producer, worker):
        self.producer_path, self.worker_path = producer, worker

    @staticmethod
    def id_of(body):
        return hashlib.sha256(body.encode()).hexdigest()

    def producer(self, url, name):
        # The body's hash as id: a task fed again after a kill has the same id.
        return [self.producer_path, "--url", url, "--heartbeat", "2s", "--id", "sha256", "--print",
                "id", "-W", "500", name]

    def worker(self, url, name, index, ledger):
        # Whoever is first creates a queue that was deleted. On one node RabbitMQ 3.10.8 may leave a
        # quorum queue without a leader after a kill.
        shared = [self.worker_path, "--url", url, "--heartbeat", "2s", "--queue-type", "classic"]
        if index == 0 or LONG:  # a body alone does not show a redelivery
            return [*shared, "-j", "2", name, "--shell", "read -r body; printf '%s %s %s\\n' "
                    f"\"$body\" \"$TASK_REDELIVERED\" \"$TASK_ID\" >>{ledger}"]
        return [*shared, name]


class AllFeatures(Tools):
    """Its workers have a second queue, a rate and batches, so their channels change all the time."""

    def worker(self, url, name, index, ledger):
        return [self.worker_path, "--url", url, "--heartbeat", "2s", "--queue-type", "classic", "-j", "3",
                "--queue", "spare", "--queue", name, *["--strict"] * (index % 2), "--rate", "300/s",
                "--batch", "20", "--batch-wait", "50ms", "--health", f"{ledger}.sock", "--log-format", "json",
                "--shell", "while read -r body && IFS=\\\" read -r _ _ _ id _ <&3; do "
                f"echo \"$body $TASK_REDELIVERED $id\"; done >>{ledger}"]


class Library:
    """The client alone, in a small program."""

    def __init__(self, load):
        self.load = load

    @staticmethod
    def id_of(body):
        return body

    def producer(self, url, name):
        return [self.load, "produce", url, name, "2"]

    def worker(self, url, name, _index, _ledger):
        return [self.load, "consume", url, name, "2"]


def subject_of(words):
    """`tools:PRODUCER,WORKER`, the same with `features:`, or `library:LOAD`."""
    kind, _, programs = words.partition(":")
    return {"tools": Tools, "features": AllFeatures, "library": Library}[kind](*programs.split(","))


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
