#!/usr/bin/env python3
"""The injected faults of `ottla dev`."""

import json
import os
import random
import subprocess
import sys
import time
import types

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(HERE, "..", "lib"))

import cases
import share
import toolchains
from client import LOST, Client, batch, by_partition, produce_body, read_produce, wait_for
from commands import run_ottla
from dev_cluster import OPENER, Dev, values
from kcat import kcat
from ottla import Broker, free_port

ERRORS = {
    "NOT_LEADER_OR_FOLLOWER": 6,
    "REQUEST_TIMED_OUT": 7,
    "NOT_ENOUGH_REPLICAS": 19,
    "NOT_ENOUGH_REPLICAS_AFTER_APPEND": 20,
    "UNKNOWN_SERVER_ERROR": -1,
}
WORK_IS_DONE = (0, 7, 20)


def topic_id(client, name):
    return client.call("Metadata", 12, topics=[{"name": name}])["topics"][0]["topicId"]


def is_lost(call):
    try:
        call()
    except LOST:
        return True
    return False


def test_a_lost_produce_response_doubles_only_a_plain_producers_record():
    with Dev("--topic", "true", "--topic", "false", "--topic", "before") as dev:
        for topic, when, copies in (
            ("true", "after", 1),
            ("false", "after", 2),
            ("before", "before", 1),
        ):
            dev.inject("Produce", topic=topic, disconnect=when)
            kcat(
                dev.bootstrap,
                "-E",
                "-P",
                "-t",
                topic,
                "-X",
                f"enable.idempotence={topic == 'true'}",
                lines=["x"],
            )
            assert values(dev.connect(), topic) == [b"x"] * copies, topic
        assert dev.hits() == [1, 1, 1]


def test_a_worker_loses_acknowledgements_and_locks():
    def deliver(value):
        """A new member, with the only open job and its acceptance."""
        member = share.Member(queue, dev.connect())
        offset = member.client.produce("jobs", 0, batch([value]))[1]
        assert member.take() == [(offset, offset, 1)]
        return member, (offset, offset, share.ACCEPT)

    def lock_for(milliseconds):
        group = {"name": "g", "config": {"share.record.lock.duration.ms": milliseconds}}
        run_ottla("apply", "-f", "-", *dev.target, stdin=json.dumps({"groups": [group]}))

    invalid_state, session_lost = 121, 122
    with Dev("--topic", "jobs") as dev:
        seek = ("group", "seek", "g", "--share", "-t", "jobs", "--to", "earliest")
        run_ottla(*seek, "-b", dev.bootstrap)
        queue = types.SimpleNamespace(group="g", id=topic_id(dev.connect(), "jobs"))
        dev.inject("ShareAcknowledge", group="other", error="INVALID_RECORD_STATE")
        dev.inject("ShareAcknowledge", topic="jobs", error="INVALID_RECORD_STATE", count=2)
        member, accept = deliver(b"skipped twice, then applied")
        assert member.acknowledge(accept) == invalid_state
        (carried,) = share.partitions_of(member.fetch([accept]))
        assert (carried["errorCode"], carried["acknowledgeErrorCode"]) == (0, invalid_state)
        assert member.acknowledge(accept) == 0

        dev.inject("ShareAcknowledge", error="REQUEST_TIMED_OUT")
        member, accept = deliver(b"applied in spite of the error")
        assert member.acknowledge(accept) == ERRORS["REQUEST_TIMED_OUT"]
        described = run_ottla("group", "describe", "g", "--json", "-b", dev.bootstrap).stdout
        assert json.loads(described)["lag"] == 0

        dev.inject("ShareAcknowledge", disconnect="before")
        member, accept = deliver(b"lost with the connection")
        assert is_lost(lambda: member.fetch([accept]))
        member = share.Member(queue, dev.connect())
        assert share.offsets_of(member.take()) == [accept[0]]
        assert member.acknowledge(accept) == 0

        dev.inject("ShareFetch", group="g", error="SHARE_SESSION_NOT_FOUND")
        assert member.fetch()["errorCode"] == session_lost

        lock_for(1000)
        member, accept = deliver(b"its lock expires")
        assert member.take() == [(accept[0], accept[0], 2)]
        assert dev.hits() == [0, 2, 1, 1, 1]


def send_produce(client, ids, parts, _):
    version = random.choice((3, 9, 13))
    topics = [
        {
            "topicId" if version == 13 else "name": ids[name] if version == 13 else name,
            "partitionData": [
                {"index": p, "records": batch([b"x"])} for t, p in parts if t == name
            ],
        }
        for name in ids
    ]
    response = client.call(
        "Produce", version, acks=-1, timeoutMs=30000, transactionalId=None, topicData=topics
    )
    return {
        (name, part["index"]): part["errorCode"]
        for name, topic in zip(ids, response["responses"], strict=True)
        for part in topic["partitionResponses"]
    }


def send_commit(client, ids, parts, state):
    version = random.choice((0, 2, 8, 10))
    topics = [
        {
            "topicId" if version == 10 else "name": ids[name] if version == 10 else name,
            "partitions": [
                {"partitionIndex": p, "committedOffset": state[t, p] + 1}
                for t, p in parts
                if t == name
            ],
        }
        for name in ids
    ]
    response = client.call("OffsetCommit", version, groupId="g", topics=topics)["topics"]
    names = {value: name for name, value in ids.items()}
    return by_partition(
        [topic | {"name": topic.get("name") or names[topic["topicId"]]} for topic in response],
        "errorCode",
    )


def expected_errors(faults, api, client_id, parts):
    errors = dict.fromkeys(parts, 0)
    for fault in faults:
        hit = [
            (t, p)
            for t, p in parts
            if errors[t, p] == 0 and fault["topic"] in (None, t) and fault["partition"] in (None, p)
        ]
        if (
            hit
            and fault["api"] == api
            and fault["client_id"] in (None, client_id)
            and fault["hits"] != fault["count"]
        ):
            fault["hits"] += 1
            errors |= dict.fromkeys(hit, ERRORS[fault["error"]])
    return errors


def test_errors_selectors_and_counts_follow_a_model():
    everything = [(topic, partition) for topic in "ab" for partition in range(3)]
    with Dev("--topic", "a:3", "--topic", "b:3", "-o", "ottla.shards=2") as dev:
        client, faults = dev.connect(), []
        ids = {name: topic_id(client, name) for name in "ab"}
        state = {api: dict.fromkeys(everything, 0) for api in ("Produce", "OffsetCommit")}
        client.wait_commit("g", state["OffsetCommit"])
        for _ in range(200):
            api, client.client_id = random.choice(list(state)), random.choice("xy")
            if random.random() < 0.4:
                fault = {
                    "api": api,
                    "topic": random.choice([None, "a", "b"]),
                    "partition": random.choice([None, 0, 1]),
                    "count": random.choice([1, 3, -1]),
                    "client_id": random.choice([None, "x"]),
                    "error": random.choice([*ERRORS]),
                }
                faults.append(fault | {"id": dev.inject(**fault), "hits": 0})
            if len(faults) > 5:
                gone = faults.pop(random.randrange(6))
                assert dev.api("DELETE", f"/faults/{gone['id']}") == {
                    key: value for key, value in gone.items() if value is not None
                }
            parts = random.sample(everything, random.randint(1, 6))
            errors = (send_produce if api == "Produce" else send_commit)(
                client, ids, parts, state[api]
            )
            assert errors == expected_errors(faults, api, client.client_id, parts), (
                api,
                errors,
                faults,
            )
            for part in parts:
                state[api][part] += errors[part] in WORK_IS_DONE
            assert client.committed("g", everything) == {
                part: (offset, 0) for part, offset in state["OffsetCommit"].items()
            }
        assert {part: client.list_offset(*part)[2] for part in everything} == state["Produce"]
        assert dev.hits() == [fault["hits"] for fault in faults]


def test_a_fault_hits_an_offset_reset_which_is_still_logged():
    with Dev("--topic", "a:2") as dev, dev.connect() as client:
        client.wait_commit("g", {("a", 0): 0})
        dev.inject("OffsetCommit", topic="a", partition=0, error="OFFSET_METADATA_TOO_LARGE")
        partitions = [{"partitionIndex": p, "committedOffset": 7700 + p} for p in (0, 1)]
        with dev.connect() as other:  # only a connection's first commit counts as a reset
            topics = [{"name": "a", "partitions": partitions}]
            (topic,) = other.call("OffsetCommit", 8, groupId="g", topics=topics)["topics"]
        errors = {one["partitionIndex"]: one["errorCode"] for one in topic["partitions"]}
        assert errors == {0: 12, 1: 0}

        def changes():
            return run_ottla("cluster", "changes", "-b", dev.bootstrap).stdout

        wait_for("the reset", lambda: ":7701" in changes())
        assert ":7700" not in changes()


def test_a_fetch_fault_hits_the_partitions_of_a_session():
    with Dev("--topic", "a:2") as dev, dev.connect() as client:
        a, session = topic_id(client, "a"), {"sessionId": 0, "sessionEpoch": 0}

        def fetch(**members):
            response = client.call("Fetch", 16, **session, **members)
            session.update(
                sessionId=response["sessionId"], sessionEpoch=session["sessionEpoch"] + 1
            )
            return response["errorCode"] or {
                part["partitionIndex"]: part["errorCode"]
                for topic in response["responses"]
                for part in topic["partitions"]
            }

        assert fetch(topics=[{"topicId": a, "partitions": [{"partition": 0}, {"partition": 1}]}])
        dev.inject("Fetch", topic="a", partition=1, error="OFFSET_OUT_OF_RANGE", count=-1)
        assert fetch() == {1: 1}
        assert fetch(forgottenTopicsData=[{"topicId": a, "partitions": [1]}]) == {}
        assert dev.hits() == [1]
        dev.inject("Fetch", error="FETCH_SESSION_ID_NOT_FOUND")
        assert fetch() == 70
        client.produce("a", 0, batch([b"x" * 50000]))
        dev.inject("Fetch", disconnect="after")
        assert is_lost(lambda: client.fetch("a", 0, 0)) and len(values(dev.connect(), "a")) == 1


def test_heartbeats_and_transactions_get_their_errors():
    with Dev("--topic", "a") as dev, dev.connect() as client:
        for api, version in (
            ("Heartbeat", 4),
            ("ConsumerGroupHeartbeat", 1),
            ("ShareGroupHeartbeat", 1),
            ("StreamsGroupHeartbeat", 0),
        ):
            dev.inject(api, group="g", error="REBALANCE_IN_PROGRESS")
            dev.inject(api, group="g", error="REQUEST_TIMED_OUT")
            codes = [client.call(api, version, groupId=group)["errorCode"] for group in "hggg"]
            assert codes[1:3] == [27, 7] and codes[0] == codes[3] not in (27, 7), (api, codes)
        dev.api("DELETE", "/faults")
        dev.inject("EndTxn", transactional_id="other", error="PRODUCER_FENCED")
        dev.inject("Produce", transactional_id="t", error="NOT_ENOUGH_REPLICAS")
        dev.inject("EndTxn", transactional_id="t", error="CONCURRENT_TRANSACTIONS")
        dev.inject("EndTxn", transactional_id="t", disconnect="after")
        kcat(dev.bootstrap, "-E", "-P", "-t", "a", "-X", "transactional.id=t", lines=["once"])
        assert dev.hits() == [0, 1, 1, 1]
        assert kcat(dev.bootstrap, "-C", "-t", "a", "-c1") == ["once"]


def test_a_delay_keeps_the_order_and_ends_with_its_connection():
    def send(client, value):
        return client.send_body(0, 7, produce_body("a", 0, batch([value])), False)

    with Dev("--topic", "a") as dev, dev.connect() as client:
        dev.inject("Produce", delay_ms=200)
        start = time.monotonic()
        sent = [send(client, value) for value in (b"0", b"1", b"2")]
        assert [read_produce(client.answer(one)) for one in sent] == [(0, 0), (0, 1), (0, 2)]
        assert time.monotonic() - start > 0.19
        dev.inject("Produce", delay_ms=3600000, count=2)
        with dev.connect() as leaving:
            send(leaving, b"closed")
            send(client, b"stopped")
            wait_for("both hits", lambda: dev.hits() == [1, 2])
        assert dev.connect().produce("a", 0, batch([b"3"])) == (0, 3)
        dev.act(1, "restart")
        assert values(dev.connect(), "a") == [b"0", b"1", b"2", b"3"]


def test_a_cluster_shares_its_faults_and_spares_its_own_clients():
    with Dev("--brokers", 3, "--topic", "a:3") as dev:

        def are_hit():
            return [
                dev.connect(node).call("Heartbeat", 4, groupId="g")["errorCode"] == 27
                for node in (1, 2, 3)
            ]

        dev.inject("Heartbeat", error="REBALANCE_IN_PROGRESS", count=2)
        assert are_hit() == [True, True, False]
        dev.inject("Heartbeat", error="REBALANCE_IN_PROGRESS", node=3, count=-1)
        for api in ("Produce", "Fetch"):
            dev.inject(api, disconnect="before", count=-1)
        dev.api(
            "POST",
            "/topics/a/records",
            {"records": [{"partition": index, "value": "x"} for index in range(3)]},
        )
        assert dev.http("POST", "/registry/subjects/s/versions", {"schema": '"int"'})[0] == 200
        dev.act(3, "restart")
        assert are_hit() == [False, False, True] and dev.hits() == [2, 1, 0, 0]


def test_wrong_faults_are_rejected_and_a_server_has_none():
    good = {"api": "Produce", "delay_ms": 1}
    with Dev() as dev:
        for body, message in (
            (b"", "JSON object"),
            (b"[\xff", "JSON object"),
            ({"api": "Produce"}, "needs"),
            (good | {"api": "Metadata"}, "one of: Produce, Fetch"),
            (good | {"error": "NONE"}, "no error"),
            (good | {"error": "OOPS"}, "no error"),
            (good | {"group": "g"}, "Produce requests have no"),
            (good | {"node": 2}, "1 to 1"),
            (good | {"topics": "a"}, "Unknown member"),
            (good | {"count": 0}, "positive"),
            (good | {"topic": "x" * 256}, "255 bytes"),
            (good | {"disconnect": "now"}, "before"),
            (good | {"disconnect": "after", "error": "CORRUPT_MESSAGE"}, "not both"),
        ):
            status, text = dev.http("POST", "/api/v1/faults", body)
            assert status == 400 and message in text.decode(), (body, text)
        assert [dev.http("POST", "/api/v1/faults", good)[0] for _ in range(257)] == [201] * 256 + [
            409
        ]
    address = f"127.0.0.1:{free_port()}"
    with Broker({"ottla.http.listener": address}) as broker:
        Client(broker.port).metadata()
        try:
            status = OPENER.open(f"http://{address}/api/v1/faults", b"{}").status
        except OSError as error:
            status = error.code
        assert status == 404


@cases.tag("slow")
def test_librdkafka_reacts_as_to_the_errors_of_its_own_mock():
    source = os.path.join(HERE, "mock_faults.c")
    with toolchains.cached("mock-faults", [source]) as (folder, new):
        if new:
            toolchains.run(["gcc", "-Wall", "-Werror", source, "-lrdkafka", "-o", folder + "/run"])
    outcomes = set()
    for api, key, error, code in (
        ("Produce", 0, "NOT_ENOUGH_REPLICAS", 19),
        ("Produce", 0, "MESSAGE_TOO_LARGE", 10),
        ("Produce", 0, "NOT_LEADER_OR_FOLLOWER", 6),
        ("Fetch", 1, "NOT_LEADER_OR_FOLLOWER", 6),
        ("Fetch", 1, "TOPIC_AUTHORIZATION_FAILED", 29),
        ("OffsetCommit", 8, "NOT_COORDINATOR", 16),
        ("OffsetCommit", 8, "OFFSET_METADATA_TOO_LARGE", 12),
        ("EndTxn", 26, "CONCURRENT_TRANSACTIONS", 51),
        ("EndTxn", 26, "PRODUCER_FENCED", 90),
    ):
        with Dev("--topic", "a") as dev:
            dev.inject(api, error=error)
            ours, mocks = (
                subprocess.check_output(
                    [folder + "/run", str(key), str(code), *servers], timeout=120
                )
                for servers in ([dev.bootstrap], [])
            )
            assert ours == mocks and dev.hits() == [1], (api, error, ours, mocks)
            outcomes.add(ours)
    assert len(outcomes) >= 5, outcomes


if __name__ == "__main__":
    cases.main("cluster", globals())
