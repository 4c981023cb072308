#!/usr/bin/env python3
"""Nothing that derives from a login has more rights than that login, or lives longer.

Each case is one way to log in and one way to lose a right. It opens everything that such a login
can derive, sees each of them work, and then sees each of them fail. Kerberos logs in only to
Kafka listeners, and its row is in tests/tools/test_security.py."""

import atexit
import base64
import contextlib
import copy
import functools
import json
import os
import socket
import sys
import tempfile
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import acls
import cases
import mqtt
import sasl
import token_users
from acls import ALL, DENY, GROUP, PREFIXED, TOPIC, acl
from client import LOST, NONE, Client, batch, until
from commands import run_ottla
from deployment import GUEST, Deployment
from http_api import Api
from identity_providers import ISSUER, Issuer, SigningKey
from rest_proxy import Instance, Proxy
from token_users import grant, of_group, settings_for, with_proxies

SCRATCH = tempfile.TemporaryDirectory(prefix="ottla-terms-")
SCRAM = "SCRAM-SHA-256"
NOT_ALLOWED = 64  # DELEGATION_TOKEN_REQUEST_NOT_ALLOWED
TOKEN_S = 20
SESSION_MS = 2000
PROTOCOLS = "PLAINTEXT:PLAINTEXT,SSL:SSL,CONTROLLER:PLAINTEXT,SASL_PLAINTEXT:SASL_PLAINTEXT"


@functools.cache
def issuer():
    return Issuer([SigningKey(SCRATCH.name, "key")])


@functools.cache
def certificates():
    return acls.Users(SCRATCH.name)


@functools.cache
def deployment(has_certificates):
    settings = settings_for(ISSUER, issuer().url + "/jwks")
    settings |= {"sasl.oauthbearer.clock.skew.seconds": 0, "group.min.session.timeout.ms": 100}
    settings["ottla.rest.proxy.properties"] = (
        f"consumer.session.timeout.ms={SESSION_MS},consumer.heartbeat.interval.ms=200,"
        "idle.timeout.ms=300000"
    )
    made = with_proxies(Deployment(True, settings))
    for node in made:
        mqtt.enable(made[node], "tls" if has_certificates else "tcp")
        if has_certificates:
            certificates().secure(made[node]).overrides |= {
                "listener.security.protocol.map": PROTOCOLS,
                "ottla.http.listener.name": "SSL",
                "ottla.mqtt.listener.name": "SSL",
            }
    atexit.register(made.close)
    return made.start_all()


def follower(cluster):
    """It is not the active controller, so it forwards."""
    with cluster.connect() as client:
        topics = [{"topicName": "__cluster_metadata", "partitions": [{"partitionIndex": 0}]}]
        quorum = client.call("DescribeQuorum", 0, topics=topics)
    return quorum["topics"][0]["partitions"][0]["leaderId"] % 3 + 1


class Login:
    """`secret` is a password, a JWT, or the HMAC of the delegation token `name`."""

    def __init__(self, user, mechanism, secret, name=None):
        self.user, self.mechanism, self.secret, self.name = user, mechanism, secret, name or user
        self.cluster = deployment(mechanism == "SSL")
        self.node, self.topic = follower(self.cluster), f"of-{user}-{os.urandom(3).hex()}"
        self.broker, self.context = self.cluster[self.node], None
        basic = base64.b64encode(f"{user}:{secret}".encode()).decode()
        self.header = "Bearer " + secret if mechanism == "OAUTHBEARER" else "Basic " + basic
        if mechanism == "SSL":
            authority = certificates().authority
            self.context = authority.client_context(authority.issue(user))

    def kafka(self):
        if self.mechanism == "SSL":
            return certificates().connect(self.broker, self.user)
        client = Client(self.broker.sasl_port, 30)
        if self.mechanism == "OAUTHBEARER":
            assert token_users.log_in(client, self.secret)
        else:
            extension = "" if self.name == self.user else ",tokenauth=true"
            response = sasl.log_in(client, self.name, self.secret, self.mechanism, extension)
            if response["errorCode"] != NONE:
                client.close()
                raise ConnectionError(response)
        return client

    def proxy(self):
        return Proxy(self.broker.proxy_port, {"Authorization": self.header}, context=self.context)

    def api(self):
        api = Api(self.broker, context=self.context)
        api.headers = {"Authorization": self.header}
        return api

    def delegate(self, response):
        token = copy.copy(self)
        token.mechanism, token.secret, token.name = SCRAM, response["hmac"], response["id"]
        return token


def create_token(login):
    with login.kafka() as client:
        made = client.call("CreateDelegationToken", 2, renewers=[], maxLifetimeMs=-1)
    return made | {"id": made["tokenId"], "hmac": base64.b64encode(made["hmac"]).decode()}


# Each of these opens something, and returns a function that says whether it still works.


def connection(login, stack):
    client = stack.enter_context(login.kafka())
    return lambda: client.produce(login.topic, 0, batch([b"v"]))[0] == NONE


def forwarded_request(login, stack):
    client = stack.enter_context(login.kafka())

    def creates():
        topic = {"name": f"{login.topic}-{os.urandom(3).hex()}", "numPartitions": 1}
        topic |= {"replicationFactor": 1, "assignments": [], "configs": []}
        made = client.call("CreateTopics", 2, topics=[topic], timeoutMs=30000, validateOnly=True)
        return made["topics"][0]["errorCode"] == NONE

    return creates


def new_connections(token):
    def writes():
        with token.kafka() as client:
            return client.produce(token.topic, 0, batch([b"v"]))[0] == NONE

    return writes


def delegation_token(login, _):
    return new_connections(login.delegate(create_token(login)))


def token_of_the_api(login, _):
    return new_connections(login.delegate(login.api().post("/tokens")))


def console(login, _):
    body = {"records": [{"value": "v"}]}
    return lambda: login.api().send("POST", f"/topics/{login.topic}/records", body).status < 300


def stream(login, stack):
    path = f"{login.proxy().cluster()}/topics/{login.topic}/records"
    link = stack.enter_context(socket.create_connection(("127.0.0.1", login.broker.proxy_port), 30))
    if login.context is not None:
        link = stack.enter_context(login.context.wrap_socket(link, server_hostname="localhost"))
    head = f"POST {path} HTTP/1.1\r\nHost: localhost\r\nAuthorization: {login.header}\r\n"
    head += "Content-Type: application/json\r\nTransfer-Encoding: chunked\r\n\r\n"
    link.sendall(head.encode())
    lines = link.makefile("rb")

    def writes():
        record = b'{"value":{"type":"STRING","data":"v"}}\n'
        link.sendall(b"%x\r\n%b\r\n" % (len(record), record))
        result = next((json.loads(line) for line in lines if line.startswith(b"{")), {})
        return result.get("error_code") == 200

    return writes


def consumer_instance(login, _):
    """It works while it keeps its partitions without a request."""
    Instance(login.proxy(), login.topic, login.topic, form="binary").take(1)

    def is_member():
        words = ("group", "describe", login.topic, "--json", "-b", login.broker.bootstrap)
        return len(json.loads(run_ottla(*words).stdout)["members"]) == 1

    return is_member


def mqtt_session(login, stack):
    client = mqtt.connect(login.broker, context=login.context, login=(login.name, login.secret))
    stack.callback(client.drop)

    def publishes():
        client.start(f"{login.topic}/a", "v")
        reply = client.receive()
        return reply.kind == mqtt.PUBACK and reply.reason < 0x80

    return publishes


OVER_KAFKA = [connection, forwarded_request, mqtt_session]
OVER_HTTP = [console, stream, consumer_instance]
TOKENS = [delegation_token, token_of_the_api]


def works(probe):
    try:
        return probe()
    except (*LOST, EOFError):
        return False


def allow(login, rule=acl, subject=None):
    login.cluster.create_on(login.topic, [login.node])
    kinds = [(TOPIC, login.topic), (GROUP, login.topic), (TOPIC, "mqtt")]
    grant(login.cluster, *(rule(subject or login.user, ALL, *kind, PREFIXED) for kind in kinds))


def deny(login, rule=acl, subject=None):
    kinds = [(TOPIC, login.topic), (GROUP, login.topic), (TOPIC, "mqtt")]
    grant(
        login.cluster, *(rule(subject or login.user, ALL, *kind, PREFIXED, DENY) for kind in kinds)
    )


def check(login, things, end):
    """What a client drives fails at its first use. The others end by themselves."""
    with contextlib.ExitStack() as stack:
        probes = {}
        for thing in things:
            probes[thing] = thing(login, stack)
            assert probes[thing](), thing.__name__
        end()
        for thing, probe in probes.items():
            if thing in (consumer_instance, mqtt_session):
                until(f"the end of {thing.__name__}", lambda probe=probe: not works(probe))
            else:
                assert not works(probe), thing.__name__


def alter_user(**changes):
    with deployment(False).connect() as client:
        assert set(sasl.alter_users(client, **changes).values()) == {NONE}
    grant(
        deployment(False), acl("nobody", ALL, GROUP, os.urandom(3).hex())
    )  # all nodes have the change


def scram_login():
    user = "user" + os.urandom(3).hex()
    alter_user(upsertions=[sasl.upsertion(user, "secret")])
    login = Login(user, SCRAM, "secret")
    allow(login)
    return login


def delete(login):
    alter_user(deletions=[{"name": login.user, "mechanism": sasl.NUMBERS[SCRAM]}])


def oauth_login(lifetime_s=900, **claims):
    user = "person" + os.urandom(3).hex()
    deployment(False)
    end_s = int(time.time()) + lifetime_s
    login = Login(user, "OAUTHBEARER", issuer().keys[0].token(user, exp=end_s, **claims))
    login.end_s = end_s
    return login


def test_scram_and_a_deleted_user():
    login = scram_login()
    check(login, OVER_KAFKA + OVER_HTTP + TOKENS, lambda: delete(login))


def test_scram_and_a_new_deny():
    login = scram_login()
    check(login, OVER_KAFKA + OVER_HTTP + TOKENS, lambda: deny(login))


def test_plain_and_a_new_deny():
    login = Login(GUEST, "PLAIN", sasl.password_of(GUEST))
    allow(login)
    check(login, OVER_KAFKA + OVER_HTTP + TOKENS, lambda: deny(login))


def test_a_certificate_and_a_new_deny():
    login = Login("device", "SSL", "unused")
    allow(login)
    check(login, OVER_KAFKA + OVER_HTTP + TOKENS, lambda: deny(login))


def test_oauth_and_its_expiry():
    login = oauth_login(TOKEN_S)
    allow(login)
    assert create_token(login)["maxTimestampMs"] == login.end_s * 1000
    wait = functools.partial(until, "the token's end", lambda: time.time() > login.end_s + 1)
    check(login, OVER_KAFKA + OVER_HTTP + TOKENS, wait)


def test_oauth_and_a_new_deny_of_its_group():
    login = oauth_login(groups=["interns"])
    allow(login)
    assert create_token(login)["errorCode"] == NOT_ALLOWED
    assert login.api().send("POST", "/tokens", {}).status >= 400
    check(login, OVER_KAFKA + OVER_HTTP, lambda: deny(login, of_group, "interns"))


def check_token(end):
    owner = scram_login()
    made = create_token(owner)
    check(owner.delegate(made), OVER_KAFKA, lambda: end(owner, made))


def test_a_delegation_token_and_its_deleted_owner():
    check_token(lambda owner, _: delete(owner))


def test_a_delegation_token_and_a_new_deny():
    check_token(lambda owner, _: deny(owner))


def test_a_delegation_token_and_its_early_expiry():
    def expire(owner, made):
        with owner.kafka() as client:
            fields = {"hmac": base64.b64decode(made["hmac"]), "expiryTimePeriodMs": -1}
            assert client.call("ExpireDelegationToken", 1, **fields)["errorCode"] == NONE

    check_token(expire)


def test_a_new_password_or_one_remaining_mechanism_ends_nothing():
    login = scram_login()
    with contextlib.ExitStack() as stack:
        probes = [thing(login, stack) for thing in (connection, stream, delegation_token)]
        alter_user(upsertions=[sasl.upsertion(login.user, "new", "SCRAM-SHA-512")])
        delete(login)
        assert all(probe() for probe in probes)


if __name__ == "__main__":
    cases.main("cluster", globals())
