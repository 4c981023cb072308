"""Members of consumer, share and streams groups that speak the wire protocol one step at a time."""

import struct
import uuid

from client import NONE, wait_for

OFFSETS = "__consumer_offsets"
# One coordinator, and assignments without delay.
SETTINGS = {
    "offsets.topic.num.partitions": 1,
    "share.coordinator.state.topic.num.partitions": 2,
    "group.initial.rebalance.delay.ms": 0,
    "group.streams.initial.rebalance.delay.ms": 0,
    **{f"group.{kind}.assignment.interval.ms": 0 for kind in ("consumer", "share", "streams")},
}
UNKNOWN_MEMBER, REBALANCING, INVALID_REQUEST, NON_EMPTY, NOT_FOUND = 25, 27, 42, 68, 69
FULL, FENCED_INSTANCE, FENCED_EPOCH, UNRELEASED_INSTANCE, STALE_EPOCH = 81, 82, 110, 111, 113


def wait_coordinator(client):
    """Until this connection's broker has loaded the offsets partition."""
    client.wait_coordinator("g")
    wait_for("its load", lambda: client.sync("g", 1, "absent") == UNKNOWN_MEMBER)


def topic_ids(client):
    topics = client.call("Metadata", 12, topics=None)["topics"]
    return {topic["name"]: topic["topicId"] for topic in topics}


def listed(client):
    """{group: (type, state)}"""
    groups = client.call("ListGroups", 5)["groups"]
    return {one["groupId"]: (one["groupType"], one["groupState"]) for one in groups}


def describe(client, kind, group="g"):
    return client.call(f"{kind}GroupDescribe", 1, groupIds=[group])["groups"][0]


def delete_group(client, group="g"):
    return client.call("DeleteGroups", 2, groupsNames=[group])["results"][0]["errorCode"]


class Member:
    """A member of a consumer group. `owned` is a set of (topic, partition)."""

    API = "ConsumerGroupHeartbeat"

    def __init__(self, client, topics=("t",), group="g", **fields):
        self.client, self.group, self.id = client, group, str(uuid.uuid4())
        self.fields = {"subscribedTopicNames": list(topics), **fields}
        self.epoch, self.owned, self.response = 0, set(), None

    def state(self):
        ids = topic_ids(self.client)
        owned = [{"topicId": ids[t], "partitions": [p]} for t, p in self.owned if t in ids]
        return {"rebalanceTimeoutMs": 60000, "topicPartitions": owned}

    def take(self, response):
        if response["assignment"] is not None:
            names = {value: name for name, value in topic_ids(self.client).items()}
            topics = response["assignment"]["topicPartitions"]
            self.owned = {(names.get(t["topicId"]), p) for t in topics for p in t["partitions"]}

    def send(self, **fields):
        """One heartbeat, whose response the member does not act on."""
        own = {"groupId": self.group, "memberId": self.id, "memberEpoch": self.epoch}
        self.response = self.client.call(self.API, 1, **own | self.state() | self.fields | fields)
        return self.response["errorCode"]

    def beat(self, **fields):
        assert self.send(**fields) == NONE, self.response
        self.epoch = self.response["memberEpoch"]
        self.take(self.response)
        return self.owned

    def leave(self, epoch=-1):
        assert self.send(memberEpoch=epoch) == NONE, self.response
        self.epoch, self.owned = 0, set()

    def commit(self, topic, partition, offset, epoch=None):
        partitions = [{"partitionIndex": partition, "committedOffset": offset}]
        response = self.client.call(
            "OffsetCommit",
            9,
            groupId=self.group,
            memberId=self.id,
            generationIdOrMemberEpoch=self.epoch if epoch is None else epoch,
            topics=[{"name": topic, "partitions": partitions}],
        )
        return response["topics"][0]["partitions"][0]["errorCode"]


class ShareMember(Member):
    API = "ShareGroupHeartbeat"

    def state(self):
        return {}


class StreamsMember(Member):
    """`owned` and `standby` are sets of (subtopology, partition)."""

    API = "StreamsGroupHeartbeat"

    def __init__(self, client, subtopologies, **fields):
        super().__init__(client)
        self.topology = {"epoch": 0, "subtopologies": subtopologies}
        self.fields, self.standby = {"processId": self.id, **fields}, set()

    def state(self):
        def tasks(held):
            return [{"subtopologyId": s, "partitions": [p]} for s, p in held]

        return {
            "rebalanceTimeoutMs": 60000,
            "topology": self.topology if self.epoch == 0 else None,
            "activeTasks": tasks(self.owned),
            "standbyTasks": tasks(self.standby),
            "warmupTasks": [],
        }

    def take(self, response):
        def held(tasks):
            return {(one["subtopologyId"], p) for one in tasks for p in one["partitions"]}

        if response["activeTasks"] is not None:
            self.owned, self.standby = held(response["activeTasks"]), held(response["standbyTasks"])

    def leave(self, epoch=-1):
        super().leave(epoch)
        self.standby = set()

    def statuses(self):
        return {one["statusCode"]: one["statusDetail"] for one in self.response["status"]}


class ClassicMember:
    """A cooperative member of topic t that uses JoinGroup and SyncGroup."""

    def __init__(self, client, **fields):
        self.client, self.id, self.epoch, self.owned = client, "", -1, set()
        self.fields = {"groupId": "g", **fields}

    @staticmethod
    def partitions(owned):
        numbers = sorted(p for _, p in owned)
        return struct.pack(f">ih1si{len(numbers)}i", 1, 1, b"t", len(numbers), *numbers)

    def call(self, api, version, **fields):
        return self.client.call(api, version, memberId=self.id, **self.fields, **fields)

    def join(self, assigns=()):
        """Joins and syncs. As the leader of a classic group it gives itself `assigns`."""
        metadata = struct.pack(">hih1si", 1, 1, 1, b"t", -1) + self.partitions(self.owned)
        fields = {"sessionTimeoutMs": 60000, "rebalanceTimeoutMs": 60000}
        fields |= {"protocolType": "consumer", "protocols": [{"name": "a", "metadata": metadata}]}
        joined = self.call("JoinGroup", 5, **fields)
        self.id = joined["memberId"]
        if joined["errorCode"] == 79:
            joined = self.call("JoinGroup", 5, **fields)
        assert joined["errorCode"] == NONE, joined
        self.epoch = joined["generationId"]
        own = b"\0\1" + self.partitions(assigns) + struct.pack(">i", -1)
        assignments = [{"memberId": self.id, "assignment": own}]
        synced = self.call("SyncGroup", 3, generationId=self.epoch, assignments=assignments)
        assert synced["errorCode"] == NONE, synced
        data = synced["assignment"]
        count = struct.unpack_from(">i", data, 9)[0] if data[2:6] != bytes(4) else 0
        self.owned = {("t", p) for p in struct.unpack(f">{count}i", data[13 : 13 + 4 * count])}

    def send(self):
        return self.call("Heartbeat", 3, generationId=self.epoch)["errorCode"]

    def beat(self):
        error = self.send()
        assert error in (NONE, REBALANCING), error
        if error == REBALANCING:
            self.join()


def settle(*members, exclusive=True):
    """Four rounds of heartbeats; two members never own one partition. Returns how many each has."""
    for member in members * 4:
        member.beat()
        owned = [partition for one in members for partition in one.owned]
        assert not exclusive or len(owned) == len(set(owned)), [one.owned for one in members]
    return [len(member.owned) for member in members]
