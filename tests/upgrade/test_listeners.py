#!/usr/bin/env python3
"""In a rolling upgrade, partition data moves to the inter-broker listener pair by pair."""

import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
import releases
from client import batch
from tapped import carried, tapped_cluster, wait_replicated

TAGS = {
    "data_links_*_8ff5503": "slow",
    "*_84aa620": "slow",
    "*_dd67d65": "slow",
    "*_8c2a3f3": "slow",
    "*_7029478": "slow",
    "*_de7c2d9": "slow",
}


def replicate(cluster, leader, step):
    text = b"step %d, leader %d" % (step, leader)
    cluster.give_lead("t", 0, leader)
    cluster.produce("t", 0, batch([text]))
    wait_replicated(cluster, "t", text, list(cluster))
    return text


def data_links(release):
    with tapped_cluster() as cluster:
        for node in cluster:
            cluster[node].binary = release
        with cluster:
            cluster.create_on("t", [1, 2, 3])
            for node in cluster:
                cluster[node].binary = None
                cluster.restart(node)
                cluster.wait_brokers(3)
                old = set(cluster) - set(range(1, node + 1))
                text = replicate(cluster, 1, node)
                without_data_links = old if release.level < 6 else set()
                assert carried(cluster.controller, text) <= without_data_links, (node, text)
                if old:
                    replicate(cluster, 3, node)


if __name__ == "__main__":
    cases.main("upgrade", releases.for_each(data_links=data_links))
