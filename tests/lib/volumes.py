"""Volume snapshots of a cluster's nodes, and checks of the replicas of partition 0 of a topic."""

import json
import shutil
from pathlib import Path

import tiering
from client import batch, read_batches, until
from cluster import log_bytes
from commands import run_ottla

SETTINGS = {
    "remote.log.storage.system.enable": "false",
    "checkpoint.interval.ms": 1000,
    "auto.leader.rebalance.enable": "false",
    "broker.session.timeout.ms": 600000,
    "ottla.scrub.max.bytes.per.second": 1 << 30,
}


def new_cluster(settings=None):
    """Node 1 is the only controller, so the metadata log never diverges. The tests use 2 to 4."""
    return tiering.new_cluster(4, {**SETTINGS, **(settings or {})}, voters=1)


def write(cluster, name, count, topic="t"):
    """Returns the acknowledged values."""
    written = [b"%s-%d" % (name, number) for number in range(count)]
    for value in written:
        cluster.produce(topic, 0, batch([value], key=value), timeout_s=120)
    return written


def stored(folder, topic="t"):
    try:
        return log_bytes(folder, topic, 0)
    except FileNotFoundError:
        return b""


def wait_equal(cluster, values, nodes=(2, 3, 4), topic="t"):
    """Until the nodes are the ISR, and have one log with these values."""

    def are_equal():
        data, *others = {stored(cluster[node].data_dir, topic) for node in nodes}
        in_sync = set(cluster.partition(1, topic, 0)["isrNodes"])
        return not others and all(value in data for value in values) and in_sync == set(nodes)

    until("equal replicas", are_equal)


def stored_values(folder):
    return {value for one in read_batches(stored(folder)) for value in one.values}


def snapshot(cluster, node):
    cluster.stop(node)
    shutil.copytree(cluster[node].data_dir, cluster[node].data_dir + ".snapshot")


def snapshot_running(cluster, node):
    """The node cannot tell that it has returned from this one, unless it restarts before."""
    cluster.pause(node)
    shutil.copytree(cluster[node].data_dir, cluster[node].data_dir + ".snapshot")
    cluster.resume(node)


def restore(cluster, node):
    shutil.rmtree(cluster[node].data_dir)
    Path(cluster[node].data_dir + ".snapshot").rename(cluster[node].data_dir)


def roll_back_majority(cluster, between=lambda: None):
    """Stops node 4, and restarts 2 and 3 without the latest values, which it returns."""
    cluster.create_on("t", [4, 2, 3])
    old = write(cluster, b"old", 3)
    for node in (2, 3):
        wait_equal(cluster, old)
        snapshot_running(cluster, node)
    between()
    lost = write(cluster, b"lost", 5)
    wait_equal(cluster, lost)
    cluster.stop(4)
    for node in (2, 3):
        cluster.kill(node)
        restore(cluster, node)
    for node in (2, 3):
        cluster.start(node, wait=False)
    return lost


def return_empty(cluster, node):
    """The node loses its disk with the only replica of t-0, which an unclean election restarts."""
    cluster.kill(node)
    shutil.rmtree(cluster[node].data_dir)
    cluster.start(node)
    elect_unclean(cluster, node)


def elect_unclean(cluster, node):
    """Asks the node for an unclean election of t-0, once it serves clients."""
    until("the topic", lambda: cluster.partition(node, "t", 0))
    with cluster.connect(node) as client:
        wanted = [{"topic": "t", "partitions": [0]}]
        response = client.call(
            "ElectLeaders", 2, electionType=1, timeoutMs=30000, topicPartitions=wanted
        )
    assert response["replicaElectionResults"][0]["partitionResult"][0]["errorCode"] == 0, response


def copies(cluster, node):
    return sorted(Path(cluster[node].data_dir).glob("diverged/*"))


def run(cluster, *words):
    """The JSON of a command, whatever its exit status."""
    return json.loads(run_ottla(*words, "--json", "-b", cluster.bootstrap, status=None).stdout)
