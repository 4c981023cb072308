#!/usr/bin/env python3
"""Small files that a power failure has left empty, because they were never synced.

The tests empty the files of a killed broker. A directory without a topic id may be that of a
deleted topic, so its name must not decide.
"""

import os
import re
import sys
from pathlib import Path

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
import tiering
import volumes
from client import NONE, batch, until
from test_lost_checkpoints import HOUR_MS, group_with

NO_CHECKPOINT = {"checkpoint.interval.ms": HOUR_MS}


def values_of(cluster):
    return [value for _, value in tiering.Log(cluster, "t").read()]


def lose_topic_id(cluster, node, values):
    """Kills the broker when the segment has the values."""
    folder = cluster[node].data_dir
    until("the segment", lambda: all(value in volumes.stored(folder) for value in values))
    cluster.kill(node)
    Path(folder, "t-0", "partition.metadata").write_bytes(b"")


def alarms_since(broker, position):
    return re.findall(r".* (?:WARN|ERROR) .*t-0.*", broker.log()[position:])


def replace_topic_without_broker_3(cluster, replicas):
    cluster.create_on("t", replicas)
    lose_topic_id(cluster, 3, volumes.write(cluster, b"old", 5))
    assignments = [{"partitionIndex": 0, "brokerIds": replicas}]
    topic = {"name": "t", "numPartitions": -1, "replicationFactor": -1, "assignments": assignments}
    with cluster.connect(1) as client:
        assert client.delete_topics(["t"]) == {"t": NONE}
        response = client.call("CreateTopics", 7, timeoutMs=20000, topics=[topic])
        assert response["topics"][0]["errorCode"] == NONE, response


def test_a_sole_replica_does_not_adopt_a_deleted_topic():
    with volumes.new_cluster(NO_CHECKPOINT) as cluster:
        replace_topic_without_broker_3(cluster, [3])
        cluster.start(3)
        new = volumes.write(cluster, b"new", 1)
        assert values_of(cluster) == new
        (copy,) = volumes.copies(cluster, 3)
        assert b"old-4" in volumes.stored(copy)


@cases.tag("ci")
def test_a_follower_does_not_adopt_a_deleted_topic():
    with volumes.new_cluster({**NO_CHECKPOINT, "log.cleanup.policy": "compact"}) as cluster:
        replace_topic_without_broker_3(cluster, [2, 3, 4])
        new = volumes.write(cluster, b"new", 3)
        cluster.start(3)
        volumes.wait_equal(cluster, new)
        assert not volumes.copies(cluster, 3)


@cases.tag("ci")
def test_a_new_log_comes_back_from_the_journal():
    with tiering.single(volumes.SETTINGS | NO_CHECKPOINT) as cluster:
        cluster.create_topic("t")
        values = volumes.write(cluster, b"old", 5)
        lose_topic_id(cluster, 1, values)
        position = len(cluster[1].log())
        cluster.start(1)
        assert values_of(cluster) == values
        assert not alarms_since(cluster[1], position)
        assert not volumes.copies(cluster, 1)


@cases.tag("ci")
def test_placed_batches_prove_the_owner():
    """The journal only refers to them."""
    settings = {**NO_CHECKPOINT, "ottla.journal.bypass.bytes": 131072}
    with tiering.single(volumes.SETTINGS | settings) as cluster:
        cluster.create_topic("t")
        values = []

        def is_placing():
            was_ready = Path(cluster[1].data_dir, "t-0", "placed").exists()
            values.append(b"large-%d" % len(values) + bytes(200_000))
            cluster.produce("t", 0, batch(values[-1:]))
            return was_ready

        until("placed batches", is_placing)
        lose_topic_id(cluster, 1, values)
        cluster.start(1)
        assert values_of(cluster) == values


def test_empty_files_of_a_checkpointed_log_are_rebuilt_without_alarm():
    with tiering.single(volumes.SETTINGS) as cluster:
        broker = cluster[1]
        cluster.create_topic("t")
        values = [b"first", b"second"]
        for sequence, value in enumerate(values):
            cluster.produce("t", 0, batch([value], producer=(7, 0), sequence=sequence))
        group_with(broker, len(values))
        cluster.stop(1)
        folder = Path(broker.data_dir, "t-0")
        (snapshot,) = folder.glob("*.snapshot")
        snapshot.write_bytes(bytes(snapshot.stat().st_size))
        for name in ("partition.metadata", "leader-epoch-checkpoint"):
            (folder / name).write_bytes(b"")
        position = len(broker.log())
        cluster.start(1)
        assert cluster.produce("t", 0, batch(values[1:], producer=(7, 0), sequence=1)) == 1
        assert values_of(cluster) == values
        assert not alarms_since(broker, position)


if __name__ == "__main__":
    cases.main("disk", globals())
