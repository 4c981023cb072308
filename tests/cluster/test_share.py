#!/usr/bin/env python3
"""ShareFetch and ShareAcknowledge on one broker, request by request."""

import atexit
import contextlib
import functools
import itertools
import base64
import os
import sys
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
import wire
from client import NONE, wait_for
from disk_files import evict
from share import (
    ACCEPT,
    DEADLINE_S,
    GAP,
    INVALID_EPOCH,
    INVALID_RECORD_STATE,
    INVALID_REQUEST,
    NO_ROOM,
    NO_SESSION,
    NOT_LEADER,
    REJECT,
    RELEASE,
    RENEW,
    UNKNOWN_ID,
    UNKNOWN_PARTITION,
    Queue,
    configure,
    offsets_of,
    partitions_of,
    ranges_in,
    ranges_of,
    started,
)
from transactional import TransactionalProducer

RECORD_LIMIT = 1
LONG_WAIT_MS = 3_600_000  # a fetch that is not woken fails its test
SHORT_LOCK = {"share.record.lock.duration.ms": 1000}
SETTINGS = {
    "group.share.record.lock.duration.ms": 3_600_000,
    "group.share.max.record.lock.duration.ms": 3_600_000,
    "transaction.state.log.num.partitions": 1,
    "log.cleaner.backoff.ms": 50,
}


@functools.cache
def broker():
    """The one that the cases share. Its locks do not expire unless a group says so."""
    stack = contextlib.ExitStack()
    atexit.register(stack.close)
    return stack.enter_context(started(settings=SETTINGS))


def records_of(response):
    return [one for part in partitions_of(response) for one in wire.records_in(part["records"])]


def test_members_share_a_partition_and_acknowledge_single_records():
    queue = Queue.create(broker(), "single")
    queue.produce(5)
    queue.produce(5)
    with queue.member(version=1) as first, queue.member() as second:
        assert first.take(maxRecords=3) == [(0, 4, 1)]
        assert second.take() == [(5, 9, 1)]
        assert first.acknowledge((0, 4, [ACCEPT, RELEASE, REJECT, GAP, RELEASE])) == NONE
        summary = queue.summary()
        assert (summary["startOffset"], summary["deliveryCompleteCount"]) == (1, 2)
        response = second.fetch([(5, 9, ACCEPT)], maxWaitMs=LONG_WAIT_MS)
        assert ranges_of(response) == [(1, 1, 2), (4, 4, 2)]
        assert [record["offset"] for record in records_of(response)] == [0, 1, 2, 3, 4]
        assert second.acknowledge((1, 1, ACCEPT), (4, 4, ACCEPT)) == NONE
        assert queue.summary()["startOffset"] == 10
        assert ranges_of(first.fetch()) == []


def test_limits_of_a_fetch():
    queue = Queue.create(broker(), "limits")
    for _ in range(8):
        queue.produce(10)
    with queue.member() as member:
        assert member.take(maxRecords=3, shareAcquireMode=RECORD_LIMIT) == [(0, 2, 1)]
        assert member.take(maxRecords=12) == [(3, 19, 1)]
        assert member.take(maxBytes=1) == [(20, 29, 1)]
        assert member.take(maxRecords=40, batchSize=15) == [(30, 49, 1), (50, 69, 1)]
        assert ranges_of(member.fetch(maxRecords=0)) == []
        member.send_fetch(minBytes=2000, maxWaitMs=LONG_WAIT_MS)
        queue.produce(200)
        assert offsets_of(ranges_of(member.receive())) == list(range(70, 280))


def test_max_records_covers_all_partitions_and_each_gets_its_turn():
    queue = Queue.create(broker(), "many", partitions=4)
    for partition in range(4):
        queue.produce(50, partition)
    with queue.member(partitions=range(4)) as member:
        taken = dict.fromkeys(range(4), 0)
        while sum(taken.values()) < 200:
            response = member.fetch(maxRecords=30, shareAcquireMode=RECORD_LIMIT, maxWaitMs=5000)
            assert len(offsets_of(ranges_of(response))) <= 30
            for one in partitions_of(response):
                taken[one["partitionIndex"]] += len(offsets_of(ranges_in(one)))
        assert taken == dict.fromkeys(range(4), 50)
        for partition in range(4):
            member.send_fetch(maxWaitMs=LONG_WAIT_MS)
            queue.produce(1, partition)
            assert ranges_of(member.receive()) == [(50, 50, 1)]


def test_no_stall_when_producers_stop_while_records_are_outstanding():
    """A waiting fetch gets the records of a release, a closed session and a lost connection."""
    queue = Queue.create(broker(), "stall")
    queue.produce(3)
    with queue.member() as first, queue.member() as second, queue.member() as third:
        assert first.take() == [(0, 2, 1)]
        second.send_fetch(maxWaitMs=LONG_WAIT_MS)
        assert first.acknowledge((0, 0, RELEASE)) == NONE
        assert ranges_of(second.receive()) == [(0, 0, 2)]
        third.send_fetch(maxWaitMs=LONG_WAIT_MS)
        assert first.close_session((1, 1, ACCEPT)) == NONE
        assert ranges_of(third.receive()) == [(2, 2, 2)]
        third.send_fetch(maxWaitMs=LONG_WAIT_MS)
        second.client.close()
        assert ranges_of(third.receive()) == [(0, 0, 3)]


def test_locks_expire_until_the_delivery_limit():
    queue = Queue.create(
        broker(), "expiry", configs={**SHORT_LOCK, "share.delivery.count.limit": 2}
    )
    queue.produce(2)
    with queue.member() as first, queue.member() as second:
        assert first.take() == [(0, 1, 1)]
        response = second.fetch(maxWaitMs=LONG_WAIT_MS)
        assert (ranges_of(response), response["acquisitionLockTimeoutMs"]) == ([(0, 1, 2)], 1000)
        queue.wait_start(2)
        assert ranges_of(first.fetch()) == []


def test_a_renewal_extends_the_lock():
    """The renewal takes the lock duration of its time, which is longer than the test."""
    queue = Queue.create(broker(), "renewal", configs={"share.record.lock.duration.ms": 4000})
    queue.produce(2)
    with queue.member() as first, queue.member() as second:
        assert first.take() == [(0, 1, 1)]
        configure(queue.cluster, queue.group, {"share.record.lock.duration.ms": 3_600_000})
        assert first.acknowledge((0, 0, RENEW)) == INVALID_REQUEST
        if first.acknowledge((0, 0, RENEW), isRenewAck=True) == INVALID_RECORD_STATE:
            raise cases.Skip("the machine is so slow that the lock expired before its renewal")
        assert second.take() == [(1, 1, 2)]
        assert first.fetch([(0, 0, RENEW)], isRenewAck=True)["errorCode"] == INVALID_REQUEST
        configure(queue.cluster, queue.group, {"share.renew.acknowledge.enable": "false"})
        assert first.acknowledge((0, 0, RENEW), isRenewAck=True) == INVALID_RECORD_STATE
        assert first.acknowledge((0, 0, ACCEPT)) == NONE


def test_the_lock_limit_counts_only_open_records():
    queue = Queue.create(broker(), "window", configs={"share.partition.max.record.locks": 100})
    for _ in range(5):
        queue.produce(60)
    with queue.member() as first, queue.member() as second:
        assert first.take(shareAcquireMode=RECORD_LIMIT) == [(0, 99, 1)]
        assert ranges_of(second.fetch()) == []
        second.send_fetch(maxWaitMs=LONG_WAIT_MS)
        assert first.acknowledge((1, 99, ACCEPT)) == NONE
        assert ranges_of(second.receive()) == [(100, 239, 1)]
        assert second.acknowledge((100, 239, ACCEPT)) == NONE
        assert second.take() == [(240, 299, 1)]


def test_a_released_record_waits_for_its_backoff():
    queue = Queue.create(broker(), "backoff", configs={"ottla.share.retry.backoff.ms": 150})
    queue.produce(1)
    with queue.member() as member:
        assert member.take() == [(0, 0, 1)]
        for delivery, backoff_s in ((2, 0.15), (3, 0.3)):
            released = time.monotonic()
            response = member.fetch([(0, 0, RELEASE)], maxWaitMs=LONG_WAIT_MS)
            assert ranges_of(response) == [(0, 0, delivery)]
            assert time.monotonic() - released > backoff_s - 0.01, "delivered early"
        configure(queue.cluster, queue.group, {"ottla.share.retry.backoff.ms": 3_600_000})
        assert member.acknowledge((0, 0, RELEASE)) == NONE
        queue.produce(1)
        assert member.take() == [(1, 1, 1)]


def test_bad_acknowledgements_change_nothing():
    queue = Queue.create(broker(), "bad")
    queue.produce(4)
    queue.produce(4)
    with queue.member() as first, queue.member() as second:
        assert (first.take(maxRecords=1), second.take()) == ([(0, 3, 1)], [(4, 7, 1)])
        for batches in (
            [(1, 0, ACCEPT)],
            [(-1, 0, ACCEPT)],
            [(0, 0, [])],
            [(0, 0, 5)],
            [(0, 0, -1)],
            [(0, 2, [ACCEPT, ACCEPT])],
            [(2, 3, ACCEPT), (0, 1, ACCEPT)],
            [(0, 2**63 - 1, ACCEPT)],
        ):
            assert first.acknowledge(*batches) == INVALID_REQUEST, batches
        assert first.acknowledge((0, 1, ACCEPT), (1, 2, ACCEPT)) == INVALID_RECORD_STATE
        assert first.acknowledge((0, 4, ACCEPT)) == INVALID_RECORD_STATE
        assert queue.summary()["startOffset"] == 0
        assert first.acknowledge((0, 3, ACCEPT)) == NONE
        assert first.acknowledge((0, 3, ACCEPT)) == NONE, "offsets below the start are ignored"


def test_sessions_check_their_epoch_and_forget_partitions():
    queue = Queue.create(broker(), "session")
    with queue.member() as member:
        assert member.fetch(shareSessionEpoch=1)["errorCode"] == NO_SESSION
        assert member.fetch([(0, 0, ACCEPT)])["errorCode"] == INVALID_REQUEST
        for wrong in ({"groupId": None}, {"memberId": None}, {"memberId": "m" * 37}):
            assert member.fetch(**wrong)["errorCode"] == INVALID_REQUEST
        assert member.fetch(shareAcquireMode=2)["errorCode"] == INVALID_REQUEST
        assert member.acknowledge() == INVALID_EPOCH
        assert member.fetch()["errorCode"] == NONE
        assert member.fetch(shareSessionEpoch=5)["errorCode"] == INVALID_EPOCH
        queue.produce(1)
        forgotten = [{"topicId": queue.id, "partitions": [0]}]
        assert member.fetch(forgottenTopicsData=forgotten)["responses"] == []
        topics = [
            {"topicId": queue.id, "partitions": [{"partitionIndex": 7}]},
            {"topicId": b"\xff" * 16, "partitions": [{"partitionIndex": 0}]},
        ]
        errors = [one["errorCode"] for one in partitions_of(member.fetch(topics=topics))]
        assert errors == [UNKNOWN_PARTITION, UNKNOWN_ID]
        many = [{"topicId": queue.id, "partitions": [{"partitionIndex": i} for i in range(10001)]}]
        assert member.fetch(topics=many)["errorCode"] == NO_ROOM
        assert member.close_session() == NONE
        assert member.close_session() == NO_SESSION


def test_sessions_are_bounded():
    with started(settings={"group.share.max.share.sessions": 1}) as cluster:
        queue = Queue.create(cluster, "t")
        with queue.member() as first, queue.member() as second:
            assert first.fetch()["errorCode"] == NONE
            assert second.fetch(maxWaitMs=10)["errorCode"] == NO_ROOM
            first.client.close()
            wait_for("a session", lambda: second.fetch()["errorCode"] == NONE, DEADLINE_S)


def test_auto_offset_reset():
    now_ms = int(time.time() * 1000)
    for reset, start in (("earliest", 0), ("by_duration:PT5H", 2), ("latest", 4)):
        configs = {"share.auto.offset.reset": reset}
        queue = Queue.create(broker(), f"reset{start}", start=-1, configs=configs)
        queue.produce(4, times=[now_ms - hours * 3_600_000 for hours in (9, 8, 2, 1)])
        with queue.member() as member:
            taken = ranges_of(member.fetch())
            queue.wait_start(start)
            queue.produce(1)
            while 4 not in offsets_of(taken):
                taken += member.take()
            assert offsets_of(taken) == list(range(start, 5))


def test_read_committed_skips_aborted_records_and_markers():
    queue = Queue.create(broker(), "txn")
    everything = Queue(queue.cluster, "txn", "uncommitted")
    configure(queue.cluster, everything.group, {"share.isolation.level": "read_uncommitted"})
    everything.initialize(0)
    with queue.cluster.connect() as client, queue.member() as member:
        good, bad = TransactionalProducer(client, "good"), TransactionalProducer(client, "bad")
        bad.send("txn", 0, [b"a", b"a"])
        good.send("txn", 0, [b"c"])
        bad.send("txn", 0, [b"a"])
        good.end(commit=True)
        assert ranges_of(member.fetch()) == []
        member.send_fetch(maxWaitMs=LONG_WAIT_MS, maxRecords=1)
        bad.end(commit=False)
        assert ranges_of(member.receive()) == [(2, 2, 1)]
        bad.send("txn", 0, [b"c"])
        bad.end(commit=True)
        assert member.take() == [(6, 6, 1)]
        assert member.acknowledge((2, 2, ACCEPT), (6, 6, ACCEPT)) == NONE
        queue.wait_start(8)
    with everything.member() as member:
        assert member.take() == [(0, 3, 1), (6, 6, 1)]


def test_compacted_offsets_are_skipped():
    configs = {"cleanup_policy": "compact", "segment_ms": 1, "min_cleanable_dirty_ratio": 0}
    queue = Queue.create(broker(), "compacted", **configs)
    queue.produce(1, key=b"kept")
    queue.produce(2000, key=b"replaced")

    def is_compacted():
        queue.produce(1, key=b"replaced")
        with queue.cluster.connect() as client:
            return wire.read_batches(client.fetch("compacted", 0, 1).records)[0]["base_offset"] > 1

    wait_for("compaction", is_compacted, DEADLINE_S, 0.1)
    last = queue.produce(1, key=b"last")
    with queue.member() as member:
        taken = []
        while last not in taken:
            ranges = member.take(maxRecords=1)
            assert member.acknowledge(*[(a, b, ACCEPT) for a, b, _ in ranges]) == NONE
            taken += offsets_of(ranges)
        assert taken[0] == 0 and taken[1] > 2000
        assert queue.summary()["startOffset"] == last + 1


def test_the_log_start_offset_moves_past_records():
    queue = Queue.create(broker(), "retention")
    for _ in range(3):
        queue.produce(4)
    with queue.member() as member, queue.cluster.connect() as client:
        assert member.take(maxRecords=1) == [(0, 3, 1)]
        assert client.delete_records("retention", 0, 10) == (10, NONE)
        assert member.acknowledge((0, 3, [ACCEPT, RELEASE, ACCEPT, RELEASE])) == NONE
        assert member.take() == [(10, 11, 1)]
        queue.wait_start(10)


def test_a_deleted_topic_ends_the_wait_and_its_successor_starts_anew():
    queue = Queue.create(broker(), "deleted")
    queue.produce(2)
    with queue.member() as member, queue.cluster.connect() as client:
        assert member.take() == [(0, 1, 1)]
        member.send_fetch(maxWaitMs=LONG_WAIT_MS)
        assert client.delete_topics(["deleted"]) == {"deleted": NONE}
        (result,) = partitions_of(member.receive())
        assert result["errorCode"] in (UNKNOWN_PARTITION, UNKNOWN_ID, NOT_LEADER)
        successor = Queue.create(broker(), "deleted")
        successor.produce(1)
        assert member.acknowledge((0, 1, ACCEPT)) == UNKNOWN_ID
    with successor.member() as member:
        assert member.take() == [(0, 0, 1)]


def test_a_reset_state_replaces_the_cached_one():
    queue = Queue.create(broker(), "fenced")
    queue.produce(4)
    with queue.member() as member:
        assert member.take() == [(0, 3, 1)]
        assert member.close_session((0, 3, ACCEPT)) == NONE
    queue.produce(1)
    queue.initialize(2, epoch=2)
    with queue.member() as member:
        assert member.take() == [(2, 4, 1)]
        assert queue.state_call("DeleteShareGroupState", 0)["errorCode"] == NONE
        queue.initialize(1, epoch=2)
        assert member.acknowledge((2, 3, ACCEPT)) == NOT_LEADER
        assert member.take() == [(1, 4, 1)]


def dead_letters(cluster, topic, count):
    """[(headers, key, value)], once there are so many."""

    def read():
        with cluster.connect() as client:
            records = wire.records_in(client.fetch_to_end(topic, 0)["records"])
        return len(records) >= count and records

    records = wait_for("the dead letters", read, DEADLINE_S)
    return [(record["headers"], record["key"], record["value"]) for record in records]


def test_dead_letters_have_the_headers_of_kafka_and_the_topic_id():
    broker().create_topic(
        "dlq.a", errors_deadletterqueue_group_enable="true", max_message_bytes=999
    )
    configs = {
        "errors.deadletterqueue.topic.name": "dlq.a",
        "errors.deadletterqueue.copy.record.enable": "true",
        "share.delivery.count.limit": 2,
    }
    queue = Queue.create(broker(), "letters", configs=configs)
    queue.produce(3, key=b"key", codec=1)
    queue.cluster.produce("letters", 0, wire.batch([b"x" * 2000]))
    with queue.member() as member:
        assert member.take() == [(0, 3, 1)]
        assert member.acknowledge((0, 3, [ACCEPT, REJECT, RELEASE, REJECT])) == NONE
        assert member.take() == [(2, 2, 2)]
        dead_letters(queue.cluster, "dlq.a", 2)
        assert member.acknowledge((2, 2, RELEASE)) == NONE
    queue.wait_start(4)

    topic_id = base64.urlsafe_b64encode(queue.id).rstrip(b"=")

    def headers(offset, count, message):
        names = ("topic", "partition", "offset", "group", "delivery.count", "message", "topic.id")
        values = (b"letters", b"0", offset, b"letters-workers", count, message, topic_id)
        return [(f"__dlq.errors.{name}", value) for name, value in zip(names, values, strict=True)]

    assert dead_letters(queue.cluster, "dlq.a", 3) == [
        (headers(b"1", b"1", b"Offset rejected by client."), b"key", b"value 1"),
        (headers(b"3", b"1", b"Offset rejected by client."), None, None),
        (headers(b"2", b"2", b"Offset delivery count exceeded the threshold."), b"key", b"value 2"),
    ]


def test_a_dead_letter_waits_for_its_topic_through_a_crash():
    with started(settings=SETTINGS) as cluster:
        queue = Queue.create(cluster, "t", configs={"errors.deadletterqueue.topic.name": "dlq.t"})
        queue.produce(2)
        with queue.member() as member:
            assert member.take() == [(0, 1, 1)]
            assert member.acknowledge((0, 1, [REJECT, ACCEPT])) == NONE
        wait_for("the warning", lambda: "it does not exist" in cluster[1].log_tail(), DEADLINE_S)
        cluster.kill(1)
        cluster.start(1)
        assert queue.summary()["startOffset"] == 0
        with queue.member() as member:
            assert ranges_of(member.fetch()) == []
            cluster.alter_configs(
                4, "", {"errors.deadletterqueue.auto.create.topics.enable": "true"}
            )
            queue.wait_start(2)
        ((headers, key, value),) = dead_letters(cluster, "dlq.t", 1)
        assert (dict(headers)["__dlq.errors.offset"], key, value) == (b"0", None, None)


def test_a_declared_dead_letter_topic_is_created_from_its_declaration():
    with tempfile.NamedTemporaryFile("w", buffering=1) as file:
        config = "{errors.deadletterqueue.group.enable: true}"
        print(f"topics: [{{name: dlq.t, partitions: 4, config: {config}}}]", file=file)
        creates = {"errors.deadletterqueue.auto.create.topics.enable": "true"}
        with started(settings=SETTINGS | creates | {"ottla.init.file": file.name}) as cluster:
            assert cluster.connect().delete_topics(["dlq.t"]) == {"dlq.t": 0}
            queue = Queue.create(
                cluster, "t", configs={"errors.deadletterqueue.topic.name": "dlq.t"}
            )
            queue.produce(1)
            with queue.member() as member:
                assert member.take() == [(0, 0, 1)]
                assert member.acknowledge((0, 0, [REJECT])) == NONE
                queue.wait_start(1)
            assert len(cluster.connect().metadata()["dlq.t"][1]) == 4


def evict_topic(cluster, topic):
    """Drops the topic's files from the page cache."""
    for path in Path(cluster[1].data_dir).glob(f"{topic}-*/*.log"):
        evict(path)


def test_records_and_dead_letters_come_from_a_cold_log():
    broker().create_topic("dlq.cold", errors_deadletterqueue_group_enable="true")
    configs = {
        "share.auto.offset.reset": "by_duration:P1D",
        "errors.deadletterqueue.topic.name": "dlq.cold",
        "errors.deadletterqueue.copy.record.enable": "true",
    }
    queue = Queue.create(broker(), "cold", start=-1, configs=configs)
    for _ in range(30):
        queue.produce(20)
    broker().restart(1)
    with queue.member() as member:
        records = {}
        while len(records) < 600:
            evict_topic(broker(), "cold")
            response = member.fetch(maxRecords=250, maxWaitMs=LONG_WAIT_MS)
            records |= {record["offset"]: record["value"] for record in records_of(response)}
        assert records == {offset: b"value %d" % (offset % 20) for offset in range(600)}
        evict_topic(broker(), "cold")
        assert member.acknowledge((599, 599, REJECT)) == NONE
    assert dead_letters(broker(), "dlq.cold", 1)[0][2] == b"value 19"


def test_concurrent_members_accept_each_record_once():
    partitions, batches = range(4), 40
    queue = Queue.create(
        broker(), "busy", len(partitions), configs={"share.delivery.count.limit": 10}
    )
    accepted, total = [], len(partitions) * batches * 10
    deadline = time.monotonic() + DEADLINE_S

    def work(mode):
        with queue.member(partitions) as member:
            while len(accepted) < total and time.monotonic() < deadline:
                response = member.fetch(maxWaitMs=50, maxRecords=7, shareAcquireMode=mode)
                for one in partitions_of(response):
                    member.partitions = [one["partitionIndex"]]
                    for first, last, count in ranges_in(one):
                        kind = RELEASE if count == 1 and first % 3 == 0 else ACCEPT
                        assert member.acknowledge((first, last, kind)) == NONE
                        offsets = range(first, last + 1) if kind == ACCEPT else ()
                        accepted.extend((one["partitionIndex"], offset) for offset in offsets)

    with ThreadPoolExecutor(6) as pool:
        workers = [pool.submit(work, number % 2) for number in range(6)]
        for _, partition in itertools.product(range(batches), partitions):
            queue.produce(10, partition)
        for worker in workers:
            worker.result()
    assert sorted(accepted) == list(itertools.product(partitions, range(batches * 10)))


def test_the_shared_broker_stops_cleanly_with_a_waiting_fetch():
    queue = Queue.create(broker(), "stop")
    queue.produce(1)
    with queue.member() as member:
        assert member.take() == [(0, 0, 1)]
        member.send_fetch(maxWaitMs=LONG_WAIT_MS)
        broker().restart(1)


if __name__ == "__main__":
    cases.main("cluster", globals())
