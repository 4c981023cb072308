#!/usr/bin/env python3
"""docker-compose.yml without Docker: each service's process runs under the image's rules with its
environment, in a network where the services' names are known. tests/containers uses a real engine.
"""
import os
import shutil
import subprocess
import sys
import tempfile

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path[:0] = [HERE, os.path.join(HERE, "..", "lib")]

import cases  # noqa: E402
import network  # noqa: E402
from client import NONE, Client, batch, wait_for  # noqa: E402
from ottla import TOP, Broker  # noqa: E402
from pyyaml import yaml

if __name__ == "__main__" and "--list" not in sys.argv:
    network.enter(lambda: None)


def services(profile):
    """{name: its environment}"""
    with open(os.path.join(TOP, "docker-compose.yml")) as file:
        found = yaml.safe_load(file)["services"]
    return {name: {key: str(value) for key, value in service["environment"].items()}
            for name, service in found.items() if service["profiles"] == [profile]}


class Container(Broker):
    """What `ottla server` is in the service's container."""

    def __init__(self, name, number, net, environment):
        super().__init__(env=environment, port=29092, name=name,
                         host=net.address(number), prefix=net.prefix(number))
        self.env["OTTLA_IMAGE_ROOT"] = self.own_dir
        os.chmod(self.own_dir, 0o755)

    def command(self):
        return [*self.prefix, os.environ.get("OTTLA_BIN") or os.path.join(TOP, "build", "ottla"),
                "server"]


class Stack:
    """The services of a profile."""

    def __init__(self, profile):
        found = services(profile)
        try:
            self.net = network.Network(range(1, len(found) + 1))
        except network.Unavailable as why:
            raise cases.Skip("no network namespaces: %s" % why)
        self.directory = tempfile.mkdtemp(prefix="ottla-compose-")
        hosts = os.path.join(self.directory, "hosts")
        with open(hosts, "w") as file:
            file.write("127.0.0.1 localhost\n")
            file.writelines("%s %s\n" % (self.net.address(number), name)
                            for number, name in enumerate(found, 1))
        network.run("mount", "--bind", hosts, "/etc/hosts")  # seen by this test's processes alone
        self.containers = {name: Container(name, number, self.net, environment)
                           for number, (name, environment) in enumerate(found.items(), 1)}

    def __enter__(self):
        for container in self.containers.values():
            container.spawn()
        for container in self.containers.values():
            container.wait_ready()
        return self

    def __exit__(self, kind, error, trace):
        for container in self.containers.values():
            container.failed = kind is not None
            container.close()
        self.net.close()
        subprocess.run(["umount", "/etc/hosts"], check=False)
        shutil.rmtree(self.directory, ignore_errors=True)
        return False

    def places(self, name, port):
        """Where the brokers are, as one listener of a service tells it."""
        with Client(port, host=self.containers[name].host) as client:
            told = client.call("Metadata", 5, topics=[], allowAutoTopicCreation=False)["brokers"]
        return sorted("%s:%d" % (one["host"], one["port"]) for one in told)


def test_what_comes_up_without_a_profile():
    with open(os.path.join(TOP, ".env")) as file:
        assert "COMPOSE_PROFILES=one\n" in file.readlines()
    with Stack("one") as stack:
        assert list(stack.containers) == ["ottla"]
        assert stack.places("ottla", 9092) == ["localhost:9092"]
        assert stack.places("ottla", 29092) == ["ottla:29092"]


def test_three_brokers_are_one_cluster():
    with Stack("cluster") as stack:
        names = ["ottla-1", "ottla-2", "ottla-3"]
        assert list(stack.containers) == names
        wait_for("three brokers", lambda: all(
            stack.places(name, 9092) == [one + ":9092" for one in names] for name in names))
        assert stack.places("ottla-2", 29092) == ["localhost:%d9092" % n for n in (1, 2, 3)]
        with Client(9092, host="ottla-1") as client:
            made = client.call("CreateTopics", 5, timeoutMs=30000, topics=[
                {"name": "t", "numPartitions": 1, "replicationFactor": -1}])["topics"][0]
            assert made["errorCode"] == NONE, made
            part = client.call("Metadata", 5, topics=[{"name": "t"}], allowAutoTopicCreation=False)[
                "topics"][0]["partitions"][0]
            assert sorted(part["replicaNodes"]) == [1, 2, 3], part
        with Client(9092, host="ottla-%d" % part["leaderId"]) as client:
            assert client.produce("t", 0, batch([b"x"])) == (NONE, 0)


if __name__ == "__main__":
    cases.main("chaos", globals())
