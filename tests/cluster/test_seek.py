#!/usr/bin/env python3
"""The seek of a running group, request by request. clients/test_seek.py has the stock clients."""

import os
import random
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import acls
import cases
from client import NONE, batch
from group_members import NON_EMPTY, NOT_FOUND, UNKNOWN_MEMBER, ClassicMember, Member, ShareMember
from http_api import Api
from steering import OFFSETS, aged, commit, coordinator, started, text, until
from tiering import ottla
from transactional import TransactionalProducer

UNKNOWN_PARTITION, TOO_LARGE, INVALID_REQUEST, FENCED_INSTANCE, UNSTABLE = 3, 28, 42, 82, 88
OPTIONS = None


def fill(cluster):
    cluster.create_topic("t", 2)
    for partition in (0, 1):
        cluster.produce("t", partition, batch([b"x"] * 20))


def fields(group, offset, partitions=(0, 1), topic="t"):
    moved = [{"partitionIndex": partition, "offset": offset} for partition in partitions]
    return {"groupId": group, "topics": [{"name": topic, "partitions": moved}]}


def seek(client, *arguments):
    return client.call("SeekGroup", 0, **fields(*arguments))["errorCode"]


def offsets(client, group):
    return [offset for offset, _ in client.committed(group, [("t", 0), ("t", 1)]).values()]


def join(client, group):
    """The group's name starts with its kind."""
    if group.startswith("consumer"):
        member = Member(client, group=group)
        member.beat()
    else:
        instance = "one" if group.startswith("static") else None
        member = ClassicMember(client, groupId=group, groupInstanceId=instance)
        member.join([("t", 0), ("t", 1)])
    return member


def commit_without_generation(client, group):
    return client.commit(group, {("t", 0): 19})["t", 0]


def test_members_are_fenced_and_their_last_commits_rejected_also_after_a_restart():
    groups = ("classic", "static", "consumer")
    with started() as (cluster, client):
        fill(cluster)
        for group in groups:
            member = join(client, group)
            words = ("group", "seek", group, "-t", "t", "--to", "5")
            assert "--force" in text(cluster, *words, status=1)
            ottla(cluster, *words, "--force", "--dry-run")
            assert member.send() == NONE
            assert [one["new_offset"] for one in ottla(cluster, *words, "--force")] == [5, 5]
            assert member.send() == commit_without_generation(client, group) == UNKNOWN_MEMBER
            late = client.commit(group, {("t", 0): 19}, member.epoch, member.id)
            assert late == {("t", 0): UNKNOWN_MEMBER} and offsets(client, group) == [5, 5]
            api = Api(cluster[1])
            api.post(f"/groups/{group}/reset", to="offset", value=7, partition=1, force=True)
            assert "administrator" in api.get(f"/groups/{group}/rebalance")["reason"]
        cluster.kill(1)
        cluster.start(1)
        with coordinator(cluster) as again:
            for group in groups:
                assert commit_without_generation(again, group) == UNKNOWN_MEMBER
                assert offsets(again, group) == [5, 7]
                member = join(again, group)
                if group == "consumer":
                    member.leave()
                else:
                    again.call("LeaveGroup", 1, groupId=group, memberId=member.id)
                assert commit_without_generation(again, group) == NONE


def test_a_running_group_moves_to_a_time():
    with started() as (cluster, client):
        cluster.create_topic("t")
        for hours in (5, 3, 1):
            client.produce("t", 0, aged(hours * 3600))
        member = join(client, "consumer")
        ottla(cluster, "group", "seek", "consumer", "-t", "t", "--to", "4h", "--force")
        assert member.send() == UNKNOWN_MEMBER and offsets(client, "consumer")[0] == 1


def test_a_late_commit_is_not_fatal_for_a_static_member_that_has_rejoined():
    def commit_as(member):
        own = {"memberId": member.id, "generationIdOrMemberEpoch": member.epoch}
        own |= {"groupId": "static", "groupInstanceId": "one"}
        topics = [{"name": "t", "partitions": [{"committedOffset": 19}]}]
        (topic,) = client.call("OffsetCommit", 7, topics=topics, **own)["topics"]
        return topic["partitions"][0]["errorCode"]

    with started() as (cluster, client):
        fill(cluster)
        removed = join(client, "static")
        assert seek(client, "static", 5) == NONE
        replaced = join(client, "static")
        assert commit_as(removed) == UNKNOWN_MEMBER
        join(client, "static")
        assert commit_as(replaced) == FENCED_INSTANCE and offsets(client, "static") == [5, 5]


def test_the_fence_ends_after_a_session_timeout():
    with started(1, {"group.min.session.timeout.ms": 1}) as (cluster, client):
        fill(cluster)
        client.join("g", session_ms=500)
        assert seek(client, "g", 5) == NONE
        until("the end of the fence", lambda: commit_without_generation(client, "g") == NONE)


def test_a_waiting_join_is_rejected_and_the_group_goes_on():
    with started() as (cluster, client), cluster.connect(1) as other:
        fill(cluster)
        member = join(client, "g")
        timeouts = {"sessionTimeoutMs": 60000, "rebalanceTimeoutMs": 60000}
        protocol = {"protocolType": "consumer", "protocols": [{"name": "a", "metadata": b""}]}
        other.send("JoinGroup", 2, groupId="g", **timeouts, **protocol)
        until("the rebalance", lambda: member.send() != NONE)
        assert seek(client, "g", 5) == NONE
        assert other.receive("JoinGroup", 2)["errorCode"] == UNKNOWN_MEMBER
        assert join(client, "g").send() == NONE


def test_a_rejected_seek_changes_nothing():
    with started() as (cluster, client):
        fill(cluster)
        assert seek(client, "none", 1) == NOT_FOUND
        for group in ("classic" + "c" * 9000, "consumer" + "c" * 9000):
            member = join(client, group)
            assert seek(client, group, 1, (0, 2)) == UNKNOWN_PARTITION
            assert seek(client, group, 1, (0,), "none") == UNKNOWN_PARTITION
            assert seek(client, group, -1) == seek(client, group, 1, ()) == INVALID_REQUEST
            assert seek(client, group, 1, [0] * 1000) == TOO_LARGE
            producer = TransactionalProducer(client, group[:5])
            own = {"transactionalId": producer.name, "groupId": group}
            own |= {"producerId": producer.id, "producerEpoch": producer.epoch}
            client.call("AddOffsetsToTxn", 0, **own)
            topics = [{"name": "t", "partitions": [{"committedOffset": 3}]}]
            client.call("TxnOffsetCommit", 0, topics=topics, **own)
            assert seek(client, group, 1) == UNSTABLE
            assert member.send() == NONE and offsets(client, group) == [-1, -1]
            producer.end(True)
            assert seek(client, group, 1) == NONE and offsets(client, group) == [1, 1]
        for kind, name in (("connect", "sessioned"), ("consumer", "stream")):
            protocol = {"protocolType": kind, "protocols": [{"name": name, "metadata": b""}]}
            client.call("JoinGroup", 0, groupId=name, sessionTimeoutMs=60000, **protocol)
            assert seek(client, name, 1) == NON_EMPTY
        ShareMember(client, group="jobs").beat()
        words = ("group", "seek", "jobs", "-t", "t", "--to", "1", "--force")
        assert "Share groups" in text(cluster, *words, status=1)


def test_it_needs_read_and_delete_on_the_group_and_is_audited():
    settings = acls.AUTHORIZER | {"ottla.audit.log": "stderr"}
    with acls.users() as users, started(1, settings, users) as (cluster, admin):
        fill(cluster)
        member = join(admin, "g")
        with users.connect(cluster[1], "alice") as alice:
            for right, error in (
                ((acls.READ, acls.GROUP, "g"), acls.GROUP_DENIED),
                ((acls.DELETE, acls.GROUP, "g"), acls.TOPIC_DENIED),
                ((acls.READ, acls.TOPIC, "t"), NONE),
            ):
                assert member.send() == NONE
                acls.grant(admin, acls.acl("alice", *right))
                assert seek(alice, "g", 17) == error
            acls.grant(admin, acls.acl("alice", acls.DELETE, acls.GROUP, "h"))
            assert seek(alice, "h", 17) == acls.GROUP_DENIED

        def is_audited():
            lines = cluster[1].log_tail().splitlines()
            return any(all(s in line for s in ("SeekGroup", "alice", ":17}")) for line in lines)

        until("the audit line", is_audited)


def test_the_consumption_archive_names_the_client():
    with started() as (cluster, client):
        fill(cluster)
        cluster.alter_configs(2, "t", {"ottla.consumption.archive.enable": "true"})
        for group in ("classic", "consumer"):
            join(client, group)
            assert seek(client, group, 5) == NONE

        def clients():
            events = Api(cluster[1]).items("/topics/t/trace", partition=0, offset=4)
            return len(events) == 2 and [event["client_id"] for event in events]

        assert all(until("both seeks", clients))


def test_a_killed_coordinator_leaves_each_seek_whole_or_undone():
    groups = [f"{kind}{number}" for number in range(8) for kind in ("classic", "consumer")]
    acknowledged = groups[: random.Random(OPTIONS.seed).randint(2, 6)]
    with started(3) as (cluster, _):
        fill(cluster)
        node = cluster.wait_leader(OFFSETS)
        commit(cluster, "other", 0)
        with coordinator(cluster) as client:
            members = {group: join(client, group) for group in groups}
            for group in groups:
                client.send("SeekGroup", 0, **fields(group, 5))
            for _ in acknowledged:
                client.receive_raw()
            cluster.kill(node)
        with coordinator(cluster) as client:
            for group, member in members.items():
                member.client = client
                state = (member.send(), offsets(client, group))
                is_undone = state == (NONE, [-1, -1]) and group not in acknowledged
                assert is_undone or state == (UNKNOWN_MEMBER, [5, 5]), (group, state)
                assert commit_without_generation(client, group) == UNKNOWN_MEMBER


if __name__ == "__main__":
    cases.main("cluster", globals())
