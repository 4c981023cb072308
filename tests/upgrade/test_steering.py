#!/usr/bin/env python3
"""The commands for incidents and topics, while a node runs a release without their requests."""

import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
import metrics
import releases
import tiering
from client import NONE
from steering import OFFSETS, SETTINGS, aged, commit, coordinator, text, until
from tiering import ottla

TAGS = {"*": "slow"}
SEEK = ("group", "seek", "g", "-t", "t", "--to", "1", "--force")


def join(cluster):
    with coordinator(cluster) as client:
        error, generation, member = client.join("g", session_ms=120000)
        assert error == client.sync("g", generation, member) == NONE


def mixed_cluster(release):
    def partitions_with_an_age():
        series = metrics.Scrape(cluster[2]).select("kafka_consumergroup_group_lag_seconds")
        return [labels["partition"] for labels, _ in series]

    cluster = tiering.new_cluster(3, SETTINGS)
    cluster[1].binary = release
    with cluster, cluster.connect(2) as client:
        until("the offsets topic", lambda: client.find_coordinator("g") == NONE)
        cluster.give_lead(OFFSETS, 0, 2)
        cluster.create_on("t", [1], [2])
        for partition in (0, 1):
            cluster.produce("t", partition, aged(60, [b"x"] * 3))
            commit(cluster, "g", 0, partition=partition)
        until("the new leader's age", lambda: partitions_with_an_age() == ["1"])
        assert ottla(cluster, "group", "describe", "g")["lag"] == 6
        assert "older Ottla: 1." in text(cluster, "client", "list", status=1)
        assert "Some brokers" in text(cluster, "topic", "describe", "t")

        join(cluster)
        ottla(cluster, *SEEK)
        cluster.give_lead(OFFSETS, 0, 1)
        assert ottla(cluster, "group", "describe", "g")["lag"] == 4
        join(cluster)
        assert "older Ottla" in text(cluster, *SEEK, status=1)
        ottla(cluster, "topic", "truncate", "t")
        assert tiering.Log(cluster, "t").offset(tiering.EARLIEST) == 3


if __name__ == "__main__":
    cases.main("upgrade", {**globals(), **releases.for_levels(6, 6, a_mixed_cluster=mixed_cluster)})
