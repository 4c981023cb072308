#!/usr/bin/env python3
"""A proxy keeps the connections of Ottla's own clients open, and passes nothing on them.

Each wait must end by a timeout of its own. test_tiers_s3.py has a store that hangs, and
tests/chaos/test_full_links.py has the links between nodes.
"""

import contextlib
import os
import subprocess
import sys
import tempfile
from pathlib import Path

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
from client import Client, batch, read_batches, wait_equal
from leash import on_leash
from mirroring import SMALL, ottla
from ottla import BINARY, Broker
from relay import Relay

TAGS = {"*": "ci"}
TIMEOUT = "request.timeout.ms=1000"


@contextlib.contextmanager
def behind_a_proxy():
    """The proxy, and a client that does not pass it."""
    with Relay() as relay:
        relay.bootstrap = f"127.0.0.1:{relay.port}"
        with Broker(SMALL | {"advertised.listeners": f"PLAINTEXT://{relay.bootstrap}"}) as broker:
            relay.target_port = broker.port
            with Client(broker.port) as client:
                client.create_topic("t")
                yield relay, client


@contextlib.contextmanager
def running(relay, *words, **streams):
    command = [BINARY, *words, "-b", relay.bootstrap, "-X", TIMEOUT]
    with subprocess.Popen(command, preexec_fn=on_leash(), bufsize=0, **streams) as process:
        try:
            yield process
        finally:
            process.kill()


def values_of(client):
    records = client.fetch_to_end("t", 0)["records"] or b""
    return [value for one in read_batches(records) for value in one.values]


def pass_two_records(relay, write, read):
    write(b"before")
    wait_equal("the first record", read, [b"before"])
    relay.swallow()
    write(b"after")
    wait_equal("the second record", read, [b"before", b"after"])


def consume(*words):
    with (
        behind_a_proxy() as (relay, client),
        tempfile.NamedTemporaryFile() as out,
        running(relay, "consume", "t", *words, stdout=out),
    ):
        pass_two_records(
            relay,
            lambda value: client.produce("t", 0, batch([value])),
            lambda: list(dict.fromkeys(Path(out.name).read_bytes().split())),
        )


def test_a_consumer_goes_on():
    consume()


def test_a_member_of_a_group_goes_on():
    consume("--group", "g")


def test_a_producer_goes_on():
    with (
        behind_a_proxy() as (relay, client),
        running(relay, "produce", "t", stdin=subprocess.PIPE) as producer,
    ):
        pass_two_records(
            relay, lambda value: producer.stdin.write(value + b"\n"), lambda: values_of(client)
        )
        producer.stdin.close()
        assert producer.wait(60) == 0


def test_a_mirror_goes_on():
    with (
        behind_a_proxy() as (relay, source),
        Broker(SMALL, name="target") as target,
        Client(target.port) as client,
        tempfile.NamedTemporaryFile("w", buffering=1) as settings,
    ):
        settings.write(TIMEOUT + "\n")
        words = ("--from", relay.bootstrap, "--command-config", settings.name)
        ottla(target, "mirror", "create", "m", *words)
        client.wait_leader("t", 0)
        pass_two_records(
            relay, lambda value: source.produce("t", 0, batch([value])), lambda: values_of(client)
        )


if __name__ == "__main__":
    cases.main("cluster", globals())
