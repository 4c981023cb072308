#!/usr/bin/env python3
"""What ran on Confluent's registries 5 to 8.1: old clients, loose schemas and ZooKeeper."""

import os
import random
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import acls
import cases
import metrics
from client import Client, batch
from image_nodes import Stack
from ottla import Broker, free_port
from registry import Registry, Standalone, compact, of_broker, one_node, record, reference
from sasl import plain_users

BATCH_HEADER_BYTES = 61
MARKER_KEY = b'{"magic":0,"keytype":"NOOP"}'
PROTO = 'syntax = "proto3"; '


def proto(text, *imports):
    head = PROTO + "".join(f'import "{name}"; ' for name in imports)
    return {
        "schema": head + text,
        "schemaType": "PROTOBUF",
        "references": [reference(name, name) for name in imports],
    }


def test_an_old_java_client_gets_only_members_that_it_knows():
    with one_node() as (_, api):
        old = Registry(api.port, api.prefix, {"User-Agent": "Java/1.8.0_292"})
        new = Registry(
            api.port, api.prefix, old.headers | {"Confluent-Accept-Unknown-Properties": "true"}
        )
        version = {"subject": "s", "version": 1, "id": 1, "schema": '"int"'}
        for _ in range(2):
            assert old.call("POST", "/subjects/s/versions", schema='"int"') == {"id": 1}
        assert old.get("/schemas/ids/1") == {"schema": '"int"'}
        assert old.get("/subjects/s/versions/latest") == version
        assert old.call("POST", "/subjects/s", schema='"int"') == version
        assert old.get("/schemas") == [version]
        assert old.call("POST", "/compatibility/subjects/s/versions/1", schema='"long"') == {
            "is_compatible": True
        }
        api.call("PUT", "/config", validateNewSchemas=True)
        assert old.get("/config") == {"compatibilityLevel": "BACKWARD"}
        api.call("PUT", "/config", compatibilityGroup="g")
        assert old.get("/config")["compatibilityGroup"] == "g"
        old.register("p", **proto("message M {}"))
        assert set(old.get("/schemas/ids/2")) == {"schema", "schemaType"}
        assert "guid" in new.get("/schemas/ids/1") and "guid" in api.get("/schemas/ids/1")
        assert api.send("PUT", "/config/s", legacyJavaClients=False)[0] == 400
        api.call("PUT", "/config", legacyJavaClients=False)
        assert "guid" in old.get("/schemas/ids/1")


def test_java_clients_of_a_registry_from_0_3_keep_all_members():
    with one_node() as (broker, api), Client(broker.port) as client:
        java = Registry(api.port, api.prefix, {"User-Agent": "Java/17.0.9"})
        client.create_topic("_schemas", 1, cleanup_policy="compact")
        client.produce("_schemas", 0, batch([b'{"write":"x","maxIds":{}}'], key=MARKER_KEY))
        api.register("s", '"int"')
        assert "guid" in java.get("/subjects/s/versions/latest")
        api.call("PUT", "/config", legacyJavaClients=True)
        assert java.get("/schemas/ids/1") == {"schema": '"int"'}


def test_names_defaults_and_unused_imports_are_checked_only_on_request():
    loose = [
        {"schema": record("shop-db.items.Value", a="int")},
        {"schema": record(a=("int", "x"))},
        proto('import "absent.proto"; message M {}'),
    ]
    with one_node() as (broker, api):
        assert [api.register(f"s{i}", **one) for i, one in enumerate(loose)] == [1, 2, 3]
        assert api.register("s0", record("shop-db.items.Value", a="long")) == 4
        assert api.error("POST", "/subjects/n/versions?normalize=true", **loose[0]) == 42201
        assert api.rejects("n", **proto('import "absent.proto"; message M { A a = 1; }')) == 42201
        with Standalone(broker.bootstrap, SCHEMA_VALIDATE_NEW_SCHEMAS="true") as strict:
            assert strict.api.rejects("n", **loose[0]) == 42201
        with Standalone(broker.bootstrap, SCHEMA_PROVIDERS_AVRO_VALIDATE_DEFAULTS="true") as some:
            assert some.api.register("d", **loose[0]) == 1
            assert some.api.rejects("n", **loose[1]) == 42201
        api.call("PUT", "/config", validateNewSchemas=True)
        for one in loose:
            assert api.rejects("n", **one) == 42201 and "validateNewSchemas" in api.text, api.text


def test_a_type_may_be_defined_twice_if_equally():
    def twice(*symbols):
        types = [{"type": "enum", "name": "Color", "symbols": [one]} for one in symbols]
        fields = [{"name": name, "type": one} for name, one in zip("ab", types, strict=True)]
        return compact({"type": "record", "name": "R", "fields": fields})

    with one_node() as (_, api):
        stored = api.get(f"/schemas/ids/{api.register('s', twice('RED', 'RED'))}")["schema"]
        assert stored.endswith('{"name":"b","type":"Color"}]}'), stored
        assert api.rejects("t", twice("RED", "BLUE")) == 42201


def test_a_clients_original_finds_what_another_registry_has_stored():
    marks = (
        'import "google/protobuf/descriptor.proto"; '
        "extend google.protobuf.FieldOptions { bool secret = 50001; }"
    )
    stored = {
        "marks": proto(marks),
        "p": proto("message M { string a = 1; }", "marks"),
        "a": {"schema": '{"type":"int","x":100.0,"y":1}'},
        "j": {"schema": '{"maximum":1E+2,"type":"number"}', "schemaType": "JSON"},
        "d": {"schema": '{"type":"record","name":"R","fields":[]}'},
    }
    with one_node() as (broker, api), Client(broker.port) as client:
        client.create_topic("_schemas", 1, cleanup_policy="compact")
        for number, (subject, content) in enumerate(stored.items(), 1):
            name = {"subject": subject, "version": 1}
            key, value = {"keytype": "SCHEMA", **name, "magic": 1}, name | content | {"id": number}
            client.produce(
                "_schemas", 0, batch([compact(value).encode()], key=compact(key).encode())
            )

        def descriptor(subject, field):
            body = proto(f"message M {{ {field} [(secret) = true]; }}", "marks")
            found = api.get(f"/schemas/ids/{api.register(subject, **body)}?format=serialized")
            return body | {"schema": found["schema"]}

        originals = {
            "p": descriptor("x", "string a = 1"),
            "a": {"schema": '{"type":"int","y":1,"x":1e2}'},
            "j": {"schema": '{"type":"number","maximum":100}', "schemaType": "JSON"},
            "d": {"schema": '{"type":"record","name":"R","doc":"","fields":[]}'},
        }
        for number, (subject, body) in enumerate(originals.items(), 2):
            assert api.call("POST", f"/subjects/{subject}", **body)["id"] == number
            assert api.register(subject, **body) == number
        for i, change in enumerate(
            ("bytes", "reserved 5; string", "option deprecated = true; string")
        ):
            assert api.error("POST", "/subjects/p", **descriptor(i, change + " a = 1")) == 40403
        assert api.error("POST", "/subjects/a", schema='{"type":"int","x":101,"y":1}') == 40403
        assert api.register("own", **stored["p"]) != api.register("own", **originals["p"])


def test_a_copy_of_own_records_is_matched_exactly():
    with one_node() as (broker, api), Client(broker.port) as client:
        api.register("a", '{"type":"int","x":100.0}')
        client.create_topic("copy", 1, cleanup_policy="compact")
        written = client.fetch_to_end("_schemas", 0)["records"]
        count = int.from_bytes(written[BATCH_HEADER_BYTES - 4 : BATCH_HEADER_BYTES], "big")
        copied = batch([b""] * count, records=written[BATCH_HEADER_BYTES:])
        assert client.produce("copy", 0, copied) == (0, 0)
        with Standalone(broker.bootstrap, KAFKASTORE_TOPIC="copy") as copy:
            assert copy.api.register("a", '{"type":"int","x":100}') == 2


def test_a_fields_message_may_move_to_another_package():
    with one_node() as (_, api):

        def status(package, name, kind):
            api.register(
                package,
                **proto(f"package {package}; message {name} {{ {kind} a = 1; {name} next = 2; }}"),
            )
            body = proto(f"message Order {{ {package}.{name} total = 1; }}", package)
            return api.send("POST", "/subjects/s/versions", **body)[0]

        assert status("a", "Money", "int64") == status("b", "Money", "int64") == 200
        assert status("c", "Money", "string") == status("d", "Price", "int64") == 409


def test_the_order_and_repeats_of_json_parts_do_not_matter():
    source, parts = random.Random(1), [{"const": i} for i in range(600)]
    with one_node() as (_, api):
        for count in range(1, 5):
            assert api.register("s", compact({"oneOf": parts}), schemaType="JSON") == count
            source.shuffle(parts)
        assert api.rejects("s", compact({"oneOf": parts[1:]}), schemaType="JSON") in (409, 40901)
        text = {"type": "string"}
        for count in (1, 2):
            api.register("t", compact({"allOf": [text] * count}), schemaType="JSON")
        narrower = compact({"allOf": [text, text, text | {"maxLength": 1}]})
        assert (
            api.send("POST", "/subjects/t/versions", schema=narrower, schemaType="JSON")[0] == 409
        )


def test_readonly_override_holds_in_every_context():
    with one_node() as (_, api):
        api.call("PUT", "/mode/:.eu:s", mode="READWRITE")
        api.call("PUT", "/mode", mode="READONLY_OVERRIDE")
        assert {api.rejects(name, '"int"') for name in ("s", ":.eu:s", ":.us:s")} == {42205}
        api.call("PUT", "/mode", mode="READWRITE")
        assert api.register(":.eu:s", '"int"') == 1


def test_a_reader_gets_the_imports_of_its_schemas_and_no_more():
    broker = Broker(metrics.listener() | acls.AUTHORIZER)
    broker.overrides |= {
        "super.users": "User:admin;User:ANONYMOUS",
        "sasl.enabled.mechanisms": "PLAIN",
        "listener.name.sasl_plaintext.plain.sasl.jaas.config": plain_users("admin", "alice"),
        "listeners": f"PLAINTEXT://{broker.bootstrap},SASL_PLAINTEXT://127.0.0.1:{free_port()}",
    }
    with broker, Client(broker.port) as client:
        admin, alice = of_broker(broker, "admin"), of_broker(broker, "alice")
        acls.grant(client, acls.acl("alice", acls.WRITE, acls.TOPIC, "t"))
        admin.register("deep", **proto("message D {}"))
        admin.register("deep", **proto("message D { int32 later = 1; }"))
        admin.register("near", **proto("message N { D d = 1; }", "deep"))
        admin.register("secret", **proto("message S {}"))
        admin.register("t-value", **proto("message T { N n = 1; }", "near"))
        assert alice.get("/subjects/near/versions/1")["id"] == 3
        assert (
            alice.get("/subjects/deep/versions/1")["schema"]
            == alice.get("/schemas/ids/1")["schema"]
        )
        assert alice.get("/subjects") == ["t-value"]
        for path in (
            "deep/versions/2",
            "deep/versions/latest",
            "deep/versions/9",
            "secret/versions/1",
        ):
            assert alice.error("GET", "/subjects/" + path) == 40301
        assert alice.rejects("t-key", **proto("message K { S s = 1; }", "secret")) == 40301
        assert alice.register("t-key", **proto("message K { N n = 1; }", "near")) == 6


def test_the_process_waits_for_brokers_in_zookeeper():
    zookeeper = free_port()
    with Stack() as stack:
        waiting, registry = (
            stack.add(
                ("schema-registry",),
                SCHEMA_REGISTRY_KAFKASTORE_CONNECTION_URL=f"127.0.0.1:{zookeeper}",
            )
            for _ in range(2)
        )
        registry.env["SCHEMA_REGISTRY_LISTENERS"] = f"http://127.0.0.1:{registry.port}"
        assert waiting.start().wait_for_line("ZooKeeper").stop() == 0
        registry.start().wait_for_line("ZooKeeper")
        assert registry.run("container-health")[0] == 1
        stack.add(("container-zookeeper", "127.0.0.1", str(zookeeper))).start()
        node = stack.add(KAFKA_ZOOKEEPER_CONNECT=f"127.0.0.1:{zookeeper}")
        node.env["KAFKA_LISTENERS"] = f"PLAINTEXT://127.0.0.1:{node.port}"
        node.start().ready()
        registry.wait_for_line("Server started")
        assert Registry(registry.port).register("s", '"int"') == 1
        assert registry.run("container-health")[0] == 0


def test_both_kinds_of_registry_have_metrics():
    port = free_port()
    with (
        one_node() as (broker, api),
        Standalone(
            broker.bootstrap, OPTS=f"-javaagent:a.jar=127.0.0.1:{port}:/dev/null"
        ) as process,
    ):
        for source, registry in ((broker, api), (process.port, process.api)):
            failures = metrics.Scrape(source).total("ottla_registry_failed_requests_total")
            registry.register("a", '"int"')
            registry.register("a", '"long"')
            registry.register("p", **proto("message M {}"))
            registry.rejects("a", "{")
            scrape = metrics.Scrape(source)
            assert scrape.values("ottla_registry_versions") == [2, 0, 1]
            assert scrape.total("ottla_registry_subjects") == 2
            assert scrape.total("ottla_registry_failed_requests_total") == failures + 1
        assert (
            metrics.Scrape(port).total("kafka_schema_registry_registered_count_registered_count")
            == 3
        )


if __name__ == "__main__":
    cases.main("cluster", globals())
