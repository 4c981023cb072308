"""The load of test_full_links.py and bench/links, and the elections that a cluster has had."""

import json
import os
import subprocess
import threading
import uuid
from dataclasses import dataclass

import toolchains
from client import NONE, until
from leash import on_leash

PROGRAM = os.path.join(os.path.dirname(os.path.abspath(__file__)), "link_producer.py")
METADATA_LOG = "__cluster_metadata"


@dataclass(frozen=True)
class Ack:
    label: str  # the record's value up to its semicolon
    due: float
    done: float

    @property
    def seconds(self):
        return self.done - self.due


class Producer:
    """Runs link_producer.py. Properties that are not given have librdkafka's defaults."""

    def __init__(self, cluster, topic, partitions, size, count=None, rate=None, properties=None):
        self.topic, self.size, self.name = topic, size, uuid.uuid4().hex[:8]
        self.acks, self.errors = [], []
        servers = ",".join(cluster[node].bootstrap for node in cluster.running())
        job = {"name": self.name, "topic": topic, "partitions": partitions, "size": size}
        job |= {"count": count, "rate": rate}
        job["properties"] = {"bootstrap.servers": servers, **(properties or {})}
        command = [toolchains.python(), "-B", PROGRAM, json.dumps(job)]
        pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE}
        self.process = subprocess.Popen(command, text=True, preexec_fn=on_leash(), **pipes)
        self.reader = threading.Thread(target=self.read_deliveries, daemon=True)
        self.reader.start()

    def read_deliveries(self):
        for line in self.process.stdout:
            if not line.endswith("\n"):
                return  # the process was killed
            number, due, done, *error = line.split()
            self.errors += error
            if not error:
                self.acks.append(Ack(f"{self.name}/{number}", float(due), float(done)))

    def stop_sending(self):
        self.process.stdin.close()

    def is_done(self):
        """Whether each record that it has sent is acknowledged or has failed."""
        assert self.process.poll() in (None, 0), f"the producer of {self.topic} has failed"
        return self.process.returncode == 0 and not self.reader.is_alive()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.process.kill()
        self.reader.join()
        self.process.__exit__(None, None, None)  # closes the pipes


def spread(partitions, brokers, replicas=3):
    """An assignment in which the brokers lead in turn."""
    count = len(brokers)
    return [[brokers[(p + i) % count] for i in range(replicas)] for p in range(partitions)]


def partitions_of(cluster, node):
    """{(topic, partition): its entry in the node's Metadata}"""
    topics = cluster.metadata(node)["topics"]
    return {(t["name"], one["partitionIndex"]): one for t in topics for one in t["partitions"]}


def is_settled(cluster):
    """Whether all brokers name the preferred leaders, and full ISRs."""
    return all(
        one["leaderId"] == one["replicaNodes"][0]
        and len(one["isrNodes"]) == len(one["replicaNodes"])
        for node in cluster.running()
        for one in partitions_of(cluster, node).values()
    )


def leader_epochs(cluster):
    """{(topic, partition): the highest epoch that a broker knows}, with the metadata log's."""
    wanted = [{"topicName": METADATA_LOG, "partitions": [{"partitionIndex": 0}]}]

    def metadata_epoch():
        with cluster.connect() as client:
            topics = client.call("DescribeQuorum", 2, topics=wanted)["topics"]
        part = topics[0]["partitions"][0] if topics else None
        return part and part["errorCode"] == NONE and part["leaderEpoch"]

    epochs = {(METADATA_LOG, 0): until("an active controller", metadata_epoch)}
    for node in cluster.running():
        for place, one in partitions_of(cluster, node).items():
            epochs[place] = max(epochs.get(place, -1), one["leaderEpoch"])
    return epochs


def elections_since(cluster, before):
    """{(topic, partition): by how much its epoch has risen}, of those where it has."""
    now = leader_epochs(cluster)
    rises = {place: now.get(place, epoch) - epoch for place, epoch in before.items()}
    return {place: rise for place, rise in rises.items() if rise > 0}
