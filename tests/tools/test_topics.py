#!/usr/bin/env python3
"""kafka-topics beside Kafka's TopicCommand."""

import re

from harness import fails, main, same, server, sorted_lines, succeeds, without_ids

TAGS = {"*": "jvm"}


def sorted_configs(text):
    return re.sub(r"(?<=Configs: ).*", lambda found: ",".join(sorted(found[0].split(","))), text)


def topics(*words, normal=(), **expected):
    return same("kafka-topics", *server(), *words, normal=(sorted_configs, *normal), **expected)


def create(name, *words):
    succeeds("kafka-topics", *server(), "--create", "--topic", name, *words)


def test_list_and_its_filters():
    assert topics("--list", "--topic", "list-.*").out == "\n"
    for name in ("list-b", "list-a1", "list-a22"):
        create(name)
    assert "list-a1\nlist-a22\nlist-b\n" in topics("--list").out
    assert topics("--list", "--topic", r"list-a\d").out == "list-a1\n"
    assert topics("--list", "--topic", "'list-b, list-a1'").out == "list-a1\nlist-b\n"
    assert topics("--list", "--topic", "list-(?!a).*", "--exclude-internal").out == "list-b\n"
    for pattern, names in {
        r"list-a\p{Digit}": "list-a1\n",
        "list-[a-z&&[^a]]": "list-b\n",
        r"list-[[:a:]]\p{javaDigit}+": "list-a1\nlist-a22\n",
    }.items():
        assert topics("--list", "--topic", pattern).out == names
    offsets = same("kafka-get-offsets", *server(), "--topic", "list-[a-z&&[^a]]")
    assert offsets.out == "list-b:0:0\n"
    fails("( is an invalid regex", "kafka-topics", *server(), "--list", "--topic", "(")


def test_create_alter_delete():
    name = ("--topic", "life-TWIN")
    settings = ("--config", "retention.ms=1000000", "--config=segment.bytes = 2000000")
    created = topics("--create", *name, "--partitions", 2, "--replication-factor", 1, *settings)
    assert created.out == "Created topic life-ours.\n"
    topics("--create", *name, code=1, err="TopicExistsException")
    assert topics("--create", *name, "--if-not-exists").out == ""
    topics("--alter", *name, "--partitions", 3)
    topics("--alter", *name, "--partitions", 2, code=1)
    node = re.search(r"Leader: (\d+)", topics("--describe", *name, normal=[without_ids]).out)[1]
    topics("--alter", *name, "--partitions", 4, "--replica-assignment", ",".join([node] * 4))
    assert "PartitionCount: 4" in topics("--describe", *name, normal=[without_ids]).out
    topics("--delete", *name)
    for action in (["--delete"], ["--describe"], ["--alter", "--partitions", 9]):
        topics(*action, *name, code=1)
        topics(*action, *name, "--if-exists")
    topics("--create", "--topic", "a.b_TWIN", "--replica-assignment", f"{node},{node}")


def test_describe_views():
    create("view-a", "--partitions", 3, "--config", "retention.ms=5000000")
    create("view-b", "--config", "min.insync.replicas=2")
    views = ("--under-replicated-partitions", "--unavailable-partitions", "--topics-with-overrides")
    for view in ("--exclude-internal", "--at-min-isr-partitions", *views):
        topics("--describe", "--topic", "view-.*", view, normal=[sorted_lines])
    assert "view-b" in topics("--describe", "--topic", "view-b", "--under-min-isr-partitions").out
    described = topics("--describe", "--topic", "view-a", "--partition-size-limit-per-response", 1)
    topic_id = re.search(r"TopicId: (\S+)", described.out)[1]
    assert topics("--describe", "--topic-id", topic_id).out.count("view-a") == 4
    topics("--describe", "--topic-id", "AAAAAAAAAAAAAAAAAAAAAw", code=1)


def test_rejected_topics():
    for words in (
        ["--replication-factor", 5],
        ["--replication-factor", 0],
        ["--partitions", 0],
        ["--config", "no-value"],
        ["--replica-assignment", "1:1"],
        ["--replica-assignment", "1:2,3"],
    ):
        topics("--create", "--topic", "rejected", *words, code=1)
    topics("--create", "--topic", "a/b", code=1)
    fails("nope", "kafka-topics", *server(), "--create", "--topic", "t", "--config", "nope=1")


def test_usage_errors():
    for words in (
        [],
        ["--list", "--create"],
        ["--create"],
        ["--list", "--if-exists"],
        ["--list", "--no-such-option"],
        ["--alter", "--topic", "t"],
        ["--alter", "--topic", "t", "--partitions", 2, "--config", "a=b"],
        ["--describe", "--if-exists"],
        ["--help"],
    ):
        assert topics(*words, code=1).err
    same("kafka-topics", "--list", code=1, err="--bootstrap-server must be specified")
    same("kafka-topics", "--version")


if __name__ == "__main__":
    main(globals())
