#!/usr/bin/env python3
"""Stock clients, kills and a rolling restart on an old cluster, beside long copies and removals."""

import contextlib
import os
import subprocess
import sys
from pathlib import Path

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import aging

import bulk
import cases
import metrics
from client import NONE, batch, until, wait_for
from kcat import kcat

PARTITIONS, COPIES, SETTLE_S = 6, 48, 120


class Application(contextlib.ExitStack):
    """An idempotent producer that runs throughout, and a consumer group that resumes each time."""

    def __init__(self, cluster):
        super().__init__()
        self.cluster, self.count = cluster, 0
        cluster.create_topic("orders", PARTITIONS)
        command = ["kcat", "-b", cluster.bootstrap, "-P", "-E", "-t", "orders", "-K:"]
        command += ["-X", "enable.idempotence=true"]
        self.producer = subprocess.Popen(command, stdin=subprocess.PIPE, stderr=subprocess.DEVNULL)
        self.callback(self.producer.wait)
        self.callback(self.producer.kill)

    def check(self):
        """Writes some records, and reads exactly those. Their size fills kcat's input buffer."""
        numbers = range(self.count, self.count + 60)
        self.count += len(numbers)
        lines = b"".join(b"%07d:%01015d\n" % (one, one) for one in numbers)
        self.producer.stdin.write(lines)
        self.producer.stdin.flush()
        bootstrap = ",".join(self.cluster[node].bootstrap for node in self.cluster.running())
        options = ("-X", "auto.offset.reset=earliest", "-c", str(len(numbers)))
        read = kcat(bootstrap, *options, "-G", "billing", "orders")
        assert sorted(map(int, read)) == list(numbers)


def wait_in_sync(cluster, topic):
    def is_in_sync():
        with cluster.connect() as client:
            response = client.call("Metadata", 4, topics=[{"name": topic}])
        partitions = response["topics"][0]["partitions"]
        return partitions and all(len(one["isrNodes"]) == 3 for one in partitions)

    wait_for(f"three replicas of {topic} in sync", is_in_sync, SETTLE_S, 0.2)


def settle(cluster):
    for topic in ("orders", "__consumer_offsets", "past"):
        wait_in_sync(cluster, topic)


def longest_turn(cluster):
    name = "ottla_longest_job_cpu_seconds"
    scrapes = (metrics.Scrape(cluster[node]) for node in cluster.running())
    turns = [turn for scrape in scrapes for turn in scrape.select(name, thread="shard")]
    labels, seconds = max(turns, key=lambda turn: turn[1], default=({"work": "unknown"}, 0))
    return f"{seconds * 1000:.0f} ms for {labels['work']}"


def start_long_work(cluster):
    cluster.create_on("copies", *[[1]] * COPIES)
    data = batch([bytes(50_000)])
    for number in range(COPIES):
        bulk.write_all(cluster, "copies", number, [data] * 30)
    bulk.start_throttled_copies(cluster, "copies", COPIES, [1, 2], 1000)
    cluster.alter_configs(2, "tiered", {"retention.ms": str(aging.HOUR_MS)})
    doomed = ["segments", *aging.UNUSED_TOPICS]
    with cluster.connect() as client:
        assert set(client.delete_topics(doomed).values()) == {NONE}


def wait_long_work(cluster, store):
    wait_for("the remote expiry", lambda: len(store.files()) <= 1, SETTLE_S, 1)
    folders = [Path(cluster[node].data_dir) for node in cluster]
    wait_for(
        "the removals", lambda: not any(any(one.glob("*-delete")) for one in folders), SETTLE_S, 1
    )


def offset_of(cluster, group):
    def fetch():
        (node,) = bulk.coordinators(cluster, [group])
        with cluster.connect(node) as client:
            found = client.committed(group, [("segments", 0)])["segments", 0]
        return found[1] == NONE and found

    return until(f"the offset of {group}", fetch)[0]


def through(interrupt):
    with aging.aged_cluster() as (cluster, store), Application(cluster) as application:
        settle(cluster)
        application.check()
        assert offset_of(cluster, aging.GROUPS[-1]) == 1
        start_long_work(cluster)
        application.check()
        assert offset_of(cluster, aging.GROUPS[-1]) == -1
        print("the longest turn so far:", longest_turn(cluster))
        for node in (2, 3, 1):
            interrupt(cluster, node)
            application.check()
            cluster.start(node)
            settle(cluster)
            application.check()
        wait_long_work(cluster, store)
        assert aging.end_offsets(cluster, "past", aging.PRODUCER_PARTITIONS) >= aging.PRODUCERS
        print("the longest turn since the restarts:", longest_turn(cluster))


def test_a_rolling_restart():
    through(lambda cluster, node: cluster.stop(node))


def test_each_broker_is_killed():
    through(lambda cluster, node: cluster.kill(node))


if __name__ == "__main__":
    cases.main("aged", globals())
