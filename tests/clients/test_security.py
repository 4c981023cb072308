#!/usr/bin/env python3
"""Stock clients over TLS and SASL; a case is CLIENT_SCENARIO.

Each client has a probe, which gets its settings in PROBE_* variables. It produces consecutive
numbers for PROBE_SECONDS, reads them back, and exits with 0 only if each came once and in order.
"""

import functools
import itertools
import os
import re
import subprocess
import sys
from pathlib import Path

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(HERE, "..", "lib"))

import cases  # noqa: E402
import kafka_peer  # noqa: E402
import ottla  # noqa: E402
import toolchains  # noqa: E402
from client import until, wait_for  # noqa: E402
from identity_providers import REALM, unsigned_token  # noqa: E402
from leash import on_leash  # noqa: E402
from secured import MECHANISMS, PASSWORD, PROTOCOLS, RENEWAL_S, secured  # noqa: E402

TAGS = {
    "java_revoked_acl": "slow",
    "librdkafka_reauthentication": "slow",
    "java_tls": "slow",
    "java_sasl_plaintext": "slow",
    "java_wrong_credentials": "slow",
    "java_expired_certificates": "slow",
    "java_sasl_ssl": "slow",
    "java_reauthentication": "slow",
    "kafkajs_sasl_plaintext": "slow",
    "kafkajs_reauthentication": "slow",
    "aiokafka_sasl_plaintext": "slow",
    "librdkafka_sasl_plaintext": "slow",
    "sarama_reauthentication": "slow",
    "franz_reauthentication": "slow",
    "franz_*": "go",
    "sarama_*": "go",
    "kafkajs_*": "node",
    "java_*": "jvm",
}

TIMEOUT_S = 90
numbers = itertools.count()


def python(name):
    return [toolchains.python(), os.path.join(HERE, "python", "secure.py"), name]


def aiokafka_with_kerberos():
    home = toolchains.venv(os.path.join(HERE, "python", "gssapi-requirements.txt"))
    (packages,) = Path(home).glob("lib/*/site-packages")
    return ["env", f"PYTHONPATH={packages}", *python("aiokafka")]


def java():
    command = kafka_peer.java_command("Secure", classpath=[toolchains.java_classes()])
    return [command[0], *secured().java_options, *command[1:]]


COMMANDS = {
    "librdkafka": lambda: python("confluent"),
    "java": java,
    "franz": lambda: [toolchains.go_program("secure"), "franz"],
    "sarama": lambda: [toolchains.go_program("secure"), "sarama"],
    "kafkajs": lambda: [toolchains.node(), toolchains.node_program("secure.js")],
    "aiokafka": lambda: python("aiokafka"),
}
WITH_KERBEROS = {"librdkafka": lambda: python("kcat"), "aiokafka": aiokafka_with_kerberos}


def mechanisms_of(client):
    return [name for name in MECHANISMS if (client, name) != ("kafkajs", "GSSAPI")]


def secret(mechanism, is_wrong):
    if mechanism == "OAUTHBEARER":
        return unsigned_token("alice") if is_wrong else secured().issuer.keys[0].token("alice")
    if mechanism == "GSSAPI":
        return secured().stale_keytab if is_wrong else secured().keytab
    return "wrong" if is_wrong else PASSWORD


class Probe:
    def __init__(self, client, listener, mechanism=None, identity=None, is_wrong=False, **more):
        self.topic = more.get("topic") or f"open-{client}-{next(numbers)}"
        secured().admin("kafka-topics", "--create", "--topic", self.topic)
        settings = {
            "SERVER": secured().server(listener),
            "PROTOCOL": PROTOCOLS[listener],
            "TOPIC": self.topic,
            "SECONDS": more.get("seconds", 0),
            "CA": PROTOCOLS[listener].endswith("SSL") and secured().authority.certificate,
            "IDENTITY": identity and identity.pem,
            "MECHANISM": mechanism,
            "USER": mechanism and "alice",
            "SECRET": mechanism and secret(mechanism, is_wrong),
            "REALM": REALM,
        }
        env = {"PROBE_" + k: str(v) for k, v in settings.items() if v or k == "SECONDS"}
        commands = COMMANDS | (WITH_KERBEROS if mechanism == "GSSAPI" else {})
        try:
            command = commands[client]()
        except toolchains.Unavailable as why:
            raise cases.Skip(str(why)) from why
        if client == "java":
            command.append(secured().properties(listener, mechanism, identity, is_wrong))
        self.process = subprocess.Popen(
            command,
            env={**os.environ, **secured().kdc.env, **env},
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            preexec_fn=on_leash(),
        )

    def records(self):
        return int(secured().admin("kafka-get-offsets", "--topic", self.topic).split(":")[-1])

    def finish(self):
        try:
            return self.process.communicate(timeout=TIMEOUT_S)[0]
        finally:
            self.process.kill()

    def passes(self):
        output = self.finish()
        assert self.process.returncode == 0 and self.records() > 0, output[-3000:]

    def fails(self, pattern):
        output = self.finish()
        assert self.process.returncode != 0 and re.search(pattern, output, re.I), output[-3000:]
        return self


def tls(client):
    Probe(client, "TLS").passes()


def mutual_tls(client):
    Probe(client, "MUTUAL", identity=secured().authority.issue("alice")).passes()


def sasl_plaintext(client):
    for mechanism in mechanisms_of(client):
        Probe(client, "LOGIN", mechanism).passes()


def sasl_ssl(client):
    for mechanism in mechanisms_of(client):
        Probe(client, "TLSLOGIN", mechanism).passes()


def wrong_credentials(client):
    """A wrong Kerberos key is left out: the KDC rejects it, not the broker."""

    def failures():
        return len(secured().audited("login_failed", "LOGIN"))

    for mechanism in MECHANISMS[:4]:
        before = failures()
        probe = Probe(client, "LOGIN", mechanism, is_wrong=True)
        assert probe.fails("authentication ?failed|invalid_token|closed").records() == 0
        wait_for("the audit line", lambda old=before: ottla.REFERENCE or failures() > old)


def expired_certificates(client):
    assert (
        Probe(client, "EXPIRED").fails("expired|verify failed|unable to bootstrap").records() == 0
    )
    old = secured().authority.issue("old-alice", "/CN=alice", days=-1)
    rejected = "expired|certificate|unable to bootstrap|EOF|reset|broken pipe|EPIPE"
    assert Probe(client, "MUTUAL", identity=old).fails(rejected).records() == 0


def revoked_acl(client):
    topic = "revoked-" + client
    acl = ("--allow-principal", "User:alice", "--topic", topic)
    secured().admin("kafka-acls", "--add", *acl)
    probe = Probe(client, "LOGIN", "PLAIN", topic=topic, seconds=TIMEOUT_S)
    until("the first records", lambda: probe.process.poll() is not None or probe.records())
    secured().admin("kafka-acls", "--remove", "--force", *acl)
    assert probe.fails("authoriz").records() > 0


def reauthentication(client):
    with secured().expecting_renewal():
        for probe in [Probe(client, "BRIEF", name, seconds=RENEWAL_S) for name in MECHANISMS[2:4]]:
            probe.passes()


SCENARIOS = (
    tls,
    mutual_tls,
    sasl_plaintext,
    sasl_ssl,
    wrong_credentials,
    expired_certificates,
    revoked_acl,
    reauthentication,
)

for name, scenario in itertools.product(COMMANDS, SCENARIOS):
    if (name, scenario) != ("aiokafka", reauthentication):  # it lacks KIP-368
        globals()[f"test_{name}_{scenario.__name__}"] = functools.partial(scenario, name)

if __name__ == "__main__":
    cases.main("clients", globals())
