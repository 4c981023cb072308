#!/usr/bin/env python3
"""Client load takes neither a shard's whole time nor unbounded memory, so no node looks dead.

Waits are counted in the CPU time of the busiest shard, which does not grow with the machine's load.
"""

import contextlib
import os
import re
import select
import signal
import sys
import threading
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import acls
import cases
import wire
from client import LOST, Client, batch, until, wait_for
from cluster import Cluster
from faulty import Faulty
from hostile import MIB, shard_seconds
from ottla import Broker, all_descriptors

WIDE = 20000  # partitions of a topic whose Metadata response has over 500 kB
SMALL_SOCKETS = {"ottla.shards": 1, "socket.send.buffer.bytes": 65536}
ALL, NAMED = {"topics": None}, {"topics": [{"name": "wide"}]}


def connect(stack, broker, count):
    """Connections that the broker has accepted."""
    clients = [stack.enter_context(Client(broker.port, timeout_s=120)) for _ in range(count)]
    for client in clients:
        client.api_versions()
    return clients


def send_together(broker, clients, name, version, **values):
    """The broker finds all the requests at the same moment."""
    message = wire.MESSAGES[name + "Request"]
    body = wire.encode_fields(values, message.fields, version, message.flexible(version))
    os.kill(broker.pid, signal.SIGSTOP)
    try:
        for client in clients:
            client.send_body(message.api, version, body, message.flexible(version))
    finally:
        os.kill(broker.pid, signal.SIGCONT)


def read_all(clients):
    """Reads one response of each, in the order in which they come."""
    poller, waiting = select.poll(), {client.socket.fileno(): client for client in clients}
    for descriptor in waiting:
        poller.register(descriptor, select.POLLIN)
    while waiting:
        ready = poller.poll(120000)
        assert ready, f"{len(waiting)} requests got no response"
        for descriptor, _ in ready:
            poller.unregister(descriptor)
            yield waiting.pop(descriptor).receive_raw()


def busiest(broker, before, with_kernel=True):
    after = shard_seconds(broker.pid, with_kernel)
    return max(now - before.get(shard, 0) for shard, now in after.items())


@contextlib.contextmanager
def longest_wait(broker, ask):
    """Calls `ask` again and again. Yields a list, whose item is the longest wait so far."""
    longest, done = [0.0], threading.Event()

    def run():
        while not done.wait(0.01):
            before = shard_seconds(broker.pid)
            ask()
            longest[0] = max(longest[0], busiest(broker, before))

    thread = threading.Thread(target=run)
    thread.start()
    try:
        yield longest
    finally:
        was_running = thread.is_alive()
        done.set()
        thread.join()
    assert was_running


def check_herd(name, version, count, **values):
    """A later request is served long before the herd is."""
    settings = {"ottla.shards": 1}
    with Broker(settings) as broker, contextlib.ExitStack() as stack:
        bystander, *clients = connect(stack, broker, count + 1)
        bystander.create_topic("wide", WIDE)
        before, served = shard_seconds(broker.pid), []

        def wait():
            bystander.api_versions()
            served.append(busiest(broker, before))

        send_together(broker, clients, name, version, **values)
        responses = read_all(clients)
        next(responses)
        thread = threading.Thread(target=wait)
        thread.start()
        assert len(list(responses)) == count - 1
        thread.join()
        total = busiest(broker, before)
        print(f"{name}: a bystander was served after {served[0]:.2f} of {total:.2f} CPU s")
        assert served[0] < total / 2


def test_a_herd_of_metadata_requests_leaves_time_for_others():
    check_herd("Metadata", 7, 400, **NAMED)


def test_unread_responses_are_bounded():
    settings = SMALL_SOCKETS | {"ottla.memory.bytes": 128 * MIB}
    with Broker(settings) as broker, contextlib.ExitStack() as stack:
        writer, *clients = connect(stack, broker, 201)
        writer.create_topic("wide", WIDE)
        writer.create_topic("t")
        before = broker.memory_bytes()
        send_together(broker, clients, "Metadata", 7, **NAMED)
        assert writer.produce("t", 0, batch([b"x"])) == (0, 0)
        wait_for("a closed connection", lambda: "read none of its responses" in broker.log(), 60)
        served = 0
        waiting = {client.socket: client for client in clients}
        while waiting:
            for ready in select.select(list(waiting), [], [], 60)[0] or [None]:
                with contextlib.suppress(*LOST):
                    served += len(waiting.pop(ready).receive_raw()) > 500000
        assert served == len(clients) - broker.log().count("read none of its responses") > 100
        grown = broker.memory_bytes() - before
        assert grown < 40 * MIB, f"{grown // MIB} MiB for responses"


def test_equal_listings_are_built_and_held_once():
    """Without the kernel's time, because a shared response takes as long to send."""
    with Broker(SMALL_SOCKETS) as broker, contextlib.ExitStack() as stack:
        admin, *clients = connect(stack, broker, 201)
        admin.create_topic("wide", WIDE)
        seconds = {}
        for kind, values in (("all", ALL), ("named", NAMED)):
            before, memory = shard_seconds(broker.pid, with_kernel=False), broker.memory_bytes()
            send_together(broker, clients, "Metadata", 7, **values)
            bodies = {hash(response[4:]) for response in read_all(clients)}
            taken_s = busiest(broker, before, with_kernel=False)
            seconds[kind] = taken_s, bodies, broker.memory_bytes() - memory
        print(seconds)
        (shared_s, shared, grown), (own_s, own, _) = seconds.values()
        assert shared == own and len(own) == 1
        assert shared_s < own_s / 2 and grown < 16 * MIB


def test_a_shared_listing_is_never_stale():
    def listing(client, version=7):
        found = client.call("Metadata", version, **ALL)["topics"]
        return {topic["name"]: topic["partitions"] for topic in found}

    def first_of(client, values):
        topics = client.call("Metadata", 7, **values)["topics"]
        return next(topic for topic in topics if topic["name"] == "t")["partitions"][0]

    with Cluster(3, {"ottla.shards": 1}) as cluster, cluster.connect(1) as client:
        cluster.create_topic("wide", 1100)
        assert "leaderEpoch" in listing(client)["wide"][0]
        assert "leaderEpoch" not in listing(client, 5)["wide"][0]
        cluster.create_on("t", [1, 2, 3])
        assert set(listing(client)) == {"wide", "t"}

        def follows(is_reached):
            """Whatever a request by name has shown, the next listing shows too."""
            listing(client)
            if not is_reached(first_of(client, {"topics": [{"name": "t"}]})):
                return False
            assert is_reached(first_of(client, ALL))
            return True

        for node in (2, 3, 1):
            listing(client)
            cluster.give_lead("t", 0, node)
            epoch = first_of(client, {"topics": [{"name": "t"}]})["leaderEpoch"]
            assert not 0 <= first_of(client, ALL)["leaderEpoch"] < epoch
        cluster.kill(3)
        until("a smaller ISR", lambda: follows(lambda found: 3 not in found["isrNodes"]))


def test_a_shared_listing_has_each_users_rights():
    with acls.users() as users, users.secure(Broker({"ottla.shards": 1})) as broker:
        with Client(broker.port) as admin:
            for name in ("a", "b"):
                admin.create_topic(name, 1000)
            rights = (("ann", acls.READ, "a"), ("bob", acls.READ, "b"), ("eve", acls.WRITE, "a"))
            acls.grant(admin, *(acls.acl(who, may, acls.TOPIC, name) for who, may, name in rights))
        with contextlib.ExitStack() as stack:
            clients = [stack.enter_context(users.connect(broker, who)) for who, _, _ in rights]
            for is_asked in (False, True, False, True):
                for client, (_, may, name) in zip(clients, rights, strict=True):
                    found = client.call(
                        "Metadata", 8, topics=None, includeTopicAuthorizedOperations=is_asked
                    )
                    operations = 1 << may | 1 << acls.DESCRIBE if is_asked else -(1 << 31)
                    assert [node["port"] for node in found["brokers"]] == [broker.tls_port]
                    assert [
                        (topic["name"], topic["topicAuthorizedOperations"])
                        for topic in found["topics"]
                    ] == [(name, operations)]


def create_many(client, count, replicas):
    for first in range(0, count, 2500):
        topics = [
            {"name": f"application.events.{n}", "numPartitions": 1, "replicationFactor": replicas}
            for n in range(first, first + 2500)
        ]
        response = client.call("CreateTopics", 2, topics=topics, timeoutMs=120000)
        assert not any(topic["errorCode"] for topic in response["topics"])


def test_the_configs_of_many_resources_take_many_turns_and_little_memory():
    with Broker({"ottla.shards": 1}) as broker, contextlib.ExitStack() as stack:
        admin, bystander = connect(stack, broker, 2)
        groups = [{"resourceType": 32, "resourceName": f"g{n}"} for n in range(80000)]
        before, memory = shard_seconds(broker.pid), broker.memory_bytes()
        with longest_wait(broker, bystander.api_versions) as longest:
            admin.send("DescribeConfigs", 4, resources=groups)
            size = len(admin.receive_raw())
        total, grown = busiest(broker, before), broker.memory_bytes() - memory
        print(f"{size} bytes took {grown} of memory; waited {longest[0]:.2f} of {total:.2f} CPU s")
        assert longest[0] < total / 2 and grown < 4 * size
        results = admin.call("DescribeConfigs", 4, resources=groups[:2000])["results"]
        assert [found["resourceName"] for found in results] == [f"g{n}" for n in range(2000)]
        assert all(found["configs"] == results[0]["configs"] != [] for found in results)


def check_slow_opening(restarts):
    """The disk of node 3 needs 8 s to open its replicas."""
    settings = {"ottla.shards": 1, "ottla.node.silent.ms": 4000}
    with Cluster(3, settings, kind=Faulty) as cluster:
        if not restarts:
            cluster[3].fault("SLOW checkpoint")
        cluster.create_topic("t", 400, node=1)
        for partition in range(400):
            cluster.produce("t", partition, batch([b"x"]))
        if restarts:
            cluster.stop(3)
            cluster[3].fault("SLOW partition")
            started = time.monotonic()
            cluster.start(3, wait=False)
            cluster[3].wait_ready(120)
            cluster.wait_brokers(3)
            assert time.monotonic() - started > 6
        cluster[3].heal()
        for partition in (0, 399):
            cluster.give_lead("t", partition, 3)
            with cluster.connect(3) as client:
                until("the record", lambda p=partition, c=client: c.list_offset("t", p)[-1] >= 1)
        assert "no message from it" not in cluster[1].log() + cluster[2].log()


@cases.tag("slow")
def test_a_node_stays_reachable_while_it_opens_new_replicas():
    check_slow_opening(restarts=False)


@cases.tag("slow")
def test_a_node_stays_reachable_while_it_starts():
    check_slow_opening(restarts=True)


def open_topics(broker):
    """The topics of which the broker has a segment open."""
    found = set()
    for entry in os.scandir(f"/proc/{broker.pid}/fd"):
        with contextlib.suppress(FileNotFoundError):
            found.update(re.findall(r"/(t\d+)-0/\d+\.log$", os.readlink(entry)))
    return found


@cases.tag("slow")
def test_a_stop_while_replicas_open_loses_nothing():
    """The last records are only in the journal. The stop comes when some replicas are open."""
    names = [f"t{n}" for n in range(300)]
    with Faulty({"ottla.shards": 1}) as broker:
        for offset in range(2):
            with Client(broker.port) as client:
                client.create_topics([(name, 1, {}) for name in names])
                for name in names:
                    assert client.produce(name, 0, batch([b"x"])) == (0, offset)
            if offset == 0:
                broker.restart()
        broker.kill9()
        broker.fault("SLOW partition")
        starts = broker.log().count("ready after")
        broker.spawn()
        wait_for("some open replicas", lambda: len(open_topics(broker)) >= 10, 60)
        broker.fault("HOLD partition")
        wait_for("the next replica", lambda: os.path.exists(broker.trigger + ".held"), 60)
        assert open_topics(broker) < set(names)
        broker.process.send_signal(signal.SIGTERM)
        broker.fault("SLOW partition")
        broker.stop_after_signal()
        assert broker.log().count("ready after") == starts
        broker.heal()
        broker.start()
        with Client(broker.port) as client:
            assert {client.list_offset(name, 0)[-1] for name in names} == {2}


@cases.tag("slow", "realtime")
def test_a_herd_causes_no_election():
    def epochs():
        with cluster.connect(1) as client:
            topics = client.call("Metadata", 7, **ALL)["topics"]
        partitions = [topic["partitions"][0] for topic in topics]
        is_whole = all(len(found["isrNodes"]) == 3 for found in partitions)
        return is_whole and [found["leaderEpoch"] for found in partitions]

    def alarms():
        return sum(cluster[node].log().count("no message from it") for node in (1, 2, 3))

    settings = {"ottla.shards": 1, "ottla.node.silent.ms": 1500}
    settings["auto.leader.rebalance.enable"] = "false"
    with Cluster(3, settings) as cluster, contextlib.ExitStack() as stack:
        with cluster.connect(1, 240) as client:
            create_many(client, 5000, 3)
        clients = connect(stack, cluster[3], 1000)
        before = wait_for("whole ISRs", epochs, 120, 0.5), alarms()
        for request, version, values in (
            ("Metadata", 7, ALL),
            ("DescribeTopicPartitions", 0, {"responsePartitionLimit": 2000}),
            ("DescribeLogDirs", 1, ALL),
        ):
            for client in clients:
                client.send(request, version, **values)
            assert len(list(read_all(clients))) == len(clients)
            assert (epochs(), alarms()) == before, request


@cases.tag("slow", "realtime")
def test_a_cluster_with_repeated_stalls_settles():
    """Each node in turn gets no CPU time for 1.4 s, while all partitions are written."""

    def epochs():
        for partition in range(6):
            cluster.produce("t", partition, batch([b"x"]))
        with cluster.connect(1) as client:
            topics = client.call("Metadata", 7, topics=[{"name": "t"}])["topics"]
        return [found["leaderEpoch"] for found in topics[0]["partitions"]]

    def stall_all():
        for node in (1, 2, 3):
            epochs()
            cluster.pause(node)
            time.sleep(1.4)
            cluster.resume(node)
            time.sleep(0.5)
        return epochs()

    with Cluster(3, {"ottla.shards": 1, "auto.leader.rebalance.enable": "false"}) as cluster:
        cluster.create_topic("t", 6)
        assert epochs() != stall_all()
        settled = stall_all()
        assert stall_all() == settled
        assert "The failure detection timeout is now 2000 ms" in cluster[1].log()


if __name__ == "__main__":
    all_descriptors()
    cases.main("limits", globals())
