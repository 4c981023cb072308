#!/usr/bin/env python3
"""Backup and restore on the directory store."""

import os
import re
import subprocess
import sys
from pathlib import Path

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import acls
import cases
import delayed
import mqtt
import share
import wire
from client import NOT_LEADER, batch, until, wait_log
from cluster import Cluster
from commands import run_ottla
from http_api import Api
from kcat import kcat
from ottla import BINARY, TOP
from tiering import (
    EARLIEST,
    SETTINGS,
    Log,
    directory,
    metric,
    new_cluster,
    numbered,
    ottla,
    share_queue,
    single,
    tiered,
)
from transactional import TransactionalProducer

AUTHORIZER = {
    "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "super.users": "User:ANONYMOUS",
}


def create(cluster, *words):
    name = ottla(cluster, "backup", "create", *words)["name"]
    return next(one for one in ottla(cluster, "backup", "list") if one["name"] == name)


def restores(cluster):
    return ottla(cluster, "backup", "status")["restores"]


def tool(cluster, *words):
    return run_ottla(*words, "--bootstrap-server", cluster.bootstrap).stdout


def visible_state(cluster):
    with cluster.connect() as client:
        until("the coordinator", lambda: client.committed("g", [("plain", 1)])["plain", 1][1] == 0)
        return {
            "offset": client.committed("g", [("plain", 1)]),
            "acls": acls.described(client),
            "ids": {
                one["name"]: one["topicId"]
                for one in cluster.metadata(1, ["plain", "tiered"])["topics"]
            },
            "configs": [
                tool(cluster, "kafka-configs", "--describe", *words.split())
                for words in (
                    "--user alice",
                    "--topic tiered",
                    "--broker-defaults",
                    "--group tiered-workers",
                )
            ],
            "schemas": Api(cluster[1]).fetch("/registry/subjects/s/versions/1"),
            "share": share.Queue(cluster, "tiered").summary()["startOffset"],
            "logs": [
                (log.offset(EARLIEST), log.offset(), log.read())
                for log in (
                    Log(cluster, "tiered"),
                    *(Log(cluster, "plain", one) for one in range(3)),
                )
            ],
        }


def populate(cluster, client):
    Log.create(cluster, "tiered").fill(70).wait_remote(60)
    cluster.create_topic("plain", 3, ottla_topic_partition_groups=2)
    for partition, start in ((1, 13), (2, 30)):
        Log(cluster, "plain", partition).fill(30)
        client.delete_records("plain", partition, start)
    client.wait_commit("g", {("plain", 1): 17})
    acls.grant(client, acls.acl("alice", acls.READ, acls.TOPIC, "plain"))
    for config in ("SCRAM-SHA-256=[password=x]", "producer_byte_rate=1000"):
        tool(cluster, "kafka-configs", "--alter", "--user", "alice", "--add-config", config)
    cluster.alter_configs(4, "", {"log.retention.ms": "999999999"})
    connection = Api(cluster[1]).connect()
    connection.request(
        "POST",
        "/registry/subjects/s/versions",
        r'{"schema": "\"int\""}',
        {"Content-Type": "application/json"},
    )
    assert connection.getresponse().status == 200
    connection.close()
    queue = share_queue(cluster, "tiered", share_auto_offset_reset="earliest")
    with queue.member() as member:
        member.take()
        assert member.acknowledge((0, 4, share.ACCEPT)) == 0
    queue.wait_start(5)
    cluster.create_topic("later", ottla_delayed_delivery_enable="true")
    delayed.produce(
        cluster,
        "later",
        delayed.batch([(b"soon", delayed.after(1)), (b"late", delayed.after(10**8))]),
    )
    delayed.wait_value(cluster, "later", b"soon")
    cluster.create_topic("txn")
    producer = TransactionalProducer(client, "p")
    producer.send("txn", 0, [b"committed"])
    producer.end(True)
    producer.send("txn", 0, [b"open"])


def test_a_new_cluster_gets_all_that_a_client_could_see():
    with directory() as store:
        with single(store.settings | AUTHORIZER) as old:
            with old.connect() as client:
                populate(old, client)
            old.restart(1)
            before, epoch = visible_state(old), old.partition(1, "tiered", 0)["leaderEpoch"]
            create(old)
            Log(old, "tiered").fill(100)
        with single(store.settings | AUTHORIZER | {"ottla.restore.url": store.url}) as new:
            wait_log(new[1], "The restore is complete")
            assert visible_state(new) == before
            assert new.partition(1, "tiered", 0)["leaderEpoch"] > epoch
            assert delayed.values(new, "later") == [b"soon"]
            delayed.wait_waiting(new, "later", 1)
            with new.connect() as client:
                producer = TransactionalProducer(client, "p")
                producer.send("txn", 0, [b"new"])
                producer.end(True)
            assert Log(new, "txn").read(0, True) == [(0, b"committed"), (4, b"new")]
            log = Log(new, "tiered").fill(90).wait_remote(60)
            new.restart(1)
            wait_log(new[1], "ottla.restore.url is ignored")
            assert log.read() == numbered(0, 90)


def test_mqtt_sessions_and_retained_messages_are_restored():
    with directory() as store:
        with mqtt.mqtt_broker(store.settings) as old:
            mqtt.subscriber(old, "a/#", "device", **mqtt.STORED).disconnect()
            mqtt.connect(old).publish("a/1", "queued")
            mqtt.connect(old).publish("b", "kept", retain=True)
            create(old)
        with mqtt.mqtt_broker(store.access | {"ottla.restore.url": store.url}) as new:
            wait_log(new, "The restore is complete")
            mqtt.connect(new).publish("a/1", "new")
            assert mqtt.connect(new, "device", **mqtt.STORED).payloads(2) == ["queued", "new"]
            assert mqtt.subscriber(new, "b").payloads(1) == ["kept"]


def test_backups_share_objects_and_outlive_their_topics():
    with tiered() as (cluster, store), cluster.connect() as client:
        log = Log.create(cluster, "t").fill(110).wait_remote(100)
        first = create(cluster)
        assert first["uploaded_bytes"] * 11 == first["size_bytes"]
        log.fill(115)
        second = create(cluster)
        assert second["uploaded_bytes"] * 2 == first["uploaded_bytes"]
        client.delete_records("t", 0, 80)
        assert "exists" in ottla(cluster, "restore", "t", status=1)
        client.delete_topics(["t"])
        create(cluster)
        ottla(cluster, "restore", "t", "--as", "old", "--backup", first["name"], "--no-expiry")
        assert cluster.configs(2, "old", ["retention.ms"]) == {"retention.ms": "-1"}
        ottla(cluster, "backup", "delete", first["name"])
        assert ottla(cluster, "restore", "t")["backup"] == second["name"]
        assert Log(cluster, "old").read() == numbered(0, 110)
        assert log.fill(130).wait_remote(120).read() == numbered(0, 130)
        ottla(cluster, "backup", "delete", second["name"])
        until(
            "the deleted topic's objects are gone",
            lambda: len(list(store.path.glob("v1/*/topics/t-*"))) == 1,
        )
        for words, error in (
            (["nothing"], "not in any backup"),
            (["__consumer_offsets"], "internal"),
            (["t", "--backup", "../x"], "not the name"),
        ):
            assert error in ottla(cluster, "restore", *words, status=1)


def test_a_restore_waits_for_a_corrupt_object_and_resumes_after_a_kill():
    with tiered(1, {"ottla.remote.object.bytes": 1024}) as (cluster, store):
        Log.create(cluster, "t", remote_storage_enable="false").fill(60)
        name = create(cluster)["name"]
        path = store.files()[3]
        saved = path.read_bytes()
        path.write_bytes(saved[:-2] + b"x\0")
        assert create(cluster, "--full")["name"] == ottla(cluster, "backup", "verify")["name"]
        with cluster.connect() as client:
            request = {
                "id": os.urandom(16),
                "operation": "restore",
                "backup": name,
                "topic": "t",
                "newName": "u",
            }
            assert client.call("StartBackupOperation", 0, **request)["errorCode"] == 0
            (stuck,) = until(
                "the error", lambda: [one for one in restores(cluster) if one["error"]]
            )
            assert stuck["done_bytes"] * 2 == stuck["size_bytes"] and path.name in stuck["error"]
            assert (
                client.produce("u", 0, batch([b"early"]))[0]
                == client.fetch("u", 0, 0).error
                == NOT_LEADER
            )
        assert path.name in ottla(cluster, "backup", "verify", name, status=1)
        assert "a restore is running" in ottla(cluster, "backup", "delete", name, status=1)
        cluster.kill(1)
        path.write_bytes(saved)
        cluster.start(1)
        assert Log(cluster, "u").read() == numbered(0, 60)
        assert metric(cluster, "ottla_remote_downloaded_bytes_total") == stuck["done_bytes"]


def test_a_deleted_key_does_not_return_from_an_earlier_backup():
    with tiered(1, {"log.cleaner.backoff.ms": 20}) as (cluster, _):
        cluster.create_topic(
            "t",
            cleanup_policy="compact",
            internal_segment_bytes=300,
            delete_retention_ms=0,
            min_cleanable_dirty_ratio=0,
        )

        def keys(topic):
            return set(kcat(cluster.bootstrap, "-C", "-t", topic, "-e", "-q", "-f", r"%k\n"))

        cluster.produce("t", 0, wire.batch([b"x"], key=b"deleted"))
        create(cluster)
        cluster.produce("t", 0, wire.batch([None], key=b"deleted"))
        until(
            "the purge",
            lambda: (
                cluster.produce("t", 0, wire.batch([b"x" * 200], key=b"kept"))
                and keys("t") == {"kept"}
            ),
        )
        create(cluster)
        ottla(cluster, "restore", "t", "--as", "u")
        assert keys("u") == {"kept"} and Log(cluster, "u").offset() == Log(cluster, "t").offset()


def test_retention_deletes_scheduled_backups_only():
    with tiered(1, {"ottla.backup.interval.ms": 100, "ottla.backup.retention.ms": 0}) as (
        cluster,
        store,
    ):
        log = Log.create(cluster, "t", remote_storage_enable="false").fill(10)
        manual = create(cluster)
        log.fill(40)
        later = until(
            "a scheduled backup", lambda: [one for one in store.files() if int(one.name[:20]) >= 10]
        )
        with cluster.connect() as client:
            client.delete_records("t", 0, 40)
        until("its objects are gone", lambda: not any(one.exists() for one in later))
        ottla(cluster, "backup", "verify", manual["name"])
        assert metric(cluster, "ottla_backup_last_timestamp_seconds") >= manual["time_ms"] // 1000


def test_a_restore_does_not_guess_between_clusters():
    with directory() as store:
        names = []
        for count in (10, 20):
            with single(store.settings) as old:
                Log.create(old, "t").fill(count)
                names.append(create(old)["name"])
        new = single({"ottla.restore.url": store.url})
        wait_log(new.start(1, wait=False), "backups of several clusters")
        new.stop(1)
        new[1].overrides["ottla.restore.backup"] = names[0]
        with new:
            assert Log(new, "t").read() == numbered(0, 10)


@cases.tag("slow")
def test_a_dedicated_controller_backs_up_and_restores():
    def separated(settings):
        cluster = new_cluster(3, settings, voters=1)
        listener = cluster[1].overrides["listeners"].split(",")[1]
        controller = cluster.nodes.pop(1)
        controller.overrides |= {"process.roles": "controller", "listeners": listener}
        controller.port = int(listener.rsplit(":", 1)[1])
        return controller, cluster

    with directory() as store:
        controller, old = separated(store.settings)
        for node in old:
            old[node].overrides["log.retention.hours"] = 500
        with controller, old:
            Log.create(old, "t").fill(50).wait_remote(40)
            create(old)
        controller, new = separated(store.settings | {"ottla.restore.url": store.url})
        controller.overrides["log.retention.hours"] = 500  # only the brokers' defaults count
        with controller, new:
            assert new.configs(2, "t", ["retention.ms"]) == {"retention.ms": str(500 * 3600000)}
            assert Log(new, "t").read() == numbered(0, 50)


def run_page(text, cluster, store):
    """Runs the sh blocks of a part of a page with its first properties block."""
    page = text.replace("file:///mnt/ottla-store", store.url)
    lines = re.search(r"```properties\n(.*?)```", page, re.S)[1].splitlines()
    cluster[1].overrides |= dict(line.split("=", 1) for line in lines)
    script = 'ottla() { "$BINARY" "$@"; }\n' + "".join(re.findall(r"```sh\n(.*?)```", page, re.S))
    env = {**os.environ, "BINARY": BINARY, "OTTLA_BOOTSTRAP_SERVER": cluster.bootstrap}
    with cluster:
        return subprocess.check_output(
            ["bash", "-eo", "pipefail", "-c", script.replace("localhost:9092", cluster.bootstrap)],
            env=env,
            text=True,
        )


def test_the_commands_of_the_manual_work():
    small = {key: value for key, value in SETTINGS.items() if key.startswith("journal")}
    backups, tiering = Path(TOP, "docs/guide/backup.md").read_text().split("\n## Tiered storage")
    with directory() as store:
        assert "events:0:0" in run_page(tiering, Cluster(1, small), store)
        assert "\nfirst order\n" in run_page(backups, Cluster(1, small), store)


if __name__ == "__main__":
    cases.main("cluster", globals())
