#!/usr/bin/env python3
"""Kafka, Ottla and Kafka again, by the steps of docs/guide/migrate.md. No client restarts.

Each cluster has three nodes behind the same three relays. The first has lost a broker, and has
2,000 groups. The log has the time for which the relays were closed.
"""

import contextlib
import sys
import tempfile
from pathlib import Path

HERE = Path(__file__).resolve().parent
sys.path[:0] = [str(HERE.parent / "lib"), str(HERE.parent / "restarts"), str(HERE)]

import cases  # noqa: E402
import kafka_peer  # noqa: E402
import nodes  # noqa: E402
import sasl  # noqa: E402
import steady_clients  # noqa: E402
import test_mirror_switch as switching  # noqa: E402
from application import Application  # noqa: E402
from certificates import Authority  # noqa: E402
from client import NONE, batch  # noqa: E402
from cluster import Cluster  # noqa: E402
from commands import run_ottla  # noqa: E402
from exported_kafka import Exported, running  # noqa: E402
from exporting import TOPIC, Brokers, export_cluster  # noqa: E402
from mirroring import Mirror  # noqa: E402
from ottla import free_port  # noqa: E402
from relay import Relay  # noqa: E402

TAGS = {"*": "slow"}

GROUPS = [f"idle-{number}" for number in range(2000)]
LOGIN = {
    "sasl.enabled.mechanisms": "SCRAM-SHA-256",
    "listener.name.sasl_plaintext.scram-sha-256.sasl.jaas.config": sasl.SCRAM_MODULE + ";",
}


def prepared(cluster, identity, relays):
    for node in switching.with_tls(cluster, identity, relays):
        broker = cluster[node]
        broker.login_port = free_port()
        for key in ("listeners", "advertised.listeners"):
            broker.overrides[key] += f",SASL_PLAINTEXT://127.0.0.1:{broker.login_port}"
        broker.overrides["listener.security.protocol.map"] += ",SASL_PLAINTEXT:SASL_PLAINTEXT"
        broker.overrides |= LOGIN
    return cluster


def commit_all(cluster, offset):
    with cluster.connect(nodes.coordinator(cluster)) as client:
        for group in GROUPS:
            client.wait_commit(group, {("clicks", 0): offset})


def check_state(cluster):
    with cluster.connect(nodes.coordinator(cluster)) as client:
        wanted = [{"groupId": group, "topics": None} for group in GROUPS]
        found = client.call("OffsetFetch", 8, groups=wanted)["groups"]
    assert [one["topics"][0]["partitions"][0]["committedOffset"] for one in found] == [2] * 2000
    assert nodes.stored_values(cluster, "clicks", 0) == [b"a", b"b", b"acknowledged", b"next"]
    assert sasl.login_error(cluster[1].login_port, "alice", mechanism="SCRAM-SHA-256") == NONE


def start_clients(stack, source, servers, trust):
    commands = switching.librdkafka() | switching.commands_of(switching.JAVA)
    commands["java-txn"] = steady_clients.java(kafka_peer.VERSION, "SteadyTransactions")
    applications, producers = [], []
    for name, command in commands.items():
        nodes.create_topic(source, name, switching.PARTITIONS)
        if name.endswith("-txn"):
            producers.append(switching.Transactions(stack, trust + command, servers, name))
            assert not producers[-1].wait_outcome()
        else:
            words = (switching.PARTITIONS, name, trust + command, servers, name)
            applications.append(Application("clients", *words))
            stack.callback(applications[-1].close)
            switching.wait_progress(source, applications[-1:])
    return applications, producers


def degrade(source, mirror):
    """A record stays above the high watermark, until the dry run's remedy is taken."""
    source.give_lead("__consumer_offsets", 0, 1)
    source[3].process.terminate()
    source[3].process.wait()
    nodes.wait("the ISR", lambda: len(source.partition(1, "clicks", 0)["isrNodes"]) == 2)
    with source.connect(1) as client:
        assert client.produce("clicks", 0, batch([b"acknowledged"]), acks=1)[0] == NONE
    assert "clicks-0: offsets 2 to 2 are above" in mirror.run("promote", "--dry-run", code=1)
    Brokers([source[1]]).configure(TOPIC, "clicks", {"min.insync.replicas": 2})
    source.produce("clicks", 0, batch([b"next"]))
    mirror.wait_end("clicks", 0, 4)


def test_kafka_to_ottla_to_kafka():
    with contextlib.ExitStack() as stack:
        authority = Authority(stack.enter_context(tempfile.TemporaryDirectory()))
        identity, trust = authority.issue("broker"), ["env", "STEADY_CA=" + authority.certificate]
        relays = [stack.enter_context(Relay()) for _ in range(3)]
        source = Cluster(3, switching.SETTINGS, name="source", kind=kafka_peer.KafkaNode)
        stack.callback(source.close)
        prepared(source, identity, relays).start_all()
        switching.lead_to(source, relays)
        servers = ",".join(f"127.0.0.1:{relay.port}" for relay in relays)
        applications, producers = start_clients(stack, source, servers, trust)
        source.create_on("clicks", [1, 2, 3])
        Brokers([source[1]]).configure(TOPIC, "clicks", {"min.insync.replicas": 3})
        source.produce("clicks", 0, batch([b"a", b"b"]))
        with source.connect() as client:
            sasl.alter_users(client, [sasl.upsertion("alice", sasl.password_of("alice"))])
        commit_all(source, 1)

        settings = switching.SETTINGS | {"cluster.id": source.cluster_id}
        target = stack.enter_context(
            prepared(Cluster(3, settings, name="target"), identity, relays)
        )
        mirror = Mirror(target)
        mirror.run("create", "--from", source.bootstrap, "--keep-identity")
        imported = run_ottla("user", "import", source[1].data_dir, "-b", target.bootstrap)
        assert "Imported 1 users" in imported.stdout, imported
        degrade(source, mirror)
        switching.wait_progress(source, applications)
        assert "restart" not in mirror.run("promote", "--dry-run", "--json")
        commit_all(source, 2)
        switching.switch(mirror, target, relays, applications)
        source.close()
        switching.wait_progress(target, applications)
        assert not any(one.wait_outcome() for one in producers)
        check_state(target)
        mirror.run("delete", "--yes")

        run_ottla("export-kafka", "--dry-run", "-b", target.bootstrap)
        stopped = [target[node] for node in target]
        for node in target:
            target.stop(node)
        export_cluster(stopped)
        final = Cluster(0)
        final.nodes = dict(enumerate(map(Exported, stopped), 1))
        with running(list(final.nodes.values())):
            nodes.wait_in_sync(final)
            switching.wait_progress(final, applications)
            check_state(final)
            for one in applications:
                one.close()
                counts = switching.stored(final, one.name)
                assert set(counts.values()) == {1} and one.acked <= counts.keys(), one.name
                errors = [text for text in one.take_errors() if text.startswith(("check", "send"))]
                assert not errors, (one.name, errors)
            for producer in producers:
                producer.check(final)


if __name__ == "__main__":
    cases.main("clients", globals())
