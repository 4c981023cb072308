#!/usr/bin/env python3
"""Ordinary use with default settings logs no warning. Other cases fail only on errors and on
repeated warnings (log_check.py)."""

import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
import log_check
from client import batch
from cluster import Cluster
from kcat import kcat
from ottla import Broker


def test_one_node_starts_serves_and_restarts():
    log_check.forbid_warnings()
    with Broker() as broker:
        kcat(broker.bootstrap, "-P", "-t", "orders", lines=["first"])
        broker.restart()
        assert kcat(broker.bootstrap, *"-G shop -o beginning -c 1 orders".split()) == ["first"]


@cases.tag("impatient")
def test_three_nodes_start_and_restart_one_at_a_time():
    log_check.forbid_warnings()
    with Cluster(3) as cluster:
        cluster.create_topic("orders", partitions=3)
        for node in cluster:
            cluster.restart(node)
            cluster.wait_brokers(3)
            for partition in range(3):
                cluster.produce("orders", partition, batch([b"order"]))


if __name__ == "__main__":
    cases.main("cluster", globals())
