#!/usr/bin/env python3
"""Other programs use the broker's file system. test_limited_disk.py has one that takes space."""

import ctypes
import os
import subprocess
import sys
from pathlib import Path

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
import checkpoint_files
from account import log_says
from client import NONE, Client, batch, wait_for
from commands import run_ottla
from faulty import Faulty
from mounts import Mounted, enter_namespace
from ottla import Broker, BrokerError

TAGS = {"*": "ci"}
PARTITIONS = 60
ROUNDS = {"checkpoint.interval.ms": 1000, "ottla.shards": 1}
PERCENT = "ottla.retention.disk.percent"
WAIT_AND_WRITE = 7  # all flags of sync_file_range


def write_round(broker, end_offset):
    """Writes to every partition, and waits for the checkpoints that cover that."""
    with Client(broker.port) as client:
        for partition in range(PARTITIONS):
            assert client.produce("t", partition, batch([b"x"])) == (NONE, end_offset - 1)

    def are_covered():
        found = checkpoint_files.read(broker.data_dir).values()
        ends = [log["next_offset"] for one in found for log in one["partitions"]]
        return ends.count(end_offset) >= PARTITIONS

    wait_for("the checkpoints", are_covered)


def create_topic(broker):
    with Client(broker.port) as client:
        client.create_topic("t", PARTITIONS)


def test_checkpoints_do_not_wait_for_the_pages_of_a_neighbour():
    """No syncfs ends, as beside a large file on a slow disk."""
    with Mounted("ext4", 400) as disk, Faulty(ROUNDS, data_dir=disk.data) as broker:
        create_topic(broker)
        broker.fault("STALL syncfs")
        try:
            for end_offset in (1, 2, 3):
                write_round(broker, end_offset)
        finally:
            os.unlink(broker.trigger)
        write_round(broker, 4)
        assert " ERROR " not in broker.log_tail(1000), broker.log_tail(5)


@cases.tag("slow")
def test_checkpoints_go_on_while_a_neighbour_writes_gigabytes():
    """It writes one file again and again. The disk is in memory, to spare other tests."""
    with (
        Mounted("tmpfs", 720) as pool,
        Mounted("ext4", 700, parent=pool.path) as disk,
        Broker(ROUNDS, data_dir=disk.data) as broker,
    ):
        create_topic(broker)
        dump = ["dd", "if=/dev/zero", f"of={disk.path}/dump", "bs=1M", "count=256", "status=none"]
        for end_offset in range(1, 9):
            with subprocess.Popen(dump) as neighbour:
                write_round(broker, end_offset)
            assert neighbour.returncode == 0
        assert " ERROR " not in broker.log_tail(1000), broker.log_tail(5)


def fail_a_write(pool, disk):
    """The program sees its error, and the thin volume then has room again."""
    path = Path(disk.path, "other")
    path.touch()
    subprocess.run(["sync", "-f", disk.path], check=True)
    disk.trim()
    rest = pool.take_the_rest()
    with path.open("wb", buffering=0) as file:
        file.write(bytes(1 << 20))
        whole = ctypes.c_long(0)
        assert ctypes.CDLL(None).sync_file_range(file.fileno(), whole, whole, WAIT_AND_WRITE) != 0
    os.unlink(rest)
    path.unlink()


def test_a_failed_write_from_before_the_start_does_not_fail_the_directory():
    with Mounted("tmpfs", 420) as pool, Mounted("ext4", 400, parent=pool.path) as disk:
        fail_a_write(pool, disk)
        with Broker(ROUNDS, data_dir=disk.data) as broker:
            create_topic(broker)
            for end_offset in (1, 2, 3):
                write_round(broker, end_offset)
            log_says(broker, "WARN", "Each log is synced by itself")
            assert " ERROR " not in broker.log_tail(1000), broker.log_tail(5)


def test_a_share_of_an_unknown_file_system_stops_the_start():
    with Mounted("ramfs", 0) as disk:
        try:
            with Broker({PERCENT: 50}, data_dir=disk.data):
                raise AssertionError("it has started")
        except BrokerError as error:
            assert f"{PERCENT} cannot be used for {disk.data}" in str(error)


def test_a_share_of_an_unknown_file_system_is_a_finding_while_it_is_set():
    with Mounted("ramfs", 0) as disk, Broker(data_dir=disk.data) as broker:
        server = ("--bootstrap-server", f"127.0.0.1:{broker.port}")
        alter = ("kafka-configs", *server, "--alter", "--entity-type", "brokers")
        alter += ("--entity-default",)

        def is_found():
            report = run_ottla("doctor", *server, status=None).stdout
            return f"{PERCENT} cannot" in " ".join(report.split())

        run_ottla(*alter, "--add-config", f"{PERCENT}=50")
        wait_for("the finding", is_found)
        run_ottla(*alter, "--delete-config", PERCENT)
        wait_for("its end", lambda: not is_found())


if __name__ == "__main__":
    enter_namespace()
    cases.main("disk", globals())
