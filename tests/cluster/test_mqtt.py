#!/usr/bin/env python3
"""MQTT on one broker: the standards, records, backlogs, administration and the manual."""

import os
import re
import subprocess
import sys
from pathlib import Path

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
import mqtt_scenarios
from client import Client, wait_for
from http_api import Api, quoted
from kcat import kcat
from metrics import Scrape, listener
from mqtt import DISCONNECT, PUBLISH, STORED, connect, mqtt_broker, subscriber, will
from ottla import TOP, Broker, free_port
from pyyaml import yaml
from transactional import TransactionalProducer


def case_of(scenario):
    def case():
        with mqtt_broker() as broker:
            scenario(broker)

    return case


globals().update({"test_" + one.__name__: case_of(one) for one in mqtt_scenarios.ALL})


def records(broker, topic, form):
    return kcat(broker.bootstrap, "-C", "-t", topic, "-e", "-q", "-Z", "-f", form + r"\n")


def test_messages_are_records_of_the_first_matching_rule():
    settings = {"num.partitions": 5, "auto.create.topics.enable": "false"}
    with mqtt_broker(
        settings, topic_rules="s/+/a:b:alarms, s/#:sensors", default_topic="rest"
    ) as broker:
        client = subscriber(broker, "#", "dev")
        client.publish(
            "s/1/a:b", "hot", 2, retain=True, pairs=[("u", "C"), ("mqtt.client.id", "x")]
        )
        client.publish("other", "")
        client.publish_all([(f"s/{index}", "x") for index in range(20)])
        assert len({client.message().topic for _ in range(22)}) == 22
        headers = "mqtt.qos=2,mqtt.client.id=dev,mqtt.retain=true,u=C,mqtt.user.mqtt.client.id=x"
        assert records(broker, "alarms", "%k %s %h") == [f"s/1/a:b hot {headers}"]
        assert records(broker, "rest", "%k %S") == ["other 0"]
        lines = [f"s/{index}=x" for index in range(20)]
        kcat(broker.bootstrap, "-P", "-t", "sensors", "-K=", "-Xpartitioner=murmur2", lines=lines)
        assert len(set(records(broker, "sensors", "%k %p"))) == 20


def test_committed_records_of_kafka_clients_reach_subscribers():
    with mqtt_broker(topic_rules="s/#:sensors") as broker, Client(broker.port) as kafka:
        live = subscriber(broker, "#", options=2)
        subscriber(broker, "#", "later", 2, **STORED).disconnect()
        producer = TransactionalProducer(kafka, "t")
        for value, commits in ((b"aborted", False), (b"committed", True), (b"aborted", False)):
            producer.send("mqtt", 0, [value], key=b"k")
            producer.end(commits)
        lines = ["no key", "a/#=wildcard", "s/1=wrong topic", "null=", "a=" + "z" * 500, "a=end"]
        headers = ("-H", "h=1", "-H", "mqtt.qos=2", "-H", "bad=\n")
        kcat(broker.bootstrap, "-P", "-t", "mqtt", "-K=", "-Z", "-z", "zstd", *headers, lines=lines)
        more = {"pairs": [("h", "1")]}
        for reader in (live, connect(broker, "later", **STORED)):
            found = [(got.payload, got.qos, got.more) for got in reader.until()]
            assert found == [(b"committed", 1, {}), (b"", 2, more), (b"z" * 500, 2, more)], found


def test_state_survives_a_stop_and_a_crash():
    for end in (Broker.stop, Broker.kill9):
        with mqtt_broker() as broker:
            reader = subscriber(broker, "a", "c", **STORED)
            writer = connect(broker, "w", will=will("a"))
            writer.publish("a", "kept", retain=True)
            first = reader.expect(PUBLISH)
            end(broker)
            assert reader.rest() == [(DISCONNECT, 0x8B)] * (end is Broker.stop)
            broker.start()
            connect(broker, "w")
            reader = connect(broker, "c", **STORED)
            again = reader.message()
            assert (again.number, again.payload, again.dup) == (first.number, b"kept", True)
            assert reader.payloads(1) + subscriber(broker, "a").payloads(1) == ["gone", "kept"]


def test_a_new_subscription_does_not_reach_into_the_backlog():
    with mqtt_broker(max_inflight_messages=1) as broker:
        reader, writer = subscriber(broker, "a", "c", **STORED), connect(broker)
        writer.publish_all([("a", 1), ("a", 2), ("b", "early")])
        reader.subscribe("b")
        assert len(reader.early) == 1
        writer.publish("b", 3)
        assert connect(broker, "c", **STORED).payloads(3) == ["1", "2", "3"]


def test_sessions_follow_retention_new_partitions_and_a_new_topic():
    with mqtt_broker() as broker, Client(broker.port) as kafka:
        subscriber(broker, "#", "c", **STORED).disconnect()
        writer = connect(broker)
        writer.publish("old", "deleted", retain=True)
        kafka.delete_records("mqtt", 0, 1)
        writer = connect(broker.restart())  # without cached messages
        assert subscriber(broker, "old", "r", **STORED).expect(PUBLISH).retain
        assert connect(broker, "r", **STORED).payloads(1) == ["deleted"]
        readers = [subscriber(broker, "n/#"), subscriber(broker, "$share/g/#")]
        Api(broker).post("/topics/mqtt/partitions", total=4)
        writer.publish_all([(f"n/{index}", index) for index in range(10)])
        assert len(set(records(broker, "mqtt", "%p"))) > 1
        readers.append(connect(broker, "c", **STORED))
        assert all(sorted(reader.payloads(10)) == list("0123456789") for reader in readers)
        assert Scrape(broker).total("ottla_mqtt_records_skipped_total") > 0
        Api(broker).delete("/topics/mqtt")
        writer.publish("n/1", "new")
        assert all(reader.payloads(1) == ["new"] for reader in readers)


def test_a_large_retained_set_is_paged_across_a_reconnect():
    with mqtt_broker() as broker:
        topics = [f"r/{index:04}" for index in range(1500)]
        writer = connect(broker)
        writer.publish_all([(topic, "old") for topic in topics], retain=True)
        reader = subscriber(broker, "r/+", "c", **STORED)
        found = [reader.message() for _ in range(100)]
        reader.disconnect()
        writer.publish_all([(topics[-1], "new"), (topics[-1], "end")], retain=True)
        found += connect(broker, "c", **STORED).until()
        assert [got.topic for got in found] == topics and found[-1].payload == b"new"
        assert subscriber(broker, "#", options=0).payloads(1500) == ["old"] * 1499 + ["end"]


def test_the_api_lists_and_disconnects():
    with mqtt_broker() as broker:
        api, name = Api(broker), 'a/<b>"é'
        assert api.items("/mqtt/clients") == []
        device = subscriber(broker, "x/#", name, will=will("w"), **STORED)
        watcher = subscriber(broker, "w", "Watcher", version=4)
        watcher.publish("r", "12345", retain=True)
        first = api.get("/mqtt/clients", limit=1)
        assert (first["total"], first["next"], first["items"][0]["version"]) == (
            2,
            "Watcher",
            "3.1.1",
        )
        assert api.items("/mqtt/clients", after="Watcher") == api.items("/mqtt/sessions")
        assert api.items("/mqtt/clients", search="<B")[0]["subscriptions"] == ["x/#"]
        assert [(one["topic"], one["size_bytes"]) for one in api.items("/mqtt/retained")] == [
            ("r", 5)
        ]
        api.delete("/mqtt/clients/" + quoted(name))
        assert device.rest() == [(DISCONNECT, 0x98)] and watcher.payloads(1) == ["gone"]
        assert api.error("DELETE", "/mqtt/clients/" + quoted(name))[0] == 404
        names = ("clients", "sessions", "retained_messages", "messages_sent_total", "wills_total")
        wait_for(
            "metrics", lambda: all(Scrape(broker).total("ottla_mqtt_" + n) == 1 for n in names)
        )
        api.delete("/mqtt/sessions/" + quoted(name))
        assert not connect(broker, name, **STORED).connack.present


def test_bad_settings_stop_the_start_and_off_is_invisible():
    wrong = {
        "listeners": "udp://127.0.0.1:0",
        "topic_rules": "a/#/b:t",
        "default_topic": "__mqtt_state",
        "access_rules": "allow * all #",
        "listener_name": "NONE",
    }
    for key, value in wrong.items():
        broker, name = mqtt_broker(), "ottla.mqtt." + key.replace("_", ".")
        broker.overrides[name] = value
        assert broker.spawn().process.wait(60) == 1 and name + ":" in broker.log_tail(), key
        broker.close()
    with Broker(listener()) as broker, Client(broker.port) as kafka:
        assert Api(broker).items("/mqtt/sessions") == [] and kafka.metadata() == {}
        assert Scrape(broker).values("ottla_mqtt_connections") == []


def test_the_guide_runs_with_the_settings_of_the_compose_example():
    compose = yaml.safe_load(Path(TOP, "packaging/compose/mqtt.yml").read_text())
    variables = compose["services"]["ottla"]["environment"]
    ports = {":1883": free_port(), ":8083": free_port()}
    env = {
        key: re.sub(r":\d{4}", lambda port: f"127.0.0.1:{ports[port[0]]}", value)
        for key, value in variables.items()
        if "MQTT" in key
    }
    page = Path(TOP, "docs/guide/mqtt.md").read_text()
    section = page.split("## Publish and subscribe")[1].split("\n## ")[0]
    steps = re.findall(r"^\$ (.*)\n((?:[^$`].*\n)*)", section, re.M)
    assert len(steps) > 4
    with Broker(env=env) as broker:
        for line, expected in steps:
            command = line.replace("localhost:9092", broker.bootstrap)
            command = re.sub(r"mosquitto_\w+", rf"\g<0> -h 127.0.0.1 -p {ports[':1883']}", command)
            assert (
                subprocess.check_output(command, shell=True, text=True, timeout=60) == expected
            ), line


if __name__ == "__main__":
    cases.main("cluster", globals())
