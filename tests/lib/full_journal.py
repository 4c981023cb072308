"""Brokers that end with a full journal, and clients that keep running across their restarts.

    with new_cluster(3) as cluster, Load(cluster) as load:
        fill(cluster, load)
        end(cluster, signal.SIGKILL)
        start(cluster)
        load.check()
"""

import contextlib
import glob
import os
import signal
import struct
import threading
from pathlib import Path

import metrics
from client import (
    LOST,
    NONE,
    PRODUCE,
    RETRIABLE,
    Tail,
    batch,
    read_batches,
    text,
    until,
    wait_equal,
    wait_for,
)
from cluster import Cluster
from faulty import Faulty
from kcat import kcat

MIB = 1 << 20
SMALL = {"journal.size.bytes": 32 * MIB}
BATCH_BYTES = 10000  # too few to bypass the journal
GROUP, COMMITTED = "g", ("sole", 0)
PAUSE_S = 0.1
FILL_S, START_S = 600, 60


def new_cluster(count, settings=SMALL):
    """One node runs in single-node mode."""
    each = {node: metrics.listener() for node in range(1, count + 1)}
    cluster = Cluster(count, settings, each, kind=Faulty)
    if count == 1:
        cluster[1].overrides = settings | each[1]
    return cluster


def produce_to_all(client, topic, partitions, data, timeout_ms=2000):
    """Yields (partition, error, offset)."""
    head = struct.pack(">hhii", -1, -1, timeout_ms, 1) + text(topic)
    head += struct.pack(">i", len(partitions))
    parts = b"".join(struct.pack(">ii", partition, len(data)) + data for partition in partitions)
    response = client.answer(client.send_body(PRODUCE, 7, head + parts, False))
    for row in struct.iter_unpack(">ihqqq", response[10 + len(topic) : -4]):
        yield row[:3]


class Load(contextlib.AbstractContextManager):
    """A producer for each topic and node, and a consumer group's commits. The topic `sole` has one
    replica, and in a cluster `all` has one on each node."""

    def __init__(self, cluster, partitions=30, batch_bytes=BATCH_BYTES, per_request=5000):
        self.cluster, self.tail = cluster, Tail(bytes(batch_bytes))
        self.per_request, self.pause_s = per_request, PAUSE_S
        self.acknowledged = {}  # {(topic, partition): {offset: number}}
        self.committed = 0
        self.committing = threading.Lock()
        self.errors = []
        self.has_ended = threading.Event()
        self.threads = [threading.Thread(target=self.repeat, args=(self.commit,))]
        topics = {"sole": 1, "all": len(cluster)} if len(cluster) > 1 else {"sole": 1}
        for topic, replicas in topics.items():
            cluster.create_topic(topic, partitions, replicas)
            self.acknowledged |= {(topic, partition): {} for partition in range(partitions)}
            for node in cluster:
                arguments = (self.produce, node, topic)
                self.threads.append(threading.Thread(target=self.repeat, args=arguments))
        cluster.create_topic("kcat")

    def __enter__(self):
        for thread in self.threads:
            thread.start()
        try:
            self.wait_progress()
        except BaseException:
            self.stop()
            raise
        return self

    def __exit__(self, *_):
        self.stop()

    def stop(self):
        self.has_ended.set()
        for thread in self.threads:
            thread.join()

    def repeat(self, step, *arguments):
        number = 0
        while not self.has_ended.is_set():
            number += 1
            try:
                has_worked = step(number, *arguments)
            except LOST:
                has_worked = False
            except Exception as error:  # reported by the test's own thread
                self.errors.append(error)
                return
            self.has_ended.wait(self.pause_s if has_worked else PAUSE_S)

    def produce(self, number, node, topic):
        number = number * 10 + node
        with self.cluster.connect(node, 5) as client:
            led = [one for _, one, leader in client.metadata([topic])[topic][1] if leader == node]
            data = batch([b"%010d" % number], tail=self.tail)
            parts = [led[at : at + self.per_request] for at in range(0, len(led), self.per_request)]
            return bool(parts) and all(self.write(client, topic, p, number, data) for p in parts)

    def write(self, client, topic, partitions, number, data):
        results = list(produce_to_all(client, topic, partitions, data))
        for partition, error, offset in results:
            assert error in RETRIABLE | {NONE}, (topic, partition, error)
            if error == NONE:
                known = self.acknowledged[topic, partition].setdefault(offset, number)
                assert known == number, f"offset {offset} of {topic}-{partition} is given twice"
        return any(error == NONE for _, error, _ in results)

    def commit(self, number):
        with self.committing, self.cluster.connect(number % len(self.cluster) + 1, 5) as client:
            client.find_coordinator(GROUP)
            if client.commit(GROUP, {COMMITTED: number}) == {COMMITTED: NONE}:
                self.committed = number
        return False  # a commit takes a page of the journal, and these must not fill it

    def wait_progress(self):
        """Until each partition and the group have taken two writes: one may be from before."""
        for _ in range(2):
            counts = {key: len(one) for key, one in self.acknowledged.items()}
            committed = self.committed

            def has_progressed(counts=counts, committed=committed):
                assert not self.errors, self.errors
                idle = [key for key in counts if len(self.acknowledged[key]) == counts[key]]
                return not idle and self.committed > committed

            wait_for("new writes", has_progressed, START_S)

    def check_partition(self, client, topic, partition):
        """False if this node cannot serve it now."""
        wanted = dict(self.acknowledged[topic, partition])
        if client.list_offset(topic, partition)[0] != NONE:
            return False
        part = client.fetch_to_end(topic, partition)
        if part["errorCode"] != NONE:
            return False
        found = {one.base_offset: one.values[0] for one in read_batches(part["records"])}
        for offset, number in wanted.items():
            value = b"%010d" % number + self.tail.data[1:]
            assert found.get(offset) == value, f"{topic}-{partition} lacks offset {offset}"
        return True

    def check_records(self):
        left = set(self.acknowledged)

        def check_some():
            for node in self.cluster.running():
                with self.cluster.connect(node) as client:
                    left.difference_update([p for p in left if self.check_partition(client, *p)])
            return not left

        until("a read of each partition", check_some)

    @contextlib.contextmanager
    def without_commits(self):
        """For a restart, after which the last commit must be there before another replaces it."""
        with self.committing:
            yield
            self.check_commit()

    def check_commit(self):
        def offsets():
            found = []
            for node in self.cluster.running():
                with self.cluster.connect(node) as client:
                    found.append(client.committed(GROUP, [COMMITTED])[COMMITTED])
            return [(offset,) for offset, error in found if error == NONE]

        (offset,) = until("the committed offset", offsets)[0]
        assert offset >= self.committed

    def check(self):
        """New writes work, also for kcat, and all that was acknowledged is there."""
        self.pause_s = PAUSE_S
        self.wait_progress()
        self.stop()
        assert not self.errors, self.errors
        self.check_records()
        self.check_commit()
        kcat(self.cluster.bootstrap, "-P", "-t", "kcat", lines=["new"])
        assert kcat(self.cluster.bootstrap, "-C", "-t", "kcat", "-c", "1") == ["new"]
        return f"{sum(map(len, self.acknowledged.values()))} records"


def journal_bytes(broker):
    root = broker.overrides.get("ottla.journal.dirs", broker.data_dir)
    total = 0
    for path in glob.glob(f"{root}/journal*/*.journal"):
        with contextlib.suppress(FileNotFoundError):  # a ring that shrinks removes files
            total += os.path.getsize(path)
    return total


def is_full(broker):
    """The ring keeps one of its files, which are a quarter of it at most."""
    seen = metrics.Scrape(broker)
    used, limit = (seen.total(f"ottla_journal_{name}_bytes") for name in ("used", "limit"))
    stalls = seen.total("ottla_journal_stalls_total")
    return stalls > 0 and used >= limit - min(limit / 4, 16 * MIB)


def fill(cluster, load, nodes=None):
    """Checkpoints wait for the data disk until the journals of these nodes, or of all, are full."""
    brokers = [cluster[node] for node in nodes or cluster]
    for broker in brokers:
        broker.fault("STALL on /groups/")
    load.pause_s = 0
    written = []

    def take_no_writes():
        assert not load.errors, load.errors
        written.append(metrics.Scrape(*brokers).total("ottla_journal_written_bytes_total"))
        return written[-3:] == written[-1:] * 3 and all(map(is_full, brokers))

    is_small = "journal.size.bytes" in brokers[0].overrides  # else scrapes would slow a long fill
    wait_for("full journals", take_no_writes, FILL_S, 0.1 if is_small else 1)
    load.pause_s = PAUSE_S


def has_journal_thread(broker):
    names = []
    for path in Path(f"/proc/{broker.pid}/task").glob("*/comm"):
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):
            names.append(path.read_text())
    return "journal\n" in names


def end(cluster, how, nodes=None):
    """The disks work again only when the journals are closed."""
    brokers = [cluster[node] for node in nodes or cluster]
    for broker in brokers:
        if how == signal.SIGKILL:
            broker.kill9()
        else:
            broker.process.send_signal(how)
    for broker in brokers:
        if how != signal.SIGKILL:
            until("the end of the journal", lambda one=broker: not has_journal_thread(one))
        Path(broker.trigger).unlink(missing_ok=True)
        if how != signal.SIGKILL:
            broker.stop_after_signal()


def start(cluster, nodes=None):
    for node in nodes or cluster:
        cluster.start(node, wait=False)
    for node in nodes or cluster:
        cluster[node].wait_ready(START_S)


def wait_size(cluster):
    """Until no journal has overflow files."""
    for broker in cluster.nodes.values():
        limit = metrics.Scrape(broker).total("ottla_journal_limit_bytes")
        assert limit == broker.overrides.get("journal.size.bytes", limit)
        wait_equal("the overflow", lambda b=broker, n=limit: max(journal_bytes(b) - n, 0), 0)
