#!/usr/bin/env python3
"""The limits on nodes. The test speaks the peer protocol for the nodes that fill the tables."""

import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
import wire
from client import NONE, Client, until, wait_log
from cluster import Cluster
from format_level import PEER_VERSIONS
from ottla import free_port

MAX_BROKERS, MAX_PEERS = 256, 320
BROKER_REGISTRATION = 62
POLICY_VIOLATION, DUPLICATE_REGISTRATION = 44, 101


def connect(cluster):
    return Client(int(cluster[1].overrides["listeners"].rpartition(":")[2]))


def hello(link, cluster, node):
    fields = {"clusterId": cluster.cluster_id, "incarnation": b"x" * 16, "shardCount": 1}
    return link.call("PeerHello", 2, **PEER_VERSIONS, **fields, nodeId=node, wantedId=1)


def register(link, cluster, node, port):
    values = {
        "brokerId": node,
        "clusterId": cluster.cluster_id,
        "incarnationId": os.urandom(16),
        "listeners": [{"name": "PLAINTEXT", "host": "127.0.0.1", "port": port}],
    }
    body = wire.encode_fields(values, wire.MESSAGES["BrokerRegistrationRequest"].fields, 2, True)
    response = link.call("PeerForward", 0, apiKey=BROKER_REGISTRATION, apiVersion=2, body=body)
    assert response["errorCode"] == NONE, response
    return int.from_bytes(response["body"][4:6], "big")  # after the throttle time


def run(check):
    """Node 1 is the only voter, broker 2 runs, and broker 3 has yet to start."""
    cluster = Cluster(3, {"ottla.shards": 1}, voters=1)
    try:
        cluster.start(1, wait=False)
        cluster.start(2)
        cluster.wait_brokers(2, [1, 2])
        check(cluster)
        for node in (3, 2, 1):
            cluster.stop(node)
    except BaseException:
        cluster.close(failed=True)
        raise
    cluster.close()


def test_a_late_registration_does_not_replace_a_running_broker():
    def check(cluster):
        with connect(cluster) as link:
            assert hello(link, cluster, 1000)["errorCode"] == NONE
            for node in 1, 2:
                assert register(link, cluster, node, free_port()) == DUPLICATE_REGISTRATION
        cluster.restart(2)
        cluster.start(3)
        cluster.wait_brokers(3)

    run(check)


def test_new_ids_replace_those_of_departed_nodes():
    def check(cluster):
        links = [connect(cluster) for _ in range(MAX_PEERS - 1)]
        for node, link in enumerate(links, 1000):
            assert hello(link, cluster, node)["errorCode"] == NONE, node
        with connect(cluster) as link:
            response = hello(link, cluster, 5000)
        assert response["errorCode"] == POLICY_VIOLATION, response
        assert f"already has {MAX_PEERS} peers" in response["errorMessage"], response
        for link in links:
            link.close()

        def is_accepted(node):
            with connect(cluster) as link:
                return hello(link, cluster, node)["errorCode"] == NONE

        for node in range(2000, 2000 + MAX_BROKERS):
            until(f"an entry for node {node}", lambda node=node: is_accepted(node))
        cluster.start(3)
        cluster.wait_brokers(3)
        cluster.create_on("t", [3, 2, 1])

    run(check)


@cases.tag("ci")
def test_a_broker_beyond_the_max_waits_until_another_is_unregistered():
    def check(cluster):
        port = free_port()
        with connect(cluster) as link:
            assert hello(link, cluster, 999)["errorCode"] == NONE
            for node in range(1000, 1000 + MAX_BROKERS - 2):
                assert register(link, cluster, node, port) == NONE, node
            assert register(link, cluster, 5000, port) == POLICY_VIOLATION
            assert register(link, cluster, 1001, port) == NONE  # a restart needs no room
        cluster.start(3, wait=False)
        wait_log(cluster[3], f"cannot register: the cluster has its max of {MAX_BROKERS} brokers")
        with cluster.connect(1) as client:
            assert client.call("UnregisterBroker", 0, brokerId=1001)["errorCode"] == NONE
        until("the registration", lambda: 3 in cluster.brokers(1))
        cluster.create_on("t", [3, 2, 1])

    run(check)


if __name__ == "__main__":
    cases.main("cluster", globals())
