"""Three controllers and a broker, whose controllers can start over under the same cluster id."""

import contextlib
import os
import shutil

from client import NONE, batch, read_batches, until, wait_for
from cluster import Cluster

CONTROLLERS, BROKER = (1, 2, 3), 4
STOPPING = "has another history than that of the controller quorum"
# A snapshot after every few changes, so that the metadata log soon lacks its first batch.
SNAPSHOTS = {"metadata.log.max.record.bytes.between.snapshots": 1}


class Stack(Cluster):
    def __init__(self, overrides=None):
        super().__init__(4, overrides, voters=3)
        for node in CONTROLLERS:
            listener = self[node].overrides["listeners"].split(",")[1]
            self[node].overrides |= {"process.roles": "controller", "listeners": listener}
            self[node].port = int(listener.rsplit(":", 1)[1])

    def running(self):
        return [node for node in super().running() if node == BROKER]

    def start_controllers(self):
        for node in CONTROLLERS:
            self.start(node, wait=False)

    def resume_controllers(self):
        """Returns when the running broker follows one. A request that it forwards before that can
        end with REQUEST_TIMED_OUT."""
        line = "is the active controller in epoch"
        before = self[BROKER].log().count(line)
        self.start_controllers()
        until("a new active controller", lambda: self[BROKER].log().count(line) > before)

    def kill_controllers(self):
        for node in CONTROLLERS:
            self.kill(node)

    def write(self, topics, value):
        for topic in topics:
            self.create_topic(topic, replication=1)
            self.produce(topic, 0, batch([value]))

    def values(self, topic):
        self.wait_leader(topic)
        with self.connect() as client:
            fetched = client.fetch_to_end(topic, 0)
        assert fetched["errorCode"] == NONE, fetched
        return [value for one in read_batches(fetched["records"]) for value in one.values]

    def set_aside(self, nodes, name):
        for node in nodes:
            os.rename(self[node].data_dir, self[node].data_dir + name)

    def bring_back(self, nodes, name):
        for node in nodes:
            shutil.rmtree(self[node].data_dir, ignore_errors=True)
            os.rename(self[node].data_dir + name, self[node].data_dir)

    def write_with_another_broker(self, topics):
        """Grows the controllers' history without the stopped broker's directory."""
        self.set_aside([BROKER], ".own")
        self.start(BROKER)
        self.write(topics, b"new")
        self.stop(BROKER)
        self.bring_back([BROKER], ".own")


@contextlib.contextmanager
def stack(overrides=None, binary=None):
    cluster = Stack(overrides)
    failed = True
    try:
        for node in cluster:
            cluster[node].binary = binary
        cluster.start_controllers()
        cluster.start(BROKER)
        yield cluster
        failed = False
    finally:
        cluster.close(failed)


def names(prefix, count):
    return [f"{prefix}{number}" for number in range(count)]


def wait_stopped(broker):
    """The node must end by itself, with status 1 and the reason."""
    wait_for("the node's exit", lambda: broker.process.poll() is not None, 40)
    status, broker.process = broker.process.returncode, None
    assert status == 1 and STOPPING in broker.log_tail(200), (status, broker.log_tail())


def check_kept(cluster, topics):
    """With its own controllers, the stopped broker serves all that it had, and nothing else."""
    cluster.kill_controllers()
    cluster.bring_back(CONTROLLERS, ".old")
    cluster.start_controllers()
    cluster.start(BROKER)
    assert sorted(one["name"] for one in cluster.metadata(BROKER)["topics"]) == sorted(topics)
    assert all(cluster.values(topic) == [b"old"] for topic in topics)


def controllers_start_over(cluster, old, new, end):
    """Writes `old` topics, ends the broker with `end`, and writes `new` ones in a new history."""
    topics = names("old", old)
    cluster.write(topics, b"old")
    end(BROKER)
    cluster.kill_controllers()
    cluster.set_aside(CONTROLLERS, ".old")
    for node in cluster:
        cluster[node].binary = None
    cluster.start_controllers()
    if new > 0:
        cluster.write_with_another_broker(names("new", new))
    wait_stopped(cluster.start(BROKER, wait=False))
    check_kept(cluster, topics)
