#!/usr/bin/env python3
"""kafka-console-share-consumer and kafka-share-groups, alone and beside Kafka's tools."""

import functools
import json
import signal
import subprocess

from harness import (
    BINARY,
    connect,
    fails,
    file_with,
    main,
    same,
    server,
    sorted_lines,
    succeeds,
    tag,
)
from members import TIMEOUT_S, configure, rows, share_member, topic_with

import wire
from client import wait_for
from leash import on_leash

CONSUMER = "kafka-console-share-consumer"
GROUPS = "kafka-share-groups"
EARLIEST = {"share.auto.offset.reset": "earliest"}
DETAILS = ("--formatter-property", "print.offset=true", "--property", "print.delivery=true")
TOPIC = "jobs-with-a-long-topic-name"


def consume(topic, group, count, *words):
    return succeeds(
        CONSUMER, *server(), "--topic", topic, "--group", group, "--max-messages", count, *words
    )


def await_lag(group, *expected):
    """The start offset is no measure of progress: Kafka's follows the acknowledgements late."""

    def reached():
        described = succeeds(GROUPS, *server(), "--describe", "--group", group)
        return [row[4] for row in rows(described)] == list(map(str, expected))

    wait_for(f"the lag {expected} of {group}", reached, TIMEOUT_S)


def test_accept_release_and_reject():
    topic_with("outcomes", [b"a", b"b", b"c", b"d"])
    configure("outcomes", EARLIEST)
    take = functools.partial(consume, "outcomes", "outcomes")
    assert take(1, *DETAILS) == "Offset:0\tDelivery:1\ta\n"
    assert take(1, "--release", *DETAILS) == "Offset:1\tDelivery:1\tb\n"
    assert take(1, "--reject", *DETAILS) == "Offset:1\tDelivery:2\tb\n"
    await_lag("outcomes", 2)
    described = json.loads(succeeds("group", "describe", "outcomes", *server(), "--json"))
    assert (described["type"], described["lag"]) == ("share", 2), described
    assert take(2, *DETAILS) == "Offset:2\tDelivery:1\tc\nOffset:3\tDelivery:1\td\n"
    succeeds("group", "seek", "outcomes", *server(), "--to", 3)
    described = json.loads(succeeds("group", "describe", "outcomes", *server(), "--json"))
    assert described["partitions"][0]["start_offset"] == 3, described
    assert take(1) == "d\n"
    succeeds("group", "seek", "placed", *server(), "--share", "--topic", "outcomes", "--to", 2)
    assert consume("outcomes", "placed", 2) == "c\nd\n"


def test_many_records_and_transaction_markers():
    values = [[b"%d-%d" % (partition, n) for n in range(1500)] for partition in range(3)]
    topic_with("many", *values)
    perf = ("--topic", "many", "--num-records", 30, "--record-size", 5, "--throughput", -1)
    succeeds("kafka-producer-perf-test", *server(), *perf, "--transaction-duration-ms", 1)
    with connect() as client:
        assert client.produce("many", 0, wire.batch([b"last"]))[0] == 0
    configure("many", EARLIEST)
    lines = consume("many", "many", 4531, "--command-property", "max.poll.records=200").split()
    assert len(lines) == 4531 and "last" in lines
    assert {value.decode() for part in values for value in part} <= set(lines)


def test_a_record_is_acknowledged_only_when_it_was_written():
    topic_with("unwritten", [b"12345678", b"short", b"87654321"])
    configure("unwritten", EARLIEST)
    command = [BINARY, CONSUMER, *server(), "--topic", "unwritten", "--group", "unwritten"]
    with open("/dev/full", "wb") as full:
        assert subprocess.run(command, stdout=full, timeout=TIMEOUT_S, check=False).returncode == 1
    await_lag("unwritten", 3)
    numbers = ("--value-deserializer", "org.apache.kafka.common.serialization.LongDeserializer")
    assert len(fails("SerializationException", *command[1:], *numbers).out.split()) == 1
    await_lag("unwritten", 2)
    with subprocess.Popen(
        [*command, *numbers, "--reject-message-on-error"],
        stdout=subprocess.PIPE,
        preexec_fn=on_leash(),
    ) as process:
        assert int(process.stdout.readline()) == int.from_bytes(b"87654321", "big")
        process.terminate()
        assert process.wait(TIMEOUT_S) == 128 + signal.SIGTERM
    await_lag("unwritten", 0)
    assert "Empty" in succeeds(GROUPS, *server(), "--describe", "--group", "unwritten", "--state")


def test_usage_errors():
    topic = (*server(), "--topic", "t")
    fails("--topic is a required", CONSUMER, *server())
    fails("At most one of", CONSUMER, *topic, "--reject", "--release")
    fails("do not match", CONSUMER, *topic, "--group", "a", "--command-property", "group.id=b")
    earliest = ("--command-property", "auto.offset.reset=earliest")
    fails("group config share.auto.offset.reset", CONSUMER, *topic, *earliest)
    fails("only", GROUPS, *server(), "--delete", "--group", "g", "--dry-run")


@functools.cache
def fill():
    topic_with(TOPIC, [b"a", b"b", b"c"], [b"d"])


def groups(*words, normal=(sorted_lines,), **expected):
    return same(GROUPS, *server(), *words, normal=normal, **expected)


@tag("slow")
def test_consumer_beside_kafkas():
    fill()
    for name in ("java", "ours"):
        configure(f"reader-{name}", EARLIEST)
    words = (*server(), "--topic", TOPIC, "--group", "reader-TWIN", "--max-messages", 4)
    shown = [f"--formatter-property=print.{name}=true" for name in ("delivery", "partition", "key")]
    same(CONSUMER, *words, *shown, normal=[sorted_lines], err="Processed a total of 4 messages")
    for name in ("java", "ours"):
        await_lag(f"reader-{name}", 0, 0)
    same(CONSUMER, *words, "--timeout-ms", 500, err="Processed a total of 0 messages")


@tag("slow")
def test_describe_and_list_beside_kafkas():
    fill()
    share_member("busy-group-with-a-long-name", TOPIC)
    configure("idle", EARLIEST)
    consume(TOPIC, "idle", 4)
    await_lag("idle", 0, 0)
    for group in ("idle", "busy-group-with-a-long-name", "missing"):
        for view in ((), ("--members",), ("--state",)):
            groups("--describe", "--group", group, *view, normal=())
            groups("--describe", "--group", group, *view, "--verbose", normal=())
    groups("--describe", "--all-groups", "--state", normal=())
    assert "idle" in groups("--list").out
    groups("--list", "--state")
    assert "idle" not in groups("--list", "--state", "stable").out
    groups("--list", "--state", "Assigning", code=1, err="Invalid state list")
    groups("--describe", code=1)
    groups("--list", "--describe", "--group", "idle", code=1)


@tag("slow")
def test_reset_and_delete_beside_kafkas():
    fill()
    members = [share_member(f"reset-{name}", TOPIC) for name in ("java", "ours")]
    group = ("--group", "reset-TWIN")
    reset = ("--reset-offsets", *group)
    groups(*reset, "--topic", TOPIC, "--to-earliest", "--execute", code=1, err="is not empty")
    assert "not EMPTY" in groups("--delete", *group).out
    groups("--delete-offsets", *group, "--topic", TOPIC)
    for member in members:
        member.leave()
    groups(*reset, "--topic", TOPIC, "--to-earliest", code=1)
    groups(*reset, "--topic", TOPIC, "--to-offset", 2, "--execute")
    await_lag("reset-ours", 1, 0)
    groups(*reset, "--all-topics", "--to-current", "--dry-run")
    groups(*reset, "--all-topics", "--to-earliest", "--dry-run", "--export")
    groups(*reset, "--topic", f"{TOPIC}:1", "--to-datetime", "2020-01-01T00:00:00.000", "--dry-run")
    groups(*reset, "--topic", f"{TOPIC}:7", "--to-latest", "--dry-run")
    groups(*reset, "--from-file", file_with(f"{TOPIC},0,1\n"), "--execute")
    await_lag("reset-ours", 2, 0)
    groups("--reset-offsets", "--group", "new-TWIN", "--topic", TOPIC, "--to-latest", "--execute")
    groups("--delete-offsets", *group, "--topic", TOPIC, "--topic", "unknown")
    groups("--delete-offsets", "--group", "missing", "--topic", TOPIC)
    assert "no offset information" in groups("--describe", *group).out
    succeeds("group", "seek", "classic", *server(), "--topic", TOPIC, "--to", "first")
    assert "not a share group" in groups("--delete", *group, "--group", "classic").out
    assert "was successful" in groups("--delete", "--group", "new-TWIN").out


if __name__ == "__main__":
    main(globals())
