#!/usr/bin/env python3
"""Data of each release opens whole with today's build: after a clean stop and after kill -9, on one
node and on three. This script has the kinds of data of state.py and features.py.
"""

import os
import re
import sys
from functools import partial
from pathlib import Path

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import archives
import cases
import features
import releases
from client import wait_equal
from cluster import Cluster
from clusters import FLOOR, expect_level, in_the_future, of_size, restart_all, wait_in_sync
from format_level import FORMAT_LEVEL, stored_level
from state import SETTINGS

TAGS = {
    "*_stopped_*": "slow",
    "*_0.[13-7].0_a_year_later": "slow",
    "three_nodes_*_0.[2-7].0*": "slow",
    "an_absent_node_*_0.[1-57].0": "slow",
}


def check_guard_line(broker):
    """Release 0.1.0 takes the first directory.id, and does not start because it is invalid."""
    text = Path(broker.data_dir, "meta.properties").read_text()
    guard, own = re.findall(r"(?m)^ ?directory\.id[=:](.*)$", text)
    assert re.fullmatch(r"[\w-]{22}", own) and not re.fullmatch(r"[\w-]{22}", guard), text


class OneNode(archives.Scenario):
    LEVEL, NODES = 1, 1

    def set_up(self):
        self.cluster = of_size(self.NODES, SETTINGS)
        for node in self.cluster:
            features.configure(self.cluster[node])

    def write(self, binary):
        # The first round is in a checkpoint; after a kill the second is in the journal.
        cluster = self.start(binary)
        self.states = [features.FeatureState(cluster, 0).write()]
        with in_the_future(cluster):  # or the next visit there would end the open transaction
            restart_all(cluster, Cluster.stop, binary)
            self.states[0].check_open_transaction()
        self.states.append(features.FeatureState(cluster, 1).write())
        for state in self.states:
            state.check_open_transaction()

    def check(self):
        assert stored_level(self.cluster[1]) == self.release.level
        cluster = self.start()
        expect_level(cluster, FORMAT_LEVEL)
        for node in cluster:
            check_guard_line(cluster[node])
        self.check_states()
        if not self.ahead_ms:  # today's build writes on, and reads the mixture
            self.states.append(features.FeatureState(cluster, 2).write())
            restart_all(cluster, self.end, None)
            self.check_states()

    def check_states(self):
        for state in self.states:
            state.check()


class ThreeNodes(OneNode):
    NODES = 3


def with_an_absent_node(release):
    """Two nodes raise the level and serve all data. The third joins later, and leads."""
    with archives.unpack(ThreeNodes, release, "killed") as archive:
        cluster = archive.cluster
        absent = cluster.nodes.pop(3)
        try:
            for node in cluster:
                cluster.start(node, wait=False)
            for node in cluster:
                cluster[node].wait_ready()
            wait_equal("the brokers", lambda: {1, 2} <= set(cluster.brokers(1)), True)
            expect_level(cluster, FLOOR)
            archive.check_states()
        finally:
            cluster.nodes[3] = absent
        assert stored_level(absent) == release.level
        cluster.start(3)
        cluster.wait_brokers(3)
        expect_level(cluster, FORMAT_LEVEL)
        wait_in_sync(cluster)
        last = archive.states[1]
        assert last.read_identity() == last.identity
        for topic in last.topics:
            cluster.give_lead(topic, 0, 3)
        last.identity = last.read_identity()  # the replicas have another order now
        archive.check_states()


SCENARIOS = [OneNode, ThreeNodes]

if __name__ == "__main__":
    chosen = archives.cases_for(SCENARIOS)
    for one in releases.ALL:
        chosen[f"test_an_absent_node_from_{one.version}"] = partial(with_an_absent_node, one)
    cases.main("upgrade", chosen)
