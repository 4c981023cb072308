#!/usr/bin/env python3
"""The share coordinator, through FindCoordinator and the APIs 83 to 87."""

import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
import wire
from client import NONE, wait_for
from cluster import log_bytes
from share import (
    ACKNOWLEDGED,
    ARCHIVED,
    AVAILABLE,
    DEADLINE_S,
    FENCED_LEADER,
    FENCED_STATE,
    INVALID_REQUEST,
    STATE,
    UNKNOWN_PARTITION,
    Queue,
    started,
)

FIELDS = ("firstOffset", "lastOffset", "deliveryState", "deliveryCount")


def write(queue, start, batches=(), **epochs):
    fields = {"stateEpoch": 1, "leaderEpoch": 5, "startOffset": start, **epochs}
    fields["stateBatches"] = [dict(zip(FIELDS, batch, strict=True)) for batch in batches]
    return queue.state_call("WriteShareGroupState", 1, **fields)["errorCode"]


def read(queue, epoch=5):
    result = queue.state_call("ReadShareGroupState", 0, leaderEpoch=epoch)
    batches = [tuple(batch[field] for field in FIELDS) for batch in result["stateBatches"]]
    return result["errorCode"] or (result["startOffset"], batches)


def test_writes_merge_and_survive_a_failover():
    with started(3) as cluster:
        queue = Queue.create(cluster, "t", start=-1)
        assert read(queue) == (-1, [])
        assert write(queue, 10, [(20, 29, ACKNOWLEDGED, 1), (5, 24, AVAILABLE, 1)]) == NONE
        assert write(queue, 0, [(12, 13, ARCHIVED, 2), (28, 31, AVAILABLE, 1)]) == NONE
        merged = [
            (10, 11, AVAILABLE, 1),
            (12, 13, ARCHIVED, 2),
            (14, 19, AVAILABLE, 1),
            (20, 29, ACKNOWLEDGED, 1),
            (30, 31, AVAILABLE, 1),
        ]
        assert read(queue) == (10, merged)
        cluster.kill(cluster.wait_leader(STATE))
        assert read(queue, epoch=4) == FENCED_LEADER
        assert read(queue) == (10, merged)


def test_epochs_fence_and_bad_requests_change_nothing():
    with started() as cluster:
        queue = Queue.create(cluster, "t", start=3)
        assert read(queue, epoch=6) == (3, [])
        assert write(queue, 4) == FENCED_LEADER
        assert write(queue, 4, leaderEpoch=6, stateEpoch=0) == FENCED_STATE
        for batch in ((9, 8, 0, 1), (-1, 8, 0, 1), (8, 9, 5, 1), (8, 2**63 - 1, 0, 1)):
            assert write(queue, 4, [batch], leaderEpoch=6) == INVALID_REQUEST
        assert read(queue, epoch=6) == (3, [])
        old = queue.state_call("InitializeShareGroupState", 0, stateEpoch=0, startOffset=0)
        assert old["errorCode"] == FENCED_STATE
        assert queue.summary(partition=1)["errorCode"] == UNKNOWN_PARTITION
        assert queue.summary(partition=-1)["errorCode"] == INVALID_REQUEST
        assert queue.state_call("DeleteShareGroupState", 0)["errorCode"] == NONE
        cluster.restart(1)
        assert (read(queue), write(queue, 4)) == (INVALID_REQUEST, INVALID_REQUEST)
        assert queue.summary()["startOffset"] == -1
        with cluster.connect() as client:
            assert client.call("ReadShareGroupState", 0, groupId="g", topics=[])["results"] == []
            keys = ["g", ":AAAAAAAAAAAAAAAAAAAAAQ:0", "g:id:0", "g:AAAAAAAAAAAAAAAAAAAAAQ:x"]
            found = client.call("FindCoordinator", 6, keyType=2, coordinatorKeys=keys)
        assert [one["errorCode"] for one in found["coordinators"]] == [INVALID_REQUEST] * len(keys)


def test_the_state_in_a_response_is_bounded():
    with started() as cluster, cluster.connect() as client:
        queue = Queue.create(cluster, "t")
        assert write(queue, 0, [(2 * i, 2 * i, ARCHIVED, 1) for i in range(5000)]) == NONE
        topics = [{"topicId": queue.id, "partitions": [{"partition": 0, "leaderEpoch": 5}] * 1000}]
        response = client.call("ReadShareGroupState", 0, groupId=queue.group, topics=topics)
        assert {one["errorCode"] for one in response["results"][0]["partitions"]} == {
            INVALID_REQUEST
        }
        assert len(read(queue)[1]) == 5000


def stored_values(cluster):
    """The values in the log of __share_group_state; None while the cleaner replaces a segment."""
    try:
        batches = wire.read_batches(log_bytes(cluster[1].data_dir, STATE, 0))
    except FileNotFoundError:
        return None
    return [record["value"] for batch in batches for record in batch["records"]]


def test_compaction_and_topic_deletion_bound_the_log():
    settings = {"share.coordinator.state.topic.segment.bytes": 2048, "log.cleaner.backoff.ms": 50}
    with started(settings=settings) as cluster:
        queue = Queue.create(cluster, "t")
        for offset in range(1, 201):
            assert write(queue, offset) == NONE
        cluster.restart(1)
        wait_for("compaction", lambda: 0 < len(stored_values(cluster) or ()) < 60, DEADLINE_S)
        assert read(queue) == (200, [])
        with cluster.connect() as client:
            assert client.delete_topics(["t"]) == {"t": NONE}
        wait_for("the tombstone", lambda: None in (stored_values(cluster) or ()), DEADLINE_S)


if __name__ == "__main__":
    cases.main("cluster", globals())
