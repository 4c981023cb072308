"""An MQTT client that sends and expects single packets, and brokers with MQTT listeners."""

import contextlib
import getpass
import os
import socket
import struct
import subprocess
import tempfile
from pathlib import Path
from types import SimpleNamespace

import debian_packages
import metrics
from client import wait_for
from cluster import Cluster
from leash import on_leash
from ottla import Broker, all_descriptors, free_port

CONNECT, CONNACK, PUBLISH, PUBACK, PUBREC, PUBREL, PUBCOMP, SUBSCRIBE = range(1, 9)
SUBACK, UNSUBSCRIBE, UNSUBACK, PINGREQ, PINGRESP, DISCONNECT, AUTH = range(9, 16)
NO_LOCAL, AS_PUBLISHED, IF_NEW, NEVER = 4, 8, 16, 32
MALFORMED, PROTOCOL_ERROR, BAD_LOGIN, DENIED, TAKEN_OVER, QUOTA = 0x81, 0x82, 0x86, 0x87, 0x8E, 0x97
STORED = {"clean": False, "session_expiry": 3600}
# name: (identifier, size of a number or another shape)
PROPERTIES = {
    "payload_format": (1, 1),
    "expiry": (2, 4),
    "content_type": (3, "text"),
    "response_topic": (8, "text"),
    "correlation": (9, "bytes"),
    "identifiers": (11, "varint"),
    "session_expiry": (17, 4),
    "assigned": (18, "text"),
    "server_keep_alive": (19, 2),
    "method": (21, "text"),
    "data": (22, "bytes"),
    "delay": (24, 4),
    "receive_maximum": (33, 2),
    "aliases": (34, 2),
    "alias": (35, 2),
    "pairs": (38, "pair"),
    "max_packet": (39, 4),
}
NAMES = {number: (name, shape) for name, (number, shape) in PROPERTIES.items()}


def varint(number):
    return bytes([number]) if number < 128 else bytes([number & 127 | 128]) + varint(number >> 7)


def raw(value):
    return value if isinstance(value, bytes) else str(value).encode()


def text(value):
    return struct.pack(">H", len(raw(value))) + raw(value)


def packet(kind, body=b"", flags=None):
    usual = 2 if kind in (PUBREL, SUBSCRIBE, UNSUBSCRIBE) else 0
    return bytes([kind << 4 | (usual if flags is None else flags)]) + varint(len(body)) + body


def properties(version, values):
    encoders = {"varint": varint, "pair": lambda pair: text(pair[0]) + text(pair[1])}
    data = b""
    for name, value in values.items():
        number, shape = PROPERTIES[name]
        for one in value if isinstance(value, list) else [value]:
            data += bytes([number])
            data += (
                one.to_bytes(shape, "big") if shape in (1, 2, 4) else encoders.get(shape, text)(one)
            )
    return varint(len(data)) + data if version == 5 else b""


def will(topic, payload="gone", qos=1, retain=False, **more):
    return SimpleNamespace(topic=topic, payload=payload, qos=qos, retain=retain, more=more)


def connect_packet(name, version=5, *, clean=True, keep_alive=0, will=None, login=(), **more):
    flags, body = 2 * clean, properties(version, more) + text(name)
    if will:
        flags |= 4 | will.qos << 3 | will.retain << 5
        body += properties(version, will.more) + text(will.topic) + text(will.payload)
    for flag, value in zip((128, 64), login, strict=False):
        if value is not None:
            flags, body = flags | flag, body + text(value)
    head = text("MQIsdp" if version == 3 else "MQTT") + struct.pack(
        ">BBH", version, flags, keep_alive
    )
    return packet(CONNECT, head + body)


def publish_packet(version, topic, payload, qos=0, number=1, *, retain=False, dup=False, **more):
    body = text(topic) + (struct.pack(">H", number) if qos else b"") + properties(version, more)
    return packet(PUBLISH, body + raw(payload), dup << 3 | qos << 1 | retain)


class Reader:
    def __init__(self, data):
        self.data = data

    def take(self, count):
        taken, self.data = self.data[:count], self.data[count:]
        assert len(taken) == count, "a packet is too short"
        return taken

    def read(self, shape):
        if shape == "varint":
            byte = self.read(1)
            return byte if byte < 128 else byte & 127 | self.read(shape) << 7
        if shape == "pair":
            return self.read("text"), self.read("text")
        if shape in ("text", "bytes"):
            data = self.take(self.read(2))
            return data.decode() if shape == "text" else data
        return int.from_bytes(self.take(shape), "big")

    def properties(self):
        found, inner = {}, Reader(self.take(self.read("varint")))
        while inner.data:
            name, shape = NAMES[inner.read(1)]
            if shape in ("varint", "pair"):
                found.setdefault(name, []).append(inner.read(shape))
            else:
                assert name not in found, name
                found[name] = inner.read(shape)
        return found


def decode(version, first, data):
    got, body = SimpleNamespace(kind=first >> 4, reason=0, more={}), Reader(data)
    if got.kind == PUBLISH:
        got.dup, got.qos, got.retain = bool(first & 8), first >> 1 & 3, bool(first & 1)
        got.topic = body.read("text")
    if PUBACK <= got.kind <= UNSUBACK or (got.kind == PUBLISH and got.qos):
        got.number = body.read(2)
    if got.kind == CONNACK:
        got.present = bool(body.read(1))
    if got.kind not in (PUBLISH, SUBACK, UNSUBACK) and body.data:
        got.reason = body.read(1)
    if version == 5 and body.data:
        got.more = body.properties()
    got.payload = body.data
    return got


class Connection(Reader):
    """Packets that arrive before the expected one wait in `early`."""

    timeout_s = 60

    def __init__(self, port, version=5, context=None, timeout_s=None):
        self.socket = socket.create_connection(("127.0.0.1", port), timeout_s or self.timeout_s)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        if context:
            self.socket = context.wrap_socket(self.socket, server_hostname="localhost")
        self.stream = self.socket.makefile("rb")
        self.version, self.number, self.early = version, 0, []

    def send(self, data):
        self.socket.sendall(data)

    def take(self, count):
        data = self.stream.read(count)
        if len(data) < count:
            raise ConnectionError("closed by the broker")
        return data

    def receive(self):
        return decode(self.version, self.read(1), self.take(self.read("varint")))

    def expect(self, kind):
        for index, got in enumerate(self.early):
            if got.kind == kind:
                return self.early.pop(index)
        while (got := self.receive()).kind != kind:
            if got.kind == DISCONNECT:
                raise ConnectionError(f"DISCONNECT {got.reason:#x}")
            self.early.append(got)
        return got

    def rest(self):
        """(type, reason) of all packets until the broker closes."""
        with contextlib.suppress(ConnectionError):
            while True:
                self.early.append(self.receive())
        self.drop()
        return [(got.kind, got.reason) for got in self.early]

    def next_number(self):
        self.number = self.number % 65535 + 1
        return self.number

    def ack(self, kind, number):
        self.send(packet(kind, struct.pack(">H", number)))

    def start(self, topic, payload, qos=1, number=None, **more):
        number = number or self.next_number()
        self.send(publish_packet(self.version, topic, payload, qos, number, **more))
        return number

    def publish(self, topic, payload="x", qos=1, reason=0, **more):
        number = self.start(topic, payload, qos, **more)
        if qos:
            got = self.expect(PUBACK if qos == 1 else PUBREC)
            assert (got.number, 0 if got.reason == 0x10 else got.reason) == (number, reason), got
        if qos == 2 and not reason:
            self.ack(PUBREL, number)
            assert self.expect(PUBCOMP).number == number

    def publish_all(self, messages, **more):
        """QoS 1, twenty at a time."""
        for first in range(0, len(messages), 20):
            numbers = [self.start(*one, **more) for one in messages[first : first + 20]]
            acks = [self.expect(PUBACK) for _ in numbers]
            assert [got.number for got in acks if got.reason < 0x80] == numbers, acks

    def flood(self, count, qos=0, retains=False):
        """Thousands of readings of other devices. With `retains`, every second one is retained."""
        block = b"".join(
            publish_packet(
                self.version, f"meter/{n}/power", "7" * 100, qos, n + 1, retain=retains and n % 2
            )
            for n in range(1000)
        )
        assert qos == 0 or (qos, self.version) == (1, 4), "PUBACKs must have four bytes"
        for _ in range(count // 1000):
            self.send(block)
            self.take(4000 * qos)
        self.publish("meter/end")

    def subscribe(self, *filters, options=1, **more):
        body = struct.pack(">H", self.next_number()) + properties(self.version, more)
        self.send(
            packet(SUBSCRIBE, body + b"".join(text(one) + bytes([options]) for one in filters))
        )
        return list(self.expect(SUBACK).payload)

    def unsubscribe(self, *filters):
        body = struct.pack(">H", self.next_number()) + properties(self.version, {})
        self.send(packet(UNSUBSCRIBE, body + b"".join(map(text, filters))))
        return list(self.expect(UNSUBACK).payload)

    def finish(self, got):
        if got.qos:
            self.ack(PUBACK if got.qos == 1 else PUBREC, got.number)
        if got.qos == 2:
            self.ack(PUBCOMP, self.expect(PUBREL).number)
        return got

    def message(self):
        return self.finish(self.expect(PUBLISH))

    def payloads(self, count):
        return [self.message().payload.decode() for _ in range(count)]

    def until(self, payload="end"):
        """The messages before this one."""
        found = []
        while (got := self.message()).payload != raw(payload):
            found.append(got)
        return found

    def ping(self):
        self.send(packet(PINGREQ))
        self.expect(PINGRESP)

    def drop(self):
        self.stream.close()
        self.socket.close()

    def disconnect(self, reason=0, **more):
        self.send(
            packet(DISCONNECT, bytes([reason]) + properties(5, more) if reason or more else b"")
        )
        return self.rest()


def connect(server, name=None, version=5, reason=0, context=None, **more):
    """The CONNACK must have this reason, unless that is None."""
    client = Connection(server.mqtt["tls" if context else "tcp"], version, context)
    client.send(connect_packet(os.urandom(8).hex() if name is None else name, version, **more))
    client.connack = client.expect(CONNACK)
    assert reason in (None, client.connack.reason), client.connack
    return client


def subscriber(server, pattern, name=None, options=1, **more):
    client = connect(server, name, **more)
    assert client.subscribe(pattern, options=options) == [options & 3]
    return client


def enable(broker, *schemes):
    """Before its start. The ports are in `mqtt`."""
    broker.mqtt = {scheme: free_port() for scheme in schemes or ["tcp"]}
    addresses = [f"{scheme}://127.0.0.1:{port}" for scheme, port in broker.mqtt.items()]
    broker.overrides |= {"ottla.mqtt.listeners": ",".join(addresses), **metrics.listener()}
    return broker


def keys(**values):
    return {"ottla.mqtt." + key.replace("_", "."): value for key, value in values.items()}


def mqtt_broker(settings=None, **values):
    return enable(Broker({**(settings or {}), **keys(**values)}))


def mqtt_cluster(settings=None, **values):
    cluster = Cluster(3, {**(settings or {}), **keys(**values)})
    for node in cluster:
        enable(cluster[node])
    return cluster


def accepts(port):
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port)) == 0


@contextlib.contextmanager
def mosquitto(identity=None, settings=()):
    """Debian's broker, on all four transports if it has a certificate."""
    program = debian_packages.program("usr/sbin/mosquitto", "mosquitto")
    ports = {
        scheme: free_port() for scheme in (("tcp", "tls", "ws", "wss") if identity else ["tcp"])
    }
    lines = ["allow_anonymous true", f"user {getpass.getuser()}", "log_dest none"]
    lines += ["set_tcp_nodelay true", "allow_duplicate_messages false"]  # 2.1 has another default
    for scheme, port in ports.items():
        lines += [f"listener {port} 127.0.0.1", "socket_domain ipv4"]
        lines += ["protocol websockets"] * scheme.startswith("ws")
        if scheme in ("tls", "wss"):
            lines += [f"certfile {identity.certificate}", f"keyfile {identity.key}"]
    lines += settings
    with tempfile.TemporaryDirectory(prefix="ottla-mosquitto-") as folder:
        Path(folder, "conf").write_text("\n".join(lines) + "\n")
        with subprocess.Popen(
            [program, "-c", f"{folder}/conf"], preexec_fn=on_leash(all_descriptors)
        ) as process:
            try:
                wait_for("Mosquitto", lambda: all(map(accepts, ports.values())))
                yield SimpleNamespace(mqtt=ports, pid=process.pid)
            finally:
                process.kill()
