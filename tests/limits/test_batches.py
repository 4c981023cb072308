#!/usr/bin/env python3
"""Produce validates the records of every batch, and the size limits agree with each other."""

import gzip
import os
import struct
import sys
import threading
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
import toolchains

try:  # the codecs are packages of the clients' environment
    import cramjam
except ImportError:
    try:
        python = toolchains.python()
    except toolchains.Unavailable as why:
        cases.skip_all("limits", "no Python packages: %s" % why)
    os.execv(python, [python, *sys.argv])

import wire
from client import CODECS, PRODUCE, Client, produce_body, read_produce, wait_for
from cluster import Cluster
from hostile import MIB, Watched
from large_batches import zero_batch
from ottla import Broker

NONE, MESSAGE_TOO_LARGE, RECORD_LIST_TOO_LARGE, INVALID_RECORD = 0, 10, 18, 87
NOW = int(time.time() * 1000)
# Magic number, flags, block size and header checksum.
LZ4_INDEPENDENT, LZ4_LINKED = bytes.fromhex("04224d18604082"), bytes.fromhex("04224d184040c0")


def lz4_frame(data, header=LZ4_INDEPENDENT):
    """A frame of uncompressed blocks."""
    blocks = [data[at : at + 65536] for at in range(0, len(data), 65536)]
    return header + b"".join(struct.pack("<I", len(b) | 1 << 31) + b for b in blocks) + bytes(4)


PACK = {
    "none": bytes,
    "gzip": gzip.compress,
    "snappy": lambda data: bytes(cramjam.snappy.compress_raw(data)),
    "lz4": lz4_frame,
    "zstd": lambda data: bytes(cramjam.zstd.compress(data)),
}


def records(deltas, value=b"value", delays_ms=None):
    delays_ms = delays_ms or [0] * len(deltas)
    return b"".join(
        wire.record(delta, value, None, delay, ())
        for delta, delay in zip(deltas, delays_ms, strict=True)
    )


def sealed(body, count, codec):
    return wire.seal(body, [NOW], count, codec=CODECS[codec])


def gzip_bomb(mib):
    """A valid batch of `mib` records of 1 MiB each, and about 1 KiB for each when compressed."""
    zeros = gzip.compress(bytes(MIB + 1))  # the value and the header count
    members = []
    for index in range(mib):
        head = b"\0\0" + wire.zigzag(index) + b"\x01" + wire.zigzag(MIB)
        members += [gzip.compress(wire.zigzag(len(head) + MIB + 1) + head), zeros]
    return sealed(b"".join(members), mib, "gzip")


def test_records_must_match_their_header_in_every_codec():
    good = records([0, 1, 2])
    with Broker() as broker, Client(broker.port) as client:
        client.create_topic("t")
        for number, (codec, pack) in enumerate(PACK.items()):
            bad = {
                "too few counted": sealed(pack(good), 2, codec),
                "too many counted": sealed(pack(good), 4, codec),
                "the largest count": sealed(pack(good), 2**31 - 1, codec),
                "equal offsets": sealed(pack(records([0, 0, 0])), 3, codec),
                "swapped offsets": sealed(pack(records([0, 2, 1])), 3, codec),
                "a byte behind the records": sealed(pack(good + b"\0"), 3, codec),
                "a cut record": sealed(pack(good[:-1]), 3, codec),
                "a cut stream": sealed(pack(good)[:-3], 3, codec),
                "no records": sealed(pack(b""), 1, codec),
                "garbage": sealed(b"these bytes are not compressed", 1, codec),
            }
            for name, batch in bad.items():
                assert client.produce("t", 0, batch)[0] == INVALID_RECORD, (codec, name)
            assert client.produce("t", 0, sealed(pack(good), 3, codec)) == (NONE, 3 * number)


def test_lz4_must_be_one_frame_of_independent_blocks():
    good = records([0, 1])
    half = len(good) // 2
    assert bytes(cramjam.lz4.decompress(lz4_frame(good, LZ4_LINKED))) == good
    with Broker() as broker, Client(broker.port) as client:
        client.create_topic("t")
        for body in (lz4_frame(good, LZ4_LINKED), lz4_frame(good[:half]) + lz4_frame(good[half:])):
            assert client.produce("t", 0, sealed(body, 2, "lz4"))[0] == INVALID_RECORD


def test_max_timestamp_comes_from_the_records():
    """The header names the last record's timestamp, as kafka-go writes it."""
    body = records([0, 1, 2], delays_ms=[0, 5000, 0])
    with Broker() as broker, Client(broker.port) as client:
        for codec, pack in PACK.items():
            client.create_topic(codec)
            assert client.produce(codec, 0, sealed(pack(body), 3, codec)) == (NONE, 0)
            assert client.list_offset(codec, 0, NOW + 1) == (NONE, NOW + 5000, 1), codec
            (stored,) = wire.read_batches(client.fetch(codec, 0, 0).records)
            assert stored["max_time"] == NOW + 5000 and stored["crc_ok"], codec


def test_validation_of_compressed_records_can_be_turned_off():
    miscounted = records([0, 1, 2])
    with Broker({"ottla.validate.compressed.records": "false"}) as broker:
        with Client(broker.port) as client:
            client.create_topic("t")
            client.create_topic("plain", compression_type="uncompressed")
            batch = sealed(gzip.compress(miscounted), 2, "gzip")
            assert client.produce("t", 0, batch) == (NONE, 0)
            assert client.produce("plain", 0, batch)[0] == INVALID_RECORD
            assert client.produce("t", 0, sealed(miscounted, 2, "none"))[0] == INVALID_RECORD


def test_a_bomb_takes_little_memory_and_other_batches_overtake_it():
    bomb, small = gzip_bomb(400), sealed(gzip.compress(records([0])), 1, "gzip")
    with Watched({"ottla.shards": 1}, memory_mib=60) as watched:
        with Client(watched.port, 120) as slow, Client(watched.port) as other:
            slow.create_topic("t")
            first = slow.send_body(PRODUCE, 7, produce_body("t", 0, bomb), False)
            second = slow.send_body(PRODUCE, 7, produce_body("t", 0, wire.batch([b"next"])), False)
            for offset in range(20):
                assert other.produce("t", 0, small) == (NONE, offset)
            assert read_produce(slow.answer(first)) == (NONE, 20)
            assert read_produce(slow.answer(second)) == (NONE, 420), "order on one connection"


def test_batches_with_acks_0_survive_the_close_of_their_connection():
    with Broker() as broker, Client(broker.port) as reader:
        reader.create_topic("t")
        with Client(broker.port) as client:
            for batch in (gzip_bomb(30), wire.batch([b"a"]), gzip_bomb(2)):
                client.send_body(PRODUCE, 7, produce_body("t", 0, batch, acks=0), False)
        wait_for("all records", lambda: reader.list_offset("t", 0)[2] == 33)
        stored = wire.read_batches(reader.fetch_to_end("t", 0, 30)["records"])
        assert [one["count"] for one in stored] == [1, 2]


def test_shutdown_does_not_wait_for_a_validation():
    with Broker() as broker, Client(broker.port) as client, Client(broker.port) as other:
        client.create_topic("t")
        for _ in range(3):
            client.send_body(PRODUCE, 7, produce_body("t", 0, gzip_bomb(900)), False)
        assert other.list_offset("t", 0)[2] == 0
        broker.restart()
        with Client(broker.port) as again:
            assert again.list_offset("t", 0)[2] < 2700


def test_a_batch_is_measured_after_recompression():
    with Watched(memory_mib=60) as watched, Client(watched.port, 120) as client:
        client.create_topic("plain", compression_type="uncompressed")
        client.create_topic("roomy", compression_type="uncompressed", max_message_bytes=4 * MIB)
        client.create_topic("lz4", compression_type="lz4", max_message_bytes=200000)
        client.create_topic(
            "short", compression_type="uncompressed", max_message_bytes=4 * MIB, segment_bytes=MIB
        )
        assert client.produce("plain", 0, gzip_bomb(2))[0] == MESSAGE_TOO_LARGE
        assert client.produce("plain", 0, gzip_bomb(100))[0] == MESSAGE_TOO_LARGE
        assert client.produce("lz4", 0, gzip_bomb(100))[0] == MESSAGE_TOO_LARGE
        assert client.produce("short", 0, gzip_bomb(2))[0] == RECORD_LIST_TOO_LARGE
        assert client.produce("lz4", 0, gzip_bomb(20)) == (NONE, 0)
        assert client.produce("roomy", 0, gzip_bomb(2)) == (NONE, 0)
        (stored,) = wire.read_batches(client.fetch("roomy", 0, 0).records)
        assert [one["value"] for one in stored["records"]] == [bytes(MIB)] * 2


def test_max_decompressed_message_bytes_limits_each_compressed_record():
    with Broker() as broker, Client(broker.port) as client:
        client.create_topic("t", max_decompressed_message_bytes=1000)
        several, large = records([0, 1, 2], bytes(600)), records([0], bytes(1000))
        assert client.produce("t", 0, sealed(gzip.compress(several), 3, "gzip"))[0] == NONE
        assert client.produce("t", 0, sealed(large, 1, "none"))[0] == NONE
        assert client.produce("t", 0, sealed(gzip.compress(large), 1, "gzip"))[0] == INVALID_RECORD


def largest_admitted(client, topic):
    """Bisects to 64 KiB; every batch on the way is stored or gets MESSAGE_TOO_LARGE."""
    low, high = 0, 48 * MIB
    while high - low > 65536:
        size = (low + high) // 2
        error, _ = client.produce(topic, 0, zero_batch(size))
        assert error in (NONE, MESSAGE_TOO_LARGE), (size, error)
        low, high = (size, high) if error == NONE else (low, size)
    return low


def test_every_admitted_batch_fits_the_smallest_journal():
    settings = {"journal.size.bytes": 32 * MIB, "message.max.bytes": 64 * MIB}
    with Watched(settings, memory_mib=400, slowest_s=20) as watched:
        with Client(watched.port) as client:
            client.create_topic("t")
            size = largest_admitted(client, "t")
            assert 6 * MIB <= size < 32 * MIB, size
            for _ in range(6):
                assert client.produce("t", 0, zero_batch(size))[0] == NONE


@cases.tag("slow")
def test_every_admitted_batch_fits_a_follower_with_lower_limits():
    lower = {"journal.size.bytes": 128 * MIB, "socket.request.max.bytes": 100000}
    with Cluster(3, {"message.max.bytes": 64 * MIB}, each={2: lower, 3: lower}) as cluster:
        cluster.create_on("t", [1, 2, 3])
        cluster.give_lead("t", 0, 1)
        cluster.create_topic("other")
        with cluster.connect(1) as client:
            size = largest_admitted(client, "t")
        assert 15 * MIB < size <= 16 * MIB, size
        errors = []

        def write():
            with cluster.connect(1) as writer:
                errors.extend(writer.produce("t", 0, zero_batch(size))[0] for _ in range(4))

        threads = [threading.Thread(target=write) for _ in range(3)]
        for thread in threads:
            thread.start()
        for offset in range(20):
            assert cluster.produce("other", 0, wire.batch([b"x"])) == offset
        for thread in threads:
            thread.join()
        assert errors == [NONE] * 12, errors


def sync_large_group(client, group, size):
    """The error of a SyncGroup that stores an assignment of `size` bytes."""
    client.wait_coordinator(group)
    _, generation, member = wait_for("a member", lambda: joined(client, group))
    assignments = [{"memberId": member, "assignment": bytes(size)}]
    return client.call(
        "SyncGroup", 1, groupId=group, generationId=generation, memberId=member,
        assignments=assignments,
    )["errorCode"]  # fmt: skip


def joined(client, group):
    result = client.join(group)
    return result[0] == NONE and result


def test_group_metadata_follows_message_max_bytes():
    settings = {"message.max.bytes": 20 * MIB, "group.initial.rebalance.delay.ms": 0}
    with Broker(settings) as broker:
        with Client(broker.port) as client:
            assert sync_large_group(client, "fits", 12 * MIB) == NONE
            assert sync_large_group(client, "too-large", 21 * MIB) != NONE
        broker.restart()
        with Client(broker.port) as client:

            def members():
                return client.call("DescribeGroups", 0, groups=["fits"])["groups"][0]["members"]

            assert len(wait_for("the stored group", members)[0]["memberAssignment"]) == 12 * MIB


if __name__ == "__main__":
    cases.main("limits", globals())
