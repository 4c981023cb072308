#!/usr/bin/env python3
"""ottla format, with the options and the rules of kafka-storage: a cluster that begins with several
voters at once, and what is refused.
"""
import os
import shutil
import sys

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases  # noqa: E402
from client import NONE, batch, wait_for  # noqa: E402
from cluster import Cluster, new_cluster_id  # noqa: E402
from test_from_one import VOTERS, find_others, format_words  # noqa: E402
from test_quorum import (add_voter, directories, directory_id, format_node,  # noqa: E402
                         guarded, members, ottla, properties, remove_voter, wait_members)


def listed(cluster, count):
    """What --initial-controllers takes: the first `count` nodes, each with a directory's id."""
    places = cluster[1].overrides[VOTERS].split(",")[:count]
    return ",".join("%s:%s" % (place, new_cluster_id()) for place in places)


def begun_together(count, voters):
    """Formatted with one list, the same for all nodes, and not started yet."""
    cluster = Cluster(count, voters=voters)
    first = listed(cluster, voters)
    find_others(cluster)
    for node in cluster:
        del cluster[node].overrides["cluster.id"]
        format_node(cluster[node], cluster.cluster_id, "--initial-controllers", first)
    return cluster, first


def test_a_cluster_begins_with_several():
    """All vote from the beginning, with the directories of the list; another broker learns."""
    cluster, first = begun_together(4, 3)

    def case(cluster):
        cluster.start_all()
        wait_members(cluster, [1, 2, 3], [4])
        for place in first.split(","):
            node = int(place.split("@")[0])
            assert properties(cluster[node].data_dir)["directory.id"] == place.split(":")[-1]
        own = {node: directory_id(cluster[node]) for node in cluster}
        assert directories(cluster, 4) == own
        cluster.create_topic("t", 3, 3)
        assert cluster.produce("t", 0, batch([b"x"])) == 0
        assert remove_voter(cluster, 4, 2)["errorCode"] == NONE
        wait_members(cluster, [1, 3], [2, 4])
        assert add_voter(cluster, 4, 2)["errorCode"] == NONE
        cluster.kill(1)
        cluster.create_topic("without", 3, 3)
        cluster.start(1)
        for node in cluster:
            cluster.kill(node)
        cluster.start_all()
        wait_members(cluster, [1, 2, 3], [4])

    guarded(cluster, case)


def test_two_of_three_begin():
    """The third one comes later and finds that the cluster is not new."""
    cluster, _ = begun_together(3, 3)

    def case(cluster):
        for node in (1, 2):
            cluster.start(node)
        cluster.wait_brokers(2)
        cluster.create_topic("t", 1, 2)
        assert cluster.produce("t", 0, batch([b"x"])) == 0
        cluster.start(3)
        cluster.wait_brokers(3)
        wait_members(cluster, [1, 2, 3], [])

    guarded(cluster, case)


def test_a_first_voter_loses_its_disk():
    """Formatted again as at the beginning: it takes what the others have, and begins nothing."""
    cluster, first = begun_together(3, 3)

    def case(cluster):
        cluster.start_all()
        cluster.create_topic("t", 1, 3)
        assert cluster.produce("t", 0, batch([b"x"])) == 0
        cluster.kill(3)
        shutil.rmtree(cluster[3].data_dir)
        format_node(cluster[3], cluster.cluster_id, "--initial-controllers", first)
        cluster.start(3)
        cluster.wait_brokers(3)
        wait_for("it to vote again", lambda: not os.path.exists(
            os.path.join(cluster[3].data_dir, ".incomplete")))
        cluster.kill(1)
        cluster.wait_leader("t")
        assert cluster.produce("t", 0, batch([b"x"])) == 1
        assert members(cluster, 3)[0] == [1, 2, 3]

    guarded(cluster, case)


def test_options_that_are_refused():
    """As kafka-storage does, with the reason, and nothing is made."""
    cluster = Cluster(2)
    first = listed(cluster, 2)

    def refused(code, why, *options):
        got, said = ottla(*format_words(cluster, 1, *options))
        assert got == code and why in said, (options, got, said)
        assert not os.path.exists(cluster[1].data_dir)

    try:
        for option in (["--standalone"], ["--initial-controllers", first]):
            refused(1, "controller.quorum.voters defines a static quorum", *option)
        refused(1, "it is 0 with controller.quorum.voters", "--feature", "kraft.version=1")
        find_others(cluster)
        refused(1, "the initial voters are unknown. Pass --standalone")
        refused(2, "only one of --standalone", "--standalone", "--no-initial-controllers")
        refused(2, "only one of --standalone", "-N", "-I", first)
        for wrong in ("1@127.0.0.1:9093", "1@127.0.0.1:9093:short", "127.0.0.1:9093", "x"):
            refused(1, "must look like id@host:port:directoryId", "-I", wrong)
        refused(1, "names a node or a directory twice", "-I", first + "," + first)
        refused(1, "names no voters", "-I", "")
        refused(1, "only 4.4-IV2 is supported", "-N", "--release-version", "4.1")
        refused(1, "supported level is that of release 4.4-IV2", "-N", "-f", "metadata.version=20")
        refused(1, "this feature is not supported", "-N", "-f", "no.such.version=1")
        refused(1, "supported level is that of release 4.4-IV2", "-N", "-f", "share.version=3")
        refused(1, "takes name=level", "-N", "-f", "metadata.version")
        cluster[1].overrides["process.roles"] = "broker"
        refused(1, "--standalone is for controllers", "--standalone")
        format_node(cluster[1], "one", "-r", "4.4", "-f", "metadata.version=33",
                    "-f", "kraft.version=1", "-f", "transaction.version=0", "-f", "group.version=0",
                    "-f", "share.version=1", "-f", "streams.version=1")
    finally:
        cluster.close()


if __name__ == "__main__":
    cases.main("cluster", globals())
