#!/usr/bin/env python3
"""Lost tails at a coordinator whose metadata is late. Node 2 is paused during the changes, and
coordinates the groups after the only controller has been killed."""

import contextlib
import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
import stale_metadata
import volumes
from steering import OFFSETS, commit, until
from test_lost_tails import GROUPS, offset_of
from test_rewind_once import commit_with_epoch, leader_epoch
from volumes import write

TAGS = {"*": "ci"}


@contextlib.contextmanager
def started():
    with volumes.new_cluster(GROUPS) as cluster:
        cluster.create_on(OFFSETS, [2, 3, 4])
        volumes.wait_equal(cluster, [], topic=OFFSETS)
        yield cluster


def coordinate_late(cluster):
    cluster.kill(1)
    cluster.resume(2)

    def has_loaded():
        with cluster.connect(3) as client:
            client.call("ElectLeaders", 2, electionType=0, timeoutMs=1000, topicPartitions=None)
        with cluster.connect(2) as client:
            return client.call("ListGroups", 0)["groups"]

    until("node 2 to coordinate", has_loaded)


def catch_up(cluster):
    cluster.start(1)
    cluster.create_on("later", [2])


def declare_loss(cluster):
    with cluster.connect(3) as client:
        client.call("RewindGroups", 0, declare=True)
        until("the event", lambda: not client.call("RewindGroups", 0)["isPending"])


def test_the_event_of_a_deleted_topic_moves_no_group_of_its_successor():
    with started() as cluster:
        cluster.create_on("t", [3])
        declare_loss(cluster)
        cluster.create_on("after-the-event", [2])
        stale_metadata.pause(cluster, [2])
        with cluster.connect(1) as client:
            client.delete_topics(["t"])
        cluster.create_on("t", [3])
        write(cluster, b"new", 8)
        commit(cluster, "g", 8)
        coordinate_late(cluster)
        assert "Deleted topic t " not in cluster[2].log()
        catch_up(cluster)
        assert offset_of(cluster, "g") == 8


def test_a_late_commit_is_cut_when_the_event_arrives():
    """An earlier coordinator has checked the group's offset, but not this commit."""
    with started() as cluster:
        cluster.create_on("t", [3])
        write(cluster, b"kept", 3)
        old = leader_epoch(cluster)
        commit_with_epoch(cluster, "g", 7, old)
        stale_metadata.pause(cluster, [2])
        cluster.wait_leader(OFFSETS, other_than=2)
        declare_loss(cluster)
        write(cluster, b"new", 10)
        assert offset_of(cluster, "g") == 3
        coordinate_late(cluster)
        commit_with_epoch(cluster, "g", 8, old)
        catch_up(cluster)
        assert offset_of(cluster, "g") == 3


if __name__ == "__main__":
    cases.main("cluster", globals())
