"""The latency of live traffic, alone and beside a reader of data that is not in the page cache.

The cold reader sends Fetch requests itself and parses only batch headers. A client library would
occupy a core, and the live clients would then wait for that core rather than for the broker.
"""

import glob
import os
import socket
import struct
import threading
import time
from concurrent.futures import ThreadPoolExecutor

from bench_wire import Wire, WireError, array, string
from brokers import Broker, BrokerError
from data_disk import DataDisk
from setting import Setting
from workloads import VALUE_BYTES, Figures, Workload, create_topic, fill

TOPIC, RECORDS = "backlog", 3_000_000
LIVE_RATE = 2000
LIVE_DELAY_S = 1.0  # load.c starts its consumer and waits this long before the first record
FETCH, FETCH_VERSION = 1, 4
FETCH_BYTES = 1 << 20  # the default of max.partition.fetch.bytes
# Positions in a Fetch response for one partition, after its length.
ERROR_AT = 4 + 4 + 4 + 2 + len(TOPIC) + 4 + 4
RECORDS_AT = ERROR_AT + 2 + 8 + 8 + 4 + 4
# Base offset, length and last offset delta of a record batch.
BATCH_HEADER = struct.Struct(">qi11xi")


def evict(broker: Broker) -> None:
    """Drops the backlog's segments, which must be synced, from the page cache."""
    pattern = os.path.join(glob.escape(broker.home), "**", TOPIC + "-0*", "*.log")
    segments = glob.glob(pattern, recursive=True)
    if not segments:
        raise BrokerError(f"{broker.name}: no segment of {TOPIC}-0 found")
    for path in segments:
        with open(path, "rb") as file:
            os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)


def receive(connection: socket.socket, view: memoryview) -> None:
    while view:
        count = connection.recv_into(view)
        if count == 0:
            raise ConnectionError("the broker closed the connection")
        view = view[count:]


def fetch(connection: socket.socket, buffer: memoryview, offset: int) -> tuple[int, int]:
    """Fetches from `offset`; returns the next offset and the bytes of the complete batches."""
    partition = struct.pack(">iqi", 0, offset, FETCH_BYTES)
    request = struct.pack(">hhi", FETCH, FETCH_VERSION, 0) + string("bench")
    request += struct.pack(">iiiib", -1, 500, 1, FETCH_BYTES, 0)
    request += array([string(TOPIC) + array([partition])])
    connection.sendall(struct.pack(">i", len(request)) + request)
    receive(connection, buffer[:4])
    (length,) = struct.unpack_from(">i", buffer)
    receive(connection, buffer[:length])
    (error,) = struct.unpack_from(">h", buffer, ERROR_AT)
    if error != 0:
        raise WireError(f"fetch at offset {offset}: error {error}")
    position = RECORDS_AT
    while position + BATCH_HEADER.size <= length:
        base, batch_length, last_delta = BATCH_HEADER.unpack_from(buffer, position)
        if position + 12 + batch_length > length:
            break
        position, offset = position + 12 + batch_length, base + last_delta + 1
    return offset, position - RECORDS_AT


def read_cold(broker: Broker, records: int, stop: threading.Event) -> Figures:
    """Reads the backlog until `stop` is set. At its end, evicts it and starts again."""
    disk, buffer = DataDisk(broker.home), memoryview(bytearray(2 * FETCH_BYTES))
    stop.wait(LIVE_DELAY_S)
    offset, total, read_before, began = 0, 0, disk.read_bytes(), time.monotonic()
    with Wire(broker.port) as wire:
        while not stop.is_set():
            if offset >= records:
                evict(broker)
                offset = 0
            offset, count = fetch(wire.socket, buffer, offset)
            total += count
    if total == 0:
        raise BrokerError(f"{broker.name}: the cold reader received no records")
    return {
        "cold_mb_per_s": total / (time.monotonic() - began) / 1e6,
        "cold_disk_bytes_per_byte": (disk.read_bytes() - read_before) / total,
    }


def live(setting: Setting, broker: Broker, topic: str) -> Figures:
    create_topic(broker, topic, 1)
    records = LIVE_RATE * (2 if setting.options.quick else 4)
    seen = setting.load(
        "latency", broker, topic, records=records, rate=LIVE_RATE, size=VALUE_BYTES, linger_ms=0,
        in_flight=5, read=1,
    )
    return {name: value for name, value in seen.items() if name.endswith(("p50_ms", "p99_ms"))}


class ColdReader(Workload):
    def records(self, setting: Setting) -> int:
        return RECORDS // (4 if setting.options.quick else 1)

    def prepare(self, setting: Setting, broker: Broker) -> None:
        fill(setting, broker, TOPIC, 1, self.records(setting))
        DataDisk(setting.home).settle()
        if broker.name == "kafka" and not setting.options.quick:
            for number in range(2):
                self.beside(setting, broker, f"live-warm-{number}")

    def beside(self, setting: Setting, broker: Broker, topic: str) -> Figures:
        evict(broker)
        stop = threading.Event()
        with ThreadPoolExecutor(1) as pool:
            reader = pool.submit(read_cold, broker, self.records(setting), stop)
            try:
                figures = live(setting, broker, topic)
            finally:
                stop.set()
            return {**figures, **reader.result()}

    def run(self, setting: Setting, broker: Broker, pair: int) -> Figures:
        figures: Figures = {}
        for is_alone in (True, False) if pair % 2 == 0 else (False, True):
            DataDisk(setting.home).sync()
            if is_alone:
                seen = live(setting, broker, f"live-alone-{pair}")
                figures.update(("alone_" + name, value) for name, value in seen.items())
            else:
                figures.update(self.beside(setting, broker, f"live-beside-{pair}"))
        for name in ("ack_p99", "end_to_end_p99"):
            figures["cold_to_alone_" + name] = figures[f"{name}_ms"] / figures[f"alone_{name}_ms"]
        return figures
