#!/usr/bin/env python3
"""A lost tail is a durable event: late reports and late commits move a group once, and only if it
stands in that tail."""

import os
import shutil
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
import checkpoint_files
import share
import stale_metadata
import volumes
from client import NONE, batch, wait_log
from cluster import Cluster, new_cluster_id
from steering import OFFSETS, commit, coordinator, started, text, until
from test_from_one import find_others
from test_lost_tails import (
    CACHING,
    GROUPS,
    cache_after,
    commit_as,
    cut_power,
    fall_behind,
    join,
    lose_the_others,
    offset_of,
    place_coordinators,
)
from test_quorum import guarded
from test_recover import recover
from transactional import TransactionalProducer
from volumes import write

TAGS = {"*_down*": "slow", "*cut_off*": "slow", "*deposed*": "slow", "*one_node*": "ci"}


def commit_with_epoch(cluster, group, offset, epoch):
    topics = [
        {"name": "t", "partitions": [{"committedOffset": offset, "committedLeaderEpoch": epoch}]}
    ]

    def is_committed():
        with coordinator(cluster) as client:
            response = client.call("OffsetCommit", 8, groupId=group, topics=topics)
            return response["topics"][0]["partitions"][0]["errorCode"] == NONE

    until("a commit", is_committed)


def leader_epoch(cluster):
    cluster.wait_leader("t")
    return cluster.partition(1, "t", 0)["leaderEpoch"]


def accept_all(queue, first, last):
    """A share group gets cached records only as they are synced."""
    with queue.member() as worker:
        offsets = share.offsets_of(worker.take())
        while offsets[-1] < last:
            offsets += share.offsets_of(worker.take())
        assert offsets == list(range(first, last + 1)), offsets
        assert worker.acknowledge((first, last, share.ACCEPT)) == NONE


def test_a_late_commit_is_cut_to_the_end_of_its_epoch():
    with started(1, CACHING | {"transaction.state.log.num.partitions": 1}) as (cluster, _):
        cluster.create_topic("t")
        cache_after(cluster, 3, 4)
        old = leader_epoch(cluster)
        cut_power(cluster)
        write(cluster, b"new", 10)
        new = leader_epoch(cluster)
        cluster.restart(1)  # so that only stored facts are left
        commits = {"lost": (7, old), "kept": (2, old), "new": (7, new), "plain": (7, -1)}
        for group, (offset, epoch) in commits.items():
            commit_with_epoch(cluster, group, offset, epoch)
        with coordinator(cluster) as client:
            producer = TransactionalProducer(client, "app")
            own = {"transactionalId": "app", "groupId": "job", "producerId": producer.id}
            client.call("AddOffsetsToTxn", 0, **own)
            partitions = [{"committedOffset": 7, "committedLeaderEpoch": old}]
            topics = [{"name": "t", "partitions": partitions}]
            client.call("TxnOffsetCommit", 2, topics=topics, **own)
            producer.end(True)
        until("the transaction", lambda: offset_of(cluster, "job") >= 0)
        assert [offset_of(cluster, group) for group in (*commits, "job")] == [3, 2, 7, 7, 3]
        wait_log(cluster[1], "group lost has committed offset 7 of a lost tail of t-0; storing 3")


def fetched_epoch(cluster, group):
    with coordinator(cluster) as client:
        topics = [{"name": "t", "partitionIndexes": [0]}]
        response = client.call("OffsetFetch", 7, groupId=group, topics=topics)
    return response["topics"][0]["partitions"][0]["committedLeaderEpoch"]


def test_commits_that_repeat_the_epoch_of_offset_fetch_are_stored():
    """As those of sarama do, also in a group whose earlier consumers tracked epochs."""
    for loses in (False, True):
        with started(1, CACHING) as (cluster, _):
            cluster.create_topic("t")
            cache_after(cluster, 3, 4)
            old = leader_epoch(cluster)
            for group, offset in ("behind", 2), ("ahead", 7):
                commit_with_epoch(cluster, group, offset, old)
                assert fetched_epoch(cluster, group) == old > 0
            cut_power(cluster, loses)
            write(cluster, b"new", 10)
            commit_with_epoch(cluster, "late", 2, old)
            commit_with_epoch(cluster, "new", 9, leader_epoch(cluster))
            assert fetched_epoch(cluster, "new") > old
            for group in ("behind", "ahead", "late", "new"):
                commit_with_epoch(cluster, group, 12, fetched_epoch(cluster, group))
                assert offset_of(cluster, group) == 12, group


def test_restarts_do_not_move_a_group_again():
    with started(1, CACHING | GROUPS) as (cluster, client):
        cluster.create_topic("t")
        cache_after(cluster, 3, 4)
        for group in ("moved", "behind", "expiring"):
            commit(cluster, group, 2 if group == "behind" else 7)
        assert commit_as(join(client, "classic"), "classic", 2) == NONE
        cut_power(cluster)
        write(cluster, b"new", 10)
        with coordinator(cluster) as again:
            again.wait_coordinator(share.ANY_KEY, share.SHARE_KEY)
            queue = share.Queue(cluster, "t")
            queue.initialize(0)
            accept_all(queue, 0, 12)
            member = join(again, "classic")
            topics = [{"name": "t", "partitions": [{"committedOffset": 9}]}]
            again.call("OffsetCommit", 2, groupId="expiring", retentionTimeMs=10**7, topics=topics)
        for group in ("moved", "behind"):
            commit(cluster, group, 9)
        cluster.restart(1)
        write(cluster, b"later", 1)
        with coordinator(cluster) as member.client:
            assert commit_as(member, "classic", 4) == NONE, "it has not lost its members again"
        assert [offset_of(cluster, one) for one in ("moved", "behind", "expiring")] == [9, 9, 9]
        assert queue.summary()["startOffset"] == 13


def elect_without_the_coordinators(cluster, queues):
    """Node 3 has the coordinators and is down, and node 4 leads t from offset 5 on."""
    for topic in (OFFSETS, share.STATE):
        cluster.reassign(topic, [3])
        cluster.wait_replicas(topic, [3], nodes=[1])
    fall_behind(cluster)
    for name, start in queues.items():
        share.Queue(cluster, "t", name).initialize(start)
    commit(cluster, "ahead", 15)
    commit(cluster, "behind", 4)
    lose_the_others(cluster)
    text(cluster, "cluster", "recover", "--accept-loss", status=1)
    write(cluster, b"new", 15)


def test_a_coordinator_that_was_down_needs_no_report():
    with volumes.new_cluster(GROUPS) as cluster:
        place_coordinators(cluster)
        elect_without_the_coordinators(cluster, {"queue": 15})
        cluster.stop(4)
        checkpoints = checkpoint_files.read(cluster[4].data_dir).values()
        assert sum("lost_tail" in one for one in checkpoints) == 1
        cluster.start(3)
        assert [offset_of(cluster, group) for group in ("ahead", "behind")] == [5, 4]
        assert share.Queue(cluster, "t", "queue").summary()["startOffset"] == 5
        wait_log(cluster[3], "Moved consumer group ahead back from offset 15 to 5")


def test_the_report_of_a_deposed_leader_moves_no_group_that_has_gone_on():
    with volumes.new_cluster(GROUPS) as cluster:
        place_coordinators(cluster)
        elect_without_the_coordinators(cluster, {"queue": 4})
        cluster.start(2)
        cluster.reassign("t", [4, 2, 1])
        cluster.wait_replicas("t", [4, 2, 1], nodes=[1])
        cluster.pause(4)
        cluster.start(3)
        cluster.wait_leader("t", other_than=4, nodes=[1, 2])
        queue = share.Queue(cluster, "t", "queue")
        accept_all(queue, 4, 19)
        for group in ("ahead", "behind"):
            commit(cluster, group, 20)
        cluster.resume(4)
        with cluster.connect(4) as client:
            until("the report", lambda: not client.call("RewindGroups", 0)["isPending"])
        assert [offset_of(cluster, group) for group in ("ahead", "behind")] == [20, 20]
        assert queue.summary()["startOffset"] == 20


def test_a_cut_off_coordinator_skips_nothing_and_keeps_commits_with_epochs():
    """It takes commits while neither the controller nor the leader can tell it of the event."""
    with volumes.new_cluster(GROUPS) as cluster:
        place_coordinators(cluster)
        cluster.reassign(OFFSETS, [2])
        cluster.wait_replicas(OFFSETS, [2], nodes=[1])
        cluster.create_on("t", [3])
        write(cluster, b"lost", 5)
        cluster.pause(2)
        cluster.kill(3)
        shutil.rmtree(cluster[3].data_dir)
        for node in (1, 4):  # so that nothing waits in the sockets of node 2
            cluster.restart(node)
        cluster.start(3)
        volumes.elect_unclean(cluster, 3)
        write(cluster, b"new", 10)
        epoch = leader_epoch(cluster)
        for node in (1, 3, 4):
            cluster.kill(node)
        cluster.resume(2)
        with cluster.connect(2) as client:
            for group, own in ("aware", epoch), ("unaware", -1):
                partitions = [{"committedOffset": 8, "committedLeaderEpoch": own}]
                topics = [{"name": "t", "partitions": partitions}]
                response = client.call("OffsetCommit", 8, groupId=group, topics=topics)
                assert response["topics"][0]["partitions"][0]["errorCode"] == NONE
        cluster.start(1)
        wait_log(cluster[2], "Moved consumer group unaware back from offset 8 to 0")
        assert [offset_of(cluster, group) for group in ("aware", "unaware")] == [8, 0]


def test_a_cut_off_share_coordinator_learns_the_event_from_the_read():
    """The controller is down, and the leader that had to report the event has restarted."""
    with volumes.new_cluster(GROUPS | {"broker.session.timeout.ms": 600_000}) as cluster:
        place_coordinators(cluster)
        cluster.reassign(share.STATE, [2])
        cluster.wait_replicas(share.STATE, [2], nodes=[1])
        cluster.create_on("t", [3])
        write(cluster, b"lost", 5)
        queue = share.Queue(cluster, "t")
        queue.initialize(5)
        stale_metadata.pause(cluster, [2])
        volumes.return_empty(cluster, 3)
        write(cluster, b"new", 10)  # the first one is held, and may be sent twice
        last = cluster.produce("t", 0, batch([b"last"]))
        cluster.restart(3)
        cluster.wait_leader("t")
        cluster.kill(1)
        cluster.resume(2)
        accept_all(queue, 0, last)
        cluster.start(1)
        cluster.create_on("later", [2])  # so node 2 has the event in its metadata
        cluster.restart(2)
        assert queue.summary()["startOffset"] == last + 1


def test_a_sole_replica_that_returns_empty_moves_its_groups():
    with volumes.new_cluster(GROUPS) as cluster:
        place_coordinators(cluster)
        cluster.create_on("t", [2])
        for _ in range(2):
            cluster.restart(2)
            write(cluster, b"lost", 3)
        old = leader_epoch(cluster)
        commit_with_epoch(cluster, "g", 6, old)
        volumes.return_empty(cluster, 2)
        assert cluster.produce("t", 0, batch([b"new"] * 10)) == 0
        assert offset_of(cluster, "g") == 0
        assert leader_epoch(cluster) > old


def test_one_node_that_continues_alone_moves_its_groups():
    def case(cluster):
        cluster.start_all()
        cluster.create_topic("t", 1, 3)
        write(cluster, b"kept", 3)
        volumes.wait_equal(cluster, [b"kept-2"], nodes=(1, 2, 3))
        with cluster.connect(1) as client:
            client.wait_coordinator("g")
        commit(cluster, "g", 8)  # as if the node had the commit, but not the records
        cluster.give_lead(OFFSETS, 0, 1)
        find_others(cluster)
        for node in cluster:
            cluster.kill(node)
        cluster.cluster_id = new_cluster_id()
        cluster[1].overrides.pop("cluster.id", None)
        assert recover(cluster, "--accept-loss")[0] == 0
        cluster.start(1)
        assert cluster.produce("t", 0, batch([b"new"] * 10)) == 3
        assert offset_of(cluster, "g") == 3

    guarded(Cluster(3, {"offsets.topic.num.partitions": 1}), case)


if __name__ == "__main__":
    cases.main("cluster", globals())
