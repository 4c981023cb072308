#!/usr/bin/env python3
"""kcat produces and consumes in a consumer group, across a kill -9: on one node and on three."""
import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
from cluster import Cluster
from kcat import kcat
from ottla import Broker

SETTINGS = {"group.initial.rebalance.delay.ms": 0, "num.partitions": 3}


def round_trip(bootstrap, first):
    """The group must get exactly the new records: it has committed the earlier ones."""
    records = [f"key{number}:value{number}" for number in range(first, first + 100)]
    kcat(bootstrap, "-P", "-t", "smoke", "-K:", "-X", "enable.idempotence=true", lines=records)
    got = kcat(bootstrap, "-G", "readers", "-X", "auto.offset.reset=earliest", "-e", "-q", "-K:",
               "smoke")
    assert sorted(got) == sorted(records), got


def test_one_node():
    with Broker(SETTINGS) as broker:
        round_trip(broker.bootstrap, 0)
        broker.kill9()
        broker.start()
        round_trip(broker.bootstrap, 100)
        assert len(kcat(broker.bootstrap, "-C", "-t", "smoke", "-e", "-q")) == 200


def test_three_nodes():
    with Cluster(3, {**SETTINGS, "default.replication.factor": 3}) as cluster:
        round_trip(cluster.bootstrap, 0)
        for node in cluster:
            cluster.kill(node)
        cluster.start_all().wait_led("smoke", 3)
        round_trip(cluster.bootstrap, 100)
        assert len(kcat(cluster.bootstrap, "-C", "-t", "smoke", "-e", "-q")) == 200


if __name__ == "__main__":
    cases.main("smoke", globals())
