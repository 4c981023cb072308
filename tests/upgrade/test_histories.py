#!/usr/bin/env python3
"""A broker's directory of a release has another history than controllers that start over."""

import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import archives
import cases
from clusters import NO_EXPIRY, use
from histories import BROKER, CONTROLLERS, Stack, check_kept, names, wait_stopped

TAGS = {"*_stopped_*": "slow", "*_a_year_later": "slow", "*_0.[2-6].0": "slow"}


class OtherHistory(archives.Scenario):
    """After a stop, the metadata logs have so many changes that they lack their first batch."""

    def set_up(self):
        self.cluster = Stack(NO_EXPIRY | self.snapshots)
        self.old, self.new = (10, 40) if self.snapshots else (2, 4)

    def write(self, binary):
        use(self.cluster, binary).start_controllers()
        self.cluster.start(BROKER)
        self.cluster.write(names("old", self.old), b"old")
        self.end(self.cluster, BROKER)
        self.cluster.kill_controllers()

    def check(self):
        cluster = self.cluster
        cluster.set_aside(CONTROLLERS, ".old")
        cluster.start_controllers()
        cluster.write_with_another_broker(names("new", self.new))
        wait_stopped(cluster.start(BROKER, wait=False))
        check_kept(cluster, names("old", self.old))
        cluster.stop(BROKER)
        cluster.kill_controllers()


SCENARIOS = [OtherHistory]

if __name__ == "__main__":
    cases.main("upgrade", archives.cases_for(SCENARIOS))
