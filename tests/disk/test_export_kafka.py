#!/usr/bin/env python3
"""`ottla export-kafka` without a JVM: a takeover or a parser reads the result. tests/apps/ starts
Kafka on it, and test_io_errors.py interrupts it."""

import os
import re
import shutil
import sys
from pathlib import Path

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import acls
import cases
import delayed
import log_dirs
import mqtt
import tiering
import wire
from certificates import Authority, run
from client import Client, batch, until, wait_for
from cluster import Cluster, log_bytes
from commands import run_ottla
from exporting import (
    BROKER,
    GROUP,
    SETTINGS,
    Brokers,
    Workload,
    add_login,
    export,
    export_cluster,
    export_node,
    segments,
    targets,
)
from kafka_releases import assert_same
from ottla import Broker, free_port
from separate_roles import SeparateRoles

RECORD_TYPES = {2: "Topic", 3: "Partition", 4: "Config"}
OPTIONS = None


def successor(broker):
    """A stopped node that takes over the export."""
    node = Broker(broker.overrides, port=broker.port)
    node.overrides["log.dirs"] = ",".join(map(str, targets(broker)))
    node.login_port = getattr(broker, "login_port", None)
    return node


def snapshot_of(broker):
    (path,) = targets(broker)[0].glob("__cluster_metadata-0/*.checkpoint")
    return path.read_bytes()


def metadata_of(broker, kind):
    """The records of that kind in the exported snapshot."""
    batches = wire.read_batches(snapshot_of(broker))
    values = [one["value"] for b in batches if not b["attributes"] for one in b["records"]]
    fields = wire.MESSAGES[kind + "Record"].fields
    wanted = (value[3:] for value in values if RECORD_TYPES.get(value[1]) == kind)
    return [wire.Reader(body).fields(fields, 0, True) for body in wanted]


def round_trip(stop, dirs):
    broker = add_login(Broker(SETTINGS))
    paths = log_dirs.spread(broker, dirs)
    with broker:
        brokers = Brokers([broker])
        load = Workload(OPTIONS.seed).begin(brokers)
        broker.restart()
        view = load.add(brokers).view(brokers)
        stop(broker)
        before = segments(*paths)
        assert "Nothing was written" in export(broker, "--dry-run")
        assert "Exported node 1" in export_node(broker)
        for ours, theirs in zip(paths, targets(broker), strict=True):
            assert {one.name for one in Path(ours).glob("*-[0-9]")} - {"__cluster_metadata-0"} <= {
                one.name for one in theirs.iterdir()
            }
        assert min(targets(broker)[0].parent.glob("kafka*/orders-1/*.log")).stat().st_nlink == 2
        with successor(broker) as node:
            assert_same(load.view(Brokers([node])), view)
            load.carry_on(Brokers([node]))
            assert "Rebuilt" not in node.log() and "ERROR" not in node.log()
        assert segments(*paths) == before
        exported = segments(*targets(broker))
        assert_same(load.view(Brokers([broker.start()])), view)
        load.open.sequence -= 1
        load.carry_on(brokers)
        broker.stop()
        assert segments(*targets(broker)) == exported


def test_a_takeover_of_the_export_has_the_same_data_and_neither_changes_the_other():
    round_trip(Broker.stop, dirs=1)


@cases.tag("ci")
def test_the_journals_of_a_killed_node_with_two_directories_are_exported():
    round_trip(Broker.kill9, dirs=2)


def test_ottla_does_not_append_to_a_linked_segment():
    """Small batches are appended, and large ones placed."""
    for size in (10, 200000):
        with Broker(SETTINGS) as broker:
            brokers = Brokers([broker])
            brokers.create("t")
            brokers.produce("t", 0, batch([bytes(size)]))
            broker.stop()
            assert "0.0 KiB of" in export_node(broker)
            exported = segments(*targets(broker))
            broker.start()
            for offset in (1, 2):
                assert brokers.produce("t", 0, batch([bytes(size)])) == offset
            broker.kill9()
            assert len(Brokers([broker.start()]).read("t")) == 3
            broker.stop()
            assert segments(*targets(broker)) == exported
            assert len(list(Path(broker.data_dir).glob("t-0/*.log"))) == 2


def test_cached_writes_on_a_journal_device_are_exported_and_a_copy_shares_no_file():
    broker = Broker(SETTINGS | {"ottla.write.caching": "true"})
    device = Path(broker.own_dir, "device")
    device.mkdir()
    broker.overrides["ottla.journal.dirs"] = device
    with broker:
        brokers = Brokers([broker])
        brokers.create("t", flush_ms=10000, internal_segment_bytes=1000)
        for _ in range(9):
            brokers.produce("t", 0, batch([bytes(300)]))
        records = brokers.read("t")
        broker.kill9()
        assert list(device.rglob("*.cache1"))
        export_node(broker, "--copy")
        del broker.overrides["ottla.journal.dirs"]
        assert {one.stat().st_nlink for one in targets(broker)[0].glob("*/*")} == {1}
        assert max(one.stat().st_size for one in targets(broker)[0].glob("t-0/*.log")) <= 1000
        with successor(broker) as node:
            assert Brokers([node]).read("t") == records


def test_the_rebuilt_log_of_offsets_has_one_closed_segment():
    """Kafka keeps the files of all segments open."""
    with Broker({"offsets.topic.num.partitions": 1}) as broker:
        with Client(broker.port) as client:
            client.create_topic("t")
            for group in "abc":
                client.wait_commit(group, {("t", 0): 1})
        broker.stop()
        export_node(broker)
        files = sorted(targets(broker)[0].glob("__consumer_offsets-0/*.log"))
        assert [one.stat().st_size > 0 for one in files] == [True, False], files


def losses_in(output):
    return [line[4:] for line in output.splitlines() if line.startswith("  - ")]


def without_numbers(losses):
    """Local retention may go on until the stop."""
    return sorted(re.sub(r"\d+ offsets", "offsets", one) for one in losses)


def test_settings_have_their_own_consent_and_lifted_rules_do_not():
    with Broker(SETTINGS) as broker:
        brokers, check = Brokers([broker]), ("export-kafka", "--dry-run", "-b", broker.bootstrap)
        assert "can be exported" in run_ottla(*check).stdout
        brokers.create("jobs", retention_ms=1000, ottla_retention_groups="billing")
        brokers.configure(BROKER, "", {"log.roll.ms": -1})
        assert "--accept-settings" in run_ottla(*check, status=1).stderr
        run_ottla(*check, "--accept-settings")
        rule = acls.acl("x", acls.READ, acls.TOPIC, "jobs", permission=acls.DENY)
        brokers.call("CreateAcls", 1, creations=[rule | {"principal": "Group:guests"}])
        assert "Group:guests" in run_ottla(*check, "--accept-settings", status=1).stderr
        broker.stop()
        assert "Group:guests" in export_node(broker, "--accept-settings", status=1)
        broker.start()
        brokers.call("DeleteAcls", 1, filters=[acls.acl_filter()])
        broker.stop()
        export_node(broker, "--accept-settings")
        configs = {one["name"]: one["value"] for one in metadata_of(broker, "Config")}
        assert configs == {"retention.ms": "-1", "retention.bytes": "-1"}, configs
        assert (targets(broker)[0] / "server.properties").stat().st_mode & 0o077 == 0


def properties_of(broker):
    lines = (targets(broker)[0] / "server.properties").read_text().splitlines()
    return dict(line.split("=", 1) for line in lines[1:])


def test_what_kafka_cannot_enforce_is_a_loss_and_stays_closed():
    """Only the export reads these settings, so no identity provider is needed."""
    signed = {"sasl.oauthbearer.jwks.endpoint.url": "file:/keys"}
    module = "org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required;"
    of_strimzi = ' oauth.jwks.endpoint.uri="file:/keys" unsecuredLoginStringClaim_sub="node";'
    discovery = f"http://127.0.0.1:{free_port()}/.well-known/openid-configuration"
    with Broker(SETTINGS) as broker:
        broker.stop()
        listener = {"listeners": f"SASL_PLAINTEXT://{broker.bootstrap}"}
        for settings, cause in (
            ({}, "unsigned tokens"),
            ({"sasl.jaas.config": module}, "unsigned tokens"),
            ({"sasl.jaas.config": module[:-1] + of_strimzi}, "unsigned tokens"),
            (signed | {"ottla.oauth.required.claims": "a=b"}, "required.claims"),
            (signed | {"listener.name.sasl-plaintext.ottla.oauth.user.prefix": "a"}, "user.prefix"),
            ({"sasl.oauthbearer.jwks.endpoint.url": discovery}, "discovery document"),
        ):
            broker.overrides = listener | {"sasl.enabled.mechanisms": "OAUTHBEARER"} | settings
            assert cause in export_node(broker, "--accept-settings", status=1)
            export_node(broker, "--accept-loss")
            found = properties_of(broker)
            assert found["listener.name.sasl_plaintext.sasl.enabled.mechanisms"] == "PLAIN", found
            assert "user_" not in found["listener.name.sasl_plaintext.plain.sasl.jaas.config"]
            shutil.rmtree(targets(broker)[0])


def test_a_store_that_kafka_cannot_read_is_a_loss():
    with Broker(SETTINGS) as broker:
        broker.stop()
        own = Authority(broker.own_dir).issue("broker")
        traditional = Path(own.stem + ".traditional")
        run("openssl", "pkey", "-in", own.key, "-traditional", "-out", traditional)
        for path, cause in (
            (own.stem + ".missing", "cannot be read"),
            (traditional, "openssl pkcs8"),
            (own.encrypted_key("secret"), "openssl pkcs8"),
            (own.pkcs12(""), "has no password"),
        ):
            broker.overrides = {"listeners": f"SSL://{broker.bootstrap}"}
            broker.overrides["ssl.keystore.location"] = path
            assert cause in export_node(broker, "--accept-settings", status=1)


def test_dynamic_stores_and_variables_that_kafka_reads_differently_are_losses():
    broker = Broker(SETTINGS)
    own = Authority(broker.own_dir).issue("broker")
    broker.overrides |= {
        "listeners": f"PLAINTEXT://{broker.bootstrap},SSL://127.0.0.1:{free_port()}",
        "ssl.keystore.location": own.pkcs12("secret"),
        "ssl.keystore.password": "secret",
    }
    with broker:
        Brokers([broker]).configure(
            BROKER, "1", {"listener.name.ssl.ssl.keystore.location": own.pem}
        )
        broker.stop()
        words = ("export-kafka", "--dry-run", "--accept-settings", *broker.command()[2:])
        output = run_ottla(*words, status=1).stderr
        assert "ssl.keystore.type must be the dynamic config PEM" in output, output


def test_the_check_of_a_running_cluster_sees_static_losses():
    with Broker(SETTINGS | {"ottla.oauth.required.claims": "a=b"}) as broker:
        words = ("export-kafka", "--dry-run", "--accept-settings", "-b", broker.bootstrap)
        assert "ottla.oauth.required.claims" in run_ottla(*words, status=1).stderr


def test_losses_are_listed_and_need_consent():
    with tiering.directory() as store:
        cluster = tiering.single(store.settings)
        broker = mqtt.enable(cluster[1])
        with cluster:
            brokers = Brokers([broker])
            log = tiering.Log.create(cluster, "tiered").fill(100).wait_remote(50)
            for name, delay_ms in (("later", delayed.HOUR_MS), ("delivered", 1)):
                brokers.create(name, ottla_delayed_delivery_enable="true")
                records = delayed.batch([(b"v", delayed.after(delay_ms))] * 3)
                delayed.produce(cluster, name, records)
            delayed.wait_value(cluster, "delivered", b"v")
            brokers.create("plain", ottla_read_only="false", retention_ms=5000000)
            brokers.configure(GROUP, "workers", {"ottla.share.retry.backoff.ms": 5})
            rules = {"ottla.share.order": "key", "ottla.share.filter": "key exists"}
            brokers.configure(GROUP, "workers", rules)
            brokers.configure(BROKER, "", {"ottla.scrub.interval.ms": 99999999})
            mqtt.connect(broker).publish("a/b", retain=True)
            live = run_ottla("export-kafka", "--dry-run", "-b", broker.bootstrap, status=1).stderr
            broker.stop()
            for words in (["--dry-run"], ["--accept-settings"], []):
                output = export_node(broker, *words, status=1)
                assert not targets(broker)[0].exists() and "--accept-loss" in output
            losses = losses_in(output)
            export_node(broker, "--accept-loss")
            start = int(min(targets(broker)[0].glob("tiered-0/*.log")).stem)
            assert start >= 50 and sorted(losses) == [
                "Brokers and groups: the dynamic configs ottla.scrub.interval.ms, "
                "ottla.share.filter, ottla.share.order, ottla.share.retry.backoff.ms.",
                "MQTT: the sessions, subscriptions and retained messages.",
                "delivered: the configs ottla.delayed.delivery.enable.",
                "later: 3 delayed records are not delivered yet.",
                "later: the configs ottla.delayed.delivery.enable.",
                f"tiered: {start} offsets are only in the remote store.",
                "tiered: the configs local.retention.bytes, remote.storage.enable.",
            ], losses
            assert without_numbers(losses_in(live)) == without_numbers(losses), live
            configs = {(one["resourceName"], one["name"]) for one in metadata_of(broker, "Config")}
            assert ("plain", "retention.ms") in configs
            assert not [key for _, key in configs if key.startswith(("ottla.", "remote."))]
            assert "__mqtt_state" not in {one["name"] for one in metadata_of(broker, "Topic")}
            cluster.start(1)
            assert log.read(0) == tiering.numbered(0, 100)


def test_a_corrupt_replica_is_a_loss():
    with Broker(SETTINGS) as broker:
        brokers = Brokers([broker])
        brokers.create("t", 3, internal_segment_bytes=200)
        for number in range(9):
            brokers.produce("t", number % 3, batch([bytes(100)]))
        broker.stop()
        os.truncate(max(Path(broker.data_dir).glob("t-1/*.log")), 70)
        os.remove(Path(broker.data_dir, "t-2", f"{1:020}.log"))
        output = export_node(broker, status=1)
        assert "may be missing in the partitions 1, 2." in output, output
        assert "does not match its checkpoint" in output and "no segment with offset 1" in output
        export_node(broker, "--accept-loss")
        with successor(broker) as node:
            assert [len(Brokers([node]).read("t", number)) for number in range(3)] == [3, 0, 0]


def test_mistakes_are_rejected():
    with Broker(SETTINGS) as broker:
        to = Path(broker.own_dir, "kafka")
        assert "in use by another broker" in export(broker, "--to", to, status=1)
        broker.stop()
        for words, cause in (
            ([], "is required"),
            (["--to", ""], "is empty"),
            (["--to", to, "--save-state", to], "a step of its own"),
            (["--dry-run", "--without-nodes", "two"], "node ids"),
            (["--to", to, "--undo"], "can only be used with takeover"),
        ):
            assert cause in export(broker, *words, status=2)
        for words, cause in (
            (["--to", broker.data_dir], "is not empty"),
            (["--to", broker.data_dir + "/kafka-1"], "the name of a partition"),
            (["--to", f"{to},{to}2"], "one for each"),
            (["--to", to, "--states", to], "has no node-1.state"),
        ):
            assert cause in export(broker, *words, status=1)
        empty = run_ottla("export-kafka", "--dry-run", f"-olog.dirs={to}", status=1)
        assert "has no broker data" in empty.stderr and not to.exists()
        inside = Path(broker.data_dir, "for-kafka")
        export(broker, "--to", inside)
        assert "is not empty" in export(broker, "--to", inside, status=1)
        broker.start().stop()
        assert (inside / "meta.properties").exists()


def exported_values(broker, topic):
    return [one["value"] for one in wire.records_in(log_bytes(targets(broker)[0], topic, 0))]


@cases.tag("ci")
def test_replicas_that_differ_become_prefixes_of_the_latest():
    """Node 2 stops early. Node 3 then has a batch that no other gets, and node 4 goes on with 2."""
    with SeparateRoles(1, 3, SETTINGS | {"ottla.two.replicas.failover": "false"}) as cluster:
        cluster.create_on("t", [3, 2, 4])
        cluster.give_lead("t", 0, 3)
        cluster.produce("t", 0, batch([b"all"]))
        until("all replicas", lambda: len(cluster.partition(3, "t", 0)["isrNodes"]) == 3)
        cluster.stop(2)
        cluster.produce("t", 0, batch([b"two"]))
        with Client(cluster[3].port) as client:
            cluster.pause(4)
            assert client.propose("t", 0, batch([b"lost"]))
        for node in (4, 3):
            cluster.kill(node)
        for node in (2, 4):
            cluster.start(node)
        cluster.produce("t", 0, batch([b"later"]))
        cluster.stop(2)
        with Client(cluster[4].port) as client:
            client.create_topics([("new", 1, {})])
        cluster.kill(4)
        cluster.kill(1)
        nodes = [cluster[node] for node in cluster]
        assert "are missing: 1, 3, 4." in export_node(cluster[2], status=1)
        states = export_cluster(nodes)
        assert len({snapshot_of(one) for one in nodes}) == 1
        topics = {one["name"]: one["topicId"] for one in metadata_of(cluster[3], "Topic")}
        (partition,) = (
            p for p in metadata_of(nodes[0], "Partition") if p["topicId"] == topics["t"]
        )
        assert "new" in topics and partition["isr"] == [partition["leader"]] != [3]
        leader = cluster[partition["leader"]]
        assert exported_values(leader, "t") == [b"all", b"two", b"later"]
        assert exported_values(cluster[3], "t") == [b"all", b"two"]
        batches = wire.read_batches(log_bytes(targets(leader)[0], "t", 0))
        assert partition["leaderEpoch"] > batches[-1]["epoch"] > batches[0]["epoch"]
        assert [one.name for one in targets(cluster[1])[0].glob("*-0")] == ["__cluster_metadata-0"]
        check_states(cluster, states)


def check_states(cluster, states):
    def dry_run(*words, status=1):
        return export(cluster[3], "--dry-run", "--states", states, *words, status=status)

    assert (states / "node-4.state").stat().st_mode & 0o077 == 0
    assert "which has a state" in dry_run("--without-nodes", "4")
    os.truncate(states / "node-4.state", 100)
    assert "node-4.state is incomplete" in dry_run()
    os.remove(states / "node-4.state")
    assert "are missing: 4." in dry_run("--accept-loss")
    assert "  - t:" not in dry_run("--without-nodes", "4", status=None)
    os.remove(states / "node-2.state")
    assert "  - t: no majority" in dry_run("--without-nodes", "2,4")
    for node in (1, 3):
        cluster.start(node, wait=False)
    wait_for("a registration", lambda: 3 in cluster.brokers(3) if cluster[3].wait_ready() else 0)
    cluster.stop(3)
    assert "Node 3 has changed" in dry_run("--without-nodes", "2,4")


@cases.tag("ci")
def test_a_topic_with_unclean_elections_is_copied():
    with Cluster(2, SETTINGS) as cluster:
        for name, unclean in (("safe", "false"), ("unclean", "true")):
            cluster.create_topic(
                name, unclean_leader_election_enable=unclean, internal_segment_bytes=100
            )
            for _ in range(3):
                cluster.produce(name, 0, batch([bytes(30)]))
        for node in cluster:
            cluster.stop(node)
        export_cluster([cluster[1], cluster[2]])
        first = [targets(cluster[2])[0] / f"{name}-0/{0:020}.log" for name in ("safe", "unclean")]
        assert [one.stat().st_nlink for one in first] == [2, 1]


if __name__ == "__main__":
    cases.main("disk", globals())
