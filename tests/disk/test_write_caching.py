#!/usr/bin/env python3
"""write.caching on real brokers. Without cache files, a killed broker has only what it synced."""

import fcntl
import os
import random
import struct
import sys
from pathlib import Path

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
import metrics
import mounts
import mqtt
import share
import tiering
import volumes
from client import NONE, Client, batch, read_batches, until
from kcat import kcat
from ottla import Broker
from transactional import TransactionalProducer

HOUR_MS, TOPIC_RESOURCE, BROKER_RESOURCE = 3600000, 2, 4
NO_SYNCS = {"checkpoint.interval.ms": HOUR_MS, "log.flush.interval.ms": HOUR_MS}
CACHING = {**NO_SYNCS, "ottla.write.caching": "true"}
SHUT_DOWN, WITHOUT_FLUSH = 0x8004587D, 2  # an ioctl of ext4 and XFS


def lose_cache(node):
    for path in Path(node.data_dir, "journal").glob("*.cache1"):
        path.unlink()


def cut_power(cluster, *nodes):
    for node in nodes:
        cluster.pause(node)
    for node in nodes:
        cluster.kill(node)
        lose_cache(cluster[node])


def values_of(cluster, topic="t"):
    def fetched():
        with cluster.connect(cluster.wait_leader(topic)) as client:
            part = client.fetch_to_end(topic, 0)
        return part["errorCode"] == NONE and part

    return [v for one in read_batches(until("a fetch", fetched)["records"]) for v in one.values]


def survivors(cluster, *topics):
    cut_power(cluster, 1)
    cluster.start(1)
    return [len(values_of(cluster, topic)) for topic in topics]


def test_which_topics_are_synced_before_the_response():
    topics = {
        "cached": ({}, 0),
        "durable": ({"write_caching": "false"}, 5),
        "at-once": ({"flush_ms": 0}, 5),
        "counted": ({"flush_messages": 3}, 3),
        "dead-letters": ({"errors_deadletterqueue_group_enable": "true"}, 5),
        "_schemas": ({}, 5),
    }
    with tiering.single({**volumes.SETTINGS, **NO_SYNCS, "ottla.write.caching": "true"}) as cluster:
        for name, (configs, _) in topics.items():
            cluster.create_topic(name, **configs)
            volumes.write(cluster, b"v", 5, name)
        assert "true" in str(cluster.configs(TOPIC_RESOURCE, "cached", ["write.caching"]))
        assert survivors(cluster, *topics) == [count for _, count in topics.values()]


def test_the_setting_and_its_default_are_dynamic():
    with tiering.single({**volumes.SETTINGS, **NO_SYNCS}) as cluster:
        for name in ("t", "u"):
            cluster.create_topic(name)
            volumes.write(cluster, b"durable", 1, name)
        cluster.alter_configs(BROKER_RESOURCE, "", {"ottla.write.caching": "true"})
        for name in ("t", "u"):
            volumes.write(cluster, b"cached", 2, name)
        cluster.alter_configs(TOPIC_RESOURCE, "u", {"write.caching": "false"})
        volumes.write(cluster, b"durable", 1, "u")
        assert survivors(cluster, "t", "u") == [1, 4]


def test_flush_ms_syncs_in_the_background():
    with tiering.single({**volumes.SETTINGS, **CACHING}) as cluster:
        cluster.create_topic("t", flush_ms=200)
        (value,) = volumes.write(cluster, b"in-the-journal", 1)
        journal = Path(cluster[1].data_dir, "journal", "00000000.journal")
        until("the sync", lambda: value in journal.read_bytes())
        assert survivors(cluster, "t") == [1]


def test_transactions_and_offsets_are_synced():
    small = {"offsets.topic.num.partitions": 1, "transaction.state.log.num.partitions": 1}
    with tiering.single({**volumes.SETTINGS, **CACHING, **small}) as cluster:
        cluster.create_topic("t")
        volumes.write(cluster, b"before", 2)
        with cluster.connect() as client:
            TransactionalProducer(client, "app").send("t", 0, [b"transactional"])
            client.wait_commit("g", {("t", 0): 2})
        volumes.write(cluster, b"after", 2)
        assert survivors(cluster, "t", "__consumer_offsets") == [3, 1]


def test_a_share_group_gets_only_synced_records():
    with share.started(1, CACHING) as cluster:
        queue = share.Queue.create(cluster, "t")
        queue.produce(3)
        with queue.member() as member:
            assert share.offsets_of(member.take()) == [0, 1, 2]
        assert survivors(cluster, "t") == [3]


def test_mqtt_state_does_not_depend_on_cached_records():
    def reboot():
        broker.kill9()
        lose_cache(broker)
        return mqtt.connect(broker.start())

    with mqtt.mqtt_broker(CACHING) as broker:
        writer = mqtt.connect(broker)
        writer.publish_all([("other", "x")] * 5)
        writer.publish_all([("kept", "old"), ("replaced", "old")], retain=True)
        writer = reboot()
        writer.publish("replaced", "new", retain=True)
        reader = mqtt.subscriber(broker, "#")
        writer.publish("other", "end")
        assert [got.payload for got in reader.until()] == [b"old", b"new"]
        reboot().publish_all([("other", "x")] * 5)
        mqtt.subscriber(broker, "cmd", "c", **mqtt.STORED).disconnect()
        reboot().publish_all([("cmd", index) for index in range(9)])
        assert mqtt.connect(broker, "c", **mqtt.STORED).payloads(1) == ["0"]


def test_a_crash_loses_nothing_and_bytes_are_written_once():
    rng = random.Random(1)
    lines = [rng.randbytes(500).hex() for _ in range(20000)]
    with tiering.single({**volumes.SETTINGS, **CACHING}) as cluster:
        cluster.create_topic("t")
        kcat(
            cluster.bootstrap,
            "-P",
            "-t",
            "t",
            "-X",
            "batch.size=16384",
            "-X",
            "max.in.flight=5",
            lines=lines,
        )
        journal = metrics.Scrape(cluster[1]).select("ottla_journal_written_bytes_total")[0][1]
        assert journal < 1000 * len(lines) / 2, journal
        for _ in range(2):
            cluster.kill(1)
            cluster.start(1)
        assert values_of(cluster) == [line.encode() for line in lines]


def wait_for_operator(cluster):
    until(
        "a partition that waits",
        lambda: [r for r in volumes.run(cluster, "cluster", "recover") if r["survivor"]],
    )


def test_a_replica_that_lost_its_tail_does_not_elect_one_without_it():
    with volumes.new_cluster(CACHING) as cluster:
        cluster.create_on("t", [2, 3, 4])
        cluster.stop(4)
        values = volumes.write(cluster, b"acknowledged", 3)
        cluster.pause(2)
        cut_power(cluster, 3)
        cluster.kill(2)
        for node in (3, 4):
            cluster.start(node)
        wait_for_operator(cluster)
        cluster.start(2)
        assert values_of(cluster) == values


def test_all_lose_power_and_one_stays_away():
    with volumes.new_cluster(CACHING) as cluster:
        cluster.create_on("t", [2, 3, 4])
        volumes.write(cluster, b"lost", 3)
        cut_power(cluster, 2, 3, 4)
        for node in (2, 3):
            cluster.start(node)
        wait_for_operator(cluster)
        tiering.ottla(cluster, "cluster", "recover", "--accept-loss")
        values = volumes.write(cluster, b"new", 2)
        assert values_of(cluster)[-2:] == values


def test_after_a_clean_stop_a_majority_is_enough():
    with volumes.new_cluster(CACHING) as cluster:
        cluster.create_on("t", [2, 3, 4])
        values = volumes.write(cluster, b"acknowledged", 3)
        for node in (2, 3, 4):
            cluster.stop(node)
            lose_cache(cluster[node])
        for node in (3, 4):
            cluster.start(node)
        assert values_of(cluster) == values


@cases.tag("ci")
def test_a_file_system_loses_its_page_cache():
    values = [random.Random(n).randbytes(16000) for n in range(1500)]
    with mounts.Mounted("ext4", 400) as disk, Broker(CACHING, data_dir=disk.data) as broker:
        with Client(broker.port) as client:
            client.create_topic("t", segment_bytes=10 << 20)
            client.create_topic("durable", write_caching="false")
            assert all(client.produce("t", 0, batch([one]))[0] == NONE for one in values)
            assert client.produce("durable", 0, batch([b"kept"]))[0] == NONE
        broker.kill9()
        folder = os.open(disk.path, os.O_RDONLY)
        fcntl.ioctl(folder, SHUT_DOWN, struct.pack("I", WITHOUT_FLUSH))
        os.close(folder)
        disk.remount()
        broker.start()
        with Client(broker.port) as client:
            error, end = client.produce("t", 0, batch([b"new"]))
            found = [one.values[0] for one in read_batches(client.fetch_to_end("t", 0)["records"])]
            assert error == NONE and end > 0 and found == [*values[:end], b"new"]
            assert b"kept" in client.fetch_to_end("durable", 0)["records"]
        return f"{end} of {len(values)} batches were on the disk"


if __name__ == "__main__":
    mounts.enter_namespace()
    cases.main("disk", globals())
