#!/usr/bin/env python3
"""Three nodes under transactional load are mirrored while nodes on both sides are killed."""

import contextlib
import os
import random
import subprocess
import sys
import tempfile
import time
from pathlib import Path

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(HERE, "..", "lib"))

import cases
import toolchains
from client import Client, wait_for
from cluster import Cluster
from kafka_peer import KafkaBroker, KafkaNode
from kcat import kcat
from leash import on_leash
from mirroring import PRODUCER_ID_BASE, SMALL, Mirror, read_log, wait_equal
from ottla import Broker

TAGS = {"*": "slow"}

TOPIC, PARTITIONS, WAIT_S = "orders", 6, 180
CODECS = ("none", "zstd")
CONTROL = 0x20


class StockClient:
    """A process of mirror_clients.py."""

    def __init__(self, stack, *words):
        python = toolchains.venv(os.path.join(HERE, "mirror-requirements.txt")) + "/bin/python"
        self.output = stack.enter_context(tempfile.NamedTemporaryFile())  # noqa: SIM115
        command = [python, "-B", os.path.join(HERE, "mirror_clients.py"), *words]
        self.process = subprocess.Popen(
            command, stdin=subprocess.PIPE, stdout=self.output, preexec_fn=on_leash()
        )
        stack.callback(self.process.kill)

    def values(self):
        return Path(self.output.name).read_text().split()

    def wait_progress(self, count=1000):
        wanted = len(self.values()) + count
        wait_for("a client's progress", lambda: len(self.values()) >= wanted, WAIT_S, 0.1)

    def stop(self):
        self.process.stdin.close()
        assert self.process.wait(WAIT_S) == 0
        return self.values()


def wait_in_sync(cluster):
    def is_whole():
        topics = [one for node in cluster for one in cluster.metadata(node)["topics"]]
        return all(len(p["isrNodes"]) == 3 for topic in topics for p in topic["partitions"])

    wait_for("all replicas in sync", is_whole, WAIT_S, 0.2)


def wait_coordinator(cluster, group):
    """Kafka creates and loads __consumer_offsets only when a client first asks for it."""

    def is_loaded(node):
        with cluster.connect(node) as client:
            client.find_coordinator(group)
            return client.committed(group, [(TOPIC, 0)]) == {(TOPIC, 0): (-1, 0)}

    wait_for("the group's coordinator", lambda: any(map(is_loaded, cluster)), WAIT_S, 0.2)


def compare_logs(source, target):
    """Returns the number of batches. The target has one more for each open transaction."""
    count = aborts = 0
    for index in range(PARTITIONS):
        theirs = read_log(source[source.wait_leader(TOPIC, index)], TOPIC, index, PRODUCER_ID_BASE)[
            2
        ]
        ours = read_log(target[target.wait_leader(TOPIC, index)], TOPIC, index)[2]
        assert ours[: len(theirs)] == theirs, f"partition {index} differs"
        is_open = {producer: not data[1] & CONTROL for _, _, producer, data in theirs}
        added = [(producer, data[1] & CONTROL) for _, _, producer, data in ours[len(theirs) :]]
        assert added == [(producer, CONTROL) for producer in sorted(is_open) if is_open[producer]]
        count, aborts = count + len(theirs), aborts + len(added)
    assert aborts > 0
    return count


def move_under_kills(kind):
    chance = random.Random(OPTIONS.seed)
    with contextlib.ExitStack() as stack:
        source = stack.enter_context(Cluster(3, SMALL, name="source", kind=kind))
        target = stack.enter_context(Cluster(3, SMALL, name="target"))
        source.create_topic(TOPIC, PARTITIONS)
        producers = [StockClient(stack, "produce", source.bootstrap, codec) for codec in CODECS]
        wait_coordinator(source, "billing")
        consumer = StockClient(stack, "consume", source.bootstrap, "billing")
        consumer.wait_progress()
        mirror = Mirror(target).create(source)
        for theirs, ours in zip(*(chance.sample((1, 2, 3), 3) for _ in range(2)), strict=True):
            target.kill(ours)
            producers[0].wait_progress(300)
            source.kill(theirs)
            producers[0].wait_progress()
            began = time.monotonic()
            mirror.wait("a short lag", lambda s: s["lag"] is not None and s["lag"] < 300, WAIT_S)
            print(
                f"without nodes {theirs} and {ours}: caught up in {time.monotonic() - began:.1f} s"
            )
            for cluster, node in ((target, ours), (source, theirs)):
                cluster.start(node)
                wait_in_sync(cluster)
        consumer.wait_progress()
        before = consumer.stop()
        producers[0].wait_progress()
        committed = [value for producer in producers for value in producer.stop()]
        mirror.run("promote", "--timeout", 0, code=1)
        target.kill(1)  # the mirror's coordinator
        mirror.run("promote", "--timeout", WAIT_S)
        target.start(1)
        count = compare_logs(source, target)
        after = kcat(target.bootstrap, "-G", "billing", "-e", "-q", TOPIC)
        assert before and after and sorted(before + after) == sorted(committed)
        again = StockClient(stack, "produce", target.bootstrap, CODECS[0])
        again.wait_progress(100)
        again.stop()
        print(f"{count} equal batches; the group read {len(before)} + {len(after)} records")


def test_from_three_kafka_nodes():
    move_under_kills(KafkaNode)


def test_from_three_ottla_nodes():
    move_under_kills(Broker)


def test_a_log_that_kafka_has_compacted():
    with KafkaBroker(overrides={"log.cleaner.backoff.ms": 100}) as kafka, Broker() as target:
        with Client(kafka.port) as client:
            client.create_topic(
                "kv", cleanup_policy="compact", segment_ms=1, min_cleanable_dirty_ratio=0
            )
        for number in range(20):
            lines = ["same:value", "deleted:"] + [f"key{number}:value"] * (number % 3 == 0)
            kcat(kafka.bootstrap, "-P", "-t", "kv", "-K:", "-Z", lines=lines)

        def records(broker):
            return kcat(broker.bootstrap, "-C", "-t", "kv", "-e", "-q", "-f", r"%o %T %k %S\n")

        wait_for("the cleaner", lambda: len(records(kafka)) == 11, 60, 0.2)
        target.overrides["log.cleaner.enable"] = "false"
        target.restart()
        mirror = Mirror(target).create(kafka)
        wait_equal(kafka, target, "kv")
        del target.overrides["log.cleaner.enable"]
        target.restart()
        mirror.run("promote")
        latest = {line.split()[2]: line for line in records(kafka)}
        assert set(latest.values()) <= set(records(target)) <= set(records(kafka))


OPTIONS = None
if __name__ == "__main__":
    cases.main("cluster", globals())
