#!/usr/bin/env python3
"""Reassignments at format level 8, which has no reassignment epochs, and beside its release."""

import os
import sys
from functools import partial

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
import releases
import stale_metadata as stale
from client import NONE
from format_level import level_of
from stale_metadata import CONTROLLER, ORIGINAL, TARGET

TAGS = {"*restart*": "slow"}


def promoted_replicas_keep_their_data(release, restarts=False):
    """The release's stale leader completes a reassignment whose cancellation has ended."""
    cluster = stale.new_cluster()
    for node in [CONTROLLER, *ORIGINAL]:
        cluster[node].binary = release
    with cluster:
        assert level_of(cluster, TARGET[0]) == 8
        written = stale.cancel_behind(cluster)
        written |= stale.write(cluster, TARGET, b"stale")
        if restarts:
            for node in TARGET:
                cluster.kill(node)
            cluster[ORIGINAL[0]].binary = None
            cluster.kill(ORIGINAL[0])
        cluster.start(CONTROLLER, wait=False)
        for node in [ORIGINAL[0], *TARGET] if restarts else []:
            cluster.start(node)
        stale.check_ends_on(cluster, ORIGINAL, written)


def a_stale_leader_waits_for_the_controller(release):
    """The release's replicas would delete their data after such a promotion."""
    cluster = stale.new_cluster()
    for node in TARGET:
        cluster[node].binary = release
    cluster[CONTROLLER].binary = release
    with cluster:
        written = stale.cancel_behind(cluster)
        written |= stale.write(cluster, [2, *TARGET], b"stale", 500)
        assert stale.leader_among(cluster, [2, *TARGET]) == 2
        cluster.start(CONTROLLER, wait=False)
        stale.check_ends_on(cluster, ORIGINAL, written)


def the_leader_of_a_release_lets_a_replica_go(release):
    cluster = stale.SeparateRoles(1, 3, stale.SETTINGS)
    for node in (CONTROLLER, 2, 3):
        cluster[node].binary = release
    with cluster:
        cluster.create_on("t", [2, 3, 4])
        written = stale.write(cluster, [2, 3, 4], b"before")
        assert cluster.reassign("t", [2, 3], 2) == NONE
        stale.check_ends_on(cluster, [2, 3], written)


if __name__ == "__main__":
    cases.main(
        "upgrade",
        globals() | releases.for_levels(
            8,
            8,
            promoted=promoted_replicas_keep_their_data,
            promoted_and_restarted=partial(promoted_replicas_keep_their_data, restarts=True),
            not_promoted=a_stale_leader_waits_for_the_controller,
            removed=the_leader_of_a_release_lets_a_replica_go,
        ),
    )
