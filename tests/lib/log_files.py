"""Waits until a partition's segment files have caught up with the journal.

An acknowledged batch is in the journal, and a log writer copies it to its segment later. So a test
calls wait_written before it reads the segments of a broker that runs, and before it kills one
whose segments it will read. A clean stop writes them all.
"""

import struct
from pathlib import Path

from client import NONE, Client, until
from ottla import Broker

METADATA = "__cluster_metadata"
# A batch's base offset, the length of its rest, and the offset delta of its last record.
BATCH_START = struct.Struct(">qi11xi")
LENGTH_END = 12


def written_end(segment: Path) -> int:
    """The offset after its last whole batch. A placed batch may lie behind a gap of zeros."""
    data, position, end = segment.read_bytes(), 0, int(segment.stem)
    while position + BATCH_START.size <= len(data):
        base_offset, length, last_delta = BATCH_START.unpack_from(data, position)
        position += LENGTH_END + length
        if length <= 0 or position > len(data):
            break
        end = base_offset + last_delta + 1
    return end


def high_watermark(broker: Broker, topic: str, partition: int) -> int | None:
    """As the partition's leader reports it; None while there is no leader."""
    with Client(broker.port, host=broker.host) as client:
        found = client.call("Metadata", 12, topics=[{"name": topic}], allowAutoTopicCreation=False)
    leaders = {one["partitionIndex"]: one["leaderId"] for one in found["topics"][0]["partitions"]}
    for node in found["brokers"]:
        if node["nodeId"] == leaders.get(partition):
            with Client(node["port"], host=node["host"]) as client:
                error, _, offset = client.list_offset(topic, partition)
            return offset if error == NONE else None
    return None


def wait_written(
    broker: Broker, topic: str, partition: int = 0, *, end: int | None = None, text: bytes = b""
) -> None:
    """Until the broker's segments, in any data directory, have all committed records.

    That takes requests without a login. With `end` it waits instead for the records below that
    offset, and with `text` for those bytes. No request tells the metadata log's end offset.
    """
    name = f"{topic}-{partition}"
    assert topic != METADATA or end is not None or text
    folders = str(broker.overrides.get("log.dirs", broker.data_dir)).split(",")

    def is_written() -> bool:
        nonlocal end
        segments = sorted(path for one in folders for path in Path(one, name).glob("*.log"))
        if text:
            return any(text in path.read_bytes() for path in segments)
        end = high_watermark(broker, topic, partition) if end is None else end
        return end is not None and (written_end(segments[-1]) if segments else 0) >= end

    until(f"the segments of {name} on {broker.name}", is_written)
