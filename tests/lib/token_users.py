"""Users who log in with a token, on Kafka's protocol and on each HTTP service."""

import acls
import metrics
import rest_proxy
from client import NONE, Client, batch
from deployment import Deployment
from http_api import Api
from identity_providers import AUDIENCE
from ottla import free_port
from registry import Registry

CLAIM = "ottla.oauth.groups.claim"


def settings_for(issuer, jwks_url):
    return {
        "sasl.enabled.mechanisms": "PLAIN,SCRAM-SHA-256,OAUTHBEARER",
        "sasl.oauthbearer.jwks.endpoint.url": jwks_url,
        "sasl.oauthbearer.expected.issuer": issuer,
        "sasl.oauthbearer.expected.audience": AUDIENCE,
        "connection.failed.authentication.delay.ms": 0,
        CLAIM: "groups",
    }


def with_proxies(cluster: Deployment):
    for broker in cluster.nodes.values():
        broker.proxy_port = free_port()
        broker.overrides[rest_proxy.LISTENER] = f"127.0.0.1:{broker.proxy_port}"
    return cluster


def of_group(group, *fields, **more):
    return acls.acl("", *fields, **more) | {"principal": "Group:" + group}


def grant(cluster, *rules):
    """Returns when all nodes have the ACLs."""
    with cluster.connect() as client:
        acls.grant(client, *rules)
    for node in cluster:
        with cluster.connect(node) as client:
            acls.revoke(client, hostFilter="none")


def log_in(client, token):
    """Whether the token is accepted. It may also be a re-authentication."""
    assert client.call("SaslHandshake", 1, mechanism="OAUTHBEARER")["errorCode"] == NONE
    message = f"n,,\1auth=Bearer {token}\1\1".encode()
    response = client.call("SaslAuthenticate", 2, authBytes=message)
    return response["errorCode"] == NONE and not response["authBytes"]


class TokenUser:
    """The clients of one broker, with one token."""

    def __init__(self, broker, token):
        self.broker, self.token = broker, token
        headers = {"Authorization": "Bearer " + token}
        self.api = Api(broker)
        self.api.headers = headers
        self.registry = Registry(metrics.address(broker)[1], "/registry", headers)
        self.proxy = rest_proxy.Proxy(getattr(broker, "proxy_port", 0), headers)

    def kafka(self, broker=None):
        client = Client((broker or self.broker).sasl_port, 10.0)
        assert log_in(client, self.token)
        return client

    def may_write(self, topic, leader):
        """The one result of all four ways to write to the topic or its subject."""
        with self.kafka(leader) as client:
            error = client.produce(topic, 0, batch([b"v"]))[0]
        records = {"records": [{"value": "v"}]}
        subject = f"/subjects/{topic}-value/versions"
        status, (response,) = self.proxy.send("POST", f"/topics/{topic}", records, "json")
        is_stored = status == 200 and response["offsets"][0]["error"] is None
        results = (
            {NONE: 200, acls.TOPIC_DENIED: 403}[error],
            self.api.send("POST", f"/topics/{topic}/records", records).status,
            self.registry.send("POST", subject, schema='"string"')[0],
            200 if is_stored else status,
        )
        assert set(results) <= {200, 201} or set(results) == {403}, results
        return results[0] == 200
