#!/usr/bin/env python3
"""The tools for nodes, features, the quorum and elections beside Kafka's."""

import re
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from functools import partial

from harness import file_with, java, main, same, server, succeeds, tag

from client import until
from relay import Relay
from separate_roles import SeparateRoles

TAGS = {"*": "jvm"}


def without_progress(text):
    """Offsets and times in the metadata log move between two calls."""
    text = re.sub(r"(HighWatermark|Epoch): +\d+", r"\1: N", text)
    return re.sub(r"(?<=\t)\d+( ms ago)? *(?=\t)", "N", text)


def test_api_versions_and_nodes():
    versions = same("kafka-broker-api-versions", *server()).out
    assert "(id: 1 rack: null isFenced: false) -> (\n" in versions and "ApiVersions(18)" in versions
    assert same("kafka-cluster", "api-versions", *server()).out == versions
    assert same("kafka-cluster", "cluster-id", "-b", server()[1]).out.startswith("Cluster ID: ")
    same("kafka-cluster", "list-endpoints", *server())
    same("kafka-cluster", "list-endpoints", *server(), "--include-fenced-brokers")
    same("kafka-cluster", "unregister", *server(), "--id", 9, code=1, err="BrokerIdNotRegistered")
    same("kafka-cluster", "unregister-controller", *server(), "--id", 9, code=1)


def test_quorum():
    def quorum(*words, **expected):
        return same(
            "kafka-metadata-quorum", *server(), *words, normal=[without_progress], **expected
        )

    assert "LeaderId:               1\n" in quorum("describe", "--status").out
    assert "Leader" in quorum("describe", "--replication").out
    assert "ms ago" in quorum("describe", "--replication", "--human-readable").out
    quorum("describe", code=1)
    quorum("describe", "--status", "--human-readable", code=1)
    quorum("add-controller", code=1)
    remove = ("remove-controller", "-i", 7, "-d")
    quorum(*remove, "AAAAAAAAAAAAAAAAAAAAAw", "--dry-run", "--unregister")
    quorum(*remove, "AAAAAAAAAAAAAAAAAAAAAw", code=1)
    quorum(*remove, "not-an-id", code=1)


@tag("realtime")
def test_java_stalls_on_a_controller_without_a_leader():
    """The election follows the first response, long before the tool's timeout."""
    java("kafka-metadata-quorum", "--help")  # starts the JVM
    cluster = SeparateRoles(3, 0)
    timeouts = file_with("default.api.timeout.ms=20000\nrequest.timeout.ms=20000\n")
    with Relay() as relay, ThreadPoolExecutor() as pool, closing(cluster):
        cluster.start(2)
        cluster.pause(2)
        relay.target_port, relay.streams = cluster.start(1).port, []
        words = ("--bootstrap-controller", f"127.0.0.1:{relay.port}", "--command-config", timeouts)
        describe = partial(java, "kafka-metadata-quorum", *words, "describe", "--status")
        first = pool.submit(describe)
        response = cluster.cluster_id.encode()
        until("the first response", lambda: first.done() or relay.has_carried(response))
        assert relay.has_carried(response), first.result()
        cluster.resume(2)

        def knows_the_leader():
            with cluster.connect(1) as client:
                return client.call("DescribeCluster", 1, endpointType=2)["controllerId"] > 0

        until("the election", knows_the_leader)
        is_waiting = not first.done()
        result = first.result()
        assert is_waiting, f"the tool ended before the election: {result}"
        assert result.code == 1 and "Timed out waiting for a node" in result.err, result
        assert "LeaderId" in describe().out


def test_features():
    def features(*words, **expected):
        return same("kafka-features", *server(), *words, normal=[without_progress], **expected)

    assert "4.4-IV2" in features("describe").out
    features("describe", "--node-id", 1)
    features("upgrade", "--metadata", "4.4", "--dry-run")
    features("upgrade", "--feature", "metadata.version=33")
    features("upgrade", "--feature", "unknown.version=1", code=1)
    features("downgrade", "--release-version", "3.3", "--dry-run", code=1)
    features("disable", "--feature", "metadata.version", "--dry-run", code=1)
    features("upgrade", code=1)
    features("upgrade", "--feature", "a=1", "--feature", "a=2", code=1, err="more than once")


def test_release_tables():
    for tool in ("kafka-features", "kafka-storage"):
        same(tool, "version-mapping")
        for release in (
            "3.3-IV3",
            "3.7",
            "3.9.1",
            "4.0-IV1",
            "4.0",
            "4.1",
            "4.2-IV0",
            "4.2",
            "4.3",
        ):
            same(tool, "version-mapping", "--release-version", release)
        same(tool, "version-mapping", "--release-version", "2.8", code=1)
        levels = [f"metadata.version={level}" for level in range(7, 35)]
        levels += ["eligible.leader.replicas.version=1", "share.version=2", "kraft.version=0"]
        same(tool, "feature-dependencies", *(f"--feature={level}" for level in levels))
        for level in ("group.version=2", "metadata.version=6", "other=1", "group.version"):
            same(tool, "feature-dependencies", "--feature", level, code=1)


def test_leader_election():
    succeeds("kafka-topics", *server(), "--create", "--topic", "led")

    def elect(*words, **expected):
        return same("kafka-leader-election", *server(), "--election-type", *words, **expected)

    assert "already elected" in elect("preferred", "--topic", "led", "--partition", 0).out
    elect("PREFERRED", "--all-topic-partitions")
    elect(
        "unclean",
        "--path-to-json-file",
        file_with({"partitions": [{"topic": "led", "partition": 0}]}),
    )
    elect("preferred", "--topic", "led", "--partition", 4, code=1)
    elect("preferred", "--topic", "led", code=1)
    elect("fair", "--all-topic-partitions", code=1)


if __name__ == "__main__":
    main(globals())
