#!/usr/bin/env python3
"""Stacks written for Redpanda (docs/reference/image.md): `redpanda start`, its files, and rpk."""

import os
import re
import sys
import tempfile
import urllib.request

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
from certificates import Authority
from client import wait_for
from image_nodes import WAIT_S, Stack, has_record, keep_record, one_cluster
from ottla import free_port
from pyyaml import yaml

HEALTHY = re.compile(r"^Healthy: +true$", re.MULTILINE)


def redpanda(stack, *flags, **env):
    node = stack.add(**env)
    node.words = ("redpanda", "start", f"--kafka-addr in://127.0.0.1:{node.port}", *flags)
    return node


def settings(*flags, **env):
    with Stack() as stack:
        out = stack.add().output("redpanda", "start", "--print-settings", *flags, **env)
        return dict(line.split("=", 1) for line in out.splitlines() if "=" in line)


def test_flags_become_settings():
    assert settings()["advertised.listeners"] == "KAFKA://127.0.0.1:9092"
    found = settings(
        "--smp 1\n--overprovisioned --check=false --node-id=3 --unknown x",
        "--kafka-addr=SASL_SSL://0.0.0.0:29092",
        "--kafka-addr",
        "out-side://0.0.0.0",
        "--advertise-kafka-addr out-side://localhost:1,SASL_SSL://redpanda:29092",
        "--set redpanda.auto_create_topics_enabled=false --set 'redpanda.log_segment_size=9999999'",
    )
    assert found["listeners"] == "SASL_SSL://0.0.0.0:29092,OUT_SIDE://0.0.0.0:9092"
    assert found["advertised.listeners"] == "SASL_SSL://redpanda:29092,OUT_SIDE://localhost:1"
    assert found["listener.security.protocol.map"] == "SASL_SSL:PLAINTEXT,OUT_SIDE:PLAINTEXT"
    assert (found["node.id"], found["auto.create.topics.enable"]) == ("3", "false")
    assert found["log.segment.bytes"] == "9999999"
    found = settings(REDPANDA_ADVERTISE_KAFKA_ADDRESS="r")
    assert found["advertised.listeners"] == "KAFKA://r:9092"
    assert settings("--seeds r-0 --advertise-rpc-addr r-2")["node.id"] == "2"
    with Stack() as stack:
        node = stack.add()
        code, _, log = node.run("redpanda", "start", "--print-settings", "--smp=1")
        assert code == 0 and re.search("Ignoring these settings.*--smp", log), log
        for flags, cause in (
            ("--seeds a", "needs --advertise-rpc-addr"),
            ("--seeds a:x --rpc-addr b", "the seed a:x must look like"),
            ("--set redpanda.enable_sasl=true -s a --rpc-addr b", "RP_BOOTSTRAP_USER"),
            ("--set redpanda.superusers=[a", "line 2: invalid YAML"),
            ("--kafka-addr a://b:1|mtls_identity", "mtls_identity"),
        ):
            code, _, log = node.run("redpanda", "start", "--print-settings", flags)
            assert code == 1 and cause in log, log
        for text, cause in (
            ("a: &a [*a, *a]\n", "no complete anchor"),
            ("redpanda: {enable_sasl: true}\nredpanda: {}\n", 'line 2: "redpanda" is given twice'),
            (f"a: &a [{'1,' * 200}]\nb: [{'*a,' * 200}]\n", "over 10000 values"),
        ):
            node.write("/etc/redpanda/redpanda.yaml", text)
            code, _, log = node.run("redpanda", "start", "--print-settings")
            assert code == 1 and cause in log, log


def test_merge_keys_and_later_documents_count():
    listener = "{<<: *local, name: a, port: 9092}"
    for text, key, value in (
        (
            f"x: &local {{address: 127.0.0.1, port: 1}}\nredpanda: {{kafka_api: [{listener}]}}\n",
            "listeners",
            "A://127.0.0.1:9092",
        ),
        (
            "x: &base {redpanda: {enable_sasl: true}}\n<<: *base\n",
            "sasl.enabled.mechanisms",
            "SCRAM",
        ),
        ("rpk: {}\n---\nredpanda: {enable_sasl: true}\n---\n", "sasl.enabled.mechanisms", "SCRAM"),
    ):
        with Stack() as stack:
            node = stack.add(RP_BOOTSTRAP_USER="admin:secret")
            node.write("/etc/redpanda/redpanda.yaml", text)
            assert f"\n{key}={value}" in node.output("redpanda", "start", "--print-settings")


def test_the_schema_registrys_ports_are_opened():
    key, flag = "ottla.schema.registry.listener", "--schema-registry-addr"
    assert settings(f"{flag} in://0.0.0.0,out://a:18081")[key] == "0.0.0.0:8081,a:18081"
    named = {"KAFKA_OTTLA_HTTP_LISTENER_NAME": "KAFKA"}
    assert not settings(f"{flag} in://a:1|http_basic", **named).get(key)


def test_values_may_be_quoted():
    flags = "--node-id {0}1{0} --advertise-rpc-addr={0}b:2{0} --kafka-addr {0}x://c:3,y://c:4{0}"
    plain = settings(flags.format(""), "--seeds a:1,b:2")
    assert plain["controller.quorum.bootstrap.servers"].startswith("a:1")
    for quote in "'\"":
        for found in (
            settings(flags.format(quote), f"--seeds {quote}a:1,b:2{quote}"),
            settings(flags.format(""), f"--seeds {quote}a:1{quote},{quote}b:2{quote}"),
            settings(flags.format(""), REDPANDA_SEEDS=f"{quote}a:1,b:2{quote}"),
        ):
            assert found | {"log.dirs": ""} == plain | {"log.dirs": ""}, found


def test_rpk_writes_the_nodes_file():
    with Stack() as stack:
        node, change = stack.add(), ("rpk", "redpanda", "config", "set")
        assert "Cannot write" in node.run(*change, "redpanda.rack", "a")[2]
        os.makedirs(node.root + "/etc/redpanda")
        odd = 'a: "b" #\u00e9'
        for words in (
            ("redpanda.kafka_api", "{name: in, address: 0.0.0.0, port: 1}", "--format", "json"),
            ("redpanda.kafka_api[1]", "{name: out, address: 0.0.0.0, port: 2}"),
            ("redpanda.kafka_api[0].port=3",),
            ("redpanda.log_retention_ms", "--", "-1"),
            ("redpanda.rack", f"'{odd}'"),
        ):
            node.output(*change, *words)
        for words in (("a",), ("a", "b", "c"), ("a..b", "1"), ("a[1]", "1"), ("a", "["), ("--x",)):
            assert node.run(*change, *words)[0] == 1, words
        with open(node.root + "/etc/redpanda/redpanda.yaml", encoding="utf-8") as file:
            written = yaml.safe_load(file)["redpanda"]
        assert (written["rack"], written["kafka_api"][1]["port"]) == (odd, 2)
        found = node.output("redpanda", "start", "--print-settings").splitlines()
        assert {"listeners=IN://0.0.0.0:3,OUT://0.0.0.0:2", "log.retention.ms=-1"} <= set(found)
        assert "ottla.schema.registry.listener=0.0.0.0:8081" in found
        other = node.write("/other.yaml", "redpanda: {node_id: 7, seed_servers: []}")
        node.output(*change, "redpanda.rack", "b", "--config=" + other)
        found = node.output("redpanda", "start", "--print-settings", "--config", other).splitlines()
        assert {"node.id=7", "broker.rack=b"} <= set(found)


def test_rpk_in_health_checks_and_init_containers():
    with Stack() as stack:
        admin = f"127.0.0.1:{free_port()}"
        node = redpanda(stack, KAFKA_OTTLA_HTTP_LISTENER=admin)
        init = stack.add(RPK_BROKERS=f"127.0.0.1:{node.port}")
        assert init.run("rpk", "cluster", "health")[0] == 1
        node.start().wait_for_line("Successfully started Redpanda!")
        assert HEALTHY.search(node.output("rpk", "cluster", "health"))
        words = ("rpk", "cluster", "health", "--exit-when-healthy", "-X", f"admin.hosts={admin}")
        assert HEALTHY.search(stack.add().output(*words))
        with urllib.request.urlopen(f"http://{admin}/v1/status/ready") as response:
            assert response.read().strip() == b'{"status":"ready"}'
        create = ("rpk", "topic", "create", "a", "orders", "-p3", "-r", "1", "-c", "retention.ms=9")
        assert init.output(*create) == "TOPIC   STATUS\na       OK\norders  OK\n"
        code, out, _ = init.run(*create)
        assert code == 1 and "orders  TOPIC_ALREADY_EXISTS: " in out
        assert "OK (topic already exists)" in init.output(*create, "--if-not-exists")
        assert "OK" in init.output("rpk", "topic", "delete", "a")
        table = "NAME    PARTITIONS  REPLICAS\norders  3           1\n"
        assert node.output("rpk", "topic", "list") == table
        assert init.output("rpk", "--brokers", f"127.0.0.1:{node.port}", "cluster", "info") == (
            f"CLUSTER\n=======\n{node.view()[0]}\n\nBROKERS\n=======\nID    HOST       PORT\n"
            f"0*    127.0.0.1  {node.port}\n\nTOPICS\n======\n{table}\n"
        )
        init.output("rpk", "topic", "alter-config", "orders", "--set", "retention.ms=77777")
        assert "retention.ms=77777" in init.output("rpk", "topic", "describe", "orders")
        assert init.run("rpk", "topic", "describe", "missing")[0] == 1
        init.output("rpk", "topic", "produce", "kept", stdin="one\n")
        assert has_record(node)
        init.output("rpk", "cluster", "config", "set", "auto_create_topics_enabled", "true")
        assert "--set" in init.run("rpk", "cluster", "config", "set", "node_id=7")[2]
        assert "not supported" in init.run("rpk", "topic", "list", "--unknown")[2]
        assert "topic create" in init.run("rpk", "transform", "list")[2]


@cases.tag("slow")
def test_nodes_join_their_seeds():
    with Stack() as stack:
        rpc = [f"127.0.0.1:{free_port()}" for _ in range(3)]
        flags = [f"--rpc-addr {own} --advertise-rpc-addr {own} -s {','.join(rpc)}" for own in rpc]
        nodes = [redpanda(stack, own) for own in flags]
        for node in nodes:
            node.start()
        cluster_id = one_cluster(nodes, [0, 1, 2])
        keep_record(nodes[0], 3)
        nodes[0].wipe()

        def health():
            return nodes[1].run("rpk", "cluster", "health")

        wait_for("a node down", lambda: re.search(r"Nodes down: +\[0\]", health()[1]), WAIT_S, 0.2)
        assert health()[0] == 10
        nodes[0].start()
        assert one_cluster(nodes, [0, 1, 2]) == cluster_id and has_record(nodes[0])
        assert HEALTHY.search(nodes[0].output("rpk", "cluster", "health", "-e"))


def test_tls_and_sasl_from_the_files_keep_clients_out():
    with tempfile.TemporaryDirectory() as folder, Stack() as stack:
        authority = Authority(folder)
        identity = authority.issue("redpanda")
        node, rpc = stack.add(("redpanda", "start"), RP_BOOTSTRAP_USER="admin:secret"), free_port()
        node.write("/etc/redpanda/.bootstrap.yaml", "\ufeffenable_sasl: true\r\n")
        node.write(
            "/etc/redpanda/redpanda.yaml",
            f"""redpanda:
  rpc_server: {{address: 127.0.0.1, port: {rpc}}}
  kafka_api:
    - name: secure
      address: 127.0.0.1
      port: {node.port}
  kafka_api_tls:
    - name: secure
      enabled: true
      cert_file: {identity.certificate}
      key_file: {identity.key}
""",
        )
        node.start().ready()
        tls = ("rpk", "-X", f"tls.ca={authority.certificate}")
        admin = (*tls, "--user", "admin", "--password", "secret")
        node.output(*admin, "security", "user", "create", "ann", "-p", "a")
        node.output(*admin, "topic", "create", "t")
        code, out, _ = node.run(*tls, "-X", "user=ann", "-X", "pass=a", "topic", "create", "u")
        assert code == 1 and "TOPIC_AUTHORIZATION_FAILED" in out
        for words in (tls, ("rpk",), ("rpk", "--brokers", f"127.0.0.1:{rpc}")):
            assert node.run(*words, "cluster", "info")[0] == 1, words


if __name__ == "__main__":
    cases.main("cluster", globals())
