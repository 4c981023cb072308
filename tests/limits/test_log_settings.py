#!/usr/bin/env python3
"""The log's format, and its level at run time."""

import json
import os
import random
import subprocess
import sys
from datetime import datetime
from pathlib import Path

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
import kafka_peer
from client import Client, wait_for
from cluster import Cluster
from ottla import Broker

TOPIC, LOGGER = 2, 8
SET, DELETE, APPEND = 0, 1, 2
INVALID_CONFIG, INVALID_REQUEST = 40, 42


def test_json_lines_stay_valid_with_any_bytes():
    rng = random.Random(globals()["OPTIONS"].seed)
    groups = [rng.randbytes(rng.randint(1, 40)) for _ in range(50)]
    groups += [b'q"\\\n\xff' + "é".encode(), b"\xff" * 3000, b'"' * 3000]
    groups += [b"x" * shift + "😀".encode() * 500 for shift in range(4)]  # cut in a character
    settings = {"ottla.log.format": "json", "ottla.log.level": "debug"}
    with Broker({**settings, "group.initial.rebalance.delay.ms": 0}) as broker:
        with Client(broker.port) as client:
            client.find_coordinator("g")
            for group in groups:
                wait_for("a join", lambda group=group: client.join(group)[0] == 0)
        broker.stop()
        text = Path(broker.log_path).read_bytes().decode()
    entries = [json.loads(line) for line in text[:-1].split("\n")]
    assert all(list(entry) == ["time", "level", "component", "message"] for entry in entries)
    assert datetime.fromisoformat(entries[0]["time"]).tzname() == "UTC"
    messages = [entry["message"] for entry in entries]
    assert sum(text.startswith("Rebalancing") for text in messages) >= len(set(groups))
    assert any('group q"\\?\ufffdé from' in text for text in messages)
    assert any(text.startswith("ready after") for text in messages)


def level_of(client, node):
    (row,) = client.describe_configs(LOGGER, str(node))["configs"]
    assert (row["name"], row["configSource"]) == ("root", 6), row
    return row["value"]


def alter(client, node, value, name="root", operation=SET, validate_only=False, others=()):
    configs = [{"name": name, "configOperation": operation, "value": value}]
    resources = [{"resourceType": LOGGER, "resourceName": str(node), "configs": configs}, *others]
    answer = client.call(
        "IncrementalAlterConfigs", 1, resources=resources, validateOnly=validate_only
    )
    return answer["responses"][0]["errorCode"]


def test_the_level_changes_on_one_node_until_it_restarts():
    with Cluster(2, voters=1) as cluster:
        with cluster.connect(2) as client, cluster.connect(1) as other:
            assert alter(client, 2, "DEBUG", validate_only=True) == 0
            assert alter(client, 1, "DEBUG") == INVALID_REQUEST
            assert alter(client, 2, "LOUD") == alter(client, 2, None) == INVALID_CONFIG
            assert alter(client, 2, "DEBUG", name="kafka.server") == INVALID_CONFIG
            assert alter(client, 2, None, operation=DELETE) == INVALID_REQUEST
            assert alter(client, 2, "DEBUG", operation=APPEND) == INVALID_REQUEST
            topic = {"resourceType": TOPIC, "resourceName": "t", "configs": []}
            assert alter(client, 2, "DEBUG", others=[topic]) == INVALID_REQUEST
            assert level_of(client, 2) == "INFO"
            assert alter(client, 2, "WARN") == 0
            cluster.create_on("quiet", [2])
            assert alter(client, 2, "TRACE") == 0
            cluster.create_on("loud", [2])
            assert (level_of(other, 1), level_of(client, 2)) == ("INFO", "DEBUG")
        log = cluster[2].log_tail(1000)
        assert "from INFO to WARN" in log and "quiet" not in log.split("from WARN to DEBUG")[0]
        assert "DEBUG replica: This broker is now the leader of loud-0" in log
        cluster.restart(2)
        with cluster.connect(2) as client:
            assert level_of(client, 2) == "INFO"


@cases.tag("slow")
def test_kafka_configs_changes_the_level():
    with Broker() as broker:
        entity = ["--entity-type", "broker-loggers", "--entity-name", "1"]
        words = ["ConfigCommand", "--bootstrap-server", broker.bootstrap, *entity]
        subprocess.run(
            kafka_peer.tool_command(*words, "--alter", "--add-config", "root=WARN"), check=True
        )
        said = subprocess.check_output(kafka_peer.tool_command(*words, "--describe"), text=True)
        assert "root=WARN" in said, said


if __name__ == "__main__":
    cases.main("limits", globals())
