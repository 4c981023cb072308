#!/usr/bin/env python3
"""The JSON API on three nodes without a login: topics, records, groups and transactions."""

import atexit
import base64
import csv
import functools
import gzip
import io
import json
import os
import random
import struct
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
import metrics
from client import NONE, Client, batch, record, wait_for
from deployment import Deployment
from http_api import Api, quoted
from kcat import kcat
from ottla import Broker
from transactional import TransactionalProducer

EARLIER_MS = int(time.time() - 3600) * 1000
INVALID = (400, "INVALID_REQUEST")
NO_TOPIC = (404, "UNKNOWN_TOPIC_OR_PARTITION")


@functools.cache
def shared():
    cluster = Deployment()
    atexit.register(cluster.close)
    return cluster.start_all()


def apis():
    return [Api(broker) for broker in shared().nodes.values()]


def spread_topic(name):
    """A topic with a partition on each node, so that every request needs all of them."""
    shared().create_on(name, [1], [2], [3])
    return apis()[0]


def values(records):
    return [one["value"] for one in records]


def alone():
    return Broker(metrics.listener())


def test_a_topic_is_managed_through_any_node():
    first, second, third = apis()
    settings = {"retention.ms": 86400000, "cleanup.policy": "delete"}
    first.post("/topics", name="life", partitions=2, replication_factor=3, configs=settings)
    assert second.error("POST", "/topics", {"name": "life"}) == (409, "TOPIC_ALREADY_EXISTS")
    shared().wait_led("life", 2)
    second.post("/topics/life/partitions", total=3)
    shared().wait_led("life", 3)
    wait_for("the partition", lambda: third.get("/topics/life")["partition_count"] == 3)
    third.post("/topics/life/records", records=[{"partition": 2, "value": n} for n in range(5)])
    assert third.delete("/topics/life/records", partition=2, before=2)["items"] == [
        {"partition": 2, "start_offset": 2}
    ]
    topic = third.get("/topics/life")
    last = topic["partitions"][2]
    assert (topic["records"], last["start_offset"], last["end_offset"]) == (3, 2, 5), topic
    assert sorted(last["replicas"]) == [1, 2, 3] and topic["size_bytes"] == last["size_bytes"] > 0
    first.patch("/topics/life/configs", configs={"retention.ms": None, "segment.ms": 600000})

    def sources():
        return {one["name"]: one["source"] for one in third.items("/topics/life/configs")}

    wait_for("the setting", lambda: sources()["segment.ms"] == "DYNAMIC_TOPIC_CONFIG")
    assert sources()["retention.ms"] == "DEFAULT_CONFIG"
    change = {"configs": {"retention.ms": "soon"}}
    assert first.error("PATCH", "/topics/life/configs", change) == (400, "INVALID_CONFIG")
    third.delete("/topics/life")
    wait_for("the deletion", lambda: first.send("GET", "/topics/life").status == 404)


def test_every_node_describes_the_whole_cluster():
    for api in apis():
        cluster = wait_for("health", lambda a=api: (one := a.get("/cluster"))["healthy"] and one)
        assert cluster["id"] == shared().cluster_id
        assert [(one["id"], one["state"]) for one in cluster["brokers"]] == [
            (node, "up") for node in (1, 2, 3)
        ]
        assert all(one["free_bytes"] > 0 for one in cluster["brokers"])
        assert sorted(one["id"] for one in api.get("/quorum")["nodes"]) == [1, 2, 3]
        settings = {one["name"]: one["value"] for one in api.items("/brokers/2/configs")}
        assert settings["node.id"] == "2"


def test_pages_have_each_topic_once():
    names = [f"page-{number:02}" for number in range(23)]
    with alone() as broker, Client(broker.port) as client:
        for name in ["other", *names]:
            client.create_topic(name, 1)
        api, found, query = Api(broker), [], {"search": "PAGE", "limit": 5, "details": True}
        while query.get("after", "") is not None:
            page = api.get("/topics", **query)
            assert page["total"] == 23 and len(page["items"]) == (5 if page["next"] else 3)
            found += [(one["name"], one["records"]) for one in page["items"]]
            query["after"] = page["next"]
        assert found == [(name, 0) for name in names]


def random_bytes(chance):
    pieces = (b"", b"\0", b'"\\', b"\xff", "é€😀".encode(), b"\xed\xa0\x80", chance.randbytes(9))
    return None if chance.random() < 0.15 else b"".join(chance.choices(pieces, k=3))


def encoded(name, data):
    return {name: None} if data is None else {name + "_base64": base64.b64encode(data).decode()}


def decoded(pair, name):
    if name + "_base64" in pair:
        return base64.b64decode(pair[name + "_base64"])
    return None if pair[name] is None else pair[name].encode()


def content(one):
    headers = [(decoded(pair, "key"), decoded(pair, "value")) for pair in one["headers"]]
    return decoded(one, "key"), decoded(one, "value"), headers, one["timestamp"]


def test_any_bytes_survive_a_write_a_read_and_a_copy():
    chance = random.Random(OPTIONS.seed)
    api = spread_topic("bytes")
    spread_topic("copy")

    def pair(key):
        return encoded("key", key) | encoded("value", random_bytes(chance))

    records = [
        pair(random_bytes(chance))
        | {"timestamp": EARLIER_MS + n, "headers": [pair(b"h\xc3\xa9") for _ in range(n % 3)]}
        for n in range(300)
    ]
    places = api.post("/topics/bytes/records", records=records)["items"]
    read = api.read_all("bytes", limit=37)
    by_place = {(one["partition"], one["offset"]): content(one) for one in read}
    assert len(read) == 300
    assert [by_place[at["partition"], at["offset"]] for at in places] == list(map(content, records))
    lines = api.send("GET", "/topics/bytes/records", format="jsonl", limit=1000)
    assert lines.getheader("Ottla-Remaining") == "0"
    api.post("/topics/copy/records", records=list(map(json.loads, lines.text.split("\n")[:-1])))
    assert {(o["partition"], o["offset"]): content(o) for o in api.read_all("copy")} == by_place


def test_kcat_and_the_api_read_each_other_and_agree_on_partitions():
    api = spread_topic("mixed")
    lines = [f"key{n}:from kcat" for n in range(12)]
    java = ("-X", "partitioner=murmur2_random")
    kcat(shared().bootstrap, "-P", "-t", "mixed", "-K:", "-z", "zstd", *java, lines=lines)
    theirs = {one["key"]: one["partition"] for one in api.read_all("mixed")}
    assert len(theirs) == 12 and set(theirs.values()) == {0, 1, 2}
    records = [{"key": key, "value": {"from": "api"}} for key in theirs]
    ours = api.post("/topics/mixed/records", records=records)["items"]
    assert [one["partition"] for one in ours] == list(theirs.values())
    output = kcat(shared().bootstrap, "-C", "-t", "mixed", "-e", "-q")
    assert str(output).count('{"from":"api"}') == 12, output


def test_numbers_in_a_json_value_keep_their_digits():
    api = spread_topic("numbers")
    texts = ['{"price":19.99,"x":0.1,"id":9007199254740993}', "[0.30000000000000004]"]
    api.post("/topics/numbers/records", records=[{"value": json.loads(one)} for one in texts])
    assert values(api.read_all("numbers")) == texts


def test_a_read_starts_anywhere_and_a_tail_waits():
    api = spread_topic("start")
    path = "/topics/start/records"
    records = [{"partition": 1, "value": str(n), "timestamp": EARLIER_MS + n} for n in range(10)]
    api.post(path, records=records)
    assert values(api.items(path, last=2)) == ["8", "9"]
    assert values(api.items(path, offset=3, limit=2)) == ["3", "4"]
    assert values(api.items(path, timestamp=EARLIER_MS + 7)) == ["7", "8", "9"]
    assert api.items(path, timestamp=EARLIER_MS + 10) == api.items(path, partition="0,2") == []
    window = api.get(path, last=2, until="1:5")
    assert (values(window["items"]), window["remaining"]) == (["3", "4"], 0)
    cursor = api.get(path, last=0)["next"]
    with closing(api.connect()) as tail:
        tail.request("GET", f"/api/v1{path}?wait_ms=5000&cursor={cursor}")
        api.post(path, records=[{"partition": 2, "value": "late"}])
        assert values(json.load(tail.getresponse())["items"]) == ["late"]


def test_a_search_finds_keys_headers_text_and_json_fields():
    api = spread_topic("search")
    records = [
        {
            "key": f"k{n}",
            "value": {"n": n, "tenth": n / 10, "items": [{"sku": f"s{n % 1000}"}]},
            "headers": [{"key": "trace", "value": f"t-{n}-"}] if n % 500 == 7 else [],
        }
        for n in range(3000)
    ]
    api.post("/topics/search/records", records=[*records, {"value": '{"n": 5'}, {"value": None}])
    api.post("/topics/search/records", records=[{"value": '{"n": -1, "n\\u0061me": "\\u00e9"}'}])

    def found(**query):
        return sorted(json.loads(one)["n"] for one in values(api.read_all("search", **query)))

    assert found(key="k12") == [12]
    assert (
        found(contains='"s999"') == found(field="items.0.sku", equals="s999") == [999, 1999, 2999]
    )
    assert found(field="n", equals="5") == found(field="tenth", equals="0.50") == [5]
    assert found(field="tenth", equals="0.1") == [1]
    assert found(field="name", equals="é") == [-1]
    assert found(header="trace", limit=2) == list(range(7, 3000, 500))
    assert found(header="trace", header_value="t-507-") == found(contains="t-507-") == [507]
    assert found(field="items.1") == found(key="k12", header="trace") == []


def test_a_field_search_agrees_with_a_json_parser():
    chance = random.Random(OPTIONS.seed)
    names = ["a", "aa", "é", 'q"', "s/", "a:"]
    leaves = [0, 5, 55, True, None, 0.5, "5", "", "a", " a", "é", 'q"', "s/", "l\n", ["a"]]
    api = spread_topic("fields")

    def pairs(make):
        return {name: make() for name in chance.sample(names, 3)}

    documents = [pairs(lambda: pairs(lambda: chance.choice(leaves))) for _ in range(300)]
    texts = [
        json.dumps(one, ensure_ascii=n % 2 == 0, separators=(",", chance.choice([":", " :\n\t"])))
        for n, one in enumerate(documents)
    ]
    texts = [one.replace("/", "\\/") if n % 3 == 0 else one for n, one in enumerate(texts)]
    api.post("/topics/fields/records", records=[{"value": one} for one in texts])

    def spelled(leaf):
        return leaf if isinstance(leaf, str) else json.dumps(leaf)

    for _ in range(60):
        outer, inner = chance.choices(names, k=2)
        wanted = spelled(chance.choice(leaves[:-1]))
        found = values(api.read_all("fields", field=f"{outer}.{inner}", equals=wanted))
        assert found == [
            text
            for text, one in zip(texts, documents, strict=True)
            if inner in one.get(outer, {}) and spelled(one[outer][inner]) == wanted
        ], (outer, inner, wanted)
    assert api.error("GET", "/topics/fields/records", field="a.a", equals='["a"]')[0] == 400


def test_a_search_finds_text_that_json_has_escaped():
    api = spread_topic("escaped")
    names = ["Ann Müller", "a/b", 'say "hi"', "🦦 otter", "C:\\new", "x" * 1021 + "Müßig"]
    api.post("/topics/escaped/records", records=[{"value": "C:\\table"}])
    texts = [json.dumps({"name": one}).replace("/", "\\/") for one in names]
    api.post("/topics/escaped/records", records=[{"value": one} for one in texts])
    for name, text in zip(names, texts, strict=True):
        assert values(api.read_all("escaped", contains=name[-7:])) == [text], name
    assert values(api.read_all("escaped", contains="MÜLLER", ignore_case="true")) == texts[:1]
    assert values(api.read_all("escaped", contains="u00fcller")) == texts[:1]
    assert not api.read_all("escaped", contains="C:\t") + api.read_all("escaped", contains=":\n")


def test_where_compares_fields():
    api = spread_topic("where")
    orders = [
        {"n": 0, "total": 9.5, "state": "open", "items": [{"sku": "lamp"}, {"sku": "Stühl"}]},
        {"n": 1, "total": 100, "state": "paid", "items": [{"sku": "desk"}], "day": "2026-03-01"},
        {"n": 2, "total": "250.00", "state": None, "items": [], "a.b c": True},
        {"n": 3, "total": 2**63 - 1, "state": "10", "day": "2025-12-31"},
    ]
    texts = [*map(json.dumps, orders), '{"n": 9, "total": 1000', "text", None]
    api.post("/topics/where/records", records=[{"value": one} for one in texts])

    def found(where, **query):
        return sorted(
            json.loads(one)["n"] for one in values(api.read_all("where", where=where, **query))
        )

    for where, expected in {
        "total > 100": [2, 3],
        "total>=1e2 and total<=250": [1, 2],
        f"total > {2**63 - 2}": [3],
        "total != 100": [0, 2, 3],
        'total = "100"': [],
        "state = open or state = paid and total < 50": [0],
        "(state = open OR state = paid) and total > 50": [1],
        "state = null": [2],
        "state < 11": [3],
        "day >= 2026-01-01": [1],
        "day exists": [1, 3],
        "items.*.sku = Stühl": [0],
        'items.0.sku = "St\\u00fchl"': [],
        "items.*.sku contains s": [1],
        "* = paid": [1],
        "state = 'open'": [0],
        "state in ('open', paid) and not total > 50": [0],
        "not day exists": [0, 2],
        '"a.b c" = true': [2],
    }.items():
        assert found(where) == expected, where
    assert found("items.*.sku = STÜHL or state contains AI", ignore_case="true") == [0, 1]
    for where, part in {
        "": "a field at its end",
        "total 5": "contains exists before: 5",
        'state = "open': 'double quotes before: "open',
        "items[0].sku = lamp": "a field before: items[0]",
        "(n = 1": '")" at its end',
        "n = 1 n = 2": '"and" or "or" before: n = 2',
        "(" * 5000: "more than 32 terms",
    }.items():
        assert api.error("GET", "/topics/where/records", where=where)[0] == 400
        assert part in api.message, api.message


def test_csv_has_no_formula():
    api = spread_topic("csv")
    texts = ["=1+1", "+A1", "-1+1", "@a", "\t=1", "\r=1", " =1", 'a,"b"\n=c', "plain", "-12.5"]
    api.post("/topics/csv/records", records=[{"key": t, "value": t, "partition": 0} for t in texts])
    response = api.send("GET", "/topics/csv/records", format="csv")
    rows = list(csv.DictReader(io.StringIO(response.text, newline="")))
    wanted = ["'" + text for text in texts[:-3]] + texts[-3:]
    assert [row["key"] for row in rows] == [row["value"] for row in rows] == wanted


def test_a_groups_lag_is_shown_and_its_offsets_are_reset():
    api = spread_topic("work")
    name = "a/b ?#%<i>"
    path = "/groups/" + quoted(name)
    api.post("/topics/work/records", records=[{"partition": n % 3, "value": n} for n in range(9)])
    assert api.error("GET", path) == (404, "GROUP_ID_NOT_FOUND")
    assert api.error("POST", path + "/reset", {"to": "earliest"}) == INVALID
    api.post(path + "/reset", to="offset", value=1, topics=["work"])
    preview = api.post(path + "/reset", to="latest", partition=2, dry_run=True)["items"]
    assert preview == [{"topic": "work", "partition": 2, "old_offset": 1, "new_offset": 3}]
    for other in apis():
        assert [(one["offset"], one["lag"]) for one in other.get(path)["offsets"]] == [(1, 2)] * 3
        (listed,) = other.items("/groups", search="<i>", details=True)
        assert (listed["id"], listed["members"], listed["lag"]) == (name, 0, 6)
    spread_topic("idle")
    api.post(path + "/reset", to="latest", topics=["idle"], partition=0)
    for topic, lag in (("work", 6), ("idle", 0)):
        assert [(o["id"], o["lag"]) for o in api.items(f"/topics/{topic}/groups")] == [(name, lag)]
    with shared().connect(api.get(path)["coordinator"]) as client:
        joined = join(client, name)
        assert [one["id"] for one in api.get(path)["members"]] == [joined["memberId"]]
        assert api.error("POST", path + "/reset", {"to": "latest"}) == (409, "NON_EMPTY_GROUP")
        assert api.error("DELETE", path) == (409, "NON_EMPTY_GROUP")
        client.call("LeaveGroup", 1, groupId=name, memberId=joined["memberId"])
    api.delete(path)
    assert api.items("/groups", search="<i>") == []


def join(client, group):
    """Joins as a consumer that only waits; returns the JoinGroup response."""
    fields = {"groupId": group, "sessionTimeoutMs": 600000, "rebalanceTimeoutMs": 600000}
    protocols = [{"name": "any", "metadata": b""}]
    return client.call("JoinGroup", 3, **fields, protocolType="consumer", protocols=protocols)


def test_a_hostile_assignment_is_left_out_and_odd_group_ids_are_paged():
    def topic(name, count):
        numbers = struct.pack(f">{count + 1}i", count, *range(count))
        return struct.pack(">h", len(name)) + name + numbers

    topics = (topic(b"n" * 250, 2), topic(b"many", 100001), topic(b"t", 1))
    assignment = struct.pack(">hi", 0, len(topics)) + b"".join(topics) + struct.pack(">i", -1)
    with alone() as broker, Client(broker.port) as client:
        api = Api(broker)
        api.post("/topics", name="t")
        for name in ("%FEa", "%FEb", "%25FE"):
            api.post(f"/groups/{name}/reset", to="latest", topics=["t"])
        wait_for("the coordinator", lambda: api.send("GET", "/groups/g").status == 404)
        joined = join(client, "g")
        member = {"memberId": joined["memberId"]}
        fields = {"groupId": "g", "generationId": joined["generationId"], **member}
        client.call("SyncGroup", 1, **fields, assignments=[{**member, "assignment": assignment}])
        assert api.get("/groups/g")["members"][0]["partitions"] == [{"topic": "t", "partition": 0}]
        assert api.get("/groups/g")["complete"] is False
        found, query = [], {"limit": 1}
        while query.get("after", "") is not None and len(found) < 9:
            page = api.get("/groups", **query)
            found.append(page["items"][0]["id"])
            query["after"] = page["next"]
        assert found == ["%FE", "g", "\ufffda", "\ufffdb"]


def test_an_open_transaction_is_listed_hidden_and_aborted():
    with alone() as broker, Client(broker.port) as client:
        api, path = Api(broker), "/topics/t/records"
        client.create_topic("t", 1)
        TransactionalProducer(client, "stuck").send("t", 0, [b"pending"])
        api.post(path, records=[{"value": "behind"}])
        assert api.items("/transactions", open=True, details=True) == [
            api.get("/transactions/stuck")
        ]
        assert api.get("/transactions/stuck")["partitions"] == [{"topic": "t", "partition": 0}]
        assert api.read_all("t") == []
        assert values(api.read_all("t", isolation="read_uncommitted")) == ["pending", "behind"]
        assert api.error("POST", "/transactions/none/abort") == (404, "TRANSACTIONAL_ID_NOT_FOUND")
        api.post("/transactions/stuck/abort")
        assert values(wait_for("the abort", lambda: api.read_all("t"))) == ["behind"]
        assert api.items("/transactions", open=True) == []


def test_bad_requests_get_one_error_shape_and_write_nothing():
    api = spread_topic("bad")
    path = "/topics/bad/records"
    good = {"value": "v"}
    for body, words in (
        (b"{", "not valid JSON"),
        (b"[]", "must be a JSON object"),
        (b'{"records":[],"records":[]}', "duplicate"),
        ({"records": []}, "1 to 10000"),
        ({"records": [good] * 10001}, "1 to 10000"),
        ({"records": [good, 7]}, "object is expected"),
        ({"records": [good, {"vaule": 1}]}, "vaule"),
        ({"records": [good, {"value_base64": "!"}]}, "base64"),
        ({"records": [good], "acks": 0}, "acks"),
    ):
        assert api.error("POST", path, body) == INVALID and words in api.message, api.message
    assert api.error("POST", path, {"records": [good, {"partition": 3}]}) == NO_TOPIC
    for query in ({"limt": 1}, {"limit": 0}, {"cursor": "0:x"}, {"last": 1, "offset": 1}):
        assert api.error("GET", path, **query) == INVALID, query
    assert api.error("GET", path + "?key=%00") == api.error("GET", path + "?key=a&key=b") == INVALID
    twice = {"partitions": [{"topic": "bad", "partition": 0, "replicas": [2]}] * 2}
    assert api.error("POST", "/reassignments", twice) == INVALID and "twice" in api.message
    assert api.error("DELETE", path) == INVALID and "before" in api.message
    assert api.error("POST", "/topics/none/records", {"records": [good]}) == NO_TOPIC
    assert api.error("GET", "/nothing") == api.error("GET", "") == (404, "NOT_FOUND")
    assert api.error("PUT", path) == (405, "METHOD_NOT_ALLOWED")
    assert api.send("PUT", path).getheader("Allow") == "GET, POST, DELETE"
    assert api.read_all("bad") == [] and api.items("/topics", search="none") == []


def test_a_partly_failed_write_names_each_record():
    with alone() as broker:
        api = Api(broker)
        api.post("/topics", name="t", partitions=2, configs={"max.message.bytes": 1000})
        small, large = {"partition": 0, "value": "v"}, {"partition": 1, "value": "v" * 2000}
        response = api.send("POST", "/topics/t/records", {"records": [small, large]})
        written, failed = json.loads(response.text)["items"]
        assert (response.status, written) == (207, {"partition": 0, "offset": 0})
        assert (failed["offset"], failed["error"]["code"]) == (None, "MESSAGE_TOO_LARGE")
        assert api.error("POST", "/topics/t/records", {"records": [large]})[0] == 413


def test_a_response_and_a_batch_are_bounded():
    with alone() as broker, Client(broker.port) as client:
        api = Api(broker)
        client.create_topic("t", 1)
        for _ in range(12):
            assert client.produce("t", 0, batch([b"v" * 500000]))[0] == NONE
        page = api.get("/topics/t/records")
        assert (len(page["items"]), page["remaining"]) == (9, 3)
        bomb = gzip.compress(record(0, bytes(15 << 20)))
        assert client.produce("t", 0, batch([b""], codec="gzip", records=bomb))[0] == NONE
        assert api.error("GET", "/topics/t/records", last=1) == (413, "MESSAGE_TOO_LARGE")
        assert "offset 12" in api.message and "8 MiB" in api.message
        large = gzip.compress(record(0, b"small") + record(1, bytes(2 << 20)))
        assert client.produce("t", 0, batch([b"", b""], codec="gzip", records=large))[0] == NONE
        page = api.get("/topics/t/records", offset=13)
        assert (values(page["items"]), page["remaining"]) == (["small"], 1)
        assert api.error("GET", "/topics/t/records", cursor=page["next"])[0] == 413


@cases.tag("realtime")
def test_responses_that_are_not_read_are_bounded():
    with alone() as broker, Client(broker.port) as client, ExitStack() as idle:
        api = Api(broker)
        client.create_topic("t", 1)
        for size in (600000, 1000000):
            assert client.produce("t", 0, batch([bytes(size)]))[0] == NONE
        statuses = []
        while 503 not in statuses and len(statuses) < 20:
            connection = idle.enter_context(closing(api.connect()))
            connection.request("GET", "/api/v1/topics/t/records")
            statuses.append(connection.getresponse().status)
        assert statuses[:7] == [200] * 7 and statuses[-1] == 503, statuses
        assert api.get("/topics")["total"] == 1


def test_concurrent_writes_each_happen_once():
    spread_topic("crowd")

    def write(number):
        records = [{"partition": number % 3, "value": str(number)}]
        apis()[number % 2].post("/topics/crowd/records", records=records)

    with ThreadPoolExecutor(30) as pool:
        list(pool.map(write, range(300)))
    assert sorted(map(int, values(apis()[2].read_all("crowd")))) == list(range(300))


def test_requests_go_on_when_another_node_dies_and_returns():
    with Deployment() as cluster:
        cluster.create_on("t", [3, 1, 2], [3, 2, 1])
        cluster.create_on("lonely", [3])
        api = Api(cluster[1])
        api.post("/topics/lonely/records", records=[{"value": "before"}])
        cluster.kill(3)
        cluster.wait_leader("t", 0, other_than=3)
        api.post("/topics/t/records", records=[{"partition": 0, "value": "during"}])
        state = api.get("/cluster")
        assert not state["healthy"] and state["brokers"][2]["state"] != "up", state
        assert api.items("/topics", search="lonely", details=True)[0]["records"] is None
        cluster.start(3)
        cluster.wait_led("lonely", 1)
        api.post("/topics/lonely/records", records=[{"value": "after"}])
        assert values(api.read_all("lonely")) == ["before", "after"]


def test_a_node_stops_cleanly_with_requests_in_flight():
    with alone() as broker:
        api = Api(broker)
        api.post("/topics", name="t")
        tails = [api.connect() for _ in range(20)]
        for tail in tails:
            tail.request("GET", "/api/v1/topics/t/records?wait_ms=5000")
        for tail in tails[::2]:
            tail.close()
        assert metrics.get(broker, "/health/ready")[0] == 200
        broker.stop()
        assert "Shutdown complete." in broker.log_tail()


OPTIONS = None
if __name__ == "__main__":
    cases.main("cluster", globals())
