"""A cluster of three brokers with the marks of years. Its data is made once and cached.

The cache belongs to this file and to the broker's version. It records the ports, because the
metadata has the voters' addresses; if one of them is taken, the data is made again.
"""

import contextlib
import hashlib
import json
import os
import shutil
import struct
import subprocess
import tempfile
import time
from pathlib import Path

import bulk
import kafka_peer
import metrics
import ottla
import tiering
from client import NONE, PRODUCE, batch, text, wait_for
from cluster import Cluster

GROUPS = [f"dead-{number}" for number in range(50_000)]
PRODUCERS, PRODUCER_PARTITIONS = 1_000_000, 100
COMPACTED_TOPICS, COMPACTED_WIDTH = 80, 100
SEGMENTS = 10_000  # on each broker
REMOTE_SEGMENTS = 3000
UNUSED_TOPICS = [f"unused-{number}" for number in range(300)]
HOUR_MS, YEAR_MINUTES = 3_600_000, 525_600
SETUP_S, START_S = 900, 120
SETTINGS = {
    "ottla.shards": 2,
    "remote.log.storage.system.enable": "true",
    "ottla.remote.object.bytes": 1024,
    "remote.log.manager.task.interval.ms": 1000,
    "ottla.remote.delete.grace.ms": 0,
    "log.segment.delete.delay.ms": 0,
    "log.retention.ms": -1,
    "offsets.retention.minutes": 10 * YEAR_MINUTES,
    "group.initial.rebalance.delay.ms": 0,
    "min.insync.replicas": 2,
}


def wide_body(topic, batches):
    """A Produce request with a batch for each partition."""
    parts = (struct.pack(">ii", number, len(data)) + data for number, data in enumerate(batches))
    head = struct.pack(">hhii", -1, -1, 60_000, 1) + text(topic) + struct.pack(">i", len(batches))
    return head + b"".join(parts)


def end_offsets(cluster, topic, width):
    """The sum over the partitions, by their leaders."""
    wanted = [{"partitionIndex": number, "timestamp": -1} for number in range(width)]
    total = 0
    for node in cluster.running():
        with cluster.connect(node) as client:
            topics = [{"name": topic, "partitions": wanted}]
            response = client.call("ListOffsets", 1, replicaId=-1, topics=topics)
        found = response["topics"][0]["partitions"]
        total += sum(one["offset"] for one in found if one["errorCode"] == NONE)
    return total


def send_to_all(cluster, bodies):
    """Each node takes the batches of the partitions that it leads."""
    for node in cluster:
        with cluster.connect(node, 120) as client:
            list(bulk.pipeline(client, PRODUCE, 7, bodies))


def add_producers(cluster):
    """Each has written one batch."""
    cluster.create_topic("past", PRODUCER_PARTITIONS)
    next_id = 10**9
    while end_offsets(cluster, "past", PRODUCER_PARTITIONS) < PRODUCERS:
        bodies = []
        for _ in range(500):
            ids = range(next_id, next_id + PRODUCER_PARTITIONS)
            next_id += PRODUCER_PARTITIONS
            bodies.append(wide_body("past", [batch([b"x"], (one, 0), 0) for one in ids]))
        assert next_id < 10**9 + 2 * PRODUCERS, "most producers are rejected"
        send_to_all(cluster, bodies)


def add_compacted(cluster):
    batches = [batch([b"x"], key=b"k")] * COMPACTED_WIDTH
    for number in range(COMPACTED_TOPICS):
        name = f"compacted-{number}"
        cluster.create_topic(name, COMPACTED_WIDTH, cleanup_policy="compact")

        def is_written(topic=name):
            send_to_all(cluster, [wide_body(topic, batches)])
            return end_offsets(cluster, topic, COMPACTED_WIDTH) >= COMPACTED_WIDTH

        wait_for(f"the records of {name}", is_written, SETUP_S)


def add_segments(cluster, store):
    long_ago_ms = int(time.time() * 1000) - 24 * HOUR_MS
    cluster.create_topic("segments", segment_ms=1)
    bulk.write_segments(cluster, "segments", SEGMENTS, long_ago_ms)
    cluster.create_topic("tiered", remote_storage_enable="true", segment_ms=1000)
    for count, time_ms in ((REMOTE_SEGMENTS, long_ago_ms), (1, None)):
        bulk.write_all(cluster, "tiered", 0, [batch([bytes(900)], timestamp_ms=time_ms)] * count)
    wait_for("the uploads", lambda: len(store.files()) >= REMOTE_SEGMENTS, SETUP_S, 1)


def make(cluster, store):
    bulk.create_topics(cluster, UNUSED_TOPICS)
    add_segments(cluster, store)
    bulk.commit_all(cluster, GROUPS, "segments", 1)
    add_producers(cluster)
    add_compacted(cluster)


def cache_folder():
    version = subprocess.run([ottla.BINARY, "--version"], capture_output=True, check=True).stdout
    digest = hashlib.sha256(Path(__file__).read_bytes() + version.split(b"(")[0]).hexdigest()
    return Path(kafka_peer.cache_dir(), f"aged-{digest[:12]}")


def new_cluster(store, **settings):
    each = {node: metrics.listener() for node in (1, 2, 3)}
    return Cluster(3, SETTINGS | store.settings | settings, each, env=tiering.NO_AWS)


def copy(source, target):
    subprocess.run(["cp", "-a", "--sparse=always", source, target], check=True)


def fill_cache(folder):
    shutil.rmtree(folder, ignore_errors=True)
    folder.mkdir(parents=True)
    store = tiering.Directory(folder / "store")
    patient = {"ottla.node.silent.ms": 10_000, "log.retention.check.interval.ms": 5000}
    cluster = new_cluster(store, **patient)
    for node in cluster:
        cluster[node].data_dir = str(folder / str(node))
        cluster[node].checks_jobs, cluster[node].stop_timeout_s = False, SETUP_S
    with cluster:
        make(cluster, store)
    keys = ("cluster.id", "controller.quorum.voters", "listeners")
    nodes = {
        node: {"port": cluster[node].port, **{key: cluster[node].overrides[key] for key in keys}}
        for node in cluster
    }
    (folder / "nodes.json").write_text(json.dumps(nodes))


def read_cache(folder, locks):
    """The nodes' settings, if the data is there and its ports are free."""
    if not (folder / "nodes.json").exists():
        return None
    nodes = json.loads((folder / "nodes.json").read_text())
    os.makedirs(ottla.PORT_LOCKS, exist_ok=True)
    for settings in nodes.values():
        for listener in settings["listeners"].split(","):
            lock = ottla.hold_port(int(listener.rpartition(":")[2]))
            if lock is None:
                return None
            locks.enter_context(lock)
    return nodes


@contextlib.contextmanager
def aged_cluster():
    """Yields a running copy, with default timeouts, and its remote store."""
    folder = cache_folder()
    with contextlib.ExitStack() as stack:
        nodes = read_cache(folder, stack)
        if nodes is None:
            fill_cache(folder)
            nodes = json.loads((folder / "nodes.json").read_text())
        store = tiering.Directory(Path(stack.enter_context(tempfile.TemporaryDirectory()), "store"))
        copy(folder / "store", store.path)
        cluster = new_cluster(store)
        for node in cluster:
            settings = nodes[str(node)]
            cluster[node].port = settings.pop("port")
            cluster[node].overrides |= settings
            copy(folder / str(node), cluster[node].data_dir)
            cluster[node].start_timeout_s = cluster[node].stop_timeout_s = START_S
        os.sync()
        stack.push(cluster)
        cluster.start_all(wait=False).wait_brokers(len(cluster), timeout_s=START_S)
        yield cluster, store
