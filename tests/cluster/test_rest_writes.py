#!/usr/bin/env python3
"""A record that the REST Proxy or the HTTP API accepts is stored once, whatever its body's size and
pace, and within its user's login and quota."""

import itertools
import json
import os
import random
import socket
import statistics
import subprocess
import sys
import time
from base64 import b64encode
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing
from http.client import HTTPResponse

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
import kafka_peer
import metrics
from client import Client, wait_for
from cluster import Cluster
from http_api import Api
from kcat import kcat
from ottla import BINARY, Broker, free_port
from rest_proxy import PROPERTIES, Proxy, Standalone, add_to, in_broker, media_type
from sasl import password_of, plain_users

OPTIONS = None
MIB = 1 << 20
CHUNKED = "Transfer-Encoding: chunked"
# Each pattern with a text that has it, and one that does not.
PATTERNS = {
    r"^[\w-\.]+@([\w-]+\.)+[\w-]{2,4}$": ("a.b@example.com", "a b@example.com"),
    r"^[\u0020-\uD7FF\uD800\uDC00-\uDBFF\uDFFF]*$": ("a\U0001f600", "\ue000"),
    r"^\p{Alnum}+$": ("a1", "\xe9"),
    r"^\p{IsLatin}+$": ("\xe9", "\u0416"),
    r"^[a-z&&[^b]]+$": ("ac", "ab"),
}


def stored(broker, topic, layout="%s"):
    return kcat(
        broker.bootstrap, "-Ceq", "-t", topic, "-f", layout + "\n", "-X", "fetch.wait.max.ms=10"
    )


def body_of(values):
    return json.dumps({"records": [{"value": one} for one in values]}).encode()


def line_of(value):
    return json.dumps({"value": {"type": "JSON", "data": value}}).encode()


def chunk(data):
    return b"%x\r\n%b\r\n" % (len(data), data)


def head_of(path, *headers):
    kind = "application/json" if path.startswith("/v3") else media_type("json")
    lines = [f"POST {path} HTTP/1.1", "Host: 127.0.0.1", f"Content-Type: {kind}", *headers]
    return "\r\n".join([*lines, "", ""]).encode()


def begin(port, path, *headers):
    connection = socket.create_connection(("127.0.0.1", port), 60)
    connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    connection.sendall(head_of(path, *headers))
    return connection


def response_of(connection):
    response = HTTPResponse(connection)
    response.begin()
    return response


def result_of(connection):
    """(status, the JSON values of its lines)"""
    with closing(response_of(connection)) as response:
        return response.status, [json.loads(line) for line in response.read().splitlines()]


def test_batches_fit_the_topic_and_a_bad_record_fails_alone():
    source = random.Random(OPTIONS.seed)
    with (
        in_broker({PROPERTIES: "producer.compression.type=lz4"}) as (broker, proxy),
        Client(broker.port) as client,
    ):
        client.create_topic("t", 1, max_message_bytes=5000, cleanup_policy="compact")
        records = [{"key": n, "value": source.randbytes(100).hex()} for n in range(500)]
        too_large, keyless = source.sample(range(500), 3), source.sample(range(500), 3)
        for n in too_large:
            records[n]["value"] = source.randbytes(6000).hex()
        for n in keyless:
            del records[n]["key"]
        good = [n for n in range(500) if n not in too_large + keyless]
        results = proxy.call("POST", "/topics/t", {"records": records}, "json")["offsets"]
        assert [results[n]["offset"] for n in good] == list(range(len(good)))
        assert {results[n]["error_code"] for n in too_large + keyless} == {50002}
        assert stored(broker, "t", "%k") == [str(n) for n in good]
        status, (only_bad,) = proxy.send("POST", "/topics/t", body_of([1]), "json")
        assert (status, only_bad["error_code"]) == (500, 50002), only_bad
        many = [{"key": str(n), "value": "x" * 100} for n in range(200)]
        items = Api(broker).call("POST", "/topics/t/records", {"records": many})["items"]
        assert [one["offset"] - len(good) for one in items] == list(range(200))


def test_callers_share_a_producer_id():
    with in_broker() as (broker, proxy), Client(broker.port) as client:
        for n in range(20):
            Proxy(proxy.port, source=f"127.0.0.{n + 1}").produce("t", n)
        asked = [{"name": "t", "partitionIndexes": [0]}]
        (topic,) = client.call("DescribeProducers", 0, topics=asked)["topics"]
        assert len(topic["partitions"][0]["activeProducers"]) == 1
        assert stored(broker, "t") == [str(n) for n in range(20)]


def test_a_cluster_that_cannot_take_a_record_gives_503():
    cluster = Cluster(3, {PROPERTIES: "producer.delivery.timeout.ms=300"})
    proxy, *_ = [add_to(cluster[node]) for node in cluster]
    with cluster:
        cluster.wait_brokers(3)
        cluster.create_on("t", [1], [2])
        path = proxy.wait().cluster() + "/topics/t/records"
        cluster.kill(2)
        records = [{"partition": n, "value": n} for n in range(2)]
        status, (result,) = proxy.send("POST", "/topics/t", {"records": records}, "json")
        written, failed = result["offsets"]
        assert (status, result["error_code"], failed["error_code"]) == (503, 50003, 50003)
        assert written["offset"] == 0 and "is not stored" in failed["error"], result
        status, (line,) = proxy.send("POST", path, {"partition_id": 1})
        assert (status, line["error_code"]) == (503, 50003)


@cases.tag("ci", "impatient")
def test_a_write_without_a_response_is_repeated_and_stored_once():
    cluster = Cluster(3, {"replica.lag.time.max.ms": 60000})
    add_to(cluster[1])
    with cluster, Standalone(cluster[1].bootstrap) as process, ThreadPoolExecutor(1) as pool:
        cluster.wait_brokers(3)
        cluster.create_on("t", [2, 3, 1])
        process.api.produce("t", 0)
        cluster.pause(3)
        cluster.pause(1)
        writing = pool.submit(process.api.produce, "t", 1, 2)
        time.sleep(7)  # beyond the timeout of its first attempt, which is in the leader's log
        cluster.resume(3)
        cluster.resume(1)
        assert [one["offset"] for one in writing.result()["offsets"]] == [1, 2]
        assert stored(cluster[1], "t") == ["0", "1", "2"]


def test_records_without_a_key_change_their_partition_after_each_batch_size():
    with in_broker({"num.partitions": 12}) as (_, proxy):
        values = ["x" * 1000] * 1700
        _, lines = proxy.send(
            "POST", proxy.cluster() + "/topics/t/records", b"".join(map(line_of, values))
        )
        of_v2 = [one["partition"] for one in proxy.produce("t", *values)["offsets"]]
        for partitions in ([one["partition_id"] for one in lines], of_v2):
            assert len(set(partitions)) > 6
            assert all(len(set(partitions[at : at + 17])) == 1 for at in range(0, 1700, 17))


def test_the_idle_time_of_connections_is_set():
    """The defaults would keep both connections for 30 s."""
    settings = {PROPERTIES: "idle.timeout.ms=1000", "ottla.http.idle.timeout.ms": 1000}
    with in_broker(settings) as (broker, proxy):
        for port, path in ((proxy.port, "/topics"), (metrics.address(broker)[1], "/health/live")):
            with socket.create_connection(("127.0.0.1", port), 20) as connection:
                connection.sendall(f"GET {path} HTTP/1.1\r\nHost: localhost\r\n\r\n".encode())
                assert connection.makefile("rb").read().startswith(b"HTTP/1.1 200")


@cases.tag("ci")
def test_a_linear_pattern_takes_a_text_of_any_allowed_size():
    def send(pattern, text):
        schema = json.dumps({"type": "string", "pattern": pattern})
        body = {"value_schema": schema, "records": [{"value": text}]}
        status, (result,) = proxy.send(
            "POST", f"/topics/t{os.urandom(4).hex()}", body, "jsonschema"
        )
        return "limit" if "steps" in result.get("message", "") else status == 200

    with in_broker() as (_, proxy):
        for pattern, unit in {
            r"^(?:[A-Za-z0-9+/]{4})*(?:[A-Za-z0-9+/]{2}==|[A-Za-z0-9+/]{3}=)?$": "QUJD",
            r"^(a|b|c|d|e|f|g|h|i|j)*$": "jjjj",
            r"^(?:(?!!).)*$": "\xe9ab",
            r"^(\w+,)*$": "abc,",
        }.items():
            for count in (10_000, 250_000):
                assert send(pattern, unit * count) is True, pattern
                assert send(pattern, unit * count + "!") is False, pattern
        for pattern in (r"^(?:(?=.*x).)*$", r"^(?:(a)\1)*x$", r"^(?:(?>a|aa)a)*x$"):
            assert send(pattern, "a" * 100_000 + "x") == "limit", pattern


def test_json_schemas_take_javas_patterns_and_confluents_defaults():
    def passes(schema, value):
        body = {"value_schema": json.dumps(schema), "records": [{"value": value}] * 2000}
        return proxy.send("POST", f"/topics/t{os.urandom(4).hex()}", body, "jsonschema")[0] == 200

    with in_broker() as (_, proxy):
        for pattern, (good, bad) in PATTERNS.items():
            schema = {"type": "string", "pattern": pattern}
            assert passes(schema, good) and not passes(schema, bad), pattern
        many = {f"^p{i}_[a-z]+$": {"type": "number"} for i in range(10)}
        assert passes({"patternProperties": many}, {f"p{i}_abc": 1 for i in range(10)})
        defaulted = {"properties": {"a": {"default": 1}}, "required": ["a"]}
        assert passes(defaulted, {})
        assert not passes(
            defaulted | {"$schema": "https://json-schema.org/draft/2020-12/schema"}, {}
        )


@cases.tag("ci")
def test_java_agrees_on_the_patterns_and_on_the_runs_of_a_partition():
    source = os.path.join(os.path.dirname(os.path.abspath(__file__)), "BesideTheProxy.java")
    lines = [f"{pattern}\t{text}" for pattern, texts in PATTERNS.items() for text in texts]
    with Broker({"num.partitions": 12}) as broker:
        command = kafka_peer.java_command(source, broker.bootstrap)
        done = subprocess.run(
            command, input="\n".join(lines), capture_output=True, encoding="utf-8"
        )
    matches, partitions = map(json.loads, done.stdout.splitlines())
    assert matches == [True, False] * len(PATTERNS), done
    runs = [len(list(run)) for _, run in itertools.groupby(partitions)]
    assert len(set(partitions)) > 6 and 15 <= statistics.median(runs) <= 34, runs


def test_a_large_body_is_stored_in_its_order():
    with in_broker() as (broker, proxy):
        values = [[n, "x" * 200] for n in range(25000)]
        body = body_of(values)
        with begin(proxy.port, "/topics/t", f"Content-Length: {len(body)}",
                   "Expect: 100-continue") as connection:  # fmt: skip
            assert connection.recv(100) == b"HTTP/1.1 100 Continue\r\n\r\n"
            connection.sendall(body)
            status, (result,) = result_of(connection)
        assert status == 200 and [one["offset"] for one in result["offsets"]] == list(range(25000))
        assert [json.loads(one) for one in stored(broker, "t")] == values
        assert proxy.error("POST", "/topics/u", body[:-3] + b"x]}", "json") == 400
        late_schema = {"records": [{"value": 7}] * 200000, "value_schema": '"int"'}
        assert len(proxy.call("POST", "/topics/a", late_schema, "avro")["offsets"]) == 200000
        assert set(stored(broker, "a")) == {"\0\0\0\0\1\x0e"}
        status, lines = proxy.send(
            "POST", proxy.cluster() + "/topics/v/records", b"".join(map(line_of, values))
        )
        assert status == 200 and [one["offset"] for one in lines] == list(range(25000))
        assert "u" not in proxy.get("/topics")


def test_a_body_above_the_limit_gets_json_at_once():
    with in_broker({PROPERTIES: "request.max.bytes=100000"}) as (broker, proxy):
        with begin(proxy.port, "/topics/t", "Content-Length: 100001") as connection:
            status, (error,) = result_of(connection)
            assert status == 413 and "request.max.bytes" in error["message"]
        assert proxy.error("POST", "/topics/t", bytes(20 * MIB), "json") == 413
        with begin(proxy.port, "/topics/t", CHUNKED) as connection:
            connection.sendall(chunk(bytes(100001)))
            assert result_of(connection)[0] == 413
        stream = b"".join(map(line_of, ["x" * 60000] * 3 + ["x" * 100000, 1]))
        status, lines = proxy.send("POST", proxy.cluster() + "/topics/t/records", stream)
        assert (status, [one["error_code"] for one in lines]) == (413, [200, 200, 200, 413])
        assert len(stored(broker, "t", "%o")) == 3
        assert Api(broker).error("POST", "/topics/t/records", bytes(20 * MIB))[0] == 413


def test_only_a_body_without_progress_is_cut():
    with in_broker({PROPERTIES: "idle.timeout.ms=2000"}) as (broker, proxy):
        body = body_of([1])
        with ExitStack() as stack:
            *silent, slow = [
                stack.enter_context(begin(proxy.port, "/topics/t", f"Content-Length: {len(body)}"))
                for _ in range(20)
            ]
            for byte in body:
                slow.sendall(bytes([byte]))
                time.sleep(3 / len(body))
            assert result_of(slow)[0] == 200
            assert {result_of(one)[0] for one in silent} == {408}
        assert stored(broker, "t") == ["1"]


def test_a_v3_stream_answers_each_record_as_it_comes():
    with in_broker() as (broker, proxy):
        path = proxy.cluster() + "/topics/t/records"
        with begin(proxy.port, path, CHUNKED) as connection:
            connection.sendall(chunk(line_of(0)))
            response = response_of(connection)
            assert json.loads(response.readline())["offset"] == 0
            connection.sendall(chunk(b'{"value": 5}' + line_of('}"\\')[:-4]))
            assert json.loads(response.readline())["error_code"] == 400
            assert stored(broker, "t") == ["0"]
            connection.sendall(chunk(line_of('}"\\')[-4:]))
            assert json.loads(response.readline())["offset"] == 1
            connection.sendall(chunk(b""))
            assert response.read() == b""
            connection.sendall(head_of(path, CHUNKED) + chunk(line_of(2)))
            response = response_of(connection)
            assert json.loads(response.readline())["offset"] == 2
            broker.stop()
            assert json.loads(response.read())["error_code"] == 503


def random_value(source, depth=0):
    if depth < 3 and source.random() < 0.5:
        items = [random_value(source, depth + 1) for _ in range(source.randrange(4))]
        return items if source.random() < 0.5 else {f'"{n}]': one for n, one in enumerate(items)}
    return source.choice([1, True, "".join(source.choices('\\"{}[],: é', k=source.randrange(6)))])


def test_any_framing_of_pipelined_requests_stores_the_same():
    source, expected, sent = random.Random(OPTIONS.seed), [], b""
    with in_broker() as (broker, proxy):
        paths = ["/topics/t", proxy.cluster() + "/topics/t/records"]
        for path in source.choices(paths, k=60):
            values = [random_value(source) for _ in range(source.randint(1, 5))]
            expected += values
            body = body_of(values) if path == paths[0] else b" \n".join(map(line_of, values))
            if source.random() < 0.5:
                sent += head_of(path, f"content-length:  {len(body)}") + body
                continue
            cuts = sorted({0, len(body), *source.choices(range(len(body)), k=4)})
            sent += head_of(path, CHUNKED)
            sent += b"".join(chunk(body[a:b]) for a, b in zip(cuts, cuts[1:], strict=False))
            sent += source.choice([chunk(b""), b"0;a=b\r\nTrailer: 1\r\n\r\n"])
        sent += b"GET / HTTP/1.1\r\nHost: 127.0.0.1\r\nConnection: close\r\n\r\n"
        with socket.create_connection(("127.0.0.1", proxy.port), 60) as connection:
            connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            while sent:
                size = source.choice([1, 7, 100, 3000])
                connection.sendall(sent[:size])
                sent = sent[size:]
            assert connection.makefile("rb").read().count(b"HTTP/1.1 200 ") == 61
        assert [json.loads(one) for one in stored(broker, "t")] == expected


def test_invalid_framing_gets_400_and_stores_nothing():
    body = body_of([1])
    with in_broker() as (_, proxy):
        for headers, data in (
            ([CHUNKED, f"Content-Length: {len(body)}"], chunk(body) + chunk(b"")),
            ([f"Content-Length: {len(body)}", "Content-Length: 0"], body),
            (["Content-Length: -5"], body),
            (["Content-Length: " + "9" * 30], body),
            (["Transfer-Encoding: gzip"], body),
            ([CHUNKED], b"x\r\n" + body),
            ([CHUNKED], b"f" * 17 + b"\r\n" + body),
            ([CHUNKED], chunk(body)[:-2] + b"more\r\n" + chunk(b"")),
            ([CHUNKED], chunk(body)),
            ([f"Content-Length: {len(body) + 1}"], body),
        ):
            with begin(proxy.port, "/topics/t", *headers) as connection:
                connection.sendall(data)
                connection.shutdown(socket.SHUT_WR)
                status, (error,) = result_of(connection)
                assert (status, error["error_code"]) == (400, 400), (headers, error)
        assert proxy.get("/topics") == []


def with_logins(*users):
    broker = Broker(
        {
            "sasl.enabled.mechanisms": "PLAIN,SCRAM-SHA-256,SCRAM-SHA-512",
            "sasl.jaas.config": plain_users(*users),
        }
    )
    port = free_port()
    broker.overrides["listeners"] = (
        f"PLAINTEXT://{broker.bootstrap},SASL_PLAINTEXT://127.0.0.1:{port}"
    )
    return broker, add_to(broker)


def configure(broker, user, *words):
    command = [BINARY, "kafka-configs", "--bootstrap-server", broker.bootstrap, "--alter"]
    subprocess.run([*command, "--user", user, *words], check=True, capture_output=True, timeout=60)


def login(proxy, user, password=None, source="127.0.0.1"):
    secret = f"{user}:{password or password_of(user)}".encode()
    return Proxy(proxy.port, {"Authorization": "Basic " + b64encode(secret).decode()}, source)


def test_a_remembered_password_ends_with_its_credential():
    broker, proxy = with_logins("admin")

    def status(password):
        return login(proxy, "shop", password).send("GET", "/")[0]

    with broker:
        login(proxy, "admin").wait()
        configure(broker, "shop", "--add-config", "SCRAM-SHA-512=[password=one]")
        assert [status(one) for one in ("one", "one", "two")] == [200, 200, 401]
        configure(broker, "shop", "--add-config", "SCRAM-SHA-512=[password=two]")
        assert [status(one) for one in ("one", "two", "two")] == [401, 200, 200]
        configure(broker, "shop", "--delete-config", "SCRAM-SHA-512")
        assert status("two") == 401


def test_a_quotas_delay_follows_the_user():
    others = [f"user{n}" for n in range(10)]
    broker, proxy = with_logins("app", *others)
    with broker, Client(broker.port) as client:
        client.create_topic("t", 1)
        configure(broker, "app", "--add-config", "producer_byte_rate=1000")
        app = login(proxy, "app").wait()
        with closing(app.begin("POST", "/topics/t", body_of(["x" * 500000] * 5), "json")):
            wait_for("all records", lambda: client.list_offset("t", 0)[2] == 5)
            wait_for("the delay", lambda: app.send("GET", "/brokers")[0] == 429)
            for user in others:
                login(proxy, user).produce("t", 1)
            elsewhere = login(proxy, "app", source="127.0.0.2")
            assert elsewhere.error("POST", "/topics/t", body_of([1]), "json") == 429


if __name__ == "__main__":
    cases.main("cluster", globals())
