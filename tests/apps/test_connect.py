#!/usr/bin/env python3
"""Kafka Connect: the file source and the Iceberg sink of the manual, through kill -9."""

import json
import re
import tempfile
import urllib.request
from pathlib import Path

import harness  # isort: skip
import cases
from harness import Application, read
from ottla import free_port, new_broker


class Connect:
    def __init__(self, bootstrap, folder, application="connect", settings=()):
        self.application = application
        self.bootstrap, self.port, self.lines = bootstrap, free_port(), []
        self.source, self.properties = Path(folder, "source.txt"), Path(folder, "worker.properties")
        worker = harness.documented("Kafka Connect", "properties")
        worker = worker.replace(":8083", f":{self.port}").replace("localhost:9092", bootstrap)
        self.properties.write_text("\n".join([worker, "plugin.discovery=service_load", *settings]))

    def start(self, name):
        main_class = "org.apache.kafka.connect.cli.ConnectDistributed"
        command = harness.java_command(self.application, main_class, self.properties)
        return Application(name, command)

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
            **json.loads(harness.documented("Kafka Connect", "json")),
            "file": str(connect.source),
            "batch.size": "20",  # each batch is a transaction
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


def committed_rows(table):
    """The number of rows in the newest snapshot of an Iceberg table."""
    versions = [json.loads(path.read_text()) for path in table.glob("metadata/v*.metadata.json")]
    snapshots = [snapshot for version in versions for snapshot in version["snapshots"]]
    return max((int(one["summary"]["total-records"]) for one in snapshots), default=0)


@cases.tag("slow")
def test_iceberg_sink():
    # The defaults would let the killed worker keep its partitions for 45 s, and its task for 5 min.
    settings = ["consumer.session.timeout.ms=10000", "scheduled.rebalance.max.delay.ms=0"]
    settings.append(harness.documented("Write a topic to an Iceberg table", "properties"))
    with new_broker() as broker, tempfile.TemporaryDirectory() as folder:
        harness.create_topics(broker, "orders")
        harness.create_topics(broker, "control-iceberg", partitions=1)
        connect = Connect(broker.bootstrap, folder, "iceberg", settings)
        connector = {
            **json.loads(harness.documented("Write a topic to an Iceberg table", "json")),
            "iceberg.catalog.warehouse": Path(folder).as_uri(),
            "iceberg.kafka.session.timeout.ms": "10000",
            "iceberg.control.commit.timeout-ms": "10000",
        }
        table, rows = Path(folder, "shop", "orders"), []

        def write(count):
            new = [{"id": n, "item": f"item{n}"} for n in range(len(rows), len(rows) + count)]
            harness.write(broker.bootstrap, "orders", [json.dumps(one) for one in new])
            rows.extend(f"{one['id']} {one['item']}" for one in new)

        def wait_for_rows(worker):
            worker.wait_for(f"{len(rows)} rows", lambda: committed_rows(table) >= len(rows))

        write(1000)
        with connect.start("iceberg") as worker:
            worker.wait_for("a healthy worker", lambda: connect.request("GET", "/health"))
            connect.request("PUT", "/connectors/iceberg/config", connector)
            wait_for_rows(worker)
            write(1000)
        harness.crash(broker)
        write(1000)
        with connect.start("iceberg-restarted") as worker:
            wait_for_rows(worker)
        with Application("table", harness.java_command("iceberg", "ReadTable", table)) as reader:
            found = re.findall(r"^row (.*)", reader.finish(), re.M)
        assert sorted(found) == sorted(rows), f"{len(found)} rows, {len(set(found))} different"
        assert any(table.glob("data/*.parquet"))
        return f"{len(found)} rows"


if __name__ == "__main__":
    cases.main(harness.LAYER, globals())
