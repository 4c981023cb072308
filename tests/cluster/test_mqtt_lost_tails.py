#!/usr/bin/env python3
"""After a log has lost its tail, MQTT subscribers get each new message once."""

import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
import mqtt
import volumes
from mqtt import PUBLISH, STORED, connect, subscriber
from steering import text
from test_lost_tails import lose_the_others


def publish(broker, name, count):
    payloads = [f"{name}-{number}" for number in range(count)]
    connect(broker).publish_all([("a", payload) for payload in payloads])
    return payloads


@cases.tag("slow")
def test_an_unclean_election_moves_every_kind_of_subscriber_once():
    cluster = volumes.new_cluster()
    broker = mqtt.enable(cluster[1])
    with cluster:
        cluster.create_on("mqtt", [2, 3, 4])
        connect(broker).disconnect()
        cluster.reassign("__mqtt_state", [1])
        cluster.wait_replicas("__mqtt_state", [1])
        cluster.stop(4)
        filters = {"live": "a", "member": "$share/g/a", "away": "a", "away-member": "$share/h/a"}
        devices = {name: subscriber(broker, own, name, **STORED) for name, own in filters.items()}
        narrow = {
            name: subscriber(broker, own, name, receive_maximum=1, **STORED)
            for name, own in (("slow", "a"), ("late", "+"))
        }
        lost = publish(broker, "lost", 5)
        for device in devices.values():
            assert device.payloads(5) == lost
        unacknowledged = narrow["slow"].expect(PUBLISH)
        narrow["late"].expect(PUBLISH)
        narrow["late"].subscribe("a")  # it starts beyond the session's position
        narrow["late"].unsubscribe("+")
        connect(broker).publish("b/retained", "kept", retain=True)
        connect(broker).publish("b/replaced", "old", 2, retain=True)
        devices |= narrow
        absent = ("away", "away-member", "late")
        for name in absent:
            devices[name].disconnect()

        lose_the_others(cluster)
        text(cluster, "cluster", "recover", "--accept-loss")
        new = publish(broker, "new", 2)
        connect(broker).publish("b/replaced", "new", 2, retain=True)
        newcomer = subscriber(broker, "b/+")
        new += publish(broker, "more", 8)
        publish(broker, "end", 1)
        devices["slow"].finish(unacknowledged)
        devices |= {name: connect(broker, name, **STORED) for name in absent}
        got = {name: device.until("end-0") for name, device in devices.items()}
        got = {name: [one.payload.decode() for one in messages] for name, messages in got.items()}
        assert got == dict.fromkeys(devices, new), got
        assert sorted(newcomer.payloads(2)) == ["kept", "new"]

        for device in devices.values():
            device.disconnect()
        cluster.restart(1)
        later = publish(broker, "later", 1)
        for name in devices:
            assert connect(broker, name, **STORED).payloads(1) == later, name


if __name__ == "__main__":
    cases.main("cluster", globals())
