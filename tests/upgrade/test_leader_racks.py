#!/usr/bin/env python3
"""Preferences for leaders wait for the last node, because an older one would undo them."""

import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
import releases
from client import until, wait_log
from cluster import Cluster
from commands import run_ottla

TAGS = {"*": "slow"}
SETTINGS = {"leader.imbalance.check.interval.seconds": 1, "ottla.node.silent.ms": 10000}


def upgrade(cluster, node):
    cluster.stop(node)
    cluster[node].binary = None
    cluster[node].overrides["ottla.leader.racks"] = "c"
    cluster.start(node)
    cluster.wait_brokers(3)


def rolling_upgrade(release):
    each = {node: {"broker.rack": rack} for node, rack in enumerate("abc", 1)}
    cluster = Cluster(3, SETTINGS, each, voters=1)
    for node in cluster:
        cluster[node].binary = release
    with cluster:
        cluster.create_on("t", [2, 1, 3])
        upgrade(cluster, 2)
        until("the first replica leads", lambda: cluster.leader("t") == 2)
        epoch = cluster.partition(1, "t", 0)["leaderEpoch"]
        wait_log(cluster[2], "ottla.leader.racks=c, but the cluster uses ''")
        assert cluster.partition(1, "t", 0)["leaderEpoch"] == epoch
        upgrade(cluster, 1)
        done = run_ottla("cluster", "demote", 2, "-b", cluster[1].bootstrap, status=1)
        assert "format level 9" in done.stderr, done
        upgrade(cluster, 3)
        until("rack c leads", lambda: cluster.leader("t") == 3)


if __name__ == "__main__":
    scenarios = releases.for_levels(8, 8, a_rolling_upgrade=rolling_upgrade)
    cases.main("upgrade", globals() | scenarios)
