#!/usr/bin/env python3
"""A new topic never sees the offsets of a deleted one of its name, and never loses its own."""

import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import bulk
import cases
import metrics
import stale_metadata
from client import NONE, until
from separate_roles import SeparateRoles

COORDINATOR_LOAD_IN_PROGRESS = 14
OFFSETS = "__consumer_offsets"
SETTINGS = stale_metadata.SETTINGS | {"offsets.topic.num.partitions": 1, "min.insync.replicas": 1}


def fetch(cluster, node, topic):
    """(error, offset) of group g."""
    wanted = [{"groupId": "g", "topics": [{"name": topic, "partitionIndexes": [0]}]}]
    with cluster.connect(node) as client:
        group = client.call("OffsetFetch", 8, groups=wanted)["groups"][0]
    offsets = [one["committedOffset"] for t in group["topics"] for one in t["partitions"]]
    return group["errorCode"], offsets[0] if offsets else None


def served_offset(cluster, node, topic):
    def attempt():
        error, offset = fetch(cluster, node, topic)
        return error == NONE and [offset]

    return until("an offset", attempt)[0]


def recreate(cluster, topic, replicas):
    with cluster.connect(replicas[0]) as client:
        assert client.delete_topics([topic]) == {topic: NONE}
        plan = [{"partitionIndex": 0, "brokerIds": replicas}]
        new = {"name": topic, "numPartitions": -1, "replicationFactor": -1, "assignments": plan}
        response = client.call("CreateTopics", 7, topics=[new], timeoutMs=30_000)
    assert response["topics"][0]["errorCode"] == NONE, response


def start_with_offsets(cluster):
    for topic in ("again", "kept"):
        cluster.create_on(topic, list(cluster.broker_ids))
        bulk.commit_all(cluster, ["g"], topic, 7)
    return cluster.wait_leader(OFFSETS)


def test_a_deletion_while_the_coordinator_is_down_removes_the_offsets():
    with SeparateRoles(1, 2, SETTINGS | {"offsets.topic.replication.factor": 1}) as cluster:
        coordinator = start_with_offsets(cluster)
        cluster.kill(coordinator)
        recreate(cluster, "again", cluster.running())
        cluster.start(coordinator)
        until(
            "the new topic",
            lambda: (
                cluster.partition(coordinator, "again", 0)["replicaNodes"]
                == [node for node in cluster.broker_ids if node != coordinator]
            ),
        )
        cluster.restart(coordinator)  # it may have seen the deletion as an event
        assert served_offset(cluster, coordinator, "again") == -1
        assert served_offset(cluster, coordinator, "kept") == 7

        def stored(topic):
            scrape = metrics.Scrape(cluster[coordinator])
            return len(scrape.values("kafka_consumergroup_current_offset", topic=topic))

        until("the tombstone", lambda: (stored("again"), stored("kept")) == (0, 1))


def test_a_new_topic_inherits_no_offset_without_a_topic_id():
    """Kafka's record for a commit with a retention time has no id."""

    def commit(topic, offset):
        topics = [{"name": topic, "partitions": [{"committedOffset": offset}]}]
        with cluster.connect(coordinator) as client:
            client.call("OffsetCommit", 2, groupId="g", retentionTimeMs=10**7, topics=topics)
        assert served_offset(cluster, coordinator, topic) == offset

    with SeparateRoles(1, 2, SETTINGS | {"offsets.topic.replication.factor": 1}) as cluster:
        coordinator = start_with_offsets(cluster)
        for topic in ("again", "kept"):
            commit(topic, 8)
        cluster.kill(coordinator)
        others = cluster.running()
        recreate(cluster, "again", others)
        cluster.start(coordinator)
        cluster.wait_replicas("again", others, [coordinator])
        cluster.restart(coordinator)
        assert served_offset(cluster, coordinator, "again") == -1
        commit("again", 1)
        cluster.restart(coordinator)
        assert [served_offset(cluster, coordinator, one) for one in ("again", "kept")] == [1, 8]


@cases.tag("impatient")
def test_a_coordinator_with_older_metadata_keeps_the_offsets_of_the_new_topic():
    with SeparateRoles(1, 3, SETTINGS) as cluster:
        start_with_offsets(cluster)
        cluster.give_lead(OFFSETS, 0, 4)
        stale_metadata.pause(cluster, [4])
        recreate(cluster, "again", [2, 3])

        def commit():
            topics = [
                {"name": "again", "partitions": [{"partitionIndex": 0, "committedOffset": 1}]}
            ]
            with cluster.connect(cluster.wait_leader(OFFSETS, 0, 4, [2, 3])) as client:
                response = client.call("OffsetCommit", 8, groupId="g", topics=topics)
            return response["topics"][0]["partitions"][0]["errorCode"] == NONE

        until("the commit", commit)
        cluster.kill(stale_metadata.CONTROLLER)
        cluster.resume(4)

        def has_stale_leader():
            with cluster.connect(2) as client:
                client.call("ElectLeaders", 2, electionType=0, timeoutMs=1000, topicPartitions=None)
            return cluster.partition(4, OFFSETS, 0)["leaderId"] == 4

        until("node 4 to lead", has_stale_leader)
        assert cluster.partition(4, "again", 0)["replicaNodes"] == [2, 3, 4]
        assert served_offset(cluster, 4, "kept") == 7
        assert fetch(cluster, 4, "again")[0] == COORDINATOR_LOAD_IN_PROGRESS
        cluster.start(stale_metadata.CONTROLLER, wait=False)
        assert served_offset(cluster, 4, "again") == 1
        cluster.give_lead(OFFSETS, 0, 2)
        assert served_offset(cluster, 2, "again") == 1


if __name__ == "__main__":
    cases.main("cluster", globals())
