#!/usr/bin/env python3
"""The Schema Registry's REST API on one node."""

import hashlib
import json
import os
import sys
import time
import urllib.request
import uuid

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
from http_api import Api, quoted
from registry import MEDIA_TYPE, compact, one_node, record, reference

V1, V2, V3 = record(a="int"), record(a="int", b=("int", 0)), record(a="int", b="int")


def test_registration_lookup_and_lists():
    with one_node() as (broker, api):
        assert (api.get(""), api.get("/subjects"), api.get("/contexts")) == ({}, [], ["."])
        assert Api(broker).error("GET", "/topics/_schemas")[0] == 404
        assert [api.register("s", one) for one in (V1, V2, V1)] == [1, 2, 1]
        assert api.register(quoted("a/ü +"), "\ufeff" + V1.replace(",", ",\r\n"), unknown=1) == 1
        guid = str(uuid.UUID(hashlib.md5(V2.encode()).hexdigest()))
        schema = {"guid": guid, "schemaType": "AVRO", "schema": V2}
        written_ms = api.get("/schemas/ids/2")["ts"]
        assert abs(written_ms / 1000 - time.time()) < 600
        by_id = {"subject": "s", "version": 2, "ts": written_ms, "deleted": False} | schema
        version = by_id | {"id": 2}
        expected = {
            "/subjects": ["a/ü +", "s"],
            "/subjects/?subjectPrefix=a%2F": ["a/ü +"],
            "/subjects?offset=1&limit=1": ["s"],
            "/subjects/s/versions": [1, 2],
            "/subjects/s/versions/latest": version,
            "/subjects/s/versions/-1": version,
            "/schemas/ids/2?fetchMaxId=True": by_id | {"maxId": 2},
            "/schemas/ids/1/subjects": ["a/ü +", "s"],
            "/schemas/ids/2/versions": [{"subject": "s", "version": 2}],
            "/schemas?latestOnly=true&subjectPrefix=s": [version],
            f"/schemas/guids/{guid}": schema,
            f"/schemas/guids/{guid}/ids": [{"context": ".", "id": 2}],
        }
        for _ in range(2):
            assert {path: api.get(path) for path in expected} == expected
            assert api.call("POST", "/subjects/s?normalize=False", schema=V2) == version
            assert compact(api.get("/subjects/s/versions/2/schema")) == V2 == api.text
            broker.restart()
            api.wait()


def test_errors_and_limits():
    with one_node() as (_, api):
        api.register("s", V1)
        expected = {
            "/subjects/x/versions": 40401,
            "/subjects/s/versions/2": 40402,
            "/subjects/s/versions/0": 42202,
            "/subjects/s/versions/%ff": 42202,
            "/schemas/ids/9": 40403,
            "/schemas/guids/1": 40403,
            "/config/s": 40408,
            "/mode/s": 40409,
            "/associations/resources/-/t": 404,
            "/subjects/s": 405,
            "/subjects?limit=x": 400,
        }
        assert {path: api.error("GET", path) for path in expected} == expected
        assert api.error("POST", "/subjects/s", schema=V2) == 40403
        assert api.error("POST", "/subjects/s", data="{") == 400
        assert api.error("PUT", "/config", compatibility="sideways") == 42203
        assert api.error("PUT", "/mode", mode="x") == 42204
        assert {api.rejects(name, V1) for name in ("a%0A", "a%00", "%ff", "__GLOBAL", ":.c:")} == {
            42208
        }
        assert {api.rejects("t", one) for one in ("", "{", '"x"', {})} == {42201}
        assert api.rejects("t", V1, schemaType="XML") == 42201
        assert api.rejects("t", compact({"$ref": api.url}), schemaType="JSON") == 42201
        assert api.rejects("t", "[" * 100000) == 42209
        assert api.rejects("t", compact({"type": "int", "x": "x" * 1000000})) == 42209
        assert api.register("t", record(**{f"f{i}": "int" for i in range(20000)})) == 2


def test_all_levels():
    """The verdicts for three candidates, as the third version."""
    levels = {
        "NONE": "+++",
        "BACKWARD": "++-",
        "BACKWARD_TRANSITIVE": "-+-",
        "FORWARD": "+-+",
        "FORWARD_TRANSITIVE": "+--",
        "FULL": "+--",
        "FULL_TRANSITIVE": "---",
    }
    second = record(a=("int", 0), b=("int", 0))
    with one_node() as (_, api):
        for level, verdicts in levels.items():
            assert api.call("PUT", "/config", compatibility=level) == {"compatibility": level}
            for i, schema in enumerate((V3, record(a="long"), record(c="int"))):
                api.register(f"{level}{i}", V1)
                api.register(f"{level}{i}", second)
                path, passes = f"/subjects/{level}{i}/versions", verdicts[i] == "+"
                assert api.call("POST", "/compatibility" + path, schema=schema) == {
                    "is_compatible": passes
                }, path
                assert api.send("POST", path, schema=schema)[0] == (200 if passes else 409)
        assert "field 'c'" in api.text
        assert api.rejects("FULL0", "{}", schemaType="JSON") == 409
        assert api.delete("/config") == {"compatibilityLevel": "FULL_TRANSITIVE"}
        assert api.get("/config/x?defaultToGlobal=true") == {"compatibilityLevel": "BACKWARD"}
        result = api.call(
            "POST", "/compatibility/subjects/FULL0/versions/1?verbose=true", schema=V3
        )
        assert "READER_FIELD_MISSING_DEFAULT_VALUE" in result["messages"][0]
        assert api.call("POST", "/compatibility/subjects/x/versions/latest", schema=V1)[
            "is_compatible"
        ]


def test_soft_and_hard_deletion():
    with one_node() as (_, api):
        api.register("s", V1)
        api.register("s", V2)
        api.call("PUT", "/config/s", compatibility="NONE")
        assert api.error("DELETE", "/subjects/s/versions/1?permanent=true") == 40407
        assert api.error("DELETE", "/subjects/s?permanent=true") == 40405
        assert api.delete("/subjects/s/versions/1") == 1
        assert api.error("DELETE", "/subjects/s/versions/1") == 40406
        assert api.get("/subjects/s/versions?deletedOnly=true") == [1]
        assert api.get("/schemas/ids/1")["schema"] == V1
        assert api.call("POST", "/subjects/s?deleted=true", schema=V1)["version"] == 1
        assert api.register("s", V1) == 1
        assert api.get("/subjects/s/versions?deleted=true") == api.delete("/subjects/s") == [2, 3]
        assert api.error("DELETE", "/subjects/s") == 40404
        assert (api.get("/subjects"), api.get("/subjects?deleted=true")) == ([], ["s"])
        assert api.delete("/subjects/s?permanent=true") == [2, 3]
        assert (api.error("GET", "/schemas/ids/1"), api.error("GET", "/config/s")) == (40403, 40408)
        assert api.register("s", V1) == 3 and api.get("/subjects/s/versions") == [1]


def test_references_and_normalisation():
    with one_node() as (_, api):
        outer = record("Outer", r="R")
        assert api.rejects("o", outer, references=[reference("R", "r")]) == 42201
        api.register("r", V1)
        assert api.register("o", outer, references=[reference("R", "r", -1)]) == 2
        assert api.get("/schemas/ids/2")["references"] == [reference("R", "r")]
        inlined = api.get("/schemas/ids/2?format=resolved")["schema"]
        assert inlined == outer.replace('"R"', V1) and api.register("o", inlined) == 2
        assert api.get("/subjects/r/versions/1/referencedby") == [2]
        assert api.error("DELETE", "/subjects/r") == 42206
        assert api.delete("/subjects/o") == api.delete("/subjects/r") == [1]
        assert api.rejects("o", outer, references=[reference("R", "r")]) == 42201
        assert api.register("j", '{"a":0.10,"b":1}', schemaType="JSON") == 3
        other = {"schema": '{"b":1,"a":0.10}', "schemaType": "JSON"}
        assert api.error("POST", "/subjects/j", **other) == 40403
        assert api.call("POST", "/subjects/j?normalize=true", **other)["id"] == 3
        api.call("PUT", "/config", normalize=True)
        assert api.register("k", **other) == 3


def test_modes_and_import():
    with one_node() as (_, api):
        api.register("s", V1)
        assert api.rejects("s", V2, id=7) == api.error("PUT", "/mode", mode="IMPORT") == 42205
        api.call("PUT", "/mode", mode="READONLY")
        assert api.rejects("s", V2) == api.error("DELETE", "/subjects/s") == 42205
        assert api.register("s", V1) == 1
        api.call("PUT", "/mode/s", mode="READWRITE")
        api.delete("/subjects/s")
        api.call("PUT", "/mode", mode="READONLY_OVERRIDE")
        assert api.rejects("s", V2) == 42205
        api.delete("/mode/s")
        api.call("PUT", "/mode", mode="IMPORT")
        assert api.register("s", V3, id=70, version=5) == 70
        assert api.register("s", '"int"', id=1, version=2) == 1
        assert api.rejects("t", V2) == api.rejects("t", V2, id=70) == 42205
        api.call("PUT", "/mode", mode="READWRITE")
        assert api.register("s", V1) == 71 and api.get("/subjects/s/versions") == [2, 5, 6]


def test_contexts_and_aliases():
    with one_node() as (_, api):
        assert api.register(":.:s", V1) == api.register(":.c:t", V2) == 1
        assert api.get("/contexts") == [".", ".c"] and api.get("/subjects") == [":.c:t", "s"]
        assert api.get("/contexts/.c/subjects") == [":.c:t"]
        for path in (
            "/contexts/.c/schemas/ids/1",
            "/schemas/ids/1?subject=:.c:",
            "/schemas/ids/1?subject=t",
        ):
            assert api.get(path)["schema"] == V2
        api.call("PUT", "/config/:.__GLOBAL:", compatibility="FULL")
        api.call("PUT", "/config", compatibility="NONE")
        assert api.get("/config/:.c:t?defaultToGlobal=true") == {"compatibilityLevel": "FULL"}
        api.call("PUT", "/config/other", alias=":.c:t")
        assert api.get("/subjects/other/versions/1")["schema"] == V2
        assert api.error("DELETE", "/contexts/.c") == 42211
        api.delete("/subjects/:.c:t")
        api.delete("/subjects/:.c:t?permanent=true")
        assert api.send("DELETE", "/contexts/.c")[0] == 204 and api.get("/contexts") == ["."]


def test_metadata_and_rules():
    rules = {"domainRules": [{"name": "r", "mode": "WRITE", "type": "CEL", "expr": "a > 0"}]}
    with one_node() as (_, api):
        api.call("PUT", "/config/s", compatibilityGroup="major")
        api.register("s", V1, metadata={"properties": {"major": "1"}}, ruleSet=rules)
        assert api.register("s", V1) == 1 and api.register("t", V1) == 2
        assert api.rejects("s", V3) == 409
        api.call("PUT", "/config/s", overrideMetadata={"properties": {"owner": "x"}})
        api.register("s", V3, metadata={"properties": {"major": "2"}})
        latest = api.get("/subjects/s/versions/latest")
        assert latest["ruleSet"] == rules and latest["metadata"] == {
            "properties": {"major": "2", "owner": "x"}
        }
        assert api.get("/subjects/s/metadata?key=major&value=1")["version"] == 1
        assert api.rejects("s", V3, ruleSet={"migrationRules": rules["domainRules"]}) == 42210


def test_versions_and_reserved_fields_in_metadata():
    def reserving(names):
        return {"metadata": {"properties": {"confluent:reserved": names}}}

    with one_node() as (_, api):
        assert [api.register("s", one, version=-1) for one in (V1, V2, V2, V1)] == [1, 2, 2, 3]
        assert api.get("/schemas/ids/3")["metadata"] == {"properties": {"confluent:version": "3"}}
        assert api.register("s", V2) == api.call("POST", "/subjects/s", schema=V2)["id"] == 2
        assert api.rejects("s", V2, version=9) == 42201 and api.register("s", "") == 3
        assert api.register("unchecked", V1, **reserving("a")) == 4
        api.call("PUT", "/config", validateFields=True, compatibility="NONE")
        for kind, text in (
            ("AVRO", V1),
            ("JSON", '{"properties": {"a": {}}}'),
            ("PROTOBUF", "message M { optional bool a = 1; }"),
        ):
            api.register(kind, text, schemaType=kind, **reserving("x"))
            for names, field in (("x, a", "a"), ("y", "x")):
                assert api.rejects(kind, text, schemaType=kind, **reserving(names)) == 409
                assert f"reserved field {field}" in api.text
        one, two = (
            api.call("POST", "/subjects/g/versions", schema=V1, metadata={"properties": pairs})
            for pairs in ({"k": "vw"}, {"kv": "w"})
        )
        assert one["id"] != two["id"]
        assert uuid.UUID(one["guid"]).bytes == hashlib.md5(f"{V1}\1kvw".encode()).digest()


def test_tags_are_written_into_the_text():
    def tags(path, *names):
        return [{"schemaEntity": {"entityPath": path, "entityType": "sr_field"}, "tags": [*names]}]

    with one_node() as (_, api):
        for kind, path, text in (
            ("AVRO", "p.R.a", record("p.R", a=["null", "R"])),
            ("JSON", "array.object.a", '{"items": {"properties": {"a": {}}}}'),
            ("PROTOBUF", "M.a", "package p; message M { map<bool, M> a = 1; }"),
        ):
            versions = f"/subjects/{kind}/versions"
            api.register(kind, text, schemaType=kind, schemaTagsToAdd=tags(path, "PII", 'a"b'))
            assert api.get(versions + "/1?findTags=other")["schemaTags"] == []
            change = {
                "tagsToRemove": tags(path, "PII"),
                "rulesToMerge": {"domainRules": [{"name": "x"}, {"name": "y"}]},
                "rulesToRemove": ["x"],
            }
            second = api.call("POST", versions + "/1/tags", newVersion=2, **change)
            assert "PII" not in second["schema"] and "confluent" in second["schema"]
            assert second["ruleSet"] == {"domainRules": [{"name": "y"}]}
            assert api.get(versions + "/2?findTags=*")["schemaTags"] == tags(path, 'a"b')
            assert (
                api.register(kind, text, schemaType=kind, propagateSchemaTags=True) == second["id"]
            )
            assert api.error("POST", versions + "/2/tags", tagsToAdd=tags("no", "PII")) == 42201


def test_rarer_parameters():
    with one_node() as (_, api):
        api.register(":.c:r", V1, ruleSet={"domainRules": [{"name": "r", "type": "CEL"}]})
        api.register(":.c:o", record("O", r="R"), references=[reference("R", "r")])
        found = api.get("/subjects/o/versions/1?referenceFormat=qualified")
        assert (found["subject"], found["references"]) == (":.c:o", [reference("R", ":.c:r")])
        assert api.call("POST", "/subjects/r", schema=V1)["subject"] == ":.c:r"
        assert api.error("GET", "/subjects/r/versions") == 40401
        assert api.get("/contexts?contextPrefix=.c") == [".c"]
        assert [one["id"] for one in api.get("/contexts/.c/schemas?ruleType=CEL")] == [1]
        api.call("PUT", "/config/short", alias=":.c:r")
        assert [one["aliases"] for one in api.get("/schemas?aliases=true")] == [["short"]]
        api.delete("/subjects/:.c:o")
        path = "/subjects/:.c:r/versions/1/referencedby"
        assert (api.get(path), api.get(path + "?deleted=true")) == ([], [2])
        for name in (":.c:", ":.c:r", "other"):
            api.call("PUT", f"/mode/{name}", mode="READONLY")
        assert api.delete("/mode/:.c:?recursive=true") == api.get("/mode/other")
        api.call("PUT", "/mode/other", mode=None)
        assert api.error("GET", "/mode/:.c:r") == api.error("GET", "/mode/other") == 40409
        text = "message M { extensions 5; option (o) = 1; } extend M { optional M m = 5; }"
        api.register("p", text, schemaType="PROTOBUF")
        assert api.get("/schemas/ids/1?format=ignore_extensions")["schema"] == "\nmessage M {}\n"
        path = "/compatibility/subjects/p/versions"
        assert api.error("POST", path, schema="{") == 42201
        assert "column" in api.call("POST", path + "?verbose=true", schema="{")["messages"][0]
        assert api.rejects("t", V1, schemaTagsToAdd=[{"tags": ["PII"]}]) == 42201
        short = record("N", n=["null", "N"]).replace('"fields"', '"namespace":"a","fields"')
        assert api.register("n", short) == api.register("m", record("a.N", n=["null", "a.N"]))
        for accept, chosen in (
            (f"{MEDIA_TYPE}; q=0.5, application/json", "application/json"),
            ("text/html, *; q=.2, */*; q=.2", MEDIA_TYPE),
        ):
            request = urllib.request.Request(api.url, headers={"Accept": accept})
            with urllib.request.urlopen(request) as response:
                assert response.headers["Content-Type"] == chosen
        api.headers["Accept"] = "text/html"
        assert api.error("GET", "/subjects") == 406


def test_the_http_api_treats_the_registrys_topic_as_internal():
    with one_node({"ottla.schema.registry.topic": "state"}) as (broker, registry):
        api, rejected = Api(broker), (400, "INVALID_TOPIC_EXCEPTION")
        assert api.error("POST", "/topics", {"name": "state", "partitions": 2}) == rejected
        assert registry.register("a", V1) == 1
        for method, path, body, query in (
            ("POST", "/partitions", {"total": 2}, {}),
            ("PATCH", "/configs", {"configs": {"cleanup.policy": "delete"}}, {}),
            ("DELETE", "/records", None, {"before": -1}),
            ("DELETE", "", None, {}),
        ):
            assert api.error(method, "/topics/state" + path, body, **query) == rejected, path
        cluster = api.get("/cluster")
        assert cluster["topics"] == cluster["internal_topics"] and api.items("/topics") == []
        assert api.get("/topics/state")["internal"]
        assert registry.register("b", V2) == 2


def logical(base, name, **more):
    fixed = {"type": "fixed", "name": "F", "size": base}
    return (fixed if isinstance(base, int) else {"type": base}) | {"logicalType": name, **more}


PRICE = logical("bytes", "decimal", precision=22, scale=2)
LONG_PRICE, SOME_UUID = "12345678901234567890.12", str(uuid.UUID(int=7))
NOT_PRICES = ["", "-", "12,50", " 1", "1.", "1.2.3", "1e", "0x10", "NaN", "0.001", "1e20", "\4â"]
DAY, ONE_MONTH = "2026-01-31T12:00:00", "\1" + "\0" * 11
# (type, [(input, output)], rejected inputs); fractions in the output are compared as text
LOGICAL_VALUES = [
    (PRICE, [("12.50", "12.50"), (12.5, "12.50"), ("-007", "-7.00")], NOT_PRICES),
    (PRICE, [("1E+2", "100.00"), (LONG_PRICE, LONG_PRICE)], [True]),
    (logical(5, "decimal", precision=9, scale=2), [("12.50", "12.50")], ["abcde"]),
    (["null", PRICE], [("12.50", "12.50"), ({"bytes": "12.50"}, "12.50")], ["x"]),
    ([PRICE, "string"], [("free", "free")], []),
    ({"type": "array", "items": PRICE}, [(["1"], ["1.00"])], [["x"]]),
    (json.loads(record("Default", p=(PRICE, "1"))), [({}, {"p": "0.49"})], []),
    (logical("bytes", "decimal", precision=200, scale=2), [("\4â", "\4â")], ["12.50", 12.5]),
    (logical("bytes", "big-decimal"), [("\4\4â\4", "\4\4â\4")], ["12.50", "12.50\n", 12.5]),
    (logical(12, "duration"), [(ONE_MONTH, ONE_MONTH)], ["P1Y2M3DT4H5M", 1]),
    (logical("string", "uuid"), [(SOME_UUID, SOME_UUID)], [7]),
    (logical(16, "uuid"), [("\7" * 16, "\7" * 16)], [SOME_UUID]),
    (logical("int", "date"), [(DAY[:10], DAY[:10]), (1, "1970-01-02")], ["20260131", DAY, 1.5]),
    (logical("int", "time-millis"), [(1, "00:00:00.001")], ["24:00:00", "00:00:00.0001"]),
    (logical("long", "time-micros"), [(DAY[11:], DAY[11:])], ["12:00", "12:00:00Z"]),
    *(
        (logical("long", f"{kind}-{unit}"), [(good, good)], [bad, good.replace("1", "x"), "1"])
        for unit in ("millis", "micros", "nanos")
        for kind, good, bad in (("timestamp", DAY + "Z", DAY), ("local-timestamp", DAY, DAY + "Z"))
    ),
    (logical("long", "timestamp-nanos"), [], ["2263-01-01T00:00:00Z", DAY + ".0000000001Z"]),
    ("bytes", [("12.5", "12.5")], [12.5]),
    ("float", [("Infinity", "Infinity")], [1e39]),
]


def test_a_value_is_stored_as_given_or_rejected():
    with one_node() as (broker, registry):
        api, path = Api(broker), "/topics/t/records"
        api.post("/topics", name="t", partitions=1)

        def send(subject, value):
            body = {"value_subject": subject, "records": [{"value": {"v": value}}]}
            return api.send("POST", path, body).status

        for number, (kind, accepted, rejected) in enumerate(LOGICAL_VALUES):
            registry.register(f"s{number}", record(v=kind))
            for value, expected in accepted:
                assert send(f"s{number}", value) == 200, (kind, value)
                stored = api.read_all("t", last=1, decode=True)[0]["value_decoded"]["json"]
                assert json.loads(stored, parse_float=str) == {"v": expected}, (value, stored)
            for value in rejected:
                assert send(f"s{number}", value) == 400, (kind, value)
        proto = 'syntax = "proto3"; message M { float v = 1; }'
        registry.register("p", proto, schemaType="PROTOBUF")
        assert [send("p", value) for value in (1e38, "Infinity", 1e39)] == [200, 200, 400]


def test_records_that_do_not_fit_their_schema():
    with one_node() as (broker, registry):
        api, path = Api(broker), "/topics/t/records"
        api.post("/topics", name="t", partitions=1)
        registry.register(
            "s", record(a={"type": "array", "items": "null"}, u=(["null", "float"], None))
        )
        for value, cause in (
            ({}, "'a' is missing"),
            ({"a": [], "u": "x"}, "'u'"),
            ({"b": 1}, "'b'"),
            ("{", "column"),
        ):
            body = {"records": [{"value": {"a": []}}, {"value": value}], "value_subject": "s"}
            assert api.error("POST", path, body) == (400, "INVALID_RECORD") and cause in api.message
        assert api.error("POST", path, body | {"value_subject": "x"})[0] == 404
        api.post(
            path,
            records=[{"key": {"a": [], "u": {"float": 0.1}}}],
            key_subject="s",
            value_subject="s",
        )
        endless = {"key_base64": "AAAAAAH+/////38="}
        api.post(path, records=[{"key": "\0\0\0\0\1"}, endless, {"key": "\0\0\0\0\7"}])
        good, short, large, unknown = items = api.read_all("t", decode=True)
        assert good["key_decoded"] == {
            "schema_id": 1,
            "schema_type": "AVRO",
            "json": '{"a":[],"u":0.1}',
        }
        assert (
            "too early" in short["key_decoded"]["error"]
            and "memory" in large["key_decoded"]["error"]
        )
        assert "key_decoded" not in unknown and "key_decoded" not in api.read_all("t")[0]
        api.post(path, records=items)
        api.post(path, records=[{"key_base64": "/////g==", "value": "\0" * 6 + "\1\0"}])
        (found,) = api.read_all("t", decode=True, key="-2")
        assert found["value_decoded"] == {"schema_type": "INT64", "json": "256"}


cases.main("smoke", globals())
