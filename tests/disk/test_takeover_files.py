#!/usr/bin/env python3
"""The takeover of generated Kafka files. tests/apps/ takes over those of real releases."""

import os
import random
import socket
import sys
import time
from pathlib import Path

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
import kafka_files
import message_sets
import wire
from commands import run_ottla
from kcat import kcat
from log_dirs import SMALL
from mirroring import ottla
from ottla import Broker

ORDERS = [[b"order %d" % i for i in range(10)], [b"other"]]


def takeover(broker, action):
    run_ottla("takeover", action, *broker.command()[2:])


def check_orders(broker, partitions):
    lines = kcat(broker.bootstrap, "-C", "-t", "orders", "-e", "-f", "%p %o %s\n")
    assert sorted(lines) == sorted(
        f"{number} {offset} {value.decode()}"
        for number, values in enumerate(partitions)
        for offset, value in enumerate(values)
    ), lines


def test_kafkas_records_keep_their_offsets_and_outlive_the_originals():
    broker = Broker(SMALL)
    kafka_files.write(broker.data_dir, {"orders": ORDERS})
    with broker:
        check_orders(broker, ORDERS)
        kcat(broker.bootstrap, "-P", "-t", "orders", "-p", "1", lines=["new"])
        takeover(broker, "--finish")
        assert not os.path.exists(f"{broker.data_dir}/kafka.takeover")
        broker.restart()
        check_orders(broker, [ORDERS[0], [*ORDERS[1], b"new"]])


def test_an_undo_restores_the_files_of_a_crashed_kafka():
    broker = Broker(SMALL)
    kafka_files.write(broker.data_dir, {"orders": ORDERS}, is_clean=False)
    before = kafka_files.contents(broker.data_dir)
    with broker:
        check_orders(broker, ORDERS)
        kcat(broker.bootstrap, "-P", "-t", "orders", "-p", "0", lines=["new"])
        broker.stop()
        takeover(broker, "--undo")
        assert kafka_files.contents(broker.data_dir) == before


def rejection(broker, *words):
    """The output of a command that must fail and leave Kafka's files alone."""
    before = kafka_files.contents(broker.data_dir)
    done = run_ottla(*words, *broker.command()[2:], status=1)
    assert kafka_files.contents(broker.data_dir) == before, done
    return done.stdout + done.stderr


def test_a_start_that_would_fail_changes_no_file():
    broker = Broker(SMALL)
    kafka_files.write(broker.data_dir, {"orders": ORDERS})
    good = broker.overrides
    for key, value in (
        ("authorizer.class.name", "com.example.Authorizer"),
        ("ottla.http.listener", "no-port"),
        ("ottla.restore.backup", "name"),
    ):
        broker.overrides = good | {key: value}
        assert key in rejection(broker, "takeover", "--dry-run")
        assert key in rejection(broker, "server")
    broker.overrides = good
    with socket.create_server(("127.0.0.1", broker.port)):
        takeover(broker, "--dry-run")
        assert "Cannot bind" in rejection(broker, "server")
    with broker:
        check_orders(broker, ORDERS)


def test_a_dynamic_key_that_is_static_here_must_be_in_the_properties():
    broker = Broker(SMALL)
    dynamic = {"ssl.client.auth": "required", "listener.name.a.plain.sasl.jaas.config": "secret"}
    kafka_files.write(broker.data_dir, {"orders": ORDERS}, dynamic=dynamic)
    text = rejection(broker, "takeover", "--dry-run")
    assert all(key in text for key in dynamic) and "secret" not in text
    broker.overrides = broker.overrides | dynamic
    with broker:
        check_orders(broker, ORDERS)


def replace_log(broker, topic, content):
    Path(broker.data_dir, f"{topic}-0", f"{0:020}.log").write_bytes(content)


def test_the_default_retention_deletes_nothing_that_kafka_kept():
    for settings, is_kept in (({}, True), ({"log.retention.hours": 168}, False)):
        broker = Broker(SMALL | settings)
        kafka_files.write(broker.data_dir, {"old": [[b""]], "recent": [[b""]]})
        for topic, days in (("old", 30), ("recent", 6)):
            replace_log(broker, topic, wire.batch([b"v"], [int(time.time() - days * 86400) * 1000]))
        with broker:
            for topic, expected in (("old", is_kept), ("recent", False)):
                configs = ottla(broker, "kafka-configs", "--describe", "--topic", topic)
                assert ("retention.ms=-1" in configs) == expected, (topic, configs)


def test_old_messages_are_converted():
    now_ms = int(time.time()) * 1000
    stored, lines = message_sets.stored_log(random.Random(OPTIONS.seed), now_ms)
    end = stored[-1][0]
    log = b"".join(data for _, data in stored) + wire.batch([b"new"], [now_ms], base_offset=end)
    for torn in (b"", stored[0][1][:-1]):
        broker = Broker(SMALL)
        kafka_files.write(broker.data_dir, {"t": [[b""]]}, is_clean=not torn)
        replace_log(broker, "t", log + torn)
        before = kafka_files.contents(broker.data_dir)
        with broker:
            assert message_sets.read_lines(broker, "t") == [*lines, f"{end} {now_ms} NULL new"]
            broker.stop()
            takeover(broker, "--undo")
            assert kafka_files.contents(broker.data_dir) == before


OPTIONS = None
if __name__ == "__main__":
    cases.main("disk", globals())
