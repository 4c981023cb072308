"""A transactional producer on both brokers, one method for each of its requests.

Generation 1 is the protocol of KIP-98 and KIP-360. Generation 2 is that of KIP-890: Produce and
TxnOffsetCommit add their partition, and every EndTxn bumps the epoch. The request version selects
the generation.
"""

import functools
import hashlib
import time

import wire
from client import wait_for
from pair import Var

TRANSACTIONAL = 0x10  # batch attribute
TIMEOUT_MS = 900000  # the default of transaction.max.timeout.ms
UNKNOWN_PRODUCER = 987654321
READ_UNCOMMITTED, READ_COMMITTED = 0, 1
PARTITIONS_PER_TOPIC = 50
VERSIONS = {
    1: {"Produce": 11, "EndTxn": 4, "TxnOffsetCommit": 4},
    2: {"Produce": 12, "EndTxn": 5, "TxnOffsetCommit": 5},
}
COMMON_VERSIONS = {"InitProducerId": 5, "AddPartitionsToTxn": 3, "AddOffsetsToTxn": 4}


def unused_partition(world):
    """(topic, partition) of an empty log, so that one difference does not cause others."""
    if not world.unused_partitions:
        (name,) = world.create_all({world.fresh("txn"): {}}, PARTITIONS_PER_TOPIC)
        world.unused_partitions = [(name, index) for index in range(PARTITIONS_PER_TOPIC)]
    return world.unused_partitions.pop(0)


def unused_group(world):
    """A group id that both brokers map to the same partition: one with a positive Java hash."""
    while True:
        name = world.fresh("producer")
        name += hashlib.md5(name.encode()).hexdigest()[:4]
        if functools.reduce(lambda total, byte: 31 * total + byte, name.encode()) % 2**32 < 2**31:
            return name


class Producer:
    """Keyword arguments of a request method replace the fields that a correct client sends."""

    def __init__(self, world, generation, partition=None, name=None):
        self.world, self.pair, self.generation = world, world.pair, generation
        self.versions = {**COMMON_VERSIONS, **VERSIONS[generation]}
        self.group = unused_group(world)
        self.name = self.group if name is None else name
        self.topic, self.index = partition or unused_partition(world)
        self.id, self.epoch = Var("pid:" + self.group, UNKNOWN_PRODUCER), 0
        self.sequences = {}  # (epoch, topic, partition): the next one
        self.timeout_ms = TIMEOUT_MS

    def call(self, api, version=None, **values):
        """Kafka's response, after the retries that a client makes."""
        version = self.versions[api] if version is None else version
        return self.pair.call_with_retries(api, version, keep=self.keep, **values)[0]

    def keep(self, side, response):
        if response.get("errorCode") != 0 or response.get("producerId", -1) < 0:
            return
        known = side.vars.get(self.id.name)
        side.learn(f"pid of {self.group}" + ("" if known is None else "'"), response["producerId"])
        side.vars[self.id.name] = response["producerId"]
        if side is self.pair.sides[0]:
            self.epoch = response["producerEpoch"]

    def identity(self):
        return {"transactionalId": self.name, "producerId": self.id, "producerEpoch": self.epoch}

    # ---- requests to the coordinators
    def init(self, **values):
        values = {"transactionalId": self.name, "transactionTimeoutMs": self.timeout_ms, **values}
        return self.call("InitProducerId", **values)

    def bump(self, **values):
        """KIP-360: InitProducerId with the current producer id and epoch."""
        return self.init(**{**self.identity(), **values})

    def add_request(self, topics=None):
        if topics is None:
            topics = [{"name": self.topic, "partitions": [self.index]}]
        return {
            "v3AndBelowTransactionalId": self.name,
            "v3AndBelowProducerId": self.id,
            "v3AndBelowProducerEpoch": self.epoch,
            "v3AndBelowTopics": topics,
            "transactions": [{**self.identity(), "topics": [{**one} for one in topics]}],
        }

    def add_partitions(self, topics=None, **values):
        return self.call("AddPartitionsToTxn", **{**self.add_request(topics), **values})

    def add_offsets(self, **values):
        return self.call("AddOffsetsToTxn", **{**self.identity(), "groupId": self.group, **values})

    def offsets_request(self, offset=7):
        partition = {"partitionIndex": 0, "committedOffset": offset, "committedMetadata": ""}
        topics = [self.world.named("plain", partitions=[partition])]
        return {**self.identity(), "groupId": self.group, "topics": topics}

    def commit_offset(self, offset=7, **values):
        return self.call("TxnOffsetCommit", **{**self.offsets_request(offset), **values})

    def end(self, committed, **values):
        response = self.call("EndTxn", **{**self.identity(), "committed": committed, **values})
        self.wait_for_markers()
        return response

    # ---- requests to the partition leader
    def produce(self, sequence=None, attributes=TRANSACTIONAL, to=None, **values):
        topic, index = to or (self.topic, self.index)
        key = (self.epoch, topic, index)
        sequence = self.sequences.get(key, 0) if sequence is None else sequence
        now = int(time.time() * 1000)  # producer state expires by the timestamps of records
        for side in self.pair.sides:
            producer = (side.fill(self.id), self.epoch, sequence)
            records = wire.record(0, b"v", b"k", 0, ())
            side.vars["batch"] = wire.seal(records, [now], 1, producer, attributes)
        data = [{"index": index, "records": Var("batch")}]
        request = {"transactionalId": self.name, "acks": -1, "timeoutMs": 9000, **values}
        topics = [self.world.named(topic, partitionData=data)]
        topics[0]["topicId"] = Var("topic:" + topic, b"\7" * 16)
        response = self.call("Produce", topicData=topics, **request)
        if isinstance(response, dict):
            if response["responses"][0]["partitionResponses"][0]["errorCode"] == 0:
                self.sequences[key] = max(sequence + 1, self.sequences.get(key, 0))
        return response

    def marker_request(self, committed=False, **values):
        marker = {
            "producerId": self.id,
            "producerEpoch": self.epoch,
            "transactionResult": committed,
            "topics": [{"name": self.topic, "partitionIndexes": [self.index]}],
            "coordinatorEpoch": 1000,  # above that of either broker
        }
        return {"markers": [{**marker, **values}]}

    def write_marker(self, version, committed=False, **values):
        return self.call("WriteTxnMarkers", version, **self.marker_request(committed, **values))

    # ---- what a client of this generation does
    def write(self):
        if self.generation == 1:
            self.add_partitions()
        return self.produce()

    def send_offset(self, offset=7, **values):
        if self.generation == 1:
            self.add_offsets()
        return self.commit_offset(offset, **values)

    # ---- observations
    def states(self):
        responses = self.pair.each("DescribeTransactions", 0, transactionalIds=[self.name])
        return [response["transactionStates"][0]["transactionState"] for response in responses]

    def wait_for_markers(self):
        wait_for("markers", lambda: not any("Prepare" in one for one in self.states()), 10, 0.002)

    def describe(self):
        response = self.call("DescribeTransactions", 0, transactionalIds=[self.name])
        return response["transactionStates"][0]

    def describe_producers(self):
        topics = [{"name": self.topic, "partitionIndexes": [self.index]}]
        return self.call("DescribeProducers", 0, topics=topics)

    def fetch(self, isolation=READ_COMMITTED, offset=0, version=12, max_bytes=1 << 20):
        partition = {"partition": self.index, "fetchOffset": offset, "partitionMaxBytes": max_bytes}
        topic = {"topic": self.topic, "topicId": Var("topic:" + self.topic)}
        topics = [{**topic, "partitions": [partition]}]
        return self.call("Fetch", version, isolationLevel=isolation, topics=topics)

    def list_offset(self, isolation, timestamp, version):
        partitions = [{"partitionIndex": self.index, "timestamp": timestamp}]
        topics = [{"name": self.topic, "partitions": partitions}]
        values = {"replicaId": -1, "isolationLevel": isolation, "timeoutMs": 9000}
        return self.call("ListOffsets", version, topics=topics, **values)

    def fetch_offset(self, stable, version=7, all_topics=False):
        topics = None if all_topics else [self.world.named("plain", partitionIndexes=[0, 1])]
        group = {"groupId": self.group, "topics": topics}
        values = {"groups": [group]} if version >= 8 else group
        return self.call("OffsetFetch", version, requireStable=stable, **values)
