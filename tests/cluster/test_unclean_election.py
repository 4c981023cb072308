#!/usr/bin/env python3
"""An operator continues partitions that have lost their majority, without stopping the cluster."""

import os
import shutil
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
import tiering
from client import until, wait_log
from kcat import kcat
from tiering import metric, ottla
from volumes import SETTINGS, copies, new_cluster, run, stored_values, wait_equal, write

UNCLEAN = 1
NO_ELIGIBLE_LEADER, NOT_NEEDED = 83, 84


def elect(cluster, topic="t"):
    with cluster.connect(1) as client:
        wanted = [{"topic": topic, "partitions": [0]}]
        response = client.call("ElectLeaders", 2, electionType=UNCLEAN, topicPartitions=wanted)
    return response["replicaElectionResults"][0]["partitionResult"][0]["errorCode"]


def survivors(cluster):
    return [row["survivor"] for row in run(cluster, "cluster", "recover")]


def lose_the_majority(cluster, between=lambda: None):
    """Node 4 survives. Returns the values that it has, and those that it lacks."""
    cluster.create_on("t", [2, 3, 4])
    kept = write(cluster, b"kept", 3)
    wait_equal(cluster, kept)
    cluster.stop(4)
    lost = write(cluster, b"lost", 3)
    between()
    wait_equal(cluster, lost, (2, 3))
    cluster.kill(2)
    cluster.kill(3)
    cluster.start(4)
    until("a survivor", lambda: survivors(cluster) == [4])
    return kept, lost


def check_aside(cluster, lost):
    for node in (2, 3):
        (copy,) = copies(cluster, node)
        data = b"".join(path.read_bytes() for path in copy.rglob("*") if path.is_file())
        assert all(value in data for value in lost), copy


def test_former_replicas_return_together_and_keep_their_records_aside():
    with new_cluster({"unclean.leader.election.enable": "true"}) as cluster:
        kept, lost = lose_the_majority(cluster)
        warning = ottla(cluster, "cluster", "recover", status=1)
        assert "may be lost" in warning and "--accept-loss" in warning, warning
        (row,) = run(cluster, "cluster", "recover")
        assert (row["lost_replicas"], row["end_offset"]) == ([2, 3], 3), row
        assert [elect(cluster), elect(cluster)] == [0, NOT_NEEDED]
        assert metric(cluster, "kafka_controller_controllerstats_uncleanleaderelections_total") == 1
        kept += write(cluster, b"new", 1)
        cluster.kill(4)
        for node in (2, 3):
            cluster.start(node, wait=False)
        until("no leader among the former replicas", lambda: survivors(cluster) in ([2], [3]))
        cluster.start(4)
        wait_equal(cluster, kept)
        assert stored_values(cluster[2].data_dir) == set(kept)
        check_aside(cluster, lost)
        assert ottla(cluster, "cluster", "recover") == []


def test_a_former_replica_that_was_reassigned_keeps_its_records_aside():
    with new_cluster({"min.insync.replicas": 2, "checkpoint.interval.ms": 600000}) as cluster:
        kept, lost = lose_the_majority(cluster)
        ottla(cluster, "cluster", "recover", "--accept-loss")
        cluster.reassign("t", [4, 1], node=1)
        cluster.wait_replicas("t", [4, 1], nodes=[1])
        wait_equal(cluster, kept + write(cluster, b"new", 1), (4, 1))
        for node in (2, 3):
            wait_log(cluster.start(node), "t-0 was reassigned")
        check_aside(cluster, lost)


def test_the_longest_log_wins():
    with tiering.new_cluster(5, SETTINGS, voters=1) as cluster:
        cluster.create_on("t", [2, 3, 4, 5])
        cluster.create_on("single", [4])
        cluster.stop(2)
        values = write(cluster, b"value", 3)
        cluster.kill(4)
        cluster.kill(5)
        until("no leader", lambda: cluster.leader("t") < 0)
        cluster.start(2)
        until("a survivor", lambda: survivors(cluster) == [3, None])
        assert elect(cluster, "single") == NO_ELIGIBLE_LEADER
        ottla(cluster, "cluster", "recover", "--accept-loss", status=1)
        wait_equal(cluster, values, (2, 3))


def test_internal_topics_continue_after_two_disks_are_lost():
    def exchange(lines):
        kcat(cluster.bootstrap, "-P", "-t", "t", "-X", "transactional.id=writer", lines=lines)
        group = ("-G", "readers", "-X", "auto.offset.reset=earliest", "-q", "-c", "2", "t")
        assert kcat(cluster.bootstrap, *group) == lines

    with tiering.new_cluster(
        3, {**SETTINGS, "offsets.topic.replication.factor": 3}, voters=1
    ) as cluster:
        cluster.create_topic("t", 1, 3)
        cluster.stop(2)  # so that node 1 has every record
        exchange(["a", "b"])
        cluster.kill(3)
        until("no leaders", lambda: survivors(cluster) == [1] * 5)
        for node in (2, 3):
            shutil.rmtree(cluster[node].data_dir)
            cluster.start(node, wait=False)
        cluster.wait_brokers(3)
        until("the survivors", lambda: len(found := survivors(cluster)) == 5 and all(found))
        assert "committed offsets" in ottla(cluster, "cluster", "recover", status=1)
        assert {row["result"] for row in ottla(cluster, "cluster", "recover", "--accept-loss")} == {
            "elected"
        }
        until("all replicas in sync", lambda: run(cluster, "cluster", "status")["healthy"])
        exchange(["c", "d"])


def test_a_backup_has_the_records_of_the_new_leader():
    with tiering.directory() as store, new_cluster(store.settings) as cluster:
        kept, _ = lose_the_majority(cluster, lambda: ottla(cluster, "backup", "create"))
        assert elect(cluster) == 0
        kept += write(cluster, b"new", 5)
        ottla(cluster, "backup", "create")
        for node in (2, 3):
            cluster.start(node)
        cluster.wait_brokers(4)
        ottla(cluster, "restore", "t", "--as", "copy")
        assert kcat(cluster.bootstrap, "-C", "-t", "copy", "-e", "-q") == [v.decode() for v in kept]


if __name__ == "__main__":
    cases.main("cluster", globals())
