#!/usr/bin/env python3
"""One link between two nodes drops all packets for long, in network namespaces."""

import contextlib
import os
import sys
import tempfile

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
import metrics
import network
from certificates import Authority
from client import batch, wait_for
from log_files import wait_written
from separate_roles import SeparateRoles

SETTINGS = {"ottla.node.silent.ms": 2000, "ottla.shards": 2}


@contextlib.contextmanager
def hosts(controllers, brokers):
    try:
        net = network.Network(range(1, controllers + brokers + 1))
    except network.Unavailable as why:
        raise cases.Skip(str(why)) from why
    with contextlib.ExitStack() as stack, tempfile.TemporaryDirectory() as folder:
        stack.callback(net.close)
        for node in net.nodes:  # a deleted namespace keeps its device while sockets linger
            stack.callback(network.run, "ip", "link", "delete", f"port{node}")
        place = {node: (net.address(node), net.prefix(node)) for node in net.nodes}
        cluster = SeparateRoles(controllers, brokers, SETTINGS, place=place)
        with cluster.secure(Authority(folder)):
            yield net, cluster


def wait_relayed(cluster, node, count):
    line = f"\nottla_relayed_links {count}\n"
    wait_for(line.strip(), lambda: line in metrics.Scrape(cluster[node]).text, 60)


def replicate(cluster, topic, assignment):
    """Every broker names the leaders, and a large record reaches every replica."""
    for partition, replicas in enumerate(assignment):
        value = os.urandom(900000)
        cluster.wait_leader(topic, partition)
        cluster.produce(topic, partition, batch([value]))
        for node in replicas:
            wait_written(cluster[node], topic, partition, text=value)


@cases.tag("ci")
def test_a_broker_loses_its_link_to_the_active_controller():
    with hosts(0, 3) as (net, cluster):
        active = cluster.metadata_leader()
        cut, third = (node for node in cluster if node != active)
        assignment = [[cut, active], [active, cut], [cut, third]]
        cluster.create_on("t", *assignment)
        net.drop(cut, active)
        for node in (cut, active):
            wait_relayed(cluster, node, 4)  # a main link and a data link for each shard
        cluster.wait_brokers(3)
        replicate(cluster, "t", assignment)
        cluster.create_topic("later", node=cut)
        assert f"node {third} relays the traffic" in cluster[cut].log_tail(1000)
        net.heal()
        for node in cluster:
            wait_relayed(cluster, node, 0)
        replicate(cluster, "t", assignment)


@cases.tag("slow")
def test_a_broker_reaches_the_only_controller_through_another_broker():
    with hosts(1, 2) as (net, cluster):
        cluster.create_on("before", [2, 3])
        net.drop(1, 2)
        net.drop(2, 1)
        wait_relayed(cluster, 2, 2)
        cluster.wait_brokers(2)
        cluster.create_on("t", [2, 3], [3, 2])
        replicate(cluster, "t", [[2, 3], [3, 2]])


@cases.tag("slow")
def test_two_brokers_without_a_relay_name_each_other_as_leaders():
    with hosts(1, 2) as (net, cluster):
        cluster.create_on("pairs", [2, 3], [3, 2])
        net.drop(2, 3)
        cluster.create_on("singles", [2], [3])
        replicate(cluster, "singles", [[2], [3]])
        for partition in (0, 1):
            cluster.produce("pairs", partition, batch([b"value"]), timeout_s=60)
            cluster.wait_leader("pairs", partition)
        cluster.kill(3)
        wait_for("no leader", lambda: cluster.leader("singles", 1) == -1)


@cases.tag("slow")
def test_a_broker_that_accepts_no_node_is_fenced():
    """No metadata changes meanwhile, so the broker does not lag."""
    with hosts(0, 3) as (net, cluster):
        active = cluster.metadata_leader()
        deaf = active % 3 + 1
        ports = [one.rpartition(":")[2] for one in cluster[deaf].overrides["listeners"].split(",")]
        net.firewall(deaf, ports)
        cluster.wait_brokers(2, [node for node in cluster if node != deaf], 60)
        assert "it accepted no connection" in cluster[active].log()
        assert f"Broker {deaf} is unfenced" not in cluster[active].log().partition("is fenced")[2]
        net.firewall(deaf, ports, "delete")
        cluster.wait_brokers(3, timeout_s=60)


if __name__ == "__main__":
    network.enter(lambda: None)
    cases.main("chaos", globals())
