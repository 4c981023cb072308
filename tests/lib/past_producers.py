"""Idempotent producers without state on partition 0 of the topic "t"."""

import time

from client import NONE, batch, wait_for

NOT_ENOUGH_REPLICAS = 19
HOUR_MS = 3600_000
SETTINGS = {
    "producer.id.expiration.ms": 1000,
    "log.retention.check.interval.ms": 50,
    "log.initial.task.delay.ms": 0,
    "auto.leader.rebalance.enable": "false",
    "ottla.node.silent.ms": 4000,
}


def at_leader(cluster):
    """A client of the leader, once that serves."""
    client = cluster.connect(cluster.wait_leader("t"))
    client.wait_leader("t", 0)
    return client


def new_producers(cluster, count, node=None):
    with cluster.connect(node) as client:

        def attempt():
            error, *producer = client.init_producer_id()
            return error == NONE and tuple(producer)

        return [wait_for("a producer id", attempt) for _ in range(count)]


def wait_expired(cluster):
    def has_expired():
        with cluster.connect(cluster.wait_leader("t")) as client:
            topics = [{"name": "t", "partitionIndexes": [0]}]
            found = client.call("DescribeProducers", 0, topics=topics)["topics"][0]["partitions"][0]
        return found["errorCode"] == NONE and not found["activeProducers"]

    wait_for("the expiry", has_expired)


def write_and_expire(cluster, producers):
    """Up to release 0.5.0, producer state expires by the timestamp of its last batch."""
    old_ms = int(time.time() * 1000) - 2 * HOUR_MS
    for producer in producers:
        cluster.produce("t", 0, batch([b"old"], producer, 0, timestamp_ms=old_ms, key=b"k"))
    wait_expired(cluster)


def check(cluster, expired, new):
    """The expired producers go on at once, and the new ones only from sequence 0."""
    wait_expired(cluster)
    with at_leader(cluster) as client:

        def errors(producers, sequence):
            batches = (batch([b"v"], one, sequence, key=b"k") for one in producers)
            return {client.produce("t", 0, one)[0] for one in batches}

        assert errors(expired, 1) == {NONE}
        end = client.list_offset("t", 0)[2]
        for sequence in (1, 2, 1):
            assert errors(new, sequence) == {NOT_ENOUGH_REPLICAS}
        for sequence in (0, 1, 2):
            assert errors(new, sequence) == {NONE}
        assert client.list_offset("t", 0)[2] == end + 3 * len(new)
