#!/usr/bin/env python3
"""A new producer cannot skip its first batch, and one whose state is gone goes on at once."""

import os
import sys
from contextlib import contextmanager

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
import checkpoint_files
import delayed
import tiering
from client import NONE, batch, produce_one, read_batches, wait_for, wait_log
from cluster import Cluster
from faulty import HeldClock
from past_producers import (
    NOT_ENOUGH_REPLICAS,
    SETTINGS,
    at_leader,
    check,
    new_producers,
    write_and_expire,
)
from transactional import TRANSACTIONAL, TransactionalProducer

TOO_LARGE, OUT_OF_ORDER_SEQUENCE, INVALID_RECORD = 10, 45, 87
TOPIC = 2


@contextmanager
def checked(nodes=1, replicas=(1,), count=4, settings=None):
    """The ids of new and expired producers alternate, in a block of each node."""
    with Cluster(nodes, SETTINGS | (settings or {}), voters=1) as cluster:
        cluster.create_on("t", list(replicas))
        producers = [one for node in cluster for one in new_producers(cluster, count, node)]
        write_and_expire(cluster, producers[1::2])
        yield cluster
        check(cluster, producers[1::2], producers[::2])


def delete_records(cluster):
    with at_leader(cluster) as client:
        assert client.delete_records("t", 0, -1)[1] == NONE


def move_to_node_2(cluster):
    """After a restart the Raft log is empty, so the new replica needs a catch-up."""
    cluster.restart(1)
    cluster.wait_leader("t")
    cluster.reassign("t", [2])
    cluster.wait_replicas("t", [2], nodes=[2])
    wait_log(cluster[2], "Finished the catch-up of t-0")


def test_many_producers_on_one_replica():
    with checked(count=200):
        pass


def test_a_new_leader():
    with checked(3, (1, 2, 3)) as cluster:
        cluster.give_lead("t", 0, 3)


def test_a_restart_without_the_records():
    with checked() as cluster:
        delete_records(cluster)
        cluster.restart(1)


def test_a_crash():
    with checked() as cluster:
        delete_records(cluster)
        cluster.kill(1)
        cluster.start(1)


def test_a_catch_up_after_retention():
    with checked(2) as cluster:
        cluster.alter_configs(TOPIC, "t", {"retention.ms": "600000"})
        with at_leader(cluster) as client:
            wait_for("retention", lambda: client.list_offset("t", 0, -2)[2] == 4)
        move_to_node_2(cluster)


def test_a_catch_up_after_compaction():
    with checked(2, settings={"log.cleaner.backoff.ms": 50}) as cluster:
        cluster.alter_configs(TOPIC, "t", {"cleanup.policy": "compact", "segment.ms": "1"})
        with at_leader(cluster) as client:

            def is_compacted():
                client.produce("t", 0, batch([b"later"], key=b"k"))
                batches = read_batches(client.fetch_to_end("t", 0)["records"])
                return {one.producer for one in batches} == {(-1, -1)}

            wait_for("compaction", is_compacted, 60, 0.1)
        move_to_node_2(cluster)


def test_a_catch_up_of_a_tiered_log():
    with (
        tiering.directory() as store,
        checked(2, settings=tiering.SETTINGS | store.settings) as cluster,
    ):
        log = tiering.Log(cluster, "t")
        log.alter(**tiering.TIERED)
        log.fill(64).wait_remote(4)
        move_to_node_2(cluster)


def test_a_lost_checkpoint():
    with Cluster(1, SETTINGS) as cluster:
        cluster.create_topic("t")
        expired = new_producers(cluster, 2)
        write_and_expire(cluster, expired)
        cluster.restart(1)
        cluster.stop(1)
        checkpoint_files.split(cluster[1].data_dir)[1].unlink()
        cluster.start(1)
        cluster.wait_leader("t")
        check(cluster, expired, new_producers(cluster, 2))


def test_a_recreated_topic():
    with Cluster(1, SETTINGS | {"ottla.shards": 1}) as cluster, cluster.connect() as client:
        cluster.create_topic("t")
        earlier = new_producers(cluster, 2)
        write_and_expire(cluster, earlier)
        client.delete_topics(["t"])
        cluster.create_topic("t")
        new = new_producers(cluster, 2)
        cluster.alter_configs(TOPIC, "t", {"retention.ms": "-1"})
        cluster.restart(1)
        check(cluster, earlier, new)


def test_a_metadata_snapshot_keeps_which_topics_were_deleted():
    """The topic is created again before the snapshot, or after it."""
    small = {"ottla.shards": 1, "metadata.log.max.record.bytes.between.snapshots": 20000}
    for is_created_first in (True, False):
        with Cluster(1, SETTINGS | small) as cluster:
            cluster.create_topic("t")
            cluster.create_topic("filler")
            earlier = new_producers(cluster, 2)
            write_and_expire(cluster, earlier)
            with cluster.connect() as client:
                client.delete_topics(["t"])
            if is_created_first:
                cluster.create_topic("t")
            for i in range(3):
                value = ",".join(f"{p}:{i}" for p in range(4000))
                key = "leader.replication.throttled.replicas"
                cluster.alter_configs(TOPIC, "filler", {key: value})
            wait_log(cluster[1], "Wrote a metadata snapshot")
            cluster.restart(1)
            if not is_created_first:
                cluster.create_topic("t")
            check(cluster, earlier, new_producers(cluster, 2))


def test_a_producer_goes_on_after_final_errors_of_its_first_batches():
    def send(producer, sequence, values=(b"v",), key=b"k"):
        return client.produce("t", 0, batch(list(values), producer, sequence, key=key))[0]

    with Cluster(1, SETTINGS) as cluster, cluster.connect() as client:
        cluster.create_topic("t", max_message_bytes=2000, cleanup_policy="compact")
        producer, other = new_producers(cluster, 2)
        assert send(producer, 0, [b"x" * 5000] * 2) == TOO_LARGE
        assert send(producer, 2, key=None) == INVALID_RECORD
        assert send(producer, 4) == send(other, 3) == NOT_ENOUGH_REPLICAS
        assert [send(producer, 3), send(producer, 4)] == [NONE, NONE]


def test_a_restored_cluster():
    with tiering.directory() as store:
        with tiering.new_cluster(1, SETTINGS | store.settings) as cluster:
            cluster.create_topic("t")
            expired = new_producers(cluster, 2)
            write_and_expire(cluster, expired)
            delete_records(cluster)
            tiering.ottla(cluster, "backup", "create")
        with tiering.new_cluster(1, SETTINGS | {"ottla.restore.url": store.url}) as cluster:
            wait_log(cluster[1], "The restore is complete")
            check(cluster, expired, new_producers(cluster, 2))


def test_a_producer_of_only_delayed_records():
    with Cluster(1, SETTINGS | delayed.ENABLED | {"producer.id.expiration.ms": 1}) as cluster:
        cluster.create_topic("t")
        expired, witness, new = new_producers(cluster, 3)
        records = delayed.batch([(b"v", delayed.after(3600_000))], (*expired, 0))
        assert delayed.produce(cluster, "t", records)["errorCode"] == NONE
        cluster.restart(1)
        write_and_expire(cluster, [witness])
        check(cluster, [expired], [new])


def test_a_first_batch_that_never_comes():
    clock = HeldClock()
    with Cluster(1, SETTINGS, env=clock.env) as cluster:
        cluster.create_topic("t")
        second = batch([b"v"], new_producers(cluster, 1)[0], 1)
        with at_leader(cluster) as client:
            clock.hold()
            assert client.produce("t", 0, second)[0] == NOT_ENOUGH_REPLICAS
            clock.move(30000)
            assert client.produce("t", 0, second)[0] == OUT_OF_ORDER_SEQUENCE
        cluster.kill(1)


@cases.tag("slow")
def test_a_transaction_may_carry_sequences_unless_its_leader_is_new():
    def first_write(client, topic):
        """Returns a function that sends the transaction's first batch, and returns the error."""
        producer = TransactionalProducer(client, topic)
        wait_for("the partition", lambda: producer.add(topic, 0) == NONE)
        data = batch([b"v"], (producer.id, producer.epoch), 5, flags=TRANSACTIONAL)
        return lambda: produce_one(client, 9, topic, data, 0, transactionalId=topic)["errorCode"]

    settings = {"transaction.state.log.num.partitions": 1}
    with Cluster(2, SETTINGS | settings, voters=1) as cluster:
        cluster.create_on("sole", [1])
        with cluster.connect(1) as client:
            client.call("FindCoordinator", 1, key="t", keyType=1)
        cluster.wait_leader("__transaction_state")
        cluster.give_lead("__transaction_state", 0, 1)
        with cluster.connect(1) as client:
            assert first_write(client, "sole")() == NONE
            cluster.create_on("moved", [2])
            assert cluster.reassign("moved", [1]) == NONE
            cluster.wait_replicas("moved", [1])
            assert first_write(client, "moved")() == NOT_ENOUGH_REPLICAS
            cluster.create_on("new", [1, 2])
            send = first_write(client, "new")
            assert send() == NOT_ENOUGH_REPLICAS
            wait_for("the leader is no longer new", lambda: send() == NONE, 90, 1)


def test_a_producer_from_before_the_data_was_wiped():
    with Cluster(1, SETTINGS) as cluster:
        cluster.create_topic("t")
        with at_leader(cluster) as client:
            assert client.produce("t", 0, batch([b"v"], (3, 0), 17))[0] == NONE


@cases.tag("slow")
def test_a_foreign_producer_waits_where_the_metadata_may_lag():
    with Cluster(2, SETTINGS, voters=1) as cluster:
        cluster.create_on("t", [2])
        later = batch([b"v"], (3, 0), 17)
        with at_leader(cluster) as client:
            assert client.produce("t", 0, later)[0] == NOT_ENOUGH_REPLICAS
            wait_for("the batch", lambda: client.produce("t", 0, later)[0] == NONE, 90, 0.5)


if __name__ == "__main__":
    cases.main("cluster", globals())
