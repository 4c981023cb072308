#!/usr/bin/env python3
"""A sole replica with many producers has corrupt batches after its last producer snapshot. Only
those batches fail. tests/unit/storage/test_replay_flips.c flips every bit."""

import os
import sys
from pathlib import Path

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
import checkpoint_files
from client import NONE, Client, batch, read_batches, until
from disk_files import flip
from log_dirs import SMALL
from ottla import Broker
from transactional import TransactionalProducer

CORRUPT_MESSAGE = 2
PRODUCERS, STEADY = 300, 100
SETTINGS = {**SMALL, "checkpoint.interval.ms": 1000, "transaction.state.log.num.partitions": 1}


def wait_checkpoint(broker, offset):
    until(
        f"a checkpoint at {offset}",
        lambda: checkpoint_files.next_offsets(broker.data_dir, 1) == [offset],
    )


def fill(broker, client):
    """Returns the batches of the steady producer; the last one is not sent."""
    client.create_topic("t")
    for offset in range(PRODUCERS):
        producer = client.init_producer_id()[1:]
        assert client.produce("t", 0, batch([b"short"], producer, 0)) == (NONE, offset)
    wait_checkpoint(broker, PRODUCERS)
    batches = [batch([b"steady %03d" % i], producer, i + 1) for i in range(STEADY + 1)]
    for offset, one in enumerate(batches[:-1], PRODUCERS):
        assert client.produce("t", 0, one) == (NONE, offset)
    return batches


def stop_behind_the_snapshot(broker, stop, end_offset):
    """Returns the segment."""
    wait_checkpoint(broker, end_offset)
    stop(broker)
    folder = Path(broker.data_dir, "t-0")
    assert max(int(one.stem) for one in folder.glob("*.snapshot")) <= PRODUCERS
    return folder / f"{0:020}.log"


def corrupt_offsets(client, end_offset):
    client.wait_leader("t", 0)
    corrupt = []
    for offset in range(end_offset):
        part = client.fetch_partition("t", 0, offset, max_bytes=1)
        if part["errorCode"] == CORRUPT_MESSAGE:
            corrupt.append(offset)
        else:
            assert read_batches(part["records"])[0].base_offset == offset, part
    return corrupt


def check_flipped_bits(stop):
    with Broker(SETTINGS) as broker:
        with Client(broker.port) as client:
            batches = fill(broker, client)
            writer = TransactionalProducer(client, "writer")
            writer.send("t", 0, [b"kept apart"])
            writer.send("t", 0, [b"aborted"])
            writer.end(False)
        first = PRODUCERS + STEADY
        marker = first + 2
        segment = stop_behind_the_snapshot(broker, stop, marker + 1)
        flip(segment, segment.read_bytes().index(b"steady %03d" % (STEADY - 1)))
        flip(segment, -9, bit=0)  # the marker's type: ABORT becomes COMMIT
        for _ in range(2):
            broker.restart()
            with Client(broker.port) as client:
                assert corrupt_offsets(client, marker + 1) == [first - 1, marker]
                part = client.fetch_partition("t", 0, first, committed=True)
                assert [one["firstOffset"] for one in part["abortedTransactions"]] == [first]
                assert part["lastStableOffset"] > marker, part
                assert client.produce("t", 0, batches[-2]) == (NONE, first - 1)
                assert client.produce("t", 0, batches[-1]) == (NONE, marker + 1)


def test_flipped_bits_after_a_clean_stop():
    check_flipped_bits(Broker.stop)


def test_flipped_bits_after_a_kill():
    check_flipped_bits(Broker.kill9)


def test_a_run_of_zeros():
    with Broker(SETTINGS) as broker:
        with Client(broker.port) as client:
            batches = fill(broker, client)
        end = PRODUCERS + STEADY
        segment = stop_behind_the_snapshot(broker, Broker.kill9, end)
        with open(segment, "r+b") as file:
            file.seek(file.read().index(b"steady 010"))
            file.write(bytes(6 * len(batches[0])))
        broker.start()
        with Client(broker.port) as client:
            assert corrupt_offsets(client, end) == list(range(PRODUCERS + 10, PRODUCERS + 17))
            assert client.produce("t", 0, batches[-1]) == (NONE, end)


if __name__ == "__main__":
    cases.main("disk", globals())
