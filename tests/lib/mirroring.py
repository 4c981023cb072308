"""`ottla mirror` for tests, and the comparison of a copy with its source."""

import json
import struct

from client import Client, wait_for
from commands import run_ottla

PRODUCER_ID_BASE = 1 << 48
POLICY_VIOLATION = 44
SMALL = {
    "offsets.topic.num.partitions": 3,
    "transaction.state.log.num.partitions": 3,
    "group.initial.rebalance.delay.ms": 0,
}


def ottla(cluster, *words, code=0):
    """The output of a command, which must end with this exit code."""
    done = run_ottla(*words, "--bootstrap-server", cluster.bootstrap, status=code)
    return done.stdout + (done.stderr if code else "")


class Mirror:
    """A mirror of a target, which is a broker or a cluster."""

    def __init__(self, target, name="m"):
        self.target, self.name = target, name

    def run(self, command, *words, code=0):
        return ottla(self.target, "mirror", command, self.name, *words, code=code)

    def create(self, source, *words, code=0):
        self.run("create", "--from", source.bootstrap, "--sync-interval-ms", 100, *words, code=code)
        return self

    def status(self):
        return json.loads(self.run("status", "--json", "--partitions"))

    def wait(self, what, check, timeout_s=30):
        try:
            wait_for(what, lambda: check(self.status()), timeout_s, 0.05)
        except AssertionError as error:
            raise AssertionError(f"{error}: {self.status()}") from None

    def wait_end(self, topic, partition, offset):
        row = {"topic": topic, "partition": partition, "end_offset": offset}
        row |= {"source_end_offset": offset, "lag": 0}
        self.wait(f"offset {offset} of {topic}", lambda status: row in status["partitions"])

    def wait_problem(self, topic, text):
        def is_reported(status):
            return any(p["topic"] == topic and text in p["problem"] for p in status["problems"])

        self.wait(f"the problem '{text}'", is_reported)

    def states(self):
        return {row["topic"]: row["state"] for row in self.status()["topics"]}


def split(records, shift=0):
    """Each whole batch as (base offset, next offset, producer id + shift, other checked bytes)."""
    found, at = [], 0
    while at + 61 <= len(records):
        offset, length = struct.unpack_from(">qi", records, at)
        one = records[at : at + 12 + length]
        if length == 0 or len(one) < 12 + length:  # a live segment may have a hole before a run
            break
        delta, producer = struct.unpack_from(">i16xq", one, 23)
        producer += shift if producer >= 0 else 0
        found.append((offset, offset + delta + 1, producer, one[21:43] + one[51:]))
        at += len(one)
    return found


def read_log(broker, topic, partition=0, shift=0):
    """(log start offset, log end offset, batches) at the partition's leader."""
    with Client(broker.port) as client:
        client.wait_leader(topic, partition)
        start, end = (client.list_offset(topic, partition, at)[2] for at in (-2, -1))
        batches, offset = [], start
        while offset < end:
            more = split(client.fetch(topic, partition, offset).records, shift)
            if not more and client.list_offset(topic, partition, -2)[2] > start:
                return read_log(broker, topic, partition, shift)  # the log start offset has moved
            assert more, f"nothing at offset {offset} of {topic}-{partition}"
            batches += more
            offset = batches[-1][1]
        return start, end, batches


def wait_equal(source, target, topic, partition=0):
    """Waits until the target has the source's present log; returns that."""
    expected = read_log(source, topic, partition, PRODUCER_ID_BASE)
    wait_for(
        f"{topic}-{partition}", lambda: read_log(target, topic, partition) == expected, 30, 0.1
    )
    return expected


def commit(client, group, topic, offset, partition=0):
    client.wait_commit(group, {(topic, partition): offset})


def committed(client, group, topic, partition=0):
    return client.committed(group, [(topic, partition)])[topic, partition][0]
