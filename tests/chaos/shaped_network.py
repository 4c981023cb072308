"""The network of network.py, with cards of a limited rate, distance, and a wrong MTU.

The test's own process is on the bridge, so a node's clients share its card and its delay.
"""

import functools
import json
import os
import subprocess

from faulty import scratch
from leash import on_leash
from network import Network, Unavailable, address, run

SUBNET = address(0) + "/24"
MTU = 1500
PAYLOAD_SHARE = 1448 / 1514  # of a full Ethernet frame with TCP timestamps
MAX_SEGMENT_BYTES = 70_000  # a smaller bucket would split TCP's large segments, at a cost in CPU


def bytes_per_s(mbit):
    """The payload that a card of this rate carries in one direction."""
    return mbit * 1e6 / 8 * PAYLOAD_SHARE


def can_delay():
    return os.access("/dev/net/tun", os.R_OK | os.W_OK)


@functools.cache
def delay_line():
    source = os.path.join(os.path.dirname(os.path.abspath(__file__)), "delay_line.c")
    program = os.path.join(scratch("ottla-delay-"), "delay_line")
    compiler = [os.environ.get("CC", "cc"), "-std=gnu2x", "-O2", "-Wall", "-D_GNU_SOURCE"]
    subprocess.run([*compiler, source, "-o", program], check=True)
    return program


def counters(device):
    (link,) = json.loads(subprocess.check_output(["ip", "-json", "-stats", "link", "show", device]))
    return link["stats64"]


class ShapedNetwork(Network):
    def __init__(self, nodes):
        self.limited = set()
        self.delay_lines = {}
        super().__init__(nodes)

    def build(self):
        """TCP uses CUBIC, as on most systems, whatever this machine's default is."""
        super().build()
        run("ip", "route", "change", SUBNET, "dev", "br0", "congctl", "cubic")
        for node in self.nodes:
            self.inside(node, "route", "change", SUBNET, "dev", "eth0", "congctl", "cubic")

    def place(self):
        """The argument of Cluster."""
        return {node: (address(node), self.prefix(node)) for node in self.nodes}

    def set_queues(self, node, action, *queue):
        run("tc", "-n", self.names[node], "qdisc", action, "dev", "eth0", "root", *queue)
        run("tc", "qdisc", action, "dev", f"port{node}", "root", *queue)

    def limit(self, node, mbit):
        """Limits each direction of the node's card. Its queue holds 10 ms beyond the bucket."""
        bucket = str(max(MAX_SEGMENT_BYTES, round(bytes_per_s(mbit) * 0.008)))
        rate = ("rate", f"{mbit}mbit", "burst", bucket, "latency", "10ms")
        self.set_queues(node, "replace", "tbf", *rate)
        self.limited.add(node)

    def remove_limit(self, node):
        if node in self.limited:
            self.set_queues(node, "delete")
            self.limited.remove(node)

    def delay(self, node, round_trip_ms):
        """Adds this to each round trip with the node. Not every kernel has netem, so the node's
        port moves to a bridge of its own, which delay_line.c connects to the others."""
        self.remove_delay(node)
        near, far = f"near{node}", f"far{node}"
        command = [delay_line(), str(round(round_trip_ms * 500)), near, far]
        pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE}
        process = subprocess.Popen(command, preexec_fn=on_leash(), **pipes)
        if not process.stdout.readline():
            process.communicate()
            raise Unavailable("cannot create tap devices")
        self.delay_lines[node] = process
        run("ip", "link", "add", self.bridge_of(node), "up", "type", "bridge")
        for tap, bridge in ((near, "br0"), (far, self.bridge_of(node))):
            run("ip", "link", "set", tap, "master", bridge, "txqueuelen", "10000", "up")
        self.plug(node)

    def remove_delay(self, node):
        """The frames that are on their way are lost."""
        if node in self.delay_lines:
            bridge = self.bridge_of(node)
            self.delay_lines.pop(node).communicate()
            self.plug(node)
            run("ip", "link", "delete", bridge)

    def bridge_of(self, node):
        return f"br{node}" if node in self.delay_lines else "br0"

    def plug(self, node):
        run("ip", "link", "set", f"port{node}", "master", self.bridge_of(node))

    def set_port_mtu(self, node, mtu):
        """Larger packets between this node and the others vanish, without an ICMP error. The
        bridge adopts the MTU, so the test's clients still get through."""
        for one in self.nodes:  # the kernel checks no segment that is still to be split
            self.inside(one, "link", "set", "eth0", "gso_max_segs", "1" if mtu < MTU else "65535")
        run("ip", "link", "set", f"port{node}", "mtu", str(mtu))

    def received_bytes(self, node):
        return counters(f"port{node}")["tx"]["bytes"]

    def bytes_between_nodes(self):
        sent = sum(counters(f"port{node}")["rx"]["bytes"] for node in self.nodes)
        return sent - counters("br0")["rx"]["bytes"]

    def heal(self):
        for node in self.nodes:
            self.remove_limit(node)
            self.remove_delay(node)
        super().heal()

    def close(self):
        for node in list(self.delay_lines):
            self.remove_delay(node)
        for node in self.nodes:  # a deleted namespace keeps its device while sockets linger
            subprocess.run(["ip", "link", "delete", f"port{node}"], stderr=subprocess.DEVNULL)
        super().close()
