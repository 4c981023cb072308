#!/usr/bin/env python3
"""Several data directories on the nodes of a cluster."""

import contextlib
import os
import shutil
import sys
from pathlib import Path

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
import log_dirs
import metrics
from account import log_says
from client import NONE, STORAGE_ERROR, batch, read_batches, wait_for
from cluster import NO_PAIR_FAILOVER, Cluster
from commands import run_ottla
from disk_files import flip
from faulty import Faulty
from format_level import FORMAT_LEVEL, level_of
from log_dirs import configure, describe, move, places, spread, use, wait_no_copy, wait_places
from log_files import wait_written
from mounts import Mounted, enter_namespace

INVALID_REPLICATION_FACTOR = 38


def second(broker):
    return broker.overrides["log.dirs"].split(",")[1]


@contextlib.contextmanager
def started(second_of_node_1=None):
    cluster = Cluster(3, {"ottla.log.dir.rebuild.delay.ms": 0}, kind=Faulty)
    for broker in cluster.nodes.values():
        broker.preload(broker.trigger, spread(broker)[1])
        broker.overrides.update(metrics.listener())
    if second_of_node_1:
        use(cluster[1], cluster[1].data_dir, second_of_node_1)
    with cluster:
        wait_for("the level", lambda: all(level_of(cluster, n) == FORMAT_LEVEL for n in cluster))
        yield cluster


def create_in_second(cluster, topic, nodes):
    cluster.create_on(topic, nodes)
    cluster.produce(topic, 0, batch([b"before"]))
    for node in nodes:
        move(cluster[node], topic, {0: second(cluster[node])})
    cluster.wait_leader(topic)


def check_values(cluster, node, topic, *values):
    """The node can lead the partition, and has these values."""
    cluster.give_lead(topic, 0, node)
    with cluster.connect(node) as client:
        batches = read_batches(client.fetch_to_end(topic, 0)["records"])
    assert {value for one in batches for value in one.values} == set(values)


def test_a_segment_that_is_repaired_during_its_move_arrives_repaired():
    with started() as cluster:
        broker, name = cluster[1], f"t-0/{0:020}.log"
        create_in_second(cluster, "t", [2, 1, 3])
        data, source = batch([b"x" * 100000]), Path(second(broker), name)
        for _ in range(20):
            cluster.produce("t", 0, data)
        wait_written(broker, "t")
        good = source.read_bytes()
        flip(source, 30, 0)
        configure(broker, log_dirs.RATE, "1000")
        assert log_dirs.alter(broker, "t", {0: broker.data_dir}) == [NONE]
        target = Path(broker.data_dir)
        wait_for(
            "a copy of the corrupt byte",
            lambda: any(one.stat().st_size > 30 for one in target.glob(f"moving/*/{name}")),
        )
        # Its status is 1 if the scrub has found the corruption already.
        run_ottla("scrub", "start", "-b", broker.bootstrap, status=None)
        log_says(broker, "Repaired offsets")
        assert places(broker, "t", future=True) == {0: broker.data_dir}
        configure(broker, log_dirs.RATE, None)
        wait_places(broker, "t", {0: broker.data_dir})
        assert (target / name).read_bytes()[: len(good)] == good


def test_the_replicas_of_a_failed_directory_are_rebuilt():
    with started() as cluster:
        broker = cluster[1]
        create_in_second(cluster, "idle", [2, 1, 3])
        create_in_second(cluster, "busy", [1, 2, 3])
        create_in_second(cluster, "sole", [1])
        cluster.give_lead("busy", 0, 1)
        broker.fault("EIO")
        cluster.produce("busy", 0, batch([b"after"]))
        for topic in ("idle", "busy"):
            wait_places(broker, topic, {0: broker.data_dir})
        log_says(broker, "not voting until caught up")
        check_values(cluster, 1, "idle", b"before")
        check_values(cluster, 1, "busy", b"before", b"after")
        with cluster.connect(1) as client:
            assert client.fetch("sole", 0, 0).error == STORAGE_ERROR
        cluster.kill(1)
        broker.heal()
        cluster.start(1)
        wait_no_copy(second(broker), "busy-0")
        check_values(cluster, 1, "sole", b"before")
        check_values(cluster, 1, "busy", b"before", b"after")


@cases.tag("slow")
def test_one_of_two_replicas_is_rebuilt_while_the_other_serves():
    with started() as cluster:
        create_in_second(cluster, "t", [1, 2])
        cluster.give_lead("t", 0, 2)
        cluster[1].fault("EIO")
        cluster.produce("t", 0, batch([b"after"]))
        wait_places(cluster[1], "t", {0: cluster[1].data_dir})
        check_values(cluster, 1, "t", b"before", b"after")


@cases.tag("slow")
def test_nothing_is_rebuilt_without_a_majority():
    """The rebuilds of the two witnesses show that the nodes had the time."""
    with started() as cluster:
        create_in_second(cluster, "t", [3, 1, 2])
        for node, other in ((1, 2), (2, 1)):
            create_in_second(cluster, f"witness{node}", [3, 1, 2])
            move(cluster[other], f"witness{node}", {0: cluster[other].data_dir})
        for node in (1, 2):
            cluster.kill(node)
        for node in (1, 2):
            os.rename(second(cluster[node]), second(cluster[node]) + ".away")
            cluster.start(node)
        for node in (1, 2):
            check_values(cluster, node, f"witness{node}", b"before")
            assert places(cluster[node], "t") == {}
        cluster.stop(1)
        os.rename(second(cluster[1]) + ".away", second(cluster[1]))
        cluster.start(1)
        check_values(cluster, 2, "t", b"before")


@cases.tag("slow")
def test_nothing_is_rebuilt_while_another_replica_recovers():
    """Node 2 confirms the leader, but could not elect the next one."""
    with started() as cluster:
        rate, value = "follower.replication.throttled.rate", bytes(200000)
        for topic in ("t", "witness"):
            create_in_second(cluster, topic, [3, 1, 2])
        cluster.alter_configs(2, "t", {"follower.replication.throttled.replicas": "*"})
        for _ in range(30):
            cluster.produce("t", 0, batch([value]))
        cluster.restart(3)  # empties its in-memory Raft log, which no throttle limits
        cluster.give_lead("t", 0, 3)
        configure(cluster[2], rate, "100000")
        cluster[2].fault("EIO")
        cluster.produce("witness", 0, batch([b"after"]))
        log_says(cluster[2], "Rebuilding the replica of t-0")
        wait_for("the ISR", lambda: 2 not in cluster.partition(1, "t", 0)["isrNodes"])
        check_values(cluster, 2, "witness", b"before", b"after")
        cluster[1].fault("EIO")
        cluster.produce("witness", 0, batch([b"after"]))
        wait_places(cluster[1], "witness", {0: cluster[1].data_dir})
        check_values(cluster, 1, "witness", b"before", b"after")
        assert places(cluster[1], "t") == {}
        configure(cluster[2], rate, None)
        wait_places(cluster[1], "t", {0: cluster[1].data_dir})
        check_values(cluster, 1, "t", b"before", value)


@cases.tag("slow")
def test_one_of_two_replicas_is_rebuilt_once_its_directory_is_unlisted():
    with started() as cluster:
        cluster.alter_configs(4, "", NO_PAIR_FAILOVER)
        create_in_second(cluster, "t", [1, 2])
        cluster.give_lead("t", 0, 1)
        cluster.kill(1)
        shutil.rmtree(second(cluster[1]))
        use(cluster[1], cluster[1].data_dir)
        cluster.start(1)
        check_values(cluster, 1, "t", b"before")


def test_a_broker_is_cordoned_only_with_all_its_directories():
    with started() as cluster:
        broker = cluster[1]
        configure(broker, "cordoned.log.dirs", broker.data_dir)
        cluster.create_topic("t", 4, 3)
        wait_places(broker, "t", dict.fromkeys(range(4), second(broker)))
        configure(broker, "cordoned.log.dirs", broker.overrides["log.dirs"])
        topic = {"name": "u", "numPartitions": 1, "replicationFactor": 3}
        with cluster.connect(1) as client:
            response = client.call("CreateTopics", 7, topics=[topic], timeoutMs=30000)
        assert response["topics"][0]["errorCode"] == INVALID_REPLICATION_FACTOR


@cases.tag("slow")
def test_a_full_directory_of_a_follower_affects_only_its_replicas():
    with Mounted("tmpfs", 80) as disk, started(disk.data) as cluster:
        for topic, path in (("full", disk.data), ("free", cluster[1].data_dir)):
            cluster.create_on(topic, [2, 1])
            move(cluster[1], topic, {0: path})
            cluster.give_lead(topic, 0, 2)
        filler = disk.take_the_rest()
        os.truncate(filler, os.path.getsize(filler) - (3 << 20))
        log_says(cluster[1], disk.data, "is full")
        assert metrics.Scrape(cluster[1]).values("ottla_log_dir_full") == [0, 1]
        data = batch([b"value"])
        with cluster.connect(2) as client:
            wait_for("a rejection", lambda: client.produce("full", 0, data)[0] == STORAGE_ERROR)
            for _ in range(20):
                assert client.produce("free", 0, data)[0] == NONE
                assert client.produce("full", 0, data)[0] == STORAGE_ERROR
        assert describe(cluster[1])[disk.data]["errorCode"] == NONE
        os.unlink(filler)
        cluster.produce("full", 0, data)


if __name__ == "__main__":
    enter_namespace()
    cases.main("disk", globals())
