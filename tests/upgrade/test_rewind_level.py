#!/usr/bin/env python3
"""Lost tails at format level 8: both builds move groups for each other, and read the result."""

import contextlib
import os
import shutil
import sys

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path[:0] = [os.path.join(HERE, "..", "lib"), os.path.join(HERE, "..", "cluster")]

import cases
import releases
import share
import stale_metadata
import volumes
from client import batch, until, wait_log
from steering import OFFSETS, commit, coordinator
from test_lost_tails import offset_of
from test_rewind_late_metadata import coordinate_late
from tiering import ottla
from volumes import write

TAGS = {"late_leader*": "slow"}
SETTINGS = share.SETTINGS | {
    "ottla.format.level.auto": "false",
    "offsets.topic.num.partitions": 1,
    "offsets.topic.replication.factor": 1,
    "share.coordinator.state.topic.replication.factor": 1,
    "share.coordinator.state.topic.min.isr": 1,
}


def offsets(cluster, queue):
    with coordinator(cluster) as client:
        return client.committed("g", [("t", 0)])["t", 0][0], queue.summary()["startOffset"]


def replace(cluster, node, binary):
    cluster[node].binary = binary
    cluster.restart(node)


def held_level(release):
    cluster = volumes.new_cluster(SETTINGS)
    for node in cluster:
        cluster[node].binary = release
    with cluster:
        with cluster.connect(1) as client:
            client.wait_coordinator("g")
            client.wait_coordinator(share.ANY_KEY, share.SHARE_KEY)
        for topic in (OFFSETS, share.STATE):
            cluster.reassign(topic, [1])
            cluster.wait_replicas(topic, [1], nodes=[1])
        cluster.create_on("t", [2])
        write(cluster, b"old", 3)
        queue = share.Queue(cluster, "t")
        queue.initialize(8)
        commit(cluster, "g", 8)
        replace(cluster, 1, None)
        cluster.wait_leader("t")
        moved = ottla(cluster, "cluster", "rewind")  # the release leads
        assert sorted(row["group"] for row in moved) == ["g", queue.group], moved
        replace(cluster, 1, release)
        assert offsets(cluster, queue) == (3, 3)
        cluster.kill(2)
        shutil.rmtree(cluster[2].data_dir)
        cluster[2].binary = None  # the release coordinates
        cluster.start(2)
        assert cluster.produce("t", 0, batch([b"new"] * 10)) == 0
        assert offsets(cluster, queue) == (0, 0)
        replace(cluster, 2, release)
        assert cluster.produce("t", 0, batch([b"later"])) == 10


@contextlib.contextmanager
def upgraded(release):
    """The current build on all nodes, at the release's level."""
    cluster = volumes.new_cluster(SETTINGS)
    for node in cluster:
        cluster[node].binary = release
    with cluster:
        for node in cluster:
            replace(cluster, node, None)
        cluster.wait_brokers(4)
        yield cluster


def old_event(release):
    """Groups begin after an event, at a coordinator that has not heard of it."""

    def coordinate_on(node):
        for topic in (OFFSETS, share.STATE):
            cluster.reassign(topic, [node])
            cluster.wait_replicas(topic, [node])

    with upgraded(release) as cluster:
        with cluster.connect(1) as client:
            client.wait_coordinator("g")
            client.wait_coordinator(share.ANY_KEY, share.SHARE_KEY)
        coordinate_on(1)
        cluster.create_on("t", [2])
        write(cluster, b"old", 3)
        assert ottla(cluster, "cluster", "rewind") == []
        write(cluster, b"new", 5)
        coordinate_on(3)
        queue = share.Queue(cluster, "t")
        queue.initialize(8)
        commit(cluster, "g", 8)
        coordinate_on(1)
        assert offsets(cluster, queue) == (8, 8), offsets(cluster, queue)


def late_coordinator(release):
    """The report is all that it gets, and comes before its metadata has the topic."""
    with upgraded(release) as cluster:
        cluster.create_on(OFFSETS, [2, 3, 4])
        volumes.wait_equal(cluster, [], topic=OFFSETS)
        stale_metadata.pause(cluster, [2])
        cluster.create_on("t", [3])
        write(cluster, b"kept", 3)
        commit(cluster, "g", 8)
        with coordinator(cluster) as client:  # this offset is stored without a topic id
            topics = [{"name": "t", "partitions": [{"committedOffset": 8}]}]
            client.call("OffsetCommit", 2, groupId="expiring", retentionTimeMs=10**7, topics=topics)
        coordinate_late(cluster)
        with cluster.connect(3) as client:
            client.call("RewindGroups", 0, declare=True)
        for group in ("g", "expiring"):
            wait_log(cluster[2], f"Moved consumer group {group} back from offset 8 to 3")
        assert "Created topic t " not in cluster[2].log()
        cluster.kill(2)
        cluster.start(1)
        write(cluster, b"new", 10)
        assert [offset_of(cluster, group) for group in ("g", "expiring")] == [3, 3]


def late_leader(release):
    """Its metadata lacks the topic of the offsets until the producers have gone on."""
    with upgraded(release) as cluster:
        cluster.create_on("t", [2])
        write(cluster, b"kept", 3)
        stale_metadata.pause(cluster, [2])
        cluster.create_on(OFFSETS, [3])
        commit(cluster, "g", 8)
        cluster.kill(1)
        cluster.resume(2)
        with cluster.connect(2) as client:
            client.call("RewindGroups", 0, declare=True)
            write(cluster, b"new", 10)
            assert f"Created topic {OFFSETS}" not in cluster[2].log()
            cluster.start(1)
            until("the report", lambda: not client.call("RewindGroups", 0)["isPending"])
        assert offset_of(cluster, "g") == 3


if __name__ == "__main__":
    tests = held_level, old_event, late_coordinator, late_leader
    scenarios = {one.__name__: one for one in tests}
    cases.main("upgrade", releases.for_levels(8, 8, **scenarios))
