#!/usr/bin/env python3
"""kafka-console-producer and kafka-console-consumer beside Kafka's."""

import random
import signal
import struct
import subprocess

from harness import (
    BINARY,
    broker,
    connect,
    fails,
    file_with,
    java,
    main,
    ours,
    server,
    succeeds,
    tag,
)

PRODUCER, CONSUMER = "kafka-console-producer", "kafka-console-consumer"
SERIALIZATION = "org.apache.kafka.common.serialization."
OFFSETS = "__consumer_offsets"


def create(topic, partitions=1, *words):
    succeeds(
        "kafka-topics", *server(), "--create", "--topic", topic, "--partitions", partitions, *words
    )


def each(option, *values):
    return [word for value in values for word in (option, value)]


def produce(topic, data, *words):
    return succeeds(PRODUCER, *server(), "--topic", topic, *words, stdin=data)


def from_start(topic, count, *words):
    return *server(), "--topic", topic, "--from-beginning", "--max-messages", count, *words


def read_to_end(topic):
    return succeeds("consume", topic, *server(), "--from", "first", "-e")


def both_read(topic, count, *words):
    """The lines that both consumers print, in any order of the partitions."""
    results = [run(CONSUMER, *from_start(topic, count, *words)) for run in (java, ours)]
    for result in results:
        assert result.code == 0, result
        assert f"Processed a total of {count} messages" in result.err, result
    assert sorted(results[0].out.split("\n")) == sorted(results[1].out.split("\n")), results
    return results[1].out


def kcat_produce(topic, *values):
    files = [file_with(value) for value in values]
    subprocess.run(["kcat", "-b", broker().bootstrap, "-P", "-t", topic, *files], check=True)


@tag("jvm")
def test_both_producers_write_the_same_records_to_the_same_partitions():
    generator = random.Random(17)
    keys = ["".join(generator.choices("abcxyzäß€09", k=n % 13)) for n in range(120)]
    text = "".join(f"h:{n},trace:NIL\t{key}|value {n}\r\n" for n, key in enumerate(keys))
    text += "NIL\tgone|NIL\n" + "a:b,\tlast|\n" + "x:\tno-line-break|a|b"
    reader = ["parse.key=true", "key.separator=|", "parse.headers=true", "null.marker=NIL"]
    shown = each("--formatter-property", "print.partition=true", "print.key=true")
    shown += each("--formatter-property", "print.headers=true", "print.offset=true")
    seen = []
    for name, run in (("keyed-java", java), ("keyed-ours", ours)):
        create(name, 7)
        words = each("--reader-property", *reader)
        result = run(PRODUCER, *server(), "--topic", name, *words, stdin=text.encode())
        assert result.code == 0 and result.out == "", result
        seen.append(sorted(both_read(name, 123, *shown).splitlines()))
    assert seen[0] == seen[1]
    assert any(line.endswith("NO_HEADERS\tgone\tnull") for line in seen[1])


@tag("jvm")
def test_every_compression_is_read_by_java():
    text = "".join(f"line {n} {'x' * (n % 200)}\n" for n in range(2000))
    for codec in ("gzip", "snappy", "lz4", "zstd"):
        produce("codec-" + codec, text.encode(), "--compression-codec", codec)
        assert both_read("codec-" + codec, 2000) == text


@tag("jvm")
def test_formatter_properties_and_deserializers():
    produce("format", b"k\tv\nplain\n", *each("--property", "parse.key=true", "ignore.error=true"))
    settings = file_with("print.timestamp=true\r\nprint.key=TRUE\r\nnull.literal=<none>\r\n")
    own = each("--formatter-property", "key.separator= | ", "line.separator=;")
    assert both_read("format", 2, "--formatter-config", settings, *own).endswith("<none> | plain;")
    reals = [0.0, -1.5, 100.0, 1e7, 123456.789, 0.001, 1e-4, 3e30, float("inf"), float("nan")]
    for name, code, numbers in (
        ("Long", "q", [-1, 2**62]),
        ("Integer", "i", [-7, 2**31 - 1]),
        ("Short", "h", [-2]),
        ("Double", "d", reals),
        ("Float", "f", reals),
    ):
        kcat_produce(name, *(struct.pack(">" + code, number) for number in numbers))
        both_read(name, len(numbers), "--value-deserializer", f"{SERIALIZATION}{name}Deserializer")
    wrong = from_start("format", 2, "--value-deserializer", SERIALIZATION + "LongDeserializer")
    fails("offset 0 of format-0", CONSUMER, *wrong)
    assert succeeds(CONSUMER, *wrong, "--skip-message-on-error") == ""
    fails("runs no Java code", CONSUMER, *from_start("format", 1, "--formatter", "my.Formatter"))


@tag("jvm")
def test_a_group_continues_where_either_consumer_stopped():
    produce("resume", "".join(f"{n}\n" for n in range(9)).encode())
    words = from_start("resume", 3, "--group", "resume")
    assert [run(CONSUMER, *words).out for run in (ours, java, ours)] == [
        "0\n1\n2\n",
        "3\n4\n5\n",
        "6\n7\n8\n",
    ]
    idle = ours(CONSUMER, *words, "--timeout-ms", 300)
    assert (idle.code, idle.out) == (0, "") and "total of 0 messages" in idle.err, idle
    formatter = "org.apache.kafka.tools.consumer.OffsetsMessageFormatter"
    with connect() as client:
        partitions = [one[1] for one in client.metadata([OFFSETS])[OFFSETS][1]]
        ends = {partition: client.list_offset(OFFSETS, partition)[2] for partition in partitions}
    printed, theirs = [], ""
    for partition in (partition for partition, end in ends.items() if end > 0):
        offsets = ("--topic", OFFSETS, "--partition", partition, "--offset", "earliest")
        offsets += ("--max-messages", ends[partition], "--formatter", formatter)
        printed += succeeds(CONSUMER, *server(), *offsets).splitlines()
        theirs += java(CONSUMER, *server(), *offsets).out
    assert any('"group":"resume"' in line for line in printed)
    assert all(line in theirs for line in printed), (printed, theirs)


def start_consumer(*words):
    command = [BINARY, CONSUMER, *server(), *map(str, words)]
    return subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)


def test_a_signal_commits_and_a_closed_pipe_ends_the_run():
    produce("signal", b"a\nb\n")
    with start_consumer("--topic", "signal", "--from-beginning", "--group", "signal") as running:
        assert [running.stdout.readline() for _ in "ab"] == ["a\n", "b\n"]
        running.send_signal(signal.SIGTERM)
        assert running.wait(30) == 143
        assert "Processed a total of 2 messages" in running.stderr.read()
    produce("signal", b"c\n")
    assert succeeds(CONSUMER, *from_start("signal", 1, "--group", "signal")) == "c\n"
    with start_consumer("--topic", "signal", "--from-beginning") as running:
        running.stdout.close()
        produce("signal", b"d\n")
        assert running.wait(30) == 0


@tag("jvm")
def test_partitions_offsets_and_patterns():
    produce("pick-a", b"0\n1\n2\n")
    one = (*server(), "--topic", "pick-a", "--partition", 0, "--max-messages", 1)
    for offset, expected in ((2, "2\n"), ("earliest", "0\n")):
        for run in (java, ours):
            assert run(CONSUMER, *one, "--offset", offset).out == expected
    for words in (["--offset", "soon"], ["--group", "g"], ["--offset", 1, "--from-beginning"]):
        assert [run(CONSUMER, *one, *words).code for run in (java, ours)] == [1, 1]
    fails("has no partition 5", CONSUMER, *server(), "--topic", "pick-a", "--partition", 5)
    refresh = ("--command-property", "metadata.max.age.ms=100")
    pattern = ("--include", "pick-.*", "--from-beginning", "--max-messages", 4, *refresh)
    for group in ((), ("--group", "pick")):
        with start_consumer(*pattern, *group) as running:
            assert [running.stdout.readline() for _ in "012"] == ["0\n", "1\n", "2\n"]
            produce("pick-new", b"new\n")
            assert running.stdout.readline() == "new\n"
            assert running.wait(30) == 0
        succeeds("kafka-topics", *server(), "--delete", "--topic", "pick-new")


def test_bad_input_is_reported_and_the_rest_is_kept():
    topic = (*server(), "--topic", "bad")
    keyed = ("--property", "parse.key=true")
    fails("No key separator found on line number 2", PRODUCER, *topic, *keyed, stdin=b"k\t1\nx\n")
    fails("Line 2 is longer", PRODUCER, *topic, stdin=b"2\n" + b"x" * (2 << 20) + b"\n3\n")
    fails("UTF-16", PRODUCER, *topic, stdin="x\ny\n".encode("utf-16"))
    produce("bad", b"\xef\xbb\xbf4\r\n")
    assert read_to_end("bad") == "1\n2\n3\n4\n"
    fails("expected 0 or 1 or all", PRODUCER, *topic, "--request-required-acks", 2)
    fails("InvalidTopicException", PRODUCER, *server(), "--topic", "a b", stdin=b"x\n")


def test_records_behind_a_rejected_batch_arrive_once_and_in_order():
    create("gap", 1, "--config", "max.message.bytes=500")
    lines = [str(n) if n % 10 != 3 else "x" * 600 for n in range(40)]
    data = "".join(line + "\n" for line in lines).encode()
    fails("4 of 40 records", PRODUCER, *server(), "--topic", "gap", "--batch-size", 0, stdin=data)
    assert read_to_end("gap").split() == [line for line in lines if len(line) < 600]


if __name__ == "__main__":
    main(globals())
