#!/usr/bin/env python3
"""Deletion protection, read-only topics, and retention that waits for groups."""

import os
import subprocess
import sys
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import acls
import cases
import delayed
import kafka_peer
import metrics
import mqtt
import share
import tiering
from client import NONE, Client, batch, wait_log
from cluster import Cluster
from group_members import topic_ids
from http_api import Api
from ottla import free_port
from separate_roles import SeparateRoles
from steering import OFFSETS, SETTINGS, aged, commit, coordinator, started, text, until
from tiering import EARLIEST, Log, ottla
from transactional import TransactionalProducer

PROTECTION, GROUPS = "ottla.deletion.protection.enable", "ottla.retention.groups"
TOPIC, BROKER = 2, 4
INVALID_REQUEST, POLICY_VIOLATION, DISABLED = 42, 44, 73
DELETION_ERRORS = [INVALID_REQUEST] * 2 + [DISABLED] * 5
DAY = 86400
SEGMENT_BYTES = len(aged(0))


def deletions(client, topic="t"):
    """The results of each version by name, and of the last by id."""
    requests = [(version, {"topicNames": [topic]}) for version in range(1, 6)]
    for one in ({"name": topic}, {"name": None, "topicId": topic_ids(client)[topic]}):
        requests.append((6, {"topics": [one]}))
    return [
        client.call("DeleteTopics", version, timeoutMs=30000, **fields)["responses"][0]
        for version, fields in requests
    ]


def replace_configs(client, kind, name):
    resource = {"resourceType": kind, "resourceName": name, "configs": []}
    assert client.call("AlterConfigs", 1, resources=[resource])["responses"][0]["errorCode"] == NONE


def test_a_protected_topic_is_not_deleted_or_truncated():
    with acls.users() as users, started(1, acls.AUTHORIZER, users) as (cluster, client):
        cluster.create_topic("t", **{PROTECTION: "true", GROUPS: "g"})
        client.produce("t", 0, batch([b"x"] * 3))
        replace_configs(client, TOPIC, "t")
        results = deletions(client)
        assert [one["errorCode"] for one in results] == DELETION_ERRORS
        assert PROTECTION in results[-1]["errorMessage"]
        with users.connect(cluster[1], "alice") as alice:
            assert alice.delete_topics(["t"]) == {"t": acls.TOPIC_DENIED}
        for verb in ("delete", "truncate"):
            assert PROTECTION in text(cluster, "topic", verb, "t", status=1)
        assert client.delete_records("t", 0, 1) == (1, NONE)

        cluster.create_topic("u")
        cluster.alter_configs(BROKER, "", {PROTECTION: "true"})
        replace_configs(client, BROKER, "")
        cluster.alter_configs(TOPIC, "t", {PROTECTION: "false"})
        assert client.delete_topics(["t", "u"]) == {"t": NONE, "u": INVALID_REQUEST}


def test_the_http_api_does_not_truncate_a_protected_topic():
    with started() as (cluster, _):
        api = Api(cluster[1])
        cluster.create_topic("t", **{PROTECTION: "true", GROUPS: "g"})
        assert api.error("DELETE", "/topics/t/records", before=-1)[1] == "TOPIC_DELETION_DISABLED"
        assert api.get("/topics/t")["marks"] == ["protected", "waits_for_groups"]


def test_one_node_cannot_have_its_own_default():
    with started() as (cluster, client):
        configs = [{"name": PROTECTION, "value": "true"}]
        resource = {"resourceType": BROKER, "resourceName": "1", "configs": configs}
        (result,) = client.call("AlterConfigs", 1, resources=[resource])["responses"]
        assert "cannot be set for one broker" in result["errorMessage"]
        cluster.stop(1)
        cluster[1].overrides[PROTECTION] = "true"
        done = subprocess.run(cluster[1].command(), capture_output=True, timeout=60, check=False)
        assert done.returncode == 1 and b"--entity-default" in done.stderr, done


@cases.tag("slow", "jvm")
def test_kafka_has_the_same_deletion_errors():
    with (
        kafka_peer.KafkaBroker(overrides={"delete.topic.enable": "false"}) as kafka,
        Client(kafka.port) as client,
    ):
        client.create_topic("t")
        until("the topic", lambda: "t" in topic_ids(client))
        assert [one["errorCode"] for one in deletions(client)] == DELETION_ERRORS


def test_transactions_end_in_a_read_only_topic():
    with started() as (cluster, client):
        cluster.create_topic("t")
        log = Log(cluster, "t")
        producers = [TransactionalProducer(client, name) for name in ("kept", "aborted")]
        for producer in producers:
            producer.send("t", 0, [producer.name.encode()])
        log.alter(ottla_read_only="true")
        assert client.produce("t", 0, batch([b"x"]))[0] == POLICY_VIOLATION
        for producer in producers:
            producer.end(producer.name == "kept")
        assert client.fetch_to_end("t", 0, committed=True)["lastStableOffset"] == 4
        assert log.read(committed=True) == [(0, b"kept")]
        log.alter(ottla_read_only="false")
        assert client.produce("t", 0, batch([b"x"])) == (NONE, 4)


def test_a_read_only_topic_rejects_mqtt_and_http_but_delivers_delayed_records():
    port = free_port()
    with started(1, {"ottla.mqtt.listeners": f"tcp://127.0.0.1:{port}"}) as (cluster, _):
        cluster.create_topic("mqtt", ottla_delayed_delivery_enable="true")
        api = Api(cluster[1])
        headers = [{"key": "ottla-delay-ms", "value": "1000"}]
        api.post("/topics/mqtt/records", records=[{"value": "late", "headers": headers}])
        Log(cluster, "mqtt").alter(ottla_read_only="true")
        assert "ottla.read.only" in api.send("POST", "/topics/mqtt/records", {"records": [{}]}).text
        device = mqtt.Connection(port)
        device.send(mqtt.connect_packet("device"))
        device.expect(mqtt.CONNACK)
        device.send(mqtt.publish_packet(5, "a", "x", qos=1))
        assert device.expect(mqtt.PUBACK).reason >= 0x80
        assert len(until("the delayed record", lambda: delayed.values(cluster, "mqtt"))) == 1


def expired_log(cluster, groups, topic="t"):
    """Ten expired segments of one record each."""
    cluster.create_topic(
        topic, internal_segment_bytes=100, retention_ms=1000 * DAY, **{GROUPS: groups}
    )
    for _ in range(10):
        cluster.produce(topic, 0, aged(2 * DAY))
    return Log(cluster, topic)


def wait_held(log, group, start, end=10):
    """Waits for a check that leaves these offsets."""
    api = Api(log.cluster[log.leader()])
    holds = [{"group": group, "held_bytes": (end - start) * SEGMENT_BYTES}]
    until(f"{group} at {start}", lambda: api.get(f"/topics/{log.topic}/use")["holds"] == holds)
    until("the log start", lambda: log.offset(EARLIEST) == start)


def test_retention_waits_for_the_slowest_listed_group():
    with started() as (cluster, client):
        log = expired_log(cluster, "a, b")
        client.produce("t", 0, aged(0))
        commit(cluster, "unlisted", 0)
        commit(cluster, "a", 6)
        wait_held(log, "b", 0)
        commit(cluster, "b", 3)
        wait_held(log, "b", 3)
        assert metrics.Scrape(cluster[1]).values("ottla_retention_held_bytes") == [
            7 * SEGMENT_BYTES
        ]
        findings = Api(cluster[1]).items("/doctor")
        assert any(one["check"] == "retention" and "group b" in one["problem"] for one in findings)

        producer = TransactionalProducer(client, "x")
        own = {"transactionalId": "x", "groupId": "a", "producerId": producer.id}
        client.call("AddOffsetsToTxn", 0, **own)
        topics = [{"name": "t", "partitions": [{"committedOffset": 11}]}]
        client.call("TxnOffsetCommit", 0, topics=topics, **own)
        commit(cluster, "b", 11)
        wait_held(log, "a", 6)
        commit(cluster, "b", 999)
        wait_held(log, "b", 6)
        producer.end(True)
        commit(cluster, "b", 11)
        until("only the recent record", lambda: log.local_start(1) == 10)
        assert log.offset(EARLIEST) == 10 and "Unconsumed" not in cluster[1].log_tail(200)
        many = GROUPS + "=" + ",".join(map(str, range(33)))
        assert "at most 32" in text(cluster, "topic", "alter", "t", "-c", many, status=1)


def test_markers_and_aborted_records_are_not_waited_for():
    with started() as (cluster, client):
        cluster.create_topic("t", retention_ms=1, **{GROUPS: "g"})
        for name in ("kept", "aborted"):
            producer = TransactionalProducer(client, name)
            producer.send("t", 0, [b"x"])
            producer.end(name == "kept")
        commit(cluster, "g", 1)
        until("an empty topic", lambda: Log(cluster, "t").offset(EARLIEST) == 4)


def test_a_returning_broker_learns_of_the_groups_before_it_deletes():
    with Cluster(2, voters=1, overrides=SETTINGS) as cluster:
        cluster.create_on("t", [2])
        log = Log(cluster, "t")
        cluster.stop(2)
        cluster[2].overrides["log.initial.task.delay.ms"] = 1000 * DAY
        cluster.start(2)
        cluster.produce("t", 0, aged(30 * DAY))
        cluster.stop(2)
        cluster.alter_configs(TOPIC, "t", {GROUPS: "g"})
        cluster.stop(1)
        cluster[2].overrides["log.initial.task.delay.ms"] = 0
        cluster[2].spawn()
        time.sleep(1)  # many retention intervals without a controller
        cluster.start(1)
        cluster[2].wait_ready()
        assert log.offset(EARLIEST) == 0


def test_only_topics_with_groups_wait_for_an_active_controller():
    with tiering.directory() as store:
        settings = SETTINGS | tiering.SETTINGS | store.settings
        with SeparateRoles(1, 1, settings, env=tiering.NO_AWS) as cluster:
            week = {"replication": 1, "retention_ms": 7 * 86400000}
            cluster.create_topic("plain", **week)
            cluster.create_topic("t", **week, **{GROUPS: "g"})
            cluster.create_topic("tiered", **week, **tiering.TIERED)
            logs = {name: Log(cluster, name) for name in ("plain", "tiered", "t")}
            with cluster.connect() as client:
                client.wait_coordinator("g")
            cluster.kill(1)
            wait_log(cluster[2], "is unreachable")
            for name in logs:
                cluster.produce(name, 0, aged(30 * DAY))
            commit(cluster, "g", 1)
            for name in ("plain", "tiered"):
                until(f"the expiry of {name}", lambda log=logs[name]: log.offset(EARLIEST) == 1)
            wait_log(cluster[2], "Retention of t-0, and of other topics")
            assert logs["t"].offset(EARLIEST) == 0
            cluster.start(1)
            until("the expiry of t", lambda: logs["t"].offset(EARLIEST) == 1)


def test_an_offset_counts_only_up_to_the_end_of_its_leader_epoch():
    """A group has such an offset after the records that it read were truncated and replaced."""

    def commit_with(epoch):
        partition = {"committedOffset": 13, "committedLeaderEpoch": epoch}
        with coordinator(cluster) as client:
            client.call(
                "OffsetCommit", 7, groupId="g", topics=[{"name": "t", "partitions": [partition]}]
            )

    with started() as (cluster, _):
        log = expired_log(cluster, "g")
        old_epoch = cluster.partition(1, "t", 0)["leaderEpoch"]
        cluster.restart(1)
        for _ in range(5):
            cluster.produce("t", 0, aged(2 * DAY))
        commit_with(old_epoch)
        wait_held(log, "g", 10, 15)
        commit_with(cluster.partition(1, "t", 0)["leaderEpoch"])
        wait_held(log, "g", 13, 15)


def test_size_and_delete_records_win_and_are_logged():
    with started() as (cluster, client):
        log = expired_log(cluster, "g")
        commit(cluster, "g", 1)
        wait_held(log, "g", 1)
        client.delete_records("t", 0, 3)
        tiering.wait_log(cluster[1], "group g had not consumed offsets 1 to 2")
        log.alter(retention_bytes=4 * SEGMENT_BYTES)
        tiering.wait_log(cluster[1], "group g had not consumed offsets 3 to 5")
        cluster.alter_configs(TOPIC, "t", {GROUPS: ""})
        until("plain retention", lambda: log.offset(EARLIEST) == 10)


def test_a_listed_groups_offsets_do_not_expire():
    with started(1, {"offsets.retention.check.interval.ms": 20}) as (cluster, client):
        cluster.create_topic("t", **{GROUPS: "listed"})
        topics = [{"name": "t", "partitions": [{"committedOffset": 0, "commitTimestamp": 1}]}]
        for group in ("listed", "list"):
            client.call("OffsetCommit", 1, groupId=group, topics=topics)
        until("the expiry", lambda: client.committed("list", [("t", 0)])["t", 0][0] == -1)
        assert client.committed("listed", [("t", 0)])["t", 0] == (0, NONE)


def test_a_share_group_holds_its_unacknowledged_records():
    with started() as (cluster, _):
        log = expired_log(cluster, "jobs")
        wait_held(log, "jobs", 0)
        ottla(cluster, "group", "seek", "jobs", "--share", "-t", "t", "--to", "4")
        wait_held(log, "jobs", 4)
        with share.Queue(cluster, "t", "jobs").member() as member:
            member.take()
            assert member.acknowledge((4, 4, share.ACCEPT)) == NONE
            wait_held(log, "jobs", 5)


def test_the_remote_tier_is_held_while_local_retention_goes_on():
    with tiering.directory() as store:
        settings = store.settings | {"remote.log.storage.system.enable": "true"}
        with started(1, settings) as (cluster, _):
            old_ms = int((time.time() - 2 * DAY) * 1000)
            log = Log.create(cluster, "t", retention_ms=1000 * DAY, **{GROUPS: "g"})
            log.fill(300, lambda _: old_ms).wait_remote(300)
            assert log.read() == tiering.numbered(0, 300)
            commit(cluster, "g", 200)
            assert until("the deletion", lambda: log.offset(EARLIEST)) <= 200
            assert log.read(200) == tiering.numbered(200, 300)
            commit(cluster, "g", 300)
            until("an empty topic", lambda: log.offset(EARLIEST) == 300)


def marks(cluster, topic="t"):
    return Api(cluster[1]).get(f"/topics/{topic}")["marks"]


def test_a_restored_topic_keeps_its_guards_and_its_expired_records():
    with tiering.directory() as store, started(1, store.settings) as (cluster, _):
        expired_log(cluster, "g").alter(ottla_read_only="true", **{PROTECTION: "true"})
        ottla(cluster, "backup", "create")
        ottla(cluster, "restore", "t", "--as", "copy")
        assert marks(cluster, "copy") == ["protected", "read_only", "waits_for_groups"]
        wait_held(Log(cluster, "copy"), "g", 0)


def test_a_cutover_from_a_read_only_source_keeps_the_unconsumed_records():
    with started() as (source, _), started() as (target, client):
        log = expired_log(source, "g")
        commit(source, "g", 4)
        wait_held(log, "g", 4)
        log.alter(ottla_read_only="true", **{PROTECTION: "true"})
        ottla(
            target,
            "mirror",
            "create",
            "old",
            "--from",
            source.bootstrap,
            "--sync-interval-ms",
            "100",
        )
        ottla(target, "mirror", "promote", "old")
        assert marks(target) == ["waits_for_groups"]
        wait_held(Log(target, "t"), "g", 4)
        assert client.produce("t", 0, aged(0)) == (NONE, 10)


def test_followers_and_a_new_leader_without_the_coordinator_keep_the_records():
    with started(3, {"offsets.topic.replication.factor": 1}) as (cluster, _):
        node = cluster.wait_leader(OFFSETS)
        log = expired_log(cluster, "g")
        cluster.give_lead("t", 0, node)
        commit(cluster, "g", 4)
        until("all replicas", lambda: [log.local_start(one) for one in cluster] == [4] * 3)
        cluster.kill(node)
        wait_held(log, "g", 4, log.offset())
        cluster.start(node)
        commit(cluster, "g", 7)
        until("all replicas", lambda: [log.local_start(one) for one in cluster] == [7] * 3)


if __name__ == "__main__":
    cases.main("cluster", globals())
