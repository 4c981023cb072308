#!/usr/bin/env python3
"""A node whose metadata log has another history than the quorum's stops, and deletes nothing."""

import os
import shutil
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
from client import batch, wait_for
from cluster import Cluster, log_bytes
from faulty import Faulty
from histories import (
    BROKER,
    CONTROLLERS,
    SNAPSHOTS,
    check_kept,
    controllers_start_over,
    names,
    stack,
    wait_stopped,
)
from log_files import wait_written


def test_a_broker_with_a_longer_log():
    with stack() as cluster:
        controllers_start_over(cluster, 5, 0, cluster.stop)


@cases.tag("slow")
def test_a_killed_broker_with_an_equally_long_log():
    with stack() as cluster:
        controllers_start_over(cluster, 3, 3, cluster.kill)


@cases.tag("slow")
def test_a_broker_with_a_shorter_log():
    with stack() as cluster:
        controllers_start_over(cluster, 1, 8, cluster.stop)


@cases.tag("slow")
def test_logs_that_do_not_overlap():
    with stack(SNAPSHOTS) as cluster:
        controllers_start_over(cluster, 8, 40, cluster.stop)


@cases.tag("slow")
def test_a_running_broker():
    with stack() as cluster:
        cluster.write(["old0"], b"old")
        cluster.kill_controllers()
        cluster.set_aside(CONTROLLERS, ".old")
        cluster.start_controllers()
        wait_stopped(cluster[BROKER])
        check_kept(cluster, ["old0"])


def controllers_are_restored(elections, new):
    """Their backup has the history's beginning, but lacks the broker's later topics."""
    with stack() as cluster:
        cluster.write(["old"], b"old")
        cluster.kill_controllers()
        for node in CONTROLLERS:
            shutil.copytree(cluster[node].data_dir, cluster[node].data_dir + ".backup")
        cluster.resume_controllers()
        for number in range(elections):
            cluster.write([f"old-{number}"], b"old")
            cluster.kill_controllers()
            cluster.resume_controllers()
        cluster.write(names("old", 5), b"old")
        cluster.stop(BROKER)
        cluster.kill_controllers()
        cluster.set_aside(CONTROLLERS, ".old")
        cluster.bring_back(CONTROLLERS, ".backup")
        cluster.start_controllers()
        if new > 0:
            cluster.write_with_another_broker(names("new", new))
        wait_stopped(cluster.start(BROKER, wait=False))
        check_kept(cluster, ["old", *names("old-", elections), *names("old", 5)])


@cases.tag("slow")
def test_controllers_from_a_backup():
    controllers_are_restored(0, 0)


@cases.tag("slow")
def test_controllers_from_a_backup_in_an_earlier_term():
    controllers_are_restored(2, 0)


@cases.tag("slow")
def test_controllers_from_a_backup_that_have_moved_on():
    controllers_are_restored(0, 12)


def test_a_voter_with_a_longer_log_does_not_lead_the_others():
    with Cluster(3) as cluster:
        for topic in names("old", 6):
            cluster.create_topic(topic)
        cluster.produce("old0", 0, batch([b"old"]))
        wait_written(cluster[3], "old0")
        for node in (3, 1, 2):
            cluster.stop(node)
        old = cluster[3].data_dir + ".old"
        os.rename(cluster[3].data_dir, old)
        for node in (1, 2):
            shutil.rmtree(cluster[node].data_dir)
        cluster.start_all()
        cluster.create_topic("new")  # its partition group has the id of old0's
        cluster.produce("new", 0, batch([b"new"]))
        cluster.stop(3)
        shutil.rmtree(cluster[3].data_dir)
        os.rename(old, cluster[3].data_dir)
        before = log_bytes(cluster[3].data_dir, "old0", 0)

        wait_stopped(cluster.start(3, wait=False))
        assert log_bytes(cluster[3].data_dir, "old0", 0) == before
        assert not os.path.exists(os.path.join(cluster[3].data_dir, "new-0"))
        assert "different histories" in cluster[1].log_tail(1000)

        os.rename(cluster[3].data_dir, old)  # the remedy
        cluster.start(3)
        cluster.wait_brokers(3)
        assert [one["name"] for one in cluster.metadata(3)["topics"]] == ["new"]


def test_no_alarm_after_snapshots_a_new_disk_or_a_corrupt_mark():
    with Cluster(3, SNAPSHOTS) as cluster:
        cluster.kill(3)
        for topic in names("a", 20):
            cluster.create_on(topic, [1])
        cluster.start(3)
        cluster.kill(2)
        shutil.rmtree(cluster[2].data_dir)
        cluster.start(2)
        marks = [os.path.join(cluster[node].data_dir, "metadata.history") for node in cluster]
        wait_for("the marks", lambda: all(map(os.path.exists, marks)))
        cluster.stop(1)
        with open(marks[0], "r+b") as mark:
            mark.write(b"\1")
        cluster.start(1)
        cluster.create_topic("later")

        def are_equal():
            contents = set()
            for path in marks:
                with open(path, "rb") as mark:
                    contents.add(mark.read())
            return len(contents) == 1

        wait_for("the rebuilt mark", are_equal)
        assert not any("histories" in cluster[node].log_tail(10000) for node in cluster)


def test_a_stalled_write_of_the_mark_blocks_no_shard():
    with Cluster(2, {"ottla.shards": 1}, voters=1, kind=Faulty) as cluster:
        mark = os.path.join(cluster[2].data_dir, "metadata.history")
        wait_for("the mark", lambda: os.path.exists(mark))
        cluster.stop(2)
        os.unlink(mark)
        cluster[2].fault("HOLD history")
        cluster.start(2, wait=False)
        wait_for("the stall", lambda: os.path.exists(cluster[2].trigger + ".held"))
        cluster[2].wait_ready()
        cluster[2].heal()
        wait_for("the new mark", lambda: os.path.exists(mark))


if __name__ == "__main__":
    cases.main("cluster", globals())
