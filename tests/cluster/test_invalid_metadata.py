#!/usr/bin/env python3
"""Odd records in the metadata log: each costs at most its topic, and never the process.

The records are made by editing the log of a stopped broker.
"""

import os
import struct
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
import checkpoint_files
from client import NONE, UNKNOWN_TOPIC, Client, batch
from cluster import Cluster
from disk_files import with_checksums
from ottla import Broker

LEADER_NOT_AVAILABLE = 5


def placement(group, replicas):
    """The bytes of one partition group in a PartitionGroupsRecord."""
    return struct.pack(">qb%di" % len(replicas), group, len(replicas) + 1, *replicas)


def rewrite(broker, old, new):
    path = os.path.join(broker.data_dir, "__cluster_metadata-0", "%020d.log" % 0)
    with open(path, "rb") as file:
        data = bytearray(file.read())
    assert data.count(old) == 1 and len(old) == len(new)
    with open(path, "wb") as file:
        file.write(with_checksums(data.replace(old, new)))
    checkpoint_files.forget_checksums(broker.data_dir)


def test_an_invalid_record_takes_its_topic_offline():
    for invalid in (placement(2, [-7]), placement(0, [1]), placement(1 << 60, [1])):
        with Broker() as broker:
            with Client(broker.port) as client:
                for topic in ("before", "bad", "after"):
                    client.create_topic(topic)
                assert client.produce("before", 0, batch([b"x"])) == (NONE, 0)
            broker.stop()
            rewrite(broker, placement(2, [1]), invalid)
            with Client(broker.start().port) as client:
                assert "Skipped the invalid record" in broker.log_tail()
                assert client.metadata(["bad"]) == {"bad": (LEADER_NOT_AVAILABLE, [])}
                assert client.produce("bad", 0, batch([b"x"]))[0] == UNKNOWN_TOPIC
                assert client.produce("before", 0, batch([b"x"])) == (NONE, 1)
                assert client.produce("after", 0, batch([b"x"])) == (NONE, 0)
                assert client.delete_topics(["bad"]) == {"bad": NONE}
                client.create_topic("bad")
                assert client.produce("bad", 0, batch([b"x"])) == (NONE, 0)
            with Client(broker.restart().port) as client:
                assert client.list_offset("bad", 0)[2] == 1


def test_a_cluster_opens_with_a_replica_list_that_names_a_broker_twice():
    """Release 0.1.0 committed such lists while all brokers were stopping."""
    with Cluster(3) as cluster:
        cluster.create_on("t", [3, 1, 2])
        for node in cluster:
            cluster.stop(node)
        for node in cluster:
            rewrite(cluster[node], placement(1, [3, 1, 2]), placement(1000, [3, 1, 3]))
        cluster.start_all()
        assert cluster.partition(1, "t", 0)["replicaNodes"] == [3, 1]
        assert cluster.produce("t", 0, batch([b"x"])) == 0
        assert "names a broker twice" in cluster[2].log_tail(1000)


def test_partition_group_ids_go_on_beyond_22_and_32_bits():
    for last in ((1 << 22) - 3, (1 << 32) - 3):
        with Broker() as broker:
            with Client(broker.port) as client:
                client.create_topic("old")
                client.delete_topics(["old"])
            broker.stop()
            rewrite(broker, placement(1, [1]), placement(last, [1]))
            with Client(broker.start().port) as client:
                client.create_topic("new", 8)
                for partition in range(8):
                    assert client.produce("new", partition, batch([b"x"])) == (NONE, 0)
            broker.kill9()
            with Client(broker.start().port) as client:
                assert [client.list_offset("new", p)[2] for p in range(8)] == [1] * 8


if __name__ == "__main__":
    cases.main("cluster", globals())
