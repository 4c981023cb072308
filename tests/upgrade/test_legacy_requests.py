#!/usr/bin/env python3
"""An upgraded node serves legacy versions while the controller and the leaders are not upgraded."""

import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
import releases
from client import NONE, produce_one, wait_for
from cluster import Cluster
from message_sets import GZIP, Message, consume, message_set

TAGS = {
    "*_from_8ff5503": "slow",
    "*_from_dd67d65": "slow",
    "*_from_8c2a3f3": "slow",
    "*_from_7029478": "slow",
    "*_from_de7c2d9": "slow",
}


def beside_an_old_controller(release):
    cluster = Cluster(2, voters=1)
    cluster[1].binary = release
    with cluster, cluster.connect(2) as client:
        replicas = [{"partitionIndex": 0, "brokerIds": [2, 1]}]
        topic = {"name": "t", "numPartitions": -1, "replicationFactor": -1, "assignments": replicas}
        assert client.call("CreateTopics", 0, topics=[topic])["topics"][0]["errorCode"] == NONE
        cluster.give_lead("t", 0, 2)
        records = message_set(0, [Message(0, b"k", b"v")], GZIP)
        wait_for("an append", lambda: produce_one(client, 0, "t", records)["errorCode"] == NONE)
        assert consume(client, 0, "t")[0] == Message(0, b"k", b"v", codec=GZIP)
        deleted = client.call("DeleteTopics", 0, topicNames=["t"], timeoutMs=30000)
        assert deleted["responses"] == [{"name": "t", "errorCode": NONE}]


if __name__ == "__main__":
    cases.main("upgrade", releases.for_each(beside_an_old_controller=beside_an_old_controller))
