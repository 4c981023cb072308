#!/usr/bin/env python3
"""Delayed delivery on one broker: stock clients, validation, producers and topic settings."""

import contextlib
import glob
import json
import os
import subprocess
import sys

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(HERE, "..", "lib"))

import cases
import delayed
import kafka_peer
import metrics
import share
import toolchains
from client import NONE, wait_for
from cluster import Cluster
from delayed import AT, DELAY, ENABLED, HOUR_MS, after, at, batch, now_ms
from faulty import HeldClock
from kcat import kcat

INVALID_RECORD, TOO_LARGE, OUT_OF_ORDER, INVALID_EPOCH = 87, 10, 45, 47
DAY_MS = 24 * HOUR_MS
SETTINGS = {
    "transaction.state.log.num.partitions": 1,
    "offsets.topic.num.partitions": 1,
    "log.initial.task.delay.ms": 0,
    "log.retention.check.interval.ms": 100,
}


@contextlib.contextmanager
def started(**configs):
    """A case that needs records to wait makes them due in an hour, and then sets `cluster.clock`
    ahead. With a short delay, a slow machine would send them after their time."""
    clock = HeldClock()
    with Cluster(1, {**SETTINGS, **metrics.listener()}, env=clock.env) as cluster:
        cluster.clock = clock
        cluster.create_topic("t", **{**ENABLED, **configs})
        yield cluster


def test_kcat_produces_and_consumes():
    with started() as cluster:
        cluster.create_topic("plain", **dict.fromkeys(ENABLED, "false"))
        due_ms = now_ms() + HOUR_MS
        for topic in ("t", "plain"):
            for value, header in (("far", f"{DELAY}={DAY_MS}"), ("soon", f"{AT}={due_ms}")):
                kcat(cluster.bootstrap, "-P", "-t", topic, "-H", header, lines=[value])
        consume = ("-C", "-q", "-o", "beginning", "-f", "%o %s %h\n")
        assert kcat(cluster.bootstrap, *consume, "-t", "t", "-e") == []
        cluster.clock.set_wall(HOUR_MS)
        assert kcat(cluster.bootstrap, *consume, "-t", "t", "-c", "1") == [f"0 soon {AT}={due_ms}"]
        assert len(kcat(cluster.bootstrap, *consume, "-t", "t", "-e")) == 1
        assert len(kcat(cluster.bootstrap, *consume, "-t", "plain", "-e")) == 2
        delayed.wait_waiting(cluster, "t", 1)
        scrape = metrics.Scrape(cluster[1])
        assert scrape.total("ottla_delayed_records_delivered_total") == 1
        assert scrape.total("ottla_delayed_delivery_lateness_seconds_bucket", le="+Inf") == 1
        assert not scrape.values(delayed.WAITING, topic="plain")
        assert not glob.glob(os.path.join(cluster[1].data_dir, "plain-0", "delay-*"))


def test_stock_clients_with_codecs_mixed_batches_and_transactions():
    try:
        command = [toolchains.python(), "-B", os.path.join(HERE, "delayed_clients.py")]
    except toolchains.Unavailable as why:
        raise cases.Skip(why) from why
    with started() as cluster:
        done = subprocess.run(
            [*command, cluster.bootstrap, "t"], capture_output=True, text=True, timeout=180
        )
        assert done.returncode == 0, done.stderr[-2000:]
        result = json.loads(done.stdout)
        assert len(result["sent"]) > 1000
        for client, received in result["received"].items():
            assert sorted(value for value, _ in received) == sorted(result["sent"]), client
            assert all(time_ms >= result["sent"][value] for value, time_ms in received), client
        delayed.wait_waiting(cluster, "t", 0)


def java_tool(cluster, name, *words, text=None):
    try:
        command = kafka_peer.tool_command(name, "--bootstrap-server", cluster.bootstrap, *words)
    except (OSError, subprocess.CalledProcessError) as why:
        raise cases.Skip(f"Kafka's jars: {why}") from why
    done = subprocess.run(command, input=text, capture_output=True, text=True, timeout=180)
    assert done.returncode == 0 and "ERROR" not in done.stderr, done.stderr[-2000:]
    return done.stdout.split()


@cases.tag("slow")
def test_java_produces_and_consumes():
    with started() as cluster:
        lines = [f"{DELAY}:{HOUR_MS}\tfar", "other:1\tplain", f"{DELAY}:500\tsoon"]
        for options in ((), ("--sync",)):  # a mixed batch, then a batch for each record
            words = ("--topic", "t", "--reader-property", "parse.headers=true", *options)
            java_tool(cluster, "ConsoleProducer", *words, text="\n".join(lines))
        words = ("--topic", "t", "--partition", "0", "--offset", "0", "--max-messages", "4")
        received = java_tool(cluster, "org.apache.kafka.tools.consumer.ConsoleConsumer", *words)
        assert sorted(received) == ["plain", "plain", "soon", "soon"]
        delayed.wait_waiting(cluster, "t", 2)


def test_a_share_group_gets_delivered_records_and_passes_unused_offsets():
    with share.started(1, metrics.listener()) as cluster:
        queue = share.Queue.create(cluster, "t", **ENABLED)
        records = [(b"far", after(HOUR_MS)), (b"plain", []), (b"soon", after(200))]
        delayed.Producer(cluster, "t").send(records)
        with queue.member() as member:
            taken = []
            while 3 not in taken:
                ranges = member.take()
                acknowledgements = [(first, last, share.ACCEPT) for first, last, _ in ranges]
                assert member.acknowledge(*acknowledgements) == NONE
                taken += share.offsets_of(ranges)
        assert 1 in taken and max(taken) == 3
        queue.wait_start(4)
        scrape = metrics.Scrape(cluster[1])
        for outcome in ("acquired", "accepted"):
            assert scrape.total(f"ottla_share_records_{outcome}_total") == len(taken)


def test_order_offsets_and_timestamps():
    with started() as cluster:
        producer = delayed.Producer(cluster, "t")
        due_ms = now_ms() + HOUR_MS
        mixed = [
            (b"third", [*at(due_ms + 1), *after(1)]),
            (b"plain", [("other", b"1")]),
            (b"first", [("a", None), *at(due_ms)], b"key"),
            (b"second", at(due_ms)),
            (b"never", [*at(due_ms), *after(365 * DAY_MS), *after(0)]),
        ]
        assert producer.send(mixed, delayed.GZIP) == 0
        cluster.clock.set_wall(HOUR_MS - 1000)
        records = delayed.wait_value(cluster, "t", b"third")
        assert [one["offset"] for one in records] == [1, 5, 6, 7]
        assert [one["value"] for one in records] == [b"plain", b"first", b"second", b"third"]
        assert (records[1]["key"], records[1]["headers"]) == (b"key", mixed[2][1])
        delayed.assert_none_early(records)
        sent_ms = now_ms() + HOUR_MS - 1000
        assert producer.send([(b"past", at(1)), (None, after(0)), (b"last", after(300))]) == 8
        records = delayed.wait_value(cluster, "t", b"last", 8)
        assert [one["value"] for one in records] == [b"past", None, b"last"]
        assert [one["offset"] for one in records] == [8, 11, 12]
        assert records[2]["time"] >= sent_ms + 300
        delayed.wait_waiting(cluster, "t", 1)


def test_a_delay_counts_by_default_and_a_forwarded_copy_does_not_wait_again():
    with Cluster(1, SETTINGS) as cluster:
        for topic in "first", "second":
            cluster.create_topic(topic)
        sent_ms, headers = now_ms(), [("a", b"1"), *after(300), ("z", None)]
        assert delayed.Producer(cluster, "first").send([(b"job", headers)]) == -1
        (record,) = delayed.wait_value(cluster, "first", b"job")
        first, (name, due_ms), last = record["headers"]
        assert (first, name, last) == (headers[0], AT, headers[2])
        assert sent_ms + 300 <= int(due_ms) <= record["time"]
        assert delayed.Producer(cluster, "second").send([(b"job", record["headers"])]) == 0
        assert [one["headers"] for one in delayed.read(cluster, "second")] == [record["headers"]]


def test_invalid_records_are_rejected_with_a_reason():
    with started(max_message_bytes=100000) as cluster:
        malformed = [None, b"", b"-1", b"+1", b"1.5", b" 1", b"soon", b"\0" * 8, b"1" * 70000]
        wrong = [([(name, text)], "decimal") for name in (AT, DELAY) for text in malformed]
        wrong += [([*after(1), (AT, b"x")], "decimal"), ([(DELAY, b"9" * 20)], "366 days")]
        wrong += [(after(366 * DAY_MS + 1), "366 days"), (at(now_ms() + 367 * DAY_MS), "366 days")]
        for headers, reason in wrong:
            for codec in (0, delayed.GZIP):
                records = [(b"plain", []), (b"good", after(0)), (b"bad", headers)]
                response = delayed.produce(cluster, "t", batch(records, attributes=codec))
                assert response["errorCode"] == INVALID_RECORD, (headers, response)
                assert reason in response["errorMessage"], response
                assert [one["batchIndex"] for one in response["recordErrors"]] == [2]
        for records in ([(bytes(100000), after(0))], [(bytes(90000), after(0))] * 50):
            response = delayed.produce(cluster, "t", batch(records, attributes=delayed.GZIP))
            assert response["errorCode"] == TOO_LARGE and "delayed" in response["errorMessage"]
        producer = delayed.Producer(cluster, "t")
        producer.send([(b"limit", after(366 * DAY_MS)), (b"end", after(0))])
        assert [one["value"] for one in delayed.wait_value(cluster, "t", b"end")] == [b"end"]
        assert producer.send([(bytes(90000), [])] * 50, delayed.GZIP) == 1


def test_retries_are_recognised_in_both_logs_and_after_a_kill():
    with started() as cluster:
        producer = delayed.Producer(cluster, "t")
        sent = []
        for records in (
            [(b"a", [])],
            [(b"b", after(0)), (b"c", after(HOUR_MS))],
            [(b"d", after(0)), (b"e", [])],
            [(b"f", [])],
            [(b"g", after(0))],
        ):
            sent.append((producer.send(records), producer.last))
        assert [offset < 0 for offset, _ in sent] == [False, True, False, False, True]
        for fault in (lambda _: None, cluster.kill, cluster.stop):
            fault(1)
            if not cluster.running():
                cluster.start(1)
            for offset, producer.last in sent:
                assert producer.repeat() == offset
            gap = batch([(b"gap", [])], (*producer.identity, producer.sequence + 1))
            assert delayed.produce(cluster, "t", gap)["errorCode"] == OUT_OF_ORDER
        producer.identity[1] += 1
        producer.sequence = 0
        producer.send([(b"end", after(0))])
        assert delayed.produce(cluster, "t", sent[3][1])["errorCode"] == INVALID_EPOCH
        found = sorted(one["value"] for one in delayed.wait_value(cluster, "t", b"end"))
        assert found == [b"a", b"b", b"d", b"e", b"end", b"f", b"g"]
        delayed.wait_waiting(cluster, "t", 1)


def log_start(cluster):
    with cluster.connect(1) as client:
        return client.list_offset("t", 0, -2)[2]


def test_waiting_records_outlive_retention_deletion_and_the_setting():
    with started(retention_ms=100, segment_ms=100) as cluster:
        producer = delayed.Producer(cluster, "t")
        producer.send([(b"old", [])])
        producer.send([(b"far", after(DAY_MS))])
        wait_for("retention deletes the ordinary record", lambda: log_start(cluster) == 1, 60)
        intake = os.path.join(cluster[1].data_dir, "t-0", "delay-intake", "0" * 20 + ".log")
        wait_for("retention deletes the sorted batch", lambda: not os.path.exists(intake), 60)
        cluster.alter_configs(delayed.TOPIC_RESOURCE, "t", {"retention.ms": "-1"})
        cluster.restart(1)
        assert producer.send([(b"deleted", []), (b"kept", after(HOUR_MS))]) == 1
        with cluster.connect(1) as client:
            assert client.delete_records("t", 0, 3) == (3, NONE)
        cluster.alter_configs(delayed.TOPIC_RESOURCE, "t", {delayed.ENABLE: "false"})
        cluster.kill(1)
        cluster.clock.set_wall(HOUR_MS)
        cluster.start(1)
        delayed.wait_value(cluster, "t", b"kept", 3)
        assert producer.send([(b"ignored", [(DELAY, b"any text")])]) == 4
        assert delayed.values(cluster, "t", 3) == [b"kept", b"ignored"]
        delayed.wait_waiting(cluster, "t", 1)


def test_a_delayed_tombstone_on_a_compacted_topic():
    eager = {"segment_ms": 50, "min_cleanable_dirty_ratio": 0.0, "compression_type": "gzip"}
    with started(cleanup_policy="compact", **eager) as cluster:
        cluster.alter_configs(4, "", {"log.cleaner.backoff.ms": "50"})
        producer = delayed.Producer(cluster, "t")
        producer.send([(b"far", after(HOUR_MS), b"k"), (b"v", [], b"k"), (None, after(200), b"k")])
        delayed.wait_value(cluster, "t", None)

        def compacted():
            producer.send([(b"roll", [], b"other")])
            return [one["value"] for one in delayed.read(cluster, "t") if one["key"] == b"k"] == [
                None
            ]

        wait_for("the tombstone removes the value", compacted, 60, 0.1)
        delayed.wait_waiting(cluster, "t", 1)


def test_a_deleted_topic_takes_its_waiting_records_along():
    with started(file_delete_delay_ms=0) as cluster:
        delayed.Producer(cluster, "t").send([(b"far", after(HOUR_MS))])
        cluster.restart(1)
        with cluster.connect(1) as client:
            assert client.delete_topics(["t"]) == {"t": NONE}
        wait_for("no files", lambda: not glob.glob(os.path.join(cluster[1].data_dir, "t-0*")), 60)
        cluster.create_topic("t", **ENABLED)
        delayed.Producer(cluster, "t").send([(b"new", after(0))])
        assert [one["value"] for one in delayed.wait_value(cluster, "t", b"new")] == [b"new"]
        delayed.wait_waiting(cluster, "t", 0)


def test_records_that_need_verifying_are_delivered_in_large_steps():
    """After a restart no stored batch counts as verified, as after an eviction from the cache."""
    values = [b"%04d" % number * 1000 for number in range(2000)]
    with started() as cluster:
        producer, due = delayed.Producer(cluster, "t"), at(now_ms() + HOUR_MS)
        for first in range(0, len(values), 100):
            producer.send([(value, due) for value in values[first : first + 100]])
        producer.send([(b"sorted", after(0))])
        delayed.wait_value(cluster, "t", b"sorted")
        cluster.restart(1)
        cluster.clock.set_wall(HOUR_MS)
        delayed.wait_waiting(cluster, "t", 0)
        records = delayed.wait_value(cluster, "t", values[-1])
        assert [one["value"] for one in records if one["value"] != b"sorted"] == values
        steps = len({one["time"] for one in records})
        assert steps <= 50, f"{steps} steps for 8 MB"


if __name__ == "__main__":
    cases.main("cluster", globals())
