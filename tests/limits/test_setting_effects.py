#!/usr/bin/env python3
"""No setting is ignored in silence: each has its effect, stops the start, or is in the log."""

import csv
import os
import socket
import struct
import sys
import tempfile
import time
from contextlib import closing
from datetime import datetime
from pathlib import Path

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
import checkpoint_files
from certificates import Authority
from client import NONE, Client, wait_for
from cluster import Cluster
from disk_files import with_checksums
from ottla import TOP, Broker, answers, free_port

TOPIC, BROKER, GROUP, CLIENT_METRICS = 2, 4, 32, 16
COORDINATOR_NOT_AVAILABLE, INVALID_CONFIG, INVALID_REQUEST = 15, 40, 42
STOP_DEADLINE_S = 1.5
PROVIDERS = "org.apache.kafka.common.config.provider."

with open(os.path.join(TOP, "broker", "config", "keys.tsv")) as table:
    KEYS = list(csv.DictReader(table, delimiter="\t", quoting=csv.QUOTE_NONE))


def keys(scope, status):
    return [key for key in KEYS if (key["scope"], key["status"]) == (scope, status)]


def lines(broker, text):
    logged = broker.log().splitlines()
    return [line for line in logged if text.lower() in line.lower()]


def start_error(settings, **options):
    """The log of a broker that must exit with status 1."""
    with closing(Broker(settings, **options).spawn()) as broker:
        wait_for("an exit", lambda: not broker.alive() or lines(broker, "ready after"))
        assert broker.process.poll() == 1, (settings, broker.log_tail())
        return broker.log_tail()


def described(broker, *names):
    with Client(broker.port) as client:
        result = client.describe_configs(BROKER, "1", names)
    values = {row["name"]: row["value"] for row in result["configs"]}
    return [values[name] for name in names]


def alter(client, kind, name, key, value):
    return client.alter_configs(kind, name, {key: value})["errorCode"]


PROTECTION = {
    "alter.config.policy.class.name": "com.example.Policy",
    "client.quota.callback.class": "com.example.Quotas",
    "create.topic.policy.class.name": "com.example.Policy",
    "principal.builder.class": "com.example.Principals",
}


def test_rejected_keys_stop_the_start():
    prefixed = {"listener.name.plaintext.principal.builder.class": "com.example.Principals"}
    for key, value in {**PROTECTION, **prefixed}.items():
        assert f"{key}={value} is not supported" in start_error({key: value})
    assert set(PROTECTION) == {key["name"] for key in keys("broker", "rejected")}


def test_rejected_keys_may_be_empty_or_default():
    defaults = {key["name"]: key["default"] for key in keys("broker", "rejected")}
    with Broker({name: "" if value[0] == "(" else value for name, value in defaults.items()}):
        pass


def test_rejected_keys_cannot_be_altered():
    with Broker() as broker, Client(broker.port) as client:
        client.create_topic("t")
        for key, value in {**PROTECTION, "ssl.client.auth": "required"}.items():
            for name in ("", "1"):
                assert alter(client, BROKER, name, key, value) == INVALID_REQUEST, key
        assert alter(client, TOPIC, "t", "remote.storage.enable", "true") == INVALID_CONFIG
        assert alter(client, CLIENT_METRICS, "m", "interval.ms", "1000") == INVALID_REQUEST


def test_an_ignored_group_key_is_logged():
    with Broker() as broker, Client(broker.port) as client:
        assert alter(client, GROUP, "g", "consumer.session.timeout.ms", "50000") == 0
        assert alter(client, GROUP, "g", "streams.num.warmup.replicas", "1") == 0
        broker.stop()
        (line,) = lines(broker, "ignored key of group g")
        assert line.strip().endswith("streams.num.warmup.replicas"), line


def test_one_line_lists_the_ignored_keys():
    settings = {"num.io.threads": 9, "metadata.log.dir": "/m", "sasl.kerberos.kinit.cmd": "hunter2"}
    env = {"KAFKA_HEAP_OPTS": "-Xmx1G", "KAFKA_CREATE_TOPICS": "a:1:1", "KAFKA_NUM_PARTITONS": "3"}
    with Broker({**settings, "num.partitions": 2}, env=env) as broker:
        (line,) = lines(broker, "ignored keys")
        assert set(line.split(": ")[-1].split(", ")) == {*settings, "heap.opts"}, line
        assert lines(broker, "create.topics is ignored") and not lines(broker, "hunter2")
        assert "num.partitons" in lines(broker, "unknown keys")[0]
    with Broker({"num.partitions": 2}) as broker:
        assert not lines(broker, "ignored")


def test_security_keys_without_a_secured_listener_are_named():
    jaas = "listener.name.plaintext.plain.sasl.jaas.config"
    with Broker({jaas: "hunter2", "ssl.client.auth": "required"}) as broker:
        assert lines(broker, "no listener uses sasl")[0].endswith(": " + jaas)
        assert lines(broker, "no listener uses tls")[0].endswith(": ssl.client.auth")
        assert not lines(broker, "hunter2")


def test_a_long_list_of_ignored_keys_loses_none():
    settings = {key["name"]: key["default"] for key in keys("broker", "ignored")}
    settings = {name: value for name, value in settings.items() if value[0] != "("}
    with Broker(settings) as broker:
        logged = [line.split(": ")[-1] for line in lines(broker, "ignored keys")]
        assert ", ".join(logged).split(", ") == list(settings)


def test_ignored_dynamic_and_topic_keys_are_logged():
    with Broker() as broker, Client(broker.port) as client:
        client.create_topic("t", 2, preallocate="true", retention_ms=5)
        assert alter(client, BROKER, "", "num.io.threads", "9") == NONE
        assert alter(client, BROKER, "", "log.retention.ms", "9") == NONE
        assert alter(client, TOPIC, "t", "retention.ms", "9") == NONE
        logged = [line.split(": ")[-1] for line in lines(broker, "ignored")]
        assert logged == ["preallocate", "num.io.threads"], logged


def test_dynamic_settings_are_described_after_a_restart():
    for entity in ("", "1"):
        with Broker() as broker:
            with Client(broker.port) as client:
                assert alter(client, BROKER, entity, "message.max.bytes", "2000000") == NONE
            broker.restart()
            assert described(broker, "message.max.bytes") == ["2000000"], entity


def test_a_broker_without_topics_writes_its_checkpoint_once():
    with Broker() as broker:
        checkpoint = Path(broker.data_dir, "groups", "0", "checkpoint")
        written = wait_for("a checkpoint", lambda: checkpoint.exists() and checkpoint.stat())
        time.sleep(0.6)  # the property is that nothing happens for several ticks
        assert checkpoint.stat().st_mtime_ns == written.st_mtime_ns


def test_config_providers_are_resolved():
    with tempfile.TemporaryDirectory() as folder:
        Path(folder, "rack").write_text("zone-a\n")
        Path(folder, "more.properties").write_text("count=7\n")
        settings = {
            "config.providers": "env,file,secrets",
            "config.providers.secrets.class": PROVIDERS + "DirectoryConfigProvider",
            "broker.rack": f"${{secrets:{folder}:rack}}",
            "num.partitions": f"${{file:{folder}/more.properties:count}}",
            "log.dirs": "${env:VOLUME}/data",
        }
        with Broker(settings, env={"VOLUME": folder}) as broker:
            assert described(broker, "broker.rack", "num.partitions") == ["zone-a", "7"]
            assert Path(folder, "data", "meta.properties").exists()
            assert not lines(broker, "unknown keys")
        assert "log.dirs: cannot resolve ${env:VOLUME}" in start_error(settings)


def test_data_in_a_directory_named_like_a_reference_is_not_abandoned():
    with tempfile.TemporaryDirectory() as folder:
        with Broker(data_dir=folder + "/data"):
            pass
        os.rename(folder + "/data", folder + "/${env:NAME}")
        log = start_error({"log.dirs": folder + "/${env:NAME}"}, env={"NAME": "data"})
        assert "holds data" in log and not os.path.exists(folder + "/data"), log


def test_properties_files_in_other_encodings():
    text = "log.retention.hours=-1\r\nbroker.rack=Zürich\r\n"
    for encoding in ("utf-8-sig", "utf-16", "utf-16-be", "latin-1"):
        with tempfile.NamedTemporaryFile() as file:
            mark = "\ufeff" if encoding == "utf-16-be" else ""
            Path(file.name).write_bytes((mark + text).encode(encoding))
            with Broker(properties_file=file.name) as broker:
                found = described(broker, "log.retention.hours", "broker.rack")
                assert found == ["-1", "Zürich"], (encoding, found)


def test_the_lines_of_a_pasted_private_key_stay_out_of_the_log():
    with tempfile.TemporaryDirectory() as folder:
        key = Path(Authority(folder).issue("broker").key).read_text()
        secrets = [line.rstrip("=") for line in key.splitlines() if not line.startswith("-")]
        Path(folder, "file").write_text(f"listners=a\nssl.keystore.key={key}Other.Key=b\n")
        with Broker(properties_file=folder + "/file") as broker:
            assert not [line for line in secrets if line in broker.log()], broker.log()
            assert lines(broker, "end each line but the last with a backslash")
            (line,) = lines(broker, "unknown keys")
            assert "listners" in line and "Other.Key" in line, line


def test_controller_only_settings():
    port = free_port()
    settings = {
        "process.roles": "controller",
        "listeners": f"CONTROLLER://127.0.0.1:{port}",
        "advertised.listeners": "PLAINTEXT://localhost:9092",
        "inter.broker.listener.name": "PLAINTEXT",
    }
    with Broker({**settings, "controller.quorum.voters": f"1@127.0.0.1:{port}"}, port=port):
        pass
    unformatted = {**settings, "controller.quorum.bootstrap.servers": f"127.0.0.1:{port}"}
    assert "ottla format --standalone" in start_error(unformatted)
    assert "controller.quorum.voters" in start_error(settings)


def test_nodes_that_no_peer_could_reach_do_not_start():
    cluster = Cluster(3)
    settings = cluster[1].overrides
    cluster.close()
    without_controller = {**settings, "listeners": settings["listeners"].split(",")[0]}
    assert "controller.listener.names" in start_error(without_controller)
    assert "process.roles" in start_error({**settings, "node.id": 4, "process.roles": ""})
    assert "node.id" in start_error({**settings, "node.id": 2**31 - 1, "process.roles": "broker"})


def shard_count(broker):
    names = Path(f"/proc/{broker.pid}/task").glob("*/comm")
    return sum(name.read_text().startswith("shard-") for name in names)


def test_shard_count():
    cpu = min(os.sched_getaffinity(0))
    with Broker({"ottla.shards": 0}, prefix=["taskset", "--cpu-list", str(cpu)]) as broker:
        wait_for("one shard", lambda: shard_count(broker) == 1, 5)
    with Broker({"ottla.shards": 200}) as broker:
        wait_for("64 shards", lambda: shard_count(broker) == 64, 5)
        assert " WARN " in lines(broker, "ottla.shards=200")[0]


def test_localhost_and_wildcards_accept_ipv4_and_ipv6():
    port = free_port()
    try:
        socket.create_server(("::1", port), family=socket.AF_INET6).close()
    except OSError as why:
        raise cases.Skip("no IPv6 loopback") from why
    for host in ("localhost", "", "0.0.0.0", "[::]"):
        with Broker({"listeners": f"PLAINTEXT://{host}:{port}"}, port=port):
            assert answers(port, 10, "::1"), host
    with Broker({"listeners": f"PLAINTEXT://127.0.0.1:{port}"}, port=port):
        assert "in use" in start_error({"listeners": f"PLAINTEXT://localhost:{port}"})


def test_a_broker_without_topics_does_not_wait_for_the_stop_deadline():
    def stop_seconds():
        with Broker() as broker:
            broker.stop()
            texts = ("Shutting down", "Shutdown complete")
            begin, end = (lines(broker, text)[0].split()[0] for text in texts)
            return (datetime.fromisoformat(end) - datetime.fromisoformat(begin)).total_seconds()

    assert min(stop_seconds() for _ in range(3)) < STOP_DEADLINE_S - 0.1


def test_the_process_keeps_its_name_when_it_restarts_itself():
    """The only voter restarts itself when the first other broker joins."""
    cluster = Cluster(2, voters=1)
    with closing(cluster):
        name = Path(f"/proc/{cluster.start(1).pid}/comm")
        before = name.read_text()
        cluster.start(2)
        wait_for("the restart", lambda: len(lines(cluster[1], "ready after")) == 2)
        assert name.read_text() == before


def rewrite_first_batch(path, old, new):
    data = bytearray(path.read_bytes())
    end = 12 + struct.unpack_from(">i", data, 8)[0]
    at = data.index(old, 61, end)
    data[at : at + len(old)] = new
    path.write_bytes(with_checksums(data[:end]) + data[end:])
    checkpoint_files.forget_checksums(path.parents[1])


def test_an_offset_of_a_newer_version_is_reported_and_kept():
    def committed():
        with Client(broker.port) as client:
            return client.committed("g", [("t", 0)])["t", 0]

    known, newer = (struct.pack(">hq", version, 12345) for version in (4, 99))
    with Broker({"offsets.topic.num.partitions": 1}) as broker:
        with Client(broker.port) as client:
            client.create_topic("t")
            client.wait_coordinator("g")
            client.wait_commit("g", {("t", 0): 12345})
        broker.stop()
        (segment,) = Path(broker.data_dir, "__consumer_offsets-0").glob("*.log")
        rewrite_first_batch(segment, known, newer)
        broker.start()
        wait_for("an error", lambda: committed()[1] == COORDINATOR_NOT_AVAILABLE, 10)
        assert "value version 99" in lines(broker, " ERROR ")[0]
        with Client(broker.port) as client:
            assert client.commit("g", {("t", 0): 1})["t", 0] == COORDINATOR_NOT_AVAILABLE
        broker.stop()
        rewrite_first_batch(segment, newer, known)
        broker.start()
        wait_for("the offset", lambda: committed() == (12345, NONE))


def test_a_coordinator_record_of_an_unknown_type_is_reported_and_kept():
    settings = {"offsets.topic.num.partitions": 1, "offsets.topic.segment.bytes": 1000}
    with Broker(settings) as broker:
        with Client(broker.port) as client:
            client.create_topic("t")
            client.wait_coordinator("g")
            client.wait_commit("g", {("t", 0): 1})
        broker.stop()
        (segment,) = Path(broker.data_dir, "__consumer_offsets-0").glob("*.log")
        rewrite_first_batch(segment, b"\0\1\0\1g", b"\0\x63\0\1g")
        broker.start()
        with Client(broker.port) as client:
            client.wait_commit("g", {("t", 0): 2})
            for offset in range(100):  # enough to truncate the log several times
                assert client.commit("g", {("t", 0): offset})["t", 0] == NONE
            assert client.list_offset("__consumer_offsets", 0, -2)[2] == 0
        assert len(lines(broker, "unknown type 99")) == 1


if __name__ == "__main__":
    cases.main("limits", globals())
