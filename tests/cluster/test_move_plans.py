#!/usr/bin/env python3
"""A reassignment plan ends as planned, or reports the entries that it rejects."""

import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
import metrics
from client import NONE, batch, wait_for
from cluster import Cluster
from faulty import Faulty
from format_level import level_of
from separate_roles import SeparateRoles
from test_moves import INVALID_ASSIGNMENT, reassign, values, wait_moved


def layout(cluster):
    (topic,) = cluster.metadata(1, ["t"])["topics"]
    return {one["partitionIndex"]: one["replicaNodes"] for one in topic["partitions"]}


def run_step(cluster, step):
    errors = reassign(cluster, "t", step)
    wait_moved(cluster)
    return set(errors.values())


def test_a_wide_topic_moves_in_steps():
    with Cluster(3, voters=1) as cluster:
        cluster.create_topic("t", 66, 1)
        with cluster.connect() as client:
            more = {"name": "t", "count": 68, "assignments": None}
            client.call("CreatePartitions", 3, topics=[more], timeoutMs=30000)
        cluster.wait_led("t", 68)
        cluster.produce("t", 67, batch([b"x"]))
        plan = layout(cluster)
        for step in ({p: [2] for p in range(20)}, {p: [3] for p in range(64, 68)}):
            assert run_step(cluster, step) == {NONE}
            plan |= step
        assert layout(cluster) == plan
        assert values(cluster, "t", 67) == [b"x"]


def test_a_step_does_not_undo_another_in_a_shared_group():
    with Cluster(3, {"ottla.topic.partition.groups": 1}, voters=1) as cluster:
        wait_for("format level 7", lambda: level_of(cluster, 1) >= 7)
        cluster.create_on("t", [1], [1], [1])
        assert run_step(cluster, {0: [2]}) == {NONE}
        assert "also moves 2 partition(s)" in cluster[1].log_tail(200)
        cluster.restart(1)
        cluster.wait_brokers(3)
        assert run_step(cluster, {1: [3], 2: [3]}) == {INVALID_ASSIGNMENT}
        assert run_step(cluster, {1: [2]}) == {NONE}
        assert layout(cluster) == {0: [2], 1: [2], 2: [2]}

        # A second plan, in another order.
        assert run_step(cluster, {1: [3]}) == {NONE}
        assert run_step(cluster, {0: [1]}) == {INVALID_ASSIGNMENT}
        assert run_step(cluster, {0: [1], 1: [1]}) == {NONE}

        twice = [
            {"name": "t", "partitions": [{"partitionIndex": p, "replicas": [2 + p]}]}
            for p in (0, 1)
        ]
        with cluster.connect() as client:
            response = client.call("AlterPartitionReassignments", 0, topics=twice)
        errors = [one["partitions"][0]["errorCode"] for one in response["responses"]]
        assert errors == [NONE, INVALID_ASSIGNMENT]


@cases.tag("ci", "impatient")
def test_the_reports_of_all_shards_share_metadata_commits():
    """Without that, each of the 32 shards needs a commit of its own."""
    shards = {node: {"ottla.shards": 32} for node in (2, 3)}
    with SeparateRoles(1, 2, each=shards, kind=Faulty) as cluster:
        cluster.create_on("t", *[[2]] * 40)
        cluster[1].fault("DELAY 400")
        before = metrics.Scrape(cluster[1]).total("ottla_journal_writes_total")
        assert run_step(cluster, {p: [3] for p in range(40)}) == {NONE}
        assert metrics.Scrape(cluster[1]).total("ottla_journal_writes_total") - before < 24
        cluster[1].heal()


if __name__ == "__main__":
    cases.main("cluster", globals())
