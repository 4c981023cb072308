#!/usr/bin/env python3
"""Well-formed requests with any content: every API in every version, with names, ids and numbers that
are there, were there, or cannot be. Each is answered, or ends its connection; the broker lives, serves
others, and stops as ever.

Memory that the broker lets go is written over, so that who looks at it again is seen.
"""
import os
import random
import socket
import subprocess
import sys
import time
import uuid

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import acls  # noqa: E402
import cases  # noqa: E402
import wire  # noqa: E402
from client import NONE, Client, batch  # noqa: E402
from cluster import new_cluster_id  # noqa: E402
from ottla import TOP, Broker, free_port  # noqa: E402

SECONDS, ANSWER_S = 15, 20
ENV = {"GLIBC_TUNABLES": "glibc.malloc.perturb=165:glibc.malloc.tcache_count=0"}
SETTINGS = {"num.partitions": 2, "group.initial.rebalance.delay.ms": 0, "ottla.shards": 3}
REQUESTS = {message.api: message for name, message in wire.MESSAGES.items()
            if name.endswith("Request") and message.api is not None}
NAMES = ["a", "b", "c", "__consumer_offsets"]
TEXTS = ["", "a-b", "__cluster_metadata", "g", "1", "2", "*", "-1", "PLAINTEXT", "CONTROLLER",
         "127.0.0.1", "consumer", "range", "retention.ms", "cleanup.policy", "compact", "delete",
         "log.retention.ms", "min.insync.replicas", "compression.type", "zstd", "x" * 249, "x" * 250,
         "metadata.version", "kraft.version", "cordoned.log.dirs", "0:1,1:1", "segment.bytes",
         "follower.replication.throttled.replicas", "9223372036854775807",
         "share.auto.offset.reset", "earliest", "errors.deadletterqueue.topic.name", "\u00e9.."]
NUMBERS = {
    "int8": (0, 1, -1, 2, 3, 4, 8, 16, 32, 127, -128), "int16": (0, 1, -1, 2, 3, 32767, -32768),
    "uint16": (0, 1, 9092, 65535), "uint32": (0, 1, 2**32 - 1), "float64": (0.0, 1.5),
    "int32": (0, 1, -1, -2, 2, 3, 5, 100, 1000, 2**31 - 1, -2**31),
    "int64": (0, 1, -1, -2, -3, 2, 10, 1000000, 2**63 - 1, -2**63)}
# Few enough that requests meet in the same groups and share sessions.
GROUP_TEXTS = {"groupId": ("g", "h", "i", "j"), "subtopologyId": ("0", "1"),
               "memberId": ("bWVtYmVyLW9mLWEtdGVzdA", "YW5vdGhlci1tZW1iZXItMQ")}
# Of these few, as they end what the others need.
RARE = {"DeleteTopics": 5, "UnregisterBroker": 50}


class Maker:
    """Makes the values of a request, by its schema and what answers have told."""

    def __init__(self):
        self.texts, self.ids = list(TEXTS), [bytes(16), b"\xff" * 16, uuid.uuid4().bytes]

    def learn(self, told):
        """Names and ids out of an answer are used in later requests."""
        if isinstance(told, dict):
            for value in told.values():
                self.learn(value)
        elif isinstance(told, list):
            for value in told[:5]:
                self.learn(value)
        elif isinstance(told, str) and 0 < len(told) < 100:
            self.texts[len(TEXTS):] = self.texts[len(TEXTS):][-100:] + [told]
        elif isinstance(told, bytes) and len(told) == 16:
            self.ids[3:] = self.ids[3:][-30:] + [told]

    def fields(self, fields, version, depth=0):
        return {field.name: self.value(field, version, depth) for field in fields
                if field.versions[0] <= version <= field.versions[1] and
                (field.tag is None or random.random() < 0.5)}

    def value(self, field, version, depth):
        takes_null = field.array or field.struct or field.kind in ("string", "bytes", "records")
        if takes_null and field.nullable(version) and random.random() < 0.2:
            return None
        if not field.array:
            return self.one(field, version, depth)
        count = random.choice((0, 1, 1, 1, 2, 3)) if depth < 4 else 0
        return [self.one(field, version, depth) for _ in range(count)]

    def one(self, field, version, depth):
        if field.struct is not None:
            return self.fields(field.struct, version, depth + 1)
        if field.kind == "bool":
            return random.random() < 0.5
        if field.kind in NUMBERS:
            return self.number(field)
        if field.kind == "uuid":
            return random.choice(self.ids)
        if field.kind == "string":
            if field.name in GROUP_TEXTS and random.random() < 0.7:
                return random.choice(GROUP_TEXTS[field.name])
            is_name = field.name in ("name", "topic", "topicName") and random.random() < 0.6
            return random.choice(NAMES if is_name else self.texts)
        if field.kind == "records":
            return random.choice((b"", batch([b"x"]), batch([b"x", b"y"]), batch([b"q"])[:-1],
                                  bytes(70)))
        return random.choice((b"", b"abc", bytes(100)))

    @staticmethod
    def number(field):
        """Mostly one that leads somewhere, and nothing that waits for long or makes very much."""
        name = field.name.lower()
        if "timeout" in name or name == "maxwaitms":
            return random.choice((0, 10, 100, 500))
        if name in ("numpartitions", "replicationfactor", "count"):
            return random.choice((1, 1, 2, 3, 0, -1))
        if name in ("memberepoch", "sharesessionepoch") and random.random() < 0.7:
            return random.choice((0, 0, 1, 2))
        if "partition" in name and random.random() < 0.7:
            return random.choice((0, 1))
        if name.endswith(("brokerid", "nodeid", "voterid", "replicas")) and random.random() < 0.6:
            return 1
        return random.choice(NUMBERS[field.kind])


def served_at(port):
    with Client(port) as client:
        return {row["apiKey"]: (row["minVersion"], row["maxVersion"])
                for row in client.call("ApiVersions", 0)["apiKeys"]}


def ask_anything(broker, ports):
    """Requests until the time is over: (how many were answered, how many ended their connection)."""
    maker, served, connections = Maker(), {port: served_at(port) for port in ports}, {}
    answered = ended = 0
    last = None
    end = time.monotonic() + SECONDS
    while time.monotonic() < end:
        port = random.choice(ports)
        api, versions = random.choice(sorted(served[port].items()))
        name, version = REQUESTS[api].name[:-len("Request")], random.randint(*versions)
        if random.randrange(RARE.get(name, 1)) != 0:
            continue
        values = maker.fields(REQUESTS[api].fields, version)
        try:
            if port not in connections:
                connections[port] = Client(port, ANSWER_S)
            last = "%s %d %r" % (name, version, values)
            connections[port].send(name, version, **values)
            if name != "Produce" or values.get("acks") != 0:
                maker.learn(connections[port].receive(name, version))
            answered += 1
        except socket.timeout as error:
            raise AssertionError("no answer to %s" % last) from error
        except (OSError, EOFError):
            connections.pop(port).close()
            ended += 1
            assert broker.process.poll() is None, "the broker died of %s" % last
    for connection in connections.values():
        connection.close()
    return answered, ended


def check(broker, ports):
    answered, ended = ask_anything(broker, ports)
    print("%d answers, %d connections ended" % (answered, ended))
    assert answered > 300, "too few requests to tell anything"
    with Client(broker.port) as client:
        client.create_topic("afterwards")
        assert client.produce("afterwards", 0, batch([b"x"]))[0] == NONE


def test_any_request_to_a_broker_that_stands_alone():
    with Broker(SETTINGS, env=ENV) as broker:
        check(broker, [broker.port])


def test_any_request_with_acls_and_an_audit_log():
    settings = {**acls.AUTHORIZER, "super.users": "", "allow.everyone.if.no.acl.found": "true"}
    with Broker({**SETTINGS, **settings}, env=ENV) as broker, Client(broker.port) as client:
        kinds = (acls.TOPIC, acls.GROUP, acls.TRANSACTIONAL_ID)
        acls.grant(client, *(acls.acl("*", acls.DESCRIBE, kind, "b") for kind in kinds),
                   *(acls.acl("other", acls.ALL, kind, "c") for kind in kinds))
        assert ask_anything(broker, [broker.port])[0] > 300
        assert all(acls.audit_lines(broker.log_path, event) for event in ("denied", "change"))


def test_any_request_to_a_voter():
    """Controllers' APIs too, on the listener of controllers."""
    port, controller = free_port(), free_port()
    address = "127.0.0.1:%d" % controller
    broker = Broker({**SETTINGS, "node.id": 1, "offsets.topic.replication.factor": 1,
                     "listeners": "PLAINTEXT://127.0.0.1:%d,CONTROLLER://%s" % (port, address),
                     "controller.quorum.bootstrap.servers": address}, port=port, env=ENV)
    words = [os.environ.get("OTTLA_BIN") or os.path.join(TOP, "build", "ottla"), "format",
             "--standalone", "--cluster-id", new_cluster_id()]
    for key, value in {**broker.overrides, "log.dirs": broker.data_dir}.items():
        words += ["--override", "%s=%s" % (key, value)]
    subprocess.run(words, check=True, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
    with broker:
        check(broker, [port, controller])


if __name__ == "__main__":
    cases.main("limits", globals())
