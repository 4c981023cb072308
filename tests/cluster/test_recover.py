#!/usr/bin/env python3
"""Most disks are lost for good: what one node still has goes on in a new cluster by ottla recover,
which grows again by the nodes that come with empty directories, the same ones or others.
"""
import os
import shutil
import sys

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases  # noqa: E402
import log_dirs  # noqa: E402
from client import NONE, batch, wait_for  # noqa: E402
from cluster import Cluster, new_cluster_id  # noqa: E402
from format_level import FORMAT_LEVEL, level_of  # noqa: E402
from test_from_one import OFFSETS, committed, find_others, format_words  # noqa: E402
from test_moves import reassign, values, wait_moved  # noqa: E402
from test_quorum import (add_voter, described, format_node, guarded, members,  # noqa: E402
                         ottla, properties, refusal, remove_voter)
from test_voters import voting_cluster  # noqa: E402


def fill(cluster):
    """A topic with three replicas, one that others have alone, and the offsets of a group."""
    cluster.create_topic("t", 3, 3)
    for partition in range(3):
        assert cluster.produce("t", partition, batch([b"kept"] * 10)) == 0
    node = cluster.running()[0]
    with cluster.connect(node) as client:
        wait_for("the coordinator", lambda: client.find_coordinator("g") == NONE)
    wait_for("offsets", lambda: any(commit(cluster, one) == NONE for one in cluster.running()))


def commit(cluster, node):
    with cluster.connect(node) as client:
        return client.commit("g", {("t", 0): 7})["t", 0]


def recover(cluster, *options):
    words = format_words(cluster, 1, *options)
    return ottla("recover", *words[1:])


def lose_two(cluster):
    """Nodes 2 and 3 with their disks; node 1 is stopped, and goes on in a new cluster."""
    wait_for("all to be in sync", lambda: all(
        len(cluster.partition(1, "t", partition)["isrNodes"]) == 3 for partition in range(3)))
    for node in cluster:
        cluster.kill(node)
    for node in (2, 3):
        shutil.rmtree(cluster[node].data_dir)
    before = cluster.cluster_id
    cluster.cluster_id = new_cluster_id()
    for node in cluster:
        cluster[node].overrides.pop("cluster.id", None)
    code, said = recover(cluster)
    assert code == 1 and "may be lost" in said and "--accept-loss" in said, said
    assert properties(cluster[1].data_dir)["cluster.id"] == before, "nothing was done"
    code, said = recover(cluster, "--accept-loss")
    assert code == 0 and "only node of cluster " + cluster.cluster_id in said, said
    cluster.start(1)


def check_kept(cluster):
    for partition in range(3):
        found = values(cluster, "t", partition)
        assert found[:10] == [b"kept"] * 10, found
    wait_for("the offsets of the group", lambda: any(
        committed(cluster, node) == (7, NONE) for node in cluster.running()))


def is_whole(cluster, topic, partitions):
    found = [cluster.partition(cluster.running()[0], topic, one) for one in range(partitions)]
    return all(len(one["isrNodes"]) == 3 for one in found)


def test_fixed_voters_go_on_with_one():
    """Their nodes come back with empty disks, and take all of it again."""
    def case(cluster):
        cluster.start_all()
        fill(cluster)
        find_others(cluster)
        lose_two(cluster)
        check_kept(cluster)
        with cluster.connect(1) as client:
            error, producer_id, _ = client.init_producer_id()
        assert error == NONE and producer_id > 1 << 33, "above the ids of the lost nodes"
        assert members(cluster, 1)[0] == [1]
        for node in (2, 3):
            format_node(cluster[node], cluster.cluster_id, "-N")
            cluster.start(node)
        cluster.wait_brokers(3)
        for node in (2, 3):
            assert add_voter(cluster, 1, node)["errorCode"] == NONE
        for topic, count in (("t", 3), (OFFSETS, 50)):
            wait_for(topic + " to be whole", lambda: is_whole(cluster, topic, count), 60)
        cluster.kill(1)
        cluster.wait_led("t", 3)
        check_kept(cluster)

    guarded(Cluster(3), case)


def test_a_node_with_several_directories():
    def case(cluster):
        paths = log_dirs.spread(cluster[1], 3)
        cluster.start_all()
        wait_for("the format level", lambda: level_of(cluster, 1) == FORMAT_LEVEL)
        fill(cluster)
        log_dirs.move(cluster[1], "t", dict(enumerate(paths)))
        cluster.wait_led("t", 3)
        find_others(cluster)
        lose_two(cluster)
        check_kept(cluster)
        assert {properties(path)["cluster.id"] for path in paths} == {cluster.cluster_id}

    guarded(Cluster(3), case)


def test_voters_that_change_go_on_with_one():
    """One comes back, the other one never does: another node takes its place."""
    def case(cluster):
        fill(cluster)
        lose_two(cluster)
        check_kept(cluster)
        wait_for("the lost nodes", lambda: sorted(sum(members(cluster, 1), [])) == [1, 2, 3])
        part = described(cluster, 1)["topics"][0]["partitions"][0]
        lost = {one["replicaId"]: one["replicaDirectoryId"]
                for one in part["currentVoters"] + part["observers"]}
        for node in (2, 3):
            answer = remove_voter(cluster, 1, node, lost[node])
            assert answer["errorCode"] == NONE, answer
        assert members(cluster, 1)[0] == [1]
        for node in (2, 3):
            settings = cluster[node].overrides
            settings["node.id"] = {2: 2, 3: 4}[node]
            format_node(cluster[node], cluster.cluster_id, "-N")
            cluster.start(node)
        wait_for("node 4", lambda: 4 in cluster.brokers(1))
        for topic, count in (("t", 3), (OFFSETS, 50)):
            plan = {one: [1, 2, 4] for one in range(count)}
            assert set(reassign(cluster, topic, plan).values()) == {NONE}
        wait_moved(cluster)
        assert add_voter(cluster, 1, 2)["errorCode"] == NONE
        assert members(cluster, 1)[0] == [1, 2]
        check_kept(cluster)

    guarded(voting_cluster(3), case)


def test_lost_disks_are_told():
    """Nobody leads any more; the one with its disk says why, and what can be done."""
    def case(cluster):
        cluster.start_all()
        fill(cluster)
        for node in (2, 3):
            cluster.kill(node)
            shutil.rmtree(cluster[node].data_dir)
        cluster.kill(1)
        for node in cluster:
            cluster.start(node, wait=False)
        wait_for("the reason", lambda: "ottla recover" in cluster[1].log_tail(1000), 30)
        assert "2 of 3 controller quorum voters have empty data" in cluster[1].log_tail(1000)
        for node in (2, 3):
            assert "ottla recover" not in cluster[node].log_tail(1000)

    guarded(Cluster(3), case)


def test_what_is_refused():
    def case(cluster):
        cluster.start_all()
        fill(cluster)
        old_id, cluster.cluster_id = cluster.cluster_id, new_cluster_id()
        code, said = recover(cluster, "--accept-loss")
        assert code == 1 and "controller.quorum.voters" in said, said
        own = [dict(cluster[node].overrides) for node in cluster]
        find_others(cluster)
        code, said = recover(cluster, "--accept-loss")
        assert code == 1 and "in use by another broker" in said, said
        cluster.stop(1)
        code, said = recover(cluster)
        assert code == 1 and "the cluster's own id, " + old_id in said, said
        cluster[1].data_dir += "-empty"
        code, said = recover(cluster, "--accept-loss")
        assert code == 1 and "has no metadata log" in said, said
        assert not os.path.exists(cluster[1].data_dir)
        cluster[1].data_dir = cluster[1].data_dir[:-len("-empty")]
        for node in cluster:
            cluster[node].overrides = own[node - 1]
        cluster.start(1)
        cluster.wait_brokers(3)
        check_kept(cluster)

    guarded(Cluster(3), case)


def test_old_disks_come_back():
    """They are of another cluster, and neither join nor are heard."""
    def case(cluster):
        cluster.start_all()
        fill(cluster)
        cluster.stop(1)
        cluster.stop(2)
        cluster.stop(3)
        old = [dict(cluster[node].overrides) for node in cluster]
        find_others(cluster)
        cluster.cluster_id = new_cluster_id()
        for node in cluster:
            del cluster[node].overrides["cluster.id"]
        code, said = recover(cluster, "--accept-loss")
        assert code == 0, said
        for node in (2, 3):
            cluster[node].overrides = old[node - 1]
            cluster.start(node)
        cluster.start(1)
        assert cluster.produce("t", 0, batch([b"new"])) >= 0
        cluster.wait_brokers(2, nodes=[2, 3])
        assert members(cluster, 1)[0] == [1]
        assert members(cluster, 2)[0] == [1, 2, 3]
        cluster.stop(1)
        cluster[1].overrides = old[0]
        lines = refusal(cluster[1])
        assert len(lines) == 1 and "belongs to cluster" in lines[0], lines

    guarded(Cluster(3), case)


if __name__ == "__main__":
    cases.main("cluster", globals())
