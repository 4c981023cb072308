#!/usr/bin/env python3
"""Today's build opens the archives with data of format level 6."""

import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import archives
import cases
import features
import level6
from client import Tail, batch, until
from level6 import expect, new_cluster, ottla
from level_scenario import LevelScenario
from state import BROKER, read_log, values
from tiering import Log

TAGS = {
    "*_stopped_*": "slow",
    "*_0.[3-6].0_a_year_later": "slow",
    "*_0.[4-7].0": "slow",
    "*_three_nodes_*": "slow",
    "balancer_*": "slow",
}


class Level6OneNode(LevelScenario):
    KINDS, LEVEL, NODES = level6, 6, 1


class Level6ThreeNodes(Level6OneNode):
    NODES = 3


class Balancer(archives.Scenario):
    """A paused balancer with a reassignment in flight and a pending request of each type."""

    LEVEL = 6
    # A batch takes a second. Larger ones would leave a debt that outlasts the removal of the rate.
    RATE, PADDING, COUNT = "ottla.balance.max.bytes.per.second", bytes(16000), 200

    def set_up(self):
        # The disk of the test machine may be nearly full.
        self.cluster = new_cluster(3, {"ottla.balance.disk.percent": 100})

    def plan(self):
        found = ottla(self.cluster, "cluster", "balance")
        states = {one["broker"]: one["state"] for one in found["brokers"]}
        return found["paused"], found["rebalancing"], found["max_rate_bytes"], states[3]

    def reassigning(self):
        return [one["topic"] for one in ottla(self.cluster, "cluster", "reassignments")]

    def replicas(self):
        topics = self.cluster.metadata(1, ["moving", "waiting"])["topics"]
        return [sorted(one["partitions"][0]["replicaNodes"]) for one in topics]

    def write(self, binary):
        cluster = self.start(binary)
        for topic in ("moving", "waiting"):
            cluster.create_on(topic, [3])
        data = batch([b"x"], tail=Tail(self.PADDING + b"\0"))
        for _ in range(self.COUNT):
            cluster.produce("moving", 0, data)
        cluster.alter_configs(BROKER, "", {self.RATE: "16384"})
        ottla(cluster, "topic", "alter", "moving", "-r", 2, "--no-wait")
        until("the balancer's reassignment", self.reassigning)
        ottla(cluster, "cluster", "balance", "pause")
        ottla(cluster, "topic", "alter", "waiting", "-r", 2, "--no-wait")
        ottla(cluster, "cluster", "drain", 3, "--no-wait")
        ottla(cluster, "cluster", "rebalance", "--no-wait")

    def check(self):
        cluster = self.start()
        features.wait_equal("the plan", self.plan, (True, True, 16384, "draining"))
        expect(self.reassigning(), ["moving"])
        cluster.alter_configs(BROKER, "", {self.RATE: None})
        ottla(cluster, "cluster", "balance", "resume")
        features.wait_equal("the replicas", self.replicas, [[1, 2]] * 2)
        expect(Log(cluster, "moving").offset(), self.COUNT)
        assert values(read_log(cluster, "moving")[1]) == [b"x" + self.PADDING] * self.COUNT


SCENARIOS = [Level6OneNode, Level6ThreeNodes, Balancer]

if __name__ == "__main__":
    cases.main("upgrade", archives.cases_for(SCENARIOS))
