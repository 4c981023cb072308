#!/usr/bin/env python3
"""Retention that nobody has set counts from the later of a record's timestamp and its arrival."""

import contextlib
import os
import sys
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
import tiering
from client import NONE, batch, wait_equal
from faulty import HeldClock
from tiering import EARLIEST, Log, numbered, ottla

DAY_MS = 86400000
PROMPT = {"log.retention.check.interval.ms": 50, "log.initial.task.delay.ms": 0}
SMALL = {"internal_segment_bytes": 500}


def month_old(_):
    return int(time.time() * 1000) - 30 * DAY_MS


@contextlib.contextmanager
def started(count=1, settings=None):
    clock = HeldClock()
    with (
        tiering.directory() as store,
        tiering.new_cluster(
            count, PROMPT | store.settings | (settings or {}), clock.env
        ) as cluster,
    ):
        cluster.clock = clock
        yield cluster


def create(cluster, topic, **configs):
    cluster.create_topic(topic, **(SMALL | configs))
    return Log(cluster, topic)


def pass_retention(cluster):
    """Returns after a whole check of each shard."""
    name = f"witness{len(cluster.metadata(cluster.running()[0])['topics'])}"
    cluster.create_topic(name, 16, retention_ms=1)
    for _ in range(2):
        for partition in range(16):
            end = cluster.produce(name, partition, batch([b"x"], timestamp_ms=1)) + 1
            wait_equal("retention", lambda p=partition: Log(cluster, name, p).offset(EARLIEST), end)


def wait_start(log, offset):
    wait_equal(f"the start of {log.topic}", lambda: log.offset(EARLIEST), offset)


def test_late_records_stay_for_a_whole_period():
    with started() as cluster:
        kinds = {"plain": {}, "tiered": tiering.TIERED, "held": {"ottla_retention_groups": "g"}}
        logs = [
            create(cluster, name, **configs).fill(20, month_old) for name, configs in kinds.items()
        ]
        logs.append(create(cluster, "seconds").fill(20, lambda _: int(time.time())))
        ottla(cluster, "group", "seek", "g", "-t", "held", "--to", 20)
        logs[1].wait_remote(10)
        wait_start(create(cluster, "set", retention_ms=7 * DAY_MS).fill(20, month_old), 20)
        cluster.kill(1)
        cluster.start(1)
        cluster.clock.set_wall(3 * DAY_MS)
        logs[0].fill(40, month_old)
        cluster.restart(1)
        cluster.clock.set_wall(6 * DAY_MS)
        pass_retention(cluster)
        assert [log.read()[:20] for log in logs] == [numbered(0, 20)] * 4
        cluster.clock.set_wall(8 * DAY_MS)
        for log in logs:
            wait_start(log, 20)
        cluster.clock.set_wall(11 * DAY_MS)
        wait_start(logs[0], 40)


def test_a_brokers_own_retention_counts_from_the_timestamps():
    with started(settings={"log.retention.hours": 168}) as cluster:
        wait_start(create(cluster, "t").fill(20, month_old), 20)


def test_a_move_neither_renews_nor_ends_the_period():
    with started(3) as cluster:
        logs = {}
        for name, time_of in (("late", month_old), ("timely", lambda _: None)):
            cluster.create_on(name, [1])
            logs[name] = Log(cluster, name).fill(20, time_of)
        cluster.clock.set_wall(6 * DAY_MS)
        for name in logs:
            assert cluster.reassign(name, [2]) == NONE
            cluster.wait_replicas(name, [2])
        cluster.restart(2)
        pass_retention(cluster)
        assert [log.read() for log in logs.values()] == [numbered(0, 20)] * 2
        cluster.clock.set_wall(8 * DAY_MS)
        for log in logs.values():
            wait_start(log, 20)


def test_a_restore_keeps_its_records_or_asks():
    with started() as cluster:
        create(cluster, "plain").fill(20)
        create(cluster, "set", retention_ms=7 * DAY_MS).fill(20)
        ottla(cluster, "backup", "create")
        ottla(cluster, "topic", "delete", "plain", "set", "--yes")
        cluster.clock.set_wall(8 * DAY_MS)
        assert ottla(cluster, "restore", "plain")["notes"] == []
        refusal = ottla(cluster, "restore", "set", status=1)
        assert "--no-expiry" in refusal and "--accept-loss" in refusal
        ottla(cluster, "restore", "set", "--no-expiry")
        ottla(cluster, "restore", "set", "--as", "gone", "--accept-loss")
        cluster.clock.set_wall(14 * DAY_MS)
        wait_start(Log(cluster, "gone"), 20)
        pass_retention(cluster)
        assert Log(cluster, "plain").read() == Log(cluster, "set").read() == numbered(0, 20)
        cluster.clock.set_wall(16 * DAY_MS)
        wait_start(Log(cluster, "plain"), 20)
        cluster.alter_configs(4, "", {"log.retention.ms": str(7 * DAY_MS)})
        assert "--no-expiry" in ottla(cluster, "restore", "plain", "--as", "other", status=1)


if __name__ == "__main__":
    cases.main("cluster", globals())
