#!/usr/bin/env python3
"""Broker-side schema validation."""

import base64
import gzip
import os
import sys
import uuid

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import acls
import cases
from client import NONE, Client, batch, wait_for
from client import record as encoded
from http_api import Api
from kcat import kcat
from ottla import Broker, free_port
from registry import one_node, record, reference, three_nodes

INVALID_RECORD, NOT_ENOUGH_REPLICAS = 87, 19
VALIDATED = {"confluent_value_schema_validation": "true"}
STRATEGY = "io.confluent.kafka.serializers.subject.%sNameStrategy"


def framed(schema_id, data=b"\0"):
    return schema_id.to_bytes(5, "big") + data


def send(client, topic, *values, codec="none"):
    records = b"".join(encoded(i, value) for i, value in enumerate(values))
    records = gzip.compress(records) if codec == "gzip" else records
    return client.produce(topic, 0, batch(values, codec=codec, records=records))[0]


def test_only_ids_of_the_strategys_subject_pass():
    with (
        one_node({"ottla.validate.compressed.records": "false"}) as (broker, api),
        Client(broker.port) as client,
    ):
        for name, subject, schema, kind in (
            ("Topic", "Topic-value", '"int"', "AVRO"),
            ("Record", "a.R", record("a.R"), "AVRO"),
            ("TopicRecord", "TopicRecord-p.N", "package p; message M {} message N {}", "PROTOBUF"),
        ):
            client.create_topic(
                name, **VALIDATED, confluent_value_subject_name_strategy=STRATEGY % name
            )
            good = framed(api.register("other" + name, schema, schemaType=kind))
            assert send(client, name, good) == INVALID_RECORD
            api.register(subject, schema, schemaType=kind)
            for codec in ("none", "gzip"):
                assert send(client, name, *[good] * 6000, codec=codec) == NONE
                for bad in (b"", good[:4], b"plain text", framed(99)):
                    assert send(client, name, good, bad, good, codec=codec) == INVALID_RECORD
            assert len(kcat(broker.bootstrap, "-C", "-t", name, "-e", "-q", "-f", "%o\n")) == 12000
        assert send(client, "Topic", *map(framed, range(300))) == INVALID_RECORD


def test_keys_nulls_and_ids_in_headers():
    with one_node() as (broker, api), Client(broker.port) as client:
        client.create_topic("t", confluent_key_schema_validation="true")
        assert (api.register("t-key", '"int"'), api.register("t-value", '"long"')) == (1, 2)

        def status(key, header_id=None):
            headers = []
            if header_id is not None:
                guid = uuid.UUID(api.get(f"/schemas/ids/{header_id}")["guid"]).bytes
                headers = [
                    {
                        "key": "__key_schema_id",
                        "value_base64": base64.b64encode(b"\1" + guid).decode(),
                    }
                ]
            body = {"records": [{"key": key, "value": "anything", "headers": headers}]}
            return Api(broker).send("POST", "/topics/t/records", body).status

        assert {status(None), status(framed(1).decode()), status("x", 1)} == {200}
        assert {status("x"), status(framed(2).decode()), status(framed(1).decode(), 2)} == {400}
        assert api.error("GET", "/validations/topic/t-key/00") == 404


def test_a_new_schema_passes_on_another_node_and_order_is_kept():
    with three_nodes() as (cluster, apis):
        cluster.create_topic("t", **VALIDATED)
        key = "confluent.value.schema.validation"
        assert cluster.configs(2, "t", [key]) == {key: "true"}
        other = apis[cluster.leader("t") % 3 + 1]
        ids = [other.register("t-value", record(a=("int", i))) for i in range(9)]
        lines = [framed(ids[i // 20], b"%d" % i).decode() for i in range(180)]
        kcat(
            cluster.bootstrap, "-P", "-t", "t", "-Xbatch.num.messages=1", "-Xretries=0", lines=lines
        )
        assert kcat(cluster.bootstrap, "-C", "-t", "t", "-e", "-q") == lines


@cases.tag("slow")
def test_a_deleted_schema_stops_passing():
    with one_node() as (broker, api), Client(broker.port) as client:
        client.create_topic("t", **VALIDATED)
        assert send(client, "t", framed(api.register("t-value", '"int"'))) == NONE
        api.delete("/subjects/t-value")
        wait_for("the rejection", lambda: send(client, "t", framed(1)) == INVALID_RECORD, 30, 0.2)


@cases.tag("slow")
def test_a_broker_stops_while_a_batch_waits_for_the_registry():
    with three_nodes() as (cluster, _):
        cluster.create_on("_schemas", [3])
        cluster.create_on("t", [1])
        cluster.create_on("plain", [1])
        cluster.alter_configs(2, "t", {"confluent.value.schema.validation": "true"})
        with cluster.connect(1) as client, cluster.connect(1, 1) as waiting:
            wait_for("validation", lambda: send(client, "t", framed(1)) == INVALID_RECORD)
            cluster.kill(3)
            try:
                raise AssertionError(send(waiting, "t", framed(1)))
            except TimeoutError:
                assert send(client, "plain", b"x") == NONE
            cluster.stop(1)


def test_a_registry_at_a_url_validates_decodes_and_encodes():
    with one_node() as (other, remote):
        remote.register("I", record("I", n="int"))
        assert remote.register("t-value", record(i="I"), references=[reference("I", "I")]) == 2
        urls = f"http://127.0.0.1:{free_port()}, {remote.url.replace('//', '//u:hidden@')}"
        settings = {"confluent.schema.registry.url": urls, "ottla.shards": 1}
        with (
            one_node(settings | acls.OPEN_WITHOUT_ACLS) as (broker, own),
            Client(broker.port) as client,
        ):
            client.create_topic("t", **VALIDATED)
            client.create_topic(
                "r", **VALIDATED, confluent_value_subject_name_strategy=STRATEGY % "Record"
            )
            assert [send(client, "t", framed(i)) for i in (1, 9)] == [INVALID_RECORD] * 2
            assert [send(client, "r", framed(i)) for i in (1, 2)] == [NONE, INVALID_RECORD]
            guid = uuid.UUID(remote.get("/schemas/ids/2")["guid"]).bytes
            assert send(client, "t", b"\1" + guid + b"\2") == NONE
            api = Api(broker)
            api.post(
                "/topics/t/records", value_subject="t-value", records=[{"value": {"i": {"n": 2}}}]
            )
            decoded = [one["value_decoded"]["json"] for one in api.read_all("t", decode=True)]
            assert decoded == ['{"i":{"n":1}}', '{"i":{"n":2}}'] and own.get("/subjects") == []
            acls.grant(client, acls.acl("other", acls.READ, acls.TOPIC, "I"))
            assert "Describe" in api.read_all("r", decode=True)[0]["value_decoded"]["error"]
            other.stop()
            assert [send(client, "t", framed(i)) for i in (2, 3)] == [NONE, NOT_ENOUGH_REPLICAS]
            for text in (str(api.read_all("t", decode=True)), broker.log_tail(999)):
                assert "Cannot use the Schema Registry" in text and "hidden" not in text


def test_nothing_passes_without_a_registry():
    with Broker() as broker, Client(broker.port) as client:
        client.create_topic("t", **VALIDATED)
        assert send(client, "t", framed(1)) == INVALID_RECORD
    with one_node() as (broker, _), Client(broker.port) as client:
        client.create_topic("t", **VALIDATED)
        client.create_topic("_schemas", 2)
        assert send(client, "t", framed(1)) == NOT_ENOUGH_REPLICAS


cases.main("cluster", globals())
