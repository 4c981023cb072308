#!/usr/bin/env python3
"""The cluster format level rises only when every node reads it, and keeps older releases out."""
import contextlib
import os
import subprocess
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
import releases
import wire
from client import NONE, batch, wait_for
from cluster import Cluster
from format_level import FORMAT_LEVEL, PEER_PROTOCOL, PEER_VERSIONS, level_of, stored_level
from ottla import Broker
from state import read_log, values

UNSUPPORTED_VERSION = 35
OLD = releases.LAST.level
TOO_OLD = (f"the cluster format level is {FORMAT_LEVEL}, but node 3 reads levels up to {OLD}: "
           "upgrade that node")


def log_of(broker):
    with open(broker.log_path) as log:
        return log.read()


def wait_logged(broker, text):
    wait_for(f"{broker.name} to log '{text}'", lambda: text in log_of(broker), 30, 0.1)


def wait_level(cluster, nodes):
    wait_for("the latest format level",
             lambda: all(level_of(cluster, node) == FORMAT_LEVEL for node in nodes))
    assert all(stored_level(cluster[node]) == FORMAT_LEVEL for node in nodes)


def upgrade(cluster, node, binary=None):
    cluster.stop(node)
    cluster[node].binary = binary
    cluster.start(node)


def files_of(broker):
    """{path: (size, time of change)} of the data directory."""
    paths = [os.path.join(folder, name) for folder, _, names in os.walk(broker.data_dir)
             for name in names]
    return {path: (os.stat(path).st_size, os.stat(path).st_mtime_ns) for path in paths}


def failed_start(broker):
    """The output of a start that must fail and change nothing."""
    before = files_of(broker)
    result = subprocess.run(broker.command(), capture_output=True, text=True, timeout=30,
                            check=False)
    assert result.returncode == 1, result
    assert files_of(broker) == before
    return result.stdout + result.stderr


@contextlib.contextmanager
def running(cluster, *nodes):
    """The cluster with only these nodes started."""
    failed = True
    try:
        for node in nodes:
            cluster[node].spawn()
        for node in nodes:
            cluster[node].wait_ready()
        yield cluster
        failed = False
    finally:
        cluster.close(failed)


def test_a_single_node_has_the_level_for_its_first_client():
    cluster = Cluster(0)
    cluster.nodes[1] = Broker({"node.id": 1})
    with running(cluster, 1):
        assert level_of(cluster, 1) == stored_level(cluster[1]) == FORMAT_LEVEL
        cluster.stop(1)
        path = os.path.join(cluster[1].data_dir, "meta.properties")
        with open(path) as properties:
            text = properties.read().partition("# crc32c")[0]  # which would correct one bit
        for level, message in (
                (FORMAT_LEVEL + 1, f"has format level {FORMAT_LEVEL + 1}, but this build reads "
                                   f"levels up to {FORMAT_LEVEL}."),
                (1 << 40, "but this build reads levels up to"),
                ("two", "ottla.format.level a positive number"),
                (0, "ottla.format.level a positive number")):
            with open(path, "w") as properties:
                properties.write(text.replace(f"level={FORMAT_LEVEL}", f"level={level}"))
            assert message in failed_start(cluster[1]), level


def test_the_level_is_in_snapshots():
    with Cluster(3, {"metadata.log.max.record.bytes.between.snapshots": 1}) as cluster:
        cluster.create_topic("t")
        wait_for("a snapshot", lambda: any("Wrote a metadata snapshot" in log_of(cluster[node])
                                           for node in cluster))
        cluster.stop(3)  # which a new controller would have to wait for, to raise the level again
        for node in (1, 2):
            cluster.stop(node)
        for node in (1, 2):
            cluster.start(node)
        for node in (1, 2):
            assert node in cluster.brokers(node) and level_of(cluster, node) == FORMAT_LEVEL


def late_voter(release):
    """A new cluster does not wait for a voter that is not up, and rejects it if it is old."""
    with running(Cluster(3), 1, 2) as cluster:
        for node in (1, 2):
            assert node in cluster.brokers(node) and level_of(cluster, node) == FORMAT_LEVEL
        cluster[3].binary = release
        cluster.start(3)
        for node in (1, 2):
            wait_logged(cluster[node], "Rejected a peer connection from")
        for node in cluster:
            wait_logged(cluster[node], TOO_OLD)
        assert not os.path.exists(os.path.join(cluster[3].data_dir, "__cluster_metadata-0"))
        assert cluster.brokers(1) == [1, 2]
        upgrade(cluster, 3)
        cluster.wait_brokers(3)
        wait_level(cluster, cluster)


def dead_broker(release):
    """An old broker holds the level back until it is unregistered; a rollback works till then."""
    cluster = Cluster(3, voters=1)
    for node in cluster:
        cluster[node].binary = release
    with cluster:
        cluster.create_on("t", [1, 2])
        cluster.produce("t", 0, batch([b"kept"]))
        cluster.kill(3)
        for node, binary in ((1, None), (2, None), (2, release), (2, None)):
            upgrade(cluster, node, binary)
            assert node in cluster.brokers(node)
        wait_logged(cluster[1], "and newer features stay off: node 3 has not connected")
        for node in (1, 2):
            assert level_of(cluster, node) == stored_level(cluster[node]) == OLD
        with cluster.connect(1) as client:
            assert client.call("UnregisterBroker", 0, brokerId=3)["errorCode"] == NONE
        wait_level(cluster, (1, 2))
        assert values(read_log(cluster, "t")[1]) == [b"kept"]
        cluster.start(3)
        wait_logged(cluster[3], TOO_OLD)
        assert cluster.brokers(1) == [1, 2]


def old_controller(release):
    """A controller-only voter never registers, and counts all the same."""
    cluster = Cluster(3)
    listeners = cluster[3].overrides["listeners"].split(",")
    cluster[3].overrides.update({"process.roles": "controller", "listeners": listeners[1]})
    cluster[3].port = int(listeners[1].rpartition(":")[2])
    for node in cluster:
        cluster[node].binary = release
    with running(cluster, 1, 2, 3):
        cluster.wait_brokers(2, [1, 2])
        for node in (1, 2):
            upgrade(cluster, node)
            cluster.wait_brokers(2, [1, 2])
        if cluster.metadata_leader() == 3:  # only today's build could raise the level too early
            upgrade(cluster, 3, release)
        wait_for("the reason", lambda: any("node 3 reads no higher level" in log_of(cluster[node])
                                           for node in (1, 2)), 30, 0.1)
        assert level_of(cluster, 1) == level_of(cluster, 2) == OLD
        upgrade(cluster, 3)
        wait_level(cluster, cluster)


def test_a_peer_with_a_higher_level_has_no_link():
    """It may have that level in its hello, or announce it later."""
    with Cluster(3) as cluster:
        address = cluster[1].overrides["listeners"].rpartition("//")[2]
        hello = {**PEER_VERSIONS, "clusterId": cluster.cluster_id, "nodeId": 9, "wantedId": 1,
                 "incarnation": os.urandom(16), "shardCount": 1, "lastVersion": PEER_PROTOCOL + 1}
        newer = wire.Conn(address).call("PeerHello", 2, **hello, formatLevel=FORMAT_LEVEL + 1)
        assert newer["errorCode"] == UNSUPPORTED_VERSION, newer
        assert f"node 1 reads levels up to {FORMAT_LEVEL}" in newer["errorMessage"], newer
        link = wire.Conn(address)
        accepted = link.call("PeerHello", 2, **hello, formatLevel=FORMAT_LEVEL)
        assert (accepted["errorCode"], accepted["version"]) == (NONE, PEER_PROTOCOL), accepted
        link.send("PeerFormatLevel", 0, level=FORMAT_LEVEL + 1)
        wait_logged(cluster[1], "does not read the peer's")
        assert stored_level(cluster[1]) == FORMAT_LEVEL


if __name__ == "__main__":
    chosen = dict(globals())
    if OLD < FORMAT_LEVEL:  # otherwise the last release holds nothing back
        chosen |= releases.for_last(a_late_voter=late_voter, a_dead_broker=dead_broker,
                                    an_old_controller=old_controller)
    cases.main("upgrade", chosen)
