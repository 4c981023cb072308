#!/usr/bin/env python3
"""Topic keys that a release does not know are rejected until every node is upgraded."""

import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
import releases
from client import NONE, wait_for
from cluster import Cluster
from format_level import FORMAT_LEVEL, level_of

TAGS = {"*": "slow"}

KEYS = {  # with their format levels
    "confluent.value.schema.validation": 6,
    "ottla.consumption.archive.enable": 6,
    "ottla.deletion.protection.enable": 7,
    "ottla.leader.racks": 9,
    "ottla.read.only": 7,
    "ottla.retention.groups": 7,
}


def upgrade(cluster, node):
    cluster.stop(node)
    cluster[node].binary = None
    cluster.start(node)


def attempts(cluster, prefix):
    with cluster.connect(1) as client:
        for key, level in KEYS.items():
            setting = {"name": key, "value": "true"}
            name = prefix + key
            topic = {"name": name, "numPartitions": 1, "replicationFactor": 1, "configs": [setting]}
            created = client.call("CreateTopics", 7, topics=[topic], timeoutMs=30000)
            yield level, created["topics"][0]
            change = {"resourceType": 2, "resourceName": "t", "configs": [setting]}
            altered = client.call("IncrementalAlterConfigs", 1, resources=[change])
            yield level, altered["responses"][0]


def rolling_upgrade(release):
    cluster = Cluster(2, voters=1)
    for node in cluster:
        cluster[node].binary = release
    with cluster:
        cluster.create_on("t", [1])
        upgrade(cluster, 1)
        cluster.wait_brokers(2)
        for level, result in attempts(cluster, "mixed."):
            if release.level < level:
                assert f"format level {level}" in result["errorMessage"], result
            else:
                assert result["errorCode"] == NONE, result
        upgrade(cluster, 2)
        wait_for("the format level", lambda: level_of(cluster, 1) == FORMAT_LEVEL, 60)
        assert {result["errorCode"] for _, result in attempts(cluster, "upgraded.")} == {NONE}


if __name__ == "__main__":
    cases.main("upgrade", {**globals(), **releases.for_later(a_rolling_upgrade=rolling_upgrade)})
