#!/usr/bin/env python3
"""Lost tails at format level 8: both builds move groups for each other, and read the result."""

import os
import shutil
import sys

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path[:0] = [os.path.join(HERE, "..", "lib")]

import cases
import releases
import share
import volumes
from client import batch
from steering import OFFSETS, commit, coordinator
from tiering import ottla
from volumes import write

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


if __name__ == "__main__":
    cases.main("upgrade", releases.for_levels(8, 8, held_level=held_level))
