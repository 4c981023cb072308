"""Large record batches, without computing a CRC-32C over megabytes in Python."""

import functools
import struct
import time

import wire
from client import crc_raw


def apply(matrix, state):
    result = 0
    for bit, column in enumerate(matrix):
        if state >> bit & 1:
            result ^= column
    return result


def crc_after_zeros(state, count):
    """Zero bytes change the CRC's state linearly, so the step for one is squared repeatedly."""
    matrix = [crc_raw(1 << bit, b"\0") for bit in range(32)]
    while count:
        state = apply(matrix, state) if count & 1 else state
        matrix = [apply(matrix, column) for column in matrix]
        count >>= 1
    return state


@functools.lru_cache(maxsize=2)
def zero_batch(value_bytes):
    """An uncompressed batch of one record whose value is that many zero bytes."""
    now = int(time.time() * 1000)
    head = b"\0\0\0\x01" + wire.zigzag(value_bytes)
    zeros = value_bytes + 1  # and the header count
    checked = struct.pack(">hiqqqhii", 0, 0, now, now, -1, -1, -1, 1)
    checked += wire.zigzag(len(head) + zeros) + head
    crc = crc_after_zeros(crc_raw(0xFFFFFFFF, checked), zeros) ^ 0xFFFFFFFF
    return struct.pack(">qiibI", 0, len(checked) + zeros + 9, -1, 2, crc) + checked + bytes(zeros)
