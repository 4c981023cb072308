#!/usr/bin/env python3
"""A device with 16 KiB sectors rejects the journal's direct writes. The broker falls back to the
page cache, and its writes stay synchronous.
"""

import glob
import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
from client import NONE, Client, batch, read_batches
from faulty import Faulty


def journal_flags(broker):
    """The open flags of each of the broker's descriptors for its first journal file."""
    flags = []
    for link in glob.glob("/proc/%d/fd/*" % broker.pid):
        if os.path.realpath(link).endswith("/00000000.journal"):
            with open(link.replace("/fd/", "/fdinfo/")) as info:
                flags.append(int(info.read().split("flags:")[1].split()[0], 8))
    return flags


def check_fallback(fault):
    broker = Faulty()
    broker.fault(fault)
    with broker:
        with Client(broker.port) as client:
            client.create_topic("t")
            for offset in range(20):
                assert client.produce("t", 0, batch([b"x" * 1000 * offset])) == (NONE, offset)
            modes = [flags & (os.O_DSYNC | os.O_DIRECT) for flags in journal_flags(broker)]
            assert os.O_DSYNC in modes, modes
        broker.kill9()
        broker.start()
        with Client(broker.port) as client:
            assert client.fetch("t", 0, 0).high_watermark == 20
            assert read_batches(client.fetch("t", 0, 19).records)[0].base_offset == 19


def test_the_kernel_reports_the_alignment():
    check_fallback("SECTORS told")


def test_only_a_write_shows_the_alignment():
    check_fallback("SECTORS untold")


if __name__ == "__main__":
    cases.main("disk", globals())
