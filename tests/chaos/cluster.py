#!/usr/bin/env python3
"""Producers and workers on a cluster of three nodes, one of which fails at a time.

Usage: cluster.py [library|tools] [--kills N] [--suspensions N] [--partitions N] [--tasks N]

The queue is a quorum queue with a member on each node; every program is given all three URLs. In
turn nodes are killed (SIGKILL) and booted again, suspended (SIGSTOP of every thread) until all
clients have left them, and suspended until the others have declared them down. No program may end:
they must find another node by themselves. The verdict is a count: what was confirmed must be done.
"""
import argparse
import itertools
import json
import tempfile
import time

from chaos_support import PATIENCE_S, SUBJECTS, Fleet, judged, meanwhile, seeded, until
from harness.broker import own_cluster
from harness.long_form import LONG
from ledger import Recoveries

QUEUE = "cluster"
# With pause_minority a node that wakes up after it was declared down stays separated for ever: when
# RabbitMQ 3.10.8 checks for a minority, the others are back already. Silent nodes are declared down
# after 9 to 15 s, not after 45 to 75 s. Khepri, the metadata store of 4.3, needs no such strategy.
CONF, ERL = "cluster_partition_handling = autoheal", "-kernel net_ticktime 12"


class Cluster:
    def __init__(self, nodes):
        self.nodes, first = nodes, nodes[0]
        first.declare(QUEUE, "quorum")
        members = first.eval(f"{self.queue()}, N = maps:get(nodes, amqqueue:get_type_state(Q)), "
                             "if is_map(N) -> map_size(N); true -> length(N) end.")
        if int(members) != 3:
            raise AssertionError(f"the queue has {members} members, not 3")
        self.names = {each.eval("node().").strip("'\n"): each for each in self.nodes}

    @staticmethod
    def queue():
        return f"{{ok, Q}} = rabbit_amqqueue:lookup(rabbit_misc:r(<<\"/\">>, queue, <<\"{QUEUE}\">>))"

    def leader(self):
        name = self.nodes[0].eval(f"{self.queue()}, element(2, amqqueue:get_pid(Q)).")
        return self.names[name.strip("'\n")]

    def is_whole(self):
        """True if each node sees all three, and the queue can do without any one of its members."""
        everywhere = "element(1, rpc:multicall(rabbit_nodes:all(), {}, {}, []))"
        running = everywhere.format("rabbit_nodes", "all_running")
        critical = everywhere.format("rabbit_quorum_queue", "list_with_minimum_quorum")
        # A booting node does not answer with a list.
        found = self.nodes[0].eval(f"{{[is_list(R) andalso length(R) || R <- {running}], "
                                   f"[C || C <- {critical}]}}.")
        return found.strip() == "{[3,3,3],[[],[],[]]}"

    def running(self, of):
        """The number of running nodes that another node than this one sees."""
        other = next(each for each in self.nodes if each is not of)
        return int(other.eval("length(rabbit_nodes:all_running())."))


class Chaos:
    def __init__(self, folder, nodes, arguments, rng):
        self.rng, self.recoveries = rng, Recoveries()
        self.faults, self.leaders_hit = 0, 0
        self.cluster = Cluster(nodes)
        self.in_turn = itertools.cycle(self.cluster.nodes)
        urls = [each.url for each in self.cluster.nodes]
        self.fleet = Fleet(folder, SUBJECTS[arguments.subject](), QUEUE, rate=arguments.rate,
                           producer_urls=urls, worker_urls=urls)

    def meanwhile(self, call, *arguments):
        return meanwhile(self.fleet.tick, call, *arguments)

    def run_for(self, time_s):
        end = time.monotonic() + time_s
        until(lambda: time.monotonic() >= end, "time", self.fleet.tick)

    def await_every(self, what, newer_than):
        """When each of the programs handled a task newer than that one: {kind: [...]}, ascending."""
        result = {}
        for kind, all_of in (("producer", self.fleet.producers), ("worker", self.fleet.workers)):
            each = [self.fleet.ledger.moves[kind, index] for index in range(len(all_of))]
            until(lambda: all(one.first_newer(newer_than) for one in each),
                  f"every {kind}: {what}", self.fleet.tick)
            result[kind] = sorted(one.first_newer(newer_than) for one in each)
        return result

    def await_recovery(self, fault, ended_at):
        """Waits until each program has handled a task that was fed after the fault."""
        for kind, times in self.await_every(fault, self.fleet.number).items():
            self.recoveries.add(fault, f"first {kind}", times[0] - ended_at)
            self.recoveries.add(fault, f"every {kind}", times[-1] - ended_at)

    def await_whole(self):
        until(lambda: self.meanwhile(self.cluster.is_whole), "a whole cluster", self.fleet.tick)

    def kill(self, node):
        self.meanwhile(node.do, "kill")
        self.await_recovery("killed", time.monotonic())
        self.run_for(self.rng.uniform(0.0, 1.0))
        self.meanwhile(node.do, "resume")
        self.await_recovery("booted again", time.monotonic())

    def suspend(self, node, until_declared_down):
        kind = "partitioned" if until_declared_down else "suspended"
        node.suspend()
        try:
            self.await_recovery(kind, time.monotonic())
            if until_declared_down:
                until(lambda: self.meanwhile(self.cluster.running, node) == 2, "a node declared down",
                      self.fleet.tick)
        finally:
            node.wake()
        self.await_recovery(f"no longer {kind}", time.monotonic())

    def do(self, fault):
        self.faults += 1
        node = next(self.in_turn)
        leader = self.meanwhile(self.cluster.leader)
        if fault.endswith("leader"):
            node = leader
        self.leaders_hit += node is leader
        if fault.startswith("kill"):
            self.kill(node)
        else:
            self.suspend(node, fault.startswith("partition"))
        self.await_whole()

    def verdict(self):
        started = {"producer": len(self.fleet.producers), "worker": len(self.fleet.workers)}
        if self.fleet.started != started:
            raise AssertionError(f"{started} were started, but then again: {self.fleet.started}")
        self.fleet.settle()
        until(lambda: self.cluster.nodes[0].do("ctl", "-q", "list_queues", "messages").split()[-1]
              == "0", "an empty queue", self.fleet.tick)
        return self.fleet.ledger.verdict()

    def close(self):
        self.fleet.close()


def plan_of(arguments, rng):
    plan = ["kill"] * arguments.kills + ["suspend"] * arguments.suspensions + \
        ["partition"] * arguments.partitions
    rng.shuffle(plan)
    return ["kill-leader", *plan]


def main():
    parser = argparse.ArgumentParser(usage=__doc__)
    parser.add_argument("subject", nargs="?", default="library", choices=SUBJECTS)
    parser.add_argument("--kills", type=int, default=12 if LONG else 1)
    parser.add_argument("--suspensions", type=int, default=6 if LONG else 1)
    parser.add_argument("--partitions", type=int, default=4 if LONG else 0)
    parser.add_argument("--tasks", type=int, default=50_000 if LONG else 3_000)
    parser.add_argument("--rate", type=int, default=400 if LONG else 200, help="tasks per second")
    arguments = parser.parse_args()
    seed, rng = seeded()
    begun = time.monotonic()
    with tempfile.TemporaryDirectory() as folder, own_cluster(conf=CONF, erl=ERL) as nodes, \
            judged(Chaos(folder, nodes, arguments, rng)) as chaos:
        chaos.await_every("begin", 0)
        for fault in plan_of(arguments, rng):
            print(f"{time.monotonic() - begun:6.1f} s: {fault}, "
                  f"{len(chaos.fleet.ledger.confirmed)} tasks confirmed", flush=True)
            chaos.do(fault)
        until(lambda: len(chaos.fleet.ledger.fed) >= arguments.tasks, "all tasks",
              chaos.fleet.tick, patience_s=10 * PATIENCE_S)
        counts = chaos.verdict()
        chaos.recoveries.print()
        print(json.dumps({"seed": seed, "subject": arguments.subject,
                          "faults": chaos.faults, "of_these_on_the_leader": chaos.leaders_hit,
                          "seconds": round(time.monotonic() - begun), **counts}))


if __name__ == "__main__":
    main()
