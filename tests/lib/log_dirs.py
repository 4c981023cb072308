"""Brokers with several data directories."""

import glob
import os

from client import NONE, Client, wait_for

RATE = "replica.alter.log.dirs.io.max.bytes.per.second"
SMALL = {
    "journal.size.bytes": 32 << 20,
    "journal.file.bytes": 1 << 20,
    "ottla.disk.reserve.bytes": 8 << 20,
}


def use(broker, *paths):
    broker.overrides["log.dirs"] = ",".join(paths)


def spread(broker, count=2):
    """Gives a stopped broker this many directories; returns their paths."""
    paths = [broker.data_dir] + [f"{broker.own_dir}/disk{i}" for i in range(1, count)]
    broker.overrides.update(SMALL)
    use(broker, *paths)
    return paths


def describe(broker):
    with Client(broker.port) as client:
        results = client.call("DescribeLogDirs", 5, topics=None)["results"]
    return {result["logDir"]: result for result in results}


def places(broker, topic, future=False):
    """{partition: directory}"""
    return {
        partition["partitionIndex"]: path
        for path, result in describe(broker).items()
        for found in result["topics"]
        for partition in found["partitions"]
        if found["name"] == topic and partition["isFutureKey"] == future
    }


def alter(broker, topic, targets):
    """targets: {partition: directory}. Returns the error codes in that order."""
    dirs = [
        {"path": path, "topics": [{"name": topic, "partitions": [partition]}]}
        for partition, path in targets.items()
    ]
    with Client(broker.port) as client:
        (result,) = client.call("AlterReplicaLogDirs", 2, dirs=dirs)["results"]
    errors = {one["partitionIndex"]: one["errorCode"] for one in result["partitions"]}
    return [errors[partition] for partition in targets]


def wait_places(broker, topic, targets):
    wait_for(f"{topic} in {targets}", lambda: targets.items() <= places(broker, topic).items())


def move(broker, topic, targets):
    """A follower creates its replica later than the topic has a leader."""
    wait_for(f"the replicas of {topic}", lambda: targets.keys() <= places(broker, topic).keys())
    errors = alter(broker, topic, targets)
    assert errors == [NONE] * len(targets), errors
    wait_places(broker, topic, targets)


def wait_no_copy(path, log):
    """Until the directory has neither this log nor an unfinished copy."""
    wait_for(
        f"{log} to leave {path}",
        lambda: not os.path.exists(f"{path}/{log}") and not glob.glob(f"{path}/moving/*"),
    )


def configure(broker, key, value):
    """Sets a dynamic key of the broker; None deletes it."""
    node = str(broker.overrides.get("node.id", 1))
    with Client(broker.port) as client:
        result = client.alter_configs(4, node, {key: value}, int(value is None), version=0)
    assert result["errorCode"] == NONE, result
