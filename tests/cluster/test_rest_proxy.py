#!/usr/bin/env python3
"""The REST Proxy (docs/reference/http.md): records, consumer instances, v3, access and limits."""

import base64
import copy
import json
import os
import random
import re
import select
import socket
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing
from pathlib import Path

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import acls
import cases
import registry
from client import Client, batch, wait_for
from cluster import Cluster
from http_api import Api
from image_nodes import Stack
from kcat import kcat
from ottla import BINARY, TOP, Broker, free_port
from rest_proxy import LISTENER, PROPERTIES, Instance, Proxy, Standalone, add_to, in_broker
from sasl import password_of, plain_users

OPTIONS = None
USER = registry.record("User", name="string", age=(["null", "int"], None))
ADA = {"name": "Ada", "age": {"int": 36}}
NUMBERS = json.dumps({"properties": {"a": {"items": {"type": "integer"}}}})
T0 = {"topic": "t", "partition": 0}


def b64(data):
    return base64.b64encode(data).decode()


def stored(broker, topic, layout="%s"):
    return kcat(
        broker.bootstrap, "-Ceq", "-t", topic, "-f", layout + "\n", "-X", "fetch.wait.max.ms=10"
    )


def committed(broker, group):
    with Client(broker.port) as client:
        return client.committed(group, [("t", 0)])["t", 0][0]


def members(broker, group):
    with Client(broker.port) as client:
        return len(client.call("DescribeGroups", 0, groups=[group])["groups"][0]["members"])


def test_the_manuals_commands_work():
    pages = (Path(TOP, "docs", part, "http.md") for part in ("guide", "reference"))
    text = "".join(page.read_text() for page in pages)
    script = "".join(one for one in re.findall(r"```sh\n(.*?)```", text, re.S) if "curl" in one)
    with in_broker({PROPERTIES: "consumer.request.timeout.ms=30000,fetch.min.bytes=1"}) as (
        broker,
        proxy,
    ):
        script = script.replace("http://localhost:8082", proxy.url)
        output = subprocess.check_output(
            ["bash", "-ec", script], text=True, env={"PATH": os.defpath}
        )
        assert (
            '[{"topic":"orders","key":"a","value":{"total":12},"partition":0,"offset":0}]' in output
        )
        assert '"value_schema_id":1' in output, output
        assert stored(broker, "orders", "%k %s") == ['"a" {"total":12}', ' {"total":5}']


def test_records_are_stored_and_partitioned_as_by_java():
    with in_broker({"num.partitions": 5}) as (broker, proxy):
        keys = [f"key{i}" for i in range(20)]
        records = [{"key": b64(key.encode()), "value": "YQ"} for key in keys]
        result = proxy.call("POST", "/topics/t", {"records": records}, "binary")
        kcat(
            broker.bootstrap,
            "-P",
            "-t",
            "u",
            "-K:",
            "-X",
            "partitioner=murmur2",
            lines=[key + ":a" for key in keys],
        )
        reported = {
            f"{key} a {one['partition']} {one['offset']}"
            for key, one in zip(keys, result["offsets"], strict=True)
        }
        assert (
            reported
            == set(stored(broker, "t", "%k %s %p %o"))
            == set(stored(broker, "u", "%k %s %p %o"))
        )
        body = '{"records": [{"value": [1.10, 18446744073709551616, "é\\u0000"]}, {"key": 1}]}'
        proxy.call("POST", "/topics/j/partitions/3", body.encode(), "json")
        assert stored(broker, "j", "%p %K %s") == [
            '3 -1 [1.10,18446744073709551616,"é\\u0000"]',
            "3 1 ",
        ]
        assert proxy.get("/topics/j/partitions/3/offsets") == {
            "beginning_offset": 0,
            "end_offset": 2,
        }
        assert proxy.call(
            "GET", "/topics/j/partitions/3/records?offset=1&timeout=30000", None, "json"
        ) == [{"topic": "j", "key": 1, "value": None, "partition": 3, "offset": 1}]
        (node,) = proxy.get("/brokers")["brokers"]
        topic = proxy.get("/topics/j")
        assert proxy.get("/topics") == ["j", "t", "u"]
        assert topic["configs"]["cleanup.policy"] == "delete"
        assert topic["partitions"] == proxy.get("/topics/j/partitions")
        assert proxy.get("/topics/j/partitions/4") == {
            "partition": 4,
            "leader": node,
            "replicas": [{"broker": node, "leader": True, "in_sync": True}],
        }
        assert proxy.error("GET", "/topics/none") == 40401
        assert proxy.error("GET", "/topics/j/partitions/5") == 40402


def test_a_bad_record_writes_and_registers_nothing():
    with in_broker() as (broker, proxy), Client(broker.port) as client:
        for form, bad, more, code, cause in (
            ("binary", {"value": "no base64"}, {}, 400, "records[1].value"),
            ("json", {"headers": []}, {}, 422, '"headers" is unknown'),
            ("json", {}, {"value_schema": USER}, 422, "Content-Type"),
            ("xml", {}, {}, 415, "Content-Type"),
            ("jsonschema", {"value": {"a": [1, "x"]}}, {"value_schema": NUMBERS}, 400, "#/a/1"),
            ("avro", {"value": {"name": 1}}, {"value_schema": USER}, 400, "'name'"),
            ("avro", {"key": 1}, {"value_schema": USER}, 42201, "key_schema"),
            ("avro", {"value": 1}, {}, 42202, "value_schema"),
            ("avro", {}, {"value_schema_id": 7}, 42205, "not found"),
            ("protobuf", {}, {"value_schema": USER}, 42205, "Invalid value schema"),
        ):
            assert proxy.error("POST", "/topics/t", {"records": [{}, bad]} | more, form) == code
            assert cause in proxy.message, proxy.message
        assert proxy.error("POST", "/topics/t", b'{"records": [{}', "json") == 400
        assert proxy.error("POST", "/topics/t", {"records": []}, "json") == 422
        assert proxy.get("/topics") == []
        client.create_topic("t", 2, max_message_bytes=500)
        assert proxy.error("POST", "/topics/t", {"records": [{}, {"partition": 2}]}) == 40402
        records = [{"partition": 0, "value": "x" * 500}, {"partition": 1, "value": 1}]
        result = proxy.call("POST", "/topics/t", {"records": records}, "json")["offsets"]
        assert [(one["offset"], one["error_code"]) for one in result] == [(None, 50002), (0, None)]
        assert stored(broker, "t") == ["1"]


def test_commits_and_seeks_follow_the_delivered_records():
    with in_broker() as (broker, proxy):
        proxy.produce("t", *range(10, 20))
        reader = Instance(proxy, "g", name='a/"b', auto_commit_enable="false")
        assert proxy.error("POST", "/consumers/g", {"name": 'a/"b'}) == 40902
        assert proxy.error("POST", "/consumers/g", {"auto.offset.reset": "x"}) == 42204
        assert reader.error("GET", "/records") == 40903
        reader.post("/subscription", topics=["t"])
        assert reader.error("POST", "/assignments", partitions=[T0]) == 40903
        assert proxy.error("GET", reader.path + "/records", None, "avro") == 40601
        assert proxy.send("HEAD", reader.path + "/records")[0] == 405
        assert reader.values(1, "max_bytes=1") == [10]
        assert reader.values(2, "max_bytes=5") == [11, 12]
        assert reader.post("/offsets") == [] and committed(broker, "g") == 3
        reader.post("/offsets", offsets=[T0 | {"offset": 6, "metadata": "m"}, T0 | {"offset": 4}])
        found = proxy.call(
            "GET", reader.path + "/offsets", {"partitions": [T0, T0 | {"topic": "other"}]}
        )
        assert found == {"offsets": [T0 | {"offset": 7, "metadata": "m"}]}
        reader.post("/positions", offsets=[T0 | {"offset": 8}])
        wrong = [T0 | {"offset": 0}, T0 | {"partition": 1, "offset": 0}]
        assert reader.error("POST", "/positions", offsets=wrong) == 40903
        assert reader.values(2) == [18, 19] and reader.read("timeout=1") == []
        proxy.produce("t", 20)  # the Fetch that is still in flight gets this one
        reader.post("/positions/beginning", partitions=[T0])
        assert reader.values(1, "max_bytes=1") == [10]
        reader.post("/positions/end", partitions=[T0])
        proxy.produce("t", 21)
        assert reader.values(1) == [21]
        reader.post("/positions", timestamps=[T0 | {"timestamp": "2001-01-01T00:00:00Z"}])
        assert reader.values(1, "max_bytes=1") == [10]
        reader.delete()
        assert reader.error("GET", "/records") == 40403 and members(broker, "g") == 0
        manual = Instance(proxy, "g")
        manual.post("/assignments", partitions=[T0])
        assert manual.values(1, "max_bytes=1") == [17] and members(broker, "g") == 0
        manual.delete()
        assert committed(broker, "g") == 8


def test_an_unreadable_record_is_named_and_not_skipped():
    with in_broker() as (broker, proxy):
        large = "x" * 300000
        kcat(broker.bootstrap, "-P", "-t", "t", "-z", "gzip", lines=["1", "text", f'"{large}"'])
        reader = Instance(proxy, "g", "t")
        assert reader.values(1) == [1]
        for _ in range(2):
            assert reader.error("GET", "/records") == 50002
            assert "value at offset 1 of t-0" in proxy.message
        reader.post("/positions", offsets=[T0 | {"offset": 2}])
        assert reader.values(1) == [large]


def test_a_read_whose_client_has_gone_loses_nothing():
    with in_broker({PROPERTIES: "consumer.auto.commit.interval.ms=0"}) as (broker, proxy):
        proxy.produce("t", 1, 2)
        reader = Instance(proxy, "g", "t", fetch_min_bytes=1000)
        with closing(proxy.begin("GET", reader.path + "/records")) as connection:
            wait_for("the read's join", lambda: members(broker, "g") == 1)
            proxy.produce("t", 3)
            connection.sock.shutdown(socket.SHUT_WR)
            assert connection.getresponse().read() == b"[]"
        assert committed(broker, "g") <= 0 and reader.values(3, "max_bytes=3") == [1, 2, 3]


def test_idle_instances_rebalance_and_commit_at_shutdown():
    quick = "consumer.heartbeat.interval.ms=50,consumer.metadata.max.age.ms=50"
    quick += ",consumer.auto.commit.interval.ms=600000"
    with in_broker({PROPERTIES: quick, "num.partitions": 3}) as (broker, proxy):
        proxy.produce("t/partitions/0", 1)
        readers = [Instance(proxy, "g", "t") for _ in range(3)]
        assert readers[0].values(1) == [1]
        assert [one.read("timeout=1") for one in readers[1:]] == [[], []]
        wait_for(
            "a partition for each",
            lambda: sorted(map(Instance.assigned, readers)) == [[0], [1], [2]],
        )
        readers.pop().delete()
        proxy.call("DELETE", readers.pop().path + "/subscription")
        (reader,) = readers
        reader.post("/subscription", topic_pattern=r"[s-u&&[^su]]|new\p{Digit}")
        proxy.produce("new1", 2)
        assert reader.values(1) == [2]
        assert proxy.get(reader.path + "/subscription") == {"topics": ["new1", "t"]}
        proxy.call("DELETE", proxy.cluster() + "/topics/new1")
        wait_for("a rebalance without the deleted topic", lambda: reader.assigned() == [0, 1, 2])
        proxy.produce("t/partitions/0", 3)
        assert reader.values(1) == [3]
        broker.restart()
        wait_for("the last commit", lambda: committed(broker, "g") == 2)
        assert members(broker, "g") == 0


def test_a_rebalance_waits_for_the_commit_of_the_last_read():
    with in_broker({PROPERTIES: "heartbeat.interval.ms=20"}) as (broker, proxy):
        proxy.produce("t", 0)
        first, second = (
            Instance(proxy, "g", "t", auto_commit_enable=False, auto_offset_reset="latest")
            for _ in range(2)
        )
        first.post("/positions/beginning", partitions=[])
        assert first.values(1) == [0]
        proxy.produce("t", 1)
        with closing(proxy.begin("POST", second.path + "/positions", {"offsets": []})) as join:
            wait_for("the second member", lambda: members(broker, "g") == 2)
            assert select.select([join.sock], [], [], 0.3)[0] == []
            first.post("/offsets")
            assert join.getresponse().status == 204 and committed(broker, "g") == 1
        assert (second if second.assigned() else first).values(1) == [1]


def test_waiting_reads_do_not_hold_up_other_requests():
    with in_broker() as (broker, proxy), ExitStack() as stack, Client(broker.port) as client:
        client.create_topic("t")
        readers = [Instance(proxy, f"g{i}", "t") for i in range(20)]
        reads = [
            stack.enter_context(closing(proxy.begin("GET", one.path + "/records")))
            for one in readers
        ]
        for i in range(20):
            wait_for("the read's join", lambda i=i: members(broker, f"g{i}") == 1)
        readers.pop().delete()
        assert reads.pop().getresponse().read() == b"[]"
        proxy.produce("t", 7)
        assert [json.load(one.getresponse())[0]["value"] for one in reads] == [7] * 19


def test_instances_are_bounded_and_expire():
    with in_broker({"ottla.memory.bytes": 32 << 20}) as (broker, proxy):
        first = Instance(proxy, "g")
        statuses = [proxy.send("POST", "/consumers/g")[0] for _ in range(90)]
        assert statuses == [200] * 73 + [429] * 17
        many = [T0 | {"partition": i} for i in range(5000)]
        assert first.error("POST", "/assignments", partitions=many) == 429
        Instance(proxy, "g")
        bomb = b'{"records":[{"value":[' + b"0," * 500000 + b"0]}]}"
        assert proxy.error("POST", "/topics/t", bomb, "json") == 413
        proxy.produce("t", "x" * 900000)
        broker.overrides[PROPERTIES] = "consumer.instance.timeout.ms=1,heartbeat.interval.ms=50"
        broker.restart()
        Instance(proxy.wait(), "g", name="a")
        wait_for("the expiry", lambda: proxy.send("POST", "/consumers/g", {"name": "a"})[0] == 200)


def test_v3_manages_topics_and_configs():
    with in_broker() as (broker, proxy):

        def follow(item, member):
            return proxy.get(item[member]["related"].removeprefix(proxy.url))

        base = proxy.cluster()
        cluster = proxy.get(base)
        (node,) = follow(cluster, "brokers")["data"]
        assert node == follow(cluster, "controller") and node["port"] == broker.port
        body = {
            "topic_name": "t",
            "partitions_count": 2,
            "configs": [{"name": "retention.ms", "value": 5000}],
        }
        assert proxy.send("POST", base + "/topics", body | {"validate_only": True})[0] == 200
        status, (topic,) = proxy.send("POST", base + "/topics", body)
        assert status == 201 and follow(cluster, "topics")["data"] == [topic]
        assert topic["metadata"] == {
            "self": f"{proxy.url}{base}/topics/t",
            "resource_name": f"crn:///kafka={cluster['cluster_id']}/topic=t",
        }
        assert proxy.error("POST", base + "/topics", body) == 40002
        assert (
            proxy.call("PATCH", base + "/topics/t", {"partitions_count": 3})["partitions_count"]
            == 3
        )
        partition = follow(topic, "partitions")["data"][2]
        (replica,) = follow(partition, "replicas")["data"]
        assert replica == follow(partition, "leader") and follow(replica, "broker") == node
        assert proxy.get(base + "/topics/t/configs/retention.ms")["value"] == "5000"
        for path, key in (
            ("/topics/t/configs", "max.message.bytes"),
            (f"/brokers/{node['broker_id']}/configs", "message.max.bytes"),
            ("/broker-configs", "message.max.bytes"),
        ):

            def has(value, path=base + path):
                return any(one["value"] == value for one in proxy.get(path)["data"])

            proxy.call("PUT", f"{base}{path}/{key}", {"value": "7001"})
            wait_for("the value", lambda: has("7001"))
            proxy.call("POST", f"{base}{path}:alter", {"data": [{"name": key, "value": "7002"}]})
            wait_for("the next value", lambda: has("7002"))
            assert proxy.error("PUT", f"{base}{path}/{key}", {"value": "x"}) == 40002
            proxy.call("DELETE", f"{base}{path}/{key}")
            wait_for("the default", lambda: not has("7002"))
        placed = {
            "topic_name": "u",
            "replicas_assignments": dict.fromkeys("01", (node["broker_id"],)),
        }
        assert proxy.call("POST", base + "/topics", placed)["partitions_count"] == 2
        assert proxy.error("DELETE", "/v3/clusters/other/topics/t") == 404
        proxy.call("DELETE", base + "/topics/t")
        assert proxy.error("DELETE", base + "/topics/t") == 40403


def test_every_link_of_v3_leads_to_a_route():
    def links(value):
        for key, one in value.items() if isinstance(value, dict) else enumerate(value):
            if key in ("related", "self"):
                yield one
            elif isinstance(one, dict | list):
                yield from links(one)

    with in_broker(acls.AUTHORIZER | {"super.users": "User:ANONYMOUS"}) as (broker, proxy):
        proxy.produce("t", 1)
        Instance(proxy, "a%2Fb", "t").take(1)
        with Client(broker.port) as client:
            acls.grant(client, acls.acl("a&b", acls.READ, acls.TOPIC, "t"))
        found, waiting = {}, {proxy.url + "/v3/clusters"}
        while waiting:
            url = waiting.pop()
            found[url] = proxy.get(url.removeprefix(proxy.url))
            waiting |= set(links(found[url])) - set(found)
        base = proxy.url + proxy.cluster()
        (group,) = found[base + "/consumer-groups"]["data"]
        assert (group["consumer_group_id"], group["state"]) == ("a/b", "STABLE")
        (acl,) = found[base + "/acls"]["data"]
        assert acl["principal"] == "User:a&b" and found[acl["metadata"]["self"]]["data"] == [acl]
        assert proxy.get(proxy.cluster() + "/acls?operation=write")["data"] == []
        replicas = found[base + "/brokers/1/partition-replicas"]["data"]
        assert "t" in [one["topic_name"] for one in replicas]


def test_v3_answers_each_record_of_a_stream():
    with in_broker() as (broker, proxy):
        path = proxy.cluster() + "/topics/t/records"
        first = {
            "key": {"type": "STRING", "data": "k"},
            "value": {"type": "AVRO", "schema": USER, "data": ADA},
            "headers": [{"name": "h", "value": b64(b"v")}],
            "timestamp": "2021-02-05T19:14:42.120Z",
        }
        result = proxy.call("POST", path, first)
        assert result["timestamp"] == first["timestamp"]
        assert result["value"] == {
            "type": "AVRO",
            "subject": "t-value",
            "schema_id": 1,
            "schema_version": 1,
            "size": 11,
        }
        assert stored(broker, "t", "%k %h %T") == ["k h=v 1612552482120"]
        choices = [{}, {"data": 5}, {"schema_id": 1}, {"schema_version": 2}, {"schema_version": 1}]
        choices.append(
            {"type": "AVRO", "schema": USER, "subject_name_strategy": "TOPIC_RECORD_NAME"}
        )
        stream = "".join(json.dumps({"value": {"data": ADA} | one}) for one in choices).encode()
        assert proxy.error("POST", path, stream + b"{") == 400
        chunked = Proxy(proxy.port, {"Transfer-Encoding": "chunked"})
        status, lines = chunked.send(
            "POST",
            path,
            b"9\r\n%b\r\n%x\r\n%b\r\n0\r\n\r\n" % (stream[:9], len(stream) - 9, stream[9:]),
        )
        assert status == 200 and [one.get("offset", one["error_code"]) for one in lines] == [
            1,
            400,
            2,
            42205,
            3,
            4,
        ]
        assert lines[-1]["value"]["subject"] == "t-User"


def secured_broker():
    """(broker, proxy, the port with SASL)"""
    port = free_port()
    broker = Broker(
        acls.AUTHORIZER
        | {
            "super.users": "User:admin;User:ANONYMOUS",
            "sasl.enabled.mechanisms": "PLAIN",
            "listener.name.sasl_plaintext.plain.sasl.jaas.config": plain_users("admin", "alice"),
        }
    )
    broker.overrides["listeners"] = (
        f"PLAINTEXT://{broker.bootstrap},SASL_PLAINTEXT://127.0.0.1:{port}"
    )
    return broker, add_to(broker), port


def check_rights(broker, nobody):
    admin, alice = (
        Proxy(nobody.port, Api(broker, user).headers).wait() for user in ("admin", "alice")
    )
    assert nobody.error("GET", "/topics") == 401
    admin.produce("secret", 1, form="avro", value_schema='"int"')
    admin.produce("t", ADA, form="avro", value_schema=USER)
    assert alice.get("/topics") == []
    assert (
        alice.error("POST", "/topics/t", {"records": [{}]})
        == alice.error("POST", "/consumers/g")
        == 40301
    )
    with Client(broker.port) as client:
        acls.grant(
            client,
            acls.acl("alice", acls.READ, acls.GROUP, "g"),
            acls.acl("alice", acls.WRITE, acls.TOPIC, "t"),
            acls.acl("alice", acls.READ, acls.TOPIC, "t", host="127.0.0.1"),
        )
    assert alice.error("DELETE", alice.cluster() + "/topics/t") == 40301
    hidden = {"value_schema_id": 1, "records": [{"value": 1}]}
    assert alice.error("POST", "/topics/t", hidden, "avro") == 40301
    foreign = {"value": {"type": "AVRO", "schema": '"long"', "subject": "secret-value", "data": 1}}
    assert alice.call("POST", alice.cluster() + "/topics/t/records", foreign)["error_code"] == 40301
    assert alice.error("GET", Instance(admin, "g", "secret").path + "/records") == 40403
    reader = Instance(alice, "g", "t", form="avro")
    assert reader.error("POST", "/subscription", topics=["secret"]) == 40301
    assert (
        Proxy(alice.port, alice.headers, "127.0.0.2").error("GET", reader.path + "/records")
        == 40301
    )
    assert reader.values(1) == [ADA]


def test_it_acts_with_the_callers_rights():
    broker, proxy, _ = secured_broker()
    with broker:
        check_rights(broker, proxy)
    broker, proxy, _ = secured_broker()
    with registry.one_node() as (_, other):
        broker.overrides["confluent.schema.registry.url"] = other.url
        with broker:
            check_rights(broker, proxy)
        assert other.get("/subjects") == ["secret-value", "t-value"]


def test_its_port_follows_the_http_apis_rules():
    with in_broker({"ottla.http.api.read.only": "true", PROPERTIES: "api.v3.enable=false,x=y"}) as (
        broker,
        proxy,
    ):
        assert "x has no effect" in broker.log_tail(100)
        assert proxy.error("POST", "/topics/t", {"records": [{}]}) == 40301
        assert {
            proxy.error("GET", one) for one in ("/metrics", "/api/v1/topics", "/v3/clusters")
        } == {404}
        assert Api(broker).fetch("/rest-proxy/topics")[0] == 404
        for header in ({"Origin": "http://other.invalid"}, {"Host": "other.invalid"}):
            assert Proxy(proxy.port, header).error("GET", "/topics") == 403
        broker.stop()
        broker.overrides[PROPERTIES] = "consumer.isolation.level=some"
        done = subprocess.run(broker.command(), capture_output=True, text=True, timeout=60)
        assert done.returncode == 1 and "isolation.level" in done.stdout + done.stderr


def test_the_process_takes_confluents_variables():
    broker, _, port = secured_broker()
    users, jaas = Path(broker.own_dir, "users"), Path(broker.own_dir, "jaas")
    users.write_text("a: one,user\nb: two,user\n")
    jaas.write_text(
        f'Rest {{ org.eclipse.jetty.jaas.spi.PropertyFileLoginModule required file="{users}"; }};'
    )
    with broker:
        process = Standalone(
            f"127.0.0.1:{port}",
            HOST_NAME="rest-proxy",
            SCHEMA_REGISTRY_URL=registry.of_broker(broker).url,
            SCHEMA_REGISTRY_BASIC_AUTH_USER_INFO="admin:" + password_of("admin"),
            CLIENT_SECURITY_PROTOCOL="SASL_PLAINTEXT",
            CLIENT_SASL_MECHANISM="PLAIN",
            CLIENT_SASL_JAAS_CONFIG="org.apache.kafka.common.security.plain.PlainLoginModule "
            f'required username="admin" password="{password_of("admin")}";',
            CONSUMER_GROUP_PROTOCOL="consumer",
            PRODUCER_COMPRESSION_TYPE="lz4",
            PRODUCER_THREADS="5",
            AUTHENTICATION_METHOD="BASIC",
            AUTHENTICATION_REALM="Rest",
        )
        process.env["KAFKAREST_OPTS"] = f"-Djava.security.auth.login.config={jaas}"
        with process:
            a, b = (
                Proxy(process.port, Api(broker, *one).headers)
                for one in (("a", "one"), ("b", "two"))
            )
            assert process.api.error("GET", "/topics") == 401
            assert "no effect here: producer.threads." in process.log_tail()
            long = ADA | {"name": "a" * 10000}
            a.produce("t", long, form="avro", value_schema=USER)
            with Client(broker.port) as client:
                assert len(client.fetch_to_end("t", 0)["records"]) < 1000
            reader = Instance(a, "g", "t", form="avro", name="n")
            assert reader.uri == f"http://rest-proxy:{process.port}/consumers/g/instances/n"
            assert b.error("GET", reader.path + "/records") == 40403
            assert reader.values(1) == [long]
            process.stop()
            assert committed(broker, "g") == 1


def test_the_image_opens_it_for_other_images_stacks():
    def listener(*words, **env):
        lines = stack.add().output(*words, "--print-settings", **env).splitlines()
        return dict(line.split("=", 1) for line in lines if "=" in line).get(LISTENER, "")

    with Stack() as stack:
        local = {"KAFKA_ADVERTISED_LISTENERS": "PLAINTEXT://k:29092,PLAINTEXT_HOST://k:9092"}
        assert listener("server") == listener("server", KAFKA_REST_PORT="tcp://k:1") == ""
        assert (
            listener("server", **local) == listener("server", KAFKA_REST_HOST_NAME="r") == ":8082"
        )
        assert listener("server", KAFKA_REST_AUTHENTICATION_METHOD="BASIC", **local) == ""
        for url in ("https://0.0.0.0:1", "http://other:8082"):
            assert listener("server", KAFKA_REST_LISTENERS=url, **local) == ""
        assert listener("redpanda", "start", "--pandaproxy-addr a://k:1,b://k:2") == "k:1,k:2"
        both, alone = Proxy(free_port()), Proxy(free_port())
        node = stack.add(KAFKA_REST_LISTENERS=both.url, KAFKA_REST_HOST_NAME="rest-proxy")
        node.env["KAFKA_LISTENERS"] = f"PLAINTEXT://127.0.0.1:{node.port}"
        for one in (node, stack.add(KAFKA_REST_LISTENERS=alone.url)):
            one.env["KAFKA_REST_BOOTSTRAP_SERVERS"] = f"127.0.0.1:{node.port}"
            one.env["PATH"] = f"{os.path.dirname(BINARY)}:{os.defpath}"
            one.prefix = (
                "bash",
                "-c",
                'exec bash "$0"',
                os.path.join(TOP, "packaging/image/start"),
            )
            one.start()
        assert Instance(both.wait(), "g").uri.startswith(f"http://rest-proxy:{both.port}/")
        assert Proxy(both.port, {"Host": "rest-proxy"}).cluster() == alone.wait().cluster()


@cases.tag("ci")
def test_reads_of_any_size_return_each_record_once_across_a_failover():
    source, cluster = random.Random(OPTIONS.seed), Cluster(3)
    proxy, *_ = [add_to(cluster[node]) for node in cluster]
    with cluster:
        cluster.wait_brokers(3)
        cluster.create_on("t", [1, 2, 3], [2, 3, 1], [3, 1, 2])
        for partition in range(3):
            for first in range(0, 60, 10):
                proxy.wait().produce(
                    f"t/partitions/{partition}",
                    *([i, "x" * source.randrange(20000)] for i in range(first, first + 10)),
                )
        reader, found = Instance(proxy, "g", "t"), []
        while len(found) < 180:
            found += reader.take(1, f"max_bytes={source.choice([1, 30000, 200000])}")
            if len(found) > 90 and 2 in cluster.running():
                cluster.kill(2)
        for partition in range(3):
            assert [one["value"][0] for one in found if one["partition"] == partition] == list(
                range(60)
            )


@cases.tag("ci")
def test_consumers_lose_no_record_and_no_commit_in_restarts():
    def step():
        """Writes and reads a record of each partition, and commits."""
        for partition in range(3):
            cluster.produce("t", partition, batch([b"%d" % len(written)]))
            written.append(len(written))
        for group, (proxy, commits) in groups.items():
            if proxy is proxies[1] and 1 not in cluster.running():
                continue
            if group not in readers:
                readers[group] = Instance(proxy.wait(), group, "t", auto_commit_enable=commits)
            while set(written) - set(seen[group]):
                seen[group] += readers[group].values(1)
            if not commits:
                readers[group].post("/offsets")

    cluster = Cluster(3, {PROPERTIES: "session.timeout.ms=6000"})
    proxies = {node: add_to(cluster[node]) for node in cluster}
    with cluster, Standalone(cluster.bootstrap) as process:
        cluster.wait_brokers(3)
        cluster.create_topic("t", 3)
        groups = {
            f"{name}-{commits}": (proxy, commits)
            for name, proxy in (("inside", proxies[1]), ("outside", process.api))
            for commits in (False, True)
        }
        written, readers, seen = [], {}, {group: [] for group in groups}
        for end in (cluster.stop, cluster.kill):
            for node in cluster:
                step()
                end(node)
                if node == 1:
                    del readers["inside-False"], readers["inside-True"]
                step()
                cluster.start(node)
                cluster.wait_brokers(3)
        step()
        assert set(seen.pop("inside-True")) == set(written)  # a kill repeats the uncommitted ones
        assert all(sorted(values) == written for values in seen.values()), seen


def mutated(source, value):
    """A copy in which one part is replaced."""
    if isinstance(value, dict | list) and value and source.random() < 0.85:
        value = copy.copy(value)
        key = source.choice(list(value) if isinstance(value, dict) else range(len(value)))
        value[key] = mutated(source, value[key])
        return value
    return source.choice(
        [
            None,
            -1,
            -2,
            0,
            2**31,
            2**63 - 2,
            1.5,
            True,
            "",
            "\0",
            "é'\"%s",
            "x" * 40000,
            [],
            [[]],
            {},
        ]
    )


@cases.tag("ci")
def test_mutated_requests_get_json_responses():
    def run(number):
        source = random.Random(OPTIONS.seed * 10 + number)
        path = Instance(proxy, f"g{number % 2}").path
        value = {"type": "AVRO", "schema": USER, "data": ADA, "subject": "s"}
        requests = [
            (
                "POST",
                "/topics/t",
                {"value_schema": USER, "records": [{"value": ADA, "partition": 0}]},
                "avro",
            ),
            (
                "POST",
                base + "/topics/t/records",
                {"value": value, "timestamp": 1, "headers": [{"name": "a", "value": ""}]},
            ),
            (
                "POST",
                base + "/topics/t/records",
                {"key": {"schema_id": 1, "subject_name_strategy": "RECORD_NAME", "data": ADA}},
            ),
            (
                "POST",
                base + "/topics",
                {
                    "topic_name": "n",
                    "replicas_assignments": [{"partition_id": 0, "broker_ids": [1]}],
                },
            ),
            ("PATCH", base + "/topics/n", {"partitions_count": 2}),
            (
                "POST",
                base + "/topics/n/configs:alter",
                {"data": [{"name": "retention.ms", "value": 1}]},
            ),
            ("POST", "/consumers/g", {"name": "a", "format": "json", "fetch.min.bytes": 1}),
            ("POST", path + "/subscription", {"topics": ["t"], "topic_pattern": None}),
            ("POST", path + "/assignments", {"partitions": [T0]}),
            ("POST", path + "/offsets", {"offsets": [T0 | {"offset": 1, "metadata": ""}]}),
            ("GET", path + "/offsets", {"partitions": [T0]}),
            (
                "POST",
                path + "/positions",
                {"offsets": [T0 | {"offset": 1}], "timestamps": [T0 | {"timestamp": 1}]},
            ),
            ("GET", path + "/records?timeout=1", None),
            ("DELETE", path + "/subscription", None),
        ]
        for method, url, body, *form in source.choices(requests, k=OPTIONS.count):
            status, lines = proxy.send(
                method, url, mutated(source, body) if source.random() < 0.7 else body, *form
            )
            assert status < 300 or lines[0]["message"], (url, status, lines)
            statuses.add(status)

    with (
        in_broker({PROPERTIES: "heartbeat.interval.ms=20"}) as (_, proxy),
        ThreadPoolExecutor(4) as pool,
    ):
        base, statuses = proxy.cluster(), set()
        list(pool.map(run, range(4)))
        assert {200, 204, 400, 409, 422} <= statuses and proxy.produce("t", 1)


cases.main("cluster", globals(), [("--count", int, 150, "mutated requests of each of 4 clients")])
