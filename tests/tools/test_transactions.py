#!/usr/bin/env python3
"""kafka-transactions, and transactions in the record tools, beside Kafka's."""

import glob
import os
import re
import shutil

from harness import broker, connect, fails, main, same, scratch, server, sorted_lines, succeeds, tag

# isort: split
from client import Client, batch, wait_for
from kafka_peer import KafkaBroker
from transactional import TransactionalProducer

TOOL, PERF, DUMP = "kafka-transactions", "kafka-producer-perf-test", "kafka-dump-log"
CONSUMER = "kafka-console-consumer"
SMALL = {"transaction.state.log.num.partitions": 1}


def without_duration(text):
    """Hides TransactionDurationMs, the column after the start time."""
    return re.sub(r"(\t\d{13} *\t)\d+ *\t", r"\1N\t", text)


def rows(text):
    return [[cell.strip() for cell in line.split("\t")[:-1]] for line in text.splitlines()[1:]]


def committed(topic, count, bootstrap=None):
    """The first values that a read_committed consumer gets."""
    words = ("--topic", topic, "--from-beginning", "--isolation-level", "read_committed")
    address = ("--bootstrap-server", bootstrap or broker().bootstrap)
    return succeeds(CONSUMER, *address, *words, "--max-messages", count).split()


@tag("jvm")
def test_list_and_describe():
    with connect() as client:
        client.create_topic("shown", 2)
        done, idle, busy = (TransactionalProducer(client, "s-" + n) for n in ("done", "ü", "busy"))
        done.send("shown", 0, [b"a"])
        done.end(True)
        busy.send("shown", 0, [b"b", b"c"])
    listing = (TOOL, *server(), "list", "--transactional-id-pattern")
    assert len(rows(same(*listing, "s-.*", normal=[sorted_lines]).out)) == 3
    assert rows(same(*listing, "s-b.*").out) == [["s-busy", "1", str(busy.id), "Ongoing"]]
    assert not rows(same(*listing, "s-b.*", "--duration-filter", 86400000).out)
    same(*listing, "(", code=1, err="Failed to list transactions")
    describe = (TOOL, *server(), "describe", "--transactional-id")
    for producer, state in ((done, "CompleteCommit"), (idle, "Empty"), (busy, "Ongoing")):
        (row,) = rows(same(*describe, producer.name, normal=[without_duration]).out)
        assert row[4] == state and row[8] == ("shown-0" if producer is busy else ""), row
    same(*describe, "absent", code=1, err="state of transactional-id `absent`")
    producers = (TOOL, *server(), "describe-producers", "--topic", "shown", "--partition")
    found = rows(same(*producers, 0, normal=[sorted_lines]).out)
    assert sorted(row[5] for row in found) == ["2", "None"], found
    assert not rows(same(*producers, 1, "--broker-id", 1).out)
    fails("partition shown-7 on broker 1", *producers, 7, "--broker-id", 1)
    fails("[transactional-id]", TOOL, *server(), "describe")
    fails("32767 bytes", *describe, "x" * 40000)


@tag("jvm")
def test_force_terminate():
    with connect() as client:
        client.create_topic("fenced")
        producers = [TransactionalProducer(client, "f-" + name) for name in ("java", "ours")]
        for producer in producers:
            producer.send("fenced", 0, [b"lost"])
        same(TOOL, *server(), "forceTerminateTransaction", "--transactionalId", "f-TWIN")
        assert [producer.state() for producer in producers] == ["Empty"] * 2
        assert all(producer.add("fenced", 0) in (47, 90) for producer in producers)
        last = TransactionalProducer(client, "f-last")
        last.send("fenced", 0, [b"kept"])
        last.end(True)
    assert committed("fenced", 1) == ["kept"]


@tag("jvm")
def test_abort():
    with connect() as client:
        client.create_topic("aborted")
        producers = [TransactionalProducer(client, "a-" + name) for name in "abc"]
        offsets = [producer.send("aborted", 0, [b"lost"]) for producer in producers]
        find = ("find-hanging", "--max-transaction-timeout", 0, "--topic", "aborted")
        assert not rows(same(TOOL, *server(), *find).out)
        same(TOOL, *server(), "find-hanging", code=1, err="requires either --topic or --broker-id")
        abort = (TOOL, *server(), "abort", "--topic", "aborted", "--partition", 0)
        same(*abort, "--start-offset", lambda name: offsets[name == "ours"])
        same(*abort, "--start-offset", offsets[0], code=1, err="Could not find any open")
        same(*abort, "--producer-id", 1, code=1, err="Missing required argument --producer-epoch")
        same(*abort, code=1, err="must be identified either with --start-offset")
        epochs = ("--producer-epoch", producers[2].epoch, "--coordinator-epoch", -1)
        succeeds(*abort, "--producer-id", producers[2].id, *epochs)
        client.produce("aborted", 0, batch([b"kept"]))
    assert committed("aborted", 1) == ["kept"]


@tag("slow")
def test_find_hanging_on_kafka():
    """Only Kafka can be made to take a write outside its transaction, which then hangs."""
    settings = {**SMALL, "transaction.partition.verification.enable": "false"}
    with KafkaBroker(overrides=settings) as own, Client(own.port) as client:
        client.create_topic("t", 2)
        sound, *stray = (TransactionalProducer(client, name) for name in ("sound", "a", "b"))
        sound.send("t", 1, [b"open"])
        offsets = [producer.write("t", 0, [b"stray"]) for producer in stray]
        find = (TOOL, "--bootstrap-server", own.bootstrap, "find-hanging")
        for scope in (("--broker-id", 1), ("--topic", "t"), ("--topic", "t", "--partition", 0)):
            found = same(*find, "--max-transaction-timeout", 0, *scope, normal=[sorted_lines])
            assert sorted(int(row[5]) for row in rows(found.out)) == offsets, found
        assert not rows(same(*find, "--topic", "t").out)


def test_perf_test_commits_transactions():
    with connect() as client:
        client.create_topic("perf", 3)
        client.create_topic("tight", max_message_bytes=200)
    run = (PERF, *server(), "--topic", "perf", "--payload-monotonic", "--num-records")
    paced = ("--throughput", 500, "--command-property", "batch.size=100")
    succeeds(*run, 200, *paced, "--transactional-id", "perf", "--transaction-duration-ms", 50)
    succeeds(*run, 1, "--command-property", "transactional.id=by-property")
    succeeds(*run, 1, "--transaction-duration-ms", 1000)
    assert sorted(map(int, committed("perf", 202))) == [0, 0, *range(200)]
    listed = succeeds(TOOL, *server(), "list", "--transactional-id-pattern", "perf.*|by-.*")
    assert [row[0][:21] for row in rows(listed)] == ["by-property", "perf", "performance-producer-"]
    with connect() as client:
        markers = sum(client.list_offset("perf", number)[2] for number in range(3)) - 202
        assert markers > 4, markers
        tight = (PERF, *server(), "--topic", "tight", "--num-records", 9, "--record-size", 300)
        fails("RecordTooLargeException", *tight, "--transactional-id", "tight")
        wait_for(
            "the abort",
            lambda: (
                "CompleteAbort"
                in succeeds(TOOL, *server(), "describe", "--transactional-id", "tight")
            ),
        )
    unsafe = ("--transactional-id", "x", "--producer-props", "acks=1")
    fails("needs enable.idempotence", *run, 1, *unsafe)
    fails("greater than zero", *run, 1, "--transaction-duration-ms", 0)


@tag("jvm")
def test_logs_of_transactions_print_like_kafka():
    with type(broker())(overrides=SMALL) as own, Client(own.port) as client:
        client.create_topic("t")
        one, other = (TransactionalProducer(client, name) for name in ("one", "other"))
        for value, commits in ((b"a", True), (b"b", False), (b"c", True)):
            one.send("t", 0, [value])
            other.send("t", 0, [value.upper()])
            one.end(commits)
            other.end(not commits)
        one.send("t", 0, [b"open"])
        assert committed("t", 3, own.bootstrap) == ["a", "B", "c"]
        formatter = "org.apache.kafka.tools.consumer.TransactionLogMessageFormatter"
        printed = same(
            CONSUMER,
            "--bootstrap-server",
            own.bootstrap,
            "--topic",
            "__transaction_state",
            "--from-beginning",
            "--formatter",
            formatter,
            "--max-messages",
            21,
            "--partition",
            0,
            normal=[lambda text: text.replace("\n", "")],
        ).out
        assert '"transactionStatus":"CompleteAbort"' in printed
        own.stop()
        data = shutil.copytree(own.data_dir, os.path.join(scratch(), "data"))
    printed = same(DUMP, "--files", ",".join(glob.glob(data + "/t-0/0*")), "--deep-iteration").out
    assert printed.count("endTxnMarker: ABORT") == printed.count("lastStableOffset") == 3
    logs = ",".join(glob.glob(data + "/__transaction_state-*/*.log"))
    printed = same(DUMP, "--files", logs, "--transaction-log-decoder").out
    assert '"transactionStatus":"PrepareCommit"' in printed


if __name__ == "__main__":
    main(globals())
