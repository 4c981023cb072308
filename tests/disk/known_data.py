"""A cluster with data of every kind, and questions whose right answers are known, for the tests of
corruption. KnownData stops the cluster and can restore its directories any number of times."""

import os
import shutil
import struct

import delayed
import metrics
import wire
from client import BATCH_HEADER, COORDINATOR_BUSY, LOST, NONE, TRANSACTION_KEY, batch, wait_for
from cluster import Cluster, log_bytes
from log_files import wait_written
from journal_dump import FRAME, FRAME_MAGIC, PAGE
from transactional import TransactionalProducer

SETTINGS = {
    "journal.size.bytes": 32 << 20,
    "journal.file.bytes": 1 << 20,
    "offsets.topic.num.partitions": 1,
    "transaction.state.log.num.partitions": 1,
    "log.initial.task.delay.ms": 0,
    "log.retention.check.interval.ms": 200,
    "log.cleaner.backoff.ms": 100,
}
TOPICS = ("plain", "txn", "compacted", "later")
INTERNAL = ("__consumer_offsets", "__transaction_state")
RETENTION_MS = "1000000000"
PLAIN_BATCHES, VALUE_BYTES, KEYS = 70, 40000, 20
READ_COMMITTED, MAX_TIMESTAMP, CONTROL, TRANSACTIONAL = 1, -3, 0x20, 0x10


class Unanswered(Exception):
    """The broker returned an error code."""


def batch_positions(path):
    with open(path, "rb") as file:
        data = file.read()
    positions, at = [], 0
    while at < len(data):
        positions.append(at)
        at += 12 + struct.unpack_from(">i", data, at + 8)[0]
    return positions


def frames(path):
    """(position, length) of each frame of a journal file."""
    with open(path, "rb") as file:
        data = file.read()
    pages = ((at, FRAME.unpack_from(data, at)) for at in range(0, len(data), PAGE))
    return [(at, fields[6]) for at, fields in pages if fields[0] == FRAME_MAGIC]


def files(broker, directory, suffix):
    folder = os.path.join(broker.data_dir, directory)
    return sorted(os.path.join(folder, one) for one in os.listdir(folder) if one.endswith(suffix))


def checked(response):
    if response["errorCode"] != NONE:
        raise Unanswered(response["errorCode"])
    return response


def fetch(client, topic, offset, isolation=0, max_bytes=100000):
    return checked(client.fetch_partition(topic, 0, offset, isolation, max_bytes))


def first_batch(client, topic, offset):
    """The bytes that a Fetch starts with, and those of the batch that may follow."""
    return bytes(fetch(client, topic, offset)["records"])


def list_offset(client, topic, timestamp):
    topics = [{"name": topic, "partitions": [{"partitionIndex": 0, "timestamp": timestamp}]}]
    response = client.call("ListOffsets", 7, replicaId=-1, topics=topics)
    return checked(response["topics"][0]["partitions"][0])["offset"]


def split_batches(data):
    """(header fields, records) of each. Like a client with check.crcs=false, it checks nothing."""
    at = 0
    while at < len(data):
        header = BATCH_HEADER.unpack_from(data, at)
        yield header, bytes(data[at + BATCH_HEADER.size : at + 12 + header[1]])
        at += 12 + header[1]


def consume(client, topic):
    """(offset, leader epoch, key, value) of each record, as a read_committed consumer gets them."""
    records, offset = [], 0
    while True:
        found = fetch(client, topic, offset, READ_COMMITTED)
        aborted = [(a["firstOffset"], a["producerId"]) for a in found["abortedTransactions"] or []]
        skipped = set()
        for header, body in split_batches(found["records"]):
            base, _, epoch, _, _, attributes, last_delta, time_ms, _, producer, *_, count = header
            offset = base + last_delta + 1
            skipped |= {producer_id for first, producer_id in aborted if first < offset}
            aborted = [entry for entry in aborted if entry[0] >= offset]
            if attributes & CONTROL:
                skipped.discard(producer)
            elif not (attributes & TRANSACTIONAL and producer in skipped):
                for one in wire.read_records(body, count, base, time_ms):
                    records.append((one["offset"], epoch, one["key"], one["value"]))
        if offset >= found["lastStableOffset"]:
            return records
        assert found["records"], f"{topic} ends at {offset}"


def latest_of_keys(client):
    return {record[2]: record for record in consume(client, "compacted")}


def committed_offset(client):
    topics = [{"name": "plain", "partitionIndexes": [0]}]
    response = checked(client.call("OffsetFetch", 5, groupId="group", topics=topics))
    return checked(response["topics"][0]["partitions"][0])["committedOffset"]


def transaction_state(client):
    response = client.call("DescribeTransactions", 0, transactionalIds=["first"])
    state = checked(response["transactionStates"][0])
    return state["transactionState"], state["producerId"], state["producerEpoch"]


def retention(client):
    return checked(client.describe_configs(2, "plain", ["retention.ms"]))["configs"][0]["value"]


def epoch_end(client, epoch):
    wanted = {"partition": 0, "currentLeaderEpoch": -1, "leaderEpoch": epoch}
    topics = [{"topic": "plain", "partitions": [wanted]}]
    response = client.call("OffsetForLeaderEpoch", 3, replicaId=-1, topics=topics)
    return checked(response["topics"][0]["partitions"][0])["endOffset"]


class KnownData:
    def __init__(self, count, overrides=None):
        each = {node: metrics.listener() for node in range(1, count + 1)}
        factors = {
            "offsets.topic.replication.factor": count,
            "transaction.state.log.replication.factor": count,
            "transaction.state.log.min.isr": 1,
        }
        self.cluster = Cluster(count, {**SETTINGS, **factors, **(overrides or {})}, each)
        self.start_ms = delayed.now_ms()
        self.questions, self.answers = {}, {}
        try:
            self.cluster.start_all()
            self.fill()
            self.learn()
            self.stop()
        except BaseException:
            self.cluster.close(failed=True)
            raise
        for broker in self.cluster.nodes.values():
            shutil.copytree(broker.data_dir, broker.data_dir + ".good")

    def fill(self):
        cluster = self.cluster
        cluster.create_topic("plain", segment_bytes=1 << 20, retention_ms=RETENTION_MS)
        cluster.create_topic("txn", segment_bytes=1 << 20)
        cluster.create_topic("later", **delayed.ENABLED)
        compacted = {"cleanup_policy": "compact", "min_cleanable_dirty_ratio": 0.01}
        cluster.create_topic("compacted", segment_bytes=1 << 20, **compacted)
        for number in range(PLAIN_BATCHES):
            if number == PLAIN_BATCHES // 2:  # a second leader epoch
                cluster.restart(cluster.wait_leader("plain"))
            value = b"%08d" % number * (VALUE_BYTES // 8)
            cluster.produce("plain", 0, batch([value], timestamp_ms=self.start_ms + number))
        for number in range(5 * KEYS):
            key = b"kept %d" % number if number % 7 == 0 else b"key %d" % (number % KEYS)
            cluster.produce("compacted", 0, delayed.batch([(b"%05d" % number * 3000, [], key)]))
        delayed.produce(cluster, "later", delayed.batch([(b"due", delayed.after(1))]))
        delayed.produce(cluster, "later", delayed.batch([(b"waiting", delayed.after(3600000))]))
        delayed.wait_value(cluster, "later", b"due")
        self.fill_coordinators()
        for broker in cluster.nodes.values():
            wait_for("a cleaning", lambda b=broker: files(b, "compacted-0", "cleaner-checkpoint"))
        self.wait_equal()

    def fill_coordinators(self):
        with self.cluster.connect(1) as client:
            client.wait_coordinator("group")
            client.wait_coordinator("x", TRANSACTION_KEY)
        for topic in (*INTERNAL, "txn"):
            self.cluster.give_lead(topic, 0, 1)
        with self.cluster.connect(1) as client:
            for offset in range(1, 60):
                wanted = {("plain", 0): offset}
                wait_for(
                    "a commit",
                    lambda w=wanted: client.commit("group", w)["plain", 0] not in COORDINATOR_BUSY,
                )
            first, second = (TransactionalProducer(client, name) for name in ("first", "second"))
            for number in range(12):
                first.send("txn", 0, [b"first %d " % number * 8000])
                second.send("txn", 0, [b"second %d " % number * 8000])
                first.end(commit=number % 2 == 0)
                second.end(commit=number % 3 == 0)

    def learn(self):
        ask = self.questions
        for offset in range(PLAIN_BATCHES):
            ask[f"plain at {offset}"] = "plain", lambda c, o=offset: first_batch(c, "plain", o)
            time_ms = self.start_ms + offset
            ask[f"time {offset}"] = "plain", lambda c, t=time_ms: list_offset(c, "plain", t)
        for topic in TOPICS:
            ask[f"start of {topic}"] = topic, lambda c, t=topic: list_offset(c, t, -2)
            ask[f"end of {topic}"] = topic, lambda c, t=topic: list_offset(c, t, -1)
        ask["max timestamp"] = "plain", lambda c: list_offset(c, "plain", MAX_TIMESTAMP)
        ask["first epoch"] = "plain", lambda c: epoch_end(c, 1)
        ask["retention"] = "plain", retention
        ask["txn"] = "txn", lambda c: consume(c, "txn")
        ask["later"] = "later", lambda c: consume(c, "later")
        ask["compacted"] = "compacted", latest_of_keys
        ask["committed"] = "__consumer_offsets", committed_offset
        ask["transaction"] = "__transaction_state", transaction_state
        for name in ask:
            self.answers[name] = wait_for(name, lambda n=name: self.ask(n), 60)[0]
        assert [record[3][:8] for record in self.answers["txn"]][:3] == [
            b"first 0 ",
            b"second 0",
            b"first 2 ",
        ]
        wait_written(self.cluster[1], "plain")
        self.whole_log = log_bytes(self.cluster[1].data_dir, "plain", 0)
        for offset in range(PLAIN_BATCHES):  # the answer is the log's bytes from this position on
            name = f"plain at {offset}"
            self.answers[name] = self.whole_log.index(self.answers[name][: BATCH_HEADER.size])

    def ask(self, name):
        """[the leader's answer], or [] after an error."""
        topic, question = self.questions[name]
        try:
            leader = self.cluster.leader(topic)
            if leader not in self.cluster.running():
                return []
            with self.cluster.connect(leader, 10.0) as client:
                return [question(client)]
        except (Unanswered, *LOST):
            return []

    def is_answered(self, name):
        """Fails on a wrong answer. A Fetch may end early, before a corrupt batch."""
        for answer in self.ask(name):
            right = self.answers[name]
            if isinstance(answer, bytes):
                assert answer and self.whole_log.startswith(answer, right), f"wrong {name}"
            else:
                assert answer == right, f"wrong {name}: {str(answer)[:300]}"
            return True
        return False

    def unanswered(self):
        return [name for name in self.questions if not self.is_answered(name)]

    def wait_answered(self):
        for name in self.questions:
            wait_for(name, lambda n=name: self.is_answered(n), 60)

    def wait_equal(self):
        """Until all replicas are in sync, and have the same bytes unless they are compacted."""

        def are_equal(topic):
            logs = {log_bytes(b.data_dir, topic, 0) for b in self.cluster.nodes.values()}
            in_sync = self.cluster.partition(1, topic, 0)["isrNodes"]
            has_all = topic != "plain" or min(map(len, logs)) > PLAIN_BATCHES * VALUE_BYTES
            is_equal = len(logs) == 1 or topic == "compacted"
            return is_equal and has_all and len(in_sync) == len(self.cluster)

        for topic in (*TOPICS, *INTERNAL):
            wait_for(f"equal replicas of {topic}", lambda t=topic: are_equal(t), 60, 0.1)

    def metric(self, node, name):
        return metrics.Scrape(self.cluster[node]).total(name)

    def wait_healed(self, node):
        """The node has led every partition, all answers are right, and nothing is corrupt."""
        self.cluster.wait_brokers(len(self.cluster), timeout_s=60)
        for topic in (*TOPICS, *INTERNAL):
            self.cluster.give_lead(topic, 0, node, 60)
        self.wait_answered()
        wait_for("the repair", lambda: self.metric(node, "ottla_corrupt_partition_groups") == 0, 60)
        self.wait_equal()

    def stop(self):
        for node in self.cluster.running():
            self.cluster.stop(node)

    def restore(self):
        """Kills the nodes, and puts their directories back as they were after the first stop."""
        for node, broker in self.cluster.nodes.items():
            if broker.alive():
                self.cluster.kill(node)
            shutil.rmtree(broker.data_dir)
            shutil.copytree(broker.data_dir + ".good", broker.data_dir)
            os.truncate(broker.log_path, 0)

    def __enter__(self):
        return self

    def __exit__(self, kind, error, trace):
        self.cluster.close(failed=kind is not None)
