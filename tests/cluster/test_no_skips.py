#!/usr/bin/env python3
"""By default a group skips nothing when its topic grows or is restored, or after a long pause."""

import contextlib
import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import bulk
import cases
import group_members
import tiering
import toolchains
from client import NONE, batch, by_partition, error_codes, until, wait_equal, wait_log
from cluster import Cluster
from faulty import HeldClock
from tiering import ottla

DAY_MS, MIB, LOADING = 86400000, 1 << 20, 14
KAFKAS_RETENTION = {"offsets.retention.minutes": 10080}
KAFKAS_START = {"ottla.group.read.added.partitions": "false"}
PROMPT = {"offsets.retention.check.interval.ms": 200, "group.initial.rebalance.delay.ms": 0}


def at_coordinator(cluster, group, call):
    """Repeats the call until its response has no error."""

    def attempt():
        (node,) = bulk.coordinators(cluster, [group])
        if node not in cluster.running():
            return None
        with cluster.connect(node) as client:
            response = call(client)
        return not any(error_codes(response)) and response

    return until(f"the coordinator of {group}", attempt)


def offsets(cluster, group, partitions=None, topic="t"):
    """{partition: offset}; of all that the group has, unless `partitions` names some."""
    topics = partitions and [{"name": topic, "partitionIndexes": list(partitions)}]
    response = at_coordinator(
        cluster, group, lambda client: client.call("OffsetFetch", 7, groupId=group, topics=topics)
    )
    found = by_partition(response["topics"], "committedOffset")
    return {partition: offset for (name, partition), offset in found.items() if name == topic}


def commit(cluster, group, places, topic="t", metadata=""):
    parts = [
        {"partitionIndex": partition, "committedOffset": offset, "committedMetadata": metadata}
        for partition, offset in places.items()
    ]
    fields = {"groupId": group, "topics": [{"name": topic, "partitions": parts}]}
    at_coordinator(cluster, group, lambda client: client.call("OffsetCommit", 8, **fields))


def grow(cluster, count):
    ottla(cluster, "topic", "alter", "t", "-p", count)
    cluster.wait_led("t", count)


def write(cluster, partition, values, topic="t"):
    cluster.produce(topic, partition, batch([b"%d" % value for value in values]))


@contextlib.contextmanager
def consumer(cluster, group, **properties):
    """A stock consumer with `latest`. Yields read(condition), which returns its values so far."""
    import confluent_kafka as kafka

    settings = {"bootstrap.servers": cluster.bootstrap, "group.id": group, "log_level": 0}
    settings |= {key.replace("_", "."): value for key, value in properties.items()}
    client = kafka.Consumer(settings | {"enable.partition.eof": True})
    values, ends = [], set()

    def read(condition):
        def holds():
            for one in client.consume(500, 0.1):
                if one.error() is None:
                    values.append(int(one.value()))
                elif one.error().code() == kafka.KafkaError._PARTITION_EOF:
                    ends.add(one.partition())
            return condition(values, ends)

        until(f"the records of {group}", holds)
        return values

    client.subscribe(["t"])
    try:
        yield read
    finally:
        client.close()


def read_added_partitions(count, protocol, has_committed):
    """The consumer does not poll while the topic grows, so it learns of that after the writes."""
    with Cluster(count, PROMPT | {"group.consumer.heartbeat.interval.ms": 5000}) as cluster:
        cluster.create_topic("t", 2)
        write(cluster, 0, [-1])
        if has_committed:
            commit(cluster, "g", {0: 1})
        properties = {"group_protocol": protocol, "topic_metadata_refresh_interval_ms": 4000}
        with consumer(cluster, "g", **properties) as read:
            read(lambda _, ends: ends == {0, 1})
            grow(cluster, 4)
            write(cluster, 2, range(10))
            write(cluster, 3, range(10, 20))
            assert sorted(read(lambda _, ends: len(ends) == 4)) == list(range(20))
        with consumer(cluster, "newcomer", **properties) as read:
            assert read(lambda _, ends: len(ends) == 4) == []


def test_a_classic_group_reads_added_partitions():
    read_added_partitions(1, "classic", True)


def test_a_classic_group_without_a_commit_reads_added_partitions():
    read_added_partitions(3, "classic", False)


def test_a_consumer_group_without_a_commit_reads_added_partitions():
    read_added_partitions(1, "consumer", False)


def test_a_streams_group_without_a_commit_starts_added_partitions_at_0():
    with Cluster(1, group_members.SETTINGS) as cluster, cluster.connect() as client:
        cluster.create_topic("t", 1)
        group_members.wait_coordinator(client)
        member = group_members.StreamsMember(
            client, [{"subtopologyId": "0", "sourceTopics": ["t"]}]
        )
        until("its task", member.beat)
        grow(cluster, 3)
        assert offsets(cluster, "g", range(3)) == {0: -1, 1: 0, 2: 0}


def test_later_commits_and_restarts_keep_the_start_of_added_partitions():
    with Cluster(3) as cluster:
        cluster.create_topic("t", 2)
        commit(cluster, "g", {0: 1})
        grow(cluster, 5)
        commit(cluster, "g", {0: 2, 3: 7})
        commit(cluster, "newcomer", {0: 1})
        for node in cluster:
            cluster.restart(node)
            assert offsets(cluster, "g") == {0: 2, 2: 0, 3: 7, 4: 0}
        assert offsets(cluster, "g", range(6)) == {0: 2, 1: -1, 2: 0, 3: 7, 4: 0, 5: -1}
        assert offsets(cluster, "newcomer") == {0: 1}


def test_a_recreated_topic_is_new_to_its_groups():
    with Cluster(1) as cluster:
        cluster.create_topic("t", 1)
        commit(cluster, "g", {0: 1})
        ottla(cluster, "topic", "delete", "t", "--yes")
        cluster.create_topic("t", 3)
        assert offsets(cluster, "g", range(3)) == {0: -1, 1: -1, 2: -1}
        commit(cluster, "g", {0: 1})
        assert offsets(cluster, "g", range(3)) == {0: 1, 1: -1, 2: -1}


def test_a_key_leaves_added_partitions_to_the_reset_policy():
    with Cluster(1, KAFKAS_START) as cluster:
        cluster.create_topic("t", 1)
        commit(cluster, "g", {0: 1})
        grow(cluster, 2)
        assert offsets(cluster, "g", range(2)) == {0: 1, 1: -1}


@contextlib.contextmanager
def with_idle_groups(count, settings=None):
    """`behind` has unread records in partition 1, `done` has none, and those of `lost` are gone."""
    clock = HeldClock()
    settings = PROMPT | {"offsets.topic.num.partitions": 1} | (settings or {})
    with Cluster(count, settings, env=clock.env) as cluster:
        cluster.create_topic("t", 2, retention_ms=-1)
        for partition in range(2):
            write(cluster, partition, range(10))
        with cluster.connect(cluster.wait_leader("t", 1)) as client:
            assert client.delete_records("t", 1, 3) == (3, NONE)
        for group, offset in ("behind", 5), ("done", 10), ("lost", 2):
            commit(cluster, group, {0: 10, 1: offset})
        yield cluster, clock


def wait_expiry(cluster, *groups):
    for group in groups:
        wait_equal(f"the expiry of {group}", lambda group=group: offsets(cluster, group), {})


def test_offsets_stay_for_90_days_while_their_records_are_unread():
    with with_idle_groups(3) as (cluster, clock):
        clock.set_wall(89 * DAY_MS)
        wait_expiry(cluster, "done", "lost")
        assert offsets(cluster, "behind") == {0: 10, 1: 5}
        with consumer(cluster, "behind", enable_auto_commit=False) as read:
            assert read(lambda _, ends: len(ends) == 2) == list(range(5, 10))
        clock.set_wall(180 * DAY_MS)
        wait_expiry(cluster, "behind")


def test_a_retention_that_is_set_holds_for_unread_records_too():
    with with_idle_groups(1, KAFKAS_RETENTION) as (cluster, clock):
        clock.set_wall(8 * DAY_MS)
        wait_expiry(cluster, "done", "lost", "behind")


def test_an_offset_stays_while_its_partition_has_no_leader():
    with with_idle_groups(3) as (cluster, clock):
        away = next(n for n in cluster if n != cluster.wait_leader("__consumer_offsets"))
        cluster.create_on("sole", [away])
        commit(cluster, "waiting", {0: 0}, "sole")
        cluster.stop(away)
        clock.set_wall(8 * DAY_MS)
        wait_expiry(cluster, "done")
        assert offsets(cluster, "waiting", topic="sole") == {0: 0}
        cluster.start(away)
        wait_equal("its expiry", lambda: offsets(cluster, "waiting", topic="sole"), {})


def count_kept(cluster, groups):
    with cluster.connect() as client:
        return sum(client.committed(group, [("t", 1)])["t", 1] == (5, NONE) for group in groups)


def test_old_offsets_are_evicted_for_new_groups():
    with with_idle_groups(1, {"ottla.memory.bytes": 32 * MIB}) as (cluster, clock):
        offset = {"partitionIndex": 1, "committedOffset": 5, "committedMetadata": "m" * 4000}
        topics = [{"name": "t", "partitions": [offset]}]
        with cluster.connect() as client:
            old = []
            for group in map("old-{}".format, range(5000)):
                response = client.call("OffsetCommit", 8, groupId=group, topics=topics)
                if LOADING in error_codes(response):
                    break
                old.append(group)
        assert len(old) < 5000, "the memory for groups is full"
        clock.set_wall(8 * DAY_MS)
        wait_expiry(cluster, "done")
        assert count_kept(cluster, old) == len(old)
        for number in range(50):
            commit(cluster, f"new-{number}", {1: 5}, metadata="m" * 4000)
        wait_log(cluster[1], "Evicting offset 5 of the idle group old-")
        assert len(old) / 2 < count_kept(cluster, old) < len(old), "it evicts only what it must"
        assert count_kept(cluster, [f"new-{number}" for number in range(50)]) == 50


@contextlib.contextmanager
def backed_up(count=1):
    """Group g had read 4 of 10 records at the backup."""
    with tiering.tiered(count, PROMPT) as (cluster, _):
        cluster.create_topic("t")
        write(cluster, 0, range(10))
        commit(cluster, "g", {0: 4})
        ottla(cluster, "backup", "create")
        yield cluster


def test_a_restore_brings_back_the_offsets():
    with backed_up() as cluster:
        ottla(cluster, "topic", "delete", "t", "--yes")
        assert ottla(cluster, "restore", "t", "--as", "copy")["groups"] == []
        assert ottla(cluster, "restore", "t", "--no-group-offsets")["groups"] == []
        assert offsets(cluster, "g") == offsets(cluster, "g", topic="copy") == {}
        ottla(cluster, "topic", "delete", "t", "--yes")
        assert ottla(cluster, "restore", "t")["groups"] == ["g"]
        assert offsets(cluster, "g") == {0: 4}


def test_a_restore_sets_back_a_running_consumer():
    with backed_up(3) as cluster:
        properties = {"enable_auto_commit": False, "topic_metadata_refresh_interval_ms": 500}
        with consumer(cluster, "g", **properties) as read:
            read(lambda values, _: len(values) == 6)
            ottla(cluster, "topic", "delete", "t", "--yes")
            assert ottla(cluster, "restore", "t")["groups"] == ["g"]
            assert read(lambda values, _: len(values) >= 12)[6:12] == list(range(4, 10))


if __name__ == "__main__":
    toolchains.enter_venv("cluster")
    cases.main("cluster", globals())
