#!/usr/bin/env python3
"""Log flushes and compaction write back in steps while the journal is in use. The tests make that
writeback fail, which shows both that it happens and that its errors are not lost."""

import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
import wire
from account import Account, log_says
from client import STORAGE_ERROR, Client, wait_for
from faulty import Faulty

SIZE = 10000


def test_a_failed_writeback_loses_nothing():
    with Faulty() as broker:
        account = Account(broker.port)
        broker.fault("EIO writeback")
        assert account.put_until_error(20000, SIZE) in (STORAGE_ERROR, None)
        log_says(broker, "ERROR", "Cannot write back", "kept-")
        broker.heal()
        account.wait_until_it_accepts()
        account.check()


def test_pacing_can_be_turned_off():
    with Faulty(overrides={"ottla.background.write.bytes": 0}) as broker:
        account = Account(broker.port)
        broker.fault("EIO writeback")
        account.put_many(600, SIZE)
        account.check()
        broker.stop()
        assert "Cannot write back" not in broker.log_tail(1000)


def test_the_cleaner_is_paced():
    settings = {"log.cleaner.backoff.ms": 100}
    with Faulty(overrides=settings) as broker, Client(broker.port) as client:
        client.create_topic("t", **{"cleanup.policy": "compact", "segment.bytes": 1 << 20})
        broker.fault("EIO writeback .tmp")
        keys = iter(range(10**6))

        def has_failed():
            data = wire.batch([b"x" * SIZE], key=b"%d" % next(keys))
            assert client.produce("t", 0, data)[0] == 0
            return "Cannot write back" in broker.log_tail(1000)

        wait_for("the cleaner's writeback", has_failed, 60, 0.001)
        assert client.fetch("t", 0, 0).records


if __name__ == "__main__":
    cases.main("disk", globals())
