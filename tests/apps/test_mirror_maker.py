#!/usr/bin/env python3
"""The way from Ottla to Apache Kafka: MirrorMaker 2 as the manual sets it up, and our tools."""

import re
from pathlib import Path

import harness  # isort: skip
import cases
import tiering
from client import Client, wait_log
from commands import run_ottla
from harness import Application, read, write
from kafka_peer import KafkaBroker
from mirroring import SMALL, commit, committed
from ottla import TOP, Broker
from transactional import TransactionalProducer

TAGS = {"*": "slow", "our_tools_*": "jvm"}

TOPIC = 2
OWN_KEYS = {
    "write.caching": "true",
    "ottla.deletion.protection.enable": "true",
    "ottla.delayed.delivery.enable": "true",
    "ottla.retention.groups": "billing",
    "ottla.topic.partition.groups": 2,
    "confluent.value.schema.validation": "false",
    "message.downconversion.enable": "false",
    "message.format.version": "3.0-IV1",
    "remote.storage.enable": "true",
    "local.retention.ms": 3600000,
}
INTERNAL_TOPICS = "checkpoints.topic heartbeats.topic offset-syncs.topic config.storage "
INTERNAL_TOPICS += "offset.storage status.storage"
# For single brokers, and a short test.
SMALL_MIRROR_MAKER = {
    **{f"{name}.replication.factor": 1 for name in INTERNAL_TOPICS.split()},
    **dict.fromkeys(("replication.factor", "offset.storage.partitions"), 1),
    **{f"{one}.interval.seconds": 1 for one in ("emit.checkpoints", "sync.group.offsets")},
    "plugin.discovery": "service_load",
}


def manual():
    text = Path(TOP, "docs/guide/go-back.md").read_text()
    section = text.split("\n## Copy with MirrorMaker 2\n")[1]
    return re.search(r"```properties\n(.*?)```", section, re.S)[1]


def check_exclusions(kafka):
    """They cover every topic key that Kafka does not describe, except its own hidden one."""
    listed = re.search(r"config.properties.exclude *=(.*)", manual().replace("\\\n", ""))[1]
    excluded = re.compile("|".join(one.strip() for one in listed.split(",")))
    keys = re.findall(r"^topic\t(\S+)", Path(TOP, "broker/config/keys.tsv").read_text(), re.M)
    foreign = set(keys) - configs_of(kafka, "orders").keys() - {"internal.segment.bytes"}
    assert "write.caching" in foreign and all(map(excluded.fullmatch, foreign)), foreign


def configs_of(broker, topic):
    with Client(broker.port) as client:
        wanted = [{"resourceType": TOPIC, "resourceName": topic, "configurationKeys": None}]
        (found,) = client.call("DescribeConfigs", 4, resources=wanted)["results"]
    return {one["name"]: one["value"] for one in found["configs"]}


def test_mirror_maker_copies_topics_with_ottlas_keys():
    tiers = {"remote.log.storage.system.enable": "true"}
    with (
        tiering.directory() as store,
        Broker(SMALL | store.settings | tiers) as ottla,
        KafkaBroker(overrides=SMALL) as kafka,
        Client(ottla.port) as client,
    ):
        client.create_topic("orders", 3, **OWN_KEYS, **{"retention.ms": 86400000})
        client.create_topic("plain", 2)
        values = [str(number) for number in range(300)]
        for topic in ("orders", "plain"):
            write(ottla.bootstrap, topic, values)
        aborted = TransactionalProducer(client, "aborted")
        aborted.send("plain", 0, [b"aborted"])
        aborted.end(False)
        end = client.list_offset("orders", 0)[2]
        commit(client, "billing", "orders", end)
        settings = manual().replace("ottla:9092", ottla.bootstrap)
        settings = settings.replace("kafka:9092", kafka.bootstrap)
        settings += "".join(f"{key}={value}\n" for key, value in SMALL_MIRROR_MAKER.items())
        path = Path(ottla.own_dir, "mm2.properties")
        path.write_text(settings)
        words = ("org.apache.kafka.connect.mirror.MirrorMaker", path, "--clusters", "kafka")
        with Application("mirror-maker", harness.java_command("mirror_maker", *words)) as maker:
            for topic in ("orders", "plain"):
                harness.wait_for_values(maker, kafka.bootstrap, topic, values)
                form = {"form": "%p %T %s"}
                assert sorted(read(kafka.bootstrap, topic, **form)) == sorted(
                    read(ottla.bootstrap, topic, **form)
                )
            with Client(kafka.port) as target:
                offset = maker.wait_for(
                    "the group", lambda: max(committed(target, "billing", "orders"), 0)
                )
            assert offset <= end
        assert configs_of(kafka, "orders")["retention.ms"] == "86400000"
        check_exclusions(kafka)


def test_our_tools_send_kafka_only_the_apis_that_it_lists():
    succeeding = (
        "topic list, topic describe t, group list, group describe g, cluster status, doctor, "
        "user list, topic truncate t --yes, topic delete t --yes"
    )
    failing = "mirror list, backup list, scrub status, cluster balance, cluster upgrade"
    with KafkaBroker(overrides=SMALL) as kafka:
        with Client(kafka.port) as client:
            client.create_topic("t")
            write(kafka.bootstrap, "t", ["value"])
            commit(client, "g", "t", 0)
        for command in ("client list", "cluster rewind", "cluster recover"):
            run_ottla(*command.split(), "-b", kafka.bootstrap, status=None)
        for commands, status in ((failing, 1), (succeeding, 0)):
            for command in commands.split(", "):
                run_ottla(*command.split(), "-b", kafka.bootstrap, status=status)
        complaint = "Closing socket for"
        assert complaint not in Path(kafka.log_path).read_text()
        with Client(kafka.port) as client:
            client.send("DescribeLoad", 0)
            wait_log(kafka, complaint)


if __name__ == "__main__":
    cases.main(harness.LAYER, globals())
