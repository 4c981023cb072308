#!/usr/bin/env python3
"""A client gets no node's rights, although it can read the cluster id from Metadata."""

import os
import struct
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
import wire
from client import LOST, NONE, Client, batch, read_batches
from format_level import PEER_VERSIONS
from cluster import Cluster, log_bytes
from log_files import wait_written
from ottla import free_port

STRANGER = 99
BROKER_NOT_AVAILABLE, CLUSTER_AUTHORIZATION_FAILED = 8, 31
RAFT_APPEND, RAFT_ENTRY_DATA = 5, 0


def hello(client, cluster, node):
    """The error of a PeerHello to `node`; None if the connection is closed instead."""
    try:
        return client.call(
            "PeerHello", 2, **PEER_VERSIONS, clusterId=cluster.cluster_id,
            nodeId=STRANGER, incarnation=b"x" * 16, shard=0, shardCount=1, wantedId=node, host="",
            port=0,
        )["errorCode"]  # fmt: skip
    except LOST:
        return None


def hello_on(port, cluster, node):
    with Client(port) as client:
        return hello(client, cluster, node)


def controller_port(broker):
    return int(broker.overrides["listeners"].rsplit(":", 1)[1])


def test_the_client_listener_of_a_voter_serves_no_private_key():
    with Cluster(3) as cluster:
        for node in cluster:
            assert hello_on(cluster[node].port, cluster, node) is None
            assert "this API key is for nodes" in cluster[node].log_tail(1000)


def test_the_inter_broker_listener_takes_only_known_nodes():
    cluster = Cluster(3, voters=1)
    outside = free_port()
    cluster[3].overrides["listeners"] = "OUTSIDE://127.0.0.1:%d,PLAINTEXT://%s" % (
        outside,
        cluster[3].bootstrap,
    )
    cluster[3].overrides["listener.security.protocol.map"] = (
        "OUTSIDE:PLAINTEXT,PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT"
    )
    cluster[3].overrides["inter.broker.listener.name"] = "PLAINTEXT"
    with cluster:
        cluster.create_topic("t", 3, 3)
        assert hello_on(outside, cluster, 3) is None
        assert hello_on(cluster[3].port, cluster, 3) == BROKER_NOT_AVAILABLE
        assert [cluster.produce("t", partition, batch([b"x"])) for partition in range(3)] == [0] * 3


def test_a_stranger_on_the_controller_listener_cannot_write_or_read_a_log():
    with Cluster(3) as cluster:
        cluster.create_topic("t", 1, 3)
        assert cluster.produce("t", 0, batch([b"first"])) == 0
        entry = cluster.partition(1, "t", 0)
        follower = next(node for node in cluster if node != entry["leaderId"])
        term = entry["leaderEpoch"]
        forged = struct.pack(">I", 0) + wire.batch([b"forged"], base_offset=1)
        with Client(controller_port(cluster[follower])) as link:
            assert hello(link, cluster, follower) == NONE
            # The first topic is partition group 1; index 2 holds its first batch.
            link.send("PeerRaft", 0, messages=[{
                "group": 1, "kind": RAFT_APPEND, "term": term + 1, "index": 2, "logTerm": term,
                "commit": 3, "entries": [
                    {"term": term + 1, "kind": RAFT_ENTRY_DATA, "pad": b"", "payload": forged}],
            }])  # fmt: skip
            for group in (0, 1):
                read = link.call("PeerRead", 0, group=group, partitionIndex=0, maxBytes=1 << 20)
                assert (read["errorCode"], read["batches"]) == (CLUSTER_AUTHORIZATION_FAILED, b"")
        assert "not a member of the cluster" in cluster[follower].log_tail(1000)
        assert cluster.produce("t", 0, batch([b"second"])) == 1
        wait_written(cluster[follower], "t", end=2)
        found = read_batches(log_bytes(cluster[follower].data_dir, "t", 0))
        assert [one.values for one in found] == [[b"first"], [b"second"]]


if __name__ == "__main__":
    cases.main("cluster", globals())
