#!/usr/bin/env python3
"""A broker with late metadata takes over state whose subject it does not know, and drops none."""

import contextlib
import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
import log_dirs
import mqtt
import share
from client import NONE, SHARE_KEY, Client, batch, error_codes, until, wait_equal, wait_log
from cluster import Cluster
from faulty import Faulty
from format_level import FORMAT_LEVEL, level_of
from mirroring import Mirror
from ottla import Broker
from transactional import TransactionalProducer

LATE = 3
OFFSETS, TRANSACTIONS = "__consumer_offsets", "__transaction_state"
TRANSACTION_KEY, TOPIC = 1, 2
WINDOW_BYTES, FILLER_BYTES = 8 << 20, 30000
SETTINGS = share.SETTINGS | {
    "transaction.state.log.num.partitions": 1,
    "broker.session.timeout.ms": 600000,
    "ottla.log.dir.io.timeout.ms": 600000,
}


@contextlib.contextmanager
def started():
    """Node 1 is the controller, and all coordinators."""
    cluster = Cluster(3, SETTINGS, voters=1, kind=Faulty)
    _, cluster[LATE].second = log_dirs.spread(cluster[LATE])
    for node in cluster:
        mqtt.enable(cluster[node])
    with cluster, cluster.connect(1) as client:
        until("the level", lambda: level_of(cluster, LATE) == FORMAT_LEVEL)
        for topic, kind in (OFFSETS, 0), (TRANSACTIONS, TRANSACTION_KEY), (share.STATE, SHARE_KEY):
            keep_working(cluster, topic)
            client.wait_coordinator(share.ANY_KEY, kind)
            cluster.give_lead(topic, 0, 1)
        try:
            yield cluster, client
        finally:
            cluster[LATE].heal()


def keep_working(cluster, topic):
    """The late broker's replica of this future topic is not in its metadata directory."""
    log_dirs.alter(cluster[LATE], topic, {0: cluster[LATE].second})


def make_late(cluster, *topics):
    """The broker is the preferred leader of these topics, but does not lead them yet."""
    for topic in topics:
        assert cluster.reassign(topic, [LATE, 1, 2]) == NONE
        cluster.wait_replicas(topic, [LATE, 1, 2])
    with cluster.connect(1) as client:
        create_on_first(client, "filler")
        cluster[LATE].fault("STALL")
        # A follower applies entries without storing them, until the leader's window is full.
        for number in range(WINDOW_BYTES // FILLER_BYTES + 10):
            value = str(number).ljust(FILLER_BYTES, "x")
            client.alter_configs(TOPIC, "filler", {"ottla.retention.groups": value})


def take_over(cluster, client, *topics):
    def leads():
        wanted = [{"topic": topic, "partitions": [0]} for topic in topics]
        client.call("ElectLeaders", 2, timeoutMs=1000, topicPartitions=wanted)
        return all(cluster.partition(LATE, topic, 0)["leaderId"] == LATE for topic in topics)

    until("the late leader", leads)


def create_on_first(client, topic):
    wanted = {"name": topic, "numPartitions": -1, "replicationFactor": -1}
    wanted["assignments"] = [{"partitionIndex": 0, "brokerIds": [1]}]
    response = client.call("CreateTopics", 7, timeoutMs=30000, topics=[wanted])
    assert response["topics"][0]["errorCode"] == NONE, response
    client.wait_leader(topic, 0)


def outlast_timeouts(cluster):
    """The broker responds to a forwarded request when its wait for the metadata has timed out."""
    wanted = {"name": "probe", "numPartitions": 1, "replicationFactor": 1}
    with cluster.connect(LATE) as client:
        response = client.call("CreateTopics", 7, timeoutMs=30000, topics=[wanted])
    assert response["topics"][0]["errorCode"] == NONE, response
    assert "probe" not in [one["name"] for one in cluster.metadata(LATE)["topics"]]


def commit_at(client, producer):
    fields = {"producerId": producer.id, "producerEpoch": producer.epoch, "committed": True}

    def error():
        return client.call("EndTxn", 3, transactionalId=producer.name, **fields)["errorCode"]

    wait_equal("the commit", error, NONE)


def wait_stable(client, topic, offset):
    def stable():
        return client.fetch_partition(topic, 0, 0, committed=True)["lastStableOffset"]

    wait_equal(f"the marker in {topic}", stable, offset)


@cases.tag("ci")
def test_coordinators_keep_the_markers_offsets_and_queues_of_a_new_topic():
    with started() as (cluster, client), cluster.connect(LATE) as late:
        producer = TransactionalProducer(client, "bank")
        make_late(cluster, OFFSETS, TRANSACTIONS, share.STATE)
        create_on_first(client, "orders")
        producer.send("orders", 0, [b"a", b"b", b"c"])
        client.wait_commit("billing", {("orders", 0): 2})
        queue = share.Queue(cluster, "orders")
        queue.initialize(1)
        take_over(cluster, client, OFFSETS, TRANSACTIONS, share.STATE)
        commit_at(late, producer)
        outlast_timeouts(cluster)

        cluster[LATE].heal()
        wait_stable(client, "orders", 4)
        wanted = {("orders", 0): (2, NONE)}
        wait_equal("the offset", lambda: late.committed("billing", wanted), wanted)
        with queue.member() as member:
            assert share.offsets_of(member.take()) == [1, 2]


@cases.tag("ci")
def test_an_interrupted_deletion_of_a_queue_leaves_no_partition_out():
    """The group's record names only the topic then. The late broker knows one of two partitions."""
    with started() as (cluster, client), cluster.connect(LATE) as late:

        def start_both(offset):
            partitions = [{"partitionIndex": index, "startOffset": offset} for index in (0, 1)]
            topics = [{"topicName": "orders", "partitions": partitions}]
            response = client.call("AlterShareGroupOffsets", 0, groupId=queue.group, topics=topics)
            return error_codes(response) == {NONE}

        def delete(coordinator):
            response = coordinator.call("DeleteGroups", 2, groupsNames=[queue.group])
            return response["results"][0]["errorCode"]

        create_on_first(client, "orders")
        queue = share.Queue(cluster, "orders")
        assert cluster.reassign(share.STATE, [2]) == NONE
        cluster.wait_replicas(share.STATE, [2])
        make_late(cluster, OFFSETS)
        grown = {"name": "orders", "count": 2, "assignments": [{"brokerIds": [1]}]}
        client.call("CreatePartitions", 2, timeoutMs=30000, topics=[grown])
        until("the start offsets", lambda: start_both(0))
        cluster.kill(2)
        assert delete(client) != NONE
        cluster.start(2)
        assert queue.summary(1)["startOffset"] == 0
        take_over(cluster, client, OFFSETS)
        outlast_timeouts(cluster)
        error = delete(late)

        cluster[LATE].heal()
        until("the deletion", lambda: error == NONE or delete(late) == NONE)
        assert [queue.summary(index)["startOffset"] for index in (0, 1)] == [-1, -1]


def test_coordinators_do_not_mistake_a_recreated_topic_for_the_old_one():
    """The late broker goes on leading the deleted topic."""
    with started() as (cluster, client), cluster.connect(LATE) as late:
        keep_working(cluster, "orders")
        cluster.create_on("orders", [LATE])
        cluster.give_lead(OFFSETS, 0, LATE)
        late.wait_commit("billing", {("orders", 0): 900})
        producer = TransactionalProducer(client, "bank")
        make_late(cluster, TRANSACTIONS)
        client.delete_topics(["orders"])
        create_on_first(client, "orders")
        producer.send("orders", 0, [b"a"])
        take_over(cluster, client, TRANSACTIONS)
        commit_at(late, producer)
        assert late.committed("billing", [("orders", 0)])["orders", 0][0] == -1
        assert late.commit("billing", {("orders", 0): 1})["orders", 0] != NONE

        cluster[LATE].heal()
        wait_stable(client, "orders", 2)
        late.wait_commit("billing", {("orders", 0): 1})
        assert late.committed("billing", [("orders", 0)]) == {("orders", 0): (1, NONE)}


@cases.tag("ci")
def test_a_leader_keeps_a_dead_letter_for_a_topic_that_was_just_configured():
    with started() as (cluster, client):
        keep_working(cluster, "jobs")
        cluster.create_on("jobs", [1, 2, LATE])
        cluster.give_lead("jobs", 0, 1)
        queue = share.Queue(cluster, "jobs")
        queue.initialize(0)
        queue.produce(2)
        make_late(cluster, "jobs")
        configs = {"errors.deadletterqueue.topic.name": "dlq.jobs"}
        client.alter_configs(share.GROUP_RESOURCE, queue.group, configs)
        with queue.member() as member:
            assert member.take() == [(0, 1, 1)]
            assert member.acknowledge((0, 1, [share.REJECT, share.RELEASE])) == NONE
        wait_log(cluster[1], "Cannot write a dead letter")
        take_over(cluster, client, "jobs")
        with queue.member() as member:
            assert share.offsets_of(member.take()) == [1]
            outlast_timeouts(cluster)
            assert queue.summary()["startOffset"] == 0

            cluster[LATE].heal()
            create_on_first(client, "dlq.jobs")
            configs = {"errors.deadletterqueue.group.enable": "true"}
            cluster.alter_configs(TOPIC, "dlq.jobs", configs)
            queue.wait_start(1)
        assert client.fetch_partition("dlq.jobs", 0, 0)["highWatermark"] == 1


@cases.tag("ci")
def test_a_leader_keeps_the_marker_of_a_topic_that_was_just_promoted():
    with Broker() as source, started() as (cluster, client), cluster.connect(LATE) as late:
        with Client(source.port) as at_source:
            at_source.create_topic("orders")
            assert at_source.produce("orders", 0, batch([b"a"]))[0] == NONE
        keep_working(cluster, "orders")
        mirror = Mirror(cluster[1]).create(source)
        mirror.wait_end("orders", 0, 1)
        assert cluster.reassign("orders", [1, 2, LATE]) == NONE
        cluster.wait_replicas("orders", [1, 2, LATE])
        cluster.give_lead("orders", 0, 1)
        make_late(cluster, "orders")
        mirror.run("promote", "--timeout", 5, code=None)  # it waits for every broker
        wait_equal("the promotion", lambda: client.produce("orders", 0, batch([b"x"]))[0], NONE)
        producer = TransactionalProducer(client, "bank")
        producer.send("orders", 0, [b"b"])
        take_over(cluster, client, "orders")
        commit_at(client, producer)
        outlast_timeouts(cluster)

        cluster[LATE].heal()
        wait_stable(late, "orders", 4)


@cases.tag("ci")
def test_mqtt_clients_keep_their_messages_in_a_recreated_topic():
    """A session and a shared subscription move to a broker that leads the deleted topic."""
    session = {"clean": False, "version": 4}
    with started() as (cluster, client):
        for topic in "mqtt", "__mqtt_state":
            keep_working(cluster, topic)
        cluster.create_on("mqtt", [LATE])
        heir = mqtt.subscriber(cluster[LATE], "$share/workers/jobs")
        make_late(cluster)
        client.delete_topics(["mqtt"])
        create_on_first(client, "mqtt")
        publisher = mqtt.connect(cluster[1])
        device = mqtt.subscriber(cluster[1], "commands", "device", **session)
        worker = mqtt.subscriber(cluster[1], "$share/workers/jobs")
        publisher.publish("commands", "unacknowledged")
        for job in "ab":
            publisher.publish("jobs", job)
        for leaving in device, worker:
            leaving.expect(mqtt.PUBLISH)
            leaving.drop()
        device = mqtt.Connection(cluster[LATE].mqtt["tcp"], 4)
        device.send(mqtt.connect_packet("device", **session))
        outlast_timeouts(cluster)

        cluster[LATE].heal()
        assert device.expect(mqtt.CONNACK).present
        assert device.payloads(1) == ["unacknowledged"]
        assert sorted(heir.payloads(2)) == ["a", "b"]


if __name__ == "__main__":
    cases.main("disk", globals())
