#!/usr/bin/env python3
"""The keys and offsets of tiered topics, compared with a tiered Apache Kafka."""

import itertools
import os
import subprocess
import sys
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
import kafka_peer
import toolchains
from client import Client, batch, until
from tiering import EARLIEST, EARLIEST_LOCAL, LATEST_TIERED, Log, list_offset, ottla, tiered

TAGS = {"*": "slow"}

ON = {"remote.storage.enable": "true"}
NOW = int(time.time() * 1000)
PLUGIN = "org.apache.kafka.server.log.remote.storage.LocalTieredStorage"


def tiered_kafka():
    artifact = f"org.apache.kafka:kafka-storage:{kafka_peer.VERSION}:jar:test-fixtures"
    with toolchains.cached(f"kafka-storage-{kafka_peer.VERSION}", []) as (folder, new):
        if new:
            toolchains.run(
                [
                    "mvn",
                    "-q",
                    "-B",
                    "dependency:copy",
                    f"-Dartifact={artifact}",
                    f"-DoutputDirectory={folder}",
                ],
                cwd=folder,
            )
    kafka = kafka_peer.KafkaBroker()
    kafka.overrides = {
        "remote.log.storage.system.enable": "true",
        "remote.log.storage.manager.class.name": PLUGIN,
        "remote.log.storage.manager.class.path": f"{folder}/*",
        "rsm.config.dir": kafka.own_dir,
        "remote.log.metadata.manager.listener.name": "PLAINTEXT",
        "remote.log.manager.task.interval.ms": 500,
        "log.retention.check.interval.ms": 500,
        "log.initial.task.delay.ms": 500,
    }
    for key in ("replication.factor", "min.isr", "num.partitions"):
        kafka.overrides[f"rlmm.config.remote.log.metadata.topic.{key}"] = 1
    return kafka


def configs():
    for policy in ("compact", "compact,delete", ""):
        yield ON | {"cleanup.policy": policy}
    for unit, on, total, local, lag, frozen in itertools.product(
        ("ms", "bytes"),
        ("true", "false"),
        (-1, 1000),
        (-2, -1, 500, 1000, 2000),
        (-1, 0, 700, 3000),
        ("true", "false"),
    ):
        yield {
            "remote.storage.enable": on,
            f"retention.{unit}": total,
            f"local.retention.{unit}": local,
            f"remote.copy.lag.{unit}": lag,
            "remote.log.copy.disable": frozen,
        }


def named(settings):
    return [{"name": key, "value": str(value)} for key, value in settings.items()]


def observe(client):
    seen = {}
    for settings in configs():
        topic = {
            "name": "x",
            "numPartitions": 1,
            "replicationFactor": 1,
            "configs": named(settings),
        }
        seen[str(settings)] = client.call("CreateTopics", 7, topics=[topic], validateOnly=True)[
            "topics"
        ][0]["errorCode"]

    def alter(settings):
        resource = {"resourceType": 2, "resourceName": "t", "configs": named(settings)}
        seen[f"alter {settings}"] = client.call("IncrementalAlterConfigs", 1, resources=[resource])[
            "responses"
        ][0]["errorCode"]

    def offsets(stage, expected):
        until(
            stage,
            lambda: all(
                list_offset(client, "t", key)["offset"] == value for key, value in expected.items()
            ),
        )
        for timestamp, version in itertools.product(
            (*range(-6, 1), NOW + 13, NOW + 45, NOW + 99), (7, 8, 9, 11)
        ):
            found = list_offset(client, "t", timestamp, version=version)
            seen[stage, timestamp, version] = (
                found["errorCode"],
                found["offset"],
                found["timestamp"],
            )
        for offset in (0, 14, 15, 130, 300, 500, 501):
            found = client.fetch("t", 0, offset, partition_bytes=1, max_wait_ms=500)
            seen[stage, offset] = found.error or (
                found.log_start,
                found.high_watermark,
                found.records[:8],
                found.records[16:61],
            )

    size = len(batch([b"x" * 100] * 10))
    client.create_topics(
        [("t", 1, ON | {"internal.segment.bytes": 10 * size, "local.retention.bytes": 15 * size})]
    )
    offsets("empty", {EARLIEST: 0})
    for i in range(50):
        assert client.produce("t", 0, batch([b"x" * 100] * 10, timestamp_ms=NOW + i))[0] == 0
    offsets("tiered", {EARLIEST_LOCAL: 300, LATEST_TIERED: 399})
    seen["delete"] = client.delete_records("t", 0, 15)
    offsets("trimmed", {EARLIEST: 15})
    alter({"retention.bytes": 35 * size})
    offsets("expired", {EARLIEST: 100})
    alter({"cleanup.policy": "compact"})
    alter({"remote.storage.enable": "false"})
    alter({"remote.storage.enable": "false", "remote.log.delete.on.disable": "true"})
    offsets("off", {EARLIEST: 300})
    return seen


def test_keys_and_offsets_are_kafkas():
    with tiered_kafka() as kafka, Client(kafka.port) as client:
        expected = observe(client)
    with tiered() as (cluster, _), cluster.connect() as client:
        seen = observe(client)
    different = [
        f"{key}: Kafka {value}, Ottla {seen[key]}"
        for key, value in expected.items()
        if seen[key] != value
    ]
    assert not different, "\n".join(different)
    return f"{len(seen)} responses"


def test_javas_consumer_resumes_after_a_restore_and_its_tool_reads_objects():
    from test_backup import single

    def consume(cluster, count):
        words = [
            "--bootstrap-server",
            cluster.bootstrap,
            "--topic",
            "t",
            "--group",
            "g",
            "--from-beginning",
            "--max-messages",
            str(count),
        ]
        command = kafka_peer.tool_command("org.apache.kafka.tools.consumer.ConsoleConsumer", *words)
        return [
            int(one)
            for one in subprocess.check_output(command, text=True, timeout=120).splitlines()
            if one.isdigit()
        ]

    with tiered() as (old, store):
        log = Log.create(old, "t")
        for end in (30, 60, 90):
            old.restart(1)
            log.fill(end)
        log.wait_remote(60)
        assert consume(old, 45) == list(range(45))
        ottla(old, "backup", "create")
        dump = kafka_peer.tool_command("DumpLogSegments", "--files", store.files("t-")[0])
        assert "baseOffset: 15 lastOffset: 19" in subprocess.check_output(dump, text=True)
        with single(store.settings | {"ottla.restore.url": store.url}) as new:
            assert consume(new, 45) == list(range(45, 90))


if __name__ == "__main__":
    cases.main("cluster", globals())
