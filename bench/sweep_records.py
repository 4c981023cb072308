"""The rows of `bench/sweep` that move records: each interface, with each format that it has."""

import json
import os
import random
import subprocess
from collections.abc import Callable, Iterator
from functools import partial
from typing import Any

import mqtt
from event_batches import SEED, event
from ottla import BINARY
from registry import compact, of_broker, record
from rest_proxy import Instance

Row = tuple[str, str, Callable[[], object]]  # its name, the name of its reference, its work
WRITE, READ = "kcat -P", "kcat -C"
PARTITIONS, REQUEST_RECORDS = 12, 500
TYPES = {"id": "long", "user": "string", "note": "string", "price": "double", "lat": "double"}
PROTOBUF = {"long": "int64", "string": "string", "double": "double"}
JSON_TYPES = {"long": "integer", "string": "string", "double": "number"}
FIELDS = [f"{PROTOBUF[kind]} {name} = {i};" for i, (name, kind) in enumerate(TYPES.items(), 1)]
SCHEMAS = {
    "AVRO": record("Order", **TYPES),
    "PROTOBUF": f'syntax = "proto3"; message Order {{ {" ".join(FIELDS)} }}',
    "JSON": compact({"properties": {name: {"type": JSON_TYPES[t]} for name, t in TYPES.items()}}),
}


def orders(count: int) -> Iterator[dict[str, object]]:
    rng = random.Random(SEED)
    for number in range(count):
        source = json.loads(event(rng, number))
        yield {
            "id": number,
            "user": source["event_id"],
            "note": source["user_agent"] + source["path"],
            "price": source["price"],
            "lat": rng.uniform(-90, 90),
        }


class Records:
    """`count` records of about 230 bytes, on a broker of many_items.world."""

    def __init__(self, world: Any, count: int) -> None:
        self.world, self.count, self.values = world, count, list(orders(count))
        self.server = ["--bootstrap-server", world.broker.bootstrap]
        self.lines = self.file("lines", self.values)
        topics = ["plain", "copy", "dlt", "back", *SCHEMAS]
        self.ottla("topic", "create", *topics, "--partitions", PARTITIONS)
        for kind, schema in SCHEMAS.items():
            of_broker(world.broker).register(f"{kind}-value", schema, schemaType=kind)
        self.ottla("produce", "plain", stdin=self.lines)
        self.ottla("produce", "dlt", stdin=self.lines)

    def file(self, name: str, values: list[Any]) -> str:
        return str(self.world.file(name, "".join(compact(value) + "\n" for value in values)))

    def run(self, *words: object, stdin: str = os.devnull) -> None:
        with open(stdin, "rb") as source:
            done = subprocess.run(
                [str(word) for word in words],
                stdin=source,
                stdout=subprocess.DEVNULL,
                stderr=subprocess.PIPE,
                env=self.world.env,
                check=False,
            )
        if done.returncode != 0:
            raise RuntimeError(f"{words}: {done.stderr[:500]!r}")

    def ottla(self, *words: object, stdin: str = os.devnull) -> None:
        self.run(BINARY, *words, stdin=stdin)

    def kcat(self, *words: object, stdin: str = os.devnull) -> None:
        self.run("kcat", "-q", "-b", self.world.broker.bootstrap, *words, stdin=stdin)

    def in_requests(self, send: Callable[[list[Any]], object]) -> Callable[[], None]:
        def work() -> None:
            for first in range(0, self.count, REQUEST_RECORDS):
                send(self.values[first : first + REQUEST_RECORDS])

        return work

    def publish(self) -> None:
        device = mqtt.connect(self.world.broker)
        device.publish_all([(f"meter/{i % 100}", compact(v)) for i, v in enumerate(self.values)])
        device.disconnect()

    def writes(self) -> Iterator[Row]:
        api, proxy = self.world.api, self.world.proxy
        produce = partial(self.ottla, "produce", "copy", stdin=self.lines)
        keyed = self.file("keyed", [{"key": v["user"], "value": v} for v in self.values])
        yield WRITE, WRITE, partial(self.kcat, "-P", "-t", "copy", stdin=self.lines)
        yield "produce", WRITE, produce
        yield "produce --json", WRITE, partial(produce, "--json", stdin=keyed)
        for codec in "gzip", "snappy", "lz4", "zstd":
            peer = f"{WRITE} -z {codec}"
            yield peer, peer, partial(self.kcat, "-P", "-t", "copy", "-z", codec, stdin=self.lines)
            yield f"produce -z {codec}", peer, partial(produce, "-z", codec)
        yield "produce, delayed", WRITE, partial(produce, "-H", "ottla-delay-ms=3600000")
        for kind in SCHEMAS:
            words = ("produce", kind, "--subject", f"{kind}-value")
            yield f"produce --subject, {kind}", WRITE, partial(self.ottla, *words, stdin=self.lines)
        tool = ("kafka-console-producer", *self.server, "--topic", "copy")
        yield tool[0], WRITE, partial(self.ottla, *tool, stdin=self.lines)
        rpk = ("rpk", "topic", "produce", "copy")
        yield "rpk topic produce", WRITE, partial(self.ottla, *rpk, stdin=self.lines)

        def post(values: list[Any]) -> None:
            api.post("/topics/copy/records", records=[{"value": value} for value in values])

        def rest(form: str, values: list[Any]) -> None:
            schema = {"value_schema": SCHEMAS["AVRO"]} if form == "avro" else {}
            proxy.produce("copy", *values, form=form, **schema)

        yield "POST /records", WRITE, self.in_requests(post)
        for form in "json", "avro":
            yield f"REST Proxy, produce {form}", WRITE, self.in_requests(partial(rest, form))
        yield "MQTT, publish with QoS 1", WRITE, self.publish
        yield "replay --target", WRITE, partial(self.ottla, "replay", "dlt", "--target", "back")

    def reads(self) -> Iterator[Row]:
        api, proxy = self.world.api, self.world.proxy
        consume = partial(self.ottla, "consume", "plain", "-e")
        yield READ, READ, partial(self.kcat, "-C", "-t", "plain", "-e")
        yield "kcat -J", "kcat -J", partial(self.kcat, "-C", "-t", "plain", "-e", "-J")
        yield "consume --json", "kcat -J", partial(consume, "--json")
        for words in [], ["-v"], ["--where", "price > 199"], ["--key", "none"], ["-g", "readers"]:
            yield " ".join(["consume", *words[:1]]), READ, partial(consume, *words)
        for kind in SCHEMAS:
            decode = partial(self.ottla, "consume", kind, "-e", "--decode")
            yield f"consume --decode, {kind}", "kcat -J", decode
        count = ("--topic", "plain", "--max-messages", str(self.count))
        tool = ("kafka-console-consumer", *self.server, *count, "--from-beginning")
        yield tool[0], READ, partial(self.ottla, *tool)
        self.ottla("group", "seek", "queue", "--share", "-t", "plain", "--to", "first", "--yes")
        share = ("kafka-console-share-consumer", *self.server, *count, "--group", "queue")
        yield share[0], READ, partial(self.ottla, *share)
        rpk = ("rpk", "topic", "consume", "plain", "-n", self.count)
        yield "rpk topic consume", "kcat -J", partial(self.ottla, *rpk)
        yield "GET /records, pages of 100", "kcat -J", partial(api.read_all, "plain")
        yield "GET /records, a search", READ, partial(api.read_all, "plain", where="price>199")
        decoded = partial(api.read_all, "AVRO", limit=10000, decode=True)
        yield "GET /records, decoded", "kcat -J", decoded
        for form in "jsonl", "csv":
            file = partial(api.send, "GET", "/topics/plain/records", format=form)
            yield f"GET /records, {form}", "kcat -J", file
        reader = Instance(proxy, "proxied", "plain")
        yield "REST Proxy, consume json", "kcat -J", partial(reader.take, self.count)
        logs = [f"{self.world.broker.data_dir}/plain-{i}/{0:020}.log" for i in range(PARTITIONS)]
        files = ",".join(filter(os.path.exists, logs))
        dump = partial(self.ottla, "kafka-dump-log", "--print-data-log", "--files", files)
        yield "kafka-dump-log", "kcat -J", dump
