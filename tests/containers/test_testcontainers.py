#!/usr/bin/env python3
"""Testcontainers' Kafka and Redpanda modules start the image in place of their own."""

import os
import subprocess
import tempfile

import engine  # puts tests/lib on the path
import cases
import toolchains
from certificates import Authority
from client import Client
from kcat import kcat
from redpanda_admin import HEALTH, USERS, call, send, user

MODULES = os.path.join(engine.HERE, "modules")
# In KRaft mode, two of the modules read the tag as a Confluent Platform version.
IMAGE = "localhost/ottla:7.6.0"
# The reaper and the start-up checks need images from a registry.
# The engine is local even if this machine is itself a container.
SETTINGS = {
    "TESTCONTAINERS_RYUK_DISABLED": "true",
    "TESTCONTAINERS_CHECKS_DISABLE": "true",
    "TESTCONTAINERS_CONNECTION_MODE": "docker_host",
    "TESTCONTAINERS_HOST_OVERRIDE": "localhost",
}


def java():
    classes = toolchains.maven_program("testcontainers-java", os.path.join(MODULES, "Start.java"))
    return ["java", "-XX:TieredStopAtLevel=1", "-cp", classes, "Start"]


def python():
    venv = toolchains.venv(os.path.join(MODULES, "requirements.txt"))
    return [venv + "/bin/python", os.path.join(MODULES, "start.py")]


def go():
    return [toolchains.go_build("testcontainers-go", MODULES, ".") + "/start"]


def node():
    return [toolchains.node(), toolchains.node_program("start.js", "testcontainers-node", MODULES)]


def check_kafka(bootstrap, mode, authority):
    settings = []
    if "sasl" in mode:
        protocol = "SASL_SSL" if "tls" in mode else "SASL_PLAINTEXT"
        settings = [
            f"-Xsecurity.protocol={protocol}",
            f"-Xssl.ca.location={authority.certificate}",
            "-Xsasl.mechanism=SCRAM-SHA-256",
            "-Xsasl.username=admin",
            "-Xsasl.password=secret",
        ]
    else:
        host, port = bootstrap.split(":")
        with Client(int(port), host=host) as client:  # no retry: the module said it is ready
            (broker,) = client.call("Metadata", 1, topics=[])["brokers"]
        assert f"{broker['host']}:{broker['port']}" == bootstrap
    kcat(bootstrap, *settings, "-P", "-t", "t", lines=["hello"])
    assert kcat(bootstrap, *settings, "-G", "g", "-o", "beginning", "-e", "-q", "t") == ["hello"]


def check_services(mode, context, registry, admin=None, proxy=None):
    options = {"context": context}
    if admin is not None:
        assert call(admin + HEALTH, **options)["is_healthy"]
        listing = 401 if "closed" in mode else 403 if "sasl" in mode else 200
        assert send(admin + USERS, **options)[0] == listing
    if "user" in mode:  # Java's module leaves that to the test
        call(admin + USERS, user("admin"))
    if "sasl" in mode or "basic" in mode:
        assert send(registry + "/subjects", **options)[0] == 401
        options["login"] = "admin:secret"
    assert call(registry + "/subjects/s/versions", {"schema": '"int"'}, **options)["id"] == 1
    assert proxy is None or call(proxy + "/topics/_schemas", **options)["name"] == "_schemas"


def check(program, mode):
    engine.remove_everything()
    authority = Authority(tempfile.mkdtemp(dir="/run"))
    identity = authority.issue("broker")
    identity.pkcs12("secret")
    env = {**os.environ, **SETTINGS, "IDENTITY": identity.stem}
    with (
        subprocess.Popen(
            [*program, mode, IMAGE],
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            text=True,
            env=env,
        ) as module,
        engine.HealthTimer(),
    ):
        lines = (line for line in module.stdout if line.startswith("bootstrap "))
        bootstrap, *urls = next(lines, "bootstrap none").split()[1:]
        assert bootstrap != "none", "the module did not start the container"
        if mode.startswith("redpanda"):
            check_services(mode, authority.client_context(), *urls)
        check_kafka(bootstrap, mode, authority)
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


MODES = {
    java: "redpanda redpanda-sasl-user redpanda-basic-user",
    python: "redpanda",
    go: "kraft redpanda redpanda-sasl-basic redpanda-closed redpanda-sasl-tls-closed",
    node: "zookeeper kraft zookeeper-sasl-tls kraft-sasl-tls redpanda",
}
globals().update(
    {
        f"test_{program.__name__}_{mode.replace('-', '_')}": lambda p=program, m=mode: check(p(), m)
        for program, modes in MODES.items()
        for mode in modes.split()
    }
)


def prepare():
    for program in MODES:
        program()
    engine.podman("tag", engine.IMAGE, IMAGE)


if __name__ == "__main__":
    engine.start(prepare)
    cases.main(engine.LAYER, globals())
