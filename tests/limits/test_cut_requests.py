#!/usr/bin/env python3
"""Valid requests of every API, version and port, cut at every length and with each count at its
limits. The broker must live through all of them, serve afterwards, and start again."""

import os
import select
import socket
import struct
import sys
from collections import Counter
from contextlib import contextmanager, nullcontext, suppress
from pathlib import Path

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "fuzz"))

import http_samples
import kafka_samples
import mqtt_samples
import samples
import sweeps
import world
from kafka_samples import OPENINGS, forwarded, is_for_peers

import cases
import log_check
from client import NONE, Client, batch, until
from ottla import Broker, free_port

TAGS = {"*": "asan"}

# A request may ask to wait for ever, or be incomplete. The sweep then closes, and goes on.
PATIENCE_S, CLOSE_S = 0.05, 120
LARGE_BYTES = 1000000
MAX_BYTES = 3 * world.MEMORY_BYTES  # the three accounts
# Their later fields are optional.
FORGIVING = {struct.pack(">h", kafka_samples.REQUESTS[name].api) for name in OPENINGS}
HTTP_PORTS = ("http", "proxy", "registry")
LAST_ID = b"Last"
LAST_REQUEST = world.sized(b"\0\x12\0\0" + LAST_ID + b"\0\0")  # ApiVersions
LAST = {"mqtt": (b"\xc0\0", b"\xd0\0")} | dict.fromkeys(
    ("kafka", "sasl", "data", "controller"), (LAST_REQUEST, LAST_ID)
)


class Target:
    def __init__(self, name):
        self.name, self.count = name, 0
        self.ports = {port: free_port() for port in world.PORTS[name]}
        self.broker = Broker(port=self.ports[world.PORTS[name][0]])
        self.broker.overrides = world.settings(name, self.ports, self.broker.own_dir)
        Path(self.broker.own_dir, "store").mkdir()

    def check_alive(self):
        if not self.broker.alive():
            self.broker.fail(f"ended at or before {self.previous}")

    def exchange(self, port, data, last=None, patience_s=PATIENCE_S):
        """What the broker sends until it closes, has sent `last`, or is silent."""
        for placeholder, topic_id in self.ids.items():
            data = data.replace(placeholder, topic_id)
        self.count += 1
        self.check_alive()
        self.previous, received = (port, data[:300]), b""
        with socket.socket() as link, suppress(ConnectionError):
            link.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
            link.connect(("127.0.0.1", self.ports[port]))
            link.sendall(data)
            if last is None:
                link.shutdown(socket.SHUT_WR)
            while select.select([link], [], [], patience_s)[0] and (more := link.recv(1 << 20)):
                received = received[:1000] + received[1000:][-100:] + more
                if last and last in received:
                    break
        return received

    def send(self, port, messages, patience_s=PATIENCE_S):
        """Each with the right size. True if the connection served a further request."""
        framed = list(map(samples.FRAMINGS[port], messages))
        if port not in LAST:
            return [self.exchange(port, one, b"", patience_s) for one in framed]
        request, response = LAST[port]
        return response in self.exchange(port, b"".join(framed) + request, response, patience_s)

    def cut_on_the_wire(self, port, messages):
        """The connection ends in the middle of the last message."""
        *before, last = map(samples.FRAMINGS[port], messages)
        for part in sweeps.cuts(last):
            self.exchange(port, b"".join(before if port in LAST else ()) + part)

    def serves(self):
        with Client(self.broker.port) as client:
            client.create_topics([("afterwards", 1, {})])
            return client.produce("afterwards", 0, batch([b"x"]))[0] == NONE


@contextmanager
def target(name):
    log_check.note_fault()  # the broker rightly warns of such clients
    made = Target(name)
    with made.broker:
        made.ids = world.fill(name, made.ports)
        with world.link(made.ports) if name == "peer" else nullcontext():
            yield made
        made.check_alive()
        assert made.broker.memory_bytes() < MAX_BYTES
        assert "Cannot encode" not in made.broker.log()
        made.broker.restart()
        if name == "broker":
            until("a write", made.serves)
    print(made.count, "connections")
    assert made.count > 100


def of_ports(found, *ports):
    return [one for one in found if one.port in ports]


def cut_everywhere(made, found):
    for port, (*before, last) in found:
        made.cut_on_the_wire(port, [*before, last])
        for part in sweeps.cuts(last):
            made.send(port, [*before, part])


def test_the_samples_are_served():
    """Otherwise the sweeps and the fuzz targets would try only the rejection."""
    with target("broker") as made, Client(made.broker.port) as client:
        wanted = {
            (key, version)
            for key, (first, last) in client.api_versions().items()
            for version in range(first, last + 1)
        }
        statuses = Counter()
        for port, messages in samples.of_broker():
            if port == "websocket":
                assert b" 101 " in made.exchange(port, messages[0], b" 101 ", CLOSE_S)
                continue
            result = made.send(port, messages, CLOSE_S)
            if port == "kafka" and result:
                wanted.discard(struct.unpack_from(">hh", messages[-1]))
            elif port in HTTP_PORTS:
                statuses[port, result[-1][9:10] == b"2"] += 1
            elif port == "mqtt":
                statuses[port, result] += 1
        assert not wanted
        assert all(statuses[port, True] > statuses[port, False] for port, _ in statuses), statuses
    with target("peer") as made:
        served = Counter((port, made.send(port, one, CLOSE_S)) for port, one in samples.of_peer())
        assert served["data", True] > 3 * served["data", False]
        assert served["controller", True] >= 44  # it rejects the samples with partition data


def test_kafka_requests_are_cut():
    with target("broker") as made:
        for port, messages in of_ports(samples.of_broker(), "kafka", "sasl"):
            *before, last = messages
            for part in sweeps.cuts(last):
                is_served = made.send(port, [*before, part])
                assert not is_served or last[:2] in FORGIVING, (last, part)
            if before:  # a frame is read whole, whatever is in it
                made.cut_on_the_wire(port, messages)


def test_peer_requests_are_cut():
    with target("peer") as made:
        cut_everywhere(made, samples.of_peer())


def test_mqtt_packets_are_cut():
    with target("broker") as made:
        cut_everywhere(made, of_ports(samples.of_broker(), "mqtt"))
        for port, messages in of_ports(samples.of_broker(), "websocket"):
            made.cut_on_the_wire(port, messages)


def test_http_requests_are_cut():
    with target("broker") as made:
        found = of_ports(samples.of_broker(), *HTTP_PORTS)
        for port, messages in {one.messages[-1].split(b"?")[0]: one for one in found}.values():
            made.cut_on_the_wire(port, messages)
        sent = set()  # many begin alike
        for port, (*before, last) in found:
            for part in sorted(set(sweeps.http_cuts(last)) - sent):
                made.send(port, [*before, part])
                sent.add(part)
        for part in sweeps.cuts(http_samples.chunked()):
            made.exchange("proxy", part)


def client_call(name, version, body):
    return "kafka", [world.request(name, version, body)]


def peer_call(name, version, body):
    if name in OPENINGS:
        return "controller", [world.request(name, 0, body)]
    is_direct = name in kafka_samples.ON_LINKS
    message = world.request(name, version, body) if is_direct else forwarded(name, version, body)
    return "data", [world.greeting(), message]


def calls_of(name):
    """(how to send one, [(API, version, values)])"""
    if name == "peer":
        return peer_call, list(kafka_samples.generic("shared"))
    calls = [*kafka_samples.generic("a"), *kafka_samples.effective()]
    return client_call, [one for one in calls if not is_for_peers(one[0])]


def send_limits(world_name):
    call, calls = calls_of(world_name)
    with target(world_name) as made:
        for name, version, values in calls:
            for changed in sweeps.kafka_limits(name, values):
                made.send(*call(name, version, world.body_of(name, version, changed)))


def test_kafka_fields_are_at_their_limits():
    send_limits("broker")


def test_peer_fields_are_at_their_limits():
    send_limits("peer")


def send_arrays(world_name):
    """From more elements than a request may have, down to the first count that is served."""
    call, calls = calls_of(world_name)
    with target(world_name) as made:
        for name, version, values in {one[0]: one for one in calls}.values():
            for path in sweeps.kafka_arrays(name, values):
                for count in (1 << shift for shift in range(20, 8, -2)):
                    body = sweeps.kafka_repeated(name, version, values, path, count)
                    if len(body) < 30 << 20 and made.send(*call(name, version, body), CLOSE_S):
                        break


def test_kafka_arrays_are_as_long_as_allowed():
    send_arrays("broker")


def test_peer_arrays_are_as_long_as_allowed():
    send_arrays("peer")


def test_mqtt_counts_are_at_their_limits():
    with target("broker") as made:
        for port, (*before, last) in of_ports(samples.of_broker(), "mqtt"):
            for changed in sweeps.mqtt_limits(last):
                made.send(port, [*before, changed])
        for version, packet in sweeps.mqtt_repeated(LARGE_BYTES):
            made.send(
                "mqtt", map(mqtt_samples.unframed, (mqtt_samples.connect(version), packet)), CLOSE_S
            )
        for first in range(16):
            made.exchange(
                "mqtt", mqtt_samples.connect(5) + bytes([first << 4]) + b"\xff\xff\xff\x7f"
            )
        for size in (2**63 - 1, 2**64 - 1):
            made.exchange(
                "websocket", mqtt_samples.UPGRADE + b"\x82\xff" + size.to_bytes(8, "big") + bytes(9)
            )


def test_http_counts_are_at_their_limits():
    with target("broker") as made:
        for port, (*before, last) in of_ports(samples.of_broker(), *HTTP_PORTS):
            for changed in sweeps.http_limits(last, LARGE_BYTES):
                made.send(port, [*before, changed], CLOSE_S if len(changed) > 10000 else 1)
            for framed in (http_samples.framed(last), http_samples.chunked()):
                for changed in set(sweeps.http_sizes(framed)) - {framed}:
                    made.exchange(port, changed)


if __name__ == "__main__":
    cases.main("limits", globals())
