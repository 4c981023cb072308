#!/usr/bin/env python3
"""Every reader of stored batches, on every shape of a batch that expands far beyond its size: the
result is right, and the broker stays within its memory budget. A shape that Produce rejects is
stored without validation, as a mirror or an older release stores it."""

import os
import random
import re
import select
import struct
import sys
from collections.abc import Callable
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import NamedTuple

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
import toolchains

toolchains.enter_venv("limits")

import expanding_batches as batches
import message_sets
import mirroring
import mqtt
import registry
import rest_proxy
import share
import tiering
import wire
from client import CODECS, SHARE_KEY, Client, produce_one, wait_for, wait_log
from cluster import Cluster
from expanding_batches import END, FIRST_MS, LAST_MS, MIB, record, run, values
from http_api import Api
from kcat import kcat
from ottla import Broker

NONE, MESSAGE_TOO_LARGE, TOPIC, REJECT = 0, 10, 2, 3
BUDGET = 64 * MIB
SMALL = {"ottla.memory.bytes": BUDGET, "ottla.shards": 1, "log.cleaner.backoff.ms": 50}
UNCHECKED = {"ottla.validate.compressed.records": "false"}
COMPACTED = {"cleanup.policy": "compact", "min.cleanable.dirty.ratio": "0", "segment.ms": "1"}
RECORD, HISTORY = "A compressed record may expand to 16 MiB", "A zstd window or snappy block"
WAIT_S = 120


class Shape(NamedTuple):
    codec: str
    pack: Callable
    bulk: Callable
    rejection: str = ""  # a part of Produce's message
    history: int = 0  # the memory that its codec needs beyond the budget


def medium(count):
    return lambda: values(count, run(MIB - 1000))


def one(key=1, value=0, headers=0):
    return lambda: (1, record(1, run(key), run(value), headers))


def far_repeats():
    """Compression with the default block size would find none of its repeats."""
    return values(10, [random.Random(1).randbytes(64000) * 64])


GZIP, LZ4 = ("gzip", batches.gzip_members), ("lz4", batches.lz4_frame)
SNAPPY, ZSTD = ("snappy", batches.snappy_block), ("zstd", batches.zstd_window(21))


@dataclass
class Scene:
    """A broker, and the batch that each reader gets in a topic of its own."""

    cluster: Cluster
    proxy: rest_proxy.Proxy
    shape: Shape
    made: batches.Expanding

    def __post_init__(self):
        self.broker, self.last = self.cluster[1], self.made.last_offset

    def store(self, topic):
        assert self.cluster.produce(topic, 0, self.made.batch) == 0

    def create(self, topic, **configs):
        self.cluster.create_topic(topic, **configs)
        self.store(topic)

    def start_compaction(self):
        self.create("compacted")
        self.cluster.alter_configs(TOPIC, "compacted", COMPACTED)
        folder = Path(self.broker.data_dir, "compacted-0")

        def is_rolled():
            self.cluster.produce("compacted", 0, wire.batch([b"next"], [LAST_MS + 5000], b"next"))
            return len(list(folder.glob("*.log"))) > 1

        wait_for("a second segment", is_rolled)


def compaction(scene):
    made = scene.made
    scene.start_compaction()
    with scene.cluster.connect() as client:

        def first_batch():
            data = client.fetch("compacted", 0, 0).records
            return data[: 12 + struct.unpack_from(">i", data, 8)[0]]

        wait_for("the cleaning", lambda: first_batch()[21:] != made.batch[21:], WAIT_S, 0.1)
        cleaned = first_batch()
    bulk = made.bulk if scene.last < 1000 else record(scene.last - 1, [b"k"], [])
    is_equal = batches.decompress(made.codec, cleaned[61:]) == b"".join([*bulk, *made.last])
    assert is_equal and len(cleaned) < 2 * len(made.batch) + MIB, len(cleaned)


def lookup_by_time(scene):
    scene.create("timed")
    with scene.cluster.connect() as client:
        assert client.list_offset("timed", 0, LAST_MS) == (NONE, LAST_MS, scene.last)


def remote_tier(scene):
    log = tiering.Log.create(scene.cluster, "tiered", internal_segment_bytes=len(scene.made.batch))
    scene.store("tiered")
    scene.cluster.produce("tiered", 0, wire.batch([b"next"]))
    log.wait_remote(scene.last + 1)
    with scene.cluster.connect() as client:
        found = tiering.list_offset(client, "tiered", LAST_MS)
        assert (found["errorCode"], found["offset"]) == (NONE, scene.last)
        assert log.fetch(client, 0)["records"][21:].startswith(scene.made.batch[21:])


def filtered_queue(scene):
    """Only a record that Produce rejects passes the filter unread."""
    rules = {"ottla.share.order": "key", "ottla.share.filter": "value = last"}
    queue = share.Queue.create(scene.cluster, "queue", configs=rules)
    scene.store("queue")
    with queue.member() as member:
        for offset in [1, scene.last] if scene.shape.rejection == RECORD else [scene.last]:
            assert share.offsets_of(member.take()) == [offset]
            assert member.acknowledge((offset, offset, 1)) == NONE
    queue.wait_start(scene.last + 1)
    if scene.shape.rejection == RECORD:
        wait_log(scene.broker, "cannot read records of topic queue")


def dead_letters(scene):
    scene.cluster.create_topic("dlq.jobs", errors_deadletterqueue_group_enable="true")
    rules = {"topic.name": "dlq.jobs", "copy.record.enable": "true"}
    rules = {"errors.deadletterqueue." + key: value for key, value in rules.items()}
    queue = share.Queue.create(scene.cluster, "jobs", start=scene.last, configs=rules)
    scene.store("jobs")
    with queue.member() as member, scene.cluster.connect() as client:
        assert share.offsets_of(member.take()) == [scene.last]
        assert member.acknowledge((scene.last, scene.last, REJECT)) == NONE
        queue.wait_start(scene.last + 1)
        (letter,) = wire.records_in(client.fetch("dlq.jobs", 0, 0).records)
    assert (letter["key"], letter["value"]) == (END, b"last")


def mqtt_subscribers(scene):
    """The index leads the returning subscriber straight to the batch's last record."""
    mqtt.subscriber(scene.broker, "end", "returning", **mqtt.STORED).disconnect()
    live = mqtt.subscriber(scene.broker, "end")
    live.socket.settimeout(WAIT_S)
    scene.store("mqtt")
    scene.cluster.produce("mqtt", 0, wire.batch([b"end"], key=END))
    assert [got.payload for got in live.until()] == [b"first", b"last"]
    live.disconnect()
    if scene.shape.rejection == RECORD:
        wait_log(scene.broker, "MQTT subscribers skip 1 records of mqtt-0 at offset 1:")
    returning = mqtt.connect(scene.broker, "returning", **mqtt.STORED)
    returning.socket.settimeout(WAIT_S)
    assert [got.payload for got in returning.until()] == [b"first", b"last"]
    returning.disconnect()


def http_api(scene):
    scene.create("browsed")
    api = Api(scene.broker)
    if scene.shape.history:
        assert api.error("GET", "/topics/browsed/records", offset=scene.last)[0] == 413
        assert "raise ottla.memory.bytes" in api.message
        return
    (found,) = api.read_all("browsed", offset=scene.last)
    assert (found["offset"], found["value"]) == (scene.last, "last")
    if scene.shape.rejection:
        assert api.error("GET", "/topics/browsed/records", offset=1)[0] == 413
        assert "offset 1 " in api.message


def proxy_consumer(scene):
    scene.create("proxied")
    partition = {"topic": "proxied", "partition": 0}
    instance = rest_proxy.Instance(scene.proxy.wait(), "g", form="binary")
    instance.post("/assignments", partitions=[partition])
    instance.post("/positions", offsets=[partition | {"offset": scene.last}])
    if scene.shape.history:
        scene.proxy.error("GET", instance.path + "/records", None, "binary")
        assert "raise ottla.memory.bytes" in scene.proxy.message
    else:
        assert [got["offset"] for got in instance.take(1)] == [scene.last]
    instance.delete()


def legacy_fetch(scene):
    if scene.made.codec == "gzip":  # the test's decoder has no other codec
        scene.create("legacy")
        with scene.cluster.connect() as client:
            found = message_sets.fetch(client, 3, "legacy", scene.last)["messages"]
        assert [(got.offset, got.value) for got in found] == [(scene.last, b"last")]


def mirror(scene):
    settings = UNCHECKED | mirroring.SMALL | room_for(scene.made)
    with Broker(settings) as source, Client(source.port) as client:
        client.create_topic("mirrored")
        assert client.produce("mirrored", 0, scene.made.batch) == (NONE, 0)
        mirroring.Mirror(scene.cluster).create(source).wait_end("mirrored", 0, scene.last + 1)
        mirroring.wait_equal(source, scene.broker, "mirrored")


READERS = [compaction, lookup_by_time, remote_tier, filtered_queue, dead_letters]
READERS += [mqtt_subscribers, http_api, proxy_consumer, legacy_fetch, mirror]


@contextmanager
def started(settings):
    with tiering.directory() as store:
        cluster = tiering.single(SMALL | store.settings | settings)
        proxy = rest_proxy.add_to(mqtt.enable(cluster[1]))
        with cluster, cluster.connect() as client:
            client.wait_coordinator(share.ANY_KEY, SHARE_KEY)
            yield cluster, proxy


def room_for(made):
    return {"message.max.bytes": len(made.batch)} if len(made.batch) > MIB else {}


def assert_rejected(batch, text, settings=None):
    with Broker(SMALL | (settings or {})) as broker, Client(broker.port, WAIT_S) as client:
        client.create_topic("t")
        response = produce_one(client, 9, "t", batch)
        assert response["errorCode"] == MESSAGE_TOO_LARGE and text in response["errorMessage"]
        assert broker.memory_bytes() < BUDGET


def run_readers(shape):
    made = batches.build(shape.codec, shape.pack, *shape.bulk())
    if shape.rejection:
        assert_rejected(made.batch, shape.rejection, room_for(made))
    with started(room_for(made) | (UNCHECKED if shape.rejection else {})) as (cluster, proxy):
        scene = Scene(cluster, proxy, shape, made)
        for reader in READERS:
            Path(f"/proc/{scene.broker.pid}/clear_refs").write_text("5")  # resets the peak
            before = scene.broker.memory_bytes("VmRSS")
            reader(scene)
            peak = scene.broker.memory_bytes()
            print(f"{reader.__name__}: from {before // MIB} to {peak // MIB} MiB")
            assert peak - before < BUDGET + shape.history, reader.__name__


def test_medium_records_in_zstd():
    run_readers(Shape(*ZSTD, medium(100)))


@cases.tag("slow")
def test_medium_records_in_gzip():
    run_readers(Shape(*GZIP, medium(400)))


@cases.tag("ci")
def test_medium_records_in_lz4():
    run_readers(Shape(*LZ4, medium(200)))


@cases.tag("ci")
def test_a_full_snappy_block():
    run_readers(Shape(*SNAPPY, medium(16)))


@cases.tag("slow")
def test_a_full_zstd_window():
    run_readers(Shape("zstd", batches.zstd_window(24), medium(300)))


@cases.tag("slow")
def test_the_largest_records():
    run_readers(Shape(*GZIP, lambda: values(12, run(16 * MIB - 100))))


@cases.tag("slow")
def test_the_most_headers():
    run_readers(Shape(*GZIP, one(headers=16 * MIB // 10 - 10)))


@cases.tag("slow")
def test_tiny_records():
    run_readers(Shape("zstd", batches.zstd_frame, lambda: batches.tiny_records(2000000)))


@cases.tag("ci")
def test_far_repeats():
    run_readers(Shape(*LZ4, far_repeats))


@cases.tag("ci")
def test_a_huge_value():
    run_readers(Shape(*ZSTD, one(value=300 * MIB), RECORD))


@cases.tag("slow")
def test_a_huge_key():
    run_readers(Shape(*GZIP, one(key=300 * MIB), RECORD))


@cases.tag("slow")
def test_too_many_headers():
    run_readers(Shape(*ZSTD, one(headers=100 * MIB), RECORD))


def test_headers_count_more_than_their_bytes():
    assert_rejected(batches.build(*ZSTD, *one(headers=2 * MIB)()).batch, RECORD)


@cases.tag("slow")
def test_a_huge_snappy_block():
    run_readers(Shape(*SNAPPY, medium(100), HISTORY, 100 * MIB))


@cases.tag("slow")
def test_a_huge_zstd_window():
    run_readers(Shape("zstd", batches.zstd_window(27), medium(300), HISTORY, 128 * MIB))


def test_a_batch_may_expand_to_1_gib():
    assert_rejected(batches.build(*ZSTD, *medium(1030)()).batch, "may expand to 1 GiB")


def test_max_message_bytes_raises_the_limits():
    made = batches.build("zstd", batches.zstd_window(25), *values(2, run(30 * MIB)))
    rules = {"ottla.share.filter": "value = last"}
    with share.started() as cluster:
        queue = share.Queue.create(cluster, "t", configs=rules, max_message_bytes=32 * MIB)
        cluster.produce("t", 0, made.batch)
        with queue.member() as member:
            assert share.offsets_of(member.take()) == [made.last_offset]


def test_lookups_take_turns_and_other_requests_overtake_them():
    """Each lookup first passes a batch whose only late record is deleted."""
    count, bulk = medium(100)()
    body = ZSTD[1](record(0, [END], [], delay_ms=2000) + bulk)
    passed = wire.seal(body, [FIRST_MS, FIRST_MS + 2000], 1 + count, codec=CODECS["zstd"])
    made = batches.build(*ZSTD, *medium(900)())
    with Broker(SMALL) as broker, Client(broker.port, WAIT_S) as client, ExitStack() as stack:
        for topic in "ab":
            client.create_topic(topic)
            assert [client.produce(topic, 0, data)[0] for data in (passed, made.batch)] == [0, 0]
            client.delete_records(topic, 0, 1)
        lookups = [stack.enter_context(Client(broker.port, WAIT_S)) for _ in range(4)]
        for name, waiting in zip("abab", lookups, strict=True):
            topic = {"name": name, "partitions": [{"partitionIndex": 0, "timestamp": LAST_MS}]}
            waiting.send("ListOffsets", 5, replicaId=-1, topics=[topic])
        lookups.pop().close()
        for _ in range(5):
            assert client.list_offset("a", 0)[0] == NONE
        answered, _, _ = select.select([waiting.socket for waiting in lookups], [], [], 0)
        assert len(answered) < len(lookups)
        for waiting in lookups:
            (found,) = waiting.receive("ListOffsets", 5)["topics"][0]["partitions"]
            assert (found["errorCode"], found["offset"]) == (NONE, 1 + count + made.last_offset)
        assert broker.memory_bytes() < BUDGET


@cases.tag("ci")
def test_a_stored_window_beyond_twice_the_budget_stops_only_its_cleaning():
    made = batches.build("zstd", batches.zstd_window(27), *medium(300)())
    with started(UNCHECKED | {"ottla.memory.bytes": 32 * MIB}) as (cluster, proxy):
        scene = Scene(cluster, proxy, None, made)
        scene.start_compaction()
        wait_log(scene.broker, "Cannot compact the log of compacted-0")
        assert scene.broker.memory_bytes() < 96 * MIB
        cluster.stop(1)
        scene.broker.overrides["ottla.memory.bytes"] = BUDGET
        cluster.start(1)
        wait_log(scene.broker, "Compacted compacted-0")


@cases.tag("ci")
def test_the_registry_loads_past_a_large_batch():
    made = batches.build(*ZSTD, *medium(100)())
    with registry.one_node(SMALL) as (broker, schemas), Client(broker.port) as client:
        assert schemas.register("a", '"int"') == 1
        assert client.produce("_schemas", 0, made.batch)[0] == NONE
        assert schemas.register("b", '"long"') == 2
        wait_log(broker, "Skipping the record at offset")
        assert broker.memory_bytes() < BUDGET


@cases.tag("slow")
def test_the_offset_map_fits_the_budget():
    count = 3500000
    with Broker(SMALL) as broker, Client(broker.port) as client:
        client.create_topic("t")
        lines = ["0:old", *(f"{key}:" for key in range(count))]
        kcat(broker.bootstrap, "-P", "-t", "t", "-K:", "-z", "zstd", lines=lines)
        client.alter_configs(TOPIC, "t", COMPACTED)

        def is_clean():
            client.produce("t", 0, wire.batch([b"next"], key=b"next"))
            ends = re.findall(r"Compacted t-0 below offset (\d+)", broker.log())
            return ends and int(ends[-1]) > count

        wait_for("the cleaning", is_clean, WAIT_S, 0.2)
        assert broker.memory_bytes() < BUDGET


if __name__ == "__main__":
    cases.main("limits", globals())
