#!/usr/bin/env python3
"""The restore of a deleted topic that its running producers have had created again."""

import collections
import contextlib
import os
import subprocess
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
import tiering
import toolchains
from client import batch, until, wait_equal
from kcat import kcat
from ottla import BINARY
from tiering import Log, ottla
from transactional import TransactionalProducer

TOPIC, PAUSE, NOT_ENOUGH_REPLICAS = 2, "ottla.restore.pause", 19
OLD = [str(number) for number in range(100)]


def names(cluster):
    found = {one["name"] for one in cluster.metadata(1)["topics"]}
    return {name for name in found if not name.startswith("__")}


def write(cluster, values, *options):
    lines = [f"{value[-1]}:{value}" for value in values]
    kcat(cluster.bootstrap, "-P", "-t", "orders", "-K:", *options, lines=lines)


def read(cluster, topic="orders"):
    """[(partition, value)] of the committed records."""
    lines = kcat(cluster.bootstrap, "-C", "-e", "-q", "-t", topic, "-f", "%p %s\n")
    return [tuple(line.split()) for line in lines]


def check_keys(records):
    """Each key is in one partition, with its values in the order in which they were written."""
    by_key = collections.defaultdict(list)
    for partition, value in records:
        by_key[value[-1]].append((partition, int(value)))
    for found in by_key.values():
        assert len({partition for partition, _ in found}) == 1
        assert list(dict.fromkeys(found)) == sorted(set(found))


@contextlib.contextmanager
def backed_up(count=1, options=(), **configs):
    with tiering.tiered(count) as (cluster, _):
        cluster.create_topic("orders", 6, **configs)
        write(cluster, OLD, *options)
        ottla(cluster, "group", "seek", "billing", "-t", "orders", "--to", 5)
        ottla(cluster, "backup", "create")
        yield cluster


def delete(cluster):
    ottla(cluster, "topic", "delete", "orders", "--yes")


def restore_beside_a_producer(count):
    import running_clients

    with backed_up(count, retention_ms=90 * 86400000) as cluster:
        offsets = ottla(cluster, "group", "describe", "billing")
        delete(cluster)
        properties = {"first": 1000, "enable_idempotence": True}
        with running_clients.Producer(cluster, "orders", **properties) as producer:
            producer.wait_more(30)
            result = ottla(cluster, "restore", "orders", "--group-offsets")
            producer.wait_more(30)
        assert result["groups"] == ["billing"] and result["appended"] >= 30 and not producer.failed
        records = read(cluster)
        assert {value for _, value in records} == {*OLD, *(one.decode() for one in producer.acked)}
        wait_equal("the topics", lambda: names(cluster), {"orders"})
        assert cluster.configs(TOPIC, "orders", ["retention.ms", PAUSE]) == {
            "retention.ms": str(90 * 86400000)
        }
        after = ottla(cluster, "group", "describe", "billing")
        assert committed(after) == committed(offsets)


def committed(described):
    return [(one["partition"], one["committed"]) for one in described["partitions"]]


def test_a_producer_runs_on_one_broker():
    restore_beside_a_producer(1)


def test_a_producer_runs_on_three_brokers():
    restore_beside_a_producer(3)


def test_keys_return_to_their_partitions():
    for partitioner in ("murmur2_random", "consistent_random", "fnv1a_random"):
        options = ("-X", f"partitioner={partitioner}")
        with backed_up(options=options) as cluster:
            delete(cluster)
            write(cluster, [str(number) for number in range(100, 150)], *options)
            ottla(cluster, "restore", "orders")
            write(cluster, [str(number) for number in range(150, 200)], *options)
            assert len(read(cluster)) == 200
            check_keys(read(cluster))


def test_an_interrupted_restore_waits_for_a_transaction_and_is_repeated():
    with backed_up() as cluster, cluster.connect(1) as client:
        delete(cluster)
        write(cluster, ["100"])
        producer = TransactionalProducer(client, "t")
        for value, commits in ((b"101", False), (b"102", None)):
            until("the partition", lambda: producer.add("orders", 0) == 0)
            producer.write("orders", 0, [value], key=value[-1:])
            if commits is not None:
                producer.end(commits)
        with subprocess.Popen([BINARY, "restore", "orders", "-b", cluster.bootstrap]) as command:
            until("the copy", lambda: len(names(cluster)) == 2)
            assert client.produce("orders", 0, batch([b"103"]))[0] == NOT_ENOUGH_REPLICAS
            command.kill()
        producer.end(True)
        assert ottla(cluster, "restore", "orders")["appended"] == 2
        assert sorted(value for _, value in read(cluster)) == sorted([*OLD, "100", "102"])
        wait_equal("the topics", lambda: names(cluster), {"orders"})


def test_of_two_commands_one_restores():
    with backed_up() as cluster, cluster.connect(1) as client:
        delete(cluster)
        write(cluster, ["100"])
        producer = TransactionalProducer(client, "t")
        until("the partition", lambda: producer.add("orders", 0) == 0)
        producer.write("orders", 0, [b"101"], key=b"1")
        words = [BINARY, "restore", "orders", "-b", cluster.bootstrap]
        with subprocess.Popen(words) as first:
            until("the first copy", lambda: len(names(cluster)) == 2)
            with subprocess.Popen(words) as second:
                until("the second copy", lambda: len(names(cluster)) == 3)
                producer.end(True)
        assert (first.returncode, second.returncode) == (1, 0)
        write(cluster, ["102"])
        assert sorted(value for _, value in read(cluster)) == sorted([*OLD, "100", "101", "102"])


def test_a_restore_that_has_replaced_the_topic_is_finished_later():
    with backed_up() as cluster:
        delete(cluster)
        write(cluster, ["100", "101"])
        store = cluster[1].overrides["ottla.remote.url"].removeprefix("file://")
        segment = tiering.Directory(store).files("orders")[0]
        content = segment.read_bytes()
        segment.write_bytes(content[:-1] + bytes([content[-1] ^ 1]))
        assert "Run it again" in ottla(cluster, "restore", "orders", status=1)
        segment.write_bytes(content)
        until("the object", lambda: not ottla(cluster, "backup", "status")["restores"])
        assert ottla(cluster, "restore", "orders")["appended"] == 2
        write(cluster, ["102"])
        assert len(read(cluster)) == 103
        check_keys(read(cluster))


def test_records_that_the_restored_topic_rejects_stay():
    with backed_up(cleanup_policy="compact") as cluster:
        delete(cluster)
        write(cluster, ["100"])
        cluster.produce("orders", 0, batch([b"101"]))  # without a key
        refusal = ottla(cluster, "restore", "orders", status=1)
        (copy,) = names(cluster) - {"orders"}
        assert copy in refusal and [value for _, value in read(cluster, copy)] == ["100", "101"]
        write(cluster, ["102"])
        assert {value for _, value in read(cluster)} == {*OLD, "100", "102"}


def test_other_topics_are_not_replaced():
    with backed_up() as cluster:
        kcat(cluster.bootstrap, "-P", "-t", "other", lines=["kept"])
        ottla(cluster, "backup", "create")
        assert "exists" in ottla(cluster, "restore", "other", status=1)
        assert "exists" in ottla(cluster, "restore", "orders", "--as", "other", status=1)
        delete(cluster)
        cluster.create_topic("orders")
        assert "exists" in ottla(cluster, "restore", "orders", status=1)
        delete(cluster)
        write(cluster, ["100"])
        ottla(cluster, "restore", "orders", "--dry-run")
        cluster.alter_configs(TOPIC, "orders", {"ottla.deletion.protection.enable": "true"})
        assert "protection" in ottla(cluster, "restore", "orders", status=1)
        write(cluster, ["101"])
        assert Log(cluster, "orders").offset() == 2 and names(cluster) == {"orders", "other"}


if __name__ == "__main__":
    toolchains.enter_venv("cluster")
    cases.main("cluster", globals())
