#!/usr/bin/env python3
"""A new replica is throttled also if its leader has replayed the whole log into memory."""

import os
import sys
import time
from pathlib import Path

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
from client import NONE, Tail, batch, until
from cluster import Cluster
from tiering import Log

TAGS = {"three_*": "ci"}

TOPIC, BROKER = 2, 4
MARK, BATCH_BYTES, BATCHES = b"a batch of the history", 50_000, 160
BATCHES_PER_SECOND = 2
SETTINGS = {"ottla.shards": 1, "checkpoint.interval.ms": 3600_000}


def batches_on(broker):
    segments = Path(broker.data_dir).glob("t-0/*.log")
    return sum(path.read_bytes().count(MARK) for path in segments)


def kill_during_a_reassignment(old, side):
    new, rate = len(old) + 1, f"{side}.replication.throttled.rate"
    with Cluster(new, SETTINGS, voters=len(old)) as cluster:
        cluster.create_on("t", old)
        cluster.alter_configs(BROKER, "", {rate: str(BATCHES_PER_SECOND * BATCH_BYTES)})
        cluster.alter_configs(TOPIC, "t", {f"{side}.replication.throttled.replicas": "*"})
        data = batch([MARK], tail=Tail(bytes(BATCH_BYTES)))
        for _ in range(BATCHES):
            cluster.produce("t", 0, data)
        started = time.monotonic()
        assert cluster.reassign("t", [*old, new]) == NONE
        until("the start of the copy", lambda: batches_on(cluster[new]))
        for node in cluster:  # the new replica too, or its earlier catch-up could go on
            cluster.kill(node)
        before = batches_on(cluster[new])
        cluster.start_all()
        until("more of the copy", lambda: batches_on(cluster[new]) >= before + 4)
        copied, seconds = batches_on(cluster[new]), time.monotonic() - started
        # The first read of each leader is not delayed.
        assert copied <= BATCHES_PER_SECOND * (seconds + 3), (copied, seconds)
        cluster.alter_configs(BROKER, "", {rate: None})
        cluster.give_lead("t", 0, new)
        assert Log(cluster, "t").offset() == BATCHES
        until("the whole copy", lambda: batches_on(cluster[new]) == BATCHES)


def test_a_sole_replica_is_killed():
    kill_during_a_reassignment([1], "leader")


def test_three_replicas_are_killed():
    kill_during_a_reassignment([1, 2, 3], "follower")


if __name__ == "__main__":
    cases.main("cluster", globals())
