#!/usr/bin/env python3
"""A broker returns without its disk or with an older one, and has the only replica of a partition.

Three nodes have default settings, and node 2 has the only replica of the topic t.
"""

import os
import sys
from pathlib import Path

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
import image_nodes
import tiering
import toolchains
import volumes
from client import NONE, Client, batch, until, wait_for, wait_log
from cluster import NO_LEADER, Cluster
from faulty import Triggered
from steering import text
from volumes import run, write

REMEDY = "ottla cluster recover --accept-loss"


def create_topic(cluster):
    """The group billing has read 6 of the 10 records."""
    cluster.create_on("t", [2])
    values = write(cluster, b"old", 10)
    commit(cluster, 6)
    return values


def commit(cluster, offset):
    text(cluster, "group", "seek", "billing", "-t", "t", "--to", offset)


def committed(cluster):
    def read():
        with cluster.connect(1) as client:
            node = client.call("FindCoordinator", 1, key="billing")["nodeId"]
        if node not in cluster.running():
            return None
        with cluster.connect(node) as client:
            offset, error = client.committed("billing", [("t", 0)])["t", 0]
        return error == NONE and [offset]

    return until("the group's offset", read)[0]


def values_of(cluster):
    return [value for _, value in tiering.Log(cluster, "t").read()]


def running_producer(cluster):
    import running_clients

    return running_clients.Producer(cluster, "t")


def swap_disk(cluster, keep_as, take=None):
    """Restarts node 2 with the disk of that name, or with an empty one."""
    cluster.stop(2)
    data_dir = cluster[2].data_dir
    os.rename(data_dir, f"{data_dir}.{keep_as}")
    if take is not None:
        os.rename(f"{data_dir}.{take}", data_dir)
    cluster.start(2)
    cluster.wait_brokers(3)


def has_finding(cluster):
    return REMEDY in " ".join(text(cluster, "doctor", status=None).split())


def check_waits(cluster, topic="t"):
    """No node names a leader, and the log and the commands have the remedy."""
    wait_log(cluster[2], "has no leader, because its only replica")
    assert REMEDY in cluster[2].log()
    wait_for("the finding", lambda: has_finding(cluster), 60, 0.3)
    assert "ottla cluster recover" in text(cluster, "cluster", "status", status=1)
    leaders = {cluster.partition(node, topic, 0)["leaderId"] for node in cluster}
    assert leaders == {NO_LEADER}, leaders
    with cluster.connect(2) as client:
        assert client.produce(topic, 0, batch([b"rejected"]))[0] != NONE


def accept_loss(cluster):
    rows = tiering.ottla(cluster, "cluster", "recover", "--accept-loss")
    wait_for("no finding", lambda: not has_finding(cluster), 60, 0.3)
    return {row["topic"]: row for row in rows}


def test_it_waits_for_its_disk_and_loses_nothing():
    with Cluster(3) as cluster:
        old = create_topic(cluster)
        with running_producer(cluster) as producer:
            producer.wait_more()
            swap_disk(cluster, "real")
            check_waits(cluster)
            cluster.kill(2)
            cluster.start(2)
            check_waits(cluster)
            swap_disk(cluster, "empty", "real")
            producer.wait_more()
        assert not producer.failed and values_of(cluster) == old + producer.acked
        assert committed(cluster) == 6
        text(cluster, "cluster", "status")


def test_it_starts_empty_when_the_loss_is_accepted():
    with Cluster(3) as cluster:
        create_topic(cluster)
        epoch = cluster.partition(1, "t", 0)["leaderEpoch"]
        with running_producer(cluster) as producer:
            producer.wait_more()
            swap_disk(cluster, "real")
            check_waits(cluster)
            assert accept_loss(cluster)["t"]["moved_groups"] == ["billing"]
            producer.wait_more()
        new = values_of(cluster)
        assert new == producer.acked[-len(new) :] and committed(cluster) == 0
        assert cluster.partition(1, "t", 0)["leaderEpoch"] > epoch
        cluster.restart(2)
        assert values_of(cluster) == new


def create_without(cluster, node, topic):
    """A broker that has stopped cleanly is fenced, and gets no sole replica."""
    cluster.kill(node)
    assignments = [{"partitionIndex": 0, "brokerIds": [node]}]
    wanted = {"name": topic, "numPartitions": -1, "replicationFactor": -1}
    with cluster.connect(1) as client:
        topics = [wanted | {"assignments": assignments}]
        until("a controller", lambda: cluster.metadata_leader() in cluster.running())
        client.call("CreateTopics", 7, timeoutMs=500, topics=topics)  # it finds no leader
    wait_for("the topic", lambda: cluster.partition(1, topic, 0))
    cluster.start(node)


def test_it_holds_no_other_topic():
    with Cluster(3, {"broker.session.timeout.ms": 600_000}) as cluster:
        cluster.create_on("t", [2])
        cluster.create_on("copied", [2, 1, 3])
        write(cluster, b"old", 1, "copied")
        create_without(cluster, 2, "missed")
        write(cluster, b"old", 1, "missed")
        swap_disk(cluster, "real")
        check_waits(cluster)
        until("a complete directory", lambda: not Path(cluster[2].data_dir, ".incomplete").exists())
        cluster.create_on("new", [2])
        create_without(cluster, 2, "later")
        cluster.give_lead("copied", 0, 2)
        for topic in ("new", "later", "copied"):
            write(cluster, b"new", 1, topic)
        assert {row["topic"] for row in run(cluster, "cluster", "recover")} == {"t", "missed"}
        for topic in ("t", "missed"):
            text(cluster, "topic", "delete", topic)
        wait_for("no finding", lambda: not has_finding(cluster), 60, 0.3)


def leader_epoch(cluster):
    cluster.wait_leader("t")
    return cluster.partition(1, "t", 0)["leaderEpoch"]


def check_continues(cluster, kept, seen_epoch):
    """All nodes name the leader, and the group, which stood in the lost tail, skips nothing."""
    assert leader_epoch(cluster) > seen_epoch
    new = write(cluster, b"new", 10)
    assert values_of(cluster) == kept + new
    assert committed(cluster) == len(kept)
    wait_for("a healthy cluster", lambda: run(cluster, "cluster", "status")["healthy"], 60, 0.3)


def test_the_old_disk_returns_after_the_loss_was_accepted():
    """Neither disk has all records, so the operator decides again."""
    with Cluster(3) as cluster:
        old = create_topic(cluster)
        swap_disk(cluster, "real")
        check_waits(cluster)
        accept_loss(cluster)
        write(cluster, b"lost", 15)
        commit(cluster, 15)
        cluster.create_on("later", [2])
        write(cluster, b"lost", 1, "later")
        epoch = leader_epoch(cluster)
        swap_disk(cluster, "empty", "real")
        for topic in ("t", "later"):
            check_waits(cluster, topic)
        assert set(accept_loss(cluster)) == {"t", "later"}
        check_continues(cluster, old, epoch)


def return_from_a_copy(cluster, kept, starts, first=lambda: None):
    """Node 2 is copied while it is stopped, and starts so often before the copy replaces it."""
    volumes.snapshot(cluster, 2)
    cluster.start(2)
    for _ in range(starts - 1):
        cluster.wait_leader("t")
        cluster.restart(2)
    write(cluster, b"lost", 5)
    commit(cluster, len(kept) + 5)
    epoch = leader_epoch(cluster)
    cluster.stop(2)
    volumes.restore(cluster, 2)
    first()
    cluster.start(2)
    check_continues(cluster, kept, epoch)


def test_an_older_copy_would_repeat_an_epoch():
    with Cluster(3) as cluster:
        return_from_a_copy(cluster, create_topic(cluster), 1)


def test_an_older_copy_has_a_lower_epoch():
    with Cluster(3) as cluster:
        return_from_a_copy(cluster, create_topic(cluster), 3)


def test_an_older_copy_is_unreadable_at_its_first_start():
    def start_offline():
        disk = Triggered()
        disk.env = cluster[2].env
        disk.preload(os.path.join(cluster[2].own_dir, "fault"), cluster[2].data_dir)
        disk.fault("EMFILE open /t-0/0")
        wait_log(cluster.start(2), "Cannot open the replica of t-0")
        cluster.stop(2)
        disk.heal()

    with Cluster(3) as cluster:
        return_from_a_copy(cluster, create_topic(cluster), 1, start_offline)


def test_an_older_copy_has_an_epoch_ahead_of_the_clock():
    with Cluster(3) as cluster:
        create_topic(cluster)
        swap_disk(cluster, "real")
        check_waits(cluster)
        accept_loss(cluster)
        return_from_a_copy(cluster, write(cluster, b"kept", 3), 1)


def test_an_older_copy_lacks_no_start_of_its_broker():
    """It is taken while the broker runs, and reassignments raise the epoch."""
    with Cluster(3) as cluster:
        old = create_topic(cluster)
        volumes.snapshot_running(cluster, 2)
        for node in (3, 2):
            assert cluster.reassign("t", [node]) == NONE
            cluster.wait_replicas("t", [node])
        write(cluster, b"lost", 5)
        commit(cluster, 15)
        epoch = leader_epoch(cluster)
        cluster.stop(2)
        volumes.restore(cluster, 2)
        cluster.start(2)
        check_continues(cluster, old, epoch)


def test_restarts_with_the_same_disk_report_no_loss():
    with Cluster(3) as cluster:
        old = create_topic(cluster)
        epoch = leader_epoch(cluster)
        for end in (cluster.kill, cluster.stop, cluster.kill):
            end(2)
            cluster.create_on(f"missed-{epoch}", [1])
            cluster.start(2)
            epoch += 1
            assert leader_epoch(cluster) == epoch
        assert values_of(cluster) == old and "older copy" not in cluster[2].log()


def test_only_a_container_without_a_volume_starts_empty():
    anonymous = f"/docker/volumes/{'a' * 64}/_data"
    for root, kind in ((None, ""), (anonymous, "ext4"), ("/", "tmpfs"), ("/named", "ext4")):
        with image_nodes.Stack() as stack:
            (controller,), broker = image_nodes.isolated_roles(stack, 1)
            mounts = "1 0 0:1 / / rw - overlay overlay rw\n"
            if root is not None:
                mounts += f"2 1 0:2 {root} {broker.root}/data rw - {kind} none rw\n"
            broker.write("/proc/self/mountinfo", mounts)
            controller.start()
            image_nodes.keep_record(broker.start().ready(), 1)
            broker.wipe().start().ready()
            if root == "/named":
                broker.wait_for_line(REMEDY)
                broker.output(*REMEDY.split()[1:], "-b", f"127.0.0.1:{broker.port}")
            with Client(broker.port) as client:
                until("a write", lambda: client.produce("kept", 0, batch([b"v"])) == (NONE, 0))


TAGS = {"*": "ci", "*lacks_no_start*": "impatient"}

if __name__ == "__main__":
    toolchains.enter_venv("cluster")
    cases.main("cluster", globals())
