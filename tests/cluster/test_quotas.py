#!/usr/bin/env python3
"""Client quotas: the two APIs, and throttling as clients see it.

Most cases use one sample of 1,000 s, so that the time a test takes adds next to no allowance.
"""

import os
import select
import socket
import subprocess
import sys
import time
from contextlib import ExitStack, closing, contextmanager

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
import metrics
from certificates import Authority
from client import LOST, Client, batch, read_batches, wait_for
from cluster import Cluster
from log_files import wait_written
from ottla import Broker, free_port

UNSUPPORTED_VERSION, INVALID_REQUEST, POLICY_VIOLATION, THROTTLING_QUOTA_EXCEEDED = 35, 42, 44, 89
EXACT, DEFAULT, ANY = range(3)
WINDOW_S = 1000
LONG_WINDOW = {"quota.window.num": 2, "quota.window.size.seconds": WINDOW_S, "ottla.shards": 2}
EVERY_CLIENT = {"client-id": None}


def connect(broker, client_id="test"):
    client = Client(broker.port)
    client.client_id = client_id
    return client


def entry(entity, **values):
    parts = entity.items() if isinstance(entity, dict) else entity
    return {
        "entity": [{"entityType": kind, "entityName": name} for kind, name in parts],
        "ops": [{"key": k, "value": v or 0, "remove": v is None} for k, v in values.items()],
    }


def alter(client, *entries, **options):
    response = client.call("AlterClientQuotas", 1, entries=list(entries), **options)
    return [one["errorCode"] for one in response["entries"]]


def set_quota(broker, entity, **values):
    with connect(broker, "admin") as client:
        assert alter(client, entry(entity, **values)) == [0]


def describe(client, *components, strict=False):
    """An error code, or a set of (entity, key, value)."""
    parts = [{"entityType": t, "matchType": how, "match": name} for t, how, name in components]
    response = client.call("DescribeClientQuotas", 1, components=parts, strict=strict)
    return response["errorCode"] or {
        (tuple(part["entityName"] for part in one["entity"]), value["key"], value["value"])
        for one in response["entries"]
        for value in one["values"]
    }


def send_produce(client, size, version=9, acks=-1):
    data = [{"name": "t", "partitionData": [{"index": 0, "records": batch([b"x" * size])}]}]
    client.send("Produce", version, transactionalId=None, acks=acks, timeoutMs=9000, topicData=data)


def produce(client, size, version=9):
    """The throttle time of a request that succeeds."""
    send_produce(client, size, version)
    response = client.receive("Produce", version)
    assert response["responses"][0]["partitionResponses"][0]["errorCode"] == 0, response
    return response["throttleTimeMs"]


def fetch(client, offset, session=0, epoch=-1):
    """(throttle time, session id, batches); the batches are None without a partition."""
    partition = {"partition": 0, "fetchOffset": offset, "partitionMaxBytes": 1 << 20}
    topics = [{"topic": "t", "partitions": [partition]}]
    response = client.call("Fetch", 12, sessionId=session, sessionEpoch=epoch, topics=topics)
    assert response["errorCode"] == 0, response
    records = [one["records"] for topic in response["responses"] for one in topic["partitions"]]
    found = len(read_batches(records[0])) if records else None
    return response["throttleTimeMs"], response["sessionId"], found


def is_muted(client):
    client.send("Metadata", 12, topics=[])
    return not select.select([client.socket], [], [], 0.3)[0]


@contextmanager
def start(overrides=None):
    with Broker(LONG_WINDOW | (overrides or {})) as broker:
        with connect(broker) as client:
            client.create_topic("t")
            client.wait_leader("t", 0)
        yield broker


def test_quotas_are_set_filtered_removed_and_kept():
    with Broker() as broker:
        with connect(broker) as client:
            assert describe(client) == set()
            assert alter(
                client,
                entry({"user": "u"}, producer_byte_rate=1e6, request_percentage=50.5),
                entry({"user": "u", "client-id": None}, consumer_byte_rate=2),
                entry({"ip": "::1"}, connection_creation_rate=3),
            ) == [0, 0, 0]
            assert alter(client, entry({"user": "v"}, request_percentage=1), validateOnly=True)
            user = {(("u",), "producer_byte_rate", 1e6), (("u",), "request_percentage", 50.5)}
            pair = {((None, "u"), "consumer_byte_rate", 2)}
            assert describe(client, ("user", ANY, None)) == user | pair
            assert describe(client, ("user", EXACT, "u"), strict=True) == user
            assert describe(client, ("client-id", DEFAULT, None)) == pair
            assert describe(client, ("user", DEFAULT, None)) == set()
            removal = entry({"user": "u"}, producer_byte_rate=None, request_percentage=None, x=None)
            assert alter(client, removal) == [0]
        broker.restart()
        with connect(broker) as client:
            assert describe(client) == pair | {(("::1",), "connection_creation_rate", 3)}


def test_an_invalid_entry_changes_nothing_and_does_not_fail_the_others():
    user, good = {"user": "u"}, {"consumer_byte_rate": 1}
    twice = entry(user, **good)
    twice["ops"] *= 2
    invalid = [
        *(entry(user, **good, producer_byte_rate=v) for v in (0, -1, 1.5, 1e19, float("nan"))),
        *(entry(entity, **good) for entity in ({}, {"group": "g"}, {"user": ""}, {"ip": None})),
        entry([("user", "a"), ("user", "b")], **good),
        entry({"user": "u", "ip": "::1"}, **good),
        entry({"user": "u" * 1025}, **good),
        entry(user, connection_creation_rate=1),
        entry({"ip": "not an address"}, connection_creation_rate=1),
        entry({"ip": None}, connection_creation_rate=2.0**31),
        twice,
    ]
    with Broker() as broker, connect(broker) as client:
        for one in invalid:
            assert alter(client, one, entry({"user": "ok"}, **good)) == [INVALID_REQUEST, 0], one
        assert alter(client, entry(user, **good), entry(user, **good)) == [INVALID_REQUEST]
        assert describe(client) == {(("ok",), "consumer_byte_rate", 1)}
        assert describe(client, ("group", ANY, None)) == UNSUPPORTED_VERSION
        for wrong in (
            ("user", EXACT, None),
            ("user", ANY, "u"),
            ("user", 3, None),
            ("", ANY, None),
        ):
            assert describe(client, wrong) == INVALID_REQUEST, wrong
        for other in ("user", "ip"):
            assert describe(client, ("user", ANY, None), (other, ANY, None)) == INVALID_REQUEST


def test_a_request_is_bounded_in_changes_and_in_bytes():
    keys = ("producer_byte_rate", "consumer_byte_rate", "request_percentage")
    values = dict.fromkeys((*keys, "controller_mutation_rate"), 1)
    with Broker() as broker, connect(broker) as client:
        many = [entry({"user": f"u{i}"}, **values) for i in range(2501)]
        assert alter(client, *many) == [0] * 2500 + [POLICY_VIOLATION]
        errors = alter(client, *(entry({"user": f"{i:01024}"}, **values) for i in range(300)))
        assert errors == sorted(errors) and 200 < errors.index(POLICY_VIOLATION) < 256
        assert len(describe(client)) == 4 * (2500 + errors.count(0))


def test_a_producer_is_answered_at_once_and_then_muted():
    with start(metrics.listener()) as broker, ExitStack() as stack:
        first, second, other = (stack.enter_context(connect(broker, name)) for name in "aab")
        assert produce(first, 50_000) == 0
        set_quota(broker, EVERY_CLIENT, producer_byte_rate=10)
        assert produce(first, 6000) == 0
        assert 150_000 < produce(second, 6000) < 230_000  # on the other shard
        assert is_muted(second)
        assert produce(other, 6000) == 0
        assert other.list_offset("t", 0)[2] == 4
        scrape = metrics.Scrape(broker)
        assert scrape.total("ottla_quota_throttled_total", quota="producer_byte_rate") == 1
        assert scrape.total("ottla_quota_throttle_seconds_total") > 150
        assert scrape.total("ottla_quota_meters") == 2
        assert 'Throttling user ANONYMOUS, client id "a"' in broker.log_tail()
        set_quota(broker, EVERY_CLIENT, producer_byte_rate=None)
        assert produce(first, 50_000) == 0


def test_old_versions_pipelines_and_acks_0_are_throttled():
    with start() as broker, connect(broker, "old") as old, connect(broker, "silent") as silent:
        set_quota(broker, EVERY_CLIENT, producer_byte_rate=1)
        assert produce(old, 2000, version=3) > 0
        assert is_muted(old)
        silent.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_CORK, 1)
        for _ in range(10):
            send_produce(silent, 700, acks=0)
        silent.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_CORK, 0)
        assert is_muted(silent)
        with connect(broker) as client:
            wait_for("two more records", lambda: client.list_offset("t", 0)[2] == 3)


def test_a_muted_connection_is_read_again_after_the_throttle_time():
    with start({"quota.window.size.seconds": 1}) as broker, connect(broker) as client:
        set_quota(broker, {"user": "ANONYMOUS"}, producer_byte_rate=10_000)
        began = time.monotonic()
        throttle_ms = produce(client, 15_000)
        assert 500 <= throttle_ms <= 520
        assert client.list_offset("t", 0)[2] == 1
        assert time.monotonic() - began >= 0.49


def test_a_throttled_fetch_is_empty_and_costs_nothing():
    with start() as broker, ExitStack() as stack:
        clients = [stack.enter_context(connect(broker)) for _ in range(5)]
        for size in [3000] * 6 + [100, 30_000]:
            produce(clients[0], size)
        set_quota(broker, EVERY_CLIENT, consumer_byte_rate=10)
        throttle_ms, session, batches = fetch(clients[0], 0, epoch=0)
        assert (throttle_ms, batches) == (0, 3) and session != 0  # cut to the burst of 10,000
        throttle_ms, same, batches = fetch(clients[0], 3, session, 1)
        assert throttle_ms > 700_000 and (same, batches) == (session, None)
        assert is_muted(clients[0])
        assert fetch(clients[1], 3, epoch=0)[1:] == (0, None)
        assert fetch(clients[2], 6) == (0, 0, 1)
        throttle_ms, _, batches = fetch(clients[3], 7)  # larger than any burst
        assert throttle_ms > 2_000_000 and batches == 1


def test_request_time_throttles_every_kind_of_response_for_one_sample_at_most():
    with start() as broker:
        set_quota(broker, {"client-id": "busy"}, request_percentage=1e-12)
        with connect(broker, "busy") as first:
            first.send("Metadata", 12, topics=None)
            first.receive("Metadata", 12)
        calls = (("Metadata", 12), ("Metadata", 3), ("ListGroups", 4), ("OffsetDelete", 0))
        for name, version in calls:
            with connect(broker, "busy") as client:
                assert client.call(name, version)["throttleTimeMs"] == WINDOW_S * 1000, name
        with connect(broker, "busy") as client:
            assert client.call("Metadata", 1)["brokers"] and is_muted(client)
        with connect(broker, "busy") as client:
            assert produce(client, 1) == WINDOW_S * 1000
        with connect(broker, "busy") as client:
            send_produce(client, 1, acks=0)
            assert client.call("Metadata", 12)["throttleTimeMs"] == WINDOW_S * 1000
        with connect(broker, "idle") as client:
            assert produce(client, 1) == 0


def mutate(broker, api, version, **values):
    """(whether it is throttled, the error codes)"""
    with connect(broker) as client:
        response = client.call(api, version, timeoutMs=20000, **values)
        results = response.get("topics") or response.get("responses") or response["results"]
        is_throttled = response["throttleTimeMs"] > 0
        assert not is_throttled or is_muted(client)
        return is_throttled, [one["errorCode"] for one in results]


def topics(*names):
    return [{"name": name, "numPartitions": 3, "replicationFactor": 1} for name in names]


def test_the_mutation_quota_is_one_for_the_cluster():
    window = {"controller.quota.window.num": 1, "controller.quota.window.size.seconds": WINDOW_S}
    rejected = (True, [THROTTLING_QUOTA_EXCEEDED])
    with Cluster(3, window) as cluster:
        set_quota(cluster[1], {"user": None}, controller_mutation_rate=4 / WINDOW_S)
        for node in cluster:
            with cluster.connect(node) as client:
                wait_for("the quota", lambda client=client: describe(client))
        check = {"topics": topics(*"abc"), "validateOnly": True}
        assert mutate(cluster[1], "CreateTopics", 7, **check) == (False, [0, 0, 0])
        assert mutate(cluster[1], "CreateTopics", 7, topics=topics(*"abc")) == (
            True, [0, 0, THROTTLING_QUOTA_EXCEEDED])  # fmt: skip
        more = [{"name": "a", "count": 4, "assignments": None}]
        assert mutate(cluster[2], "CreatePartitions", 3, topics=more) == rejected
        assert mutate(cluster[3], "DeleteTopics", 5, topicNames=["a"]) == rejected
        assert mutate(cluster[2], "CreateTopics", 5, topics=topics("c")) == (True, [0])
        assert mutate(cluster[3], "CreatePartitions", 2, topics=more) == (True, [0])
        assert mutate(cluster[1], "DeleteTopics", 4, topicNames=["a"]) == (True, [0])


def test_automatic_creation_is_charged():
    with Broker({"num.partitions": 3}) as broker, connect(broker) as client:
        set_quota(broker, {"user": None}, controller_mutation_rate=0.001)
        wanted = {"topics": [{"name": "new"}], "allowAutoTopicCreation": True}
        assert 2_900_000 < client.call("Metadata", 12, **wanted)["throttleTimeMs"] < 3_000_000
        assert is_muted(client)


def is_served(port, source="127.0.0.1"):
    with closing(Client.__new__(Client)) as client:
        client.socket = socket.create_connection(("127.0.0.1", port), 10, (source, 0))
        client.client_id, client.correlation = "test", 0
        try:
            return bool(client.call("Metadata", 12, topics=[]))
        except LOST:
            return False


def test_the_connection_rate_is_kept_for_each_address():
    """With a window of ten minutes, one connection a second allows 599 at once."""
    with Broker({"quota.window.num": 600} | metrics.listener()) as broker:
        set_quota(broker, {"ip": None}, connection_creation_rate=1)
        set_quota(broker, {"ip": "::ffff:127.0.0.3"}, connection_creation_rate=1000)
        served = []
        wait_for("a rejection", lambda: served.append(is_served(broker.port)) or not served[-1],
                 every_s=0)  # fmt: skip
        assert len(served) >= 599
        assert is_served(broker.port, "127.0.0.2")
        assert all(is_served(broker.port, "127.0.0.3") for _ in range(700))
        throttled = "ottla_quota_throttled_total"
        assert metrics.Scrape(broker).total(throttled, quota="connection_creation_rate") == 1


def test_nodes_are_not_throttled_on_the_listener_that_they_share_with_clients():
    with Cluster(3, {"quota.window.num": 2, "ottla.shards": 4}, voters=1) as cluster:
        cluster.create_on("t", [2, 3, 1])
        with cluster.connect(1) as first, cluster.connect(2) as client:
            quotas = entry({"user": None}, producer_byte_rate=1, request_percentage=1e-12)
            assert alter(first, quotas, entry({"ip": None}, connection_creation_rate=1)) == [0, 0]
            wait_for("a rejection", lambda: not is_served(cluster[2].port), every_s=0)
            cluster.stop(3)
            cluster.start(3, wait=False)

            def is_back():
                is_served(cluster[2].port)  # keeps the rate used up
                return cluster[3].log_tail(1000).count("Node 2 is reachable") >= 2

            wait_for("the links", is_back)
            assert produce(client, 100_000) > 0
            wait_written(cluster[3], "t", text=b"x" * 100_000)


def test_a_stock_client_with_a_certificate_is_slowed_and_loses_nothing():
    broker = Broker({"quota.window.num": 2})
    authority, port = Authority(broker.own_dir), free_port()
    alice = authority.issue("alice")
    broker.overrides |= {
        "listeners": f"PLAINTEXT://{broker.bootstrap},SSL://127.0.0.1:{port}",
        "ssl.keystore.location": authority.issue("broker").pem,
        "ssl.truststore.location": authority.certificate,
        "ssl.client.auth": "required",
    }
    settings = ("security.protocol=ssl", "ssl.ca.location=" + authority.certificate,
                "ssl.certificate.location=" + alice.certificate, "ssl.key.location=" + alice.key,
                "batch.size=10000", "fetch.wait.max.ms=10")  # fmt: skip
    kcat = ["kcat", "-b", f"127.0.0.1:{port}", "-t", "t", *(f"-X{one}" for one in settings)]
    lines = b"".join(b"%0999d\n" % i for i in range(300))
    with broker:
        set_quota(broker, {"user": "CN=alice"}, producer_byte_rate=1e5, consumer_byte_rate=1e5)
        for words, given, expected in ((["-P"], lines, b""), (["-C", "-e"], None, lines)):
            began = time.monotonic()
            done = subprocess.run(kcat + words, input=given, capture_output=True, timeout=60,
                                  check=True)  # fmt: skip
            assert done.stdout == expected
            assert time.monotonic() - began > 1.5, words


if __name__ == "__main__":
    cases.main("cluster", globals())
