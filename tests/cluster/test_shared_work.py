#!/usr/bin/env python3
"""Work that is as large as the stored data goes in steps, and holds up nothing else."""

import ctypes
import os
import struct
import sys
import time
from pathlib import Path

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import bulk
import cases
import metrics
import tiering
from client import NONE, batch, until, wait_for, wait_log
from cluster import Cluster
from disk_files import flip

IN_OPEN = 0x20
RETENTION = {"log.retention.check.interval.ms": 50, "log.initial.task.delay.ms": 0}


def new_cluster(count, settings):
    each = {node: metrics.listener() for node in range(1, count + 1)}
    return Cluster(count, {"ottla.shards": 1, "ottla.node.silent.ms": 4000} | settings, each)


def hour_ago_ms():
    return int(time.time() * 1000) - 3_600_000


def test_a_small_catch_up_passes_throttled_copies():
    with new_cluster(3, {"auto.leader.rebalance.enable": "false"}) as cluster:
        cluster.create_on("big", *[[1]] * 20)
        cluster.create_on("small", [1, 2])
        data = batch([bytes(50_000)])
        for partition in range(20):
            bulk.write_all(cluster, "big", partition, [data] * 10)
        bulk.start_throttled_copies(cluster, "big", 20, [1, 3], 1000)
        waiting = "ottla_catch_ups_waiting"
        until("full slots", lambda: metrics.Scrape(cluster[1]).total(waiting) >= 1)
        wait_log(cluster[1], "on node 3 waits for 16 others")
        cluster.produce("small", 0, batch([b"x"]))
        assert cluster.reassign("small", [1, 3]) == NONE
        cluster.wait_replicas("small", [1, 3])
        assert metrics.Scrape(cluster[1]).total(waiting) >= 1


def offsets_of(cluster, groups, topic):
    with cluster.connect() as client:
        wanted = [{"name": topic, "partitionIndexes": [0]}]
        found = client.call(
            "OffsetFetch", 8, groups=[{"groupId": one, "topics": wanted} for one in groups]
        )["groups"]
    return all(one["errorCode"] == NONE for one in found) and [
        one["topics"][0]["partitions"][0]["committedOffset"] for one in found
    ]


def test_a_deleted_topic_loses_its_offsets_and_its_successor_keeps_its_own():
    groups = [f"g{number}" for number in range(3000)]
    with new_cluster(
        1, {"offsets.topic.num.partitions": 1, "ottla.metrics.groups.max": 3000}
    ) as cluster:
        for topic in ("kept", "again"):
            cluster.create_topic(topic)
            bulk.commit_all(cluster, groups, topic, 7)
        with cluster.connect() as client:
            assert client.delete_topics(["again"]) == {"again": NONE}
        cluster.create_topic("again")
        assert offsets_of(cluster, groups[-10:], "again") == [-1] * 10
        bulk.commit_all(cluster, groups[:1499:-1], "again", 1)
        name = "kafka_consumergroup_current_offset"

        def stored():
            return len(metrics.Scrape(cluster[1]).values(name, topic="again"))

        until("the end of the pass", lambda: stored() == 1500)
        cluster.restart(1)
        found = until("the offsets", lambda: offsets_of(cluster, groups, "again"))
        assert found == [-1] * 1500 + [1] * 1500
        assert offsets_of(cluster, groups, "kept") == [7] * 3000


def opened_segments(folder, action):
    """The base offsets of the segments of which the action has opened a file."""
    libc = ctypes.CDLL(None)
    with open(libc.inotify_init1(os.O_NONBLOCK), "rb", buffering=0) as events:
        assert libc.inotify_add_watch(events.fileno(), bytes(folder), IN_OPEN) >= 0
        action()
        data, at, names = events.readall(), 0, set()
    while at < len(data):
        length = struct.unpack_from("I", data, at + 12)[0]
        names.add(data[at + 16 : at + 16 + length].split(b".")[0])
        at += 16 + length
    return {int(name) for name in names if name.isdigit()}


def test_a_start_opens_only_new_and_changed_segments():
    count, first_ms, entry_bytes = 100, hour_ago_ms(), 92
    with new_cluster(1, RETENTION | {"ottla.scrub.interval.ms": 0}) as cluster:
        cluster.create_topic("t", segment_ms=1)
        bulk.write_segments(cluster, "t", count, first_ms)
        folder = Path(cluster[1].data_dir, "t-0")
        summaries = folder / "segment-summaries"
        until(
            "the summaries",
            lambda: summaries.exists() and summaries.stat().st_size == (count - 1) * entry_bytes,
        )
        cluster.stop(1)
        os.truncate(folder / f"{20:020}.timeindex", 0)
        flip(summaries, 40 * entry_bytes + 30)

        def start():
            cluster.start(1)
            with cluster.connect() as client:
                client.wait_leader("t", 0)

        opened = opened_segments(folder, start)
        assert {one for one in opened if one < count - 3} == {20, 40}, opened
        with cluster.connect() as client:
            for offset in range(count):
                assert client.list_offset("t", 0, first_ms + 2 * offset)[2] == offset
        kept = int(time.time() * 1000) - first_ms + 600_000
        cluster.alter_configs(2, "t", {"retention.ms": str(kept), "retention.bytes": "1"})
        until("retention", lambda: len(list(folder.glob("*.log"))) == 1)


def test_a_sweep_goes_through_more_segments_than_a_listing_has():
    old, new = 1400, 20
    with tiering.tiered(1, {"ottla.remote.object.bytes": 1024}) as (cluster, store):
        cluster.create_topic("t", remote_storage_enable="true", segment_ms=1000, retention_ms=-1)
        for count, time_ms in ((old, hour_ago_ms()), (new, hour_ago_ms() + 3_000_000), (1, None)):
            bulk.write_all(cluster, "t", 0, [batch([bytes(900)], timestamp_ms=time_ms)] * count)
        wait_for("the uploads", lambda: len(store.files()) == old + new, 120, 0.2)
        kept = store.files()[old:]
        cluster.alter_configs(2, "t", {"retention.ms": "1800000"})
        wait_for("the sweep", lambda: store.files() == kept, 120, 0.2)


def grow_metadata(cluster, count):
    """Topics with a config of 30 kB each."""
    value = ",".join(["1000000000:1000000000"] * 1400)
    for first in range(0, count, 20):
        names = [f"large-{number}" for number in range(first, first + 20)]
        bulk.create_topics(cluster, names, leader_replication_throttled_replicas=value)
    return value


def snapshots(cluster):
    return sum(cluster[node].log().count("Wrote a metadata snapshot") for node in cluster)


def test_a_snapshot_exceeds_a_batch_and_a_part_of_one_deletes_nothing():
    settings = {"journal.size.bytes": 32 << 20, "journal.file.bytes": 1 << 20}
    with new_cluster(3, settings) as cluster:
        value = grow_metadata(cluster, 300)
        bulk.create_topics(cluster, [f"t{number}" for number in range(8)])
        for number in range(8):
            cluster.produce(f"t{number}", 0, batch([b"x"]))
        late = next(node for node in cluster if node != cluster.metadata_leader())
        cluster.stop(late)
        logs = [Path(cluster[late].data_dir, f"t{n}-0", "kept") for n in range(8)]
        for path in logs:
            path.touch()
        before, changes = snapshots(cluster), 0
        while snapshots(cluster) == before or changes < 100:
            changes += 1
            assert changes < 3000, "no snapshot"
            changed = {"leader.replication.throttled.replicas": f"{changes}:1,{value}"}
            cluster.alter_configs(2, "large-0", changed)
        folder = Path(cluster[late].data_dir, "__cluster_metadata-0")
        newest = max(folder.glob("*.log"))
        cluster.start(late, wait=False)

        def has_a_part():
            return any(one > newest and one.stat().st_size for one in folder.glob("*.log"))

        wait_for("the start of the catch-up", has_a_part, 60, 0.001)
        cluster.kill(late)
        cluster.start(late)
        for node in cluster:
            cluster.restart(node)
            with cluster.connect(node) as client:
                until("all topics", lambda c=client: len(c.metadata()) == 308)
        assert all(path.exists() for path in logs)
        assert not any("Rejected a metadata" in cluster[node].log() for node in cluster)


def test_the_longest_turn_has_a_metric_with_its_name():
    with new_cluster(1, {}) as cluster:
        cluster.create_topic("t")
        topics = [{"name": f"none-{number}"} for number in range(100_000)]
        with cluster.connect() as client:
            client.call("Metadata", 4, topics=topics, allowAutoTopicCreation=False)
        ((labels, seconds),) = metrics.Scrape(cluster[1]).select(
            "ottla_longest_job_cpu_seconds", thread="shard"
        )
        assert labels["work"] == "Metadata" and seconds > 0, (labels, seconds)


if __name__ == "__main__":
    cases.main("cluster", globals())
