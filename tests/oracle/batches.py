"""Record batches for Produce: good ones, and ones that are wrong in a way of their own."""
import ctypes
import functools
import gzip
import struct
import time
import zlib
from compression.zstd import compress as zstd

import wire

HOUR_MS = 3600000


# ---- codecs
def snappy(data):
    lib, out = ctypes.CDLL("libsnappy.so.1"), ctypes.create_string_buffer(len(data) * 2 + 1024)
    size = ctypes.c_size_t(len(out))
    assert lib.snappy_compress(data, ctypes.c_size_t(len(data)), out, ctypes.byref(size)) == 0
    return out.raw[:size.value]


def lz4(data):
    lib, out = ctypes.CDLL("liblz4.so.1"), ctypes.create_string_buffer(len(data) * 2 + 1024)
    lib.LZ4F_compressFrame.restype = ctypes.c_size_t
    size = lib.LZ4F_compressFrame(out, ctypes.c_size_t(len(out)), data,
                                  ctypes.c_size_t(len(data)), None)
    return out.raw[:size]


CODECS = {1: lambda data: gzip.compress(data, mtime=0), 2: snappy, 3: lz4, 4: zstd}


# ---- parts
def patch(data, *fields):
    """The batch with other values at (offset, struct code, value), and a right checksum again."""
    data = bytearray(data)
    for at, code, value in fields:
        struct.pack_into(">" + code, data, at, value)
    return bytes(data[:17]) + struct.pack(">I", wire.crc32c(data[21:])) + bytes(data[21:])


def bad_crc(data):
    return data[:17] + b"\0\0\0\1" + data[21:]


def message(magic, value, key=None):
    """One message of a format before 2."""
    def sized(data):
        return struct.pack(">i", -1) if data is None else struct.pack(">i", len(data)) + data
    body = struct.pack(">bb", magic, 0) + (struct.pack(">q", 1000) if magic else b"")
    body += sized(key) + sized(value)
    body = struct.pack(">I", zlib.crc32(body)) + body
    return struct.pack(">qi", 0, len(body)) + body


def raw_records(*records):
    """A batch whose records are given as bytes."""
    data = wire.batch([b"x"])[:61] + b"".join(records)
    return patch(data, (8, "i", len(data) - 12), (23, "i", len(records) - 1),
                 (57, "i", len(records)))


@functools.lru_cache(None)
def of_size(size):
    """An uncompressed batch of exactly `size` bytes with one record."""
    overhead = len(wire.batch([b""])) - 2  # without the lengths of the value and the record
    for lengths in range(2, 9):
        value = bytes(size - overhead - lengths)
        if 61 + len(wire.record(0, value, None, 0, ())) == size:
            return wire.batch([value])
    raise ValueError("no batch has %d bytes" % size)


# ---- all of them
# Offsets in a batch: length 8, leader epoch 12, format 16, attributes 21, last offset's delta 23,
# first time 27, largest time 35, producer 43, its epoch 51, sequence 53, count 57.
PATCHES = {
    "magic 3": (16, "b", 3), "magic -1": (16, "b", -1), "leader epoch 9": (12, "i", 9),
    "length 0": (8, "i", 0), "length -1": (8, "i", -1),
    "base offset 7": (0, "q", 7), "base offset -7": (0, "q", -7),
    "control": (21, "h", 0x20), "transactional": (21, "h", 0x10),
    "append time": (21, "h", 8), "codec 5": (21, "h", 5), "codec 7": (21, "h", 7),
    "count 0": (57, "i", 0), "count 2": (57, "i", 2), "count 4": (57, "i", 4),
    "count -1": (57, "i", -1), "count huge": (57, "i", 2**31 - 1),
    "delta 0": (23, "i", 0), "delta 5": (23, "i", 5), "delta -1": (23, "i", -1),
    "max time wrong": (35, "q", 5), "max time -1": (35, "q", -1)}


def damaged():
    three, keyed = wire.batch([b"a", b"b", b"c"]), wire.batch([b"a"], key=b"k")
    first = wire.record(0, b"a", b"k", 0, ())
    no_key = wire.zigzag(10) + b"\0\0\0\x01\x01" + wire.zigzag(1) + b"\x01\x01\0\0"
    return {
        **{name: patch(three, field) for name, field in PATCHES.items()},
        "empty": b"", "one byte": b"\0", "short": three[:40], "cut": three[:-2],
        "trailing": three + b"xyz",
        "bad crc": bad_crc(three), "second bad crc": three + bad_crc(keyed),
        "length less": patch(three, (8, "i", len(three) - 13)),
        "length more": patch(three, (8, "i", len(three))),
        "no records": patch(three[:61], (8, "i", 49), (23, "i", 0), (57, "i", 0)),
        "no records, delta -1": raw_records(),
        "half keyed": raw_records(first, wire.record(1, b"b", None, 0, ())),
        "record length wrong": raw_records(b"\x7f" + first[1:]),
        "record header key null": raw_records(no_key),
        "seq without id": wire.batch([b"a"], producer=(-1, -1, 5)),
        "id without seq": wire.batch([b"a"], producer=(5, 0, -1)),
        "id -2": wire.batch([b"a"], producer=(-2, 0, 0))}


def compressed(codec, compress):
    now = int(time.time() * 1000)

    def made(values, key=b"k", times=None, by=compress):
        return wire.batch(values, times=times, key=key, codec=codec, compress=by)
    two = made([b"v" * 50, b"w" * 50])
    kinds = {
        "": two, ", empty": made([b"v"], by=lambda data: b""),
        ", junk": made([b"v"], by=lambda data: b"junkjunk"),
        ", count 1": patch(two, (57, "i", 1), (23, "i", 0)),
        ", max time wrong": patch(two, (35, "q", 77)), ", no key": made([b"v"], key=None),
        ", future": made([b"v"], times=[now + 2 * HOUR_MS]), ", large": made([b"L" * 30000])}
    return {"codec %d%s" % (codec, name): data for name, data in kinds.items()}


def sound():
    now, keyed = int(time.time() * 1000), wire.batch([b"a"], key=b"k")
    return {
        "three": wire.batch([b"a", b"b", b"c"]), "keyed": keyed,
        "null value": wire.batch([None], key=b"k"), "two batches": wire.batch([b"a"]) + keyed,
        "headers": wire.batch([b"a"], key=b"k", headers=[("h", b"1"), ("h", None)]),
        "large": wire.batch([b"L" * 3000], key=b"k"),
        "magic 0": message(0, b"old"), "magic 1": message(1, b"old"),
        "magic 1 keyed": message(1, b"old", key=b"k"),
        "old": wire.batch([b"o"], times=[1000]), "time 0": wire.batch([b"o"], times=[0]),
        "falling times": wire.batch([b"a", b"b", b"c"], times=[5000, 4000, 9000]),
        "future": wire.batch([b"f"], times=[now + 2 * HOUR_MS]),
        "second in the future": wire.batch([b"a", b"f"], times=[now, now + 2 * HOUR_MS])}


@functools.lru_cache(None)
def kinds():
    """{name: bytes}"""
    out = {**sound(), **damaged()}
    for codec, compress in CODECS.items():
        out.update(compressed(codec, compress))
    return out


# Those whose answers are the same, for scenes that are about something else.
PLAIN = ("three", "keyed", "headers", "null value", "two batches", "empty", "bad crc", "magic 0",
         "magic 1", "old", "time 0", "codec 1", "codec 2", "codec 3", "codec 4", "large")
