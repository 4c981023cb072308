"""The kinds of data that release 0.4.0 added, with format level 7.

As in level6.py, each constructor writes one kind, and `check` compares it with the written values
and then adds to it.
"""

import json
import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import checkpoint_files
import delayed
import level6
import mqtt
import past_producers
import registry
import volumes
from client import NONE, batch, until, wait_equal, wait_for
from cluster import Cluster
from clusters import DAY_MS, in_the_future, restart_all
from disk_files import flip
from kcat import kcat
from level6 import commit, each_leader, expect, files, ottla
from mirroring import POLICY_VIOLATION
from state import BROKER, TOPIC, at_leader
from tiering import EARLIEST, Log, numbered

INVALID_REPLICA_ASSIGNMENT, INVALID_REQUEST = 39, 42
UNCLEAN = 1
SETTINGS = {
    **past_producers.SETTINGS,
    "producer.id.expiration.ms": past_producers.HOUR_MS,
    **level6.SETTINGS,
    "checkpoint.interval.ms": delayed.HOUR_MS,  # a checkpoint would sync the cached records
}


def content(paths):
    return b"".join(path.read_bytes() for path in paths if path.is_file())


def read_values(cluster, topic):
    return [value for _, value in Log(cluster, topic).read()]


def send_delayed(cluster, topic, count):
    """Creates a topic with records that wait."""
    cluster.create_topic(topic, retention_ms=-1, **delayed.ENABLED)
    producer = delayed.Producer(cluster, topic)
    with in_the_future(cluster) as ahead_ms:
        due = delayed.at(delayed.now_ms() + ahead_ms + delayed.HOUR_MS)
        producer.send([(b"late", due)] * count)


class Written:
    """A topic's records. The producer is idempotent, so a retry after a failover adds none."""

    def __init__(self, cluster, topic):
        self.cluster, self.topic, self.values = cluster, topic, []
        self.producer = delayed.Producer(cluster, topic).identity

    def append(self):
        sequence = len(self.values)
        value = b"record %d of %s" % (sequence, self.topic.encode())
        self.cluster.produce(self.topic, 0, batch([value], self.producer, sequence, key=value))
        self.values.append(value)
        return value

    def check(self):
        expect(read_values(self.cluster, self.topic), self.values)

    def check_replicas(self, nodes=None):
        for _ in each_leader(self.cluster, self.topic, nodes):
            self.check()


class Grants:
    """Two partitions on nodes 2 and 3. Node 2 has continued both alone and is down now. Node 3 has
    then won an unclean election for one of them, and waits with the other."""

    PAIR, LOST = (2, 3), b"only on node 2"

    def __init__(self, cluster):
        self.cluster, self.logs = cluster, {}
        for topic in ("granted", "unclean"):
            cluster.create_on(topic, list(self.PAIR))
            self.logs[topic] = Written(cluster, topic)
            self.logs[topic].append()
            self.logs[topic].check_replicas((3, 2))
        cluster.kill(3)
        self.logs["granted"].append()
        self.write_lost()
        cluster.kill(2)
        cluster.start(3)
        self.wait_leaderless({"granted": 3, "unclean": 3})
        with cluster.connect(1) as client:
            wanted = [{"topic": "unclean", "partitions": [0]}]
            response = client.call("ElectLeaders", 2, electionType=UNCLEAN, topicPartitions=wanted)
        expect(response["replicaElectionResults"][0]["partitionResult"][0]["errorCode"], NONE)
        self.logs["unclean"].append()

    def write_lost(self):
        self.cluster.produce("unclean", 0, batch([self.LOST]))

    def wait_leaderless(self, survivors):
        """Until exactly these topics need an operator, each with this surviving replica."""

        def found():
            rows = volumes.run(self.cluster, "cluster", "recover")
            return {row["topic"]: row["survivor"] for row in rows}

        wait_equal("the partitions without a leader", found, survivors)

    def check_alone(self, node, topic):
        """While the other replica is down, the node serves only the topic whose grant it holds."""
        self.logs[topic].append()
        self.logs[topic].check()
        self.wait_leaderless(dict.fromkeys(self.logs.keys() - {topic}, node))

    def rejoin(self, node):
        """Starts the replica that is down. Node 2 then sets its lost record aside."""
        self.cluster.start(node)
        self.cluster.wait_brokers(3)
        self.check()
        return self

    def check(self):
        for log in self.logs.values():
            log.check_replicas(self.PAIR)
            log.append()
        assert self.LOST in content(files(self.cluster[2], "diverged/**/*")), "no diverged copy"


class ReassignmentSteps:
    """A shared partition group that remembers which partition its latest reassignment named."""

    def __init__(self, cluster):
        self.cluster = cluster
        cluster.create_topic("steps", 2, 1, ottla_topic_partition_groups=1)
        Log(cluster, "steps", 1).fill(10)
        self.node = cluster.wait_leader("steps")
        self.move()

    def move(self):
        self.node = self.node % 3 + 1
        expect(self.cluster.reassign("steps", [self.node]), NONE)
        self.cluster.wait_replicas("steps", [self.node])

    def check(self):
        expect(Log(self.cluster, "steps", 1).read(), numbered(0, 10))
        expect(self.cluster.wait_leader("steps", 1), self.node)
        undoing = [{"partitionIndex": 1, "replicas": [self.node % 3 + 1]}]
        with self.cluster.connect() as client:
            topics = [{"name": "steps", "partitions": undoing}]
            response = client.call("AlterPartitionReassignments", 0, topics=topics)
        expect(response["responses"][0]["partitions"][0]["errorCode"], INVALID_REPLICA_ASSIGNMENT)
        self.move()


class PastProducers:
    """The ids of producers whose state and records are gone, between ids that never wrote."""

    PAIRS = 12  # each check uses up one for each replica

    def __init__(self, cluster):
        self.cluster = cluster
        cluster.create_topic("t")
        producers = past_producers.new_producers(cluster, 2 * self.PAIRS)
        self.unused, self.expired = producers[::2], producers[1::2]
        cluster.alter_configs(BROKER, "", {"producer.id.expiration.ms": "1000"})
        past_producers.write_and_expire(cluster, self.expired)
        cluster.alter_configs(BROKER, "", {"producer.id.expiration.ms": None})
        with past_producers.at_leader(cluster) as client:
            expect(client.delete_records("t", 0, -1), (self.PAIRS, NONE))
        restart_all(cluster, Cluster.stop, cluster[1].binary)
        for broker in cluster.nodes.values():
            stored = [checkpoint_files.read(one.parent) for one in files(broker, "groups")]
            assert "past_producers" in str(stored), broker.name

    def check(self):
        for _ in each_leader(self.cluster, "t"):
            with at_leader(self.cluster, "t") as client:
                errors = [
                    client.produce("t", 0, batch([b"second"], producers.pop(), 1))[0]
                    for producers in (self.expired, self.unused)
                ]
            expect(errors, [NONE, past_producers.NOT_ENOUGH_REPLICAS])


class TopicKeys(level6.TopicKeys):
    """The topic configs of Kafka 3, and the keys that 0.4.0 gave an effect."""

    CONFIGS = {
        "flush.messages": "1000",
        "flush.ms": "2000",
        "message.downconversion.enable": "false",
        "message.format.version": "2.8",
        "message.timestamp.difference.max.ms": "600000",
        "ottla.topic.partition.groups": "3",
        "segment.bytes": "100",
        "write.caching": "true",
    }


class TopicGuards:
    """A protected and read-only topic, whose expired segments wait for a group."""

    END = 10

    def __init__(self, cluster):
        self.cluster, self.start, self.log = cluster, 0, Log(cluster, "guarded")
        cluster.create_topic(
            "guarded",
            internal_segment_bytes=200,
            retention_ms=DAY_MS,
            ottla_deletion_protection_enable="true",
            ottla_retention_groups="slow",
        )
        for _, value in numbered(0, self.END):  # a segment each
            cluster.produce("guarded", 0, batch([value], timestamp_ms=1000))
        self.log.alter(ottla_read_only="true")
        self.consume()

    def consume(self):
        self.start += 1
        commit(self.cluster, "slow", "guarded", self.start)
        wait_equal("the log start offset", lambda: self.log.offset(EARLIEST), self.start)

    def check(self):
        expect(self.log.read(), numbered(self.start, self.END))
        with at_leader(self.cluster, "guarded") as client:
            expect(client.produce("guarded", 0, batch([b"x"]))[0], POLICY_VIOLATION)
            # Version 1 of DeleteTopics has no TOPIC_DELETION_DISABLED.
            expect(client.delete_topics(["guarded"]), {"guarded": INVALID_REQUEST})
        self.consume()


class Backups:
    """An adopted folder with a history, a damaged and a partial backup, a broker default and delay
    logs in a backup, and the uploads of a topic that is in no backup. All topics are deleted."""

    def __init__(self, cluster, store):
        self.cluster, self.store, self.round = cluster, store, 0
        ottla(cluster, "backup", "create")
        store.path.rename(store.path.with_name("lost"))  # or there would be nothing to adopt
        ottla(cluster, "backup", "adopt", "--yes")
        cluster.create_topic("rotten")
        Log(cluster, "rotten").fill(10)
        self.states = {ottla(cluster, "backup", "create")["name"]: "damaged"}
        flip(store.files("rotten-")[0], -2)
        assert "rotten-0" in ottla(cluster, "backup", "verify", status=1)
        self.delete("rotten")

        Log.create(cluster, "holed").fill(45).wait_remote(40)
        for broker in cluster.nodes.values():
            until("the deletion", lambda b=broker: not files(b, f"holed-0/{0:020}.log"))
        for path in store.files("holed-"):
            if int(path.name[:20]) < 20:
                path.unlink()
        send_delayed(cluster, "later", 3)
        cluster.alter_configs(BROKER, "", {"message.max.bytes": "654321"})
        self.states[ottla(cluster, "backup", "create", "--accept-loss")["name"]] = "partial"
        cluster.alter_configs(BROKER, "", {"message.max.bytes": None})
        self.delete("holed", "later")

        Log.create(cluster, "uploaded").fill(45).wait_remote(40)
        until("the topic's object", lambda: store.files("uploaded-", "topic"))
        self.delete("uploaded")
        self.token = self.newest_token()
        (self.adopted_ms,) = self.adoptions()
        assert self.adopted_ms > 0, "no adoption"

    def delete(self, *topics):
        with self.cluster.connect() as client:
            expect(client.delete_topics(topics), dict.fromkeys(topics, NONE))

    def newest_token(self):
        return max(path.name for path in self.store.path.glob("v1/*/history/[0-9]*"))

    def adoptions(self):
        """The adoption times in the backups' summaries."""
        summaries = self.store.path.glob("v1/*/backups/*.json")
        return {json.loads(path.read_text()).get("adopted_ms", 0) for path in summaries}

    def listed(self):
        rows = ottla(self.cluster, "backup", "list")
        return {row["name"]: row["state"] for row in rows if row["name"] in self.states}

    def restore(self, topic, *options):
        copy = f"{topic}{self.round}"
        ottla(self.cluster, "restore", topic, "--as", copy, *options)
        return copy

    def check(self):
        cluster, self.round = self.cluster, self.round + 1
        # A node reads the mark of a damaged backup at its first tick.
        wait_equal("the states of the backups", self.listed, self.states)
        assert "holed-0: offsets 0 to 19 " in ottla(cluster, "restore", "holed", status=1)
        expect(Log(cluster, self.restore("holed", "--accept-loss")).read(), numbered(20, 45))
        later, default = self.restore("later"), {"max.message.bytes": "654321"}
        delayed.wait_waiting(cluster, later, 3)
        expect(cluster.configs(TOPIC, later, default), default)
        expect(Log(cluster, self.restore("uploaded", "--last-upload")).read(), numbered(0, 40))
        # The store rejects this unless the metadata has its latest token.
        self.states[ottla(cluster, "backup", "create")["name"]] = "complete"
        expect(self.adoptions(), {self.adopted_ms})
        previous, self.token = self.token, self.newest_token()
        assert self.token > previous, "the history does not continue"


class Mirrors:
    """A mirror with a gap, a promoted one with an accepted loss, and one that has staged delayed
    records and waits for its promotion. Each has the name of its topic."""

    GAP = "3 offsets from 5"

    def __init__(self, cluster, source):
        self.cluster, self.is_staged = cluster, True
        self.source, self.address = source, source.bootstrap
        self.source_id = source.metadata(1, [])["clusterId"]
        for name in ("gapped", "promoted", "staged"):
            send_delayed(source, name, 2)
            log = Log(source, name).fill(5)
            options = ["--topics", name, "--sync-interval-ms", 200]
            self.run("create", name, "--from", source.bootstrap, *options)
            wait_equal("the copy", Log(cluster, name).read, numbered(0, 5))
            self.run("pause", name)
            source.produce(name, 0, batch([b"missed"] * 3))
            with at_leader(source, name) as client:
                expect(client.delete_records(name, 0, -1), (8, NONE))
            self.run("resume", name)
            wait_equal("the end of the copy", Log(cluster, name).offset, log.offset())
        with in_the_future(cluster):
            self.run("promote", "promoted", "--accept-loss")
            assert self.GAP in self.run("promote", "staged", status=1)
            leader = cluster[cluster.wait_leader("staged")]
            until("the staging", lambda: b"late" in content(files(leader, "staged-0/*/*.log")))

    def run(self, *words, status=0):
        return ottla(self.cluster, "mirror", *words, status=status)

    def wait_status(self, name, field, text):
        def found():
            return text in str(self.run("status", name).get(field))

        until(f"'{text}' in the {field} of mirror {name}", found)

    def check(self):
        self.wait_status("gapped", "source_id", self.source_id)
        if self.address != self.source.bootstrap:  # an archive's source has a new port
            self.address = self.source.bootstrap
            for name in ("gapped", "staged"):
                self.run("alter", name, "--from", self.address)
        self.wait_status("gapped", "problems", "deleted 3 offsets of partition 0")
        self.wait_status("promoted", "losses", self.GAP)
        delayed.wait_waiting(self.cluster, "promoted", 2)
        if self.is_staged and any(self.cluster[node].binary is None for node in self.cluster):
            with in_the_future(self.cluster):  # a mirror copies no longer delay than two years
                self.run("promote", "staged", "--accept-loss")
            self.is_staged = False
        if not self.is_staged:
            delayed.wait_waiting(self.cluster, "staged", 2)


class Mqtt:
    """Dynamic access rules, and the partitions of Sparkplug's edge nodes."""

    RULES = {"ottla.mqtt.access.rules": "allow * readwrite #,deny * write closed"}
    EDGE_NODES = 6

    def __init__(self, cluster):
        self.cluster, self.count = cluster, 0
        cluster.create_topic("mqtt", 6)
        cluster.alter_configs(BROKER, "", self.RULES)
        self.places = self.publish("NBIRTH")
        assert len({partition for _, partition in self.places}) > 1, self.places

    def publish(self, kind):
        """Returns (edge node, partition) of all messages so far."""
        edge = mqtt.connect(self.cluster[len(self.cluster)])
        for number in range(self.EDGE_NODES):
            edge.publish(f"spBv1.0/plant/{kind}/edge{number}")
        edge.disconnect()
        self.count += self.EDGE_NODES
        options = ["-c", str(self.count), "-q", "-X", "fetch.wait.max.ms=10", "-f", "%k/%p\n"]
        lines = kcat(self.cluster.bootstrap, "-C", "-t", "mqtt", *options)
        return {tuple(line.split("/")[3:]) for line in lines}

    def check(self):
        for broker in self.cluster.nodes.values():
            device = mqtt.connect(broker)
            device.publish("closed", reason=mqtt.DENIED)
            device.disconnect()
        expect(self.publish("NDATA"), self.places)


class RegistryMarker:
    """The mark in _schemas by which a registry that 0.3.0 never wrote serves older Java clients."""

    def __init__(self, cluster):
        self.cluster = cluster
        self.number = registry.of_broker(cluster[1]).register("marked", '"int"')
        assert b'"legacyDefault":true' in b"".join(read_values(cluster, "_schemas"))

    def check(self):
        api = registry.of_broker(self.cluster[1])
        java = registry.Registry(api.port, api.prefix, {"User-Agent": "Java/17.0.9"})
        expect(java.get(f"/schemas/ids/{self.number}"), {"schema": '"int"'})


class WriteCaching:
    """Acknowledged records that are not synced. A cache file has one whole, because its topic is
    compacted, and only the reference to another, which is placed in its segment."""

    def __init__(self, cluster):
        self.cluster = cluster
        for topic, policy in (("whole", "compact"), ("placed", "delete")):
            cluster.create_topic(topic, flush_ms=delayed.HOUR_MS, cleanup_policy=policy)
        self.whole, self.placed = Written(cluster, "whole"), Written(cluster, "placed")
        for log in (self.whole, self.placed):
            log.append()  # creates the segment, which a cached record would not
            cluster.alter_configs(TOPIC, log.topic, {"write.caching": "true"})
        self.write()

    def send(self, log):
        """Returns the kinds of the leader's files that have the new record."""
        value, leader = log.append(), self.cluster[self.cluster.wait_leader(log.topic)]
        globs = {"cache": "*/*.cache1", "journal": "*/*.journal", "log": f"{log.topic}-0/*.log"}

        def kinds():
            return {kind for kind, one in globs.items() if value in content(files(leader, one))}

        # Two followers can commit the record before the leader has written it.
        return until("the record in the leader's files", kinds)

    def write(self):
        # A broker may sync any record early, and places none in a segment that is not synced yet.
        wait_for("a placed batch", lambda: self.send(self.placed) == {"log"}, 60, 0.2)
        wait_for("a cached batch", lambda: self.send(self.whole) == {"cache"}, 60, 0.2)

    def check(self):
        for log in (self.whole, self.placed):
            log.check_replicas()
        self.write()


def write_kinds(cluster, store, source):
    # The first ones restart nodes. The cached records are last, so that nothing syncs them.
    kinds = []
    if len(cluster) == 3:
        kinds += [Grants(cluster).rejoin(2), ReassignmentSteps(cluster)]
    return kinds + [
        PastProducers(cluster),
        Backups(cluster, store),
        TopicKeys(cluster),
        TopicGuards(cluster),
        Mirrors(cluster, source),
        Mqtt(cluster),
        RegistryMarker(cluster),
        WriteCaching(cluster),
    ]
