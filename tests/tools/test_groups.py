#!/usr/bin/env python3
"""kafka-consumer-groups and kafka-groups beside Kafka's tools."""

import functools
import re
import struct

from harness import (
    broker,
    connect,
    fails,
    file_with,
    main,
    ours,
    same,
    server,
    sorted_lines,
    succeeds,
    tag,
)

import wire
from client import batch, wait_for

TOOL = "kafka-consumer-groups"
TOPIC = "orders-with-a-name-that-is-quoted"
FIRST_MS = 1735689600000  # 2025-01-01T00:00:00Z; a record follows every hour
HOUR_MS = 3600000


def groups(*words, normal=(sorted_lines,), **expected):
    return same(TOOL, *server(), *words, normal=normal, **expected)


@functools.cache
def fill():
    """Partition 0 holds offsets 2 to 9, partition 1 holds 0 to 9, and partition 2 is empty."""
    settings = ("--partitions", 3, "--config", "retention.ms=-1")
    succeeds("kafka-topics", *server(), "--create", "--topic", TOPIC, *settings)
    with connect() as client:
        wait_for("leaders", lambda: all(client.list_offset(TOPIC, p)[0] == 0 for p in range(3)))
        for partition in (0, 1):
            for hour in range(10):
                data = batch([b"v"], timestamp_ms=FIRST_MS + hour * HOUR_MS)
                assert client.produce(TOPIC, partition, data)[0] == 0
        client.delete_records(TOPIC, 0, 2)


def commit(group, **offsets):
    """commit("g", p0=5), with our tool; the other cases check it against Kafka's."""
    fill()
    plan = "".join(f"{TOPIC},{name[1:]},{offset}\n" for name, offset in offsets.items())
    words = ("--reset-offsets", "--group", group, "--from-file", file_with(plan), "--execute")
    assert "Error" not in succeeds(TOOL, *server(), *words)


def commit_twins(group, **offsets):
    for name in ("java", "ours"):
        commit(f"{group}-{name}", **offsets)


def new_offsets(result):
    return [int(offset) for offset in re.findall(rf" {TOPIC} +\d+ +(\d+)$", result.out, re.M)]


def join(client, group, partitions, protocol_type="consumer", instance=None):
    """Makes the client the only member of a stable group."""
    subscription = struct.pack(">hih", 0, 1, len(TOPIC)) + TOPIC.encode()
    assignment = subscription + struct.pack(
        f">{len(partitions) + 1}i", len(partitions), *partitions
    )
    no_user_data = struct.pack(">i", -1)
    ours(TOOL, *server(), "--describe", "--group", group)  # loads the group's coordinator
    request = {
        "groupId": group,
        "sessionTimeoutMs": 300000,
        "rebalanceTimeoutMs": 300000,
        "groupInstanceId": instance,
        "protocolType": protocol_type,
        "protocols": [{"name": "range", "metadata": subscription + no_user_data}],
    }
    joined = client.call("JoinGroup", 5, **request)
    if joined["errorCode"] != 0:
        joined = client.call("JoinGroup", 5, memberId=joined["memberId"], **request)
    member = {"memberId": joined["memberId"]}
    synced = client.call(
        "SyncGroup",
        3,
        groupId=group,
        generationId=joined["generationId"],
        groupInstanceId=instance,
        assignments=[{**member, "assignment": assignment + no_user_data}],
        **member,
    )
    assert synced["errorCode"] == 0, (joined, synced)


@tag("jvm")
def test_describe_and_list():
    commit("idle", p0=4, p1=10)
    commit("busy-group-with-a-long-name", p0=3, p2=0)
    with wire.Conn(broker().bootstrap) as client:
        join(client, "busy-group-with-a-long-name", [0, 1])
        join(client, "static", [2], instance="instance-1")
        join(client, "workers", [], protocol_type="connect")
    idle = groups("--describe", "--group", "idle", normal=(), err="has no active members")
    assert [line.split()[3:6] for line in idle.out.splitlines()[2:]] == [
        ["4", "10", "6"],
        ["10", "10", "0"],
    ]
    for view in ([], ["--members"], ["--state"]):
        for verbose in ([], ["--verbose"]):
            groups("--describe", "--all-groups", *view, *verbose, normal=())
    groups("--describe", "--group", "missing")
    groups("--describe", "--group", "workers")
    assert "workers" not in groups("--list").out
    for words in (["--state"], ["--type"], ["--state", "stable", "--type", "classic"]):
        groups("--list", *words)
    groups("--list", "--state", "asleep", code=1)
    for words in ([], ["--consumer"], ["--protocol", "connect"], ["--group-type", "classic"]):
        same("kafka-groups", *server(), "--list", *words, normal=[sorted_lines])
    same("kafka-groups", *server(), "--list", "--share")
    same("kafka-groups", *server(), "--list", "--group-type", "other", code=1)
    busy = ("--group", "busy-group-with-a-long-name")
    assert "inactive" in groups("--reset-offsets", *busy, "--all-topics", "--to-latest").out
    assert "GroupNotEmptyException" in groups("--delete", *busy).out
    assert "Error" in groups("--delete-offsets", *busy, "--topic", f"{TOPIC}:0").out


@tag("jvm")
def test_every_reset():
    commit_twins("reset", p0=5, p1=6)
    reset = ("--reset-offsets", "--group", "reset-TWIN")
    for words, expected in (
        (["--to-earliest"], [2, 0, 0]),
        (["--to-latest"], [10, 10, 0]),
        (["--to-current"], [5, 6, 0]),
        (["--to-offset", 1], [2, 1, 0]),
        (["--to-datetime", "2025-01-01T03:30:00.000"], [4, 4, 0]),
        (["--to-datetime", "2025-01-01T03:30:00.000-02:00"], [6, 6, 0]),
        (["--to-datetime", "2099-01-01T00:00:00.000Z"], [10, 10, 0]),
        (["--by-duration", "P9000DT1H"], [2, 0, 0]),
        (["--by-duration", "PT0.5S"], [10, 10, 0]),
    ):
        assert new_offsets(groups(*reset, "--topic", TOPIC, "--dry-run", *words)) == expected, words
    planned = groups(*reset, "--all-topics", "--shift-by", -4, err="No action will be performed")
    assert new_offsets(planned) == [2, 2]
    groups(*reset, "--topic", f"{TOPIC}:1", "--shift-by", 3, "--execute")
    assert new_offsets(groups(*reset, "--all-topics", "--to-current", "--dry-run")) == [5, 9]
    groups(*reset, "--topic", TOPIC, "--shift-by", 1, "--execute", code=1, err="Cannot shift")
    assert "do not exist" in groups(*reset, "--topic", f"{TOPIC}:7", "--to-latest").out
    created = groups("--reset-offsets", "--group=new-TWIN", "--topic", TOPIC, "--to-latest")
    assert new_offsets(created) == [10, 10, 0]


@tag("jvm")
def test_export_and_import():
    odd = 'a,"b" c'
    commit("plain", p0=5)
    commit(odd, p0=6, p1=7)
    for selected in (["--group", odd], ["--group", odd, "--group", "plain"]):
        export = ("--reset-offsets", *selected, "--all-topics", "--to-current", "--export")
        saved = groups(*export, "--dry-run").out
        succeeds(TOOL, *server(), *export[:-2], "--to-latest", "--execute")
        assert groups(*export, "--dry-run").out != saved
        restore = ("--reset-offsets", *selected, "--execute", "--from-file")
        succeeds(TOOL, *server(), *restore, file_with(saved.replace("\n", "\r\n").encode("utf-16")))
        assert groups(*export, "--dry-run").out == saved
        groups(*restore, file_with(saved))
    groups("--reset-offsets", "--group=other", "--from-file", file_with(saved), "--dry-run")
    fails("Line 2", TOOL, *server(), *restore, file_with(f"plain,{TOPIC},0,1\nplain,{TOPIC},x,1"))


def test_badly_written_times_change_nothing():
    commit("careful", p0=5)
    reset = (TOOL, *server(), "--reset-offsets", "--group", "careful", "--all-topics")
    for time in ("yesterday", "2025-01-01", "2025-02-30T00:00:00.000", "2025-01-01T00:00:00 CET"):
        fails("expected YYYY-MM-DDTHH:mm:ss.sss", *reset, "--execute", "--to-datetime", time)
    for duration in ("1h", "P1H", "PT"):
        fails("expected PnDTnHnMnS", *reset, "--execute", "--by-duration", duration)
    assert new_offsets(ours(*reset, "--to-current")) == [5]


@tag("jvm")
def test_delete_groups_and_offsets():
    commit_twins("gone", p0=5, p1=6)
    group = ("--group", "gone-TWIN")
    fails("nothing was deleted", TOOL, *server(), "--delete", "--group=gone-ours", "--dry-run")
    groups("--delete-offsets", *group, "--topic", f"{TOPIC}:0", "--topic", "unknown", normal=())
    assert new_offsets(groups("--reset-offsets", *group, "--all-topics", "--to-current")) == [6]
    groups("--delete-offsets", *group, "--topic", f"{TOPIC}:9", normal=())
    groups("--delete-offsets", "--group", "missing", "--topic", TOPIC, normal=())
    assert "deleted successfully" in groups("--delete", *group, "--group", "missing").out
    commit_twins("gone", p0=5)
    assert "was successful" in groups("--delete", *group).out
    assert "gone" not in groups("--list").out


@tag("jvm")
def test_consumer_protocol():
    commit("modern", p0=4)
    with wire.Conn(broker().bootstrap) as client:
        member = {"groupId": "modern", "memberId": "member-1"}
        start = {
            "rebalanceTimeoutMs": 60000,
            "subscribedTopicNames": [TOPIC],
            "topicPartitions": [],
        }
        epoch = client.call("ConsumerGroupHeartbeat", 1, **member, **start)["memberEpoch"]

        def is_assigned():
            nonlocal epoch
            epoch = client.call("ConsumerGroupHeartbeat", 1, **member, memberEpoch=epoch)[
                "memberEpoch"
            ]
            return "member-1" in succeeds(TOOL, *server(), "--describe", "--group", "modern")

        wait_for("an assignment", is_assigned)
    for view in ("--offsets", "--members", "--state"):
        groups("--describe", "--group", "modern", view, "--verbose", normal=())
    assert "modern" in groups("--list", "--type", "consumer").out


@tag("jvm")
def test_usage_and_patterns():
    for words in (
        ["--describe"],
        ["--list", "--describe"],
        ["--list", "--group", "g"],
        ["--delete-offsets", "--group", "g"],
        ["--describe", "--group", "g", "--members", "--state"],
        ["--reset-offsets", "--group", "g", "--to-latest", "--dry-run", "--execute"],
    ):
        groups(*words, code=1)
    same(TOOL, "--validate-regex", "orders-.*")
    for pattern in ("[a", "(?!a)b"):
        assert "is invalid" in succeeds(TOOL, "--validate-regex", pattern)


if __name__ == "__main__":
    main(globals())
