#!/usr/bin/env python3
"""A stored file of a newer version gets an error that names it, and no record is lost. A log.dirs
that is too long gets an error as well.
"""

import glob
import os
import subprocess
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
import checkpoint_files
from account import log_says
from client import NONE, STORAGE_ERROR, Client, batch
from ottla import Broker

IDEMPOTENT = batch([b"x"], producer=(7, 0), sequence=0)


def read(path):
    with open(path, "rb") as file:
        return file.read()


def write(path, data):
    with open(path, "wb") as file:
        file.write(data)


def check_newer(pattern, change, error):
    """`error`: of a retried Produce while the file is newer; NONE if the file can be rebuilt."""
    with Broker() as broker:
        with Client(broker.port) as client:
            client.create_topic("t")
            assert client.produce("t", 0, IDEMPOTENT) == (NONE, 0)
        broker.stop()
        checkpoint_files.split(broker.data_dir)
        (path,) = glob.glob(os.path.join(broker.data_dir, pattern))
        original = read(path)
        write(path, change(original))
        broker.start()
        log_says(broker, "ERROR", path, "not supported", "this build reads")
        with Client(broker.port) as client:
            assert client.produce("t", 0, IDEMPOTENT)[0] == error
        broker.stop()
        assert error == NONE or read(path) == change(original)
        write(path, original)
        broker.start()
        with Client(broker.port) as client:
            assert client.fetch("t", 0, 0).high_watermark == 1


def test_partition_metadata():
    check_newer("t-0/partition.metadata", lambda d: d.replace(b"n: 0", b"n: 1"), STORAGE_ERROR)


def test_checkpoint():
    check_newer("groups/1/checkpoint", lambda d: d.replace(b'n": 1', b'n": 2', 1), STORAGE_ERROR)


def test_batch_magic():
    check_newer("t-0/*.log", lambda d: d[:16] + b"\3" + d[17:], STORAGE_ERROR)


def test_leader_epoch_checkpoint():
    check_newer("t-0/leader-epoch-checkpoint", lambda d: b"1" + d[1:], NONE)


def test_producer_snapshot():
    check_newer("t-0/*.snapshot", lambda d: b"\0\2" + d[2:], NONE)


def test_a_path_that_is_too_long():
    broker = Broker()
    try:
        broker.data_dir += "/d" * 2100
        ended = subprocess.run(broker.command(), capture_output=True, text=True, timeout=30)
        assert ended.returncode == 1 and "log.dirs" in ended.stderr, ended.stderr[-300:]
    finally:
        broker.close()


if __name__ == "__main__":
    cases.main("disk", globals())
