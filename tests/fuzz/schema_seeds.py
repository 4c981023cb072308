"""First inputs of the targets of schema/, and of fuzz_registry."""

import json
import os
import random
import sys

sys.path.append(
    os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "clients", "registry")
)

import generate

JSON_SCHEMA = """{"$id":"a://b/c","$schema":"/draft/2020","type":["object","array"],"required":["a"],
"properties":{"a":{"$ref":"i#/d/0"},"b":{"oneOf":[{"$ref":"#"},{"enum":[1.0]},{"not":{"const":1}}]}},
"patternProperties":{"^c":{"$anchor":"n","multipleOf":2,"maximum":1}},"dependencies":{"a":["b"]},
"additionalProperties":false,"prefixItems":[{"$ref":"#n"}],"items":{"allOf":[{"pattern":"x"}]}}"""


def part(tag, *contents):
    data = b"".join(contents)
    return bytes([tag << 3 | 2, len(data)]) + data


def avro_schema_seeds():
    for seed in range(60):
        maker = generate.Avro(random.Random(seed))
        schema = maker.type(2)
        other = json.dumps(maker.mutated(schema)) if seed % 3 else ""
        yield f"{seed % 10:c}{json.dumps(schema)}\0{other}".encode()


def avro_data_seeds():
    yield b'\1[null,1.5,{"int":"2024-02-29"},{"long":"1969-01-01T00:00:00.5+01:00"},{"E":"A"}]'
    yield b'\1[{"bytes":-1.25e2},{"F":77},{"a":"23:59:59.001"},{"r":{"r":"x"}}]'
    for seed in range(12):
        yield bytes([0, 2, 2 * seed, 2, 0, 0])
        yield f"\2{json.dumps(generate.Avro(random.Random(seed)).type(2))}\0\0".encode()


def json_schema_seeds():
    for other in ("", JSON_SCHEMA.replace("b", "c")):
        yield f'\1{JSON_SCHEMA}\0{other}\0{{"d":[true]}}'.encode()


def proto_text_seeds():
    yield b"\1message M { map<bool, M> b = 2; oneof o { M m = 4; } enum E { A = 0; } reserved 9; }"
    yield b"\0message M { required int32 a = 1; M b = 2; }\0message M { oneof o { M b = 2; } }"
    for seed in range(10):
        text = generate.Proto(random.Random(seed)).file().replace("base.proto", "i")
        yield f"{seed:c}{text}\0\0{generate.Proto.BASE}".encode()


def proto_data_seeds():
    yield b'\1{"a":[1],"b":{"true":{"c":"AA=="}},"g":{"e":"A"},"m":{"f":1.5}}'
    yield b'\1{"t":"2024-02-29T00:00:00.5Z","d":"-1.5s","v":{"a":[null,1]},"u":"7","k":"aB,c"}'
    yield b"\0\0" + part(1, b"\1\2") + part(2, b"\x08\1") + part(4, part(7, b"x"))
    yield b"\0\0" + b"".join(part(tag, b"\x08\1") for tag in range(8, 13))
    for name in (b"Value", b"Struct", b"Duration", b"FieldMask"):
        text = b"package google.protobuf; message %s { %s paths = 1; }\0" % (name, name)
        yield from (b"\2" + text + b"\0" + part(1), b"\3" + text + b'"1s"')


def proto_descriptor_seeds():
    field = part(2, part(1, b"f"), b"\x18\1\x20\1\x28\5\x48\0", part(7, b"1"), part(8, b"\x18\1"))
    message = part(4, part(1, b"M"), field, part(8, part(1, b"o")), part(9, b"\x08\2\x10\3"))
    enum = part(5, part(1, b"E"), part(2, part(1, b"A"), b"\x10\0"))
    service = part(6, part(1, b"S"), part(2, part(1, b"m"), part(2, b".M"), part(3, b"M")))
    yield b"\x09" + enum + part(4, part(1, b"M")) + service
    yield b"\3" + part(3, b"confluent/meta.proto") + message + enum + service


def registry_seeds():
    start = (
        r"""POST /subjects/a/versions {"schema":"\"int\"","metadata":{"properties":{"k":"v"}}}
POST /subjects/a/versions {"version":-1,"metadata":{"properties":{"confluent:reserved":"a, b"}}}
POST /subjects/:.c:b/versions?normalize=true {"schema":"[]","references":[%s]}
"""
        % '{"name":"n","subject":":.:a","version":-1}'
    )
    for lines in (
        [
            'POST /subjects/p/versions {"schemaType":"PROTOBUF","schema":"message M{}"}',
            'POST /subjects/p/versions/1/tags {"rulesToMerge":{"domainRules":[{"name":"r"}]},'
            '"tagsToAdd":[{"schemaEntity":{"entityPath":"M","entityType":""},"tags":["t"]}]}',
            'POST /subjects/p/versions?findTags=* {"propagateSchemaTags":true}',
        ],
        [
            "DELETE /subjects/:.c:b",
            "DELETE /contexts/c/subjects/b?permanent=true",
            "DELETE /contexts/c",
        ],
        ["DELETE /subjects/:.c:b/versions/1", "DELETE /subjects/:.c:b/versions/1?permanent=true"],
        [
            'PUT /mode?force=true {"mode":"IMPORT"}',
            'POST /subjects/a/versions {"schema":"[]","id":3,"version":2}',
        ],
        [
            'PUT /config/a {"compatibility":"FULL","alias":"b","validateFields":true,'
            '"defaultRuleSet":{"domainRules":[{"name":"r"}]}}',
            'POST /compatibility/subjects/a/versions/1?verbose=true {"schema":"[]"}',
            "DELETE /config/a",
        ],
        [
            "GET /schemas?limit=1",
            "GET /schemas/ids/1/versions?subject=b",
            "GET /subjects/a/metadata?key=k&value=v",
            "GET /subjects/a/versions/1/referencedby",
            "GET /subjects",
            "GET /schemas?aliases=true&ruleType=&referenceFormat=qualified",
            "DELETE /mode?recursive=true",
            "GET /contexts",
            "GET /schemas/guids/00",
        ],
        [
            'R {"keytype":"SCHEMA","subject":"a","version":2} '
            '{"id":4,"schema":"[]","deleted":true}',
            'POST /subjects/a?deleted=true {"schema":"[]"}',
            'R {"keytype":"CLEAR_SUBJECT"} {}',
        ],
    ):
        yield (start + "\n".join(lines)).encode()


SCHEMA_SEEDS = {
    "avro_schema": avro_schema_seeds,
    "avro_data": avro_data_seeds,
    "json_schema": json_schema_seeds,
    "json_data": lambda: [JSON_SCHEMA.encode(), rb'["\ud83d\ude00\u0000", -1.5e3, /**/ null]'],
    "proto_text": proto_text_seeds,
    "proto_descriptor": proto_descriptor_seeds,
    "proto_data": proto_data_seeds,
    "registry": registry_seeds,
}
