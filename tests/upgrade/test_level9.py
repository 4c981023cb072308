#!/usr/bin/env python3
"""Today's build opens the archives with data of format level 9."""

import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import acls
import archives
import cases
import level9
import share
from client import batch, until, wait_equal, wait_log
from commands import run_ottla
from histories import SNAPSHOTS
from level6 import committed, expect, files, new_cluster, ottla
from level7 import content
from level_scenario import LevelScenario
from state import BROKER
from tiering import EARLIEST, Log

TAGS = {
    "*_stopped_*": "slow",
    "*_0.6.0_a_year_later": "slow",
    "*_0.7.0": "slow",
    "*_three_nodes_*": "slow",
}


class Level9OneNode(LevelScenario):
    KINDS, LEVEL, NODES = level9, 9, 1


class Level9ThreeNodes(Level9OneNode):
    NODES = 3


class SnapshotParts(archives.Scenario):
    """A metadata snapshot of several batches."""

    LEVEL = 9

    def set_up(self):
        settings = SNAPSHOTS | acls.AUTHORIZER | {"super.users": "User:ANONYMOUS"}
        self.cluster = new_cluster(1, settings)

    def rules(self):
        names = (f"{self.round} {number} ".ljust(1000, "x") for number in range(300))
        return [acls.acl("ann", acls.READ, acls.GROUP, name) for name in names]

    def replace_rules(self):
        self.round = getattr(self, "round", 0) + 1
        with self.cluster.connect() as client:
            acls.revoke(client, principalFilter="User:ann")
            acls.grant(client, *self.rules())

    def write_snapshot(self):
        def count():
            return self.cluster[1].log().count("Wrote a metadata snapshot")

        self.replace_rules()
        before = count()
        until("a snapshot", lambda: self.replace_rules() or count() > before)

    def write(self, binary):
        self.start(binary)
        self.write_snapshot()

    def check(self):
        self.start()
        self.check_rules()

    def check_rules(self):
        def has_last_part():  # at first only the journal has it
            return b"snapshot-last" in content(files(self.cluster[1], "__cluster_metadata-0/*.log"))

        with self.cluster.connect() as client:
            assert acls.described(client) == acls.as_set(self.rules())
        until("the last part in a segment", has_last_part)


class DemotedBroker(archives.Scenario):
    LEVEL = 9

    def set_up(self):
        self.cluster = new_cluster(3, self.snapshots)

    def write(self, binary):
        ottla(self.start(binary), "cluster", "demote", 2)

    def check(self):
        cluster = self.start()
        cluster.create_on("t", [2, 3])
        wait_equal("the leader", lambda: cluster.leader("t"), 3)
        ottla(cluster, "cluster", "promote", 2)
        cluster.give_lead("t", 0, 2)


class OffsetsWithoutCompaction(archives.Scenario):
    """A client has created __consumer_offsets, so that retention applied to it, and the topic t.
    The group g has committed offset 1."""

    LEVEL, LAST_LEVEL, ENDS = 9, 9, ["stopped"]

    def set_up(self):
        settings = {"log.initial.task.delay.ms": 0, "log.retention.check.interval.ms": 50}
        self.cluster = new_cluster(1, settings)

    def check(self):
        cluster = self.start()
        cluster.alter_configs(BROKER, "", {"log.retention.ms": "1"})
        for count in (1, 2):
            cluster.produce("t", 0, batch([b"expires"]))
            wait_equal("retention", lambda: Log(cluster, "t").offset(EARLIEST), count)
        cluster.restart(1)
        expect(committed(cluster, "g", "t"), 1)


class OlderFilters(archives.Scenario):
    """Two queues with two records of the key a. The release has accepted the filters `key = a|b`,
    which is invalid today, and `key = 'a'`, which matched nothing."""

    LEVEL, LAST_LEVEL, ENDS = 9, 9, ["stopped"]
    KEY = "ottla.share.filter"

    def set_up(self):
        self.cluster = new_cluster(1, share.SETTINGS)

    def has_finding(self):
        report = run_ottla("doctor", "--json", "-b", self.cluster.bootstrap, status=None).stdout
        return "has an invalid filter" in report

    def check(self):
        cluster, invalid = self.start(), self.invalid
        with self.quoted.member() as member:
            expect(member.take(), [(0, 1, 1)])
        with invalid.member() as member:
            expect(share.ranges_of(member.fetch(maxWaitMs=2000)), [])
            expect(invalid.summary()["startOffset"], 0)
            wait_log(cluster[1], "invalid-workers has an invalid filter")
            until("the finding", self.has_finding)
            share.configure(cluster, invalid.group, {"ottla.share.order": "none"})
            share.configure(cluster, invalid.group, {self.KEY: "key = a or key = b"})
            expect(member.take(), [(0, 1, 1)])
            until("the end of the finding", lambda: not self.has_finding())


SCENARIOS = [
    Level9OneNode,
    Level9ThreeNodes,
    SnapshotParts,
    DemotedBroker,
    OffsetsWithoutCompaction,
    OlderFilters,
]

if __name__ == "__main__":
    cases.main("upgrade", archives.cases_for(SCENARIOS))
