#!/usr/bin/env python3
"""A device that rejects writes for a moment: Linux keeps the failed pages, and marks them clean.

The device is a thinly provisioned image on a tmpfs that runs full, so writes to new blocks fail. A
remount stands for the next reboot.
"""

import os
import subprocess
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
import checkpoint_files
from account import Account, log_says
from client import Client, batch, wait_for
from faulty import Faulty, HeldClock
from mounts import Mounted, enter_namespace
from ottla import Broker

PLACED = 300000
SETTINGS = {"checkpoint.interval.ms": 2000, "ottla.journal.bypass.bytes": 131072}


def checkpointed(broker):
    """The offsets up to which checkpoints cover the logs."""
    found = checkpoint_files.read(broker.data_dir).values()
    return [log["next_offset"] for one in found for log in one["partitions"]]


def fail_writeback(kind, sizes_before=(100,), kills=False):
    clock = HeldClock()
    with (
        Mounted("tmpfs", 330) as pool,
        Mounted(kind, 320, parent=pool.path) as disk,
        Broker(SETTINGS, data_dir=disk.data, env=clock.env) as broker,
    ):
        account = Account(broker.port, partitions=1)
        account.put_many(1)
        wait_for("a checkpoint", lambda: 1 in checkpointed(broker))
        clock.hold()  # the next checkpoint fails, so it must come after the records
        for size in sizes_before:
            account.put_many(1, size)
        subprocess.run(["sync", "-f", disk.path], check=True)
        disk.trim()
        rest = pool.take_the_rest()
        before = len(account.kept)
        with Client(broker.port) as client:
            while len(account.kept) < before + 40 and account.put(client, 5000) == 0:
                pass
        assert len(account.kept) > before + 1, "the journal's blocks take writes"
        clock.release()
        log_says(broker, "ERROR", "Cannot write to the data directory")
        if kills:
            broker.kill9()
        os.unlink(rest)
        if kills:
            broker.start()
        account.wait_until_it_accepts()
        broker.stop()
        disk.remount()
        broker.start()
        account.check()


def test_the_broker_restarts_itself():
    fail_writeback("ext4")


@cases.tag("slow")
def test_another_process_recovers():
    fail_writeback("ext4", kills=True)


def test_placed_batches_precede_the_failure():
    fail_writeback("ext4", sizes_before=(PLACED, 100, PLACED, PLACED), kills=True)


@cases.tag("slow")
def test_on_xfs():
    fail_writeback("xfs", sizes_before=(PLACED, 100), kills=True)


def test_an_unknown_file_system_gets_a_sync_for_each_log():
    """Its syncfs may do nothing, as that of FUSE does. Here it fails, so that a use shows."""
    with Mounted("ramfs", 0) as disk, Faulty(data_dir=disk.data) as broker:
        broker.fault("EIO syncfs")
        with Client(broker.port) as client:
            client.create_topic("t", 200)
            for partition in range(200):
                assert client.produce("t", partition, batch([b"x"]))[0] == 0
        broker.stop()
        assert " ERROR " not in broker.log_tail(1000), broker.log_tail(5)
        assert checkpointed(broker).count(1) >= 200


if __name__ == "__main__":
    enter_namespace()
    cases.main("disk", globals())
