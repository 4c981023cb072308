"""First inputs of fuzz_schema and fuzz_registry."""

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


def schema_seeds():
    for seed in range(60):
        maker = generate.Avro(random.Random(seed))
        schema = maker.type(2)
        yield f"\4{json.dumps(schema)}\0{json.dumps(maker.mutated(schema))}".encode()
        yield f"\x08{json.dumps(schema)}\0\0\0".encode() + bytes(seed % 5)
        text = generate.Proto(random.Random(seed)).file().replace("base.proto", "i")
        yield f"\6{text}\0package p.q; message M1 {{}}\0{generate.Proto.BASE}".encode()
    yield f'\5{JSON_SCHEMA}\0{JSON_SCHEMA.replace("b", "c")}\0{{"d":[true]}}'.encode()
    text = b"""\x0amessage M { repeated sint32 a = 1; map<bool, M> b = 2; group G = 3 { E e = 1; }
        oneof o { M m = 4; bytes c = 5; float f = 6; string s = 7; } enum E { A = 0; } }\0"""
    yield text + b'{"a":[1],"b":{"true":{"c":"AA=="}},"g":{"e":"A"},"m":{"f":1.5}}'
    yield text + b"\0\0\0" + part(1, b"\1\2") + part(2, b"\x08\1") + part(4, part(7, b"x"))
    field = part(2, part(1, b"f"), b"\x18\1\x20\1\x28\5\x48\0", part(7, b"1"), part(8, b"\x18\1"))
    message = part(4, part(1, b"M"), field, part(8, part(1, b"o")), part(9, b"\x08\2\x10\3"))
    enum = part(5, part(1, b"E"), part(2, part(1, b"A"), b"\x10\0"))
    service = part(6, part(1, b"S"), part(2, part(1, b"m"), part(2, b".M"), part(3, b"M")))
    yield b"\7" + part(3, b"confluent/meta.proto") + message + enum + service


def registry_seeds():
    start = (
        r"""POST /subjects/a/versions {"schema":"\"int\"","metadata":{"properties":{"k":"v"}}}
POST /subjects/:.c:b/versions?normalize=true {"schema":"[]","references":[%s]}
"""
        % '{"name":"n","subject":":.:a","version":-1}'
    )
    for lines in (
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
            'PUT /config/a {"compatibility":"FULL","alias":"b",'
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
