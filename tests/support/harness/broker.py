"""RabbitMQ nodes of broker.sh: the shared one, and those that a test starts for itself."""
import contextlib
import functools
import itertools
import os
import re
import signal
import subprocess
import sys
import tempfile
import time

from harness.paths import BROKER_DIR, BROKER_SH
from harness.waiting import RECOVERY_S, until

STOP_SIGNALS = (signal.SIGINT, signal.SIGTERM)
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


class Broker:
    script = BROKER_SH

    def __init__(self, folder, conf="", erl="", host=None):
        """A `host` is a network namespace: it has an `address`, and a `prefix` for the commands that run in it."""
        self.folder = folder
        self.address, self.prefix = (host.address, host.prefix) if host else ("127.0.0.1", [])
        self.log_path = os.path.join(folder, "node.log")
        self.environment = {**os.environ, "TASKWIRE_BROKER_CONF": conf,
                            "TASKWIRE_BROKER_ERL_ARGS": erl, "TASKWIRE_BROKER_ADDRESS": self.address}

    @functools.cached_property
    def url(self):
        return self.do("url").strip()

    @property
    def port(self):
        return int(self.url.rsplit(":", 1)[1].strip("/"))

    def do(self, command, *arguments):
        done = subprocess.run([*self.prefix, self.script, command, self.folder, *arguments], timeout=300,
                              stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True,
                              env=self.environment)
        if done.returncode != 0:
            raise AssertionError(f"broker.sh {command}: {done.stderr}")
        return done.stdout

    def close(self):
        """Stops the node. Defers Ctrl-C, because an interrupted stop leaves daemons running."""
        signal.pthread_sigmask(signal.SIG_BLOCK, STOP_SIGNALS)
        try:
            subprocess.run([self.script, "stop", self.folder], start_new_session=True, check=True, timeout=300)
        finally:
            signal.pthread_sigmask(signal.SIG_UNBLOCK, STOP_SIGNALS)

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
        """Boots a single node, and restarts it if a quorum queue's crash has left it stalled; see chaos/README.md."""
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
            until(is_known, "the broker's quorum queues", lambda: time.sleep(0.1), RECOVERY_S)
        except AssertionError as error:
            raise AssertionError(f"{error}; last state: {state}") from None
        return state

    def pid(self):
        with open(os.path.join(self.folder, "node.pid"), encoding="ascii") as file:
            return int(file.read())

    def suspend(self):
        """Returns when the last of its threads has stopped: until then it may still confirm."""
        os.kill(self.pid(), signal.SIGSTOP)
        tasks = f"/proc/{self.pid()}/task"

        def is_stopped(task):
            with open(f"{tasks}/{task}/stat", encoding="utf-8", errors="replace") as stat:
                return stat.read().rpartition(")")[2].split()[0] == "T"

        until(lambda: all(map(is_stopped, os.listdir(tasks))), "a suspended broker",
              lambda: time.sleep(0.001), RECOVERY_S)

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


shared_broker = Broker(BROKER_DIR)  # ctest starts it for the tests that are registered with BROKER


@contextlib.contextmanager
def own_broker(peer=None, **settings):
    """Runs a new node in a temporary folder, with the settings of Broker. It joins the cluster of `peer`."""
    with tempfile.TemporaryDirectory() as folder, contextlib.closing(Broker(folder, **settings)) as node:
        node.do("start", *([peer.folder] if peer else []))
        yield node


@contextlib.contextmanager
def own_cluster(node_count=3, peer=None, hosts=(), **settings):
    """Runs new nodes as one cluster, or in that of `peer`. The first stops last: the others use its port mapper."""
    with contextlib.ExitStack() as cleanup:
        nodes = []
        for host in hosts or [None] * node_count:
            nodes.append(cleanup.enter_context(own_broker(peer, host=host, **settings)))
            peer = peer or nodes[0]
        yield nodes
