#!/usr/bin/env python3
"""Compaction lags and the expiry of producers and offsets count from the broker's events."""

import os
import sys
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import bulk
import cases
import metrics
from client import NONE, batch, until
from cluster import Cluster
from past_producers import new_producers

DAY_MS = 86_400_000
SETTINGS = {
    "ottla.shards": 1,
    "log.cleaner.backoff.ms": 20,
    "log.retention.check.interval.ms": 20,
    "log.initial.task.delay.ms": 0,
}


def started(**settings):
    return Cluster(1, SETTINGS | settings, {1: metrics.listener()})


def days_ago(days):
    return int(time.time() * 1000) - days * DAY_MS


def start_of(cluster, topic):
    with cluster.connect() as client:
        client.wait_leader(topic, 0)
        return client.list_offset(topic, 0, -2)[2]


def wait_retention_check(cluster):
    """Until a check has deleted a record that is written now."""
    cluster.produce("clock", 0, batch([b"x"], timestamp_ms=days_ago(30)))
    with cluster.connect() as client:
        end = client.list_offset("clock", 0)[2]
    until("a retention check", lambda: start_of(cluster, "clock") == end)


def cleanings(cluster, topic):
    return cluster[1].log().count(f"Compacted {topic}-0 ")


def wait_cleaning(cluster):
    """Until the cleaner has taken a log that becomes due now."""
    before = cleanings(cluster, "other")
    cluster.produce("other", 0, batch([b"x"], key=b"k"))
    until("a cleaning", lambda: cleanings(cluster, "other") > before)


def test_old_timestamps_do_not_advance_either_compaction_lag():
    with started() as cluster:
        compact = {"cleanup_policy": "compact"}
        cluster.create_topic("other", **compact, max_compaction_lag_ms=1)
        cluster.create_topic("max", **compact, max_compaction_lag_ms=7 * DAY_MS)
        cluster.create_topic("min", **compact, min_compaction_lag_ms=DAY_MS, segment_ms=1)
        for _ in range(3):
            for topic in ("max", "min"):
                cluster.produce(topic, 0, batch([b"x"], key=b"k", timestamp_ms=days_ago(30)))
            wait_cleaning(cluster)
        wait_cleaning(cluster)
        assert (cleanings(cluster, "max"), cleanings(cluster, "min")) == (0, 0)


def test_a_future_timestamp_does_not_postpone_the_max_lag():
    with started() as cluster:
        cluster.create_topic("t", cleanup_policy="compact", max_compaction_lag_ms=100)
        cluster.produce("t", 0, batch([b"x"], key=b"k", timestamp_ms=days_ago(0) + 3_000_000))
        until("a cleaning", lambda: cleanings(cluster, "t"))


def test_a_retry_of_old_events_is_stored_once_also_after_a_restart():
    with started() as cluster:
        cluster.create_topic("clock", retention_ms=7 * DAY_MS)
        cluster.create_topic("t")
        (producer,) = new_producers(cluster, 1)
        for sequence in range(2):
            data = batch([b"x"], producer, sequence, timestamp_ms=days_ago(2))
            assert cluster.produce("t", 0, data) == sequence
        for _ in range(2):
            wait_retention_check(cluster)
            assert cluster.produce("t", 0, data) == 1
            cluster.restart(1)


def test_compact_delete_expires_under_steady_writes():
    with started() as cluster:
        cluster.create_topic(
            "t",
            cleanup_policy="compact,delete",
            retention_ms=4000,
            segment_ms=100,
            min_cleanable_dirty_ratio=0,
        )
        ages = []

        def write_and_look():
            ages.append(time.monotonic())
            cluster.produce("t", 0, batch([b"x"], key=b"%d" % len(ages)))
            return start_of(cluster, "t")

        start = until("an expiry", write_and_look)
        assert time.monotonic() - ages[start - 1] >= 4, "nothing goes early"
        assert cleanings(cluster, "t") > 1


def test_a_consumer_group_keeps_old_offsets_when_its_last_member_leaves():
    """OffsetCommit version 1 has the commit time, which stands for a quiet week."""
    with started(**{"offsets.retention.check.interval.ms": 20}) as cluster:
        cluster.create_topic("t")
        bulk.commit_all(cluster, ["g"], "t", 1)

        def commit_long_ago(client, group):
            offset = {"partitionIndex": 0, "committedOffset": 5, "commitTimestamp": days_ago(8)}
            topics = [{"name": "t", "partitions": [offset]}]
            response = client.call("OffsetCommit", 1, groupId=group, topics=topics)
            return response["topics"][0]["partitions"][0]["errorCode"] == NONE

        def offset_of(client, group):
            def fetch():
                found = client.committed(group, [("t", 0)])["t", 0]
                return found[1] == NONE and found

            return until("a loaded coordinator", fetch)[0]

        def heartbeat(client, epoch):
            fields = {"subscribedTopicNames": ["t"], "rebalanceTimeoutMs": 60_000}
            fields |= {"groupId": "g", "memberId": "m", "memberEpoch": epoch}
            response = client.call("ConsumerGroupHeartbeat", 1, topicPartitions=[], **fields)
            assert response["errorCode"] == NONE, response

        with cluster.connect() as client:
            heartbeat(client, 0)
            heartbeat(client, -1)
            assert commit_long_ago(client, "g")
        for _ in range(2):
            with cluster.connect() as client:
                for _ in range(2):
                    until("a commit", lambda: commit_long_ago(client, "never joined"))
                    until("a check", lambda: offset_of(client, "never joined") == -1)
                assert offset_of(client, "g") == 5
            cluster.restart(1)


if __name__ == "__main__":
    cases.main("cluster", globals())
