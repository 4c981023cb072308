#!/usr/bin/env python3
"""OAUTHBEARER in the broker: signatures, key rotation, the JWKS endpoint, and logins of nodes."""

import functools
import hmac
import os
import socket
import sys
import tempfile
import time
from contextlib import closing

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
from certificates import Authority
from client import NONE, Client, wait_for, wait_log
from cluster import Cluster
from identity_providers import (
    AUDIENCE,
    CLIENT_SECRET,
    ISSUER,
    Issuer,
    SigningKey,
    claims_of,
    encode,
    unsigned_token,
)
from ottla import BrokerError
from sasl import FAILED, sasl_broker
from secured import VALIDATOR, jaas

KEYS = "sasl.oauthbearer.jwks.endpoint."
EXPECTED = {
    "sasl.enabled.mechanisms": "OAUTHBEARER",
    "sasl.oauthbearer.expected.issuer": ISSUER,
    "sasl.oauthbearer.expected.audience": "other," + AUDIENCE,
    "connection.failed.authentication.delay.ms": 0,
}
OWN = "listener.name.sasl_plaintext.oauthbearer."
MODULE = {OWN + "sasl.jaas.config": jaas("OAUTHBEARER")}
SCRATCH = tempfile.TemporaryDirectory(prefix="ottla-oauth-")


@functools.cache
def key(name, algorithm="ES256", bits=2048):
    return SigningKey(SCRATCH.name, name, algorithm, bits)


def broker_for(url, **more):
    return sasl_broker({**EXPECTED, KEYS + "url": url, **more})


def send(client, token):
    assert client.call("SaslHandshake", 1, mechanism="OAUTHBEARER")["errorCode"] == NONE
    return client.call("SaslAuthenticate", 2, authBytes=f"n,,\1auth=Bearer {token}\1\1".encode())


def accepts(broker, token):
    with Client(broker.sasl_port, 10.0) as client:
        response = send(client, token)
        assert response["errorCode"] == NONE, response
        if not response["authBytes"]:
            return client.call("Metadata", 1, topics=[])["brokers"] != []
        assert response["authBytes"] == b'{"status":"invalid_token"}'
        response = client.call("SaslAuthenticate", 2, authBytes=b"\1")
        assert response["errorCode"] == FAILED and "invalid_token" in response["errorMessage"]
        return False


def test_signatures():
    keys = [key(name, name) for name in ("RS256", "ES256", "ES384", "ES512", "EdDSA")]
    rsa, weak = keys[0], key("weak", "RS256", 1024)
    with broker_for(Issuer([*keys, weak]).url + "/jwks") as broker:
        tokens = [one.token("alice") for one in keys]
        tokens += [
            rsa.token("alice", name) for name in ("RS384", "RS512", "PS256", "PS384", "PS512")
        ]
        tokens += [keys[1].token("alice", header={"kid": None}, padding="x" * 100000)]
        for token in tokens:
            header, _, signature = token.split(".")
            assert accepts(broker, token), header
            assert not accepts(broker, f"{header}.{encode(claims_of('admin'))}.{signature}")
            assert not accepts(broker, token[: -len(signature)])
        text = f"{encode({'alg': 'HS256', 'kid': 'RS256'})}.{encode(claims_of('admin'))}"
        mac = encode(hmac.digest(rsa.jwk["n"].encode(), text.encode(), "sha256"))
        for token, reason in (
            (unsigned_token("admin"), "algorithm 'none' is not accepted"),
            (f"{text}.{mac}", "algorithm 'HS256' is not accepted"),
            (weak.token("admin"), "no RS256 key with the token's key id 'weak'"),
            (rsa.token("admin", header={"crit": ["x"]}), "(crit)"),
            (rsa.token("admin", exp=int(time.time()) - 31), "the token expired"),
            (rsa.token("admin", iss="https://other"), "issuer is 'https://other'"),
            (rsa.token("admin", aud=None), "audience is not one of"),
            ("opaque", "not a JWT"),
        ):
            assert not accepts(broker, token) and reason in broker.log(), reason
        assert tokens[0].split(".")[2] not in broker.log()


def test_user_claim_and_session():
    path = os.path.join(SCRATCH.name, "key set.json")
    with open(path, "w", encoding="utf-8-sig") as out:
        out.write(Issuer([key("a")]).jwks())
    url = "file://" + path.replace(" ", "%20")
    own = {OWN + "sasl.oauthbearer.sub.claim.name": "email"}
    with broker_for(url, **own) as broker, Client(broker.sasl_port, 10.0) as client:
        response = send(client, key("a").token("1", email="a@b", exp=int(time.time()) + 100))
        assert 0 < response["sessionLifetimeMs"] <= 100000, response
        assert not accepts(broker, key("a").token("1"))
        wait_for("the audit line", lambda: '"user":"a@b"' in broker.log())
        assert "Ignored keys" not in broker.log()
        with Client(broker.sasl_port, 10.0) as silent:
            send(silent, key("a").token("1", email="a@b", aud="x"))
        wait_for("the reason, without an acknowledgement", lambda: "audience" in broker.log())


def test_an_unknown_key_id_causes_one_fetch():
    issuer = Issuer([key("a")])
    with broker_for(issuer.url + "/jwks") as broker:
        issuer.keys = [key("b")]
        token, stranger, start = key("b").token("alice"), key("c").token("alice"), time.monotonic()
        wait_for("the new key", lambda: accepts(broker, token))
        assert not any(accepts(broker, stranger) for _ in range(20))
        assert not accepts(broker, key("a").token("alice"))
        assert len(issuer.requests) <= 2 + (time.monotonic() - start) // 10, issuer.requests


def test_refresh_drops_keys_and_outlasts_failures():
    issuer = Issuer([key("a"), key("b")])
    quick = {KEYS + "refresh.ms": 50, KEYS + "retry.backoff.max.ms": 0}
    with broker_for(issuer.url + "/jwks", **quick) as broker:
        for reply, reason in (((503, ""), "HTTP status 503"), ((200, "{}"), "not a JWKS")):
            issuer.reply = reply
            wait_for(reason, lambda text=reason: text in broker.log())
            assert accepts(broker, key("a").token("alice"))
        issuer.keys, issuer.reply = [key("b")], None
        wait_for("the key's removal", lambda: not accepts(broker, key("a").token("alice")))


def stops(reason, url, **more):
    broker = broker_for(url, **{KEYS + "retry.backoff.max.ms": 300, **more})
    try:
        with broker:
            raise AssertionError("it started despite: " + reason)
    except BrokerError as error:
        assert reason in str(error), error
        broker.failed = False
        broker.close()


def test_https():
    authority = Authority(SCRATCH.name)
    url = Issuer([key("a")], authority.issue("issuer")).url + "/jwks"
    trust = {
        OWN + "sasl.jaas.config": jaas(
            "OAUTHBEARER", **{"ssl.truststore.location": authority.certificate}
        )
    }
    with broker_for(url, **trust) as broker:
        assert accepts(broker, key("a").token("alice"))
    stops("endpoint.url: SSL peer certificate", url)
    misnamed = Issuer([key("a")], authority.issue("misnamed", hosts="DNS:other.test"))
    stops("endpoint.url: SSL peer certificate", misnamed.url + "/jwks", **trust)


def test_wrong_settings_stop_the_start():
    issuer = Issuer([key("a")])
    url, handler = issuer.url + "/jwks", OWN + "sasl.server.callback.handler.class"
    stops("endpoint.url: HTTP status 404", issuer.url + "/other")
    stops("endpoint.url must start with", "localhost/jwks")
    stops("/no/such/file", "file:/no/such/file")
    stops("expected.issuer must be set", url, **{"sasl.oauthbearer.expected.issuer": ""})
    stops("expected.audience must be set", url, **{"sasl.oauthbearer.expected.audience": ""})
    stops("endpoint.url must be set", "", **{handler: VALIDATOR})
    stops(handler + ": Ottla cannot load the Java class io.Own", url, **{handler: "io.Own"})
    issuer.reply, issuer.requests = (500, ""), []
    stops("HTTP status 500", url, **{KEYS + "retry.backoff.max.ms": 2000})
    assert len(issuer.requests) > 1
    issuer.reply = (200, " " * (2**20 + 1))
    stops("larger than 1 MiB", url)


def test_no_unsigned_token_without_a_login_module():
    both = {"sasl.enabled.mechanisms": "SCRAM-SHA-512,OAUTHBEARER"}
    scram = jaas("SCRAM-SHA-512")
    for more in ({}, {"sasl.jaas.config": scram}, {OWN + "sasl.jaas.config": scram}):
        with sasl_broker(both | more) as broker, Client(broker.sasl_port) as client:
            offered = client.call("SaslHandshake", 1, mechanism="OAUTHBEARER")
            assert offered["errorCode"] != NONE and offered["mechanisms"] == ["SCRAM-SHA-512"]
            wait_log(broker, "No client can log in with OAUTHBEARER")


def test_unsigned_tokens_without_a_jwks():
    with broker_for("", **MODULE) as broker:
        assert "accepts unsigned tokens" in broker.log()
        assert accepts(broker, unsigned_token("alice"))
        assert not accepts(broker, unsigned_token("alice", exp=1))
        assert not accepts(broker, key("a").token("alice"))


def test_misplaced_keys_admit_no_unsigned_token():
    url = "https://login.invalid/keys"
    other = {"listener.name.other." + KEYS + "url": url}
    strimzi = {"oauth.jwks.endpoint.uri": url, "unsecuredLoginStringClaim_sub": "unused"}
    for more in (
        other,
        {KEYS + "uri": url},
        {OWN + "sasl.jaas.config": jaas("OAUTHBEARER", **strimzi)},
    ):
        with broker_for("", **MODULE | more) as broker, Client(broker.sasl_port) as client:
            wait_log(broker, "No client can log in with OAUTHBEARER")
            if KEYS + "uri" in more:
                wait_log(broker, "is unknown, and has no effect")
            assert client.call("SaslHandshake", 1, mechanism="OAUTHBEARER")["errorCode"] != NONE
    asked = {OWN + "sasl.jaas.config": jaas("OAUTHBEARER", unsecuredLoginStringClaim_sub="node")}
    with broker_for("", **other, **asked) as broker:
        wait_log(broker, "accepts unsigned tokens")
        assert accepts(broker, unsigned_token("alice"))


def test_nodes_log_in_with_client_credentials():
    issuer = Issuer([key("a")])
    settings = {
        **EXPECTED,
        KEYS + "url": issuer.url + "/jwks",
        "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,CONTROLLER:SASL_PLAINTEXT",
        "sasl.mechanism.controller.protocol": "OAUTHBEARER",
        "sasl.oauthbearer.token.endpoint.url": issuer.url + "/token",
        "sasl.oauthbearer.client.credentials.client.id": "node",
        "sasl.oauthbearer.client.credentials.client.secret": CLIENT_SECRET,
    }
    with Cluster(3, settings) as cluster:
        cluster.create_topic("t", partitions=1, replication=3)
        wait_for("a login", lambda: any('"user":"node"' in cluster[n].log() for n in cluster))
        assert not any(CLIENT_SECRET in cluster[node].log() for node in cluster)


def test_the_stop_does_not_wait_for_a_token():
    with socket.create_server(("127.0.0.1", 0)) as hung:
        settings = {
            "sasl.enabled.mechanisms": "OAUTHBEARER",
            "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,CONTROLLER:SASL_PLAINTEXT",
            "sasl.mechanism.controller.protocol": "OAUTHBEARER",
            "sasl.oauthbearer.token.endpoint.url": f"http://127.0.0.1:{hung.getsockname()[1]}",
            "sasl.oauthbearer.client.credentials.client.id": "node",
            "sasl.oauthbearer.client.credentials.client.secret": CLIENT_SECRET,
            "sasl.login.read.timeout.ms": 600000,
            "sasl.jaas.config": jaas("OAUTHBEARER"),
        }
        hung.settimeout(60)
        with closing(Cluster(2, settings)) as cluster:
            for node in cluster:
                cluster[node].spawn()
            with hung.accept()[0] as request:
                assert request.recv(4, socket.MSG_WAITALL) == b"POST"
                for node in cluster:
                    wait_log(cluster[node], "Starting Ottla")
                    cluster[node].stop()


if __name__ == "__main__":
    cases.main("cluster", globals())
