#!/usr/bin/env python3
"""Today's build reads a release's data of format level 6, after a clean stop and after kill -9."""

import os
import shutil
import sys
from contextlib import contextmanager
from functools import partial
from pathlib import Path

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
import features
import level6
import mirroring
import releases
import tiering
from client import Tail, batch
from cluster import Cluster
from format_level import FORMAT_LEVEL, level_of
from histories import SNAPSHOTS
from level6 import expect, ottla
from state import BROKER, read_log, values
from test_data import SingleNode, restart_all
from test_rolling import under_load, upgrade_node, wait_in_sync
from tiering import Log, until

TAGS = {
    "*_stopped_*": "slow",
    "three_nodes_*": "slow",
    "balancer_*": "slow",
    "rolling_*": "slow",
    "*_dd67d65": "slow",
    "*_8c2a3f3": "slow",
    "*_7029478": "slow",
    "*_de7c2d9": "slow",
}

# The contents of a backup, beside topics and group offsets.
OLDER_KINDS = (features.Security, features.Compaction, features.ShareState, features.DelayedRecords)
NEWER_KINDS = (level6.TopicKeys, level6.Schemas, level6.Mqtt, level6.ConsumptionArchive)


def new_cluster(nodes, binary, settings):
    settings = level6.SETTINGS | settings
    cluster = SingleNode(settings) if nodes == 1 else Cluster(nodes, settings)
    for node in cluster:
        cluster[node].binary = binary
        level6.configure(cluster[node])
    return cluster


@contextmanager
def written(level, nodes, release, settings):
    """Yields a cluster of the release, and the kinds of data that it has written. `level` is the
    module with the kinds of a format level."""
    with (
        tiering.directory() as store,
        SingleNode(mirroring.SMALL | {"log.cleaner.backoff.ms": 100}) as source,
        new_cluster(nodes, release, level.SETTINGS | store.settings | settings) as cluster,
    ):
        yield cluster, level.write_kinds(cluster, store, source)


def check(kinds):
    for kind in kinds:
        kind.check()


def upgrade(level, nodes, end, release):
    """The metadata records come from a snapshot after a stop, and from the log after a kill."""
    has_snapshots = end is Cluster.stop
    with written(level, nodes, release, SNAPSHOTS if has_snapshots else {}) as (cluster, kinds):
        expect("Wrote a metadata snapshot" in Path(cluster[1].log_path).read_text(), has_snapshots)
        for _ in range(2):
            restart_all(cluster, end, None)
            check(kinds)


def mixed_releases(level, release):
    """Two nodes are upgraded in turn. The level cannot rise, so one of them can go back."""
    with written(level, 3, release, {}) as (cluster, kinds):
        for node, binary in ((1, None), (3, None), (1, release)):
            cluster[node].binary = binary
            cluster.restart(node)
            cluster.wait_brokers(3)
            wait_in_sync(cluster)
            check(kinds)


def rolling_upgrade(level, release):
    """All nodes are upgraded under load, and the release's own commands keep working."""
    with written(level, 3, release, {}) as (cluster, kinds), under_load(cluster):
        cluster.tool = release
        for node in cluster:
            check(kinds)
            upgrade_node(cluster, node)
        until("the format level", lambda: {level_of(cluster, n) for n in cluster} == {FORMAT_LEVEL})
        check(kinds)


def cluster_restore(end, release):
    # Two clusters, because the registry needs a login beside a SASL listener.
    for is_secured in (False, True):
        restore(end, release, is_secured)


def start_over(cluster, end, store, binary):
    """The single node loses its disks, and this binary restores it from the store."""
    end(cluster, 1)
    for folder in cluster[1].dirs:
        shutil.rmtree(folder)
    os.truncate(cluster[1].log_path, 0)
    cluster[1].binary = binary
    cluster[1].overrides["ottla.restore.url"] = store.url
    tiering.wait_log(cluster.start(1), "The restore is complete")


def restore(end, release, is_secured):
    """A new cluster of today's build starts from nothing but the release's backup."""
    with tiering.directory() as store:
        cluster = new_cluster(1, release, store.settings)
        if is_secured:
            features.configure(cluster[1])
        with cluster:
            if is_secured:
                kinds = [kind(cluster, 0) for kind in OLDER_KINDS]
            else:
                kinds = [kind(cluster) for kind in NEWER_KINDS]
            tiered = level6.TieredTopic(cluster, store)
            level6.commit(cluster, "g", "tiered", 17)
            ottla(cluster, "backup", "create")
            tiered.log.fill(tiered.end + 5)  # not in the backup
            start_over(cluster, end, store, None)
            warning = "retention.bytes and cleanup.policy may remove records"
            if release.level < 7:  # later backups have their brokers' defaults
                tiering.wait_log(cluster[1], warning)
            else:
                assert warning not in cluster[1].log_tail(10000)
            expect(tiered.log.read(committed=True), tiered.records())
            expect(level6.committed(cluster, "g", "tiered"), 17)
            check(kinds)


def balancer(end, release):
    """A paused balancer with a reassignment in flight and a pending request of each type."""
    # A batch takes a second. Larger ones would leave a debt that outlasts the removal of the rate.
    rate, padding, count = "ottla.balance.max.bytes.per.second", bytes(16000), 200

    def plan():
        found = ottla(cluster, "cluster", "balance")
        states = {one["broker"]: one["state"] for one in found["brokers"]}
        return found["paused"], found["rebalancing"], found["max_rate_bytes"], states[3]

    def reassigning():
        return [one["topic"] for one in ottla(cluster, "cluster", "reassignments")]

    def replicas():
        topics = cluster.metadata(1, ["moving", "waiting"])["topics"]
        return [sorted(one["partitions"][0]["replicaNodes"]) for one in topics]

    # The disk of the test machine may be nearly full.
    with new_cluster(3, release, {"ottla.balance.disk.percent": 100}) as cluster:
        for topic in ("moving", "waiting"):
            cluster.create_on(topic, [3])
        data = batch([b"x"], tail=Tail(padding + b"\0"))
        for _ in range(count):
            cluster.produce("moving", 0, data)
        cluster.alter_configs(BROKER, "", {rate: "16384"})
        ottla(cluster, "topic", "alter", "moving", "-r", 2, "--no-wait")
        until("the balancer's reassignment", reassigning)
        ottla(cluster, "cluster", "balance", "pause")
        ottla(cluster, "topic", "alter", "waiting", "-r", 2, "--no-wait")
        ottla(cluster, "cluster", "drain", 3, "--no-wait")
        ottla(cluster, "cluster", "rebalance", "--no-wait")
        restart_all(cluster, end, None)
        features.wait_equal("the plan", plan, (True, True, 16384, "draining"))
        expect(reassigning(), ["moving"])
        cluster.alter_configs(BROKER, "", {rate: None})
        ottla(cluster, "cluster", "balance", "resume")
        features.wait_equal("the replicas", replicas, [[1, 2]] * 2)
        expect(Log(cluster, "moving").offset(), count)
        assert values(read_log(cluster, "moving")[1]) == [b"x" + padding] * count


def scenarios(level, **for_each_end):
    """Those that every level has, and the given ones after a clean stop and after kill -9."""
    found = {one.__name__: partial(one, level) for one in (mixed_releases, rolling_upgrade)}
    for_each_end["one_node"] = partial(upgrade, level, 1)
    for_each_end["three_nodes"] = partial(upgrade, level, 3)
    for suffix, end in (("stopped", Cluster.stop), ("killed", Cluster.kill)):
        found |= {f"{name}_{suffix}": partial(one, end) for name, one in for_each_end.items()}
    return found


if __name__ == "__main__":
    chosen = scenarios(level6, cluster_restore=cluster_restore, balancer=balancer)
    cases.main("upgrade", releases.for_levels(6, **chosen))
