"""Scenes for topics that come late, grow and vanish under each group type, and for the intervals.

Kafka applies a change in the background, so each side has its own member. After a change it sends
heartbeats until it has the expected number of partitions, and the scene compares the outcome.
"""

import time

import group_types
import mutations
import wire
from client import by_partition, wait_for
from group_settings import describe, resource
from group_types import CONSUMER, MEMBER, SHARE, STREAMS, call
from pair import Var

INTERVALS = ("heartbeatIntervalMs", "taskOffsetIntervalMs", "acceptableRecoveryLag")
MISSING_SOURCE, WRONG_PARTITIONS, SETTLE_S = 1, 2, 20


class Member:
    """One side's member, which acknowledges every assignment."""

    def __init__(self, side, api, version, joining):
        self.side, self.api, self.version, self.request = side, api, version, joining
        self.owned, self.response = [], None

    def beat(self):
        response = self.side.conn("main").call(self.api, self.version, **self.request)
        self.response = response
        if response["errorCode"]:
            return
        ids = {key: self.request[key] for key in ("groupId", "memberId")}
        self.request = {**ids, "memberEpoch": response["memberEpoch"]}
        if response.get("activeTasks") is not None:
            tasks = response["activeTasks"]
            self.owned = sorted((t["subtopologyId"], p) for t in tasks for p in t["partitions"])
            self.request |= {**group_types.NO_TASKS, "activeTasks": tasks}
        elif response.get("assignment") is not None:
            topics = response["assignment"]["topicPartitions"]
            words = self.side.words
            self.owned = sorted((words[t["topicId"]], p) for t in topics for p in t["partitions"])
            self.request |= {"topicPartitions": topics} if self.api == CONSUMER else {}

    def statuses(self):
        return sorted(one["statusCode"] for one in self.response.get("status") or ())

    def outcome(self):
        intervals = {key: self.response.get(key) for key in INTERVALS}
        error = self.response["errorCode"]
        return {"error": error, "owned": self.owned, "statuses": self.statuses(), **intervals}


class Group:
    """A group with one member on each side."""

    def __init__(self, world, api, topic, **fields):
        self.world, self.api, self.id = world, api, world.fresh("changing")
        joining = group_types.joining(api, self.id, topic=topic) | fields
        version = world.versions[api][1]
        self.members = [Member(side, api, version, joining) for side in world.pair.sides]

    def compare(self, note, count, statuses=()):
        pair = self.world.pair
        pair.note = f"{self.api}: {note}"
        for member in self.members:
            deadline = time.monotonic() + SETTLE_S
            member.beat()
            while (len(member.owned), member.statuses()) != (count, list(statuses)):
                if time.monotonic() > deadline:
                    break
                time.sleep(0.05)
                member.beat()
                if MISSING_SOURCE in member.statuses():  # Streams times its wait by the interval
                    assert member.response["heartbeatIntervalMs"] >= 5000, member.response
            member.beat()
            member.beat()
        kafka, ottla = (member.outcome() for member in self.members)
        pair.observe("the settled member", kafka, ottla)
        pair.observe("the scene's expectation", (len(kafka["owned"]), kafka["statuses"]),
                     (count, list(statuses)))
        api = self.api.replace("Heartbeat", "Describe")
        described = pair.each(api, self.world.versions[api][1], groupIds=[self.id])
        pair.observe("the group's state", *(one["groups"][0]["groupState"] for one in described))

    def compare_share_offsets(self):
        responses = self.world.pair.each(
            "DescribeShareGroupOffsets", 1, groups=[{"groupId": self.id, "topics": None}]
        )
        offsets = [
            {
                (topic["topicName"], one["partitionIndex"]): (one["startOffset"], one["lag"])
                for topic in response["groups"][0]["topics"]
                for one in topic["partitions"]
            }
            for response in responses
        ]
        self.world.pair.observe("start offsets and lags", *offsets)

    def leave(self):
        for member in self.members:
            member.request = {"groupId": self.id, "memberId": MEMBER, "memberEpoch": -1}
            member.beat()
        self.world.pair.observe(
            "the intervals for a member that leaves",
            *([member.response.get(key) for key in INTERVALS] for member in self.members),
        )


def create(world, topic, partitions):
    """Each side learns the id of the topic from the response."""
    world.create_all({topic: {}}, partitions)
    world.produce(topic, 0, wire.batch([b"v"] * 3, times=[1000] * 3))


def grow(world, topic, partitions):
    topics = [{"name": topic, "count": partitions, "assignments": None}]
    call(world, "CreatePartitions", topics=topics, timeoutMs=10000)
    wait_for(
        "leaders of the added partitions",
        lambda: all(min(side.values()) >= 0 for side in world.offsets([topic], -1, partitions)),
    )
    world.produce(topic, partitions - 1, wire.batch([b"v"] * 2, times=[1000] * 2))


def delete(world, topic):
    world.pair.call("DeleteTopics", 5, topicNames=[topic], timeoutMs=10000)
    wait_for("the deletion", lambda: not any(has_topic(one, topic) for one in world.pair.sides))


def life_of_a_topic(world, topic):
    """Yields a note and the topic's partition count after each change."""
    yield "before the topic exists", 0
    create(world, topic, 2)
    yield "a late topic", 2
    grow(world, topic, 4)
    yield "added partitions", 4
    delete(world, topic)
    yield "a deleted topic", 0
    create(world, topic, 3)
    yield "a topic that is created again", 3


def compare_commits(world, group, topic, member, epoch):
    """Commits to four partitions, existing or not, and reads the offsets before and after."""

    def compare_offsets():
        def offsets():
            responses = world.pair.each("OffsetFetch", 7, groupId=group, topics=None)
            return [by_partition(one["topics"], "committedOffset") for one in responses]

        deadline = time.monotonic() + SETTLE_S
        while (found := offsets())[0] != found[1] and time.monotonic() < deadline:
            time.sleep(0.05)
        world.pair.observe("committed offsets", *found)

    compare_offsets()
    partitions = [{"partitionIndex": index, "committedOffset": 1} for index in range(4)]
    world.pair.call(
        "OffsetCommit",
        9,
        groupId=group,
        memberId=member,
        generationIdOrMemberEpoch=epoch,
        topics=[{"name": topic, "partitions": partitions}],
    )
    compare_offsets()


def compare_member_commits(group, topic):
    for member in group.members:
        member.side.vars["own epoch"] = member.request["memberEpoch"]
    compare_commits(group.world, group.id, topic, MEMBER, Var("own epoch"))


def classic_topic_changes(world):
    """The leader assigns, so the broker must only keep the group stable and the offsets right."""
    topic, pair = world.fresh("changing"), world.pair
    joining = mutations.join_group(world)[1]
    group, member = joining["groupId"], Var("classic member")

    def keep(side, response):
        side.vars[member.name] = response["memberId"]

    pair.call("JoinGroup", 5, keep=keep, **joining)
    own = {"groupId": group, "memberId": member, "generationId": 1}
    pair.call("SyncGroup", 3, **own, assignments=[{"memberId": member, "assignment": b"a"}])
    for note, _ in life_of_a_topic(world, topic):
        pair.note = f"classic group: {note}"
        pair.call("Heartbeat", 3, **own)
        compare_commits(world, group, topic, member, 1)
        call(world, "DescribeGroups", groups=[group])


def consumer_topic_changes(world):
    topic = world.fresh("changing")
    named = Group(world, CONSUMER, topic)
    pattern = topic.replace("changing-", "([a-z]+-?)+")
    matching = Group(world, CONSUMER, topic, subscribedTopicNames=[], subscribedTopicRegex=pattern)
    for note, count in life_of_a_topic(world, topic):
        named.compare(note, count)
        compare_member_commits(named, topic)
        matching.compare(note + ", by pattern", count)
    named.leave()
    matching.leave()


def share_topic_changes(world):
    topic = world.fresh("changing")
    group_types.start_at(world, world.fresh("changing"), "empty")  # loads the share coordinators
    group = Group(world, SHARE, topic)
    for note, count in life_of_a_topic(world, topic):
        group.compare(note, count)
        group.compare_share_offsets()
    group.leave()
    grow(world, topic, 5)
    for member in group.members:
        member.request = group_types.joining(SHARE, group.id, topic=topic)
    group.compare("partitions that were added while the group was empty", 5)
    group.compare_share_offsets()
    group.leave()
    group = Group(world, SHARE, topic)
    group_types.start_at(world, group.id, topic, 1)
    group.compare("a topic with an altered offset in one partition", 5)
    group.compare_share_offsets()
    group.leave()


def streams_group(world, *subtopologies):
    numbered = [{"subtopologyId": str(i), **one} for i, one in enumerate(subtopologies)]
    return Group(world, STREAMS, "", topology={"epoch": 0, "subtopologies": numbered})


def has_topic(side, name):
    topics = side.conn("main").call("Metadata", 12, topics=None)["topics"]
    return any(one["name"] == name for one in topics)


def changelogs(*names):
    return {"stateChangelogTopics": [{"name": name} for name in names]}


def streams_topic_changes(world):
    topic = world.fresh("changing")
    source, words = {"sourceTopics": [topic]}, world.fresh("changing")
    stateless = streams_group(world, source)
    table = streams_group(world, source | changelogs(topic))
    stateful = streams_group(world, source | changelogs(world.fresh("changing")))
    repartitioning = streams_group(
        world,
        source | {"repartitionSinkTopics": [words]},
        {"repartitionSourceTopics": [{"name": words}]},
    )
    for note, count in life_of_a_topic(world, topic):
        statuses = [] if count else [MISSING_SOURCE]
        stateless.compare(note, count, statuses)
        compare_member_commits(stateless, topic)
        table.compare(note + ", also a changelog", count, statuses)
        if count > 2:  # the internal topics keep their two partitions
            count, statuses = 0, [WRONG_PARTITIONS]
        stateful.compare(note + ", with a changelog", count, statuses)
        repartitioning.compare(note + ", with a repartition topic", 2 * count, statuses)
    for group in (stateless, table, stateful, repartitioning):
        group.leave()


def streams_shared_topics(world):
    """Topics with two roles in one topology, and an internal topic that vanishes."""
    narrow, wide, log, words, other = (world.fresh("changing") for _ in range(5))
    create(world, narrow, 2)
    create(world, wide, 3)
    of_narrow, of_wide = {"sourceTopics": [narrow]}, {"sourceTopics": [wide]}
    writer = of_wide | {"repartitionSinkTopics": [words]}
    reader = {"repartitionSourceTopics": [{"name": words}]}
    both = {"sourceTopics": [narrow, wide]}
    for note, count, statuses, *subtopologies in (
        ("the wider source is a changelog", 3, [], both | changelogs(wide)),
        ("the narrower source is a changelog", 0, [WRONG_PARTITIONS], both | changelogs(narrow)),
        ("a changelog source is repartitioned", 6, [], writer | changelogs(wide), reader),
        ("a repartition topic is a changelog", 6, [], writer, reader | changelogs(words)),
        ("one changelog for two", 5, [], of_wide | changelogs(log), of_narrow | changelogs(log)),
    ):
        group = streams_group(world, *subtopologies)
        group.compare(note, count, statuses)
        group.leave()
    group = streams_group(world, of_wide | changelogs(other))
    group.compare("a changelog", 3)
    delete(world, other)
    for member in group.members:
        wait_for("the changelog's return", lambda m=member: m.beat() or has_topic(m.side, other))
    group.compare("a deleted changelog", 3)
    group.leave()


def group_intervals(world):
    """A group's own intervals reach its settled member, and its other responses."""
    group_types.start_at(world, world.fresh("changing"), "empty")
    topic = world.fresh("changing")
    create(world, topic, 2)
    for api, keys in (
        (CONSUMER, ["consumer.heartbeat.interval.ms"]),
        (SHARE, ["share.heartbeat.interval.ms"]),
        (STREAMS, ["streams.heartbeat.interval.ms", "streams.task.offset.interval.ms"]),
    ):
        group = Group(world, api, topic)
        group.compare("default intervals", 2)
        for key in keys:
            change = resource(group.id, key, "7000" if "heartbeat" in key else "70000")
            world.pair.call("IncrementalAlterConfigs", 1, resources=[change])
        describe(world, group.id)
        group.compare("the group's own intervals", 2)
        for member in group.members:
            member.request["memberEpoch"] = 99
            member.beat()
        world.pair.observe("a fenced member", *(member.outcome() for member in group.members))
        group.leave()
