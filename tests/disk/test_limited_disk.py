#!/usr/bin/env python3
"""ottla.retention.disk.percent on a small file system. Skipped where mounting is not allowed."""

import os
import sys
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
SETTINGS = {"journal.size.bytes": 32 * MIB, "journal.file.bytes": MIB,
            "ottla.retention.disk.percent": 25}
RECORDS = batch([b"x"], tail=Tail(bytes(MIB // 2)))


def test_a_steady_producer_is_never_rejected_and_a_foreign_file_deletes_nothing():
    with (
        Mounted("tmpfs", 400) as disk,
        Broker(SETTINGS, data_dir=os.path.join(disk.path, "data")) as broker,
        Client(broker.port) as client,
    ):
        client.create_topic("t")
        quota = {"key": "producer_byte_rate", "value": 30.0 * MIB, "remove": False}
        client.call("AlterClientQuotas", 0, entries=[
            {"entity": [{"entityType": "client-id", "entityName": None}], "ops": [quota]}])
        for _ in range(1200):
            assert client.produce("t", 0, RECORDS)[0] == NONE
        logs = Path(broker.data_dir, "t-0")
        wait_for("the limit", lambda: 1200 - client.list_offset("t", 0, -2)[2] < 200)
        client.delete_records("t", 0, 1100)
        wait_for("the removals", lambda: not list(logs.glob("*.deleted")))
        Path(disk.path, "foreign").write_bytes(bytes((disk.free_mib() - 1) * MIB))
        wait_for("a full disk", lambda: client.produce("t", 0, RECORDS)[0] == STORAGE_ERROR)
        os.unlink(Path(disk.path, "foreign"))
        wait_for("space", lambda: client.produce("t", 0, RECORDS)[0] == NONE)
        assert client.list_offset("t", 0, -2)[2] == 1100


if __name__ == "__main__":
    cases.main("disk", globals())
