#!/usr/bin/env python3
"""Data written by a release opens whole with today's build: after a clean stop and after kill -9,
on one node and on three.
"""
import functools
import os
import subprocess
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
import features
import releases
from cluster import Cluster
from format_level import FORMAT_LEVEL, stored_level
from ottla import Broker
from state import SETTINGS

TAGS = {
    "*_stopped_*": "slow",
    "a_rollback_*": "slow",
    "three_*_84aa620": "slow",
    "*_dd67d65": "slow",
    "*_8c2a3f3": "slow",
    "*_7029478": "slow",
    "three_*_3cf3229": "slow",
    "*_de7c2d9": "slow",
}


class SingleNode(Cluster):
    """A broker in single-node mode, with Cluster's interface."""

    def __init__(self, overrides):
        super().__init__(0)
        self.nodes[1] = Broker({"node.id": 1, **overrides})


def restart_all(cluster, end, binary):
    for node in cluster:
        end(cluster, node)
    for node in cluster:
        cluster[node].binary = binary
    cluster.start_all()


def upgrade(nodes, end, release):
    cluster = SingleNode(SETTINGS) if nodes == 1 else Cluster(nodes, SETTINGS)
    new_state = features.install(cluster, release)
    with cluster:
        # The first round is in a checkpoint; after a kill the second is in the journal.
        states = [new_state(cluster, 0).write()]
        restart_all(cluster, Cluster.stop, release)
        states.append(new_state(cluster, 1).write())
        restart_all(cluster, end, None)
        for state in states:
            state.check()
        # Today's build writes on, and reads the mixture.
        states.append(new_state(cluster, 2).write())
        restart_all(cluster, end, None)
        for state in states:
            state.check()


def rollback(release):
    """A node can go back to the release unless the format level has risen."""
    cluster = SingleNode(SETTINGS)
    new_state = features.install(cluster, release)
    with cluster:
        states, level = [new_state(cluster, 0).write()], stored_level(cluster[1])
        assert level == release.level, f"releases.txt must have level {level}"
        restart_all(cluster, Cluster.stop, None)
        states.append(new_state(cluster, 1).write())
        if level < FORMAT_LEVEL:
            cluster.stop(1)
            cluster[1].binary = release
            done = subprocess.run(cluster[1].command(), capture_output=True, text=True, timeout=30)
            assert f"has format level {FORMAT_LEVEL}" in done.stdout + done.stderr, done
            cluster[1].binary = None
            cluster.start_all()
        else:
            restart_all(cluster, Cluster.stop, release)
        for state in states:
            state.check()


if __name__ == "__main__":
    cases.main("upgrade", releases.for_later(a_rollback=rollback) | releases.for_each(
        one_node_stopped=functools.partial(upgrade, 1, Cluster.stop),
        one_node_killed=functools.partial(upgrade, 1, Cluster.kill),
        three_nodes_stopped=functools.partial(upgrade, 3, Cluster.stop),
        three_nodes_killed=functools.partial(upgrade, 3, Cluster.kill)))
