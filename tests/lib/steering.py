"""Clusters and calls for the tests of client lists, lag in time, seeks and topic guards."""

import contextlib
import time

import tiering
from client import COORDINATOR_BUSY, batch, wait_for
from commands import run_ottla

OFFSETS = "__consumer_offsets"
SETTINGS = {
    "remote.log.storage.system.enable": "false",
    "offsets.topic.num.partitions": 1,
    "group.consumer.assignment.interval.ms": 0,
    "log.initial.task.delay.ms": 0,
    "log.retention.check.interval.ms": 50,
    "auto.leader.rebalance.enable": "false",
    "ottla.shards": 2,
}


def until(what, check):
    return wait_for(what, check, 60, 0.05)


@contextlib.contextmanager
def started(count=1, settings=None, users=None):
    """A cluster with HTTP listeners and a loaded group coordinator, and a client of node 1."""
    settings = SETTINGS | (settings or {})
    cluster = tiering.single(settings) if count == 1 else tiering.new_cluster(count, settings)
    if users is not None:
        users.secure(cluster[1])
    with cluster, cluster.connect(1) as client:
        client.wait_coordinator("g")
        coordinator(cluster).close()
        yield cluster, client


def coordinator(cluster):
    """A client of the node that has loaded the groups."""

    def loaded():
        node = cluster.wait_leader(OFFSETS)
        with cluster.connect(node) as client:
            return client.committed("g", [("t", 0)])["t", 0][1] not in COORDINATOR_BUSY and node

    return cluster.connect(until("the coordinator", loaded))


def commit(cluster, group, offset, topic="t", partition=0):
    def is_committed():
        with coordinator(cluster) as client:
            return not any(client.commit(group, {(topic, partition): offset}).values())

    until("a commit", is_committed)


def aged(seconds, values=(b"x",), **options):
    """A batch with a timestamp that is so old."""
    return batch(list(values), timestamp_ms=int((time.time() - seconds) * 1000), **options)


def text(cluster, *words, status=0):
    """Both outputs of a command."""
    done = run_ottla(*words, "-b", cluster.bootstrap, status=status)
    return done.stdout + done.stderr
