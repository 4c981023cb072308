"""Message sets of magic 0 and 1, and the requests that carry them. Shares no code with the broker.

The snappy and LZ4 block functions are those of the system's libraries; the frames are made here.
"""

import ctypes
import gzip
import struct
import zlib
from typing import NamedTuple

from kcat import kcat

NONE, GZIP, SNAPPY, LZ4, ZSTD = range(5)
CODECS = (NONE, GZIP, SNAPPY, LZ4)
LOG_APPEND_TIME = 8
XERIAL = b"\x82SNAPPY\0" + struct.pack(">ii", 1, 1)
# Independent blocks of 64 KiB. Kafka's clients compute the last byte wrongly for magic 0 (KIP-57).
LZ4_HEADERS = {0: bytes.fromhex("04224d1860401a"), 1: bytes.fromhex("04224d18604082")}
BLOCK = 65536


class Message(NamedTuple):
    offset: int
    key: bytes | None
    value: bytes | None
    timestamp: int = -1
    codec: int = NONE  # of its wrapper
    is_append_time: bool = False


def snappy_block(function, data):
    out, size = ctypes.create_string_buffer(2 * BLOCK), ctypes.c_size_t(2 * BLOCK)
    call = getattr(ctypes.CDLL("libsnappy.so.1"), function)
    assert call(data, ctypes.c_size_t(len(data)), out, ctypes.byref(size)) == 0
    return out.raw[: size.value]


def lz4_block(function, data):
    out = ctypes.create_string_buffer(2 * BLOCK)
    size = getattr(ctypes.CDLL("liblz4.so.1"), function)(data, out, len(data), 2 * BLOCK)
    assert size > 0
    return out.raw[:size]


def compress(codec, data, magic=1):
    if codec == GZIP:
        return gzip.compress(data)
    blocks = [data[at : at + BLOCK // 2] for at in range(0, len(data), BLOCK // 2)]
    if codec == SNAPPY:
        return XERIAL + b"".join(sized(snappy_block("snappy_compress", one)) for one in blocks)
    packed = [lz4_block("LZ4_compress_default", one) for one in blocks]
    body = b"".join(struct.pack("<I", len(one)) + one for one in packed)
    return LZ4_HEADERS[magic] + body + bytes(4)


def decompress(codec, data, magic):
    if codec == GZIP:
        return gzip.decompress(data)
    header, order = (XERIAL, ">I") if codec == SNAPPY else (LZ4_HEADERS[magic], "<I")
    assert data.startswith(header), data[:16].hex()
    at, out = len(header), []
    while at < len(data) and (size := struct.unpack_from(order, data, at)[0]):
        block = data[at + 4 : at + 4 + (size & 0x7FFFFFFF)]
        at += 4 + len(block)
        if codec == SNAPPY:
            out.append(snappy_block("snappy_uncompress", block))
        else:
            out.append(block if size >> 31 else lz4_block("LZ4_decompress_safe", block))
    return b"".join(out)


def sized(data):
    return struct.pack(">i", -1) if data is None else struct.pack(">i", len(data)) + data


def encode(magic, message, attributes=0):
    time = struct.pack(">q", message.timestamp) if magic else b""
    body = bytes([magic, attributes]) + time + sized(message.key) + sized(message.value)
    return struct.pack(">qiI", message.offset, len(body) + 4, zlib.crc32(body)) + body


def message_set(magic, messages, codec=NONE):
    plain = b"".join(encode(magic, message) for message in messages)
    if codec == NONE:
        return plain
    latest = max(message.timestamp for message in messages)
    wrapper = Message(messages[-1].offset, None, compress(codec, plain, magic), latest)
    return encode(magic, wrapper, codec)


def decode(magic, data):
    """The whole messages with their absolute offsets; a cut one at the end is left out."""
    found, at = [], 0
    while at + 12 <= len(data):
        offset, size = struct.unpack_from(">qi", data, at)
        body, at = data[at + 12 : at + 12 + size], at + 12 + size
        if len(body) < size:
            break
        assert struct.unpack_from(">IB", body) == (zlib.crc32(body[4:]), magic)
        timestamp = struct.unpack_from(">q", body, 6)[0] if magic else -1
        fields, position = [], 14 if magic else 6
        for _ in ("key", "value"):
            length = struct.unpack_from(">i", body, position)[0]
            fields.append(None if length < 0 else body[position + 4 : position + 4 + length])
            position += 4 + max(length, 0)
        assert position == size
        codec, is_append_time = body[5] & 7, bool(body[5] & LOG_APPEND_TIME)
        if codec == NONE:
            found.append(Message(offset, *fields, timestamp, NONE, is_append_time))
            continue
        inner = decode(magic, decompress(codec, fields[1], magic))
        assert inner[0].offset == 0 if magic else inner[-1].offset == offset
        assert timestamp == max(one.timestamp for one in inner)
        base = offset - inner[-1].offset
        found += [one._replace(offset=base + one.offset, codec=codec) for one in inner]
    return found


def fetch_fields(topic, offsets, limit=1 << 20, **fields):
    """offsets: one for each partition, from partition 0 on."""
    partitions = [
        {"partition": index, "fetchOffset": offset, "partitionMaxBytes": limit}
        for index, offset in enumerate(offsets)
    ]
    return {"minBytes": 1, "topics": [{"topic": topic, "partitions": partitions}], **fields}


def fetch(client, version, topic, offset, limit=1 << 20, **fields):
    """The response for partition 0, with its decoded "messages" if the version is a legacy one."""
    response = client.call("Fetch", version, **fetch_fields(topic, [offset], limit, **fields))
    partition = response["responses"][0]["partitions"][0]
    if version < 4:
        partition["messages"] = decode(version // 2, partition["records"] or b"")
    return partition


def consume(client, version, topic, limit=1 << 20):
    """Reads as a legacy consumer does, which knows only the offsets of the messages that it got."""
    found = []
    while True:
        offset = found[-1].offset + 1 if found else 0
        partition = fetch(client, version, topic, offset, limit)
        assert partition["errorCode"] == 0, partition
        new = [one for one in partition["messages"] if one.offset >= offset]
        if not new:
            assert not partition["records"], "a cut message"
            return found
        found += new


def stored_log(chance, now_ms):
    """A compacted log of every magic and codec: [(next offset, bytes)], and its read_lines()."""
    stored, lines, offset = [], [], 0
    for magic, codec in [(m, c) for m in (0, 1) for c in (*CODECS, NONE, NONE) for _ in range(3)]:
        base, messages = offset, []
        flag = LOG_APPEND_TIME * magic * (chance.random() < 0.3)
        for _ in range(chance.randint(1, 4) if codec else 1):
            offset += chance.choice((0, 0, 5))
            value = chance.choice((None, b"v", b"v", b"w" * 20000))
            messages.append(Message(offset, b"k%d" % offset, value, now_ms - chance.randrange(99)))
            offset += 1
        outer = messages[-1]
        if codec:
            inner = (one._replace(offset=one.offset - magic * base) for one in messages)
            packed = compress(codec, b"".join(encode(magic, one) for one in inner), magic)
            outer = Message(outer.offset, None, packed, now_ms)
        stored.append((offset, encode(magic, outer, codec | flag)))
        for one in messages:
            time = (outer if flag else one).timestamp if magic else -1
            lines.append(f"{one.offset} {time} k{one.offset} {(one.value or b'NULL').decode()}")
    return stored, lines


def read_lines(broker, topic):
    words = ("-e", "-q", "-Z", "-X", "check.crcs=true", "-f", "%o %T %k %s\n")
    return kcat(broker.bootstrap, "-C", "-t", topic, *words)
