"""Valid MQTT sessions with every type of packet in every version, also over WebSocket."""

import struct

from world import USER

import mqtt
from sasl import password_of

LOGIN = (USER, password_of(USER))
PROPERTIES = {"expiry": 9, "payload_format": 1, "response_topic": "r", "pairs": [("k", "é")]}
FILTERS = ("$share/g/+/#", "a/+", "a/b", "$SYS/#")
UPGRADE = (
    b"GET /mqtt HTTP/1.1\r\nHost: localhost\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n"
    b"Sec-WebSocket-Key: 0123456789012345678901==\r\nSec-WebSocket-Version: 13\r\n"
    b"Sec-WebSocket-Protocol: mqtt\r\n\r\n"
)


def unframed(packet):
    """Without its remaining length."""
    rest = mqtt.Reader(packet[1:])
    rest.read("varint")
    return packet[:1] + rest.data


def framed(data):
    return data[:1] + mqtt.varint(len(data) - 1) + data[1:]


def connect(version, **more):
    return mqtt.connect_packet("device", version, login=LOGIN, **more)


def packets(version):
    """Each follows a CONNECT and a subscription."""
    number, none = struct.pack(">H", 1), mqtt.properties(version, {})
    for qos in range(3):
        yield mqtt.publish_packet(version, "a/b", "x", qos, retain=qos == 1, alias=1, **PROPERTIES)
    yield mqtt.publish_packet(version, "spBv1.0/g/NDEATH/e", "x", 1)
    yield mqtt.packet(mqtt.UNSUBSCRIBE, number + none + b"".join(map(mqtt.text, FILTERS)))
    for kind in (mqtt.PUBACK, mqtt.PUBREC, mqtt.PUBREL, mqtt.PUBCOMP):
        yield mqtt.packet(kind, number + (b"\0" + none) * (version == 5))
    yield mqtt.packet(mqtt.PINGREQ)
    yield mqtt.packet(mqtt.DISCONNECT, (b"\4" + none) * (version == 5))
    if version == 5:
        yield mqtt.packet(mqtt.AUTH, b"\x19" + mqtt.properties(5, {"method": "PLAIN", "data": "x"}))


def subscribe(version, filters=FILTERS):
    head = struct.pack(">H", 1) + mqtt.properties(version, {"identifiers": 1})
    return mqtt.packet(mqtt.SUBSCRIBE, head + b"".join(mqtt.text(one) + b"\2" for one in filters))


def sessions():
    """Lists of whole packets."""
    yield [mqtt.connect_packet("scram", 5, method="SCRAM-SHA-256", data="n,,n=other,r=nonce")]
    for version in (3, 4, 5):
        will = mqtt.will("a/will", retain=True, delay=1, **PROPERTIES)
        yield [connect(version, will=will, aliases=2, receive_maximum=2, **mqtt.STORED)]
        yield [connect(version), subscribe(version)]
        for packet in packets(version):
            yield [connect(version, **mqtt.STORED), subscribe(version), packet]


def websocket(session):
    """The session's bytes, in binary frames with a mask of zeros."""
    assert all(len(one) < 126 for one in session)
    return UPGRADE + b"".join(bytes([0x82, 0x80 | len(one)]) + bytes(4) + one for one in session)
