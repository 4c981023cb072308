#!/usr/bin/env python3
"""Group configs in a cluster, and the warnings about the broker's group settings."""

import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
from client import NONE, wait_for
from cluster import Cluster
from format_level import finalized
from ottla import Broker

GROUP, GROUP_SOURCE = 32, 8
RESET, LIMIT = "share.auto.offset.reset", "share.delivery.count.limit"
TIMEOUT_S = 60


def own_values(cluster, node, group):
    with cluster.connect(node) as client:
        rows = client.describe_configs(GROUP, group)["configs"]
    return {row["name"]: row["value"] for row in rows if row["configSource"] == GROUP_SOURCE}


def await_values(cluster, group, expected):
    wait_for(
        f"{expected} on every node",
        lambda: all(own_values(cluster, node, group) == expected for node in cluster.running()),
        TIMEOUT_S,
    )


def alter(cluster, node, api, group, values, **fields):
    configs = [{"name": name, "value": value} for name, value in values.items()]
    resource = {"resourceType": GROUP, "resourceName": group, "configs": configs}
    with cluster.connect(node) as client:
        (result,) = client.call(api, 1, resources=[resource], **fields)["responses"]
    assert result["errorCode"] == NONE, result


def test_values_reach_every_node_and_survive_a_restart():
    with Cluster(3) as cluster:
        for node in cluster:
            wait_for("the features", lambda n=node: "share.version" in finalized(cluster, n)[0])
        alter(cluster, 1, "IncrementalAlterConfigs", "g", {RESET: "earliest"})
        alter(cluster, 2, "IncrementalAlterConfigs", "g", {LIMIT: "3"})
        alter(cluster, 2, "IncrementalAlterConfigs", "dry", {LIMIT: "3"}, validateOnly=True)
        alter(cluster, 3, "IncrementalAlterConfigs", "h", {LIMIT: "4"})
        await_values(cluster, "g", {RESET: "earliest", LIMIT: "3"})
        alter(cluster, 3, "AlterConfigs", "h", {RESET: "by_duration:PT1H"})
        for node in cluster:
            cluster.kill(node)
        cluster.start_all()
        await_values(cluster, "h", {RESET: "by_duration:PT1H"})
        await_values(cluster, "g", {RESET: "earliest", LIMIT: "3"})
        with cluster.connect(2) as client:
            listed = client.call("ListConfigResources", 1, resourceTypes=[GROUP])
        assert [one["resourceName"] for one in listed["configResources"]] == ["g", "h"], listed


def test_settings_that_kafka_rejects_are_warnings():
    settings = {
        "group.consumer.session.timeout.ms": 4000,
        "group.consumer.assignors": "com.example.Own,range",
    }
    with Broker(settings) as broker:
        log = broker.log()
    assert "must be at least 45000 (group.consumer.min.session.timeout.ms)" in log, log
    assert "must be greater than group.consumer.heartbeat.interval.ms" in log, log
    assert log.count("Ignoring the assignor") == log.count("assignor com.example.Own") == 1, log


if __name__ == "__main__":
    cases.main("cluster", globals())
