#!/usr/bin/env python3
"""The performance tests and kafka-dump-log beside Kafka's."""

import glob
import os
import re
import shutil

from harness import broker, fails, file_with, java, main, ours, same, scratch, server, succeeds

TAGS = {"*": "jvm"}

PRODUCER, CONSUMER, DUMP = "kafka-producer-perf-test", "kafka-consumer-perf-test", "kafka-dump-log"


def without_figures(text):
    """Keeps the counts of records, and the number of decimals of all other figures."""
    text = re.sub(r"\d+\.(\d+)", lambda found: "N." + "N" * len(found[1]), text)
    text = re.sub(r"\d{4}-\d\d-\d\d \d\d:\d\d:\d\d:\d{3}", "TIME", text)
    text = re.sub(r"\d+ ms (?=\d|N\.)", "N ms ", text)
    return re.sub(r"(?<=N, )\d+, \d+(?=, N)", "N, N", text)


def read(topic, count, *words):
    options = ("--topic", topic, "--from-beginning", "--max-messages", count, *words)
    return succeeds("kafka-console-consumer", *server(), *options).splitlines()


def test_perf_tests_report_like_kafka():
    run = (*server(), "--topic", "perf-TWIN", "--num-records", 500)
    sent = same(PRODUCER, *run, "--record-size", 99, "--throughput", -1, normal=[without_figures])
    assert sent.out.startswith("500 records sent")
    assert all(re.fullmatch("[A-Z]{99}", value) for value in read("perf-ours", 500))
    got = same(CONSUMER, *run, normal=[without_figures]).out.splitlines()[1].split(", ")
    assert (got[2], got[4]) == ("0.0472", "500")
    short = ours(CONSUMER, *server(), "--topic", "perf-ours", "--messages", 501, "--timeout", 3000)
    assert short.code == 0 and "WARNING: Exiting before" in short.out and ", 500, " in short.out


def test_perf_workloads():
    keyed = ("--payload-monotonic", "--key-distribution", "range", "--record-key-range", 3)
    run = (*server(), "--topic", "keys-TWIN", "--num-records", 5, "--throughput", 1000)
    same(PRODUCER, *run, *keyed, normal=[without_figures])
    shown = ("--property", "print.key=true")
    assert read("keys-java", 5, *shown) == read("keys-ours", 5, *shown)
    run = ("--topic", "file", "--num-records", 50, "--payload-file", file_with("a\r\nb\r\n"))
    settings = ("--producer-props", "bootstrap.servers=" + broker().bootstrap, "acks=0")
    out = succeeds(PRODUCER, *run, *settings, "--warmup-records", 10)
    assert "\n40 steady state records sent" in out and set(read("file", 50)) == {"a", "b"}
    run = (*server(), "--topic", "file", "--num-records", 2)
    fails("Exactly one of", PRODUCER, *run)
    fails("2 records were not acknowledged", PRODUCER, *run, "--record-size", 2 << 20)


def test_dump_log_prints_like_kafka():
    with type(broker())(overrides={"group.initial.rebalance.delay.ms": 0}) as own:
        topic = ("--bootstrap-server", own.bootstrap, "--topic", "dump")
        reader = ("--property", "parse.key=true", "--property", "parse.headers=true")
        lines = "".join(f"a:b,c:d\tk{n}\t{'v' * 900}\n" for n in range(40)).encode()
        succeeds("kafka-console-producer", *topic, *reader, "--batch-size", 3000, stdin=lines)
        succeeds("kafka-console-producer", *topic, "--compression-codec", "lz4", stdin=b"x\n\n")
        group = ("--group", "g", "--from-beginning", "--max-messages", 3)
        succeeds("kafka-console-consumer", *topic, *group)
        own.stop()
        data = shutil.copytree(own.data_dir, os.path.join(scratch(), "data"))
    base = os.path.join(data, "dump-0", "0" * 20)
    files = ",".join(sorted(glob.glob(os.path.join(data, "dump-0", "0*"))))
    assert same(DUMP, "--files", files).out.count("\noffset: ") > 1
    assert "key: k39 payload: v" in same(DUMP, "--files", base + ".log", "--print-data-log").out
    same(DUMP, "--files", base + ".log", "--deep-iteration", "--max-bytes", 7000)
    same(DUMP, "--files", base + ".log", "--print-data-log", "--skip-record-metadata")
    same(DUMP, "--files", f"{base}.index,{base}.timeindex", "--index-sanity-check")
    offsets = ",".join(glob.glob(os.path.join(data, "__consumer_offsets-*", "*.log")))
    assert '"assignedPartitions"' in same(DUMP, "--files", offsets, "--offsets-decoder").out
    metadata = ("--files", os.path.join(data, "__cluster_metadata-0", "0" * 20 + ".log"))
    known = java(DUMP, *metadata, "--cluster-metadata-decoder").out.splitlines()
    printed = succeeds(DUMP, *metadata, "--cluster-metadata-decoder")
    assert '"type":"TOPIC_RECORD"' in printed and "Error at" not in printed
    assert {line for line in known if "Error at" not in line} <= set(printed.splitlines())
    with open(base + ".log", "r+b") as segment:
        segment.seek(100)
        segment.write(b"#")
        segment.truncate(os.path.getsize(base + ".log") - 5)
    damaged = same(DUMP, "--files", base + ".log").out
    assert "isvalid: false" in damaged and "invalid bytes at the end" in damaged
    fails("No such file", DUMP, "--files", base + "1.log")


if __name__ == "__main__":
    main(globals())
