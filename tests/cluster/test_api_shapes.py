#!/usr/bin/env python3
"""Every advertised API version gets a response, on each listener of each shape of cluster."""

import os
import sys
from contextlib import contextmanager

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
from api_requests import TOPICS, World, calls, errors_of, served
from client import LOST, NONE, Client, batch, wait_for
from cluster import Cluster
from format_level import level_of
from test_api_rights import SETTINGS
from test_quorum import controller_of, growing_cluster
from transactional import TransactionalProducer

DEADLINE_S = 60
UNKNOWN_SERVER_ERROR = -1
STEADY = SETTINGS | {"ottla.node.silent.ms": 5000}
# Any node serves these without an error.
ALWAYS_SUCCEED = {
    "ApiVersions",
    "DescribeClientQuotas",
    "DescribeCluster",
    "DescribeLogDirs",
    "DescribeQuorum",
    "DescribeTopicPartitions",
    "ListConfigResources",
    "ListPartitionReassignments",
}


def is_broker(node):
    return node.overrides.get("process.roles") != "controller"


def make_controller_only(cluster, node):
    host, port = controller_of(cluster, node)
    cluster[node].port = port
    cluster[node].overrides["process.roles"] = "controller"
    cluster[node].overrides["listeners"] = f"CONTROLLER://{host}:{port}"


def make_broker_only(cluster, node):
    cluster[node].overrides["process.roles"] = "broker"
    cluster[node].overrides["listeners"] = f"PLAINTEXT://{cluster[node].bootstrap}"


@contextmanager
def started(cluster):
    """Yields the brokers. The waits of Cluster would ask controllers for Metadata."""
    brokers = [node for node in cluster if is_broker(cluster[node])]
    cluster.running = lambda: brokers
    failed = True
    try:
        cluster.start_all(wait=False)
        cluster.wait_brokers(len(brokers), timeout_s=DEADLINE_S)
        wait_for("the format level", lambda: all(level_of(cluster, n) >= 7 for n in brokers))
        yield brokers
        for node in reversed(list(cluster)):
            cluster.stop(node)
        failed = False
    finally:
        cluster.close(failed)


def make_world(cluster, brokers):
    """Topics with a record, and a transactional producer. No request unregisters a real node."""
    for name in (*TOPICS, *World.doomed):
        cluster.create_topic(name, 1, len(brokers))
        cluster.produce(name, 0, batch([b"x"]))

    def coordinator(key_type, key):
        with cluster.connect() as client:
            found = client.call("FindCoordinator", 3, keyType=key_type, key=key)
        return found["errorCode"] == NONE and found["nodeId"]

    wait_for("a group coordinator", lambda: coordinator(0, "a-group"), DEADLINE_S)
    node = wait_for("a transaction coordinator", lambda: coordinator(1, "a-txn"), DEADLINE_S)
    with cluster.connect(node) as client:
        producer = TransactionalProducer(client, "a-txn")
    ids = {one["name"]: one["topicId"] for one in cluster.metadata(brokers[0])["topics"]}
    return World(ids, (producer.id, producer.epoch), node=99)


def requests_for(world, apis, is_controller):
    """The table's requests, and one for each version that it lacks."""
    rows = [(name, version, fields) for name, version, _, fields in calls(world, apis)]
    covered = {row[:2] for row in rows}
    others = {
        "ApiVersions": {"clientSoftwareName": "test", "clientSoftwareVersion": "1"},
        "DescribeCluster": {"endpointType": 2 if is_controller else 1},
    }
    for name, versions in apis.items():
        rows += [(name, v, others.get(name, {})) for v in versions if (name, v) not in covered]
    return rows


def check_listener(port, world, is_controller):
    with Client(port) as client:
        apis = served(client)
    assert "DescribeQuorum" in apis
    for name, version, fields in requests_for(world, apis, is_controller):
        try:
            with Client(port, DEADLINE_S) as client:
                response = client.call(name, version, **fields)
        except LOST as error:
            raise AssertionError(f"no response to {name} v{version} on port {port}") from error
        errors = errors_of(response)
        # Kafka uses this error for a share partition that is not initialized yet.
        if name not in ("ShareFetch", "ShareAcknowledge"):
            assert UNKNOWN_SERVER_ERROR not in errors, (name, version, response)
        asks_for_brokers = is_controller and (name, version) == ("DescribeCluster", 0)
        if name in ALWAYS_SUCCEED and not asks_for_brokers:
            assert not errors, (name, version, response)


def check(cluster, voters):
    with started(cluster) as brokers:
        world = make_world(cluster, brokers)
        for node in cluster:
            if node in brokers:
                check_listener(cluster[node].port, world, False)
            if "CONTROLLER" in cluster[node].overrides["listeners"]:
                check_listener(controller_of(cluster, node)[1], world, True)
        for node in voters:  # as kafka-reassign-partitions does through a controller
            cluster.alter_configs(4, str(node), {"leader.replication.throttled.rate": None})


def test_a_single_node():
    cluster = Cluster(1, STEADY)
    del cluster[1].overrides["controller.quorum.voters"]
    cluster[1].overrides["listeners"] = f"PLAINTEXT://{cluster[1].bootstrap}"
    check(cluster, [1])


@cases.tag("ci")
def test_combined_nodes():
    check(Cluster(3, STEADY), [1, 2, 3])


def test_a_combined_node_and_a_broker():
    check(Cluster(2, STEADY, voters=1), [1])


@cases.tag("ci")
def test_separate_controllers():
    cluster = Cluster(5, STEADY, voters=3)
    for node in (1, 2, 3):
        make_controller_only(cluster, node)
    check(cluster, [1, 2, 3])


@cases.tag("ci")
def test_a_dynamic_quorum_with_an_observer_and_a_broker():
    cluster = growing_cluster(3, STEADY)
    make_controller_only(cluster, 1)
    make_broker_only(cluster, 3)
    check(cluster, [1])


if __name__ == "__main__":
    cases.main("cluster", globals())
