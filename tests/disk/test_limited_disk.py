#!/usr/bin/env python3
"""ottla.retention.disk.percent on a small file system. Skipped where mounting is not allowed."""

import os
import sys
import time
from pathlib import Path

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
from mounts import Mounted, enter_namespace

if __name__ == "__main__":
    enter_namespace()

from client import NONE, STORAGE_ERROR, Client, Tail, batch, wait_for
from ottla import Broker

TAGS = {"*": "ci"}
MIB = 1 << 20
BROKER = 4
JOURNAL = {"journal.size.bytes": 32 * MIB, "journal.file.bytes": MIB}
LIMIT = {"ottla.retention.disk.percent": "25"}
RECORDS = batch([b"x"], tail=Tail(bytes(MIB // 2)))


def steadily(count, per_second):
    """Counts at this rate or below it, and never catches up after a delay. A quota is no steady
    rate: it lets a whole window's bytes through at once."""
    for number in range(count):
        due = time.monotonic() + 1 / per_second
        yield number
        time.sleep(max(0.0, due - time.monotonic()))


def produce_when_accepted(client):
    """Sends the batch again while the disk is full, as a producer does. Returns its offset."""

    def attempt():
        error, offset = client.produce("t", 0, RECORDS)
        assert error in (NONE, STORAGE_ERROR)
        return [offset] if error == NONE else None

    return wait_for("space", attempt)[0]


def test_a_steady_producer_is_never_rejected_and_a_foreign_file_deletes_nothing():
    with (
        Mounted("tmpfs", 400) as disk,
        Broker(JOURNAL | LIMIT, data_dir=os.path.join(disk.path, "data")) as broker,
        Client(broker.port) as client,
    ):
        client.create_topic("t")
        for _ in steadily(1200, per_second=60):
            assert client.produce("t", 0, RECORDS)[0] == NONE
        logs = Path(broker.data_dir, "t-0")
        wait_for("the limit", lambda: 1200 - client.list_offset("t", 0, -2)[2] < 200)
        client.delete_records("t", 0, 1100)
        wait_for("the removals", lambda: not list(logs.glob("*.deleted")))
        Path(disk.path, "foreign").write_bytes(bytes((disk.free_mib() - 1) * MIB))
        wait_for("a full disk", lambda: client.produce("t", 0, RECORDS)[0] == STORAGE_ERROR)
        os.unlink(Path(disk.path, "foreign"))
        produce_when_accepted(client)
        assert client.list_offset("t", 0, -2)[2] == 1100


def test_the_limit_frees_a_full_disk_and_a_flood_that_outruns_it_only_waits():
    with (
        Mounted("tmpfs", 400) as disk,
        Broker(JOURNAL, data_dir=os.path.join(disk.path, "data")) as broker,
        Client(broker.port) as client,
    ):
        client.create_topic("t", **{"segment.bytes": str(16 * MIB)})
        assert any(client.produce("t", 0, RECORDS)[0] == STORAGE_ERROR for _ in range(800))
        end = client.list_offset("t", 0, -1)[2]
        assert client.alter_configs(BROKER, "", LIMIT)["errorCode"] == NONE
        for offset in range(end, end + 1200):
            assert produce_when_accepted(client) == offset
        wait_for("the limit", lambda: end + 1200 - client.list_offset("t", 0, -2)[2] < 200)


if __name__ == "__main__":
    cases.main("disk", globals())
