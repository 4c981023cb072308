#!/usr/bin/env python3
"""The tools over SASL, and kafka-acls and kafka-delegation-tokens beside Kafka's tools."""

import os
import re
import subprocess

from harness import BINARY, fails, file_with, java, main, ours, same, sorted_lines, succeeds, tag

# isort: split
from client import wait_for
from identity_providers import CLIENT_SECRET
from ottla import REFERENCE
from secured import MECHANISMS, PASSWORD, RENEWAL_S, jaas, secured

PRODUCER, CONSUMER = "kafka-console-producer", "kafka-console-consumer"


def login(mechanism, listener="LOGIN", **options):
    path = secured().properties(listener, mechanism, **options)
    return "--bootstrap-server", secured().server(listener), "--command-config", path


def kerberos(*more):
    """The realm comes from KAFKA_OPTS, as for Kafka's tools."""
    return {"KAFKA_OPTS": " ".join([*secured().java_options, *more])}


def test_each_mechanism():
    for listener in ("LOGIN", "TLSLOGIN"):
        for mechanism in MECHANISMS:
            words = (*login(mechanism, listener), "--topic", f"open-{listener}-{mechanism}")
            succeeds("kafka-topics", *words, "--create", env=kerberos())
            succeeds(PRODUCER, *words, stdin=b"a\nb\n", env=kerberos())
            read = ("--from-beginning", "--max-messages", 2, "--group", words[-1])
            assert succeeds(CONSUMER, *words, *read, env=kerberos()) == "a\nb\n"
    assert "open-LOGIN-PLAIN" in succeeds("topic", "list", *login("PLAIN"))


def test_wrong_credentials_fail_at_once():
    for mechanism in MECHANISMS:
        words = login(mechanism, is_wrong=True)
        result = fails(
            "SaslAuthenticationException", "kafka-topics", *words, "--list", env=kerberos()
        )
        assert "Retrying" not in result.err and "wrong" not in result.err, result
    words = (*login("PLAIN", is_wrong=True), "--topic", "open")
    fails("Authentication failed", PRODUCER, *words, stdin=b"a\n")
    fails("Authentication failed", CONSUMER, *words)


def test_a_new_deny_reaches_a_kerberos_login_and_its_delegation_token():
    words, topic = login("GSSAPI"), "open-until-denied"
    create = ("--create", "--max-life-time-period", -1)
    made = succeeds("kafka-delegation-tokens", *words, *create, env=kerberos())
    name, hmac = re.search(r"(?m)^(\S{22}) +(\S{40,}) +User:alice", made).groups()
    text = jaas("SCRAM-SHA-256", username=name, password=hmac, tokenauth="true")
    delegated = login("SCRAM-SHA-256", **{"sasl.jaas.config": text})
    if REFERENCE:  # Kafka responds before its broker has applied a change
        wait_for("the token", lambda: ours("topic", "list", *delegated).code == 0)
    succeeds("produce", topic, "first", *delegated)
    with subprocess.Popen(
        [BINARY, "produce", topic, *words],
        stdin=subprocess.PIPE,
        stderr=subprocess.PIPE,
        env=os.environ | kerberos(),
        bufsize=0,
    ) as running:
        running.stdin.write(b"second\n")
        wait_for("the record", lambda: "second" in secured().admin("consume", topic, "-e"))
        secured().admin("acl", "deny", "alice", "--operation", "write", "--topic", topic)
        if REFERENCE:
            wait_for("the rule", lambda: topic in secured().admin("acl", "list"))
        assert b"uthoriz" in running.communicate(b"third\n", 120)[1]
    fails("uthoriz", "produce", topic, "fourth", *delegated)
    assert secured().admin("consume", topic, "-e") == "first\nsecond\n"
    expire = ("--expire", "--expiry-time-period", -1, "--hmac", hmac)
    succeeds("kafka-delegation-tokens", *words, *expire, env=kerberos())


def test_wrong_settings_name_the_key():
    def rejects(message, mechanism, **settings):
        fails(message, "kafka-topics", *login(mechanism, **settings), "--list")

    rejects("sasl.mechanism=NTLM is none of", "PLAIN", **{"sasl.mechanism": "NTLM"})
    rejects("sasl.mechanism is not set", None)
    rejects("sasl.jaas.config has no PlainLoginModule", "PLAIN", **{"sasl.jaas.config": None})
    rejects("sasl.jaas.config: ", "PLAIN", **{"sasl.jaas.config": "a required b="})
    rejects("the Java class a.B", "OAUTHBEARER", **{"sasl.login.callback.handler.class": "a.B"})
    secret = {"sasl.oauthbearer.client.credentials.client.secret": "other"}
    rejects("token.endpoint.url: HTTP status 401, invalid_client", "OAUTHBEARER", **secret)
    without = {"security.protocol": "PLAINTEXT", "default.api.timeout.ms": 2000}
    rejects("if the listener requires SASL", None, **without)
    plain = ("--bootstrap-server", secured().broker.bootstrap, *login("PLAIN")[2:])
    fails("check security.protocol", "kafka-topics", *plain, "--list")


def test_jaas_file_in_kafka_opts():
    module = jaas("SCRAM-SHA-512", username="alice", password=PASSWORD)
    text = f"KafkaServer {{\r\n{jaas('SCRAM-SHA-512')}\r\n}};\r\nKafkaClient {{\r\n{module}\r\n}};"
    words = ("kafka-topics", *login("SCRAM-SHA-512", **{"sasl.jaas.config": None}), "--list")
    option = "-Djava.security.auth.login.config="
    succeeds(*words, env=kerberos(option + file_with(text.encode("utf-16"))))
    fails("in KAFKA_OPTS", *words, env=kerberos(option + "/no/such/file"))
    fails("section KafkaClient", *words, env=kerberos(option + file_with(text.split(";\r\nK")[0])))


def test_token_sources():
    issuer = secured().issuer
    keys = {
        "sasl.jaas.config": None,
        "sasl.oauthbearer.client.credentials.client.id": "alice",
        "sasl.oauthbearer.client.credentials.client.secret": CLIENT_SECRET,
        "sasl.oauthbearer.scope": "read write&more",
    }
    issuer.requests.clear()
    succeeds(PRODUCER, *login("OAUTHBEARER", **keys), "--topic", "open-oauth", stdin=b"a\n")
    form = {"grant_type": "client_credentials", "scope": "read write&more"}
    assert issuer.requests == [("/token", form)], "one token serves all connections"
    path = file_with(issuer.keys[0].token("alice") + "\r\n")
    url = {"sasl.jaas.config": None, "sasl.oauthbearer.token.endpoint.url": "file://" + path}
    assert "open-oauth" in succeeds("kafka-topics", *login("OAUTHBEARER", **url), "--list")


def test_ticket_cache():
    cache = file_with("")
    text = jaas("GSSAPI", useTicketCache="true", ticketCache=cache)
    words = ("kafka-topics", *login("GSSAPI", **{"sasl.jaas.config": text}), "--list")
    fails("Kerberos: ", *words, env=kerberos())
    secured().kdc.run("kinit", "-k", "-t", secured().keytab, "-c", cache, "alice")
    succeeds(*words, env=kerberos())


def test_reauthentication_under_load():
    rate, count = 2000, 2000 * RENEWAL_S
    secured().admin("kafka-topics", "--create", "--topic", "open-renewed")
    words = (*login("SCRAM-SHA-256", "BRIEF"), "--topic", "open-renewed")
    load = ("--num-records", count, "--throughput", rate, "--record-size", 100)
    with secured().expecting_renewal():
        assert f"{count} records sent" in succeeds("kafka-producer-perf-test", *words, *load)
    read = ("--group", "open-renewed", "--from-beginning", "--timeout-ms", 1000 * RENEWAL_S)
    with secured().expecting_renewal():
        assert ours(CONSUMER, *words, *read).out.count("\n") == count


def unordered(text):
    return sorted_lines(re.sub(r"(?m)^ \t", "\t", text))


def acls(*words, **expected):
    server = ("--bootstrap-server", secured().broker.bootstrap)
    return same("kafka-acls", *server, *words, normal=[unordered], **expected)


def count(text):
    return secured().admin("kafka-acls", "--list").count(text)


def settled(number):
    wait_for("the change", lambda: count("User:a-java,") == count("User:a-ours,") == number)


@tag("jvm")
def test_acls():
    user, topic = ("--allow-principal", "User:a-TWIN"), ("--topic", "t-TWIN")
    acls("--add", *user, *topic, "--operation", "Read")
    settled(1)
    assert "already exists" in acls("--add", *user, *topic, "--operation", "read").out
    roles = ("--producer", "--consumer", "--idempotent", "--transactional-id", "x-TWIN")
    acls("--add", *user, *topic, "--group", "g-TWIN", *roles)
    deny = ("--deny-principal", "User:a-TWIN", "--deny-host", "10.0.0.1", "--deny-host", "10.0.0.2")
    prefix = ("--topic", "t-TWIN", "--resource-pattern-type", "PREFIXED")
    acls("--add", *deny, *prefix, "--operation", "DescribeConfigs", "--operation", "Alter")
    acls("--add", *user, "--user-principal", "User:b-TWIN", "--delegation-token", "d-TWIN")
    settled(14)
    assert acls("--list", *topic).out.count("principal=") == 4
    assert acls("--list", *topic, "--resource-pattern-type", "match").out.count("principal=") == 8
    assert acls("--list", "--principal", "User:a-TWIN").out.count("principal=") == 14
    # Kafka's tool asks only on a terminal.
    words = ("--bootstrap-server", secured().broker.bootstrap, "--remove", "--topic", "t-ours")
    assert "delete all ACLs" in succeeds("kafka-acls", *words, stdin=b"n\n")
    read = ("--operation", "Read")
    succeeds("kafka-acls", *words, "--allow-principal", "User:a-ours", *read, stdin=b"y\n")
    wait_for("the change", lambda: count("User:a-ours,") == 13)
    acls("--remove", "--force", *user, *topic, *read)
    settled(13)
    acls("--remove", "--force", *topic, "--resource-pattern-type", "any")
    settled(6)


@tag("jvm")
def test_acl_errors():
    user = ("--allow-principal", "User:a")
    for message, *words in (
        ("exactly one action", "--add", "--list"),
        ("at least one resource", "--add", *user),
        ("one of: --allow-principal", "--add", "--topic", "t"),
        ("only supports operations", "--add", *user, "--group", "g", "--operation", "Write"),
        ("only supports operations", "--add", *user, "--topic", "t", "--operation", "Fly"),
        ("not valid when adding", "--add", *user, "--topic", "t", "--resource-pattern-type", "any"),
        ("must specify a --topic", "--add", *user, "--producer"),
        ("and a --group", "--add", *user, "--consumer", "--topic", "t"),
        ("only available if --producer", "--add", *user, "--idempotent"),
    ):
        acls(*words, code=1, err=message)
    server = ("--bootstrap-server", secured().broker.bootstrap)
    fails("principalType:principalName", "kafka-acls", *server, "--list", "--principal", "a")
    fails("--force removes", "kafka-acls", *server, "--remove", "--topic", "t")
    for result in (run("kafka-acls", *login("PLAIN"), "--list") for run in (java, ours)):
        prefix = "Error while executing ACL command: org.apache.kafka.common.errors.ClusterAuthoriz"
        assert result.code == 1 and result.out.startswith(prefix), result


def without_secrets(text):
    text = re.sub(r"\d{4}-\d\d-\d\dT\d\d:\d\d", "TIME", re.sub(r"[\w+/]{86}==", "HMAC", text))
    return re.sub(r"(?m)(^|tokenId : )[\w-]{22}(?= HMAC|$)", "ID", text)


@tag("jvm")
def test_delegation_tokens():
    def tokens(*words, **expected):
        tool = ("kafka-delegation-tokens", *login("SCRAM-SHA-256"))
        return same(*tool, *words, normal=[without_secrets], **expected)

    def token_count():
        words = ("kafka-delegation-tokens", *login("PLAIN"), "--describe")
        return succeeds(*words).count("[User:bob]")

    made = tokens("--create", "--max-life-time-period", -1, "--renewer-principal", "User:bob").out
    token_id, hmac = made.splitlines()[-1].split()[:2]
    wait_for("the change", lambda: token_count() == 2)
    assert token_id in tokens("--describe", "--owner-principal", "User:alice").out
    text = jaas("SCRAM-SHA-256", username=token_id, password=hmac, tokenauth="true")
    delegated = login("SCRAM-SHA-256", **{"sasl.jaas.config": text})
    succeeds("kafka-topics", *delegated, "--create", "--topic", "open-delegated")
    tokens("--renew", "--hmac", hmac, "--renew-time-period", 3600000)
    tokens("--expire", "--hmac", hmac, "--expiry-time-period", 1800000)
    expire = ("--expire", "--hmac", hmac, "--expiry-time-period", -1)
    succeeds("kafka-delegation-tokens", *login("PLAIN"), *expire)
    wait_for("the change", lambda: token_count() == 1)
    fails("SaslAuthenticationException", "kafka-topics", *delegated, "--list")
    tokens(*expire, code=1, err="DelegationTokenNotFoundException")
    tokens("--create", code=1, err="max-life-time-period")
    tokens("--create", "--describe", code=1, err="exactly one action")


if __name__ == "__main__":
    main(globals())
