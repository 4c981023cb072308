#!/usr/bin/env python3
"""`ottla apply`, `ottla export` and ottla.init.file."""

import contextlib
import json
import os
import random
import re
import subprocess
import sys
import tempfile
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
import kafka_peer
import sasl
from client import Client, batch, wait_for
from cluster import Cluster
from dev_cluster import OPENER, Dev, ottla, values
from kcat import kcat
from ottla import TOP, Broker, free_port
from pyyaml import yaml

AUTHORIZER = {
    "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "super.users": "User:ANONYMOUS",
}
WITH_ACLS = [word for pair in AUTHORIZER.items() for word in ("-o", "=".join(pair))]
KAFKA_PART = """\
x-compacted: &compacted
  config: {cleanup.policy: [compact, delete], min.cleanable.dirty.ratio: .50}
topics:
  - name: orders
    partitions: 6
    config: {retention.ms: 3d, segment.ms: 8.64e+07, preallocate: False}
    records: orders.jsonl
  - {name: no, <<: *compacted}
  - {name: 010, partitions: 010}
users:
  - name: shop
    passwordFile: shop.txt
    acls:
      - {resource: topic, name: orders, operations: [Read, Write]}
      - {resource: group, name: shop-, pattern: prefixed, operations: [Read]}
  - name: CN=Zoë, O=x
    acls:
      - {resource: cluster, operations: DescribeConfigs, permission: deny, host: 10.0.0.1}
"""
SCHEMAS = """\
schemas:
  - subject: orders-value
    file: order.avsc
    compatibility: FULL
    references: [{name: Id, subject: id}]
  - {subject: id, schema: '{"type": "fixed", "name": "Id", "size": 4}'}
  - {subject: count, schema: '"int"'}
  - {subject: count, schema: '"long"'}
"""
SEEDS = sorted(f"ö{index}" for index in range(40))
FILES = {
    "ottla.yaml": KAFKA_PART + SCHEMAS,
    "shop.txt": "s3cret\n",
    "order.avsc": '{"type": "record", "name": "Order", "fields": [{"name": "id", "type": "Id"}]}',
    "orders.jsonl": "".join(f'{{"key": "{seed}", "value": "{seed}"}}\n' for seed in SEEDS),
}


@contextlib.contextmanager
def project(text=FILES["ottla.yaml"], encode=str.encode):
    """The path of a provisioning file, beside the files that it names."""
    with tempfile.TemporaryDirectory(prefix="ottla-test-") as folder:
        for name, content in (FILES | {"ottla.yaml": text}).items():
            Path(folder, name).write_bytes(encode(content))
        yield Path(folder, "ottla.yaml")


def output(*words, **options):
    done = ottla(*words, **options)
    assert done.returncode == 0, done
    return done.stdout


def seeds_in(bootstrap, *words):
    return sorted(kcat(bootstrap, "-C", "-t", "orders", "-e", "-X", "fetch.wait.max.ms=10", *words))


def auto_created_partitions(client, name="orders"):
    response = client.call("Metadata", 5, topics=[{"name": name}], allowAutoTopicCreation=True)
    return len(response["topics"][0]["partitions"])


def test_a_file_is_applied_once_and_its_export_rebuilds_the_cluster():
    with project() as path, Dev(*WITH_ACLS) as dev, Dev(*WITH_ACLS) as other:
        empty = output("export", *dev.target)
        planned = output("apply", "-f", path, "--dry-run", *dev.target)
        assert output("export", *dev.target) == empty
        assert output("apply", "-f", path, *dev.target) == planned.replace("Would make", "Made")
        assert output("apply", "-f", path.parent, *dev.target) == "Nothing to change.\n"
        assert seeds_in(dev.bootstrap) == SEEDS
        exported = output("export", *dev.target)
        state = yaml.load(exported, yaml.BaseLoader)
        assert [(topic["name"], topic["partitions"]) for topic in state["topics"]] == [
            ("010", "10"),
            ("no", "1"),
            ("orders", "6"),
        ]
        assert state["topics"][2]["config"] == {
            "retention.ms": "259200000",
            "segment.ms": "86400000",
            "preallocate": "false",
        }
        assert state["users"][0] == {
            "name": "CN=Zoë, O=x",
            "acls": [
                {
                    "resource": "cluster",
                    "operations": ["DescribeConfigs"],
                    "host": "10.0.0.1",
                    "permission": "deny",
                }
            ],
        }
        assert len(state["schemas"]) == 4 and "s3cret" not in exported + planned
        assert output("apply", "-f", "-", "--json", *dev.target, stdin=exported).strip() == "[]"
        output("apply", "-f", "-", *other.target, stdin=exported)
        assert output("export", *other.target) == exported


def test_an_export_has_the_settings_of_groups():
    config = {"ottla.share.order": "key", "ottla.share.filter": "headers.region in ('eu', \"#1\")"}
    groups = [{"name": f"workers: {number:03}", "config": config} for number in range(101)]
    with Dev("--topic", "t") as dev, Dev() as other:
        output("apply", "-f", "-", *dev.target, stdin=json.dumps({"groups": groups}))
        output("group", "seek", "plain", "-t", "t", "--to", "earliest", "-b", dev.bootstrap)
        exported = output("export", *dev.target)
        assert yaml.safe_load(exported)["groups"] == groups
        output("apply", "-f", "-", *other.target, stdin=exported)
        assert output("export", *other.target) == exported


def test_an_unusable_dead_letter_topic_gets_a_warning():
    def warning(name, *topics):
        group = {"name": "g", "config": {"errors.deadletterqueue.topic.name": name}}
        text = json.dumps({"topics": topics, "groups": [group]})
        done = ottla("apply", "-f", "-", *dev.target, stdin=text)
        assert done.returncode == 0 and done.stderr.count("WARN") <= 1, done
        return done.stderr

    enabled = {"config": {"errors.deadletterqueue.group.enable": True}}
    with Dev() as dev:
        assert "topic dlq.a of group g does not exist" in warning("dlq.a")
        assert "does not start with dlq." in warning("a", {"name": "a", **enabled})
        for topics in ([{"name": "dlq.a"}], []):
            assert "lacks errors.deadletterqueue.group.enable=true" in warning("dlq.a", *topics)
        assert warning("dlq.b", {"name": "dlq.b", **enabled}) == warning("dlq.b") == ""
        assert warning("") == ""
    with Dev("--override", "errors.deadletterqueue.auto.create.topics.enable=true") as dev:
        assert warning("dlq.a") == ""


def test_any_names_survive_the_way_through_a_file():
    pieces = [*"a :#-'\"\\\n\t*&!|>%@`[]{},?~é€\x1b\x85", "null", "<<", "no"]
    names = sorted({"".join(random.choices(pieces, k=random.randint(1, 4))) for _ in range(80)})
    rule = {"resource": "group", "operations": ["Read"]}
    users = [{"name": name, "acls": [rule | {"name": name.replace("*", "+")}]} for name in names]
    with Dev(*WITH_ACLS) as dev:
        printed = output(
            "apply", "-f", "-", *dev.target, stdin=json.dumps({"users": users}, indent="\t")
        )
        assert len(printed.splitlines()) == len(names) + 1 and "\x1b" not in printed
        exported = output("export", *dev.target)
        assert yaml.load(exported, yaml.BaseLoader)["users"] == users
        assert output("apply", "-f", "-", *dev.target, stdin=exported) == "Nothing to change.\n"


@cases.tag("ci")
def test_files_as_people_save_them_read_like_clean_ones():
    exports = set()
    for encode in (
        str.encode,
        lambda text: text.replace("\n", "\r\n").encode("utf-8-sig"),
        lambda text: (text + "\n\n").encode("utf-16"),
        lambda text: text.strip().encode(),
    ):
        with project(encode=encode) as path, Dev("--init", path, *WITH_ACLS) as dev:
            exports.add(output("export", *dev.target))
            assert seeds_in(dev.bootstrap) == SEEDS
    assert len(exports) == 1


BOMB = "x-0: &a0 [x]" + "".join(f", x-{n + 1}: &a{n + 1} [{f'*a{n}, ' * 9}]" for n in range(12))
MANY = "All," * 100001
BAD_THIRD_LINES = {
    "  - {name: b, partition: 2}": 'unknown member "partition"',
    "  - {name: b, partitions: 1.5}": "whole number",
    "  - {name: b, name: c}": "given twice",
    "  - {name: a}": "also declared",
    "  - b": "must be a mapping",
    "  - {name: b/c}": "b/c",
    "  - {name: b, replicationFactor: 2}": "eplication factor",
    "  - {name: b, records: missing.jsonl}": "No such file",
    "  - {name: b, records: .}": "Docker makes a directory",
    "  - {name: b, records: /dev/zero}": "16 MiB",
    "    config: {retention.ms: soon}": "retention.ms",
    "    config: {retention.sm: 1}": "retention.sm",
    "    config: {retention.ms: }": "needs a value",
    "\t- name: b": "not tabs",
    "  - {name: !env B}": "tag",
    "  - &self {name: *self}": "no complete anchor",
    "x-deep: " + "[" * 100000: "deeper than 32",
    "x-bomb: {" + BOMB + "}": "aliases expanded",
    "users: [{name: u, passwordEnv: OTTLA_TEST_UNSET}]": "is not set",
    "users: [{name: u, password: s3cret}]": "passwordFile",
    "users: [{name: “u”}]": "typographic",
    "users: [{name: u, acls: [{resource: topic, name: a, operations: [Reed]}]}]": "All, Read,",
    "users: [{name: u, acls: [{resource: cluster, operations: [" + MANY + "]}]}]": "more than",
    "users: [{name: u, acls: [{resource: cluster, operations: [All]}]}]": "cannot use ACLs",
    "schemas: [{subject: s, file: order.avsc}]": "invalid",
    "schemas: [{subject: s, schema: '1', references: [{name: s, subject: s}]}]": "cycle",
    "schemas: [{subject: s, schema: '1', references: [{name: t, subject: t}]}]": "Neither",
    """schemas: [{subject: s, schema: '"long"'}, {subject: s, schema: '"int"'}]""": "not BACKWARD",
}


def test_a_bad_file_changes_nothing_and_names_the_line():
    with Dev() as dev, project() as path:
        for line, message in BAD_THIRD_LINES.items():
            path.write_text(f"topics:\n  - name: a\n{line}\n")
            done = ottla("apply", "-f", path, *dev.target)
            assert done.returncode == 1 and f"{path}:3" in done.stderr, (line[:80], done.stderr)
            assert message in done.stderr and "s3cret" not in done.stderr, (line[:80], done.stderr)
        path.write_text("topics: [{name: a, records: shop.txt}]")
        assert "shop.txt:1: Invalid JSON" in ottla("apply", "-f", path, *dev.target).stderr
        path.write_text(SCHEMAS)
        assert "--registry" in ottla("apply", "-f", path, "-b", dev.bootstrap).stderr
        assert dev.connect().metadata() == {}


def test_a_dry_run_shows_what_it_understood_and_a_change_of_case():
    with Dev() as dev:

        def apply(group, *flags):
            config = f"retention.ms: 1d, ottla.read.only: False, ottla.retention.groups: {group}"
            text = f"topics: [{{name: a, partitions: 2, config: {{{config}}}}}]"
            return output("apply", "-f", "-", "-b", dev.bootstrap, *flags, stdin=text)

        assert "create topic a with partitions=2, retention.ms=86400000" in apply("B", "--dry-run")
        apply("B")
        assert "Nothing to change" in apply("B")
        assert "give topic a ottla.retention.groups=b instead of B\n" in apply("b", "--dry-run")


def test_risky_updates_need_a_flag_and_other_settings_stay():
    with Dev("--brokers", 2) as dev:

        def apply(members, *flags):
            return ottla(
                "apply",
                "-f",
                "-",
                "-b",
                f"127.0.0.1:{dev.port()}",
                *flags,
                stdin=f"topics: [{{name: a, {members}}}]",
            )

        assert (
            apply("partitions: 2, replicationFactor: 1, config: {segment.ms: 1h}").returncode == 0
        )
        for members, remedy in (
            ("partitions: 3", "--add-partitions"),
            ("partitions: 1", "removed"),
            ("replicationFactor: 2", "--change-replication"),
        ):
            done = apply(members + ", config: {retention.bytes: 1}")
            assert done.returncode == 1 and remedy in done.stderr, done
        done = apply(
            "partitions: 3, replicationFactor: 2, config: {retention.ms: 1d}",
            "--add-partitions",
            "--change-replication",
        )
        assert done.returncode == 0, done
        assert yaml.safe_load(output("export", "-b", f"127.0.0.1:{dev.port()}"))["topics"] == [
            {
                "name": "a",
                "partitions": 3,
                "replicationFactor": 2,
                "config": {"segment.ms": 3600000, "retention.ms": 86400000},
            }
        ]
        assert apply("partitions: 2", "--add-partitions").returncode == 1
        assert apply("partitions: 4", "--keep-partitions").returncode == 1
        done = apply("partitions: 2, config: {retention.ms: 2d}", "--keep-partitions")
        assert done.returncode == 0 and done.stderr.count("keeps its 3") == 1, done
        (topic,) = yaml.safe_load(output("export", "-b", f"127.0.0.1:{dev.port()}"))["topics"]
        assert (topic["partitions"], topic["config"]["retention.ms"]) == (3, 172800000)


def test_a_dev_cluster_enforces_the_files_users_and_acls():
    login = ["-X", "security.protocol=SASL_PLAINTEXT", "-X", "sasl.mechanism=SCRAM-SHA-512"]
    admin = [
        *login,
        "-X",
        "sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule "
        'required username="admin" password="a";',
    ]
    change = {"stdin": "users: [{name: shop, passwordEnv: NEW}]", "NEW": "changed"}
    with (
        project(KAFKA_PART + "  - {name: admin, passwordEnv: ADMIN}\n" + SCHEMAS) as path,
        Dev("--brokers", 3, "--sasl", "--init", path, ADMIN="a") as dev,
    ):
        for node in (1, 2, 3):
            client = sasl.session(dev.port(node), "shop", "s3cret", "SCRAM-SHA-256")
            assert list(client.metadata()) == ["orders"]
        assert (
            seeds_in(
                dev.bootstrap, *login, "-X", "sasl.username=shop", "-X", "sasl.password=s3cret"
            )
            == SEEDS
        )
        assert "Nothing" in output("apply", "-f", "-", *dev.target, *admin, **change)
        output("apply", "-f", "-", "--update-passwords", *dev.target, *admin, **change)
        wait_for(
            "the new password",
            lambda: not sasl.login_error(dev.port(), "shop", "changed", "SCRAM-SHA-512"),
        )
        assert sasl.login_error(dev.port(), "shop", "s3cret", "SCRAM-SHA-256")


def test_the_manuals_file_for_production_works_on_one_dev_broker():
    page = Path(TOP, "docs/guide/topics-and-groups.md").read_text()
    with project(re.search(r"```yaml\n(.*?)```", page, re.S)[1]) as path:
        for text, name in re.findall(r"^\$ echo '(.*)' >(.*)$", page, re.M):
            path.with_name(name).write_text(text)
        with Dev("--init", path, SHOP_PASSWORD="p") as dev:
            assert output("consume", "invoices", "-e", *dev.target) == "first\n"
            assert dev.http("GET", "/registry/subjects") == (200, b'["invoices-value"]')
        assert "ACLs of the init file are left out" in dev.errors


def test_seeds_resume_after_a_failure_and_never_return():
    with (
        project("topics: [{name: orders, partitions: 6, records: orders.jsonl}]") as path,
        Dev() as dev,
    ):
        client = dev.connect()
        dev.inject("Produce", partition=1, disconnect="after")
        dev.inject("Produce", partition=3, error="POLICY_VIOLATION")
        assert "Only a part" in ottla("apply", "-f", path, *dev.target).stderr
        assert (
            dev.hits() == [1, 1] and values(client, "orders", 2) and not values(client, "orders", 3)
        )
        dev.act(1, "kill")
        dev.act(1, "start")
        output("apply", "-f", path, *dev.target)
        assert seeds_in(dev.bootstrap) == SEEDS
        client = dev.connect()
        assert [client.delete_records("orders", index, -1)[1] for index in range(6)] == [0] * 6
        assert output("apply", "-f", path, *dev.target) == "Nothing to change.\n"
        client.delete_topics(["orders"])
        client.create_topic("orders", 6)
        assert client.produce("orders", 0, batch([b"own"])) == (0, 0)
        assert output("apply", "-f", path, *dev.target) == "Nothing to change.\n"


def test_a_start_creates_what_is_missing_before_the_first_client():
    with project() as path, Broker({"ottla.init.file": path, **AUTHORIZER}) as broker:
        client = Client(broker.port)
        assert auto_created_partitions(client) == 6 and values(client, "orders", 5)
        output("topic", "alter", "orders", "--config", "retention.ms=9d", "-b", broker.bootstrap)
        assert client.delete_topics(["no", "010"]) == {"no": 0, "010": 0}
        assert wait_for("the declared topic", lambda: auto_created_partitions(client, "010")) == 10
        path.write_text(path.read_text().replace('"long"', '"double"'))
        broker.restart()
        assert "no" in Client(broker.port).metadata() and seeds_in(broker.bootstrap) == SEEDS
        assert "retention.ms: 777600000" in output("export", "-b", broker.bootstrap)
        log = broker.log()
        assert "retention.ms=259200000 instead of 777600000" in log and "has another schema" in log
        for api in (
            "AlterUserScramCredentials",
            "CreateAcls",
            "CreateTopics",
            "/subjects/id/versions",
        ):
            assert f'"{api}"' in log, api
        assert "s3cret" not in log


def test_a_bad_init_file_stops_the_start():
    for line, touches_data in (
        ("config: {retention.ms: x}", False),
        ("replicationFactor: 3", True),
    ):
        with project(f"topics:\n  - name: a\n  - {{name: b, {line}}}") as path:
            broker = Broker({"ottla.init.file": path}).spawn()
            assert broker.process.wait(60) == 1 and f"{path}:3: " in broker.log_tail()
            assert os.path.exists(broker.data_dir) == touches_data
            with Broker(data_dir=broker.data_dir) as plain:
                assert Client(plain.port).metadata() == {}
            broker.close()


@cases.tag("ci")
def test_a_start_that_is_killed_anywhere_is_completed_by_the_next():
    with project() as path, Dev("--init", path, *WITH_ACLS) as dev:
        expected = output("export", *dev.target)
        for text in ("create user", "allow User", "the compatibility", "create topic orders"):
            address = f"127.0.0.1:{free_port()}"
            broker = Broker(
                {
                    "ottla.init.file": path,
                    "ottla.http.listener": address,
                    **AUTHORIZER,
                    "ottla.disk.reserve.bytes": 0,
                    "journal.file.bytes": 1 << 20,
                }
            ).spawn()
            wait_for(text, lambda text=text, broker=broker: text in broker.log_tail(200), 60, 0.001)
            broker.kill9()
            with broker:
                target = ("-b", broker.bootstrap, "--registry", f"http://{address}/registry")
                assert output("export", *target) == expected and seeds_in(broker.bootstrap) == SEEDS
                assert output("apply", "-f", path, *target) == "Nothing to change.\n"


@cases.tag("impatient")
def test_a_topic_that_waits_for_a_broker_is_not_auto_created():
    text = "topics: [{name: orders, partitions: 6, replicationFactor: 3, records: orders.jsonl}]\n"
    address = f"127.0.0.1:{free_port()}"
    with (
        project(text + SCHEMAS) as path,
        contextlib.closing(
            Cluster(3, {"ottla.init.file": path}, {1: {"ottla.http.listener": address}})
        ) as cluster,
    ):
        cluster.start(1, wait=False)
        cluster.start(2)
        assert auto_created_partitions(cluster.connect(2)) == 0
        wait_for("health", lambda: OPENER.open(f"http://{address}/health/ready").status == 200, 60)
        assert auto_created_partitions(cluster.connect(1)) == 0
        cluster.start(3)
        assert wait_for("the topic", lambda: auto_created_partitions(cluster.connect(3))) == 6
        target = ("-b", cluster[1].bootstrap, "--registry", f"http://{address}/registry")
        wait_for(
            "the rest", lambda: "Nothing" in ottla("apply", "-n", path, *target).stdout, 60, 0.2
        )
        assert seeds_in(cluster.bootstrap) == SEEDS
        wait_for("the raise", lambda: len(cluster.partition(1, "_schemas", 0)["isrNodes"]) == 3, 60)


@cases.tag("jvm", "slow")
def test_kafkas_tools_see_the_same_on_kafka():
    def state(broker):
        applied = output("apply", "-f", path, "-b", broker.bootstrap)
        assert output("apply", "-f", path, "-b", broker.bootstrap) == "Nothing to change.\n"
        assert seeds_in(broker.bootstrap) == SEEDS
        found = [applied, output("export", "-b", broker.bootstrap)]
        for words in (
            "TopicCommand --describe",
            "AclCommand --list",
            "ConfigCommand --describe --entity-type users",
        ):
            command = kafka_peer.tool_command(
                *words.split(), "--bootstrap-server", broker.bootstrap
            )
            text = subprocess.check_output(command, text=True, timeout=120)
            # Kafka sets a cluster-wide min.insync.replicas, which its tool lists for each topic.
            text = re.sub(r"TopicId: \S+|min.insync.replicas=1", "", text)
            found.append(sorted(sorted(re.findall(r"[^\s,]+", line)) for line in text.splitlines()))
        return found

    # Ottla describes a fraction as it was given, and Kafka as Java prints it.
    with (
        project(KAFKA_PART.replace(".50", "0.5")) as path,
        Broker(AUTHORIZER) as ours,
        kafka_peer.KafkaBroker(overrides=AUTHORIZER) as kafka,
        ThreadPoolExecutor() as pool,
    ):
        for mine, theirs in zip(*pool.map(state, (ours, kafka)), strict=True):
            assert mine and mine == theirs, (mine, theirs)


if __name__ == "__main__":
    cases.main("cluster", globals())
