#!/usr/bin/env python3
"""A group's lag in time, from records with chosen timestamps. Ages are compared in whole hours."""

import os
import random
import sys
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
import metrics
import tiering
from client import batch
from http_api import Api
from steering import aged, commit, started, text, until
from tiering import ottla
from transactional import TransactionalProducer

HOUR = 3600
LAG, MAX_LAG = "kafka_consumergroup_group_lag_seconds", "kafka_consumergroup_group_max_lag_seconds"
INVALID_REQUEST = 42
OPTIONS = None


def ages(client, *offsets, topic="t"):
    places = [{"topic": topic, "offset": offset} for offset in offsets]
    return [age["ageMs"] for age in client.call("DescribeAges", 0, offsets=places)["ages"]]


def hours(client, *offsets):
    return [ms // (1000 * HOUR) for ms in ages(client, *offsets)]


def scraped(cluster, name):
    scrape = metrics.Scrape(*(cluster[node] for node in cluster.running()))
    return [seconds // HOUR for seconds in scrape.values(name, group="g")]


def test_a_cluster_shows_it_in_the_metrics_the_commands_and_the_api():
    with started(3) as (cluster, _):
        cluster.create_on("t", [1], [2], [3])
        for partition in range(3):
            for age in (9, 1 + partition):
                cluster.produce("t", partition, aged(age * HOUR))
            commit(cluster, "g", 1, partition=partition)
        commit(cluster, "a", 2)
        until("the ages", lambda: scraped(cluster, LAG) == [1, 2, 3])
        assert scraped(cluster, MAX_LAG) == [3]
        group = ottla(cluster, "group", "describe", "g")
        assert [one["lag_seconds"] // HOUR for one in (group, *group["partitions"])] == [3, 1, 2, 3]
        assert "LAG-SECONDS" in text(cluster, "group", "list")
        api = Api(cluster[1])
        listed = api.items("/groups", sort="lag_seconds")
        assert [(one["id"], one["lag_seconds"] // HOUR) for one in listed] == [("g", 3), ("a", 0)]
        assert api.get("/groups/g")["offsets"][1]["lag_seconds"] // HOUR == 2
        assert api.items("/topics/t/groups")[1]["lag_seconds"] // HOUR == 3
        cluster.kill(3)
        until("the other partitions", lambda: scraped(cluster, MAX_LAG) == [2])


def test_a_scrape_covers_share_groups_and_more_partitions_than_one_request():
    with started() as (cluster, client):
        cluster.create_topic("t", 30)
        for partition in range(30):
            client.produce("t", partition, aged(partition * HOUR))
        for group in range(20):
            client.commit(str(group), {("t", partition): 0 for partition in range(30)})
        series = metrics.Scrape(cluster[1]).select(LAG)
        assert len(series) == 600
        assert all(seconds // HOUR == int(labels["partition"]) for labels, seconds in series)
        ottla(cluster, "group", "seek", "g", "--share", "-t", "t", "--to", "first")
        assert sorted(scraped(cluster, LAG)) == list(range(30))
        assert scraped(cluster, MAX_LAG) == [29]
        assert not metrics.Scrape(cluster[1]).select(
            "kafka_consumergroup_members", consumergroup="g"
        )
        too_many = [{"topic": "t"}] * 513
        assert client.call("DescribeAges", 0, offsets=too_many)["errorCode"] == INVALID_REQUEST


def test_generated_logs_skip_markers_aborted_and_deleted_records():
    source = random.Random(OPTIONS.seed)
    with started() as (cluster, client):
        cluster.create_topic("t", internal_segment_bytes=500)
        producer = TransactionalProducer(client, "x")
        log = []  # the age in hours at each offset; None: hidden
        for _ in range(40):
            kind, count = source.randrange(8), source.randint(1, 3)
            if kind < 3:
                offset = producer.send("t", 0, [b"x"] * count)
                assert hours(client, offset) == [0]
                producer.end(kind == 0)
                log += [0 if kind == 0 else None] * count + [None]
            elif kind == 3:
                start = source.randint(0, len(log) // 2)
                client.delete_records("t", 0, start)
                log[:start] = [None] * start
            else:
                log += [source.randint(1, 99)] * count
                client.produce("t", 0, aged(log[-1] * HOUR, [b"x"] * count))
            offsets = [max(0, len(log) - back) for back in range(6)]
            offsets += [source.randint(0, len(log) + 2) for _ in range(4)]
            expected = [next((age for age in log[at:] if age is not None), 0) for at in offsets]
            assert hours(client, *offsets) == expected, (offsets, log)
        offset = producer.send("t", 0, [b"x"])
        producer.end(True)
        assert ages(client, offset + 1, 2**63 - 1) == [0, 0]


def test_future_missing_and_append_timestamps():
    with started() as (cluster, client):
        cluster.create_topic("t")
        cluster.create_topic("stamped", message_timestamp_type="LogAppendTime")
        client.produce("t", 0, aged(-HOUR / 2))
        client.produce("t", 0, batch([b"x"], timestamp_ms=-1))
        client.produce("stamped", 0, aged(5 * HOUR))
        assert ages(client, -(2**63), 0, 1) == [0, 0, -1]
        assert 0 <= ages(client, 0, topic="stamped")[0] < 1000 * HOUR
        commit(cluster, "g", 1)
        assert scraped(cluster, LAG) == scraped(cluster, MAX_LAG) == []


def test_compaction_moves_it_to_the_next_record():
    with started(1, {"log.cleaner.backoff.ms": 20}) as (cluster, client):
        log = tiering.Log(cluster, "t")
        cluster.create_topic("t", internal_segment_bytes=100, min_cleanable_dirty_ratio=0)
        for age, key in ((9, b"a"), (5, b"b"), (3, b"a"), (1, b"c")):
            client.produce("t", 0, aged(age * HOUR, key=key))
        assert hours(client, 0) == [9]
        log.alter(cleanup_policy="compact")
        until("the cleaning", lambda: hours(client, 0) == [5])


def test_a_share_group_has_it_and_remote_records_need_no_download():
    with tiering.tiered() as (cluster, store), cluster.connect(1) as client:
        old_ms = int((time.time() - 7 * HOUR) * 1000)
        tiering.Log.create(cluster, "t").fill(200, lambda _: old_ms).wait_remote(50)
        ottla(cluster, "group", "seek", "jobs", "--share", "-t", "t", "--to", "first")
        for path in store.files():
            os.remove(path)
        assert hours(client, 0) == [7]
        assert ottla(cluster, "group", "describe", "jobs")["lag_seconds"] // HOUR == 7


if __name__ == "__main__":
    cases.main("cluster", globals())
