"""paho_client.py CA SCHEME:PORT...: a backlog, each QoS, a retained message and a will."""

import itertools
import queue
import socket
import sys

from paho.mqtt import client as paho
from paho.mqtt.properties import PacketTypes, Properties


def connect(address, version, name, will=None):
    scheme, port = address.split(":")
    transport = "websockets" if scheme.startswith("ws") else "tcp"
    client = paho.Client(
        paho.CallbackAPIVersion.VERSION2,
        name,
        None if version == 5 else False,
        protocol=version,
        transport=transport,
        reconnect_on_failure=False,
    )
    events = queue.Queue()
    client.next = lambda: events.get(timeout=30)
    client.on_connect = client.on_subscribe = lambda *values: events.put(values[3])
    client.on_message = lambda _client, _data, got: events.put((got.payload, got.qos, got.retain))
    if scheme in ("tls", "wss"):
        client.tls_set(sys.argv[1])
    if will:
        client.will_set(will, "gone", 1)
    stored = Properties(PacketTypes.CONNECT)
    stored.SessionExpiryInterval = 600
    client.connect(
        "127.0.0.1",
        int(port),
        **({"clean_start": False, "properties": stored} if version == 5 else {}),
    )
    client.loop_start()
    assert client.next() == 0
    return client


for address, version in itertools.product(sys.argv[2:], (3, 4, 5)):
    topic = f"{address}/{version}"
    reader, writer = connect(address, version, topic), connect(address, version, topic + "w", topic)
    writer.publish(topic, "kept", 1, retain=True).wait_for_publish(30)
    reader.subscribe(topic, 2)
    assert (reader.next(), reader.next()) == ([2], (b"kept", 1, True))
    for qos in (2, 1, 0):
        writer.publish(topic, bytes(70000), qos)
        assert reader.next() == (bytes(70000), qos, False)
    reader.disconnect()
    reader.loop_stop()
    writer.publish(topic, "offline", 2).wait_for_publish(30)
    reader = connect(address, version, topic)
    assert reader.next() == (b"offline", 2, False)
    with socket.fromfd(writer.socket().fileno(), socket.AF_INET, socket.SOCK_STREAM) as wire:
        wire.shutdown(socket.SHUT_RDWR)
    assert reader.next() == (b"gone", 1, False)
    reader.disconnect()
    print("ok")
