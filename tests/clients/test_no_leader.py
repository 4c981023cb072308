#!/usr/bin/env python3
"""Stock clients go on after Metadata has reported their partition with neither leader nor epoch."""

import contextlib
import functools
import os
import subprocess
import sys

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path[:0] = [os.path.join(HERE, "..", "lib"), HERE]

import cases  # noqa: E402
import metrics  # noqa: E402
from client import NONE, batch, read_batches, until  # noqa: E402
from cluster import Cluster  # noqa: E402
from leash import on_leash  # noqa: E402
from test_past_producers import command_of  # noqa: E402

TAGS = {"*": "ci", "java": "jvm"}
CLIENTS = ("kcat", "confluent-kafka", "aiokafka", "kafka-python", "java")
SETTINGS = {
    "broker.session.timeout.ms": 1500,
    "offsets.topic.num.partitions": 1,
    "group.initial.rebalance.delay.ms": 0,
}


def prepare(cluster):
    """Node 3 has the only replicas. The scenario `committed_read` starts at offset 7 of 20."""
    for topic in ("read", "written"):
        cluster.create_on(topic, [3])
    cluster.alter_configs(2, "written", {"compression.type": "uncompressed"})
    cluster.produce("read", 0, batch([b"v%d" % i for i in range(20)]))
    with cluster.connect() as client:
        client.wait_coordinator("read")
    offset = {"partitionIndex": 0, "committedOffset": 7, "committedMetadata": "seven"}

    def commit(client):
        topics = [{"name": "read", "partitions": [offset]}]
        response = client.call("OffsetCommit", 2, groupId="read", topics=topics)
        return response["topics"][0]["partitions"][0]

    assert cluster.ask_leader("__consumer_offsets", 0, commit, (14, 15, 16))["errorCode"] == NONE


def start(stack, *command):
    env = os.environ | {"PYTHONPATH": os.path.join(HERE, "..", "lib")}
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE}
    process = subprocess.Popen(command, **pipes, text=True, env=env, preexec_fn=on_leash())
    stack.enter_context(process)
    stack.callback(process.kill)
    return process


def requests(cluster, api):
    scrape = metrics.Scrape(cluster[1], cluster[2])
    return sum(scrape.values("kafka_network_requestmetrics_requests_total", request=api))


def write_without_leader(cluster, producer, prefix):
    """Returns when the producer has asked for the leader."""
    before = requests(cluster, "Metadata")
    print(prefix, file=producer.stdin, flush=True)
    until("Metadata requests", lambda: requests(cluster, "Metadata") >= before + 2)


def wait_written(cluster, prefixes):
    def values():
        with cluster.connect(3) as client:
            batches = read_batches(client.fetch_to_end("written", 0)["records"])
        return [value.decode() for one in batches for value in one.values]

    expected = [f"{prefix}{i}" for prefix in prefixes for i in range(1000)]
    until(f"the records {prefixes}", lambda: values() == expected)


def check(client):
    """The clients start during a pause, after which the leader and its epoch are the same. The
    producer then also meets a restart. kcat has no producer that runs on."""
    command = command_of(client)
    each = {node: metrics.listener() for node in (1, 2)}
    with Cluster(3, SETTINGS, each, voters=1) as cluster, contextlib.ExitStack() as stack:
        prepare(cluster)
        cluster.pause(3)
        cluster.wait_brokers(2)
        entry = cluster.partition(1, "read", 0)
        assert (entry["leaderId"], entry["leaderEpoch"]) == (-1, -1)
        if client != "kcat":
            producer = start(stack, *command, cluster[1].bootstrap, "bursts", "written")
            write_without_leader(cluster, producer, "a")
        consumer = start(stack, *command, cluster[1].bootstrap, "committed_read", "read")
        until("the consumer's assignment", lambda: requests(cluster, "SyncGroup"))
        cluster.resume(3)
        assert consumer.wait(120) == 0
        if client != "kcat":
            wait_written(cluster, "a")
            cluster.kill(3)
            until("no leader", lambda: cluster.leader("written") == -1)
            write_without_leader(cluster, producer, "b")
            cluster.start(3)
            wait_written(cluster, "ab")


if __name__ == "__main__":
    tests = {"test_" + name.replace("-", "_"): functools.partial(check, name) for name in CLIENTS}
    cases.main("clients", tests)
