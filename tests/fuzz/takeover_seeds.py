"""Seeds of fuzz_takeover.c: small directories that can be taken over."""

import base64
import json
import struct
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "lib"))

import wire

META, LOG, SNAPSHOT, RECOVERY_POINTS, STARTS, CLEAN, SEGMENT, INDEX, TIMES, ABORTED = range(10)
PRODUCERS, EPOCHS, SHARE_STATE, ZNODE, RECORD, CONTROL = 11, 13, 14, 15, 16, 48


def part(kind, data):
    return struct.pack(">BH", kind, len(data)) + data


def body(message, **fields):
    return wire.encode_fields(fields, wire.MESSAGES[message].fields, 0, True)


def logs():
    batches = [wire.batch([b"v"], [5], producer=(1, 0, n), base_offset=n) for n in range(2)]
    states = [{"firstOffset": 1, "lastOffset": 2, "deliveryState": 2}]
    return [
        part(RECOVERY_POINTS, b"0\n1\nt 0 1\n"),
        part(STARTS, b"0\n1\nt 0 1\n"),
        part(SEGMENT, b"".join(batches)),
        part(INDEX, struct.pack(">ii", 1, len(batches[0]))),
        part(TIMES, struct.pack(">qi", 5, 0)),
        part(ABORTED, struct.pack(">h4q", 0, 1, 0, 1, 2)),
        part(PRODUCERS, struct.pack(">hIi", 1, wire.crc32c(bytes(4)), 0)),
        part(EPOCHS, b"0\n1\n0 0\n"),
        part(SHARE_STATE | RECORD, b"\0\0id\0\0" + body("ShareSnapshotValue")),
        part(SHARE_STATE | RECORD, b"\0\1id\0\0" + body("ShareUpdateValue", stateBatches=states)),
    ]


def kraft(file):
    def record(number, message, **fields):
        return part(
            file | RECORD, bytes([0, 0, 0, 0, 1, number, 0]) + body(message + "Record", **fields)
        )

    yield part(META, b"version=1\nnode.id=1\ncluster.id=c\n")
    yield part(file | CONTROL, b"\0\0\0\2" + body("LeaderChangeMessage", voters=[{"voterId": 1}]))
    yield part(file | CONTROL, b"\0\0\0\6" + body("VotersRecord", voters=[{"voterId": 1}]))
    yield record(0, "RegisterBroker", brokerId=1) + record(23, "BeginTransaction")
    for name in ("t", "__share_group_state", "deleted"):
        topic = {"topicId": name[0].encode() * 16}
        yield record(2, "Topic", name=name, **topic)
        yield record(3, "Partition", partitionId=0, replicas=[1], **topic)
        yield record(5, "PartitionChange", partitionId=0, leader=1, **topic)
        yield record(
            4, "Config", resourceType=2, resourceName=name, name="segment.bytes", value="99"
        )
    yield record(9, "RemoveTopic", **topic) + record(24, "EndTransaction")
    yield record(15, "ProducerIds") + record(10, "DelegationToken") + record(1, "UnregisterBroker")
    yield part(file | CONTROL, b"\0\0\0\4\0\0\0")


def zookeeper():
    key = base64.b64encode(bytes(32)).decode()
    user = {"SCRAM-SHA-256": f"salt={key},stored_key={key},server_key={key},iterations=4096"}
    acl = {"principal": "User:a", "host": "*", "operation": "Read", "permissionType": "Allow"}
    nodes = [{"id": "c"}, "", "t", {"partitions": {"0": [1]}}, {"leader_epoch": 1}]
    nodes += [{"config": {"message.timestamp.difference.max.ms": "1"}}, "1", "<default>"]
    nodes += [
        {"config": {"log.retention.ms": "1"}},
        {"block_end": "999"},
        "a%20b",
        {"config": user},
    ]
    nodes += ["app", {"config": {"producer_byte_rate": "1"}}, "", "", "t", {"acls": [acl]}]
    nodes += [""] * 11 + ["id", {"owner": "User%3Aa", "renewers": ["User%3Ab"], "tokenId": "id"}]
    yield part(META, b"version=0\nbroker.id=1\n")
    for node in nodes:
        yield part(ZNODE, (node if isinstance(node, str) else json.dumps(node)).encode())


def takeover_seeds():
    for metadata in (kraft(LOG), kraft(SNAPSHOT), zookeeper()):
        seed = b"".join([*metadata, *logs()])
        yield from (seed, seed + part(CLEAN, b"{}"))
