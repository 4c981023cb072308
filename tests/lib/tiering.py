"""Clusters with a remote store, and reads that check what a consumer would get."""

import json
import os
import subprocess
import tempfile
from contextlib import contextmanager
from pathlib import Path

import metrics
import share
from client import DEADLINE_S, RETRIABLE, SHARE_KEY, batch, read_batches, until, wait_for, wait_log
from cluster import Cluster
from commands import run_ottla

EARLIEST, MAX_TIME, EARLIEST_LOCAL, LATEST_TIERED, PENDING_UPLOAD = -2, -3, -4, -5, -6
TRANSACTIONAL, CONTROL = 0x10, 0x20
SETTINGS = {
    **share.SETTINGS,
    "remote.log.storage.system.enable": "true",
    "remote.log.manager.task.interval.ms": 20,
    "ottla.remote.delete.grace.ms": 0,
    "log.segment.delete.delay.ms": 0,
    "checkpoint.interval.ms": 1000,
    "offsets.topic.num.partitions": 2,
    "transaction.state.log.num.partitions": 2,
    "group.initial.rebalance.delay.ms": 0,
    "journal.file.bytes": 4 << 20,
    "journal.size.bytes": 64 << 20,
}
TIERED = {
    "remote_storage_enable": "true",
    "internal_segment_bytes": 2000,
    "local_retention_bytes": 1,
}
# A broker under test never sees the credentials or endpoints of whoever runs the tests.
NO_AWS = {name: "" for name in os.environ if name.startswith(("AWS_", "AZURE_"))}
NO_AWS |= {"HOME": "/nonexistent", "AWS_EC2_METADATA_DISABLED": "true"}


class Directory:
    def __init__(self, path):
        self.path, self.url = Path(path), f"file://{path}"
        self.settings = {"ottla.remote.url": self.url}
        self.access = {}  # the settings that a node needs beside the URL

    def files(self, topic="", suffix=".log"):
        found = (Path(base, name) for base, _, names in os.walk(self.path) for name in names)
        return sorted(
            one for one in found if f"/topics/{topic}" in str(one) and one.name.endswith(suffix)
        )


@contextmanager
def directory():
    with tempfile.TemporaryDirectory(prefix="ottla-store-") as home:
        yield Directory(os.path.join(home, "store"))


def new_cluster(count, settings, env=None, **options):
    each = {node: metrics.listener() for node in range(1, count + 1)}
    return Cluster(count, {**SETTINGS, **settings}, each, env={**NO_AWS, **(env or {})}, **options)


def single(settings):
    """A node in single-node mode, which waits for no other broker."""
    cluster = new_cluster(1, settings)
    for key in ("controller.quorum.voters", "listeners"):
        del cluster[1].overrides[key]
    return cluster


def copy_disks(cluster):
    """Restarts a single node. Returns a stopped one with its settings and a copy of its disk."""
    wait_log(cluster[1], "this cluster's folder is")
    copy = single(cluster[1].overrides)
    cluster.stop(1)
    subprocess.run(
        ["cp", "-a", "--sparse=always", cluster[1].data_dir, copy[1].data_dir], check=True
    )
    cluster.start(1)
    return copy


@contextmanager
def tiered(count=1, settings=None):
    with (
        directory() as store,
        new_cluster(count, {**store.settings, **(settings or {})}) as cluster,
    ):
        yield cluster, store


def metric(cluster, name):
    return metrics.Scrape(*(cluster[node] for node in cluster.running())).total(name)


def ottla(cluster, *words, status=0):
    """The JSON of a command, or with a status its error output."""
    done = run_ottla(*words, "--json", "-b", cluster.bootstrap, status=status)
    return done.stderr if status else json.loads(done.stdout)


def numbered(start, end):
    """What `fill` writes."""
    return [(offset, b"%060d" % offset) for offset in range(start, end)]


def list_offset(client, topic, timestamp, partition=0, version=11, **fields):
    wanted = [
        {"name": topic, "partitions": [{"partitionIndex": partition, "timestamp": timestamp}]}
    ]
    return client.call("ListOffsets", version, replicaId=-1, topics=wanted, **fields)["topics"][0][
        "partitions"
    ][0]


class Log:
    """A partition, through whichever node leads it."""

    def __init__(self, cluster, topic, partition=0):
        self.cluster, self.topic, self.partition = cluster, topic, partition

    @classmethod
    def create(cls, cluster, topic, **configs):
        cluster.create_topic(topic, **{**TIERED, **configs})
        return cls(cluster, topic)

    def leader(self):
        return self.cluster.wait_leader(self.topic, self.partition, timeout_s=DEADLINE_S)

    def ask(self, call):
        response = self.cluster.ask_leader(self.topic, self.partition, call, RETRIABLE)
        assert response["errorCode"] == 0, response
        return response

    def offset(self, timestamp=-1):
        return self.ask(lambda client: list_offset(client, self.topic, timestamp, self.partition))[
            "offset"
        ]

    def fill(self, end, time_of=lambda offset: None):
        """Batches of five records."""
        for offset in range(self.offset(), end, 5):
            data = batch(
                [value for _, value in numbered(offset, offset + 5)], timestamp_ms=time_of(offset)
            )
            assert self.cluster.produce(self.topic, self.partition, data) == offset
        return self

    def wait_remote(self, offset):
        until(f"offset {offset} leaves the disk", lambda: self.offset(EARLIEST_LOCAL) >= offset)
        return self

    def alter(self, **configs):
        self.cluster.alter_configs(
            2, self.topic, {key.replace("_", "."): str(value) for key, value in configs.items()}
        )

    def fetch(self, client, offset, committed=False, max_bytes=1 << 20):
        return client.fetch_partition(self.topic, self.partition, offset, committed, max_bytes)

    def read(self, offset=None, committed=False, max_bytes=1 << 20):
        """[(offset, value)] up to the end."""
        position, found = self.offset(EARLIEST) if offset is None else offset, []

        def advance():
            nonlocal position
            data = self.ask(lambda client: self.fetch(client, position, committed, max_bytes))
            aborted = [
                (one["producerId"], one["firstOffset"]) for one in data["abortedTransactions"] or []
            ]
            for one in read_batches(data["records"] or b""):
                begun = [
                    txn
                    for txn in aborted
                    if txn[0] == one.producer[0] and txn[1] <= one.base_offset
                ]
                if one.attributes & CONTROL:
                    aborted = [txn for txn in aborted if txn not in begun]
                elif not (begun and one.attributes & TRANSACTIONAL):
                    found.extend(
                        pair
                        for pair in enumerate(one.values, one.base_offset)
                        if pair[0] >= position
                    )
                position = one.base_offset + max(one.count, 1)
            return position >= data["lastStableOffset" if committed else "highWatermark"]

        wait_for(f"the end of {self.topic}", advance, DEADLINE_S, 0)
        return found

    def local_start(self, node):
        """The base offset of the node's first segment file."""
        folder = Path(self.cluster[node].data_dir, f"{self.topic}-{self.partition}")
        return min((int(one.stem) for one in folder.glob("*.log")), default=-1)


def share_queue(cluster, topic, **configs):
    """A share group that starts by share.auto.offset.reset."""
    with cluster.connect() as client:
        client.wait_coordinator(share.ANY_KEY, SHARE_KEY)
    queue = share.Queue(cluster, topic)
    share.configure(
        cluster, queue.group, {key.replace("_", "."): value for key, value in configs.items()}
    )
    queue.initialize(-1)
    return queue
