#!/usr/bin/env python3
"""The Schema Registry's topic, its behaviour under races and failures, access, and its ports."""

import base64
import contextlib
import hashlib
import http.client
import json
import os
import ssl
import subprocess
import socket
import sys
import threading
import urllib.request
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import acls
import cases
import group_members
import metrics
import rest_proxy
from certificates import LOOPBACK, PASSWORD, Authority
from client import Client, wait_for
from cluster import Cluster
from commands import run_ottla
from http_api import Api
from kafka_peer import KafkaBroker
from kcat import kcat
from ottla import Broker, all_descriptors, free_port
from registry import Registry, Standalone, compact, of_broker, one_node, record, three_nodes
from relay import Relay
from sasl import plain_users

PORT_KEY = "ottla.schema.registry.listener"


def log_of(bootstrap):
    lines = kcat(bootstrap, "-C", "-t", "_schemas", "-e", "-q", "-Z", "-K", "\t")
    return [tuple(line.split("\t")) for line in lines]


def check_log(bootstrap, acknowledged):
    """No id or version was written twice, so the log needs no conflict resolution."""
    values = [json.loads(value) for key, value in log_of(bootstrap) if '"SCHEMA"' in key]
    assert [one["id"] for one in values] == list(range(1, len(values) + 1))
    assert len({(one["subject"], one["version"]) for one in values}) == len(values)
    assert acknowledged.items() <= {one["schema"]: one["id"] for one in values}.items()


def race(apis, count):
    """Writes on each node at once, and reads each write on the next node."""

    def write(i):
        schema = record(**{f"f{i}": ("int", 0)})
        found = apis[i % len(apis)].register(f"s{i % 5}", schema)
        assert apis[(i + 1) % len(apis)].get(f"/schemas/ids/{found}")["schema"] == schema
        return schema, found

    with ThreadPoolExecutor(9) as pool:
        return dict(pool.map(write, range(count)))


def test_racing_nodes_agree_and_read_each_others_writes():
    with three_nodes() as (cluster, apis), Standalone(cluster[1].bootstrap) as process:
        check_log(cluster.bootstrap, race([*apis.values(), process.api], 120))
        assert len(cluster.partition(1, "_schemas", 0)["replicaNodes"]) == 3


@cases.tag("slow", "impatient")
def test_a_broker_that_times_out_does_not_confirm_that_the_topic_is_missing():
    """It may be the only one whose metadata has the topic."""
    with Relay() as relay:
        each = {2: {"advertised.listeners": f"PLAINTEXT://127.0.0.1:{relay.port}"}}
        cluster = Cluster(2, each=each)
        relay.target_port = cluster[2].port
        with cluster, Standalone(cluster[1].bootstrap) as process:
            assert process.api.get("/subjects") == []
            relay.drops_responses = True
            status, result = process.api.send("GET", "/subjects")
            assert status == 500, (status, result)
            relay.drops_responses = False
            assert process.api.get("/subjects") == []


def test_lookups_that_share_a_sync_see_earlier_deletions():
    def cycle(i):
        schema = record(f"R{i}", **{f"f{k}": "int" for k in range(5000 if i % 10 == 0 else 1)})
        path = f"/schemas/ids/{api.register(f's{i}', schema)}"
        assert all(reader.api.get(path)["schema"] == schema for _ in range(5))
        api.delete(f"/subjects/s{i}")
        api.delete(f"/subjects/s{i}?permanent=true")
        assert reader.api.error("GET", path) == 40403

    with one_node() as (broker, api), Standalone(broker.bootstrap) as reader:
        with ThreadPoolExecutor(12) as pool:
            list(pool.map(cycle, range(36)))


@cases.tag("slow")
def test_two_processes_race_on_kafka():
    with (
        KafkaBroker() as kafka,
        Standalone(kafka.bootstrap) as one,
        Standalone(kafka.bootstrap) as two,
    ):
        check_log(kafka.bootstrap, race([one.api, two.api], 120))


@cases.tag("slow")
def test_ids_stay_unique_while_leaders_are_killed():
    acknowledged, done = {}, threading.Event()

    def write(api, name):
        for i in range(10**6):
            schema = record(**{f"f{name}_{i}": ("int", 0)})
            try:
                status, result = api.send("POST", f"/subjects/s{i % 50}/versions", schema=schema)
            except (OSError, http.client.HTTPException):
                status, result = 503, None
            assert status in (200, 500, 503), result
            if status == 200:
                acknowledged[schema] = result["id"]
            if done.wait(0 if status == 200 else 0.05):
                return

    def progress():
        goal = len(acknowledged) + 30
        wait_for("registrations", lambda: len(acknowledged) > goal, 60)

    with three_nodes() as (cluster, apis), ThreadPoolExecutor(6) as pool:
        writers = [pool.submit(write, apis[i % 3 + 1], i) for i in range(6)]
        try:
            for _ in range(4):
                progress()
                leader = cluster.wait_leader("_schemas")
                cluster.kill(leader)
                progress()
                cluster.start(leader)
        finally:
            done.set()
        for writer in writers:
            writer.result()
        check_log(cluster.bootstrap, acknowledged)
        assert apis[1].wait().dump() == apis[2].wait().dump() == apis[3].wait().dump()


def test_data_of_other_registries_opens_and_ours_has_their_format():
    def version(subject, number, schema_id, text, **key):
        named = {"subject": subject, "version": number}
        return {"keytype": "SCHEMA", **named, "magic": 1, **key}, named | {
            "id": schema_id,
            "schema": text,
            "deleted": False,
        }

    unsorted = '{"fields": [], "name": "R", "type": "record"}'
    records = [
        version("redpanda", 1, 1, '"int"', seq=0, node=1),
        version("lost-race", 1, 2, '"long"', seq=0, node=2),
        version("karapace", 1, 5, unsorted),
        version("id-in-use", 1, 5, '"null"'),
        version("deleted", 1, 6, '"bytes"'),
        (
            {"keytype": "DELETE_SUBJECT", "subject": "deleted", "magic": 0},
            {"subject": "deleted", "version": 1},
        ),
        ({"keytype": "CONFIG", "subject": None, "magic": 0}, {"compatibilityLevel": "FULL"}),
        ({"keytype": "ASSOC"}, {}),
    ]
    with one_node() as (broker, api), Client(broker.port) as client:
        client.create_topic("_schemas")
        lines = [f"{compact(key)}\t{compact(value)}" for key, value in records]
        kcat(broker.bootstrap, "-P", "-t", "_schemas", "-K", "\t", lines=[*lines, "not\tjson"])
        assert api.get("/subjects") == ["karapace", "redpanda"]
        assert api.get("/config") == {"compatibilityLevel": "FULL"}
        assert (
            api.register("karapace", record()) == 5
            and api.get("/schemas/ids/5")["schema"] == unsorted
        )
        assert api.rejects("new", '"float"') == 42205 and "cleanup.policy" in api.text
        configs = [
            "kafka-configs",
            "--bootstrap-server",
            broker.bootstrap,
            "--topic",
            "_schemas",
            "--alter",
        ]
        run_ottla(*configs, "--add-config", "cleanup.policy=compact")
        assert api.register("new", '"float"') == 7
        key, value = version("new", 1, 7, '"float"')
        assert json.loads(dict(log_of(broker.bootstrap))[compact(key)]) == value | {
            "schemaType": "AVRO"
        }


def test_a_skipped_record_is_logged_and_its_id_is_not_reused():
    faults = [("shifted", {"seq": 99}), (":.c:shifted", {"seq": 0}), ("invalid", {"version": 0})]
    with one_node() as (broker, api), Client(broker.port) as client:
        client.create_topic("_schemas", cleanup_policy="compact")
        for number, (subject, fault) in enumerate(faults, start=1):
            key = {"keytype": "SCHEMA", "subject": subject, "version": 1, "magic": 1} | fault
            value = {"subject": subject, "version": 1, "id": 10 * number, "schema": '"int"'}
            offset = client.list_offset("_schemas", 0)[2]
            line = f"{compact(key)}\t{compact(value)}"
            kcat(broker.bootstrap, "-P", "-t", "_schemas", "-K", "\t", lines=[line])
            assert api.register(subject, record(f"R{number}")) == 10 * number + 1
            warning = f"Skipping the record at offset {offset} of _schemas"
            wait_for("the warning", lambda text=warning: text in broker.log_tail())


def test_it_only_reads_while_another_registry_is_active():
    with (
        one_node({"group.initial.rebalance.delay.ms": 0}) as (broker, api),
        Client(broker.port) as client,
    ):
        api.register("s", '"int"')
        group_members.wait_coordinator(client)
        member = client.join("schema-registry", session_ms=60000)[2]
        assert api.rejects("t", '"int"') == 42205 and "Another schema registry" in api.text
        assert api.register("s", '"int"') == 1
        client.call("LeaveGroup", 1, groupId="schema-registry", memberId=member)
        assert api.register("t", '"int"') == 1


def test_it_only_reads_on_brokers_with_redpandas_registry():
    with Broker({"cluster.id": "redpanda.1"}) as broker, Standalone(broker.bootstrap) as process:
        assert process.api.register("s", '"int"') == 1
        key = compact({"keytype": "CONFIG", "seq": 2, "node": 0, "magic": 0})
        kcat(broker.bootstrap, "-P", "-t", "_schemas", "-K", "\t", lines=[key + "\t{}"])
        assert process.api.rejects("t", '"int"') == 42205 and "Redpanda" in process.api.text


def test_compaction_keeps_the_highest_id_and_idle_nodes_notice_deletions():
    quick = {
        "log.cleaner.backoff.ms": 50,
        "producer.id.expiration.ms": 1,
    }
    with (
        one_node(quick) as (broker, api),
        Standalone(broker.bootstrap) as idle,
        Client(broker.port) as client,
    ):
        client.create_topic(
            "_schemas",
            cleanup_policy="compact",
            segment_ms=50,
            delete_retention_ms=0,
            min_cleanable_dirty_ratio=0,
        )
        assert (api.register("kept", '"int"'), idle.api.register("gone", '"long"')) == (1, 2)
        api.delete("/subjects/gone")
        api.delete("/subjects/gone?permanent=true")

        def is_compacted():
            api.call("PUT", "/config", compatibility="FULL")
            return not any('"gone","version"' in key for key, _ in log_of(broker.bootstrap))

        wait_for("the removal of the tombstone", is_compacted, 60, 0.1)
        assert idle.api.dump() == api.dump()
        broker.restart()
        assert api.wait().register("new", '"float"') == 3


def test_a_cluster_takes_a_schema_after_the_producer_state_has_expired():
    quick = {
        "producer.id.expiration.ms": 1,
        "log.retention.check.interval.ms": 100,
        "log.initial.task.delay.ms": 0,
    }
    with three_nodes(quick) as (cluster, apis):
        assert apis[1].register("first", '"int"') == 1

        def has_expired():
            with cluster.connect(cluster.wait_leader("_schemas")) as client:
                topics = [{"name": "_schemas", "partitionIndexes": [0]}]
                response = client.call("DescribeProducers", 0, topics=topics)
            return not response["topics"][0]["partitions"][0]["activeProducers"]

        wait_for("the expiry", has_expired)
        assert apis[1].register("second", '"long"') == 2


def test_rights_follow_the_topics_acls_and_changes_are_audited():
    port = free_port()
    broker = Broker(
        metrics.listener()
        | acls.AUTHORIZER
        | {
            "super.users": "User:admin;User:ANONYMOUS",
            "sasl.enabled.mechanisms": "PLAIN",
            PORT_KEY: f"127.0.0.1:{port}",
            "listener.name.sasl_plaintext.plain.sasl.jaas.config": plain_users("admin", "alice"),
        }
    )
    broker.overrides["listeners"] = (
        f"PLAINTEXT://{broker.bootstrap},SASL_PLAINTEXT://127.0.0.1:{free_port()}"
    )
    with broker, Client(broker.port) as client:
        admin, alice = of_broker(broker, "admin"), of_broker(broker, "alice")
        assert (
            of_broker(broker).error("GET", "/subjects")
            == Registry(port).error("GET", "/subjects")
            == 401
        )
        assert admin.register("secret-value", record("Secret")) == 1
        assert alice.rejects("orders-value", '"int"') == 40301
        acls.grant(
            client,
            *(
                acls.acl("alice", one, acls.TOPIC, "orders")
                for one in (acls.READ, acls.WRITE, acls.ALTER_CONFIGS)
            ),
        )
        assert alice.register("orders-value", '"int"') == 2
        assert Registry(port, "", alice.headers).get("/subjects") == ["orders-value"]
        assert [one["id"] for one in alice.dump()] == [2]
        alice.call("PUT", "/config/orders-key", alias="secret-value")
        references = [{"name": "Secret", "subject": "secret-value", "version": 1}]
        assert {
            alice.error("GET", "/schemas/ids/1"),
            alice.error("GET", "/subjects/orders-key/versions/1"),
            alice.error("GET", "/schemas/guids/" + admin.get("/schemas/ids/1")["guid"]),
            alice.error("DELETE", "/subjects/orders-value"),
            alice.error("PUT", "/config", compatibility="NONE"),
            alice.error("PUT", "/mode/orders-key", mode="IMPORT"),
            alice.rejects("orders", '"Secret"', references=references),
        } == {40301}
        client.create_topic("orders")
        records, path = Api(broker, "alice"), "/topics/orders/records"
        assert (
            records.error(
                "POST", path, {"records": [{"value": {}}], "value_subject": "secret-value"}
            )[0]
            == 403
        )
        records.post(path, records=[{"value": "\0\0\0\0\1"}])
        assert "Describe" in records.read_all("orders", decode=True)[0]["value_decoded"]["error"]
        broker.stop()
        changes = [
            one for one in acls.audit_lines(broker.log_path, "change") if one["user"] == "alice"
        ]
        assert [one["request"]["path"] for one in changes] == [
            "/subjects/orders-value/versions",
            "/config/orders-key",
        ]


def test_it_needs_no_acl_on_its_topic():
    with three_nodes(acls.OPEN_WITHOUT_ACLS) as (
        cluster,
        apis,
    ):
        with cluster.connect(1) as client:
            acls.grant(client, acls.acl("other", acls.READ, acls.TOPIC, "_schemas"))
        assert [api.register(f"s{node}", '"int"') for node, api in apis.items()] == [1, 1, 1]
        assert Api(cluster[1]).error("GET", "/topics/_schemas/records")[0] == 403


def test_its_own_port_follows_the_http_apis_rules():
    port = free_port()
    with Broker({PORT_KEY: f"127.0.0.1:{port}", "ottla.http.api.read.only": "true"}) as broker:
        api = Registry(port).wait()
        assert api.get("//subjects") == [] and api.rejects("s", '"int"') == 40301
        assert api.error("GET", "/metrics") == api.error("GET", "/api/v1/topics") == 404
        for header in ({"Origin": "http://other.invalid"}, {"Host": "other.invalid"}):
            assert Registry(port, "", header).error("GET", "/subjects") == 403
        for headers, status in ((b"", b"200"), (b"Origin: http://other.invalid\r\n", b"403")):
            with socket.create_connection(("127.0.0.1", port), 30) as check:  # a load balancer's
                check.sendall(b"GET / HTTP/1.0\r\n" + headers + b"\r\n")
                assert check.makefile("rb").readline().split()[1] == status
        broker.overrides["ottla.http.api.enable"] = "false"
        broker.restart()
        assert api.error("GET", "/subjects") == 403


@cases.tag("slow")
def test_a_thousand_starting_clients_are_served():
    start = threading.Barrier(1000)

    def client(i):
        start.wait()
        return api.register(f"s{i % 100}", record(f"R{i % 100}"))

    all_descriptors()
    with one_node() as (broker, api), ThreadPoolExecutor(1000) as pool:
        ids = pool.map(client, range(1000))
        Api(broker).get("/topics")
        assert sorted(ids) == sorted([*range(1, 101)] * 10)


def test_its_clients_leave_the_consoles_connections_free():
    all_descriptors()
    with one_node() as (broker, api):
        clients = [http.client.HTTPConnection("127.0.0.1", api.port) for _ in range(150)]
        for client in clients * 2:
            client.request("GET", "/registry/schemas/types")
            response = client.getresponse()
            assert b"AVRO" in response.read() and not response.will_close
        Api(broker).get("/topics")


def test_the_processes_reject_a_page_under_a_foreign_name():
    listed = {"ACCESS_CONTROL_ALLOW_ORIGIN": "http://listed.invalid"}
    with (
        Broker() as broker,
        Standalone(broker.bootstrap, **listed) as registry,
        rest_proxy.Standalone(broker.bootstrap, **listed) as proxy,
    ):

        def statuses(**headers):
            return {
                Registry(registry.port, "", headers).send("GET", "/subjects")[0],
                rest_proxy.Proxy(proxy.port, headers).send("GET", "/topics")[0],
            }

        for host in ("localhost:1", "127.0.0.1:1", "[::1]:1", "listed.invalid"):
            assert statuses(Host=host, Origin=f"http://{host}") == {200}, host
        assert statuses(Host="rebound.invalid:1", Origin="http://rebound.invalid:1") == {403}
        assert statuses(Host="behind-a-proxy.invalid") == {200}


def test_the_process_takes_confluents_settings_and_outlasts_its_broker():
    with Broker() as broker:
        authority, port = Authority(broker.own_dir), free_port()
        identity = authority.issue("registry", hosts=LOOPBACK)
        process = Standalone(
            broker.bootstrap,
            DEBUG="true",
            MODE_MUTABILITY="false",
            ACCESS_CONTROL_ALLOW_ORIGIN="http://ui.invalid",
            SSL_KEYSTORE_LOCATION=identity.pkcs12(),
            SSL_KEYSTORE_PASSWORD=PASSWORD,
        )
        process.env["SCHEMA_REGISTRY_LISTENERS"] += f", https://127.0.0.1:{port}"
        process.args = [os.path.join(broker.own_dir, "registry.properties")]
        with open(process.args[0], "w") as file:
            file.write("\ufeffschema.compatibility.level=full\r\nkafkastore.topic=mine\r\n")
        with process:
            api = process.api
            assert api.register("s", '"int"') == 1 and api.rejects("s", '"long"') == 409
            assert api.error("PUT", "/mode", mode="READONLY") == 42205
            assert "no effect here: debug." in process.log_tail()
            assert len(kcat(broker.bootstrap, "-C", "-t", "mine", "-e", "-q")) == 2
            request = urllib.request.Request(
                f"https://127.0.0.1:{port}/subjects", headers={"Origin": "http://ui.invalid"}
            )
            with urllib.request.urlopen(
                request, context=ssl.create_default_context(cafile=authority.certificate)
            ) as response:
                assert response.headers["Access-Control-Allow-Origin"] == "http://ui.invalid"
            assert (
                Registry(api.port, "", {"Origin": "http://other.invalid"}).error("GET", "/") == 403
            )
            broker.kill9()
            assert api.get("/schemas/ids/1")["schema"] == '"int"'
            broker.start()
            assert api.register("t", '"long"') == 2
        for name, value in (
            ("AUTHENTICATION_METHOD", "BASIC"),
            ("AUTHENTICATION_METHOD", "BEARER"),
            ("RESOURCE_EXTENSION_CLASS", "a.SchemaRegistrySecurityResourceExtension"),
        ):
            env = process.env | {"SCHEMA_REGISTRY_" + name: value}
            done = subprocess.run(
                process.command(), env=env, capture_output=True, text=True, timeout=30
            )
            assert done.returncode == 1 and name.lower().replace("_", ".") in done.stderr


def test_the_process_checks_passwords_roles_and_certificates():
    def status(login):
        header = {"Authorization": "Basic " + base64.b64encode(login.encode()).decode()}
        return Registry(process.port, "", header).send("GET", "/subjects")[0]

    with Broker() as broker:
        authority, port = Authority(broker.own_dir), free_port()
        users, jaas = Path(broker.own_dir, "users"), Path(broker.own_dir, "jaas")
        digest = hashlib.md5(b"two").hexdigest()
        users.write_text(
            f"\ufeffa: one, admin\r\nb: MD5:{digest},x,user\r\nguest: g,other\r\n"
            "old: CRYPT:x,user\r\nc: OBF:1v2j1uum1xtv1zej1zer1xtn1uvk1v1v,user\r\n"
        )
        jaas.write_text(
            f'SR {{ org.eclipse.jetty.jaas.spi.PropertyFileLoginModule required file="{users}"; }};'
        )
        process = Standalone(
            broker.bootstrap,
            AUTHENTICATION_METHOD="BASIC",
            AUTHENTICATION_REALM="SR",
            AUTHENTICATION_ROLES="admin,user",
            AUTHENTICATION_SKIP_PATHS="/v1/*",
            OPTS=f"-Djava.security.auth.login.config={jaas}",
            SSL_KEYSTORE_LOCATION=authority.issue("registry").pkcs12(),
            SSL_KEYSTORE_PASSWORD=PASSWORD,
            SSL_TRUSTSTORE_LOCATION=authority.certificate,
            SSL_CLIENT_AUTHENTICATION="REQUIRED",
        )
        process.env["SCHEMA_REGISTRY_LISTENERS"] += f",https://127.0.0.1:{port}"
        with process:
            assert set(map(status, ("a:one", "b:two", "c:password"))) == {200}
            assert set(map(status, ("a:two", f"b:MD5:{digest}", "old:CRYPT:x", "a:"))) == {401}
            assert status("guest:g") == 403 and "user old" in process.log_tail()
            assert process.api.rejects("s", '"int"') == 401
            url = f"https://127.0.0.1:{port}/v1/metadata/id"
            urllib.request.urlopen(
                url, context=authority.client_context(authority.issue("c"))
            ).close()
            with contextlib.suppress(OSError):
                raise AssertionError(
                    urllib.request.urlopen(url, context=authority.client_context())
                )
            remote = {
                "confluent.schema.registry.url": process.api.url,
                "confluent.basic.auth.user.info": "a:one",
            }
            with one_node(remote) as (other, _):
                api, body = Api(other), {"value_subject": "s", "records": [{"value": 1}]}
                api.post("/topics", name="t", partitions=1)
                assert (
                    api.error("POST", "/topics/t/records", body)[0] == 404 and "'s'" in api.message
                )


def test_kafkas_tools_cannot_lose_the_schemas_of_the_built_in_registry():
    for is_created in (False, True):
        with one_node() as (broker, api), Client(broker.port) as client:
            topic = ("--bootstrap-server", broker.bootstrap, "--topic", "_schemas")
            alter = ("kafka-configs", *topic, "--alter", "--add-config")
            if is_created:
                client.create_topic("_schemas", cleanup_policy="compact")
                run_ottla("kafka-topics", *topic, "--delete")
                client.create_topic("_schemas", cleanup_policy="compact")
            assert api.register("a", '"int"') == 1
            assert "is protected" in str(run_ottla("kafka-topics", *topic, "--delete", status=1))
            assert "the schemas" in run_ottla(*alter, "cleanup.policy=delete", status=1).stderr
            run_ottla(*alter, "ottla.deletion.protection.enable=false")
            assert api.register("b", '"long"') == 2
            run_ottla("kafka-topics", *topic, "--delete")


cases.main("cluster", globals())
