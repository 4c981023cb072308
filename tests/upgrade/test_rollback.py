#!/usr/bin/env python3
"""With ottla.format.level.auto=false, the last release reads all that today's build writes."""

import os
import sys
from functools import partial

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
import features
import level6
import level7
import level8
import level9
import level10
import mqtt
import releases
import state
import tiering
from client import NONE, until
from cluster import Cluster
from clusters import HELD, SingleNode, expect_level, restart_all, use
from histories import SNAPSHOTS
from level6 import check, expect, new_cluster, ottla
from test_backups import start_over
from test_level9 import SnapshotParts
from tiering import Log, numbered

TAGS = {"three_nodes_*": "slow", "one_node_level[6789]_*": "slow"}


def recreate_a_topic(cluster):
    """Its name and its inherited producer ids are optional fields of snapshots."""
    cluster.create_topic("again")
    with cluster.connect() as client:
        until("a producer id", lambda: client.init_producer_id()[0] == NONE)
        expect(client.delete_topics(["again"]), {"again": NONE})
    cluster.create_topic("again")


def go_back(cluster, release, write):
    """The nodes are killed, so the release also replays today's journal."""
    restart_all(cluster, Cluster.stop, None)
    recreate_a_topic(cluster)
    kinds = write()
    restart_all(cluster, Cluster.kill, release)
    check(kinds)
    expect_level(cluster, release.level)


def older_kinds(release):
    cluster = SingleNode(state.SETTINGS | HELD | SNAPSHOTS)
    features.configure(cluster[1])
    with use(cluster, release):
        go_back(cluster, release, lambda: [features.FeatureState(cluster, 0).write()])


def newer_kinds(level, nodes, release):
    with tiering.directory() as store, SingleNode(level6.SOURCE_SETTINGS) as source:
        cluster = new_cluster(nodes, level.SETTINGS | store.settings | HELD | SNAPSHOTS)
        with use(cluster, release):
            go_back(cluster, release, partial(level.write_kinds, cluster, store, source))


def snapshot_parts(release):
    with SnapshotParts(releases.LAST, "killed") as scenario:
        scenario.cluster[1].overrides |= HELD
        restart_all(scenario.start(release), Cluster.stop, None)
        scenario.write_snapshot()
        restart_all(scenario.cluster, Cluster.kill, release)
        scenario.check_rules()


def long_subscriptions(release):
    """At level 11 they would be stored in parts, which the release skips."""
    cluster = SingleNode(HELD)
    patterns = [f"plant/{number}" for number in range(100)]
    mqtt.enable(cluster[1])
    with use(cluster, release):
        for binary in None, release, None:
            restart_all(cluster, Cluster.kill, binary)
            gateway = mqtt.connect(cluster[1], "gateway", **mqtt.STORED)
            if gateway.connack.present:
                mqtt.connect(cluster[1]).publish_all([(one, one) for one in patterns[::9]])
                expect(gateway.payloads(12), patterns[::9])
            else:
                expect(binary, None)
                for pattern in patterns:
                    gateway.subscribe(pattern)
            gateway.disconnect()


def backup(release):
    """The release restores a cluster from nothing but a backup of today's build."""
    with (
        tiering.directory() as store,
        use(new_cluster(1, level7.SETTINGS | store.settings | HELD), release) as cluster,
    ):
        restart_all(cluster, Cluster.stop, None)
        recreate_a_topic(cluster)
        kinds = [kind(cluster) for kind in (level6.Schemas, level7.TopicGuards, level7.Mqtt)]
        Log(cluster, "again").fill(10)
        ottla(cluster, "backup", "create")
        start_over(cluster, store, release)
        expect(Log(cluster, "again").read(), numbered(0, 10))
        check(kinds)


if __name__ == "__main__":
    chosen = {"backup": backup, "snapshot_parts": snapshot_parts, "one_node_level5": older_kinds}
    chosen["long_subscriptions"] = long_subscriptions
    for one in (level6, level7, level8, level9, level10):
        chosen[f"one_node_{one.__name__}"] = partial(newer_kinds, one, 1)
        chosen[f"three_nodes_{one.__name__}"] = partial(newer_kinds, one, 3)
    cases.main("upgrade", releases.for_last(**chosen))
