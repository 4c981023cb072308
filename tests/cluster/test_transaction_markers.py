#!/usr/bin/env python3
"""A partition rejects the markers of earlier epochs, and still gets those of open transactions."""

import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
import wire
from client import NONE, wait_equal
from cluster import Cluster
from kcat import kcat
from transactional import TransactionalProducer

FENCED_LEADER_EPOCH = 74
PARTITION = {"name": "t", "partitionIndexes": [0]}

wire.read_schema(f"{wire.SCHEMAS}/api-027-WriteTxnMarkers.schema", wire.MESSAGES, with_private=True)


def last_abort(cluster, producer):
    """A marker like the one that the coordinator has just written."""
    response = producer.client.call("DescribeProducers", 0, topics=[PARTITION])
    (state,) = response["topics"][0]["partitions"][0]["activeProducers"]
    marker = {key: state[key] for key in ("producerId", "producerEpoch", "coordinatorEpoch")}
    epoch = cluster.partition(1, "t", 0)["leaderEpoch"]
    return marker | {"markerNumber": 1, "topics": [PARTITION | {"leaderEpochs": [epoch]}]}


def test_a_new_leader_rejects_a_marker_of_the_earlier_epoch():
    with Cluster(1) as cluster:
        with cluster.connect() as client:
            client.create_topic("t")
            producer = TransactionalProducer(client, "p")
            producer.send("t", 0, [b"aborted"])
            producer.end(commit=False)
            late = last_abort(cluster, producer)
            producer.send("t", 0, [b"committed"])
        cluster.restart(1)
        with cluster.connect(cluster.wait_leader("t")) as producer.client:
            wait_equal("the coordinator", producer.state, "Ongoing")
            wait_equal("the leader", lambda: producer.client.list_offset("t", 0)[0], NONE)
            response = producer.client.call("WriteTxnMarkers", 2, markers=[late])
            producer.end(commit=True)
        assert kcat(cluster.bootstrap, "-C", "-t", "t", "-e", "-q") == ["committed"]
        (result,) = response["markers"][0]["topics"][0]["partitions"]
        assert result["errorCode"] == FENCED_LEADER_EPOCH, result


def test_a_coordinator_passes_a_later_epoch_that_a_partition_knows():
    with Cluster(1) as cluster, cluster.connect() as client:
        client.create_topic("t")
        producer = TransactionalProducer(client, "p")
        producer.send("t", 0, [b"aborted"])
        producer.end(commit=False)
        # As from a coordinator whose epoch an unclean election has since lost.
        marker = last_abort(cluster, producer) | {"coordinatorEpoch": 5000}
        response = client.call("WriteTxnMarkers", 2, markers=[marker])
        assert response["markers"][0]["topics"][0]["partitions"][0]["errorCode"] == NONE
        producer.send("t", 0, [b"committed"])
        producer.end(commit=True)
        assert kcat(cluster.bootstrap, "-C", "-t", "t", "-e", "-q") == ["committed"]


if __name__ == "__main__":
    cases.main("cluster", globals())
