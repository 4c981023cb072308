#!/usr/bin/env python3
"""Every reader of a partition gets the same records, in every state of the log.

The readers take their positions before the log changes. The broker restarts before each of them
reads, so that none finds the data in a cache that another has filled.
"""

import contextlib
import fcntl
import os
import signal
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
import mqtt
import share
import tiering
from client import NONE, batch, read_batches, until, wait_log
from disk_files import flip
from tiering import Log
from transactional import TransactionalProducer

TOPIC, COUNT, BAD, CORRUPT_MESSAGE = "mqtt", 40, 9, 2
SETTINGS = {"log.cleaner.backoff.ms": 50}
ERRORS = "ottla_remote_read_errors_total"


def value(number):
    return b"%0100d" % number


# ---- Readers: read(last) returns the values from the reader's position up to `last`.


class Fetch:
    def __init__(self, log):
        self.log, self.offset = log, 0

    def read(self, last):
        if last == value(COUNT - 1):
            return [data for _, data in self.log.read(self.offset, committed=True)]
        found = []
        while last not in found:
            part = self.log.ask(lambda client: self.log.fetch(client, self.offset))
            assert part["records"], part
            for one in read_batches(part["records"]):
                found += one.values
                self.offset = one.base_offset + one.count
        return found

    def check_blocked(self):
        with self.log.cluster.connect() as client:
            assert self.log.fetch(client, self.offset)["errorCode"] == CORRUPT_MESSAGE


class ShareFetch:
    def __init__(self, log, group="workers", configs=None):
        self.queue = share.Queue(log.cluster, TOPIC, group)
        configs = {"share.isolation.level": "read_committed", **(configs or {})}
        share.configure(log.cluster, group, configs)
        self.queue.initialize(0)

    def read(self, last, verdict=share.ACCEPT):
        found = []

        def advance():
            for part in share.partitions_of(member.fetch(maxWaitMs=1000, maxRecords=3)):
                assert part["errorCode"] == NONE, part
                values = {one.base_offset: one.values for one in read_batches(part["records"])}
                for first, final, _ in share.ranges_in(part):
                    found.extend(values[offset][0] for offset in range(first, final + 1))
                    assert member.acknowledge((first, final, verdict)) == NONE
            return last in found

        with self.queue.member() as member:
            until("the acquired records", advance)
        return found

    def check_blocked(self):
        def errors():
            response = member.fetch()
            assert not share.ranges_of(response)
            return {part["errorCode"] for part in share.partitions_of(response)} - {NONE}

        with self.queue.member() as member:
            assert until("an error", errors) == {CORRUPT_MESSAGE}


class OrderedShareFetch(ShareFetch):
    def __init__(self, log):
        super().__init__(log, "ordered", {"ottla.share.order": "key"})


class DeadLetters:
    """All records are rejected at once, and their letters wait for the dead-letter topic."""

    def __init__(self, log):
        configs = {
            "errors.deadletterqueue.topic.name": "dlq.all",
            "errors.deadletterqueue.copy.record.enable": "true",
        }
        self.source = ShareFetch(log, "rejecters", configs)
        self.source.read(value(COUNT - 1), share.REJECT)
        self.cluster, self.letters, self.offset = log.cluster, Log(log.cluster, "dlq.all"), 0

    def read(self, last):
        def written():
            assert not share.ranges_of(member.fetch())  # loads the share partition
            found = [data for _, data in self.letters.read(self.offset)]
            return last in found and found

        if self.offset == 0:
            self.cluster.create_topic("dlq.all", errors_deadletterqueue_group_enable="true")
        with self.source.queue.member() as member:
            found = until("the dead letters", written)
        self.offset += len(found)
        return [data for data in found if data]  # a compacted record's letter has no value

    def check_blocked(self):
        wait_log(self.cluster[1], "the original cannot be read")
        self.source.queue.wait_start(BAD)
        assert self.letters.offset() == self.offset


class Mqtt:
    """The session has subscribed before the first record."""

    def __init__(self, log):
        self.broker, self.client = log.cluster[1], None

    def read(self, last):
        self.client = mqtt.connect(self.broker, "device", **mqtt.STORED)
        return [got.payload for got in self.client.until(last)] + [last]

    def check_blocked(self):
        self.client.ping()
        assert self.client.disconnect() == []
        # CONNACK follows the commit of the previous connection's position.
        assert mqtt.connect(self.broker, "device", **mqtt.STORED).disconnect() == []


READERS = (Fetch, ShareFetch, OrderedShareFetch, DeadLetters, Mqtt)

# ---- Contents: each writes the records, and returns the numbers of those that readers must get.


def plain(client):
    for number in range(COUNT):
        assert client.produce(TOPIC, 0, batch([value(number)], key=b"%d" % number))[0] == NONE
    return range(COUNT)


def repeated_keys(client):
    """Compaction leaves a gap at the start, and one that is longer than a segment."""
    kept = [3, 4, *range(20, COUNT)]
    for number in range(COUNT):
        key = b"%d" % (number if number in kept else 20)
        assert client.produce(TOPIC, 0, batch([value(number)], key=key))[0] == NONE
    return kept


def transactions(client):
    """Two producers interleave, and each aborts every other transaction."""
    producers, kept = [TransactionalProducer(client, name) for name in "ab"], []
    for turn, first in enumerate(range(0, COUNT, 4)):
        for number in range(first, first + 4):
            producers[number % 2].send(TOPIC, 0, [value(number)], key=b"k")
        for index, producer in enumerate(producers):
            producer.end(commit=index == turn % 2)
        kept += range(first + turn % 2, first + 4, 2)
    return kept


# ---- Changes of the log


def segments(log):
    return sorted(Path(log.cluster[1].data_dir, f"{TOPIC}-0").glob("0*"))


def make_cold(log):
    log.cluster.restart(1)
    log.offset()
    for path in segments(log):
        with contextlib.suppress(FileNotFoundError), path.open("rb") as file:
            os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)


def make_remote(log):
    log.alter(remote_storage_enable="true", local_retention_bytes=1)
    log.wait_remote(30)
    make_cold(log)
    log.wait_remote(30)


def make_compacted(log):
    log.alter(cleanup_policy="compact", min_cleanable_dirty_ratio=0)
    until("the compaction", lambda: len(log.read()) == 22)
    make_cold(log)


def first_object(log):
    url = log.cluster[1].overrides["ottla.remote.url"]
    return tiering.Directory(url.removeprefix("file://")).files()[0]


def flip_bit(log):
    """In the first byte of the value of record BAD. A second call restores it."""
    log.cluster.stop(1)
    rest = value(BAD)[1:] + b"\0"
    (path,) = [one for one in segments(log) if rest in one.read_bytes()]
    flip(path, path.read_bytes().index(rest) - 1, 0)
    log.cluster.start(1)


@contextlib.contextmanager
def prepared(write):
    with tiering.directory() as store:
        cluster = tiering.new_cluster(1, {**store.settings, **SETTINGS})
        mqtt.enable(cluster[1])
        with cluster:
            cluster.create_topic(TOPIC, internal_segment_bytes=1100)
            tiering.share_queue(cluster, TOPIC, share_auto_offset_reset="earliest")
            mqtt.subscriber(cluster[1], "#", "device", **mqtt.STORED).disconnect()
            with cluster.connect() as client:
                expected = [value(number) for number in write(client)]
            log = Log(cluster, TOPIC)
            yield log, [kind(log) for kind in READERS], expected


def check_read(reader, expected):
    found = reader.read(expected[-1])
    assert found == expected, f"{type(reader).__name__} got {[int(one) for one in found]}"


def check_readers(write, change=None):
    with prepared(write) as (log, readers, expected):
        for reader in readers:
            if change:
                change(log)
            check_read(reader, expected)


def test_local():
    check_readers(plain)


def test_cold():
    check_readers(plain, make_cold)


def test_remote():
    check_readers(plain, make_remote)


def test_compacted():
    check_readers(repeated_keys, make_compacted)


def test_aborted_local():
    check_readers(transactions)


def test_aborted_cold():
    check_readers(transactions, make_cold)


def test_aborted_remote():
    check_readers(transactions, make_remote)


def test_corrupt():
    """A reader stops before a corrupt batch, and continues there when the file is restored."""
    with prepared(plain) as (log, readers, expected):
        flip_bit(log)
        for reader in readers:
            make_cold(log)
            check_read(reader, expected[:BAD])
            reader.check_blocked()
        flip_bit(log)
        for reader in readers:
            check_read(reader, expected[BAD:])


def test_store_outage():
    """A reader whose downloads fail gets all records when the store is back."""
    with prepared(plain) as (log, readers, expected), ThreadPoolExecutor(1) as pool:
        for reader in readers:
            make_remote(log)
            path = first_object(log)
            data = path.read_bytes()
            path.unlink()
            reading = pool.submit(check_read, reader, expected)
            until("a failed download", lambda: tiering.metric(log.cluster, ERRORS) > 0)
            path.write_bytes(data)
            reading.result()


def test_a_stalled_download_does_not_block_other_subscribers():
    with prepared(plain) as (log, _, expected):
        broker = log.cluster[1]
        mqtt.subscriber(broker, "#", "recent", **mqtt.STORED).disconnect()
        mqtt.connect(broker).publish("k", "end")
        make_remote(log)
        with first_object(log).open("r+b") as file:
            # Until the file is closed, the lease blocks every other open().
            signal.signal(signal.SIGIO, signal.SIG_IGN)
            fcntl.fcntl(file, fcntl.F_SETLEASE, fcntl.F_WRLCK)
            device = mqtt.connect(broker, "device", **mqtt.STORED)
            until("a download", lambda: fcntl.fcntl(file, fcntl.F_GETLEASE) != fcntl.F_WRLCK)
            assert mqtt.connect(broker, "recent", **mqtt.STORED).until() == []
            device.ping()
            assert not device.early
        assert [got.payload for got in device.until()] == expected


if __name__ == "__main__":
    cases.main("disk", globals())
