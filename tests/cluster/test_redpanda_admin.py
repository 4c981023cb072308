#!/usr/bin/env python3
"""Redpanda's admin port, default ports and properties (docs/reference/image.md#redpandas-image)."""

import json
import os
import random
import sys
import tempfile

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
from certificates import Authority
from client import until
from image_nodes import Stack
from ottla import free_port
from redpanda_admin import HEALTH, SASL, USERS, call, redpanda, seeded, send, user, voter_count

CONFIG = "/v1/cluster_config"
REQUIRE = "--set redpanda.admin_api_require_auth=true"


def logs_in(node, name, password):
    return node.run("rpk", "cluster", "info", "--user", name, "--password", password)[0] == 0


def test_the_calls_of_the_console_and_of_health_checks():
    with Stack() as stack:
        node = redpanda(stack, "--node-id 4").start().wait_for_line("Started Kafka API server")
        (broker,) = call(node.admin + "/v1/brokers")
        assert (broker["node_id"], broker["is_alive"]) == (4, True)
        assert call(node.admin + "/v1/brokers/4") == broker
        assert '"is_healthy": true' in send(node.admin + HEALTH)[1]
        assert call(node.admin + "/v1/node_config")["node_id"] == 4
        assert call(node.admin + "/v1/partitions/redpanda/controller/0")["leader_id"] == 4
        assert call(node.admin + "/v1/cluster/partition_balancer/status")["status"] == "ready"
        assert call(node.admin + "/v1/features/license")["loaded"] is False
        assert call(node.admin + "/v1/features/enterprise")["violation"] is False
        assert "process_resident_memory_bytes" in send(node.admin + "/public_metrics")[1]
        for path in ("/v1/brokers/5", "/v1/security/roles", "/v1/transform/", "/v1/debug/bundle"):
            status, text = send(node.admin + path)
            assert status == json.loads(text)["code"] == 404
        assert send(node.admin + "/")[0] == 404
        node.stop()
        node.words = ("server", "-o", f"listeners=PLAINTEXT://127.0.0.1:{node.port}")
        node.start().ready()
        assert [send(node.admin + one)[0] for one in ("/", USERS, "/public_metrics")] == [
            200,
            404,
            404,
        ]


def test_a_new_cluster_takes_its_first_user_without_a_login():
    with Stack() as stack:
        node = redpanda(stack, *SASL).start().ready()
        assert "without a login. Set admin_api_require_auth" in node.log()
        for _ in range(2):
            call(node.admin + USERS, user("admin"))
        assert logs_in(node, "admin", "secret")
        init, rpk = stack.add(RPK_ADMIN_HOSTS=node.admin), ("rpk", "security", "user")
        init.output(*rpk, "create", "a/b c", "-p", "one")
        init.output(*rpk, "create", "a/b c", "-p", "one")
        for words in (["create", "-p", "two"], ["update", "--new-password", "two"], ["delete"]):
            assert "Without a login" in init.run(*rpk, words[0], "a/b c", *words[1:])[2], words
        assert send(node.admin + USERS, user("admin", algorithm="SCRAM-SHA-512"))[0] == 403
        call(node.admin + USERS + "/admin", user("admin"), "PUT")
        assert send(node.admin + USERS)[0] == 403
        change = {"upsert": {"log_retention_ms": 1}}
        assert send(node.admin + CONFIG, change, "PUT")[0] == 403
        assert logs_in(node, "a/b c", "one") and logs_in(node, "admin", "secret")
        call(node.admin + USERS, user("late"), login="late:secret")
        call(node.admin + USERS + "/late", None, "DELETE", "admin:secret")
        call(node.admin + CONFIG, change, "PUT", "admin:secret")
        call(node.admin + CONFIG, change, "PUT")
        login = ("--user", "admin", "--password", "secret")
        node.output(*rpk, "update", "a/b c", "--new-password", "two", *login)
        assert logs_in(node, "a/b c", "two") and not logs_in(node, "a/b c", "one")
        assert "no user" in node.run(*rpk, "update", "missing", "--new-password", "x", *login)[2]
        init.output(*rpk, "delete", "a/b c", *login)
        assert call(node.admin + USERS, login="admin:secret") == ["admin"]
        for path in ("/api/v1/users", "/api/v1" + USERS, "/registry/subjects"):
            assert send(node.admin + path)[0] == 401, path
        for path in ("/v1/topics", "/v1/../topics", "/v1/../api/v1/topics"):
            assert send(node.admin + path)[0] == 404, path
        for header in ({"Origin": "http://other.example"}, {"Host": "other.example"}):
            assert send(node.admin + USERS, user("web"), **header)[0] == 403
        assert send(node.admin + USERS, user("__redpanda_admin"))[0] == 400
        node.stop()
        call(node.start().ready().admin + USERS, user("admin"))
        node.output(*rpk, "delete", "__redpanda_admin", *login)
        assert send(node.admin + USERS)[0] == 401
        node.stop()
        assert send(node.start().ready().admin + USERS)[0] == 401
        assert call(node.admin + USERS, login="admin:secret") == ["admin"]


def test_a_required_login_leaves_only_health_and_metrics_open():
    for flags in (SASL, ()):
        with Stack() as stack:
            node = redpanda(stack, REQUIRE, *flags, RP_BOOTSTRAP_USER="admin:x").start().ready()
            for path in (USERS, CONFIG, "/v1/brokers", "/api/v1/topics", HEALTH + "/../../brokers"):
                assert send(node.admin + path)[0] == 401, path
            assert send(node.admin + USERS, user("ann"), login="admin:wrong")[0] == 401
            assert call(node.admin + HEALTH)["is_healthy"]
            assert send(node.admin + "/public_metrics")[0] == 200
            call(node.admin + USERS, user("ann"), login="admin:x")
            assert call(node.admin + "/v1/brokers", login="ann:secret")
            if flags:
                assert send(node.admin + USERS, user("bob"), login="ann:secret")[0] == 403
                assert send(node.admin + USERS + "/admin", None, "DELETE", "ann:secret")[0] == 403


def test_ottlas_own_http_keys_still_close_the_port():
    for key, value, status in (
        ("API_ENABLE", "false", 403),
        ("API_READ_ONLY", "true", 403),
        ("LISTENER_NAME", "KAFKA", 401),
    ):
        with Stack() as stack:
            node = redpanda(stack, *SASL, **{"KAFKA_OTTLA_HTTP_" + key: value}).start().ready()
            assert send(node.admin + USERS, user("admin"))[0] == status, key


@cases.tag("ci")
def test_every_node_serves_it_through_a_rolling_restart():
    with Stack() as stack:
        nodes = seeded(stack, 3, *SASL, RP_BOOTSTRAP_USER="admin:secret")
        for node in nodes:
            node.start().ready()
        until("three voters", lambda: voter_count(nodes[0], "admin:secret") == 3)
        for number, node in enumerate(nodes):
            other = nodes[number - 1].admin
            node.stop()
            until("a node down", lambda at=other, n=number: call(at + HEALTH)["nodes_down"] == [n])
            call(other + USERS, user(f"u{number}"))
            assert logs_in(node.start().ready(), f"u{number}", "secret")
            until("health", lambda at=node.admin: call(at + HEALTH)["is_healthy"])


def test_a_port_has_its_own_tls_and_login():
    with tempfile.TemporaryDirectory() as folder, Stack() as stack:
        authority = Authority(folder)
        identity, context = authority.issue("redpanda"), authority.client_context()
        tls = {"enabled": True, "cert_file": identity.certificate, "key_file": identity.key}
        inside, outside = f"127.0.0.1:{free_port()}", f"127.0.0.1:{free_port()}"
        node = redpanda(stack, f"--schema-registry-addr in://{inside},out://{outside}|http_basic")
        mutual = {"require_client_auth": True, "truststore_file": authority.certificate}
        sections = {
            "redpanda": {"admin_api_tls": [tls | mutual]},
            "schema_registry": {"schema_registry_api_tls": [tls | {"name": "out"}]},
        }
        node.write("/etc/redpanda/redpanda.yaml", json.dumps(sections))
        users = node.start().ready().admin.replace("http", "https") + USERS
        assert send(node.admin + USERS)[0] == 400 and send(users, context=context)[0] == 403
        call(users, user("ann"), context=authority.client_context(identity))
        assert call(f"http://{inside}/subjects") == []
        assert send(f"https://{outside}/subjects", context=context)[0] == 401
        assert call(f"https://{outside}/subjects", login="ann:secret", context=context) == []
        assert "redpanda_http" not in node.log()


def test_the_default_ports_follow_the_files_sections():
    with Stack() as stack:
        node = stack.add()

        def ports():
            out = node.output("redpanda", "start", "--print-settings")
            return [port for port in (8081, 8082) if f"listener=0.0.0.0:{port}" in out]

        assert ports() == [8081, 8082]
        for text, wanted in (
            ("redpanda: {}", []),
            ("pandaproxy: {}", [8082]),
            ("schema_registry:\r\n", [8081]),
        ):
            node.write("/etc/redpanda/redpanda.yaml", text)
            assert ports() == wanted, text


def test_tuning_is_accepted_and_safeguards_are_not_ignored():
    with Stack() as stack:
        node = redpanda(stack).start().ready()
        config = ("rpk", "cluster", "config")
        safeguards = (
            "audit_enabled=true",
            "cloud_storage_enabled=true",
            "tls_min_version=v1.3",
            "kafka_nodelete_topics=[a]",
            "storage_strict_data_init=true",
            "minimum_topic_replications=3",
            "rpc_server_tls.enabled=true",
        )
        for size, place in enumerate((node, stack.add(RPK_BROKERS=f"127.0.0.1:{node.port}")), 9000):
            for setting in ("topic_partitions_per_shard=7000", "enable_idempotence=true"):
                code, _, note = place.run(*config, "set", setting)
                assert code == 0 and "has no effect" in note, note
            for setting in (*safeguards, "enable_sasl=true", "superusers=[a]", "log_retension=1"):
                code, _, note = place.run(*config, "set", setting)
                assert code == 1 and "has no setting" in note, (setting, note)
            place.output(*config, "set", "kafka_batch_max_bytes", str(size))
            assert place.output(*config, "get", "kafka_batch_max_bytes") == f"{size}\n"
        for setting in safeguards:
            code, _, log = node.run(
                "redpanda", "start", "--print-settings --set redpanda." + setting
            )
            assert code == 1 and "cannot honour" in log, log
        node.output("redpanda", "start", "--print-settings --set redpanda.audit_enabled=false")
        node.output("rpk", "topic", "create", "a", "-c", "redpanda.remote.write=false")
        node.output("rpk", "topic", "alter-config", "a", "-s", "retention.local.target.ms=5")
        for setting in ("redpanda.remote.write=true", "flush.bytes=1"):
            assert node.run("rpk", "topic", "create", "b", "-c", setting)[0] == 1
        url, short = node.admin + CONFIG, {"log_retention_ms": 5}
        call(
            url, {"upsert": {"log_retention_ms": None}, "remove": ["kafka_batch_max_bytes"]}, "PUT"
        )
        assert send(url, {"upsert": short | {"enable_sasl": True}}, "PUT")[0] == 400
        assert send(url + "?dry_run=true", {"upsert": short}, "PUT")[0] == 400
        found = call(url)
        assert (found["log_retention_ms"], found["kafka_batch_max_bytes"]) == (-1, 1048588)


def test_wrong_bodies_get_an_error():
    chance = random.Random(1)
    values = [None, 1, 1.5, True, "", "\0", "x" * 40000, [], [1], {}, {"rack": []}, {"": "\0"}]
    with Stack() as stack:
        node = redpanda(stack).start().ready()
        for body in (b"", b"{", b"[]", b"\xff"):
            assert (
                send(node.admin + USERS, body)[0]
                == send(node.admin + CONFIG, body, "PUT")[0]
                == 400
            )
        for _ in range(60):
            body = user("u") | {chance.choice(["username", "algorithm"]): chance.choice(values)}
            assert send(node.admin + USERS, body)[0] == 400, str(body)[:200]
            body = {
                "upsert": {"log_segment_size": chance.choice(values)},
                "remove": chance.choice(values),
            }
            assert send(node.admin + CONFIG, body, "PUT")[0] == 400, str(body)[:200]
        assert call(node.admin + USERS) == []


if __name__ == "__main__":
    cases.main("cluster", globals())
