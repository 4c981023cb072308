#!/usr/bin/env python3
"""Nodes and tools find each other by names with several addresses, and while lookups fail."""

import contextlib
import os
import socket
import subprocess
import sys
import tempfile
from pathlib import Path

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
import network
from client import batch, until, wait_log
from cluster import Cluster
from commands import run_ottla
from leash import on_leash
from log_files import wait_written
from membership import format_node
from name_server import named_network
from ottla import BINARY

PORT, CONTROLLER = 9092, 9093  # each node has its own namespace
STALE = "Trying its last known addresses"


def cluster_on(net, name_of):
    """Its nodes listen on all addresses, and know each other only as name_of(node)."""
    place = {node: (net.address(node), net.prefix(node)) for node in net.nodes}
    voters = ",".join(f"{node}@{name_of(node)}:{CONTROLLER}" for node in net.nodes)
    cluster = Cluster(len(place), {"ottla.shards": 2}, place=place)
    for node in cluster:
        host = name_of(node)
        cluster[node].port = PORT
        cluster[node].overrides |= {
            "controller.quorum.voters": voters,
            "listeners": f"PLAINTEXT://:{PORT},CONTROLLER://:{CONTROLLER}",
            "advertised.listeners": f"PLAINTEXT://{host}:{PORT},CONTROLLER://{host}:{CONTROLLER}",
        }
    return cluster


def own_names(net, names):
    names.records = {f"node{node}.test": [net.address(node)] for node in net.nodes}
    return cluster_on(net, "node{}.test".format)


def replicate(cluster):
    """A record of each partition of "t" reaches every node."""
    for partition in range(len(cluster)):
        value = os.urandom(16)
        cluster.produce("t", partition, batch([value]), timeout_s=60)
        for node in cluster:
            wait_written(cluster[node], "t", partition, text=value)


def break_links(net, cluster):
    """Until every node has lost a connection to each other one. No address changes."""
    seen = {node: len(cluster[node].log()) for node in cluster}
    for node in cluster:
        net.unplug(node)
    for node in cluster:
        for other in set(cluster) - {node}:
            line = f"No connection to node {other}"
            until(line, lambda n=node, line=line: line in cluster[n].log()[seen[n] :])
    net.heal()


def links_return_while(fault):
    with named_network(3) as (net, names), own_names(net, names) as cluster:
        cluster.create_topic("t", 3)
        if fault == "removed":
            names.records = {}
        else:
            names.state = fault
        break_links(net, cluster)
        replicate(cluster)
        assert all(STALE in cluster[node].log() for node in cluster)


def test_links_return_while_lookups_fail():
    links_return_while("failing")


@cases.tag("ci")
def test_links_return_while_lookups_hang():
    links_return_while("silent")


@cases.tag("ci")
def test_links_return_after_their_names_are_removed():
    links_return_while("removed")


@cases.tag("ci")
def test_a_link_follows_its_name_after_an_outage():
    with named_network(2) as (net, names):
        cluster = own_names(net, names)
        old = "10.77.0.12"
        net.inside(2, "address", "add", old + "/24", "dev", "eth0")
        names.records["node2.test"] = [old]
        with cluster:
            cluster.create_topic("t", 2)
            names.state = "failing"
            net.inside(2, "address", "delete", old + "/24", "dev", "eth0")
            wait_log(cluster[1], "Cannot resolve node2.test")
            names.records["node2.test"] = [net.address(2)]
            names.state = "up"
            replicate(cluster)


@cases.tag("ci")
def test_all_nodes_share_one_name():
    """Each link meets its own node and a wrong one. Node 3 has only an IPv6 address in the name."""
    with named_network(3) as (net, names):
        for node in net.nodes:
            net.inside(node, "address", "add", f"2001:db8::{node}/64", "dev", "eth0", "nodad")
        names.records["all.test"] = [net.address(1), net.address(2), "2001:db8::3"]
        with cluster_on(net, lambda _: "all.test") as cluster:
            cluster.create_topic("t", 3)
            replicate(cluster)
            cluster.kill(2)
            wait_log(cluster[1], f"node 2 at all.test:{CONTROLLER}: Connection refused")
            cluster.start(2)
            replicate(cluster)
            for node in cluster:
                log = cluster[node].log()
                assert "belongs to node" not in log and "both nodes have" not in log, node


def test_the_right_address_is_the_last_of_many():
    """The system sorts it behind ten on loopback, and more IPv6 addresses than the limit."""
    with named_network(2) as (net, names):
        useless = [f"2001:db8::{i}" for i in range(1, 41)] + [f"127.0.0.{i}" for i in range(2, 12)]
        cluster = own_names(net, names)
        for node in cluster:
            net.inside(node, "address", "add", "2001:db8::99/64", "dev", "lo")
            net.inside(node, "route", "add", "local", "2001:db8::/64", "dev", "lo")
            names.records[f"node{node}.test"] += useless
        with cluster:
            cluster.create_topic("t", 2)
            replicate(cluster)


@cases.tag("ci")
def test_one_name_for_the_bootstrap_servers():
    """Node 3 is the first controller and starts last. Node 2 is a broker without a cluster id."""
    with named_network(3) as (net, names):
        cluster = own_names(net, names)
        names.records["quorum.test"] = [net.address(1), net.address(3)]
        for node in cluster:
            settings = cluster[node].overrides
            del settings["controller.quorum.voters"], settings["cluster.id"]
            settings["controller.quorum.bootstrap.servers"] = f"quorum.test:{CONTROLLER}"
        cluster[2].overrides |= {
            "process.roles": "broker",
            "controller.listener.names": "CONTROLLER",
            "listeners": f"PLAINTEXT://:{PORT}",
            "advertised.listeners": f"PLAINTEXT://node2.test:{PORT}",
        }
        format_node(cluster[1], cluster.cluster_id, "--no-initial-controllers")
        format_node(cluster[3], cluster.cluster_id, "--standalone")
        with contextlib.closing(cluster):
            for node in (1, 2):
                cluster[node].spawn()
            for node in (1, 2):
                wait_log(cluster[node], f"quorum.test:{CONTROLLER} at 10.77.0.1: no response")
                wait_log(
                    cluster[node], f"quorum.test:{CONTROLLER} at 10.77.0.3: Connection refused"
                )
            cluster.start(3)
            cluster.wait_brokers(3, timeout_s=60)


def test_a_tool_passes_an_address_that_accepts_and_is_silent():
    with (
        named_network(1) as (net, names),
        own_names(net, names) as cluster,
        socket.create_server(("127.0.0.1", PORT)) as silent,
        tempfile.NamedTemporaryFile("w") as settings,
    ):
        cluster.create_topic("t")
        names.records["all.test"] = ["127.0.0.1", net.address(1)]
        Path(settings.name).write_text(
            "socket.connection.setup.timeout.ms=1000\ndefault.api.timeout.ms=20000\n"
        )
        words = ["--bootstrap-server", f"all.test:{PORT}", "--command-config", settings.name]
        assert run_ottla("kafka-topics", *words, "--list").stdout == "t\n"
        silent.setblocking(False)
        silent.accept()[0].close()  # it was tried


@contextlib.contextmanager
def consumer_across_a_restart(fault):
    """(the process, a function that reads its output). The fault begins after the first record."""
    with (
        named_network(1) as (net, names),
        own_names(net, names) as cluster,
        tempfile.NamedTemporaryFile("w") as output,
    ):
        cluster.create_topic("t")
        cluster.produce("t", 0, batch([b"before"]))
        words = [BINARY, "consume", "t", "--from", "0", "-n", "2", "-b", f"node1.test:{PORT}"]
        read = Path(output.name).read_text
        with subprocess.Popen(words, stdout=output, stderr=output, preexec_fn=on_leash()) as tool:
            try:
                until("the first record", lambda: "before" in read())
                if fault == "removed":
                    names.records = {}
                else:
                    names.state = fault
                cluster.restart(1)
                cluster.produce("t", 0, batch([b"after"]))
                yield tool, read
            finally:
                tool.kill()


def a_tool_reconnects_while(fault):
    with consumer_across_a_restart(fault) as (tool, read):
        assert tool.wait(60) == 0 and "after" in read(), read()


def test_a_tool_reconnects_while_lookups_fail():
    a_tool_reconnects_while("failing")


def test_a_tool_reconnects_while_lookups_hang():
    a_tool_reconnects_while("silent")


def test_a_tool_does_not_use_the_address_of_a_removed_name():
    with consumer_across_a_restart("removed") as (_, read):
        until("the error", lambda: "Name or service not known" in read())
        assert "after" not in read()


if __name__ == "__main__":
    network.enter(lambda: None)
    cases.main("chaos", globals())
