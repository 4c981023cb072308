#!/usr/bin/env python3
"""A start finds a checkpoint that does not describe what is on the disk."""

import os
import sys
import time
from pathlib import Path

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
import checkpoint_files
import journal_dump
import tiering
import volumes
from client import batch, until, wait_log
from format_level import FORMAT_LEVEL, level_of
from test_lost_checkpoints import (
    HOUR_MS,
    create_sole_replica,
    end_offset,
    group_with,
    leave_4_behind,
    new_cluster,
    shared_files,
)

PARTITIONS = 32
MAX_TIMESTAMP = -3
PLACING = {"ottla.journal.bypass.bytes": 131072}


def crash_after_a_removal_on_a_full_disk(cluster):
    """Node 3 keeps the checkpoint of its time as the only member, without the log."""
    until("the level", lambda: all(level_of(cluster, n) == FORMAT_LEVEL for n in cluster))
    broker = cluster[3]
    cluster.create_on("busy", [3])
    cluster.create_on("t", [2])
    values = volumes.write(cluster, b"old", 3)
    assert cluster.reassign("t", [3]) == 0
    cluster.wait_replicas("t", [3])
    group = group_with(broker, len(values))
    cluster.restart(3)
    assert [one["id"] for one in checkpoint_files.read(broker.data_dir)[group]["members"]] == [3]
    broker.fault("ENOSPC write /checkpoints.")
    assert cluster.reassign("t", [4]) == 0
    until("the removal", lambda: not Path(broker.data_dir, "t-0").exists())
    cluster.kill(3)
    broker.heal()
    assert group in checkpoint_files.read(broker.data_dir)
    return group, values + volumes.write(cluster, b"new", 2)


def reassign_back(cluster, values):
    assert cluster.reassign("t", [3], node=1) == 0
    cluster.start(3)
    cluster.wait_replicas("t", [3])
    volumes.wait_equal(cluster, values + volumes.write(cluster, b"back", 1), (3,))


@cases.tag("slow")
def test_a_removed_replica_returns():
    with new_cluster() as cluster:
        _, values = crash_after_a_removal_on_a_full_disk(cluster)
        reassign_back(cluster, values)


@cases.tag("slow")
def test_a_removed_replica_returns_after_the_journal_has_advanced():
    """The journal has dropped the FORGET with its file."""
    with new_cluster() as cluster:
        group, values = crash_after_a_removal_on_a_full_disk(cluster)
        cluster.start(3)

        def advance():
            cluster.produce("busy", 0, batch([bytes(100_000)] * 6))
            frames = journal_dump.frames(cluster[3].data_dir + "/journal")
            return all(piece.group != group for frame in frames for piece in frame.pieces)

        until("a journal without the group", advance)
        cluster.stop(3)
        reassign_back(cluster, values)


def records_in(broker, group):
    return sum(checkpoint_files.next_offsets(broker.data_dir, group))


@cases.tag("slow")
def test_the_checkpoint_of_a_catch_up_was_not_synced():
    """The power failure is simulated: an append is lost unless the file is written again."""
    with new_cluster() as cluster:
        cluster.create_on("other", [4])
        values = leave_4_behind(cluster)
        broker = cluster[4]
        for node in (2, 3):  # empties the in-memory Raft log
            group = group_with(cluster[node], len(values))
            cluster.stop(node)
        cluster.start(4)
        volumes.write(cluster, b"other", 1, "other")
        group_with(broker, 1)  # from now on it appends
        path = shared_files(broker)[0]
        durable = path.read_bytes()
        broker.fault("EIO sync /checkpoints.jsonl")
        for node in (2, 3):
            cluster.start(node)
        until("the catch-up", lambda: records_in(broker, group) == len(values))
        cluster.kill(4)
        broker.overrides["checkpoint.interval.ms"] = HOUR_MS
        broker.fault("TRACE")
        cluster.start(4)
        cluster.kill(3)
        values += volumes.write(cluster, b"new", 1)
        for node in (2, 4):
            cluster.kill(node)
        if f"write {path}" not in Path(broker.trigger + ".trace").read_text():
            path.write_bytes(durable)
        broker.heal()
        for node in (3, 4):
            cluster.start(node)
        until("the records", lambda: all(v in volumes.stored(cluster[3].data_dir) for v in values))


def write_round(cluster, times_ms):
    """So many logs are synced together that their index entries stay in the checkpoints."""
    broker = cluster[1]

    def total():
        groups = checkpoint_files.shared_lines(broker.data_dir)
        return sum(records_in(broker, one) for one in groups)

    wanted = total() + PARTITIONS * len(times_ms)
    with cluster.connect() as client:
        for time_ms in times_ms:
            for partition in range(PARTITIONS):
                data = batch([bytes(5000)], timestamp_ms=time_ms)
                assert client.produce("t", partition, data)[0] == 0
    until("the checkpoints", lambda: total() == wanted)


@cases.tag("slow")
def test_a_rebuilt_time_index_keeps_its_max_timestamp():
    """The old index has one entry, the rebuilt one begins with expired timestamps."""
    now_ms = int(time.time() * 1000)
    old_ms = now_ms - 48 * HOUR_MS
    settings = {"ottla.shards": 1, "checkpoint.interval.ms": 2000}
    with tiering.single(volumes.SETTINGS | settings) as cluster:
        broker = cluster[1]
        cluster.create_topic("t", PARTITIONS, retention_ms=-1)
        write_round(cluster, [old_ms, old_ms + 1, old_ms + 2, now_ms])
        cluster.kill(1)
        cluster.start(1)
        cluster.wait_led("t", PARTITIONS)
        for partition in range(PARTITIONS):
            cluster.produce("t", partition, batch([b"x"], timestamp_ms=old_ms))
        cluster.restart(1)  # saves the indexes
        cluster.wait_led("t", PARTITIONS)
        write_round(cluster, [old_ms] * 3)
        cluster.kill(1)
        indexes = [
            Path(broker.data_dir, f"t-{log['partition']}", f"{0:020}.timeindex")
            for one in checkpoint_files.read(broker.data_dir).values()
            for log in one["partitions"]
            if "index_end" in log
        ]
        assert indexes
        indexes[0].unlink()
        cluster.start(1)
        until("the rebuilt index", lambda: indexes[0].exists() and indexes[0].stat().st_size > 0)
        cluster.kill(1)
        cluster.start(1)
        log = tiering.Log(cluster, "t", int(indexes[0].parent.name[2:]))
        assert log.offset(MAX_TIMESTAMP) == 3


def test_an_unreadable_file_is_moved_away():
    """The copy is not read while the file may return."""
    with new_cluster() as cluster:
        create_sole_replica(cluster)
        values = volumes.write(cluster, b"old", 3)
        broker = cluster[3]
        group_with(broker, len(values))
        cluster.stop(3)
        broker.fault("EIO read /checkpoints.jsonl")
        cluster.start(3)
        wait_log(broker, "It is offline and keeps its data")
        shared_files(broker)[0].rename(Path(broker.own_dir, "unreadable"))
        assert end_offset(cluster) == len(values)
        assert "is unusable" not in broker.log()


def return_older_checkpoint(cluster, node):
    """Kills the node. Its log has placed batches, so it keeps only what something confirms."""
    broker, values = cluster[node], []

    def is_placing():
        values.append(b"large-%d" % len(values) + bytes(200_000))
        cluster.produce("t", 0, batch(values[-1:]))
        return Path(broker.data_dir, "t-0", "placed").exists()

    until("placed batches", is_placing)
    group = group_with(broker, len(values))
    older = shared_files(broker)[0].read_bytes()
    values += volumes.write(cluster, b"late", 5)
    group_with(broker, len(values))
    index = checkpoint_files.read(broker.data_dir)[group]["index"]

    def has_mark():
        volumes.write(cluster, b"other", 1, "other")  # a mark waits for the next write
        frames = journal_dump.frames(broker.data_dir + "/journal")
        pieces = [piece for frame in frames for piece in frame.pieces if piece.group == group]
        return any(one.kind == journal_dump.MARK and one.index >= index for one in pieces)

    cluster.create_on("other", [node])
    until("the mark", has_mark)
    cluster.kill(node)
    for path in shared_files(broker):  # a newer one of the two would count
        path.write_bytes(older)
    return values


def test_a_sole_replica_keeps_its_records_after_an_older_checkpoint():
    with tiering.single(volumes.SETTINGS | PLACING) as cluster:
        cluster.create_topic("t")
        values = return_older_checkpoint(cluster, 1)
        cluster.start(1)
        assert tiering.Log(cluster, "t").read() == list(enumerate(values))
        wait_log(cluster[1], "The checkpoint of t-0 is older than the journal")


@cases.tag("ci")
def test_a_replica_recovers_from_the_leader_after_an_older_checkpoint():
    with new_cluster(PLACING) as cluster:
        cluster.create_on("t", [3, 2, 4])
        values = return_older_checkpoint(cluster, 3)
        cluster.start(3)
        volumes.wait_equal(cluster, values)
        cluster.give_lead("t", 0, 3)
        volumes.wait_equal(cluster, values + volumes.write(cluster, b"new", 1))


if __name__ == "__main__":
    cases.main("disk", globals())
