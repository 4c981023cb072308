#!/usr/bin/env python3
"""A volume of a release's image stays in use, and its cluster gains no access without a login."""

import os
import sys
from pathlib import Path

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import archives
import cases
from client import until
from clusters import FOREVER_MS
from identity_providers import unsigned_token
from image_nodes import WAIT_S, Stack, has_record, isolated_roles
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
)

TAGS = {"*_a_year_later": "slow"}
LOGIN = "admin:secret"


class Volumes(archives.Scenario):
    """The archive has /data of each container that `add_nodes` makes."""

    ENDS = ["stopped"]

    def set_up(self):
        self.stack = self.exits.enter_context(Stack())
        self.add_nodes()

    def folders(self):
        nodes = enumerate(self.stack.containers)
        return {f"volume{number}": Path(node.root, "data") for number, node in nodes}

    def set_clock(self, ahead_ms):
        super().set_clock(ahead_ms)
        for node in self.stack.containers:
            node.env |= self.clock.env | {"ASAN_OPTIONS": os.environ.get("ASAN_OPTIONS", "")}

    def end_all(self):
        for node in reversed(self.stack.containers):
            node.stop()


class RedpandaStaysClosed(Volumes):
    """The first node ran 0.5.0, which had no admin port. The second is new."""

    LEVEL = LAST_LEVEL = 8

    def add_nodes(self):
        self.old, self.added = seeded(self.stack, 2, *SASL, RP_BOOTSTRAP_USER=LOGIN)
        self.old.words += ("--set redpanda.audit_enabled=true",)

    def check(self):
        old = self.old
        assert "cannot honour" in old.start().ready().log()
        assert ":808" not in old.output(*old.words, "--print-settings")
        for node in (old, self.added.start().ready()):
            for path in (USERS, HEALTH, "/v1/brokers", "/v1/cluster_config"):
                assert send(node.admin + path)[0] == 401, path
            assert send(node.admin + USERS, user("admin", "new"))[0] == 401
            assert call(node.admin + USERS, login=LOGIN) == ["admin"]


class RedpandaStaysOpen(Volumes):
    """The file .image says that the cluster began with Redpanda's defaults."""

    LEVEL = 9

    def add_nodes(self):
        (self.node,) = seeded(self.stack, 1, *SASL, RP_BOOTSTRAP_USER=LOGIN)

    def write(self, binary):
        self.node.binary = binary
        self.check()

    def check(self):
        users = self.node.start().ready().admin + USERS
        assert call(users, user("admin")) == {}  # an init container repeats its call
        assert call(users, login=LOGIN) == ["admin"]
        self.node.stop()
        assert ":808" in self.node.output(*self.node.words, "--print-settings")


class RedpandaClosesItsOpenNode(Volumes):
    """The third node has joined without the cluster's file, and the fourth is new. The nodes keep
    their login."""

    LEVEL = LAST_LEVEL = 9

    def add_nodes(self):
        *self.nodes, self.new = seeded(self.stack, 4, *SASL, RP_BOOTSTRAP_USER=LOGIN)
        self.new.words = tuple(word for word in self.new.words if word not in SASL)
        for node in self.nodes[:2]:
            node.write(BOOTSTRAP_FILE, "admin_api_require_auth: true\nlog_retention_ms: -1")

    def check(self):
        nodes = [node.start() for node in self.nodes]
        for node in nodes[:2]:
            assert "is_healthy" in call(node.ready().admin + HEALTH)
        nodes[2].ready()
        until("the closed port", lambda: send(nodes[2].admin + USERS)[0] == 401)
        users = nodes[1].admin + USERS
        for method, body in (("PUT", user("admin", "new")), ("DELETE", None)):
            status, text = send(users + "/admin", body, method, LOGIN)
            assert status == 400 and "log in to each other" in text, text
        call(users, user("admin"), login=LOGIN)
        init = self.stack.add(RPK_BROKERS=f"127.0.0.1:{nodes[1].port}", RPK_USER="admin")
        create = ("rpk", "security", "user", "create", "admin", "-X", "pass=secret", "-p")
        assert [init.run(*create, password)[0] for password in ("secret", "new")] == [0, 1]
        nodes[2].stop()
        for node in (nodes[2], self.new):
            assert send(node.start().ready().admin + USERS)[0] == 401
            assert "is_healthy" in call(node.admin + HEALTH)
            assert call(node.admin + USERS, login=LOGIN) == ["admin"]
            assert "log.retention.ms=-1" in node.output(*node.words, "--print-settings")


class RedpandaRejectsUnsignedTokens(Volumes):
    """0.6.0 accepted them with these flags."""

    LEVEL = LAST_LEVEL = 9

    def add_nodes(self):
        self.node = redpanda(self.stack, *SASL, "--set redpanda.sasl_mechanisms=[OAUTHBEARER]")

    def check(self):
        token = unsigned_token("admin", exp=FOREVER_MS // 1000)
        assert not takes_token(self.node.start().ready(), token)
        assert "redpanda.sasl_mechanisms=OAUTHBEARER" in self.node.log()


class DataStaysInPlace(Volumes):
    """The broker of 0.5.0 has written a record into a volume that it shares with an application."""

    LEVEL = LAST_LEVEL = 8

    def add_nodes(self):
        self.controllers, self.broker = isolated_roles(self.stack, 3, KAFKA_LOG_RETENTION_MS=-1)
        mount = f"2 1 8:1 /app {self.broker.root}/data rw - ext4 a rw\n"
        self.broker.write("/proc/self/mountinfo", mount)

    def check(self):
        broker = self.broker
        for node in self.controllers:
            node.start()
        assert has_record(broker.start().ready())
        broker.stop()
        for node in [node.wipe() for node in self.controllers]:
            node.start()
        assert broker.start().process.wait(WAIT_S) == 1 and "another history" in broker.log()
        assert os.path.isdir(broker.root + "/data/kept-0")


SCENARIOS = [
    RedpandaStaysClosed,
    RedpandaStaysOpen,
    RedpandaClosesItsOpenNode,
    RedpandaRejectsUnsignedTokens,
    DataStaysInPlace,
]

if __name__ == "__main__":
    cases.main("upgrade", archives.cases_for(SCENARIOS))
