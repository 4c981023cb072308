"""Transactions across plain, cached, tiered, compacted and delayed topics, and a group offset."""

import contextlib
import random
import threading
import time

import delayed
import wire
from confluent_kafka import Consumer, KafkaException, Producer, TopicPartition
from processor import SLOW_END_S, TIMEOUT_S
from transactional_offsets import send_offsets

from .logs import COMPACTED, DELAYED, TIERED, follow, values
from .workload import Workload, require, require_equal, until

PLAIN, REMOTE, STATE, LATER = (f"app-txn-{name}" for name in ("plain", "remote", "state", "later"))
CACHED = "app-txn-cached"  # transactions are synced there too, so a power cut loses none
TOPICS = {PLAIN: {"segment_ms": 20000}, REMOTE: TIERED, STATE: COMPACTED, LATER: DELAYED}
TOPICS[CACHED] = {"write_caching": "true", "flush_ms": 60000}
ABORTED, UPDATES_PER_KEY = b"aborted", 5


def numbered(count):
    return [b"%08d" % number for number in range(count)]


def key_of(number):
    return b"%d" % (number // UPDATES_PER_KEY)


class Transactions(Workload):
    """Transaction N writes N to each topic and commits the offset N + 1."""

    count = attempted = aborts = 0

    def start(self):
        for topic, configs in TOPICS.items():
            self.cluster.create_topic(topic, **configs)
        self.seen = {topic: [] for topic in (PLAIN, CACHED, REMOTE, LATER)}
        self.spawn(self.writers, self.write)
        self.spawn(self.readers, follow, self, [(topic, 0) for topic in self.seen], self.take)

    def take(self, message):
        self.seen[message.topic()].append(message.value())

    def write(self):
        settings = self.cluster.client_settings()
        own = {"transactional.id": self.group, "transaction.timeout.ms": 10000}
        with contextlib.closing(Consumer(settings | {"group.id": self.group})) as consumer:
            while not self.stop_reading.is_set():
                producer = Producer(settings | own | {"request.timeout.ms": 3000})
                try:
                    self.resume(producer, consumer)
                    if self.stop_writing.is_set():
                        return
                    while not self.stop_writing.wait(0.1) and self.transact(producer, consumer):
                        pass
                except KafkaException as error:
                    self.last_error = str(error)
                # Neither a purge nor the destructor has a timeout, so they get their own thread.
                closer = threading.Thread(target=producer.purge, daemon=True)
                del producer
                closer.start()

    def resume(self, producer, consumer):
        producer.init_transactions(TIMEOUT_S)
        (found,) = consumer.committed([TopicPartition(PLAIN, 0)], TIMEOUT_S)
        if found.error:
            raise KafkaException(found.error)
        offset = max(found.offset, 0)
        require(
            offset in (self.count, self.attempted), f"offset {offset} after {self.count} commits"
        )
        self.count = self.attempted = offset

    def transact(self, producer, consumer):
        """False if the producer must be replaced."""
        commits = random.random() < 0.7
        key = key_of(self.count if commits else self.count // 2)
        value = b"%08d" % self.count if commits else ABORTED
        producer.begin_transaction()
        for topic in TOPICS:
            producer.produce(topic, value, key, 0, headers=delayed.after(500))
        offsets = [TopicPartition(PLAIN, 0, self.count + 1)]
        send_offsets(producer, offsets, consumer.consumer_group_metadata(), TIMEOUT_S)
        if producer.flush(TIMEOUT_S):
            return False
        time.sleep(random.uniform(0, 0.2))  # so that most faults meet an open transaction
        started, self.attempted = time.monotonic(), self.count + commits
        (producer.commit_transaction if commits else producer.abort_transaction)(TIMEOUT_S)
        self.count, self.aborts = self.attempted, self.aborts + (not commits)
        return time.monotonic() - started < SLOW_END_S

    def progress(self):
        read = min(map(len, self.seen.values()))
        return {"commits": self.count, "aborts": self.aborts, "read": read}

    def is_drained(self):
        return self.progress()["read"] >= self.count

    def check_topics(self, cluster, count):
        expected = numbered(count)
        local = [*cluster.replicas(PLAIN), *cluster.replicas(CACHED)]
        for label, records in [*local, (REMOTE, cluster.read(REMOTE))]:
            require_equal(label, values(records), expected)
        for label, records in cluster.replicas(LATER):
            require_equal(label, sorted(values(records)), expected)
        state = {key_of(number): value for number, value in enumerate(expected)}
        for label, records in cluster.replicas(STATE):
            require_equal(label, {r["key"]: r["value"] for r in records}.items(), state.items())

    def check(self):
        require_equal("the offset", self.cluster.committed(self.group, PLAIN, 1), [self.count])
        self.check_topics(self.cluster, self.count)
        for topic, seen in self.seen.items():
            found = sorted(seen) if topic == LATER else seen
            require_equal(f"the consumer of {topic}", found, numbered(self.count))

    def acknowledged(self):
        return self.count

    def check_restored(self, cluster, acknowledged):
        (count,) = cluster.committed(self.group, PLAIN, 1)
        require(count >= acknowledged, f"{count} of {acknowledged} transactions are restored")
        until("the restored delayed transactions", lambda: len(cluster.read(LATER)) >= count)
        self.check_topics(cluster, count)

    def sabotage(self):
        self.cluster.produce(STATE, 0, wire.batch([ABORTED], key=key_of(0)))
