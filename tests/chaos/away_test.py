#!/usr/bin/env python3
"""A queue is there although nobody answers for it: makes each state that RabbitMQ has for that, asks
another node for the queue, and shows whether we know the answer.

If a new version of RabbitMQ has other words, this fails and names them: they belong into
`away_answers` (proto/taskwire/proto/refusal.cpp).
"""
import logging
import subprocess
import threading
import time

import pika

from chaos_support import until
from harness.broker import own_cluster
from harness.paths import AWAY_ANSWERS

SILENCE_S = 75  # RabbitMQ 4 looks for the process of a queue 2,000 times, with pauses of 30 ms
# The channel's process has crashed, as that of 3.10 and 4.0 does for a consumer without a majority.
# The broker blames no method then, so to a client it is a lost connection, which it opens again.
# Source: rabbit_binary_generator.erl, lookup_amqp_exception/2.
CRASH = (541, "INTERNAL_ERROR")
REQUESTS = {
    "declare passively": lambda channel, queue: channel.queue_declare(queue, passive=True),
    "consume": lambda channel, queue: channel.basic_consume(queue, lambda *_: None),
    "get": lambda channel, queue: channel.basic_get(queue),
}


class Question(threading.Thread):
    """One request, on a connection of its own: the answer may close it, or take a minute."""

    def __init__(self, state, url, what, queue):
        super().__init__(daemon=True)
        self.state, self.url, self.what, self.queue = state, url, what, queue
        self.answer = None  # (code, text)
        self.start()

    def run(self):
        connection = pika.BlockingConnection(pika.URLParameters(f"{self.url}?heartbeat=0"))
        try:
            REQUESTS[self.what](connection.channel(), self.queue)
            self.answer = (200, "")
            connection.close()
        except (pika.exceptions.ChannelClosedByBroker,
                pika.exceptions.ConnectionClosedByBroker) as refusal:
            self.answer = (refusal.reply_code, " ".join(refusal.reply_text.split()))  # one line

    def words(self):
        told = "silence" if self.answer is None else " ".join(map(str, self.answer))
        return f"{self.state}: {self.what} {self.queue[:12]}: {told}"


class States:
    def __init__(self, nodes):
        self.questions, self.nodes = [], nodes

    def ask(self, state, *queues):
        fresh = [Question(state, self.nodes[0].url, what, queue)
                 for queue in queues for what in REQUESTS]
        self.questions += fresh
        return fresh

    def ask_now(self, state, *queues, is_refused=True):
        """For a state in which all requests are answered: it must last until they are."""
        fresh = self.ask(state, *queues)
        until(lambda: not any(each.is_alive() for each in fresh), f"all answers: {state}")
        if is_refused and all(each.answer[0] == 200 for each in fresh):
            raise AssertionError(f"nothing is refused: {state}")

    @staticmethod
    def declare(node, kind, *queues):
        """A classic queue is at home on that node."""
        connection = pika.BlockingConnection(pika.URLParameters(node.url))
        for queue in queues:
            connection.channel().queue_declare(queue, durable=True, arguments={"x-queue-type": kind})
        connection.close()


def crash(queue):
    """Ends the process of a queue until its supervisor gives up: 5 times in 10 s are allowed."""
    return (f"N = rabbit_misc:r(<<\"/\">>, queue, <<\"{queue}\">>), "
            "[begin {ok, Q} = rabbit_amqqueue:lookup(N), exit(amqqueue:get_pid(Q), crash), "
            "timer:sleep(100) end || _ <- lists:seq(1, 10)].")


def run(states):
    asked, home, killed = states.nodes
    # Behind a long name the text is cut.
    stopped, long_name = "stopped", "long-name-" + "x" * 230
    states.declare(home, "classic", "crashed", stopped, long_name)
    states.declare(killed, "classic", "killed")
    states.declare(asked, "quorum", "quorum")

    home.call(crash("crashed"))
    states.ask_now("its process has crashed", "crashed")
    home.call("rabbit_maintenance:drain().")
    states.ask_now("its node is in maintenance", stopped, "quorum", is_refused=False)
    home.call("rabbit_maintenance:revive().")
    home.call("rabbit:stop().")
    states.ask_now("its application was stopped", stopped, long_name)
    home.call("rabbit:start().")
    home.do("stop")
    states.ask_now("its node was stopped in order", stopped, long_name)
    killed.do("kill")
    states.ask("its node was killed", "killed")
    states.ask("it has no majority", "quorum")
    end = time.monotonic() + SILENCE_S
    until(lambda: time.monotonic() > end or not any(each.is_alive() for each in states.questions),
          "answers", patience_s=2 * SILENCE_S)


def judge_answers(states):
    """Call it while the nodes run: their end answers all that is still open."""
    refused = [each for each in states.questions if each.answer and each.answer[0] != 200]
    lines = "".join(f"{code} {text}\n" for code, text in (each.answer for each in refused))
    verdicts = subprocess.run([AWAY_ANSWERS], input=lines, stdout=subprocess.PIPE, text=True,
                              check=True).stdout.splitlines()
    for each in states.questions:
        print(each.words())
    unknown = [each.words() for each, verdict in zip(refused, verdicts, strict=True)
               if verdict != "away" and each.answer != CRASH]
    if unknown:
        raise AssertionError("unknown answers:\n" + "\n".join(unknown))


def main():
    logging.getLogger("pika").setLevel(logging.CRITICAL)
    with own_cluster() as nodes:
        states = States(nodes)
        run(states)
        judge_answers(states)


if __name__ == "__main__":
    main()
