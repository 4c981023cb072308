#!/usr/bin/env python3
"""Whose data directory it is: one broker at a time, the node and the cluster it was made for. And:
SIGTERM stops a broker within two seconds under load.
"""
import os
import shutil
import signal
import subprocess
import sys
import tempfile
import threading
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases  # noqa: E402
from account import Account  # noqa: E402
from client import LOST, Client, batch  # noqa: E402
from ottla import Broker  # noqa: E402


def refused(broker, *words):
    """The broker must end with status 1 at once; its last lines must have the words."""
    try:
        broker.spawn()
        status = broker.process.wait(10)
        broker.process = None
        tail = broker.log_tail()
        assert status == 1, "status %d: %s" % (status, tail)
        assert any(all(word in line for word in words) for line in tail.splitlines()), tail
    except subprocess.TimeoutExpired:
        raise AssertionError("it runs: " + broker.log_tail())
    finally:
        broker.close()


def test_second_broker_on_the_same_directory_is_refused():
    with Broker() as broker:
        account = Account(broker.port)
        account.put_many(30)
        refused(Broker(data_dir=broker.data_dir, name="second"), "ERROR", broker.data_dir, "in use")
        account.put_many(30)
        broker.restart()
        account.check()


def test_directory_of_another_node_is_refused():
    with Broker({"node.id": 7}) as broker:
        account = Account(broker.port)
        account.put_many(30)
        broker.stop()
        refused(Broker({"node.id": 8}, data_dir=broker.data_dir, name="other"), "ERROR", "node 7",
                "node.id is 8")
        broker.start()
        account.check()


def test_directory_of_another_cluster_is_refused():
    with Broker({"cluster.id": "one"}) as broker:
        account = Account(broker.port)
        account.put_many(30)
        broker.stop()
        refused(Broker({"cluster.id": "two"}, data_dir=broker.data_dir, name="other"), "ERROR",
                "cluster one", "two")
        broker.start()
        account.check()


def broker_with(overrides, directories):
    return Broker({**overrides, "log.dirs": ",".join(directories)})


def test_of_several_directories_the_one_with_data_is_used():
    """Whatever the order; with two metadata logs, or one of another owner, it does not start."""
    with Broker({"cluster.id": "one"}) as broker:
        own = broker.data_dir
        account = Account(broker.port)
        account.put_many(30)
        paths = [broker.own_dir + "/" + name for name in ("a", "b", "c")]
        for order in ([paths[0], own], [own, paths[0]], [paths[1], own, paths[0]]):
            broker.stop()
            broker.overrides["log.dirs"] = ",".join(order)
            broker.start()
            account.check()
            account.put_many(10)
        broker.stop()
        for path in paths[:2]:
            shutil.rmtree(path)
        with broker_with({"cluster.id": "one"}, paths):  # none has any: the first is taken
            assert os.path.exists(paths[0] + "/journal")
            assert not os.path.exists(paths[1] + "/journal")
        for path in paths[1:]:
            shutil.rmtree(path)
        refused(broker_with({}, [paths[1], own, paths[0]]), "ERROR", own, paths[0],
                "both have data of this broker")
        with broker_with({"cluster.id": "two"}, paths[1:2]):
            pass
        refused(broker_with({}, [own, paths[1]]), "ERROR", paths[1], "cluster two, not to one")
        with broker_with({"node.id": 5}, paths[2:]):
            pass
        refused(broker_with({}, [own, paths[2]]), "ERROR", paths[2], "node 5", "node.id is 1")
        del broker.overrides["log.dirs"]
        broker.start()
        account.check()


def put_file(*path):
    os.makedirs(os.path.join(*path[:-1]), exist_ok=True)
    with open(os.path.join(*path), "w") as file:
        file.write("precious")


def test_topics_of_another_broker_are_refused_and_stay():
    """As when the image of a stock Kafka is exchanged, and its volume kept."""
    for is_formatted in (True, False):
        data = tempfile.mkdtemp(prefix="ottla-foreign-")
        try:
            put_file(data, "orders-0", "%020d.log" % 0)
            put_file(data, "orders-0", "partition.metadata")
            put_file(data, "__cluster_metadata-0", "%020d.log" % 0)
            if is_formatted:
                with open(os.path.join(data, "meta.properties"), "w") as file:
                    file.write("cluster.id=RbLMINLYQ4asK1DQMTp-fg\nnode.id=1\nversion=1\n")
            for _ in range(2):
                refused(Broker(data_dir=data), "ERROR", data, "by another broker", "Name an empty")
            with open(os.path.join(data, "orders-0", "%020d.log" % 0)) as file:
                assert file.read() == "precious"
        finally:
            shutil.rmtree(data)


def test_a_folder_that_looks_like_a_partition_stays():
    with Broker() as broker:
        account = Account(broker.port)
        account.put_many(30)
        put_file(broker.data_dir, "backup-2024", "deep", "file")
        for _ in range(2):
            broker.restart()
        account.check()
        assert os.path.exists(os.path.join(broker.data_dir, "backup-2024", "deep", "file"))


def test_directory_that_cannot_be_made_is_refused():
    refused(Broker(data_dir="/proc/nowhere/data"), "/proc/nowhere")


class Pusher(threading.Thread):
    """Produces as fast as it can; keeps what was acknowledged."""

    def __init__(self, port, topic, partition):
        super().__init__(daemon=True)
        self.port, self.topic, self.partition = port, topic, partition
        self.acked, self.stopping = -1, False
        self.data = batch([b"x" * 1000] * 10)

    def run(self):
        while not self.stopping:
            try:
                with Client(self.port) as client:
                    while not self.stopping:
                        error, offset = client.produce(self.topic, self.partition, self.data)
                        if error == 0:
                            self.acked = max(self.acked, offset + 9)
            except LOST:
                time.sleep(0.01)


def test_sigterm_stops_within_two_seconds_under_load():
    with Broker() as broker:
        with Client(broker.port) as client:
            client.create_topic("load", 4)
        pushers = [Pusher(broker.port, "load", p) for p in range(4)]
        for pusher in pushers:
            pusher.start()
        slowest = 0
        for _ in range(4):
            time.sleep(1.5)
            begin = time.monotonic()
            broker.process.send_signal(signal.SIGTERM)
            status = broker.process.wait(20)
            slowest = max(slowest, time.monotonic() - begin)
            assert status == 0, "status %d" % status
            broker.process = None
            broker.start()
        for pusher in pushers:
            pusher.stopping = True
        for pusher in pushers:
            pusher.join(20)
        with Client(broker.port) as client:
            for pusher in pushers:
                end = client.list_offset("load", pusher.partition)[2]
                assert pusher.acked > 0 and end > pusher.acked, (end, pusher.acked)
        print("slowest stop %.2f s" % slowest)
        assert slowest < 2.0, "a stop took %.2f s" % slowest


def test_sigterm_while_starting():
    for delay in (0.0, 0.005, 0.02, 0.05):
        broker = Broker()
        try:
            broker.spawn()
            time.sleep(delay)
            broker.process.terminate()
            status = broker.process.wait(10)
            broker.process = None
            assert status in (0, -signal.SIGTERM), "status %d" % status
            broker.start()
            broker.stop()
        finally:
            broker.close()


OPTIONS = None
if __name__ == "__main__":
    cases.main("disk", globals())
