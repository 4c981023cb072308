#!/usr/bin/env python3
"""Self-balancing, drains, rebalances and replication factor changes, by command and HTTP API."""

import json
import os
import subprocess
import sys
import time
from contextlib import contextmanager

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
import metrics
from client import batch, wait_for
from cluster import Cluster
from http_api import Api
from log_files import wait_written
from ottla import Broker

DEADLINE_S = 90
BROKER = 4
RATE = "ottla.balance.max.bytes.per.second"
# The disk of the test machine may be nearly full.
SETTINGS = {"ottla.balance.disk.percent": 100}
AUTOMATIC = {"ottla.balance.enable": "true", "ottla.balance.interval.ms": 100}


@contextmanager
def started(settings=None, racks=""):
    """Three voters and a fourth broker, and the API of the first."""
    each = {node: {"broker.rack": rack} for node, rack in enumerate(racks, 1)}
    cluster = Cluster(4, SETTINGS | (settings or {}), each, voters=3)
    cluster[1].overrides |= metrics.listener()
    with cluster:
        cluster.wait_brokers(4)
        for node in cluster:
            wait("format level 6", lambda n=node: takes_requests(cluster[n]))
        yield cluster, Api(cluster[1])


def spawn(target, line):
    broker = target[1] if isinstance(target, Cluster) else target
    words = [broker.command()[0], *line.split(), "-b", target.bootstrap]
    words += ["-X", f"default.api.timeout.ms={DEADLINE_S * 1000}"]
    return subprocess.Popen(words, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)


def takes_requests(broker):
    process = spawn(broker, "cluster balance resume")
    process.communicate()
    return process.returncode == 0


def finish(process, code=0):
    try:
        out, err = process.communicate(timeout=DEADLINE_S)
    finally:
        process.kill()
    print(process.args[1:4], out, err, sep="\n")
    assert process.returncode == code
    return out if "--json" in process.args else out + err


def ottla(target, line, code=0):
    return finish(spawn(target, line), code)


def status(cluster):
    return json.loads(ottla(cluster, "cluster balance --json"))


def column(cluster, name):
    return [broker[name] for broker in status(cluster)["brokers"]]


def replicas(cluster, topic="t"):
    ottla(cluster[1], "cluster balance")  # after which broker 1 has the controller's metadata
    return [one["replicaNodes"] for one in cluster.metadata(1, [topic])["topics"][0]["partitions"]]


def wait(what, holds):
    wait_for(what, holds, DEADLINE_S, 0.1)


def fill(cluster, placement, batches=1, size=1000):
    cluster.create_on("t", *placement)
    cluster.wait_led("t", len(placement))
    for partition in range(len(placement)):
        for _ in range(batches):
            cluster.produce("t", partition, batch([b"<%d>" % partition + bytes(size)]))


def check_logs(cluster):
    for partition, nodes in enumerate(replicas(cluster)):
        for node in nodes:
            wait_written(cluster[node], "t", partition, text=b"<%d>" % partition)


def test_a_drain_warns_of_racks_and_a_rebalance_repairs_them():
    with started(racks="abca") as (cluster, api):
        fill(cluster, [[1, 2, 3]] * 4)
        assert "in one rack" not in ottla(cluster, "cluster drain 1 --dry-run")
        assert "3 more partitions in one rack" in ottla(cluster, "cluster drain 3 --dry-run")
        assert "in one rack" in api.get("/reassignments/plan", drain="3")["warnings"][0]
        assert "Too few brokers" in ottla(cluster, "cluster drain 3 4", 1)
        assert "Broker 9 is not registered" in ottla(cluster, "cluster drain 9", 1)
        assert "cordoned" not in column(cluster, "state")

        assert "in one rack" in ottla(cluster, "cluster drain 3")
        assert replicas(cluster) == [[1, 2, 4]] * 4
        ottla(cluster, "cluster rebalance")
        assert column(cluster, "replicas") == [4, 4, 0, 4]
        ottla(cluster, "cluster uncordon 3")
        assert "in one rack" not in ottla(cluster, "cluster rebalance")
        assert column(cluster, "replicas")[1:3] == [4, 4]
        check_logs(cluster)


def test_the_replication_factor_changes_in_one_step():
    with started(racks="abca") as (cluster, api):
        fill(cluster, [[1], [2], [3], [4]])
        ottla(cluster, "topic alter t -r 3")
        assert all(len(nodes) == 3 and {2, 3} < set(nodes) for nodes in replicas(cluster))
        check_logs(cluster)
        assert "number of brokers, 4" in ottla(cluster, "topic alter t -r 5", 1)
        assert "Lower that" in ottla(cluster, "topic alter t -r 1 -c min.insync.replicas=2", 1)
        assert api.error("POST", "/topics/none/replicas", {"replication_factor": 1})[0] == 404
        api.post("/topics/t/replicas", replication_factor=2)
        wait("two replicas", lambda: [len(nodes) for nodes in replicas(cluster)] == [2] * 4)
        assert [nodes[0] for nodes in replicas(cluster)] == [1, 2, 3, 4]


def test_self_balancing_fills_a_broker_and_replaces_it_when_it_is_dead():
    with started(AUTOMATIC | {"broker.session.timeout.ms": 2000}) as (cluster, api):
        api.post("/balance", action="pause")
        fill(cluster, [[1, 2, 3]] * 8)
        wait("a plan", lambda: column(cluster, "planned_replicas") == [6] * 4)
        assert api.get("/balance")["paused"]
        assert replicas(cluster) == [[1, 2, 3]] * 8
        ottla(cluster, "cluster balance resume")
        wait("its share", lambda: column(cluster, "replicas") == [6] * 4)

        cluster.kill(4)
        wait("the fence", lambda: column(cluster, "state")[3] == "down")
        assert column(cluster, "planned_replicas") == [6] * 4
        cluster.alter_configs(BROKER, "", {"ottla.balance.dead.broker.ms": "500"})
        wait("the replacement", lambda: column(cluster, "replicas") == [8, 8, 8, 0])
        check_logs(cluster)
        cluster.alter_configs(BROKER, "", {"ottla.balance.dead.broker.ms": "-1"})
        cluster.start(4)
        wait("its share", lambda: column(cluster, "replicas") == [6] * 4)


@cases.tag("slow")
def test_self_balancing_avoids_a_broker_that_keeps_failing():
    settings = SETTINGS | AUTOMATIC | {"broker.session.timeout.ms": 2000}
    with Cluster(3, settings, voters=1) as cluster:
        wait("format level 6", lambda: takes_requests(cluster[1]))
        for _ in range(2):
            cluster.kill(3)
            wait("the fence", lambda: column(cluster, "state")[2] == "down")
            cluster.start(3)
            wait("its return", lambda: column(cluster, "state")[2] == "up")
        cluster.create_on("t", *[[1]] * 6)
        wait("a rebalance", lambda: column(cluster, "replicas") == [3, 3, 0])
        assert "Broker 3 has failed repeatedly" in ottla(cluster, "cluster balance")
        ottla(cluster, "cluster rebalance")
        assert column(cluster, "replicas") == [2, 2, 2]
        ottla(cluster, "topic alter t -r 3")
        assert column(cluster, "replicas") == [6, 6, 6]


@cases.tag("slow")
def test_a_rebalance_evens_out_bytes_where_counts_are_even():
    with started({"ottla.balance.min.bytes": 100_000}) as (cluster, _):
        cluster.create_on("empty", *[[2], [3], [4]] * 4)
        fill(cluster, [[1]] * 4, size=200_000)
        plan = json.loads(ottla(cluster, "cluster rebalance --dry-run --json"))
        assert [move["reason"] for move in plan["moves"] if move["topic"] == "t"] == ["bytes"] * 3
        ottla(cluster, "cluster rebalance")
        assert sorted(replicas(cluster)) == [[1], [2], [3], [4]]
        assert column(cluster, "replicas") == [4] * 4
        check_logs(cluster)
        cluster.produce("t", 0, batch([bytes(200_000)]))
        wait("a write rate", lambda: max(column(cluster, "write_rate_bytes")) > 0)


@cases.tag("slow")
def test_a_drain_is_throttled_and_survives_the_active_controller():
    with started({RATE: 1_000_000}) as (cluster, _):
        fill(cluster, [[4, 1, 2]], batches=40, size=200_000)
        began = time.monotonic()
        drain = spawn(cluster, "cluster drain 4")
        wait("the move", lambda: 3 in replicas(cluster)[0])
        controller = cluster.metadata_leader()
        cluster.kill(controller)
        cluster.start(controller)
        assert "1 partition left" in finish(drain)
        assert time.monotonic() - began > 4
        assert replicas(cluster) == [[3, 1, 2]]
        check_logs(cluster)


@cases.tag("slow")
def test_a_cancelled_command_fails():
    with started() as (cluster, api):
        fill(cluster, [[1, 2]] * 4)
        ottla(cluster, "cluster balance pause")
        for line in ("cluster rebalance", "topic alter t -r 3", "cluster drain 1"):
            process = spawn(cluster, line)
            assert any("paused" in text for text in process.stderr)
            assert api.delete("/reassignments") == {"cancelled": 0}
            assert "was cancelled" in finish(process, 1)
        ottla(cluster, "cluster balance resume")
        assert status(cluster)["moves"] == [] and replicas(cluster) == [[1, 2]] * 4


@cases.tag("slow")
def test_an_unregistered_broker_is_drained():
    with started() as (cluster, _):
        fill(cluster, [[4, 1, 2]])
        cluster.stop(4)
        with cluster.connect(1) as client:
            assert client.call("UnregisterBroker", 0, brokerId=4)["errorCode"] == 0
        ottla(cluster, "cluster drain 4")
        assert replicas(cluster) == [[3, 1, 2]]


def test_a_single_node_is_balanced_and_rejects_bad_requests():
    with Broker(AUTOMATIC | metrics.listener()) as broker:
        ottla(broker, "cluster rebalance")
        ottla(broker, "topic create t")
        ottla(broker, "cluster rebalance")
        ottla(broker, "topic alter t -r 1")
        assert "Too few brokers" in ottla(broker, f"cluster drain {column(broker, 'broker')[0]}", 1)
        for line in ("drain", "drain x", "balance stop", "rebalance 1", "uncordon"):
            ottla(broker, "cluster " + line, 2)
        api = Api(broker)
        for brokers in (None, [], [1, 1], [-1], ["1"], [2**40]):
            assert api.error("POST", "/balance", {"action": "drain", "brokers": brokers})[0] == 400
        assert api.error("POST", "/balance", {"action": "pause", "brokers": [1]})[0] == 400


if __name__ == "__main__":
    cases.main("cluster", globals())
