#!/usr/bin/env python3
"""Details of Kafka's configs and responses that tools and older stacks rely on."""

import os
import sys
import time
from pathlib import Path

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
import share
from api_requests import errors_of, values_of
from client import NONE, Client, batch, record, wait_for
from cluster import Cluster
from format_level import level_of
from ottla import Broker

TOPIC, BROKER = 2, 4
INVALID_TIMESTAMP, UNSUPPORTED_VERSION, INVALID_CONFIG = 32, 35, 40
KAFKA_3 = {
    "message.downconversion.enable": "false",
    "message.format.version": "2.8",
    "message.timestamp.difference.max.ms": "600000",
    "segment.bytes": "100",
}


def test_the_topic_configs_of_kafka_3_take_effect():
    def produce(minutes_ahead):
        data = batch([b"x"], timestamp_ms=int(time.time() + 60 * minutes_ahead) * 1000)
        return client.produce("t", 0, data)[0]

    with Cluster(1) as cluster, cluster.connect() as client:
        wait_for("format level 7", lambda: level_of(cluster, 1) >= 7)
        cluster.create_topic("t", **KAFKA_3)
        assert cluster.configs(TOPIC, "t", KAFKA_3) == KAFKA_3
        assert [produce(minutes) for minutes in (-30, 30)] == [INVALID_TIMESTAMP] * 2
        assert produce(0) == NONE
        cluster.alter_configs(TOPIC, "t", {"message.timestamp.before.max.ms": "3600000"})
        assert [produce(minutes) for minutes in (-30, 30)] == [NONE, INVALID_TIMESTAMP]
        folder = Path(cluster[1].data_dir, "t-0")
        read = [{"topic": "t", "partitions": [{"partitionMaxBytes": 1000}]}]
        assert errors_of(client.call("Fetch", 3, topics=read)) == {UNSUPPORTED_VERSION}
        assert not errors_of(client.call("Fetch", 4, topics=read))
        assert "no effect: message.format.version" in cluster[1].log_tail(200)

        cluster[1].overrides["ottla.legacy.versions.enable"] = "false"
        cluster.restart(1)
        cluster.wait_led("t", 1)
        assert len(list(folder.glob("*.log"))) == 2
        cluster.alter_configs(TOPIC, "t", {"retention.ms": "-1"})
        assert cluster.configs(TOPIC, "t", KAFKA_3) == KAFKA_3
        with cluster.connect() as strict:
            errors = strict.create_topics([(key, 1, {key: KAFKA_3[key]}) for key in KAFKA_3])
        assert set(errors.values()) == {INVALID_CONFIG}


def test_deleting_a_broker_key_without_a_dynamic_value_succeeds():
    with Cluster(1) as cluster:
        changes = {"no.such.key": None, "log.retention.hours": None, "log.roll.ms": "5000"}
        cluster.alter_configs(BROKER, "1", changes)
        assert cluster.configs(BROKER, "1", ["log.roll.ms"]) == {"log.roll.ms": "5000"}


def test_relative_log_dirs_have_absolute_names():
    def described():
        results = client.call("DescribeLogDirs", 5, topics=None)["results"]
        return {one["logDir"]: one for one in results}

    with Cluster(1, {"log.dirs": "a,b"}) as cluster, cluster.connect() as client:
        wait_for("format level 7", lambda: level_of(cluster, 1) >= 7)
        a, b = (os.path.join(os.path.realpath(cluster[1].own_dir), name) for name in "ab")
        cluster.create_topic("t")
        assert set(described()) == {a, b}
        for target, source in ((a, b), ("b", a)):
            move = {"path": target, "topics": [{"name": "t", "partitions": [0]}]}
            assert not errors_of(client.call("AlterReplicaLogDirs", 2, dirs=[move]))
            wait_for("the move", lambda source=source: not described()[source]["topics"], 60)
        cluster.alter_configs(BROKER, "1", {"cordoned.log.dirs": a})
        assert [described()[path]["isCordoned"] for path in (a, b)] == [True, False]


def test_each_record_error_has_its_reason():
    with Broker() as broker, Client(broker.port) as client:
        client.create_topic("t", cleanup_policy="compact", message_timestamp_before_max_ms=1)
        records = b"".join(record(i, b"x", key=b"k" if i % 2 else None) for i in range(1100))
        data = batch([b"x"] * 1100, timestamp_ms=1, records=records)
        topics = [{"name": "t", "partitionData": [{"records": data}]}]
        response = client.call("Produce", 9, acks=-1, topicData=topics)
        reasons = values_of(response, "batchIndexErrorMessage".__eq__)
        assert all("without a key" in reason for reason in reasons[:1000:2])
        assert all("timestamp" in reason for reason in reasons[1:1000:2])
        assert reasons[1000:] == [None] * 100


def test_the_first_share_fetch_lists_empty_partitions():
    with share.started() as cluster, share.Queue.create(cluster, "t", 2).member((0, 1)) as member:
        assert [one["partitionIndex"] for one in share.partitions_of(member.fetch())] == [0, 1]
        assert member.fetch()["responses"] == []


if __name__ == "__main__":
    cases.main("cluster", globals())
