#!/usr/bin/env python3
"""Transactions on a cluster, request by request, with a fault at a chosen point of the protocol."""

import contextlib
import os
import socket
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
import wire
from client import NONE, TRANSACTION_KEY, produce_one, wait_for
from cluster import Cluster

STATE = "__transaction_state"
OFFSETS = "__consumer_offsets"
SETTINGS = {
    "transaction.state.log.num.partitions": 1,
    "offsets.topic.num.partitions": 1,
    "auto.leader.rebalance.enable": "false",
}
TRANSACTIONAL, CONTROL = 0x10, 0x20
RETRIABLE = {3, 6, 14, 15, 16, 19, 20, 51}
NOT_AVAILABLE, INVALID_EPOCH, INVALID_MAPPING, CONCURRENT = 15, 47, 49, 51
UNSTABLE, FENCED, NOT_FOUND = 88, 90, 105


def ask(cluster, topic, partition, call, error="errorCode"):
    """Gives up before a transaction's timeout could end the wait."""
    return cluster.ask_leader(topic, partition, call, RETRIABLE, error, timeout_s=30)


class Producer:
    """A transactional producer of transaction version 1 or 2."""

    def __init__(self, cluster, name="app", version=2, timeout_ms=60000):
        self.cluster, self.name, self.version = cluster, name, version
        self.sequences = {}
        response = self.to_coordinator(
            "InitProducerId", 4, transactionalId=name, transactionTimeoutMs=timeout_ms
        )
        assert response["errorCode"] == NONE, response
        self.identity = {key: response[key] for key in ("producerId", "producerEpoch")}

    def to_coordinator(self, api, version, **fields):
        return ask(self.cluster, STATE, 0, lambda client: client.call(api, version, **fields))

    def add(self, topic, partition):
        def call(client):
            response = client.call(
                "AddPartitionsToTxn",
                3,
                v3AndBelowTransactionalId=self.name,
                v3AndBelowProducerId=self.identity["producerId"],
                v3AndBelowProducerEpoch=self.identity["producerEpoch"],
                v3AndBelowTopics=[{"name": topic, "partitions": [partition]}],
            )
            return response["resultsByTopicV3AndBelow"][0]["resultsByPartition"][0]

        found = ask(self.cluster, STATE, 0, call, "partitionErrorCode")
        assert found["partitionErrorCode"] == NONE, found

    def send(self, topic, partition, value):
        """Returns the error code."""
        if self.version == 1:
            self.add(topic, partition)
        sequence = self.sequences.get((topic, partition), 0)
        producer = (*self.identity.values(), sequence)
        records = wire.seal(wire.record(0, value, None, 0, ()), [0], 1, producer, TRANSACTIONAL)
        fields = {"transactionalId": self.name, "timeoutMs": 5000}

        def call(client):
            return produce_one(client, 10 + self.version, topic, records, partition, **fields)

        error = ask(self.cluster, topic, partition, call)["errorCode"]
        self.sequences[topic, partition] = sequence + (error == NONE)
        return error

    def send_offset(self, group, topic, offset):
        fields = {"transactionalId": self.name, "groupId": group, **self.identity}
        if self.version == 1:
            assert self.to_coordinator("AddOffsetsToTxn", 3, **fields)["errorCode"] == NONE
        topics = [{"name": topic, "partitions": [{"partitionIndex": 0, "committedOffset": offset}]}]

        def call(client):
            response = client.call("TxnOffsetCommit", 3 + self.version, topics=topics, **fields)
            return response["topics"][0]["partitions"][0]

        assert ask(self.cluster, OFFSETS, 0, call)["errorCode"] == NONE

    def end(self, commit):
        """Returns the error code."""
        response = self.to_coordinator(
            "EndTxn", 3 + self.version, transactionalId=self.name, committed=commit, **self.identity
        )
        if self.version == 2 and response["errorCode"] == NONE:
            self.identity = {key: response[key] for key in self.identity}
            self.sequences = {}
        return response["errorCode"]


@contextlib.contextmanager
def started(count=3, **settings):
    with Cluster(count, {**SETTINGS, **settings}) as cluster:
        with cluster.connect() as client:
            client.wait_coordinator("k")
            client.wait_coordinator("k", TRANSACTION_KEY)
        yield cluster


def describe(cluster, name="app"):
    def call(client):
        return client.call("DescribeTransactions", 0, transactionalIds=[name])["transactionStates"][
            0
        ]

    return ask(cluster, STATE, 0, call)


def wait_state(cluster, state, name="app"):
    wait_for(f"the state {state}", lambda: describe(cluster, name)["transactionState"] == state)


def read_committed(cluster, topic, partition=0):
    """(the values that a consumer gets, whether no transaction is open)"""

    def call(client):
        return client.fetch_to_end(topic, partition, committed=True)

    found = ask(cluster, topic, partition, call)
    assert found["errorCode"] == NONE, found
    aborted = {(one["producerId"], one["firstOffset"]) for one in found["abortedTransactions"]}
    values, skipped = [], set()
    for batch in wire.read_batches(found["records"]):
        if (batch["producer_id"], batch["base_offset"]) in aborted:
            skipped.add(batch["producer_id"])
        if batch["attributes"] & CONTROL:
            skipped.discard(batch["producer_id"])
        elif batch["producer_id"] not in skipped:
            values += [record["value"] for record in batch["records"]]
    return values, found["lastStableOffset"] == found["highWatermark"]


def stable_offset(cluster, group, topic):
    """(error, offset)"""

    def call(client):
        topics = [{"name": topic, "partitionIndexes": [0]}]
        return client.call("OffsetFetch", 7, groupId=group, topics=topics, requireStable=True)

    found = ask(cluster, OFFSETS, 0, call)["topics"][0]["partitions"][0]
    return found["errorCode"], found["committedOffset"]


@cases.tag("impatient")
def test_a_decided_transaction_is_finished_by_the_next_coordinator():
    for version in (1, 2):
        with started() as cluster:
            coordinator = cluster.wait_leader(STATE)
            away = coordinator % 3 + 1
            cluster.create_on("near", [1, 2, 3])
            cluster.create_on("far", [away])
            producer = Producer(cluster, version=version)
            assert producer.send("near", 0, b"n") == NONE
            assert producer.send("far", 0, b"f") == NONE
            cluster.kill(away)
            assert producer.end(commit=True) == NONE
            assert describe(cluster)["transactionState"] == "PrepareCommit"
            with cluster.connect(coordinator) as client:
                response = client.call(
                    "InitProducerId", 4, transactionalId="app", transactionTimeoutMs=1000
                )
            assert response["errorCode"] == CONCURRENT
            cluster.kill(coordinator)
            cluster.start(away)
            wait_state(cluster, "CompleteCommit")
            assert read_committed(cluster, "near") == ([b"n"], True)
            assert read_committed(cluster, "far") == ([b"f"], True)
            assert producer.send("far", 0, b"again") == NONE


def test_an_open_transaction_outlives_the_death_of_every_node():
    for version in (1, 2):
        with started() as cluster:
            cluster.create_topic("t")
            producer = Producer(cluster, version=version)
            assert producer.send("t", 0, b"aborted") == NONE
            producer.send_offset("g", "t", 3)
            assert producer.end(commit=False) == NONE
            assert producer.send("t", 0, b"before") == NONE
            producer.send_offset("g", "t", 7)
            for node in cluster:
                cluster.kill(node)
            cluster.start_all()
            assert read_committed(cluster, "t") == ([], False)
            assert stable_offset(cluster, "g", "t") == (UNSTABLE, -1)
            assert producer.send("t", 0, b"after") == NONE
            assert producer.end(commit=True) == NONE
            wait_state(cluster, "CompleteCommit")
            assert read_committed(cluster, "t") == ([b"before", b"after"], True)
            assert stable_offset(cluster, "g", "t") == (NONE, 7)
            cluster.kill(cluster.wait_leader(OFFSETS))
            assert stable_offset(cluster, "g", "t") == (NONE, 7)


def test_the_next_coordinator_times_a_transaction_out():
    with started() as cluster:
        cluster.create_topic("t")
        producer = Producer(cluster, timeout_ms=3000)
        assert producer.send("t", 0, b"late") == NONE
        cluster.kill(cluster.wait_leader(STATE))
        wait_state(cluster, "CompleteAbort")
        assert read_committed(cluster, "t") == ([], True)
        assert producer.send("t", 0, b"later") == INVALID_EPOCH
        assert producer.end(commit=True) == FENCED
        assert producer.end(commit=False) == NONE
        assert producer.send("t", 0, b"next") == NONE
        assert producer.end(commit=True) == NONE


def move(cluster, topic, replicas):
    assert cluster.reassign(topic, replicas) == NONE
    cluster.wait_replicas(topic, replicas)


def test_reassignment_carries_open_and_aborted_transactions():
    with started(**{"transaction.state.log.replication.factor": 1}) as cluster:
        cluster.create_on("t", [1])
        producer = Producer(cluster)
        for value, commit in ((b"one", True), (b"aborted", False)):
            assert producer.send("t", 0, value) == NONE
            assert producer.end(commit) == NONE
        assert producer.send("t", 0, b"two") == NONE
        move(cluster, "t", [2])
        move(cluster, STATE, [cluster.wait_leader(STATE) % 3 + 1])
        assert read_committed(cluster, "t") == ([b"one"], False)
        assert producer.send("t", 0, b"three") == NONE
        assert producer.end(commit=True) == NONE
        wait_state(cluster, "CompleteCommit")
        assert read_committed(cluster, "t") == ([b"one", b"two", b"three"], True)


def test_a_deleted_topic_does_not_hold_a_transaction():
    with started() as cluster:
        cluster.create_topic("kept")
        cluster.create_topic("deleted")
        producer = Producer(cluster)
        assert producer.send("kept", 0, b"k") == NONE
        assert producer.send("deleted", 0, b"d") == NONE
        with cluster.connect(cluster.wait_leader(STATE)) as client:
            client.delete_topics(["deleted"])
        assert producer.end(commit=True) == NONE
        wait_state(cluster, "CompleteCommit")
        assert read_committed(cluster, "kept") == ([b"k"], True)


@cases.tag("impatient")
def test_an_abandoned_end_does_not_end_the_next_transaction():
    """Version 1. The broker is paused so that it gets the request together with the close."""
    with started(1) as cluster:
        cluster.create_topic("t", partitions=2)
        producer = Producer(cluster, version=1)
        with cluster.connect() as earlier:
            assert producer.send("t", 0, b"aborted") == NONE
            assert producer.end(commit=False) == NONE  # the retry, which overtakes the request
            assert producer.send("t", 0, b"first") == NONE
            cluster.pause(1)
            earlier.send("EndTxn", 3, transactionalId="app", committed=False, **producer.identity)
            earlier.socket.shutdown(socket.SHUT_WR)
            cluster.resume(1)
            response = earlier.socket.recv(100)
        assert producer.send("t", 1, b"second") == NONE
        assert producer.end(commit=True) == NONE
        wait_state(cluster, "CompleteCommit")
        found = [read_committed(cluster, "t", partition) for partition in (0, 1)]
        assert (found, response) == ([([b"first"], True), ([b"second"], True)], b""), found


def test_transactional_ids_are_bounded_and_expire():
    settings = {"ottla.transactional.ids.max": 2, "transactional.id.expiration.ms": 5000}
    with started(1, **settings) as cluster:
        cluster.create_topic("t")
        busy, idle = Producer(cluster, "busy"), Producer(cluster, "idle")
        assert busy.send("t", 0, b"b") == NONE
        new = Producer(cluster, "new")
        assert idle.send("t", 0, b"i") == INVALID_MAPPING
        assert "ottla.transactional.ids.max" in cluster[1].log_tail()
        assert new.send("t", 0, b"n") == NONE
        with cluster.connect() as client:
            response = client.call(
                "InitProducerId", 4, transactionalId="third", transactionTimeoutMs=1000
            )
        assert response["errorCode"] == NOT_AVAILABLE
        assert new.end(commit=True) == NONE
        wait_for("the expiry", lambda: describe(cluster, "new")["errorCode"] == NOT_FOUND)
        cluster.restart(1)
        assert describe(cluster, "new")["errorCode"] == NOT_FOUND
        assert describe(cluster, "busy")["transactionState"] == "Ongoing"


if __name__ == "__main__":
    cases.main("cluster", globals())
