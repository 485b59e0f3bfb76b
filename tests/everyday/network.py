"""Hosts on a private network. All of it is in network namespaces without a name, which end with their processes."""
import ctypes
import os
import subprocess

CLONE_NEWNET = 0x40000000
SUBNET = "192.0.2"  # reserved for documentation
NOBODY = "02:00:00:00:00:ff"  # no interface has this address


def ip(arguments, prefix=()):
    subprocess.run([*prefix, "ip", *arguments.split()], check=True, timeout=60)


def enter():
    """Moves this thread, and all that it starts later, to a new namespace with a bridge, or raises OSError."""
    if ctypes.CDLL(None, use_errno=True).unshare(CLONE_NEWNET) != 0:
        raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()))
    ip("link set lo up")
    ip("link add name switch up type bridge")
    ip(f"address add {SUBNET}.254/24 dev switch")
    ip("link set switch address 02:00:00:00:00:fe")  # a bridge's address otherwise changes with its ports


class Host:
    """A namespace with a cable to the bridge."""

    def __init__(self, number, cleanup):
        self.address, self.port = f"{SUBNET}.{number}", f"port{number}"
        holder = cleanup.enter_context(subprocess.Popen(["unshare", "--net", "sh", "-c", "echo; exec cat"],
                                                        stdin=subprocess.PIPE, stdout=subprocess.PIPE))
        holder.stdout.readline()
        self.prefix = ["nsenter", "--net", "--target", str(holder.pid)]
        ip(f"link add name {self.port} up master switch type veth peer name eth0 netns {holder.pid}")
        for arguments in ("link set lo up", "link set eth0 up", f"address add {self.address}/24 dev eth0"):
            ip(arguments, self.prefix)

    def cut_off(self):
        """Packets vanish in both directions, and the host's link stays up."""
        ip(f"link set {self.port} nomaster")

    def reconnect(self):
        ip(f"link set {self.port} master switch")

    def lose_peers(self, hosts):
        """Packets between this host and the others vanish in both directions. Clients still reach all of them."""
        for peer in set(hosts) - {self}:
            for source, target in ((self, peer), (peer, self)):
                ip(f"neighbour replace {target.address} lladdr {NOBODY} dev eth0 nud permanent", source.prefix)

    def regain_peers(self):
        """Call it for each host."""
        ip("neighbour flush dev eth0 nud permanent", self.prefix)

    def has_client(self, pid):
        return f"pid={pid}," in subprocess.check_output(["ss", "-Htnp", "state", "established", "dst", self.address],
                                                        text=True, timeout=60)
