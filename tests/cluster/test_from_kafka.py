#!/usr/bin/env python3
""""Move data from Kafka" of docs/getting-started.md, run as written from a real Kafka."""
import os
import re
import shlex
import subprocess
import sys
import tempfile
import textwrap

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(HERE, "..", "lib"))

import cases
import kafka_peer
import toolchains
from client import Client, wait_for
from kcat import kcat
from leash import on_leash
from ottla import TOP, Broker

RECORDS = 40
DELETED = 10  # from the start of orders-0, so that its offsets differ between the clusters
LAGGING_AT = 25


def recipe(kafka, ottla):
    """The section's code blocks, with the addresses of these brokers."""
    with open(os.path.join(TOP, "docs", "getting-started.md")) as file:
        section = re.search(r"## Move data from Kafka\n(.*?)(\n## |\Z)", file.read(), re.S)[1]
    section = section.replace("kafka:9092", kafka.bootstrap).replace("ottla:9092", ottla.bootstrap)
    return [textwrap.dedent(block) for block in re.findall(r"```\w+\n(.*?) *```", section, re.S)]


def install_scripts(folder):
    """The scripts of Kafka's distribution that the recipe calls."""
    pom = os.path.join(HERE, "mirror-pom.xml")
    try:
        with toolchains.cached("mirror-maker", [pom]) as (jars, new):
            if new:
                toolchains.run(["mvn", "-q", "-B", "-f", pom, "dependency:copy-dependencies",
                                "-DincludeScope=runtime", "-DoutputDirectory=" + jars])
    except toolchains.Unavailable as why:
        raise cases.Skip(why) from why
    for name, command in {
        "connect-mirror-maker.sh": kafka_peer.java_command(
            "org.apache.kafka.connect.mirror.MirrorMaker", heap="512m", classpath=[jars + "/*"]),
        "kafka-topics.sh": kafka_peer.tool_command("TopicCommand"),
        "kafka-consumer-groups.sh": kafka_peer.tool_command(
            "org.apache.kafka.tools.consumer.group.ConsumerGroupCommand"),
    }.items():
        with open(os.path.join(folder, name), "w") as file:
            file.write(f'#!/bin/sh\nexec {shlex.join(command)} "$@"\n')
        os.chmod(file.name, 0o755)


def records(broker, topic):
    return sorted(kcat(broker.bootstrap, "-C", "-t", topic, "-e", "-q", "-f", r"%p %T %k %s %h\n"))


def topics(broker):
    with Client(broker.port) as client:
        found = client.call("Metadata", 1, topics=None)["topics"]
    return {one["name"]: len(one["partitions"]) for one in found if not one["isInternal"]}


def position(broker, group):
    with Client(broker.port) as client:
        client.find_coordinator(group)
        return client.committed(group, [("orders", 0)])["orders", 0][0]


def fill(kafka):
    with Client(kafka.port) as client:
        client.create_topic("orders", 2, **{"retention.ms": "86400001"})
        for topic, partition in (("orders", 0), ("orders", 1), ("audit.log", 0)):
            kcat(kafka.bootstrap, "-P", "-t", topic, "-p", str(partition), "-K:", "-H", "h=1",
                 lines=[f"key{n}:{topic}-{partition}-{n}" for n in range(RECORDS)])
        client.delete_records("orders", 0, DELETED)
        for group, offset in (("finished", RECORDS), ("lagging", LAGGING_AT)):
            def commit(group=group, offset=offset):
                client.find_coordinator(group)
                client.commit(group, {("orders", 0): offset})
                return position(kafka, group) == offset

            wait_for("Kafka's coordinator", commit, 60, 0.2)


def test_the_recipe_moves_topics_records_and_group_offsets():
    with tempfile.TemporaryDirectory() as home, kafka_peer.KafkaBroker(name="kafka") as kafka, \
            Broker() as ottla:
        install_scripts(home)
        fill(kafka)
        before = topics(kafka)
        properties, start, describe, clean_up = recipe(kafka, ottla)
        with open(home + "/mm2.properties", "w") as file:
            file.write(properties)
        shell = {"cwd": home, "env": {**os.environ, "PATH": home + ":" + os.environ["PATH"]},
                 "shell": True, "text": True}
        with subprocess.Popen("exec " + start, preexec_fn=on_leash(), **shell) as mirror:
            try:
                wait_for("both groups", lambda: position(ottla, "finished") == RECORDS - DELETED
                         and position(ottla, "lagging") >= 0, 240, 1)
                listing = subprocess.check_output(describe, **shell)
            finally:
                mirror.terminate()
        assert re.search(r"^finished +orders +0 +30 +30 +0 ", listing, re.M), listing
        subprocess.check_call(clean_up, **shell)
        assert topics(ottla) == topics(kafka) == before == {"orders": 2, "audit.log": 1}
        for topic in before:
            assert records(ottla, topic) == records(kafka, topic) != []
        assert position(ottla, "lagging") <= LAGGING_AT - DELETED
        kcat(ottla.bootstrap, "-P", "-t", "orders", "-p", "0", lines=["after the move"])
        resumed = kcat(ottla.bootstrap, "-G", "finished", "-e", "-q", "orders")
        assert resumed == ["after the move"], resumed
        settings = subprocess.check_output(
            f"kafka-topics.sh --bootstrap-server {ottla.bootstrap} --describe", **shell)
        assert "retention.ms=86400001" in settings, settings


if __name__ == "__main__":
    cases.main("cluster", globals())
