#!/usr/bin/env python3
"""Property test: a generated configuration serves clients, or exits with a line that names the key.

Meant for the sanitizer build (OTTLA_BIN). OTTLA_TIER=full runs more cases; --seed repeats a run.
"""

import csv
import ipaddress
import os
import random
import socket
import subprocess
import sys
from contextlib import ExitStack, suppress
from dataclasses import dataclass, field

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(HERE, "..", "lib"))

import cases
import toolchains
from client import LOST, Client, batch, wait_for
from cluster import Cluster, new_cluster_id
from ottla import TOP, Broker, answers, free_port

TAGS = {"*": "asan"}

FULL = os.environ.get("OTTLA_TIER") == "full"
SANITIZERS = {
    "ASAN_OPTIONS": "detect_stack_use_after_return=1:detect_leaks=1",
    "UBSAN_OPTIONS": "print_stacktrace=1:halt_on_error=1",
}
WILDCARDS = ("", "0.0.0.0", "::")
COORDINATOR_NOT_AVAILABLE = 15
PARTITIONS = 3
QUICK_GROUPS = {"group.initial.rebalance.delay.ms": 0, "offsets.topic.num.partitions": 1}
MIB = 1 << 20
# Values that people write, round in decimal or in binary.
SIZES = {
    "journal.file.bytes": (MIB, 10_000_000, 5_000_001, 32 * MIB, 100_000_000),
    "journal.size.bytes": (32 * MIB, 50_000_000, 100_000_000, 1_000_000_000),
    "log.segment.bytes": (MIB, 10_000_000, 2**31 - 1),
    "log.index.size.max.bytes": (1000, 1_000_000),
    "message.max.bytes": (1000, 10_000_000, 100 * MIB, 2**31 - 1),
    "socket.request.max.bytes": (100_000, 2**31 - 1),
    "queued.max.request.bytes": (-1, 100_000, 1_000_000_000),
    "ottla.fetch.tail.bytes": (0, 1000, 1_000_000),
    "ottla.memory.bytes": (0, 100_000_000, 1_000_000_000),
    "ottla.shards": (1, 2, 3),
}
# Numeric keys that only a cluster uses.
CLUSTER_KEYS = (
    "broker.session.timeout.ms",
    "leader.imbalance.check.interval.seconds",
    "metadata.log.max.record.bytes.between.snapshots",
    "ottla.elections.max",
    "ottla.node.silent.ms",
    "ottla.replica.linger.ms",
    "replica.lag.time.max.ms",
)


def has_ipv6():
    with suppress(OSError), socket.socket(socket.AF_INET6) as probe:
        probe.bind(("::1", 0))
        return True
    return False


def is_loopback(host):
    try:
        found = socket.getaddrinfo(host, None)
    except OSError:
        return False
    return all(ipaddress.ip_address(entry[4][0]).is_loopback for entry in found)


def canonical_host_name():
    """As Java's InetAddress.getLocalHost().getCanonicalHostName()."""

    def addresses(name):
        try:
            found = socket.getaddrinfo(name, None, type=socket.SOCK_STREAM)
        except OSError:
            return []
        return [one[4] for one in sorted(found, key=lambda one: one[0] != socket.AF_INET)]

    own = addresses(socket.gethostname())
    if not own:
        return socket.gethostname()
    name = socket.getnameinfo(own[0], 0)[0]
    return name if own[0] in addresses(name) else own[0][0]


IPV6 = has_ipv6()
LOOPBACKS = ("127.0.0.1", "localhost") + (("::1",) if IPV6 else ())
BIND_HOSTS = ("", "0.0.0.0") + (("::",) if IPV6 else ()) + LOOPBACKS
# Nodes and clients dial the machine's name only where it stays on loopback.
HOST_NAME = canonical_host_name()
HOST_NAME_IS_LOOPBACK = is_loopback(HOST_NAME)


def address(host, port):
    return f"[{host}]:{port}" if ":" in host else f"{host}:{port}"


@dataclass
class Listener:
    name: str
    host: str
    advertised: str | None  # the host in advertised.listeners; None: it has no entry there
    port: int = field(default_factory=free_port)

    @property
    def local_host(self):
        return "127.0.0.1" if self.host in WILDCARDS else self.host


@dataclass
class Node:
    id: int
    roles: str
    listeners: list  # for clients
    controller: Listener | None
    settings: dict = field(default_factory=dict)

    def expected_host(self, listener):
        """The host that Metadata must give for the listener; None when it is not advertised."""
        if "advertised.listeners" not in self.settings:
            return HOST_NAME if listener.host in WILDCARDS else listener.host
        return HOST_NAME if listener.advertised == "" else listener.advertised


def draw_listener(rng, name, is_advertised, hosts):
    host = rng.choice(hosts)
    if not is_advertised:
        return Listener(name, host, None)
    if host not in WILDCARDS:
        return Listener(name, host, host)
    return Listener(name, host, rng.choice(LOOPBACKS + (("",) if HOST_NAME_IS_LOOPBACK else ())))


def endpoints(rng, listeners, host_of):
    entries = [f"{one.name}://{address(host_of(one), one.port)}" for one in listeners]
    rng.shuffle(entries)
    return rng.choice((",", ", ")).join(entries)


def draw_nodes(rng, count):
    """A valid configuration of `count` nodes."""
    names = rng.sample(("PLAINTEXT", "INTERNAL", "EXTERNAL", "PLAINTEXT_HOST"), rng.randint(1, 3))
    advertises = rng.random() < 0.6
    advertised = names[: rng.randint(1, len(names))] if advertises else []
    hosts = BIND_HOSTS if advertises or count == 1 or HOST_NAME_IS_LOOPBACK else LOOPBACKS
    both = "broker,controller"
    layouts = ([both] * 3, ["controller", "broker", "broker"], [both, "controller", "broker"])
    roles = [both] if count == 1 else rng.choice(layouts)
    has_quorum = count > 1 or rng.random() < 0.5
    first_id = rng.choice((0, 1, 1001, 2**31 - 4))
    nodes = []
    for number, role in enumerate(roles):
        own = [draw_listener(rng, name, name in advertised, hosts) for name in names]
        controller = None
        if has_quorum and "controller" in role:
            controller = draw_listener(rng, "CONTROLLER", advertises and rng.random() < 0.5, hosts)
        nodes.append(Node(first_id + number, role, own if "broker" in role else [], controller))

    common = {key: rng.choice(SIZES[key]) for key in rng.sample(sorted(SIZES), rng.randint(0, 3))}
    common["listener.security.protocol.map"] = ",".join(
        f"{name}:PLAINTEXT" for name in [*names, "CONTROLLER"]
    )
    if len(names) > 1 or rng.random() < 0.5:
        common["inter.broker.listener.name"] = names[0]
    if has_quorum:
        common["cluster.id"] = new_cluster_id()
        common["controller.quorum.voters"] = ",".join(
            f"{node.id}@{address(node.controller.local_host, node.controller.port)}"
            for node in nodes
            if node.controller
        )
    for node in nodes:
        own = node.listeners + ([node.controller] if node.controller else [])
        node.settings = {**common, "node.id": node.id, "process.roles": node.roles}
        node.settings["listeners"] = endpoints(rng, own, lambda one: one.host)
        if listed := [one for one in own if one.advertised is not None]:
            node.settings["advertised.listeners"] = endpoints(rng, listed, lambda x: x.advertised)
    return nodes


def mistakes(node):
    """Ordinary mistakes in the settings of a broker: (key, value[, the key that is missing])."""
    first = node.listeners[0]
    listeners = node.settings["listeners"]
    return [
        ("listeners", ""),
        ("listeners", f"localhost:{first.port}"),
        ("listeners", f"{listeners},"),
        ("listeners", f"{listeners},{first.name}://:{free_port()}"),
        ("listeners", f"{listeners},SASL_SSL://localhost:{free_port()}", "ssl.keystore.location"),
        ("listeners", f"{first.name}://::1:{first.port}"),
        ("listeners", f"{first.name}://{'x' * 40000}:{first.port}"),
        ("advertised.listeners", f"{first.name}://0.0.0.0:{first.port}"),
        ("advertised.listeners", f"{first.name}://localhost"),
        ("advertised.listeners", f"OTHER://localhost:{first.port}"),
        ("advertised.listeners", f"CONTROLLER://localhost:{first.port}"),
        ("listener.security.protocol.map", f"{first.name}:SASL_TLS"),
        ("inter.broker.listener.name", "OTHER"),
        ("controller.quorum.voters", f"localhost:{first.port}"),
        ("controller.quorum.voters", "7@localhost:1,7@localhost:2"),
        ("process.roles", "leader"),
        ("node.id", "-1"),
        ("broker.rack", "r" * 40000),
        ("log.segment.bytes", "1G"),
        ("offset.metadata.max.bytes", "-1"),
    ]


def spawn(stack, settings, listener):
    broker = Broker(settings, env=SANITIZERS, port=listener.port, host=listener.local_host)
    stack.callback(broker.close)
    return broker.spawn()


def exit_line(broker):
    """Waits until the broker serves (None) or has exited in an orderly way (its error lines)."""
    wait_for(
        "the broker to serve or exit",
        lambda: not broker.alive() or answers(broker.port, host=broker.host),
        60,
    )
    if broker.alive():
        return None
    broker.check_log()
    assert broker.process.returncode == 1, broker.log_tail()
    lines = broker.log_tail().splitlines()
    return "\n".join(line for line in lines if " ERROR " in line or line.startswith("ottla: "))


def check_listener(brokers, node, listener):
    """Metadata on the listener gives exactly the brokers that advertise it."""
    expected = sorted(
        (other.id, other.expected_host(one), one.port)
        for other in brokers
        for one in other.listeners
        if one.name == listener.name and other.expected_host(one) is not None
    )
    with Client(listener.port, host=listener.local_host) as client:

        def listed():
            found = client.call("Metadata", 12, topics=[])["brokers"]
            return sorted((one["nodeId"], one["host"], one["port"]) for one in found)

        wait_for(f"{len(expected)} brokers", lambda: len(listed()) == len(expected), 60)
        assert listed() == expected, (listed(), expected)
        if node.expected_host(listener) is None:
            assert client.call("Metadata", 1, topics=None)["brokers"] == []
            assert client.call("DescribeCluster", 0)["brokers"] == []
            assert client.find_coordinator("g") == COORDINATOR_NOT_AVAILABLE


def check_serves(rng, nodes, python):
    brokers = [node for node in nodes if node.listeners]
    for node in brokers:
        for listener in node.listeners:
            check_listener(brokers, node, listener)
    node = rng.choice(brokers)
    with Client(node.listeners[0].port, host=node.listeners[0].local_host) as client:
        topic = {"name": "t", "numPartitions": PARTITIONS, "replicationFactor": len(brokers)}
        created = client.call("CreateTopics", 7, topics=[topic], timeoutMs=30000)["topics"][0]
        assert created["errorCode"] == 0, created
    bootstraps = [
        address(one.local_host, one.port)
        for one in node.listeners
        if node.expected_host(one) in (LOOPBACKS + ((HOST_NAME,) if HOST_NAME_IS_LOOPBACK else ()))
    ]
    script = os.path.join(HERE, "stock_round_trip.py")
    subprocess.run([python, script, "t", str(PARTITIONS), *bootstraps], check=True, timeout=300)


def generators(name, short, full):
    for number in range(full if FULL else short):
        yield random.Random(f"{OPTIONS.seed} {name} {number}")  # noqa: F821


def run_valid(rng, count):
    """Whether the nodes served. Only a size may stop them, as sizes depend on each other."""
    try:
        python = toolchains.python()
    except toolchains.Unavailable as why:
        raise cases.Skip(str(why)) from why
    nodes = draw_nodes(rng, count)
    print(*(node.settings for node in nodes), sep="\n")
    with ExitStack() as stack:
        started = [
            spawn(stack, node.settings, (node.listeners or [node.controller])[0]) for node in nodes
        ]
        for node, broker in zip(nodes, started, strict=True):
            if (line := exit_line(broker)) is not None:
                assert any(key in line for key in SIZES if key in node.settings), line
                return False
        try:
            check_serves(rng, nodes, python)
        except Exception:
            print(*(broker.log_tail() for broker in started), sep="\n")
            raise
        for broker in reversed(started):
            broker.stop()
    return True


def served_note(results):
    assert any(results), "no configuration started"
    return f"{sum(results)} of {len(results)} served, the others named a size"


def test_one_node():
    return served_note([run_valid(rng, 1) for rng in generators("one", 10, 100)])


@cases.tag("slow")
def test_three_nodes():
    return served_note([run_valid(rng, 3) for rng in generators("three", 4, 40)])


def test_a_mistake_is_reported_with_its_key():
    for rng in generators("mistake", 1, 10):
        (node,) = draw_nodes(rng, 1)
        base = {key: value for key, value in node.settings.items() if key not in SIZES}
        for key, value, *missing in mistakes(node):
            with ExitStack() as stack:
                line = exit_line(spawn(stack, {**base, key: value}, node.listeners[0]))
                named = missing[0] if missing else key
                assert line is not None and named in line, (base, key, value[:100], line)


def edge_values():
    """(key, value) for both ends of the range of each numeric key that has an effect."""
    bits = {"short": 15, "int": 31, "long": 63}
    with open(os.path.join(TOP, "broker", "config", "keys.tsv")) as file:
        rows = list(csv.DictReader(file, delimiter="\t", quoting=csv.QUOTE_NONE))
    for row in rows:
        if row["scope"] == "broker" and row["type"] in bits and row["status"] == "supported":
            top = 2 ** bits[row["type"]]
            bounds = row["valid"].split("]")[0].strip("[").split(",")
            if len(bounds) == 1:
                values = (-top, -1, 0, 1, top - 1)
            else:
                values = (bounds[0], bounds[2] if len(bounds) == 3 else top - 1)
            yield from ((row["name"], value) for value in values)


def exercise(broker):
    """Uses topics and consumer groups. The settings may well make any of it fail."""
    with suppress(AssertionError, *LOST), Client(broker.port, timeout_s=5) as client:
        client.call("Metadata", 5, topics=[{"name": "t"}], allowAutoTopicCreation=True)
        for _ in range(2):
            client.produce("t", 0, batch([b"x" * 5000]))
        client.fetch("t", 0, 0)
        wait_for("a coordinator", lambda: client.find_coordinator("g") == 0, 1)
        wait_for("a commit", lambda: client.commit("g", {("t", 0): 1})["t", 0] == 0, 1)
        _, generation, member = client.join("g")
        client.sync("g", generation, member)


def test_edge_values_do_not_crash():
    values = list(edge_values())
    if not FULL:
        values = next(generators("edge", 1, 1)).sample(values, 12)
    for key, value in values:
        print(f"{key}={value}")
        with ExitStack() as stack:
            broker = Broker({**QUICK_GROUPS, key: value}, env=SANITIZERS)
            stack.callback(broker.close)
            broker.spawn()
            wait_for(
                "the broker to be ready or exit",
                lambda broker=broker: not broker.alive() or "ready after" in broker.log_tail(999),
                60,
            )
            if broker.alive():
                exercise(broker)
                broker.stop()
            else:
                assert key in exit_line(broker), broker.log_tail()
    return f"{len(values)} values"


@cases.tag("slow")
def test_edge_values_do_not_crash_a_cluster():
    values = [(key, value) for key, value in edge_values() if key in CLUSTER_KEYS]
    if not FULL:
        values = next(generators("cluster edge", 1, 1)).sample(values, 2)
    for key, value in values:
        print(f"{key}={value}")
        settings = {**QUICK_GROUPS, "default.replication.factor": 3, key: value}
        with Cluster(3, settings, env=SANITIZERS) as cluster:
            for node in cluster:
                exercise(cluster[node])
    return f"{len(values)} values"


if __name__ == "__main__":
    cases.main("limits", globals())
