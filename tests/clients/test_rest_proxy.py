#!/usr/bin/env python3
"""Confluent's Node.js client and curl exchange records of each format through the REST Proxy with
a Kafka client that has Confluent's serializers."""

import base64
import importlib
import json
import os
import random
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
from confluent_kafka.schema_registry import SchemaRegistryClient, avro, json_schema, protobuf
from confluent_kafka.serialization import SerializationContext
from grpc_tools import protoc
from jsonschema import Draft202012Validator

OPTIONS = None
TAGS = {"*": "node"}
AVRO = registry.record("User", name="string", age=["null", "int"])
JSON = '{"title":"A","type":"object","required":["a"]}'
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
        "jsonschema",
        JSON,
        value,
        value,
        json_schema.JSONSerializer(JSON, schemas),
        json_schema.JSONDeserializer(JSON),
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


VALUES = [None, True, 0, 1, 2.0, 2.5, -3, "", "a", "ab", "é1"]
TYPES = ["null", "boolean", "integer", "number", "string", "array", "object"]


def random_value(source, depth=0):
    if depth > 1 or source.random() < 0.4:
        return source.choice(VALUES)
    items = [random_value(source, depth + 1) for _ in range(source.randrange(4))]
    members = dict(zip(source.sample("abc", 3), items, strict=False))
    return items if source.random() < 0.5 else members


def random_schema(source, depth=0):
    def one():
        return random_schema(source, depth + 1)

    if depth > 2 or (depth > 0 and source.random() < 0.15):
        return source.random() < 0.7
    makers = {
        "type": lambda: source.sample(TYPES, 4),
        "enum": lambda: [random_value(source) for _ in range(9)],
        "const": lambda: random_value(source),
        "minimum exclusiveMinimum maximum exclusiveMaximum": lambda: source.choice([0, 1, 2.5]),
        "multipleOf": lambda: source.choice([2, 0.5]),
        "minLength minItems minProperties minContains": lambda: source.randrange(3),
        "maxLength maxItems maxProperties maxContains": lambda: source.randrange(3),
        "pattern": lambda: source.choice(["^a", "b$", "\\d"]),
        "uniqueItems": lambda: True,
        "required": lambda: source.sample("abc", 1),
        "dependentRequired": lambda: {"a": ["b"]},
        "properties dependentSchemas patternProperties": lambda: {source.choice("abc"): one()},
        "allOf anyOf oneOf prefixItems": lambda: [one(), one()],
        "not if then else items contains additionalProperties propertyNames": one,
        "unevaluatedProperties unevaluatedItems": one,
    }
    makers = {key: make for keys, make in makers.items() for key in keys.split()}
    return {key: makers[key]() for key in source.sample(sorted(makers), 4)}


def test_json_schemas_accept_what_pythons_validator_does():
    source, outcomes = random.Random(OPTIONS.seed), set()
    with in_broker() as (_, proxy):
        path = proxy.cluster() + "/topics/t/records"
        for number in range(150):
            schema = {"$defs": {"x": random_schema(source)}, "$ref": "#/$defs/x"}
            schema |= random_schema(source) | {"$schema": Draft202012Validator.META_SCHEMA["$id"]}
            values = [random_value(source) for _ in range(20)]
            values = [one for one in values if one is not None]  # null is no record
            choice = {"type": "JSONSCHEMA", "schema": json.dumps(schema), "subject": f"s{number}"}
            body = "".join(json.dumps({"value": choice | {"data": one}}) for one in values)
            for value, line in zip(values, proxy.send("POST", path, body.encode())[1], strict=True):
                expected = 200 if Draft202012Validator(schema).is_valid(value) else 400
                assert line["error_code"] == expected, (schema, value, line)
                outcomes.add(expected)
    assert outcomes == {200, 400}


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
