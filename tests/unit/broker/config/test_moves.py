#!/usr/bin/env python3
"""moves.txt has an entry for every kind of state that a cluster stores, and for nothing else.
No move passes a key that decides who gets in, or how long records stay.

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
# A key with such a name is a loss where it cannot follow, unless the second expression excuses it.
GUARD = re.compile(
    r"acl|authoriz|client\.auth|super\.|principal|policy\.class|mechanisms|unsigned|unverified"
    r"|expected|claim|weak|retention|^ottla\.oauth\."
)
NO_GUARD = re.compile(
    r"check\.interval|^metadata\.|^ottla\.backup\."  # no topic's retention
    r"|assertion\.claim|token\.(file|parameters)$"  # the node's own requests
    r"|scope\.claim|groups\.claim"  # only ACLs give them an effect
)


def found(pattern, path):
    return re.findall(pattern, (ROOT / path).read_text(), re.M)


def members(enum, path):
    (body,) = found(rf"enum {enum} {{([^}}]*)}}", path)
    return [name for name in re.findall(r"\b[A-Z]+_[A-Z_]+", body) if not name.endswith("_END")]


def stored():
    for path in (ROOT / "protocol/schemas").glob("*.schema"):
        if path.name not in OTHER_RECORDS:
            yield from (("record", name) for name in found(r"^record (\w+)", path))
    for path in [*(ROOT / "broker").rglob("*.h"), *(ROOT / "features").rglob("*.h")]:
        yield from (("record", name) for name in found(r"\b(CONFIG_RESOURCE_\w+) = \d", path))
    acls = "broker/security/acl.h"
    for name in members("acl_resource", acls) + found(r"^#define (ACL_\w+_PREFIX)", acls):
        yield "acl", name
    topics = found(r'^#define (TOPIC_\w+) "__', "broker/config/topic_name.h")
    for name in members("stopped_role", "broker/replica/stopped.h") + topics:
        yield "state", name
    yield from keys()


def keys():
    """{(kind, name): its row}"""
    found = {}
    with open(ROOT / "broker/config/keys.tsv") as file:
        for key in csv.DictReader(file, delimiter="\t", quoting=csv.QUOTE_NONE):
            scope = key["scope"].replace("client-", "client_").split("-")[0]
            found["static" if key["update"].startswith("read-only") else scope, key["name"]] = key
    return found


def check_guards(moves):
    """The takeover stops for what Ottla rejects, and for a guard of a switch that it ignores."""
    for (kind, name), key in keys().items():
        fates = moves[kind, name]
        if kind != "static":
            continue
        is_unenforced = key["status"] == "ignored" and fates.mirror == "loss"
        assert (fates.takeover == "loss") == (is_unenforced or key["status"] == "rejected"), name
        if GUARD.search(name) and not NO_GUARD.search(name):
            assert fates.mirror == "loss" and fates.export in ("carried", "loss"), (name, fates)


def main():
    moves = read_moves(ROOT / "broker/config/moves.txt")
    declared, existing = set(moves), set(stored())
    assert not existing - declared, f"no entry in moves.txt: {sorted(existing - declared)}"
    assert not declared - existing, f"they do not exist: {sorted(declared - existing)}"
    check_guards(moves)


main()
