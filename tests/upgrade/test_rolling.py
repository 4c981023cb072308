#!/usr/bin/env python3
"""Three nodes upgrade from a release to today's build one at a time, under load, and lose nothing.

At each step every node leads a partition, so records replicate from old nodes to new and back.
"""
import json
import os
import subprocess
import sys
from contextlib import contextmanager

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(HERE, "..", "lib"))

import cases
import features
import releases
import toolchains
from client import NONE, wait_for
from cluster import Cluster
from format_level import FORMAT_LEVEL, finalized, level_of, stored_level
from kcat import kcat
from leash import on_leash
from state import SETTINGS, at_leader

TAGS = {
    "*_8ff5503": "slow",
    "*_84aa620": "slow",
    "*_dd67d65": "slow",
    "*_8c2a3f3": "slow",
    "*_7029478": "slow",
    "*_de7c2d9": "slow",
}

TOPIC, PARTITIONS, STEP_RECORDS = "load", 3, 50
COMPACTED, VERSIONS = "compacted", [f"key:{number}" for number in range(20)]


def wait_in_sync(cluster):
    """Waits until every partition has all its replicas in its ISR, on every node."""
    wait_for("full ISRs", lambda: all(
        len(partition["isrNodes"]) == len(partition["replicaNodes"]) for node in cluster
        for topic in cluster.metadata(node)["topics"] for partition in topic["partitions"]), 60)


def end_offset(cluster, partition):
    with at_leader(cluster, TOPIC, partition) as client:
        error, _, offset = client.list_offset(TOPIC, partition)
    return offset if error == NONE else None


def wait_progress(cluster):
    """Waits until the load has added records to every partition."""
    def ends():
        found = [end_offset(cluster, partition) for partition in range(PARTITIONS)]
        return None not in found and found

    before = wait_for("the log end offsets", ends)
    wait_for("new records in every partition", lambda: (now := ends()) and all(
        new >= old + STEP_RECORDS for new, old in zip(now, before, strict=True)), 60, 0.1)


def spread_leaders(cluster, shift=0):
    for partition in range(PARTITIONS):
        cluster.give_lead(TOPIC, partition, (partition + shift) % 3 + 1)


def compacted_records(cluster):
    return kcat(cluster.bootstrap, "-C", "-t", COMPACTED, "-e", "-q", "-K:",
                "-X", "fetch.wait.max.ms=10", "-X", "isolation.level=read_committed")


def check_features_off(cluster, upgraded):
    for node in upgraded:
        features = finalized(cluster, node)[0]
        assert features["ottla.format.level"] == stored_level(cluster[node]) == 1, (node, features)
        assert not {"transaction.version", "group.version", "share.version",
                    "streams.version"} & set(features), (node, features)
        with cluster.connect(node) as client:
            altered = client.call("IncrementalAlterConfigs", 1, resources=[{
                "resourceType": 32, "resourceName": "g", "configs": [
                    {"name": "share.auto.offset.reset", "value": "earliest"}]}])
        # INVALID_REQUEST from an old active controller, UNSUPPORTED_VERSION from a new one.
        assert altered["responses"][0]["errorCode"] in (42, 35), altered
        with cluster.connect(node) as client:
            found = client.call("FindCoordinator", 1, key="early", keyType=1)
        assert found["errorCode"] != NONE, found
    cluster.give_lead(COMPACTED, 0, upgraded[0])
    assert compacted_records(cluster) == VERSIONS


def check_features_on(cluster):
    wait_for("the latest format level",
             lambda: all(level_of(cluster, node) == FORMAT_LEVEL for node in cluster))
    assert all(stored_level(cluster[node]) == FORMAT_LEVEL for node in cluster)
    assert all(finalized(cluster, node)[0]["transaction.version"] == 2 for node in cluster)
    assert all(finalized(cluster, node)[0]["share.version"] == 2 for node in cluster)
    kcat(cluster.bootstrap, "-P", "-t", COMPACTED, "-K:", "-m", "30",
         "-X", "transactional.id=late", lines=["other:committed"])
    wait_for("the transaction and the compaction",
             lambda: compacted_records(cluster) == [VERSIONS[-1], "other:committed"], 60, 0.2)
    wait_progress(cluster)


def upgrade_node(cluster, node, binary=None):
    cluster.stop(node)
    wait_progress(cluster)
    cluster[node].binary = binary
    cluster.start(node)
    cluster.wait_brokers(3)
    wait_in_sync(cluster)
    spread_leaders(cluster)
    wait_progress(cluster)


def roll(cluster, states, new_state):
    level = stored_level(cluster[1])
    for node in cluster:
        upgrade_node(cluster, node)
        if node < 3:  # metadata and groups change while the versions are mixed
            states.append(new_state(cluster, node).write())
            if level == 1:
                check_features_off(cluster, range(1, node + 1))
            else:
                assert [level_of(cluster, one) for one in cluster] == [level] * 3
                states[0].check()
    check_features_on(cluster)


def check_load(cluster, report):
    assert not report["errors"], report["errors"][:5]
    expected = [[number, number] for number in range(report["sent"])]
    for partition in range(PARTITIONS):
        assert sorted(report["acknowledged"][partition]) == expected, f"acks of {partition}"
        assert report["consumed"][partition] == expected, f"consumed from {partition}"
    for shift in range(3):  # reads each replica, as the leader
        spread_leaders(cluster, shift)
        for partition in range(PARTITIONS):
            lines = kcat(cluster.bootstrap, "-C", "-t", TOPIC, "-p", str(partition), "-e", "-q",
                         "-X", "fetch.wait.max.ms=10", "-f", "%o %s\n")
            assert [list(map(int, line.split())) for line in lines] == expected, (partition, shift)


@contextmanager
def under_load(cluster):
    """The clients of load.py run during the block, and must see no error, loss or duplicate."""
    cluster.create_topic(TOPIC, PARTITIONS)
    program = [toolchains.python(), os.path.join(HERE, "load.py")]
    with subprocess.Popen([*program, cluster.bootstrap, TOPIC, str(PARTITIONS)],
                          stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                          preexec_fn=on_leash()) as load:
        try:
            wait_progress(cluster)
            yield
            report = json.loads(load.communicate(timeout=180)[0])
        finally:
            load.kill()
    check_load(cluster, report)


def upgrade_under_load(release):
    cluster = Cluster(3, {**SETTINGS, "min.insync.replicas": 2, "log.cleaner.backoff.ms": 100,
                          "transaction.state.log.num.partitions": 3})
    new_state = features.install(cluster, release)
    with cluster:
        cluster.create_topic(COMPACTED, cleanup_policy="compact", segment_ms=100,
                             max_compaction_lag_ms=100)
        kcat(cluster.bootstrap, "-P", "-t", COMPACTED, "-K:", lines=VERSIONS)
        states = [new_state(cluster, 0).write()]
        with under_load(cluster):
            roll(cluster, states, new_state)
        for state in states:
            state.check()


if __name__ == "__main__":
    cases.main("upgrade", releases.for_each(one_node_at_a_time=upgrade_under_load))
