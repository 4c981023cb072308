#!/usr/bin/env python3
"""Takeover of the directories of real Kafka releases. The reference is that Kafka, restarted."""

import re
import shutil
import subprocess
import tempfile

import harness  # isort: skip
import test_streams as streams
from takeover_load import GROUP, USER, Load, call, configure, produce, produce_fields, read

import acls
import cases
import metrics
import registry
import sasl
import wire
from client import Client, wait_for
from image_nodes import Stack
from kafka_releases import Kafka, assert_same, fingerprint
from leash import on_leash
from ottla import free_port
from zookeeper import ZooKeeper

TAGS = {"*": "slow"}

KEY = "ottla.takeover.without.zookeeper"
SNAPSHOTS = {**acls.AUTHORIZER, "metadata.log.max.record.bytes.between.snapshots": 4096}
MEMBER = "member-of-both-groupsA"
OPTIONS = None


def kill_under_load(kafka, load):
    starts = [path / "log-start-offset-checkpoint" for path in kafka.dirs]
    wait_for("a checkpoint", lambda: any("orders 0 52" in one.read_text() for one in starts), 90)
    with Client(kafka.port) as client:
        for _ in range(300):
            client.send("Produce", 3, **produce_fields("reborn", 0, load.batch()))
        client.receive_raw()
        kafka.kill9()
    with max(kafka.folder("orders-1").glob("*.log")).open("ab") as segment:
        segment.write(load.batch(base_offset=100)[:-9])


def serve_and_undo(kafka, load):
    """Returns what a client saw on Ottla."""
    before = fingerprint(kafka.data_dir)
    assert re.search(r"^ +3 +163 .* orders$", kafka.takeover("--dry-run"), re.M)
    assert_same(fingerprint(kafka.data_dir), before)
    port = free_port()
    login = {
        "listeners": f"{kafka.overrides['listeners']},SASL_PLAINTEXT://127.0.0.1:{port}",
        "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,"
        "SASL_PLAINTEXT:SASL_PLAINTEXT",
        "sasl.enabled.mechanisms": "SCRAM-SHA-256,SCRAM-SHA-512",
        "log.segment.delete.delay.ms": 0,
    }
    with kafka.successor(login) as ottla:
        view = load.view(ottla)
        assert min(kafka.folder("orders-1").glob("*.log")).stat().st_nlink == 2
        if load.has_users:
            assert sasl.login_error(port, "bob", mechanism="SCRAM-SHA-512") == 0
            assert USER in view["users"]
        harness.crash(ottla)
        assert_same(load.view(ottla), view)
        load.carry_on(ottla)
        complaints = re.findall(
            r".*(?:ERROR|WARN +\[?(?:log|replica|metadata)\b).*", ottla.log_tail(999)
        )
        assert all("Rebuilt the offset and time index" in line for line in complaints), complaints
    report = kafka.takeover("--undo")
    assert " 5  orders\n" in report and " 5  later (new topic)\n" in report, report
    assert_same(fingerprint(kafka.data_dir), before)
    return view


def compare(kafka, before_restart=lambda: None):
    load = Load(kafka, OPTIONS.seed)
    for end in (lambda: kill_under_load(kafka, load), kafka.stop):
        end()
        view = serve_and_undo(kafka, load)
        before_restart()
        assert_same(view, load.view(kafka.start()))
    return load


def compare_kraft(release, dirs):
    with Kafka(release, dirs=dirs, settings=SNAPSHOTS) as kafka:
        compare(kafka)
        assert list(kafka.folder("__cluster_metadata-0").glob("*[1-9]*.checkpoint"))


def test_kafka_4_4():
    compare_kraft("4.4.0", dirs=1)


def test_kafka_3_9_on_two_disks():
    compare_kraft("3.9.1", dirs=2)


def test_kafka_3_3():
    compare_kraft("3.3.2", dirs=1)


def test_schemas_move_in_and_back():
    with Kafka() as kafka:
        with registry.Standalone(kafka.bootstrap) as old:
            assert [old.api.register(name, f'"{name}"') for name in ("int", "long")] == [1, 2]
            old.api.delete("/subjects/long")
            old.api.delete("/subjects/long?permanent=true")
            before = old.api.dump()
        kafka.stop()
        with kafka.successor(metrics.listener()) as ottla:
            api = registry.of_broker(ottla)
            assert api.dump() == before and api.register("new", '"float"') == 3
            assert api.rejects("int", '"string"') == 409
        kafka.takeover("--undo")
        with registry.Standalone(kafka.start().bootstrap) as old:
            assert old.api.dump() == before and old.api.register("again", '"int"') == 1


def check_image(kafka, load, view):
    """The volume of wurstmeister/kafka, with a generated broker id and no log.dirs."""
    with Stack() as stack:
        node = stack.add(KAFKA_ZOOKEEPER_CONNECT=kafka.overrides["zookeeper.connect"])
        node.bootstrap = f"127.0.0.1:{node.port}"
        node.env["KAFKA_LISTENERS"] = "PLAINTEXT://" + node.bootstrap
        node.env |= {"KAFKA_" + k.upper().replace(".", "_"): v for k, v in acls.AUTHORIZER.items()}
        node.write("/proc/self/mountinfo", f"2 1 8:1 /v {node.root}/kafka rw - ext4 /dev/a rw\n")
        shutil.copytree(kafka.dirs[0], node.root + "/kafka/kafka-logs-1a2b")
        for words in (["--undo"], ["--finish"], None):
            assert node.start().ready().view() == (view["cluster"], [1001])
            assert_same(load.view(node), view)
            assert node.stop() == 0 and "ERROR" not in node.log()
            if words:
                node.output("takeover", *words)
            if words == ["--undo"]:
                volume = fingerprint(node.root + "/kafka/kafka-logs-1a2b")
                assert_same(volume, fingerprint(kafka.dirs[0]))


def check_without_zookeeper(kafka, zookeeper, load, view):
    before = fingerprint(kafka.data_dir)
    for connect, cause in (
        ("", "zookeeper.connect is not set"),
        (f"127.0.0.1:{free_port()}", "Cannot read Kafka's metadata"),
        (zookeeper.address + "/other", "no Kafka cluster"),
    ):
        words = ("-ozookeeper.connect=" + connect, "-ozookeeper.connection.timeout.ms=300")
        code, output = kafka.ottla("server", *words)
        assert code == 1 and cause in output and KEY + "=true" in output, output
    assert_same(fingerprint(kafka.data_dir), before)
    zookeeper.stop()
    with (
        kafka.successor({KEY: "true", "log.retention.ms": 1}) as ottla,
        Client(ottla.port) as client,
    ):
        assert load.view_partition(client, "orders", 0).items() <= view.items()
        configs = load.view_settings(client, [(2, "profiles")])["configs of profiles"]
        expected = {"cleanup.policy": "delete", "retention.ms": "-1", "retention.bytes": "-1"}
        assert {key: value for key, (value, _) in configs.items()} == expected
        assert (
            call(client, "OffsetFetch", 2, groupId="billing", topics=None)["topics"]
            == view["billing"]
        )
        load.open.end(client, True)
        wait_for("the commit", lambda: read(ottla, "payments")[3:] == ["open"])


def compare_zookeeper(release, authorizer, chroot):
    settings = {**acls.AUTHORIZER, "authorizer.class.name": authorizer}
    with (
        ZooKeeper().start() as zookeeper,
        Kafka(release, zookeeper.address + chroot, 1, settings) as kafka,
    ):

        def has_expired():
            return not zookeeper.children(chroot + "/brokers/ids")

        load = compare(kafka, lambda: wait_for("the end of Kafka's session", has_expired, 60, 0.5))
        view = load.view(kafka)
        kafka.stop()
        check_image(kafka, load, view)
        check_without_zookeeper(kafka, zookeeper, load, view)


def test_kafka_3_9_with_zookeeper():
    compare_zookeeper("3.9.1", "kafka.security.authorizer.AclAuthorizer", "/kafka")


def test_kafka_2_0():
    compare_zookeeper("2.0.1", "kafka.security.auth.SimpleAclAuthorizer", "")


def test_old_formats_and_settings():
    with ZooKeeper().start() as zookeeper, Kafka("2.0.1", zookeeper.address) as kafka:
        with Client(kafka.port) as client:
            client.create_topic("old", message_format_version="0.10.2")
            configs = {"segment.bytes": 1000, "message.timestamp.difference.max.ms": 60000}
            client.create_topic("small", message_format_version="2.0", **configs)
            produce(client, "old", 0, wire.batch([b"magic 1"]))
            code, output = kafka.ottla("takeover", "--dry-run")
            assert code == 0, output
        kafka.stop()
        with kafka.successor() as ottla, Client(ottla.port) as client:
            (old,) = wire.read_batches(client.fetch("old", 0, 0).records)
            assert old["records"][0]["value"] == b"magic 1"
            assert "is left out" not in ottla.log_tail()
            assert client.produce("small", 0, wire.batch([b"x"], [1]))[0] == 32
            for _ in range(3):
                produce(client, "small", 0, wire.batch([bytes(600)]))
        assert len(list(kafka.folder("small-0").glob("*.log"))) == 3


def test_members_of_the_new_group_types_carry_on():
    epochs = {"Consumer": 0, "Share": 0}

    def heartbeat(client, kind, **fields):
        member = {"groupId": kind, "memberId": MEMBER, "memberEpoch": epochs[kind], **fields}
        response = call(client, kind + "GroupHeartbeat", 1, subscribedTopicNames=["jobs"], **member)
        epochs[kind] = response["memberEpoch"]
        return (response["assignment"] or {}).get("topicPartitions")

    def share(client, api, epoch, **fields):
        session = {"groupId": "Share", "memberId": MEMBER, "shareSessionEpoch": epoch}
        topics = [{"topicId": topic["topicId"], "partitions": [{"partitionIndex": 0, **fields}]}]
        limits = {"maxWaitMs": 20000, "minBytes": 1, "maxRecords": 99, "batchSize": 99}
        response = call(client, api, 1, topics=topics, **session, **({} if fields else limits))
        return response["responses"][0]["partitions"][0].get("acquiredRecords")

    with Kafka() as kafka:
        with Client(kafka.port) as client:
            client.create_topic("jobs")
            produce(client, "jobs", 0, wire.batch([b"job"] * 10))
            configure(client, GROUP, "Share", {"share.auto.offset.reset": "earliest"})
            call(client, "FindCoordinator", 1, key="Share")
            (topic,) = wait_for("an assignment", lambda: heartbeat(client, "Share"), 60, 0.2)
            heartbeat(client, "Consumer", rebalanceTimeoutMs=60000, topicPartitions=[])
            assert share(client, "ShareFetch", 0)
            accepted = [{"firstOffset": 2, "lastOffset": 6, "acknowledgeTypes": [1]}]
            share(client, "ShareAcknowledge", 1, acknowledgementBatches=accepted)
            kafka.kill9()
        with kafka.successor() as ottla, Client(ottla.port) as client:
            for kind in epochs:
                assert epochs[kind] > 0
                heartbeat(client, kind)
            ranges = [
                (one["firstOffset"], one["lastOffset"]) for one in share(client, "ShareFetch", 0)
            ]
            assert ranges == [(0, 1), (7, 9)]


def test_a_separate_metadata_directory_is_only_read():
    with (
        tempfile.TemporaryDirectory() as metadata,
        Kafka(settings={"metadata.log.dir": metadata}) as kafka,
    ):
        harness.write(kafka.bootstrap, "orders", ["kept"])
        kafka.stop()
        before = fingerprint(metadata)
        assert any("__cluster_metadata-0" in str(name) for name in before)
        with kafka.successor() as ottla:
            harness.crash(ottla)
            assert read(ottla, "orders") == ["kept"]
        assert_same(fingerprint(metadata), before)
        kafka.takeover("--undo")
        assert read(kafka.start(), "orders") == ["kept"]


def test_an_undo_after_kafka_was_started_too_early():
    with Kafka() as kafka:
        harness.write(kafka.bootstrap, "orders", ["kept"])
        kafka.stop()
        before = fingerprint(kafka.data_dir)
        with kafka.successor():
            pass
        assert subprocess.run(kafka.command(), capture_output=True, timeout=180).returncode != 0
        kafka.takeover("--undo")
        assert_same(fingerprint(kafka.data_dir), before)


def test_running_clients_carry_on():
    """Neither an exactly-once Streams application nor an idempotent producer is restarted."""
    streams.OPTIONS = OPTIONS
    with Kafka() as kafka, tempfile.TemporaryDirectory() as state_dir:
        harness.create_topics(kafka, "lines", "counts")
        harness.create_topics(kafka, "numbers", partitions=1)
        kafka.restart()  # raises the leader epochs
        words = streams.WordCount(kafka.bootstrap)
        words.write(500)
        command = ["kcat", "-b", kafka.bootstrap, "-PE", "-tnumbers", "-Xenable.idempotence=true"]
        producer = subprocess.Popen(command, stdin=subprocess.PIPE, preexec_fn=on_leash())

        def send(first):
            producer.stdin.write(b"".join(b"%d\n" % n for n in range(first, first + 20000)))
            producer.stdin.flush()

        with words.start("takeover", state_dir) as application:
            send(0)
            application.wait_for("the counts on Kafka", words.is_complete)
            assert read(kafka, "numbers")
            words.write(3000)
            send(20000)
            kafka.kill9()
            with kafka.successor() as ottla:
                assert "Took over" in ottla.log()
                words.write(500)
                send(40000)
                producer.stdin.close()
                assert producer.wait(harness.WAIT_S) == 0
                assert read(ottla, "numbers") == list(map(str, range(60000)))
                application.wait_for("the counts on Ottla", words.is_complete)


if __name__ == "__main__":
    cases.main(harness.LAYER, globals())
