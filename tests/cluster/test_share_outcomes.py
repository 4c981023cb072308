#!/usr/bin/env python3
"""How the records of a share group end: their counts, skipping one, and moves that reopen them."""

import json
import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import acls
import cases
import metrics
import share
from client import NONE, SHARE_KEY, until, wait_equal, wait_for
from cluster import Cluster
from commands import run_ottla
from http_api import Api
from share import ACCEPT, REJECT, RELEASE, Queue, partitions_of, ranges_in, ranges_of
from test_share import SETTINGS
from test_share_order import BY_KEY, FILTER, describe, send, settle, take, take_all, waits
from transactional import TransactionalProducer

LIMIT = "share.delivery.count.limit"
TOPIC_DENIED, GROUP_DENIED = 29, 30


def started(count=1, settings=None):
    each = {node: metrics.listener() for node in range(1, count + 1)}
    return Cluster(count, share.SETTINGS | SETTINGS | (settings or {}), each)


def known_queue(cluster, configs, partitions=1):
    """One that the group coordinator knows too."""
    cluster.create_topic("t", partitions)
    share.configure(cluster, "t-workers", configs)
    seek = ("group", "seek", "t-workers", "--share", "-t", "t", "--to", "first")
    run_ottla(*seek, "-b", cluster.bootstrap)
    return Queue(cluster, "t")


def skip(queue, offset, status=0, partition=0):
    place = ("-t", queue.topic, "-p", partition, "--offset", offset)
    return run_ottla(
        "group", "skip", queue.group, *place, "-b", queue.cluster.bootstrap, status=status
    )


def outcomes(queue):
    (row,) = json.loads(describe(queue, "--json"))["outcomes"]
    return {name: count for name, count in row.items() if name != "topic" and count > 0}


def test_each_end_is_counted_once_through_a_failover():
    with started(3) as cluster:
        queue = known_queue(cluster, {FILTER: "key != x", LIMIT: 2})
        send(queue, "d" * 6)
        node = cluster.wait_leader("t")
        with cluster.connect(node) as leader:
            assert leader.delete_records("t", 0, 6) == (6, NONE)
            leader.call("FindCoordinator", 1, key="marker", keyType=1)
            cluster.wait_led("__transaction_state", 1)
            cluster.give_lead("__transaction_state", 0, node)
            producer = TransactionalProducer(leader, "marker")
            producer.send("t", 0, [b"no key"])
            producer.end(commit=True)
        until("the marker", lambda: json.loads(describe(queue, "--json"))["lag"] == 8)
        base = send(queue, "oxxxxarrggg")
        with queue.member() as member:
            assert take_all(member, 7) == [base, *range(base + 5, base + 11)]
            settle(member, [base + 5])
            settle(member, [base + 6, base + 7], REJECT)
            for offset in range(base + 8, base + 11):
                settle(member, [offset], RELEASE)
                assert take(member) == [offset]
                settle(member, [offset], RELEASE)
            cluster.kill(cluster.wait_leader("t"))
        with queue.member() as member:  # it examines the filtered records again
            assert take(member) == [base]
            skip(queue, base)
        counts = dict(accepted=1, filtered=5, rejected=2, given_up=3, skipped=1, deleted=6)
        assert outcomes(queue) == counts
        shown = Api(cluster[cluster.running()[0]]).get("/groups/t-workers")
        assert shown["outcomes"] == [{"topic": "t", **counts}]
        assert (shown["filter"], shown["matched"], shown["filtered"]) == ("key != x", 6, 5)
        scrape = metrics.Scrape(*(cluster[node] for node in cluster.running()))
        for name, count in counts.items():
            labels = dict(group=queue.group, topic="t", partition="0", outcome=name)
            assert scrape.values("ottla_share_group_records_total", **labels) == [count]


def test_only_a_group_that_drops_every_partition_is_a_finding():
    with started(1, {"ottla.findings.stuck.ms": 1000}) as cluster:
        queue = known_queue(cluster, {FILTER: "key = wanted"}, 2)
        sound = Queue(cluster, "t", "sound")
        for partition in 0, 1:
            sound.initialize(0, partition=partition)
        share.configure(cluster, "sound", {FILTER: "key = other"})
        queue.produce(30)
        queue.produce(1, 1, key=b"other")

        def found():
            items = Api(cluster[1]).get("/findings")["items"]
            return [one["problem"] for one in items if one["check"] == "queue"]

        with sound.member([1, 0]) as first, queue.member([1, 0]) as second:
            assert take(first) == [0]
            settle(first, [0])

            def is_found():
                assert ranges_of(first.fetch()) == ranges_of(second.fetch()) == []
                return found()

            (problem,) = wait_for("the finding", is_found, share.DEADLINE_S)
            assert "t-workers has accepted none of the last 31 records" in problem
            queue.produce(1, 1, key=b"wanted")
            assert take(second) == [1]
            settle(second, [1])
            wait_equal("the findings", found, [])


def test_a_skip_completes_only_its_record_while_a_member_has_it():
    with started() as cluster:
        queue = known_queue(cluster, BY_KEY)
        send(queue, "abcbb")
        with queue.member() as member:
            assert take(member) == [0, 1, 2]
            Api(cluster[1]).post("/groups/t-workers/skip", topic="t", partition=0, offset=1)
            skip(queue, 3)
            assert member.acknowledge((0, 2, [RELEASE, RELEASE, ACCEPT])) == NONE
            assert member.take() == [(0, 0, 2), (4, 4, 1)]
            assert "complete already" in skip(queue, 2, status=1).stderr
            assert "no record at this offset" in skip(queue, 5, status=1).stderr
            assert "has not read t-1" in skip(queue, 0, status=1, partition=1).stderr
            cluster.kill(1)
        cluster.start(1)
        with queue.member() as member:
            assert take(member) == [0, 4]
        assert outcomes(queue) == {"accepted": 1, "skipped": 2}
        assert "SkipShareRecord" in str(Api(cluster[1]).get("/changes"))


def test_a_move_says_how_many_records_it_reopens():
    with started() as cluster:
        queue = known_queue(cluster, {LIMIT: 5})
        queue.produce(20)
        with queue.member() as member:
            assert member.take() == [(0, 19, 1)]
            assert member.acknowledge((0, 1, ACCEPT), (3, 9, ACCEPT), (15, 17, REJECT)) == NONE
        for offset, count in {0: 12, 2: 10, 3: 10, 8: 5, 18: None, 20: None}.items():
            move = dict(to="offset", value=offset, dry_run=True)
            (step,) = Api(cluster[1]).post("/groups/t-workers/reset", **move)["items"]
            assert step.get("reopened") == count, (offset, step)
        moved = run_ottla("group", "seek", queue.group, "--to", 8, "-b", cluster.bootstrap)
        assert "reopens 5 complete records" in moved.stderr


def test_a_skip_needs_the_rights_of_a_member():
    with acls.users() as users:
        cluster = Cluster(1, share.SETTINGS)
        users.secure(cluster[1])
        with cluster, cluster.connect() as admin, users.connect(cluster[1], "eve") as eve:
            admin.wait_coordinator(share.ANY_KEY, SHARE_KEY)
            queue = Queue.create(cluster, "t")
            queue.produce(1)
            rights = []
            fields = {"groupId": queue.group, "topic": "t", "partition": 0, "offset": 0}
            for denial, resource in (
                (GROUP_DENIED, (acls.GROUP, queue.group)),
                (TOPIC_DENIED, (acls.TOPIC, "t")),
            ):
                assert eve.call("SkipShareRecord", 0, **fields)["errorCode"] == denial
                rights.append(acls.acl("eve", acls.READ, *resource))
                acls.grant(admin, rights[-1])
                acls.wait_acls(cluster[1], rights)
            assert queue.summary()["startOffset"] == 0
            assert eve.call("SkipShareRecord", 0, **fields)["errorCode"] == NONE
            assert queue.summary()["startOffset"] == 1


def test_a_late_delivery_is_alone_in_its_response():
    with share.started(1, SETTINGS) as cluster:
        queue = Queue.create(cluster, "t", 4, configs={LIMIT: 3})
        for partition in range(3):
            queue.produce(1, partition)
            with queue.member([partition]) as member:
                for _ in range(2):
                    member.take()
                    settle(member, [0], RELEASE)
        queue.produce(1, 3)
        with queue.member([3]) as member:
            member.take()
        with queue.member(range(4)) as member:
            responses = [member.fetch(maxWaitMs=10_000) for _ in range(4)]
        taken = [
            [(one["partitionIndex"], *ranges_in(one)) for one in partitions if ranges_in(one)]
            for partitions in map(partitions_of, responses)
        ]
        assert sorted(taken) == [[(p, (0, 0, 3 if p < 3 else 2))] for p in range(4)], taken


def test_a_record_behind_the_lock_limit_does_not_wait_for_a_member():
    with share.started(1, SETTINGS) as cluster:
        queue = Queue.create(
            cluster, "t", configs=BY_KEY | {"share.partition.max.record.locks": 100}
        )
        send(queue, [*map(str, range(100)), "late", "late"])
        with queue.member() as member:
            assert len(take(member)) == 100 and ranges_of(member.fetch()) == []
            wait_equal(
                "the waits",
                lambda: [
                    (one["key"], one["state"], bool(one.get("isAtLimit")))
                    for one in waits(member.client, queue)["waits"]
                ],
                [(b"0", "locked", False), (b"late", "available", True)],
            )


if __name__ == "__main__":
    cases.main("cluster", globals())
