#!/usr/bin/env python3
"""The scrubber finds corruption that no consumer reads, at a bounded rate and across restarts."""

import functools
import json
import os
import random
import sys
import time
from pathlib import Path

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
import delayed
import tiering
from client import batch, until, wait_log
from cluster import log_bytes
from commands import run_ottla
from disk_files import flip
from log_files import wait_written
from known_data import batch_positions, files
from tiering import metric

RATE, INTERVAL = "ottla.scrub.max.bytes.per.second", "ottla.scrub.interval.ms"
FAST = {RATE: 1 << 30, "ottla.shards": 3}
BROKER = 4


def new_cluster(count, settings=None):
    return tiering.new_cluster(
        count, {"remote.log.storage.system.enable": "false", **FAST, **(settings or {})}
    )


def scrub(cluster, *words, status=0):
    done = run_ottla("scrub", *words, "--json", "-b", cluster.bootstrap, status=status)
    return json.loads(done.stdout)


@functools.cache
def batch_of(size):
    return batch([b"x" * size])


def fill(cluster, topic, sizes):
    """Returns when the files of all replicas have a batch for each size."""
    cluster.create_topic(topic, segment_bytes=1 << 20)
    batches = [batch_of(size) for size in sizes]
    for data in batches:
        cluster.produce(topic, 0, data)
    for broker in cluster.nodes.values():
        wait_written(broker, topic)
    return sum(map(len, batches))


@cases.tag("slow")
def test_a_discarded_replica_wakes_its_quiesced_leader():
    with new_cluster(3) as cluster:
        fill(cluster, "t", [100] * 3)
        cluster.give_lead("t", 0, 2)
        data_dir = cluster[1].data_dir
        good = log_bytes(data_dir, "t", 0)
        (path,) = files(cluster[1], "t-0", ".log")
        os.link(path, f"{data_dir}/link")  # rules out a repair in place
        flip(path, 100)
        until("quiescence", lambda: metric(cluster, "ottla_raft_quiesced_groups") == 3)
        scrub(cluster, "start")
        wait_log(cluster[1], "No local data for t-0")
        until("the copy", lambda: log_bytes(data_dir, "t", 0) == good)


def test_every_corrupt_batch_is_found():
    chance = random.Random(OPTIONS.seed)
    with new_cluster(1) as cluster:
        sizes = [chance.randrange(1, chance.choice((99, 9000, 200000))) for _ in range(40)]
        total = sum(fill(cluster, topic, [700000, *sizes, 700000]) for topic in "abc")
        cluster.restart(1)
        (row,) = scrub(cluster, "start", "--wait")
        assert total <= row["read_bytes"] < 2 * total and row["state"] == "idle"
        flips = 0
        for path in (path for topic in "abc" for path in files(cluster[1], topic + "-0", ".log")):
            bounds = [*batch_positions(path), os.path.getsize(path)]
            for number in range(len(bounds) - 2, -1, -chance.randrange(3, 9)):
                flip(path, chance.randrange(*bounds[number : number + 2]), chance.randrange(8))
                flips += 1
        for _ in range(2):  # known ranges count again
            (row,) = scrub(cluster, "start", "--wait", status=1)
            assert (row["corrupt_ranges"], row["errors"]) == (flips, 0), (row, flips)
        until("the gauge", lambda: metric(cluster, "ottla_corrupt_partition_groups") == 3)
        missing = files(cluster[1], "b-0", ".log")[0]
        os.remove(missing)
        (row,) = scrub(cluster, "start", "--wait", status=1)
        assert missing in row["problem"] and metric(cluster, "ottla_scrub_errors") == 1
        assert "ottla.remote.url" in tiering.ottla(cluster, "scrub", "start", "--remote", status=1)


def test_the_schedule_repairs_replicas_that_nobody_reads():
    with new_cluster(3, {INTERVAL: 200}) as cluster:
        fill(cluster, "cold", [50000] * 30)
        paths = {node: Path(files(cluster[node], "cold-0", ".log")[0]) for node in cluster}
        good = {node: path.read_bytes() for node, path in paths.items()}
        for node, path in paths.items():
            flip(path, 250000 * node)
        for node, path in paths.items():
            until("the repair", lambda n=node, p=path: p.read_bytes() == good[n])


def test_the_rate_is_bounded_and_a_pass_survives_a_restart():
    with new_cluster(1, {RATE: 0}) as cluster:
        total = sum(fill(cluster, topic, [50000] * 20) for topic in "abc")
        (row,) = scrub(cluster, "start", "--wait", status=1)
        assert (row["state"], row["read_bytes"], row["age_seconds"]) == ("paused", 0, None)
        checkpoint = Path(cluster[1].data_dir, "scrub.checkpoint")
        until("the checkpoint", checkpoint.exists)
        cluster.restart(1)
        assert scrub(cluster, "status")[0]["state"] == "interrupted"
        cluster.alter_configs(BROKER, "", {INTERVAL: "1"})
        wait_log(cluster[1], "Resuming a scrub")
        start = time.monotonic()
        cluster.alter_configs(BROKER, "1", {INTERVAL: "0", RATE: str(total)})
        wait_log(cluster[1], "The scrub is complete")
        assert time.monotonic() - start > 0.9  # a slow machine only adds to it
        assert metric(cluster, "ottla_scrub_read_bytes_total") >= total
        assert metric(cluster, "ottla_scrub_age_seconds") < time.monotonic() - start
        until("the time of completion", lambda: any(checkpoint.read_bytes()[10:18]))
        cluster.restart(1)
        (row,) = scrub(cluster, "status")
        assert row["age_seconds"] is not None and row["read_bytes"] >= total
        flip(checkpoint, 12)
        cluster.restart(1)
        assert scrub(cluster, "status")[0]["age_seconds"] is None


def test_remote_segments_are_read_on_request():
    with tiering.tiered(1, FAST) as (cluster, store):
        tiering.Log.create(cluster, "events").fill(100).wait_remote(60)
        scrub(cluster, "start", "--remote", "--wait")
        corrupt, missing = store.files("events")[:2]
        flip(corrupt, 100)
        missing.unlink()
        scrub(cluster, "start", "--wait")
        (row,) = scrub(cluster, "start", "--remote", "--wait", status=1)
        assert row["errors"] == 2 and missing.name in row["problem"]
        wait_log(cluster[1], corrupt.name)


@cases.tag("slow")
def test_compaction_retention_and_deletion_are_no_findings():
    settings = {
        INTERVAL: 1,
        "log.cleaner.backoff.ms": 10,
        "log.initial.task.delay.ms": 0,
        "log.retention.check.interval.ms": 10,
    }
    topics = {
        "compacted": {"cleanup_policy": "compact", "min_cleanable_dirty_ratio": 0.01},
        "short": {"retention_bytes": 2 << 20},
    }
    records = [(b"x" * (20000 if key % 9 else 150000), [], b"%d" % key) for key in range(70)]
    batches = [delayed.batch([record]) for record in records]
    with new_cluster(1, settings) as cluster:
        for turn in range(2):
            for topic, configs in topics.items():
                cluster.create_topic(topic, segment_bytes=1 << 20, **configs)
            for data in batches * 3:
                for topic in topics:
                    cluster.produce(topic, 0, data)
            until("a pass", lambda: metric(cluster, "ottla_scrub_read_bytes_total") > 5 << 20)
            (cluster.kill if turn % 2 else cluster.stop)(1)
            cluster.start(1)
            tiering.ottla(cluster, "topic", "delete", *topics)
        log = cluster[1].log()
        assert "Compacted compacted-0" in log
        assert "Cannot verify" not in log and "is corrupt" not in log


OPTIONS = None
if __name__ == "__main__":
    cases.main("disk", globals())
