"""The disk of the data directory: the rate and latency of synced writes, and its I/O counters.

The counters are the block device's, so they include file system metadata and the I/O of other
processes. A file system without a block device of its own has none; metrics that need them are NaN.
"""

import math
import mmap
import os
import subprocess
import time
from collections.abc import Callable

SECTOR_BYTES = 512
READ_SECTORS, WRITTEN_SECTORS, DISCARDED_SECTORS = 2, 6, 13  # fields of the device's stat file
WRITES, DISCARDS, FLUSHES = 4, 11, 15  # a flush counts as a write too
PROBE_WRITE_BYTES, PROBE_S = 16 << 20, 1.0
QUIET_S, QUIET_BYTES, SETTLE_LIMIT_S = 0.3, 1 << 20, 10.0
PAGE_BYTES, LOOP_FILE_BYTES = 4096, 16 << 20


def synced_writes(
    path: str, rate: int, seconds: float, ready: Callable[[], object] = lambda: None
) -> list[tuple[float, float]]:
    """Writes one synced page at a time into a file that was written before, as a journal does.

    A write starts when the next of `rate` records a second is due. Returns the start and end of
    each, in seconds since the return of ready().
    """
    with open(path, "wb") as file:
        file.write(bytes(LOOP_FILE_BYTES))
        os.fsync(file.fileno())
    writes: list[tuple[float, float]] = []
    fd = os.open(path, os.O_WRONLY | os.O_DIRECT | os.O_DSYNC)
    try:
        with mmap.mmap(-1, PAGE_BYTES) as page:
            page.write(b"x" * PAGE_BYTES)
            ready()
            began, due = time.monotonic(), 0.0
            while due < seconds:
                if (early := began + due - time.monotonic()) > 0:
                    time.sleep(early)
                start = time.monotonic() - began
                os.pwrite(fd, page, len(writes) * PAGE_BYTES % LOOP_FILE_BYTES)
                writes.append((start, time.monotonic() - began))
                due = (int(start * rate) + 1) / rate
    finally:
        os.close(fd)
    return writes


class DataDisk:
    def __init__(self, directory: str) -> None:
        self.directory = directory
        device = os.stat(directory).st_dev
        self.stat_path = f"/sys/dev/block/{os.major(device)}:{os.minor(device)}/stat"
        self.settled_operations = math.nan

    def field(self, number: int) -> float:
        try:
            with open(self.stat_path) as file:
                return int(file.read().split()[number])
        except (FileNotFoundError, IndexError):
            return math.nan

    def counter(self, field: int) -> float:
        return self.field(field) * SECTOR_BYTES

    def operations(self) -> float:
        """Writes and discards, which is what a cloud volume limits."""
        return self.field(WRITES) - self.field(FLUSHES) + self.field(DISCARDS)

    def read_bytes(self) -> float:
        return self.counter(READ_SECTORS)

    def written_bytes(self) -> float:
        return self.counter(WRITTEN_SECTORS)

    def changed_bytes(self) -> float:
        return self.written_bytes() + self.counter(DISCARDED_SECTORS)

    def sync(self) -> None:
        """Writes back the file system's dirty pages, so that they do not disturb the next run."""
        subprocess.run(["sync", "--file-system", self.directory], check=True)

    def settle(self) -> float:
        """Syncs until the brokers' deferred writes and deletions end; returns written_bytes()."""
        deadline = time.monotonic() + SETTLE_LIMIT_S
        self.sync()
        while True:
            before = self.changed_bytes()
            time.sleep(QUIET_S)
            self.sync()
            if not self.changed_bytes() - before > QUIET_BYTES or time.monotonic() > deadline:
                self.settled_operations = self.operations()
                return self.written_bytes()

    def amplification(self, written_before: float, produced_bytes: float) -> dict[str, float]:
        """What was written since the last settle(), deferred writes included."""
        operations_before = self.settled_operations
        written = self.settle() - written_before
        operations = self.settled_operations - operations_before
        return {
            "disk_bytes_per_byte": written / produced_bytes,
            "disk_operations_per_mb": operations / produced_bytes * 1e6,
        }

    def synced_latency(self, name: str, rate: int, seconds: float) -> dict[str, float]:
        """The latency of records without a broker, as the metrics NAME_p50_ms and so on.

        As for a broker, a record waits from the time it was due, and a write covers all records
        that were due before its start. A stall therefore counts for every record that it delays.
        """
        path = os.path.join(self.directory, "disk-loop")
        self.settle()
        waits: list[float] = []
        for start, end in synced_writes(path, rate, seconds):
            waits += [end - record / rate for record in range(len(waits), int(start * rate) + 1)]
        os.unlink(path)
        waits.sort()
        return {
            f"{name}_p50_ms": waits[len(waits) // 2] * 1000,
            f"{name}_p99_ms": waits[len(waits) * 99 // 100] * 1000,
            f"{name}_max_ms": waits[-1] * 1000,
        }

    def synced_mb_per_s(self) -> float:
        """The rate of large sequential writes to a new file, with O_DIRECT and O_DSYNC."""
        path = os.path.join(self.directory, "disk-probe")
        self.sync()
        with mmap.mmap(-1, PROBE_WRITE_BYTES) as block:  # page-aligned, as O_DIRECT requires
            block.write(os.urandom(PROBE_WRITE_BYTES))
            fd = os.open(path, os.O_WRONLY | os.O_CREAT | os.O_DIRECT | os.O_DSYNC)
            try:
                written, began = 0, time.monotonic()
                while (seconds := time.monotonic() - began) < PROBE_S:
                    written += os.write(fd, block)
            finally:
                os.close(fd)
                os.unlink(path)
        self.sync()
        return written / seconds / 1e6
