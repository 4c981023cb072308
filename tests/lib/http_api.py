"""A client of the JSON API."""

import base64
import http.client
import json
import urllib.parse
from contextlib import closing

import metrics
from sasl import password_of


def quoted(name):
    """A name as one segment of a path."""
    return urllib.parse.quote(name, safe="")


class Api:
    """The API of one broker, as one user. A call must succeed, and returns its JSON."""

    def __init__(self, broker, user=None, password=None, context=None):
        self.address = metrics.address(broker)
        self.context = context
        self.source = "127.0.0.1"
        self.headers = {}
        if user is not None:
            pair = f"{user}:{password_of(user) if password is None else password}"
            self.headers["Authorization"] = "Basic " + base64.b64encode(pair.encode()).decode()

    def connect(self):
        options = {"timeout": 60, "source_address": (self.source, 0)}
        if self.context is None:
            return http.client.HTTPConnection(*self.address, **options)
        return http.client.HTTPSConnection(*self.address, context=self.context, **options)

    def fetch(self, path):
        """(status, text) of a path outside the API."""
        with closing(self.connect()) as connection:
            connection.request("GET", path, headers=self.headers)
            response = connection.getresponse()
            return response.status, response.read().decode()

    def send(self, method, path, body=None, headers=None, **query):
        """The response, whatever its status, with its body as `text`."""
        words = {
            key: json.dumps(one) if isinstance(one, bool) else one for key, one in query.items()
        }
        url = "/api/v1" + path + ("?" + urllib.parse.urlencode(words) if words else "")
        data = body if body is None or isinstance(body, bytes) else json.dumps(body).encode()
        with closing(self.connect()) as connection:
            connection.request(method, url, data, self.headers | (headers or {}))
            response = connection.getresponse()
            response.text = response.read().decode()
            return response

    def call(self, method, path, body=None, **query):
        response = self.send(method, path, body, **query)
        assert response.status in (200, 201), (method, path, response.status, response.text)
        return json.loads(response.text)

    def error(self, method, path, body=None, **query):
        """(status, code) of a call that must fail; its message is left in `message`."""
        response = self.send(method, path, body, **query)
        assert response.status >= 400, (method, path, response.status, response.text)
        assert response.getheader("Content-Type") == "application/json", response.text
        error = json.loads(response.text)["error"]
        assert set(error) == {"code", "message"} and error["message"], error
        self.message = error["message"]
        return response.status, error["code"]

    def get(self, path, **query):
        return self.call("GET", path, **query)

    def post(self, path, **body):
        return self.call("POST", path, body)

    def patch(self, path, **body):
        return self.call("PATCH", path, body)

    def delete(self, path, **query):
        return self.call("DELETE", path, **query)

    def items(self, path, **query):
        return self.get(path, **query)["items"]

    def read_all(self, topic, **query):
        """Follows the cursor to the end of the topic."""
        found = []
        while True:
            page = self.get(f"/topics/{topic}/records", **query)
            found += page["items"]
            if page["remaining"] == 0:
                return found
            query = {k: v for k, v in query.items() if k not in ("offset", "timestamp", "last")}
            query["cursor"] = page["next"]
