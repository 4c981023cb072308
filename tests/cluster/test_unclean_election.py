#!/usr/bin/env python3
"""An operator continues partitions that have lost their majority, without stopping the cluster."""

import os
import shutil
import sys
from pathlib import Path

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
import delayed
import log_dirs
import tiering
from client import batch, until, wait_log
from faulty import Triggered
from kcat import kcat
from tiering import metric, ottla
from volumes import SETTINGS, copies, new_cluster, run, stored, stored_values, wait_equal, write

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


def check_copy(copy, lost):
    data = b"".join(path.read_bytes() for path in copy.rglob("*") if path.is_file())
    assert all(value in data for value in lost), copy


def check_aside(cluster, lost):
    for node in (2, 3):
        (copy,) = copies(cluster, node)
        check_copy(copy, lost)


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


@cases.tag("ci")
def test_a_corrupt_former_replica_keeps_its_records_aside_and_rejoins():
    """The new leader of node 2 has other records at the lost offsets; that of node 3 has none."""
    with new_cluster() as cluster:
        cluster.create_on("t", [2, 3, 4])
        kept = write(cluster, b"kept", 3)
        wait_equal(cluster, kept)
        cluster.stop(4)
        lost = write(cluster, b"lost", 3)
        wait_equal(cluster, lost, (2, 3))
        for node in (2, 3):
            cluster.stop(node)
            log = f"{cluster[node].data_dir}/t-0/{0:020}.log"
            os.truncate(log, os.path.getsize(log) - 1)
        cluster.start(4)
        until("a survivor", lambda: survivors(cluster) == [4])
        assert elect(cluster) == 0
        cluster.start(3)
        until("a copy on node 3", lambda: copies(cluster, 3))
        wait_equal(cluster, kept, (3, 4))
        kept += write(cluster, b"new", 5)
        cluster.start(2)
        wait_equal(cluster, kept)
        check_aside(cluster, lost[:2])


def test_a_former_replica_meets_a_leader_whose_copy_has_a_gap_at_the_election():
    """Node 2 copies the compacted log, so it cannot tell where the new leader epoch began."""
    compacts = {
        "log.cleanup.policy": "compact",
        "log.roll.ms": 200,
        "log.cleaner.backoff.ms": 100,
        "log.cleaner.min.cleanable.ratio": 0,
        "min.insync.replicas": 1,
    }
    with new_cluster(compacts) as cluster:
        kept, lost = lose_the_majority(cluster)
        assert elect(cluster) == 0
        for _ in lost:
            cluster.produce("t", 0, batch([b"replaced"], key=b"key"))

        def has_gap():
            cluster.produce("t", 0, batch([b"latest"], key=b"key"))
            data = stored(cluster[4].data_dir)
            return b"latest" in data and b"replaced" not in data

        until("a gap", has_gap)
        cluster.restart(4)  # its Raft log has the batches no longer
        cluster.start(2)
        cluster.give_lead("t", 0, 2)
        cluster.start(3)
        until("three replicas in sync", lambda: len(cluster.partition(1, "t", 0)["isrNodes"]) == 3)
        values = stored_values(cluster[3].data_dir)
        assert values >= set(kept) and values.isdisjoint(lost), values
        check_aside(cluster, lost)


@cases.tag("ci")
def test_an_unreadable_former_replica_waits_and_then_keeps_its_records_aside():
    """Only node 3 has a checkpoint. The latest records are only in the journals."""
    with new_cluster({"checkpoint.interval.ms": 600000}) as cluster:
        cluster.create_on("t", [2, 3, 4])
        kept = write(cluster, b"kept", 3)
        wait_equal(cluster, kept)
        cluster.restart(3)
        cluster.stop(4)
        synced = len(stored(cluster[3].data_dir))
        lost = write(cluster, b"lost", 3)
        wait_equal(cluster, lost, (2, 3))
        for node in (2, 3):
            cluster.kill(node)
            os.truncate(f"{cluster[node].data_dir}/t-0/{0:020}.log", synced)  # as in a power cut
        cluster.start(4)
        until("a survivor", lambda: survivors(cluster) == [4])
        assert elect(cluster) == 0
        cluster.reassign("t", [4, 1], node=1)
        cluster.wait_replicas("t", [4, 1], nodes=[1])
        disks = {2: Triggered(), 3: Triggered()}
        for node, disk in disks.items():
            disk.env = cluster[node].env
            disk.preload(os.path.join(cluster[node].own_dir, "fault"), cluster[node].data_dir)
            disk.fault("EMFILE open /t-0/0")
            cluster.start(node)

        def has_decided(node):
            log = cluster[node].log()
            return "removing its local" in log or log.count("Cannot open the replica of t-0") > 1

        for node, disk in disks.items():
            until("a removal or a second attempt", lambda node=node: has_decided(node))
            disk.heal()
        for node in disks:
            wait_log(cluster[node], "t-0 was reassigned to other brokers")
        check_aside(cluster, kept + lost)


@cases.tag("ci")
def test_a_former_replica_in_an_offline_directory_keeps_its_records_aside():
    cluster = new_cluster({"ottla.log.dir.rebuild.delay.ms": 0})
    broker = cluster[2]
    _, disk = log_dirs.spread(broker)
    with cluster:
        cluster.create_on("t", [2, 3, 4])
        wait_log(broker, "The cluster format level is")
        log_dirs.move(broker, "t", {0: disk})
        kept = write(cluster, b"kept", 1)
        until("a copy on node 4", lambda: kept[0] in stored(cluster[4].data_dir))
        cluster.stop(4)
        lost = write(cluster, b"lost", 3)
        cluster.kill(2)
        cluster.kill(3)
        cluster.start(4)
        until("a survivor", lambda: survivors(cluster) == [4])
        assert elect(cluster) == 0
        cluster.reassign("t", [4, 1], node=1)
        cluster.wait_replicas("t", [4, 1], nodes=[1])
        os.rename(disk, f"{disk}.away")
        cluster.start(2)
        until("a decision", lambda: "was reassigned" in broker.log())
        cluster.stop(2)
        os.rename(f"{disk}.away", disk)
        cluster.start(2)
        until("the log to leave", lambda: not os.path.exists(f"{disk}/t-0"))
        check_copy(Path(disk, "diverged"), lost)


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


def test_the_end_offset_counts_each_kind_of_entry_that_is_only_in_the_journal():
    nodes, topics = (1, 2, 3), ("t", "copy", "timers")
    with tiering.directory() as store:
        settings = SETTINGS | store.settings | {"checkpoint.interval.ms": 600000}
        with tiering.new_cluster(3, settings, voters=1) as cluster:
            cluster.create_topic("t", replication=3)
            values = write(cluster, b"old", 3)
            wait_equal(cluster, values, nodes)
            ottla(cluster, "backup", "create")
            ottla(cluster, "restore", "t", "--as", "copy")
            wait_equal(cluster, values, nodes, "copy")
            cluster.create_topic("timers", replication=3, ottla_delayed_delivery_enable="true")
            mixed = delayed.batch([(b"now", []), (b"later", delayed.after(600000))])
            assert delayed.produce(cluster, "timers", mixed)["errorCode"] == 0
            wait_equal(cluster, [b"now"], nodes, "timers")
            for node in nodes:
                cluster.kill(node)
            for topic in topics:
                os.truncate(f"{cluster[1].data_dir}/{topic}-0/{0:020}.log", 0)  # as in a power cut
            cluster.start(1)

            def ends():
                rows = run(cluster, "cluster", "recover")
                return {row["topic"]: row["end_offset"] for row in rows if row["survivor"] == 1}

            until("a survivor of each topic", lambda: ends().keys() >= {*topics})
            assert [ends()[topic] for topic in topics] == [3, 3, 2], ends()


if __name__ == "__main__":
    cases.main("cluster", globals())
