#!/usr/bin/env python3
"""A value that its log has dropped leaves every file of the data directory within the stated time
(docs/reference/topics-and-groups.md#erase-data), and no other user can read those files."""

import contextlib
import os
import sys
from pathlib import Path

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
from client import wait_for
from cluster import Cluster
from commands import run_ottla
from ottla import Broker

SETTINGS = {
    "log.retention.check.interval.ms": 500,
    "log.cleaner.backoff.ms": 500,
    "log.segment.delete.delay.ms": 500,
    "checkpoint.interval.ms": 3600_000,
}
COMPACTED = ("-c", "cleanup.policy=compact", "-c", "max.compaction.lag.ms=1000")
TOPICS = {
    "compacted": COMPACTED,
    "cached": (*COMPACTED, "-c", "write.caching=true"),
    "expired": (),
    "truncated": (),
    "deleted": (),
}
WAIT_S = 120


def holders(broker, value):
    found = []
    for folder, _, names in os.walk(broker.data_dir):
        for name in names:
            with contextlib.suppress(FileNotFoundError):
                found += [f"{folder}/{name}"] * (value in Path(folder, name).read_bytes())
    return found


def write_and_erase(bootstrap, brokers):
    def ottla(*words, **options):
        return run_ottla(*words, "-b", bootstrap, **options)

    ottla("produce", "kept", "stays")
    for topic, configs in TOPICS.items():
        ottla("topic", "create", topic, *configs)
        ottla("produce", topic, "-k", "45", f"erase-me-{topic}")
        value = f"erase-me-{topic}".encode()
        wait_for(topic, lambda value=value: all(holders(one, value) for one in brokers))
    for topic in ("compacted", "cached"):
        ottla("produce", topic, "--json", stdin='{"key": "45", "value": null}\n')
    ottla("topic", "alter", "expired", "-c", "retention.ms=1", "--accept-loss")
    ottla("topic", "truncate", "truncated", "--yes")
    ottla("topic", "delete", "deleted", "--yes")


def wait_erased(brokers, meanwhile=lambda: None):
    def left():
        meanwhile()
        return [path for broker in brokers for path in holders(broker, b"erase-me-")]

    try:
        wait_for("the erasure", lambda: not left(), WAIT_S, 1)
    finally:
        print(left())


def kept(bootstrap):
    return run_ottla("consume", "kept", "-e", "-b", bootstrap).stdout.split()


@cases.tag("slow")
def test_an_idle_broker_erases():
    with Broker(SETTINGS) as broker:
        write_and_erase(broker.bootstrap, [broker])
        wait_erased([broker])
        broker.kill9()
        assert kept(broker.start().bootstrap) == ["stays"]
        assert "corrupt" not in broker.log_tail(1000)


@cases.tag("slow")
def test_a_broker_erases_what_it_wrote_before_its_restart():
    with Broker(SETTINGS | {"log.retention.check.interval.ms": 300_000}) as broker:
        write_and_erase(broker.bootstrap, [broker])
        broker.stop()
        broker.overrides |= SETTINGS
        wait_erased([broker.start()])


@cases.tag("slow")
def test_three_brokers_erase_beside_a_slow_producer():
    with Cluster(3, SETTINGS) as cluster:
        brokers = [cluster[node] for node in (1, 2, 3)]
        write_and_erase(cluster[1].bootstrap, brokers)
        written = ["stays"]

        def write():
            written.append(str(len(written)))
            run_ottla("produce", "kept", written[-1], "-b", cluster[1].bootstrap)

        wait_erased(brokers, write)
        for node in (1, 2, 3):
            cluster.kill(node)
        cluster.start_all()
        assert kept(cluster[1].bootstrap) == written


def test_no_file_is_open_to_other_users():
    mask = os.umask(0o002)
    try:
        with Broker() as broker:
            store = Path(broker.own_dir, "store")
            store.mkdir()
            broker.stop()
            broker.overrides["ottla.remote.url"] = f"file://{store}"
            broker.start()
            run_ottla("produce", "t", "secret", "-b", broker.bootstrap)
            run_ottla("backup", "create", "-b", broker.bootstrap)
            broker.stop()
            paths = [*Path(broker.data_dir).rglob("*"), *store.rglob("*")]
            assert len(paths) > 15
            assert [path for path in paths if path.stat().st_mode & 0o047 != 0o040] == []
    finally:
        os.umask(mask)


if __name__ == "__main__":
    cases.main("cluster", globals())
