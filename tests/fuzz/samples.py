"""The valid traffic of each port: the seeds of fuzz_broker and fuzz_peer, and what the sweeps of
tests/limits/test_cut_requests.py change. broker_input.h has the form of a seed."""

from typing import NamedTuple

import http_samples
import kafka_samples
import mqtt_samples
import world
from kafka_samples import OPENINGS, encode, forwarded, is_for_peers

SEPARATOR, IS_RAW = b"\n--\n", 0x80
FRAMINGS = {
    **dict.fromkeys(("kafka", "sasl", "data", "controller"), world.sized),
    **dict.fromkeys(("http", "proxy", "registry"), http_samples.framed),
    "mqtt": mqtt_samples.framed,
    "websocket": bytes,
}


class Sample(NamedTuple):
    """One connection's messages, without their framing. The last one is the subject."""

    port: str
    messages: list


def of_broker():
    calls = [*kafka_samples.generic("a"), *kafka_samples.effective()]
    for name, version, values in calls:
        if not is_for_peers(name) or name in OPENINGS:
            yield Sample("kafka", [encode(name, version, values)])
    for call in {call[0]: call for call in calls if not is_for_peers(call[0])}.values():
        yield Sample("sasl", [*kafka_samples.login(), encode(*call)])
    yield from (
        Sample("sasl", one) for one in (kafka_samples.login(), *kafka_samples.other_logins())
    )
    yield from (Sample("kafka", one) for one in kafka_samples.sessions())
    for session in mqtt_samples.sessions():
        yield Sample("mqtt", list(map(mqtt_samples.unframed, session)))
    for version in (4, 5):
        session = [mqtt_samples.connect(version), mqtt_samples.subscribe(version)]
        yield Sample("websocket", [mqtt_samples.websocket(session)])
    yield from (Sample("http", one) for one in http_samples.api())
    yield from (Sample("proxy", one) for one in http_samples.proxy())
    yield from (Sample("registry", one) for one in http_samples.registry())


def of_peer():
    greeting, latest = world.greeting(), {}
    for name, version, values in kafka_samples.generic("shared"):
        latest[name] = version, world.body_of(name, version, values)
        message = encode(name, version, values)
        for port in world.PORTS["peer"] if is_for_peers(name) else ():
            yield Sample(port, [greeting] * (name not in OPENINGS) + [message])
    for name, version, values in kafka_samples.effective():
        if version == latest[name][0]:
            yield Sample("controller", [encode(name, version, values)])
    for name, (version, body) in latest.items():
        yield Sample("data", [greeting, forwarded(name, version, body)])
    yield from (Sample("data", [greeting, *one]) for one in kafka_samples.raft_sessions())


def seeds(name, samples):
    """All samples, and a few of each port as they are on the wire."""
    ports, counts = world.PORTS[name], dict.fromkeys(world.PORTS[name], 0)
    for port, messages in samples:
        yield bytes([ports.index(port)]) + SEPARATOR.join(messages)
        counts[port] += 1
        if counts[port] % 50 == 1:
            yield bytes([ports.index(port) | IS_RAW]) + b"".join(map(FRAMINGS[port], messages))


def broker_seeds():
    yield from seeds("broker", of_broker())
    yield bytes([world.PORTS["broker"].index("proxy") | IS_RAW]) + http_samples.chunked()


def peer_seeds():
    return seeds("peer", of_peer())
