#!/usr/bin/env python3
"""Both brokers get the same random ACL changes, filters and requests of a user without a login."""

import os
import random
import sys

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path[:0] = [os.path.join(HERE, "..", "lib"), os.path.join(HERE, "..", "cluster")]

import acls  # noqa: E402
import cases  # noqa: E402
from api_requests import errors_of, values_of  # noqa: E402
from client import Client, batch, wait_for  # noqa: E402
from kafka_peer import KafkaBroker  # noqa: E402
from ottla import Broker  # noqa: E402

OPTIONS = None
ROUNDS = 150
# The cluster has no ACL, so the same client may change those of topics and groups.
SETTINGS = {
    "authorizer.class.name": acls.AUTHORIZER["authorizer.class.name"],
    "allow.everyone.if.no.acl.found": "true",
    "offsets.topic.replication.factor": 1,
    "offsets.topic.num.partitions": 1,
}
NAMES = ("a", "ab", "b")
USERS = ("ANONYMOUS", "ANONYMOUS", "*", "bob")
HOSTS = ("*", "*", "127.0.0.1", "192.0.2.1")
OPERATIONS = (2, 3, 4, 5, 6, 7, 8, 10, 11)


def draw_acl(draw):
    return acls.acl(
        draw.choice(USERS),
        draw.choice(OPERATIONS),
        draw.choice([acls.TOPIC, acls.TOPIC, acls.GROUP]),
        draw.choice([*NAMES, "*", ""]),
        draw.choice([acls.LITERAL, acls.LITERAL, acls.PREFIXED]),
        draw.choice([acls.ALLOW, acls.ALLOW, acls.DENY]),
        draw.choice(HOSTS),
    )


def draw_filter(draw):
    fields = {
        "resourceTypeFilter": draw.choice([acls.TOPIC, acls.GROUP]),
        "resourceNameFilter": draw.choice([*NAMES, "*"]),
        "patternTypeFilter": draw.choice([2, 2, acls.LITERAL, acls.PREFIXED]),
        "principalFilter": "User:" + draw.choice(USERS),
        "hostFilter": draw.choice(HOSTS),
        "operation": draw.choice(OPERATIONS),
        "permissionType": draw.choice([acls.ALLOW, acls.DENY]),
    }
    return dict(draw.sample(sorted(fields.items()), draw.randint(1, 3)))


def rights(client, name):
    """What the client may do with the topic and the group of that name."""
    topic = {"topics": [{"name": name}], "includeTopicAuthorizedOperations": True}
    group = {"groups": [name], "includeAuthorizedOperations": True}
    responses = [client.call("Metadata", 9, **topic), client.call("DescribeGroups", 5, **group)]
    return (
        [errors_of(one) for one in responses],
        values_of(responses, lambda field: field.endswith("uthorizedOperations")),
        client.produce(name, 0, batch([b"v"]))[0],
        client.fetch(name, 0, 0, max_wait_ms=0).error,
        client.commit(name, {(name, 0): 0}),
        client.describe_configs(2, name, ["retention.ms"])["errorCode"],
    )


@cases.tag("jvm")
def test_acls_are_stored_selected_and_applied_alike():
    draw = random.Random(OPTIONS.seed)

    def same(what, ask):
        theirs, ours = ask(kafka), ask(ottla)
        assert ours == theirs, what

    with (
        KafkaBroker(overrides=SETTINGS) as their_broker,
        Broker(SETTINGS) as our_broker,
        Client(their_broker.port) as kafka,
        Client(our_broker.port) as ottla,
    ):
        for client in (kafka, ottla):
            for name in NAMES:
                client.create_topic(name)
                client.wait_leader(name, 0)
                client.wait_coordinator(name)
                client.wait_commit(name, {(name, 0): 0})
        for _ in range(ROUNDS):
            new, selected = [draw_acl(draw) for _ in range(2)], draw_filter(draw)
            same(new, lambda client, new=new: acls.create(client, new))
            if draw.random() < 0.5:
                same(selected, lambda client, one=selected: acls.revoke(client, **one))
            wait_for("the same ACLs", lambda: acls.described(kafka) == acls.described(ottla))
            selected, name = draw_filter(draw), draw.choice(NAMES)
            same(selected, lambda client, one=selected: acls.described(client, **one))
            same((name, acls.described(ottla)), lambda client, name=name: rights(client, name))


if __name__ == "__main__":
    cases.main("oracle", globals())
