#!/usr/bin/env python3
"""Compose files written for other Kafka images, with only the image name changed: stacks/*.yml.

The key x-test of each names the bootstrap servers for a client inside and one outside, the number
of brokers, and the topics that the stack creates. A stack without a volume must say so; it then
runs again with one at the path of `add-volume`, and its records must survive `down` and `up`.
With `login`, the clients use TLS and that SCRAM user, and ${SECRETS} has the brokers' files.
"""
import glob
import json
import os
import sys

import engine  # puts tests/lib on the path
from engine import inspect, podman, run
import cases
from certificates import JAVA_KEY_PASSWORD, JAVA_PASSWORD, LOOPBACK, Authority
from client import wait_for
from kcat import kcat
from ottla import TOP
from pyyaml import yaml
from secured import jaas

# The host's address in stacks/wurstmeister.yml, from a range reserved for documentation.
LAN_ADDRESS = "192.0.2.100"
ZOOKEEPER_IMAGE = "localhost/zookeeper:test"
SECRETS = "/run/stack-secrets"


def build_zookeeper():
    engine.build(ZOOKEEPER_IMAGE, os.path.join(engine.HERE, "zookeeper"))


def write_secrets(user, password):
    """Fills SECRETS. Returns the options of kcat and those of Kafka's tools."""
    brokers = jaas("PLAIN", username="broker", password="secret", user_broker="secret")
    engine.write(SECRETS + "/jaas.conf", f"KafkaServer {{ {brokers} {jaas('SCRAM-SHA-256')} }};")
    engine.write(SECRETS + "/store", JAVA_PASSWORD)
    engine.write(SECRETS + "/key", JAVA_KEY_PASSWORD)
    authority = Authority(SECRETS)
    authority.issue("broker", hosts=LOOPBACK + ",DNS:kafka1,DNS:kafka2,DNS:kafka3").jks()
    common = ["security.protocol=SASL_SSL", "sasl.mechanism=SCRAM-SHA-256"]
    engine.write(SECRETS + "/client.properties", "\n".join([
        *common, "ssl.truststore.location=" + authority.trust_store("JKS"),
        "sasl.jaas.config=" + jaas("SCRAM-SHA-256", username=user, password=password)]))
    settings = [*common, "ssl.ca.location=" + authority.certificate, "sasl.username=" + user,
                "sasl.password=" + password]
    return ["-X" + one for one in settings], ["--command-config", SECRETS + "/client.properties"]


class Stack:
    def __init__(self, path, expected, *options):
        self.expected = expected
        self.words = [engine.compose_program(), "-p", "stack", "-f", path, *options]
        os.makedirs(SECRETS, exist_ok=True)
        self.kcat_login, self.tool_login = (
            write_secrets(*expected["login"]) if "login" in expected else ((), ()))

    def compose(self, *words):
        names = {"IMAGE": engine.IMAGE, "ZOOKEEPER_IMAGE": ZOOKEEPER_IMAGE, "SECRETS": SECRETS}
        return run(*self.words, *words, env={**os.environ, **names}).stdout

    @staticmethod
    def containers():
        """{service: the engine's description of its container}"""
        found = map(inspect, podman("ps", "-aq").split())
        return {one["Config"]["Labels"]["com.docker.compose.service"]: one for one in found}

    def has_settled(self):
        states = {name: one["State"] for name, one in self.containers().items()}
        init = states.pop("init", {"Running": False, "ExitCode": 0})
        assert init["ExitCode"] == 0 and all(one["Running"] for one in states.values()), states
        return not init["Running"] and all(one["Health"]["Status"] == "healthy"
                                           for one in states.values())

    def outside(self, *words, lines=()):
        return kcat(self.expected["outside"], *self.kcat_login, *words, lines=lines)

    def metadata(self):
        return json.loads("".join(self.outside("-L", "-J")))

    def up(self):
        with engine.HealthTimer():
            self.compose("up", "-d", "--no-build")
            wait_for("healthy brokers and a finished init", self.has_settled, 60, 0.2)
        # A stack that advertises only its service name needs that name on the host.
        engine.write("/run/hosts", "127.0.0.1 localhost\n" + "".join(
            f"{network['IPAddress']} {name}\n" for name, one in self.containers().items()
            for network in one["NetworkSettings"]["Networks"].values() if network["IPAddress"]))
        wait_for("all brokers",
                 lambda: len(self.metadata()["brokers"]) == self.expected.get("brokers", 1))

    def inside(self, tool, *words, stdin=""):
        """Runs a tool in another container, or in the broker's if it advertises only localhost."""
        server = self.expected["inside"]
        broker = next(one for name, one in self.containers().items() if name != "init")
        (network,) = broker["NetworkSettings"]["Networks"]
        place = (["exec", "-i", broker["Id"]] if server.startswith("localhost:") else
                 ["run", "-i", "--rm", "--network", network, "-v", f"{SECRETS}:{SECRETS}:ro",
                  engine.IMAGE])
        return podman(*place, tool, "--bootstrap-server", server, *self.tool_login, *words,
                      stdin=stdin).splitlines()

    def records(self):
        return sorted(self.outside("-C", "-t", "check", "-e", "-q"))

    def exchange_records(self):
        wait_for("the stack's topics", lambda: set(self.expected.get("topics", ())) <=
                 {one["topic"] for one in self.metadata()["topics"]})
        self.inside("kafka-console-producer.sh", "--topic", "check", stdin="inside\n")
        self.outside("-P", "-t", "check", lines=["outside"])
        assert self.records() == ["inside", "outside"]
        lines = self.inside("kafka-console-consumer", "--topic", "check", "--from-beginning",
                            "--max-messages", "2", "--timeout-ms", "30000")
        assert {"inside", "outside"} <= set(lines), lines

    def check_persistence(self):
        self.exchange_records()
        assert "is on the volume mounted at" in self.compose("logs")
        self.compose("down")
        assert not self.containers()
        self.up()
        assert self.records() == ["inside", "outside"]

    def __enter__(self):
        return self

    def __exit__(self, kind, *_):
        if kind is not None:
            print(self.compose("logs"))
        self.compose("down", "--volumes")


def with_override(content):
    engine.write("/run/override.yml", yaml.safe_dump(content))
    return "-f", "/run/override.yml"


def check_stack(path):
    with open(path) as file:
        content = yaml.safe_load(file)
    expected, options = content["x-test"], ()
    if "add-volume" in expected:
        with Stack(path, expected) as stack:
            stack.up()
            stack.exchange_records()
            assert "No volume is mounted" in stack.compose("logs")
        names = [name for name in content["services"] if name != "init"]
        options = with_override({
            "services": {name: {"volumes": [f"{name}:{expected['add-volume']}"]} for name in names},
            "volumes": {name: {} for name in names}})
    with Stack(path, expected, *options) as stack:
        stack.up()
        stack.check_persistence()


def check_own_file(profile, expected):
    path = os.path.join(TOP, "docker-compose.yml")
    os.environ["OTTLA_LOOPBACK_6"] = "127.0.0.2"  # Podman would accept at ::1, and not forward
    with open(path) as file:
        names = yaml.safe_load(file)["services"]
    options = with_override({"services": {name: {"image": engine.IMAGE} for name in names}})
    with Stack(path, expected, *options, "--profile", profile) as stack:
        stack.up()
        for node in range(expected.get("brokers", 1)):
            engine.check_console(9404 + node)
        stack.check_persistence()


def test_own_file_with_one_broker():
    check_own_file("one", {"inside": "ottla:29092", "outside": "localhost:9092"})


def test_own_file_with_three_brokers():
    check_own_file("cluster", {"inside": "ottla-1:9092", "outside": "localhost:19092",
                               "brokers": 3})


for found in sorted(glob.glob(os.path.join(engine.HERE, "stacks", "*.yml"))):
    globals()["test_" + os.path.basename(found)[:-4]] = lambda path=found: check_stack(path)

if __name__ == "__main__":
    if "--list" not in sys.argv and engine.start(build_zookeeper):
        run("ip", "address", "add", LAN_ADDRESS + "/32", "dev", "lo")
        engine.write("/run/hosts", "127.0.0.1 localhost\n")
        run("mount", "--bind", "/run/hosts", "/etc/hosts")
    cases.main(engine.LAYER, globals())
