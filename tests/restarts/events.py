"""The events. After each, run.py waits for full ISRs and elects the preferred leaders, so that a
node that has returned must serve the clients again, also as their coordinator.

`progress()` waits until every application has produced, consumed and committed on each partition.
It separates the changes of leader: librdkafka 2.1 stalls for good if a second one comes while
it validates its position after the first, on Kafka too (librdkafka issue 4425).
"""

import contextlib
import struct
import time

import nodes
from client import text
from ottla import free_port

OFFSET_COMMIT = 8
PAUSE_S = 2
FILLER_PARTITIONS, FILLER_GROUPS = 20, 10000
CONNECTIONS = 100  # a broker serves the requests of one connection in turn


def rolling_restart(cluster, progress):
    for node in cluster:
        cluster.restart(node)
        nodes.wait_in_sync(cluster)
        progress()


def full_restart(cluster, progress):
    """All nodes get SIGTERM together, as from `docker compose stop`."""
    for node in cluster:
        cluster[node].process.terminate()
    for node in cluster:
        cluster[node].stop_after_signal()
    cluster.start_all(wait=False)


def kill(cluster, progress):
    node = nodes.coordinator(cluster)
    cluster.kill(node)
    nodes.wait_failover(cluster)
    progress()
    cluster.start(node)


def pause(cluster, progress):
    """The node's connections stay open. It resumes after it has lost its leaderships."""
    node = nodes.coordinator(cluster)
    cluster.pause(node)
    time.sleep(PAUSE_S)
    nodes.wait_failover(cluster)
    cluster.resume(node)


def new_address(cluster, progress):
    """The coordinator's node returns on another port."""
    node = nodes.coordinator(cluster)
    cluster.stop(node)
    broker, old = cluster[node], cluster[node].bootstrap
    broker.port = free_port()
    broker.overrides["listeners"] = broker.overrides["listeners"].replace(old, broker.bootstrap)
    cluster.start(node)


def commit_filler(cluster):
    """OffsetCommit 2 is packed here, because the generic codec needs seconds for so many."""
    nodes.create_topic(cluster, "filler", FILLER_PARTITIONS)
    topic = struct.pack(">i", 1) + text("filler") + struct.pack(">i", FILLER_PARTITIONS)
    offsets = b"".join(struct.pack(">iqh", one, 1, 0) for one in range(FILLER_PARTITIONS))
    after_group = struct.pack(">ihq", -1, 0, -1) + topic + offsets
    success = topic + b"".join(struct.pack(">ih", one, 0) for one in range(FILLER_PARTITIONS))
    waiting = [text(f"filler-{number}") + after_group for number in range(FILLER_GROUPS)]

    def is_complete():
        node = nodes.coordinator(cluster)
        with contextlib.ExitStack() as stack:
            clients = [stack.enter_context(cluster.connect(node)) for _ in range(CONNECTIONS)]
            while window := waiting[-CONNECTIONS:]:
                for client, body in zip(clients, window, strict=True):
                    client.send_body(OFFSET_COMMIT, 2, body, False)
                if any(client.answer(client.correlation) != success for client in clients):
                    return False
                del waiting[-CONNECTIONS:]
        return True

    nodes.wait("the commits of the filler", is_complete)


def coordinator_load(cluster, progress):
    """A coordinator with 200,000 offsets moves in a clean restart of its node."""
    commit_filler(cluster)
    cluster.restart(nodes.coordinator(cluster))


EVENTS = {
    one.__name__: one
    for one in (rolling_restart, full_restart, kill, pause, new_address, coordinator_load)
}
