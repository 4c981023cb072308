#!/usr/bin/env python3
"""The library of `scripts/test --delays` delays and pauses a real broker, and wait_written outlasts
that."""

import os
import sys
import time
from pathlib import Path

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
import delays
from client import NONE, Client, batch, wait_for
from cluster import log_bytes
from log_files import METADATA, wait_written
from ottla import Broker

TAGS = {"*": "uninstrumented"}  # they preload the library themselves
ROUNDS = 20
MIN_WRITE_DELAY_S = 0.03  # as in delay_shim.c


def times_to_write(broker, topic, write):
    """The seconds from each write(text) until the topic's segment has the text."""
    times = []
    for number in range(ROUNDS):
        text, started = f"text-{number:02}", time.monotonic()
        write(text)
        wait_written(broker, topic, text=text.encode() if topic == METADATA else b"")
        times.append(time.monotonic() - started)
        assert text.encode() in log_bytes(broker.data_dir, topic, 0)
        time.sleep(MIN_WRITE_DELAY_S)  # a write directly after a delayed one is not delayed
    return sorted(times)


def test_segments_and_the_metadata_log_are_written_late():
    with Broker(env=delays.added_to({})) as broker, Client(broker.port) as client:

        def produce(text):
            assert client.produce("t", 0, batch([text.encode()]))[0] == NONE

        def create(text):
            client.create_topics([(text, 1, {})])

        client.create_topic("t")
        for topic, write in ("t", produce), (METADATA, create):
            assert times_to_write(broker, topic, write)[ROUNDS // 4] >= MIN_WRITE_DELAY_S, topic


def test_a_shard_pauses():
    """A shard never sleeps by itself, so the kernel's name for its wait shows the pause."""
    with Broker(env=delays.added_to({})) as broker:
        threads = Path(f"/proc/{broker.pid}/task").iterdir()
        shard = next(one for one in threads if (one / "comm").read_text().startswith("shard"))
        wait_for("a pause", lambda: "nanosleep" in (shard / "wchan").read_text(), 60, 0.002)


if __name__ == "__main__":
    cases.main("chaos", globals())
