"""Writes the data directory of a stopped KRaft broker, so that a takeover needs no JVM."""

import base64
import hashlib
import struct
from pathlib import Path

import wire

CLUSTER_ID = "a2Fma2EtZmlsZXMtdGVzdA"
RECORD_TYPES = {
    "RegisterBroker": 0,
    "Topic": 2,
    "Partition": 3,
    "Config": 4,
    "AccessControlEntry": 18,
}
SEGMENT_RECORDS = 4


def metadata_record(kind, **fields):
    body = wire.encode_fields(fields, wire.MESSAGES[kind + "Record"].fields, 0, True)
    return bytes([1, RECORD_TYPES[kind], 0]) + body


def write_log(folder, topic_id, values):
    """One batch for each value, in leader epoch 0."""
    folder.mkdir(parents=True)
    text_id = base64.urlsafe_b64encode(topic_id).decode().rstrip("=")
    (folder / "partition.metadata").write_text(f"version: 0\ntopic_id: {text_id}")
    (folder / "leader-epoch-checkpoint").write_text("0\n1\n0 0\n")
    for base in range(0, len(values), SEGMENT_RECORDS):
        part = values[base : base + SEGMENT_RECORDS]
        batches = [wire.batch([value], base_offset=at) for at, value in enumerate(part, base)]
        newest = max(wire.read_batches(b"".join(batches)), key=lambda one: one["max_time"])
        files = {
            "log": b"".join(one[:12] + bytes(4) + one[16:] for one in batches),
            "index": b"",
            "timeindex": struct.pack(">qi", newest["max_time"], newest["base_offset"] - base),
        }
        for suffix, content in files.items():
            (folder / f"{base:020}.{suffix}").write_bytes(content)


def write(path, topics, is_clean=True, dynamic=None, acls=()):
    """topics: {name: [the values of each partition]}. The broker is node 1, with `dynamic`."""
    path = Path(path)
    records = [metadata_record("RegisterBroker", brokerId=1)]
    for name, value in (dynamic or {}).items():
        owner = {"resourceType": 4, "resourceName": "1"}
        records.append(metadata_record("Config", name=name, value=value, **owner))
    for number, acl in enumerate(acls, 1):
        fields = {"id": number.to_bytes(16, "big"), **acl}
        fields["patternType"] = fields.pop("resourcePatternType")
        records.append(metadata_record("AccessControlEntry", **fields))
    for name, partitions in topics.items():
        topic_id = hashlib.sha256(name.encode()).digest()[:16]
        records.append(metadata_record("Topic", name=name, topicId=topic_id))
        for number, values in enumerate(partitions):
            place = {"replicas": [1], "isr": [1], "leader": 1, "leaderEpoch": 0}
            records.append(
                metadata_record("Partition", partitionId=number, topicId=topic_id, **place)
            )
            write_log(path / f"{name}-{number}", topic_id, values)
    write_log(path / "__cluster_metadata-0", bytes(15) + b"\1", records)
    (path / "meta.properties").write_text(f"version=1\nnode.id=1\ncluster.id={CLUSTER_ID}\n")
    (path / "recovery-point-offset-checkpoint").write_text("0\n0\n")
    if is_clean:
        (path / ".kafka_cleanshutdown").write_text('{"version":0,"brokerEpoch":1}')


def contents(path):
    """{relative path: bytes} of all files below a directory."""
    files = (one for one in Path(path).rglob("*") if one.is_file())
    return {str(one.relative_to(path)): one.read_bytes() for one in files}
