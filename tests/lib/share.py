"""Share groups request by request: the state APIs, and a member's share session with one broker."""

import contextlib
import time
import uuid

import wire
from client import LOST, NONE, SHARE_KEY, wait_for
from cluster import Cluster

STATE = "__share_group_state"
SETTINGS = {
    "share.coordinator.state.topic.num.partitions": 1,
    "offsets.topic.num.partitions": 1,
    "group.share.min.record.lock.duration.ms": 1000,
    "auto.leader.rebalance.enable": "false",
    "ottla.share.retry.backoff.ms": 0,
}
GROUP_RESOURCE = 32
GAP, ACCEPT, RELEASE, REJECT, RENEW = range(5)
AVAILABLE, ACKNOWLEDGED, ARCHIVING, ARCHIVED = 0, 2, 3, 4
UNKNOWN_PARTITION, NOT_LEADER, INVALID_REQUEST, FENCED_LEADER, UNKNOWN_ID = 3, 6, 42, 74, 100
INVALID_RECORD_STATE, NO_SESSION, INVALID_EPOCH, FENCED_STATE, NO_ROOM = 121, 122, 123, 124, 133
COORDINATOR_BUSY = (14, 15, 16)
DEADLINE_S = 60.0
ANY_KEY = "g:AAAAAAAAAAAAAAAAAAAAAQ:0"  # of a share coordinator


@contextlib.contextmanager
def started(count=1, settings=None):
    """A cluster in which every node knows __share_group_state."""
    with Cluster(count, {**SETTINGS, **(settings or {})}) as cluster:
        for node in cluster:
            with cluster.connect(node) as client:
                client.wait_coordinator(ANY_KEY, SHARE_KEY)
        yield cluster


def configure(cluster, group, configs):
    """Sets group configurations, and waits until every running node has them."""
    configs = {key: str(value) for key, value in configs.items()}
    cluster.alter_configs(GROUP_RESOURCE, group, configs)
    wait_configured(cluster, group, configs)


def wait_configured(cluster, group, configs):
    for node in cluster.running():
        with cluster.connect(node) as client:

            def arrived(client=client):
                result = client.describe_configs(GROUP_RESOURCE, group, list(configs))
                return {one["name"]: one["value"] for one in result["configs"]} == configs

            wait_for("the group configuration", arrived, DEADLINE_S)


class Queue:
    """One share group on one topic."""

    def __init__(self, cluster, topic, group=None, node=None):
        self.cluster, self.topic, self.group = cluster, topic, group or f"{topic}-workers"
        self.id = cluster.metadata(node or cluster.running()[0], [topic])["topics"][0]["topicId"]

    @classmethod
    def create(cls, cluster, topic, partitions=1, start=0, configs=None, **topic_configs):
        """Creates the topic, and initializes the state as the group coordinator does."""
        cluster.create_topic(topic, partitions, **topic_configs)
        queue = cls(cluster, topic)
        if configs:
            configure(cluster, queue.group, configs)
        for partition in range(partitions):
            queue.initialize(start, partition=partition)
        return queue

    def state_call(self, api, version, partition=0, **fields):
        """The final result of one partition; __share_group_state must have one partition."""
        topics = [{"topicId": self.id, "partitions": [{"partition": partition, **fields}]}]

        def call(client):
            response = client.call(api, version, groupId=self.group, topics=topics)
            (result,) = response["results"][0]["partitions"]
            return result

        return self.cluster.ask_leader(STATE, 0, call, COORDINATOR_BUSY)

    def initialize(self, start, epoch=1, partition=0):
        fields = {"stateEpoch": epoch, "startOffset": start}
        result = self.state_call("InitializeShareGroupState", 0, partition, **fields)
        assert result["errorCode"] == NONE, result

    def summary(self, partition=0):
        return self.state_call("ReadShareGroupStateSummary", 1, partition)

    def wait_start(self, offset, partition=0):
        def reached():
            return self.summary(partition)["startOffset"] == offset

        wait_for(f"the start offset {offset}", reached, DEADLINE_S)

    def produce(self, count, partition=0, **options):
        """One batch; returns its base offset."""
        values = [b"value %d" % i for i in range(count)]
        return self.cluster.produce(self.topic, partition, wire.batch(values, **options))

    def member(self, partitions=(0,), node=None, version=2):
        node = node or self.cluster.wait_leader(self.topic, partitions[0])
        return Member(self, self.cluster.connect(node, DEADLINE_S), partitions, version)


def batches_of(acknowledgements):
    """[(first offset, last offset, type or types)] in the form of a request."""
    return [
        {
            "firstOffset": first,
            "lastOffset": last,
            "acknowledgeTypes": types if isinstance(types, list) else [types],
        }
        for first, last, types in acknowledgements
    ]


def partitions_of(response):
    return [one for topic in response["responses"] for one in topic["partitions"]]


def ranges_in(partition):
    """The acquired records as [(first offset, last offset, delivery count)]."""
    return [
        (one["firstOffset"], one["lastOffset"], one["deliveryCount"])
        for one in partition["acquiredRecords"]
    ]


def ranges_of(response):
    return [one for partition in partitions_of(response) for one in ranges_in(partition)]


def offsets_of(ranges):
    return [offset for first, last, _ in ranges for offset in range(first, last + 1)]


class Member:
    """A share session. It needs no heartbeats, because partition leaders do not check members."""

    def __init__(self, queue, client, partitions=(0,), version=2):
        self.queue, self.client, self.partitions, self.version = queue, client, partitions, version
        self.id, self.epoch = uuid.uuid4().hex, 0

    def __enter__(self):
        return self

    def __exit__(self, *_):
        with contextlib.suppress(*LOST):
            self.client.close()

    def send(self, api, acknowledgements, **fields):
        """The acknowledgements are for the first partition."""
        named = self.partitions if self.epoch == 0 else self.partitions[: bool(acknowledgements)]
        partitions = [{"partitionIndex": partition} for partition in named]
        if acknowledgements:
            partitions[0]["acknowledgementBatches"] = batches_of(acknowledgements)
        request = {
            "groupId": self.queue.group,
            "memberId": self.id,
            "shareSessionEpoch": self.epoch,
            "topics": [{"topicId": self.queue.id, "partitions": partitions}] if named else [],
        }
        self.client.send(api, self.version, **{**request, **fields})

    def receive(self, api="ShareFetch"):
        response = self.client.receive(api, self.version)
        self.epoch += response["errorCode"] == NONE
        return response

    def send_fetch(self, acknowledgements=(), **fields):
        limits = {"maxWaitMs": 0, "minBytes": 1, "maxRecords": 500, "batchSize": 500}
        self.send("ShareFetch", acknowledgements, **{**limits, **fields})

    def fetch(self, acknowledgements=(), **fields):
        self.send_fetch(acknowledgements, **fields)
        return self.receive()

    def take(self, **fields):
        """Waits for records, and returns their ranges."""
        deadline = time.monotonic() + DEADLINE_S
        while True:
            response = self.fetch(**{"maxWaitMs": 5000, **fields})
            assert response["errorCode"] == NONE, response
            if ranges_of(response):
                return ranges_of(response)
            assert time.monotonic() < deadline, f"no records; the last response: {response}"

    def acknowledge(self, *acknowledgements, **fields):
        """Returns the error code of the request, or else that of the partition."""
        self.send("ShareAcknowledge", acknowledgements, **fields)
        response = self.receive("ShareAcknowledge")
        errors = [one["errorCode"] for one in partitions_of(response)]
        return response["errorCode"] or (errors[0] if errors else NONE)

    def close_session(self, *acknowledgements):
        return self.acknowledge(*acknowledgements, shareSessionEpoch=-1)
