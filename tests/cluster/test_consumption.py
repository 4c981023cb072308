#!/usr/bin/env python3
"""The consumption archive, `ottla trace` and its HTTP route."""

import json
import os
import random
import sys
import time
from contextlib import contextmanager

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import acls
import cases
import metrics
import share
from client import NONE, batch, wait_for
from commands import run_ottla
from http_api import Api
from kcat import kcat
from registry import three_nodes
from tiering import metric
from transactional import TransactionalProducer

ARCHIVE = "__consumption_archive"
ON = {"ottla_consumption_archive_enable": "true"}
INVALID_TOPIC = 17
OPTIONS = None


@contextmanager
def one_node(settings=None):
    few = {"transaction.state.log.num.partitions": 1, "group.initial.rebalance.delay.ms": 0}
    with share.started(1, metrics.listener() | few | (settings or {})) as cluster:
        fill(cluster)
        with cluster.connect(1) as client:
            yield cluster, client


def fill(cluster):
    cluster.create_topic("t", **ON)
    cluster.produce("t", 0, batch([b"x"] * 30))


def count(cluster, name):
    return metric(cluster, "ottla_consumption_events_" + name)


def settle(cluster):
    wait_for("the archive", lambda: count(cluster, "pending") == 0, 60)


def run(cluster, *words, code=0):
    broker = cluster[cluster.running()[0]]
    done = run_ottla(*words, "-b", broker.bootstrap, status=code)
    return done.stderr if code else done.stdout


def trace(cluster, offset, *members, topic="t"):
    events = json.loads(run(cluster, "trace", topic, 0, offset, "--json"))
    return [tuple(one[name] for name in members) for one in events]


def test_a_record_found_by_key_shows_its_consumers():
    with one_node() as (cluster, client):
        api = Api(cluster[1])
        cluster.create_topic("orders", 3)
        api.post("/topics/orders/records", records=[{"key": f"o{i}"} for i in range(50)])
        client.wait_commit("early", {("orders", 0): 1})
        (record,) = api.read_all("orders", key="o7")
        place = {"partition": record["partition"], "offset": record["offset"]}
        assert api.get("/topics/orders/trace", **place)["enabled"] is False
        assert count(cluster, "pending") == count(cluster, "written_total") == 0
        advice = run(cluster, "trace", "orders", *place.values(), code=1)
        run(cluster, *advice.split("with: ottla ")[1].split())
        assert "no commit" in run(cluster, "trace", "orders", *place.values())
        options = ('-Xclient.id=till\x1b"1', "-Xauto.offset.reset=earliest")
        kcat(cluster.bootstrap, "-G", "billing", *options, "-e", "-q", "orders")
        settle(cluster)
        client.close()
        cluster.restart(1)
        text = run(cluster, "trace", "orders", *place.values())
        assert 'till\\x1b"1' in text and "first commit" in text, text
        (event,) = api.items("/topics/orders/trace", **place)
        assert (event["group"], event["user"]) == ("billing", "ANONYMOUS") and event["member_id"]
        assert event["address"].startswith("127.0.0.1:")
        assert abs(event["timestamp"] / 1000 - time.time()) < 600
        assert "no partition 3" in run(cluster, "trace", "orders", 3, 0, code=1)
        assert "ends before offset 30" in run(cluster, "trace", "t", 0, 30, code=1)
        run(cluster, "trace", "t", 0, "x", code=2)
        assert api.error("GET", "/topics/t/trace", partition=0)[0] == 400
        assert api.error("GET", "/topics/none/trace", **place)[0] == 404


def test_generated_commits_give_one_event_for_each_move():
    source, offsets, expected = random.Random(OPTIONS.seed), {}, []
    with one_node() as (cluster, client):
        for _ in range(60):
            group = source.choice("abc")
            old = offsets.get(group)
            new = offsets[group] = source.choice([old or 1, source.randrange(1, 31)])
            client.wait_commit(group, {("t", 0): new})
            if new != old:
                expected.append(
                    (group, "committed", old, new - 1)
                    if new > (old or 0)
                    else (group, "rewound", new, old - 1)
                )
        assert client.commit("a", {("t", 0): 99}, generation=5, member="gone") != {("t", 0): NONE}
        settle(cluster)
        assert len(kcat(cluster.bootstrap, "-C", "-t", ARCHIVE, "-e", "-q")) == len(expected)
        for offset in range(30):
            found = trace(cluster, offset, "group", "action", "first_offset", "last_offset")
            assert found == [one for one in expected if (one[2] or 0) <= offset <= one[3]], offset
        run(cluster, "topic", "delete", "t")
        fill(cluster)
        assert trace(cluster, 0) == []


def test_only_committed_transactions_count():
    with one_node() as (cluster, client):
        client.wait_commit("g", {("t", 0): 0})
        producer = TransactionalProducer(client, "p")
        ids = {
            "transactionalId": "p",
            "producerId": producer.id,
            "producerEpoch": producer.epoch,
            "groupId": "g",
        }
        for offset, commits in ((20, False), (10, True)):
            topics = [{"name": "t", "partitions": [{"committedOffset": offset}]}]
            assert client.call("AddOffsetsToTxn", 3, **ids)["errorCode"] == NONE
            client.call("TxnOffsetCommit", 2, topics=topics, **ids)
            settle(cluster)
            assert trace(cluster, 5) == []
            producer.end(commits)
        settle(cluster)
        assert trace(cluster, 5, "first_offset", "last_offset", "user") == [(0, 9, "ANONYMOUS")]


def test_acknowledgements_are_kept_as_ranges():
    with one_node() as (cluster, _):
        queue = share.Queue.create(cluster, "q", **ON)
        queue.produce(1500)
        mixed = [share.ACCEPT, share.ACCEPT, share.REJECT, share.RELEASE]
        with queue.member() as one, queue.member() as other:
            assert len(share.offsets_of(one.take())) == 1500
            other.fetch()
            assert other.acknowledge((0, 0, share.ACCEPT)) == share.INVALID_RECORD_STATE
            assert one.acknowledge((0, 97, share.ACCEPT), (98, 101, mixed)) == NONE
            assert share.offsets_of(other.take()) == [101]
            other.fetch([(100, 101, share.ACCEPT)])
            assert one.acknowledge((102, 1499, [share.ACCEPT, share.REJECT] * 699)) == NONE
        settle(cluster)
        assert count(cluster, "written_total") == 4
        for offset, events in {
            0: [(one.id, "accepted", 0, 99)],
            100: [(one.id, "rejected", 100, 100)],
            101: [(one.id, "released", 101, 101), (other.id, "accepted", 101, 101)],
            1499: [(one.id, "rejected", 1499, 1499)],
        }.items():
            members = ("member_id", "action", "first_offset", "last_offset")
            assert trace(cluster, offset, *members, topic="q") == events


def test_clients_cannot_write_it_and_need_a_right_to_read_it():
    with one_node(acls.OPEN_WITHOUT_ACLS) as (
        cluster,
        client,
    ):
        acls.grant(client, acls.acl("other", acls.READ, acls.TOPIC, ARCHIVE))
        client.wait_commit("g", {("t", 0): 1})
        settle(cluster)
        assert ARCHIVE in run(cluster, "trace", "t", 0, 0, code=1)
        assert Api(cluster[1]).error("GET", "/topics/t/trace", partition=0, offset=0)[0] == 403
        acls.revoke(client)
        assert client.produce(ARCHIVE, 0, batch([b"{}"]))[0] == INVALID_TOPIC
        acls.grant(client, acls.acl("ANONYMOUS", acls.DESCRIBE, acls.TOPIC, "t"))
        assert trace(cluster, 0, "group") == [("g",)] and ARCHIVE not in run(
            cluster, "topic", "list"
        )


@cases.tag("slow", "impatient")
def test_consumers_go_on_while_the_archive_is_down():
    source = random.Random(OPTIONS.seed)
    with three_nodes() as (cluster, _):
        cluster.create_on(ARCHIVE, [3])
        cluster.create_on("__consumer_offsets", [1])
        fill(cluster)
        cluster.kill(3)
        groups = [source.randbytes(150).hex() for _ in range(1500)]
        with cluster.connect(1) as client:
            for group in groups:
                client.wait_commit(group, {("t", 0): 1})
            kept = int(count(cluster, "pending"))
            assert 500 < kept == len(groups) - count(cluster, "dropped_total") < len(groups)
            assert "Dropping consumption events" in cluster[1].log()
            cluster.start(3)
            settle(cluster)
            assert trace(cluster, 0, "group") == [(group,) for group in groups[:kept]]
            api, place = Api(cluster[2]), {"partition": 0, "offset": 0}
            page = api.get("/topics/t/trace", **place)
            assert (
                api.items("/topics/t/trace", **place, cursor=page["next"])[0]["group"]
                == groups[len(page["items"])]
            )
            cluster.pause(3)
            client.wait_commit("last", {("t", 0): 1})
        cluster.stop(1)
        cluster.kill(3)


@cases.tag("slow")
def test_ranges_continue_under_a_new_coordinator():
    with three_nodes({"offsets.topic.num.partitions": 1}) as (cluster, _):
        fill(cluster)
        with cluster.connect(1) as client:
            client.find_coordinator("g")
        first = cluster.wait_leader("__consumer_offsets")
        with cluster.connect(first) as client:
            client.wait_commit("g", {("t", 0): 10})
        settle(cluster)
        assert len(cluster.partition(first, ARCHIVE, 15)["replicaNodes"]) == 3
        cluster.kill(first)
        with cluster.connect(cluster.wait_leader("__consumer_offsets", other_than=first)) as client:
            client.wait_commit("g", {("t", 0): 20})
        settle(cluster)
        assert [trace(cluster, at, "first_offset") for at in (9, 10, 20)] == [
            [(None,)],
            [(10,)],
            [],
        ]


cases.main("cluster", globals())
