"""Kafka's compression formats with control over their framing, and readers for all of them."""

import ctypes
import gzip
import struct
import zlib

import wire

GZIP, SNAPPY, LZ4, ZSTD = 1, 2, 3, 4
NAMES = {GZIP: "gzip", SNAPPY: "snappy", LZ4: "lz4", ZSTD: "zstd"}
XERIAL_MAGIC = b"\x82SNAPPY\0"
MAX_DECOMPRESSED_BYTES = 4 << 20
Size = ctypes.c_size_t


class Lz4Preferences(ctypes.Structure):
    """LZ4F_preferences_t."""

    _fields_ = (
        ("block_size_id", ctypes.c_int),
        ("independent", ctypes.c_int),
        ("content_checksum", ctypes.c_int),
        ("frame_type", ctypes.c_int),
        ("content_size", ctypes.c_ulonglong),
        ("dictionary_id", ctypes.c_uint),
        ("block_checksum", ctypes.c_int),
        ("rest", ctypes.c_int * 6),
    )


def sized_function(library, name):
    """A function of a shared library that returns size_t."""
    function = getattr(ctypes.CDLL(library), name)
    function.restype = Size
    return function


def lz4_frame(data, **options):
    """An LZ4 frame; options are fields of Lz4Preferences. Blocks are independent by default."""
    out = ctypes.create_string_buffer(len(data) * 2 + 1024)
    preferences = Lz4Preferences(**{"independent": 1, **options})
    size = sized_function("liblz4.so.1", "LZ4F_compressFrame")(
        out, Size(len(out)), data, Size(len(data)), ctypes.byref(preferences)
    )
    assert size <= len(out), "LZ4F_compressFrame failed"
    return out.raw[:size]


def xerial(blocks, version=1, compatible=1):
    """The framing of snappy-java around raw snappy blocks."""
    header = XERIAL_MAGIC + struct.pack(">ii", version, compatible)
    return header + b"".join(struct.pack(">i", len(block)) + block for block in blocks)


def read_snappy(data):
    if data.startswith(XERIAL_MAGIC):
        reader, blocks = wire.Reader(data), []
        while reader.at < len(data):
            if data.startswith(XERIAL_MAGIC, reader.at):
                reader.take(16)
            else:
                blocks.append(read_snappy(reader.take(reader.fixed("i"))))
        return b"".join(blocks)
    out, size = ctypes.create_string_buffer(MAX_DECOMPRESSED_BYTES), Size(MAX_DECOMPRESSED_BYTES)
    library = ctypes.CDLL("libsnappy.so.1")
    if library.snappy_uncompress(data, Size(len(data)), out, ctypes.byref(size)) != 0:
        raise ValueError("not snappy")
    return out[: size.value]


def read_lz4(data):
    """The first frame, which is all that Kafka's Java consumer reads."""
    library, context = ctypes.CDLL("liblz4.so.1"), ctypes.c_void_p()
    library.LZ4F_createDecompressionContext(ctypes.byref(context), 100)
    out, size = ctypes.create_string_buffer(MAX_DECOMPRESSED_BYTES), Size(MAX_DECOMPRESSED_BYTES)
    missing = sized_function("liblz4.so.1", "LZ4F_decompress")(
        context, out, ctypes.byref(size), data, ctypes.byref(Size(len(data))), None
    )
    library.LZ4F_freeDecompressionContext(context)
    if missing != 0:
        raise ValueError("not LZ4")
    return out[: size.value]


def read_zstd(data):
    out = ctypes.create_string_buffer(MAX_DECOMPRESSED_BYTES)
    size = sized_function("libzstd.so.1", "ZSTD_decompress")(
        out, Size(len(out)), data, Size(len(data))
    )
    if size > len(out):
        raise ValueError("not zstd")
    return out[:size]


READERS = {0: bytes, GZIP: gzip.decompress, SNAPPY: read_snappy, LZ4: read_lz4, ZSTD: read_zstd}
HEADER = struct.Struct(">qiibIhiqqqhii")
HEADER_FIELDS = (
    "base_offset length epoch magic crc attributes last_delta base_time max_time "
    "producer_id producer_epoch sequence count"
)


def read_batches(data):
    """Like wire.read_batches for every codec. An unreadable batch has no "records" key."""
    batches, at = [], 0
    while len(data) - at >= HEADER.size:
        batch = dict(zip(HEADER_FIELDS.split(), HEADER.unpack_from(data, at), strict=True))
        end = at + 12 + batch.pop("length")
        if end > len(data):
            break
        batch["bytes"] = data[at:end]
        batch["crc_ok"] = batch.pop("crc") == wire.crc32c(data[at + 21 : end])
        try:
            body = READERS[batch["attributes"] & 7](data[at + HEADER.size : end])
            batch["records"] = wire.read_records(
                body, batch["count"], batch["base_offset"], batch["base_time"]
            )
        except (ValueError, OSError, EOFError, zlib.error):
            batch["unreadable"] = True
        batches.append(batch)
        at = end
    return batches
