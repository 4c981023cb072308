#!/usr/bin/env python3
"""__consumer_offsets: what it holds stays as large as what is live in it, on every replica, and that
is known after a restart and to the next leader.
"""
import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases  # noqa: E402
from client import NONE, read_batches, wait_for  # noqa: E402
from cluster import Cluster  # noqa: E402

TOPIC = "__consumer_offsets"
SEGMENT_BYTES = 100000
PARTITIONS = 50
COMMITS = 600  # of about 3 kB each
SETTINGS = {"offsets.topic.num.partitions": 1, "offsets.topic.segment.bytes": SEGMENT_BYTES,
            "log.segment.delete.delay.ms": 100, "group.initial.rebalance.delay.ms": 0}


def commit_many(client, group, first):
    for number in range(first, first + COMMITS):
        errors = client.commit(group, {("t", part): number for part in range(PARTITIONS)})
        assert set(errors.values()) == {NONE}, errors


def assert_offsets(client, expected):
    """{group: offset in each partition}, once the coordinator is loaded."""
    parts = [("t", part) for part in range(PARTITIONS)]
    for group, offset in expected.items():
        wait_for("group %s is loaded" % group,
                 lambda g=group: client.committed(g, parts[:1])[parts[0]][1] == NONE)
        found = set(client.committed(group, parts).values())
        assert found == {(offset, NONE)}, (group, offset, found)


def size_of(broker):
    """Of the partition's segments; those that are going are named otherwise."""
    with os.scandir(os.path.join(broker.data_dir, TOPIC + "-0")) as files:
        return sum(file.stat().st_size for file in files if file.name.endswith(".log"))


def sizes(cluster):
    return {node: size_of(cluster[node]) for node in cluster}


def assert_bounded(cluster):
    """The cut that is under way, and a segment before and behind it."""
    wait_for("old segments are removed",
             lambda: max(sizes(cluster).values()) < 4 * SEGMENT_BYTES)


def test_consumer_offsets_take_no_more_than_what_is_live():
    with Cluster(3, SETTINGS) as cluster:
        cluster.create_topic("t", PARTITIONS, 3)
        with cluster.connect(1) as client:
            wait_for("a coordinator", lambda: client.find_coordinator("busy") == NONE)
        leader = cluster.wait_leader(TOPIC)
        with cluster.connect(leader) as client:
            wait_for("the coordinator is loaded", lambda: set(client.commit(
                "idle", {("t", part): 7 for part in range(PARTITIONS)}).values()) == {NONE})
            commit_many(client, "busy", 0)
            assert_bounded(cluster)
            start, end = (client.list_offset(TOPIC, 0, which)[2] for which in (-2, -1))
            assert start == 0 and end > COMMITS * PARTITIONS, "compaction keeps the offsets"
            assert read_batches(client.fetch(TOPIC, 0, start).records), "consumers read it"
        expected = {"idle": 7, "busy": COMMITS - 1}
        cluster.kill(leader)
        leader = cluster.wait_leader(TOPIC, other_than=leader)
        with cluster.connect(leader) as client:
            assert_offsets(client, expected)
            commit_many(client, "busy", COMMITS)
        expected["busy"] += COMMITS
        for node in cluster.running():
            cluster.kill(node)
        cluster.start_all()
        with cluster.connect(cluster.wait_leader(TOPIC)) as client:
            assert_offsets(client, expected)
        assert_bounded(cluster)


if __name__ == "__main__":
    cases.main("cluster", globals())
