#!/usr/bin/env python3
"""The directories of a large topic are renamed in the background. The disk holds those renames
until the test lets them go.
"""

import contextlib
import glob
import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
from client import NONE, RETRIABLE, Client, batch, wait_for
from faulty import Faulty

PARTITIONS = 300
SETTINGS = {"ottla.shards": 2, "ottla.topic.partition.groups": 2, "log.segment.delete.delay.ms": 0}


def directories(broker):
    return glob.glob(broker.data_dir + "/big-*")


def end_offsets(client):
    fetched = client.fetch_many([("big", partition, 0) for partition in range(PARTITIONS)])
    return {part.high_watermark for part in fetched.values()}


@contextlib.contextmanager
def deletion_in_progress():
    with Faulty(SETTINGS) as broker, Client(broker.port, 10) as client:
        client.create_topic("big", PARTITIONS)
        for partition in range(PARTITIONS):
            assert client.produce("big", partition, batch([b"old"])) == (NONE, 0)
        wait_for("the directories", lambda: len(directories(broker)) == PARTITIONS, 60)
        broker.fault("HOLD rename")
        try:
            assert client.delete_topics(["big"]) == {"big": NONE}
            wait_for("a rename waits", lambda: os.path.exists(broker.trigger + ".held"), 60)
            yield broker, client
        finally:
            broker.heal()


def test_the_controller_goes_on():
    with deletion_in_progress() as (broker, client):
        client.create_topic("next")
        assert client.produce("next", 0, batch([b"x"])) == (NONE, 0)
        broker.heal()
        wait_for("the directories are removed", lambda: not directories(broker), 60)


def test_a_topic_of_the_same_name_waits_and_starts_empty():
    with deletion_in_progress() as (broker, client):
        wanted = {"name": "big", "numPartitions": PARTITIONS, "replicationFactor": 1}
        (result,) = client.call("CreateTopics", 7, timeoutMs=30000, topics=[wanted])["topics"]
        assert result["errorCode"] == NONE
        assert client.produce("big", 0, batch([b"early"]))[0] in RETRIABLE
        broker.heal()
        wait_for("the new topic", lambda: end_offsets(client) == {0}, 60)
        assert client.produce("big", PARTITIONS - 1, batch([b"new"])) == (NONE, 0)
        broker.restart()
        with Client(broker.port) as again:
            assert b"new" in again.fetch("big", PARTITIONS - 1, 0).records
            assert end_offsets(again) == {0, 1}


def test_a_crash_leaves_no_old_records():
    with deletion_in_progress() as (broker, _):
        broker.kill9()
        broker.heal()
        broker.start()
        wait_for("the directories are removed", lambda: not directories(broker), 60)
        with Client(broker.port) as client:
            client.create_topic("big", PARTITIONS)
            assert end_offsets(client) == {0}


if __name__ == "__main__":
    cases.main("disk", globals())
