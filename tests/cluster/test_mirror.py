#!/usr/bin/env python3
"""A mirror between two single brokers: what it copies, what it rejects, and its promotion."""

import contextlib
import os
import shutil
import sys
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
import metrics
import registry
import steering
import wire
from client import Client, Tail, batch, wait_for, wait_log
from cluster import Cluster
from http_api import Api
from kcat import kcat
from mirroring import (
    POLICY_VIOLATION,
    SMALL,
    Mirror,
    commit,
    committed,
    ottla,
    read_log,
    wait_equal,
)
from ottla import Broker
from transactional import TransactionalProducer


@contextlib.contextmanager
def pair(source_settings=None, target_settings=None):
    """Two brokers, each with a `client`. The source has the topic `t`."""
    with (
        Broker(SMALL | (source_settings or {}), name="source") as source,
        Broker(SMALL | metrics.listener() | (target_settings or {}), name="target") as target,
        Client(source.port) as source.client,
        Client(target.port) as target.client,
    ):
        source.client.create_topic("t")
        yield source, target


def write(broker, topic, *values, partition=0):
    with Client(broker.port) as client:
        assert client.produce(topic, partition, batch(list(values)))[0] == 0


def read_committed(broker, topic):
    return kcat(broker.bootstrap, "-C", "-t", topic, "-e", "-q", "-X", "check.crcs=true")


def config(broker, topic, key):
    rows = Api(broker).items(f"/topics/{topic}/configs")
    return next(row["value"] for row in rows if row["name"] == key)


def set_config(broker, topic, setting, code=0):
    words = ("--alter", "--topic", topic, "--add-config", setting)
    return ottla(broker, "kafka-configs", *words, code=code)


def test_transactions_are_copied_and_a_promotion_aborts_the_open_one():
    with pair() as (source, target):
        producer = TransactionalProducer(source.client, "tx")
        for value, is_committed in ((b"kept", True), (b"aborted", False)):
            producer.send("t", 0, [value])
            producer.end(is_committed)
        producer.send("t", 0, [b"open"])
        source.client.produce("t", 0, wire.batch([b"packed"], [int(time.time()) * 1000], codec=1))
        mirror = Mirror(target).create(source)
        _, end, batches = wait_equal(source, target, "t")
        assert read_committed(target, "t") == ["kept"]
        mirror.run("promote")
        write(target, "t", b"local")
        assert read_committed(target, "t") == ["kept", "packed", "local"]
        target.kill9()
        target.start()
        assert mirror.status()["state"] == "promoted"
        assert read_log(target, "t")[2][:-2] == batches and read_log(target, "t")[1] == end + 2
        assert "cannot be undone" in mirror.run("resume", code=1)
        mirror.run("delete")
        assert ottla(target, "mirror", "list") == "No mirrors.\n"


def test_a_local_producer_with_an_id_of_the_source_is_no_duplicate():
    with pair() as (source, target):
        theirs, ours = (broker.client.init_producer_id()[1:] for broker in (source, target))
        assert theirs == ours
        source.client.produce("t", 0, batch([b"theirs"], theirs, 0))
        mirror = Mirror(target).create(source)
        mirror.wait_end("t", 0, 1)
        mirror.run("delete")
        assert target.client.produce("t", 0, batch([b"ours"], ours, 0)) == (0, 1)


def test_a_mirrored_topic_is_read_only():
    with pair() as (source, target):
        write(source, "t", b"one")
        Mirror(target).create(source).wait_end("t", 0, 1)
        assert target.client.produce("t", 0, batch([b"no"]))[0] == POLICY_VIOLATION
        assert target.client.delete_records("t", 0, 1)[1] == POLICY_VIOLATION
        assert "Mirror m copies retention.ms" in set_config(target, "t", "retention.ms=1", code=1)
        growth = ("kafka-topics", "--alter", "--topic", "t", "--partitions", 2)
        assert "partition count" in ottla(target, *growth, code=1)
        set_config(target, "t", "min.insync.replicas=1")
        local = TransactionalProducer(target.client, "local")
        assert local.add("t", 0) == 0
        local.end(False)
        write(source, "t", b"two")
        wait_equal(source, target, "t")


def test_topics_partitions_configs_and_log_starts_follow():
    with pair({"log.retention.ms": -1}) as (source, target):
        for topic, start in (("cut", 3), ("emptied", 4), ("other", 0)):
            source.client.create_topic(topic)
            write(source, topic, b"0", b"1")
            write(source, topic, b"2", b"3")
            source.client.delete_records(topic, 0, start)
        mirror = Mirror(target).create(source, "--topics", "t|cut|emptied|new")
        assert wait_equal(source, target, "cut")[:2] == (3, 4)
        assert wait_equal(source, target, "emptied") == (4, 4, [])
        assert config(target, "t", "retention.ms") == "-1"
        source.client.create_topic("new", cleanup_policy="compact")
        ottla(source, "kafka-topics", "--alter", "--topic", "t", "--partitions", 3)
        set_config(source, "t", "retention.ms=987654321")
        write(source, "t", b"late", partition=2)
        write(source, "emptied", b"4")
        source.client.delete_records("cut", 0, 4)
        wait_for("the config", lambda: config(target, "t", "retention.ms") == "987654321")
        for _ in range(2):
            for topic, partition in (("t", 2), ("cut", 0), ("emptied", 0), ("new", 0)):
                wait_equal(source, target, topic, partition)
            target.kill9()
            target.start()
        assert config(target, "new", "cleanup.policy") == "compact"
        assert sorted(mirror.states()) == ["cut", "emptied", "new", "t"]


def test_group_offsets_follow_but_never_undo_local_progress():
    with pair() as (source, target):
        write(source, "t", *[b"v"] * 10)
        for group, offset in (("beyond", 99), ("moved", 2), ("rewound", 7)):
            commit(source.client, group, "t", offset)
        mirror = Mirror(target).create(source)
        wait_for("the offsets", lambda: committed(target.client, "rewound", "t") == 7)
        mirror.run("pause")
        commit(target.client, "moved", "t", 9)
        commit(source.client, "moved", "t", 3)
        commit(source.client, "rewound", "t", 1)
        mirror.run("promote")
        found = [committed(target.client, group, "t") for group in ("beyond", "moved", "rewound")]
        assert found == [10, 9, 1], found


def test_an_offset_follows_back_after_a_restart():
    with Broker(SMALL) as source, Broker(SMALL) as target, Client(source.port) as client:
        client.create_topic("t")
        client.produce("t", 0, batch([b"v"] * 10))
        for group in ("moved", "rewound"):
            commit(client, group, "t", 7)
        mirror = Mirror(target).create(source)
        with Client(target.port) as local:
            wait_for("the offset", lambda: committed(local, "rewound", "t") == 7)
            wait_for("the offset", lambda: committed(local, "moved", "t") == 7)
            commit(local, "moved", "t", 9)
        target.stop()
        for group in ("moved", "rewound"):
            commit(client, group, "t", 1)
        target.start()
        mirror.run("promote")
        with Client(target.port) as local:
            assert [committed(local, group, "t") for group in ("moved", "rewound")] == [9, 1]


@cases.tag("ci")
def test_an_offset_follows_back_after_rounds_that_could_not_read_it():
    with Cluster(2, SMALL, voters=1) as source, Broker(SMALL) as target:
        source.create_on(steering.OFFSETS, [2])
        source.create_on("t", [1])
        source.produce("t", 0, batch([b"v"] * 10))
        steering.commit(source, "g", 7)
        mirror = Mirror(target).create(source[1])
        with Client(target.port) as client:
            wait_for("the offset", lambda: committed(client, "g", "t") == 7)
            source.stop(2)
            wait_log(target, "A group coordinator of the source is offline")
            mirror.run("pause")
            source.start(2)
            steering.commit(source, "g", 1)
            mirror.run("promote")
            assert committed(client, "g", "t") == 1


def test_a_truncated_or_recreated_topic_stops_alone():
    with pair() as (source, target):
        for topic in ("shorter", "regrown", "recreated"):
            source.client.create_topic(topic)
            write(source, topic, b"first")
        source.stop()
        shutil.copytree(source.data_dir, source.data_dir + ".old")
        source.start()
        mirror = Mirror(target).create(source)
        for topic in ("shorter", "regrown"):
            write(source, topic, b"lost")
            mirror.wait_end(topic, 0, 2)
        mirror.run("pause")
        source.stop()
        source.data_dir += ".old"
        source.start()
        ottla(source, "topic", "delete", "recreated")
        ottla(source, "topic", "create", "recreated")
        for topic in ("regrown", "regrown", "recreated", "recreated", "t"):
            write(source, topic, b"else")
        Api(target).post("/mirrors/m/resume")
        mirror.wait_problem("shorter", "truncated partition 0 to offset 1")
        mirror.wait_problem("regrown", "before offset 2 differ")
        mirror.wait_problem("recreated", "created it again")
        target.restart()
        assert sorted(mirror.states().values()) == ["running"] + 3 * ["stopped"]
        assert metrics.Scrape(target).total("ottla_mirror_stopped_topics", mirror="m") == 3
        assert read_committed(target, "regrown") == ["first", "lost"]
        assert "is draining" in mirror.run("promote", "--timeout", 2, code=1)
        ottla(target, "topic", "delete", "shorter", "regrown", "recreated")
        mirror.wait("the promotion", lambda status: status["state"] == "promoted")
        for topic in ("shorter", "regrown", "recreated", "t"):
            wait_equal(source, target, topic)


def test_a_marker_that_retention_took_leaves_no_open_transaction():
    with pair() as (source, target):
        producer = TransactionalProducer(source.client, "tx")
        producer.send("t", 0, [b"open"])
        mirror = Mirror(target).create(source)
        mirror.wait_end("t", 0, 1)
        mirror.run("pause")
        producer.end(True)
        write(source, "t", b"deleted")
        write(source, "t", b"visible")
        source.client.delete_records("t", 0, 3)
        assert read_log(target, "t")[1] == 1
        mirror.run("resume")
        wait_equal(source, target, "t")
        assert read_committed(target, "t") == ["visible"]
        assert "deleted offsets 1 to 2 of t-0" in target.log_tail()


def test_a_throttled_mirror_reports_its_lag():
    with pair() as (source, target):
        for _ in range(3):
            write(source, "t", bytes(10000))
        api, mirror = Api(target), Mirror(target)
        api.post("/mirrors", name="m", source=source.bootstrap, throttle_bytes=1)
        mirror.wait("one batch", lambda status: status["lag"] == 2)
        scrape = metrics.Scrape(target)
        assert scrape.total("ottla_mirror_lag_offsets", mirror="m", topic="t") == 2
        assert 10000 < scrape.total("ottla_mirror_copied_bytes_total") < 10200
        assert scrape.total("ottla_mirror_state", state="running") == 1
        assert [row["lag"] for row in api.items("/mirrors")] == [2]
        api.patch("/mirrors/m", throttle_bytes=0)
        mirror.wait_end("t", 0, 3)


@cases.tag("slow")
def test_a_backlog_stays_within_the_memory_budget():
    budget = 64 << 20
    with pair(None, {"ottla.memory.bytes": budget}) as (source, target):
        source.client.create_topic("big", 20)
        data = batch([b""], tail=Tail(bytes(50000)))
        for number in range(5000):
            source.client.produce("big", number % 20, data)
        Mirror(target).create(source).run("promote")
        peak = target.memory_bytes()
        assert peak < budget, peak
        assert wait_equal(source, target, "big", 19)[1] == 250
        print(f"peak RSS {peak >> 20} MiB")


def test_a_promotion_waits_for_the_producers_to_stop():
    with pair() as (source, target):
        mirror = Mirror(target).create(source)
        Api(target).post("/mirrors/m/promote")

        def is_held_back(status):
            write(source, "t", b"more")
            return "Stop its producers" in str(status["problems"])

        mirror.wait("the reason", is_held_back)
        mirror.wait("the promotion", lambda status: status["state"] == "promoted")
        wait_equal(source, target, "t")


def test_mistakes_are_named():
    with pair() as (source, target):
        mirror, api, origin = Mirror(target), Api(target), ("--from", source.bootstrap)
        for words, code, text in (
            ((), 2, "from"),
            (("--from", "127.0.0.1"), 1, "host:port"),
            (("--from", ""), 1, "address is missing"),
            ((*origin, "--topics", "("), 1, "invalid regex"),
            ((*origin, "--throttle=-1"), 2, "negative"),
            ((*origin, "--sync-interval-ms", 1), 1, "at least 100"),
            ((*origin, "--command-config", target.own_dir + "/none"), 1, "/none"),
        ):
            assert text in mirror.run("create", *words, code=code), words
        assert "letters" in Mirror(target, "a b").run("create", *origin, code=1)
        assert "does not exist" in mirror.run("promote", code=1)
        assert api.error("GET", "/mirrors/m") == (404, "RESOURCE_NOT_FOUND")
        target.client.create_topic("t")
        assert "another topic of this name" in mirror.run("create", *origin, code=1)
        write(target, "t", b"still writable")
        again = {"name": "m", "source": source.bootstrap}
        assert api.error("POST", "/mirrors", again) == (409, "DUPLICATE_RESOURCE")
        for number in range(15):
            api.post("/mirrors", name=f"m{number}", source=source.bootstrap)
        assert "at most 16" in Mirror(target, "more").run("create", *origin, code=1)


def test_a_schema_registry_moves_with_its_topic():
    first, second = registry.record(a="int"), registry.record(b="int")
    with pair(metrics.listener()) as (source, target):
        old, new = registry.of_broker(source), registry.of_broker(target)
        assert old.register("s", first) == 1
        mirror = Mirror(target).create(source)
        wait_equal(source, target, "_schemas")
        assert new.dump() == old.dump()
        new.rejects("u", second)
        mirror.run("promote")
        assert [new.register("u", second), new.register("v", first)] == [2, 1]


if __name__ == "__main__":
    cases.main("cluster", globals())
