"""A request of every API, for the tests of authorization. Each has an effect if it is allowed.

Topics, groups and transactional ids begin with a or b, so that a prefixed ACL covers one of two.
"""

from dataclasses import dataclass
from pathlib import Path

import acls
import wire
from acls import CLUSTER_DENIED, GROUP_DENIED, TOPIC_DENIED, TRANSACTION_DENIED
from client import NONE, batch, wait_for
from message_sets import Message, message_set
from transactional import TRANSACTIONAL, TransactionalProducer

NAMES = {
    message.api: name.removesuffix("Request")
    for name, message in wire.MESSAGES.items()
    if name.endswith("Request") and message.api is not None
}
TOPICS = ("a", "b")
MEMBER = "bWVtYmVyLW9mLWEtdGVzdA"  # a base64 uuid, as Java's clients choose one
TOKEN_NOT_FOUND, TOKEN_DENIED = 62, 65
FILTERED = None  # the response has no error, and lists nothing


@dataclass
class World:
    ids: dict  # of the topics, by name
    producer: tuple  # of the open transaction "a-txn"
    doomed: tuple = ("a-0", "b-0")  # topics to delete
    node: int = 1  # to unregister


def make_world(admin, doomed_pairs=1):
    """Topics with a record each, two groups with offsets, and an open transaction."""
    names = [*TOPICS, *(f"{name}-{i}" for name in TOPICS for i in range(doomed_pairs))]
    assert set(admin.create_topics([(name, 1, {}) for name in names]).values()) == {NONE}
    for name in TOPICS:
        wait_for("a leader", lambda name=name: admin.produce(name, 0, batch([b"x"]))[0] == NONE)
    offsets = {(name, 0): 1 for name in TOPICS}
    for group in ("a-group", "b-group"):
        admin.wait_coordinator(group)
        admin.wait_commit(group, offsets)
    producer = TransactionalProducer(admin, "a-txn")
    for name in TOPICS:
        producer.send(name, 0, [b"open"])
    topics = admin.call("Metadata", 12, topics=None)["topics"]
    return World({one["name"]: one["topicId"] for one in topics}, (producer.id, producer.epoch))


def transactional_batch(producer):
    return batch([b"y"], producer, 1, flags=TRANSACTIONAL)


def each_topic(key="name", world=None, **fields):
    ids = (lambda name: {"topicId": world.ids[name]}) if world else (lambda name: {})
    return [{key: name, **ids(name), **fields} for name in TOPICS]


def record_requests(world):
    def produce(records):
        data = each_topic(world=world, partitionData=[{"index": 0, "records": records}])
        return {"acks": -1, "timeoutMs": 5000, "topicData": data}

    read = each_topic("topic", world, partitions=[{"partitionMaxBytes": 1000}])
    in_transaction = {**produce(transactional_batch(world.producer)), "transactionalId": "a-txn"}
    by_id = [{"topicId": world.ids[name], "name": None} for name in TOPICS]
    operations = {"includeTopicAuthorizedOperations": True, "allowAutoTopicCreation": False}
    return [
        ("Produce", TOPIC_DENIED, produce(batch([b"y"]))),
        ("Produce", TRANSACTION_DENIED, in_transaction, 3),
        ("Produce", TOPIC_DENIED, produce(message_set(0, [Message(0, None, b"y")])), 0, 2),
        ("Fetch", TOPIC_DENIED, {"topics": read}),
        ("Fetch", TOPIC_DENIED, {"topics": read, "sessionEpoch": 0}),
        ("ListOffsets", TOPIC_DENIED, {"replicaId": -1, "topics": each_topic(partitions=[{}])}),
        ("OffsetForLeaderEpoch", TOPIC_DENIED, {"topics": each_topic("topic", partitions=[{}])}),
        ("DeleteRecords", TOPIC_DENIED, {"topics": each_topic(partitions=[{"offset": 1}])}),
        ("DescribeProducers", TOPIC_DENIED, {"topics": each_topic(partitionIndexes=[0])}),
        ("InitProducerId", CLUSTER_DENIED, {"transactionalId": None}),
        ("Metadata", TOPIC_DENIED, {"topics": each_topic(), **operations}),
        ("Metadata", TOPIC_DENIED, {"topics": [{"name": name + "-auto"} for name in world.doomed]}),
        ("Metadata", TOPIC_DENIED, {"topics": by_id, **operations}, 12),
        ("Metadata", FILTERED, {"topics": None, "includeClusterAuthorizedOperations": True}, 1),
        ("DescribeTopicPartitions", TOPIC_DENIED, {"topics": each_topic()}),
        ("DescribeTopicPartitions", FILTERED, {"topics": []}),
    ]


def group_requests(world):
    group = {"groupId": "a-group"}
    both = ["a-group", "b-group"]
    join = {"sessionTimeoutMs": 6000, "rebalanceTimeoutMs": 1, "protocolType": "other"}
    commits = each_topic(world=world, partitions=[{"committedOffset": 2}])
    asked = each_topic(world=world, partitionIndexes=[0])
    fetch = {**group, "topics": each_topic(partitionIndexes=[0])}
    fetch["groups"] = [{"groupId": name, "topics": asked} for name in both]
    fetch_all = {**group, "topics": None, "groups": [{"groupId": "b-group", "topics": None}]}
    return [
        ("FindCoordinator", GROUP_DENIED, {"key": "a-group", "coordinatorKeys": both}),
        ("OffsetCommit", GROUP_DENIED, {**group, "topics": commits}),
        ("OffsetFetch", GROUP_DENIED, fetch),
        ("OffsetFetch", GROUP_DENIED, fetch_all, 8),
        ("JoinGroup", GROUP_DENIED, {"groupId": "a-join", **join, "protocols": [{"name": "p"}]}),
        ("SyncGroup", GROUP_DENIED, {**group, "protocolType": "other", "protocolName": "p"}),
        ("Heartbeat", GROUP_DENIED, group),
        ("LeaveGroup", GROUP_DENIED, {**group, "members": [{"memberId": "m"}]}),
        ("DescribeGroups", GROUP_DENIED, {"groups": both, "includeAuthorizedOperations": True}),
        ("ListGroups", FILTERED, {}),
        ("OffsetDelete", GROUP_DENIED, {**group, "topics": each_topic(partitions=[{}])}),
        ("DeleteGroups", GROUP_DENIED, {"groupsNames": both}),
    ]


def new_group_requests(world):
    """Consumer, share and streams groups. The heartbeats join groups of their own."""
    joining = {"memberId": MEMBER, "memberEpoch": 0}
    subscribed = {"subscribedTopicNames": list(TOPICS)}
    consumer = {"groupId": "a-consumer", **joining, "rebalanceTimeoutMs": 1000}
    consumer |= {**subscribed, "topicPartitions": []}
    share = {"groupId": "a-share", **joining, **subscribed}
    streams = {"groupId": "a-streams", **joining, "rebalanceTimeoutMs": 1000, "processId": "p"}
    streams |= {"activeTasks": [], "standbyTasks": [], "warmupTasks": []}
    streams["topology"] = {"subtopologies": [{"subtopologyId": "0", "sourceTopics": list(TOPICS)}]}
    by_id = [{"topicId": world.ids[name], "partitions": [{}]} for name in TOPICS]
    session = {"groupId": "a-share", "memberId": MEMBER, "topics": by_id}
    offsets = [{"groupId": "a-queue", "topics": each_topic("topicName", partitions=[0])}]
    altered = {"groupId": "a-queue", "topics": each_topic("topicName", partitions=[{}])}
    deleted = {"groupId": "a-queue", "topics": each_topic("topicName")}
    update = {"groupId": "a-streams", "memberId": MEMBER}
    state = {"groupId": "a-state", "topics": by_id}

    def described(kind):
        return {"groupIds": [f"a-{kind}", f"b-{kind}"], "includeAuthorizedOperations": True}

    return [
        ("ConsumerGroupHeartbeat", GROUP_DENIED, consumer),
        ("ConsumerGroupDescribe", GROUP_DENIED, described("consumer")),
        ("ShareGroupHeartbeat", GROUP_DENIED, share),
        ("ShareGroupDescribe", GROUP_DENIED, described("share")),
        ("ShareFetch", GROUP_DENIED, {**session, "maxRecords": 1, "batchSize": 1}),
        ("ShareAcknowledge", GROUP_DENIED, {**session, "shareSessionEpoch": -1}),
        ("AlterShareGroupOffsets", GROUP_DENIED, altered),
        ("DescribeShareGroupOffsets", GROUP_DENIED, {"groups": offsets}),
        ("DeleteShareGroupOffsets", GROUP_DENIED, deleted),
        ("StreamsGroupHeartbeat", GROUP_DENIED, streams),
        ("StreamsGroupDescribe", GROUP_DENIED, described("streams")),
        ("StreamsGroupTopologyDescriptionUpdate", GROUP_DENIED, update),
        ("InitializeShareGroupState", CLUSTER_DENIED, state),
        ("WriteShareGroupState", CLUSTER_DENIED, state),
        ("ReadShareGroupState", CLUSTER_DENIED, state),
        ("ReadShareGroupStateSummary", CLUSTER_DENIED, state),
        ("DeleteShareGroupState", CLUSTER_DENIED, state),
    ]


def transaction_requests(world):
    number, epoch = world.producer
    own = {"transactionalId": "a-txn", "producerId": number, "producerEpoch": epoch}
    topics = each_topic(partitions=[0])
    add = {"v3AndBelow" + key[0].upper() + key[1:]: value for key, value in own.items()}
    add |= {"v3AndBelowTopics": topics, "transactions": [{**own, "topics": topics}]}
    commits = each_topic(world=world, partitions=[{"committedOffset": 2}])
    marker = {"producerId": number, "topics": each_topic(partitionIndexes=[0])}
    find = {"keyType": 1, "key": "a-txn", "coordinatorKeys": ["a-txn", "b-txn"]}
    init = {"transactionalId": "a-new", "transactionTimeoutMs": 60000}
    return [
        ("FindCoordinator", TRANSACTION_DENIED, find, 1),
        ("InitProducerId", TRANSACTION_DENIED, init),
        ("AddPartitionsToTxn", TRANSACTION_DENIED, add, 0, 3),
        ("AddPartitionsToTxn", CLUSTER_DENIED, add, 4),
        ("AddOffsetsToTxn", TRANSACTION_DENIED, {**own, "groupId": "a-group"}),
        ("TxnOffsetCommit", TRANSACTION_DENIED, {**own, "groupId": "a-group", "topics": commits}),
        ("DescribeTransactions", TRANSACTION_DENIED, {"transactionalIds": ["a-txn", "b-txn"]}),
        ("ListTransactions", FILTERED, {}),
        ("EndTxn", TRANSACTION_DENIED, own),
        ("WriteTxnMarkers", CLUSTER_DENIED, {"markers": [marker]}),
    ]


def config_requests():
    def change(kind, name, key, value):
        resource = {"resourceType": kind, "resourceName": name}
        return {"resources": [{**resource, "configs": [{"name": key, "value": value}]}]}

    def describe(kind, name):
        resource = {"resourceType": kind, "resourceName": name, "configurationKeys": None}
        return {"resources": [resource]}

    requests = [
        ("DescribeConfigs", TOPIC_DENIED, describe(2, "a")),
        ("DescribeConfigs", CLUSTER_DENIED, describe(4, "1")),
        ("DescribeConfigs", CLUSTER_DENIED, describe(8, "1")),
        ("DescribeConfigs", GROUP_DENIED, describe(32, "a-group")),
        ("IncrementalAlterConfigs", CLUSTER_DENIED, change(8, "1", "root", "WARN")),
        ("ListConfigResources", CLUSTER_DENIED, {}),
    ]
    for api in ("AlterConfigs", "IncrementalAlterConfigs"):
        requests.append((api, TOPIC_DENIED, change(2, "a", "retention.ms", "999999")))
        requests.append((api, CLUSTER_DENIED, change(4, "", "log.retention.ms", "999999")))
        limit = change(32, "a-group", "share.delivery.count.limit", "3")
        requests.append((api, GROUP_DENIED, limit))
    return requests


def admin_requests(world):
    soon = {"timeoutMs": 5000}
    sized = {"numPartitions": 1, "replicationFactor": 1}
    new = [{"name": name + "-new", **sized} for name in world.doomed]
    more = [{"name": name, "count": 2, "assignments": None} for name in world.doomed]
    by_name = {"topicNames": world.doomed, "topics": [{"name": name} for name in world.doomed]}
    by_id = {"topics": [{"name": None, "topicId": world.ids[name]} for name in world.doomed]}
    moves = each_topic(partitions=[{"replicas": [1]}])
    dirs = [{"path": "/none", "topics": each_topic(partitions=[0])}]
    quorum = [{"topicName": "__cluster_metadata", "partitions": [{}]}]
    voter = {"clusterId": None, "voterId": 99, "voterDirectoryId": b"v" * 16}
    listeners = {"listeners": [{"name": "CONTROLLER", "host": "127.0.0.1", "port": 1}]}
    feature = {"feature": "metadata.version", "maxVersionLevel": 1}
    return [
        ("CreateTopics", TOPIC_DENIED, {"topics": new, **soon}),
        ("CreatePartitions", TOPIC_DENIED, {"topics": more, **soon}),
        ("DeleteTopics", TOPIC_DENIED, {**by_id, **soon}, 6),
        ("DeleteTopics", TOPIC_DENIED, {**by_name, **soon}),
        ("AlterReplicaLogDirs", CLUSTER_DENIED, {"dirs": dirs}),
        ("DescribeLogDirs", CLUSTER_DENIED, {"topics": None}, 3),
        ("DescribeLogDirs", FILTERED, {"topics": None}, 0, 2),
        ("ElectLeaders", CLUSTER_DENIED, {"topicPartitions": each_topic("topic", partitions=[0])}),
        ("AlterPartitionReassignments", CLUSTER_DENIED, {"topics": moves}),
        ("ListPartitionReassignments", CLUSTER_DENIED, {}),
        ("DescribeQuorum", CLUSTER_DENIED, {"topics": quorum}),
        ("UpdateFeatures", CLUSTER_DENIED, {"featureUpdates": [feature]}),
        ("UnregisterBroker", CLUSTER_DENIED, {"brokerId": world.node}),
        ("UnregisterController", CLUSTER_DENIED, {"controllerId": 99}),
        ("AddRaftVoter", CLUSTER_DENIED, {**voter, **listeners, "timeoutMs": 1}),
        ("RemoveRaftVoter", CLUSTER_DENIED, voter),
        ("UpdateRaftVoter", CLUSTER_DENIED, {**voter, **listeners}),
    ]


def security_requests():
    entity = [{"entityType": "user", "entityName": "other"}]
    quota = {"entity": entity, "ops": [{"key": "producer_byte_rate", "value": 1e9}]}
    scram = {"name": "other", "mechanism": 1, "iterations": 4096, "salt": b"s" * 16}
    scram["saltedPassword"] = b"p" * 32
    owner = {"ownerPrincipalType": "User", "ownerPrincipalName": "other"}
    others = acls.acl_filter(principalFilter="User:other")
    return [
        ("DescribeAcls", CLUSTER_DENIED, others),
        ("CreateAcls", CLUSTER_DENIED, {"creations": [acls.acl("other", acls.ALL, acls.CLUSTER)]}),
        ("DeleteAcls", CLUSTER_DENIED, {"filters": [others]}),
        ("DescribeClientQuotas", CLUSTER_DENIED, {}),
        ("AlterClientQuotas", CLUSTER_DENIED, {"entries": [quota]}),
        ("DescribeUserScramCredentials", CLUSTER_DENIED, {"users": [{"name": "other"}]}),
        ("AlterUserScramCredentials", CLUSTER_DENIED, {"upsertions": [scram]}),
        ("CreateDelegationToken", TOKEN_DENIED, {**owner, "maxLifetimeMs": -1}, 3),
        ("RenewDelegationToken", TOKEN_NOT_FOUND, {"hmac": b"h" * 64}),
        ("ExpireDelegationToken", TOKEN_NOT_FOUND, {"hmac": b"h" * 64}),
        ("DescribeDelegationToken", FILTERED, {"owners": None}),
    ]


def requests(world):
    """(API, its error without rights, fields, first version, last version)"""
    rows = record_requests(world) + group_requests(world) + transaction_requests(world)
    rows += new_group_requests(world)
    rows += config_requests() + admin_requests(world) + security_requests()
    return [(*row, *(0, 99)[len(row) - 3 :]) for row in rows]


def served(client):
    """{API: its versions}"""
    return {NAMES[key]: range(low, high + 1) for key, (low, high) in client.api_versions().items()}


def first_of_kafka_4():
    """{API: its first version that is not a legacy one}"""
    rows = [line.split("\t") for line in Path(wire.SCHEMAS, "apis.tsv").read_text().splitlines()]
    return {row[2]: int(row[10]) for row in rows}


def calls(world, apis):
    for name, error, fields, first, last in requests(world):
        for version in apis.get(name, ()):
            if first <= version <= last:
                yield name, version, error, fields


def values_of(message, wanted):
    """The values of all fields, at any depth, whose name satisfies `wanted`."""
    if isinstance(message, list):
        return [value for element in message for value in values_of(element, wanted)]
    if not isinstance(message, dict):
        return []
    own = [value for name, value in message.items() if wanted(name)]
    return own + values_of(list(message.values()), wanted)


def errors_of(response):
    return set(values_of(response, lambda name: name.endswith("rrorCode"))) - {NONE}
