#!/usr/bin/env python3
"""Consumer groups (KIP-848), and the members of share and streams groups, request by request."""

import os
import sys
from contextlib import ExitStack, contextmanager

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import acls
import cases
import group_members as groups
from client import NONE, Client, batch, wait_for
from cluster import Cluster
from group_members import (
    ClassicMember,
    Member,
    ShareMember,
    StreamsMember,
    delete_group,
    describe,
    listed,
    settle,
)
from ottla import Broker

ALL = {("t", p) for p in range(6)}
CHANGELOG = {"name": "g-log", "topicConfigs": [{"key": "cleanup.policy", "value": "compact"}]}
TOPOLOGY = [
    {"subtopologyId": "0", "sourceTopics": ["t"], "repartitionSinkTopics": ["g-words"]},
    {
        "subtopologyId": "1",
        "repartitionSourceTopics": [{"name": "g-words"}],
        "stateChangelogTopics": [CHANGELOG],
    },
]
MISSING_SOURCE, WRONG_PARTITIONS, MISSING_INTERNAL, SHUTDOWN = 1, 2, 3, 4


@contextmanager
def one_node(settings=None):
    with Broker(groups.SETTINGS | (settings or {})) as broker, Client(broker.port) as client:
        client.create_topic("t", 6)
        groups.wait_coordinator(client)
        yield broker, client


def crash(broker, *members):
    broker.kill9()
    broker.start()
    client = Client(broker.port)
    groups.wait_coordinator(client)
    for member in members:
        member.client = client
    return client


def set_group(client, key, value):
    result = client.alter_configs(32, "g", {key: value})
    assert result["errorCode"] == NONE, result


def test_a_partition_moves_only_after_its_owner_has_revoked_it():
    with one_node() as (broker, client):
        a, b = Member(client), Member(client)
        assert a.beat() == ALL and a.response["heartbeatIntervalMs"] == 5000
        assert b.beat() == set() and b.response["heartbeatIntervalMs"] == 100
        assert a.send() == NONE and b.beat() == set(), "a has not reported the revocation"
        assert listed(client) == {"g": ("consumer", "Reconciling")}
        held = [
            partition
            for member in describe(client, "Consumer")["members"]
            for topic in member["assignment"]["topicPartitions"]
            for partition in topic["partitions"]
        ]
        assert len(held) == len(ALL), "a owns its partitions until it reports the revocation"
        client = crash(broker, a, b)
        assert b.beat() == set()
        assert settle(a, b) == [3, 3] and listed(client) == {"g": ("consumer", "Stable")}
        before = describe(client, "Consumer")
        client = crash(broker, a, b)
        after = describe(client, "Consumer")
        for one in (before, after):
            one["members"].sort(key=lambda member: member["memberId"])
        assert before == after
        kept = set(a.owned)
        c = Member(client)
        assert settle(c, a, b) == [2, 2, 2] and a.owned < kept
        b.leave()
        assert settle(a, c) == [3, 3]


def test_epochs_fence_heartbeats_and_commits():
    with one_node() as (_, client):
        a, b = Member(client), Member(client)
        a.beat()
        first = a.epoch
        settle(b, a)
        assert a.send(memberEpoch=first) == NONE, "the last response may have been lost"
        assert a.send(memberEpoch=a.epoch + 1) == groups.FENCED_EPOCH
        assert a.send(memberId="stranger") == groups.UNKNOWN_MEMBER
        own, other = min(a.owned), min(b.owned)
        assert a.commit(*own, 5, epoch=first) == NONE, "it has owned the partition since"
        assert a.commit(*other, 5, epoch=first) == groups.STALE_EPOCH
        assert client.commit("g", {own: 9}) == {own: groups.UNKNOWN_MEMBER}
        assert client.committed("g", [own, other]) == {own: (5, NONE), other: (-1, NONE)}
        assert delete_group(client) == groups.NON_EMPTY
        a.leave()
        b.leave()
        assert client.commit("g", {own: 9}) == {own: NONE}
        assert (delete_group(client), listed(client)) == (NONE, {})
        assert client.committed("g", [own]) == {own: (-1, NONE)}


def test_a_static_member_keeps_its_partitions():
    with one_node() as (_, client):
        a, b = Member(client, instanceId="one"), Member(client)
        settle(a, b)
        owned, epoch = set(a.owned), b.epoch
        successor = Member(client, instanceId="one")
        assert successor.send() == groups.UNRELEASED_INSTANCE
        a.leave(-2)
        assert successor.beat() == owned
        assert len(b.beat()) == 3 and b.epoch == epoch
        assert a.send(memberEpoch=epoch) == groups.FENCED_INSTANCE


def test_silent_and_slow_members_are_removed():
    limits = {"group.consumer.min.session.timeout.ms": 100}
    with one_node(limits | {"group.consumer.min.heartbeat.interval.ms": 10}) as (_, client):
        slow, b = Member(client, rebalanceTimeoutMs=200), Member(client)
        slow.beat()
        b.beat()
        wait_for("its removal", lambda: slow.send() == groups.UNKNOWN_MEMBER)
        assert b.beat() == ALL
        set_group(client, "consumer.heartbeat.interval.ms", "50")
        set_group(client, "consumer.session.timeout.ms", "300")
        b.beat()
        assert b.response["heartbeatIntervalMs"] == 50
        wait_for("an empty group", lambda: listed(client) == {"g": ("consumer", "Empty")})


def test_subscriptions_follow_the_topics():
    with one_node() as (_, client):
        a = Member(client, topics=["named"], subscribedTopicRegex="(?i)LOG-[0-9]+")
        assert a.beat() == set()
        for name in ("named", "log-1", "log-x"):
            client.create_topic(name)
        wait_for("the new topics", lambda: a.beat() == {("named", 0), ("log-1", 0)})
        client.delete_topics(["log-1"])
        a.fields["subscribedTopicNames"] = ["t"]
        wait_for("the new subscription", lambda: a.beat() == ALL)
        client.create_topic("a" * 200)
        for wrong in ("(", "(?=a)b", "(a)\\1", "a++", "(a{1000}){99}", "a" * 20000):
            assert a.send(subscribedTopicRegex=wrong) == 128, wrong
        assert a.beat() == ALL
        client.create_topic("shop.orders.events")
        for nested in (r"([a-z]+\.?)+\.events", r"(a*)*b|[\w-.]+\.events"):
            other = Member(client, [], group=nested, subscribedTopicRegex=nested)
            assert other.beat() == {("shop.orders.events", 0)}


def test_the_range_assignor_aligns_topics():
    with one_node() as (_, client):
        client.create_topic("u", 6)
        members = [Member(client, ["t", "u"], serverAssignor="range") for _ in range(4)]
        assert sorted(settle(*members)) == [2, 2, 4, 4]
        for member in members:
            assert {p for t, p in member.owned if t == "t"} == {p for _, p in member.owned}
        assert describe(client, "Consumer")["assignorName"] == "range"


def test_invalid_heartbeats_change_nothing():
    with one_node({"group.consumer.max.size": 1}) as (_, client):
        for error, fields in (
            (groups.INVALID_REQUEST, {"groupId": ""}),
            (groups.INVALID_REQUEST, {"memberId": ""}),
            (groups.INVALID_REQUEST, {"memberEpoch": -3}),
            (groups.INVALID_REQUEST, {"rebalanceTimeoutMs": -1}),
            (groups.INVALID_REQUEST, {"subscribedTopicNames": None}),
            (groups.INVALID_REQUEST, {"subscribedTopicNames": ["n" * 30000] * 80}),
            (112, {"serverAssignor": "own"}),
            (groups.NOT_FOUND, {"memberEpoch": 1}),
        ):
            assert Member(client).send(**fields) == error, list(fields)
        assert listed(client) == {}
        assert Member(client).beat() == ALL and Member(client).send() == groups.FULL
        assert ShareMember(client).send() == groups.NOT_FOUND
    with one_node({"group.coordinator.rebalance.protocols": "classic"}) as (_, client):
        assert Member(client).send() == StreamsMember(client, TOPOLOGY).send() == 35


def test_a_classic_group_is_upgraded_and_downgraded_while_it_runs():
    with one_node() as (broker, client):
        old, new = ClassicMember(client), Member(client)
        old.join(assigns=ALL)
        assert client.commit("g", {("t", 0): 7}, old.epoch, old.id) == {("t", 0): NONE}
        assert new.beat() == set()
        client = crash(broker, old, new)
        assert settle(old, new) == [3, 3] and listed(client) == {"g": ("consumer", "Stable")}
        another = ClassicMember(client)
        another.join()
        assert settle(old, new, another) == [2, 2, 2]
        assert another.call("LeaveGroup", 2)["errorCode"] == NONE
        assert settle(old, new) == [3, 3]
        new.leave()
        assert old.send() == groups.REBALANCING
        old.join(assigns=ALL)
        assert old.owned == ALL
        client = crash(broker, old)
        assert old.send() == NONE and listed(client) == {"g": ("classic", "Stable")}
        assert client.committed("g", [("t", 0)]) == {("t", 0): (7, NONE)}


def test_a_classic_member_gets_its_id_before_its_subscription_is_read():
    def join(member, protocol_type="consumer"):
        fields = {"groupId": "g", "sessionTimeoutMs": 60000, "protocolType": protocol_type}
        protocols = [{"name": "a", "metadata": b""}]
        response = client.call("JoinGroup", 5, memberId=member, protocols=protocols, **fields)
        return response["errorCode"], response["memberId"]

    inconsistent_protocol, member_id_required = 23, 79
    with one_node() as (_, client):
        Member(client).beat()
        error, member = join("")
        assert error == member_id_required and member
        assert join(member)[0] == inconsistent_protocol
        assert join(member, "connect") == (inconsistent_protocol, "")
        assert len(describe(client, "Consumer")["members"]) == 1


def test_an_empty_group_changes_its_type_and_keeps_its_offsets():
    with one_node({"group.consumer.migration.policy": "disabled"}) as (broker, client):
        old, new = ClassicMember(client), Member(client)
        new.beat()
        assert new.commit("t", 0, 7) == NONE and client.join("g")[0] == 23
        new.leave()
        old.join(assigns=ALL)
        assert new.send() == groups.NOT_FOUND
        assert old.call("LeaveGroup", 2)["errorCode"] == NONE
        StreamsMember(client, TOPOLOGY[:1]).beat()
        client = crash(broker)
        assert listed(client) == {"g": ("streams", "Stable")}
        assert client.committed("g", [("t", 0)]) == {("t", 0): (7, NONE)}


def test_an_empty_group_expires_with_its_offsets():
    with one_node({"offsets.retention.check.interval.ms": 50}) as (_, client):
        gone, kept, busy = (Member(client, group=name) for name in ("gone", "kept", "busy"))
        for member in (gone, kept, busy):
            member.beat()
        assert kept.commit("t", 0, 1) == NONE
        kept.leave()
        gone.leave()
        wait_for("the expiry", lambda: set(listed(client)) == {"kept", "busy"})


def share_offsets(client):
    """{partition: (start offset, lag)} of topic t"""
    groups_ = [{"groupId": "g", "topics": None}]
    (group,) = client.call("DescribeShareGroupOffsets", 1, groups=groups_)["groups"]
    assert group["errorCode"] == NONE, group
    partitions = [one for topic in group["topics"] for one in topic["partitions"]]
    return {one["partitionIndex"]: (one["startOffset"], one["lag"]) for one in partitions}


def alter_share_offset(client, partition, offset):
    partitions = [{"partitionIndex": partition, "startOffset": offset}]
    topics = [{"topicName": "t", "partitions": partitions}]
    response = client.call("AlterShareGroupOffsets", 0, groupId="g", topics=topics)
    return response["errorCode"] or response["responses"][0]["partitions"][0]["errorCode"]


def test_concurrent_resets_of_a_share_group_all_end():
    with one_node() as (broker, client), ExitStack() as stack:
        assert alter_share_offset(client, 0, 0) == NONE
        others = [stack.enter_context(Client(broker.port)) for _ in range(8)]
        topics = [{"topicName": "t", "partitions": [{"partitionIndex": 0, "startOffset": 0}]}]
        for other in others:
            other.send("AlterShareGroupOffsets", 0, groupId="g", topics=topics)
        for other in others:
            (topic,) = other.receive("AlterShareGroupOffsets", 0)["responses"]
            assert topic["partitions"][0]["errorCode"] == NONE


def test_share_members_share_partitions_and_offsets_are_administered():
    with one_node() as (broker, client):
        client.produce("t", 1, batch([b"v"] * 10))
        assert [alter_share_offset(client, *one) for one in ((1, 4), (6, 0))] == [NONE, 3]
        members = [ShareMember(client) for _ in range(12)]
        wait_for("the partitions' state", lambda: members[0].beat() == ALL)
        assert settle(*members, exclusive=False) == [1] * 12
        assert sorted(min(one.owned) for one in members) == sorted([*ALL] * 2)
        client = crash(broker, *members)
        assert listed(client) == {"g": ("share", "Stable")}
        assert share_offsets(client) == {p: (4, 6) if p == 1 else (0, 0) for p in range(6)}
        assert alter_share_offset(client, 1, 0) == delete_group(client) == groups.NON_EMPTY
        assert client.commit("g", {("t", 0): 1}) == {("t", 0): groups.NOT_FOUND}
        for member in members:
            member.leave()
        topics = [{"topicName": "t"}, {"topicName": "absent"}]
        deleted = client.call("DeleteShareGroupOffsets", 0, groupId="g", topics=topics)
        assert [one["errorCode"] for one in deleted["responses"]] == [NONE, 3]
        assert share_offsets(client) == {}
        assert alter_share_offset(client, 1, 9) == NONE and share_offsets(client) == {1: (9, 1)}
        assert delete_group(client) == NONE
        client = crash(broker)
        named = [{"groupId": "g", "topics": [{"topicName": "t", "partitions": [1]}]}]
        (group,) = client.call("DescribeShareGroupOffsets", 1, groups=named)["groups"]
        assert group["topics"][0]["partitions"][0]["startOffset"] == -1 and listed(client) == {}


def grow(client, topic, count):
    topics = [{"name": topic, "count": count, "assignments": None}]
    response = client.call("CreatePartitions", 3, topics=topics, timeoutMs=30000)
    assert response["results"][0]["errorCode"] == NONE, response
    wait_for("the partition", lambda: client.produce(topic, count - 1, batch([b"v"]))[0] == NONE)


def test_a_share_group_reads_added_partitions_from_their_start():
    with one_node() as (broker, client):
        member = ShareMember(client)
        wait_for("the partitions' state", lambda: member.beat() == ALL)
        grow(client, "t", 7)
        wait_for("the added partition", lambda: len(member.beat()) == 7)
        member.leave()
        client = crash(broker, member)
        grow(client, "t", 8)
        wait_for("the next one", lambda: len(member.beat()) == 8)
        assert share_offsets(client) == {p: (-1, -1) if p < 6 else (0, 1) for p in range(8)}


def test_an_added_partition_raises_a_share_groups_epoch_once():
    with one_node() as (_, client):
        member = ShareMember(client)
        wait_for("the partitions' state", lambda: member.beat() == ALL)
        epoch = member.epoch
        grow(client, "t", 7)
        wait_for("the added partition", lambda: len(member.beat()) == 7)
        assert member.epoch == epoch + 1


def test_a_streams_source_topic_may_be_late_and_a_changelog():
    with one_node() as (_, client):
        table = TOPOLOGY[0] | {"sourceTopics": ["late"], "stateChangelogTopics": [{"name": "late"}]}
        member = StreamsMember(client, [table, TOPOLOGY[1]])

        def waits():
            """Kafka Streams fails after two intervals without its source topic."""
            member.beat()
            is_missing = MISSING_SOURCE in member.statuses()
            assert not is_missing or member.response["heartbeatIntervalMs"] == 5000
            return is_missing

        assert waits() and waits() and "late" not in client.metadata()
        client.create_topic("late", 3)
        wait_for("all tasks", lambda: len(member.beat()) == 6)
        assert len(client.metadata()["g-words"][1]) == 3
        client.delete_topics(["late"])
        wait_for("the status", waits)


def test_a_streams_group_creates_its_topics_and_places_standbys():
    with one_node({"group.streams.num.standby.replicas": 1}) as (broker, client):
        a = StreamsMember(client, TOPOLOGY, userEndpoint={"host": "a", "port": 1})
        b = StreamsMember(client, TOPOLOGY)
        assert a.beat() == set() and list(a.statuses()) == [MISSING_INTERNAL]
        wait_for("all tasks", lambda: len(a.beat()) == 12)
        assert len(client.metadata()["g-log"][1]) == 6 and a.standby == set()
        assert settle(b, a) == [6, 6]
        stateful = [{task for task in one.owned if task[0] == "1"} for one in (a, b)]
        assert [b.standby, a.standby] == stateful
        (endpoint,) = b.response["partitionsByUserEndpoint"]
        assert sum(len(one["partitions"]) for one in endpoint["activePartitions"]) == 6
        client = crash(broker, a, b)
        owned = set(a.owned)
        assert a.beat() == owned and listed(client) == {"g": ("streams", "Stable")}
        assert a.commit("t", 0, 1) == NONE
        assert StreamsMember(client, TOPOLOGY[:1]).send() == groups.INVALID_REQUEST
        assert a.send(memberEpoch=-1, shutdownApplication=True) == NONE
        assert len(b.beat()) == 12 and b.standby == set() and list(b.statuses()) == [SHUTDOWN]
        described = describe(client, "Streams")["topology"]["subtopologies"]
        assert described[1]["stateChangelogTopics"][0]["partitions"] == 6


def test_internal_topics_get_kafkas_counts_and_keep_those_that_they_have():
    """The join's subtopology comes before the one that writes its repartition topic."""

    def topology(name):
        return [
            {
                "subtopologyId": "0",
                "sourceTopics": ["users"],
                "repartitionSourceTopics": [{"name": f"{name}-join"}],
                "repartitionSinkTopics": [f"{name}-sum"],
                "copartitionGroups": [{"sourceTopics": [0], "repartitionSourceTopics": [0]}],
            },
            {
                "subtopologyId": "1",
                "sourceTopics": ["t"],
                "repartitionSinkTopics": [f"{name}-join"],
            },
            {
                "subtopologyId": "2",
                "repartitionSourceTopics": [{"name": f"{name}-sum"}],
                "stateChangelogTopics": [{"name": f"{name}-log"}],
            },
        ]

    with one_node() as (_, client):
        for name, count in {"users": 2, "old-join": 2, "old-sum": 6, "old-log": 6}.items():
            client.create_topic(name, count)
        for name, count in (("new", 2), ("old", 6)):
            member = StreamsMember(client, topology(name), groupId=name)
            wait_for("all tasks", lambda m=member, n=count: len(m.beat()) == 2 + 6 + n)
            assert len(client.metadata()[f"{name}-log"][1]) == count


def test_a_task_goes_to_the_instance_that_reports_its_state():
    def member(partitions):
        offsets = [{"subtopologyId": "0", "partition": p, "offset": 9} for p in partitions]
        return StreamsMember(client, [table], taskOffsets=offsets)

    table = {"subtopologyId": "0", "sourceTopics": ["t"], "stateChangelogTopics": [CHANGELOG]}
    with one_node() as (_, client):
        client.create_topic("g-log", 6)
        a, b = member([1, 2, 5, -1]), member([0, 3, 4, 6])
        assert settle(a, b) == [3, 3] and a.owned == {("0", 1), ("0", 2), ("0", 5)}


def test_a_subscription_may_claim_a_version_whose_fields_it_lacks():
    """As that of kafka-go does."""
    with one_node() as (_, client):
        client.create_topic("former")
        client.wait_commit("g", {("former", 0): 0, ("t", 0): 0})
        protocol = {"name": "a", "metadata": b"\0\1\0\0\0\1\0\1t\xff\xff\xff\xff"}
        fields = {"sessionTimeoutMs": 60000, "protocolType": "consumer", "protocols": [protocol]}
        fields |= {"groupId": "g", "rebalanceTimeoutMs": 60000}
        assert client.call("JoinGroup", 1, **fields)["errorCode"] == NONE
        topics = [{"name": name, "partitions": [{}]} for name in ("former", "t")]
        found = client.call("OffsetDelete", 0, groupId="g", topics=topics)["topics"]
        assert {one["name"]: one["partitions"][0]["errorCode"] for one in found} == {
            "former": NONE,
            "t": 86,
        }


def test_a_streams_member_learns_what_is_wrong_with_its_topology():
    def joined(name, *subtopologies):
        member = StreamsMember(client, list(subtopologies), groupId=name)
        member.send()
        return member

    with one_node() as (_, client):
        client.create_topic("u", 2)
        source = {"subtopologyId": "0", "sourceTopics": ["t", "u"]}
        assert MISSING_SOURCE in joined("a", source | {"sourceTopics": ["absent"]}).statuses()
        together = {"copartitionGroups": [{"sourceTopics": [0, 1]}]}
        assert WRONG_PARTITIONS in joined("b", source | together).statuses()
        for wrong in (
            {"sourceTopics": []},
            {"sourceTopics": [groups.OFFSETS]},
            {"copartitionGroups": [{"sourceTopics": [2]}]},
            {"repartitionSourceTopics": [{"name": "unwritten"}]},
            {"stateChangelogTopics": [{"name": "log", "partitions": 3}]},
        ):
            assert joined("c", source | wrong).response["errorCode"] == 130, wrong
        replicated = {"stateChangelogTopics": [{"name": "log", "replicationFactor": 3}]}
        member = joined("d", source | replicated)

        def detail():
            member.beat()
            return member.statuses()[MISSING_INTERNAL]

        wait_for("the cause", lambda: "INVALID_REPLICATION_FACTOR" in detail())
        assert listed(client) == {name: ("streams", "NotReady") for name in "abd"}


def test_patterns_and_internal_topics_use_the_members_rights():
    with acls.users() as users, users.secure(Broker(groups.SETTINGS)) as broker:
        with Client(broker.port) as admin, users.connect(broker, "alice") as alice:
            for name in ("t", "hidden"):
                admin.create_topic(name)
            groups.wait_coordinator(admin)
            acls.grant(admin, acls.acl("alice", acls.READ, acls.GROUP, "*"))
            acls.grant(admin, acls.acl("alice", acls.DESCRIBE, acls.TOPIC, "t"))
            acls.grant(admin, acls.acl("alice", acls.DESCRIBE, acls.TOPIC, "g-", acls.PREFIXED))
            assert Member(alice, [], subscribedTopicRegex=".*").beat() == {("t", 0)}
            assert Member(alice, ["hidden"]).send() == acls.TOPIC_DENIED
            Member(admin, ["hidden"]).beat()
            assert describe(alice, "Consumer")["errorCode"] == acls.TOPIC_DENIED
            member = StreamsMember(alice, TOPOLOGY, groupId="s")

            def detail():
                member.beat()
                return member.statuses()[MISSING_INTERNAL]

            wait_for("the denial", lambda: "TOPIC_AUTHORIZATION_FAILED" in detail())
            assert "g-log" not in admin.metadata()


def test_groups_survive_the_loss_of_their_coordinator():
    with Cluster(3, groups.SETTINGS) as cluster:
        cluster.create_topic("t", 6)
        with cluster.connect() as client:
            client.wait_coordinator("g")

        def on_coordinator(step):
            """Leadership may still move to the preferred replica."""

            def attempt():
                with cluster.connect(cluster.wait_leader(groups.OFFSETS)) as client:
                    for member in members:
                        member.client = client
                    try:
                        return step()
                    except AssertionError:
                        codes = {one.response["errorCode"] for one in members if one.response}
                        if not codes & {14, 15, 16}:
                            raise
                        return False

            wait_for("the coordinator", attempt, 60)

        a, b, share = members = [Member(None), Member(None), ShareMember(None, group="s")]
        on_coordinator(lambda: settle(a, b) == [3, 3] and share.beat() == ALL)
        before = [(one.epoch, one.owned) for one in members]
        old = cluster.wait_leader(groups.OFFSETS)
        cluster.kill(old)
        cluster.wait_leader(groups.OFFSETS, other_than=old)
        on_coordinator(lambda: all(one.beat() for one in members))
        assert [(one.epoch, one.owned) for one in members] == before


if __name__ == "__main__":
    cases.main("cluster", globals())
