#!/usr/bin/env python3
"""Large batches are written once, to their partition log, and the journal only refers to them."""

import glob
import os
import random
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
import metrics
from client import NONE, STORAGE_ERROR, Client, Tail, batch, wait_for
from cluster import Cluster
from ottla import Broker

LARGE = 200000
TAIL = Tail(random.Random(1).randbytes(LARGE) + b"\0")


def placing():
    """Settings with metrics, and with a size for placing that does not follow the disk."""
    return {**metrics.listener(), "ottla.journal.bypass.bytes": 131072}


def write(client, sizes):
    """Produces a large batch for each true size and a small one for each other. Returns them as
    the log must have them, but for the first 16 bytes."""
    sent = [batch([b"%d" % i], tail=TAIL if large else None) for i, large in enumerate(sizes)]
    assert all(client.produce("t", 0, data)[0] == NONE for data in sent)
    return [data[16:] for data in sent]


def split(data):
    found = []
    while data:
        end = 12 + int.from_bytes(data[8:12], "big")
        found.append(data[16:end])
        data = data[end:]
    return found


def segments(broker):
    return sorted(glob.glob(os.path.join(broker.data_dir, "t-0", "*.log")))


def stored(broker):
    content = b""
    for path in segments(broker):
        with open(path, "rb") as file:
            content += file.read()
    return split(content)


def fetched(client, count):
    found = []
    while len(found) < count:
        response = client.fetch("t", 0, len(found))
        assert response.error == NONE and response.records, response.error
        found += split(response.records)
    return found


def journal_bytes(broker):
    return metrics.Scrape(broker).select("ottla_journal_written_bytes_total")[0][1]


def warm_up(client, brokers):
    """A log places batches once its segment is synced. Returns what it has written until then."""
    sent = []

    def is_placed():
        before = [journal_bytes(broker) for broker in brokers]
        sent.extend(write(client, [True] * 3))
        return all(
            0 < journal_bytes(one) - was < LARGE for one, was in zip(brokers, before, strict=True)
        )

    wait_for("batches that bypass the journal", is_placed)
    return sent


def test_large_batches_bypass_the_journal_and_survive_a_kill():
    with Broker(placing()) as broker:
        with Client(broker.port) as client:
            client.create_topic("t")
            sent, before = warm_up(client, [broker]), journal_bytes(broker)
            sent += write(client, [i % 3 > 0 for i in range(60)])
            assert journal_bytes(broker) - before < 40 * LARGE / 10
        for _ in range(2):
            broker.kill9()
            broker.start()
        with Client(broker.port) as client:
            assert fetched(client, len(sent)) == sent
        broker.stop()
        assert stored(broker) == sent


def test_a_batch_without_its_header_is_a_torn_tail_and_no_error():
    """The header may be torn too, so that it has a length but no magic."""
    with Broker() as broker:
        with Client(broker.port) as client:
            client.create_topic("t")
            sent = write(client, [False])
        broker.stop()
        data = batch([b"1"], tail=TAIL)
        with open(segments(broker)[0], "ab") as file:
            file.write(data[:12] + bytes(49) + data[61:])
        broker.start()
        with Client(broker.port) as client:
            assert fetched(client, 1) == sent
        log = broker.log_tail(100)
        assert "Truncated a torn write" in log and " ERROR " not in log, log


def test_the_key_turns_it_off():
    settings = {**placing(), "ottla.journal.bypass.bytes": 0}
    with Broker(settings) as broker, Client(broker.port) as client:
        client.create_topic("t")
        write(client, [True] * 40)
        assert journal_bytes(broker) > 40 * LARGE


def test_followers_place_batches_too():
    with Cluster(3, each={node: placing() for node in (1, 2, 3)}) as cluster:
        cluster.create_on("t", [1, 2, 3])
        with cluster.connect(cluster.wait_leader("t")) as client:
            sent = warm_up(client, [cluster[node] for node in cluster])
            sent += write(client, [i % 3 > 0 for i in range(30)])
        for node in cluster:
            cluster.kill(node)
        cluster.start_all()
        for node in cluster:
            cluster.give_lead("t", 0, node)
            with cluster.connect(node) as client:
                assert fetched(client, len(sent)) == sent


def test_a_segment_stays_until_a_checkpoint_covers_its_batches():
    with Broker(placing()) as broker:
        with Client(broker.port) as client:
            client.create_topic("t", segment_bytes=4 << 20)
            count = len(warm_up(client, [broker]) + write(client, [True] * 50))
            assert client.delete_records("t", 0, count) == (count, NONE)
            last = write(client, [True])
        broker.kill9()
        broker.overrides["checkpoint.interval.ms"] = 1000
        broker.start()
        with Client(broker.port) as client:
            assert split(client.fetch_to_end("t", 0, count)["records"]) == last
        wait_for("the deletion of the old segments", lambda: len(segments(broker)) == 1)


def test_a_corrupt_placed_batch_takes_its_replica_offline():
    with Broker(placing()) as broker:
        with Client(broker.port) as client:
            client.create_topic("t")
            client.create_topic("other")
            warm_up(client, [broker])
            write(client, [False])  # the last run's seal precedes this in the journal
        broker.kill9()
        size = os.path.getsize(segments(broker)[0])
        with open(segments(broker)[0], "r+b") as file:
            file.seek(size - 1000)
            file.write(b"flipped")
        broker.start()
        with Client(broker.port) as client:
            assert client.fetch("t", 0, 0).error == STORAGE_ERROR
            assert client.produce("other", 0, batch([b"x"])) == (NONE, 0)
        assert "is stored only in its partition log, where it is missing" in broker.log_tail(100)
        assert os.path.getsize(segments(broker)[0]) == size


if __name__ == "__main__":
    cases.main("disk", globals())
