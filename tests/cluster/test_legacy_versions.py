#!/usr/bin/env python3
"""The request versions that Kafka 4.0 removed, and messages of magic 0 and 1."""

import gzip
import os
import random
import select
import sys
import time
from contextlib import contextmanager

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import acls
import cases
import message_sets
import wire
from client import LOST, Client, batch, produce_one, wait_for
from cluster import Cluster
from message_sets import (
    CODECS,
    GZIP,
    LZ4,
    NONE,
    ZSTD,
    Message,
    compress,
    consume,
    encode,
    fetch,
    fetch_fields,
    message_set,
)
from ottla import TOP, Broker
from transactional import TransactionalProducer

OUT_OF_RANGE, CORRUPT, UNKNOWN_TOPIC, TOO_LARGE, ILLEGAL_GENERATION = 1, 2, 3, 10, 22
INVALID_TIMESTAMP, UNSUPPORTED_VERSION, EXISTS = 32, 35, 36
UNSUPPORTED_CODEC, INVALID_RECORD = 76, 87
NOW = int(time.time() * 1000)
SAMPLE = [
    Message(0, b"key", b"value" * 20000, NOW),
    Message(1, None, None, NOW - 5),
    Message(2, b"", b"", NOW + 7),
]
SETTINGS = {
    "ottla.shards": 2,
    "offsets.topic.num.partitions": 2,
    "transaction.state.log.num.partitions": 2,
    "group.initial.rebalance.delay.ms": 0,
}


@contextmanager
def connected(**settings):
    overrides = {key.replace("_", "."): value for key, value in settings.items()}
    with Broker({**SETTINGS, **overrides}) as broker, Client(broker.port) as client:
        yield broker, client


def create(client, topic, partitions=1, **configs):
    client.create_topic(topic, partitions, **configs)
    for partition in range(partitions):
        client.wait_leader(topic, partition)


def put(client, topic, records, partition=0):
    assert produce_one(client, 2, topic, records, partition)["errorCode"] == 0


def kafka_4_ranges():
    """{key: (first advertised version, last one, first served version)}"""
    with open(os.path.join(TOP, "protocol", "schemas", "apis.tsv")) as table:
        rows = [line.split("\t") for line in table]
    return {int(r[0]): (*wire.span(r[9], 0), int(r[10])) for r in rows if r[9] != "-"}


def test_only_the_first_versions_differ_from_kafka_4():
    """Clients choose the highest common version, and guess the release from the keys and those."""
    kafka = kafka_4_ranges()
    with connected() as (_, client):
        on = client.api_versions()
    with connected(ottla_legacy_versions_enable="false") as (broker, client):
        assert client.api_versions() == {key: kafka[key][:2] for key in on}
        names = {m.api: n[:-7] for n, m in wire.MESSAGES.items() if n.endswith("Request")}
        removed = [(key, v) for key in on for v in range(on[key][0], kafka[key][2])]
        for key, version in removed:
            with Client(broker.port) as old:
                try:
                    old.call(names[key], version, **({"acks": 1} if key == 0 else {}))
                except LOST:
                    continue
                raise AssertionError(f"{names[key]} v{version} is served")
        assert "ottla.legacy.versions.enable=false" in broker.log_tail(100)
    assert len(removed) == 27
    assert on == {key: (0 if key < 76 else kafka[key][0], kafka[key][1]) for key in on}


def test_every_magic_and_codec_is_stored_as_magic_2_and_read_in_every_version():
    with connected() as (broker, client):
        create(client, "t")
        stored = []
        for version, magic in ((0, 0), (1, 0), (2, 1), (2, 0), (0, 1)):
            for codec in CODECS:
                response = produce_one(client, version, "t", message_set(magic, SAMPLE, codec))
                assert (response["errorCode"], response["baseOffset"]) == (0, len(stored))
                for one in SAMPLE:
                    time_ms = one.timestamp if magic else -1
                    stored.append(one._replace(offset=len(stored), timestamp=time_ms, codec=codec))
        batches = wire.read_batches(fetch(client, 4, "t", 0)["records"])
        assert [(one["magic"], one["count"], one["attributes"]) for one in batches] == [
            (2, 3, codec) for _ in range(5) for codec in CODECS
        ]
        assert client.list_offset("t", 0, NOW + 1) == (0, NOW + 7, 26)
        broker.restart()  # the reads below come from the files
        with Client(broker.port) as again:
            again.wait_leader("t", 0)
            for version in range(4):
                wanted = [one if version > 1 else one._replace(timestamp=-1) for one in stored]
                assert consume(again, version, "t") == wanted
                assert consume(again, version, "t", limit=150000) == wanted
                assert fetch(again, version, "t", 4)["messages"] == wanted[4:]
                assert fetch(again, version, "t", 61)["errorCode"] == OUT_OF_RANGE


def test_topic_settings_apply_to_message_sets():
    with connected() as (_, client):
        create(client, "stamped", message_timestamp_type="LogAppendTime")
        for codec in (NONE, GZIP):
            response = produce_one(client, 2, "stamped", message_set(1, SAMPLE, codec))
            got = fetch(client, 2, "stamped", response["baseOffset"])["messages"]
            stamps = {(one.timestamp, one.is_append_time) for one in got}
            assert stamps == {(response["logAppendTimeMs"], True)}
        create(client, "lz4", compression_type="lz4", max_message_bytes=150000)
        put(client, "lz4", message_set(1, SAMPLE * 3))  # it fits only when compressed
        assert [one.codec for one in consume(client, 0, "lz4")] == [LZ4] * 9
        create(client, "keyed", cleanup_policy="compact")
        assert (
            produce_one(client, 2, "keyed", message_set(1, SAMPLE))["errorCode"] == INVALID_RECORD
        )
        create(client, "timely", message_timestamp_before_max_ms=3600000)
        late = message_set(1, [Message(0, None, b"v", 5)], GZIP)
        assert produce_one(client, 2, "timely", late)["errorCode"] == INVALID_TIMESTAMP
        put(client, "timely", message_set(0, SAMPLE))


def test_invalid_message_sets_store_nothing():
    def wrapper(value, codec=GZIP, magic=1):
        return encode(magic, Message(0, None, value, NOW), codec)

    plain, packed = message_set(1, SAMPLE), message_set(1, SAMPLE, GZIP)
    flipped = plain[:50] + b"!" + plain[51:]
    half = Message(0, None, bytes(600000))
    rejected = {
        CORRUPT: [flipped, packed[:-1] + b"!", wrapper(gzip.compress(flipped))],
        TOO_LARGE: [message_set(0, [half, half]), encode(0, Message(0, None, bytes(1100000)))],
        INVALID_RECORD: [
            *(plain[:-3], plain[:20], plain + packed, packed + plain),
            plain + message_set(0, SAMPLE),
            *(wrapper(gzip.compress(inner)) for inner in (b"", packed, plain[:-3])),
            wrapper(gzip.compress(message_set(0, SAMPLE))),
            *(wrapper(None), wrapper(b"junk"), wrapper(b"junk", ZSTD), wrapper(b"junk", 7)),
            wrapper(compress(LZ4, plain, magic=0), LZ4),
        ],
    }
    with connected() as (_, client):
        create(client, "t")
        for error, sets in rejected.items():
            for index, records in enumerate(sets):
                assert produce_one(client, 2, "t", records)["errorCode"] == error, (error, index)
        assert produce_one(client, 3, "t", plain)["errorCode"] == INVALID_RECORD
        empty = produce_one(client, 0, "t", b"")
        assert (empty["errorCode"], empty["baseOffset"]) == (0, -1)
        assert client.list_offset("t", 0)[2] == 0
        put(client, "t", wrapper(compress(LZ4, message_set(0, SAMPLE), magic=1), LZ4, magic=0))
        put(client, "t", message_set(1, [SAMPLE[2]] * 3, GZIP))  # wrong inner offsets
        put(client, "t", packed + packed)
        put(client, "t", batch([b"magic 2"]))
        assert [one.offset for one in consume(client, 3, "t")] == list(range(13))


def test_partition_limits_are_hard_before_version_3():
    large = Message(0, None, random.randbytes(5000), NOW)
    with connected() as (_, client):
        create(client, "t", 2)
        for partition in (0, 1):
            put(client, "t", message_set(1, [large]), partition)

        def sizes(version, limit, **fields):
            response = client.call("Fetch", version, **fetch_fields("t", [0, 0], limit, **fields))
            return [len(one["records"]) for one in response["responses"][0]["partitions"]]

        assert sizes(2, 100) == [100, 100], "a cut message asks for a larger fetch size"
        assert sizes(2, 6000) == sizes(3, 6000) == [5034, 5034]
        assert sizes(3, 100) == sizes(3, 6000, maxBytes=100) == [5034, 0]
        create(client, "tiny")
        assert client.produce("tiny", 0, batch([b""] * 1000))[0] == 0
        assert len(fetch(client, 0, "tiny", 0, 1000)["records"]) == 1000 // 26 * 26
        assert len(consume(client, 0, "tiny", 1000)) == 1000


def test_every_partition_gets_its_turn_in_a_full_response():
    with connected() as (_, client):
        create(client, "t", 8)
        for partition in range(8):
            put(client, "t", message_set(1, [Message(0, None, bytes(1000000), NOW)]), partition)
        seen = set()
        for _ in range(20):
            response = client.call("Fetch", 2, **fetch_fields("t", [0] * 8))
            partitions = response["responses"][0]["partitions"]
            assert sum(len(one["records"]) for one in partitions) <= 4 << 20
            seen |= {one["partitionIndex"] for one in partitions if one["records"]}
        assert seen == set(range(8))


def test_a_consumer_passes_transaction_markers_and_waits_behind_the_last():
    with connected() as (broker, client):
        create(client, "t", 2)
        producer = TransactionalProducer(client, "txn")
        for index in range(6):
            if index in (0, 5):
                producer.send("t", 0, [b"%d" % index])
            else:
                producer.add("t", 0)
            producer.end(commit=index > 0)
        wait_for("the last marker", lambda: client.list_offset("t", 0)[2] == 8)
        for version in range(4):
            got = consume(client, version, "t", limit=100)  # one batch for each read
            assert [(one.offset, one.value) for one in got] == [(0, b"0"), (6, b"5")]
        put(client, "t", message_set(1, SAMPLE[2:]), 1)
        both = client.call("Fetch", 3, **fetch_fields("t", [1, 0], 100))["responses"][0]
        found = [message_sets.decode(1, one["records"]) for one in both["partitions"]]
        assert [[one.offset for one in messages] for messages in found] == [[6], [0]]
        with Client(broker.port) as waiting:
            waiting.send("Fetch", 1, **fetch_fields("t", [7], maxWaitMs=60000))
            assert not select.select([waiting.socket], [], [], 0.2)[0], "a busy loop"
            put(client, "t", message_set(1, SAMPLE[2:]))
            records = waiting.receive("Fetch", 1)["responses"][0]["partitions"][0]["records"]
            assert [one.offset for one in message_sets.decode(0, records)] == [8]


def test_a_consumer_passes_compacted_gaps():
    with connected(log_cleaner_backoff_ms=20) as (_, client):
        compacted = {"cleanup_policy": "compact", "min_cleanable_dirty_ratio": 0.01}
        create(client, "t", segment_ms=50, **compacted)
        for number, codec in enumerate(CODECS):
            keys = [b"same", b"a%d" % number, b"same", b"b%d" % number, b"same"]
            put(client, "t", message_set(1, [Message(0, key, b"v", NOW) for key in keys], codec))
        put(client, "t", message_set(1, [Message(0, b"same", b"last", NOW)]))
        wanted = [1, 3, 6, 8, 11, 13, 16, 18, 20]
        wait_for("compaction", lambda: [one.offset for one in consume(client, 3, "t")] == wanted)
        for version in range(4):
            assert [one.offset for one in consume(client, version, "t", 170)] == wanted


def test_zstd_is_an_error_once_the_consumer_reaches_it():
    with connected() as (_, client):
        create(client, "t")
        put(client, "t", message_set(1, SAMPLE))
        for value, count in (("zstd", 3), ("producer", 6)):
            configs = [{"name": "compression.type", "value": value}]
            resource = {"resourceType": 2, "resourceName": "t", "configs": configs}
            client.call("AlterConfigs", 0, resources=[resource])
            error = UNSUPPORTED_CODEC if value == "zstd" else 0
            wait_for("the setting", lambda e=error: fetch(client, 3, "t", 0)["errorCode"] == e)
            assert produce_one(client, 2, "t", message_set(1, SAMPLE))["baseOffset"] == count
        assert len(fetch(client, 3, "t", 0)["messages"]) == 3
        assert fetch(client, 3, "t", 3)["errorCode"] == UNSUPPORTED_CODEC
        assert len(fetch(client, 3, "t", 6)["messages"]) == 3


def test_corrupt_data_gets_no_new_checksum():
    """The broker has verified this range already, so only the conversion can notice."""
    with connected() as (broker, client):
        create(client, "t")
        put(client, "t", message_set(1, SAMPLE))
        broker.restart()
        with Client(broker.port) as again:
            wait_for("the messages", lambda: len(fetch(again, 2, "t", 0)["messages"]) == 3)
            with open(os.path.join(broker.data_dir, "t-0", "0" * 20 + ".log"), "r+b") as log:
                log.seek(50000)
                log.write(b"!")
            partition = fetch(again, 2, "t", 0)
            assert (partition["errorCode"], partition["records"]) == (CORRUPT, b"")


def test_list_offsets_version_0_returns_segment_boundaries():
    with connected() as (_, client):

        def boundaries(timestamp, count=10):
            asked = [
                {"name": "t", "partitions": [{"timestamp": timestamp, "maxNumOffsets": count}]}
            ]
            response = client.call("ListOffsets", 0, replicaId=-1, topics=asked)
            partition = response["topics"][0]["partitions"][0]
            return partition["errorCode"] or partition["oldStyleOffsets"]

        assert boundaries(-1) == UNKNOWN_TOPIC
        create(client, "t", segment_bytes=1 << 20)
        assert boundaries(-1) == boundaries(-2) == [0]
        for _ in range(3):
            put(client, "t", message_set(0, [Message(0, None, bytes(300000))] * 2))
        assert boundaries(-1) == boundaries(2**62) == [6, 4, 2, 0]
        assert [boundaries(-1, count) for count in (0, 1, 2)] == [[], [6], [6, 4]]
        assert (boundaries(-2), boundaries(5), boundaries(-3)) == ([0], [], UNSUPPORTED_VERSION)
        client.delete_records("t", 0, 3)
        assert (boundaries(-1), boundaries(-2)) == ([6, 4, 3], [3])


def commit(client, version, group, offset, **fields):
    partition = {"committedOffset": offset, "commitTimestamp": fields.pop("timestamp", -1)}
    topics = [{"name": "t", "partitions": [partition]}]
    response = client.call("OffsetCommit", version, groupId=group, topics=topics, **fields)
    return response["topics"][0]["partitions"][0]["errorCode"]


def committed(client, version, group):
    topics = [{"name": "t", "partitionIndexes": [0]}]
    response = client.call("OffsetFetch", version, groupId=group, topics=topics)
    partition = response["topics"][0]["partitions"][0]
    return partition["errorCode"], partition["committedOffset"]


def test_offset_commit_version_1_has_a_generation_and_a_timestamp():
    with connected(offsets_retention_check_interval_ms=50) as (_, client):
        create(client, "t")
        assert commit(client, 0, "kept", 1) == 0, "without FindCoordinator"
        wait_for("the coordinator", lambda: commit(client, 1, "expired", 2, timestamp=1000) == 0)
        wait_for("the expiry", lambda: committed(client, 1, "expired") == (0, -1))
        assert committed(client, 1, "kept") == (0, 1)
        _, generation, member = client.join("kept")
        assert client.sync("kept", generation, member) == 0
        for sent, error in ((generation + 1, ILLEGAL_GENERATION), (generation, 0)):
            fields = {"generationIdOrMemberEpoch": sent, "memberId": member}
            assert commit(client, 1, "kept", 3, **fields) == error
        assert committed(client, 0, "kept") == (0, 3)


def test_any_node_serves_offsets_and_admin_requests_of_version_0():
    with acls.users() as users:
        cluster = Cluster(3, SETTINGS)
        for node in (1, 2, 3):
            users.secure(cluster[node])
        with cluster, cluster.connect() as admin:
            cluster.create_topic("t")
            granted = [acls.acl("alice", acls.READ, acls.GROUP, "g")]
            acls.grant(admin, *granted)
            for node in (1, 2, 3):
                acls.wait_acls(cluster[node], granted)
                with cluster.connect(node) as client:
                    check_version_0_at(client, node)
                with users.connect(cluster[node], "alice") as alice:
                    assert commit(alice, 0, "g", 99) == acls.TOPIC_DENIED
                    assert committed(alice, 0, "g") == (acls.TOPIC_DENIED, -1)


def check_version_0_at(client, node):
    assert committed(client, 0, "g") == ((0, node - 1) if node > 1 else (UNKNOWN_TOPIC, -1))
    assert commit(client, 0, "g", node) == 0
    name = f"made-at-{node}"
    topics = [{"name": name, "numPartitions": 1, "replicationFactor": 1}]
    checked = client.call("CreateTopics", 1, topics=topics, validateOnly=True)["topics"]
    assert checked == [{"name": name, "errorCode": 0, "errorMessage": None}]
    for error in (0, EXISTS):
        created = client.call("CreateTopics", 0, topics=topics)
        assert created == {"topics": [{"name": name, "errorCode": error}]}
    deleted = client.call("DeleteTopics", 0, topicNames=[name], timeoutMs=30000)
    assert deleted == {"responses": [{"name": name, "errorCode": 0}]}
    literal = acls.acl(name, acls.READ, acls.TOPIC, "x")
    assert client.call("CreateAcls", 0, creations=[literal])["results"][0]["errorCode"] == 0
    acls.grant(client, acls.acl(name, acls.READ, acls.TOPIC, "x", acls.PREFIXED))
    own = acls.acl_filter(principalFilter="User:" + name)
    assert len(client.call("DescribeAcls", 0, **own)["resources"]) == 1, "only literal ones"
    result = client.call("DeleteAcls", 0, filters=[own])["filterResults"][0]
    assert len(result["matchingAcls"]) == 1
    assert len(client.call("DeleteAcls", 1, filters=[own])["filterResults"][0]["matchingAcls"]) == 1


def test_describe_configs_version_0_marks_defaults():
    with connected(log_retention_ms=1234567) as (_, client):
        create(client, "t", cleanup_policy="compact")

        def defaults(kind, name, *keys):
            asked = [{"resourceType": kind, "resourceName": name, "configurationKeys": keys}]
            rows = client.call("DescribeConfigs", 0, resources=asked)["results"][0]["configs"]
            return [row["name"] for row in rows if row["isDefault"]]

        assert defaults(2, "t", "cleanup.policy", "retention.ms") == ["retention.ms"]
        assert defaults(4, "1", "log.retention.ms", "num.io.threads") == ["num.io.threads"]


def test_quotas_apply():
    def limited(key, rate):
        entity = [{"entityType": "client-id", "entityName": key}]
        client.call(
            "AlterClientQuotas",
            1,
            entries=[{"entity": entity, "ops": [{"key": key, "value": rate}]}],
        )
        other = Client(broker.port)
        other.client_id = key
        return other

    def is_muted(other):
        other.send("Metadata", 0, topics=[{"name": "t"}])
        return not select.select([other.socket], [], [], 0.2)[0]

    with connected(quota_window_num=2, quota_window_size_seconds=1000) as (broker, client):
        create(client, "t")
        with limited("producer_byte_rate", 1) as other:
            data = [{"name": "t", "partitionData": [{"records": message_set(0, SAMPLE)}]}]
            response = other.call("Produce", 1, acks=-1, timeoutMs=30000, topicData=data)
            assert response["throttleTimeMs"] > 0 and is_muted(other)
        with limited("consumer_byte_rate", 1) as other:
            responses = (other.call("Fetch", 3, **fetch_fields("t", [0])) for _ in range(2))
            assert any(one["throttleTimeMs"] > 0 for one in responses) and is_muted(other)
        with limited("controller_mutation_rate", 0.001) as other:
            topics = [{"name": "many", "numPartitions": 50, "replicationFactor": 1}]
            assert other.call("CreateTopics", 0, topics=topics)["topics"][0]["errorCode"] == 0
            assert is_muted(other), "this version has no throttle time"


if __name__ == "__main__":
    cases.main("cluster", globals())
