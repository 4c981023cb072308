#!/usr/bin/env python3
"""Producers that expired under a release go on, although 0.3.0 kept no record of their ids."""

import os
import shutil
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
import releases
from client import wait_for
from cluster import Cluster
from past_producers import SETTINGS, at_leader, check, new_producers, write_and_expire

TAGS = {"catch_up_*": "slow"}


def write(cluster):
    cluster.create_on("t", list(cluster))
    expired = new_producers(cluster, 2)
    write_and_expire(cluster, expired)
    with at_leader(cluster) as client:
        assert client.delete_records("t", 0, -1) == (2, 0)
    return expired


def old_data(release):
    cluster = Cluster(1, SETTINGS)
    cluster[1].binary = release
    with cluster:
        expired = write(cluster)
        cluster[1].binary = None
        cluster.restart(1)
        cluster.wait_leader("t")
        check(cluster, expired, new_producers(cluster, 2))


def catch_up(release):
    """The current build copies the partition from the release, and the release copies it back."""
    cluster = Cluster(3, SETTINGS)
    for node in cluster:
        cluster[node].binary = release

    def replace(node, binary):
        cluster.stop(node)
        shutil.rmtree(cluster[node].data_dir)
        cluster[node].binary = binary
        cluster.start(node)
        wait_for("the catch-up", lambda: "catch-up of t-0" in cluster[node].log_tail(10000), 60)
        cluster.give_lead("t", 0, node)

    with cluster:
        expired = write(cluster)
        for node in (1, 2):
            cluster.restart(node)  # empties its Raft log
            cluster.wait_brokers(3)
        replace(3, None)
        check(cluster, expired, new_producers(cluster, 2, 3))
        replace(2, release)


if __name__ == "__main__":
    scenarios = releases.for_levels(6, 6, old_data=old_data)
    cases.main("upgrade", scenarios | releases.for_levels(6, catch_up=catch_up))
