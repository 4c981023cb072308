"""The fault "reachable but late": a node serves clients and replicates, with old metadata.

Its metadata directory hangs, and its replicas are in another one. A follower applies committed
entries before its own write of them ends, so the node is late only once the active controller has
filled its window of unacknowledged bytes.
"""

import itertools
import os
import time
from concurrent.futures import ThreadPoolExecutor

import log_dirs
from client import NONE
from faulty import Triggered

from .new_topics import NewTopics, Router
from .workload import say, until

SESSION_S = 30  # leaves a busy machine the time to make the node a coordinator before it is fenced
CONTROLLER_CALL_S = 5
SETTINGS = {
    "broker.session.timeout.ms": SESSION_S * 1000,
    "ottla.disk.reserve.bytes": 16 << 20,
    "share.coordinator.state.topic.num.partitions": 2,
}
STATE_TOPICS = ("__consumer_offsets", "__transaction_state", "__share_group_state")
METADATA = [{"topicName": "__cluster_metadata", "partitions": [{"partitionIndex": 0}]}]
FILLERS = [f"filler{number}" for number in range(20)]  # topics with a large config
TOPIC, FILLER_KEY = 2, "ottla.retention.groups"
WINDOW_BYTES, FILLER_BYTES = 8 << 20, 30000


class MetadataDirectory(Triggered):
    def __init__(self, node):
        self.env = node.env
        metadata, replicas = (f"{node.data_dir}/{name}" for name in ("metadata", "replicas"))
        log_dirs.use(node, metadata, replicas)
        node.data_dir = replicas
        node.overrides |= SETTINGS | {"cordoned.log.dirs": metadata}
        self.preload(os.path.join(node.own_dir, "fault"), metadata)
        self.env["ASAN_OPTIONS"] = os.environ.get("ASAN_OPTIONS", "") + ":verify_asan_link_order=0"


class LateMetadata:
    """Create it before the nodes start."""

    def __init__(self, cluster, workloads):
        self.cluster, self.numbers = cluster, itertools.count()
        self.models = [one for one in workloads if isinstance(one, NewTopics)]
        self.directories = {node: MetadataDirectory(cluster[node]) for node in cluster}
        self.late_coordinators = 0  # faults in which the node led all of STATE_TOPICS in time

    def in_each_model(self, step):
        with ThreadPoolExecutor() as pool:
            list(pool.map(step, self.models))

    def write_filler(self, router):
        value = str(next(self.numbers)).ljust(FILLER_BYTES, "x")
        configs = [{"name": FILLER_KEY, "value": value}]
        wanted = [{"resourceType": TOPIC, "resourceName": n, "configs": configs} for n in FILLERS]
        router.call("IncrementalAlterConfigs", 1, resources=wanted)
        return value

    def fill_window(self, router):
        """Returns the last value of FILLER_KEY. An active controller resigns when a write hangs."""

        def is_follower():
            (topic,) = router.call("DescribeQuorum", 2, topics=METADATA)["topics"]
            return topic["partitions"][0]["leaderId"] in router.current

        self.write_filler(router)
        until("another active controller", is_follower)
        for _ in range(WINDOW_BYTES // (FILLER_BYTES * len(FILLERS)) + 3):
            value = self.write_filler(router)
        return value

    def has_applied(self, node, value):
        def describe():
            with self.cluster.connect(node) as client:
                result = client.describe_configs(TOPIC, FILLERS[0], [FILLER_KEY])
            return result["errorCode"] == NONE and result["configs"]

        return until(f"a response of node {node}", describe)[0]["value"] == value

    def inject(self, node):
        router = Router(self.cluster, node)

        def is_fenced():
            return node not in self.cluster.brokers(router.current[0])

        for name in FILLERS:
            router.create(name)
        first = self.write_filler(router)
        until("current metadata", lambda: self.has_applied(node, first))
        self.in_each_model(lambda model: model.prepare(router))
        until("other coordinators", lambda: router.elect(STATE_TOPICS, router.current[0]))
        self.directories[node].fault("STALL")
        stalled = time.monotonic()
        try:
            value = self.fill_window(router)
            late = time.monotonic()
            self.in_each_model(NewTopics.change_topics)
            until("a late coordinator", lambda: router.elect(STATE_TOPICS, node) or is_fenced())
            remaining_s = stalled + SESSION_S - time.monotonic()
            say(f"node {node} is a late coordinator for {max(remaining_s, 0):.0f} s")
            self.late_coordinators += remaining_s > CONTROLLER_CALL_S and not is_fenced()
            self.in_each_model(lambda model: model.use_late_coordinator())
            until(f"the fencing of node {node}", is_fenced)
            time.sleep(max(late + SESSION_S - time.monotonic(), 0))
            assert not self.has_applied(node, value), f"node {node} was not late"
        finally:
            self.directories[node].heal()
        until("its return", lambda: self.has_applied(node, value) and not is_fenced())
        router.delete(*FILLERS)
        self.in_each_model(NewTopics.go_on)
