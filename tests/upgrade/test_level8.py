#!/usr/bin/env python3
"""Today's build opens the archives with data of format level 8."""

import os
import shutil
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import archives
import cases
import level8
from cluster import Cluster
from clusters import SingleNode, restart_all
from commands import run_ottla
from level6 import SOURCE_SETTINGS, files, new_cluster, ottla
from level_scenario import LevelScenario

TAGS = {
    "*_stopped_*": "slow",
    "*_0.[56].0_a_year_later": "slow",
    "*_0.[67].0": "slow",
    "*_three_nodes_*": "slow",
    "late_voter_*": "slow",
}


class Level8OneNode(LevelScenario):
    KINDS, LEVEL, NODES = level8, 8, 1


class Level8ThreeNodes(Level8OneNode):
    NODES = 3


class JournalDevice(archives.Scenario):
    """Today's build rejects the release's older copy of the device, and replays the current one."""

    LEVEL = 8

    def set_up(self):
        self.cluster = new_cluster(1, level8.SETTINGS)

    def write(self, binary):
        cluster = self.start(binary)
        self.journals = level8.JournalDevice(cluster)
        root = self.journals.root(cluster[1])
        cluster.stop(1)
        shutil.copytree(root, root.with_name("older"))
        cluster.start_all()
        self.journals.write()
        restart_all(cluster, Cluster.stop, binary)  # a kill could come before the next stamp
        cluster.create_topic("unsynced")
        self.log = level8.Written(cluster, "unsynced")
        self.log.append()

    def check(self):
        broker, root = self.cluster[1], self.journals.root(self.cluster[1])
        self.journals.configure()
        for folder in files(broker, "unsynced-0") if self.end is Cluster.kill else ():
            shutil.rmtree(folder)
        current = root.rename(root.with_name("current"))
        root.with_name("older").rename(root)
        done = run_ottla("server", *broker.command()[2:], status=1)
        assert "is older than the data directory" in done.stdout + done.stderr, done
        shutil.rmtree(root)
        current.rename(root)
        self.start()
        self.log.check()
        self.journals.check()


class RunningMirror(archives.Scenario):
    """Today's build continues and promotes the release's mirror that keeps the identity."""

    LEVEL = 8

    def set_up(self):
        self.cluster, self.source = new_cluster(1, self.snapshots), SingleNode(SOURCE_SETTINGS)

    def write(self, binary):
        self.source[1].overrides["cluster.id"] = self.start(binary).metadata(1, [])["clusterId"]
        self.source[1].binary = binary
        self.topic = level8.SwitchedTopic(self.cluster, self.source.start_all())

    def check(self):
        self.source.start_all()
        assert ottla(self.start(), "mirror", "status", "twin")["keep_identity"]
        ottla(self.cluster, "mirror", "alter", "twin", "--from", self.source.bootstrap)
        self.topic.log.append()
        self.topic.wait_copy()
        self.topic.promote().check()


class LateVoter(archives.Scenario):
    """Node 3 is down from before the release's recovery until after the upgrade."""

    LEVEL = 8

    def set_up(self):
        self.cluster = new_cluster(3, self.snapshots)

    def write(self, binary):
        self.recovered = level8.RecoveredQuorum(self.start(binary), joining=[2])

    def check(self):
        for node in self.cluster:
            self.cluster.start(node, wait=False)
        self.recovered.check()


SCENARIOS = [Level8OneNode, Level8ThreeNodes, JournalDevice, RunningMirror, LateVoter]

if __name__ == "__main__":
    cases.main("upgrade", archives.cases_for(SCENARIOS))
