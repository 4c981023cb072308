#!/usr/bin/env python3
"""A replica proves what it holds: it notices valid files with other records than it has
acknowledged, and it serves what it can prove in spite of damage."""

import os
import shutil
import sys
from pathlib import Path

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
import checkpoint_files
import tiering
import volumes
from client import STORAGE_ERROR, batch, until, wait_log
from disk_files import flip
from test_corruption import FRAME, record_frames
from test_journal_device import DIRS, declare_lost
from test_lost_checkpoints import check_nothing_is_lost, new_cluster, shared_files
from test_stale_checkpoints import PLACING

SEGMENT = "00000000000000000000.log"
NO_CHECKPOINT = {"checkpoint.interval.ms": 3600_000}


def write_twins(cluster):
    """Two topics, whose logs differ only in their values."""
    for topic in ("t", "u"):
        cluster.create_on(topic, [1])
        wait_stored(cluster[1], topic, volumes.write(cluster, topic.encode(), 3, topic)[-1])


def wait_stored(broker, topic, value):
    until("the log's file", lambda: value in volumes.stored(broker.data_dir, topic))


def misplace_segment(broker):
    shutil.copy(Path(broker.data_dir, "u-0", SEGMENT), Path(broker.data_dir, "t-0", SEGMENT))


def check_is_offline(cluster, reason):
    cluster.start(1)
    wait_log(cluster[1], reason)
    with cluster.connect(1) as client:
        until("an offline replica", lambda: client.fetch("t", 0, 0).error == STORAGE_ERROR)
    volumes.write(cluster, b"more", 1, "u")
    cluster.stop(1)


def test_a_sole_replica_has_the_segment_of_another_topic():
    with tiering.single(volumes.SETTINGS) as cluster:
        write_twins(cluster)
        cluster.stop(1)
        misplace_segment(cluster[1])
        check_is_offline(cluster, "its checkpoint was written for another batch")


def test_a_replay_finds_another_batch():
    with tiering.single(volumes.SETTINGS | NO_CHECKPOINT) as cluster:
        write_twins(cluster)
        cluster.kill(1)
        misplace_segment(cluster[1])
        for _ in range(2):
            check_is_offline(cluster, "has another batch at offset 2")


def shorten_node_4(cluster):
    """Its checkpoint has the Raft index of eight records, and the log of the first three."""
    cluster.create_on("t", [4, 2, 3])
    cluster.alter_configs(2, "t", {"cleanup.policy": "compact"})
    values = volumes.write(cluster, b"early", 3)
    volumes.wait_equal(cluster, values)
    volumes.snapshot(cluster, 4)
    cluster.start(4)
    values += volumes.write(cluster, b"late", 5)
    volumes.wait_equal(cluster, values)
    cluster.stop(4)
    data_dir, old_dir = cluster[4].data_dir, cluster[4].data_dir + ".snapshot"
    group = max(checkpoint_files.read(data_dir))
    logs = checkpoint_files.read(old_dir)[group]["partitions"]
    checkpoint = checkpoint_files.read(data_dir)[group] | {"partitions": logs}
    checkpoint_files.write(checkpoint_files.split(data_dir)[group], checkpoint)
    shutil.rmtree(Path(data_dir, "t-0"))
    shutil.copytree(Path(old_dir, "t-0"), Path(data_dir, "t-0"))
    return values


def test_an_idle_follower_has_a_shorter_log():
    with volumes.new_cluster() as cluster:
        values = shorten_node_4(cluster)
        cluster.start(4)
        volumes.wait_equal(cluster, values)
        wait_log(cluster[4], "differs from that of its leader")


def swap_disk(cluster, node, keep_as, take=None):
    data_dir = cluster[node].data_dir
    cluster.stop(node)
    os.rename(data_dir, f"{data_dir}.{keep_as}")
    if take is not None:
        os.rename(f"{data_dir}.{take}", data_dir)


def test_a_disk_that_was_absent_elects_nobody():
    """Node 3 has acknowledged the late records on another disk, and node 4 lacks them."""
    with new_cluster() as cluster:
        cluster.create_on("t", [2, 3, 4])
        values = volumes.write(cluster, b"early", 2)
        swap_disk(cluster, 3, "own")
        cluster.start(3)
        volumes.wait_equal(cluster, values)
        cluster.stop(4)
        values += volumes.write(cluster, b"late", 3)
        cluster.kill(2)
        swap_disk(cluster, 3, "other", "own")
        cluster.start(3)
        check_nothing_is_lost(cluster, values)


def test_an_unclean_election_prefers_acknowledged_records_to_a_longer_tail():
    """Node 3 has continued alone, and then loses its journal."""
    cluster = new_cluster()
    journals = cluster[3].overrides[DIRS] = cluster[3].data_dir + ".journals"
    with cluster:
        cluster.create_on("t", [2, 3])
        values = volumes.write(cluster, b"early", 2)
        cluster.pause(1)
        cluster.kill(3)
        with cluster.connect(2) as client:
            data = [{"index": 0, "records": batch([b"unacknowledged"] * 20)}]
            topics = [{"name": "t", "partitionData": data}]
            client.call("Produce", 9, acks=-1, timeoutMs=300, topicData=topics)
        cluster.kill(2)
        cluster.resume(1)
        cluster.start(3)
        values += volumes.write(cluster, b"late", 3)
        cluster.stop(3)
        shutil.rmtree(journals)
        assert declare_lost(cluster[3]) == 1
        for node in (2, 3):
            cluster.start(node)
        cluster.wait_brokers(4)
        tiering.ottla(cluster, "cluster", "recover", "--accept-loss")
        volumes.wait_equal(cluster, values, (2, 3))


def test_a_topic_is_created_after_the_journal_was_repaired():
    """The journal still has the corrupt frame at the next start."""
    with new_cluster() as cluster:
        cluster.create_on("t", [2, 3, 4])
        values = volumes.write(cluster, b"old", 20)
        cluster.kill(3)
        frames = record_frames(cluster[3])
        _, path, position = frames[len(frames) // 2]
        flip(path, position + FRAME.size + 8)
        cluster.start(3)
        wait_log(cluster[3], "takes all partitions offline")
        volumes.wait_equal(cluster, values)
        cluster.create_on("sole", [3])
        values = volumes.write(cluster, b"new", 2, "sole")
        cluster.kill(3)
        cluster.start(3)
        assert tiering.Log(cluster, "sole").read() == list(enumerate(values))


def test_a_crash_leaves_holes_and_the_checkpoint_is_lost():
    """Large batches are placed in the segment at once, and the journal has the small ones."""
    with tiering.single(volumes.SETTINGS | NO_CHECKPOINT | PLACING) as cluster:
        broker, values = cluster[1], []
        cluster.create_topic("t")
        values += volumes.write(cluster, b"first", 1)
        cluster.restart(1)

        def has_hole():
            for value in (b"small-%d" % len(values), b"large-%d" % len(values) + bytes(200_000)):
                values.append(value)
                cluster.produce("t", 0, batch([value]))
            cluster.pause(1)
            data = volumes.stored(broker.data_dir)
            if values[-1] in data and values[-2] not in data:
                return True
            cluster.resume(1)
            return False

        until("a hole in the segment", has_hole)
        cluster.kill(1)
        for path in shared_files(broker):
            path.unlink()
        cluster.start(1)
        assert tiering.Log(cluster, "t").read() == list(enumerate(values))


if __name__ == "__main__":
    cases.main("disk", globals())
