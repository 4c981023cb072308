#!/usr/bin/env python3
"""A broker that reaches the active controller, but does not apply its metadata."""

import contextlib
import os
import sys
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
import log_dirs
import metrics
import tiering
from client import NONE, batch, read_batches, until, wait_log
from cluster import Cluster
from faulty import Faulty
from format_level import FORMAT_LEVEL, level_of

TAGS = {"*": "ci"}
TOPIC, NOT_CONTROLLER = 2, 41
DAY = 86400
SETTINGS = {
    "ottla.shards": 2,
    "broker.session.timeout.ms": 3000,
    "auto.leader.rebalance.enable": "false",
    "log.initial.task.delay.ms": 0,
    "log.retention.hours": 168,  # only an explicit retention follows the records' timestamps
    "log.retention.check.interval.ms": 50,
    "log.cleaner.backoff.ms": 50,
}
COMPACTED = {
    "cleanup.policy": "compact",
    "internal.segment.bytes": "100",
    "min.cleanable.dirty.ratio": "0",
}
TIERED = {key.replace("_", "."): str(value) for key, value in tiering.TIERED.items()}


@contextlib.contextmanager
def started():
    """Node 3 does not vote, and has a second directory. Its metadata directory can hang."""
    with tiering.directory() as store:
        cluster = tiering.new_cluster(3, SETTINGS | store.settings, voters=1, kind=Faulty)
        broker = cluster[3]
        broker.first, broker.second = log_dirs.spread(broker)
        with cluster:
            until("the level", lambda: level_of(cluster, 3) == FORMAT_LEVEL)
            try:
                yield cluster, broker
            finally:
                broker.heal()


def create_in_second(cluster, topic, nodes, configs=None):
    log_dirs.alter(cluster[3], topic, {0: cluster[3].second})
    cluster.create_on(topic, nodes)
    if configs:
        cluster.alter_configs(TOPIC, topic, configs)


def is_fenced(cluster):
    return 3 not in cluster.brokers(1)


def preferred_election(client, topic):
    wanted = [{"topic": topic, "partitions": [0]}]
    response = client.call("ElectLeaders", 2, timeoutMs=5000, topicPartitions=wanted)
    return response["replicaElectionResults"][0]["partitionResult"][0]["errorCode"]


def first_offset(client, topic):
    """Of a batch that is still there."""
    if tiering.list_offset(client, topic, tiering.EARLIEST)["offset"] > 0:
        return None
    batches = read_batches(client.fetch_to_end(topic, 0)["records"])
    return min((one.base_offset for one in batches if one.values), default=None)


def test_a_lagging_broker_is_fenced_and_deletes_nothing():
    topics = {"plain": {}, "compacted": COMPACTED, "tiered": TIERED}
    with started() as (cluster, broker), cluster.connect(3) as client:
        for topic, configs in topics.items():
            create_in_second(cluster, topic, [3], configs)
        create_in_second(cluster, "shared", [3, 1, 2])
        cluster.give_lead("shared", 0, 3)
        broker.fault("STALL")
        cluster.alter_configs(TOPIC, "shared", {"retention.ms": "-1"})
        until("the fencing", lambda: is_fenced(cluster))
        wait_log(cluster[1], "Broker 3 is fenced: its metadata has lagged")
        wait_log(broker, "deletes nothing until it has caught up")
        cluster.wait_leader("shared", other_than=3, nodes=[1, 2])
        assert preferred_election(client, "shared") == NOT_CONTROLLER
        assert metrics.Scrape(broker).values("ottla_ready") == [0]

        old_ms = int(time.time() - 30 * DAY) * 1000
        for topic in [*topics] * 3:
            assert client.produce(topic, 0, batch([b"x"], key=b"k", timestamp_ms=old_ms))[0] == NONE
        cluster.stop(1)
        time.sleep(1)  # many intervals of retention, compaction and tiering, without a controller
        cluster.start(1)
        cluster.wait_brokers(2, nodes=[1, 2])
        assert [first_offset(client, topic) for topic in topics] == [0, 0, 0]
        assert "Broker 3 is unfenced" not in cluster[1].log()

        broker.heal()
        cluster.wait_brokers(3)
        for topic in topics:
            until(f"a deletion in {topic}", lambda topic=topic: first_offset(client, topic) != 0)
        cluster.give_lead("shared", 0, 3)


def test_a_broker_with_a_blocked_shard_is_fenced():
    """Consecutive partition groups are on different shards. Only shard 0 has the metadata log."""
    with started() as (cluster, broker):
        for topic in ("a", "b"):
            log_dirs.alter(broker, topic, {0: broker.first})
            broker.fault("HOLD checkpoint")
            wanted = {"name": topic, "numPartitions": -1, "replicationFactor": -1}
            wanted["assignments"] = [{"partitionIndex": 0, "brokerIds": [3]}]
            with cluster.connect(1) as client:
                client.call("CreateTopics", 7, timeoutMs=30000, topics=[wanted])
            until("the blocked shard", lambda: os.path.exists(broker.trigger + ".held"))
            cluster.alter_configs(TOPIC, topic, {"retention.ms": "-1"})
            until("the fencing", lambda: is_fenced(cluster))
            broker.heal()
            cluster.wait_brokers(3)
            os.unlink(broker.trigger + ".held")
            assert cluster.produce(topic, 0, batch([b"x"])) == 0


def test_the_end_of_a_first_start_blocks_no_shard():
    """A new broker removes a mark from its directory when its replicas have caught up."""
    cluster = Cluster(3, SETTINGS, voters=1, kind=Faulty)
    broker = cluster[3]
    mark = os.path.join(broker.data_dir, ".incomplete")
    broker.fault("HOLD mark")
    with cluster:
        try:
            until("the removal", lambda: os.path.exists(broker.trigger + ".held"))
            cluster.create_on("t", [1, 2])
            until("the topic", lambda: cluster.partition(3, "t", 0))
            assert os.path.exists(mark)
        finally:
            broker.heal()
        until("the end of the first start", lambda: not os.path.exists(mark))


@cases.tag("slow")
def test_a_broker_that_lags_but_advances_is_not_fenced():
    """Its disk takes 400 ms for each write, so it is behind all the time."""
    with started() as (cluster, broker):
        create_in_second(cluster, "t", [3])
        broker.fault("DELAY 400")
        end = time.monotonic() + 9
        while time.monotonic() < end:
            cluster.alter_configs(TOPIC, "t", {"retention.ms": str(time.time_ns())})
        assert "is fenced" not in cluster[1].log() and "has not applied" not in broker.log()


if __name__ == "__main__":
    cases.main("disk", globals())
