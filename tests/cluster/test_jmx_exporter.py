#!/usr/bin/env python3
"""The port of Prometheus's JMX exporter: how it is found, its rules, its values, its security."""

import base64
import json
import os
import random
import re
import socket
import subprocess
import sys
import urllib.request
from contextlib import closing, suppress
from pathlib import Path

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
import debian_packages
import toolchains
from client import Client, batch, wait_for
from cluster import Cluster
from commands import run_ottla
from kafka_peer import KafkaBroker
from leash import on_leash
from metrics import KEY, LABEL, Scrape, get, promtool
from ottla import Broker, free_port
from sasl import password_of, plain_users

SETTING = "ottla.jmx.exporter"
TRAFFIC = "kafka_server_BrokerTopicMetrics_Count"
RULES = r"""
lowercaseOutputName: true
lowercaseOutputLabelNames: true
whitelistObjectNames: ["kafka.server:*", "kafka.log:name=Log*,type=Log,*", "kafka.network:*"]
blacklistObjectNames: ["kafka.server:type=ReplicaManager,name=LeaderCount"]
rules:
- pattern: 'BrokerTopicMetrics, name=(?<what>\w+)PerSec, topic=(.+)><>Count'
  name: traffic_${what}
  type: COUNTER
  labels: {Topic: "$2", fixed: 'a"b'}
- pattern: 'name=TotalTimeMs, request=(Produce)><>(\d+)thPercentile'
  name: latency
  labels: {request: $1, quantile: 0.$2}
- pattern: 'raft-metrics><>current-state: (\w+)'
  name: state_info
  value: 1
  labels: {state: $1}
- pattern: 'name=BrokerState><>Value'
  name: half state
  valueFactor: 0.5
- pattern: 'type=(Log|ReplicaManager),.*<>(value|one_minute_rate)'
  attrNameSnakeCase: true
"""


def with_agent(rules="", jar="/x/agent.jar", variable="KAFKA_OPTS", kind=Broker):
    """A broker that is not started yet, and the agent's port."""
    broker, port = kind(), free_port()
    path = Path(broker.own_dir, "rules.yml")
    if rules is not None:
        path.write_text(rules)
    broker.env[variable] = f"-Dx=y -javaagent:{jar}=127.0.0.1:{port}:{path}"
    return broker, port


def use(broker):
    with Client(broker.port) as client:
        client.create_topic("t.a", 1)
        client.wait_leader("t.a", 0)  # Kafka responds before it leads the partition
        client.produce("t.a", 0, batch([b"x"] * 3))
        client.fetch("t.a", 0, 0)


def is_closed(port):
    with suppress(ConnectionRefusedError):
        return not get(port, "/")
    return True


def test_the_rules_name_the_series():
    for jar, counter, state in (("a-0.20.0.jar", "", "_info"), ("a-1.0.1.jar", "_total", "")):
        broker, port = with_agent(RULES, jar)
        with broker:
            use(broker)
            for scrape in (Scrape(port), Scrape(port)):
                assert scrape.select("traffic_messagesin" + counter) == [
                    ({"topic": "t.a", "fixed": 'a"b'}, 3)
                ]
                assert scrape.total("latency", quantile="0.99") > 0
                assert scrape.select("state" + state) == [({"state": "leader"}, 1)]
                assert scrape.total("half_state") == 1.5
                assert scrape.total("kafka_log_log_value", name="LogEndOffset", partition=0) == 3
                assert scrape.total("kafka_server_replicamanager_value", name="PartitionCount") == 1
                assert scrape.total("jmx_scrape_error") == 0
                assert not re.search('LeaderCount|"Size"|jvm_|java_lang', scrape.text)


def test_every_way_to_pass_the_agent_opens_its_port():
    for variable in ("EXTRA_ARGS", "KAFKA_JMX_OPTS", "JAVA_TOOL_OPTIONS"):
        broker, port = with_agent(None, variable=variable)
        broker.env |= {"KAFKA_OPTS": "-javaagent:jolokia.jar=port=1", "KAFKA_JMX_PORT": "9999"}
        with broker:
            for path in ("/", "/metrics?x", "/api/v1/topics", "/registry/subjects"):
                assert 'kafka_server_KafkaServer_Value{name="BrokerState"}' in get(port, path)[1]
            assert get(port, "/-/healthy")[0] == 200 and get(port, "/", "POST")[0] == 405
            for text in (
                "is missing",
                "names may differ",
                "jolokia.jar",
                "KAFKA_OTTLA_JMX_EXPORTER",
            ):
                assert text in broker.log(), text


def test_the_http_listeners_port_has_both_sets_of_series():
    broker, port = with_agent(
        r"rules: [{pattern: 'name=(\w+)Count><>', name: kafka_server_replicamanager_$1count}]"
        "\nlowercaseOutputName: true"
    )
    broker.overrides[KEY] = f"127.0.0.1:{port}"
    with broker:
        use(broker)
        scrape = Scrape(port)
        assert scrape.values("kafka_server_replicamanager_partitioncount") == [1]
        assert scrape.values("kafka_server_replicamanager_globaltopiccount") == [1]
        assert "t.a" in get(port, "/api/v1/topics")[1] and "jmx_scrape_error" in get(port, "/")[1]


def test_totals_count_replication_and_outlive_topics():
    cluster = Cluster(3)
    ports = {node: free_port() for node in cluster}
    for node, port in ports.items():
        cluster[node].overrides[SETTING] = f"127.0.0.1:{port}"

    def total(name):
        found = Scrape(*ports.values()).select(TRAFFIC, name=name + "PerSec")
        return sum(value for labels, value in found if "topic" not in labels)

    def ottla(*words):
        run_ottla("rpk", "topic", *words, "--brokers", cluster[1].bootstrap, stdin="x" * 50000)

    with cluster:
        cluster.wait_brokers(3)
        ottla("create", "t", "-r3")
        ottla("produce", "t")
        wait_for("both followers", lambda: total("ReplicationBytesIn") > 100000)
        assert total("ReplicationBytesOut") > 100000
        scrape = Scrape(*ports.values())
        assert (
            scrape.total("kafka_controller_KafkaController_Value", name="ActiveControllerCount")
            == 1
        )
        counts = {
            scrape.total("kafka_network_RequestMetrics_Count", name=name, request="Produce")
            for name in (
                "RequestsPerSec",
                "TotalTimeMs",
                "LocalTimeMs",
                "RemoteTimeMs",
                "ResponseSendTimeMs",
            )
        }
        assert len(counts) == 1 and counts != {0}
        assert (
            scrape.total(
                "kafka_controller_ControllerStats_Count", name="LeaderElectionRateAndTimeMs"
            )
            >= 1
        )
        messages = total("MessagesIn")
        ottla("delete", "t")
        wait_for(
            "the deletion",
            lambda: 'topic="t"' not in "".join(get(port, "/")[1] for port in ports.values()),
        )
        assert total("MessagesIn") == messages > 0


def test_a_throttled_listener_and_the_machines_load_show():
    broker, port = with_agent()
    outside = free_port()
    broker.overrides |= {
        "max.connection.creation.rate": 1,
        "listeners": f"PLAINTEXT://{broker.bootstrap},OUTSIDE://127.0.0.1:{outside}",
        "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,OUTSIDE:PLAINTEXT",
    }

    def is_blocked():
        for _ in range(5):
            socket.create_connection(("127.0.0.1", outside)).close()
        return Scrape(port).total("kafka_network_Acceptor_Count", listener="OUTSIDE") > 0

    with broker:
        first = Scrape(port)
        assert 0 < first.total("java_lang_OperatingSystem_SystemCpuLoad") <= 1
        wait_for("a blocked acceptor", is_blocked)


def test_errors_are_counted_by_request_and_code():
    broker, port = with_agent()
    with broker, Client(broker.port) as client:
        use(broker)
        client.fetch("t.a", 0, 99)
        keys = {"name": "ErrorsPerSec", "request": "Fetch", "error": "OFFSET_OUT_OF_RANGE"}
        assert Scrape(port).total("kafka_network_RequestMetrics_Count", **keys) == 1


def test_a_faulty_file_stops_the_start_only_if_the_setting_names_it():
    for rules, cause in (
        ("rules: [", "invalid YAML"),
        ("rules: " + "[" * 1000000, "32 levels"),
        ("rules: [" + "".join(f"&a{n} 1," for n in range(90000)) + "]", "1000 anchors"),
        ("rules: [" + "{}," * 1001 + "]", "1000 rules"),
        ("httpServer: {authentication: {basic: {}}}", "asks for a login"),
    ):
        broker, port = with_agent(rules)
        with broker:
            assert is_closed(port) and cause in broker.log()
            with closing(Broker({SETTING: broker.env["KAFKA_OPTS"].split("=")[-1]})) as strict:
                done = subprocess.run(strict.command(), capture_output=True, text=True, timeout=60)
                assert done.returncode == 1 and cause in done.stderr
    broker, port = with_agent()
    broker.overrides[SETTING] = "none"
    with broker:
        assert is_closed(port)


def test_the_port_has_the_login_of_the_http_listener():
    broker, port = with_agent("httpServer: {authentication: {basic: {}}}")
    broker.overrides |= {
        "ottla.http.listener.name": "SASL_PLAINTEXT",
        "sasl.enabled.mechanisms": "PLAIN",
        "listener.name.sasl_plaintext.plain.sasl.jaas.config": plain_users("alice"),
    }
    login = {
        "Authorization": b"Basic " + base64.b64encode(f"alice:{password_of('alice')}".encode())
    }
    with broker:
        use(broker)
        assert get(port, "/metrics")[0] == get(port, "/health/live")[0] == 401
        with urllib.request.urlopen(
            urllib.request.Request(f"http://127.0.0.1:{port}", None, login)
        ) as response:
            assert TRAFFIC in response.read().decode()


def random_scrapes():
    source = random.Random(1)
    pieces = [
        "$1",
        "$2",
        "$1",
        "a",
        "9",
        "é",
        '"',
        "\n",
        "\\\\",
        " ",
        "_",
        ":",
        "_total",
        "$7",
        "{",
    ]
    keys = ["Log", "Request", "Topic", "raft", "Replica", "socket", "java", "Group", "("]

    def text():
        return "".join(source.choices(pieces, k=source.randrange(4)))

    for _ in range(4):
        rules = [
            {
                "pattern": key + r"(.*)<>(.*)",
                "name": text(),
                "help": text(),
                "type": source.choice(["GAUGE", "COUNTER", "x"]),
                "labels": {text(): text() for _ in range(3)},
            }
            for key in source.choices(keys, k=20)
        ]
        broker, port = with_agent(json.dumps({"rules": rules}), source.choice(["a", "a-1.0"]))
        with broker:
            use(broker)
            yield from (Scrape(port), Scrape(port))


def test_any_rules_give_distinct_series_in_whole_families():
    for scrape in random_scrapes():
        families = re.findall(r"^# TYPE (\S+)", scrape.text, re.M)
        assert len(scrape.samples) > 20
        assert families == list(dict.fromkeys(name for name, _, _ in scrape.samples))


@cases.tag("slow")
def test_prometheus_stores_the_series():
    for scrape in random_scrapes():
        done = subprocess.run(
            [promtool(), "check", "metrics"], input=scrape.text, text=True, capture_output=True
        )
        assert done.returncode in (0, 3), done.stderr  # 3: only the style of names
    broker, port = with_agent(RULES)
    web, config = free_port(), Path(broker.own_dir, "prometheus.yml")
    job = {
        "job_name": "kafka",
        "scrape_interval": "1s",
        "static_configs": [{"targets": [f"127.0.0.1:{port}"]}],
    }
    config.write_text(json.dumps({"scrape_configs": [job]}))
    program = debian_packages.program("usr/bin/prometheus", "prometheus")
    flags = [
        f"--config.file={config}",
        f"--web.listen-address=127.0.0.1:{web}",
        f"--storage.tsdb.path={broker.own_dir}/tsdb",
    ]
    query = "/api/v1/query?query=sum(traffic_messagesin)*sum(up)"
    with broker, subprocess.Popen([program, *flags], preexec_fn=on_leash()) as prometheus:
        try:
            use(broker)
            wait_for(
                "the series", lambda: not is_closed(web) and ',"3"]' in get(web, query)[1], 90, 0.2
            )
        finally:
            prometheus.kill()


def real_agent(version):
    with toolchains.cached("jmx-exporter-" + version, []) as (folder, new):
        if new:
            artifact = "io.prometheus.jmx:jmx_prometheus_javaagent:" + version
            toolchains.run(
                [
                    "mvn",
                    "-q",
                    "-B",
                    "dependency:copy",
                    "-Dartifact=" + artifact,
                    "-DoutputDirectory=" + folder,
                ]
            )
    return os.path.join(folder, f"jmx_prometheus_javaagent-{version}.jar")


@cases.tag("slow", "jvm")
def test_the_real_agent_on_kafka_has_the_same_series():
    def series(jar, kind):
        broker, port = with_agent(RULES, jar, "JAVA_TOOL_OPTIONS", kind)
        with broker:
            use(broker)
            lines = re.findall(
                r"^(?!process_|jmx_|ottla_)(\w+)(.*)", get(port, "/metrics")[1], re.M
            )
        return {(name, *sorted(re.findall(LABEL, rest))) for name, rest in lines}

    for jar in map(real_agent, ("0.20.0", "1.0.1")):
        own, real = series(jar, Broker), series(jar, KafkaBroker)
        assert len(own) > 20 and own <= real, own - real


if __name__ == "__main__":
    cases.main("cluster", globals())
