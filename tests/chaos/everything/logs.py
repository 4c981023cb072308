"""Workloads in which an idempotent librdkafka producer writes numbered records."""

import contextlib
import functools
import itertools
import json
import random
import time

import delayed
import mirroring
import tiering
import wire
from client import RETRIABLE, read_batches
from confluent_kafka import Consumer, KafkaError, Producer, TopicPartition
from pipeline_history import UPDATES_PER_KEY, state_update

from .nodes import Replica, SecuredCluster
from .workload import Workload, require, require_equal, until

COMPACTED = {
    "cleanup_policy": "compact",
    "segment_ms": 2000,
    "min_cleanable_dirty_ratio": 0.01,
    "delete_retention_ms": 5000,
}
TIERED = tiering.TIERED | {"internal_segment_bytes": 1 << 20, "segment_ms": 5000}
DELAYED = {"ottla_delayed_delivery_enable": "true"}
READING = {"enable.auto.commit": False, "check.crcs": True, "fetch.wait.max.ms": 500}
BROKER_RESOURCE, BALLAST = 4, "app-ballast"
FETCHER_FIELDS = ("fetch_state", "next_offset", "leader", "leader_epoch", "broker", "ls_offset")


def values(records):
    return [record["value"] for record in records]


def fetcher_state(statistics):
    """The time, the connections and the partitions in librdkafka's statistics."""
    report = json.loads(statistics)
    state = {"time": time.strftime("%T", time.gmtime(report["time"]))}
    state |= {name: one["state"] for name, one in report["brokers"].items()}
    for topic, entry in report["topics"].items():
        for number, one in entry["partitions"].items():
            if one["desired"]:
                state[f"{topic}-{number}"] = {field: one[field] for field in FETCHER_FIELDS}
    return state


def follow(workload, places, take):
    """A read_committed consumer without a group, which never resets its position."""

    def keep(statistics):
        workload.reader_state = fetcher_state(statistics)

    own = {"group.id": workload.group + "-reader", "auto.offset.reset": "error"}
    own |= {"statistics.interval.ms": 10000, "stats_cb": keep}
    settings = workload.cluster.client_settings() | READING | own
    with contextlib.closing(Consumer(settings)) as consumer:
        consumer.assign([TopicPartition(*place, 0) for place in places])
        while not workload.stop_reading.is_set():
            message = consumer.poll(0.5)
            if message is not None and message.error():
                error = workload.last_error = message.error()
                fatal = (KafkaError._AUTO_OFFSET_RESET, KafkaError._BAD_MSG)
                require(error.code() not in fatal, error)
            elif message is not None:
                take(message)


class Records(Workload):
    """Each replica has each record once and in order, and a consumer has read the same."""

    PARTITIONS, REPLICAS, CONFIGS = 2, 3, {"segment_ms": 20000}

    def __init__(self, run):
        super().__init__(run)
        self.partitions = range(self.PARTITIONS)
        self.sent = [0] * self.PARTITIONS
        self.acks = [[] for _ in self.partitions]  # (number, offset)
        self.seen = [[] for _ in self.partitions]  # (offset, value)

    def start(self):
        self.start_producer(self.cluster)
        self.start_consumers()

    def start_producer(self, cluster):
        replicas = min(self.REPLICAS, len(cluster))
        cluster.create_topic(self.topic, self.PARTITIONS, replicas, **self.CONFIGS)
        self.spawn(self.writers, self.produce, cluster)

    def start_consumers(self):
        places = [(self.topic, partition) for partition in self.partitions]
        self.spawn(self.readers, follow, self, places, self.take)

    def take(self, message):
        self.seen[message.partition()].append((message.offset(), message.value()))

    def value(self, partition, number):
        return b"%08d/%d/%s" % (number, partition, self.name.encode()) + b"." * (number % 97)

    def record(self, partition, number):
        return {"value": self.value(partition, number)}

    def expected(self, partition, count=None):
        count = self.sent[partition] if count is None else count
        return [self.value(partition, number) for number in range(count)]

    def produce(self, cluster):
        def delivered(number, error, message):
            require(error is None, f"record {number} failed: {error}")
            self.acks[message.partition()].append((number, message.offset()))

        own = {"enable.idempotence": True, "message.timeout.ms": 0, "request.timeout.ms": 3000}
        producer, turns = (
            Producer(cluster.client_settings() | own),
            itertools.cycle(self.partitions),
        )
        while not self.stop_writing.wait(random.uniform(0, 0.4)):
            partition = next(turns)
            for _ in range(random.randint(1, 3)):
                number = self.sent[partition]
                self.sent[partition] += 1
                report = functools.partial(delivered, number)
                fields = self.record(partition, number)
                producer.produce(self.topic, partition=partition, on_delivery=report, **fields)
            producer.poll(0)
        while producer.flush(0.5) and not self.stop_reading.is_set():
            pass

    def acknowledged(self):
        return [len(acks) for acks in self.acks]

    def progress(self):
        return {"written": min(map(len, self.acks)), "read": min(map(len, self.seen))}

    def is_drained(self):
        return all(len(self.seen[p]) >= self.sent[p] for p in self.partitions)

    def check_outage(self, node, led):
        sent = {p: self.sent[p] for p in self.partitions if (self.topic, p) in led}
        self.wait(
            f"new records without node {node}",
            lambda: all(len(self.acks[p]) > count for p, count in sent.items()),
        )

    def copies(self, partition):
        return self.cluster.replicas(self.topic, partition)

    def check(self):
        for partition in self.partitions:
            for label, records in self.copies(partition):
                self.check_log(label, partition, records)
                self.check_reads(label, partition, [(r["offset"], r["value"]) for r in records])

    def check_log(self, label, partition, records):
        require_equal(label, values(records), self.expected(partition))
        for number, offset in self.acks[partition]:
            is_there = offset in (None, records[number]["offset"])
            require(is_there, f"{label}: record {number} was acknowledged at {offset}")

    def check_reads(self, label, partition, log):
        require_equal(f"the consumer of {label}", self.seen[partition], log)

    def check_restored(self, cluster, acknowledged, topic=None):
        for partition, count in enumerate(acknowledged):
            found = values(cluster.read(topic or self.topic, partition))
            expected = self.expected(partition, max(count, len(found)))
            require_equal(f"the restored {self.topic}-{partition}", found, expected)

    def sabotage(self):
        self.cluster.produce(self.topic, 0, wire.batch([self.value(0, 0)]))


class Compaction(Records):
    """Each key has its last value, no deleted key returns, and each replica shrinks."""

    PARTITIONS, CONFIGS = 1, COMPACTED
    SETTINGS = {
        "log.cleaner.backoff.ms": 1000,
        "offsets.topic.segment.bytes": 50000,
        "transaction.state.log.segment.bytes": 50000,
        "share.coordinator.state.topic.segment.bytes": 50000,
    }

    def record(self, partition, number):
        key, value = state_update(partition, number)
        return {"key": key.encode(), "value": value and value.encode()}

    def is_drained(self):
        return self.seen[0][-1][0] == self.sent[0] - 1

    def check_state(self, label, records, count):
        def state(updates):
            last = {one["key"]: one["value"] for one in updates}
            return sorted(pair for pair in last.items() if pair[1] is not None)

        require_equal(label, state(records), state(self.record(0, n) for n in range(count)))

    def check_log(self, label, partition, records):
        self.check_state(label, records, self.sent[0])
        require(len(records) < self.sent[0], f"{label} is not compacted")

    def check_reads(self, label, partition, log):
        written = [(offset, self.record(0, offset)["value"]) for offset, _ in self.seen[0]]
        require_equal(f"the consumer of {label}", self.seen[0], written)
        live = {
            pair for pair in log if pair[0] % UPDATES_PER_KEY == UPDATES_PER_KEY - 1 and pair[1]
        }
        require(live <= set(written), f"the consumer of {label} skipped a last value")

    def check_restored(self, cluster, acknowledged):
        count = max(Replica(cluster, self.topic, 0, None).end, *acknowledged)
        self.check_state(f"the restored {self.topic}", cluster.read(self.topic), count)

    def sabotage(self):
        self.cluster.produce(self.topic, 0, wire.batch([b"0"], key=self.record(0, 0)["key"]))


class Delays(Records):
    """Each delayed record is delivered once, and not before its time."""

    CONFIGS = Records.CONFIGS | DELAYED

    def record(self, partition, number):
        due = delayed.at(delayed.now_ms() + random.randrange(8000)) + delayed.after(1)
        return {"value": self.value(partition, number), "headers": due if number % 5 else []}

    def take(self, message):
        for _, due in message.headers() or ():
            require(delayed.now_ms() >= int(due), f"{message.value()} is early")
        super().take(message)

    def check_log(self, label, partition, records):
        require_equal(label, sorted(values(records)), self.expected(partition))
        delayed.assert_none_early(records)

    def check_restored(self, cluster, acknowledged):
        def is_delivered(partition, count):
            found = sorted(values(cluster.read(self.topic, partition)))
            require(len(set(found)) == len(found), "a restored record was delivered twice")
            return found == self.expected(partition, max(count, len(found)))

        for pair in enumerate(acknowledged):
            until("the restored delayed records", functools.partial(is_delivered, *pair))


class Tiers(Records):
    """Segments leave the disks and stay readable. Some batches bypass the journal."""

    PARTITIONS, CONFIGS = 1, TIERED
    SETTINGS = {"ottla.remote.sweep.interval.ms": 20000}
    local_start = remote_reads = 0

    def start(self):
        super().start()
        self.repeat(self.read_remote, 1)

    def value(self, partition, number):
        return super().value(partition, number) + bytes(140000 if number % 150 == 20 else 0)

    def read_remote(self):
        with self.cluster.connect_leader(self.topic, 0) as client:
            start = tiering.list_offset(client, self.topic, tiering.EARLIEST_LOCAL)["offset"]
            self.local_start = max(self.local_start, start)
            if start <= 0:
                return
            offset = random.randrange(start)
            part = client.fetch(self.topic, 0, offset, max_wait_ms=1000, partition_bytes=1)
        require(part.error in RETRIABLE | {0}, f"error {part.error} at remote offset {offset}")
        for batch in read_batches(part.records)[:1]:
            found = dict(enumerate(batch.values, batch.base_offset)).get(offset)
            require(found == self.value(0, offset), f"remote offset {offset} has {found!r:.80}")
            self.remote_reads += 1

    def progress(self):
        return super().progress() | {"remote": self.local_start, "remote reads": self.remote_reads}

    def copies(self, partition):
        return [(self.topic, self.cluster.read(self.topic, partition))]

    def sabotage(self):
        with self.cluster.connect_leader(self.topic, 0) as client:
            assert client.delete_records(self.topic, 0, 1) == (1, 0)


class Mirror(Records):
    """The producer writes to another cluster, and the consumer reads the copy."""

    def start(self):
        source = SecuredCluster(1, self.cluster.authority, "source", {})
        self.source = self.run.stack.enter_context(source)
        source.add_user()
        self.start_producer(source)
        origin = ("--from", source.bootstrap, "--command-config", source.properties)
        words = ("mirror", "create", "m", *origin, "--sync-interval-ms", 1000)
        self.cluster.command(*words, config="--target-config")
        self.cluster.wait_led(self.topic, self.PARTITIONS)
        self.start_consumers()

    def acknowledged(self):
        return [len(seen) for seen in self.seen]

    def finish(self):
        super().finish()
        with self.source.connect() as client:
            mirroring.commit(client, self.group, self.topic, self.sent[0])
        self.cluster.command("mirror", "promote", "m")

    def check(self):
        super().check()
        offsets = self.cluster.committed(self.group, self.topic, 1)
        require_equal("the mirrored group offset", offsets, self.sent[:1])


class Balancing(Records):
    """Two topics are put on two nodes again and again, and self-balancing must spread them.

    BALLAST is new each time, because for an hour the balancer returns no replica to a node that it
    took it from."""

    PARTITIONS, REPLICAS = 6, 2
    SETTINGS = {
        "ottla.balance.enable": "true",
        "ottla.balance.dead.broker.ms": -1,  # or a node that keeps failing gets no replicas
        "ottla.balance.interval.ms": 1000,
        "ottla.balance.threshold.percent": 5,
    }
    spreads, is_skewed = 0, False

    def start(self):
        super().start()
        self.repeat(self.skew_if_spread, 8)

    def check_outage(self, node, led):
        """Any partition may be in a reassignment that waits for the node."""

    def is_spread(self):
        with self.cluster.connect() as client:
            moves = client.call("ListPartitionReassignments", 0, timeoutMs=5000, topics=None)
            found = client.call("Metadata", 12, topics=[{"name": self.topic}, {"name": BALLAST}])
        partitions = [one for topic in found["topics"] for one in topic["partitions"]]
        nodes = {node for one in partitions for node in one["replicaNodes"]}
        return not moves["errorCode"] and not moves["topics"] and nodes == set(self.cluster)

    def skew(self):
        nodes = random.sample(list(self.cluster), self.REPLICAS)
        partitions = [{"partitionIndex": p, "replicas": nodes} for p in self.partitions]
        topics = [{"name": self.topic, "partitions": partitions}]
        ballast = {"name": BALLAST, "numPartitions": -1, "replicationFactor": -1}
        ballast["assignments"] = [{"partitionIndex": p, "brokerIds": nodes} for p in range(2)]
        with self.cluster.connect() as client:
            client.delete_topics([BALLAST], 5000)
            created = client.call("CreateTopics", 7, timeoutMs=5000, topics=[ballast])["topics"]
            response = client.call("AlterPartitionReassignments", 0, timeoutMs=5000, topics=topics)
        results = [one for topic in response["responses"] for one in topic["partitions"]]
        self.is_skewed = not any(one["errorCode"] for one in [response, *results, *created])
        return self.is_skewed

    def skew_if_spread(self):
        if self.is_skewed and self.is_spread():
            self.spreads, self.is_skewed = self.spreads + 1, False
        if not self.is_skewed:
            self.skew()

    def progress(self):
        return super().progress() | {"rebalances": self.spreads}

    def finish(self):
        """The replicas must stay in place while they are read."""
        super().finish()
        self.wait("the last skew", lambda: self.is_skewed or self.skew())
        self.wait("the last rebalance", self.is_spread)
        self.cluster.alter_configs(BROKER_RESOURCE, "", {"ottla.balance.enable": "false"})
        self.wait("the last reassignment", self.is_spread)

    def check(self):
        require(self.is_spread(), "the topics are not spread over all nodes")
        counts = [self.cluster.partition(1, self.topic, p)["replicaNodes"] for p in self.partitions]
        require_equal("replication factors", map(len, counts), [self.REPLICAS] * self.PARTITIONS)
        super().check()

    def sabotage(self):
        until("a skew", self.skew)
        until("its metadata", lambda: not self.is_spread())
