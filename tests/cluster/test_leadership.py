#!/usr/bin/env python3
"""Leadership leaves a slow disk, and does not keep returning to a broker that fails."""

import os
import sys
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
from client import batch, wait_for
from cluster import Cluster
from faulty import Faulty

DEADLINE_S = 120
# No pause of a loaded machine counts as a failure or a stall.
SETTINGS = {"leader.imbalance.check.interval.seconds": 1, "ottla.node.silent.ms": 10000}
SLOW = "much longer than on other brokers"


def write(cluster):
    """Produces a record, and returns the leader and its epoch."""
    cluster.produce("t", 0, batch([b"x"]), timeout_s=DEADLINE_S)
    entry = cluster.partition(2, "t", 0)
    return entry["leaderId"], entry["leaderEpoch"]


def write_until_led_by(cluster, *nodes):
    wait_for(f"a leader in {nodes}", lambda: write(cluster)[0] in nodes, DEADLINE_S, 0.2)


def check_stays(cluster, seconds):
    first, end = write(cluster), time.monotonic() + seconds
    while time.monotonic() < end:
        assert write(cluster) == first
        time.sleep(0.2)


@cases.tag("ci")
def test_a_slow_leader_hands_over_until_its_disk_recovers():
    with Cluster(3, SETTINGS | {"ottla.slow.disk.ms": 200}, kind=Faulty) as cluster:
        cluster.create_on("t", [1, 2, 3])
        write_until_led_by(cluster, 1)
        cluster[1].fault("DELAY 400")
        write_until_led_by(cluster, 2, 3)
        assert SLOW in cluster[1].log_tail(200)
        check_stays(cluster, 4)
        cluster[1].heal()
        write_until_led_by(cluster, 1)


@cases.tag("slow")
def test_one_fast_disk_among_slow_ones_attracts_no_leadership():
    with Cluster(3, SETTINGS | {"ottla.slow.disk.ms": 100}, kind=Faulty) as cluster:
        cluster.create_on("t", [1, 2, 3])
        write_until_led_by(cluster, 1)
        for node in (2, 1):
            cluster[node].fault("DELAY 150")
        check_stays(cluster, 14)
        for node in cluster:
            cluster[node].heal()


@cases.tag("slow")
def test_a_broker_that_keeps_failing_waits_for_its_leaderships():
    settings = SETTINGS | {"leader.imbalance.check.interval.seconds": 2}
    with Cluster(3, settings) as cluster:
        cluster.create_on("t", [1, 2, 3])
        for min_wait_s in (0, 2, 4, 8):
            cluster.kill(1)
            write_until_led_by(cluster, 2, 3)
            started = time.monotonic()
            cluster.start(1)
            write_until_led_by(cluster, 1)
            assert time.monotonic() - started >= min_wait_s


if __name__ == "__main__":
    cases.main("cluster", globals())
