#!/usr/bin/env python3
"""After a promotion, a restore or a takeover, no new producer gets the id of a running one."""

import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
import kafka_files
from client import NONE, Client, batch
from cluster import Cluster
from commands import run_ottla
from mirroring import SMALL, Mirror
from ottla import Broker
from past_producers import NOT_ENOUGH_REPLICAS, at_leader, new_producers
from test_backup import create
from test_restore import restored
from tiering import directory, single
from transactional import TransactionalProducer

COUNT = 5


def from_each_node(cluster):
    return [one for node in cluster for one in new_producers(cluster, COUNT, node)]


def check_both_write(cluster, running, new):
    """The running producers go on in their sequence. Each batch is stored once."""
    assert not set(running) & set(new), (running, new)
    with at_leader(cluster) as client:
        end = client.list_offset("t", 0)[2]
        batches = [batch([b"running"], one, 1) for one in running]
        batches += [batch([b"new"], one, sequence) for one in new for sequence in (0, 1)]
        for offset, one in enumerate(batches, end):
            assert client.produce("t", 0, one) == client.produce("t", 0, one) == (NONE, offset)


def test_a_promotion():
    with single(SMALL) as source, Cluster(3, SMALL | {"ottla.shards": 1}) as target:
        source.create_topic("t")
        running = from_each_node(source)
        for one in running:
            source.produce("t", 0, batch([b"before"], one, 0))
        local = from_each_node(target)
        assert set(local) & set(running), "each node now holds a block of low ids"
        mirror = Mirror(target).create(source)
        mirror.wait_end("t", 0, COUNT)
        before = from_each_node(target)
        mirror.run("promote")
        for node in target:
            target.restart(node)
        target.wait_brokers(3)
        after = from_each_node(target)
        assert min(after)[0] - max(before)[0] > 1 << 32, "also after a mirror of release 0.4.0"
        assert min(before)[0] > 1 << 32, before
        check_both_write(target, running, before + after)
        # Any other producer must still start at sequence 0, on either side of the gaps.
        (late,) = new_producers(target, 1, target.wait_leader("t"))
        with at_leader(target) as client:
            for one in (max(local), late):
                assert client.produce("t", 0, batch([b"second"], one, 1))[0] == NOT_ENOUGH_REPLICAS


def test_a_transactional_producer_after_a_mirrors_creation():
    with single(SMALL) as source, single(SMALL | {"ottla.shards": 1}) as target:
        with target.connect() as client:
            low = TransactionalProducer(client, "first").id
            Mirror(target).create(source)
            assert TransactionalProducer(client, "second").id - low > 1 << 32


def test_two_restores_of_one_backup():
    with directory() as store:
        with single(store.settings) as lost:
            lost.create_topic("t")
            lost.produce("t", 0, batch([b"saved"]))
            name = create(lost)["name"]
            running = from_each_node(lost)
        for _ in range(2):
            with restored(store, {"ottla.restore.backup": name}) as cluster:
                new = from_each_node(cluster)
                check_both_write(cluster, running, new)
                running += new


def test_a_takeover_after_an_undo():
    """The generated metadata has no block of ids, so Kafka would begin at 0."""
    broker, issued = Broker(SMALL), [0]
    kafka_files.write(broker.data_dir, {"t": [[b"kafka"]]})
    with broker:
        for is_last in (False, True):
            with Client(broker.port) as client:
                new = client.init_producer_id()[1]
            assert new > 1 << 32 and new not in issued, (new, issued)
            issued.append(new)
            if not is_last:
                broker.stop()
                run_ottla("takeover", "--undo", *broker.command()[2:])
                broker.start()


if __name__ == "__main__":
    cases.main("cluster", globals())
