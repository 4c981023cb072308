#!/usr/bin/env python3
"""Under load, a broker evicts the pages that all consumers have passed, and no others."""

import ctypes
import mmap
import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import bulk
import cases
from client import NONE, PRODUCE, Client, batch, produce_body, read_produce, wait_equal, wait_for
from disk_files import evict, skip_without_eviction
from ottla import Broker

MIB = 1 << 20
CACHESTAT = 451
STEP_MIB, STEPS_MAX = 8, 40
RECORD = batch([bytes(MIB // 2)])


def dropped_mib(path, start_mib, end_mib):
    """The pages that are not cached, apart from those that the kernel has reclaimed by itself."""
    size = (end_mib - start_mib) * MIB
    extent, counts = (ctypes.c_uint64 * 2)(start_mib * MIB, size), (ctypes.c_uint64 * 5)()
    with open(path, "rb") as file:
        if ctypes.CDLL(None).syscall(CACHESTAT, file.fileno(), extent, counts, 0) != 0:
            raise cases.Skip("the kernel has no cachestat")
    cached, _, _, reclaimed, _ = counts
    return (size - (cached + reclaimed) * mmap.PAGESIZE) / MIB


class Log:
    """Partition 0 of a topic, with two batches in each MiB."""

    def __init__(self, broker, client, topic):
        client.create_topic(topic)
        self.client, self.topic, self.mib = client, topic, 0
        self.path = f"{broker.data_dir}/{topic}-0/{0:020}.log"

    def write(self):
        bodies = [produce_body(self.topic, 0, RECORD)] * (2 * STEP_MIB)
        for response in bulk.pipeline(self.client, PRODUCE, 7, bodies):
            assert read_produce(response)[0] == NONE
        self.mib += STEP_MIB

    def read(self, consumer, start_mib, end_mib):
        for offset in range(2 * start_mib, 2 * end_mib):
            found = consumer.fetch(self.topic, 0, offset, partition_bytes=1, max_wait_ms=30000)
            assert found.error == NONE and found.records[21:] == RECORD[21:]

    def evicted_mib(self, start_mib=0):
        wait_for("the file", lambda: os.path.getsize(self.path) >= self.mib * MIB, 60)
        return dropped_mib(self.path, start_mib, self.mib)


def check_reuse(settings):
    with (
        Broker({"ottla.shards": 1, **settings}) as broker,
        Client(broker.port) as producer,
        Client(broker.port) as fast,
        Client(broker.port) as paused,
    ):
        probe = os.path.join(broker.own_dir, "probe")
        with open(probe, "wb") as file:
            file.write(bytes(MIB))
        evict(probe)
        skip_without_eviction(probe)
        logs = [Log(broker, producer, name) for name in ("passed", "needed", "unread", "skipped")]
        passed, needed, unread, skipped = logs
        for log in logs:
            log.write()
        passed.read(fast, 0, STEP_MIB)
        needed.read(paused, 0, 2)
        while passed.mib < 6 * STEP_MIB or passed.evicted_mib() < 2 * STEP_MIB:
            assert passed.mib < STEPS_MAX * STEP_MIB, "the passed pages stay"
            for log in logs:
                log.write()
                if log is not unread:
                    log.read(fast, log.mib - STEP_MIB, log.mib)
        # A file has a hole until the batches from the journal are written.
        wait_equal("the evicted", lambda: (needed.evicted_mib(2), unread.evicted_mib()), (0, 0))
        assert dropped_mib(skipped.path, 0, STEP_MIB) == 0
        passed.read(paused, 0, passed.mib)


def test_placed_batches():
    check_reuse({})


def test_batches_from_the_journal():
    check_reuse({"ottla.journal.bypass.bytes": 0})


def test_write_caching():
    check_reuse({"ottla.write.caching": "true"})


if __name__ == "__main__":
    cases.main("disk", globals())
