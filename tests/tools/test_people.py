#!/usr/bin/env python3
"""ottla topic, group, cluster, produce and consume, with their completion and man pages."""

import base64
import json
import os
import random
import subprocess

from harness import BINARY, broker, main, ottla, ours, scratch, succeeds

PACKAGING = os.path.join(ottla.TOP, "packaging")


def address():
    return {"OTTLA_BOOTSTRAP_SERVER": broker().bootstrap}


def run(*words, stdin=b""):
    return succeeds(*words, stdin=stdin, env=address())


def as_json(*words):
    return json.loads(run(*words, "--json"))


def rejects(code, message, *words, stdin=b""):
    result = ours(*words, stdin=stdin, env=address())
    assert result.code == code and message in result.err, result


def records(topic, *words):
    lines = run("consume", topic, "-e", "--json", *words).split("\n")[:-1]
    return [json.loads(line) for line in lines]


def test_a_topic_from_creation_to_deletion():
    assert run("topic", "create", "life", "-p", 2, "-c", "retention.ms=90000") == "Created life.\n"
    rejects(1, "already exists", "topic", "create", "life")
    assert as_json("topic", "create", "life", "--if-not-exists") == {"created": []}
    run("produce", "life", "-p", 1, "a", "b", "c")
    run("topic", "alter", "life", "-p", 12, "--unset", "retention.ms", "-c", "segment.ms=100000")
    run("topic", "truncate", "life", "--before", 2)
    described = as_json("topic", "describe", "life")
    assert [row["setting"] for row in described["settings"]] == ["segment.ms"]
    assert [described["partitions"][1][key] for key in ("start_offset", "end_offset")] == [2, 3]
    table = run("topic", "describe", "life").split("\n\n")[1].splitlines()
    assert table[0].split()[:2] == ["PARTITION", "LEADER"] and len(table) == 13
    assert len({len(line) for line in table}) == 1, table
    assert run("consume", "life", "-e") == "c\n"
    run("topic", "alter", "life", "-c", "cleanup.policy=compact", "--accept-loss")
    rejects(1, "cleanup.policy is only compact", "topic", "truncate", "life", "--before", 3)
    assert run("topic", "delete", "life") == "Deleted life.\n"
    assert "life" not in [row["topic"] for row in as_json("topic", "list")]
    rejects(1, "Topic life does not exist", "consume", "life")
    rejects(2, "Name a topic", "topic", "describe")
    rejects(2, "choose from", "topic", "frobnicate")


def test_a_new_group_starts_where_it_was_put():
    days = {"old": 1767225600000, "mid": 1767312000000, "new": 1767398400000}
    lines = "".join(json.dumps({"value": v, "timestamp": t}) + "\n" for v, t in days.items())
    run("topic", "create", "days", "-c", "retention.ms=-1")
    run("produce", "days", "--json", stdin=lines.encode())
    for number, (position, expected) in enumerate(
        [("first", "old mid new"), ("2026-01-02", "mid new"), (2, "new"), ("last", ""), ("1s", "")]
    ):
        run("group", "seek", f"g{number}", "--topic", "days", "--to", position)
        assert as_json("group", "describe", f"g{number}")["lag"] == len(expected.split())
        assert run("consume", "days", "-g", f"g{number}", "-e").split() == expected.split()
        assert run("consume", "days", "--from", position, "-e").split() == expected.split()
    planned = as_json("group", "seek", "g0", "--to", "first", "--dry-run")
    assert [(row["old_offset"], row["new_offset"]) for row in planned] == [(3, 0)]
    assert {row["lag"] for row in as_json("group", "list") if row["group"][0] == "g"} == {0}
    rejects(2, "not a position", "group", "seek", "g0", "--to", "2026-02-30")
    rejects(1, "--topic", "group", "seek", "unknown", "--to", "first")
    assert run("group", "delete", "g0") == "Deleted g0.\n"


def test_any_record_survives_the_way_through_json():
    generator = random.Random(17)

    def field(name, nullable=True):
        kind = generator.randrange(3 if nullable else 2)
        data = b"\xff" + generator.randbytes(generator.randrange(9))
        text = "".join(generator.choices('a"\\\n\0é€ ', k=generator.randrange(9)))
        return ({name + "_base64": base64.b64encode(data).decode()}, {name: text}, {name: None})[
            kind
        ]

    def headers():
        return [field("key", False) | field("value") for _ in range(generator.randrange(3))]

    sent = [field("key") | field("value") | {"headers": headers()} for _ in range(300)]
    run("produce", "any", "--json", stdin="".join(json.dumps(r) + "\n" for r in sent).encode())
    printed = run("consume", "any", "-e", "--json").encode()
    run("produce", "copy", "--json", "-z", "zstd", stdin=printed)
    for given, read in zip(sent, records("copy"), strict=True):
        assert given.items() <= read.items(), (given, read)
    rejects(1, 'Unknown member "id"', "produce", "any", "--json", '{"id": 1}')
    rejects(1, "line number 2", "produce", "any", "--json", stdin=b"{}\n{\n")


def test_cluster_status_and_quorum():
    status = as_json("cluster", "status")
    assert status["healthy"] and [row["state"] for row in status["brokers"]] == ["up"]
    assert as_json("cluster", "quorum")["nodes"][0]["role"] == "leader"
    assert run("cluster", "reassignments", "--wait") == "No reassignment is in progress.\n"
    assert as_json("cluster", "elect") == []


def complete(line):
    folder = os.path.join(scratch(), "bin")
    os.makedirs(folder, exist_ok=True)
    if not os.path.exists(os.path.join(folder, "ottla")):
        os.symlink(BINARY, os.path.join(folder, "ottla"))
    script = """. "$1"; COMP_LINE=$2; shift 2; COMP_WORDS=("$@"); COMP_CWORD=$(($# - 1))
                _ottla; printf '%s\\n' "${COMPREPLY[@]}" """
    source = os.path.join(PACKAGING, "completion", "ottla.bash")
    environment = {**os.environ, **address(), "PATH": folder + ":" + os.environ["PATH"]}
    command = ["bash", "-c", script, "bash", source, line, *line.split(" ")]
    done = subprocess.run(command, env=environment, cwd=folder, capture_output=True, check=True)
    return done.stdout.decode().split()


def test_completion_and_hostile_names():
    name = "x$(touch${IFS}ran)\x1b[2J"
    run("produce", "completed", "v")
    run("group", "seek", name, "--topic", "completed", "--to", "first")
    assert "\\x1b[2J" in run("group", "list") and "\x1b" not in run("group", "list")
    assert complete("ottla to") == ["topic"]
    assert complete("ottla topic de") == ["describe", "delete"]
    assert complete("ottla schema d") == ["diff", "delete"]
    assert complete("ottla schema register --ref") == ["--reference"]
    assert complete("ottla consume --exi") == ["--exit-at-end"]
    assert complete("kafka-topics.sh --topic compl") == ["completed"]
    assert len(complete("ottla group describe x")) == 1
    assert not os.path.exists(os.path.join(scratch(), "bin", "ran"))


def test_the_man_pages_name_every_command_and_tool():
    text = ""
    for page in ("ottla.1", "ottla-tools.1"):
        with open(os.path.join(PACKAGING, "man", page)) as source:
            text += source.read().replace("\\-", "-")
    names = [name for name in complete("ottla ") if name[0] != "-"]
    names += [word for noun in ("topic", "group", "cluster") for word in complete(f"ottla {noun} ")]
    assert len(names) > 40 and [name for name in names if name not in text] == []


if __name__ == "__main__":
    main(globals())
