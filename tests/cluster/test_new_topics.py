#!/usr/bin/env python3
"""What other clients see of a topic while it is being created."""

import os
import sys
import time
from concurrent.futures import ThreadPoolExecutor

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
from client import NONE, Client
from cluster import Cluster
from faulty import Faulty

LEADER_WAIT_S = 0.39


def check_first_sight(client, name, asked):
    """A partition may lack a leader only if the broker has waited as long as it may."""
    deadline, partitions = time.monotonic() + 30, []
    while not partitions:
        sent = time.monotonic()
        assert sent < deadline, f"{name} was not created"
        topics = client.call("Metadata", 6, topics=asked, allowAutoTopicCreation=False)["topics"]
        partitions = [one for each in topics if each["name"] == name for one in each["partitions"]]
    has_leaders = all(one["errorCode"] == NONE for one in partitions)
    assert has_leaders or time.monotonic() - sent >= LEADER_WAIT_S, (asked, partitions)


def check_creations(port):
    with Client(port) as creator, Client(port) as observer, ThreadPoolExecutor(1) as pool:
        for number in range(10):
            name = f"t{number}"
            creation = pool.submit(creator.create_topic, name, 3)
            check_first_sight(observer, name, [{"name": name}] if number % 2 else None)
            creation.result()


def test_a_single_node_waits_for_the_first_leaders():
    with Faulty() as broker:
        broker.fault("DELAY 10")
        check_creations(broker.port)


def test_a_cluster_waits_for_the_first_leaders():
    with Cluster(3) as cluster:
        check_creations(cluster[2].port)


if __name__ == "__main__":
    cases.main("cluster", globals())
