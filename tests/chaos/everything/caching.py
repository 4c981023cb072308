"""Workloads on topics with write.caching (docs/reference/durability.md)."""

import itertools
import time
from dataclasses import dataclass

from client import NONE, RETRIABLE, batch, read_batches
from pipeline import fetch

from .nodes import Replica
from .workload import Workload, require, require_equal, say, until

FLUSH_S = 2
LATE_SYNC_S = 3  # a node that starts, or gets no CPU, syncs late
OUT_OF_ORDER_SEQUENCE = 45


@dataclass
class Write:
    number: int
    sent: float  # the time of the first attempt
    acknowledged: float = 0
    offset: int = -1
    epoch: int = -1  # the leader epoch, if the record was read back

    @property
    def value(self):
        """A large one makes its partition sync the segment instead of the journal."""
        return b"%08d" % self.number + bytes(40000 if self.number % 50 == 20 else self.number % 97)


class Caching(Workload):
    """Only a power cut of two nodes loses records, and only those of the last flush.ms. All others
    are at their acknowledged offsets, and the replicas are equal.

    The idempotent producer sends its own requests, so that it knows the time of each."""

    REPLICAS = 3
    producer, sequence, pending, reads = None, 0, None, 0

    def start(self):
        self.writes = []  # the acknowledged ones
        self.create_topic()
        self.repeat(self.write, 0.1)

    def create_topic(self):
        configs = {"write_caching": "true", "flush_ms": FLUSH_S * 1000, "segment_ms": 20000}
        self.cluster.create_topic(self.topic, 1, self.REPLICAS, min_insync_replicas=1, **configs)

    def write(self):
        """One attempt; true if the record is acknowledged."""
        write = self.pending = self.pending or Write(len(self.writes), time.monotonic())
        with self.cluster.connect_leader(self.topic, 0) as client:
            self.last_error = error = self.send(client, write)
            if error == OUT_OF_ORDER_SEQUENCE and self.may_be_lost(self.writes[-1]):
                self.producer = None
            elif error != NONE:
                require(error in RETRIABLE, f"{write} got error {error}")
            else:
                write.acknowledged = time.monotonic()
                self.writes.append(write)
                self.pending, self.sequence = None, self.sequence + 1
                self.read_back(client, write)
        return error == NONE

    def send(self, client, write):
        if self.producer is None:
            error, *producer = client.init_producer_id()
            if error != NONE:
                return error
            self.producer, self.sequence = producer, 0
        data = batch([write.value], self.producer, self.sequence)
        error, write.offset = client.produce(self.topic, 0, data)
        return error

    def read_back(self, client, write):
        part = client.fetch(self.topic, 0, write.offset)
        require(part.error in RETRIABLE | {NONE}, f"error {part.error} for a read of {write}")
        for found in read_batches(part.records):
            require_equal(f"the read of {write}", found.values, [write.value])
            write.epoch, self.reads = found.epoch, self.reads + 1

    def progress(self):
        return {"written": len(self.writes), "read": self.reads}

    def check_outage(self, node, led):
        if (self.topic, 0) in led:
            self.wait_beyond({name: count + 1 for name, count in self.progress().items()})

    def finish(self):
        super().finish()
        until("the last record", self.write)

    def may_be_lost(self, write):
        end = write.acknowledged + FLUSH_S + LATE_SYNC_S
        return len({node for at, node in self.run.faults.power_cuts if write.sent < at < end}) > 1

    def read(self, cluster, node=None):
        """(leader epoch, value) for each offset of a replica."""
        replica, log = Replica(cluster, self.topic, 0, node), []
        while found := read_batches(fetch(replica, self.topic, 0, len(log), 1 << 20)["records"]):
            for one in found:
                require(one.base_offset == len(log), f"{self.topic} lacks offset {len(log)}")
                log += [(one.epoch, value) for value in one.values]
        return log

    def check(self):
        log = self.read(self.cluster)
        for node in self.cluster.partition(1, self.topic, 0)["replicaNodes"]:
            require_equal(f"{self.topic} on node {node}", self.read(self.cluster, node), log)
        values = [value for _, value in log]
        stored = set(values)
        self.kept = [one for one in self.writes if one.value in stored]
        require_equal(self.topic, values, [one.value for one in self.kept])
        require_equal(f"{self.topic}'s offsets", [one.offset for one in self.kept], range(len(log)))
        lost = [one for one in self.writes if one.value not in stored]
        for write in lost:
            require(self.may_be_lost(write), f"no power cut explains the loss of {write}")
        for _, tail in itertools.groupby(lost, lambda one: one.number - one.offset):
            self.check_lost_tail(list(tail), log)

    def check_lost_tail(self, tail, log):
        for write in tail:
            for epoch, _ in log[write.offset : write.offset + 1]:
                require(epoch > write.epoch, f"{write} was replaced in leader epoch {epoch}")
        # Producers wait for a late sync, so this bound needs no allowance.
        seconds = max(tail[-1].sent - tail[0].acknowledged, 0)
        text = f"{self.topic} lost {len(tail)} records of {seconds:.1f} s at {tail[0].offset}"
        require(seconds <= FLUSH_S, text)
        say(text)

    def acknowledged(self):
        return len(self.writes)

    def check_restored(self, cluster, acknowledged):
        """A backup may end with records that were lost afterwards."""
        label, found = f"the restored {self.topic}", [value for _, value in self.read(cluster)]
        expected = [one.value for one in self.kept if one.number < acknowledged]
        require_equal(label, found[: len(expected)], expected)
        stored = set(found)
        require_equal(label, found, [one.value for one in self.writes if one.value in stored])

    def sabotage(self):
        """Loses the last record without a power cut."""
        with self.cluster.connect(1) as client:
            assert client.delete_topics([self.topic]) == {self.topic: NONE}
        until(
            "the deletion",
            lambda: not any(self.cluster.partition(node, self.topic, 0) for node in self.cluster),
        )
        self.create_topic()
        values = [one.value for one in self.kept[:-1]]
        for at in range(0, len(values), 200):
            self.cluster.produce(self.topic, 0, batch(values[at : at + 200]))


class CachingPairs(Caching):
    REPLICAS = 2
