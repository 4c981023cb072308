#!/usr/bin/env python3
"""Node 2 loses its cached writes, and their only other copy is in an offline directory of node 3.

Node 1 is the only controller, and the group coordinator.
"""

import contextlib
import os
import sys
from pathlib import Path

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path[:0] = [os.path.join(HERE, "..", "lib"), os.path.join(HERE, "..", "cluster")]

import cases
import log_dirs
import tiering
import volumes
from client import NONE, until
from format_level import FORMAT_LEVEL, level_of
from steering import commit, coordinator
from test_excluded_faults import (
    HOUR_MS,
    NO_CHECKPOINTS,
    ONE_COORDINATOR,
    TOPIC,
    elect_uncleanly,
    place_coordinators,
    served,
    start,
    wait_values,
)

KEPT = 2
SETTINGS = {
    **volumes.SETTINGS,
    **ONE_COORDINATOR,
    **NO_CHECKPOINTS,
    "log.flush.interval.ms": HOUR_MS,
    "ottla.log.dir.rebuild.delay.ms": -1,
}


@contextlib.contextmanager
def waiting_partition(replicas=(2, 3)):
    """Yields the cluster, the offline directory and the acknowledged values."""
    cluster = tiering.new_cluster(max(replicas), SETTINGS, voters=1)
    second = log_dirs.spread(cluster[3])[1]
    with cluster:
        until("the level", lambda: all(level_of(cluster, n) == FORMAT_LEVEL for n in cluster))
        place_coordinators(cluster)
        cluster.create_on("t", list(replicas))
        values = volumes.write(cluster, b"kept", KEPT)
        log_dirs.move(cluster[3], "t", {0: second})
        until("the ISR", lambda: len(cluster.partition(2, "t", 0)["isrNodes"]) == len(replicas))
        for node in replicas[2:]:
            cluster.stop(node)
        cluster.alter_configs(TOPIC, "t", {"write.caching": "true"})
        values += volumes.write(cluster, b"cached", 300)  # the first ones may still be synced
        commit(cluster, "g", len(values))
        for node in (2, 3):
            cluster.pause(node)
        for node in (2, 3):
            cluster.kill(node)
        for path in Path(cluster[2].data_dir, "journal").glob("*.cache1"):
            path.unlink()
        os.rename(second, second + ".away")
        start(cluster, *replicas)

        def leader():
            return cluster.partition(2, "t", 0)["leaderId"]

        def is_decided():  # the warning comes later than an election or a grant
            return leader() >= 0 or "No leader for t-0" in Path(cluster[2].log_path).read_text()

        until("a leader or a warning", is_decided)
        assert leader() == -1, f"node {leader()} leads without the cached records"
        yield cluster, second, values


def committed(cluster):
    with coordinator(cluster) as client:
        return client.committed("g", [("t", 0)])["t", 0][0]


def bring_back(cluster, directory):
    cluster.stop(3)
    os.rename(directory + ".away", directory)
    cluster.start(3)


def check_loss(cluster, values):
    """The group is moved back to the end of the remaining records."""
    new = volumes.write(cluster, b"new", 5)
    end = len(served(cluster)) - len(new)
    assert KEPT <= end < len(values)
    wait_values(cluster, values[:end] + new)
    assert committed(cluster) == end


def nothing_is_lost(replicas):
    with waiting_partition(replicas) as (cluster, directory, values):
        bring_back(cluster, directory)
        wait_values(cluster, values + volumes.write(cluster, b"new", 5))
        assert committed(cluster) == len(values)


@cases.tag("slow")
def test_one_of_two_waits_for_the_directory():
    nothing_is_lost((2, 3))


@cases.tag("slow")
def test_two_of_three_wait_for_the_directory():
    nothing_is_lost((2, 3, 4))


@cases.tag("slow")
def test_an_unclean_election_ends_the_wait():
    """The directory returns with the cached records, after their offsets were reused."""
    with waiting_partition() as (cluster, directory, values):
        elect_uncleanly(cluster)
        check_loss(cluster, values)
        bring_back(cluster, directory)
        until("equal replicas", lambda: served(cluster, 3) == served(cluster, 2))


@cases.tag("slow")
def test_an_unclean_election_lets_a_reassignment_remove_the_replica():
    with waiting_partition((2, 3, 4)) as (cluster, _, values):
        assert cluster.reassign("t", [2, 4]) == NONE
        elect_uncleanly(cluster)
        cluster.wait_replicas("t", [2, 4])
        check_loss(cluster, values)


def give_up_the_directory(replicas):
    with waiting_partition(replicas) as (cluster, _, values):
        cluster.stop(3)
        log_dirs.use(cluster[3], cluster[3].data_dir)
        cluster.start(3)
        check_loss(cluster, values)


@cases.tag("slow")
def test_one_of_two_continues_when_the_directory_is_not_listed():
    give_up_the_directory((2, 3))


@cases.tag("slow")
def test_two_of_three_continue_when_the_directory_is_not_listed():
    give_up_the_directory((2, 3, 4))


if __name__ == "__main__":
    cases.main("disk", globals())
