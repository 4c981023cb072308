#!/usr/bin/env python3
"""Small requests allocate nothing in steady state, and cross threads in batches."""

import functools
import os
import struct
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
from client import Client, batch, produce_body, read_produce
from cluster import Cluster
from metrics import Scrape, listener
from ottla import Broker

PARTITIONS = 4
PIPELINED = 32
ROUNDS = 600
PRODUCE = 0
# The warm-up fills these log tails.
SETTINGS = {"ottla.shards": 2, "ottla.fetch.tail.bytes": 1 << 20}


def produce(client, rounds, partitions=range(PARTITIONS)):
    """Each round sends PIPELINED requests in one write. Returns the number of requests."""
    data = batch([b"x" * 300])
    bodies = [produce_body("t", partitions[i % len(partitions)], data) for i in range(PIPELINED)]
    for _ in range(rounds):
        frames = [client.next_header(PRODUCE, 3, False) + body for body in bodies]
        client.socket.sendall(b"".join(struct.pack(">i", len(frame)) + frame for frame in frames))
        for _ in frames:
            assert read_produce(client.receive_raw()[4:])[0] == 0
    return rounds * PIPELINED


def growth(brokers, load, *names):
    """The growth of each counter per request, in the second of two equal loads."""
    load()
    before = Scrape(*brokers)
    requests = load()
    after = Scrape(*brokers)
    found = [(after.total(name) - before.total(name)) / requests for name in names]
    print(dict(zip(names, found, strict=True)))
    return found


def check_allocations(brokers, load):
    """Scrapes, log writes and a new peak of some size allocate a little."""
    (allocations,) = growth(brokers, load, "ottla_memory_allocations_total")
    assert allocations < 0.25, f"{allocations} allocations per request"


def test_produce_allocates_nothing():
    with Broker(overrides=SETTINGS | listener()) as broker, Client(broker.port) as client:
        client.create_topic("t", PARTITIONS)
        check_allocations([broker], lambda: produce(client, ROUNDS))


def test_idempotent_produce_and_fetch_allocate_nothing():
    with Broker(overrides=SETTINGS | listener()) as broker, Client(broker.port) as client:
        client.create_topic("t")
        producer = client.init_producer_id()[1:]
        offsets = iter(range(4000))

        def load():
            for _, offset in zip(range(2000), offsets, strict=False):
                data = batch([b"x"], producer, offset)
                assert client.produce("t", 0, data) == (0, offset)
                assert client.fetch("t", 0, offset).records[16:] == data[16:]
            return 4000

        check_allocations([broker], load)


def test_replication_allocates_nothing():
    with Cluster(3, SETTINGS, each={node: listener() for node in (1, 2, 3)}) as cluster:
        cluster.create_on("t", *[[1, 2, 3]] * PARTITIONS)
        for partition in range(PARTITIONS):
            cluster.give_lead("t", partition, 1)
        with cluster.connect(1) as client:
            check_allocations(cluster.nodes.values(), lambda: produce(client, ROUNDS))


def test_requests_cross_threads_in_batches():
    with Broker(overrides=SETTINGS | listener()) as broker, Client(broker.port) as client:
        client.create_topic("t", PARTITIONS)
        messages, batches = growth(
            [broker],
            lambda: produce(client, 100),
            "ottla_shard_messages_total",
            "ottla_shard_message_batches_total",
        )
        # Half of the requests visit the other shard and return; journal completions are shared.
        assert 1 <= messages < 1.5, messages
        assert batches < 0.4, batches


def test_a_pipelining_connection_migrates_to_its_partition():
    with Broker(overrides=SETTINGS | listener()) as broker, Client(broker.port) as client:
        client.create_topic("t", 2)
        for partition in (0, 1):  # one of them is on the other shard
            load = functools.partial(produce, client, 20, [partition])
            (messages,) = growth([broker], load, "ottla_shard_messages_total")
            assert messages < 1, f"{messages} messages per request; a visit takes two"


if __name__ == "__main__":
    cases.main("limits", globals())
