#!/usr/bin/env python3
"""The JSON API's load figures, delayed records, rebalances, replay and reassignment plans."""

import os
import random
import sys
import time
from collections import Counter
from contextlib import contextmanager

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import acls
import cases
import dead_letters
import delayed
import group_members as groups
import metrics
import wire
from client import NONE, batch, wait_equal, wait_for
from cluster import Cluster
from http_api import Api
from ottla import Broker, free_port
from sasl import plain_users

DEADLINE_S = 60
INVALID = (400, "INVALID_REQUEST")
CLUSTER_DENIED = (403, "CLUSTER_AUTHORIZATION_FAILED")
GROUP_DENIED = (403, "GROUP_AUTHORIZATION_FAILED")
TOPIC_DENIED = (403, "TOPIC_AUTHORIZATION_FAILED")
LOGIN = {
    **acls.AUTHORIZER,
    "super.users": "User:ANONYMOUS;User:admin",
    "ottla.http.listener.name": "sasl_plaintext",
    "sasl.enabled.mechanisms": "PLAIN",
    "listener.name.sasl_plaintext.plain.sasl.jaas.config": plain_users("admin", "alice"),
}


@contextmanager
def started(settings=None, has_login=False):
    """Three nodes, and the API of the first, with all rights."""
    cluster = Cluster(3, groups.SETTINGS | (LOGIN if has_login else {}) | (settings or {}))
    for node in cluster:
        cluster[node].overrides |= metrics.listener()
        if has_login:
            cluster[node].overrides["listeners"] += f",SASL_PLAINTEXT://127.0.0.1:{free_port()}"
    with cluster:
        cluster.wait_brokers(3)
        yield cluster, Api(cluster[1], "admin" if has_login else None)


def loads(api):
    return {one["id"]: one for one in api.get("/stats")["brokers"]}


@cases.tag("impatient")
def test_stats_count_the_traffic_of_each_broker():
    with started() as (cluster, api):
        cluster.create_on("t", [2], [3])
        cluster.wait_led("t", 2)
        data = batch([b"x" * 1000] * 5)
        for partition in (0, 0, 1):
            cluster.produce("t", partition, data)
        with cluster.connect(3) as client:
            client.fetch("t", 1, 0)

        def traffic():
            names = ("records_in", "bytes_in", "bytes_out")
            return {node: [one[name] for name in names] for node, one in loads(api).items()}

        expected = {1: [0, 0, 0], 2: [10, 2 * len(data), 0], 3: [5, len(data), len(data)]}
        wait_equal("the traffic", traffic, expected)
        bounds, second = api.get("/stats")["bounds_ms"], wait_for("2", lambda: loads(api).get(2))
        assert bounds == sorted(bounds) and (bounds[0], bounds[-1]) == (0.025, 30000)
        assert len(second["produce_latency"]) == len(bounds) + 1
        requests = metrics.Scrape(cluster[2]).total(
            "kafka_network_requestmetrics_requests_total", request="Produce"
        )
        assert sum(second["produce_latency"]) == requests >= 2
        assert second["connections"] > 0 and second["resident_bytes"] > 1 << 20
        assert 0 < second["disk_free_bytes"] <= second["disk_size_bytes"]
        assert abs(second["time_ms"] - delayed.now_ms()) < delayed.HOUR_MS

        api.delete("/topics/t")
        wait_equal("the traffic of a deleted topic", traffic, expected)
        cluster.pause(3)
        wait_equal("the brokers that respond", lambda: sorted(loads(api)), [1, 2])
        assert api.error("GET", "/stats", broker=1) == INVALID


def delay(api, topic, partition, count, delay_ms=delayed.HOUR_MS):
    headers = [{"key": delayed.DELAY, "value": str(delay_ms)}]
    record = {"partition": partition, "value": "later", "headers": headers}
    api.post(f"/topics/{topic}/records", records=[record] * count)


def create_delaying(cluster, *names):
    for name in names:
        cluster.create_topic(name, 3, 3, **delayed.ENABLED)


def waiting(api):
    return {one["topic"]: one["waiting"] for one in api.items("/delayed")}


def test_delayed_records_are_summed_over_leaders():
    with started() as (cluster, api):
        create_delaying(cluster, "a", "b", "due")
        empty = {"items": [], "total": 0, "next": None, "complete": True}
        wait_equal("an empty list", lambda: api.get("/delayed"), empty)
        for partition in range(3):
            delay(api, "a", partition, partition + 1)
        delay(api, "b", 0, 4)
        delay(api, "due", 0, 1, 1)
        wait_equal("the waiting records", lambda: waiting(api), {"a": 6, "b": 4})
        first = {"items": [{"topic": "a", "waiting": 6}], "total": 2, "next": "a", "complete": True}
        wait_equal("the first page", lambda: api.get("/delayed", limit=1), first)
        rest = [{"topic": "b", "waiting": 4}]
        wait_equal("the second page", lambda: api.items("/delayed", after="a"), rest)
        for partition in range(3):
            cluster.give_lead("a", partition, 2)
        api.delete("/topics/b")
        wait_equal("those of the new leader", lambda: waiting(api), {"a": 6})
        cluster.kill(3)
        assert not api.get("/delayed")["complete"]


@contextmanager
def coordinator(cluster):
    with cluster.connect(1) as client:
        client.wait_coordinator("g")
    cluster.wait_led(groups.OFFSETS, 1)
    cluster.give_lead(groups.OFFSETS, 0, 2)
    with cluster.connect(2) as client:
        groups.wait_coordinator(client)
        yield client


def test_the_last_rebalance_of_each_group_type():
    with started() as (cluster, api), coordinator(cluster) as client:
        cluster.create_topic("t", 2, 3)
        assert api.error("GET", "/groups/g/rebalance") == (404, "GROUP_ID_NOT_FOUND")
        assert client.commit("g", {("t", 0): 0}) == {("t", 0): NONE}
        assert api.get("/groups/g/rebalance") == {"time_ms": None, "reason": None}

        def reason(group, since_ms):
            last = api.get(f"/groups/{group}/rebalance")
            assert since_ms - 1000 <= last["time_ms"] <= delayed.now_ms() + 1000, last
            return last["reason"]

        start_ms = delayed.now_ms()
        classic = groups.ClassicMember(client)
        classic.join()
        assert reason("g", start_ms) == f"member {classic.id} joined"
        join = {"sessionTimeoutMs": 60000, "rebalanceTimeoutMs": 60000, "protocolType": "consumer"}
        join["protocols"] = [{"name": "a", "metadata": b""}]
        assert classic.call("JoinGroup", 8, **join, reason="<b>é" * 500)["errorCode"] == NONE
        text = reason("g", start_ms)
        assert "client reason: <b>é" in text and len(text) < 400, text
        classic.call("LeaveGroup", 1)
        assert reason("g", start_ms) == "a member left"

        streams = groups.StreamsMember(client, [{"subtopologyId": "0", "sourceTopics": ["t"]}])
        streams.group = "streams"
        consumer = groups.Member(client, group="consumer")
        for member in (consumer, groups.ShareMember(client, group="share"), streams):
            member.beat()
            assert reason(member.group, start_ms).startswith(f"member {member.id} ")
            member.leave()
            assert reason(member.group, start_ms).startswith(f"member {member.id} left")

        cluster.give_lead(groups.OFFSETS, 0, 3)
        unknown = {"time_ms": None, "reason": None}
        wait_equal("the new coordinator", lambda: api.get("/groups/consumer/rebalance"), unknown)


def add_letters(api, letters, partition=0):
    """letters: (source topic, offset, the copied value or None, share group)"""
    records = []
    for source, offset, value, group in letters:
        origin = {"topic": source, "partition": "0", "offset": str(offset), "group": group}
        headers = [{"key": f"__dlq.errors.{key}", "value": text} for key, text in origin.items()]
        records.append({"partition": partition, "value": value, "headers": headers})
    api.post("/topics/dlq/records", records=records)


def values(api, topic):
    return [record["value"] for record in api.read_all(topic)]


def counts(replayed, copies=0, skipped=0, other_groups=0):
    return {
        "replayed": replayed,
        "copies": copies,
        "skipped": skipped,
        "other_groups": other_groups,
    }


def replay(api, **body):
    """Repeats the request as a client should. Returns the sums, and the number of requests."""
    sums = counts(0)
    for requests in range(1, 200):
        result = api.post("/topics/dlq/replay", **body)
        sums = {key: count + result[key] for key, count in sums.items()}
        body.pop("again", None)
        if result["complete"]:
            return sums, requests
    raise AssertionError(f"the replay does not end: {sums}")


def test_dead_letters_are_replayed_once():
    with started() as (cluster, api), coordinator(cluster):
        cluster.create_on("jobs", [3])
        cluster.create_topic("dlq", 2, 3)
        cluster.create_topic("elsewhere", 1, 3)
        trace = [{"key": "trace", "value": "7"}]
        api.post("/topics/jobs/records", records=[{"value": v, "headers": trace} for v in "ab"])
        add_letters(api, [("jobs", 0, None, "g"), ("jobs", 1, "b", "h"), ("gone", 0, None, "g")])
        add_letters(api, [("jobs", 0, "copy", "g")], partition=1)

        preview = {**counts(2, 1, 1, 1), "complete": True}
        body = {"group": "g", "dry_run": True}
        wait_for(
            "the dry run",
            lambda: api.post("/topics/dlq/replay", **body).items() >= preview.items(),
            DEADLINE_S,
        )
        assert values(api, "jobs") == ["a", "b"]
        assert replay(api, group="g")[0] == counts(2, 1, 1, 1)
        found = [(one["value"], one["headers"]) for one in api.read_all("jobs")]
        assert found[2:] == [("a", trace), ("copy", [])]
        assert replay(api, group="g")[0] == counts(0)
        assert replay(api, target="elsewhere")[0] == counts(1, 0, 1)
        assert replay(api, target="elsewhere", again=True)[0] == counts(3, 1, 1)
        assert values(api, "elsewhere") == ["b", "a", "b", "copy"]

        missing = (404, "UNKNOWN_TOPIC_OR_PARTITION")
        assert api.error("POST", "/topics/none/replay", {}) == missing
        assert api.error("POST", "/topics/dlq/replay", {"target": "none"}) == missing
        for body in ({"target": "dlq"}, {"target": groups.OFFSETS}, {"again": 1}, {"to": "x"}):
            assert api.error("POST", "/topics/dlq/replay", body) == INVALID, body


def test_dead_letters_of_frameworks_need_a_source_and_take_any_headers():
    with started() as (cluster, api), coordinator(cluster):
        for topic in ("orders", "dlq", "elsewhere"):
            cluster.create_topic(topic, 1, 3)
        cluster.produce("orders", 0, batch([b"a", b"b"]))
        for offset, dialect in enumerate(("spring", "connect")):
            headers = dead_letters.headers(dialect, "orders", 0, offset, reason=b"why\ntrace")
            cluster.produce("dlq", 0, wire.batch([b"ab"[offset : offset + 1]], headers=headers))
        origin = {"topic": "orders", "partition": 0, "reason": "why"}
        letters = api.read_all("dlq")
        assert [one["origin"] for one in letters] == [
            origin | {"offset": 0, "group": "billing"},
            origin | {"offset": 1, "group": None},
        ]
        api.post("/topics/elsewhere/records", records=letters)
        for body in ({}, {"record": "0:0"}, {"record": "0:2"}, {"record": "x"}, {"source": "dlq"}):
            assert api.error("POST", "/topics/dlq/replay", body) == INVALID, body
        assert replay(api, source="orders", record="0:1")[0] == counts(1)
        assert replay(api, source="orders")[0] == counts(1)
        assert values(api, "orders") == ["a", "b", "b", "a"]

        draw = random.Random(1)
        for _ in range(20):
            some = [wire.record(i, b"v", None, 0, dead_letters.malformed(draw)) for i in range(20)]
            cluster.produce("dlq", 0, wire.seal(b"".join(some), [int(time.time() * 1000)], 20))
        assert len(api.read_all("dlq")) == 402
        for body in ({"source": "orders"}, {"target": "elsewhere"}):
            sums = replay(api, again=True, **body)[0]
            assert 2 < sums["replayed"] <= 402 - sums["skipped"], sums
        assert sums["replayed"] == 402
        listed = api.post("/topics/dlq/replay", dry_run=True, again=True)["reasons"]
        assert len(listed["items"]) == 20 and listed["unlisted"] > 0, listed


@cases.tag("slow")
def test_a_long_replay_takes_several_requests():
    """A quota makes it long. `again` must also rewind the partition that it does not reach."""
    with started({"quota.window.num": 2}) as (cluster, api), coordinator(cluster):
        cluster.create_on("jobs", [1])
        cluster.create_topic("dlq", 2, 3)
        cluster.create_topic("elsewhere", 1, 3)
        for _ in range(16):
            cluster.produce("jobs", 0, batch([b"x" * 70000]))
        add_letters(api, [("jobs", offset, None, "g") for offset in range(15)])
        add_letters(api, [("jobs", 15, None, "g")], partition=1)
        assert replay(api, target="elsewhere")[0] == counts(16)
        api.patch("/quotas", client_id="ottla-http", values={"consumer_byte_rate": 140000})
        wait_for("the quota", lambda: api.items("/quotas"), DEADLINE_S)
        sums, requests = replay(api, target="elsewhere", again=True)
        assert sums == counts(16) and requests > 1, (sums, requests)
        assert api.get("/topics/elsewhere")["records"] == 32


def placement(cluster):
    """{(topic, partition): replicas}, from Metadata."""
    return {
        (topic["name"], one["partitionIndex"]): one["replicaNodes"]
        for topic in cluster.metadata(1)["topics"]
        for one in topic["partitions"]
    }


def start_plan(api, moves):
    names = ("topic", "partition", "replicas")
    api.post("/reassignments", partitions=[{name: one[name] for name in names} for one in moves])


def run_plan(cluster, api, **query):
    """Starts the plan and waits for its end. Returns its items."""
    before, plan = placement(cluster), api.get("/reassignments/plan", **query)
    moves = {(one["topic"], one["partition"]): one for one in plan["items"]}
    assert len(moves) == plan["total"] > 0
    assert all(one["current"] == before[key] for key, one in moves.items())
    start_plan(api, plan["items"])
    after = before | {key: one["replicas"] for key, one in moves.items()}
    wait_equal("the planned replicas", lambda: placement(cluster), after)
    wait_equal("the reassignments", lambda: api.items("/reassignments"), [])
    rest = api.get("/reassignments/plan", **query)
    assert (rest["items"], rest["total"]) == ([], 0)
    return moves


def cordon(api, node, value):
    api.patch(f"/brokers/{node}/configs", configs={"cordoned.log.dirs": value})

    def is_cordoned():
        return api.get("/cluster")["brokers"][node - 1]["cordoned"]

    wait_equal("the cordon", is_cordoned, value is not None)


def test_a_broker_is_drained_and_filled_again():
    settings = {"offsets.topic.replication.factor": 2, "auto.leader.rebalance.enable": "false"}
    with started(settings) as (cluster, api):
        with cluster.connect(1) as client:
            client.wait_coordinator("g")
        cluster.wait_led(groups.OFFSETS, 1)
        start_plan(api, [{"topic": groups.OFFSETS, "partition": 0, "replicas": [1, 2]}])
        wait_equal("its replicas", lambda: placement(cluster)[groups.OFFSETS, 0], [1, 2])
        cluster.create_topic("single", 6, 1)
        cluster.create_topic("shared", 12, 2, ottla_topic_partition_groups="6")
        for partition in range(12):
            cluster.produce("shared", partition, batch([b"%02d" % partition]))
        held = {key for key, replicas in placement(cluster).items() if 1 in replicas}

        def planned_sizes():
            moves = api.items("/reassignments/plan", drain="1")
            return {one["size_bytes"] for one in moves if one["topic"] == "shared"}

        wait_equal("the sizes", planned_sizes, {len(batch([b"00"]))})
        cordon(api, 1, "*")
        moves = run_plan(cluster, api, drain="1")
        assert set(moves) == held and (groups.OFFSETS, 0) in held
        assert all(1 not in replicas for replicas in placement(cluster).values())
        too_few = api.error("GET", "/reassignments/plan", drain="2")
        assert too_few == (400, "INVALID_REPLICATION_FACTOR") and "Too few brokers" in api.message

        cordon(api, 1, None)
        run_plan(cluster, api)
        replicas = Counter(node for nodes in placement(cluster).values() for node in nodes)
        leaders = Counter(nodes[0] for nodes in placement(cluster).values())
        for load in (replicas, leaders):
            assert len(load) == 3 and max(load.values()) - min(load.values()) <= 2, load
        cluster.wait_led("shared", 12)
        assert sorted(map(int, values(api, "shared"))) == list(range(12))

        unknown = api.error("GET", "/reassignments/plan", drain="9")
        assert unknown == (400, "BROKER_ID_NOT_REGISTERED")
        for text in ("", "x", "1,,2", "99999999999"):
            assert api.error("GET", "/reassignments/plan", drain=text) == INVALID, text


def test_reassignments_are_cancelled_and_preferred_leaders_elected():
    with started({"auto.leader.rebalance.enable": "false"}) as (cluster, api):
        cluster.create_on("t", [1, 2], [1, 2])
        cluster.wait_led("t", 2)
        for partition in (0, 1):
            cluster.give_lead("t", partition, 1)
        assert api.delete("/reassignments") == {"cancelled": 0}
        assert api.post("/elections") == {"elected": 0, "failed": 0}
        start_plan(api, [{"topic": "t", "partition": 0, "replicas": [2, 1]}])
        wait_equal("the order", lambda: placement(cluster)["t", 0], [2, 1])
        results = []

        def elect():
            results.append(api.post("/elections"))
            return cluster.leader("t") == 2

        wait_for("the preferred leader", elect, DEADLINE_S, 0.1)
        assert any(one["elected"] + one["failed"] == 1 for one in results), results

        twice = {"partitions": [{"topic": "t", "partition": 0, "replicas": [1, 2]}] * 2}
        assert api.error("POST", "/reassignments", twice) == INVALID and "t-0" in api.message

        cluster.kill(3)
        wait_for("an active controller", lambda: cluster.metadata_leader() in (1, 2), DEADLINE_S)
        before = placement(cluster)
        start_plan(api, [{"topic": "t", "partition": p, "replicas": [1, 3]} for p in (0, 1)])
        assert api.get("/reassignments")["total"] == 2
        assert api.delete("/reassignments") == {"cancelled": 2}
        wait_equal("the old replicas", lambda: placement(cluster), before)
        wait_equal("the reassignments", lambda: api.items("/reassignments"), [])


def test_each_operation_needs_its_rights():
    with started(has_login=True) as (cluster, admin), coordinator(cluster) as client:
        alice, granted = Api(cluster[1], "alice"), []

        def grant(*more):
            granted.extend(more)
            acls.grant(client, *more)
            for node in cluster:
                acls.wait_acls(cluster[node], granted)

        create_delaying(cluster, "t", "secret")
        cluster.create_topic("dlq", 1, 3)
        for topic in ("t", "secret"):
            for partition in range(3):
                delay(admin, topic, partition, 1)
        add_letters(admin, [("t", 0, "copy", "g")])
        groups.Member(client).beat()
        wait_equal("all delayed records", lambda: waiting(admin), {"t": 3, "secret": 3})

        assert waiting(alice) == {}
        assert alice.error("GET", "/groups/g/rebalance") == GROUP_DENIED
        for call in ("GET /stats", "GET /reassignments/plan", "DELETE /reassignments"):
            assert alice.error(*call.split()) == CLUSTER_DENIED, call
        assert alice.error("POST", "/topics/dlq/replay") == TOPIC_DENIED

        grant(acls.acl("alice", acls.DESCRIBE, acls.TOPIC, "t"))
        wait_equal("her delayed records", lambda: waiting(alice), {"t": 3})
        grant(acls.acl("alice", acls.DESCRIBE, acls.GROUP, "g"))
        assert "member" in alice.get("/groups/g/rebalance")["reason"]
        grant(acls.acl("alice", acls.DESCRIBE, acls.CLUSTER))
        wait_equal("the brokers", lambda: sorted(loads(alice)), [1, 2, 3])
        assert alice.error("GET", "/reassignments/plan", drain="3")[0] == 400
        assert alice.error("DELETE", "/reassignments") == CLUSTER_DENIED
        assert alice.error("POST", "/balance", {"action": "pause"}) == CLUSTER_DENIED
        assert alice.error("POST", "/elections") == CLUSTER_DENIED

        grant(acls.acl("alice", acls.READ, acls.TOPIC, "dlq"))
        assert alice.error("POST", "/topics/dlq/replay") == GROUP_DENIED
        grant(acls.acl("alice", acls.READ, acls.GROUP, "ottla-replay:dlq", acls.PREFIXED))
        assert alice.error("POST", "/topics/dlq/replay")[0] == 403
        assert values(admin, "t") == []
        grant(acls.acl("alice", acls.WRITE, acls.TOPIC, "t"))
        assert replay(alice)[0] == counts(1, 1)
        assert values(admin, "t") == ["copy"]


def test_the_extensions_are_authorized_on_a_client_listener_and_not_advertised():
    with acls.users() as users, users.secure(Broker()) as broker:
        with users.connect(broker, "alice") as alice:
            assert max(one["apiKey"] for one in alice.call("ApiVersions", 0)["apiKeys"]) < 1000
            for name in ("DescribeLoad", "DescribePlacement", "DescribeBalance", "AlterBalance"):
                assert alice.call(name, 0)["errorCode"] == acls.CLUSTER_DENIED
            assert alice.call("DescribeRebalance", 0, groupId="g")["errorCode"] == acls.GROUP_DENIED
            assert alice.call("ListDelayed", 0)["topics"] == []


if __name__ == "__main__":
    cases.main("cluster", globals())
