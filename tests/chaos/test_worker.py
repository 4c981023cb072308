#!/usr/bin/env python3
"""The chaos consumer recovers from a coordinator move between SyncGroup and OffsetFetch, and a
failed run keeps the workers' logs."""

import glob
import os
import shutil
import subprocess
import sys
import tempfile
from unittest import mock

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(HERE, "..", "lib"))

import cases
import toolchains
from client import batch, wait_for
from cluster import Cluster
from leash import on_leash

from chaos import CONSUMERS, PRODUCERS, Chaos

OPTIONS = None
# The worker, held in its first assignment callback until its standard input closes. librdkafka
# sends OffsetFetch when the callback returns.
HELD_WORKER = """
import sys, worker

class Held(worker.Consumer):
    def committed(self, *args, **options):
        offsets = super().committed(*args, **options)
        print("assigned", file=sys.stderr, flush=True)
        sys.stdin.read()
        return offsets

worker.Consumer = Held
worker.consume(*sys.argv[1:])
"""


def client_python():
    try:
        return toolchains.python()
    except toolchains.Unavailable as why:
        raise cases.Skip(f"no stock client: {why}") from why


def read(path):
    with open(path, errors="replace") as file:
        return file.read()


def test_consumer_reads_after_a_coordinator_move():
    python = client_python()
    settings = {"offsets.topic.num.partitions": 1, "group.initial.rebalance.delay.ms": 0}
    with Cluster(3, overrides=settings) as cluster, tempfile.TemporaryDirectory() as folder:
        cluster.create_topic("t")
        cluster.produce("t", 0, batch([b"value"]))
        history, log = os.path.join(folder, "history"), os.path.join(folder, "log")
        command = [python, "-B", "-c", HELD_WORKER, cluster.bootstrap, "t", "1", "c", "g", history]
        with open(log, "wb") as output:
            worker = subprocess.Popen(
                command, cwd=HERE, stdin=subprocess.PIPE, stderr=output, preexec_fn=on_leash()
            )
        try:
            wait_for("the assignment", lambda: "assigned" in read(log), 45)
            coordinator = cluster.wait_leader("__consumer_offsets")
            cluster.give_lead("__consumer_offsets", 0, coordinator % 3 + 1)
            worker.stdin.close()
            wait_for("the record", lambda: "read 0 0 value" in read(history), 30)
        finally:
            worker.kill()
            worker.wait()
            print(read(log))
        return "rejoined" if "rejoin" in read(log) else "the client reported no error"


def test_a_failed_run_keeps_the_workers_logs():
    client_python()
    with tempfile.TemporaryDirectory() as logs, mock.patch.dict(os.environ, OTTLA_LOG_DIR=logs):
        chaos = Chaos(OPTIONS.seed)
        try:
            with chaos:
                producer = chaos.workers[0]
                wait_for("an acknowledgement", lambda: "ack" in read(producer.path))
                raise InterruptedError("the failure of this test")
        except InterruptedError:
            for folder in (chaos.folder, *(node.own_dir for node in chaos.cluster.nodes.values())):
                shutil.rmtree(folder)
        kept = glob.glob(os.path.join(logs, "*", "*"))
        assert sum(path.endswith(".log") for path in kept) == PRODUCERS + CONSUMERS, kept
        assert any("ack" in read(path) for path in kept if path.endswith("p0.history"))


if __name__ == "__main__":
    cases.main("chaos", globals())
