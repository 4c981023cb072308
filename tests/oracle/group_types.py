"""Scenes for consumer, share and streams groups, share sessions and the share coordinator.

Kafka assigns a new topic of a share group, resolves a pattern and creates internal topics in the
background, so the epochs after those steps depend on its speed. Each side therefore keeps its own
member epoch, and a scene compares the outcome.
"""

import copy
import functools

import mutations
import wire
from client import wait_for
from group_settings import describe, resource
from pair import Var

SETTINGS = {"group.streams.initial.rebalance.delay.ms": 0}
for kind in ("consumer", "share", "streams"):
    SETTINGS[f"group.{kind}.assignment.interval.ms"] = 0
    SETTINGS[f"group.{kind}.assignor.offload.enable"] = "false"
    SETTINGS[f"group.{kind}.session.timeout.ms"] = 600000
    SETTINGS[f"group.{kind}.max.session.timeout.ms"] = 600000
SETTINGS["group.share.max.share.sessions"] = 100000

MEMBER, OTHER = "bWVtYmVyLW9mLWEtdGVzdA", "YW5vdGhlci1tZW1iZXItMQ"
GAP, ACCEPT, RELEASE, REJECT, RENEW = range(5)
NO_TASKS = {"activeTasks": [], "standbyTasks": [], "warmupTasks": []}
CONSUMER, SHARE, STREAMS = "ConsumerGroupHeartbeat", "ShareGroupHeartbeat", "StreamsGroupHeartbeat"
PLAIN = Var("topic:plain")


def with_plain_epochs(scene):
    """For scenes whose epochs come from a request or a default, not from a partition's leader."""

    @functools.wraps(scene)
    def play(world):
        first_epochs = [side.first_epoch for side in world.pair.sides]
        for side in world.pair.sides:
            side.first_epoch = 0
        try:
            scene(world)
        finally:
            for side, epoch in zip(world.pair.sides, first_epochs, strict=True):
                side.first_epoch = epoch

    return play


def call(world, api, **values):
    return world.pair.call(api, world.versions[api][1], **values)


def describe_group(world, heartbeat, group):
    api = heartbeat.replace("Heartbeat", "Describe")
    call(world, api, groupIds=[group], includeAuthorizedOperations=True)


def joining(api, group, member=MEMBER, topic="plain"):
    values = {"groupId": group, "memberId": member, "memberEpoch": 0}
    if api == SHARE:
        return {**values, "subscribedTopicNames": [topic]}
    values["rebalanceTimeoutMs"] = 300000
    if api == CONSUMER:
        return {**values, "subscribedTopicNames": [topic], "topicPartitions": []}
    subtopology = {"subtopologyId": "0", "sourceTopics": [topic]}
    topology = {"epoch": 0, "subtopologies": [subtopology]}
    values["endpointInformationEpoch"] = -1
    return {**values, "processId": "process-" + member, "topology": topology, **NO_TASKS}


def beat(world, api, group, member=MEMBER, **values):
    """A compared heartbeat, with each side's epoch of the member."""

    def keep(side, response):
        if not response["errorCode"]:
            side.vars[f"epoch:{group}:{member}"] = response["memberEpoch"]
            side.vars["endpoints"] = response.get("endpointInformationEpoch")

    if api == STREAMS:
        values = {"endpointInformationEpoch": Var("endpoints"), **values}
    own = {"groupId": group, "memberId": member, "memberEpoch": Var(f"epoch:{group}:{member}", 0)}
    return call(world, api, keep=keep, **own | values)


def join(world, api, group, member=MEMBER, topic="plain", **values):
    fields = joining(api, group, member, topic) | values
    return beat(world, api, group, member, **fields)


def settle(world, api, group, first, is_done, member=MEMBER):
    """Sends heartbeats to each side until is_done(response); nothing is compared."""
    for side in world.pair.sides:
        name = f"epoch:{group}:{member}"
        fields = first

        def step(side=side, name=name):
            nonlocal fields
            request = {"groupId": group, "memberId": member, "memberEpoch": side.vars.get(name)}
            response = side.conn("main").call(api, 1, **request | fields)
            if response["errorCode"]:
                return False
            fields, side.vars[name] = {}, response["memberEpoch"]
            return is_done(response)

        wait_for(f"{side.broker.kind}: the assignment of {group}", step, 30)


def has_partitions(response):
    return bool(response["assignment"] and response["assignment"]["topicPartitions"])


def leave(world, api, group, member=MEMBER):
    beat(world, api, group, member, memberEpoch=-1)


def owned(*partitions):
    return {"topicPartitions": [{"topicId": PLAIN, "partitions": list(partitions)}]}


def commit(world, group, member=MEMBER, **values):
    topics = [{"name": "plain", "topicId": PLAIN, "partitions": [{"committedOffset": 1}]}]
    fields = {"generationIdOrMemberEpoch": Var(f"epoch:{group}:{member}", 0), "topics": topics}
    call(world, "OffsetCommit", groupId=group, memberId=member, **fields | values)


def end_group(world, api, group):
    call(world, "DeleteGroups", groupsNames=[group])
    leave(world, api, group)
    describe_group(world, api, group)
    call(world, "DeleteGroups", groupsNames=[group])
    describe_group(world, api, group)


def consumer_group(world):
    """The range assignor, whose result does not depend on hash order."""
    group, pair = world.fresh("consumer"), world.pair
    steps = (
        lambda: join(world, CONSUMER, group, serverAssignor="range"),
        lambda: beat(world, CONSUMER, group, **owned(0, 1)),
        lambda: commit(world, group),
        lambda: join(world, CONSUMER, group, OTHER, serverAssignor="range", instanceId="static"),
        lambda: beat(world, CONSUMER, group),
        lambda: beat(world, CONSUMER, group, topicPartitions=[]),
        lambda: beat(world, CONSUMER, group, OTHER),
        lambda: commit(world, group, generationIdOrMemberEpoch=1),
        lambda: commit(world, group, generationIdOrMemberEpoch=99),
        lambda: join(world, CONSUMER, group, "third", instanceId="static"),
        lambda: beat(world, CONSUMER, group, OTHER, memberEpoch=-2, instanceId="static"),
        lambda: join(world, CONSUMER, group, "third", instanceId="static", serverAssignor="range"),
        lambda: beat(world, CONSUMER, group, "third", memberEpoch=-1, instanceId="static"),
        lambda: beat(world, CONSUMER, group, memberEpoch=99),
        lambda: beat(world, CONSUMER, group, subscribedTopicRegex="("),
        lambda: beat(world, CONSUMER, group, serverAssignor="unknown"),
        lambda: call(
            world, "OffsetDelete", groupId=group, topics=[{"name": "plain", "partitions": [{}]}]
        ),
    )
    for number, step in enumerate(steps):
        pair.note = f"consumer group, step {number}"
        step()
        describe_group(world, CONSUMER, group)
    end_group(world, CONSUMER, group)


@with_plain_epochs
def streams_group(world):
    group, topic, pair = world.fresh("streams"), world.fresh("streams"), world.pair
    world.create_all({topic: {}}, 2)  # a mutated request may have added partitions to the others
    tasks = {**NO_TASKS, "activeTasks": [{"subtopologyId": "0", "partitions": [0, 1]}]}
    other = joining(STREAMS, group, OTHER, "empty")["topology"]
    steps = (
        lambda: join(world, STREAMS, group, topic=topic, userEndpoint={"host": "h", "port": 65000}),
        lambda: beat(world, STREAMS, group, **tasks),
        lambda: commit(world, group),
        lambda: commit(world, group, generationIdOrMemberEpoch=99),
        lambda: join(world, STREAMS, group, OTHER, topology=other),
        lambda: join(world, STREAMS, group, OTHER, topology={**other, "epoch": 1}),
        lambda: beat(world, STREAMS, group, memberEpoch=99),
        lambda: beat(world, STREAMS, group, shutdownApplication=True),
        lambda: beat(world, STREAMS, group),
    )
    for number, step in enumerate(steps):
        pair.note = f"streams group, step {number}"
        step()
        describe_group(world, STREAMS, group)
    end_group(world, STREAMS, group)
    pair.note = "streams group without its source topic"
    join(world, STREAMS, group, topic="missing-source")
    end_group(world, STREAMS, group)


def share_offsets(world, group, topics=None):
    call(world, "DescribeShareGroupOffsets", groups=[{"groupId": group, "topics": topics}])


def start_at(world, group, topic, offset=0):
    """Creates a share group, or moves it."""
    for side in world.pair.sides:
        key = {"keyType": 2, "coordinatorKeys": ["g:AAAAAAAAAAAAAAAAAAAAAw:0"]}
        wait_for(
            "a share coordinator",
            lambda s=side, k=key: (
                not s.conn("main").call("FindCoordinator", 6, **k)["coordinators"][0]["errorCode"]
            ),
            30,
        )
    topics = [{"topicName": topic, "partitions": [{"startOffset": offset}]}]
    call(world, "AlterShareGroupOffsets", groupId=group, topics=topics)


@with_plain_epochs
def share_group(world):
    group, topic = world.fresh("share"), mutations.filled_topic(world)
    world.pair.note = "share group"
    start_at(world, group, topic, 2)
    share_offsets(world, group)
    describe_group(world, SHARE, group)
    join(world, SHARE, group, topic=topic)
    join(world, SHARE, group, OTHER, topic=topic)
    beat(world, SHARE, group)
    describe_group(world, SHARE, group)
    start_at(world, group, topic, 3)
    call(world, "DeleteShareGroupOffsets", groupId=group, topics=[{"topicName": topic}])
    beat(world, SHARE, group, memberEpoch=99)
    leave(world, SHARE, group, OTHER)
    call(world, "DeleteGroups", groupsNames=[group])
    leave(world, SHARE, group)
    call(world, "DeleteShareGroupOffsets", groupId=group, topics=[{"topicName": topic}])
    share_offsets(world, group)
    share_offsets(world, group, [{"topicName": topic, "partitions": [0]}])
    call(world, "DeleteGroups", groupsNames=[group])
    describe_group(world, SHARE, group)


def session(group, topic, epoch, *acknowledged, member=MEMBER):
    """The fields that ShareFetch and ShareAcknowledge have in common."""
    batches = [
        {"firstOffset": first, "lastOffset": last, "acknowledgeTypes": list(types)}
        for first, last, *types in acknowledged
    ]
    topics = [
        {"topicId": Var("topic:" + topic), "partitions": [{"acknowledgementBatches": batches}]}
    ]
    return {"groupId": group, "memberId": member, "shareSessionEpoch": epoch, "topics": topics}


def fetching(records=500, wait_ms=5000):
    limits = {"maxWaitMs": wait_ms, "minBytes": 1, "maxBytes": 1 << 20}
    return {**limits, "maxRecords": records, "batchSize": records}


@with_plain_epochs
def share_records(world):
    group, topic, pair = world.fresh("share"), mutations.new_topic(world), world.pair
    for _ in range(3):
        world.produce(topic, 0, wire.batch([b"v"] * 4, times=[1000] * 4))
    limit = resource(group, "share.delivery.count.limit", "2")
    pair.call("IncrementalAlterConfigs", 1, resources=[limit])
    describe(world, group)
    start_at(world, group, topic)
    at = functools.partial(session, group, topic)
    steps = (
        ("ShareFetch", at(0) | fetching(2) | {"shareAcquireMode": 1}),
        ("ShareAcknowledge", at(1, (0, 1, ACCEPT, RELEASE))),
        ("ShareFetch", at(2) | fetching(3) | {"shareAcquireMode": 1}),
        ("ShareFetch", at(0, member=OTHER) | fetching()),
        ("ShareAcknowledge", at(3, (8, 9, ACCEPT))),  # records of the other member
        ("ShareAcknowledge", at(4, (0, 0, ACCEPT))),
        ("ShareAcknowledge", at(5, (2, 2, RENEW)) | {"isRenewAck": True}),
        ("ShareAcknowledge", at(6, (1, 3, RELEASE, REJECT, RELEASE))),
        ("ShareAcknowledge", at(6, (3, 3, ACCEPT))),
        ("ShareFetch", at(7) | fetching()),
        ("ShareAcknowledge", at(8, (3, 3, ACCEPT), (2, 2, ACCEPT))),
        ("ShareFetch", at(9, (3, 3, ACCEPT)) | fetching(wait_ms=100)),
        ("ShareAcknowledge", at(10, (50, 60, ACCEPT))),
        ("ShareAcknowledge", at(-1, (4, 11, ACCEPT), member=OTHER)),
        ("ShareAcknowledge", at(-1)),
        ("ShareFetch", at(11) | fetching()),
    )
    for number, (api, values) in enumerate(steps):
        pair.note = f"share records, step {number}"
        call(world, api, **values)


@with_plain_epochs
def other_group_types(world):
    """Each request to a group of each type."""
    groups = {api: world.fresh("typed") for api in (CONSUMER, SHARE, STREAMS)}
    start_at(world, groups[SHARE], "empty")
    for api, group in groups.items():
        settle(world, api, group, joining(api, group, topic="empty"), lambda response: True)
    groups["classic"] = mutations.join_group(world)[1]["groupId"]
    world.pair.call(
        "JoinGroup", 5, **mutations.join_group(world)[1] | {"groupId": groups["classic"]}
    )
    for kind, group in groups.items():
        world.pair.note = f"a group of {kind}"
        for api in {CONSUMER, SHARE, STREAMS} - {kind}:
            describe_group(world, api, group)
            join(world, api, group, OTHER)
        call(world, "DescribeGroups", groups=[group])
        call(world, "Heartbeat", groupId=group, memberId=OTHER)
        call(world, "LeaveGroup", groupId=group, members=[{"memberId": OTHER}])
        call(world, "OffsetFetch", groups=[{"groupId": group, "topics": None}])
        commit(world, group, "", generationIdOrMemberEpoch=-1)
        if kind != SHARE:
            share_offsets(world, group)
            start_at(world, group, "empty")
            call(world, "DeleteShareGroupOffsets", groupId=group, topics=[{"topicName": "empty"}])
        if kind in (SHARE, STREAMS):
            call(world, "JoinGroup", **mutations.join_group(world)[1] | {"groupId": group})


# ---- valid requests, for mutations.py
def join_request(api):
    def request(world):
        return api, joining(api, world.fresh("mutated"))

    request.__name__ = "join_" + api
    return request


def heartbeat_request(api):
    def request(world):
        group = world.fresh("mutated")
        is_done = has_partitions if api == SHARE else lambda response: True
        settle(world, api, group, joining(api, group), is_done)
        return api, {
            "groupId": group,
            "memberId": MEMBER,
            "memberEpoch": Var(f"epoch:{group}:{MEMBER}"),
        }

    request.__name__ = "steady_" + api
    return request


def describe_request(api):
    def request(world):
        group = heartbeat_request(api)(world)[1]["groupId"]
        return api.replace("Heartbeat", "Describe"), {"groupIds": [group]}

    request.__name__ = "describe_" + api
    return request


def group_requests(api):
    return join_request(api), heartbeat_request(api), describe_request(api)


def placed_group(world):
    group, topic = world.fresh("mutated"), mutations.filled_topic(world)
    start_at(world, group, topic)
    return group, topic


def share_fetch(world):
    """The wait is long enough for Kafka to load the share partition."""
    return "ShareFetch", session(*placed_group(world), 0) | fetching(wait_ms=1000)


def acquired(world):
    group, topic = placed_group(world)
    call(world, "ShareFetch", conn="mutated", **session(group, topic, 0) | fetching())
    return session(group, topic, 1, (0, 4, ACCEPT))


def share_fetch_and_acknowledge(world):
    return "ShareFetch", acquired(world) | fetching(wait_ms=0)


def share_acknowledge(world):
    return "ShareAcknowledge", acquired(world)


def describe_share_offsets(world):
    group, topic = placed_group(world)
    topics = [{"topicName": topic, "partitions": [0]}]
    return "DescribeShareGroupOffsets", {"groups": [{"groupId": group, "topics": topics}]}


def alter_share_offsets(world):
    group, topic = placed_group(world)
    topics = [{"topicName": topic, "partitions": [{"startOffset": 2}]}]
    return "AlterShareGroupOffsets", {"groupId": group, "topics": topics}


def delete_share_offsets(world):
    group, topic = placed_group(world)
    return "DeleteShareGroupOffsets", {"groupId": group, "topics": [{"topicName": topic}]}


def state_request(api, **partition):
    def request(world):
        group = world.fresh("mutated")
        initial = [{"topicId": PLAIN, "partitions": [{"stateEpoch": 1, "startOffset": 2}]}]
        world.pair.call_with_retries("InitializeShareGroupState", 0, groupId=group, topics=initial)
        topics = [{"topicId": PLAIN, "partitions": [copy.deepcopy(partition)]}]
        return api, {"groupId": group, "topics": topics}

    request.__name__ = api
    return request


def update_topology_description(world):
    member = heartbeat_request(STREAMS)(world)[1]
    node = {"name": "source", "nodeType": 1, "sourceTopics": ["plain"]}
    description = {"subtopologies": [{"subtopologyId": "0", "nodes": [node]}]}
    values = {"groupId": member["groupId"], "memberId": MEMBER, "topologyDescription": description}
    return "StreamsGroupTopologyDescriptionUpdate", values


def mutated_consumer_requests(world):
    mutations.mutated_requests(world, group_requests(CONSUMER))


@with_plain_epochs
def mutated_share_requests(world):
    sessions = (share_fetch, share_fetch_and_acknowledge, share_acknowledge)
    offsets = (describe_share_offsets, alter_share_offsets, delete_share_offsets)
    mutations.mutated_requests(world, (*offsets, *group_requests(SHARE), *sessions))


@with_plain_epochs
def mutated_share_state_requests(world):
    placed_group(world)
    batch = {"firstOffset": 3, "lastOffset": 4, "deliveryState": 2, "deliveryCount": 1}
    written = {"stateEpoch": 1, "leaderEpoch": 5, "startOffset": 3, "stateBatches": [batch]}
    requests = (
        state_request("InitializeShareGroupState", stateEpoch=2, startOffset=3),
        state_request("ReadShareGroupState", leaderEpoch=5),
        state_request("WriteShareGroupState", **written),
        state_request("ReadShareGroupStateSummary", leaderEpoch=5),
        state_request("DeleteShareGroupState"),
    )
    mutations.mutated_requests(world, requests)


@with_plain_epochs
def mutated_streams_requests(world):
    mutations.mutated_requests(world, (*group_requests(STREAMS), update_topology_description))
