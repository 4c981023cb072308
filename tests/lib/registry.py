"""A client of the Schema Registry, and the three ways to run one."""

import http.client
import json
import os
from contextlib import closing, contextmanager

import metrics
import toolchains
from client import wait_for
from cluster import Cluster
from http_api import Api
from ottla import Broker

MEDIA_TYPE = "application/vnd.schemaregistry.v1+json"
PEERS = os.path.join(toolchains.CLIENTS, "registry")


def enter_venv():
    """Runs the script again with Confluent's serializers and protoc."""
    toolchains.enter_venv("clients", PEERS)


def compact(value):
    return json.dumps(value, separators=(",", ":"), ensure_ascii=False)


def record(name="R", /, **fields):
    """An Avro record's canonical text. A field is a type, or (type, default)."""
    listed = [
        {"name": key}
        | dict(zip(("type", "default"), one if isinstance(one, tuple) else (one,), strict=False))
        for key, one in fields.items()
    ]
    return compact({"type": "record", "name": name, "fields": listed})


def reference(name, subject, version=1):
    return {"name": name, "subject": subject, "version": version}


class Registry:
    """Keyword arguments of a call are the members of its body."""

    def __init__(self, port, prefix="", headers=None):
        self.port, self.prefix = port, prefix
        self.url = f"http://127.0.0.1:{port}{prefix}"
        self.headers = {"Content-Type": MEDIA_TYPE} | (headers or {})

    def send(self, method, path, data=None, **body):
        """(status, JSON); the response's text is left in `text`."""
        with closing(http.client.HTTPConnection("127.0.0.1", self.port, timeout=60)) as connection:
            connection.request(
                method, self.prefix + path, json.dumps(body) if body else data, self.headers
            )
            response = connection.getresponse()
            assert response.getheader("Content-Type") == MEDIA_TYPE
            self.text = text = response.read().decode()
            return response.status, json.loads(text or "null")

    def call(self, method, path, **body):
        status, result = self.send(method, path, **body)
        assert status == 200, (method, path, body, result)
        return result

    def error(self, method, path, **body):
        status, result = self.send(method, path, **body)
        assert status >= 400 and set(result) == {"error_code", "message"}, (path, result)
        assert str(result["error_code"])[:3] == str(status)
        return result["error_code"]

    def get(self, path):
        return self.call("GET", path)

    def delete(self, path):
        return self.call("DELETE", path)

    def register(self, subject, schema, **more):
        return self.call("POST", f"/subjects/{subject}/versions", schema=schema, **more)["id"]

    def rejects(self, subject, schema, **more):
        return self.error("POST", f"/subjects/{subject}/versions", schema=schema, **more)

    def dump(self):
        return self.get("/schemas?deleted=true&subjectPrefix=:*:")

    def wait(self):
        wait_for("the registry", lambda: self.send("GET", "/")[0] != 503)
        return self


def of_broker(broker, user=None):
    return Registry(metrics.address(broker)[1], "/registry", Api(broker, user).headers).wait()


@contextmanager
def one_node(settings=None):
    with Broker(metrics.listener() | (settings or {})) as broker:
        yield broker, of_broker(broker)


@contextmanager
def three_nodes(settings=None):
    cluster = Cluster(3, settings)
    for node in cluster:
        cluster[node].overrides |= metrics.listener()
    with cluster:
        cluster.wait_brokers(3)
        yield cluster, {node: of_broker(cluster[node]) for node in cluster}


class Standalone(Broker):
    """`ottla schema-registry`; keyword arguments are SCHEMA_REGISTRY_ variables."""

    def __init__(self, bootstrap, **variables):
        super().__init__(name="registry")
        variables = {
            "KAFKASTORE_BOOTSTRAP_SERVERS": "PLAINTEXT://" + bootstrap,
            "LISTENERS": f"http://127.0.0.1:{self.port}",
        } | variables
        self.env = {"SCHEMA_REGISTRY_" + key: value for key, value in variables.items()}
        self.api = Registry(self.port)

    def command(self):
        return [super().command()[0], "schema-registry", *self.args]

    def wait_ready(self, timeout_s=None):
        self.api.wait()
        return self
