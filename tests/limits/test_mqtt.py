#!/usr/bin/env python3
"""MQTT's limits: hostile clients, full stores, stalled subscribers and storms."""

import contextlib
import os
import random
import sys
from concurrent.futures import ThreadPoolExecutor

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
import mqtt
from client import Client, wait_for
from http_api import Api
from kcat import kcat
from metrics import Scrape
from mqtt import (
    CONNACK,
    DISCONNECT,
    PUBREC,
    QUOTA,
    STORED,
    Connection,
    connect,
    mqtt_broker,
    subscriber,
)
from ottla import all_descriptors

OPTIONS = None
BUDGET = {"ottla.memory.bytes": 64 << 20, "ottla.shards": 2}


def test_a_first_packet_is_judged_by_its_header():
    with mqtt_broker({"ottla.authentication.timeout.ms": 600000}) as broker:
        for data in (
            b"\x10\xff\xff\xff\x7f",
            b"\x10\xff\xff\xff\xff",
            b"\x10\x80\x80\x20",
            b"\x30",
        ):
            client = Connection(broker.mqtt["tcp"])
            client.send(data)
            assert client.rest() == []
        connect(broker, "x" * 1025, reason=0x85)
        connect(broker).publish("$SYS/x", reason=mqtt.DENIED)
    with mqtt_broker({"ottla.authentication.timeout.ms": 50}) as broker:
        assert Connection(broker.mqtt["tcp"]).rest() == []


def test_each_limit_has_its_error():
    with mqtt_broker(
        max_sessions=2, max_subscriptions=2, max_retained_messages=1, max_packet_bytes=999
    ) as broker:
        client = connect(broker, "a", **STORED)
        connect(broker, **STORED).drop()
        connect(broker, reason=QUOTA, **STORED)
        connect(broker, version=4, reason=3, **STORED)
        assert client.subscribe("x", "y", "z", "x") == [1, 1, QUOTA, 1]
        for topic, payload, reason in (
            ("a", 1, 0),
            ("b", 1, QUOTA),
            ("a", 2, 0),
            ("a", "", 0),
            ("b", 1, 0),
        ):
            client.publish(topic, payload, retain=True, reason=reason)
        client.start("a", "x" * 100000)
        assert client.rest() == [(DISCONNECT, 0x95)]
        assert connect(broker, "a", **STORED).connack.present
        client = connect(broker)
        count = client.connack.more["receive_maximum"]
        for number in [1] * 1000 + list(range(2, count + 2)):
            client.start("x", "x", 2, number)
        assert client.rest() == [(PUBREC, 0)] * (999 + count) + [(DISCONNECT, 0x93)]
        assert (
            len(kcat(broker.bootstrap, "-C", "-t", "mqtt", "-e", "-q", "-f", r"%o\n")) == 4 + count
        )


def test_abandoned_sessions_expire_at_the_brokers_limit():
    with mqtt_broker(max_session_expiry_seconds=1) as broker:
        assert connect(broker, **STORED).connack.more["session_expiry"] == 1
        connect(broker, **STORED).disconnect(session_expiry=9999)
        subscriber(broker, "$share/g/a", version=4, clean=False).drop()
        wait_for("no state", lambda: Scrape(broker).total("ottla_mqtt_state_bytes") == 0)


def test_a_failed_write_is_never_acknowledged():
    with mqtt_broker(topic_rules="v:validated") as broker, Client(broker.port) as kafka:
        kafka.create_topic("mqtt", max_message_bytes="1000")
        kafka.create_topic("validated", confluent_value_schema_validation="true")
        client = subscriber(broker, "#", **STORED)
        for topic, qos, retain in (
            ("a", 1, False),
            ("a", 2, False),
            ("a", 1, True),
            ("v", 1, False),
        ):
            old = connect(broker, version=4)
            old.start(topic, "x" * 2000, qos, retain=retain)
            assert old.rest() == []
            client.publish(topic, "x" * 2000, qos, 0x83, retain=retain)
        client.publish("a", "end", 2)
        assert client.until() == Api(broker).items("/mqtt/retained") == []


def upgrade(broker, origin, protocol="mqtt", host="localhost"):
    client = Connection(broker.mqtt["ws"])
    client.send(
        f"GET /mqtt HTTP/1.1\r\nHost: {host}:1\r\nOrigin: {origin}\r\nupgrade: WebSocket\r\n"
        "Connection: keep-alive, Upgrade\r\nSec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n"
        f"Sec-WebSocket-Version: 13\r\nSec-WebSocket-Protocol: other, {protocol}\r\n\r\n".encode()
    )
    return client, b"".join(iter(client.stream.readline, b"\r\n"))


def frame(first, data):
    return bytes([first, 128 | len(data), 7, 7, 7, 7, *(byte ^ 7 for byte in data)])


def test_a_page_under_a_foreign_name_opens_no_websocket():
    broker = mqtt.enable(mqtt_broker(websocket_origins="http://listed.test"), "ws")
    broker.overrides["ottla.http.allowed.hosts"] = "proxy.test"
    with broker:
        for host in ("localhost", "127.0.0.1", "[::1]", "proxy.test", "listed.test"):
            assert b" 101 " in upgrade(broker, f"http://{host}", host=host)[1], host
        assert b" 403 " in upgrade(broker, "http://rebound.test", host="rebound.test")[1]


def test_websocket_frames_and_origins():
    with mqtt.enable(mqtt_broker(websocket_origins="https://app.test"), "ws") as broker:
        assert b" 403 " in upgrade(broker, "https://other.test")[1]
        assert b" 400 " in upgrade(broker, "https://app.test", "chat")[1]
        for origin, wrong in (
            ("https://app.test", frame(0x81, b"text")),
            ("http://localhost", b"\x82\0"),
        ):
            client, head = upgrade(broker, origin)
            assert b"s3pPLMBiTxaQ9kYGzzhZRbK+xOo=" in head
            data = mqtt.connect_packet("c", 4)
            client.send(frame(2, data[:3]) + frame(0x89, b"hi") + frame(0x80, data[3:]))
            assert client.take(10) == b"\x8a\2hi\x82\4\x20\2\0\0"
            client.send(wrong)
            assert client.stream.read() == b"\x88\2\x03\xea"


def random_packet(chance, version):
    number, pick = chance.randint(1, 4), chance.choice
    head = bytes([0, number]) + mqtt.properties(version, {})
    pattern = mqtt.text(pick(["", "", "$share/g/"]) + pick(["#", "a/+", "a/b", "b"]))
    topic, payload = pick(["a/b", "a/c", "b"]), bytes(pick([0, 1, 1, 9000]))
    choices = {
        mqtt.publish_packet(
            version, topic, payload, pick(range(3)), number, retain=pick((0, 1))
        ): 20,
        mqtt.packet(mqtt.SUBSCRIBE, head + pattern + bytes([pick(range(3))])): 10,
        mqtt.packet(mqtt.UNSUBSCRIBE, head + pattern): 5,
        mqtt.packet(chance.randint(mqtt.PUBACK, mqtt.PUBCOMP), head[:2]): 15,
        mqtt.packet(chance.randrange(16)): 1,
    }
    return chance.choices(list(choices), choices.values())[0]


def test_random_packets_and_takeovers_leave_the_broker_working():
    chance, clients = random.Random(OPTIONS.seed), []
    with mqtt_broker(
        {"num.partitions": 2}, topic_rules="b:other", max_inflight_messages=3
    ) as broker:
        for index in range(OPTIONS.rounds):
            version, last_will = chance.randint(3, 5), mqtt.will("b", "x", index % 3, index % 2)
            session = chance.choice([{}, STORED, STORED])
            clients.append(Connection(broker.mqtt["tcp"], version))
            clients[-1].send(
                mqtt.connect_packet(chance.randrange(12), version, will=last_will, **session)
            )
            for client in chance.choices(clients, k=12):
                with contextlib.suppress(OSError):
                    client.send(random_packet(chance, client.version))
            if len(clients) > 8:
                clients.pop(chance.randrange(9)).drop()
            if index % 5 == 0:
                witness = subscriber(broker, "$witness")
                witness.publish("$witness", index)
                assert witness.payloads(1) == [str(index)]
            if index % 70 == 69:
                Api(broker).send("DELETE", chance.choice(["/topics/other", "/mqtt/sessions/1"]))


def test_a_stalled_subscriber_delays_no_other_and_loses_nothing():
    with mqtt_broker() as broker:
        stalled, silent, reader = (subscriber(broker, "a", options=qos) for qos in (0, 1, 1))
        payloads = [f"{index:100000}" for index in range(200)]
        connect(broker).publish_all([("a", payload) for payload in payloads])
        assert all(client.payloads(200) == payloads for client in (reader, stalled, silent))


@cases.tag("slow")
def test_packet_ids_wrap_around_one_that_is_in_use():
    with mqtt_broker() as broker:
        subscriber(broker, "a", "c", **STORED).disconnect()
        kcat(broker.bootstrap, "-P", "-t", "mqtt", "-k", "a", lines=list(map(str, range(70000))))
        reader = connect(broker, "c", **STORED)
        held = reader.expect(mqtt.PUBLISH)
        for index in range(1, 70000):
            got = reader.message()
            assert int(got.payload) == index and got.number not in (0, held.number), got


@cases.tag("slow")
def test_large_packets_stay_within_the_memory_budget():
    with mqtt_broker(BUDGET) as broker, ThreadPoolExecutor(100) as pool:
        strangers = [Connection(broker.mqtt["tcp"]) for _ in range(500)]
        for client in strangers:
            with contextlib.suppress(ConnectionError):
                client.send(b"\x10" + mqtt.varint(250000) + bytes(240000))
        stalled = [subscriber(broker, "a", options=0) for _ in range(100)]
        reader = subscriber(broker, "b")
        list(pool.map(lambda _: connect(broker).publish("a", bytes(1000000)), stalled))
        reader.publish("b", "end")
        assert reader.until() == []
        for index in range(12):
            reader.publish(f"r/{index}", bytes(1000000), retain=True, reason=QUOTA * (index >= 8))
        assert broker.memory_bytes() < 1.5 * BUDGET["ottla.memory.bytes"], broker.memory_bytes()
        return f"peak {broker.memory_bytes() >> 20} MiB"


@cases.tag("slow")
def test_ten_thousand_clients_reconnect_at_once():
    all_descriptors()
    with mqtt_broker() as broker:
        for is_present in (False, True):
            clients = []
            for index in range(10000):
                clients.append(Connection(broker.mqtt["tcp"]))
                clients[-1].send(mqtt.connect_packet(index, will=mqtt.will("w"), **STORED))
            found = [client.expect(CONNACK) for client in clients]
            assert {(got.reason, got.present) for got in found} == {(0, is_present)}
            for client in clients:
                client.drop()
        wait_for("the wills", lambda: Scrape(broker).total("ottla_mqtt_wills_total") == 20000)


if __name__ == "__main__":
    cases.main("limits", globals(), [("--rounds", int, 300, "connections with random packets")])
