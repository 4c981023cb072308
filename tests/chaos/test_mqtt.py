#!/usr/bin/env python3
"""MQTT on three nodes: races between them, a kill at each step of a message, and random faults."""

import contextlib
import itertools
import os
import random
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
import mqtt
from client import wait_for
from http_api import Api
from kcat import kcat
from mqtt import PUBACK, PUBCOMP, PUBLISH, PUBREC, PUBREL, STORED, connect, mqtt_cluster, subscriber

OPTIONS = None
STATE = "__mqtt_state"


class Device:
    """Keeps its side of a session, and resumes it on another node after any failure."""

    def __init__(self, cluster, name, pattern=None, qos=2):
        self.cluster, self.name, self.node = cluster, name, 1
        self.link = self.open(1, 60)
        assert self.link.expect(mqtt.CONNACK).reason == 0
        self.outgoing, self.held, self.received, self.count = {}, set(), [], 0
        if pattern:
            self.link.subscribe(pattern, options=qos)

    def open(self, node, timeout_s):
        link = mqtt.Connection(self.cluster[node].mqtt["tcp"], timeout_s=timeout_s)
        link.send(mqtt.connect_packet(self.name, **STORED))
        return link

    def move(self, node):
        self.link.drop()
        self.link, self.node = self.open(node, 3), node
        got = self.link.expect(mqtt.CONNACK)
        if got.reason:
            raise ConnectionError(got.reason)
        assert got.present, f"{self.name} has lost its session"
        for data in self.outgoing.values():
            self.link.send(bytes([data[0] | 8 * (data[0] >> 4 == PUBLISH)]) + data[1:])
        return True

    def resume(self):
        with contextlib.suppress(OSError):
            return self.move(random.choice(list(self.cluster)))
        return False

    def publish(self, qos, retain=False):
        number = next(number for number in itertools.count(1) if number not in self.outgoing)
        self.outgoing[number] = mqtt.publish_packet(
            5, self.name, self.count, qos, number, retain=retain
        )
        self.count += 1
        with contextlib.suppress(OSError):
            self.link.send(self.outgoing[number])

    def handle(self, got):
        assert got.kind not in (PUBACK, PUBREC) or got.reason == 0, got
        if got.kind == PUBLISH:
            if got.qos < 2 or got.number not in self.held:
                self.received.append((got.topic, int(got.payload)))
            if got.qos == 2:
                self.held.add(got.number)
            self.link.ack(PUBREC if got.qos == 2 else PUBACK, got.number)
        elif got.kind == PUBREL:
            self.held.discard(got.number)
            self.link.ack(PUBCOMP, got.number)
        elif got.kind == PUBREC:
            self.outgoing[got.number] = mqtt.packet(PUBREL, got.number.to_bytes(2, "big"))
            self.link.ack(PUBREL, got.number)
        elif got.kind in (PUBACK, PUBCOMP):
            del self.outgoing[got.number]
        else:
            assert got.reason > mqtt.PROTOCOL_ERROR, got

    def step(self):
        try:
            self.handle(self.link.receive())
        except OSError:
            wait_for("a session", self.resume, 90)

    def run_until(self, is_done):
        wait_for(f"the packets of {self.name}", lambda: is_done() or self.step(), 120, 0)


def check(received, writer, qos):
    numbers = [number for topic, number in received if topic == writer.name]
    found = numbers if qos == 2 else list(dict.fromkeys(numbers))
    wrong = [
        pair for pair in itertools.zip_longest(found, range(writer.count)) if pair[0] != pair[1]
    ]
    assert not wrong, f"{writer.name}: (found, expected) {wrong[:5]}"


def logged(cluster):
    lines = kcat(cluster.bootstrap, "-C", "-t", "mqtt", "-e", "-q", "-f", r"%k %s\n")
    return [(key, int(value)) for key, value in map(str.split, lines)]


def test_the_nodes_are_one_broker():
    with mqtt_cluster({"num.partitions": 3}) as cluster, ThreadPoolExecutor(3) as pool:
        writer = connect(cluster[1])
        for index in range(20):
            reader = subscriber(cluster[2 + index % 2], f"t/{index}")
            writer.publish(f"t/{index}", index)
            assert reader.payloads(1) == [str(index)]
            writer.publish(f"r/{index}", 0, retain=True)
            racing = pool.submit(
                writer.publish_all, [(f"r/{index}", n) for n in (1, 2, "end")], retain=True
            )
            reader.subscribe(f"r/{index}")
            found = [int(got.payload) for got in reader.until()]
            assert found == sorted(set(found)) and racing.result() is None, found
        assert len(cluster.partition(1, "mqtt", 0)["replicaNodes"]) == 3
        twins = list(pool.map(lambda node: connect(cluster[node], "twin", **STORED), cluster))
        (owner,) = Api(cluster[3]).items("/mqtt/clients", search="twin")
        twins.pop(owner["node"] - 1).ping()
        assert [twin.rest() for twin in twins] == [[(mqtt.DISCONNECT, mqtt.TAKEN_OVER)]] * 2
        members = [subscriber(cluster[node], "$share/g/j/+") for node in cluster]
        writer.publish_all([(f"j/{index}", index) for index in range(9)])
        assert sorted(one for member in members for one in member.payloads(3)) == list("012345678")


@cases.tag("ci")
def test_a_new_leader_finds_a_backlog_and_all_nodes_follow_the_rules():
    with mqtt_cluster() as cluster:
        subscriber(cluster[1], "cmd", "c", **STORED).disconnect()
        writer = connect(cluster[1], version=4)
        for index in range(3):
            writer.publish("cmd", index)
            writer.flood(3000, qos=1)
        leader = cluster.wait_leader("mqtt")
        cluster.kill(leader)
        other = cluster[(set(cluster) - {leader, cluster.wait_leader("mqtt")}).pop()]
        device = connect(other, "c", receive_maximum=1, **STORED)
        first = device.expect(PUBLISH)
        assert Api(other).get("/mqtt/sessions/c")["backlog"]["queued"] == 2
        assert device.finish(first).payload == b"0" and device.payloads(2) == ["1", "2"]
        cluster.alter_configs(4, "", mqtt.keys(access_rules="allow * read cmd"))
        wait_for("the rule", lambda: device.subscribe("cmd", "other") == [1, mqtt.DENIED])


@cases.tag("slow")
def test_the_wills_of_a_dead_or_paused_node_are_published():
    with mqtt_cluster(node_timeout_ms=4000) as cluster:
        connect(cluster[1]).publish("first")
        for fault, repair in ((cluster.kill, cluster.start), (cluster.pause, cluster.resume)):
            victim = cluster.wait_leader(STATE)
            watcher = subscriber(cluster[victim % 3 + 1], "w", will=mqtt.will("w", "alive"))
            doomed = [connect(cluster[victim], will=mqtt.will("w", qos, qos)) for qos in range(3)]
            fault(victim)
            assert sorted(watcher.payloads(3)) == ["0", "1", "2"]
            repair(victim)
            assert all(len(client.rest()) <= 1 for client in doomed)
            watcher.publish("w", "end")
            assert watcher.until() == watcher.disconnect() == []


@cases.tag("slow")
def test_nothing_is_acknowledged_without_a_majority():
    with mqtt_cluster(node_timeout_ms=3000) as cluster:
        connect(cluster[1]).publish("first")
        leader = cluster.wait_leader("mqtt")
        client = connect(cluster[leader], version=4)
        client.publish("a")
        for node in set(cluster) - {leader}:
            cluster.kill(node)
        client.start("a", "x")
        assert client.rest() == []
        connect(cluster[leader], version=4, reason=3)


@cases.tag("slow")
def test_a_qos_2_record_whose_node_died_before_its_pubrec_is_not_repeated():
    with mqtt_cluster() as cluster:
        cluster.create_on("mqtt", [3])
        writer = Device(cluster, "w")
        cluster.give_lead(STATE, 0, 2)
        writer.publish(2)
        writer.run_until(lambda: not writer.outgoing)
        cluster.pause(3)
        writer.publish(2)
        wait_for(
            "the write",
            lambda: (
                mqtt.metrics.Scrape(cluster[1]).total("ottla_mqtt_messages_received_total") == 2
            ),
        )
        cluster.pause(1)
        cluster.resume(3)
        with cluster.connect(3) as kafka:
            wait_for("its record", lambda: kafka.list_offset("mqtt", 0)[2] == 2)
        cluster.kill(1)
        writer.run_until(lambda: not writer.outgoing)
        check(logged(cluster), writer, 2)


@cases.tag("slow")
def test_a_kill_of_each_role_at_each_step():
    with mqtt_cluster() as cluster:
        reader = Device(cluster, "reader", "#")
        for qos in (1, 2):
            writer = Device(cluster, f"qos{qos}")
            steps = [writer.step] * qos + [reader.step] * qos
            for victim, done in itertools.product(cluster, range(len(steps) + 1)):
                cluster.give_lead("mqtt", 0, 2)
                cluster.give_lead(STATE, 0, 3)
                writer.move(1)
                reader.move(1)
                writer.publish(qos)
                for step in steps[:done]:
                    step()
                cluster.kill(victim)
                writer.run_until(lambda writer=writer: not writer.outgoing)
                last = (writer.name, writer.count - 1)
                reader.run_until(lambda last=last: last in reader.received and not reader.held)
                cluster.start(victim)
            check(reader.received, writer, qos)
            check(logged(cluster), writer, qos)


def write(device, qos, retain, is_over):
    while not is_over.is_set():
        while len(device.outgoing) < 5:
            device.publish(qos, retain)
        device.step()
    device.run_until(lambda: not device.outgoing)


def read(device, is_over):
    while not is_over.is_set():
        device.step()


def inject_faults(cluster):
    chance, faults = random.Random(OPTIONS.seed), 0
    kinds = [(cluster.kill, cluster.start)] * 3 + [
        (cluster.pause, cluster.resume),
        (cluster.stop, cluster.start),
    ]
    end = time.monotonic() + OPTIONS.seconds
    while time.monotonic() < end:
        node = chance.choice(list(cluster))
        for action in chance.choice(kinds):
            time.sleep(chance.uniform(0.1, 1.2))
            action(node)
        faults += 1
    return faults


@cases.tag("slow")
def test_qos_1_and_2_under_random_faults():
    written, finished = threading.Event(), threading.Event()
    with mqtt_cluster({"num.partitions": 3}) as cluster, ThreadPoolExecutor(16) as pool:
        readers = {qos: Device(cluster, f"reader{qos}", "#", qos) for qos in (1, 2)}
        members = [Device(cluster, f"member{index}", "$share/g/#") for index in range(2)]
        writers = {
            Device(cluster, f"{qos}/{retain}"): (qos, retain) for qos in (1, 2) for retain in (0, 1)
        }
        reads = [pool.submit(read, device, finished) for device in [*readers.values(), *members]]
        writes = [pool.submit(write, device, *how, written) for device, how in writers.items()]

        def has_all():
            assert not any(job.done() and job.result() for job in reads)
            lists = [one.received for one in readers.values()] + [
                members[0].received + members[1].received
            ]
            return all(len(set(found)) == total for found in lists)

        try:
            faults = inject_faults(cluster)
            written.set()
            for job in writes:
                job.result()
            total = sum(device.count for device in writers)
            wait_for("all messages", has_all, 120, 0.2)
        finally:
            written.set()
            finished.set()
        records = logged(cluster)
        for writer, (qos, retain) in writers.items():
            check(records, writer, qos)
            check(sorted(members[0].received + members[1].received), writer, qos)
            for wanted, reader in readers.items():
                check(reader.received, writer, min(qos, wanted))
            if retain and qos == 2:
                assert subscriber(cluster[1], writer.name).payloads(1) == [str(writer.count - 1)]
        return f"{total} messages, {faults} faults"


if __name__ == "__main__":
    cases.main("chaos", globals(), [("--seconds", int, 60, "how long faults are injected")])
