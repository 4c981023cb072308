"""The kinds of data that release 0.7.0 added, with format level 10.

As in level6.py, each constructor writes one kind, and `check` compares it with the written values
and then adds to it.
"""

import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import checkpoint_files
import level9
import share
import wire
from client import batch, wait_equal
from level6 import expect
from state import BROKER, at_leader

SETTINGS = level9.SETTINGS | {"checkpoint.interval.ms": 1000}


class SharedCheckpoints:
    """So many written logs that a round leaves their index entries in the shared checkpoints."""

    NAME, PARTITIONS = "rounds", 40

    def __init__(self, cluster):
        self.cluster, self.values = cluster, []
        cluster.create_topic(self.NAME, self.PARTITIONS)
        self.write()
        wait_equal("a round", self.saved_logs, self.PARTITIONS)

    def saved_logs(self):
        """How many logs with exactly these records the shared files of node 1 cover."""
        return sum(
            checkpoint_files.next_offsets(folder, group).count(len(self.values))
            for folder in self.cluster[1].dirs
            for group in checkpoint_files.shared_lines(folder)
        )

    def write(self):
        for _ in range(3):
            self.values.append(b"%d" % len(self.values) * 5000)  # each gets an index entry
            for partition in range(self.PARTITIONS):
                self.cluster.produce(self.NAME, partition, batch([self.values[-1]]))

    def check(self):
        for partition in range(self.PARTITIONS):
            with at_leader(self.cluster, self.NAME, partition) as client:
                for offset in (0, len(self.values) - 1):
                    data = client.fetch_to_end(self.NAME, partition, offset)["records"]
                    expect([one["value"] for one in wire.records_in(data)], self.values[offset:])
        self.write()


class Conditions:
    """A queue whose filter has the syntax of this level."""

    FILTER = "key in ('a', 'b') and not key = 'b' and key <> 'c'"

    def __init__(self, cluster):
        cluster.create_topic("filtered")
        self.queue = level9.new_queue(cluster, "filtered")
        share.configure(cluster, self.queue.group, {"ottla.share.filter": self.FILTER})

    def check(self):
        *_, wanted = (self.queue.produce(1, key=key) for key in (b"b", b"c", b"a"))
        with self.queue.member() as worker:
            level9.accept(worker, [wanted])


class DiskLimit:
    """A dynamic limit of the disk, which no log reaches."""

    KEY = "ottla.retention.disk.bytes"

    def __init__(self, cluster):
        self.cluster, self.limit = cluster, 1 << 40
        cluster.alter_configs(BROKER, "", {self.KEY: str(self.limit)})

    def check(self):
        expect(self.cluster.configs(BROKER, "", [self.KEY]), {self.KEY: str(self.limit)})
        self.limit += 1
        self.cluster.alter_configs(BROKER, "", {self.KEY: str(self.limit)})


def write_kinds(cluster, store, source):
    return [SharedCheckpoints(cluster), Conditions(cluster), DiskLimit(cluster)]
