#!/usr/bin/env python3
"""A directory that a release took over from Kafka keeps its records and Kafka's group mapping."""

import os
import sys
from functools import partial
from pathlib import Path

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
import releases
import wire
from cluster import Cluster
from level6 import commit, committed, expect
from test_data import SingleNode, restart_all
from tiering import Log, numbered

TAGS = {"*_dd67d65": "slow", "*_8c2a3f3": "slow", "*_7029478": "slow", "*_de7c2d9": "slow"}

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


def upgrade(end, release):
    cluster = SingleNode({"offsets.topic.num.partitions": PARTITIONS})
    cluster[1].binary = release
    write_kafka_directory(cluster[1].data_dir, cluster.cluster_id)
    with cluster:
        log = Log(cluster, "t")
        expect(log.read(), numbered(0, 5))
        log.fill(10)
        commit(cluster, GROUP, "t", 7)
        assert Log(cluster, "__consumer_offsets", KAFKA_PARTITION).offset() > 0
        restart_all(cluster, end, None)
        expect(cluster.metadata(1, [])["clusterId"], cluster.cluster_id)
        expect(log.read(), numbered(0, 10))
        expect(committed(cluster, GROUP, "t"), 7)


if __name__ == "__main__":
    stopped, killed = partial(upgrade, Cluster.stop), partial(upgrade, Cluster.kill)
    cases.main("upgrade", releases.for_levels(6, stopped=stopped, killed=killed))
