#!/usr/bin/env python3
"""An MQTT session with many subscriptions stores them in parts, and gets all of them back."""

import base64
import itertools
import json
import os
import random
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
from client import until
from commands import run_ottla
from http_api import Api
from metrics import Scrape
from mqtt import STORED, connect, mqtt_broker

SEED = int(os.environ.get("OTTLA_SEED", "1"))


def stored_count(broker):
    path = "/mqtt/sessions/gateway"
    until("the session", lambda: Api(broker).send("GET", path).status == 200)
    return Api(broker).get(path)["subscription_count"]


def check_deliveries(broker, expected, patterns):
    """Of these filters, exactly the expected ones deliver, each with its QoS."""
    gateway, writer = connect(broker, "gateway", **STORED), connect(broker)
    writer.publish_all([(one.removeprefix("$share/workers/"), one) for one in patterns])
    due = {one: expected[one] for one in patterns if one in expected}
    messages = [gateway.message() for _ in due]
    assert {got.payload.decode(): got.qos for got in messages} == due
    gateway.ping()
    assert gateway.disconnect() == []


def live_keys(broker):
    """The keys of the MQTT coordinator's topic whose last value is no tombstone."""
    words = ("consume", "__mqtt_state", "-e", "--json", "--bootstrap-server", broker.bootstrap)
    is_live = {}
    for one in map(json.loads, run_ottla(*words).stdout.split("\n")[:-1]):
        key = one["key"].encode() if "key" in one else base64.b64decode(one["key_base64"])
        is_live[key] = one.get("value", "in base64") is not None
    return {key for key, value in is_live.items() if value}


def test_a_subscription_writes_the_same_however_many_there_are():
    with mqtt_broker() as broker:
        gateway, costs = connect(broker, "gateway", **STORED), []
        for hundred in range(10):
            before = Scrape(broker).total("ottla_journal_written_bytes_total")
            for number in range(100):
                gateway.subscribe(f"building/floor{hundred}/sensor{number}/temperature")
            costs.append(Scrape(broker).total("ottla_journal_written_bytes_total") - before)
        assert costs[-1] <= 1.5 * costs[1], costs


def test_seeded_changes_survive_reconnects_and_kills():
    rng, expected, numbers = random.Random(SEED), {}, itertools.count()
    with mqtt_broker() as broker:
        # 5,000 go round the parts once; 5 fit one record again.
        for size in 20, 200, 5000, 300, 5, 100:
            gateway, changed = connect(broker, "gateway", **STORED), set()
            while len(expected) != size:
                count = min(abs(size - len(expected)), rng.choice([1, 7, 400]))
                if len(expected) > size:
                    gone = rng.sample(sorted(expected), count)
                    gateway.unsubscribe(*gone)
                    expected = {key: qos for key, qos in expected.items() if key not in set(gone)}
                    changed |= set(gone)
                else:
                    share = rng.choice(["", "", "", "$share/workers/"]) * (count == 1)
                    added = [f"{share}plant/{next(numbers)}" for _ in range(count)]
                    added += rng.sample(sorted(expected), min(len(expected), 2))
                    qos = rng.choice([0, 1])
                    assert set(gateway.subscribe(*added, options=qos)) == {qos}
                    expected |= dict.fromkeys(added, qos)
                    changed |= set(added)
            broker.kill9()
            broker.start()
            assert stored_count(broker) == size
            known = sorted(changed | set(expected))
            check_deliveries(broker, expected, rng.sample(known, min(len(known), 500)))
        connect(broker, "gateway").disconnect()  # a clean start ends the session
        until("the tombstones", lambda: not any(b"gateway" in key for key in live_keys(broker)))


if __name__ == "__main__":
    cases.main("cluster", globals())
