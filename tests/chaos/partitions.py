#!/usr/bin/env python3
"""Clients of a node that has lost the other two of its cluster, but still serves its clients.

Usage: partitions.py [minority|no-majority] [--seconds N]

minority      The first node is cut off. The producer and the library must publish on another node,
              `wait` must not succeed, and a holder of --shared-jobs must end its command before
              the majority starts the next one.
no-majority   Every node is cut off from the others for N seconds. Each publisher may try each host
              once, and must go on when the cluster is whole again.

The programs have their default timeouts. What was confirmed must be done. This needs root.
"""
import argparse
import contextlib
import json
import os
import sys
import tempfile
import time

from chaos_support import PATIENCE_S, Fleet, Library, Tools, meanwhile, until
from harness.long_form import LONG
from harness.paths import LOAD, PRODUCER, SOURCE, TASKWIRE, WORKER
from harness.process import Process

sys.path.append(f"{SOURCE}/tests/everyday")
import network  # noqa: E402
from nodes import Cluster  # noqa: E402

SKIPPED = 77
LEAVING = "confirms nothing"  # in the message of each reconnect


class DefaultTools(Tools):
    def producer(self, url, name):
        return [*PRODUCER, "--url", url, "--id", "sha256", "--print", "id", name]


class RecommendedLibrary(Library):
    def producer(self, url, name):
        return [LOAD, "produce-in-cluster", url, name, "5"]


class Site:
    """A cluster, and for each subject a producer on the first node and a worker on the last."""

    def __init__(self, cleanup):
        self.cleanup, self.folder = cleanup, cleanup.enter_context(tempfile.TemporaryDirectory())
        self.cluster = Cluster(cleanup)
        self.urls = [each.url for each in self.cluster.nodes]
        self.fleets, self.programs = {}, []
        # One queue loses its leader, and the other only a follower.
        for name, subject, leader in (("tools", DefaultTools(), 1), ("library", RecommendedLibrary(), 0)):
            self.cluster.nodes[leader].declare(name, "quorum")
            os.mkdir(f"{self.folder}/{name}")
            self.fleets[name] = Fleet(f"{self.folder}/{name}", subject, name, producer_urls=self.urls,
                                      worker_urls=self.urls[2:], producers=1, workers=1, rate=3)
            cleanup.callback(self.fleets[name].close)
        self.await_confirms(time.monotonic())

    def tick(self):
        for each in self.fleets.values():
            each.tick()
        time.sleep(0.02)

    def until(self, condition, awaited):
        until(condition, awaited, self.tick, patience_s=3 * PATIENCE_S)

    def start(self, *command):
        self.programs.append(Process(self.folder, "program", command))
        self.cleanup.callback(self.programs[-1].close)
        return self.programs[-1]

    def produce(self, node, *arguments):
        producer = self.start(*PRODUCER, "--url", self.urls[node], "--create", *arguments)
        self.until(lambda: producer.popen.poll() is not None, "a producer")
        producer.check_end({0})

    def await_confirms(self, since):
        """Returns the seconds until each producer has got the confirm of a task that is fed from now on."""
        numbers = {name: each.number for name, each in self.fleets.items()}

        def confirmed_at(name):
            return self.fleets[name].ledger.moves["producer"].first_newer(numbers[name])

        self.until(lambda: all(map(confirmed_at, numbers)), "confirms")
        return {name: round(confirmed_at(name) - since, 1) for name in numbers}

    def reconnect_counts(self):
        for name, each in self.fleets.items():
            assert each.started["producer"] == 1, f"the producer of {name} has ended: {each.last_end}"
        return {name: sum("lost: " in line for line in each.producers[0].said().splitlines())
                for name, each in self.fleets.items()}

    def verdict(self):
        for each in self.fleets.values():
            each.is_feeding = False
        self.until(lambda: all(each.ledger.confirmed <= each.ledger.done.keys() for each in self.fleets.values()),
                   "the confirmed tasks")
        return {name: each.ledger.verdict() for name, each in self.fleets.items()}

    def words(self):
        return "\n".join([*(each.words() for each in self.fleets.values()),
                          *(f"--- {each.popen.args}\n{each.said()}" for each in self.programs)])


def start_limited_workers(site):
    """Returns the holder of the only permit, on the first node. Each command logs its start and its end."""
    command = (f"name=$(cat); trap 'echo end $name >>{site.folder}/runs; exit' TERM; "
               f"echo start $name >>{site.folder}/runs; sleep 900 & wait")
    options = ("--shared-jobs", "1", "--on-lost", "kill", "backups", "--shell", command)
    site.produce(0, "backups", "first")
    holder = site.start(*WORKER, "--url", site.urls[0], *options)
    site.until(lambda: os.path.exists(f"{site.folder}/runs"), "the first backup")
    site.produce(0, "backups", "second")
    rival = site.start(*WORKER, "--url", site.urls[1], *options)
    site.until(lambda: "is reached" in rival.said(), "a worker that waits for the permit")
    return holder


def runs_of(site):
    with open(f"{site.folder}/runs", encoding="ascii") as file:
        return [line.split()[0] for line in file]


def start_idle_worker(site):
    """Returns an idle worker whose queue has its leader on the first node. The failed queue already holds a task, so
    that `wait` does not check that queue."""
    site.produce(0, "idle", "bad")
    worker = site.start(*WORKER, "--url", site.urls[0], "--retry", "none", "idle", "false")
    waiting = site.start(TASKWIRE, "wait", "--url", site.urls[0], "idle")
    site.until(lambda: waiting.popen.poll() is not None, "the failed task")
    waiting.check_end({1})
    return worker


def minority(site, _arguments):
    holder = start_limited_workers(site)
    start_idle_worker(site)
    site.cluster.victim_host.lose_peers(site.cluster.hosts)
    cut_at = time.monotonic()
    waiting = site.start(TASKWIRE, "wait", "--url", site.urls[0], "idle")
    seconds = site.await_confirms(cut_at)
    for name, each in site.fleets.items():
        assert LEAVING in each.producers[0].said(), f"{name} has not left its node"
    site.until(lambda: "--on-lost kill" in holder.said(), "the holder to end its command")
    seconds["--on-lost kill"] = round(time.monotonic() - cut_at, 1)
    assert "has not answered for" in holder.said()
    site.until(lambda: len(runs_of(site)) >= 3, "the next backup")
    seconds["next backup"] = round(time.monotonic() - cut_at, 1)
    assert runs_of(site) == ["start", "end", "start"], f"the backups have overlapped: {runs_of(site)}"
    assert waiting.popen.poll() is None, "wait has returned without a majority"
    return {"seconds_after_the_cut": seconds, "reconnects": site.reconnect_counts()}


def no_majority(site, arguments):
    hosts = site.cluster.hosts
    for each in hosts:
        each.lose_peers(hosts)
    end = time.monotonic() + arguments.seconds
    until(lambda: time.monotonic() >= end, "time", site.tick, patience_s=2 * arguments.seconds)
    counts = site.reconnect_counts()
    assert all(0 < each < len(hosts) for each in counts.values()), f"reconnects: {counts}"
    for each in hosts:
        meanwhile(site.tick, each.regain_peers)
    return {"reconnects": counts, "seconds_after_the_repair": site.await_confirms(time.monotonic())}


SCENARIOS = {"minority": minority, "no-majority": no_majority}


def main():
    parser = argparse.ArgumentParser(usage=__doc__)
    parser.add_argument("scenario", nargs="?", default="minority", choices=SCENARIOS)
    parser.add_argument("--seconds", type=int, default=300 if LONG else 150)
    arguments = parser.parse_args()
    try:
        network.enter()
    except OSError as error:
        print(f"skipped: cannot make a network namespace, which takes root: {error}")
        sys.exit(SKIPPED)
    with contextlib.ExitStack() as cleanup:
        site = Site(cleanup)
        try:
            print(json.dumps({**SCENARIOS[arguments.scenario](site, arguments), **site.verdict()}))
        except AssertionError:
            print(site.words(), file=sys.stderr)
            raise


if __name__ == "__main__":
    main()
