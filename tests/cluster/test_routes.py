#!/usr/bin/env python3
"""Controllers reach brokers over connections that the brokers open; who may ask for a route."""

import contextlib
import os
import shutil
import socket
import sys
import tempfile

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
from certificates import Authority
from client import LOST, NONE, Client, batch, wait_for
from cluster import Cluster
from format_level import PEER_VERSIONS
from relay import Relay
from separate_roles import SeparateRoles

BROKER_NOT_AVAILABLE = 8
PATIENT = {"ottla.node.silent.ms": 30000}


def test_a_controller_opens_no_connection_to_a_broker():
    snapshots = {"metadata.log.max.record.bytes.between.snapshots": 1000}
    cluster = SeparateRoles(1, 1, snapshots)
    with Relay() as firewall:
        firewall.target_port = cluster[2].port
        cluster[2].overrides["advertised.listeners"] = f"PLAINTEXT://127.0.0.1:{firewall.port}"
        with cluster:
            for number in range(12):
                cluster.create_on(f"t{number}", [2])
            cluster.kill(2)
            cluster.restart(1)
            shutil.rmtree(cluster[2].data_dir)  # it needs a catch-up of the metadata log
            cluster.start(2)
            assert len(cluster.metadata(2)["topics"]) == 12
            cluster.kill(1)
            cluster.start(1)
            cluster.create_on("later", [2])
            cluster.produce("later", 0, batch([b"value"]))
        assert firewall.accepted == 0


def test_every_shard_of_a_controller_calls_brokers_without_a_login():
    each = {1: {"ottla.shards": 3}, 2: {"ottla.shards": 1}, 3: {"ottla.shards": 2}}
    cluster = SeparateRoles(1, 2, {"auto.leader.rebalance.enable": "false"}, each=each)
    with tempfile.TemporaryDirectory() as folder, cluster.secure(Authority(folder)):
        cluster.create_on("t", [2, 3])
        with contextlib.ExitStack() as stack:
            admins = [stack.enter_context(cluster.connect(1)) for _ in range(3)]
            for admin, order in zip(admins, ([3, 2], [2, 3], [3, 2]), strict=True):
                moved = [{"name": "t", "partitions": [{"partitionIndex": 0, "replicas": order}]}]
                admin.call("AlterPartitionReassignments", 0, timeoutMs=20000, topics=moved)

                def is_elected(admin=admin, order=order):
                    admin.call("ElectLeaders", 2, timeoutMs=5000, topicPartitions=None)
                    return cluster.leader("t") == order[0]

                wait_for("the preferred leader", is_elected)
        log = cluster[1].log_tail(1000)
        assert "No connection to" not in log and "ERROR" not in log, log


def test_a_controller_needs_no_acl_on_a_broker():
    cluster = SeparateRoles(1, 1)
    with tempfile.TemporaryDirectory() as folder, cluster.secure(Authority(folder)).authorize():
        assert cluster.brokers(2) == [2]


def is_rejected(port, api, **fields):
    with Client(port) as client:
        try:
            client.call(api, 0, **fields)
        except LOST:
            return True
    return False


def hello(client, cluster, process, node=1):
    fields = {"clusterId": cluster.cluster_id, "wantedId": node, "shardCount": 1}
    return client.call("PeerHello", 2, **PEER_VERSIONS, **process, **fields)


def greet(client, cluster, process):
    return hello(client, cluster, process)["errorCode"]


def controller_port(cluster):
    return int(cluster[1].overrides["listeners"].rpartition(":")[2])


def process_of_broker(cluster):
    """Node 2's identity, from the PeerHello responses of nodes 1 and 2."""
    process = {"nodeId": 9, "incarnation": b"9" * 16}
    for node, port in ((1, controller_port(cluster)), (2, cluster[2].port)):
        with Client(port) as client:
            response = hello(client, cluster, process, node)
        assert response["errorCode"] == NONE, response
        process = {"nodeId": node, "incarnation": response["incarnation"]}
    return process


@cases.tag("impatient")
def test_a_controllers_late_report_does_not_replace_a_leaders_own():
    """The leader is only silent for a moment. Its link stays, so it repeats no announcement."""
    with SeparateRoles(1, 2, {"ottla.shards": 1, "broker.session.timeout.ms": 60000}) as cluster:
        cluster.create_on("t", [3])

        def wait_leader(node):
            wait_for(f"leader {node}", lambda: cluster.partition(2, "t", 0)["leaderId"] == node)

        wait_leader(3)
        late = {"group": 1, "epoch": cluster.partition(2, "t", 0)["leaderEpoch"], "leads": False}
        with cluster.connect(1) as client, cluster.connect(2) as link:
            known = hello(client, cluster, {"nodeId": 9, "incarnation": b"9" * 16})
            controller = {"nodeId": 1, "incarnation": known["incarnation"]}
            assert hello(link, cluster, controller, 2)["errorCode"] == NONE
            cluster.pause(3)
            wait_leader(-1)
            link.send("PeerLeaders", 1, leaderId=3, leaders=[late])
            link.api_versions()
            cluster.resume(3)
            wait_leader(3)


def test_an_announcement_on_a_replaced_link_is_dropped():
    """A relay that was paused delivers it after those of the leader's new link."""
    with Cluster(2, PATIENT | {"ottla.shards": 1}, voters=1) as cluster:
        cluster.create_on("t", [2])
        process = process_of_broker(cluster)
        led = {"group": 1, "epoch": cluster.partition(1, "t", 0)["leaderEpoch"], "leads": True}
        with Client(controller_port(cluster)) as old, Client(controller_port(cluster)) as new:
            assert [greet(link, cluster, process) for link in (old, new)] == [NONE, NONE]
            new.send("PeerLeaders", 0, shardCount=1, leaders=[led])
            new.api_versions()
            old.send("PeerLeaders", 0, shardCount=1, leaders=[])
            with contextlib.suppress(*LOST):
                old.api_versions()
            assert cluster.partition(1, "t", 0)["leaderId"] == 2
        # Node 2's real link counts as replaced too. It is closed, so the node announces again.
        cluster.create_on("later", [2])


def test_a_relay_ignores_the_address_in_a_hello():
    cluster = Cluster(2, PATIENT | {"ottla.shards": 1}, voters=1)
    with cluster, socket.create_server(("127.0.0.1", 0)) as other:
        process = process_of_broker(cluster)
        told = {"host": "127.0.0.1", "port": other.getsockname()[1]}
        with Client(controller_port(cluster)) as link, Client(controller_port(cluster)) as client:
            assert greet(link, cluster, process | told) == NONE
            cluster.create_on("t", [2])
            response = client.call("PeerRelay", 0, **process, targetId=2)
            assert response["errorCode"] == BROKER_NOT_AVAILABLE, response


def test_only_a_brokers_host_is_relayed_to_a_controller_listener():
    with Cluster(3, PATIENT | {"ottla.shards": 1}, voters=1) as cluster:
        process = process_of_broker(cluster)

        def is_relayed(source):
            with Client(cluster[3].port) as client, contextlib.suppress(*LOST):
                address = client.socket.getpeername()
                client.close()
                client.socket = socket.create_connection(address, 30, (source, 0))
                return client.call("PeerRelay", 0, **process, targetId=1)["errorCode"] == NONE
            return False

        wait_for("the links of node 3", lambda: is_relayed("127.0.0.1"))
        assert not is_relayed("127.0.0.2")
        line = "Relaying node 2 (User:ANONYMOUS from 127.0.0.1:"
        wait_for("the log line", lambda: line in cluster[3].log_tail(1000))


def test_an_offer_for_another_controller_is_rejected():
    process = {"nodeId": 9, "incarnation": b"9" * 16}
    with SeparateRoles(1, 1, PATIENT) as cluster, cluster.connect(1) as link:
        assert greet(link, cluster, process) == NONE
        assert is_rejected(cluster[1].port, "PeerReverse", **process, wantedId=3)
        wait_for("the reason", lambda: "takes no reverse link" in cluster[1].log_tail(1000))


def test_a_reverse_link_needs_a_known_process_and_a_valid_shard():
    process = {"nodeId": 9, "incarnation": b"9" * 16}
    with SeparateRoles(1, 1, PATIENT) as cluster, cluster.connect(1) as link:
        assert greet(link, cluster, process) == NONE
        offers = [{**process, "nodeId": node} for node in (-1, 1, 2, 2**31 - 1)]
        offers += [{**process, "shard": shard} for shard in (-1, 1000)]
        for offer in offers:
            assert is_rejected(cluster[1].port, "PeerReverse", **offer, wantedId=1), offer
        assert is_rejected(cluster[2].port, "PeerReverse", **process, wantedId=2)
        wait_for(
            "the reasons",
            lambda: cluster[1].log_tail(1000).count("takes no reverse link") == len(offers),
        )
        cluster.create_on("t", [2])


def test_a_relay_serves_only_known_processes_and_keeps_listeners_apart():
    process = {"nodeId": 9, "incarnation": b"9" * 16}
    with Cluster(2, {"ottla.node.silent.ms": 5000, "ottla.shards": 1}) as cluster:
        port = controller_port(cluster)
        assert is_rejected(port, "PeerRelay", **process, targetId=2)
        with Client(port) as link:
            assert greet(link, cluster, process) == NONE
            assert is_rejected(port, "PeerRelay", **process, targetId=2, toBroker=True)
            assert is_rejected(cluster[1].port, "PeerRelay", **process, targetId=2)
            for target in (-1, 1, 7):
                with Client(port) as client:
                    response = client.call("PeerRelay", 0, **process, targetId=target)
                    assert response["errorCode"] == BROKER_NOT_AVAILABLE, response
            with Client(port) as client:
                assert client.call("PeerRelay", 0, **process, targetId=2)["errorCode"] == NONE
                assert client.call("PeerHello", 2, **PEER_VERSIONS)["nodeId"] == 2


if __name__ == "__main__":
    cases.main("cluster", globals())
