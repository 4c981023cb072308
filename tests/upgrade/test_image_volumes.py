#!/usr/bin/env python3
"""A volume of a release's image stays in use, and its cluster gains no access without a login."""

import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
import releases
from client import until
from identity_providers import unsigned_token
from image_nodes import WAIT_S, Stack, has_record, isolated_roles, keep_record
from ottla import BINARY
from redpanda_admin import (
    BOOTSTRAP_FILE,
    HEALTH,
    SASL,
    USERS,
    call,
    redpanda,
    seeded,
    send,
    takes_token,
    user,
    voter_count,
)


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


def redpanda_closes_its_open_node(release):
    """The last node has joined without the cluster's file. The nodes keep their login."""
    with Stack() as stack:
        *nodes, new = seeded(stack, 4, *SASL, RP_BOOTSTRAP_USER="admin:secret")
        for node in nodes:
            if node is not nodes[2]:
                node.write(BOOTSTRAP_FILE, "admin_api_require_auth: true\nlog_retention_ms: -1")
            node.binary = release
            node.start().ready()
        until("three voters", lambda: voter_count(nodes[0], "admin:secret") == 3)
        assert call(nodes[2].admin + USERS) == ["admin"]
        new.words = tuple(word for word in new.words if word not in SASL)
        assert new.start().process.wait(WAIT_S) == 1 and "Upgrade them" in new.log()
        for node in nodes:
            node.stop()
            node.binary = BINARY
            assert "is_healthy" in call(node.start().ready().admin + HEALTH)
            until("the closed port", lambda: send(nodes[2].admin + USERS)[0] == 401)
        users = nodes[1].admin + USERS
        for method, body in (("PUT", user("admin", "new")), ("DELETE", None)):
            status, text = send(users + "/admin", body, method, "admin:secret")
            assert status == 400 and "log in to each other" in text, text
        call(users, user("admin"), login="admin:secret")
        init = stack.add(RPK_BROKERS=f"127.0.0.1:{nodes[1].port}", RPK_USER="admin")
        create = ("rpk", "security", "user", "create", "admin", "-X", "pass=secret", "-p")
        assert [init.run(*create, password)[0] for password in ("secret", "new")] == [0, 1]
        nodes[2].stop()
        for node in (nodes[2], new):
            assert send(node.start().ready().admin + USERS)[0] == 401
            assert call(node.admin + USERS, login="admin:secret") == ["admin"]
            assert "log.retention.ms=-1" in node.output(*node.words, "--print-settings")


def redpanda_rejects_unsigned_tokens(release):
    with Stack() as stack:
        node = redpanda(stack, *SASL, "--set redpanda.sasl_mechanisms=[OAUTHBEARER]")
        for binary in (release, BINARY):
            node.binary = binary
            assert takes_token(node.start().ready(), unsigned_token("admin")) == (binary == release)
            node.stop()
        assert "redpanda.sasl_mechanisms=OAUTHBEARER" in node.log()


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
    doors = (redpanda_closes_its_open_node, redpanda_rejects_unsigned_tokens)
    marked |= releases.for_levels(9, 9, **{one.__name__: one for one in doors})
    cases.main("upgrade", releases.for_levels(8, 8, **scenarios) | marked)
