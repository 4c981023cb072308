#!/usr/bin/env python3
"""Kafka Connect: a distributed worker with an exactly-once source, through kill -9."""

import json
import tempfile
import urllib.request
from pathlib import Path

import harness  # isort: skip
import cases
from harness import Application, read
from ottla import free_port, new_broker

WORKER = """bootstrap.servers={bootstrap}
listeners=http://127.0.0.1:{port}
group.id=connect
exactly.once.source.support=enabled
key.converter=org.apache.kafka.connect.storage.StringConverter
value.converter=org.apache.kafka.connect.storage.StringConverter
config.storage.topic=connect-configs
config.storage.replication.factor=1
offset.storage.topic=connect-offsets
offset.storage.replication.factor=1
status.storage.topic=connect-status
status.storage.replication.factor=1
plugin.discovery=service_load
"""


class Connect:
    def __init__(self, bootstrap, folder):
        self.bootstrap, self.port, self.lines = bootstrap, free_port(), []
        self.source, self.properties = Path(folder, "source.txt"), Path(folder, "worker.properties")
        self.properties.write_text(WORKER.format(bootstrap=bootstrap, port=self.port))

    def start(self, name):
        main_class = "org.apache.kafka.connect.cli.ConnectDistributed"
        return Application(name, harness.java_command("connect", main_class, self.properties))

    def request(self, method, path, body=None):
        request = urllib.request.Request(
            f"http://127.0.0.1:{self.port}{path}",
            None if body is None else json.dumps(body).encode(),
            {"Content-Type": "application/json"},
            method=method,
        )
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        with opener.open(request, timeout=60) as response:
            return json.load(response)

    def append(self, count):
        lines = [f"line{len(self.lines) + number}" for number in range(count)]
        self.lines += lines
        with self.source.open("a") as source:
            source.write("".join(line + "\n" for line in lines))

    def wait_for_lines(self, worker, count):
        """Waits until the topic has this many lines, each once and in order; returns how many."""

        def copied():
            self.append(1)  # the connector holds back its last lines until the file grows
            values = read(self.bootstrap, "lines")
            assert values == self.lines[: len(values)], "lines are missing or repeated"
            return len(values) >= count and len(values)

        return worker.wait_for(f"{count} lines", copied)


@cases.tag("slow")
def test_exactly_once_source():
    with new_broker() as broker, tempfile.TemporaryDirectory() as folder:
        connect = Connect(broker.bootstrap, folder)
        connect.append(1000)
        connector = {
            "connector.class": "FileStreamSource",
            "file": str(connect.source),
            "topic": "lines",
            "batch.size": "20",  # each batch is a transaction
            "exactly.once.support": "required",
        }
        with connect.start("connect") as worker:
            worker.wait_for("a healthy worker", lambda: connect.request("GET", "/health"))
            connect.request("PUT", "/connectors/file/config", connector)
            connect.wait_for_lines(worker, 1000)
            connect.append(20000)
            copied = connect.wait_for_lines(worker, 2000)
        harness.crash(broker)
        connect.append(1000)
        with connect.start("connect-restarted") as worker:
            total = connect.wait_for_lines(worker, len(connect.lines))
            (task,) = connect.request("GET", "/connectors/file/status")["tasks"]
            assert task["state"] == "RUNNING", task
            (offset,) = connect.request("GET", "/connectors/file/offsets")["offsets"]
            assert offset["offset"]["position"] > len("\n".join(connect.lines[:total])), offset
        return f"the worker was killed after about {copied} of {total} lines"


if __name__ == "__main__":
    cases.main(harness.LAYER, globals())
