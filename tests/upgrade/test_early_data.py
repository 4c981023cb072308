#!/usr/bin/env python3
"""Data that only early releases wrote, and for which today's build has code of its own."""

import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import archives
import cases
import past_producers
import volumes
from client import batch, until, wait_log
from cluster import Cluster
from clusters import NO_EXPIRY, SingleNode, expect_level
from format_level import FORMAT_LEVEL
from level6 import expect
from log_dirs import move, places, spread, use
from state import BROKER
from tiering import Log

TAGS = {"*_a_year_later": "slow"}


class UnusedDirectory(archives.Scenario):
    """Up to 0.2.0, a node used only the first of log.dirs. Partition 1 of t has one record."""

    LAST_LEVEL, ENDS = 5, ["killed"]

    def set_up(self):
        self.cluster = SingleNode(NO_EXPIRY)
        self.dirs = spread(self.cluster[1])

    def check(self):
        broker, (first, second) = self.cluster[1], self.dirs
        use(broker, second, first)
        self.start()
        expect(places(broker, "t"), {0: first, 1: first})
        move(broker, "t", {1: second})
        for _ in self.restarts():
            expect(Log(self.cluster, "t", 1).read(), [(0, b"old")])


class ExpiredProducers(archives.Scenario):
    """They go on, although 0.3.0 kept no record of their ids. Their records are deleted."""

    LEVEL, LAST_LEVEL, ENDS = 6, 6, ["stopped"]

    def set_up(self):
        self.cluster = Cluster(1, past_producers.SETTINGS | NO_EXPIRY)

    def check(self):
        cluster = self.start()
        cluster.wait_leader("t")
        past_producers.check(cluster, self.expired, past_producers.new_producers(cluster, 2))


class TwoReplicas(archives.Scenario):
    """0.3.0 promised two copies of each record, so its clusters do not fail over by default.
    Topic t is on nodes 2 and 3."""

    LEVEL, LAST_LEVEL, ENDS = 6, 6, ["stopped"]

    def set_up(self):
        self.cluster = volumes.new_cluster(NO_EXPIRY | {"ottla.node.silent.ms": 2000})

    def check(self):
        cluster = self.start()
        expect_level(cluster, FORMAT_LEVEL)
        volumes.wait_equal(cluster, self.values, (2, 3))
        assert "ottla.two.replicas.failover" in str(volumes.run(cluster, "doctor"))
        cluster.kill(2)
        until("no leader", lambda: cluster.leader("t") < 0)
        cluster.alter_configs(BROKER, "", {"ottla.two.replicas.failover": "true"})
        volumes.wait_equal(cluster, self.values + volumes.write(cluster, b"new", 1), [3])


class LostSuccessor(archives.Scenario):
    """The cleaner of 0.4.0 has removed the batch at the checkpoint of t. The files of the empty
    next segment were then deleted, as a power failure with write caching leaves it."""

    LEVEL, LAST_LEVEL, ENDS = 7, 7, ["killed"]

    def set_up(self):
        settings = {"checkpoint.interval.ms": 3600000, "log.cleaner.backoff.ms": 100}
        self.cluster = SingleNode(NO_EXPIRY | settings)

    def check(self):
        cluster = self.start()
        wait_log(cluster[1], "ended with a cleaned segment; added an empty one")
        for _ in self.restarts():
            expect(Log(cluster, "t").read(), self.records)
            offset = self.records[-1][0] + 1
            expect(cluster.produce("t", 0, batch([b"new"], key=b"%d" % offset)), offset)
            self.records.append((offset, b"new"))


SCENARIOS = [UnusedDirectory, ExpiredProducers, TwoReplicas, LostSuccessor]

if __name__ == "__main__":
    cases.main("upgrade", archives.cases_for(SCENARIOS))
