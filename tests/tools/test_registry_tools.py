#!/usr/bin/env python3
"""`ottla schema`, typed `produce` and `consume`, and the Avro console tools."""

import json
import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
from commands import run_ottla
from ottla import free_port
from registry import one_node, record


def runner(broker, url):
    def run(words, *more, stdin="", code=0):
        env = os.environ | {
            "OTTLA_BOOTSTRAP_SERVER": broker.bootstrap,
            "OTTLA_SCHEMA_REGISTRY_URL": url,
        }
        words = (*words.split(), *more)
        done = run_ottla(*words, status=code, stdin=stdin, env=env, cwd=broker.own_dir)
        return done.stdout + (done.stderr if code else "")

    return run


def test_schemas_are_managed_and_used():
    with one_node() as (broker, api):
        closed = f"http://user:secret@127.0.0.1:{free_port()}"
        run = runner(broker, f"{closed},{api.url}/")
        for name, text in (
            ("a", "message A { int32 n = 1; }"),
            ("changed", "message A { string n = 1; }"),
            ("b", 'import "a.proto"; message O { map<bool, A> m = 1; message B { A a = 1; } }'),
        ):
            with open(f"{broker.own_dir}/{name}.proto", "w") as file:
                file.write(f'\ufeffsyntax = "proto3"; // saved\r\n{text}\r\n')
        assert run("schema register x/a a.proto") == "The schema has id 1.\n"
        assert "'A.n'" in run("schema check x/a changed.proto", code=1)
        run("schema register t-value b.proto --reference a.proto=x/a")
        assert (run("schema list"), run("schema list x/a --json")) == ("t-value\nx/a\n", "[1]\n")
        assert run("schema show x/a 1") == api.get("/schemas/ids/1")["schema"]
        error = run(
            "produce t --subject t-value --message O.B", stdin='{"a":{"n":5}}\n{"z":1}\n', code=1
        )
        assert "no field 'z' on line number 2" in error
        run("produce t", stdin="plain\n\0\0\0\0\2\n")
        assert run("consume t -e -n 1") == "\0\0\0\0\2\4\0\0\n\2\x08\5\n"
        run("schema delete t-value")
        assert run("consume t -e --decode") == '{"a":{"n":5}}\nplain\n\0\0\0\0\2\n'
        run("produce numbers", stdin="\0\0\1\1\nfour\n")
        assert run("consume numbers -e -d") == "257\nfour\n"
        assert "not found" in run("schema show t-value", code=1)
        error = run("consume t -e --decode --registry", closed, code=1)
        assert "Cannot use the Schema Registry" in error and "secret" not in error


def test_a_diff_has_both_versions_and_marks_only_the_changes():
    texts = [record(a="int", b="int", c="int"), record(a="long", b="int", c="long"), record()]
    with one_node() as (broker, api):
        run = runner(broker, api.url)
        api.register("s", texts[0])
        assert "only one version" in run("schema diff s", code=1)
        api.register("s", texts[1])
        api.register("s", texts[2])
        assert run("schema diff s").startswith("--- version 2\n+++ version 3\n {\n")
        for pair in ((1, 3), (3, 2), (2, 2), (1, 2)):
            lines = run("schema diff s", *map(str, pair)).splitlines()[2:]
            for number, other in zip(pair, "+-", strict=True):
                kept = "\n".join(line[1:] for line in lines if line[0] != other)
                assert kept == json.dumps(json.loads(texts[number - 1]), indent=2)
        assert "".join(line[0] for line in lines).split() == ["-+", "-+"]


def test_the_avro_console_tools():
    with one_node() as (broker, api):
        run = runner(broker, "")
        common = f"--bootstrap-server {broker.bootstrap} --topic t"
        common += f" --property schema.registry.url={api.url}"
        produce = f"kafka-avro-console-producer {common} --property parse.key=true --property"
        consume = f"kafka-avro-console-consumer {common} --from-beginning"
        consume += " --property print.key=true --max-messages"
        lines = '1\t{"a":{"string":"é"}}\n2\t{"a":null}\n'
        assert "value.schema" in run(produce, 'key.schema="int"', code=1)
        run(
            produce,
            'key.schema="int"',
            "--property",
            "value.schema=" + record(a=["null", "string"]),
            stdin=lines,
        )
        assert api.get("/subjects") == ["t-key", "t-value"] and run(consume, "2") == lines
        text = "org.apache.kafka.common.serialization.String"
        run(
            produce,
            "value.schema.id=2",
            "--property",
            f"key.serializer={text}Serializer",
            stdin='k\t{"a":"x"}\n',
        )
        assert "key has no known schema id" in run(consume, "3", code=1)
        assert run(consume, "3", "--skip-message-on-error") == lines
        assert run(consume, "3", "--key-deserializer", text + "Deserializer").endswith(
            'k\t{"a":{"string":"x"}}\n'
        )


def test_the_protobuf_and_json_schema_console_tools():
    schemas = {
        "protobuf": 'syntax = "proto3"; message M { string a = 1; }',
        "json-schema": '{"type": "object", "properties": {"a": {"type": "string"}}}',
    }
    with one_node() as (broker, api):
        run = runner(broker, api.url)
        for number, (kind, schema) in enumerate(schemas.items(), 1):
            common = f"--bootstrap-server {broker.bootstrap} --topic {kind}"
            common += f" --property schema.registry.url={api.url} --property"
            run(
                f"kafka-{kind}-console-producer {common}",
                "value.schema=" + schema,
                stdin='{"a":"x"}',
            )
            consume = f"kafka-{kind}-console-consumer --from-beginning --max-messages 1 {common}"
            assert run(consume, "print.schema.ids=true") == f'{{"a":"x"}}\t{number}\n'
            with open(os.path.join(broker.own_dir, "unnamed"), "w") as file:
                file.write(schema)
            assert f"id {number}." in run(f"schema register {kind} unnamed")


def test_a_decimal_string_is_bytes_only_in_avros_json_encoding():
    with one_node() as (broker, api):
        price = {"type": "bytes", "logicalType": "decimal", "precision": 4, "scale": 2}
        api.register("t-value", record(p=price))
        common = f"--bootstrap-server {broker.bootstrap} --topic t"
        common += f" --property schema.registry.url={api.url}"
        run = runner(broker, "")
        run(f"kafka-avro-console-producer {common} --property value.schema.id=1", stdin='{"p":"1"}')
        consume = f"kafka-avro-console-consumer {common} --from-beginning --max-messages 1"
        assert run(consume) == '{"p":"1"}\n'


cases.main("tools", globals())
