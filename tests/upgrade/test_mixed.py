#!/usr/bin/env python3
"""Requests between a node of the last release and one of today's build."""

import os
import shutil
import sys
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
import mqtt
import releases
import token_users
from client import NONE, batch, produce_one, until, wait_for
from cluster import Cluster
from clusters import HELD, UNSIGNED_TOKENS, replace, use
from deployment import Deployment
from http_api import Api
from identity_providers import unsigned_token
from level6 import expect
from message_sets import GZIP, Message, consume, message_set
from mqtt import STORED, connect, subscriber
from past_producers import SETTINGS, at_leader, check, new_producers, write_and_expire
from separate_roles import SeparateRoles
from state import TOPIC
from tapped import carried, tapped_cluster, wait_replicated
from volumes import new_cluster, run, stored, wait_equal, write

TAGS = {"past_producers_*": "slow"}


def auto_creation(release):
    """The release's controller creates the topic with the asking broker's defaults."""

    def partitions():
        found = client.call("Metadata", 12, topics=[{"name": "t"}], allowAutoTopicCreation=True)
        return found["topics"][0]["partitions"]

    cluster = Cluster(2, each={1: {"num.partitions": 2}, 2: {"num.partitions": 3}}, voters=1)
    cluster[1].binary = release
    with cluster, cluster.connect(2) as client:
        assert len(wait_for("the topic", partitions, 60)) == 3


def legacy_requests(release):
    """An upgraded node serves them while the controller is not upgraded."""
    cluster = Cluster(2, voters=1)
    cluster[1].binary = release
    with cluster, cluster.connect(2) as client:
        replicas = [{"partitionIndex": 0, "brokerIds": [2, 1]}]
        topic = {"name": "t", "numPartitions": -1, "replicationFactor": -1, "assignments": replicas}
        assert client.call("CreateTopics", 0, topics=[topic])["topics"][0]["errorCode"] == NONE
        cluster.give_lead("t", 0, 2)
        records = message_set(0, [Message(0, b"k", b"v")], GZIP)
        wait_for("an append", lambda: produce_one(client, 0, "t", records)["errorCode"] == NONE)
        assert consume(client, 0, "t")[0] == Message(0, b"k", b"v", codec=GZIP)
        deleted = client.call("DeleteTopics", 0, topicNames=["t"], timeoutMs=30000)
        assert deleted["responses"] == [{"name": "t", "errorCode": NONE}]


def data_links(release):
    """Partition data takes the inter-broker listener between any two nodes."""
    with tapped_cluster() as cluster, use(cluster, release):
        cluster.create_on("t", [1, 2, 3])
        for node in (1, 2):
            replace(cluster, node, None)
            for leader in (1, 3):
                text = b"step %d, leader %d" % (node, leader)
                cluster.give_lead("t", 0, leader)
                cluster.produce("t", 0, batch([text]))
                wait_replicated(cluster, "t", text, list(cluster))
                assert not carried(cluster.controller, text), text


def mixed_replicas(release):
    """Each build follows the other, and a follower of the release still applies retention."""
    settings = {"log.initial.task.delay.ms": 0, "log.retention.check.interval.ms": 100}
    cluster = new_cluster(settings)
    with use(cluster, release):
        cluster.create_on("t", [2, 3, 4])
        values = write(cluster, b"old", 3)
        cluster[4].binary = None
        cluster.restart(4)
        for leader in (4, 2):
            cluster.give_lead("t", 0, leader)
            values += write(cluster, b"led by %d" % leader, 1)
            wait_equal(cluster, values)
            assert not any(row["errors"] for row in run(cluster, "scrub", "start", "--wait"))
        cluster.alter_configs(TOPIC, "t", {"retention.ms": "1"})
        until("retention", lambda: not stored(cluster[4].data_dir))
        assert not any(" ERROR " in cluster[node].log() for node in cluster)


def separate_roles(release):
    cluster = SeparateRoles(1, 2)
    with use(cluster, release):
        for node in (2, 1, 3):  # each release's controller serves a broker of the other
            cluster[node].binary = None
            cluster.restart(node)
            cluster.wait_brokers(2)
            cluster.create_on(f"t{node}", [2, 3])
            cluster.produce(f"t{node}", 0, batch([b"value"]))
        log = cluster[1].log_tail(1000)
        assert all(f"node {node} over a connection that it opened" in log for node in (2, 3)), log


def mqtt_backlogs(release):
    """Node 1 is upgraded, and each side reads from a leader of the other release."""
    cluster = mqtt.mqtt_cluster(topic_rules="new:new")
    with use(cluster, release):
        cluster.create_on("mqtt", [2])
        cluster.create_on("new", [1])
        for name in ("old", "new"):
            subscriber(cluster[2], name, name, **STORED).disconnect()
        cluster[1].binary = None
        cluster.restart(1)
        cluster.wait_brokers(3)
        writer = connect(cluster[1])
        for index in range(2):
            writer.flood(3000)
            writer.publish_all([("old", index), ("new", index)])
        for name, node in (("old", 1), ("new", 2)):
            assert connect(cluster[node], name, **STORED).payloads(2) == ["0", "1"]
        assert Api(cluster[1]).get("/mqtt/sessions/old")["client_id"] == "old"


def past_producers(release):
    """The current build copies the partition from the release, and the release copies it back."""
    cluster = Cluster(3, SETTINGS)

    def rebuild(node, binary):
        cluster.stop(node)
        shutil.rmtree(cluster[node].data_dir)
        cluster[node].binary = binary
        cluster.start(node)
        wait_for("the catch-up", lambda: "catch-up of t-0" in cluster[node].log_tail(10000), 60)
        cluster.give_lead("t", 0, node)

    with use(cluster, release):
        cluster.create_on("t", list(cluster))
        expired = new_producers(cluster, 2)
        write_and_expire(cluster, expired)
        with at_leader(cluster) as client:
            assert client.delete_records("t", 0, -1) == (2, 0)
        for node in (1, 2):
            cluster.restart(node)  # empties its Raft log
            cluster.wait_brokers(3)
        rebuild(3, None)
        check(cluster, expired, new_producers(cluster, 2, 3))
        rebuild(2, release)


def login_terms(release):
    """Node 2 forwards to node 1, which runs the other build. The token ends with the login."""
    settings = UNSIGNED_TOKENS | HELD | {"delegation.token.secret.key": "secret"}
    for old in (1, 2):
        cluster = Deployment(True, settings, 2, voters=1)
        with use(cluster, release):
            cluster[3 - old].binary = None
            cluster.restart(3 - old)
            cluster.wait_brokers(2)
            end_s = int(time.time()) + 600
            user = token_users.TokenUser(cluster[2], unsigned_token("ann", exp=end_s))
            with user.kafka() as client:
                token = client.call("CreateDelegationToken", 2, renewers=[], maxLifetimeMs=-1)
            expect((token["errorCode"], token["maxTimestampMs"]), (NONE, end_s * 1000))


if __name__ == "__main__":
    scenarios = (
        auto_creation,
        legacy_requests,
        data_links,
        mixed_replicas,
        separate_roles,
        mqtt_backlogs,
        past_producers,
        login_terms,
    )
    cases.main("upgrade", releases.for_last(**{one.__name__: one for one in scenarios}))
