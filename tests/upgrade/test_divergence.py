#!/usr/bin/env python3
"""Replicas of two releases. Only from peer protocol 4 on do they compare logs and send clocks."""

import os
import sys
from pathlib import Path

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
import releases
from tiering import until
from volumes import new_cluster, run, stored, wait_equal, write

TAGS = {"*_dd67d65": "slow", "*_8c2a3f3": "slow", "*_7029478": "slow", "*_de7c2d9": "slow"}

TOPIC = 2


def mixed_replicas(release):
    """Each build follows the other, and a follower of the release still applies retention."""
    cluster = new_cluster({"log.initial.task.delay.ms": 0, "log.retention.check.interval.ms": 100})
    for node in cluster:
        cluster[node].binary = release
    with cluster:
        cluster.create_on("t", [2, 3, 4])
        values = write(cluster, b"old", 3)
        cluster[4].binary = None
        cluster.restart(4)
        for leader in (4, 2):
            cluster.give_lead("t", 0, leader)
            values += write(cluster, b"led by %d" % leader, 1)
            wait_equal(cluster, values)
            assert not any(row["errors"] for row in run(cluster, "scrub", "start", "--wait"))
        cluster.alter_configs(TOPIC, "t", {"retention.ms": "1"})
        until("retention", lambda: not stored(cluster[4].data_dir))
        assert not any(" ERROR " in Path(cluster[node].log_path).read_text() for node in cluster)


if __name__ == "__main__":
    cases.main("upgrade", releases.for_levels(6, mixed_replicas=mixed_replicas))
