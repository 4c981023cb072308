#!/usr/bin/env python3
"""flush.messages and flush.ms with flush.policy=interval. Syncs are made to fail, so a Produce that
waits for one gets KAFKA_STORAGE_ERROR and any other succeeds.

Journal syncs that have other causes are ruled out: the interval is an hour, and the monotonic clock
stands still, so the journal never looks idle.
"""

import contextlib
import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
from account import log_says
from client import NONE, STORAGE_ERROR, Client, batch
from faulty import Faulty, HeldClock

INTERVAL = {"flush.policy": "interval", "log.flush.scheduler.interval.ms": 3600000}


@contextlib.contextmanager
def failing_syncs(**topic_configs):
    """Yields (broker, clock, produce), where produce(count) returns the error code of one batch."""
    clock = HeldClock()
    broker = Faulty(INTERVAL)
    preloaded = broker.env["LD_PRELOAD"] + " " + clock.env["LD_PRELOAD"]
    broker.env.update(clock.env, LD_PRELOAD=preloaded)
    with broker, Client(broker.port) as client:
        clock.hold()
        client.create_topic("t", 1, **topic_configs)
        broker.fault("EIO sync /journal/")
        try:
            yield broker, clock, lambda count: client.produce("t", 0, batch([b"x"] * count))[0]
        finally:
            broker.kill9()


def test_without_the_settings_no_response_waits_for_a_sync():
    with failing_syncs() as (_, _, produce):
        assert [produce(10) for _ in range(5)] == [NONE] * 5


def test_flush_messages_1_syncs_before_the_response():
    with failing_syncs(flush_messages=1) as (_, _, produce):
        assert produce(1) == STORAGE_ERROR


def test_flush_messages_counts_records():
    with failing_syncs(flush_messages=5) as (_, _, produce):
        assert [produce(3), produce(1), produce(1)] == [NONE, NONE, STORAGE_ERROR]


def test_flush_ms_0_syncs_before_the_response():
    with failing_syncs(flush_ms=0) as (_, _, produce):
        assert produce(1) == STORAGE_ERROR


def test_flush_ms_syncs_in_the_background():
    with failing_syncs(flush_ms=20) as (broker, clock, produce):
        assert produce(1) == NONE
        clock.move(20)
        log_says(broker, "ERROR", "Cannot sync", "/journal/")


OPTIONS = None
if __name__ == "__main__":
    cases.main("disk", globals())
