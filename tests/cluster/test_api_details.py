#!/usr/bin/env python3
"""Details of Kafka's configs and responses that tools and older stacks rely on."""

import os
import sys
import time
from collections import Counter
from pathlib import Path

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
import log_dirs
import share
from api_requests import errors_of, values_of
from client import NONE, Client, batch, record, wait_for
from cluster import Cluster
from format_level import level_of
from ottla import Broker
from test_api_shapes import STEADY, make_controller_only, started

TOPIC, BROKER = 2, 4
INVALID_TIMESTAMP, UNSUPPORTED_VERSION, INVALID_CONFIG = 32, 35, 40
UNKNOWN_TOPIC, NOT_LEADER, FENCED_EPOCH, UNKNOWN_EPOCH = 3, 6, 74, 75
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


def test_a_brokers_own_defaults_apply_to_auto_created_topics():
    def partition_count(name):
        topics = client.call("Metadata", 12, topics=[{"name": name}], allowAutoTopicCreation=True)
        return len(topics["topics"][0]["partitions"])

    each = {
        1: {"num.partitions": 2, "transaction.state.log.num.partitions": 5},
        2: {"num.partitions": 4, "offsets.topic.num.partitions": 3},
    }
    expected = {"t": 4, "__consumer_offsets": 3, "__transaction_state": 5}
    cluster = Cluster(2, each=each, voters=1)
    make_controller_only(cluster, 1)
    with started(cluster), cluster.connect() as client:
        for name, count in expected.items():
            assert wait_for(name, lambda name=name: partition_count(name), 60) == count, name


def test_each_broker_gets_as_many_replicas_of_a_topic():
    with Cluster(3, STEADY) as cluster:
        for name in "abc":
            cluster.create_topic(name, 3, 2)
            partitions = cluster.metadata(1, [name])["topics"][0]["partitions"]
            counts = Counter(node for one in partitions for node in one["replicaNodes"])
            assert counts == {1: 2, 2: 2, 3: 2}, counts
            cluster.create_topic(f"after-{name}", 1, 1)  # the next topic starts at another broker


def test_a_follower_checks_the_leader_epoch_and_lists_offsets_for_debugging():
    def ask(api, version, epoch, replica=-1):
        if api == "ListOffsets":
            topic = {"name": "t", "partitions": [{"currentLeaderEpoch": epoch, "timestamp": -1}]}
        else:
            topic = {"topic": "t", "partitions": [{"currentLeaderEpoch": epoch}]}
        return client.call(api, version, replicaId=replica, topics=[topic])

    def end_offset():
        return ask("ListOffsets", 7, -1, replica=-2)["topics"][0]["partitions"][0]["offset"]

    with Cluster(2, STEADY, voters=1) as cluster:
        cluster.create_topic("t")
        end = cluster.produce("t", 0, batch([b"x"] * 3)) + 3
        leader = cluster.wait_leader("t")
        epoch = cluster.partition(leader, "t", 0)["leaderEpoch"]
        with cluster.connect(3 - leader) as client:
            wait_for("the follower's log end offset", lambda: end_offset() == end)
            for api in (("ListOffsets", 7), ("OffsetForLeaderEpoch", 4), ("Fetch", 10)):
                errors = [errors_of(ask(*api, epoch + step)) for step in (-1, 0, 1)]
                assert errors == [{FENCED_EPOCH}, {NOT_LEADER}, {UNKNOWN_EPOCH}], (api, errors)


def test_a_replica_is_created_in_the_directory_that_was_named_for_it():
    cluster = Cluster(1)
    a, b = log_dirs.spread(cluster[1])
    targets = {0: b, 1: b, 2: a, 3: b, 4: b}
    with cluster:
        wait_for("format level 7", lambda: level_of(cluster, 1) >= 7)
        log_dirs.alter(cluster[1], "never-created", dict.fromkeys(range(10_000), a))  # the limit
        assert log_dirs.alter(cluster[1], "t", targets) == [UNKNOWN_TOPIC] * 5
        cluster.create_topic("t", 5)
        log_dirs.wait_places(cluster[1], "t", targets)


def test_a_controller_uncordons_a_directory_but_cordons_none():
    def cordon(*paths):
        configs = {"cordoned.log.dirs": ",".join(paths)}
        return errors_of(controller.alter_configs(BROKER, "2", configs))

    cluster = Cluster(2, STEADY, voters=1)
    make_controller_only(cluster, 1)
    a, b, c = log_dirs.spread(cluster[2], 3)
    with started(cluster), cluster.connect(1) as controller:
        cluster.alter_configs(BROKER, "2", {"cordoned.log.dirs": f"{a},{b}"})
        assert cordon(a, c) == {INVALID_CONFIG}
        assert not cordon(a)
        wait_for("the change", lambda: not log_dirs.describe(cluster[2])[b]["isCordoned"])
        assert log_dirs.describe(cluster[2])[a]["isCordoned"]


def test_configs_have_documentation_and_include_an_internal_key_that_is_set():
    key = "internal.segment.bytes"
    with Cluster(1) as cluster, cluster.connect() as client:
        for name, configs in (("set", [{"name": key, "value": "1000"}]), ("unset", [])):
            topic = {"name": name, "numPartitions": 1, "replicationFactor": 1, "configs": configs}
            created = client.call("CreateTopics", 7, topics=[topic], timeoutMs=30000)
            resources = [
                {"resourceType": kind, "resourceName": resource, "configurationKeys": None}
                for kind, resource in ((TOPIC, name), (BROKER, "1"))
            ]
            found = client.call(
                "DescribeConfigs", 4, resources=resources, includeDocumentation=True
            )
            assert all(one["documentation"] for r in found["results"] for one in r["configs"])
            for response in (created, found):
                assert (key in values_of(response, "name".__eq__)) == bool(configs)


def test_describe_quorum_names_the_controller_listener():
    cluster = Cluster(1, {"controller.listener.names": "QUORUM"})
    for key in ("listeners", "listener.security.protocol.map"):
        cluster[1].overrides[key] = cluster[1].overrides[key].replace("CONTROLLER", "QUORUM")
    with cluster, cluster.connect() as client:
        topic = {"topicName": "__cluster_metadata", "partitions": [{"partitionIndex": 0}]}
        response = client.call("DescribeQuorum", 2, topics=[topic])
        assert values_of(response, "name".__eq__) == ["QUORUM"]
        assert values_of(response, "errorMessage".__eq__) == ["", ""]


if __name__ == "__main__":
    cases.main("cluster", globals())
