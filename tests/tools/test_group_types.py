#!/usr/bin/env python3
"""kafka-streams-groups, and the other group tools with groups of every type."""

import functools
import json

from harness import connect, fails, main, same, server, sorted_lines, succeeds, tag
from members import TIMEOUT_S, consumer_member, rows, share_member, streams_member, topic_with

from client import wait_for

STREAMS = "kafka-streams-groups"
TOPIC = "lines-with-a-long-topic-name"


@functools.cache
def fill():
    topic_with(TOPIC, [b"a", b"b", b"c"], [b"d"])


@functools.cache
def one_of_each():
    fill()
    succeeds("group", "seek", "of-classic", *server(), "--topic", TOPIC, "--to", 1)
    succeeds("group", "seek", "of-consumer", *server(), "--topic", TOPIC, "--to", "first")
    consumer_member("of-consumer", TOPIC)
    share_member("of-share", TOPIC)
    streams_member("of-streams", TOPIC)


def stopped_application(group):
    """An empty streams group with offsets in its input and its repartition topic."""
    fill()
    member = streams_member(group, TOPIC)
    member.leave()
    offsets = {(TOPIC, 0): 2, (TOPIC, 1): 1, (f"{group}-words-repartition", 0): 0}
    with connect() as client:
        assert set(client.commit(group, offsets).values()) == {0}


def topics():
    return succeeds("kafka-topics", *server(), "--list").split()


def test_ottla_group_shows_every_type():
    one_of_each()
    listed = json.loads(succeeds("group", "list", *server(), "--json"))
    assert [
        (row["type"], row["state"], row["members"]) for row in listed if row["group"][:3] == "of-"
    ] == [
        ("classic", "Empty", 0),
        ("consumer", "Stable", 1),
        ("share", "Stable", 1),
        ("streams", "Stable", 1),
    ]
    for kind, lag, partitions in (("consumer", 4, 2), ("share", None, 2), ("streams", None, 4)):
        shown = json.loads(succeeds("group", "describe", f"of-{kind}", *server(), "--json"))
        assert (shown["type"], shown["lag"]) == (kind, lag), shown
        assert [member["partitions"] for member in shown["members"]] == [partitions], shown
        seek = ("group", "seek", f"of-{kind}", *server(), "--topic", TOPIC, "--to", "last")
        fails("while it has members", *seek)
    fails("not found", "group", "describe", "missing", *server())
    fails("is a classic group", "group", "seek", "of-classic", *server(), "--share", "--to", 0)


def test_a_streams_application_is_reset_and_deleted():
    stopped_application("app")
    tool = (STREAMS, *server(), "--group", "app")
    reset = succeeds(*tool, "--reset-offsets", "--all-input-topics", "--to-earliest", "--execute")
    assert rows(reset) == [["app", TOPIC, "0", "0"], ["app", TOPIC, "1", "0"]]
    assert "app-counts-changelog" in topics()
    assert succeeds(*tool, "--delete", "--delete-all-internal-topics").count("successful") == 2
    wait_for("the deletion", lambda: not any(t.startswith("app-") for t in topics()), TIMEOUT_S)
    assert TOPIC in topics() and "app" not in succeeds(STREAMS, *server(), "--list").split()


@tag("slow")
def test_consumer_tools_beside_kafkas():
    one_of_each()
    groups = functools.partial(same, "kafka-consumer-groups", *server(), normal=[sorted_lines])
    for view in ((), ("--members",), ("--state",)):
        groups("--describe", "--group", "of-consumer", *view)
        groups("--describe", "--group", "of-consumer", *view, "--verbose")
    assert "of-share" not in groups("--list", "--type", "--state").out
    for other in ("of-share", "of-streams"):
        groups("--describe", "--group", other)
    for only in ((), ("--consumer",), ("--share",), ("--streams",), ("--group-type", "consumer")):
        same("kafka-groups", *server(), "--list", *only, normal=[sorted_lines])


def streams(*words, normal=(sorted_lines,), **expected):
    return same(STREAMS, *server(), *words, normal=normal, **expected)


@tag("slow")
def test_streams_views_beside_kafkas():
    one_of_each()
    stopped_application("stopped")
    for group in ("of-streams", "stopped"):
        for view in ((), ("--members",), ("--state",)):
            streams("--describe", "--group", group, *view)
            streams("--describe", "--group", group, *view, "--verbose")
    streams("--describe", "--group", "of-streams", "--topology", code=1)
    streams("--describe", "--group", "missing", code=1)
    assert "of-streams" in streams("--list").out
    assert "stopped" not in streams("--list", "--state", "stable,notready").out
    streams("--list", "--state", "Running", code=1, err="Invalid state list")
    streams("--delete", "--group", "stopped", "--dry-run", code=1)


@tag("slow")
def test_streams_changes_beside_kafkas():
    one_of_each()
    for name in ("java", "ours"):
        stopped_application(f"app-{name}")
    group = ("--group", "app-TWIN")
    reset = ("--reset-offsets", *group)
    streams(*reset, "--all-input-topics", "--to-earliest", code=1)
    streams(*reset, "--all-input-topics", "--shift-by", -1, "--execute")
    streams(*reset, "--input-topic", f"{TOPIC}:0", "--to-current", "--dry-run", "--export")
    streams(*reset, "--input-topic", TOPIC, "--by-duration", "P1D", "--dry-run")
    topic_with("foreign", [])
    streams(*reset, "--input-topic", "foreign", "--to-latest", "--dry-run")
    one = ("--delete-internal-topic", "app-TWIN-words-repartition")
    streams(*reset, "--all-input-topics", "--to-latest", "--execute", *one)
    wait_for("the deletion", lambda: "app-ours-words-repartition" not in topics(), TIMEOUT_S)
    busy = ("--group", "of-streams")
    streams("--reset-offsets", *busy, "--all-input-topics", "--to-latest", "--execute")
    streams("--delete-offsets", *group, "--input-topic", f"{TOPIC}:1")
    streams("--delete-offsets", *group, "--all-input-topics")
    assert "not EMPTY" in streams("--delete", *group, *busy, "--group", "of-classic").out
    for name in ("java", "ours"):
        stopped_application(f"whole-{name}")
    streams("--delete", "--group", "whole-TWIN", "--delete-all-internal-topics")


if __name__ == "__main__":
    main(globals())
