"""Narrow links and slow disks, which last through all faults of a run.

The nodes share the loopback device of the test's own network namespace. So a node's card is two
classes of that device's queue: the packets to its ports, and those from them.
"""

import json
import re
import subprocess

from network import require_namespace, run
from shaped_network import MTU

from .logs import Records
from .workload import say

CARD_MBIT, QUEUE_BYTES, SYNC_MS = 16, 100_000, 20


class Bursts(Records):
    """Each large record fills the cards for about a second."""

    def value(self, partition, number):
        padding = 800_000 if number % 100 == 50 else 0
        return super().value(partition, number) + b"x" * padding


def tc(kind, *words):
    run("tc", kind, "add", "dev", "lo", *map(str, words))


class SlowCluster:
    """Create it before the nodes start, and after LateMetadata, which preloads disk/shim.c."""

    def __init__(self, cluster):
        require_namespace()
        self.cluster = cluster
        run("ip", "link", "set", "lo", "mtu", str(MTU))
        tc("qdisc", "root", "handle", "1:", "htb")
        for node in cluster:
            cluster[node].env["DISK_SYNC_MS"] = str(SYNC_MS)
            ports = re.findall(r":(\d+)", cluster[node].overrides["listeners"])
            self.limit(f"1:{node}1", "dport", ports)
            self.limit(f"1:{node}2", "sport", ports)

    def limit(self, name, end, ports):
        tc("class", "parent", "1:", "classid", name, "htb", "rate", f"{CARD_MBIT}mbit")
        tc("qdisc", "parent", name, "bfifo", "limit", QUEUE_BYTES)
        for port in ports:
            match = ("u32", "match", "ip", end, port, "0xffff")
            tc("filter", "parent", "1:", "protocol", "ip", "prio", 1, *match, "flowid", name)

    def check_effects(self):
        queues = subprocess.check_output(["tc", "-json", "-stats", "qdisc", "show", "dev", "lo"])
        drops = sum(one["drops"] for one in json.loads(queues) if one["kind"] == "bfifo")
        assert drops, "no link was full"
        for node in self.cluster:
            values = self.cluster.metrics(node)
            seconds = values["ottla_journal_write_seconds_total"]
            write_ms = 1000 * seconds / values["ottla_journal_writes_total"]
            assert write_ms >= SYNC_MS, f"a journal write of node {node} took {write_ms:.1f} ms"
        say(f"full links dropped {drops} packets")

    def widen(self):
        """The checks read every replica."""
        run("tc", "qdisc", "delete", "dev", "lo", "root")
