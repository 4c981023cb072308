#!/usr/bin/env python3
"""Which listener carries which traffic between nodes, and that clients cannot lock nodes out."""

import contextlib
import os
import shutil
import socket
import sys
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import acls
import cases
import metrics
from client import LOST, NONE, Client, batch, produce_body, wait_for
from cluster import Cluster
from format_level import PEER_VERSIONS
from ottla import Broker, free_port
from tapped import carried, tapped_cluster, wait_replicated

INVALID_REQUEST = 42


def test_partition_data_takes_the_inter_broker_listener():
    with tapped_cluster(4) as cluster, cluster:
        cluster.create_on("named-in-metadata", [1, 2, 4])
        cluster.create_on("t", [4, 1, 2])
        for leader in (4, 1):
            cluster.give_lead("t", 0, leader)
            text = b"record of leader %d" % leader
            cluster.produce("t", 0, batch([text]))
            wait_replicated(cluster, "t", text, (1, 2, 4))
            assert carried(cluster.internal, text) >= {1, 2, 4} - {leader}

        # A catch-up from the partition log: the leader's Raft log starts at its checkpoint.
        cluster.stop(2)
        cluster.restart(1)
        cluster.restart(4)
        shutil.rmtree(cluster[2].data_dir)
        for relay in cluster.internal.values():
            relay.streams.clear()
        cluster.start(2)
        wait_for("the replica", lambda: os.path.isdir(os.path.join(cluster[2].data_dir, "t-0")))
        wait_replicated(cluster, "t", b"record of leader 4", (2,))
        assert carried(cluster.internal, b"record of leader 4")
        assert not carried(cluster.controller, b"record of leader")
        assert carried(cluster.controller, b"named-in-metadata")


@cases.tag("impatient")
def test_partition_data_does_not_fall_back_to_the_controller_listener():
    with tapped_cluster() as cluster, cluster:
        cluster.create_on("t", [1, 2, 3])
        cluster.give_lead("t", 0, 1)
        cluster.internal[3].cut()
        cluster.produce("t", 0, batch([b"while it is cut"]))
        warning = "No connection to the inter-broker listener of node 3"
        wait_for("the warning", lambda: warning in cluster[1].log_tail(1000))
        cluster.internal[3].mend()
        wait_replicated(cluster, "t", b"while it is cut", (3,))
        assert not carried(cluster.controller, b"while it is cut")


def test_the_controller_listener_serves_no_partition_data():
    with tapped_cluster() as cluster, cluster:
        cluster.create_on("t", [1, 2, 3])
        cluster.give_lead("t", 0, 1)
        cluster.produce("t", 0, batch([b"secret"]))
        cluster.kill(3)
        with Client(cluster.controller[1].target_port) as link:
            wait_for("node 3's absence", lambda: "Node 3 is unreach" in cluster[1].log_tail(1000))
            hello = link.call(
                "PeerHello", 2, **PEER_VERSIONS, clusterId=cluster.cluster_id, nodeId=3,
                incarnation=b"x" * 16, shard=0, shardCount=1, wantedId=1, host="", port=0,
            )  # fmt: skip
            assert hello["errorCode"] == NONE, hello
            body = produce_body("t", 0, batch([b"forged"]))
            forwarded = link.call("PeerForward", 0, apiKey=0, apiVersion=3, clientId="", body=body)
            assert forwarded["errorCode"] == INVALID_REQUEST, forwarded
            with contextlib.suppress(*LOST):
                read = link.call("PeerRead", 0, group=1, partitionIndex=0, maxBytes=1 << 20)
                raise AssertionError(f"PeerRead got a response: {read}")
        assert "partition data is not served on a controller" in cluster[1].log_tail(1000)


def is_served(client):
    try:
        return client.call("ApiVersions", 0)["errorCode"] == NONE
    except LOST:
        return False


def fill(stack, port, count):
    """Opens connections and keeps them; returns those that are served."""
    clients = [stack.enter_context(Client(port)) for _ in range(count)]
    return [client for client in clients if is_served(client)]


def wait_linked(client):
    """Node 2 learns of a topic only through a link that the controller opens."""
    topic = {"name": "later", "numPartitions": 1, "replicationFactor": 1}

    def is_listed():
        client.call("CreateTopics", 7, topics=[topic], timeoutMs=1000)
        listed = client.call("Metadata", 12, topics=None, allowAutoTopicCreation=False)
        return [one["name"] for one in listed["topics"]] == ["later"]

    wait_for("the new topic on node 2", is_listed, 25)


def locked_out_by(limit):
    """Clients use up the limit on node 2's only listener, and silent ones crowd it."""
    with Cluster(2, each={2: {limit: 20}}, voters=1) as cluster, contextlib.ExitStack() as stack:
        served = []

        def is_full():  # earlier connections of the test may still count
            served.extend(fill(stack, cluster[2].port, 25))
            return len(served) >= 20

        wait_for("the limit", is_full)
        assert len(served) == 20, len(served)
        for _ in range(200):
            stack.enter_context(socket.create_connection(("127.0.0.1", cluster[2].port)))
        cluster.restart(1)
        wait_linked(served[0])


def test_max_connections_admits_nodes_on_a_shared_listener():
    locked_out_by("max.connections")


@cases.tag("slow")
def test_max_connections_per_ip_admits_nodes_on_a_shared_listener():
    locked_out_by("max.connections.per.ip")


def test_max_connections_exempts_a_separate_inter_broker_listener():
    internal = free_port()
    broker = Broker({
        "max.connections": 10,
        "inter.broker.listener.name": "INTERNAL",
        "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,INTERNAL:PLAINTEXT",
    })  # fmt: skip
    broker.overrides["listeners"] = (
        f"PLAINTEXT://{broker.bootstrap},INTERNAL://127.0.0.1:{internal}"
    )
    with broker, contextlib.ExitStack() as stack:
        assert len(fill(stack, broker.port, 15)) <= 10
        assert len(fill(stack, internal, 15)) == 15


@cases.tag("slow")
def test_the_connection_rate_delays_clients_but_not_nodes():
    with Cluster(2, voters=1) as cluster, contextlib.ExitStack() as stack:
        early = stack.enter_context(cluster.connect(2))
        cluster.alter_configs(4, "2", {"max.connection.creation.rate": "2"})

        def is_throttled():
            stack.enter_context(Client(cluster[2].port))
            return "is throttling new connections" in cluster[2].log_tail(1000)

        wait_for("the throttle", is_throttled)
        began = time.monotonic()
        waiting = [stack.enter_context(Client(cluster[2].port)) for _ in range(4)]
        assert is_served(waiting[-1]) and time.monotonic() - began > 1
        for _ in range(300):  # 150 s at this rate
            stack.enter_context(Client(cluster[2].port))
        cluster.restart(1)
        wait_linked(early)


def test_metrics_name_topics_only_if_anonymous_clients_may_describe_the_cluster():
    for settings, has_names in (({}, True), ({"super.users": "User:admin"}, False)):
        with Broker(acls.AUTHORIZER | metrics.listener()) as broker:
            with Client(broker.port) as client:
                client.create_topic("layoffs")
            broker.stop()
            broker.overrides |= settings
            scrape = metrics.Scrape(broker.start())
            assert ("layoffs" in scrape.text) == has_names
            assert scrape.values("ottla_metrics_totals_only") == [not has_names]


if __name__ == "__main__":
    cases.main("cluster", globals())
