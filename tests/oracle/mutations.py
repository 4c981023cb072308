"""The scene for requests that decode but are unusual or invalid.

Each API has valid requests with the field values of the Java client. The schema then gives their
mutations, one change each: a field left at its default (as Java leaves a field that it does not
set), null, empty, unknown or at a numeric limit, and an array element given twice, with the same
or with different content. Every mutation runs at the lowest and highest common version, and at
every version with OTTLA_TIER=full.
"""

import copy
import functools
import os
from fnmatch import fnmatchcase

import wire
from pair import NOTHING, Epoch, Var
from topics import BROKER, DELETE, SET, TOPIC

OMITTED = object()
BITS = {"int8": 8, "int16": 16, "int32": 32, "int64": 64}
TIMEOUT = {"timeoutMs": 30000}
UNKNOWN_NAME = "unknown"  # replaced by a name that no earlier request had
LEADER_EPOCHS = ("currentLeaderEpoch", "lastFetchedEpoch", "leaderEpoch")
# Values that are not tried, by field.
EXCLUDED = {
    "acks": (0, OMITTED),  # no response; see records.unanswered
    "timeoutMs": (-(2**31), -2, -1, 0, 1, OMITTED),  # the response depends on the broker's speed
    "leaderEpoch": (OMITTED,),  # 0 is the first epoch in Kafka only
    "configOperation": (-128, -2, -1, 127),  # Kafka's controller fails and resigns
}
SKIPPED = (
    # These ask for all topics, on which the brokers may disagree by now; topics.py has them.
    "elect_leaders: topicPartitions = None",
    "describe_log_dirs: topics = None",
    "metadata_*: topics = *",
    # Kafka never responds to these.
    "produce: *.records = None",
    "produce: *.records in a second element = *",
    "alter_configs: resources twice",
    "alter_configs: resources.0.configs in a second element = *",
    "join_group: protocols twice",
    "add_partitions: transactions = *",
    "write_markers: markers.0.topics in a second element = *",
    "write_markers: markers.0.topics* twice",
    "describe_share_offsets: *.partitions.0 = [12]*",
    # A wait of 25 days.
    "share_fetch_and_acknowledge: maxWaitMs = 2147483647",
    # This id belongs to another producer on each broker.
    "write_markers: markers.0.producerId* = 1",
)


# ---- valid requests: each function prepares the state that its request needs
def topic_of(world, key="name", topic="plain", **values):
    return {key: topic, "topicId": Var("topic:" + topic), **values}


def new_topic(world):
    (name,) = world.create_all({world.fresh("mutated"): {}})
    return name


@functools.cache
def filled_topic(world):
    """A topic with five records that no request changes."""
    (name,) = world.create_all({world.fresh("filled"): {}})
    world.produce(name, 0, wire.batch([b"v"] * 5, times=[1000] * 5))
    return name


def produce(world):
    data = [{"index": 0, "records": wire.batch([b"v"], times=[1000])}]
    topics = [topic_of(world, topic=new_topic(world), partitionData=data)]
    return "Produce", {"transactionalId": None, "acks": -1, "topicData": topics, **TIMEOUT}


def fetch(world):
    partition = {"partition": 0, "fetchOffset": 1, "partitionMaxBytes": 1 << 20}
    partition["currentLeaderEpoch"] = Epoch(0)
    topics = [topic_of(world, "topic", filled_topic(world), partitions=[partition])]
    limits = {"maxWaitMs": 20, "minBytes": 1, "maxBytes": 50 << 20}
    return "Fetch", {**limits, "sessionEpoch": 0, "topics": topics}


def list_offsets(world):
    topics = [{"name": filled_topic(world), "partitions": [{"partitionIndex": 0, "timestamp": -1}]}]
    return "ListOffsets", {"replicaId": -1, "topics": topics, **TIMEOUT}


def leader_epoch(world):
    topics = [{"topic": filled_topic(world), "partitions": [{"leaderEpoch": 1000}]}]
    return "OffsetForLeaderEpoch", {"replicaId": -1, "topics": topics}


def metadata_by_name(world):
    return "Metadata", {"topics": [{"name": "plain"}], "allowAutoTopicCreation": False}


def metadata_by_id(world):
    """The Java client leaves the name empty, not null."""
    topics = [{"topicId": Var("topic:plain"), "name": ""}]
    return "Metadata", {"topics": topics, "allowAutoTopicCreation": False}


def metadata_by_id_and_name(world):
    topics = [{"topicId": Var("topic:plain"), "name": "empty"}, {"name": "append"}]
    return "Metadata", {"topics": topics, "allowAutoTopicCreation": False}


def create_topics(world):
    topic = {"name": world.fresh("mutated"), "numPartitions": -1, "replicationFactor": -1}
    topic["configs"] = [{"name": "retention.ms", "value": "1000"}]
    return "CreateTopics", {"topics": [topic], "validateOnly": True, **TIMEOUT}


def create_assigned_topics(world):
    topic = {"name": world.fresh("mutated"), "numPartitions": -1, "replicationFactor": -1}
    topic["assignments"] = [{"partitionIndex": 0, "brokerIds": [1]}]
    return "CreateTopics", {"topics": [topic], **TIMEOUT}


def create_partitions(world):
    topics = [{"name": new_topic(world), "count": 2, "assignments": [{"brokerIds": [1]}]}]
    return "CreatePartitions", {"topics": topics, "validateOnly": True, **TIMEOUT}


def delete_topics_by_name(world):
    name = new_topic(world)
    return "DeleteTopics", {"topicNames": [name], "topics": [{"name": name}], **TIMEOUT}


def delete_topics_by_id(world):
    return "DeleteTopics", {"topics": [{"topicId": Var("topic:" + new_topic(world))}], **TIMEOUT}


def delete_topics_by_both(world):
    name = new_topic(world)
    topics = [{"name": name}, {"topicId": Var("topic:" + name)}]
    return "DeleteTopics", {"topics": topics, **TIMEOUT}


def delete_records(world):
    name = new_topic(world)
    world.produce(name, 0, wire.batch([b"v"] * 5))
    topics = [{"name": name, "partitions": [{"partitionIndex": 0, "offset": 2}]}]
    return "DeleteRecords", {"topics": topics, **TIMEOUT}


def init_producer_id(world):
    return "InitProducerId", {"transactionalId": None, "transactionTimeoutMs": 2**31 - 1}


def describe_configs(world):
    resource = {"resourceType": TOPIC, "resourceName": "small"}
    return "DescribeConfigs", {"resources": [{**resource, "configurationKeys": ["retention.ms"]}]}


def altered(world, **operation):
    config = {"name": "retention.ms", "value": "1000", **operation}
    resource = {"resourceType": TOPIC, "resourceName": new_topic(world), "configs": [config]}
    return {"resources": [resource]}


def alter_configs(world):
    return "AlterConfigs", altered(world)


def alter_configs_incrementally(world):
    return "IncrementalAlterConfigs", altered(world, configOperation=SET)


def delete_config(world):
    return "IncrementalAlterConfigs", altered(world, configOperation=DELETE, value=None)


def alter_broker_configs(world):
    config = {"name": "max.connections", "value": "100000", "configOperation": SET}
    resource = {"resourceType": BROKER, "resourceName": "1", "configs": [config]}
    return "IncrementalAlterConfigs", {"resources": [resource], "validateOnly": True}


def elect_leaders(world):
    return "ElectLeaders", {"topicPartitions": [{"topic": "plain", "partitions": [0]}], **TIMEOUT}


def reassign(world):
    topics = [{"name": "plain", "partitions": [{"partitionIndex": 0, "replicas": [1]}]}]
    return "AlterPartitionReassignments", {"topics": topics, **TIMEOUT}


def list_reassignments(world):
    topics = [{"name": "plain", "partitionIndexes": [0]}]
    return "ListPartitionReassignments", {"topics": topics, **TIMEOUT}


def describe_log_dirs(world):
    return "DescribeLogDirs", {"topics": [{"topic": filled_topic(world), "partitions": [0]}]}


def describe_cluster(world):
    return "DescribeCluster", {}


def api_versions(world):
    """From its second connection on, the Java client names the broker that it expects."""
    responses = world.pair.each("Metadata", 12, topics=[])
    for side, response in zip(world.pair.sides, responses, strict=True):
        side.vars["cluster"] = response["clusterId"]
    software = {"clientSoftwareName": "apache-kafka-java", "clientSoftwareVersion": "4.4.0"}
    return "ApiVersions", {**software, "clusterId": Var("cluster"), "nodeId": 1}


def find_coordinator(world):
    return "FindCoordinator", {"key": "g", "coordinatorKeys": ["g"]}


def offset_commit(world):
    partition = {"partitionIndex": 0, "committedOffset": 3, "committedMetadata": ""}
    topics = [topic_of(world, partitions=[partition])]
    return "OffsetCommit", {"groupId": world.fresh("mutated"), "topics": topics}


def committed_group(world):
    api, values = offset_commit(world)
    world.pair.call(api, 8, **values)
    return values["groupId"]


def offset_fetch(world):
    group = {"groupId": committed_group(world), "topics": [topic_of(world, partitionIndexes=[0])]}
    return "OffsetFetch", {**group, "groups": [copy.deepcopy(group)], "requireStable": True}


def offset_delete(world):
    topics = [{"name": "plain", "partitions": [{"partitionIndex": 0}]}]
    return "OffsetDelete", {"groupId": committed_group(world), "topics": topics}


def describe_groups(world):
    return "DescribeGroups", {"groups": [committed_group(world)]}


def delete_groups(world):
    return "DeleteGroups", {"groupsNames": [committed_group(world)]}


def join_group(world):
    return "JoinGroup", {
        "groupId": world.fresh("mutated"),
        "sessionTimeoutMs": 45000,
        "rebalanceTimeoutMs": 300000,
        "groupInstanceId": "instance",  # a static member joins with its first request
        "protocolType": "consumer",
        "protocols": [{"name": "range", "metadata": b"subscription"}],
        "reason": "",
    }


def member(world):
    """The only member of a new consumer group, after JoinGroup."""

    def keep(side, response):
        side.vars["member"] = response["memberId"]

    api, values = join_group(world)
    world.pair.call(api, 3, keep=keep, **values)
    return {"groupId": values["groupId"], "memberId": Var("member")}


def sync_group(world):
    values = {"generationId": 1, "protocolType": "consumer", "protocolName": "range"}
    assignments = [{"memberId": Var("member"), "assignment": b"assignment"}]
    return "SyncGroup", {**member(world), **values, "assignments": assignments}


def heartbeat(world):
    return "Heartbeat", {**member(world), "generationId": 1}


def leave_group(world):
    members = [{"memberId": Var("member"), "reason": "the consumer is being closed"}]
    return "LeaveGroup", {**member(world), "members": members}


def remove_static_member(world):
    """As the admin client does it: by the instance id, with an empty member id."""
    api, values = join_group(world)
    world.pair.call(api, 5, **values)
    members = [{"groupInstanceId": "instance", "reason": "member was removed by an admin"}]
    return "LeaveGroup", {"groupId": values["groupId"], "members": members}


REQUESTS = (
    *(api_versions, delete_config, remove_static_member),
    *(produce, fetch, list_offsets, leader_epoch, init_producer_id, delete_records),
    *(metadata_by_name, metadata_by_id, metadata_by_id_and_name),
    *(create_topics, create_assigned_topics, create_partitions),
    *(delete_topics_by_name, delete_topics_by_id, delete_topics_by_both),
    *(describe_configs, alter_configs, alter_configs_incrementally, alter_broker_configs),
    *(elect_leaders, reassign, list_reassignments, describe_log_dirs, describe_cluster),
    *(find_coordinator, offset_commit, offset_fetch, offset_delete, describe_groups, delete_groups),
    *(join_group, sync_group, heartbeat, leave_group),
)


# ---- mutations
def scalar_values(field):
    if field.name in LEADER_EPOCHS:
        return [-2, -1, Epoch(0), Epoch(1), 2**31 - 1]
    if field.kind in BITS:
        limit = 2 ** (BITS[field.kind] - 1)
        return [-limit, -2, -1, 0, 1, limit - 1]
    return {
        "bool": [False, True],
        "string": ["", UNKNOWN_NAME],
        "uuid": [NOTHING, b"\7" * 16],
        "bytes": [b""],
        "records": [b""],
    }[field.kind]


def replacements(field, version):
    """The values that a mutation puts in place of the field's own."""
    values = [[]] if field.array else [] if field.struct else scalar_values(field)
    values += [OMITTED, None] if field.nullable(version) else [OMITTED]
    return [value for value in values if value not in EXCLUDED.get(field.name, ())]


def mutations(values, fields, version, path=()):
    """Yields (path, operation, value); a path leads through field names and array indexes."""
    for field in fields:
        if not field.versions[0] <= version <= field.versions[1]:
            continue
        here, current = (*path, field.name), values.get(field.name, field.zero(version))
        for value in replacements(field, version):
            if value != current and (value is not OMITTED or current != field.zero(version)):
                yield here, "=", value
        if not field.array or not current:
            continue
        yield here, "twice", None
        if field.struct is None:
            yield from (((*here, 0), "=", value) for value in scalar_values(field))
            continue
        for inner, operation, value in mutations(current[0], field.struct, version, (*here, 0)):
            yield inner, operation, value
            if len(inner) == len(here) + 2 and operation == "=" and value in (-1, 1, "", None, []):
                yield inner, "in a second element =", value


def mutate(values, path, operation, value):
    if operation == "in a second element =":
        mutate(values, path[:-2], "twice", None)
        path = (*path[:-2], -1, path[-1])
    for step in path[:-1]:
        values = values[step]
    if operation == "twice":
        values[path[-1]].append(copy.deepcopy(values[path[-1]][0]))
    elif value is OMITTED:
        del values[path[-1]]
    else:
        values[path[-1]] = value


def keep_producer_id(side, response):
    if response.get("producerId", -1) >= 0:
        side.learn("pid", response["producerId"])


def describe(request, mutation):
    if mutation is None:
        return f"{request.__name__}: valid"
    path, operation, value = mutation
    shown = "" if operation == "twice" else " default" if value is OMITTED else f" {value!r}"
    return f"{request.__name__}: {'.'.join(map(str, path))} {operation}{shown}"


def play(world, request, version, mutation):
    note = describe(request, mutation)
    if any(fnmatchcase(note, pattern) for pattern in SKIPPED):
        return
    world.pair.note = "preparing " + note
    api, values = request(world)
    if mutation:
        path, operation, value = mutation
        mutate(values, path, operation, world.fresh(value) if value == UNKNOWN_NAME else value)
    world.pair.note = f"v{version} {note}"
    # Kafka applies a change after its response, so reads may settle. Metadata creates topics.
    once = api == "Metadata"
    world.pair.call(api, version, conn="mutated", once=once, keep=keep_producer_id, **values)


def mutated_requests(world, requests=REQUESTS):
    world.pair.as_maps = True
    for request in requests:
        api, values = request(world)
        low, high = world.versions[api]
        fields = wire.MESSAGES[api + "Request"].fields
        is_full = os.environ.get("OTTLA_TIER") == "full"
        for version in range(low, high + 1) if is_full else sorted({low, high}):
            for mutation in (None, *mutations(values, fields, version)):
                play(world, request, version, mutation)
