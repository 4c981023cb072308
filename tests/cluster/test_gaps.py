#!/usr/bin/env python3
"""The account of the records that a group has missed: each cause, and each place that shows it."""

import json
import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import acls
import cases
import metrics
import steering
import toolchains
from client import NONE, batch, until, wait_equal
from cluster import Cluster
from commands import run_ottla
from faulty import HeldClock
from http_api import Api
from test_findings import Member
from test_no_skips import DAY_MS, KAFKAS_RETENTION, consumer, grow, offsets, wait_expiry, write
from tiering import ottla
from transactional import TransactionalProducer

TAGS = {"an_added_partition*": "slow"}
SETTINGS = steering.SETTINGS | {
    "group.initial.rebalance.delay.ms": 0,
    "transaction.state.log.num.partitions": 1,
}
OUT_OF_RANGE, GROUP_DENIED = 1, 30
EXPIRED = "expired_offset"
TRACE = ("trace", "t", 0, 3)


def started(count=1, settings=None, **options):
    each = {node: metrics.listener() for node in range(1, count + 1)}
    return Cluster(count, SETTINGS | (settings or {}), each, **options)


def filled(cluster, count=10, **configs):
    cluster.create_topic("t", **configs)
    write(cluster, 0, range(count))
    with cluster.connect() as client:
        client.wait_coordinator("g")


def delete(cluster, offset, topic="t", partition=0):
    with cluster.connect(cluster.wait_leader(topic, partition)) as client:
        assert client.delete_records(topic, partition, offset) == (offset, NONE)


def rows(cluster, group):
    """Also those of a group that has expired, for which the command fails."""
    words = ("group", "describe", group, "--json", "-b", cluster.bootstrap)
    return json.loads(run_ottla(*words, status=None).stdout or "{}").get("gaps", [])


def gaps(cluster, group="g"):
    found = rows(cluster, group)
    return sorted((one["first_offset"], one["last_offset"], one["cause"]) for one in found)


def findings(cluster):
    items = Api(cluster[cluster.running()[0]]).get("/findings")["items"]
    return {one["group"]: one for one in items if "has missed" in one["problem"]}


def test_a_stopped_group_keeps_its_gap_and_every_front_end_shows_it():
    with started(3) as cluster:
        filled(cluster, **{"ottla.consumption.archive.enable": "true"})
        steering.commit(cluster, "g", 2)
        steering.commit(cluster, "ahead", 6)
        delete(cluster, 6)
        assert gaps(cluster) == [(2, 5, "delete_records")]
        assert gaps(cluster, "ahead") == []
        assert "delete_records" in steering.text(cluster, "group", "describe", "g")
        (shown,) = Api(cluster[1]).get("/groups/g")["gaps"]
        assert (shown["topic"], shown["partition"], shown["missed"]) == ("t", 0, 4)
        assert "offsets 2 to 5 of t-0: DeleteRecords" in findings(cluster)["g"]["problem"]
        scrape = metrics.Scrape(*(cluster[node] for node in cluster))
        assert sum(scrape.values("ottla_group_missed_records_total", cause="delete_records")) == 4
        assert scrape.values("ottla_finding_start_timestamp_seconds", kind="group.gap")
        until("the trace", lambda: "missed (delete_records)" in steering.text(cluster, *TRACE))

        steering.commit(cluster, "g", 10)  # so the gap can no longer be found again
        for node in cluster:
            cluster.kill(node)
        cluster.start_all()
        assert rows(cluster, "g") == [shown]
        ottla(cluster, "group", "delete", "g", "--yes")
        steering.commit(cluster, "g", 10)
        assert gaps(cluster) == []


def test_the_cause_of_a_deletion_outlasts_its_leader():
    with started(3, {"offsets.retention.check.interval.ms": 10**9}) as cluster:
        filled(cluster)
        steering.commit(cluster, "g", 2)
        delete(cluster, 4)
        for node in cluster:
            cluster.restart(node)
        ottla(cluster, "topic", "alter", "t", "-c", "retention.ms=1", "--accept-loss")
        with cluster.connect(cluster.wait_leader("t")) as client:
            until("retention", lambda: client.fetch("t", 0, 9).error == OUT_OF_RANGE)
        assert gaps(cluster) == [(2, 3, "delete_records"), (4, 9, "retention")]


def test_an_idle_group_gets_its_gap_unasked_and_after_a_week_no_finding():
    clock = HeldClock()
    with started(1, {"offsets.retention.check.interval.ms": 200}, env=clock.env) as cluster:
        filled(cluster, retention_ms=-1)
        steering.commit(cluster, "old", 1)
        clock.set_wall(8 * DAY_MS)
        steering.commit(cluster, "g", 2)
        delete(cluster, 6)
        until("the finding", lambda: findings(cluster))
        wait_equal("its gap", lambda: gaps(cluster, "old")[:1], [(1, 5, "delete_records")])
        assert list(findings(cluster)) == ["g"]


def test_an_added_partition_keeps_the_offsets_and_has_gaps_too():
    clock = HeldClock()
    with started(1, {"offsets.retention.check.interval.ms": 200}, env=clock.env) as cluster:
        filled(cluster, retention_ms=-1)
        member = Member(cluster, "g", "t")
        member.commit(10)
        member.leave()
        grow(cluster, 2)
        write(cluster, 1, range(5))
        steering.commit(cluster, "done", 10)
        clock.set_wall(8 * DAY_MS)
        wait_expiry(cluster, "done")
        assert offsets(cluster, "g") == {0: 10, 1: 0}
        delete(cluster, 3, partition=1)
        wait_equal("the gaps", lambda: gaps(cluster), [(0, 2, "delete_records"), (3, 4, EXPIRED)])


def test_a_consumer_with_latest_misses_more_than_was_deleted():
    with started() as cluster:
        filled(cluster)
        for group in "g", "careful":
            steering.commit(cluster, group, 2)
        delete(cluster, 6)
        with consumer(cluster, "careful", client_id="a", auto_offset_reset="earliest") as read:
            assert read(lambda _, ends: ends) == [6, 7, 8, 9]
        with consumer(cluster, "g", client_id="b") as read:
            assert read(lambda _, ends: ends) == []
            write(cluster, 0, [10])
            read(lambda values, _: values)
        deleted = (2, 5, "delete_records")
        wait_equal("the gaps", lambda: gaps(cluster), [deleted, (6, 9, "client_reset")])
        wait_equal("the gaps", lambda: gaps(cluster, "careful"), [deleted])
        assert "auto.offset.reset=earliest" in findings(cluster)["g"]["remedy"]


def test_records_that_were_fetched_before_their_deletion_are_no_gap():
    with started() as cluster, cluster.connect() as client:
        filled(cluster)
        member = Member(cluster, "g", "t")
        member.commit(0)
        assert client.fetch("t", 0, 0).high_watermark == 10
        delete(cluster, 10)
        assert gaps(cluster) == []
        member.commit(10)
        member.leave()
        assert gaps(cluster) == []


def test_a_deleted_marker_is_no_gap_but_a_single_record_is():
    with started() as cluster, cluster.connect() as client:
        filled(cluster)
        steering.commit(cluster, "g", 9)
        delete(cluster, 10)
        assert gaps(cluster) == [(9, 9, "delete_records")]
        client.call("FindCoordinator", 1, key="marker", keyType=1)
        cluster.wait_led("__transaction_state", 1)
        producer = TransactionalProducer(client, "marker")
        producer.send("t", 0, [b"last"])
        producer.end(commit=True)
        until("the marker", lambda: client.fetch("t", 0, 11).high_watermark == 12)
        steering.commit(cluster, "done", 11)
        cluster.restart(1)
        delete(cluster, 12)
        assert gaps(cluster, "done") == []


def test_a_reset_names_its_sender_and_a_move_back_ends_its_gap():
    with started() as cluster:
        filled(cluster)
        member = Member(cluster, "g", "t")
        member.commit(1)
        ottla(cluster, "group", "seek", "g", "--to", 4, "--force", "--yes")
        member.id = ""
        member.restart()
        with steering.coordinator(cluster) as tool:
            tool.client_id = "adminclient-1"
            assert not any(tool.commit("g", {("t", 0): 8}).values())
        assert gaps(cluster) == [(1, 3, "reset"), (4, 7, "reset")]
        senders = sorted(one["by"] for one in rows(cluster, "g"))
        assert senders[0] == "user ANONYMOUS, client adminclient-1 at 127.0.0.1"
        assert "client ottla" in senders[1]
        ottla(cluster, "group", "seek", "g", "--to", 2)
        assert gaps(cluster) == [(1, 1, "reset")]


def test_a_consumer_without_a_membership_is_no_reset():
    with started() as cluster, cluster.connect() as client:
        filled(cluster)
        Member(cluster, "g", "t").leave()
        client.fetch("t", 0, 0)
        for offset in 1, 5:
            assert not any(client.commit("g", {("t", 0): offset}).values())
            steering.commit(cluster, "never-joined", offset)
        assert gaps(cluster) == gaps(cluster, "never-joined") == []


def test_an_expired_offset_is_a_gap_until_the_group_reads_its_records():
    clock = HeldClock()
    settings = KAFKAS_RETENTION | {"offsets.retention.check.interval.ms": 200}
    with started(1, settings, env=clock.env) as cluster:
        filled(cluster, retention_ms=-1)
        for group, offset in ("g", 4), ("careful", 4), ("done", 10):
            steering.commit(cluster, group, offset)
        clock.set_wall(8 * DAY_MS)
        wait_expiry(cluster, "g", "careful", "done")
        wait_equal("the gap", lambda: gaps(cluster), [(4, 9, EXPIRED)])
        assert gaps(cluster, "done") == [] and not findings(cluster)
        cluster.restart(1)
        write(cluster, 0, [10, 11])
        with consumer(cluster, "careful", client_id="a", auto_offset_reset="earliest") as read:
            read(lambda values, _: len(values) == 12)
        with consumer(cluster, "g", client_id="b") as first:
            with consumer(cluster, "done", client_id="c") as second:
                first(lambda _, ends: ends)
                second(lambda _, ends: ends)
                write(cluster, 0, [12])
                assert first(lambda values, _: values) == second(lambda values, _: values) == [12]
        assert gaps(cluster, "careful") == []
        assert gaps(cluster) == [(4, 11, EXPIRED)]
        assert gaps(cluster, "done") == [(10, 11, EXPIRED)]


def test_gaps_need_describe_on_the_group_and_the_topic():
    with acls.users() as users, steering.started(users=users) as (cluster, admin):
        cluster.create_topic("t")
        cluster.produce("t", 0, batch([b"x"] * 5))
        steering.commit(cluster, "g", 0)
        delete(cluster, 5)
        assert gaps(cluster) == [(0, 4, "delete_records")]
        with users.connect(cluster[1], "eve") as eve:
            assert eve.call("DescribeGaps", 0, groupId="g")["errorCode"] == GROUP_DENIED
            acls.grant(admin, acls.acl("eve", acls.DESCRIBE, acls.GROUP, "g"))
            response = eve.call("DescribeGaps", 0, groupId="g")
            assert (response["errorCode"], response["accounts"]) == (NONE, [])
            acls.grant(admin, acls.acl("eve", acls.DESCRIBE, acls.TOPIC, "t"))
            assert len(eve.call("DescribeGaps", 0, groupId="g")["accounts"]) == 1
            replay = eve.call("ReplayShareRecords", 0, groupId="g", topic="t")
            assert replay["errorCode"] == GROUP_DENIED


if __name__ == "__main__":
    toolchains.enter_venv("cluster")
    cases.main("cluster", globals())
