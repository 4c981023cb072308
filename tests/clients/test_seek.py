#!/usr/bin/env python3
"""Stock consumers follow `ottla group seek --force` forwards and backwards, without a restart.

A probe runs three members of group g with automatic commits. Each takes 50 ms for a record of
topic t, and prints its own number, the partition and the offset.
"""

import contextlib
import functools
import os
import pathlib
import signal
import subprocess
import sys
import tempfile

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
import kafka_peer
import toolchains
from client import batch, wait_for
from leash import on_leash
from ottla import BINARY
from steering import OFFSETS, started, until

TAGS = {
    "*_failover": "slow",
    "java_cooperative*": "slow",
    "java_static*": "slow",
    "java_*": "jvm",
    "franz_*": "go",
    "kafkajs_*": "node",
    "confluent_*": "ci",
    "kafka_python_*": "ci",
}
SETTINGS = {f"group.consumer.{bound}heartbeat.interval.ms": 300 for bound in ("", "min.")}
SETTINGS["fetch.max.bytes"] = 10000  # kafkajs sends no heartbeat while it decodes a response
PARTITIONS = range(3)
MODES = ("eager", "cooperative", "consumer", "static")


def python(*words):
    return [toolchains.python(), os.path.join(toolchains.CLIENTS, "python", "members.py"), *words]


def java(mode):
    return kafka_peer.java_command("Members", mode, classpath=[toolchains.java_classes()])


COMMANDS = {
    **{f"confluent_{mode}": functools.partial(python, mode) for mode in MODES},
    **{f"java_{mode}": functools.partial(java, mode) for mode in MODES},
    "aiokafka": lambda: python("aiokafka"),
    "kafka_python": lambda: python("kafka-python"),
    "franz": lambda: [toolchains.go_program("members")],
    "kafkajs": lambda: [toolchains.node(), toolchains.node_program("members.js")],
}


@contextlib.contextmanager
def probe(command):
    """Yields a function that returns the records so far, as (member, partition, offset)."""
    with (
        tempfile.NamedTemporaryFile() as output,
        subprocess.Popen(command, stdout=output, preexec_fn=on_leash(), process_group=0) as process,
    ):

        def records():
            assert process.poll() is None, "the consumers have ended"
            lines = pathlib.Path(output.name).read_text().split("\n")[:-1]
            return [tuple(map(int, line.split())) for line in lines]

        try:
            yield records
        finally:
            with contextlib.suppress(ProcessLookupError):
                os.killpg(process.pid, signal.SIGKILL)  # node runs as the child of a wrapper


def wait_at(records, offset):
    """All members read on from the offset, and none came from just before it."""

    def have_arrived():
        near = [one for one in records() if offset - 5000 < one[2] < offset + 5000]
        assert all(one[2] >= offset for one in near), min(one[2] for one in near)
        starts = {partition for _, partition, at in near if at == offset}
        return starts == set(PARTITIONS) and len({one[0] for one in near}) == 3

    until(f"three members at offset {offset}", have_arrived)


def follows(client, kills):
    command = COMMANDS[client]()
    with started(3 if kills else 1, SETTINGS) as (cluster, _):
        cluster.create_topic("t", len(PARTITIONS))
        thousand = batch([b""] * 1000)
        for partition in [*PARTITIONS] * 24:
            cluster.produce("t", partition, thousand)
        seek = [BINARY, "group", "seek", "g", "-t", "t", "--force", "-b", cluster.bootstrap, "--to"]
        with probe([*command, cluster.bootstrap]) as records:
            wait_at(records, 0)
            for offset in (20500, 10500):
                node = cluster.wait_leader(OFFSETS)
                with subprocess.Popen([*seek, str(offset)], stdout=subprocess.DEVNULL) as seeking:
                    if kills and offset == 20500:
                        kill_at_the_seek(cluster, node)
                    assert seeking.wait(120) == 0
                wait_at(records, offset)


def kill_at_the_seek(cluster, node):
    """The line is logged before the append, which may or may not have committed by the kill."""
    wait_for("the seek", lambda: "Moving 3 offsets" in cluster[node].log_tail(), 60, 0.0002)
    cluster.kill(node)


if __name__ == "__main__":
    tests = {
        f"test_{client}_{name}": functools.partial(follows, client, name == "failover")
        for client in COMMANDS
        for name in ("follows", "failover")
    }
    globals().update(tests)
    cases.main("clients", globals())
