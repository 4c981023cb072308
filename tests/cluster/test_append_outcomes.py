#!/usr/bin/env python3
"""A leader that is deposed with pending appends gives each API an error of that API."""

import os
import sys
from contextlib import ExitStack

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
from client import NONE, NOT_LEADER, batch, wait_for
from cluster import Cluster

TIMED_OUT, NOT_ENOUGH_REPLICAS_AFTER_APPEND = 7, 20
SETTINGS = {"ottla.node.silent.ms": 3000, "auto.leader.rebalance.enable": "false"}


def first_error(value):
    """The first error code in a response."""
    if isinstance(value, dict):
        return value.get("errorCode") or first_error(list(value.values()))
    return next(filter(None, map(first_error, value)), NONE) if isinstance(value, list) else NONE


@cases.tag("ci")
def test_a_leader_loses_its_majority():
    records = [{"name": "t", "partitionData": [{"index": 0, "records": batch([b"v"])}]}]
    offsets = [{"name": "t", "partitions": [{"partitionIndex": 0, "offset": 0}]}]
    topics = [{"name": "new", "numPartitions": 1, "replicationFactor": 1}]
    markers = [{"producerId": 1, "topics": [{"name": "t", "partitionIndexes": [0]}]}]
    requests = {
        "Produce": (7, {"acks": -1, "timeoutMs": 60000, "topicData": records}),
        "DeleteRecords": (1, {"timeoutMs": 60000, "topics": offsets}),
        "CreateTopics": (5, {"timeoutMs": 60000, "topics": topics}),
        "WriteTxnMarkers": (1, {"markers": markers}),
    }
    with Cluster(2, SETTINGS) as cluster, ExitStack() as stack:
        leader = wait_for("the controller", lambda: max(cluster.metadata_leader(), 0))
        follower = 3 - leader
        cluster.create_on("t", [leader, follower])
        cluster.give_lead("t", 0, leader)
        clients = {api: stack.enter_context(cluster.connect(leader, 90)) for api in requests}
        cluster.pause(follower)
        for api, (version, fields) in requests.items():
            clients[api].send(api, version, **fields)
        errors = {api: first_error(clients[api].receive(api, requests[api][0])) for api in requests}
        assert errors == {
            "Produce": NOT_ENOUGH_REPLICAS_AFTER_APPEND,
            "DeleteRecords": NOT_LEADER,
            "CreateTopics": TIMED_OUT,
            "WriteTxnMarkers": NOT_LEADER,
        }, errors
        for node in cluster:
            cluster.kill(node)


if __name__ == "__main__":
    cases.main("cluster", globals())
