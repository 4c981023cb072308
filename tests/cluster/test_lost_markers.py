#!/usr/bin/env python3
"""A transaction whose marker was lost with a tail does not end as the producer's next one does."""

import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
import volumes
from client import NONE, batch, produce_one
from commands import run_ottla
from steering import text, until
from test_lost_tails import lose_the_others
from transactional import TRANSACTIONAL, TransactionalProducer

TAGS = {"*": "slow"}
STATE = "__transaction_state"
OFFSETS = "__consumer_offsets"
UNSTABLE_OFFSET_COMMIT = 88
SETTINGS = {
    "transaction.state.log.num.partitions": 1,
    "transaction.state.log.replication.factor": 1,
    "transaction.state.log.min.isr": 1,
}

# The version of transactions, the steps that node 4 has, those that it lacks, those after its
# election, and whether each remaining record is committed. Steps are methods of Producer.
SCRIPTS = [
    (1, "put", "commit", "put abort", [True, False]),
    (1, "put", "abort", "put commit", [False, True]),
    (1, "put", "commit", "join abort", [True]),
    (1, "put", "abort", "join commit", [False]),
    (1, "put", "commit put commit", "restart put abort", [True, False]),
    (1, "put", "", "put commit", [True, True]),
    (1, "put commit put", "", "abort", [True, False]),
    (1, "put commit put", "", "restart", [True, False]),
    (2, "put", "commit put commit put abort", "put abort", [True, False]),
    (2, "put", "abort put commit", "put commit", [False, True]),
    (2, "put", "commit put", "abort", [True]),
    (2, "put", "", "put commit", [True, True]),
    # The limits: the coordinator no longer knows of the commit, or cannot tell the two apart.
    (1, "put abort put", "commit", "put commit", [False, False, True]),
    (2, "put", "commit put abort put commit", "put commit", [False, True]),
    (1, "put", "commit put", "abort", [False]),
]


class Producer(TransactionalProducer):
    def __init__(self, cluster, client, name, version):
        super().__init__(client, name)
        self.cluster, self.version, self.offsets = cluster, version, []

    def run(self, steps):
        for step in steps.split():
            getattr(self, step)()

    def restart(self):
        super().__init__(self.client, self.name)

    def join(self):
        until("the partition in the transaction", lambda: self.add("t", 0) == NONE)

    def put(self):
        if self.version == 1:
            self.join()
        sequence = self.sequences.get(self.epoch, 0)
        self.sequences[self.epoch] = sequence + 1
        data = batch([b"value"], (self.id, self.epoch), sequence, flags=TRANSACTIONAL)
        with self.cluster.connect(self.cluster.wait_leader("t")) as leader:
            result = produce_one(leader, 10 + self.version, "t", data, 0, transactionalId=self.name)
        assert result["errorCode"] == NONE, (self.name, result)
        self.offsets.append(result["baseOffset"])

    def commit(self, committed=True):
        own = {"transactionalId": self.name, "producerId": self.id, "producerEpoch": self.epoch}
        response = self.client.call("EndTxn", 3 + self.version, committed=committed, **own)
        assert response["errorCode"] == NONE, response
        self.epoch += self.version - 1
        until("the markers", lambda: self.state().startswith("Complete"))

    def abort(self):
        self.commit(False)

    def send_offset(self, group, offset):
        own = {"transactionalId": self.name, "producerId": self.id, "producerEpoch": self.epoch}
        topics = [{"name": "t", "partitions": [{"partitionIndex": 0, "committedOffset": offset}]}]
        with self.cluster.connect(self.cluster.wait_leader(OFFSETS)) as coordinator:

            def is_stored():
                response = coordinator.call(
                    "TxnOffsetCommit", 5, groupId=group, topics=topics, **own
                )
                return response["topics"][0]["partitions"][0]["errorCode"] == NONE

            until("the offset in the transaction", is_stored)


def check_scripts(restarts):
    with volumes.new_cluster(SETTINGS) as cluster, cluster.connect(1) as client:
        client.wait_coordinator("app", 1)
        cluster.reassign(STATE, [1])
        cluster.wait_replicas(STATE, [1])
        cluster.create_on("t", [2, 3, 4])
        runs = [(Producer(cluster, client, str(one), one[0]), *one[1:]) for one in SCRIPTS]
        for producer, kept, *_ in runs:
            producer.run(kept)
        volumes.wait_equal(cluster, volumes.write(cluster, b"last", 1))
        cluster.stop(4)
        for producer, kept, lost, *_ in runs:
            producer.run(lost)
            del producer.offsets[kept.count("put") :]
        lose_the_others(cluster)
        text(cluster, "cluster", "recover", "--accept-loss")
        volumes.write(cluster, b"new", 1)
        for node in restarts:
            cluster.restart(node)
        cluster.wait_leader(STATE)
        with cluster.connect(1) as again:
            TransactionalProducer(again, "loaded")
            for producer, _, _, after, _ in runs:
                producer.client = again
                producer.run(after)
        with cluster.connect(4) as reader:
            part = reader.fetch_to_end("t", 0, committed=True)
        assert part["lastStableOffset"] == part["highWatermark"], part
        aborted = {one["firstOffset"] for one in part["abortedTransactions"]}
        wrong = [
            producer.name
            for producer, *_, expected in runs
            if [offset not in aborted for offset in producer.offsets] != expected
        ]
        assert not wrong, wrong


def test_the_next_write_or_marker_restores_the_outcome():
    check_scripts(restarts=())


def test_a_later_leader_and_coordinator_restore_it_too():
    check_scripts(restarts=(1, 4))


def stable_offset(client, group):
    """(error, offset), or None while the coordinator loads."""
    topics = [{"name": "t", "partitionIndexes": [0]}]
    response = client.call("OffsetFetch", 7, groupId=group, topics=topics, requireStable=True)
    if response["errorCode"] != NONE:
        return None
    (part,) = response["topics"][0]["partitions"]
    return part["errorCode"], part["committedOffset"]


def test_an_operator_aborts_offsets_whose_marker_is_lost():
    """The application waits for its offsets before it writes, so it cannot end that transaction."""
    settings = {**SETTINGS, "offsets.topic.num.partitions": 1, "broker.session.timeout.ms": 9000}
    with volumes.new_cluster(settings) as cluster, cluster.connect(1) as client:
        client.wait_coordinator("app", 1)
        client.wait_coordinator("g")
        for topic, nodes in ((STATE, [1]), (OFFSETS, [2, 3, 4])):
            cluster.reassign(topic, nodes)
            cluster.wait_replicas(topic, nodes)
        cluster.create_on("t", [1])
        producer = Producer(cluster, client, "app", 2)
        producer.send_offset("g", 5)
        producer.commit()
        producer.send_offset("g", 7)
        volumes.wait_equal(cluster, [], topic=OFFSETS)
        cluster.stop(4)
        producer.commit()
        lose_the_others(cluster)
        text(cluster, "cluster", "recover", "--accept-loss")
        producer.restart()
        cluster.wait_brokers(2)  # find-hanging asks every listed broker
        with cluster.connect(4) as reader:
            assert until("a load", lambda: stable_offset(reader, "g"))[0] == UNSTABLE_OFFSET_COMMIT
            tool = ("kafka-transactions", "--bootstrap-server", f"127.0.0.1:{cluster[4].port}")
            find = ("find-hanging", "--topic", OFFSETS, "--max-transaction-timeout", "0")
            _, row = run_ottla(*tool, *find).stdout.splitlines()
            place = ("--topic", OFFSETS, "--partition", "0", "--start-offset", row.split()[5])
            run_ottla(*tool, "abort", *place)
            assert stable_offset(reader, "g") == (NONE, 5)


if __name__ == "__main__":
    cases.main("cluster", globals())
