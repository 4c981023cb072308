#!/usr/bin/env python3
"""A broker that stood alone, with its data, becomes the first node of a cluster; what could only
wait for ever, or lose the data, is refused and says what to do.
"""
import os
import sys
import threading

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases  # noqa: E402
from client import NONE, batch, wait_for  # noqa: E402
from cluster import Cluster  # noqa: E402
from test_moves import reassign, values, wait_moved  # noqa: E402
from test_quorum import (add_voter, format_node, guarded, members, ottla,  # noqa: E402
                         properties, refusal, wait_members)

OFFSETS, PARTITIONS = "__consumer_offsets", 50
VOTERS, SERVERS = "controller.quorum.voters", "controller.quorum.bootstrap.servers"


def checkpoint_of(broker):
    """That of the metadata."""
    return os.path.join(broker.data_dir, "groups", "0", "checkpoint")


def lone_broker_of_three(end="stop"):
    """Three nodes of which the first stood alone until now, with its defaults, and has a topic and
    the offsets of a group. How it ended: `stop` or `kill`."""
    cluster = Cluster(3)
    settings = cluster[1].overrides
    later = dict(settings)
    for key in (VOTERS, "cluster.id", "node.id"):
        del settings[key]
    settings["listeners"] = settings["listeners"].split(",")[0]
    cluster.start(1)
    with cluster.connect(1) as client:
        client.create_topic("t", 3)
        for partition in range(3):
            assert client.produce("t", partition, batch([b"old"] * 10)) == (NONE, 0)
        wait_for("the coordinator", lambda: client.find_coordinator("g") == NONE and
                 client.commit("g", {("t", 0): 7}) == {("t", 0): NONE})
    wait_for("a checkpoint", lambda: os.path.exists(checkpoint_of(cluster[1])))
    getattr(cluster, end)(1)
    cluster[1].overrides = later
    cluster.cluster_id = properties(cluster[1].data_dir)["cluster.id"]
    for node in cluster:
        cluster[node].overrides["cluster.id"] = cluster.cluster_id
    return cluster


def find_others(cluster):
    """The voters are not given any more, but found."""
    for node in cluster:
        voters = cluster[node].overrides.pop(VOTERS)
        cluster[node].overrides[SERVERS] = ",".join(
            one.split("@")[1] for one in voters.split(","))


def format_words(cluster, node, *options):
    settings = {"log.dirs": cluster[node].data_dir, **cluster[node].overrides}
    return ["format", "-t", cluster.cluster_id, *options] + [
        word for pair in settings.items() for word in ("--override", "%s=%s" % pair)]


class Writer(threading.Thread):
    """A client that goes on producing; `values` are those that were acknowledged."""

    def __init__(self, cluster, topic, partition):
        super().__init__(daemon=True)
        self.cluster, self.place, self.values = cluster, (topic, partition), []
        self.is_over = threading.Event()

    def run(self):
        while not self.is_over.is_set():
            value = b"%d" % len(self.values)
            self.cluster.produce(*self.place, batch([value]))
            self.values.append(value)

    def end(self):
        self.is_over.set()
        self.join(60)
        assert not self.is_alive()
        return self.values


def test_a_lone_broker_becomes_a_cluster():
    """Its topics, records and offsets are there on all nodes in the end, also without it."""
    def case(cluster):
        find_others(cluster)
        format_node(cluster[1], cluster.cluster_id, "--standalone")
        for node in (2, 3):
            format_node(cluster[node], cluster.cluster_id, "--no-initial-controllers")
        cluster.start(1)
        writer = Writer(cluster, "t", 0)
        writer.start()
        for node in (2, 3):
            cluster.start(node)
        wait_members(cluster, [1], [2, 3])
        for node in (2, 3):
            assert add_voter(cluster, 1, node)["errorCode"] == NONE
        for topic, count in (("t", 3), (OFFSETS, PARTITIONS)):
            plan = {one: [1 + (one + k) % 3 for k in range(3)] for one in range(count)}
            assert set(reassign(cluster, topic, plan).values()) == {NONE}
        wait_moved(cluster)
        cluster.kill(1)
        wait_for("some more records", lambda at=len(writer.values): len(writer.values) > at + 10)
        written = writer.end()
        found = values(cluster, "t", 0)
        assert found[:10] == [b"old"] * 10
        assert list(dict.fromkeys(found[10:])) == written, "one may be there twice"
        assert values(cluster, "t", 1) == [b"old"] * 10
        wait_for("the offsets of the group", lambda: any(
            committed(cluster, node) == (7, NONE) for node in cluster.running()))

    guarded(lone_broker_of_three(), case)


def committed(cluster, node):
    with cluster.connect(node) as client:
        return client.committed("g", [("t", 0)])["t", 0]


def test_fixed_voters_are_refused():
    """The others have nothing, and do not vote; or they began without it. It says what to do."""
    def case(cluster):
        for node in (2, 3):
            cluster.start(node, wait=False)
        lines = refusal(cluster[1])
        assert len(lines) == 1 and "has the data of a broker in single-node mode" in lines[0], lines
        assert "ottla format --standalone" in lines[0] and SERVERS in lines[0], lines
        for node in (2, 3):
            cluster.kill(node)
        del cluster[1].overrides[VOTERS]
        cluster.start(1)
        assert values(cluster, "t", 1) == [b"old"] * 10, "nothing was lost by it"

    guarded(lone_broker_of_three(), case)


def test_without_format_it_is_refused():
    """With servers to be asked it would wait for somebody who knows more than itself."""
    def case(cluster):
        find_others(cluster)
        lines = refusal(cluster[1])
        assert len(lines) == 1 and "ottla format --standalone" in lines[0], lines

    guarded(lone_broker_of_three(), case)


def test_a_lone_broker_that_was_killed():
    """Soon after its first start it is known that it stood alone; without that, it is asked for."""
    def case(cluster):
        find_others(cluster)
        checkpoint = checkpoint_of(cluster[1])
        os.rename(checkpoint, checkpoint + ".away")
        code, said = ottla(*format_words(cluster, 1, "--standalone"))
        assert code == 1 and "Start it once more with its old properties" in said, said
        os.rename(checkpoint + ".away", checkpoint)
        format_node(cluster[1], cluster.cluster_id, "--standalone")
        cluster.start(1)
        assert values(cluster, "t", 1) == [b"old"] * 10
        assert members(cluster, 1) == ([1], [])

    guarded(lone_broker_of_three("kill"), case)


def test_voters_of_another_history_do_not_join():
    """The others were started with fixed voters first, and began an empty cluster without the one
    that has the data: they would join it with entries of their own."""
    def case(cluster):
        for node in (2, 3):
            cluster.start(node, wait=False)
        cluster.wait_brokers(2, [2, 3])
        for node in (2, 3):
            cluster.stop(node)
        find_others(cluster)
        format_node(cluster[1], cluster.cluster_id, "--standalone")
        cluster.start(1)
        lines = refusal(cluster[2])
        assert len(lines) == 1 and "has the data of a voter of a static quorum" in lines[0], lines

    guarded(lone_broker_of_three(), case)


def test_the_directory_with_the_data_is_formatted():
    """Of several, the one that is used notes who votes, wherever it stands."""
    def case(cluster):
        find_others(cluster)
        own = cluster[1].data_dir
        cluster[1].data_dir = "%s2,%s" % (own, own)
        format_node(cluster[1], cluster.cluster_id, "--standalone")
        assert [os.path.exists(path + "/quorum.voters") for path in (own + "2", own)] == [
            False, True]
        cluster.start(1)
        assert values(cluster, "t", 1) == [b"old"] * 10

    guarded(lone_broker_of_three(), case)


def test_members_of_a_cluster_are_no_first_node():
    with Cluster(3) as cluster:
        cluster.stop(1)
        own = dict(cluster[1].overrides)
        cluster[1].overrides[SERVERS] = "127.0.0.1:1"
        del cluster[1].overrides[VOTERS]
        code, said = ottla(*format_words(cluster, 1, "--standalone"))
        assert code == 1 and "has the data of a member of a cluster" in said, said
        assert not os.path.exists(os.path.join(cluster[1].data_dir, "quorum.voters"))
        cluster[1].overrides = own
        cluster.start(1)
        cluster.wait_brokers(3)


if __name__ == "__main__":
    cases.main("cluster", globals())
