"""Seeds of fuzz_mqtt."""

import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import mqtt


def mqtt_seeds():
    more = {"expiry": 9, "payload_format": 1, "response_topic": "r", "pairs": [("mqtt.qos", "é")]}
    yield b"\0" + mqtt.connect_packet("bridge", 0x84, will=mqtt.will("spBv1.0/g/NDEATH/e"))
    for version in (3, 4, 5):
        yield b"\0" + mqtt.connect_packet(
            "c", version, will=mqtt.will("w", **more), login="up", method="PLAIN"
        )
        yield bytes([version]) + mqtt.publish_packet(version, "a/b", "x", 2, alias=1, **more)
        filters = b"".join(mqtt.text(one) + b"\1" for one in ("$share/g/+/#", "a/+", "a/b"))
        for kind in range(16):
            body = b"\0\1" + mqtt.properties(version, {}) + filters * (kind == mqtt.SUBSCRIBE)
            yield bytes([version]) + mqtt.packet(kind, body)
    for name in (b"mqtt.qos", b"mqtt.message.expiry", b"mqtt.response.topic", b"mqtt.user.x"):
        record = b"\0\0\0\2k\2v\2" + bytes([2 * len(name)]) + name + b"\x021"
        yield bytes([1, 2 * len(record)]) + record
    yield b"\2\2\x81maskx\x89\x81maskp\x80\xfe\0\1masky\x88\x80mask"
    yield (
        b"\2GET / HTTP/1.1\r\nHost: h\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n"
        b"Sec-WebSocket-Key: 0123456789012345678901==\r\nSec-WebSocket-Protocol: mqtt\r\n\r\n"
    )
