#!/usr/bin/env python3
"""A replica whose journal has no entries or marks left must still notice a lost checkpoint.

Nodes 2 and 3 have records that node 4 lacks. If node 3 votes as if it had never had an entry, it
elects node 4.
"""

import os
import shutil
import sys
from pathlib import Path

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
import checkpoint_files
import journal_dump
import log_dirs
import tiering
import volumes
from client import STORAGE_ERROR, batch, read_batches, until, wait_log
from disk_files import flip
from faulty import Faulty
from format_level import FORMAT_LEVEL, level_of

HOUR_MS = 3600_000


def new_cluster(more=None):
    settings = {**volumes.SETTINGS, **log_dirs.SMALL, **(more or {})}
    return tiering.new_cluster(4, settings, voters=1, kind=Faulty)


def shared_files(broker):
    return [Path(broker.data_dir, "groups", name) for name in checkpoint_files.SHARED]


def group_with(broker, records):
    """Waits for a checkpoint with so many records, and returns its partition group."""
    data_dir = broker.data_dir

    def groups():
        found = checkpoint_files.shared_lines(data_dir)
        return [one for one in found if checkpoint_files.next_offsets(data_dir, one) == [records]]

    return until("a checkpoint", groups)[0]


def kinds_in_journal(broker, group):
    frames = journal_dump.frames(broker.data_dir + "/journal")
    return {piece.kind for frame in frames for piece in frame.pieces if piece.group == group}


def leave_4_behind(cluster):
    until("the level", lambda: all(level_of(cluster, n) == FORMAT_LEVEL for n in cluster))
    cluster.create_on("t", [2, 3, 4])
    values = volumes.write(cluster, b"early", 2)
    volumes.wait_equal(cluster, values)
    cluster.stop(4)
    values += volumes.write(cluster, b"late", 3)
    volumes.wait_equal(cluster, values, (2, 3))
    return values


def end_offset(cluster):
    return tiering.Log(cluster, "t").offset()


def advance_journal(cluster, group):
    """Another topic advances the journal of node 3 past the entries of the group, not its mark."""
    cluster.create_on("busy", [3])

    def advance():
        cluster.produce("busy", 0, batch([bytes(100_000)] * 6))
        return journal_dump.ENTRY not in kinds_in_journal(cluster[3], group)

    until("a journal without the entries", advance)


def stop_when_idle(cluster, values):
    advance_journal(cluster, group_with(cluster[3], len(values)))
    for node in (2, 3):
        cluster.kill(node)


def check_nothing_is_lost(cluster, values):
    cluster.start(4)

    def outcome():
        if cluster.partition(4, "t", 0)["leaderId"] in (3, 4):
            return "a leader"
        rows = volumes.run(cluster, "cluster", "recover")
        return any(row["survivor"] for row in rows) and "no leader"

    assert until("an election, or none", outcome) == "no leader"
    cluster.start(2)
    volumes.wait_equal(cluster, values + volumes.write(cluster, b"new", 1))
    assert not any(volumes.copies(cluster, node) for node in cluster)


def replace_corrupt_files_before_the_open(cluster):
    broker = cluster[3]
    for path in shared_files(broker):
        flip(path, 20)
    broker.fault("EIO read /t-0/")
    cluster.start(3)
    wait_log(broker, "Cannot open the replica of t-0")
    before = [path.stat().st_ino for path in shared_files(broker)]
    cluster.produce("busy", 0, batch([b"x"]))
    until("new files", lambda: shared_files(broker)[0].stat().st_ino != before[0])


@cases.tag("slow")
def test_corrupt_files_are_replaced_before_a_replica_opens():
    with new_cluster() as cluster:
        values = leave_4_behind(cluster)
        stop_when_idle(cluster, values)
        replace_corrupt_files_before_the_open(cluster)
        cluster[3].heal()
        with cluster.connect(3) as client:
            until("an online replica", lambda: client.fetch("t", 0, 0).error != STORAGE_ERROR)
        check_nothing_is_lost(cluster, values)


@cases.tag("slow")
def test_corrupt_files_are_replaced_by_an_earlier_process():
    with new_cluster() as cluster:
        values = leave_4_behind(cluster)
        stop_when_idle(cluster, values)
        replace_corrupt_files_before_the_open(cluster)
        cluster.kill(3)
        cluster[3].heal()
        cluster.start(3)
        check_nothing_is_lost(cluster, values)


@cases.tag("slow")
def test_both_files_are_deleted_after_a_catch_up():
    """A catch-up writes a checkpoint and no mark."""
    with new_cluster() as cluster:
        values = leave_4_behind(cluster)
        cluster.start(4)
        volumes.wait_equal(cluster, values)
        for node in (2, 4):  # empties the in-memory Raft log
            group_with(cluster[node], len(values))
            cluster.restart(node)
        cluster.kill(3)
        shutil.rmtree(cluster[3].data_dir)
        cluster[3].overrides["checkpoint.interval.ms"] = HOUR_MS
        cluster.start(3)
        volumes.wait_equal(cluster, values)
        kinds = kinds_in_journal(cluster[3], group_with(cluster[3], len(values)))
        assert not kinds & {journal_dump.ENTRY, journal_dump.MARK}
        cluster.kill(3)
        for path in shared_files(cluster[3]):
            path.unlink()
        cluster.start(3)
        wait_log(cluster[3], "The checkpoint of t-0 is unusable")
        volumes.wait_equal(cluster, values + volumes.write(cluster, b"new", 1))


def lose_checkpoint_of_sole_replica(cluster, count):
    """The idle replica of node 3 starts with its log, but without a checkpoint or entries."""
    broker = cluster[3]
    group = group_with(broker, count)
    advance_journal(cluster, group)
    cluster.stop(3)
    for path in shared_files(broker):
        path.unlink()
    broker.overrides["checkpoint.interval.ms"] = HOUR_MS
    cluster.start(3)
    wait_log(broker, "The checkpoint of t-0 is unusable")


def create_sole_replica(cluster):
    until("the level", lambda: all(level_of(cluster, n) == FORMAT_LEVEL for n in cluster))
    cluster.create_on("t", [3])


@cases.tag("slow")
def test_a_sole_replica_is_killed_after_a_lost_checkpoint():
    """A journal that starts at index 1 again must not pass for the whole replica."""
    with new_cluster({"ottla.journal.bypass.bytes": 131072}) as cluster:
        create_sole_replica(cluster)
        values = []

        def is_placing():
            values.append(b"large-%d" % len(values))
            cluster.produce("t", 0, batch([values[-1] + bytes(200_000)]))
            return Path(cluster[3].data_dir, "t-0", "placed").exists()

        until("placed batches", is_placing)
        values += volumes.write(cluster, b"old", 5)
        lose_checkpoint_of_sole_replica(cluster, len(values))
        values += volumes.write(cluster, b"new", 1)
        cluster.kill(3)
        cluster.start(3)
        assert end_offset(cluster) == len(values)
        cluster.stop(3)
        assert all(value in volumes.stored(cluster[3].data_dir) for value in values)


@cases.tag("slow")
def test_a_sole_replica_has_entries_but_no_mark():
    """Its journal has dropped the mark before these entries."""
    with new_cluster() as cluster:
        create_sole_replica(cluster)
        values = volumes.write(cluster, b"old", 3)
        advance_journal(cluster, group_with(cluster[3], len(values)))
        cluster[3].overrides["checkpoint.interval.ms"] = HOUR_MS
        cluster.restart(3)
        values += volumes.write(cluster, b"new", 2)
        cluster.kill(3)
        for path in shared_files(cluster[3]):
            path.unlink()
        cluster.start(3)
        assert end_offset(cluster) == len(values)


@cases.tag("slow")
def test_a_sole_replica_is_being_reassigned():
    """It cannot know whether the new replica has become the voter, so it needs an unclean election.
    That must not prefer the empty replica."""
    with new_cluster() as cluster:
        create_sole_replica(cluster)
        values = volumes.write(cluster, b"old", 5)
        cluster.stop(4)
        assert cluster.reassign("t", [4]) == 0
        wait_log(cluster[3], "The ISR of t-0 is now 3")
        lose_checkpoint_of_sole_replica(cluster, len(values))
        cluster.start(4)

        def survivors():
            rows = volumes.run(cluster, "cluster", "recover")
            return [row["survivor"] for row in rows if row["survivor"]]

        assert until("a survivor", survivors) == [3]
        volumes.run(cluster, "cluster", "recover", "--accept-loss")
        cluster.wait_replicas("t", [4])
        assert tiering.Log(cluster, "t").read() == list(enumerate(values))


def lose_checkpoint_in_a_reassignment(size):
    """Small batches are only in the journal, as after a power failure. Large ones bypass it."""
    with new_cluster({"ottla.journal.bypass.bytes": 131072}) as cluster:
        create_sole_replica(cluster)
        broker = cluster[3]
        values = volumes.write(cluster, b"old", 5)
        cluster.stop(4)
        assert cluster.reassign("t", [4]) == 0
        wait_log(broker, "The ISR of t-0 is now 3")
        group_with(broker, len(values))
        broker.overrides["checkpoint.interval.ms"] = HOUR_MS
        cluster.restart(3)
        (segment,) = Path(broker.data_dir, "t-0").glob("*.log")
        synced_bytes = segment.stat().st_size
        for number in range(12):
            values.append(b"late-%d" % number + bytes(size))
            cluster.produce("t", 0, batch([values[-1]]))
        cluster.kill(3)
        assert Path(broker.data_dir, "t-0", "placed").exists() == (size > 0)
        if size == 0:
            os.truncate(segment, synced_bytes)
        for path in shared_files(broker):
            path.unlink()
        cluster.start(3)
        wait_log(broker, "The checkpoint of t-0 is unusable")
        cluster.start(4)
        until("a survivor", lambda: volumes.run(cluster, "cluster", "recover")[0]["survivor"])
        volumes.run(cluster, "cluster", "recover", "--accept-loss")
        cluster.wait_replicas("t", [4])
        served = [value for _, value in tiering.Log(cluster, "t").read()]
        assert len(served) >= 5 and served == values[: len(served)]
        files = Path(broker.data_dir).glob("diverged/stray.*/group.*/0.uncommitted")
        batches = [one for path in files for one in read_batches(path.read_bytes())]
        kept = {value for one in batches for value in one.values}
        missing = [value[:7] for value in values[len(served) :] if value not in kept]
        assert not missing, missing


@cases.tag("slow")
def test_a_sole_replica_in_a_reassignment_keeps_the_records_of_its_journal():
    lose_checkpoint_in_a_reassignment(0)


@cases.tag("slow")
def test_a_sole_replica_in_a_reassignment_keeps_large_batches():
    lose_checkpoint_in_a_reassignment(200_000)


if __name__ == "__main__":
    cases.main("disk", globals())
