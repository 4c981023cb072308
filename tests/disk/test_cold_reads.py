#!/usr/bin/env python3
"""Reads that miss the page cache run on reader threads. The broker has one event loop, and the
disk holds every blocking read of a segment until the test lets it go.
"""

import contextlib
import glob
import os
import random
import sys
from concurrent.futures import ThreadPoolExecutor

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
from client import NONE, Client, batch, read_batches, wait_for
from disk_files import skip_without_eviction
from faulty import Faulty

PARTITIONS, BATCHES, FIRST_MS = 3, 40, 1700000000000
UNKNOWN_TOPIC = 3


def value(partition, offset):
    return b"%d:%d:" % (partition, offset) * 2000


def evict(broker, chosen=lambda: True):
    for path in glob.glob(broker.data_dir + "/t-*/0*"):
        with open(path, "rb") as file:
            if chosen():
                os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)


@contextlib.contextmanager
def cold_broker():
    with Faulty({"ottla.shards": 1}) as broker:
        with Client(broker.port) as client:
            client.create_topic("t", PARTITIONS, retention_ms=-1)
            client.create_topic("other")
            for partition in range(PARTITIONS):
                for offset in range(BATCHES):
                    data = batch([value(partition, offset)], timestamp_ms=FIRST_MS + offset)
                    assert client.produce("t", partition, data) == (NONE, offset)
        broker.restart()
        skip_without_eviction(f"{broker.data_dir}/t-0/{0:020}.log")
        evict(broker)
        yield broker


def while_the_disk_waits(broker, read, meanwhile):
    """Returns read(client), which must wait for the disk while meanwhile(client) is served."""
    with Client(broker.port) as reader, ThreadPoolExecutor(1) as pool:
        broker.fault("HOLD read")
        try:
            result = pool.submit(read, reader)
            wait_for("a read waits for the disk", lambda: os.path.exists(broker.trigger + ".held"))
            with Client(broker.port, 10) as client:
                meanwhile(client)
            assert not result.done()
        finally:
            broker.heal()
        return result.result()


def produce_and_fetch(client):
    assert client.produce("other", 0, batch([b"x"])) == (NONE, 0)
    assert len(read_batches(client.fetch("other", 0, 0).records)) == 1


def fetch_all(client):
    return client.fetch_many([("t", partition, 5) for partition in range(PARTITIONS)])


def check(fetched, partition, offset):
    """Returns the number of batches."""
    assert fetched.error == NONE
    batches = read_batches(fetched.records)
    for expected, found in enumerate(batches, offset):
        assert found.base_offset == expected and value(partition, expected) in fetched.records
    return len(batches)


def test_fetch_leaves_the_event_loop_free():
    with cold_broker() as broker:
        fetched = while_the_disk_waits(broker, fetch_all, produce_and_fetch)
        for partition in range(PARTITIONS):
            assert check(fetched["t", partition], partition, 5) == BATCHES - 5


def test_list_offsets_by_time_leaves_the_event_loop_free():
    with cold_broker() as broker:
        found = while_the_disk_waits(
            broker, lambda client: client.list_offset("t", 1, FIRST_MS + 17), produce_and_fetch
        )
        assert found == (NONE, FIRST_MS + 17, 17)


def test_topic_is_deleted_while_a_fetch_waits():
    with cold_broker() as broker:
        fetched = while_the_disk_waits(
            broker, fetch_all, lambda client: client.delete_topics(["t"])
        )
        assert [part.error for part in fetched.values()] == [UNKNOWN_TOPIC] * PARTITIONS


def test_responses_do_not_depend_on_the_cache():
    rng = random.Random(OPTIONS.seed)
    with cold_broker() as broker, Client(broker.port) as client:
        for _ in range(50):
            order = rng.sample(range(PARTITIONS), PARTITIONS)
            parts = [("t", partition, rng.randrange(BATCHES)) for partition in order]
            limits = {"max_bytes": rng.randrange(400000), "partition_bytes": rng.randrange(200000)}
            evict(broker, lambda: rng.random() < 0.7)
            cold = client.fetch_many(parts, **limits)
            counts = [check(cold["t", p], p, offset) for _, p, offset in parts]
            assert counts[0] > 0 and cold == client.fetch_many(parts, **limits), (parts, limits)


OPTIONS = None
if __name__ == "__main__":
    cases.main("disk", globals())
