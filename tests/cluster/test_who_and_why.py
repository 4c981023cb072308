#!/usr/bin/env python3
"""The changes, slow requests, rates and open transactions of docs/reference/monitoring.md."""

import json
import os
import sys
from pathlib import Path

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import acls
import cases
import metrics
import sasl
import share
import steering
from client import NONE, Client, batch, error_codes, until
from cluster import Cluster
from commands import run_ottla
from faulty import Faulty
from group_members import Member
from http_api import Api
from steering import text
from transactional import TransactionalProducer

HOSTILE = 'x"\n\x1b[2J<b>'


def listed(cluster, *words, status=0):
    return json.loads(run_ottla(*words, "--json", "-b", cluster.bootstrap, status=status).stdout)


def test_changes_of_all_brokers_outlast_a_restart():
    with steering.started(3) as (cluster, client):
        cluster.create_on("t", [1, 2, 3])
        cluster.create_on("doomed", [1])
        with cluster.connect(3) as other:
            other.client_id = HOSTILE
            address = f"127.0.0.1:{other.socket.getsockname()[1]}"
            other.delete_topics(["doomed"])
        text(cluster, "topic", "alter", "t", "-c", "retention.ms=1d")
        sasl.alter_users(client, [sasl.upsertion("carol", "her-secret")])
        text(cluster, "group", "seek", "billing", "-t", "t", "--to", "first")
        with steering.coordinator(cluster) as flink:
            for offset in range(5):
                assert not any(flink.commit("assigned", {("t", 0): offset}).values())

        def acts():
            return [one["api"] for one in listed(cluster, "cluster", "changes", "-n", "5")]

        newest = ["OffsetCommit", "OffsetCommit", "AlterUserScramCredentials"]
        assert acts() == [*newest, "IncrementalAlterConfigs", "DeleteTopics"]
        before = listed(cluster, "cluster", "changes")
        assert f"DeleteTopics from {address}, user ANONYMOUS" in cluster[3].log()
        for node in cluster:
            cluster.kill(node)
            with Path(cluster[node].data_dir, "changes.jsonl").open("a") as file:
                file.write('\n{"time_ms":17')
            cluster.start(node)
        cluster.wait_brokers(3)
        assert listed(cluster, "cluster", "changes") == before
        deleted, _ = Api(cluster[2]).get("/changes", search="doomed")["items"]
        assert (deleted["client_id"], deleted["address"], deleted["node"]) == (HOSTILE, address, 3)
        table = text(cluster, "cluster", "changes")
        assert "\x1b" not in table and "secret" not in table and "carol" in table
        cluster.stop(3)
        assert "lacks changes of these brokers" in text(cluster, "cluster", "changes", status=1)


def latest_reset(cluster, api, lines, key):
    """{partition: (old offset, new offset)}"""
    moves = {}
    for change in listed(cluster, "cluster", "changes", "--search", api, "-n", lines):
        request = change["request"]
        for one in request.get("topics", [request])[0]["partitions"]:
            index = one["partitionIndex"]
            moves[index] = (request["oldOffsets"][str(index)], one[key])
    return moves


def test_a_reset_is_listed_with_its_old_offsets():
    with share.started() as cluster, cluster.connect() as client:
        client.create_topic("t", 20)
        for partition in range(20):
            client.wait_leader("t", partition)
            client.produce("t", partition, batch([b"v"] * 30))
        client.wait_commit("g", {("t", partition): partition + 2 for partition in range(19)})
        text(cluster, "group", "seek", "g", "-t", "t", "--to", 1)
        moves = latest_reset(cluster, "OffsetCommit", 3, "committedOffset")
        assert moves == {partition: (partition + 2, 1) for partition in range(19)} | {19: (-1, 1)}

        with cluster.connect() as other:
            until("a member", Member(other, ["t"], "g").beat)
            text(cluster, "group", "seek", "g", "--to", 7, "--force")
        assert latest_reset(cluster, "SeekGroup", 3, "offset") == dict.fromkeys(range(20), (1, 7))

        for old, new in ((-1, 4), (4, 9)):
            text(cluster, "group", "seek", "queue", "--share", "-t", "t", "--to", new)
            moves = latest_reset(cluster, "AlterShareGroupOffsets", 3, "startOffset")
            assert moves == dict.fromkeys(range(20), (old, new))


def test_a_reset_of_a_wide_topic_with_long_names_stays_within_its_lines():
    with steering.started() as (cluster, client):
        group, topic = "\x01" * 300, "t" * 249
        client.create_topic(topic, 1030)
        client.wait_coordinator(group)
        partitions = [
            {"partitionIndex": i, "committedOffset": 2**62, "committedMetadata": "\x02" * 300}
            for i in range(1030)
        ]
        client.client_id = "admin"
        for _ in range(2):
            topics = [{"name": topic, "partitions": partitions}]
            response = client.call("OffsetCommit", 2, groupId=group, topics=topics)
            assert set(error_codes(response)) == {NONE}
        old = {}
        for change in listed(cluster, "cluster", "changes", "--search", "OffsetCommit", "-n", 129):
            old |= change["request"].get("oldOffsets", {})
        assert old == {str(i): 2**62 for i in range(1024)}


def test_a_change_shows_the_values_of_known_keys():
    with steering.started() as (cluster, client):
        client.create_topic("t")
        topic, group = 2, 32
        for kind, name, key, value in (
            (topic, "t", "retention.ms", "77000"),
            (group, "g", "share.auto.offset.reset", "earliest"),
        ):
            assert client.alter_configs(kind, name, {key: value})["errorCode"] == NONE
            (change,) = listed(cluster, "cluster", "changes", "--search", key)
            assert change["request"]["configs"][0]["value"] == value, key


def test_commits_do_not_push_out_the_changes_of_administrators():
    with steering.started() as (cluster, client):
        client.create_topic("t")
        padding = "g" * 400
        for first in range(0, 4000, 50):
            topics = [{"name": "t", "partitions": [{"partitionIndex": 0, "committedOffset": 0}]}]
            groups = (f"{padding}{first + i}" for i in range(50))
            for sent in [client.send("OffsetCommit", 2, groupId=g, topics=topics) for g in groups]:
                client.answer(sent)
        assert len(listed(cluster, "cluster", "changes", "--search", "CreateTopics")) == 1
        assert listed(cluster, "cluster", "changes", "--search", f'{padding}0"') == []
        assert len(listed(cluster, "cluster", "changes", "--search", f"{padding}3999")) == 1
        files = Path(cluster[1].data_dir).glob("changes*")
        assert sum(file.stat().st_size for file in files) < 2_200_000


def test_a_transaction_is_named_and_its_abort_recorded():
    with steering.started() as (cluster, client):
        client.create_topic("t")
        client.produce("t", 0, batch([b"first"]))
        client.client_id = "invoicer"
        done = TransactionalProducer(client, "done")
        done.send("t", 0, [b"aborted"])
        done.end(False)
        with cluster.connect() as own:
            own.client_id = "invoicer"
            TransactionalProducer(own, "invoicer-0").send("t", 0, [b"draft"])
            for group, offset in {"behind": 0, "held": 1, "past": 4}.items():
                steering.commit(cluster, group, offset)
            client.produce("t", 0, batch([b"later"]))
            (row,) = listed(cluster, "transaction", "list")
            assert (row["id"], row["client_id"], row["topics"]) == ("invoicer-0", "invoicer", ["t"])
            assert len(listed(cluster, "transaction", "list", "--all")) == 2
            words = 'transaction "invoicer-0" of client "invoicer"'
            assert words in text(cluster, "group", "describe", "held")
            for group in ("behind", "past"):
                assert "invoicer" not in text(cluster, "group", "describe", group)
            (offset,) = Api(cluster[1]).get("/groups/held")["offsets"]
            assert offset["held_by"]["transactional_id"] == "invoicer-0"
        assert listed(cluster, "cluster", "changes", "--search", "InitProducerId") == []
        assert "has no open transaction" in text(cluster, "transaction", "abort", "done", status=1)
        text(cluster, "transaction", "abort", "unknown", status=1)
        text(cluster, "transaction", "abort", "invoicer-0")
        assert listed(cluster, "transaction", "list") == []
        (abort,) = listed(cluster, "cluster", "changes", "--search", "InitProducerId")
        assert abort["request"] == {"abortedTransactionalId": "invoicer-0"}


def test_slow_requests_tell_a_sync_from_replication():
    settings = steering.SETTINGS | {"ottla.node.silent.ms": 20_000, "min.insync.replicas": 1}
    each = {node: metrics.listener() for node in (1, 2, 3)}
    with Cluster(3, settings, each, kind=Faulty) as cluster:
        cluster.create_on("alone", [1])
        cluster.create_on("shared", [1, 2, 3])
        with cluster.connect(1) as client:
            for topic in ("alone", "shared"):
                cluster.produce(topic, 0, batch([b"fast"]))
            client.client_id = HOSTILE
            client.fetch("shared", 0, 1, max_wait_ms=2000)
            for topic, nodes in {"shared": (2, 3), "alone": (1,)}.items():
                for node in nodes:
                    cluster[node].fault("DELAY 700")
                assert client.produce(topic, 0, batch([b"slow"]))[0] == NONE
                for node in nodes:
                    os.unlink(cluster[node].trigger)
        for topic, phase in {"alone": "sync", "shared": "replication"}.items():
            (slow,) = listed(cluster, "client", "slow", "-t", topic, "--search", "<b>")
            assert (slow["request"], slow["client_id"], slow["partition"]) == (
                "Produce",
                HOSTILE,
                0,
            )
            assert slow[f"{phase}_ms"] > 300 and slow["total_ms"] >= 700, slow
            name = "ottla_request_phase_seconds_total"
            assert metrics.Scrape(cluster[1]).total(name, request="Produce", phase=phase) > 0.3
        assert "\x1b" not in text(cluster, "client", "slow")


def test_rates_have_closed_connections_and_a_bound():
    with steering.started() as (cluster, client):
        client.create_topic("t")
        for number in range(40):
            with cluster.connect() as short:
                short.client_id = f"cron-{number}"
                short.produce("t", 0, batch([bytes(5000)]))

        def cron():
            (one,) = listed(cluster, "client", "rates", "--search", "cron")
            return one["connections"] == 0 and one

        found = until("the last close", cron)
        assert 200_000 < found["bytes_in"] < 210_000, found
        assert 200_000 / 310 <= found["last_5_minutes"]["bytes_in"] <= 210_000 / 300, found
        assert text(cluster, "client", "rates").splitlines()[1].startswith("cron ")
        name = "ottla_application_connections_total"
        assert metrics.Scrape(cluster[1]).total(name, application="cron") == 40
        for number in range(300):
            with cluster.connect() as short:
                short.client_id = f"{number}{HOSTILE}"
                short.metadata([])
        names = [one["name"] for one in listed(cluster, "client", "rates")]
        assert {"cron", "(others)"} <= set(names) and len(names) < 262, len(names)
        assert len(metrics.Scrape(cluster[1]).select(name)) == 20


def test_findings_slow_requests_and_changes_respect_acls():
    settings = acls.AUTHORIZER | {"ottla.findings.stuck.ms": 1000}
    settings |= {"group.initial.rebalance.delay.ms": 0, "offsets.topic.num.partitions": 1}
    with sasl.sasl_broker(settings) as node, Client(node.port) as client:

        def as_alice(*words, status=None):
            jaas = "org.apache.kafka.common.security.plain.PlainLoginModule required"
            jaas += f' username="alice" password="{sasl.password_of("alice")}";'
            options = ["-X", "security.protocol=SASL_PLAINTEXT", "-X", "sasl.mechanism=PLAIN"]
            options += ["-X", f"sasl.jaas.config={jaas}"]
            done = run_ottla(*words, *options, "-b", f"127.0.0.1:{node.sasl_port}", status=status)
            return done.stdout + done.stderr

        def allow(*rule):
            assert acls.create(client, [acls.acl("alice", *rule)]) == [NONE]

        client.create_topic("hidden")
        entity = [{"entityType": "client-id", "entityName": None}]
        ops = [{"key": "producer_byte_rate", "value": 4000.0, "remove": False}]
        client.call("AlterClientQuotas", 0, entries=[{"entity": entity, "ops": ops}])
        client.produce("hidden", 0, batch([bytes(45_000)]))
        client.wait_coordinator("private")
        _, generation, member = until("a member", lambda: joined(client))
        client.sync("private", generation, member)
        client.commit("private", {("hidden", 0): 0}, generation, member)
        doctor = ("doctor", "-b", node.bootstrap)
        until("the finding", lambda: "private is stuck" in run_ottla(*doctor, status=None).stdout)

        assert "Cannot list" in as_alice("client", "slow", status=1)
        allow(acls.DESCRIBE, acls.CLUSTER)
        allow(acls.DESCRIBE, acls.GROUP, "private")
        assert "hidden" not in as_alice("doctor") + as_alice("client", "slow", status=0)
        assert "Cannot list" in as_alice("cluster", "changes", status=1)
        allow(acls.DESCRIBE, acls.TOPIC, "hidden")
        assert "private is stuck" in as_alice("doctor") and "hidden" in as_alice("client", "slow")
        allow(acls.ALTER, acls.CLUSTER)
        assert "CreateAcls" in as_alice("cluster", "changes", status=0)


def joined(client):
    result = client.join("private", session_ms=300_000)
    return result[0] == NONE and result


if __name__ == "__main__":
    cases.main("cluster", globals())
