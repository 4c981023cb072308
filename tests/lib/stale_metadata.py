"""A cluster in which some brokers miss the cancellation of a reassignment.

Node 1 is the only controller. Topic "t" is on ORIGINAL, and is reassigned to TARGET. Pauses stand
in for cut links: a leader sends a node that has timed out only heartbeats, so it finds no metadata
in its sockets when it resumes.
"""

import os
import re

from client import NONE, batch, read_batches, wait_for
from separate_roles import SeparateRoles

CONTROLLER = 1
ORIGINAL = [2, 3, 4]
TARGET = [5, 6, 7]
SETTINGS = {
    "auto.leader.rebalance.enable": "false",
    "broker.session.timeout.ms": 600000,
    "min.insync.replicas": 2,
    "ottla.shards": 1,
}


def new_cluster(settings=None):
    return SeparateRoles(1, 6, SETTINGS | (settings or {}))


def replicas_on(cluster, node):
    return cluster.partition(node, "t", 0)["replicaNodes"]


def holders(cluster):
    """The brokers with a directory of the partition."""
    return [node for node in cluster if os.path.exists(os.path.join(cluster[node].data_dir, "t-0"))]


def leader_among(cluster, nodes):
    """Waits for one of these nodes to name itself as the leader."""

    def found():
        return [node for node in nodes if cluster.partition(node, "t", 0)["leaderId"] == node]

    return wait_for(f"a leader among {nodes}", found, 60)[0]


def write(cluster, nodes, name, count=5):
    """Produces with acks=all to the leader among these nodes. Returns {offset: value}."""

    def attempt(value):
        with cluster.connect(leader_among(cluster, nodes)) as client:
            error, offset = client.produce("t", 0, batch([value]), -1)
        return error == NONE and {offset: value}

    written = {}
    for number in range(count):
        value = b"%s%d" % (name, number)
        written |= wait_for("an acknowledgement", lambda value=value: attempt(value), 60)
    return written


def pause(cluster, nodes):
    """Returns when the controller has timed them out."""

    def are_unreachable():
        states = dict(re.findall(r"Node (\d+) is (\w*reachable)", cluster[CONTROLLER].log()))
        return all(states.get(str(node)) == "unreachable" for node in nodes)

    for node in nodes:
        cluster.pause(node)
    wait_for(f"{nodes} to time out", are_unreachable, 60)


def resume(cluster, nodes):
    for node in nodes:
        cluster.resume(node)


def start_reassignment(cluster):
    """Node 2 and TARGET learn of the reassignment, which cannot advance: 3 and 4 are paused."""
    cluster.create_on("t", ORIGINAL)
    written = write(cluster, ORIGINAL, b"before")
    pause(cluster, [3, 4])
    assert cluster.reassign("t", TARGET, 2) == NONE
    cluster.wait_replicas("t", TARGET + ORIGINAL, [2, *TARGET])
    return written


def elect_stale_leader(cluster):
    """Node 2 is the preferred leader by the metadata of node 3."""

    def has_led():
        with cluster.connect(3) as client:
            client.call("ElectLeaders", 2, electionType=0, timeoutMs=1000, topicPartitions=None)
        return cluster.partition(2, "t", 0)["leaderId"] in [2, *TARGET]

    wait_for("a stale leader", has_led, 60, 0.2)


def cancel_behind(cluster):
    """The cancellation ends while node 2 and TARGET are paused. Then the controller is killed, they
    resume, and node 2 gets the leadership. Returns the acknowledged records."""
    written = start_reassignment(cluster)
    pause(cluster, [2, *TARGET])
    resume(cluster, [3, 4])
    assert cluster.reassign("t", None, 3) == NONE
    cluster.wait_replicas("t", ORIGINAL, [3, 4])
    written |= write(cluster, [3, 4], b"cancelled")
    cluster.kill(CONTROLLER)
    resume(cluster, [2, *TARGET])
    elect_stale_leader(cluster)
    assert replicas_on(cluster, 2) == TARGET + ORIGINAL, "node 2 has learned of the cancellation"
    return written


def check_ends_on(cluster, replicas, written):
    """The partition ends on these brokers alone, with every acknowledged record."""
    wait_for(f"data on {replicas} alone", lambda: holders(cluster) == replicas, 90)
    cluster.wait_replicas("t", replicas, cluster.running())
    written = written | write(cluster, replicas, b"after", 1)

    def read():
        with cluster.connect(leader_among(cluster, replicas)) as client:
            return {
                one.base_offset: one.values[0]
                for one in read_batches(client.fetch_to_end("t", 0)["records"])
            }

    found = wait_for("the log", read)
    assert written.items() <= found.items(), (written, found)
