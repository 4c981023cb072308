#!/usr/bin/env python3
"""Delegation tokens: their life cycle, the logins with them, and who may do what."""

import base64
import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
import sasl
from client import NONE, Client, wait_for
from cluster import Cluster
from ottla import free_port
from sasl import FAILED, sasl_broker, session

DISABLED, NOT_FOUND, MISMATCH, NOT_ALLOWED, DENIED, EXPIRED, INVALID_TYPE = range(61, 68)
INVALID_REQUEST, HOUR_MS = 42, 3600 * 1000
SECRET = {"delegation.token.secret.key": "shared-by-all-nodes"}


def user(name, kind="User"):
    return {"principalType": kind, "principalName": name}


def create(client, owner=None, renewers=(), lifetime_ms=-1):
    return client.call(
        "CreateDelegationToken",
        3,
        ownerPrincipalType=owner and "User",
        ownerPrincipalName=owner,
        renewers=list(renewers),
        maxLifetimeMs=lifetime_ms,
    )


def renew(client, token, period_ms=-1):
    return client.call("RenewDelegationToken", 2, hmac=token["hmac"], renewPeriodMs=period_ms)


def expire(client, token, period_ms=-1):
    return client.call("ExpireDelegationToken", 2, hmac=token["hmac"], expiryTimePeriodMs=period_ms)


def visible(client, owners=None):
    response = client.call("DescribeDelegationToken", 3, owners=owners)
    return response["errorCode"] or {token["tokenId"]: token for token in response["tokens"]}


def login_of(token, mechanism="SCRAM-SHA-256"):
    return token["tokenId"], base64.b64encode(token["hmac"]).decode(), mechanism, ",tokenauth=true"


def test_a_token_logs_its_owner_in_until_it_expires():
    with sasl_broker(SECRET, users=("alice", "bob", "carol")) as broker:
        port = broker.sasl_port
        with session(port, "alice") as alice:
            token = create(alice, renewers=[user("bob")], lifetime_ms=48 * HOUR_MS)
        issued = token["issueTimestampMs"]
        assert (token["errorCode"], token["principalName"]) == (NONE, "alice")
        assert token["expiryTimestampMs"] == issued + 24 * HOUR_MS
        assert token["maxTimestampMs"] == issued + 48 * HOUR_MS
        broker.kill9()
        broker.start()
        with Client(port) as client:
            response = sasl.log_in(client, *login_of(token, "SCRAM-SHA-512"))
            assert 23 * HOUR_MS < response["sessionLifetimeMs"] <= 24 * HOUR_MS
            assert create(client)["errorCode"] == renew(client, token)["errorCode"] == NOT_ALLOWED
            assert visible(client) == NOT_ALLOWED
        assert sasl.login_error(port, *login_of(token)[:3]) == FAILED
        assert sasl.login_error(port, *login_of({**token, "hmac": bytes(64)})) == FAILED
        with session(port, "bob") as bob, session(port, "carol") as carol:
            assert renew(carol, token)["errorCode"] == expire(carol, token)["errorCode"] == MISMATCH
            assert renew(bob, {"hmac": bytes(64)})["errorCode"] == NOT_FOUND
            renewed = renew(bob, token, HOUR_MS)["expiryTimestampMs"]
            assert issued + HOUR_MS <= renewed < issued + 2 * HOUR_MS
            shown = visible(bob)[token["tokenId"]]
            assert (shown["expiryTimestamp"], shown["hmac"]) == (renewed, token["hmac"])
            assert visible(bob, [user("carol")]) == visible(bob, []) == {}
            assert expire(bob, token, 2**63 - 1)["expiryTimestampMs"] == token["maxTimestampMs"]
            assert expire(bob, token, 1)["errorCode"] == NONE
            wait_for("the expiry", lambda: visible(bob) == {})
            assert sasl.login_error(port, *login_of(token)) == FAILED
            assert renew(bob, token)["errorCode"] == EXPIRED
            assert create(bob)["errorCode"] == NONE
            assert renew(bob, token)["errorCode"] == NOT_FOUND
        assert login_of(token)[1] not in broker.log_tail(1000)


def test_tokens_need_a_secret_a_login_and_valid_principals():
    with sasl_broker() as broker, session(broker.sasl_port, "alice") as alice:
        assert create(alice)["errorCode"] == visible(alice) == DISABLED
        assert renew(alice, {"hmac": b""})["errorCode"] == DISABLED
    with sasl_broker(SECRET) as broker, session(broker.sasl_port, "alice") as alice:
        with Client(broker.port) as anonymous:
            assert create(anonymous)["errorCode"] == visible(anonymous) == NOT_ALLOWED
        assert create(alice, renewers=[user("staff", "Group")])["errorCode"] == INVALID_TYPE
        assert create(alice, renewers=[user("bob")] * 17)["errorCode"] == INVALID_REQUEST
        assert create(alice, "admin\0x")["errorCode"] == INVALID_REQUEST
        assert visible(alice) == {}


def test_every_version_creates_and_describes():
    with sasl_broker(SECRET) as broker, session(broker.sasl_port, "alice") as alice:
        for version in (1, 2, 3):
            token = alice.call("CreateDelegationToken", version, renewers=[], maxLifetimeMs=-1)
            shown = alice.call("DescribeDelegationToken", version, owners=None)["tokens"]
            assert len(shown) == version and token["hmac"] in [one["hmac"] for one in shown]


def test_a_token_has_the_rights_of_its_owner_and_is_hidden_from_others():
    settings = {
        **SECRET,
        "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        "super.users": "User:admin",
    }
    with sasl_broker(settings, users=("admin", "alice", "bob")) as broker:
        admin, alice, bob = (session(broker.sasl_port, name) for name in ("admin", "alice", "bob"))
        with admin, alice, bob:
            assert create(alice, "admin")["errorCode"] == DENIED
            for_alice, for_admin = create(admin, "alice"), create(admin)
            assert for_alice["tokenRequesterPrincipalName"] == "admin"
            assert list(visible(alice)) == [for_alice["tokenId"]]
            assert visible(bob) == {} and len(visible(admin)) == 2
        for token, error in ((for_admin, NONE), (for_alice, 31)):
            with session(broker.sasl_port, *login_of(token)) as client:
                response = client.call("DescribeUserScramCredentials", 0, users=None)
                assert response["errorCode"] == error


def test_every_node_forwards_the_owner_and_accepts_the_token():
    settings = {
        **SECRET,
        "sasl.enabled.mechanisms": "PLAIN,SCRAM-SHA-256",
        "listener.name.sasl_plaintext.plain.sasl.jaas.config": sasl.plain_users("alice"),
    }
    cluster = Cluster(3, settings)
    ports = {node: free_port() for node in cluster}
    for node, port in ports.items():
        cluster[node].overrides["listeners"] += f",SASL_PLAINTEXT://127.0.0.1:{port}"
    with cluster:
        for port in ports.values():
            with session(port, "alice") as alice:
                token = create(alice)
                assert (token["errorCode"], token["principalName"]) == (NONE, "alice")
                assert sasl.login_error(port, *login_of(token)) == NONE
                assert expire(alice, token)["errorCode"] == NONE
                assert sasl.login_error(port, *login_of(token)) == FAILED


if __name__ == "__main__":
    cases.main("cluster", globals())
