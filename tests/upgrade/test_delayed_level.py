#!/usr/bin/env python3
"""Delayed records are rejected until every node can store them."""

import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
import delayed
import releases
from client import NONE, wait_for
from cluster import Cluster

INVALID_RECORD = 87


def upgrade(cluster, node):
    cluster.stop(node)
    cluster[node].binary = None
    cluster[node].overrides.update(delayed.ENABLED)
    cluster.start(node)


def produce(cluster, value, headers):
    return delayed.produce(cluster, "t", delayed.batch([(value, headers)]))


def rolling_upgrade(release):
    cluster = Cluster(2, voters=1)
    for node in cluster:
        cluster[node].binary = release
    with cluster:
        cluster.create_on("t", [1])
        assert produce(cluster, b"old", [])["errorCode"] == NONE
        upgrade(cluster, 1)
        response = produce(cluster, b"rejected", delayed.after(0))
        assert response["errorCode"] == INVALID_RECORD, response
        assert "format level" in response["errorMessage"], response
        assert produce(cluster, b"plain", [])["errorCode"] == NONE
        upgrade(cluster, 2)
        wait_for(
            "a delayed record is accepted",
            lambda: produce(cluster, b"delayed", delayed.after(0))["errorCode"] == NONE,
            60,
        )
        records = delayed.wait_value(cluster, "t", b"delayed")
        assert [record["value"] for record in records] == [b"old", b"plain", b"delayed"]


if __name__ == "__main__":
    cases.main("upgrade", {**globals(), **releases.for_first(a_rolling_upgrade=rolling_upgrade)})
