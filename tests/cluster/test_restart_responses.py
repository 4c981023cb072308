#!/usr/bin/env python3
"""Responses that exist only while a node pauses, loads or stops."""

import contextlib
import os
import re
import signal
import socket
import sys
import tempfile
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
from certificates import Authority
from client import NONE, NOT_LEADER, REBALANCE, Client, batch, produce_one, until, wait_equal
from cluster import Cluster
from ottla import Broker
from tls_workshop import secured, store

LOADING = 14
# No pause of a loaded machine causes an election.
STEADY = {"ottla.node.silent.ms": 10000, "auto.leader.rebalance.enable": "false"}


def leaderships(cluster, node):
    """The (leader, epoch) of t-0 in each response that has one."""
    (topic,) = cluster.metadata(node, ["t"])["topics"]
    with cluster.connect(node) as client:
        page = client.call(
            "DescribeTopicPartitions", 0, topics=[{"name": "t"}], responsePartitionLimit=1
        )
        produced = produce_one(client, 10, "t", batch([b"x"]))
        wanted = [{"topicId": topic["topicId"], "partitions": [{"partition": 0}]}]
        fetched = client.call("Fetch", 16, topics=wanted)["responses"][0]["partitions"][0]
    assert produced["errorCode"] == fetched["errorCode"] == NOT_LEADER
    found = [topic["partitions"][0], page["topics"][0]["partitions"][0]]
    found += [produced["currentLeader"], fetched["currentLeader"]]
    return [(one.get("leaderId", -1), one.get("leaderEpoch", -1)) for one in found]


def test_no_leader_has_no_epoch():
    with Cluster(3) as cluster:
        cluster.create_on("t", [3])
        before = [(3, cluster.partition(3, "t", 0)["leaderEpoch"])] * 4
        wait_equal("the leader", lambda: leaderships(cluster, 1), before)
        cluster.pause(3)
        until("no leader", lambda: cluster.partition(1, "t", 0)["leaderId"] == -1)
        assert leaderships(cluster, 1) == [(-1, -1)] * 4
        cluster.resume(3)
        wait_equal("the same leader", lambda: leaderships(cluster, 1), before)


def responses_while_loading(broker, member):
    """The errors of Heartbeat and SyncGroup between two OffsetFetch requests that met the load."""
    found = set()
    with Client(broker.port) as client:

        def load_error():
            return client.committed("g", [("t", 0)])["t", 0][1]

        while (before := load_error()) != NONE:
            beat = client.call("Heartbeat", 1, **member)["errorCode"]
            sync = client.call("SyncGroup", 1, **member)["errorCode"]
            if before == load_error() == LOADING:
                found.add((beat, sync))
    return found


def test_a_loading_coordinator_fails_no_classic_member():
    settings = {"offsets.topic.num.partitions": 1, "group.initial.rebalance.delay.ms": 0}
    with Broker(settings) as broker:
        with Client(broker.port) as client:
            client.create_topic("t", 200)
            client.wait_commit("other", {("t", 0): 1})
            partitions = [{"partitionIndex": p, "committedOffset": 1} for p in range(200)]
            topics = [{"name": "t", "partitions": partitions}]
            for group in range(500):
                client.call("OffsetCommit", 2, groupId=f"other{group}", topics=topics)
            _, generation, member_id = client.join("g", session_ms=600000)
            assert client.sync("g", generation, member_id) == NONE
        member = {"groupId": "g", "generationId": generation, "memberId": member_id}
        found = until("a load", lambda: responses_while_loading(broker.restart(), member))
        assert found == {(NONE, REBALANCE)}
        with Client(broker.port) as client:
            assert client.call("Heartbeat", 1, **member)["errorCode"] == NONE


@cases.tag("ci")
def test_a_producer_id_without_a_controller_is_retriable_for_all_clients():
    with Cluster(2, voters=1) as cluster, cluster.connect(2) as client:
        cluster.kill(1)
        assert client.init_producer_id()[0] == LOADING


def stop_together(cluster, nodes):
    """Pauses the nodes first, so that each has the signal before another one reacts to its own."""
    for node in nodes:
        cluster.pause(node)
    for node in nodes:
        cluster[node].process.send_signal(signal.SIGTERM)
    for node in nodes:
        cluster.resume(node)
    for node in nodes:
        cluster[node].stop_after_signal()


def leaderships_after_stop(broker):
    _, found, rest = broker.log().partition("Shutting down")
    assert found
    return re.findall(r"is now the (?:leader of \S+|active controller)", rest)


def test_stopping_nodes_pass_no_leadership_around():
    with Cluster(3, STEADY) as cluster:
        cluster.create_on("t", [1, 2, 3], [2, 3, 1], [3, 1, 2])
        stop_together(cluster, list(cluster))
        # A node may win an election of each group that began before it saw its signal.
        for node in cluster:
            won = leaderships_after_stop(cluster[node])
            assert len(won) == len(set(won)), won


@cases.tag("realtime")
def test_nodes_that_get_their_signals_in_turn_elect_no_leader():
    """librdkafka 2.1 can stall if the restart is the second change of leader."""
    with Cluster(3, STEADY) as cluster:
        cluster.create_on("t", [1, 2, 3], [2, 3, 1], [3, 1, 2])
        for node in cluster:
            cluster[node].process.terminate()
            time.sleep(0.005)
        for node in cluster:
            cluster[node].stop_after_signal()
        assert [leaderships_after_stop(cluster[node]) for node in cluster] == [[], [], []]


@cases.tag("realtime")
def test_two_stopping_nodes_transfer_to_one_that_stays():
    """Node 2 is the first choice of node 1, and the reverse."""
    with Cluster(5, STEADY) as cluster:
        cluster.create_on("t", [1, 2, 3, 4, 5], [2, 1, 3, 4, 5])
        for partition in (0, 1):
            cluster.give_lead("t", partition, partition + 1)
        epochs = [cluster.partition(3, "t", partition)["leaderEpoch"] for partition in (0, 1)]
        stop_together(cluster, [1, 2])
        for partition, epoch in enumerate(epochs):
            deposed = f"no longer the leader of t-{partition}; the leader epoch is {epoch + 1}."
            assert deposed in cluster[partition + 1].log()
            assert cluster.wait_leader("t", partition) in (3, 4, 5)


def is_reset(client):
    """Reads below TLS, because a close_notify before the reset would be an EOF to a client."""
    try:
        socket.socket.recv(client.socket, 1)
    except ConnectionResetError:
        return True
    return False


def test_a_stop_resets_connections_that_it_has_not_served():
    """franz-go fails its records after an EOF there, and retries after a reset."""
    with tempfile.TemporaryDirectory() as folder:
        authority = Authority(folder)
        context = authority.client_context()
        with secured(store(authority.issue("broker").pem, "PEM")) as broker:
            silent, greeted, waiting, served = (Client(broker.port) for _ in range(4))
            with_tls = Client(broker.tls_port)
            with_tls.socket = context.wrap_socket(with_tls.socket, server_hostname="localhost")
            for client in (greeted, waiting, with_tls):
                client.api_versions()
            served.create_topic("t")
            topics = [{"topic": "t", "partitions": [{"partitionMaxBytes": 1000}]}]
            waiting.send("Fetch", 4, maxWaitMs=60000, minBytes=1, topics=topics)
            served.api_versions()
    assert [is_reset(one) for one in (silent, greeted, waiting, with_tls)] == [True] * 4
    assert not is_reset(served)


def test_a_stopping_node_ends_no_connection_with_api_versions():
    with Cluster(3) as cluster, cluster.connect(1) as client:
        client.api_versions()
        cluster[1].process.terminate()
        with contextlib.suppress(ConnectionResetError):
            while True:
                client.api_versions()  # raises EOFError after an orderly close
        cluster[1].stop_after_signal()


if __name__ == "__main__":
    cases.main("cluster", globals())
