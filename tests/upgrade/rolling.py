"""The steps of a rolling upgrade of three nodes, under the load of load.py."""

import json
import os
import subprocess
import sys
from contextlib import contextmanager

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(HERE, "..", "lib"))

import toolchains
from client import NONE, wait_for
from clusters import wait_in_sync
from kcat import kcat
from leash import on_leash
from state import at_leader

TOPIC, PARTITIONS, STEP_RECORDS = "load", 3, 50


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


def upgrade_node(cluster, node, binary=None):
    """Afterwards each node leads a partition, so records go from old nodes to new and back."""
    cluster.stop(node)
    wait_progress(cluster)
    cluster[node].binary = binary
    cluster.start(node)
    cluster.wait_brokers(3)
    wait_in_sync(cluster)
    spread_leaders(cluster)
    wait_progress(cluster)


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
