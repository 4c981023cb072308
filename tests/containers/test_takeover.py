#!/usr/bin/env python3
"""A compose stack on a real Kafka's volume, with the commands of the guide."""

import os
import re
from pathlib import Path

import engine  # isort: skip
from test_stacks import build_zookeeper

import cases
import kafka_peer
from client import wait_for
from kcat import kcat
from ottla import TOP, answers

KAFKA_IMAGE = "localhost/kafka:test"
FOLDER = os.path.join(engine.HERE, "kafka")
SERVER = "127.0.0.1:9092"


def build_kafka():
    build_zookeeper()  # for its Java
    engine.build(KAFKA_IMAGE, FOLDER, "--build-context", "jars=" + kafka_peer.jars())


def run(image, script):
    script = script.replace("docker compose", engine.compose_program() + " -f compose.yml")
    return engine.run("bash", "-ec", script, cwd=FOLDER, env={**os.environ, "IMAGE": image}).stdout


def produce(*values):
    wait_for("the broker", lambda: answers(9092), 180, 0.3)
    kcat(SERVER, "-P", "-t", "orders", lines=values)


def consume(*expected):
    options = ("-e", "-q", "-f", r"%o %s\n", "-Xauto.offset.reset=earliest")
    found = kcat(SERVER, "-G", "billing", *options, "orders")
    assert found == list(expected), (found, run(engine.IMAGE, "docker compose logs"))


def test_only_the_image_name_changes():
    text = "".join(Path(TOP, "docs/guide", one).read_text() for one in ("migrate.md", "go-back.md"))
    take_over, finish, undo = re.findall(r"```sh\n(docker.*?)```", text, re.S)
    run(KAFKA_IMAGE, "docker compose up -d")
    produce("read")
    consume("0 read")
    produce("unread")
    assert "can be taken over" in run(engine.IMAGE, take_over)
    produce("on Ottla")
    consume("1 unread", "2 on Ottla")
    others = "docker compose exec -T kafka find /var/lib/kafka/data ! -uid 1000"
    assert "/var/lib" not in run(engine.IMAGE, others)
    assert " 1  orders" in run(engine.IMAGE, undo)
    run(KAFKA_IMAGE, "docker compose up -d")
    produce("on Kafka")
    consume("1 unread", "2 on Kafka")
    run(engine.IMAGE, "docker compose kill; docker compose up -d")
    produce("after the kill")
    assert "The takeover is final" in run(engine.IMAGE, finish)
    run(engine.IMAGE, "docker compose down; docker compose up -d")
    produce("last")
    consume("3 after the kill", "4 last")


if __name__ == "__main__":
    engine.start(build_kafka)
    cases.main(engine.LAYER, globals())
