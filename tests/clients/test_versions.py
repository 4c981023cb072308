#!/usr/bin/env python3
"""A current client sends the same request versions whether or not legacy versions are served."""

import functools
import os
import struct
import subprocess
import sys
from collections import defaultdict

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path[:0] = [os.path.join(HERE, "..", "lib"), HERE]

import cases  # noqa: E402
import ottla  # noqa: E402
import run  # noqa: E402
import toolchains  # noqa: E402
from leash import on_leash  # noqa: E402
from relay import Relay  # noqa: E402

TAGS = {
    "aiokafka": "slow",
    "java": "slow",
    "kafka_python": "slow",
    "platformatic": "slow",
    "sarama": "slow",
    "*_go": "go",
    "kafkajs": "node",
}

CLIENTS = (
    *("kcat", "confluent-kafka", "aiokafka", "kafka-python", "franz-go", "kafka-go", "sarama"),
    *("kafkajs", "platformatic", "java"),
)
PRODUCE, FETCH, OFFSET_COMMIT, OFFSET_FETCH = 0, 1, 8, 9


class RequestRelay(Relay):
    """Keeps the streams towards the broker."""

    def __init__(self):
        super().__init__()
        self.requests = []

    def copy(self, source, sink):
        if source.getsockname()[1] != self.port:
            super().copy(source, sink)
            return
        stream = bytearray()
        self.requests.append(stream)
        try:
            while data := source.recv(65536):
                stream += data
                sink.sendall(data)
        except OSError:
            return

    def versions(self):
        found = defaultdict(set)
        for stream in map(bytes, self.requests):
            at = 0
            while at + 8 <= len(stream):
                size, key, version = struct.unpack_from(">ihh", stream, at)
                found[key].add(version)
                at += 4 + size
        return found


def versions_sent(command, is_enabled):
    with RequestRelay() as relay:
        address = f"127.0.0.1:{relay.port}"
        settings = {
            "advertised.listeners": "PLAINTEXT://" + address,
            "ottla.legacy.versions.enable": is_enabled,
        }
        with ottla.Broker({**run.SETTINGS, **settings}) as broker:
            relay.target_port = broker.port
            subprocess.run(
                [*command, address, "committed_write", "t"],
                env={**os.environ, "PYTHONPATH": os.path.join(HERE, "..", "lib")},
                check=True,
                timeout=120,
                preexec_fn=on_leash(),
            )
        return relay.versions()


def compare(client):
    """Requests that depend on timing, such as Heartbeat, may be missing from either run."""
    if ottla.REFERENCE:
        raise cases.Skip("Kafka has no such setting")
    try:
        command = run.CLIENTS[client][0]()
    except toolchains.Unavailable as why:
        raise cases.Skip(why) from why
    on, off = (versions_sent(command, value) for value in ("true", "false"))
    common = on.keys() & off.keys()
    assert common >= {PRODUCE, FETCH, OFFSET_COMMIT, OFFSET_FETCH}, (on, off)
    assert {key: max(on[key]) for key in common} == {key: max(off[key]) for key in common}
    assert all(on[key] == off[key] for key in (PRODUCE, FETCH, OFFSET_COMMIT, OFFSET_FETCH))


if __name__ == "__main__":
    tests = {"test_" + name.replace("-", "_"): functools.partial(compare, name) for name in CLIENTS}
    cases.main("clients", tests)
