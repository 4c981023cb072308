#!/usr/bin/env python3
"""kafka-get-offsets, kafka-delete-records and kafka-log-dirs beside Kafka's tools."""

import json

from harness import connect, fails, file_with, main, same, server, sorted_lines, succeeds

from client import batch

TAGS = {"*": "jvm"}


def fill(topic, partitions):
    """Partition p gets p % 4 records, with the timestamps 1000, 2000, ..."""
    settings = ("--partitions", partitions, "--config", "retention.ms=-1")
    succeeds("kafka-topics", *server(), "--create", "--topic", topic, *settings)
    with connect() as client:
        for partition in range(partitions):
            client.wait_leader(topic, partition)
            for index in range(partition % 4):
                data = batch([b"v"], timestamp_ms=1000 * (index + 1))
                assert client.produce(topic, partition, data)[0] == 0


def test_get_offsets():
    fill("wide", 12)
    fill("narrow", 2)

    def offsets(*words, **expected):
        return same("kafka-get-offsets", *server(), *words, **expected)

    assert "wide:1:1\nwide:10:2\nwide:11:3\nwide:2:2\n" in offsets("--topic", "wide").out
    for time in ("earliest", -1, -2, "max-timestamp", "earliest-local", 1500, 99999):
        offsets("--time", time, "--exclude-internal-topics")
    assert offsets("--topic", "w.*", "--partitions", "3,5,77").out == "wide:3:3\nwide:5:1\n"
    for patterns in ("wide:2-4,narrow", "wide:10-", ":-1", "n.*:1", "wide:"):
        offsets("--topic-partitions", patterns, "--exclude-internal-topics")
    offsets("--topic", "missing", code=1, err="Could not match any topic-partitions")
    offsets("--time", "noon", code=1, err="Malformed time argument")
    offsets("--topic-partitions", "a:b", code=1, err="Invalid rule specification")
    offsets("--topic-partitions", "a", "--topic", "a", code=1)


def test_delete_records():
    for name in ("java", "ours"):
        fill(f"cut-{name}", 4)

    def plan(*offsets):
        return lambda name: file_with(
            {
                "partitions": [
                    {"topic": f"cut-{name}", "partition": p, "offset": o} for p, o in offsets
                ]
            }
        )

    def delete(file, **expected):
        words = (*server(), "--offset-json-file", file)
        return same("kafka-delete-records", *words, normal=[sorted_lines], **expected)

    assert "OffsetOutOfRangeException" in delete(plan((3, 2), (2, -1), (1, 50))).out
    starts = same("kafka-get-offsets", *server(), "--topic", "cut-TWIN", "--time", "earliest")
    assert [line[-1] for line in starts.out.splitlines()] == ["0", "0", "2", "2"]
    delete(plan((1, 0), (1, 1)), code=1, err="duplicate topic partitions")
    delete(file_with("{"), code=1, err="not a valid JSON")
    delete(file_with({"version": 2, "partitions": []}), code=1, err="Not supported version")
    words = ("kafka-delete-records", *server(), "--offset-json-file")
    assert "UnknownTopicOrPartitionException" in succeeds(*words, plan((9, 1))("ours"))
    with open(plan((3, 3))("ours"), "rb") as text:
        piped = succeeds(*words, "/dev/stdin", stdin=b"\xef\xbb\xbf" + text.read())
    assert "low_watermark: 3" in piped
    fails("No such file", *words, "/nonexistent/plan.json")


def test_log_dirs():
    fill("sized", 4)
    fill("single", 1)

    def sorted_partitions(text):
        *lines, last = text.splitlines()
        described = json.loads(last)
        for broker in described["brokers"]:
            for directory in broker["logDirs"]:
                directory["partitions"].sort(key=lambda log: log["partition"])
        return "\n".join([*lines, json.dumps(described)])

    words = ("kafka-log-dirs", *server(), "--describe")
    assert '"partition":"single-0"' in same(*words, "--topic-list", "single").out
    same(*words, "--topic-list", "sized,single", "--broker-list", 1, normal=[sorted_partitions])
    same(*words, "--broker-list", "1,7", code=1, err="do not exist from --broker-list: 7")
    same("kafka-log-dirs", *server(), code=1)


if __name__ == "__main__":
    main(globals())
