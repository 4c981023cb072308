"""Makes many groups, topics and segments quickly, with pipelined requests."""

import struct

from client import (
    NONE,
    PRODUCE,
    RETRIABLE,
    batch,
    error_codes,
    produce_body,
    read_produce,
    text,
    wait_for,
)

OFFSET_COMMIT = 8
IN_FLIGHT = 50


def pipeline(client, key, version, bodies):
    """Yields the responses."""
    for first in range(0, len(bodies), IN_FLIGHT):
        part = bodies[first : first + IN_FLIGHT]
        for sent in [client.send_body(key, version, body, False) for body in part]:
            yield client.answer(sent)


def coordinators(cluster, groups):
    """{node: its groups}"""

    def find(keys):
        with cluster.connect() as client:
            found = client.call("FindCoordinator", 4, coordinatorKeys=keys)["coordinators"]
        return all(one["errorCode"] == NONE for one in found) and found

    by_node = {}
    for first in range(0, len(groups), 1000):
        for one in wait_for("coordinators", lambda at=first: find(groups[at : at + 1000]), 60):
            by_node.setdefault(one["nodeId"], []).append(one["key"])
    return by_node


def commit_all(cluster, groups, topic, offset):
    """Each group commits the offset for partition 0."""
    rest = struct.pack(">ihqi", -1, 0, -1, 1) + text(topic) + struct.pack(">iiqh", 1, 0, offset, 0)
    left = list(groups)

    def is_done():
        failed = []
        for node, own in coordinators(cluster, left).items():
            with cluster.connect(node) as client:
                responses = pipeline(client, OFFSET_COMMIT, 2, [text(one) + rest for one in own])
                failed += [one for one, got in zip(own, responses, strict=True) if any(got[-2:])]
        left[:] = failed
        return not left

    wait_for("the commits", is_done, 300)


def create_topics(cluster, names, partitions=1, **configs):
    settings = [{"name": key.replace("_", "."), "value": str(v)} for key, v in configs.items()]
    shape = {"numPartitions": partitions, "replicationFactor": min(3, len(cluster))}
    topics = [{"name": name, "configs": settings, **shape} for name in names]
    with cluster.connect(timeout_s=120) as client:
        response = client.call("CreateTopics", 7, topics=topics, timeoutMs=120_000)
    assert not any(one["errorCode"] for one in response["topics"]), response["topics"][:3]


def write_all(cluster, topic, partition, batches):
    """In any order, and a batch may be stored twice."""
    left = list(batches)

    def is_done():
        with cluster.connect(cluster.wait_leader(topic, partition)) as client:
            bodies = [produce_body(topic, partition, one) for one in left]
            errors = [read_produce(got)[0] for got in pipeline(client, PRODUCE, 7, bodies)]
        assert set(errors) <= {NONE, *RETRIABLE}, set(errors)
        left[:] = [one for one, error in zip(left, errors, strict=True) if error]
        return not left

    wait_for("the writes", is_done, 600)


def start_moves(cluster, topic, count, replicas):
    """Reassigns the first `count` partitions."""
    moves = [{"partitionIndex": partition, "replicas": replicas} for partition in range(count)]
    with cluster.connect() as client:
        response = client.call(
            "AlterPartitionReassignments", 0, topics=[{"name": topic, "partitions": moves}]
        )
    assert not any(error_codes(response)), response


def wait_moves(cluster):
    def are_done():
        with cluster.connect() as client:
            response = client.call("ListPartitionReassignments", 0, topics=None)
        return response["errorCode"] == NONE and not response["topics"]

    wait_for("the reassignments", are_done, 300, 0.1)


def write_segments(cluster, topic, count, first_ms):
    """A segment for each record of partition 0. The topic needs segment.ms=1."""
    batches = [batch([b"%d" % i], timestamp_ms=first_ms + 2 * i) for i in range(count)]
    write_all(cluster, topic, 0, batches)


def start_throttled_copies(cluster, topic, count, replicas, bytes_per_second):
    """Reassigns the topic's first partitions."""
    cluster.alter_configs(2, topic, {"follower.replication.throttled.replicas": "*"})
    for node in cluster:
        rate = {"follower.replication.throttled.rate": str(bytes_per_second)}
        cluster.alter_configs(4, str(node), rate)
    plan = [{"partitionIndex": number, "replicas": replicas} for number in range(count)]
    with cluster.connect() as client:
        response = client.call(
            "AlterPartitionReassignments",
            0,
            timeoutMs=30_000,
            topics=[{"name": topic, "partitions": plan}],
        )
    errors = {one["errorCode"] for one in response["responses"][0]["partitions"]}
    assert errors == {NONE}, response
