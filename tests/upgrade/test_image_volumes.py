#!/usr/bin/env python3
"""A volume of a release's image stays in use, and its cluster gains no access without a login."""

import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
import releases
from image_nodes import WAIT_S, Stack, has_record, isolated_roles, keep_record
from ottla import BINARY
from redpanda_admin import HEALTH, SASL, USERS, call, seeded, send, user


def redpanda_stays_closed(release):
    with Stack() as stack:
        old, added = seeded(stack, 2, *SASL, RP_BOOTSTRAP_USER="admin:secret")
        old.words += ("--set redpanda.audit_enabled=true",)
        old.binary = release
        old.start().ready().stop()
        old.binary = BINARY
        assert "cannot honour" in old.start().ready().log()
        assert ":808" not in old.output(*old.words, "--print-settings")
        for node in (old, added.start().ready()):
            for path in (USERS, HEALTH, "/v1/brokers", "/v1/cluster_config"):
                assert send(node.admin + path)[0] == 401, path
            assert send(node.admin + USERS, user("admin", "new"))[0] == 401
            assert call(node.admin + USERS, login="admin:secret") == ["admin"]


def redpanda_stays_open(release):
    """The file .image says that the cluster began with Redpanda's defaults."""
    with Stack() as stack:
        (node,) = seeded(stack, 1, *SASL, RP_BOOTSTRAP_USER="admin:secret")
        for binary in (release, BINARY):
            node.binary = binary
            assert call(node.start().ready().admin + USERS) == ["admin"]
            node.stop()
            assert ":808" in node.output(*node.words, "--print-settings")


def data_stays_in_place(release):
    with Stack() as stack:
        controllers, broker = isolated_roles(stack, 3)
        broker.write("/proc/self/mountinfo", f"2 1 8:1 /app {broker.root}/data rw - ext4 a rw\n")
        broker.write("/data/message.json", "{}")
        for node in (*controllers, broker):
            node.binary = release
            node.start()
        keep_record(broker.ready(), 1)
        broker.stop()
        broker.binary = BINARY
        assert has_record(broker.start().ready())
        broker.stop()
        for node in [node.wipe() for node in controllers]:
            node.start()
        assert broker.start().process.wait(WAIT_S) == 1 and "another history" in broker.log()
        assert os.path.isdir(broker.root + "/data/kept-0")


if __name__ == "__main__":
    scenarios = {one.__name__: one for one in (redpanda_stays_closed, data_stays_in_place)}
    marked = releases.for_levels(9, redpanda_stays_open=redpanda_stays_open)
    cases.main("upgrade", releases.for_levels(8, 8, **scenarios) | marked)
