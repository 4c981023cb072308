#!/usr/bin/env python3
"""Testcontainers' Kafka modules for Java and Python start the image in place of their own."""
import os
import subprocess

import engine  # puts tests/lib on the path
import cases
import toolchains
from client import Client
from kcat import kcat

MODULES = os.path.join(engine.HERE, "modules")
# In KRaft mode, two of the modules read the tag as a Confluent Platform version.
IMAGE = "localhost/ottla:7.6.0"
# The reaper and the start-up checks need images from a registry.
# The engine is local even if this machine is itself a container.
SETTINGS = {"TESTCONTAINERS_RYUK_DISABLED": "true", "TESTCONTAINERS_CHECKS_DISABLE": "true",
            "TESTCONTAINERS_CONNECTION_MODE": "docker_host",
            "TESTCONTAINERS_HOST_OVERRIDE": "localhost"}


def java():
    classes = toolchains.maven_program("testcontainers-java", os.path.join(MODULES, "Start.java"))
    return ["java", "-XX:TieredStopAtLevel=1", "-cp", classes, "Start"]


def python():
    venv = toolchains.venv(os.path.join(MODULES, "requirements.txt"))
    return [venv + "/bin/python", os.path.join(MODULES, "start.py")]


def check(program, mode):
    with subprocess.Popen([*program, mode, IMAGE], stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                          text=True, env={**os.environ, **SETTINGS}) as module:
        lines = (line for line in module.stdout if line.startswith("bootstrap "))
        bootstrap = next(lines, "bootstrap none").split()[1]
        assert bootstrap != "none", "the module did not start the container"
        host, port = bootstrap.split(":")
        with Client(int(port), host=host) as client:  # no retry: the module said it is ready
            (broker,) = client.call("Metadata", 1, topics=[])["brokers"]
        assert f"{broker['host']}:{broker['port']}" == bootstrap
        kcat(bootstrap, "-P", "-t", "t", lines=["hello"])
        assert kcat(bootstrap, "-G", "g", "-o", "beginning", "-e", "-q", "t") == ["hello"]
        module.stdin.close()
        assert module.wait(60) == 0
    assert engine.podman("ps", "-aq") == ""


def test_java_kafka_container():
    check(java(), "apache")


def test_java_confluent_kafka_container():
    check(java(), "confluent")


def test_java_older_container_with_zookeeper():
    check(java(), "old-zookeeper")


def test_java_older_container_with_kraft():
    check(java(), "old-kraft")


def test_python_with_zookeeper():
    check(python(), "zookeeper")


def test_python_with_kraft():
    check(python(), "kraft")


def prepare():
    java()
    python()
    engine.podman("tag", engine.IMAGE, IMAGE)


if __name__ == "__main__":
    engine.start(prepare)
    cases.main(engine.LAYER, globals())
