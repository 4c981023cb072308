"""One of each kind of state that a broker stores: written by a release, checked after the upgrade.

Every check compares with the values that were written, not only with the release's responses.
"""
import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

from client import (
    CODECS,
    COORDINATOR_BUSY,
    NONE,
    UNKNOWN_TOPIC,
    Tail,
    batch,
    read_batches,
    wait_for,
)
from clusters import NO_EXPIRY
from kcat import kcat

TOPIC, BROKER = 2, 4
OFFSET_OUT_OF_RANGE, OUT_OF_ORDER_SEQUENCE = 1, 45
SESSION_MS = 600000
RECORDS, BULK_BATCHES, BULK_PADDING = 50, 25, bytes(60000)
SETTINGS = {"group.initial.rebalance.delay.ms": 0, "offsets.topic.num.partitions": 4,
            "auto.create.topics.enable": "false", **NO_EXPIRY}


def at_leader(cluster, topic, partition=0):
    return cluster.connect(cluster.wait_leader(topic, partition))


def at_coordinator(cluster, group):
    """A client of the group's coordinator, once that has loaded the group."""
    def loaded():
        with cluster.connect() as client:
            found = client.call("FindCoordinator", 1, key=group, keyType=0)
        if found["errorCode"] != NONE:
            return None
        with cluster.connect(found["nodeId"]) as client:
            error = client.committed(group, [("any", 0)])["any", 0][1]
        return error not in COORDINATOR_BUSY and found["nodeId"]

    return cluster.connect(wait_for(f"the coordinator of {group}", loaded, 60))


def read_log(cluster, topic, partition=0):
    """(log start offset, [batch]) at the leader."""
    with at_leader(cluster, topic, partition) as client:
        start, end = (client.list_offset(topic, partition, which)[2] for which in (-2, -1))
        offset, batches = start, []
        while offset < end:
            fetched = client.fetch(topic, partition, offset)
            assert fetched.error == NONE and fetched.records, (topic, offset, fetched)
            batches += read_batches(fetched.records)
            offset = batches[-1].base_offset + batches[-1].count
    return start, batches


def values(batches):
    return [value for one in batches for value in one.values]


class State:
    """The state of one round of writes. Its topics and groups end in the round's number."""

    def __init__(self, cluster, number):
        self.cluster, self.number = cluster, number
        self.resent = []

    def name(self, kind):
        return f"{kind}{self.number}"

    def write(self):
        self.write_topics()
        self.write_records()
        self.write_producer()
        self.write_configs()
        self.write_groups()
        self.identity = self.read_identity()
        return self

    def check(self):
        for topic, partitions in self.topics.items():
            self.cluster.wait_led(topic, partitions)
        assert self.read_identity() == self.identity[:len(self.cluster)]
        self.check_topics()
        self.check_records()
        self.check_producer()
        self.check_configs()
        self.check_groups()

    # ---- topics: created, grown, deleted, and deleted and created again
    def write_topics(self):
        cluster, name = self.cluster, self.name
        self.topics = {name("codecs"): len(CODECS), name("bulk"): 1, name("idempotent"): 1,
                       name("grown"): 3, name("recreated"): 1}
        cluster.create_topic(name("codecs"), len(CODECS))
        cluster.create_topic(name("bulk"), segment_bytes=1048576, retention_ms=-1)
        for kind in ("idempotent", "grown", "recreated", "deleted"):
            cluster.create_topic(name(kind))
        for kind in ("recreated", "deleted"):
            cluster.produce(name(kind), 0, batch([b"deleted"] * 3))
        with cluster.connect() as client:
            deleted = client.delete_topics([name("recreated"), name("deleted")])
            assert set(deleted.values()) == {NONE}, deleted
            grown = client.call("CreatePartitions", 1, timeoutMs=30000, topics=[
                {"name": name("grown"), "count": 3, "assignments": None}])
            assert grown["results"][0]["errorCode"] == NONE, grown
        wait_for("the deletion on every node", lambda: not any(
            cluster.partition(node, name("recreated"), 0) for node in cluster))
        cluster.create_topic(name("recreated"))
        cluster.produce(name("recreated"), 0, batch([b"new"]))
        cluster.wait_led(name("grown"), 3)

    def read_identity(self):
        """The cluster id, topic ids and replica assignments, on each node."""
        responses = [self.cluster.metadata(node, list(self.topics)) for node in self.cluster]
        return [(one["clusterId"], {
            topic["name"]: (topic["topicId"], sorted(
                (part["partitionIndex"], part["replicaNodes"]) for part in topic["partitions"]))
            for topic in one["topics"]}) for one in responses]

    def check_topics(self):
        for node in self.cluster:
            found = self.cluster.metadata(node, [self.name("deleted")])["topics"][0]
            assert found["errorCode"] == UNKNOWN_TOPIC, found
        assert values(read_log(self.cluster, self.name("recreated"))[1]) == [b"new"]

    # ---- records: every codec by a stock client; several segments, the first records deleted
    def lines(self, codec):
        return [f"key{index}:{codec} {index} {'compressible ' * 20}" for index in range(RECORDS)]

    def consume(self, partition):
        return kcat(self.cluster.bootstrap, "-C", "-t", self.name("codecs"), "-p", str(partition),
                    "-e", "-q", "-X", "check.crcs=true", "-X", "fetch.wait.max.ms=10",
                    "-f", "%T %o %h %k:%s\n")

    def write_records(self):
        for codec, partition in CODECS.items():
            kcat(self.cluster.bootstrap, "-P", "-t", self.name("codecs"), "-p", str(partition),
                 "-z", codec, "-K:", "-H", f"codec={codec}", "-X", "enable.idempotence=true",
                 lines=self.lines(codec))
        self.consumed = [self.consume(partition) for partition in CODECS.values()]
        tail = Tail(BULK_PADDING + b"\0")
        for index in range(BULK_BATCHES):
            data = batch([b"%d" % index], tail=tail, timestamp_ms=1000 * index)
            assert self.cluster.produce(self.name("bulk"), 0, data) == index
        with at_leader(self.cluster, self.name("bulk")) as client:
            assert client.delete_records(self.name("bulk"), 0, 5) == (5, NONE)

    def check_records(self):
        for codec, partition in CODECS.items():
            got = self.consume(partition)
            assert got == self.consumed[partition], codec
            assert [line.partition(" ")[2] for line in got] == [
                f"{offset} codec={codec} {line}" for offset, line in enumerate(self.lines(codec))]
            batches = read_log(self.cluster, self.name("codecs"), partition)[1]
            assert CODECS[codec] in {one.attributes & 7 for one in batches}, codec
        bulk = self.name("bulk")
        start, batches = read_log(self.cluster, bulk)
        assert start == 5, f"the log start offset of {bulk} is {start}"
        assert values(batches) == [b"%d" % index + BULK_PADDING for index in range(5, BULK_BATCHES)]
        with at_leader(self.cluster, bulk) as client:
            assert client.fetch(bulk, 0, 4).error == OFFSET_OUT_OF_RANGE
            assert client.list_offset(bulk, 0, 20500) == (NONE, 21000, 21)

    # ---- an idempotent producer, which goes on after each restart
    def new_producer(self):
        with self.cluster.connect() as client:
            error, *producer = client.init_producer_id()
        assert error == NONE, error
        return tuple(producer)

    def send_next(self):
        sequence = len(self.resent)
        self.resent.append(batch([b"%d" % sequence], self.producer, sequence))
        assert self.cluster.produce(self.name("idempotent"), 0, self.resent[-1]) == sequence

    def write_producer(self):
        self.producer = self.new_producer()
        for _ in range(3):
            self.send_next()

    def check_producer(self):
        topic, count = self.name("idempotent"), len(self.resent)
        with at_leader(self.cluster, topic) as client:
            for offset in (count - 1, count - 3):
                response = client.produce(topic, 0, self.resent[offset])
                assert response == (NONE, offset), f"the retry of {offset} got {response}"
            self.send_next()
            response = client.produce(topic, 0, batch([b"gap"], self.producer, count + 2))
            assert response[0] == OUT_OF_ORDER_SEQUENCE, f"a gap got {response}"
        assert values(read_log(self.cluster, topic)[1]) == [b"%d" % n for n in range(count + 1)]
        assert self.new_producer()[0] != self.producer[0], "a producer id was given twice"

    # ---- configs: of a topic, of all brokers and of one; each round has a key of its own
    def configs(self):
        key = ("log.retention.bytes", "log.roll.ms", "log.segment.bytes")[self.number]
        return [(TOPIC, self.name("bulk"), {"max.message.bytes": "500000"}),
                (BROKER, "", {key: "900000000"}), (BROKER, "1", {key: "800000000"})]

    def write_configs(self):
        self.cluster.alter_configs(TOPIC, self.name("bulk"), {"retention.bytes": "700000000"})
        self.cluster.alter_configs(TOPIC, self.name("bulk"), {"retention.bytes": None})
        for resource in self.configs():
            self.cluster.alter_configs(*resource)

    def check_configs(self):
        created = (TOPIC, self.name("bulk"), {"segment.bytes": "1048576", "retention.ms": "-1"})
        for kind, name, expected in [created, *self.configs()]:
            found = self.cluster.configs(kind, name, expected)
            assert found == expected, (name, found)
        removed = self.cluster.configs(TOPIC, self.name("bulk"), ["retention.bytes"])
        assert removed["retention.bytes"] != "700000000"

    # ---- groups: one with a member, one with offsets only, one deleted
    def offsets(self):
        return {(self.name("codecs"), partition): 10 + partition for partition in CODECS.values()}

    def write_groups(self):
        for kind in ("simple", "gone"):
            with at_coordinator(self.cluster, self.name(kind)) as client:
                for offsets in (dict.fromkeys(self.offsets(), 1), self.offsets()):
                    assert set(client.commit(self.name(kind), offsets).values()) == {NONE}
        with at_coordinator(self.cluster, self.name("gone")) as client:
            deleted = client.call("DeleteGroups", 1, groupsNames=[self.name("gone")])
            assert deleted["results"][0]["errorCode"] == NONE, deleted
        group = self.name("stable")
        with at_coordinator(self.cluster, group) as client:
            error, *self.member = client.join(group, session_ms=SESSION_MS)
            assert error == NONE and client.sync(group, *self.member) == NONE
            assert set(client.commit(group, self.offsets(), *self.member).values()) == {NONE}

    def check_groups(self):
        for kind in ("simple", "stable", "gone"):
            with at_coordinator(self.cluster, self.name(kind)) as client:
                found = client.committed(self.name(kind), list(self.offsets()))
            assert found == {partition: (-1 if kind == "gone" else offset, NONE)
                             for partition, offset in self.offsets().items()}, (kind, found)
        group, (generation, member) = self.name("stable"), self.member
        with at_coordinator(self.cluster, group) as client:
            found = client.call("DescribeGroups", 1, groups=[group])["groups"][0]
            members = [(one["memberId"], one["memberAssignment"]) for one in found["members"]]
            assert (found["groupState"], members) == ("Stable", [(member, b"all")]), found
            assert client.call("Heartbeat", 1, groupId=group, generationId=generation,
                               memberId=member)["errorCode"] == NONE
