"""The disk of the data directory: its synced write rate and its I/O counters.

The counters are the block device's, so they include file system metadata and the I/O of other
processes. A file system without a block device of its own has none; metrics that need them are NaN.
"""

import math
import mmap
import os
import subprocess
import time

SECTOR_BYTES = 512
READ_SECTORS, WRITTEN_SECTORS, DISCARDED_SECTORS = 2, 6, 13  # fields of the device's stat file
WRITES, DISCARDS, FLUSHES = 4, 11, 15  # a flush counts as a write too
PROBE_WRITE_BYTES, PROBE_S = 16 << 20, 1.0
QUIET_S, QUIET_BYTES, SETTLE_LIMIT_S = 0.3, 1 << 20, 10.0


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
