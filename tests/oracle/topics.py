"""Scenes of topics, settings and the cluster."""
import wire
from client import wait_for
from pair import NOTHING, Var
from world import ODD_NAMES, STOCK

TOPIC, BROKER = 2, 4
SET, DELETE, APPEND, SUBTRACT = range(4)

TOPIC_CONFIGS = [
    ("retention.ms", "1000"), ("retention.ms", "-1"), ("retention.ms", "-2"), ("retention.ms", "x"),
    ("retention.ms", None), ("retention.ms", ""), ("nope", "1"), ("", "x"),
    ("cleanup.policy", "compact,delete"), ("cleanup.policy", "delete,compact"),
    ("cleanup.policy", "x"), ("cleanup.policy", ""),
    ("segment.bytes", "14"), ("segment.bytes", "1048576"),
    ("min.insync.replicas", "0"), ("min.insync.replicas", "2"),
    ("compression.type", "zstd"), ("compression.type", "ZSTD"), ("compression.type", "none"),
    ("message.format.version", "3.0"), ("message.timestamp.type", "createtime"),
    ("max.message.bytes", "2147483648"), ("max.message.bytes", "1e3"),
    ("message.timestamp.difference.max.ms", "5"), ("preallocate", "yes"),
    ("min.cleanable.dirty.ratio", "0.7"), ("min.cleanable.dirty.ratio", "2"),
    ("local.retention.ms", "100"), ("remote.storage.enable", "true"), ("segment.ms", "0"),
    ("unclean.leader.election.enable", "true"), ("retention.bytes", "-5"),
    ("leader.replication.throttled.replicas", "0:1,1:1"),
    ("leader.replication.throttled.replicas", "x"), ("compression.gzip.level", "0")]
BROKER_CONFIGS = [
    ("log.retention.ms", "9000000000000"), ("log.retention.ms", "x"), ("nope", "1"),
    ("log.cleaner.threads", "1"), ("message.max.bytes", "1000012"),
    ("log.retention.hours", "5"), ("max.connections", "1000"), ("num.io.threads", "8"),
    ("follower.replication.throttled.rate", "1000000"),
    ("log.cleanup.policy", "delete")]


# ---- topics
def by_name_or_id(world, names, with_ids):
    """The topics as a request names them: all by name, or all by id where its version has ids."""
    by_id = with_ids and world.pick(True, False)
    return [{**world.named(name), **({"name": None} if by_id else {"topicId": NOTHING})}
            for name in names]


def metadata(world):
    version = world.version("Metadata")
    names = sorted({world.topic(0.4) for _ in range(world.pick(1, 1, 2, 3))})
    topics = by_name_or_id(world, names, version >= 12)
    if version > 0 and world.pick(1, 0, 0, 0, 0):
        topics = None
    world.pair.call("Metadata", version, topics=topics, allowAutoTopicCreation=False,
                    includeTopicAuthorizedOperations=world.pick(True, False),
                    includeClusterAuthorizedOperations=world.pick(True, False))


def auto_create(world):
    world.made += 1
    name = world.pick("auto%d", "auto.%d", "auto_%d") % world.made
    name = world.pick(name, name, "", "bad name!", "__consumer_offsets", "x" * 249, "x" * 250)
    world.pair.call("Metadata", world.version("Metadata"), topics=[{"name": name}],
                    allowAutoTopicCreation=True)
    world.pair.settle()


def new_topic(world):
    """A topic to create, with one thing about it that may be odd."""
    world.made += 1
    odd = world.pick("name", "sizes", "assignments", "configs", "configs")
    topic = {"name": "made%d" % world.made, "numPartitions": 1, "replicationFactor": 1}
    if odd == "name":
        topic["name"] = world.pick("made.%d" % world.made, "made_%d" % world.made, "plain",
                                   "gone.x", "gone_x", *ODD_NAMES[1:])
    if odd == "sizes":
        topic["numPartitions"], topic["replicationFactor"] = world.pick(
            (2, 1), (-1, 1), (1, -1), (-1, -1), (0, 1), (-2, 1), (1, 0), (1, 2), (1, -2))
    if odd == "assignments":
        topic["numPartitions"], topic["replicationFactor"] = world.pick((-1, -1), (-1, -1), (2, -1))
        topic["assignments"] = [{"partitionIndex": i, "brokerIds": b} for i, b in world.pick(
            [(0, [1])], [(0, [1]), (1, [1])], [(1, [1])], [(0, [1]), (0, [1])], [(0, [1, 1])],
            [(0, [])], [(0, [9])], [(0, [1]), (2, [1])], [(-1, [1])], [(0, [1, 2]), (1, [1])])]
    if odd == "configs":
        name, value = world.pick(*TOPIC_CONFIGS)
        topic["configs"] = [{"name": name, "value": value}]
    return topic


def create_topics(world):
    topics = world.some(lambda: new_topic(world))
    if world.pick(0, 0, 0, 0, 1):
        topics.append(topics[0])
    world.pair.call("CreateTopics", world.version("CreateTopics"), topics=topics, timeoutMs=9000,
                    validateOnly=world.pick(True, False))
    there = world.pair.settle()
    world.topics += sorted({topic["name"] for topic in topics} & there - {*world.topics})


def create_partitions(world):
    topics = world.some(lambda: {
        "name": world.topic(), "count": world.pick(1, 2, 3, 3, 4, 0, -1),
        "assignments": world.pick(
            None, None, [], [{"brokerIds": [1]}], [{"brokerIds": [9]}], [{"brokerIds": []}],
            [{"brokerIds": [1]}, {"brokerIds": [1]}], [{"brokerIds": [1, 1]}],
            [{"brokerIds": [1, 9]}])})
    if world.pick(0, 0, 0, 0, 1):
        topics.append(dict(topics[0]))
    world.pair.call("CreatePartitions", world.version("CreatePartitions"), topics=topics,
                    timeoutMs=9000, validateOnly=world.pick(True, True, False))
    world.pair.settle()


def delete_topics(world):
    version = world.version("DeleteTopics")
    made = [name for name in world.topics if name not in STOCK]
    names = sorted({world.pick("nope", "", "bad name!", *world.gone[-2:], *made[-4:])
                    for _ in range(world.pick(1, 1, 2, 3))})
    world.pair.call("DeleteTopics", version, topicNames=names, timeoutMs=9000,
                    topics=by_name_or_id(world, names, version >= 6))
    there = world.pair.settle()
    gone = [name for name in names if name in world.topics and name not in there]
    world.topics = [name for name in world.topics if name not in gone]
    world.gone += gone


def deleted_topic(world):
    """The first response of each API after DeleteTopics, by the topic's name and by its old id."""
    pair = world.pair
    for version in (1, 6, world.versions["Metadata"][1]):
        name, = world.create_all({world.fresh("deleted"): {}})
        pair.note = "after DeleteTopics"
        pair.call("DeleteTopics", 5, topicNames=[name], timeoutMs=9000)
        wait_for("the deletion of " + name, lambda name=name: all(
            response["topics"][0]["errorCode"] == 3 for response in pair.each(
                "Metadata", 12, topics=[{"name": name}], allowAutoTopicCreation=False)))
        by_id = {"topicId": Var("topic:" + name)}
        pair.call("Metadata", 12, once=True, topics=[by_id], allowAutoTopicCreation=True)
        pair.call("DeleteTopics", 6, topics=[by_id], timeoutMs=9000)
        pair.call("Fetch", 13, topics=[{**by_id, "partitions": [{"partitionMaxBytes": 1000}]}])
        pair.call("Metadata", version, once=True, topics=[{"name": name}],
                  allowAutoTopicCreation=True)
        pair.call("Metadata", version, topics=[{"name": name}], allowAutoTopicCreation=True)


# ---- settings
def describe_configs(world):
    def resource():
        kind = world.pick(TOPIC, TOPIC, BROKER)
        name = world.topic(0.3) or "nope" if kind == TOPIC else world.pick("1", "", "9", "x", "1")
        return {"resourceType": kind, "resourceName": name, "configurationKeys": world.pick(
            None, None, [], ["retention.ms"], ["nope"], ["retention.ms", "cleanup.policy", "nope"],
            ["log.retention.ms", "log.retention.hours", "listeners", "node.id"])}
    world.pair.call("DescribeConfigs", world.version("DescribeConfigs"),
                    resources=world.some(resource), includeSynonyms=world.pick(True, False),
                    includeDocumentation=world.pick(True, False, False))


def alter_configs(world):
    """A setting of a topic or a broker, alone or with all others unset, and what is read back."""
    api = world.pick("IncrementalAlterConfigs", "IncrementalAlterConfigs", "AlterConfigs")
    kind = world.pick(TOPIC, TOPIC, BROKER) if api[0] == "I" else TOPIC
    name, value = world.pick(*(TOPIC_CONFIGS if kind == TOPIC else BROKER_CONFIGS))
    setting = {"name": name, "value": value}
    if api[0] == "I":
        is_list = name == "cleanup.policy" and value
        setting["configOperation"] = world.pick(SET, *([APPEND, SUBTRACT] if is_list else [DELETE]))
    resource = {"resourceType": kind, "resourceName": "settings" if kind == TOPIC else "1"}
    world.pair.note = "%s %s" % ("topic" if kind == TOPIC else "broker", setting)
    world.pair.call(api, world.version(api), validateOnly=world.pick(True, False),
                    resources=[{**resource, "configs": [setting]}])
    world.pair.call("DescribeConfigs", 4, includeSynonyms=True,
                    resources=[{**resource, "configurationKeys": None}])


# ---- the cluster
def names_of_partitions(world):
    return world.pick(None, [
        {"topic": world.topic(), "partitions": world.pick([0], [0, 1], [], [9])}
        for _ in range(world.pick(0, 1, 2))])


def admin(world):
    """One of the requests that tell of or change the cluster."""
    pick = world.pick
    requests = {
        "DescribeCluster": {"includeClusterAuthorizedOperations": pick(True, False),
                            "includeFencedBrokers": pick(True, False)},
        "DescribeLogDirs": {"topics": names_of_partitions(world)},
        "ElectLeaders": {"electionType": pick(0, 1), "timeoutMs": 9000,
                         "topicPartitions": names_of_partitions(world)},
        "ListPartitionReassignments": {"timeoutMs": 9000, "topics": pick(None, [], [
            {"name": world.topic(), "partitionIndexes": pick([0], [9], [])}])},
        "AlterPartitionReassignments": {
            "timeoutMs": 9000, "allowReplicationFactorChange": pick(True, False),
            "topics": world.some(lambda: {"name": world.topic(), "partitions": world.some(lambda: {
                "partitionIndex": world.partition(),
                "replicas": pick(None, None, [1], [], [9], [1, 1], [-1], [1, 9])})})},
        "AlterReplicaLogDirs": {"dirs": [{"path": pick("/nope", "relative", ""), "topics": [
            {"name": world.topic(), "partitions": [world.partition()]}]}]},
        "ApiVersions": {"clientSoftwareName": pick("a", "a.b-c", "", "a b", "-a"),
                        "clientSoftwareVersion": pick("1.0", "", "1.0-"),
                        "clusterId": pick(None, "x"), "nodeId": pick(-1, 1, 2)},
        "FindCoordinator": {"key": pick("g", "", "g2"), "keyType": pick(0, 0, 0, 0, 3, -1),
                            "coordinatorKeys": pick(["g"], ["a", "b"], [], ["", "a"], ["a", "a"])}}
    api = pick(*sorted(requests.keys() & world.versions.keys()))
    names = [topic["topic"] for topic in requests["DescribeLogDirs"]["topics"] or ()]
    world.pair.as_maps = len(set(names)) < len(names)
    world.pair.call(api, world.version(api), **requests[api])


def odd_versions(world):
    """Versions that are not served, and a body that is cut."""
    pair, api = world.pair, world.pick(*sorted(world.versions))
    low, high = world.versions[api]
    version = world.pick(low - 1, high + 1, 99, low)
    message, body = wire.MESSAGES[api + "Request"], b"" if version == low else bytes(8)
    pair.asked["odd"] = (api, version, {"body": body})
    for side in pair.sides:
        side.conn("odd").send_body(message.api, version, body, message.flexible(version))
        side.waiting["odd"] = (api, 0 if api == "ApiVersions" else max(version, 0))
    pair.take("odd", 3)
    pair.drop("odd")
