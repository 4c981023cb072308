#!/usr/bin/env python3
"""Stock clients keep running while their addresses are switched from a mirror's source to Ottla.

Both clusters have three nodes, and advertise the ports of three relays for their TLS listener. The
log has the time for which the relays were closed, and the pause of each client.
"""

import contextlib
import functools
import re
import subprocess
import sys
import tempfile
import time
from collections import Counter
from pathlib import Path

HERE = Path(__file__).resolve().parent
sys.path[:0] = [str(HERE.parent / "lib"), str(HERE.parent / "restarts"), str(HERE)]

import cases  # noqa: E402
import kafka_peer  # noqa: E402
import nodes  # noqa: E402
import steady_clients  # noqa: E402
import toolchains  # noqa: E402
from application import Application  # noqa: E402
from certificates import Authority  # noqa: E402
from client import DEADLINE_S, NONE, batch  # noqa: E402
from cluster import PROTOCOL_MAP, Cluster  # noqa: E402
from jobs import log_path  # noqa: E402
from kcat import kcat  # noqa: E402
from leash import on_leash  # noqa: E402
from mirroring import Mirror  # noqa: E402
from ottla import Broker, free_port  # noqa: E402
from relay import Relay  # noqa: E402

TAGS = {"from_ottla": "ci", "from_kafka": "slow"}

PARTITIONS = 6
JAVA = "java-" + steady_clients.short(kafka_peer.VERSION)
SETTINGS = nodes.SETTINGS | {
    "auto.leader.rebalance.enable": "false",
    "transaction.state.log.num.partitions": 1,
    "broker.session.timeout.ms": 60000,  # no failover because the machine is loaded
    "controller.quorum.fetch.timeout.ms": 20000,
    "ottla.node.silent.ms": 5000,
    "group.consumer.heartbeat.interval.ms": 500,
    "group.consumer.min.heartbeat.interval.ms": 500,
}
DRY_RUN = ("promote", "--dry-run", "--json")
# Those of a closed address, and of a member that has to join again.
EXPECTED_ERRORS = re.compile(
    r"(producer|consumer|commit) (_TRANSPORT|_ALL_BROKERS_DOWN|_SSL|_WAIT_COORD|_TIMED_OUT) "
    r"|commit (UNKNOWN_MEMBER_ID|_ASSIGNMENT_LOST|NOT_COORDINATOR) "
    r"|(consumer?|poll) .*(EOF|reset by peer|broken pipe|not connected|available brokers)"
    r"|poll unable to join group session: broker closed the connection"
    r"|(consumer?|poll) .*(UNKNOWN_MEMBER_ID|member is not known|not coordinated by this broker)"
)


def with_tls(cluster, identity, relays):
    for node, relay in zip(cluster, relays, strict=True):
        broker = cluster[node]
        broker.tls_port = free_port()
        broker.overrides["listeners"] += f",TLS://127.0.0.1:{broker.tls_port}"
        broker.overrides |= {
            "advertised.listeners": f"PLAINTEXT://{broker.bootstrap},TLS://127.0.0.1:{relay.port}",
            "listener.security.protocol.map": PROTOCOL_MAP + ",TLS:SSL",
            "ssl.keystore.type": "PEM",
            "ssl.keystore.location": identity.pem,
        }
    return cluster


def lead_to(cluster, relays):
    for node, relay in zip(cluster, relays, strict=True):
        relay.target_port, relay.drops_responses = cluster[node].tls_port, False
        relay.mend()


def raise_epochs(cluster, names, wanted):
    """Makes each partition's second replica its leader, again and again."""

    def is_done():
        topics = cluster.metadata(1, names)["topics"]
        partitions = [one for topic in topics for one in topic["partitions"]]
        if all(one["leaderId"] == one["replicaNodes"][0] for one in partitions):
            if min(one["leaderEpoch"] for one in partitions) > wanted:
                return True
            for one in partitions:
                one["replicas"] = one["replicaNodes"][1:] + one["replicaNodes"][:1]
            plan = [
                {
                    "name": topic["name"],
                    "partitions": [
                        {key: one[key] for key in ("partitionIndex", "replicas")}
                        for one in topic["partitions"]
                    ],
                }
                for topic in topics
            ]
            client.call("AlterPartitionReassignments", 0, timeoutMs=20000, topics=plan)
        client.call("ElectLeaders", 2, electionType=0, topicPartitions=None, timeoutMs=20000)
        return False

    with cluster.connect() as client:
        nodes.wait(f"leader epochs above {wanted}", is_done)
    nodes.wait_in_sync(cluster)


def wait_progress(cluster, applications):
    for application, mark in [(one, one.sent) for one in applications]:
        deadline = time.monotonic() + DEADLINE_S
        while lag := application.lag(cluster, mark):
            is_waiting = application.process.poll() is None and time.monotonic() < deadline
            assert is_waiting, f"{application.name}: {lag}; see {application.log_path}"
            time.sleep(0.5)


def stored(cluster, topic):
    found = [nodes.stored_values(cluster, topic, partition) for partition in range(PARTITIONS)]
    return Counter(int(value) for values in found for value in values)


def lose_responses(source, relays, applications):
    """Until the source has stored a record of each producer whose response is dropped."""
    for relay in relays:
        relay.drops_responses = True
    for one, mark in [(one, one.sent) for one in applications]:
        nodes.wait(
            f"an unacknowledged record of {one.name}",
            lambda one=one, mark=mark: (
                one.sent > mark + 3 and stored(source, one.name).keys() - one.acked
            ),
        )


def switch(mirror, target, relays, applications):
    began = time.monotonic()
    for relay in relays:
        relay.cut()
    mirror.run("promote")
    before = {one: (len(one.acked), len(one.received)) for one in applications}
    lead_to(target, relays)
    pauses = {"the addresses": time.monotonic() - began}

    def have_resumed():
        for one, (acked, received) in before.items():
            if len(one.acked) > acked:
                pauses.setdefault(f"the producer of {one.name}", time.monotonic() - began)
            if len(one.received) > received:
                pauses.setdefault(f"the consumer of {one.name}", time.monotonic() - began)
        return len(pauses) > 2 * len(applications)

    try:
        nodes.wait("all clients", have_resumed)
    finally:
        print("\n".join(f"{seconds:.1f} s: {name}" for name, seconds in pauses.items()))


def start_new_producers(target, names, count):
    """Each writes one negative number. Returns those of each topic."""
    written, leader = {name: set() for name in names}, functools.cache(target.wait_leader)
    with contextlib.ExitStack() as stack:
        clients = {node: stack.enter_context(target.connect(node)) for node in target}
        for number in range(count):
            name, partition = names[number // PARTITIONS % len(names)], number % PARTITIONS
            value, client = number - count * PARTITIONS, clients[leader(name, partition)]
            error, *producer = client.init_producer_id()
            data = batch([b"%d" % value], producer, 0)
            assert error == NONE and client.produce(name, partition, data)[0] == NONE
            written[name].add(value)
    return written


class Transactions:
    """A producer that writes the number of each transaction to all partitions of its topic."""

    def __init__(self, stack, command, servers, name):
        self.name = name
        self.output = stack.enter_context(tempfile.NamedTemporaryFile())  # noqa: SIM115
        words = [*command, servers, name]
        with open(log_path("clients", name), "w") as log:
            self.process = subprocess.Popen(
                words, stdout=self.output, stderr=log, preexec_fn=on_leash()
            )
        stack.callback(self.process.kill)

    def lines(self, word):
        return re.findall(rf"^{word} (.*)\n", Path(self.output.name).read_text(), re.M)

    def wait_outcome(self):
        """Until it has committed two more transactions, or has a fatal error."""
        wanted = len(self.lines("committed")) + 2
        nodes.wait(self.name, lambda: len(self.lines("committed")) >= wanted or self.lines("fatal"))
        return self.lines("fatal")

    def check(self, target):
        assert not self.wait_outcome(), (self.name, self.lines("fatal"))
        print(f"{self.name}: aborted {self.lines('aborted')}")
        committed = set(self.lines("committed"))
        self.process.kill()
        with target.connect() as client:  # ends the last transaction
            client.wait_coordinator(self.name, 1)
        kcat(target.bootstrap, "-P", "-t", self.name, "-Xtransactional.id=" + self.name, lines=[])
        counts = Counter(kcat(target.bootstrap, "-C", "-t", self.name, "-e", "-q"))
        assert set(counts.values()) == {PARTITIONS} and committed <= counts.keys(), counts


def move(source, relays, identity, commands, new_producers):
    """Runs these clients against the source, and switches them to a new cluster."""
    servers = ",".join(f"127.0.0.1:{relay.port}" for relay in relays)
    target = Cluster(3, SETTINGS | {"cluster.id": source.cluster_id}, name="target")
    applications, producers = [], []
    lead_to(source, relays)
    with with_tls(target, identity, relays), contextlib.ExitStack() as stack:
        for name, command in commands.items():  # in turn, to spare the source's new JVMs
            if name.endswith("-txn"):
                producers.append(Transactions(stack, command, servers, name))
                assert not producers[-1].wait_outcome()
            else:
                applications.append(
                    Application("clients", PARTITIONS, name, command, servers, name)
                )
                stack.callback(applications[-1].close)
                wait_progress(source, applications[-1:])
        mirror, topics = Mirror(target), "--topics=" + "|".join(commands)
        mirror.run("create", "--from", source.bootstrap, "--keep-identity", topics)
        wait_progress(source, applications)
        listed = mirror.run("promote", "--dry-run", "--json")
        assert "transactional" not in listed, listed
        for application in applications:
            application.take_errors()  # of their start

        lose_responses(source, relays, applications)
        switch(mirror, target, relays, applications)
        wait_progress(target, applications)
        added = start_new_producers(target, [one.name for one in applications], new_producers)
        wait_progress(target, applications)
        for one in applications:
            one.close()
            counts = stored(target, one.name)
            assert set(counts.values()) == {1}, (one.name, counts.most_common(5))
            assert one.acked | added[one.name] <= counts.keys(), one.name
            assert (group_type(target, one.name) == "consumer") == one.name.endswith("-848")
        for producer in producers:
            producer.check(target)
    errors = [(one.name, text) for one in applications for text in one.take_errors()]
    return [(name, text) for name, text in errors if not EXPECTED_ERRORS.match(text)]


def run(kind, epoch, rounds, new_producers):
    """Each round is {name: command}."""
    with contextlib.ExitStack() as stack:
        authority = Authority(stack.enter_context(tempfile.TemporaryDirectory()))
        identity, trust = authority.issue("broker"), ["env", "STEADY_CA=" + authority.certificate]
        relays = [stack.enter_context(Relay()) for _ in range(3)]
        source = Cluster(3, SETTINGS, name="source", kind=kind)
        stack.enter_context(with_tls(source, identity, relays))
        names, errors = [name for commands in rounds for name in commands], []
        for name in names:
            nodes.create_topic(source, name, PARTITIONS)
        raise_epochs(source, names, epoch)
        for commands in rounds:
            trusting = {name: trust + command for name, command in commands.items()}
            errors += move(source, relays, identity, trusting, new_producers)
        assert not errors, errors


def group_type(cluster, name):
    with cluster.connect(nodes.coordinator(cluster)) as client:
        groups = client.call("ListGroups", 5)["groups"]
    return next(one["groupType"].lower() for one in groups if one["groupId"] == name)


def commands_of(*clients):
    """Each client with the classic group protocol, and if it has it with that of KIP-848."""
    commands = {one: steady_clients.CLIENTS[one].command() for one in clients}
    if "franz-go" in commands:  # as the manual says: a cut relay accepts connections and ends them
        commands["franz-go"] = ["env", "STEADY_RETRY_EOF=1", *commands["franz-go"]]
    modern = ["env", "STEADY_PROTOCOL=consumer"]
    return commands | {one + "-848": modern + commands[one] for one in clients if one != "sarama"}


def librdkafka():
    script = HERE / "python" / "steady_transactions.py"
    return commands_of("librdkafka") | {"librdkafka-txn": [toolchains.python(), script]}


def test_from_ottla():
    run(Broker, 3, [librdkafka()], 120)


def test_from_kafka():
    transactions = steady_clients.java(kafka_peer.VERSION, "SteadyTransactions")
    java = commands_of(JAVA) | {"java-txn": transactions}
    run(kafka_peer.KafkaNode, 50, [commands_of("franz-go", "sarama"), librdkafka(), java], 2000)


if __name__ == "__main__":
    cases.main("clients", globals())
