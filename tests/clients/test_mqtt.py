#!/usr/bin/env python3
"""Stock MQTT clients over each transport, and Mosquitto as a control."""

import contextlib
import itertools
import os
import subprocess
import sys
import tempfile

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path[:0] = [os.path.join(HERE, "..", "lib"), os.path.join(HERE, "..", "cluster")]

import cases
import mqtt
import mqtt_scenarios
import toolchains
from certificates import JAVA_PASSWORD, Authority
from ottla import Broker

TAGS = {"*": "slow"}

# The scenarios that Mosquitto 2.0.11 does not pass; docs/reference/mqtt.md explains them.
DIFFERENCES = {
    "a_group_keeps_the_messages_of_a_member_that_leaves",
    "a_takeover_is_announced",
    "a_violation_closes_only_its_connection_with_a_reason",
    "members_share_the_messages",
    "overlapping_filters_give_one_copy_with_all_identifiers",
    "subscriptions_are_replaced_and_removed",
    "the_broker_uses_aliases",
    "the_limits_of_a_client_hold",
    "unknown_packet_ids_are_reported",
}


@contextlib.contextmanager
def both_brokers():
    with tempfile.TemporaryDirectory(prefix="ottla-mqtt-") as folder:
        authority = Authority(folder)
        identity = authority.issue("broker")
        broker = Broker({"ssl.keystore.type": "PEM", "ssl.keystore.location": identity.pem})
        with mqtt.enable(broker, "tcp", "tls", "ws", "wss"), mqtt.mosquitto(identity) as control:
            yield authority, (broker, control)


def output(*words):
    return subprocess.check_output(list(map(str, words)), text=True, timeout=180).split()


def addresses(server):
    return [f"{scheme}:{port}" for scheme, port in server.mqtt.items()]


def test_mosquitto_clients():
    """These tools have no WebSocket."""
    with both_brokers() as (authority, servers):
        for server, scheme, version in itertools.product(servers, ("tcp", "tls"), (31, 311, 5)):
            name = f"{scheme}{version}"
            words = [
                "-h",
                "127.0.0.1",
                "-p",
                server.mqtt[scheme],
                "-V",
                version,
                "-t",
                name,
                "--nodelay",
            ]
            words += ["--cafile", authority.certificate] * (scheme == "tls")
            read = ["mosquitto_sub", *words, "-q", 2, "-F", "%p,%q,%r"]
            output(*read, "-c", "-i", name, "-E")
            output("mosquitto_pub", *words, "-q", 1, "-m", "one", "-r")
            output("mosquitto_pub", *words, "-q", 2, "-m", "two")
            assert sorted(output(*read, "-c", "-i", name, "-R", "-C", 2)) == ["one,1,0", "two,2,0"]
            assert output(*read, "-C", 1) == ["one,1,1"]


def test_paho():
    python = toolchains.venv(f"{HERE}/mqtt/requirements.txt") + "/bin/python"
    with both_brokers() as (authority, servers):
        for server in servers:
            assert (
                output(
                    python, f"{HERE}/mqtt/paho_client.py", authority.certificate, *addresses(server)
                )
                == ["ok"] * 12
            )


def test_hivemq():
    classes = toolchains.maven_program("hivemq", f"{HERE}/mqtt/HiveClient.java")
    with both_brokers() as (authority, servers):
        java = ["java", "-XX:TieredStopAtLevel=1", "-cp", classes]
        java.append("-Djavax.net.ssl.trustStore=" + authority.trust_store("JKS"))
        java.append("-Djavax.net.ssl.trustStorePassword=" + JAVA_PASSWORD)
        for server in servers:
            assert output(*java, "HiveClient", *addresses(server)) == ["ok"] * 4


def test_the_scenarios_on_mosquitto():
    failed = set()
    mqtt.Connection.timeout_s = 15
    for scenario in mqtt_scenarios.ALL:
        with mqtt.mosquitto() as control:
            try:
                scenario(control)
            except (AssertionError, OSError) as error:
                print(
                    f"{scenario.__name__}, line {error.__traceback__.tb_next.tb_lineno}: {error!r}"
                )
                failed.add(scenario.__name__)
    assert failed == DIFFERENCES, failed ^ DIFFERENCES


if __name__ == "__main__":
    cases.main("clients", globals())
