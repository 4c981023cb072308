#!/usr/bin/env python3
"""The parts of a switch beside the records: which cluster a command reaches, and what follows of
the source's settings and groups."""

import csv
import os
import re
import sys
from contextlib import contextmanager
from pathlib import Path

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import acls
import cases
import metrics
import sasl
from client import Client, batch, until
from cluster import Cluster, new_cluster_id
from commands import run_ottla
from exporting import BROKER, GROUP, TOPIC, Brokers, export, export_cluster, export_node, targets
from mirroring import SMALL, Mirror, commit, committed
from ottla import TOP, Broker, free_port
from relay import Relay

TAGS = {"three_*": "ci", "a_stricter_*": "ci"}
USER_QUOTA = [{"entityType": "user", "entityName": "batch"}]


@contextmanager
def twins(settings=(), **own):
    shared = SMALL | {"cluster.id": new_cluster_id(), **dict(settings)}
    with Broker(shared) as source, Broker(shared | own) as target:
        Brokers([source]).create("t")
        yield source, target


def ottla(at, *words, status=0):
    done = run_ottla(*words, "--bootstrap-server", getattr(at, "bootstrap", at), status=status)
    return done.stdout + done.stderr


def test_commands_stop_at_an_address_of_another_cluster():
    shared = SMALL | {"cluster.id": new_cluster_id()}
    source, target, ports = Broker(shared), Broker(shared), (free_port(), free_port())
    with Relay() as relay:
        for node, port in zip((source, target), ports, strict=True):
            own = f"PLAINTEXT://{node.bootstrap},CLIENTS://127.0.0.1:"
            node.overrides |= {
                "listeners": own + str(port),
                "advertised.listeners": own + str(relay.port),
                "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,CLIENTS:PLAINTEXT",
            }
        relay.target_port = ports[0]
        with source, target, Client(source.port) as old:
            old.create_topic("t")
            old.produce("t", 0, batch([b"x"]))
            commit(old, "billing", "t", 1)
            Mirror(target).create(source, "--keep-identity").wait_end("t", 0, 1)
            for words in (
                "group delete billing --yes",
                "topic truncate t --yes",
                "produce t value",
                "mirror status m",
                "doctor",
            ):
                output = ottla(f"127.0.0.1:{ports[1]}", *words.split(), status=1)
                assert f"127.0.0.1:{relay.port} leads to another cluster" in output, output
            assert [old.list_offset("t", 0, at)[2] for at in (-2, -1)] == [0, 1]
            assert committed(old, "billing", "t") == 1
            relay.cut()
            relay.target_port = ports[1]
            relay.mend()
            assert "billing" in ottla(f"127.0.0.1:{ports[1]}", "group", "describe", "billing")
            words = ("topic", "truncate", "t", "--yes")
            assert "another cluster" in ottla(f"127.0.0.1:{ports[0]}", *words, status=1)


def set_up(source):
    brokers = Brokers([source])
    brokers.call("CreateAcls", 1, creations=[acls.acl("connect", acls.CREATE, acls.CLUSTER)])
    quota = {"entity": USER_QUOTA, "ops": [{"key": "producer_byte_rate", "value": 1e6}]}
    brokers.call("AlterClientQuotas", 0, entries=[quota])
    brokers.configure(GROUP, "slow", {"consumer.session.timeout.ms": 60000})
    brokers.configure(BROKER, "", {"log.retention.ms": 99999999, "num.io.threads": 9})
    brokers.configure(BROKER, "1", {"message.max.bytes": 5000000})
    brokers.configure(TOPIC, "t", {"ottla.deletion.protection.enable": "true"})


def settings_of(node):
    brokers = Brokers([node])
    found = {"acls": brokers.call("DescribeAcls", 1, **acls.acl_filter())["resources"]}
    found["quotas"] = brokers.call("DescribeClientQuotas", 0)["entries"]
    for kind, name in ((GROUP, "slow"), (BROKER, "")):
        wanted = [{"resourceType": kind, "resourceName": name, "configurationKeys": None}]
        (result,) = brokers.call("DescribeConfigs", 1, resources=wanted)["results"]
        found |= {
            one["name"]: one["value"] for one in result["configs"] if one["configSource"] in (3, 8)
        }
    return {key: value for key, value in found.items() if value}


NEVER_COPIED = ("num.io.threads=9", "message.max.bytes=5000000", "ottla.deletion.protection.enable")
OF_A_SWITCH = ("User:connect", "'batch'", "consumer.session.timeout.ms", "log.retention.ms")


def test_a_switch_carries_settings_at_its_promotion_and_names_the_rest():
    with twins(acls.AUTHORIZER) as (source, target):
        set_up(source)
        Mirror(target).create(source, "--keep-identity", "--acls")
        listed = ottla(target, "mirror", "promote", "m", "--dry-run")
        assert all(one in listed for one in NEVER_COPIED) and "takes about" in listed, listed
        assert not any(one in listed for one in OF_A_SWITCH) and not settings_of(target), listed
        listed = ottla(target, "mirror", "promote", "m")
        assert all(one in listed for one in NEVER_COPIED), listed
        assert settings_of(target) | {"num.io.threads": "9"} == settings_of(source)


def test_another_mirror_only_names_them():
    with twins(acls.AUTHORIZER) as (source, target):
        set_up(source)
        Mirror(target).create(source, "--acls")
        for words in (["--dry-run"], []):
            listed = ottla(target, "mirror", "promote", "m", *words)
            assert all(one in listed for one in NEVER_COPIED + OF_A_SWITCH), listed
        assert not settings_of(target)


def test_a_switch_neither_locks_out_the_nodes_nor_expires_other_topics():
    with twins(acls.AUTHORIZER, **acls.OPEN_WITHOUT_ACLS) as (source, target):
        set_up(source)
        Brokers([target]).create("own")
        Brokers([target]).configure(GROUP, "slow", {"consumer.session.timeout.ms": 50000})
        Mirror(target).create(source, "--keep-identity", "--acls")
        listed = ottla(target, "mirror", "promote", "m", "--accept-loss")
        for text in ("super.users is not set", "log.retention.ms=", "session.timeout.ms=60000"):
            assert text in listed, listed
        assert settings_of(target).keys() == {"quotas", "consumer.session.timeout.ms"}


@contextmanager
def switch(theirs, ours, *words):
    shared = SMALL | {"cluster.id": new_cluster_id()}
    with Broker(shared | theirs) as source, Broker(shared | ours) as target:
        Brokers([source]).create("t")
        if "super.users" in theirs:
            Brokers([source]).call("CreateAcls", 1, creations=[acls.acl("a", acls.ALL, acls.TOPIC)])
        Mirror(target).create(source, *words)
        yield target


def test_a_switch_names_every_static_key_that_differs():
    """The source has the clients' limits one above their defaults."""
    with open(Path(TOP, "broker/config/keys.tsv")) as file:
        rows = list(csv.DictReader(file, delimiter="\t", quoting=csv.QUOTE_NONE))
    theirs = {
        row["name"]: int(row["default"]) + 1
        for row in rows
        if row["status"] == "supported"
        and (row["update"], row["internal"]) == ("read-only", "-")
        and row["name"].startswith(("group.", "offset.", "delegation.", "transaction.max"))
        and re.fullmatch(r"\d{4,9}", row["default"])
    }
    theirs |= {"delete.topic.enable": "false", "group.share.delivery.count.limit": 10}
    assert len(theirs) > 25
    theirs = {key: value for key, value in theirs.items() if key not in SMALL}
    secret = {"delegation.token.secret.key": "hidden"}
    with switch(theirs | secret, {"num.partitions": 7}, "--keep-identity") as target:
        for words in (["--dry-run"], []):
            listed = ottla(target, "mirror", "promote", "m", *words)
            assert [key for key, value in theirs.items() if f"{key}={value}" not in listed] == []
            assert "num.partitions=1" in listed and "delegation.token.secret.key" in listed, listed
            assert "hidden" not in listed and "log.dirs" not in listed, listed


STRICT = acls.AUTHORIZER | {
    "log.retention.hours": 500,
    "log.retention.bytes": -1,
    "offsets.retention.minutes": 20000,
    "ssl.client.auth": "required",
    "sasl.enabled.mechanisms": "SCRAM-SHA-512",
    "sasl.oauthbearer.expected.audience": "kafka",
    "ottla.oauth.required.claims": "hd=example.com",
    "allow.everyone.if.no.acl.found": "false",
}
LAX = STRICT | {
    "log.retention.hours": 499,
    "log.retention.bytes": 1 << 40,
    "offsets.retention.minutes": 10080,
    "ssl.client.auth": "none",
    "sasl.enabled.mechanisms": "SCRAM-SHA-512,PLAIN",
    "sasl.oauthbearer.expected.audience": "",
    "ottla.oauth.required.claims": "",
    "allow.everyone.if.no.acl.found": "true",
    "super.users": "User:ANONYMOUS;User:other",
}


def test_a_laxer_target_stops_a_switch():
    with switch(STRICT, LAX, "--keep-identity", "--accept-loss") as target:
        for words in (["--dry-run"], []):
            listed = ottla(target, "mirror", "promote", "m", *words, status=1)
            losses = re.findall(r"brokers have ([\w.]+)=", listed)
            assert set(losses) == {key for key in LAX if LAX[key] != STRICT[key]}, listed
            assert "the mirror has no --acls" in listed, listed
        ottla(target, "mirror", "promote", "m", "--accept-loss")
    with switch(acls.AUTHORIZER, {}, "--keep-identity", "--accept-loss") as target:
        assert "authorizer.class.name" in ottla(target, "mirror", "promote", "m", status=1)


def test_a_stricter_target_and_another_mirror_need_no_consent():
    claims = {key: STRICT[key] for key in STRICT if "oauth" in key}
    in_ms = {"log.retention.hours": 1, "log.retention.ms": 500 * 3600000}
    with switch(LAX | claims, STRICT | in_ms, "--keep-identity") as target:
        assert "log.retention.hours=499" in ottla(target, "mirror", "promote", "m")
    with switch(STRICT, LAX, "--accept-loss") as target:
        assert "ssl.client.auth=required" in ottla(target, "mirror", "promote", "m")


def test_a_plaintext_listener_stops_the_switch_of_a_secured_source():
    shared = SMALL | {"cluster.id": new_cluster_id()}
    source = sasl.sasl_broker(shared)
    source.overrides["listeners"] = f"SASL_PLAINTEXT://{source.bootstrap}"
    login = Path(source.own_dir, "source.properties")
    login.write_text(
        "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\n"
        f'sasl.jaas.config={sasl.PLAIN_MODULE} username="alice" password="alice-secret";\n'
    )
    with source, Broker(shared) as target:
        with sasl.session(source.port, "alice") as client:
            client.create_topic("t")
        Mirror(target).create(source, "--keep-identity", "--command-config", login)
        listed = ottla(target, "mirror", "promote", "m", status=1)
        assert "a listener here is PLAINTEXT" in listed, listed


def test_the_requests_of_a_promotion_do_not_grow_with_the_groups():
    count = 600
    with Broker(SMALL) as target, Broker(SMALL | metrics.listener()) as source:
        with Client(source.port) as old, Client(target.port) as new:
            old.create_topic("u")
            old.produce("u", 0, batch([b"x", b"y"]))
            for number in range(count):
                commit(old, f"g{number}", "u", 1 + number % 2)
            mirror = Mirror(target).create(source)
            mirror.run("pause")
            for number in range(0, count, 2):
                commit(old, f"g{number}", "u", 2)
            mirror.run("resume")
            mirror.run("promote")
            assert {committed(new, f"g{number}", "u") for number in range(count)} == {2}
        scrape, name = metrics.Scrape(source), "kafka_network_requestmetrics_requests_total"
        rounds, fetches = (
            sum(scrape.values(name, request=api)) for api in ("ListGroups", "OffsetFetch")
        )
        assert 0 < fetches <= 3 * rounds, (fetches, rounds)


def test_users_are_imported_from_kafkas_metadata_without_their_passwords():
    with sasl.sasl_broker() as source, sasl.sasl_broker() as target:
        for node, passwords in ((source, {"ann": "one", "bob": "two"}), (target, {"bob": "own"})):
            for mechanism in sasl.HASHES:
                with Client(node.port) as client:
                    sasl.alter_users(
                        client, [sasl.upsertion(*one, mechanism) for one in passwords.items()]
                    )
        source.stop()
        export_node(source)

        def logins(*pairs):
            return {
                sasl.login_error(target.sasl_port, *pair, how)
                for pair in pairs
                for how in sasl.HASHES
            }

        output = ottla(target, "user", "import", targets(source)[0])
        assert "Imported 1 users. These keep their credentials here: bob." in output, output
        assert logins(("ann", "one"), ("bob", "own")) == {0}
        assert logins(("ann", "two"), ("bob", "two")) == {sasl.FAILED}
        ottla(target, "user", "import", targets(source)[0] / "__cluster_metadata-0", "--force")
        assert logins(("bob", "two")) == {0}
        assert "has no metadata records" in ottla(
            target, "user", "import", source.own_dir, status=1
        )


def test_three_replicas_keep_their_min_isr_in_a_mirror_and_a_majority_in_an_export():
    settings = SMALL | {"min.insync.replicas": 1}
    with Cluster(3, settings, name="source") as source, Cluster(3, settings) as target:
        theirs, ours = (Brokers(one[node] for node in one) for one in (source, target))
        theirs.create("strict", min_insync_replicas=5)
        theirs.create("plain")
        mirror = Mirror(target).create(source)
        until("the topics", lambda: len(mirror.states()) == 2)
        mirror.run("promote")
        assert "min.insync.replicas=3" in ottla(
            target, "kafka-topics", "--describe", "--topic", "strict"
        )
        for node in target:
            target.stop(node)
        states = export_cluster(ours.brokers)
        output = export(target[1], "--states", states, "--dry-run")
        assert "a majority in 1 topics: plain." in output, output
        (snapshot,) = targets(target[1])[0].glob("__cluster_metadata-0/*.checkpoint")
        assert b"plain\x14min.insync.replicas\x022" in snapshot.read_bytes()


if __name__ == "__main__":
    cases.main("cluster", globals())
