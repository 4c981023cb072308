"""Admin requests in flight while all nodes stop, and the check of the metadata afterwards.

Each client thread owns its topics and sends one request at a time, so a topic has one possible
state after an acknowledged request and two after a request with an unknown outcome. A topic with
two possible states gets no further request.
"""

import collections
import random
import signal
import threading
from typing import NamedTuple

from client import LOST, NONE, Client, wait_for

TOPIC_RESOURCE = 2
CONFIG = "retention.ms"
INVALID_REPLICATION_FACTOR, INVALID_REPLICA_ASSIGNMENT = 38, 39
CLIENTS_PER_NODE = 2
MAX_REQUESTS = 300  # of one client
TIMEOUT_MS = 3000
LIMIT_S = 60


class State(NamedTuple):
    """A topic that exists; None stands for one that does not."""

    partitions: int
    config: str
    replicas: tuple | None = None  # of partition 0, once it has been reassigned


class AdminClient(threading.Thread):
    """Sends admin requests to one node until the connection ends."""

    def __init__(self, load, node, name, seed):
        super().__init__(name=name, daemon=True)
        self.load, self.broker, self.rng = load, load.cluster[node], random.Random(seed)
        self.topics = {}  # name: possible states
        self.acknowledged = collections.Counter()
        self.error = None

    def run(self):
        try:
            with Client(self.broker.port, 10.0, self.broker.host) as self.client:
                for number in range(MAX_REQUESTS):
                    self.step(number)
        except LOST:
            pass
        except Exception as error:  # raised again by AdminLoad.join
            self.error = error

    def step(self, number):
        known = [name for name, states in self.topics.items() if len(states) == 1 and states[0]]
        change = self.rng.choice(CHANGES) if known and self.rng.random() < 0.6 else create_topics
        name = f"{self.name}-{number}" if change is create_topics else self.rng.choice(known)
        (before,) = self.topics.get(name, [None])
        after, send = change(self, name, before)
        self.topics[name] = [before, after]
        error = send()
        if error == NONE:
            self.topics[name] = [after]
            self.acknowledged[change.__name__] += 1
        elif error in (INVALID_REPLICATION_FACTOR, INVALID_REPLICA_ASSIGNMENT):
            self.topics[name] = [before]

    def call(self, api, version, results, **values):
        return self.client.call(api, version, **values)[results][0]["errorCode"]


# ---- changes: each returns the new state and a function that sends the request
def create_topics(admin, name, _):
    state = State(admin.rng.randint(1, 3), "3600000")
    topic = {
        "name": name,
        "numPartitions": state.partitions,
        "replicationFactor": admin.rng.choice(admin.load.replication_factors),
        "configs": [{"name": CONFIG, "value": state.config}],
    }
    return state, lambda: admin.call(
        "CreateTopics", 7, "topics", topics=[topic], timeoutMs=TIMEOUT_MS
    )


def create_partitions(admin, name, state):
    topic = {"name": name, "count": state.partitions + 1, "assignments": None}
    return state._replace(partitions=topic["count"]), lambda: admin.call(
        "CreatePartitions", 3, "results", topics=[topic], timeoutMs=TIMEOUT_MS
    )


def delete_topics(admin, name, _):
    return None, lambda: admin.call(
        "DeleteTopics", 5, "responses", topicNames=[name], timeoutMs=TIMEOUT_MS
    )


def alter_configs(admin, name, state):
    config = {"name": CONFIG, "value": str(int(state.config) + 1)}
    api = admin.rng.choice(("AlterConfigs", "IncrementalAlterConfigs"))
    resource = {"resourceType": TOPIC_RESOURCE, "resourceName": name, "configs": [config]}
    return state._replace(config=config["value"]), lambda: admin.call(
        api, 1, "responses", resources=[resource]
    )


def reassign(admin, name, state):
    replicas = admin.rng.sample(admin.load.nodes, admin.rng.choice(admin.load.replication_factors))
    topics = [{"name": name, "partitions": [{"partitionIndex": 0, "replicas": replicas}]}]

    def send():
        response = admin.client.call(
            "AlterPartitionReassignments", 0, topics=topics, timeoutMs=TIMEOUT_MS
        )
        return response["errorCode"] or response["responses"][0]["partitions"][0]["errorCode"]

    return state._replace(replicas=tuple(replicas)), send


CHANGES = (create_partitions, delete_topics, alter_configs, reassign)


class AdminLoad:
    """Admin clients on each of `nodes`, which are also the targets of reassignments.

    sole_admin: no other client reassigns partitions, so the replica lists can be checked.
    """

    def __init__(self, cluster, nodes, rng, replication_factors=(3,), sole_admin=False):
        self.cluster, self.nodes = cluster, list(nodes)
        self.replication_factors, self.sole_admin = replication_factors, sole_admin
        self.prefix = f"admin{rng.getrandbits(32):08x}"
        self.clients = [
            AdminClient(self, node, f"{self.prefix}-{node}-{number}", rng.random())
            for node in self.nodes
            for number in range(CLIENTS_PER_NODE)
        ]

    def acknowledged(self):
        return sum((client.acknowledged.copy() for client in self.clients), collections.Counter())

    def start(self):
        """Returns when a request of every kind has been acknowledged."""
        for client in self.clients:
            client.start()
        wait_for(
            "an acknowledged admin request of every kind",
            lambda: len(self.acknowledged()) > len(CHANGES),
            LIMIT_S,
            0.005,
        )

    def stop_nodes(self, nodes, stop_signal):
        """Signals all nodes at once, then waits for them and for the clients."""
        brokers = [self.cluster[node] for node in nodes]
        for broker in brokers:
            if not broker.alive():
                broker.fail("ended by itself")
            broker.process.send_signal(stop_signal)
        for broker in brokers:
            if stop_signal == signal.SIGTERM:
                broker.stop_after_signal()
            else:
                broker.process.wait()
                broker.process = None
        for client in self.clients:
            client.join()
            if client.error:
                raise client.error

    def states(self, node):
        """{topic: state} of this load's topics according to the node."""
        replicas = {}
        for topic in self.cluster.metadata(node)["topics"]:
            lists = {one["partitionIndex"]: one["replicaNodes"] for one in topic["partitions"]}
            for nodes in lists.values():
                assert len(set(nodes)) == len(nodes), f"{topic['name']} has replicas {nodes}"
            if topic["name"].startswith(self.prefix):
                replicas[topic["name"]] = lists
        resources = [
            {"resourceType": TOPIC_RESOURCE, "resourceName": name, "configurationKeys": [CONFIG]}
            for name in replicas
        ]
        with self.cluster.connect(node, 10.0) as client:
            results = client.call("DescribeConfigs", 4, resources=resources)["results"]
        configs = {one["resourceName"]: c["value"] for one in results for c in one["configs"]}
        return {
            name: State(len(lists), configs.get(name), tuple(lists.get(0, ())))
            for name, lists in replicas.items()
        }

    def matches(self, found, expected):
        if found is None or expected is None:
            return found == expected
        if expected.replicas is None or not self.sole_admin:
            return found[:2] == expected[:2]
        return found == expected

    def verify(self):
        """True if every node has every acknowledged change, or else the first that is missing."""
        for node in self.nodes:
            found = self.states(node)
            for client in self.clients:
                for name, states in client.topics.items():
                    if not any(self.matches(found.get(name), state) for state in states):
                        return f"node {node} has {name} as {found.get(name)}, expected {states}"
        return True

    def delete_topics(self):
        """Deletes this load's topics; True when none was left."""
        names = list(self.states(self.nodes[0]))
        if names:
            with self.cluster.connect(self.nodes[0], 10.0) as client:
                client.call("DeleteTopics", 5, topicNames=names, timeoutMs=TIMEOUT_MS)
        return not names
