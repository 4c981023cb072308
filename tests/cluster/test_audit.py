#!/usr/bin/env python3
"""The audit log: its lines, the text of clients in them, secrets, floods and failing outputs."""

import json
import os
import random
import sys
import tempfile
from contextlib import contextmanager, suppress
from pathlib import Path

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import acls
import cases
import metrics
import sasl
from acls import AUTHORIZER, TOPIC_DENIED, audit_lines
from api_requests import calls, make_world, served
from certificates import Authority
from client import LOST, NONE, Client, wait_for
from ottla import Broker, free_port

NO_RIGHTS = {**AUTHORIZER, "super.users": ""}
SECRET = "hunter2-hunter2"


@contextmanager
def audit_file():
    with tempfile.TemporaryDirectory(prefix="ottla-audit-") as folder:
        yield Path(folder, "audit.log")


def all_lines(path):
    """Every line must be JSON, also for a reader that knows Unicode's line breaks."""
    lines = path.read_bytes().decode().splitlines()
    assert all(len(line.encode()) < 4096 for line in lines)
    return [json.loads(line) for line in lines]


def dropped(broker):
    return metrics.Scrape(broker).total("ottla_audit_dropped_lines_total")


def test_every_admin_change_has_a_line():
    settings = {"delegation.token.secret.key": SECRET, "group.initial.rebalance.delay.ms": 0}
    with audit_file() as path, acls.users() as users:
        settings |= {"ottla.audit.log": path, "super.users": "User:ANONYMOUS;User:root"}
        with users.secure(Broker(settings)) as broker, Client(broker.port) as admin:
            world = make_world(admin)
            with users.connect(broker, "root") as root:
                latest = {name: versions[-1:] for name, versions in served(root).items()}
                for name, version, _, fields in calls(world, latest):
                    if name not in ("UnregisterBroker", "EndTxn"):
                        root.call(name, version, **fields)
                root.call("CreateTopics", 7, topics=[{"name": "dry"}], validateOnly=True)
        changes = [line for line in audit_lines(path, "change") if line["user"] == "root"]
    assert {line["api"] for line in changes} == {
        *("Metadata", "CreateTopics", "CreatePartitions", "DeleteTopics", "DeleteRecords"),
        *("AlterConfigs", "IncrementalAlterConfigs", "AlterPartitionReassignments"),
        *("OffsetDelete", "DeleteGroups", "WriteTxnMarkers", "CreateAcls", "DeleteAcls"),
        *("AlterClientQuotas", "AlterUserScramCredentials", "CreateDelegationToken"),
        *("AlterShareGroupOffsets", "DeleteShareGroupOffsets", "OffsetCommit"),
    }, {line["api"] for line in changes}

    def of(api):
        return [line["request"] for line in changes if line["api"] == api]

    assert [one["name"] for one in of("CreateTopics")] == ["a-0-new", "b-0-new"]
    assert [one["name"] for one in of("DeleteTopics")] == ["a-0", "b-0"]  # they were named by id
    created = acls.acl("other", "All", "Cluster", pattern="Literal", permission="Allow")
    assert of("CreateAcls") == [created]
    assert of("AlterConfigs")[0]["configs"] == [{"name": "retention.ms", "value": "999999"}]
    (credential,) = of("AlterUserScramCredentials")
    assert credential == {"name": "other", "mechanism": 1, "iterations": 4096}
    assert of("OffsetDelete")[0]["groupId"] == "a-group"


def hostile_names():
    pieces = [b'"', b"\\", b"\n", b"\r", b"\0", b"\x1b", b"\xff", b"\xe2\x80", b"a", b'","user":"']
    pieces += [text.encode() for text in ("\u2028", "\u2029", "\u0085", "\u00e9", "\U0001f600")]
    names = [b"".join(random.choices(pieces, k=random.randint(1, 12))) for _ in range(200)]
    return [*names, b"\x01" * 2000]


def test_logins_by_password_and_by_certificate_have_a_line():
    with audit_file() as path:
        ca, port = Authority(str(path.parent)), free_port()
        settings = {
            "ottla.audit.log": path,
            "ssl.keystore.location": ca.issue("broker").pem,
            "ssl.truststore.location": ca.certificate,
            "ssl.client.auth": "required",
            "ssl.principal.mapping.rules": "RULE:^CN=(carol)$/$1/",
        }
        broker = sasl.sasl_broker(settings)
        broker.overrides["listeners"] += f",SSL://127.0.0.1:{port}"
        with broker:
            for password in ("alice-secret", "wrong"):
                sasl.login_error(broker.sasl_port, "alice", password)
            for name in ("carol", "dave"):
                context = ca.client_context(ca.issue(name))
                with Client(port) as client, suppress(*LOST):
                    client.socket = context.wrap_socket(client.socket, server_hostname="localhost")
                    client.call("ApiVersions", 0)
            broker.stop()
        assert [(line["event"], line["mechanism"], line["user"]) for line in all_lines(path)] == [
            ("login", "PLAIN", "alice"),
            ("login_failed", "PLAIN", "alice"),
            ("login", "SSL", "carol"),
            ("login_failed", "SSL", "CN=dave"),
        ]


def test_text_from_clients_stays_text():
    names = hostile_names()
    with audit_file() as path:
        settings = {**NO_RIGHTS, "ottla.audit.log": path}
        with Broker(settings) as broker, Client(broker.port) as client:
            for name in names:
                assert client.call("Heartbeat", 4, groupId=name)["errorCode"] == acls.GROUP_DENIED
        lines = all_lines(path)
        assert {(line["event"], line["user"]) for line in lines} == {("denied", "ANONYMOUS")}
        for name, line in zip(names[:-1], lines[:-1], strict=True):
            valid = name.decode(errors="ignore")
            assert line["resource"].replace("\ufffd", "") == valid, (name, line)
        assert lines[-1]["resource"].endswith("\x01...")


def test_a_large_change_is_cut_to_a_valid_line():
    names = hostile_names()
    with audit_file() as path:
        settings = {**AUTHORIZER, "ottla.audit.log": path}
        with Broker(settings) as broker, Client(broker.port) as admin:
            long = {"principal": b"User:" + names[-1], "host": names[-1]}
            rules = [acls.acl("a", acls.READ, acls.TOPIC, name) | long for name in names]
            acls.grant(admin, *rules)
            assignments = [{"partitionIndex": i, "brokerIds": [1]} for i in range(200)]
            topic = {"name": "t", "numPartitions": -1, "replicationFactor": -1}
            admin.call("CreateTopics", 7, topics=[{**topic, "assignments": assignments}])
        lines = all_lines(path)
        assert len(lines) == len(names) + 1
        assert lines[-2]["request"]["truncated"] and lines[-1]["request"]["name"] == "t"
        assert lines[-1]["request"]["assignments"][-1] == "..."


def test_secrets_appear_nowhere():
    port = free_port()
    jaas = f'org.apache.kafka.common.security.plain.PlainLoginModule required user_a="{SECRET}";'
    jaas_key = "listener.name.sasl_plaintext.plain.sasl.jaas.config"
    settings = {**AUTHORIZER, **metrics.listener(), "ottla.log.level": "debug", jaas_key: jaas}
    settings |= {"sasl.enabled.mechanisms": "PLAIN", "sasl.jaas.config": jaas}
    for key in ("delegation.token.secret.key", "ssl.key.password", "my.plugin.password"):
        settings[key] = SECRET
    broker = Broker(settings)
    listeners = f"PLAINTEXT://{broker.bootstrap},SASL_PLAINTEXT://127.0.0.1:{port}"
    broker.overrides["listeners"] = listeners
    seen = []
    with broker, Client(broker.port) as admin:
        for password in (SECRET, SECRET + "x"):
            with Client(port) as client:
                client.call("SaslHandshake", 1, mechanism="PLAIN")
                token = f"\0a\0{password}".encode()
                seen.append(client.call("SaslAuthenticate", 2, authBytes=token))
        keys = (jaas_key, "ssl.keystore.password", "listener.name.x.ssl.key.password", "own.secret")
        for key in (*keys, "sasl.jaas.config", "delegation.token.secret.key"):
            for name in ("", "1"):
                resource = {"resourceType": 4, "resourceName": name}
                change = {**resource, "configs": [{"name": key, "value": SECRET}]}
                seen.append(admin.call("IncrementalAlterConfigs", 1, resources=[change]))
                asked = [{**resource, "configurationKeys": None}]
                seen.append(admin.call("DescribeConfigs", 4, resources=asked, includeSynonyms=True))
        seen.append(metrics.Scrape(broker).text)
        broker.restart()
        logins = [audit_lines(broker.log_path, event) for event in ("login", "login_failed")]
        assert [[line["user"] for line in lines] for lines in logins] == [["a"], ["a"]], logins
        leaks = [line for line in broker.log().split("\n") if SECRET in line]
    assert not leaks and SECRET not in repr(seen), leaks


def flood(client, count):
    topics = [{"name": f"topic-{i}"} for i in range(count)]
    response = client.call("Metadata", 9, topics=topics)
    assert {one["errorCode"] for one in response["topics"]} == {TOPIC_DENIED}


def test_a_flood_is_limited_and_counted():
    count = 50000
    with audit_file() as path:
        settings = {**NO_RIGHTS, **metrics.listener(), "ottla.audit.log": path}
        with Broker(settings) as broker, Client(broker.port) as client:
            flood(client, count)
            counted = dropped(broker)
        reported = sum(line["lines"] for line in audit_lines(path, "dropped"))
        assert 0 < reported == counted == count - len(audit_lines(path, "denied"))


def test_lines_lost_to_a_full_disk_are_reported_later():
    with audit_file() as path:
        path.symlink_to("/dev/full")
        settings = {**NO_RIGHTS, **metrics.listener(), "ottla.audit.log": path}
        with Broker(settings) as broker, Client(broker.port) as client:
            flood(client, 10)
            wait_for("dropped lines", lambda: dropped(broker) == 10)
            assert broker.log_tail(100).count("No space left on device") == 1
            path.unlink()
            wait_for("the report", lambda: audit_lines(path, "dropped"))
        assert [(line["event"], line["lines"]) for line in all_lines(path)] == [("dropped", 10)]


def test_a_blocked_output_stalls_neither_requests_nor_the_stop():
    with audit_file() as path:
        os.mkfifo(path)
        with open(os.open(path, os.O_RDWR), "rb"):  # a reader that never reads
            with Broker({**NO_RIGHTS, "ottla.audit.log": path}) as broker:
                with Client(broker.port) as client:
                    for _ in range(3):
                        flood(client, 1000)


def test_a_full_file_is_rotated():
    with audit_file() as path:
        with Broker({"ottla.audit.log": path}) as broker, Client(broker.port) as client:
            os.truncate(path, 128 << 20)
            assert client.create_topics([("t", 1, {})]) == {"t": NONE}
        assert path.with_suffix(".log.1").stat().st_size == 128 << 20
        assert [line["api"] for line in all_lines(path)] == ["CreateTopics"]


if __name__ == "__main__":
    cases.main("cluster", globals())
