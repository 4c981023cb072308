#!/usr/bin/env python3
"""MQTT clients keep their access in an upgrade, and get their backlog while releases are mixed."""

import os
import subprocess
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import acls
import cases
import mqtt
import releases
import sasl
import tiering
from client import Client
from http_api import Api
from mqtt import DENIED, STORED, connect, subscriber

TAGS = {"backlogs_*_dd67d65": "slow", "*_8c2a3f3": "slow", "*_7029478": "slow", "*_de7c2d9": "slow"}


def access(release):
    """A rule without an ACL is enough only in a cluster that was created at level 7 or later."""

    def check(broker):
        for user, reason in (("alice", 0), ("bob", DENIED if release.level < 7 else 0)):
            connect(broker, login=(user, sasl.password_of(user))).publish("a", reason=reason)

    settings = acls.AUTHORIZER | mqtt.keys(access_rules="allow * readwrite #")
    with tiering.directory() as store:
        broker = mqtt.enable(sasl.sasl_broker(settings | store.settings))
        broker.binary = release
        with broker, Client(broker.port) as kafka:
            acls.grant(kafka, acls.acl("alice", acls.WRITE, acls.TOPIC, "mqtt"))
            check(broker)
            broker.binary = None
            check(broker.restart())
            command = [broker.command()[0], "backup", "create", "-b", broker.bootstrap]
            subprocess.run(command, check=True, capture_output=True, timeout=120)
            check(broker)
        with mqtt.enable(sasl.sasl_broker(settings | {"ottla.restore.url": store.url})) as restored:
            tiering.wait_log(restored, "The restore is complete")
            check(restored)


def backlogs(release):
    """Node 1 is upgraded, and each side reads from a leader of the other release."""
    cluster = mqtt.mqtt_cluster(topic_rules="new:new")
    for node in cluster:
        cluster[node].binary = release
    with cluster:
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
        if release.level < 7:
            assert Api(cluster[1]).error("GET", "/mqtt/sessions/old")[1] == "UNSUPPORTED_VERSION"
        else:
            assert Api(cluster[1]).get("/mqtt/sessions/old")["client_id"] == "old"


if __name__ == "__main__":
    cases.main("upgrade", releases.for_levels(6, access=access, backlogs=backlogs))
