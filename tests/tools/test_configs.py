#!/usr/bin/env python3
"""kafka-configs beside Kafka's ConfigCommand."""

import re

from harness import fails, file_with, java, main, same, sasl_server, server, sorted_lines, succeeds

import cases
from client import wait_for
from ottla import REFERENCE

TOOL = "kafka-configs"


def configs(*words, **expected):
    return same(TOOL, *server(), *words, **expected)


def settled(text, *words):
    """Waits until our tool shows a change, which Kafka's brokers apply after the response."""
    own = [word.replace("TWIN", "ours") for word in words]
    wait_for(text, lambda: text in succeeds(TOOL, *server(), "--describe", *own))


def needs_kafka():
    if not REFERENCE:
        raise cases.Skip("Ottla has only the root logger")


@cases.tag("jvm")
def test_topics():
    for name in ("java", "ours"):
        succeeds("kafka-topics", *server(), "--create", "--topic", f"tuned-{name}")
    topic = ("--entity-type", "topics", "--entity-name", "tuned-TWIN")
    lists = "retention.ms = 5000000,leader.replication.throttled.replicas=[0:1,1:1],"
    assert "Completed" in configs("--alter", *topic, "--add-config", lists).out
    settled("replicas=0:1,1:1 ", *topic)
    assert "retention.ms=5000000 sensitive=false" in configs("--describe", *topic).out
    file = file_with("segment.bytes=2000000\r\n# comment\r\nmax.message.bytes: 4096")
    configs(
        "--alter", "--topic=tuned-TWIN", "--add-config-file", file, "--delete-config=retention.ms"
    )
    settled("max.message.bytes=4096", *topic)
    assert "retention.ms" not in configs("--describe", *topic).out
    configs("--describe", "--all", *topic)
    configs("--describe", "--entity-type", "topics", normal=[sorted_lines])
    assert "doesn't exist" in configs("--describe", "--topic", "missing").out
    configs("--describe", "--all", "--topic", "missing", code=1, err="UnknownTopicOrPartition")
    configs(
        "--alter", *topic, "--add-config", "retention.ms=soon", code=1, err="Invalid value soon"
    )
    configs("--alter", *topic, "--add-config", "a=b,c", code=1, err="Invalid entity config")
    configs("--alter", *topic, "--add-config", "a b=c", code=1, err="Invalid character")


@cases.tag("jvm")
def test_brokers():
    configs("--alter", "--broker-defaults", "--add-config", "log.retention.ms=777000000")
    configs("--alter", "--broker", 1, "--add-config", "log.retention.ms=888000000")
    settled("888000000", "--broker", "1")
    described = configs("--describe", "--entity-type", "brokers").out
    assert "DYNAMIC_DEFAULT_BROKER_CONFIG:log.retention.ms=777000000" in described
    configs("--describe", "--entity-type", "brokers", "--entity-default")
    configs("--describe", "--broker", 1, "--all")
    configs("--describe", "--broker", 5)
    configs("--describe", "--broker", "one", code=1, err="valid integer broker id")
    for entity in (["--broker", 1], ["--broker-defaults"]):
        configs("--alter", *entity, "--delete-config", "log.retention.ms")


@cases.tag("jvm")
def test_usage_errors():
    for words in (
        ["--describe"],
        ["--topic", "t"],
        ["--alter", "--topic", "t"],
        ["--alter", "--entity-type", "topics", "--add-config", "a=b"],
        ["--describe", "--entity-type", "tables"],
        ["--describe", "--entity-type", "topics", "--entity-default"],
        ["--describe", "--entity-type", "broker-loggers"],
        ["--describe", "--topic", "t", "--broker", 1],
        ["--describe", "--topic", "t", "--entity-name", "t"],
        ["--describe", "--topic", "t", "--add-config", "a=b"],
        ["--alter", "--client", "c", "--add-config", "SCRAM-SHA-256=[password=p]"],
        ["--alter", "--user", "u", "--add-config", "SCRAM-SHA-256=[iterations=5,password=p]"],
        [
            "--alter",
            "--user",
            "u",
            "--add-config",
            "SCRAM-SHA-256=[password=p],producer_byte_rate=1",
        ],
    ):
        assert configs(*words, code=1).err
    secret = ("--alter", "--user", "u", "--add-config", "SCRAM-SHA-256=[pasword=secret]")
    assert "secret" not in fails("Invalid credential", TOOL, *server(), *secret).err


@cases.tag("jvm")
def test_what_the_broker_lacks():
    if REFERENCE:
        raise cases.Skip("Kafka lacks nothing")
    configs("--describe", "--entity-type", "client-metrics")


def test_loggers():
    needs_kafka()
    configs("--alter", "--broker-logger", 1, "--add-config", "kafka.server.BrokerServer=WARN")
    assert "kafka.server.BrokerServer=WARN" in configs("--describe", "--broker-logger", 1).out
    configs("--alter", "--broker-logger", 1, "--add-config", "no.such.logger=WARN", code=1)


@cases.tag("jvm")
def test_quotas():
    def sorted_values(text):
        return re.sub(r"(?<= are ).*", lambda found: ", ".join(sorted(found[0].split(", "))), text)

    rates = "producer_byte_rate=1024,consumer_byte_rate=12345678,request_percentage=0.5"
    for entity in (
        ["--user", "TWIN"],
        ["--client-defaults"],
        ["--user-defaults", "--client", "TWIN"],
        ["--entity-type=users", "--entity-name=TWIN", "--entity-type=clients", "--entity-default"],
    ):
        configs("--alter", *entity, "--add-config", rates)
        settled("consumer_byte_rate=1.2345678E7", *entity)
        configs("--describe", *entity, normal=[sorted_values])
    configs("--describe", "--entity-type=users", normal=[sorted_values, sorted_lines])
    configs("--alter", "--user", "TWIN", "--delete-config", "request_percentage")
    configs("--alter", "--user", "TWIN", "--delete-config", "controller_mutation_rate", code=1)
    configs("--alter", "--ip", "127.0.0.9", "--add-config", "connection_creation_rate=50")
    settled("connection_creation_rate=50.0", "--entity-type", "ips")
    configs("--describe", "--entity-type", "ips")


@cases.tag("jvm")
def test_scram():
    user = ("--user", "scram-TWIN")
    configs("--alter", *user, "--add-config", "SCRAM-SHA-256=[iterations=8192,password=a,b=c]")
    configs("--alter", *user, "--add-config", "SCRAM-SHA-512=[password=other]")
    settled("SCRAM-SHA-512=iterations=4096", *user)
    assert "SCRAM-SHA-256=iterations=8192" in configs("--describe", *user).out
    for mechanism, password, code in (("256", "a,b=c", 0), ("512", "other", 0), ("512", "no", 1)):
        login = file_with(
            f"security.protocol=SASL_PLAINTEXT\nsasl.mechanism=SCRAM-SHA-{mechanism}\n"
            "sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required "
            f'username="scram-ours" password="{password}";\n'
        )
        words = ("--bootstrap-server", sasl_server(), "--command-config", login, "--list")
        assert java("kafka-topics", *words).code == code
    configs("--alter", *user, "--delete-config", "SCRAM-SHA-256")
    configs("--alter", *user, "--delete-config", "SCRAM-SHA-256", code=1)


@cases.tag("jvm")
def test_groups_and_client_metrics():
    entities = [("group", "consumer.session.timeout.ms=50000")]
    if REFERENCE:  # Ottla has no client metrics subscriptions
        entities.append(("client-metrics", "interval.ms=60000"))
    for entity, setting in entities:
        assert "doesn't exist" in configs("--describe", f"--{entity}", "TWIN").out
        configs("--alter", f"--{entity}", "TWIN", "--add-config", setting)
        settled(setting, f"--{entity}", "TWIN")
        configs("--describe", f"--{entity}", "TWIN")
    configs("--describe", "--entity-type", "groups", normal=[sorted_lines])
    configs("--describe", "--group", "TWIN", "--all", normal=[sorted_lines])
    for wrong in ("share.delivery.count.limit=99", "no.such.key=1"):
        configs("--alter", "--group", "TWIN", "--add-config", wrong, code=1, err="InvalidConfig")
    configs("--alter", "--group", "TWIN", "--delete-config", "consumer.session.timeout.ms")


if __name__ == "__main__":
    main(globals())
