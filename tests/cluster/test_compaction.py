#!/usr/bin/env python3
"""Log compaction on real nodes: stock clients, kill -9, catch-up, reassignment and the settings."""

import contextlib
import glob
import json
import os
import random
import re
import shutil
import subprocess
import sys
import time

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(HERE, "..", "lib"))

import cases
import kafka_peer
import metrics
import toolchains
import steering
import wire
from client import NONE, until, wait_for
from cluster import Cluster

TOPIC_RESOURCE, BROKER_RESOURCE = 2, 4
EAGER = {
    "cleanup_policy": "compact",
    "internal_segment_bytes": 8000,
    "min_cleanable_dirty_ratio": 0.01,
    "segment_ms": 300,
    "delete_retention_ms": 0,
}


@contextlib.contextmanager
def started(count, **settings):
    shared = {"log.cleaner.backoff.ms": 100, "auto.leader.rebalance.enable": "false", **settings}
    each = {node: metrics.listener() for node in range(1, count + 1)}
    with Cluster(count, shared, each) as cluster:
        yield cluster


def metric(cluster, node, name):
    return metrics.Scrape(cluster[node]).total(name)


def write(cluster, pairs, time_ms=None):
    """One batch of (key, value)."""
    body = b"".join(wire.record(i, value, key, 0, ()) for i, (key, value) in enumerate(pairs))
    cluster.produce("t", 0, wire.seal(body, [time_ms or int(time.time() * 1000)], len(pairs)))


def records_on(cluster, node):
    """[(key, value)] of the node's own replica; None if it cannot be read now."""
    offset, end, found = 0, 1, []
    with cluster.connect(node) as client:
        while offset < end:
            part = client.fetch_partition("t", 0, offset, max_bytes=1 << 20)
            if part["errorCode"] != NONE:
                return None
            end, batches = part["highWatermark"], wire.read_batches(part["records"])
            assert batches or offset == end, f"no batch at {offset}, below the end {end}"
            for batch in batches:
                assert batch["crc_ok"]
                found += [(r["key"], r["value"]) for r in batch["records"] if r["offset"] >= offset]
                offset = batch["base_offset"] + batch["last_delta"] + 1
    return found


def wait_records(cluster, nodes, expected):
    """Until each of the replicas has exactly these records."""
    for node in nodes:
        try:
            wait_for("the records", lambda n=node: sorted_records(cluster, n) == expected, 40, 0.1)
        except AssertionError:
            found = sorted_records(cluster, node) or {}
            raise AssertionError(f"node {node} differs in {set(found) ^ set(expected)}") from None


def sorted_records(cluster, node):
    found = records_on(cluster, node)
    return None if found is None else sorted(found, key=lambda pair: [x or b"" for x in pair])


class Table:
    """Writes random values and tombstones, and knows the live records."""

    def __init__(self, cluster):
        self.cluster, self.random, self.live = cluster, random.Random(7), {}

    def write(self, pairs):
        write(self.cluster, pairs)
        self.live.update(pairs)
        self.newest = pairs[-1]

    def churn(self, batches):
        for _ in range(batches):
            self.write(
                [
                    (b"k%d" % self.random.randrange(300), self.random.choice(self.values()))
                    for _ in range(20)
                ]
            )

    def values(self):
        return [None, self.random.randbytes(40), self.random.randbytes(10)]

    def expected(self):
        live = [pair for pair in self.live.items() if pair[1] is not None or pair == self.newest]
        return sorted(live)


def run_clients(cluster, action):
    script = os.path.join(HERE, "compaction_clients.py")
    command = [toolchains.python(), "-B", script, cluster.bootstrap, "t", action]
    done = subprocess.run(command, capture_output=True, text=True, timeout=120)
    assert done.returncode == 0, done.stderr[-2000:]
    return done.stdout


def assert_kafka_finds_it_sound(broker):
    folder = os.path.join(broker.data_dir, "t-0")
    logs = [path for path in sorted(glob.glob(folder + "/*.log")) if os.path.getsize(path)]
    indexes = [path for path in glob.glob(folder + "/*index") if os.path.getsize(path)]
    command = kafka_peer.tool_command(
        "DumpLogSegments", "--deep-iteration", "--files", ",".join(logs + indexes)
    )
    done = subprocess.run(command, capture_output=True, text=True, timeout=120)
    output = done.stdout + done.stderr
    assert done.returncode == 0 and "isvalid: true" in output, output[-2000:]
    assert not re.search("isvalid: false|ismatch|out of order|Exception", output), output[-2000:]
    return output


def test_survivors_are_unchanged_for_stock_clients():
    internal = {"transaction.state.log.num.partitions": 1, "offsets.topic.num.partitions": 1}
    with started(1, **internal) as cluster:
        cluster.create_topic("t", **{**EAGER, "cleanup_policy": "delete"})
        run_clients(cluster, "write")
        before, _ = json.loads(run_clients(cluster, "read"))
        latest = {record[2]: record for record in before}.values()
        expected = sorted(record for record in latest if record[3] is not None)
        assert len(before) == 4010 and len(expected) < 56
        cluster.alter_configs(TOPIC_RESOURCE, "t", {"cleanup.policy": "compact"})
        folder = os.path.join(cluster[1].data_dir, "t-0")
        wait_for("aborted data is gone", lambda: not glob.glob(folder + "/*.txnindex"))
        wait_for(
            "both clients read only the latest values",
            lambda: json.loads(run_clients(cluster, "read")) == [expected, expected],
            40,
        )


@cases.tag("slow")
def test_kafka_finds_compacted_logs_sound():
    with started(1) as cluster:
        cluster.create_topic("t", **{**EAGER, "cleanup_policy": "delete"}, index_interval_bytes=100)
        run_clients(cluster, "write")
        cluster.stop(1)
        assert "lastStableOffset" in assert_kafka_finds_it_sound(cluster[1])
        cluster.start(1)
        cluster.alter_configs(TOPIC_RESOURCE, "t", {"cleanup.policy": "compact"})
        wait_for("two passes", lambda: metric(cluster, 1, "ottla_cleaner_cleanings_total") >= 2)
        cluster.stop(1)
        assert len(re.findall(r"^\| offset", assert_kafka_finds_it_sound(cluster[1]), re.M)) < 200


def test_a_deleted_key_stays_deleted_on_a_replica_that_was_away():
    with started(3) as cluster:
        cluster.create_topic("t", **EAGER)
        table = Table(cluster)
        table.write([(b"doomed", b"old")])
        table.churn(10)
        wait_records(cluster, cluster, table.expected())
        cluster.kill(3)
        table.write([(b"doomed", None)])
        table.churn(30)
        for node in (1, 2):  # forgets the Raft log, so that node 3 has to copy the compacted log
            cluster.restart(node)
        leader = cluster.wait_leader("t")
        waiting = "ottla_cleaner_purge_waiting_partitions"
        wait_for("tombstones wait for node 3", lambda: metric(cluster, leader, waiting) == 1)
        wait_for("the value goes", lambda: (b"doomed", b"old") not in records_on(cluster, leader))
        assert (b"doomed", None) in records_on(cluster, leader)
        cluster.start(3)
        wait_records(cluster, cluster, table.expected())
        assert "Finished the catch-up of t-0" in cluster[3].log_tail(1000)
        assert "Discarding" not in cluster[3].log_tail(1000)


def test_a_tombstone_stays_until_every_follower_has_compacted():
    shared = {"log.cleaner.backoff.ms": 100, "auto.leader.rebalance.enable": "false"}
    with Cluster(3, shared, {3: {"log.cleaner.enable": "false"}}) as cluster:
        cluster.create_topic("t", 1, 3, **EAGER)
        cluster.give_lead("t", 0, 1)
        write(cluster, [(b"deleted", b"value")])
        write(cluster, [(b"deleted", None)])
        for number in range(8):  # each round waits for a cleaning on the leader
            for value in (b"old%d" % number, b"new%d" % number):
                write(cluster, [(b"filler", value * 1250)])
            replaced = (b"filler", b"old%d" % number * 1250)

            def is_cleaned(replaced=replaced):
                write(cluster, [(b"filler", b"x" * 5000)])
                return replaced not in (records_on(cluster, 1) or [replaced])

            wait_for("a cleaning", is_cleaned, 40, 0.2)
        assert (b"deleted", b"value") in records_on(cluster, 3)
        assert (b"deleted", None) in records_on(cluster, 1)


def test_a_replica_that_missed_a_purge_is_copied_again():
    with started(3) as cluster:
        cluster.create_topic("t", **EAGER)
        table = Table(cluster)
        table.write([(b"doomed", b"old")])
        wait_records(cluster, cluster, table.expected())
        cluster.restart(3)  # leaves a checkpoint
        cluster.kill(3)
        cluster.wait_leader("t")
        until("the reassignment", lambda: cluster.reassign("t", [1, 2]) == NONE)
        table.write([(b"doomed", None)])
        table.churn(10)
        wait_records(cluster, (1, 2), table.expected())
        # One catch-up must bring both reassignments: after only the first, node 3 deletes its log.
        until("the reassignment", lambda: cluster.reassign("t", [1, 2, 3]) == NONE)
        for node in (1, 2):
            cluster.restart(node)
        cluster.start(3)
        wait_records(cluster, cluster, table.expected())
        assert "Discarding the local replica" in cluster[3].log_tail(1000)


def test_new_replicas_copy_a_compacted_log():
    with started(4) as cluster:
        cluster.create_on("t", [1, 2, 3])
        settings = {key.replace("_", "."): str(value) for key, value in EAGER.items()}
        cluster.alter_configs(TOPIC_RESOURCE, "t", settings)
        table = Table(cluster)
        table.churn(60)
        wait_records(cluster, (1, 2, 3), table.expected())
        until("the reassignment", lambda: cluster.reassign("t", [4, 2, 3]) == NONE)
        table.churn(20)
        wait_records(cluster, (4, 2, 3), table.expected())
        cluster.kill(2)
        shutil.rmtree(cluster[2].data_dir)
        table.churn(20)
        cluster.start(2)
        wait_records(cluster, (4, 2, 3), table.expected())
        cluster.restart(2)
        cluster.give_lead("t", 0, 2)
        with cluster.connect(2) as client:
            assert client.list_offset("t", 0, -2)[2] == 0, "compaction keeps the log start"


@cases.tag("slow")
def test_kills_during_cleanings_lose_nothing():
    with started(3, **{"log.cleaner.io.buffer.size": 4096}) as cluster:
        cluster.create_topic("t", **EAGER)
        table = Table(cluster)
        for turn in range(9):
            table.churn(40)
            cluster.kill(1 + turn % 3)
            table.churn(10)
            cluster.start(1 + turn % 3)
        wait_records(cluster, cluster, table.expected())
        for node in cluster:
            cluster.stop(node)
            assert_kafka_finds_it_sound(cluster[node])


def test_tombstones_stay_for_delete_retention_ms():
    with started(1) as cluster:
        cluster.create_topic("t", **{**EAGER, "delete_retention_ms": 3600000})
        write(cluster, [(b"a", b"1"), (b"b", b"1"), (b"a", None)])
        wait_records(cluster, [1], [(b"a", None), (b"b", b"1")])
        cluster.restart(1)
        write(cluster, [(b"b", b"2")])
        wait_records(cluster, [1], [(b"a", None), (b"b", b"2")])
        cluster.alter_configs(TOPIC_RESOURCE, "t", {"delete.retention.ms": "1"})
        wait_records(cluster, [1], [(b"b", b"2")])


def test_tombstones_wait_for_the_retention_groups():
    def after_a_cleaning():
        """Returns the tombstones, once the cleaner has removed a value that is written now."""
        value = os.urandom(2000).hex().encode()
        write(cluster, [(b"filler", value)])

        def cleaned():
            write(cluster, [(b"filler", b"x" * 4000)])
            found = records_on(cluster, 2)
            return found and (b"filler", value) not in found and found

        return [key for key, one in wait_for("a cleaning", cleaned, 60, 0.1) if one is None]

    def is_purged():
        with cluster.connect(cluster.wait_leader("t")) as client:
            steering.commit(cluster, "g", client.list_offset("t", 0)[2])
        return not after_a_cleaning()

    checks = {"log.retention.check.interval.ms": 50, "log.initial.task.delay.ms": 0}
    with started(3, **checks, **{"offsets.topic.num.partitions": 1}) as cluster:
        cluster.create_topic("t", 1, 3, **EAGER, ottla_retention_groups="g")
        with cluster.connect(1) as client:
            client.wait_coordinator("g")
        write(cluster, [(b"a", b"v"), (b"a", None)])
        for offset in (0, 1):
            steering.commit(cluster, "g", offset)
            assert [after_a_cleaning() for _ in range(3)] == [[b"a"]] * 3
        wait_for("the purge", is_purged, 60)


def test_an_idle_log_keeps_its_newest_record():
    """A client's position passes only records, and must reach the high watermark."""
    with started(3) as cluster:
        cluster.create_topic("t", **{**EAGER, "cleanup_policy": "delete"})
        write(cluster, [(b"a", b"1"), (b"a", b"2"), (None, b"no key")])
        cluster.alter_configs(TOPIC_RESOURCE, "t", {"cleanup.policy": "compact"})
        wait_records(cluster, cluster, [(None, b"no key"), (b"a", b"2")])
        write(cluster, [(b"b", b"1"), (b"c", b"1"), (b"a", None), (b"b", None)])
        wait_records(cluster, cluster, [(b"b", None), (b"c", b"1")])
        for node in cluster:
            assert metric(cluster, node, "ottla_cleaner_purge_waiting_partitions") == 0
        write(cluster, [(b"d", b"1")])
        wait_records(cluster, cluster, [(b"c", b"1"), (b"d", b"1")])


def test_the_cleaner_follows_dynamic_settings():
    with started(1, **{"log.cleaner.threads": 0}) as cluster:
        cluster.create_topic("t", **EAGER)
        table = Table(cluster)
        table.churn(50)
        assert len(records_on(cluster, 1)) == 1000
        limits = {"log.cleaner.threads": "1", "log.cleaner.dedupe.buffer.size": "1"}
        cluster.alter_configs(BROKER_RESOURCE, "", limits)
        wait_records(cluster, [1], table.expected())
        assert metric(cluster, 1, "ottla_cleaner_read_bytes_total") > 20000
        assert metric(cluster, 1, "ottla_cleaner_failures_total") == 0


def test_a_corrupt_batch_stops_the_cleaner_of_its_log_only():
    with started(1) as cluster:
        cluster.create_topic("t", **{**EAGER, "cleanup_policy": "delete"})
        Table(cluster).churn(30)
        cluster.stop(1)
        with open(os.path.join(cluster[1].data_dir, "t-0", f"{0:020}.log"), "r+b") as segment:
            segment.seek(100)
            segment.write(b"rot")
        cluster.start(1)
        cluster.alter_configs(TOPIC_RESOURCE, "t", {"cleanup.policy": "compact"})
        uncleanable = "kafka_log_logcleanermanager_uncleanable_partitions_count"
        wait_for("the failure is counted", lambda: metric(cluster, 1, uncleanable) == 1)
        assert cluster[1].log_tail(1000).count("Cannot compact the log of t-0") == 1
        write(cluster, [(b"still", b"writable")])
        cluster.create_topic("other", **EAGER)
        cluster.produce("other", 0, wire.batch([b"1", b"2"], key=b"k"))
        wait_for("a cleaning", lambda: metric(cluster, 1, "ottla_cleaner_cleanings_total") > 0)


@cases.tag("slow")
def test_consumer_offsets_stay_small_with_default_settings():
    def size():
        logs = glob.glob(os.path.join(cluster[1].data_dir, "__consumer_offsets-0", "*.log"))
        with contextlib.suppress(FileNotFoundError):
            return sum(map(os.path.getsize, logs))
        return 0

    parts = [("t", number) for number in range(200)]
    with Cluster(1, {"offsets.topic.num.partitions": 1}) as cluster:
        cluster.create_topic("t", len(parts))
        with cluster.connect() as client:
            client.wait_coordinator("g")
            client.wait_commit("g", {parts[0]: 0})
            for offset in range(800):  # 7 MB
                client.commit("g", dict.fromkeys(parts, offset))
        wait_for("a small log", lambda: 0 < size() < 2 << 20, 10)
        cluster.kill(1)
        cluster.start(1)
        with cluster.connect() as client:
            wait_for(
                "the offsets", lambda: set(client.committed("g", parts).values()) == {(799, NONE)}
            )


if __name__ == "__main__":
    cases.main("cluster", globals())
