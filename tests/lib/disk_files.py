"""Changes a broker's files on disk, or drops them from the page cache."""

import ctypes
import errno
import os
import struct

import cases
from wire import crc32c

RWF_NOWAIT = 8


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
    byte = ctypes.create_string_buffer(1)
    iovec = struct.pack("PN", ctypes.addressof(byte), 1)
    preadv2 = ctypes.CDLL(None, use_errno=True).preadv2  # portable builds of Python lack it
    with open(path, "rb") as file:
        if preadv2(file.fileno(), iovec, 1, ctypes.c_long(0), RWF_NOWAIT) >= 0:
            return
        if (error := ctypes.get_errno()) != errno.EAGAIN:
            raise cases.Skip(f"TMPDIR has no page cache to miss: {os.strerror(error)}")
        file.read()  # waits for the readahead


def with_checksums(batches):
    """The bytes of edited record batches, each with a valid checksum again."""
    data, start = bytearray(batches), 0
    while start < len(data):
        end = start + 12 + struct.unpack_from(">i", data, start + 8)[0]
        struct.pack_into(">I", data, start + 17, crc32c(data[start + 21 : end]))
        start = end
    return bytes(data)
