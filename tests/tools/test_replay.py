#!/usr/bin/env python3
"""ottla replay."""

import json
import random
import signal
import subprocess

from harness import BINARY, connect, fails, main, ours, server, succeeds
from members import TIMEOUT_S, configure, topic_with

import dead_letters
import wire
from client import wait_for
from leash import on_leash
from transactional import TransactionalProducer

OPTIONS = None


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


def add(topic, value, headers, **fields):
    with connect() as client:
        assert client.produce(topic, 0, wire.batch([value], headers=headers, **fields))[0] == 0


def content(record):
    headers = [(one["key"], one["value"]) for one in record["headers"]]
    return record["partition"], record["key"], record["value"], headers


def test_each_dialect_gives_the_original_or_a_copy_with_the_applications_headers():
    own = [("trace", b"7")]
    for dialect in dead_letters.FRAMEWORKS:
        source, dlt = f"of-{dialect}", f"of-{dialect}-dlt"
        topic_with(source, [b"original"], [])
        topic_with(dlt, [])
        written_ms = records(source)[0]["timestamp"]
        other = dead_letters.headers(dialect, "other_500", 0, 5)
        is_first = dialect in ("retries", "quarkus")
        for value, place in (
            (b"original", (0, 0)),
            (b"serialized again", (0, 0, written_ms)),
            (b"of a recreated topic", (0, 0, written_ms - 1)),
            (b"expired", (1, 1234)),
            (b"without a place", (None, None)),
        ):
            origin = dead_letters.headers(dialect, source, *place)
            add(dlt, value, own + (origin + other if is_first else other + origin))
        said = fails(f"--source {source}", "replay", dlt, *server())
        assert "Offset 0 " in said.err and len(records(source)) == 1, said
        # Quarkus serializes each copy again, so only its key tells the original.
        originals = 3 if "quarkus" in dialect else 1 + dead_letters.FRAMEWORKS[dialect].is_binary
        done = replay(dlt, "--source", source)
        assert (done["replayed"], done["copies"]) == (5, 5 - originals), (dialect, done)
        found = [content(one) for one in records(source)]
        assert found.count((0, None, "original", [])) == 1 + originals, found
        assert (1, None, "expired", [("trace", "7")]) in found
        assert replay(dlt, "--source", source)["replayed"] == 0


def test_a_record_that_may_not_be_the_original_is_not_replayed():
    topic_with("again", [])
    topic_with("again-dlt", [])
    add("again-dlt", None, dead_letters.headers("streams", "again", 0, 0), times=[1000])
    add("again-dlt", None, dead_letters.headers("share", "again", 0, 0), times=[1000])
    add("again-dlt", b"fewer fields", dead_letters.headers("quarkus", "again", 0, 0), key=b"k")
    add("again", b"of a later topic with this name", [])
    said = fails("it differs from the record", "replay", "again-dlt", *server(), "-s", "again")
    assert said.err.count("no longer in the log") == 2 and len(values("again")) == 1, said


def test_each_letter_is_replayed_once_by_any_sequence_of_runs():
    draw = random.Random(OPTIONS.seed)
    letters = [(draw.choice(("left", "right")), 9, str(n), draw.choice("gh")) for n in range(40)]
    for name in ("left", "right", "dlq.both"):
        topic_with(name, [])
    done = set()
    for end in range(5, 45, 5):
        add_letters("dlq.both", [(one[0], 10**6, *one[2:]) for one in letters[end - 5 : end]])
        for _ in range(3):
            source, _, value, group = draw.choice(letters[:end])
            choices = [(), ("-s", source), ("-g", group), ("-s", source, "-g", group)]
            words = draw.choice([*choices, *[("--record", f"0:{value}")] * 3])
            chosen = {
                one[2]
                for one in letters[:end]
                if ("-s" not in words or one[0] == source)
                and ("-g" not in words or one[3] == group)
                if "--record" not in words or one[2] == value
            }
            result = json.loads(ours("replay", "dlq.both", *server(), "--json", *words).out)
            assert result["replayed"] == len(chosen - done), (words, result)
            done |= chosen
    assert sorted(values("left") + values("right")) == sorted(done)
    assert "ottla-replay" not in succeeds("group", "list", *server())
    assert "ottla-replay:dlq.both" in succeeds("group", "list", "--all", "--names", *server())


def test_two_sources_share_a_topic_and_a_forged_origin_writes_nothing():
    for name in ("shop", "refunds", "payments", "shared-dlt", "inspection"):
        topic_with(name, [])
    add("payments", b"secret", [])
    forged = dead_letters.headers("share", "payments", 0, 0)
    forged += dead_letters.headers("binder", "payments", 0, 0)
    add("shared-dlt", b"a", dead_letters.headers("spring", "shop", 0, 9, reason=b"\x1b[2J\nat x"))
    add("shared-dlt", b"b", dead_letters.headers("streams", "refunds", 0, 9))
    add("shared-dlt", b"c", forged + dead_letters.headers("connect", "shop", 0, 9))
    add("shared-dlt", b"d", dead_letters.headers("spring", "payments", 0, 0) + forged[:4])
    add("shared-dlt", b"e", [])
    listed = ours("replay", "shared-dlt", *server(), "--dry-run").out
    assert "  2  shop\n" in listed and "  1  shop, billing: \\x1b[2J\n" in listed, listed
    assert "Waiting for --source or --target: 4." in listed, listed
    for source, expected in (("shop", ["a", "c"]), ("refunds", ["b"])):
        done = replay("shared-dlt", "--source", source)
        assert values(source) == expected and done["other_sources"] == 5 - len(expected), done
    assert replay("shared-dlt", "--source", "shop", "--group", "billing")["replayed"] == 0
    assert replay("shared-dlt", "--source", "shop", "--record", "0:3", code=1)["replayed"] == 0
    assert replay("shared-dlt", "--target", "inspection", "--again")["copies"] == 5
    assert values("inspection") == list("abcde") and values("payments") == ["secret"]
    fails("Topic shpo does not exist", "replay", "shared-dlt", *server(), "--source", "shpo")


def test_letters_are_read_committed_and_one_can_be_picked():
    topic_with("table", [], configs=["cleanup.policy=compact"])
    topic_with("table-dlt", [])
    headers = dead_letters.headers("spring", "table", 0, 99)
    source = ("--source", "table")
    with connect() as client:
        producer = TransactionalProducer(client, "letters")
        for value, commits in ((b"aborted", False), (b"committed", True), (b"open", None)):
            producer.send("table-dlt", 0, [value], records=wire.record(0, value, b"k", 0, headers))
            if commits is not None:
                producer.end(commits)
        add("table-dlt", b"hidden", headers, key=b"k")
        for words in (["--dry-run"], []):
            said = ours("replay", "table-dlt", *server(), *source, *words)
            assert "open transaction hides: 2." in said.out and "is compacted" in said.err, said
        for place in ("0:0", "0:1", "0:4", "0:99", "1:0"):
            fails("no committed record", "replay", "table-dlt", *server(), "--record", place)
        producer.end(False)
    assert replay("table-dlt", *source, "--record", "0:5")["replayed"] == 1
    assert replay("table-dlt", *source)["replayed"] == 0
    assert replay("table-dlt", *source, "--record", "0:5", "--again")["replayed"] == 1
    assert values("table") == ["committed", "hidden", "hidden"]
    for words in (["--record", "5"], ["--record", "0:-1"]):
        assert ours("replay", "table-dlt", *server(), *words).code == 2


def test_a_rejection_stops_the_run_exactly_before_its_letter():
    for partitions in (1, 3):
        name = f"strict-{partitions}"
        topic_with(name, *[[]] * partitions, configs=["max.message.bytes=1000"])
        topic_with(f"dlq.{name}", [])
        texts = [str(number) for number in range(30)]
        texts[20] = "x" * 2000
        add_letters(f"dlq.{name}", [("absent", 0, text, "g") for text in texts])
        command = ("replay", f"dlq.{name}", *server(), "--target", name)
        for _ in range(2):
            fails(f"Stopped at offset 20 of dlq.{name}-0", *command)
            assert sorted(values(name)) == sorted(texts[:20])
        succeeds("topic", "alter", name, *server(), "--config", "max.message.bytes=9000")
        wait_for("the replay", lambda words=command: ours(*words).code == 0, TIMEOUT_S)
        assert sorted(values(name)) == sorted(texts)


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
