#!/usr/bin/env python3
"""A partition that cannot be opened stays offline alone: the others take several times what the journal
holds, and when its log is whole again it has all that was acknowledged.
"""
import os
import shutil
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases  # noqa: E402
from account import log_says  # noqa: E402
import checkpoint_files
from client import NONE, STORAGE_ERROR, Client, batch, read_batches, wait_for  # noqa: E402
from cluster import Cluster, log_bytes  # noqa: E402
from faulty import Faulty  # noqa: E402
from log_files import wait_written  # noqa: E402
from ottla import Broker  # noqa: E402

JOURNAL = 33554432
SMALL = {"journal.size.bytes": JOURNAL, "journal.file.bytes": 1048576, "checkpoint.interval.ms": 1000}
LARGE = batch([b"x" * 100000])
COVERED, UNCOVERED = 10, 3


def is_covered(data_dir):
    groups = checkpoint_files.read(data_dir)
    return any(COVERED in checkpoint_files.next_offsets(data_dir, group) for group in groups)


def put(client, topic, first, count):
    for i in range(first, first + count):
        error = client.produce(topic, 0, batch([b"%d" % i + b"x" * 100000]))[0]
        assert error == NONE, error


def fill(broker):
    """Topic a, whose last batches no checkpoint covers when the broker is gone."""
    with Client(broker.port) as client:
        client.create_topic("a", 1)
        client.create_topic("b", 1)
        put(client, "a", 0, COVERED)
        wait_for("a checkpoint covers a", lambda: is_covered(broker.data_dir))
        put(client, "a", COVERED, UNCOVERED)
    broker.kill9()


def check_all(broker, count=COVERED + UNCOVERED):
    """Topic a has everything, once."""
    with Client(broker.port) as client:
        values, offset = [], 0
        while offset < count:
            batches = read_batches(client.fetch("a", 0, offset).records)
            assert batches, "nothing at offset %d" % offset
            for found in batches:
                values += [bytes(value[:-100000]) for value in found.values]
            offset = len(values)
        assert values == [b"%d" % i for i in range(count)], values


def turn_over(port, times=3):
    """Topic b takes several times what the journal holds."""
    with Client(port, 10) as client:
        for _ in range(times * JOURNAL // len(LARGE)):
            assert client.produce("b", 0, LARGE)[0] == NONE


def error_of_a(broker):
    with Client(broker.port, 10) as client:
        return client.fetch("a", 0, 0).error


def log_path(data_dir):
    return data_dir + "/a-0/00000000000000000000.log"


def test_a_damaged_partition_holds_up_nobody_and_has_everything_when_it_is_whole_again():
    with Broker(SMALL) as broker:
        fill(broker)
        shutil.copy(log_path(broker.data_dir), broker.data_dir + "/../whole.log")
        os.truncate(log_path(broker.data_dir), 150000)
        broker.start()
        assert error_of_a(broker) == STORAGE_ERROR
        turn_over(broker.port)
        log_says(broker, "INFO", "Spilled", "journal records of the offline replica")
        for end in broker.kill9, broker.stop:  # it stays so
            end()
            broker.start()
            assert error_of_a(broker) == STORAGE_ERROR
            turn_over(broker.port, 1)
        broker.stop()
        shutil.copy(broker.data_dir + "/../whole.log", log_path(broker.data_dir))
        broker.start()
        check_all(broker)
        with Client(broker.port) as client:
            put(client, "a", COVERED + UNCOVERED, 1)
        broker.kill9()
        broker.start()
        turn_over(broker.port, 1)
        check_all(broker, COVERED + UNCOVERED + 1)


def test_a_partition_that_cannot_be_read_holds_up_nobody_and_comes_back_by_itself():
    with Faulty(SMALL) as broker:
        fill(broker)
        broker.fault("EIO read /a-0/")
        broker.start()
        assert error_of_a(broker) == STORAGE_ERROR
        turn_over(broker.port)
        broker.heal()
        wait_for("a can be read", lambda: error_of_a(broker) == NONE)
        broker.kill9()
        broker.start()
        turn_over(broker.port, 1)
        check_all(broker)


def test_a_damaged_topic_is_deleted():
    with Broker(SMALL) as broker:
        fill(broker)
        os.truncate(log_path(broker.data_dir), 150000)
        broker.start()
        turn_over(broker.port)
        with Client(broker.port, 10) as client:
            client.delete_topics(["a"])
        wait_for("the files of a leave", lambda: "a-0" not in os.listdir(broker.data_dir))
        turn_over(broker.port, 1)
        broker.restart()
        turn_over(broker.port, 1)


def test_a_node_with_a_damaged_replica_follows_the_others():
    with Cluster(3, overrides=SMALL) as cluster:
        for topic in "a", "b":
            cluster.create_topic(topic, 1, replication=3)
        for _ in range(COVERED):
            cluster.produce("a", 0, LARGE)
        node = next(n for n in (1, 2, 3) if n not in (cluster.leader("a"), cluster.leader("b")))
        data_dir = cluster[node].data_dir
        wait_for("a checkpoint covers a", lambda: is_covered(data_dir))
        for _ in range(UNCOVERED):
            cluster.produce("a", 0, LARGE)
        cluster.kill(node)
        os.truncate(log_path(data_dir), 150000)
        cluster.start(node)
        turn_over(cluster[cluster.leader("b")].port)
        for one in cluster:
            wait_written(cluster[one], "b")
        assert len({len(log_bytes(cluster[one].data_dir, "b", 0)) for one in cluster}) == 1


OPTIONS = None
if __name__ == "__main__":
    cases.main("disk", globals())
