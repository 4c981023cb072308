#!/usr/bin/env python3
"""What is not committed is in the journals alone, which are small here: it holds up nobody else, and
never fills them.
"""
import os
import sys
from concurrent.futures import ThreadPoolExecutor

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases  # noqa: E402
from client import NONE, batch, produce_body, read_batches, read_produce  # noqa: E402
from cluster import NO_PAIR_FAILOVER, Cluster  # noqa: E402
from faulty import Faulty  # noqa: E402

JOURNAL = 33554432
SMALL = {"journal.size.bytes": JOURNAL, "journal.file.bytes": 1048576, "checkpoint.interval.ms": 1000,
         **NO_PAIR_FAILOVER}
LARGE = batch([b"x" * 900000])
PRODUCE = 0
TIMES = 3  # what the journal holds


def write_much(client, topic):
    for i in range(TIMES * JOURNAL // len(LARGE)):
        error = client.produce(topic, 0, LARGE)[0]
        assert error == NONE, "error %d after %d bytes" % (error, i * len(LARGE))


def values_of(cluster, topic, partition):
    leader = cluster.wait_leader(topic, partition)
    with cluster.connect(leader) as client:
        found = read_batches(client.fetch_to_end(topic, partition)["records"])
    return [value for one in found for value in one.values]


def write_alone(cluster, node, topic, partitions):
    """What the node writes before it sees that it leads alone."""
    written = {}
    with cluster.connect(node) as client:
        for partition in range(partitions):
            value = b"%d" % partition + b"y" * 50000
            if client.propose(topic, partition, batch([value]), 1):
                written[partition] = value
    return written


def test_others_write_more_than_the_journal_holds():
    with Cluster(3, SMALL) as cluster:
        cluster.create_on("alone", *[[1, 2]] * 8)
        cluster.create_on("busy", [1, 3])
        for partition in range(8):
            cluster.give_lead("alone", partition, 1)
        cluster.give_lead("busy", 0, 1)
        cluster.kill(2)
        written = write_alone(cluster, 1, "alone", 8)
        assert written, "node 1 ceased to lead too soon"
        with cluster.connect(1, 10) as client:
            write_much(client, "busy")
        cluster.kill(1)  # its journal alone has them
        cluster.start(1, wait=False)
        cluster.start(2, wait=False)
        cluster.wait_brokers(3)
        for partition, value in written.items():
            found = values_of(cluster, "alone", partition)
            assert found == [value], (partition, [one[:10] for one in found])


def test_acks_1_is_not_far_ahead_of_the_majority():
    """The other replica's disk stands still: it answers, and has nothing on its disk. Who asks for
    no more than the leader's copy is held up when much is not committed."""
    with Cluster(3, SMALL, kind=Faulty) as cluster:
        cluster.create_on("t", [1, 2])
        cluster.alter_configs(2, "t", {"write.caching": "true"})
        cluster.give_lead("t", 0, 1)
        cluster[2].fault("STALL")
        answered = 0
        with cluster.connect(1, 2) as client:
            try:
                while answered < JOURNAL and client.produce("t", 0, LARGE, acks=1)[0] == NONE:
                    answered += len(LARGE)
            except TimeoutError:
                pass
        assert 0 < answered <= JOURNAL // 4, answered
        cluster[2].heal()
        with cluster.connect(1) as client:
            assert client.produce("t", 0, batch([b"last"]))[0] == NONE


def test_more_is_asked_at_once_than_all_journals_hold():
    """Each node's journal would fill up with what waits for the other two."""
    producers, requests = 100, 5
    # A journal that waits for checkpoints looks like a slow disk, which would move the leaders.
    fixed_leaders = {"ottla.node.silent.ms": 10000, "ottla.slow.disk.ms": 0}
    with Cluster(3, SMALL | fixed_leaders) as cluster:
        cluster.create_topic("t", producers, 3)

        def write(partition):
            body = produce_body("t", partition, LARGE)
            with cluster.connect(cluster.leader("t", partition), 60) as client:
                asked = [client.send_body(PRODUCE, 7, body, False) for _ in range(requests)]
                return [read_produce(client.answer(one)) for one in asked]

        with ThreadPoolExecutor(producers) as pool:
            for found in pool.map(write, range(producers)):
                assert found == [(NONE, offset) for offset in range(requests)], found


if __name__ == "__main__":
    cases.main("cluster", globals())
