#!/usr/bin/env python3
"""No change to a coordinator's topic cuts the coordinator off from its state."""

import contextlib
import os
import sys
from pathlib import Path

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
import mqtt
import share
from client import NONE, until, wait_equal
from cluster import Cluster
from commands import run_ottla
from group_members import OFFSETS, ShareMember, wait_coordinator
from transactional import TransactionalProducer

TOPICS = (OFFSETS, "__transaction_state", share.STATE, "__mqtt_state")
SETTINGS = share.SETTINGS | {
    "transaction.state.log.num.partitions": 1,
    "group.share.assignment.interval.ms": 0,
    "log.initial.task.delay.ms": 0,
    "log.retention.check.interval.ms": 50,
}
TOPIC, BROKER, DELETE, APPEND, SUBTRACT = 2, 4, 1, 2, 3
INVALID_TOPIC, INVALID_CONFIG, DELETION_DISABLED = 17, 40, 73
POLICY, PROTECTION = "cleanup.policy", "ottla.deletion.protection.enable"
HARSH = {
    "retention.ms": "1",
    "retention.bytes": "0",
    "delete.retention.ms": "0",
    "segment.ms": "1",
    "segment.bytes": "14",
    "segment.index.bytes": "4",
    "max.message.bytes": "0",
    "max.decompressed.message.bytes": "1",
    "message.timestamp.before.max.ms": "0",
    "message.timestamp.type": "LogAppendTime",
    "min.insync.replicas": "9",
    "compression.type": "zstd",
    "write.caching": "true",
    "confluent.value.schema.validation": "true",
    "ottla.read.only": "true",
    "ottla.delayed.delivery.enable": "true",
    "ottla.retention.groups": "absent",
}


@contextlib.contextmanager
def started():
    cluster = Cluster(1, SETTINGS)
    mqtt.enable(cluster[1])
    with cluster, cluster.connect() as client:
        yield cluster, client


class State:
    """An offset, an open transaction, a queue's position and a retained message."""

    def __init__(self, cluster, name="t"):
        self.cluster, self.name = cluster, name
        cluster.create_topic(name)
        self.queue = share.Queue(cluster, name)
        self.queue.produce(3)
        share.configure(cluster, self.queue.group, {"share.auto.offset.reset": "earliest"})
        with cluster.connect() as client:
            self.join(client)
            client.wait_commit("g", {(name, 0): 2})
            with self.queue.member() as worker:
                assert worker.take() == [(0, 2, 1)]
                assert worker.acknowledge((0, 2, share.ACCEPT)) == NONE
            self.producer = TransactionalProducer(client, name)
            self.producer.send(name, 0, [b"open"])
        device = mqtt.connect(cluster[1], "device")
        device.publish(name, "kept", retain=True)
        device.disconnect()

    def join(self, client):
        wait_coordinator(client)
        member = ShareMember(client, [self.name], self.queue.group)
        until("the queue's partition", member.beat)
        member.leave()

    def check(self):
        """After a restart, so the coordinators have loaded their logs."""
        self.cluster.restart(1)
        place = (self.name, 0)
        with self.cluster.connect() as client:
            wait_coordinator(client)
            assert client.committed("g", [place]) == {place: (2, NONE)}
            self.producer.client = client
            wait_equal("the transaction", self.producer.state, "Ongoing")
            self.producer.end(True)
        with self.queue.member() as worker:
            assert worker.take()[0][0] == 3
        reader = mqtt.subscriber(self.cluster[1], self.name)
        assert reader.message().payload == b"kept"
        reader.disconnect()


def test_they_get_no_more_partitions():
    with started() as (cluster, client):
        state, others = State(cluster), ("__consumption_archive", "_schemas")
        for name in others:
            cluster.create_topic(name)
        for is_trial in (True, False):
            topics = [{"name": one, "count": 7, "assignments": None} for one in TOPICS + others]
            response = client.call("CreatePartitions", 3, topics=topics, validateOnly=is_trial)
            assert {one["errorCode"] for one in response["results"]} == {INVALID_TOPIC}, response
        file = Path(cluster[1].own_dir, "topics.yaml")
        file.write_text(f"topics:\n  - name: {OFFSETS}\n    partitions: 7\n")
        for command in (
            f"topic alter {OFFSETS} -p 7 -b",
            f"kafka-topics --alter --topic {OFFSETS} --partitions 7 --bootstrap-server",
            f"rpk topic add-partitions {OFFSETS} --num 6 --brokers",
            f"apply -f {file} --add-partitions -b",
        ):
            done = run_ottla(*command.split(), cluster.bootstrap, status=1)
            assert "cannot get more partitions" in done.stdout + done.stderr, done
        state.check()


def test_they_stay_compacted():
    with started() as (cluster, client):
        state = State(cluster)
        for name in TOPICS:
            changes = (("delete", 0), (None, DELETE), ("delete", APPEND), ("compact", SUBTRACT))
            for value, operation in changes:
                result = client.alter_configs(TOPIC, name, {POLICY: value}, operation)
                assert result["errorCode"] == INVALID_CONFIG, result
            emptied = [{"resourceType": TOPIC, "resourceName": name, "configs": []}]
            (result,) = client.call("AlterConfigs", 2, resources=emptied)["responses"]
            assert result["errorCode"] == INVALID_CONFIG, result
            assert client.delete_records(name, 0, -1)[1] == INVALID_TOPIC
            cluster.alter_configs(TOPIC, name, {POLICY: "compact"})
        state.check()


def test_other_configs_cost_no_state():
    with started() as (cluster, _):
        before = State(cluster)
        for name in TOPICS:
            cluster.alter_configs(TOPIC, name, HARSH)
        State(cluster, "after").check()
        before.check()


def test_a_client_creates_them_compacted():
    with started() as (cluster, client):
        for name in TOPICS:
            for policy in ("delete", "compact,delete"):
                assert client.create_topics([(name, 1, {POLICY: policy})]) == {name: INVALID_CONFIG}
            cluster.create_topic(name, 3 if name == "__mqtt_state" else 1, retention_ms=1)
            assert cluster.configs(TOPIC, name, [POLICY]) == {POLICY: "compact"}
        State(cluster).check()


def test_a_similar_name_does_not_block_them():
    with started() as (cluster, _):
        for name in TOPICS:
            cluster.create_topic("_." + name[2:])
        State(cluster).check()


def test_their_deletion_needs_consent():
    with started() as (cluster, client):
        state = State(cluster)
        cluster.alter_configs(BROKER, "", {PROTECTION: "false"})
        protected = [name for name in TOPICS if name != OFFSETS]
        results = client.call("DeleteTopics", 5, topicNames=protected)["responses"]
        assert {one["errorCode"] for one in results} == {DELETION_DISABLED}, results
        state.check()
        for name in protected:
            cluster.alter_configs(TOPIC, name, {PROTECTION: "false"})
        with cluster.connect() as restarted:
            assert restarted.delete_topics(TOPICS) == dict.fromkeys(TOPICS, NONE)
        State(cluster, "anew").check()


def test_groups_start_over_after_a_deletion_of_the_offsets():
    with started() as (cluster, client):
        state = State(cluster)
        assert client.delete_topics([OFFSETS]) == {OFFSETS: NONE}
        state.join(client)
        assert client.committed("g", [("t", 0)]) == {("t", 0): (-1, NONE)}
        share.configure(cluster, state.queue.group, {"share.isolation.level": "read_uncommitted"})
        with state.queue.member() as worker:
            assert 3 in share.offsets_of(worker.take())
        State(cluster, "anew").check()


if __name__ == "__main__":
    cases.main("cluster", globals())
