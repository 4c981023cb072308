#!/usr/bin/env python3
"""Many more partitions than file descriptors: writing, recovery, checkpoints, Fetch and shutdown
stay inside the limit, and running out of descriptors is not a disk failure.
"""

import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
from account import log_says
from client import NONE, STORAGE_ERROR, Client, batch, read_batches, wait_for
from faulty import Faulty
from log_files import wait_written
from ottla import Broker

CHUNK = 2000


def chunks():
    count = OPTIONS.partitions
    return [range(first, min(first + CHUNK, count)) for first in range(0, count, CHUNK)]


def produce_to_all(broker):
    data = batch([b"x"])
    with Client(broker.port, 300) as client:
        for chunk in chunks():
            parts = [{"index": partition, "records": data} for partition in chunk]
            topics = [{"name": "t", "partitionData": parts}]
            response = client.call("Produce", 7, acks=-1, timeoutMs=300000, topicData=topics)
            errors = {part["errorCode"] for part in response["responses"][0]["partitionResponses"]}
            assert errors == {NONE}, errors


def check_all(broker, end_offset):
    with Client(broker.port, 300) as client:
        for chunk in chunks():
            for name, part in client.fetch_many([("t", p, 0) for p in chunk]).items():
                assert (part.error, part.high_watermark) == (NONE, end_offset), (name, part)
                assert read_batches(part.records), name


@cases.tag("slow")
def test_more_partitions_than_descriptors():
    settings = {"ottla.shards": 2, "checkpoint.interval.ms": 3600000}
    broker = Broker(settings, prefix=["prlimit", "--nofile=%d" % OPTIONS.files])
    broker.start_timeout_s = broker.stop_timeout_s = 60 + OPTIONS.partitions // 100
    with broker:
        with Client(broker.port, 300) as client:
            client.create_topic("t", OPTIONS.partitions)
        produce_to_all(broker)
        broker.kill9()
        broker.start()
        check_all(broker, 1)
        produce_to_all(broker)
        broker.restart()
        check_all(broker, 2)
        broker.stop()
        errors = [line for line in broker.log().splitlines() if " ERROR " in line]
        assert not errors and "Out of file descriptors" not in broker.log(), errors[:3]


@cases.tag("slow")
def test_a_slow_stop_leaves_queued_writes_to_the_journal():
    """Writing all 300 logs would take minutes, far longer than the test waits for the stop."""
    with Faulty({"checkpoint.interval.ms": 3600000}) as broker:
        with Client(broker.port) as client:
            client.create_topic("t", 300)
            broker.fault("DELAY 200")
            parts = [{"index": partition, "records": batch([b"x"])} for partition in range(300)]
            topics = [{"name": "t", "partitionData": parts}]
            client.call("Produce", 7, acks=-1, timeoutMs=30000, topicData=topics)
        broker.stop_timeout_s = 60
        broker.stop()
        broker.heal()
        broker.start()
        with Client(broker.port) as client:
            fetched = client.fetch_many([("t", partition, 0) for partition in range(300)])
            assert {part.high_watermark for part in fetched.values()} == {1}
        assert " ERROR " not in broker.log(), broker.log()


def test_writes_wait_for_a_descriptor():
    with Faulty({"checkpoint.interval.ms": 1000}) as broker, Client(broker.port) as client:
        client.create_topic("t")
        broker.fault("EMFILE open")
        assert client.produce("t", 0, batch([b"a"])) == (NONE, 0)
        log_says(broker, "WARN", "Out of file descriptors")
        assert client.produce("t", 0, batch([b"b"])) == (NONE, 1)
        client.alter_configs(2, "t", {"retention.ms": "987654321"})
        broker.heal()
        with open(broker.data_dir + "/changes.jsonl", "a+") as changes:
            wait_for("the change", lambda: changes.seek(0) == 0 and "987654321" in changes.read())
        wait_written(broker, "t", end=2)
        assert " ERROR " not in broker.log(), broker.log()


def test_a_log_that_finds_no_descriptor_is_opened_later():
    with Faulty() as broker:
        with Client(broker.port) as client:
            client.create_topic("t")
            assert client.produce("t", 0, batch([b"a"])) == (NONE, 0)
        broker.stop()
        broker.fault("EMFILE open /groups/checkpoints")
        broker.start()
        with Client(broker.port) as client:
            assert client.fetch("t", 0, 0).error == STORAGE_ERROR
            broker.heal()
            wait_for("t-0 is online", lambda: client.fetch("t", 0, 0).high_watermark == 1)
        assert "corrupt" not in broker.log(), broker.log()


OPTIONS = None
if __name__ == "__main__":
    SIZES = [("--partitions", int, 2000, "of the topic"), ("--files", int, 256, "ulimit -n")]
    cases.main("disk", globals(), SIZES)
