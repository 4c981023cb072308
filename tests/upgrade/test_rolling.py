#!/usr/bin/env python3
"""Three nodes go from the last release to today's build and back, one at a time and under load."""

import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import archives
import cases
import features
import releases
import test_level6
import test_level7
import test_level8
import test_level9
import test_level10
from client import wait_for, wait_log
from cluster import Cluster
from clusters import FLOOR, HELD, expect_level, replace, use
from format_level import FORMAT_LEVEL
from histories import SNAPSHOTS
from kcat import kcat
from level6 import check
from rolling import under_load, upgrade_node
from state import SETTINGS
from test_data import ThreeNodes

TAGS = {"level*": "slow", "held_level_9_*": "slow"}

COMPACTED, VERSIONS = "compacted", [f"key:{number}" for number in range(20)]


def check_compacted_transaction(cluster):
    def records():
        options = ["-X", "fetch.wait.max.ms=10", "-X", "isolation.level=read_committed"]
        return kcat(cluster.bootstrap, "-C", "-t", COMPACTED, "-e", "-q", "-K:", *options)

    options = ["-m", "30", "-X", "transactional.id=late"]
    kcat(cluster.bootstrap, "-P", "-t", COMPACTED, "-K:", *options, lines=["other:committed"])
    expected = [VERSIONS[-1], "other:committed"]
    wait_for("the transaction and the compaction", lambda: records() == expected, 60, 0.2)


def there_and_back(release):
    """Without a hold, the way back is open only while today's build has no newer level."""
    cluster = Cluster(3, SETTINGS | SNAPSHOTS | {"min.insync.replicas": 2})
    for node in cluster:
        features.configure(cluster[node])
    with use(cluster, release):
        configs = {"segment_ms": 100, "max_compaction_lag_ms": 100}
        cluster.create_topic(COMPACTED, cleanup_policy="compact", **configs)
        kcat(cluster.bootstrap, "-P", "-t", COMPACTED, "-K:", lines=VERSIONS)
        states = [features.FeatureState(cluster, 0).write()]
        with under_load(cluster):
            for node in (1, 2):  # metadata and groups change while the releases are mixed
                upgrade_node(cluster, node)
                states.append(features.FeatureState(cluster, node).write())
                expect_level(cluster, release.level)
                states[0].check()
            upgrade_node(cluster, 3)
            expect_level(cluster, FORMAT_LEVEL)
            check_compacted_transaction(cluster)
            for node in cluster if release.level == FORMAT_LEVEL else ():
                upgrade_node(cluster, node, release)
        check(states)


def held_level_9(release):
    """The release holds the level of 0.6.0. Its controller raises it for the first new node."""
    with archives.unpack(ThreeNodes, releases.BY_VERSION["0.6.0"], "killed") as archive:
        cluster = archive.cluster
        for node in cluster:
            cluster[node].overrides |= HELD | SNAPSHOTS
        archive.start(release)
        controller = cluster.metadata_leader()
        wait_log(cluster[controller], "until you run `ottla cluster upgrade --finalize`")
        expect_level(cluster, 9)
        with under_load(cluster):
            first, *others = sorted(cluster, key=lambda node: node == controller)
            upgrade_node(cluster, first)
            expect_level(cluster, FLOOR)
            assert cluster.metadata_leader() != first
            for node in others:
                upgrade_node(cluster, node)
            archive.states.append(features.FeatureState(cluster, 2).write())
            expect_level(cluster, FLOOR)
            for node in cluster:
                upgrade_node(cluster, node, release)
        check(archive.states)


def mixed_kinds(kind):
    """A level's kinds of data in each mixture, with the release's own commands throughout."""

    def scenario(release):
        with archives.unpack(kind, releases.LAST, "killed") as archive:
            cluster = archive.cluster
            archive.prepare()
            archive.start(release).tool = release
            with under_load(cluster):
                for node, binary in ((1, None), (3, None), (1, release)):
                    upgrade_node(cluster, node, binary)
                    check(archive.kinds)
                for node in (2, 1):
                    replace(cluster, node, None)
                expect_level(cluster, FORMAT_LEVEL)
                check(archive.kinds)

    return scenario


if __name__ == "__main__":
    chosen = {"there_and_back": there_and_back, "held_level_9": held_level_9}
    for script in (test_level6, test_level7, test_level8, test_level9, test_level10):
        three_nodes = script.SCENARIOS[1]
        chosen[f"level{three_nodes.LEVEL}"] = mixed_kinds(three_nodes)
    cases.main("upgrade", releases.for_last(**chosen))
