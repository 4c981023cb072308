#!/usr/bin/env python3
"""The ACL APIs, and ACLs at work on one node and on three."""

import os
import sys
import threading
from contextlib import closing, contextmanager

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import acls
import cases
import metrics
from acls import AUTHORIZER, CLUSTER, DENY, GROUP, PREFIXED, READ, TOPIC, TOPIC_DENIED, WRITE, acl
from api_requests import errors_of, values_of
from client import NONE, Client, batch, read_batches, wait_for
from cluster import Cluster
from ottla import Broker
from transactional import TransactionalProducer

INVALID_REQUEST, POLICY_VIOLATION = 42, 44
SMALL = {"offsets.topic.num.partitions": 3, "transaction.state.log.num.partitions": 3}


@contextmanager
def one_node(settings=None):
    """(the broker, a super user's client, alice's client)"""
    with acls.users() as users, users.secure(Broker({**SMALL, **(settings or {})})) as broker:
        with Client(broker.port) as admin, users.connect(broker, "alice") as alice:
            yield broker, admin, alice


@contextmanager
def three_nodes(settings=None, **options):
    cluster = Cluster(3, {**SMALL, **(settings or {})}, **options)
    with acls.users() as users:
        for node in cluster:
            users.secure(cluster[node])
        with cluster:
            yield cluster, users


def test_without_an_authorizer_the_apis_are_disabled():
    with Broker() as broker, Client(broker.port) as client:
        responses = [
            client.call("DescribeAcls", 3, **acls.acl_filter()),
            client.call("CreateAcls", 3, creations=[acl("a", READ, TOPIC, "t")]),
            client.call("DeleteAcls", 3, filters=[acls.acl_filter()]),
        ]
        assert [errors_of(one) for one in responses] == [{acls.SECURITY_DISABLED}] * 3
        assert "audit" not in broker.log_tail(1000)


def test_acls_are_created_described_and_deleted():
    literal, prefixed = acl("a", READ, TOPIC, "orders"), acl("b", WRITE, TOPIC, "ord", PREFIXED)
    others = [acl("*", READ, TOPIC, "*", permission=DENY), acl("a", READ, GROUP, "orders")]
    wrong = [
        {**literal, **fields}
        for fields in (
            *({key: value} for key in ("resourceType", "operation") for value in (0, 1, 99, -1)),
            *({"resourcePatternType": value} for value in (0, 1, 2, 5)),
            *({"permissionType": value} for value in (0, 1, 4)),
            *({"resourceName": value} for value in ("", "n" * 2049)),
            *({"host": value} for value in ("", "10.0.0.0/33", "name/8", "::/")),
            {"resourceType": CLUSTER},
            {"principal": "alice"},
        )
    ]
    with Broker(AUTHORIZER) as broker, Client(broker.port) as client:
        good = [literal, literal, prefixed, *others]
        assert acls.create(client, wrong + good) == [INVALID_REQUEST] * len(wrong) + [NONE] * 5
        acls.grant(client, literal)
        assert acls.described(client) == acls.as_set(good)
        applying = {"resourceTypeFilter": TOPIC, "resourceNameFilter": "orders"}
        applying["patternTypeFilter"] = acls.MATCH
        assert acls.described(client, **applying) == acls.as_set([literal, prefixed, others[0]])
        unknown = acls.acl_filter(operation=0)
        assert client.call("DescribeAcls", 1, **unknown)["errorCode"] == INVALID_REQUEST
        filters = [acls.acl_filter(**applying), unknown, acls.acl_filter(principalFilter="User:b")]
        results = client.call("DeleteAcls", 1, filters=filters)["filterResults"]
        outcome = [(one["errorCode"], len(one["matchingAcls"])) for one in results]
        assert outcome == [(NONE, 3), (INVALID_REQUEST, 0), (NONE, 1)]
        assert acls.described(client) == acls.as_set(others[1:])


def test_large_requests_are_bounded():
    many = [acl(f"user-{i}", READ, TOPIC, f"topic-{i % 100}") for i in range(10001)]
    with Broker(AUTHORIZER) as broker, Client(broker.port) as client:
        assert set(acls.create(client, many)) == {POLICY_VIOLATION}
        acls.grant(client, *many[1:])
        acls.grant(client, many[0])
        nothing = acls.acl_filter(hostFilter="none")
        response = client.call("DeleteAcls", 3, filters=[acls.acl_filter()] + [nothing] * 2000)
        errors = [one["errorCode"] for one in response["filterResults"]]
        assert (errors[0], errors[1], errors[-1]) == (POLICY_VIOLATION, NONE, POLICY_VIOLATION)
        assert acls.revoke(client, resourceNameFilter="topic-0") == 101
        assert acls.revoke(client) == 9900


def test_a_forbidden_topic_does_not_fail_the_others():
    not_gzip = batch([b"x"], codec="gzip", records=b"this would be a corrupt message")
    with one_node(metrics.listener()) as (broker, admin, alice):
        for name in ("open", "closed"):
            admin.create_topic(name)
            wait_for("a leader", lambda n=name: admin.produce(n, 0, batch([b"first"]))[0] == NONE)
        acls.grant(admin, acl("alice", acls.ALL, TOPIC, "open"))
        data = [
            {"name": name, "partitionData": [{"index": 0, "records": records}]}
            for name, records in (("closed", not_gzip), ("open", batch([b"x"])), ("none", b""))
        ]
        response = alice.call("Produce", 9, acks=-1, timeoutMs=5000, topicData=data)
        assert values_of(response, "errorCode".__eq__) == [TOPIC_DENIED, NONE, TOPIC_DENIED]
        fetched = alice.fetch_many([("closed", 0, 0), ("open", 0, 0)])
        assert (fetched["closed", 0].error, fetched["closed", 0].records) == (TOPIC_DENIED, b"")
        assert [one.values for one in read_batches(fetched["open", 0].records)] == [
            [b"first"],
            [b"x"],
        ]
        assert list(alice.metadata()) == ["open"]
        denials = metrics.Scrape(broker).select("ottla_authorization_denials_total")
        assert {labels["resource_type"]: n for labels, n in denials if n} == {"Topic": 3}


def test_hosts_and_the_open_default():
    with one_node({"allow.everyone.if.no.acl.found": "true"}) as (_, admin, alice):
        for name in ("free", "near", "far"):
            admin.create_topic(name)
        acls.grant(
            admin,
            acl("alice", READ, TOPIC, "near", host="127.0.0.0/8"),
            acl("alice", READ, TOPIC, "far", host="127.0.0.2"),
        )
        assert set(alice.metadata()) == {"free", "near"}


def test_a_fetch_session_loses_a_revoked_topic():
    with one_node() as (_, admin, alice):
        admin.create_topic("t")
        wait_for("a leader", lambda: admin.produce("t", 0, batch([b"old"]))[0] == NONE)
        acls.grant(admin, acl("alice", READ, TOPIC, "t"))
        topics = [{"topic": "t", "partitions": [{"fetchOffset": 1, "partitionMaxBytes": 1000}]}]
        session = alice.call("Fetch", 12, sessionEpoch=0, topics=topics)["sessionId"]
        acls.revoke(admin)
        admin.produce("t", 0, batch([b"secret"]))
        response = alice.call("Fetch", 12, sessionId=session, sessionEpoch=1)
        assert errors_of(response) == {TOPIC_DENIED}, response
        assert not any(values_of(response, "records".__eq__))


class Writer(threading.Thread):
    """Produces to one partition, and notes each error with the phase in which it was sent."""

    def __init__(self, client, partition):
        super().__init__(daemon=True)
        self.client, self.partition = client, partition
        self.phase, self.results = 0, []

    def run(self):
        while (phase := self.phase) is not None:
            self.results.append((phase, self.client.produce("t", self.partition, batch([b"v"]))[0]))

    def observe(self, phase):
        """The errors of at least 20 requests that are sent from now on."""
        self.phase = phase
        wait_for("requests", lambda: sum(seen == phase for seen, _ in self.results) >= 20)
        self.phase = 0
        count = len(self.results)
        wait_for("the last response", lambda: len(self.results) > count + 1)
        return {error for seen, error in self.results if seen == phase}


def test_revoked_acls_take_effect_under_load():
    allow, deny = acl("alice", WRITE, TOPIC, "t"), acl("*", WRITE, TOPIC, "*", permission=DENY)
    with three_nodes() as (cluster, users), cluster.connect() as admin:
        cluster.create_on("t", [1], [2], [3])
        writers = [Writer(users.connect(cluster[node], "alice"), node - 1) for node in cluster]
        for writer in writers:
            writer.start()
        steps = [([allow], NONE), ([], TOPIC_DENIED)]
        steps += [([allow], NONE), ([allow, deny], TOPIC_DENIED)]
        for phase, (rules, error) in enumerate(steps, 1):
            acls.revoke(admin)
            acls.grant(admin, *rules)
            for node, writer in zip(cluster, writers, strict=True):
                acls.wait_acls(cluster[node], rules)
                assert writer.observe(phase) == {error}, (phase, node)
        for node, writer in zip(cluster, writers, strict=True):
            writer.phase = None
            writer.join()
            writer.client.close()
            with cluster.connect(node) as client:
                stored = client.list_offset("t", writer.partition)[2]
            assert stored == sum(error == NONE for _, error in writer.results)


def test_acls_survive_restarts_and_snapshots():
    rules = [acl("alice", acls.DESCRIBE, TOPIC, f"t{i}") for i in range(200)]
    with three_nodes({"metadata.log.max.record.bytes.between.snapshots": 1024}) as (cluster, users):
        for name in ("t0", "t1"):
            cluster.create_topic(name)
        cluster.stop(3)
        wait_for("a controller", lambda: cluster.metadata_leader() in (1, 2))
        with cluster.connect(1) as admin:
            for first in range(0, len(rules), 20):
                acls.grant(admin, *rules[first : first + 20])
            assert acls.revoke(admin, resourceNameFilter="t0") == 1
        cluster.start(3)
        acls.wait_acls(cluster[3], rules[1:])
        for node in cluster:
            cluster.kill(node)
        cluster.start_all(wait=False)
        for node in cluster:
            with users.connect(cluster[node], "alice") as alice:
                assert list(alice.metadata()) == ["t1"]
            acls.wait_acls(cluster[node], rules[1:])


def audit_lines_of_alice(broker, event, count):
    """The audit log has a thread of its own, so a line may appear after the response."""

    def lines():
        return [one for one in acls.audit_lines(broker.log_path, event) if one["user"] == "alice"]

    wait_for(f"{count} audit lines", lambda: len(lines()) >= count)
    return lines()


def check_forwarding(cluster, users, node):
    with cluster.connect(node) as admin, users.connect(cluster[node], "alice") as alice:
        acls.grant(admin, acl("alice", acls.CREATE, TOPIC, "a", PREFIXED, host="127.0.0.1"))
        created = alice.create_topics([("a1", 1, {}), ("b1", 1, {})])
        assert created == {"a1": NONE, "b1": TOPIC_DENIED}
        assert alice.delete_topics(["a1"]) == {"a1": TOPIC_DENIED}
        assert list(admin.metadata()) == ["a1"]
    (change,) = audit_lines_of_alice(cluster[node], "change", 1)
    assert (change["api"], change["request"]["name"]) == ("CreateTopics", "a1")


def test_a_forwarded_request_keeps_its_principal():
    with three_nodes(voters=1) as (cluster, users):
        check_forwarding(cluster, users, 2)
        denials = audit_lines_of_alice(cluster[1], "denied", 2)
        assert [(one["user"], one["resource"]) for one in denials] == [
            ("alice", "b1"),
            ("alice", "a1"),
        ]


def test_a_controller_without_an_authorizer_enforces_for_a_broker():
    with three_nodes(voters=1, each={1: {"authorizer.class.name": ""}}) as (cluster, users):
        check_forwarding(cluster, users, 2)


def test_nodes_work_for_a_client_with_the_fewest_rights():
    """Verification and markers cross nodes, and need no right of the client's."""
    with three_nodes() as (cluster, users), cluster.connect() as admin:
        cluster.create_on("t", [1], [2], [3])
        rules = [acl("alice", WRITE, TOPIC, "t"), acl("alice", WRITE, acls.TRANSACTIONAL_ID, "x")]
        rules.append(acl("*", acls.ALL, CLUSTER, permission=DENY))
        acls.grant(admin, *rules)
        for node in cluster:
            acls.wait_acls(cluster[node], rules)
        clients = {node: users.connect(cluster[node], "alice") for node in cluster}

        def coordinator():
            return clients[1].call("FindCoordinator", 1, key="x", keyType=1)["nodeId"]

        wait_for("a coordinator", lambda: coordinator() > 0)
        cluster.wait_led("__transaction_state", 3)
        producer = TransactionalProducer(clients[coordinator()], "x")
        home = producer.client
        for node, client in clients.items():
            wait_for("the partition", lambda node=node: producer.add("t", node - 1) == NONE)
            producer.client = client
            producer.write("t", node - 1, [b"v"])
            producer.client = home
        producer.end(commit=True)
        for node, client in clients.items():
            assert client.list_offset("t", node - 1)[::2] == (NONE, 2)
            client.close()


def test_a_node_that_is_no_super_user_is_told_so():
    with closing(Cluster(2, {**AUTHORIZER, "super.users": "User:admin"}, voters=1)) as cluster:
        for node in cluster:
            cluster[node].spawn()
        advice = "add User:ANONYMOUS to super.users on node 1"
        for node in cluster:
            wait_for("the advice", lambda node=node: advice in cluster[node].log_tail(100))


def test_nodes_link_up_under_the_open_default():
    settings = {"authorizer.class.name": "kafka.security.authorizer.AclAuthorizer"}
    with Cluster(3, {**settings, "allow.everyone.if.no.acl.found": "true"}) as cluster:
        cluster.create_topic("t")
        assert cluster.produce("t", 0, batch([b"v"])) == 0


def test_wrong_settings_stop_the_start():
    for key, value, cause in (
        ("authorizer.class.name", "com.example.Own", "Java classes cannot be loaded"),
        ("super.users", "User:a;bob", "Write it as User:bob"),
        ("allow.everyone.if.no.acl.found", "maybe", "maybe"),
        ("confluent.authorizer.access.rule.providers", "ZK_ACL,CONFLUENT", "not supported"),
        ("ottla.audit.log", "audit.log", "absolute path"),
        ("ottla.audit.log", "/no/such/folder/audit.log", "No such file"),
    ):
        with closing(Broker({**AUTHORIZER, key: value}).spawn()) as broker:
            assert broker.process.wait(30) == 1, key
            assert any(key in one and cause in one for one in broker.log_tail().split("\n")), key


if __name__ == "__main__":
    cases.main("cluster", globals())
