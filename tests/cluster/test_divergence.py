#!/usr/bin/env python3
"""Replicas do not differ in silence: after volume snapshots, in a scrub, or by a wrong clock."""

import os
import shutil
import struct
import sys
from pathlib import Path

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
import checkpoint_files
import tiering
from client import batch, until, wait_log
from disk_files import with_checksums
from faulty import HeldClock
from tiering import metric
from volumes import (
    SETTINGS,
    copies,
    new_cluster,
    roll_back_majority,
    run,
    stored,
    stored_values,
    wait_equal,
    write,
)

DAY_MS = 86400 * 1000
CLEANING = {
    "log.initial.task.delay.ms": 0,
    "log.retention.check.interval.ms": 100,
    "log.cleaner.backoff.ms": 20,
}
TOMBSTONE = b"\x14\0\0\0\x08gone\x01\0"  # a record with that key and a null value


def wall_clock(cluster, *nodes):
    """Returns a function that sets the offset of these nodes' wall clocks."""
    clock = HeldClock()
    for node in nodes:
        cluster[node].env = {**cluster[node].env, **clock.env}

    def set_offset(offset_ms):
        with open(clock.path, "r+b") as file:
            file.write(struct.pack("=q", offset_ms))

    return set_offset


def test_the_newest_snapshot_starts_last():
    cluster = new_cluster()
    set_offset = wall_clock(cluster, *cluster)

    def raise_the_epoch():
        for node in (2, 3, 4, 2, 4):
            cluster.give_lead("t", 0, node)
        set_offset(600000)  # a restore takes time

    with cluster:
        lost = roll_back_majority(cluster, raise_the_epoch)
        acked = write(cluster, b"new", 8)
        cluster.start(4)
        wait_equal(cluster, acked)
        cluster.give_lead("t", 0, 4)
        wait_equal(cluster, acked + write(cluster, b"last", 1))
        (copy,) = copies(cluster, 4)
        assert set(lost) <= stored_values(copy)
        assert not set(lost) & stored_values(cluster[4].data_dir)
        wait_log(cluster[4], f"Moving the diverged replica of t-0 to {copy}")
        cluster.restart(4)
        until("the metric", lambda: metric(cluster, "ottla_diverged_copies") == 1)
        until("the finding", lambda: "'diverged'" in str(run(cluster, "doctor")))
        shutil.rmtree(copy)
        until("the metric", lambda: metric(cluster, "ottla_diverged_copies") == 0)


def alter_value(cluster, node, value):
    """Gives a stopped replica another valid batch at the same offset, Raft index and term."""
    cluster.stop(node)
    (path,) = Path(cluster[node].data_dir).glob("t-0/*.log")
    path.write_bytes(with_checksums(path.read_bytes().replace(value, value.upper())))
    checkpoint_files.forget_checksums(cluster[node].data_dir)


def test_equal_terms_with_other_content_and_the_limit_of_copies():
    with new_cluster() as cluster:
        cluster.create_on("t", [2, 3, 4])
        values = write(cluster, b"value", 3)
        for count in range(4):
            wait_equal(cluster, values)
            assert len(copies(cluster, 4)) == count
            alter_value(cluster, 4, values[-1])
            cluster.start(4)
        wait_log(cluster[4], "Cannot move the diverged replica")
        wait_equal(cluster, write(cluster, b"more", 1), (2, 3))
        assert metric(cluster, "ottla_diverged_partition_groups") == 1
        with cluster.connect(4) as client:
            assert client.produce("t", 0, batch([b"x"]))[0] != 0
        shutil.rmtree(copies(cluster, 4)[1])
        wait_equal(cluster, values)
        assert [b"VALUE-2" in stored(copy) for copy in copies(cluster, 4)] == [True] * 3


def scrub_problems(cluster):
    return [row["problem"] for row in run(cluster, "scrub", "start", "--wait") if row["errors"]]


def test_the_scrubber_replaces_only_the_minority():
    with new_cluster({"ottla.node.silent.ms": 3000}) as cluster:
        cluster.create_on("t", [2, 3, 4])
        values = write(cluster, b"value", 5)
        wait_equal(cluster, values)
        alter_value(cluster, 4, values[2])
        cluster.start(4)
        for leader, findings in ((4, 2), (2, 1)):
            assert not any(copies(cluster, node) for node in cluster)
            cluster.give_lead("t", 0, leader)
            (last,) = write(cluster, b"led by %d" % leader, 1)
            for node in (2, 3, 4):
                until("the record", lambda n=node, v=last: v in stored(cluster[n].data_dir))
            problems = scrub_problems(cluster)
            assert ["offset 2 differs" in one for one in problems] == [True] * findings, problems
        wait_equal(cluster, values)
        assert b"VALUE-2" in stored(copies(cluster, 4)[0]) and not scrub_problems(cluster)


def test_replicas_that_clean_differently_are_equal():
    with tiering.directory() as store:
        cluster = tiering.new_cluster(
            3,
            {**SETTINGS, **store.settings, **CLEANING, "remote.log.storage.system.enable": "true"},
        )
        cluster[2].overrides.update(
            {"log.cleaner.threads": 0, "log.retention.check.interval.ms": DAY_MS}
        )
        cluster[3].overrides["log.roll.ms"] = 20
        with cluster:
            cluster.create_topic("compacted", cleanup_policy="compact", max_compaction_lag_ms=50)
            cluster.create_topic("trimmed", retention_bytes=500)
            tiering.Log.create(cluster, "tiered").fill(100).wait_remote(60)
            for number in range(30):
                for topic in ("compacted", "trimmed"):
                    cluster.produce(topic, 0, batch([b"a", b"b"], key=b"%d" % (number % 7)))
            wait_log(cluster[1], "Compacted compacted-0")
            for leader in cluster:
                for topic in ("compacted", "trimmed", "tiered"):
                    cluster.give_lead(topic, 0, leader)
                assert not scrub_problems(cluster)
                cluster.restart(leader % 3 + 1)
                cluster.wait_brokers(3)
            assert not any("differs" in cluster[node].log_tail(10000) for node in cluster)


def test_the_clock_of_a_follower_deletes_nothing():
    with tiering.directory() as store:
        cluster = tiering.new_cluster(
            3,
            {
                **SETTINGS,
                **store.settings,
                **CLEANING,
                "remote.log.storage.system.enable": "true",
                "ottla.node.silent.ms": 5000,
            },
        )
        set_offset = wall_clock(cluster, 3)
        with cluster:
            cluster.create_topic("t")
            cluster.create_topic("short", retention_ms=1)
            cluster.create_topic("keyed", cleanup_policy="compact", max_compaction_lag_ms=50)
            tiered = tiering.Log.create(
                cluster, "tiered", local_retention_ms=DAY_MS, local_retention_bytes=-2
            )
            for topic in ("t", "short", "keyed", "tiered"):
                cluster.give_lead(topic, 0, 1)
            values = write(cluster, b"value", 3)
            tiered.fill(100)
            cluster.produce("keyed", 0, batch([b""], records=TOMBSTONE))
            write(cluster, b"value", 1, "keyed")
            wait_equal(cluster, values, (1, 2, 3))
            wait_log(cluster[3], "Compacted keyed-0")
            until("an upload", lambda: len(store.files("tiered")) > 2)
            set_offset(30 * DAY_MS)
            for _ in range(4):  # each round shows that the follower's retention has run
                offset = cluster.produce("short", 0, batch([b"x"]))
                segment = Path(cluster[3].data_dir, "short-0", f"{offset + 1:020}.log")
                until("the expiry", segment.exists)
            folder = cluster[3].data_dir
            kept = (
                stored_values(folder),
                b"gone" in stored(folder, "keyed"),
                tiered.local_start(3),
            )
            assert kept == (set(values), True, 0), kept


if __name__ == "__main__":
    cases.main("cluster", globals())
