#!/usr/bin/env python3
"""The share APIs are rejected until every node can store share state."""

import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
import releases
from client import NONE, wait_for
from cluster import Cluster
from share import ACCEPT, DEADLINE_S, SETTINGS, STATE, Queue

UNSUPPORTED_VERSION = 35


def upgrade(cluster, node):
    cluster.stop(node)
    cluster[node].binary = None
    cluster[node].overrides.update(SETTINGS)
    cluster.start(node)


def find_coordinator(cluster):
    keys = ["g:AAAAAAAAAAAAAAAAAAAAAQ:0"]
    with cluster.connect(1) as client:
        response = client.call("FindCoordinator", 6, keyType=2, coordinatorKeys=keys)
    return response["coordinators"][0]["errorCode"]


def rolling_upgrade(release):
    cluster = Cluster(2, voters=1)
    for node in cluster:
        cluster[node].binary = release
    with cluster:
        cluster.create_on("t", [1])
        queue = Queue(cluster, "t")
        queue.produce(1)
        upgrade(cluster, 1)
        with queue.member(node=1) as member:
            assert member.fetch()["errorCode"] == member.acknowledge() == UNSUPPORTED_VERSION
            topics = [{"topicId": queue.id, "partitions": [{"partition": 0}]}]
            state = member.client.call("InitializeShareGroupState", 0, groupId="g", topics=topics)
            assert state["results"][0]["partitions"][0]["errorCode"] == UNSUPPORTED_VERSION
        assert find_coordinator(cluster) != NONE
        assert STATE not in [topic["name"] for topic in cluster.metadata(1)["topics"]]
        upgrade(cluster, 2)
        wait_for("a share coordinator", lambda: find_coordinator(cluster) == NONE, DEADLINE_S)
        queue.initialize(0)
        with queue.member(node=1) as member:
            assert member.take() == [(0, 0, 1)]
            assert member.acknowledge((0, 0, ACCEPT)) == NONE


if __name__ == "__main__":
    cases.main("upgrade", {**globals(), **releases.for_first(a_rolling_upgrade=rolling_upgrade)})
