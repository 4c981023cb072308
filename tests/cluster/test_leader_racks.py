#!/usr/bin/env python3
"""Leaders in preferred racks, and demoted brokers."""

import json
import os
import subprocess
import sys
import time
from collections import Counter
from contextlib import contextmanager, suppress

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
import metrics
import toolchains
from client import LOST, batch, until, wait_equal, wait_for, wait_log
from cluster import Cluster
from commands import run_ottla
from faulty import Faulty
from format_level import FORMAT_LEVEL, level_of
from ottla import TOP, Broker

TOPIC, BROKER = 2, 4
RACKS, DEMOTED = "ottla.leader.racks", "ottla.leader.demoted.brokers"
INTERVAL = "leader.imbalance.check.interval.seconds"
# No pause of a loaded machine counts as a failure.
SETTINGS = {
    "ottla.node.silent.ms": 10000,
    "ottla.balance.disk.percent": 100,
    "offsets.topic.num.partitions": 3,
}


@contextmanager
def started(racks, settings=None, kind=Broker):
    each = {node: {"broker.rack": rack} | metrics.listener() for node, rack in enumerate(racks, 1)}
    with Cluster(len(racks), SETTINGS | (settings or {}), each, voters=3, kind=kind) as cluster:
        until("the level", lambda: all(level_of(cluster, n) == FORMAT_LEVEL for n in cluster))
        yield cluster


def ottla(cluster, line, status=0):
    done = run_ottla(*line.split(), "-b", cluster.bootstrap, status=status)
    return done.stdout + done.stderr


def column(cluster, field, topic="t", node=None):
    (found,) = cluster.metadata(node or cluster.running()[-1], [topic])["topics"]
    return [one[field] for one in found["partitions"]]


def wait_leaders(cluster, counts, topic="t"):
    for node in cluster.running():
        wait_equal("leaders", lambda n=node: Counter(column(cluster, "leaderId", topic, n)), counts)


def wait_in_sync(cluster):
    until("full ISRs", lambda: {len(isr) for isr in column(cluster, "isrNodes")} == {3})


def check_no_election(cluster):
    epochs, end = column(cluster, "leaderEpoch"), time.monotonic() + 3
    while time.monotonic() < end:
        assert column(cluster, "leaderEpoch") == epochs
        time.sleep(0.1)


@contextmanager
def under_load(cluster, partitions):
    """librdkafka must see no error, and each record once and in order."""
    words = [toolchains.python(), f"{TOP}/tests/upgrade/load.py", cluster.bootstrap, "t"]
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE}
    with subprocess.Popen([*words, str(partitions)], **pipes) as load:
        try:
            with cluster.connect(cluster.wait_leader("t")) as client:
                until("the first record", lambda: client.fetch("t", 0, 0).records)
            yield
            report = json.loads(load.communicate(timeout=150)[0])
        finally:
            load.kill()
    assert report["errors"] == []
    expected = [[i, i] for i in range(report["sent"])]
    for partition in range(partitions):
        assert report["consumed"][partition] == expected, f"consumed from {partition}"
        assert sorted(report["acknowledged"][partition]) == expected, f"acks of {partition}"


@cases.tag("ci")
def test_three_racks_under_load_lose_and_regain_the_preferred_one():
    with started("abcabc", {RACKS: "a,c", INTERVAL: 1}) as cluster:
        cluster.create_topic("t", 12)
        replicas = column(cluster, "replicaNodes")
        assert all({node % 3 for node in nodes} == {0, 1, 2} for nodes in replicas), replicas
        wait_leaders(cluster, {1: 6, 4: 6})
        with under_load(cluster, 12):
            for end in cluster.kill, cluster.stop:
                for node in 1, 4:
                    end(node)
                wait_leaders(cluster, {3: 6, 6: 6})
                for node in 1, 4:
                    cluster.start(node)
                wait_leaders(cluster, {1: 6, 4: 6})
                wait_in_sync(cluster)
            check_no_election(cluster)
        assert column(cluster, "replicaNodes") == replicas


def test_elections_and_metrics_follow_racks_and_demotions():
    with started("abc", {"auto.leader.rebalance.enable": "false"}) as cluster:
        cluster.create_topic("t", 3)
        ottla(cluster, f"topic alter t -c {RACKS}=b,c")
        wait_leaders(cluster, {2: 3})
        assert "Demoted broker 2" in ottla(cluster, "cluster demote 2")
        wait_leaders(cluster, {3: 3})
        assert "Every partition has its preferred" in ottla(cluster, "cluster elect")
        scrape = metrics.Scrape(*cluster.nodes.values())
        assert scrape.total("kafka_topic_partition_leader_is_preferred") == 3
        assert scrape.total("kafka_controller_kafkacontroller_preferredreplicaimbalancecount") == 0
        assert json.loads(ottla(cluster, "cluster status --json", None))["demoted_brokers"] == "2"
        ottla(cluster, "cluster promote 2")
        wait_leaders(cluster, {2: 3})


def test_bad_lists_are_rejected():
    with Cluster(1) as cluster, cluster.connect() as client:
        until("the level", lambda: level_of(cluster, 1) == FORMAT_LEVEL)
        assert "Broker 9 is not registered" in ottla(cluster, "cluster demote 9", 1)
        assert "Broker 9 is not registered" in ottla(cluster, "cluster promote 9", 1)
        assert "empty item" in ottla(cluster, f"topic create t -c {RACKS}=a,,b", 1)
        assert "2048 bytes" in ottla(cluster, f"topic create t -c {RACKS}={'a' * 2049}", 1)
        for value in "one", "-1", "+1", "01", "4294967297":
            configs = [{"name": DEMOTED, "value": value}]
            change = {"resourceType": BROKER, "resourceName": "", "configs": configs}
            (result,) = client.call("IncrementalAlterConfigs", 1, resources=[change])["responses"]
            assert "list of broker ids" in result["errorMessage"], result
    for key, value in (DEMOTED, "1"), (RACKS, ",a"):
        broker = Broker({key: value}).spawn()
        assert broker.process.wait(60) == 1 and key in broker.log_tail()
        broker.close()


@cases.tag("slow")
def test_files_that_differ_move_the_leaders_once():
    with started("abc", {RACKS: "a", INTERVAL: 1}) as cluster:
        cluster.create_topic("t", 3)
        cluster.create_topic("free", 3, ottla_leader_racks="")
        wait_leaders(cluster, {1: 3})
        cluster[1].overrides[RACKS] = "b"  # now brokers 1 and 2 each name the other
        cluster.restart(1)
        wait_leaders(cluster, {2: 3})
        wait_leaders(cluster, {1: 1, 2: 1, 3: 1}, "free")
        check_no_election(cluster)
        wait_log(cluster[2], f"{RACKS}=a, but the cluster uses 'b'")
        cluster.alter_configs(BROKER, "", {RACKS: "c,typo"})
        wait_leaders(cluster, {3: 3})
        wait_log(cluster[3], "No broker has the rack typo")
        assert "No broker has the rack typo" in ottla(cluster, "doctor", None)


@cases.tag("ci")
def test_a_controlled_shutdown_transfers_straight_to_the_next_rack():
    with started("abc", {RACKS: "a,c"}) as cluster:
        cluster.create_topic("t", 6)
        wait_leaders(cluster, {1: 6})
        check_no_election(cluster)
        epochs = column(cluster, "leaderEpoch")
        cluster.stop(1)
        wait_leaders(cluster, {3: 6})
        assert column(cluster, "leaderEpoch") == [epoch + 1 for epoch in epochs]


@cases.tag("slow")
def test_a_demoted_broker_leads_only_while_no_other_can():
    with started("abc") as cluster:
        cluster.create_on("t", [2, 1], [2, 1])
        cluster.create_on("sole", [2])
        assert "can lead 1 of the partitions" in ottla(cluster, "cluster demote 2", 1)
        cluster.restart(2)
        for _ in range(2):  # the wait after a second failure does not apply
            wait_leaders(cluster, {1: 2})
            until("full ISRs", lambda: {len(isr) for isr in column(cluster, "isrNodes")} == {2})
            cluster.stop(1)
            wait_leaders(cluster, {2: 2})
            cluster.start(1)
        wait_leaders(cluster, {1: 2})
        assert column(cluster, "replicaNodes") == [[2, 1]] * 2
        wait_log(cluster[2], "is demoted. Partition groups that it still leads: 1, such as sole-0")


@cases.tag("slow")
def test_a_demotion_in_the_preferred_rack_is_named():
    with started("abc", {RACKS: "a"}) as cluster:
        cluster.create_on("t", [1, 2])
        ottla(cluster, "cluster demote 1")
        wait_log(cluster[2], "Broker 1 is demoted. Partition groups whose leader is therefore")
        assert "run ottla cluster promote" in ottla(cluster, "doctor")


@cases.tag("slow")
def test_a_leadership_that_keeps_coming_back_is_transferred_ever_later():
    with started("abc", {RACKS: "a"}, kind=Faulty) as cluster:
        cluster.create_on("t", [1, 2])
        wait_leaders(cluster, {1: 1})
        for _ in range(8):
            cluster.produce("t", 0, batch([bytes(500_000)]))
        cluster.restart(1)
        wait_leaders(cluster, {1: 1})
        cluster[1].fault("EIO read /t-0/")
        last_led = [time.monotonic()]

        def stays_away():
            with suppress(*LOST), cluster.connect(1) as client:
                client.fetch("t", 0, 0)
            if column(cluster, "leaderId") != [2]:
                last_led[0] = time.monotonic()
            return time.monotonic() - last_led[0] > 12

        wait_for("12 s without a transfer", stays_away, 180, 0.2)
        cluster[1].heal()
        wait_leaders(cluster, {1: 1})


@cases.tag("ci")
def test_a_rebalance_brings_a_replica_into_the_rack_and_then_rests():
    with started("bcdaa") as cluster:
        cluster.create_on("t", *[[1, 2, 3]] * 6)
        cluster.alter_configs(TOPIC, "t", {RACKS: "a"})
        ottla(cluster, "cluster rebalance")
        wait_leaders(cluster, {4: 3, 5: 3})
        assert json.loads(ottla(cluster, "cluster rebalance --dry-run --json"))["moves"] == []
        ottla(cluster, "topic alter t -r 1")
        wait_equal(
            "replicas", lambda: sorted(column(cluster, "replicaNodes")), [[4]] * 3 + [[5]] * 3
        )


if __name__ == "__main__":
    cases.main("cluster", globals())
