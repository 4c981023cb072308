#!/usr/bin/env python3
"""A listener's stores are reloaded and replaced through AlterConfigs, with Kafka's validation."""

import os
import ssl
import subprocess
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
import kafka_peer
import wire
from certificates import LOOPBACK, PASSWORD, Authority, read
from client import NONE, Client, wait_for, wait_log
from test_tls import authority, connect, is_served, own_tool, secured_cluster, write
from tls_workshop import AUTHORITY, REJECTED, secured, workshop

BROKER, INVALID_REQUEST = 4, 42
SET, DELETE, APPEND = 0, 1, 2
PREFIX = "listener.name.ssl."
KEY_STORE, TRUST_STORE = "ssl.keystore.location", "ssl.truststore.location"


def alter(port, configs, broker="1", prefix=PREFIX, operation=SET, validate_only=False):
    """Returns the error's message, or None."""
    items = {prefix + key: value for key, value in configs.items()}
    with Client(port) as client:
        result = client.alter_configs(BROKER, broker, items, operation, validateOnly=validate_only)
    assert result["errorCode"] in (NONE, INVALID_REQUEST), result
    return result["errorMessage"] if result["errorCode"] != NONE else None


def configs_tool(broker, *words):
    entity = ("--bootstrap-server", broker.bootstrap, "--entity-type", "brokers", "--entity-name")
    status, output, errors = own_tool("kafka-configs", *entity, "1", *words)
    assert status == 0, output + errors
    return output


def serves(broker, ca, identity):
    with connect(broker, ca.client_context()) as client:
        return client.socket.getpeercert(True) == ssl.PEM_cert_to_DER_cert(
            read(identity.certificate)
        )


def test_the_same_path_again_reloads_at_once():
    with authority() as ca:
        own = ca.issue("broker")
        with secured({KEY_STORE: own.pem}) as broker:
            for _ in range(3):
                ca.issue("broker")
                configs_tool(broker, "--alter", "--add-config", f"{PREFIX}{KEY_STORE}={own.pem}")
                assert serves(broker, ca, own)
            write(ca.folder, "broker.pem", b"half a file")
            assert "neither JKS" in alter(broker.port, {KEY_STORE: own.pem})
            assert serves(broker, ca, own)


def test_a_new_store_survives_a_restart_and_its_password_stays_hidden():
    with authority() as ca:
        old, new = ca.issue("old", "/CN=broker"), ca.issue("new", "/CN=broker")
        change = {KEY_STORE: new.pkcs12(), "ssl.keystore.password": PASSWORD}
        with secured({KEY_STORE: old.pem}) as broker:
            with connect(broker, ca.client_context()) as kept:
                assert alter(broker.port, change, validate_only=True) is None
                assert PREFIX not in configs_tool(broker, "--describe") and serves(broker, ca, old)
                assert alter(broker.port, change) is None
                wait_for("the new certificate", lambda: serves(broker, ca, new))
                assert kept.call("ApiVersions", 0)["errorCode"] == NONE
            described = configs_tool(broker, "--describe")
            assert f"{PREFIX}{KEY_STORE}={change[KEY_STORE]} sensitive=false" in described
            assert f"{PREFIX}ssl.keystore.password=null sensitive=true" in described
            os.rename(old.pem, old.pem + ".away")
            broker.restart()
            assert serves(broker, ca, new)
            assert "No such file" in alter(broker.port, dict.fromkeys(change), operation=DELETE)
            os.rename(old.pem + ".away", old.pem)
            os.remove(change[KEY_STORE])
            broker.restart()
            wait_log(broker, "Cannot reload the certificates of listener SSL")
            assert serves(broker, ca, old)
            new.pkcs12()
            wait_for("the restored store", lambda: serves(broker, ca, new))
            with Client(broker.port) as client:
                nothing = {"resourceType": BROKER, "resourceName": "1", "configs": []}
                result = client.call("AlterConfigs", 2, resources=[nothing])["responses"][0]
            assert result["errorCode"] == NONE, result
            wait_for("the static store", lambda: serves(broker, ca, old))
            assert PREFIX not in configs_tool(broker, "--describe")
            assert not os.path.exists(os.path.join(broker.data_dir, "dynamic-ssl.configs"))
            assert PASSWORD not in described + broker.log_tail(10000)


def test_a_bad_change_is_rejected_and_changes_nothing():
    with authority() as ca:
        own = ca.issue("broker")
        renamed, narrow = ca.issue("renamed"), ca.issue("narrow", "/CN=broker", "DNS:localhost")
        wrong = {KEY_STORE: own.pkcs12(), "ssl.keystore.password": "hunter2"}
        same = {KEY_STORE: own.pem}
        with secured(same) as broker:
            for configs, options, cause in (
                ({KEY_STORE: "/nowhere"}, {}, "No such file"),
                ({KEY_STORE: ""}, {}, "needs a key and a certificate"),
                (wrong, {}, "password is wrong"),
                ({"ssl.keystore.key": "hunter2"}, {}, "are both set"),
                ({KEY_STORE: renamed.pem}, {}, "ssl.allow.dn.changes"),
                ({KEY_STORE: narrow.pem}, {}, "ssl.allow.san.changes"),
                ({TRUST_STORE: ca.certificate}, {}, "trust store cannot be added"),
                (same, {"prefix": ""}, "only per-listener"),
                (same, {"broker": ""}, "broker id must be specified"),
                (same, {"broker": "2"}, "Only broker 2"),
                (same, {"operation": APPEND}, "only be set or deleted"),
                ({KEY_STORE: None}, {}, "need a value"),
                ({"ssl.client.auth": "required"}, {}, "cannot be changed"),
                ({f"{n}.{KEY_STORE}": "x" for n in range(201)}, {}, "at most 200"),
            ):
                message = alter(broker.port, configs, **options)
                assert message and cause in message and "hunter2" not in message, (cause, message)
            assert PREFIX not in configs_tool(broker, "--describe") and serves(broker, ca, own)
            assert alter(broker.port, same, prefix="listener.name.typo.") is None
            wait_log(broker, f"listener.name.typo.{KEY_STORE} has no effect")
        allowed = {"ssl.allow.dn.changes": "true", PREFIX + "ssl.allow.san.changes": "true"}
        with secured({**same, **allowed}) as broker:
            other = ca.issue("other", hosts="DNS:localhost")
            inline = {
                KEY_STORE: "",
                "ssl.keystore.type": "PEM",
                "ssl.keystore.key": read(other.key),
                "ssl.keystore.certificate.chain": read(other.chain),
            }
            assert alter(broker.port, inline) is None
            wait_for("the new certificate", lambda: serves(broker, ca, other))
            assert "PRIVATE" not in configs_tool(broker, "--describe", "--all")


def test_a_new_trust_store_decides_who_gets_in():
    with authority() as ca:
        other = Authority(ca.folder, "other")
        alice, bob = ca.client_context(ca.issue("alice")), ca.client_context(other.issue("bob"))
        settings = {KEY_STORE: ca.issue("broker").pem, TRUST_STORE: ca.certificate}
        with secured({**settings, "ssl.client.auth": "required"}) as broker:
            assert is_served(broker, alice) and not is_served(broker, bob)
            assert alter(broker.port, {TRUST_STORE: other.certificate}) is None
            wait_for("the new trust store", lambda: is_served(broker, bob))
            assert not is_served(broker, alice)
            broker.kill9()
            broker.start()
            assert is_served(broker, bob) and not is_served(broker, alice)


def test_a_cluster_moves_to_a_new_authority():
    """After the move the static stores would not let a restarted node reach the others."""
    with authority() as ca, secured_cluster(ca, LOOPBACK) as cluster:
        new = Authority(ca.folder, "new")
        both = write(ca.folder, "both.crt", (read(ca.chain) + read(new.chain)).encode())
        keys = {node: new.issue(f"new{node}", f"/CN=node{node}").pem for node in cluster}
        cluster.create_on("t", [1, 2, 4])

        def change(node, key, value):
            configs = {f"{name}.{key}": value for name in ("internal", "controller")}
            return alter(cluster[node].port, configs, str(node), "listener.name.")

        def reload_count(node):
            return cluster[node].log_tail(9999).count("certificates of listener INTERNAL.")

        def change_all(step, key, value_of):
            for node in cluster:
                assert change(node, key, value_of(node)) is None
                wait_for("the reload", lambda own=node: reload_count(own) == step)

        assert "rejects the new certificate" in change(4, KEY_STORE, keys[4])
        assert "rejects the current certificate" in change(4, TRUST_STORE, new.certificate)
        change_all(1, TRUST_STORE, lambda _: both)
        change_all(2, KEY_STORE, keys.get)
        change_all(3, TRUST_STORE, lambda _: new.certificate)
        for node in (4, 1):
            cluster.restart(node)
        cluster.wait_brokers(4)
        cluster.produce("t", 0, wire.batch([b"after"]))
        cluster.give_lead("t", 0, 4)
        with cluster.connect(4) as client:
            assert wire.read_batches(client.fetch("t", 0, 0).records)


@cases.tag("slow")
def test_validation_is_that_of_kafka():
    names = "subjectAltName=DNS:a,DNS:b"
    with workshop() as shop:
        shop.issue("ca", extensions=AUTHORITY)
        shop.issue("foreign", extensions=AUTHORITY)
        static = shop.pem(shop.issue("old", "ca", "/CN=broker", names)) | shop.trusting("ca")
        static |= {"ssl.client.auth": "required"}
        shop.properties("old.properties", static)
        accepted = 0
        for number, (by, subject, extensions, options, trusted) in enumerate(
            (
                ("ca", "/CN=broker", names, "", ["ca"]),
                ("ca", "/CN=BROKER", names, "", ["ca", "foreign"]),
                ("ca", "/CN=broker", names + ",IP:127.0.0.1", "", ["ca"]),
                ("ca", "/CN=broker", "subjectAltName=DNS:a", "", ["ca"]),
                ("ca", "/CN=broker", "", "", ["ca"]),
                ("ca", "/CN=other", names, "", ["ca"]),
                ("ca", "/CN=broker", names, "-days -1", ["ca"]),
                ("ca", "/CN=broker", names + "\nextendedKeyUsage=serverAuth", "", ["ca"]),
                ("ca", "/CN=broker", names, "", ["foreign"]),
                ("foreign", "/CN=broker", names, "", ["ca", "foreign"]),
            )
        ):
            new = shop.issue(f"new{number}", by, subject, extensions, options=options)
            change = shop.pem(new) | shop.trusting(*trusted)
            kafka = shop.ask("renew", "old.properties", shop.properties("new", static | change))
            broker = shop.broker(static | {"inter.broker.listener.name": "SSL"})
            with broker:
                paths = {key: str(shop.folder / change[key]) for key in (KEY_STORE, TRUST_STORE)}
                message = alter(broker.port, paths)
            assert (kafka == REJECTED) == (message is not None), (number, kafka, message)
            accepted += message is None
        assert accepted == 3


@cases.tag("slow")
def test_kafkas_own_tool_changes_and_removes_a_store():
    with authority() as ca:
        old, new = ca.issue("old", "/CN=broker"), ca.issue("new", "/CN=broker")
        with secured({KEY_STORE: old.pem}) as broker:
            entity = ("--bootstrap-server", broker.bootstrap, "--broker", "1", "--alter")
            for words, identity in (
                (("--add-config", f"{PREFIX}{KEY_STORE}={new.pem}"), new),
                (("--delete-config", PREFIX + KEY_STORE), old),
            ):
                command = kafka_peer.tool_command("ConfigCommand", *entity, *words)
                subprocess.run(command, check=True, timeout=120)
                wait_for("the certificate", lambda own=identity: serves(broker, ca, own))


if __name__ == "__main__":
    cases.main("cluster", globals())
