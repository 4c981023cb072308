#!/usr/bin/env python3
"""Clients reach a broker that reaches no other node. It must not keep them from the others."""

import contextlib
import os
import subprocess
import sys
import tempfile
import time
from pathlib import Path

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path[:0] = [os.path.join(HERE, "..", "lib"), os.path.join(HERE, "..", "clients")]

import cases  # noqa: E402
import kafka_peer  # noqa: E402
import network  # noqa: E402
import steady_clients  # noqa: E402
import toolchains  # noqa: E402
from client import LOST, NONE, batch, until, wait_for  # noqa: E402
from cluster import Cluster  # noqa: E402
from commands import run_ottla  # noqa: E402
from leash import on_leash  # noqa: E402
from name_server import named_network  # noqa: E402

CLIENTS = {
    "with_librdkafka": "librdkafka",
    "with_kafka_python": "kafka-python",
    "with_franz_go": "franz-go",
    "with_sarama": "sarama",
    "with_java": "java-" + steady_clients.short(kafka_peer.VERSION),
}
SETTINGS = {"offsets.topic.num.partitions": 1, "group.initial.rebalance.delay.ms": 0}
CLOSED = "this broker is cut off from the cluster"
LONGER_THAN_PATIENCE_S = 3


@contextlib.contextmanager
def three_hosts():
    with named_network(3) as (net, _):
        place = {node: (net.address(node), net.prefix(node)) for node in net.nodes}
        with Cluster(3, SETTINGS, place=place) as cluster:
            yield net, cluster


def isolate(net, cluster, node, topic):
    for other in set(cluster) - {node}:
        net.drop(node, other)
        net.drop(other, node)
    until("no leader", lambda: cluster.partition(node, topic, 0)["leaderId"] == -1)


def is_closed_by(request):
    try:
        request()
    except LOST:
        return True
    return False


def repeat(request):
    """Raises if the broker closes the connection."""
    end = time.monotonic() + LONGER_THAN_PATIENCE_S
    while time.monotonic() < end:
        request()
        time.sleep(0.1)


@cases.tag("ci")
def test_only_connections_that_wait_for_a_leader_are_closed():
    with three_hosts() as (net, cluster):
        cluster.create_on("t", [1, 2, 3])
        cluster.create_on("own", [3])
        with cluster.connect(3) as client:
            client.wait_coordinator("g")
        isolate(net, cluster, 3, "t")
        with (
            cluster.connect(3) as asks_leader,
            cluster.connect(3) as asks_coordinator,
            cluster.connect(3) as writes,
            cluster.connect(3) as satisfied,
        ):
            until("a close", lambda: is_closed_by(lambda: asks_leader.metadata(["t"])))
            until("a close", lambda: is_closed_by(lambda: asks_coordinator.find_coordinator("g")))
            assert cluster[3].log().count(CLOSED) == 2

            def work():
                assert writes.produce("own", 0, batch([b"v"]))[0] == NONE
                writes.metadata(["t"])
                satisfied.metadata(["own"])

            repeat(work)
        net.heal()
        cluster.wait_leader("t")


def test_a_tool_goes_on_to_another_broker():
    """The isolated broker was the active controller and the partition's leader."""
    with three_hosts() as (net, cluster):
        node = cluster.metadata_leader()
        cluster.create_on("t", [node, *set(cluster) - {node}])
        cluster.produce("t", 0, batch([b"first"]))
        isolate(net, cluster, node, "t")
        done = run_ottla("consume", "t", "--from", 0, "-n", 1, "-b", cluster[node].bootstrap)
        assert "first" in done.stdout
        net.heal()


def test_the_last_survivor_keeps_its_connections():
    with Cluster(3) as cluster:
        cluster.create_on("t", [1, 2, 3])
        cluster.kill(1)
        cluster.kill(2)
        until("no leader", lambda: cluster.leader("t") == -1)
        with cluster.connect(3) as client:
            repeat(lambda: client.metadata(["t"]))


@cases.tag("slow")
def test_doctor_works_on_the_last_survivor_of_a_power_loss():
    with three_hosts() as (net, cluster):
        cluster.create_on("t", [1, 2, 3])
        for node in (1, 2):
            net.unplug(node)
        until("no leader", lambda: cluster.partition(3, "t", 0)["leaderId"] == -1)
        done = run_ottla("doctor", "-b", cluster[3].bootstrap, status=None)
        assert "no leader" in done.stdout, done
        net.heal()


class Application:
    """One of steady_clients.py, which knows only the address of broker 3."""

    def __init__(self, stack, command, cluster, topic):
        output = stack.enter_context(tempfile.NamedTemporaryFile("w"))
        self.read = Path(output.name).read_text
        self.process = subprocess.Popen(
            [*command, cluster[3].bootstrap, topic],
            stdin=subprocess.PIPE,
            stdout=output,
            preexec_fn=on_leash(),
        )
        stack.enter_context(self.process)
        stack.callback(self.process.kill)
        self.sent = 0

    def wait_round_trip(self):
        """Until a new record is received. The client may give up some."""
        first = self.sent

        def is_received():
            os.write(self.process.stdin.fileno(), b"0 %d\n" % self.sent)
            self.sent += 1
            reports = [line.split() for line in self.read().splitlines()]
            return any(
                len(one) == 3 and one[0] == "received" and int(one[1]) >= first for one in reports
            )

        wait_for("a new record at the consumer", is_received, 120, 0.2)


def check_client(case):
    """One application runs on a partition that broker 3 leads, and one starts after the cut."""
    try:
        command = steady_clients.CLIENTS[CLIENTS[case]].command()
    except toolchains.Unavailable as why:
        raise cases.Skip(str(why)) from why
    with three_hosts() as (net, cluster), contextlib.ExitStack() as stack:
        cluster.create_on("running", [3, 1, 2])
        cluster.create_on("new", [1, 2, 3])
        running = Application(stack, command, cluster, "running")
        running.wait_round_trip()
        isolate(net, cluster, 3, "running")
        Application(stack, command, cluster, "new").wait_round_trip()
        running.wait_round_trip()
        net.heal()


@cases.tag("ci")
def test_with_librdkafka():
    check_client("with_librdkafka")


@cases.tag("slow")
def test_with_kafka_python():
    check_client("with_kafka_python")


@cases.tag("slow", "go")
def test_with_franz_go():
    check_client("with_franz_go")


@cases.tag("slow", "go")
def test_with_sarama():
    check_client("with_sarama")


@cases.tag("slow", "jvm")
def test_with_java():
    check_client("with_java")


def install_clients():
    """Those of the cases on the command line, or all. The namespace has no way to a registry."""
    named = [word for word in sys.argv[1:] if f"test_{word}" in globals()]
    for name, client in CLIENTS.items():
        if "--list" not in sys.argv and (not named or name in named):
            with contextlib.suppress(toolchains.Unavailable):
                steady_clients.CLIENTS[client].command()


if __name__ == "__main__":
    network.enter(install_clients)
    cases.main("chaos", globals())
