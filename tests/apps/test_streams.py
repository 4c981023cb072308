#!/usr/bin/env python3
"""Kafka Streams: a word count with exactly_once_v2 through kill -9 of itself and of a broker."""

import contextlib
import random
import re
import signal
import subprocess
import tempfile
from collections import Counter
from pathlib import Path

import harness  # isort: skip
import cases
import kafka_peer
from client import Client
from cluster import Cluster
from harness import Application, read
from ottla import REFERENCE, new_broker

TAGS = {"*": "jvm"}

CHANGELOG = "wordcount-store-changelog"
WORDS = [f"word{number}" for number in range(30)]
# The defaults would delay compaction for a week, and a restarted instance for 45 s.
BROKER_SETTINGS = {"log.cleaner.backoff.ms": 200}
SETTINGS = ["topic.segment.ms=200", "topic.min.cleanable.dirty.ratio=0.01"]
SETTINGS += ["session.timeout.ms=6000", "heartbeat.interval.ms=1000"]
SETTINGS += ["statestore.cache.max.bytes=0"]  # every count is written, so that none can go missing
STATES = {"Empty", "Ongoing", "PrepareCommit", "PrepareAbort", "CompleteCommit", "CompleteAbort"}
ROLES = ("activeTasks", "standbyTasks")
OPTIONS = None


class WordCount:
    def __init__(self, bootstrap, java=harness.java_command):
        self.bootstrap, self.java, self.expected = bootstrap, java, Counter()
        self.random = random.Random(OPTIONS.seed)

    def start(self, name, state_dir, own=SETTINGS):
        page = harness.documented("Kafka Streams", "properties")
        settings = page.replace("localhost:9092", self.bootstrap).split()
        settings += [f"state.dir={state_dir}", *own]
        return Application(name, self.java("streams", "WordCount", *settings))

    def write(self, count):
        lines = [self.random.choices(WORDS, k=5) for _ in range(count)]
        self.expected.update(word for line in lines for word in line)
        harness.write(self.bootstrap, "lines", [" ".join(line) for line in lines])

    def is_complete(self):
        """True when all input is counted. A repeated or missing count fails at once."""
        counts = Counter()
        for word, count in map(str.split, read(self.bootstrap, "counts", form="%k %s")):
            assert counts[word] + 1 == int(count) <= self.expected[word], (
                f"{word}: {count} after {counts[word]}, of {self.expected[word]}"
            )
            counts[word] = int(count)
        return counts == self.expected

    def is_compacted(self):
        """Writes more input, which rolls the changelog, until the cleaner has removed records."""
        self.write(20)
        updates = len(read(self.bootstrap, "counts"))  # the changelog got one record for each
        return len(read(self.bootstrap, CHANGELOG, form="%o")) < updates / 2

    def pause_in_transaction(self, instance):
        """True if the instance is now stopped in a transaction that has written counts."""
        instance.process.send_signal(signal.SIGSTOP)
        ends = [
            max(map(int, read(self.bootstrap, "counts", isolation, "%o", ["-p", "0"])))
            for isolation in ("read_uncommitted", "read_committed")
        ]
        if ends[0] > ends[1]:
            return True
        instance.process.send_signal(signal.SIGCONT)
        if self.is_complete():  # on a slow machine, the backlog would otherwise grow without bound
            self.write(3000)
        return False


def count_words(bootstrap, crash_broker, **options):
    words = WordCount(bootstrap, **options)
    words.write(500)
    with tempfile.TemporaryDirectory() as state_dir, words.start("streams", state_dir) as first:
        first.wait_for("the first counts", words.is_complete)
        first.wait_for("a compacted changelog", words.is_compacted)
        words.write(2000)
        crash_broker()
        first.wait_for("the counts after the broker's crash", words.is_complete)
        words.write(3000)
        first.wait_for("an open transaction", lambda: words.pause_in_transaction(first))
    with tempfile.TemporaryDirectory() as state_dir, words.start("restored", state_dir) as second:
        words.write(500)
        second.wait_for("the counts after the restart", words.is_complete)
        restored = sum(map(int, re.findall(r"restored (\d+) records", second.output())))
    assert restored >= len(WORDS), f"{restored} records restored from the changelog"
    return f"{words.expected.total()} words, {restored} records restored"


def dump(broker, pattern, *options):
    """The output of Kafka's kafka-dump-log, which reports inconsistencies on stderr."""
    files = ",".join(map(str, sorted(Path(broker.data_dir).glob(pattern))))
    command = kafka_peer.tool_command("DumpLogSegments", "--files", files, *options)
    done = subprocess.run(command, capture_output=True, text=True, timeout=harness.WAIT_S)
    # It also reports the gaps that compaction and DeleteRecords leave.
    gaps = re.findall(r"(-?\d+) is followed by (\d+)", done.stderr)
    assert all(int(before) < int(after) for before, after in gaps), f"{pattern}: {gaps}"
    others = re.sub(r"Non-consecutive offsets in .*|.* is followed by .*", "", done.stderr).strip()
    assert (done.returncode, others) == (0, ""), f"{pattern}: {others[:500]}"
    errors = re.findall(r".*(?:isvalid: false|invalid bytes|Error at).*", done.stdout)
    assert not errors, f"{pattern}: {errors[0]}"
    return done.stdout


def check_files(broker):
    assert "endTxnMarker: COMMIT" in dump(broker, "wordcount-*/*.log", "--deep-iteration")
    assert "lastStableOffset" in dump(broker, "counts-*/*.txnindex")
    states = dump(broker, "__transaction_state-*/*.log", "--transaction-log-decoder")
    assert {*re.findall(r'"transactionStatus":"(\w+)"', states)} == STATES


@cases.tag("ci")
def test_word_count():
    with new_broker(overrides=BROKER_SETTINGS) as broker:
        harness.create_topics(broker, "lines", "counts")
        note = count_words(broker.bootstrap, lambda: harness.crash(broker))
        broker.stop()
        check_files(broker)
        return note


@cases.tag("slow")
def test_word_count_with_the_streams_protocol():
    """The broker creates the internal topics, and assigns active and standby tasks (KIP-1071)."""
    own = ["group.protocol=streams", "statestore.cache.max.bytes=0"]
    settings = {"group.streams.num.standby.replicas": 1}
    with new_broker(overrides=settings) as broker, tempfile.TemporaryDirectory() as state_dir:
        harness.create_topics(broker, "lines", "counts")
        words = WordCount(broker.bootstrap)
        words.write(500)

        def tasks():
            """(active, standby) of each member of the stable group"""
            with Client(broker.port) as client:
                (group,) = client.call("StreamsGroupDescribe", 1, groupIds=["wordcount"])["groups"]
            return group["groupState"] == "Stable" and [
                tuple(sum(len(t["partitions"]) for t in member["assignment"][r]) for r in ROLES)
                for member in group["members"]
            ]

        def is_shared():
            found = tasks() or []
            return [one[0] for one in found] == [3, 3] and sum(one[1] for one in found) == 3

        with words.start("first", f"{state_dir}/1", own) as first:
            first.wait_for("the first counts", words.is_complete)
            with words.start("second", f"{state_dir}/2", own) as second:
                second.wait_for("three active tasks each, and three standbys", is_shared)
                words.write(500)
                harness.crash(broker)
                second.wait_for("the counts of both", words.is_complete)
                first.wait_for("a stable group", is_shared)
        broker.stop()
        records = dump(broker, "__consumer_offsets-*/*.log", "--offsets-decoder")
        assert {*re.findall(r'"type":"?(\d+)', records)} >= {"17", "19", "20", "21", "22", "23"}
        return f"{words.expected.total()} words"


@cases.tag("slow")
def test_word_count_of_kafka_streams_3_4():
    with new_broker(overrides=BROKER_SETTINGS) as broker:
        harness.create_topics(broker, "lines", "counts")
        old = harness.old_java_command
        return count_words(broker.bootstrap, lambda: harness.crash(broker), java=old)


@cases.tag("slow")
def test_two_instances_restore_nothing_after_a_restart_in_either_order():
    own = ["group.protocol=streams", "statestore.cache.max.bytes=0"]
    # The first assignment waits for the second instance's JVM.
    settings = {"group.streams.initial.rebalance.delay.ms": 20000}
    with new_broker(overrides=settings) as broker, tempfile.TemporaryDirectory() as state_dir:
        harness.create_topics(broker, "lines", "counts")
        words = WordCount(broker.bootstrap)

        def member_count():
            with Client(broker.port) as client:
                (group,) = client.call("StreamsGroupDescribe", 1, groupIds=["wordcount"])["groups"]
            return len(group["members"])

        for number, order in enumerate(("ab", "ba", "ab")):
            with contextlib.ExitStack() as stack:
                instances = []
                for count, name in enumerate(order, 1):
                    instance = words.start(f"{name}{number}", f"{state_dir}/{name}", own)
                    instances.append(stack.enter_context(instance))
                    instance.wait_for("its member", lambda n=count: member_count() == n)
                words.write(500)
                instance.wait_for("the counts", words.is_complete)
                for instance in instances:
                    restored = re.findall(r"restored (\d+) records", instance.output())
                    assert not any(map(int, restored)), (order, restored)
                    instance.process.terminate()
                for instance in instances:
                    instance.process.wait(harness.WAIT_S)


@cases.tag("slow")
def test_word_count_on_three_nodes():
    if REFERENCE:
        raise cases.Skip("the reference is a single broker")
    with Cluster(3, {**BROKER_SETTINGS, "default.replication.factor": 3}) as cluster:
        cluster.create_topic("lines", 3)
        cluster.create_topic("counts", 3)

        def crash_each_node():
            for node in cluster:
                cluster.kill(node)
                cluster.start(node)
                cluster.wait_brokers(3)

        return count_words(cluster.bootstrap, crash_each_node)


@cases.tag("slow")
def test_word_count_with_two_replicas():
    """The counts go on while each node is down, after a clean stop and after kill -9."""
    if REFERENCE:
        raise cases.Skip("the reference is a single broker")
    factors = ("default", "offsets.topic", "transaction.state.log")
    settings = {f"{name}.replication.factor": 2 for name in factors}
    with (
        Cluster(3, {**BROKER_SETTINGS, **settings, "transaction.state.log.min.isr": 1}) as cluster,
        tempfile.TemporaryDirectory() as state_dir,
    ):

        def is_in_sync():
            topics = [topic for node in cluster for topic in cluster.metadata(node)["topics"]]
            parts = [part for topic in topics for part in topic["partitions"]]
            return all(len(part["isrNodes"]) == len(part["replicaNodes"]) == 2 for part in parts)

        cluster.create_topic("lines", 3, 2)
        cluster.create_topic("counts", 3, 2)
        words = WordCount(cluster.bootstrap)
        words.write(500)
        with words.start("pairs", state_dir) as streams:
            streams.wait_for("the first counts", words.is_complete)
            for fail in (cluster.stop, cluster.kill):
                for node in cluster:
                    streams.wait_for("two replicas in sync everywhere", is_in_sync)
                    words.write(3000)
                    fail(node)
                    words.bootstrap = cluster[cluster.running()[0]].bootstrap
                    streams.wait_for("the counts without a node", words.is_complete)
                    words.write(100)
                    streams.wait_for("further counts", words.is_complete)
                    cluster.start(node)
        return f"{words.expected.total()} words"


if __name__ == "__main__":
    cases.main(harness.LAYER, globals())
