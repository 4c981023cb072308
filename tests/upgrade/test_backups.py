#!/usr/bin/env python3
"""A new cluster of today's build starts from nothing but a release's remote store."""

import os
import shutil
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import archives
import cases
import features
import level6
import level7
from client import until, wait_log
from clusters import use
from level6 import check, expect, new_cluster, ottla
from tiering import Log, numbered

TAGS = {"*_0.[3-6].0_a_year_later": "slow", "*_0.[5-7].0": "slow"}


def start_over(cluster, store, binary):
    """The single node loses its disks, and this binary restores it from the store."""
    if cluster[1].alive():
        cluster.kill(1)
        for folder in cluster[1].dirs:
            shutil.rmtree(folder)
        os.truncate(cluster[1].log_path, 0)
    cluster[1].overrides["ottla.restore.url"] = store.url
    wait_log(use(cluster, binary).start(1), "The restore is complete")


class StoreScenario(archives.Scenario):
    LEVEL, ENDS = 6, ["killed"]

    def set_up(self):
        self.cluster = new_cluster(1, self.store.settings)

    def folders(self):
        return {"store": self.store.path}


class Backup(StoreScenario):
    """Beside topics and group offsets, it has the kinds of `write_kinds`."""

    def write_kinds(self):
        kinds = (level6.TopicKeys, level6.Schemas, level6.Mqtt, level6.ConsumptionArchive)
        return [kind(self.cluster) for kind in kinds]

    def write(self, binary):
        cluster = self.start(binary)
        self.kinds = self.write_kinds()
        self.tiered = level6.TieredTopic(cluster, self.store)
        level6.commit(cluster, "g", "tiered", 17)
        ottla(cluster, "backup", "create")
        self.tiered.log.fill(self.tiered.end + 5)  # not in the backup

    def check(self):
        cluster = self.cluster
        start_over(cluster, self.store, None)
        warning = "retention.bytes and cleanup.policy may remove records"
        if self.release.level < 7:  # later backups have their brokers' defaults
            wait_log(cluster[1], warning)
        else:
            assert warning not in cluster[1].log()
        expect(self.tiered.log.read(committed=True), self.tiered.records())
        expect(level6.committed(cluster, "g", "tiered"), 17)
        check(self.kinds)


class SecuredBackup(Backup):
    """It is apart, because the registry needs a login beside a SASL listener."""

    def set_up(self):
        super().set_up()
        features.configure(self.cluster[1])

    def write_kinds(self):
        kinds = features.Security, features.Compaction, features.ShareState, features.DelayedRecords
        return [kind(self.cluster, 0) for kind in kinds]


class Lineage(StoreScenario):
    """The release has restored a cluster and backed it up again. That backup needs no name."""

    LEVEL = 7

    def set_up(self):
        self.cluster = new_cluster(1, level7.SETTINGS | self.store.settings)

    def write(self, binary):
        cluster = self.start(binary)
        self.kinds = [kind(cluster) for kind in (level7.TopicKeys, level7.TopicGuards, level7.Mqtt)]
        cluster.create_topic("t")
        ottla(cluster, "backup", "create")
        start_over(cluster, self.store, binary)
        Log(cluster, "t").fill(10)
        ottla(cluster, "backup", "create")

    def check(self):
        start_over(self.cluster, self.store, None)
        expect(Log(self.cluster, "t").read(), numbered(0, 10))
        check(self.kinds)


class TrialRestore(StoreScenario):
    """The release has run a trial beside a cluster, so a restore must name one of two backups."""

    LEVEL = 7

    def write(self, binary):
        self.start(binary).create_topic("t")
        self.names = [ottla(self.cluster, "backup", "create")["name"]]
        restoring = self.store.settings | {"ottla.restore.url": self.store.url}
        with use(new_cluster(1, restoring), binary) as trial:
            wait_log(trial[1], "The restore is complete")
            self.names.append(ottla(trial, "backup", "create")["name"])
        (summary,) = self.store.path.glob(f"v1/*/backups/{self.names[0]}.json")
        peers = summary.parent.with_name("peers")
        until("the note of the trial", lambda: list(peers.glob("?" * 22)))

    def check(self):
        self.cluster[1].overrides["ottla.restore.url"] = self.store.url
        waiting = self.cluster.start(1, wait=False)
        for text in ("Cannot restore the cluster", "name one", *self.names):
            wait_log(waiting, text)
        self.cluster.kill(1)


SCENARIOS = [Backup, SecuredBackup, Lineage, TrialRestore]

if __name__ == "__main__":
    cases.main("upgrade", archives.cases_for(SCENARIOS))
