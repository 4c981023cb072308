#!/usr/bin/env python3
"""GSSAPI in the broker, with a local KDC: user names, keytabs, and logins of nodes."""

import functools
import os
import subprocess
import sys
import tempfile

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
from client import NONE, Client, wait_for
from cluster import Cluster
from identity_providers import REALM, Kdc
from ottla import BINARY, BrokerError
from sasl import FAILED, sasl_broker
from secured import keytab_login

SERVICE = "kafka/127.0.0.1"
RULES = "sasl.kerberos.principal.to.local.rules"
SCRATCH = tempfile.TemporaryDirectory(prefix="ottla-kerberos-")


@functools.cache
def kdc():
    return Kdc(SCRATCH.name)


def broker_for(keytab, principal=SERVICE, **more):
    login = {
        "listener.name.sasl_plaintext.gssapi.sasl.jaas.config": keytab_login(keytab, principal)
    }
    env = {"KAFKA_OPTS": "-Djava.security.krb5.conf=" + kdc().config, "KRB5RCACHEDIR": SCRATCH.name}
    return sasl_broker({"sasl.enabled.mechanisms": "GSSAPI", **login, **more}, env=env)


def accepts(broker, principal):
    settings = {
        "security.protocol": "SASL_PLAINTEXT",
        "sasl.kerberos.service.name": "kafka",
        "sasl.jaas.config": keytab_login(kdc().keytab(principal), principal),
    }
    words = [BINARY, "topic", "list", "-b", f"127.0.0.1:{broker.sasl_port}"]
    words += [word for pair in settings.items() for word in ("-X", "=".join(pair))]
    done = subprocess.run(words, env=kdc().env, capture_output=True, text=True, check=False)
    assert done.returncode == 0 or "invalid credentials" in done.stderr, done
    return done.returncode == 0


def is_logged(text, *brokers):
    wait_for(text, lambda: any(text in broker.log_tail(1000) for broker in brokers))


def test_user_names():
    rules = f"RULE:[2:$1-$2@$0](app-.*@{REALM})s/@.*///U, RULE:[1:$1]"
    with broker_for(kdc().keytab(SERVICE), **{RULES: rules}) as broker:
        assert accepts(broker, "alice") and accepts(broker, "app/web")
        assert not accepts(broker, "other/web")
        for text in ('"user":"alice"', '"user":"APP-WEB"', f"no user name for other/web@{REALM}"):
            is_logged(text, broker)
        assert ": opts" not in broker.log_tail(1000)


def test_a_new_key_needs_no_restart():
    with broker_for(kdc().keytab(SERVICE, "rotated")) as broker:
        kdc().keytab(SERVICE, "elsewhere")
        assert not accepts(broker, "alice")
        kdc().keytab(SERVICE, "rotated")
        assert accepts(broker, "alice")


def test_malformed_tickets():
    with broker_for(kdc().keytab(SERVICE)) as broker:
        kerberos = bytes.fromhex("600d06092a864886f712010202")
        for ticket in (b"", b"\0", kerberos + b"\1\0", kerberos + b"\4\5", b"\x60" * 100000):
            with Client(broker.sasl_port, 10.0) as client:
                assert client.call("SaslHandshake", 1, mechanism="GSSAPI")["errorCode"] == NONE
                assert client.call("SaslAuthenticate", 2, authBytes=ticket)["errorCode"] == FAILED


def test_wrong_settings_stop_the_start():
    keytab = kdc().keytab(SERVICE)
    for broker, *reasons in (
        (broker_for("/no/such/keytab"), "gssapi.sasl.jaas.config: cannot use", "/no/such/keytab"),
        (broker_for(keytab, "kafka/other"), "gssapi.sasl.jaas.config: cannot use", "kafka/other"),
        (broker_for(keytab, **{RULES: "DEFAULT,RULE:x"}), RULES + ": rule 2"),
    ):
        broker.env["LSAN_OPTIONS"] = "detect_leaks=0"  # libkrb5 leaks a name if the keytab fails
        try:
            with broker:
                raise AssertionError(f"it started despite: {reasons}")
        except BrokerError as error:
            assert all(reason in str(error) for reason in reasons), error
            broker.failed = False
            broker.close()


def test_nodes_log_in_with_a_keytab():
    login = keytab_login(kdc().keytab(SERVICE), SERVICE)
    settings = {
        "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,CONTROLLER:SASL_PLAINTEXT",
        "listener.name.controller.gssapi.sasl.jaas.config": login,
        "sasl.kerberos.service.name": "kafka",
    }
    with Cluster(3, settings, env=kdc().env) as cluster:
        cluster.create_topic("t", partitions=1, replication=3)
        is_logged('"user":"kafka"', *cluster.nodes.values())


if __name__ == "__main__":
    cases.main("cluster", globals())
