#!/usr/bin/env python3
"""Layer `scale`: stock clients run through failures and maintenance in a cluster of 30 brokers.

The rows are those of tests/restarts/event_run.py. The program also fails if a partition has an
election although its leader stayed, or if a running broker is fenced.

usage: run.py [CLIENT..] [EVENT..]
       run.py --list
"""

import contextlib
import re
import sys
from pathlib import Path

TESTS = Path(__file__).resolve().parents[1]
sys.path[:0] = [str(TESTS / name) for name in ("lib", "clients", "restarts")]

import event_run
import kafka_peer
import nodes
from client import wait_for
from commands import run_ottla
from large_cluster import SETTLE_S, LargeCluster, needless_elections
from steady_clients import short

BROKERS = 30
IDLE_TOPICS, WIDTH = 100, 30
FENCED = re.compile(r"Broker (\d+) is fenced: (?:no heartbeat|it accepted|its metadata)")


@contextlib.contextmanager
def new_cluster():
    with LargeCluster(BROKERS, nodes.SETTINGS, kind=nodes.OttlaNode) as cluster:
        cluster.create_topics([f"idle-{number}" for number in range(IDLE_TOPICS)], WIDTH)
        cluster.settle(IDLE_TOPICS * WIDTH)
        cluster.was_down = set()
        yield cluster
        logs = "".join(cluster[node].log() for node in cluster.controllers)
        fenced = set(map(int, FENCED.findall(logs))) - cluster.was_down
        assert not fenced, f"brokers {fenced} were fenced while they ran"


def create_topic(cluster, name, count):
    cluster.create_topic(name, count)


def wait_in_sync(cluster):
    cluster.settle(IDLE_TOPICS * WIDTH, cluster.running())


def elect_preferred_leaders(cluster):
    def is_balanced():
        if all(one.leader == one.replicas[0] for one in cluster.partitions().values()):
            return True
        with cluster.connect() as client:
            client.call("ElectLeaders", 2, electionType=0, topicPartitions=None, timeoutMs=20000)
        return False

    wait_for("the preferred leaders", is_balanced, SETTLE_S, 0.5)


def outage(cluster, progress, gone):
    before = cluster.settle()
    cluster.was_down.update(gone)
    for node in gone:
        cluster.kill(node)
    cluster.settle()
    progress()
    needless = needless_elections(before, cluster.partitions(), gone)
    assert not needless, f"{len(needless)} needless elections, such as in {needless[0]}"
    for node in gone:
        cluster.start(node, wait=False)
    for node in gone:
        cluster[node].wait_ready()


def kill(cluster, progress):
    outage(cluster, progress, [nodes.coordinator(cluster)])


def lost_rack(cluster, progress):
    """Ten brokers and the active controller."""
    outage(cluster, progress, cluster.rack(cluster.metadata_leader() % 3))


def rolling_restart(cluster, progress):
    for node in cluster:
        cluster.restart(node)
        cluster.settle(IDLE_TOPICS * WIDTH, [node] if node in cluster.broker_ids else None)


def drain(cluster, progress):
    """The coordinator's broker gives up all its replicas, and is then not missed."""
    node = nodes.coordinator(cluster)
    before = cluster.settle()
    run_ottla("cluster", "drain", node, "-b", cluster.bootstrap)
    wait_for(
        f"no replica on broker {node}",
        lambda: not any(node in one.replicas for one in cluster.partitions().values()),
    )
    after = cluster.settle()
    racks = [{replica % 3 for replica in one.replicas} for one in after.values()]
    assert after.keys() == before.keys() and all(len(one) == 3 for one in racks)
    outage(cluster, progress, [node])


LAYER = event_run.Layer(
    name="scale",
    clients=["librdkafka", "kafka-python", "franz-go", "java-" + short(kafka_peer.VERSION)],
    events={one.__name__: one for one in (kill, lost_rack, rolling_restart, drain)},
    partitions=BROKERS,
    new_cluster=new_cluster,
    create_topic=create_topic,
    wait_in_sync=wait_in_sync,
    elect_preferred_leaders=elect_preferred_leaders,
)

if __name__ == "__main__":
    sys.exit(event_run.main(LAYER, sys.argv[1:]))
