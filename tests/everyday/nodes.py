"""Three RabbitMQ nodes on hosts of their own, and the ways to lose the first."""
import contextlib
import dataclasses
import os
import re
import signal
import sys
import typing

from admin import binary
from network import Host

sys.path.append(os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "support"))
from harness.broker import own_cluster  # noqa: E402

CONF = "cluster_partition_handling = autoheal"  # for Mnesia; Khepri needs no strategy
# Erlang: how many running nodes each node sees.
VIEWS = "[(catch length(rpc:call(Node, rabbit_nodes, all_running, [], 5000))) || Node <- rabbit_nodes:all()]."


class Cluster:
    def __init__(self, cleanup):
        self.hosts = [Host(number, cleanup) for number in (1, 2, 3)]
        self.nodes = cleanup.enter_context(own_cluster(hosts=self.hosts, conf=CONF))
        for node in self.nodes:
            cleanup.callback(self.kill, node)  # a frozen or lone node would not stop in good order
        self.victim, self.victim_host, self.witness = self.nodes[0], self.hosts[0], self.nodes[2]

    @staticmethod
    def kill(node):
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):
            os.kill(node.pid(), signal.SIGKILL)

    def urls(self, user, vhost, first):
        nodes = self.nodes[first:] + self.nodes[:first]
        return ",".join(f"amqp://{user}:guest@{each.address}:{each.port}/{vhost}" for each in nodes)

    def queues_on_victim(self, vhost):
        """The classic queues that live there, and the quorum queues that it leads."""
        return re.findall(r'"([^"]+)"', self.victim.call(f"""[binary_to_list(Name) ||
            Queue <- rabbit_amqqueue:list({binary(vhost)}), {{_, _, _, Name}} <- [amqqueue:get_name(Queue)],
            amqqueue:qnode(Queue) == node()]."""))

    def is_whole(self):
        return self.witness.call(f"[3, 3, 3] == {VIEWS}") == "true"


@dataclasses.dataclass
class Fault:
    name: str
    begin: typing.Callable  # takes the cluster, and returns when the node is lost
    end: typing.Callable
    is_orderly: bool = False  # the broker removes the node's consumers


def boot(cluster):
    cluster.victim.do("resume")


FAULTS = [
    Fault("stop", lambda cluster: cluster.victim.do("stop"), boot, is_orderly=True),
    Fault("kill", lambda cluster: cluster.kill(cluster.victim), boot),
    Fault("freeze", lambda cluster: cluster.victim.suspend(), lambda cluster: cluster.victim.wake()),
    Fault("partition", lambda cluster: cluster.victim_host.cut_off(), lambda cluster: cluster.victim_host.reconnect()),
]
