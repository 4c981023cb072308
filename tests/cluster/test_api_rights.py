#!/usr/bin/env python3
"""Walks the API table: every key is denied without a login or without rights, and the rights that
each one needs are those that Kafka asks for."""

import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import acls
import cases
from acls import CLUSTER, CLUSTER_DENIED, GROUP, PREFIXED, TOPIC, TRANSACTIONAL_ID, acl
from api_requests import (
    FILTERED,
    NAMES,
    calls,
    errors_of,
    first_of_kafka_4,
    make_world,
    requests,
    served,
    values_of,
)
from client import LOST, Client, wait_for
from cluster import Cluster
from format_level import PEER_VERSIONS
from kafka_peer import KafkaBroker
from ottla import Broker, free_port

PRIVATE_KEYS = sorted(key for key in NAMES if key >= 1000)
BEFORE_LOGIN = {"ApiVersions", "SaslHandshake", "SaslAuthenticate"}
SETTINGS = {
    "group.initial.rebalance.delay.ms": 0,
    "offsets.topic.num.partitions": 2,
    "transaction.state.log.num.partitions": 2,
    "share.coordinator.state.topic.num.partitions": 2,
    "delegation.token.secret.key": "a secret for tests",
}


def state_of(admin):
    """Every change is a record of some log, apart from the log level and the groups' members."""
    quorum = [{"topicName": "__cluster_metadata", "partitions": [{}]}]
    logger = [{"resourceType": 8, "resourceName": "1", "configurationKeys": None}]
    logs = {
        (name, partition): [admin.list_offset(name, partition, end) for end in (-2, -1)]
        for name, (_, partitions) in admin.metadata().items()
        for _, partition, _ in partitions
    }
    assert not any(error for ends in logs.values() for error, _, _ in ends), logs
    return (
        logs,
        values_of(admin.call("DescribeQuorum", 2, topics=quorum), "highWatermark".__eq__),
        admin.call("DescribeConfigs", 4, resources=logger),
        admin.call("ListGroups", 4),
    )


def settled_state(admin):
    def has_leaders():
        topics = admin.metadata().values()
        return all(leader >= 0 for _, partitions in topics for _, _, leader in partitions)

    wait_for("leaders", has_leaders)
    return state_of(admin)


def is_closed_by(client, send):
    """Whether the broker closes the connection without a response."""
    try:
        send()
        client.receive_raw()
    except LOST:
        return True
    return False


def check_denied(client, world, apis):
    missing = set(apis) - {row[0] for row in requests(world)} - BEFORE_LOGIN - {"DescribeCluster"}
    assert not missing, f"api_requests.py has no request for {missing}"
    for name, version, error, fields in calls(world, apis):
        response = client.call(name, version, **fields)
        assert errors_of(response) == {error} - {FILTERED}, (name, version, response)
        if error is FILTERED:
            lists = [value for key, value in response.items() if key != "brokers"]
            assert not any(isinstance(one, list) and one for one in lists), (name, response)
        assert not any(values_of(response, "records".__eq__)), (name, version, response)


def test_a_user_without_rights_is_denied_every_api():
    cluster = Cluster(1, SETTINGS)
    controller_port = free_port()
    with acls.users() as users:
        broker = users.secure(cluster[1])
        broker.overrides["listeners"] += f",ADMIN://127.0.0.1:{controller_port}"
        broker.overrides["listener.security.protocol.map"] += ",ADMIN:SSL"
        broker.overrides["controller.listener.names"] = "CONTROLLER,ADMIN"
        with cluster, cluster.connect() as admin:
            world = make_world(admin)
            acls.grant(admin, acl("other", acls.READ, TOPIC, "*"))
            before = settled_state(admin)
            for port in (broker.tls_port, controller_port):
                with users.connect(broker, "mallory", port) as client:
                    check_denied(client, world, served(client))
            with users.connect(broker, "mallory") as client:
                nodes = client.call("DescribeCluster", 1, includeClusterAuthorizedOperations=True)
                assert (nodes["errorCode"], nodes["clusterAuthorizedOperations"]) == (0, 0)
            with users.connect(broker, "mallory", controller_port) as client:
                nodes = client.call("DescribeCluster", 1, endpointType=2)
                assert (nodes["errorCode"], nodes["brokers"]) == (CLUSTER_DENIED, [])
                hello = {"clusterId": cluster.cluster_id, "nodeId": 2, "wantedId": 1}
                response = client.call("PeerHello", 2, **PEER_VERSIONS, **hello, shardCount=1)
                assert (response["errorCode"], response["clusterId"]) == (CLUSTER_DENIED, "")
            for key in PRIVATE_KEYS[1:]:
                with users.connect(broker, "mallory", controller_port) as client:
                    assert is_closed_by(client, lambda c=client, k=key: c.send(NAMES[k], 0)), key
            assert state_of(admin) == before


def test_no_api_is_served_before_the_login():
    port = free_port()
    jaas = 'org.apache.kafka.common.security.plain.PlainLoginModule required user_alice="secret";'
    broker = Broker({**SETTINGS, "sasl.enabled.mechanisms": "PLAIN"})
    listeners = f"PLAINTEXT://{broker.bootstrap},SASL_PLAINTEXT://127.0.0.1:{port}"
    broker.overrides["listeners"] = listeners
    broker.overrides["listener.name.sasl_plaintext.plain.sasl.jaas.config"] = jaas
    with broker, Client(broker.port) as admin:
        world = make_world(admin)
        before = settled_state(admin)
        apis = served(admin)
        sent = {(name, version): fields for name, version, _, fields in calls(world, apis)}
        sent |= {("DescribeCluster", 1): {}} | {(NAMES[key], 0): {} for key in PRIVATE_KEYS}
        assert {name for name, _ in sent} >= set(apis) - BEFORE_LOGIN
        for (name, version), fields in sent.items():
            for has_handshake in (False, True):
                with Client(port) as client:
                    if has_handshake:
                        assert client.call("SaslHandshake", 1, mechanism="PLAIN")["errorCode"] == 0
                    try:
                        response = client.call(name, version, **fields)
                    except LOST:
                        continue
                    raise AssertionError((name, version, response))
        assert state_of(admin) == before


def grant_sets():
    """Each operation alone, and the combinations that groups and transactions need."""

    def on(kind, operation, **options):
        if kind == CLUSTER:
            return acl("alice", operation, CLUSTER, **options)
        return acl("alice", operation, kind, "a", PREFIXED, **options)

    sets = [[on(TOPIC, operation)] for operation in range(acls.ALL, acls.IDEMPOTENT_WRITE)]
    sets += [[on(GROUP, operation)] for operation in (acls.READ, acls.DESCRIBE, acls.ALTER_CONFIGS)]
    sets += [[on(TRANSACTIONAL_ID, operation)] for operation in (acls.DESCRIBE, acls.WRITE)]
    writer = [on(TRANSACTIONAL_ID, acls.WRITE), on(TOPIC, acls.WRITE)]
    reader = [on(GROUP, acls.READ), on(TOPIC, acls.READ)]
    blind = [on(TOPIC, acls.ALL), on(TOPIC, acls.DESCRIBE, permission=acls.DENY)]
    sets += [writer, reader, writer + reader, blind]
    sets += [[on(CLUSTER, acls.CREATE), on(TOPIC, acls.DESCRIBE)]]
    sets += [[on(CLUSTER, number)] for number in range(acls.CREATE, acls.IDEMPOTENT_WRITE + 1)]
    return [*sets, [on(GROUP, acls.DELETE), on(TOPIC, acls.READ)]]


def decisions_in(name, response):
    """The denials, the authorized operations, and which resources a listing shows."""
    denials = values_of(response, lambda field: field.endswith("rrorCode"))
    found = [sorted(error for error in denials if error in (29, 30, 31, 53, 65))]
    if name in ("AlterPartitionReassignments", "DescribeUserScramCredentials"):
        found = [set(found[0])]  # Kafka repeats the top-level error in each element
    if name in ("Metadata", "DescribeTopicPartitions"):
        fixed = [one for one in response["topics"] if one["name"] in ("a", "b")]
        found.append(sorted((one["name"], one.get("topicAuthorizedOperations")) for one in fixed))
        found.append(response.get("clusterAuthorizedOperations"))
    if name == "DescribeGroups" or name.endswith("GroupDescribe"):
        found.append(sorted(values_of(response, "authorizedOperations".__eq__)))
    if name in ("ListGroups", "ListTransactions"):
        ids = values_of(response, lambda field: field in ("groupId", "transactionalId"))
        found.append(sorted(set(ids) & {"a-group", "b-group", "a-txn"}))
    return found


def decisions_of(broker, users, apis):
    sets = grant_sets()
    found = {}
    with Client(broker.port) as admin:
        world = make_world(admin, len(sets))
        world.node = 99
        first = first_of_kafka_4()
        apis = apis or {name: range(first[name], own.stop) for name, own in served(admin).items()}
        for number, granted in enumerate(sets):
            acls.revoke(admin)
            acls.grant(admin, *granted)
            acls.wait_acls(broker, granted)
            world.doomed = (f"a-{number}", f"b-{number}")
            with users.connect(broker, "alice") as client:
                for index, (name, version, _, fields) in enumerate(calls(world, apis)):
                    if version in (apis[name][0], apis[name][-1], 3, 10):
                        try:
                            response = client.call(name, version, **fields)
                        except LOST as error:
                            raise AssertionError((broker.kind, granted, name, version)) from error
                        found[number, index, name, version] = decisions_in(name, response)
    return apis, found


def test_a_legacy_version_needs_the_rights_of_the_first_version_of_kafka_4():
    first, sets, compared = first_of_kafka_4(), grant_sets(), 0
    with acls.users() as users, users.secure(Broker(SETTINGS)) as broker:
        admin = Client(broker.port)
        world = make_world(admin, len(sets))
        apis = {name: own for name, own in served(admin).items() if own.start < first[name]}
        for number, granted in enumerate(sets):
            acls.revoke(admin)
            acls.grant(admin, *granted)
            acls.wait_acls(broker, granted)
            world.doomed = (f"a-{number}", f"b-{number}")
            with users.connect(broker, "alice") as client:
                for name, version, _, fields in calls(world, apis):
                    if version < first[name]:
                        old, new = (
                            decisions_in(name, client.call(name, one, **fields))
                            for one in (version, first[name])
                        )
                        assert old == new, (granted, name, version)
                        compared += 1
        admin.close()
    assert compared > 30 * len(sets)


@cases.tag("slow")
def test_every_api_needs_the_same_rights_as_in_kafka():
    with acls.users() as users:
        with users.secure(Broker(SETTINGS)) as broker:
            apis, ours = decisions_of(broker, users, None)
        reference = users.secure(KafkaBroker(overrides=SETTINGS))
        reference.overrides["listener.security.protocol.map"] = "PLAINTEXT:PLAINTEXT,SSL:SSL"
        with reference:
            _, kafkas = decisions_of(reference, users, apis)
    different = [(key, ours[key], kafkas[key]) for key in ours if ours[key] != kafkas[key]]
    for key, own, kafka in different:
        print(key, "Ottla:", own, "Kafka:", kafka)
    assert not different, f"{len(different)} differences"
    return f"{len(ours)} responses"


if __name__ == "__main__":
    cases.main("cluster", globals())
