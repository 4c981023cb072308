"""The three nodes of Ottla or of Apache Kafka, and the requests that inspect them."""

import subprocess

import kafka_peer
from client import DEADLINE_S, LOST, read_batches, wait_for
from cluster import Cluster
from ottla import REFERENCE, Broker

OFFSETS_TOPIC = "__consumer_offsets"
SETTINGS = {
    "min.insync.replicas": 2,
    "auto.create.topics.enable": "false",
    "offsets.topic.num.partitions": 1,  # every event then moves the coordinator of every group
    "group.initial.rebalance.delay.ms": 0,
}


class OttlaNode(Broker):
    start_timeout_s = stop_timeout_s = DEADLINE_S


class KafkaNode(kafka_peer.KafkaNode):
    stop = Broker.stop

    def stop_after_signal(self):
        """Once the other controllers are gone, a controlled shutdown waits for five minutes."""
        try:
            self.process.wait(30)
        except subprocess.TimeoutExpired:
            self.kill9()
        else:
            super().stop_after_signal()


def new_cluster():
    return Cluster(3, SETTINGS, kind=KafkaNode if REFERENCE else OttlaNode)


def wait(what, check):
    return wait_for(what, check, DEADLINE_S, 0.1)


def partitions(cluster, node):
    return [one for topic in cluster.metadata(node, None)["topics"] for one in topic["partitions"]]


def wait_partitions(cluster, what, check):
    """Until each running node reports every partition in a state that passes the check."""
    wait(what, lambda: all(all(map(check, partitions(cluster, one))) for one in cluster.running()))


def wait_failover(cluster):
    wait_partitions(cluster, "new leaders", lambda one: one["leaderId"] in cluster.running())


def wait_in_sync(cluster):
    cluster.wait_brokers(len(cluster), timeout_s=DEADLINE_S)
    wait_partitions(
        cluster, "full ISRs", lambda one: one["leaderId"] > 0 and len(one["isrNodes"]) == 3
    )


def elect_preferred_leaders(cluster):
    """Afterwards each node leads two partitions of each application."""

    def is_balanced():
        states = [one for node in cluster for one in partitions(cluster, node)]
        if all(one["leaderId"] == one["replicaNodes"][0] for one in states):
            return True
        with cluster.connect() as client:
            client.call("ElectLeaders", 2, electionType=0, topicPartitions=None, timeoutMs=20000)
        return False

    wait("the preferred leaders", is_balanced)


def coordinator(cluster):
    return cluster.wait_leader(OFFSETS_TOPIC, timeout_s=DEADLINE_S)


def create_topic(cluster, name, count):
    """Partition 0 prefers node 1, partition 1 node 2, and so on."""
    replicas = [[(first + step) % 3 + 1 for step in range(3)] for first in range(count)]
    cluster.create_on(name, *replicas)


def connect_leader(cluster, topic, partition):
    """ConnectionError while there is none."""
    leader = cluster.leader(topic, partition)
    if leader not in cluster.running():
        raise ConnectionError(f"{topic}-{partition} has no leader")
    return cluster.connect(leader)


def committed_offsets(cluster, name, count):
    """Of the group and the topic of this name; -1 while the coordinator is unavailable."""
    keys = [(name, partition) for partition in range(count)]
    try:
        with connect_leader(cluster, OFFSETS_TOPIC, 0) as client:
            found = client.committed(name, keys)
    except LOST:
        found = {}
    return [found[key][0] if key in found else -1 for key in keys]


def stored_values(cluster, topic, partition):
    def read():
        with connect_leader(cluster, topic, partition) as client:
            response = client.fetch_to_end(topic, partition)
        return response["errorCode"] == 0 and response

    batches = read_batches(wait(f"the log of {topic}-{partition}", read)["records"])
    return [value for batch in batches for value in batch.values]
