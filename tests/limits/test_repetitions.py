#!/usr/bin/env python3
"""Small requests that name the same things very often: what is made of them stays small too."""
import os
import struct
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases  # noqa: E402
from client import Client, wait_for  # noqa: E402
from hostile import Watched, shard_seconds  # noqa: E402
from ottla import IS_INSTRUMENTED  # noqa: E402

FETCH, OFFSET_COMMIT, DESCRIBE_GROUPS, DESCRIBE_CONFIGS = 1, 8, 15, 32
INVALID_COMMIT_OFFSET_SIZE = 28


def text(value):
    return struct.pack(">h", len(value)) + value


def test_a_long_group_id_in_each_record_of_a_commit():
    """One frame of 312 kB would become a batch of 640 MB."""
    group = b"g" * 32000
    with Watched(memory_mib=100) as watched, Client(watched.port) as client:
        wait_for("a coordinator", lambda: client.find_coordinator(group.decode()) == 0)
        wait_for("a commit", lambda: list(
            client.commit(group.decode(), {("watched", 0): 5}).values()) == [0])
        parts = struct.pack(">iqh", 0, 7, 0) * 20000
        client.send_body(OFFSET_COMMIT, 2, text(group) + struct.pack(">ihqi", -1, 0, -1, 1) +
                         text(b"watched") + struct.pack(">i", 20000) + parts, False)
        answer = client.receive_raw()
        error, = struct.unpack(">h", answer[-2:])
        assert error == INVALID_COMMIT_OFFSET_SIZE, error
        assert client.committed(group.decode(), [("watched", 0)]) == {("watched", 0): (5, 0)}


def test_one_broker_described_very_often():
    with Watched(memory_mib=60) as watched, Client(watched.port) as client:
        one = struct.pack(">b", 4) + text(b"1") + struct.pack(">i", -1)
        client.send_body(DESCRIBE_CONFIGS, 3, struct.pack(">i", 5000) + one * 5000 + b"\1\1", False)
        answer = client.receive_raw()
        assert struct.unpack(">i", answer[8:12]) == (1,), "it is described once"


def test_a_long_topic_name_with_many_partitions():
    """A fetch session would keep the name with each of them."""
    name = b"n" * 32000
    with Watched(memory_mib=100) as watched, Client(watched.port) as client:
        parts = b"".join(struct.pack(">iqqi", i, 0, -1, 1000) for i in range(20000))
        client.send_body(FETCH, 7, struct.pack(">iiiibiii", -1, 0, 1, 1 << 20, 0, 0, 0, 1) +
                         text(name) + struct.pack(">i", 20000) + parts + struct.pack(">i", 0),
                         False)
        assert len(client.receive_raw()) > 20000, "each of them has its error"


def test_one_partition_written_very_often():
    """The pending writes of one partition cost time in proportion to their number."""
    entries = [{"partitionIndex": 0, "offset": 0}] * 60000
    with Watched() as watched, Client(watched.port, 300) as client:
        before = sum(shard_seconds(watched.broker.pid).values())
        client.call("DeleteRecords", 1, topics=[{"name": "watched", "partitions": entries}])
        marker = {"producerId": 7, "topics": [{"name": "markers", "partitionIndexes": [0] * 60000}]}
        client.create_topic("markers")
        client.call("WriteTxnMarkers", 1, markers=[marker])
        spent_s = sum(shard_seconds(watched.broker.pid).values()) - before
        assert spent_s < 3 or IS_INSTRUMENTED, spent_s


def test_more_elements_than_a_small_broker_has_memory_for():
    """A request of 3 MB would take 450 MB. One that names each partition is served."""
    def alter(count):
        topics = [{"topicName": "watched", "partitions": [{}] * count}]
        client.send("AlterShareGroupOffsets", 0, groupId="g", topics=topics)

    with Watched({"ottla.memory.bytes": 32 << 20}, memory_mib=100) as watched:
        with Client(watched.port) as client:
            alter(250000)
            watched.gone(client.socket, "more elements than ottla.memory.bytes allows")
        with Client(watched.port) as client:
            client.create_topic("wide", 1000)
            alter(16384 + 8000)
            client.receive("AlterShareGroupOffsets", 0)


def test_a_million_groups_without_a_name():
    with Watched(memory_mib=200) as watched:
        body = struct.pack(">i", 1000000) + bytes(2000000)
        sock = watched.raw()
        with Client(watched.port) as client:
            client.send_body(DESCRIBE_GROUPS, 0, body, False)
            watched.gone(client.socket, "more than 100,000 groups")
        sock.close()


if __name__ == "__main__":
    cases.main("limits", globals())
