"""The shared check of tests with lasting faults: a cluster that says healthy takes a write and a
read on each partition.

It runs by itself at the end of every test of the layer `disk` and of every test with a failing
disk, and before a fault that has lasted is healed. It writes only if the cluster says healthy.
"""

import contextlib
import subprocess

from client import LOST, NONE, Client, batch, read_batches, wait_for
from ottla import BINARY

# A stuck directory takes 10 s to change the verdict.
VERDICT_S = 40
LASTING_S = 12
STATUS_S = 15
POLICY_VIOLATION = 44  # of a read-only topic or a mirror
PROBE = b"health probe"


def says_healthy(bootstrap):
    try:
        words = [BINARY, "cluster", "status", "-b", bootstrap]
        return subprocess.run(words, capture_output=True, timeout=STATUS_S).returncode == 0
    except subprocess.TimeoutExpired:
        return False


def probe(client, topic, partition):
    """Null, or what has failed."""
    error, offset = client.produce(topic, partition, batch([PROBE], key=PROBE))
    if error == POLICY_VIOLATION:
        return None
    if error != NONE:
        return f"a write to {topic}-{partition}: error {error}"
    part = client.fetch_partition(topic, partition, offset)
    is_read = any(PROBE in one.values for one in read_batches(part["records"] or b""))
    return None if is_read else f"a read of {topic}-{partition}: error {part['errorCode']}"


def first_failure(broker):
    with contextlib.ExitStack() as stack:
        first = stack.enter_context(Client(broker.port, 10, broker.host))
        metadata = first.call("Metadata", 5, topics=None)
        clients = {
            node["nodeId"]: stack.enter_context(Client(node["port"], 10, node["host"]))
            for node in metadata["brokers"]
        }
        for topic in metadata["topics"]:
            for partition in () if topic["name"].startswith("_") else topic["partitions"]:
                leader = clients.get(partition["leaderId"], first)
                if failure := probe(leader, topic["name"], partition["partitionIndex"]):
                    return failure
    return None


def check(brokers):
    """The verdict may follow a fault by some seconds, so it must agree with the probes in time."""
    running = [one for one in brokers if one.alive() and one.binary is None]
    failure = None

    def agree():
        nonlocal failure
        if not says_healthy(",".join(one.bootstrap for one in running)):
            return True
        try:
            failure = first_failure(running[0])
        except LOST as error:
            failure = repr(error)
        return failure is None

    try:
        wait_for("an honest verdict", lambda: not running or agree(), VERDICT_S, 0.2)
    except AssertionError as error:
        raise AssertionError(f"the cluster says healthy, but {failure}") from error
