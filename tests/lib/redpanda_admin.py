"""Nodes of `redpanda start` with an admin port, and requests to their HTTP ports."""

import base64
import json
import urllib.error
import urllib.request

from client import NONE, Client
from ottla import free_port

USERS, HEALTH = "/v1/security/users", "/v1/cluster/health_overview"
BOOTSTRAP_FILE = "/etc/redpanda/.bootstrap.yaml"
SASL = ("--set redpanda.enable_sasl=true", "--set redpanda.superusers=[admin]")


def redpanda(stack, *flags, **env):
    admin = f"127.0.0.1:{free_port()}"
    node = stack.add(KAFKA_OTTLA_HTTP_LISTENER=admin, **env)
    node.words = ("redpanda", "start", f"--kafka-addr 127.0.0.1:{node.port}", *flags)
    node.admin = "http://" + admin
    return node


def seeded(stack, count, *flags, are_all_seeds=False, **env):
    """Nodes whose seed is the first, or else all."""
    rpc = [f"127.0.0.1:{free_port()}" for _ in range(count)]
    seeds = ",".join(rpc) if are_all_seeds else rpc[0]
    return [
        redpanda(stack, f"--node-id {number} --rpc-addr {own} -s {seeds}", *flags, **env)
        for number, own in enumerate(rpc)
    ]


def send(url, body=None, method=None, login=None, context=None, **headers):
    """(status, text)"""
    if login is not None:
        headers["Authorization"] = "Basic " + base64.b64encode(login.encode()).decode()
    data = body if body is None or isinstance(body, bytes) else json.dumps(body).encode()
    request = urllib.request.Request(
        url, data, {"Content-Type": "application/json"} | headers, method=method
    )
    try:
        with urllib.request.urlopen(request, timeout=60, context=context) as response:
            return response.status, response.read().decode()
    except urllib.error.HTTPError as error:
        return error.code, error.read().decode()


def call(url, *words, **options):
    status, text = send(url, *words, **options)
    assert status == 200, (url, status, text)
    return json.loads(text)


def voter_count(node, login):
    quorum = call(node.admin + "/api/v1/quorum", login=login)
    return sum(one["role"] != "observer" for one in quorum["nodes"])


def takes_token(node, token):
    """Whether a login with OAUTHBEARER succeeds."""
    with Client(node.port) as client:
        if client.call("SaslHandshake", 1, mechanism="OAUTHBEARER")["errorCode"] != NONE:
            return False
        message = f"n,,\1auth=Bearer {token}\1\1".encode()
        response = client.call("SaslAuthenticate", 2, authBytes=message)
    return response["errorCode"] == NONE and not response["authBytes"]


def user(name, password="secret", algorithm="SCRAM-SHA-256"):
    return {"username": name, "password": password, "algorithm": algorithm}
