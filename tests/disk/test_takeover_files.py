#!/usr/bin/env python3
"""The takeover of generated Kafka files. tests/apps/ takes over those of real releases."""

import os
import subprocess
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
import kafka_files
from kcat import kcat
from log_dirs import SMALL
from ottla import Broker

ORDERS = [[b"order %d" % i for i in range(10)], [b"other"]]


def takeover(broker, action):
    binary, _, *settings = broker.command()
    subprocess.run([binary, "takeover", action, *settings], check=True)


def check_orders(broker, partitions):
    lines = kcat(broker.bootstrap, "-C", "-t", "orders", "-e", "-f", "%p %o %s\n")
    assert sorted(lines) == sorted(
        f"{number} {offset} {value.decode()}"
        for number, values in enumerate(partitions)
        for offset, value in enumerate(values)
    ), lines


def test_kafkas_records_keep_their_offsets_and_outlive_the_originals():
    broker = Broker(SMALL)
    kafka_files.write(broker.data_dir, {"orders": ORDERS})
    with broker:
        check_orders(broker, ORDERS)
        kcat(broker.bootstrap, "-P", "-t", "orders", "-p", "1", lines=["new"])
        takeover(broker, "--finish")
        assert not os.path.exists(f"{broker.data_dir}/kafka.takeover")
        broker.restart()
        check_orders(broker, [ORDERS[0], [*ORDERS[1], b"new"]])


def test_an_undo_restores_the_files_of_a_crashed_kafka():
    broker = Broker(SMALL)
    kafka_files.write(broker.data_dir, {"orders": ORDERS}, is_clean=False)
    before = kafka_files.contents(broker.data_dir)
    with broker:
        check_orders(broker, ORDERS)
        kcat(broker.bootstrap, "-P", "-t", "orders", "-p", "0", lines=["new"])
        broker.stop()
        takeover(broker, "--undo")
        assert kafka_files.contents(broker.data_dir) == before


if __name__ == "__main__":
    cases.main("disk", globals())
