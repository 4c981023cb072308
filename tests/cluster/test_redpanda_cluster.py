#!/usr/bin/env python3
"""Redpanda's cluster properties, the nodes' user and the SASL mechanisms."""

import json
import os
import sys
import tempfile

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
from client import NONE, Client, until
from identity_providers import AUDIENCE, ISSUER, Issuer, SigningKey, unsigned_token
from image_nodes import WAIT_S, Stack
from redpanda_admin import (
    BOOTSTRAP_FILE,
    HEALTH,
    SASL,
    USERS,
    call,
    redpanda,
    seeded,
    send,
    takes_token,
    user,
    voter_count,
)
from sasl import PLAIN_MODULE, login_error, session

SCRAM = "SCRAM-SHA-256"
CLOSED = {
    "enable_sasl": True,
    "admin_api_require_auth": True,
    "superusers": ["ops"],
    "log_retention_ms": None,
    "default_topic_partitions": 3,
}


def closed_stack(stack, count, **options):
    """Only the first node has the properties, and it runs."""
    nodes = seeded(stack, count, RP_BOOTSTRAP_USER="admin:secret", **options)
    nodes[0].write(BOOTSTRAP_FILE, json.dumps(CLOSED))
    nodes[0].start().ready()
    for name in ("ops", "ann"):
        call(nodes[0].admin + USERS, user(name), login="admin:secret")
    return nodes


def check_closed(node):
    assert send(node.admin + USERS + "/ops", user("ops", "other"), "PUT")[0] == 401
    assert send(node.admin + USERS, user("bob"), login="ann:secret")[0] == 403
    assert call(node.admin + USERS, login="ops:secret") == ["admin", "ann", "ops"]
    assert "is_healthy" in call(node.admin + HEALTH)
    found = node.output(*node.words, "--print-settings").splitlines()
    assert {"log.retention.ms=-1", "num.partitions=3"} <= set(found), found
    assert "listener.security.protocol.map=KAFKA:SASL_PLAINTEXT" in "\n".join(found)


def stops(node, cause):
    assert node.start().process.wait(WAIT_S) == 1 and cause in node.log(), node.log()


def test_properties_outlive_their_files_and_reach_new_nodes():
    with Stack() as stack:
        first, added = closed_stack(stack, 2)
        first.stop()
        os.remove(first.root + BOOTSTRAP_FILE)
        del first.env["RP_BOOTSTRAP_USER"]
        added.start().wait_for_line("Waiting for the cluster's properties")
        first.start()
        for node in (first.ready(), added.ready()):
            check_closed(node)
            assert os.stat(node.root + "/data/.redpanda").st_mode & 0o007 == 0
            assert "Unknown keys" not in node.log()


def test_a_new_node_follows_or_does_not_start():
    with Stack() as stack:
        first, added = closed_stack(stack, 2)
        for name, value in (
            ("admin_api_require_auth", False),
            ("enable_sasl", False),
            ("kafka_enable_authorization", False),
            ("superusers", ["ops", "ann"]),
            ("log_retention_ms", 1),
            ("log_cleanup_policy", "compact"),
        ):
            added.write(BOOTSTRAP_FILE, json.dumps(CLOSED | {name: value}))
            stops(added, f"the cluster has other values of {name}.")
        os.remove(added.root + BOOTSTRAP_FILE)
        del added.env["RP_BOOTSTRAP_USER"]
        stops(added, "needs a super user in RP_BOOTSTRAP_USER")
        for login in ("admin:wrong", "ann:secret"):
            added.env["RP_BOOTSTRAP_USER"] = login
            assert added.start().wait_for_line("a super user's current password").stop() == 1
        assert os.listdir(added.root + "/data") == []
        for name, is_told in (("ann", False), ("ops", True)):
            with session(first.port, name, "secret", SCRAM) as client:
                response = client.call("DescribeLoad", 0, includeRedpanda=True)
            assert (response["errorCode"] == NONE) == bool(response["redpanda"]) == is_told
        first.stop()
        first.write("/data/.redpanda", '{"version":1')
        stops(first, ".redpanda is corrupt")


def test_a_changed_property_closes_all_nodes():
    with Stack() as stack:
        first, added = seeded(stack, 2, *SASL, RP_BOOTSTRAP_USER="admin:secret")
        first.start().ready()
        assert call(added.start().ready().admin + USERS, user("ann")) == {}
        first.stop()
        first.write(BOOTSTRAP_FILE, "admin_api_require_auth: true\nretention_bytes: 9000000")
        first.start().ready()
        until("the closed port", lambda: send(added.admin + USERS)[0] == 401)
        assert "is_healthy" in call(first.admin + HEALTH)
        added.stop()
        assert "is_healthy" in call(added.start().ready().admin + HEALTH)
        assert "log.retention.bytes=9000000" in added.output(*added.words, "--print-settings")


@cases.tag("ci")
def test_the_first_user_may_change_and_go_during_a_rolling_restart():
    with Stack() as stack:
        nodes = closed_stack(stack, 3, are_all_seeds=True)
        for node in nodes[1:]:
            check_closed(node.start().ready())
        until("three voters", lambda: voter_count(nodes[0], "ops:secret") == 3)
        os.remove(nodes[0].root + BOOTSTRAP_FILE)
        users = nodes[0].admin + USERS
        call(users + "/admin", user("admin", "new"), "PUT", "ops:secret")
        for method, body in (("PUT", user("__redpanda_node")), ("DELETE", None)):
            status, text = send(users + "/__redpanda_node", body, method, "ops:secret")
            assert status == 400 and "log in to each other" in text, text
        rpk = ("rpk", "security", "user", "-X", "user=ops", "-X", "pass=secret")
        assert "log in to each other" in nodes[0].run(*rpk, "delete", "__redpanda_node")[2]
        for node in nodes:
            node.stop()
            check_closed(node.start().ready())
            assert login_error(node.port, "__redpanda_node", "secret", SCRAM) != NONE
        cluster_id = call(nodes[0].admin + "/api/v1/cluster", login="ops:secret")["id"]
        nodes[0].wipe().env["RP_BOOTSTRAP_USER"] = "admin:new"
        check_closed(nodes[0].start().ready())
        assert call(nodes[0].admin + "/api/v1/cluster", login="ops:secret")["id"] == cluster_id
        nodes[1].output(*rpk, "delete", "admin")
        for node in nodes:
            node.stop()
        for node in [node.start() for node in nodes]:
            assert call(node.ready().admin + USERS, login="ops:secret") == ["ann", "ops"]


def test_each_mechanism_works_or_stops_a_first_start():
    with tempfile.TemporaryDirectory() as folder, Stack() as stack:
        key = SigningKey(folder, "a")
        node = redpanda(stack, *SASL, RP_BOOTSTRAP_USER="admin:secret")
        for name, value in (
            ("sasl_mechanisms", ["OAUTHBEARER"]),
            ("sasl_mechanisms", ["SCRAM", "OAUTHBEARER"]),
            ("sasl_mechanisms", ["SCRAM", "PLAIN"]),
            ("sasl_mechanisms", ["GSSAPI", "SCRAM"]),
            ("sasl_mechanisms", ["SCRAM", "OTHER"]),
            ("http_authentication", ["BASIC", "OIDC"]),
        ):
            node.write(BOOTSTRAP_FILE, json.dumps({name: value}))
            stops(node, "security or durability: redpanda." + name)
        properties = {"sasl_mechanisms": ["SCRAM", "PLAIN", "OAUTHBEARER"]}
        provider = {
            "KAFKA_SASL_OAUTHBEARER_JWKS_ENDPOINT_URL": Issuer([key]).url + "/jwks",
            "KAFKA_SASL_OAUTHBEARER_EXPECTED_ISSUER": ISSUER,
            "KAFKA_SASL_OAUTHBEARER_EXPECTED_AUDIENCE": AUDIENCE,
        }
        node.env |= provider | {"KAFKA_SASL_JAAS_CONFIG": PLAIN_MODULE + ' user_ann="a";'}
        for name, value in (("oidc_principal_mapping", "$.mail"), ("http_authentication", "OIDC")):
            node.write(BOOTSTRAP_FILE, json.dumps(properties | {name: value}))
            stops(node, "security or durability: redpanda." + name)
        node.write(BOOTSTRAP_FILE, json.dumps(properties | {"oidc_token_audience": AUDIENCE}))
        node.start().ready()
        assert login_error(node.port, "admin", "secret", SCRAM) == NONE
        assert login_error(node.port, "ann", "a") == NONE
        assert takes_token(node, key.token("admin"))
        assert not takes_token(node, unsigned_token("admin"))
        node.stop()
        node.env = {name: value for name, value in node.env.items() if name not in provider}
        assert "sasl_mechanisms=OAUTHBEARER" in node.start().ready().log()
        with Client(node.port) as client:
            offered = client.call("SaslHandshake", 1, mechanism="OAUTHBEARER")["mechanisms"]
        assert sorted(offered) == ["PLAIN", SCRAM, "SCRAM-SHA-512"]


def test_unknown_properties_of_access_or_retention_stop_a_first_start():
    decisive = (
        "kafka_connections_max_overrides=[a:0]",
        "storage_ignore_timestamps_in_future_sec=5",
        "group_offset_retention_sec=null",
        "max_future_retention_ms=1",
        "rpc_future_auth=true",
        "oidc_group_claim_path=$.groups",
    )
    harmless = (
        "retention_local_target_ms_default=1",
        "transaction_coordinator_delete_retention_ms=1",
        "sasl_kerberos_principal=redpanda",
        "oidc_token_audience=redpanda",
        "kafka_api_tls.enabled=false",
        "kafka_api_tls.require_client_auth=true",
        "kafka_connections_max_overrides=[]",
        "sasl_mechanisms=[SCRAM,PLAIN]",
        "future_tuning=1",
    )
    with Stack() as stack:
        node = redpanda(stack)

        def check(setting):
            return node.run(*node.words, "--print-settings --set redpanda." + setting)

        for setting in harmless:
            assert check(setting)[0] == 0, setting
        for setting in decisive:
            code, _, log = check(setting)
            assert code == 1 and "durability: redpanda." + setting.split("=")[0] in log, log
        assert "log.cleaner.max.compaction.lag.ms=7" in check("max_compaction_lag_ms=7")[1]
        assert "log.cleaner.delete.retention.ms=31536" in check("tombstone_retention_ms=null")[1]
        node.start().ready()
        for setting in decisive:
            code, _, log = check(setting)
            assert code == 0 and "cannot honour" in log, log
            assert node.run("rpk", "cluster", "config", "set", setting)[0] == 1, setting


if __name__ == "__main__":
    cases.main("cluster", globals())
