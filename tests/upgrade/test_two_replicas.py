#!/usr/bin/env python3
"""A release promised two copies of each record, so its clusters do not fail over by default."""

import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
import releases
from format_level import FORMAT_LEVEL, level_of
from tiering import until
from volumes import new_cluster, run, wait_equal, write

BROKER = 4


def failover_is_off_until_it_is_set(release):
    cluster = new_cluster()
    for node in cluster:
        cluster[node].binary = release
    with cluster:
        cluster.create_on("t", [2, 3])
        values = write(cluster, b"old", 3)
        for node in cluster:
            cluster[node].binary = None
            cluster.restart(node)
        until("the format level", lambda: level_of(cluster, 3) == FORMAT_LEVEL)
        wait_equal(cluster, values, (2, 3))
        assert "ottla.two.replicas.failover" in str(run(cluster, "doctor"))
        cluster.kill(2)
        until("no leader", lambda: cluster.leader("t") < 0)
        cluster.alter_configs(BROKER, "", {"ottla.two.replicas.failover": "true"})
        wait_equal(cluster, values + write(cluster, b"new", 1), [3])


if __name__ == "__main__":
    cases.main("upgrade", releases.for_levels(6, 6, failover=failover_is_off_until_it_is_set))
