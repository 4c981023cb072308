"""Topics, group configs, and members of consumer, share and streams groups for the tools' tests."""

import re

from harness import connect, server, succeeds

import wire
from client import COORDINATOR_BUSY, wait_for

TIMEOUT_S = 60
GROUP = 32


def topic_with(name, *partitions, configs=()):
    """Creates a topic with a list of values for each partition."""
    settings = [word for config in configs for word in ("--config", config)]
    succeeds(
        "kafka-topics", *server(), "--create", "--topic", name, "--partitions", len(partitions),
        *settings,
    )  # fmt: skip
    with connect() as client:
        for index, values in enumerate(partitions):
            client.wait_leader(name, index)
            if values:
                assert client.produce(name, index, wire.batch(values))[0] == 0


def configure(group, settings):
    """Sets group configs, and waits until the broker shows them."""
    pairs = [f"{key}={value}" for key, value in settings.items()]
    entity = (*server(), "--group", group)
    succeeds("kafka-configs", *entity, "--alter", "--add-config", ",".join(pairs))

    def shown():
        described = succeeds("kafka-configs", *entity, "--describe")
        return all(pair in described for pair in pairs)

    wait_for("the group configs", shown, TIMEOUT_S)


def rows(text):
    """The cells of a table, without its titles."""
    return [line.split() for line in text.splitlines() if line and not re.match("GROUP ", line)]


class Member:
    """A member that sends a heartbeat only when it is asked to."""

    def __init__(self, api, group, name, **joining):
        self.api, self.group, self.name, self.epoch = api, group, name, 0
        with connect() as client:
            client.wait_coordinator(group)
        self.last = wait_for("the join", lambda: self.beat(**joining), TIMEOUT_S)

    def beat(self, **fields):
        """The response, or None while the coordinator is loading."""
        request = {"groupId": self.group, "memberId": self.name, "memberEpoch": self.epoch}
        with connect() as client:
            response = client.call(self.api, 1, **request | fields)
        if response["errorCode"] in COORDINATOR_BUSY:
            return None
        assert response["errorCode"] == 0, response
        self.epoch = response["memberEpoch"]
        return response

    def await_field(self, name, is_complete):
        """Sends heartbeats until the response field satisfies the function, and returns it."""

        def arrived():
            if not (self.last and self.last[name] and is_complete(self.last[name])):
                self.last = self.beat()
                return None
            return self.last[name]

        return wait_for(f"{name} of {self.group}", arrived, TIMEOUT_S)

    def leave(self):
        assert self.beat(memberEpoch=-1)


def consumer_member(group, topic, name="member"):
    joining = {"rebalanceTimeoutMs": 300000, "topicPartitions": []}
    member = Member("ConsumerGroupHeartbeat", group, name, subscribedTopicNames=[topic], **joining)
    assignment = member.await_field("assignment", lambda found: found["topicPartitions"])
    member.beat(topicPartitions=assignment["topicPartitions"])
    return member


def share_member(group, topic, name="member"):
    member = Member("ShareGroupHeartbeat", group, name, subscribedTopicNames=[topic])
    member.await_field("assignment", lambda found: found["topicPartitions"])
    return member


def streams_member(group, topic, name="member"):
    """The only member of an application with a repartition topic and a state store."""
    repartition = f"{group}-words-repartition"
    subtopologies = [
        {"subtopologyId": "0", "sourceTopics": [topic], "repartitionSinkTopics": [repartition]},
        {
            "subtopologyId": "1",
            "repartitionSourceTopics": [{"name": repartition}],
            "stateChangelogTopics": [{"name": f"{group}-counts-changelog"}],
        },
    ]
    no_tasks = {"activeTasks": [], "standbyTasks": [], "warmupTasks": []}
    member = Member(
        "StreamsGroupHeartbeat",
        group,
        name,
        rebalanceTimeoutMs=300000,
        processId="process",
        topology={"epoch": 0, "subtopologies": subtopologies},
        **no_tasks,
    )
    tasks = member.await_field("activeTasks", lambda found: len(found) == 2)
    member.beat(**no_tasks | {"activeTasks": tasks})
    return member
