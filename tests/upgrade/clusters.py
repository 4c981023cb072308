"""Clusters whose nodes change their binary, and the clock of their brokers."""

import os
import sys
import time
from contextlib import contextmanager
from functools import partial

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import token_users
from client import wait_equal, wait_for
from cluster import Cluster
from format_level import level_of, stored_level
from ottla import Broker
from secured import jaas

FLOOR = 10  # the lowest format level that today's build writes
DAY_MS = 86400000
YEAR_MS = 366 * DAY_MS
FOREVER_MS = 200 * YEAR_MS
FUTURE_MS = 150 * YEAR_MS  # in the year 2120
HELD = {"ottla.format.level.auto": "false"}
UNSIGNED_TOKENS = {
    "sasl.enabled.mechanisms": "OAUTHBEARER",
    "listener.name.sasl_plaintext.oauthbearer.sasl.jaas.config": jaas(
        "OAUTHBEARER", unsecuredLoginStringClaim_sub="node"
    ),
    token_users.CLAIM: "groups",
}
# With these settings, the age of an archive deletes nothing.
NO_EXPIRY = {
    "log.retention.ms": -1,
    "log.cleaner.delete.retention.ms": FOREVER_MS,
    "offsets.retention.minutes": FOREVER_MS // 60000,
}


class SingleNode(Cluster):
    """A broker in single-node mode, with Cluster's interface."""

    def __init__(self, overrides):
        super().__init__(0)
        self.nodes[1] = Broker({"node.id": 1, **overrides})


def of_size(nodes, settings):
    return SingleNode(settings) if nodes == 1 else Cluster(nodes, settings)


def use(cluster, binary):
    """Sets the binary of each node's next start; None is today's build."""
    for node in cluster:
        cluster[node].binary = binary
    return cluster


def restart_all(cluster, end, binary):
    for node in cluster:
        end(cluster, node)
    use(cluster, binary).start_all()


def wait_in_sync(cluster):
    """Waits until every partition has all its replicas in its ISR, on every node."""

    def are_full():
        topics = (topic for node in cluster for topic in cluster.metadata(node)["topics"])
        partitions = (partition for topic in topics for partition in topic["partitions"])
        return all(len(one["isrNodes"]) == len(one["replicaNodes"]) for one in partitions)

    wait_for("full ISRs", are_full, 60)


def replace(cluster, node, binary):
    cluster[node].binary = binary
    cluster.restart(node)
    cluster.wait_brokers(len(cluster))
    wait_in_sync(cluster)


def expect_level(cluster, level):
    for node in cluster:
        wait_equal("the format level", partial(level_of, cluster, node), level)
        assert stored_level(cluster[node]) == level, node


@contextmanager
def in_the_future(cluster):
    """Sets an archive's brokers to FUTURE_MS, if they have a clock to move; yields the offset.

    A delay is at most 366 days, and a transaction's timeouts are at most 25. But a coordinator
    counts from its own start if the stored time is in the future."""
    clock = getattr(cluster, "clock", None)
    if clock is None:
        yield 0
        return
    ahead_ms = FUTURE_MS - time.time_ns() // 1000000
    clock.set_wall(ahead_ms)
    yield ahead_ms
    clock.set_wall(cluster.ahead_ms)
