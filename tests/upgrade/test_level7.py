#!/usr/bin/env python3
"""Today's build opens the archives with data of format level 7."""

import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import archives
import cases
import level7
from level6 import new_cluster
from level_scenario import LevelScenario

TAGS = {
    "*_stopped_*": "slow",
    "*_0.[4-6].0_a_year_later": "slow",
    "*_0.[5-7].0": "slow",
    "*_three_nodes_*": "slow",
    "grants_*": "slow",
}


class Level7OneNode(LevelScenario):
    KINDS, LEVEL, NODES = level7, 7, 1

    def prepare(self):
        self.share_clock()
        super().prepare()


class Level7ThreeNodes(Level7OneNode):
    NODES = 3


class Grants(archives.Scenario):
    """Each of two replicas lacks records that only the other has."""

    LEVEL = 7

    def set_up(self):
        self.cluster = new_cluster(3, self.snapshots)

    def write(self, binary):
        self.state = level7.Grants(self.start(binary))

    def check(self):
        cluster, state = self.cluster, self.state
        cluster.start(1, wait=False)
        cluster.start(3)
        cluster[1].wait_ready()
        state.check_alone(3, "unclean")
        self.end(cluster, 3)
        cluster.start(2)
        state.check_alone(2, "granted")
        state.rejoin(3)
        # A new grant without ottla.two.replicas.failover: the cluster was created at level 7.
        cluster.kill(2)
        state.logs["granted"].append()
        state.logs["granted"].check()


SCENARIOS = [Level7OneNode, Level7ThreeNodes, Grants]

if __name__ == "__main__":
    cases.main("upgrade", archives.cases_for(SCENARIOS))
