#!/usr/bin/env python3
"""Releases up to 0.2.0 use one of log.dirs. They open a node until its data may be spread."""

import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
import releases
from client import NONE, Client, batch
from cluster import Cluster
from log_dirs import alter, move, places, spread, use
from ottla import Broker

TAGS = {"*_from_8ff5503": "slow"}

UNSUPPORTED_VERSION = 35


def spread_data_keeps_the_release_out(release):
    broker = Broker()
    first, second = spread(broker)
    broker.binary = release
    with broker:
        with Client(broker.port) as client:
            client.create_topic("t", 2)
            assert client.produce("t", 1, batch([b"old"])) == (NONE, 0)
        broker.kill9()
        broker.binary = None
        use(broker, second, first)
        broker.start()
        assert places(broker, "t") == {0: first, 1: first}
        move(broker, "t", {1: second})
        broker.stop()
        broker.binary = release
        for listed in ([first], [second], [first, second]):
            use(broker, *listed)
            assert broker.spawn().process.wait(20) == 1
            broker.process = None
        broker.binary = None
        broker.start()
        with Client(broker.port) as client:
            assert b"old" in client.fetch("t", 1, 0).records


def a_node_goes_back_during_a_rolling_upgrade(release):
    cluster = Cluster(3)
    for node in (2, 3):
        cluster[node].binary = release
    first, second = spread(cluster[1])
    with cluster:
        cluster.create_on("t", [1], [1])
        cluster.produce("t", 1, batch([b"new"]))
        assert places(cluster[1], "t") == {0: first, 1: first}
        assert alter(cluster[1], "t", {1: second}) == [UNSUPPORTED_VERSION]
        cluster[1].binary = release
        cluster.restart(1)
        assert cluster.produce("t", 1, batch([b"old"])) == 1


if __name__ == "__main__":
    scenarios = releases.for_levels(
        1,
        5,
        spread=spread_data_keeps_the_release_out,
        back=a_node_goes_back_during_a_rolling_upgrade,
    )
    cases.main("upgrade", scenarios)
