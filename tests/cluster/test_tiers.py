#!/usr/bin/env python3
"""Tiered storage on the directory store."""

import os
import random
import shutil
import subprocess
import sys
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
import share
import wire
from client import STORAGE_ERROR, Tail, batch, read_batches, until, wait_log
from http_api import Api
from kcat import kcat
from mirroring import Mirror
from ottla import BINARY
from tiering import (
    EARLIEST,
    EARLIEST_LOCAL,
    LATEST_TIERED,
    MAX_TIME,
    PENDING_UPLOAD,
    TIERED,
    Log,
    directory,
    metric,
    new_cluster,
    numbered,
    share_queue,
    tiered,
)
from transactional import TransactionalProducer

OUT_OF_RANGE, INVALID_CONFIG = 1, 40
BATCH_BYTES = len(batch([value for _, value in numbered(0, 5)]))
SEGMENT = (".log", ".chunks")


def test_consumers_and_the_api_read_through_both_tiers():
    with tiered() as (cluster, store):
        log = Log.create(cluster, "t").fill(110).wait_remote(100)
        assert [log.offset(one) for one in (EARLIEST, LATEST_TIERED, PENDING_UPLOAD)] == [
            0,
            99,
            100,
        ]
        until("the files are gone", lambda: log.local_start(1) == 100)
        cluster.kill(1)
        cluster.start(1)
        assert log.read(33, max_bytes=1) == numbered(33, 110)
        assert [int(one) for one in kcat(cluster.bootstrap, "-C", "-t", "t", "-e", "-q")] == list(
            range(110)
        )
        api = Api(cluster[1])
        assert len(api.read_all("t")) == 110
        assert (
            api.get("/topics/t")["remote_size_bytes"]
            == 20 * BATCH_BYTES
            == metric(cluster, "ottla_remote_size_bytes")
        )
        dump = subprocess.check_output(
            [BINARY, "kafka-dump-log", "--files", store.files()[0]], text=True
        )
        assert "baseOffset: 15 lastOffset: 19" in dump
        with cluster.connect() as client:
            client.delete_topics(["t"])
        assert Log.create(cluster, "t").fill(5).read() == numbered(0, 5)
        until("the objects are gone", lambda: not store.files(suffix=SEGMENT))


def test_delete_records_and_retention_remove_objects_and_no_more():
    with tiered() as (cluster, store):
        log = Log.create(cluster, "t", local_retention_bytes=6000).fill(210).wait_remote(120)
        # An upload right after a restart may split a segment, which would change the counts below.
        until("ten segments are uploaded", lambda: log.offset(LATEST_TIERED) == 199)
        with cluster.connect() as client:
            assert client.delete_records("t", 0, 43) == (43, 0)
        cluster.kill(1)
        cluster.start(1)
        assert log.read() == numbered(43, 210)
        with cluster.connect() as client:
            assert log.fetch(client, 42)["errorCode"] == OUT_OF_RANGE
        until("two segments are gone", lambda: len(store.files()) == 8)
        log.alter(retention_bytes=22 * BATCH_BYTES)  # data in both tiers counts once
        until("three more are gone", lambda: len(store.files()) <= 5)
        assert log.read() == numbered(100, 210)
        log.alter(retention_ms=1)
        until(
            "all are gone", lambda: not store.files(suffix=SEGMENT) and log.offset(EARLIEST) == 210
        )
        log.alter(retention_ms=-1, local_retention_bytes=1)
        # The last segment starts at 250, or at 240 if the expired one has not rolled yet.
        assert log.fill(260).wait_remote(240).read() == numbered(210, 260)


def test_turning_tiers_off_needs_consent_and_keeps_local_data():
    with tiered() as (cluster, store), cluster.connect() as client:
        log = Log.create(cluster, "t").fill(50).wait_remote(40)
        response = client.call(
            "AlterConfigs", 1, resources=[{"resourceType": 2, "resourceName": "t"}]
        )
        assert response["responses"][0]["errorCode"] == INVALID_CONFIG
        for wrong in (
            {"cleanup.policy": "compact"},
            {"local.retention.ms": -1},
            {"ottla.restore.source": "x"},
        ):
            assert client.create_topics([("u", 1, {"remote.storage.enable": "true", **wrong})]) == {
                "u": INVALID_CONFIG
            }
        log.alter(remote_log_copy_disable="true", local_retention_bytes=-2)
        log.fill(90)
        lagging = Log.create(
            cluster,
            "lag",
            local_retention_bytes=-2,
            remote_copy_lag_ms=-1,
            remote_copy_lag_bytes=3000,
        ).fill(90)
        Log.create(cluster, "witness").fill(90).wait_remote(80)
        until("the lagging upload", lambda: lagging.offset(LATEST_TIERED) == 39)
        assert log.offset(LATEST_TIERED) == 39 and log.read() == numbered(0, 90)
        log.alter(remote_storage_enable="false", remote_log_delete_on_disable="true")
        until("the objects are gone", lambda: not store.files("t-"))
        assert log.offset(LATEST_TIERED) == -1 and log.read() == numbered(40, 90)
        log.alter(remote_log_copy_disable="false", **TIERED)
        assert log.wait_remote(80).read() == numbered(40, 90)


def test_search_by_time_matches_a_scan():
    draw, now = random.Random(OPTIONS.seed), int(time.time() * 1000)  # noqa: F821
    times = {offset: now - draw.randrange(1, 10000) for offset in range(0, 200, 5)}
    times[120] = now + 1000000  # must not keep its segment on the disk
    with tiered() as (cluster, _), cluster.connect() as client:
        log = Log.create(cluster, "t", local_retention_bytes=-2, local_retention_ms=1)
        log.fill(200, times.get).wait_remote(200)
        for start in (0, 52):
            client.delete_records("t", 0, start)
            for wanted in [0, *times.values(), now + 1000001]:
                later = (offset for offset in range(start, 200) if times[offset // 5 * 5] >= wanted)
                assert log.offset(wanted) == next(later, -1), (start, wanted)
            assert log.offset(MAX_TIME) == 120


def test_aborted_records_stay_hidden_across_segments_and_tiers():
    with tiered() as (cluster, _), cluster.connect() as client:
        log = Log.create(cluster, "t").fill(30)
        long, short = TransactionalProducer(client, "long"), TransactionalProducer(client, "short")
        expected = numbered(0, 30)
        for i in range(12):
            long.send("t", 0, [b"aborted" * 30])
            offset = short.send("t", 0, [b"short" * 40])
            short.end(i % 2 == 0)
            expected += [(offset, b"short" * 40)] if i % 2 == 0 else []
        log.wait_remote(20)
        assert log.offset(LATEST_TIERED) == 19, "an open transaction was uploaded"
        long.end(False)
        expected.append((long.send("t", 0, [b"committed"]), b"committed"))
        long.end(True)
        log.wait_remote(50)
        for start in range(25, log.offset(), 3):
            for max_bytes in (1, 1 << 20):
                assert log.read(start, True, max_bytes) == [
                    one for one in expected if one[0] >= start
                ]


def test_share_groups_and_dead_letters_read_remote_records():
    with tiered() as (cluster, _):
        Log.create(cluster, "t").fill(90).wait_remote(80)
        cluster.create_topic("dlq.t", errors_deadletterqueue_group_enable="true")
        queue = share_queue(
            cluster,
            "t",
            share_auto_offset_reset="by_duration:PT1H",
            errors_deadletterqueue_topic_name="dlq.t",
            errors_deadletterqueue_copy_record_enable="true",
        )
        with queue.member() as member:
            offsets = []
            while len(offsets) < 90:
                offsets += share.offsets_of(member.take())
            assert offsets == list(range(90))
            assert member.acknowledge((7, 7, share.REJECT)) == 0
            assert until("a dead letter", Log(cluster, "dlq.t").read) == [(0, numbered(7, 8)[0][1])]


def test_a_corrupt_or_missing_object_is_a_retriable_error():
    with (
        tiered(settings={"remote.fetch.max.wait.ms": 50}) as (cluster, store),
        cluster.connect() as client,
    ):
        log = Log.create(cluster, "t").fill(70).wait_remote(60)
        paths = [store.files()[0], store.files(suffix=".chunks")[1], store.files()[2]]
        saved = [path.read_bytes() for path in paths]
        for path, data in zip(paths, saved, strict=True):
            path.write_bytes(data[:13] + bytes([data[13] ^ 1]) + data[14:])
        paths[2].unlink()
        for offset in (0, 20, 40):
            assert (
                until("an error", lambda at=offset: log.fetch(client, at)["errorCode"])
                == STORAGE_ERROR
            )
        assert log.read(60) == numbered(60, 70)
        wait_log(cluster[1], "is corrupt")
        for path, data in zip(paths, saved, strict=True):
            path.write_bytes(data)
        assert log.read() == numbered(0, 70)


def test_nothing_is_deleted_while_the_store_is_another_one():
    with tiered() as (cluster, store):
        log = Log.create(cluster, "t", local_retention_bytes=-2).fill(50)
        until("the upload", lambda: log.offset(LATEST_TIERED) == 39)
        until("the topic's description", lambda: list(store.path.glob("v1/*/topics/t-*/topic")))
        away = store.path.rename(store.path.with_name("unmounted"))
        wait_log(cluster[1], "This is not the cluster's store")
        log.alter(local_retention_bytes=1)
        log.fill(110)
        assert metric(cluster, "ottla_remote_backlog_bytes") == 12 * BATCH_BYTES
        assert metric(cluster, "ottla_remote_available") == 0
        assert log.offset(EARLIEST_LOCAL) == 0
        assert not store.path.exists(), list(store.path.rglob("*"))[-1:]
        away.rename(store.path)
        assert log.wait_remote(100).read() == numbered(0, 110)
        assert metric(cluster, "ottla_remote_backlog_bytes") == 0


def test_a_sweep_removes_strays_but_nothing_of_another_cluster():
    settings = {"ottla.remote.sweep.interval.ms": 100, "cluster.id": "the-same"}
    with tiered(1, settings) as (first, store), new_cluster(1, settings | store.settings) as second:
        logs = [Log.create(one, "t").fill(50).wait_remote(40) for one in (first, second)]
        folders = {path.parent for path in store.files()}
        strays = [folder / f"{0:020}.{1:010}.{7:016}.log.tmp" for folder in folders]
        kept = [
            folder / name
            for folder in folders
            for name in ("notes", f"{0:020}.{99:010}.{7:016}.log")
        ]
        for path in kept + strays:
            path.write_text("x")
        until("the strays are gone", lambda: not any(path.exists() for path in strays))
        assert len(folders) == 2 and all(path.exists() for path in kept)
        assert [log.read() for log in logs] == [numbered(0, 50)] * 2


def replace_the_leaders_disk(cluster, log):
    """Returns the node, which leads again and has nothing below offset 120."""
    first = log.leader()
    cluster.stop(first)
    shutil.rmtree(cluster[first].data_dir)
    log.fill(130).wait_remote(120)
    for node in cluster.running():
        cluster.restart(node)  # which empties its in-memory Raft log
    log.wait_remote(120)
    cluster.start(first)
    cluster.wait_brokers(3)
    cluster.give_lead("t", 0, first, 90)
    until("only the local part", lambda: log.local_start(first) >= 120)
    return first


@cases.tag("slow")
def test_a_new_replica_knows_the_producers_of_remote_segments():
    with tiered(3) as (cluster, _):
        log = Log.create(cluster, "t")
        with cluster.connect(log.leader()) as client:
            values = [value for _, value in numbered(0, 5)]
            data = batch(values, producer=client.init_producer_id()[1:], sequence=0)
            assert client.produce("t", 0, data) == (0, 0)
        with cluster.connect(replace_the_leaders_disk(cluster, log)) as client:
            assert client.produce("t", 0, data) == (0, 0), "the retry is a duplicate"


def test_a_new_replica_copies_the_local_part_and_leads():
    with tiered(3) as (cluster, _):
        log = Log.create(cluster, "t").fill(50)
        first = replace_the_leaders_disk(cluster, log)
        assert log.fill(190).wait_remote(180).read() == numbered(0, 190)
        with cluster.connect(first) as client:
            epoch = read_batches(until("records", lambda: log.fetch(client, 45)["records"]))[
                0
            ].epoch
            topics = [{"topic": "t", "partitions": [{"partition": 0, "leaderEpoch": epoch}]}]
            (found,) = client.call("OffsetForLeaderEpoch", 3, topics=topics)["topics"][0][
                "partitions"
            ]
        assert (found["leaderEpoch"], found["endOffset"]) == (epoch, 50)


def test_a_topic_that_was_compacted_keeps_its_gaps():
    with tiered(1, {"log.cleaner.backoff.ms": 20}) as (cluster, _):
        log = Log.create(
            cluster,
            "t",
            remote_storage_enable="false",
            cleanup_policy="compact",
            min_cleanable_dirty_ratio=0,
        )
        for i in range(120):
            cluster.produce("t", 0, wire.batch([b"x" * 100], key=b"%d" % (i if i % 17 == 0 else 1)))
        until("the compaction", lambda: len(log.read()) < 30)
        log.alter(cleanup_policy="delete")
        cluster.restart(1)
        before = log.read()
        log.alter(remote_storage_enable="true", local_retention_ms=1)
        log.wait_remote(120)
        for start in (0, 1, 18, 103):
            assert log.read(start) == [one for one in before if one[0] >= start]


@cases.tag("slow")
def test_large_batches_and_many_partitions_pass_a_small_cache():
    with (
        tiered(1, {"ottla.remote.cache.bytes": 1, "ottla.shards": 1}) as (cluster, _),
        cluster.connect() as client,
    ):
        Log.create(
            cluster, "t", partitions=12, internal_segment_bytes=1 << 24, max_message_bytes=1 << 23
        )
        small, large = batch([b""], tail=Tail(bytes(100000))), batch([bytes(5 << 20)])
        for partition in range(12):
            for i in range(30):
                client.produce("t", partition, large if (partition, i) == (3, 9) else small)
        Log(cluster, "t").alter(local_retention_ms=1)
        positions = {Log(cluster, "t", one).wait_remote(30).partition: 0 for one in range(12)}

        def has_all():
            for (_, partition), data in client.fetch_many(
                [("t", *one) for one in positions.items()]
            ).items():
                for one in read_batches(data.records):
                    assert one.base_offset == positions[partition]
                    positions[partition] += 1
            assert metric(cluster, "ottla_remote_cache_bytes") < (4 + 5) << 20
            return set(positions.values()) == {30}

        until("all records", has_all)
        assert metric(cluster, "ottla_remote_downloaded_bytes_total") < 1.5 * metric(
            cluster, "ottla_remote_size_bytes"
        )


def test_a_mirror_reads_both_tiers_and_has_its_own():
    with tiered() as (source, _), tiered() as (target, _):
        Log.create(source, "t").fill(90).wait_remote(80)
        Mirror(target[1]).create(source[1])
        log = Log(target, "t")
        until("the copy", lambda: log.offset() == 90)
        assert target.configs(2, "t", ["remote.storage.enable"]) == {
            "remote.storage.enable": "false"
        }
        log.alter(remote_storage_enable="true", local_retention_ms=1)
        with source.connect() as client:
            log.wait_remote(90)
            client.delete_records("t", 0, 23)
        until("the log start", lambda: log.offset(EARLIEST) == 23)
        assert log.read() == numbered(23, 90)


def test_rate_limits_hold_after_a_restart():
    copy, fetch = (f"remote.log.manager.{one}.max.bytes.per.second" for one in ("copy", "fetch"))
    with tiered() as (cluster, _):
        cluster.alter_configs(4, "", {copy: "1", fetch: "1"})
        cluster.restart(1)
        log = Log.create(cluster, "t").fill(110).wait_remote(20)
        assert log.offset(LATEST_TIERED) == 19
        cluster.alter_configs(4, "", {copy: None})
        log.wait_remote(100)
        with cluster.connect() as client:
            until("the first chunk", lambda: log.fetch(client, 0)["records"])
            assert not log.fetch(client, 20)["records"]
        cluster.alter_configs(4, "", {fetch: None})
        assert log.read() == numbered(0, 110)


def test_a_broker_that_loses_its_store_setting_skips_nothing():
    with (
        directory() as store,
        new_cluster(
            1,
            store.settings
            | {"log.initial.task.delay.ms": 0, "log.retention.check.interval.ms": 50},
        ) as cluster,
    ):
        log = Log.create(cluster, "t").fill(50).wait_remote(40)
        cluster[1].overrides["ottla.remote.url"] = ""
        cluster.restart(1)
        assert log.offset(EARLIEST) == 0
        with cluster.connect() as client:
            assert log.fetch(client, 0)["errorCode"] == STORAGE_ERROR
        wait_log(cluster[1], "Topic t is tiered, but this broker uploads nothing")


if __name__ == "__main__":
    cases.main("cluster", globals())
