"""Scenes for batch validation: records that contradict their header, and codec framing.

Every case goes to a partition of its own. A batch that both brokers accept is read back and looked
up by timestamp, so that a header which one broker corrects and the other keeps is a difference.
"""

import gzip
import struct
import time
import zlib

import batches
import wire
from framing import GZIP, LZ4, NAMES, SNAPPY, ZSTD, lz4_frame, xerial
from world import I32, I64

COMPRESSORS = {0: bytes, **batches.CODECS, LZ4: lz4_frame}
CODEC_NAMES = {0: "none", **NAMES}
MAX_TIMESTAMP = 35  # position in the batch header
SKIPPABLE_FRAME = struct.pack("<II", 0x184D2A50, 4) + b"skip"
TARGETS = {
    "plain": {},
    "compact": {"cleanup.policy": "compact"},
    "recompressed": {"compression.type": "uncompressed"},
    "append": {"message.timestamp.type": "LogAppendTime"},
}


def records(*offset_deltas, value=b"value"):
    return b"".join(wire.record(delta, value, b"k", 0, ()) for delta in offset_deltas)


def framed(body):
    """A record with a correct length prefix around an arbitrary body."""
    return wire.zigzag(len(body)) + body


def contents():
    """{name: (uncompressed records, record count of the header)}"""
    three, z = records(0, 1, 2), wire.zigzag
    start = b"\0\0\0" + wire.sized(b"k")  # attributes, timestamp delta, offset delta, key
    body = start + wire.sized(b"v")
    return {
        "valid": (three, 3),
        "fewer records than counted": (three, 4),
        "more records than counted": (three, 2),
        "largest count": (three, I32),
        "no records": (b"", 1),
        "offset deltas equal": (records(0, 0, 0), 3),
        "offset deltas falling": (records(2, 1, 0), 3),
        "offset deltas with a gap": (records(0, 1, 5), 3),
        "offset deltas from 1": (records(1, 2, 3), 3),
        "offset deltas negative": (records(0, -1, 2), 3),
        "last record cut": (three[:-3], 3),
        "byte after the records": (three + b"\0", 3),
        "record length 0": (z(0) + body + z(0), 1),
        "record length negative": (z(-5) + body + z(0), 1),
        "record length too small": (z(len(body)) + body + z(0), 1),
        "record length too large": (z(len(body) + 9) + body + z(0), 1),
        "record with padding": (framed(body + z(0) + b"pad"), 1),
        "record attributes set": (framed(b"\x7f" + body[1:] + z(0)), 1),
        "value longer than record": (framed(start + z(500) + b"v" + z(0)), 1),
        "value length -2": (framed(start + z(-2) + z(0)), 1),
        "header count negative": (framed(body + z(-1)), 1),
        "header count too large": (framed(body + z(1000)), 1),
        "header key null": (framed(body + z(1) + z(-1) + z(-1)), 1),
        "header key not UTF-8": (framed(body + z(1) + wire.sized(b"\xff") + z(-1)), 1),
        "varint padded": (framed(body + b"\x80\0"), 1),
        "varint endless": (framed(body + b"\x80" * 6 + b"\0"), 1),
    }


def flip(data, at):
    changed = bytearray(data)
    changed[at] ^= 0x10
    return bytes(changed)


def framings(codec, data, large):
    """{name: compressed bytes}; `data` and `large` (several LZ4 blocks) hold three records."""
    compress = COMPRESSORS[codec]
    whole, halves = compress(data), [compress(data[:20]), compress(data[20:])]
    cases = {
        "empty": b"",
        "garbage": b"these bytes are not compressed",
        "uncompressed": data,
        "cut in half": whole[: len(whole) // 2],
        "last byte cut": whole[:-1],
        "first byte wrong": flip(whole, 0),
        "garbage after the stream": whole + b"garbage",
        "two streams": b"".join(halves),
        "second stream with more records": whole + whole,
        "large": compress(large),
    }
    if codec == GZIP:
        cases["wrong checksum"] = flip(whole, -6)
        cases["wrong size"] = flip(whole, -2)
        cases["file name"] = whole[:3] + b"\x08" + whole[4:10] + b"name\0" + whole[10:]
        cases["stored"] = gzip.compress(data, 0, mtime=0)
        cases["zlib wrapper"] = zlib.compress(data)
    if codec == SNAPPY:
        cases["xerial"] = xerial([whole])
        cases["xerial, two blocks"] = xerial(halves)
        cases["xerial, two streams"] = xerial(halves[:1]) + xerial(halves[1:])
        cases["xerial, no block"] = xerial([])
        cases["xerial, cut block"] = xerial([whole])[:-2]
        cases["xerial, version 0"] = xerial([whole], version=0)
        cases["xerial, version 2"] = xerial([whole], version=2, compatible=2)
        cases["xerial, negative block length"] = xerial([]) + struct.pack(">i", -2) + whole
    if codec == LZ4:
        cases["linked blocks"] = lz4_frame(large, independent=0)
        cases["4 MiB blocks"] = lz4_frame(large, block_size_id=7)
        cases["content size"] = lz4_frame(data, content_size=len(data))
        cases["dictionary id"] = lz4_frame(data, dictionary_id=7)
        cases["wrong header checksum"] = flip(whole, 6)
        cases["no end mark"] = whole[:-4]
        cases["block checksum"] = lz4_frame(data, block_checksum=1)
        cases["wrong block checksum"] = flip(cases["block checksum"], -5)
        cases["content checksum"] = lz4_frame(data, content_checksum=1)
        cases["wrong content checksum"] = flip(cases["content checksum"], -1)
    if codec in (LZ4, ZSTD):
        cases["skippable frame first"] = SKIPPABLE_FRAME + whole
    return cases


def play(world, cases, targets):
    """Produces {name: batch} to a topic for each target and reads back the accepted batches."""
    pair = world.pair
    for target in targets:
        (topic,) = world.create_all({world.fresh("validated"): TARGETS[target]}, len(cases))
        for index, (name, batch) in enumerate(cases.items()):
            pair.note = f"{name} to {target}"
            if world.produce(topic, index, batch) != [0, 0]:
                continue
            partition = {"partition": index, "partitionMaxBytes": 1 << 20}
            pair.call("Fetch", 11, topics=[{"topic": topic, "partitions": [partition]}])
            for timestamp in (-1, -3, 4500):
                partition = {"partitionIndex": index, "timestamp": timestamp}
                topics = [{"name": topic, "partitions": [partition]}]
                pair.call("ListOffsets", 7, once=True, replicaId=-1, topics=topics)


def compressed_batches(world):
    """Each kind of wrong content in each codec, and each codec's framing."""
    cases = {}
    three, large = records(0, 1, 2), records(0, 1, 2, value=b"0123456789" * 3000)
    for codec, compress in COMPRESSORS.items():
        for name, (data, count) in contents().items():
            batch = wire.seal(compress(data), [1000], count, codec=codec)
            cases[f"{CODEC_NAMES[codec]} content: {name}"] = batch
        for name, data in framings(codec, three, large).items() if codec else ():
            cases[f"{CODEC_NAMES[codec]} framing: {name}"] = wire.seal(data, [1000], 3, codec=codec)
    play(world, cases, ("plain", "compact", "recompressed"))


def batch_timestamps(world):
    """Headers whose largest timestamp is not that of the records, as some clients write them."""
    future = int(time.time() * 1000) + 2 * batches.HOUR_MS
    timestamps = {
        "the last record's": ([2000, 9000, 3000], 3000),
        "the first record's": ([2000, 9000, 3000], 2000),
        "none": ([2000, 9000, 3000], -1),
        "zero": ([2000, 9000, 3000], 0),
        "too large": ([2000, 3000], 9000),
        "in the future": ([2000, 3000], future),
        "hides a record in the future": ([2000, future], 2000),
        "none, hides a record in the future": ([2000, future], -1),
        "set, records have none": ([-1, -1], 9000),
        "right, records have none": ([-1, -1], -1),
        "right, first record has none": ([-1, 5000], 5000),
        "right, negative": ([-5, -7], -5),
        "right, largest": ([I64], I64),
    }
    cases = {}
    for codec, compress in COMPRESSORS.items():
        for name, (times, claimed) in timestamps.items():
            batch = wire.batch([b"v"] * len(times), times, b"k", codec=codec, compress=compress)
            cases[f"{CODEC_NAMES[codec]} max timestamp: {name}"] = batches.patch(
                batch, (MAX_TIMESTAMP, "q", claimed)
            )
    play(world, cases, ("plain", "recompressed", "append"))
