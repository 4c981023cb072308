#!/usr/bin/env python3
"""Conversion of magic 0 and 1 takes bounded memory, and other clients are served meanwhile."""

import gzip
import os
import struct
import sys
import zlib
from contextlib import ExitStack

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
import wire
from client import Client, produce_one, wait_for
from hostile import MIB, Watched
from message_sets import GZIP, Message, encode, fetch, fetch_fields, message_set

TOO_LARGE = 10


def bomb(mebibytes):
    """A wrapper with one message of zeros, as many gzip members, and a small message behind it."""
    start = struct.pack(">bbii", 0, 0, -1, mebibytes * MIB)
    crc = zlib.crc32(start)
    for _ in range(mebibytes):
        crc = zlib.crc32(bytes(MIB), crc)
    head = struct.pack(">qiI", 0, 4 + len(start) + mebibytes * MIB, crc) + start
    last = gzip.compress(encode(0, Message(1, None, b"small")))
    value = gzip.compress(head) + gzip.compress(bytes(MIB)) * mebibytes + last
    return encode(0, Message(1, None, value), GZIP)


@cases.tag("slow")
def test_a_message_that_expands_to_200_mib():
    with Watched(memory_mib=100) as watched, Client(watched.port, 120) as client:
        client.create_topic("plain", compression_type="uncompressed")
        assert produce_one(client, 0, "plain", bomb(200))["errorCode"] == TOO_LARGE
        client.create_topic("t")
        rounds = watched.bystander.rounds
        assert produce_one(client, 0, "t", bomb(200))["errorCode"] == TOO_LARGE
        assert watched.bystander.rounds > rounds + 1


@cases.tag("slow")
def test_a_stored_record_that_expands_to_200_mib():
    unchecked = {"ottla.validate.compressed.records": "false"}
    with Watched(unchecked, memory_mib=100) as watched, Client(watched.port, 120) as client:
        client.create_topic("t")
        assert client.produce("t", 0, wire.batch([bytes(200 * MIB), b"small"], codec=1))[0] == 0
        assert fetch(client, 3, "t", 0)["errorCode"] == TOO_LARGE
        assert [one.value for one in fetch(client, 3, "t", 1)["messages"]] == [b"small"]


def test_consumers_that_do_not_read_their_responses():
    with Watched(memory_mib=150) as watched, Client(watched.port) as client:
        client.create_topic("t")
        for _ in range(6):
            records = message_set(1, [Message(0, None, bytes(10000))] * 90)
            assert produce_one(client, 2, "t", records)["errorCode"] == 0
        with ExitStack() as stack:
            for _ in range(100):  # 1.6 GB of responses without a limit
                idle = stack.enter_context(Client(watched.port))
                for _ in range(4):
                    idle.send("Fetch", 3, **fetch_fields("t", [0], 8 * MIB))
            assert fetch(client, 3, "t", 0)["errorCode"] == 0
        wait_for(
            "a full response", lambda: len(fetch(client, 3, "t", 0, 8 * MIB)["messages"]) > 400
        )


def test_clients_leave_and_the_broker_stops_during_conversions():
    with Watched() as watched, Client(watched.port, 120) as client:
        client.create_topic("t", max_message_bytes=41 * MIB)
        assert produce_one(client, 0, "t", bomb(40))["errorCode"] == 0
        for _ in range(20):
            with Client(watched.port) as leaving:
                leaving.send("Fetch", 0, **fetch_fields("t", [0]))
        assert len(fetch(client, 0, "t", 0)["messages"]) >= 1
        staying = Client(watched.port)
        for _ in range(20):
            staying.send("Fetch", 0, **fetch_fields("t", [0]))
    staying.close()


if __name__ == "__main__":
    cases.main("limits", globals())
