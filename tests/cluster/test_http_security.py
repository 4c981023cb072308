#!/usr/bin/env python3
"""TLS, logins and ACLs on the HTTP listener."""

import base64
import hashlib
import json
import os
import socket
import ssl
import subprocess
import sys
import time
from contextlib import ExitStack, closing
from pathlib import Path

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
import metrics
from certificates import Authority
from client import Client, wait_for
from cluster import Cluster
from http_api import Api
from ottla import Broker
from sasl import alter_users, password_of, plain_users, sasl_broker, upsertion

NAME = "ottla.http.listener.name"
CLUSTER, LITERAL, DESCRIBE, ALLOW = 4, 3, 8, 3


def basic(user, password=None):
    pair = f"{user}:{password_of(user) if password is None else password}"
    return "Basic " + base64.b64encode(pair.encode()).decode()


def trusting(authority, identity=None):
    context = ssl.create_default_context(cafile=authority.certificate)
    if identity is not None:
        context.load_cert_chain(identity.pem)
    return context


def get(broker, authorization=None, context=None, path="/metrics"):
    """The response, with its body as `text`."""
    with closing(Api(broker, context=context).connect()) as connection:
        headers = {"Connection": "close"}
        headers |= {"Authorization": authorization} if authorization else {}
        connection.request("GET", path, headers=headers)
        response = connection.getresponse()
        response.text = response.read().decode()
        return response


def with_tls(name="SSL", **settings):
    broker = Broker(metrics.listener() | {NAME: name})
    broker.authority = Authority(broker.own_dir)
    broker.overrides["ssl.keystore.location"] = broker.authority.issue("broker").pem
    broker.overrides["ssl.truststore.location"] = broker.authority.certificate
    broker.overrides["ottla.audit.log"] = os.path.join(broker.own_dir, "audit.log")
    broker.overrides |= settings
    return broker


def with_login(**settings):
    broker = sasl_broker(metrics.listener() | {NAME: "sasl_plaintext"} | settings)
    broker.overrides["ottla.audit.log"] = os.path.join(broker.own_dir, "audit.log")
    return broker


def audited(broker, text):
    """Waits for the lines of the audit log that have the text."""
    path = Path(broker.overrides["ottla.audit.log"])
    found = wait_for(text, lambda: [one for one in path.read_text().splitlines() if text in one])
    return [json.loads(line) for line in found]


def assert_health_is_open(broker, *contexts):
    for context in contexts:
        assert get(broker, context=context, path="/health/live").status == 200
        wait_for("readiness", lambda c=context: get(broker, None, c, "/health/ready").status == 200)


def test_tls_carries_a_large_scrape_and_health_checks_may_be_plain():
    with with_tls() as broker:
        context = trusting(broker.authority)
        with Client(broker.port) as client:
            client.create_topic("t" * 200, 1000)
        assert_health_is_open(broker, None, context)
        text = wait_for(
            "a scrape", lambda: get(broker, context=context).text.split("t" * 200)[9000:]
        )
        assert text[-1].endswith("\n")
        with closing(Api(broker, context=context).connect()) as connection:
            for _ in range(3):
                connection.request("GET", "/metrics", body=b"x" * 60000)
                assert len(connection.getresponse().read()) > 2_000_000
        plain = get(broker)
        assert (plain.status, plain.text) == (400, "This path needs https.\n")
        assert "on https://127.0.0.1" in broker.log_tail(100)


def test_the_certificate_is_reloaded():
    with with_tls() as broker:
        other = Authority(broker.own_dir, "other")
        other.issue("broker")
        wait_for("the reload", lambda: "Reloaded the certificates for HTTP" in broker.log_tail())
        assert get(broker, context=trusting(other)).status == 200


def test_a_client_certificate_is_a_login():
    rules = {"ssl.principal.mapping.rules": "RULE:CN=(a.*)/$1/", "ssl.client.auth": "required"}
    with with_tls(**rules) as broker:
        authority = broker.authority
        assert_health_is_open(broker, None, trusting(authority))
        assert get(broker, context=trusting(authority, authority.issue("alice"))).status == 200
        assert get(broker, context=trusting(authority)).status == 403
        assert get(broker, context=trusting(authority, authority.issue("bob"))).status == 403
        assert audited(broker, "CN=bob")
        for wrong in (Authority(broker.own_dir, "a").issue("a1"), authority.issue("a2", days=-1)):
            try:
                get(broker, context=trusting(authority, wrong))
                raise AssertionError("a wrong certificate was taken")
            except OSError:
                pass
        wait_for("the log", lambda: "TLS failed: certificate has expired" in broker.log_tail())


def test_basic_takes_the_plain_and_scram_users():
    with with_login() as broker, Client(broker.port) as client:
        users = [upsertion("c,=ö", "p:ä ss"), upsertion("dave", "other", "SCRAM-SHA-512")]
        assert set(alter_users(client, users).values()) == {0}
        assert_health_is_open(broker, None)
        for header in (basic("alice"), basic("c,=ö", "p:ä ss"), basic("dave", "other")):
            assert "ottla_ready 1" in get(broker, header).text
        assert get(broker, "bASIC  " + basic("bob")[6:], path="/").status == 200
        alter_users(client, deletions=[{"name": "dave", "mechanism": 2}])
        assert get(broker, basic("dave", "other")).status == 401


def test_a_node_without_its_users_yet_asks_for_a_retry():
    login = {"listener.name.sasl_plaintext.sasl.enabled.mechanisms": "SCRAM-SHA-256"}
    with closing(Cluster(3, metrics.listener() | {NAME: "sasl_plaintext"} | login)) as cluster:
        broker = cluster.start(1, wait=False)
        wait_for("the listener", lambda: get(broker, path="/health/live"))
        for path in ("/registry/subjects", "/api/v1/topics"):
            response = get(broker, basic("dave"), path=path)
            assert response.status == 503, response.text


def test_failed_logins_look_alike_and_are_audited():
    malformed = ("Basic", "Basic !!", "Digest a", "Bearer a", basic("", "x"), basic("alice", ""))
    wrong = (basic("alice", "wrong-secret"), basic("mallory"), basic("\0alice\0alice-secret", "x"))
    with with_login() as broker:
        responses = [get(broker, header) for header in (None, *malformed, *wrong)]
        seen = {(one.status, one.text, one.getheader("WWW-Authenticate")) for one in responses}
        challenge = 'Basic realm="Ottla", charset="UTF-8"'
        assert seen == {(401, "This path needs a valid login.\n", challenge)}
        for header in wrong[:2]:
            began = time.monotonic()
            get(broker, header)
            assert time.monotonic() - began > 0.09
        assert audited(broker, "mallory") and audited(broker, '"HTTP"')
        assert "secret" not in broker.log_tail(100) + json.dumps(audited(broker, "{"))


def unsigned_token(**claims):
    parts = (json.dumps(part).encode() for part in ({"alg": "none"}, claims))
    return "Bearer " + "".join(
        base64.urlsafe_b64encode(p).decode().rstrip("=") + "." for p in parts
    )


def test_a_name_of_its_own_with_tls_tokens_and_acls():
    settings = {
        "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,HTTP:SASL_SSL",
        "listener.name.http.sasl.enabled.mechanisms": "OAUTHBEARER,PLAIN",
        "listener.name.http.plain.sasl.jaas.config": plain_users("root"),
        "listener.name.http.oauthbearer.sasl.jaas.config": "org.apache.kafka.common.security."
        'oauthbearer.OAuthBearerLoginModule required unsecuredLoginStringClaim_sub="node";',
        "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        "super.users": "User:ANONYMOUS;User:root",
    }
    with with_tls("HTTP", **settings) as broker, Client(broker.port) as client:
        context = trusting(broker.authority)
        token = unsigned_token(sub="scraper", exp=time.time() + 600)
        assert get(broker, basic("root"), context).status == 200
        assert get(broker, basic("root")).status == 400
        assert get(broker, unsigned_token(sub="root", exp=1), context).status == 401
        assert get(broker, token, context).status == 403
        assert audited(broker, "/metrics")
        acl = {"resourceType": CLUSTER, "resourceName": "kafka-cluster", "host": "127.0.0.1",
               "resourcePatternType": LITERAL, "principal": "User:scraper", "operation": DESCRIBE,
               "permissionType": ALLOW}  # fmt: skip
        assert client.call("CreateAcls", 2, creations=[acl])["results"][0]["errorCode"] == 0
        assert get(broker, token, context).status == 200


def test_abandoned_logins_and_handshakes_leave_nothing_behind():
    settings = {"sasl.enabled.mechanisms": "SCRAM-SHA-512"}
    with with_tls("SASL_SSL", **settings) as broker, ExitStack() as stack:
        with Client(broker.port) as client:
            alter_users(client, [upsertion("alice", password_of("alice"), "SCRAM-SHA-512")])
        context, descriptors = trusting(broker.authority), f"/proc/{broker.pid}/fd"
        before = len(os.listdir(descriptors))
        for number in range(300):
            connection = stack.enter_context(closing(Api(broker, context=context).connect()))
            if number % 3 == 0:
                connection.sock = socket.create_connection(metrics.address(broker))
                connection.sock.sendall(b"\x16" + hashlib.sha256(b"%d" % number).digest()[:number])
            else:
                connection.request("GET", "/metrics", headers={"Authorization": basic("mallory")})
            if number % 2 == 0:
                connection.close()
        assert len(os.listdir(descriptors)) < before + 64 * 5 + 10
        assert get(broker, basic("alice"), context).status == 200
        stack.close()
        wait_for("the descriptors", lambda: len(os.listdir(descriptors)) < before + 10)
        last = stack.enter_context(closing(Api(broker, context=context).connect()))
        last.request("GET", "/metrics", headers={"Authorization": basic("mallory")})
        broker.stop()


def test_a_wrong_setting_stops_the_start():
    for settings, text in (
        ({NAME: "NOWHERE"}, "ottla.http.listener.name: listener.security.protocol.map"),
        ({NAME: "SSL"}, "ssl.keystore.location"),
        ({NAME: "SASL_PLAINTEXT"}, "sasl.enabled.mechanisms"),
    ):
        with closing(Broker(metrics.listener() | settings)) as broker:
            done = subprocess.run(broker.command(), capture_output=True, timeout=30, check=False)
            assert done.returncode == 1 and text in done.stderr.decode(), done.stderr


if __name__ == "__main__":
    cases.main("cluster", globals())
