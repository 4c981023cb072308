#!/usr/bin/env python3
"""moves.txt has an entry for every kind of state that a cluster stores, and for nothing else.

usage: test_moves.py SOURCE_ROOT
"""

import csv
import re
import sys
from pathlib import Path

ROOT = Path(sys.argv[1])
sys.path.insert(0, str(ROOT / "broker" / "config"))

from key_moves import read_moves  # noqa: E402

# They are no records of the metadata log.
OTHER_RECORDS = {"remote-log.schema", "backups.schema"}


def found(pattern, path):
    return re.findall(pattern, (ROOT / path).read_text(), re.M)


def members(enum, path):
    (body,) = found(rf"enum {enum} {{([^}}]*)}}", path)
    return [name for name in re.findall(r"\b[A-Z]+_[A-Z_]+", body) if not name.endswith("_END")]


def stored():
    for path in (ROOT / "protocol/schemas").glob("*.schema"):
        if path.name not in OTHER_RECORDS:
            yield from (("record", name) for name in found(r"^record (\w+)", path))
    for path in (ROOT / "broker").rglob("*.h"):
        yield from (("record", name) for name in found(r"\b(CONFIG_RESOURCE_\w+) = \d", path))
    acls = "broker/security/acl.h"
    for name in members("acl_resource", acls) + found(r"^#define (ACL_\w+_PREFIX)", acls):
        yield "acl", name
    topics = found(r'^#define (TOPIC_\w+) "__', "broker/config/topic_name.h")
    for name in members("stopped_role", "broker/replica/stopped.h") + topics:
        yield "state", name
    with open(ROOT / "broker/config/keys.tsv") as file:
        for key in csv.DictReader(file, delimiter="\t", quoting=csv.QUOTE_NONE):
            if not key["update"].startswith("read-only"):
                scope = key["scope"].replace("client-", "client_").split("-")[0]
                yield scope, key["name"]


def main():
    declared = {
        name for name in read_moves(ROOT / "broker/config/moves.txt") if name[0] != "static"
    }
    existing = set(stored())
    assert not existing - declared, f"no entry in moves.txt: {sorted(existing - declared)}"
    assert not declared - existing, f"they do not exist: {sorted(declared - existing)}"


main()
