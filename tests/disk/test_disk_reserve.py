#!/usr/bin/env python3
"""A full disk is an ordinary state: only producers are rejected, and deleting data ends it."""

import contextlib
import os
import signal
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
import full_disk
import metrics
from client import NONE, STORAGE_ERROR, Client, batch, wait_for
from cluster import Cluster
from full_disk import LARGE, SMALL, delete_records, delete_topic, is_full, lower_retention
from mounts import Mounted, enter_namespace
from ottla import Broker

MIB = 1 << 20


def filled_by_producers(kind, mib, size, way_out):
    with Mounted(kind, mib) as disk, Broker(metrics.listener(), data_dir=disk.data) as broker:
        with Client(broker.port) as client:
            full_disk.create_topics(client)
            assert full_disk.fill(client, size) == STORAGE_ERROR
        assert disk.free_mib() > 0
        full_disk.get_out(broker, way_out)


def test_deleting_a_topic():
    filled_by_producers("tmpfs", 120, LARGE, delete_topic)


@cases.tag("slow")
def test_deleting_records():
    filled_by_producers("ext4", 160, LARGE, delete_records)


@cases.tag("slow")
def test_lowering_the_retention():
    filled_by_producers("xfs", 320, SMALL, lower_retention)


def filled_by_another_program(kind, mib, size, way_out):
    """It takes the space while batches are unwritten, and again whatever is released. The
    records have twice the size of the reserve, so that their deletion can replace all of it."""
    with Mounted(kind, mib) as disk, Broker(metrics.listener(), data_dir=disk.data) as broker:
        with Client(broker.port) as client:
            full_disk.create_topics(client)
            assert full_disk.fill(client, size, mib * MIB // 4 // size) == NONE
            # At the first ENOSPC, XFS takes back what it has preallocated for growing files. A
            # running broker would see a full disk twice, or lose its whole reserve to this loop.
            broker.process.send_signal(signal.SIGSTOP)
            disk.take_the_rest()
            broker.process.send_signal(signal.SIGCONT)
            assert full_disk.fill(client, SMALL) == STORAGE_ERROR
            full_disk.check_service(broker, client)
            end = client.list_offset("junk", 0)[2]
            assert client.fetch("junk", 0, end - 1).records
        disk.take_the_rest()
        full_disk.get_out(broker, way_out)


def test_another_program_takes_the_space():
    filled_by_another_program("ext4", 200, LARGE, lower_retention)


@cases.tag("slow")
def test_another_program_takes_the_space_on_xfs():
    filled_by_another_program("xfs", 400, LARGE, delete_records)


def filled_without_a_reserve(kind, size, way_out):
    """The journal gives up some MiB. That may end the full state at any moment, and with it the
    prompt deletion of segments."""
    settings = metrics.listener() | {
        "ottla.disk.reserve.bytes": 0,
        "log.initial.task.delay.ms": 0,
        "log.retention.check.interval.ms": 500,
        "log.segment.delete.delay.ms": 0,
        "checkpoint.interval.ms": 1000,
    }
    with Mounted(kind, 200) as disk, Broker(settings, data_dir=disk.data) as broker:
        with Client(broker.port) as client:
            full_disk.create_topics(client)
            assert full_disk.fill(client, size, 40 * MIB // size) == NONE
            disk.take_the_rest()
            assert full_disk.fill(client, SMALL) == STORAGE_ERROR
            full_disk.check_consumers(broker, client)
            assert client.fetch("junk", 0, client.list_offset("junk", 0)[2] - 1).records
            way_out(client)
            wait_for("the space of the records", lambda: disk.free_mib() >= 25, 30)
            full_disk.wait_accepted(client)
        full_disk.check_recovered(broker)


@cases.tag("slow")
def test_without_a_reserve_a_topic_is_deleted():
    filled_without_a_reserve("ext4", SMALL, delete_topic)


@cases.tag("slow")
def test_without_a_reserve_records_are_deleted():
    filled_without_a_reserve("tmpfs", LARGE, delete_records)


@cases.tag("slow")
def test_a_restart_without_a_free_byte():
    with Mounted("ext4", 200) as disk, Broker(metrics.listener(), data_dir=disk.data) as broker:
        with Client(broker.port) as client:
            full_disk.create_topics(client)
            assert full_disk.fill(client, SMALL, 2000) == NONE
        broker.kill9()
        disk.take_the_rest()
        os.truncate(broker.log_path, 0)
        broker.start()
        full_disk.get_out(broker, lower_retention)


@contextlib.contextmanager
def cluster_on(*sizes_mib):
    with contextlib.ExitStack() as stack:
        disks = [stack.enter_context(Mounted("tmpfs", mib)) for mib in sizes_mib]
        each = {n: metrics.listener() | {"log.dirs": disk.data} for n, disk in enumerate(disks, 1)}
        cluster = stack.enter_context(Cluster(3, {"min.insync.replicas": 2}, each))
        cluster.create_on("junk", [1, 2, 3])
        cluster.create_on("keep", [1, 2, 3])
        yield cluster, disks


@cases.tag("slow")
def test_two_replicas_go_on_without_a_full_leader():
    data = batch([b"j"], tail=full_disk.TAILS[LARGE])
    with cluster_on(100, 600, 600) as (cluster, disks):
        cluster.give_lead("junk", 0, 1)
        for _ in range(200 * MIB // LARGE):
            end = cluster.produce("junk", 0, data) + 1
        assert is_full(cluster[1]) and cluster.leader("junk") != 1
        assert os.path.getsize(os.path.join(disks[0].data, ".reserve")) == 100 * MIB // 8
        with cluster.connect(cluster.leader("junk")) as client:
            assert client.delete_records("junk", 0, end - 3) == (end - 3, NONE)
        wait_for("space on the follower", lambda: not is_full(cluster[1]), 30)
        cluster.give_lead("junk", 0, 1)
        with cluster.connect(1) as client:
            assert client.fetch("junk", 0, end - 1).records[16:] == data[16:]


def test_full_followers_stop_producers_until_they_have_space():
    with cluster_on(200, 200, 200) as (cluster, disks):
        cluster.give_lead("keep", 0, 1)
        files = [disk.take_the_rest() for disk in disks[1:]]
        wait_for("full followers", lambda: is_full(cluster[2]) and is_full(cluster[3]))
        with cluster.connect(1) as client:

            def error():
                return client.produce("keep", 0, batch([b"x"]))[0]

            wait_for("a rejection", lambda: error() == STORAGE_ERROR)
            assert not is_full(cluster[1])
            assert client.delete_records("keep", 0, 0) == (0, NONE)
            for path in files:
                os.unlink(path)
            wait_for("an acknowledgement", lambda: error() == NONE)


@cases.tag("slow")
def test_a_full_cluster_elects_leaders_and_deletes_records():
    data = batch([b"j"], tail=full_disk.TAILS[LARGE])
    with cluster_on(120, 120, 120) as (cluster, _):

        def is_rejected_everywhere():
            with cluster.connect(cluster.wait_leader("junk")) as client:
                while client.produce("junk", 0, data)[0] == NONE:
                    pass
            return sum(is_full(cluster[node]) for node in cluster) >= 2

        wait_for("a full majority", is_rejected_everywhere, 60)
        leader = cluster.wait_leader("junk")
        cluster.kill(leader)
        with cluster.connect(cluster.wait_leader("junk", other_than=leader)) as client:
            wait_for("a read", lambda: client.fetch("junk", 0, 0).records)
            wait_for("DeleteRecords", lambda: client.delete_records("junk", 0, -1)[1] == NONE)
        cluster.start(leader)
        cluster.produce("keep", 0, batch([b"after"]))
        wait_for("space on all nodes", lambda: not any(is_full(cluster[node]) for node in cluster))


if __name__ == "__main__":
    enter_namespace()
    cases.main("disk", globals())
