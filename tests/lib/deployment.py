"""A cluster whose nodes serve the console, with or without authentication."""

import json
from urllib.parse import quote

import acls
import metrics
from client import wait_for
from cluster import Cluster
from http_api import Api
from ottla import free_port
from sasl import plain_users

ADMIN = "admin"  # a super user
GUEST = "guest"  # has no rights but those that a case grants
SETTINGS = {
    "group.initial.rebalance.delay.ms": 0,
    "group.streams.initial.rebalance.delay.ms": 0,
    "group.streams.session.timeout.ms": 600000,  # for members that stop their heartbeats
    "group.streams.max.session.timeout.ms": 600000,
    "offsets.topic.num.partitions": 1,
    "transaction.state.log.num.partitions": 1,
    "share.coordinator.state.topic.num.partitions": 1,
    "auto.leader.rebalance.enable": "false",
}
LOGIN_SETTINGS = {
    **acls.AUTHORIZER,
    "super.users": f"User:ANONYMOUS;User:{ADMIN}",
    "sasl.enabled.mechanisms": "PLAIN,SCRAM-SHA-256,SCRAM-SHA-512",
    "listener.name.sasl_plaintext.plain.sasl.jaas.config": plain_users(ADMIN, GUEST),
    "delegation.token.secret.key": "shared-by-all-nodes",
    "ottla.http.listener.name": "SASL_PLAINTEXT",
}


def segment(name):
    """A name as one segment of a URL's path."""
    return quote(name, safe="")


class Deployment(Cluster):
    """With a login, HTTP and each node's `sasl_port` need SASL, and ACLs apply.

    The first listener is always PLAINTEXT and its clients are super users, so Cluster's methods
    and stock clients work in both modes.
    """

    def __init__(self, has_login=False, settings=None, count=3, **arguments):
        all_settings = SETTINGS | (LOGIN_SETTINGS if has_login else {}) | (settings or {})
        super().__init__(count, all_settings, **arguments)
        self.has_login = has_login
        for broker in self.nodes.values():
            broker.overrides |= metrics.listener()
            if has_login:
                broker.sasl_port = free_port()
                broker.overrides["listeners"] += f",SASL_PLAINTEXT://127.0.0.1:{broker.sasl_port}"

    def start_all(self, wait=True):
        super().start_all(wait)
        for broker in self.nodes.values():
            wait_for("readiness", lambda b=broker: metrics.get(b, "/health/ready")[0] == 200, 60)
        return self

    def origin(self, node=1):
        return "http://" + self[node].overrides[metrics.KEY]

    def request(self, method, path, body=None, user=ADMIN, password=None, node=1):
        """The status and the JSON body of a request below /api/v1."""
        api = Api(self[node], user if self.has_login else None, password)
        response = api.send(method, path, body)
        return response.status, json.loads(response.text)

    def api(self, method, path, body=None, **options):
        """The body of a request that must succeed."""
        status, result = self.request(method, path, body, **options)
        assert status < 300, f"{method} {path}: {status} {result}"
        return result
