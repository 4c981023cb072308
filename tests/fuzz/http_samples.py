"""A valid request for each route of the JSON API, the REST Proxy and the Schema Registry."""

import base64
import json
import re
import sys
import urllib.parse
from pathlib import Path

from world import ADMIN, CLUSTER_ID

from ottla import TOP
from sasl import password_of

sys.path.insert(0, str(Path(TOP, "features/http_api")))

import openapi

LOGIN = "Basic " + base64.b64encode(f"{ADMIN}:{password_of(ADMIN)}".encode()).decode()
# By a word in the name of a parameter or a member.
NAMES = {
    "cluster": CLUSTER_ID,
    "group": "a-group",
    "transaction": "a-txn",
    "source": "127.0.0.1:1",
    "broker": "1",
    "partition": "0",
    "user": "other",
    "principal": "User:other",
    "where": "key exists",
    "base64": "AA==",
    "target": "b",
    "topic": "a",
    "id": "1",
    "v": "1",
}
AVRO = '{"type":"record","name":"R","fields":[{"name":"n","type":["null","int"]}]}'
SCHEMAS = (
    {"schema": AVRO, "references": [], "metadata": {"properties": {"k": "v"}}},
    {"schemaType": "JSON", "schema": '{"type":"object","properties":{"n":{"type":"integer"}}}'},
    {"schemaType": "PROTOBUF", "schema": 'syntax="proto3";message R{int32 n=1;}'},
)
PARTITION = {"topic": "a", "partition": 0}
# By the end of a route.
PROXY_BODIES = {
    "/records": {"key": {"type": "STRING", "data": "k"}, "value": {"type": "JSON", "data": [1]}},
    "/offsets": {"offsets": [PARTITION | {"offset": 0}]},
    "/positions": {"offsets": [PARTITION | {"offset": 0}]},
    "/subscription": {"topics": ["a"]},
    "{group}": {"name": "a", "format": "json", "auto.offset.reset": "earliest"},
    "{topic}": {"records": [{"key": "k", "value": {"n": 1}, "partition": 0}]},
    "{partition}": {"records": [{"value": 1.5}]},
    "/topics": {"topic_name": "new", "configs": [{"name": "retention.ms", "value": "9999"}]},
    ":alter": {"data": [{"name": "compression.type", "value": "gzip"}]},
    "{name}": {"value": "1"},
    "": {"partitions": [PARTITION]},
}


def message(method, path, body=None, kind="application/json"):
    """Without Content-Length, which the sender adds."""
    head = f"{method} {path} HTTP/1.1\r\nHost: localhost\r\nAuthorization: {LOGIN}"
    head += f"\r\nContent-Type: {kind}\r\nAccept: {kind}"
    return (head + "\r\n\r\n" + ("" if body is None else json.dumps(body))).encode()


def text_for(name):
    return next((one for word, one in NAMES.items() if word in name.split("_")), "a")


def path_of(method, pattern):
    if method == "DELETE":
        pattern = re.sub("{(topic|group|subject|mirror)}$", "doomed", pattern)
    return re.sub(r"{(\w+)}", lambda part: text_for(part[1]), pattern) or "/"


def examples(schema, name=""):
    """Values of an OpenAPI schema: the smallest one, and then one for each optional member."""
    kind = schema.get("type", "string")
    kind = kind[0] if isinstance(kind, list) else kind
    if "enum" in schema:
        return schema["enum"][:1]
    if kind == "array":
        return [[one] for one in examples(schema["items"], name.removesuffix("s"))]
    if kind == "object":
        members = {key: examples(one, key) for key, one in schema.get("properties", {}).items()}
        least = {key: members[key][0] for key in schema.get("required", ())}
        more = [least | {key: one} for key, values in members.items() for one in values]
        return [least, *(one for one in more if one != least)]
    number = max(schema.get("minimum", 0), int(text_for(name) == "1"))
    return [{"string": text_for(name), "boolean": False}.get(kind, number)]


def api():
    for path in ("/", "/health/live", "/health/ready", "/metrics", "/registry/subjects"):
        yield [message("GET", path)]
    for pattern, operations in openapi.document("0")["paths"].items():
        del operations["parameters"]
        for method, described in operations.items():
            members = {one["name"]: one["schema"] for one in described["parameters"]}
            required = [one["name"] for one in described["parameters"] if one["required"]]
            queries = examples({"type": "object", "properties": members, "required": required})
            content = described.get("requestBody", {}).get("content", {}).get("application/json")
            bodies = examples(content["schema"]) if content else [None]
            pairs = [(one, bodies[0]) for one in queries] + [
                (queries[0], one) for one in bodies[1:]
            ]
            for query, body in pairs:
                text = urllib.parse.urlencode(query).replace("=False", "=false")
                url = "/api/v1" + path_of(method.upper(), pattern) + "?" * bool(text) + text
                yield [message(method.upper(), url, body)]


def routes(source):
    """(method, pattern) of each row in a C table of routes."""
    text = Path(TOP, source).read_text()
    for name, value in reversed(re.findall(r"#define (INSTANCE|CLUSTER|TOPIC) (.*)", text)):
        text = re.sub(rf"\b{name}\b", value, text)
    rows = re.findall(r'{("[A-Z]+ [^,]*),', text)
    for prefix in re.findall(r'^    CONFIG_ROUTES\((".*)\),', text, re.M):
        rows += [row.replace(" path", " " + prefix) for row in rows if " path" in row]
    found = ["".join(re.findall('"(.*?)"', row)).split(" ") for row in rows if " path" not in row]
    assert len(found) > 30, source
    return found


def proxy():
    def call(method, pattern):
        body = next(one for end, one in PROXY_BODIES.items() if pattern.endswith(end))
        kind = "application/json" if "/v3" in pattern else "application/vnd.kafka.json.v2+json"
        return message(method, path_of(method, pattern), body if method[0] == "P" else None, kind)

    instance = call("POST", "/consumers/{group}")
    for method, pattern in routes("features/rest_proxy/routes.c"):
        yield [instance] * ("/instances/" in pattern) + [call(method, pattern)]


def registry():
    settings = {"/config": {"compatibility": "FULL"}, "/mode": {"mode": "READWRITE"}}
    for subject, schema in zip("abc", SCHEMAS, strict=True):
        yield [message("POST", f"/subjects/{subject}/versions", schema)]
    for method, pattern in routes("features/registry/routes.c"):
        body = next(
            (one for start, one in settings.items() if pattern.startswith(start)), SCHEMAS[0]
        )
        call = message(method, path_of(method, pattern), body if method[0] == "P" else None)
        yield [message("POST", "/subjects/a/versions", SCHEMAS[0]), call]


def framed(data):
    head, _, body = data.partition(b"\r\n\r\n")
    return head + b"\r\nConnection: close\r\nContent-Length: %d\r\n\r\n" % len(body) + body


def chunked():
    """A whole request with its body in two chunks."""
    head = message("POST", "/topics/a", kind="application/vnd.kafka.json.v2+json")[:-2]
    chunks = b'c\r\n{"records":[\r\nd;x\r\n{"value":1}]}\r\n0\r\nTrailer: 1\r\n\r\n'
    return head + b"Connection: close\r\nTransfer-Encoding: chunked\r\n\r\n" + chunks
