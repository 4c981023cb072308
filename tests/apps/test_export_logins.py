#!/usr/bin/env python3
"""After an export, Kafka admits the same clients as Ottla, under the same names. Where it cannot,
the export stops, and with --accept-loss Kafka admits no further client."""

import re
import signal
import sys
import tempfile
from contextlib import ExitStack, closing, contextmanager
from pathlib import Path

import harness  # isort: skip

import acls
import cases
import recipes
from certificates import JAVA_KEY_PASSWORD, JAVA_PASSWORD
from client import wait_for
from exported_kafka import Exported, running
from exporting import targets
from identity_providers import AUDIENCE, CLIENT_SECRET, ISSUER
from ottla import TOP, free_port
from secured import jaas
from secured_nodes import NODE_LOGIN, REJECTED, World, formatted_nodes, who_gets_in

sys.path.insert(0, str(Path(TOP, "broker/config")))
from key_moves import read_moves

OPTIONS = None
MOVES = read_moves(Path(TOP, "broker/config/moves.txt"))
LOSSES = {name for (_, name), fates in MOVES.items() if fates.export == "loss"}
HOSTILE = re.compile("wrong|foreign (key|issuer|ticket)|unsigned")
THREE = {"controller.quorum.voters": "@,@,@"}
SIGNED = {
    "sasl.enabled.mechanisms": "OAUTHBEARER",
    "sasl.oauthbearer.jwks.endpoint.url": "/jwks",
    "sasl.oauthbearer.expected.issuer": ISSUER,
    "sasl.oauthbearer.expected.audience": AUDIENCE,
}


class OnKafka(Exported):
    def wait_ready(self, timeout_s=None):
        def has_started():
            assert self.alive(), re.findall(r".*(?:ERROR|Exception:).*", self.log())[:6]
            return "Kafka Server started" in self.log()

        wait_for("Kafka's start", has_started, self.start_timeout_s, 0.2)
        return self


def exported(nodes):
    """With free ports for a quorum that the export has moved."""
    kafkas = [OnKafka(node) for node in nodes]
    known = {str(port) for node in nodes for port in node.ports.values()}
    voters = kafkas[0].overrides["controller.quorum.voters"]
    for port in set(re.findall(r"@localhost:(\d+)", voters)) - known:
        free = free_port()
        for kafka in kafkas:
            for key in ("listeners", "controller.quorum.voters"):
                kafka.overrides[key] = kafka.overrides[key].replace(f":{port}", f":{free}")
    return kafkas


def export_all(nodes, losses):
    words = []
    if len(nodes) > 1:
        words = ["--states", Path(nodes[0].own_dir, "states")]
        for node in nodes:
            node.run("export-kafka", "--save-state", words[1])
    for node in nodes:
        command = ["export-kafka", "--to", targets(node)[0], *words]
        if losses:
            output = node.run(*command, "--accept-settings", status=1).stderr
            listed = output.partition("records or rights:")[2]
            assert all(one in listed for one in losses), output
        node.run(*command, *["--accept-loss"] * bool(losses))


def compare(world, recipe, further_losses=()):
    """Returns the logins that Kafka has admitted."""
    losses = [key for key in recipe if re.sub(r"listener\.name\.\w+\.", "", key) in LOSSES]
    nodes = formatted_nodes(world, recipe)
    with ExitStack() as stack:
        for node in nodes:
            stack.callback(node.close)
            node.failed = True
            node.spawn()
        for node in nodes:
            node.wait_ready()
        ours = who_gets_in(world, nodes[0], True)
        for node in nodes:
            node.process.send_signal(signal.SIGTERM)
        for node in nodes:
            node.stop_after_signal()
        export_all(nodes, [*losses, *further_losses])
        with running(exported(nodes)):
            theirs = who_gets_in(world, nodes[0], False)
        assert any(ours.values()), "Ottla admits no client"
        loses_tokens = any("ottla.oauth." in key for key in losses)
        for (listener, certificate, login), own in ours.items():
            other = theirs[listener, certificate, login]
            if len(nodes) == 1 and nodes[0].is_for_controllers(listener):
                # Only Kafka opens that port.
                clients = [one for key, one in ours.items() if key[1:] == (certificate, login)]
                assert other is REJECTED or any(clients), (listener, certificate, login)
            elif loses_tokens and "token" in login:
                assert other in (own, REJECTED), (listener, certificate, login)
            else:
                assert other == own, (listener, certificate, login)
        for node in nodes:
            node.failed = False
    return {login for (_, _, login), standing in theirs.items() if standing}


@contextmanager
def new_world():
    with tempfile.TemporaryDirectory() as folder, closing(World(folder)) as world:
        yield world


def compare_all(world, found, least):
    """Equal recipes run once."""
    assert len(found) >= least, list(found)
    distinct = {str(sorted(keys.items())): name for name, keys in reversed(found.items())}
    names = [name for name in found if name in distinct.values() and OPTIONS.recipe in name]
    for name in names:
        print(name)
        admitted = compare(world, found[name])
        assert not any(map(HOSTILE.search, admitted)), (name, admitted)
    return f"{len(names)} recipes"


@cases.tag("ci")
def test_a_sample_of_the_manual():
    sample = (
        "reference/logins.md: Validate tokens",
        "guide/secure.md: Set up TLS, SASL/SCRAM and ACLs",
    )
    found = recipes.of_manual()
    with new_world() as world:
        return compare_all(world, {name: found[name] for name in sample}, 2)


@cases.tag("slow")
def test_every_recipe_of_the_manual():
    with new_world() as world:
        return compare_all(world, recipes.of_manual(), 25)


@cases.tag("slow")
def test_every_recipe_of_the_chart():
    with new_world() as world:
        return compare_all(world, recipes.of_chart(), 5)


def other_forms(world):
    """Forms that the manual describes in words."""
    modules = world.folder / "jaas.conf"
    first = jaas("PLAIN", user_alice="alice-secret", **{"user_a@b": r"\"\\"})
    modules.write_text(f"KafkaServer {{ {first} {jaas('PLAIN', user_alice='wrong')} }};")
    store = f"-Djavax.net.ssl.trustStore={world.authority.trust_store('JKS')}"
    with_controller = {"listeners": "SASL_SSL://:1,CONTROLLER://:2"}
    with_controller["listener.security.protocol.map"] = "SASL_SSL:SASL_SSL,CONTROLLER:PLAINTEXT"
    scram = acls.AUTHORIZER | {
        "listener.security.protocol.map": "SASL_SSL:SASL_SSL,CONTROLLER:SASL_SSL",
        "super.users": "User:node",
        "sasl.mechanism.controller.protocol": "SCRAM-SHA-256",
        "sasl.mechanism.inter.broker.protocol": "SCRAM-SHA-256",
        "sasl.jaas.config": NODE_LOGIN,
    }
    return {
        "a JAAS file": {
            "listeners": "SASL_PLAINTEXT://:1",
            "sasl.enabled.mechanisms": "plain",
            "KAFKA_OPTS": f"-Djava.security.auth.login.config={modules}",
        },
        "the JVM's trust store": {
            "listeners": "SSL://:1",
            "ssl.client.auth": "required",
            "KAFKA_OPTS": f"{store} -Djavax.net.ssl.trustStorePassword={JAVA_PASSWORD}",
        },
        "a listener's name in a variable": {
            "listeners": "SASL_SSL://:1",
            "ssl.truststore.location": "ca.crt",
            "KAFKA_LISTENER_NAME_SASL_SSL_SSL_CLIENT_AUTH": "required",
        },
        "JKS beside PEM": {
            "listeners": "A://:1,B://:2",
            "listener.security.protocol.map": "A:SSL,B:SSL",
            "ssl.keystore.location": world.own.jks(),
            "ssl.keystore.password": JAVA_PASSWORD,
            "listener.name.a.ssl.key.password": JAVA_KEY_PASSWORD,
            "listener.name.b.ssl.keystore.location": "node.pem",
        },
        "one node without a login of its own": with_controller,
        "one node with a PLAINTEXT controller": with_controller
        | {key: value for key, value in scram.items() if key.startswith("sasl.")},
        "one node that ACLs deny": acls.AUTHORIZER
        | {"listeners": "PLAINTEXT://:1,CONTROLLER://:2", "super.users": "User:admin"},
        "one node with a login of its own": with_controller | scram,
        "a quorum on the inter-broker listener": THREE
        | scram
        | {
            "listeners": "SASL_SSL://:1",
            "listener.security.protocol.map": "SASL_SSL:SASL_SSL,CONTROLLER:PLAINTEXT",
            "controller.listener.names": "",
            "inter.broker.listener.name": "SASL_SSL",
            "listener.name.sasl_ssl.ssl.truststore.location": "ca.crt",
        },
        "one voter and another broker": with_controller
        | scram
        | {
            "controller.quorum.voters": "@",
            "ottla.internal.topic.min.brokers": "2",
            "ssl.truststore.location": "ca.crt",
        },
        "nodes that log in with tokens": THREE
        | SIGNED
        | {
            "listeners": "A://:1,CONTROLLER://:2",
            "listener.security.protocol.map": "A:SASL_PLAINTEXT,CONTROLLER:SASL_PLAINTEXT",
            "sasl.mechanism.controller.protocol": "OAUTHBEARER",
            "sasl.mechanism.inter.broker.protocol": "OAUTHBEARER",
            "sasl.oauthbearer.token.endpoint.url": "/token",
            "sasl.oauthbearer.client.credentials.client.id": "node",
            "sasl.oauthbearer.client.credentials.client.secret": CLIENT_SECRET,
        },
        "a login module with options": SIGNED
        | {
            "listeners": "SASL_PLAINTEXT://:1",
            "sasl.jaas.config": jaas("OAUTHBEARER", unsecuredValidatorRequiredScope="none"),
        },
    }


@cases.tag("slow")
def test_other_forms_of_the_settings():
    with new_world() as world:
        return compare_all(world, other_forms(world), 12)


@cases.tag("slow")
def test_a_quorum_with_scram_but_without_tls_needs_consent():
    with new_world() as world:
        recipe = recipes.render({"sasl": {"enabled": True, "secret": "users"}})
        assert compare(world, recipe, ["PLAIN"]) == {"SCRAM-SHA-512"}


@cases.tag("slow")
def test_unsigned_tokens_that_were_asked_for():
    prefix = "listener.name.sasl_plaintext.oauthbearer."
    recipe = {
        "listeners": "SASL_PLAINTEXT://:1",
        "sasl.enabled.mechanisms": "OAUTHBEARER",
        prefix + "sasl.jaas.config": jaas("OAUTHBEARER", unsecuredLoginStringClaim_sub="node"),
    }
    with new_world() as world:
        assert compare(world, recipe) == {"an unsigned token"}


if __name__ == "__main__":
    cases.main(harness.LAYER, globals(), [("--recipe", str, "", "a part of the recipes' names")])
