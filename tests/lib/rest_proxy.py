"""A client of the REST Proxy, and the two ways to run one."""

import http.client
import json
from contextlib import closing, contextmanager

import metrics
from client import wait_for
from ottla import Broker, free_port

LISTENER = "ottla.rest.proxy.listener"
PROPERTIES = "ottla.rest.proxy.properties"
QUICK_GROUPS = {"group.initial.rebalance.delay.ms": 0, "offsets.topic.num.partitions": 1}


def media_type(form=None):
    return f"application/vnd.kafka.{form + '.' if form else ''}v2+json"


class Proxy:
    """A body is bytes, or a value for JSON. `form` is the format of its records."""

    def __init__(self, port, headers=None, source="127.0.0.1", context=None):
        self.context = context
        self.port, self.headers, self.source = port, headers or {}, source
        self.url = f"http://127.0.0.1:{port}"

    def begin(self, method, path, body=None, form=None):
        """The connection of a request that has been sent."""
        kind = "application/json" if path.startswith("/v3") else media_type(form)
        data = body if body is None or isinstance(body, bytes) else json.dumps(body)
        connection = http.client.HTTPConnection("127.0.0.1", self.port, 90, (self.source, 0))
        if self.context is not None:
            connection.connect()
            connection.sock = self.context.wrap_socket(connection.sock, server_hostname="localhost")
        connection.request(
            method, path, data, {"Content-Type": kind, "Accept": kind} | self.headers
        )
        return connection

    def send(self, *request):
        """(status, the JSON values of the response's lines)"""
        with closing(self.begin(*request)) as connection:
            response = connection.getresponse()
            return response.status, [json.loads(line) for line in response.read().splitlines()]

    def call(self, *request):
        status, values = self.send(*request)
        assert status in ((200, 201) if values else (204,)), (request[:2], status, values)
        return values[0] if values else None

    def error(self, *request):
        """The code of a call that must fail; its message is left in `message`."""
        status, values = self.send(*request)
        assert status >= 400 and set(values[0]) == {"error_code", "message"}, (request[:2], values)
        assert str(values[0]["error_code"])[:3] == str(status)
        self.message = values[0]["message"]
        return values[0]["error_code"]

    def get(self, path):
        return self.call("GET", path)

    def produce(self, topic, *values, form="json", **more):
        body = {"records": [{"value": one} for one in values]} | more
        result = self.call("POST", f"/topics/{topic}", body, form)
        assert all(one["error"] is None for one in result["offsets"]), result
        return result

    def cluster(self):
        """The path of the cluster in v3."""
        return "/v3/clusters/" + self.get("/v3/clusters")["data"][0]["cluster_id"]

    def wait(self):
        wait_for("the REST Proxy", lambda: self.send("GET", "/")[0] != 503)
        return self


class Instance:
    """A consumer from the earliest offset, whose reads end with their first records. The keywords
    are its settings, with _ for the dots."""

    def __init__(self, proxy, group, *topics, form="json", **settings):
        body = {
            "format": form,
            "auto.offset.reset": "earliest",
            "fetch.min.bytes": 1,
            "consumer.request.timeout.ms": 30000,
        } | {key.replace("_", "."): value for key, value in settings.items()}
        self.proxy, self.form = proxy, form
        self.uri = proxy.call("POST", f"/consumers/{group}", body)["base_uri"]
        self.path = self.uri[self.uri.index("/consumers/") :]
        if topics:
            self.post("/subscription", topics=topics)

    def post(self, path, **body):
        return self.proxy.call("POST", self.path + path, body or None)

    def error(self, method, path, **body):
        return self.proxy.error(method, self.path + path, body or None)

    def read(self, query=""):
        return self.proxy.call("GET", f"{self.path}/records?{query}", None, self.form)

    def take(self, count, query=""):
        """Reads until it has at least so many records."""
        found = []
        wait_for("records", lambda: found.extend(self.read(query)) or len(found) >= count, 60, 0)
        return found

    def values(self, count, query=""):
        return [one["value"] for one in self.take(count, query)]

    def assigned(self):
        return [
            one["partition"] for one in self.proxy.get(self.path + "/assignments")["partitions"]
        ]

    def delete(self):
        self.proxy.call("DELETE", self.path)


def add_to(broker):
    """Gives a broker that has not started a proxy, and returns its client."""
    port = free_port()
    broker.overrides = QUICK_GROUPS | metrics.listener() | broker.overrides
    broker.overrides[LISTENER] = f"127.0.0.1:{port}"
    return Proxy(port)


@contextmanager
def in_broker(settings=None):
    broker = Broker(settings)
    proxy = add_to(broker)
    with broker:
        yield broker, proxy.wait()


class Standalone(Broker):
    """`ottla rest-proxy`; keyword arguments are KAFKA_REST_ variables."""

    def __init__(self, bootstrap, **variables):
        super().__init__(name="rest-proxy")
        variables = {
            "BOOTSTRAP_SERVERS": "PLAINTEXT://" + bootstrap,
            "LISTENERS": f"http://127.0.0.1:{self.port}",
            "SCHEMA_REGISTRY_URL": f"http://127.0.0.1:{free_port()}",
        } | variables
        self.env = {"KAFKA_REST_" + key: value for key, value in variables.items()}
        self.api = Proxy(self.port)

    def command(self):
        return [super().command()[0], "rest-proxy", *self.args]

    def wait_ready(self, timeout_s=None):
        self.api.wait()
        return self
