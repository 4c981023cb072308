#!/usr/bin/env python3
"""Disk operations follow the bytes, not the partitions: a round costs a log about one write. The
cases count a broker's calls while hundreds of logs go through a few rounds."""

import collections
import os
import sys
from pathlib import Path

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
import checkpoint_files
from client import NONE, Client, Tail, batch, error_codes, read_batches, until
from cluster import Cluster
from faulty import Faulty
from mounts import Mounted, enter_namespace
from transactional import TRANSACTIONAL, TransactionalProducer

TAGS = {"*": "ci"}
TOPICS = [f"t{number}" for number in range(300)]
ROUNDS, ROUND_PASSES, VALUE = 3, 8, Tail(bytes(10000))
# A round follows 3/8 of the journal, which is ROUND_PASSES batches for each log.
SETTINGS = {"journal.size.bytes": 64 << 20, "journal.file.bytes": 1 << 20, "ottla.shards": 2}


def produce_to_all(client, data, **fields):
    topics = [{"name": name, "partitionData": [{"index": 0, "records": data}]} for name in TOPICS]
    response = client.call("Produce", 9, acks=-1, timeoutMs=120000, topicData=topics, **fields)
    assert set(error_codes(response)) == {NONE}


def create(client, replicas=(1,)):
    place = {"numPartitions": -1, "replicationFactor": -1}
    place["assignments"] = [{"partitionIndex": 0, "brokerIds": list(replicas)}]
    topics = [{"name": name} | place for name in TOPICS]
    response = client.call("CreateTopics", 7, timeoutMs=120000, topics=topics)
    assert set(error_codes(response)) == {NONE}
    for name in TOPICS:
        client.wait_leader(name, 0)


def covered_logs(broker, offset):
    found = checkpoint_files.read(broker.data_dir)
    logs = (log for group, one in found.items() if group != 0 for log in one["partitions"])
    return sum(log["next_offset"] >= offset for log in logs)


def count(broker, play_round):
    """{operation: calls for each log and round}, outside the journal. The first round creates the
    files, and does not count."""
    play_round(0)
    until("the first round", lambda: covered_logs(broker, 1) >= len(TOPICS))
    broker.fault("TRACE")
    for number in range(1, ROUNDS + 1):
        play_round(number)
    broker.heal()
    calls = collections.Counter()
    for line in Path(broker.trigger + ".trace").read_text().splitlines():
        kind, path = line.split(" ", 1)
        if "/journal/" not in path:
            calls["log write" if kind == "write" and path.endswith(".log") else kind] += 1
    assert calls["log write"] >= len(TOPICS) and calls["sync"] > 0
    return collections.Counter({kind: n / len(TOPICS) / ROUNDS for kind, n in calls.items()})


def check(calls):
    """With a file for each checkpoint, and indexes in each sync, each of these is at least 2."""
    own_syncs = 0 if calls["syncfs"] > 0 else 1.5
    assert calls["write"] < 0.5 and calls["open"] < 0.5, calls
    assert calls["sync"] < 0.5 + own_syncs and calls["writeback"] < 1.7, calls
    assert calls["syncfs"] * len(TOPICS) <= 4, calls
    return ", ".join(f"{kind} {value:.2f}" for kind, value in sorted(calls.items()))


def idempotent_rounds(client):
    """Returns play_round, and a function that repeats the last batch."""
    producer, sent = client.init_producer_id()[1:], []

    def play_round(number):
        for _ in range(ROUND_PASSES + (2 if number == 0 else 0)):
            sent.append(batch([b""], producer, len(sent), tail=VALUE))
            produce_to_all(client, sent[-1])

    return play_round, sent


def test_an_idempotent_load_and_its_recovery():
    with Faulty(SETTINGS) as broker:
        with Client(broker.port, 120) as client:
            create(client)
            play_round, sent = idempotent_rounds(client)
            note = check(count(broker, play_round))
        broker.kill9()
        broker.start()
        with Client(broker.port, 120) as client:
            for name in TOPICS:
                client.wait_leader(name, 0)
                assert client.produce(name, 0, sent[-1]) == (NONE, len(sent) - 1)
            for offset in range(len(sent)):
                records = client.fetch(TOPICS[-1], 0, offset, partition_bytes=1).records
                assert read_batches(records)[0].base_offset == offset
        return note


def test_a_follower():
    with Cluster(2, SETTINGS, voters=1, kind=Faulty) as cluster:
        with cluster.connect(1, 120) as client:
            create(client, (1, 2))
            return check(count(cluster[2], idempotent_rounds(client)[0]))


def test_a_file_system_without_a_reliable_syncfs():
    with Mounted("ramfs", 0) as disk, Faulty(SETTINGS, data_dir=disk.data) as broker:
        with Client(broker.port, 120) as client:
            create(client)
            calls = count(broker, idempotent_rounds(client)[0])
        assert calls["syncfs"] == 0
        return check(calls)


def test_transactions():
    settings = SETTINGS | {"transaction.state.log.num.partitions": 1}
    with Faulty(settings) as broker, Client(broker.port, 120) as client:
        create(client)
        producer = TransactionalProducer(client, "p")
        sequences = iter(range(1000))

        def play_round(number):
            for name in TOPICS:
                until("the partition's addition", lambda n=name: producer.add(n, 0) == NONE)
            for _ in range(ROUND_PASSES + (2 if number == 0 else 0)):
                who = (producer.id, producer.epoch)
                data = batch([b""], who, next(sequences), tail=VALUE, flags=TRANSACTIONAL)
                produce_to_all(client, data, transactionalId="p")
            producer.end(commit=True)

        return check(count(broker, play_round))


def test_a_trickle():
    with Faulty(SETTINGS | {"checkpoint.interval.ms": 2000}) as broker:
        with Client(broker.port, 120) as client:
            create(client)
            producer = client.init_producer_id()[1:]

            def play_round(number):
                produce_to_all(client, batch([b"x"], producer, number))
                until("a round", lambda: covered_logs(broker, number + 1) >= len(TOPICS))

            return check(count(broker, play_round))


if __name__ == "__main__":
    enter_namespace()
    cases.main("disk", globals())
