#!/usr/bin/env python3
"""ottla.retention.disk.bytes: what it deletes, what it keeps, and how it shows."""

import os
import sys
from pathlib import Path

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import bulk
import cases
import log_dirs
import metrics
import tiering
from client import NONE, STORAGE_ERROR, Tail, batch, read_batches, wait_for, wait_log
from http_api import Api
from log_check import expect
from log_files import wait_written
from steering import started, text, until
from transactional import TransactionalProducer

TAGS = {"kept_*": "slow", "three_brokers_keep*": "slow", "three_brokers_with*": "ci"}
TAGS |= {"a_drain*": "ci", "uploaded_*": "ci"}
KEY = "ottla.retention.disk.bytes"
TOPIC, BROKER = 2, 4
MIB = 1 << 20
LIMIT = 64 * MIB
QUARTER_MIB = batch([b"x"], tail=Tail(bytes(MIB // 4 - 100)))
# The defaults that would defeat a limit, which the helpers' settings lower.
DEFAULTS = {
    "log.segment.delete.delay.ms": 60000,
    "log.retention.check.interval.ms": 300000,
    "checkpoint.interval.ms": 30000,
    "journal.size.bytes": 256 * MIB,
    "ottla.shards": 2,
}


def write(cluster, topic, mib, partitions=1):
    """Returns when the leaders' files have it all. An acknowledgement needs only the journal."""
    for _ in range(mib // 2 // partitions):
        for partition in range(partitions):
            bulk.write_all(cluster, topic, partition, [QUARTER_MIB] * 8)
    for partition in range(partitions):
        wait_written(cluster[cluster.wait_leader(topic, partition)], topic, partition)


def stored(broker, topic="*"):
    """With the files that wait for their removal."""
    total = 0
    for path in Path(broker.data_dir).glob(f"{topic}-*/*.log*"):
        try:
            total += path.stat().st_size
        except FileNotFoundError:
            continue
    return total


def wait_within(broker, limit=LIMIT):
    wait_for("the files within the limit", lambda: stored(broker) <= limit, 30, 0.2)


def start_of(cluster, topic, partition=0):
    with cluster.connect(cluster.wait_leader(topic, partition)) as client:
        return client.list_offset(topic, partition, -2)[2]


def assert_no_gap(cluster, topic, partition, end):
    start = start_of(cluster, topic, partition)
    with cluster.connect(cluster.wait_leader(topic, partition)) as client:
        fetched = client.fetch_to_end(topic, partition, start)
    offsets = [one.base_offset for one in read_batches(fetched["records"])]
    assert fetched["errorCode"] == NONE and offsets == list(range(start, len(offsets) + start))
    assert offsets and offsets[-1] >= end - 1


def findings(cluster):
    items = Api(cluster[1]).get("/findings")["items"]
    return [one["subject"] for one in items if "above their limit" in one["problem"]]


def is_accounted_for(broker, topic, written):
    """Whether the metric counts what the topic's files lack. No other topic may have lost any."""
    deleted = metrics.Scrape(broker).select("ottla_retention_disk_deleted_bytes_total")
    assert [labels["topic"] for labels, _ in deleted] == [topic]
    return abs(deleted[0][1] + stored(broker, topic) - written) < 4 * MIB


def test_a_wide_flood_pays_for_itself():
    with started(1, DEFAULTS | {KEY: LIMIT}) as (cluster, _):
        cluster.create_topic("quiet")
        cluster.create_topic("flood", 8)
        write(cluster, "quiet", 12)
        write(cluster, "flood", 192, 8)
        wait_within(cluster[1])
        until("the removal of the files", lambda: is_accounted_for(cluster[1], "flood", 192 * MIB))
        assert stored(cluster[1]) >= LIMIT * 0.89
        wait_log(cluster[1], "because of the disk limit")
        assert "because of the disk limit" in text(cluster, "topic", "describe", "flood")
        assert "disk limit" not in text(cluster, "topic", "describe", "quiet")
        assert Api(cluster[1]).get("/topics/flood/use")["disk_limit_keeps_ms"] < 600_000
        cluster.kill(1)
        cluster.start(1)
        assert start_of(cluster, "quiet") == 0
        for partition in range(8):
            assert_no_gap(cluster, "flood", partition, 96)
        wait_within(cluster[1])


def test_the_key_is_off_by_default_and_needs_a_sensible_value():
    with started(1, DEFAULTS) as (cluster, client):
        cluster.create_topic("t")
        write(cluster, "t", 8)
        assert len(list(Path(cluster[1].data_dir).glob("t-0/*.log"))) == 1
        for key, value in ((KEY, "20"), ("ottla.retention.disk.percent", "95")):
            words = f"--alter --entity-type brokers --entity-default --add-config {key}={value}"
            done = tiering.run_ottla(
                "kafka-configs", "--bootstrap-server", cluster.bootstrap, *words.split(), status=1
            )
            assert key in done.stdout + done.stderr


def test_nothing_goes_from_an_open_transaction_on():
    with started(1, DEFAULTS | {KEY: LIMIT}) as (cluster, client):
        expect("finding (disk)")
        cluster.create_topic("t")
        write(cluster, "t", 16)
        producer = TransactionalProducer(client, "open")
        producer.send("t", 0, [b"open"])
        write(cluster, "t", 80)
        until("a cut", lambda: start_of(cluster, "t") > 48)
        assert stored(cluster[1]) > 79 * MIB
        assert start_of(cluster, "t") <= 64
        producer.end(True)
        wait_within(cluster[1])


def test_kept_topics_stay_whole_and_are_named():
    with started(1, DEFAULTS) as (cluster, _):
        cluster.create_topic("forever", retention_ms=-1)
        cluster.create_topic("waiting", ottla_retention_groups="g")
        cluster.create_topic("history", retention_ms=2**63 - 1)  # as Debezium has it
        cluster.create_topic("plain")
        for topic in ("forever", "waiting", "history"):
            write(cluster, topic, 40)
        cluster.alter_configs(BROKER, "1", {KEY: str(LIMIT)})
        wait_for("the finding", lambda: len(findings(cluster)) == 3, 90, 0.5)
        write(cluster, "plain", 40)
        until("a quarter", lambda: stored(cluster[1], "plain") <= LIMIT / 4)
        assert stored(cluster[1], "plain") > LIMIT / 5
        assert start_of(cluster, "forever") == start_of(cluster, "waiting") == 0
        assert start_of(cluster, "history") == 0
        assert sorted(findings(cluster)) == ["forever", "history", "waiting"]
        cluster.alter_configs(BROKER, "1", {KEY: "-1"})
        until("the end of the finding", lambda: not findings(cluster))


def test_uploaded_segments_go_first_and_others_of_a_tiered_topic_stay():
    with tiering.tiered(1, {KEY: LIMIT}) as (cluster, store):
        expect("finding (disk)")
        expect("Remote store")
        expect("journal is full")
        cluster.create_topic("plain")
        cluster.create_topic("tiered", remote_storage_enable="true")
        write(cluster, "plain", 40)
        write(cluster, "tiered", 16)
        until("uploads", lambda: len(store.files("tiered")) >= 8)
        write(cluster, "plain", 12)
        wait_within(cluster[1])
        assert start_of(cluster, "plain") == start_of(cluster, "tiered") == 0
        assert_no_gap(cluster, "tiered", 0, 64)
        os.rename(store.path, f"{store.path}.away")
        Path(store.path).touch()
        write(cluster, "tiered", 80)
        until("a quarter", lambda: stored(cluster[1], "plain") <= LIMIT / 4)
        assert tiering.Log(cluster, "tiered").offset(tiering.EARLIEST_LOCAL) <= 64
        assert stored(cluster[1], "tiered") >= 79 * MIB
        os.unlink(store.path)
        os.rename(f"{store.path}.away", store.path)
        wait_for("the uploads", lambda: stored(cluster[1]) <= LIMIT, 120, 0.2)
        assert start_of(cluster, "tiered") == 0


def test_three_brokers_with_unequal_limits_through_a_rolling_restart():
    with started(3, DEFAULTS) as (cluster, _):
        cluster.alter_configs(BROKER, "", {KEY: str(2 * LIMIT)})
        cluster.alter_configs(BROKER, "2", {KEY: str(LIMIT)})
        cluster.create_topic("quiet", 30)
        cluster.create_topic("flood", 6)
        write(cluster, "quiet", 4)
        for node in cluster:
            write(cluster, "flood", 60, 6)
            cluster.restart(node)
        for node in cluster:
            wait_within(cluster[node], LIMIT if node == 2 else 2 * LIMIT)
            until("the quiet topic", lambda node=node: stored(cluster[node], "quiet") > 3.9 * MIB)
        assert stored(cluster[1]) > LIMIT
        for partition in range(6):
            assert_no_gap(cluster, "flood", partition, 120)


def test_three_brokers_keep_a_topic_that_became_kept_while_one_was_down():
    with started(3, DEFAULTS) as (cluster, _):
        cluster.create_topic("t", segment_bytes=4 * MIB)
        write(cluster, "t", 96)
        until("the follower", lambda: stored(cluster[3], "t") > 95 * MIB)
        cluster.kill(3)
        cluster.alter_configs(TOPIC, "t", {"retention.ms": "-1"})
        cluster[3].overrides[KEY] = LIMIT
        cluster.start(3)
        wait_for("the finding", lambda: findings(cluster) == ["t"], 90, 0.5)
        assert stored(cluster[3], "t") > 95 * MIB


def test_a_move_to_another_directory_must_fit_its_limit():
    cluster = tiering.single(DEFAULTS | {KEY: LIMIT})
    log_dirs.spread(cluster[1])
    cluster[1].overrides.update(DEFAULTS)
    with cluster:
        cluster.create_topic("t", 2)
        write(cluster, "t", 80, 2)
        cluster.restart(1)  # the sum of a directory lags new records by a tick, but not a start
        places = log_dirs.places(cluster[1], "t")
        assert places[0] != places[1]
        assert log_dirs.alter(cluster[1], "t", {0: places[1]}) == [STORAGE_ERROR]
        with cluster.connect(1) as client:
            client.delete_records("t", 1, 150)
        until("room", lambda: log_dirs.alter(cluster[1], "t", {0: places[1]}) == [NONE])
        log_dirs.wait_places(cluster[1], "t", {0: places[1]})
        assert start_of(cluster, "t") == 0


def test_a_drain_says_what_the_limit_will_delete():
    with tiering.new_cluster(3, DEFAULTS | {KEY: LIMIT}) as cluster:
        cluster.create_on("t", [1], [2], [3])
        write(cluster, "t", 144, 3)
        expect("over its disk limit")
        until(
            "the warning",
            lambda: (
                "over its disk limit, which then deletes about 3"
                in text(cluster, "cluster", "drain", "3", "--dry-run")
            ),
        )
        text(cluster, "cluster", "drain", "3")
        for node in cluster:
            wait_within(cluster[node])
        for partition in range(3):
            assert_no_gap(cluster, "t", partition, 192)


if __name__ == "__main__":
    cases.main("cluster", globals())
