#!/usr/bin/env python3
"""Reassignments with stale metadata: the partition group's log decides who is a member, and who may
delete a replica."""

import json
import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
import checkpoint_files
import stale_metadata as stale
from client import NONE, wait_log
from cluster import log_bytes
from log_files import wait_written
from stale_metadata import CONTROLLER, ORIGINAL, TARGET


@cases.tag("ci")
def test_a_stale_leader_changes_no_members():
    with stale.new_cluster() as cluster:
        written = stale.cancel_behind(cluster)
        written |= stale.write(cluster, [2, *TARGET], b"stale", 200)
        assert stale.holders(cluster) == ORIGINAL
        cluster.start(CONTROLLER, wait=False)
        stale.check_ends_on(cluster, ORIGINAL, written)


@cases.tag("ci")
def test_a_reassignment_that_ends_after_its_cancellation_is_undone():
    """No replica hears of the cancellation before the target has taken over."""
    with stale.new_cluster() as cluster:
        written = stale.start_reassignment(cluster)
        stale.pause(cluster, [2, *TARGET])
        cluster.resume(4)  # it submits the cancellation, and then is gone
        assert cluster.reassign("t", None, 4) == NONE
        cluster.kill(4)
        cluster.kill(CONTROLLER)
        stale.resume(cluster, [2, 3, *TARGET])
        stale.elect_stale_leader(cluster)
        written |= stale.write(cluster, TARGET, b"stale")
        cluster.start(CONTROLLER, wait=False)
        cluster.start(4)
        stale.check_ends_on(cluster, ORIGINAL, written)


def test_a_replica_that_missed_its_removal_waits_for_a_leader():
    with stale.SeparateRoles(1, 4, stale.SETTINGS) as cluster:
        cluster.create_on("t", [2, 3, 4])
        written = stale.write(cluster, [2, 3, 4], b"before")
        wait_written(cluster[4], "t")
        cluster.kill(4)
        assert cluster.reassign("t", [2, 3, 5], 2) == NONE
        cluster.wait_replicas("t", [2, 3, 5], [2, 3, 5])
        for node in (2, 3, 5):
            cluster.kill(node)
        cluster.start(4)
        assert stale.replicas_on(cluster, 4) == [2, 3, 5]
        cluster.restart(4)
        assert log_bytes(cluster[4].data_dir, "t", 0)
        for node in (2, 3, 5):
            cluster.start(node)
        stale.check_ends_on(cluster, [2, 3, 5], written)


def set_epoch(broker, epoch):
    """Changes the checkpoints that have a reassignment epoch; returns their number."""
    changed = 0
    for path in checkpoint_files.split(broker.data_dir).values():
        checkpoint = json.loads(path.read_text())
        if "move_epoch" in checkpoint:
            checkpoint_files.write(path, checkpoint | {"move_epoch": epoch})
            changed += 1
    return changed


def test_reassignments_go_on_after_the_metadata_has_lost_some():
    """As after a quorum recovery from a log that lacks them."""
    with stale.SeparateRoles(1, 2, stale.SETTINGS | {"min.insync.replicas": 1}) as cluster:
        cluster.create_on("t", [2])
        written = stale.write(cluster, [2], b"before")
        assert cluster.reassign("t", [3], 2) == NONE
        stale.check_ends_on(cluster, [3], written)
        cluster.stop(3)
        assert set_epoch(cluster[3], 40) == 1
        cluster.start(3)
        assert cluster.reassign("t", [2], 2) == NONE
        stale.check_ends_on(cluster, [2], written)
        wait_log(cluster[CONTROLLER], "has a reassignment that the metadata has lost")


if __name__ == "__main__":
    cases.main("cluster", globals())
