"""Compressed record batches of seeded JSON events, as input for sync_load.c.

An event is about 400 bytes of a web shop's click stream. Field names and enumerations repeat, and
identifiers are random, so LZ4 shrinks a batch to about a third.
"""

import ctypes
import gzip
import json
import random
import struct
import time

RECORDS = 100
SEED = 1
CODECS = {"none": 0, "gzip": 1, "lz4": 3}  # the compression bits of a batch's attributes
ACTIONS = ("page_view", "search", "add_to_cart", "remove_from_cart", "checkout", "login")
COUNTRIES = ("US", "DE", "IN", "BR", "JP", "FR", "GB", "NG")
CATEGORIES = ("books", "garden", "kitchen", "shoes", "toys", "audio", "outdoor")
AGENTS = (
    "Mozilla/5.0 (X11; Linux x86_64) Firefox/128.0",
    "Mozilla/5.0 (Windows NT 10.0; Win64; x64) Chrome/126.0",
    "Mozilla/5.0 (iPhone; CPU iPhone OS 17_5) Safari/604.1",
    "shop-android/8.14.2",
)


def event(rng: random.Random, number: int) -> bytes:
    product = rng.randrange(100_000)
    fields = {
        "event_id": rng.randbytes(16).hex(),
        "time_ms": 1_700_000_000_000 + number * 7 + rng.randrange(7),
        "action": rng.choice(ACTIONS),
        "user": {"id": rng.randrange(10**7), "country": rng.choice(COUNTRIES)},
        "session": rng.randbytes(8).hex(),
        "path": f"/catalog/{rng.choice(CATEGORIES)}/{product}",
        "user_agent": rng.choice(AGENTS),
        "item": {"sku": f"SKU-{product:06d}", "quantity": rng.randint(1, 4), "currency": "EUR"},
        "price": rng.randrange(99, 20_000) / 100,
        "response": {"status": 200 if rng.random() < 0.97 else 404, "ms": rng.randrange(3, 400)},
    }
    return json.dumps(fields, separators=(",", ":")).encode()


def varint(value: int) -> bytes:
    """A signed varint in zigzag encoding."""
    rest, out = (value << 1) ^ (value >> 63), bytearray()
    while rest >= 0x80:
        out.append(rest & 0x7F | 0x80)
        rest >>= 7
    return bytes([*out, rest])


def record(offset_delta: int, value: bytes) -> bytes:
    """A record without a key or headers, at the batch's base timestamp."""
    body = b"\0" + varint(0) + varint(offset_delta) + varint(-1) + varint(len(value)) + value
    return varint(len(body) + 1) + body + varint(0)


def crc_table_entry(crc: int) -> int:
    for _ in range(8):
        crc = (crc >> 1) ^ (0x82F63B78 if crc & 1 else 0)
    return crc


CRC_TABLE = [crc_table_entry(byte) for byte in range(256)]


def crc32c(data: bytes) -> int:
    crc = 0xFFFFFFFF
    for byte in data:
        crc = CRC_TABLE[(crc ^ byte) & 0xFF] ^ (crc >> 8)
    return crc ^ 0xFFFFFFFF


def lz4_frame(data: bytes) -> bytes:
    compress = ctypes.CDLL("liblz4.so.1").LZ4F_compressFrame
    size, pointer = ctypes.c_size_t, ctypes.c_void_p
    compress.argtypes, compress.restype = (pointer, size, pointer, size, pointer), size
    # LZ4F_preferences_t: blocks of 64 kB (4) that are independent (1), as Kafka requires.
    preferences = (ctypes.c_uint * 14)(4, 1)
    out = ctypes.create_string_buffer(2 * len(data) + 1024)
    length = compress(out, len(out), data, len(data), preferences)
    if length > len(out):
        raise RuntimeError("LZ4 compression failed")
    return out.raw[:length]


def batch(codec: str, values: list[bytes], timestamp_ms: int) -> bytes:
    """A batch of format 2 without a producer ID."""
    records = b"".join(record(delta, value) for delta, value in enumerate(values))
    covered = struct.pack(">hiqq", CODECS[codec], len(values) - 1, timestamp_ms, timestamp_ms)
    covered += struct.pack(">qhii", -1, -1, -1, len(values))
    if codec == "gzip":
        records = gzip.compress(records, 6, mtime=0)
    covered += lz4_frame(records) if codec == "lz4" else records
    return struct.pack(">qiibI", 0, len(covered) + 9, -1, 2, crc32c(covered)) + covered


def write_batches(path: str, codec: str, count: int) -> None:
    """Writes `count` different batches. Only their timestamps differ between calls."""
    rng, now_ms = random.Random(SEED), int(time.time() * 1000)
    with open(path, "wb") as file:
        for first in range(0, count * RECORDS, RECORDS):
            file.write(batch(codec, [event(rng, first + i) for i in range(RECORDS)], now_ms))
