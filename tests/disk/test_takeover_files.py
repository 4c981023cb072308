#!/usr/bin/env python3
"""The takeover of generated Kafka files. tests/apps/ takes over those of real releases."""

import os
import random
import socket
import sys
import time
from pathlib import Path

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import acls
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


def test_a_rule_that_would_not_be_enforced_stops_it():
    factory = {"listener.name.a.ssl.engine.factory.class": "com.example.Factory"}
    broker = Broker(SMALL)
    kafka_files.write(broker.data_dir, {"orders": ORDERS})
    for settings in (
        factory,
        {"ssl.engine.factory.class": "com.example.Factory"},
        {"security.providers": "com.example.Creator"},
        {"confluent.tier.enable": "true"},
    ):
        broker.overrides = SMALL | settings
        for words in (("takeover", "--dry-run"), ("server",)):
            assert all(key in rejection(broker, *words) for key in settings)
    broker.overrides = SMALL | {"opts": "-Dcom.sun.net.ssl.checkRevocation=true"}
    assert "revoked certificates" in rejection(broker, "takeover", "--dry-run")
    words = ["takeover", "--dry-run", "-o", f"log.dirs={broker.data_dir}"]
    assert "host.name" in run_ottla(*words, "-o", "host.name=127.0.0.1", status=1).stderr
    harmless = {
        "ssl.engine.factory.class": "org.apache.kafka.common.security.ssl.DefaultSslEngineFactory",
        "replica.fetch.max.bytes": 5,
        "plugin.key": 1,
    }
    output = run_ottla(*words, *(f"-o{key}={value}" for key, value in harmless.items())).stderr
    assert all(key in output for key in harmless), output
    broker.close()
    for dynamic in (factory, {"ssl.client.auth": "always"}, {"vendor.retention.days": "9"}):
        broker = Broker(SMALL | factory if dynamic is factory else SMALL)
        kafka_files.write(broker.data_dir, {"orders": ORDERS}, dynamic=dynamic)
        text = rejection(broker, "takeover", "--dry-run")
        assert all(f"The config {key} of broker 1" in text for key in dynamic), text
        broker.close()


def test_acls_need_an_authorizer_or_its_explicit_absence():
    broker = Broker(SMALL)
    rule = acls.acl("ann", acls.READ, acls.TOPIC, "orders")
    kafka_files.write(broker.data_dir, {"orders": ORDERS}, acls=[rule])
    assert "authorizer.class.name" in rejection(broker, "server")
    for settings in (acls.AUTHORIZER, {"authorizer.class.name": ""}):
        broker.overrides = SMALL | settings
        takeover(broker, "--dry-run")
    broker.close()


def test_unsigned_tokens_need_kafkas_login_module():
    broker = Broker(SMALL)
    kafka_files.write(broker.data_dir, {"orders": ORDERS})
    broker.overrides = SMALL | {
        "listeners": f"SASL_PLAINTEXT://{broker.bootstrap}",
        "sasl.enabled.mechanisms": "OAUTHBEARER",
    }
    assert "would accept no token" in rejection(broker, "takeover", "--dry-run")
    broker.overrides["listener.name.sasl_plaintext.oauthbearer.sasl.jaas.config"] = (
        "org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required "
        'unsecuredLoginStringClaim_sub="node";'
    )
    takeover(broker, "--dry-run")
    broker.close()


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
