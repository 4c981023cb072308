#!/usr/bin/env python3
"""Logins and rights that a release has stored have the same effect with today's build."""

import os
import subprocess
import sys
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import acls
import archives
import cases
import mqtt
import releases
import sasl
import token_users
from client import NONE, batch, wait_log
from cluster import Cluster
from clusters import NO_EXPIRY, UNSIGNED_TOKENS, expect_level
from deployment import Deployment
from format_level import FORMAT_LEVEL
from http_api import Api
from identity_providers import unsigned_token
from level6 import STORED, expect, ottla
from test_data import ThreeNodes

TAGS = {"*_a_year_later": "slow", "*_0.[5-7].0": "slow"}


def with_sasl(settings):
    """A single node with the users alice and bob."""
    cluster = Cluster(0)
    cluster.nodes[1] = sasl.sasl_broker(NO_EXPIRY | settings)
    return cluster


def login(user):
    return user, sasl.password_of(user)


def scram_users(cluster):
    with cluster.connect() as client:
        found = client.call("DescribeUserScramCredentials", 0, users=None)["results"]
    return [one["user"] for one in found]


class FormattedUser(archives.Scenario):
    """The release has formatted a directory with --add-scram, and has never started on it."""

    LEVEL, ENDS = 5, ["stopped"]

    def set_up(self):
        self.cluster = with_sasl({"node.id": 1})

    def write(self, binary):
        words = [binary, "format", "--cluster-id=" + self.cluster.cluster_id]
        words += ["--add-scram", "SCRAM-SHA-256=[name=first,password=secret]"]
        subprocess.run(words + self.cluster[1].command()[2:], check=True, capture_output=True)

    def check(self):
        broker = self.cluster[1]
        assert os.path.exists(broker.data_dir + "/bootstrap.credentials")
        self.start()
        for _ in self.restarts():
            expect(sasl.login_error(broker.sasl_port, "first", "secret", "SCRAM-SHA-256"), NONE)
            expect(scram_users(self.cluster), ["first"])


def test_the_login_between_nodes_of_0_1_0_becomes_a_user():
    """Their metadata has no credentials, so the rise from level 1 adds those of the controller."""
    with archives.unpack(ThreeNodes, releases.ALL[0], "stopped") as archive:
        cluster = archive.cluster
        for node in cluster:
            cluster[node].overrides |= {
                "inter.broker.listener.name": "SASL_PLAINTEXT",
                "sasl.mechanism.inter.broker.protocol": "SCRAM-SHA-256",
                "listener.name.sasl_plaintext.scram-sha-256.sasl.jaas.config": (
                    f'{sasl.SCRAM_MODULE} username="node" password="secret";'
                ),
                "super.users": "User:ANONYMOUS;User:node",
            }
        expect_level(archive.start(), FORMAT_LEVEL)
        expect(scram_users(cluster), ["node"])
        archive.check_states()


class MqttAccess(archives.Scenario):
    """A rule without an ACL is enough only in a cluster that was created at level 7 or later."""

    LEVEL, ENDS = 6, ["stopped"]
    SETTINGS = acls.AUTHORIZER | mqtt.keys(access_rules="allow * readwrite #")

    def set_up(self):
        self.cluster = with_sasl(self.SETTINGS | self.store.settings)
        mqtt.enable(self.cluster[1])

    def check_access(self, broker):
        for user, reason in (("alice", 0), ("bob", mqtt.DENIED if self.release.level < 7 else 0)):
            mqtt.connect(broker, login=login(user)).publish("a", reason=reason)

    def write(self, binary):
        with self.start(binary).connect() as client:
            acls.grant(client, acls.acl("alice", acls.WRITE, acls.TOPIC, "mqtt"))
        self.check_access(self.cluster[1])

    def check(self):
        self.check_access(self.start()[1])
        ottla(self.cluster, "backup", "create")
        self.check_access(self.cluster[1])
        self.cluster.stop(1)
        restored = with_sasl(self.SETTINGS | {"ottla.restore.url": self.store.url})[1]
        restored.env |= self.clock.env
        with mqtt.enable(restored):
            wait_log(restored, "The restore is complete")
            self.check_access(restored)


class MqttUsername(archives.Scenario):
    """The header mqtt.username still names the publisher, and subscribers do not see it."""

    LEVEL = 7

    def set_up(self):
        self.cluster = with_sasl({})
        mqtt.enable(self.cluster[1])

    def write(self, binary):
        broker = self.start(binary)[1]
        mqtt.subscriber(broker, "a", "device", login=login("alice"), **STORED).disconnect()
        sender = mqtt.connect(broker, login=login("alice"))
        sender.publish("a", "queued", retain=True, pairs=[("k", "v")])

    def check(self):
        broker = self.start()[1]
        message = mqtt.connect(broker, "device", login=login("alice"), **STORED).message()
        expect((message.payload, message.more), (b"queued", {"pairs": [("k", "v")]}))
        expect(Api(broker, *login("alice")).get("/mqtt/retained/a")["user"], "alice")


class GroupAcls(archives.Scenario):
    """An ACL that allows a group, and one that denies another."""

    LEVEL = 8

    def set_up(self):
        self.cluster = Deployment(True, NO_EXPIRY | UNSIGNED_TOKENS | self.snapshots, 1)

    def write(self, binary):
        self.start(binary).create_topic("t")
        allow = token_users.of_group("dev", acls.WRITE, acls.TOPIC, "t")
        deny = allow | {"principal": "Group:guests", "permissionType": acls.DENY}
        token_users.grant(self.cluster, allow, deny)

    def produce(self, *groups):
        end_s = int(time.time()) + self.ahead_ms // 1000 + 900
        user = token_users.TokenUser(
            self.cluster[1], unsigned_token("ann", groups=groups, exp=end_s)
        )
        with user.kafka() as client:
            return client.produce("t", 0, batch([b"v"]))[0]

    def check(self):
        self.start().produce("t", 0, batch([b"waits for the leader"]))
        errors = [self.produce("dev"), self.produce("dev", "guests"), self.produce("other")]
        expect(errors, [NONE, acls.TOPIC_DENIED, acls.TOPIC_DENIED])


SCENARIOS = [FormattedUser, MqttAccess, MqttUsername, GroupAcls]

if __name__ == "__main__":
    cases.main("upgrade", globals() | archives.cases_for(SCENARIOS))
