#!/usr/bin/env python3
"""After a log has lost its tail, no group skips the new records and no producer waits."""

import os
import sys
from pathlib import Path

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import acls
import cases
import share
import tiering
import volumes
from client import NONE, batch, wait_for, wait_log
from faulty import HeldClock
from group_members import UNKNOWN_MEMBER, ClassicMember, Member, StreamsMember
from kcat import kcat
from past_producers import NOT_ENOUGH_REPLICAS, at_leader, new_producers
from steering import OFFSETS, SETTINGS, commit, coordinator, started, text, until
from tiering import ottla
from transactional import TransactionalProducer
from volumes import run, write

OUT_OF_ORDER_SEQUENCE, CLUSTER_DENIED = 45, 31
HOUR_MS = 3600_000
CACHING = {"checkpoint.interval.ms": HOUR_MS, "log.flush.interval.ms": HOUR_MS}
GROUPS = share.SETTINGS | {
    "group.consumer.assignment.interval.ms": 0,
    "offsets.topic.replication.factor": 1,
    "share.coordinator.state.topic.replication.factor": 1,
    "share.coordinator.state.topic.min.isr": 1,
}


def offset_of(cluster, group):
    with coordinator(cluster) as client:
        return client.committed(group, [("t", 0)])["t", 0][0]


def commit_as(member, group, offset, epoch=-1):
    partition = {"committedOffset": offset, "committedLeaderEpoch": epoch}
    own = {"groupId": group, "memberId": member.id, "generationIdOrMemberEpoch": member.epoch}
    topics = [{"name": "t", "partitions": [partition]}]
    response = member.client.call("OffsetCommit", 9, topics=topics, **own)
    return response["topics"][0]["partitions"][0]["errorCode"]


def join(client, group):
    """The group's name starts with its type."""
    if group.startswith("classic"):
        member = ClassicMember(client, groupId=group)
        member.join([("t", 0)])
        return member
    if group.startswith("streams"):
        member = StreamsMember(client, [{"subtopologyId": "0", "sourceTopics": ["t"]}])
        member.group = group
    else:
        member = Member(client, group=group)
    until("an assignment", member.beat)
    return member


def enable_caching(cluster):
    cluster.alter_configs(2, "t", {"write.caching": "true"})
    for node in cluster:  # each replica decides by its own metadata
        with cluster.connect(node) as client:
            wait_for(
                "the config",
                lambda: "true" in str(client.describe_configs(2, "t", ["write.caching"])),
            )


def cache_after(cluster, durable, cached):
    """The topic t with so many synced records, and then cached ones."""
    write(cluster, b"durable", durable)
    enable_caching(cluster)
    write(cluster, b"cached", cached)


def cut_power(cluster, loses=True):
    for node in cluster:
        cluster.pause(node)
    for node in cluster:
        cluster.kill(node)
        for path in Path(cluster[node].data_dir, "journal").glob("*.cache1") if loses else ():
            path.unlink()
    cluster.start_all()


def place_coordinators(cluster):
    """Node 1 coordinates all groups."""
    with cluster.connect(1) as client:
        client.wait_coordinator("g")
        client.wait_coordinator(share.ANY_KEY, share.SHARE_KEY)
    for topic in (OFFSETS, share.STATE):
        cluster.reassign(topic, [1])
        cluster.wait_replicas(topic, [1], nodes=[1])
    coordinator(cluster).close()


def fall_behind(cluster):
    """Node 4 has 5 of the 15 records of t."""
    cluster.create_on("t", [2, 3, 4])
    volumes.wait_equal(cluster, write(cluster, b"kept", 5))
    cluster.stop(4)
    write(cluster, b"lost", 10)


def lose_the_others(cluster):
    cluster.kill(2)
    cluster.kill(3)
    cluster.start(4)

    def has_survivor():
        return any(row["survivor"] == 4 for row in run(cluster, "cluster", "recover"))

    until("a survivor", has_survivor)


def test_an_unclean_election_moves_groups_of_every_type_and_names_them():
    moved = ["classic", "consumer", "empty", "partial", "streams", "t-workers"]
    with volumes.new_cluster(GROUPS) as cluster:
        place_coordinators(cluster)
        fall_behind(cluster)
        queues = [share.Queue(cluster, "t", name) for name in ("t-workers", "partial")]
        for queue, first in zip(queues, (0, 2), strict=True):
            queue.initialize(0)
            with queue.member() as worker:
                assert share.offsets_of(worker.take()) == list(range(15))
                assert worker.acknowledge((first, 14, share.ACCEPT)) == NONE
        commit(cluster, "empty", 15)
        commit(cluster, "behind", 5)
        with cluster.connect(1) as client:
            members = {name: join(client, name) for name in ("classic", "consumer", "streams")}
            for name, member in members.items():
                assert commit_as(member, name, 15) == NONE
            lose_the_others(cluster)
            (row,) = ottla(cluster, "cluster", "recover", "--accept-loss")
            assert sorted(row["moved_groups"]) == moved, row
            for name, member in members.items():
                assert member.send() == commit_as(member, name, 15) == UNKNOWN_MEMBER, name
        new = write(cluster, b"new", 15)
        for name in (*members, "empty", "behind"):
            assert offset_of(cluster, name) == 5, name
        assert kcat(cluster[1].bootstrap, "-G", "empty", "-q", "-e", "t") == [
            value.decode() for value in new
        ]
        for queue, unfinished in zip(queues, ([], [0, 1]), strict=True):
            with queue.member() as worker:
                assert share.offsets_of(worker.take()) == [*unfinished, *range(5, 20)]
        wait_log(cluster[4], "Moved share group t-workers back from offset 15 to 5 in t-0")
        wait_log(cluster[4], "Moved consumer group classic back from offset 15 to 5 in t-0")


def test_a_coordinator_that_returns_late_moves_its_groups():
    with volumes.new_cluster(GROUPS) as cluster:
        place_coordinators(cluster)
        cluster.reassign(OFFSETS, [3])
        cluster.wait_replicas(OFFSETS, [3], nodes=[1])
        fall_behind(cluster)
        commit(cluster, "g", 15)
        lose_the_others(cluster)
        assert "has not moved all groups" in text(
            cluster, "cluster", "recover", "--accept-loss", status=1
        )
        write(cluster, b"new", 15)
        wait_log(cluster[4], "not all groups could be checked")
        cluster.start(3)
        wait_log(cluster[4], "Moved consumer group g back from offset 15 to 5")
        assert offset_of(cluster, "g") == 5


def test_a_power_cut_moves_groups_before_the_first_new_record():
    for count in (1, 3):
        with started(count, CACHING) as (cluster, _):
            cluster.create_topic("t", 1, count)
            cache_after(cluster, 3, 4)
            commit(cluster, "ahead", 7)
            commit(cluster, "behind", 2)
            cut_power(cluster)
            assert cluster.produce("t", 0, batch([b"new"] * 10)) == 3
            assert [offset_of(cluster, name) for name in ("ahead", "behind")] == [3, 2]


def test_a_crash_moves_no_group_and_restarts_its_members():
    """A member may have read lost records, and an epoch in its commits may be inherited."""
    with started(1, CACHING) as (cluster, client):
        cluster.create_topic("t")
        cache_after(cluster, 3, 4)
        epoch = cluster.partition(1, "t", 0)["leaderEpoch"]
        epochs = {"classic": -1, "consumer": -1, "classic-aware": epoch, "consumer-aware": epoch}
        members = {name: join(client, name) for name in epochs}
        for name, member in members.items():
            assert commit_as(member, name, 7, epochs[name]) == NONE
        cut_power(cluster, loses=False)
        assert cluster.produce("t", 0, batch([b"new"])) == 7
        with coordinator(cluster) as again:
            for name, member in members.items():
                member.client = again
                assert member.send() == UNKNOWN_MEMBER, name
                assert offset_of(cluster, name) == 7


def test_the_offsets_of_an_open_transaction_move_when_it_commits():
    with started(1, CACHING | {"transaction.state.log.num.partitions": 1}) as (cluster, client):
        cluster.create_topic("t")
        cache_after(cluster, 3, 4)
        producer = TransactionalProducer(client, "app")
        own = {"transactionalId": "app", "groupId": "g", "producerId": producer.id}
        client.call("AddOffsetsToTxn", 0, **own)
        topics = [{"name": "t", "partitions": [{"committedOffset": 7}]}]
        client.call("TxnOffsetCommit", 0, topics=topics, **own)
        cut_power(cluster)
        with coordinator(cluster) as producer.client:
            until("the transaction", lambda: producer.state() == "Ongoing")
            assert producer.client.call("RewindGroups", 0)["isPending"]
            producer.end(True)
        wait_log(cluster[1], "Moved consumer group g back from offset 7 to 3")
        assert offset_of(cluster, "g") == 3


def test_restarts_without_a_loss_keep_an_offset_beyond_the_end():
    with started(1, CACHING) as (cluster, _):
        cluster.create_topic("t")
        commit(cluster, "g", 100)
        cut_power(cluster)
        cache_after(cluster, 1, 1)
        cluster.restart(1)
        write(cluster, b"later", 1)
        assert offset_of(cluster, "g") == 100


def test_the_command_moves_groups_after_a_restore_of_snapshots():
    with volumes.new_cluster(GROUPS) as cluster:
        place_coordinators(cluster)
        volumes.roll_back_majority(cluster)
        commit(cluster, "g", 8)
        until("a leader", lambda: run(cluster, "cluster", "recover") == [])
        cluster.start(4)
        cluster.wait_brokers(4)
        assert ottla(cluster, "cluster", "rewind") == [
            {"group": "g", "topic": "t", "partition": 0, "from": 8, "to": 3}
        ]
        assert offset_of(cluster, "g") == 3
        assert "No group was moved" in text(cluster, "cluster", "rewind")


def test_the_command_needs_alter_on_the_cluster():
    with acls.users() as users, started(1, acls.AUTHORIZER, users) as (cluster, _):
        cluster.create_topic("t")
        commit(cluster, "g", 8)
        with users.connect(cluster[1], "alice") as alice:
            assert alice.call("RewindGroups", 0, declare=True)["errorCode"] == CLUSTER_DENIED
        write(cluster, b"v", 1)
        assert offset_of(cluster, "g") == 8


def test_producers_whose_batches_were_lost_get_their_final_error_at_once():
    with started(3, CACHING) as (cluster, _):
        cluster.create_topic("t", 1, 3)
        partly, wholly = new_producers(cluster, 2)
        cluster.produce("t", 0, batch([b"v"], partly, 0))
        enable_caching(cluster)
        cluster.produce("t", 0, batch([b"v"], partly, 1))
        cluster.produce("t", 0, batch([b"v"], wholly, 0))
        cut_power(cluster)
        with at_leader(cluster) as client:
            (new,) = new_producers(cluster, 1)  # an id from before the election counts as old
            errors = [
                client.produce("t", 0, batch([b"v"], one, sequence))[0]
                for one, sequence in ((partly, 2), (wholly, 1), (new, 1))
            ]
        expected = [OUT_OF_ORDER_SEQUENCE, OUT_OF_ORDER_SEQUENCE, NOT_ENOUGH_REPLICAS]
        assert errors == expected, errors


def test_a_producer_that_wrote_after_the_backup_goes_on_at_once():
    with tiering.directory() as store, tiering.new_cluster(3, store.settings) as cluster:
        cluster.create_topic("t", 1, 3)
        (producer,) = new_producers(cluster, 1)
        cluster.produce("t", 0, batch([b"v"], producer, 0))
        ottla(cluster, "backup", "create")
        cluster.produce("t", 0, batch([b"v"], producer, 1))
        ottla(cluster, "topic", "delete", "t")
        ottla(cluster, "restore", "t")
        with at_leader(cluster) as client:
            assert client.produce("t", 0, batch([b"v"], producer, 2))[0] == NONE


def test_replicas_with_a_clock_that_was_ahead_do_not_undo_an_unclean_election():
    clock = HeldClock()
    with volumes.new_cluster(SETTINGS) as cluster:
        fall_behind(cluster)
        for node in (2, 3):
            cluster.kill(node)
            cluster[node].env = cluster[node].env | clock.env
        clock.set_wall(2 * HOUR_MS)
        for node in (2, 3):
            cluster.start(node, wait=False)
        write(cluster, b"ahead", 1)
        lost_epoch = cluster.partition(1, "t", 0)["leaderEpoch"]
        clock.set_wall(0)
        cluster.pause(2)
        cluster.pause(3)
        cluster.restart(1)  # so that no survivor knows that epoch
        lose_the_others(cluster)
        ottla(cluster, "cluster", "recover", "--accept-loss")
        assert cluster.partition(1, "t", 0)["leaderEpoch"] < lost_epoch
        new = write(cluster, b"new", 5)
        for node in (2, 3):
            cluster.start(node, wait=False)
        volumes.wait_equal(cluster, new)
        for node in (2, 3, 4):
            cluster.restart(node)
            volumes.wait_equal(cluster, new)
        cluster.give_lead("t", 0, 2)
        assert [len(volumes.copies(cluster, node)) for node in (2, 3, 4)] == [1, 1, 0]


TAGS = {"*returns_late*": "slow"}

if __name__ == "__main__":
    cases.main("cluster", globals())
