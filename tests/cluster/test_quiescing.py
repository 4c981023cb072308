#!/usr/bin/env python3
"""Partition groups under light load quiesce between their writes, and still fail over."""

import contextlib
import ctypes
import os
import re
import subprocess
import sys
import time
from pathlib import Path

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
import metrics
from client import NONE, batch, until, wait_equal
from cluster import Cluster
from faulty import HeldClock

PARTITIONS = 120
TICK_MS = 50
PTRACE_DETACH, PTRACE_SEIZE, PTRACE_INTERRUPT = 17, 0x4206, 0x4207
WAIT_ALL = 0x40000000


def new_cluster(settings, **more):
    return Cluster(3, settings, {node: metrics.listener() for node in (1, 2, 3)}, **more)


def quiesced(cluster):
    scrape = metrics.Scrape(*(cluster[node] for node in cluster))
    return scrape.total("ottla_raft_quiesced_groups")


def bytes_sent(cluster):
    """On the open connections of the nodes to their inter-broker listeners."""
    ports = " or ".join(f"dport = :{cluster[node].port}" for node in cluster)
    command = ["ss", "-tinpHO", "state", "established", ports]
    lines = subprocess.run(command, check=True, stdout=subprocess.PIPE, text=True).stdout
    found = re.findall(r"pid=(\d+),.* bytes_sent:(\d+)", lines)
    return sum(int(count) for pid, count in found if int(pid) != os.getpid())


def settle(cluster):
    """Each shard takes part in a scrape, so these outlast the messages of a tick."""
    end = time.monotonic() + 3 * TICK_MS / 1000
    while time.monotonic() < end:
        quiesced(cluster)
    for _ in range(3):
        quiesced(cluster)


def leaders(cluster):
    partitions = cluster.metadata(1, ["t"])["topics"][0]["partitions"]
    return {one["partitionIndex"]: one["leaderId"] for one in partitions}


def test_a_write_and_a_lag_poll_cost_one_round_of_heartbeats():
    clock = HeldClock()
    settings = {"ottla.node.silent.ms": 60000, "ottla.shards": 2, "min.insync.replicas": 3}
    with new_cluster(settings, env=clock.env) as cluster, contextlib.ExitStack() as stack:
        cluster.create_topic("t", PARTITIONS)
        wait_equal("quiesced replicas", lambda: quiesced(cluster), 3 * PARTITIONS)
        clients = {node: stack.enter_context(cluster.connect(node)) for node in cluster}
        led_by, data = leaders(cluster), batch([b"x" * 100])

        def write():
            for node, client in clients.items():
                parts = [{"index": at, "records": data} for at in led_by if led_by[at] == node]
                topics = [{"name": "t", "partitionData": parts}]
                response = client.call("Produce", 9, acks=-1, timeoutMs=30000, topicData=topics)
                for one in response["responses"][0]["partitionResponses"]:
                    assert one["errorCode"] == NONE, one

        write()
        wait_equal("quiesced replicas", lambda: quiesced(cluster), 3 * PARTITIONS)
        clock.hold()
        stack.callback(clock.release)
        before = bytes_sent(cluster)
        write()
        for _ in range(1000 // TICK_MS):  # an idle group would take 2 s
            if quiesced(cluster) < 3 * PARTITIONS:
                clock.move(TICK_MS)
                settle(cluster)
        assert quiesced(cluster) == 3 * PARTITIONS
        sent, copies = bytes_sent(cluster) - before, 2 * PARTITIONS * len(data)
        print(f"{sent} bytes for {copies} of data")
        assert copies < sent < 3 * copies, (sent, copies)

        for partition, node in led_by.items():
            assert clients[node].list_offset("t", partition) == (NONE, -1, 2)
        wait_equal("quiesced without a tick", lambda: quiesced(cluster), 3 * PARTITIONS)


@contextlib.contextmanager
def hung(broker, name):
    """Stops one thread of the broker."""
    threads = Path(f"/proc/{broker.pid}/task").glob("*/comm")
    (thread,) = (int(path.parent.name) for path in threads if path.read_text() == name + "\n")
    ptrace = ctypes.CDLL(None).ptrace
    if ptrace(PTRACE_SEIZE, thread, None, None) != 0:
        raise cases.Skip("ptrace is not permitted")
    assert ptrace(PTRACE_INTERRUPT, thread, None, None) == 0
    os.waitpid(thread, WAIT_ALL)
    try:
        yield
    finally:
        ptrace(PTRACE_DETACH, thread, None, None)


def test_the_active_groups_of_a_hung_shard_fail_over():
    """Node 3 stays reachable through its shard 0. The other nodes have other shard counts."""
    each = {node: {"ottla.shards": count} for node, count in ((1, 1), (2, 3), (3, 2))}
    for settings in each.values():
        settings |= metrics.listener()
    with Cluster(3, {"ottla.node.silent.ms": 2000}, each, voters=1) as cluster:
        cluster.create_on("t", *[[3, 1, 2]] * 6)
        for partition in range(6):
            cluster.give_lead("t", partition, 3)
        wait_equal("quiesced replicas", lambda: quiesced(cluster), 3 * 6)

        def write_and_quiesce():
            for partition in range(6):
                cluster.produce("t", partition, batch([b"x"]))
            began = time.monotonic()
            wait_equal("quiesced replicas", lambda: quiesced(cluster), 3 * 6)
            return time.monotonic() - began < 1  # else they may count as idle

        until("recently active, quiesced groups", write_and_quiesce)
        with hung(cluster[3], "shard-1"):
            wait_equal(
                "partitions with a new leader",
                lambda: sum(node in (1, 2) for node in leaders(cluster).values()),
                3,
            )


if __name__ == "__main__":
    cases.main("cluster", globals())
