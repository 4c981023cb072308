"""Requests without state, which go to every node whether it is the right one or not."""

import base64
import uuid

from client import batch

from transitions.history import NAME_OF

# The replicas of each partition.
TOPICS = {
    "three": [[1, 2, 3], [2, 3, 1], [3, 1, 2]],
    "two": [[1, 2], [3, 1]],
    "one": [[1], [2], [3]],
}
SHARE_GROUP = "share"


def each_partition(poller, index="partition", fields=lambda _: {}, name="topic", key="partitions"):
    return [
        {
            name: topic,
            key: [{index: p, **fields((topic, p))} for p in range(len(replicas))],
            **({"topicId": poller.topic_ids[topic]} if name == "topicId" else {}),
        }
        for topic, replicas in TOPICS.items()
    ]


def new_member_id():
    return base64.urlsafe_b64encode(uuid.uuid4().bytes).rstrip(b"=").decode()


def note_hints(poller, api, topics, key, index):
    names = {value: name for name, value in poller.topic_ids.items()}
    for topic in topics:
        name = topic.get("name") or names[topic["topicId"]]
        for one in topic[key]:
            hint = one.get("currentLeader") or {}
            # ShareFetch has no default for it, and sends zeros.
            if hint and hint["leaderId"] != 0:
                state = hint["leaderId"], hint["leaderEpoch"]
                poller.history.note_leader(api, poller.node, (name, one[index]), *state)


def check_topics(poller, api, topics, brokers=None):
    history = poller.history
    for topic in topics:
        if topic["errorCode"]:
            history.note_errors(f"{api} for a topic", {NAME_OF[topic["errorCode"]]})
            continue
        is_whole = len(topic["partitions"]) == len(TOPICS[topic["name"]])
        history.require(is_whole, "a topic has all its partitions", topic)
        for one in topic["partitions"]:
            partition, leader = (topic["name"], one["partitionIndex"]), one["leaderId"]
            history.note_leader(api, poller.node, partition, leader, one["leaderEpoch"])
            history.require(leader < 0 or leader in one["isrNodes"], "a leader is in sync", one)
            if brokers is not None:
                # Kafka takes the topics and the brokers from two metadata images.
                is_listed = leader < 0 or leader in brokers or history.is_kafka
                history.require(is_listed, "a leader is listed", one)
                history.require((leader < 0) == bool(one["errorCode"]), "no leader: error", one)


def metadata(poller):
    names = [{"name": name} for name in TOPICS]
    response = poller.probe("Metadata", 12, topics=names, allowAutoTopicCreation=False)
    brokers = [one["nodeId"] for one in response["brokers"]]
    check_topics(poller, "Metadata", response["topics"], brokers)


def discovery(poller):
    poller.probe("ApiVersions", 3, clientSoftwareName="a", clientSoftwareVersion="1")
    names = [{"name": name} for name in TOPICS]
    response = poller.probe("DescribeTopicPartitions", 0, topics=names)
    check_topics(poller, "DescribeTopicPartitions", response["topics"])
    poller.probe("DescribeCluster", 0)
    poller.probe("FindCoordinator", 1, key="any", keyType=0)
    poller.probe("FindCoordinator", 4, coordinatorKeys=["any"], keyType=1)
    poller.probe("InitProducerId", 4, transactionalId=None)
    poller.pause(0.05)


def produce(poller):
    records = {"records": batch([b"value"])}
    data = each_partition(poller, "index", lambda _: records, "name", "partitionData")
    for version, acks in ((7, 1), (11, -1)):
        response = poller.probe("Produce", version, acks=acks, timeoutMs=1000, topicData=data)
        note_hints(poller, "Produce", response["responses"], "partitionResponses", "index")


def read(poller):
    """With the epochs that the next node has reported, which may be older or newer."""
    other = poller.node % len(poller.cluster) + 1

    def epoch(partition):
        return {"currentLeaderEpoch": poller.history.latest.get((other, partition), -1)}

    topics = each_partition(poller, fields=epoch, name="topicId")
    response = poller.probe("Fetch", 16, maxBytes=1, topics=topics)
    note_hints(poller, "Fetch", response["responses"], "partitions", "partitionIndex")
    poller.probe("Fetch", 4, replicaId=-1, maxBytes=1, topics=each_partition(poller))
    topics = each_partition(
        poller, "partitionIndex", lambda p: epoch(p) | {"timestamp": -1}, "name"
    )
    for version in (2, 7):
        poller.probe("ListOffsets", version, replicaId=-1, topics=topics)
    topics = each_partition(poller, fields=lambda p: epoch(p) | {"leaderEpoch": 0})
    poller.probe("OffsetForLeaderEpoch", 4, replicaId=-1, topics=topics)
    topics = [{"name": name, "partitionIndexes": [0]} for name in TOPICS]
    poller.probe("DescribeProducers", 0, topics=topics)


def classic_stranger(poller):
    member = {"groupId": "none", "memberId": "absent", "generationId": 1}
    poller.probe("Heartbeat", 3, "UNKNOWN_MEMBER_ID", **member)
    poller.probe("SyncGroup", 3, "UNKNOWN_MEMBER_ID", **member)
    topics = [{"name": "three", "partitionIndexes": [0]}]
    poller.probe("OffsetFetch", 1, groupId="none", topics=topics)


def groups(poller):
    leaving = [{"memberId": "absent"}]
    poller.probe("LeaveGroup", 3, "UNKNOWN_MEMBER_ID", groupId="none", members=leaving)
    poller.probe("DescribeGroups", 5, groups=["none"])
    poller.probe("ListGroups", 4, statesFilter=["Stable"])
    missing = "GROUP_ID_NOT_FOUND"
    poller.probe("ConsumerGroupDescribe", 0, missing, groupIds=["none"])
    poller.probe("DeleteGroups", 2, missing, groupsNames=["none"])
    topics = [{"name": "three", "partitions": [{"partitionIndex": 0}]}]
    poller.probe("OffsetDelete", 0, missing, groupId="none", topics=topics)
    poller.probe("OffsetCommit", 2, groupId=poller.name, topics=topics)
    poller.probe("DescribeTransactions", 0, "TRANSACTIONAL_ID_NOT_FOUND", transactionalIds=["none"])
    poller.probe("ListTransactions", 0)


def share_session(poller):
    member = {"groupId": SHARE_GROUP, "memberId": new_member_id()}
    topics = [{"topicId": poller.topic_ids["three"], "partitions": [{"partitionIndex": 0}]}]
    limits = {"minBytes": 1, "maxRecords": 10, "batchSize": 10}
    response = poller.probe("ShareFetch", 1, **member, **limits, topics=topics)
    note_hints(poller, "ShareFetch", response["responses"], "partitions", "partitionIndex")
    for topic in response["responses"]:
        for one in topic["partitions"]:
            topics[0]["partitions"][0]["acknowledgementBatches"] = [
                {key: acquired[key] for key in ("firstOffset", "lastOffset")}
                | {"acknowledgeTypes": [1]}
                for acquired in one["acquiredRecords"]
            ]
    if not response["errorCode"]:
        poller.probe("ShareAcknowledge", 1, **member, shareSessionEpoch=-1, topics=topics)
    poller.pause(0.1)


def admin(poller):
    resource = {"resourceType": 2, "resourceName": "two"}
    wanted = [resource | {"configurationKeys": ["retention.ms"]}]
    poller.probe("DescribeConfigs", 4, resources=wanted)
    configs = [{"name": "retention.ms", "value": str(10**9 + poller.successes)}]
    poller.probe("IncrementalAlterConfigs", 1, resources=[resource | {"configs": configs}])
    poller.probe("ListPartitionReassignments", 0, timeoutMs=1000, topics=None)
    topics = [{"topicName": "__cluster_metadata", "partitions": [{"partitionIndex": 0}]}]
    poller.probe("DescribeQuorum", 0, topics=topics)
    poller.probe("DescribeLogDirs", 2, topics=[{"topic": "two", "partitions": [0]}])
    topics = [{"name": "two", "partitions": [{"partitionIndex": 0, "offset": 0}]}]
    poller.probe("DeleteRecords", 2, topics=topics, timeoutMs=1000)
    poller.pause(0.1)


def topic_changes(poller):
    name = "topic-" + uuid.uuid4().hex
    topics = [{"name": name, "numPartitions": 1, "replicationFactor": 3}]
    if not poller.probe("CreateTopics", 5, topics=topics, timeoutMs=1000)["topics"][0]["errorCode"]:
        topics = [{"name": name, "count": 2, "assignments": None}]
        poller.probe("CreatePartitions", 2, topics=topics, timeoutMs=1000)
        poller.probe("DeleteTopics", 4, topicNames=[name], timeoutMs=1000)
    poller.pause(3 if poller.history.is_kafka else 0.5)  # they slow down its starts


PROBES = (
    *(metadata, discovery, produce, read),
    *(classic_stranger, groups, share_session, admin, topic_changes),
)
