"""Correct clients with state. They follow their leader or coordinator, and repeat a request after a
retriable error, so any other error is the cluster's doing. Each call is one whole session."""

import uuid

from client import batch

from transitions.probes import SHARE_GROUP, new_member_id

TRANSACTIONAL = 0x10
ROUNDS = 5
LONG_MS = 600000
GONE = "UNKNOWN_MEMBER_ID"


def produce(poller, request, version, records, **fields):
    """Writes to this poller's partition."""
    data = [{"name": "three", "partitionData": [{"index": poller.node - 1, "records": records}]}]
    fields |= {"acks": -1, "timeoutMs": 1000, "topicData": data}
    return poller.insist("leader", request, version, **fields)


def offsets(offset):
    return [{"name": "three", "partitions": [{"partitionIndex": 0, "committedOffset": offset}]}]


def idempotent_producer(poller):
    response, _ = poller.insist("any", "InitProducerId", 4, transactionalId=None)
    producer = response["producerId"], response["producerEpoch"]
    for sequence in range(ROUNDS):
        response, errors = produce(poller, "Produce", 9, batch([b"x"], producer, sequence))
        if errors:
            return
        end = response["responses"][0]["partitionResponses"][0]["baseOffset"] + 1
        wanted = [{"partition": poller.node - 1, "fetchOffset": end}]
        topics = [{"topic": "three", "partitions": wanted}]
        poller.insist("leader", "Fetch", 10, replicaId=-1, maxBytes=1, topics=topics)
        wanted = [{"partitionIndex": poller.node - 1, "timestamp": -1}]
        topics = [{"name": "three", "partitions": wanted}]
        response, _ = poller.insist("leader", "ListOffsets", 7, replicaId=-1, topics=topics)
        found = response["topics"][0]["partitions"][0]
        poller.history.require(found["offset"] >= end, "the end offset never falls", (end, found))
        poller.pause()


def commit(poller, version, group, member, generation, offset):
    """Returns whether it succeeded."""
    fields = {"groupId": group, "memberId": member, "generationIdOrMemberEpoch": generation}
    if poller.insist("group", "OffsetCommit", version, **fields, topics=offsets(offset))[1]:
        return False
    groups = [{"groupId": group, "topics": [{"name": "three", "partitionIndexes": [0]}]}]
    response, errors = poller.insist("group", "OffsetFetch", 8, groups=groups, requireStable=True)
    if not errors:
        found = response["groups"][0]["topics"][0]["partitions"][0]["committedOffset"]
        poller.history.require(found == offset, "a committed offset is read", (offset, found))
    poller.pause()
    return True


def classic_member(poller):
    group = uuid.uuid4().hex
    join = {"groupId": group, "sessionTimeoutMs": LONG_MS, "rebalanceTimeoutMs": 1000}
    join |= {"protocolType": "other", "protocols": [{"name": "p"}]}
    response, errors = poller.insist("group", "JoinGroup", 3, **join)
    if errors:
        return
    member, generation = response["memberId"], response["generationId"]
    own = {"groupId": group, "memberId": member, "generationId": generation}
    if poller.insist("group", "SyncGroup", 3, **own, assignments=[{"memberId": member}])[1]:
        return
    for offset in range(ROUNDS):
        poller.insist("group", "Heartbeat", 3, **own)
        commit(poller, 7, group, member, generation, offset)
    poller.insist("group", "LeaveGroup", 1, GONE, groupId=group, memberId=member)


def consumer_member(poller):
    group, member, api = uuid.uuid4().hex, new_member_id(), "ConsumerGroupHeartbeat"
    own = {"groupId": group, "memberId": member}
    fields = {"subscribedTopicNames": ["three"], "rebalanceTimeoutMs": LONG_MS}
    fields |= {"topicPartitions": []}
    for offset in range(ROUNDS):
        response, errors = poller.insist("group", api, 1, **own, **fields)
        if errors or not commit(poller, 9, group, member, response["memberEpoch"], offset):
            return
        fields = {"memberEpoch": response["memberEpoch"], "topicPartitions": []}
    poller.insist("group", api, 1, GONE, **own, memberEpoch=-1)


def share_member(poller):
    own = {"groupId": SHARE_GROUP, "memberId": new_member_id()}
    fields = {"subscribedTopicNames": ["three"]}
    for _ in range(ROUNDS):
        response, errors = poller.insist("group", "ShareGroupHeartbeat", 1, **own, **fields)
        if errors:
            return
        fields = {"memberEpoch": response["memberEpoch"]}
        poller.pause(0.1)
    poller.insist("group", "ShareGroupHeartbeat", 1, GONE, **own, memberEpoch=-1)


def begin(poller):
    name = {"transactionalId": poller.name}
    response, _ = poller.insist("txn", "InitProducerId", 4, **name, transactionTimeoutMs=LONG_MS)
    return name, (response["producerId"], response["producerEpoch"])


def transaction_v1(poller):
    name, producer = begin(poller)
    own = name | {"producerId": producer[0], "producerEpoch": producer[1]}
    adding = {"v3AndBelow" + key[0].upper() + key[1:]: value for key, value in own.items()}
    adding["v3AndBelowTopics"] = [{"name": "three", "partitions": [poller.node - 1]}]
    for sequence in range(ROUNDS):
        poller.insist("txn", "AddPartitionsToTxn", 3, **adding)
        records = batch([b"x"], producer, sequence, flags=TRANSACTIONAL)
        produce(poller, "Produce", 9, records, **name)
        poller.insist("txn", "AddOffsetsToTxn", 3, **own, groupId=poller.name)
        for request, version in (("TxnOffsetCommit v1", 1), ("TxnOffsetCommit", 3)):
            poller.insist("group", request, version, **own, groupId=poller.name, topics=offsets(1))
        poller.insist("txn", "EndTxn", 3, **own, committed=True)


def transaction_v2(poller):
    name, producer = begin(poller)
    for _ in range(ROUNDS):
        own = name | {"producerId": producer[0], "producerEpoch": producer[1]}
        produce(poller, "Produce", 12, batch([b"x"], producer, 0, flags=TRANSACTIONAL), **name)
        poller.insist("group", "TxnOffsetCommit", 5, **own, groupId=poller.name, topics=offsets(1))
        response, errors = poller.insist("txn", "EndTxn", 5, **own, committed=True)
        if errors:
            return
        producer = response["producerId"], response["producerEpoch"]
        poller.pause()


SESSIONS = (
    *(idempotent_producer, transaction_v1, transaction_v2),
    *(classic_member, consumer_member, share_member),
)
