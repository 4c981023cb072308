#!/usr/bin/env python3
"""Kafka judges an export: it starts with the written properties, logs no error, and has the
configs and the decisions of Ottla, except for the keys that the export has named."""

import csv
import functools
import itertools
import random
import re
from pathlib import Path

import harness  # isort: skip

import acls
import cases
import sasl
from client import NONE, Client, batch, wait_equal, wait_for, wait_log
from cluster import new_cluster_id
from commands import run_ottla
from exported_kafka import Exported, running
from exporting import BROKER, GROUP, TOPIC, Brokers, export_node
from mirroring import Mirror
from ottla import TOP, Broker, free_port
from relay import Relay

OPTIONS = None
USERS = ("ann", "bob")
NAMES = ("a", "ab", "b", "c")
HOSTS = ("*", "127.0.0.1", "127.0.0.0/8", "10.0.0.1", "localhost", "::1", "0::0:1", "::/64")
# The test needs its connections and its batches.
LARGE = ("max.connection", "message.max.bytes", "max.decompressed")
ADJUSTED = {"log.dir", "log.dirs", "log.cleaner.threads", "log.cleaner.dedupe.buffer.size"}
INTERRUPTED = re.compile(r"ERROR .* Stopped loading records from (\S+) .* no longer the leader")
NOT_YET_ACTIVE = re.compile(r"ERROR \[ControllerApis .*\n.*\.NotControllerException: .*")
TEXTS = {
    "metric.reporters": ["no.such.Reporter"],
    "config.providers": ["file"],
    "max.connections.per.ip.overrides": ["10.0.0.1:5"],
    "cordoned.log.dirs": ["*"],
    "ottla.leader.demoted.brokers": ["1"],
    "ottla.retention.groups": ["billing"],
    "leader.replication.throttled.replicas": ["0:1"],
    "follower.replication.throttled.replicas": ["*"],
    "share.auto.offset.reset": ["earliest", "by_duration:PT1H"],
    "message.format.version": ["0.10.2"],
}


@functools.cache
def dynamic_keys():
    with open(Path(TOP, "broker/config/keys.tsv")) as file:
        keys = list(csv.DictReader(file, delimiter="\t", quoting=csv.QUOTE_NONE))
    return [key for key in keys if not key["update"].startswith("read-only")]


def candidates(key):
    """Values at the edges of the key's range first, and then ordinary ones."""
    name, valid = key["name"], key["valid"]
    if name in TEXTS:
        return TEXTS[name]
    if name.startswith(LARGE):
        return [1_000_000]
    if key["type"] == "boolean":
        return ["false" if key["default"] == "true" else "true"]
    if key["type"] == "double":
        return [0, 0.25]
    if key["type"] in ("int", "long", "short"):
        default = int(key["default"]) if re.fullmatch(r"-?\d+", key["default"]) else 5000
        lowest = [int(one) for one in re.findall(r"^\[(-?\d+),", valid)]
        return [-5, -1, 0, *lowest, 1, 20000, max(default // 3, 2), default + 1, default - 1]
    return re.findall(r"\w+", valid) if valid.startswith("[") else ["text"]


def configure(client, kind, name, key, value):
    resource = {"resourceType": kind, "resourceName": name}
    resource["configs"] = [{"name": key, "value": str(value)}]
    (result,) = client.call("IncrementalAlterConfigs", 0, resources=[resource])["responses"]
    return result["errorCode"] == NONE


def set_every_key(client, is_edge):
    """Returns the resources. Each value of a topic or group key gets a resource of its own."""
    resources, keys = [(BROKER, "1")], dynamic_keys()
    for key in (key for key in keys if key["scope"] in ("topic", "group")):
        kind = TOPIC if key["scope"] == "topic" else GROUP
        for number, value in enumerate(dict.fromkeys(candidates(key))):
            name = f"{key['name']}-{number}"
            if number % 2 == is_edge and len(candidates(key)) > 2:
                continue
            if kind == TOPIC:
                client.create_topic(name)
            if configure(client, kind, name, key["name"], value):
                resources.append((kind, name))
    for key in (key for key in keys if key["scope"].startswith("broker")):
        values = candidates(key) if is_edge else candidates(key)[::-1]
        for owner in ("", "1") if is_edge else ("1", ""):
            if any(configure(client, BROKER, owner, key["name"], one) for one in values):
                break
        else:
            assert key["name"].startswith(("ssl.", "ottla.mqtt.")), f"no value of {key['name']}"
    return resources


def effective(client, resources):
    wanted = [
        {"resourceType": kind, "resourceName": name, "configurationKeys": None}
        for kind, name in resources
    ]
    found = {}
    for result in client.call("DescribeConfigs", 1, resources=wanted)["results"]:
        assert result["errorCode"] == NONE, result
        owner = result["resourceType"], result["resourceName"]
        found |= {(*owner, one["name"]): one["value"] for one in result["configs"]}
    return found


def is_same(one, other):
    try:
        return one == other or float(one) == float(other)
    except (TypeError, ValueError):
        return not one and not other


@functools.cache
def named_keys(output, subject):
    """With the topic keys that a named broker key is the default of."""
    lines = "\n".join(re.findall(rf"^  [-*] {re.escape(subject)}[: ].*", output, re.M))
    words = {word.rstrip(".") for word in re.findall(r"[a-z][a-z.]+", lines)}
    for key in dynamic_keys():
        if words & set(re.findall(r"[a-z][a-z.]+", key["broker_synonyms"])):
            words.add(key["name"])
    return words


def errors_of(kafka):
    """Kafka may act as the leader before it has registered. It then retries the report of its
    directories, and each load of offsets that the registration has interrupted. It also retries
    a request that reaches its controller while that still replays the exported snapshot, and
    on a busy machine it reports that replay as slow."""
    early = re.compile(
        r"AssignReplicasToDirsRequestData\(brokerId=\d+, brokerEpoch=-1,"
        r"|assignments failed; .* STALE_BROKER_EPOCH\. Retrying"
        r"|Exceptionally slow controller event"
    )
    errors, interrupted = [], {}
    for line in NOT_YET_ACTIVE.sub("", kafka.log()).splitlines():
        if found := INTERRUPTED.search(line):
            interrupted[found[1]] = line
        elif found := re.search(r"Finished loading of metadata from (\S+)", line):
            interrupted.pop(found[1], None)
        elif re.search(r"\b(ERROR|FATAL)\b", line) and not early.search(line):
            errors.append(line)
    return [*errors, *interrupted.values()]


def expect_no_errors(kafka):
    wait_equal("Kafka's errors", lambda: errors_of(kafka)[:5], [])


def judge_configs(is_edge):
    settings = {"ottla.legacy.versions.enable": "true", "log.retention.check.interval.ms": 10**8}
    with Broker(settings) as ottla:
        with Client(ottla.port) as client:
            resources = set_every_key(client, is_edge)
            ours = effective(client, resources)
            client.create_topic("jobs")
        seek = ("group", "seek", "queue", "--share", "-t", "jobs", "--to", "first")
        run_ottla(*seek, "-b", ottla.bootstrap)
        ottla.stop()
        output = export_node(ottla, "--accept-loss")
        static = named_keys(output, "server.properties") - {key["name"] for key in dynamic_keys()}
        general = named_keys(output, "Brokers") | static | ADJUSTED
        kafka = Exported(ottla, is_tuned=False)
        with running([kafka]), Client(kafka.port) as client:
            theirs = effective(client, resources)
            expect_no_errors(kafka)
    different = {}
    for (kind, name, key), value in ours.items():
        other = theirs.get((kind, name, key), value)
        if not is_same(value, other) and key not in general | named_keys(output, name):
            different[key] = name, value, other
    assert not different and len(resources) > 100, different


@cases.tag("ci")
def test_kafka_has_every_config_at_the_edges_of_its_range():
    judge_configs(True)


@cases.tag("ci")
def test_kafka_has_every_config_with_ordinary_values():
    judge_configs(False)


def some_acls(chooser):
    kinds = (acls.TOPIC, acls.GROUP, acls.TRANSACTIONAL_ID, acls.CLUSTER, acls.USER)
    patterns = [(name, one) for name in NAMES[:3] for one in (acls.LITERAL, acls.PREFIXED)]
    for kind, host, permission in itertools.product(kinds, HOSTS, (acls.ALLOW, acls.DENY)):
        for _ in range(4 if permission == acls.ALLOW else 1):
            name, pattern = chooser.choice([*patterns, ("*", acls.LITERAL)])
            if kind == acls.CLUSTER:
                name, pattern = "kafka-cluster", acls.LITERAL
            operation = chooser.randint(acls.ALL + (permission == acls.DENY), acls.IDEMPOTENT_WRITE)
            user = chooser.choice([*USERS, "*"])
            yield acls.acl(user, operation, kind, name, pattern, permission, host)


def decisions(addresses):
    found = {}
    for user, (host, port) in itertools.product(USERS, addresses):
        with Client(port, host=host) as client:
            sasl.log_in(client, user)
            wanted = {"topics": [{"name": name} for name in NAMES], "allowAutoTopicCreation": False}
            wanted |= {f"include{what}AuthorizedOperations": True for what in ("Topic", "Cluster")}
            metadata = client.call("Metadata", 8, **wanted)
            found[user, host] = metadata["clusterAuthorizedOperations"]
            for topic in metadata["topics"]:
                rights = topic["errorCode"] or topic["topicAuthorizedOperations"]
                found[user, host, "topic", topic["name"]] = rights
            for name, kind in itertools.product(NAMES, (0, 1)):
                error = client.call("FindCoordinator", 1, key=name, keyType=kind)["errorCode"]
                found[user, host, kind, name] = error in (
                    acls.GROUP_DENIED,
                    acls.TRANSACTION_DENIED,
                )
    return found


@cases.tag("ci")
def test_kafka_decides_every_shape_of_acl_alike():
    """The node has no controller listener, and its only super user needs a login."""
    ottla, addresses = Broker(), [("127.0.0.1", free_port()), ("::1", free_port())]
    ottla.overrides |= acls.AUTHORIZER | {
        "super.users": "User:admin",
        "listeners": f"PLAINTEXT://{ottla.bootstrap},FOUR://127.0.0.1:{addresses[0][1]},"
        f"SIX://[::1]:{addresses[1][1]}",
        "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,FOUR:SASL_PLAINTEXT,"
        "SIX:SASL_PLAINTEXT",
        "sasl.enabled.mechanisms": "PLAIN",
        "listener.name.four.plain.sasl.jaas.config": sasl.plain_users("admin", *USERS),
        "listener.name.six.plain.sasl.jaas.config": sasl.plain_users(*USERS),
    }
    with ottla:
        with sasl.session(addresses[0][1], "admin") as admin:
            for name in NAMES:
                admin.create_topic(name)
            acls.grant(admin, *some_acls(random.Random(OPTIONS.seed)))
        ours = decisions(addresses)
        ottla.stop()
        export_node(ottla)
        kafka = Exported(ottla)
        with running([kafka]):
            wait_for("the leaders", lambda: 5 not in decisions(addresses).values(), 60, 0.2)
            theirs = decisions(addresses)
            expect_no_errors(kafka)
    assert {key: (ours[key], theirs[key]) for key in ours if ours[key] != theirs[key]} == {}
    assert len(set(ours.values())) > 4, ours


@cases.tag("ci")
def test_kafka_ends_the_epochs_of_a_mirrors_source_where_the_copy_ends():
    shared = {"cluster.id": new_cluster_id()}
    with Broker(shared) as source, Broker(shared) as ottla, Client(source.port) as old:
        old.create_topic("t", 2)
        mirror = Mirror(ottla).create(source, "--keep-identity")
        ottla.restart()  # the copy gets a later epoch than the source's
        for partition in (0, 1):
            old.produce("t", partition, batch([b"x"] * 5))
        mirror.run("promote")
        Brokers([ottla]).produce("t", 1, batch([b"y"]))
        ottla.stop()
        export_node(ottla)
        with running([Exported(ottla)]) as kafka:
            parts = [{"partition": partition, "leaderEpoch": 1} for partition in (0, 1)]
            wanted = {"replicaId": -1, "topics": [{"topic": "t", "partitions": parts}]}
            (found,) = kafka.call("OffsetForLeaderEpoch", 4, **wanted)["topics"]
        assert [one["endOffset"] for one in found["partitions"]] == [5, 5], found


class LateRegistration(Relay):
    """Holds Kafka's requests to its controller until the broker applies the exported snapshot."""

    def __init__(self, kafka):
        super().__init__()
        voter, port = kafka.overrides["controller.quorum.voters"].rsplit(":", 1)
        kafka.overrides["controller.quorum.voters"] = f"{voter}:{self.port}"
        self.kafka, self.target_port = kafka, int(port)

    def copy(self, source, sink):
        wait_log(self.kafka, "initializing BrokerMetadataPublisher")
        super().copy(source, sink)


def test_kafka_has_all_offsets_after_a_late_registration():
    partitions = [("t", index) for index in range(50)]
    offsets = {f"g{number}": number + 1 for number in range(500)}
    with Broker() as ottla:
        with Client(ottla.port) as client:
            client.create_topic("t", len(partitions))
            for group, offset in offsets.items():
                client.wait_commit(group, dict.fromkeys(partitions, offset))
        ottla.stop()
        export_node(ottla)
        kafka = Exported(ottla)
        with LateRegistration(kafka), running([kafka]), Client(kafka.port) as client:
            for group, offset in offsets.items():
                read = functools.partial(client.committed, group, partitions)
                wait_equal(group, read, dict.fromkeys(partitions, (offset, NONE)))
            expect_no_errors(kafka)
            log = kafka.log()
    assert "Current leader is -1. Previous leader Some(1)" in log
    return f"Kafka logged {len(INTERRUPTED.findall(log))} interrupted loads"


if __name__ == "__main__":
    cases.main(harness.LAYER, globals())
