"""Systematic changes of valid requests: every cut, and every count and number at its limits."""

import json
import re
from copy import deepcopy

import kafka_samples
import mqtt_samples
import world

import mqtt

INT32_MAX = 2**31 - 1
BITS = {"int8": 8, "int16": 16, "int32": 32, "int64": 64}
LONGEST_TEXT = 32767


class Miscounted(list):
    """An array whose count on the wire is not that of its elements."""

    def __init__(self, items, count):
        super().__init__(items)
        self.count = count

    def __len__(self):
        return self.count


def cuts(data):
    return (data[:length] for length in range(1, len(data)))


def places(fields, values, path=()):
    """(path, field) of each value at any depth."""
    for field in fields:
        value = values.get(field.name)
        if value is not None:
            yield (*path, field.name), field
        if value and field.struct is not None:
            inner = (*path, field.name, 0) if field.array else (*path, field.name)
            yield from places(field.struct, value[0] if field.array else value, inner)


def replaced(values, path, change):
    values = parent = deepcopy(values)
    for step in path[:-1]:
        parent = parent[step]
    parent[path[-1]] = change(parent[path[-1]])
    return values


def limits_of(field):
    """The values of one element."""
    if field.kind in BITS:
        return -1, -(1 << BITS[field.kind] - 1), (1 << BITS[field.kind] - 1) - 1
    if field.kind in ("string", "bytes", "records"):
        return None, b"", b"a" * LONGEST_TEXT
    return ()


def kafka_limits(name, values):
    for path, field in places(kafka_samples.REQUESTS[name].fields, values):
        for limit in limits_of(field):
            yield replaced(values, path, lambda _, one=[limit] if field.array else limit: one)
        if field.array:
            for change in (lambda _: None, lambda _: [], lambda one: Miscounted(one, INT32_MAX)):
                yield replaced(values, path, change)


def kafka_arrays(name, values):
    fields = kafka_samples.REQUESTS[name].fields
    return [path for path, field in places(fields, values) if field.array and field.tag is None]


def kafka_repeated(name, version, values, path, count):
    """The body, with `count` copies of that array's element. Only two are encoded."""

    def body(copies):
        changed = replaced(values, path, lambda one: Miscounted(one[:1] * copies, count))
        return world.body_of(name, version, changed)

    one, two = body(1), body(2)
    at = next((i for i, byte in enumerate(one) if byte != two[i]), len(one))
    return one[:at] + two[at : at + len(two) - len(one)] * (count - 1) + one[at:]


def mqtt_limits(data):
    """A length or a number has one, two or four bytes, or is a varint."""
    for at in range(1, len(data)):
        for width, limit in ((1, b"\xff"), (2, b"\xff" * 2), (4, b"\xff" * 4), (2, bytes(2))):
            yield data[:at] + limit + data[at + width :]
        yield data[:at] + b"\xff\xff\xff\x7f" + data[at + 1 :]


def mqtt_repeated(max_bytes):
    """Packets of about that size with as many filters, properties or levels as fit."""
    for version in (4, 5):
        yield version, mqtt_samples.subscribe(version, [f"{i:x}" for i in range(max_bytes // 8)])
        yield version, mqtt_samples.subscribe(version, ["+/" * 32767 + "#"])
        yield version, mqtt.publish_packet(version, "/" * 65535, "x", 1, retain=True)
    yield 5, mqtt.publish_packet(5, "a", "x", 1, pairs=[("", "")] * min(max_bytes // 6, 50000))


def http_cuts(data):
    """Requests that are whole but for a cut target or body."""
    method, target, rest = data.split(b" ", 2)
    head, blank, body = data.partition(b"\r\n\r\n")
    yield from (b" ".join((method, one, rest)) for one in cuts(target))
    yield from (head + blank + one for one in cuts(body))


def http_limits(data, max_bytes):
    """Each number of the target and the body at its limits, and each array as long as fits."""
    line, _, rest = data.partition(b"\r\n")
    body = rest.partition(b"\r\n\r\n")[2]
    for start, end in ((0, line.rindex(b" ")), (len(data) - len(body), len(data))):
        for found in re.compile(rb"(?<=[/= ])\d+(?![\w.])").finditer(data, start, end):
            for limit in (-1, INT32_MAX, 2**63 - 1, -(2**63), 2**64):
                yield data[: found.start()] + b"%d" % limit + data[found.end() :]
    values = json.loads(body or b"{}")
    for key, value in values.items():
        if value and isinstance(value, list):
            count = max_bytes // (len(json.dumps(value[0])) + 2)
            yield data.removesuffix(body) + json.dumps(values | {key: value[:1] * count}).encode()


def http_sizes(framed):
    """The request on the wire, with the size of its body or its first chunk at the limits."""
    for limit in (-1, INT32_MAX, 2**63 - 1, 2**64):
        yield re.sub(rb"(?<=Content-Length: )\d+", b"%d" % limit, framed)
        yield framed.replace(b"\r\n\r\nc\r\n", b"\r\n\r\n%x\r\n" % limit)
