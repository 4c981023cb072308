#!/usr/bin/env python3
"""MQTT's logins, access rules, ACLs, quotas and audit lines."""

import base64
import contextlib
import os
import shutil
import sys
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import acls
import cases
import mqtt
import sasl
from certificates import Authority
from client import Client, wait_for
from commands import run_ottla
from http_api import Api
from identity_providers import unsigned_token
from kcat import kcat
from metrics import Scrape
from mqtt import AUTH, BAD_LOGIN, CONNACK, DENIED, DISCONNECT, STORED, connect, subscriber, will
from ottla import Broker, free_port
from secured import jaas

ALICE, BOB, PLUS = ((user, sasl.password_of(user)) for user in ("alice", "bob", "+"))


def secured(settings=None, **values):
    needed = acls.AUTHORIZER if "access_rules" in values else {}
    return mqtt.enable(sasl.sasl_broker(needed | (settings or {}) | mqtt.keys(**values)))


def add_user(broker, user, password):
    with Client(broker.port) as kafka:
        assert sasl.alter_users(kafka, [sasl.upsertion(user, password)]) == {user: 0}


def wait_audit(broker, *words):
    def is_logged():
        lines = [line for line in broker.log_tail(500).splitlines() if line.startswith("{")]
        return any(all(word in line for word in words) for line in lines)

    wait_for(f"an audit line with {words}", is_logged)


def test_passwords_and_tokens_are_those_of_the_kafka_listener():
    settings = {
        "sasl.enabled.mechanisms": "PLAIN,SCRAM-SHA-256,OAUTHBEARER",
        "listener.name.sasl_plaintext.oauthbearer.sasl.jaas.config": jaas(
            "OAUTHBEARER", unsecuredLoginStringClaim_sub="node"
        ),
        "delegation.token.secret.key": "secret",
    }
    with secured(settings, access_rules="allow * write %u") as broker:
        add_user(broker, "carol", "pass")
        with sasl.session(broker.sasl_port, "bob") as kafka:
            token = kafka.call("CreateDelegationToken", 2, renewers=[], maxLifetimeMs=-1)
        logins = {
            "alice": ALICE,
            "carol": ("carol", "pass"),
            "bob": (token["tokenId"], base64.b64encode(token["hmac"])),
            "dave": (None, unsigned_token("dave")),
            "erin": ("alice", unsigned_token("erin")),
        }
        for user, login in logins.items():
            connect(broker, login=login).publish(user)
        connect(broker, reason=DENIED)
        connect(broker, login=("carol", "wrong"), version=4, reason=4)
        connect(broker, login=("alice", ALICE[1] + "\0"), reason=BAD_LOGIN)
        connect(broker, login=(None, unsigned_token("dave", exp=1)), reason=BAD_LOGIN)
        wait_audit(broker, "MQTT_TCP", "carol", "SCRAM-SHA-256")


def test_scram_runs_in_auth_packets_and_a_login_keeps_its_user():
    method = "SCRAM-SHA-256"

    def auth(reason, data):
        return mqtt.packet(
            AUTH, bytes([reason]) + mqtt.properties(5, {"method": method, "data": data})
        )

    with secured() as broker:
        add_user(broker, "carol", "pass")
        add_user(broker, "dave", "pass")
        client = mqtt.Connection(broker.mqtt["tcp"])
        for user, kind, reason in (
            ("carol", CONNACK, 0),
            ("carol", AUTH, 0),
            ("dave", DISCONNECT, DENIED),
        ):
            steps = sasl.scram_messages(method, user, "pass")
            first = next(steps)
            client.send(
                mqtt.connect_packet("c", method=method, data=first)
                if kind == CONNACK
                else auth(0x19, first)
            )
            client.send(auth(0x18, steps.send(client.expect(AUTH).more["data"])))
            last = client.receive()
            assert (last.kind, last.reason) == (kind, reason), last
            if reason == 0:
                with contextlib.suppress(StopIteration):
                    steps.send(last.more["data"])
                client.publish("a")


@cases.tag("slow")
def test_a_connection_ends_with_its_login():
    with secured({"connections.max.reauth.ms": 3000}) as broker:
        assert connect(broker, login=ALICE).rest() == [(DISCONNECT, 0xA0)]


def test_certificates_name_the_user_and_cannot_be_avoided():
    broker = Broker(acls.AUTHORIZER | mqtt.keys(access_rules="allow * write %u"))
    authority = Authority(broker.own_dir)
    broker.overrides |= {
        "listeners": f"PLAINTEXT://{broker.bootstrap},SSL://127.0.0.1:{free_port()}",
        "ssl.keystore.type": "PEM",
        "ssl.keystore.location": authority.issue("broker").pem,
        "ssl.truststore.type": "PEM",
        "ssl.truststore.location": authority.certificate,
        "ssl.client.auth": "required",
        "ssl.principal.mapping.rules": "RULE:^CN=(.*)$/$1/",
    }
    assert mqtt.enable(broker, "tcp").spawn().process.wait(60) == 1
    assert "requires client certificates" in broker.log_tail()
    broker.process = None
    with mqtt.enable(broker, "tls"):
        client = connect(
            broker, context=authority.client_context(authority.issue("pump")), login=BOB
        )
        client.publish("pump")
        client.publish("bob", reason=DENIED)
        with contextlib.suppress(OSError):
            connect(broker, context=authority.client_context())
            raise AssertionError("a client without a certificate got in")


def test_devices_can_have_users_of_their_own():
    settings = {
        "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,"
        "SASL_PLAINTEXT:SASL_PLAINTEXT,DEVICES:SASL_PLAINTEXT",
        "listener.name.devices.plain.sasl.jaas.config": sasl.plain_users("pump"),
    }
    with secured(settings, listener_name="DEVICES") as broker:
        connect(broker, login=("pump", sasl.password_of("pump"))).publish("a")
        connect(broker, login=ALICE, reason=BAD_LOGIN)
        assert sasl.login_error(broker.sasl_port, "pump") != 0
        assert "listener.name.devices" not in broker.log_tail(100)


def test_rules_keep_devices_apart():
    rules = "allow * readwrite u/%u/#, allow * readwrite c/%c,"
    rules += "allow bob read #, deny bob read u/+/secret"
    with secured(access_rules=rules) as broker:
        add_user(broker, *PLUS)
        alice, bob = connect(broker, "a", login=ALICE, **STORED), subscriber(broker, "#", login=BOB)
        assert alice.subscribe("c/a", "u/bob/#", "u/+/x", "#", "$share/g/#") == [1] + [DENIED] * 4
        assert bob.subscribe("u/alice/secret", "$share/g/#") == [DENIED] * 2
        assert connect(broker, "#", 4, login=PLUS).subscribe("u/+/#", "c/#", "c/a") == [0x80] * 3
        alice.publish("u/bob/x", reason=DENIED)
        alice.publish("u/bob/x", qos=0)
        old = connect(broker, version=4, login=ALICE)
        old.start("u/bob/x", "x")
        assert old.rest() == []
        connect(broker, login=ALICE, will=will("u/bob/x"), reason=DENIED)
        for clean in (True, False):
            connect(broker, "a", login=BOB, clean=clean, reason=DENIED)
        alice.publish_all([("u/alice/secret", "x"), ("u/alice", "end")])
        assert bob.until() == []
        wait_audit(broker, "MqttPublish", "alice", "u/bob/x")
    with mqtt.mqtt_broker(access_rules="") as broker:
        assert connect(broker).subscribe("a") == [DENIED]
        connect(broker).publish("a", reason=DENIED)


def test_stored_state_does_not_outlive_its_rule():
    with secured(access_rules="allow * readwrite #") as broker:
        alice = subscriber(broker, "#", "a", login=ALICE, will=will("w", delay=600), **STORED)
        alice.publish("r", retain=True)
        subscriber(broker, "#", "stored", login=ALICE, **STORED).expect(mqtt.PUBLISH)
        broker.overrides |= mqtt.keys(access_rules="allow bob readwrite #,allow alice read open")
        broker.restart()
        bob = subscriber(broker, "#", login=BOB)
        connect(broker, "a", login=ALICE)
        wait_audit(broker, "MqttWill", "alice")
        bob.publish_all([("closed", "x"), ("open", "end")])
        assert [got.topic for got in bob.until()] == ["closed"]
        assert connect(broker, "stored", login=ALICE, **STORED).until() == []


def test_acls_of_the_kafka_topics_apply_at_once():
    with secured(acls.AUTHORIZER, topic_rules="o:open") as broker, Client(broker.port) as kafka:
        alice = connect(broker, "a", login=ALICE)
        alice.publish("a", reason=DENIED)
        assert alice.subscribe("#") == [DENIED]
        acls.grant(
            kafka,
            *(
                acls.acl("alice", right, acls.TOPIC, topic)
                for right in (acls.READ, acls.WRITE)
                for topic in ("mqtt", "open")
            ),
        )
        assert alice.subscribe("#") == [1]
        assert acls.revoke(kafka, operation=acls.READ, resourceNameFilter="mqtt") == 1
        alice.publish("a")
        alice.subscribe("#")  # returns when that record was dispatched
        alice.publish("o", "end")
        assert alice.until() == []
        api = Api(broker, *BOB)
        assert (
            api.error("GET", "/mqtt/clients")[0] == api.error("DELETE", "/mqtt/clients/a")[0] == 403
        )


def alter(kafka, key, value, operation=0, broker=""):
    configs = {"ottla.mqtt.access." + key: value}
    return kafka.alter_configs(4, broker, configs, operation)["errorMessage"]


def test_a_rule_is_enough_and_opens_nothing_of_kafka():
    with (
        secured(acls.AUTHORIZER, access_rules="allow * readwrite %u") as broker,
        Client(broker.port) as kafka,
    ):
        alice, forged = subscriber(broker, "alice", "a", login=ALICE), [("mqtt.username", "bob")]
        alice.publish("alice", pairs=forged, retain=True)
        assert alice.message().more == {"pairs": forged}
        (headers,) = kcat(broker.bootstrap, "-C", "-t", "mqtt", "-e", "-q", "-f", r"%h\n")
        assert headers.endswith("mqtt.username=alice,mqtt.retain=true,mqtt.user.mqtt.username=bob")
        with sasl.session(broker.sasl_port, "alice") as device:
            assert device.fetch("mqtt", 0, 0).error == 29
        acls.grant(kafka, acls.acl("bob", acls.DESCRIBE, acls.CLUSTER, "kafka-cluster"))
        api, path = Api(broker, *BOB), "/mqtt/retained/alice"
        assert api.error("GET", path) == (403, "TOPIC_AUTHORIZATION_FAILED")
        acls.grant(kafka, acls.acl("bob", acls.READ, acls.TOPIC, "mqtt"))
        assert api.get(path)["user"] == "alice" and api.error("DELETE", path)[0] == 403
        assert not alter(kafka, "needs.acls", "true")
        alice.publish("alice", reason=DENIED)


def test_rules_change_for_connected_clients():
    delete, append = 1, 2
    lax = {"allow.everyone.if.no.acl.found": "true"}
    with secured(lax, access_rules="allow * readwrite a/#") as broker, Client(broker.port) as kafka:
        assert "does not bind Kafka clients" in broker.log_tail(100)
        alice = subscriber(broker, "a/#", login=ALICE)
        assert "is not of the form" in alter(kafka, "rules", "allow * all #")
        assert "cannot be set for one broker" in alter(kafka, "rules", "", broker="1")
        assert "whole list" in alter(kafka, "rules", "allow * read b", append)
        assert not alter(kafka, "rules", "allow * readwrite a/#")
        assert not alter(kafka, "rules", "deny alice read a/1,allow alice write b", append)
        alice.publish_all([("b", "x"), ("a/1", "x"), ("a/2", "end")])
        assert alice.until() == []
        wait_for("the log", lambda: "it may not read" in broker.log_tail())
        assert not alter(kafka, "rules", "")
        alice.publish("a/2", reason=DENIED)
        alice = connect(broker.restart(), login=ALICE)
        alice.publish("a/2", reason=DENIED)
        with Client(broker.port) as again:
            assert not alter(again, "rules", None, delete)
        alice.publish("a/2")


def test_a_user_takes_over_a_session_from_before_the_logins():
    with secured(listener_name="PLAINTEXT") as broker:
        subscriber(broker, "a", "c", **STORED).disconnect()
        connect(broker).publish("a", "queued")
        del broker.overrides["ottla.mqtt.listener.name"]
        assert connect(broker.restart(), "c", login=ALICE, **STORED).payloads(1) == ["queued"]
        connect(broker, "c", login=BOB, reason=DENIED)


@cases.tag("slow")
def test_quotas_delay_a_client_and_lose_nothing():
    with mqtt.mqtt_broker({"quota.window.num": 2}) as broker:
        for key in ("producer_byte_rate", "consumer_byte_rate"):
            Api(broker).patch("/quotas", client_id=key, values={key: 10000})
            client, start = subscriber(broker, key, key), time.monotonic()
            client.publish_all([(key, "x" * 25000), (key, "end")])
            assert len(client.until()) == 1 and time.monotonic() - start > 0.4
        assert Scrape(broker).total("ottla_mqtt_messages_rejected_total") == 0


def test_rules_that_a_login_would_bypass_are_rejected():
    rules = mqtt.keys(access_rules="allow * readwrite devices/%u/#")
    with secured() as broker, Client(broker.port) as kafka:
        words = ["--alter", "--entity-type", "brokers", "--entity-default", "--add-config"]
        words += ["=".join(*rules.items()), "--bootstrap-server", broker.bootstrap]
        assert "needs authorizer" in run_ottla("kafka-configs", *words, status=1).stderr
        broker.overrides |= rules
        kafka.create_topic("kept")
        broker.stop()
        broker.start().stop()
        shutil.rmtree(broker.data_dir)
        assert "needs authorizer" in run_ottla(*broker.command()[1:], status=1).stderr


if __name__ == "__main__":
    cases.main("cluster", globals())
