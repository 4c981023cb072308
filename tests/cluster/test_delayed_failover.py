#!/usr/bin/env python3
"""Delayed delivery on a cluster: kills, failovers, catch-up, reassignment and transactions."""

import collections
import contextlib
import glob
import os
import random
import subprocess
import sys
import tempfile

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
import delayed
import kcat
import metrics
import wire
from client import NONE, TRANSACTION_KEY, until, wait_for
from cluster import Cluster
from delayed import ENABLED, HOUR_MS, STAMPED, after, at, now_ms

STATE = "__transaction_state"
SETTINGS = {"transaction.state.log.num.partitions": 1, "auto.leader.rebalance.enable": "false"}


@contextlib.contextmanager
def started(count=3):
    each = {node: metrics.listener() for node in range(1, count + 1)}
    with Cluster(count, SETTINGS, each) as cluster:
        cluster.create_topic("t", **ENABLED, **STAMPED)
        yield cluster


def assert_each_once(records, expected):
    counts = collections.Counter(record["value"] for record in records)
    wanted = collections.Counter(expected)
    assert counts == wanted, (list(counts - wanted)[:5], list(wanted - counts)[:5])
    delayed.assert_none_early(records)


@cases.tag("slow")
def test_each_record_once_through_kills_of_the_leader_and_of_all_nodes():
    generator = random.Random(globals()["OPTIONS"].seed)
    with started() as cluster:
        producer = delayed.Producer(cluster, "t")
        producer.send([(b"far", after(HOUR_MS))])
        expected = []
        for turn in range(4):
            for number in range(20):
                records = [
                    (b"%d-%d-%d" % (turn, number, i), at(now_ms() + generator.randrange(2500)))
                    for i in range(25)
                ]
                records += [(b"%d-%d" % (turn, number), [])] * (number % 2)
                producer.send(records, number % 3 == 0)
                expected += [value for value, _ in records]
            delayed.wait_value(cluster, "t", expected[-2 * generator.randrange(1, 100)])
            killed = cluster.running() if turn == 2 else [cluster.wait_leader("t")]
            for node in killed:
                cluster.kill(node)
            if turn != 2:
                producer.repeat()
            for node in killed:
                cluster.start(node, wait=False)
            for node in killed:
                cluster[node].wait_ready()
            producer.repeat()
        producer.send([(b"end", after(2500))])
        assert_each_once(delayed.wait_value(cluster, "t", b"end"), [*expected, b"end"])
        delayed.wait_waiting(cluster, "t", 1)


def test_kcat_reads_each_record_once_across_a_failover():
    kcat.require()
    with started() as cluster, tempfile.TemporaryFile("w+") as output:
        lines = [str(number) for number in range(2000)]
        command = ["kcat", "-b", cluster.bootstrap, "-C", "-q", "-E", "-t", "t", "-o", "beginning"]
        due_ms = now_ms() + 1500
        with subprocess.Popen([*command, "-c", "2001", "-f", "%T %s\n"], stdout=output) as consumer:
            try:
                words = ["-P", "-t", "t", "-X", "enable.idempotence=true", "-z", "lz4"]
                words += ["-H", f"{delayed.AT}={due_ms}", "-H", f"{delayed.DELAY}=1"]
                kcat.kcat(cluster.bootstrap, *words, lines=lines)
                cluster.kill(cluster.wait_leader("t"))
                delayed.Producer(cluster, "t").send([(b"end", at(due_ms) + after(1))])
                assert consumer.wait(90) == 0
            finally:
                consumer.kill()
        output.seek(0)
        received = [line.split() for line in output]
        assert [value for _, value in received] == [*lines, "end"]
        assert all(int(time_ms) >= due_ms for time_ms, _ in received)


def reassign(cluster, replicas):
    until("the reassignment", lambda: cluster.reassign("t", replicas) == NONE)
    cluster.wait_replicas("t", replicas)


def test_waiting_records_and_producers_move_with_the_partition():
    with started() as cluster:
        producer = delayed.Producer(cluster, "t")
        first, second, _ = cluster.partition(1, "t", 0)["replicaNodes"]
        reassign(cluster, [first])
        folder = os.path.join(cluster[second].data_dir, "t-0")
        wait_for("the old replica is removed", lambda: not os.path.exists(folder), 60)
        producer.send([(b"far", after(HOUR_MS))] * 100)
        producer.send([(b"delivered", after(0))])
        delayed.wait_value(cluster, "t", b"delivered")
        producer.send([(b"moved", after(2000))])
        reassign(cluster, [second])
        wait_for("the copy", lambda: glob.glob(folder + "/delay-schedule/*.log"), 60)
        cluster.kill(first)
        assert producer.repeat() == -1
        producer.send([(b"end", after(2000))])
        records = delayed.wait_value(cluster, "t", b"end")
        assert_each_once(records, [b"delivered", b"moved", b"end"])
        delayed.wait_waiting(cluster, "t", 100)


def test_followers_serve_delivered_records_only():
    with started() as cluster:
        delayed.Producer(cluster, "t").send([(b"far", after(HOUR_MS)), (b"due", after(100))])

        def served(node):
            with cluster.connect(node) as client:
                batches = wire.read_batches(client.fetch_to_end("t", 0)["records"])
            return [record["value"] for one in batches for record in one["records"]]

        for node in cluster:
            assert wait_for("the record", lambda n=node: served(n), 60) == [b"due"]


class TransactionalProducer:
    """A producer of transaction version 2."""

    def __init__(self, cluster, name):
        self.cluster, self.name, self.sequence = cluster, name, 0
        self.identity = {}
        self.to_coordinator("InitProducerId", 4, transactionTimeoutMs=600000)

    def to_coordinator(self, api, version, **fields):
        fields = {"transactionalId": self.name, **self.identity, **fields}
        response = delayed.ask(self.cluster, STATE, lambda to: to.call(api, version, **fields))
        assert response["errorCode"] == NONE, response
        self.identity = {key: response[key] for key in ("producerId", "producerEpoch")}
        self.sequence = 0

    def send(self, records):
        producer = (*self.identity.values(), self.sequence)
        data = delayed.batch(records, producer, delayed.TRANSACTIONAL)
        response = delayed.produce(self.cluster, "t", data, 12, transactionalId=self.name)
        assert response["errorCode"] == NONE, response
        self.sequence += len(records)

    def end(self, commit):
        self.to_coordinator("EndTxn", 5, committed=commit)


def test_open_transactions_hold_their_records_across_a_failover():
    with started() as cluster:
        with cluster.connect() as client:
            client.wait_coordinator("k", TRANSACTION_KEY)
        committing = TransactionalProducer(cluster, "committing")
        aborting = TransactionalProducer(cluster, "aborting")
        delayed.Producer(cluster, "t").send([(b"before", after(300))])
        committing.send([(b"committed-1", after(0))])
        aborting.send([(b"aborted-1", after(0))])
        delayed.wait_value(cluster, "t", b"before")
        cluster.kill(cluster.wait_leader("t"))
        committing.send([(b"committed-2", after(0))])
        aborting.send([(b"aborted-2", after(0))])
        assert delayed.values(cluster, "t") == [b"before"]
        aborting.end(False)
        committing.end(True)
        aborting.send([(b"end", after(0))])
        aborting.end(True)
        delayed.wait_value(cluster, "t", b"committed-2")  # EndTxn returns before its markers
        records = delayed.wait_value(cluster, "t", b"end")
        assert_each_once(records, [b"before", b"committed-1", b"committed-2", b"end"])
        delayed.wait_waiting(cluster, "t", 0)


if __name__ == "__main__":
    cases.main("cluster", globals())
