#!/usr/bin/env python3
"""Commands and routes that work in batches give the results that they would give item by item, and
their requests, syncs and bytes stay in proportion."""

import base64
import json
import os
import random
import struct
import sys
import tempfile
from decimal import Decimal
from pathlib import Path

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import acls
import bulk
import cases
import metrics
import registry
from client import NONE, Client, batch, until
from cluster import Cluster
from commands import run_ottla
from http_api import Api
from ottla import Broker
from relay import Relay

SEED = int(os.environ.get("OTTLA_SEED", "1"))
SYNCS, BYTES_OUT = "ottla_journal_writes_total", "kafka_server_brokertopicmetrics_bytesout_total"
REQUESTS = "kafka_network_requestmetrics_requests_total"


def ottla(server, *words, **options):
    return run_ottla(*words, "--bootstrap-server", server.bootstrap, **options)


def total(broker, name, **labels):
    return sum(metrics.Scrape(broker).values(name, **labels))


def consumed(server, topic, *words):
    lines = ottla(server, "consume", topic, "-e", "--json", *words).stdout.split("\n")[:-1]
    return [json.loads(line) for line in lines]


def test_a_long_input_gets_batches_as_large_as_its_topic_takes():
    rng = random.Random(SEED)
    lines = [rng.randbytes(100).hex() for _ in range(20000)]
    with Broker(metrics.listener()) as broker, Client(broker.port) as client:
        for limit, words in (
            (1000000, []),
            (30000, ["-z", "snappy"]),
            (1000000, ["-X", "batch.size=9000"]),
        ):
            topic = f"t{len(words) and words[0]}"
            client.create_topic(topic, 1, max_message_bytes=limit)
            slowly = ("-X", "linger.ms=60000")  # so that only full batches are sent
            before = total(broker, REQUESTS, request="Produce")
            ottla(broker, "produce", topic, *slowly, *words, stdin="\n".join(lines))
            count = total(broker, REQUESTS, request="Produce") - before
            size = 9000 if "-X" in words else limit
            assert 4e6 / size < count < 5e6 / size + 10, (topic, count)
            assert [one["value"] for one in consumed(broker, topic)] == lines


def test_a_writer_without_other_rights_is_denied_nothing():
    with Broker(acls.OPEN_WITHOUT_ACLS) as broker, Client(broker.port) as client:
        client.create_topic("t", 1, max_message_bytes=30000)
        acls.grant(client, acls.acl("ANONYMOUS", acls.WRITE, acls.TOPIC, "t"))
        ottla(broker, "produce", "t", stdin="a line of a long input\n" * 20000)
        assert client.list_offset("t", 0)[2] == 20000 and "DescribeConfigs" not in broker.log()


def add_letters(broker, sources):
    """sources: (topic, partition, value)"""
    lines = []
    for topic, partition, value in sources:
        origin = {"topic": topic, "partition": str(partition), "offset": "99999", "group": "g"}
        headers = [{"key": f"__dlq.errors.{key}", "value": text} for key, text in origin.items()]
        lines.append(json.dumps({"value": value, "headers": headers}))
    ottla(broker, "produce", "dlq", "--json", stdin="\n".join(lines))


def by_partition(broker, topics):
    found = {}
    for topic in topics:
        for one in consumed(broker, topic):
            found.setdefault((topic, one["partition"]), []).append(one["value"])
    return found


def test_mixed_dead_letters_share_their_reads_and_syncs():
    with Broker(metrics.listener()) as broker, Client(broker.port) as client:
        client.create_topic("orders", 12)
        client.create_topic("dlq")
        client.wait_commit("any", {("orders", 0): 0})
        values = [f"{number:0300}" for number in range(100)]
        for partition in range(12):
            data = batch([value.encode() for value in values])
            assert client.produce("orders", partition, data)[0] == NONE
        places = [(partition, offset) for offset in range(100) for partition in range(12)]
        keys = ("__dlq.errors.topic", "__dlq.errors.partition", "__dlq.errors.offset")
        headers = [zip(keys, ("orders", *map(str, place)), strict=True) for place in places]
        lines = [{"headers": [{"key": k, "value": v} for k, v in one]} for one in headers]
        ottla(broker, "produce", "dlq", "--json", stdin="\n".join(map(json.dumps, lines)))
        syncs, sent = total(broker, SYNCS), total(broker, BYTES_OUT, topic="orders")
        ottla(broker, "replay", "dlq")
        assert total(broker, SYNCS) - syncs <= 120
        assert total(broker, BYTES_OUT, topic="orders") - sent <= 2 * 300 * len(places)
        assert by_partition(broker, ["orders"]) == {("orders", p): values * 2 for p in range(12)}


def test_a_rejection_among_mixed_letters_repeats_and_reorders_nothing():
    rng = random.Random(SEED)
    sources = [(rng.choice("ab"), rng.randrange(4), str(number)) for number in range(700)]
    for place in 130, 150, 420:
        sources[place] = (*sources[place][:2], str(place) * 1000)
    expected = {}
    for topic, partition, value in sources:
        expected.setdefault((topic, partition), []).append(value)
    with Broker() as broker, Client(broker.port) as client:
        client.create_topic("dlq")
        add_letters(broker, sources)
        for times, first in (1, []), (2, ["--again"]):
            for topic in "ab":
                if times == 1:
                    client.create_topic(topic, 4)
                ottla(broker, "topic", "alter", topic, "--config", "max.message.bytes=2500")
            for words in first, []:
                assert (
                    "offset 130 of dlq-0" in ottla(broker, "replay", "dlq", *words, status=1).stderr
                )
                for key, found in by_partition(broker, "ab").items():
                    assert found == (expected[key] * times)[: len(found)], key
            for topic in "ab":
                ottla(broker, "topic", "alter", topic, "--config", "max.message.bytes=9000")
            until("the replay", lambda: ottla(broker, "replay", "dlq", status=None).returncode == 0)
            assert by_partition(broker, "ab") == {k: v * times for k, v in expected.items()}


def test_pages_fetch_little_more_than_they_scan():
    data = batch([f'{{"n": {n % 3}, "text": "{"x" * 300}"}}'.encode() for n in range(12)])
    with Broker(metrics.listener()) as broker, Client(broker.port) as client:
        client.create_topic("t", 12)
        for partition in list(range(12)) * 60:
            assert client.produce("t", partition, data)[0] == NONE
        for query in {}, {"where": "n=1"}:
            before = total(broker, BYTES_OUT)
            page = Api(broker).get("/topics/t/records", **query)
            assert (
                len(page["items"]) == 100 and len({one["partition"] for one in page["items"]}) == 12
            )
            assert total(broker, BYTES_OUT) - before <= 10 * page["scanned_bytes"], query


def test_pages_have_each_record_once_whatever_the_batches_and_leaders():
    rng = random.Random(SEED)
    with Cluster(3, each={node: metrics.listener() for node in (1, 2, 3)}) as cluster:
        cluster.create_topic("t", 9)
        expected = []
        for partition in range(8):
            sizes = [rng.choice([1, 3, 40, 400]) for _ in range(rng.randrange(1, 5))]
            for size in sizes:
                cluster.produce("t", partition, batch([b"x" * rng.choice([5, 900])] * size))
            expected += [(partition, offset) for offset in range(sum(sizes))]
        for limit in 7, 100, 5000:
            found = Api(cluster[1]).read_all("t", limit=limit)
            assert sorted((one["partition"], one["offset"]) for one in found) == expected


def test_lists_of_groups_on_three_coordinators_give_each_its_own_result():
    groups = [f"g{number:03}" for number in range(600)]
    with Cluster(3, {"offsets.topic.num.partitions": 6}) as cluster:
        cluster.create_topic("t")
        cluster.produce("t", 0, batch([b"x"] * 10))
        for offset in range(3):
            bulk.commit_all(cluster, groups[offset::3], "t", offset)
        rows = json.loads(ottla(cluster, "group", "list", "--json").stdout)
        assert [(row["group"], row["lag"]) for row in rows] == [
            (name, 10 - number % 3) for number, name in enumerate(groups)
        ]
        doomed = [*groups[300:], "absent", groups[300]]
        done = ottla(cluster, "group", "delete", *doomed, "--yes", "--json", status=1)
        assert json.loads(done.stdout)["deleted"] == groups[300:]
        assert len(done.stderr.splitlines()) == 2 and "absent" in done.stderr, done.stderr
        left = json.loads(ottla(cluster, "group", "list", "--json").stdout)
        assert [row["group"] for row in left] == groups[:300]


def test_a_failure_in_a_list_of_topics_is_only_its_topics():
    with Broker() as broker:
        done = ottla(broker, "topic", "create", "a", "no/name", "b", "a", "c", "--json", status=1)
        assert json.loads(done.stdout)["created"] == ["a", "b", "c"]
        assert "no/name" in done.stderr and "already exists" in done.stderr
        ottla(broker, "topic", "create", "_schemas")
        ottla(broker, "topic", "alter", "b", "--config", "ottla.deletion.protection.enable=true")
        done = ottla(broker, "topic", "delete", "a", "_schemas", "b", "c", "--json", status=1)
        assert json.loads(done.stdout)["deleted"] == ["a", "c"]
        left = json.loads(ottla(broker, "topic", "list", "--all", "--json").stdout)
        assert [row["topic"] for row in left] == ["_schemas", "b"]


def test_a_list_that_is_too_large_for_one_request_is_split():
    topics = [{"name": f"t{number}", "partitions": 1100} for number in range(100)]
    with Broker() as broker:
        done = ottla(broker, "apply", "-f", "-", "--dry-run", stdin=json.dumps({"topics": topics}))
        assert "Would make 100 changes" in done.stdout


def test_apply_keeps_its_connection_to_the_registry():
    with (
        registry.one_node() as (broker, schemas),
        Relay() as relay,
        tempfile.TemporaryDirectory() as home,
    ):
        relay.target_port = metrics.address(broker)[1]
        Path(home, "r.avsc").write_text(registry.record(id="long"))
        entries = [{"subject": f"s{number}", "file": "r.avsc"} for number in range(20)]
        Path(home, "ottla.yaml").write_text(json.dumps({"schemas": entries}))
        url = f"http://127.0.0.1:{relay.port}/registry"
        ottla(broker, "apply", "-f", f"{home}/ottla.yaml", "--registry", url)
        assert len(schemas.get("/subjects")) == 20 and relay.accepted <= 2


def test_any_bytes_survive_as_json():
    rng = random.Random(SEED)
    pieces = [bytes([byte]) for byte in range(128)] + [one.encode() for one in "é€😀\u2028"] * 9
    values = [b"".join(rng.choices(pieces, k=rng.choice([0, 1, 9, 3000]))) for _ in range(200)]
    values += [value + bad for value in values[:20] for bad in (b"\xff", b"\xc3", b"\xed\xa0\x80")]
    with Broker(metrics.listener()) as broker, Client(broker.port) as client:
        client.create_topic("t")
        assert client.produce("t", 0, batch(values))[0] == NONE
        found = consumed(broker, "t")
        assert [one["value"].encode() for one in found[:200]] == values[:200]
        assert [base64.b64decode(one["value_base64"]) for one in found[200:]] == values[200:]
        assert Api(broker).read_all("t") == found


def test_decoded_doubles_have_their_fewest_digits():
    rng = random.Random(SEED)
    numbers = [
        0.0,
        -0.0,
        1.0,
        100.0,
        0.001,
        9.999e-4,
        1e7,
        9999999.5,
        5e-324,
        1.7976931348623157e308,
    ]
    numbers += [round(rng.uniform(-1e6, 1e6), rng.randrange(9)) for _ in range(300)]
    numbers += [rng.uniform(-1, 1) * 10.0 ** rng.randrange(-300, 300) for _ in range(300)]
    with registry.one_node() as (broker, schemas), Client(broker.port) as client:
        header = b"\0" + struct.pack(">i", schemas.register("t-value", '"double"'))
        client.create_topic("t")
        data = batch([header + struct.pack("<d", number) for number in numbers])
        assert client.produce("t", 0, data)[0] == NONE
        url = "http://{}:{}/registry".format(*metrics.address(broker))
        texts = ottla(broker, "consume", "t", "-e", "--registry", url).stdout.split()
        assert texts[:8] == "0.0 -0.0 1.0 100.0 0.001 9.999E-4 1.0E7 9999999.5".split()
        assert texts[8:10] == ["4.9E-324", "1.7976931348623157E308"]
        assert [Decimal(text) for text in texts[10:]] == [
            Decimal(repr(one)) for one in numbers[10:]
        ]


def test_a_probe_of_the_page_cache_keeps_no_deleted_file():
    with Broker({"log.segment.delete.delay.ms": 0}) as broker, Client(broker.port) as client:
        client.create_topic("probed")
        assert client.produce("probed", 0, batch([b"x" * 1000] * 50))[0] == NONE
        broker.restart()
        maps = Path(f"/proc/{broker.pid}/maps")
        assert len(consumed(broker, "probed")) == 50 and "/probed-0/" in maps.read_text()
        ottla(broker, "topic", "delete", "probed")
        until("the end of the mapping", lambda: "/probed-0" not in maps.read_text())


if __name__ == "__main__":
    cases.main("cluster", globals())
