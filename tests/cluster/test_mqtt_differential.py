#!/usr/bin/env python3
"""The same random sessions on Ottla and Mosquitto must get the same messages, QoS and flags.

MQTT 5.0 allows these differences, which are counted:
  copies  One copy for each matching filter, or one at the highest QoS (section 3.3.4).
  order   Messages of different topics or QoS have no order (section 4.6).
Clients read their backlog before they unsubscribe, because it may be dropped (section 3.10.4).
"""

import os
import random
import sys
from collections import Counter, namedtuple

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
import mqtt

OPTIONS = None
TOPICS = ["a", "a/b", "a/c", "a/b/c", "b/b", "b/", "meter/7/cmd"]
FILTERS = [*TOPICS, "a/#", "a/+", "+/b", "b/#", "+/+/c", "meter/+/cmd", "meter/7/#"]
Message = namedtuple("Message", "topic qos retain payload serial")


class Device:
    def __init__(self, play, index):
        self.play, self.chance, self.name = play, play.chance, f"d{index}"
        self.version, self.qos = 4 + index % 2, index % 3
        self.link, self.filters = None, []

    def read(self):
        """Notes all messages so far. The topic has one partition, so the marker comes last."""
        self.play.writer.publish("$sync/" + self.name, "end")
        found = [
            Message(got.topic, got.qos, got.retain, got.payload, got.more.get("content_type"))
            for got in self.link.until()
        ]
        self.link.ping()
        self.play.history.append(((self.name, self.link.connack.present), found))

    def subscribe(self, choices=FILTERS):
        pattern = self.chance.choice(choices)
        self.filters.append(pattern)
        # In MQTT 3, Mosquitto takes the QoS of any matching filter, so they have the same.
        options = self.chance.randrange(3) | self.chance.choice([0, 0, mqtt.IF_NEW, mqtt.NEVER])
        self.link.subscribe(pattern, options=options if self.version == 5 else self.qos)
        self.read()

    def connect(self):
        session = mqtt.STORED if self.chance.random() < 0.9 else {}
        self.last_words = f"will {self.play.serial}"
        will = mqtt.will("a/will", self.last_words, **self.play.options())
        self.link = mqtt.connect(self.play.server, self.name, self.version, will=will, **session)
        if not self.link.connack.present:
            self.link.subscribe("$sync/" + self.name)
        self.subscribe(self.filters or FILTERS)

    def unsubscribe(self):
        self.link.unsubscribe(self.chance.choice(self.filters))

    def leave(self):
        assert self.link.disconnect() == []
        self.link = None

    def vanish(self):
        self.link.drop()
        self.link = None
        assert self.play.witness.payloads(1) == [self.last_words]

    def step(self):
        if self.link is None:
            self.connect()
        else:
            self.read()
            self.chance.choice([self.subscribe] * 2 + [self.unsubscribe, self.leave, self.vanish])()


class Play:
    def __init__(self, server, seed):
        self.server, self.chance, self.history, self.serial = server, random.Random(seed), [], 0
        self.writer, self.witness = mqtt.connect(server), mqtt.subscriber(server, "a/will")
        self.meters = mqtt.connect(server, version=4)

    def options(self):
        self.serial += 1
        qos, retain = self.chance.randrange(3), self.chance.random() < 0.4
        return {"qos": qos, "retain": retain, "content_type": self.serial}

    def run(self, steps):
        devices = [Device(self, index) for index in range(6)]
        for _ in range(steps):
            for _ in range(self.chance.randrange(4)):
                payload = self.serial if self.chance.random() < 0.9 else ""
                self.writer.publish(self.chance.choice(TOPICS), payload, **self.options())
            self.writer.publish("$sync")
            if self.chance.random() < 0.15:
                self.meters.flood(1000, self.chance.randrange(2))
            self.chance.choice(devices).step()
        return self.history


def one_copy(messages):
    best = {}
    for index, got in enumerate(messages):
        serial = got.payload if got.topic == "a/will" else got.serial  # MQTT 3 has no properties
        key = index if got.retain or not serial else serial
        best[key] = max(got, best.get(key, got))
    return list(best.values())


def by_stream(messages):
    return sorted(messages, key=lambda got: (got.topic, got.qos))


def compare(seed, steps):
    settings = {"ottla.write.caching": "true"} if seed % 3 == 2 else {}
    with mqtt.mqtt_broker(settings, max_inflight_messages=(2, 64)[seed % 2]) as broker:
        ours = Play(broker, seed).run(steps)
    with mqtt.mosquitto() as control:
        theirs = Play(control, seed).run(steps)
    counts = Counter()
    for (session, got), (expected_session, copies) in zip(ours, theirs, strict=True):
        expected = one_copy(copies)
        assert session == expected_session, (seed, session)
        assert by_stream(got) == by_stream(expected), (seed, session, got, expected)
        counts.update(messages=len(got), copies=len(copies) - len(got), order=int(got != expected))
    assert counts["messages"] > 0
    return counts


def test_two_seeds():
    print(dict(compare(OPTIONS.seed, 80) + compare(OPTIONS.seed + 1, 80)))


@cases.tag("slow")
def test_many_seeds():
    print(dict(sum((compare(OPTIONS.seed + 2 + n, 300) for n in range(12)), Counter())))


if __name__ == "__main__":
    cases.main("cluster", globals())
