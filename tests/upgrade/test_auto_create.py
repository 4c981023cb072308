#!/usr/bin/env python3
"""A release's controller auto-creates topics, from 0.4.0 on with the asking broker's defaults."""

import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
import releases
from client import wait_for
from cluster import Cluster

TAGS = {
    "*_from_8ff5503": "slow",
    "*_from_84aa620": "slow",
    "*_from_8c2a3f3": "slow",
    "*_from_7029478": "slow",
    "*_from_de7c2d9": "slow",
}


def with_an_old_controller(release):
    def partitions():
        found = client.call("Metadata", 12, topics=[{"name": "t"}], allowAutoTopicCreation=True)
        return found["topics"][0]["partitions"]

    cluster = Cluster(2, each={1: {"num.partitions": 2}, 2: {"num.partitions": 3}}, voters=1)
    cluster[1].binary = release
    with cluster, cluster.connect(2) as client:
        assert len(wait_for("the topic", partitions, 60)) == (2 if release.level < 7 else 3)


if __name__ == "__main__":
    cases.main("upgrade", releases.for_each(with_an_old_controller=with_an_old_controller))
