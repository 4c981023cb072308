"""The checkpoints of a data directory, in the shared file or in files of their own."""

import json
from pathlib import Path

from client import crc32c

SHARED = ("checkpoints.jsonl", "checkpoints.copy.jsonl")


def shared_lines(data_dir):
    """{group: its latest line}. The broker may be in the middle of a write."""
    path = Path(data_dir, "groups", SHARED[0])
    text = path.read_text() if path.exists() else ""
    found = {}
    for line in text[: text.rfind('{"crc":')].splitlines():
        one = json.loads(line)
        if "removed" in one:
            del found[one["group"]]
        elif "group" in one:
            found[one["group"]] = line
    return found


def read(data_dir):
    """{group: checkpoint}"""
    own = Path(data_dir).glob("groups/*/checkpoint")
    texts = {int(path.parent.name): path.read_text() for path in own} | shared_lines(data_dir)
    return {group: json.loads(text) for group, text in texts.items()}


def next_offsets(data_dir, group):
    return [log["next_offset"] for log in read(data_dir).get(group, {}).get("partitions", [])]


def split(data_dir):
    """Gives each checkpoint of a stopped broker a file of its own, which a test can change.
    Returns {group: path}."""
    for group, line in shared_lines(data_dir).items():
        Path(data_dir, "groups", str(group)).mkdir(exist_ok=True)
        Path(data_dir, "groups", str(group), "checkpoint").write_text(
            json.dumps(json.loads(line), indent=1)
        )
    for name in SHARED:
        Path(data_dir, "groups", name).unlink(missing_ok=True)
    return {int(path.parent.name): path for path in Path(data_dir).glob("groups/*/checkpoint")}


def forget_checksums(data_dir):
    """Lets a stopped broker open logs in which a test has changed the last batch."""
    for path in split(data_dir).values():
        checkpoint = json.loads(path.read_text())
        for log in checkpoint["partitions"]:
            log.pop("checksums", None)
        write(path, checkpoint)


def write(path, checkpoint):
    """Replaces a file of `split`, with the right CRC."""
    fields = {key: value for key, value in checkpoint.items() if key != "crc"}
    text = json.dumps(fields, sort_keys=True, separators=(",", ":"))
    path.write_text(json.dumps(fields | {"crc": crc32c(text.encode())}))
