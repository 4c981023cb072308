#!/usr/bin/env python3
"""Confluent's Node.js client and curl exchange records of each format through the REST Proxy with
a Kafka client that has Confluent's serializers."""

import base64
import importlib
import json
import os
import shutil
import subprocess
import sys
import tempfile
from contextlib import closing
from pathlib import Path

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
import registry
import toolchains
from client import wait_for
from cluster import Cluster
from kcat import kcat
from rest_proxy import Standalone, add_to, in_broker, media_type

registry.enter_venv()

from confluent_kafka import Consumer, Producer, TopicPartition
from confluent_kafka.schema_registry import SchemaRegistryClient, avro, protobuf
from confluent_kafka.serialization import SerializationContext
from grpc_tools import protoc

TAGS = {"*": "node"}
AVRO = registry.record("User", name="string", age=["null", "int"])
PROTO = """syntax = "proto3";
message User { string first_name = 1; int64 age = 2; repeated int32 marks = 3; User boss = 4; }"""


def node_client(script="round_trip.js"):
    sources = sorted(Path(toolchains.CLIENTS, "rest_proxy").glob("*.js*"))
    env = toolchains.tool_environment()
    with toolchains.cached("kafka-rest", sources) as (folder, new):
        if new:
            for path in sources:
                shutil.copy(path, folder)
            toolchains.run(["npm", "ci", "--no-audit", "--no-fund"], cwd=folder, env=env)
    return [toolchains.node(), os.path.join(folder, script)]


def user_class():
    with tempfile.TemporaryDirectory() as folder:
        Path(folder, "user.proto").write_text(PROTO)
        assert protoc.main(["protoc", f"-I{folder}", f"--python_out={folder}", "user.proto"]) == 0
        sys.path.append(folder)
        return importlib.import_module("user_pb2").User


def formats(url):
    """Rows of (format, schema, the proxy's value, the client's value, serializer, deserializer)."""
    schemas, user, data = SchemaRegistryClient({"url": url}), user_class(), bytes(range(256))
    yield (
        "binary",
        "",
        base64.b64encode(data).decode(),
        data,
        lambda one, _: one,
        lambda one, _: one,
    )
    value = {"a": ["é", 1.5, None]}
    yield "json", "", value, value, lambda one, _: json.dumps(one), lambda one, _: json.loads(one)
    yield (
        "avro",
        AVRO,
        {"name": "é", "age": {"int": 3}},
        {"name": "é", "age": 3},
        avro.AvroSerializer(schemas, AVRO),
        avro.AvroDeserializer(schemas),
    )
    yield (
        "protobuf",
        PROTO,
        {"firstName": "é", "age": "0", "marks": []},
        user(first_name="é"),
        protobuf.ProtobufSerializer(user, schemas),
        protobuf.ProtobufDeserializer(user),
    )


def curl(url, body=None, form=None):
    words = ["-H", "Accept: " + media_type(form)]
    if body is not None:
        words = ["-H", "Content-Type: " + media_type(form), "-d", json.dumps(body)]
    return json.loads(
        subprocess.check_output(["curl", "-fsS", "--noproxy", "*", *words, url]) or "0"
    )


def exchange(broker, proxy):
    for form, schema, value, native, encode, decode in formats(registry.of_broker(broker).url):
        context = SerializationContext(form, "value")
        curl(
            f"{proxy.url}/topics/{form}",
            {"value_schema": schema or None, "records": [{"value": value}]},
            form,
        )
        producer = Producer({"bootstrap.servers": broker.bootstrap})
        producer.produce(form, encode(native, context))
        assert producer.flush(30) == 0
        words = [*node_client(), proxy.url, form, schema, json.dumps(value), "3"]
        assert json.loads(subprocess.check_output(words, timeout=120)) == [value] * 3
        settings = {
            "format": form,
            "auto.offset.reset": "earliest",
            "fetch.min.bytes": 1,
            "consumer.request.timeout.ms": 30000,
        }
        instance = curl(f"{proxy.url}/consumers/curl-{form}", settings)["base_uri"]
        curl(instance + "/subscription", {"topics": [form]})
        assert [one["value"] for one in curl(instance + "/records", form=form)] == [value] * 3
        with closing(
            Consumer({"bootstrap.servers": broker.bootstrap, "group.id": "k"})
        ) as consumer:
            consumer.assign([TopicPartition(form, 0, 0)])
            assert [decode(one.value(), context) for one in consumer.consume(3, 30)] == [native] * 3


def test_all_formats_in_a_broker():
    with in_broker() as (broker, proxy):
        exchange(broker, proxy)


def test_all_formats_in_a_process_of_its_own():
    with (
        in_broker() as (broker, _),
        Standalone(broker.bootstrap, SCHEMA_REGISTRY_URL=registry.of_broker(broker).url) as process,
    ):
        exchange(broker, process.api)


def test_accepted_records_survive_restarts_and_kills():
    def await_progress():
        size = os.path.getsize(output.name)
        wait_for("accepted records", lambda: os.path.getsize(output.name) > size + 2000, 60)

    cluster = Cluster(3, {"min.insync.replicas": 2})
    proxies = [add_to(cluster[node]) for node in cluster]
    with (
        cluster,
        Standalone(cluster.bootstrap) as process,
        tempfile.NamedTemporaryFile("w+") as output,
    ):
        cluster.wait_brokers(3)
        cluster.create_topic("t", 6)
        words = [*node_client("ship.js"), *(one.url for one in [*proxies, process.api])]
        with subprocess.Popen(words, stdin=subprocess.PIPE, stdout=output) as shipper:
            for end in (cluster.stop, cluster.kill):
                for node in cluster:
                    await_progress()
                    end(node)
                    await_progress()
                    cluster.start(node)
                    cluster.wait_brokers(3)
        assert shipper.returncode == 0
        accepted = Path(output.name).read_text().split()
        found = kcat(cluster.bootstrap, "-Ceq", "-t", "t")
        assert set(accepted) - set(found) == set() and len(set(found)) == len(found)
        return f"{len(accepted)} accepted, {len(found)} stored"


cases.main("clients", globals())
