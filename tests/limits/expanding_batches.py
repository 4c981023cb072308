"""Compressed batches of at most 1 MiB that expand to far more. Each has a small first and last
record with the key END, and its bulk between them. Records are lists of pieces, so that a long run
of one byte is compressed only once."""

import functools
import gzip
import struct
import time
from typing import NamedTuple

import cramjam
import wire
from client import CODECS

MIB = 1 << 20
END = b"end"
FIRST_MS = int(time.time() * 1000)
LAST_MS = FIRST_MS + 1000
XERIAL = b"\x82SNAPPY\0" + struct.pack(">ii", 1, 1)
LZ4_BLOCKS_OF_4_MIB = bytes.fromhex("04224d18607073")


def run(size, byte=b"x"):
    return [byte * MIB] * (size // MIB) + [byte * (size % MIB)]


def length(pieces):
    return sum(map(len, pieces))


def record(index, key, value, empty_headers=0, delay_ms=0):
    body = [b"\0" + wire.zigzag(delay_ms) + wire.zigzag(index) + wire.zigzag(length(key)), *key]
    body += [wire.zigzag(length(value)), *value, wire.zigzag(empty_headers)]
    body += run(2 * empty_headers, b"\0")
    return [piece for piece in (wire.zigzag(length(body)), *body) if piece]


def values(count, value):
    return count, [part for i in range(1, count + 1) for part in record(i, [b"k/%d" % i], value)]


def tiny_records(count):
    bodies = (b"\0\0" + wire.zigzag(index) + b"\2k\0\0" for index in range(1, count + 1))
    return count, [b"".join(bytes([2 * len(body)]) + body for body in bodies)]


def each(pack, pieces):
    return b"".join(map(functools.cache(pack), pieces))


def gzip_members(pieces):
    return each(gzip.compress, pieces)


def lz4_frame(pieces):
    def block(piece):
        packed = bytes(cramjam.lz4.compress_block(piece, store_size=False, compression=9))
        return struct.pack("<I", len(packed)) + packed

    return LZ4_BLOCKS_OF_4_MIB + each(block, pieces) + bytes(4)


def snappy_block(pieces):
    return bytes(cramjam.snappy.compress_raw(b"".join(pieces)))


def zstd_frame(pieces):
    return bytes(cramjam.zstd.compress(b"".join(pieces)))


def zstd_window(window_log):
    """One frame of raw and run-length blocks."""

    def blocks(piece):
        out = b""
        for at in range(0, len(piece), 1 << 17):
            part = piece[at : at + (1 << 17)]
            is_run = part == part[:1] * len(part)
            out += (len(part) << 3 | is_run << 1).to_bytes(3, "little")
            out += part[:1] if is_run else part
        return out

    header = bytes.fromhex("28b52ffd00") + bytes([(window_log - 10) << 3])
    return lambda pieces: header + each(blocks, pieces) + b"\1\0\0"


def decompress(codec, data):
    if codec != "snappy":
        return bytes(getattr(cramjam, codec).decompress(data))
    reader, blocks = wire.Reader(data), []
    assert reader.take(len(XERIAL)) == XERIAL
    while reader.at < len(data):
        blocks.append(cramjam.snappy.decompress_raw(reader.take(reader.fixed("i"))))
    return b"".join(map(bytes, blocks))


class Expanding(NamedTuple):
    codec: str
    batch: bytes
    last_offset: int
    bulk: list
    last: list


def build(codec, pack, count, bulk):
    last = record(count + 1, [END], [b"last"], delay_ms=LAST_MS - FIRST_MS)
    body = pack([*record(0, [END], [b"first"]), *bulk, *last])
    batch = wire.seal(body, [FIRST_MS, LAST_MS], count + 2, codec=CODECS[codec])
    return Expanding(codec, batch, count + 1, bulk, last)
