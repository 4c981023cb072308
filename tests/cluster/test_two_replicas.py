#!/usr/bin/env python3
"""A partition with two replicas survives the loss of either one, and loses no record."""

import os
import shutil
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
import tiering
from client import batch, until
from faulty import Faulty
from kcat import kcat
from volumes import SETTINGS, copies, new_cluster, restore, run, snapshot, wait_equal, write

BROKER = 4
NOT_ENOUGH_REPLICAS = 19
PAIR = (2, 3)
FAILOVER = "ottla.two.replicas.failover"


def start_pair(cluster):
    cluster.create_on("t", list(PAIR))
    values = write(cluster, b"first", 2)
    wait_equal(cluster, values, PAIR)
    return values


def roles(cluster):
    leader = cluster.wait_leader("t")
    return leader, sum(PAIR) - leader


def wait_for_operator(cluster, survivor):
    """Until only an unclean election would help."""
    until(
        "a survivor",
        lambda: [r["survivor"] for r in run(cluster, "cluster", "recover")] == [survivor],
    )


def survive(cluster, fail, heal):
    values = start_pair(cluster)
    for role in (0, 1):
        node = roles(cluster)[role]
        fail(node)
        values += write(cluster, b"without %d" % role, 2)
        wait_equal(cluster, values, set(PAIR) - {node})
        heal(node)
        wait_equal(cluster, values, PAIR)
    assert not copies(cluster, 2) + copies(cluster, 3)


def test_either_one_is_killed():
    with new_cluster() as cluster:
        survive(cluster, cluster.kill, cluster.start)
        assert "two replicas, which" not in str(run(cluster, "doctor"))


def test_either_one_loses_its_disk():
    def replace(node):
        shutil.rmtree(cluster[node].data_dir)
        cluster.start(node)

    with new_cluster() as cluster:
        survive(cluster, cluster.kill, replace)


@cases.tag("slow")
def test_either_one_is_paused():
    with new_cluster() as cluster:
        survive(cluster, cluster.pause, cluster.resume)


@cases.tag("slow")
def test_either_disk_hangs():
    with tiering.new_cluster(4, SETTINGS, voters=1, kind=Faulty) as cluster:
        survive(cluster, lambda n: cluster[n].fault("STALL"), lambda n: cluster[n].heal())


def test_a_rolling_restart_with_groups_and_transactions():
    """Each node is a controller too. A group reads each committed record once."""
    settings = {
        "offsets.topic.replication.factor": 2,
        "transaction.state.log.replication.factor": 2,
        "transaction.state.log.min.isr": 1,
    }

    def is_healthy():
        return run(cluster, "cluster", "status")["healthy"]

    def exchange(name):
        servers = ",".join(cluster[node].bootstrap for node in cluster.running())
        lines = [f"{name}-{number}" for number in range(30)]
        spread = ("-X", "sticky.partitioning.linger.ms=0")
        kcat(servers, "-P", "-t", "t", "-X", "transactional.id=writer", *spread, lines=lines)
        group = ("-G", "readers", "-X", "auto.offset.reset=earliest", "-q", "-c", "30", "t")
        assert sorted(kcat(servers, *group)) == sorted(lines)

    with tiering.new_cluster(3, {**SETTINGS, **settings}) as cluster:
        cluster.create_topic("t", 3, 2)
        exchange("whole")
        for node in cluster:
            until("all replicas in sync", is_healthy)
            cluster.stop(node)
            cluster.wait_led("t", 3)
            exchange(node)
            cluster.start(node)


def test_min_insync_replicas_rejects_writes_and_keeps_reads():
    with new_cluster({"min.insync.replicas": 2}) as cluster:
        values = start_pair(cluster)
        for fail in (cluster.kill, cluster.stop):
            leader, follower = roles(cluster)
            fail(leader)
            wait_equal(cluster, values, [follower])
            with cluster.connect(follower) as client:
                until("a read", lambda: client.list_offset("t", 0) == (0, -1, len(values)))
                assert client.produce("t", 0, batch([b"one copy"]))[0] == NOT_ENOUGH_REPLICAS
            cluster.start(leader)
            wait_equal(cluster, values, PAIR)


def leave_node_3_behind(cluster):
    values = start_pair(cluster)
    cluster.kill(3)
    values += write(cluster, b"alone", 2)
    cluster.kill(2)
    return values


def test_the_replica_that_is_behind_waits_for_the_other():
    with new_cluster() as cluster:
        values = leave_node_3_behind(cluster)
        cluster.restart(1)
        cluster.start(3)
        wait_for_operator(cluster, 3)
        cluster.start(2)
        wait_equal(cluster, values, PAIR)


def test_the_loss_of_the_only_copy_needs_the_operator():
    with new_cluster() as cluster:
        values = leave_node_3_behind(cluster)
        shutil.rmtree(cluster[2].data_dir)
        for node in PAIR:
            cluster.start(node, wait=False)
        wait_for_operator(cluster, 3)
        (row,) = tiering.ottla(cluster, "cluster", "recover", "--accept-loss")
        assert (row["result"], row["end_offset"]) == ("elected", 2), row
        wait_equal(cluster, values[:2], PAIR)


def test_a_restored_disk_does_not_use_its_grant_again():
    with new_cluster() as cluster:
        values = start_pair(cluster)
        snapshot(cluster, 2)
        cluster.start(2)
        wait_equal(cluster, values, PAIR)
        cluster.kill(3)
        values += write(cluster, b"alone", 2)
        cluster.start(3)
        wait_equal(cluster, values, PAIR)
        cluster.stop(2)
        restore(cluster, 2)
        cluster.start(2)
        wait_equal(cluster, values + write(cluster, b"last", 1), PAIR)


def test_a_dead_replica_is_replaced():
    with new_cluster({"broker.session.timeout.ms": 1000}) as cluster:
        values = start_pair(cluster)
        cluster.kill(2)
        tiering.ottla(cluster, "cluster", "drain", "2")
        wait_equal(cluster, values, cluster.partition(1, "t", 0)["replicaNodes"])


def test_the_key_turns_it_on_and_off():
    with new_cluster({FAILOVER: "false"}) as cluster:
        values = start_pair(cluster)
        assert FAILOVER in str(run(cluster, "doctor"))
        cluster.stop(2)
        wait_for_operator(cluster, 3)
        cluster.alter_configs(BROKER, "", {FAILOVER: "true"})
        wait_equal(cluster, values + write(cluster, b"alone", 1), [3])


if __name__ == "__main__":
    cases.main("cluster", globals())
