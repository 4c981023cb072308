"""The kinds of data that release 0.6.0 added, with format level 9.

As in level6.py, each constructor writes one kind, and `check` compares it with the written values
and then adds to it.
"""

import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import checkpoint_files
import level8
import mqtt
import share
import volumes
import wire
from client import NONE, SHARE_KEY, batch, error_codes, until, wait_equal
from cluster import Cluster
from clusters import DAY_MS, FOREVER_MS, in_the_future, restart_all, wait_in_sync
from features import Router, consume
from level6 import STORED, commit, committed, each_leader, expect, files, ottla
from level7 import Written
from state import TOPIC, at_coordinator, at_leader
from transactional import TransactionalProducer

SETTINGS = level8.SETTINGS | share.SETTINGS
CHECKS = 4  # the max number for one kind
CONTROL, COMMIT_KEY, ABORT_KEY = 0x20, b"\0\0\0\1", b"\0\0\0\0"


def stored_batches(cluster, topic):
    with at_leader(cluster, topic) as client:
        return wire.read_batches(client.fetch_to_end(topic, 0)["records"])


def new_queue(cluster, topic):
    with cluster.connect() as client:
        client.wait_coordinator(share.ANY_KEY, SHARE_KEY)
    queue = share.Queue(cluster, topic)
    queue.initialize(0)
    return queue


def accept(worker, offsets):
    """The worker gets exactly these records next."""
    taken = []
    while len(taken) < len(offsets):
        taken += share.offsets_of(worker.take())
    expect(taken, offsets)
    expect(worker.acknowledge(*[(one, one, share.ACCEPT) for one in taken]), NONE)


class MoveEpoch:
    """The epoch of a reassignment, which the next one must exceed."""

    def __init__(self, cluster):
        self.cluster, self.node, self.epoch = cluster, 1, 0
        cluster.create_on("moved", [self.node])
        self.log = Written(cluster, "moved")
        self.check()

    def stored_epoch(self):
        paths = files(self.cluster[self.node], "groups")
        found = [one for path in paths for one in checkpoint_files.read(path.parent).values()]
        return max((one.get("move_epoch", 0) for one in found), default=0)

    def check(self):
        self.log.append()
        self.node, self.epoch = self.node % 3 + 1, self.epoch + 1
        expect(self.cluster.reassign("moved", [self.node]), NONE)
        self.cluster.wait_replicas("moved", [self.node])
        self.log.check()
        wait_equal("the epoch in a checkpoint", self.stored_epoch, self.epoch)


class LostTails:
    """An unclean election has taken messages and commit markers. A group, a queue and a subscriber
    have read on since. Each check uses up a subscriber and a producer that have not returned."""

    def __init__(self, cluster):
        self.cluster, self.payloads = cluster, []
        self.absent = [f"absent{number}" for number in range(CHECKS)]
        for topic in ("mqtt", "markers"):
            cluster.create_on(topic, [2, 3])
        self.queue = new_queue(cluster, "mqtt")
        commit(cluster, "reader", "mqtt", 0)
        for name in ("reader", *self.absent):
            mqtt.subscriber(cluster[1], "a", name, **STORED).disconnect()
        self.producers = [TransactionalProducer(Router(cluster, one), one) for one in self.absent]
        for producer in self.producers:
            producer.send("markers", 0, [b"committed"])
        list(each_leader(cluster, "markers", (3, 2)))
        cluster.stop(3)
        self.write_lost()
        cluster.stop(2)
        cluster.start(3)
        wait_equal("the survivors", self.survivors, {"mqtt": 3, "markers": 3})
        ottla(cluster, "cluster", "recover", "--accept-loss")
        cluster.produce("markers", 0, batch([b"plain"]))
        wait_equal("the positions", self.positions, (0, 0))
        cluster.start(2)
        cluster.wait_brokers(3)
        wait_in_sync(cluster)
        self.read_on("new", 2)

    def write_lost(self):
        self.read_on("lost", 5)
        for name in self.absent:
            self.receive(name, self.payloads)
        with in_the_future(self.cluster):
            for producer in self.producers:
                producer.end(True)
        self.payloads = []

    def survivors(self):
        rows = volumes.run(self.cluster, "cluster", "recover")
        return {row["topic"]: row["survivor"] for row in rows}

    def positions(self):
        return committed(self.cluster, "reader", "mqtt"), self.queue.summary()["startOffset"]

    def receive(self, name, payloads):
        device = mqtt.connect(self.cluster[1], name, **STORED)
        expect(device.payloads(len(payloads)), payloads)
        device.disconnect()

    def read_on(self, prefix, count):
        offsets = list(range(len(self.payloads), len(self.payloads) + count))
        self.payloads += [f"{prefix} {offset}" for offset in offsets]
        sender = mqtt.connect(self.cluster[1])
        sender.publish_all([("a", payload) for payload in self.payloads[-count:]])
        sender.disconnect()
        self.receive("reader", self.payloads[-count:])
        with self.queue.member() as worker:
            accept(worker, offsets)
        commit(self.cluster, "reader", "mqtt", len(self.payloads))

    def markers(self, producer):
        return [
            one["records"][0]["key"]
            for one in stored_batches(self.cluster, "markers")
            if one["attributes"] & CONTROL and one["producer_id"] == producer.id
        ]

    def check(self):
        expect(self.positions(), (len(self.payloads),) * 2)
        self.read_on("later", 4)
        self.receive(self.absent.pop(), self.payloads)
        producer = self.producers.pop()
        expect(self.markers(producer), [])
        producer.send("markers", 0, [b"aborted"])
        producer.end(False)
        expect(self.markers(producer), [COMMIT_KEY, ABORT_KEY])


class OffsetIds:
    """In a recreated topic, even a commit with a retention time is stored with the topic's id."""

    NAME = "recreated"

    def __init__(self, cluster):
        self.cluster, self.offset = cluster, 0
        cluster.create_topic(self.NAME)
        commit(cluster, self.NAME, self.NAME, 99)
        with cluster.connect() as client:
            expect(client.delete_topics([self.NAME]), {self.NAME: NONE})
        wait_equal("the deletion", lambda: committed(cluster, self.NAME, self.NAME), -1)
        cluster.create_topic(self.NAME)
        self.write()

    def write(self):
        self.offset += 1
        topics = [{"name": self.NAME, "partitions": [{"committedOffset": self.offset}]}]
        with at_coordinator(self.cluster, self.NAME) as client:
            fields = {"groupId": self.NAME, "retentionTimeMs": FOREVER_MS, "topics": topics}
            expect(error_codes(client.call("OffsetCommit", 2, **fields)), {NONE})
        stored = [
            record["value"]
            for one in stored_batches(self.cluster, "__consumer_offsets")
            for record in one["records"]
            if self.NAME.encode() in record["key"]
        ]
        assert level8.identity(self.cluster, self.NAME)[0] in stored[-1], stored[-1]

    def check(self):
        expect(committed(self.cluster, self.NAME, self.NAME), self.offset)
        self.write()


class PreferredRack:
    """A topic that is not led by its first replica."""

    KEY = "ottla.leader.racks"

    def __init__(self, cluster):
        self.cluster = cluster
        self.configure()
        restart_all(cluster, Cluster.stop, cluster[1].binary)
        cluster.create_on("racked", [1, 2, 3])
        self.prefer(3)

    def configure(self):
        for node in self.cluster:
            self.cluster[node].overrides["broker.rack"] = f"rack{node}"

    def prefer(self, node):
        self.node = node
        self.cluster.alter_configs(TOPIC, "racked", {self.KEY: f"rack{node}"})

    def check(self):
        expect(self.cluster.configs(TOPIC, "racked", [self.KEY]), {self.KEY: f"rack{self.node}"})
        wait_equal("the leader", lambda: self.cluster.leader("racked"), self.node)
        self.prefer(2 if self.node == 3 else 3)


class OrderedQueue:
    """A queue in key order with a filter. Two records of one key wait, and later ones are done."""

    def __init__(self, cluster):
        self.cluster = cluster
        cluster.create_topic("ordered")
        self.queue = new_queue(cluster, "ordered")
        rules = {"ottla.share.order": "key", "ottla.share.filter": "key exists"}
        share.configure(cluster, self.queue.group, rules)
        self.write()

    def write(self):
        keys = (b"a", b"a", None, b"b")
        *self.waiting, _, other = (self.queue.produce(1, key=key) for key in keys)
        with self.queue.member() as worker:
            taken = []
            while other not in taken:
                taken += share.offsets_of(worker.take())
            expect(taken, [self.waiting[0], other])
            expect(worker.close_session((other, other, share.ACCEPT)), NONE)

    def check(self):
        with self.queue.member() as worker:
            for offset in self.waiting:
                accept(worker, [offset])
        self.write()


class ImportedTransactionalId:
    """A producer that began at the source of a switch, and goes on here with the same epoch."""

    NAME = "imported"

    def __init__(self, cluster, source):
        self.cluster, self.values = cluster, []
        source.create_topic(self.NAME, retention_ms=-1)
        self.producer = TransactionalProducer(Router(source, self.NAME), self.NAME)
        self.write()
        level8.SwitchedTopic(cluster, source).promote()
        self.producer.client = Router(cluster, self.NAME)

    def write(self):
        self.values.append(f"transaction {len(self.values)}")
        self.producer.send(self.NAME, 0, [self.values[-1].encode()])
        self.producer.end(True)

    def check(self):
        self.write()
        expect(consume(self.cluster, self.NAME), self.values)


class SegmentSummaries:
    """A log with a segment for each record, which is found by its timestamp."""

    NAME = "summarized"

    def __init__(self, cluster):
        self.cluster, self.count = cluster, 0
        cluster.create_topic(self.NAME, retention_ms=-1, segment_ms=1000)
        self.write()
        restart_all(cluster, Cluster.stop, cluster[1].binary)
        until("the summaries", lambda: files(cluster[1], f"{self.NAME}-0/segment-summaries"))

    def write(self):
        for _ in range(4):
            self.count += 1
            self.cluster.produce(self.NAME, 0, batch([b"v"], timestamp_ms=self.count * DAY_MS))

    def check(self):
        for _ in each_leader(self.cluster, self.NAME):
            with at_leader(self.cluster, self.NAME) as client:
                for offset in range(self.count):
                    time_ms = (offset + 1) * DAY_MS
                    expect(client.list_offset(self.NAME, 0, time_ms - 1), (NONE, time_ms, offset))
        self.write()


def write_kinds(cluster, store, source):
    # The first ones restart nodes. The switch must come before the cluster's own producers.
    kinds = [SegmentSummaries(cluster)]
    if len(cluster) == 3:
        kinds.append(PreferredRack(cluster))
    with in_the_future(cluster), level8.twin_of(cluster) as twin:
        kinds.append(ImportedTransactionalId(cluster, twin))
    if len(cluster) == 3:
        kinds += [LostTails(cluster), MoveEpoch(cluster)]
    return [*kinds, OffsetIds(cluster), OrderedQueue(cluster)]
