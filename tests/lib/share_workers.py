"""A queue of the ordinary shape: two topics of 12 partitions, and stock workers at their defaults.

A worker program takes BROKERS GROUP TOPIC... A job's value is its duration in milliseconds, or
"crash", which ends the worker after 300 ms. Before and after each job it appends
"begin|end CLIENT KEY OFFSET" to a file that all share.
"""

import json
import subprocess
import tempfile
import time
import zlib
from pathlib import Path

import kafka_peer
import share
import toolchains
import wire
from commands import run_ottla
from leash import on_leash

TOPICS, PARTITIONS, CRASHED = ("jobs-a", "jobs-b"), 12, 3
CLIENTS = ("java", "librdkafka")
# A crashed worker's partitions are soon assigned again.
SETTINGS = {
    "group.share.heartbeat.interval.ms": 500,
    "group.share.min.heartbeat.interval.ms": 500,
    "group.share.min.session.timeout.ms": 2000,
}


def program(client):
    if client == "java":
        return kafka_peer.java_command("DefaultWorker", classpath=[toolchains.java_classes()])
    return [toolchains.python(), f"{toolchains.CLIENTS}/python/default_worker.py"]


class Workers:
    def __init__(self, cluster, configs, prefix=""):
        self.cluster, self.group = cluster, prefix + "workers"
        self.topics = [prefix + topic for topic in TOPICS]
        self.processes, self.jobs = [], []
        for topic in self.topics:
            cluster.create_topic(topic, PARTITIONS)
        share.configure(cluster, self.group, {"share.auto.offset.reset": "earliest", **configs})

    def __enter__(self):
        self.output = tempfile.NamedTemporaryFile("a")
        return self

    def __exit__(self, *_):
        for _, process in self.processes:
            process.kill()
            process.wait()
        self.output.close()

    def start(self, client):
        command = [*program(client), self.cluster.bootstrap, self.group, *self.topics]
        process = subprocess.Popen(command, stdout=self.output, preexec_fn=on_leash())
        self.processes.append((client, process))

    def restart_crashed(self):
        """Only when the group is empty, so that the new worker gets all partitions at once."""
        for client, process in list(self.processes):
            if process.poll() is not None and not self.describe()["members"]:
                assert process.returncode == CRASHED
                self.processes.remove((client, process))
                self.start(client)

    def place_of(self, key):
        topic, partition = divmod(zlib.crc32(key.encode()) % (len(TOPICS) * PARTITIONS), PARTITIONS)
        return self.topics[topic], partition

    def produce(self, jobs):
        """Each (key, value) goes to the topic and partition of its key."""
        places = {}
        for key, value in jobs:
            places.setdefault(self.place_of(key), []).append((key, str(value)))
        for (topic, partition), own in places.items():
            records = (
                wire.record(i, value.encode(), key.encode(), 0, ())
                for i, (key, value) in enumerate(own)
            )
            batch = wire.seal(b"".join(records), [int(time.time() * 1000)], len(own))
            base = self.cluster.produce(topic, partition, batch)
            self.jobs += [(key, base + i) for i, (key, _) in enumerate(own)]

    def events(self):
        """(begin or end, client, key, offset), in the order in which they happened."""
        lines = map(str.split, Path(self.output.name).read_text().split("\n")[:-1])
        return [(event, client, key, int(offset)) for event, client, key, offset in lines]

    def ended(self):
        return {(key, offset) for event, _, key, offset in self.events() if event == "end"}

    def describe(self):
        """Empty before the group exists."""
        words = ("group", "describe", self.group, "--json", "-b", self.cluster.bootstrap)
        return json.loads(run_ottla(*words, status=None).stdout or "{}")

    def outcome(self, name):
        return sum(row[name] for row in self.describe().get("outcomes", []))
