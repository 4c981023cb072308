#!/usr/bin/env python3
"""Keys in the file of a controller-only node that Kafka applies to the whole cluster."""

import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
from client import batch, wait_equal, wait_log
from cluster import Cluster
from separate_roles import SeparateRoles

KEY = "min.insync.replicas"
TOPIC, NOT_ENOUGH_REPLICAS, DYNAMIC_DEFAULT, STATIC, DEFAULT = 2, 19, 3, 4, 5


def described(cluster, node):
    with cluster.connect(node) as client:
        (row,) = client.describe_configs(TOPIC, "t", [KEY])["configs"]
    return row["value"], row["configSource"]


def test_min_isr_becomes_the_default_of_a_new_cluster():
    with SeparateRoles(1, 2, each={1: {KEY: 2}, 3: {KEY: 1}}) as cluster:
        with cluster.connect() as client:
            wanted = [{"name": "t", "numPartitions": 1, "replicationFactor": 2}]
            (created,) = client.call("CreateTopics", 7, topics=wanted, timeoutMs=60000)["topics"]
        rows = {row["name"]: (row["value"], row["configSource"]) for row in created["configs"]}
        cluster.wait_led("t", 1)
        assert rows[KEY] == described(cluster, 2) == described(cluster, 3) == ("2", DYNAMIC_DEFAULT)
        wait_log(cluster[3], f"{KEY}=1 has no effect: the dynamic default of the cluster is 2")
        cluster.stop(3)
        with cluster.connect(cluster.wait_leader("t")) as client:
            wait_equal(
                "a write", lambda: client.produce("t", 0, batch([b"x"]))[0], NOT_ENOUGH_REPLICAS
            )
        assert KEY not in cluster[1].log() + cluster[2].log()


def test_a_later_min_isr_and_the_brokers_keys_are_reported():
    with SeparateRoles(1, 1) as cluster:
        cluster.create_topic("t", 1, 1)
        cluster[1].overrides |= {KEY: 2, "auto.leader.rebalance.enable": "false"}
        cluster.restart(1)
        wait_log(cluster[1], f"{KEY}=2 has no effect: a controller's value applies only to a new")
        assert "unless they set them too: auto.leader.rebalance.enable\n" in cluster[1].log()
        assert described(cluster, 2) == ("1", DEFAULT)


def test_a_min_isr_of_one_leaves_the_brokers_value():
    with SeparateRoles(1, 1, each={1: {KEY: 1}, 2: {KEY: 2}}) as cluster:
        cluster.create_topic("t", 1, 1)
        assert described(cluster, 2) == ("2", STATIC)


def test_min_isr_stays_static_on_nodes_with_both_roles():
    with Cluster(3, {KEY: 2}) as cluster:
        cluster.create_topic("t")
        assert described(cluster, 1) == ("2", STATIC)


if __name__ == "__main__":
    cases.main("cluster", globals())
