#!/usr/bin/env python3
"""A directory that a release took over from Kafka keeps its records and Kafka's group mapping."""

import os
import sys
from pathlib import Path

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import archives
import cases
import wire
from clusters import NO_EXPIRY, SingleNode
from level6 import commit, committed, expect
from tiering import Log, numbered

TAGS = {"*_a_year_later": "slow", "*_0.[4-6].0": "slow"}

# Of four partitions, Kafka's hash gives this group partition 1, and Ottla's own gives it 3.
GROUP, PARTITIONS, KAFKA_PARTITION = "billing", 4, 1
RECORD_TYPES = {"RegisterBrokerRecord": 0, "TopicRecord": 2, "PartitionRecord": 3}


def metadata_record(kind, **fields):
    body = wire.encode_fields(fields, wire.MESSAGES[kind].fields, 0, True)
    return bytes([1, RECORD_TYPES[kind], 0]) + body


def write_kafka_directory(path, cluster_id):
    """A minimal directory of a KRaft broker with one topic, made without a JVM."""
    logs = {
        "__cluster_metadata-0": [
            metadata_record("RegisterBrokerRecord", brokerId=1),
            metadata_record("TopicRecord", name="t", topicId=b"t" * 16),
            metadata_record("PartitionRecord", partitionId=0, topicId=b"t" * 16, replicas=[1]),
        ],
        "t-0": [value for _, value in numbered(0, 5)],
    }
    for name, records in logs.items():
        Path(path, name).mkdir(parents=True)
        Path(path, name, f"{0:020}.log").write_bytes(wire.batch(records))
    Path(path, "recovery-point-offset-checkpoint").write_text("0\n1\nt 0 0\n")
    Path(path, "meta.properties").write_text(f"version=1\nnode.id=1\ncluster.id={cluster_id}\n")


class Takeover(archives.Scenario):
    LEVEL = 6

    def set_up(self):
        self.cluster = SingleNode(NO_EXPIRY | {"offsets.topic.num.partitions": PARTITIONS})

    def write(self, binary):
        cluster, log = self.cluster, Log(self.cluster, "t")
        write_kafka_directory(cluster[1].data_dir, cluster.cluster_id)
        self.start(binary)
        expect(log.read(), numbered(0, 5))
        log.fill(10)
        commit(cluster, GROUP, "t", 7)
        assert Log(cluster, "__consumer_offsets", KAFKA_PARTITION).offset() > 0

    def check(self):
        cluster = self.start()
        expect(cluster.metadata(1, [])["clusterId"], cluster.cluster_id)
        expect(Log(cluster, "t").read(), numbered(0, 10))
        expect(committed(cluster, GROUP, "t"), 7)


SCENARIOS = [Takeover]

if __name__ == "__main__":
    cases.main("upgrade", archives.cases_for(SCENARIOS))
