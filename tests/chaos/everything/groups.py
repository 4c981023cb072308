"""A workload for each group type, with two members."""

import contextlib
import random
import time

import confluent_kafka as kafka
import mirroring
import share
from client import COORDINATOR_BUSY, LOST, read_batches
from group_members import FENCED_EPOCH, UNKNOWN_MEMBER, StreamsMember
from worker import OFFSET_FETCH_FAILED

from .logs import READING, Records
from .workload import require, require_equal, until

MEMBERS = 2


def short_sessions(kind):
    times = {"heartbeat.interval.ms": 1000, "session.timeout.ms": 6000}
    return {f"group.{kind}.{limit}{key}": times[key] for key in times for limit in ("", "min.")}


class Group(Records):
    """The members read every record. `done` counts those with a confirmed commit."""

    def start_consumers(self):
        self.done = [0] * self.PARTITIONS
        for _ in range(MEMBERS):
            self.spawn(self.readers, self.consume)

    def progress(self):
        return super().progress() | {"committed": min(self.done)}

    def is_drained(self):
        return self.done == self.sent

    def check_reads(self, label, partition, log):
        require_equal(f"the members' reads of {label}", sorted(set(self.seen[partition])), log)


class OffsetGroup(Group):
    """A committed offset never goes back."""

    def start(self):
        super().start()
        self.repeat(lambda: self.check_offsets(self.cluster, list(self.done)), 2)

    def check_offsets(self, cluster, done):
        found = cluster.committed(self.group, self.topic, self.PARTITIONS)
        has_kept = all(map(int.__ge__, found, done, strict=False))
        require(has_kept, f"offsets {found} after a commit of {done}")

    def check(self):
        super().check()
        self.check_offsets(self.cluster, self.sent)

    def acknowledged(self):
        return super().acknowledged(), list(self.done)

    def check_restored(self, cluster, acknowledged):
        super().check_restored(cluster, acknowledged[0])
        self.check_offsets(cluster, acknowledged[1])

    def sabotage(self):
        with self.cluster.coordinator(self.group) as client:
            mirroring.commit(client, self.group, self.topic, 1)


class Classic(OffsetGroup):
    MEMBER = {"session.timeout.ms": 6000, "heartbeat.interval.ms": 1000}

    def consume(self):
        own = {"group.id": self.group, "auto.offset.reset": "earliest"}
        settings = self.cluster.client_settings() | READING | self.MEMBER | own
        while not self.stop_reading.is_set():
            with contextlib.closing(kafka.Consumer(settings)) as consumer:
                self.run_member(consumer)

    def run_member(self, consumer):
        pending = {}
        consumer.subscribe([self.topic], on_revoke=lambda *_: pending.clear())
        while not self.stop_reading.is_set():
            message = consumer.poll(0.2)
            if message is not None and message.error():
                self.last_error = message.error()
                if message.error().fatal() or OFFSET_FETCH_FAILED in message.error().str():
                    return
            elif message is not None:
                self.take(message)
                pending[message.partition()] = message.offset() + 1
            elif pending:
                self.commit(consumer, pending)

    def commit(self, consumer, pending):
        offsets = [
            kafka.TopicPartition(self.topic, partition, max(offset, self.done[partition]))
            for partition, offset in pending.items()
        ]
        try:
            for one in consumer.commit(offsets=offsets, asynchronous=False):
                if one.error is None:
                    self.done[one.partition] = one.offset
                    pending.pop(one.partition, None)
        except kafka.KafkaException as error:
            self.last_error = str(error)


class Consumer(Classic):
    SETTINGS, MEMBER = short_sessions("consumer"), {"group.protocol": "consumer"}


class Streams(OffsetGroup):
    """Only Java has a client for this protocol, so these members send the requests themselves."""

    SETTINGS = short_sessions("streams")

    def consume(self):
        member = StreamsMember(None, [{"subtopologyId": "0", "sourceTopics": [self.topic]}])
        member.group = self.group
        while not self.stop_reading.wait(0.5):
            try:
                with self.cluster.coordinator(self.group) as member.client:
                    while not self.stop_reading.wait(1) and self.heartbeat(member):
                        for _, partition in member.owned:
                            self.process(member, partition)
            except LOST as error:
                self.last_error = error

    def heartbeat(self, member):
        error = member.send()
        if error in (UNKNOWN_MEMBER, FENCED_EPOCH):
            member.epoch, member.owned, member.standby = 0, set(), set()
        elif error == 0:
            member.epoch = member.response["memberEpoch"]
            member.take(member.response)
        else:
            require(error in COORDINATOR_BUSY, member.response)
        return error == 0

    def process(self, member, partition):
        with self.cluster.connect_leader(self.topic, partition) as client:
            batches = read_batches(
                client.fetch(self.topic, partition, self.done[partition]).records
            )
        records = [pair for one in batches for pair in enumerate(one.values, one.base_offset)]
        self.seen[partition] += records
        if records and member.commit(self.topic, partition, records[-1][0] + 1) == 0:
            self.done[partition] = records[-1][0] + 1


class Share(Group):
    """No record is delivered after its acceptance was confirmed, and the queue ends empty."""

    SETTINGS = short_sessions("share") | {
        "group.share.record.lock.duration.ms": 4000,
        "group.share.max.delivery.count.limit": 25,
    }

    def start_consumers(self):
        configs = {"share.auto.offset.reset": "earliest", "share.delivery.count.limit": 25}
        share.configure(self.cluster, self.group, configs)
        self.accepted = {}  # (partition, offset): delivery count
        super().start_consumers()

    def consume(self):
        own = {"group.id": self.group, "share.acknowledgement.mode": "explicit"}
        with kafka.ShareConsumer(self.cluster.client_settings() | own) as consumer:
            consumer.subscribe([self.topic])
            while not self.stop_reading.is_set():
                try:
                    self.process(consumer)
                except kafka.KafkaException as error:
                    self.last_error = str(error)
                    time.sleep(0.1)

    def process(self, consumer):
        taken = {}
        for message in consumer.poll(0.5):
            require(not message.error(), message.error())
            self.take(message)
            place, count = (message.partition(), message.offset()), message.delivery_count()
            # An older delivery, whose lock has expired, may reach its member late.
            require(
                count <= self.accepted.get(place, count), f"{place} is back after its acceptance"
            )
            if count == 1 and random.random() < 0.1:
                consumer.acknowledge(message, kafka.AcknowledgeType.RELEASE)
            else:
                consumer.acknowledge(message)
                taken[place] = count
        confirmed = {
            one.partition for one, error in consumer.commit_sync(10.0).items() if not error
        }
        for place, count in taken.items():
            if place[0] in confirmed:
                require(place not in self.accepted, f"{place} was accepted twice")
                self.accepted[place] = count
                self.done[place[0]] += 1

    def start_offsets(self):
        def attempt():
            topics = [{"topicName": self.topic, "partitions": list(self.partitions)}]
            groups = [{"groupId": self.group, "topics": topics}]
            with self.cluster.coordinator(self.group) as client:
                (group,) = client.call("DescribeShareGroupOffsets", 1, groups=groups)["groups"]
            found = [one for topic in group["topics"] for one in topic["partitions"]]
            return not any(one["errorCode"] for one in found) and found

        found = until("the share group's offsets", attempt)
        return [one["startOffset"] for one in sorted(found, key=lambda one: one["partitionIndex"])]

    def is_drained(self):
        return self.start_offsets() == self.sent

    def check(self):
        super().check()
        require_equal("the start offsets", self.start_offsets(), self.sent)

    def sabotage(self):
        topics = [
            {"topicName": self.topic, "partitions": [{"partitionIndex": 0, "startOffset": 1}]}
        ]

        def is_reset():
            with self.cluster.coordinator(self.group) as client:
                client.call("AlterShareGroupOffsets", 0, groupId=self.group, topics=topics)
            return self.start_offsets()[0] == 1

        until("a reset of the share group", is_reset)
