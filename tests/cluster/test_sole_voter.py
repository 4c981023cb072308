#!/usr/bin/env python3
"""One voter on metadata and brokers around it that do not vote, as most small compose files have it.
The voter is a controller alone, or a broker too: then it stands alone until the first of the others
comes.
"""
import os
import shutil
import sys

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases  # noqa: E402
from client import NONE, batch, read_batches, wait_for  # noqa: E402
from cluster import Cluster  # noqa: E402
from test_quorum import guarded, members  # noqa: E402
from test_voters import let_voters_change  # noqa: E402

CONTROLLER_ONLY, COMBINED = "controller", "broker,controller"
KEPT = "quorum.voters"  # beside the data of a node that is no longer alone


class Around(Cluster):
    """Node 1 votes, nodes 2 and 3 do not."""

    def __init__(self, roles):
        super().__init__(3, voters=1, overrides={"group.initial.rebalance.delay.ms": 0})
        self.is_broker = roles == COMBINED
        if not self.is_broker:
            settings = self[1].overrides
            settings.update({"process.roles": roles,
                             "listeners": settings["listeners"].split(",")[1]})
            self[1].port = int(settings["listeners"].rsplit(":", 1)[1])

    def running(self):
        """Those that serve clients."""
        return [node for node in super().running() if self.is_broker or node != 1]

    def wait_whole(self):
        self.wait_brokers(3 if self.is_broker else 2)


def coordinator(cluster, group):
    """A client of the node that coordinates the group."""
    def found():
        with cluster.connect() as client:
            answer = client.call("FindCoordinator", 1, key=group, keyType=0)
        return answer["errorCode"] == NONE and answer["nodeId"]

    return cluster.connect(wait_for("a coordinator of %s" % group, found))


class Reader:
    """A consumer group's only member, that goes on where the group is."""

    def __init__(self, cluster, topic):
        self.cluster, self.topic, self.at = cluster, topic, 0

    def wants(self, count):
        """So many records more are there; they are committed."""
        part = (self.topic, 0)

        def read():
            with self.cluster.connect(self.cluster.wait_leader(self.topic)) as client:
                fetched = client.fetch(self.topic, 0, self.at)
            return sum(one.count for one in read_batches(fetched.records)) == count

        def committed():
            with coordinator(self.cluster, "readers") as client:
                error, generation, member = client.join("readers")
                if error or client.sync("readers", generation, member):
                    return False
                offset, error = client.committed("readers", [part])[part]
                assert error or offset in (self.at or -1, self.at + count), (offset, self.at)
                done = client.commit("readers", {part: self.at + count}, generation, member)
                client.call("LeaveGroup", 1, groupId="readers", memberId=member)
                return done[part] == NONE

        wait_for("%d records of %s from %d on" % (count, self.topic, self.at), read)
        wait_for("the group's offset", committed)
        self.at += count


def goes_on(cluster, reader):
    """What was there is, and more can come."""
    cluster.produce(reader.topic, 0, batch([b"one", b"more"]))
    reader.wants(2)


def work_and_restarts(cluster, replicas):
    cluster.create_topic("t", partitions=3, replication=replicas)
    reader = Reader(cluster, "t")
    goes_on(cluster, reader)
    for node in (1, 2, 3):
        cluster.restart(node)
        cluster.wait_whole()
        goes_on(cluster, reader)
    cluster.kill(1)
    goes_on(cluster, reader)
    cluster.start(1)
    cluster.wait_whole()
    cluster.create_topic("later", replication=replicas)
    goes_on(cluster, reader)
    entry = cluster.partition(2, "__consumer_offsets", 0)
    assert len(entry["replicaNodes"]) == replicas, entry


def told(broker, what, times=1):
    """Whether its log says so, in so many lives."""
    with open(broker.log_path) as log:
        return sum(what in life for life in log.read().split("Starting Ottla")) >= times


def run(cluster, case, alone=None):
    """Starts all nodes at once, after what node 1 does alone, and stops them in the end."""
    def whole(cluster):
        if alone is not None:
            cluster.start(1)
            alone(cluster)
        for node in cluster:
            if not cluster[node].alive():
                cluster.start(node, wait=False)
        cluster.wait_whole()
        case(cluster)
        for node in cluster:
            cluster.stop(node)

    guarded(cluster, whole)


def test_one_controller_and_two_brokers():
    run(Around(CONTROLLER_ONLY), lambda cluster: work_and_restarts(cluster, 2))


def test_one_combined_node_and_two_brokers():
    run(Around(COMBINED), lambda cluster: work_and_restarts(cluster, 3))


def test_without_a_cluster_id():
    """As in compose files that rely on an image's own: the voter makes one up, the others ask."""
    for roles in (CONTROLLER_ONLY, COMBINED):
        cluster = Around(roles)
        for node in cluster:
            del cluster[node].overrides["cluster.id"]
        run(cluster, lambda cluster: cluster.create_topic("t", replication=2))


def test_others_come_late():
    """What a node did while it stood alone is there when it does not any more."""
    cluster = Around(COMBINED)
    reader = Reader(cluster, "early")

    def alone(cluster):
        cluster.create_topic("early", replication=1)
        goes_on(cluster, reader)
        assert not os.path.exists(os.path.join(cluster[1].data_dir, KEPT))

    def together(cluster):
        goes_on(cluster, reader)
        cluster.create_topic("wide", replication=3)
        cluster.kill(1)
        cluster.produce("wide", 0, batch([b"without the voter"]))
        cluster.start(1)
        goes_on(cluster, reader)
        cluster.restart(1)
        goes_on(cluster, reader)

    run(cluster, together, alone)


def test_a_broker_that_stood_alone_grows():
    """Nothing made it one of a cluster, nor gave it a cluster id, when it got its data."""
    cluster = Around(COMBINED)
    reader = Reader(cluster, "early")
    for node in cluster:
        del cluster[node].overrides["cluster.id"]

    def alone(cluster):
        settings = dict(cluster[1].overrides)
        cluster.stop(1)
        shutil.rmtree(cluster[1].data_dir)
        del cluster[1].overrides["controller.quorum.voters"]
        cluster.start(1)
        cluster.create_topic("early", replication=1)
        goes_on(cluster, reader)
        cluster.stop(1)
        cluster[1].overrides = settings
        cluster.start(1)

    run(cluster, lambda cluster: goes_on(cluster, reader), alone)


def test_the_voter_loses_its_disk():
    """It begins a second history of the cluster, in which the brokers take no part."""
    def lost(cluster, reader):
        voter, kept = cluster[1], cluster[1].data_dir + ".kept"
        cluster.kill(1)
        os.rename(voter.data_dir, kept)
        cluster.start(1)
        others = [cluster[2], cluster[3]]
        for node in (2, 3):
            wait_for("%d to find out" % node, lambda: told(cluster[node], "restore the old one"))
        if not cluster.is_broker:
            goes_on(cluster, reader)
        for node in (2, 3):
            cluster.kill(node)
            cluster.start(node, wait=False)
        for broker in others:
            wait_for("and again", lambda: told(broker, "restore the old one", 2))
        cluster.kill(1)
        shutil.rmtree(voter.data_dir)
        os.rename(kept, voter.data_dir)
        cluster.start(1)
        cluster.wait_whole()
        goes_on(cluster, reader)
        cluster.create_topic("later", replication=2)

    def case(cluster):
        cluster.create_topic("t", replication=2)
        reader = Reader(cluster, "t")
        goes_on(cluster, reader)
        lost(cluster, reader)

    for roles in (CONTROLLER_ONLY, COMBINED):
        run(Around(roles), case)


def test_the_voter_comes_to_change():
    """By a rolling restart. Its bootstrap server is itself alone, as if it stood alone."""
    def case(cluster):
        cluster.create_topic("t", replication=2)
        reader = Reader(cluster, "t")
        goes_on(cluster, reader)
        let_voters_change(cluster)
        wait_for("a recorded voter", lambda: members(cluster, 2) == ([1], [2, 3]))
        cluster.create_topic("later", replication=2)
        goes_on(cluster, reader)

    for roles in (CONTROLLER_ONLY, COMBINED):
        run(Around(roles), case)


if __name__ == "__main__":
    cases.main("cluster", globals())
