#!/usr/bin/env python3
"""The JSON API gives no one more than the Kafka listeners do."""

import atexit
import functools
import json
import os
import re
import socket
import ssl
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import acls
import cases
import metrics
from certificates import Authority
from client import Client, wait_for
from cluster import Cluster, log_bytes
from deployment import ADMIN, GUEST, Deployment
from http_api import Api
from ottla import Broker, free_port
from sasl import (
    ILLEGAL_STATE,
    PLAIN_MODULE,
    login_error,
    password_of,
    plain_users,
    sasl_broker,
    session,
)

FORBIDDEN = (403, "FORBIDDEN")
UNAUTHORIZED = (401, "UNAUTHORIZED")
TOPIC_DENIED = (403, "TOPIC_AUTHORIZATION_FAILED")
CLUSTER_DENIED = (403, "CLUSTER_AUTHORIZATION_FAILED")
RECORDS = {"records": [{"value": "v"}]}


def with_audit_logs(cluster):
    for broker in cluster.nodes.values():
        broker.overrides["ottla.audit.log"] = os.path.join(broker.own_dir, "audit.log")
    return cluster


def audited(broker, event, text):
    lines = acls.audit_lines(broker.overrides["ottla.audit.log"], event)
    return [line for line in lines if text in json.dumps(line)]


@functools.cache
def shared():
    cluster = with_audit_logs(Deployment(has_login=True))
    atexit.register(cluster.close)
    return cluster.start_all()


def rule(operation, name, user=GUEST, **more):
    fields = {"resource_type": "TOPIC", "resource_name": name, "operation": operation}
    return fields | {"principal": "User:" + user} | more


def grant(cluster, *rules):
    """Returns when all nodes have the ACLs."""
    for one in rules:
        Api(cluster[1], ADMIN).post("/acls", **one)
    for broker in cluster.nodes.values():
        with Client(broker.port) as client:
            acls.revoke(client, hostFilter="none")


def test_acls_hold_on_this_node_and_on_others():
    cluster = shared()
    guest = Api(cluster[1], GUEST)
    for node in (1, 2):
        name = f"on-{node}"
        path = f"/topics/{name}/records"
        cluster.create_on(name, [node])
        assert guest.items("/topics", search=name) == []
        assert guest.error("GET", "/topics/" + name) == TOPIC_DENIED
        grant(cluster, rule("DESCRIBE", name))
        assert guest.error("POST", path, RECORDS) == TOPIC_DENIED
        grant(cluster, rule("WRITE", name))
        guest.post(path, **RECORDS)
        assert guest.error("GET", path) == guest.error("DELETE", path, before=-1) == TOPIC_DENIED
        denial = wait_for("the audit", lambda n=node, t=name: audited(cluster[n], "denied", t))[-1]
        assert denial["user"] == GUEST and denial["address"].startswith("127.0.0.1:")
        grant(cluster, rule("READ", name))
        assert len(guest.read_all(name)) == 1
        (listed,) = guest.items("/topics", search=name, details=True)
        assert (listed["records"], listed["size_bytes"]) == (1, None)
        Api(cluster[1], ADMIN).delete("/acls", **rule("READ", name))
        grant(cluster)
        assert guest.error("GET", path) == TOPIC_DENIED


def test_users_never_share_a_connection():
    cluster = shared()
    cluster.create_on("secret", [2])
    grant(cluster, rule("DESCRIBE", "secret"))
    for _ in range(3):
        Api(cluster[1], ADMIN).post("/topics/secret/records", **RECORDS)
        assert Api(cluster[1], GUEST).error("GET", "/topics/secret/records") == TOPIC_DENIED


def test_an_acl_for_a_host_sees_the_http_clients_address():
    cluster = shared()
    cluster.create_on("near", [2])
    grant(cluster, rule("DESCRIBE", "near"), rule("WRITE", "near", host="127.0.0.7"))
    guest = Api(cluster[1], GUEST)
    guest.source = "127.0.0.7"
    guest.post("/topics/near/records", **RECORDS)
    guest.source = "127.0.0.1"
    assert guest.error("POST", "/topics/near/records", RECORDS) == TOPIC_DENIED


def test_administration_needs_its_rights_and_is_audited():
    cluster = shared()
    for node in cluster:
        guest, admin = Api(cluster[node], GUEST), Api(cluster[node], ADMIN)
        assert guest.error("POST", "/topics", {"name": "no"}) == TOPIC_DENIED
        assert guest.error("POST", "/acls", rule("ALL", "*")) == CLUSTER_DENIED
        for path in ("/acls", "/users", "/quotas", "/quorum", "/brokers/2/configs"):
            assert guest.error("GET", path) == CLUSTER_DENIED, path
        assert guest.error("GET", "/groups/g") == (403, "GROUP_AUTHORIZATION_FAILED")
        assert guest.get("/session")["cluster_operations"] == []
        assert "ALTER" in admin.get("/session")["cluster_operations"]
        assert {one["free_bytes"] for one in guest.get("/cluster")["brokers"]} == {None}
        admin.post("/topics", name=f"by-{node}")

        def changes(name=f"by-{node}"):
            return [one for n in cluster for one in audited(cluster[n], "change", name)]

        assert {one["user"] for one in wait_for("the audit", changes)} == {ADMIN}


def test_users_and_tokens_are_those_of_the_kafka_listeners():
    cluster = shared()
    admin, port = Api(cluster[2], ADMIN), cluster[2].sasl_port
    scram = "SCRAM-SHA-512"
    admin.call("PUT", "/users/dave", {"mechanism": scram, "password": password_of("dave")})
    assert admin.items("/users") == [{"name": "dave", "mechanisms": [scram]}]
    assert not login_error(port, "dave", mechanism=scram)
    dave = Api(cluster[2], "dave")
    token = dave.post("/tokens")
    assert token["owner"] == "User:dave" and dave.items("/tokens") == [token]
    assert Api(cluster[2], GUEST).items("/tokens") == []
    login = (token["id"], token["hmac"], scram, ",tokenauth=true")
    assert not login_error(port, *login)
    assert Api(cluster[2], token["id"], token["hmac"]).error("GET", "/session") == UNAUTHORIZED
    dave.delete("/tokens/" + token["id"])
    assert login_error(port, *login) and dave.items("/tokens") == []
    given = admin.post("/tokens", owner="dave")
    assert dave.items("/tokens") == [given]
    admin.delete("/tokens/" + given["id"])
    admin.delete("/users/dave")
    assert dave.error("GET", "/session") == UNAUTHORIZED
    assert admin.error("DELETE", "/users/dave") == (404, "RESOURCE_NOT_FOUND")


def test_a_users_quota_throttles_its_requests():
    cluster = shared()
    admin = Api(cluster[1], ADMIN)
    admin.call("PUT", "/users/slow", {"mechanism": "SCRAM-SHA-256", "password": "slow-secret"})
    admin.patch("/quotas", user="slow", values={"producer_byte_rate": 10000})
    assert admin.items("/quotas") == [{"user": "slow", "values": {"producer_byte_rate": 10000}}]
    cluster.create_on("metered", [3])
    grant(cluster, rule("WRITE", "metered", "slow"))

    def throttled():
        _, text = Api(cluster[3], ADMIN).fetch("/metrics")
        lines = [one for one in text.splitlines() if one.startswith("ottla_quota_throttled_total")]
        return sum(float(one.split()[-1]) for one in lines)

    admin.post("/topics/metered/records", records=[{"value": "v" * 120000}])
    assert throttled() == 0
    Api(cluster[1], "slow").post("/topics/metered/records", records=[{"value": "v" * 120000}])
    assert throttled() == 1
    admin.patch("/quotas", user="slow", values={"producer_byte_rate": None})
    admin.delete("/users/slow")
    assert admin.items("/quotas") == []


@cases.tag("slow")
def test_a_throttled_write_is_whole_and_later_requests_get_429():
    with Broker(metrics.listener()) as broker:
        api = Api(broker)
        api.post("/topics", name="t", partitions=4)
        api.patch("/quotas", client_id="ottla-http", values={"producer_byte_rate": 100})
        api.post(
            "/topics/t/records", records=[{"partition": n, "value": "v" * 30000} for n in range(4)]
        )
        assert api.error("POST", "/topics/t/records", RECORDS) == (429, "THROTTLING_QUOTA_EXCEEDED")


def test_an_address_without_connections_is_kept_out():
    limits = {"max.connections.per.ip": 0, "max.connections.per.ip.overrides": "127.0.0.1:100"}
    with Broker(metrics.listener() | limits) as broker:
        api = Api(broker)
        api.post("/topics", name="t")
        api.source = "127.0.0.7"
        assert api.error("GET", "/topics") == FORBIDDEN


def act_as(client, user, incarnation=b""):
    """The error code of PeerActAs as bytes; none if the connection was closed."""
    body = b"".join(len(text).to_bytes(2, "big") + text for text in (user, b"127.0.0.9:1"))
    frame = b"\x03\xfe\0\0\0\0\0\x01\xff\xff" + body + incarnation
    client.socket.sendall(len(frame).to_bytes(4, "big") + frame)
    return client.socket.recv(100)[8:]


def incarnation_of(cluster, node):
    """From the node's last RegisterBrokerRecord: its id, a flag, and the incarnation."""
    log = log_bytes(cluster[1].data_dir, "__cluster_metadata", 0)
    head = re.escape(node.to_bytes(4, "big")) + b"\0"
    found = re.findall(b"\x01\0[\x02-\x09]" + head + b"(.{16})", log, re.DOTALL)
    return found and found[-1]


def test_only_a_node_may_act_as_another_user():
    with acls.users() as users:
        cluster = with_audit_logs(Cluster(3))
        for broker in cluster.nodes.values():
            users.secure(broker).overrides |= {"inter.broker.listener.name": "SSL"}
            broker.overrides["super.users"] = "User:ANONYMOUS;User:broker"
        with cluster:
            proof = wait_for("the registration", lambda: incarnation_of(cluster, 2))
            for user, incarnation, result in (
                ("broker", proof, b"\0\0"),
                ("broker", b"", b""),  # ClusterAction is not enough
                ("broker", b"x" * 16, b""),
                ("guest", proof, b""),
            ):
                with users.connect(cluster[1], user) as client:
                    assert act_as(client, b"admin", incarnation) == result, (user, incarnation)
            with Client(cluster[1].port) as client:
                assert act_as(client, b"admin", proof) == b""
            (line,) = wait_for("the audit", lambda: audited(cluster[1], "change", "PeerActAs"))
            assert line["user"] == "broker" and line["address"].startswith("127.0.0.1:"), line
            assert line["request"] == {
                "user": "admin",
                "address": "127.0.0.9:1",
                "incarnation": "[hidden]",
            }


@cases.tag("slow")
def test_an_expiring_login_between_nodes_is_replaced():
    own = f'username="node" password="{password_of("node")}"'
    users = plain_users("node", GUEST).replace(PLAIN_MODULE, f"{PLAIN_MODULE} {own}")
    settings = {
        "inter.broker.listener.name": "SASL_PLAINTEXT",
        "sasl.enabled.mechanisms": "PLAIN",
        "sasl.mechanism.inter.broker.protocol": "PLAIN",
        "listener.name.sasl_plaintext.plain.sasl.jaas.config": users,
        "connections.max.reauth.ms": 4000,
    }
    cluster = Cluster(3, settings)
    for broker in cluster.nodes.values():
        broker.sasl_port = free_port()
        broker.overrides |= metrics.listener()
        broker.overrides["listeners"] += f",SASL_PLAINTEXT://127.0.0.1:{broker.sasl_port}"
    with cluster:
        cluster.create_on("t", [2])
        assert Api(cluster[1], GUEST).items("/topics/t/records", wait_ms=5000) == []
        with session(cluster[2].sasl_port, GUEST) as client:
            proof = wait_for("the registration", lambda: incarnation_of(cluster, 1))
            assert act_as(client, b"ANONYMOUS", proof) == b"\0\0"
            assert client.call("SaslHandshake", 1, mechanism="PLAIN")["errorCode"] == ILLEGAL_STATE


def test_nodes_reach_each_other_with_their_own_tls_and_login():
    own = f'username="node" password="{password_of("node")}"'
    users = plain_users("node", GUEST).replace(PLAIN_MODULE, f"{PLAIN_MODULE} {own}")
    settings = acls.AUTHORIZER | {
        "super.users": "User:ANONYMOUS;User:node",
        "inter.broker.listener.name": "SASL_SSL",
        "sasl.enabled.mechanisms": "PLAIN",
        "sasl.mechanism.inter.broker.protocol": "PLAIN",
        "listener.name.sasl_ssl.plain.sasl.jaas.config": users,
    }
    cluster = with_audit_logs(Cluster(3, settings))
    authority = Authority(cluster[1].own_dir)
    stores = {"ssl.keystore.location": authority.issue("broker").pem}
    stores["ssl.truststore.location"] = authority.certificate
    for broker in cluster.nodes.values():
        broker.overrides |= stores | metrics.listener()
        broker.overrides["listeners"] += f",SASL_SSL://127.0.0.1:{free_port()}"
    with cluster:
        cluster.create_on("t", [2])
        with cluster.connect(1) as client:
            acls.grant(client, acls.acl(GUEST, acls.WRITE, acls.TOPIC, "t"))
        with cluster.connect(2) as client:
            acls.revoke(client, hostFilter="none")
        guest = Api(cluster[1], GUEST)
        guest.post("/topics/t/records", **RECORDS)
        assert guest.error("GET", "/topics/t/records") == TOPIC_DENIED
        assert Api(cluster[1]).error("GET", "/topics") == UNAUTHORIZED


def test_a_sasl_broker_needs_its_login_for_the_api_without_any_setting():
    with sasl_broker(metrics.listener()) as broker:
        assert Api(broker).error("GET", "/topics") == UNAUTHORIZED
        assert Api(broker, "alice", "wrong").error("GET", "/topics") == UNAUTHORIZED
        assert Api(broker, "alice").get("/session")["user"] == "alice"
        assert "Basic" in Api(broker).send("GET", "/topics").getheader("WWW-Authenticate")
        scripted = Api(broker).send("GET", "/topics", headers={"X-Requested-With": "console"})
        assert (scripted.status, scripted.getheader("WWW-Authenticate")) == (401, None)
        assert metrics.get(broker, "/metrics")[0] == 200


def secured(**settings):
    """A broker with an open listener for the harness, and one that needs a certificate."""
    broker = Broker(metrics.listener())
    broker.authority = Authority(broker.own_dir)
    broker.overrides |= {
        "listeners": f"PLAINTEXT://{broker.bootstrap},SSL://127.0.0.1:{free_port()}",
        "ssl.keystore.location": broker.authority.issue("broker").pem,
        "ssl.truststore.location": broker.authority.certificate,
        "ssl.client.auth": "required",
        **settings,
    }
    return broker


def assert_off(broker, words):
    api = Api(broker)
    assert api.error("GET", "/topics") == FORBIDDEN and words in api.message, api.message
    api.headers["Accept"] = "text/html"
    assert words in api.fetch("/")[1] and api.fetch("/console/app.js")[0] == 404
    assert words in broker.log_tail(100) and metrics.get(broker, "/metrics")[0] == 200


def test_it_is_off_beside_client_certificates_until_configured():
    with secured() as broker:
        assert_off(broker, "needs a client certificate")
    with secured(**{"ottla.http.listener.name": "SSL"}) as broker:
        context = broker.authority.client_context(broker.authority.issue("alice"))
        assert Api(broker, context=context).get("/session")["user"] == "CN=alice"
        anonymous = ssl.create_default_context(cafile=broker.authority.certificate)
        assert Api(broker, context=anonymous).error("GET", "/topics") == FORBIDDEN
        plain = Api(broker)
        assert plain.error("GET", "/topics") == (400, "INVALID_REQUEST")
        plain.headers["Accept"] = "text/html"
        assert plain.fetch("/") == (400, "This path needs https.\n")


def test_it_is_off_where_http_is_bound_more_widely_or_by_its_setting():
    def wide(enable):
        settings = {"ottla.http.api.enable": enable, "ottla.http.api.read.only": "true"}
        return Broker({metrics.KEY: f"0.0.0.0:{free_port()}", **settings})

    with wide("auto") as broker:
        assert_off(broker, "bound more widely")
    with wide("true") as broker:
        assert Api(broker).items("/topics") == []
    with Broker(metrics.listener() | {"ottla.http.api.enable": "false"}) as broker:
        assert_off(broker, "ottla.http.api.enable is false")


def test_other_origins_and_unknown_hosts_are_rejected():
    with Broker(metrics.listener() | {"ottla.http.allowed.hosts": "kafka.example"}) as broker:
        api = Api(broker)
        own = "{}:{}".format(*api.address)
        for number, headers in enumerate(
            (
                {"Origin": "http://" + own, "Sec-Fetch-Site": "same-origin"},
                {"Host": "Kafka.Example", "Origin": "https://kafka.example"},
                {"Host": "localhost:80"},
                {"Host": "[::1]:9404"},
            )
        ):
            api.headers = headers
            api.post("/topics", name=f"t{number}")
        for headers in (
            {"Origin": "http://other.example"},
            {"Origin": "null"},
            {"Origin": "http://127.0.0.1:1"},
            {"Sec-Fetch-Site": "cross-site"},
            {"Sec-Fetch-Site": "same-site"},
            {"Host": "localhost.other.example"},
            {"Host": "other.example", "Origin": "http://other.example"},
        ):
            api.headers = headers
            assert api.error("POST", "/topics", {"name": "no"}) == FORBIDDEN, headers
            assert api.error("GET", "/topics") == FORBIDDEN, headers
        paths = ("/", "/console/app.js", "/metrics", "/health/live", "/health/ready")
        assert [api.fetch(path)[0] for path in paths] == [403, 403, 200, 200, 200]
        assert Api(broker).get("/topics")["total"] == 4


def test_a_body_is_never_taken_for_a_request():
    with Broker(metrics.listener()) as broker:
        api = Api(broker)
        api.post("/topics", name="t")
        hidden = "DELETE /api/v1/topics/t HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n"
        for method in ("HEAD", "TRACE", "QUERY"):
            head = f"{method} /health/live HTTP/1.1\r\nContent-Length: {len(hidden)}\r\n\r\n"
            with socket.create_connection(api.address, timeout=60) as connection:
                connection.sendall((head + hidden).encode())
                assert connection.makefile().read().count("HTTP/1.1 ") == 1, method
        assert api.get("/topics")["total"] == 1


def test_read_only_rejects_every_documented_change():
    with Broker(metrics.listener() | {"ottla.http.api.read.only": "true"}) as broker:
        api = Api(broker)
        changes = [
            (method.upper(), path.replace("{", "").replace("}", ""))
            for path, operations in api.get("/openapi.json")["paths"].items()
            for method in operations
            if method not in ("get", "parameters")
        ]
        assert len(changes) > 15 and api.get("/session")["read_only"]
        assert {api.error(*change) for change in changes} == {(403, "READ_ONLY")}


if __name__ == "__main__":
    cases.main("cluster", globals())
