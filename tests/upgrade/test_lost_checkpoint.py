#!/usr/bin/env python3
"""A sole replica without its checkpoint is reassigned at format level 8.

There the new member is the first entry of its Raft log, which has none of its records.
"""

import os
import sys
from pathlib import Path

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path[:0] = [os.path.join(HERE, "..", "lib"), os.path.join(HERE, "..", "disk")]

import cases
import checkpoint_files
import releases
import tiering
import volumes
from client import until, wait_log
from format_level import level_of
from test_lost_checkpoints import HOUR_MS, advance_journal, new_cluster

TAGS = {"*": "slow"}


def held_cluster(release):
    cluster = new_cluster({"ottla.format.level.auto": "false"})
    for node in cluster:
        cluster[node].binary = release
    return cluster


def lose_checkpoint(cluster, release):
    """Upgrades the nodes, and leaves node 3 stopped. Returns the values of its idle replica."""
    until("the level", lambda: all(level_of(cluster, n) == release.level for n in cluster))
    cluster.create_on("t", [3])
    values = volumes.write(cluster, b"old", 5)
    for node in cluster:
        cluster[node].binary = None
        cluster.restart(node)
    (group,) = set(checkpoint_files.read(cluster[3].data_dir)) - {0}
    advance_journal(cluster, group)
    cluster.stop(3)
    Path(cluster[3].data_dir, "groups", str(group), "checkpoint").unlink()
    cluster[3].overrides["checkpoint.interval.ms"] = HOUR_MS
    return values


def reassign_after(restarts, release):
    with held_cluster(release) as cluster:
        values = lose_checkpoint(cluster, release)
        cluster.start(3)
        wait_log(cluster[3], "The checkpoint of t-0 is unusable")
        assert tiering.Log(cluster, "t").offset() == len(values)
        for binary in restarts:
            cluster.kill(3)
            cluster[3].binary = binary
            cluster.start(3)
            assert tiering.Log(cluster, "t").offset() == len(values)
        assert cluster.reassign("t", [4]) == 0
        cluster.wait_replicas("t", [4])
        until("the removal", lambda: not Path(cluster[3].data_dir, "t-0").exists())
        assert tiering.Log(cluster, "t").read() == list(enumerate(values))


def reassigned_at_once(release):
    reassign_after([], release)


def reassigned_after_a_downgrade(release):
    reassign_after([release, None], release)


if __name__ == "__main__":
    tests = reassigned_at_once, reassigned_after_a_downgrade
    cases.main("upgrade", releases.for_levels(8, 8, **{one.__name__: one for one in tests}))
