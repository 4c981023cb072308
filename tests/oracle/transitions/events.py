"""The events of a run, and `play`, which polls a cluster through them and judges its responses."""

import contextlib
import signal
import subprocess
import time
from concurrent.futures import ThreadPoolExecutor

import ottla
from client import GROUP_KEY, SHARE_KEY, TRANSACTION_KEY, wait_for
from cluster import Cluster
from kafka_peer import KafkaNode
from share import ANY_KEY
from transitions.history import History
from transitions.poller import Poller
from transitions.probes import PROBES, SHARE_GROUP, TOPICS, metadata, new_member_id
from transitions.sessions import LONG_MS, SESSIONS

OFFSETS = "__consumer_offsets"
SETTINGS = {
    "offsets.topic.num.partitions": 1,
    "transaction.state.log.num.partitions": 1,
    "share.coordinator.state.topic.num.partitions": 1,
    "group.initial.rebalance.delay.ms": 0,
    "min.insync.replicas": 2,
    "auto.create.topics.enable": "false",
    "auto.leader.rebalance.enable": "false",
    "broker.session.timeout.ms": 4000,
    "broker.heartbeat.interval.ms": 500,
    # No member's session expires during an outage.
    "group.consumer.session.timeout.ms": LONG_MS,
    "group.consumer.max.session.timeout.ms": LONG_MS,
    "group.share.session.timeout.ms": LONG_MS,
    "group.share.max.session.timeout.ms": LONG_MS,
}
WAIT_S = 300
OUTAGE_S = 8  # until requests time out at the only node that runs
STOP_S = 15  # Kafka's last node has no quorum for a controlled shutdown
# In Kafka, each of three stopping nodes may cause an election, and so may its fencing.
MAX_STOP_ELECTIONS = 6


class Run:
    def __init__(self, cluster):
        self.cluster, self.pollers = cluster, []
        self.history = History(cluster[1].kind == "kafka")

    def fill(self):
        """Creates the topics, and 100,000 offsets, so that the coordinator's load takes a while."""
        cluster = self.cluster
        for name, replicas in TOPICS.items():
            cluster.create_on(name, *replicas)
        cluster.create_topic("wide", 50, 1)
        for key, kind in (("g", GROUP_KEY), ("t", TRANSACTION_KEY), (ANY_KEY, SHARE_KEY)):
            for node in cluster:
                with cluster.connect(node) as client:
                    client.wait_coordinator(key, kind)
        topics = [{"name": "wide", "partitions": [{"partitionIndex": p} for p in range(50)]}]

        def commit_all(first):
            with cluster.connect(cluster.wait_leader(OFFSETS)) as client:
                client.wait_commit("filler", {("wide", 0): 0})
                for group in range(first, first + 250):
                    client.call("OffsetCommit", 2, groupId=f"filler{group}", topics=topics)

        with ThreadPoolExecutor(8) as pool:
            list(pool.map(commit_all, range(0, 2000, 250)))
        self.start_share_group()

    def start_share_group(self):
        """ShareFetch fails until a member has an assignment."""
        member = {"groupId": SHARE_GROUP, "memberId": new_member_id(), "memberEpoch": 0}

        def is_assigned():
            with self.cluster.connect(self.coordinator()) as client:
                topics = {"subscribedTopicNames": ["three"]}
                response = client.call("ShareGroupHeartbeat", 1, **member, **topics)
            member["memberEpoch"] = response["memberEpoch"]
            return response["assignment"] and response["assignment"]["topicPartitions"]

        wait_for("the share group's assignment", is_assigned, WAIT_S, 0.1)

    @contextlib.contextmanager
    def polling(self):
        topics = self.cluster.metadata(1, list(TOPICS))["topics"]
        ids = {topic["name"]: topic["topicId"] for topic in topics}
        scripts = [(probe, node) for probe in PROBES for node in self.cluster]
        scripts += [(session, i % 3 + 1) for i, session in enumerate(SESSIONS)]
        self.pollers = [Poller(self.cluster, self.history, ids, *script) for script in scripts]
        for poller in self.pollers:
            poller.start()
        try:
            yield
        finally:
            for poller in self.pollers:
                poller.stopping.set()

    def wait_rounds(self, pollers, count=1):
        goals = {poller: poller.successes + count for poller in pollers}

        def late():
            return [one.name for one in goals if one.is_alive() and one.successes < goals[one]]

        try:
            wait_for("the pollers", lambda: not late(), WAIT_S)
        except AssertionError as error:
            raise AssertionError(f"{self.history.event}: no progress of {late()}") from error

    def wait_view(self, what, holds):
        """Until it holds for each partition in the Metadata of each running node, and the pollers
        have seen that."""

        def agreed():
            for node in self.cluster.running():
                for topic in self.cluster.metadata(node, [*TOPICS, OFFSETS])["topics"]:
                    if topic["errorCode"] or not all(map(holds, topic["partitions"])):
                        return False
            return True

        wait_for(f"{self.history.event}: {what}", agreed, WAIT_S, 0.1)
        running = self.cluster.running()
        self.wait_rounds([p for p in self.pollers if p.script is metadata and p.node in running], 2)

    def wait_failover(self, node):
        self.wait_view(f"no partition on node {node}", lambda one: one["leaderId"] != node)

    def wait_healthy(self):
        def is_healthy(one):
            return one["leaderId"] > 0 and len(one["isrNodes"]) == len(one["replicaNodes"])

        self.wait_view("all replicas in sync", is_healthy)
        self.wait_rounds(self.pollers)

    def stop(self, *nodes):
        for node in nodes:
            self.cluster[node].process.send_signal(signal.SIGTERM)
        for node in nodes:
            try:
                self.cluster[node].process.wait(STOP_S)
                self.cluster[node].stop_after_signal()
            except subprocess.TimeoutExpired:
                assert self.history.is_kafka, f"node {node} does not stop"
                self.cluster.kill(node)

    def start(self, *nodes):
        for node in nodes:
            self.cluster.start(node, wait=False)
        for node in nodes:
            self.cluster[node].wait_ready(WAIT_S)

    def coordinator(self):
        return self.cluster.wait_leader(OFFSETS, timeout_s=WAIT_S)


def rolling_restart(run):
    for node in run.cluster:
        run.stop(node)
        run.wait_failover(node)
        run.start(node)
        run.wait_healthy()


def kill_coordinator(run):
    node = run.coordinator()
    run.cluster.kill(node)
    run.wait_failover(node)
    run.start(node)


def pause_coordinator(run):
    node = run.coordinator()
    run.cluster.pause(node)
    run.wait_failover(node)
    run.cluster.resume(node)


def pause_controller_until_fenced(run):
    def controller():
        with contextlib.suppress(IndexError):
            return max(run.cluster.metadata_leader(), 0)

    node = wait_for("the active controller", controller, WAIT_S)
    run.cluster.pause(node)
    run.cluster.wait_brokers(2, timeout_s=WAIT_S)
    run.wait_failover(node)
    run.cluster.resume(node)


def kill_majority(run):
    left = run.coordinator()
    others = [node for node in run.cluster if node != left]
    for node in others:
        run.cluster.kill(node)
    time.sleep(OUTAGE_S)
    run.start(*others)


def stop_all(run):
    before = run.history.epochs()
    run.stop(*run.cluster)
    for partition, epoch in run.history.epochs().items():
        is_few = epoch - before[partition] <= MAX_STOP_ELECTIONS
        run.history.require(
            is_few, "a stop has few elections", (partition, before[partition], epoch)
        )
    run.start(*run.cluster)


def kill_all(run):
    """One node returns long before the others."""
    for node in run.cluster:
        run.cluster.kill(node)
    run.cluster.start(1, wait=False)
    time.sleep(OUTAGE_S)
    run.start(2, 3)
    run.cluster[1].wait_ready(WAIT_S)


EVENTS = (
    *(rolling_restart, kill_coordinator, pause_coordinator, pause_controller_until_fenced),
    *(kill_majority, stop_all, kill_all),
)


def play(events, is_kafka=bool(ottla.REFERENCE)):
    with Cluster(3, SETTINGS, kind=KafkaNode if is_kafka else ottla.Broker) as cluster:
        run = Run(cluster)
        run.fill()
        try:
            with run.polling():
                run.wait_healthy()
                for event in events:
                    run.history.event = event.__name__
                    print(time.strftime("%T"), event.__name__)
                    event(run)
                    run.wait_healthy()
        finally:
            print(run.history.summary())
        differences, seen = run.history.differences(), set(run.history.errors)
    assert not differences, "\n".join(differences)
    assert ("OffsetFetch", "COORDINATOR_LOAD_IN_PROGRESS") in seen, "no poller met a load"
    return f"{len(seen)} pairs of request and error"
