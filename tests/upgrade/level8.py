"""The kinds of data that release 0.5.0 added, with format level 8.

As in level6.py, each constructor writes one kind, and `check` compares it with the written values
and then adds to it.
"""

import os
import subprocess
import sys
from pathlib import Path

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import level7
import mirroring
from client import NONE, batch, until, wait_equal
from cluster import Cluster
from clusters import NO_EXPIRY, SingleNode, restart_all
from level6 import commit, committed, each_leader, expect, files, ottla
from level7 import Written, content, read_values
from past_producers import NOT_ENOUGH_REPLICAS, new_producers
from state import at_leader

SETTINGS = level7.SETTINGS
PRODUCER_ID_GAP = 1 << 33
METADATA = [{"topicName": "__cluster_metadata", "partitions": [{"partitionIndex": 0}]}]


def quorum(cluster):
    with cluster.connect() as client:
        return client.call("DescribeQuorum", 2, topics=METADATA)["topics"][0]["partitions"][0]


def identity(cluster, topic):
    """The topic's id, and the leader epoch of partition 0."""
    (found,) = cluster.metadata(cluster.wait_leader(topic), [topic])["topics"]
    return found["topicId"], found["partitions"][0]["leaderEpoch"]


def twin_of(cluster):
    """A broker with the same cluster id, as the source of a mirror that keeps the identity."""
    cluster_id = cluster.metadata(1, [])["clusterId"]
    twin = SingleNode(mirroring.SMALL | NO_EXPIRY | {"cluster.id": cluster_id})
    twin[1].env |= cluster[1].env
    return twin


class RecoveredQuorum:
    """A quorum that `ottla recover` has rebuilt on node 1, and that the `joining` nodes vote in."""

    def __init__(self, cluster, joining=(2, 3)):
        self.cluster, self.round = cluster, 0
        cluster.create_topic("before")
        self.log = Written(cluster, "before")
        self.log.append()
        self.producer_id = self.log.producer[0] + PRODUCER_ID_GAP
        # With node 3 down, node 1 has every committed entry, and node 2 can apply no later one.
        cluster.stop(3)
        cluster.create_on("last", [1])
        cluster.kill(2)
        cluster.kill(1)
        binary, _, *overrides = cluster[1].command()
        words = [binary, "recover", "--cluster-id", cluster.cluster_id, "--accept-loss", *overrides]
        done = subprocess.run(words, capture_output=True, text=True, timeout=60)
        assert done.returncode == 0 and "is now the only voter" in done.stdout + done.stderr, done
        self.recovery = content(files(cluster[1], "quorum.recovery"))
        assert self.recovery, "no quorum.recovery"
        for node in (1, *joining):
            cluster.start(node, wait=False)
        self.wait_voters([1, *joining])

    def wait_voters(self, nodes):
        def voters():
            return sorted(one["replicaId"] for one in quorum(self.cluster)["currentVoters"])

        wait_equal("the voters", voters, nodes)

    def check(self):
        cluster, self.round = self.cluster, self.round + 1
        self.wait_voters(list(cluster))
        cluster.wait_brokers(len(cluster))
        self.log.append()
        self.log.check_replicas()
        assert new_producers(cluster, 1)[0][0] > self.producer_id, "no gap in the producer ids"
        cluster.create_topic(f"after{self.round}")
        Written(cluster, f"after{self.round}").append()
        for broker in cluster.nodes.values():
            expect(content(files(broker, "quorum.recovery")), self.recovery)


class RewoundGroup(level7.Grants):
    """A group that the unclean election has moved back, and that has read on since."""

    def __init__(self, cluster):
        cluster.create_topic("other")
        commit(cluster, "rewound", "other", 0)  # creates the offsets topic while all nodes run
        super().__init__(cluster)
        wait_equal("the group's offset", self.position, 1)
        self.read_on()

    def write_lost(self):
        super().write_lost()
        commit(self.cluster, "rewound", "unclean", 2)

    def position(self):
        return committed(self.cluster, "rewound", "unclean")

    def read_on(self):
        self.offset = len(self.logs["unclean"].values)
        commit(self.cluster, "rewound", "unclean", self.offset)

    def check(self):
        super().check()
        expect(self.position(), self.offset)
        self.read_on()


class DeletedNames:
    """The names of deleted topics. A topic of such a name lets earlier producers continue."""

    COUNT = 6  # each check uses up one

    def __init__(self, cluster):
        self.cluster, self.names = cluster, [f"deleted{number}" for number in range(self.COUNT)]
        (self.producer,) = new_producers(cluster, 1)
        for name in self.names:
            cluster.create_topic(name)
        with cluster.connect() as client:
            expect(client.delete_topics(self.names), dict.fromkeys(self.names, NONE))

    def check(self):
        name = self.names.pop()
        for topic, error in ((name, NONE), ("never-" + name, NOT_ENOUGH_REPLICAS)):
            self.cluster.create_topic(topic)
            with at_leader(self.cluster, topic) as client:
                expect(client.produce(topic, 0, batch([b"second"], self.producer, 1))[0], error)


class SwitchedTopic:
    """The topic of a mirror that keeps the identity. After `promote` the mirror is gone, and the
    source's producer continues here."""

    TOPIC, COPIED = "switched", 3

    def __init__(self, cluster, source):
        self.cluster = cluster
        source.create_topic(self.TOPIC, retention_ms=-1)
        self.log = Written(source, self.TOPIC)
        for _ in range(self.COPIED):
            self.log.append()
        self.topic_id, self.epoch = identity(source, self.TOPIC)
        options = ["--from", source.bootstrap, "--sync-interval-ms", 200, "--keep-identity"]
        ottla(self.cluster, "mirror", "create", "twin", *options)
        self.wait_copy()

    def wait_copy(self):
        wait_equal("the copy", lambda: read_values(self.cluster, self.TOPIC), self.log.values)

    def promote(self):
        self.switch_offset = len(self.log.values)
        ottla(self.cluster, "mirror", "promote", "twin")
        ottla(self.cluster, "mirror", "delete", "twin")
        self.log.cluster = self.cluster
        return self

    def epoch_end(self, epoch):
        topics = [{"topic": self.TOPIC, "partitions": [{"partition": 0, "leaderEpoch": epoch}]}]
        with at_leader(self.cluster, self.TOPIC) as client:
            response = client.call("OffsetForLeaderEpoch", 4, replicaId=-1, topics=topics)
        (found,) = response["topics"][0]["partitions"]
        return found["leaderEpoch"], found["endOffset"]

    def check(self):
        for _ in each_leader(self.cluster, self.TOPIC):
            topic_id, epoch = identity(self.cluster, self.TOPIC)
            assert topic_id == self.topic_id and epoch > self.epoch, (topic_id, epoch)
            sequence, value = len(self.log.values) - 1, self.log.values[-1]
            retry = batch([value], self.log.producer, sequence, key=value)
            expect(self.cluster.produce(self.TOPIC, 0, retry), sequence)
            self.log.append()
            self.log.check()
            # A consumer may come with an epoch that the source reached after the last copy.
            for known in (self.epoch, self.epoch + 5):
                expect(self.epoch_end(known), (known, self.switch_offset))
        assert new_producers(self.cluster, 1)[0][0] > PRODUCER_ID_GAP, "no gap in the producer ids"


class JournalDevice:
    """The journals of all data directories, in a folder outside them."""

    def __init__(self, cluster):
        self.cluster = cluster
        self.configure()
        restart_all(cluster, Cluster.stop, cluster[1].binary)
        cluster.create_topic("journaled")
        self.log = Written(cluster, "journaled")

    def configure(self):
        for broker in self.cluster.nodes.values():
            broker.overrides["ottla.journal.dirs"] = str(self.root(broker))
            # This interval also erases a quiet journal, in which write() looks for its record.
            broker.overrides["log.retention.check.interval.ms"] = 300_000

    @staticmethod
    def root(broker):
        return Path(broker.own_dir, "fast")

    def write(self):
        value = self.log.append()
        for broker in self.cluster.nodes.values():
            root = self.root(broker)
            until("the record", lambda root=root: value in content(root.glob("*/*.journal")))
            assert files(broker, "journal/location") and not files(broker, "*/*.journal")
        return self

    def check(self):
        self.log.check_replicas()
        self.write()


def write_kinds(cluster, store, source):
    # The first ones restart nodes, and leave gaps in the producer ids.
    kinds = []
    if len(cluster) == 3:
        kinds.append(RecoveredQuorum(cluster))
        cluster.wait_brokers(3)
    journals = JournalDevice(cluster)
    if len(cluster) == 3:
        kinds.append(RewoundGroup(cluster).rejoin(2))
    with twin_of(cluster) as twin:
        kinds.append(SwitchedTopic(cluster, twin).promote())
    return [*kinds, DeletedNames(cluster), journals.write()]
