#!/usr/bin/env python3
"""The guide's upgrade and roll back, with default settings, dedicated controllers and running
clients."""

import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
import releases
import toolchains
from clusters import HELD, use
from format_level import FORMAT_LEVEL

TAGS = {"*": "slow"}


def level_of(cluster):
    return cluster.json("cluster", "upgrade")["level"]


def held_and_finalized(release):
    from production import Applications, Production

    with use(Production(), release) as cluster, Applications(cluster) as applications:
        for node in cluster:
            cluster[node].overrides |= HELD
        cluster.roll(applications, has_sole_replicas=True)  # the release's default
        for topic in ("orders", "payments"):
            cluster.ottla("topic", "alter", topic, "-r", 3)
        for binary in (release, None):
            cluster.roll(applications, binary)
            assert level_of(cluster) == release.level
        cluster.ottla("cluster", "upgrade", "--finalize")
        assert level_of(cluster) == FORMAT_LEVEL
        applications.check()
        cluster.wait_healthy()


if __name__ == "__main__":
    toolchains.enter_venv("upgrade")
    cases.main("upgrade", releases.for_last(held_and_finalized=held_and_finalized))
