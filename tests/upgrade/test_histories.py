#!/usr/bin/env python3
"""A broker's directory of a release has another history than controllers that start over."""

import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
import releases
from histories import SNAPSHOTS, controllers_start_over, stack

TAGS = {
    "after_snapshots_*": "slow",
    "*_dd67d65": "slow",
    "*_8c2a3f3": "slow",
    "*_7029478": "slow",
    "*_de7c2d9": "slow",
}


def killed(release):
    with stack(binary=release) as cluster:
        controllers_start_over(cluster, 2, 4, cluster.kill)


def after_snapshots(release):
    with stack(SNAPSHOTS, release) as cluster:
        controllers_start_over(cluster, 10, 40, cluster.stop)


if __name__ == "__main__":
    cases.main("upgrade", releases.for_each(killed=killed, after_snapshots=after_snapshots))
