#!/usr/bin/env python3
"""Client properties that Kafka's tools take: group protocols, assignors, providers and logins."""

import contextlib
import json
import re
import signal
import subprocess
import tempfile
from pathlib import Path

from harness import BINARY, connect, fails, file_with, main, ours, server, succeeds, tag
from members import topic_with

# isort: split
import kafka_peer
import wire
from certificates import Authority
from client import wait_for
from leash import on_leash
from ottla import Broker, free_port
from sasl import PLAIN_MODULE, SCRAM_MODULE, sasl_broker

PRODUCER, CONSUMER = "kafka-console-producer", "kafka-console-consumer"
CLIENTS = "org.apache.kafka.clients."
TIMEOUT_S = 120
NEW = "group.protocol=consumer"


def properties(*pairs):
    return [word for pair in pairs for word in ("--command-property", pair)]


def describe(group, *words):
    return succeeds("kafka-consumer-groups", *server(), "--describe", "--group", group, *words)


def wait_owners(group, expected):
    """Until the clients own that many partitions each, and the group is stable."""

    def owns():
        rows = [line.split() for line in describe(group, "--members").splitlines()]
        found = {row[-2]: int(row[-1]) for row in rows if row[:1] == [group]}
        return found == expected and "Stable" in describe(group, "--state")

    wait_for(f"{group} has {expected}", owns, TIMEOUT_S)


@contextlib.contextmanager
def member(group, name, *pairs, is_java=False):
    """A console consumer of the topic that is named as the group. Yields its lines so far."""
    words = [*server(), "--topic", group, "--group", group, "--from-beginning"]
    words += properties(f"client.id={name}", *pairs)
    java_class = "org.apache.kafka.tools.consumer.ConsoleConsumer"
    command = kafka_peer.java_command(java_class, *words) if is_java else [BINARY, CONSUMER, *words]
    path = Path(file_with(""))
    with (
        path.open("wb") as out,
        subprocess.Popen(command, stdout=out, preexec_fn=on_leash()) as run,
    ):
        try:
            yield lambda: re.findall(r"^r\d+-\d$", path.read_text(encoding="utf-8"), re.M)
        finally:
            run.send_signal(signal.SIGTERM)


def produce_round(topic, number):
    with connect() as client:
        for index in range(4):
            assert client.produce(topic, index, wire.batch([b"r%d-%d" % (number, index)]))[0] == 0


def share_partitions(group, *pairs, is_java=False):
    """A second member joins and leaves. Each record must be printed once."""

    def wait_round(number, *outputs):
        produce_round(group, number)
        expected = [f"r{i}-{index}" for i in range(number + 1) for index in range(4)]

        def printed():
            return sorted(line for output in outputs for line in output())

        wait_for(f"round {number}", lambda: set(printed()) >= set(expected), TIMEOUT_S)
        assert printed() == expected

    topic_with(group, [], [], [], [])
    with member(group, "first", *pairs) as first:
        wait_owners(group, {"first": 4})
        wait_round(0, first)
        with member(group, "second", *pairs, is_java=is_java) as second:
            wait_owners(group, {"first": 2, "second": 2})
            wait_round(1, first, second)
            with member(group, "third", *pairs), member(group, "fourth", *pairs):
                wait_owners(group, dict.fromkeys(("first", "second", "third", "fourth"), 1))
            wait_owners(group, {"first": 2, "second": 2})
        wait_owners(group, {"first": 4})
        wait_round(2, first, second)
        return describe(group, "--state")


def test_consumer_protocol_commits_and_leaves():
    topic_with("new", [b"a", b"b", b"c"])
    words = (*server(), "--topic", "new", "--group", "new", "--from-beginning", "--max-messages")
    assert succeeds(CONSUMER, *words, 2, *properties(NEW)) == "a\nb\n"
    assert "Empty" in describe("new", "--state")
    static = properties("group.protocol=CONSUMER", "group.instance.id=i")
    assert succeeds(CONSUMER, *words, 1, *static) == "c\n"
    assert re.search(r"new +Consumer", succeeds("kafka-groups", *server(), "--list"))
    alone = ours(CONSUMER, *words[:4], *words[6:], 3, *properties(NEW))
    assert (alone.out, "WARN" in alone.err) == ("a\nb\nc\n", False), alone
    assert "console-consumer-" in succeeds("kafka-groups", *server(), "--list")
    fails("cannot be set", CONSUMER, *words, 1, *properties(NEW, "session.timeout.ms=9000"))
    fails("none", CONSUMER, *words, 1, *properties(NEW, "group.remote.assignor=none"))


def test_consumer_protocol_moves_partitions():
    assert " range " in share_partitions("moving", NEW, "group.remote.assignor=range")


def assigned_by(name, is_java):
    strategy = f"partition.assignment.strategy={CLIENTS}consumer.{name}Assignor"
    group = f"{name}-{is_java}"
    return share_partitions(group, strategy, "heartbeat.interval.ms=100", is_java=is_java)


def test_assignment_strategies():
    assert " roundrobin " in assigned_by("RoundRobin", False)
    assert " cooperative-sticky " in assigned_by("CooperativeSticky", False)


@tag("slow")
def test_sticky_assignors_beside_kafkas():
    assert " sticky " in assigned_by("Sticky", True)
    assert " cooperative-sticky " in assigned_by("CooperativeSticky", True)


def test_large_numbers_durations_and_the_round_robin_partitioner():
    topic_with("wide", [], [])
    large = properties("metadata.max.age.ms=9999999999", "retry.backoff.max.ms=9999999999")
    words = (*server(), "--topic", "wide", *large)
    producing = properties(
        f"partitioner.class={CLIENTS}producer.RoundRobinPartitioner",
        "max.in.flight.requests.per.connection=1000",
    )
    assert "is lowered to" in ours(PRODUCER, *words, *producing, stdin=b"a\nb\nc\nd\n").err
    ends = succeeds("kafka-get-offsets", *server(), "--topic", "wide")
    assert ends.split() == ["wide:0:2", "wide:1:2"]
    reading = properties("auto.offset.reset=by_duration:P1D", "fetch.max.bytes=2147483647")
    assert sorted(succeeds(CONSUMER, *words, *reading, "--max-messages", 4).split()) == [*"abcd"]
    fails("expected a duration", CONSUMER, *words, *properties("auto.offset.reset=by_duration:1h"))


def test_text_after_json_and_a_last_comma_in_csv():
    topic_with("tail", [b"a", b"b", b"c"])
    plan = json.dumps({"partitions": [{"topic": "tail", "partition": 0, "offset": 1}]}) + "\nEOF\n"
    deleted = succeeds("kafka-delete-records", *server(), "--offset-json-file", file_with(plan))
    assert "low_watermark: 1" in deleted
    reset = ("--reset-offsets", "--group", "tail", "--execute", "--from-file")
    for row, offset in (("tail,0,2,\n", 2), ("tail,tail,0,3, \r\n", 3)):
        succeeds("kafka-consumer-groups", *server(), *reset, file_with(row))
        assert re.search(rf"tail +tail +0 +{offset} ", describe("tail"))


def test_providers_and_login_modules():
    secrets = file_with("password=alice-secret\n")
    provider = "org.apache.kafka.common.config.provider."
    declared = (
        f"config.providers=f,e\nconfig.providers.f.class={provider}FileConfigProvider\n"
        f"config.providers.e.class={provider}EnvVarConfigProvider\n"
        "config.providers.e.param.allowlist.pattern=WHO\\\\d\n"
    )
    users = f'{PLAIN_MODULE} user_alice="alice-secret" user_bob="${{x:y}}";'
    with sasl_broker({"listener.name.sasl_plaintext.plain.sasl.jaas.config": users}) as broker:

        def log_in(text, **env):
            path = file_with("security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\n" + text)
            words = ("--bootstrap-server", f"127.0.0.1:{broker.sasl_port}", "--list")
            return ours("kafka-topics", *words, "--command-config", path, env=env)

        def login(user, password, module=PLAIN_MODULE):
            return f'{module} username="{user}" password="{password}";'

        key = declared + "sasl.jaas.config="
        for result in (
            log_in(key + login("${e:WHO1}", f"${{f:{secrets}:password}}"), WHO1="alice"),
            log_in(key + login("bob", "${x:y}")),
            log_in(key + login("alice", "alice-secret", SCRAM_MODULE)),
        ):
            assert (result.code, result.err) == (0, ""), result
        result = log_in(key + login("${e:WHO}", "alice-secret"), WHO="alice")
        assert result.code == 1 and "does not match allowlist.pattern" in result.err, result
        path = file_with(f"KafkaClient {{ {login('alice', '${pw}', SCRAM_MODULE)} }};")
        options = f"-Dpw=alice-secret -Djava.security.auth.login.config={path}"
        for name in ("JAVA_TOOL_OPTIONS", "KAFKA_HEAP_OPTS", "_JAVA_OPTIONS"):
            assert log_in("", **{name: options}).code == 0, name
        assert log_in("", EXTRA_ARGS=options).code == 1


def test_the_jvms_trust_store():
    with tempfile.TemporaryDirectory(prefix="ottla-tools-") as folder:
        ca, port = Authority(folder), free_port()
        broker = Broker({"ssl.keystore.location": ca.issue("broker").pem})
        broker.overrides["listeners"] = f"PLAINTEXT://{broker.bootstrap},SSL://127.0.0.1:{port}"
        words = ("topic", "list", "-b", f"127.0.0.1:{port}", "-X", "security.protocol=SSL")
        with broker:
            assert ours(*words).code == 1
            succeeds(*words, env={"KAFKA_OPTS": "-Djavax.net.ssl.trustStore=" + ca.certificate})


if __name__ == "__main__":
    main(globals())
