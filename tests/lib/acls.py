"""ACLs for tests, and brokers on which each user has a client certificate.

The plain listener stays: its clients and the nodes are User:ANONYMOUS, who is a super user.
"""

import contextlib
import json
import tempfile
from pathlib import Path

from certificates import Authority
from client import NONE, Client, wait_for
from ottla import free_port

AUTHORIZER = {
    "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "super.users": "User:ANONYMOUS",
}
OPEN_WITHOUT_ACLS = AUTHORIZER | {"super.users": "", "allow.everyone.if.no.acl.found": "true"}
ANY, MATCH, LITERAL, PREFIXED = 1, 2, 3, 4
DENY, ALLOW = 2, 3
TOPIC, GROUP, CLUSTER, TRANSACTIONAL_ID, DELEGATION_TOKEN, USER = range(2, 8)
ALL, READ, WRITE, CREATE, DELETE, ALTER, DESCRIBE, CLUSTER_ACTION = range(2, 10)
DESCRIBE_CONFIGS, ALTER_CONFIGS, IDEMPOTENT_WRITE = range(10, 13)
TOPIC_DENIED, GROUP_DENIED, CLUSTER_DENIED, TRANSACTION_DENIED = 29, 30, 31, 53
SECURITY_DISABLED = 54


def acl(user, operation, kind, name="kafka-cluster", pattern=LITERAL, permission=ALLOW, host="*"):
    return {
        "resourceType": kind,
        "resourceName": name,
        "resourcePatternType": pattern,
        "principal": "User:" + user,
        "host": host,
        "operation": operation,
        "permissionType": permission,
    }


def acl_filter(**fields):
    """A filter that selects everything, but for these fields."""
    texts = dict.fromkeys(("resourceNameFilter", "principalFilter", "hostFilter"))
    numbers = ("resourceTypeFilter", "patternTypeFilter", "operation", "permissionType")
    return {**texts, **dict.fromkeys(numbers, ANY), **fields}


def create(client, acls):
    """The error of each creation."""
    return [one["errorCode"] for one in client.call("CreateAcls", 3, creations=acls)["results"]]


def grant(client, *acls):
    assert create(client, list(acls)) == [NONE] * len(acls)


def revoke(client, **fields):
    """The number of ACLs that were deleted."""
    (result,) = client.call("DeleteAcls", 3, filters=[acl_filter(**fields)])["filterResults"]
    assert result["errorCode"] == NONE, result
    return len(result["matchingAcls"])


def described(client, **fields):
    """The selected ACLs as a set of tuples, in the order of acl()'s keys."""
    response = client.call("DescribeAcls", 3, **acl_filter(**fields))
    assert response["errorCode"] == NONE, response
    return {
        (resource["resourceType"], resource["resourceName"], resource["patternType"], *one.values())
        for resource in response["resources"]
        for one in resource["acls"]
    }


def as_set(acls):
    return {tuple(one.values()) for one in acls}


def wait_acls(broker, acls):
    """A deletion of nothing returns when all shards of the broker have the controller's state."""
    with Client(broker.port) as client:
        client.call("DeleteAcls", 3, filters=[acl_filter(hostFilter="none")])
        wait_for("the ACLs", lambda: described(client) == as_set(acls))


def audit_lines(path, event):
    """The audit log's lines of that event, from a file that may hold other lines too."""
    lines = Path(path).read_text().split("\n")[:-1]
    parsed = [json.loads(line) for line in lines if line.startswith("{")]
    return [line for line in parsed if line.get("event") == event]


class Users:
    """Adds an SSL listener to brokers, and connects to it as any user."""

    def __init__(self, folder):
        self.authority = Authority(folder)
        self.own = self.authority.issue("broker")
        self.contexts = {}

    def secure(self, broker):
        """Call it before the broker starts."""
        broker.tls_port = free_port()
        plain = broker.overrides.get("listeners", "PLAINTEXT://" + broker.bootstrap)
        broker.overrides = {
            **AUTHORIZER,
            "ssl.keystore.type": "PEM",
            "ssl.keystore.location": self.own.pem,
            "ssl.truststore.type": "PEM",
            "ssl.truststore.location": self.authority.certificate,
            "ssl.client.auth": "required",
            "ssl.principal.mapping.rules": "RULE:CN=(.*)/$1/",
            "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,SSL:SSL,CONTROLLER:PLAINTEXT",
            **broker.overrides,
            "listeners": f"{plain},SSL://127.0.0.1:{broker.tls_port}",
        }
        return broker

    def connect(self, broker, user, port=None):
        if user not in self.contexts:
            self.contexts[user] = self.authority.client_context(self.authority.issue(user))
        client = Client(port or broker.tls_port)
        client.socket = self.contexts[user].wrap_socket(client.socket, server_hostname="localhost")
        return client


@contextlib.contextmanager
def users():
    with tempfile.TemporaryDirectory(prefix="ottla-acls-") as folder:
        yield Users(folder)
