#!/usr/bin/env python3
"""Every idempotent client writes each record once and in order, after its first batch was rejected
and after its state has expired."""

import contextlib
import functools
import os
import select
import struct
import subprocess
import sys

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path[:0] = [os.path.join(HERE, "..", "lib"), HERE]

import cases  # noqa: E402
import metrics  # noqa: E402
import ottla  # noqa: E402
import run  # noqa: E402
import toolchains  # noqa: E402
import wire  # noqa: E402
from client import NOT_LEADER, PRODUCE, read_batches  # noqa: E402
from cluster import Cluster  # noqa: E402
from leash import on_leash  # noqa: E402
from past_producers import SETTINGS, at_leader, wait_expired  # noqa: E402
from relay import Relay  # noqa: E402

TAGS = {
    "franz_go_*": "go",
    "sarama_*": "go",
    "old_sarama_*": "slow",
    "kafkajs_*": "node",
    "platformatic_*": "node",
    "java_*": "jvm",
}

# These send a second batch before the first one's response.
PIPELINING = ("confluent-kafka", "java")
CLIENTS = (
    *PIPELINING,
    *("aiokafka", "kafka-python", "franz-go", "sarama", "old-sarama", "kafkajs", "platformatic"),
)


def read_frame(source):
    data = b""
    while missing := 4 + (int.from_bytes(data[:4]) if len(data) >= 4 else 0) - len(data):
        more = source.recv(missing)
        if not more:
            raise EOFError
        data += more
    return data


class FormerLeader(Relay):
    """Rejects the first Produce request itself, and forwards all others, one at a time."""

    def __init__(self, awaits_second):
        super().__init__()
        self.awaits_second, self.has_rejected, self.topic_id = awaits_second, False, None

    def rejection(self, version, correlation):
        message = wire.MESSAGES["ProduceResponse"]
        partitions = [{"index": 0, "errorCode": NOT_LEADER, "baseOffset": -1}]
        topics = [{"name": "t", "topicId": self.topic_id, "partitionResponses": partitions}]
        is_flexible = message.flexible(version)
        body = b"\0" if is_flexible else b""
        body += wire.encode_fields({"responses": topics}, message.fields, version, is_flexible)
        return struct.pack(">ii", 4 + len(body), correlation) + body

    def copy(self, source, sink):
        with contextlib.suppress(OSError, EOFError):
            while source.getsockname()[1] == self.port:
                request = read_frame(source)
                key, version, correlation = struct.unpack_from(">hhi", request, 4)
                if key == PRODUCE and not self.has_rejected:
                    self.has_rejected = True
                    if self.awaits_second:
                        select.select([source], [], [])
                    source.sendall(self.rejection(version, correlation))
                else:
                    sink.sendall(request)
                    source.sendall(read_frame(sink))


def command_of(client):
    if ottla.REFERENCE:
        raise cases.Skip("it needs a cluster of Ottla")
    try:
        return run.CLIENTS[client][0]()
    except toolchains.Unavailable as why:
        raise cases.Skip(why) from why


@contextlib.contextmanager
def producer(command, bootstrap):
    """Yields a function that writes 1,000 records with a prefix."""
    with subprocess.Popen(
        [*command, bootstrap, "bursts", "t"],
        stdin=subprocess.PIPE,
        stdout=subprocess.PIPE,
        text=True,
        preexec_fn=on_leash(),
    ) as process:

        def burst(prefix):
            print(prefix, file=process.stdin, flush=True)
            output = []
            while (line := process.stdout.readline()) != "acknowledged\n":
                assert line, output
                output.append(line)

        try:
            yield burst
        finally:
            process.kill()


def check_log(cluster, prefixes):
    with at_leader(cluster) as client:
        batches = read_batches(client.fetch_to_end("t", 0)["records"])
    values = [value.decode() for one in batches for value in one.values]
    expected = [f"{prefix}{i}" for prefix in prefixes for i in range(1000)]
    assert values == expected, f"{len(values)} records, from {values[:3]} on"
    assert all(one.producer[0] >= 0 for one in batches)


def first_batch(client):
    command = command_of(client)
    with FormerLeader(client in PIPELINING) as relay:
        address = f"127.0.0.1:{relay.port}"
        with Cluster(1, {"advertised.listeners": "PLAINTEXT://" + address}) as cluster:
            cluster.create_topic("t", compression_type="uncompressed")
            relay.target_port = cluster[1].port
            relay.topic_id = cluster.metadata(1, ["t"])["topics"][0]["topicId"]
            with producer(command, address) as burst:
                burst("a")
            assert relay.has_rejected
            check_log(cluster, "a")


def expiry(client):
    command = command_of(client)
    each = {node: metrics.listener() for node in (1, 2, 3)}
    with Cluster(3, SETTINGS | {"producer.id.expiration.ms": 1}, each, voters=1) as cluster:
        cluster.create_topic("t", compression_type="uncompressed")
        with producer(command, cluster[1].bootstrap) as burst:
            burst("a")
            wait_expired(cluster)
            burst("b")
        check_log(cluster, "ab")
        scrape = metrics.Scrape(*cluster.nodes.values())
        assert scrape.total("kafka_server_brokertopicmetrics_failedproducerequests_total") == 0


if __name__ == "__main__":
    tests = {
        "test_" + f"{client}_{case.__name__}".replace("-", "_"): functools.partial(case, client)
        for client in CLIENTS
        for case in (first_batch, expiry)
    }
    cases.main("clients", tests)
