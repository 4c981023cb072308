#!/usr/bin/env python3
"""ottla replay."""

import json
import signal
import subprocess

from harness import BINARY, connect, fails, main, ours, server, succeeds
from members import TIMEOUT_S, configure, topic_with

from client import wait_for
from leash import on_leash


def records(topic):
    lines = succeeds("consume", topic, *server(), "--from", "first", "-e", "--json").splitlines()
    return [json.loads(line) for line in lines]


def values(topic):
    return [record["value"] for record in records(topic)]


def replay(topic, *words, code=0):
    result = ours("replay", topic, *server(), "--json", *words)
    assert result.code == code, result
    return json.loads(result.out)


def add_letters(topic, letters):
    """letters: (source topic, offset, the copied value or None, share group)"""
    lines = []
    for source, offset, value, group in letters:
        origin = {"topic": source, "partition": "0", "offset": str(offset), "group": group}
        headers = [{"key": f"__dlq.errors.{key}", "value": text} for key, text in origin.items()]
        lines.append(json.dumps({"value": value, "headers": headers}))
    succeeds("produce", topic, *server(), "--json", stdin="\n".join(lines).encode())


def test_rejected_records_return_with_their_headers():
    for copies in ("true", "false"):
        name = f"jobs-{copies}"
        topic_with(name, [], [])
        topic_with(f"dlq.{name}", [], configs=["errors.deadletterqueue.group.enable=true"])
        configure(
            name,
            {
                "share.auto.offset.reset": "earliest",
                "errors.deadletterqueue.topic.name": f"dlq.{name}",
                "errors.deadletterqueue.copy.record.enable": copies,
            },
        )
        succeeds("produce", name, *server(), "-p", 1, "-k", "key", "-H", "trace=7", "a", "b")
        worker = ("kafka-console-share-consumer", *server(), "--topic", name, "--group", name)
        assert succeeds(*worker, "--max-messages", 2, "--reject") == "a\nb\n"
        wait_for("the dead letters", lambda n=name: len(records(f"dlq.{n}")) == 2, TIMEOUT_S)
        said = succeeds("replay", f"dlq.{name}", *server())
        assert said == f"Replayed 2 records from dlq.{name}.\n"
        assert succeeds(*worker, "--max-messages", 2) == "a\nb\n"
        assert replay(f"dlq.{name}")["replayed"] == 0
        first, _, again, _ = records(name)
        assert all(first[field] == again[field] for field in ("partition", "key", "headers")), again


def test_copies_filters_and_missing_originals():
    topic_with("source", [b"expired", b"kept", b"other", b"reused offset"])
    topic_with("dlq.mixed", [b"not a dead letter"])
    topic_with("elsewhere", [])
    with connect() as client:
        assert client.delete_records("source", 0, 1)[1] == 0
    add_letters(
        "dlq.mixed",
        [
            ("source", 0, None, "g"),
            ("source", 0, "expired", "g"),
            ("source", 2, None, "h"),
            ("source", 1, None, "g"),
            ("source", 3, "of a deleted topic of this name", "g"),
            ("source", 1 << 62, None, "g"),
            ("source", "-1", "malformed", "g"),
            ("deleted", 0, "orphan", "g"),
        ],
    )
    counts = ("replayed", "copies", "skipped", "other_groups")
    for words in (["--dry-run"], []):
        assert len(values("source")) == 3
        done = replay("dlq.mixed", "--group", "g", *words, code=1)
        assert [done[key] for key in counts] == [3, 2, 5, 1] and done["complete"], done
    assert values("source")[3:] == ["expired", "kept", "of a deleted topic of this name"]
    assert replay("dlq.mixed", "--group", "g")["replayed"] == 0
    assert replay("dlq.mixed", "--group", "h", code=1)["replayed"] == 1
    replay("dlq.mixed", "--group", "g", "--again", "--target", "elsewhere", code=1)
    assert values("elsewhere")[-1] == "orphan"
    fails("missing", "replay", "missing", *server())
    fails("missing", "replay", "dlq.mixed", *server(), "--target", "missing")
    assert ours("replay", "dlq.mixed", *server(), "--target", "dlq.mixed").code == 2


def test_a_rejected_record_is_not_passed_over():
    topic_with("small", [], configs=["max.message.bytes=1000"])
    topic_with("dlq.large", [])
    add_letters("dlq.large", [("small", 99, "x" * 2000, "g")])
    for _ in range(2):
        assert not replay("dlq.large", code=1)["complete"]
    succeeds("topic", "alter", "small", *server(), "--config", "max.message.bytes=9000")
    wait_for("the replay", lambda: ours("replay", "dlq.large", *server()).code == 0, TIMEOUT_S)
    assert values("small") == ["x" * 2000]


def test_an_interrupted_replay_continues():
    count = 20000
    originals = [str(number) for number in range(count)]
    topic_with("long", [value.encode() for value in originals])
    topic_with("dlq.long", [])
    add_letters("dlq.long", [("long", number, None, "g") for number in range(count)])
    for stop in (signal.SIGINT, signal.SIGKILL):
        target = f"long-{stop.name}"
        topic_with(target, [])
        command = [BINARY, "replay", "dlq.long", *server(), "--target", target]
        slowly = ("--again", "-X", "batch.size=200")
        with subprocess.Popen([*command, *slowly], preexec_fn=on_leash()) as process:
            with connect() as client:
                wait_for("progress", lambda t=target: client.list_offset(t, 0)[2] > 1500, TIMEOUT_S)
            process.send_signal(stop)
        succeeds(*command[1:])
        found = values(target)
        assert set(found) == set(originals)
        assert found == originals if stop == signal.SIGINT else len(found) <= count + 1000


if __name__ == "__main__":
    main(globals())
