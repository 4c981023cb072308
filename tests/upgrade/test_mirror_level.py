#!/usr/bin/env python3
"""Mirrors between a release of format level 6 and today's build."""

import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
import delayed
import releases
from cluster import Cluster
from mirroring import Mirror


def of_release(release, count):
    cluster = Cluster(count, voters=1, name="release")
    for node in cluster:
        cluster[node].binary = release
    return cluster


def mirror_with_a_delay(source, target):
    source.create_topic("t", **delayed.ENABLED)
    delayed.Producer(source, "t").send([(b"later", delayed.after(delayed.HOUR_MS))])
    return Mirror(target).create(source)


def old_source(release):
    with of_release(release, 1) as source, Cluster(1) as target:
        mirror = mirror_with_a_delay(source, target)
        assert "t: 1 delayed records wait" in mirror.run("promote", code=1)
        mirror.run("promote", "--accept-loss")


def rolling_upgrade(release):
    with Cluster(1) as source, of_release(release, 2) as target:

        def upgrade(node):
            target[node].binary = source[1].binary
            target.restart(node)
            target.wait_brokers(2)

        mirror = mirror_with_a_delay(source, target)
        upgrade(1)
        assert "all nodes of this cluster" in mirror.run("promote", code=1)
        assert "format level 7" in mirror.run("promote", "--accept-loss", code=1)
        assert mirror.status()["source_id"] is None
        upgrade(2)
        mirror.wait("the promotion", lambda status: status["state"] == "promoted", 60)
        assert mirror.status()["source_id"] is not None and "losses" not in mirror.status()


if __name__ == "__main__":
    scenarios = {"an_old_source": old_source, "a_rolling_upgrade": rolling_upgrade}
    cases.main("upgrade", {**globals(), **releases.for_levels(6, 6, **scenarios)})
