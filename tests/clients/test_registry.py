#!/usr/bin/env python3
"""The Schema Registry beside Apache Avro's Java library and protoc, and under Confluent's
serializers."""

import base64
import glob
import importlib
import io
import json
import os
import random
import subprocess
import sys
import sysconfig
from collections import Counter
from datetime import UTC, datetime, timedelta
from decimal import Decimal

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
import toolchains
from http_api import Api
from registry import PEERS, compact, enter_venv, one_node, record, reference, three_nodes

enter_venv()
sys.path.append(PEERS)

import fastavro
import generate
from fastavro.utils import generate_many
from confluent_kafka import schema_registry as confluent
from confluent_kafka.schema_registry import avro, json_schema, protobuf
from confluent_kafka.serialization import SerializationContext
from google.protobuf import descriptor_pb2, json_format
from grpc_tools import protoc

OPTIONS = None
SITE = sysconfig.get_path("purelib")


def ask_avro(lines):
    classes = toolchains.maven_program("avro", os.path.join(PEERS, "AvroOracle.java"))
    words = ["java", "-XX:TieredStopAtLevel=1", "-cp", classes, "AvroOracle"]
    output = subprocess.check_output(words, input="\n".join(lines), encoding="utf-8")
    return [line.split("\t") for line in output.split("\n")[:-1]]


@cases.tag("jvm")
def test_avro_text_and_verdicts_equal_javas():
    source, pairs = random.Random(OPTIONS.seed), []
    for _ in range(OPTIONS.count * 10):
        maker = generate.Avro(source)
        schema = maker.type(3)
        pairs.append((json.dumps(maker.mutated(schema)), json.dumps(schema)))
    seen = Counter()
    with one_node() as (_, api):
        api.call("PUT", "/config", validateNewSchemas=True)
        for i, ((new, old), (text, verdict)) in enumerate(
            zip(pairs, ask_avro(map("\t".join, pairs)), strict=True)
        ):
            status, result = api.send("POST", f"/subjects/new{i}/versions", schema=new)
            assert (result["schema"] if status == 200 else "invalid") == text, (
                new,
                result,
                text,
                verdict,
            )
            seen[verdict if status == 200 else text] += 1
            if status == 200:
                api.register(f"old{i}", old)
                result = api.call(
                    "POST", f"/compatibility/subjects/old{i}/versions?verbose=true", schema=new
                )
                assert compact(result["is_compatible"]) == verdict, (new, old, result)
    assert len(seen) == 3
    return str(dict(seen))


def compile_proto(folder, name, text, *options):
    with open(os.path.join(folder, name), "w") as file:
        file.write(text)
    paths = [f"-I{one}" for one in (folder, SITE + "/grpc_tools/_proto", SITE)]
    assert (
        protoc.main(["protoc", *paths, f"-o{folder}/set", "--retain_options", *options, name]) == 0
    ), text
    with open(folder + "/set", "rb") as file:
        return descriptor_pb2.FileDescriptorSet.FromString(file.read()).file[0]


def import_proto(folder, name, text):
    compile_proto(folder, name + ".proto", text, "--python_out=" + folder)
    sys.path.append(folder)
    importlib.invalidate_caches()
    return importlib.import_module(name + "_pb2")


def comparable(file):
    """Without default JSON names, and without the order that Confluent's layout changes."""

    def clean(fields, messages):
        for field in fields:
            first, *others = field.name.split("_")
            if field.json_name == first + "".join(one[:1].upper() + one[1:] for one in others):
                field.ClearField("json_name")
        for message in messages:
            message.field.sort(key=lambda one: one.number)
            message.nested_type.sort(key=lambda one: one.name)
            for one in message.extension_range:
                one.ClearField("options")
            clean([*message.field, *message.extension], message.nested_type)

    file.name = "default"
    clean(file.extension, file.message_type)
    return json_format.MessageToDict(file)


def check_proto(api, folder, subject, text, references):
    common = {"schemaType": "PROTOBUF", "references": references}
    compiled = compile_proto(folder, "it.proto", text)
    encoded = base64.b64encode(compiled.SerializeToString()).decode()
    expected, normalized = comparable(compiled), set()
    for form, schema in (("text", text), ("descriptor", encoded)):
        found = api.register(subject + form, schema, **common)
        served = api.get(f"/schemas/ids/{found}?format=serialized")["schema"]
        decoded = comparable(
            descriptor_pb2.FileDescriptorProto.FromString(base64.b64decode(served))
        )
        assert decoded == expected, (form, text, decoded, expected)
        assert api.register(subject + form, encoded, **common) == found
        path = f"/subjects/{subject}{form}-normal/versions?normalize=true"
        normalized.add(api.call("POST", path, schema=schema, **common)["schema"])
    assert len(normalized) == 1, normalized
    stored = api.get(f"/subjects/{subject}text/versions/1")["schema"]
    assert comparable(compile_proto(folder, "it.proto", stored)) == expected, stored


def test_protobuf_descriptors_equal_protocs():
    source = random.Random(OPTIONS.seed)
    with one_node() as (broker, api):
        import_proto(broker.own_dir, "base", generate.Proto.BASE)
        api.register("base", generate.Proto.BASE, schemaType="PROTOBUF")
        for i in range(OPTIONS.count):
            check_proto(
                api,
                broker.own_dir,
                f"s{i}",
                generate.Proto(source).file(),
                [reference("base.proto", "base")],
            )


def test_googles_files_equal_protocs():
    paths = glob.glob(SITE + "/google/type/*.proto") + glob.glob(
        SITE + "/grpc_tools/_proto/google/protobuf/*.proto"
    )
    paths = [one for one in paths if "features" not in one]
    assert len(paths) >= 27
    with one_node() as (broker, api):
        for i, path in enumerate(paths):
            with open(path) as file:
                check_proto(api, broker.own_dir, f"s{i}", file.read(), [])
            api.register(
                f"i{i}", f'import "{path[path.rindex("google/") :]}";', schemaType="PROTOBUF"
            )


def text_of(data):
    return base64.b64encode(data).decode()


def convert(broker, subject, stored, **options):
    """Writes the records, and their decoded JSON again: [(that JSON, its new encoding)]."""
    api, path = Api(broker), f"/topics/{subject}/records"
    api.post("/topics", name=subject, partitions=1)
    api.post(path, records=stored)
    decoded = [one["value_decoded"] for one in api.read_all(subject, decode=True)]
    assert all("json" in one for one in decoded), decoded
    api.post(
        path, records=[{"value": one["json"]} for one in decoded], value_subject=subject, **options
    )
    return [
        (
            json.loads(one["json"]),
            item["value"].encode() if "value" in item else base64.b64decode(item["value_base64"]),
        )
        for one, item in zip(decoded, api.read_all(subject, offset=len(stored)), strict=True)
    ]


def test_avro_records_equal_fastavros():
    def plain(data):
        value = fastavro.schemaless_reader(io.BytesIO(data[5:]), schema)
        return json.loads(json.dumps(value, default=lambda raw: raw.decode("latin-1")))

    inner = json.loads(
        record("a.Inner", **{name + "_": name for name in generate.PRIMITIVES if name != "float"})
    )
    others = [
        {"type": "enum", "name": "E", "symbols": ["A", "B"]},
        {"type": "fixed", "name": "F", "size": 3},
    ]
    schema = json.loads(
        record(
            one=inner,
            many={"type": "array", "items": ["null", "long", *others, "a.Inner"]},
            named={"type": "map", "values": "bytes"},
        )
    )
    random.seed(OPTIONS.seed)
    with one_node() as (broker, api):
        prefix, written = api.register("t", compact(schema)).to_bytes(5, "big"), []
        values = list(generate_many(schema, OPTIONS.count))
        values[0]["one"]["string_"], values[0]["many"] = "\0é😀", list(range(20000))
        for value in values:
            fastavro.schemaless_writer(out := io.BytesIO(), schema, value)
            written.append(prefix + out.getvalue())
        results = convert(broker, "t", [{"value_base64": text_of(one)} for one in written])
        assert results == [(plain(one), one) for one in written]


def test_logical_types_equal_fastavros():
    def logical(base, name, **more):
        return {"type": base, "logicalType": name, **more}

    schema = record(
        day=logical("int", "date"),
        clock=logical("long", "time-micros"),
        utc=["null", logical("long", "timestamp-millis")],
        local=logical("long", "local-timestamp-micros"),
        price=logical("bytes", "decimal", precision=28, scale=3),
        count=logical("fixed", "decimal", precision=4) | {"name": "F", "size": 3},
    )
    source, values, written = random.Random(OPTIONS.seed), [], []
    for _ in range(OPTIONS.count * 10):
        at = datetime.min + timedelta(source.randrange(3652059), 0, source.randrange(864 * 10**8))
        bound = 10 ** source.randrange(28)
        values.append(
            {
                "day": at.date(),
                "clock": at.time(),
                "local": at,
                "utc": at.replace(tzinfo=UTC, microsecond=at.microsecond // 1000 * 1000),
                "price": Decimal(source.randint(-bound, bound)).scaleb(-3),
                "count": Decimal(source.randint(-9999, 9999)),
            }
        )
        fastavro.schemaless_writer(out := io.BytesIO(), json.loads(schema), values[-1])
        written.append({"value_base64": text_of(b"\0\0\0\0\1" + out.getvalue())})
    with one_node() as (broker, api):
        api.register("t", schema)
        for value, (decoded, data) in zip(values, convert(broker, "t", written), strict=True):
            assert fastavro.schemaless_reader(io.BytesIO(data[5:]), json.loads(schema)) == value
            for key, one in value.items():
                assert (
                    float(one) == decoded[key]
                    if isinstance(one, Decimal)
                    else one == one.fromisoformat(decoded[key])
                ), (one, decoded)
        for change, status in (
            ({"price": 19.99, "count": 1e3, "day": 7, "utc": "2024-02-29T01:00:00+02:00"}, 200),
            ({"price": 0.0005}, 400),
            ({"count": 10000}, 400),
            ({"day": "2023-02-29"}, 400),
            ({"utc": "2024-01-01T00:00:00.0001Z"}, 400),
        ):
            body = {"value_subject": "t", "records": [{"value": decoded | {"price": 1} | change}]}
            assert Api(broker).send("POST", "/topics/t/records", body).status == status, change
        last = Api(broker).read_all("t", last=1, decode=True)[0]["value_decoded"]["json"]
        assert all(
            part in last for part in ("1970-01-08", "02-28T23:00:00Z", ":19.990,", ":1000}")
        ), last


def test_well_known_types_equal_googles():
    samples = {
        "Timestamp": ["0001-01-01T00:00:00Z", "1969-12-31T23:59:59.000001Z"],
        "Duration": ["0s", "-0.500s", "-7.000000001s"],
        "FieldMask": ["", "a.fooBar,c"],
        "Struct": [{}, {"a": [1.5, None, {"b": False}, []], "c": None}],
        "Value": [None, "", 0],
        "Int64Value": ["0", "-5"],
        "BoolValue": [False],
        "BytesValue": ["", "/w=="],
    }
    files = ("timestamp", "duration", "field_mask", "struct", "wrappers")
    text = 'syntax = "proto3";' + "".join(f'import "google/protobuf/{one}.proto";' for one in files)
    fields = "".join(f"google.protobuf.{one} a{one} = {i};" for i, one in enumerate(samples, 1))
    text += f"message Known {{ {fields} }}"
    with one_node() as (broker, api):
        known = import_proto(broker.own_dir, "known", text).Known
        api.register("t", text, schemaType="PROTOBUF")
        values = [
            json_format.ParseDict({"a" + name: one}, known())
            for name, forms in samples.items()
            for one in forms
        ]
        stored = [
            {"value_base64": text_of(b"\0\0\0\0\1\0" + one.SerializeToString())} for one in values
        ]
        for value, (decoded, data) in zip(values, convert(broker, "t", stored), strict=True):
            assert decoded == json_format.MessageToDict(value), decoded
            assert known.FromString(data[6:]) == value, decoded


def fill(message, source, depth=3):
    def scalar(field):
        bits = {
            field.CPPTYPE_INT32: -31,
            field.CPPTYPE_INT64: -63,
            field.CPPTYPE_UINT32: 32,
            field.CPPTYPE_UINT64: 64,
        }.get(field.cpp_type)
        if bits:
            return source.getrandbits(abs(bits)) * source.choice([0, 1, bits // abs(bits)])
        choices = {
            field.TYPE_BOOL: [True, False],
            field.TYPE_STRING: ["", "\0é"],
            field.TYPE_BYTES: [b"\xff\0"],
            field.TYPE_ENUM: [0, 2, -1],
        }
        return source.choice(choices.get(field.type, [0.1, -2e30, float("inf")]))

    for field in message.DESCRIPTOR.fields if depth else ():
        member, inner = getattr(message, field.name), field.message_type
        for _ in range(source.randrange(3)):
            if inner and inner.GetOptions().map_entry:
                key, value = inner.fields
                if value.message_type:
                    fill(member[scalar(key)], source, depth - 1)
                else:
                    member[scalar(key)] = scalar(value)
            elif inner:
                fill(member.add() if field.is_repeated else member, source, depth - 1)
            elif field.is_repeated:
                member.append(scalar(field))
            else:
                setattr(message, field.name, scalar(field))
    return message


def test_protobuf_records_equal_googles():
    source = random.Random(OPTIONS.seed)
    with one_node() as (broker, api):
        import_proto(broker.own_dir, "base", generate.Proto.BASE)
        api.register("base", generate.Proto.BASE, schemaType="PROTOBUF")
        for i in range(OPTIONS.count):
            text = (
                generate.Proto(source)
                .file()
                .replace("p.q;", f"p.t{i}.q;")
                .replace("required", "optional")
                .replace("google.protobuf.Timestamp", "M1")
            )
            module = import_proto(broker.own_dir, f"t{i}", text)
            name = list(module.DESCRIPTOR.message_types_by_name)[i % 2]
            found = api.register(
                f"t{i}", text, schemaType="PROTOBUF", references=[reference("base.proto", "base")]
            )
            prefix = found.to_bytes(5, "big") + (b"\2\2" if i % 2 else b"\0")
            values = [fill(getattr(module, name)(), source) for _ in range(5)]
            stored = [{"value_base64": text_of(prefix + one.SerializeToString())} for one in values]
            for value, (decoded, data) in zip(
                values, convert(broker, f"t{i}", stored, value_message=name), strict=True
            ):
                assert decoded == json_format.MessageToDict(value), (decoded, value)
                assert data.startswith(prefix) and value.FromString(data[len(prefix) :]) == value


def python_round_trips(writer, reader, topic, broker):
    folder, api = broker.own_dir, Api(broker)
    ours, theirs = (confluent.SchemaRegistryClient({"url": one.url}) for one in (writer, reader))
    order = {"count": 3, "customer": {"name": "Zoë"}}

    def referring(kind, name, inner, outer):
        ours.register_schema(topic + name, confluent.Schema(inner, kind))
        return confluent.Schema(outer, kind, [confluent.SchemaReference(name, topic + name, 1)])

    of_avro = referring(
        "AVRO",
        "Customer",
        record("Customer", name="string"),
        record(count="int", customer="Customer"),
    )
    of_json = referring(
        "JSON",
        "customer.json",
        '{"properties": {"name": {"type": "string"}}}',
        '{"title": "Order", "properties": {"customer": {"$ref": "customer.json"}}}',
    )
    import_proto(folder, "customer", 'syntax = "proto3"; message Customer { string name = 1; }')
    message = import_proto(
        folder,
        "order",
        """syntax = "proto3"; import "customer.proto";
        import "google/protobuf/timestamp.proto"; message First {}
        message Order { optional int32 count = 1; Customer customer = 2;
                        map<string, google.protobuf.Timestamp> times = 3; }""",
    ).Order
    for conf in (
        {},
        {"auto.register.schemas": False},
        {"auto.register.schemas": False, "use.latest.version": True},
        {"schema.id.serializer": confluent.header_schema_id_serializer},
    ):
        ours.clear_caches()
        for kind, value, encode, decode in (
            (
                "avro",
                order,
                avro.AvroSerializer(ours, of_avro, conf=conf),
                avro.AvroDeserializer(theirs),
            ),
            (
                "json",
                order,
                json_schema.JSONSerializer(of_json, ours, conf=conf),
                json_schema.JSONDeserializer(None, schema_registry_client=theirs),
            ),
            (
                "proto",
                message(**order),
                protobuf.ProtobufSerializer(message, ours, conf),
                protobuf.ProtobufDeserializer(message, schema_registry_client=theirs),
            ),
        ):
            context = SerializationContext(topic + kind, "value", [])
            data = encode(value, context)
            assert decode(data, context) == value
            headers = [{"key": key, "value_base64": text_of(raw)} for key, raw in context.headers]
            api.post(
                f"/topics/{topic}/records",
                records=[{"value_base64": text_of(data), "headers": headers}],
            )
            (found,) = api.read_all(topic, last=1, decode=True, field="customer.name", equals="Zoë")
            assert json.loads(found["value_decoded"]["json"]) == order
            assert reader.get(f"/subjects/{topic}{kind}-value/versions") == [1]
            assert len(reader.get(f"/subjects/{topic}{kind}-value/versions/1")["references"]) == 1


def go_round_trips(writer, reader, topic):
    program = os.path.join(
        toolchains.go_build("go-registry", os.path.join(PEERS, "go"), "."), "registry"
    )
    assert (
        subprocess.check_output([program, writer.url, reader.url, topic], timeout=120).split()
        == [b"true"] * 5
    )
    assert reader.get(f"/subjects/{topic}-value/versions/1")["references"]


def test_python_serializers():
    with one_node() as (broker, api):
        Api(broker).post("/topics", name="t", partitions=1)
        python_round_trips(api, api, "t", broker)


@cases.tag("slow")
def test_go_serializers():
    with one_node() as (_, api):
        go_round_trips(api, api, "t")


@cases.tag("slow")
def test_serializers_on_three_nodes_under_kill_9():
    with three_nodes() as (cluster, apis):
        apis[1].register("first", '"int"')
        for turn in range(4):
            leader = cluster.wait_leader("_schemas")
            cluster.create_on(f"t{turn}", [leader % 3 + 1])
            cluster.kill(leader)
            writer, reader = (apis[node] for node in cluster.running())
            if turn % 2 == 0:
                python_round_trips(writer, reader, f"t{turn}", cluster[cluster.running()[0]])
            else:
                go_round_trips(writer, reader, f"t{turn}")
            cluster.start(leader)
            assert apis[leader].wait().dump() == reader.dump()


cases.main(
    "clients", globals(), [("--count", int, 30, "generated .proto files, and tens of Avro pairs")]
)
