"""Changes a broker's files on disk, or drops them from the page cache."""

import os
import struct

import cases
from wire import crc32c


def flip(path, position, bit=6):
    """Flips one bit in place. A negative position counts from the end."""
    with open(path, "r+b") as file:
        position = file.seek(position, os.SEEK_END if position < 0 else os.SEEK_SET)
        byte = file.read(1)[0]
        file.seek(position)
        file.write(bytes([byte ^ 1 << bit]))


def evict(path):
    with open(path, "rb") as file:
        os.fsync(file.fileno())
        os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)


def skip_without_eviction(path):
    """A file on tmpfs never leaves the page cache. Call this before evict(): it reads the file."""
    with open(path, "rb") as file:
        try:
            os.preadv(file.fileno(), [bytearray(1)], 0, os.RWF_NOWAIT)
        except BlockingIOError:
            file.read()  # waits for the readahead
        except OSError as error:
            raise cases.Skip(f"TMPDIR has no page cache to miss: {error}") from error


def with_checksums(batches):
    """The bytes of edited record batches, each with a valid checksum again."""
    data, start = bytearray(batches), 0
    while start < len(data):
        end = start + 12 + struct.unpack_from(">i", data, start + 8)[0]
        struct.pack_into(">I", data, start + 17, crc32c(data[start + 21 : end]))
        start = end
    return bytes(data)
