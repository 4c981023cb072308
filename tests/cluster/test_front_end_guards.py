#!/usr/bin/env python3
"""One table crosses the guards of topics with the front ends. The console is a client of the HTTP
API, and shows its `internal` flag."""

import contextlib
import itertools
import json
import os
import sys
from pathlib import Path

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import acls
import cases
import kafka_peer
import registry
import rest_proxy
import sasl
from client import NONE, Client, batch, until
from commands import run_ottla
from http_api import Api
from terminal import Terminal

TOPIC = 2
PROTECTION = "ottla.deletion.protection.enable"
OWN_NAME = "catalog"  # ottla.schema.registry.topic
KINDS = {"plain": "ordinary", "ledger": "protected", "_schemas": "internal", OWN_NAME: "internal"}
VALUES = {"retention": ("retention.ms", "86400000"), "policy": ("cleanup.policy", "compact,delete")}
LOSSES = {
    "retention": VALUES["retention"],
    "policy": ("cleanup.policy", "compact"),
    "partitions": (None, 2),
}

# Allowed changes of an internal topic, by tool. None truncates a protected one but Kafka's tools,
# and none deletes it.
ALLOWED = {
    "ottla": {"create", "retention"},
    "ottla --yes": {"create", "retention", "policy", "truncate", "delete"},
    "ottla apply": {"create", "retention"},
    "rpk": {"create", "retention", "delete"},
    "rpk --no-confirm": {"retention", "policy", "truncate"},
    "HTTP API": set(),
    "REST Proxy": {"create", "retention"},
    "REST Proxy process": {"create", "retention"},
    "Kafka's tools": {"create", "retention", "policy", "truncate", "delete"},
}


class FrontEnds:
    """Each method returns {change: a function that tries it, and says whether that succeeded}."""

    def __init__(self, broker, proxy, process):
        self.broker, self.api, self.proxies = broker, Api(broker), (proxy, process)

    def run(self, words, status=None):
        env = {
            "OTTLA_BOOTSTRAP_SERVER": self.broker.bootstrap,
            "RPK_BROKERS": self.broker.bootstrap,
        }
        return run_ottla(*words.split(), status=status, env=os.environ | env)

    def commands(self, alter, suffix="", **others):
        lines = others | {change: alter.format(*pair) for change, pair in VALUES.items()}
        return {
            change: lambda line=line: self.run(f"{line} {suffix}").returncode == 0
            for change, line in lines.items()
        }

    def file(self, name, content):
        path = Path(self.broker.own_dir, name)
        path.write_text(json.dumps(content))
        return path

    def ottla(self, name, flag=""):
        lines = {one: f"topic {one} {name}" for one in ("create", "truncate", "delete")}
        return self.commands(f"topic alter {name} -c {{}}={{}}", flag, **lines)

    def apply(self, name):
        def attempt(**more):
            path = self.file("topics.yaml", {"topics": [{"name": name} | more]})
            return self.run(f"apply -f {path}").returncode == 0

        changes = {one: lambda one=one: attempt(config=dict([VALUES[one]])) for one in VALUES}
        return changes | {"create": attempt}

    def rpk(self, name, flag=""):
        lines = {one: f"rpk topic {one} {name}" for one in ("create", "delete") if not flag}
        lines |= {"truncate": f"rpk topic trim-prefix {name} -o end"} if flag else {}
        return self.commands(f"rpk topic alter-config {name} --set {{}}={{}}", flag, **lines)

    def http(self, name):
        def attempt(*request, **query):
            return lambda: self.api.send(*request, **query).status < 300

        path = f"/topics/{name}"
        return {
            "create": attempt("POST", "/topics", {"name": name}),
            "truncate": attempt("DELETE", path + "/records", before=-1),
            "delete": attempt("DELETE", path),
        } | {
            change: attempt("PATCH", path + "/configs", {"configs": dict([pair])})
            for change, pair in VALUES.items()
        }

    def rest(self, name, proxy):
        def attempt(method, path, body=None):
            return lambda: proxy.send(method, f"{proxy.cluster()}/topics{path}", body)[0] < 300

        return {
            "create": attempt("POST", "", {"topic_name": name}),
            "delete": attempt("DELETE", f"/{name}"),
        } | {
            change: attempt("PUT", f"/{name}/configs/{key}", {"value": value})
            for change, (key, value) in VALUES.items()
        }

    def kafka(self, name):
        offsets = {"version": 1, "partitions": [{"topic": name, "partition": 0, "offset": -1}]}
        return self.commands(
            f"kafka-configs --alter --topic {name} --add-config {{}}=[{{}}]",
            f"--bootstrap-server {self.broker.bootstrap}",
            create=f"kafka-topics --create --topic {name}",
            delete=f"kafka-topics --delete --topic {name}",
            truncate=f"kafka-delete-records --offset-json-file {self.file('cut.json', offsets)}",
        )

    def changes(self, name):
        return {
            "ottla": self.ottla(name),
            "ottla --yes": self.ottla(name, "--yes"),
            "ottla apply": self.apply(name),
            "rpk": self.rpk(name),
            "rpk --no-confirm": self.rpk(name, "--no-confirm"),
            "HTTP API": self.http(name),
            "REST Proxy": self.rest(name, self.proxies[0]),
            "REST Proxy process": self.rest(name, self.proxies[1]),
            "Kafka's tools": self.kafka(name),
        }

    def column(self, words):
        return [line.split()[0] for line in self.run(words, 0).stdout.splitlines()[1:]]

    def lists(self):
        exported = self.run("export --no-schemas", 0).stdout.splitlines()
        found = {
            "ottla": self.column("topic list"),
            "ottla with a pattern": self.column("topic list *"),
            "ottla export": [line.split()[-1] for line in exported if "- name:" in line],
            "rpk": self.column("rpk topic list"),
            "rpk with a pattern": self.column("rpk topic list -r .*"),
            "HTTP API": [one["name"] for one in self.api.items("/topics")],
        }
        for proxy in self.proxies:
            topics = proxy.get(proxy.cluster() + "/topics")["data"]
            found[f"v2 at {proxy.port}"] = proxy.get("/topics")
            found[f"v3 at {proxy.port}"] = [one["topic_name"] for one in topics]
        return found


@contextlib.contextmanager
def started():
    with (
        rest_proxy.in_broker({"ottla.schema.registry.topic": OWN_NAME}) as (broker, proxy),
        rest_proxy.Standalone(broker.bootstrap) as process,
        Client(broker.port) as client,
    ):
        yield FrontEnds(broker, proxy, process.api), client


def exists(client, name):
    return client.describe_configs(TOPIC, name)["errorCode"] == NONE


def prepare(client, name, change):
    """A new topic, or none at all for a creation."""
    if exists(client, name):
        assert client.alter_configs(TOPIC, name, {PROTECTION: "false"})["errorCode"] == NONE
        client.delete_topics([name])
        until("the deletion", lambda: not exists(client, name))
    if change != "create":
        client.create_topic(name, **{PROTECTION: str(KINDS[name] == "protected").lower()})
        if change != "policy":  # compaction of records is a loss, which has its own table
            client.produce(name, 0, batch([b"kept"]))


def has_happened(client, name, change):
    if change in ("create", "delete"):
        return exists(client, name) == (change == "create")
    if change == "truncate":
        return client.list_offset(name, 0, -2)[2] == 1
    key, value = VALUES[change]
    return client.describe_configs(TOPIC, name, [key])["configs"][0]["value"] == value


def is_allowed(front_end, kind, change):
    if kind == "internal":
        return change in ALLOWED[front_end]
    if kind == "protected" and change == "truncate":
        return front_end == "Kafka's tools"
    return (kind, change) != ("protected", "delete")


def test_each_front_end_changes_what_the_table_allows():
    with started() as (fronts, client):
        wrong = []
        for name, kind in KINDS.items():
            for front_end, attempts in fronts.changes(name).items():
                for change, attempt in attempts.items():
                    prepare(client, name, change)
                    is_done = attempt()
                    if is_done:
                        until(change, lambda n=name, c=change: has_happened(client, n, c))
                    assert has_happened(client, name, change) == is_done, (front_end, change, name)
                    if is_done != is_allowed(front_end, kind, change):
                        wrong.append((front_end, change, name, is_done))
        assert not wrong, wrong


def ways_to_lose(fronts, name, change):
    """{front end: a function that tries the change, and says whether it was accepted}."""
    key, value = LOSSES[change]
    is_setting = change != "partitions"
    own = f"topic alter {name} " + (f"-c {key}={value}" if is_setting else f"-p {value}")
    rpk = (
        f"alter-config {name} --set {key}={value}" if is_setting else f"add-partitions {name} -n 1"
    )
    kafka = f"configs --add-config {key}={value}" if is_setting else f"topics --partitions {value}"
    declared = {"config": {key: value}} if is_setting else {"partitions": value}
    path = fronts.file("topics.yaml", {"topics": [{"name": name} | declared]})
    lines = {
        "ottla": own,
        "ottla --dry-run": own + " --dry-run",
        "ottla --accept-loss": own + " --accept-loss",
        "ottla apply": f"apply -f {path} --add-partitions",
        "rpk": f"rpk topic {rpk}",
        "Kafka's tools": f"kafka-{kafka} --alter --topic {name} "
        f"--bootstrap-server {fronts.broker.bootstrap}",
    }

    def http(**consent):
        request = ("PATCH", "configs", {"configs": {key: value}})
        method, part, body = request if is_setting else ("POST", "partitions", {"total": value})
        return lambda: (
            fronts.api.send(method, f"/topics/{name}/{part}", body | consent).status < 300
        )

    def rest():
        request = ("PUT", f"/configs/{key}", {"value": value})
        method, part, body = request if is_setting else ("PATCH", "", {"partitions_count": value})
        proxy = fronts.proxies[0]
        return proxy.send(method, f"{proxy.cluster()}/topics/{name}{part}", body)[0] < 300

    return {
        front_end: lambda line=line: fronts.run(line).returncode == 0
        for front_end, line in lines.items()
    } | {
        "HTTP API": http(),
        "HTTP API dry_run": http(dry_run=True),
        "HTTP API accept_loss": http(accept_loss=True),
        "REST Proxy": rest,
    }


def test_only_ottlas_own_front_ends_ask_and_only_before_a_loss():
    def is_changed(change):
        key, value = LOSSES[change]
        if change == "partitions":
            return fronts.api.get("/topics/plain")["partition_count"] == value
        return client.describe_configs(TOPIC, "plain", [key])["configs"][0]["value"] == value

    with started() as (fronts, client):
        for change, has_records in itertools.product(LOSSES, (True, False)):
            for front_end, attempt in ways_to_lose(fronts, "plain", change).items():
                prepare(client, "plain", "create")
                policy = "compact" if change == "partitions" else "delete"
                client.create_topic("plain", **{"cleanup.policy": policy, "retention.ms": "-1"})
                if has_records:
                    client.produce("plain", 0, batch([b"old"], key=b"k", timestamp_ms=1))
                is_stopped = has_records and front_end in ("ottla", "HTTP API")
                assert attempt() != is_stopped, (front_end, change, has_records)
                if is_stopped or "dry" in front_end:
                    assert not is_changed(change), (front_end, change, has_records)
                else:
                    until(f"{change} by {front_end}", lambda c=change: is_changed(c))


def test_a_terminal_asks_about_a_loss():
    with started() as (fronts, client), Terminal(["bash", "--norc", "--noediting", "-i"]) as shell:
        client.create_topic("plain", **{"retention.ms": "-1"})
        client.produce("plain", 0, batch([b"old"] * 30, timestamp_ms=1))
        for answer, status in ((b"n\n", 1), (b"y\n", 0)):
            assert not has_happened(client, "plain", "retention")
            shell.start(f"ottla topic alter plain -c retention.ms=1d -b {fronts.broker.bootstrap}")
            shell.read_until(lambda: b"Go on?" in shell.output)
            assert b"deletes up to 30 records older than 1 day" in shell.output
            os.write(shell.fd, answer)
            shell.finish((status,))
        until("the change", lambda: has_happened(client, "plain", "retention"))


def test_each_front_end_lists_the_same_topics():
    with started() as (fronts, client):
        for name in KINDS:
            prepare(client, name, "list")
        client.wait_coordinator("g")
        for front_end, names in fronts.lists().items():
            assert names == ["ledger", "plain"], front_end
        everything = sorted([*KINDS, "__consumer_offsets"])
        assert fronts.column("topic list --all") == fronts.column("rpk topic list -i") == everything
        listed = fronts.run(f"kafka-topics --list --bootstrap-server {fronts.broker.bootstrap}", 0)
        assert listed.stdout.split() == everything
        proxy = fronts.proxies[1]
        for name in everything:
            assert fronts.column(f"topic list {name}") == [name]
            assert fronts.column(f"rpk topic list {name}") == [name]
            is_internal = KINDS.get(name, "internal") == "internal"
            assert fronts.api.get(f"/topics/{name}")["internal"] == is_internal
            assert proxy.get(f"{proxy.cluster()}/topics/{name}")["is_internal"] == is_internal


def test_a_cleanup_keeps_schemas_and_offsets():
    with started() as (fronts, client):
        schemas = registry.of_broker(fronts.broker)
        assert schemas.register("orders-value", '"int"') == 1
        client.wait_coordinator("g")
        prepare(client, "ledger", "list")
        client.wait_commit("g", {("ledger", 0): 1})
        everything = " ".join(fronts.column("topic list --all"))
        assert "use `ottla topic` with --yes" in fronts.run(f"topic delete {everything}", 1).stderr
        assert "KEPT" in fronts.run("rpk topic delete -r .*", 1).stdout
        fronts.run(f"topic delete --yes {' '.join(fronts.column('topic list'))}", 1)
        for proxy in fronts.proxies:
            assert proxy.error("DELETE", f"{proxy.cluster()}/topics/__consumer_offsets") == 40002
        assert client.committed("g", [("ledger", 0)]) == {("ledger", 0): (1, NONE)}
        assert schemas.register("users-value", '"string"') == 2


def test_the_registrys_topic_is_told_only_to_those_who_may_know_it():
    settings = acls.AUTHORIZER | {"ottla.schema.registry.topic": OWN_NAME}
    with (
        sasl.sasl_broker(settings) as broker,
        Client(broker.port) as admin,
        sasl.session(broker.sasl_port, "alice") as alice,
    ):

        def told(client, *names):
            return client.call("DescribeTopicUse", 0, names=list(names))["schemaTopic"]

        assert told(admin) == told(alice, OWN_NAME) == OWN_NAME
        assert told(alice, "plain") is None


def ways_to_deny(fronts, kind, name, is_prefix=False, principal="User:bob", host="*"):
    """{front end: a function that tries to deny a read, and returns the error or None}."""
    pattern = "prefixed" if is_prefix else "literal"
    user_type, user = principal.split(":")
    rule = {"resource": kind, "name": name, "pattern": pattern, "host": host}
    rule |= {"operations": ["Read"], "permission": "deny"}
    path = fronts.file(
        "acls.yaml", {"users": [{"name": user, "principalType": user_type, "acls": [rule]}]}
    )
    body = {"resource_type": kind.upper(), "resource_name": name, "pattern_type": pattern.upper()}
    body |= {"principal": principal, "host": host, "operation": "READ", "permission": "DENY"}

    def command(line):
        return lambda: done.stderr if (done := fronts.run(line)).returncode != 0 else None

    def post():
        response = fronts.api.send("POST", "/acls", body)
        return response.text if response.status >= 300 else None

    return {
        "ottla": command(
            f"acl deny {principal} --{kind} {name} --host {host} -o read" + " --prefix" * is_prefix
        ),
        "ottla apply": command(f"apply -f {path}"),
        "rpk": command(
            f"rpk acl create --deny-principal {principal} --deny-host {host} --operation read "
            f"--{kind} {name} --resource-pattern-type {pattern}"
        ),
        "HTTP API": post,
    }


def test_no_front_end_takes_an_acl_that_cannot_match():
    settings = acls.AUTHORIZER | {"super.users": "User:ANONYMOUS"}
    with rest_proxy.in_broker(settings) as (broker, proxy), Client(broker.port) as client:
        fronts = FrontEnds(broker, proxy, None)
        for rule, cause in (
            (("topic", "pay*"), "is no pattern"),
            (("group", "*-prod"), "is no pattern"),
            (("topic", "*", True), "is no pattern"),
            (("topic", "pay/.+"), "only letters"),
            (("topic", "pay", True, "user:bob"), "User"),
            (("topic", "pay", True, "User:bob", "laptop.example.com"), "an IP address"),
        ):
            for front_end, attempt in ways_to_deny(fronts, *rule).items():
                assert cause in (attempt() or ""), (front_end, rule)
        assert not acls.described(client)
        for rule in (
            ("topic", "*"),
            ("topic", "Pay_1.-", True, "Group:ops", "10.0.0.0/8"),
            ("group", "a/b+c", False, "User:*", "::1"),
        ):
            for front_end, attempt in ways_to_deny(fronts, *rule).items():
                assert attempt() is None, (front_end, rule)
                assert acls.revoke(client) == 1, (front_end, rule)


@cases.tag("slow", "jvm")
def test_the_commands_guard_the_schemas_on_kafka():
    with kafka_peer.KafkaBroker() as kafka:

        def run(words, status=0):
            return run_ottla("topic", *words.split(), "-b", kafka.bootstrap, status=status).stdout

        run("create plain _schemas")
        assert "plain" in run("list") and "_schemas" not in run("list")
        assert "Deleted plain." in run("delete plain _schemas", 1)
        assert "Deleted _schemas." in run("delete _schemas --yes")


def test_a_terminal_asks_about_an_internal_topic():
    with started() as (fronts, client), Terminal(["bash", "--norc", "--noediting", "-i"]) as shell:
        prepare(client, OWN_NAME, "policy")
        for answer, status in ((b"n\n", 1), (b"y\n", 0)):
            setting = "=".join(VALUES["policy"])
            shell.start(f"ottla topic alter {OWN_NAME} -c {setting} -b {fronts.broker.bootstrap}")
            shell.read_until(lambda: b"is an internal topic" in shell.output)
            assert not has_happened(client, OWN_NAME, "policy")
            os.write(shell.fd, answer)
            shell.finish((status,))
        until("the change", lambda: has_happened(client, OWN_NAME, "policy"))


if __name__ == "__main__":
    cases.main("cluster", globals())
