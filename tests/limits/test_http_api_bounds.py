#!/usr/bin/env python3
"""The JSON API under many, large and abandoned requests: its memory, its time, its responses."""

import gzip
import json
import os
import random
import re
import signal
import socket
import sys
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing, contextmanager

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import acls
import cases
import metrics
from client import NONE, Client, batch, record
from deployment import ADMIN, GUEST, Deployment
from http_api import Api
from ottla import Broker

MIB = 1 << 20
BUDGET = 64 * MIB
RECORDS = "/topics/t/records"
OBJECTS = b"[" + b",".join([b"{}"] * 340000) + b"]"  # its tree takes 80 MiB
# Any user may ask for a token, and the others take no members.
WITHOUT_RIGHT = ("/tokens", "/elections", "/transactions/{transaction}/abort")


@contextmanager
def one_node():
    settings = metrics.listener() | {"ottla.memory.bytes": BUDGET}
    with Broker(settings) as broker, Client(broker.port) as client:
        client.create_topic("t")
        yield broker, client, Api(broker)


def at_once(count, function):
    with ThreadPoolExecutor(count) as pool:
        return list(pool.map(function, range(count)))


def send(stack, api, method, path, body=None):
    connection = stack.enter_context(closing(api.connect()))
    connection.request(method, "/api/v1" + path, body)
    return connection


def test_bodies_stay_within_the_budget():
    with one_node() as (broker, _, api):
        before = broker.memory_bytes()
        huge = b'{"records":[{"value":' + OBJECTS + b"}]}"
        assert set(at_once(60, lambda _: api.send("POST", RECORDS, huge).status)) <= {413, 503}
        assert api.error("POST", RECORDS, huge)[0] == 413 and "ottla.memory.bytes" in api.message
        assert api.error("GET", "/session", huge)[0] == 400 and "no body" in api.message
        assert api.send("GET", "/session", b" { }\n").status == 200
        value = {"sku": "lamp", "count": 1, "price": 19.99, "note": "n" * 20}
        full = json.dumps({"records": [{"key": str(n), "value": value} for n in range(10000)]})
        statuses = at_once(8, lambda _: api.send("POST", RECORDS, full.replace(" ", "").encode()))
        assert 200 in {one.status for one in statuses} <= {200, 503}
        assert broker.memory_bytes() - before < BUDGET


def test_unfinished_bodies_stay_within_the_budget_and_give_way():
    head = b"POST /api/v1/topics/t/records HTTP/1.1\r\nHost: localhost\r\n"
    sized = head + b"Content-Length: %d\r\n\r\n" % MIB + bytes(MIB - 1)
    chunked = head + b"Transfer-Encoding: chunked\r\n\r\n" + b"400\r\n%b\r\n" % bytes(1024) * 1000
    with one_node() as (broker, _, api), ExitStack() as stack:
        before = broker.memory_bytes()

        def stall(data):
            sock = stack.enter_context(socket.create_connection(api.address))
            sock.setsockopt(socket.SOL_SOCKET, socket.SO_SNDBUF, 4 * MIB)
            sock.setblocking(False)
            sock.send(data)

        stall(sized)
        stall(chunked)
        api.post(RECORDS, records=[{"value": "v" * 500000}])
        for data in [sized, chunked] * 28:
            stall(data)
        for _ in range(300):  # each is a turn of the event loop, which reads 4 KiB of every body
            assert api.fetch("/health/live")[0] == 200
        assert broker.memory_bytes() - before < BUDGET // 4


def test_reads_stay_within_the_budget():
    with one_node() as (broker, client, api):
        assert client.produce("t", 0, batch([b'{"a":' + OBJECTS + b',"b":1}']))[0] == NONE
        assert client.produce("t", 0, batch([b"small"] * 10000))[0] == NONE
        for size in (6, 30):
            packed = gzip.compress(b"".join(record(n, b"v" * MIB) for n in range(size)))
            assert client.produce("t", 0, batch([b""] * size, codec="gzip", records=packed))[0] == 0
        before = broker.memory_bytes()
        queries = (
            {"field": "b", "equals": "1", "until": "0:1"},
            {"field": "a.*.b", "equals": "1", "until": "0:1"},
            {"offset": 1, "until": "0:10001", "limit": 10000},
            {"offset": 10001, "until": "0:10007"},
        )
        statuses = at_once(8, lambda n: api.send("GET", RECORDS, **queries[n % 4]).status)
        assert 200 in set(statuses) <= {200, 503}
        assert [len(api.read_all("t", **query)) for query in queries] == [1, 0, 10000, 6]
        assert len(api.read_all("t", offset=10007)) == 30
        assert broker.memory_bytes() - before < BUDGET


def test_a_body_is_parsed_only_for_a_caller_with_the_right():
    with Deployment(has_login=True, count=1) as cluster, cluster.connect() as client:
        cluster.create_topic("t")
        guest, admin = Api(cluster[1], GUEST), Api(cluster[1], ADMIN)
        calls = [
            (method.upper(), re.sub("{.*?}", "t", path))
            for path, operations in admin.get("/openapi.json")["paths"].items()
            for method, operation in operations.items()
            if "requestBody" in operation and path not in WITHOUT_RIGHT
        ]
        assert len(calls) >= 12
        for method, path in calls:
            assert guest.error(method, path, b"{")[0] == 403, path
            assert admin.error(method, path, b"{")[0] == 400 and "JSON" in admin.message, path
        rule = acls.acl(GUEST, acls.CREATE, acls.TOPIC, "mine-", acls.PREFIXED)
        acls.grant(client, rule)
        acls.wait_acls(cluster[1], [rule])
        guest.post("/topics", name="mine-1")
        assert guest.error("POST", "/topics", {"name": "other"})[0] == 403


def test_the_response_to_a_large_body_is_documented():
    with one_node() as (_, _, api):
        document = api.get("/openapi.json")
        response = api.send("POST", RECORDS, b"", {"Content-Length": str(2 << 20)})
        responses = document["paths"]["/topics/{topic}/records"]["post"]["responses"]
        name = responses[str(response.status)]["$ref"].split("/")[-1]
        content_types = document["components"]["responses"][name]["content"]
        assert response.getheader("Content-Type") in content_types


def test_a_search_is_linear():
    """A quadratic search of the first kind takes minutes."""
    with one_node() as (_, client, api):
        for value in (b"x" * 1000000, b'{"a":"' + b" " * 1000000 + b'"}', b"[" * 1000000):
            assert client.produce("t", 0, batch([value]))[0] == NONE
        for field in ("x" * 15000, "a" + " " * 5000 + "b", ".".join("0" * 7000)):
            assert api.read_all("t", field=field) == []


def test_a_field_search_takes_exactly_valid_json():
    chance = random.Random(OPTIONS.seed)
    seed = r'{"b":[-1.5e+3,true,null,{},"\u00e9\n"],"a":{"k":0}, "a" : {"k":[false,"é"]}}'.encode()

    def mutated():
        text = bytearray(seed)
        for _ in range(chance.randrange(3)):
            at = chance.randrange(len(text))
            inserted = chance.sample(seed + b"\0\xff", chance.randrange(2))
            text[at : at + chance.randrange(2)] = inserted
        return bytes(text)

    def matches(text):
        try:
            member = json.loads(text.decode())["a"]["k"]
            return (member["1"] if isinstance(member, dict) else list.__getitem__(member, 1)) == "é"
        except (ValueError, LookupError, TypeError):
            return False

    texts = [mutated() for _ in range(5000)]
    with one_node() as (_, client, api):
        assert client.produce("t", 0, batch(texts))[0] == NONE
        found = api.read_all("t", field="a.k.1", equals="é", limit=10000)
        assert [one["offset"] for one in found] == [n for n, t in enumerate(texts) if matches(t)]


def test_a_read_ends_with_its_client():
    """A client that has only closed its sending side sees the early end."""
    with one_node() as (_, _, api), ExitStack() as stack:
        tail = send(stack, api, "GET", RECORDS + "?wait_ms=5000")
        tail.sock.shutdown(socket.SHUT_WR)
        tail.sock.settimeout(4)
        assert json.load(tail.getresponse())["items"] == []
        write = send(stack, api, "POST", RECORDS, '{"records":[{}]}')
        write.sock.shutdown(socket.SHUT_WR)
        assert write.getresponse().status == 200


def test_every_client_of_a_crowd_gets_its_response():
    with one_node() as (broker, _, api), ExitStack() as stack:
        broker.process.send_signal(signal.SIGSTOP)  # so that they arrive together
        bodies = [json.dumps({"records": [{"key": str(n)}]}) for n in range(120)]
        try:
            calls = [send(stack, api, "POST", RECORDS, body) for body in bodies]
        finally:
            broker.process.send_signal(signal.SIGCONT)
        statuses = [call.getresponse().status for call in calls]
        assert 200 in set(statuses) <= {200, 503}
        written = sorted(int(one["key"]) for one in api.read_all("t"))
        assert written == [n for n, status in enumerate(statuses) if status == 200]


def test_a_stopping_node_responds_to_the_requests_that_it_has():
    with one_node() as (broker, _, api), ExitStack() as stack:
        tails = [send(stack, api, "GET", RECORDS + "?wait_ms=5000") for _ in range(7)]
        assert api.fetch("/health/live")[0] == 200
        broker.stop()
        assert {tail.getresponse().status for tail in tails} <= {200, 503}


def test_internal_topics_cannot_be_changed():
    with one_node() as (_, _, api):
        api.post("/groups/g/reset", to="earliest", topics=["t"])
        for name in ("__consumer_offsets", "__transaction_state", "%5F_share_group_state"):
            path = "/topics/" + name
            for *call, query in (
                ("POST", "/topics", {"name": name.replace("%5F", "_")}, {}),
                ("DELETE", path, None, {}),
                ("DELETE", path + "/records", None, {"before": -1}),
                ("PATCH", path + "/configs", {"configs": {"cleanup.policy": "compact,delete"}}, {}),
                ("PATCH", path + "/configs", {"configs": {"cleanup.policy": None}}, {}),
                ("PATCH", path + "/configs", {"configs": {"retention.ms": 1}}, {}),
            ):
                assert api.error(*call, **query) == (400, "INVALID_TOPIC_EXCEPTION"), call
        growth = ("POST", "/topics/__consumer_offsets/partitions", {"total": 99})
        assert api.error(*growth) == (400, "INVALID_TOPIC_EXCEPTION")
        api.patch("/topics/__consumer_offsets/configs", configs={"max.message.bytes": 2000000})
        assert len(api.get("/groups/g")["offsets"]) == 1


OPTIONS = None
if __name__ == "__main__":
    cases.main("limits", globals())
