#!/usr/bin/env python3
"""MQTT as fleets use it: returning devices, lost backlogs, bridges and common clients."""

import os
import re
import socket
import subprocess
import sys
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
import mqtt
from client import Client, read_batches, wait_for, wait_log
from http_api import Api, quoted
from kcat import kcat
from metrics import Scrape
from mqtt import DISCONNECT, PUBACK, PUBLISH, QUOTA, STORED, connect, mqtt_broker, subscriber, will


def metric(broker, name):
    return Scrape(broker).total("ottla_mqtt_" + name)


def end_of(broker, topic="mqtt"):
    with Client(broker.port) as kafka:
        return kafka.list_offset(topic, 0)[2]


def delete_all(broker):
    with Client(broker.port) as kafka:
        kafka.delete_records("mqtt", 0, end_of(broker))


def backlog(broker, name):
    return Api(broker).get("/mqtt/sessions/" + quoted(name))["backlog"]


def test_a_return_reads_only_its_own_messages_also_after_a_restart():
    filters = {
        "exact": ["meter/7/cmd"],
        "wild": ["+/+/cmd", "cmd/#"],
        "many": [f"meter/{index}/cmd/#" for index in range(900)],
    }
    with mqtt_broker({"num.partitions": 2}) as broker:
        for name, own in filters.items():
            device = connect(broker, name, **STORED)
            device.subscribe(*own)
            device.disconnect()
        for restarts in (False, True):
            writer = connect(broker, version=4)
            for index in range(4):
                writer.publish("meter/7/cmd", index)
                writer.flood(5000, qos=index % 2)
            if restarts:
                broker.restart()
            before = metric(broker, "records_read_total")
            for name in filters:
                device = connect(broker, name, **STORED)
                assert device.payloads(4) == list("0123") and device.disconnect() == []
            assert metric(broker, "records_read_total") - before < 1000
            wait_for("the gauge", lambda: metric(broker, "index_bytes"))


@cases.tag("ci")
def test_a_full_index_loses_nothing():
    with mqtt_broker({"ottla.memory.bytes": 32 << 20}) as broker:
        subscriber(broker, "reply/+/mine", "c", **STORED).disconnect()
        lines = [f"reply/{n}/{'other' if n % 200 else 'mine'}={n}" for n in range(60000)]
        kcat(broker.bootstrap, "-P", "-t", "mqtt", "-K=", lines=lines)
        assert connect(broker, "c", **STORED).payloads(300) == list(map(str, range(0, 60000, 200)))
        assert wait_for("an index", lambda: metric(broker, "index_bytes")) <= 2 << 20


def test_only_a_device_that_may_have_lost_a_message_is_told():
    with mqtt_broker() as broker:
        for name in ("lost", "spared", "unknown"):
            subscriber(broker, name, name, **STORED).disconnect()
        sent, writer = subscriber(broker, "sent", "sent", **STORED), connect(broker)
        writer.publish_all([("lost", "deleted"), ("sent", "deleted")])
        sent.start("echo", "unreleased", 2, 9)
        assert sent.expect(mqtt.PUBREC) and sent.expect(PUBLISH)
        sent.disconnect()
        assert backlog(broker, "lost")["queued"] == 1  # the index is complete now
        delete_all(broker)
        for name in ("lost", "spared", "sent"):
            writer.publish(name, "kept")
            assert backlog(broker, name)["may_have_lost"] == (name == "lost")
            device = connect(broker, name, **STORED)
            assert (device.connack.present, device.payloads(1)) == (name == "spared", ["kept"])
            device.publish(name, "a new message", 2, number=9)
            assert device.payloads(1) == ["a new message"]
            assert connect(broker, name, **STORED).connack.present
        wait_log(broker, '"lost" may have lost queued messages')
        assert metric(broker, "backlog_losses_total") == 2
        assert not connect(broker.restart(), "unknown", **STORED).connack.present
        Api(broker).delete("/topics/mqtt")
        assert not connect(broker, "spared", **STORED).connack.present


def test_a_client_that_ignores_the_report_keeps_qos_2():
    with mqtt_broker() as broker:
        device = subscriber(broker, "a", "c", 2, version=3, **STORED)
        device.start("a", "once", 2, 9)
        device.ack(mqtt.PUBREC, device.expect(PUBLISH).number)
        release = device.expect(mqtt.PUBREL)
        device.disconnect()
        connect(broker).publish("a", "deleted")
        delete_all(broker)
        device = connect(broker, "c", 3, **STORED)
        device.publish("a", "once", 2, number=9, dup=True)
        assert device.expect(mqtt.PUBREL) == release
        assert (end_of(broker), metric(broker, "backlog_losses_total")) == (2, 1)


def test_a_connected_client_that_retention_overtakes_is_told():
    with mqtt_broker(max_inflight_messages=1) as broker:
        subscriber(broker, "a", "c", **STORED).disconnect()
        writer = connect(broker)
        for index in range(3):
            writer.publish("a", index)
            writer.flood(3000)
        device = connect(broker, "c", **STORED)
        first = device.expect(PUBLISH)
        delete_all(broker)
        writer.publish("a", "end")
        device.finish(first)
        while (got := device.receive()).kind == PUBLISH:
            assert device.finish(got).payload == b"1"  # it may be in the cache
        assert (got.kind, got.reason) == (DISCONNECT, QUOTA)
        device = connect(broker, "c", **STORED)
        assert not device.connack.present and device.until() == []


def test_a_retained_message_follows_the_backlog_of_a_resumed_session():
    with mqtt_broker(max_inflight_messages=1) as broker:
        subscriber(broker, "set", "c", **STORED).disconnect()
        writer = connect(broker)
        writer.publish_all([("set", 1), ("set", 2)], retain=True)
        writer.publish("set", 3, 0, retain=True)
        writer.publish("other")
        device = subscriber(broker, "set", "c", options=0, **STORED)
        writer.publish("set", "end")
        found = [(got.payload, got.qos, got.retain) for got in device.until()]
        assert found == [(b"1", 1, False), (b"2", 1, False), (b"3", 0, True)], found


def test_limits_drop_nothing_in_silence():
    with mqtt_broker(max_retained_messages=1, max_subscriptions=1) as broker:
        client = subscriber(broker, "new", max_packet=100)
        client.publish("old", retain=True)
        client.publish("new", "live", 0, retain=True)
        client.publish("$SYS/x", qos=0)
        client.publish_all([("new", "x" * 100), ("new", "end")])
        assert [got.payload for got in client.until()] == [b"live"]
        assert client.subscribe("more") == [QUOTA]
        for text in ("max.retained.messages", "max.subscriptions", "Packet Size", "Dropping a QoS"):
            wait_log(broker, text)


def test_mixed_retained_and_plain_messages_share_batches_in_order():
    with mqtt_broker() as broker, Client(broker.port) as kafka:
        reader = subscriber(broker, "meter/+/power")
        connect(broker).flood(1000, retains=True)
        topics = [f"meter/{index}/power" for index in range(1000)]
        assert [reader.message().topic for _ in topics] == topics
        kept = Api(broker).items("/mqtt/retained", limit=1000)
        assert {one["topic"] for one in kept} == set(topics[1::2])
        assert len(list(read_batches(kafka.fetch_to_end("mqtt", 0)["records"]))) < 100


def test_thousands_of_subscriptions_get_their_retained_state():
    with mqtt_broker() as broker:
        connect(broker).flood(1000, retains=True)
        topics = [
            f"meter/{index}/{kind}" for index in range(1000) for kind in ("power", *"abcdefgh")
        ]
        for qos, session in ((0, {}), (1, STORED)):
            home = connect(broker, version=4, **session)
            for first in range(0, 9000, 500):
                assert home.subscribe(*topics[first : first + 500], options=qos) == [qos] * 500
            home.publish(topics[-1], "end")
            assert [got.topic for got in home.until()] == topics[9::18]
        assert home.subscribe(*(f"{index:60000}" for index in range(17)))[-1] == 0x80
        wait_log(broker, "its subscriptions take 1 MiB")


def test_subscriptions_beside_a_backlog_do_not_use_up_the_limit():
    with mqtt_broker({"num.partitions": 12}, max_inflight_messages=1) as broker:
        home = subscriber(broker, "busy/+")
        for step in range(4):
            home.publish_all([(f"busy/{index}", "x") for index in range(40)])
            assert set(home.subscribe(*(f"{step}/{index}" for index in range(1500)))) == {1}
            home.payloads(40)
            home.publish("busy/0", "end")
            assert home.until() == []


def test_a_sparkplug_node_keeps_its_order():
    with mqtt_broker({"num.partitions": 6}) as broker:
        host = subscriber(broker, "spBv1.0/#")
        for node in range(6):
            topics = [f"spBv1.0/plant/{kind}/e{node}" for kind in ("NBIRTH", "NDATA")]
            topics += [f"spBv1.0/plant/{kind}/e{node}/d" for kind in ("DBIRTH", "DDATA")]
            edge = connect(broker, will=will(f"spBv1.0/plant/NDEATH/e{node}", 4), **STORED)
            for index, topic in enumerate(topics):
                edge.publish(topic, index, index % 3)
            edge.drop()
            assert host.payloads(5) == list("01234")
        lines = kcat(broker.bootstrap, "-C", "-t", "mqtt", "-e", "-q", "-f", r"%p/%k\n")
        places = {(line.split("/")[4], line[0]) for line in lines}
        assert len(places) == 6 and len(set(dict(places).values())) > 1, places


def test_a_birth_waits_for_the_will_of_the_last_connection():
    """The will is stuck until the test creates its topic."""
    with (
        mqtt_broker({"default.replication.factor": 2}, topic_rules="w:wills") as broker,
        Client(broker.port) as kafka,
    ):
        kafka.create_topic("mqtt")
        witness = subscriber(broker, "a")
        connect(broker, "c", will=will("w")).drop()
        device = connect(broker, "c")
        device.start("a", "online")
        for _ in range(3):
            witness.publish("a", "end")
            assert witness.until() == []
        kafka.create_topic("wills")
        assert witness.payloads(1) == ["online"] and end_of(broker, "wills") == 1


def test_a_mosquitto_bridge_carries_both_directions_without_a_loop():
    with mqtt_broker() as broker:
        state, here = subscriber(broker, "$SYS/broker/connection/#"), subscriber(broker, "site/#")
        here.publish("$SYS/broker/connection/edge/state", reason=mqtt.DENIED)
        here.publish("site/first", retain=True)
        lines = ["connection up", f"address 127.0.0.1:{broker.mqtt['tcp']}", "remote_clientid edge"]
        with mqtt.mosquitto(settings=[*lines, "topic site/# both 1"]) as edge:
            there = subscriber(edge, "site/#")
            assert here.payloads(1) == there.payloads(1) == ["x"]
            for index, sender in enumerate((there, here, there, here)):
                sender.publish("site/a", index, retain=True)
                assert here.payloads(1) == there.payloads(1) == [str(index)]
            assert subscriber(edge, "site/a").payloads(1) == ["3"]
        assert state.payloads(2) == ["1", "0"]


def test_health_checks_read_the_sys_topics():
    with mqtt_broker(access_rules="allow * read $SYS/#, deny * read $SYS/+/version") as broker:
        client = subscriber(broker, "$SYS/#")
        found = {
            got.topic: (got.payload, got.retain) for got in [client.message() for _ in range(9)]
        }
        assert found["$SYS/broker/clients/connected"] == (b"1", True)
        assert "$SYS/broker/version" not in found
        words = f"mosquitto_sub -h 127.0.0.1 -p {broker.mqtt['tcp']} -t $SYS/broker/uptime -C 1"
        assert re.fullmatch(rb"\d+ seconds\n", subprocess.check_output(words.split(), timeout=60))


@cases.tag("slow")
def test_idle_sessions_are_saved_only_when_retention_passes_them():
    """$SYS is the clock: it comes every 10 s, and a session is saved at most every 30 s."""
    with mqtt_broker() as broker:
        clock = subscriber(broker, "$SYS/broker/uptime")
        devices = [subscriber(broker, f"d/{n}", f"d{n}", **STORED) for n in range(20)]
        clock.payloads(2)
        before = end_of(broker, "__mqtt_state")
        for _ in range(4):
            clock.publish("other")
            assert not clock.message().retain
        assert end_of(broker, "__mqtt_state") == before
        delete_all(broker)
        wait_for("the saves", lambda: end_of(broker, "__mqtt_state") == before + len(devices))
        broker.kill9()
        assert connect(broker.start(), "d0", **STORED).connack.present


@cases.tag("realtime")
def test_packets_on_a_slow_link_may_outlast_the_keep_alive():
    with mqtt_broker() as broker:
        device = subscriber(broker, "down", options=0, keep_alive=1)
        device.socket.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 65536)
        for byte in mqtt.publish_packet(5, "up", "x" * 20, 1):
            device.send(bytes([byte]))
            time.sleep(0.1)
        device.expect(PUBACK)
        connect(broker).publish("down", bytes(1000000))
        device.take(11)
        for _ in range(40):
            assert device.take(25000) == bytes(25000)
            time.sleep(0.1)
        device.ping()


def test_a_ping_does_not_wait_behind_the_whole_backlog():
    with mqtt_broker() as broker:
        device = subscriber(broker, "a", options=0)
        device.socket.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 65536)
        witness = subscriber(broker, "pinged")
        witness.publish_all([("a", bytes(10000))] * 200)
        device.send(mqtt.packet(mqtt.PINGREQ) + mqtt.publish_packet(5, "pinged", "x"))
        witness.message()
        device.expect(mqtt.PINGRESP)
        assert len(device.early) < 50 and len(device.payloads(200)) == 200


def test_the_api_shows_backlogs_and_retained_messages():
    with mqtt_broker({"num.partitions": 3}, topic_rules="a/0:other") as broker:
        api, writer, topic = Api(broker), connect(broker, "w"), "r/<é> %2F"
        device = connect(broker, "c", **STORED)
        device.subscribe("a/+", "a/#")
        device.disconnect()
        slow = subscriber(broker, "a/+", "slow", receive_maximum=2)
        writer.publish("a/1", qos=0)
        writer.publish_all([(f"{level}/{index}", "x") for index in range(9) for level in "ab"])
        found = backlog(broker, "c")
        assert abs(found.pop("oldest_ms") / 1000 - time.time()) < 600
        assert found == {"queued": 9, "in_flight": 0, "complete": True, "may_have_lost": False}
        wait_for("a clean session's backlog", lambda: backlog(broker, "slow")["queued"] == 7)
        assert backlog(broker, "slow")["in_flight"] == 2 and backlog(broker, "w")["queued"] == 0
        slow.drop()
        kcat(broker.bootstrap, "-P", "-t", "mqtt", "-k", "a/1", lines=["x"] * 10000)
        assert backlog(broker, "c").items() >= {("queued", 10000), ("complete", False)}
        writer.publish(topic, b"\0\xff", retain=True)
        path = "/mqtt/retained/" + quoted(topic)
        assert api.get(path).items() >= {("payload_base64", "AP8="), ("client_id", "w")}
        assert api.error("GET", "/mqtt/retained/r")[0] == 404
        api.delete(path)
        broker.restart()
        for method, missing in (("GET", path), ("DELETE", path), ("GET", "/mqtt/sessions/none")):
            assert api.error(method, missing)[0] == 404


if __name__ == "__main__":
    cases.main("cluster", globals())
