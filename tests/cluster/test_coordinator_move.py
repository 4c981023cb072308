#!/usr/bin/env python3
"""An OffsetFetch that follows a SyncGroup succeeds although the coordinator has moved since."""

import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
from client import NONE, wait_for
from cluster import Cluster

NOT_COORDINATOR = 16
OFFSETS = "__consumer_offsets"
TOPICS = [{"name": "t", "partitionIndexes": [0]}]


def fetch(client, version):
    """(error, committed offset or None)"""
    if version < 8:
        group = client.call("OffsetFetch", version, groupId="g", topics=TOPICS)
    else:
        groups = [{"groupId": "g", "topics": TOPICS}]
        (group,) = client.call("OffsetFetch", version, groups=groups)["groups"]
    error = group["errorCode"]
    return error, None if error else group["topics"][0]["partitions"][0]["committedOffset"]


def test_offset_fetch_is_forwarded_for_a_member_that_synced_here():
    settings = {"offsets.topic.num.partitions": 1, "group.initial.rebalance.delay.ms": 0}
    with Cluster(3, settings) as cluster:
        cluster.create_topic("t")
        with cluster.connect() as client:
            client.wait_coordinator("g")
        old = cluster.wait_leader(OFFSETS)
        new = old % 3 + 1
        with cluster.connect(old) as member, cluster.connect(old) as other:
            wait_for("the group is loaded", lambda: fetch(member, 7) == (NONE, -1))
            _, generation, member_id = member.join("g", session_ms=60000)
            assert member.sync("g", generation, member_id) == NONE
            assert member.commit("g", {("t", 0): 7}, generation, member_id) == {("t", 0): NONE}
            cluster.give_lead(OFFSETS, 0, new)
            with cluster.connect(new) as moved:
                wait_for("the new coordinator", lambda: fetch(moved, 7) == (NONE, 7))
                assert moved.commit("g", {("t", 0): 8}, generation, member_id) == {("t", 0): NONE}
            for version in (2, 7, 8, 9):
                assert fetch(member, version) == (NONE, 8), version
                assert fetch(other, version) == (NOT_COORDINATOR, None), version


if __name__ == "__main__":
    cases.main("cluster", globals())
