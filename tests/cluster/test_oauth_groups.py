#!/usr/bin/env python3
"""Groups from a token's claim in ACLs and super.users, and the options around them."""

import atexit
import base64
import functools
import json
import os
import sys
import tempfile
from pathlib import Path

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import acls
import cases
import metrics
import mqtt
from acls import ALL, CREATE, DENY, GROUP, PREFIXED, READ, TOPIC, TOPIC_DENIED, WRITE, acl
from client import NONE, Client, batch, wait_for, wait_log
from commands import run_ottla
from deployment import Deployment
from http_api import Api
from identity_providers import AUDIENCE, ISSUER, Issuer, SigningKey
from ottla import BrokerError
from rest_proxy import Instance
from sasl import sasl_broker, session
from secured import jaas
from token_users import CLAIM, TokenUser, grant, log_in, of_group, settings_for, with_proxies

SCRATCH = tempfile.TemporaryDirectory(prefix="ottla-groups-")
MANY = [f"/company/some department with a long name/team-{number:04}" for number in range(600)]
OWN = "listener.name.sasl_plaintext.oauthbearer."
STRIMZI = "io.strimzi.kafka.oauth.server."


@functools.cache
def issuer():
    return Issuer([SigningKey(SCRATCH.name, "key")])


def token(user="ann", **claims):
    return issuer().keys[0].token(user, **claims)


def signed():
    return settings_for(ISSUER, issuer().url + "/jwks")


@functools.cache
def shared():
    settings = signed() | {"super.users": "User:ANONYMOUS;Group:/ops"}
    cluster = with_proxies(Deployment(True, settings))
    mqtt.enable(cluster[1])
    atexit.register(cluster.close)
    return cluster.start_all()


def member(*groups, user="ann", node=1):
    return TokenUser(shared()[node], token(user, groups=groups))


def single(settings):
    return sasl_broker(signed() | metrics.listener() | settings)


def groups_of(broker, **claims):
    """None if the token is rejected."""
    response = TokenUser(broker, token(**claims)).api.send("GET", "/session")
    assert response.status in (200, 401), response.text
    return json.loads(response.text).get("groups")


def fails_to_start(broker, text):
    try:
        with broker:
            raise AssertionError("it has started")
    except BrokerError as error:
        assert text in str(error), error


def test_a_groups_right_is_the_same_on_every_way_in():
    cluster = shared()
    cluster.create_on("far", [2])
    grant(cluster, of_group("/shop/dev", WRITE, TOPIC, "far"))
    assert member("/a", "/shop/dev", "/z").may_write("far", cluster[2])
    # The same user, whose connections from the last request are still open.
    assert not member("/shop", "/shop/dev2", "shop/dev").may_write("far", cluster[2])
    assert not member(user="/shop/dev").may_write("far", cluster[2])
    assert member(*MANY, "/shop/dev").may_write("far", cluster[2])
    assert member("/ops").may_write("far", cluster[2])


def test_a_deny_for_a_group_or_the_user_wins():
    cluster = shared()
    cluster.create_on("guarded", [3])
    grant(
        cluster,
        acl("ann", WRITE, TOPIC, "guarded"),
        of_group("*", WRITE, TOPIC, "guarded"),
        of_group(MANY[-1], ALL, TOPIC, "guard", PREFIXED, DENY),
        acl("bob", WRITE, TOPIC, "guarded", permission=DENY),
    )
    assert member(*MANY[:-1]).may_write("guarded", cluster[3])
    assert not member(*MANY).may_write("guarded", cluster[3])
    assert not member("any", user="bob").may_write("guarded", cluster[3])
    assert member("any", user="eve").may_write("guarded", cluster[3])
    assert not member(user="eve").may_write("guarded", cluster[3])


def test_the_controller_gets_the_groups_from_every_broker():
    cluster = shared()
    grant(cluster, of_group("makers", CREATE, TOPIC, "made-", PREFIXED))
    grant(cluster, of_group("makers", acls.DESCRIBE, TOPIC, "made-", PREFIXED))
    for node in cluster:
        for groups, error in ((["makers"], NONE), (["/ops"], NONE), (["other"], TOPIC_DENIED)):
            name = f"made-{node}-{groups[0][1:]}"
            topic = {"name": name, "numPartitions": 1, "replicationFactor": 1}
            with member(*groups, node=node).kafka() as client:
                response = client.call("CreateTopics", 5, topics=[topic], timeoutMs=30000)
            assert response["topics"][0]["errorCode"] == error, (node, groups, response)
        member("makers", node=node).api.post("/topics", name=f"made-over-http-{node}")


def test_a_new_token_replaces_the_groups():
    cluster = shared()
    cluster.create_on("renewed", [2])
    grant(cluster, of_group("in", ALL, TOPIC, "renewed"), acl("ann", READ, GROUP, "readers"))
    errors = {"in": NONE, "out": TOPIC_DENIED, "": TOPIC_DENIED}
    for first, second in ("in", "out"), ("out", "in"), ("in", ""):
        with member(first, node=2).kafka() as client:
            assert client.produce("renewed", 0, batch([b'"v"']))[0] == errors[first]
            assert log_in(client, token(groups=second))
            assert client.produce("renewed", 0, batch([b'"v"']))[0] == errors[second]
    reader = Instance(member("in").proxy, "readers", "renewed")
    assert reader.values(3) == ["v"] * 3
    cluster.produce("renewed", 0, batch([b'"secret"']))
    reader.proxy = member("out").proxy
    assert reader.error("GET", "/records") == 40301
    reader.proxy = member("in", "more").proxy
    assert reader.values(1) == ["secret"]


def test_a_delegation_token_has_no_groups():
    cluster = shared()
    cluster.create_on("delegated", [1])
    grant(cluster, of_group("owners", WRITE, TOPIC, "delegated"))
    owner = {"ownerPrincipalType": "User", "ownerPrincipalName": "ann"}
    with member("owners", "/ops", user="operator").kafka() as client:
        made = client.call("CreateDelegationToken", 3, renewers=[], maxLifetimeMs=-1, **owner)
    secret = base64.b64encode(made["hmac"]).decode()
    login = (made["tokenId"], secret, "SCRAM-SHA-256", ",tokenauth=true")
    with session(cluster[1].sasl_port, *login) as client:
        assert client.produce("delegated", 0, batch([b"v"]))[0] == TOPIC_DENIED


def test_mqtt_applies_groups_also_to_wills_and_retained_messages():
    cluster = shared()
    grant(cluster, of_group("devices", ALL, TOPIC, "*"))
    device = (None, token(groups=["devices"]))
    mqtt.connect(cluster[1], login=device).publish("kept", "yes", retain=True)
    mqtt.connect(cluster[1], login=(None, token())).publish("kept", reason=mqtt.DENIED)
    reader = mqtt.subscriber(cluster[1], "#", login=device)
    assert reader.payloads(1) == ["yes"]
    mqtt.connect(cluster[1], login=device, will=mqtt.will("last")).drop()
    assert reader.payloads(1) == ["gone"]


def test_the_shapes_of_a_claim():
    with single({}) as broker:
        assert groups_of(broker) == groups_of(broker, groups=[]) == []
        assert groups_of(broker, groups=["b", "", "ä", "a,c", "b"]) == ["a,c", "b", "ä"]
        assert groups_of(broker, groups="one, two") == ["one, two"]
        assert groups_of(broker, groups=MANY) == MANY
        for claims, reason in (
            ({"groups": ["a", 1]}, "not a list of names"),
            ({"groups": {"a": []}}, "not a list of names"),
            ({"groups": ["a\nb"]}, "not a list of names"),
            ({"groups": [*MANY, "x" * 3000]}, "more than 32 KiB"),
            ({"_claim_names": {"groups": "src1"}}, "too many groups"),
            ({"hasgroups": True}, "too many groups"),
        ):
            assert groups_of(broker, **claims) is None, claims
            wait_log(broker, reason)
        api = TokenUser(broker, token()).api
        assert api.send("GET", "/session", headers={"Long": "x" * 17000}).status == 400
        assert api.send("GET", "/topics/" + "x" * 40000).status == 400
    with single({"listener.name.sasl_plaintext." + CLAIM: "https://a.example/x.roles"}) as broker:
        assert groups_of(broker, **{"https://a.example/x.roles": ["flat"]}) == ["flat"]
        assert groups_of(broker, **{"https://a.example/x": {"roles": "nested"}}) == ["nested"]
        assert groups_of(broker, groups=["other"], **{"https://a.example/x": "text"}) == []


def test_a_rule_for_a_group_without_a_claim_gets_warnings():
    authorized = acls.AUTHORIZER | {"super.users": "User:ANONYMOUS;Group:ops"}
    for claim in ("", "groups"):
        with single(authorized | {CLAIM: claim}) as broker:
            server = ("-b", broker.bootstrap)
            added = run_ottla("acl", "allow", "Group:dev", "-t", "a", "--producer", *server)
            listed = run_ottla("acl", "list", *server)
            findings = run_ottla("doctor", *server)
            for text in (added.stderr, listed.stderr, findings.stdout):
                assert (CLAIM in text) == (not claim), text
            log = broker.log_tail(1000)
            assert ("An ACL for a group has no effect" in log) == (not claim), log
            assert ("A group in super.users has no effect" in log) == (not claim), log


def test_the_keys_are_fetched_with_a_token_file_and_by_discovery():
    provider, path = Issuer(issuer().keys), Path(SCRATCH.name, "account")
    provider.bearer = "first"
    settings = {
        "sasl.oauthbearer.jwks.endpoint.url": provider.url + "/.well-known/openid-configuration",
        "sasl.oauthbearer.jwks.endpoint.refresh.ms": 50,
    }
    fails_to_start(single(settings), "HTTP status 403")
    settings["ottla.oauth.jwks.token.file"] = path
    fails_to_start(single(settings), "its token file")
    path.write_text("first\r\n")
    with single(settings) as broker:
        assert groups_of(broker, groups="a") == ["a"]
        path.write_text("second")
        provider.bearer, provider.keys = "second", [SigningKey(SCRATCH.name, "next")]
        wait_for("the next keys", lambda: groups_of(broker) is None)


def strimzi_broker(env=None, **more):
    options = {
        "oauth.jwks.endpoint.uri": issuer().url + "/jwks",
        "oauth.valid.issuer.uri": ISSUER,
        "oauth.username.claim": "preferred_username",
        "oauth.groups.claim": "$.realm_access.roles",
        "unsecuredLoginStringClaim_sub": "unused",
    } | {"oauth." + name.replace("_", "."): value for name, value in more.items()}
    settings = {
        "sasl.enabled.mechanisms": "OAUTHBEARER",
        "principal.builder.class": STRIMZI + "OAuthKafkaPrincipalBuilder",
        OWN + "sasl.server.callback.handler.class": STRIMZI
        + "JaasServerOauthValidatorCallbackHandler",
        OWN + "sasl.jaas.config": jaas("OAUTHBEARER", **options),
    }
    return sasl_broker(settings | metrics.listener(), env=env)


def test_strimzis_options():
    claims = {"preferred_username": "ann", "typ": "Bearer", "realm_access": {"roles": "b, a"}}
    with strimzi_broker() as broker:
        found = TokenUser(broker, token("an id", aud="account", **claims)).api.get("/session")
        assert (found["user"], found["groups"]) == ("ann", ["a", "b"])
        assert groups_of(broker, **claims | {"typ": "ID"}) is None
        assert groups_of(broker, **claims, iss="https://other.example") is None
    with strimzi_broker({"OAUTH_CHECK_AUDIENCE": "true"}, client_id=AUDIENCE) as broker:
        assert groups_of(broker, **claims) == ["a", "b"]
        assert groups_of(broker, **claims, aud="account") is None
    fails_to_start(strimzi_broker(custom_claim_check="@.a"), "oauth.custom.claim.check")
    fails_to_start(strimzi_broker({"OAUTH_CUSTOM_CLAIM_CHECK": "@.a"}), "oauth.custom.claim.check")
    fails_to_start(strimzi_broker(groups_claim="$.['a.b']"), "must be a path")


def test_the_settings_of_the_sign_in():
    client = {"ottla.http.oidc.client.id": "console"}
    fails_to_start(single(client | {"sasl.enabled.mechanisms": "PLAIN"}), "needs OAUTHBEARER")
    fails_to_start(single(client | {"ottla.http.oidc.scopes": "profile"}), "must include openid")
    with single({"ottla.http.oidc.token": "id"}) as broker:
        assert Api(broker).get("/sign-on") == {"is_offered": False}
        assert Api(broker).error("POST", "/sign-on/start", {})[0] == 404
        wait_log(broker, "ottla.http.oidc.token has no effect")
    discovery = {
        "ottla.http.oidc.discovery.url": issuer().url + "/.well-known/openid-configuration"
    }
    with single(client | discovery | {"ottla.http.oidc.token": "id"}) as broker:
        api, page = Api(broker), "https://{}:{}/prefix/".format(*metrics.address(broker))
        assert api.get("/sign-on") == {"is_offered": True}
        assert api.error("GET", "/sign-on/../session")[0] == 404
        for body in (b"\xff", {}, {"redirect_uri": "https://evil.example/"}, {"redirect_uri": "/"}):
            for step in ("start", "code", "refresh", "revoke"):
                assert api.error("POST", "/sign-on/" + step, body) == (400, "SIGN_ON_FAILED")
        assert api.error("POST", "/sign-on/start", {"redirect_uri": page})[0] == 403
        assert "no http URL in authorization_endpoint" in api.message
        assert groups_of(broker, aud="console") == []
        with Client(broker.sasl_port) as kafka:
            assert not log_in(kafka, token(aud="console"))


if __name__ == "__main__":
    cases.main("cluster", globals())
