"""The broker's HTTP listener, for tests: requests, a strict reader of /metrics, and promtool."""

import http.client
import re

import debian_packages
from ottla import free_port

KEY = "ottla.http.listener"
LABEL = r'([A-Za-z_]\w*)="((?:[^"\\\n]|\\[n"\\])*)"'
SAMPLE = re.compile(rf"([A-Za-z_:][\w:]*)(?:\{{({LABEL}(?:,{LABEL})*)\}})? (?P<value>\S+)")


def listener():
    """The setting for a listener on a free port."""
    return {KEY: f"127.0.0.1:{free_port()}"}


def address(broker):
    """A number stands for that port of the loopback address."""
    if isinstance(broker, int):
        return "127.0.0.1", broker
    host, _, port = broker.overrides[KEY].rpartition(":")
    return host, int(port)


def get(broker, path, method="GET"):
    """(status, body); the body must be valid UTF-8."""
    connection = http.client.HTTPConnection(*address(broker), timeout=30)
    try:
        connection.request(method, path)
        response = connection.getresponse()
        return response.status, response.read().decode()
    finally:
        connection.close()


def unescape(value):
    return re.sub(r"\\(.)", lambda found: "\n" if found[1] == "n" else found[1], value)


class Scrape:
    """The samples of these brokers together. No broker may repeat a series."""

    def __init__(self, *brokers):
        self.samples = []
        for broker in brokers:
            status, self.text = get(broker, "/metrics")
            assert status == 200 and self.text.endswith("\n"), (status, self.text[-200:])
            lines = [line for line in self.text[:-1].split("\n") if not line.startswith("# ")]
            assert len({line.rpartition(" ")[0] for line in lines}) == len(lines), "a repeat"
            for line in lines:
                found = SAMPLE.fullmatch(line)
                assert found, line
                labels = {key: unescape(text) for key, text in re.findall(LABEL, found[2] or "")}
                self.samples.append((found[1], labels, float(found["value"])))

    def select(self, name, /, **wanted):
        """[(labels, value)] of the series that have these labels."""
        return [
            (labels, value)
            for found, labels, value in self.samples
            if found == name and all(labels.get(key) == str(text) for key, text in wanted.items())
        ]

    def values(self, name, /, **wanted):
        return [value for _, value in self.select(name, **wanted)]

    def total(self, name, /, **wanted):
        values = self.values(name, **wanted)
        assert values, f"no series {name} {wanted}"
        return sum(values)


def promtool():
    return debian_packages.program("usr/bin/promtool", "promtool", "prometheus")
