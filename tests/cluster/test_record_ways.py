#!/usr/bin/env python3
"""Seeded records go in through each front end, and come out of each unchanged."""

import base64
import csv
import io
import json
import os
import random
import sys
import time
from typing import NamedTuple

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
import rest_proxy
import wire
from client import NONE, Client
from commands import run_ottla
from http_api import Api
from transactional import TransactionalProducer

OPTIONS = None
PARTITIONS = 3
COUNT = 60
NUMBERS = ["19.99", "0.30000000000000004", "1.10", "-0", "1e400", "2E-3", "9" * 30, "-12.5"]
PIECES = ["a", "ü", "€", "😀", "\0", "\r\n", "\n", "\t", '"', "\\", ",", " ", "=", "\ufeff", "null"]


class Record(NamedTuple):
    partition: int
    timestamp: int
    key: bytes | None
    value: bytes | None
    headers: tuple


def json_text(draw, depth=2):
    """JSON without white space between its parts."""
    items = [json_text(draw, depth - 1) for _ in range(draw.randrange(3) if depth else 0)]
    members = (f'"m{index % 2}":{item}' for index, item in enumerate(items))
    nested = [f"[{','.join(items)}]", f"{{{','.join(members)}}}"]
    return draw.choice([*NUMBERS, "true", '" a\\u00fc\\/"'] if depth < 2 and not items else nested)


def payload(draw):
    text = "".join(draw.choices(PIECES, k=draw.randrange(1, 6)))
    kinds = [None, b"", draw.randbytes(draw.randrange(1, 12)), text.encode()]
    return draw.choice([*kinds, json_text(draw).encode(), draw.choice(NUMBERS).encode()])


def draw_records(draw):
    now_ms = int(time.time() * 1000)
    records = [
        Record(
            draw.randrange(PARTITIONS),
            now_ms - draw.randrange(10**6),
            payload(draw),
            payload(draw),
            tuple((draw.choice(["", *PIECES]), payload(draw)) for _ in range(draw.randrange(3))),
        )
        for _ in range(COUNT)
    ]
    return by_partition(records)


def by_partition(records):
    return sorted(records, key=lambda record: record.partition)


def b64(data):
    return None if data is None else base64.b64encode(data).decode()


def unb64(text):
    return None if text is None else base64.b64decode(text)


def member(name, data, is_embedded=False):
    """The text of one member. An object or an array may stand in it as it is."""
    try:
        text = None if data is None else data.decode()
    except UnicodeDecodeError:
        return f'"{name}_base64": "{b64(data)}"'
    if is_embedded and text and text[0] + text[-1] in ("{}", "[]") and text.isascii():
        return f'"{name}": {text}'
    return f'"{name}": {json.dumps(text, ensure_ascii=len(text or "") % 2 == 0)}'


def line_of(record):
    headers = (f"{{{member('key', k.encode())}, {member('value', v)}}}" for k, v in record.headers)
    return (
        f'{{"partition": {record.partition}, "timestamp": {record.timestamp}, '
        f"{member('key', record.key, True)}, {member('value', record.value, True)}, "
        f'"headers": [{", ".join(headers)}]}}'
    )


def bytes_of(item, name):
    text = item.get(name)
    return unb64(item.get(f"{name}_base64")) if text is None else text.encode()


def record_of(item):
    headers = tuple((one["key"], bytes_of(one, "value")) for one in item["headers"])
    key, value = bytes_of(item, "key"), bytes_of(item, "value")
    return Record(item["partition"], item["timestamp"], key, value, headers)


class Ways:
    """Each `in_` method writes records to a topic, and each `out_` method reads all of them."""

    def __init__(self, broker, proxy, client):
        self.api, self.proxy, self.client = Api(broker), proxy, client
        self.target = ("-b", broker.bootstrap)

    def source(self, topic, records):
        self.client.create_topic(f"{topic}-source", PARTITIONS)
        self.in_protocol(f"{topic}-source", records)
        return f"{topic}-source"

    def in_protocol(self, topic, records):
        for one in records:
            data = wire.batch([one.value], [one.timestamp], one.key, one.headers)
            assert self.client.produce(topic, one.partition, data)[0] == NONE

    def in_command(self, topic, records):
        run_ottla("produce", topic, "--json", *self.target, stdin="\n".join(map(line_of, records)))

    def in_api(self, topic, records):
        body = f'{{"records": [{",".join(map(line_of, records))}]}}'
        self.api.call("POST", f"/topics/{topic}/records", body.encode())

    def in_copy(self, topic, records):
        path, query = f"/topics/{self.source(topic, records)}/copy", {}
        body = {"target": topic, "keep_timestamps": True}
        while (page := self.api.call("POST", path, body, **query))["remaining"] > 0:
            query = {"cursor": page["next"]}

    def in_pipe(self, topic, records):
        lines = run_ottla("consume", self.source(topic, records), "-e", "--json", *self.target)
        run_ottla("produce", topic, "--json", *self.target, stdin=lines.stdout)

    def in_export(self, topic, records):
        lines = self.file(self.source(topic, records), "jsonl")
        run_ottla("produce", topic, "--json", *self.target, stdin=lines)

    def in_rest_proxy(self, topic, records):
        for one in records:
            stamp = time.strftime("%Y-%m-%dT%H:%M:%S", time.gmtime(one.timestamp // 1000))
            body = {
                "partition_id": one.partition,
                "timestamp": f"{stamp}.{one.timestamp % 1000:03}Z",
                "headers": [{"name": key, "value": b64(value)} for key, value in one.headers],
            }
            for name, data in (("key", one.key), ("value", one.value)):
                body |= {} if data is None else {name: {"type": "BINARY", "data": b64(data)}}
            result = self.proxy.call("POST", f"{self.proxy.cluster()}/topics/{topic}/records", body)
            assert result["error_code"] == 200, result

    def file(self, topic, form, **query):
        response = self.api.send("GET", f"/topics/{topic}/records", format=form, **query)
        assert response.status == 200, response.text
        return response.text

    def out_protocol(self, topic):
        return [
            Record(partition, one["time"], one["key"], one["value"], tuple(one["headers"]))
            for partition in range(PARTITIONS)
            for one in wire.records_in(self.client.fetch_partition(topic, partition, 0)["records"])
        ]

    def out_command(self, topic):
        lines = run_ottla("consume", topic, "-e", "--json", *self.target).stdout
        return [record_of(json.loads(line)) for line in lines.split("\n")[:-1]]

    def out_api(self, topic):
        return [record_of(item) for item in self.api.read_all(topic, limit=7)]

    def out_json_lines(self, topic):
        return [record_of(json.loads(line)) for line in self.file(topic, "jsonl").split("\n")[:-1]]

    def named(self, prefix):
        return {name: getattr(self, name) for name in vars(Ways) if name.startswith(prefix)}


def started():
    return rest_proxy.in_broker()


def test_each_pair_of_ways_keeps_a_record():
    draw = random.Random(OPTIONS.seed)
    with started() as (broker, proxy), Client(broker.port) as client:
        ways = Ways(broker, proxy, client)
        for topic, write in ways.named("in_").items():
            records = draw_records(draw)
            client.create_topic(topic, PARTITIONS)
            write(topic, records)
            for name, read in ways.named("out_").items():
                assert by_partition(read(topic)) == records, (topic, name)
            # The REST Proxy's consumer shows no headers and timestamps.
            found = rest_proxy.Instance(proxy, topic, topic, form="binary").take(COUNT)
            found = [(one["partition"], unb64(one["key"]), unb64(one["value"])) for one in found]
            expected = [(one.partition, one.key, one.value) for one in records]
            assert sorted(found, key=lambda one: one[0]) == expected, topic


def test_a_file_is_whole_or_fails():
    values = [b"%d" % -number for number in range(150000)]
    with started() as (broker, proxy), Client(broker.port) as client:
        ways = Ways(broker, proxy, client)
        client.create_topic("long")
        run_ottla("produce", "long", *ways.target, stdin=b"\n".join(values).decode())
        rows = csv.DictReader(io.StringIO(ways.file("long", "csv")))
        assert [row["value"].encode() for row in rows] == values
        producer = TransactionalProducer(client, "open")
        producer.send("long", 0, [b"open"])
        assert ways.api.error("GET", "/topics/long/records", format="jsonl", last=5)[0] == 409
        page = ways.api.send("GET", "/topics/long/records", format="jsonl", last=5, limit=9)
        assert page.text.count("\n") == 4 and page.getheader("Ottla-Behind-Transaction") == "1"


if __name__ == "__main__":
    cases.main("cluster", globals())
