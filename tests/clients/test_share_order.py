#!/usr/bin/env python3
"""Twenty stock share consumers on one ordered partition, through crashes and a rolling restart.

A worker program takes COUNT SEED BROKER.., and runs so many consumers. They release one record in
ten. Before they accept one, they append "CLIENT KEY OFFSET" to a file that all share.
"""

import contextlib
import gzip
import os
import random
import subprocess
import sys
import tempfile
import time
from pathlib import Path

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
import kafka_peer
import share
import toolchains
import wire
from client import wait_for
from leash import on_leash

SETTINGS = {
    "group.share.heartbeat.interval.ms": 500,
    "group.share.min.heartbeat.interval.ms": 500,
    "group.share.max.delivery.count.limit": 25,
}
CONFIGS = {
    "ottla.share.order": "key",
    "ottla.share.filter": "key != 0",
    "share.auto.offset.reset": "earliest",
    "share.record.lock.duration.ms": 2000,
    "share.delivery.count.limit": 25,
}
KEYS, BATCH, BACKLOG, DEADLINE_S = 60, 100, 1000, 180


def programs():
    java = kafka_peer.java_command("Workers", classpath=[toolchains.java_classes()])
    go = toolchains.go_build("go-workers", os.path.join(toolchains.CLIENTS, "go"), "./workers")
    return {
        "java": [*java, "7"],
        "librdkafka": [toolchains.python(), f"{toolchains.CLIENTS}/python/workers.py", "7"],
        "franz-go": [f"{go}/workers", "6"],
    }


class Load:
    def __init__(self, cluster, output):
        self.cluster, self.output, self.chance = cluster, output, random.Random(OPTIONS.seed)
        self.programs, self.processes, self.end = programs(), {}, 0

    def start(self, name):
        words = [str(self.chance.randrange(10**6)), *self.cluster.bootstrap.split(",")]
        command = self.programs[name] + words
        self.processes[name] = subprocess.Popen(command, stdout=self.output, preexec_fn=on_leash())

    def kill(self, name):
        self.processes[name].kill()
        self.processes.pop(name).wait()

    def close(self):
        for name in list(self.processes):
            self.kill(name)

    def accepted(self):
        assert all(process.poll() is None for process in self.processes.values())
        return [line.split() for line in Path(self.output.name).read_text().split("\n")[:-1]]

    def produce(self):
        keys = [b"%d" % self.chance.randrange(KEYS) for _ in range(BATCH)]
        body = b"".join(wire.record(i, b"job", key, 0, ()) for i, key in enumerate(keys))
        codec, now = self.chance.randrange(2), int(time.time() * 1000)
        batch = wire.seal(gzip.compress(body) if codec else body, [now], BATCH, codec=codec)
        self.end = self.cluster.produce("jobs", 0, batch) + BATCH

    def wait_for_every_client(self):
        """Keeps a backlog, so that each fault meets records in flight."""
        before = len(self.accepted())

        def all_work():
            lines = self.accepted()
            while self.end * 0.95 < len(lines) + BACKLOG:
                self.produce()
            names = [name for name, _, _ in lines[before:]]
            return all(names.count(name) >= 30 for name in self.programs)

        wait_for("acceptances of every client", all_work, DEADLINE_S, 0.2)


@cases.tag("jvm", "go")
def test_each_keys_first_acceptances_are_in_order():
    with (
        share.started(3, SETTINGS) as cluster,
        tempfile.NamedTemporaryFile("a") as output,
        contextlib.closing(Load(cluster, output)) as load,
    ):
        cluster.create_topic("jobs")
        share.configure(cluster, "workers", CONFIGS)
        for name in load.programs:
            load.start(name)
        for node, name in zip(cluster, load.programs, strict=True):
            load.wait_for_every_client()
            load.kill(name)
            load.start(name)
            load.wait_for_every_client()
            cluster.restart(node)
            cluster.wait_brokers(3)
        load.wait_for_every_client()
        cluster.kill(cluster.wait_leader("jobs"))
        load.wait_for_every_client()
        share.Queue(cluster, "jobs", "workers").wait_start(load.end)
        lines = load.accepted()
        with cluster.connect(cluster.wait_leader("jobs")) as client:
            records = wire.records_in(client.fetch_to_end("jobs", 0)["records"])
    first = dict.fromkeys((int(key), int(offset)) for _, key, offset in lines)
    stored = [(int(one["key"]), one["offset"]) for one in records if one["key"] != b"0"]
    assert sorted(first, key=lambda pair: pair[0]) == sorted(stored)
    print(f"{len(stored)} records, {len(lines) - len(stored)} repeated")


OPTIONS = None

if __name__ == "__main__":
    cases.main("clients", globals())
