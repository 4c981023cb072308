#!/usr/bin/env python3
"""The INFO lines for leader changes, ISR changes, rebalances and topics, and their rate limit."""

import os
import re
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
from client import Client, wait_for
from cluster import Cluster
from ottla import Broker

MEMBER_ID_REQUIRED = 79
MAX_LINES = 100


def found(broker, pattern):
    return re.findall(pattern, broker.log())


def wait_line(broker, pattern):
    return wait_for(pattern, lambda: found(broker, " INFO .*" + pattern))


def test_leader_and_isr_changes_name_their_partitions():
    with Cluster(3) as cluster:
        cluster.create_on("orders", [1, 2, 3])
        cluster.give_lead("orders", 0, 1)
        wait_line(cluster[1], r"is now the leader of orders-0 in leader epoch \d+, with ISR 1")
        controller = cluster.metadata_leader()
        wait_line(cluster[controller], r"is now the active controller \(leader of __cluster_meta")
        wait_line(cluster[controller % 3 + 1], f"Node {controller} is the active controller")
        wait_for("a full ISR", lambda: len(cluster.partition(1, "orders", 0)["isrNodes"]) == 3)
        cluster.kill(3)
        wait_line(cluster[1], "The ISR of orders-0 changed from 1,2,3 to 1,2: .* is unreachable")
        cluster.start(3)
        wait_line(cluster[1], "The ISR of orders-0 changed from 1,2 to 1,2,3: .* caught up")
        cluster.give_lead("orders", 0, 2)
        wait_line(cluster[1], "is no longer the leader of orders-0;")
        wait_line(cluster[2], "is now the leader of orders-0 ")


def test_a_label_lists_at_most_eight_partitions():
    with Broker({"ottla.log.level": "debug"}) as broker, Client(broker.port) as client:
        client.create_topic("few", 130)
        client.create_topic("many", 1000)
        assert found(broker, "now the leader of few-1,65,129 in")
        assert found(broker, r"now the leader of many-0,64,128,192,256,320,384,448,\.\.\. in")


def join(client, group, member, session_ms):
    return client.call(
        "JoinGroup",
        8,
        groupId=group,
        sessionTimeoutMs=session_ms,
        rebalanceTimeoutMs=10000,
        memberId=member,
        groupInstanceId=None,
        protocolType="consumer",
        protocols=[{"name": "range", "metadata": b""}],
        reason="first\nstart",
    )


def test_a_rebalance_is_logged_with_its_reason_and_its_result():
    settings = {"group.initial.rebalance.delay.ms": 0, "group.min.session.timeout.ms": 100}
    with Broker(settings) as broker, Client(broker.port) as client:
        client.call("FindCoordinator", 3, key="g", keyType=0)

        def member_id():
            answer = join(client, "g", "", 1000)
            return answer["errorCode"] == MEMBER_ID_REQUIRED and answer["memberId"]

        member = wait_for("a member id", member_id)
        assert join(client, "g", member, 1000)["generationId"] == 1
        client.call("SyncGroup", 3, groupId="g", generationId=1, memberId=member, assignments=[])
        begin = "Rebalancing consumer group g from generation"
        wait_line(broker, rf"{begin} 0: member {member} joined; client reason: first\?start\.")
        wait_line(broker, "Consumer group g is stable in generation 1 with 1 member\\.")
        wait_line(broker, rf"{begin} 1: no heartbeat for session.timeout.ms \(1000\) .* {member}")
        wait_line(broker, "Consumer group g is empty in generation 2")


def test_topic_changes_are_logged_once():
    with Broker() as broker:
        with Client(broker.port) as client:
            client.create_topic("kept", 3)
            client.create_topic("gone")
            client.call("DeleteTopics", 5, topicNames=["gone"], timeoutMs=10000)
        broker.restart()
        assert found(broker, r"INFO metadata: (\w+ topic \w+) \(id \S{22}\)(.*)") == [
            ("Created topic kept", " with 3 partitions and replication factor 1."),
            ("Created topic gone", " with 1 partition and replication factor 1."),
            ("Deleted topic gone", "."),
        ]


def test_lines_beyond_the_limit_are_counted():
    topics = [{"name": f"t{n}", "numPartitions": 1, "replicationFactor": 1} for n in range(350)]
    with Broker() as broker:
        with Client(broker.port) as client:
            client.call("CreateTopics", 7, topics=topics, timeoutMs=30000)
        broker.stop()
        written = len(found(broker, "Created topic"))
        counts = found(broker, r"Suppressed (\d+) more lines about topic changes")
        assert MAX_LINES <= written <= 2 * MAX_LINES, written  # a period may end in between
        assert written + sum(map(int, counts)) == len(topics), (written, counts)


if __name__ == "__main__":
    cases.main("cluster", globals())
