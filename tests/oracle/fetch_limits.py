"""Scenes for the byte limits of Fetch: when it responds, and with how many batches."""

import itertools

import batches
from pair import PARKED
from world import I32

BROKER_MAX_BYTES = 205_000  # fetch.max.bytes of both brokers
BATCH_BYTES = 10_000
MAX_WAIT_MS = 2000


def fill(world, partitions, count):
    """A new topic with `count` batches in one segment of each partition."""
    (topic,) = world.create_all({world.fresh("backlog"): {}}, partitions)
    batch = batches.of_size(BATCH_BYTES)
    for index, _ in itertools.product(range(partitions), range(count)):
        world.produce(topic, index, batch)
    return topic


def request(topic, partitions, offset, partition_max_bytes):
    limits = {"fetchOffset": offset, "partitionMaxBytes": partition_max_bytes}
    return [{"topic": topic, "partitions": [{"partition": i, **limits} for i in range(partitions)]}]


def batch_counts(response):
    """The number of whole batches of each partition; Kafka may append part of another."""
    partitions = [one for topic in response["responses"] for one in topic["partitions"]]
    return [len(one["records"] or b"") // BATCH_BYTES for one in partitions]


def fetch_min_bytes(world):
    """Whether a Fetch waits, by the backlog and by limits that fall between two batches.

    No clock decides. Each case has a connection and a very long maximum wait; a case counts as
    waiting if it has no response after a later Fetch has waited out MAX_WAIT_MS.
    """
    pair, topic = world.pair, fill(world, 2, 30)
    cases = itertools.product(
        (1, 2),  # partitions
        (0, 27, 30),  # fetch offset: a backlog of 30, 3 and 0 batches
        (1, 30_000, 30_001, 55_000, 110_000, 250_000),  # min bytes
        (5000, 55_000, 1 << 20),  # partition max bytes
        (55_000, I32),  # max bytes
    )
    notes = []
    for partitions, offset, min_bytes, partition_max_bytes, max_bytes in cases:
        notes.append(
            f"{partitions} x {(30 - offset) * BATCH_BYTES} bytes ahead, min {min_bytes}, "
            f"partition max {partition_max_bytes}, max {max_bytes}"
        )
        topics = request(topic, partitions, offset, partition_max_bytes)
        limits = {"minBytes": min_bytes, "maxBytes": max_bytes}
        pair.send(notes[-1], "Fetch", 11, maxWaitMs=60_000, topics=topics, **limits)
    pair.call("Fetch", 11, maxWaitMs=MAX_WAIT_MS, minBytes=1, topics=request(topic, 1, 30, 1))
    for note in notes:
        pair.note, pair.asked["main"] = note, pair.asked[note]
        states = ["responds" if side.ready(note, 0) else PARKED for side in pair.sides]
        pair.observe("Fetch.wait", *states)
        pair.drop(note)


def fetch_max_bytes(world):
    """The size of a response under the limits of the partition, the request and the broker."""
    pair, topic = world.pair, fill(world, 6, 25)
    for partitions, partition_max_bytes, max_bytes in itertools.product(
        (1, 2, 6), (0, 9999, 10_000, 20_000, 1 << 20), (0, 10_000, 40_000, 200_000, I32)
    ):
        pair.note = f"{partitions} partitions, partition max {partition_max_bytes}, max {max_bytes}"
        topics = request(topic, partitions, 0, partition_max_bytes)
        responses = pair.each("Fetch", 11, maxBytes=max_bytes, topics=topics)
        counts = [batch_counts(response) for response in responses]
        pair.observe("Fetch.batches in all", *map(sum, counts))
        if sum(counts[0]) == sum(counts[1]):
            pair.observe("Fetch.batches by partition", *counts)
